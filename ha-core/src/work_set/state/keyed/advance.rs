//! Moves the queue of one key on: applies its notices, and gives turns to as many items as it has room for.

use super::turns::{Start, Turns};
use crate::defects::{Bug, planted};
use crate::names::{Key, Name};
use crate::spi::{Entry, Stamp};
use crate::work_set::queues::{InQueue, Notice, PAGE, Place, Queues, Tail, Turn};
use crate::work_set::record::{Counted, Record, Stage};
use crate::work_set::state::shared::txn::{Draft, Items, Position};
use crate::work_set::window::Window;

/// What a batch knows about one key.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) key: Name,
    limit: u32,
    pub(super) notices: Vec<Notice>,
    pub(super) start: Option<Start>,
    /// The window as it was read.
    stored: Option<Entry>,
    /// The window after the notices. `None` if the key has none, and its only turn is elsewhere.
    window: Option<Window>,
    /// The item that has the only turn, if the window is derived from that.
    holder: Option<Stamp>,
    pub(super) ahead: Ahead,
}

/// What a queue has at the position where it continues.
#[derive(Debug)]
pub(super) enum Ahead {
    /// These items have given their turns back, and come before the queue.
    Withdrawn(Vec<(u64, Name)>),
    /// These ids follow, in this page or tail.
    Ids { entry: Stamp, ids: Vec<Name> },
    /// The queue ends with this tail.
    End(Stamp, Tail),
    /// The position is in this page, which is still to be read.
    Unread(Key),
    /// The page is not there, although the tail is behind it.
    NoPage(Key),
    /// The queue has ended, or was deleted by hand.
    NoTail,
    /// Items wait, but the key has no room for them.
    Full,
}

impl Job {
    pub(super) fn new(key: Name, limit: u32) -> Self {
        Self {
            key,
            limit,
            notices: Vec::new(),
            start: None,
            stored: None,
            window: None,
            holder: None,
            ahead: Ahead::Full,
        }
    }

    /// Takes the entries that were read, and applies the notices. `started` is the item of the start.
    pub(super) fn open_window(
        &mut self,
        stored: Option<Entry>,
        tail: Option<&Entry>,
        started: Option<Entry>,
    ) {
        let known = stored.as_ref().map(|entry| Window::decode(entry.value()).unwrap_or_default());
        self.stored = stored;
        self.window = known.or_else(|| self.window_of_only_turn(started));
        let Some(window) = &mut self.window else { return };
        // An older claim is from an earlier queue of the key, which had the same positions.
        if let Some(start) = &self.start
            && tail.is_some_and(|tail| tail.created().as_u64() <= start.token)
        {
            window.start(start.position);
        }
        for notice in &self.notices {
            match notice {
                Notice::Ended(turn) => window.end(turn.position.saturating_sub(1)),
                Notice::Withdrawn { turn, id } => window.withdraw(turn.position.saturating_sub(1), id),
                Notice::Review(_) => {}
            }
        }
    }

    /// A key without a stored window has one turn. The write requires that turn to be where it was found.
    fn window_of_only_turn(&mut self, started: Option<Entry>) -> Option<Window> {
        // Two lists have a turn of such a key only if one of them is gone. The write shows which.
        for notice in &self.notices {
            if let Notice::Ended(turn) | Notice::Withdrawn { turn, .. } = notice {
                return Some(Window::of_one(turn.position.saturating_sub(1)));
            }
        }
        let position = self.start.as_ref()?.position;
        let item = started?;
        let Record { stage, queue, .. } = Record::view(&item);
        let with_turn = InQueue { key: self.key.clone(), place: Place::Admitted { position, others: 0 } };
        if !matches!(stage, Stage::Open { .. }) || queue != Some(with_turn) {
            return None;
        }
        self.holder = Some(item.stamp().clone());
        Some(Window::of_one(position))
    }

