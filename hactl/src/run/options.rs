//! The flags of `hactl run`, which are also the fields of a `[[run]]` table.

use std::ffi::OsString;
use std::net::Ipv6Addr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::ArgGroup;
use ha::inspect::Timestamp;
use ha::job::Schedule;
use ha::supervisor::Rule;
use rustix::process::Signal;

use super::hooks::Hook;
use super::supervision::Timing;
use crate::command_line::CommandLine;
use crate::failure::{Failure, Result};
use crate::guard::Addressee;
use crate::listen::Listen;
use crate::second_store::SecondStore;
use crate::settings::{duration, name, named_number};
use crate::setup::Setup;
use crate::vip::{self, Vip};

/// One node may have to run all partitions. This many fit the usual limit of 1,024 open files.
pub(super) const MOST_PARTITIONS: u32 = 128;

#[derive(Clone, Debug, clap::Args)]
#[command(
    group(ArgGroup::new("grant").args(["lead", "lock", "read", "write", "permit", "slot", "partitions"])
        .arg("named_partitions")),
    group(ArgGroup::new("shares").args(["partitions", "named_partitions"])),
    group(ArgGroup::new("member").args(["join", "partitions", "named_partitions"]).multiple(true)),
    group(ArgGroup::new("schedule").args(["once_per", "every", "cron"]).requires("command")
        .conflicts_with_all(["lead", "slot", "partitions", "named_partitions", "restart", "vip"])),
)]
pub(crate) struct Options {
    /// Runs the command only while this node leads the election
    #[arg(long, value_name = "ELECTION", value_parser = name, help_heading = "What to hold")]
    pub(super) lead: Option<String>,
    /// Takes a mutex; repeat it to take several at once
    #[arg(long, value_name = "NAME", value_parser = name, help_heading = "What to hold")]
    pub(super) lock: Vec<String>,
    /// Takes a read-write lock for reading
    #[arg(long, value_name = "NAME", value_parser = name, help_heading = "What to hold")]
    pub(super) read: Option<String>,
    /// Takes a read-write lock for writing
    #[arg(long, value_name = "NAME", value_parser = name, help_heading = "What to hold")]
    pub(super) write: Option<String>,
    /// Takes permits of a semaphore: builds=4 takes one of four, builds=2/4 takes two
    #[arg(long, value_name = "NAME=[TAKE/]PERMITS", help_heading = "What to hold")]
    pub(super) permit: Option<Permit>,
    /// Takes one of a fixed number of numbered slots
    #[arg(long, value_name = "NAME/COUNT", value_parser = slot, help_heading = "What to hold")]
    pub(super) slot: Option<(String, u32)>,
    /// Divides partitions among the nodes, and runs the command for each one that this node owns
    #[arg(long, value_name = "NAME/COUNT", value_parser = partitions, help_heading = "What to hold")]
    #[arg(requires = "command", conflicts_with_all = ["vip", "at_once", "wait", "exit_on_loss", "note"])]
    pub(super) partitions: Option<(String, u32)>,
    /// The same for the names that `hactl partitions` has stored; sets HA_PARTITION_NAME
    #[arg(long, value_name = "NAME", value_parser = name, help_heading = "What to hold")]
    #[arg(requires = "command", conflicts_with_all = ["vip", "at_once", "wait", "exit_on_loss", "note"])]
    pub(super) named_partitions: Option<String>,
    /// Also holds a virtual IP address, such as 10.0.0.100@eth0; may be repeated
    #[arg(long, value_name = "ADDRESS[/LENGTH]@INTERFACE", help_heading = "What to hold")]
    #[arg(requires = "grant", conflicts_with_all = ["read", "permit", "slot"])]
    pub(super) vip: Vec<Vip>,
    /// The candidate with the higher priority leads
    #[arg(
        long,
        requires = "lead",
        default_value_t = 0,
        allow_negative_numbers = true,
        help_heading = "What to hold"
    )]
    pub(super) priority: i32,
    /// Keeps the leadership when a candidate with a higher priority joins
    #[arg(long, requires = "lead", help_heading = "What to hold")]
    pub(super) no_preempt: bool,
    /// Holds the election in this store too, so that the leader outlasts an outage of either; all nodes
    /// must name the same two
    #[arg(long, requires = "lead", value_name = "URL", help_heading = "What to hold")]
    second_url: Option<String>,
    /// A file with the password of the user in --second-url
    #[arg(long, requires = "second_url", value_name = "FILE", help_heading = "What to hold")]
    second_password_file: Option<PathBuf>,
    /// Campaigns only if HA_CAPABILITIES includes this capability
    #[arg(long, requires = "lead", value_name = "CAPABILITY", value_parser = name, help_heading = "What to hold")]
    pub(super) requires: Vec<String>,
    /// A note that `hactl status` shows; default: the program without its arguments, the user and the host
    #[arg(long, value_name = "TEXT", help_heading = "What to hold")]
    pub(super) note: Option<String>,

    /// A name that this node can run, or a prefix such as 'linux.*'; may be repeated; default: all
    #[arg(long, requires = "shares", conflicts_with = "partitions", value_name = "NAME", value_parser = name)]
    #[arg(help_heading = "Partitions")]
    pub(super) can_run: Vec<String>,
    /// The most partitions on this node; default and maximum: 128
    #[arg(long, requires = "shares", value_name = "COUNT", help_heading = "Partitions")]
    #[arg(value_parser = clap::value_parser!(u32).range(..=i64::from(MOST_PARTITIONS)))]
    pub(super) at_most: Option<u32>,
    /// How long the partitions of a node that has stopped or died wait for it; set it on all nodes
    #[arg(long, requires = "shares", value_name = "TIME", value_parser = duration, help_heading = "Partitions")]
    pub(super) keep_for: Option<Duration>,
    /// A cold start runs nothing until this many nodes are ready
    #[arg(long, requires = "shares", value_name = "COUNT", help_heading = "Partitions")]
    pub(super) min_members: Option<usize>,
    /// For this long after its start, the node takes only partitions that have no owner
    #[arg(long, requires = "shares", value_name = "TIME", value_parser = duration, help_heading = "Partitions")]
    pub(super) rebalance_after: Option<Duration>,

    /// Does not wait for another holder
    #[arg(long = "try", conflicts_with_all = ["wait", "every", "cron"], help_heading = "Waiting")]
    at_once: bool,
    /// The maximum time to wait; default: no limit, or one interval with --once-per
    #[arg(long, conflicts_with_all = ["every", "cron"], value_name = "TIME", value_parser = duration, help_heading = "Waiting")]
    pub(super) wait: Option<Duration>,
    /// The exit code when nothing was granted, instead of 121
    #[arg(long, value_name = "CODE", help_heading = "Waiting")]
    pub(super) busy_code: Option<u8>,

    /// The name of the job; default: the name of its lock
    #[arg(long, requires = "schedule", value_name = "NAME", value_parser = name, help_heading = "Jobs")]
    pub(super) job: Option<String>,
    /// For a crontab: runs the command unless a node has started it in this interval, then exits
    #[arg(long, value_name = "TIME", value_parser = duration, help_heading = "Jobs")]
    pub(super) once_per: Option<Duration>,
    /// Keeps running, and runs the command on one node in each interval
    #[arg(long, value_name = "TIME", value_parser = duration, help_heading = "Jobs")]
    pub(super) every: Option<Duration>,
    /// Keeps running, and runs the command on one node at these times, such as '30 2 * * *'
    #[arg(long, value_name = "EXPRESSION", help_heading = "Jobs")]
    pub(super) cron: Option<String>,
    /// The time zone of --cron
    #[arg(long, requires = "cron", value_name = "ZONE", default_value = "UTC", help_heading = "Jobs")]
    pub(super) time_zone: String,
    /// Stops a run that takes longer, and fails it with the reason "timeout"
    #[arg(long, requires = "schedule", value_name = "TIME", value_parser = duration, help_heading = "Jobs")]
    pub(super) timeout: Option<Duration>,
    /// When hactl is stopped, how long a run has to finish before it is stopped too
    #[arg(long, requires = "schedule", conflicts_with = "restart", value_name = "TIME", value_parser = duration, help_heading = "Jobs")]
    pub(super) finish: Option<Duration>,

    /// Joins the group, and is ready while the command runs; may be repeated
    #[arg(long, value_name = "GROUP", value_parser = name, help_heading = "Membership")]
    pub(super) join: Vec<String>,
    /// The address of this member or leader, such as 10.0.0.1:8080
    #[arg(long, value_parser = address, help_heading = "Membership")]
    pub(super) address: Option<String>,
    /// A label of this member; may be repeated
    #[arg(long, requires = "member", value_name = "NAME=VALUE", value_parser = label, help_heading = "Membership")]
    pub(super) label: Vec<(String, String)>,
    /// The failure domain of this member, such as a rack
    #[arg(long, requires = "member", value_parser = trimmed, help_heading = "Membership")]
    pub(super) zone: Option<String>,
    /// This member's relative share of the work or of the partitions; default: 1
    #[arg(long, requires = "member", help_heading = "Membership")]
    pub(super) weight: Option<u32>,

    /// Starts the command only while this group has a ready member on any node; may be repeated
    #[arg(long, requires = "command", value_name = "GROUP", value_parser = name, help_heading = "Dependencies")]
    #[arg(conflicts_with_all = ["at_once", "wait", "schedule"])]
    after: Vec<String>,
    /// Like --after, and restarts the command whenever another member becomes ready, as after a
    /// failover
    #[arg(long, requires = "command", value_name = "GROUP", value_parser = name, help_heading = "Dependencies")]
    #[arg(conflicts_with_all = ["at_once", "wait", "schedule"])]
    pub(super) restart_with: Vec<String>,

    /// A health check; this node campaigns, holds grants and is ready only while it succeeds
    #[arg(long, value_name = "COMMAND", help_heading = "Health")]
    pub(super) check: Option<CommandLine>,
    /// Checks the running command, and hands over to another node when the probe fails
    #[arg(long, requires = "command", value_name = "COMMAND", help_heading = "Health")]
    pub(super) probe: Option<CommandLine>,
    /// How long the command may take to pass its first probe
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s", help_heading = "Health")]
    pub(super) probe_start: Duration,
    /// The interval between checks, and between probes
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "2s", help_heading = "Health")]
    pub(super) check_every: Duration,
    /// Fails a check or probe that takes longer
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "5s", help_heading = "Health")]
    pub(super) check_timeout: Duration,
    /// The number of consecutive failures after which a check or probe counts as failed
    #[arg(long, value_name = "COUNT", default_value = "2", help_heading = "Health")]
    pub(super) check_failures: std::num::NonZeroU32,
    /// Hands over to other nodes after this many consecutive failures of the command; 0: never
    #[arg(long, value_name = "COUNT", default_value_t = 3, help_heading = "Health")]
    pub(super) give_way_after: u32,
    /// How long this node then gives all other nodes precedence
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10m", help_heading = "Health")]
    pub(super) hold_back: Duration,
    #[command(flatten)]
    pub(crate) listen: Listen,

    #[command(flatten)]
    pub(crate) stopping: Stopping,
    #[command(flatten)]
    pub(super) setup: Setup,
    /// Restarts the command when it exits, with backoff, and waits to reacquire a lost grant
    #[arg(long, help_heading = "The command")]
    pub(super) restart: bool,
    /// Exits with 120 when a leadership or a slot is lost, instead of waiting to reacquire it
    #[arg(long, conflicts_with = "restart", help_heading = "The command")]
    pub(super) exit_on_loss: bool,
    /// A hook for granted, suspect, recovered, lost or released; may be repeated
    #[arg(long, value_name = "EVENT=COMMAND", help_heading = "The command")]
    pub(super) on: Vec<Hook>,
    /// Stops and fails a hook that takes longer
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s", help_heading = "The command")]
    pub(super) hook_timeout: Duration,
    /// Leaves HA_PASSWORD in the environment of commands
    #[arg(long, help_heading = "The command")]
    pub(crate) pass_password: bool,

    /// The program and its arguments; without one, hactl holds the grant and prints its events
    #[arg(last = true, value_name = "COMMAND")]
    pub(super) command: Vec<OsString>,
}

