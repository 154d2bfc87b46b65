//! Creates and checks the record of a crash in a dump, and the entry of a live neighbour.
//!
//! The dumps before 43b8afe9 have neither.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use ha_core::election::TermEnd;
use ha_core::inspect::{Crash, Neighbour};
use ha_core::runtime::{Process, Processes};
use ha_core::spi::Backend;
use ha_core::{Coordinator, CoordinatorBuilder};

use super::terms::{lead, terms};
use super::{LONG, builder, until};

const CGROUP: &str = "/system.slice/billing.service";

/// The process ids of the node `helper`, and of the process that it serves.
const HELPER: u32 = 20;
const SERVED: u32 = 21;

/// Lets the leader of `billing` crash. The node `helper` reports that, and `one` leads next. Both
/// stay until the result is dropped.
pub(super) async fn play(one: &Coordinator, backends: [Arc<dyn Backend>; 2]) -> impl Any + Send + use<> {
    let [of_crashed, of_helper] = backends;
    let crashed = on_host(of_crashed, "crashed", 10).crash_detection().connect().await.unwrap();
    let helper = on_host(of_helper, "helper", HELPER).on_behalf_of(SERVED).crash_detection();
    let helper = helper.connect().await.unwrap();
    for node in [&crashed, &helper] {
        until("the neighbour has joined", async || neighbours(node).await.len() == 1).await;
    }
    let lost = lead(&crashed, "billing").await;
    assert_eq!(helper.report_crashes(|_| true).await.unwrap().len(), 1);
    // Unlike a dead process, the node would open a new session.
    drop(crashed.shutdown(Duration::ZERO).await);
    let leadership = lead(one, "billing").await;
    drop(lost);
    (helper, leadership)
}

/// Finds `helper` from its own host, and ends its session. Call it while that session is alive.
pub(super) async fn judge_while_held(today: &Coordinator, backend: Arc<dyn Backend>) {
    has_ended_the_first_term(today).await;
    let supervisor = on_host(backend, "supervisor", 30).connect().await.unwrap();
    let [helper] = <[Neighbour; 1]>::try_from(neighbours(&supervisor).await).unwrap();
    assert_eq!((&*helper.node, helper.cgroup.as_deref()), ("helper", Some(CGROUP)));
    assert_eq!((helper.process, helper.on_behalf_of), (Pid(HELPER).process(), Some(Pid(SERVED).process())));

    assert_eq!(supervisor.report_crashes(|_| true).await.unwrap().len(), 1);
    until("the session of the helper has ended", async || neighbours(&supervisor).await.is_empty()).await;
    let nodes: Vec<_> = crashes(today).await.into_iter().map(|crash| crash.node).collect();
    assert_eq!(nodes, ["helper", "crashed"]);
    supervisor.shutdown(LONG).await.unwrap();
}

/// Begins a new term. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let _leadership = lead(today, "billing").await;
    has_ended_the_first_term(today).await;
}

/// Asserts that the oldest crash belongs to the first term of `billing`, and to no other.
async fn has_ended_the_first_term(today: &Coordinator) {
    let Some(crash) = crashes(today).await.pop() else { panic!("the record of the crash is lost") };
    assert_eq!((&*crash.node, &*crash.reported_by), ("crashed", "helper"));
    let mut terms = terms(today, "billing").await;
    let first = terms.pop().unwrap();
    assert_eq!((first.end, first.crash), (TermEnd::Vanished, Some(crash)));
    assert!(terms.iter().all(|term| term.crash.is_none()), "{terms:?}");
}

async fn crashes(node: &Coordinator) -> Vec<Crash> {
    node.inspect().crashes().await.unwrap().found
}

pub(super) async fn neighbours(node: &Coordinator) -> Vec<Neighbour> {
    let mut found = Vec::new();
    let is_dead = |neighbour: &Neighbour| {
        found.push(neighbour.clone());
        false
    };
    node.report_crashes(is_dead).await.unwrap();
    found
}

fn on_host(backend: Arc<dyn Backend>, node: &str, pid: u32) -> CoordinatorBuilder {
    builder(backend, node).processes(Arc::new(Pid(pid)))
}

/// A process on a simulated host, which is the same wherever the dump is written or read.
#[derive(Debug)]
struct Pid(u32);

impl Processes for Pid {
    fn process(&self) -> Process {
        Process::unknown().in_boot("boot", "pid:[2]").with_pid(self.0, 100)
    }

    fn is_gone(&self, _: &Process) -> bool {
        false
    }

    fn find(&self, pid: u32) -> Option<Process> {
        Some(Self(pid).process())
    }

    fn cgroup(&self) -> Option<String> {
        Some(CGROUP.to_owned())
    }
}
