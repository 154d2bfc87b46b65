//! From the errors of the server and the client library to kinds and advice.

use std::fmt;

use ha_core::{Error, ErrorKind};
use mysql_async::{DriverError, IoError};

/// The errors that the procedures signal.
const SESSION_ENDED: u16 = 45_001;
const READ_ONLY: u16 = 45_002;
const ELSEWHERE: u16 = 45_003;
const NEWER_FORMAT: u16 = 45_004;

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
        let code = if let mysql_async::Error::Server(error) = &source { Some(error.code) } else { None };
        let (kind, reason) = match &source {
            mysql_async::Error::Server(error) => {
                let (kind, advice) = classify(error.code).unwrap_or((ErrorKind::Unavailable, "try again"));
                (kind, format!("{} (error {}); {advice}", error.message, error.code))
            }
            mysql_async::Error::Driver(error @ DriverError::UnknownAuthPlugin { .. }) => (
                ErrorKind::Denied,
                format!("{error}; give the user caching_sha2_password or mysql_native_password"),
            ),
            mysql_async::Error::Io(IoError::Io(error)) => (ErrorKind::Unavailable, error.to_string()),
            other => (ErrorKind::Unavailable, other.to_string()),
        };
        let error = Error::new(kind, operation).on(At(server)).because(reason);
        let error = error.with_store_full(matches!(code, Some(1_021 | 1_114))).with_source(source);
        Self { error, code, is_refusal: code.and_then(classify).is_some() }
    }

    /// A request that was not sent.
    pub(crate) fn unsent(error: Error) -> Self {
        Self { error, code: None, is_refusal: true }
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

    /// Whether the connection, and the server that it leads to, are still the ones to use.
    pub(crate) fn keeps_connection(&self) -> bool {
        matches!(self.code, Some(SESSION_ENDED | 1_021 | 1_114 | 1_205 | 1_213))
    }

    pub(crate) fn is_duplicate_routine(&self) -> bool {
        self.code == Some(ROUTINE_EXISTS)
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        failure.error
    }
}

/// The kind and the advice for an error by which the server has rolled the transaction back. Any
/// other error, such as a killed query, leaves the outcome of a commit unknown.
fn classify(code: u16) -> Option<(ErrorKind, &'static str)> {
    use ErrorKind::{Denied, Incompatible, InvalidInput, SessionLost, TooLarge, Unavailable};
    Some(match code {
        SESSION_ENDED => (SessionLost, "open another one"),
        READ_ONLY | 1_290 | 1_836 => (Unavailable, "name the primary in the url, or wait for the failover"),
        ELSEWHERE => (Unavailable, "that follows a restart, a failover or a restore; try again"),
        NEWER_FORMAT => (Incompatible, "upgrade this process"),
        NO_SUCH_ROUTINE | NO_SUCH_TABLE => (Unavailable, "is the database being restored?"),
        1_040 | 1_203 | 1_226 => (Unavailable, "raise max_connections or the limits of the user"),
        1_129 => (Unavailable, "empty the server's host cache, and raise max_connect_errors"),
        1_047 => (Unavailable, "this node of Galera is not part of a majority"),
        1_205 => (Unavailable, "another connection holds a lock on the store's rows; try again"),
        1_213 => (Unavailable, "try again; on Galera, let all processes use the same node"),
        1_021 | 1_114 => (Unavailable, "free some disk space on the server"),
        1_153 => (TooLarge, "raise max_allowed_packet to 16M"),
        1_045 | 1_130 | 1_698 | 1_820 | 1_862 | 3_118 | 4_151 => (Denied, "check the user and its password"),
        3_159 => (Denied, "the server requires TLS; remove ssl_mode=disabled"),
        1_044 | 1_142 | 1_143 | NO_RIGHT_TO_EXECUTE => (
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
            // An error during COMMIT, a killed query, and a proxy that has lost its server.
            (1_180, ErrorKind::Unavailable, false),
            (1_317, ErrorKind::Unavailable, false),
            (2_013, ErrorKind::Unavailable, false),
        ] {
            assert_eq!((failure(code).error.kind(), failure(code).is_refusal), (kind, is_refusal), "{code}");
        }
        assert!(failure(1_114).error.is_store_full() && !failure(1_213).error.is_store_full());
    }
}
