//! Creates and checks the semaphores whose number of permits was set.
//!
//! | semaphore | its callers pass | was set to | holders |
//! |---|---|---|---|
//! | `executions` | 2 | 5, and then 4 | `box-1` with three permits, and `box-2` with two |
//! | `uploads` | 1 | 7 | none |

use std::any::Any;

use ha_core::Coordinator;
use ha_core::inspect::LockKind;
use ha_core::lock::Semaphore;
use ha_core::steer::Answer;

use super::{LONG, Stored};
use crate::InTime;

/// Sets the numbers. The permits are held until the result is dropped.
pub(super) async fn play(one: &Coordinator, two: &Coordinator) -> impl Any + Send + use<> {
    set(one, "uploads", 7).await;
    set(one, "executions", 5).await;
    let of_one = executions(one).acquire_many(3).await.unwrap();
    let of_two = executions(two).acquire_many(2).await.unwrap();
    set(one, "executions", 4).await;
    [of_one, of_two]
}

/// Whether a dump has such numbers, and with them all else that 22cda738 has added.
pub(super) fn are_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "lock/uploads/record")
}

/// Checks that the lower number has taken no permit away. Call it while the sessions of the dump
/// are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let info = today.inspect().lock("executions").await.unwrap().found.unwrap();
    assert_eq!((info.kind, info.permits_are_set), (LockKind::Semaphore(4), true));
    let holders = Vec::from_iter(info.holders.iter().map(|entry| &*entry.holder.node));
    assert_eq!(holders, ["box-1", "box-2"]);
    assert!(executions(today).try_acquire().await.unwrap().is_none());
}

/// Takes more permits than the callers pass. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    for (semaphore, permits) in [(executions(today), 4), (today.semaphore("uploads", 1).unwrap(), 7)] {
        let all = semaphore.acquire_many_timeout(permits, LONG).await.in_time();
        assert!(semaphore.try_acquire().await.unwrap().is_none(), "there are more than {permits} permits");
        all.release().await.unwrap();
    }
}

async fn set(node: &Coordinator, semaphore: &str, permits: u32) {
    assert_eq!(node.steer().set_permits(semaphore, permits).await.unwrap(), Answer::Done);
}

fn executions(node: &Coordinator) -> Semaphore {
    node.semaphore("executions", 2).unwrap()
}
