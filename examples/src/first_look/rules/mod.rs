//! The timer service of a rules engine. Every node is a candidate, and the leader emits each tick
//! exactly once.
//!
//! The ticks and the progress are entries in the store. One transaction writes both, fenced by the
//! leader's grant. So a leader that dies leaves both or neither. A leader that was frozen and
//! replaced changes nothing when it resumes. Its successor emits the missed ticks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ha::runtime::Runtime;
use ha::spi::Txn;
use ha::store::{Document, Documents};
use ha::{Coordinator, Error, ErrorKind, Grant};
use serde::{Deserialize, Serialize};

/// The name of the election, and of the collection of ticks.
pub const TIMERS: &str = "rules-timers";
const PROGRESS: &str = "progress";
/// The maximum number of missed ticks that one transaction emits.
const BATCH: usize = 20;
/// How long the leader waits after a conflict, or when the store is unreachable.
const RETRY: Duration = Duration::from_millis(20);

/// A rule that fires periodically.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rule {
    /// The name of the rule.
    pub name: String,
    /// The interval between two ticks.
    pub every: Duration,
}

impl Rule {
    /// Makes a rule that fires at this interval, at most once a millisecond.
    #[must_use]
    pub fn new(name: &str, every: Duration) -> Self {
        Self { name: name.into(), every: every.max(Duration::from_millis(1)) }
    }
}

/// One tick of one rule, as the rules engine finds it in the collection [`TIMERS`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Tick {
    /// The name of the rule.
    pub rule: String,
    /// The number of the tick. Numbers start at 1 and have no gaps.
    pub number: u64,
    /// The term of the leader that emitted it.
    pub term: u64,
}

impl Tick {
    /// Returns the name of the tick's entry. A second copy of the tick would conflict with it.
    fn name(&self) -> String {
        format!("{:012}-{}", self.number, self.rule)
    }
}

/// When the schedule began, and the last emitted tick of each rule.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Progress {
    since_ms: u64,
    emitted: BTreeMap<String, u64>,
}

/// Emits ticks while this node leads. Returns `Ok` when the node shuts down.
///
/// # Errors
/// When the toolkit reports an error that retries cannot fix, such as `Denied` or `Corrupt`.
pub async fn serve(node: Coordinator, rules: Vec<Rule>, clock: Arc<dyn Runtime>) -> Result<(), Error> {
    let service = Arc::new(Service {
        ticks: node.store().documents(TIMERS)?,
        progress: node.store().documents("rules")?,
        node: node.clone(),
        rules,
        clock,
    });
    let work = |grant| Arc::clone(&service).emit(grant);
    match node.election(TIMERS)?.run(work).await {
        Ok(error) => Err(error),
        Err(error) if error.kind() == ErrorKind::Closed => Ok(()),
        Err(error) => Err(error),
    }
}

struct Service {
    node: Coordinator,
    ticks: Documents<Tick>,
    progress: Documents<Progress>,
    rules: Vec<Rule>,
    clock: Arc<dyn Runtime>,
}

impl Service {
    /// Emits due ticks until the loss of leadership drops this future. Returns only with a
    /// permanent error.
    async fn emit(self: Arc<Self>, grant: Grant) -> Error {
        loop {
            let pause = match self.step(&grant).await {
                Ok(pause) => pause,
                // An unknown outcome is harmless, because the next step reads the progress again.
                Err(error) if error.is_transient() || error.kind() == ErrorKind::SessionLost => RETRY,
                Err(error) => return error,
            };
            self.clock.sleep_until(self.clock.now() + pause).await;
        }
    }

    /// Emits at most one batch of due ticks. Returns how long to sleep afterwards.
    async fn step(&self, grant: &Grant) -> Result<Duration, Error> {
        let progress = self.progress().await?;
        let now = self.now_ms().saturating_sub(progress.value().since_ms);
        let due = self.due(progress.value(), now);
        if due.is_empty() {
            return Ok(self.until_next(progress.value(), now));
        }
        let mut after = progress.value().clone();
        let mut txn = Txn::new();
        for (rule, number) in due {
            let tick = Tick { rule: rule.name.clone(), number, term: grant.token().as_u64() };
            txn = txn.create(self.ticks.entries().key(&tick.name())?, self.ticks.encode(&tick)?);
            after.emitted.insert(tick.rule, number);
        }
        let txn = txn.update(progress.stamp().clone(), self.progress.encode(&after)?);
        let done = self.node.store().commit(grant.fence(txn)).await?.is_committed();
        // A conflict means that there is a newer leader. This grant will be lost, which drops the
        // future.
        Ok(if done { Duration::ZERO } else { RETRY })
    }

