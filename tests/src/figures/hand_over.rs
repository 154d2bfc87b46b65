//! Measures planned hand-overs: from a leader that resigns, and between the holders of a mutex.

use std::time::Duration;

use tokio::task::JoinSet;

use super::{Failure, Raw, Subject, failed, figure, leave, median, node, now};
use crate::servers::Proxy;

const ROUNDS: usize = 60;
const ROUNDS_WITH_DELAY: usize = 20;
/// With this many contenders, each is in the queue long before its turn.
const CONTENDERS: usize = 6;
const PATIENCE: Duration = Duration::from_secs(10);
/// The time that the successor gets to become a candidate. It also suffices with the added delay.
const STANDING: Duration = Duration::from_millis(100);
/// The added delay in each direction. A round trip of 10 ms dwarfs the time to wake threads and
/// processes, so the figure counts round trips.
const DELAY: Duration = Duration::from_millis(5);

/// Median times, in seconds.
struct Medians {
    /// From the call of `resign` until the successor's campaign returns.
    ours: f64,
    /// The equivalent steps with the client library alone.
    theirs: f64,
    round_trip: f64,
}

/// Prints the time from `resign` until the successor's campaign returns, in round trips of the
/// client library.
///
/// On one machine a round trip consists mostly of thread wake-ups, and the ratio would count those.
/// So the local times are printed only for information. The figure is measured through a proxy that
/// adds a delay.
pub(super) async fn planned<S: Subject>(address: &str) -> Result<(), Failure> {
    let near = hand_over::<S>(address, "near", ROUNDS).await?;
    println!(
        "planned hand-over: {:.0} us, from the client library {:.0} us, a round trip {:.0} us",
        near.ours * 1e6,
        near.theirs * 1e6,
        near.round_trip * 1e6
    );
    let network = Proxy::start(address.parse()?);
    network.delay(DELAY, Duration::ZERO);
    let far = hand_over::<S>(&network.address().to_string(), "far", ROUNDS_WITH_DELAY).await?;
    // The client library needs two requests in sequence, with an event between them.
    println!(
        "at a distance of {DELAY:?} in each direction: from the client library {:.1} round trips",
        far.theirs / far.round_trip
    );
    figure::<S>("planned_hand_over", far.ours / far.round_trip, "round_trips", S::TARGETS.hand_over);
    let passed_on = pass_on::<S>(&network.address().to_string()).await?;
    figure::<S>("mutex_hand_over", passed_on / far.round_trip, "round_trips", S::TARGETS.passed_on);
    Ok(())
}

/// The mean time from one holder of a contended mutex to the next, in seconds.
async fn pass_on<S: Subject>(address: &str) -> Result<f64, Failure> {
    let mut tasks = JoinSet::new();
    for at in 0..CONTENDERS {
        let node = node::<S>(address, &format!("contender-{at}")).await?;
        tasks.spawn(async move {
            let mutex = node.mutex("passed-on")?;
            for _ in 0..ROUNDS_WITH_DELAY {
                mutex.acquire().await?.release().await?;
            }
            leave(node).await;
            Ok::<_, Failure>(())
        });
    }
    let started = now();
    tasks.join_all().await.into_iter().collect::<Result<(), _>>()?;
    Ok(started.elapsed().as_secs_f64() / (CONTENDERS * ROUNDS_WITH_DELAY) as f64)
}

/// Hands over `rounds` times between two nodes, and as often between two bare clients.
async fn hand_over<S: Subject>(
    address: &str,
    election: &'static str,
    rounds: usize,
) -> Result<Medians, Failure> {
    let raws = [S::Raw::connect(address).await?, S::Raw::connect(address).await?];
    let nodes = [
        node::<S>(address, &format!("{election}-1")).await?,
        node::<S>(address, &format!("{election}-2")).await?,
    ];
    let (mut took, mut baselines, mut trips) = (Vec::new(), Vec::new(), Vec::new());
    for round in 0..rounds {
        let (leader, next) = (&nodes[round % 2], nodes[(round + 1) % 2].clone());
        let leading = leader.election(election)?.campaign().await?;
        let campaign = tokio::spawn(async move {
            let leading = next.election(election)?.campaign().await?;
            Ok::<_, Failure>((now(), leading))
        });
        tokio::time::sleep(STANDING).await;
        let started = now();
        leading.resign().await?;
        let elected = tokio::time::timeout(PATIENCE, campaign).await;
        let (at, leading) = elected.map_err(|_late| failed("see the successor lead"))???;
        took.push(at.duration_since(started).as_secs_f64());
        leading.resign().await?;
        let (raw, other) = (&raws[round % 2], &raws[(round + 1) % 2]);
        let turn = other.await_turn().await?;
        let started = now();
        raw.hand_over(other, turn).await?;
        baselines.push(started.elapsed().as_secs_f64());
        let started = now();
        raw.round_trip().await?;
        trips.push(started.elapsed().as_secs_f64());
    }
    for node in nodes {
        leave(node).await;
    }
    Ok(Medians { ours: median(took), theirs: median(baselines), round_trip: median(trips) })
}
