//! A burst of items whose handlers are faster than the store, in a work-set without keys.
//!
//! The results are large, or add successors that overlap, so few of them fit into one request. K5
//! requires a worker to claim less then.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::spi::{Operation, Revision, SessionId};
use ha_core::work_set::{Attempt, Failure, Item, WorkSet};
use ha_core::{Coordinator, Error};

use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, Process};

const NAME: &str = "burst";
const ITEMS: u64 = 120;
const CONCURRENCY: usize = 16;
/// Eight results of this size fill a request.
const RESULT_BYTES: usize = 60_000;
/// The successors of one item take more than half of the steps of a request.
const SUCCESSORS: usize = 40;

/// The claims of the burst, as the store and the handlers show them.
#[derive(Debug, Default)]
pub(super) struct Burst(Mutex<Notes>);

#[derive(Debug, Default)]
struct Notes {
    /// The session that made each claim, by token.
    sessions: BTreeMap<u64, SessionId>,
    /// The items that each session has started and that have not been written since.
    unstored: BTreeMap<SessionId, BTreeSet<String>>,
}

impl Burst {
    /// Starts workers on the first two nodes, and adds the items from the third.
    pub(super) fn start(
        self: &Arc<Self>,
        cluster: &Arc<Cluster>,
        process: &Process,
        coordinator: &Coordinator,
    ) -> Result<(), Error> {
        let option = cluster.plan.ttl.subsec_millis() as usize % 12;
        let (has_successors, prefetch) = (option % 2 == 1, option / 2 * 8);
        let work = coordinator.work_set::<u64>(NAME)?.prefetch(prefetch);
        let (burst, world) = (Arc::clone(self), Arc::clone(cluster));
        match process.index {
            _ if option >= 4 => {}
            0 | 1 => cluster.spawn(process, async move {
                let handle = |(), attempt: Attempt<u64>| {
                    burst.begin(&world, &attempt, CONCURRENCY + prefetch + WorkSet::<u64>::UNSTORED_RESULTS);
                    std::future::ready(result_of(&attempt, has_successors))
                };
                work.run_with(CONCURRENCY, (), handle).await.unwrap_or_default();
            }),
            2 => cluster.spawn(process, async move {
                let pause = world.world.draw(|random| random.below(40_000));
                world.world.sleep(Duration::from_millis(pause)).await;
                if work.add_all((1..=ITEMS).map(|at| Item::new(format!("b{at}"), at))).await.is_err() {
                    world.counters.add(Counter::Failed);
                }
            }),
            _ => {}
        }
        Ok(())
    }

    fn begin(&self, cluster: &Cluster, attempt: &Attempt<u64>, most: usize) {
        let notes = &mut *self.notes();
        let Some(session) = notes.sessions.get(&attempt.token().as_u64()) else { return };
        let unstored = notes.unstored.entry(session.clone()).or_default();
        unstored.insert(attempt.id().to_owned());
        let (count, now) = (unstored.len(), cluster.world.now());
        if count > WorkSet::<u64>::UNSTORED_RESULTS {
            cluster.counters.add(Counter::ResultsWaited);
        }
        if count > most {
            cluster
                .recorder
                .violation(format!("K5: {session} holds {count} items instead of {most}, at {now}"));
        }
    }

    pub(super) fn committed(&self, session: &SessionId, operations: &[Operation], revision: Revision) {
        let notes = &mut *self.notes();
        for key in operations.iter().map(Operation::key) {
            match key.collection().segments() {
                [_, name, part] if name.as_str() == NAME && part.as_str() == "claim" => {
                    notes.sessions.insert(revision.as_u64(), session.clone());
                }
                [_, name, part] if name.as_str() == NAME && part.as_str() == "item" => {
                    notes.unstored.values_mut().for_each(|ids| drop(ids.take(key.name().as_str())));
                }
                _ => {}
            }
        }
    }

    /// A rollback can remove a worker's claims, so this resets the count.
    pub(super) fn rolled_back(&self) {
        *self.notes() = Notes::default();
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Successors have the payload 0, and add no successors themselves.
fn result_of(attempt: &Attempt<u64>, has_successors: bool) -> Result<String, Failure> {
    match (*attempt.item(), has_successors) {
        (0, _) => {}
        (_, true) => attempt.add_on_completion((0..SUCCESSORS).map(|at| Item::new(format!("s{at}"), 0)))?,
        (_, false) => return Ok("x".repeat(RESULT_BYTES)),
    }
    Ok(String::new())
}
