//! The skeleton of a daemon. Copy this folder for a service of your own.
//!
//! [`main`] reads the settings, sets up logs and connects to the store. It then calls your function
//! with a [`Service`]. [`Service::serve`] adds the probes and the group membership. On SIGTERM the
//! daemon leaves its group, finishes its work and closes its session. [`database`] holds the
//! records and checks fencing tokens. [`child`] runs commands that must end with their grant.
//!
//! This is a whole daemon that does a job on one node at a time:
//!
//! ```no_run
//! use ha_daemons::service::{self, Service};
//!
//! fn main() -> std::process::ExitCode {
//!     service::main("reports", std::env::args().skip(1), reports)
//! }
//!
//! async fn reports(service: Service) -> anyhow::Result<()> {
//!     let election = service.election("reports")?;
//!     let leading = election.run_with((), |(), grant| async move {
//!         loop {
//!             tracing::info!(token = %grant.token(), "sends a report");
//!             tokio::time::sleep(std::time::Duration::from_secs(60)).await;
//!         }
//!     });
//!     let work = service.until_stopped(async { Ok(leading.await?) });
//!     service.serve(axum::Router::new(), Some(&election), work).await
//! }
//! ```

pub mod child;
pub mod database;
mod settings;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, Result};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use ha::election::Election;
use ha::group::{Membership, Profile};
use ha::{Coordinator, Heartbeat, probe};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use database::Database;
pub use settings::{Settings, Span};

/// How often a daemon feeds its heartbeat, checks its database, and retries to connect or listen.
const BEAT_INTERVAL: Duration = Duration::from_secs(1);
/// A daemon whose main thread blocks for this long gives up all its grants.
const HANG_LIMIT: Duration = Duration::from_secs(30);
/// A daemon that cannot reach its database for this long is not ready, and does not lead.
const DATABASE_AWAY: Duration = Duration::from_secs(4);
/// How long a stopping daemon waits for the store to remove its member, and to end its session.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);

/// Runs `daemon` as the whole process. Exit codes: 0 stopped, 1 failed, 2 bad settings.
pub fn main<F: Future<Output = Result<()>>>(
    role: &str,
    arguments: impl IntoIterator<Item = String>,
    daemon: impl FnOnce(Service) -> F,
) -> ExitCode {
    let arguments: Vec<String> = arguments.into_iter().collect();
    if arguments == [child::GUARD] {
        return child::guard();
    }
    if arguments.iter().any(|argument| argument == "--help") {
        #[expect(clippy::print_stdout, reason = "help was asked for")]
        let () = println!("Usage: ha-{role} [FLAGS]\n\n{}", settings::HELP);
        return ExitCode::SUCCESS;
    }
    let settings = match Settings::read(role, arguments) {
        Ok(settings) => settings,
        Err(error) => {
            eprintln!("{role}: {error:#}");
            return ExitCode::from(2);
        }
    };
    let logs = tracing_subscriber::fmt().with_writer(std::io::stderr).with_max_level(settings.log);
    // A full disk must not end the daemon. An embedding program may have set up logs already.
    drop(logs.log_internal_errors(false).try_init());
    let tokio = tokio::runtime::Runtime::new().context("cannot start tokio");
    match tokio.and_then(|tokio| {
        tokio.block_on(with_heartbeat(HANG_LIMIT, async |alive| live(settings, alive, daemon).await))
    }) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error:#}");
            ExitCode::from(if error.is::<toml::de::Error>() { 2 } else { 1 })
        }
    }
}

/// Runs `work`, and feeds its heartbeat on the same thread. If that thread blocks, the feeding
/// stops.
async fn with_heartbeat(limit: Duration, work: impl AsyncFnOnce(Heartbeat) -> Result<()>) -> Result<()> {
    let alive = Heartbeat::new(limit)?;
    let feeding = async {
        loop {
            alive.feed();
            notify_systemd("WATCHDOG=1");
            sleep(BEAT_INTERVAL).await;
        }
    };
    tokio::select! {
        ended = Box::pin(work(alive.clone())) => ended,
        never = feeding => never,
    }
}

