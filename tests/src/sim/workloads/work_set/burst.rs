//! A burst of items whose handlers are faster than the store, in a work-set without keys.
//!
//! The results are large, or add successors that overlap, so few of them fit into one request. A
//! worker has to claim less then.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::{Operation, Revision, SessionId};
use ha_core::work_set::{Attempt, Failure, Item, WorkSet};
use ha_core::{Coordinator, Error};

use super::Worker;
use crate::sim::counters::Counter;
use crate::sim::node::Node;
use crate::sim::rules::rules;

rules! {
    /// A session stays within its limit of started items without a stored result (G351).
    Q18 RESULTS_DO_NOT_PILE_UP: OneStore,
}

const NAME: &str = "burst";
const ITEMS: u64 = 120;
const CONCURRENCY: usize = 16;
/// Eight results of this size fill a request.
const RESULT_BYTES: usize = 60_000;
/// The successors of one item take more than half of the steps of a request.
const SUCCESSORS: usize = 40;

/// The items of the burst that each session has started, and that have not been written since.
#[derive(Debug, Default)]
pub(super) struct Unstored {
    /// The session that made each claim, by token.
    sessions: BTreeMap<u64, SessionId>,
    ids: BTreeMap<SessionId, BTreeSet<String>>,
}

impl Node<Worker> {
    /// Starts workers on the first two nodes, and adds the items from the third.
    pub(super) fn start_burst(&self, coordinator: &Coordinator) -> Result<(), Error> {
        let has_successors = self.plan.options.one_in(2, "successors in the burst");
        let prefetch = self.plan.options.one_of("prefetch in the burst", &[0, 8]);
        let work = coordinator.work_set::<u64>(NAME)?.prefetch(prefetch);
        let node = self.clone();
        match self.process.index {
            0 | 1 => self.spawn(async move {
                let handle = |(), attempt: Attempt<u64>| {
                    node.check_unstored(&attempt, CONCURRENCY + prefetch + WorkSet::<u64>::UNSTORED_RESULTS);
                    std::future::ready(result_of(&attempt, has_successors))
                };
                work.run_with(CONCURRENCY, (), handle).await.unwrap_or_default();
            }),
            2 => self.spawn(async move {
                node.rest(0, 40_000).await;
                let added = work.add_all((1..=ITEMS).map(|at| Item::new(format!("b{at}"), at))).await;
                node.count_if(added.is_err(), Counter::Failed);
            }),
            _ => {}
        }
        Ok(())
    }

    fn check_unstored(&self, attempt: &Attempt<u64>, most: usize) {
        let unstored = &mut self.own.referee.notes().unstored;
        let Some(session) = unstored.sessions.get(&attempt.token().as_u64()) else { return };
        let ids = unstored.ids.entry(session.clone()).or_default();
        ids.insert(attempt.id().to_owned());
        self.count_if(ids.len() > WorkSet::<u64>::UNSTORED_RESULTS, Counter::ResultsWaited);
        self.require(
            ids.len() <= most,
            format_args!("{RESULTS_DO_NOT_PILE_UP}: {session} holds {} items instead of {most}", ids.len()),
        );
    }
}

impl Unstored {
    pub(super) fn committed(&mut self, session: &SessionId, operations: &[Operation], revision: Revision) {
        for key in operations.iter().map(Operation::key) {
            match key.collection().segments() {
                [_, name, part] if name.as_str() == NAME && part.as_str() == "claim" => {
                    self.sessions.insert(revision.as_u64(), session.clone());
                }
                [_, name, part] if name.as_str() == NAME && part.as_str() == "item" => {
                    self.ids.values_mut().for_each(|ids| drop(ids.take(key.name().as_str())));
                }
                _ => {}
            }
        }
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
