//! A client for ZooKeeper, with the requests that this backend needs.
//!
//! | module | job |
//! |---|---|
//! | this one | the handle of a session, and the types of requests and replies |
//! | [`session`] | the task that queues requests, reconnects, and learns of the end |
//! | [`servers`] | the order of servers, and the [`Transport`](servers::Transport) |
//! | [`watches`] | the listeners of watches |
//! | [`own`] | the default transport, which speaks the protocol itself |
//! | `login` | the logins, and passwords that change |
//! | `leash`, `kerberos` | the transport on the crate `zookeeper-client`, and its further login |
//!
//! A request ends with a reply or a [`Failure`]. The failure says what it proves: nothing was sent,
//! the server refused, or the request may have been applied.

#[cfg(feature = "kerberos")]
mod kerberos;
#[cfg(feature = "zookeeper-client")]
mod leash;
mod login;
mod own;
mod servers;
mod session;
#[cfg(test)]
mod tests;
mod watches;

use std::fmt;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

pub(crate) use login::Login;
pub(crate) use own::{RemoteClose, ask, close_remote_session};
pub(crate) use servers::{Access, CONFIGURE_TLS, Server, Settings, TransportKind};
pub(crate) use session::{State, StateChanges, Status};
pub(crate) use watches::{EventKind, NodeEvent, NodeWatcher, TreeWatcher};

use crate::error::{Failure, FailureKind, MultiFailure};
use session::{Call, Command};

/// The handle of a ZooKeeper session. When it is dropped, the session is closed in the background.
///
/// A method queues its request when its future is first polled, and the server applies requests in
/// that order. Dropping a future takes its request back, unless the request was sent already.
pub(crate) struct Connection {
    /// The queue that overtakes the other one.
    urgent: mpsc::UnboundedSender<Command>,
    usual: mpsc::UnboundedSender<Command>,
    changes: StateChanges,
    session: i64,
    settings: Arc<Settings>,
}

impl Connection {
    /// Begins a session with this ttl. Tries each address of each server once, within `patience`.
    pub(crate) async fn open(
        settings: &Arc<Settings>,
        ttl: Duration,
        patience: Duration,
    ) -> Result<Self, Failure> {
        match settings.transport {
            TransportKind::Own => Box::pin(session::open::<own::OwnTransport>(settings, ttl, patience)).await,
            #[cfg(feature = "zookeeper-client")]
            TransportKind::ZookeeperClient => {
                leash::refuse_after_fork()?;
                Box::pin(session::open::<leash::Leash>(settings, ttl, patience)).await
            }
        }
    }

    /// The id of the session.
    pub(crate) fn session(&self) -> i64 {
        self.session
    }

    /// The present state of the connection.
    pub(crate) fn state(&self) -> State {
        self.changes.current()
    }

    /// The changes of the connection since the session began. They outlive this handle.
    pub(crate) fn changes(&self) -> StateChanges {
        self.changes.clone()
    }

    /// Applies all of `steps`, or none. Returns the new status of each node that a step has set.
    pub(crate) async fn multi(&self, steps: impl Into<Vec<Step>>) -> Result<Vec<Option<Stat>>, MultiFailure> {
        self.transact(&self.usual, steps.into()).await
    }

    /// Like [`multi`](Self::multi), in this `queue`.
    pub(crate) async fn multi_in(
        &self,
        queue: Queue,
        steps: &[Step],
    ) -> Result<Vec<Option<Stat>>, MultiFailure> {
        self.transact(if queue == Queue::Urgent { &self.urgent } else { &self.usual }, steps.to_vec()).await
    }

    /// Creates a node, and returns its path.
    pub(crate) async fn create(&self, path: &str, data: &[u8], mode: CreateMode) -> Result<String, Failure> {
        let request = Request::Create { path: path.to_owned(), data: data.to_vec(), mode };
        let Reply::Path(path) = self.call(request).await? else { return Err(Failure::incomplete()) };
        Ok(path)
    }

