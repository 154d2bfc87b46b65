//! The comparisons of speed: which libraries take turns at which work, and our targets.

use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::{Contender, take_turns_for};

use crate::TTL;
use crate::library::Library::{
    self, Apalis, BullMq, Curator, Go, Graphile, Hatk, HatkThreads, HatkTooz, Ours, OursPlain, OursStream,
    RedisPy, Released, Rslock, Tooz,
};
use crate::library::Process;
use crate::results::Row;
use crate::store::Server;
use crate::store::Store::{self, Etcd, MySql, Postgres, Redis, ZooKeeper};
use crate::work::Work::{self, Contended, Keys, Lock, Many, UnpinnedLock, Wake};
use crate::work::{DRAIN, warm_up};

/// The target of a peer whose ratio is only printed.
const NONE: &str = "";

/// The done items of all rounds have to fit into the small heap of our ZooKeeper.
const SHORT_DRAIN: Work = Work::Drain { items: 4_000 };
const ITEMS_24: Work = Work::Items { processes: 1, handlers: 24 };
const ITEMS_100: Work = Work::Items { processes: 1, handlers: 100 };
const ITEMS_4X24: Work = Work::Items { processes: 4, handlers: 24 };
const QUEUES: Peers = &[(Graphile, ">= 1.5"), (Apalis, ">= 1.5")];

/// No library in Python takes several locks at once, because that would measure the lock of the
/// interpreter. The peers on Redis have no queue: their waiters poll, and the holder mostly wins again.
pub(crate) static ALL: [Comparison; 31] = [
    new("lock", Etcd, Lock, Ours, &[(Go, "<= 0.95")]),
    new("lock", ZooKeeper, Lock, Ours, &[(Curator, "<= 0.7")]),
    new("lock", Redis, Lock, Ours, &[(Rslock, NONE), (RedisPy, "<= 1.0")]),
    new("lock", Postgres, Lock, Ours, &[]),
    new("lock", MySql, Lock, Ours, &[]),
    new("unpinned", Etcd, UnpinnedLock, Ours, &[(Go, NONE)]),
    new("unpinned", ZooKeeper, UnpinnedLock, Ours, &[(Curator, NONE)]),
    new("unpinned", Redis, UnpinnedLock, Ours, &[(Rslock, NONE), (RedisPy, NONE)]),
    new("many", Etcd, Many, Ours, &[(Go, ">= 2.5")]),
    new("many", ZooKeeper, Many, Ours, &[(Curator, ">= 3.5")]),
    new("many", Redis, Many, Ours, &[(Rslock, ">= 0.6")]),
    new("many", Postgres, Many, Ours, &[]),
    new("many", MySql, Many, Ours, &[]),
    new("contended", Etcd, Contended, Ours, &[(Go, ">= 12")]),
    new("contended", ZooKeeper, Contended, Ours, &[(Curator, ">= 2")]),
    new("items", Etcd, DRAIN, Ours, &[]),
    new("items", ZooKeeper, SHORT_DRAIN, Ours, &[]),
    new("items", Redis, DRAIN, Ours, &[(BullMq, ">= 4"), (Apalis, NONE)]),
    new("items", Postgres, ITEMS_100, Ours, QUEUES),
    new("items", MySql, ITEMS_100, Ours, &[]),
    new("stream", Redis, DRAIN, OursStream, &[(BullMq, ">= 4")]),
    new("prefetch", Postgres, ITEMS_24, Ours, &[(Graphile, ">= 1.5"), (OursPlain, NONE)]),
    new("processes", Postgres, ITEMS_4X24, Ours, QUEUES),
    new("keys", Redis, Keys { handlers: 100 }, Ours, &[(OursPlain, ">= 0.33")]),
    new("keys", Postgres, Keys { handlers: 24 }, Ours, &[(Graphile, ">= 5")]),
    new("wake", Postgres, Wake, Ours, &[(Graphile, "<= 1")]),
    new("tooz", Etcd, Lock, HatkTooz, &[(Tooz, "<= 1.0")]),
    new("tooz", ZooKeeper, Lock, HatkTooz, &[(Tooz, "<= 1.0")]),
    new("tooz", Redis, Lock, HatkTooz, &[(Tooz, "<= 1.0")]),
    new("tasks", Postgres, ITEMS_24, Hatk, &[(Graphile, ">= 0.7")]),
    new("threads", Postgres, ITEMS_24, HatkThreads, &[(Graphile, ">= 0.7")]),
];

/// Libraries, each with the target of the ratio of our figure to its figure.
type Peers = &'static [(Library, &'static str)];

pub(crate) struct Comparison {
    pub(crate) part: &'static str,
    pub(crate) store: Store,
    work: Work,
    ours: Library,
    peers: Peers,
}

const fn new(part: &'static str, store: Store, work: Work, ours: Library, peers: Peers) -> Comparison {
    Comparison { part, store, work, ours, peers }
}

impl Comparison {
    pub(crate) fn with_peers(&'static self) -> Result<(), Failure> {
        self.measure(self.peers)?.save()
    }

    /// Whether the releases have its store.
    pub(crate) fn has_release(&self) -> bool {
        self.store != MySql
    }

    /// The target allows for noise.
    pub(crate) fn with_release(&'static self) -> Result<(), Failure> {
        let is_time = matches!(self.work, Lock | UnpinnedLock | Wake);
        self.measure(&[(Released(&self.ours), if is_time { "<= 1.05" } else { ">= 0.95" })]).map(drop)
    }

    /// Each comparison has a new server, so that none depends on those before it.
    fn measure(&self, peers: &[(Library, &'static str)]) -> Result<Row, Failure> {
        let &Self { part, store, work, ours, .. } = self;
        let new_server = if work == UnpinnedLock { Server::start_unpinned } else { Server::start };
        let server = new_server(store)?;
        // In a shared database, the release would call the SQL functions of the working tree.
        let needs_own = matches!((store, peers), (Postgres, [(Released(_), _)]));
        let of_release = needs_own.then(|| new_server(store)).transpose()?;
        let libraries = Vec::from_iter([ours].into_iter().chain(peers.iter().map(|(peer, _)| *peer)));
        let mut contenders = Vec::new();
        for library in &libraries {
            let server = of_release.as_ref().filter(|_| *library != ours).unwrap_or(&server);
            let start = |_| Process::start(*library, server.endpoint(), TTL);
            let mut processes = (0..work.processes()).map(start).collect::<Result<Vec<_>, _>>()?;
            warm_up(store, &mut processes[0])?;
            contenders.push(Contender::new(library.name(), move |_| work.round(&mut processes)));
        }
        let figures =
            libraries.into_iter().zip(take_turns_for(work.rounds(), part, &mut contenders)?).collect();
        let targets = peers.iter().copied().filter(|(_, target)| *target != NONE).collect();
        let row = Row { part, store, targets, figures };
        row.print(work.unit());
        Ok(row)
    }
}
