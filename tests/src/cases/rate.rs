//! Rate limits.
//!
//! A busy machine delays a caller after its use has begun. So these cases check that no use is too
//! early, counted from their start. The simulator checks each single span.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ha_core::rate::{Rate, RateLimit};
use ha_core::spi::{Collection, Entry, Session, Txn};
use ha_core::{Coordinator, ErrorKind};
use tokio::task::JoinSet;

use super::common::{
    CLOCK, COLLECTIONS, COMMITS, CUT, CUT_REPLIES, RECONCILIATION, assert_rate_kept, counted_node, outlast,
    script_commits,
};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, Counting, DAY, HOUR, Stopwatch, WallClock, name, poll_once};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "rate";
    all_nodes_together_keep_the_rate_though_wall_clocks_jump { guarantee: "G270" }
    racing_nodes_get_exactly_the_count_until_a_reset { guarantee: "G270" }
    a_use_whose_answer_is_late_does_not_begin { guarantee: "G270", needs: [CUT_REPLIES] }
    an_outage_and_lost_answers_neither_add_nor_waste_uses { guarantee: "G270", needs: [CUT, COMMITS] }
    no_use_begins_in_the_hold_after_a_rollback { guarantee: "G270", needs: [RECONCILIATION] }
    bad_input_is_refused_and_uses_nothing { guarantee: "G270" }
    a_restart_gives_no_new_allowance { guarantee: "G271" }
    the_uses_of_a_dead_process_outlast_its_session { guarantee: "G271", needs: [COLLECTIONS] }
    callers_are_served_in_order_and_one_that_leaves_uses_nothing { guarantee: "G272" }
    a_busy_process_does_not_starve_another { guarantee: "G272" }
    a_program_that_starts_for_one_call_gets_what_is_due { guarantee: "G331", needs: [CLOCK] }
    processes_that_take_turns_below_the_rate_are_not_refused { guarantee: "G331", needs: [CLOCK] }
    a_use_without_a_time_counts_from_the_first_look_and_the_refusal_says_so { guarantee: "G333", needs: [CLOCK] }
    the_times_of_older_uses_do_not_shorten_a_use_without_one { guarantee: "G333", needs: [CLOCK] }
}

/// The name of the rate limit in these cases.
const NAME: &str = "geocoder";
const SPAN: Duration = Duration::from_millis(200);
/// How long a case shows that a caller keeps waiting.
const PAUSE: Duration = Duration::from_millis(50);

fn limit(node: &Coordinator, count: u32, span: Duration) -> RateLimit {
    node.rate_limit(NAME, Rate::new(count, span).unwrap()).unwrap()
}

async fn ledger(judge: &Arc<dyn Session>) -> Vec<Entry> {
    judge.all(&Collection::parse(&["rate", NAME]).unwrap()).await
}

async fn all_nodes_together_keep_the_rate_though_wall_clocks_jump(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let nodes = [cx.node("a").await, cx.node("b").await, clock.node(&cx, "jumping").await];
    let (since, mut callers) = (Stopwatch::start(), JoinSet::new());
    for node in nodes.iter().cycle().take(12) {
        let (limit, clock) = (limit(node, 3, SPAN), Arc::clone(&clock));
        callers.spawn(async move {
            limit.acquire().await.unwrap();
            clock.advance(DAY);
            since.elapsed()
        });
    }
    let times = cx.within("all callers are served", 20, callers.join_all()).await;
    assert_rate_kept(&times, Rate::new(3, SPAN).unwrap());
}