    /// Creates those of `nodes` that are missing, in one round trip. Each may be the parent of the
    /// next one.
    ///
    /// Only the last node counts. An ancestor may exist although we have no right to create it, and
    /// a server reports the missing right first.
    pub(crate) async fn create_missing(&self, nodes: &[(&str, &[u8], CreateMode)]) -> Result<(), Failure> {
        let creations: Vec<_> =
            nodes.iter().map(|(path, data, mode)| self.create(path, data, *mode)).collect();
        let mut first_failure = None;
        let mut is_last_there = true;
        for created in pipeline(creations).await {
            let failure = created.err().filter(|failure| failure.kind != FailureKind::Exists);
            is_last_there = failure.is_none();
            first_failure = first_failure.or(failure);
        }
        if is_last_there { Ok(()) } else { first_failure.map_or(Ok(()), Err) }
    }

    /// Replaces the data of a node that is in this version.
    pub(crate) async fn set(&self, path: &str, data: &[u8], version: i32) -> Result<Stat, Failure> {
        let request = Request::Set { path: path.to_owned(), data: data.to_vec(), version };
        let Reply::Stat(stat) = self.call(request).await? else { return Err(Failure::incomplete()) };
        Ok(stat)
    }

    /// Deletes a node, in any version.
    pub(crate) async fn delete(&self, path: &str) -> Result<(), Failure> {
        self.call(Request::Delete(path.to_owned())).await.map(drop)
    }

    /// Reads a node.
    pub(crate) async fn get(&self, path: &str) -> Result<Option<Node>, Failure> {
        match self.call_if_present(Request::Get(path.to_owned())).await? {
            Some(Reply::Node(node)) => Ok(Some(node)),
            other => absent(other),
        }
    }

    /// The names of the children; `None` if there is no such node.
    pub(crate) async fn children(&self, path: &str) -> Result<Option<Children>, Failure> {
        match self.call_if_present(Request::Children(path.to_owned())).await? {
            Some(Reply::Children(children)) => Ok(Some(children)),
            other => absent(other),
        }
    }

    /// Whether a client without a login may read or change a node. One that does not exist is not open.
    pub(crate) async fn is_open(&self, path: &str) -> Result<bool, Failure> {
        match self.call_if_present(Request::Permissions(path.to_owned())).await? {
            Some(Reply::Schemes(schemes)) => Ok(schemes.iter().any(|scheme| scheme == "world")),
            other => absent::<()>(other).map(|_| false),
        }
    }

    /// Reads nodes, and the names of the children of `directory`, at one instant.
    pub(crate) async fn read(&self, paths: Vec<String>, directory: Option<&str>) -> Result<Reading, Failure> {
        let count = paths.len();
        match self.call(Request::Read { paths, directory: directory.map(str::to_owned) }).await? {
            Reply::Reading(reading) if reading.nodes.len() == count => Ok(reading),
            _ => Err(Failure::incomplete()),
        }
    }

    /// Watches a node, which need not exist, and reads it. That takes one round trip if it exists.
    pub(crate) async fn watch_node(&self, path: &str) -> Result<(Option<Node>, NodeWatcher), Failure> {
        let watcher = |event, created| NodeWatcher::new(event, self.usual.downgrade(), path, created);
        // The server sets a watch with a read only if the node exists.
        let (listener, event) = oneshot::channel();
        let read = self.call_if_present(Request::WatchData(path.to_owned(), listener)).await?;
        if let Some(Reply::Node(node)) = read {
            let watcher = watcher(event, Some(node.stat.created));
            return Ok((Some(node), watcher));
        }
        let (listener, event) = oneshot::channel();
        let watching = self.call_if_present(Request::WatchExistence(path.to_owned(), listener));
        let (watched, node) = tokio::join!(biased; watching, self.get(path));
        let created = match watched? {
            Some(Reply::Stat(stat)) => Some(stat.created),
            other => absent(other)?,
        };
        let watcher = watcher(event, created);
        Ok((node?, watcher))
    }