/// How a command is ended.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Stopping {
    /// How long the command has between the stop signal and SIGKILL, on a planned stop
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10s", help_heading = "The command")]
    pub(crate) stop: Duration,
    /// How long before the grant expires the stop signal is sent; default: 2s, or a fifth of a
    /// shorter ttl
    #[arg(long, value_name = "TIME", value_parser = duration, help_heading = "The command")]
    pub(crate) stop_lost: Option<Duration>,
    /// The signal that asks the command to stop
    #[arg(long, value_name = "SIGNAL", value_parser = signal, default_value = "TERM", help_heading = "The command")]
    pub(crate) stop_signal: Signal,
    /// Sends the stop signal to the process `group`, or only to the `command`, which then stops its
    /// children
    #[arg(long, value_name = "group|command", value_parser = addressee, default_value = "group", help_heading = "The command")]
    pub(crate) stop_signal_to: Addressee,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Permit {
    pub(super) name: String,
    pub(super) take: u32,
    pub(super) permits: u32,
}

impl FromStr for Permit {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, String> {
        let form = || "write it as builds=4 for one of four permits, or builds=2/4 for two".to_owned();
        let (text, numbers) = text.rsplit_once('=').ok_or_else(form)?;
        let (take, permits) = numbers.split_once('/').unwrap_or(("1", numbers));
        match (take.trim().parse(), permits.trim().parse()) {
            (Ok(take @ 1..), Ok(permits)) if take <= permits => Ok(Self { name: name(text)?, take, permits }),
            _ => Err(form()),
        }
    }
}

