//! Writes the history of a simulated run.
//!
//! The workloads and the nemesis report each event to the [`Recorder`], which also simulates the
//! fenced resource. It sees every grant from outside, so it can record a deadline even while the
//! holder is frozen.
//!
//! `requests` records what a process sees. `items` and `steps` record what the store
//! commits for work-sets and partitions. `excuses` handles grants that an administrator revoked,
//! and `overtaking` checks that no item starves.

mod excuses;
pub(super) mod items;
mod overtaking;
pub(super) mod requests;
pub(super) mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ha_core::spi::{self, Revision, SessionId};
use ha_core::{Grant, LossReason, Standing, Token};

use super::counters::{Counter, Counters};
use super::rules::rules;
use super::world::cluster::Process;
use super::world::executor::{NodeId, World};
use crate::history::{
    Answer, Change, EndReason, Event, History, Key, Phase, Recipe, Record, Settlement, Sight, Stage, Target,
    Verdict,
};

rules! {
    /// A holder stops soon after an administrator has deleted what its grant rests on (R9).
    A9 DELETIONS_ARE_NOTICED: Alone,
    /// Partitions are deleted only without an assignor and without members (G290).
    PT8 ONLY_UNUSED_ARE_DELETED: OneStore,
    /// Each item that is written can be decoded.
    W9 ITEMS_DECODE: OneStore,
    /// All successors of an item exist at the commit that completes it.
    W10 SUCCESSORS_EXIST: OneStore,
    /// No session keeps claiming items that come after one that is due. A delayed item counts as
    /// due a second later, because a worker with failures leaves it to the others.
    W11 NO_ITEM_STARVES: Alone,
    /// In the end, the tallies of the workers add up to the number of items in each state.
    W12 TALLIES_ADD_UP: OneStore,
}

/// Collects the history of one run, and the violations that a history cannot express.
#[derive(Debug)]
pub(crate) struct Recorder {
    world: Arc<World>,
    /// The node that runs the recorder's own tasks. It never freezes or crashes.
    own_node: NodeId,
    start: u64,
    counters: Arc<Counters>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    history: History,
    next: u64,
    open: BTreeMap<u64, Open>,
    /// The grants that are in the history. An excused grant is not.
    known: BTreeSet<u64>,
    /// The largest token that each resource has accepted.
    accepted: BTreeMap<&'static str, u64>,
    last_holder: BTreeMap<&'static str, String>,
    faults: BTreeMap<u64, Option<String>>,
    violations: Vec<String>,
    /// When an administrator deleted the entry behind each token.
    deleted: BTreeMap<u64, u64>,
    /// The tokens of deleted queue entries whose waiters a release notice may still admit. The
    /// value says whether the mutex had a holder at the deletion.
    deleted_queue_entries: BTreeMap<u64, bool>,
    /// When each claimed item was deleted, by name and token. Several claims can share a token.
    deleted_items: BTreeMap<(String, u64), u64>,
    /// When the store last rolled back.
    rolled_back: Option<u64>,
    /// The grants that the history shows as ended because an administrator ended their sessions.
    excused: Vec<Open>,
    /// For each process, the largest token of the partitions or claims that an administrator
    /// revoked.
    revoked_up_to: BTreeMap<(String, u64), u64>,
    /// The processes whose ended session a rollback has restored, each with the last revision
    /// before that rollback. Grants with tokens up to that revision are excused.
    restored: BTreeMap<(String, u64), u64>,
    /// The revision of the store just before its last rollback.
    rolled_back_revision: u64,
    /// The node of each session.
    sessions: BTreeMap<String, String>,
    /// The latest session of each process.
    latest: BTreeMap<(String, u64), SessionId>,
    /// The nodes whose queue entry an administrator deleted, by the number of the fault.
    displaced: BTreeMap<u64, String>,
    /// When the latest fault of each node was healed.
    healed: BTreeMap<String, u64>,
    /// Whether the network neither loses nor delays messages.
    calm: bool,
    /// The current generation of the store.
    generation: u64,
    /// The processes whose session an administrator ended, each with the generation at that time. A
    /// process leaves this map when it opens a new session, or learns that a rollback restored the
    /// old one.
    expired: BTreeMap<(String, u64), u64>,
    /// When an administrator has last ended the sessions of each node.
    ousted: BTreeMap<String, u64>,
}

