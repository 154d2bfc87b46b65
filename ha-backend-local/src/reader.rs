//! The reader thread. It answers reads, feeds the watches, and notices dead sessions.

use std::sync::Arc;
use std::time::Duration;

use ha_core::log;
use ha_core::spi::{Change, WatchTarget};
use rusqlite::{Connection, OpenFlags};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::clock::Moment;
use crate::error::Failure;
use crate::files::TimeRefresher;
use crate::keys;
use crate::liveness::Peers;
use crate::notify::Listener;
use crate::read::{self, ReadConnection};
use crate::shared::Shared;
use crate::sqlite;
use crate::sqlite::changes::Changes;
use crate::sqlite::schema::State;
use crate::watch::{Position, WatchId};

/// The most changes that one scan reads one by one. With more, each watch gets a snapshot.
///
/// This bounds the memory of a scan.
const CHANGES_MAX: usize = 2_048;

/// While no bell rings, a reader that is more than [`CHANGES_MAX`] revisions behind catches up only
/// this often.
///
/// Gain: beside 1,800 commits a second, idle watchers take 1.2 times the processor time if they
/// catch up at each poll (test profile).
const CATCH_UP_EVERY: Duration = Duration::from_secs(10);

/// The pause after a bell that concerned no watch of this process. It doubles each time, so that a
/// busy writer does not keep all other processes busy.
///
/// Gain: while the common bell rings for every commit, a writer beside eight idle watchers commits
/// 2.2 times as fast as without the pause (test profile).
const BACKOFF_MIN: Duration = Duration::from_millis(1);
const BACKOFF_MAX: Duration = Duration::from_millis(8);

/// The pause after a failed scan.
const TRY_AGAIN: Duration = Duration::from_millis(20);

/// After this many failed scans in a row, the watches are interrupted.
const ATTEMPTS: u32 = 10;

/// How long a statement waits for a process that repairs the log.
const BUSY_WAIT: Duration = Duration::from_millis(20);

/// The state of the reader thread.
#[derive(Debug)]
struct Reader {
    shared: Arc<Shared>,
    database: ReadConnection,
    listener: Listener,
    /// When the watches were last brought up to date.
    caught_up: Moment,
    peers: Peers,
    refresher: TimeRefresher,
    failures: u32,
    /// How long to ignore the bells after one that concerned no watch of this process.
    backoff: Duration,
    /// The last bell was such a one.
    is_backing_off: bool,
}

/// Serves the read queue until it is stopped.
pub(crate) fn serve(shared: &Arc<Shared>) {
    let listener = Listener::open(&shared.folder);
    let Some(connection) = open(shared) else { return };
    listener.watch_over(&shared.config.path);
    let peers = Peers::new(Arc::clone(shared));
    let shared = Arc::clone(shared);
    let mut reader = Reader {
        shared,
        database: ReadConnection { connection, seen: None },
        listener,
        caught_up: Moment::default(),
        peers,
        refresher: TimeRefresher::default(),
        failures: 0,
        backoff: Duration::ZERO,
        is_backing_off: false,
    };
    while reader.turn() {}
}

/// Opens the database once the writer has checked it. Returns `None` if the reader is stopped
/// first.
fn open(shared: &Shared) -> Option<Connection> {
    loop {
        let woken = [PollFd::from_borrowed_fd(shared.reads.descriptor(), PollFlags::IN)];
        wait(woken, None);
        if shared.is_ready() {
            let opened = sqlite::open(&shared.config.path, OpenFlags::empty()).and_then(|connection| {
                connection.busy_timeout(BUSY_WAIT)?;
                Ok(connection)
            });
            match opened {
                Ok(connection) => return Some(connection),
                Err(error) => {
                    log::warn!(%error, "the local store cannot be opened for reading");
                    shared.end_moved();
                }
            }
        }
        if shared.reads.is_stopped() {
            return None;
        }
        shared.reads.quiet();
    }
}