impl Options {
    /// Validates the options before anything is acquired.
    pub(crate) fn check(&self) -> Result<()> {
        if self.schedule()?.is_some() && self.job_name().is_none() {
            return Err(Failure::usage("a job needs a name that all nodes share; add --job NAME"));
        }
        if self.timeout == Some(Duration::ZERO) {
            return Err(Failure::usage("no run can end within a --timeout of 0; for no limit, leave it out"));
        }
        if self.name().is_none() {
            return Err(Failure::usage(
                "there is nothing to hold; add --lead, --lock, --read, --write, --permit, --slot, \
                 --partitions, --named-partitions, --job or --join",
            ));
        }
        if !self.restart_with.is_empty() && !self.restarts() {
            return Err(Failure::usage("--restart-with starts the command again; add --restart"));
        }
        if let Some(group) = self.dependencies().find(|group| self.join.contains(group)) {
            return Err(Failure::usage(format_args!("it joins {group:?}, so it would wait for itself")));
        }
        if let Some(doubt) = self.address.as_deref().and_then(doubt_about_address) {
            tracing::warn!("--address {doubt}");
        }
        if self.second_store()?.is_some() && self.lead.is_none() {
            return Err(Failure::usage(
                "only an election can use two stores; add --lead, or leave --second-url out",
            ));
        }
        let hooks = self.on.iter().map(|hook| &hook.command);
        self.setup.check(self.line().iter().chain(&self.check).chain(&self.probe).chain(hooks))?;
        self.vip.iter().try_for_each(Vip::check)
    }

