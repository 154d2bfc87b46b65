//! Follows the leader of an election without campaigning.
//!
//! The machine watches the leader entry. A new session may reach a server that lags, so the machine
//! remembers the newest term that it has delivered, and treats an older view as unknown.
//!
//! If that entry is the marker of an election on two stores, the machine watches the whole record. `pair`
//! combines what the two stores show.

mod pair;
pub(super) mod read;
#[cfg(test)]
mod tests;

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll};

use futures_core::{FusedStream, Stream};
use futures_util::stream::unfold;
use serde::{Deserialize, Serialize};

use super::record::{Keys, LeaderRecord, Marker, decode};
use crate::engine::{Context, Driver, Engine, Input, Latest, Machine, Output, invariant};
use crate::error::Error;
use crate::log;
use crate::names::{Key, Name};
use crate::runtime::Feed;
use crate::session::{Lifetime, Shared};
use crate::spi::{Entry, Revision, WatchEvent, WatchTarget};
use crate::stored::Kind;
use crate::time::Instant;
use crate::token::Token;
use crate::view::View;
use crate::visible::Visible;

/// The ids of the watches.
const LEADER: u8 = 0;
const RECORD: u8 = 1;

/// Follows which node leads an election. Get one from
/// [`Election::observe`](super::Election::observe).
///
/// It is a [`Stream`] of what [`next`](Self::next) returns.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// use ha::election::{LeaderObserver, Observation};
///
/// let election = node.election("timers")?;
/// let _leadership = election.campaign().await?;
///
/// let mut observer: LeaderObserver = election.observe();
/// if let Some(Observation::Leader(leader)) = observer.next().await {
///     println!("{} leads in term {}", leader.node, leader.term);
/// }
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * Terms never decrease, unless the store is rolled back.
/// * A period without a leader is reported.
/// * The newest state is always delivered eventually. Intermediate states may be skipped.
/// * An observer watches one key, for any number of candidates.
/// * The holder of one half of an election on [two stores](crate::Coordinator::election_on_two_stores) is
///   never shown as its leader. An observer of only one store reports `Unknown` while the other could have
///   a leader.
///
/// # Not promised
/// An observation gives no right to act, because the leader may have changed since. Guard writes
/// with the leader's fence or token.
pub struct LeaderObserver {
    source: Source,
    feed: Feed<Observation>,
}

#[derive(Clone)]
enum Source {
    OneStore(Arc<Engine<State>>),
    TwoStores(Arc<pair::Both>),
}

impl LeaderObserver {
    pub(super) fn new(shared: &Arc<Shared>, second: Option<&Arc<Shared>>, name: &Name) -> Self {
        let engine_on = |shared| {
            Engine::of(shared, Kind::Election, "election observer", name, || {
                (State::new(name), Latest::new(Numbered::default()))
            })
        };
        let engine = engine_on(shared);
        Self::of(match second {
            Some(second) => Source::TwoStores(Arc::new(pair::Both::new([engine, engine_on(second)]))),
            None => Source::OneStore(engine),
        })
    }

    fn of(source: Source) -> Self {
        let feed = match source.clone() {
            Source::OneStore(engine) => Feed::new(unfold((engine, 0), |(engine, returned)| async move {
                let latest = next_after(&engine, returned).await?;
                Some((latest.observation, (engine, latest.number)))
            })),
            Source::TwoStores(both) => Feed::new(both.changes()),
        };
        Self { source, feed }
    }

    /// Returns the latest observation, without waiting.
    #[must_use]
    pub fn current(&self) -> Observation {
        match &self.source {
            Source::OneStore(engine) => engine.callers.read(|latest| latest.observation.clone()),
            Source::TwoStores(both) => both.current(),
        }
    }

    /// Waits until the observation has changed since the last call, and returns it. The first call
    /// returns the current one, once it is known. Returns `None` after a shutdown.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<Observation> {
        self.feed.next().await
    }
}

/// The clone shares the watch, and begins with the current observation.
impl Clone for LeaderObserver {
    fn clone(&self) -> Self {
        Self::of(self.source.clone())
    }
}

impl Stream for LeaderObserver {
    type Item = Observation;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Option<Observation>> {
        self.feed.poll(cx)
    }
}