async fn racing_nodes_get_exactly_the_count_until_a_reset(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await, cx.node("c").await];
    let limits = nodes.each_ref().map(|node| limit(node, 7, HOUR));
    let mut callers = JoinSet::new();
    for at in 0..24 {
        let limit = limits[at % limits.len()].clone();
        callers.spawn(async move { limit.try_acquire().await.unwrap() });
    }
    assert_eq!(callers.join_all().await.into_iter().filter(|is_served| *is_served).count(), 7);
    assert!(nodes[0].rate_limit("other", limits[0].rate()).unwrap().try_acquire().await.unwrap());

    let mut waiting = pin!(limits[1].acquire_many(7));
    cx.not_within("a caller without room", PAUSE, &mut waiting).await;
    limits[0].reset().await.unwrap();
    cx.within("a reset frees the waiting caller", 20, waiting).await.unwrap();
    assert!(!limits[0].try_acquire().await.unwrap());
    limits[0].reset().await.unwrap();
    assert!(ledger(&cx.observer().await).await.is_empty());
    assert!(limits[1].try_acquire().await.unwrap(), "a node has missed the reset of another");
}

async fn a_use_whose_answer_is_late_does_not_begin(cx: Context) {
    let nodes = [cx.node("late").await, cx.node("other").await];
    let [late, other] = nodes.each_ref().map(|node| limit(node, 2, SPAN));
    let judge = cx.observer().await;
    // The node knows the ledger after this, so its next request is a write.
    late.acquire().await.unwrap();
    let (before, since) = (ledger(&judge).await, Stopwatch::start());
    cx.inject(Fault::CutReplies(name("late"))).await;
    let mut waiting = pin!(late.acquire());
    cx.not_within("a use without an answer", PAUSE, &mut waiting).await;
    cx.until("the write is applied", 20, async || ledger(&judge).await != before).await;
    // The other node waits for the span of that write, and fills the next one.
    cx.within("the other node is served", 20, other.acquire_many(2)).await.unwrap();
    cx.inject(Fault::Heal(name("late"))).await;
    cx.within("the late node is served", 20, waiting).await.unwrap();
    assert!(since.elapsed() >= SPAN * 2, "a third use began in one span, after {:?}", since.elapsed());
}

async fn an_outage_and_lost_answers_neither_add_nor_waste_uses(cx: Context) {
    let nodes = [cx.node("node").await, cx.node("other").await];
    let [node, other] = nodes.each_ref().map(|node| limit(node, 4, HOUR));
    node.acquire().await.unwrap();
    cx.inject(Fault::Cut(name("node"))).await;
    let mut waiting = pin!(node.acquire());
    cx.not_within("a use during an outage", PAUSE, &mut waiting).await;
    cx.inject(Fault::Heal(name("node"))).await;
    cx.within("the caller is served after the outage", 20, waiting).await.unwrap();
    script_commits(&cx, "node", &[CommitFault::LoseRequest, CommitFault::LoseReply]).await;
    cx.within("the caller is served", 20, node.acquire()).await.unwrap();
    assert!(other.try_acquire().await.unwrap(), "three uses must count as three");
    assert!(!other.try_acquire().await.unwrap() && !node.try_acquire().await.unwrap());
}

async fn no_use_begins_in_the_hold_after_a_rollback(cx: Context) {
    let node = cx.mortal_node("node").await;
    let limit = limit(&node, 3, HOUR);
    limit.acquire().await.unwrap();
    cx.inject(Fault::Record).await;
    limit.acquire().await.unwrap();
    let (hold, since) = (cx.ttl(), Stopwatch::start());
    cx.inject(Fault::Forget(hold)).await;
    // The store has forgotten the second use, and only that one.
    limit.acquire().await.unwrap();
    assert!(since.elapsed() >= hold, "after {:?} of {hold:?}", since.elapsed());
    assert!(limit.try_acquire().await.unwrap() && !limit.try_acquire().await.unwrap());
}

async fn bad_input_is_refused_and_uses_nothing(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.operator().await);
    let acquiring = limit(&node, 2, HOUR);
    refused(Rate::new(0, HOUR), ErrorKind::InvalidInput);
    refused(node.rate_limit("", acquiring.rate()), ErrorKind::InvalidInput);
    for uses in [0, 3] {
        let error = refused(acquiring.acquire_many(uses).await, ErrorKind::InvalidInput);
        assert!(error.to_string().contains("1 to 2"), "{error}");
    }
    refused(operator.rate_limit(NAME, acquiring.rate()), ErrorKind::Unsupported);
    cx.within("the whole count is there", 20, acquiring.acquire_many(2)).await.unwrap();
}

