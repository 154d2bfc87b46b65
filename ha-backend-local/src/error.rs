//! Translates the errors of SQLite into the kinds of the contract.

use std::path::Path;

use ha_core::{Error, ErrorKind};
use rusqlite::ErrorCode;

/// The operation that errors name while a store is being opened.
pub(crate) const OPEN: &str = "open the local store";

/// Why a job on the database failed. It has changed nothing.
#[derive(Debug)]
pub(crate) enum Failure {
    /// SQLite or the operating system failed. The whole transaction is rolled back.
    Database(rusqlite::Error),
    /// The job was refused before it changed anything.
    Refused(Error),
}

impl From<rusqlite::Error> for Failure {
    fn from(error: rusqlite::Error) -> Self {
        Self::Database(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Refused(error)
    }
}

impl Failure {
    /// The error of the contract for `operation` on the file `path`.
    pub(crate) fn into_error(self, operation: &'static str, path: &Path) -> Error {
        let error = match self {
            Self::Refused(error) => return error,
            Self::Database(error) => error,
        };
        let (kind, advice) = classify(error.sqlite_error_code());
        Error::new(kind, operation)
            .on(format_args!("in {}", path.display()))
            .because(format_args!("{error}; {advice}"))
            .with_store_full(error.sqlite_error_code() == Some(ErrorCode::DiskFull))
            .with_source(error)
    }
}

/// Whether another connection holds the lock that the statement needed.
pub(crate) fn is_busy(error: &rusqlite::Error) -> bool {
    matches!(error.sqlite_error_code(), Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked))
}

/// The kind of an error, and the advice for it.
fn classify(code: Option<ErrorCode>) -> (ErrorKind, &'static str) {
    match code {
        Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked | ErrorCode::FileLockingProtocolFailed) => {
            (ErrorKind::Unavailable, "another program uses the file; end its transaction")
        }
        Some(ErrorCode::DiskFull) => (ErrorKind::Unavailable, "make room on the disk"),
        Some(ErrorCode::SystemIoFailure) => (
            ErrorKind::Unavailable,
            "the disk may be full or broken, or the file was deleted; look at its file system",
        ),
        Some(ErrorCode::CannotOpen) => {
            (ErrorKind::Denied, "this user must be able to create and write files in its folder")
        }
        Some(
            ErrorCode::PermissionDenied | ErrorCode::ReadOnly | ErrorCode::AuthorizationForStatementDenied,
        ) => (ErrorKind::Denied, "this user must be able to write the file and its folder"),
        Some(ErrorCode::NotADatabase) => {
            (ErrorKind::Incompatible, "it is a file of another program; choose another path")
        }
        Some(ErrorCode::DatabaseCorrupt) => {
            (ErrorKind::Corrupt, "stop all its users and restore it from a backup")
        }
        Some(ErrorCode::TooBig) => (ErrorKind::TooLarge, "store something shorter"),
        Some(ErrorCode::OutOfMemory) => (ErrorKind::Unavailable, "there is no memory left"),
        Some(ErrorCode::SchemaChanged | ErrorCode::TypeMismatch | ErrorCode::ConstraintViolation) => {
            (ErrorKind::Corrupt, "another program has changed its contents; restore it from a backup")
        }
        _ => (ErrorKind::Corrupt, "this release cannot read the store"),
    }
}

#[cfg(test)]
mod tests {
    use super::{Failure, classify};
    use ha_core::{Effect, ErrorKind};
    use rusqlite::ErrorCode;
    use std::path::Path;

    #[test]
    fn each_error_of_sqlite_has_a_kind() {
        for (code, kind) in [
            (ErrorCode::DatabaseBusy, ErrorKind::Unavailable),
            (ErrorCode::DiskFull, ErrorKind::Unavailable),
            (ErrorCode::SystemIoFailure, ErrorKind::Unavailable),
            (ErrorCode::OutOfMemory, ErrorKind::Unavailable),
            (ErrorCode::CannotOpen, ErrorKind::Denied),
            (ErrorCode::ReadOnly, ErrorKind::Denied),
            (ErrorCode::PermissionDenied, ErrorKind::Denied),
            (ErrorCode::NotADatabase, ErrorKind::Incompatible),
            (ErrorCode::DatabaseCorrupt, ErrorKind::Corrupt),
            (ErrorCode::ConstraintViolation, ErrorKind::Corrupt),
            (ErrorCode::TooBig, ErrorKind::TooLarge),
        ] {
            assert_eq!(classify(Some(code)).0, kind, "{code:?}");
        }
        assert_eq!(classify(None).0, ErrorKind::Corrupt);
    }

    #[test]
    fn an_error_says_where_it_was_and_that_nothing_was_done() {
        let failure = Failure::Database(rusqlite::Error::SqliteFailure(
            rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_FULL),
            None,
        ));
        let error = failure.into_error("commit", Path::new("/var/lib/ha.db"));
        assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::NotApplied));
        assert!(
            error.to_string().contains("/var/lib/ha.db") && error.to_string().contains("make room"),
            "{error}"
        );
    }
}
