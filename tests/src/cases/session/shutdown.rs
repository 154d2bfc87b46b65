//! Work that a shutdown or a drain lets finish can still use its coordinator.

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use ha_core::job::Schedule;
use ha_core::lock::MutexGuard;
use ha_core::rate::Rate;
use ha_core::steer::Answer;
use ha_core::work_set::{Failure, Retry, Status};
use ha_core::{Coordinator, Error, ErrorKind, Health, LossReason};
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;

use crate::cases::common::COLLECTIONS;
use crate::fixtures::{Context, HOUR};
use crate::verbs::refused;

crate::case::cases! {
    "shutdown";
    a_handler_can_still_lock_add_store_and_take_a_rate { guarantee: "G301" }
    so_can_the_run_of_a_job { guarantee: "G301" }
    so_can_the_holder_of_a_claim_and_the_callback_of_a_partition { guarantee: "G301" }
    so_can_a_handler_on_a_drained_node { guarantee: "G301", needs: [COLLECTIONS] }
    the_first_phase_ends_leaderships_and_outlasts_the_ttl { guarantee: "G301" }
    a_handler_that_waits_for_a_lock_to_the_end_costs_its_item_nothing { guarantee: "G301" }
    any_mix_of_recipes_finishes_its_work_and_returns_ok { guarantee: "G343" }
    the_closed_of_run_comes_after_the_result_of_a_handler_is_stored { guarantee: "G343" }
}

/// Uses each recipe that serves work. `held` was acquired before the shutdown.
async fn call_back(node: &Coordinator, id: &str, held: MutexGuard) -> Result<(), Error> {
    let notes = node.store().documents::<u32>("notes")?;
    let mut note = notes.follow(id)?;
    let guard = node.mutex("account")?.acquire().await?;
    node.rate_limit("provider", Rate::new(100, HOUR)?)?.acquire().await?;
    assert!(node.work_set::<u32>("mails")?.add(id, &1).await?.is_new());
    assert!(notes.create(id, &7).await?.is_done());
    while note.next().await.expect("the watch goes on")? != Some(7) {}
    assert!(guard.is_valid() && held.is_valid());
    guard.release().await?;
    held.release().await
}

async fn hold(node: &Coordinator, lock: &str) -> MutexGuard {
    node.mutex(lock).unwrap().acquire().await.unwrap()
}

