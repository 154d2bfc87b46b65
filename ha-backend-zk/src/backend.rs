//! The backend: its capabilities, and the opening of sessions.

use std::fmt;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::backend::{
    self, CheckedSession, EndReason, Resolver, SessionContext, SessionProtocol, check_ttl, fragile_quorum,
    session_record,
};
use ha_core::runtime::{Backoff, Instant, Runtime, within};
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks,
    Outcome, Page, Renewal, Risk, Scope, Session, SessionId, SessionRequest, StoreCondition, TokenBase, Txn,
    WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use crate::client::{Connection, CreateMode, Queue, Settings, Stat};
use crate::config::ZkConfig;
use crate::ensemble::{self, Answers, ask_all, inspect_servers};
use crate::error::{Failure, FailureKind};
use crate::keys::{Schema, session_text};
use crate::moving::Hooks;
use crate::read::page::PageRead;
use crate::rollback::RollbackDetector;
use crate::session::history::{History, Sweeps};
use crate::session::{Opened, SessionInner, write_proof};
use crate::strangers::Strangers;
use crate::watch;

const OPEN: &str = "open a session";

/// How long the backend tries to open a session.
const OPEN_PATIENCE: Duration = Duration::from_secs(5);

/// How long the servers keep a silent observer. It owns nothing, so an expiry costs only a new
/// session.
const OBSERVER_TTL: Duration = Duration::from_secs(30);

/// How long the servers may take to describe themselves. Only a backend's first session waits.
const INFO_TIMEOUT: Duration = Duration::from_millis(500);

/// What every supported ZooKeeper can do, with the default limits of a server.
static CAPABILITIES: LazyLock<Capabilities> = LazyLock::new(|| {
    let mut capabilities = Capabilities::new("zk", Scope::Hosts);
    capabilities.uses_connections = true;
    capabilities.ttl_step = Duration::from_millis(1);
    // The leader may count the ttl from a while before a renewal was sent. Followers collect
    // heartbeats, and pass them on every half tick.
    capabilities.validity_per_mille = 500;
    // Sessions end in steps of one tick, and the leader hears of the latest heartbeat up to half a
    // tick later. The default tick is three seconds.
    capabilities.expiry_slack = Duration::from_millis(4_500);
    // The backend does not trust a session that a restored backup still knows.
    capabilities.sessions_outlive_discontinuity = false;
    capabilities.revisions_restart = true;
    capabilities.entries_advised = Some(100_000);
    capabilities.lists_collections = true;
    capabilities.has_clock = true;
    // A watch reports a write without the new value, which a mutex takes as its release notice. Six
    // nodes hand a mutex over 1.8 times as often with it (1 ms of delay each way, test profile).
    capabilities.watches_tell_touches = true;
    capabilities.watches_keep_order = true;
    capabilities
});

/// A ZooKeeper ensemble as a store.
///
/// The sessions of one value share what they know of the store's history. Create one value per
/// ensemble in each process.
#[derive(Clone)]
pub struct ZkBackend {
    config: Arc<ZkConfig>,
    rollback: Arc<RollbackDetector>,
    resolver: Resolver,
    /// The tick of the ensemble, if a member has told it.
    tick: Arc<OnceCell<Option<Duration>>>,
    strangers: Arc<Strangers>,
}

impl ZkBackend {
    /// Creates the backend for the ensemble that `config` names. Does not connect.
    #[must_use]
    pub fn new(config: ZkConfig) -> Self {
        let rollback = RollbackDetector::default();
        rollback.expect_ttl(config.recovery_hold.unwrap_or_default());
        Self {
            config: Arc::new(config),
            rollback: Arc::new(rollback),
            resolver: Resolver::default(),
            tick: Arc::default(),
            strangers: Arc::default(),
        }
    }