async fn a_restart_gives_no_new_allowance(cx: Context) {
    let (node, since) = (cx.node("node").await, Stopwatch::start());
    let (daily, short) = (Rate::new(2, DAY).unwrap(), Rate::new(1, SPAN * 2).unwrap());
    let quota = node.rate_limit("quota", daily).unwrap();
    quota.acquire().await.unwrap();
    node.rate_limit(NAME, short).unwrap().acquire().await.unwrap();
    let mut waiting = pin!(quota.acquire_many(2));
    assert!(poll_once(waiting.as_mut()).await.is_none());
    node.shutdown(cx.ttl() * 20).await.unwrap();
    refused(waiting.await, ErrorKind::Closed);

    let node = cx.node("node").await;
    cx.within("the span ends", 20, node.rate_limit(NAME, short).unwrap().acquire()).await.unwrap();
    assert!(since.elapsed() >= short.span(), "the second use began after {:?}", since.elapsed());
    let quota = node.rate_limit("quota", daily).unwrap();
    assert!(quota.try_acquire().await.unwrap() && !quota.try_acquire().await.unwrap());
}

async fn the_uses_of_a_dead_process_outlast_its_session(cx: Context) {
    let ((dying, thread), node) = (cx.dying_node("dying").await, cx.node("node").await);
    limit(&dying, 3, DAY).acquire_many(2).await.unwrap();
    thread.stop();
    let is_gone = async || node.inspect().node("dying").await.unwrap().found.is_none();
    cx.until("the session has expired", 20, is_gone).await;
    let limit = limit(&node, 3, DAY);
    assert!(limit.try_acquire().await.unwrap() && !limit.try_acquire().await.unwrap());
}

async fn callers_are_served_in_order_and_one_that_leaves_uses_nothing(cx: Context) {
    let (node, requests) = counted_node(&cx, "node").await;
    let limit = limit(&node, 4, HOUR);
    limit.acquire().await.unwrap();
    // There is room for three uses. The first caller wants four, and the others stand behind it.
    let mut first = Box::pin(limit.acquire_many(4));
    let (mut second, mut third) = (pin!(limit.acquire_many(2)), Box::pin(limit.acquire_many(2)));
    let mut fourth = pin!(limit.acquire());
    for caller in [first.as_mut(), second.as_mut(), third.as_mut()] {
        assert!(poll_once(caller).await.is_none());
    }
    cx.not_within("a caller behind waiting ones", PAUSE, &mut fourth).await;
    assert!(!limit.try_acquire().await.unwrap(), "a try must not overtake");
    let before = cx.settled("the node is idle", || requests.others()).await;
    cx.not_within("a caller without room", SPAN, &mut first).await;
    assert_eq!(requests.others(), before, "waiting must send no requests");

    drop(first);
    cx.within("the second caller is served", 20, second).await.unwrap();
    cx.not_within("a caller behind a waiting one", PAUSE, &mut fourth).await;
    drop(third);
    cx.within("the fourth caller is served", 20, fourth).await.unwrap();
    assert!(!limit.try_acquire().await.unwrap());
}

async fn a_busy_process_does_not_starve_another(cx: Context) {
    let nodes = [cx.node("busy").await, cx.node("other").await];
    let [busy, other] = nodes.each_ref().map(|node| limit(node, 1, Duration::from_millis(10)));
    let served = Arc::new(AtomicU32::new(0));
    for _ in 0..4 {
        let (busy, served) = (busy.clone(), Arc::clone(&served));
        tokio::spawn(async move {
            while busy.acquire().await.is_ok() {
                served.fetch_add(1, Ordering::SeqCst);
            }
        });
    }
    for _ in 0..3 {
        let before = served.load(Ordering::SeqCst);
        cx.until("the busy process is served", 20, async || served.load(Ordering::SeqCst) > before).await;
        cx.within("the other process is served", 20, other.acquire()).await.unwrap();
    }
}

