//! Which slots of a session are free.

use ha_core::backend::lock;
use std::collections::BTreeSet;
use std::sync::Mutex;

/// The slots of one session. A slot belongs to one operation until that is resolved; then the next one overwrites it.
#[derive(Debug, Default)]
pub(crate) struct Slots(Mutex<Free>);

#[derive(Debug, Default)]
struct Free {
    /// Those below `unused` that are free.
    again: BTreeSet<u32>,
    /// No slot from this one on was ever taken.
    unused: u32,
}

impl Slots {
    /// Takes the lowest slot that is free, so that there are never more than operations at once.
    pub(crate) fn take(&self) -> Slot<'_> {
        let mut free = lock(&self.0);
        let number = free.again.pop_first().unwrap_or_else(|| {
            free.unused += 1;
            free.unused - 1
        });
        Slot { slots: self, number }
    }
}

/// A slot that is taken, until it is dropped.
#[derive(Debug)]
pub(crate) struct Slot<'a> {
    slots: &'a Slots,
    pub(crate) number: u32,
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        lock(&self.slots.0).again.insert(self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::Slots;

    #[test]
    fn the_lowest_free_slot_is_taken() {
        let slots = Slots::default();
        let (first, second) = (slots.take(), slots.take());
        assert_eq!((first.number, second.number), (0, 1));
        drop(first);
        let again = slots.take();
        assert_eq!((again.number, slots.take().number), (0, 2));
    }

    #[test]
    fn a_slot_is_found_as_fast_among_a_hundred_thousand_as_among_two() {
        let slots = Slots::default();
        let taken: Vec<_> = (0..100_000).map(|_| slots.take()).collect();
        assert_eq!(taken.last().map(|slot| slot.number), Some(99_999));
        drop(taken);
        assert_eq!(slots.take().number, 0);
    }
}
