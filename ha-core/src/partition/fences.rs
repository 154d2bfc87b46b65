//! Gives each grant of a partition an entry of its own, which its fence checks.
//!
//! This machine stands between the [owner](super::owner) and the service. It creates the *mark* of a
//! partition before the service gets it, and deletes the mark before the owner hears that the work has
//! stopped. So a former owner's fence fails before the partition moves.
//!
//! All members use the same key for a partition. One that gets it by force finds the mark of the former
//! owner, and deletes it first. A mark is created only while the member's record is unchanged, so a former
//! owner cannot create one late. So at most one fence of a partition holds at any time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::owner::{self, OwnerState, Request, Start};
use super::record::Keys;
use crate::engine::{Context, Input, Machine, Output, Pending, SessionState, invariant};
use crate::error::Error;
use crate::names::{Collection, Key, Name};
use crate::session::LossReason;
use crate::spi::{Entry, Listing, Naming, Outcome, Page, Stamp, Txn};
use crate::time::Instant;

/// The back-off after a failed request.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The most creations that are under way. A transaction can create only one mark.
const CREATIONS_MAX: usize = 64;
/// The page size of the scan after a rollback.
const SCAN_LIMIT: usize = 512;
/// Tells the tags of this machine from those of the owner.
const OWN_TAG: u64 = 1 << 63;

/// A grant: its partition and its token.
type Id = (u32, u64);
type Outputs = Vec<Output<Delivery>>;

#[derive(Debug)]
pub(super) enum Delivery {
    /// The partition may run, and has this mark.
    Start(Start, Stamp),
    /// Any other delivery of the owner.
    Owner(owner::Delivery),
}

#[derive(Clone, Debug)]
pub(super) struct FencedOwner {
    owner: OwnerState,
    collection: Collection,
    /// The most marks that one commit deletes.
    deletions_max: usize,
    session: SessionState,
    pending: Pending<Purpose>,
    /// The grants that wait for their marks.
    starting: BTreeMap<Id, Start>,
    /// Those of them whose next step is a creation, and those whose next step is to read their key.
    to_create: BTreeSet<Id>,
    to_read: BTreeSet<Id>,
    /// The marks that wait for the creations before them, so that the service gets its partitions in order.
    created: BTreeMap<Id, Stamp>,
    /// The marks of the grants that the service has.
    held: BTreeMap<Id, Stamp>,
    to_delete: VecDeque<Garbage>,
    /// The grants that have ended with their marks. The owner has to ask for them again.
    forgotten: BTreeSet<Id>,
    /// A state of the record that the store has left. Creations wait for the watch to show the next one.
    outdated: Option<Stamp>,
    scan: Option<Scan>,
    /// What the owner has yet to hear.
    to_owner: VecDeque<Request>,
}

/// A mark to delete, and what follows.
#[derive(Clone, Debug)]
struct Garbage {
    mark: Stamp,
    then: AfterDeletion,
}

#[derive(Clone, Debug)]
enum AfterDeletion {
    Nothing,
    Tell(Request),
    Create(Id),
}

/// The search for marks that a rollback has lost or restored.
#[derive(Clone, Debug)]
struct Scan {
    after: Option<Name>,
    /// The grants whose marks it has yet to find.
    missing: BTreeMap<Name, Id>,
}

/// Why a request was sent.
#[derive(Clone, Debug)]
enum Purpose {
    /// Under this state of the record.
    Create(Id, Stamp),
    Delete(Vec<Garbage>),
    Read(Id),
    Scan,
}

impl Machine for FencedOwner {
    type Request = Request;
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        self.session.apply(&input);
        match input {
            Input::Committed { tag, outcome } if tag & OWN_TAG != 0 => {
                self.on_committed(tag, outcome, now, out)
            }
            Input::Listed { tag, listing } if tag & OWN_TAG != 0 => self.on_listed(tag, listing, now, out),
            Input::Stale { tag } if tag & OWN_TAG != 0 => self.on_unknown(tag),
            Input::Request(request) => self.on_request(request),
            input => {
                match input {
                    Input::SessionDown => self.on_session_down(),
                    Input::Rollback { .. } => self.on_rollback(),
                    _ => {}
                }
                self.step_owner(input, context, out);
            }
        }
        self.start_created(out);
        while let Some(request) = self.to_owner.pop_front() {
            self.step_owner(Input::Request(request), context, out);
        }
        self.session.expire_timers(now);
        if !self.session.is_down() && !self.session.is_backing_off() {
            self.send_deletions(out);
            self.send_creations(out);
            self.send_scan(out);
        }
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        invariant(
            !self.session.is_down() || (self.held.is_empty() && self.starting.is_empty()),
            "a partition has a mark, or waits for one, only in a session",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        let hold_until = if self.starting.is_empty() { None } else { self.session.hold_until() };
        self.session.retry_at().into_iter().chain(hold_until).chain(self.owner.next_wake()).min()
    }

