//! A fleet starts, restarts as a whole, loses its store for three ttls, and loses a third of its
//! nodes. After each of these, all work has to run again, and nothing may ever run twice.
//!
//! Bytes are those of the whole machine's loopback, so nothing else should run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha::{Coordinator, Grant};
use ha_conformance::figures::Failure;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::stores::Store;
use crate::{DATABASES, now, usage};

const NAME: &str = "fleet";
const PATIENCE: Duration = Duration::from_secs(180);
const PARTITIONS_PER_MEMBER: u32 = 10;
/// The number of permits, of slots, and of items.
const PLACES: u32 = 20;

/// What the nodes of a fleet do.
#[derive(Clone, Copy)]
enum Work {
    Partitions(u32),
    /// They lead, and hold permits, slots and items.
    Recipes,
}

impl Work {
    fn grants(self) -> u32 {
        if let Self::Partitions(count) = self { count } else { 1 + 3 * PLACES }
    }

    /// The ttl with which two cores can serve both the nodes and their store.
    fn ttl(self, store: &Store) -> Duration {
        Duration::from_secs(match (self, store) {
            (Self::Partitions(_), _) => 20,
            (Self::Recipes, Store::Postgres(_) | Store::Mysql(_)) => 30,
            (Self::Recipes, _) => 10,
        })
    }
}

/// The nodes run on `runtime`.
pub(crate) async fn partitions(backend: &str, runtime: &Handle) -> Result<(), Failure> {
    let most = if DATABASES.contains(&backend) { 150 } else { 1_000 };
    let mut bytes = Vec::new();
    for size in [100, most] {
        println!("\n{backend}, {size} members with {PARTITIONS_PER_MEMBER} partitions each");
        let mut fleet = Fleet::new(backend, Work::Partitions(size * PARTITIONS_PER_MEMBER), size, runtime)?;
        let before = usage::loopback_bytes()?;
        fleet.start("cold start").await?;
        let each = (usage::loopback_bytes()? - before) / f64::from(size);
        println!("{:>16} {:>6.1} KiB", "for each member", each / 1024.0);
        bytes.push(each);
        if size == most {
            fleet.suffer().await?;
        }
        fleet.kill(fleet.nodes.len()).await;
    }
    let ratio = bytes[1] / bytes[0];
    println!("figure {backend}_cold_start_bytes_per_member_{most}_to_100 {ratio:.3} ratio target <= 2");
    Ok(())
}

pub(crate) async fn recipes(backend: &str, runtime: &Handle) -> Result<(), Failure> {
    println!("\n{backend}, 200 nodes with an election, a semaphore, slots and a work-set");
    let mut fleet = Fleet::new(backend, Work::Recipes, 200, runtime)?;
    let producer = ha::builder().node("producer").connect(&fleet.store.url()).await?;
    let items = (0..PLACES).map(|number| ha::work_set::Item::new(number.to_string(), number));
    producer.work_set::<u32>(NAME)?.add_all(items).await?;
    producer.shutdown(PATIENCE).await?;
    fleet.start("cold start").await?;
    fleet.suffer().await?;
    fleet.kill(fleet.nodes.len()).await;
    Ok(())
}

struct Fleet<'a> {
    store: Store,
    work: Work,
    size: u32,
    runtime: &'a Handle,
    /// In the order in which they connected.
    nodes: Vec<Coordinator>,
    ledger: Ledger,
}

impl<'a> Fleet<'a> {
    fn new(backend: &str, work: Work, size: u32, runtime: &'a Handle) -> Result<Self, Failure> {
        Ok(Self {
            store: Store::start(backend, true)?,
            work,
            size,
            runtime,
            nodes: Vec::new(),
            ledger: Ledger::default(),
        })
    }

    async fn start(&mut self, phase: &str) -> Result<(), Failure> {
        let (began, mut starts) = (now(), JoinSet::new());
        for number in 0..self.size {
            let (url, work, ledger) = (self.store.url(), self.work, self.ledger.clone());
            let builder = ha::builder()
                .node(format!("node-{number}"))
                .ttl(work.ttl(&self.store))
                .connect_timeout(PATIENCE);
            let start = async move {
                let node = builder.connect(&url).await?;
                tokio::spawn(serve(node.clone(), number, work, ledger));
                Ok::<_, ha::Error>(node)
            };
            starts.spawn_on(start, self.runtime);
        }
        self.nodes = starts.join_all().await.into_iter().collect::<Result<_, _>>()?;
        self.until_all_runs(phase, began).await
    }

    async fn suffer(&mut self) -> Result<(), Failure> {
        self.kill(self.nodes.len()).await;
        self.start("restart of all").await?;
        self.store.restart(self.work.ttl(&self.store) * 3).await;
        self.until_all_runs("after an outage", now()).await?;
        self.kill(self.nodes.len() / 3).await;
        self.until_all_runs("loss of a third", now()).await
    }

