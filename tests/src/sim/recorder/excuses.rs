//! Exempts a holder from the invariants of the history ("excuses" it) if an administrator revoked its grant.
//!
//! An administrator can end a session or delete an entry while its holder still considers the grant
//! valid. Another process may then receive the same grant, and only the fencing token protects the
//! resource. The toolkit promises no exclusion in that case, so the recorder ends the grant in the
//! history as if its holder had released it.
//!
//! Every excuse has to stay narrow, because an excuse that is too wide hides defects. Where
//! the holder has to notice the loss eventually, a timer checks that it does.

use std::sync::Arc;

use ha_core::Grant;
use ha_core::spi::SessionId;

use super::{DELETIONS_ARE_NOTICED, Open, Recorder, State};
use crate::history::{EndReason, Event, Recipe, Target};
use crate::sim::world::cluster::{Process, nanos};
use crate::sim::world::store::client::REPLY_TIMEOUT;

impl State {
    /// Whether an administrator revoked this grant, possibly after the process had decided to take
    /// it. A response that the network or a fault delayed can be arbitrarily old.
    pub(super) fn is_excused(&self, process: &Process, name: &str, token: u64, now: u64) -> bool {
        let id = (process.name.clone(), process.incarnation);
        let recent = |at: &u64| self.is_held_up(process, *at) || now < at + nanos(2 * REPLY_TIMEOUT);
        let is_excused = |at: &u64| recent(at) || self.is_brought_back(*at);
        let is_older = self.restored.get(&id).is_some_and(|newest| token <= *newest);
        let deleted = self.deleted.get(&token).or_else(|| self.deleted_items.get(&(name.to_owned(), token)));
        let is_let_in = self.deleted_queue_entries.contains_key(&token);
        self.expired.contains_key(&id) || is_older || is_let_in || deleted.is_some_and(is_excused)
    }

    /// Whether a response sent to the process at `since` or later may have been delayed
    /// indefinitely.
    fn is_held_up(&self, process: &Process, since: u64) -> bool {
        let has_fault = self.faults.values().flatten().any(|node| *node == process.name);
        !self.calm || has_fault || self.healed.get(&process.name).is_some_and(|healed| *healed > since)
    }

    /// Whether a rollback may have restored an entry that was deleted at `deleted`. Its holder may
    /// have seen neither event, and continues with the entry.
    fn is_brought_back(&self, deleted: u64) -> bool {
        self.rolled_back.is_some_and(|rolled_back| rolled_back >= deleted)
    }

    /// Whether an administrator revoked the grant with `token`, which the process may not know yet.
    pub(super) fn is_revoked(&self, process: &Process, token: u64) -> bool {
        self.revoked_up_to
            .get(&(process.name.clone(), process.incarnation))
            .is_some_and(|upto| token <= *upto)
    }
}

impl Recorder {
    /// An administrator ended the sessions of this node, so other nodes may now receive its grants.
    pub(crate) fn excuse(&self, process: &Process) {
        let node = &process.name;
        // This includes earlier processes of the node that still run.
        let processes = (1..=process.incarnation).map(|incarnation| (node.clone(), incarnation));
        let mut state = self.state();
        let generation = state.generation;
        state.expired.extend(processes.map(|process| (process, generation)));
        state.ousted.insert(node.clone(), self.world.now());
        drop(state);
        let theirs: Vec<u64> = {
            let state = self.state();
            state.open.iter().filter(|(_, open)| open.node == *node).map(|(number, _)| *number).collect()
        };
        for number in theirs {
            let held = self.state().open.get(&number).cloned();
            self.state().excused.extend(held);
            // Recorded as a release, because the holder need not notice the loss in time.
            self.end(number, EndReason::Released, false);
        }
    }

    /// Whether an administrator has ended the session in which `process` got this token.
    pub(crate) fn is_ousted(&self, process: &Process, token: u64) -> bool {
        let (state, id) = (self.state(), (process.name.clone(), process.incarnation));
        state.expired.contains_key(&id) || state.restored.get(&id).is_some_and(|newest| token <= *newest)
    }

    /// When an administrator has last ended the sessions of the node of `process`.
    pub(crate) fn ousted_at(&self, process: &Process) -> Option<u64> {
        self.state().ousted.get(&process.name).copied()
    }

    /// An administrator deleted the entry of the grant with this token. As with an ended session,
    /// the holder need not notice in time.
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

