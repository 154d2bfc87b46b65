//! A watch that the server still has and nobody needs, until the next one that needs it.

use std::collections::VecDeque;

use crate::client::{Event, KeyRange};
use crate::late::Unsynced;

/// A watch of a single entry that nobody needs.
#[derive(Debug)]
pub(crate) struct IdleWatch {
    pub(crate) wire_id: i64,
    pub(crate) unsynced: Option<Unsynced>,
    pub(crate) range: KeyRange,
    /// What it told up to this revision is not remembered.
    pub(crate) floor: u64,
    /// The latest that it told since: whoever needs it next may know an older state.
    pub(crate) latest: VecDeque<Event>,
}

impl IdleWatch {
    /// What a session does in two turns.
    const LATEST: usize = 8;

    /// The watch told this.
    pub(crate) fn events(&mut self, events: Vec<Event>) {
        self.unsynced = None;
        self.latest.extend(events);
        let surplus = self.latest.len().saturating_sub(Self::LATEST);
        let forgotten = self.latest.drain(..surplus).map(|event| event.modified());
        self.floor = forgotten.fold(self.floor, u64::max);
    }
}

#[cfg(test)]
mod tests {
    use super::IdleWatch;
    use crate::client::{Event, KeyRange};
    use std::collections::VecDeque;

    #[test]
    fn whoever_needs_the_watch_next_reads_what_it_does_not_remember() {
        let range = KeyRange::one(b"a".to_vec());
        let mut idle = IdleWatch { wire_id: 2, unsynced: None, range, floor: 5, latest: VecDeque::new() };
        let told = |modified| vec![Event::Deleted { key: b"a".to_vec(), modified }];
        (6..6 + IdleWatch::LATEST as u64).for_each(|modified| idle.events(told(modified)));
        assert_eq!((idle.floor, idle.latest.len()), (5, IdleWatch::LATEST), "nothing is forgotten yet");
        idle.events(told(20));
        assert_eq!((idle.floor, idle.latest.len()), (6, IdleWatch::LATEST));
    }
}
