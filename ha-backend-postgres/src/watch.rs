//! The watches of a session. One task follows all of them, on a connection of its own.
//!
//! A commit records each change for the watches that it concerns, and wakes their watcher by
//! `NOTIFY`. The notification only says when to fetch the changes. It is lost behind a pooler and
//! while the queue of `NOTIFY` is full. A task that finds changes without a notification polls until
//! it gets one again.
//!
//! Fetching deletes the changes. After any failure the task therefore begins anew, as another
//! watcher and with snapshots.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use ha_core::backend::{SessionNumber, WatchBuffer, WatchNotice, WatchSender, WorkSetPart, watch_channel};
use ha_core::log;
use ha_core::runtime::{Backoff, Instant};
use ha_core::spi::{Change, Collection, Lineage, Name, Revision, WatchStream, WatchTarget};
use ha_core::{Error, ErrorKind};
use tokio::sync::mpsc;
use tokio_postgres::types::IsNull;

use crate::call::{Answer, Body};
use crate::client::Connection;
use crate::keys;
use crate::page::{Found, Scan, Tag, TaggedEntry};
use crate::session::{CallKind, SessionInner};
use crate::wire::{Encode, Fields, Mismatch};

const WATCH: &str = "watch";

/// The longest pause while notifications arrive. A lost one delays a change by this much.
const LISTENING: Duration = Duration::from_secs(1);
/// The pauses without notifications: the first one after a change, and the longest.
const POLLING: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(250));
/// The longest pause while a worker waits for items, since `ha.add` sends no notification.
const ADMITTING: Duration = Duration::from_millis(250);
/// Processes call within this time after a session is due, so that few of them have to end it.
const SPREAD_MICROS: u64 = 40_000;
/// The connection stays for this long without a watch. A contended lock soon opens the next one.
const LINGER: Duration = Duration::from_secs(10);
/// How many snapshots one call reads.
const SNAPSHOTS_MAX: usize = 256;

/// The way to the task that follows the watches.
#[derive(Debug)]
pub(crate) struct Watches(mpsc::UnboundedSender<Command>);

#[derive(Debug)]
enum Command {
    Open(i64, Watch),
    Notice(i64, WatchNotice),
}

#[derive(Debug)]
struct Watch {
    collection: Collection,
    name: Option<Name>,
    buffer: WatchSender,
    /// The generation that its consumer knows; `None` before the first snapshot.
    generation: Option<u64>,
    is_interrupted: bool,
}

struct Follower {
    session: Arc<SessionInner>,
    commands: mpsc::UnboundedReceiver<Command>,
    watches: BTreeMap<i64, Watch>,
    /// The watches that need a snapshot.
    wanted: BTreeSet<i64>,
    /// The dropped watches that the server may still know.
    ended: Vec<i64>,
    /// The work-set of each watch on `ready` or on the tallies.
    work_sets: BTreeMap<i64, Vec<u8>>,
    /// The failures since the latest answer.
    failures: u32,
}

/// One registration in the server, which lasts as long as its connection.
struct Watcher {
    connection: Connection,
    id: WatcherId,
    /// No change of an earlier transaction is left; `None` before the first call.
    oldest_sender: Option<i64>,
    gets_notifications: bool,
    polling: Backoff,
}

#[derive(Clone, Copy)]
struct WatcherId {
    number: i64,
    listens: bool,
}

/// The routines notify only the watchers with a positive id. The sign is part of the stored format.
impl Encode for WatcherId {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        if self.listens { self.number } else { -self.number }.encode(out)
    }
}

/// The answer of `poll_watches`. The tag of an entry is the id of its watch.
struct Polled {
    /// `None` if the server has forgotten the watcher.
    oldest_sender: Option<i64>,
    changes: Found,
    snapshots: Found,
}

impl Body for Polled {
    fn read(fields: &mut Fields<'_>) -> Result<Self, Mismatch> {
        Ok(Self {
            oldest_sender: fields.read("next_sender")?,
            changes: fields.read("changes")?,
            snapshots: fields.read("snapshots")?,
        })
    }
}

impl Watches {
    pub(crate) fn start(session: &Arc<SessionInner>) -> Self {
        let (sender, commands) = mpsc::unbounded_channel();
        let follower = Follower {
            session: Arc::clone(session),
            commands,
            watches: BTreeMap::new(),
            wanted: BTreeSet::new(),
            ended: Vec::new(),
            work_sets: BTreeMap::new(),
            failures: 0,
        };
        session.context.spawn("postgres-watches", follower.run());
        Self(sender)
    }