    /// Whether an ensemble has a server whose release can lose data, so that two processes can
    /// hold the same lock. It is `None` unless one server reports such a release, or all servers
    /// report their release.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn can_lose_data(&self) -> Option<bool> {
        let answers = ask_all(&self.settings().ok()?, "srvr").await;
        let verdicts =
            Vec::from_iter(answers.iter().flat_map(|it| &it.texts).map(|it| ensemble::can_lose_data(it)));
        let is_complete = answers.iter().all(|it| !it.texts.is_empty()) && !verdicts.contains(&None);
        if verdicts.contains(&Some(true)) { Some(true) } else { is_complete.then_some(false) }
    }

    /// Names the servers whose files suggest that they never purge their logs. A server does not show
    /// that setting. It shows the size of its files if it allows `conf`.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn storage_warnings(&self) -> Vec<String> {
        let Ok(settings) = self.settings() else { return Vec::new() };
        let warning = |it: &Answers| it.texts.iter().find_map(|text| ensemble::unpurged(&it.host, text));
        ask_all(&settings, "conf").await.iter().filter_map(warning).collect()
    }

    /// Says why the loss of one server would stop the users of this URL, if it would.
    ///
    /// # Errors
    /// If the configuration of the ensemble cannot be read.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn single_point_of_failure(&self, runtime: Arc<dyn Runtime>) -> Result<Option<String>, Error> {
        let settings = Arc::new(self.settings()?.with_login(&self.config.login, &runtime).await?);
        let config = async {
            Connection::open(&settings, OBSERVER_TTL, OPEN_PATIENCE).await?.get("/zookeeper/config").await
        };
        let (config, mut answers) = tokio::join!(Box::pin(config), ask_all(&settings, "srvr"));
        let config = config.map_err(|failure| failure.into_error("list the servers"))?;
        answers.iter_mut().for_each(|it| it.texts.retain(|text| !text.contains("not currently serving")));
        let answering = answers.iter().map(|it| it.texts.len()).sum();
        let silent = Vec::from_iter(answers.into_iter().filter(|it| it.texts.is_empty()).map(|it| it.host));
        Ok(fragile_quorum(config.map_or(1, |node| ensemble::voters(&node.data)), answering, &silent))
    }

    fn settings(&self) -> Result<Settings, Error> {
        Ok(Settings { resolver: self.resolver.clone(), ..self.config.settings()? })
    }

    /// One attempt to open a session. A failed or dropped attempt leaves at most a marker, and its
    /// session is closed. So no later attempt can mistake that session's nodes for its own.
    async fn try_open(
        &self,
        settings: &Arc<Settings>,
        request: &SessionRequest,
        give_up: Instant,
    ) -> Result<Opened, OpenError> {
        let runtime = &*request.runtime;
        let schema = Schema::new(&self.config.chroot, &request.namespace);
        let history = schema.history(&request.node);
        let baseline = self.rollback.version(&history);
        let wanted = whole_millis(request.ttl.unwrap_or(OBSERVER_TTL));
        let began = runtime.now();
        let limit = give_up.saturating_since(began);
        let connection = Connection::open(settings, wanted, limit).await?;
        let granted = connection.state().granted;
        let ttl = request.ttl.map(|_| granted);
        self.check_grant(wanted, ttl)?;
        let id = SessionId::parse(&session_text(connection.session()))?;
        let marker = schema.marker(id.as_str());
        let record = session_record(&request.node, granted);
        let preparing = async {
            let proving = async {
                let Some(ttl) = ttl else { return Ok::<_, Failure>(None) };
                let proof =
                    Box::pin(first_proof(runtime, &connection, &schema, (&marker, &record), &history));
                let parent = schema.histories();
                let (proof, parent) = tokio::join!(biased; proof, connection.get(&parent));
                let sweeps =
                    |written| Sweeps::new(self.config.forget_after.max(ttl), parent.ok().flatten(), written);
                proof.map(|(sent, written)| Some(((sent, written), sweeps(written))))
            };
            let (proven, watcher) = tokio::join!(biased; proving, connection.watch_tree(&marker));
            Ok::<_, Failure>((proven?.unzip(), watcher?))
        };
        let asking =
            self.tick.get_or_init(|| async { timeout(INFO_TIMEOUT, inspect_servers(settings)).await.ok()? });
        let (prepared, _) =
            tokio::join!(biased; within(runtime, limit, Box::pin(preparing)), Box::pin(asking));
        let ((proof, sweeps), watcher) =
            prepared.ok_or_else(|| Failure::new(FailureKind::Unknown, "no server answers"))??;
        // The tick may be known by now.
        self.check_grant(wanted, ttl)?;
        let (proven, generation) = match proof {
            Some((sent, written)) => {
                (sent, self.rollback.observe(&history, baseline, written, runtime.now()))
            }
            None => (began, self.rollback.generation()),
        };
        Ok(Opened {
            context: SessionContext::new(id, ttl, Arc::clone(&request.runtime)),
            settings: Arc::clone(settings),
            rollback: Arc::clone(&self.rollback),
            deadline: proven + granted,
            connection,
            accepts_any_release: self.config.accepts_any_release,
            schema,
            history: History::new(history, baseline),
            sweeps,
            record,
            generation,
            watcher,
        })
    }

    async fn start(&self, opened: Opened) -> Result<Arc<dyn Session>, Error> {
        let settings = Arc::clone(&opened.settings);
        let session = SessionInner::start(opened);
        let checked = Arc::new(CheckedSession::new(Arc::clone(&session)));
        let refusal = Box::pin(self.strangers.refuse(&session, &settings)).await;
        refusal.inspect_err(|_| session.end(EndReason::Closed))?;
        Ok(checked)
    }

    /// Refuses a ttl that the servers do not grant, or cannot keep. An observer has none.
    ///
    /// The leader learns of heartbeats every half tick. With a ttl below two ticks it can end a
    /// session whose holder still believes in it.
    fn check_grant(&self, wanted: Duration, granted: Option<Duration>) -> Result<(), Error> {
        let Some(granted) = granted else { return Ok(()) };
        let refusal = || Error::new(ErrorKind::Unsupported, OPEN);
        if granted < wanted {
            return Err(refusal().because(format_args!(
                "a ttl of {wanted:?} was asked for and only {granted:?} granted; raise maxSessionTimeout \
                 of the servers"
            )));
        }
        match self.tick.get().copied().flatten() {
            Some(tick) if granted < tick * 2 => Err(refusal().because(format_args!(
                "the servers grant a ttl of {granted:?}, and can end such a session too early because their \
                 tick is {tick:?}; take minSessionTimeout out of their settings, or ask for {:?} or more",
                tick * 2
            ))),
            _ => Ok(()),
        }
    }
}

