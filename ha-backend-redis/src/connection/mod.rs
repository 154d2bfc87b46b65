//! One connection to a server, on the crate `redis`.
//!
//! The crate encodes commands, parses replies and pairs the two. It gets our own stream, behind a
//! [`Guard`], and our task polls its driver. Any fault ends the connection for good: the fate of
//! the commands on it is unknown, so it is never used again.
//!
//! The crate's `ConnectionManager` and `Script` are not used, since they reconnect or resend
//! unasked.

mod guard;
#[cfg(test)]
pub(crate) mod tests;

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::{LookUpMark, Resolver};
use ha_core::runtime::{BoxFuture, Runtime, within};
use ha_core::tls::TlsClient;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Cmd, RedisConnectionInfo, RedisWrite as _, Value};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::unconstrained;
use tokio_util::sync::CancellationToken;

use crate::config::{Address, RedisConfig, RedisTls};
use crate::error::{Failure, FailureKind};
use guard::Guard;

/// So large that a command never waits to be queued. The queue takes memory only as it fills.
const QUEUE_MAX: usize = 1 << 28;

/// A connection that many tasks share. Commands go out in the order of the calls.
#[derive(Debug)]
pub(crate) struct Connection {
    queue: MultiplexedConnection,
    /// Why the guard ended the connection, if it did.
    cause: Arc<OnceLock<Failure>>,
    broken: CancellationToken,
}

impl Connection {
    /// Serves `stream` with a task of `runtime` until `broken` is cancelled.
    pub(crate) fn start(stream: Box<dyn Duplex>, runtime: &dyn Runtime, broken: CancellationToken) -> Self {
        let (connection, driver) = Self::new(stream, broken);
        runtime.spawn("redis-connection", driver);
        connection
    }

    /// The connection, and the future that reads and writes for it.
    fn new(stream: Box<dyn Duplex>, broken: CancellationToken) -> (Self, BoxFuture<'static, ()>) {
        let cause = Arc::default();
        // The crate sends no greeting. The backend logs in by itself, in one round trip.
        let info = RedisConnectionInfo::default().set_skip_set_lib_name();
        // The crate's timeout needs a runtime on the calling thread, and leaves the connection
        // open.
        let config =
            AsyncConnectionConfig::new().set_response_timeout(None).set_pipeline_buffer_size(QUEUE_MAX);
        let stream = Guard::new(stream, Arc::clone(&cause));
        let setup = pin!(MultiplexedConnection::new_with_config(&info, stream, config));
        let Poll::Ready(Ok((queue, driver))) = setup.poll(&mut Context::from_waker(Waker::noop())) else {
            unreachable!("without a greeting, the setup of a connection neither waits nor fails");
        };
        // The driver owns the socket and the queue, so nothing is written once it is dropped. The
        // connection also counts as broken if the runtime drops the task.
        let cut = broken.clone();
        let on_drop = broken.clone().drop_guard();
        let task = async move {
            let _on_drop = on_drop;
            tokio::select! {
                biased;
                () = cut.cancelled() => {}
                () = driver => {}
            }
        };
        (Self { queue, cause, broken }, Box::pin(task))
    }

    /// Queues `command` now, behind all earlier ones. The calling thread needs no runtime.
    ///
    /// An error reply becomes a failure. If the future is dropped, the command may not be sent.
    pub(crate) fn send(&self, command: Cmd) -> impl Future<Output = Result<Value, Failure>> + Send + use<> {
        let reply = self.request(command);
        async move {
            match reply.await? {
                Value::ServerError(error) => Err(Failure::of_reply(&match error.details() {
                    Some(details) => format!("{} {details}", error.code()),
                    None => error.code().to_owned(),
                })),
                value => Ok(value),
            }
        }
    }

    /// Queues `command` now, and ignores its reply.
    pub(crate) fn send_and_forget(&self, mut command: Cmd) {
        command.set_no_response(true);
        drop(self.request(command));
    }

    /// Whether the connection has ended.
    pub(crate) fn is_broken(&self) -> bool {
        self.broken.is_cancelled()
    }

    /// Ends the connection. Queued commands are not written, and outstanding replies never come.
    pub(crate) fn break_off(&self) {
        self.broken.cancel();
    }

