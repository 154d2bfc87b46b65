//! Why `hactl` fails, and the exit code of each cause.

use std::fmt::{self, Display};

use ha::{Effect, ErrorKind};

pub(crate) type Result<T> = std::result::Result<T, Failure>;

/// Why nothing is granted while [`ha::Health::recovering`] is true.
pub(crate) const HELD_BACK: &str = "the store holds back all grants for up to the longest ttl, \
    because the namespace is new or the server may have lost data; try again after that";

/// A message for the operator, and a cause for scripts.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) cause: Cause,
    message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The answer is no: not found, no leader, refused.
    No,
    Usage,
    Unreachable,
    Denied,
    Conflict,
    /// A change may or may not have happened.
    Unknown,
    /// A file, a process or a stored record failed.
    Own,
    Lost,
    Busy,
    /// The run of a job has exceeded its `--timeout`.
    Overdue,
    CannotRun,
    NotFound,
    /// The reader of standard output has exited, as `head` does. `hactl` then dies of SIGPIPE.
    BrokenPipe,
}

impl Cause {
    /// The exit code of a command that has no child.
    pub(crate) fn code(self) -> u8 {
        match self {
            Self::No | Self::Busy | Self::Overdue => 1,
            Self::Usage | Self::CannotRun | Self::NotFound => 2,
            Self::Unreachable => 3,
            Self::Denied => 4,
            Self::Conflict | Self::Lost => 5,
            Self::Unknown => 6,
            Self::Own => 7,
            Self::BrokenPipe => 141,
        }
    }

    /// The exit code of a command that forwards a child's codes, chosen not to collide with them.
    pub(crate) fn code_beside_child(self) -> u8 {
        match self {
            Self::Lost => 120,
            Self::Busy => 121,
            Self::Unreachable | Self::Unknown => 122,
            Self::Denied => 123,
            Self::Overdue => 124,
            Self::No | Self::Usage | Self::Conflict | Self::Own => 125,
            Self::CannotRun => 126,
            Self::NotFound => 127,
            Self::BrokenPipe => 141,
        }
    }
}

impl Failure {
    pub(crate) fn new(cause: Cause, message: impl Display) -> Self {
        Self { cause, message: message.to_string() }
    }

    pub(crate) fn usage(message: impl Display) -> Self {
        Self::new(Cause::Usage, message)
    }

    /// For `map_err`: reports that `attempt` failed locally.
    pub(crate) fn own<E: Display>(attempt: impl Display) -> impl FnOnce(E) -> Self {
        move |error| Self::new(Cause::Own, format_args!("cannot {attempt}: {error}"))
    }

    /// Adds the location to the message.
    pub(crate) fn at(self, location: impl Display) -> Self {
        Self::new(self.cause, format_args!("{location}: {}", self.message))
    }
}

impl From<ha::Error> for Failure {
    fn from(error: ha::Error) -> Self {
        let cause = match error.kind() {
            _ if error.effect() == Effect::Unknown => Cause::Unknown,
            ErrorKind::InvalidInput | ErrorKind::TooLarge | ErrorKind::TypeMismatch => Cause::Usage,
            ErrorKind::Denied | ErrorKind::DuplicateNode => Cause::Denied,
            ErrorKind::Unsupported | ErrorKind::Incompatible => Cause::Denied,
            ErrorKind::InUse => Cause::No,
            ErrorKind::Corrupt => Cause::Own,
            _ => Cause::Unreachable,
        };
        Self::new(cause, error)
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Failure {}