    /// Keeps up to `depth` ids of `entry`, which is the tail or a page. The write checks what it concludes.
    pub(super) fn look_ahead(&mut self, entry: Option<Entry>, queues: &Queues, depth: usize) {
        let Some(window) = &self.window else { return };
        let Some(entry) = entry else {
            self.ahead = Ahead::NoTail;
            return;
        };
        let tail = Tail::decode(entry.value()).unwrap_or_default();
        let withdrawn = window.withdrawn().take(depth).map(|(position, id)| (position, id.clone()));
        let withdrawn = Vec::from_iter(withdrawn);
        self.ahead = if withdrawn.is_empty() && window.next >= tail.end() {
            Ahead::End(entry.stamp().clone(), tail)
        } else if self.room() == 0 {
            Ahead::Full
        } else if !withdrawn.is_empty() {
            Ahead::Withdrawn(withdrawn)
        } else if let Some(passed) = window.next.checked_sub(tail.start) {
            let ids = tail.ids.into_iter().skip(usize::try_from(passed).unwrap_or(usize::MAX));
            Ahead::Ids { entry: entry.stamp().clone(), ids: ids.take(depth).collect() }
        } else {
            Ahead::Unread(queues.page(&self.key, window.next))
        };
    }

    pub(super) fn room(&self) -> usize {
        self.window.as_ref().map_or(0, |window| window.room(self.limit))
    }

    pub(super) fn unread_page(&self) -> Option<&Key> {
        if let Ahead::Unread(page) = &self.ahead { Some(page) } else { None }
    }

    /// The items that may get a turn.
    pub(super) fn next_ids(&self) -> Vec<&Name> {
        match &self.ahead {
            Ahead::Withdrawn(items) => items.iter().map(|(_, id)| id).collect(),
            Ahead::Ids { ids, .. } => ids.iter().collect(),
            Ahead::End(..) | Ahead::Unread(_) | Ahead::NoPage(_) | Ahead::NoTail | Ahead::Full => Vec::new(),
        }
    }

    /// The steps of one position, of the list for further notices, and of the window if there may be one.
    pub(super) fn steps(&self) -> usize {
        let stays_plain = self.stored.is_none() && self.limit == 1 && self.start.is_none();
        4 + usize::from(!stays_plain) + usize::from(self.holder.is_some())
    }

    /// Has the next batch act on the start, because this one has not.
    pub(super) fn put_start_back(&self, turns: &mut Turns) {
        if let Some(start) = &self.start {
            turns.put_start(&self.key, start.clone());
        }
    }
}

/// Adds the writes of one [`Job`] to a draft.
pub(super) struct Mover<'a, 'd> {
    job: &'a Job,
    window: Window,
    draft: &'a mut Draft<'d>,
    queues: &'a Queues,
    items: &'a Items,
    now: u64,
    /// How many further items may get a turn.
    room: usize,
    /// The due time and the priority of the items that have got one. They share a list, which keeps
    /// their order.
    group: Option<(Stage, i8)>,
    has_skipped: bool,
}

impl<'a, 'd> Mover<'a, 'd> {
    /// Returns `None` if the job has nothing to write.
    pub(super) fn new(
        job: &'a Job,
        draft: &'a mut Draft<'d>,
        queues: &'a Queues,
        items: &'a Items,
        now: u64,
    ) -> Option<Self> {
        let window = job.window.clone()?;
        Some(Self {
            job,
            window,
            draft,
            queues,
            items,
            now,
            room: job.room(),
            group: None,
            has_skipped: false,
        })
    }

    /// Returns whether it has skipped a position.
    pub(super) fn run(mut self) -> bool {
        let job = self.job;
        match &job.ahead {
            Ahead::NoTail => self.end_queue(None),
            Ahead::End(tail, _) if self.window.slots.is_empty() => self.end_queue(Some(tail)),
            Ahead::End(stamp, tail) => {
                if self.room > 0 && !tail.has_room {
                    self.draft.put(
                        stamp.key(),
                        Some(stamp),
                        Tail { has_room: true, ..tail.clone() }.encode(),
                    );
                }
                self.store_window();
            }
            Ahead::Withdrawn(items) => {
                self.readmit(items);
                self.leave_rest();
            }
            Ahead::Ids { entry, ids } => {
                self.admit_next(entry, ids);
                self.leave_rest();
            }
            Ahead::NoPage(page) => {
                self.draft.require_absent(page.clone());
                self.window.next = (self.window.next / PAGE + 1).saturating_mul(PAGE);
                self.leave_rest();
            }
            Ahead::Unread(_) | Ahead::Full => self.leave_rest(),
        }
        self.has_skipped
    }

