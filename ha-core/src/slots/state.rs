//! The protocol of one process for the slots of one name.
//!
//! A slot is held by the session that owns the entry with its ordinal as the name. The machine
//! watches all slots, and creates the entry of the first one that looks free. It sends one commit
//! at a time, and releases go first.
//!
//! A slot never has two holders, because a process holds it only through its own resolved commit
//! (C2), and that commit needs the entry to be absent. A stale view therefore costs only a
//! conflict. Each release names an incarnation (C3), so a late one cannot free the slot of a
//! successor.
//!
//! After a rollback the machine opens a new watch, whose first snapshot is the scan that
//! [`Reconciler`] describes.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::record::{self, Record};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Input, Machine, Output, Pending, Reconciler, SAMPLE, SessionState, invariant};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::note::Note;
use crate::session::commands::{Commands, Restraint};
use crate::session::{LossReason, closed};
use crate::spi::{Entry, Naming, Outcome, Stamp, Txn, WatchTarget};
use crate::time::{Instant, Timestamp};
use crate::view::View;

/// The back-off after a failed commit.
const BACK_OFF: Duration = Duration::from_millis(100);
/// The id of the only watch.
const WATCH: u8 = 0;

/// The operation that errors name.
pub(super) const ACQUIRE: &str = "acquire slot";

/// A caller that wants a slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Want {
    pub(super) caller: u64,
    /// The caller takes an ordinal below this.
    pub(super) count: u32,
    /// Whether the caller waits when no slot is free.
    pub(super) waits: bool,
    pub(super) note: Note,
}

#[derive(Debug)]
pub(super) enum Request {
    /// Take a free slot.
    Take(Want),
    /// The caller of `Take` has stopped waiting.
    Cancel { caller: u64 },
    /// Release the grant `number`, and answer `caller` when others can take its slot.
    Release { number: u64, caller: Option<u64> },
    /// The session ran out before the grant `number` reached its caller.
    Undelivered { want: Want, number: u64 },
}

#[derive(Debug)]
pub(super) enum Delivery {
    /// The caller holds the slot `ordinal` as the grant `number`.
    Taken { want: Want, ordinal: u32, number: u64, stamp: Stamp },
    /// No slot is free, and `caller` does not wait.
    Nothing { caller: u64 },
    /// The slot that `caller` released is free.
    Released { caller: u64 },
    /// `caller` cannot take a slot.
    Rejected { caller: u64, error: Error },
    /// The grant `number` ends now.
    Lost { number: u64, reason: LossReason },
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Debug)]
pub(super) struct State {
    name: Name,
    node: Name,
    slots: Collection,
    session: SessionState,
    restraint: Restraint,
    pending: Pending<Purpose>,
    reconciler: Reconciler,
    wants: VecDeque<Want>,
    /// The entries that callers hold, by the number of their grant.
    held: BTreeMap<u64, Stamp>,
    last_number: u64,
    /// The releases that have yet to be sent.
    releases: VecDeque<Release>,
    is_watching: bool,
    view: View,
    /// Ordinals that had a conflict. They count as taken until the next event of the watch.
    contested: Vec<u32>,
}

/// An entry to delete, and the caller that waits for that.
#[derive(Debug)]
struct Release {
    stamp: Stamp,
    caller: Option<u64>,
}

impl Release {
    fn unawaited(stamp: Stamp) -> Self {
        Self { stamp, caller: None }
    }
}

/// Why a commit was sent.
#[derive(Debug)]
enum Purpose {
    Take { ordinal: u32, note: Note },
    Release(Release),
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    const OBEYS: bool = true;

