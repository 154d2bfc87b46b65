//! The callers of one rate limit in one process.
//!
//! The callers stand in a queue. One write of the [ledger](super::ledger) serves as many of the
//! first ones as it has room for. After a conflict the process reads the ledger, and tries again. A
//! write whose outcome stays unknown can waste uses, but hands out none. Before it decides, the
//! process reads the store's clock if the ledger asks for that.
//!
//! While the first caller waits for room, the process watches the ledger. So it learns of each use
//! as early as the other processes do. They all wait a little longer than they must, each by a
//! different time, and so take turns.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use super::Rate;
use super::ledger::{Charge, Ledger};
use crate::engine::{Context, Input, Machine, Output, Pending, SAMPLE, SessionState, invariant};
use crate::error::{Error, ErrorKind};
use crate::names::{Key, Name};
use crate::session::closed;
use crate::spi::{ClockReading, Listing, Outcome, Stamp, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;
use crate::view::View;

/// The operation in errors.
pub(super) const ACQUIRE: &str = "acquire rate limit";
/// The least time for the answer to a write. Each use counts this much longer than its span.
const GRACE: Duration = Duration::from_millis(20);
/// How long the machine sends nothing after a failed request.
const BACK_OFF: Duration = Duration::from_millis(100);
/// The id of the watch on the ledger.
const WATCH: u8 = 0;

#[derive(Debug)]
pub(super) enum Request {
    Acquire(Want),
    /// The caller has stopped waiting.
    Cancel {
        caller: u64,
    },
    /// This process has deleted the ledger.
    Reread,
    /// The answer to [`Delivery::ReadClock`].
    Clock(Option<ClockReading>),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Want {
    pub(super) caller: u64,
    pub(super) uses: u32,
    pub(super) rate: Rate,
    /// Whether it waits for room. Otherwise it gets `false`.
    pub(super) waits: bool,
}

#[derive(Debug)]
pub(super) enum Delivery {
    /// Whether the uses of a caller may begin.
    Answer { caller: u64, result: Result<bool, Error> },
    /// Why the latest caller has found no room; `None` once there is room.
    Full(Option<Full>),
    /// The driver has to read the store's clock.
    ReadClock,
}

/// The rate has no room for the first caller before `until`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Full {
    pub(super) until: Instant,
    pub(super) is_cautious: bool,
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Debug)]
pub(super) struct State {
    name: Name,
    session: SessionState,
    pending: Pending<Purpose>,
    wants: VecDeque<Want>,
    ledger: Ledger,
    /// Whether the copy of the ledger is known to be out of date.
    must_read: bool,
    /// Whether a caller that does not wait has come since the last read. It is refused only by a
    /// current copy, because another process may have reset the ledger.
    has_new_try: bool,
    /// `Some` while the watch runs.
    watch: Option<View>,
    /// When the first caller gets its turn, or the ages are saved before that.
    turn_at: Option<Instant>,
    /// What was last delivered as [`Delivery::Full`].
    full: Option<Full>,
}

