//! Why a request failed, and what that means for its effect.

use std::{fmt, io};

use ha_core::spi::Visible;
use ha_core::{Error, ErrorKind};

/// What became of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureKind {
    /// The request was not sent.
    NotSent,
    /// The request was sent, and its fate is unknown. The server may still apply it.
    Unknown,
    /// The server is not the primary, is loading, or lacks the script. Nothing was done.
    Elsewhere,
    /// The server lacks memory, disk or replicas for now. Nothing was done.
    Refused,
    /// The server denies this user. Nothing was done.
    Denied,
    /// The server denied this user a command in the middle of a script. A part of it was done.
    DeniedHalfway,
    /// The server, or the service that runs it, lacks a feature. Nothing was done.
    Unsupported,
    /// The server has no such database. Nothing was done.
    Misdirected,
    /// The keys belong to another program or another release. Nothing was done.
    Incompatible,
    /// The server gave an answer that no script gives.
    Corrupt,
}

/// A request that failed.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) kind: FailureKind,
    text: String,
    advice: &'static str,
    /// The known code or phrase in the server's error; empty for an unknown error, and `None` if
    /// the failure is no answer of the server.
    said: Option<&'static str>,
    is_refused_login: bool,
}

/// An error of a server: what it says, what that means, and what to do about it.
type KnownError = (&'static str, FailureKind, &'static str);

const PRIMARY: &str = "the url has to name the primary; if it is being replaced, try again";
const RIGHTS: &str =
    "check the user, the password, and the permissions (ACL) that the manual lists for Redis";
const ROTATION: &str = "the password file or function and the server disagree; it is tried again";
const KEYS: &str = "another program or another release uses these keys; choose another prefix";
const SERVICE: &str = "the manual lists the Redis servers and managed services that are supported";
const DATABASE: &str = "choose another database in the url, such as redis://host/0";
const TOO_MANY_CLIENTS: &str = "raise its maxclients, or close connections of others; it is tried again";
const TOO_MANY_FILES: &str = "raise this process's limit on open files; it is tried again";
const SLOW_LOOK_UP: &str = "check the name servers of this host; the look-up continues";

/// What the system says if a process has no free file descriptor.
const NO_DESCRIPTOR: &str = "Too many open files";

/// What scripts answer while sessions of an earlier format are in the namespace.
const UPGRADE: &str = "UPGRADE";

/// The codes that errors of a server begin with. Redis 6 wraps the errors of a script in a
/// sentence, where the code follows a hyphen.
const CODES: &[KnownError] = &[
    // This one comes first, since its text names nodes, and a name can look like another code.
    (
        UPGRADE,
        FailureKind::Refused,
        "the two releases cannot share a namespace; stop or upgrade those processes, and keep the prefix",
    ),
    ("NOTMASTER", FailureKind::Elsewhere, PRIMARY),
    ("READONLY", FailureKind::Elsewhere, PRIMARY),
    ("LOADING", FailureKind::Elsewhere, "the server is starting; try again"),
    ("MASTERDOWN", FailureKind::Elsewhere, PRIMARY),
    ("NOSCRIPT", FailureKind::Elsewhere, "try again"),
    ("UNBLOCKED", FailureKind::Elsewhere, PRIMARY),
    ("MOVED", FailureKind::Elsewhere, PRIMARY),
    ("ASK", FailureKind::Elsewhere, PRIMARY),
    ("CLUSTERDOWN", FailureKind::Elsewhere, PRIMARY),
    ("TRYAGAIN", FailureKind::Elsewhere, PRIMARY),
    ("BUSY", FailureKind::Refused, "another program runs a script that does not finish; SCRIPT KILL ends it"),
    (
        "OOM",
        FailureKind::Refused,
        "the memory of the server is full; raise its maxmemory, and then delete what you can",
    ),
    (
        "MISCONF",
        FailureKind::Refused,
        "the server could not save its data and rejects all writes, including renewals; fix its disk, or set stop-writes-on-bgsave-error no",
    ),
    (
        "NOREPLICAS",
        FailureKind::Refused,
        "the server has too few replicas; start them, or lower its min-replicas-to-write",
    ),
    ("NOAUTH", FailureKind::Denied, RIGHTS),
    ("WRONGPASS", FailureKind::Denied, RIGHTS),
    ("NOPERM", FailureKind::Denied, RIGHTS),
    (
        "DENIED",
        FailureKind::Denied,
        "the server is in protected mode and serves only its own machine; give it a password",
    ),
    ("LAYOUT", FailureKind::Incompatible, KEYS),
    ("WRONGTYPE", FailureKind::Incompatible, KEYS),
];

