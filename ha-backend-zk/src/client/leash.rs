//! The transport on the crate `zookeeper-client`.
//!
//! Left alone, a client of that crate reconnects by itself. It then sends requests that were queued
//! during the outage, keeps reporting the first ttl, and calls a session expired that no server has
//! ended. So it runs on a leash: each connection has a new client, and this module takes over the
//! one task that the client spawns. It polls that task itself, and never again after the first
//! disconnect.
//!
//! A new client does not know which transaction the session has seen, so a lagging server accepts
//! it. The backend trusts no read on a connection before a write has succeeded there.

use std::collections::VecDeque;
use std::fs::File;
use std::future::poll_fn;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::pin::{Pin, pin};
use std::sync::{Arc, LazyLock, Mutex};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use futures_util::future::{MaybeDone, maybe_done};
use futures_util::stream::{FuturesUnordered, StreamExt};
use ha_core::backend::lock;
use ha_core::runtime::{BoxFuture, ForkGuard};
use ha_core::tls::TlsFiles;
use ha_core::{Error, ErrorKind, setting};
use spawns_core::{Spawn, Task};
use tokio::sync::{mpsc, oneshot};
use tokio::task::unconstrained;
use zookeeper_client as zk;

use super::login::Login;
use super::servers::{Access, ConnectError, Handshake, Server, Settings, Transport};
use super::watches::{EventKind, Scope};
use super::{Children, CreateMode, Node, Reading, Reply, Request, Stat, Step, transaction};
use crate::error::{Failure, FailureKind, MultiFailure, code};

/// Fails in the child of a process that has used this transport. The crate's sockets belong to the
/// global reactor of `async-io`, whose thread a child lacks. They would never become ready there.
pub(super) fn refuse_after_fork() -> Result<(), Failure> {
    static FIRST_USER: LazyLock<ForkGuard> = LazyLock::new(ForkGuard::new);
    if !FIRST_USER.is_forked() {
        return Ok(());
    }
    let reason =
        "this process was forked from one that has used zookeeper-client, which cannot work in a child";
    Err(Failure::new(FailureKind::Incompatible, reason)
        .advise("connect only after the fork, or use the default transport, which has no Kerberos"))
}

/// A client of the crate, with its one connection.
pub(super) struct Leash {
    /// `None` once the session is being closed.
    client: Option<Arc<zk::Client>>,
    /// The client's task; `None` once the connection has broken.
    task: Option<BoxFuture<'static, ()>>,
    state: zk::StateWatcher,
    session: zk::SessionInfo,
    granted: Duration,
    access: Access,
    /// The requests without a reply, oldest first.
    calls: VecDeque<MaybeDone<BoxFuture<'static, Result<Answered, zk::MultiWriteError>>>>,
    /// Each passes the events of one watcher on to its listener.
    forwarders: FuturesUnordered<BoxFuture<'static, ()>>,
}

