//! Planners that block or panic cost their plan, and nothing else.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, mpsc};

use ha_core::partition::planner::{Plan, Planner, Problem, Sticky};
use ha_core::{Event, Events};
use tokio::sync::oneshot;

use super::{NAME, partitions, work};
use crate::cases::common::{REAL_THREADS, panic_quietly};
use crate::fixtures::{Context, Ledger, Worker};

crate::case::cases! {
    "partitions_planners";
    a_planner_that_panics_once_plans_again { guarantee: "G299" }
    another_member_takes_over_from_a_planner_that_always_panics { guarantee: "G299" }
    a_planner_that_hangs_costs_no_grant_and_another_member_takes_over { guarantee: "G299", needs: [REAL_THREADS] }
    a_planner_is_dropped_on_a_thread_of_its_own { guarantee: "G299", needs: [REAL_THREADS] }
}

async fn next_failure(cx: &Context, events: &mut Events) -> String {
    loop {
        let event = cx.within("the failure is reported", 30, events.next()).await.unwrap();
        if let Event::PlannerFailed { name, cause } = event {
            assert_eq!(name, NAME);
            return cause;
        }
    }
}

async fn a_planner_that_panics_once_plans_again(cx: Context) {
    let (ledger, node, is_first) = (Ledger::new(), cx.node("a").await, AtomicBool::new(true));
    let mut events = node.events();
    let planner = move |problem: &Problem| {
        if !problem.seats().is_empty() && is_first.swap(false, Ordering::SeqCst) {
            panic_quietly();
        }
        Sticky::new().plan(problem)
    };
    let _member = Worker::start(&ledger, &node, partitions(&node, 4).planner(planner));
    assert_eq!(next_failure(&cx, &mut events).await, "it has panicked: on purpose");
    ledger.until(&cx, ["a"], [4]).await;
}

async fn another_member_takes_over_from_a_planner_that_always_panics(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let mut events = a.events();
    let _first =
        Worker::start(&ledger, &a, partitions(&a, 4).planner(|_: &Problem| -> Plan { panic_quietly() }));
    next_failure(&cx, &mut events).await;
    let _second = work(&ledger, &b, 4);
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
}

async fn a_planner_that_hangs_costs_no_grant_and_another_member_takes_over(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.mortal_node("a").await, cx.node("b").await);
    let (mut events, leadership) = (a.events(), a.election("timers").unwrap().campaign().await.unwrap());
    let (_release, released) = mpsc::channel::<()>();
    let released = Mutex::new(released);
    let planner = move |problem: &Problem| {
        if problem.seats().len() == 2 {
            released.lock().unwrap().recv().unwrap_err();
        }
        Sticky::new().plan(problem)
    };
    let _first = Worker::start(&ledger, &a, partitions(&a, 4).planner(planner));
    ledger.until(&cx, ["a"], [4]).await;
    let _second = work(&ledger, &b, 4);
    assert!(next_failure(&cx, &mut events).await.contains("has not returned"));
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
    assert!(leadership.is_valid());
    assert_eq!(ledger.starts(), 6, "only the two partitions that moved may have started again");
}

/// Tells on which thread it is dropped.
struct Witness(Option<oneshot::Sender<Option<String>>>);

impl Planner for Witness {
    fn plan(&self, problem: &Problem) -> Plan {
        Sticky::new().plan(problem)
    }
}

impl Drop for Witness {
    fn drop(&mut self) {
        let thread = std::thread::current().name().map(str::to_owned);
        drop(self.0.take().unwrap().send(thread));
    }
}

async fn a_planner_is_dropped_on_a_thread_of_its_own(cx: Context) {
    let (node, (sender, dropped)) = (cx.node("node").await, oneshot::channel());
    let handle = partitions(&node, 1).planner(Witness(Some(sender)));
    let ownership = handle.join().await.unwrap();
    drop(handle);
    ownership.leave().await.unwrap();
    let thread = cx.within("the planner is dropped", 20, dropped).await.unwrap();
    assert_eq!(thread.as_deref(), Some("ha-planner"));
}
