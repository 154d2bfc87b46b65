//! Lets the claims of a work-set with an outage tolerance outlast their session.
//!
//! The name of their claim list has the tolerance. Their grants stay valid for that long after the session
//! ([`bridge`](crate::session::bridge)), and other workers [wait](super::super::upkeep) for that long before
//! a rescue. In its next session, the process writes its new worker into each list as the *heir*. From then
//! on the claims are those of that worker. The list and the item stay, and with them the token and the fence.
//!
//! # Why no two attempts overlap
//!
//! * A grant follows the new session only after the commit that names the heir, and only if it has
//!   not run out.
//! * That commit and a rescue both require the list to be unchanged, so only one of them is
//!   applied. A rescuer that reads the list again has to wait for the heir.
//! * After a rollback, a list that has lost its heir [ends its claims](super::super::upkeep). For a list that
//!   is lost as a whole, see [`lost_claims`](super::super::shared::lost_claims).
//!
//! The write grants nothing new, so it need not wait for the end of a hold.
//!
//! A shutdown may have to leave a list behind. It marks that list, so that the others do not wait.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::names::Name;
use crate::spi::{Committed, Listing, Page, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::lists::{Bundle, tolerance_of};
use crate::work_set::state::shared::held::{ClaimList, Held};
use crate::work_set::state::{Core, Delivery, Outputs, Reply};

/// A request has at most this many lists, each of which may be large.
const LISTS: usize = 8;
/// After a failure, other requests go first for this long. They may make room in the store.
const PAUSE: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(crate) struct Outlasting {
    /// The claims of former sessions whose handlers may still run.
    running: BTreeMap<u64, Held>,
    paused_until: Option<Instant>,
    has_resumed: bool,
    /// The lists that the shutdown has dealt with.
    left: BTreeSet<Name>,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads these lists. `is_leaving` says whether that is for a shutdown.
    Read { lists: Vec<Name>, is_leaving: bool },
    /// Names the worker `heir` in these lists.
    Resume { lists: Vec<Name>, heir: Stamp },
    /// Marks these lists as left.
    Leave(Vec<Name>),
}

impl Outlasting {
    pub(crate) fn insert(&mut self, claim: u64, held: Held) {
        self.running.insert(claim, held);
    }

    pub(crate) fn remove(&mut self, claim: u64) -> Option<Held> {
        self.running.remove(&claim)
    }

    /// Sets the deadline of `claim`. Returns false unless it is one of these.
    pub(crate) fn start_deadline(&mut self, claim: u64, at: Instant, out: &mut Outputs) -> bool {
        let Some(held) = self.running.get_mut(&claim) else { return false };
        held.deadline = Some(at);
        out.push(Output::Deliver(Delivery::Deadline { claim, at }));
        true
    }

    pub(crate) fn on_unused(&mut self, claim: u64) {
        if let Some(held) = self.running.get_mut(&claim) {
            held.is_in_use = false;
        }
    }

    pub(crate) fn contains(&self, claim: u64) -> bool {
        self.running.contains_key(&claim)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.running.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u64, &Held)> {
        self.running.iter().map(|(claim, held)| (*claim, held))
    }

    /// Whether claims have ever continued. The process then needs its watches, even if it wants no item.
    pub(crate) fn has_resumed(&self) -> bool {
        self.has_resumed
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.running.values().filter_map(|held| held.deadline).chain(self.paused_until).min()
    }

    /// Returns the claims whose deadline has passed.
    pub(crate) fn tick(&mut self, now: Instant) -> Vec<u64> {
        self.paused_until.take_if(|until| *until <= now);
        let overdue = self.iter().filter(|(_, held)| held.deadline.is_some_and(|at| at <= now));
        overdue.map(|(claim, _)| claim).collect()
    }

    // Requests and replies ------------------------------------------------------------------------

    pub(crate) fn next_resumption(&self, core: &Core) -> Option<(Step, Txn)> {
        if self.paused_until.is_some() || !core.workers.has_joined() {
            return None;
        }
        read(BTreeSet::from_iter(self.running.values().map(|held| &held.list)).into_iter(), false, core)
    }

    pub(crate) fn next_leave(&self, core: &Core) -> Option<(Step, Txn)> {
        read(self.lists_to_leave(core), true, core)
    }

    /// The lists that the second phase of a shutdown has yet to mark. All grants have ended by then.
    pub(crate) fn lists_to_leave<'a>(&'a self, core: &'a Core) -> impl Iterator<Item = &'a Name> {
        let lists = core.session.is_closing().then(|| core.held.list_names()).into_iter().flatten();
        lists.filter(|list| tolerance_of(list).is_some() && !self.left.contains(*list))
    }

    /// Also returns the claims whose lists are gone.
    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        now: Instant,
        out: &mut Outputs,
    ) -> (Option<(Step, Txn)>, Vec<u64>) {
        match (step, reply) {
            (Step::Read { lists, is_leaving }, Reply::Committed(committed)) => {
                return self.on_read(lists, is_leaving, committed, core);
            }
            (Step::Resume { lists, heir }, Reply::Committed(committed)) => {
                self.on_resumed(lists, &heir, committed, core, now, out);
            }
            (Step::Leave(lists), Reply::Committed(committed)) => {
                for stamp in committed.stamps.into_iter().flatten() {
                    if let Some(list) = core.held.list_mut(stamp.key().name()) {
                        list.stamp = stamp;
                    }
                }
                self.left.extend(lists);
            }
            // The other workers then wait for the tolerance.
            (Step::Read { lists, is_leaving: true } | Step::Leave(lists), Reply::Failed(_)) => {
                self.left.extend(lists)
            }
            (_, Reply::Failed(_)) => self.paused_until = Some(now + PAUSE),
            (Step::Read { .. }, Reply::Conflict(_)) => core.back_off(now),
            // The next read shows what has become of the lists.
            (_, Reply::Conflict(_) | Reply::Stale | Reply::SessionLost) => {}
        }
        (None, Vec::new())
    }

    fn on_read(
        &mut self,
        asked: Vec<Name>,
        is_leaving: bool,
        committed: Committed,
        core: &Core,
    ) -> (Option<(Step, Txn)>, Vec<u64>) {
        let heir = core.workers.me().map(|me| me.stamp.clone());
        let mut txn = Txn::new();
        let mut lists = Vec::new();
        for entry in committed.reads.into_iter().flat_map(Listing::into_entries) {
            let mut bundle = Bundle::decode(entry.value()).unwrap_or_default();
            if is_leaving {
                bundle.has_left = true;
            } else if !planted(Bug::HeirUnrecorded) {
                bundle.heir = heir.as_ref().map(|heir| heir.key().name().clone());
            }
            txn = txn.update(entry.stamp().clone(), bundle.encode());
            lists.push(entry.key().name().clone());
        }
        let is_gone = |list: &Name| asked.contains(list) && !lists.contains(list);
        if is_leaving {
            self.left.extend(asked.iter().filter(|list| is_gone(list)).cloned());
            return ((!lists.is_empty()).then_some((Step::Leave(lists), txn)), Vec::new());
        }
        let lost = self.iter().filter(|(_, held)| is_gone(&held.list)).map(|(claim, _)| claim).collect();
        if lists.is_empty() {
            return (None, lost);
        }
        let Some(heir) = heir else { return (None, lost) };
        let txn = txn.held(heir.clone()).lasting();
        (Some((Step::Resume { lists, heir }, txn)), lost)
    }

    fn on_resumed(
        &mut self,
        lists: Vec<Name>,
        heir: &Stamp,
        committed: Committed,
        core: &mut Core,
        now: Instant,
        out: &mut Outputs,
    ) {
        // Some claims of a list may have ended meanwhile, so it is in doubt.
        for stamp in committed.stamps.into_iter().flatten() {
            core.held.put_list(stamp.key().name().clone(), ClaimList { stamp, open: None });
        }
        let mut claims = Vec::new();
        for (claim, held) in std::mem::take(&mut self.running) {
            if lists.contains(&held.list) {
                claims.push((claim, held.id.clone()));
                core.held.put(claim, Held { heir: Some(heir.clone()), ..held }, now);
                core.on_started(claim);
            } else {
                self.running.insert(claim, held);
            }
        }
        self.has_resumed = true;
        out.push(Output::Deliver(Delivery::Resumed { claims }));
        if !core.workers.has_joined() {
            // The worker entry was deleted before this reply arrived.
            core.notice_deleted_entries(out);
        }
    }
}

fn read<'a>(lists: impl Iterator<Item = &'a Name>, is_leaving: bool, core: &Core) -> Option<(Step, Txn)> {
    let lists = Vec::from_iter(lists.take(LISTS.min(core.limits.items)).cloned());
    let mut txn = Txn::new();
    for list in &lists {
        txn = txn.read_back(core.collections.claims.clone(), Page::only(list.clone()));
    }
    (!lists.is_empty()).then_some((Step::Read { lists, is_leaving }, txn))
}