/// Phrases of errors without a code of their own, in lower case.
const PHRASES: &[KnownError] = &[
    ("max number of clients reached", FailureKind::NotSent, TOO_MANY_CLIENTS),
    ("max number of clients + cluster", FailureKind::NotSent, TOO_MANY_CLIENTS),
    ("db index is out of range", FailureKind::Misdirected, DATABASE),
    ("select is not allowed in cluster mode", FailureKind::Misdirected, DATABASE),
    ("wait cannot be used with replica", FailureKind::Elsewhere, PRIMARY),
    ("can't run this command", FailureKind::Denied, RIGHTS),
    ("can't access at least one of the keys", FailureKind::Denied, RIGHTS),
    ("no permissions", FailureKind::Denied, RIGHTS),
    ("acl failure in script", FailureKind::Denied, RIGHTS),
    ("invalid password", FailureKind::Denied, RIGHTS),
    (
        "without any password configured",
        FailureKind::Denied,
        "the server has no password for this user; leave it out of the url",
    ),
    ("not allowed from script", FailureKind::Unsupported, SERVICE),
    ("not supported for scripts", FailureKind::Unsupported, SERVICE),
    ("unknown command", FailureKind::Unsupported, SERVICE),
    ("unknown redis command", FailureKind::Unsupported, SERVICE),
];

/// Phrases that mark an error as raised inside a script, in lower case.
const WITHIN_SCRIPT: [&str; 4] =
    ["user_script", "error running script", "executing the script", "failure in script"];

/// How many characters of a server's error are shown.
const SAID_MAX: usize = 500;

impl Failure {
    pub(crate) fn new(kind: FailureKind, text: impl fmt::Display) -> Self {
        let advice = match kind {
            FailureKind::NotSent | FailureKind::Unknown => {
                "is the server up, and does this machine reach it?"
            }
            FailureKind::Elsewhere => PRIMARY,
            FailureKind::Refused => "the server runs and cannot write; look at its memory, disk and replicas",
            FailureKind::Denied | FailureKind::DeniedHalfway => RIGHTS,
            FailureKind::Unsupported => SERVICE,
            FailureKind::Misdirected => DATABASE,
            FailureKind::Incompatible => KEYS,
            FailureKind::Corrupt => "no supported server answers like this; check its release and the keys",
        };
        Self { kind, text: text.to_string(), advice, said: None, is_refused_login: false }
    }

    /// A failed call of the operating system, before any request.
    pub(crate) fn of_system(text: impl fmt::Display) -> Self {
        let failure = Self::new(FailureKind::NotSent, text);
        if failure.text.contains(NO_DESCRIPTOR) { failure.advising(TOO_MANY_FILES) } else { failure }
    }

    /// A look-up that has failed, or has not ended yet.
    pub(crate) fn of_look_up(error: &io::Error) -> Self {
        let failure = Self::of_system(error);
        match error.kind() {
            io::ErrorKind::TimedOut => failure.advising(SLOW_LOOK_UP),
            _ if failure.lacks_room() => failure,
            _ => failure.advising("check the name, and the name servers of this host"),
        }
    }

    /// Whether a look-up is still under way.
    pub(crate) fn awaits_look_up(&self) -> bool {
        self.advice == SLOW_LOOK_UP
    }

    /// Whether the server or this process has no room for another connection.
    pub(crate) fn lacks_room(&self) -> bool {
        [NO_DESCRIPTOR, "max number of clients"].iter().any(|phrase| self.text.contains(phrase))
    }

    /// Replaces the advice.
    pub(crate) fn advising(self, advice: &'static str) -> Self {
        Self { advice, ..self }
    }

    /// Whether the server has refused the login, or denied a command.
    pub(crate) fn is_denial(&self) -> bool {
        self.kind == FailureKind::Denied || self.is_refused_login
    }

    /// Whether sessions of an earlier format are in the way.
    pub(crate) fn awaits_upgrade(&self) -> bool {
        self.said == Some(UPGRADE)
    }

    /// Whether the server is still loading its data.
    pub(crate) fn is_starting(&self) -> bool {
        self.said == Some("LOADING")
    }

    /// Whether the server does not know a script.
    pub(crate) fn lacks_script(&self) -> bool {
        self.said == Some("NOSCRIPT")
    }