    pub(crate) fn open(&self, session: &SessionInner, target: WatchTarget) -> WatchStream {
        let id = keys::bigint(session.context.next_operation() + 1);
        let commands = self.0.clone();
        let (buffer, stream) = watch_channel(move |notice| _ = commands.send(Command::Notice(id, notice)));
        let watched = match target {
            WatchTarget::Entry(key) | WatchTarget::Touches(key) => {
                Some((key.collection().clone(), Some(key.name().clone())))
            }
            WatchTarget::Collection(collection) => Some((collection, None)),
            _ => None,
        };
        let watch = watched.map(|(collection, name)| Watch {
            collection,
            name,
            buffer: buffer.clone(),
            generation: None,
            is_interrupted: false,
        });
        if watch.is_none_or(|watch| self.0.send(Command::Open(id, watch)).is_err()) {
            buffer.update(WatchBuffer::end);
        }
        stream
    }
}

impl Follower {
    async fn run(mut self) {
        let session = Arc::clone(&self.session);
        tokio::select! {
            biased;
            () = session.context.end().begun() => {}
            _ = self.follow() => {}
        }
        self.commands.close();
        while let Some(command) = self.commands.recv().await {
            self.obey(command);
        }
        for watch in self.watches.values_mut() {
            watch.enter(session.lineage());
            watch.buffer.update(WatchBuffer::end);
        }
    }

    async fn follow(&mut self) -> Option<Infallible> {
        let mut backoff = Backoff::urgent();
        loop {
            while self.watches.is_empty() {
                let command = self.commands.recv().await?;
                self.obey(command);
            }
            let Err(error) = self.follow_as_one_watcher().await else { continue };
            self.session.context.end().check(WATCH).ok()?;
            log::debug!(session = %self.session.context.id(), %error, "the watches are interrupted");
            self.obey_all();
            for watch in self.watches.values_mut() {
                watch.interrupt(self.session.lineage());
            }
            if self.failures == 0 {
                backoff = Backoff::urgent();
            }
            self.failures += 1;
            backoff.wait(&**self.session.context.runtime()).await;
        }
    }

    /// Returns once it has lingered without a watch.
    async fn follow_as_one_watcher(&mut self) -> Result<(), Error> {
        let mut watcher = Watcher::connect(&self.session).await?;
        self.ended.clear();
        self.wanted = self.watches.keys().copied().collect();
        let mut needed_at = self.session.context.now();
        let mut was_notified = true;
        while self.session.context.now() < needed_at + LINGER {
            self.obey_all();
            let begun: Vec<i64> =
                std::iter::from_fn(|| self.wanted.pop_first()).take(SNAPSHOTS_MAX).collect();
            let answer = self.fetch(&mut watcher, &begun).await?;
            let has_changes = !answer.body.changes.0.is_empty();
            if has_changes || !begun.is_empty() {
                watcher.polling = Backoff::new(POLLING.0, POLLING.1);
            }
            watcher.gets_notifications &= was_notified || !has_changes;
            let next = self.next_call(&mut watcher, Duration::from_micros(answer.status.due_micros));
            self.deliver(&begun, answer);
            was_notified = self.wait(&mut watcher, next).await?;
            if !self.watches.is_empty() {
                needed_at = self.session.context.now();
            }
        }
        Ok(())
    }

    async fn fetch(&mut self, watcher: &mut Watcher, begun: &[i64]) -> Result<Answer<Polled>, Error> {
        let session = &self.session;
        let places = &self.session.places;
        let targets = || begun.iter().filter_map(|id| Some((*id, self.watches.get(id)?)));
        let recipes: Vec<_> = targets().map(|(_, watch)| keys::recipe(places, &watch.collection)).collect();
        let scan = |watch: &Watch| Scan::of_watch(places, &watch.collection, watch.name.as_ref());
        let scans: Vec<_> = targets().map(|(id, watch)| (id, scan(watch))).collect();
        let pages: Vec<_> = scans.iter().map(|(id, scan)| scan.row(*id, 0)).collect();
        let mut call = session
            .call(WATCH, "poll_watches")
            .with("me", watcher.id)
            .with("oldest_sender", watcher.oldest_sender)
            .with("ended", std::mem::take(&mut self.ended))
            .with("begun", pages)
            .with("recipes", recipes);
        call.work_sets = self.work_sets.values().cloned().collect();
        // A large snapshot may be why the earlier attempts have timed out.
        call.timeout *= 1 << self.failures.min(3);
        let answer = session.exchange::<Polled>(&watcher.connection, CallKind::Watches, call).await?;
        if answer.body.oldest_sender.is_none() {
            return Err(
                Error::new(ErrorKind::Unavailable, WATCH).because("the server has forgotten the watches")
            );
        }
        watcher.oldest_sender = answer.body.oldest_sender;
        self.failures = 0;
        Ok(answer)
    }