    fn obey(&mut self, commands: &Commands) {
        self.restraint = commands.of_node();
    }

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        self.session.apply(&input);
        match input {
            Input::Request(request) => self.on_request(request, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context.now, out),
            Input::Stale { tag } => self.on_stale(tag, out),
            Input::Watched { event, .. } => {
                self.view.apply(event);
                self.contested.clear();
                self.compare_with_view(out);
            }
            Input::Rollback { .. } => self.on_rollback(out),
            Input::SessionDown => self.on_session_down(out),
            Input::Closing => self.reject_all(out),
            Input::SessionUp { .. } | Input::Listed { .. } | Input::Tick => {}
        }
        self.advance(context, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        let is_down = self.session.is_down();
        invariant(self.pending.iter().count() <= 1, "slots have at most one commit under way");
        invariant(
            !is_down || (self.held.is_empty() && self.releases.is_empty() && self.reconciler.is_settled()),
            "a process holds, releases and reconciles slots only while it has a session",
        );
        invariant(
            is_down || self.is_watching || !self.needs_watch(),
            "a process watches the slots while it wants, holds or reconciles one",
        );
        invariant(
            is_down || self.releases.is_empty() || !self.pending.is_empty() || self.session.is_backing_off(),
            "the release of a slot waits only for a commit or a back-off",
        );
        invariant(
            !(is_down || self.session.is_on_hold()) || self.wants.iter().take(SAMPLE).all(|want| want.waits),
            "a caller that does not wait for a slot waits neither for a session nor for a hold",
        );
        invariant(
            !self.session.is_closing() || self.wants.is_empty(),
            "no caller waits for a slot during a shutdown",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        [self.session.retry_at(), self.session.hold_until()].into_iter().flatten().min()
    }

    fn is_idle(&self) -> bool {
        self.wants.is_empty()
            && self.held.is_empty()
            && self.releases.is_empty()
            && self.pending.is_empty()
            && self.reconciler.is_settled()
    }
}

impl State {
    pub(super) fn new(name: &Name, node: Name) -> Self {
        Self {
            name: name.clone(),
            node,
            slots: record::collection(name),
            session: SessionState::default(),
            restraint: Restraint::Free,
            pending: Pending::default(),
            reconciler: Reconciler::default(),
            wants: VecDeque::new(),
            held: BTreeMap::new(),
            last_number: 0,
            releases: VecDeque::new(),
            is_watching: false,
            view: View::default(),
            contested: Vec::new(),
        }
    }

    fn key(&self, ordinal: u32) -> Key {
        self.slots.key(Name::internal(ordinal.to_string()))
    }

    // Requests of callers -------------------------------------------------------------------------

    fn on_request(&mut self, request: Request, out: &mut Outputs) {
        match request {
            Request::Take(want) => self.wants.push_back(want),
            Request::Cancel { caller } => self.wants.retain(|want| want.caller != caller),
            Request::Release { number, caller } => match self.held.remove(&number) {
                Some(stamp) => self.releases.push_back(Release { stamp, caller }),
                // The slot is already lost.
                None => out.extend(caller.map(released)),
            },
            Request::Undelivered { want, number } => {
                self.releases.extend(self.held.remove(&number).map(Release::unawaited));
                self.wants.push_front(want);
            }
        }
        if self.session.is_closing() {
            self.reject_all(out);
        }
    }

    fn reject_all(&mut self, out: &mut Outputs) {
        for Want { caller, .. } in self.wants.drain(..) {
            let error = closed(ACQUIRE, self.name.as_str());
            out.push(Output::Deliver(Delivery::Rejected { caller, error }));
        }
    }

    /// Fails the callers that do not wait.
    fn reject_non_waiting(&mut self, error: &Error, out: &mut Outputs) {
        for want in self.wants.iter().filter(|want| !want.waits) {
            out.push(Output::Deliver(Delivery::Rejected { caller: want.caller, error: error.duplicate() }));
        }
        self.wants.retain(|want| want.waits);
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        if self.restraint == Restraint::Stopped {
            // The entries stay in the store until their holders release them (R4).
            out.extend(self.held.keys().map(|number| lost(*number, LossReason::Drained)));
        }
        self.session.expire_timers(context.now);
        let Some(session) = self.session.id() else {
            let error = Error::new(ErrorKind::Unavailable, ACQUIRE)
                .on(format_args!("\"{}\"", self.name))
                .because("there is no session now; one is being opened, try again later");
            return self.reject_non_waiting(&error, out);
        };
        if let Some(until) = self.session.hold_until() {
            let error = Error::new(ErrorKind::Recovering, ACQUIRE)
                .on(format_args!("\"{}\" in session {session}", self.name))
                .because("the store may have lost grants and holds back new ones; try again later")
                .with_until(until);
            self.reject_non_waiting(&error, out);
        }
        self.watch(out);
        if !self.pending.is_empty() || self.session.is_backing_off() {
            return;
        }
        if let Some(release) = self.releases.pop_front() {
            let txn = Txn::new().delete(release.stamp.clone());
            self.pending.commit(Purpose::Release(release), txn, out);
        } else {
            self.send_take(context, out);
        }
    }

