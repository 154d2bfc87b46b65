//! Connections to the primary: the logins that find it, TLS, and a time limit for each request.
//!
//! A connection has one request under way, and is dropped after any failure. A request is never
//! cancelled: the server would end its wait for a standby, and report success.

use std::collections::BTreeMap;
use std::fmt;
use std::future::{Future, poll_fn};
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use futures_util::future::join_all;
use ha_core::backend::{Question, Resolver, Restore, Search, lock};
use ha_core::log;
use ha_core::runtime::{Runtime, within};
use ha_core::{Error, ErrorKind, PasswordSource};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio_postgres::config::SslMode as Offer;
use tokio_postgres::error::Severity;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{AsyncMessage, Client, NoTls, Row, Statement};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::config::{Endpoint, PostgresConfig, SslMode};
use crate::error::{malformed, translate, translate_login};
use crate::methods::Guarded;
use crate::parameters::Password;
use crate::passfile;
use crate::primary::{Candidate, Identity, Primaries};
use crate::tls::{Handshake, NoProvider, Progress, Reloading};
use crate::wire::Argument;

const VERSION_MIN: i32 = 150_000;

/// A slower look-up serves a later attempt. This one fails first, so that its error names the step.
const LOOK_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// Begins a query that only reads, so that Pgpool-II does not send it to a standby. A call of a procedure
/// needs no hint.
pub(crate) const ON_PRIMARY: &str = "/*NO LOAD BALANCE*/";

/// What the sessions of one backend know about their servers.
#[derive(Debug)]
pub(crate) struct Servers {
    pub(crate) config: PostgresConfig,
    resolver: Resolver,
    pub(crate) search: Search,
    pub(crate) primaries: Primaries,
    /// Where the store is, once a session has found it.
    pub(crate) schema: OnceLock<String>,
    restore: Restore,
    has_warned: AtomicBool,
    /// Whether a server has accepted a password from `.pgpass`.
    has_used_passfile: AtomicBool,
}

/// Makes the connections of one session.
#[derive(Debug)]
pub(crate) struct Dialer {
    pub(crate) servers: Arc<Servers>,
    runtime: Arc<dyn Runtime>,
    tls: Option<Arc<Reloading>>,
}

/// A connection to a server that was writable when it was made.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) client: Client,
    pub(crate) signals: Arc<Signals>,
    pub(crate) server: Candidate,
    /// The servers of the URL that were read-only then.
    pub(crate) demoted: Vec<Demoted>,
    /// The address of another primary that accepted writes then.
    pub(crate) rival: Option<String>,
    /// Whether the server has said on this connection that it serves sessions.
    pub(crate) is_serving: AtomicBool,
    /// When the server was started. Two primaries can have the same identity.
    started: String,
    endpoint: Endpoint,
    /// The addresses of the client and of the server, for a connection by TCP.
    ends: Option<(SocketAddr, SocketAddr)>,
    /// Whether no pooler can be in between, and the settings of the calls are still to be applied.
    needs_settings: AtomicBool,
    /// The prepared calls by their text; `None` if calls are not prepared.
    prepared: Option<Mutex<BTreeMap<String, Statement>>>,
    runtime: Arc<dyn Runtime>,
    _close: DropGuard,
}

/// What a server says without being asked.
#[derive(Debug, Default)]
pub(crate) struct Signals {
    /// The server has warned that a commit did not wait for its standby.
    pub(crate) has_skipped_standby: AtomicBool,
    pub(crate) notification: Notify,
    pub(crate) closed: CancellationToken,
}

/// A read-only server.
#[derive(Debug)]
pub(crate) struct Demoted {
    /// As in [`Candidate`].
    pub(crate) address: String,
    /// The slot with which it follows a primary, or nothing.
    pub(crate) slot: String,
    /// Whether its own copy of the store still names it as the primary.
    pub(crate) knows_no_successor: bool,
}

/// What a server is, once it has accepted the login.
enum Found {
    Writable(Box<Connection>),
    ReadOnly(Demoted, Error),
}

/// One login to one server.
#[derive(Clone, Copy)]
struct Target<'a> {
    operation: &'static str,
    endpoint: &'a Endpoint,
    /// One of the addresses of a host; `None` for a Unix socket.
    address: Option<SocketAddr>,
    user: &'a str,
    password: Option<&'a Password>,
}