    /// Classifies an error reply.
    pub(crate) fn of_reply(text: &str) -> Self {
        let begins = text.split_ascii_whitespace().next().unwrap_or_default();
        let is_said = |code: &str| begins == code || text.contains(&format!("-{code} "));
        let lower = text.to_ascii_lowercase();
        let known = CODES.iter().find(|(code, ..)| is_said(code));
        let known = known.or_else(|| PHRASES.iter().find(|(phrase, ..)| lower.contains(phrase)));
        let Some(&(said, kind, advice)) = known else {
            return Self { said: Some(""), ..Self::new(FailureKind::Corrupt, shown(text)) };
        };
        // Redis checks rights command by command, and rolls nothing back.
        let is_halfway = kind == FailureKind::Denied && WITHIN_SCRIPT.iter().any(|part| lower.contains(part));
        let kind = if is_halfway { FailureKind::DeniedHalfway } else { kind };
        Self { kind, text: shown(text), advice, said: Some(said), is_refused_login: false }
    }

    /// Hides the server's text in the failure of a login. A server that does not know the command
    /// repeats the password in its answer.
    pub(crate) fn of_login(self) -> Self {
        let (kind, said) = match (self.kind, self.said) {
            (_, None) => return self,
            (FailureKind::Corrupt | FailureKind::Unsupported, _) => {
                (FailureKind::Denied, "it does not know this kind of login")
            }
            (kind, Some(said)) => (kind, said),
        };
        let is_refused_login = kind == FailureKind::Denied;
        Self { kind, text: format!("the server refuses the login: {said}"), is_refused_login, ..self }
    }

    /// Whether the server does not accept the user or the password.
    pub(crate) fn is_refused_login(&self) -> bool {
        self.is_refused_login
    }

    /// Makes a refused login transient, if the password may be changing.
    pub(crate) fn in_rotation(self, may_be_rotating: bool) -> Self {
        if !(may_be_rotating && self.is_refused_login) {
            return self;
        }
        Self { kind: FailureKind::NotSent, advice: ROTATION, ..self }
    }

    /// Names the user and the server, if the login or a right was denied.
    pub(crate) fn of_user(self, user: &str, server: &impl fmt::Display) -> Self {
        if !self.is_denial() {
            return self;
        }
        Self { text: format!("as {user:?} at {server}: {}", self.text), ..self }
    }

    /// Marks a failure of a connection that has carried no request yet, so nothing is in doubt.
    pub(crate) fn before_any_request(mut self) -> Self {
        if matches!(self.kind, FailureKind::Unknown | FailureKind::Corrupt) {
            self.kind = FailureKind::NotSent;
        }
        self
    }

    /// Marks a failure of a sentinel or node that was asked for the primary. Nothing was sent to
    /// the primary, and a later attempt may work.
    pub(crate) fn instead_of_the_primary(self, asked: &impl fmt::Display) -> Self {
        let kind = if self.kind == FailureKind::Denied { self.kind } else { FailureKind::NotSent };
        Self { kind, text: format!("{asked} was asked for the primary: {}", self.text), ..self }
    }

    /// Whether nothing was done and nothing will be.
    pub(crate) fn is_not_applied(&self) -> bool {
        !matches!(self.kind, FailureKind::Unknown | FailureKind::Corrupt | FailureKind::DeniedHalfway)
    }

    /// Whether its connection is not to be used again.
    pub(crate) fn breaks_connection(&self) -> bool {
        matches!(self.kind, FailureKind::Unknown | FailureKind::Elsewhere | FailureKind::NotSent)
    }

    /// Whether a later attempt may work.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(
            self.kind,
            FailureKind::NotSent | FailureKind::Unknown | FailureKind::Elsewhere | FailureKind::Refused
        )
    }

    /// The error of `operation`.
    pub(crate) fn into_error(self, operation: &'static str) -> Error {
        let kind = match self.kind {
            FailureKind::NotSent | FailureKind::Unknown | FailureKind::Elsewhere | FailureKind::Refused => {
                ErrorKind::Unavailable
            }
            FailureKind::Denied | FailureKind::DeniedHalfway => ErrorKind::Denied,
            FailureKind::Unsupported => ErrorKind::Unsupported,
            FailureKind::Misdirected => ErrorKind::InvalidInput,
            FailureKind::Incompatible => ErrorKind::Incompatible,
            FailureKind::Corrupt => ErrorKind::Corrupt,
        };
        Error::new(kind, operation)
            .because(format_args!("{}; {}", self.text, self.advice))
            .with_store_full(self.said == Some("OOM"))
    }
}