/// Runs a program that tries one use. Returns whether it was served, and how long the call took.
async fn try_and_end(cx: &Context, node: Coordinator, span: Duration) -> (bool, Duration) {
    let since = Stopwatch::start();
    let tried = (limit(&node, 1, span).try_acquire().await.unwrap(), since.elapsed());
    node.shutdown(cx.ttl() * 20).await.unwrap();
    tried
}

/// Connects a node that writes the ledger without times, as earlier releases do.
async fn clockless_node(cx: &Context) -> Coordinator {
    let (backend, _) = Counting::with_less(cx.connect_as("old"), |able| able.has_clock = false);
    cx.builder_on(backend, "old").connect().await.unwrap()
}

async fn a_program_that_starts_for_one_call_gets_what_is_due(cx: Context) {
    let (is_served, took) = try_and_end(&cx, cx.node("cron").await, SPAN).await;
    assert!(is_served);
    outlast(&cx, SPAN, took).await;
    assert!(try_and_end(&cx, cx.node("cron").await, SPAN).await.0, "a use counts after its span");

    let node = cx.node("cron").await;
    let hourly = limit(&node, 1, HOUR);
    assert!(!hourly.try_acquire().await.unwrap());
    let shortage = hourly.shortage().unwrap();
    assert!(!shortage.is_cautious() && shortage.remaining() > HOUR / 2, "{shortage}");
    hourly.reset().await.unwrap();
    assert_eq!(hourly.shortage(), None);
}

async fn processes_that_take_turns_below_the_rate_are_not_refused(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await];
    let [a, b] = nodes.each_ref().map(|node| limit(node, 1, SPAN));
    for limit in [&a, &b] {
        let since = Stopwatch::start();
        assert!(limit.try_acquire().await.unwrap());
        outlast(&cx, SPAN, since.elapsed()).await;
    }
    assert!(a.try_acquire().await.unwrap());
}

async fn a_use_without_a_time_counts_from_the_first_look_and_the_refusal_says_so(cx: Context) {
    assert!(try_and_end(&cx, clockless_node(&cx).await, HOUR).await.0);
    let (node, since) = (cx.node("first").await, Stopwatch::start());
    let hourly = limit(&node, 1, HOUR);
    assert!(!hourly.try_acquire().await.unwrap());
    let (shortage, took) = (hourly.shortage().unwrap(), since.elapsed());
    assert!(shortage.is_cautious() && shortage.to_string().contains("cannot prove"), "{shortage}");
    node.shutdown(cx.ttl() * 20).await.unwrap();
    // The refused call has given the use a time.
    outlast(&cx, SPAN, took).await;
    assert!(try_and_end(&cx, cx.node("second").await, SPAN).await.0);
}

async fn the_times_of_older_uses_do_not_shorten_a_use_without_one(cx: Context) {
    let (old, node) = (clockless_node(&cx).await, cx.node("node").await);
    let (_, took) = try_and_end(&cx, cx.node("first").await, SPAN).await;
    outlast(&cx, SPAN, took).await;
    // The ledger of the next use has the same ids, and the times of the first one stay.
    let judge = cx.session().await;
    let uses = ledger(&judge).await.into_iter().find(|entry| entry.key().name().as_str() == "uses");
    judge.apply(Txn::new().delete(uses.unwrap().stamp().clone())).await;
    let since = Stopwatch::start();
    cx.within("the old node is served", 20, limit(&old, 1, SPAN).acquire()).await.unwrap();
    cx.within("the new node is served", 20, limit(&node, 1, SPAN).acquire()).await.unwrap();
    assert!(since.elapsed() >= SPAN, "the second use began after {:?}", since.elapsed());
}
