//! One simulated process: a machine, its session, and its pending requests and watches.
//!
//! It does for the machine what the engine and the supervisor do in the product.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use super::store::TTL;
use super::{Hosted, News, Play, Random, Store};
use crate::engine::{Context, Input, Output};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::{Collection, Key};
use crate::runtime::Instant;
use crate::spi::{
    Change, Entry, Lineage, Listing, Outcome, Page, SessionId, Stamp, Txn, WatchEvent, WatchTarget,
};

/// How long grants stay valid after a renewal was sent. It is less than the store's ttl.
const VALIDITY: Duration = Duration::from_secs(9);

/// A grant as its holder knows it.
#[derive(Clone, Debug)]
pub(crate) struct Held {
    pub(crate) grant: u64,
    pub(crate) token: u64,
    pub(crate) weight: u64,
    session: SessionId,
    ended: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Process<M: Hosted> {
    pub(crate) machine: M,
    pub(crate) now: Instant,
    pub(crate) session: Option<SessionId>,
    /// The counter behind unique names.
    numbers: u64,
    valid_until: Instant,
    lineage: Lineage,
    reconciling: bool,
    /// The send time of a renewal that counts only once the machine has reconciled.
    pending: Option<Instant>,
    pub(crate) requests: Vec<Request>,
    watches: BTreeMap<u8, Watch>,
    pub(crate) waiting: BTreeSet<u64>,
    pub(crate) held: Vec<Held>,
    next_caller: u64,
    inbox: VecDeque<Input<M::Request>>,
    /// Whether the machine learns late of undelivered grants. `unsaid` holds those notices
    /// meanwhile.
    pub(crate) is_slow: bool,
    unsaid: VecDeque<M::Request>,
    /// The answers that callers received instead of a grant.
    pub(crate) answers: BTreeMap<u64, Option<ErrorKind>>,
    /// The callers whose error has an unknown effect.
    pub(crate) in_doubt: BTreeSet<u64>,
    /// The grants handed out since the world's last check, with their weights.
    pub(crate) granted: Vec<(Stamp, u64)>,
}

impl<M: Hosted> Process<M> {
    pub(crate) fn of(machine: M) -> Self {
        Self {
            machine,
            now: Instant::from_start(Duration::ZERO),
            session: None,
            numbers: 1,
            valid_until: Instant::from_start(Duration::ZERO),
            lineage: Lineage::default(),
            reconciling: false,
            pending: None,
            requests: Vec::new(),
            watches: BTreeMap::new(),
            waiting: BTreeSet::new(),
            held: Vec::new(),
            next_caller: 1,
            inbox: VecDeque::new(),
            is_slow: false,
            unsaid: VecDeque::new(),
            answers: BTreeMap::new(),
            in_doubt: BTreeSet::new(),
            granted: Vec::new(),
        }
    }

    /// Whether the grants of the session are still valid.
    pub(crate) fn is_valid(&self) -> bool {
        self.session.is_some() && self.now < self.valid_until
    }

    /// The grants that this process considers valid.
    pub(crate) fn believed(&self) -> impl Iterator<Item = &Held> {
        let current = |held: &&Held| self.session.as_ref() == Some(&held.session) && !held.ended;
        self.held.iter().filter(current).filter(|_| self.is_valid())
    }

    /// Whether the process knows of the latest rollback of `store`.
    pub(crate) fn knows_generation(&self, store: &Store) -> bool {
        self.lineage.generation() == store.lineage().generation()
    }

    /// Whether the machine has reconciled after the latest rollback.
    pub(crate) fn is_reconciled(&self) -> bool {
        !self.reconciling
    }

    // The session ---------------------------------------------------------------------------------

    pub(crate) fn open(&mut self, store: &mut Store) {
        let session = store.open(self.now);
        self.observe(store.lineage());
        self.session = Some(session.clone());
        self.valid_until = self.now + VALIDITY;
        self.feed(Input::SessionUp { session, hold_until: self.lineage.hold_until() });
    }

