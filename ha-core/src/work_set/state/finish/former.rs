//! Ends the claims of a session that this process has outlived.
//!
//! The grants end with the session, unless they [outlast](super::outlast) it. But the process still
//! knows how each attempt went. In its next session it stores the verdicts that were waiting. It
//! gives the other items back as interrupted by an outage, which counts against none of them.
//!
//! Another worker may have rescued an item by then, and has counted a death. The verdict then replaces
//! the rescue, for as long as no worker has claimed the item. After that it is too late, and the
//! process only [tells](super::super::shared::outlived) the others that it has not died.
//!
//! # Why an item is still completed once
//!
//! A write requires the item to be as it was read, and one of these:
//!
//! | the item is | the write also requires | so |
//! |---|---|---|
//! | as it was claimed | that its claim list exists | the claim is the latest one, as in any settlement |
//! | open, as it was claimed or rescued | that its list is unchanged and names it | no worker has it |
//! | a dead letter, by the rescue | nothing more | no worker has it |
//!
//! The end of any later attempt would have written the item. The write grants nothing, so it need not
//! wait for the end of a hold. The [rescuer](super::super::upkeep) deletes the claim lists afterwards.

use std::collections::{BTreeMap, BTreeSet};

use super::outlast::Outlasting;
use super::settle::{Verdict, is_permanent};
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::{Key, Name};
use crate::session::LossReason;
use crate::spi::{Committed, Entry, Listing, Page, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::collections::Collections;
use crate::work_set::history::{AttemptEnd, Occasion};
use crate::work_set::lists::{List, is_prefetched};
use crate::work_set::queues::InQueue;
use crate::work_set::record::{Counted, Record, Stage};
use crate::work_set::state::keyed::writes::Tails;
use crate::work_set::state::shared::held::{Activity, Held, lost};
use crate::work_set::state::shared::known::Known;
use crate::work_set::state::shared::successors::Successors;
use crate::work_set::state::shared::txn::{Draft, millis};
use crate::work_set::state::shared::workers::{OwnWrites, session_of};
use crate::work_set::state::{Core, Outputs, Reply};

/// After this many conflicts and failures in a session, other requests no longer wait for these.
const SETBACKS: u32 = 8;
/// An item may take this many steps beside its own: its list or dead letter, and its blocked turn.
const PLACES: usize = 2;

#[derive(Debug, Default)]
pub(crate) struct FormerClaims {
    claims: BTreeMap<u64, Former>,
    setbacks: u32,
    /// The claims whose handlers go on. One that ends before its next session becomes one of the others.
    pub(crate) outlasting: Outlasting,
}

#[derive(Debug)]
struct Former {
    held: Held,
    /// The session that made the claim.
    session: Name,
    /// `None` if the attempt has no result.
    verdict: Option<Verdict>,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the claim lists and the items of these claims.
    ReadItems(Vec<u64>),
    /// Reads where rescued items are, which successors exist, and the tails of some keys.
    ReadPlaces { found: Vec<Found>, places: usize, keys: Vec<Name> },
    /// Writes the items of the claims `stored`, and confirms that other workers have those of `taken`.
    Write { stored: Vec<u64>, taken: Vec<u64>, own: OwnWrites },
}

/// An item at which no later attempt has ended.
#[derive(Debug)]
pub(crate) struct Found {
    claim: u64,
    stamp: Stamp,
    record: Record,
    /// Its claim list, unless it was rescued.
    claim_list: Option<Stamp>,
}

/// The entries that a request has read.
type Entries = BTreeMap<Key, Entry>;

impl FormerClaims {
    /// Takes over the claims of a session that has ended.
    pub(crate) fn extend(&mut self, claims: impl Iterator<Item = (u64, Held)>) {
        self.setbacks = 0;
        // The rescue of an item that rests counts nothing.
        for (claim, held) in claims.filter(|(_, held)| !matches!(held.activity, Activity::Resting(_))) {
            if held.has_tolerance() && held.activity == Activity::Running {
                self.outlasting.insert(claim, held);
            } else {
                self.insert(claim, held);
            }
        }
    }

    fn insert(&mut self, claim: u64, held: Held) {
        if let Some(session) = held.worker().as_ref().and_then(session_of).map(Name::internal) {
            self.claims.insert(claim, Former { held, session, verdict: None });
        }
    }

    /// Notes that the handler of `claim` no longer goes on.
    pub(crate) fn stop(&mut self, claim: u64) {
        if let Some(held) = self.outlasting.remove(claim) {
            self.insert(claim, held);
        }
    }

    /// Ends an outlasting claim whose list is gone. Its verdict may still replace a rescue.
    pub(crate) fn lose(&mut self, claim: u64, core: &Core, out: &mut Outputs) {
        self.stop(claim);
        self.decide(core);
        out.push(lost(claim, LossReason::Forgotten));
    }

    /// Ends the outlasting claims whose deadline has passed, and tells the rescuer which lists are
    /// still needed.
    pub(crate) fn tick(&mut self, core: &mut Core, now: Instant, out: &mut Outputs) {
        for claim in self.outlasting.tick(now) {
            self.stop(claim);
            // An extension needs no store, so the handler is to blame.
            if let Some(former) = self.claims.get_mut(&claim) {
                former.verdict = Some(Verdict::at_deadline(&former.held.policy));
            }
            out.push(lost(claim, LossReason::Overdue));
        }
        let all = self.claims.values().map(|it| &it.held).chain(self.outlasting.iter().map(|(_, held)| held));
        let lists =
            BTreeSet::from_iter(all.filter(|held| held.has_tolerance()).map(|held| held.list.clone()));
        if !core.former_lists.is_subset(&lists) {
            core.held.doubt_lists();
        }
        core.former_lists = lists;
    }

    /// Keeps `verdict` for the next session. Returns false if it says no more than that the claim was
    /// lost, or if the claim has a verdict already.
    pub(crate) fn keep(&mut self, claim: u64, verdict: &Verdict) -> bool {
        let Some(former) = self.claims.get_mut(&claim).filter(|it| it.verdict.is_none()) else {
            return false;
        };
        // Without a tolerance, a deadline may have passed only because its extension did not reach the store.
        let is_overdue = *verdict == Verdict::at_deadline(&former.held.policy);
        let is_loss = *verdict == Verdict::Release || (is_overdue && !former.held.has_tolerance());
        if is_loss || planted(Bug::ResultEndsWithSession) {
            return false;
        }
        former.verdict = Some(verdict.clone());
        true
    }

    /// Decides about the attempts without a result, once there is a session. Unless an outage has ended them,
    /// they are abandoned.
    pub(crate) fn decide(&mut self, core: &Core) {
        if core.session.is_down() {
            return;
        }
        self.claims.retain(|_, former| {
            if former.verdict.is_none() && core.outlived.is_own(&former.session) {
                former.verdict = Some(Verdict::Outage);
            }
            former.verdict.is_some()
        });
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.claims.is_empty() && self.outlasting.is_empty()
    }

    /// Whether they go before all other requests, so that this process does not run their items again.
    pub(crate) fn is_urgent(&self) -> bool {
        self.setbacks < SETBACKS
    }

    // Requests and replies ------------------------------------------------------------------------

    pub(crate) fn next_request(&self, core: &Core) -> Option<(Step, Txn)> {
        if self.claims.is_empty() || !core.workers.has_joined() {
            return None;
        }
        let batch = self.next_batch(core);
        let held = || batch.iter().map(|claim| &self.claims[claim].held);
        let lists = BTreeSet::from_iter(held().map(|held| core.collections.claims.key(held.list.clone())));
        let items = held().map(|held| core.collections.items.key(held.id.clone()));
        let txn = read(Txn::new(), lists.into_iter().chain(items));
        Some((Step::ReadItems(batch), txn))
    }

    /// A completion with successors goes alone. A request can name an item only once.
    fn next_batch(&self, core: &Core) -> Vec<u64> {
        let most = (core.limits.items / (2 + PLACES)).max(1);
        let mut ids = BTreeSet::new();
        let plain = self.claims.iter().filter(|(_, it)| it.successors().is_none() && ids.insert(&it.held.id));
        let batch = Vec::from_iter(plain.map(|(claim, _)| *claim).take(most));
        if batch.is_empty() { self.claims.keys().copied().take(1).collect() } else { batch }
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::ReadItems(batch), Reply::Committed(committed)) => {
                return self.on_items_read(batch, &by_key(committed.reads), core, context);
            }
            (Step::ReadPlaces { found, places, keys }, Reply::Committed(mut committed)) => {
                let mut tails = Tails::default();
                tails.learn(keys, &mut committed.reads);
                let places = by_key(committed.reads.drain(..places.min(committed.reads.len())));
                self.on_successors_read(found.first()?.claim, committed, core, context)?;
                return self.write(found, &places, tails, core, context);
            }
            (Step::Write { stored, taken, own }, Reply::Committed(committed)) => {
                core.on_written(&own, &committed);
                stored.iter().for_each(|claim| drop(self.claims.remove(claim)));
                taken.into_iter().for_each(|claim| self.give_up(claim, core));
            }
            // A later read shows whether a write without an answer was applied.
            (_, Reply::Stale | Reply::SessionLost) => {}
            (_, Reply::Failed(error)) if is_permanent(&error) && !error.is_store_full() => {
                self.next_batch(core).into_iter().for_each(|claim| self.give_up(claim, core));
            }
            (Step::ReadItems(_) | Step::ReadPlaces { .. }, Reply::Conflict(_)) => core.back_off(context.now),
            (_, Reply::Conflict(_) | Reply::Failed(_)) => self.setbacks = self.setbacks.saturating_add(1),
        }
        None
    }

    /// Leaves an item to the other workers, which may have counted a death against it.
    fn give_up(&mut self, claim: u64, core: &mut Core) {
        if let Some(former) = self.claims.remove(&claim) {
            core.outlived.tell(&former.session);
        }
    }

    fn on_items_read(
        &mut self,
        batch: Vec<u64>,
        entries: &Entries,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let mut found = Vec::new();
        for claim in batch {
            let Some(former) = self.claims.get(&claim) else { continue };
            let item = entries.get(&core.collections.items.key(former.held.id.clone()));
            match item.map(|entry| (entry.stamp().clone(), Record::read(entry))) {
                None | Some((_, Record { stage: Stage::Done { .. }, .. })) => {
                    drop(self.claims.remove(&claim))
                }
                Some((stamp, record)) if stamp == former.held.stamp => {
                    let list = entries.get(&core.collections.claims.key(former.held.list.clone()));
                    found.push(Found { claim, stamp, record, claim_list: list.map(|it| it.stamp().clone()) });
                }
                Some((stamp, record)) if former.is_only_rescued(&stamp, &record) => {
                    found.push(Found { claim, stamp, record, claim_list: None });
                }
                Some(_) => self.give_up(claim, core),
            }
        }
        let successors = self.claims.get(&found.first()?.claim)?.successors();
        let places = BTreeSet::from_iter(found.iter().flat_map(|it| it.places(&core.collections)));
        if places.is_empty() && successors.is_none() {
            return self.write(found, &Entries::new(), Tails::default(), core, context);
        }
        let dead = found.iter().filter(|it| matches!(it.record.stage, Stage::Dead { .. }));
        let keys =
            dead.filter_map(|it| it.record.key()).chain(successors.into_iter().flat_map(Successors::keys));
        let keys = Vec::from_iter(BTreeSet::from_iter(keys.cloned()));
        let mut txn = read(Txn::new(), places.iter().cloned());
        if let Some(successors) = successors {
            txn = Known::read(txn, successors.ids(), core, context);
        }
        let txn = Tails::read(txn, &core.collections, &keys);
        Some((Step::ReadPlaces { found, places: places.len(), keys }, txn))
    }

    /// Returns `None` if the read has to be repeated.
    fn on_successors_read(
        &mut self,
        claim: u64,
        committed: Committed,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<()> {
        let former = self.claims.get_mut(&claim)?;
        if let Some(successors) = former.verdict.as_mut().and_then(Verdict::successors_mut) {
            let known = Known::of(committed, core)?;
            successors.on_read(
                &known.items,
                known.retention(former.held.policy.retention),
                millis(context.wall),
            );
        }
        Some(())
    }

    fn write(
        &self,
        found: Vec<Found>,
        places: &Entries,
        tails: Tails,
        core: &Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let draft = core.draft(context)?.knowing(tails);
        let mut batch = Batch { draft, collections: &core.collections, places, lists: BTreeMap::new() };
        let mut stored = Vec::new();
        let mut taken = Vec::new();
        for found in found {
            let former = self.claims.get(&found.claim)?;
            let verdict = former.verdict.as_ref()?;
            let now = millis(context.wall);
            let occasion =
                Occasion { node: Some(core.process.node.as_str()), session: former.session.as_str(), now };
            let record = verdict.apply(&former.held, occasion);
            let position = verdict.position(&former.held, now);
            if !batch.draft.fits(&record, position, batch.lists.len() + PLACES) {
                break;
            }
            let Some((from, record)) = batch.take_out(&found, record) else {
                // The id also leaves its list when the item moves. Only an unchanged item proves a claim.
                batch.draft.skip_item(&former.held.id, Some(&found.stamp));
                taken.push(found.claim);
                continue;
            };
            if matches!(record.stage, Stage::Done { .. }) {
                batch.draft.keep_done_for(former.held.policy.retention);
            }
            batch.draft.update_item(found.stamp, from, &record, position);
            if let Some(successors) = former.successors() {
                successors.write(&mut batch.draft, |_| false);
            }
            stored.push(found.claim);
        }
        let (txn, own) = batch.finish();
        Some((Step::Write { stored, taken, own }, txn))
    }
}