impl Reader {
    /// Sleeps until there is work, and does it. Returns false once the reader has to end.
    fn turn(&mut self) -> bool {
        self.sleep();
        let work = self.shared.reads.take();
        if work.stopped {
            return false;
        }
        for request in work.requests {
            request(&mut self.database);
        }
        // A watch that is opened after this line waits for the next scan. Its bell may not be heard
        // yet, and it may have to show a later state than this scan reads.
        let newest = self.shared.dispatcher.newest();
        if let Some(topics) = self.shared.dispatcher.changed_topics() {
            self.listener.want(topics);
        }
        let heard = self.listener.take();
        if self.shared.is_moved() {
            self.shared.end_moved();
            return false;
        }
        let dispatched = self.scan(newest, heard || work.committed || work.wanted);
        self.is_backing_off = heard && !dispatched;
        if dispatched {
            self.backoff = Duration::ZERO;
        } else if heard {
            self.backoff = (self.backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        }
        self.peers.end_dead_sessions();
        self.refresher.refresh(self.shared.clock.now(), &self.shared.config.path, &self.shared.folder);
        true
    }

    /// Sleeps until a request, a commit, the death of a process, or the next poll.
    fn sleep(&self) {
        let longest = if self.is_backing_off {
            self.backoff
        } else if self.failures > 0 {
            TRY_AGAIN
        } else {
            self.listener.poll_interval().min(self.peers.until_next().unwrap_or(Duration::MAX))
        };
        let mut sources = vec![PollFd::from_borrowed_fd(self.shared.reads.descriptor(), PollFlags::IN)];
        let bell = if self.is_backing_off { None } else { self.listener.descriptor() };
        sources.extend(bell.map(|bell| PollFd::from_borrowed_fd(bell, PollFlags::IN)));
        let first_peer = sources.len();
        sources.extend(self.peers.descriptors().map(|peer| PollFd::from_borrowed_fd(peer, PollFlags::IN)));
        let ready = wait(sources, Some(longest));
        self.peers.note_deaths(ready.get(first_peer..).unwrap_or_default());
    }

    /// Reads what has changed, and dispatches it. Returns whether it concerned a watch.
    fn scan(&mut self, newest: WatchId, has_cause: bool) -> bool {
        match self.try_scan(newest, has_cause || self.failures > 0) {
            Ok(dispatched) => {
                self.failures = 0;
                dispatched
            }
            Err(failure) => {
                self.failures = self.failures.saturating_add(1);
                log::debug!(?failure, attempt = self.failures, "the local store cannot be read");
                if self.failures == ATTEMPTS {
                    self.shared.dispatcher.resync_all(true);
                }
                true
            }
        }
    }

    fn try_scan(&mut self, newest: WatchId, has_cause: bool) -> Result<bool, Failure> {
        let shared = Arc::clone(&self.shared);
        let transaction = self.database.connection.transaction()?;
        let state = State::load(&transaction)?;
        let now = shared.clock.now();
        let is_only_busy = |seen: State| {
            seen.membership == state.membership && state.revision - seen.revision > CHANGES_MAX as i64
        };
        if !has_cause && self.database.seen.is_some_and(is_only_busy) && now < self.caught_up + CATCH_UP_EVERY
        {
            // Other processes commit fast, and none has rung for this one.
            return Ok(false);
        }
        let position =
            Position { revision: keys::revision(state.revision), lineage: state.lineage(shared.clock) };
        if self.database.seen.is_none_or(|seen| seen.membership != state.membership) {
            self.peers.reload(&transaction, state.revision)?;
        }
        let mut dispatched = false;
        match self.database.seen {
            Some(seen) if seen.revision == state.revision => {}
            Some(seen) if seen.revision >= state.trimmed => {
                dispatched = dispatch_changes(&shared, &transaction, seen.revision, position)?;
            }
            _ => shared.dispatcher.resync_all(false),
        }
        for (watch, place, target) in shared.dispatcher.wanted(newest) {
            let entries = match &*target {
                WatchTarget::Entry(key) => read::entry(&transaction, &place, key)?.into_iter().collect(),
                WatchTarget::Collection(collection) => read::all(&transaction, &place, collection)?,
                _ => Vec::new(),
            };
            shared.dispatcher.put_snapshot(watch, entries, position);
        }
        transaction.commit()?;
        self.database.seen = Some(state);
        self.caught_up = now;
        Ok(dispatched)
    }
}

/// Dispatches the changes after the revision `since`. Returns whether any concerned a watch.
fn dispatch_changes(
    shared: &Shared,
    transaction: &Connection,
    since: i64,
    position: Position,
) -> Result<bool, Failure> {
    let Some(changes) =
        Changes::after(since, CHANGES_MAX, |place| shared.dispatcher.watches_in(place), transaction)?
    else {
        shared.dispatcher.resync_all(false);
        return Ok(true);
    };
    let mut has_bulk = false;
    for place in &changes.bulk {
        // The same scan reads these snapshots.
        has_bulk |= shared.dispatcher.resync(place);
    }
    let mut dispatched = Vec::new();
    for ((place, name), created) in changes.entries {
        let Some(target) = shared.dispatcher.target_of(&place, &name) else { continue };
        let key = match &*target {
            WatchTarget::Entry(key) => key.clone(),
            WatchTarget::Collection(collection) => collection.key(name.clone()),
            _ => continue,
        };
        let change = match read::entry(transaction, &place, &key)? {
            Some(entry) => Change::Put(entry),
            None => Change::Removed(keys::stamp(key, created, created)),
        };
        dispatched.push((place, name, change));
    }
    shared.dispatcher.dispatch(&dispatched, position);
    Ok(has_bulk || !dispatched.is_empty())
}

/// Waits at most `longest` until one of `sources` is ready. Returns which ones are.
fn wait<'a>(sources: impl Into<Vec<PollFd<'a>>>, longest: Option<Duration>) -> Vec<bool> {
    let mut sources = sources.into();
    let longest = longest.map(|longest| Timespec {
        tv_sec: i64::try_from(longest.as_secs()).unwrap_or(i64::MAX),
        tv_nsec: longest.subsec_nanos().into(),
    });
    // A signal ends the wait early, which does no harm.
    poll(&mut sources, longest.as_ref()).ok();
    sources.iter().map(|source| !source.revents().is_empty()).collect()
}
