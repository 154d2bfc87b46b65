//! Acts on the notices of this process: gives turns to the next items of their keys.

use std::collections::{BTreeMap, VecDeque};

use super::advance::{Ahead, Job, Mover};
use super::turns::{TurnList, Turns};
use super::writes::Tails;
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Committed, Conflict, Entry, Listing, Page, Stamp, Txn};
use crate::work_set::collections::Collections;
use crate::work_set::key_limits::KeyLimits;
use crate::work_set::queues::{Notice, Queues};
use crate::work_set::state::shared::txn::{Draft, Items, found_items, millis, read_items, read_settings};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Reply, pop_if};

/// Works [`Turns`] off. A batch reads the tails, then the pages if a queue is long, then the next items,
/// and writes. Other parts send in between, so the next batch grows meanwhile.
#[derive(Debug, Default)]
pub(crate) struct Sequencer {
    /// A process that only adds or edits items does not watch the settings. So each write requires them
    /// to be as they are here.
    settings: Option<Settings>,
    batch: Option<Batch>,
    /// Each conflict halves the next batch, so that a busy producer cannot defeat all of them.
    conflicts: u32,
    /// Whether the last batch has skipped positions. The next one reads further ahead.
    has_skipped: bool,
}

#[derive(Debug)]
struct Settings {
    stamp: Option<Stamp>,
    limits: KeyLimits,
}

#[derive(Debug)]
pub(crate) enum Step {
    ReadSettings,
    /// Reads the tail of each key. With limits, it also reads the windows and the items that have started.
    ReadTails,
    /// Reads the pages of the keys that continue before their tails.
    ReadPages,
    /// Reads the items at the next positions.
    ReadItems,
    /// Replaces the lists of the batch by what their notices lead to. The jobs at the indexes `left` have
    /// found no room in it.
    Write {
        own: OwnWrites,
        left: Vec<usize>,
    },
}

#[derive(Debug)]
struct Batch {
    lists: Vec<TurnList>,
    jobs: Vec<Job>,
    /// The notices for further keys. They go into a new list.
    rest: Vec<Notice>,
    has_read_tails: bool,
    items: Option<Items>,
}

impl Sequencer {
    /// Whether turns wait for this process.
    pub(crate) fn has_work(&self, turns: &Turns) -> bool {
        self.batch.is_some() || !turns.lists.is_empty() || !turns.starts.is_empty()
    }

    pub(crate) fn next_request(&mut self, core: &mut Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        if !self.has_work(&core.turns) {
            return None;
        }
        let Some(Settings { stamp, limits }) = &self.settings else {
            return Some((Step::ReadSettings, read_settings(Txn::new(), &core.collections)));
        };
        let batch = self.batch.get_or_insert_with(|| {
            // With limits, each key takes up to three reads.
            let width = (core.limits.items >> self.conflicts) / if limits.are_used() { 3 } else { 1 };
            Batch::take(&mut core.turns, limits, width.max(1), core.limits.batch)
        });
        if let Some(read) = batch.next_read(&core.collections, limits) {
            return Some(read);
        }
        let mut draft = core.draft(context)?;
        let (left, has_skipped) = batch.write(&mut draft, core.collections.queues()?, millis(context.wall));
        self.has_skipped = has_skipped;
        let (txn, own) = draft.finish();
        let txn = match stamp {
            Some(stamp) => txn.unchanged(stamp.clone()),
            None => txn.absent(core.collections.settings.clone()),
        };
        Some((Step::Write { own, left }, txn))
    }