    fn needs_watch(&self) -> bool {
        !self.wants.is_empty() || !self.held.is_empty() || self.reconciler.is_reconciling()
    }

    fn watch(&mut self, out: &mut Outputs) {
        if self.needs_watch() == self.is_watching {
            return;
        }
        self.is_watching = !self.is_watching;
        self.view.reset();
        out.push(if self.is_watching {
            Output::Watch { watch_id: WATCH, target: WatchTarget::Collection(self.slots.clone()) }
        } else {
            Output::Unwatch { watch_id: WATCH }
        });
    }

    /// The first ordinal that `want` can take now.
    fn free_ordinal(&self, want: &Want) -> Option<u32> {
        if self.restraint != Restraint::Free {
            return None;
        }
        (0..want.count).find(|it| self.view.get(&self.key(*it)).is_none() && !self.contested.contains(it))
    }

    fn send_take(&mut self, context: &Context<'_>, out: &mut Outputs) {
        if self.session.is_on_hold()
            || self.reconciler.is_reconciling()
            || !self.view.is_known()
            || self.restraint == Restraint::Unknown
        {
            return;
        }
        let (staying, refused): (VecDeque<_>, VecDeque<_>) = std::mem::take(&mut self.wants)
            .into_iter()
            .partition(|want| want.waits || self.free_ordinal(want).is_some());
        self.wants = staying;
        out.extend(refused.iter().map(|want| Output::Deliver(Delivery::Nothing { caller: want.caller })));
        // A caller that waits for one of fewer slots does not block the callers behind it.
        let next = self.wants.iter().find_map(|want| Some((self.free_ordinal(want)?, want.note.clone())));
        if let Some((ordinal, note)) = next {
            let value = Record::new(&self.node, Timestamp::of(context.wall), &note).encode();
            let txn = Txn::new().create_owned(self.key(ordinal), value, Naming::Reusable);
            self.pending.commit(Purpose::Take { ordinal, note }, txn, out);
        } else if !self.contested.is_empty() {
            // A watch need not report a slot that was taken and released between two of its events.
            // A new watch begins with a snapshot, which clears `contested`. If no watch is needed
            // any more, `watch` stops the old one instead.
            self.is_watching = !self.needs_watch();
            self.watch(out);
        }
    }

    // Answers of the store ------------------------------------------------------------------------

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let Some(purpose) = self.pending.take(tag) else { return };
        match (purpose, outcome) {
            (Purpose::Take { ordinal, note }, Ok(Outcome::Committed(committed))) => {
                if let Some(stamp) = committed.stamps.into_iter().next().flatten() {
                    self.on_taken(ordinal, &note, stamp, now, out);
                }
            }
            (Purpose::Take { ordinal, .. }, Ok(Outcome::Conflict(_))) => self.contested.push(ordinal),
            (Purpose::Take { .. }, Err(error)) => {
                self.session.hold_or_back_off(&error, now, BACK_OFF);
                self.reject_non_waiting(&error, out);
            }
            // After a conflict the entry is gone too.
            (Purpose::Release(release), Ok(_)) => out.extend(release.caller.map(released)),
            (Purpose::Release(release), Err(error)) => {
                self.session.hold_or_back_off(&error, now, BACK_OFF);
                self.releases.push_front(release);
            }
        }
        self.compare_with_view(out);
    }