    fn end_queue(&mut self, tail: Option<&Stamp>) {
        match tail {
            Some(tail) if planted(Bug::QueueEndedUnguarded) => self.draft.delete_in_any_state(tail),
            Some(tail) => drop(self.draft.delete(tail)),
            None => self.draft.require_absent(self.queues.tails.key(self.job.key.clone())),
        }
        if let Some(stored) = &self.job.stored {
            self.draft.delete(stored.stamp());
        }
    }

    /// Stores where the queue continues. If it still has room, the next batch goes on from there.
    fn leave_rest(&mut self) {
        let key = self.job.key.clone();
        let has_room = self.window.room(self.job.limit) > 0;
        if has_room && self.window.slots.is_empty() && self.job.stored.is_none() {
            return self.draft.notify(Notice::Ended(Turn { key, position: self.window.next }));
        }
        if has_room {
            self.draft.notify(Notice::Review(key));
        }
        self.store_window();
    }

    fn store_window(&mut self) {
        let stored = self.job.stored.as_ref();
        if stored.is_none() && self.window.is_plain() {
            return;
        }
        let value = self.window.encode();
        if stored.is_none_or(|stored| *stored.value() != value) {
            self.draft.put(&self.queues.windows.key(self.job.key.clone()), stored.map(Entry::stamp), value);
        }
        if let Some(holder) = &self.job.holder {
            self.draft.require_unchanged(holder.clone());
        }
    }

    fn readmit(&mut self, withdrawn: &[(u64, Name)]) {
        for (position, id) in withdrawn {
            if !self.may_go_on() {
                return;
            }
            match self.waiting_at(*position, id) {
                Some(item) if !self.admit(*position, item) => return,
                Some(_) => {}
                None => {
                    self.skip(id);
                    self.window.end(*position);
                }
            }
        }
    }

    fn admit_next(&mut self, entry: &Stamp, ids: &[Name]) {
        for id in ids {
            if !self.may_go_on() {
                return;
            }
            match self.waiting_at(self.window.next, id) {
                Some(item) if !self.admit(self.window.next, item) => return,
                Some(_) => {}
                None => {
                    // After a rollback, another id could stand at this position.
                    if !self.has_skipped {
                        self.draft.require_unchanged(entry.clone());
                    }
                    self.skip(id);
                }
            }
            self.window.next = self.window.next.saturating_add(1);
            if self.window.next.is_multiple_of(PAGE) {
                self.draft.delete(entry);
            }
        }
    }

    fn may_go_on(&self) -> bool {
        self.room > 0 && self.draft.steps_left() >= self.job.steps()
    }

    /// The item `id`, unless it has left its `position`.
    fn waiting_at(&self, position: u64, id: &Name) -> Option<&'a (Stamp, Record)> {
        let place = InQueue { key: self.job.key.clone(), place: Place::Waiting(position) };
        self.items.get(id).filter(|(_, record)| record.queue.as_ref() == Some(&place))
    }

    fn skip(&mut self, id: &Name) {
        self.has_skipped = true;
        self.draft.skip_item(id, self.items.get(id).map(|(stamp, _)| stamp));
    }

    /// Gives a turn to the item that waits at `position`. Returns false if it has to wait for a later commit.
    fn admit(&mut self, position: u64, (stamp, record): &(Stamp, Record)) -> bool {
        let place = Place::Admitted { position, others: self.window.turns() };
        let queue = Some(InQueue { key: self.job.key.clone(), place });
        let stage = match record.stage {
            Stage::Open { due } if due > self.now => Stage::Open { due },
            _ => Stage::Open { due: 0 },
        };
        let group = (stage.clone(), record.priority);
        let record = Record { stage, queue, ..record.borrowed() };
        let shares_list = self.group.as_ref().is_none_or(|first| *first == group);
        if !shares_list || !self.draft.fits(&record, Position::Last, self.job.steps() - 2) {
            return false;
        }
        self.draft.update_item(stamp.clone(), Counted::Ready, &record, Position::Last);
        self.window.admit(position);
        self.group = Some(group);
        self.room -= 1;
        true
    }
}
