//! The runner calls a handler for each item, and ends the claim by what the handler does.

use std::pin::pin;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, UNIX_EPOCH};

use ha_core::steer::Answer;
use ha_core::work_set::{Attempt, Failure, Item, Retry, Status, WorkSet};
use ha_core::{ErrorKind, LossReason};
use tokio::sync::watch;

use super::handlers::Handlers;
use super::{NAME, add, beside, counts, drained, ended, result_of, seen, take, work};
use crate::cases::common::{COLLECTIONS, COMMITS, CUT, counted_node, panic_quietly, script_commits};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, HOUR, Stopwatch, WallClock, name};
use crate::verbs::refused;

crate::case::cases! {
    "work_set_runner";
    an_item_ends_as_its_handler_does_and_a_failed_one_does_not_spin { guarantee: "G246" }
    a_failed_item_comes_again_after_its_back_off_and_a_postponed_one_never_fails { guarantee: "G246" }
    bad_input_is_refused_or_put_aside { guarantee: "G246" }
    a_runner_uses_all_of_its_concurrency_and_no_more { guarantee: "G247" }
    completions_that_come_together_share_a_request { guarantee: "G247" }
    completions_outlast_an_outage_and_lost_answers { guarantee: "G247", needs: [CUT, COMMITS] }
    a_handler_is_dropped_at_its_deadline { guarantee: "G248" }
    a_missed_deadline_is_a_failure_with_a_back_off { guarantee: "G248" }
    a_panic_of_a_conversion_or_a_destructor_fails_its_item_alone { guarantee: "G300" }
    a_handler_is_dropped_before_another_worker_gets_its_item { guarantee: "G248", needs: [CUT] }
    a_dropped_runner_gives_its_items_back_after_their_handlers { guarantee: "G248" }
    a_shutdown_lets_handlers_finish_and_begins_no_more { guarantee: "G249" }
    a_runner_returns_only_after_its_results_are_stored { guarantee: "G249", needs: [CUT] }
    an_error_during_a_shutdown_is_no_failure { guarantee: "G352" }
    a_runner_claims_less_while_results_wait_and_a_shutdown_stores_all { guarantee: "G351" }
    a_shutdown_drops_the_handlers_at_its_deadline { guarantee: "G249" }
    a_pause_and_a_drain_let_handlers_finish_and_begin_no_more { guarantee: "G249", needs: [COLLECTIONS] }
}

/// The time that the handler of `at-a-time` names, in milliseconds since 1970.
const FAR_AWAY: u64 = 40_000 * 86_400_000;

/// Ends in the way that the id of the item names.
fn act_by_id(attempt: Attempt<u32>) -> impl Future<Output = Result<String, Failure>> {
    // `panic!` would fail the case.
    if attempt.id() == "early-panic" {
        std::panic::resume_unwind(Box::new("before the future"));
    }
    async move {
        match attempt.id() {
            "error" => Ok("x".parse::<u32>()?.to_string()),
            "panic" => std::panic::resume_unwind(Box::new("within the future")),
            "never" => Err(Failure::permanent("no such user")),
            "in-a-while" => Err(Failure::retry_after(HOUR, "busy")),
            "at-a-time" => Err(Failure::retry_at(UNIX_EPOCH + Duration::from_millis(FAR_AWAY), "closed")),
            "huge" => Ok("x".repeat(WorkSet::<u32>::PAYLOAD_BYTES)),
            _ => Ok("sent".to_owned()),
        }
    }
}

async fn an_item_ends_as_its_handler_does_and_a_failed_one_does_not_spin(cx: Context) {
    // The wall clock stands still, so no back-off ends.
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "node").await;
    let work = work(&node);
    let ids = ["error", "panic", "early-panic", "never", "in-a-while", "at-a-time", "huge", "fine"];
    work.add_all(ids.map(|id| Item::new(id, 0))).await.unwrap();
    let calls = AtomicU32::new(0);
    let runner = work.run_with(2, (), |(), attempt| {
        calls.fetch_add(1, Ordering::SeqCst);
        act_by_id(attempt)
    });
    beside(runner, async {
        cx.until("each item has had an attempt", 20, async || counts(&work).await == [5, 0, 1, 2]).await;
        assert_eq!(cx.settled("the runner rests", || calls.load(Ordering::SeqCst)).await, 8);
    })
    .await;
    let done = seen(&work, "fine").await.status();
    assert!(matches!(&done, Status::Done(result) if result.json() == "\"sent\""), "{done:?}");
    for (id, reason) in [("error", "invalid digit"), ("panic", "within the"), ("early-panic", "before the")] {
        let item = seen(&work, id).await;
        assert!(item.reason().contains(reason), "{id}: {}", item.reason());
        assert_eq!((item.attempts(), item.failures()), (1, 1), "{id}");
        assert!(item.due().unwrap().as_millis() > clock.millis(), "{id}");
    }
    for (id, due) in [("in-a-while", clock.millis() + 3_600_000), ("at-a-time", FAR_AWAY)] {
        let item = seen(&work, id).await;
        assert_eq!((item.failures(), item.due().unwrap().as_millis()), (0, due), "{id}");
    }
    assert_eq!(seen(&work, "never").await.status(), Status::Dead("no such user".into()));
    let huge = seen(&work, "huge").await.status();
    assert!(matches!(&huge, Status::Dead(reason) if reason.contains("at most 32768")), "{huge:?}");
}