/// Shortens the text of a server, and makes it safe for one line of a log.
fn shown(text: &str) -> String {
    let mut shown: String =
        text.chars().take(SAID_MAX).map(|c| if c.is_control() { ' ' } else { c }).collect();
    if text.chars().nth(SAID_MAX).is_some() {
        shown.push('…');
    }
    shown
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Visible(&self.text).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::{CODES, Failure, FailureKind, SAID_MAX};
    use ha_core::ErrorKind;

    #[test]
    fn each_error_of_a_server_has_a_kind_also_within_a_script_of_an_old_one() {
        for (code, kind, _) in CODES {
            assert_eq!(Failure::of_reply(&format!("{code} for a reason")).kind, *kind, "{code}");
            let wrapped =
                format!("ERR Error running script (call to f_00): @user_script:1: -{code} for a reason");
            let kind = if *kind == FailureKind::Denied { FailureKind::DeniedHalfway } else { *kind };
            assert_eq!(Failure::of_reply(&wrapped).kind, kind, "{wrapped}");
        }
        assert_eq!(Failure::of_reply("ERR something new").kind, FailureKind::Corrupt);
    }

    #[test]
    fn what_is_wrong_with_the_url_or_the_server_is_no_corrupt_data() {
        for (text, kind, advice) in [
            ("ERR max number of clients reached", ErrorKind::Unavailable, "maxclients"),
            ("DENIED Redis is running in protected mode because", ErrorKind::Denied, "password"),
            ("ERR DB index is out of range", ErrorKind::InvalidInput, "redis://host/0"),
            ("ERR SELECT is not allowed in cluster mode", ErrorKind::InvalidInput, "redis://host/0"),
            ("ERR WAIT cannot be used with replica instances.", ErrorKind::Unavailable, "primary"),
            (
                "ERR This Redis command is not allowed from script script: 0a",
                ErrorKind::Unsupported,
                "manual",
            ),
            ("ERR unknown command 'INFO', with args beginning with:", ErrorKind::Unsupported, "manual"),
            ("MISCONF Redis is configured to save", ErrorKind::Unavailable, "stop-writes-on-bgsave-error"),
        ] {
            let error = Failure::of_reply(text).into_error("commit");
            assert_eq!(error.kind(), kind, "{error}");
            assert!(error.to_string().contains(advice), "{error}");
        }
    }

    #[test]
    fn only_what_is_known_not_to_be_done_is_said_not_to_be() {
        for kind in CODES.iter().map(|(_, kind, _)| *kind).chain([FailureKind::NotSent]) {
            assert!(Failure::new(kind, "x").is_not_applied(), "{kind:?}");
        }
        assert!(!Failure::new(FailureKind::Unknown, "x").is_not_applied());
        assert!(!Failure::new(FailureKind::Corrupt, "x").is_not_applied());
        let refused = Failure::of_reply("NOPERM this user has no permissions to run the 'evalsha' command");
        assert!(refused.is_not_applied());
        for halfway in [
            "ERR The user executing the script can't run this command or subcommand script: 0a, on @user_script:9.",
            "NOPERM ACL failure in script: User app has no permissions to run the 'xtrim' command",
        ] {
            assert!(!Failure::of_reply(halfway).is_not_applied(), "{halfway}");
        }
        let error = Failure::of_reply("OOM command not allowed").into_error("commit");
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        assert!(error.to_string().contains("OOM") && error.to_string().contains("memory"), "{error}");
    }

    #[test]
    fn what_a_server_says_is_short_and_in_one_line_and_repeats_no_password() {
        let long = format!("ERR a\r\n\u{1b}[2J{}", "x".repeat(10 * SAID_MAX));
        let shown = Failure::of_reply(&long).to_string();
        assert!(shown.len() < SAID_MAX + 9 && !shown.contains(|c: char| c.is_control()), "{shown}");
        for text in [
            "ERR unknown command 'AUTH', with args beginning with: 'app' 'trustno1' ",
            "ERR wrong number of arguments for 'auth' command: trustno1",
            "WRONGPASS invalid username-password pair trustno1",
            "LOADING trustno1",
        ] {
            let refused = Failure::of_reply(text).of_login();
            assert!(!format!("{refused:?} {refused}").contains("trustno1"), "{refused:?}");
            assert!(!format!("{:?}", refused.into_error("connect")).contains("trustno1"));
        }
    }
}
