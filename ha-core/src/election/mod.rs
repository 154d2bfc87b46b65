//! Leader election: one node is active at a time, and the others know which one.
//!
//! Nodes campaign in an [`Election`], and the winner holds the [`Leadership`]. Each term has a
//! larger token than all before it. A [`LeaderObserver`] follows the leader without campaigning.
//! [`Leading`] lets the handlers of a service check whether this node leads.

// `state` is the protocol, and says why it is safe. `driver` carries its results to the callers of
// `Election`, `leadership` and `leading`. `observer` is a second machine, which only watches.
// `record` and `history` are the stored format, and `report` reads it for operators. Partitions and
// jobs use this election too. `pair` builds the election on two stores from two of them, and `office`
// lets the same handles serve both kinds.

mod driver;
#[cfg(test)]
mod fuzz_test;
pub(crate) mod history;
mod leadership;
mod leading;
pub(crate) mod moving;
mod observer;
mod office;
pub(crate) mod pair;
mod record;
pub(crate) mod report;
mod state;

use std::fmt;
use std::future::Future;
use std::sync::Arc;

use futures_util::TryFutureExt;

pub use leadership::{Leadership, TransferError};
pub use leading::Leading;
pub use observer::{Leader, LeaderObserver, Observation};
pub use record::{Predecessor, TermEnd};
pub(crate) use record::{RECORD, STORED};

pub(crate) use record::Keys;

use crate::defects::{Bug, planted};
use crate::engine::{Engine, holding};
use crate::error::{Error, ErrorKind};
use crate::failure::Failure;
use crate::log;
use crate::names::Name;
use crate::note::Note;
use crate::session::{Grant, Heartbeat, Kind, Shared, as_work, closed, guarded, unless_stopping};
use crate::supervisor::{FailureLog, HOLD_BACK, Rule, Supervisor};
use crate::token::Ttl;
use crate::visible::Visible;
use driver::ElectionCallers;
use office::Office;
use state::{Candidacy, OnDrain, Order, State, shuts_down};

/// Elects one node as the leader, and replaces it when it fails.
///
/// Cheap to clone; the options belong to the handle. Get one from
/// [`Coordinator::election`](crate::Coordinator::election).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use std::time::Duration;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// use ha::{Failure, Grant};
///
/// async fn remind(recipient: String, grant: Grant) -> Result<(), Failure> {
///     loop {
///         println!("reminds {recipient} with token {}", grant.token());
///         tokio::time::sleep(Duration::from_secs(60)).await;
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
/// # node.shutdown(Duration::ZERO).await?;
/// let reminders = node.election("reminders")?;
/// node.run(reminders.run_with("ops@example.org".to_owned(), remind)).await
/// # }
/// ```
///
/// # Guarantees
/// * At most one leader is valid at any instant. Each term has a larger token than all before it.
/// * A leader that cannot renew its session learns of the loss before another node is elected.
/// * A planned hand-over costs at most three round trips. After a crash the next candidate leads
///   within the granted ttl and the backend's expiry slack.
/// * Each new leader learns how the previous term ended: see [`Predecessor`].
///
/// # Ranks
/// The successor that the last leader named comes first, then the higher priority, then the older
/// candidate. This order decides which candidate tries first, not which one may lead. A newcomer
/// can win during a vacancy. It then hands over to a better candidate if it
/// [may be preempted](Self::preempt).
#[derive(Clone)]
pub struct Election {
    office: Office,
    candidacy: Candidacy,
    requires: Vec<Name>,
}

impl Election {
    /// The longest address, in bytes.
    pub const ADDRESS_BYTES: usize = 1_024;

    pub(crate) fn new(shared: &Arc<Shared>, name: Name) -> Self {
        Self::of(Kind::Election, shared, name)
    }

    /// The election inside a recipe. Its keys and its grants are named after `kind`.
    pub(crate) fn of(kind: Kind, shared: &Arc<Shared>, name: Name) -> Self {
        let office = kind.name();
        let engine = Engine::of(shared, kind, office, &name, || {
            let keys = Keys::new(kind.segment(), &name);
            let callers = ElectionCallers::new(office, &keys);
            (State::new(keys, shared.identity().node.clone(), OnDrain::StepDown), callers)
        });
        Self::with(Office::OneStore(engine))
    }