    pub(crate) fn lose(&mut self) -> Option<SessionId> {
        let session = self.session.take()?;
        self.requests.clear();
        self.watches.clear();
        self.pending = None;
        self.feed(Input::SessionDown);
        Some(session)
    }

    /// Renews the session. Returns false if it is over.
    pub(crate) fn renew(&mut self, store: &mut Store) -> bool {
        let Some(session) = self.session.clone().filter(|_| self.is_valid()) else { return false };
        if !store.renew(&session, self.now) {
            return false;
        }
        self.observe(store.lineage());
        self.pending = Some(self.now);
        self.extend();
        true
    }

    fn extend(&mut self) {
        if let Some(sent) = self.pending.take_if(|_| !self.reconciling && self.now < self.valid_until) {
            self.valid_until = self.valid_until.max(sent + VALIDITY);
        }
    }

    fn observe(&mut self, lineage: Lineage) {
        if lineage.generation() > self.lineage.generation() {
            self.lineage = lineage;
            self.reconciling = true;
            self.pending = None;
            self.feed(Input::Rollback { hold_until: lineage.hold_until() });
        }
    }

    // Answers and watches -------------------------------------------------------------------------

    /// Lets a request reach the store.
    pub(crate) fn execute(&mut self, at: usize, store: &mut Store) {
        self.requests[at].execute(self.session.as_ref().unwrap(), store, self.now);
    }

    /// Delivers the answer of a request that was executed or refused.
    pub(crate) fn answer(&mut self, at: usize) {
        let request = self.requests.remove(at);
        if let Some(lineage) = request.lineage() {
            self.observe(lineage);
        }
        let is_stale = request.lineage().is_some_and(|l| l.generation() < self.lineage.generation());
        match request {
            Request::Commit { tag, .. } | Request::List { tag, .. } if is_stale => {
                self.feed(Input::Stale { tag });
            }
            Request::Commit { tag, answer, .. } => {
                self.feed(Input::Committed { tag, outcome: answer.unwrap() });
            }
            Request::List { tag, answer, .. } => self.feed(Input::Listed { tag, listing: answer.unwrap() }),
        }
    }

    /// Makes each watch queue the changes since its last event.
    pub(crate) fn overhear(&mut self, store: &Store, interrupted: bool) {
        if self.session.as_ref().is_none_or(|session| !store.is_alive(session)) {
            return;
        }
        for watch in self.watches.values_mut() {
            watch.queue_events(store, interrupted);
        }
    }

    /// Makes the watch `watch_id` queue the changes since its last event.
    pub(crate) fn overhear_in(&mut self, watch_id: u8, store: &Store) {
        self.watches.get_mut(&watch_id).unwrap().queue_events(store, false);
    }

    pub(crate) fn has_heard_all(&self) -> bool {
        self.watches.values().all(|watch| watch.events.is_empty())
    }

    /// Delivers one queued watch event to the machine.
    pub(crate) fn hear(&mut self) {
        let watch_id = self.unheard().next();
        watch_id.into_iter().for_each(|watch_id| self.hear_in(watch_id));
    }

    /// The ids of the watches that have queued events.
    pub(crate) fn unheard(&self) -> impl Iterator<Item = u8> {
        self.watches.iter().filter(|(_, watch)| !watch.events.is_empty()).map(|(watch_id, _)| *watch_id)
    }

    /// The ids of the watches that have no queued event, although the store has news for them.
    pub(crate) fn behind(&self, store: &Store) -> impl Iterator<Item = u8> {
        let is_behind = |watch: &Watch| watch.events.is_empty() && watch.has_news(store);
        self.watches.iter().filter(move |(_, watch)| is_behind(watch)).map(|(watch_id, _)| *watch_id)
    }

