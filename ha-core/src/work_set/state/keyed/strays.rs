//! Takes over the items whose addition has raced with the enabling of keys.
//!
//! A work-set with keys keeps its items and lists in collections of their own. Keys are enabled only
//! while the plain collections are empty, but no transaction can require that. So an item that is
//! added between that check and the write lands in the plain collections, where it is a *stray*.
//! Workers watch for strays, and move each into the work-set as an item without a key.
//!
//! A stray whose id is taken is a repeated addition or an attempt to replace that item. Unless it
//! equals the item, it becomes a dead letter under another id, so that an operator learns of it.

use crate::engine::{Context, Output};
use crate::names::Name;
use crate::spi::{Change, Committed, Entry, Listing, Page, Stamp, Txn, WatchEvent, WatchTarget};
use crate::work_set::collections::Collections;
use crate::work_set::lists::{Bundle, List, Part, worker_of};
use crate::work_set::options::Retention;
use crate::work_set::record::{Counted, Record, Stage};
use crate::work_set::state::shared::known::has_expired;
use crate::work_set::state::shared::txn::{Draft, Items, Position, found_items, millis, read_items};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Outputs, Reply, STRAY_WATCH};

/// The reason of the dead letter that a stray with a known id becomes.
const REFUSED: &str = "this item was added while keys were being enabled, and another item has its id; \
                       redrive it to run it under this id";

#[derive(Debug, Default)]
pub(crate) struct Adopter {
    is_watching: bool,
    /// Whether the watch has ever shown a stray.
    has_seen: bool,
    is_due: bool,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the first plain lists.
    ReadLists,
    /// Reads the first items of this list, and the items that have their ids in the work-set.
    ReadItems(Source),
    /// Moves those strays.
    Move(OwnWrites),
}

/// A plain list of strays.
#[derive(Debug)]
pub(crate) struct Source {
    stamp: Stamp,
    bundle: Bundle,
    /// The dead worker, if this is a claim list.
    worker: Option<Name>,
}

impl Adopter {
    /// Starts or stops the watch on the plain items.
    pub(crate) fn watch(&mut self, is_wanted: bool, core: &Core, out: &mut Outputs) {
        if is_wanted == self.is_watching {
            return;
        }
        *self = Self { is_watching: is_wanted, ..Self::default() };
        out.push(if is_wanted {
            let target = WatchTarget::Collection(Collections::new(&core.name).items);
            Output::Watch { watch_id: STRAY_WATCH, target }
        } else {
            Output::Unwatch { watch_id: STRAY_WATCH }
        });
    }

    pub(crate) fn on_watched(&mut self, event: &WatchEvent) {
        self.is_due |= match event {
            WatchEvent::Snapshot { entries, .. } => !entries.is_empty(),
            WatchEvent::Changed { changes, .. } => changes.iter().any(|it| !matches!(it, Change::Removed(_))),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        };
        self.has_seen |= self.is_due;
    }

    /// The worker that has left may have claimed a stray.
    pub(crate) fn on_departure(&mut self) {
        self.is_due |= self.has_seen;
    }

