//! Starts the supervisor of a session, and stops it when the last handle is dropped.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::events::{ObservedBy, Reporter};
use super::format::Guest;
use super::health::{Heartbeat, Monitor};
use super::overrun::OverrunPolicy;
use super::registration::{Assertions, Identified};
use super::shared::{Control, Identity, Shared, closed};
use super::supervisor::{Settings, Supervisor};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::runtime::{IoThread, LocalProcesses, Process, Processes, Runtime, is_gone, within};
use crate::spi::{Backend, Scope, SessionRequest};
use crate::token::Ttl;

/// Shorter periods would only load the store.
const RENEWAL_PERIOD_MIN: Duration = Duration::from_millis(10);

/// Owns a running supervisor. Dropping it begins a shutdown that waits a ttl for held guards.
pub(crate) struct Connection {
    shared: Arc<Shared>,
    /// Ends the monitor of the heartbeat.
    dropped: CancellationToken,
    /// For an observer: how to open a session that can write the command of an operator.
    writer: Option<Options>,
    /// This process; `None` for an observer.
    process: Option<Process>,
    /// The supervisor owns it, unless the service has supplied a runtime.
    thread: Weak<IoThread>,
}

impl Connection {
    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    pub(crate) fn writer(&self) -> Option<&Options> {
        self.writer.as_ref()
    }

    pub(crate) fn process(&self) -> Option<&Process> {
        self.process.as_ref()
    }

    /// Ends the grants, and waits until the I/O thread has stopped.
    pub(crate) async fn crash(&self) {
        let Some(thread) = self.thread.upgrade() else { return };
        let (mut running, stopped) = oneshot::channel::<()>();
        self.shared.runtime().spawn("until stopped", Box::pin(async move { running.closed().await }));
        // The thread drops its tasks in any order, so a grant of theirs could end as released.
        self.shared.abandon();
        thread.stop();
        stopped.await.ok();
    }

    /// See [`Coordinator::shutdown`](crate::Coordinator::shutdown).
    pub(crate) async fn shutdown(&self, deadline: Duration) -> Result<(), Error> {
        let (done, mut result) = oneshot::channel();
        let deadline = self.shared.runtime().now() + deadline;
        self.shared.note_end(false);
        self.shared.control(Control::Shutdown { deadline, done: Some(done) });
        let answer = tokio::select! {
            biased;
            answer = &mut result => answer.ok(),
            // A message that races with the end of the supervisor stays in the channel, and `done` with it.
            () = self.shared.until_unsupervised() => result.try_recv().ok(),
        };
        // No answer means that an earlier shutdown has ended the supervisor.
        answer.unwrap_or(Ok(()))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if self.shared.is_forked() {
            return;
        }
        self.shared.note_end(true);
        self.dropped.cancel();
        let ttl = self.shared.life().and_then(|life| life.session().ttl()).unwrap_or_default();
        let deadline = self.shared.runtime().now() + ttl;
        self.shared.control(Control::Shutdown { deadline, done: None });
    }
}

/// The settings of a connection, not yet checked. [`CoordinatorBuilder`](crate::CoordinatorBuilder)
/// explains each.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) backend: Arc<dyn Backend>,
    pub(crate) namespace: String,
    pub(crate) node: Option<String>,
    pub(crate) ttl: Duration,
    pub(crate) renew_every: Option<Duration>,
    pub(crate) capabilities: Vec<String>,
    pub(crate) observer: bool,
    pub(crate) guest: Option<Guest>,
    pub(crate) scope: Scope,
    pub(crate) connect_timeout: Duration,
    pub(crate) heartbeats: Vec<Heartbeat>,
    pub(crate) overrun: OverrunPolicy,
    pub(crate) runtime: Option<Arc<dyn Runtime>>,
    pub(crate) observed_by: Option<ObservedBy>,
    pub(crate) processes: Arc<dyn Processes>,
    pub(crate) assertions: Assertions,
    pub(crate) on_behalf_of: Option<u32>,
    pub(crate) detects_crashes: bool,
}