    pub(crate) fn on_reply(&mut self, step: Step, reply: Reply, core: &mut Core) {
        if let Step::ReadSettings = step {
            return self.on_settings_read(reply, &mut core.turns);
        }
        let Some(mut batch) = self.batch.take() else { return };
        let Some(queues) = core.collections.queues() else { return };
        let depth = Depth {
            most: (core.limits.items / batch.jobs.len().max(1)).max(1),
            is_skipping: self.has_skipped,
        };
        match (step, reply) {
            (Step::ReadTails, Reply::Committed(committed)) => batch.on_tails_read(committed, queues, depth),
            (Step::ReadPages, Reply::Committed(committed)) => batch.on_pages_read(committed, queues, depth),
            (Step::ReadItems, Reply::Committed(committed)) => batch.items = Some(found_items(committed)),
            (Step::Write { own, left }, Reply::Committed(committed)) => {
                // A sweep may have found the lists of the batch again.
                core.turns.lists.retain(|list| !batch.has(list));
                core.on_written(&own, &committed);
                left.into_iter().for_each(|at| batch.jobs[at].put_start_back(&mut core.turns));
                self.conflicts = self.conflicts.saturating_sub(1);
                return;
            }
            (_, Reply::Conflict(conflict)) => return self.on_conflict(batch, &conflict, core),
            // A sweep follows, and finds the lists that are still stored.
            _ if core.is_shutting_down() => return,
            _ => return batch.jobs.iter().for_each(|job| job.put_start_back(&mut core.turns)),
        }
        self.batch = Some(batch);
    }

    fn on_settings_read(&mut self, reply: Reply, turns: &mut Turns) {
        let Reply::Committed(committed) = reply else {
            turns.lists.clear();
            return turns.request_sweep();
        };
        let entry = committed.reads.into_iter().flat_map(Listing::into_entries).next();
        let limits = KeyLimits::in_settings(entry.as_ref());
        self.settings = Some(Settings { stamp: entry.map(|entry| entry.stamp().clone()), limits });
    }

    /// A producer, an edit or a change of the settings was faster, or another worker has taken a list over.
    fn on_conflict(&mut self, batch: Batch, conflict: &Conflict, core: &mut Core) {
        let is_gone = |list: &TurnList| conflict.keys.contains(list.stamp.key());
        if conflict.keys.contains(&core.collections.settings) {
            self.settings = None;
        } else if !batch.lists.iter().any(is_gone) {
            self.conflicts = (self.conflicts + 1).min(8);
        }
        batch.jobs.iter().for_each(|job| job.put_start_back(&mut core.turns));
        for list in batch.lists.into_iter().rev().filter(|list| !is_gone(list)) {
            core.turns.lists.push_front(list);
        }
    }
}

/// How many ids of each queue a batch looks at.
#[derive(Clone, Copy)]
struct Depth {
    most: usize,
    /// Whether it reads that many even for a key with less room.
    is_skipping: bool,
}

impl Depth {
    fn of(self, job: &Job) -> usize {
        if self.is_skipping { self.most } else { job.room().clamp(1, self.most) }
    }
}

impl Batch {
    /// Takes the first lists and starts, until they name `width` keys. The unused notices go into one
    /// list, so several lists weigh at most `most` together.
    fn take(turns: &mut Turns, limits: &KeyLimits, width: usize, most: usize) -> Self {
        let mut lists = Vec::<TurnList>::new();
        let mut jobs = Vec::<Job>::new();
        let mut rest = Vec::new();
        let mut index_of = BTreeMap::new();
        let mut job_of = |key: &Name, jobs: &mut Vec<Job>| {
            if !index_of.contains_key(key) && jobs.len() < width {
                index_of.insert(key.clone(), jobs.len());
                jobs.push(Job::new(key.clone(), limits.of_key(key)));
            }
            index_of.get(key).copied()
        };
        // The starts get at most half of a batch, so that neither they nor the lists starve.
        while jobs.len() < width.div_ceil(2)
            && let Some((key, start)) = turns.starts.pop_first()
            && let Some(at) = job_of(&key, &mut jobs)
        {
            jobs[at].start = Some(start);
        }
        let mut weight = 0;
        while let Some(list) = pop_if(&mut turns.lists, |list| {
            let has_room = jobs.len().max(lists.len()) < width && weight + list.weight() <= most;
            lists.is_empty() || (has_room && !lists.iter().any(|other| other.stamp.key() == list.stamp.key()))
        }) {
            weight += list.weight();
            for notice in &list.notices {
                match job_of(notice.key(), &mut jobs) {
                    Some(at) => jobs[at].notices.push(notice.clone()),
                    None => rest.push(notice.clone()),
                }
            }
            lists.push(list);
        }
        // A list without notices needs only its deletion.
        Self { has_read_tails: jobs.is_empty(), lists, jobs, rest, items: None }
    }

