//! The watches of one session: what to order from the server, what to read, and what to deliver.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use ha_core::backend::{EndReason, WatchBuffer, WatchSender};
use ha_core::log;
use ha_core::runtime::{Backoff, Instant};
use ha_core::spi::{Revision, Stamp, WatchTarget};
use tokio::sync::mpsc;

use super::target::{Effects, Target, Update};
use crate::client::{Event, KeyRange, Kv, Orders, Read, WatchAnswer, WatchContent, WatchOrder};
use crate::error::{Failure, FailureKind};
use crate::inner::{SessionInner, WatchCommand};
use crate::keys::{Detail, Keyspace};

/// The id of the watch of the session's record, which is the first one of each stream.
pub(super) const RECORD: i64 = 0;
/// How often each watched range is read again, because some servers lose events.
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);
/// How many idle watches the server keeps. The next turn in a queue needs one, and each brings all
/// that one session does in that queue.
const IDLE_MAX: usize = 1;

#[derive(Debug)]
struct Watch {
    target: Target,
    buffer: WatchSender,
    /// Its id on the current stream.
    wire_id: i64,
    /// Set while its events may come late.
    unsynced: Option<Unsynced>,
    /// The number of the reading that it waits for.
    reading: u64,
    /// Updates that wait for the liveness check with this number. The end of the session deletes
    /// its entries, and the server may report that here before it reports it for the record.
    held: VecDeque<(u64, Update)>,
    refresh_at: Instant,
}

/// All watches but that of the record.
#[derive(Debug)]
pub(super) struct WatchTable {
    session: Arc<SessionInner>,
    fetched: FetchSender,
    watches: BTreeMap<i64, Watch>,
    /// The watch for each id on the stream. Those ids count from 0 in the order of the requests,
    /// like the ids of a server or a proxy that numbers watches itself.
    by_wire_id: BTreeMap<i64, i64>,
    /// The next id on this stream.
    next_wire_id: i64,
    /// Watches that the server still has and no consumer needs. A contender mostly waits for the
    /// same process in each turn. A new watch is costly on a busy store, because it may be
    /// [`Unsynced`].
    idle: VecDeque<IdleWatch>,
    /// The watches that the server has not acknowledged, in order. A refusal does not name its
    /// watch.
    ordered: VecDeque<i64>,
    readings_begun: u64,
    checks_begun: u64,
    schedule: PollSchedule,
}

impl WatchTable {
    pub(super) fn new(session: Arc<SessionInner>, fetched: FetchSender) -> Self {
        Self {
            session,
            fetched,
            watches: BTreeMap::new(),
            by_wire_id: BTreeMap::new(),
            next_wire_id: RECORD,
            idle: VecDeque::new(),
            ordered: VecDeque::new(),
            readings_begun: 0,
            checks_begun: 0,
            schedule: PollSchedule::default(),
        }
    }

    /// Serves a consumer's command. Without a stream, a new watch is ordered later.
    pub(super) fn command(&mut self, command: WatchCommand, orders: Option<&Orders>) {
        match command {
            WatchCommand::Watch { id, target, buffer } => {
                let Some(target) = self.target(target) else { return buffer.update(WatchBuffer::end) };
                let refresh_at = self.next_refresh();
                let held = VecDeque::new();
                let watch =
                    Watch { target, buffer, wire_id: id, unsynced: None, reading: 0, held, refresh_at };
                self.watches.insert(id, watch);
                if let Some(orders) = orders
                    && !self.adopt(id)
                {
                    self.order(id, orders);
                }
            }
            WatchCommand::Refresh(id) => {
                if self.watches.get_mut(&id).is_some_and(|watch| watch.target.refresh()) {
                    self.begin_reading(id);
                }
            }
            WatchCommand::Drop(id) => {
                let removed = self.watches.remove(&id);
                if let Some(watch) = removed
                    && let Some(orders) = orders
                {
                    self.drop_watch(&watch, orders);
                }
            }
        }
    }

    /// Returns `None` for a kind of target that this release does not know.
    fn target(&self, target: WatchTarget) -> Option<Target> {
        let keyspace = &self.session.keyspace;
        match target {
            WatchTarget::Entry(key) => {
                let range = KeyRange::one(keyspace.entry(&key));
                Some(Target::new(key.collection().clone(), range, keyspace.watched_range(&key)))
            }
            WatchTarget::Collection(collection) => {
                let range = keyspace.entries(&collection, None);
                Some(Target::new(collection, range.clone(), range))
            }
            _ => None,
        }
    }