    pub(crate) fn next_request(&mut self, core: &Core) -> Option<(Step, Txn)> {
        if !core.workers.has_joined() || !core.workers.is_known() || !std::mem::take(&mut self.is_due) {
            return None;
        }
        let plain = Collections::new(&core.name);
        let txn = Txn::new()
            .read_back(plain.ready, Page::by_name(1))
            .read_back(plain.later, Page::by_name(1))
            .read_back(plain.claims, Page::by_name(core.limits.items));
        Some((Step::ReadLists, txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let next = match (step, reply) {
            (Step::ReadLists, Reply::Committed(committed)) => {
                let source = Source::first(&committed, core)?;
                let txn = read_items(Txn::new(), &Collections::new(&core.name), source.next_ids(core));
                let txn = read_items(txn, &core.collections, source.next_ids(core));
                Some((Step::ReadItems(source), txn))
            }
            (Step::ReadItems(source), Reply::Committed(committed)) => source.write(committed, core, context),
            (Step::Move(own), Reply::Committed(committed)) => {
                core.on_written(&own, &committed);
                None
            }
            _ => None,
        };
        self.is_due = self.is_watching;
        if self.is_watching { next } else { None }
    }
}

impl Source {
    fn first(committed: &Committed, core: &Core) -> Option<Self> {
        let [ready, later, claims] = committed.reads.as_slice() else { return None };
        if let Some(entry) = [ready, later].into_iter().flat_map(Listing::entries).next() {
            let ids = List::decode(entry.value()).unwrap_or_default().ids;
            let bundle = Bundle::of(vec![Part { list: entry.key().name().clone(), ids }]);
            return Some(Self { stamp: entry.stamp().clone(), bundle, worker: None });
        }
        let abandoned = |entry: &Entry| {
            let worker = worker_of(entry.key().name())?;
            let bundle = Bundle::decode(entry.value()).unwrap_or_default();
            (core.is_own_name(&worker) || !core.workers.contains(&worker)).then(|| Self {
                stamp: entry.stamp().clone(),
                bundle,
                worker: Some(worker),
            })
        };
        claims.entries().iter().find_map(abandoned)
    }

    /// The ids of the next move. Each takes up to four steps.
    fn next_ids(&self, core: &Core) -> impl Iterator<Item = &Name> {
        // A list without ids has no items to read, but the reply leads to its deletion.
        let none = (self.bundle.len() == 0).then(|| self.stamp.key().name());
        self.bundle.items().take((core.limits.items / 8).max(1)).map(|(_, id)| id).chain(none)
    }

    fn write(&self, mut committed: Committed, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?;
        let count = self.next_ids(core).count();
        let known = committed.reads.split_off(count.min(committed.reads.len()));
        let strays = found_items(committed.clone());
        committed.reads = known;
        let known = found_items(committed);
        let plain = Collections::new(&core.name);
        let mut rest = Bundle::default();
        let from = if self.worker.is_some() { Counted::Claimed } else { Counted::Ready };
        for (at, (list, id)) in self.bundle.items().enumerate() {
            match strays.get(id) {
                _ if at >= count => rest.add(list, id),
                Some((stamp, record)) if record.is_open_in(list) => {
                    draft.delete_item(stamp, from);
                    adopt(id, record, &known, &mut draft, millis(context.wall));
                }
                Some((stamp, _)) => draft.require_unchanged(stamp.clone()),
                None => draft.require_absent(plain.items.key(id.clone())),
            }
        }
        let rest = match &self.worker {
            Some(_) => rest.encode_unless_empty(),
            None => {
                List { bytes: 0, ids: rest.items().map(|(_, id)| id.clone()).collect() }.encode_unless_empty()
            }
        };
        draft.shorten(&self.stamp, rest);
        if let Some(worker) = self.worker.as_ref().filter(|worker| !core.is_own_name(worker)) {
            draft.require_absent(core.collections.workers.key(worker.clone()));
        }
        let (txn, own) = draft.finish();
        Some((Step::Move(own), txn))
    }
}

fn adopt(id: &Name, stray: &Record, known: &Items, draft: &mut Draft<'_>, now: u64) {
    match known.get(id) {
        None => draft.create_item(id, stray),
        Some((stamp, item)) if has_expired(item, Retention::default(), now) => {
            draft.update_item(stamp.clone(), Counted::Done, stray, Position::Last);
        }
        Some((stamp, item)) if matches!(item.stage, Stage::Open { .. }) && item.payload == stray.payload => {
            draft.require_unchanged(stamp.clone());
        }
        Some(_) => {
            let start: String = id.as_str().chars().take(40).collect();
            let refused = Record { stage: Stage::Dead { at: now }, reason: REFUSED.into(), ..stray.clone() };
            draft.create_item(&Name::internal(format!("{start}~{now:x}.{:x}", draft.number())), &refused);
        }
    }
}