/// A grant that its holder still considers valid.
#[derive(Clone, Debug)]
struct Open {
    node: String,
    incarnation: u64,
    recipe: Recipe,
    name: &'static str,
    grant: Grant,
}

impl Recorder {
    /// Creates the recorder of a run.
    #[must_use]
    pub(crate) fn new(
        world: &Arc<World>,
        own_node: NodeId,
        counters: &Arc<Counters>,
        calm: bool,
    ) -> Arc<Self> {
        Arc::new(Self {
            world: Arc::clone(world),
            own_node,
            start: world.now(),
            counters: Arc::clone(counters),
            state: Mutex::new(State { calm, ..State::default() }),
        })
    }

    /// When the run began.
    #[must_use]
    pub(crate) fn start(&self) -> u64 {
        self.start
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, state: &mut State, node: &str, incarnation: u64, event: Event) {
        let at = self.world.now();
        state.history.push(Record::new(at, node, incarnation, event));
    }

    pub(crate) fn number(&self) -> u64 {
        let mut state = self.state();
        state.next += 1;
        state.next
    }

    /// Records an event of `process`.
    pub(crate) fn event(&self, process: &Process, event: Event) {
        self.push(&mut self.state(), &process.name, process.incarnation, event);
    }

    /// Records a commit of the store.
    pub(crate) fn committed(&self, revision: u64, session: Option<String>, changes: Vec<Change>) {
        let event = Event::Committed { revision, session, op: None, changes };
        self.push(&mut self.state(), "store", 1, event);
    }

    /// Records a step of the assignor of partitions.
    pub(crate) fn stepped(&self, step: Event) {
        self.push(&mut self.state(), "store", 1, step);
    }

    // Nodes and faults

    pub(crate) fn started(&self, process: &Process) {
        self.event(process, Event::Started);
    }

    /// Records the end of a process: [`Event::Crashed`], or [`Event::Stopped`] after a clean shutdown.
    pub(crate) fn exited(&self, process: &Process, how: Event) {
        self.event(process, how);
        self.state()
            .open
            .retain(|_, open| open.node != process.name || open.incarnation != process.incarnation);
    }

    pub(crate) fn frozen(&self, process: &Process, frozen: bool) {
        self.event(process, if frozen { Event::Frozen } else { Event::Thawed });
        if !frozen {
            self.state().healed.insert(process.name.clone(), self.world.now());
        }
    }

    /// Records a fault, and returns its number for [`healed`](Self::healed).
    pub(crate) fn fault(&self, kind: &str, node: Option<&str>) -> u64 {
        let fault = self.number();
        let mut state = self.state();
        state.faults.insert(fault, node.map(str::to_owned));
        let target = node.map_or(Target::Store, |node| Target::Node(node.to_owned()));
        self.push(&mut state, "nemesis", 1, Event::Fault { fault, kind: kind.to_owned(), target });
        fault
    }

    pub(crate) fn healed(&self, fault: u64) {
        let mut state = self.state();
        if let Some(node) = state.faults.remove(&fault) {
            let now = self.world.now();
            state.healed.extend(node.map(|node| (node, now)));
            self.push(&mut state, "nemesis", 1, Event::Healed { fault });
        }
    }

    /// Starts the liveness phase, and heals all faults except those of the node `broken`.
    pub(crate) fn liveness(&self, broken: Option<&str>) {
        let mut state = self.state();
        for (fault, node) in std::mem::take(&mut state.faults) {
            if broken.is_some() && node.as_deref() == broken {
                state.faults.insert(fault, node);
            } else {
                self.push(&mut state, "nemesis", 1, Event::Healed { fault });
            }
        }
        self.push(&mut state, "nemesis", 1, Event::Phase { phase: Phase::Liveness });
    }

