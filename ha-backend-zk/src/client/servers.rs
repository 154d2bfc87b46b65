//! Finding a server that takes the session, on any transport.

use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use ha_core::Error;
use ha_core::backend::Resolver;
use ha_core::tls::{TlsClient, TlsFiles};
use tokio::time::{Instant, timeout};

use super::login::{Login, Rotation};
use super::watches::Scope;
use super::{Reply, Request};
use crate::error::{Failure, FailureKind};

pub(crate) const CONFIGURE_TLS: &str = "configure TLS for zookeeper";
const SASL_ADVICE: &str = "check the user and its password; from 3.9.6 on, a server also refuses DIGEST-MD5 \
    unless it runs with -Dzookeeper.fips-mode=false";

/// One connection on which one server has taken the session.
///
/// A transport never reconnects and never repeats a request. Dropping it drops the connection, and
/// leaves the session open.
pub(super) trait Transport: Sized + Send + 'static {
    /// What resumes the session on another connection.
    type Credentials: Send + Sync;

    /// Connects to `server`, begins or resumes the session, and logs in. The caller limits the
    /// time.
    fn connect(
        settings: &Settings,
        server: &Server,
        handshake: &Handshake<Self::Credentials>,
    ) -> impl Future<Output = Result<Self, ConnectError>> + Send;

    /// The id of the session.
    fn session(&self) -> i64;

    /// The ttl that this server has granted.
    fn granted(&self) -> Duration;

    /// The credentials for the next connection.
    fn credentials(&self) -> Self::Credentials;

    /// Queues a request. It goes out while [`receive`](Self::receive) is polled.
    fn send(&mut self, request: Request);

    /// A listener has gone. The transport removes the server's watch if no other one is left.
    fn unwatch(&mut self, scope: Scope, path: &str);

    /// Drives the connection until the oldest request has its reply. Listeners get each event
    /// before this returns a reply that the server sent after it.
    ///
    /// # Errors
    /// Why the connection is broken, such as a silent server.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    fn receive(&mut self) -> impl Future<Output = io::Result<Reply>> + Send;

    /// Asks the server to close the session. Returns whether the server is known to have done so.
    fn close(&mut self) -> impl Future<Output = io::Result<bool>> + Send;
}

/// Which [`Transport`] a session uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TransportKind {
    Own,
    #[cfg(feature = "zookeeper-client")]
    ZookeeperClient,
}

/// Who may access the nodes that we create.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// Every client.
    Open,
    /// The clients that log in as we do.
    Creator,
}

/// How to connect.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    /// Each is `host:port`.
    pub(crate) servers: Vec<String>,
    pub(crate) resolver: Resolver,
    /// The one address to use, whatever the names lead to.
    pub(crate) address: Option<SocketAddr>,
    pub(crate) tls_files: Option<TlsFiles>,
    pub(crate) tls: Option<TlsClient>,
    /// The same files as in `tls`, in the form of `zookeeper-client`.
    #[cfg(feature = "zookeeper-client")]
    pub(crate) leash_tls: Option<zookeeper_client::TlsOptions>,
    pub(crate) login: Login,
    /// Set if the login has a password.
    pub(crate) rotation: Option<Rotation>,
    pub(crate) access: Access,
    /// After which silence a connection is given up.
    pub(crate) silence: Duration,
    pub(crate) transport: TransportKind,
}

impl Settings {
    /// Anonymous connections without TLS, on the default transport.
    pub(crate) fn new(servers: Vec<String>, silence: Duration) -> Self {
        Self {
            servers,
            resolver: Resolver::default(),
            address: None,
            tls_files: None,
            tls: None,
            #[cfg(feature = "zookeeper-client")]
            leash_tls: None,
            login: Login::Anonymous,
            rotation: None,
            access: Access::Open,
            silence,
            transport: TransportKind::Own,
        }
    }

