//! Work-sets and slots.
//!
//! A work-set is a job queue with deduplication: a producer adds items, and a worker claims and
//! settles them. Some backends choose the items of a claim themselves. On those, a full run repeats
//! each case whose name begins with `work_set` without that capability.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`claims`] | `work_set::` | adding, claiming and completing |
//! | [`slots`] | `slots::` | one ordinal for each process |
//! | [`settling`] | `work_set_settling::` | failures, deadlines, dead letters and retention |
//! | [`waiting`] | `work_set_waiting::` | idle workers and streams |
//! | [`faults`] | `work_set_in_trouble::` | dead workers, lost replies and dropped calls |
//! | [`outages`] | `work_set_outages::` | workers that outlive their sessions |
//! | [`tolerance`] | `work_set_tolerance::` | claims that outlast their sessions |
//! | [`input`] | `work_set_input::` | bad input and unreadable entries |
//! | [`rollback`] | `work_set_forgetting::` | a store that has lost commits |
//! | [`takes`] | `work_set_takes::` | which items a claim takes, and its cost |
//! | [`order`] | `work_set_order::` | backlogs, starvation and poison items |
//! | [`model`] | `work_set_model::` | random steps, compared with a plain queue |
//! | [`options`] | `work_set_options::` | handles with different options, and exact payloads |
//! | [`runner`] | `work_set_runner::` | how handlers begin and end |
//! | [`batching`] | `work_set_batching::` | the requests of a busy runner, and prefetching |
//! | [`keeping`] | `work_set_keeping::` | items that a worker keeps between polls |
//! | [`sick`] | `work_set_sick::` | a worker on which every attempt fails or crashes |
//! | [`scale`] | `work_set_scale::` | many items with due times of their own |
//! | [`changes`] | `work_set_changes::` | replacing, postponing, cancelling and awaiting an item |
//! | [`successors`] | `work_set_successors::` | completions that add the next items |
//! | [`keys`] | `work_set_keys::` | items that run in the order of their key |
//! | [`key_limits`] | `work_set_key_limits::` | keys that run several items at once, or none |
//! | [`headers`] | `work_set_headers::` | the headers of an item |
//! | [`limits`] | `work_set_limits::` | limits on running items and on their rate |
//! | [`ending`] | `work_set_ending::` | the retention of dead letters, and deleting a work-set |
//!
//! [`handlers`] has runners whose handlers a case ends by hand.

pub(super) mod batching;
pub(super) mod changes;
pub(super) mod claims;
pub(super) mod ending;
pub(super) mod faults;
mod handlers;
pub(super) mod headers;
pub(super) mod input;
pub(super) mod keeping;
pub(super) mod key_limits;
pub(super) mod keys;
pub(super) mod limits;
pub(super) mod model;
pub(super) mod options;
pub(super) mod order;
pub(super) mod outages;
pub(super) mod rollback;
pub(super) mod runner;
pub(super) mod scale;
pub(super) mod settling;
pub(super) mod sick;
pub(super) mod slots;
pub(super) mod successors;
pub(super) mod takes;
pub(super) mod tolerance;
pub(super) mod waiting;

use ha_core::inspect::Cause;
use ha_core::spi::{Collection, Entry};
use ha_core::work_set::{Added, Claim, Item, Seen, Status, WorkSet};
use ha_core::{Coordinator, Error};

use crate::InTime;
use crate::fixtures::{Context, outlasting_stalls};
use crate::verbs::Verbs;

/// The name of the work-set in these cases.
const NAME: &str = "executions";

/// The handle of the work-set on `node`.
fn work(node: &Coordinator) -> WorkSet<u32> {
    node.work_set(NAME).unwrap()
}

/// Adds the payloads `0..count` under the ids `i-00000`, `i-00001` and so on.
async fn add(work: &WorkSet<u32>, count: u32) {
    let items = (0..count).map(|at| Item::new(format!("i-{at:05}"), at));
    assert!(work.add_all(items).await.unwrap().iter().all(Added::is_new));
}

/// Claims one item, which must be ready.
async fn take(work: &WorkSet<u32>) -> Claim<u32> {
    outlasting_stalls(|| work.claim(1)).await.pop().unwrap()
}

/// The ids of these claims.
fn ids(claims: &[Claim<u32>]) -> Vec<String> {
    claims.iter().map(|claim| claim.id().to_owned()).collect()
}

/// Reads an item, which must exist.
async fn seen(work: &WorkSet<u32>, id: &str) -> Seen<u32> {
    work.get(id).await.unwrap().unwrap()
}

/// Waits until an item has ended, and returns how.
async fn ended(cx: &Context, work: &WorkSet<u32>, id: &str) -> Status {
    cx.within("the item ends", 20, work.wait_for(id)).await.unwrap().unwrap()
}

/// The result of an item, which must be done.
fn result_of(status: &Status) -> u32 {
    let Status::Done(result) = status else { panic!("the item is not done, but {status:?}") };
    result.decode().unwrap()
}

/// The numbers of ready, claimed, done and dead items.
async fn counts(work: &WorkSet<u32>) -> [u64; 4] {
    let stats = work.stats().await.unwrap();
    [stats.ready, stats.claimed, stats.done, stats.dead]
}

/// Waits until every item has ended, and returns the [`counts`].
async fn drained(cx: &Context, work: &WorkSet<u32>) -> [u64; 4] {
    cx.within("every item ends", 20, work.wait_drained()).await.unwrap();
    counts(work).await
}

/// Whether the work-set has a problem with this cause, whose message contains `text`.
async fn has_problem(node: &Coordinator, cause: Cause, text: &str) -> bool {
    let problems = node.inspect().backlog_with_problems(NAME).await.in_time().problems;
    problems.iter().any(|problem| problem.cause == cause && problem.message.contains(text))
}

/// Polls `runner` until `steps` has ended, and then drops it.
async fn beside(runner: impl Future<Output = Result<(), Error>>, steps: impl Future<Output = ()>) {
    tokio::select! {
        end = runner => panic!("the runner has ended with {end:?}"),
        () = steps => {}
    }
}

/// The entries of one collection of the work-set.
async fn part(cx: &Context, part: &str) -> Vec<Entry> {
    let collection = Collection::parse(&["work", NAME, part]).unwrap();
    cx.observer().await.all(&collection).await
}
