//! The items of one key that have a turn, if that key may have several.
//!
//! A key with the limit 1 needs no stored window: its one turn says where the queue continues. Otherwise
//! the window says that, and it has a *slot* for each item that has got a turn and has not ended.
//! [`state::keyed`](super::state) has the protocol.

use bytes::Bytes;

use super::lists::{read_ids, write_ids};
use super::record::FORMAT;
use crate::codec::{Reader, Writer};
use crate::defects::{Bug, planted};
use crate::names::Name;

/// The value of an entry in `window`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Window {
    /// The first position whose item has never had a turn.
    pub(super) next: u64,
    /// In the order of their positions.
    pub(super) slots: Vec<Slot>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Slot {
    pub(super) position: u64,
    pub(super) state: SlotState,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SlotState {
    /// The item has a turn, and may not have been claimed yet. No later item gets one before that.
    Listed,
    /// The item has been claimed.
    Started,
    /// The item with this id has given its turn back, and gets the next one.
    Withdrawn(Name),
}

impl Window {
    /// The window of a key without a stored one, while the item at `position` has its only turn.
    pub(super) fn of_one(position: u64) -> Self {
        Self { next: position.saturating_add(1), slots: vec![Slot { position, state: SlotState::Listed }] }
    }

    /// Whether the item with the only turn says as much as this window.
    pub(super) fn is_plain(&self) -> bool {
        *self == Self::of_one(self.next.saturating_sub(1))
    }

    /// How many items have a turn.
    pub(super) fn turns(&self) -> u32 {
        let count = self.slots.len() - self.withdrawn().count();
        let count = if planted(Bug::KeyLimitExceeded) { count / 2 } else { count };
        u32::try_from(count).unwrap_or(u32::MAX)
    }

    /// The items that have given their turns back, with their positions.
    pub(super) fn withdrawn(&self) -> impl Iterator<Item = (u64, &Name)> {
        self.slots.iter().filter_map(|slot| match &slot.state {
            SlotState::Withdrawn(id) => Some((slot.position, id)),
            SlotState::Listed | SlotState::Started => None,
        })
    }

    /// How many items can get a turn now under `limit`.
    pub(super) fn room(&self, limit: u32) -> usize {
        let next = self.withdrawn().next().map_or(self.next, |(position, _)| position);
        let is_unclaimed = |slot: &Slot| slot.position < next && slot.state == SlotState::Listed;
        if self.slots.iter().any(is_unclaimed) && !planted(Bug::TurnBeforeStart) {
            return 0;
        }
        limit.saturating_sub(self.turns()) as usize
    }

    /// Gives a turn to the item at `position`, which is withdrawn or the next one.
    pub(super) fn admit(&mut self, position: u64) {
        self.end(position);
        let at = self.slots.partition_point(|slot| slot.position < position);
        self.slots.insert(at, Slot { position, state: SlotState::Listed });
    }

    /// Notes that the item at `position` was claimed. A claim takes the first ids of a list, so the earlier
    /// items were claimed too.
    pub(super) fn start(&mut self, position: u64) {
        for slot in self.slots.iter_mut().filter(|slot| slot.position <= position) {
            if slot.state == SlotState::Listed {
                slot.state = SlotState::Started;
            }
        }
    }

    pub(super) fn withdraw(&mut self, position: u64, id: &Name) {
        if let Some(slot) = self.slots.iter_mut().find(|slot| slot.position == position) {
            slot.state = SlotState::Withdrawn(id.clone());
        }
    }

    pub(super) fn end(&mut self, position: u64) {
        self.slots.retain(|slot| slot.position != position);
    }

    /// Each slot is its position, whether it has started, and a list of no id or one.
    pub(super) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        writer.number(self.next);
        for Slot { position, state } in &self.slots {
            writer.number(*position);
            writer.number(u64::from(*state == SlotState::Started));
            let ids = if let SlotState::Withdrawn(id) = state { std::slice::from_ref(id) } else { &[] };
            write_ids(&mut writer, ids);
        }
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        if reader.number()? != u64::from(FORMAT) {
            return None;
        }
        let mut window = Self { next: reader.number()?, slots: Vec::new() };
        while !reader.is_empty() {
            let position = reader.number()?;
            let listed = if reader.number()? == 1 { SlotState::Started } else { SlotState::Listed };
            let state = read_ids(&mut reader)?.pop().map_or(listed, SlotState::Withdrawn);
            window.slots.push(Slot { position, state });
        }
        Some(window)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_further_item_gets_a_turn_once_the_earlier_ones_are_claimed() {
        let mut window = Window::of_one(4);
        assert_eq!(window.room(3), 0);
        window.start(4);
        assert_eq!(window.room(3), 2);
        window.admit(5);
        window.admit(6);
        window.next = 7;
        window.end(4);
        assert_eq!(window.room(3), 0);
        window.start(6);
        assert_eq!([0, 2, 3].map(|limit| window.room(limit)), [0, 0, 1]);
    }

    #[test]
    fn a_withdrawn_item_waits_for_the_later_ones_that_run() {
        let mut window = Window::of_one(4);
        window.admit(5);
        window.start(5);
        window.withdraw(4, &Name::internal("a"));
        assert_eq!([1, 2].map(|limit| window.room(limit)), [0, 1]);
        assert_eq!(Window::decode(&window.encode()), Some(window));
    }
}
