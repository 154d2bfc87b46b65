//! Creates and checks the operator features of a dump: jobs, a drain, a pause and a virtual
//! address.
//!
//! A dump of 7cf2303 has none of them.

use std::sync::Arc;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::job::{Job, Run, Schedule};
use ha_core::spi::Backend;
use ha_core::steer::{Action, Answer};
use ha_core::work_set::WorkSet;

use super::{LONG, Stored, connect, until};
use crate::InTime;

/// An interval so long that it has not ended when a dump is read.
pub(super) const AGES: Duration = Duration::from_secs(1 << 40);

/// The collection, name and value of the entry in which `hactl run --vip` records its address.
const ADDRESSES: &str = "hactl-addresses";
const ADDRESS: &str = "192.0.2.100";
const ADDRESS_RECORD: &str = r#"{"node":"box-1/front","token":1007,"lifetime_ms":7000}"#;

/// Creates all of them. The job `report` runs until the result is dropped.
pub(super) async fn play(one: &Coordinator, two: &Coordinator) -> Run {
    let backup = job(two, "backup", AGES).begin_if_due().await.unwrap().unwrap();
    backup.finish().await.unwrap();
    assert_eq!(one.steer().even_if_absent().drain("box-4").await.unwrap(), Answer::Done);
    assert!(mails(one).add("welcome", &17).await.unwrap().is_new());
    assert_eq!(two.steer().pause("mails").await.unwrap(), Answer::Done);
    assert!(
        one.store().collection(ADDRESSES).unwrap().create(ADDRESS, ADDRESS_RECORD).await.unwrap().is_done()
    );
    job(one, "report", AGES).begin_if_due().await.unwrap().unwrap()
}

/// Whether a dump has the operator features.
pub(super) fn are_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "_ha/wishes")
}

/// Checks them through `today`. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator, backend: Arc<dyn Backend>) {
    let commands = today.inspect().commands().await.unwrap().found;
    let mut commands: Vec<_> = commands.iter().map(|it| (&*it.name, &it.action, &*it.by)).collect();
    commands.sort_by_key(|(name, ..)| *name);
    assert_eq!(commands, [("box-4", &Action::Drain, "box-1"), ("mails", &Action::Pause, "box-2")]);
    no_job_runs_again(today).await;
    the_drain_holds_until_it_is_lifted(today, backend).await;
    the_pause_holds_until_it_is_lifted(today).await;

    let address = today.store().collection(ADDRESSES).unwrap().get(ADDRESS).await.unwrap().unwrap();
    assert_eq!(address.value().to_vec(), ADDRESS_RECORD.as_bytes());
}

async fn no_job_runs_again(today: &Coordinator) {
    for (name, node, is_finished) in [("backup", "box-2", true), ("report", "box-1", false)] {
        assert!(job(today, name, AGES).begin_if_due().await.unwrap().is_none(), "{name} runs again");
        let soon = job(today, name, Duration::from_secs(1));
        let next = tokio::time::timeout(LONG, soon.next()).await.in_time().unwrap();
        let previous = next.previous().unwrap();
        assert_eq!((&*previous.node, previous.finished.is_some()), (node, is_finished), "{name}");
        assert!(previous.token < next.token() && previous.due < next.due(), "{previous:?}");
        next.finish().await.unwrap();
    }
}

async fn the_drain_holds_until_it_is_lifted(today: &Coordinator, backend: Arc<dyn Backend>) {
    let drained = connect(backend, "box-4/api").await;
    let slots = drained.slots("spare", 1).unwrap();
    assert!(slots.try_acquire().await.unwrap().is_none() && drained.health().drained);
    assert_eq!(today.steer().undrain("box-4").await.unwrap(), Answer::Done);
    until("the node takes a slot", async || slots.try_acquire().await.unwrap().is_some()).await;
    drained.shutdown(LONG).await.unwrap();
}

async fn the_pause_holds_until_it_is_lifted(today: &Coordinator) {
    let mails = mails(today);
    assert!(mails.claim(1).await.unwrap().is_empty(), "an item of a paused work-set is claimed");
    assert_eq!(today.steer().resume("mails").await.unwrap(), Answer::Done);
    let claim = tokio::time::timeout(LONG, mails.next(1)).await.in_time().unwrap().remove(0);
    assert_eq!(claim.id(), "welcome");
    assert!(claim.complete(&()).await.unwrap().is_applied());
}

pub(super) fn job(node: &Coordinator, name: &str, interval: Duration) -> Job {
    node.job(name, Schedule::every(interval).unwrap()).unwrap()
}

fn mails(node: &Coordinator) -> WorkSet<u8> {
    node.work_set("mails").unwrap()
}