async fn a_failed_item_comes_again_after_its_back_off_and_a_postponed_one_never_fails(cx: Context) {
    let (node, pause) = (cx.node("node").await, Duration::from_millis(80));
    let work = work(&node).retry(Retry::default().max_failures(2).backoff(pause));
    add(&work, 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work.clone(), 1);
    let mut handler = handlers.next().await;
    let later = || Failure::retry_after(pause, "busy");
    for (failure, failures) in [(later(), 0), (later(), 0), (Failure::from("refused"), 1)] {
        let since = Stopwatch::start();
        handler.end(Err(failure));
        handler = handlers.next().await;
        // A back-off varies by a quarter, and stored times are rounded.
        assert!(since.elapsed() >= pause * 2 / 3, "the item came again after {:?}", since.elapsed());
        assert_eq!(handler.attempt.failures(), failures);
    }
    assert_eq!(handler.attempt.number(), 4);
    handler.end(Err("refused again".into()));
    assert_eq!(ended(&cx, &work, "i-00000").await, Status::Dead("refused again".into()));
}

async fn bad_input_is_refused_or_put_aside(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.operator().await);
    assert!(node.work_set::<&str>(NAME).unwrap().add("text", &"no number").await.unwrap().is_new());
    let mut handlers = Handlers::new(&cx);
    let error = refused(handlers.spawn(work(&node), 0).await.unwrap(), ErrorKind::InvalidInput);
    assert!(error.to_string().contains("at least 1"), "{error}");
    refused(handlers.spawn(work(&operator), 1).await.unwrap(), ErrorKind::Unsupported);
    assert_eq!(counts(&work(&node)).await, [1, 0, 0, 0]);

    add(&work(&node), 1).await;
    handlers.spawn(work(&node), 1);
    assert_eq!(handlers.next().await.attempt.id(), "i-00000");
    let text = ended(&cx, &work(&node), "text").await;
    assert!(matches!(&text, Status::Dead(reason) if reason.contains("cannot be read")), "{text:?}");
}

async fn a_runner_uses_all_of_its_concurrency_and_no_more(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    add(&work, 8).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work.clone(), 3);
    let mut running = handlers.take(3).await;
    handlers.assert_none_begins("a fourth handler").await;
    assert_eq!(counts(&work).await, [5, 3, 0, 0], "the runner must not claim ahead");
    // Two handlers hang, and the third place serves all other items.
    for _ in 0..5 {
        running.pop().unwrap().finish();
        running.push(handlers.next().await);
    }
    running.pop().unwrap().finish();
    cx.until("six items are done", 20, async || counts(&work).await == [0, 2, 6, 0]).await;
    // The runner waits for one item when two more places become free.
    for handler in running {
        handler.finish();
    }
    work.add_all(["a", "b", "c", "d"].map(|id| Item::new(id, 0))).await.unwrap();
    handlers.take(3).await;
    handlers.assert_none_begins("a fourth handler").await;
}

async fn completions_that_come_together_share_a_request(cx: Context) {
    let ((node, requests), producer) = (counted_node(&cx, "node").await, cx.node("producer").await);
    let (working, producing) = (work(&node), work(&producer));
    add(&producing, 60).await;
    let gate = watch::Sender::new(false);
    let runner = working.run_with(60, (), |(), _| {
        let mut gate = gate.subscribe();
        async move { Ok(gate.changed().await?) }
    });
    beside(runner, async {
        cx.until("all handlers run", 20, async || gate.receiver_count() == 60).await;
        let before = cx.settled("the worker is idle", || requests.commits()).await;
        gate.send_replace(true);
        assert_eq!(drained(&cx, &producing).await, [0, 0, 60, 0]);
        // The runner also asks for more items, and looks for expired ones.
        let commits = requests.commits() - before;
        assert!(commits <= 10, "60 completions took {commits} requests");
    })
    .await;
}