#[derive(Debug)]
enum Purpose {
    Read,
    /// Adds this many uses under `rate`, for the first callers. With none it saves the ages.
    Charge {
        charge: Charge,
        rate: Rate,
        uses: u32,
    },
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    const SERVES_WORK: bool = true;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        self.session.apply(&input);
        match input {
            Input::Request(Request::Acquire(want)) => {
                self.has_new_try |= !want.waits;
                self.wants.push_back(want);
            }
            Input::Request(Request::Cancel { caller }) => self.wants.retain(|want| want.caller != caller),
            Input::Request(Request::Reread) => {
                self.must_read = true;
                self.report(None, out);
            }
            Input::Request(Request::Clock(reading)) => self.ledger.on_clock(reading.as_ref(), now),
            Input::Listed { tag, listing } => self.on_listed(tag, listing, now, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, now, out),
            Input::Stale { tag } => drop(self.pending.take(tag)),
            Input::Watched { event, .. } => self.on_watched(event, now),
            Input::Rollback { .. } => {
                self.ledger.forget();
                // The view of the watch may have a ledger that the store has lost.
                self.watch(false, out);
                self.must_read = true;
                out.push(Output::Reconciled);
            }
            Input::SessionDown => {
                self.pending.clear();
                self.watch = None;
                self.must_read = true;
            }
            Input::SessionUp { .. } | Input::Closing | Input::Tick => {}
        }
        self.advance(now, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        invariant(self.pending.iter().count() <= 1, "a rate limit has at most one request under way");
        invariant(
            self.turn_at.is_none() || self.wants.iter().take(SAMPLE).all(|want| want.waits),
            "a caller that does not wait is answered while the rate has no room",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        [self.turn_at, self.session.retry_at(), self.session.hold_until()].into_iter().flatten().min()
    }

    fn is_idle(&self) -> bool {
        self.wants.is_empty() && self.pending.is_empty()
    }
}

impl State {
    pub(super) fn new(name: Name, key: Key) -> Self {
        Self {
            name,
            session: SessionState::default(),
            pending: Pending::default(),
            wants: VecDeque::new(),
            ledger: Ledger::new(key, GRACE),
            must_read: true,
            has_new_try: false,
            watch: None,
            turn_at: None,
            full: None,
        }
    }