    fn is_idle(&self) -> bool {
        self.owner.is_idle() && self.to_delete.is_empty() && self.pending.is_empty() && self.scan.is_none()
    }
}

impl FencedOwner {
    pub(super) fn new(keys: Keys, operations_max: usize) -> Self {
        Self {
            collection: keys.fences.clone(),
            deletions_max: operations_max,
            owner: OwnerState::new(keys),
            session: SessionState::default(),
            pending: Pending::default(),
            starting: BTreeMap::new(),
            to_create: BTreeSet::new(),
            to_read: BTreeSet::new(),
            created: BTreeMap::new(),
            held: BTreeMap::new(),
            to_delete: VecDeque::new(),
            forgotten: BTreeSet::new(),
            outdated: None,
            scan: None,
            to_owner: VecDeque::new(),
        }
    }

    // Between the owner and the service -----------------------------------------------------------

    fn on_request(&mut self, request: Request) {
        let (Request::Stopped { partition, token } | Request::Restart { partition, token }) = request else {
            return self.to_owner.push_back(request);
        };
        match self.held.remove(&(partition, token)) {
            Some(mark) => self.to_delete.push_back(Garbage { mark, then: AfterDeletion::Tell(request) }),
            None if self.forgotten.remove(&(partition, token)) => {
                self.to_owner.push_back(Request::Restart { partition, token });
            }
            None => self.to_owner.push_back(request),
        }
    }

    fn step_owner(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        let mut outputs = Vec::new();
        self.owner.step(input, context, &mut outputs);
        for output in outputs {
            out.extend(match output {
                Output::Deliver(delivery) => self.on_delivery(delivery).map(Output::Deliver),
                Output::Commit { tag, txn } => Some(Output::Commit { tag, txn }),
                Output::List { tag, collection, page } => Some(Output::List { tag, collection, page }),
                Output::Watch { watch_id, target } => Some(Output::Watch { watch_id, target }),
                Output::Unwatch { watch_id } => Some(Output::Unwatch { watch_id }),
                Output::Reconciled => Some(Output::Reconciled),
            });
        }
    }

    fn on_delivery(&mut self, delivery: owner::Delivery) -> Option<Delivery> {
        match delivery {
            owner::Delivery::Start(start) => {
                let id = (start.partition, start.token);
                self.to_create.insert(id);
                self.starting.insert(id, start);
                return None;
            }
            owner::Delivery::Revoke { partition, token, .. }
            | owner::Delivery::End { partition, token, .. }
                if self.starting.contains_key(&(partition, token)) =>
            {
                self.starting.remove(&(partition, token));
                self.to_owner.push_back(Request::Stopped { partition, token });
                return None;
            }
            owner::Delivery::End { partition, token, .. } => {
                let mark = self.held.remove(&(partition, token));
                self.to_delete.extend(mark.map(|mark| Garbage { mark, then: AfterDeletion::Nothing }));
            }
            _ => {}
        }
        Some(Delivery::Owner(delivery))
    }

    /// The marks have vanished with the session. The owner ends all grants next.
    fn on_session_down(&mut self) {
        let mut deleted = Vec::from(std::mem::take(&mut self.to_delete));
        for purpose in self.pending.iter() {
            if let Purpose::Delete(garbage) = purpose {
                deleted.extend(garbage.iter().cloned());
            }
        }
        self.on_deleted(deleted);
        self.pending.clear();
        self.created.clear();
        self.held.clear();
        self.to_create.clear();
        self.to_read.clear();
        self.scan = None;
    }

    fn on_rollback(&mut self) {
        self.to_read.extend(std::mem::take(&mut self.created).into_keys());
        self.begin_scan();
    }

    // Requests ------------------------------------------------------------------------------------

    fn key(&self, start: &Start) -> Key {
        self.collection.key(start.name.clone().unwrap_or_else(|| Name::internal(start.partition.to_string())))
    }

