//! The task that keeps one ZooKeeper session, on any transport.
//!
//! ```text
//! Connection ──commands──▶ ┌─────────────────────────┐ ──requests──▶
//!                          │ in flight, oldest first │                Transport
//! callers ◀──replies────── └─────────────────────────┘ ◀──replies────
//! ```
//!
//! The task pipelines requests, and the server answers them in order. When the connection breaks,
//! the requests in flight are in doubt. Requests that were not sent fail at once, so that none
//! overtakes the proof of life on the next connection.
//!
//! The task runs until a server says that the session is over. When the handle is dropped, the task
//! asks a server to close the session.

use std::collections::VecDeque;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::sleep;

use super::servers::{ConnectError, Handshake, Server, Servers, Settings, Transport};
use super::watches::Scope;
use super::{Connection, Reply, Request};
use crate::error::{Failure, FailureKind};
use ha_core::log;

/// How many requests may be in flight, and how many bytes of them. A renewal waits behind no more.
const IN_FLIGHT_MAX: usize = 512;
const IN_FLIGHT_BYTES_MAX: usize = 1024 * 1024;

/// The pauses between two rounds over all servers.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Whether a session has a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Connected,
    Disconnected,
    /// A server has said that the session is over.
    Ended,
}

/// The state of a session's connection.
#[derive(Clone, Debug)]
pub(crate) struct State {
    pub(crate) status: Status,
    /// Grows with every change of the status.
    pub(crate) epoch: u64,
    /// The ttl that the servers grant. Each new connection negotiates it again.
    pub(crate) granted: Duration,
    /// The server of the latest connection.
    pub(crate) server: Server,
    /// Why the latest attempt to connect failed.
    pub(crate) last_failure: Option<Failure>,
}

/// Follows the state of a connection, without keeping the session open.
#[derive(Clone, Debug)]
pub(crate) struct StateChanges(watch::Receiver<State>);

impl StateChanges {
    pub(super) fn current(&self) -> State {
        self.0.borrow().clone()
    }

    /// Waits for a change that it has not returned yet, and returns the latest state.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    pub(crate) async fn next(&mut self) -> State {
        match self.0.changed().await {
            Ok(()) => self.0.borrow_and_update().clone(),
            // The end was returned already, or the runtime has shut down.
            Err(_closed) => std::future::pending().await,
        }
    }

    /// Waits until a server has said that the session is over.
    pub(crate) async fn ended(&mut self) {
        if self.0.wait_for(|state| state.status == Status::Ended).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// What a handle or a watcher tells the task.
#[derive(Debug)]
pub(super) enum Command {
    Call(Call),
    /// The listener of a watch has gone.
    Unwatch(Scope, String),
}

/// A request, and the caller that waits for its reply.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) request: Request,
    pub(super) caller: oneshot::Sender<Reply>,
}

impl Command {
    fn refuse(self, failure: &Failure) {
        if let Self::Call(call) = self {
            // The caller may have stopped waiting.
            call.caller.send(failure.clone().into()).ok();
        }
    }
}

/// Begins a session on the transport `T`, and starts its task.
pub(super) async fn open<T: Transport>(
    settings: &Arc<Settings>,
    ttl: Duration,
    patience: Duration,
) -> Result<Connection, Failure> {
    let servers = Servers::new(settings);
    let mut handshake = Handshake { ttl, resume: None, is_closing: false };
    let (transport, server) = match servers.connect::<T>(&handshake, Some(patience)).await {
        Ok(connected) => connected,
        Err(ConnectError::Failed(failure)) => return Err(failure),
        Err(ConnectError::SessionOver) => return Err(Failure::ended()),
    };
    let granted = transport.granted();
    // Later handshakes ask for at least the first grant, so that the ttl does not shrink by itself.
    handshake.ttl = ttl.max(granted);
    let (urgent, urgent_queue) = mpsc::unbounded_channel();
    let (usual, usual_queue) = mpsc::unbounded_channel();
    let (state, changes) = watch::channel(State {
        status: Status::Connected,
        epoch: 1,
        granted,
        server: server.clone(),
        last_failure: None,
    });
    let connection = Connection {
        urgent,
        usual,
        changes: StateChanges(changes),
        session: transport.session(),
        settings: Arc::clone(settings),
    };
    let queues = Queues { urgent: urgent_queue, usual: usual_queue, is_abandoned: false };
    tokio::spawn(SessionTask { servers, handshake, queues, state }.run(transport, server));
    Ok(connection)
}

struct SessionTask<T: Transport> {
    servers: Servers,
    handshake: Handshake<T::Credentials>,
    queues: Queues,
    state: watch::Sender<State>,
}

impl<T: Transport> SessionTask<T> {
    /// Keeps the session, beginning on this connection, until a server says that it is over.
    async fn run(mut self, mut transport: T, mut server: Server) {
        loop {
            let mut in_flight = InFlight::default();
            let closed = self.serve(&mut transport, &mut in_flight).await;
            self.handshake.resume = Some(transport.credentials());
            drop(transport);
            let error = match closed {
                Ok(true) => break,
                // The next handshake shows whether the session is closed.
                Ok(false) => {
                    self.servers.prefer(&server);
                    io::Error::other("the session is being closed")
                }
                Err(error) => {
                    self.servers.avoid(&server);
                    error
                }
            };
            log::debug!(server = %server.address, %error, "the connection broke");
            self.publish(Status::Disconnected, None);
            // The callers hear of it after the change of the state, so that they can see that
            // change.
            in_flight
                .fail(&Failure::new(FailureKind::Unknown, format_args!("the connection broke: {error}")));
            let Some(next) = self.reconnect().await else { break };
            (transport, server) = next;
            self.publish(Status::Connected, Some((transport.granted(), server.clone())));
        }
        self.publish(Status::Ended, None);
        for queue in [&mut self.queues.urgent, &mut self.queues.usual] {
            queue.close();
            while let Some(command) = queue.recv().await {
                command.refuse(&Failure::ended());
            }
        }
    }

