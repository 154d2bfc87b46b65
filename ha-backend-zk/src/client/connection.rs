//! The handle of a session: the requests that this backend makes.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};

use super::jute::{Answer, Request};
use super::servers::{Access, Refusal, Servers, Settings, Ticket};
use super::session::{Order, Orders, Question, Session, State, Status, Wanted};
use super::watches::{Listener, NodeWatcher, TreeWatcher};
use super::{Children, CreateMode, Failure, FailureKind, MultiFailure, Node, Reading, Stat, Step};

/// The kinds of requests.
const CREATE: i32 = 1;
const DELETE: i32 = 2;
const EXISTS: i32 = 3;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const SET_ACL: i32 = 7;
const GET_CHILDREN: i32 = 8;
const SYNC: i32 = 9;
const GET_CHILDREN_WITH_STAT: i32 = 12;
const CHECK: i32 = 13;
const MULTI: i32 = 14;
const CREATE_CONTAINER: i32 = 19;
const MULTI_READ: i32 = 22;
const GET_EPHEMERALS: i32 = 103;
const ADD_WATCH: i32 = 106;
/// What stands in place of a kind where a step was refused, and behind the last one.
const NONE: i32 = -1;

/// In any version.
const ANY: i32 = -1;
/// A watch of a node and all below it, which goes on after a change.
const RECURSIVE: i32 = 1;
/// To read, write, create, delete and administer.
const EVERYTHING: i32 = 31;

/// A session of the servers. Once this is dropped, with all futures of its methods, the session is
/// closed in the background.
///
/// A method puts its request into the queue when its future is polled first, and requests are done
/// in that order. A future that is dropped before its request was sent takes it back.
pub(crate) struct Connection {
    /// Ahead of all that waits to be sent.
    urgent: mpsc::UnboundedSender<Order>,
    orders: mpsc::UnboundedSender<Order>,
    state: watch::Receiver<State>,
    session: i64,
    access: Access,
}

impl Connection {
    /// Begins a session with this ttl. Tries each address of each server once, for as long as
    /// `patience` lasts.
    pub(crate) async fn open(
        settings: &Arc<Settings>,
        ttl: Duration,
        patience: Duration,
    ) -> Result<Self, Failure> {
        let servers = Servers::new(settings);
        let mut ticket = Ticket::new(ttl);
        let line = match Box::pin(servers.connect(&mut ticket, Some(patience))).await {
            Ok(line) => line,
            Err(Refusal::Failed(failure)) => return Err(failure),
            Err(Refusal::Over) => {
                return Err(Failure::new(FailureKind::Refused, "the session did not begin"));
            }
        };
        let (urgent, urgent_orders) = mpsc::unbounded_channel();
        let (orders, usual_orders) = mpsc::unbounded_channel();
        let now = State { status: Status::Connected, epoch: 1, granted: line.granted, last_failure: None };
        let (state, seen) = watch::channel(now);
        let connection =
            Self { urgent, orders, state: seen, session: ticket.session, access: settings.access };
        let orders = Orders { urgent: urgent_orders, usual: usual_orders, is_over: false };
        let session = Session { settings: Arc::clone(settings), servers, ticket, orders, state };
        tokio::spawn(session.keep(line));
        Ok(connection)
    }

    /// The id of the session.
    pub(crate) fn session(&self) -> i64 {
        self.session
    }

    /// The connection as it is now.
    pub(crate) fn state(&self) -> State {
        self.state.borrow().clone()
    }

    /// All changes of the connection since the session began, also once this is dropped.
    pub(crate) fn changes(&self) -> StateChanges {
        StateChanges(self.state.clone())
    }

    async fn ask(&self, request: Request) -> Result<Answer, Failure> {
        self.order(&self.orders, request, None).await
    }