async fn live<F: Future<Output = Result<()>>>(
    settings: Settings,
    alive: Heartbeat,
    daemon: impl FnOnce(Service) -> F,
) -> Result<()> {
    let stopping = stop_on_signal()?;
    let Some(service) = stopping.run_until_cancelled(Service::start(settings, alive, stopping.clone())).await
    else {
        return Ok(());
    };
    let service = service?;
    let overdue = async {
        stopping.cancelled().await;
        sleep(service.settings.stop_timeout).await;
    };
    let ended = tokio::select! {
        ended = daemon(service.clone()) => ended,
        () = overdue => {
            tracing::warn!("the stop timeout has passed; other nodes repeat the unfinished work");
            Ok(())
        }
    };
    if let Err(error) = service.node.shutdown(CLOSE_TIMEOUT).await {
        tracing::warn!("cannot close the session, so other nodes must wait for the ttl: {error}");
    }
    ended
}

fn stop_on_signal() -> Result<CancellationToken> {
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let stopping = CancellationToken::new();
    let stop = stopping.clone();
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("the daemon stops on a signal");
        notify_systemd("STOPPING=1");
        stop.cancel();
    });
    Ok(stopping)
}

/// The handles that a daemon works with. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Service {
    /// The session with the store.
    pub node: Coordinator,
    /// The database that holds the records.
    pub database: Database,
    /// The settings, with the tables of all daemons.
    pub settings: Arc<Settings>,
    /// Cancelled by SIGTERM. The daemon then starts no new work, and exits within its stop timeout.
    pub stopping: CancellationToken,
    /// Cancelled once a stopping daemon has left its group.
    left: CancellationToken,
    has_database: Heartbeat,
    incarnation: Arc<AtomicU64>,
    is_withdrawn: Arc<AtomicBool>,
    versions: watch::Sender<BTreeMap<&'static str, u64>>,
    metrics: PrometheusHandle,
}

impl Service {
    async fn start(settings: Settings, alive: Heartbeat, stopping: CancellationToken) -> Result<Self> {
        let metrics = PrometheusBuilder::new().install_recorder()?;
        tokio::spawn(drain_histograms(metrics.clone()));
        let database = Database::open(&settings.database)?;
        let has_database = Heartbeat::new(DATABASE_AWAY)?;
        tokio::spawn(watch_database(database.clone(), has_database.clone()));
        let node = loop {
            let (builder, url) = settings.store.clone().into_builder()?;
            match builder.own_signals().heartbeat(alive.clone()).connect_to(&url).await {
                Err(error) if error.is_transient() || error.kind() == ha::ErrorKind::Timeout => {
                    tracing::warn!("cannot connect to the store, retrying: {error}");
                    sleep(BEAT_INTERVAL).await;
                }
                connected => break connected?,
            }
        };
        let (settings, incarnation, is_withdrawn) = (Arc::new(settings), Arc::default(), Arc::default());
        let left = CancellationToken::new();
        Ok(Self {
            node,
            database,
            settings,
            stopping,
            left,
            has_database,
            incarnation,
            is_withdrawn,
            versions: watch::Sender::default(),
            metrics,
        })
    }

    /// Returns an election in which this node is a candidate only while it reaches the database.
    ///
    /// # Errors
    /// When `name` is not a valid name.
    pub fn election(&self, name: &str) -> Result<Election> {
        Ok(self.node.election(name)?.campaign_while(&self.has_database))
    }

    /// Returns the token for rows that this daemon writes without a grant: its membership's token.
    #[must_use]
    pub fn token(&self) -> u64 {
        self.incarnation.load(Ordering::Relaxed)
    }

    /// Marks the member as not ready, or removes that mark. Returns the previous value.
    pub fn withdraw(&self, is_withdrawn: bool) -> bool {
        self.is_withdrawn.swap(is_withdrawn, Ordering::Relaxed)
    }