    /// Records a rollback. `revision` is the last revision before it.
    pub(crate) fn rolled_back(&self, generation: u64, revision: Revision) {
        let mut state = self.state();
        state.rolled_back = Some(self.world.now());
        state.generation = generation;
        state.rolled_back_revision = revision.as_u64();
        self.push(&mut state, "store", 1, Event::Discontinuity { generation });
    }

    /// Fails the run with this message. It begins with the rule that is broken.
    pub(crate) fn violation(&self, what: String) {
        self.state().violations.push(what);
    }

    // Grants

    pub(crate) fn asked(&self, process: &Process, recipe: Recipe, name: &str) -> u64 {
        let call = self.number();
        self.event(process, Event::Asked { recipe, name: name.to_owned(), call });
        call
    }

    pub(crate) fn gave_up(&self, process: &Process, call: u64, reason: &str) {
        self.world.note(call);
        self.event(process, Event::GaveUp { call, reason: reason.to_owned() });
    }

    /// Records a grant and follows its deadline. An excused grant is recorded as a call that gave
    /// up.
    pub(crate) fn granted(
        self: &Arc<Self>,
        process: &Process,
        call: u64,
        recipe: Recipe,
        name: &'static str,
        held: &Grant,
    ) -> u64 {
        self.end_invalid_grants();
        let number = self.number();
        let token = held.token().as_u64();
        let mut state = self.state();
        let is_revoked = is_revoked_with_its_owner(recipe) && state.is_revoked(process, token);
        if is_revoked || state.is_excused(process, name, token, self.world.now()) {
            drop(state);
            self.gave_up(process, call, "an administrator took it away");
            if is_revoked {
                self.record_hidden_grant(held.clone());
            }
            self.expect_to_stop(process, held.clone());
            return number;
        }
        if state.last_holder.insert(name, process.name.clone()).is_some_and(|last| last != process.name) {
            self.counters.add(Counter::MovedNode);
        }
        self.noticed_by(&mut state, &process.name);
        let event = Event::Granted { recipe, name: name.to_owned(), call, grant: number, token };
        self.push(&mut state, &process.name, process.incarnation, event);
        let (node, incarnation) = (process.name.clone(), process.incarnation);
        let open = Open { node, incarnation, recipe, name, grant: held.clone() };
        state.open.insert(number, open);
        state.known.insert(number);
        drop(state);
        self.follow(number, held.clone());
        number
    }

    /// Records that a grant takes `weight` of the `permits` of a shared lock.
    pub(crate) fn shares(&self, process: &Process, grant: u64, weight: u64, permits: u64) {
        if self.is_known(grant) {
            self.event(process, Event::Shares { grant, weight, permits });
        }
    }

    /// Records the exact instant at which the local deadline passes, even if the process is frozen.
    fn follow(self: &Arc<Self>, number: u64, grant: Grant) {
        let recorder = Arc::clone(self);
        let task = async move {
            loop {
                let remaining = grant.remaining();
                if remaining.is_zero() {
                    break;
                }
                recorder.world.sleep(remaining).await;
            }
            if matches!(grant.standing(), Standing::Lost(LossReason::Expired)) {
                recorder.end(number, EndReason::Expired, true);
            }
        };
        self.world.spawn(self.own_node, Box::pin(task));
    }

    /// Records the end of every grant that is no longer valid.
    fn end_invalid_grants(&self) {
        let over: Vec<u64> = {
            let state = self.state();
            state.open.iter().filter(|(_, open)| !open.grant.is_valid()).map(|(number, _)| *number).collect()
        };
        for number in over {
            self.end(number, EndReason::Expired, false);
        }
    }

    /// Records that the holder released the grant, or saw its loss.
    pub(crate) fn ended(&self, number: u64, reason: EndReason) {
        self.end(number, reason, false);
    }

    fn end(&self, number: u64, reason: EndReason, deadline_passed: bool) {
        let mut state = self.state();
        let Some(open) = state.open.remove(&number) else { return };
        let now = self.world.now();
        let remaining = u64::try_from(open.grant.remaining().as_nanos()).unwrap_or(0);
        if remaining > 0 || deadline_passed {
            let until = Event::ValidUntil { grant: number, until: now + remaining };
            self.push(&mut state, &open.node, open.incarnation, until);
        }
        self.push(&mut state, &open.node, open.incarnation, Event::Ended { grant: number, reason });
    }

