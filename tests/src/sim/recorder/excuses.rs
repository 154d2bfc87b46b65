//! What an administrator took away, and what a holder that has not heard of it may therefore still believe.

use std::sync::Arc;

use ha_core::Grant;
use ha_core::spi::SessionId;

use super::{Open, Recorder, State};
use crate::history::{EndReason, Event, Recipe, Target};
use crate::sim::world::cluster::{Process, nanos};
use crate::sim::world::store::client::REPLY_TIMEOUT;

impl State {
    /// Whether an administrator took away what is granted, and the process may have decided before that. An answer that was held up
    /// by bad weather or by a fault may be of any age.
    pub(super) fn is_excused(&self, process: &Process, name: &str, token: u64, now: u64) -> bool {
        let id = (process.name.clone(), process.incarnation);
        let recent = |at: &u64| self.is_held_up(process, *at) || now < at + nanos(2 * REPLY_TIMEOUT);
        let is_excused = |at: &u64| recent(at) || self.is_brought_back(*at);
        let is_older = self.restored.get(&id).is_some_and(|newest| token <= *newest);
        let deleted = self.deleted.get(&token).or_else(|| self.deleted_items.get(&(name.to_owned(), token)));
        let is_let_in = self.deleted_queue_entries.contains_key(&token);
        self.expired.contains_key(&id) || is_older || is_let_in || deleted.is_some_and(is_excused)
    }

    /// Whether an answer to the process that was on its way at `since`, or later, may have been held up for any time.
    fn is_held_up(&self, process: &Process, since: u64) -> bool {
        let has_fault = self.faults.values().flatten().any(|node| *node == process.name);
        !self.calm || has_fault || self.healed.get(&process.name).is_some_and(|healed| *healed > since)
    }

    /// Whether what was deleted at `deleted` may be there again: a store that forgets brings it back, and its holder, who has heard of neither, goes on from it.
    fn is_brought_back(&self, deleted: u64) -> bool {
        self.rolled_back.is_some_and(|rolled_back| rolled_back >= deleted)
    }

    /// Whether an administrator took away the partition of the step `token`, which the process may not have heard.
    pub(super) fn is_revoked(&self, process: &Process, token: u64) -> bool {
        self.revoked_up_to
            .get(&(process.name.clone(), process.incarnation))
            .is_some_and(|upto| token <= *upto)
    }
}

impl Recorder {
    /// An administrator took away what `node` holds: from now on others may hold it, whatever the holder believes. Its fence, not its clock, protects
    /// the resource.
    pub(crate) fn excuse(&self, process: &Process) {
        let node = &process.name;
        // Also those of the node that run beside it.
        let processes = (1..=process.incarnation).map(|incarnation| (node.clone(), incarnation));
        let mut state = self.state();
        let generation = state.generation;
        state.expired.extend(processes.map(|process| (process, generation)));
        drop(state);
        let theirs: Vec<u64> = {
            let state = self.state();
            state.open.iter().filter(|(_, open)| open.node == *node).map(|(number, _)| *number).collect()
        };
        for number in theirs {
            let held = self.state().open.get(&number).cloned();
            self.state().excused.extend(held);
            // As if the holder had let go: nobody promises that it is told in time.
            self.end(number, EndReason::Released, false);
        }
    }

    /// An administrator deleted the entry of the grant with this token: its holder need not notice, as if its session had been ended.
    pub(crate) fn excuse_token(&self, token: u64) {
        let theirs: Vec<u64> = {
            let mut state = self.state();
            state.deleted.insert(token, self.world.now());
            let held = |open: &Open| open.grant.token().as_u64() == token;
            state.open.iter().filter(|(_, open)| held(open)).map(|(number, _)| *number).collect()
        };
        for number in theirs {
            self.end(number, EndReason::Released, false);
        }
    }