impl Former {
    fn successors(&self) -> Option<&Successors> {
        self.verdict.as_ref()?.successors()
    }

    /// Whether the rescue from this claim is all that has happened to the item.
    fn is_only_rescued(&self, stamp: &Stamp, item: &Record) -> bool {
        let held = &self.held;
        let is_same = stamp.is_same_incarnation(&held.stamp) && item.payload == held.record.payload;
        if !is_same || !matches!(item.stage, Stage::Open { due: 0 } | Stage::Dead { .. }) {
            return false;
        }
        if item.claims == held.stored_claims {
            // The rescue of a prefetched or kept item notes no attempt.
            return is_prefetched(&held.list) && (item.is_survivor() || item.is_suspect());
        }
        let Some(last) = item.history.attempts().into_iter().next() else { return false };
        // A redrive resets the counts, and keeps the history.
        let is_as_counted = last.end == AttemptEnd::Outage || item.abandons > 0;
        let is_by_rescuer = last.node.is_none() && last.session == self.session.as_str();
        is_by_rescuer && is_as_counted && (last.number == item.claims || planted(Bug::LateResultStored))
    }
}

impl Found {
    /// The entries that show whether the item is free, unless its claim list does.
    fn places(&self, collections: &Collections) -> Vec<Key> {
        let id = self.stamp.key().name();
        match self.record.stage {
            _ if self.claim_list.is_some() => Vec::new(),
            Stage::Open { due } => {
                self.record.list.iter().map(|it| collections.lists(due).key(it.clone())).collect()
            }
            _ => {
                let blocked = collections.queues().map(|queues| queues.blocked.key(id.clone()));
                [collections.dead.key(id.clone())].into_iter().chain(blocked).collect()
            }
        }
    }
}

