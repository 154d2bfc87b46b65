//! Priorities in a backlog of delayed items that are due.
//!
//! `later` is in the order of time, and a claim sees only its first lists. If more are due than
//! that, an urgent one can stand behind them. So a worker that meets such a backlog reads on, each
//! list once, and moves to `ready` those that are more urgent than an earlier one. They keep their
//! age. What stays in `later` is then in the order in which it is to be claimed. A backlog of one
//! priority is only read.

use std::collections::VecDeque;

use super::add::found;
use super::candidate::Candidate;
use super::txn::{Draft, Sent, Standing, millis};
use super::{Asked, Outputs, State, pop_if};
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Committed, Listing, Order, Page, Stamp, Txn, Wanted};
use crate::work_set::lists::{List, behind_time, time_of};
use crate::work_set::record::{Counted, Record, Stage};

/// A claim waits for so many requests at most. After that, claims and sorting take turns.
const PATIENCE: u32 = 64;
/// How many lists are read at first. Each further page is four times as long.
const FIRST_PAGE: usize = 16;
/// A list can be written behind the cursor: by a slow commit, or a clock that is behind. So once in
/// so many milliseconds, all that has become due since the last time but one is read again.
const REREAD: u64 = 10_000;

/// A backlog in `later`, and how far it is sorted.
#[derive(Debug)]
pub(super) struct Backlog {
    /// The last list that was read.
    cursor: Option<Name>,
    /// The lowest priority among the lists that were read.
    floor: i8,
    /// Lists that are more urgent than an earlier one.
    misplaced: VecDeque<Candidate>,
    page: usize,
    /// Whether all was read that was due at the last request.
    is_read: bool,
    /// The requests since all was sorted last.
    requests: u32,
    /// Whether a claim is next, sorted or not.
    yields: bool,
    /// Whether a claim sees all that is due. The backlog ends after that claim, so that a store which
    /// reads an odd name in another way cannot send the worker back and forth.
    is_over: bool,
    /// When the cursor went back last.
    reread_at: u64,
}

#[derive(Debug)]
pub(super) enum Step {
    List,
    Read(Vec<(Candidate, List)>),
    Move(Sent),
}

impl Backlog {
    pub(super) fn new(now: u64) -> Self {
        Self {
            cursor: None,
            floor: i8::MAX,
            misplaced: VecDeque::new(),
            page: FIRST_PAGE,
            is_read: false,
            requests: 0,
            yields: false,
            is_over: false,
            reread_at: now,
        }
    }

    fn is_sorted(&self) -> bool {
        self.is_over || self.is_read && self.misplaced.is_empty()
    }

    /// What is left after a claim has looked. More may be due before the next one.
    pub(super) fn passed(mut self) -> Option<Self> {
        if self.is_sorted() {
            (self.requests, self.page) = (0, FIRST_PAGE);
        }
        (self.is_read, self.yields) = (false, false);
        (!self.is_over).then_some(self)
    }

    /// The last list that needs no further look.
    fn resume(&mut self, now: u64) -> Option<Name> {
        if self.requests == 0 && now.saturating_sub(self.reread_at) >= REREAD {
            let back = behind_time(self.reread_at.saturating_sub(REREAD));
            (self.cursor, self.reread_at) = (self.cursor.take().min(Some(back)), now);
        }
        self.cursor.clone()
    }

    fn read(&mut self, lists: &Listing, now: u64) {
        self.is_read = !lists.has_more();
        self.page = (self.page * 4).min(Page::MAX_LIMIT);
        for list in lists.entries().iter().map(|entry| Candidate::of(entry, true, true)) {
            if !list.is_due(now) {
                self.is_read = true;
                return;
            }
            self.cursor = Some(list.stamp.key().name().clone());
            self.floor = self.floor.min(list.priority);
            if list.priority > self.floor {
                self.misplaced.push_back(list);
            }
        }
    }

    /// A request has failed, so this list and all behind it are read again.
    fn rewind(&mut self, first: Option<u64>) {
        let first = first.into_iter().chain(self.misplaced.front().map(|list| list.since)).min();
        self.misplaced.clear();
        self.is_read = false;
        if let Some(time) = first {
            self.cursor = time.checked_sub(1).map(behind_time);
        }
    }
}

/// Whether more lists may be due than the first page of `later` shows.
pub(super) fn is_backlog(first: &Listing, now: u64) -> bool {
    let last = first.entries().last().and_then(|entry| time_of(entry.key().name()));
    first.has_more() && last.is_some_and(|due| due <= now)
}