    /// Fails unless a renewal, which is valid for `per_mille` of the `ttl`, leaves enough time.
    pub(crate) fn check_timing(&self, ttl: Duration, per_mille: u32) -> Result<()> {
        Timing::new(ttl * per_mille / 1_000, &self.stopping)?;
        if self.has_address() { vip::check_ttl(ttl, per_mille) } else { Ok(()) }
    }

    /// The URL is parsed here and not by clap, whose error would show a password.
    pub(super) fn second_store(&self) -> Result<Option<SecondStore>> {
        let parse = |url| SecondStore::parse(url, self.second_password_file.clone());
        self.second_url.as_deref().map(parse).transpose()
    }

    pub(super) fn tries(&self) -> bool {
        self.at_once || self.wait == Some(Duration::ZERO)
    }

    /// The groups that must have a ready member.
    pub(super) fn dependencies(&self) -> impl Iterator<Item = &String> {
        self.after.iter().chain(&self.restart_with)
    }

    pub(super) fn line(&self) -> Option<CommandLine> {
        CommandLine::of(&self.command)
    }

    pub(crate) fn has_address(&self) -> bool {
        !self.vip.is_empty()
    }

    /// The name of what the task holds, or else of its first group.
    pub(crate) fn name(&self) -> Option<&str> {
        let lasting = self.lead.as_ref().or(self.slot.as_ref().map(|it| &it.0)).or(self.set_of_partitions());
        lasting.map(String::as_str).or(self.job_name()).or(self.join.first().map(String::as_str))
    }

