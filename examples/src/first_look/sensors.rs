//! Partitions: three nodes share the same sensors under each planner, and one node dies. Dynamic
//! planners reassign its sensors, and static maps leave them unpolled.
#![expect(clippy::print_stdout, reason = "a program that talks to its reader")]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ha::memory::MemoryBackend;
use ha::partition::planner::{ByLoad, HashRanges, Loads, Plan, Problem, Rendezvous, StaticMap, Sticky};
use ha::partition::{Layout, Partitions};
use ha::runtime::IoThread;
use ha::{Coordinator, Error, ErrorKind};

const TTL: Duration = Duration::from_millis(500);
/// The timeout of each wait. Every event here occurs within little more than a ttl.
const TIMEOUT: Duration = Duration::from_secs(10);
const SENSORS: u32 = 12;
const NODES: [&str; 3] = ["box-1", "box-2", "box-3"];

/// How sensors are assigned to nodes.
#[derive(Clone, Copy, Debug)]
enum Strategy {
    /// Evenly. The sensors of a dead node go to the other nodes.
    Dynamic,
    /// Evenly by cost. The first three sensors cost three times as much as the others.
    ByLoad,
    /// To the node that ranks highest for the sensor, by rendezvous hashing.
    Ranked,
    /// By a custom function. It ignores the previous owners, so it moves more sensors than needed.
    Own,
    /// By a static map, such as a file would hold.
    Map,
    /// By ranges of their numbers.
    Ranges,
}

impl Strategy {
    fn apply(self, sensors: Partitions) -> Result<Partitions, Error> {
        Ok(match self {
            Self::Dynamic => sensors.planner(Sticky::new()),
            Self::ByLoad => {
                // A real service would keep measuring. The planner sees each update of `loads`.
                let loads = Loads::new();
                (0..3).try_for_each(|sensor| loads.set(sensor, 3.0))?;
                sensors.planner(ByLoad::new(&loads))
            }
            Self::Ranked => sensors.planner(Rendezvous::new()),
            Self::Own => sensors.planner(blocks),
            Self::Map => {
                let nodes = NODES.iter().cycle().zip(0..SENSORS);
                sensors.planner(nodes.fold(StaticMap::new(), |map, (node, sensor)| map.put(sensor, *node)))
            }
            Self::Ranges => sensors.planner(HashRanges::new(NODES)),
        })
    }

    /// Returns whether other nodes take over the sensors of a dead node.
    fn survives(self) -> bool {
        !matches!(self, Self::Map | Self::Ranges)
    }
}

/// A custom planner: gives each live node a block of neighbouring sensors.
fn blocks(problem: &Problem) -> Plan {
    let (seats, sensors) = (problem.seats().len(), problem.partitions());
    let seat = |sensor: usize| u32::try_from(sensor * seats / sensors).ok().filter(|_| seats > 0);
    Plan::new((0..sensors).map(seat).collect())
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    use Strategy::{ByLoad, Dynamic, Map, Own, Ranges, Ranked};
    for strategy in [Dynamic, ByLoad, Ranked, Own, Map, Ranges] {
        show(strategy).await?;
    }
    Ok(())
}

async fn show(strategy: Strategy) -> Result<(), Error> {
    println!("-- {strategy:?}");
    // With a store on the network, these nodes would be processes. Only the backend would differ.
    let store = Arc::new(MemoryBackend::new());
    let mut nodes = Vec::new();
    for name in NODES {
        let thread = IoThread::start()?;
        let builder = Coordinator::builder(store.clone()).namespace("sensors").node(name).ttl(TTL);
        let node = builder.runtime(Arc::new(thread.runtime())).connect().await?;
        let sensors = strategy.apply(node.partitions("sensors", SENSORS)?.min_members(NODES.len()))?;
        nodes.push((thread, tokio::spawn(poll(node, sensors))));
    }
    let observer =
        Coordinator::builder(store).namespace("sensors").node("observer").observer().connect().await?;
    let sensors = observer.partitions("sensors", SENSORS)?;
    let before =
        until(&sensors, |layout| layout.partitions() == SENSORS && layout.unowned().is_empty()).await?;
    println!("{}", shares(&before));
    let (dead, _) = nodes.remove(0);
    dead.stop();
    let orphans: Vec<u32> = (0..SENSORS).filter(|sensor| is_owned_by(&before, *sensor, NODES[0])).collect();
    let over = |layout: &Layout| !layout.counts().contains_key(NODES[0]);
    let after =
        until(&sensors, |layout| over(layout) && (!strategy.survives() || layout.unowned().is_empty()))
            .await?;
    println!("{} dies with sensors {orphans:?}: {}", NODES[0], shares(&after));
    let moved = (0..SENSORS).filter(|sensor| {
        let owner = |layout: &Layout| layout.owner_of(*sensor).map(|owner| owner.node);
        !orphans.contains(sensor) && owner(&before) != owner(&after)
    });
    println!("nobody polls {:?}, and {} others have moved", after.unowned(), moved.count());
    Ok(())
}

/// The sensor service: polls every sensor that it owns, as long as the node lives.
async fn poll(node: Coordinator, sensors: Partitions) -> Result<(), Error> {
    let served = sensors
        .run(|sensor, grant| async move {
            while !sensor.is_revoked() && grant.is_valid() {
                // A real sensor sends the token with each reading, so that the receiver can refuse
                // a stale one.
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        })
        .await;
    drop(node);
    served
}

fn is_owned_by(layout: &Layout, sensor: u32, node: &str) -> bool {
    layout.owner_of(sensor).is_some_and(|owner| owner.node == node)
}

fn shares(layout: &Layout) -> String {
    let mut shares: BTreeMap<String, Vec<u32>> = BTreeMap::new();
    for sensor in 0..SENSORS {
        if let Some(owner) = layout.owner_of(sensor) {
            shares.entry(owner.node).or_default().push(sensor);
        }
    }
    let shares = shares.into_iter().map(|(node, sensors)| format!("{node} polls {sensors:?}"));
    shares.collect::<Vec<_>>().join(", ")
}

async fn until(sensors: &Partitions, wanted: impl Fn(&Layout) -> bool) -> Result<Layout, Error> {
    let mut layouts = sensors.layouts();
    let looking = async {
        while let Some(layout) = layouts.next().await {
            if wanted(&layout) {
                return Some(layout);
            }
        }
        None
    };
    let found = tokio::time::timeout(TIMEOUT, looking).await.ok().flatten();
    found.ok_or_else(|| Error::new(ErrorKind::Timeout, "wait for the sensors to be assigned"))
}
