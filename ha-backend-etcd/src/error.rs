//! Classes of failures: what a failed request proves, and which error its caller gets.

use std::fmt;

use ha_core::spi::Visible;
use ha_core::{Effect, Error, ErrorKind};
use tonic::{Code, Status};

/// How much of a server's text is shown.
const TEXT_MAX: usize = 300;

/// The class of a failure, by what it proves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureKind {
    /// There was no connection, so nothing was sent.
    NotSent,
    /// The member has no leader or no vote, and refused the request. Another member may take it.
    Refused,
    /// The member is overloaded, and refused the request.
    Busy,
    /// The token was not accepted; nothing was done.
    StaleToken,
    /// The lease does not exist; nothing was done.
    LeaseNotFound,
    /// The id of the lease is taken; nothing was done.
    LeaseExists,
    /// The requested revision is compacted.
    Compacted,
    /// The user, its password or its permissions do not allow the request; nothing was done.
    Denied,
    /// The login failed, but its password may be changing; nothing was sent.
    Rotating,
    /// The cluster has authentication turned off, and refuses logins.
    Unprotected,
    /// The members no longer agree on what they store, and refuse every write; nothing was done.
    Corrupt,
    /// The request is larger than the server takes; nothing was done.
    TooLarge,
    /// The server does not know, or does not allow, such a request; nothing was done.
    Incompatible,
    /// The server is full and refused the request. It may have applied it nevertheless.
    NoSpace,
    /// The request may have been applied, or may be applied later.
    Unknown,
}

/// A failed request.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) kind: FailureKind,
    source: Option<Status>,
    text: String,
}

impl Failure {
    /// A failure that the client noticed by itself.
    pub(crate) fn new(kind: FailureKind, text: impl fmt::Display) -> Self {
        Self { kind, source: None, text: text.to_string() }
    }

    /// A failed login of `user`. A proxy may repeat the request with its password in the answer. So
    /// the failure keeps only the code, and a text that is in [`TEXTS`].
    pub(crate) fn of_login(user: &str, status: Status) -> Self {
        // An answer has no source. A connection that failed has one.
        if std::error::Error::source(&status).is_some() {
            return status.into();
        }
        let code = status.code();
        let message = status.message();
        let known =
            TEXTS.iter().map(|(_, text, _)| *text).find(|text| !text.is_empty() && message.contains(text));
        let said = known.map_or_else(|| format!("status {code:?}"), str::to_owned);
        Self::new(of_status(code, message), format_args!("the login of {user:?} is refused: {said}"))
    }

    /// Puts the address of the member in front of the text.
    pub(crate) fn at(self, member: &str) -> Self {
        Self { text: format!("{member}: {}", self.text), ..self }
    }

    /// A copy without the source, for a second caller.
    pub(crate) fn duplicate(&self) -> Self {
        Self { kind: self.kind, source: None, text: self.text.clone() }
    }

    /// The failure of a login, as that of the request which waited for it and was not sent.
    pub(crate) fn before_sending(self) -> Self {
        if self.is_transient() { Self { kind: FailureKind::NotSent, ..self } } else { self }
    }

    /// Makes the refusal of a login transient, if the password may be changing.
    pub(crate) fn in_rotation(self, may_be_rotating: bool) -> Self {
        let is_rotating = may_be_rotating && self.kind == FailureKind::Denied;
        if is_rotating { Self { kind: FailureKind::Rotating, ..self } } else { self }
    }

    /// Whether the request was certainly not applied, and never will be.
    pub(crate) fn is_not_applied(&self) -> bool {
        !matches!(self.kind, FailureKind::Unknown | FailureKind::NoSpace)
    }

    /// Whether the same request can succeed later, or on another member.
    pub(crate) fn is_transient(&self) -> bool {
        use FailureKind::{Busy, NoSpace, NotSent, Refused, Rotating, StaleToken, Unknown};
        matches!(self.kind, NotSent | Refused | Busy | Rotating | StaleToken | Unknown | NoSpace)
    }