/// The write of some items, and of the entries that name them.
struct Batch<'a> {
    draft: Draft<'a>,
    collections: &'a Collections,
    places: &'a Entries,
    /// The lists that have named the items. A claim list stays as it is, so it has no rest.
    lists: BTreeMap<Key, (Stamp, Option<List>)>,
}

impl Batch<'_> {
    /// Takes an item out of its place, to become `record`. Returns what it has counted as, and the
    /// record with its place in its queue. Returns `None` if the item is not free.
    fn take_out<'r>(
        &mut self,
        found: &Found,
        record: Record<&'r [u8]>,
    ) -> Option<(Counted, Record<&'r [u8]>)> {
        if let Some(list) = &found.claim_list {
            self.lists.insert(list.key().clone(), (list.clone(), None));
            return Some((Counted::Claimed, record));
        }
        let places = found.places(self.collections);
        let place = places.first().and_then(|key| self.places.get(key));
        if matches!(found.record.stage, Stage::Open { .. }) {
            let is_free = place.is_some_and(|list| self.shorten(list, found.stamp.key().name()));
            return (is_free || planted(Bug::TakenItemSettled)).then_some((Counted::Ready, record));
        }
        // A transaction cannot delete the dead letter and create it again.
        if matches!(record.stage, Stage::Dead { .. }) {
            return None;
        }
        let blocked = places.get(1).and_then(|key| self.places.get(key));
        for entry in place.into_iter().chain(blocked) {
            self.draft.delete(entry.stamp());
        }
        // A dead letter that does not block its key has passed its turn on.
        let queue = match record.stage {
            _ if blocked.is_some() => record.queue.clone(),
            Stage::Open { .. } => record.key().cloned().map(InQueue::new),
            _ => None,
        };
        Some((Counted::Dead, Record { queue, ..record }))
    }

    /// Takes `id` out of `list`. Returns whether it was there.
    fn shorten(&mut self, list: &Entry, id: &Name) -> bool {
        let known = self.lists.get(list.key()).and_then(|(_, rest)| rest.clone());
        let Some(mut rest) = known.or_else(|| List::decode(list.value())) else { return false };
        let Some(at) = rest.ids.iter().position(|it| it == id) else { return false };
        rest.ids.remove(at);
        self.lists.insert(list.key().clone(), (list.stamp().clone(), Some(rest)));
        true
    }

    fn finish(mut self) -> (Txn, OwnWrites) {
        for (stamp, rest) in self.lists.values() {
            match rest {
                Some(rest) => drop(self.draft.shorten(stamp, rest.encode_unless_empty())),
                None => self.draft.require_held(stamp),
            }
        }
        self.draft.finish()
    }
}

fn read(txn: Txn, keys: impl Iterator<Item = Key>) -> Txn {
    keys.fold(txn, |txn, key| txn.read_back(key.collection().clone(), Page::only(key.name().clone())))
}

fn by_key(reads: impl IntoIterator<Item = Listing>) -> Entries {
    reads.into_iter().flat_map(Listing::into_entries).map(|entry| (entry.key().clone(), entry)).collect()
}