    /// Cancels a watch that its consumer has dropped. That of a single entry stays idle for a
    /// while.
    fn drop_watch(&mut self, watch: &Watch, orders: &Orders) {
        self.by_wire_id.remove(&watch.wire_id);
        if watch.target.is_live() && watch.target.is_one() {
            self.idle.push_back(IdleWatch {
                wire_id: watch.wire_id,
                unsynced: watch.unsynced,
                range: watch.target.watched().clone(),
                baseline: watch.target.heard(),
                latest: VecDeque::new(),
            });
            self.cancel_idle(IDLE_MAX, orders);
        } else {
            // A broken stream has ended the watch already.
            orders.send(WatchOrder::Cancel(watch.wire_id)).ok();
        }
    }

    /// Cancels idle watches, the oldest first, until at most `most` are left.
    pub(super) fn cancel_idle(&mut self, most: usize, orders: &Orders) {
        while self.idle.len() > most {
            let Some(IdleWatch { wire_id, .. }) = self.idle.pop_front() else { return };
            orders.send(WatchOrder::Cancel(wire_id)).ok();
        }
    }

    /// Reuses an idle watch, if one fits. It has missed no event, so only the current state is
    /// needed.
    fn adopt(&mut self, id: i64) -> bool {
        let Some(watch) = self.watches.get_mut(&id) else { return false };
        let Some(at) = self.idle.iter().position(|idle| idle.range == *watch.target.watched()) else {
            return false;
        };
        let Some(IdleWatch { wire_id, unsynced, baseline, latest, .. }) = self.idle.remove(at) else {
            return false;
        };
        watch.wire_id = wire_id;
        watch.unsynced = unsynced;
        // No later read may be older than this.
        self.session.show(baseline);
        watch.target.adopted(baseline);
        watch.target.events(latest.into(), &self.session.keyspace);
        let latest = self.session.latest_of(&watch.target.range().key);
        self.by_wire_id.insert(wire_id, id);
        match latest.filter(|(revision, _)| *revision >= baseline) {
            Some((revision, kv)) => {
                self.advance(wire_id, |target, keyspace| target.read(revision, vec![kv], keyspace));
            }
            None => self.begin_reading(id),
        }
        self.poll_later(id);
        true
    }

    /// When the entry of an unsynced watch is polled next.
    pub(super) fn next_poll(&self) -> Option<Instant> {
        self.schedule.next()
    }

    /// Reads the entries that are due.
    pub(super) fn poll_unsynced(&mut self, now: Instant) {
        while let Some(id) = self.schedule.take_due(now) {
            let Some(watch) = self.watches.get(&id).filter(|watch| watch.unsynced.is_some()) else {
                continue;
            };
            if watch.target.is_live() {
                self.begin_reading(id);
            }
            self.poll_later(id);
        }
    }

    /// Notes that a new watch may be unsynced. Only single entries are polled: to read a whole
    /// range costs more than to wait.
    fn mark_unsynced(&mut self, id: i64, revision: u64) {
        let since = self.session.runtime().now();
        if let Some(watch) = self.watches.get_mut(&id).filter(|watch| watch.target.is_one()) {
            watch.unsynced = Some(Unsynced { since, revision });
            self.poll_later(id);
        }
    }

    /// Schedules the next poll, if the watch may be unsynced.
    fn poll_later(&mut self, id: i64) {
        let Some(unsynced) = self.watches.get(&id).and_then(|watch| watch.unsynced) else { return };
        self.schedule.poll_later(id, unsynced, self.session.runtime().now());
    }

    /// Orders all watches on a new stream, which was opened with the watch of the record.
    pub(super) fn order_all(&mut self, orders: &Orders) {
        self.ordered = VecDeque::from([RECORD]);
        self.next_wire_id = RECORD + 1;
        self.by_wire_id.clear();
        self.idle.clear();
        self.begin_liveness_check(0);
        let ids: Vec<i64> = self.watches.keys().copied().collect();
        ids.into_iter().for_each(|id| self.order(id, orders));
    }

    fn order(&mut self, id: i64, orders: &Orders) {
        let Some(watch) = self.watches.get_mut(&id) else { return };
        let wire_id = self.next_wire_id;
        self.next_wire_id += 1;
        watch.target.ordered();
        watch.wire_id = wire_id;
        watch.unsynced = None;
        self.by_wire_id.insert(wire_id, id);
        self.ordered.push_back(wire_id);
        // If the stream is broken, the reader notices, and all watches are ordered again.
        orders.send(WatchOrder::Watch { id: wire_id, range: watch.target.watched().clone() }).ok();
        self.begin_reading(id);
    }