impl fmt::Debug for ZkBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ZkBackend").field(&self.config).finish()
    }
}

#[async_trait]
impl Backend for ZkBackend {
    fn capabilities(&self) -> &Capabilities {
        &CAPABILITIES
    }

    fn on_token_base(&self, read: &TokenBase) {
        self.rollback.on_token_base(read);
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        check_ttl(&CAPABILITIES, request.ttl)?;
        let settings = self.settings()?;
        let give_up = request.runtime.now() + OPEN_PATIENCE;
        let mut backoff = Backoff::urgent();
        loop {
            let settings = Arc::new(settings.with_login(&self.config.login, &request.runtime).await?);
            let failure = match self.try_open(&settings, &request, give_up).await {
                Ok(opened) => return self.start(opened).await,
                Err(OpenError::Final(error)) => return Err(error),
                Err(OpenError::Failed(failure)) => failure,
            };
            // The session may have ended at once, or a node may have been removed just then.
            let may_pass =
                failure.is_transient() || matches!(failure.kind, FailureKind::Ended | FailureKind::NoNode);
            if !may_pass || request.runtime.now() >= give_up {
                return Err(failure.into_error(OPEN));
            }
            request.attempt_failed(failure.into_error(OPEN));
            backoff.wait(&*request.runtime).await;
        }
    }
}

impl SessionProtocol for SessionInner {
    fn context(&self) -> &SessionContext {
        &self.context
    }

    fn capabilities(&self) -> &Capabilities {
        &CAPABILITIES
    }

    fn check(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        self.check_alive(operation)
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        self.renew_once().await
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        backend::commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let page = PageRead::new(collection.clone(), page);
        self.retry_read("list", || self.read_page(&page)).await
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.retry_read("list collections", || self.read_collections(&page)).await
    }

    async fn condition(self: &Arc<Self>) -> Result<Option<StoreCondition>, Error> {
        self.retry_read("examine the store", || self.read_condition()).await
    }

    async fn risks(self: &Arc<Self>) -> Result<Vec<Risk>, Error> {
        let mut risks = Vec::from_iter(self.retry_read("examine the store", || self.read_exposure()).await?);
        if !self.accepts_any_release {
            risks.extend(ensemble::risk(&self.settings, self.settings.silence).await);
        }
        Ok(risks)
    }

    async fn clock(self: &Arc<Self>) -> Result<ClockReading, Error> {
        self.retry_read("read the store's clock", || self.read_clock()).await
    }

    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::new(Hooks(Arc::clone(self))))
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        watch::start(self, target)
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        self.close_other(other).await
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        self.close_own().await
    }

    async fn close_last(self: &Arc<Self>) -> Result<(), Error> {
        self.close_and_forget().await
    }

    /// A session ends by its ttl, since it is not renewed any more. An observer has none.
    fn dropped(self: &Arc<Self>) {
        if self.context.ttl().is_none() {
            self.end(EndReason::Closed);
        }
    }
}

/// Why an attempt led to no session.
enum OpenError {
    /// No further attempt will do better.
    Final(Error),
    Failed(Failure),
}

impl From<Failure> for OpenError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<Error> for OpenError {
    fn from(error: Error) -> Self {
        Self::Final(error)
    }
}

/// Rounds `ttl` up, since a server counts in milliseconds.
fn whole_millis(ttl: Duration) -> Duration {
    Duration::from_millis(u64::try_from(ttl.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX))
}

/// Creates the marker and the znode at `history`, and makes the first proof of life. Returns when that
/// was sent. If the ttl counted from the handshake, a session on a slow network would be over before
/// its first use.
async fn first_proof(
    runtime: &dyn Runtime,
    connection: &Connection,
    schema: &Schema,
    (marker, record): (&str, &[u8]),
    history: &str,
) -> Result<(Instant, Stat), Failure> {
    let prove = async || {
        Ok::<_, Failure>((runtime.now(), write_proof(connection, marker, history, Queue::Usual).await?))
    };
    let own = [(history, &b""[..], CreateMode::Persistent), (marker, record, CreateMode::Ephemeral)];
    let (sent, written) = match tokio::join!(biased; connection.create_missing(&own), Box::pin(prove())) {
        (Err(failure), _) if failure.kind == FailureKind::NoNode => {
            let skeleton = schema.skeleton();
            let ancestors = skeleton.iter().map(|path| (&**path, &b""[..], CreateMode::Persistent));
            let nodes = Vec::from_iter(ancestors.chain(own));
            connection.create_missing(&nodes).await?;
            Box::pin(prove()).await?
        }
        (created, proven) => created.and(proven)?,
    };
    Ok((sent, written.ok_or_else(|| Failure::new(FailureKind::Ended, "the session ended before it began"))?))
}
