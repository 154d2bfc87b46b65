//! What a failure proves about its request, and the error that a caller gets for it.

use std::fmt;

use ha_core::spi::Visible;
use ha_core::{Effect, Error, ErrorKind};

/// The error codes of a server that the transports act on.
pub(crate) mod code {
    pub(crate) const NO_NODE: i32 = -101;
    pub(crate) const SESSION_EXPIRED: i32 = -112;
    pub(crate) const LOGIN_FAILED: i32 = -115;
    pub(crate) const LOGIN_REQUIRED: i32 = -124;
}

const RAISE_QUOTA: &str = "raise the quota (setquota), or remove nodes that are not needed";

/// The class of a failure. All but the last two prove that the request was not applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureKind {
    /// There was no connection.
    NotSent,
    /// The node or its parent does not exist.
    NoNode,
    /// The node exists already.
    Exists,
    /// The node is in another version.
    BadVersion,
    /// The node has children, or cannot have any.
    Misplaced,
    /// The server refuses the request for now.
    Refused,
    /// The login or the permissions of a node do not allow the request.
    Denied,
    /// The server does not know or allow such a request.
    Incompatible,
    /// The session is over. A request in flight may have been applied.
    Ended,
    /// The request may have been applied, or be applied later.
    Unknown,
}

/// A failed request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) kind: FailureKind,
    text: String,
    /// Replaces the usual advice of the kind.
    advice: Option<&'static str>,
}

/// A failed transaction.
#[derive(Debug)]
pub(crate) struct MultiFailure {
    /// The step that the server refused, if it refused one.
    pub(crate) step: Option<usize>,
    pub(crate) failure: Failure,
}

impl From<Failure> for MultiFailure {
    fn from(failure: Failure) -> Self {
        Self { step: None, failure }
    }
}

impl Failure {
    /// A failure that this process has noticed.
    pub(crate) fn new(kind: FailureKind, text: impl fmt::Display) -> Self {
        Self { kind, text: text.to_string(), advice: None }
    }

    /// The session is over.
    pub(crate) fn ended() -> Self {
        Self::new(FailureKind::Ended, "the session is over")
    }

    /// The answer lacks a part, or does not fit its request.
    pub(crate) fn incomplete() -> Self {
        Self::new(FailureKind::Unknown, "the answer is incomplete")
    }

    /// The failure that a server reports by this error code.
    pub(crate) fn refused(code: i32) -> Self {
        let (kind, text) = meaning(code);
        let text =
            if text.is_empty() { format!("the server answered error {code}") } else { text.to_owned() };
        Self { kind, text, advice: advice(code) }
    }

    /// Says what to do about it.
    pub(crate) fn advise(mut self, advice: &'static str) -> Self {
        self.advice = Some(advice);
        self
    }

    /// Puts the place where it happened in front of its text.
    pub(crate) fn at(self, location: &str) -> Self {
        Self { text: format!("{location}: {}", self.text), ..self }
    }

    /// Whether the request was not applied, and never will be.
    pub(crate) fn is_not_applied(&self) -> bool {
        !matches!(self.kind, FailureKind::Unknown | FailureKind::Ended)
    }

    /// Whether the same request can succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self.kind, FailureKind::NotSent | FailureKind::Refused | FailureKind::Unknown)
    }

    /// The error for the caller of `operation`, once no request of it can be applied any more.
    pub(crate) fn into_error(self, operation: &'static str) -> Error {
        use FailureKind as Kind;
        let (kind, advice) = match self.kind {
            Kind::NotSent => (ErrorKind::Unavailable, "are the servers reachable?"),
            Kind::Refused => (ErrorKind::Unavailable, "the server refused it for now; try again"),
            Kind::Unknown => (ErrorKind::Unavailable, "try again"),
            Kind::NoNode | Kind::Exists | Kind::BadVersion => {
                (ErrorKind::Unavailable, "another program changes what the toolkit keeps there; try again")
            }
            Kind::Misplaced => {
                (ErrorKind::Corrupt, "another program has put nodes below the chroot; remove them")
            }
            Kind::Denied => {
                (ErrorKind::Denied, "check the user, its password, and the permissions below the chroot")
            }
            Kind::Ended => (ErrorKind::SessionLost, "open another session"),
            Kind::Incompatible => (
                ErrorKind::Incompatible,
                "the server does not support this request; is it ZooKeeper 3.6 or later?",
            ),
        };
        let advice = self.advice.unwrap_or(advice);
        Error::new(kind, operation)
            .with_store_full(advice == RAISE_QUOTA)
            .because(format_args!("{}; {advice}", self.text))
            .with_effect(Effect::NotApplied)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Visible(&self.text).fmt(f)
    }
}