    async fn order(
        &self,
        lane: &mpsc::UnboundedSender<Order>,
        request: Request,
        watch: Option<Wanted>,
    ) -> Result<Answer, Failure> {
        let over = || Failure::new(FailureKind::Ended, "the session is over");
        let (answer, answered) = oneshot::channel();
        lane.send(Order::Ask(Question { request, watch, answer })).map_err(|_closed| over())?;
        answered.await.map_err(|_gone| over())?
    }

    /// All of `steps`, or none. What a step left is told for the steps that set data.
    pub(crate) async fn multi(&self, steps: &[Step]) -> Result<Vec<Option<Stat>>, MultiFailure> {
        let answer = self.order(&self.orders, self.transaction(steps), None).await;
        results(answer.map_err(MultiFailure::of_all)?, steps.len())
    }

    /// The same, ahead of all that waits to be sent.
    pub(crate) async fn multi_urgently(&self, steps: &[Step]) -> Result<Vec<Option<Stat>>, MultiFailure> {
        let answer = self.order(&self.urgent, self.transaction(steps), None).await;
        results(answer.map_err(MultiFailure::of_all)?, steps.len())
    }

    fn transaction(&self, steps: &[Step]) -> Request {
        let head = |request: Request, kind: i32| request.int(kind).flag(false).int(NONE);
        let steps = steps.iter().fold(Request::new(MULTI), |request, step| match step {
            Step::Check { path, version } => head(request, CHECK).text(path).int(version.unwrap_or(ANY)),
            Step::Create { path, data, mode } => {
                self.creation(head(request, mode.creation()), path, data, *mode)
            }
            Step::Set { path, data, version } => {
                head(request, SET_DATA).text(path).bytes(data).int(version.unwrap_or(ANY))
            }
            Step::Delete { path } => head(request, DELETE).text(path).int(ANY),
        });
        end(steps)
    }

    fn creation(&self, request: Request, path: &str, data: &[u8], mode: CreateMode) -> Request {
        let (scheme, id) = match self.access {
            Access::Open => ("world", "anyone"),
            Access::Creator => ("auth", ""),
        };
        permissions(request.text(path).bytes(data), EVERYTHING, scheme, id).int(mode.flags())
    }

    /// Creates a node, and returns its path.
    pub(crate) async fn create(&self, path: &str, data: &[u8], mode: CreateMode) -> Result<String, Failure> {
        let request = self.creation(Request::new(mode.creation()), path, data, mode);
        Ok(self.ask(request).await?.text()?)
    }

    /// Replaces the data of a node that is in this version.
    pub(crate) async fn set(&self, path: &str, data: &[u8], version: i32) -> Result<Stat, Failure> {
        let request = Request::new(SET_DATA).text(path).bytes(data).int(version);
        Ok(self.ask(request).await?.stat()?)
    }

    /// Deletes a node, in any version.
    pub(crate) async fn delete(&self, path: &str) -> Result<(), Failure> {
        self.ask(Request::new(DELETE).text(path).int(ANY)).await.map(drop)
    }

    /// Reads a node.
    pub(crate) async fn get(&self, path: &str) -> Result<Option<Node>, Failure> {
        let answer = self.ask(Request::new(GET_DATA).text(path).flag(false)).await;
        present(answer)?.map(node).transpose()
    }

    /// The names of the children; `None` if there is no such node.
    pub(crate) async fn children(&self, path: &str) -> Result<Option<Children>, Failure> {
        let answer = self.ask(Request::new(GET_CHILDREN_WITH_STAT).text(path).flag(false)).await;
        let Some(mut answer) = present(answer)? else { return Ok(None) };
        Ok(Some(Children { names: answer.texts()?, changed: answer.stat()?.children_changed }))
    }