async fn completions_outlast_an_outage_and_lost_answers(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    add(&work(&producer), 4).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 3);
    let running = handlers.take(3).await;
    cx.inject(Fault::Cut(name("node"))).await;
    script_commits(&cx, "node", &[CommitFault::LoseRequest, CommitFault::LoseReply].repeat(2)).await;
    for handler in running {
        handler.finish();
    }
    handlers.assert_none_begins("a handler during the outage").await;
    assert_eq!(counts(&work(&producer)).await, [1, 3, 0, 0]);
    cx.inject(Fault::Heal(name("node"))).await;
    handlers.next().await.finish();
    assert_eq!(drained(&cx, &work(&producer)).await, [0, 0, 4, 0]);
    for at in 0..4 {
        let item = seen(&work(&producer), &format!("i-{at:05}")).await;
        assert_eq!((item.attempts(), result_of(&item.status())), (1, at));
    }
}

async fn a_handler_is_dropped_at_its_deadline(cx: Context) {
    let (node, deadline) = (cx.node("node").await, Duration::from_millis(100));
    let work = work(&node).deadline(deadline).retry(Retry::default().max_failures(2).backoff(Duration::ZERO));
    add(&work, 1).await;
    let (mut handlers, since) = (Handlers::new(&cx), Stopwatch::start());
    handlers.spawn(work.clone(), 1);
    for failures in 0..2 {
        let mut handler = handlers.next().await;
        assert_eq!((handler.attempt.abandonments(), handler.attempt.failures()), (0, failures));
        handler.dropped(&cx).await;
        assert!(since.elapsed() >= deadline * (failures + 1), "dropped after {:?}", since.elapsed());
        assert_eq!(
            cx.assert_within("the loss is reported", 40, handler.attempt.lost()).await,
            LossReason::Overdue
        );
    }
    assert_eq!(drained(&cx, &work).await, [0, 0, 0, 1]);
}

async fn a_missed_deadline_is_a_failure_with_a_back_off(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node).deadline(Duration::from_millis(50)).retry(Retry::default().backoff(HOUR));
    add(&work, 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work.clone(), 1);
    handlers.next().await.dropped(&cx).await;
    cx.until("the item waits again", 20, async || counts(&work).await == [1, 0, 0, 0]).await;
    handlers.assert_none_begins("a second attempt").await;
    let item = seen(&work, "i-00000").await;
    assert_eq!((item.attempts(), item.failures(), item.abandonments()), (1, 1, 0));
    assert!(item.reason().contains("deadline") && item.due().is_some(), "{item:?}");
}

/// A payload and a result that panics at the step that it names.
#[derive(Debug, serde::Deserialize)]
#[serde(from = "String")]
struct Fragile(String);

impl Fragile {
    fn reach(&self, step: &str) {
        if self.0 == step {
            panic_quietly();
        }
    }
}

impl From<String> for Fragile {
    fn from(step: String) -> Self {
        let fragile = Self(step);
        fragile.reach("decode");
        fragile
    }
}

impl serde::Serialize for Fragile {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.reach("encode");
        serializer.serialize_str(&self.0)
    }
}

impl std::error::Error for Fragile {}

impl std::fmt::Display for Fragile {
    fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        panic_quietly()
    }
}

impl Drop for Fragile {
    fn drop(&mut self) {
        self.reach("drop");
        self.reach("drop when cancelled");
    }
}

async fn a_panic_of_a_conversion_or_a_destructor_fails_its_item_alone(cx: Context) {
    let node = cx.node("node").await;
    let (producer, begun) = (node.work_set::<&str>(NAME).unwrap(), tokio::sync::Notify::new());
    let steps = ["decode", "encode", "display", "drop", "drop when cancelled", "none"];
    producer.add_all(steps.map(|step| Item::new(step, step))).await.unwrap();
    let fragile = node.work_set::<Fragile>(NAME).unwrap().retry(Retry::default().max_failures(1));
    let runner = fragile.run_with(6, (), |(), attempt| {
        let (item, begun) = (attempt.into_item(), &begun);
        async move {
            if item.0 == "drop when cancelled" {
                begun.notify_one();
                std::future::pending::<()>().await;
            }
            if item.0 == "display" { Err(item.into()) } else { Ok(item) }
        }
    });
    beside(runner, async {
        begun.notified().await;
        assert!(producer.cancel("drop when cancelled").await.unwrap().is_applied());
        for step in &steps[..4] {
            let status = ended(&cx, &work(&node), step).await;
            assert!(
                matches!(&status, Status::Dead(reason) if reason.contains("panicked")),
                "{step}: {status:?}"
            );
        }
        assert!(producer.add("later", &"none").await.unwrap().is_new());
        assert_eq!(drained(&cx, &work(&node)).await, [0, 0, 3, 4]);
    })
    .await;
}