    /// The election of an assignor. `engine` distinguishes it from another one of the same name.
    ///
    /// A drain needs an assignor to move the partitions away, so this office is exempt. It may have a
    /// thousand candidates, all of one priority.
    pub(crate) fn of_assignor(shared: &Arc<Shared>, engine: &'static str, name: &Name, keys: Keys) -> Self {
        let engine = Engine::of(shared, Kind::Partitions, engine, name, || {
            let callers = ElectionCallers::new("assignor", &keys);
            let state = State::new(keys, shared.identity().node.clone(), OnDrain::Ignore);
            (state.in_order(Order::Random), callers)
        });
        Self::with(Office::OneStore(engine))
    }

    pub(crate) fn on_two_stores(stores: [&Arc<Shared>; 2], name: Name) -> Result<Self, Error> {
        let office = Office::TwoStores(pair::engine(stores, &name)?);
        // A coordinator without a session has no half that a missed heartbeat could end.
        for heartbeats in stores.iter().filter(|it| !it.is_forked()).filter_map(|it| it.heartbeats.get()) {
            office.callers().heartbeats.follow(heartbeats);
            driver::monitor_heartbeats(&office);
        }
        Ok(Self::with(office))
    }

    fn with(office: Office) -> Self {
        Self { office, candidacy: Candidacy::default(), requires: Vec::new() }
    }

    /// Sets the priority of this candidate. The candidate with the highest priority is elected.
    /// Default: 0.
    #[must_use]
    pub fn priority(mut self, priority: i32) -> Self {
        self.candidacy.priority = priority;
        self
    }

    /// Sets whether this node hands leadership over to a candidate of higher priority that has
    /// campaigned for half a second. Its grant is then lost with the reason `Transferred`.
    ///
    /// Default: true. It matters only where priorities differ.
    #[must_use]
    pub fn preempt(mut self, preempt: bool) -> Self {
        self.candidacy.preempt = preempt;
        self
    }

    /// Lets the leader save a last checkpoint at a [shutdown](crate::Coordinator::shutdown).
    ///
    /// The grant and its fence stay valid until the work returns or the [`Leadership`] is dropped.
    /// The work has to watch [`shutting_down`](crate::Coordinator::shutting_down). Otherwise it
    /// delays the hand-over until the second phase of the shutdown, which ends the grant.
    ///
    /// Default: a shutdown ends the grant at once.
    #[must_use]
    pub fn drain_at_shutdown(mut self) -> Self {
        self.candidacy.winds_down_at_shutdown = true;
        self
    }

    /// Sets the address that observers get while this node leads. A campaign fails if it is longer
    /// than [`ADDRESS_BYTES`](Self::ADDRESS_BYTES).
    #[must_use]
    pub fn address(mut self, address: impl Into<String>) -> Self {
        self.candidacy.address = Some(address.into());
        self
    }

    /// Stores `text` with each grant of this handle, for operators who [inspect](crate::inspect)
    /// it.
    ///
    /// # Errors
    /// `TooLarge` beyond 1,024 bytes.
    pub fn note(mut self, text: &str) -> Result<Self, Error> {
        self.candidacy.note = Note::parse(text)?;
        Ok(self)
    }