/// Waits until the health of `node` is as wanted. The future of `Context::until` is not `Send`.
async fn until(node: &Coordinator, is_wanted: fn(Health) -> bool) {
    while !is_wanted(node.health()) {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Shuts `node` down once `begun` is notified, and requires that `work` ends well before that does.
async fn shut_down_under(
    cx: &Context,
    node: &Coordinator,
    begun: &Notify,
    work: impl Future<Output = Result<(), Error>>,
) {
    let shutdown = async {
        begun.notified().await;
        node.shutdown(HOUR).await
    };
    cx.within("the work and the shutdown end", 40, async { tokio::try_join!(work, shutdown) }).await.unwrap();
}

async fn a_handler_can_still_lock_add_store_and_take_a_rate(cx: Context) {
    let (node, other, begun) = (cx.node("node").await, cx.node("other").await, Notify::new());
    let orders = node.work_set::<u32>("orders").unwrap().retry(Retry::default().max_failures(1));
    assert!(orders.add("order", &1).await.unwrap().is_new());
    let handler = |(), _| async {
        let held = hold(&node, "early").await;
        begun.notify_one();
        until(&node, |health| health.closing).await;
        Ok(call_back(&node, "order", held).await?)
    };
    shut_down_under(&cx, &node, &begun, orders.run_with(1, (), handler)).await;
    let order = other.work_set::<u32>("orders").unwrap().get("order").await.unwrap().unwrap();
    assert!(matches!(order.status(), Status::Done(_)), "{:?}", order.status());
    assert_eq!(other.work_set::<u32>("mails").unwrap().stats().await.unwrap().ready, 1);
    refused(node.work_set::<u32>("mails").unwrap().add("late", &1).await, ErrorKind::Closed);
}

async fn so_can_the_run_of_a_job(cx: Context) {
    let (node, operator, begun) = (cx.node("node").await, cx.operator().await, Notify::new());
    let job = node.job("report", Schedule::every(HOUR).unwrap()).unwrap();
    let runs = job.run_with((), |(), _| async {
        let held = hold(&node, "early").await;
        begun.notify_one();
        until(&node, |health| health.closing).await;
        Ok(call_back(&node, "report", held).await?)
    });
    Box::pin(shut_down_under(&cx, &node, &begun, runs)).await;
    let last = operator.inspect().job("report").await.unwrap().found.unwrap().last_run.unwrap();
    assert!(last.finished.is_some() && last.failure.is_none(), "{last:?}");
}

async fn so_can_the_holder_of_a_claim_and_the_callback_of_a_partition(cx: Context) {
    let (claimer, begun) = (cx.node("claimer").await, Notify::new());
    let by_hand = async {
        let orders = claimer.work_set::<u32>("orders")?;
        assert!(orders.add("order", &1).await?.is_new());
        let (claim, held) = (orders.next(1).await?.remove(0), hold(&claimer, "early").await);
        begun.notify_one();
        assert_eq!(claim.lost().await, LossReason::Shutdown);
        call_back(&claimer, "order", held).await?;
        assert!(claim.complete(&()).await?.is_applied());
        Ok(())
    };
    shut_down_under(&cx, &claimer, &begun, by_hand).await;

    let member = cx.node("member").await;
    let each = async {
        let flush = |_| async { call_back(&member, "flush", hold(&member, "early").await).await.unwrap() };
        member.partitions("sensors", 1)?.each(|_, _| begun.notify_one(), flush).await
    };
    shut_down_under(&cx, &member, &begun, each).await;
    assert_eq!(cx.operator().await.work_set::<u32>("mails").unwrap().stats().await.unwrap().ready, 2);
}

async fn so_can_a_handler_on_a_drained_node(cx: Context) {
    let (node, operator, begun) = (cx.node("node").await, cx.operator().await, Notify::new());
    let orders = node.work_set::<u32>("orders").unwrap().retry(Retry::default().max_failures(1));
    assert!(orders.add("order", &1).await.unwrap().is_new());
    let runner = orders.run_with(1, (), |(), _| async {
        let held = hold(&node, "early").await;
        begun.notify_one();
        until(&node, |health| health.drained).await;
        Ok(call_back(&node, "order", held).await?)
    });
    let drain = async {
        begun.notified().await;
        operator.steer().drain("node").await.unwrap()
    };
    tokio::select! {
        end = runner => panic!("the runner has ended with {end:?}"),
        answer = drain => assert_eq!(answer, Answer::Done),
    }
    let status = orders.get("order").await.unwrap().unwrap().status();
    assert!(matches!(status, Status::Done(_)), "{status:?}");
}

async fn the_first_phase_ends_leaderships_and_outlasts_the_ttl(cx: Context) {
    let (node, other) = (cx.mortal_node("node").await, cx.node("other").await);
    let run = node.job("report", Schedule::every(HOUR).unwrap()).unwrap().next().await.unwrap();
    let (leadership, guard) =
        (node.election("timers").unwrap().campaign().await.unwrap(), hold(&node, "deploy").await);
    let mut shutdown = pin!(node.shutdown(HOUR));
    cx.not_within("the shutdown while a job runs", cx.ttl() * 3 / 2, &mut shutdown).await;

    assert_eq!(leadership.lost().await, LossReason::Shutdown);
    drop(leadership);
    drop(cx.within("a successor leads", 20, other.election("timers").unwrap().campaign()).await.unwrap());
    refused(node.election("timers").unwrap().campaign().await, ErrorKind::Closed);
    refused(node.work_set::<u32>("orders").unwrap().next(1).await, ErrorKind::Closed);
    assert!(run.is_valid() && guard.is_valid());

    run.finish().await.unwrap();
    assert_eq!(cx.assert_within("the second phase begins", 20, guard.lost()).await, LossReason::Shutdown);
    drop(guard);
    cx.within("the shutdown ends", 20, shutdown).await.unwrap();
}

async fn a_handler_that_waits_for_a_lock_to_the_end_costs_its_item_nothing(cx: Context) {
    let (node, other, begun) = (cx.node("node").await, cx.node("other").await, Notify::new());
    let _busy = hold(&other, "account").await;
    let orders = node.work_set::<u32>("orders").unwrap().retry(Retry::default().max_failures(1));
    assert!(orders.add("order", &1).await.unwrap().is_new());
    let runner = orders.run_with(1, (), |(), _| async {
        begun.notify_one();
        drop(node.mutex("account")?.acquire().await?);
        Ok::<(), Failure>(())
    });
    let shutdown = async {
        begun.notified().await;
        node.shutdown(Duration::from_secs(2)).await
    };
    tokio::try_join!(runner, shutdown).unwrap();
    let order = other.work_set::<u32>("orders").unwrap().get("order").await.unwrap().unwrap();
    assert_eq!((order.status(), order.failures(), order.abandonments()), (Status::Ready, 0, 0));
}

async fn any_mix_of_recipes_finishes_its_work_and_returns_ok(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let (timers, standby) = (node.election("timers").unwrap(), node.election("taken").unwrap());
    let _taken = other.election("taken").unwrap().campaign().await.unwrap();
    let (sensors, slots) = (node.partitions("sensors", 1).unwrap(), node.slots("regions", 1).unwrap());
    let job = node.job("report", Schedule::every(HOUR).unwrap()).unwrap();
    let orders = node.work_set::<u32>("orders").unwrap();
    assert!(orders.add("order", &1).await.unwrap().is_new());

    let (begun, has_moved) = (Semaphore::new(0), CancellationToken::new());
    let endless = || async {
        begun.add_permits(1);
        pending().await
    };
    let finishing = |id: &'static str| {
        let (node, begun, has_moved) = (&node, &begun, &has_moved);
        async move {
            let held = hold(node, id).await;
            begun.add_permits(1);
            has_moved.cancelled().await;
            call_back(node, id, held).await
        }
    };
    let shutdown = async {
        begun.acquire_many(6).await.unwrap().forget();
        node.shutdown(HOUR).await
    };
    let successor = async {
        node.shutting_down().await;
        let _moved =
            (other.election("timers")?.campaign().await?, other.slots("regions", 1)?.acquire().await?);
        has_moved.cancel();
        Ok(())
    };
    let service = async {
        tokio::try_join!(
            Box::pin(timers.run_with((), |(), _| endless())),
            Box::pin(standby.run_with((), |(), _| endless())),
            Box::pin(sensors.run_with((), |(), _, _| endless())),
            Box::pin(slots.run_with((), |(), _, _| endless())),
            Box::pin(orders.run_with(1, (), |(), _| async { Ok(finishing("order").await?) })),
            Box::pin(job.run_with((), |(), _| async { Ok(finishing("run").await?) })),
            Box::pin(node.serve(finishing("request"))),
            shutdown,
            successor,
        )
    };
    cx.within("the service ends", 120, service).await.unwrap();
    assert_eq!(other.work_set::<u32>("mails").unwrap().stats().await.unwrap().ready, 3);
    assert_eq!(other.work_set::<u32>("orders").unwrap().stats().await.unwrap().done, 1);
}

async fn the_closed_of_run_comes_after_the_result_of_a_handler_is_stored(cx: Context) {
    let other = cx.node("other").await;
    for recipe in ["election", "partitions"] {
        let (node, begun) = (cx.node(recipe).await, Notify::new());
        let orders = node.work_set::<u32>("orders").unwrap();
        assert!(orders.add(recipe, &1).await.unwrap().is_new());
        let worker = orders.run_with(1, (), |(), _| async {
            let held = hold(&node, "early").await;
            begun.notify_one();
            node.shutting_down().await;
            Ok(call_back(&node, recipe, held).await?)
        });
        let run = async {
            match recipe {
                "election" => node.election("timers")?.run(|_| pending()).await,
                _ => node.partitions("sensors", 1)?.run(|_, _| pending()).await,
            }
        };
        let shutdown = async {
            begun.notified().await;
            node.shutdown(HOUR).await
        };
        let service = async { tokio::try_join!(Box::pin(run), Box::pin(worker), shutdown) };
        let ended = cx.within("the service ends", 60, service).await;
        assert_eq!(
            ended.err().map(|error| error.kind()),
            (recipe == "election").then_some(ErrorKind::Closed)
        );
        let status = other.work_set::<u32>("orders").unwrap().get(recipe).await.unwrap().unwrap().status();
        assert!(matches!(status, Status::Done(_)), "{recipe}: {status:?}");
    }
}
