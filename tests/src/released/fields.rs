//! Creates and checks two optional fields of older records: since when a key is interrupted, and
//! which start of its unit a neighbour belongs to.
//!
//! The dumps before 9db3a6d2 have neither.

use std::any::Any;
use std::sync::Arc;

use ha_core::runtime::{Process, Processes};
use ha_core::spi::Backend;
use ha_core::work_set::{Item, OnDeadLetter};
use ha_core::{Coordinator, CoordinatorBuilder};

use super::attempts::next;
use super::crashes::neighbours;
use super::{LONG, builder, until};

const INVOCATION: &str = "0123456789abcdef0123456789abcdef";

/// Cancels an item that `one` runs, and starts the node `unit`. Both stay until the result is dropped.
pub(super) async fn play(one: &Coordinator, backends: [Arc<dyn Backend>; 2]) -> impl Any + Send + use<> {
    let deploys = one.work_set::<u8>("deploys").unwrap();
    deploys.ensure_keys(OnDeadLetter::Block).await.unwrap();
    deploys.add_all(["web-0", "web-1"].map(|id| Item::new(id, 0).key("web"))).await.unwrap();
    let interrupted = next(&deploys).await;
    let _cancelled = deploys.cancel("web-0").await.unwrap();

    let [of_unit, of_supervisor] = backends;
    let unit = on_host(of_unit, "unit", 10).crash_detection().connect().await.unwrap();
    let supervisor = on_host(of_supervisor, "supervisor", 20).connect().await.unwrap();
    until("the unit has joined", async || neighbours(&supervisor).await.len() == 1).await;
    supervisor.shutdown(LONG).await.unwrap();
    (interrupted, unit)
}

/// Reads both fields. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator, backend: Arc<dyn Backend>) {
    let keys = today.inspect().work_set("deploys").await.unwrap().found.unwrap().interrupted_keys;
    let found = Vec::from_iter(keys.iter().map(|it| (&*it.key, &*it.id, it.since.is_some())));
    assert_eq!(found, [("web", "web-0", true)]);

    let supervisor = on_host(backend, "supervisor", 20).connect().await.unwrap();
    let units = neighbours(&supervisor).await;
    let found = Vec::from_iter(units.iter().map(|it| (&*it.node, it.invocation.as_deref())));
    assert_eq!(found, [("unit", Some(INVOCATION))]);
    supervisor.shutdown(LONG).await.unwrap();
}

/// Runs the next item of the interrupted key. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let claim = next(&today.work_set("deploys").unwrap()).await;
    assert_eq!(claim.id(), "web-1");
    assert!(claim.complete(&()).await.unwrap().is_applied());
}

fn on_host(backend: Arc<dyn Backend>, node: &str, pid: u32) -> CoordinatorBuilder {
    builder(backend, node).processes(Arc::new(InUnit(pid)))
}

/// A process of a unit of systemd. Its simulated host is another than that of the crashes.
#[derive(Debug)]
struct InUnit(u32);

impl Processes for InUnit {
    fn process(&self) -> Process {
        Process::unknown().in_boot("boot", "pid:[3]").with_pid(self.0, 100)
    }

    fn is_gone(&self, _: &Process) -> bool {
        false
    }

    fn invocation(&self) -> Option<String> {
        Some(INVOCATION.to_owned())
    }
}