impl Servers {
    pub(crate) fn new(config: PostgresConfig) -> Self {
        Self {
            config,
            resolver: Resolver::default(),
            search: Search::default(),
            primaries: Primaries::default(),
            schema: OnceLock::default(),
            restore: Restore::default(),
            has_warned: AtomicBool::default(),
            has_used_passfile: AtomicBool::default(),
        }
    }

    /// Whether a refused login may only mean that the password and the server are changed one after
    /// the other.
    fn may_be_rotating(&self) -> bool {
        self.has_used_passfile.load(Ordering::Relaxed)
            || self.config.login.source.as_ref().is_some_and(PasswordSource::may_be_rotating)
    }

    /// Logs once what the user should know about the URL.
    fn warn_of_url(&self) {
        if self.has_warned.swap(true, Ordering::Relaxed) {
            return;
        }
        let is_near =
            |host: &str| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        let is_far =
            |endpoint: &Endpoint| matches!(endpoint, Endpoint::Tcp { address, .. } if !is_near(address));
        if !self.config.tls.is_chosen && self.config.endpoints.iter().any(is_far) {
            log::warn!("the identity of the PostgreSQL server is not verified; choose an sslmode in the url");
        }
        if !self.config.ignored.is_empty() {
            let options = self.config.ignored.join(", ");
            log::info!(options, "these options of the PostgreSQL url have no meaning here, and are ignored");
        }
        if !self.config.variables.is_empty() {
            let variables = self.config.variables.join(", ");
            log::info!(
                variables,
                "these variables complete the PostgreSQL url; all processes need the same database"
            );
        }
        if self.config.schema == "public" {
            log::warn!(
                "schema=public puts the tables of the store among your own, where a migration tool may drop \
                 them; if it has tables of yours and no store yet, the schema ha is used instead"
            );
        }
    }
}

impl Dialer {
    /// Notes whether the store is there. Returns whether it may be missing only until a dump is restored.
    pub(crate) fn awaits_restore(&self, has_store: bool) -> bool {
        let is_lost = !has_store && self.servers.schema.get().is_some();
        self.servers.restore.is_under_way(is_lost.then_some(Restore::INCOMPLETE), self.runtime.now())
    }

    /// Fails if the files of TLS cannot be used.
    pub(crate) fn new(servers: Arc<Servers>, runtime: Arc<dyn Runtime>) -> Result<Self, Error> {
        let PostgresConfig { tls, endpoints, .. } = &servers.config;
        let is_optional = matches!(tls.mode, SslMode::Allow | SslMode::Prefer);
        let is_plain = tls.mode == SslMode::Disable
            || (is_optional && !ha_core::tls::IS_AVAILABLE)
            || !endpoints.iter().any(Endpoint::is_tcp);
        let tls = (!is_plain).then(|| Reloading::new(tls)).transpose()?.map(Arc::new);
        servers.warn_of_url();
        Ok(Self { servers, runtime, tls })
    }

    pub(crate) fn config(&self) -> &PostgresConfig {
        &self.servers.config
    }

