//! Adding items: each id once, however often it is asked for.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::retention::retention_in;
use super::txn::{Draft, Sent, Standing, millis};
use super::{Answer, Asked, Outputs, State, answered, pop_if};
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::error::{Effect, Error};
use crate::names::Name;
use crate::spi::{Committed, Page, Stamp, Txn};
use crate::work_set::options::Retention;
use crate::work_set::record::{Counted, Record, Stage};

/// What a caller adds, and what has become of it so far.
#[derive(Debug)]
pub(super) struct Add {
    pub(super) caller: u64,
    items: Vec<(Name, Record)>,
    /// What the handle remembers items for. It counts only where no worker has said.
    retention: Retention,
    /// Of each item: `None` while it is to be added.
    known: Vec<Option<Known>>,
    /// Some of them were added, or may have been: an answer was void.
    may_be_applied: bool,
}

/// What is known about an item to be added.
#[derive(Clone, Debug)]
enum Known {
    Added,
    There(Record),
    /// The same as of the item at this place, which has the same id.
    Like(usize),
    /// It is done for so long that it is begun anew.
    Forgotten(Stamp),
}

impl Add {
    pub(super) fn new(caller: u64, items: Vec<(Name, Record)>, retention: Retention) -> Self {
        let known = vec![None; items.len()];
        let mut add = Self { caller, items, retention, known, may_be_applied: false };
        add.find_duplicates();
        add
    }

    /// Of several items with one id the first counts.
    fn find_duplicates(&mut self) {
        let mut seen: BTreeMap<&Name, usize> = BTreeMap::new();
        for (at, (id, _)) in self.items.iter().enumerate() {
            match seen.get(id) {
                Some(first) => self.known[at] = Some(Known::Like(*first)),
                None => drop(seen.insert(id, at)),
            }
        }
    }

    fn open(&self) -> impl Iterator<Item = usize> {
        self.known
            .iter()
            .enumerate()
            .filter(|(_, known)| !matches!(known, Some(Known::Added | Known::There(_) | Known::Like(_))))
            .map(|(at, _)| at)
    }

    fn answer(self) -> Answer {
        let answer = |((id, _), known): (&(Name, Record), &Option<Known>)| match known {
            Some(Known::There(record)) => Some((id.clone(), record.clone())),
            Some(Known::Like(first)) => Some((
                id.clone(),
                match &self.known[*first] {
                    Some(Known::There(record)) => record.clone(),
                    _ => self.items[*first].1.clone(),
                },
            )),
            _ => None,
        };
        Answer::Added(self.items.iter().zip(&self.known).map(answer).collect())
    }
}

/// Items on their way: which ones, of which callers.
#[derive(Debug)]
pub(super) struct Sending {
    places: Vec<(u64, usize)>,
    sent: Sent,
}

impl Sending {
    pub(super) fn callers(&self) -> BTreeSet<u64> {
        self.places.iter().map(|(caller, _)| *caller).collect()
    }
}

impl State {
    /// Adds what fits of what callers want.
    pub(super) fn add(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        self.answer_adds(out);
        let Some(me) = self.me.as_ref().filter(|_| !self.adds.is_empty()) else { return false };
        let mut draft = Draft::new(&self.keys, me, self.limits, context);
        let (mut places, mut ids) = (Vec::new(), BTreeSet::new());
        // After a conflict one after the other, so that it is clear whose ids are to be looked at.
        let together = if self.add_alone > 0 { 1 } else { usize::MAX };
        let open = self.adds.iter().take(together).flat_map(|add| add.open().map(move |at| (add, at)));
        for (add, at) in open {
            let (id, record) = &add.items[at];
            if places.len() >= self.limits.reads || !draft.fits(record, Standing::Last, 0) {
                break;
            }
            // Two callers may add the same id: the second one looks after the first.
            if !ids.insert(id) {
                continue;
            }
            match &add.known[at] {
                Some(Known::Forgotten(stamp)) => {
                    draft.update(stamp.clone(), Counted::Done, record, Standing::Last)
                }
                _ => draft.create(id, record),
            }
            places.push((add.caller, at));
        }
        let (txn, sent) = draft.finish();
        self.ask(Asked::Add(Sending { places, sent }), txn, out);
        true
    }

    pub(super) fn added(
        &mut self,
        sending: Sending,
        committed: &Committed,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        if let Some(me) = &mut self.me {
            me.sent(&sending.sent, committed);
        }
        for (caller, at) in sending.places {
            if let Some(add) = self.adds.iter_mut().find(|add| add.caller == caller) {
                add.known[at] = Some(Known::Added);
                add.may_be_applied = true;
            }
        }
        self.answer_adds(out);
        self.sweep.begin_when_due(context.now);
    }

