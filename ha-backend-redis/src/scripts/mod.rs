//! The scripts that run on the server. Each is one atomic step.

pub(crate) mod answer;

use std::sync::LazyLock;
use std::time::Duration;

use ha_core::spi::{SessionId, Stamp};
use redis::{Arg, Cmd, RedisWrite as _};
use sha1_smol::Sha1;

use crate::config::RedisConfig;
use crate::keys::{self, FORMAT, Keyspace, RECORD_ID, digits, push_digits};

/// How long one reading of a mailbox waits for records.
pub(crate) const MAILBOX_WAIT: Duration = Duration::from_secs(3);

/// A new session with a shorter ttl is announced to all mailboxes. Other sessions need no
/// announcement: each process learns the next deadline from some answer within two waits.
const ANNOUNCED_TTL: Duration = Duration::from_secs(2 * MAILBOX_WAIT.as_secs() + 1);

/// A script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Script {
    Open,
    Renew,
    Check,
    Listen,
    Watch,
    Fence,
    Find,
    /// A write without effect, which a `WAIT` can follow.
    Touch,
    Commit,
    /// A commit with a take.
    Take,
    Undo,
    Read,
    Names,
    Sessions,
    Ttls,
    End,
}

const BEGIN: &str = include_str!("begin.lua");
const PLAIN: &str = include_str!("plain.lua");
const MAILBOX: &str = include_str!("mailbox.lua");
const PROLOGUE: &str = include_str!("prologue.lua");
const SESSION: &str = include_str!("session.lua");
const WATCH: &str = include_str!("watch.lua");
const READ: &str = include_str!("read.lua");
const COMMIT: &str = include_str!("commit.lua");
/// Stands in for `take.lua` in a commit without a take.
const WITHOUT_TAKE: &str = "local choose, take_chosen, reported";

impl Script {
    pub(crate) const ALL: [Self; 16] = [
        Self::Open,
        Self::Renew,
        Self::Check,
        Self::Listen,
        Self::Watch,
        Self::Fence,
        Self::Find,
        Self::Touch,
        Self::Commit,
        Self::Take,
        Self::Undo,
        Self::Read,
        Self::Names,
        Self::Sessions,
        Self::Ttls,
        Self::End,
    ];

    /// What the server runs.
    pub(crate) fn source(self) -> &'static str {
        static SOURCES: LazyLock<[String; Script::ALL.len()]> =
            LazyLock::new(|| Script::ALL.map(Script::assemble));
        &SOURCES[self.index()]
    }

    /// The name by which a server knows it.
    fn name(self) -> &'static str {
        static NAMES: LazyLock<[String; Script::ALL.len()]> =
            LazyLock::new(|| Script::ALL.map(|script| Sha1::from(script.source()).digest().to_string()));
        &NAMES[self.index()]
    }

    /// Joins its parts. Comments and indentation are left out, since the server keeps the text.
    fn assemble(self) -> String {
        let upkeep = section(WATCH, "upkeep");
        let page = section(READ, "page");
        let commit = section(COMMIT, "commit");
        let (is_thorough, parts): (bool, &[&str]) = match self {
            Self::Open => (true, &[section(SESSION, "open")]),
            Self::Renew => (true, &[upkeep, section(SESSION, "renew")]),
            Self::Check => (true, &[upkeep, section(SESSION, "check")]),
            Self::Listen => (true, &[upkeep, section(WATCH, "listen")]),
            Self::Watch => (false, &[page, section(WATCH, "watch")]),
            Self::Fence => (true, &[section(COMMIT, "fence")]),
            Self::Find => (true, &[section(COMMIT, "find")]),
            Self::Touch => (false, &[section(COMMIT, "touch")]),
            Self::Commit => (false, &[page, WITHOUT_TAKE, commit]),
            Self::Take => (false, &[page, include_str!("take.lua"), commit]),
            Self::Undo => (true, &[section(COMMIT, "undo")]),
            Self::Read => (false, &[page, section(READ, "read")]),
            Self::Names => (false, &[section(READ, "names")]),
            Self::Sessions => (true, &[section(READ, "sessions")]),
            Self::Ttls => (true, &[section(READ, "ttls")]),
            Self::End => (true, &[upkeep, section(SESSION, "end")]),
        };
        let fast_path = if self == Self::Commit { PLAIN } else { "" };
        let mut source = format!(
            "-- {self:?}\nlocal IS_THOROUGH, CHECKED_FOR, ANNOUNCED_TTL, RECORD_ID = \
             {is_thorough}, {CHECKED_FOR}, {}, '{RECORD_ID}'\n",
            micros(ANNOUNCED_TTL)
        );
        for part in [BEGIN, fast_path, MAILBOX, PROLOGUE].iter().chain(parts) {
            for line in part.lines().map(str::trim_start).filter(|line| !line.starts_with("--")) {
                source.extend([line, "\n"]);
            }
        }
        source
    }

    /// Its place in [`Self::ALL`].
    pub(crate) fn index(self) -> usize {
        Self::ALL.iter().position(|script| *script == self).unwrap_or_default()
    }
}

