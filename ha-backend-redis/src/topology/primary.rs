//! The primary, as somebody told.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::Instant;
use tokio_util::sync::CancellationToken;

use crate::config::Address;

/// Sentinels learn of a replica from its primary, which they ask every ten seconds. One that none of them knows after this
/// was no replica that could take over, but a program that followed for a while, such as a backup.
const LEARNED_WITHIN: Duration = Duration::from_secs(30);

/// What a sentinel or a node of a cluster says about the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Report {
    pub(crate) address: Address,
    /// What they call it among themselves: two may reach the same server by different addresses.
    pub(crate) name: String,
    /// Grows with each failover.
    pub(crate) epoch: u64,
    /// It does not seem to be down, and nobody replaces it.
    pub(crate) is_well: bool,
    /// How many replicas it has that could take its place.
    pub(crate) replicas: usize,
    /// Who says so has a vote when the primary is to be replaced; so many have one.
    pub(crate) is_voter: bool,
    pub(crate) voters: usize,
    /// Whom to ask the next time, if not those that the URL names.
    pub(crate) nodes: Vec<Address>,
}

/// A server that is the primary, until another one is found.
#[derive(Debug)]
pub(crate) struct Primary {
    pub(crate) address: Address,
    pub(crate) name: String,
    epoch: AtomicU64,
    replicas: AtomicUsize,
    seen: Mutex<Seen>,
    replaced: CancellationToken,
}

/// The most that followed it at one time, and when so many did last.
#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    count: usize,
    at: Option<Instant>,
}

impl Primary {
    pub(super) fn new(found: &Report) -> Self {
        Self {
            address: found.address.clone(),
            name: found.name.clone(),
            epoch: AtomicU64::new(found.epoch),
            replicas: AtomicUsize::new(found.replicas),
            seen: Mutex::default(),
            replaced: CancellationToken::new(),
        }
    }

    /// The one that the URL names.
    pub(super) fn only(address: Address) -> Self {
        Self {
            name: address.to_string(),
            address,
            epoch: AtomicU64::new(0),
            replicas: AtomicUsize::new(0),
            seen: Mutex::default(),
            replaced: CancellationToken::new(),
        }
    }

    /// It still is. Some of those who know it may know fewer replicas than there are.
    pub(super) fn confirm(&self, found: &Report) {
        self.epoch.store(found.epoch, Ordering::Release);
        self.has_also(found.replicas);
    }

    /// Somebody knows so many replicas.
    pub(super) fn has_also(&self, replicas: usize) {
        self.replicas.fetch_max(replicas, Ordering::AcqRel);
    }

    /// Nobody who decides about a failover knows more replicas than these. Those that they have forgotten were removed, and what was seen to follow is so many fewer.
    ///
    /// Right after sentinels were told to begin anew they know none; so one is always missed.
    pub(super) fn has_only(&self, replicas: usize, now: Instant) {
        let replicas = replicas.max(1);
        let before = self.replicas.fetch_min(replicas, Ordering::AcqRel);
        let mut seen = lock(&self.seen);
        seen.count = seen.count.saturating_sub(before.saturating_sub(replicas));
        if seen.at.is_none_or(|at| now >= at + LEARNED_WITHIN) {
            seen.count = seen.count.min(replicas);
        }
    }

    pub(crate) fn epoch(&self) -> u64 {
        self.epoch.load(Ordering::Acquire)
    }

    /// How many have to acknowledge something, so that whoever could take its place is among them.
    pub(crate) fn replicas(&self) -> usize {
        self.replicas.load(Ordering::Acquire).max(lock(&self.seen).count)
    }

    /// So many follow it. There may be more than those that could take its place: programs that copy changes elsewhere follow and acknowledge like replicas.
    pub(crate) fn saw_replicas(&self, count: usize, now: Instant) {
        let mut seen = lock(&self.seen);
        if count >= seen.count {
            *seen = Seen { count, at: Some(now) };
        }
    }

    /// Another one is the primary: all connections to this one end, and nothing that is learned from the other one is told to it.
    pub(super) fn leave(&self) {
        self.replaced.cancel();
    }

    /// What ends a connection, and ends with the place.
    pub(crate) fn connection(&self) -> CancellationToken {
        self.replaced.child_token()
    }
}