    pub(crate) fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.runtime
    }

    /// Connects to the primary.
    pub(crate) async fn dial(&self, operation: &'static str) -> Result<Connection, Error> {
        let mut writable = Vec::new();
        let mut demoted = Vec::new();
        let mut failures = Vec::new();
        for found in self.ask_servers(operation).await? {
            match found {
                Ok(Found::Writable(connection)) => writable.push(*connection),
                Ok(Found::ReadOnly(server, error)) => {
                    demoted.push(server);
                    failures.push(error);
                }
                Err(error) => failures.push(error),
            }
        }
        if writable.is_empty() {
            return Err(match summary(operation, failures) {
                // `Denied` would end the calls that wait, such as an election.
                error if error.kind() == ErrorKind::Denied && self.servers.may_be_rotating() => {
                    Error::new(ErrorKind::Unavailable, operation).on(error.subject()).because(error.reason())
                }
                error => error,
            });
        }
        self.config().login.source.iter().for_each(PasswordSource::accepted);
        let candidates = Vec::from_iter(writable.iter().map(|connection| connection.server.clone()));
        let chosen = writable.swap_remove(self.servers.primaries.choose(operation, &candidates)?);
        let rival = writable.iter().find(|other| other.started != chosen.started);
        Ok(Connection { demoted, rival: rival.map(|it| it.endpoint.to_string()), ..chosen })
    }

    /// Logs in at each address of each host. As in libpq, each has its own `connect_timeout`.
    async fn ask_servers(&self, operation: &'static str) -> Result<Vec<Result<Found, Error>>, Error> {
        let PostgresConfig { endpoints, login, connect_timeout, .. } = self.config();
        let user = login.user.as_deref().ok_or_else(|| {
            Error::new(ErrorKind::InvalidInput, operation)
                .because("the user of this process has no name; name the role in the url, or in PGUSER")
        })?;
        let password = self.password(operation).await?;
        let mut questions = Vec::new();
        let mut answers = Vec::new();
        let resolved = join_all(endpoints.iter().map(|endpoint| self.addresses(operation, endpoint))).await;
        for (endpoint, addresses) in endpoints.iter().zip(resolved) {
            let target = Target { operation, endpoint, address: None, user, password: password.as_ref() };
            match addresses {
                Ok(all) => {
                    questions.extend(all.into_iter().map(|address| self.ask(Target { address, ..target })))
                }
                Err(error) => answers.push(Err(error)),
            }
        }
        let is_writable = |found: &Result<Found, Error>| matches!(found, Ok(Found::Writable(_)));
        answers.extend(
            self.servers.search.ask_all(&*self.runtime, questions, *connect_timeout, is_writable).await,
        );
        Ok(answers)
    }

    /// The present password, unless `.pgpass` is to supply one for each server.
    async fn password(&self, operation: &'static str) -> Result<Option<Password>, Error> {
        let login = &self.config().login;
        let Some(source) = &login.source else { return Ok(login.password.clone()) };
        let current = source.current(&self.runtime).await;
        let secret = current.map_err(|error| Error::new(error.kind(), operation).because(error.reason()))?;
        Ok(Password::new(secret.expose().into(), source.origin().into()))
    }

    /// The addresses of a host, or `None` for a Unix socket.
    async fn addresses(
        &self,
        operation: &'static str,
        endpoint: &Endpoint,
    ) -> Result<Vec<Option<SocketAddr>>, Error> {
        let Endpoint::Tcp { address, port, .. } = endpoint else { return Ok(vec![None]) };
        let timeout = self.config().connect_timeout.min(LOOK_UP_TIMEOUT);
        let found = self.servers.resolver.resolve(address, *port, timeout).await;
        let found = found.map_err(|error| at(endpoint, ErrorKind::Unavailable, operation).because(error))?;
        Ok(found.into_iter().map(Some).collect())
    }

    fn ask<'a>(&'a self, target: Target<'a>) -> Question<'a, Result<Found, Error>> {
        let Target { operation, endpoint, user, .. } = target;
        let timeout = self.config().connect_timeout;
        let answer = async move {
            let look_up = || passfile::password(&self.config().login, user, endpoint);
            let of_passfile = target.password.is_none().then(look_up).flatten();
            let password = target.password.or(of_passfile.as_ref());
            let found =
                within(&*self.runtime, timeout, Box::pin(self.examine(Target { password, ..target }))).await;
            let found = found.ok_or_else(|| silent(operation, endpoint, timeout))??;
            self.servers.has_used_passfile.fetch_or(of_passfile.is_some(), Ordering::Relaxed);
            Ok(found)
        };
        Question::new(target.to_string(), Box::pin(answer))
    }

    async fn examine(&self, target: Target<'_>) -> Result<Found, Error> {
        const CHECK: &str = "select current_setting('transaction_read_only')::bool as is_read_only, \
                             current_setting('server_version_num')::int as version, \
                             current_setting('primary_slot_name', true) as slot, \
                             extract(epoch from pg_postmaster_start_time())::text as started, \
                             inet_client_addr(), inet_client_port(), inet_server_addr(), inet_server_port()";
        let Target { operation, endpoint, .. } = target;
        let mut connection = self.log_in(target).await?;
        let check = format!("{ON_PRIMARY} {CHECK}");
        let check = connection.client.query_typed_one(&check, &[]);
        let row = check.await.map_err(|error| translate(operation, endpoint, error))?;
        let no_version = || malformed(operation, "it has no version");
        let Ok(is_read_only) = row.try_get::<_, bool>("is_read_only") else { return Err(no_version()) };
        let Ok(version) = row.try_get::<_, i32>("version") else { return Err(no_version()) };
        if version < VERSION_MIN {
            let reason = format!("it is PostgreSQL {}; upgrade it to 15 or later", version / 10_000);
            return Err(at(endpoint, ErrorKind::Incompatible, operation).because(reason));
        }
        let end = |ip: &str, port: &str| {
            let ip = row.try_get::<_, IpAddr>(ip).ok()?;
            let port = row.try_get::<_, i32>(port).ok()?;
            Some(SocketAddr::new(ip.to_canonical(), port.try_into().ok()?))
        };
        let own_end = end("inet_server_addr", "inet_server_port");
        // A balancer leads to several servers, and servers in containers can have the same address.
        let address = own_end.map_or_else(|| target.to_string(), |own| format!("{target} to {own}"));
        if is_read_only {
            let reason = "it is read-only, as a replica is; name the primary in the url, or all servers";
            let query = format!("select from \"{}\".replication where $1 = any (addresses)", self.schema());
            let named = connection.client.query_typed_opt(&query, &[(&address, Type::TEXT)]).await;
            let slot = row.try_get("slot").unwrap_or_default();
            let server = Demoted { address, slot, knows_no_successor: matches!(named, Ok(Some(_))) };
            return Ok(Found::ReadOnly(
                server,
                at(endpoint, ErrorKind::Unavailable, operation).because(reason),
            ));
        }
        // A server that sees both ends of this socket as they are has no pooler in front of it.
        let ends = end("inet_client_addr", "inet_client_port").zip(own_end);
        let is_direct = connection.ends.is_some() && connection.ends == ends;
        connection.needs_settings = AtomicBool::new(is_direct);
        connection.prepared = self.config().prepares.unwrap_or(is_direct).then(Mutex::default);
        connection.server =
            self.identify(&connection, address).await.map_err(|it| translate(operation, endpoint, it))?;
        connection.started = row.try_get("started").unwrap_or_default();
        Ok(Found::Writable(Box::new(connection)))
    }

    fn schema(&self) -> &str {
        self.servers.schema.get().unwrap_or(&self.config().schema)
    }

    /// Describes a writable server. It may refuse to say who it is, and may lack the store.
    async fn identify(
        &self,
        connection: &Connection,
        address: String,
    ) -> Result<Candidate, tokio_postgres::Error> {
        let ask = async |query: String| match connection.client.query_typed_opt(&query, &[]).await {
            Err(error) if error.as_db_error().is_some() => Ok(None),
            answer => answer,
        };
        let query = "select system_identifier, left(pg_walfile_name(pg_current_wal_insert_lsn()), 8) \
                     from pg_control_system()";
        let identity = ask(format!("{ON_PRIMARY} {query}")).await?.and_then(|row| {
            let timeline = u32::from_str_radix(row.try_get(1).ok()?, 16).ok()?;
            Some(Identity { system: row.try_get(0).ok()?, timeline })
        });
        let query = format!("select from \"{}\".replication where cardinality(members) > 2", self.schema());
        let has_store = self.servers.schema.get().is_some();
        let needs_majority = has_store && ask(format!("{ON_PRIMARY} {query}")).await?.is_some();
        Ok(Candidate { address, identity, needs_majority })
    }

    /// Tries with and without TLS, in the order that libpq has for the `sslmode`. Unlike there, a failed
    /// handshake is not followed by plain text.
    async fn log_in(&self, target: Target<'_>) -> Result<Connection, Error> {
        let progress = Arc::new(Progress::default());
        let attempt = |offer| self.attempt(target, offer, Arc::clone(&progress));
        let had_tls = || progress.has_begun.load(Ordering::Relaxed);
        match self.config().tls.mode {
            SslMode::Disable => attempt(Offer::Disable).await,
            SslMode::Allow => match attempt(Offer::Disable).await {
                Err(plain) if plain.kind() == ErrorKind::Denied => attempt(Offer::Require)
                    .await
                    .map_err(|encrypted| if had_tls() { encrypted } else { plain }),
                plain => plain,
            },
            SslMode::Prefer => match attempt(Offer::Prefer).await {
                Err(encrypted) if progress.has_succeeded.load(Ordering::Relaxed) => {
                    attempt(Offer::Disable).await.or(Err(encrypted))
                }
                first => first,
            },
            SslMode::NoVerify | SslMode::Require | SslMode::VerifyCa | SslMode::VerifyFull => {
                attempt(Offer::Require).await
            }
        }
    }

    async fn attempt(
        &self,
        target: Target<'_>,
        offer: Offer,
        progress: Arc<Progress>,
    ) -> Result<Connection, Error> {
        let Target { operation, endpoint, password, .. } = target;
        let unreachable = |error| unreachable(operation, endpoint, error);
        let mut startup = self.startup(target);
        let methods = self.config().methods(endpoint);
        let made = match (endpoint, target.address) {
            (Endpoint::Tcp { host, .. }, Some(address)) => {
                let stream = TcpStream::connect(address).await.map_err(unreachable)?;
                stream.set_nodelay(true).map_err(unreachable)?;
                let ends = stream.local_addr().ok().zip(stream.peer_addr().ok());
                let made = if let Some(client) = &self.tls {
                    let handshake = Handshake { client: Arc::clone(client), host: host.clone(), progress };
                    let stream = Guarded::new(stream, methods, offer != Offer::Disable);
                    let made = startup.ssl_mode(offer).connect_raw(stream, handshake);
                    made.await.map(|made| self.drive(endpoint, made))
                } else if offer == Offer::Prefer && !address.ip().is_loopback() {
                    let made =
                        startup.ssl_mode(offer).connect_raw(Guarded::new(stream, methods, true), NoProvider);
                    made.await.map(|made| self.drive(endpoint, made))
                } else {
                    startup
                        .connect_raw(Guarded::new(stream, methods, false), NoTls)
                        .await
                        .map(|made| self.drive(endpoint, made))
                };
                made.map(|connection| Connection { ends, ..connection })
            }
            // As in libpq, a socket of this machine has no TLS.
            #[cfg(unix)]
            _ => {
                let stream =
                    tokio::net::UnixStream::connect(endpoint.to_string()).await.map_err(unreachable)?;
                startup
                    .connect_raw(Guarded::new(stream, methods, false), NoTls)
                    .await
                    .map(|made| self.drive(endpoint, made))
            }
            #[cfg(not(unix))]
            _ => {
                let reason = "this system has no Unix sockets; name a host in the URL";
                return Err(at(endpoint, ErrorKind::Unsupported, operation).because(reason));
            }
        };
        let origin = password.map(|password| password.origin.as_str());
        made.map_err(|error| translate_login(operation, endpoint, origin, error))
    }

    /// It has no settings but those of the URL, because a pooler refuses them.
    fn startup(&self, target: Target<'_>) -> tokio_postgres::Config {
        let login = &self.config().login;
        let mut startup = tokio_postgres::Config::new();
        startup.ssl_mode(Offer::Disable).channel_binding(login.channel_binding).user(target.user);
        startup.application_name(login.application.as_deref().unwrap_or("ha-toolkit"));
        target.password.iter().for_each(|password| _ = startup.password(&password.bytes));
        login.database.iter().for_each(|database| _ = startup.dbname(database));
        login.options.iter().for_each(|options| _ = startup.options(options));
        startup
    }

    /// Starts the task that moves the bytes. It ends with the connection, also in mid-request.
    fn drive<S, T>(&self, endpoint: &Endpoint, made: (Client, tokio_postgres::Connection<S, T>)) -> Connection
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
        T: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (client, mut stream) = made;
        let signals = Arc::new(Signals::default());
        let heard = Arc::clone(&signals);
        let task = async move {
            let read = async {
                while let Some(Ok(message)) = poll_fn(|cx| stream.poll_message(cx)).await {
                    heard.note(&message);
                }
            };
            heard.closed.run_until_cancelled(read).await;
            heard.closed.cancel();
        };
        self.runtime.spawn("postgres-connection", Box::pin(task));
        Connection {
            client,
            _close: signals.closed.clone().drop_guard(),
            signals,
            server: Candidate::default(),
            demoted: Vec::new(),
            rival: None,
            started: String::new(),
            is_serving: AtomicBool::new(false),
            endpoint: endpoint.clone(),
            ends: None,
            needs_settings: AtomicBool::new(false),
            prepared: None,
            runtime: Arc::clone(&self.runtime),
        }
    }
}

