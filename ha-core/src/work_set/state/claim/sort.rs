//! Keeps priorities in a backlog of delayed items.
//!
//! `later` is ordered by time, and a search reads only its first lists. If more lists are due than
//! that, an urgent one can stand behind them. A worker that meets such a *backlog* therefore reads
//! on, each list once. It moves each list that is more urgent than an earlier one to `ready`, where
//! the items keep their age. The lists that stay in `later` are then in the order of their claims.
//! A backlog of one priority is only read.
//!
//! A move is safe beside claims, because it requires the list and its items to be unchanged.

use std::collections::VecDeque;

use super::candidate::Candidate;
use super::window::Window;
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Committed, Listing, Page, Txn, Wanted};
use crate::work_set::lists::{List, behind_time, time_of};
use crate::work_set::record::{Counted, Record, Stage};
use crate::work_set::state::shared::txn::{Draft, Items, Limits, Position, found_items, millis, read_items};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Reply, pop_if};

/// A claim waits for at most this many requests. After that, claiming and sorting alternate.
const PATIENCE: u32 = 64;
/// The number of lists in the first page. Each further page is four times as long.
const FIRST_PAGE: usize = 16;
/// A slow commit or a late clock can write a list behind the cursor. So at this interval, in
/// milliseconds, the cursor goes back to one interval before its last rewind.
const REREAD: u64 = 10_000;

#[derive(Debug, Default)]
pub(crate) struct Sorter {
    backlog: Option<Backlog>,
}

/// Both reads begin with the first page of `later`, which shows whether the backlog still exists.
#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the lists behind the cursor.
    ReadLists,
    /// Reads the items of these misplaced lists.
    ReadItems(Vec<(Candidate, List)>),
    /// Moves lists to `ready`. `since` is the time of the first one.
    Move { own: OwnWrites, since: Option<u64> },
}

impl Step {
    /// The time of the first list that this step moves.
    fn since(&self) -> Option<u64> {
        match self {
            Self::ReadLists => None,
            Self::ReadItems(lists) => lists.first().map(|(list, _)| list.since),
            Self::Move { since, .. } => *since,
        }
    }
}

impl Sorter {
    pub(crate) fn has_backlog(&self) -> bool {
        self.backlog.is_some()
    }

    /// Takes the page of `later` that a search has read. Returns whether it shows a new backlog.
    pub(crate) fn must_sort_first(&mut self, later: &Listing, now: u64) -> bool {
        if self.has_backlog() {
            self.after_claim();
            return false;
        }
        self.backlog = is_backlog(later, now).then(|| Backlog::new(now));
        self.has_backlog()
    }

    /// Resumes sorting after a claim. More lists may be due before the next claim.
    pub(crate) fn after_claim(&mut self) {
        self.backlog.take_if(|backlog| backlog.is_over);
        let Some(backlog) = &mut self.backlog else { return };
        if backlog.is_sorted() {
            backlog.requests = 0;
            backlog.page = FIRST_PAGE;
        }
        backlog.is_read = false;
        backlog.yields = false;
    }

