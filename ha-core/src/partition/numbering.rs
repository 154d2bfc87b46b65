//! Gives each name a number, so that the records and the protocol need to know only numbers.
//!
//! The numbers are part of the assignor's [table](super::table): it reads them when its term
//! begins, and only its steps change them. Two rules keep a name from running twice:
//!
//! * A name has at most one number, and keeps it while a record has that number. So a name that is
//!   removed and added again gets a new grant only after its earlier work has ended.
//! * No name gets a number while a record has a number without a name. That is work of the set's
//!   numbered past, or an operator has deleted an entry, so it could be the work of any name.

use std::collections::BTreeMap;

use super::record::{Keys, MAX_PARTITIONS, Numbered, corrupt, encode_json};
use super::table::Placement;
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::names::Name;
use crate::spi::{Entry, Stamp, Txn};
use crate::view::View;

/// The numbers of all names, as they are once the latest step is committed.
#[derive(Clone, Debug, Default)]
pub(super) struct Numbering {
    by_name: BTreeMap<Name, Stored>,
    by_number: BTreeMap<u32, Name>,
    /// The writes of the step under way.
    given: Vec<Name>,
    freed: Vec<Stamp>,
}

#[derive(Clone, Debug)]
struct Stored {
    numbered: Numbered,
    /// `None` until its step is committed.
    stamp: Option<Stamp>,
}

/// The names that should run, with their numbers, in the order of the names.
pub(super) type Wanted = Vec<(Name, u32)>;

/// How the numbers compare with the list of names.
#[derive(Debug, Default)]
pub(super) struct Comparison {
    pub(super) wanted: Wanted,
    /// The names without a number, each with the revision that added it.
    new: Vec<(Name, u64)>,
    /// The numbers of names that were removed, even if they were added again.
    removed: Vec<u32>,
}

impl Numbering {
    pub(super) fn load(entries: &[Entry]) -> Result<Self, Error> {
        let mut numbering = Self::default();
        let entries = if planted(Bug::NumbersForgotten) { &[] } else { entries };
        for entry in entries {
            let name = entry.key().name();
            let numbered = Numbered::decode(entry)?;
            if numbering.by_number.insert(numbered.number, name.clone()).is_some() {
                return Err(corrupt(entry));
            }
            numbering.by_name.insert(name.clone(), Stored { numbered, stamp: Some(entry.stamp().clone()) });
        }
        Ok(numbering)
    }

    pub(super) fn name_of(&self, number: u32) -> Option<&Name> {
        self.by_number.get(&number)
    }

    /// One more than the largest number.
    pub(super) fn count(&self) -> u32 {
        self.by_number.last_key_value().map_or(0, |(last, _)| last + 1)
    }

    /// Walks through both in the order of their names.
    pub(super) fn compare(&self, list: &View) -> Comparison {
        let mut found = Comparison::default();
        let mut stored = self.by_name.iter().peekable();
        for entry in list.entries() {
            let name = entry.key().name();
            let added = entry.created().as_u64();
            while let Some((_, gone)) = stored.next_if(|(other, _)| *other < name) {
                found.removed.push(gone.numbered.number);
            }
            match stored.next_if(|(other, _)| *other == name).map(|(_, it)| it.numbered) {
                Some(old) if old.added != added && !planted(Bug::RemovalMissed) => {
                    found.removed.push(old.number)
                }
                Some(Numbered { number, .. }) => found.wanted.push((name.clone(), number)),
                None => found.new.push((name.clone(), added)),
            }
        }
        found.removed.extend(stored.map(|(_, gone)| gone.numbered.number));
        found
    }

    /// Frees and gives as many numbers as the two rules and `room` allow. Returns whether any changed.
    pub(super) fn update(
        &mut self,
        found: &Comparison,
        placements: &[Option<Placement>],
        room: usize,
    ) -> bool {
        let is_held = |number: u32| placements.get(number as usize).is_some_and(Option::is_some);
        let may_free = |number: &&u32| {
            (!is_held(**number) || planted(Bug::NumberFreedEarly)) && !planted(Bug::NumberKept)
        };
        for number in found.removed.iter().filter(may_free).take(room) {
            let stored = self.by_number.remove(number).and_then(|name| self.by_name.remove(&name));
            self.freed.extend(stored.and_then(|it| it.stamp));
        }
        let is_nameless = |number: &u32| !self.by_number.contains_key(number);
        let mut held = (0..).zip(placements).filter(|(_, placement)| placement.is_some());
        if !found.new.is_empty()
            && (!held.any(|(number, _)| is_nameless(&number)) || planted(Bug::NumberFreedEarly))
        {
            let unused =
                Vec::from_iter((0..MAX_PARTITIONS).filter(is_nameless).take(room - self.freed.len()));
            for ((name, added), number) in found.new.iter().zip(unused) {
                self.by_name.insert(
                    name.clone(),
                    Stored { numbered: Numbered { number, added: *added }, stamp: None },
                );
                self.by_number.insert(number, name.clone());
                self.given.push(name.clone());
            }
        }
        !self.given.is_empty() || !self.freed.is_empty()
    }

    /// Adds the changes to the transaction of a step.
    pub(super) fn write(&mut self, mut txn: Txn, keys: &Keys) -> Txn {
        for name in &self.given {
            txn = txn.create(keys.numbers.key(name.clone()), encode_json(&self.by_name[name].numbered));
        }
        self.freed.drain(..).fold(txn, Txn::delete)
    }

    /// Takes the stamps of the entries that [`write`](Self::write) has created.
    pub(super) fn on_committed(&mut self, stamps: impl Iterator<Item = Option<Stamp>>) {
        for (name, stamp) in self.given.drain(..).zip(stamps) {
            self.by_name.entry(name).and_modify(|stored| stored.stamp = stamp);
        }
    }
}