    pub(crate) fn set_of_partitions(&self) -> Option<&String> {
        self.partitions.as_ref().map(|(name, _)| name).or(self.named_partitions.as_ref())
    }

    /// When the command has failed so often that other nodes go first.
    pub(super) fn rule(&self) -> Rule {
        let failures = if self.give_way_after == 0 { u32::MAX } else { self.give_way_after };
        Rule { failures, ..Rule::LASTING }
    }

    pub(super) fn job_name(&self) -> Option<&str> {
        let lock = self.lock.first().or(self.read.as_ref()).or(self.write.as_ref());
        self.job.as_ref().or(lock).or(self.permit.as_ref().map(|permit| &permit.name)).map(String::as_str)
    }

    pub(super) fn holds_something(&self) -> bool {
        self.is_lasting() || self.job_name().is_some()
    }

    /// Whether the task holds a grant that lasts indefinitely, and that a drain revokes.
    pub(super) fn is_lasting(&self) -> bool {
        self.lead.is_some() || self.slot.is_some() || self.set_of_partitions().is_some()
    }

    /// Whether a command restarts after it exits. With partitions it always does, so that the node
    /// keeps its other partitions.
    pub(super) fn restarts(&self) -> bool {
        self.restart || self.set_of_partitions().is_some()
    }

    pub(super) fn is_job(&self) -> bool {
        self.once_per.is_some() || self.is_recurring()
    }

    pub(super) fn schedule(&self) -> Result<Option<Schedule>> {
        let cron = self.cron.as_ref().map(|expression| Schedule::cron(expression, &self.time_zone));
        Ok(self.once_per.or(self.every).map(Schedule::every).or(cron).transpose()?)
    }

    /// Describes when a recurring job is next due, so that a wrong time zone is noticed early.
    pub(crate) fn next_run(&self) -> Option<String> {
        if !self.is_recurring() {
            return None;
        }
        let (schedule, job) = self.schedule().ok()?.zip(self.job_name())?;
        let now = Timestamp::from_millis(jiff::Timestamp::now().as_millisecond().try_into().ok()?);
        Some(match schedule.next_after(now) {
            Some(next) => format!("job {job:?} ({schedule}) is due next at {next}"),
            None => format!("job {job:?} ({schedule}) is never due again"),
        })
    }

    pub(super) fn is_recurring(&self) -> bool {
        self.every.is_some() || self.cron.is_some()
    }

    /// Whether the task is a long-running service. Others run once, and may overlap on a machine.
    pub(crate) fn is_service(&self) -> bool {
        self.is_lasting() || self.is_recurring() || self.restart || !self.holds_something()
    }

    /// Adapts the options for `serve`, where no crontab starts a job.
    pub(crate) fn recurring(self) -> Self {
        Self { every: self.every.or(self.once_per), once_per: None, ..self }
    }
}

fn slot(text: &str) -> std::result::Result<(String, u32), String> {
    named_number(text, '/', "NAME/COUNT, such as workers/4")
}

fn partitions(text: &str) -> std::result::Result<(String, u32), String> {
    let (name, count) = named_number(
        ha::setting::trimmed(text),
        '/',
        "NAME/COUNT, such as sensors/8, or use --named-partitions",
    )?;
    if !(1..=MOST_PARTITIONS).contains(&count) {
        return Err(format!("use a count from 1 to {MOST_PARTITIONS}; each partition is a process"));
    }
    Ok((name, count))
}

fn addressee(text: &str) -> std::result::Result<Addressee, String> {
    match ha::setting::trimmed(text).to_ascii_lowercase().as_str() {
        "group" => Ok(Addressee::Group),
        "command" => Ok(Addressee::Command),
        _ => Err("write `group` or `command`".to_owned()),
    }
}