    /// Ends nodes without a shutdown. Those that hold something go first.
    async fn kill(&mut self, count: usize) {
        let holders: BTreeSet<String> = self.ledger.shares().keys().map(|it| format!("node-{it}")).collect();
        self.nodes.sort_by_key(|node| !holders.contains(node.node()));
        let crashes = self.nodes.drain(..count).map(|node| async move { node.crash_for_test().await });
        crashes.collect::<JoinSet<_>>().join_all().await;
    }

    /// Waits until each grant has a holder, and partitions are spread evenly.
    async fn until_all_runs(&self, phase: &str, began: std::time::Instant) -> Result<(), Failure> {
        let (wanted, nodes) = (self.work.grants() as usize, self.nodes.len());
        loop {
            sleep(Duration::from_millis(100)).await;
            if let Some(fault) = self.ledger.state().fault.take() {
                return Err(format!("{phase}: {fault}").into());
            }
            let shares = self.ledger.shares();
            let held: usize = shares.values().sum();
            let is_even = shares.values().all(|share| *share <= wanted.div_ceil(nodes));
            if held == wanted && (is_even || matches!(self.work, Work::Recipes)) {
                println!("{phase:>16} {:>6.1} s", began.elapsed().as_secs_f64());
                return Ok(());
            }
            if began.elapsed() > PATIENCE {
                let stall = self.nodes.iter().find_map(|node| node.health().stalls.pop());
                let (holders, connected) =
                    (shares.len(), self.nodes.iter().filter(|it| it.health().session.is_some()).count());
                return Err(format!(
                    "{phase}: {holders} nodes hold {held} of {wanted} grants, \
                     {connected} have a session; stall: {stall:?}"
                )
                .into());
            }
        }
    }
}

async fn serve(node: Coordinator, number: u32, work: Work, ledger: Ledger) {
    let hold = |what, grant| ledger.hold(what, number, grant);
    let serving = async {
        if let Work::Partitions(count) = work {
            let mut ownership = node.partitions(NAME, count)?.join().await?;
            while let Some(owned) = ownership.next().await {
                let held = hold(Place::Partition(owned.id()), owned.grant());
                tokio::spawn(async move {
                    tokio::select! {
                        () = held => {}
                        () = owned.revoked() => {}
                    }
                });
            }
            return Ok(());
        }
        let (election, semaphore, slots) =
            (node.election(NAME)?, node.semaphore(NAME, PLACES)?, node.slots(NAME, PLACES)?);
        let items = node.work_set::<u32>(NAME)?.retry(ha::work_set::Retry::default().max_abandons(100));
        let ended = tokio::try_join!(
            repeat(|| election.campaign(), |it| hold(Place::Lead, it.grant())),
            repeat(|| semaphore.acquire(), |it| hold(Place::Permit, it.grant())),
            repeat(|| slots.acquire(), |it| hold(Place::Slot(it.ordinal()), it.grant())),
            repeat(|| items.next(1), |it| hold(Place::Item(it[0].id().parse().unwrap_or(0)), it[0].grant())),
        );
        ended.map(drop)
    };
    if let Err(error) = Box::pin(serving).await
        && !node.health().closing
    {
        ledger.state().fault = Some(error.to_string());
    }
}

/// Holds each grant that `acquire` gets.
async fn repeat<G, A, H>(acquire: impl Fn() -> A, hold: impl Fn(&G) -> H) -> Result<(), ha::Error>
where
    A: Future<Output = Result<G, ha::Error>>,
    H: Future<Output = ()>,
{
    loop {
        let guard = acquire().await?;
        hold(&guard).await;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Partition(u32),
    Lead,
    Permit,
    Slot(u32),
    Item(u32),
}

/// The grants of all nodes.
#[derive(Clone, Default)]
struct Ledger(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The holders of each place, with the numbers of their nodes.
    holders: BTreeMap<Place, Vec<(u32, Grant)>>,
    fault: Option<String>,
}

impl Ledger {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a grant. The future ends when that is lost.
    fn hold(&self, place: Place, node: u32, grant: Grant) -> impl Future<Output = ()> + Send + use<> {
        let mut state = self.state();
        let holders = state.holders.entry(place).or_default();
        holders.push((node, grant.clone()));
        holders.retain(|(_, grant)| grant.is_valid());
        if holders.len() > if place == Place::Permit { PLACES as usize } else { 1 } {
            state.fault = Some(format!("{place:?} has too many holders"));
        }
        async move { _ = grant.lost().await }
    }

    /// How many valid grants each node has.
    fn shares(&self) -> BTreeMap<u32, usize> {
        let mut shares = BTreeMap::new();
        for (node, _) in self.state().holders.values().flatten().filter(|(_, grant)| grant.is_valid()) {
            *shares.entry(*node).or_default() += 1;
        }
        shares
    }
}
