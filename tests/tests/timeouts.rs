//! Which failures of a case are marked as timeouts.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod once;

use std::future::pending;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use ha_conformance::{
    CaseFuture, Context, Harness, InTime, MemoryHarness, Missing, Store, Verdict, cases, judge, timed_out,
};

#[derive(Debug)]
struct Hasty;

impl Harness for Hasty {
    fn name(&self) -> &str {
        "memory"
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        MemoryHarness::new().store()
    }

    fn ttl(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn margin(&self) -> Duration {
        Duration::ZERO
    }

    fn bound(&self) -> Duration {
        Duration::from_secs(3)
    }
}

/// Runs a case that must fail with `words`, and returns whether the failure is marked.
fn is_marked(words: &str, run: fn(Context) -> CaseFuture) -> bool {
    let case = Box::leak(Box::new(*cases::all().next().unwrap()));
    (case.name, case.needs, case.run) = ("test::case", &[], run);
    match judge(case, &(Arc::new(Hasty) as Arc<dyn Harness>)) {
        Verdict::Failed(how) if how.contains(words) => how.starts_with("[timeout] "),
        other => panic!("expected a failure with {words:?}: {other:?}"),
    }
}

async fn see_two_holders_in_a_task() {
    tokio::spawn(async { panic!("two holders") }).await.unwrap_err();
}

#[test]
fn a_wait_that_expires_is_marked() {
    assert!(is_marked("a grant", |cx| Box::pin(async move { cx.within("a grant", 0, pending()).await })));
    assert!(is_marked("a grant", |cx| Box::pin(async move { cx.until("a grant", 0, async || false).await })));
}

#[test]
fn a_timeout_of_a_joined_task_is_marked() {
    assert!(is_marked("a grant", |_| Box::pin(async {
        tokio::spawn(async { timed_out("a grant") }).await.unwrap()
    })));
}

#[test]
fn a_wait_for_a_loss_is_final() {
    assert!(!is_marked("a loss", |cx| Box::pin(
        async move { cx.assert_within("a loss", 0, pending()).await }
    )));
}

#[test]
fn a_wait_that_ends_with_another_error_is_final() {
    assert!(!is_marked("Disconnected", |_| Box::pin(async {
        let (_, receiver) = mpsc::channel::<()>();
        receiver.recv_timeout(Duration::from_secs(1)).in_time();
    })));
}

#[test]
fn an_assertion_that_quotes_the_mark_is_final() {
    assert!(!is_marked("a log", |_| Box::pin(async { panic!("[timeout] timed out at a log") })));
}

#[test]
fn an_assertion_of_a_task_makes_a_later_timeout_final() {
    assert!(!is_marked("two holders", |_| Box::pin(async {
        see_two_holders_in_a_task().await;
        pending().await
    })));
}

#[test]
fn an_assertion_of_a_task_fails_a_case_that_ignores_it() {
    // Without a need of faults, the injection fails an assertion of the suite.
    assert!(!is_marked("among its needs", |cx| Box::pin(async {
        let cut = ha_conformance::Fault::Cut(cx.namespace().clone());
        drop(tokio::spawn(async move { cx.inject(cut).await }).await);
    })));
}

/// For `cargo xtask ci retries`, which also reads the output of the standard harness.
#[test]
fn misbehaves_once() {
    once::misbehave();
}