    /// Delivers the oldest queued event of the watch `watch_id`.
    pub(crate) fn hear_in(&mut self, watch_id: u8) {
        let event = self.watches.get_mut(&watch_id).unwrap().events.pop_front().unwrap();
        let lineage = match &event {
            WatchEvent::Snapshot { lineage, .. } | WatchEvent::Changed { lineage, .. } => Some(*lineage),
            WatchEvent::Discontinuity(lineage) => Some(*lineage),
            WatchEvent::Interrupted => None,
        };
        if let Some(lineage) = lineage {
            self.observe(lineage);
        }
        let is_stale = lineage.is_some_and(|l| l.generation() < self.lineage.generation());
        if !is_stale && self.watches.contains_key(&watch_id) {
            self.feed(Input::Watched { watch_id, event });
        }
    }

    /// The targets of the open watches.
    pub(crate) fn watched(&self) -> Vec<&WatchTarget> {
        self.watches.values().map(|watch| &watch.target).collect()
    }

    /// Sends a tick to the machine if its wake-up is due.
    pub(crate) fn tick(&mut self) {
        if self.machine.next_wake().is_some_and(|at| at <= self.now) {
            self.feed(Input::Tick);
        }
    }

    // The machine ---------------------------------------------------------------------------------

    pub(crate) fn feed(&mut self, input: Input<M::Request>) {
        self.inbox.push_back(input);
        self.empty_inbox();
    }

    pub(crate) fn empty_inbox(&mut self) {
        let mut inputs = 0;
        while let Some(input) = self.inbox.pop_front() {
            inputs += 1;
            assert!(inputs < 100, "the machine keeps itself busy");
            let (mut out, numbers) = (Vec::new(), AtomicU64::new(self.numbers));
            let context =
                Context { now: self.now, wall: self.now.since_start(), numbers: &numbers, ttl: Some(TTL) };
            self.machine.step(input, &context, &mut out);
            self.numbers = numbers.into_inner();
            out.into_iter().for_each(|output| self.carry_out(output));
            let wake = self.machine.next_wake();
            assert!(wake.is_none_or(|at| at > self.now), "the machine keeps a wake-up that is already due");
        }
    }

    fn carry_out(&mut self, output: Output<M::Delivery>) {
        match output {
            Output::Commit { tag, txn } => {
                self.requests.push(Request::Commit { tag, txn: txn.asked_in(self.lineage), answer: None })
            }
            Output::List { tag, collection, page } => {
                self.requests.push(Request::List { tag, collection, page, answer: None });
            }
            Output::Watch { watch_id, target } => {
                self.watches.insert(watch_id, Watch::new(target));
            }
            Output::Unwatch { watch_id } => drop(self.watches.remove(&watch_id)),
            Output::Reconciled => {
                self.reconciling = false;
                self.extend();
            }
            Output::Deliver(delivery) => M::deliver(self, delivery),
        }
    }
}

impl<M: Play> Hosted for M {
    fn deliver(process: &mut Process<Self>, delivery: Self::Delivery) {
        process.on_news(M::news(delivery));
    }
}

/// The callers of a recipe that hands out grants.
impl<M: Play> Process<M> {
    pub(crate) fn new(node: usize) -> Self {
        Self::of(M::create(node))
    }

    /// Sends the request that `request` makes for a new caller, which waits for the answer.
    pub(crate) fn call(&mut self, request: impl FnOnce(u64) -> M::Request) {
        let caller = self.new_caller();
        self.waiting.insert(caller);
        self.feed(Input::Request(request(caller)));
    }

    pub(crate) fn want(&mut self, random: &mut Random) {
        let now = self.now;
        self.call(|caller| M::want(caller, random, now));
    }

    pub(crate) fn give_up(&mut self, nth: usize) {
        if let Some(caller) = self.waiting.iter().nth(nth).copied() {
            self.waiting.remove(&caller);
            self.feed(Input::Request(M::give_up(caller)));
        }
    }

    pub(crate) fn let_go(&mut self, nth: usize, awaited: bool) {
        let held = self.held.remove(nth);
        let caller = awaited.then(|| self.new_caller());
        self.waiting.extend(caller);
        self.feed(Input::Request(M::let_go(held.grant, caller)));
    }