impl FusedStream for LeaderObserver {
    fn is_terminated(&self) -> bool {
        self.feed.has_ended()
    }
}

impl fmt::Debug for LeaderObserver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LeaderObserver").field("current", &self.current()).finish_non_exhaustive()
    }
}

/// The state of an election, as a [`LeaderObserver`] knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Observation {
    /// The state is not known now: there is no session, or the backend cannot be reached.
    Unknown,
    /// No node leads.
    Vacant,
    /// This node leads.
    Leader(Leader),
}

/// The leader of an election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Leader {
    /// The leading node.
    pub node: String,
    /// Its [address](super::Election::address), if it has given one.
    pub address: Option<String>,
    /// Its term, which is the token of its grant.
    pub term: Token,
}

impl Leader {
    fn of(entry: &Entry, token_base: u64) -> Result<Self, Error> {
        let LeaderRecord { node, address, .. } = decode(entry)?;
        Ok(Self { node, address, term: Token::new(entry.created().as_u64().saturating_add(token_base)) })
    }
}

/// An observation, and how many the machine has delivered.
#[derive(Clone, Debug)]
struct Numbered {
    number: u64,
    observation: Observation,
    /// Whether the watches run. One store of two may not know the leader even then.
    is_live: bool,
    /// The latest term on two stores that this one has recorded.
    recorded: Option<Token>,
}

impl Default for Numbered {
    fn default() -> Self {
        Self { number: 0, observation: Observation::Unknown, is_live: false, recorded: None }
    }
}

/// Waits for the observation that follows the one with `number`. Returns `None` after a shutdown.
async fn next_after(engine: &Engine<State>, number: u64) -> Option<Numbered> {
    let newer = |it: &Numbered| (it.number != number).then(|| it.clone());
    engine.callers.wait_for(engine.shared(), |latest| latest.read(newer)).await
}

/// An [`Observation`] whose entry the driver has yet to decode.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Seen {
    Unknown,
    Vacant,
    Leader(Entry),
    /// The election uses two stores.
    Paired {
        observation: Observation,
        recorded: Option<Token>,
    },
}

/// One of two stores has lost its records.
const FORGOTTEN: Seen = Seen::Paired { observation: Observation::Unknown, recorded: None };

/// A view, and whether its watch runs.
#[derive(Debug, Default)]
struct Watch {
    view: View,
    is_interrupted: bool,
}

impl Watch {
    fn apply(&mut self, event: WatchEvent) {
        self.is_interrupted = match event {
            WatchEvent::Interrupted => true,
            WatchEvent::Snapshot { .. } => false,
            WatchEvent::Changed { .. } | WatchEvent::Discontinuity(_) => self.is_interrupted,
        };
        self.view.apply(event);
    }

    fn is_live(&self) -> bool {
        self.view.is_known() && !self.is_interrupted
    }
}

#[derive(Debug)]
struct State {
    keys: Keys,
    half: Key,
    leader: Watch,
    /// It runs while the leader entry is a marker.
    record: Option<Watch>,
    /// The newest term that the machine has delivered since the last rollback.
    newest: Revision,
    /// The same for the terms on two stores.
    newest_paired: Option<Token>,
    /// Whether the store has shown a term on two stores, and has not shown since that they were unpaired. A
    /// store that has lost its records then cannot tell whether that term goes on.
    has_seen_pair: bool,
    delivered: Seen,
}

impl State {
    fn new(election: &Name) -> Self {
        Self {
            keys: Keys::new("election", election),
            half: Keys::of_half(election).leader,
            leader: Watch::default(),
            record: None,
            newest: Revision::default(),
            newest_paired: None,
            has_seen_pair: false,
            delivered: Seen::Unknown,
        }
    }

    fn update_record_watch(&mut self, out: &mut Vec<Output<Seen>>) {
        let is_paired = self.leader.view.get(&self.keys.leader).and_then(Marker::of).is_some();
        if is_paired == self.record.is_some() {
            return;
        }
        self.record = is_paired.then(Watch::default);
        out.push(if is_paired {
            Output::Watch { watch_id: RECORD, target: WatchTarget::Collection(self.keys.record.clone()) }
        } else {
            Output::Unwatch { watch_id: RECORD }
        });
    }

