//! What a backend has observed of a set-up that its guarantees depend on.

/// A set-up of the store that endangers grants or data, or keeps grants from being made.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Risk {
    /// What follows from it.
    pub kind: RiskKind,
    /// What was observed, and what to do. It is a sentence in lowercase, without a full stop.
    pub message: String,
}

impl Risk {
    /// A risk, as a backend reports it.
    #[must_use]
    pub fn new(kind: RiskKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into() }
    }
}

/// What follows from a [`Risk`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RiskKind {
    /// The server has taken the place of another one, which may still grant. It serves no session.
    Unconfirmed,
    /// Most members of the store do not follow this server. It serves no session.
    NoMajority,
    /// The set-up can give a grant two holders. A new process takes no grant.
    UnsafeStore,
    /// A session has a longer ttl than the hold of this process. A new process takes no grant.
    ShortHold,
    /// Grants are safe, but a promoted server would wait for an operator.
    ManualFailover,
    /// A crash would lose [lasting](super::Txn::lasting) data. A namespace that has none yet takes none.
    Volatile,
    /// No replica follows the server, so a failover would lose what is written meanwhile.
    Unreplicated,
    /// This process has a login, but the data is open to clients without one. A new process takes no grant,
    /// and adds no data.
    Exposed,
}

impl RiskKind {
    /// Whether a process that has not been admitted before is refused its grants.
    pub(crate) fn refuses_grants(self) -> bool {
        matches!(self, Self::UnsafeStore | Self::ShortHold | Self::Exposed)
    }

    /// Whether such a process is refused new items, runs of jobs and shared values. A namespace that
    /// `has_data` has taken some while its store was durable.
    pub(crate) fn refuses_data(self, has_data: bool) -> bool {
        self == Self::Exposed || (self == Self::Volatile && !has_data)
    }
}