    /// The answer belongs to a history that is over: the items are added again, or found.
    pub(super) fn add_voided(&mut self, sending: &Sending) {
        let callers = sending.callers();
        let sent = self.adds.iter_mut().filter(|add| callers.contains(&add.caller));
        sent.for_each(|add| add.may_be_applied = true);
    }

    pub(super) fn answer_adds(&mut self, out: &mut Outputs) {
        while let Some(add) = pop_if(&mut self.adds, |add| add.open().next().is_none()) {
            self.add_alone = self.add_alone.saturating_sub(1);
            out.push(answered(add.caller, Ok(add.answer())));
        }
    }

    /// Some of the ids are taken: looks which.
    pub(super) fn add_conflicted(&mut self) {
        if let Some(add) = self.adds.front_mut() {
            for known in &mut add.known {
                known.take_if(|known| matches!(known, Known::Forgotten(..)));
            }
        }
        self.add_alone = self.adds.len();
        self.look_at_ids = true;
    }

    /// Looks which ids of the first caller are there.
    pub(super) fn read_ids(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        if !std::mem::take(&mut self.look_at_ids) {
            return false;
        }
        let Some(add) = self.adds.front() else { return false };
        let txn = self.read_items(add.open().take(self.limits.reads).map(|at| &add.items[at].0));
        self.ask(Asked::AddRead, self.reading_retention(txn, context), out);
        true
    }

    pub(super) fn add_read(&mut self, mut committed: Committed, context: &Context<'_>, out: &mut Outputs) {
        let of_workers = committed.reads.pop().as_ref().and_then(retention_in);
        let (found, now) = (found(committed), millis(context));
        let Some(add) = self.adds.front_mut() else { return };
        let retention = of_workers.map_or(add.retention, |it| it.or_longer(add.retention));
        let open: Vec<_> = add.open().collect();
        for at in open {
            let Some((stamp, record)) = found.get(&add.items[at].0) else { continue };
            add.known[at] = Some(match record.stage {
                Stage::Done { at, until, .. }
                    if until.unwrap_or(retention.end(at)) < now || planted(Bug::DoneBegunAnew) =>
                {
                    Known::Forgotten(stamp.clone())
                }
                _ => Known::There(record.clone()),
            });
        }
        self.answer_adds(out);
    }

    /// Nothing of what these callers asked last was done, or nobody knows.
    pub(super) fn add_failed(&mut self, sending: &Sending, error: &Error, out: &mut Outputs) {
        let callers = sending.callers();
        self.fail_adds(error, |add| callers.contains(&add.caller), out);
    }

    /// Tells those who add that it cannot be done now.
    pub(super) fn fail_adds(&mut self, error: &Error, whose: impl Fn(&Add) -> bool, out: &mut Outputs) {
        let (failed, rest) = std::mem::take(&mut self.adds).into_iter().partition(whose);
        (self.adds, self.add_alone) = (rest, 0);
        let failed: VecDeque<Add> = failed;
        for add in failed {
            if add.open().next().is_none() {
                out.push(answered(add.caller, Ok(add.answer())));
                continue;
            }
            let mut error = error.duplicate();
            if add.may_be_applied {
                error = error.with_effect(Effect::Unknown);
            }
            out.push(answered(add.caller, Err(error)));
        }
    }

    /// A request that reads these items and changes nothing.
    pub(super) fn read_items<'a>(&self, ids: impl IntoIterator<Item = &'a Name>) -> Txn {
        self.reading_items(Txn::new(), ids)
    }

    /// The same, behind what `txn` does.
    pub(super) fn reading_items<'a>(&self, txn: Txn, ids: impl IntoIterator<Item = &'a Name>) -> Txn {
        let page = |id: &Name| Page::only(id.clone());
        ids.into_iter().fold(txn, |txn, id| txn.read_back(self.keys.items.clone(), page(id)))
    }
}

pub(super) fn millis_of(span: std::time::Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// The items that were read, by id.
pub(super) fn found(committed: Committed) -> BTreeMap<Name, (Stamp, Record)> {
    let entries = committed.reads.into_iter().flat_map(|listing| listing.into_entries());
    entries.map(|entry| (entry.key().name().clone(), (entry.stamp().clone(), Record::read(&entry)))).collect()
}
