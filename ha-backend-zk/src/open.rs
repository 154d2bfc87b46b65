//! Opening a session: one of the server's, and a marker that lives as long.

use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::{Backoff, Instant, Runtime, within};
use ha_core::spi::{SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};

use crate::client::{Connection, CreateMode, Failure, FailureKind, Settings, Stat};
use crate::config::ZkConfig;
use crate::history;
use crate::keys::Layout;
use crate::keys::session_text;
use crate::pulse::Pulse;
use crate::record;
use crate::rollback::RollbackDetector;
use crate::session::{Parts, SessionInner};
use crate::survey::ServerInfo;

const OPERATION: &str = "open a session";

/// How long opening is tried.
const PATIENCE: Duration = Duration::from_secs(5);

/// For how long the servers remember an observer that they hear nothing of. It owns nothing, and to
/// be forgotten costs it a new session.
const OBSERVER_TTL: Duration = Duration::from_secs(30);

/// Opens a session, or an observer.
pub(crate) async fn open(
    config: &ZkConfig,
    rollback: &Arc<RollbackDetector>,
    survey: &ServerInfo,
    request: SessionRequest,
) -> Result<Arc<SessionInner>, Error> {
    let settings = Arc::new(config.settings()?);
    let give_up = request.runtime.now() + PATIENCE;
    let layout = Layout::new(&config.chroot, &request.namespace);
    let opening = Opening { settings, layout, rollback, survey, request: &request, give_up };
    let mut backoff = Backoff::urgent();
    loop {
        // Each attempt has a session of its own: what became of an earlier one can never be
        // mistaken for this one.
        let failure = match opening.attempt().await {
            Ok(link) => return Ok(link),
            Err(Refused::Final(error)) => return Err(error),
            Err(Refused::Failed(failure)) => failure,
        };
        if !is_worth_another(&failure) || request.runtime.now() >= give_up {
            return Err(failure.into_error(OPERATION));
        }
        request.attempt_failed(failure.into_error(OPERATION));
        backoff.wait(&*request.runtime).await;
    }
}

fn is_worth_another(failure: &Failure) -> bool {
    // A session that is over before it began, or a node that was removed at that moment.
    failure.is_transient() || matches!(failure.kind, FailureKind::Ended | FailureKind::NoNode)
}

/// What all attempts to open a session have in common.
struct Opening<'a> {
    settings: Arc<Settings>,
    layout: Layout,
    rollback: &'a Arc<RollbackDetector>,
    survey: &'a ServerInfo,
    request: &'a SessionRequest,
    give_up: Instant,
}

/// Why an attempt led to no session.
enum Refused {
    /// No other one will do better.
    Final(Error),
    Failed(Failure),
}

impl From<Failure> for Refused {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<Error> for Refused {
    fn from(error: Error) -> Self {
        Self::Final(error)
    }
}

impl Opening<'_> {
    /// One attempt. What it leaves when it fails, or is dropped, owns nothing but its marker, and
    /// is closed.
    async fn attempt(&self) -> Result<Arc<SessionInner>, Refused> {
        let (runtime, rollback, ttl) = (&self.request.runtime, self.rollback, self.request.ttl);
        let sent = runtime.now();
        let history = self.layout.history(&self.request.node);
        let floor = rollback.beat(&history);
        let wanted = in_millis(ttl.unwrap_or(OBSERVER_TTL));
        let limit = self.give_up.saturating_since(sent);
        let connection = Box::pin(Connection::open(&self.settings, wanted, limit)).await?;
        let (granted, changes) = (connection.state().granted, connection.changes());
        self.check_ttl(wanted, granted)?;
        let id = SessionId::parse(&session_text(connection.session()))?;
        let label = record::encode(&self.request.node, granted);
        let marker = self.layout.marker(id.as_str());
        let prepared = async {
            let proof = match ttl {
                Some(_) => {
                    Some(begin(&**runtime, &connection, &self.layout, (&marker, &label), &history).await?)
                }
                None => None,
            };
            Ok::<_, Failure>((proof, connection.watch_tree(&marker).await?))
        };
        let prepared = within(&**runtime, limit, Box::pin(prepared));
        let (prepared, ()) = tokio::join!(biased; prepared, Box::pin(self.survey.take(&self.settings)));
        let (proof, watcher) =
            prepared.unwrap_or_else(|| Err(Failure::new(FailureKind::Unknown, "no server answers")))?;
        // The servers have told more by now.
        self.check_ttl(wanted, granted)?;
        let (proven, generation) = match proof {
            Some((proven, left)) => (proven, rollback.judge(&history, floor, left, runtime.now())),
            None => (sent, rollback.generation()),
        };
        let link = Arc::new(SessionInner::new(Parts {
            runtime: Arc::clone(runtime),
            settings: Arc::clone(&self.settings),
            layout: self.layout.clone(),
            id,
            ttl: ttl.map(|_| granted),
            history,
            label,
            rollback: Arc::clone(rollback),
            generation,
            deadline: proven + granted,
            connection,
        }));
        link.pulse.send_replace(Pulse { is_connected: true, epoch: 1 });
        link.spawn("zk-pulse", Arc::clone(&link).follow_pulse(changes, watcher));
        if ttl.is_some() {
            rollback.expect_ttl(granted);
            link.spawn("zk-deadline", Arc::clone(&link).watch_deadline());
        }
        Ok(link)
    }

    /// Refuses a ttl that the servers do not grant, or cannot keep.
    fn check_ttl(&self, wanted: Duration, granted: Duration) -> Result<(), Error> {
        if self.request.ttl.is_none() {
            return Ok(());
        }
        if granted < wanted {
            return Err(Error::new(ErrorKind::Unsupported, OPERATION).because(format_args!(
                "a ttl of {wanted:?} was asked for and only {granted:?} granted; raise maxSessionTimeout of the servers"
            )));
        }
        self.survey.check(granted, OPERATION)
    }
}

/// The server counts in milliseconds.
fn in_millis(ttl: Duration) -> Duration {
    let millis = u64::try_from(ttl.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);
    Duration::from_millis(millis)
}

/// Creates the marker and proves that it is there: from when on that holds, and what the proof
/// left. The servers count the ttl from the latest request that they had; on a slow way the session
/// would be given up here before it is used, if it counted from the first one.
async fn begin(
    runtime: &dyn Runtime,
    connection: &Connection,
    layout: &Layout,
    (marker, label): (&str, &[u8]),
    history: &str,
) -> Result<(Instant, Stat), Failure> {
    make_marker(connection, layout, marker, label).await?;
    let proven = runtime.now();
    match history::write(connection, marker, history).await? {
        Some(left) => Ok((proven, left)),
        None => Err(Failure::new(FailureKind::Ended, "the session was ended before it began")),
    }
}

/// Creates the marker, and what it stands in where that is missing.
async fn make_marker(
    connection: &Connection,
    layout: &Layout,
    marker: &str,
    label: &[u8],
) -> Result<(), Failure> {
    match connection.create(marker, label, CreateMode::Ephemeral).await {
        Ok(_) => return Ok(()),
        Err(failure) if failure.kind == FailureKind::NoNode => {}
        Err(failure) => return Err(failure),
    }
    let skeleton = layout.skeleton();
    let nodes = skeleton.iter().map(|path| (path.as_str(), &b""[..], CreateMode::Persistent));
    connection.create_missing(nodes.chain([(marker, label, CreateMode::Ephemeral)]).collect::<Vec<_>>()).await
}