    fn request(&self, command: Cmd) -> impl Future<Output = Result<Value, Failure>> + Send + use<> {
        let mut queue = self.queue.clone();
        let cause = Arc::clone(&self.cause);
        // The crate queues a command at the first poll. Tokio's budget could put that off, and let
        // a `WAIT` overtake its script.
        let mut reply = Box::pin(unconstrained(async move { queue.send_packed_command(&command).await }));
        let first = (!self.is_broken()).then(|| reply.as_mut().poll(&mut Context::from_waker(Waker::noop())));
        async move {
            let ended =
                |text| cause.get().cloned().unwrap_or_else(|| Failure::new(FailureKind::Unknown, text));
            let reply = match first {
                None => return Err(ended("the connection had ended").before_any_request()),
                Some(Poll::Ready(reply)) => reply,
                Some(Poll::Pending) => reply.await,
            };
            // Each error of the crate leaves the command in doubt. Its text may quote the server,
            // and so a password.
            reply.map_err(|_unshown| ended("the connection ended without a readable answer"))
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.broken.cancel();
    }
}

/// The command that consists of `parts`.
pub(crate) fn command(parts: &[&[u8]]) -> Cmd {
    let mut command = Cmd::with_capacity(parts.len(), parts.iter().map(|part| part.len()).sum());
    parts.iter().for_each(|part| command.write_arg(part));
    command
}

/// A stream that reads and writes: TCP, TLS, or a Unix socket.
pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// TCP keepalive begins after this silence, and repeats after each pause. Routers and load
/// balancers forget a connection that is silent for minutes, and the next request would be lost on
/// it.
const SILENCE: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_secs(10);

/// How long a check of a name waits for its look-up. That is enough for two name servers that are down.
pub(crate) const LOOK_UP_MAX: Duration = Duration::from_secs(12);

/// Opens connections as a configuration says.
#[derive(Clone, Debug)]
pub(crate) struct Dialer {
    pub(crate) config: Arc<RedisConfig>,
    pub(crate) runtime: Arc<dyn Runtime>,
    pub(crate) resolver: Resolver,
}

impl Dialer {
    /// Reads the files for TLS again, since certificates are renewed while a session lives.
    pub(crate) fn security(&self) -> Result<Option<TlsClient>, Failure> {
        // The files may be half renewed, so the failure is transient.
        let failed = |error: Error| Failure::new(FailureKind::NotSent, error);
        self.config.tls.as_ref().map(RedisTls::load).transpose().map_err(failed)
    }

    /// Returns the way to `address`. If look-ups are slow or fail, it is the last one that was found.
    pub(crate) async fn route<'a>(&self, address: &'a Address) -> Result<Route<'a>, Failure> {
        let Address::Tcp { host, port } = address else { return Ok(Route::new(address, Vec::new())) };
        // This ends before any limit of a caller, so that the error names the look-up.
        let found = self.resolver.resolve(host, *port, self.config.timeout * 2 / 5).await;
        Ok(Route::new(address, found.map_err(|error| Failure::of_look_up(&error))?))
    }

    /// Returns the way to `address`, by a look-up that has begun after `mark`.
    pub(crate) async fn route_since<'a>(
        &self,
        mark: LookUpMark,
        address: &'a Address,
    ) -> Result<Route<'a>, Failure> {
        let Address::Tcp { host, port } = address else { return Ok(Route::new(address, Vec::new())) };
        let found = self.resolver.resolve_since(mark, host, *port, LOOK_UP_MAX).await;
        Ok(Route::new(address, found.map_err(|error| Failure::of_look_up(&error))?))
    }

    /// Opens a connection and sends nothing on it. It ends when `broken` is cancelled.
    pub(crate) async fn dial(
        &self,
        route: &Route<'_>,
        security: Option<&TlsClient>,
        broken: CancellationToken,
    ) -> Result<Connection, Failure> {
        self.refuse_unrelated(route.address)?;
        let stream =
            self.in_time(route.address, self.config.timeout, Box::pin(route.connect(security))).await?;
        Ok(Connection::start(stream, &*self.runtime, broken))
    }

    /// Opens a connection by `route`, without a time limit.
    pub(crate) async fn dial_by(
        &self,
        route: &Route<'_>,
        security: Option<&TlsClient>,
    ) -> Result<Connection, Failure> {
        self.refuse_unrelated(route.address)?;
        let stream = Box::pin(route.connect(security)).await?;
        Ok(Connection::start(stream, &*self.runtime, CancellationToken::new()))
    }

    /// Keeps the password from a host that has merely been announced.
    fn refuse_unrelated(&self, address: &Address) -> Result<(), Failure> {
        match address {
            Address::Tcp { host, .. } if !self.config.is_proven_by_name(host) => {
                let text = format!("{address} was announced, but is outside the domain of the url's hosts");
                Err(Failure::new(FailureKind::NotSent, text).advising(
                    "if it belongs to the store, add it to the url, or set the option ca or domain",
                ))
            }
            _ => Ok(()),
        }
    }

    /// Gives `asking` up after `limit`. It must change nothing on the server.
    pub(crate) async fn in_time<T>(
        &self,
        address: &Address,
        limit: Duration,
        asking: impl Future<Output = Result<T, Failure>> + Send,
    ) -> Result<T, Failure> {
        within(&*self.runtime, limit, asking).await.unwrap_or_else(|| {
            Err(Failure::new(FailureKind::NotSent, format_args!("{address} does not answer in {limit:?}")))
        })
    }
}