    /// An administrator deleted the place with this token in the queue of a mutex whose holders say when they release it: whoever waits there can be let in by that, and sees a moment
    /// later that its place is gone. If nobody else held the lock any more, the place was that of a holder, who only had not heard of its turn: nobody promises that it sees that.
    pub(crate) fn excuse_waiter(&self, token: u64) {
        let mut state = self.state();
        let is_held = state.open.values().any(|open| open.recipe == Recipe::Mutex);
        state.deleted_queue_entries.insert(token, is_held);
    }

    /// The process was granted this. If an administrator had deleted the place while it waited, the holder has to see that soon, and to stop.
    pub(super) fn expect_to_stop(self: &Arc<Self>, process: &Process, grant: Grant) {
        let token = grant.token().as_u64();
        let deleted = {
            let state = self.state();
            let has_waited = state.deleted_queue_entries.get(&token) == Some(&true);
            state.deleted.get(&token).copied().filter(|_| has_waited)
        };
        let Some(deleted) = deleted else { return };
        let (recorder, process, granted) = (Arc::clone(self), process.clone(), self.world.now());
        let check = async move {
            recorder.world.sleep_until(granted + nanos(2 * REPLY_TIMEOUT)).await;
            let state = recorder.state();
            let is_excused = state.is_held_up(&process, granted) || state.is_brought_back(deleted);
            drop(state);
            if !is_excused && grant.is_valid() {
                recorder.violation(format!(
                    "unheard: {} still has a lock since {granted} though its place was deleted at {deleted}",
                    process.name
                ));
            }
        };
        self.world.spawn(self.own_node, Box::pin(check));
    }

    /// Somebody deleted an item that is claimed with this token: its holder hears of it when it settles the claim.
    pub(crate) fn excuse_item(&self, name: &str, token: u64) {
        let theirs: Vec<u64> = {
            let mut state = self.state();
            state.deleted_items.insert((name.to_owned(), token), self.world.now());
            let held = |open: &Open| open.name == name && open.grant.token().as_u64() == token;
            state.open.iter().filter(|(_, open)| held(open)).map(|(number, _)| *number).collect()
        };
        for number in theirs {
            self.end(number, EndReason::Released, false);
        }
    }

    /// An administrator took away what a process was granted in the steps up to `upto`: from now on others may have it. The process is told of it, soon after `late` at the latest;
    /// until then nobody can expect that somebody else is granted the same.
    pub(crate) fn excuse_up_to(self: &Arc<Self>, process: &Process, upto: u64, late: u64) {
        let theirs: Vec<(u64, Grant)> = {
            let mut state = self.state();
            let before = state.revoked_up_to.entry((process.name.clone(), process.incarnation)).or_default();
            *before = upto.max(*before);
            let is_theirs = |open: &Open| {
                let is_one = open.node == process.name && open.incarnation == process.incarnation;
                is_one && super::is_revoked_with_its_owner(open.recipe) && open.grant.token().as_u64() <= upto
            };
            let open = state.open.iter().filter(|(_, open)| is_theirs(open));
            open.map(|(number, open)| (*number, open.grant.clone())).collect()
        };
        let (recorder, name, deleted) = (Arc::clone(self), process.name.clone(), self.world.now());
        let grants: Vec<Grant> = theirs.iter().map(|(_, grant)| grant.clone()).collect();
        self.world.spawn(
            self.own_node,
            Box::pin(async move {
                recorder.world.sleep_until(late.max(deleted) + nanos(REPLY_TIMEOUT)).await;
                // Where the store forgot the deletion, it goes on by right; and nothing is expected of a node that stays broken.
                let (has_fault, is_back) = {
                    let state = recorder.state();
                    let has_fault = state.faults.values().flatten().any(|node| *node == name);
                    (has_fault, state.rolled_back.is_some_and(|rolled_back| rolled_back >= deleted))
                };
                if !has_fault && !is_back && grants.iter().any(Grant::is_valid) {
                    recorder.violation(format!(
                        "unheard: {name} still has partitions that an administrator took away at {deleted}"
                    ));
                }
            }),
        );
        for (number, grant) in theirs {
            self.end(number, EndReason::Released, false);
            self.record_hidden_grant(grant);
        }
    }

