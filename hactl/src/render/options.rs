//! The flags of `hactl render`, which are also the fields of a `[[render]]` table.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ArgGroup;
use nix::unistd::{Group, User};
use rustix::process::Signal;

use super::file::Destination;
use super::pass::{FILE, FILE_WITH_EXTENSION};
use super::rights::Rights;
use super::template::Template;
use crate::command_line::CommandLine;
use crate::failure::{Failure, Result};
use crate::rollout::Following;
use crate::run::Stopping;
use crate::settings::{duration, name, named_number};
use crate::setup::Setup;

#[derive(Clone, Debug, clap::Args)]
#[command(group(ArgGroup::new("how").args(["reload", "unit", "signal"])))]
pub(crate) struct Options {
    /// A template and its output file, such as upstream.j2:/etc/nginx/conf.d/upstream.conf;
    /// default: those in the configuration file
    #[arg(value_name = "TEMPLATE:FILE", value_parser = pair)]
    pub(super) files: Vec<Pair>,
    /// Renders once and exits
    #[arg(long, conflicts_with_all = ["command", "rollout"])]
    pub(super) once: bool,
    /// Prints a diff for each file, and changes nothing
    #[arg(long, conflicts_with = "command")]
    pub(super) dry_run: bool,
    /// Renders once nothing has changed for the first duration, and after the second at the latest
    #[arg(long, value_name = "QUIET[..LATEST]", value_parser = settle, default_value = "2s..10s")]
    pub(super) settle: Settle,
    /// Leaves the file unchanged while the group has fewer members, or the registry of that name
    /// fewer entries; default: 1 for each
    #[arg(long, value_name = "GROUP=COUNT", value_parser = minimum)]
    pub(super) min: Vec<(String, u32)>,
    /// Allows a template with empty output to empty its file
    #[arg(long)]
    pub(super) allow_empty: bool,

    /// Checks each new {file} before it is used; {file.ext} keeps the file's extension. Without
    /// either placeholder, checks all files at their destinations
    #[arg(long, value_name = "COMMAND", help_heading = "Reloading")]
    pub(super) verify: Option<CommandLine>,
    /// Runs once after files have changed
    #[arg(long, value_name = "COMMAND", help_heading = "Reloading")]
    reload: Option<CommandLine>,
    /// Reloads this systemd unit if it is running
    #[arg(long, value_parser = name, help_heading = "Reloading")]
    pub(super) unit: Option<String>,
    /// Sends this signal to the command; default with a command: HUP
    #[arg(long, requires = "command", value_parser = crate::run::signal, help_heading = "Reloading")]
    pub(super) signal: Option<Signal>,
    /// The minimum time between two reloads
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10s", help_heading = "Reloading")]
    pub(super) reload_every: Duration,
    /// Fails a verification or a reload that takes longer
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "1m", help_heading = "Reloading")]
    pub(super) timeout: Duration,
    /// Lets only one node at a time reload under this name, or the given number of nodes
    #[arg(long, value_name = "NAME[=COUNT]", value_parser = turns, help_heading = "Reloading")]
    pub(super) one_at_a_time: Option<(String, u32)>,
    /// Keeps the new files when the reload or the check of a roll-out fails
    #[arg(long, help_heading = "Reloading")]
    pub(super) keep: bool,

    /// The owner of the files; default: unchanged
    #[arg(long, value_name = "USER[:GROUP]", value_parser = owner, help_heading = "Files")]
    pub(super) owner: Option<Rights>,
    /// The mode of the files, such as 0640; default: unchanged
    #[arg(long, value_parser = mode, help_heading = "Files")]
    pub(super) mode: Option<u32>,
    /// Writes into the file instead of replacing it, for a file that is itself a mount point
    #[arg(long, help_heading = "Files")]
    pub(super) in_place: bool,
    /// Keeps the previous content as FILE.bak
    #[arg(long, help_heading = "Files")]
    pub(super) backup: bool,

    #[command(flatten)]
    pub(crate) following: Following,
    #[command(flatten)]
    pub(super) stopping: Stopping,
    #[command(flatten)]
    pub(super) setup: Setup,
    /// Leaves HA_PASSWORD in the environment of commands
    #[arg(long, help_heading = "The command")]
    pub(super) pass_password: bool,
    /// A program to start once the files are written
    #[arg(last = true, value_name = "COMMAND")]
    pub(super) command: Vec<OsString>,
}