impl Options {
    pub(crate) fn new(backend: Arc<dyn Backend>) -> Self {
        Self {
            backend,
            namespace: "default".into(),
            node: None,
            ttl: Ttl::DEFAULT.as_duration(),
            renew_every: None,
            capabilities: Vec::new(),
            observer: false,
            guest: None,
            scope: Scope::Threads,
            connect_timeout: Duration::from_secs(10),
            heartbeats: Vec::new(),
            overrun: OverrunPolicy::Report,
            runtime: None,
            observed_by: None,
            processes: Arc::new(LocalProcesses::new()),
            assertions: Assertions::default(),
            on_behalf_of: None,
            detects_crashes: false,
        }
    }

    /// Starts the supervisor, and waits for its first session.
    pub(crate) async fn connect(self) -> Result<Connection, Error> {
        let identity = self.identity()?;
        self.check_capabilities()?;
        let served = self.served()?;
        let (runtime, io_thread) = match self.runtime {
            Some(runtime) => (runtime, None),
            None => {
                let thread = IoThread::start()?;
                (Arc::new(thread.runtime()) as Arc<dyn Runtime>, Some(Arc::new(thread)))
            }
        };
        let mut request =
            SessionRequest::observer(identity.namespace.clone(), identity.node.clone(), Arc::clone(&runtime));
        if !self.observer {
            request = request.with_ttl(self.ttl);
        }
        request.on_behalf_of.clone_from(&served);
        let (shared, controls) =
            Shared::new(identity, self.backend.capabilities().clone(), Arc::clone(&runtime));
        if let Some(observer) = self.observed_by {
            shared.report_to(Reporter::start(observer)?);
        }
        let identified = (!self.observer)
            .then(|| Identified::new(Arc::clone(&self.processes), self.assertions).serving(served.clone()));
        let process = identified.as_ref().map(|it| it.process().clone());
        let Self { connect_timeout, renew_every, detects_crashes, .. } = self;
        let settings = Settings { connect_timeout, renew_every, identified, detects_crashes };
        let writer = self.observer.then(|| Self {
            namespace: self.namespace,
            guest: self.guest,
            ttl: self.ttl,
            connect_timeout: self.connect_timeout,
            runtime: Some(Arc::clone(&runtime)),
            ..Self::new(Arc::clone(&self.backend))
        });
        let thread = io_thread.as_ref().map(Arc::downgrade).unwrap_or_default();
        let supervisor =
            Supervisor::new(Arc::clone(&shared), self.backend, request, settings, controls, io_thread);
        let connection = Connection { shared, dropped: CancellationToken::new(), writer, process, thread };
        let (connected, result) = oneshot::channel();
        runtime.spawn("supervisor", connection.shared.in_span(supervisor.run(connected)));
        result.await.map_err(|_gone| closed("connect", "coordinator"))??;
        monitor_heartbeats(&connection, &self.heartbeats, &runtime);
        if let Some(served) = served {
            runtime.spawn(
                "served process",
                Box::pin(end_with(Arc::clone(&connection.shared), self.processes, served)),
            );
        }
        Ok(connection)
    }

    fn served(&self) -> Result<Option<Process>, Error> {
        let find = |pid| {
            self.processes.find(pid).ok_or_else(|| {
                Error::new(ErrorKind::InvalidInput, "hold grants for process")
                    .on(pid)
                    .because("/proc shows no such process; start it first, in the same pid namespace")
            })
        };
        self.on_behalf_of.map(find).transpose()
    }

    fn identity(&self) -> Result<Identity, Error> {
        let node = self.node.clone().unwrap_or_else(default_node);
        Ok(Identity {
            ttl: self.ttl,
            overrun: self.overrun,
            namespace: Name::parse_user("namespace", &self.namespace)?,
            node: Name::parse_user("node", &node)?,
            capabilities: self
                .capabilities
                .iter()
                .map(|capability| Name::parse_user("capability", capability))
                .collect::<Result<BTreeSet<_>, _>>()?,
            observer: self.observer,
            guest: self.guest.clone(),
        })
    }

    fn check_capabilities(&self) -> Result<(), Error> {
        let able = self.backend.capabilities();
        if able.scope < self.scope {
            return Err(Error::new(ErrorKind::Unsupported, "use the backend").on(able.backend).because(
                format_args!(
                    "its grants hold between {}, and {} are required; use etcd, ZooKeeper or Redis",
                    scope_text(able.scope),
                    scope_text(self.scope)
                ),
            ));
        }
        if self.observer {
            return Ok(());
        }
        let ttl = Ttl::parse(self.ttl)?.as_duration();
        if ttl < able.ttl_min || ttl > able.ttl_max {
            return Err(Error::new(ErrorKind::Unsupported, "set ttl").on(format_args!("{ttl:?}")).because(
                format_args!("the backend {} takes {:?} to {:?}", able.backend, able.ttl_min, able.ttl_max),
            ));
        }
        self.check_renewal_period()
    }