impl Connection {
    pub(crate) fn is_open(&self) -> bool {
        !self.signals.closed.is_cancelled()
    }

    /// Names the run of its server, the way to it, and the read-only servers that were seen beside it.
    pub(crate) fn surroundings(&self) -> Vec<String> {
        let demoted = self.demoted.iter().map(|it| format!("{it:?}"));
        [self.started.clone(), self.server.address.clone()].into_iter().chain(demoted).collect()
    }

    /// Calls a procedure of the store in `schema`, by the statement `text`.
    pub(crate) async fn call(
        &self,
        schema: &str,
        text: String,
        arguments: &[&Argument],
    ) -> Result<Row, tokio_postgres::Error> {
        let arguments = arguments.iter().copied().map(|argument| -> &(dyn ToSql + Sync) { argument });
        if self.needs_settings.swap(false, Ordering::Relaxed) {
            self.client
                .batch_execute(&format!("{ON_PRIMARY} select \"{schema}\".configure(is_local => false)"))
                .await?;
        }
        let Some(prepared) = &self.prepared else {
            let typed: Vec<_> = arguments.map(|argument| (argument, Type::UNKNOWN)).collect();
            return self.client.query_typed_one(&text, &typed).await;
        };
        let known = lock(prepared).get(&text).cloned();
        let statement = if let Some(statement) = known {
            statement
        } else {
            let statement = self.client.prepare(&text).await?;
            lock(prepared).entry(text).or_insert(statement).clone()
        };
        self.client.query_one(&statement, &arguments.collect::<Vec<_>>()).await
    }