    /// The error for the caller of `operation`, once no copy of the request can be applied any
    /// more.
    pub(crate) fn into_error(self, operation: &'static str) -> Error {
        let (kind, advice) = match self.kind {
            FailureKind::NotSent => (ErrorKind::Unavailable, "no connection; are the members reachable?"),
            FailureKind::Refused => {
                (ErrorKind::Unavailable, "the member refused it; does the cluster have a leader?")
            }
            FailureKind::Busy => (ErrorKind::Unavailable, "the members are overloaded; try again"),
            FailureKind::Unknown | FailureKind::Compacted => (ErrorKind::Unavailable, "try again"),
            FailureKind::NoSpace => (
                ErrorKind::Unavailable,
                "the store is full; compact it, defragment one member after the other and the leader last, after \
                 `etcdctl move-leader`, because a member renews nothing meanwhile; then disarm the alarm",
            ),
            FailureKind::Corrupt => (
                ErrorKind::Corrupt,
                "the cluster has a CORRUPT alarm and takes no writes: `etcdctl alarm list` names the member to replace; \
                 disarm the alarm afterwards",
            ),
            FailureKind::StaleToken | FailureKind::Denied | FailureKind::Unprotected => (
                ErrorKind::Denied,
                "check the user, its password, and its role; it needs readwrite on the keys of the namespace",
            ),
            FailureKind::Rotating => (
                ErrorKind::Unavailable,
                "the password file or function and the cluster disagree; it is tried again",
            ),
            FailureKind::LeaseNotFound => (ErrorKind::SessionLost, "its lease is gone"),
            FailureKind::LeaseExists => (ErrorKind::Unavailable, "the id of the lease is taken; try again"),
            FailureKind::TooLarge => (
                ErrorKind::TooLarge,
                "split it; a server with the default limits takes what the capabilities say",
            ),
            FailureKind::Incompatible => (
                ErrorKind::Incompatible,
                "the server does not support this request; is it etcd 3.4 or later?",
            ),
        };
        let error = Error::new(kind, operation)
            .because(format_args!("{}; {advice}", self.text))
            .with_store_full(self.kind == FailureKind::NoSpace)
            .with_effect(Effect::NotApplied);
        match self.source {
            Some(source) => error.with_source(source),
            None => error,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Visible(&self.text).fmt(f)
    }
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        let (kind, text) = match connect_error(&status) {
            Some(cause) if status.message().contains(&cause) => {
                (FailureKind::NotSent, readable(status.message()))
            }
            Some(cause) => (FailureKind::NotSent, readable(&format!("{}: {cause}", status.message()))),
            None => (of_status(status.code(), status.message()), readable(status.message())),
        };
        Self { kind, text, source: Some(status) }
    }
}

/// Why connecting failed, if it did. Nothing was sent then.
fn connect_error(status: &Status) -> Option<String> {
    let mut next = std::error::Error::source(status);
    let mut is_it = false;
    let mut cause = None;
    while let Some(error) = next {
        is_it |= error.is::<tonic::ConnectError>();
        next = error.source();
        cause = Some(error);
    }
    if is_it { cause.map(ToString::to_string) } else { None }
}

/// Shortens a server's text, and removes line breaks and what a terminal would obey.
pub(crate) fn readable(text: &str) -> String {
    text.chars().take(TEXT_MAX).map(|each| if each.is_control() { ' ' } else { each }).collect()
}