async fn a_handler_is_dropped_before_another_worker_gets_its_item(cx: Context) {
    // The runner must get the CPU within the session's margin, which is 100 ms at a ttl of 1 s.
    let cut = cx.builder("cut").ttl(cx.ttl().max(Duration::from_secs(1))).connect().await.unwrap();
    let successor = cx.node("successor").await;
    let rescuing = work(&successor);
    add(&rescuing, 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&cut), 1);
    let handler = handlers.next().await;
    cx.inject(Fault::Cut(name("cut"))).await;
    let claim = cx.within("the successor has the item", 20, rescuing.next(1)).await.unwrap().pop().unwrap();
    assert!(handler.is_dropped(), "two workers are at one item");
    assert_eq!(claim.abandonments(), 1);
    // The runner resumes in its next session.
    cx.inject(Fault::Heal(name("cut"))).await;
    assert!(rescuing.add("later", &1).await.unwrap().is_new());
    assert_eq!(handlers.next().await.attempt.id(), "later");
}

/// Notes whether the claim is still valid when its handler is dropped.
struct Witness<'a> {
    attempt: Attempt<u32>,
    were_valid: &'a Mutex<Vec<bool>>,
}

impl Drop for Witness<'_> {
    fn drop(&mut self) {
        self.were_valid.lock().unwrap().push(self.attempt.is_valid());
    }
}

async fn a_dropped_runner_gives_its_items_back_after_their_handlers(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    add(&work, 3).await;
    let (were_valid, calls) = (Mutex::default(), AtomicU32::new(0));
    let runner = work.run_with(5, (), |(), attempt| {
        calls.fetch_add(1, Ordering::SeqCst);
        let witness = Witness { attempt, were_valid: &were_valid };
        async move {
            let _witness = witness;
            std::future::pending::<Result<(), Failure>>().await
        }
    });
    beside(runner, cx.until("three handlers run", 20, async || calls.load(Ordering::SeqCst) == 3)).await;
    assert_eq!(*were_valid.lock().unwrap(), [true; 3]);
    cx.until("the items are given back", 20, async || counts(&work).await == [3, 0, 0, 0]).await;
    let again = take(&work).await;
    assert_eq!((again.attempt(), again.failures(), again.abandonments()), (2, 0, 0));
}

async fn a_shutdown_lets_handlers_finish_and_begins_no_more(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    add(&work(&producer), 3).await;
    let mut handlers = Handlers::new(&cx);
    let runner = handlers.spawn(work(&node), 2);
    let running = handlers.take(2).await;
    let mut shutdown = pin!(node.shutdown(cx.ttl() * 100));
    for handler in running {
        cx.not_within("the shutdown while a handler runs", Duration::from_millis(50), &mut shutdown).await;
        cx.within("the shutdown begins", 20, node.shutting_down()).await;
        assert!(handler.attempt.is_valid() && !runner.is_finished());
        handler.finish();
    }
    cx.within("the shutdown ends", 20, shutdown).await.unwrap();
    assert_eq!(counts(&work(&producer)).await, [1, 0, 2, 0]);
    cx.within("the runner returns", 20, runner).await.unwrap().unwrap();
    assert_eq!(take(&work(&producer)).await.attempt(), 1, "the third item must not have been claimed");
}

async fn a_runner_returns_only_after_its_results_are_stored(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    add(&work(&producer), 1).await;
    let mut handlers = Handlers::new(&cx);
    let mut runner = handlers.spawn(work(&node), 1);
    let handler = handlers.next().await;
    cx.inject(Fault::Cut(name("node"))).await;
    let mut shutdown = pin!(node.shutdown(cx.ttl() * 100));
    cx.not_within("the shutdown while a handler runs", Duration::from_millis(50), &mut shutdown).await;
    cx.within("the shutdown begins", 20, node.shutting_down()).await;
    handler.finish();
    cx.not_within("the end of the runner in an outage", Duration::from_millis(100), &mut runner).await;
    cx.inject(Fault::Heal(name("node"))).await;
    cx.within("the runner returns", 20, runner).await.unwrap().unwrap();
    assert_eq!(counts(&work(&producer)).await, [0, 0, 1, 0]);
}