    /// Waits for the answer to `request`, for at most `timeout`.
    pub(crate) async fn answer<T>(
        &self,
        operation: &'static str,
        timeout: Duration,
        request: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> Result<T, Error> {
        match within(&*self.runtime, timeout, request).await {
            Some(answer) => answer.map_err(|error| translate(operation, &self.endpoint, error)),
            None => Err(silent(operation, &self.endpoint, timeout)),
        }
    }

    /// The beginning of an error of this server.
    pub(crate) fn error(&self, kind: ErrorKind, operation: &'static str) -> Error {
        at(&self.endpoint, kind, operation)
    }
}

impl Signals {
    fn note(&self, message: &AsyncMessage) {
        match message {
            AsyncMessage::Notification(_) => self.notification.notify_one(),
            AsyncMessage::Notice(notice) if notice.parsed_severity() == Some(Severity::Warning) => {
                log::warn!(warning = notice.message(), "the PostgreSQL server warns");
                // Most warnings share one code, and their texts are translated. So the source file
                // tells them apart. A warning without one may be that of the standby.
                if notice.file().is_none_or(|file| file.contains("syncrep")) {
                    self.has_skipped_standby.store(true, Ordering::SeqCst);
                }
            }
            _ => {}
        }
    }
}

impl fmt::Display for Target<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.address {
            Some(address) => address.fmt(f),
            None => self.endpoint.fmt(f),
        }
    }
}