    /// Reads nodes, and the names of the children of `directory` if one is given, at one instant.
    pub(crate) async fn read(&self, paths: &[String], directory: Option<&str>) -> Result<Reading, Failure> {
        let nodes = paths.iter().map(|path| (GET_DATA, path.as_str()));
        let all = nodes.chain(directory.map(|path| (GET_CHILDREN, path)));
        let request = all.fold(Request::new(MULTI_READ), |request, (kind, path)| {
            request.int(kind).flag(false).int(NONE).text(path).flag(false)
        });
        let mut answer = self.ask(end(request)).await?;
        let mut reading = Reading::default();
        for _ in paths {
            reading.nodes.push(part(&mut answer, GET_DATA)?.then(|| node_of(&mut answer)).transpose()?);
        }
        if directory.is_some() && part(&mut answer, GET_CHILDREN)? {
            reading.children = answer.texts()?;
        }
        Ok(reading)
    }

    /// Watches a node, which need not exist, and reads it: in one flight if it does.
    pub(crate) async fn watch_node(&self, path: &str) -> Result<(Option<Node>, NodeWatcher), Failure> {
        let watcher = |change, created| NodeWatcher::new(change, self.orders.downgrade(), path, created);
        // A watch that comes with data needs a node.
        let (read, change) = self.watch_by(GET_DATA, path).await;
        if let Some(answer) = present(read)? {
            let node = node(answer)?;
            let created = node.stat.created;
            return Ok((Some(node), watcher(change, Some(created))));
        }
        let ((watched, change), node) = tokio::join!(biased; self.watch_by(EXISTS, path), self.get(path));
        let created = present(watched)?.map(|mut answer| answer.stat()).transpose()?.map(|stat| stat.created);
        let watcher = watcher(change, created);
        Ok((node?, watcher))
    }

    async fn watch_by(&self, kind: i32, path: &str) -> (Result<Answer, Failure>, oneshot::Receiver<i32>) {
        let (listener, change) = oneshot::channel();
        let is_for_absent = kind == EXISTS;
        let wanted = Wanted { path: path.to_owned(), listener: Listener::Node(listener), is_for_absent };
        let request = Request::new(kind).text(path).flag(true);
        (self.order(&self.orders, request, Some(wanted)).await, change)
    }

    /// Watches a node and all below it.
    pub(crate) async fn watch_tree(&self, path: &str) -> Result<TreeWatcher, Failure> {
        let (listener, changes) = mpsc::unbounded_channel();
        let wanted =
            Wanted { path: path.to_owned(), listener: Listener::Tree(listener), is_for_absent: false };
        let request = Request::new(ADD_WATCH).text(path).int(RECURSIVE);
        match self.order(&self.orders, request, Some(wanted)).await {
            Ok(_) => Ok(TreeWatcher::new(changes, self.orders.downgrade(), path)),
            Err(failure) if failure.kind == FailureKind::Incompatible => Err(failure.advise(
                "it has to watch nodes with all below them: that takes ZooKeeper 3.6 or later, and servers \
                 without zookeeper.watchManagerName=…WatchManagerOptimized",
            )),
            Err(failure) => Err(failure),
        }
    }

    /// The paths of all nodes that go with the session.
    pub(crate) async fn owned(&self) -> Result<Vec<String>, Failure> {
        Ok(self.ask(Request::new(GET_EPHEMERALS).text("/")).await?.texts()?)
    }

    /// Lets the server that it is connected to catch up with the leader, as that understands it.
    pub(crate) async fn sync(&self, path: &str) -> Result<(), Failure> {
        self.ask(Request::new(SYNC).text(path)).await.map(drop)
    }

    /// Lets everybody do this with a node, and nothing else.
    pub(crate) async fn permit(&self, path: &str, rights: i32) -> Result<(), Failure> {
        let request = permissions(Request::new(SET_ACL).text(path), rights, "world", "anyone").int(ANY);
        self.ask(request).await.map(drop)
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection")
            .field("session", &format_args!("{:016x}", self.session))
            .finish_non_exhaustive()
    }
}