async fn an_error_during_a_shutdown_is_no_failure(cx: Context) {
    let (node, producer, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    add(&work(&producer), 1).await;
    handlers.spawn(work(&node).retry(Retry::default().max_failures(1)), 1);
    let handler = handlers.next().await;
    let mut shutdown = pin!(node.shutdown(HOUR));
    cx.not_within("the shutdown while a handler runs", Duration::from_millis(50), &mut shutdown).await;
    cx.within("the shutdown begins", 20, node.shutting_down()).await;
    handler.end(Err("the slot was lost".into()));
    cx.within("the shutdown ends", 20, shutdown).await.unwrap();
    let again = cx.within("the item is ready again", 20, work(&producer).next(1)).await.unwrap().remove(0);
    assert_eq!(again.failures(), 0);
}

async fn a_runner_claims_less_while_results_wait_and_a_shutdown_stores_all(cx: Context) {
    const CONCURRENCY: usize = 16;
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    let (working, producing, finished) = (work(&node), work(&producer), &watch::Sender::new(0));
    add(&producing, 400).await;
    // Few of these completions fit into a request.
    let next = || (0..25).map(|at| Item::new(format!("next-{at}"), 0).after(HOUR));
    let runner = working.run_with(CONCURRENCY, (), |(), attempt| async move {
        attempt.add_on_completion(next())?;
        finished.send_modify(|count| *count += 1);
        Ok(())
    });
    let stop = async {
        let finished = *finished.subscribe().wait_for(|count| *count >= 100).await.unwrap();
        let [_, _, done, _] = counts(&producing).await;
        let most = (CONCURRENCY + WorkSet::<u32>::UNSTORED_RESULTS) as u64;
        assert!(finished <= done + most, "{finished} have finished, but {done} are stored");
        node.shutdown(HOUR).await
    };
    cx.within("the shutdown ends", 120, async { tokio::try_join!(runner, stop) }).await.unwrap();
    let finished = *finished.borrow();
    assert_eq!(counts(&producing).await, [425 - finished, 0, finished, 0]);
}

async fn a_shutdown_drops_the_handlers_at_its_deadline(cx: Context) {
    let (node, successor) = (cx.node("node").await, cx.node("successor").await);
    add(&work(&successor), 1).await;
    let mut handlers = Handlers::new(&cx);
    let runner = handlers.spawn(work(&node), 2);
    let handler = handlers.next().await;
    let (deadline, since) = (Duration::from_millis(600), Stopwatch::start());
    let (shutdown, (reason, lasted)) =
        tokio::join!(node.shutdown(deadline), async { (handler.attempt.lost().await, since.elapsed()) });
    assert!(reason == LossReason::Shutdown && lasted >= deadline / 2, "{reason} after {lasted:?}");
    cx.within("the runner returns", 20, runner).await.unwrap().unwrap();
    assert!(handler.is_dropped());
    let again = cx.within("the successor has the item", 20, work(&successor).next(1)).await.unwrap();
    // On a busy machine the session can be closed before the item is given back.
    assert!(shutdown.is_err() || again[0].abandonments() == 0, "the item must be given back");
    assert_eq!(again[0].failures(), 0);
}

/// Waits until the node of `work` obeys a pause or a drain. An item has to be ready.
async fn until_stopped(cx: &Context, work: &WorkSet<u32>) {
    cx.until("the node claims nothing", 20, async || {
        let Some(claim) = work.claim(1).await.unwrap().pop() else { return true };
        assert!(claim.release().await.unwrap().is_applied());
        false
    })
    .await;
}

async fn a_pause_and_a_drain_let_handlers_finish_and_begin_no_more(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.operator().await);
    let (work, steering) = (work(&node), operator.steer());
    add(&work, 3).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work.clone(), 1);
    let handler = handlers.next().await;
    assert_eq!(steering.pause(NAME).await.unwrap(), Answer::Done);
    until_stopped(&cx, &work).await;
    handler.finish();
    cx.until("the item is done", 20, async || counts(&work).await == [2, 0, 1, 0]).await;
    handlers.assert_none_begins("a handler in a pause").await;
    assert_eq!(steering.resume(NAME).await.unwrap(), Answer::Done);

    let handler = handlers.next().await;
    let mut drain = pin!(steering.drain("node"));
    tokio::select! {
        answer = &mut drain => panic!("the drain must wait for the handler, but returned {answer:?}"),
        () = until_stopped(&cx, &work) => handler.finish(),
    }
    assert_eq!(drain.await.unwrap(), Answer::Done);
    handlers.assert_none_begins("a handler on a drained node").await;
    assert_eq!(counts(&work).await, [1, 0, 2, 0]);
    assert_eq!(steering.undrain("node").await.unwrap(), Answer::Done);
    handlers.next().await.finish();
}