    pub(crate) fn loss_noticed(&self, process: &Process, number: u64, reason: LossReason) {
        let by_itself = matches!(
            reason,
            LossReason::Released
                | LossReason::Transferred
                | LossReason::Shutdown
                | LossReason::Requested
                | LossReason::Drained
        );
        if !self.is_known(number) {
            return;
        }
        self.ended(number, if by_itself { EndReason::Released } else { EndReason::Lost });
        self.event(process, Event::LossNoticed { grant: number });
    }

    pub(crate) fn released(&self, process: &Process, number: u64) {
        if self.is_known(number) {
            self.event(process, Event::Released { grant: number });
        }
    }

    fn is_known(&self, number: u64) -> bool {
        self.state().known.contains(&number)
    }

    // Work-sets

    /// Records that the store committed a change of an item.
    pub(crate) fn filed(&self, item: String, session: Option<String>, stage: Stage, revision: u64) {
        self.end_invalid_grants();
        let event = Event::Filed { item, session, stage, revision };
        self.push(&mut self.state(), "store", 1, event);
    }

    /// Records the attempt number of a claim.
    pub(crate) fn attempt(&self, process: &Process, grant: u64, attempt: u64) {
        if self.is_known(grant) {
            self.event(process, Event::Attempt { grant, attempt });
        }
    }

    /// Records a request to settle or extend a claim, and returns its number for
    /// [`settled`](Self::settled).
    pub(crate) fn settling(&self, process: &Process, grant: u64, verdict: Verdict) -> Option<u64> {
        let settlement = self.number();
        self.is_known(grant).then(|| {
            self.event(process, Event::Settling { grant, settlement, verdict });
            settlement
        })
    }

    /// Records the answer to a settlement.
    pub(crate) fn settled(&self, process: &Process, settlement: Option<u64>, answer: Settlement) {
        if let Some(settlement) = settlement {
            self.event(process, Event::Settled { settlement, answer });
        }
    }

    // The fenced resource

    /// Writes to the resource, which accepts `token` unless it has seen a larger one.
    pub(crate) fn wrote(&self, resource: &'static str, token: Token) -> bool {
        let token = token.as_u64();
        let mut state = self.state();
        let newest = state.accepted.entry(resource).or_default();
        let accepted = token >= *newest;
        *newest = token.max(*newest);
        let answer = if accepted { Answer::Accepted } else { Answer::Refused };
        let event = Event::Wrote { resource: resource.to_owned(), token, answer };
        self.push(&mut state, resource, 1, event);
        accepted
    }

    // Elections and sessions

    pub(crate) fn observed(&self, process: &Process, observer: u64, name: &str, sight: Sight) {
        self.event(process, Event::Observed { observer, name: name.to_owned(), sight });
    }

    pub(crate) fn session(&self, process: &Process, session: &str, ttl: u64) {
        self.event(process, Event::SessionOpened { session: session.to_owned(), ttl });
    }

    // The end of the run

    /// Records an entry that is still in the store at the end.
    pub(crate) fn leftover(&self, key: Key, owner: &SessionId) {
        let event = Event::Leftover { key, owner: Some(owner.to_string()), owner_alive: true };
        self.push(&mut self.state(), "store", 1, event);
    }

    /// Returns the history, and the violations that were reported during the run.
    #[must_use]
    pub(crate) fn finish(&self) -> (History, Vec<String>) {
        let mut state = self.state();
        state.open.clear();
        (std::mem::take(&mut state.history), std::mem::take(&mut state.violations))
    }
}

/// Whether an administrator revokes such a grant by deleting the record of its holder, rather than
/// an entry of the grant itself.
fn is_revoked_with_its_owner(recipe: Recipe) -> bool {
    matches!(recipe, Recipe::Partition | Recipe::Claim)
}

/// Whether `key` is in the collection with these segments.
pub(super) fn is_in(key: &spi::Key, segments: &[&str]) -> bool {
    key.collection().segments().iter().map(spi::Name::as_str).eq(segments.iter().copied())
}
