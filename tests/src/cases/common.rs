//! Needs, nodes and faults that the cases of several folders use.

use std::sync::Arc;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::rate::Rate;

use crate::case::Need;
use crate::faults::{CommitFault, Fault, FaultKind};
use crate::fixtures::{Context, Counting, Counts, name};
use crate::{InTime, timed_out};

// What a case needs of the backend.
pub(super) const CLOCK: Need = Need::Clock;
pub(super) const COLLECTIONS: Need = Need::Collections;
pub(super) const ENDS_SESSIONS: Need = Need::EndsSessions;
pub(super) const LINEARIZABLE: Need = Need::LinearizableReads;
pub(super) const TOUCHES: Need = Need::Touches;

// What a case needs of the harness.
pub(super) const COMMITS: Need = Need::Fault(FaultKind::Commits);
pub(super) const CUT: Need = Need::Fault(FaultKind::Cut);
pub(super) const CUT_REPLIES: Need = Need::Fault(FaultKind::CutReplies);
pub(super) const DELETE: Need = Need::Fault(FaultKind::Delete);
pub(super) const EXPIRE: Need = Need::Fault(FaultKind::Expire);
pub(super) const FAIL_RENEWALS: Need = Need::Fault(FaultKind::FailRenewals);
pub(super) const INTERRUPT: Need = Need::Fault(FaultKind::InterruptWatches);
pub(super) const REAL_THREADS: Need = Need::RealThreads;
pub(super) const SLOW: Need = Need::Fault(FaultKind::Slow);
pub(super) const YIELDS: Need = Need::Fault(FaultKind::YieldAlways);

/// The harness can roll the store back. The sessions of the backend may end with that.
pub(super) const ROLLBACK: Need = Need::Fault(FaultKind::Forget);
/// The harness can roll the store back, and the sessions of the backend survive that.
pub(super) const RECONCILIATION: Need = Need::Reconciliation;

/// Connects a node whose requests are counted.
pub(super) async fn counted_node(cx: &Context, node: &str) -> (Coordinator, Arc<Counts>) {
    let (backend, counts) = Counting::wrap(cx.connect_as(node));
    (cx.builder_on(backend, node).connect().await.in_time(), counts)
}

/// Connects the node `slow`, whose commits yield several times before and after their effect. A
/// case can thus drop a call at each stage of its commit. Needs [`YIELDS`].
pub(super) async fn slow_node(cx: &Context) -> Coordinator {
    cx.inject(Fault::YieldAlways(name("slow"))).await;
    cx.node("slow").await
}

/// Connects a [`slow_node`] and a normal node.
pub(super) async fn slow_and_quick(cx: &Context) -> (Coordinator, Coordinator) {
    (slow_node(cx).await, cx.node("quick").await)
}

/// Gives the next commits of `node` these faults, one each. Needs [`COMMITS`].
pub(super) async fn script_commits(cx: &Context, node: &str, faults: &[CommitFault]) {
    cx.inject(Fault::Commits(name(node), faults.to_vec())).await;
}

/// Makes the next commit of `node` lose its reply in an even round, and arrive late in an odd one.
pub(super) async fn lose_reply_or_delay(cx: &Context, node: &str, round: usize) {
    let faults = [CommitFault::LoseReply, CommitFault::Delay(cx.ttl() / 30)];
    script_commits(cx, node, &[faults[round % 2]]).await;
}

/// Checks that a takeover from the `dead` node took no longer than its ttl, the slack of the
/// backend and the margin of the harness. Call it last: its timeout must not hide an assertion.
pub(super) fn check_takeover_deadline(cx: &Context, dead: &Coordinator, passed: Duration) {
    let ttl = cx.ttl().max(dead.granted_ttl().unwrap_or_default());
    let latest = ttl + dead.capabilities().expiry_slack + cx.margin();
    if passed > latest {
        timed_out(format!("the takeover took {passed:?}, but the limit is {latest:?}"));
    }
}

/// Checks that no use was too early for `rate`. The `times` count from before the first use.
pub(super) fn assert_rate_kept(times: &[Duration], rate: Rate) {
    let mut times = times.to_vec();
    times.sort();
    for (earlier, time) in (0..).zip(&times) {
        assert!(*time >= rate.span() * (earlier / rate.count()), "the uses exceed {rate}: {times:?}");
    }
}

/// Panics on purpose. Unlike `panic!`, this prints nothing and does not fail the case.
pub(super) fn panic_quietly() -> ! {
    std::panic::resume_unwind(Box::new("on purpose"))
}

/// Sleeps until the store's clock can prove that `span` has passed since a use. The call that made
/// the use `took` so long, which bounds its grace and the error of its time. Needs [`CLOCK`].
pub(super) async fn outlast(cx: &Context, span: Duration, took: Duration) {
    /// More than the least grace of a work-set.
    const GRACE: Duration = Duration::from_millis(300);
    let resolution = cx.session().await.clock().await.unwrap().resolution();
    tokio::time::sleep(span + resolution * 2 + took * 4 + GRACE).await;
}