impl CreateMode {
    /// The kind of request that creates such a node.
    fn creation(self) -> i32 {
        if self == Self::Container { CREATE_CONTAINER } else { CREATE }
    }

    fn flags(self) -> i32 {
        match self {
            Self::Persistent => 0,
            Self::Ephemeral => 1,
            Self::EphemeralSequential => 3,
            Self::Container => 4,
        }
    }
}

/// The changes of a connection, without keeping the session open.
#[derive(Clone, Debug)]
pub(crate) struct StateChanges(watch::Receiver<State>);

impl StateChanges {
    /// Waits for a change that was not told yet, and tells the latest one.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub(crate) async fn next(&mut self) -> State {
        match self.0.changed().await {
            Ok(()) => self.0.borrow_and_update().clone(),
            // The end was told, or the runtime has ended.
            Err(_) => std::future::pending().await,
        }
    }

    /// Waits until a server has said that the session is over.
    pub(crate) async fn ended(&mut self) {
        if self.0.wait_for(|state| state.status == Status::Ended).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// The only permissions of a node.
fn permissions(request: Request, rights: i32, scheme: &str, id: &str) -> Request {
    request.int(1).int(rights).text(scheme).text(id)
}

/// Behind the last step.
fn end(request: Request) -> Request {
    request.int(NONE).flag(true).int(NONE)
}

/// The answer, unless it says that there is no such node.
fn present(answer: Result<Answer, Failure>) -> Result<Option<Answer>, Failure> {
    match answer {
        Err(failure) if failure.kind == FailureKind::NoNode => Ok(None),
        answer => answer.map(Some),
    }
}

fn node(mut answer: Answer) -> Result<Node, Failure> {
    node_of(&mut answer)
}

fn node_of(answer: &mut Answer) -> Result<Node, Failure> {
    Ok(Node { data: answer.bytes()?, stat: answer.stat()? })
}

/// Begins a part of an answer to several readings; `false` if there is no such node.
fn part(answer: &mut Answer, expected: i32) -> Result<bool, Failure> {
    let (kind, is_end, _code) = (answer.int()?, answer.flag()?, answer.int()?);
    match kind {
        kind if kind == expected => Ok(true),
        NONE if !is_end => {
            let failure = Failure::refused(answer.int()?);
            if failure.kind == FailureKind::NoNode { Ok(false) } else { Err(failure) }
        }
        _ => Err(incomplete()),
    }
}

/// What so many steps left.
fn results(mut answer: Answer, steps: usize) -> Result<Vec<Option<Stat>>, MultiFailure> {
    let mut left = Vec::with_capacity(steps);
    let mut is_refused = false;
    for index in 0..steps {
        match result(&mut answer).map_err(MultiFailure::of_all)? {
            Done::Left(stat) => left.push(stat),
            // The steps before the one that was refused have no error of their own.
            Done::Refused(0) => is_refused = true,
            Done::Refused(code) => {
                return Err(MultiFailure { step: Some(index), failure: Failure::refused(code) });
            }
        }
    }
    if is_refused { Err(MultiFailure::of_all(incomplete())) } else { Ok(left) }
}

/// What became of a step.
enum Done {
    Left(Option<Stat>),
    Refused(i32),
}

fn result(answer: &mut Answer) -> Result<Done, Failure> {
    let (kind, is_end, _code) = (answer.int()?, answer.flag()?, answer.int()?);
    Ok(match kind {
        NONE if !is_end => Done::Refused(answer.int()?),
        CREATE => {
            answer.text()?;
            Done::Left(None)
        }
        CREATE_CONTAINER => {
            answer.text()?;
            answer.stat()?;
            Done::Left(None)
        }
        SET_DATA => Done::Left(Some(answer.stat()?)),
        CHECK | DELETE => Done::Left(None),
        _ => return Err(incomplete()),
    })
}

fn incomplete() -> Failure {
    Failure::new(FailureKind::Unknown, "the answer is incomplete")
}
