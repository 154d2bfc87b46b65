//! The one thread of this process that reads: it answers, tells watches what has changed, and notices whose session is over.

use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::{Change, WatchTarget};
use rusqlite::{Connection, OpenFlags};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::clock::Moment;
use crate::error::Failure;
use crate::files::Age;
use crate::keys;
use crate::liveness::Peers;
use crate::notify::Ear;
use crate::read::{self, ReadConnection};
use crate::shared::Shared;
use crate::sqlite;
use crate::sqlite::changes::Changes;
use crate::sqlite::schema::State;
use crate::watch::{Standing, WatchId};

/// How many changes are looked up one by one. With more, each watch is given a snapshot.
const CHANGES_MAX: usize = 2_048;

/// While no bell rings, a reader that is further behind than that catches up only so often.
const CATCH_UP_EVERY: Duration = Duration::from_secs(10);

/// After a bell rang for nothing of interest here, the next look waits so long, and each time twice as long: processes that commit very often must
/// not keep all others busy.
const CALM_MIN: Duration = Duration::from_millis(1);
const CALM_MAX: Duration = Duration::from_millis(8);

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
    ear: Ear,
    /// When the watches were last told all that there was.
    caught_up: Moment,
    peers: Peers,
    age: Age,
    failures: u32,
    /// How long not to listen to the bell once it rang for what interests nobody here.
    calm: Duration,
    /// It did so last.
    is_deaf: bool,
}

/// Answers until nobody can ask any more.
pub(crate) fn serve(shared: &Arc<Shared>) {
    let ear = Ear::open(&shared.folder);
    let Some(connection) = open(shared) else { return };
    ear.watch_over(&shared.config.path);
    let peers = Peers::new(Arc::clone(shared));
    let shared = Arc::clone(shared);
    let mut reader = Reader {
        shared,
        database: ReadConnection { connection, seen: None },
        ear,
        caught_up: Moment::default(),
        peers,
        age: Age::default(),
        failures: 0,
        calm: Duration::ZERO,
        is_deaf: false,
    };
    while reader.turn() {}
}

/// Opens the database once the writer has found that it is one of ours, or does not if nobody asks any more.
fn open(shared: &Shared) -> Option<Connection> {
    loop {
        let woken = [PollFd::from_borrowed_fd(shared.inbox.descriptor(), PollFlags::IN)];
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
        if shared.inbox.is_stopped() {
            return None;
        }
        shared.inbox.quiet();
    }
}

impl Reader {
    /// Sleeps until there is something to do, and does it. False once nobody asks any more.
    fn turn(&mut self) -> bool {
        self.sleep();
        let found = self.shared.inbox.take();
        if found.stopped {
            return false;
        }
        for question in found.questions {
            question(&mut self.database);
        }
        // A watch that is opened from now on waits for the next look: its bell may not be heard
        // yet, and it may have to show more than what is read here.
        let newest = self.shared.hub.newest();
        if let Some(topics) = self.shared.hub.changed_topics() {
            self.ear.want(topics);
        }
        let heard = self.ear.take();
        if self.shared.is_moved() {
            self.shared.end_moved();
            return false;
        }
        let told = self.look(newest, heard || found.committed || found.wanted);
        self.is_deaf = heard && !told;
        if told {
            self.calm = Duration::ZERO;
        } else if heard {
            self.calm = (self.calm * 2).clamp(CALM_MIN, CALM_MAX);
        }
        self.peers.end_those_over();
        self.age.keep_young(self.shared.clock.now(), &self.shared.config.path, &self.shared.folder);
        true
    }