    /// Reads the progress. The very first leader creates it.
    async fn progress(&self) -> Result<Document<Progress>, Error> {
        if let Some(progress) = self.progress.get(PROGRESS).await? {
            return Ok(progress);
        }
        let since_ms = self.now_ms();
        let begin =
            |progress: Option<Progress>| progress.unwrap_or(Progress { since_ms, ..Progress::default() });
        self.progress.modify(PROGRESS, begin).await
    }

    /// Returns at most one batch of due ticks, the oldest first.
    fn due(&self, progress: &Progress, now_ms: u64) -> Vec<(&Rule, u64)> {
        let missing = self.rules.iter().flat_map(|rule| {
            let first = emitted(progress, rule) + 1;
            (first..=now_ms / every_ms(rule)).take(BATCH).map(move |number| (rule, number))
        });
        let mut due: Vec<_> = missing.collect();
        due.sort_by_key(|(rule, number)| number * every_ms(rule));
        due.truncate(BATCH);
        due
    }

    fn until_next(&self, progress: &Progress, now_ms: u64) -> Duration {
        let next = self.rules.iter().map(|rule| (emitted(progress, rule) + 1) * every_ms(rule)).min();
        Duration::from_millis(next.map_or(1_000, |next| next.saturating_sub(now_ms)))
    }

    fn now_ms(&self) -> u64 {
        // The wall clock numbers the ticks, so that all nodes agree. It never decides leadership.
        u64::try_from(self.clock.wall_clock().as_millis()).unwrap_or(u64::MAX)
    }
}

fn emitted(progress: &Progress, rule: &Rule) -> u64 {
    progress.emitted.get(&rule.name).copied().unwrap_or(0)
}

fn every_ms(rule: &Rule) -> u64 {
    u64::try_from(rule.every.as_millis()).unwrap_or(u64::MAX).max(1)
}

#[cfg(test)]
mod tests {
    use super::{Rule, TIMERS, Tick, serve};
    use crate::stand_in::cluster::Cluster;
    use ha::spi::Page;
    use std::collections::BTreeMap;
    use std::time::Duration;

    fn rules() -> Vec<Rule> {
        vec![Rule::new("cpu", Duration::from_millis(7)), Rule::new("disk", Duration::from_millis(20))]
    }

    /// All ticks, in the order in which they were emitted.
    async fn ticks(cluster: &Cluster) -> Vec<Tick> {
        let all = cluster.observer().store().documents::<Tick>(TIMERS).unwrap();
        let mut entries = Vec::new();
        let mut page = Page::by_name(Page::MAX_LIMIT);
        loop {
            let listing = all.entries().list(page).await.unwrap();
            let more = listing.has_more();
            entries.extend(listing.into_entries());
            let Some(last) = entries.last().filter(|_| more) else { break };
            page = Page::after(last.key().name().clone(), Page::MAX_LIMIT);
        }
        entries.sort_by_key(ha::spi::Entry::created);
        entries.iter().map(|entry| all.decode(entry).unwrap().into_value()).collect()
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn each_tick_is_emitted_once_though_leaders_are_killed_and_frozen() {
        let cluster = Cluster::new(["box-1", "box-2", "box-3"]).await;
        for node in cluster.nodes() {
            node.start(|node, clock| Box::pin(async { drop(serve(node, rules(), clock).await) }));
        }
        let enough = async |count: usize| {
            while ticks(&cluster).await.len() < count {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let mut terms = vec![cluster.leader(TIMERS).await];
        enough(10).await;
        cluster.node(&terms[0].0).kill();
        terms.push(cluster.next_leader(TIMERS, &terms[0]).await);
        let before = ticks(&cluster).await.len();
        enough(before + 10).await;
        // Freeze the leader at an arbitrary step, and resume it once another node leads.
        cluster.node(&terms[1].0).freeze();
        terms.push(cluster.next_leader(TIMERS, &terms[1]).await);
        cluster.node(&terms[1].0).resume();
        let before = ticks(&cluster).await.len();
        enough(before + 60).await;

        let ticks = ticks(&cluster).await;
        let mut last: BTreeMap<&str, u64> = BTreeMap::new();
        for tick in &ticks {
            let last = last.entry(&tick.rule).or_default();
            assert_eq!(tick.number, *last + 1, "a tick is missing or out of order: {tick:?}");
            *last = tick.number;
        }
        assert!(ticks.is_sorted_by_key(|tick| tick.term), "a leader emitted after its successor");
        let led: Vec<u64> = terms.iter().map(|(_, term)| *term).collect();
        assert!(
            led.iter().all(|term| ticks.iter().any(|tick| tick.term == *term)),
            "one of {led:?} emitted no tick"
        );
    }
}