    /// Publishes that this member has `version` of `subject`, for a
    /// [`Barrier`](ha::group::Barrier).
    pub fn reached(&self, subject: &'static str, version: u64) {
        self.versions.send_modify(|versions| versions.extend([(subject, version)]));
    }

    /// Runs `work`, and drops it at SIGTERM.
    ///
    /// # Errors
    /// The errors of `work`.
    pub async fn until_stopped(&self, work: impl Future<Output = Result<()>>) -> Result<()> {
        self.stopping.run_until_cancelled(work).await.unwrap_or(Ok(()))
    }

    /// Runs the `runner` of a work-set, as a part of the work of [`serve`](Self::serve). After
    /// SIGTERM it claims no more, and its handlers can finish within the stop timeout.
    ///
    /// # Errors
    /// The errors of `runner`.
    pub async fn until_finished(&self, runner: impl Future<Output = Result<(), ha::Error>>) -> Result<()> {
        let stop = async {
            self.left.cancelled().await;
            // Only a shutdown ends a runner. `live` waits for it to finish, and reports the result.
            drop(self.node.shutdown(self.settings.stop_timeout.saturating_add(CLOSE_TIMEOUT)).await);
            std::future::pending().await
        };
        tokio::select! {
            ended = Box::pin(runner) => Ok(ended?),
            never = stop => never,
        }
    }

    /// Runs `work`, and serves `routes` and the probes beside it. The daemon joins the group that
    /// is named after its role. Returns when the work and the server have both ended.
    ///
    /// # Errors
    /// When `work` fails, or the store refuses the member.
    pub async fn serve(
        &self,
        routes: Router,
        election: Option<&Election>,
        work: impl Future<Output = Result<()>>,
    ) -> Result<()> {
        let routes = routes.merge(self.probes(election));
        tokio::try_join!(Box::pin(self.listen(routes)), Box::pin(work)).map(drop)
    }