    /// Whether a consumer would get any of these events now.
    pub(super) fn is_news(&self, wire_id: i64, events: &[Event]) -> bool {
        let watch = self.by_wire_id.get(&wire_id).and_then(|id| self.watches.get(id));
        watch.is_some_and(|watch| watch.target.is_news(events))
    }

    /// Handles an answer of the stream. Returns false if the stream is of no use.
    pub(super) fn answered(&mut self, answer: WatchAnswer, orders: &Orders) -> bool {
        match answer.content {
            WatchContent::Progress => true,
            WatchContent::Created => {
                let Some(at) = self.ordered.iter().position(|wire_id| *wire_id == answer.id) else {
                    log::error!(
                        session = %self.session.id(), id = answer.id, ordered = ?self.ordered.front(),
                        "the server gave a watch another id than requested, so no waiter is woken; \
                         connect to the members without a proxy"
                    );
                    return false;
                };
                self.ordered.remove(at);
                let revision = answer.header.revision;
                self.session.show(revision);
                self.advance(answer.id, |target, keyspace| target.acknowledged(revision, keyspace));
                true
            }
            WatchContent::Events(events) if answer.id == RECORD => {
                if events.iter().any(|event| matches!(event, Event::Deleted { .. })) {
                    self.session.end(EndReason::Lost);
                }
                true
            }
            WatchContent::Events(events) => {
                if let Some(idle) = self.idle.iter_mut().find(|idle| idle.wire_id == answer.id) {
                    idle.events(events);
                    return true;
                }
                if let Some(watch) = self.by_wire_id.get(&answer.id).and_then(|id| self.watches.get_mut(id)) {
                    watch.unsynced = None;
                }
                self.advance(answer.id, |target, keyspace| target.events(events, keyspace));
                true
            }
            WatchContent::Ended { kind, reason } => self.ended(answer.id, kind, &reason, orders),
        }
    }

    /// The server ended or refused a watch. After a compaction it is ordered again, from the
    /// current revision. Returns false if the stream is of no use.
    fn ended(&mut self, id: i64, kind: FailureKind, reason: &str, orders: &Orders) -> bool {
        let wire_id = if id >= RECORD { Some(id) } else { self.ordered.pop_front() };
        self.idle.retain(|idle| Some(idle.wire_id) != wire_id);
        let id = wire_id.and_then(|wire_id| self.by_wire_id.remove(&wire_id));
        let Some(watch) = id.and_then(|id| self.watches.get_mut(&id)) else {
            // The dispatcher cancelled this watch, or it is that of the record, which the stream
            // needs.
            return wire_id != Some(RECORD);
        };
        log::warn!(session = %self.session.id(), reason, "the server ended a watch");
        if watch.interrupted() {
            watch.buffer.update(WatchBuffer::interrupt);
        }
        if kind != FailureKind::Compacted {
            // The permission or the token is at fault. A new stream logs in again, after a pause.
            return false;
        }
        id.into_iter().for_each(|id| self.order(id, orders));
        true
    }

    /// Handles the result of a background read.
    pub(super) fn fetched(&mut self, fetched: Fetched) {
        match fetched {
            Fetched::Range(reading) => self.read(reading),
            Fetched::Alive(check) => self.is_alive(check),
        }
    }

    fn read(&mut self, reading: Reading) {
        let Reading { id, number, revision, kvs } = reading;
        let Some(watch) = self.watches.get_mut(&id) else { return };
        let is_live = watch.target.is_live();
        let is_latest = watch.reading == number;
        // The latest reading of a live watch began after the server had made the watch.
        watch.unsynced.take_if(|unsynced| is_live && is_latest && unsynced.revision == revision);
        // A complete view takes news from any reading.
        if is_live || is_latest {
            let wire_id = watch.wire_id;
            self.advance(wire_id, |target, keyspace| target.read(revision, kvs, keyspace));
        }
    }