/// A reply, and the forwarder of the watch that its request has set.
type Answered = (Reply, Option<BoxFuture<'static, ()>>);

impl Transport for Leash {
    type Credentials = zk::SessionInfo;

    async fn connect(
        settings: &Settings,
        server: &Server,
        handshake: &Handshake<zk::SessionInfo>,
    ) -> Result<Self, ConnectError> {
        let mut connector = zk::Client::connector()
            .with_fail_eagerly()
            .with_session_timeout(handshake.ttl)
            .with_connection_timeout(settings.silence_of(handshake.ttl));
        if let Some(session) = &handshake.resume {
            connector = connector.with_session(session.clone());
        }
        connector = match &settings.login {
            Login::Anonymous => connector,
            #[cfg(feature = "kerberos")]
            Login::Kerberos { service, host } => {
                connector.with_sasl(super::kerberos::login(service, host.as_deref(), server).await?)
            }
            Login::Digest(user, password) => {
                connector.with_auth("digest", format!("{user}:{}", password.expose()).as_bytes())
            }
            Login::Sasl(user, password) => {
                connector.with_sasl(zk::SaslOptions::digest_md5(user.clone(), password.expose().to_owned()))
            }
        };
        let (client, task) = match &settings.leash_tls {
            // The crate checks the certificate against the host that it connects to. So it gets the
            // name here, and chooses among the addresses itself.
            Some(tls) => catch_task(connector.with_tls(tls.clone()).secure_connect(&server.name)).await?,
            None => catch_task(connector.connect(&server.address.to_string())).await?,
        };
        Ok(Self {
            task: Some(task),
            state: client.state_watcher(),
            session: client.session().clone(),
            granted: client.session_timeout(),
            client: Some(Arc::new(client)),
            access: settings.access,
            calls: VecDeque::new(),
            forwarders: FuturesUnordered::new(),
        })
    }

    fn session(&self) -> i64 {
        self.session.id().0
    }

    fn granted(&self) -> Duration {
        self.granted
    }

    fn credentials(&self) -> zk::SessionInfo {
        self.session.clone()
    }

    fn send(&mut self, request: Request) {
        let Some(client) = self.client.clone() else { return };
        let call: BoxFuture<'static, _> = Box::pin(call(client, request, self.access));
        let mut call = maybe_done(call);
        // The first poll queues the request in the client, which fixes the order.
        _ = Pin::new(&mut call).poll(&mut Context::from_waker(Waker::noop()));
        self.calls.push_back(call);
    }

    /// A forwarder notices by itself that its listener has gone.
    fn unwatch(&mut self, _scope: Scope, _path: &str) {}

    async fn receive(&mut self) -> io::Result<Reply> {
        // Without tokio's budget, since a reply must not overtake an event that has arrived.
        unconstrained(poll_fn(|cx| {
            // The crate panics at some malformed answers.
            catch_unwind(AssertUnwindSafe(|| self.poll_reply(cx)))
                .unwrap_or_else(|_panic| Poll::Ready(Err(panicked())))
        }))
        .await
    }

    /// The task closes the session when the last handle of its client is dropped. It ignores the
    /// error code of the server's answer, so this never counts as a confirmation.
    async fn close(&mut self) -> io::Result<bool> {
        self.client = None;
        self.calls.clear();
        self.forwarders.clear();
        let error = loop {
            if let Err(error) = self.receive().await {
                break error;
            }
        };
        if self.state.peek_state() == zk::SessionState::Closed { Ok(false) } else { Err(error) }
    }
}

impl Leash {
    fn poll_reply(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Reply>> {
        // The task runs only when no reply is ready, so that new requests go out together.
        if let Poll::Ready(reply) = self.poll_oldest(cx) {
            return Poll::Ready(reply);
        }
        if let Some(task) = &mut self.task {
            let is_done = task.as_mut().poll(cx).is_ready();
            if is_done || self.state.peek_state() != zk::SessionState::SyncConnected {
                self.task = None;
                // A watcher panics if it is polled without the task.
                self.forwarders.clear();
            }
        }
        match self.poll_oldest(cx) {
            Poll::Pending if self.task.is_none() => Poll::Ready(Err(disconnected())),
            polled => polled,
        }
    }

    /// Forwards the events that have arrived, then polls the oldest request.
    fn poll_oldest(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Reply>> {
        while self.forwarders.poll_next_unpin(cx) == Poll::Ready(Some(())) {}
        let Some(oldest) = self.calls.front_mut() else { return Poll::Pending };
        ready!(Pin::new(&mut *oldest).poll(cx));
        let result = Pin::new(oldest).take_output();
        self.calls.pop_front();
        let is_connected = self.task.is_some();
        let (step, error) = match result {
            Some(Ok((reply, forwarder))) => {
                if is_connected {
                    self.forwarders.extend(forwarder);
                }
                return Poll::Ready(Ok(reply));
            }
            Some(Err(zk::MultiWriteError::OperationFailed { index, source })) => (Some(index), source),
            Some(Err(zk::MultiWriteError::RequestFailed { source })) => (None, source),
            None => return Poll::Ready(Err(disconnected())),
        };
        let failure = failure(&error);
        // The crate fails all requests in flight with the error that broke the connection. Even a
        // refusal then proves nothing about a single one.
        if !is_connected && step.is_none() && failure.kind != FailureKind::Ended {
            return Poll::Ready(Err(io::Error::other(failure.to_string())));
        }
        Poll::Ready(Ok(Reply::Failed(MultiFailure { step, failure })))
    }
}

/// Collects the tasks that the crate spawns.
#[derive(Default)]
struct TaskCatcher(Mutex<Vec<Task>>);

impl Spawn for TaskCatcher {
    fn spawn(&self, task: Task) {
        lock(&self.0).push(task);
    }
}

/// Awaits `connecting`, and returns the client together with the task that it has spawned.
async fn catch_task(
    connecting: impl Future<Output = Result<zk::Client, zk::Error>>,
) -> Result<(zk::Client, BoxFuture<'static, ()>), ConnectError> {
    let catcher = TaskCatcher::default();
    let mut connecting = pin!(connecting);
    let client = poll_fn(|cx| {
        let _scope = spawns_core::enter(&catcher);
        match catch_unwind(AssertUnwindSafe(|| connecting.as_mut().poll(cx))) {
            Ok(polled) => polled.map_err(|error| connect_error(&error)),
            Err(_panic) => Poll::Ready(Err(panicked().into())),
        }
    });
    let client = client.await?;
    let tasks = std::mem::take(&mut *lock(&catcher.0));
    let Ok([task]) = <[Task; 1]>::try_from(tasks) else {
        return Err(ConnectError::unreachable("zookeeper-client did not spawn exactly one task"));
    };
    Ok((client, Box::into_pin(task.future)))
}

/// Makes one request. It queues the request before it first waits.
async fn call(
    client: Arc<zk::Client>,
    request: Request,
    access: Access,
) -> Result<Answered, zk::MultiWriteError> {
    let reply = match request {
        Request::Multi(steps) => multi(&client, &steps, access).await?,
        Request::Create { path, data, mode } => {
            let (_, sequence) = client.create(&path, &data, &options(mode, access)).await?;
            Reply::Path(if mode == CreateMode::EphemeralSequential {
                format!("{path}{sequence}")
            } else {
                path
            })
        }
        Request::Set { path, data, version } => {
            Reply::Stat(stat(client.set_data(&path, &data, Some(version)).await?))
        }
        Request::Delete(path) => client.delete(&path, None).await.map(|()| Reply::Done)?,
        Request::Get(path) => {
            client.get_data(&path).await.map(|(data, status)| Reply::Node(node(data, status)))?
        }
        Request::Children(path) => {
            let (names, status) = client.get_children(&path).await?;
            Reply::Children(Children { names, changed: stat(status).children_changed })
        }
        Request::Read { paths, directory } => read(&client, &paths, directory.as_deref()).await?,
        Request::WatchData(path, listener) => {
            let (data, status, watcher) = client.get_and_watch_data(&path).await?;
            return Ok((Reply::Node(node(data, status)), Some(Box::pin(forward_once(watcher, listener)))));
        }
        Request::WatchExistence(path, listener) => {
            let (status, watcher) = client.check_and_watch_stat(&path).await?;
            let reply =
                status.map_or_else(|| Failure::refused(code::NO_NODE).into(), |it| Reply::Stat(stat(it)));
            return Ok((reply, Some(Box::pin(forward_once(watcher, listener)))));
        }
        Request::WatchTree(path, listener) => {
            let watcher = client.watch(&path, zk::AddWatchMode::PersistentRecursive).await?;
            return Ok((Reply::Done, Some(Box::pin(forward_all(watcher, listener)))));
        }
        Request::Ephemerals => Reply::Paths(client.list_ephemerals("/").await?),
        Request::Sync(path) => client.sync(&path).await.map(|()| Reply::Done)?,
        Request::Permissions(path) => {
            Reply::Schemes(client.get_acl(&path).await?.0.iter().map(|it| it.scheme().to_owned()).collect())
        }
        Request::Permit { .. } => {
            Failure::new(FailureKind::Incompatible, "only the default transport changes permissions").into()
        }
    };
    Ok((reply, None))
}

async fn multi(client: &zk::Client, steps: &[Step], access: Access) -> Result<Reply, zk::MultiWriteError> {
    let mut writer = client.new_multi_writer();
    for step in steps {
        match step {
            Step::Check { path, version } => writer.add_check_version(path, version.unwrap_or(-1)),
            Step::Create { path, data, mode } => writer.add_create(path, data, &options(*mode, access)),
            Step::Set { path, data, version } => writer.add_set_data(path, data, *version),
            Step::Delete { path } => writer.add_delete(path, None),
        }?;
    }
    let results = writer.commit().await?.into_iter().map(|result| match result {
        zk::MultiWriteResult::SetData { stat: status } => Some(stat(status)),
        _ => None,
    });
    Ok(Reply::Applied(results.collect()))
}

async fn read(client: &zk::Client, paths: &[String], directory: Option<&str>) -> Result<Reply, zk::Error> {
    let mut reader = client.new_multi_reader();
    paths.iter().try_for_each(|path| reader.add_get_data(path))?;
    directory.into_iter().try_for_each(|path| reader.add_get_children(path))?;
    let results = reader.commit().await?;
    if results.len() != paths.len() + usize::from(directory.is_some()) {
        return Ok(Failure::incomplete().into());
    }
    let mut reading = Reading::default();
    for (index, result) in results.into_iter().enumerate() {
        let is_node = index < paths.len();
        match result {
            zk::MultiReadResult::Data { data, stat } if is_node => reading.nodes.push(Some(node(data, stat))),
            zk::MultiReadResult::Children { children } if !is_node => reading.children = children,
            zk::MultiReadResult::Error { err: zk::Error::NoNode } => {
                reading.nodes.extend(is_node.then_some(None))
            }
            zk::MultiReadResult::Error { err } => return Err(err),
            _ => return Ok(Failure::incomplete().into()),
        }
    }
    Ok(Reply::Reading(reading))
}

/// Passes one event on. Dropping the watcher removes the server's watch.
async fn forward_once(watcher: zk::OneshotWatcher, mut listener: oneshot::Sender<EventKind>) {
    let kind = tokio::select! {
        biased;
        event = watcher.changed() => event_kind(&event),
        () = listener.closed() => None,
    };
    if let Some(kind) = kind {
        listener.send(kind).ok();
    }
}

async fn forward_all(
    mut watcher: zk::PersistentWatcher,
    listener: mpsc::UnboundedSender<(EventKind, String)>,
) {
    loop {
        let event = tokio::select! {
            biased;
            event = watcher.changed() => event,
            () = listener.closed() => return,
        };
        if let Some(kind) = event_kind(&event) {
            listener.send((kind, event.path)).ok();
        }
    }
}

fn event_kind(event: &zk::WatchedEvent) -> Option<EventKind> {
    match event.event_type {
        zk::EventType::NodeCreated => Some(EventKind::Created),
        zk::EventType::NodeDeleted => Some(EventKind::Deleted),
        zk::EventType::NodeDataChanged => Some(EventKind::Written),
        zk::EventType::NodeChildrenChanged | zk::EventType::Session => None,
    }
}

fn options(mode: CreateMode, access: Access) -> zk::CreateOptions<'static> {
    let mode = match mode {
        CreateMode::Persistent => zk::CreateMode::Persistent,
        CreateMode::Ephemeral => zk::CreateMode::Ephemeral,
        CreateMode::EphemeralSequential => zk::CreateMode::EphemeralSequential,
        CreateMode::Container => zk::CreateMode::Container,
    };
    mode.with_acls(match access {
        Access::Open => zk::Acls::anyone_all(),
        Access::Creator => zk::Acls::creator_all(),
    })
}

fn node(data: Vec<u8>, status: zk::Stat) -> Node {
    Node { data: data.into(), stat: stat(status) }
}

fn stat(status: zk::Stat) -> Stat {
    Stat {
        created: transaction(status.czxid),
        modified: transaction(status.mzxid),
        modified_at: status.mtime,
        version: status.version,
        owner: status.ephemeral_owner,
        children: status.num_children,
        children_changed: transaction(status.pzxid),
    }
}

/// Turns an error of the crate back into the server's code, so that both transports judge it alike.
fn failure(error: &zk::Error) -> Failure {
    Failure::refused(match error {
        zk::Error::MarshallingError => -5,
        zk::Error::Unimplemented => -6,
        zk::Error::BadArguments(_) => -8,
        zk::Error::NoNode => code::NO_NODE,
        zk::Error::NoAuth => -102,
        zk::Error::BadVersion => -103,
        zk::Error::NoChildrenForEphemerals => -108,
        zk::Error::NodeExists => -110,
        zk::Error::NotEmpty => -111,
        zk::Error::SessionExpired => code::SESSION_EXPIRED,
        zk::Error::InvalidAcl => -114,
        zk::Error::AuthFailed => code::LOGIN_FAILED,
        zk::Error::SessionMoved => -118,
        zk::Error::NotReadOnly => -119,
        zk::Error::ReconfigDisabled => -123,
        zk::Error::QuotaExceeded => -125,
        zk::Error::Throttled => -127,
        zk::Error::UnexpectedErrorCode(code) => *code,
        other => return Failure::new(FailureKind::Unknown, other),
    })
}

fn connect_error(error: &zk::Error) -> ConnectError {
    match error {
        // While it connects, the crate reports this only if the server said so.
        zk::Error::SessionExpired => ConnectError::SessionOver,
        // The crate has one error for a wrong login and for a missing one.
        zk::Error::AuthFailed => ConnectError::Failed(failure(error).advise(
            "check the user and its password, or the principal, and which `auth` the servers require",
        )),
        // The crate logs the cause, and returns only this.
        zk::Error::NoHosts => ConnectError::unreachable(
            "the connection or its handshake failed (the log target zookeeper_client has the cause)",
        ),
        other => ConnectError::unreachable(other),
    }
}

fn disconnected() -> io::Error {
    io::Error::other("zookeeper-client lost the connection")
}

fn panicked() -> io::Error {
    io::Error::other("zookeeper-client panicked; is the server a ZooKeeper?")
}

/// Reads the files of TLS for the crate.
pub(crate) fn load_tls(files: &TlsFiles, operation: &'static str) -> Result<zk::TlsOptions, Error> {
    ha_core::tls::ensure_default_provider(operation)?;
    let unusable = |path: &Path, error: &dyn std::fmt::Display| {
        Error::new(ErrorKind::InvalidInput, operation).because(format_args!("{}: {error}", path.display()))
    };
    let read = |path: &Path| {
        File::open(path)
            .and_then(|file| setting::read_text(file, usize::MAX))
            .map_err(|error| unusable(path, &error))
    };
    let mut options = zk::TlsOptions::new();
    if let Some(ca) = &files.ca {
        options = options.with_pem_ca(&read(ca)?).map_err(|error| unusable(ca, &error))?;
    }
    if let Some(certificate) = &files.certificate
        && let Some(key) = &files.key
    {
        let identified = options.with_pem_identity(&read(certificate)?, &read(key)?);
        options = identified.map_err(|error| unusable(certificate, &error))?;
    }
    Ok(options)
}