    fn send_deletions(&mut self, out: &mut Outputs) {
        if !self.to_delete.is_empty() && !self.pending.iter().any(|it| matches!(it, Purpose::Delete(_))) {
            // A transaction names a key once, but a key can have several incarnations to delete.
            let mut keys = BTreeSet::new();
            let next = self.to_delete.iter().take(self.deletions_max);
            let count = next.take_while(|it| keys.insert(it.mark.key())).count();
            let batch = Vec::from_iter(self.to_delete.drain(..count));
            self.delete(batch, out);
        }
    }

    fn delete(&mut self, batch: Vec<Garbage>, out: &mut Outputs) {
        let txn = batch.iter().fold(Txn::new(), |txn, it| txn.delete(it.mark.clone()));
        self.commit(Purpose::Delete(batch), txn, out);
    }

    fn send_creations(&mut self, out: &mut Outputs) {
        for id in std::mem::take(&mut self.to_read) {
            if let Some(start) = self.starting.get(&id) {
                let page = Page::only(self.key(start).name().clone());
                self.list(Purpose::Read(id), page, out);
            }
        }
        if self.to_create.is_empty() || self.session.is_on_hold() {
            return;
        }
        let record = self.owner.record_stamp().filter(|it| self.outdated.as_ref() != Some(*it));
        let Some(record) = record.cloned() else { return };
        let mut under_way = self.pending.iter().filter(|it| matches!(it, Purpose::Create(..))).count();
        while under_way < CREATIONS_MAX
            && let Some(id) = self.to_create.pop_first()
        {
            let Some(start) = self.starting.get(&id) else { continue };
            let txn = Txn::new().unchanged(record.clone());
            let txn = txn.create_owned(self.key(start), start.token.to_string(), Naming::Reusable);
            self.commit(Purpose::Create(id, record.clone()), txn, out);
            under_way += 1;
        }
    }

    fn begin_scan(&mut self) {
        self.outdated = None;
        self.pending.retain(|purpose| !matches!(purpose, Purpose::Scan));
        let missing = self.held.iter().map(|(id, mark)| (mark.key().name().clone(), *id)).collect();
        self.scan = (!self.session.is_down()).then_some(Scan { after: None, missing });
    }

    fn send_scan(&mut self, out: &mut Outputs) {
        if let Some(scan) = &self.scan
            && !self.pending.iter().any(|it| matches!(it, Purpose::Scan))
        {
            let page = scan.after.clone().map_or(Page::by_name(SCAN_LIMIT), |it| Page::after(it, SCAN_LIMIT));
            self.list(Purpose::Scan, page, out);
        }
    }

    fn commit(&mut self, purpose: Purpose, txn: Txn, out: &mut Outputs) {
        self.pending.commit(purpose, txn, out);
        tag_last(out);
    }

    fn list(&mut self, purpose: Purpose, page: Page, out: &mut Outputs) {
        self.pending.list(purpose, &self.collection, page, out);
        tag_last(out);
    }

