//! The backend: its capabilities, the opening of sessions, and the checks of the servers.

use std::sync::{Arc, LazyLock};
use std::time::Duration;
use std::{fmt, io};

use async_trait::async_trait;
use ha_core::backend::{
    self, CheckedSession, EndReason, SessionContext, SessionProtocol, check_ttl, session_record,
};
use ha_core::log;
use ha_core::runtime::{Backoff, Instant, within};
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, Outcome, Page,
    Renewal, Scope, Session, SessionId, SessionRequest, StoreCondition, Txn, WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::OnceCell;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::{Connection, CreateMode, Settings, Stat};
use crate::config::ZkConfig;
use crate::error::{Failure, FailureKind};
use crate::keys::{Layout, session_text};
use crate::read::page::PageRead;
use crate::rollback::RollbackDetector;
use crate::session::{Opened, SessionInner, write_proof};
use crate::watch;

const OPEN: &str = "open a session";

/// How long the backend tries to open a session.
const OPEN_PATIENCE: Duration = Duration::from_secs(5);

/// How long the servers keep a silent observer. It owns nothing, so an expiry costs only a new
/// session.
const OBSERVER_TTL: Duration = Duration::from_secs(30);

/// How long the servers may take to describe themselves. Only a backend's first session waits.
const INFO_TIMEOUT: Duration = Duration::from_millis(500);
/// The longest description that is read.
const INFO_BYTES_MAX: u64 = 64 * 1024;

/// The first release without known losses of data.
const SOUND: [u32; 3] = [3, 9, 4];