    fn publish(&self, status: Status, connected: Option<(Duration, Server)>) {
        self.state.send_modify(|state| {
            state.status = status;
            state.epoch += 1;
            if let Some(connected) = connected {
                (state.granted, state.server) = connected;
            }
            state.last_failure = None;
        });
    }

    /// Serves calls until the connection breaks or the handle is dropped. Then it closes the
    /// session, and returns whether the server has confirmed that.
    async fn serve(&mut self, transport: &mut T, in_flight: &mut InFlight) -> io::Result<bool> {
        let queues = &mut self.queues;
        loop {
            // The commands that wait now go out in one write.
            while let Some(command) = queues.try_next(in_flight.has_room()) {
                in_flight.start(command, transport);
            }
            if queues.is_abandoned {
                return transport.close().await;
            }
            tokio::select! {
                biased;
                reply = transport.receive() => in_flight.finish(reply?),
                command = queues.next(in_flight.has_room()) => {
                    command.into_iter().for_each(|command| in_flight.start(command, transport));
                }
            }
        }
    }

    /// Finds a server that resumes the session; `None` if a server says that the session is over.
    async fn reconnect(&mut self) -> Option<(T, Server)> {
        let mut pause = PAUSE_MIN;
        let mut failure = Failure::new(FailureKind::NotSent, "the connection broke");
        if self.handshake.is_closing {
            // A server that keeps refusing to close the session must not be asked in a tight loop.
            sleep(pause).await;
        }
        loop {
            self.handshake.is_closing = self.queues.is_abandoned;
            let connecting = self.servers.connect(&self.handshake, None);
            let latest = match self.queues.refuse_while(&failure, connecting).await {
                Ok(connected) => return Some(connected),
                Err(ConnectError::SessionOver) => return None,
                Err(ConnectError::Failed(latest)) => latest,
            };
            let is_refused = latest.kind == FailureKind::Denied;
            failure = self.servers.settings().of_refused_login(latest);
            log::debug!(%failure, "no server has accepted the session yet");
            self.state.send_if_modified(|state| {
                state.last_failure = Some(failure.clone());
                false
            });
            // Each attempt that gets as far as the login keeps the session alive. A client that
            // cannot log in can end its session only by leaving it alone.
            let is_locked_out = self.queues.is_abandoned && is_refused;
            let wait = if is_locked_out { self.state.borrow().granted * 2 } else { pause };
            self.queues.refuse_while(&failure, sleep(wait)).await;
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }
}

/// The commands that wait for the task.
struct Queues {
    /// Renewals. They are sent even if too many requests are in flight.
    urgent: mpsc::UnboundedReceiver<Command>,
    usual: mpsc::UnboundedReceiver<Command>,
    /// The handle was dropped, and all its commands were taken.
    is_abandoned: bool,
}

impl Queues {
    /// A command that can be sent now.
    fn try_next(&mut self, has_room: bool) -> Option<Command> {
        if let Ok(command) = self.urgent.try_recv() {
            return Some(command);
        }
        let next = has_room.then(|| self.usual.try_recv())?;
        self.is_abandoned = matches!(next, Err(mpsc::error::TryRecvError::Disconnected));
        next.ok()
    }

    /// Waits for a command that can be sent; `None` once the handle is dropped.
    async fn next(&mut self, has_room: bool) -> Option<Command> {
        tokio::select! {
            biased;
            Some(command) = self.urgent.recv() => Some(command),
            command = self.usual.recv(), if has_room => {
                self.is_abandoned = command.is_none();
                command
            }
            else => std::future::pending().await,
        }
    }

    /// Awaits `future`, and fails the calls that come meanwhile.
    async fn refuse_while<T>(&mut self, failure: &Failure, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        loop {
            tokio::select! {
                biased;
                done = &mut future => return done,
                command = self.next(true), if !self.is_abandoned => {
                    command.into_iter().for_each(|command| command.refuse(failure));
                }
            }
        }
    }
}

/// The calls that were sent on one connection and have no reply yet, oldest first.
#[derive(Default)]
struct InFlight {
    /// The callers, each with the size of its request.
    callers: VecDeque<(oneshot::Sender<Reply>, usize)>,
    bytes: usize,
}

impl InFlight {
    fn has_room(&self) -> bool {
        self.callers.len() < IN_FLIGHT_MAX && self.bytes < IN_FLIGHT_BYTES_MAX
    }

    fn start(&mut self, command: Command, transport: &mut impl Transport) {
        match command {
            // The caller dropped its future, which takes the request back.
            Command::Call(call) if call.caller.is_closed() => {}
            Command::Call(Call { request, caller }) => {
                let bytes = request.bytes();
                self.callers.push_back((caller, bytes));
                self.bytes += bytes;
                transport.send(request);
            }
            Command::Unwatch(scope, path) => transport.unwatch(scope, &path),
        }
    }

    fn finish(&mut self, reply: Reply) {
        if let Some((caller, bytes)) = self.callers.pop_front() {
            self.bytes -= bytes;
            caller.send(reply).ok();
        }
    }

    fn fail(mut self, failure: &Failure) {
        while !self.callers.is_empty() {
            self.finish(failure.clone().into());
        }
    }
}
