//! Gives the turns that this process has passed on to the next items of their keys.

use std::collections::{BTreeSet, VecDeque};

use super::turns::{TurnList, Turns};
use super::writes::Tails;
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::{Key, Name};
use crate::spi::{Committed, Conflict, Entry, Listing, Page, Stamp, Txn};
use crate::work_set::queues::{InQueue, PAGE, Place, Queues, Tail, Turn};
use crate::work_set::record::{Counted, Record, Stage};
use crate::work_set::state::shared::txn::{Draft, Items, Position, found_items, millis, read_items};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Reply, pop_if};

/// Moves the turns of [`Turns`] on. A batch reads the tails, then the pages if a queue is long,
/// then the next items, and writes. Other parts send in between, so the next batch grows meanwhile.
#[derive(Debug, Default)]
pub(crate) struct Sequencer {
    batch: Option<Batch>,
    /// Each conflict halves the next batch, so that a busy producer cannot defeat all of them.
    conflicts: u32,
    /// Whether the last batch has skipped positions. The next one reads further ahead.
    has_skipped: bool,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the tail of each turn.
    ReadTails,
    /// Reads the pages of the turns that are before their tails.
    ReadPages,
    /// Reads the items at the next positions.
    ReadItems,
    /// Replaces the lists of the batch by what their turns lead to.
    Write(OwnWrites),
}

#[derive(Debug)]
struct Batch {
    lists: Vec<TurnList>,
    /// How many of their turns are moved on. The others go into a new list.
    width: usize,
    /// One element for each of those, once the queues are read.
    ahead: Option<Vec<Ahead>>,
    items: Option<Items>,
}

/// What a queue has at the position of a turn.
#[derive(Debug)]
enum Ahead {
    /// These ids follow, in this page or tail.
    Ids { entry: Stamp, ids: Vec<Name> },
    /// The queue ends with this tail.
    End(Stamp),
    /// The position is in this page, which is still to be read.
    Unread(Key),
    /// The page is not there, although the tail is behind it.
    NoPage(Key),
    /// The queue was deleted by hand.
    NoTail,
}

impl Sequencer {
    /// Whether turns wait for this process.
    pub(crate) fn has_work(&self, turns: &Turns) -> bool {
        self.batch.is_some() || !turns.lists.is_empty()
    }

    pub(crate) fn next_request(&mut self, core: &mut Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        if self.batch.is_none() {
            let width = core.limits.items >> self.conflicts;
            self.batch = Batch::take(&mut core.turns.lists, width.max(1), core.limits.batch);
        }
        let batch = self.batch.as_ref()?;
        let queues = core.layout.queues()?;
        let Some(ahead) = &batch.ahead else {
            let keys = batch.turns().take(batch.width).map(|turn| &turn.key);
            return Some((Step::ReadTails, Tails::read(Txn::new(), &core.layout, keys)));
        };
        let mut pages = ahead.iter().filter_map(Ahead::unread_page).peekable();
        if pages.peek().is_some() {
            let read =
                |txn: Txn, page: &Key| txn.read_back(queues.pages.clone(), Page::only(page.name().clone()));
            return Some((Step::ReadPages, pages.fold(Txn::new(), read)));
        }
        if batch.items.is_none() && ahead.iter().any(|it| !it.ids().is_empty()) {
            return Some((
                Step::ReadItems,
                read_items(Txn::new(), &core.layout, ahead.iter().flat_map(Ahead::ids)),
            ));
        }
        let mut draft = core.draft(context)?;
        self.has_skipped = batch.write(&mut draft, queues, millis(context.wall));
        let (txn, own) = draft.finish();
        Some((Step::Write(own), txn))
    }