    fn check_renewal_period(&self) -> Result<(), Error> {
        let Some(period) = self.renew_every else { return Ok(()) };
        let longest = self.ttl / 3;
        if (RENEWAL_PERIOD_MIN..=longest).contains(&period) {
            return Ok(());
        }
        let reason =
            format!("choose from {RENEWAL_PERIOD_MIN:?} to a third of the ttl, which is {longest:.2?}");
        Err(Error::new(ErrorKind::InvalidInput, "renew every").on(format_args!("{period:?}")).because(reason))
    }
}

/// Tells the supervisor of `connection` when one of `heartbeats` is missed, and when all are fed again.
fn monitor_heartbeats(connection: &Connection, heartbeats: &[Heartbeat], runtime: &Arc<dyn Runtime>) {
    if heartbeats.is_empty() {
        return;
    }
    let monitor = Arc::<Monitor>::default();
    for heartbeat in heartbeats {
        monitor.attach(heartbeat, runtime);
    }
    connection.shared.heartbeats.get_or_init(|| monitor.heartbeats());
    let shared = Arc::downgrade(&connection.shared);
    monitor.start(runtime, &connection.dropped, move |healthy| {
        shared.upgrade().map(|shared| shared.control(Control::Health(healthy))).is_some()
    });
}

/// Shuts the coordinator down when the process that it holds grants for is gone (R13).
async fn end_with(shared: Arc<Shared>, processes: Arc<dyn Processes>, served: Process) {
    // The kernel signals the end of a process, but not that its parent has reaped it.
    const POLL_INTERVAL: Duration = Duration::from_millis(250);
    // Time for the holders in this process to record how the work ended.
    const GRACE: Duration = Duration::from_secs(1);
    while !is_gone(&*processes, &served) {
        if within(&**shared.runtime(), POLL_INTERVAL, shared.until_closed()).await.is_some() {
            return;
        }
    }
    log::info!(pid = served.pid, "the process that did the work is gone; shutting down");
    shared.control(Control::Shutdown { deadline: shared.runtime().now() + GRACE, done: None });
}

fn scope_text(scope: Scope) -> &'static str {
    match scope {
        Scope::Threads => "the tasks of one process",
        Scope::Processes => "the processes of one machine",
        Scope::Hosts => "several machines",
    }
}

#[cfg(all(target_os = "linux", not(ha_portable)))]
fn default_node() -> String {
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let host = if host.is_empty() { "node".into() } else { host };
    format!("{host}-{}{}", std::process::id(), nth_default())
}

#[cfg(any(not(target_os = "linux"), ha_portable))]
fn default_node() -> String {
    format!("node-{}{}", std::process::id(), nth_default())
}

/// A suffix that tells apart the unnamed coordinators of one process.
fn nth_default() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    match NEXT.fetch_add(1, Ordering::Relaxed) {
        1 => String::new(),
        nth => format!("-{nth}"),
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::Poll;

    use super::*;
    use crate::memory::MemoryBackend;
    use crate::testing::model_test::{Manual, poll_once};

    #[test]
    fn a_shutdown_returns_though_the_supervisor_ends_without_reading_its_message() {
        let options = Options::new(Arc::new(MemoryBackend::new()));
        let (identity, capabilities) = (options.identity().unwrap(), options.backend.capabilities().clone());
        let (shared, mut controls) = Shared::new(identity, capabilities, Arc::new(Manual::default()));
        let dropped = CancellationToken::new();
        let connection = Connection { shared, dropped, writer: None, process: None, thread: Weak::new() };

        let mut shutdown = pin!(connection.shutdown(Duration::from_secs(5)));
        assert!(poll_once(shutdown.as_mut()).is_pending());
        // As after the race, the channel is closed and still has the message.
        controls.close();
        assert!(matches!(poll_once(shutdown), Poll::Ready(Ok(()))));
    }
}
