//! Follows the list of names through the store's commits, and their grants in true time.
//!
//! | id | what must hold | from |
//! |---|---|---|
//! | Y1 | a name has one valid grant at a time, and its tokens grow | G371, G372 |
//! | Y2 | after the faults, as many names of the list run as fit, in even shares | G371 |
//! | Y3 | in the end, each grant is younger than the latest addition of its name | G372 |
//! | Y4 | in the end, exactly the names of the list have numbers | G372 |
//! | Y5 | a list adds names only while its version is the latest | G373 |
//! | Y6 | a member never has more valid grants than its limit | G374 |

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use ha_core::Grant;
use ha_core::partition::OwnedPartition;
use ha_core::spi::{Entry, Operation, Revision, SessionId};

use super::{SET, limit};
use crate::sim::world::cluster::{Cluster, Process};
use crate::sim::world::store::server::CommitObserver;

/// The latest grant of each name.
pub(super) type Runs = BTreeMap<String, (Process, Grant)>;

#[derive(Clone, Debug)]
pub(super) struct Referee {
    cluster: Arc<Cluster>,
    runs: Arc<Mutex<Runs>>,
}

impl Referee {
    pub(super) fn new(cluster: Arc<Cluster>, runs: Arc<Mutex<Runs>>) -> Self {
        Self { cluster, runs }
    }

    /// Observes the commits of the store, and checks its state in the end.
    pub(super) fn start(&self) {
        let (cluster, referee) = (&self.cluster, self.clone());
        cluster.server.watch_commits(Observer(Arc::downgrade(cluster)));
        let judge = async move {
            referee.cluster.world.sleep_until(referee.cluster.end() - 1).await;
            referee.check_end();
        };
        cluster.world.spawn(cluster.nemesis, Box::pin(judge));
    }

    fn runs(&self) -> MutexGuard<'_, Runs> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A grant does not count if an administrator has ended its session.
    fn counts(&self, (process, grant): &(Process, Grant)) -> bool {
        grant.is_valid() && !self.cluster.recorder.is_ousted(process, grant.token().as_u64())
    }

    /// Checks the start of a partition.
    pub(super) fn begin(&self, process: &Process, owned: &OwnedPartition) {
        let (name, run, mut runs) =
            (owned.partition().to_string(), (process.clone(), owned.grant()), self.runs());
        self.cluster.world.note(owned.token().as_u64());
        if !self.counts(&run) {
            return;
        }
        if let Some(last) = runs.insert(name.clone(), run) {
            let follows = !self.counts(&last) && last.1.token() < owned.token();
            require(
                &self.cluster,
                follows,
                format_args!("Y1: {name} begins with {owned:?} after {:?}", last.1),
            );
        }
        let is_own =
            |other: &Process| (other.index, other.incarnation) == (process.index, process.incarnation);
        let held = runs.values().filter(|run| is_own(&run.0) && self.counts(run)).count();
        require(
            &self.cluster,
            held <= limit(&self.cluster) as usize,
            format_args!("Y6: {} runs {held}", process.name),
        );
    }

    fn check_end(&self) {
        let cluster = &*self.cluster;
        let [list, numbers, members] = ["names", "numbers", "members"].map(|part| stored(cluster, part));
        let mut shares = BTreeMap::<usize, usize>::new();
        for (name, (process, grant)) in self.runs().iter().filter(|(_, (_, grant))| grant.is_valid()) {
            let added = list.get(name).map(|entry| entry.created().as_u64());
            let is_fresh = added.is_some_and(|added| added < grant.token().as_u64());
            require(cluster, is_fresh, format_args!("Y3: {name} was added at {added:?}, and has {grant:?}"));
            *shares.entry(process.index).or_default() += 1;
        }
        let (size, fitting) = (members.len().max(1), list.len().min(members.len() * limit(cluster) as usize));
        let is_even = shares.values().all(|share| (fitting / size..=fitting.div_ceil(size)).contains(share));
        let all_run = !members.is_empty() && shares.values().sum::<usize>() == fitting;
        require(
            cluster,
            is_even && all_run,
            format_args!("Y2: {size} members run {shares:?} of {:?}", list.keys()),
        );
        require(
            cluster,
            list.keys().eq(numbers.keys()),
            format_args!("Y4: {:?} have numbers", numbers.keys()),
        );
    }
}

fn stored(cluster: &Cluster, part: &str) -> BTreeMap<String, Entry> {
    cluster
        .stored(&["partition", SET, part])
        .into_iter()
        .map(|it| (it.key().name().to_string(), it))
        .collect()
}

fn require(cluster: &Cluster, holds: bool, otherwise: Arguments<'_>) {
    if !holds {
        cluster.recorder.violation(format!("{otherwise}, at {}", cluster.world.now()));
    }
}

/// Observes the store. The reference is weak, because the cluster owns the store.
#[derive(Debug)]
struct Observer(Weak<Cluster>);

impl CommitObserver for Observer {
    fn committed(&self, session: &SessionId, operations: &[Operation], _: Revision) {
        let Some(cluster) = self.0.upgrade() else { return };
        let is_in = |it: &Operation, part| {
            it.key().collection().segments().last().is_some_and(|it| it.as_str() == part)
        };
        let added =
            operations.iter().filter(|it| is_in(it, "names") && matches!(it, Operation::Create { .. }));
        for version in added.filter_map(|it| it.key().name().as_str().parse::<u64>().ok()) {
            let list = stored(&cluster, "list").remove("version");
            let latest = list.and_then(|it| serde_json::from_slice::<serde_json::Value>(it.value()).ok());
            let is_latest = latest.as_ref().is_some_and(|it| it["version"] == version);
            require(&cluster, is_latest, format_args!("Y5: version {version} is written after {latest:?}"));
        }
        if operations.iter().any(|it| is_in(it, "numbers")) {
            cluster.maybe_crash_assignor(session.as_str());
        }
    }
}