    /// Takes a step of the watch with `wire_id`, if it still has a consumer.
    fn advance(&mut self, wire_id: i64, step: impl FnOnce(&mut Target, &Keyspace) -> Effects) {
        let Some(&id) = self.by_wire_id.get(&wire_id) else { return };
        let Some(watch) = self.watches.get_mut(&id) else { return };
        let next = step(&mut watch.target, &self.session.keyspace);
        let lease = self.session.grant.map(|grant| grant.lease);
        let is_own = |(stamp, _): &&(Stamp, u64)| lease == Some(Detail::of(stamp).lease);
        let gone_at = next.gone.iter().filter(is_own).map(|(_, revision)| *revision).max();
        self.deliver(id, next.updates, gone_at);
        if next.read {
            self.begin_reading(id);
        }
        if let Some(revision) = next.since {
            self.mark_unsynced(id, revision);
        }
    }

    /// Delivers updates to the consumer. If they show own entries gone at `gone_at`, they wait for
    /// the proof that the session was alive then. A consumer must learn of the session's end, and
    /// not of deletions.
    fn deliver(&mut self, id: i64, updates: Vec<Update>, gone_at: Option<u64>) {
        let unproven = gone_at.filter(|revision| !self.session.was_alive(*revision));
        if let Some(revision) = unproven {
            self.begin_liveness_check(revision);
        }
        let Some(watch) = self.watches.get_mut(&id) else { return };
        if unproven.is_some() || !watch.held.is_empty() {
            watch.held.extend(updates.into_iter().map(|update| (self.checks_begun, update)));
        } else {
            updates.into_iter().for_each(|update| watch.push(&self.session, update));
        }
    }

    fn is_alive(&mut self, check: u64) {
        for watch in self.watches.values_mut() {
            let proven = watch.held.partition_point(|(needs, _)| *needs <= check);
            let proven: Vec<_> = watch.held.drain(..proven).collect();
            proven.into_iter().for_each(|(_, update)| watch.push(&self.session, update));
        }
    }

    /// Tells all consumers that the stream broke.
    pub(super) fn interrupt(&mut self) {
        self.ordered.clear();
        for watch in self.watches.values_mut() {
            watch.interrupted();
            watch.buffer.update(WatchBuffer::interrupt);
        }
    }

    /// Tells all consumers that the session is over.
    pub(super) fn end(&mut self) {
        let history = self.session.context.end().reason() == Some(EndReason::RolledBack);
        let discontinuity = history.then(|| self.session.lineage());
        for watch in self.watches.values() {
            watch.buffer.update(|buffer| {
                discontinuity.into_iter().for_each(|lineage| buffer.discontinuity(lineage));
                buffer.end();
            });
        }
    }

    /// Reads the ranges again that were not read for long.
    pub(super) fn refresh_due(&mut self, now: Instant) {
        let next = self.next_refresh();
        let mut due = Vec::new();
        for (id, watch) in &mut self.watches {
            if watch.refresh_at <= now {
                watch.refresh_at = next;
                due.extend(watch.target.refresh().then_some(*id));
            }
        }
        due.into_iter().for_each(|id| self.begin_reading(id));
    }

    fn next_refresh(&self) -> Instant {
        let runtime = self.session.runtime();
        runtime.now() + REFRESH_INTERVAL + Duration::from_secs(runtime.random() % 60)
    }

    fn begin_reading(&mut self, id: i64) {
        self.readings_begun += 1;
        let number = self.readings_begun;
        let Some(watch) = self.watches.get_mut(&id) else { return };
        watch.reading = number;
        fetch_range(&self.session, &self.fetched, id, number, watch.target.range().clone());
    }

    /// Finds out whether the session was alive at `revision`, or is alive now. Its record may have
    /// vanished while no stream was open.
    fn begin_liveness_check(&mut self, revision: u64) {
        self.checks_begun += 1;
        if self.session.grant.is_none() {
            return;
        }
        fetch_liveness(&self.session, &self.fetched, self.checks_begun, revision);
    }
}

impl Watch {
    fn push(&self, session: &SessionInner, update: Update) {
        session.show(update.revision());
        let revision = Revision::new(update.revision());
        let lineage = session.lineage();
        self.buffer.update(|buffer| match update {
            Update::Snapshot(entries, _) => buffer.snapshot(entries.into_values(), revision, lineage),
            Update::Changed(changes, _) => {
                buffer.changed(changes.into_iter().map(|(_, change)| change), revision, lineage)
            }
        });
    }

    /// Voids the view, and the updates that wait. Returns whether there was a view.
    fn interrupted(&mut self) -> bool {
        self.held.clear();
        self.target.interrupted()
    }
}