    // Inputs --------------------------------------------------------------------------------------

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        if self.pending.take(tag).is_none() {
            return;
        }
        match listing {
            Ok(listing) => {
                self.ledger.observe(listing.entries(), now);
                self.must_read = false;
                self.has_new_try = false;
            }
            Err(error) => self.on_failed(&error, now, out),
        }
    }

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let Some(Purpose::Charge { charge, rate, mut uses }) = self.pending.take(tag) else { return };
        match outcome.map(Outcome::committed) {
            Ok(Some(committed)) => {
                if !self.ledger.on_charged(charge, &committed.stamps, now) {
                    return;
                }
                // A caller that has come since can use the share of one that has left.
                while let Some(&want) = self.wants.front().filter(|it| it.rate == rate && it.uses <= uses) {
                    uses -= want.uses;
                    self.wants.pop_front();
                    out.push(Output::Deliver(Delivery::Answer { caller: want.caller, result: Ok(true) }));
                }
            }
            Ok(None) => self.must_read = true,
            Err(error) => self.on_failed(&error, now, out),
        }
    }

    fn on_failed(&mut self, error: &Error, now: Instant, out: &mut Outputs) {
        self.must_read = true;
        self.session.hold_or_back_off(error, now, BACK_OFF);
        let may_pass =
            error.is_transient() || matches!(error.kind(), ErrorKind::SessionLost | ErrorKind::Closed);
        self.answer(|want| !want.waits || !may_pass, || Err(error.duplicate()), out);
    }

    fn on_watched(&mut self, event: WatchEvent, now: Instant) {
        let Some(view) = &mut self.watch else { return };
        let is_change = matches!(event, WatchEvent::Changed { .. });
        view.apply(event);
        if !self.ledger.observe_watched(view, is_change, now) {
            // The ledger was deleted, or the watch lags.
            self.must_read = true;
        }
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, now: Instant, out: &mut Outputs) {
        self.session.expire_timers(now);
        self.answer_if_barred(out);
        let has_waited = self.turn_at.take().is_some();
        let Some(first) = self.wants.front().copied() else { return self.watch(false, out) };
        let session = &self.session;
        let is_busy = !self.pending.is_empty() || self.ledger.is_asking_clock();
        if session.is_down() || session.is_on_hold() || session.is_backing_off() || is_busy {
            return;
        }
        let room = self.ledger.room(first.rate, now);
        if self.must_read || (room < first.uses && self.has_new_try && self.watch.is_none()) {
            return self.pending.list(Purpose::Read, self.ledger.key().collection(), Ledger::page(), out);
        }
        let room_at = self.ledger.room_at(first.rate, first.uses);
        let turn_at = room_at + self.stagger();
        let is_turn = room >= first.uses && (!has_waited || turn_at <= now);
        if self.ledger.ask_clock(is_turn, now) {
            return out.push(Output::Deliver(Delivery::ReadClock));
        }
        let is_cautious = self.ledger.is_cautious(first.rate, first.uses);
        self.report((room < first.uses).then_some(Full { until: room_at, is_cautious }), out);
        if is_turn {
            return self.charge(first.rate, room, now, out);
        }
        if room < first.uses && self.ledger.take_save(now) {
            let (operations, charge) = self.ledger.charge(None, 0, now);
            let purpose = Purpose::Charge { charge, rate: first.rate, uses: 0 };
            return self.pending.commit(
                purpose,
                operations.into_iter().fold(Txn::new(), Txn::operation),
                out,
            );
        }
        self.answer(|want| !want.waits, || Ok(false), out);
        if first.waits {
            let save_at = self.ledger.save_at();
            self.turn_at = Some(if room < first.uses { turn_at.min(save_at) } else { turn_at });
            self.watch(true, out);
        } else {
            self.advance(now, out);
        }
    }

    /// Sends the write for as many of the first callers as fit into `room`.
    fn charge(&mut self, rate: Rate, room: u32, now: Instant, out: &mut Outputs) {
        let mut uses = 0;
        for want in self.wants.iter().take_while(|want| want.rate == rate) {
            if want.uses > room - uses {
                break;
            }
            uses += want.uses;
        }
        let (operations, charge) = self.ledger.charge(Some(rate), uses, now);
        let txn = operations.into_iter().fold(Txn::new(), Txn::operation).granting();
        self.pending.commit(Purpose::Charge { charge, rate, uses }, txn, out);
    }

    fn report(&mut self, full: Option<Full>, out: &mut Outputs) {
        if self.full != full {
            self.full = full;
            out.push(Output::Deliver(Delivery::Full(full)));
        }
    }

    /// A part of the grace that differs by process, and with each write of the ledger.
    fn stagger(&self) -> Duration {
        let mut hasher = DefaultHasher::new();
        self.session.id().map(|session| session.as_str()).hash(&mut hasher);
        self.ledger.stamp().map(Stamp::modified).map(|revision| revision.as_u64()).hash(&mut hasher);
        self.ledger.grace() / 256 * (hasher.finish() % 256) as u32
    }

    fn watch(&mut self, is_wanted: bool, out: &mut Outputs) {
        if is_wanted && self.watch.is_none() {
            self.watch = Some(View::default());
            let target = WatchTarget::Collection(self.ledger.key().collection().clone());
            out.push(Output::Watch { watch_id: WATCH, target });
        } else if !is_wanted && self.watch.take().is_some() {
            out.push(Output::Unwatch { watch_id: WATCH });
        }
    }

    /// Answers the callers that cannot wait for this process to be able to write.
    fn answer_if_barred(&mut self, out: &mut Outputs) {
        let name = self.name.clone();
        let error = |kind, reason| Error::new(kind, ACQUIRE).on(format_args!("\"{name}\"")).because(reason);
        if self.session.is_closing() {
            self.answer(|_| true, || Err(closed(ACQUIRE, name.as_str())), out);
        } else if self.session.is_down() {
            let reason = "there is no session now; one is being opened, try again later";
            self.answer(|want| !want.waits, || Err(error(ErrorKind::Unavailable, reason)), out);
        } else if let Some(until) = self.session.hold_until() {
            let reason = "the store may have forgotten uses and holds back new ones; try again later";
            let refusal = || Err(error(ErrorKind::Recovering, reason).with_until(until));
            self.answer(|want| !want.waits, refusal, out);
        }
    }

    fn answer(
        &mut self,
        is_meant: impl Fn(&Want) -> bool,
        result: impl Fn() -> Result<bool, Error>,
        out: &mut Outputs,
    ) {
        let meant = self.wants.iter().filter(|want| is_meant(want));
        out.extend(
            meant.map(|want| Output::Deliver(Delivery::Answer { caller: want.caller, result: result() })),
        );
        self.wants.retain(|want| !is_meant(want));
    }
}