    fn probes(&self, election: Option<&Election>) -> Router {
        let status = |code| StatusCode::from_u16(code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let service = self.clone();
        let health = async move || {
            let (store, database) = (probe::health(&service.node), service.database.check().await);
            let code = if database.is_ok() { status(store.status()) } else { status(503) };
            let database = database.map_or_else(|error| format!("{error:#}"), |()| "healthy".into());
            (code, Json(json!({ "store": store.body(), "database": database })))
        };
        let (node, observer) = (self.node.clone(), Arc::new(election.map(Election::observe)));
        let leader = async move || match observer.as_ref().as_ref().map(|seen| probe::leader(&node, seen)) {
            Some(answer) => (status(answer.status()), Json(json!(answer.body()))),
            None => (StatusCode::NOT_FOUND, Json(json!({ "error": "this service has no lasting leader" }))),
        };
        let metrics = self.metrics.clone();
        Router::new()
            .route("/health", get(health))
            .route("/leader", get(leader))
            .route("/metrics", get(async move || metrics.render()))
    }

    async fn listen(&self, routes: Router) -> Result<()> {
        let Some(joined) = self.stopping.run_until_cancelled(self.join()).await else {
            self.left.cancel();
            return Ok(());
        };
        let (listener, membership) = joined?;
        notify_systemd("READY=1");
        let server =
            axum::serve(listener, routes).with_graceful_shutdown(self.left.clone().cancelled_owned());
        let member = async {
            self.stopping.run_until_cancelled(self.keep_up(&membership)).await;
            // Leave first, so that load balancers stop sending requests before the port closes.
            if !matches!(timeout(CLOSE_TIMEOUT, membership.leave()).await, Ok(Ok(()))) {
                tracing::warn!("cannot leave the group; the member stays until its session ends");
            }
            self.left.cancel();
        };
        Ok(tokio::join!(member, server.into_future()).1?)
    }

    /// Opens the port, and only then announces its address in the group.
    async fn join(&self) -> Result<(TcpListener, Membership)> {
        let Settings { role, listen, advertise, labels, .. } = &*self.settings;
        let listener = loop {
            match TcpListener::bind(listen).await {
                Ok(listener) => break listener,
                Err(error) => tracing::error!("cannot listen on {listen}, retrying: {error}"),
            }
            sleep(BEAT_INTERVAL).await;
        };
        let local = listener.local_addr()?;
        let address = advertise.as_ref().map_or(local.to_string(), |host| format!("{host}:{}", local.port()));
        let profile = labels.iter().fold(Profile::new(), |profile, (name, value)| profile.label(name, value));
        let membership = self.node.group(role)?.join(profile.role(role).address(&address)).await?;
        membership.ready_while(&self.has_database);
        self.note_incarnation(&membership);
        tracing::info!(node = self.node.node(), "listening on {address}");
        Ok((listener, membership))
    }

    async fn keep_up(&self, membership: &Membership) {
        let (mut shown, mut reported) = (Some(true), BTreeMap::new());
        loop {
            self.note_incarnation(membership);
            let is_ready = !self.is_withdrawn.load(Ordering::Relaxed);
            if shown != Some(is_ready) {
                shown = membership.set_ready(is_ready).await.ok().map(|()| is_ready);
            }
            let versions = self.versions.borrow().clone();
            for (subject, version) in versions {
                if reported.get(subject) != Some(&version)
                    && membership.reached(subject, version).await.is_ok()
                {
                    reported.insert(subject, version);
                }
            }
            sleep(BEAT_INTERVAL).await;
        }
    }

    fn note_incarnation(&self, membership: &Membership) {
        if let Some(token) = membership.incarnation() {
            self.incarnation.store(token.as_u64(), Ordering::Relaxed);
        }
    }
}

/// Without this, the exporter keeps each sample of a histogram until the next scrape.
async fn drain_histograms(metrics: PrometheusHandle) {
    loop {
        sleep(BEAT_INTERVAL).await;
        metrics.run_upkeep();
    }
}

async fn watch_database(database: Database, has_database: Heartbeat) {
    let mut was_away = false;
    loop {
        let checked = database.check().await;
        match &checked {
            Ok(()) => has_database.feed(),
            Err(error) if !was_away => tracing::error!("the database is away: {error:#}"),
            Err(_) => {}
        }
        if was_away && checked.is_ok() {
            tracing::info!("the database is back");
        }
        was_away = checked.is_err();
        sleep(BEAT_INTERVAL).await;
    }
}

fn notify_systemd(state: &str) {
    if let Err(error) = ha::systemd::notify(state) {
        tracing::warn!("{error}");
    }
}

/// Returns the wall clock time, in milliseconds since 1970.
#[must_use]
#[expect(clippy::disallowed_methods, reason = "for timers and the age of records; it decides no ownership")]
pub fn now() -> u64 {
    Span(SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default()).millis()
}

#[cfg(test)]
mod tests {
    use super::{BEAT_INTERVAL, Duration, sleep, with_heartbeat};

    #[tokio::test(flavor = "multi_thread")]
    async fn a_daemon_whose_thread_blocks_loses_its_lock_although_other_threads_run() {
        let limit = BEAT_INTERVAL * 3;
        let daemon = async |alive| {
            let node = ha::builder().node("box-1").heartbeat(alive).connect("memory:").await?;
            let guard = node.mutex("m")?.acquire().await?;
            sleep(limit + BEAT_INTERVAL).await;
            assert!(guard.is_valid(), "a daemon that awaits keeps its lock");
            let (lost, is_lost) = std::sync::mpsc::channel();
            let grant = guard.grant().clone();
            tokio::spawn(async move { lost.send(grant.lost().await) });
            is_lost.recv_timeout(Duration::from_secs(60)).expect("the lock is lost while the thread blocks");
            Ok(())
        };
        with_heartbeat(limit, daemon).await.unwrap();
    }
}