    pub(crate) fn on_reply(&mut self, step: Step, reply: Reply, core: &mut Core) {
        let Some(mut batch) = self.batch.take() else { return };
        match (step, reply) {
            (Step::ReadTails | Step::ReadPages, Reply::Committed(committed)) => {
                let depth = if self.has_skipped { (core.limits.items / batch.width).max(1) } else { 1 };
                batch.ahead = core.layout.queues().map(|queues| batch.find_ahead(committed, queues, depth));
                self.batch = Some(batch);
            }
            (Step::ReadItems, Reply::Committed(committed)) => {
                batch.items = Some(found_items(committed));
                self.batch = Some(batch);
            }
            (Step::Write(own), Reply::Committed(committed)) => {
                // A sweep may have found the lists of the batch again.
                core.turns
                    .lists
                    .retain(|list| !batch.lists.iter().any(|it| it.stamp.key() == list.stamp.key()));
                core.on_written(&own, &committed);
                self.conflicts = self.conflicts.saturating_sub(1);
            }
            (_, Reply::Conflict(conflict)) => self.on_conflict(batch, &conflict, &mut core.turns),
            // A sweep follows, and finds the lists that are still stored.
            (_, Reply::Failed(_) | Reply::Stale | Reply::SessionLost) => {}
        }
    }

    /// A producer or an edit was faster, or another worker has taken a list over.
    fn on_conflict(&mut self, batch: Batch, conflict: &Conflict, turns: &mut Turns) {
        let is_gone = |list: &TurnList| conflict.keys.contains(list.stamp.key());
        if !batch.lists.iter().any(is_gone) {
            self.conflicts = (self.conflicts + 1).min(8);
        }
        for list in batch.lists.into_iter().rev().filter(|list| !is_gone(list)) {
            turns.lists.push_front(list);
        }
    }
}

impl Batch {
    /// Takes the first lists, until they have `width` turns. The unused turns go into one list, so
    /// several lists have at most `most` together.
    fn take(waiting: &mut VecDeque<TurnList>, width: usize, most: usize) -> Option<Self> {
        let mut lists = Vec::<TurnList>::new();
        let mut keys = BTreeSet::new();
        // Two lists name the same key only if one of them is gone. The write shows which.
        while let Some(list) = pop_if(waiting, |list| {
            let is_repeated = lists.iter().any(|other| other.stamp.key() == list.stamp.key());
            keys.len().max(lists.len()) < width
                && (lists.is_empty() || keys.len() + list.turns.len() <= most)
                && !is_repeated
                && !list.turns.iter().any(|turn| keys.contains(&turn.key))
        }) {
            keys.extend(list.turns.iter().map(|turn| turn.key.clone()));
            lists.push(list);
        }
        let width = width.min(keys.len());
        // A list without turns needs only its deletion.
        let ahead = (width == 0).then(Vec::new);
        (!lists.is_empty()).then_some(Self { lists, width, ahead, items: None })
    }

    fn turns(&self) -> impl Iterator<Item = &Turn> {
        self.lists.iter().flat_map(|list| &list.turns)
    }

    /// Takes the tails or the pages that were read, and keeps up to `depth` ids for each turn.
    fn find_ahead(&mut self, committed: Committed, queues: &Queues, depth: usize) -> Vec<Ahead> {
        let mut entries = committed.reads.into_iter().map(|listing| Listing::into_entries(listing).pop());
        let mut known = self.ahead.take().into_iter().flatten();
        let find = |turn| {
            let missing = match known.next() {
                None => Ahead::NoTail,
                Some(Ahead::Unread(page)) => Ahead::NoPage(page),
                Some(ahead) => return ahead,
            };
            entries.next().flatten().map_or(missing, |entry| Ahead::new(turn, &entry, queues, depth))
        };
        self.turns().take(self.width).map(find).collect()
    }

    /// Moves each turn as far as the draft has room. Returns whether it has skipped a position.
    fn write(&self, draft: &mut Draft<'_>, queues: &Queues, now: u64) -> bool {
        for list in &self.lists {
            draft.delete(&list.stamp);
        }
        let no_items = Items::new();
        let mut has_skipped = false;
        let items = self.items.as_ref().unwrap_or(&no_items);
        let mut ahead = self.ahead.iter().flatten();
        for turn in self.turns() {
            let mut mover = Mover { turn: turn.clone(), draft, queues, items, now, has_skipped: false };
            let is_used = ahead.next().is_some_and(|ahead| mover.advance(ahead));
            has_skipped |= mover.has_skipped;
            if !is_used {
                let turn = mover.turn;
                draft.pass_turn(turn);
            }
        }
        has_skipped
    }
}