    fn has(&self, list: &TurnList) -> bool {
        self.lists.iter().any(|own| own.stamp.key() == list.stamp.key())
    }

    fn next_read(&self, collections: &Collections, limits: &KeyLimits) -> Option<(Step, Txn)> {
        let queues = collections.queues()?;
        if !self.has_read_tails {
            let keys = || self.jobs.iter().map(|job| &job.key);
            let mut txn = Tails::read(Txn::new(), collections, keys());
            if limits.are_used() {
                txn = keys()
                    .fold(txn, |txn, key| txn.read_back(queues.windows.clone(), Page::only(key.clone())));
            }
            let started = self.jobs.iter().filter_map(|job| job.start.as_ref()).map(|start| &start.id);
            return Some((Step::ReadTails, read_items(txn, collections, started)));
        }
        let mut txn = Txn::new();
        for page in self.jobs.iter().filter_map(Job::unread_page) {
            txn = txn.read_back(queues.pages.clone(), Page::only(page.name().clone()));
        }
        if !txn.reads().is_empty() {
            return Some((Step::ReadPages, txn));
        }
        if self.items.is_some() {
            return None;
        }
        let txn = read_items(txn, collections, self.jobs.iter().flat_map(Job::next_ids));
        (!txn.reads().is_empty()).then_some((Step::ReadItems, txn))
    }

    fn on_tails_read(&mut self, committed: Committed, queues: &Queues, depth: Depth) {
        self.has_read_tails = true;
        let mut tails = entries_of(committed);
        let starts = self.jobs.iter().filter(|job| job.start.is_some()).count();
        let mut started = tails.split_off(tails.len().saturating_sub(starts));
        let mut windows = tails.split_off(self.jobs.len().min(tails.len()));
        for job in &mut self.jobs {
            let tail = tails.pop_front().flatten();
            let item = if job.start.is_some() { started.pop_front().flatten() } else { None };
            job.open_window(windows.pop_front().flatten(), tail.as_ref(), item);
            let depth = depth.of(job);
            job.look_ahead(tail, queues, depth);
        }
    }

    fn on_pages_read(&mut self, committed: Committed, queues: &Queues, depth: Depth) {
        let mut pages = entries_of(committed);
        for job in &mut self.jobs {
            let Some(page) = job.unread_page().cloned() else { continue };
            let depth = depth.of(job);
            match pages.pop_front().flatten() {
                Some(page) => job.look_ahead(Some(page), queues, depth),
                None => job.ahead = Ahead::NoPage(page),
            }
        }
    }

    /// Moves each queue as far as the draft has room. Returns the indexes of the jobs that have found none,
    /// and whether a position was skipped.
    fn write(&self, draft: &mut Draft<'_>, queues: &Queues, now: u64) -> (Vec<usize>, bool) {
        for list in &self.lists {
            draft.delete(&list.stamp);
        }
        let no_items = Items::new();
        let items = self.items.as_ref().unwrap_or(&no_items);
        let mut left = Vec::new();
        let mut has_skipped = false;
        for (at, job) in self.jobs.iter().enumerate() {
            if draft.steps_left() < job.steps() {
                job.notices.iter().for_each(|notice| draft.notify(notice.clone()));
                left.push(at);
            } else if let Some(mover) = Mover::new(job, draft, queues, items, now) {
                has_skipped |= mover.run();
            }
        }
        self.rest.iter().for_each(|notice| draft.notify(notice.clone()));
        (left, has_skipped)
    }
}

/// The entry that each read has found.
fn entries_of(committed: Committed) -> VecDeque<Option<Entry>> {
    committed.reads.into_iter().map(|listing| listing.into_entries().pop()).collect()
}