impl State {
    /// Sends the next request that sorts the backlog, unless it is the turn of a claim.
    pub(super) fn sort(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        let Some(backlog) = self.hunt.backlog.as_mut().filter(|it| !it.is_sorted() && !it.yields) else {
            return false;
        };
        let (mut lists, mut items, mut bytes) = (Vec::new(), 0, 0_u64);
        // Each list is deleted and made anew, and each of its items is written.
        while let Some(list) = pop_if(&mut backlog.misplaced, |list| {
            let fits = items + list.items + 2 * lists.len() < self.limits.reads;
            lists.is_empty() || fits && bytes.saturating_add(list.bytes) <= self.limits.bytes as u64
        }) {
            (items, bytes) = (items + list.items, bytes.saturating_add(list.bytes));
            let ids = List::decode(&list.value).unwrap_or_default();
            lists.push((list, ids));
        }
        let after = backlog.resume(millis(context));
        backlog.requests = backlog.requests.saturating_add(1);
        backlog.yields = backlog.requests >= PATIENCE;
        let page = Page::new(Order::Name { after }, backlog.page);
        let later = self.keys.later.clone();
        let first = Txn::new().read_back(later.clone(), Page::by_name(Wanted::LATER_LISTS));
        if lists.is_empty() {
            self.ask(Asked::Sort(Step::List, None), first.read_back(later, page), out);
        } else {
            let ids = lists.iter().flat_map(|(_, list)| &list.ids).take(self.limits.reads);
            let (txn, since) = (self.reading_items(first, ids), lists.first().map(|(list, _)| list.since));
            self.ask(Asked::Sort(Step::Read(lists), since), txn, out);
        }
        true
    }

    pub(super) fn sorted(
        &mut self,
        step: Step,
        mut committed: Committed,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let now = millis(context);
        if let Step::Move(sent) = &step {
            self.me.iter_mut().for_each(|me| me.sent(sent, &committed));
            return;
        }
        if committed.reads.is_empty() || !is_backlog(&committed.reads.remove(0), now) {
            self.hunt.backlog.iter_mut().for_each(|backlog| backlog.is_over = true);
            return;
        }
        match (step, &mut self.hunt.backlog) {
            (Step::Read(lists), Some(_)) => self.move_lists(&lists, committed, context, out),
            (Step::List, Some(backlog)) => committed.reads.iter().for_each(|lists| backlog.read(lists, now)),
            _ => {}
        }
    }

    /// Another worker was faster with a list from `since` on, or the request failed.
    pub(super) fn sort_failed(&mut self, since: Option<u64>) {
        self.hunt.backlog.iter_mut().for_each(|backlog| backlog.rewind(since));
    }

    /// Files the items of these lists in `ready`, as many as fit into a request.
    fn move_lists(
        &mut self,
        lists: &[(Candidate, List)],
        committed: Committed,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let Some(me) = &self.me else { return };
        let (items, mut draft) = (found(committed), Draft::new(&self.keys, me, self.limits, context));
        let (mut unread, mut seen, mut left) = (self.limits.reads, Vec::new(), None);
        for (list, List { bytes, ids }) in lists {
            let mut rest = List { bytes: *bytes, ids: Vec::new() };
            for id in ids {
                // An older list can name the same id, and a request has each key once.
                if unread == 0 || seen.contains(&id) || !move_item(&mut draft, list, id, items.get(id)) {
                    rest.ids.push(id.clone());
                }
                unread = unread.saturating_sub(1);
                seen.push(id);
            }
            if rest.ids.len() < ids.len() || ids.is_empty() {
                draft.shorten(&list.stamp, rest.rest());
            }
            left = left.or((!rest.ids.is_empty()).then_some(list.since));
        }
        let (txn, sent) = draft.finish();
        if left.is_some() {
            self.sort_failed(left);
        }
        self.ask(Asked::Sort(Step::Move(sent), lists.first().map(|(list, _)| list.since)), txn, out);
    }
}

/// Files an item of `list` in `ready`, if it still is one of that list. False if it does not fit.
fn move_item(draft: &mut Draft<'_>, list: &Candidate, id: &Name, item: Option<&(Stamp, Record)>) -> bool {
    let standing = Standing::Since(list.since);
    match item {
        Some((stamp, record)) if record.is_open_in(list.stamp.key().name()) => {
            let ready = Record { stage: Stage::Open { due: 0 }, ..record.borrowed() };
            if !draft.fits(&ready, standing, 1) {
                return false;
            }
            draft.update(stamp.clone(), Counted::Ready, &ready, standing);
        }
        _ if draft.steps_left() < 2 && !draft.is_empty() => return false,
        _ => draft.dismiss(id, item.map(|(stamp, _)| stamp)),
    }
    true
}