    /// Watches a node and all nodes below it.
    pub(crate) async fn watch_tree(&self, path: &str) -> Result<TreeWatcher, Failure> {
        let (listener, paths) = mpsc::unbounded_channel();
        match self.call(Request::WatchTree(path.to_owned(), listener)).await {
            Ok(_) => Ok(TreeWatcher::new(paths, self.usual.downgrade(), path)),
            Err(failure) if failure.kind == FailureKind::Incompatible => Err(failure.advise(
                "the backend needs recursive watches: run ZooKeeper 3.6 or later, and without \
                 zookeeper.watchManagerName=…WatchManagerOptimized",
            )),
            Err(failure) => Err(failure),
        }
    }

    /// The paths of all ephemeral nodes of the session.
    pub(crate) async fn ephemerals(&self) -> Result<Vec<String>, Failure> {
        let Reply::Paths(paths) = self.call(Request::Ephemerals).await? else {
            return Err(Failure::incomplete());
        };
        Ok(paths)
    }

    /// Lets the connected server catch up with the server that it takes for the leader.
    pub(crate) async fn sync(&self, path: &str) -> Result<(), Failure> {
        self.call(Request::Sync(path.to_owned())).await.map(drop)
    }

    /// Gives every client these rights on a node, and no others.
    pub(crate) async fn permit(&self, path: &str, rights: i32) -> Result<(), Failure> {
        self.call(Request::Permit { path: path.to_owned(), rights }).await.map(drop)
    }

    async fn call(&self, request: Request) -> Result<Reply, Failure> {
        match self.submit(&self.usual, request).await {
            Reply::Failed(failed) => Err(failed.failure),
            reply => Ok(reply),
        }
    }

    /// Returns `None` if the server says that there is no such node.
    async fn call_if_present(&self, request: Request) -> Result<Option<Reply>, Failure> {
        match self.call(request).await {
            Err(failure) if failure.kind == FailureKind::NoNode => Ok(None),
            reply => reply.map(Some),
        }
    }

    async fn submit(&self, queue: &mpsc::UnboundedSender<Command>, request: Request) -> Reply {
        let (caller, reply) = oneshot::channel();
        // A closed queue drops the call, and with it the sender.
        queue.send(Command::Call(Call { request, caller })).ok();
        match reply.await.unwrap_or_else(|_dropped| Failure::ended().into()) {
            Reply::Failed(MultiFailure { step, failure }) if failure.kind == FailureKind::Denied => {
                Reply::Failed(MultiFailure {
                    step,
                    failure: Box::pin(self.settings.of_request(failure)).await,
                })
            }
            reply => reply,
        }
    }

    async fn transact(
        &self,
        queue: &mpsc::UnboundedSender<Command>,
        steps: Vec<Step>,
    ) -> Result<Vec<Option<Stat>>, MultiFailure> {
        let count = steps.len();
        match self.submit(queue, Request::Multi(steps)).await {
            Reply::Applied(results) if results.len() == count => Ok(results),
            Reply::Failed(failed) => Err(failed),
            _ => Err(Failure::incomplete().into()),
        }
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection")
            .field("session", &format_args!("{:016x}", self.session))
            .finish_non_exhaustive()
    }
}

/// Where a request waits until it is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Queue {
    Usual,
    /// Ahead of all usual requests.
    Urgent,
}

/// The result of a read that did not get the reply of an existing node.
fn absent<T>(reply: Option<Reply>) -> Result<Option<T>, Failure> {
    reply.map_or(Ok(None), |_| Err(Failure::incomplete()))
}

/// What a transport sends. The methods of [`Connection`] explain each request.
#[derive(Debug)]
enum Request {
    Multi(Vec<Step>),
    Create {
        path: String,
        data: Vec<u8>,
        mode: CreateMode,
    },
    Set {
        path: String,
        data: Vec<u8>,
        version: i32,
    },
    Delete(String),
    Get(String),
    Children(String),
    Read {
        paths: Vec<String>,
        directory: Option<String>,
    },
    /// Reads a node, and watches it if it exists.
    WatchData(String, oneshot::Sender<EventKind>),
    /// Reads the status of a node, and watches it even if it does not exist.
    WatchExistence(String, oneshot::Sender<EventKind>),
    WatchTree(String, mpsc::UnboundedSender<(EventKind, String)>),
    Ephemerals,
    Sync(String),
    Permissions(String),
    Permit {
        path: String,
        rights: i32,
    },
}

