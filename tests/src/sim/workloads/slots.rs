//! The nodes contend for three slots, which are fewer than the nodes.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::slots::Slot;
use ha_core::{Coordinator, Error};

use crate::history::Recipe;
use crate::sim::counters::Counter;
use crate::sim::node::Node;
use crate::sim::options::Options;
use crate::sim::workload::{Collections, Workload};

const NAME: &str = "desks";
/// The names of the slots in the history.
const NAMES: [&str; 3] = ["desks/0", "desks/1", "desks/2"];

struct Slots;

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Slots)
}

#[async_trait]
impl Workload for Slots {
    fn collections(&self) -> Collections {
        &[&["slot", NAME]]
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let slots = coordinator.slots(NAME, NAMES.len() as u32)?;
        while node.goes_on_after(2_000).await {
            let tries = node.chance(300);
            let take =
                async { if tries { slots.try_acquire().await } else { slots.acquire().await.map(Some) } };
            let cancel = node.draw_cancel(Duration::from_millis(500));
            if let Some((call, slot)) = node.ask_for(Recipe::Slot, NAME, cancel, take).await {
                hold(&node, call, slot).await;
            }
        }
        Ok(())
    }
}

async fn hold(node: &Node, call: u64, slot: Slot) {
    if !slot.is_valid() {
        return node.recorder.gave_up(&node.process, call, "lost on the way");
    }
    let name = NAMES[slot.ordinal() as usize];
    let number = node.granted(call, Recipe::Slot, name, &slot);
    node.counters.add(Counter::SlotTaken);
    for _ in 0..node.below(3) {
        if !node.work_under(&slot).await {
            break;
        }
        node.write(name, &slot);
    }
    node.give_back(number, slot, Slot::release).await;
}
