//! Carries the deliveries of the slots to their callers.

use std::sync::Arc;

use super::Slot;
use super::state::{Delivery, Request, State};
use crate::defects::Part;
use crate::engine::{Callers, Driver, Engine, Grants};
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason};

/// The callers of the slots of one name.
#[derive(Default)]
pub(super) struct SlotCallers {
    /// A caller that does not wait gets `None` if no slot is free.
    pub(super) takes: Callers<Option<Slot>>,
    pub(super) releases: Callers<()>,
    pub(super) grants: Grants,
}

impl Driver for State {
    type Callers = SlotCallers;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let callers = &engine.callers;
        let shared = engine.shared();
        match delivery {
            Delivery::Taken { want, ordinal, number, stamp } => {
                let Some(life) = life.filter(|life| life.is_valid()) else {
                    return engine.request(Request::Undelivered { want, number });
                };
                let grant = Grant::new("slot", engine.name().clone(), stamp, Arc::clone(life))
                    .covering(|| Part::Named(ordinal.to_string()));
                callers.grants.insert(shared, number, &grant);
                let slot = Slot { engine: Arc::clone(engine), ordinal, number, grant, is_released: false };
                callers.takes.answer(want.caller, Ok(Some(slot)));
            }
            Delivery::Nothing { caller } => callers.takes.answer(caller, Ok(None)),
            Delivery::Rejected { caller, error } => callers.takes.answer(caller, Err(error)),
            Delivery::Released { caller } => callers.releases.answer(caller, Ok(())),
            Delivery::Lost { number, reason } => callers.grants.end(shared, number, reason),
        }
    }

    fn grants(callers: &SlotCallers) -> Vec<(u64, Grant)> {
        callers.grants.all()
    }

    fn give_up(engine: &Arc<Engine<Self>>, number: u64, _: Option<Successor>) {
        engine.callers.grants.end(engine.shared(), number, LossReason::Requested);
    }
}