impl Request {
    /// About how many bytes it takes on the wire.
    fn bytes(&self) -> usize {
        match self {
            Self::Multi(steps) => steps.iter().map(Step::bytes).sum(),
            Self::Create { path, data, .. } | Self::Set { path, data, .. } => path.len() + data.len(),
            Self::Read { paths, .. } => paths.iter().map(String::len).sum(),
            Self::Delete(path)
            | Self::Get(path)
            | Self::Children(path)
            | Self::WatchData(path, _)
            | Self::WatchExistence(path, _)
            | Self::WatchTree(path, _)
            | Self::Sync(path)
            | Self::Permissions(path)
            | Self::Permit { path, .. } => path.len(),
            Self::Ephemerals => 0,
        }
    }
}

/// What became of a [`Request`].
#[derive(Debug)]
enum Reply {
    Done,
    /// The results of a transaction, one for each step.
    Applied(Vec<Option<Stat>>),
    Path(String),
    Paths(Vec<String>),
    /// The schemes of those who have rights on a node.
    Schemes(Vec<String>),
    Stat(Stat),
    Node(Node),
    Children(Children),
    Reading(Reading),
    Failed(MultiFailure),
}

impl From<Failure> for Reply {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure.into())
    }
}

/// What the server knows of a node beside its data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stat {
    /// The transaction that created it.
    pub(crate) created: u64,
    /// The transaction that wrote its data last.
    pub(crate) modified: u64,
    /// The leader's wall clock at that transaction, in milliseconds since 1970.
    pub(crate) modified_at: i64,
    /// Begins at 0 with each incarnation.
    pub(crate) version: i32,
    /// The session that the node vanishes with, or 0.
    pub(crate) owner: i64,
    /// How many children it has.
    pub(crate) children: i32,
    /// The transaction that last created or deleted a child.
    pub(crate) children_changed: u64,
}

/// The number of a transaction. A server sends a negative one where it does not know it.
fn transaction(zxid: i64) -> u64 {
    u64::try_from(zxid).unwrap_or(0)
}

/// A node, as it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) data: Bytes,
    pub(crate) stat: Stat,
}

/// The names of the children of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Children {
    pub(crate) names: Vec<String>,
    /// The transaction that last created or deleted a child.
    pub(crate) changed: u64,
}

/// What was read at one instant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reading {
    /// One for each path of the request, in order.
    pub(crate) nodes: Vec<Option<Node>>,
    /// The names of the children of the directory, in any order.
    pub(crate) children: Vec<String>,
}

/// How long a node lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CreateMode {
    Persistent,
    /// As long as the session.
    Ephemeral,
    /// As long as the session. The server appends a growing number to its name.
    EphemeralSequential,
    /// Until it is empty again.
    Container,
}

/// A step of a transaction. A version of `None` matches any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Check { path: String, version: Option<i32> },
    Create { path: String, data: Vec<u8>, mode: CreateMode },
    Set { path: String, data: Vec<u8>, version: Option<i32> },
    Delete { path: String },
}

impl Step {
    /// About how many bytes of a request it takes.
    pub(crate) fn bytes(&self) -> usize {
        /// Lengths, numbers and the list of permissions.
        const OVERHEAD: usize = 64;
        let own = match self {
            Self::Check { path, .. } | Self::Delete { path } => path.len(),
            Self::Create { path, data, .. } | Self::Set { path, data, .. } => path.len() + data.len(),
        };
        own + OVERHEAD
    }
}

/// Awaits all `requests`. It polls them in order from the start, so they are sent in that order.
pub(crate) async fn pipeline<F: Future>(requests: impl IntoIterator<Item = F>) -> Vec<F::Output> {
    let mut all: Vec<_> = requests.into_iter().map(|request| (Box::pin(request), None)).collect();
    std::future::poll_fn(|cx| {
        for (request, result) in all.iter_mut().filter(|(_, result)| result.is_none()) {
            if let Poll::Ready(done) = request.as_mut().poll(cx) {
                *result = Some(done);
            }
        }
        if all.iter().all(|(_, result)| result.is_some()) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    all.into_iter().filter_map(|(_, result)| result).collect()
}