    /// The same settings for one address of one server.
    pub(crate) fn only(&self, server: &Server) -> Self {
        Self { servers: vec![server.name.clone()], address: Some(server.address), ..self.clone() }
    }

    /// Reads the files of TLS.
    pub(crate) fn with_current_tls(&self) -> Result<Self, Error> {
        let Some(files) = &self.tls_files else { return Ok(self.clone()) };
        Ok(Self {
            #[cfg(feature = "zookeeper-client")]
            leash_tls: (self.transport == TransportKind::ZookeeperClient)
                .then(|| super::leash::load_tls(files, CONFIGURE_TLS))
                .transpose()?,
            tls: Some(files.load(CONFIGURE_TLS)?),
            ..self.clone()
        })
    }

    /// Returns the addresses of the server `name`, which is `host:port`.
    pub(crate) async fn resolve(&self, name: &str, limit: Duration) -> Result<Vec<Server>, Failure> {
        if let Some(address) = self.address {
            return Ok(vec![Server { name: name.to_owned(), address }]);
        }
        let port = name.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
        let port = port.ok_or_else(|| not_sent(name, "it has no valid port"))?;
        let found = self.resolver.resolve(host_of(name), port, limit).await;
        let addresses = found.map_err(|error| Failure::new(FailureKind::NotSent, error))?;
        Ok(addresses.into_iter().map(|address| Server { name: name.to_owned(), address }).collect())
    }

    /// The longest silence for a session with this ttl. It leaves time for a second server.
    pub(super) fn silence_of(&self, ttl: Duration) -> Duration {
        self.silence.min(ttl * 2 / 5)
    }
}

/// What a client asks of a server when it connects.
pub(super) struct Handshake<Credentials> {
    /// The server may grant more, or less.
    pub(super) ttl: Duration,
    /// `None` begins a new session.
    pub(super) resume: Option<Credentials>,
    /// The client only wants to close the session. It reads nothing, so a lagging server will do.
    pub(super) is_closing: bool,
}

/// One address of a server.
#[derive(Clone, Debug)]
pub(crate) struct Server {
    /// `host:port`, as it was configured.
    pub(super) name: String,
    pub(super) address: SocketAddr,
}

/// The host in `host:port`.
pub(super) fn host_of(server: &str) -> &str {
    server.rsplit_once(':').map_or(server, |(host, _)| host)
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, address } = self;
        if *name == address.to_string() { f.write_str(name) } else { write!(f, "{name} ({address})") }
    }
}

/// Why there is no connection.
#[derive(Debug)]
pub(super) enum ConnectError {
    /// A server said that the session is over.
    SessionOver,
    Failed(Failure),
}

impl ConnectError {
    /// The server was not reached, or did not speak the protocol.
    pub(super) fn unreachable(reason: impl fmt::Display) -> Self {
        Self::Failed(Failure::new(FailureKind::NotSent, reason))
    }
}

impl From<io::Error> for ConnectError {
    fn from(error: io::Error) -> Self {
        Self::unreachable(error)
    }
}

/// The servers of an ensemble, in the order in which they are tried.
pub(super) struct Servers {
    settings: Arc<Settings>,
    names: Vec<String>,
    /// The address that is tried last.
    avoided: Option<SocketAddr>,
}

impl Servers {
    /// Shuffles the servers, so that the processes of a platform spread over them.
    pub(super) fn new(settings: &Arc<Settings>) -> Self {
        let mut names = settings.servers.clone();
        let random = RandomState::new();
        names.sort_by_cached_key(|name| random.hash_one(name));
        Self { settings: Arc::clone(settings), names, avoided: None }
    }

    pub(super) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Tries `server` last from now on.
    pub(super) fn avoid(&mut self, server: &Server) {
        self.avoided = Some(server.address);
    }

    /// Tries `server` first from now on.
    pub(super) fn prefer(&mut self, server: &Server) {
        self.avoided = None;
        self.names.sort_by_key(|name| *name != server.name);
    }

