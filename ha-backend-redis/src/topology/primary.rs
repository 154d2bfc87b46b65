//! What this process knows about one primary.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::Instant;
use tokio_util::sync::CancellationToken;

use crate::config::Address;
use crate::durability::Followers;

/// Sentinels learn of replicas from the primary every ten seconds. A follower that none of them
/// knows after this time cannot take over: it is a program such as a backup.
const LEARNED_WITHIN: Duration = Duration::from_secs(30);

/// What a sentinel or a node of a cluster says about the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Report {
    pub(crate) address: Address,
    /// Its name among the sentinels or nodes, which may reach it by different addresses.
    pub(crate) name: String,
    /// Grows with each failover.
    pub(crate) epoch: u64,
    /// It does not seem to be down, and no failover is under way.
    pub(crate) is_well: bool,
    /// If it is well, it was not cut off this long ago.
    pub(crate) silence: Duration,
    /// How many of its replicas could take over.
    pub(crate) replicas: usize,
    /// Whether the reporter has a vote on a failover. `voters` counts those that have one.
    pub(crate) is_voter: bool,
    pub(crate) voters: usize,
    /// How many sentinels must find the primary down; 0 in a cluster.
    pub(crate) quorum: usize,
    /// The nodes to ask next time, instead of those in the URL.
    pub(crate) nodes: Vec<Address>,
    /// Which sentinel reports, if it was asked for that and may say it.
    pub(crate) reporter: Option<Sentinel>,
}

/// A sentinel that has identified itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sentinel {
    pub(crate) id: Vec<u8>,
    /// The other sentinels that it knows.
    pub(crate) others: Vec<Address>,
}

/// A server that is the primary, until another one is found.
#[derive(Debug)]
pub(crate) struct Primary {
    pub(crate) address: Address,
    pub(crate) name: String,
    epoch: AtomicU64,
    replicas: AtomicUsize,
    /// The id of the server that the first connection has reached.
    server: OnceLock<Option<String>>,
    seen: Mutex<Seen>,
    pub(crate) followers: Mutex<Followers>,
    /// The turn of the last attempt to connect, until an attempt succeeds.
    last_turn: Mutex<Option<u64>>,
    replaced: CancellationToken,
}

/// The largest number of followers that was seen, and when it was last seen.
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
            server: OnceLock::new(),
            seen: Mutex::default(),
            followers: Mutex::default(),
            last_turn: Mutex::default(),
            replaced: CancellationToken::new(),
        }
    }

    /// The server that the URL names.
    pub(super) fn only(address: Address) -> Self {
        Self {
            name: address.to_string(),
            address,
            epoch: AtomicU64::new(0),
            replicas: AtomicUsize::new(0),
            server: OnceLock::new(),
            seen: Mutex::default(),
            followers: Mutex::default(),
            last_turn: Mutex::default(),
            replaced: CancellationToken::new(),
        }
    }

    /// Notes a report that confirms this primary. The reporter may know too few replicas.
    pub(super) fn confirm(&self, found: &Report) {
        self.epoch.store(found.epoch, Ordering::Release);
        self.has_also(found.replicas);
    }

    /// Notes that one reporter knows this many replicas.
    pub(super) fn has_also(&self, replicas: usize) {
        self.replicas.fetch_max(replicas, Ordering::AcqRel);
    }

    /// Notes that no voter knows more than `replicas`. The others were removed, so the count of
    /// seen followers falls by as many.
    ///
    /// Sentinels know no replica right after a reset, so at least one is always expected.
    pub(super) fn has_only(&self, replicas: usize, now: Instant) {
        let replicas = replicas.max(1);
        let before = self.replicas.fetch_min(replicas, Ordering::AcqRel);
        let mut seen = lock(&self.seen);
        seen.count = seen.count.saturating_sub(before.saturating_sub(replicas));
        if seen.at.is_none_or(|at| now >= at + LEARNED_WITHIN) {
            seen.count = seen.count.min(replicas);
        }
    }

    /// Whether a new connection, whose server has this `id`, has reached the same server as the
    /// first one.
    pub(crate) fn is_server(&self, id: Option<&str>) -> bool {
        self.server.get_or_init(|| id.map(str::to_owned)).as_deref() == id
    }

    pub(crate) fn epoch(&self) -> u64 {
        self.epoch.load(Ordering::Acquire)
    }

    /// How many replicas have to acknowledge a write, so that any successor is among them.
    pub(crate) fn replicas(&self) -> usize {
        self.replicas.load(Ordering::Acquire).max(lock(&self.seen).count)
    }

    /// Notes the present number of followers. Not all can take over: programs that copy changes
    /// elsewhere follow and acknowledge like replicas.
    pub(crate) fn saw_replicas(&self, count: usize, now: Instant) {
        let mut seen = lock(&self.seen);
        if count >= seen.count {
            *seen = Seen { count, at: Some(now) };
        }
    }

    /// Ends all connections to this server, so that it never hears what was learned from its
    /// successor.
    pub(super) fn leave(&self) {
        self.replaced.cancel();
    }

    /// Calls `connect` with the turn that chooses among the addresses of this server's name.
    ///
    /// The first turn is `random`. After a failed or dropped attempt the next address follows,
    /// because random choices could hit a silent one until the caller gives up.
    pub(crate) async fn in_turn<T, E, F>(&self, random: u64, connect: impl FnOnce(u64) -> F) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>>,
    {
        let turn = {
            let mut last = lock(&self.last_turn);
            let turn = last.map_or(random, |turn| turn.wrapping_add(1));
            *last.insert(turn)
        };
        connect(turn).await.inspect(|_| *lock(&self.last_turn) = None)
    }

    /// The token of a new connection. It is cancelled when this primary is replaced.
    pub(crate) fn connection(&self) -> CancellationToken {
        self.replaced.child_token()
    }
}
