//! Deletes the dead letters of items that are not dead.
//!
//! A dead item has a second entry in `dead`, its dead letter. If an operator deletes the item by
//! hand and the id is added again, that entry is an orphan. It makes the commit fail in which the
//! new item dies. The deletion requires the item to be as it was read, so a true dead letter stays.

use std::collections::BTreeSet;

use crate::names::Name;
use crate::spi::{Committed, Conflict, Page, Txn};
use crate::time::Instant;
use crate::work_set::collections::Collections;
use crate::work_set::record::Stage;
use crate::work_set::state::shared::txn::found_items;
use crate::work_set::state::{Core, Reply};

/// The ids of the dead letters that were in the way of a commit.
#[derive(Debug, Default)]
pub(crate) struct OrphanLetters(BTreeSet<Name>);

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the item and the dead letter of this id.
    Read(Name),
    /// Deletes the dead letter.
    Delete,
}

impl OrphanLetters {
    /// Notes the dead letters that the conflict of any part names.
    pub(crate) fn notice(&mut self, conflict: &Conflict, collections: &Collections) {
        let letters = conflict.keys.iter().filter(|key| *key.collection() == collections.dead);
        self.0.extend(letters.map(|key| key.name().clone()));
    }

    pub(crate) fn next_request(&mut self, collections: &Collections) -> Option<(Step, Txn)> {
        let id = self.0.pop_first()?;
        let txn = Txn::new()
            .read_back(collections.items.clone(), Page::only(id.clone()))
            .read_back(collections.dead.clone(), Page::only(id.clone()));
        Some((Step::Read(id), txn))
    }

    pub(crate) fn on_reply(step: Step, reply: Reply, core: &mut Core, now: Instant) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::Read(id), Reply::Committed(committed)) => {
                return Self::delete(id, committed, &core.collections);
            }
            (Step::Read(_), Reply::Conflict(_)) => core.back_off(now),
            // Nothing is retried here. If the orphan stays, the next conflict names it again.
            _ => {}
        }
        None
    }

    fn delete(id: Name, mut committed: Committed, collections: &Collections) -> Option<(Step, Txn)> {
        let letter = committed.reads.pop()?.into_entries().pop()?;
        let txn = match found_items(committed).remove(&id) {
            Some((_, record)) if matches!(record.stage, Stage::Dead { .. }) => return None,
            Some((stamp, _)) => Txn::new().unchanged(stamp),
            None => Txn::new().absent(collections.items.key(id)),
        };
        Some((Step::Delete, txn.delete(letter.stamp().clone())))
    }
}