    /// Builds the next request. Returns `None` if a claim comes next.
    pub(crate) fn next_request(
        &mut self,
        core: &Core,
        window: &Window,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let backlog = self.backlog.as_mut().filter(|backlog| !backlog.is_sorted() && !backlog.yields)?;
        let lists = backlog.take_misplaced(core.limits);
        backlog.rewind_if_due(millis(context.wall));
        backlog.requests = backlog.requests.saturating_add(1);
        backlog.yields = backlog.requests >= PATIENCE;
        let later = &core.collections.later;
        let now = millis(context.wall);
        let txn = Txn::new().read_back(later.clone(), window.page(None, Wanted::LATER_LISTS, now));
        if lists.is_empty() {
            let page = window.page(backlog.cursor.clone(), backlog.page, now);
            return Some((Step::ReadLists, txn.read_back(later.clone(), page)));
        }
        let ids = lists.iter().flat_map(|(_, list)| &list.ids).take(core.limits.items);
        let txn = read_items(txn, &core.collections, ids);
        Some((Step::ReadItems(lists), txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let now = millis(context.wall);
        match (step, reply) {
            (Step::ReadLists, Reply::Committed(mut committed)) => {
                if let Some(backlog) = self.confirm_backlog(&mut committed, now)
                    && let Some(lists) = committed.reads.first()
                {
                    backlog.on_read(lists, now);
                }
            }
            (Step::ReadItems(lists), Reply::Committed(mut committed)) => {
                let backlog = self.confirm_backlog(&mut committed, now)?;
                return backlog.move_lists(&lists, &found_items(committed), core, context);
            }
            (Step::Move { own, .. }, Reply::Committed(committed)) => core.on_written(&own, &committed),
            (step, Reply::Conflict(_) | Reply::Failed(_)) => {
                if let Some(backlog) = &mut self.backlog {
                    backlog.rewind(step.since());
                }
            }
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
        None
    }

    /// Takes the first page of `later` out of `committed`. Returns the backlog if it still exists.
    fn confirm_backlog(&mut self, committed: &mut Committed, now: u64) -> Option<&mut Backlog> {
        let backlog = self.backlog.as_mut()?;
        if committed.reads.is_empty() || !is_backlog(&committed.reads.remove(0), now) {
            backlog.is_over = true;
            return None;
        }
        Some(backlog)
    }
}

/// How far a backlog is sorted.
#[derive(Debug)]
struct Backlog {
    /// The last list that was read.
    cursor: Option<Name>,
    /// The lowest priority among the lists that were read.
    floor: i8,
    /// The lists that are more urgent than an earlier one.
    misplaced: VecDeque<Candidate>,
    /// The length of the next page.
    page: usize,
    /// Whether the last page has reached the end of the lists that are due.
    is_read: bool,
    /// The number of requests since the backlog was last sorted.
    requests: u32,
    /// Whether a claim comes next, even if the backlog is not sorted.
    yields: bool,
    /// Whether a search shows all lists that are due. The backlog ends only after the next claim.
    /// Otherwise a store that reads an odd name in another way could keep the worker in a loop.
    is_over: bool,
    /// When [`rewind_if_due`](Self::rewind_if_due) last moved the cursor.
    rewound_at: u64,
}

impl Backlog {
    fn new(now: u64) -> Self {
        Self {
            cursor: None,
            floor: i8::MAX,
            misplaced: VecDeque::new(),
            page: FIRST_PAGE,
            is_read: false,
            requests: 0,
            yields: false,
            is_over: false,
            rewound_at: now,
        }
    }

    fn is_sorted(&self) -> bool {
        self.is_over || (self.is_read && self.misplaced.is_empty())
    }

    fn on_read(&mut self, lists: &Listing, now: u64) {
        self.is_read = !lists.has_more();
        self.page = (self.page * 4).min(Page::MAX_LIMIT);
        for list in lists.entries().iter().map(Candidate::later) {
            if !list.is_due(now) {
                self.is_read = true;
                return;
            }
            self.cursor = Some(list.name().clone());
            self.floor = self.floor.min(list.priority);
            if list.priority > self.floor {
                self.misplaced.push_back(list);
            }
        }
    }

    /// Takes as many misplaced lists as one request can move.
    fn take_misplaced(&mut self, limits: Limits) -> Vec<(Candidate, List)> {
        let mut lists = Vec::new();
        let mut items = 0;
        let mut bytes = 0_u64;
        while let Some(list) = pop_if(&mut self.misplaced, |list| {
            // The request deletes each list, creates a new one, and writes each item.
            let fits = items + list.items + 2 * lists.len() < limits.items;
            lists.is_empty() || (fits && bytes.saturating_add(list.bytes) <= limits.bytes as u64)
        }) {
            items += list.items;
            bytes = bytes.saturating_add(list.bytes);
            let ids = List::decode(&list.value).unwrap_or_default();
            lists.push((list, ids));
        }
        lists
    }

    /// Files the items of `lists` in `ready`, as many as fit into the request.
    fn move_lists(
        &mut self,
        lists: &[(Candidate, List)],
        items: &Items,
        core: &Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?;
        let mut seen = Vec::new();
        let mut first_left = None;
        for (list, List { bytes, ids }) in lists {
            let mut rest = List { bytes: *bytes, ids: Vec::new() };
            for id in ids {
                let was_read = seen.len() < core.limits.items;
                // An older list can name the same id, and a request may have each key only once.
                if !was_read || seen.contains(&id) || !move_item(&mut draft, list, id, items) {
                    rest.ids.push(id.clone());
                }
                seen.push(id);
            }
            if rest.ids.len() < ids.len() || ids.is_empty() {
                draft.shorten(&list.stamp, rest.encode_unless_empty());
            }
            first_left = first_left.or((!rest.ids.is_empty()).then_some(list.since));
        }
        let (txn, own) = draft.finish();
        if first_left.is_some() {
            self.rewind(first_left);
        }
        let step = Step::Move { own, since: lists.first().map(|(list, _)| list.since) };
        Some((step, txn))
    }

    /// Goes back to the first list that was not moved. `since` is its time, if it was being moved.
    fn rewind(&mut self, since: Option<u64>) {
        let first = since.into_iter().chain(self.misplaced.front().map(|list| list.since)).min();
        self.misplaced.clear();
        self.is_read = false;
        if let Some(time) = first {
            self.cursor = time.checked_sub(1).map(behind_time);
        }
    }

    /// See [`REREAD`].
    fn rewind_if_due(&mut self, now: u64) {
        if self.requests == 0 && now.saturating_sub(self.rewound_at) >= REREAD {
            let back = behind_time(self.rewound_at.saturating_sub(REREAD));
            self.cursor = self.cursor.take().min(Some(back));
            self.rewound_at = now;
        }
    }
}

/// Whether more lists may be due than the first page of `later` shows.
pub(crate) fn is_backlog(first: &Listing, now: u64) -> bool {
    let last = first.entries().last().and_then(|entry| time_of(entry.key().name()));
    first.has_more() && last.is_some_and(|due| due <= now)
}

/// Files an item in `ready`, or skips it if it has left `list`. Returns false if the draft is full.
fn move_item(draft: &mut Draft<'_>, list: &Candidate, id: &Name, items: &Items) -> bool {
    let position = Position::Since(list.since);
    match items.get(id) {
        Some((stamp, record)) if record.is_open_in(list.name()) => {
            let ready = Record { stage: Stage::Open { due: 0 }, ..record.borrowed() };
            if !draft.fits(&ready, position, 1) {
                return false;
            }
            draft.update_item(stamp.clone(), Counted::Ready, &ready, position);
        }
        _ if draft.steps_left() < 2 && !draft.is_empty() => return false,
        item => draft.skip_item(id, item.map(|(stamp, _)| stamp)),
    }
    true
}
