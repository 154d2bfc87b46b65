//! The one thread of this process that reads: it answers, tells watches what has changed, and notices whose session is over.

use std::sync::Arc;
use std::time::Duration;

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

/// How many changes are looked up one by one. With more, each watch is given a snapshot.
const CHANGES_MAX: usize = 2_048;

/// While no bell rings, a reader that is further behind than that catches up only so often.
const CATCH_UP_EVERY: Duration = Duration::from_secs(10);

/// After a bell rang for nothing of interest here, the next look waits so long, and each time twice as long: processes that commit very often must
/// not keep all others busy.
const BACKOFF_MIN: Duration = Duration::from_millis(1);
const BACKOFF_MAX: Duration = Duration::from_millis(8);

/// How long to wait before trying again to read what could not be read.
const TRY_AGAIN: Duration = Duration::from_millis(20);

/// After so many attempts in a row the watches are told that nobody knows.
const ATTEMPTS: u32 = 10;

/// How long a statement waits for a process that repairs the log.
const BUSY_WAIT: Duration = Duration::from_millis(20);

/// The reader: what it has seen so far.
#[derive(Debug)]
struct Reader {
    shared: Arc<Shared>,
    database: ReadConnection,
    listener: Listener,
    /// When the watches were last told all that there was.
    caught_up: Moment,
    peers: Peers,
    refresher: TimeRefresher,
    failures: u32,
    /// How long not to listen to the bell once it rang for what interests nobody here.
    backoff: Duration,
    /// It did so last.
    is_backing_off: bool,
}

/// Answers until nobody can ask any more.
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

/// Opens the database once the writer has found that it is one of ours, or does not if nobody asks any more.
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
                    tracing::warn!(%error, "the local store cannot be opened for reading");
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
    /// Sleeps until there is something to do, and does it. False once nobody asks any more.
    fn turn(&mut self) -> bool {
        self.sleep();
        let work = self.shared.reads.take();
        if work.stopped {
            return false;
        }
        for request in work.requests {
            request(&mut self.database);
        }
        // A watch that is opened from now on waits for the next look: its bell may not be heard
        // yet, and it may have to show more than what is read here.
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

    /// Sleeps until there is a request, a commit or a dead process, or it is time to look.
    fn sleep(&self) {
        let longest = match self.failures {
            _ if self.is_backing_off => self.backoff,
            0 => self
                .peers
                .until_next()
                .map_or(self.listener.poll_interval(), |next| next.min(self.listener.poll_interval())),
            _ => TRY_AGAIN,
        };
        let mut sources = vec![PollFd::from_borrowed_fd(self.shared.reads.descriptor(), PollFlags::IN)];
        let bell = self.listener.descriptor().filter(|_| !self.is_backing_off);
        sources.extend(bell.map(|bell| PollFd::from_borrowed_fd(bell, PollFlags::IN)));
        let first_peer = sources.len();
        sources.extend(self.peers.descriptors().map(|peer| PollFd::from_borrowed_fd(peer, PollFlags::IN)));
        let ready = wait(sources, Some(longest));
        self.peers.note_deaths(ready.get(first_peer..).unwrap_or_default());
    }

    /// Finds out what has changed, and tells those who want to know. Whether there were any.
    fn scan(&mut self, newest: WatchId, has_cause: bool) -> bool {
        match self.try_scan(newest, has_cause || self.failures > 0) {
            Ok(dispatched) => {
                self.failures = 0;
                dispatched
            }
            Err(failure) => {
                self.failures = self.failures.saturating_add(1);
                tracing::debug!(?failure, attempt = self.failures, "the local store cannot be read");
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
            // Others commit fast, and none has rung for this process.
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
        (self.database.seen, self.caught_up) = (Some(state), now);
        Ok(dispatched)
    }
}

/// Tells the watches what was changed after `since`. Whether there were any that it concerns.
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
        // In this very look.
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

/// Waits until one of `sources` is ready, at most so long. Tells which ones are.
fn wait<'a>(sources: impl Into<Vec<PollFd<'a>>>, longest: Option<Duration>) -> Vec<bool> {
    let mut sources = sources.into();
    let longest = longest.map(|longest| Timespec {
        tv_sec: i64::try_from(longest.as_secs()).unwrap_or(i64::MAX),
        tv_nsec: longest.subsec_nanos().into(),
    });
    // A signal wakes us too early, which does no harm.
    poll(&mut sources, longest.as_ref()).ok();
    sources.iter().map(|source| !source.revents().is_empty()).collect()
}
