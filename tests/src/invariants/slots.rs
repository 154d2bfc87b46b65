//! The invariants of slots, S1 and S2.
//!
//! A call names all slots and a grant names one, so a caller waits for every slot at once.

use super::bounds::Bounds;
use super::index::Index;
use super::violation::Finding;
use super::{Invariant, rules};
use crate::history::Recipe;

pub(super) const S1_ONE_HOLDER: Invariant = Invariant {
    id: "S1",
    name: "ONE_HOLDER",
    sentence: "at most one process holds a slot at any instant, with a larger token than every earlier \
               one; a slot that was given up or lost does not become valid again, and a loss is noticed \
               within the bound",
    guarantees: "R1, R2, R3, R4, G210, G212",
    judge: one_holder,
};

fn one_holder(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::tokens_grow(index, Recipe::Slot)?;
    if bounds.exclusive_in_time {
        rules::grants_do_not_overlap(index, Recipe::Slot)?;
    }
    rules::ended_grants_stay_ended(index, Recipe::Slot)?;
    rules::calls_are_granted_once(index, Recipe::Slot)?;
    rules::no_grant_after_giving_up(index, Recipe::Slot)?;
    rules::losses_are_noticed(index, bounds, Recipe::Slot)
}

pub(super) const S2_FREE_SLOTS_ARE_TAKEN: Invariant = Invariant {
    id: "S2",
    name: "FREE_SLOTS_ARE_TAKEN",
    sentence: "after the last disturbance a free slot is given within the bound to a healthy process \
               that wants one, if it was ever held",
    guarantees: "R7, R9, R10, G210, G212",
    judge: free_slots_are_taken,
};

fn free_slots_are_taken(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    for slots in rules::objects(index, Recipe::Slot).filter(|object| !object.calls.is_empty()) {
        for slot in index.holding.parts(slots) {
            let what = rules::title(slot);
            let waiting = rules::Waiting { what: &what, callers: slots, shown: None };
            let mut free_from = calm;
            for grant in index.grants_of(slot) {
                rules::no_long_wait(index, bounds, &waiting, free_from, grant.granted.at)?;
                free_from = free_from.max(grant.until);
            }
            rules::no_long_wait(index, bounds, &waiting, free_from, index.end())?;
        }
    }
    Ok(())
}