/// Texts that prove something, and the code that each one comes with.
const TEXTS: &[(Code, &str, FailureKind)] = &[
    (Code::Unavailable, "no leader", FailureKind::Refused),
    (Code::Unavailable, "not supported for learner", FailureKind::Refused),
    (Code::FailedPrecondition, "not supported for learner", FailureKind::Refused),
    (Code::FailedPrecondition, "not leader", FailureKind::Refused),
    (Code::ResourceExhausted, "too many requests", FailureKind::Busy),
    (Code::Unauthenticated, "", FailureKind::StaleToken),
    (Code::Unauthenticated, "invalid auth token", FailureKind::StaleToken),
    (Code::InvalidArgument, "revision of auth store is old", FailureKind::StaleToken),
    (Code::InvalidArgument, "user name is empty", FailureKind::StaleToken),
    (Code::InvalidArgument, "authentication failed", FailureKind::Denied),
    (Code::PermissionDenied, "", FailureKind::Denied),
    (Code::PermissionDenied, "permission denied", FailureKind::Denied),
    (Code::FailedPrecondition, "authentication is not enabled", FailureKind::Unprotected),
    (Code::NotFound, "lease not found", FailureKind::LeaseNotFound),
    (Code::FailedPrecondition, "lease already exists", FailureKind::LeaseExists),
    (Code::OutOfRange, "has been compacted", FailureKind::Compacted),
    (Code::InvalidArgument, "too many operations", FailureKind::TooLarge),
    (Code::InvalidArgument, "request is too large", FailureKind::TooLarge),
    // A reply that is too large to send has a similar text, but its request was applied.
    (Code::ResourceExhausted, "received message larger than max", FailureKind::TooLarge),
    (Code::ResourceExhausted, "database space exceeded", FailureKind::NoSpace),
    (Code::DataLoss, "corrupt cluster", FailureKind::Corrupt),
    (Code::InvalidArgument, "", FailureKind::Incompatible),
    (Code::Unimplemented, "", FailureKind::Incompatible),
    (Code::FailedPrecondition, "cluster ID mismatch", FailureKind::Incompatible),
];

/// The class of a status. It is [`FailureKind::Unknown`] unless the status proves a refusal.
pub(crate) fn of_status(code: Code, message: &str) -> FailureKind {
    let proves = |&&(expected, text, _): &&(Code, &str, FailureKind)| {
        // Some servers, and proxies, send a text without its code.
        let is_uncoded = code == Code::Unknown && !text.is_empty();
        (code == expected || is_uncoded) && message.contains(text)
    };
    TEXTS.iter().find(proves).map_or(FailureKind::Unknown, |(_, _, kind)| *kind)
}

#[cfg(test)]
mod tests {
    use ha_core::{Effect, ErrorKind};
    use tonic::{Code, Status};

    use super::{Failure, FailureKind, of_status};

