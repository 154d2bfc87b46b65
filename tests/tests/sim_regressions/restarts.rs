//! A rate of one use in an hour, and processes that each live for five minutes.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ha_conformance::sim::{Clock, World};
use ha_core::Coordinator;
use ha_core::memory::MemoryBackend;
use ha_core::rate::Rate;
use ha_core::work_set::Item;

const LIFE: Duration = Duration::from_secs(5 * 60 + 10);

/// One process, which counts its uses.
struct Process {
    world: Arc<World>,
    node: Coordinator,
    uses: Arc<AtomicUsize>,
}

fn rate() -> Rate {
    "1/h".parse().unwrap()
}

/// Runs `program` in one process after the other. Returns the uses after 11 and after 20 of them.
fn uses_of(program: fn(Process) -> Pin<Box<dyn Future<Output = ()> + Send>>) -> [usize; 2] {
    let (world, memory, uses) = (World::new(1), MemoryBackend::new(), Arc::<AtomicUsize>::default());
    let mut counts = Vec::new();
    for number in 0..20 {
        let id = world.add_node(Clock::default());
        let builder = Coordinator::builder(Arc::new(memory.clone())).runtime(world.runtime(id));
        let (inner, uses_of_process) = (Arc::clone(&world), Arc::clone(&uses));
        let life = async move {
            let node = builder.node(format!("n{number}")).ttl(LIFE).connect().await.unwrap();
            let end = inner.sleep(LIFE);
            let process = Process { world: Arc::clone(&inner), node: node.clone(), uses: uses_of_process };
            tokio::select! {
                biased;
                () = end => node.shutdown(Duration::from_secs(1)).await.unwrap(),
                () = program(process) => {}
            }
        };
        world.spawn(id, Box::pin(life));
        world.run_until(world.now() + u64::try_from((LIFE + Duration::from_secs(5)).as_nanos()).unwrap());
        counts.push(uses.load(Ordering::Relaxed));
    }
    world.end();
    [counts[10], counts[19]]
}

#[test]
fn callers_that_wait_get_room_again() {
    let uses = uses_of(|Process { node, uses, .. }| {
        Box::pin(async move {
            let limit = node.rate_limit("mails", rate()).unwrap();
            while limit.acquire().await.is_ok() {
                uses.fetch_add(1, Ordering::Relaxed);
            }
        })
    });
    assert_eq!(uses, [1, 2]);
}

#[test]
fn callers_that_try_get_room_again() {
    let uses = uses_of(|Process { world, node, uses }| {
        Box::pin(async move {
            let limit = node.rate_limit("mails", rate()).unwrap();
            while let Ok(is_allowed) = limit.try_acquire().await {
                uses.fetch_add(is_allowed.into(), Ordering::Relaxed);
                world.sleep(Duration::from_secs(10)).await;
            }
        })
    });
    assert_eq!(uses, [1, 2]);
}

#[test]
fn workers_get_room_again() {
    let uses = uses_of(|Process { node, uses, .. }| {
        Box::pin(async move {
            let work = node.work_set::<u8>("mails").unwrap();
            work.set_rate_limit(Some(rate())).await.unwrap();
            work.add_all(["a", "b", "c"].map(|id| Item::new(id, 0))).await.unwrap();
            work.run_with(1, (), |(), _| async { Ok(uses.fetch_add(1, Ordering::Relaxed)) }).await.unwrap();
        })
    });
    assert_eq!(uses, [1, 2]);
}