    fn deliver_change(&mut self, out: &mut Vec<Output<Seen>>) {
        let leader = self.leader.view.get(&self.keys.leader);
        // A view that has passed the newest term shows an older one only after a rollback, which an
        // observer can miss.
        let shown = self.leader.view.revision().max(leader.map(Entry::created).unwrap_or_default());
        let is_stale = shown < self.newest;
        let seen = if !self.leader.is_live() || is_stale {
            Seen::Unknown
        } else if let Some(record) = &self.record {
            match pair::see(record.view.get(&self.keys.tenure), record.view.get(&self.half)) {
                (_, None) if record.is_live() && self.has_seen_pair => FORGOTTEN,
                (observation, recorded) if record.is_live() && recorded >= self.newest_paired => {
                    self.has_seen_pair = recorded.is_some();
                    self.newest_paired = recorded;
                    Seen::Paired { observation, recorded }
                }
                _ => Seen::Unknown,
            }
        } else if let Some(leader) = leader {
            self.newest = leader.created();
            self.has_seen_pair = false;
            Seen::Leader(leader.clone())
        } else if self.has_seen_pair && self.newest_paired.is_none() {
            // Only a rollback clears `newest_paired`. Without one, an operator has removed the marker.
            FORGOTTEN
        } else {
            Seen::Vacant
        };
        if seen != self.delivered {
            self.delivered = seen.clone();
            out.push(Output::Deliver(seen));
        }
    }
}

impl Machine for State {
    type Request = ();
    type Delivery = Seen;

    fn on_input(&mut self, input: Input<()>, _: &Context<'_>, out: &mut Vec<Output<Seen>>) {
        match input {
            Input::SessionUp { .. } => {
                out.push(Output::Watch {
                    watch_id: LEADER,
                    target: WatchTarget::Entry(self.keys.leader.clone()),
                });
            }
            Input::SessionDown => self.leader.view.reset(),
            Input::Watched { watch_id: LEADER, event } => self.leader.apply(event),
            Input::Watched { event, .. } => {
                if let Some(record) = &mut self.record {
                    record.apply(event);
                }
            }
            Input::Rollback { .. } => {
                // An older term may lead again. The watch sends a snapshot of the new generation.
                self.leader.view.reset();
                self.newest = Revision::default();
                self.newest_paired = None;
                out.push(Output::Reconciled);
            }
            Input::Committed { .. }
            | Input::Listed { .. }
            | Input::Stale { .. }
            | Input::Tick
            | Input::Closing
            | Input::Request(()) => {}
        }
        self.update_record_watch(out);
        self.deliver_change(out);
    }

    fn check_invariants(&self) {
        invariant(
            self.delivered == Seen::Unknown || self.leader.is_live(),
            "an observer reports a leader or a vacancy only from a watch that runs",
        );
        if let Seen::Leader(leader) = &self.delivered {
            invariant(leader.created() == self.newest, "an observer reports only its newest term");
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        None
    }

    fn is_idle(&self) -> bool {
        true
    }
}

impl Driver for State {
    type Callers = Latest<Numbered>;

    fn deliver(engine: &Arc<Engine<Self>>, seen: Seen, life: Option<&Arc<Lifetime>>) {
        let base = life.map_or(0, |life| life.token_base());
        let is_live = seen != Seen::Unknown;
        let recorded = if let Seen::Paired { recorded, .. } = seen { recorded } else { None };
        let observation = match seen {
            Seen::Paired { observation, .. } => observation,
            Seen::Unknown => Observation::Unknown,
            Seen::Vacant => Observation::Vacant,
            Seen::Leader(entry) => match Leader::of(&entry, base) {
                Ok(leader) => Observation::Leader(leader),
                Err(error) => {
                    log::warn!(%error, "cannot read the leader entry; reporting the leader as unknown");
                    Observation::Unknown
                }
            },
        };
        log::debug!(node = %Visible(&engine.shared().identity().node), ?observation, "sees who leads");
        engine.callers.update(|latest| {
            *latest = Numbered { number: latest.number + 1, observation, is_live, recorded }
        });
    }
}