fn label(text: &str) -> std::result::Result<(String, String), String> {
    let (label, value) = text.split_once('=').ok_or("write it as NAME=VALUE")?;
    Ok((name(label)?, trimmed(value)?))
}

/// Templates insert an address into files on other machines, so it must not inject syntax.
fn address(text: &str) -> std::result::Result<String, String> {
    let address = ha::setting::trimmed(text);
    let may_have_delimiters = address.contains("://") && !address.contains(char::is_whitespace);
    let is_refused = |character: &char| {
        character.is_control()
            || matches!(character, '\u{2028}' | '\u{2029}')
            || (matches!(character, ';' | '{' | '}') && !may_have_delimiters)
    };
    match address.chars().find(is_refused) {
        Some(character) => Err(format!(
            "an address has no {character:?}; write it as 10.0.0.1:8080, [fd00::1]:8080, a path or a URL, \
             and pass other data with --label"
        )),
        None => Ok(address.to_owned()),
    }
}

/// Returns a warning if the address looks malformed. It is not an error, because some templates
/// expect such a form.
fn doubt_about_address(address: &str) -> Option<String> {
    let is_special = |character: &char| character.is_whitespace() || ";{}'\"`$\\".contains(*character);
    if let Some(character) = address.chars().find(is_special) {
        return Some(format!(
            "has {character:?}, which a rendered file may read as syntax; pass other data with --label"
        ));
    }
    let (host, port) = address.rsplit_once(':')?;
    (host.parse::<Ipv6Addr>().is_ok() && port.parse::<u16>().is_ok()).then(|| {
        format!("{address} reads as an IPv6 address without a port; for a port write [{host}]:{port}")
    })
}

fn trimmed(text: &str) -> std::result::Result<String, String> {
    Ok(ha::setting::trimmed(text).to_owned())
}

pub(crate) fn signal(text: &str) -> std::result::Result<Signal, String> {
    let text = text.trim().to_ascii_uppercase();
    let by_name =
        || format!("SIG{}", text.trim_start_matches("SIG")).parse::<nix::sys::signal::Signal>().ok();
    let number = text.parse().ok().or_else(|| by_name().map(|signal| signal as i32));
    number
        .and_then(Signal::from_named_raw)
        .ok_or_else(|| "it is not a signal, such as TERM, HUP or USR1".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signals_are_read_as_people_write_them() {
        for text in ["HUP", "sighup", " hup\n", "1"] {
            assert_eq!(signal(text), Ok(Signal::HUP), "{text}");
        }
        assert!(signal("0").is_err() && signal("reload").is_err());
    }

    #[test]
    fn an_address_that_could_end_a_directive_is_refused() {
        for text in
            ["h:1; } server {", "h:1;}", "h:1\nlisten 2", "h\u{1b}[2J", "http://h; root /", "h\u{2028}i"]
        {
            assert!(address(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn hosts_paths_and_urls_are_addresses() {
        for text in
            ["10.0.0.1:80", "[::1]:80", "fd00::1", "bücher.example", "unix:/run/a", "http://h/?a=1&b#c", ""]
        {
            assert_eq!((address(text).as_deref(), doubt_about_address(text)), (Ok(text), None));
        }
    }

    #[test]
    fn an_odd_address_that_a_template_may_expect_gets_a_warning() {
        for text in ["h:80 backup", "jdbc:sqlserver://h;database=a", "$(id)", "::1:9101"] {
            assert!(address(text).is_ok() && doubt_about_address(text).is_some(), "{text}");
        }
    }

    #[test]
    fn a_permit_takes_one_unless_it_says_more() {
        assert_eq!("a=4".parse(), Ok(Permit { name: "a".into(), take: 1, permits: 4 }));
        assert_eq!("a = 2 / 4".parse(), Ok(Permit { name: "a".into(), take: 2, permits: 4 }));
        for text in ["a", "a=5/4", "a=0/4", "=4"] {
            assert!(text.parse::<Permit>().is_err(), "{text}");
        }
    }
}
