//! Claims on a store that loses single items, and in a session that has run out.

use std::sync::Arc;
use std::time::Duration;

use crate::memory::MemoryBackend;
use crate::testing::model_test::Manual;
use crate::{Coordinator, LossReason, Standing};

#[test]
fn a_claim_whose_item_is_lost_ends_before_the_item_can_be_claimed_again() {
    // More than one request can check.
    const ITEMS: usize = 250;
    const HOLD: Duration = Duration::from_secs(10);
    let (runtime, memory) = (Manual::default(), MemoryBackend::new());
    let builder = Coordinator::builder(Arc::new(memory.clone())).node("a");
    let node = runtime.block_on(builder.runtime(Arc::new(runtime.clone())).connect()).unwrap();
    let work = node.work_set::<u32>("hooks").unwrap();
    let mut claims = Vec::new();
    for id in 0..ITEMS {
        assert!(runtime.block_on(work.add(&id.to_string(), &7)).unwrap().is_new());
    }
    while claims.len() < ITEMS {
        claims.extend(runtime.block_on(work.claim(ITEMS)).unwrap());
    }

    let lost = [claims[0].id(), claims[1].id(), claims[ITEMS - 1].id()];
    let keys = lost.map(|id| format!("work/hooks/item/{id}"));
    assert_eq!(memory.faults().lose("default", HOLD, |entry| keys.contains(&entry.key().to_string())), 3);
    runtime.advance(HOLD / 2);
    for claim in &claims {
        let is_lost = claim.standing() == Standing::Lost(LossReason::Forgotten);
        assert_eq!(is_lost, lost.contains(&claim.id()), "item {}", claim.id());
    }

    runtime.advance(HOLD);
    assert!(runtime.block_on(work.add(lost[0], &7)).unwrap().is_new());
    let again = runtime.block_on(work.next(ITEMS)).unwrap();
    assert_eq!(again.iter().map(|claim| claim.id()).collect::<Vec<_>>(), [lost[0]]);
    assert!(runtime.block_on(claims[2].complete(&())).unwrap().is_applied());
}

#[test]
fn an_empty_answer_reaches_its_caller_before_the_end_of_the_session_is_handled() {
    let runtime = Manual::default();
    let builder = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a");
    let node = runtime.block_on(builder.runtime(Arc::new(runtime.clone())).connect()).unwrap();
    let work = node.work_set::<u32>("hooks").unwrap();
    runtime.advance(Duration::from_millis(100));
    // A drained node answers without a request.
    let shared = work.engine.shared();
    let (life, mut commands) = (shared.life().unwrap(), shared.commands());
    commands.is_drained = true;
    shared.set_commands(life.epoch(), commands);
    life.end(LossReason::Expired);
    assert!(runtime.block_on(work.claim(1)).unwrap().is_empty());
}