impl Ahead {
    /// `entry` is a tail or a page. The write checks what it concludes from them.
    fn new(turn: &Turn, entry: &Entry, queues: &Queues, depth: usize) -> Self {
        let Tail { start, ids } = Tail::decode(entry.value()).unwrap_or_default();
        let Some(passed) = turn.position.checked_sub(start) else {
            return Self::Unread(queues.page(&turn.key, turn.position));
        };
        let passed = usize::try_from(passed).unwrap_or(usize::MAX);
        let ids: Vec<Name> = ids.into_iter().skip(passed).take(depth).collect();
        let entry = entry.stamp().clone();
        if ids.is_empty() { Self::End(entry) } else { Self::Ids { entry, ids } }
    }

    fn ids(&self) -> &[Name] {
        match self {
            Self::Ids { ids, .. } => ids,
            Self::End(_) | Self::Unread(_) | Self::NoPage(_) | Self::NoTail => &[],
        }
    }

    fn unread_page(&self) -> Option<&Key> {
        if let Self::Unread(page) = self { Some(page) } else { None }
    }
}

/// Moves one turn along its queue.
struct Mover<'a, 'd> {
    turn: Turn,
    draft: &'a mut Draft<'d>,
    queues: &'a Queues,
    items: &'a Items,
    now: u64,
    has_skipped: bool,
}

impl Mover<'_, '_> {
    /// The steps of one position, and of the list for the remaining turns.
    const STEPS: usize = 4;

    /// Returns whether the turn is used up: an item has it, or its queue has ended.
    fn advance(&mut self, ahead: &Ahead) -> bool {
        if self.draft.steps_left() < Self::STEPS {
            return false;
        }
        match ahead {
            Ahead::Ids { entry, ids } => return self.find_next_item(entry, ids),
            Ahead::End(tail) if planted(Bug::QueueEndedUnguarded) => self.draft.delete_in_any_state(tail),
            Ahead::End(tail) => drop(self.draft.delete(tail)),
            Ahead::NoTail => self.draft.require_absent(self.queues.tails.key(self.turn.key.clone())),
            Ahead::Unread(_) => return false,
            Ahead::NoPage(page) => {
                self.draft.require_absent(page.clone());
                self.turn.position = (self.turn.position / PAGE + 1).saturating_mul(PAGE);
                return false;
            }
        }
        true
    }

    fn find_next_item(&mut self, entry: &Stamp, ids: &[Name]) -> bool {
        for id in ids {
            let Turn { key, position } = self.turn.clone();
            let item = self.items.get(id);
            let place = InQueue { key, place: Place::Waiting(position) };
            let next = item.filter(|(_, record)| record.queue.as_ref() == Some(&place));
            if let Some((stamp, record)) = next {
                let record = self.first(record, place);
                if !self.draft.fits(&record, Position::Last, Self::STEPS - 2) {
                    return false;
                }
                self.draft.update_item(stamp.clone(), Counted::Ready, &record, Position::Last);
            } else if self.draft.steps_left() < Self::STEPS {
                return false;
            } else {
                // After a rollback, another id could stand at this position.
                if !self.has_skipped {
                    self.has_skipped = true;
                    self.draft.require_unchanged(entry.clone());
                }
                self.draft.skip_item(id, item.map(|(stamp, _)| stamp));
            }
            self.turn.position = position.saturating_add(1);
            if self.turn.position.is_multiple_of(PAGE) {
                self.draft.delete(entry);
            }
            if next.is_some() {
                return true;
            }
        }
        false
    }

    /// The waiting item `record` as it is with the turn.
    fn first<'r>(&self, record: &'r Record, waiting: InQueue) -> Record<&'r [u8]> {
        let queue = Some(InQueue { place: Place::First(waiting.position()), ..waiting });
        let stage = match record.stage {
            Stage::Open { due } if due > self.now => Stage::Open { due },
            _ => Stage::Open { due: 0 },
        };
        Record { stage, queue, ..record.borrowed() }
    }
}
