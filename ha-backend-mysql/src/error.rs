//! From the errors of the server and the client library to kinds and advice.

use std::fmt;

use ha_core::{Error, ErrorKind};
use mysql_async::{IoError, ServerError};

/// The errors that the procedures signal.
const SESSION_ENDED: u16 = 45_001;
const READ_ONLY: u16 = 45_002;
const ELSEWHERE: u16 = 45_003;
const NEWER_FORMAT: u16 = 45_004;
const RESTORING: u16 = 45_005;

const ROUTINE_EXISTS: u16 = 1_304;
const NO_SUCH_ROUTINE: u16 = 1_305;
const NO_SUCH_TABLE: u16 = 1_146;
const NO_RIGHT_TO_EXECUTE: u16 = 1_370;

/// A server as the subject of an error.
pub(crate) struct At<'a>(pub(crate) &'a dyn fmt::Display);

impl fmt::Display for At<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "at {}", self.0)
    }
}

/// A request that has failed.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) error: Error,
    /// The number of the server's error, if it has sent one.
    code: Option<u16>,
    /// The request has changed nothing, and never will.
    pub(crate) is_refusal: bool,
}

impl Failure {
    pub(crate) fn of(operation: &'static str, server: &dyn fmt::Display, source: mysql_async::Error) -> Self {
        let reason = match source {
            mysql_async::Error::Server(error) => {
                let unknown = of_state(&error.state);
                return Self::of_server(operation, server, error, unknown);
            }
            mysql_async::Error::Io(IoError::Io(ref error)) => error.to_string(),
            ref other => other.to_string(),
        };
        Self::unanswered(unavailable(operation, reason).on(At(server)).with_source(source))
    }

    /// A login that the server has refused. That lasts, unless the error is known to pass.
    pub(crate) fn of_login(operation: &'static str, server: &dyn fmt::Display, error: ServerError) -> Self {
        // Proxies use the numbers of clients, and those from 9000 on.
        let passes = error.state.starts_with("08")
            || matches!(
                error.code,
                1_037..=1_043 | 1_053 | 1_105 | 1_135 | 1_158..=1_161 | 1_184 | 1_317 | 1_927 | 2_000..3_000
                    | 3_032 | 3_168 | 3_169 | 9_000..
            );
        let unknown = if passes { TRY_AGAIN } else { (ErrorKind::Denied, "check the account on the server") };
        Self::of_server(operation, server, error, unknown)
    }

    fn of_server(
        operation: &'static str,
        server: &dyn fmt::Display,
        source: ServerError,
        unknown: Class,
    ) -> Self {
        let ServerError { code, ref message, .. } = source;
        let known = classify(code);
        let (kind, advice) = known.unwrap_or(unknown);
        let error = Error::new(kind, operation)
            .on(At(server))
            .because(format_args!("{message} (error {code}); {advice}"));
        let error = error.with_store_full(matches!(code, 1_021 | 1_114)).with_source(source);
        Self { error, code: Some(code), is_refusal: known.is_some() }
    }

    /// A request without a usable answer.
    pub(crate) fn unanswered(error: Error) -> Self {
        Self { error, code: None, is_refusal: false }
    }

    pub(crate) fn is_session_ended(&self) -> bool {
        self.code == Some(SESSION_ENDED)
    }

    /// A user without the right to execute a procedure is not told whether it exists.
    pub(crate) fn lacks_schema(&self) -> bool {
        matches!(self.code, Some(NO_SUCH_ROUTINE | NO_SUCH_TABLE | NO_RIGHT_TO_EXECUTE))
    }

    /// Whether a table is missing, although the procedure is there.
    pub(crate) fn lacks_table(&self) -> bool {
        self.code == Some(NO_SUCH_TABLE)
    }

    /// Whether this server writes nothing at present, although another one may.
    pub(crate) fn cannot_write(&self) -> bool {
        self.code.is_some_and(|code| is_read_only(code) || matches!(code, 1_021 | 1_047 | 1_114))
    }

    /// Whether the connection, and the server that it leads to, are still the ones to use.
    pub(crate) fn keeps_connection(&self) -> bool {
        matches!(self.code, Some(SESSION_ENDED | 1_021 | 1_114 | 1_205 | 1_213))
    }

    pub(crate) fn is_duplicate_routine(&self) -> bool {
        self.code == Some(ROUTINE_EXISTS)
    }
}

/// A request that was not sent.
impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { error, code: None, is_refusal: true }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        failure.error
    }
}