    // Answers -------------------------------------------------------------------------------------

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        match (self.pending.take(tag ^ OWN_TAG), outcome) {
            (Some(Purpose::Create(id, _)), Ok(Outcome::Committed(committed))) => {
                if let Some(mark) = committed.stamps.into_iter().flatten().next() {
                    self.created.insert(id, mark);
                }
            }
            (Some(Purpose::Create(id, record)), Ok(Outcome::Conflict(it)))
                if it.keys.contains(record.key()) =>
            {
                self.outdated = Some(record);
                self.to_create.insert(id);
            }
            (Some(Purpose::Create(id, _)), Ok(Outcome::Conflict(_))) => _ = self.to_read.insert(id),
            (Some(Purpose::Create(id, _)), Err(error)) => {
                self.to_create.insert(id);
                self.session.hold_or_back_off(&error, now, BACK_OFF);
            }
            // A new owner has replaced one of them.
            (Some(Purpose::Delete(batch)), Ok(Outcome::Conflict(_))) if batch.len() > 1 => {
                batch.into_iter().for_each(|garbage| self.delete(vec![garbage], out));
            }
            (Some(Purpose::Delete(batch)), Ok(_)) => self.on_deleted(batch),
            (Some(Purpose::Delete(batch)), Err(_)) => {
                self.to_delete.extend(batch);
                self.session.back_off_until(now + BACK_OFF);
            }
            _ => {}
        }
    }

    fn start_created(&mut self, out: &mut Outputs) {
        let creations = self.pending.iter().filter_map(|purpose| match purpose {
            Purpose::Create(id, _) => Some(*id),
            _ => None,
        });
        let later = creations.min().map(|first| self.created.split_off(&first)).unwrap_or_default();
        for (id, mark) in std::mem::replace(&mut self.created, later) {
            self.on_created(id, mark, out);
        }
    }

    fn on_created(&mut self, id: Id, mark: Stamp, out: &mut Outputs) {
        match self.starting.remove(&id) {
            Some(start) => {
                self.held.insert(id, mark.clone());
                out.push(Output::Deliver(Delivery::Start(start, mark)));
            }
            None => self.to_delete.push_back(Garbage { mark, then: AfterDeletion::Nothing }),
        }
    }

    fn on_deleted(&mut self, batch: Vec<Garbage>) {
        for garbage in batch {
            match garbage.then {
                AfterDeletion::Nothing => {}
                AfterDeletion::Tell(request) => self.to_owner.push_back(request),
                AfterDeletion::Create(id) => _ = self.to_create.insert(id),
            }
        }
    }

    /// The answer is from before a rollback, or there is none.
    fn on_unknown(&mut self, tag: u64) {
        match self.pending.take(tag ^ OWN_TAG) {
            Some(Purpose::Create(id, _)) => {
                self.to_read.insert(id);
                // The mark of a grant that has ended meanwhile may exist.
                self.begin_scan();
            }
            Some(Purpose::Delete(batch)) => self.to_delete.extend(batch),
            Some(Purpose::Read(id)) => _ = self.to_read.insert(id),
            Some(Purpose::Scan) | None => {}
        }
    }

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        let Ok(listing) = listing else {
            self.session.back_off_until(now + BACK_OFF);
            return self.on_unknown(tag);
        };
        match self.pending.take(tag ^ OWN_TAG) {
            Some(Purpose::Read(id)) => self.on_read(id, &listing, now),
            Some(Purpose::Scan) => self.on_scanned(&listing, out),
            _ => {}
        }
    }

    /// Deletes the mark of a former owner. That of a later one means that this grant is about to end.
    fn on_read(&mut self, id: Id, listing: &Listing, now: Instant) {
        let Some(key) = self.starting.get(&id).map(|start| self.key(start)) else { return };
        match listing.entries().iter().find(|entry| *entry.key() == key) {
            None => _ = self.to_create.insert(id),
            Some(entry) if token_of(entry) > id.1 => {
                self.to_read.insert(id);
                self.session.back_off_until(now + BACK_OFF);
            }
            Some(entry) => {
                let mark = entry.stamp().clone();
                self.to_delete.push_back(Garbage { mark, then: AfterDeletion::Create(id) });
            }
        }
    }

    /// Deletes the restored marks, and ends the grants whose marks are lost.
    fn on_scanned(&mut self, listing: &Listing, out: &mut Outputs) {
        let Some(mut scan) = self.scan.take() else { return };
        let held = BTreeMap::from_iter(self.held.values().map(|mark| (mark.key(), mark)));
        let starting = BTreeSet::from_iter(self.starting.values().map(|start| self.key(start)));
        for entry in listing.entries().iter().filter(|entry| self.session.owns(entry)) {
            if held.get(entry.key()).is_some_and(|mark| mark.is_same_incarnation(entry.stamp())) {
                scan.missing.remove(entry.key().name());
            } else if !starting.contains(entry.key()) {
                self.to_delete
                    .push_back(Garbage { mark: entry.stamp().clone(), then: AfterDeletion::Nothing });
            }
        }
        if listing.has_more() {
            scan.after = listing.entries().last().map(|entry| entry.key().name().clone());
            self.scan = Some(scan);
            return;
        }
        for (partition, token) in scan.missing.into_values() {
            if self.held.remove(&(partition, token)).is_some() {
                self.forgotten.insert((partition, token));
                let end = owner::Delivery::End { partition, token, reason: LossReason::Forgotten };
                out.push(Output::Deliver(Delivery::Owner(end)));
            }
        }
    }
}

fn tag_last(out: &mut Outputs) {
    if let Some(Output::Commit { tag, .. } | Output::List { tag, .. }) = out.last_mut() {
        *tag |= OWN_TAG;
    }
}

/// A mark that cannot be read is replaced.
fn token_of(mark: &Entry) -> u64 {
    str::from_utf8(mark.value()).ok().and_then(|text| text.parse().ok()).unwrap_or(0)
}