/// What every supported ZooKeeper can do, with the default limits of a server.
static CAPABILITIES: LazyLock<Capabilities> = LazyLock::new(|| {
    let mut capabilities = Capabilities::new("zk", Scope::Hosts);
    capabilities.ttl_step = Duration::from_millis(1);
    // The leader may count the ttl from a while before a renewal was sent. Followers collect
    // heartbeats, and pass them on every half tick.
    capabilities.validity_per_mille = 500;
    // Sessions end in steps of one tick, and the leader hears of the latest heartbeat up to half a
    // tick later. The default tick is three seconds.
    capabilities.expiry_slack = Duration::from_millis(4_500);
    // The backend does not trust a session that a restored backup still knows.
    capabilities.sessions_outlive_discontinuity = false;
    capabilities.entries_advised = Some(100_000);
    capabilities.lists_collections = true;
    capabilities.has_clock = true;
    // A watch reports a write without the new value, which a mutex takes as its release notice. Six
    // nodes hand a mutex over 1.8 times as often with it (1 ms of delay each way, test profile).
    capabilities.watches_tell_touches = true;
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
    /// The tick of the ensemble, if a member has told it.
    tick: Arc<OnceCell<Option<Duration>>>,
}

impl ZkBackend {
    /// Creates the backend for the ensemble that `config` names. Does not connect.
    #[must_use]
    pub fn new(config: ZkConfig) -> Self {
        let rollback = RollbackDetector::default();
        rollback.expect_ttl(config.recovery_hold.unwrap_or_default());
        Self { config: Arc::new(config), rollback: Arc::new(rollback), tick: Arc::default() }
    }

    /// Whether a server of the ensemble has a release that can lose data, so that two processes can
    /// hold the same lock. It is `None` unless one server reports such a release, or all servers
    /// report their release. Over TLS the servers are not asked.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn can_lose_data(&self) -> Option<bool> {
        let settings = self.config.settings().ok().filter(|settings| settings.tls.is_none())?;
        let mut verdict = Some(false);
        for server in &settings.servers {
            let description = timeout(OPEN_PATIENCE, ask(server, "srvr")).await;
            match description.ok().and_then(|description| release(&description.ok()?)) {
                Some(release) if release < SOUND => return Some(true),
                Some(_) => {}
                None => verdict = None,
            }
        }
        verdict
    }

    /// Names the servers whose files suggest that they never purge their logs. A server does not show
    /// that setting. It shows the size of its files if it allows `conf`, and is not asked over TLS.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn storage_warnings(&self) -> Vec<String> {
        let settings = self.config.settings().ok().filter(|settings| settings.tls.is_none());
        let mut warnings = Vec::new();
        for server in settings.map(|settings| settings.servers).unwrap_or_default() {
            if let Ok(Ok(settings)) = timeout(OPEN_PATIENCE, ask(&server, "conf")).await {
                warnings.extend(unpurged(&server, &settings));
            }
        }
        warnings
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
        let layout = Layout::new(&self.config.chroot, &request.namespace);
        let history = layout.history(&request.node);
        let baseline = self.rollback.version(&history);
        let wanted = whole_millis(request.ttl.unwrap_or(OBSERVER_TTL));
        let began = runtime.now();
        let limit = give_up.saturating_since(began);
        let connection = Connection::open(settings, wanted, limit).await?;
        let granted = connection.state().granted;
        let ttl = request.ttl.map(|_| granted);
        self.check_grant(wanted, ttl)?;
        let id = SessionId::parse(&session_text(connection.session()))?;
        let (marker, record) = (layout.marker(id.as_str()), session_record(&request.node, granted));
        let preparing = async {
            let mut proof = None;
            if ttl.is_some() {
                create_marker(&connection, &layout, &marker, &record).await?;
                proof = Some(first_proof(runtime.now(), &connection, &marker, &history).await?);
            }
            Ok::<_, Failure>((proof, connection.watch_tree(&marker).await?))
        };
        let asking =
            self.tick.get_or_init(|| async { timeout(INFO_TIMEOUT, inspect_servers(settings)).await.ok()? });
        let (prepared, _) =
            tokio::join!(biased; within(runtime, limit, Box::pin(preparing)), Box::pin(asking));
        let (proof, watcher) =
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
            layout,
            history,
            record,
            generation,
            watcher,
        })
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

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        check_ttl(&CAPABILITIES, request.ttl)?;
        let settings = self.config.settings()?;
        let give_up = request.runtime.now() + OPEN_PATIENCE;
        let mut backoff = Backoff::urgent();
        loop {
            let settings = Arc::new(settings.with_login(&self.config.login, &request.runtime).await?);
            let failure = match self.try_open(&settings, &request, give_up).await {
                Ok(opened) => return Ok(Arc::new(CheckedSession::new(SessionInner::start(opened)))),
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

    async fn clock(self: &Arc<Self>) -> Result<ClockReading, Error> {
        self.retry_read("read the store's clock", || self.read_clock()).await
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

/// Creates the marker, and its ancestors if they are missing.
async fn create_marker(
    connection: &Connection,
    layout: &Layout,
    marker: &str,
    record: &[u8],
) -> Result<(), Failure> {
    match connection.create(marker, record, CreateMode::Ephemeral).await {
        Err(failure) if failure.kind == FailureKind::NoNode => {}
        created => return created.map(drop),
    }
    let skeleton = layout.skeleton();
    let mut nodes: Vec<_> = skeleton.iter().map(|path| (&**path, &b""[..], CreateMode::Persistent)).collect();
    nodes.push((marker, record, CreateMode::Ephemeral));
    connection.create_missing(&nodes).await
}

/// Makes the first proof of life, which is `sent` now. The ttl counts from then. If it counted from
/// the handshake, a session on a slow network would be over before its first use.
async fn first_proof(
    sent: Instant,
    connection: &Connection,
    marker: &str,
    history: &str,
) -> Result<(Instant, Stat), Failure> {
    let written = write_proof(connection, marker, history).await?;
    Ok((sent, written.ok_or_else(|| Failure::new(FailureKind::Ended, "the session ended before it began"))?))
}

/// Warns of a release that can lose data, and returns the tick of the ensemble.
///
/// The protocol shows neither. A server tells its release by default, and its tick if
/// `4lw.commands.whitelist` allows `conf`. A server that tells neither is accepted as it is.
async fn inspect_servers(settings: &Settings) -> Option<Duration> {
    if settings.tls.is_some() {
        // These questions would not be encrypted.
        return None;
    }
    // All at once, so that a server that is silent, or not serving, does not switch the checks off.
    let describe = |server: String| async move {
        let release = release(&ask(&server, "srvr").await.ok()?);
        let tick = ask(&server, "conf").await.ok().and_then(|settings| tick(&settings));
        (release.is_some() || tick.is_some()).then_some(Description { server, release, tick })
    };
    let mut asking: JoinSet<_> = settings.servers.iter().cloned().map(describe).collect();
    let Description { server, release, tick } = loop {
        if let Ok(Some(description)) = asking.join_next().await? {
            break description;
        }
    };
    if let Some([major, minor, patch]) = release.filter(|release| *release < SOUND) {
        log::warn!(
            server,
            version = format_args!("{major}.{minor}.{patch}"),
            "ZooKeeper {major}.{minor}.{patch} can lose data when its leader changes, and then two \
             processes can hold the same lock; run 3.9.4 or later"
        );
    }
    tick
}

/// What one server has reported.
struct Description {
    server: String,
    release: Option<[u32; 3]>,
    tick: Option<Duration>,
}

/// Sends a four-letter command.
async fn ask(server: &str, word: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_all(word.as_bytes()).await?;
    let mut answer = Vec::new();
    stream.take(INFO_BYTES_MAX).read_to_end(&mut answer).await?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

/// The numbers in a line such as `Zookeeper version: 3.9.4-b9ea2ed, built on …`.
fn release(description: &str) -> Option<[u32; 3]> {
    let version = description.lines().find_map(|line| line.strip_prefix("Zookeeper version: "))?;
    let mut numbers = version.split(['.', '-', ',', ' ']).map(str::parse);
    Some([numbers.next()?.ok()?, numbers.next()?.ok()?, numbers.next()?.ok()?])
}

/// The tick of a member of an ensemble. A single server hears every heartbeat at once.
fn tick(settings: &str) -> Option<Duration> {
    number(settings, "syncLimit")?;
    number(settings, "tickTime").map(Duration::from_millis)
}

/// Warns of more than a busy work-set writes between two hourly purges.
fn unpurged(server: &str, settings: &str) -> Option<String> {
    let gigabytes = number(settings, "dataLogSize").max(number(settings, "dataDirSize"))? >> 30;
    (gigabytes >= 5)
        .then(|| format!("{server} has {gigabytes} GiB of logs or snapshots; set autopurge.purgeInterval=1"))
}

fn number(settings: &str, name: &str) -> Option<u64> {
    settings.lines().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix('='))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_silent_first_server_does_not_hide_the_tick() {
        let listen = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (silent, talking) = (listen().await, listen().await);
        let servers = [&silent, &talking].map(|server| server.local_addr().unwrap().to_string());
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = talking.accept().await {
                stream.read_exact(&mut [0; 4]).await.unwrap();
                stream.write_all(b"tickTime=2000\nsyncLimit=5\n").await.unwrap();
            }
        });
        let settings = Settings::new(servers.into(), OPEN_PATIENCE);
        let tick = timeout(Duration::from_secs(60), inspect_servers(&settings)).await;
        assert_eq!(tick, Ok(Some(Duration::from_secs(2))));
    }

    #[test]
    fn large_logs_get_a_warning() {
        assert_eq!(unpurged("a", "dataDirSize=457\ndataLogSize=67108880\n"), None);
        assert!(unpurged("a", "dataDirSize=457\ndataLogSize=42949672960\n").unwrap().contains("40 GiB"));
    }

    #[test]
    fn a_release_is_read_and_compared() {
        let told =
            |version: &str| release(&format!("Zookeeper version: {version}, built on 2025\nMode: leader"));
        assert_eq!(told("3.8.0-9900d7e"), Some([3, 8, 0]));
        assert!(told("3.9.3-c26634f").unwrap() < SOUND && told("3.10.0-SNAPSHOT").unwrap() > SOUND);
        for told in ["", "srvr is not executed because it is not in the whitelist.", "Zookeeper version: x.y"]
        {
            assert_eq!(release(told), None, "{told}");
        }
    }

    #[test]
    fn only_members_of_an_ensemble_have_a_tick_that_matters() {
        let alone = "clientPort=2181\ntickTime=2000\nserverId=0\n";
        assert_eq!(tick(alone), None);
        assert_eq!(tick(&format!("{alone}syncLimit=5\n")), Some(Duration::from_secs(2)));
        assert_eq!(tick("conf is not executed because it is not in the whitelist."), None);
    }
}