    /// Tries each address of each server once. Each attempt may take as long as a silence, and all
    /// of them together as long as `patience`.
    pub(super) async fn connect<T: Transport>(
        &self,
        handshake: &Handshake<T::Credentials>,
        patience: Option<Duration>,
    ) -> Result<(T, Server), ConnectError> {
        let settings = &self.settings.for_next_login().await;
        let connected = self.try_each(settings, handshake, patience).await;
        connected.inspect(|_| settings.logged_in())
    }

    async fn try_each<T: Transport>(
        &self,
        settings: &Settings,
        handshake: &Handshake<T::Credentials>,
        patience: Option<Duration>,
    ) -> Result<(T, Server), ConnectError> {
        let give_up = patience.map(|patience| Instant::now() + patience);
        let silence = self.settings.silence_of(handshake.ttl);
        let limit = || give_up.map_or(silence, |give_up| silence.min(give_up - Instant::now()));
        let mut failures = Vec::new();
        let mut last = Vec::new();
        for name in &self.names {
            let servers = settings.resolve(name, limit()).await.unwrap_or_else(|failure| {
                failures.push(failure);
                Vec::new()
            });
            for server in servers {
                if Some(server.address) == self.avoided {
                    last.push(server);
                    continue;
                }
                match Self::attempt(settings, &server, handshake, limit()).await {
                    Err(ConnectError::Failed(failure)) => failures.push(failure),
                    decided => return decided.map(|transport| (transport, server)),
                }
            }
        }
        for server in last {
            match Self::attempt(settings, &server, handshake, limit()).await {
                Err(ConnectError::Failed(failure)) => failures.push(failure),
                decided => return decided.map(|transport| (transport, server)),
            }
        }
        Err(ConnectError::Failed(summary(failures)))
    }

    /// Tries one address. A failure names it, and is either `Denied` or `NotSent`.
    async fn attempt<T: Transport>(
        settings: &Settings,
        server: &Server,
        handshake: &Handshake<T::Credentials>,
        limit: Duration,
    ) -> Result<T, ConnectError> {
        let failure = match timeout(limit, Box::pin(T::connect(settings, server, handshake))).await {
            Ok(Err(ConnectError::Failed(failure))) if failure.kind == FailureKind::Denied => {
                match &settings.login {
                    Login::Digest(user, _) => failure.at(&format!("as {user:?} at {server}")),
                    Login::Sasl(user, _) => {
                        failure.at(&format!("as {user:?} at {server}")).advise(SASL_ADVICE)
                    }
                    Login::Anonymous => failure.at(&format!("at {server}")),
                    #[cfg(feature = "kerberos")]
                    Login::Kerberos { .. } => failure.at(&format!("by Kerberos at {server}")),
                }
            }
            Ok(Err(ConnectError::Failed(failure))) => not_sent(server, failure),
            Ok(Err(ConnectError::SessionOver)) if handshake.resume.is_none() => {
                not_sent(server, "the server does not start a session")
            }
            Ok(decided) => return decided,
            Err(_elapsed) if limit.is_zero() => not_sent(server, "no time was left to try it"),
            Err(_elapsed) => not_sent(server, format_args!("no answer in {limit:?}")),
        };
        Err(ConnectError::Failed(failure))
    }
}

fn not_sent(server: impl fmt::Display, reason: impl fmt::Display) -> Failure {
    Failure::new(FailureKind::NotSent, format_args!("{server}: {reason}"))
}

/// The failure to report when no server took the session. A refused login says the most.
fn summary(failures: Vec<Failure>) -> Failure {
    /// How many servers the message names.
    const NAMED_MAX: usize = 5;
    if let Some(refusal) = failures.iter().find(|failure| failure.kind != FailureKind::NotSent) {
        return refusal.clone();
    }
    if failures.is_empty() {
        return Failure::new(FailureKind::NotSent, "the names of the servers have no address");
    }
    let texts: Vec<String> = failures.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    Failure::new(FailureKind::NotSent, texts.join(", "))
}