/// The kind of an error, and what to do.
type Class = (ErrorKind, &'static str);

const TRY_AGAIN: Class = (ErrorKind::Unavailable, "try again");

fn is_read_only(code: u16) -> bool {
    matches!(code, READ_ONLY | 1_015 | 1_036 | 1_290 | 1_836 | 1_874)
}

/// For an error that is known only by its SQLSTATE. The classes for statements and their data last.
fn of_state(state: &str) -> Class {
    if ["0A", "21", "22", "28", "2F", "42"].iter().any(|class| state.starts_with(class)) {
        return (ErrorKind::Incompatible, "this server cannot run the store's SQL; its log may say why");
    }
    TRY_AGAIN
}

/// The kind and the advice for an error by which the server has rolled the transaction back. Any
/// other error, such as a killed query, leaves the outcome of a commit unknown.
fn classify(code: u16) -> Option<Class> {
    use ErrorKind::{Denied, Incompatible, InvalidInput, SessionLost, TooLarge, Unavailable};
    Some(match code {
        SESSION_ENDED => (SessionLost, "open another one"),
        _ if is_read_only(code) => (Unavailable, "name the primary in the url, or wait for the failover"),
        ELSEWHERE => (Unavailable, "that follows a restart, a failover or a restore; try again"),
        RESTORING => (Unavailable, "wait for the end of the restore"),
        NEWER_FORMAT => (Incompatible, "upgrade this process"),
        NO_SUCH_ROUTINE | NO_SUCH_TABLE => (Unavailable, "is the database being restored?"),
        1_040 | 1_203 | 1_226 => (Unavailable, "raise max_connections or the limits of the user"),
        1_129 => (Unavailable, "empty the server's host cache, and raise max_connect_errors"),
        1_047 => (Unavailable, "this node of Galera is not part of a majority"),
        1_205 => (Unavailable, "another connection holds a lock on the store's rows; try again"),
        1_213 => (Unavailable, "try again; on Galera, let all processes use the same node"),
        1_021 | 1_114 => (Unavailable, "free some disk space on the server"),
        1_153 => (TooLarge, "raise max_allowed_packet to 16M"),
        1_045 | 1_130 | 1_820 | 1_862 => (Denied, "check the user and its password"),
        1_698 => (Denied, "check the user; if it logs in by its socket, run as that user of the system"),
        3_118 | 3_955 | 4_151 => (Denied, "unlock the account with ALTER USER … ACCOUNT UNLOCK"),
        4_150 => (Denied, "correct the password, and unblock the account with FLUSH PRIVILEGES"),
        1_251 | 1_524 => (Denied, "give the user a plugin that the server has, such as its default"),
        1_436 => (Incompatible, "raise thread_stack to 256K or more"),
        3_159 => (Denied, "the server requires TLS; remove ssl_mode=disabled"),
        1_044 | 1_142 | 1_143 | 1_227 | NO_RIGHT_TO_EXECUTE => (
            Denied,
            "grant the user all on its database, or run the output of `hactl mysql-schema --account USER`",
        ),
        1_049 => (InvalidInput, "create the database, or correct the url"),
        1_665 => (Incompatible, "set binlog_format to ROW or MIXED"),
        _ => return None,
    })
}

/// The error for an answer that the procedures of this release do not give.
pub(crate) fn malformed(operation: &'static str) -> Error {
    Error::new(ErrorKind::Corrupt, operation)
        .because("the answer does not have the expected rows; were the tables or procedures hatk_… edited?")
}

pub(crate) fn unavailable(operation: &'static str, reason: impl fmt::Display) -> Error {
    Error::new(ErrorKind::Unavailable, operation).because(reason)
}

#[cfg(test)]
mod tests {
    use ha_core::ErrorKind;

    use super::Failure;

    fn failure(code: u16) -> Failure {
        let error = mysql_async::ServerError { code, message: "text".into(), state: "HY000".into() };
        Failure::of("commit", &"db:3306", error.into())
    }

    #[test]
    fn only_an_error_that_rolls_back_is_a_refusal() {
        for (code, kind, is_refusal) in [
            (1_213, ErrorKind::Unavailable, true),
            (1_290, ErrorKind::Unavailable, true),
            (1_142, ErrorKind::Denied, true),
            (45_001, ErrorKind::SessionLost, true),
            (45_004, ErrorKind::Incompatible, true),
            (1_436, ErrorKind::Incompatible, true),
            (1_874, ErrorKind::Unavailable, true),
            // An error during COMMIT, a killed query, and a proxy that has lost its server.
            (1_180, ErrorKind::Unavailable, false),
            (1_317, ErrorKind::Unavailable, false),
            (2_013, ErrorKind::Unavailable, false),
        ] {
            assert_eq!((failure(code).error.kind(), failure(code).is_refusal), (kind, is_refusal), "{code}");
        }
        assert!(failure(1_114).error.is_store_full() && !failure(1_213).error.is_store_full());
    }

    #[test]
    fn an_unknown_error_lasts_if_it_is_about_the_login_or_the_statement() {
        let error = |code, state: &str| mysql_async::ServerError {
            code,
            message: "text".into(),
            state: state.into(),
        };
        let of_login =
            |code, state| Failure::of_login("open", &"db", error(code, state)).error.is_transient();
        assert!(![1_524, 3_955, 4_150, 4_999].into_iter().any(|code| of_login(code, "HY000")));
        assert!([1_040, 1_053, 2_003, 9_001].into_iter().all(|code| of_login(code, "HY000")));
        assert!(of_login(4_999, "08S01"));
        assert!(!Failure::of("list", &"db", error(1_064, "42000").into()).error.is_transient());
    }
}