/// The lines of a Lua file between `--- name` and the next such line.
fn section(file: &'static str, name: &str) -> &'static str {
    let found = file.split("\n--- ").find_map(|section| section.strip_prefix(name)?.strip_prefix('\n'));
    found.expect("each section that a script names is in its file")
}

/// For how many microseconds a plain commit may rely on the last check of the server's role.
const CHECKED_FOR: u64 = 100_000;

/// What this process knows, and tells every script.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Known {
    pub(crate) generation: u64,
    pub(crate) revision: u64,
    /// For how long a forgotten holder may still consider its grant valid, in microseconds.
    pub(crate) hold: u64,
    /// How many replicas have to follow the primary before it ends an expired session.
    pub(crate) replicas: usize,
    /// When a script last [checked](Self::is_checked_by) the server's role on this connection, by
    /// the server's clock.
    pub(crate) checked: u64,
    pub(crate) expiry: Expiry,
}

/// Which expired sessions a script ends before its own work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Expiry {
    #[default]
    All,
    None,
    /// None. If there is one, the script skips its own work too, and answers `Overdue`.
    Report,
    /// Those that had expired at this time of the server, which was still the primary afterwards.
    /// So a late request ends no session that has moved to another primary since.
    Until(u64),
}

impl Expiry {
    /// The form in which `prologue.lua` reads it.
    fn latest_deadline(self) -> u64 {
        match self {
            Self::Report => 0,
            Self::None => 1,
            Self::Until(time) => time,
            Self::All => answer::NEVER,
        }
    }
}

impl Known {
    /// Whether a script that got this has checked the server's role at `now`, by the server's
    /// clock.
    pub(crate) fn is_checked_by(&self, now: u64) -> bool {
        now.checked_sub(self.checked).is_none_or(|age| age >= CHECKED_FOR)
    }
}

/// A call of a script. [`Known`] is added when it is sent.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    script: Script,
    /// The fields of the state that it reads. The first is the row of the session that calls.
    fields: Cmd,
    arguments: Cmd,
    /// See [`excusing_replicas`](Self::excusing_replicas).
    pub(crate) vouched_after: Option<u64>,
}

impl Call {
    /// The index of the first field among the arguments of a script.
    const FIRST_FIELD: usize = 3;

    /// A call by `session`; `None` for an observer.
    pub(crate) fn new(script: Script, session: Option<&SessionId>) -> Self {
        let fields = Cmd::new();
        let arguments = Cmd::new();
        let mut call = Self { script, fields, arguments, vouched_after: None };
        call.read(format!("s{}", session.map(SessionId::as_str).unwrap_or_default()).as_bytes());
        call
    }

    pub(crate) fn script(&self) -> Script {
        self.script
    }

    /// Ends the sessions that had expired at the server's `time`, also while replicas are missing.
    /// The sentinels or the cluster must have vouched for the primary after that time.
    pub(crate) fn excusing_replicas(mut self, time: u64) -> Self {
        self.vouched_after = Some(time);
        self
    }

    /// Adds a field of the state for the script to read. Returns its index among the arguments.
    pub(crate) fn read(&mut self, field: &[u8]) -> usize {
        self.fields.write_arg(field);
        self.fields.args_iter().len() + Self::FIRST_FIELD - 1
    }

    /// Adds an argument.
    pub(crate) fn add(&mut self, argument: impl AsRef<[u8]>) {
        self.arguments.write_arg(argument.as_ref());
    }

    /// Returns the call with one more argument.
    pub(crate) fn with(mut self, argument: impl AsRef<[u8]>) -> Self {
        self.add(argument);
        self
    }

    /// Deletes this incarnation of an entry.
    pub(crate) fn undo(session: &SessionId, created: &Stamp) -> Self {
        let call = Self::new(Script::Undo, Some(session)).with("1");
        call.with(keys::entry(created.key())).with(digits(created.created().as_u64()))
    }

    /// The command for the server.
    pub(crate) fn command(&self, keyspace: &Keyspace, config: &RedisConfig, known: Known) -> Cmd {
        let Self { script, fields, arguments, vouched_after: _ } = self;
        let keys = keyspace.keys();
        let trust = u8::from(config.trusts_first_use);
        let named = u8::from(config.checks_name);
        let Known { generation, revision, hold, replicas, checked, expiry } = known;
        let replicas = replicas.min(99);
        let mut known = Vec::with_capacity(96);
        [generation, revision, hold, checked, expiry.latest_deadline()]
            .into_iter()
            .for_each(|number| push_digits(&mut known, number, 16));
        known.extend(format!("{trust}{named}{replicas:02}{FORMAT}").into_bytes());
        let mut command = Cmd::with_capacity(32, 512);
        command.arg("EVALSHA").arg(script.name()).arg(keys.len()).arg(keys);
        command.arg(known).arg(fields.args_iter().len());
        for part in fields.args_iter().chain(arguments.args_iter()) {
            if let Arg::Simple(part) = part {
                command.write_arg(part);
            }
        }
        command
    }
}

/// `ttl` in microseconds, rounded up.
pub(crate) fn micros(ttl: Duration) -> u64 {
    u64::try_from(ttl.as_nanos().div_ceil(1_000)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::Script;

    #[test]
    fn scripts_call_in_one_way_and_write_numbers_as_they_are() {
        for script in Script::ALL {
            let source = script.source();
            assert!(!source.contains("tostring("), "{script:?}: a large number would lose digits");
            assert!(!source.contains("redis.call('"), "{script:?}: as everywhere else, `call`");
        }
    }
}
