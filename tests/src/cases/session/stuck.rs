//! Guarded work ends on time while the I/O thread is stuck.

use std::future::pending;
use std::sync::mpsc;
use std::time::Duration;

use ha_core::job::Schedule;
use ha_core::work_set::Failure;
use ha_core::{Coordinator, Grant, LossReason};
use tokio::sync::oneshot;

use crate::cases::common::REAL_THREADS;
use crate::fixtures::{Context, HOUR};

crate::case::cases! {
    "stuck";
    the_work_of_each_recipe_ends_with_the_validity_of_its_session { guarantee: "G298", needs: [REAL_THREADS] }
    a_handler_and_a_run_end_at_their_own_deadlines { guarantee: "G298", needs: [REAL_THREADS] }
}

/// Blocks the I/O thread of `node` until the result is dropped.
async fn block_io_thread(node: &Coordinator) -> mpsc::Sender<()> {
    let ((release, released), (block, blocked)) = (mpsc::channel(), oneshot::channel());
    let task = async move {
        block.send(()).unwrap();
        released.recv().unwrap_err();
    };
    node.runtime().spawn("blocked", Box::pin(task));
    blocked.await.unwrap();
    release
}

/// Work that never ends. A case sees its grant, and notices when it is dropped.
#[derive(Clone)]
struct Endless(tokio::sync::mpsc::UnboundedSender<Begun>);

struct Begun {
    grant: Grant,
    /// Whether it was valid when the work began. On a slow store the short session can end soon after.
    was_valid: bool,
    dropped: oneshot::Receiver<()>,
}

impl Endless {
    fn work<T>(&self, grant: Grant) -> impl Future<Output = T> + use<T> {
        let (alive, dropped) = oneshot::channel();
        drop(self.0.send(Begun { was_valid: grant.is_valid(), grant, dropped }));
        async move {
            let _alive = alive;
            pending().await
        }
    }

    /// Runs it as the handler of an item and as the run of a job.
    async fn as_item_and_job(&self, node: &Coordinator, deadline: Duration) {
        let items = node.work_set::<u32>("items").unwrap().deadline(deadline);
        assert!(items.add("one", &1).await.unwrap().is_new());
        let job = node.job("report", Schedule::every(HOUR).unwrap()).unwrap().with_deadline(deadline);
        let (handler, run) = (self.clone(), self.clone());
        tokio::spawn(async move {
            items.run_with(1, (), |(), it| handler.work::<Result<(), Failure>>(it.grant())).await
        });
        tokio::spawn(async move { job.run_with((), move |(), it| run.work(it.grant())).await });
    }
}

async fn the_work_of_each_recipe_ends_with_the_validity_of_its_session(cx: Context) {
    let node = cx.mortal_node("node").await;
    let (sender, mut begun) = tokio::sync::mpsc::unbounded_channel();
    let endless = Endless(sender);
    endless.as_item_and_job(&node, HOUR).await;
    let (election, leader) = (node.election("timers").unwrap(), endless.clone());
    tokio::spawn(async move { election.run(move |grant| leader.work::<()>(grant)).await });
    let partitions = node.partitions("sensors", 1).unwrap();
    tokio::spawn(async move { partitions.run(move |_, grant| endless.work(grant)).await });
    let mut running = Vec::new();
    while running.len() < 4 {
        running.push(cx.within("work begins", 20, begun.recv()).await.unwrap());
    }
    let guard = node.mutex("deploy").unwrap().acquire().await.unwrap();
    let cancellation = guard.cancellation();

    let blocked = block_io_thread(&node).await;
    for Begun { grant, dropped, .. } in running {
        cx.within(&format!("the work of {grant:?} is dropped"), 1, dropped).await.unwrap_err();
        assert!(!grant.is_valid());
    }
    cx.assert_within("spawned work is cancelled", 1, cancellation.cancelled()).await;
    assert_eq!(cx.assert_within("the loss is reported", 40, guard.lost()).await, LossReason::Expired);

    drop((guard, blocked));
    let again = cx.within("work begins in the next session", 20, begun.recv()).await.unwrap();
    assert!(again.was_valid);
}

async fn a_handler_and_a_run_end_at_their_own_deadlines(cx: Context) {
    let node = cx.node("node").await;
    let guard = node.mutex("deploy").unwrap().acquire().await.unwrap();
    let (sender, mut begun) = tokio::sync::mpsc::unbounded_channel();
    Endless(sender).as_item_and_job(&node, cx.ttl()).await;
    let handler = cx.within("work begins", 20, begun.recv()).await.unwrap();
    let run = cx.within("work begins", 20, begun.recv()).await.unwrap();

    let blocked = block_io_thread(&node).await;
    for Begun { grant, dropped, .. } in [handler, run] {
        cx.within(&format!("the work of {grant:?} is dropped"), 20, dropped).await.unwrap_err();
    }
    assert!(guard.is_valid(), "the work must not wait for the end of the session");

    drop(blocked);
    let items = node.work_set::<u32>("items").unwrap();
    cx.until("the item has failed", 20, async || items.get("one").await.unwrap().unwrap().failures() > 0)
        .await;
}
