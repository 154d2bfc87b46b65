//! Fault injection: the faults that a case can ask for, and an injector that fits any backend.
//!
//! A case describes a [`Fault`] in terms that hold for every store, and the harness of a backend
//! carries it out through [`Faults`]. Some faults happen in the store. The others happen on the
//! *link* between one node and the store. `injector` simulates those at the calls of the contract:
//! `link` holds the state of one link, and `session`, `commit` and `watch` obey it.

mod commit;
mod injector;
mod link;
mod session;
#[cfg(test)]
mod tests;
mod watch;

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::spi::{Key, Name, SessionId};

pub use injector::FaultInjector;
#[cfg(feature = "servers")]
pub(crate) use link::Link;

/// Injects faults into a store, or into the links between its nodes and it.
///
/// The in-memory backend simulates faults itself. A real server needs a proxy or the tools of an
/// administrator. A harness offers the faults that it can inject, and cases that need others show
/// as ignored.
#[async_trait]
pub trait Faults: Send + Sync + fmt::Debug {
    /// Whether [`inject`](Self::inject) works for faults of this kind.
    fn offers(&self, kind: FaultKind) -> bool;

    /// Injects `fault`, which takes effect at once. The suite only passes kinds that are offered.
    async fn inject(&self, fault: Fault);
}

/// One fault. It identifies a node by the name that was passed to
/// [`connect`](crate::Store::connect).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// The next commit requests of the node meet these faults, one each. A retry by the backend
    /// counts as the next request.
    Commits(Name, Vec<CommitFault>),
    /// No request of the node reaches the store and no reply comes back, until [`Fault::Heal`].
    Cut(Name),
    /// Requests of the node arrive, but no reply comes back, until [`Fault::Heal`].
    CutReplies(Name),
    /// Ends the cuts, the delay and the failing renewals of the node.
    Heal(Name),
    /// Delays every request of the node by this time, and every reply by the same time again.
    Slow(Name, Duration),
    /// Renewals of the node fail while everything else works, until [`Fault::Heal`].
    FailRenewals(Name),
    /// Every commit of the node yields several times before it takes effect, and again afterwards.
    YieldAlways(Name),
    /// Breaks the connections of the node's watches. They miss all commits until they reconnect.
    InterruptWatches(Name),
    /// The store ends the session now, as if its ttl had passed.
    Expire(SessionId),
    /// An administrator deletes the entry at the key, in this namespace.
    Delete(Name, Key),
    /// The store saves its present state for [`Fault::Forget`].
    Record,
    /// The store rolls back to the saved state, and reports a discontinuity with this hold.
    Forget(Duration),
}

/// The fault that the request of one commit meets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CommitFault {
    /// No fault.
    Pass,
    /// The request never arrives.
    LoseRequest,
    /// The request is applied, and its reply is lost.
    LoseReply,
    /// The request arrives after this delay. The backend may consider it lost in the meantime.
    Delay(Duration),
}

impl Fault {
    /// The kind of the fault, or `None` for [`Fault::Heal`].
    #[must_use]
    pub fn kind(&self) -> Option<FaultKind> {
        Some(match self {
            Self::Commits(..) => FaultKind::Commits,
            Self::Cut(_) => FaultKind::Cut,
            Self::CutReplies(_) => FaultKind::CutReplies,
            Self::Heal(_) => return None,
            Self::Slow(..) => FaultKind::Slow,
            Self::FailRenewals(_) => FaultKind::FailRenewals,
            Self::YieldAlways(_) => FaultKind::YieldAlways,
            Self::InterruptWatches(_) => FaultKind::InterruptWatches,
            Self::Expire(_) => FaultKind::Expire,
            Self::Delete(..) => FaultKind::Delete,
            Self::Record | Self::Forget(_) => FaultKind::Forget,
        })
    }
}

/// The kinds of [`Fault`]. A case needs kinds, and a harness offers them.
///
/// The `Display` text completes the phrase "make the store ...".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum FaultKind {
    /// [`Fault::Commits`].
    Commits,
    /// [`Fault::Cut`].
    Cut,
    /// [`Fault::CutReplies`].
    CutReplies,
    /// [`Fault::Slow`].
    Slow,
    /// [`Fault::FailRenewals`].
    FailRenewals,
    /// [`Fault::YieldAlways`].
    YieldAlways,
    /// [`Fault::InterruptWatches`].
    InterruptWatches,
    /// [`Fault::Expire`].
    Expire,
    /// [`Fault::Delete`].
    Delete,
    /// [`Fault::Record`] and [`Fault::Forget`].
    Forget,
}

impl FaultKind {
    /// Whether the fault happens on the link between a node and the store, not in the store itself.
    #[must_use]
    pub fn is_on_the_way(self) -> bool {
        !matches!(self, Self::Expire | Self::Delete | Self::Forget)
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Commits => "lose, delay or repeat single requests",
            Self::Cut => "unreachable for one node",
            Self::CutReplies => "silent to one node",
            Self::Slow => "slow for one node",
            Self::Expire => "end a session before its time",
            Self::Delete => "lose an entry to an administrator",
            Self::InterruptWatches => "interrupt its watches",
            Self::Forget => "forget commits",
            Self::FailRenewals => "refuse the renewals of one node",
            Self::YieldAlways => "yield around each effect",
        })
    }
}