    /// An administrator deleted the place of this session in the queue of a lock. A waiter sees that its place is gone only when the one ahead of it goes, and is last from then on: its node is in
    /// trouble until it is granted something. Returns the trouble, which [`Recorder::recovered`] ends at the latest.
    pub(crate) fn displace_waiter(&self, session: &str) -> Option<u64> {
        let node = self.state().sessions.get(session).cloned()?;
        let trouble = self.number();
        let mut state = self.state();
        state.displaced.insert(trouble, node.clone());
        let event = Event::Fault { fault: trouble, kind: "robbed".to_owned(), target: Target::Node(node) };
        self.push(&mut state, "nemesis", 1, event);
        Some(trouble)
    }

    /// A trouble of [`Recorder::displace_waiter`] is over.
    pub(crate) fn recovered(&self, trouble: u64) {
        let mut state = self.state();
        if state.displaced.remove(&trouble).is_some() {
            self.push(&mut state, "nemesis", 1, Event::Healed { fault: trouble });
        }
    }

    /// The node has been granted something: it has noticed.
    pub(super) fn noticed_by(&self, state: &mut State, node: &str) {
        let over: Vec<u64> = state
            .displaced
            .iter()
            .filter(|(_, displaced)| *displaced == node)
            .map(|(trouble, _)| *trouble)
            .collect();
        for trouble in over {
            state.displaced.remove(&trouble);
            self.push(state, "nemesis", 1, Event::Healed { fault: trouble });
        }
    }

    /// A grant of which the history says that it has ended is valid after all. As long as it is, nobody can expect that somebody else is granted the same.
    pub(super) fn record_hidden_grant(self: &Arc<Self>, grant: Grant) {
        if !grant.is_valid() {
            return;
        }
        let trouble = self.number();
        let event = Event::Fault { fault: trouble, kind: "brought back".to_owned(), target: Target::Store };
        self.push(&mut self.state(), "nemesis", 1, event);
        let recorder = Arc::clone(self);
        let over = async move {
            grant.lost().await;
            let event = Event::Healed { fault: trouble };
            recorder.push(&mut recorder.state(), "nemesis", 1, event);
        };
        self.world.spawn(self.own_node, Box::pin(over));
    }

    /// The process has a session that nobody has ended yet.
    pub(crate) fn opened(&self, process: &Process, session: &SessionId) {
        let mut state = self.state();
        let id = (process.name.clone(), process.incarnation);
        state.expired.remove(&id);
        state.restored.remove(&id);
        state.sessions.insert(session.to_string(), process.name.clone());
        state.latest.insert(id, session.clone());
    }

    /// The process is connected, while these sessions of its node live. Nobody follows its events before that, so it may have been told of later histories of the store unheard: if its
    /// session lives, a later history has brought it back. It was granted nothing yet.
    pub(crate) fn connected(&self, process: &Process, living: &[SessionId]) {
        let id = (process.name.clone(), process.incarnation);
        let mut state = self.state();
        if state.latest.get(&id).is_some_and(|latest| living.contains(latest)) {
            state.expired.remove(&id);
        }
    }

    /// The process was told of a later history of the store, and its session is part of that.
    pub(crate) fn saw_rollback(self: &Arc<Self>, process: &Process, generation: u64) {
        let id = (process.name.clone(), process.incarnation);
        let mut state = self.state();
        if state.expired.get(&id).is_some_and(|expired| *expired < generation) {
            state.expired.remove(&id);
            let newest = state.rolled_back_revision;
            state.restored.insert(id, newest);
            let theirs =
                |open: &mut Open| open.node == process.name && open.incarnation == process.incarnation;
            let held: Vec<Open> = state.excused.extract_if(.., theirs).collect();
            drop(state);
            held.into_iter().for_each(|open| self.record_hidden_grant(open.grant));
        }
    }
}