    pub(crate) fn can_weaken(&self, nth: usize) -> bool {
        self.held[nth].weight == M::CAPACITY && M::weaken(self.held[nth].grant, 0).is_some()
    }

    /// Downgrades the grant `nth`, if it has the full weight.
    pub(crate) fn weaken(&mut self, nth: usize) {
        let caller = self.new_caller();
        if self.held[nth].weight == M::CAPACITY
            && let Some(request) = M::weaken(self.held[nth].grant, caller)
        {
            self.held.remove(nth);
            self.waiting.insert(caller);
            self.feed(Input::Request(request));
        }
    }

    pub(crate) fn meddle(&mut self, random: &mut Random) {
        let caller = self.new_caller();
        if let Some((request, awaited)) = M::meddle(caller, random) {
            self.waiting.extend(awaited.then_some(caller));
            self.feed(Input::Request(request));
        }
    }

    /// Queues the notices of undelivered grants for the machine.
    pub(crate) fn say_unsaid(&mut self) {
        self.inbox.extend(self.unsaid.drain(..).map(Input::Request));
    }

    /// Whether no caller, grant, request or event is left, and the machine is idle.
    pub(crate) fn is_done(&self) -> bool {
        let asked = self.waiting.is_empty() && self.held.is_empty() && self.requests.is_empty();
        asked && self.has_heard_all() && self.unsaid.is_empty() && self.machine.is_idle()
    }

    fn new_caller(&mut self) -> u64 {
        self.next_caller += 1;
        self.next_caller
    }

    fn on_news(&mut self, news: News<M::Request>) {
        match news {
            News::Granted { caller, grant, weight, stamp, undelivered } => {
                if let Some(session) = self.usable(undelivered) {
                    let token = stamp.created().as_u64();
                    self.granted.push((stamp, weight));
                    self.take(caller, Held { grant, token, weight, session, ended: false });
                }
            }
            News::Weakened { caller, grant, weight, stamp, undelivered } => {
                if let Some(session) = self.usable(undelivered) {
                    let token = stamp.created().as_u64();
                    self.take(caller, Held { grant, token, weight, session, ended: false });
                } else {
                    self.waiting.remove(&caller);
                }
            }
            News::Answered { caller, error } => {
                self.waiting.remove(&caller);
                if error.as_ref().is_some_and(|error| error.effect() == Effect::Unknown) {
                    self.in_doubt.insert(caller);
                }
                self.answers.insert(caller, error.map(|error| error.kind()));
            }
            News::Nothing => {}
            News::Ended { grant } => {
                self.held.iter_mut().filter(|held| held.grant == grant).for_each(|held| held.ended = true);
            }
        }
    }

    /// Returns the session for a new grant if it is valid. Otherwise it queues `undelivered` for
    /// the machine.
    fn usable(&mut self, undelivered: M::Request) -> Option<SessionId> {
        let session = self.session.clone().filter(|_| self.is_valid());
        if session.is_none() {
            self.unsaid.push_back(undelivered);
            if !self.is_slow {
                self.say_unsaid();
            }
        }
        session
    }

    fn take(&mut self, caller: u64, held: Held) {
        if self.waiting.remove(&caller) {
            self.held.push(held);
        } else {
            // The caller has stopped waiting, so its guard is dropped.
            self.inbox.push_back(Input::Request(M::let_go(held.grant, None)));
        }
    }
}

/// A pending commit or listing. It has an answer once it was executed or refused.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    Commit { tag: u64, txn: Txn, answer: Option<Result<Outcome, Error>> },
    List { tag: u64, collection: Collection, page: Page, answer: Option<Result<Listing, Error>> },
}

impl Request {
    pub(crate) fn is_answered(&self) -> bool {
        match self {
            Self::Commit { answer, .. } => answer.is_some(),
            Self::List { answer, .. } => answer.is_some(),
        }
    }