/// The IP addresses of a name, in the order in which a connection tries them.
#[derive(Clone, Debug)]
pub(crate) struct Route<'a> {
    address: &'a Address,
    /// Empty for a Unix socket.
    resolved: Vec<SocketAddr>,
}

impl<'a> Route<'a> {
    fn new(address: &'a Address, resolved: Vec<SocketAddr>) -> Self {
        Self { address, resolved }
    }

    /// Each order that a new connection can take.
    pub(crate) fn orders(&self) -> Vec<Self> {
        (0..preferred(&self.resolved) as u64).map(|turn| self.clone().in_turn(turn)).collect()
    }

    /// The address that every new connection tries first, if there is only one such.
    pub(crate) fn only_address(&self) -> Option<SocketAddr> {
        (preferred(&self.resolved) == 1).then(|| self.resolved[0])
    }

    /// A name may lead to several servers, of which one is the primary. `turn` chooses the first to
    /// try.
    pub(crate) fn in_turn(mut self, turn: u64) -> Self {
        rotate(&mut self.resolved, turn);
        self
    }

    async fn connect(&self, security: Option<&TlsClient>) -> Result<Box<dyn Duplex>, Failure> {
        connect(self, security).await.map_err(|error| unreachable(self.address, &error))
    }
}

fn unreachable(address: &Address, error: &io::Error) -> Failure {
    Failure::of_system(format_args!("cannot connect to {address}: {error}"))
}

/// Connects, without a time limit of its own.
async fn connect(route: &Route<'_>, security: Option<&TlsClient>) -> io::Result<Box<dyn Duplex>> {
    let host = match route.address {
        #[cfg(unix)]
        Address::Socket(path) => return Ok(Box::new(tokio::net::UnixStream::connect(path).await?)),
        #[cfg(not(unix))]
        Address::Socket(_) => {
            let reason = "this system has no Unix sockets; name a host in the URL";
            return Err(io::Error::new(io::ErrorKind::Unsupported, reason));
        }
        Address::Tcp { host, .. } => host,
    };
    let stream = TcpStream::connect(&route.resolved[..]).await?;
    SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(SILENCE).with_interval(PAUSE))?;
    // A request is one packet; nothing is gained by waiting for more.
    stream.set_nodelay(true)?;
    match security {
        Some(tls) => Ok(Box::new(tls.connect(host, stream).await?)),
        None => Ok(Box::new(stream)),
    }
}

/// Puts the address first whose `turn` it is. The system sorts addresses by reachability, so its
/// preferred family stays in front.
fn rotate(addresses: &mut [SocketAddr], turn: u64) {
    let alike = preferred(addresses);
    let first = usize::try_from(turn % alike.max(1) as u64).unwrap_or(0);
    // Name servers change the order from one answer to the next.
    addresses[..alike].sort_unstable();
    addresses[..alike].rotate_left(first);
}

/// How many addresses at the front have the family that the system prefers.
fn preferred(addresses: &[SocketAddr]) -> usize {
    let is_v4 = addresses.first().is_some_and(SocketAddr::is_ipv4);
    addresses.iter().take_while(|address| address.is_ipv4() == is_v4).count()
}