/// What the error codes of a server mean. A code that does not prove a refusal is
/// [`FailureKind::Unknown`].
fn meaning(code: i32) -> (FailureKind, &'static str) {
    use FailureKind as Kind;
    match code {
        -5 => (Kind::Incompatible, "the server could not read the request"),
        -6 => (Kind::Incompatible, "the server does not know such a request"),
        -8 => (Kind::Incompatible, "the server rejects the arguments of the request"),
        -101 => (Kind::NoNode, "there is no such node"),
        -102 => (Kind::Denied, "the permissions of a node do not allow it"),
        -103 => (Kind::BadVersion, "the node was changed"),
        -108 => (Kind::Misplaced, "an ephemeral node cannot have children"),
        -110 => (Kind::Exists, "the node exists already"),
        -111 => (Kind::Misplaced, "the node has children"),
        -112 => (Kind::Ended, "the servers have ended the session"),
        -114 => (Kind::Denied, "the server does not accept the permissions for a new node"),
        -115 => (Kind::Denied, "the server did not accept the login"),
        -118 => (Kind::Unknown, "another server has the session"),
        -119 => (Kind::Refused, "the server can only read for now"),
        -120 => (Kind::Incompatible, "the session is local to its server, and cannot own nodes"),
        -123 => (Kind::Incompatible, "the server does not allow it"),
        -124 => (Kind::Denied, "the server requires a login by SASL"),
        -125 => (Kind::Refused, "a quota of ZooKeeper would be exceeded"),
        -127 => (Kind::Refused, "the server is overloaded"),
        _ => (Kind::Unknown, ""),
    }
}

/// What to do about a refusal that has a remedy of its own.
fn advice(code: i32) -> Option<&'static str> {
    match code {
        -120 => Some("set localSessionsUpgradingEnabled=true on the servers, or localSessionsEnabled=false"),
        -124 => Some("log in with auth=sasl or auth=kerberos"),
        -125 => Some(RAISE_QUOTA),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{Failure, FailureKind};
    use ha_core::{Effect, ErrorKind};

    #[test]
    fn each_number_is_taken_for_what_it_proves() {
        for (code, kind) in [
            (-101, FailureKind::NoNode),
            (-110, FailureKind::Exists),
            (-103, FailureKind::BadVersion),
            (-111, FailureKind::Misplaced),
            (-108, FailureKind::Misplaced),
            (-127, FailureKind::Refused),
            (-119, FailureKind::Refused),
            (-102, FailureKind::Denied),
            (-114, FailureKind::Denied),
            (-115, FailureKind::Denied),
            (-124, FailureKind::Denied),
            (-125, FailureKind::Refused),
            (-6, FailureKind::Incompatible),
            (-5, FailureKind::Incompatible),
            (-120, FailureKind::Incompatible),
            (-112, FailureKind::Ended),
            // After these the request may have been applied, or be applied later.
            (-4, FailureKind::Unknown),
            (-7, FailureKind::Unknown),
            (-118, FailureKind::Unknown),
            (-2, FailureKind::Unknown),
            (-122, FailureKind::Unknown),
            (-9999, FailureKind::Unknown),
        ] {
            let failure = Failure::refused(code);
            assert_eq!(failure.kind, kind, "{code}");
            let proven = !matches!(kind, FailureKind::Unknown | FailureKind::Ended);
            assert_eq!(failure.is_not_applied(), proven, "{code}");
            assert!(!failure.to_string().is_empty());
        }
    }

    #[test]
    fn a_caller_is_told_the_kind_what_was_said_and_what_to_do() {
        for (kind, expected) in [
            (FailureKind::NotSent, ErrorKind::Unavailable),
            (FailureKind::Denied, ErrorKind::Denied),
            (FailureKind::Ended, ErrorKind::SessionLost),
            (FailureKind::Misplaced, ErrorKind::Corrupt),
            (FailureKind::Incompatible, ErrorKind::Incompatible),
        ] {
            let error = Failure::new(kind, "the server said so").into_error("commit");
            assert_eq!((error.kind(), error.effect()), (expected, Effect::NotApplied));
            assert!(error.to_string().contains("the server said so; "), "{error}");
        }
    }

    #[test]
    fn settings_of_servers_that_stand_in_the_way_are_named() {
        for (code, setting) in
            [(-120, "localSessionsUpgradingEnabled"), (-125, "setquota"), (-124, "auth=sasl")]
        {
            let error = Failure::refused(code).into_error("open a session").to_string();
            assert!(error.contains(setting), "{error}");
        }
    }
}