    /// Executes the request on the store.
    pub(crate) fn execute(&mut self, session: &SessionId, store: &mut Store, now: Instant) {
        match self {
            Self::Commit { txn, answer, .. } => *answer = Some(store.commit(session, txn, now)),
            Self::List { collection, page, answer, .. } => {
                let lost = || Err(Error::new(ErrorKind::SessionLost, "list"));
                let alive = store.is_alive(session);
                *answer = Some(if alive { Ok(store.list(collection, page)) } else { lost() });
            }
        }
    }

    /// Fails the request before it reaches the store.
    pub(crate) fn refuse(&mut self, error: Error) {
        match self {
            Self::Commit { answer, .. } => *answer = Some(Err(error)),
            Self::List { answer, .. } => *answer = Some(Err(error)),
        }
    }

    fn lineage(&self) -> Option<Lineage> {
        match self {
            Self::Commit { answer: Some(Ok(outcome)), .. } => Some(outcome.lineage()),
            Self::Commit { answer: Some(Err(error)), .. } => error.lineage(),
            Self::List { answer: Some(Ok(listing)), .. } => Some(listing.lineage()),
            _ => None,
        }
    }
}

/// A watch, with the events that the machine has not received yet.
#[derive(Clone, Debug)]
struct Watch {
    target: WatchTarget,
    /// The entries and the generation that the watch reported last.
    shown: Option<(BTreeMap<Key, Entry>, u64)>,
    /// Events that the store has sent, and that the machine has not received yet.
    events: VecDeque<WatchEvent>,
}

impl Watch {
    fn new(target: WatchTarget) -> Self {
        Self { target, shown: None, events: VecDeque::new() }
    }

    fn has_news(&self, store: &Store) -> bool {
        self.shown != Some((store.watched(&self.target).0, store.lineage().generation()))
    }

    /// Queues the events for the changes since the last call.
    fn queue_events(&mut self, store: &Store, interrupted: bool) {
        let (entries, revision) = store.watched(&self.target);
        let lineage = store.lineage();
        let before = self.shown.take();
        if interrupted {
            self.events.push_back(WatchEvent::Interrupted);
        }
        match before {
            Some((before, generation)) if generation == lineage.generation() && !interrupted => {
                let changes = changes(&before, &entries);
                if matches!(self.target, WatchTarget::Touches(_)) {
                    let touched: Vec<Change> =
                        changes.iter().filter_map(|change| touch(&before, change)).collect();
                    if !touched.is_empty() {
                        self.events.push_back(WatchEvent::Changed { changes: touched, revision, lineage });
                    }
                }
                if !changes.is_empty() {
                    self.events.push_back(WatchEvent::Changed { changes, revision, lineage });
                }
            }
            before => {
                if before.is_some_and(|(_, generation)| generation != lineage.generation()) {
                    self.events.push_back(WatchEvent::Discontinuity(lineage));
                }
                let entries = entries.values().cloned().collect();
                self.events.push_back(WatchEvent::Snapshot { entries, revision, lineage });
            }
        }
        self.shown = Some((entries, lineage.generation()));
    }
}

/// The touch that precedes `change`, if the change updates an entry.
fn touch(before: &BTreeMap<Key, Entry>, change: &Change) -> Option<Change> {
    let Change::Put(entry) = change else { return None };
    let before = before.get(entry.key()).filter(|before| before.created() == entry.created())?;
    Some(Change::Touched(before.stamp().clone()))
}

fn changes(before: &BTreeMap<Key, Entry>, now: &BTreeMap<Key, Entry>) -> Vec<Change> {
    let removed = before.values().filter(|entry| !now.contains_key(entry.key()));
    let put = now.values().filter(|entry| before.get(entry.key()) != Some(*entry));
    let removed = removed.map(|entry| Change::Removed(entry.stamp().clone()));
    removed.chain(put.cloned().map(Change::Put)).collect()
}