    /// Lets this node campaign only if it was given `capability` when it connected.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn requires(mut self, capability: &str) -> Result<Self, Error> {
        self.requires.push(Name::parse_user("capability", capability)?);
        Ok(self)
    }

    /// Resigns if `heartbeat` is not fed during a term. A leader that hangs is then replaced, although
    /// its renewals continue. A standby need not feed it: the limit begins with each term.
    ///
    /// After a miss this node campaigns again only once the heartbeat is fed or the work has ended,
    /// which is when the [`Leadership`] is dropped. Its [health](crate::Health::stalls) says so meanwhile.
    /// The heartbeat counts in the terms of this handle and of its later clones. In a hand-over or a drain
    /// it counts until the holder has resigned.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use std::time::Duration;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
    /// # async fn fire_due_timers() {}
    /// let heartbeat = ha::Heartbeat::new(Duration::from_secs(30))?;
    /// let leadership = node.election("timers")?.term_heartbeat(&heartbeat).campaign().await?;
    /// while leadership.is_valid() {
    ///     fire_due_timers().await;
    ///     heartbeat.feed();
    /// #   break;
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn term_heartbeat(mut self, heartbeat: &Heartbeat) -> Self {
        if planted(Bug::StandbyMustFeed) {
            return self.campaign_while(heartbeat);
        }
        self.candidacy.heartbeats.attach(heartbeat, self.office.shared().runtime());
        self
    }

    /// Campaigns and leads only while `heartbeat` is fed, so a standby has to feed it too.
    /// Use it for a condition of the node, such as a reachable database. For work that runs only on the
    /// leader, use [`term_heartbeat`](Self::term_heartbeat).
    ///
    /// This applies to all handles of this election in this coordinator. A node that withholds its
    /// candidacy says so in its [health](crate::Health::stalls), and operators see a
    /// [problem](crate::inspect::Problem) if no other node leads.
    #[must_use]
    pub fn campaign_while(self, heartbeat: &Heartbeat) -> Self {
        if !self.office.shared().is_forked() {
            self.office.callers().heartbeats.attach(heartbeat, self.office.shared().runtime());
            driver::monitor_heartbeats(&self.office);
        }
        self
    }

    /// The name of the election.
    #[must_use]
    pub fn name(&self) -> &str {
        self.office.name().as_str()
    }

    /// Campaigns until this node is elected. It waits through outages of the backend and losses of
    /// the session.
    ///
    /// Several callers in one process are elected one after the other.
    ///
    /// # Errors
    /// * `Unsupported` on an observer, or on a node that lacks a required capability.
    /// * `TooLarge` if the address is too long.
    /// * `Closed` after a shutdown.
    /// * `Denied` or `Corrupt` from the backend.
    /// * `Incompatible` if the election uses [two stores](crate::Coordinator::election_on_two_stores), and
    ///   this handle names only one of them, or pairs it with a third.
    ///
    /// # Cancel safety
    /// Dropping the future withdraws the candidate. No abandoned entry leads or delays other
    /// candidates.
    pub async fn campaign(&self) -> Result<Leadership, Error> {
        self.check()?;
        let shared = self.office.shared();
        let priority = self.candidacy.priority;
        let span = || {
            tracing::info_span!(
                "campaign",
                election = %Visible(self.name()),
                node = %Visible(&shared.identity().node),
                priority
            )
        };
        let since = shared.runtime().now();
        let leadership = unless_stopping(log::in_span(span, self.stand()).await).await?;
        shared.meters().waited(self.office.callers().office, shared.runtime().now().saturating_since(since));
        Ok(leadership)
    }

    /// Like [`campaign`](Self::campaign), but with the lowest priority while `supervisor` holds this node
    /// back. So it leads only if no other node can.
    #[doc(hidden)]
    pub async fn campaign_under(&self, supervisor: &Supervisor) -> Result<Leadership, Error> {
        if let Some(until) = supervisor.held_back_until() {
            let mut last = self.clone();
            last.candidacy.is_held_back = true;
            tokio::select! {
                biased;
                leadership = last.campaign() => return leadership,
                () = self.office.shared().runtime().sleep_until(until) => {}
            }
        }
        self.campaign().await
    }

    /// Campaigns unless a node leads, and returns `None` once another one has won.
    ///
    /// # Errors
    /// * `Unavailable` while the store cannot be reached, or if no node was elected for a ttl. This node
    ///   may be drained then, or the store may hold grants back.
    /// * Those of [`campaign`](Self::campaign).
    ///
    /// # Cancel safety
    /// As [`campaign`](Self::campaign).
    pub async fn try_campaign(&self) -> Result<Option<Leadership>, Error> {
        self.check()?;
        if self.leader().await?.is_some() {
            return Ok(None);
        }
        let shared = self.office.shared();
        let ttl = shared.life().and_then(|life| life.session().ttl()).unwrap_or(Ttl::DEFAULT.as_duration());
        tokio::select! {
            biased;
            leadership = self.campaign() => leadership.map(Some),
            defeat = self.until_another_leads() => defeat.map(|()| None),
            () = shared.runtime().sleep_until(shared.runtime().now() + ttl) => match self.leader().await? {
                Some(_) => Ok(None),
                None => Err(Error::new(ErrorKind::Unavailable, "campaign")
                    .on(format_args!("\"{}\"", self.name()))
                    .because(format_args!("no node was elected in {ttl:?}; see this node's `health()`"))),
            },
        }
    }

    async fn until_another_leads(&self) -> Result<(), Error> {
        let is_other = |leader: &Leader| leader.node != self.office.shared().identity().node.as_str();
        let mut observer = self.observe();
        while let Some(observation) = observer.next().await {
            // An observer may still show a term that has ended.
            if matches!(&observation, Observation::Leader(leader) if is_other(leader))
                && self.leader().await?.as_ref().is_some_and(is_other)
            {
                return Ok(());
            }
        }
        Err(closed("campaign", self.name()))
    }

    async fn stand(&self) -> Result<Leadership, Error> {
        loop {
            let leadership = self.office.campaign(self.candidacy.clone()).await?;
            if planted(Bug::ExpiredGrantHandedOut) {
                return Ok(leadership);
            }
            // The grant may have run out while the process was frozen. Then the node campaigns
            // again.
            if leadership.is_valid() {
                return Ok(leadership);
            }
        }
    }

    /// Campaigns, and calls `handler` with a clone of `state` for each term of this node. Returns
    /// `Ok` once a shutdown has ended the term or the campaign.
    ///
    /// The [example](Self) shows a handler.
    ///
    /// # Guarantees
    /// * When leadership is lost, the handler is dropped first. This node then campaigns again.
    ///   Tasks that the handler has spawned must watch [`Grant::cancellation`].
    /// * After an error or a panic, the term ends as [failed](Leadership::fail), so another node can
    ///   lead. This node campaigns again after a pause, which doubles from a second to a minute.
    /// * After three failures in a row, all other candidates go first for ten minutes, also after a restart.
    /// * If the handler returns `Ok`, this node resigns, and pauses likewise. So no leader is idle.
    ///
    /// # Errors
    /// As [`campaign`](Self::campaign), except that a shutdown is no error.
    ///
    /// # Cancel safety
    /// Dropping the future drops the handler, then resigns in the background.
    pub async fn run_with<S, F, Fut>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, Grant) -> Fut + Send,
        Fut: Future<Output = Result<(), Failure>> + Send,
    {
        let work = move |leadership: &Leadership| handler(state.clone(), leadership.grant());
        let shared = self.office.shared();
        let log = FailureLog::new(shared, Kind::Election, self.name());
        let supervisor = Supervisor::resume(log, Rule::LASTING, HOLD_BACK).await;
        holding::run(shared, &supervisor, || self.campaign_under(&supervisor), work).await?;
        // It must not look like a shutdown if the second coordinator was dropped.
        match self.office.second() {
            Some(second) if !self.office.shared().is_shutting_down() => second.end_run(shuts_down()),
            _ => Ok(()),
        }
    }

    /// Like [`run_with`](Self::run_with), for a function with any error type, such as `anyhow::Error`. A
    /// closure has to name its error type here, so pass closures to `run_with`.
    ///
    /// # Errors
    /// As [`run_with`](Self::run_with).
    ///
    /// # Cancel safety
    /// As [`run_with`](Self::run_with).
    pub async fn run_fn<S, F, Fut, E>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, Grant) -> Fut + Send,
        Fut: Future<Output = Result<(), E>> + Send,
        E: Into<Failure>,
    {
        self.run_with(state, move |state, grant| handler(state, grant).map_err(E::into)).await
    }

    /// Runs `work` whenever this node leads. When `work` ends by itself, this resigns and returns
    /// its output. For work that lasts as long as the service, use [`run_with`](Self::run_with).
    ///
    /// When leadership is lost, the future of `work` is dropped first. This node then resigns if it
    /// still can, campaigns again, and calls `work` with a new grant.
    ///
    /// Tasks that `work` has spawned must watch [`Grant::cancellation`]. Work that keeps its thread
    /// busy cannot be dropped, and is reported as an overrun. If `work` panics, this node resigns
    /// and the panic is propagated.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let backend = Arc::new(MemoryBackend::new());
    /// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
    /// # async fn migrate(_: ha::Grant) -> u32 { 7 }
    /// // The nodes migrate one after the other, and each returns when it has finished.
    /// let schema_version = node.election("migration")?.run(migrate).await?;
    /// # assert_eq!(schema_version, 7);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`campaign`](Self::campaign). In a shutdown the work is dropped at once, unless it may
    /// [wind down](Self::drain_at_shutdown). `Closed` follows when the running handlers of this
    /// coordinator have ended too. [`Coordinator::run`](crate::Coordinator::run) counts that as success.
    ///
    /// # Cancel safety
    /// Dropping the future drops the work, then resigns in the background.
    pub async fn run<F, Fut>(&self, mut work: F) -> Result<Fut::Output, Error>
    where
        F: FnMut(Grant) -> Fut + Send,
        Fut: Future + Send,
    {
        loop {
            let leadership = self.next_term().await?;
            let ended = as_work(guarded(&leadership, work(leadership.grant()))).await;
            leadership.resign().await?;
            if let Some(output) = ended {
                return Ok(output);
            }
        }
    }

    /// Like [`run`](Self::run), but lends `state` to each call of `work`, as a method with `&mut self`
    /// needs it: `election.run_mut(self, Self::migrate)`.
    ///
    /// `work` should capture no references. The compiler could not prove the future `Send` then.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    ///
    /// # Cancel safety
    /// As [`run`](Self::run).
    pub async fn run_mut<S, T>(
        &self,
        state: &mut S,
        mut work: impl AsyncFnMut(&mut S, Grant) -> T,
    ) -> Result<T, Error> {
        loop {
            let leadership = self.next_term().await?;
            let ended = as_work(guarded(&leadership, work(state, leadership.grant()))).await;
            leadership.resign().await?;
            if let Some(output) = ended {
                return Ok(output);
            }
        }
    }

    /// Campaigns, and holds back the `Closed` of a shutdown until the running work has ended.
    async fn next_term(&self) -> Result<Leadership, Error> {
        match self.campaign().await {
            Ok(leadership) => Ok(leadership),
            Err(error) => Err(self.office.shared().after_running_work(error).await),
        }
    }

    /// Hands leadership over to `node`. Use it when [`run`](Self::run) or another task of this
    /// process holds the [`Leadership`].
    ///
    /// The holder's grant is lost with the reason `Transferred`. Once the holder has resigned,
    /// leadership is handed over and this call returns. A task that holds the [`Leadership`] itself
    /// calls [`Leadership::transfer_to`] instead.
    ///
    /// # Errors
    /// * `InvalidInput` if this node does not lead, or `node` is not a candidate. Nothing was
    ///   changed.
    /// * `Unavailable` if the candidate vanished at the last moment. Leadership was resigned.
    /// * `Unavailable` if the election has two stores, and one of them is away. Nothing was changed.
    /// * `SessionLost` if leadership was lost meanwhile.
    ///
    /// With the effect [`Unknown`](crate::Effect::Unknown), leadership may have been handed over
    /// despite the error.
    ///
    /// # Cancel safety
    /// The transfer continues if the future is dropped.
    pub async fn transfer_to(&self, node: &str) -> Result<(), Error> {
        self.office.transfer(Name::parse_user("node", node)?).await
    }

    /// Asks the store who leads now. Returns `None` if no node does.
    ///
    /// Each call is a request. To answer from memory, keep a [`LeaderObserver`] or a [`Leading`]. The
    /// answer gives no right to act, and names a crashed leader until its session has ended.
    ///
    /// # Errors
    /// * `Unavailable` while the store cannot be reached, at the latest when the session runs out. Of
    ///   [two stores](crate::Coordinator::election_on_two_stores), one is enough if it knows the answer.
    /// * `Denied` or `Corrupt` from the backend.
    /// * `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn leader(&self) -> Result<Option<Leader>, Error> {
        observer::read::leader(&self.office).await
    }

    /// Returns a [`LeaderObserver`], which follows the leader without campaigning.
    #[must_use]
    pub fn observe(&self) -> LeaderObserver {
        LeaderObserver::new(self.office.shared(), self.office.second(), self.office.name())
    }

    /// Returns a [`Leading`], which reports without waiting whether this node leads.
    #[must_use]
    pub fn leading(&self) -> Leading {
        Leading::new(self.office.clone())
    }

    fn check(&self) -> Result<(), Error> {
        let identity = self.office.shared().identity();
        let error = |kind| Error::new(kind, "campaign").on(format_args!("\"{}\"", self.office.name()));
        if identity.observer || self.office.second().is_some_and(|second| second.identity().observer) {
            let reason = "this coordinator is an observer and can hold nothing; connect without `observer()`";
            return Err(error(ErrorKind::Unsupported).because(reason));
        }
        if let Some(missing) = self.requires.iter().find(|wanted| !identity.capabilities.contains(*wanted)) {
            return Err(error(ErrorKind::Unsupported).because(format_args!(
                "it requires the capability \"{missing}\", which node \"{}\" was not given",
                identity.node
            )));
        }
        let length = self.candidacy.address.as_ref().map_or(0, String::len);
        if length > Self::ADDRESS_BYTES {
            return Err(error(ErrorKind::TooLarge).because(format_args!(
                "the address has {length} bytes, and the limit is {}",
                Self::ADDRESS_BYTES
            )));
        }
        Ok(())
    }
}

impl fmt::Debug for Election {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Election")
            .field("name", &self.name())
            .field("candidacy", &self.candidacy)
            .finish_non_exhaustive()
    }
}
