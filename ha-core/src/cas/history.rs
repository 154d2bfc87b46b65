//! Begins a new history when the state is missing, or older than what this process has seen.
//!
//! A new history ends all sessions, and grants nothing for the longest ttl. Each renewal reads the
//! state, so no holder of the old history has renewed since it ended, and all give up within the hold.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;

use super::client::Client;
use super::format::{self, LeaseRecord};
use super::replica::Snapshot;
use super::state::State;
use super::{CasSettings, ObjectId};
use crate::error::Error;
use crate::log;
use crate::spi::Name;
use crate::sync::lock;

/// The [`History`] of each namespace that a backend has opened.
#[derive(Debug, Default)]
pub(super) struct Histories(Mutex<BTreeMap<Name, History>>);

impl Histories {
    pub(super) fn of(&self, namespace: &Name) -> History {
        lock(&self.0).entry(namespace.clone()).or_default().clone()
    }
}

/// What a process remembers about a namespace beyond one session. Clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct History(Arc<Mutex<Known>>);

#[derive(Clone, Copy, Debug, Default)]
struct Known {
    /// Counts the histories that this process has seen end. Recipes get it as their generation.
    generation: u64,
    current: Option<u64>,
    /// The latest history that has lost data. A state that still names it has to be replaced.
    ended: Option<u64>,
    /// The highest revision of any history. The next one begins above it.
    revision: u64,
    longest_ttl: Duration,
}

impl History {
    /// Reads the state for a new session with `ttl`, and begins a history if there is none to continue.
    /// Returns the state and its generation. An observer takes the state as it is.
    pub(super) async fn open(
        &self,
        client: &Client,
        settings: &CasSettings,
        ttl: Option<Duration>,
    ) -> Result<(Snapshot, u64), Error> {
        loop {
            let known = *lock(&self.0);
            let snapshot = Snapshot::of(client.read(&ObjectId::State).await?, client.runtime.now())?;
            let State { history, revision, .. } = snapshot.state;
            let is_intact = history.is_some() && history != known.ended && revision >= known.revision;
            let snapshot = match ttl {
                Some(ttl) if !is_intact => begin(client, settings, known, snapshot, ttl).await?,
                _ => Some(snapshot),
            };
            if let Some(snapshot) = snapshot {
                let generation = self.enter(&snapshot.state);
                return Ok((snapshot, generation));
            }
        }
    }

    /// Notes a state that continues the history of a session.
    pub(super) fn saw(&self, state: &State) {
        let mut known = lock(&self.0);
        known.revision = known.revision.max(state.revision);
        known.longest_ttl = known.longest_ttl.max(state.longest_ttl());
    }

    /// Notes that the history of `last` has lost data. Returns the generation that follows it.
    pub(super) fn end(&self, last: &State, generation: u64) -> u64 {
        let mut known = lock(&self.0);
        known.ended = known.ended.max(last.history);
        if known.generation == generation {
            known.generation = generation + 1;
            known.current = None;
        }
        known.generation
    }

    fn enter(&self, state: &State) -> u64 {
        self.saw(state);
        let mut known = lock(&self.0);
        known.generation += u64::from(known.current.is_some() && known.current != state.history);
        known.current = state.history;
        known.generation
    }
}

/// Replaces `base` with the first state of a new history. Returns `None` if another node wrote first.
async fn begin(
    client: &Client,
    settings: &CasSettings,
    known: Known,
    base: Snapshot,
    ttl: Duration,
) -> Result<Option<Snapshot>, Error> {
    // The state names the incarnation of its object, so that has to exist first.
    let version = match base.version {
        Some(version) => Some(version),
        None => client.swap(&ObjectId::State, None, Bytes::new()).await?,
    };
    let Some(version) = version else { return Ok(None) };
    let leases = client.leases().await?;
    let mut state = base.state;
    let is_first_use = known.revision == 0 && state.revision == 0 && leases.is_empty();
    let known_ttls = [ttl, settings.hold, known.longest_ttl, state.longest_ttl(), state.hold];
    let ttls = leases.iter().map(|lease| LeaseRecord::of(lease).ttl()).chain(known_ttls);
    let is_trusted = is_first_use && settings.trusts_first_use;
    state.hold = if is_trusted { Duration::ZERO } else { ttls.max().unwrap_or_default() };
    state.end_history();
    // A new process has seen no lost token. The clock is above them, unless it is far behind.
    let clock = u64::try_from(client.runtime.wall_clock().as_micros()).unwrap_or(0);
    state.revision = clock.max(known.revision + 1).max(state.revision + 1);
    state.history = Some(state.revision);
    state.written_ms = None;

    let content = format::encode(&state, &version);
    let bytes = content.len();
    let Some(version) = client.swap_state(&version, content, &BTreeMap::new()).await? else {
        return Ok(None);
    };
    if !is_first_use {
        log::error!(
            hold = ?state.hold,
            "the state of the namespace was deleted or restored; all sessions have ended, and nothing is \
             granted during the hold"
        );
    }
    Ok(Some(Snapshot { state, version: Some(version), bytes, seen_at: client.runtime.now() }))
}