    /// A buffer that waits for its snapshot ignores the changes, which are older.
    fn deliver(&mut self, begun: &[i64], Answer { status, lineage, mut body }: Answer<Polled>) {
        for (tag, changes) in body.changes.0 {
            if let Tag::Page(id) = tag
                && let Some(watch) = self.watches.get(&id)
            {
                watch.change(changes, lineage);
            }
        }
        for id in begun {
            let Some(watch) = self.watches.get_mut(id) else { continue };
            let entries = body.snapshots.entries(Tag::Page(*id), &watch.collection);
            watch.enter(lineage);
            watch.generation = Some(lineage.generation());
            watch.is_interrupted = false;
            watch.buffer.update(|buffer| buffer.snapshot(entries, status.revision, lineage));
        }
    }

    fn next_call(&self, watcher: &mut Watcher, due: Duration) -> Instant {
        let random = self.session.context.runtime().random();
        let pause = match (watcher.gets_notifications, self.work_sets.is_empty()) {
            (false, _) => watcher.polling.pause(random),
            (true, false) => ADMITTING,
            (true, true) => LISTENING,
        };
        self.session.context.now() + pause.min(due + Duration::from_micros(1_000 + random % SPREAD_MICROS))
    }

    /// Waits until there is a reason to call. Returns false if only the time has come.
    async fn wait(&mut self, watcher: &mut Watcher, until: Instant) -> Result<bool, Error> {
        let signals = &watcher.connection.signals;
        // A pooler passes a notification on only during a call, so such a one proves nothing.
        if std::pin::pin!(signals.notification.notified()).enable() {
            return Ok(true);
        }
        let mut timer = self.session.context.runtime().sleep_until(until);
        while self.wanted.is_empty() {
            tokio::select! {
                biased;
                () = signals.closed.cancelled() => {
                    let error = watcher.connection.error(ErrorKind::Unavailable, WATCH);
                    return Err(error.because("the connection broke"));
                }
                () = signals.notification.notified() => {
                    watcher.gets_notifications = true;
                    break;
                }
                () = &mut timer => return Ok(false),
                Some(command) = self.commands.recv() => self.obey(command),
            }
        }
        Ok(true)
    }

    fn obey_all(&mut self) {
        while let Ok(command) = self.commands.try_recv() {
            self.obey(command);
        }
    }

    fn obey(&mut self, command: Command) {
        match command {
            Command::Open(id, watch) => {
                if WorkSetPart::Ready.is(&watch.collection) || WorkSetPart::Tallies.is(&watch.collection) {
                    self.work_sets.insert(id, keys::recipe(&self.session.places, &watch.collection));
                }
                self.watches.insert(id, watch);
                self.wanted.insert(id);
            }
            Command::Notice(id, WatchNotice::SnapshotNeeded) => _ = self.wanted.insert(id),
            Command::Notice(id, WatchNotice::Dropped) => {
                self.watches.remove(&id);
                self.wanted.remove(&id);
                self.work_sets.remove(&id);
                self.ended.push(id);
            }
        }
    }
}

impl Watcher {
    async fn connect(session: &SessionInner) -> Result<Self, Error> {
        let connection = session.pool.dialer.dial(WATCH).await?;
        let config = session.config();
        let number = SessionNumber::from_random(session.context.runtime().random()).get();
        if config.listens {
            let listen = format!("listen ha_{number}");
            connection.answer(WATCH, config.timeout, connection.client.batch_execute(&listen)).await?;
        }
        let id = WatcherId { number, listens: config.listens };
        let polling = Backoff::new(POLLING.0, POLLING.1);
        Ok(Self { connection, id, oldest_sender: None, gets_notifications: config.listens, polling })
    }
}

impl Watch {
    /// Reports a generation that the consumer does not know.
    fn enter(&mut self, lineage: Lineage) {
        if self.generation.is_some_and(|known| known != lineage.generation()) {
            self.generation = Some(lineage.generation());
            self.buffer.update(|buffer| buffer.discontinuity(lineage));
        }
    }

    fn interrupt(&mut self, lineage: Lineage) {
        if !std::mem::replace(&mut self.is_interrupted, true) {
            self.buffer.update(WatchBuffer::interrupt);
        }
        self.enter(lineage);
    }

    fn change(&self, rows: Vec<TaggedEntry>, lineage: Lineage) {
        let mut revision = Revision::default();
        let change = |row: TaggedEntry| {
            let is_removal = row.is_removal();
            let entry = row.into_entry(&self.collection);
            revision = revision.max(entry.stamp().modified());
            if is_removal { Change::Removed(entry.stamp().clone()) } else { Change::Put(entry) }
        };
        let changes: Vec<_> = rows.into_iter().map(change).collect();
        self.buffer.update(|buffer| buffer.changed(changes, revision, lineage));
    }
}