    /// Codes and texts as etcd 3.4 and 3.5 send them, and what each one proves.
    const TABLE: &[(Code, &str, FailureKind)] = &[
        (Code::Unavailable, "etcdserver: no leader", FailureKind::Refused),
        (Code::Unavailable, "etcdserver: rpc not supported for learner", FailureKind::Refused),
        (Code::FailedPrecondition, "etcdserver: rpc not supported for learner", FailureKind::Refused),
        (Code::FailedPrecondition, "etcdserver: not leader", FailureKind::Refused),
        (Code::ResourceExhausted, "etcdserver: too many requests", FailureKind::Busy),
        (Code::Unknown, "etcdserver: too many requests", FailureKind::Busy),
        (Code::Unknown, "etcdserver: no leader", FailureKind::Refused),
        (Code::Unauthenticated, "etcdserver: invalid auth token", FailureKind::StaleToken),
        (Code::InvalidArgument, "etcdserver: revision of auth store is old", FailureKind::StaleToken),
        (Code::InvalidArgument, "etcdserver: user name is empty", FailureKind::StaleToken),
        (
            Code::InvalidArgument,
            "etcdserver: authentication failed, invalid user ID or password",
            FailureKind::Denied,
        ),
        (Code::PermissionDenied, "etcdserver: permission denied", FailureKind::Denied),
        (Code::FailedPrecondition, "etcdserver: authentication is not enabled", FailureKind::Unprotected),
        (Code::NotFound, "etcdserver: requested lease not found", FailureKind::LeaseNotFound),
        (Code::FailedPrecondition, "etcdserver: lease already exists", FailureKind::LeaseExists),
        (Code::OutOfRange, "etcdserver: mvcc: required revision has been compacted", FailureKind::Compacted),
        (Code::InvalidArgument, "etcdserver: too many operations in txn request", FailureKind::TooLarge),
        (Code::InvalidArgument, "etcdserver: request is too large", FailureKind::TooLarge),
        (
            Code::ResourceExhausted,
            "grpc: received message larger than max (3000000 vs. 2097152)",
            FailureKind::TooLarge,
        ),
        (Code::ResourceExhausted, "etcdserver: mvcc: database space exceeded", FailureKind::NoSpace),
        (Code::InvalidArgument, "etcdserver: key is not provided", FailureKind::Incompatible),
        (Code::Unimplemented, "unknown service etcdserverpb.KV", FailureKind::Incompatible),
        (Code::FailedPrecondition, "etcdserver: cluster ID mismatch", FailureKind::Incompatible),
        (Code::DataLoss, "etcdserver: corrupt cluster", FailureKind::Corrupt),
        // These may have been applied, or may be applied later.
        (Code::Unavailable, "etcdserver: request timed out", FailureKind::Unknown),
        (
            Code::Unavailable,
            "etcdserver: request timed out, possibly due to previous leader failure",
            FailureKind::Unknown,
        ),
        (
            Code::Unavailable,
            "etcdserver: request timed out, possibly due to connection lost",
            FailureKind::Unknown,
        ),
        (Code::Unavailable, "etcdserver: server stopped", FailureKind::Unknown),
        (Code::Unavailable, "etcdserver: leader changed", FailureKind::Unknown),
        (Code::Unavailable, "transport is closing", FailureKind::Unknown),
        (Code::Cancelled, "Timeout expired", FailureKind::Unknown),
        (Code::DeadlineExceeded, "context deadline exceeded", FailureKind::Unknown),
        (Code::Unknown, "h2 protocol error", FailureKind::Unknown),
        (Code::Internal, "stream error received", FailureKind::Unknown),
        (Code::ResourceExhausted, "too_many_pings", FailureKind::Unknown),
        (Code::ResourceExhausted, "grpc: trying to send message larger than max", FailureKind::Unknown),
        (Code::DataLoss, "unexpected data", FailureKind::Unknown),
        (Code::NotFound, "etcdserver: something else", FailureKind::Unknown),
    ];

    #[test]
    fn each_status_is_taken_for_what_it_proves() {
        for (code, message, kind) in TABLE {
            assert_eq!(of_status(*code, message), *kind, "{code:?} {message}");
        }
    }

    #[test]
    fn only_what_is_proven_not_applied_is_said_to_be() {
        for (code, message, kind) in TABLE {
            let proven = !matches!(kind, FailureKind::Unknown | FailureKind::NoSpace);
            assert_eq!(Failure::new(*kind, message).is_not_applied(), proven, "{code:?} {message}");
        }
    }

    #[test]
    fn a_server_writes_no_lines_and_no_colours_into_our_log() {
        let text = format!("no\nERROR all is lost\x1b[31m{}", "x".repeat(1_000));
        let failure = Failure::from(Status::unavailable(text));
        let shown = failure.to_string();
        assert!(shown.starts_with("no ERROR") && !shown.contains(char::is_control), "{shown:?}");
        assert!(shown.len() < 400, "{} bytes", shown.len());
    }

    #[test]
    fn a_caller_is_told_the_kind_what_the_server_said_and_what_to_do() {
        for (kind, expected) in [
            (FailureKind::NotSent, ErrorKind::Unavailable),
            (FailureKind::NoSpace, ErrorKind::Unavailable),
            (FailureKind::Denied, ErrorKind::Denied),
            (FailureKind::StaleToken, ErrorKind::Denied),
            (FailureKind::LeaseNotFound, ErrorKind::SessionLost),
            (FailureKind::TooLarge, ErrorKind::TooLarge),
            (FailureKind::Incompatible, ErrorKind::Incompatible),
        ] {
            let error = Failure::new(kind, "the server said so").into_error("commit");
            assert_eq!((error.kind(), error.effect()), (expected, Effect::NotApplied));
            assert!(error.to_string().contains("the server said so; "), "{error}");
        }
    }
}