    /// Gives a new entry to the first caller that it suits, or releases it.
    fn on_taken(&mut self, ordinal: u32, note: &Note, stamp: Stamp, now: Instant, out: &mut Outputs) {
        // During a hold, a holder that the store forgot may still work in this slot.
        let is_on_hold = self.session.hold_until().is_some_and(|until| now < until);
        let may_grant = !is_on_hold && self.restraint == Restraint::Free;
        let at = self.wants.iter().position(|want| want.count > ordinal && want.note == *note);
        let want = if may_grant { at.and_then(|at| self.wants.remove(at)) } else { None };
        let Some(want) = want else {
            return self.releases.push_back(Release::unawaited(stamp));
        };
        self.last_number += 1;
        self.held.insert(self.last_number, stamp.clone());
        out.push(Output::Deliver(Delivery::Taken { want, ordinal, number: self.last_number, stamp }));
    }

    fn on_stale(&mut self, tag: u64, out: &mut Outputs) {
        // A stale take needs no retry here. The scan finds its entry if the rollback has kept it.
        if let Some(Purpose::Release(release)) = self.pending.take(tag) {
            self.releases.push_front(release);
        }
        self.compare_with_view(out);
    }

    /// The entries have ended with the session, which completes all releases.
    fn on_session_down(&mut self, out: &mut Outputs) {
        let under_way = self.pending.iter().filter_map(|purpose| match purpose {
            Purpose::Release(release) => release.caller,
            Purpose::Take { .. } => None,
        });
        out.extend(self.releases.drain(..).filter_map(|it| it.caller).chain(under_way).map(released));
        self.pending.clear();
        self.held.clear();
        self.contested.clear();
        self.view.reset();
        self.is_watching = false;
        self.reconciler.on_session_down(out);
    }

    // The scan: see `Reconciler` ------------------------------------------------------------------

    /// Makes `advance` replace the watch, because the old one may still send events of the old
    /// generation.
    fn on_rollback(&mut self, out: &mut Outputs) {
        self.is_watching = false;
        self.view.reset();
        self.reconciler.begin(self.session.id(), out);
        self.reconciler.scan_sent();
    }

    fn compare_with_view(&mut self, out: &mut Outputs) {
        if !self.view.is_known() {
            return;
        }
        self.end_missing_grants(out);
        // The entry of a take that is under way would look like an orphan.
        let is_taking = self.pending.iter().any(|purpose| matches!(purpose, Purpose::Take { .. }));
        if self.reconciler.is_reconciling() && !is_taking {
            self.release_orphans();
            self.reconciler.finish(out);
        }
    }

    fn end_missing_grants(&mut self, out: &mut Outputs) {
        if planted(Bug::ForgottenSlotsKept) {
            return;
        }
        let reason =
            if self.reconciler.is_reconciling() { LossReason::Forgotten } else { LossReason::Removed };
        self.held.retain(|number, stamp| {
            // Revisions grow across a rollback too, so a slot that is younger than the view was
            // taken after it.
            let survives = stamp.created() > self.view.revision()
                || self.view.get(stamp.key()).is_some_and(|entry| entry.created() == stamp.created());
            if !survives {
                out.push(lost(*number, reason));
            }
            survives
        });
    }

    fn release_orphans(&mut self) {
        let is_known = |stamp: &Stamp| {
            let mut known = self.held.values().chain(self.releases.iter().map(|release| &release.stamp));
            known.any(|known| known.is_same_incarnation(stamp))
        };
        let own = self.view.entries().filter(|entry| self.session.owns(entry)).map(Entry::stamp);
        let orphans: Vec<Stamp> = own.filter(|stamp| !is_known(stamp)).cloned().collect();
        self.releases.extend(orphans.into_iter().map(Release::unawaited));
    }
}

fn released(caller: u64) -> Output<Delivery> {
    Output::Deliver(Delivery::Released { caller })
}

fn lost(number: u64, reason: LossReason) -> Output<Delivery> {
    Output::Deliver(Delivery::Lost { number, reason })
}