    /// An administrator deleted the queue entry with this token, in a mutex that uses release
    /// notices.
    ///
    /// A release notice can admit the waiter a moment before it sees that its entry is gone. If the
    /// lock had no holder at the deletion, the entry already held the lock and its process did not
    /// know yet. That process need not notice the deletion.
    pub(crate) fn excuse_waiter(&self, token: u64) {
        let mut state = self.state();
        let is_held = state.open.values().any(|open| open.recipe == Recipe::Mutex);
        state.deleted_queue_entries.insert(token, is_held);
    }

    /// Checks that the holder of `grant` stops soon, if an administrator deleted its queue entry
    /// while it waited.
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
                    "{DELETIONS_ARE_NOTICED}: {} has held a lock since {granted}, though its queue entry was deleted \
                     at {deleted}",
                    process.name
                ));
            }
        };
        self.world.spawn(self.own_node, Box::pin(check));
    }

    /// An item was deleted while it was claimed with this token. Its holder learns of that when it
    /// settles the claim.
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

    /// An administrator revoked the partitions or claims of a process with tokens up to `upto`, so
    /// others may now receive them.
    ///
    /// The process must notice within `REPLY_TIMEOUT` of the time `late`, or of now if that is
    /// later. Until it does, no invariant expects another process to receive them.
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
                // A holder may continue if a rollback undid the deletion. A node that stays broken
                // need not notice anything.
                let (has_fault, is_back) = {
                    let state = recorder.state();
                    let has_fault = state.faults.values().flatten().any(|node| *node == name);
                    (has_fault, state.rolled_back.is_some_and(|rolled_back| rolled_back >= deleted))
                };
                if !has_fault && !is_back && grants.iter().any(Grant::is_valid) {
                    recorder.violation(format!(
                        "{DELETIONS_ARE_NOTICED}: {name} still holds partitions or claims that an administrator took \
                         away at {deleted}"
                    ));
                }
            }),
        );
        for (number, grant) in theirs {
            self.end(number, EndReason::Released, false);
            self.record_hidden_grant(grant);
        }
    }

    /// An administrator deleted the queue entry of this session in a lock.
    ///
    /// A waiter notices only when the entry ahead of it is removed, and then rejoins at the back of
    /// the queue. So this records a fault for its node, and returns the fault's id. The fault ends
    /// at the node's next grant or at [`Recorder::recovered`], whichever comes first.
    pub(crate) fn displace_waiter(&self, session: &str) -> Option<u64> {
        let node = self.state().sessions.get(session).cloned()?;
        let trouble = self.number();
        let mut state = self.state();
        state.displaced.insert(trouble, node.clone());
        let event = Event::Fault { fault: trouble, kind: "robbed".to_owned(), target: Target::Node(node) };
        self.push(&mut state, "nemesis", 1, event);
        Some(trouble)
    }

    /// Ends a fault of [`Recorder::displace_waiter`].
    pub(crate) fn recovered(&self, trouble: u64) {
        let mut state = self.state();
        if state.displaced.remove(&trouble).is_some() {
            self.push(&mut state, "nemesis", 1, Event::Healed { fault: trouble });
        }
    }

    /// The node received a grant, so it has noticed that its queue entry was deleted.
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

    /// The history shows this grant as ended, but its holder still considers it valid.
    ///
    /// This records a fault until the grant is lost, so that no invariant expects another process
    /// to receive it.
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

    /// The process opened a new session, so the excuses for its earlier sessions end.
    pub(crate) fn opened(&self, process: &Process, session: &SessionId) {
        let mut state = self.state();
        let id = (process.name.clone(), process.incarnation);
        state.expired.remove(&id);
        state.restored.remove(&id);
        state.sessions.insert(session.to_string(), process.name.clone());
        state.latest.insert(id, session.clone());
    }

    /// The process has connected, and its node has the sessions `living`.
    ///
    /// The recorder follows the events of a process only from now on, so it may have missed a
    /// rollback. If an ended session of the process is alive, a rollback has restored it. The
    /// process has no grants yet.
    pub(crate) fn connected(&self, process: &Process, living: &[SessionId]) {
        let id = (process.name.clone(), process.incarnation);
        let mut state = self.state();
        if state.latest.get(&id).is_some_and(|latest| living.contains(latest)) {
            state.expired.remove(&id);
        }
    }

    /// The process learned of a rollback, and its session is alive in the new generation.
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