#[derive(Clone, Debug)]
pub(super) struct Pair {
    pub(super) template: PathBuf,
    pub(super) file: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Settle {
    pub(super) quiet: Duration,
    pub(super) latest: Duration,
}

impl Pair {
    /// Catches the syntax of other tools: consul-template takes a command after a second colon, and
    /// others use `-` for standard output.
    fn check_name(&self) -> Result<()> {
        let name = self.file.display().to_string();
        let command = name.split_once(':').map(|(_, command)| command);
        let advice = match command {
            Some(_) => "for a command, use --reload",
            None if name == "-" => "to see the text, use --dry-run",
            None => return Ok(()),
        };
        let in_folder_of_that_name =
            |it: &Path| it.is_dir() && it.as_os_str().as_encoded_bytes().contains(&b':');
        if self.file.exists() || self.file.parent().is_some_and(in_folder_of_that_name) {
            return Ok(());
        }
        if command.is_some_and(|command| !command.contains([' ', '/'])) {
            tracing::warn!("{name:?} is taken as the name of a file; {advice}");
            return Ok(());
        }
        Err(Failure::usage(format_args!(
            "cannot write {name:?}: it does not look like a file name; {advice}, or create the file first"
        )))
    }
}

impl Options {
    /// Validates the options before anything is changed.
    pub(crate) fn check(&self) -> Result<()> {
        for pair in &self.files {
            Template::load(&pair.template, "")?;
            pair.check_name()?;
            let destination = Destination::new(&pair.file, self);
            destination.check()?;
            if destination.overwrites(&pair.template) {
                return Err(Failure::usage(format_args!(
                    "cannot write {}: it is the template itself; name another file",
                    pair.file.display()
                )));
            }
        }
        if self.reload.as_ref().is_some_and(|it| it.mentions(FILE) || it.mentions(FILE_WITH_EXTENSION)) {
            tracing::warn!(
                "--reload runs once for all files, so {FILE} stays as it is; write the path itself"
            );
        }
        if self.unit.is_some()
            && let Some(reload) = self.reload()
        {
            reload.check()?;
        }
        self.following.check_state()?;
        self.setup
            .check(self.verify.iter().chain(&self.reload).chain(&self.following.check).chain(&self.line()))
    }

    /// Rejects two templates for one file, which would overwrite each other forever.
    pub(crate) fn check_together<'a>(all: impl IntoIterator<Item = &'a Self>) -> Result<()> {
        let mut written = BTreeSet::new();
        let mut templates = BTreeSet::new();
        for options in all {
            templates.extend(options.files.iter().filter_map(|pair| pair.template.canonicalize().ok()));
            if let Some(twice) = options.destinations().find(|it| !written.insert(it.path.clone())) {
                return Err(Failure::usage(format_args!(
                    "two templates write {}; keep one",
                    twice.path.display()
                )));
            }
        }
        for both in written.intersection(&templates) {
            tracing::warn!(
                "{} is written and is a template too, so stored text runs as code",
                both.display()
            );
        }
        Ok(())
    }

    /// Rolls back changes that a dead process left unfinished. Returns true if a reload is needed.
    pub(crate) fn recover(&self) -> bool {
        let recover = |it: Destination| it.recover().inspect_err(|failure| tracing::error!("{failure}"));
        self.destinations().filter_map(|it| recover(it).ok()).filter(|is_owed| *is_owed).count() > 0
    }

    pub(super) fn destinations(&self) -> impl Iterator<Item = Destination> {
        self.files.iter().map(|pair| Destination::new(&pair.file, self))
    }

    pub(crate) fn keeps_running(&self) -> bool {
        !self.once && !self.dry_run
    }

    pub(super) fn line(&self) -> Option<CommandLine> {
        CommandLine::of(&self.command)
    }

    pub(super) fn reload(&self) -> Option<CommandLine> {
        let words = |unit: &String| ["systemctl", "try-reload-or-restart", "--", unit].map(OsString::from);
        self.reload.clone().or_else(|| CommandLine::of(&words(self.unit.as_ref()?)))
    }
}

type Parsed<T> = std::result::Result<T, String>;

fn pair(text: &str) -> Parsed<Pair> {
    match ha::setting::trimmed(text).split_once(':').map(|(template, file)| (template.trim(), file.trim())) {
        Some((template, file)) if !template.is_empty() && !file.is_empty() => {
            Ok(Pair { template: template.into(), file: file.into() })
        }
        _ => Err("write it as TEMPLATE:FILE".into()),
    }
}

fn settle(text: &str) -> Parsed<Settle> {
    let (quiet, latest) = match text.split_once("..") {
        Some((quiet, latest)) => (duration(quiet)?, duration(latest)?),
        None => duration(text).map(|quiet| (quiet, quiet.saturating_mul(5)))?,
    };
    if latest < quiet {
        return Err("the shorter time comes first, as in 2s..10s".into());
    }
    Ok(Settle { quiet, latest })
}

fn minimum(text: &str) -> Parsed<(String, u32)> {
    named_number(text, '=', "GROUP=COUNT, such as api=2")
}

fn turns(text: &str) -> Parsed<(String, u32)> {
    if text.contains('=') { named_number(text, '=', "NAME or NAME=COUNT") } else { Ok((name(text)?, 1)) }
}

fn mode(text: &str) -> Parsed<u32> {
    let mode = u32::from_str_radix(text.trim().trim_start_matches("0o"), 8).ok();
    mode.filter(|mode| *mode <= 0o7777).ok_or_else(|| "write it in octal, such as 0640".into())
}

fn owner(text: &str) -> Parsed<Rights> {
    let (user, group) = text.split_once(':').unwrap_or((text, ""));
    let id = |kind: &str, name: &str, look_up: fn(&str) -> Option<u32>| match name.trim() {
        "" => Ok(None),
        name => name
            .parse()
            .ok()
            .or_else(|| look_up(name))
            .map(Some)
            .ok_or(format!("there is no {kind} {name:?}")),
    };
    Ok(Rights {
        mode: None,
        user: id("user", user, |name| Some(User::from_name(name).ok()??.uid.as_raw()))?,
        group: id("group", group, |name| Some(Group::from_name(name).ok()??.gid.as_raw()))?,
    })
}