/// The most keys in one read of a watched range.
const PAGE: usize = 1_000;

pub(super) type FetchSender = mpsc::UnboundedSender<Fetched>;

/// A reading of a watched range. `number` tells it from an earlier one that is void.
#[derive(Debug)]
pub(super) struct Reading {
    pub(super) id: i64,
    pub(super) number: u64,
    pub(super) revision: u64,
    pub(super) kvs: Vec<Kv>,
}

/// The result of a background read.
#[derive(Debug)]
pub(super) enum Fetched {
    /// The content of a range.
    Range(Reading),
    /// The session was alive when the check with this number began, or later.
    Alive(u64),
}

/// Reads a range for the watch `id`.
pub(super) fn fetch_range(
    session: &Arc<SessionInner>,
    results: &FetchSender,
    id: i64,
    number: u64,
    range: KeyRange,
) {
    fetch(session, results, "etcd-snapshot", move |session| {
        let range = range.clone();
        async move {
            let read = read_all(&session, &range).await?;
            Ok(read.map(|(revision, kvs)| Fetched::Range(Reading { id, number, revision, kvs })))
        }
    });
}

/// Finds out whether the session was alive at `revision`, and ends it if its record is gone.
pub(super) fn fetch_liveness(session: &Arc<SessionInner>, results: &FetchSender, check: u64, revision: u64) {
    fetch(session, results, "etcd-look", move |session| async move {
        // The answer to one of its commits may have proved it meanwhile.
        if revision > 0 && session.was_alive(revision) {
            return Ok(Some(Fetched::Alive(check)));
        }
        let (header, found) = session.read(Read::revisions(session.record.clone())).await?;
        if header.revision < revision {
            // Some servers answer from the past after a pause.
            let text = format_args!("the answer is of revision {}, before {revision}", header.revision);
            return Err(Failure::new(FailureKind::Unknown, text));
        }
        if found.kvs.is_empty() {
            session.end(EndReason::Lost);
            return Ok(None);
        }
        session.note_alive(header.revision);
        Ok(Some(Fetched::Alive(check)))
    });
}

/// Repeats `attempt` in the background until it succeeds, or the session or the dispatcher ends.
fn fetch<F>(
    session: &Arc<SessionInner>,
    results: &FetchSender,
    task: &'static str,
    attempt: impl Fn(Arc<SessionInner>) -> F + Send + 'static,
) where
    F: Future<Output = Result<Option<Fetched>, Failure>> + Send,
{
    let session = Arc::clone(session);
    let results = results.clone();
    let spawner = Arc::clone(&session);
    spawner.context.spawn(task, async move {
        let mut backoff = Backoff::patient();
        while !session.is_over() && !results.is_closed() {
            match attempt(Arc::clone(&session)).await {
                Ok(fetched) => {
                    // The dispatcher may have ended.
                    fetched.into_iter().for_each(|fetched| drop(results.send(fetched)));
                    return;
                }
                Err(failure) => {
                    log::debug!(session = %session.id(), %failure, task, "a read for a watch failed")
                }
            }
            backoff.wait(&**session.runtime()).await;
        }
    });
}

/// Reads a whole range as of one revision, page by page; `None` if the session is over.
async fn read_all(session: &Arc<SessionInner>, range: &KeyRange) -> Result<Option<(u64, Vec<Kv>)>, Failure> {
    let is_one = range.end.is_empty();
    let limit = if is_one { 0 } else { PAGE };
    let read = Read { range: range.clone(), limit, ..Read::default() };
    // For one entry, a state that the session has seen is enough. The watch reports later changes.
    let Some((header, mut found)) = session.read_living(read, is_one).await? else { return Ok(None) };
    let revision = header.revision;
    let mut kvs = Vec::new();
    loop {
        let next = found.kvs.last().map(|last| [&last.key[..], &[0]].concat());
        kvs.append(&mut found.kvs);
        let key = match next {
            _ if !found.more => return Ok(Some((revision, kvs))),
            Some(key) => key,
            // Otherwise the loop would ask for the same page for ever, or take a part for the
            // whole.
            None => {
                let text = "the server reports more entries but returns none";
                return Err(Failure::new(FailureKind::Unknown, text));
            }
        };
        let range = KeyRange { key, end: range.end.clone() };
        found = session.read(Read { range, limit, revision, ..Read::default() }).await?.1;
    }
}