fn at(endpoint: &Endpoint, kind: ErrorKind, operation: &'static str) -> Error {
    Error::new(kind, operation).on(format_args!("on {endpoint}"))
}

/// The one error of a search in which every attempt has failed. One that retrying does not fix comes first.
fn summary(operation: &'static str, mut failures: Vec<Error>) -> Error {
    failures.dedup_by(|one, other| (one.subject(), one.reason()) == (other.subject(), other.reason()));
    let lasting = failures.iter().position(|error| !error.is_transient());
    if let Some(at) = lasting.or((failures.len() == 1).then_some(0)) {
        return failures.swap_remove(at);
    }
    let reasons: Vec<_> = failures.iter().map(|it| format!("{}: {}", it.subject(), it.reason())).collect();
    Error::new(ErrorKind::Unavailable, operation).because(reasons.join("; "))
}

fn unreachable(operation: &'static str, endpoint: &Endpoint, error: std::io::Error) -> Error {
    let reason = format!("{error}; is the server running and listening at that address?");
    at(endpoint, ErrorKind::Unavailable, operation).because(reason).with_source(error)
}

fn silent(operation: &'static str, endpoint: &Endpoint, timeout: Duration) -> Error {
    at(endpoint, ErrorKind::Unavailable, operation).because(format_args!(
        "no answer within {timeout:?}; is the server reachable, and its synchronous standby if it has one?"
    ))
}