    /// Sleeps until there is a request, a commit or a dead process, or it is time to look.
    fn sleep(&self) {
        let longest = match self.failures {
            _ if self.is_deaf => self.calm,
            0 => {
                self.peers.until_next().map_or(self.ear.look_every(), |next| next.min(self.ear.look_every()))
            }
            _ => TRY_AGAIN,
        };
        let mut sources = vec![PollFd::from_borrowed_fd(self.shared.inbox.descriptor(), PollFlags::IN)];
        let bell = self.ear.descriptor().filter(|_| !self.is_deaf);
        sources.extend(bell.map(|bell| PollFd::from_borrowed_fd(bell, PollFlags::IN)));
        let bells = sources.len();
        sources.extend(self.peers.descriptors().map(|peer| PollFd::from_borrowed_fd(peer, PollFlags::IN)));
        let ready = wait(sources, Some(longest));
        self.peers.note_deaths(ready.get(bells..).unwrap_or_default());
    }

    /// Finds out what has changed, and tells those who want to know. Whether there were any.
    fn look(&mut self, newest: WatchId, has_cause: bool) -> bool {
        match self.try_look(newest, has_cause || self.failures > 0) {
            Ok(told) => {
                self.failures = 0;
                told
            }
            Err(failure) => {
                self.failures = self.failures.saturating_add(1);
                tracing::debug!(?failure, attempt = self.failures, "the local store cannot be read");
                if self.failures == ATTEMPTS {
                    self.shared.hub.begin_again(true);
                }
                true
            }
        }
    }

    fn try_look(&mut self, newest: WatchId, has_cause: bool) -> Result<bool, Failure> {
        let shared = Arc::clone(&self.shared);
        let step = self.database.connection.transaction()?;
        let state = State::load(&step)?;
        let now = shared.clock.now();
        let is_only_busy = |seen: State| {
            seen.membership == state.membership && state.revision - seen.revision > CHANGES_MAX as i64
        };
        if !has_cause && self.database.seen.is_some_and(is_only_busy) && now < self.caught_up + CATCH_UP_EVERY
        {
            // Others commit fast, and none has rung for this process.
            return Ok(false);
        }
        let standing =
            Standing { revision: keys::revision(state.revision), lineage: state.lineage(shared.clock) };
        if self.database.seen.is_none_or(|seen| seen.membership != state.membership) {
            self.peers.reload(&step, state.revision)?;
        }
        let mut told = false;
        match self.database.seen {
            Some(seen) if seen.revision == state.revision => {}
            Some(seen) if seen.revision >= state.trimmed => {
                told = tell_changes(&shared, &step, seen.revision, standing)?;
            }
            _ => shared.hub.begin_again(false),
        }
        for (watch, place, target) in shared.hub.wanted(newest) {
            let entries = match &*target {
                WatchTarget::Entry(key) => read::entry(&step, &place, key)?.into_iter().collect(),
                WatchTarget::Collection(collection) => read::all(&step, &place, collection)?,
                _ => Vec::new(),
            };
            shared.hub.put_snapshot(watch, entries, standing);
        }
        step.commit()?;
        (self.database.seen, self.caught_up) = (Some(state), now);
        Ok(told)
    }
}

/// Tells the watches what was changed after `since`. Whether there were any that it concerns.
fn tell_changes(shared: &Shared, step: &Connection, since: i64, standing: Standing) -> Result<bool, Failure> {
    let Some(changes) = Changes::after(since, CHANGES_MAX, |place| shared.hub.watches_in(place), step)?
    else {
        shared.hub.begin_again(false);
        return Ok(true);
    };
    let mut is_crowded = false;
    for place in &changes.crowds {
        // In this very look.
        is_crowded |= shared.hub.read_again(place);
    }
    let mut told = Vec::new();
    for ((place, name), created) in changes.entries {
        let Some(target) = shared.hub.target_of(&place, &name) else { continue };
        let key = match &*target {
            WatchTarget::Entry(key) => key.clone(),
            WatchTarget::Collection(collection) => collection.key(name.clone()),
            _ => continue,
        };
        let change = match read::entry(step, &place, &key)? {
            Some(entry) => Change::Put(entry),
            None => Change::Removed(keys::stamp(key, created, created)),
        };
        told.push((place, name, change));
    }
    shared.hub.tell(&told, standing);
    Ok(is_crowded || !told.is_empty())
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