/// The delay of the first poll of an unsynced watch. Each later delay is the age of the watch.
const FIRST_POLL: Duration = Duration::from_millis(2);
/// How late events can be. The server catches unsynced watches up ten times a second.
const LATE_MAX: Duration = Duration::from_millis(120);

/// A new watch that may be unsynced: the store was written to while the server made it. The server
/// takes it for one that starts in the past, and serves it by a slow loop first. Meanwhile the
/// dispatcher polls its entry.
///
/// The polls are judged with [`IdleWatch`], which avoids the same delay: together, 1.5 times the
/// hand-overs of a mutex among six nodes (test profile). The delay is rare, so the polls alone do
/// not change the mean by a tenth.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unsynced {
    pub(super) since: Instant,
    /// A store that is still at this revision was not written to.
    pub(super) revision: u64,
}

/// When to poll the entries of unsynced watches, by their ids.
#[derive(Debug, Default)]
pub(super) struct PollSchedule(BTreeSet<(Instant, i64)>);

impl PollSchedule {
    /// When the next poll is due.
    pub(super) fn next(&self) -> Option<Instant> {
        self.0.first().map(|(at, _)| *at)
    }

    /// Takes the next watch whose poll is due.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<i64> {
        let (_, id) = self.0.first().copied().filter(|(at, _)| *at <= now)?;
        self.0.pop_first();
        Some(id)
    }

    /// Schedules another poll for `id`, unless the watch is too old to be late.
    pub(super) fn poll_later(&mut self, id: i64, unsynced: Unsynced, now: Instant) {
        let age = now.saturating_since(unsynced.since);
        if age < LATE_MAX {
            self.0.insert((now + age.max(FIRST_POLL), id));
        }
    }
}

/// A watch of a single entry that has no consumer.
///
/// Gain: 1.7 times the hand-overs of a mutex among six nodes, together with
/// [`Keyspace::watched_range`] (test profile).
#[derive(Debug)]
pub(super) struct IdleWatch {
    pub(super) wire_id: i64,
    pub(super) unsynced: Option<Unsynced>,
    pub(super) range: KeyRange,
    /// Its events up to this revision are forgotten.
    pub(super) baseline: u64,
    /// Its later events. The next consumer may start from an older state.
    pub(super) latest: VecDeque<Event>,
}

impl IdleWatch {
    /// The events of one session in two turns.
    const LATEST: usize = 8;

    /// Keeps the latest events.
    pub(super) fn events(&mut self, events: Vec<Event>) {
        self.unsynced = None;
        self.latest.extend(events);
        let surplus = self.latest.len().saturating_sub(Self::LATEST);
        let forgotten = self.latest.drain(..surplus).map(|event| event.modified());
        self.baseline = forgotten.fold(self.baseline, u64::max);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;
    use std::time::Duration;

    use ha_core::runtime::Instant;

    use super::{IdleWatch, LATE_MAX, PollSchedule, Unsynced};
    use crate::client::{Event, KeyRange};

    #[test]
    fn polls_become_rare_and_end_once_the_server_has_come_to_the_watch() {
        let start = Instant::from_start(Duration::from_secs(1));
        let unsynced = Unsynced { since: start, revision: 1 };
        let (mut schedule, mut polls) = (PollSchedule::default(), Vec::new());
        schedule.poll_later(7, unsynced, start);
        while let Some(at) = schedule.next() {
            assert_eq!(schedule.take_due(at - Duration::from_nanos(1)), None);
            assert_eq!(schedule.take_due(at), Some(7));
            polls.push(at.saturating_since(start).as_millis());
            schedule.poll_later(7, unsynced, at);
        }
        assert_eq!(polls, [2, 4, 8, 16, 32, 64, 128]);
        assert!(polls[6] >= LATE_MAX.as_millis());
    }

    #[test]
    fn the_next_consumer_reads_what_an_idle_watch_has_forgotten() {
        let range = KeyRange::one(b"a".to_vec());
        let mut idle = IdleWatch { wire_id: 2, unsynced: None, range, baseline: 5, latest: VecDeque::new() };
        let told = |modified| vec![Event::Deleted { key: b"a".to_vec(), modified }];
        (6..6 + IdleWatch::LATEST as u64).for_each(|modified| idle.events(told(modified)));
        assert_eq!((idle.baseline, idle.latest.len()), (5, IdleWatch::LATEST), "nothing is forgotten yet");
        idle.events(told(20));
        assert_eq!((idle.baseline, idle.latest.len()), (6, IdleWatch::LATEST));
    }
}
