//! Connections, and the choice of the server that they go to.
//!
//! The store names one server (`sql/history.sql`), and every other refuses calls. A process that finds
//! none of its hosts named lets the first writable one take the store over, which counts as a rollback.
//! So all processes that reach the same hosts agree on one, also among the nodes of Galera. A former
//! primary that returns with its old data has seen fewer promotions, and loses against its successor.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use ha_core::backend::{Question, Resolver, Search, lock};
use ha_core::runtime::{Runtime, within};
use ha_core::{Error, ErrorKind, PasswordSource, Secret, log};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, OptsBuilder};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::call::{Results, Row, literal};
use crate::config::{Endpoint, Failover, MysqlConfig};
use crate::error::{At, Failure, unavailable};
use crate::primary::{self, HIDDEN_REPLICAS, Probe};
use crate::relay::{Refusal, Relay, Target};
use crate::schema;

/// How long the server keeps the idle connections of a dead process, in seconds.
const WAIT_TIMEOUT: u32 = 600;
/// The largest request that any server accepts.
const PACKET_MAX: usize = 1 << 30;

/// What the sessions of one backend know of its servers.
#[derive(Debug)]
pub(crate) struct Servers {
    pub(crate) config: MysqlConfig,
    resolver: Resolver,
    search: Search,
    /// The server that has served a session last.
    served: Mutex<Option<Probe>>,
}

/// Opens connections on the runtime of one session.
#[derive(Clone, Debug)]
pub(crate) struct Dialer {
    pub(crate) servers: Arc<Servers>,
    pub(crate) runtime: Arc<dyn Runtime>,
    pub(crate) purpose: Purpose,
}

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A session with a ttl, which needs a server that may grant.
    Hold,
    Observe,
}

#[derive(Debug)]
pub(crate) struct Connection {
    conn: Conn,
    pub(crate) endpoint: Endpoint,
    runtime: Arc<dyn Runtime>,
    timeout: Duration,
    /// The server's `max_allowed_packet`.
    packet_max: usize,
    /// Ends the relay.
    _close: DropGuard,
}

/// A server that has answered.
pub(crate) struct Candidate {
    pub(crate) connection: Connection,
    pub(crate) probe: Probe,
}

/// The servers of the URL that have answered.
pub(crate) struct Found {
    /// At least one, the best first.
    pub(crate) writable: Vec<Candidate>,
    read_only: Vec<Probe>,
}

impl Servers {
    pub(crate) fn new(config: MysqlConfig) -> Self {
        Self { config, resolver: Resolver::default(), search: Search::default(), served: Mutex::default() }
    }
}

impl Dialer {
    /// Connects to the server that the store names, and installs or takes over the store if needed.
    pub(crate) async fn dial(&self, operation: &'static str) -> Result<Connection, Error> {
        let Found { mut writable, read_only } = self.visit(operation).await?;
        let mut chosen = writable.swap_remove(0);
        let endpoint = chosen.connection.endpoint.clone();
        let is_checked = self.servers.config.failover == Failover::Auto;
        if is_checked && let Some(served) = &*lock(&self.servers.served) {
            primary::refuse_former(operation, &chosen.probe, served)
                .map_err(|error| error.on(At(&endpoint)))?;
        }
        if chosen.probe.witness.is_empty() {
            chosen.probe = chosen.connection.install(operation, self.servers.config.migrates).await?;
        }
        let probe = &chosen.probe;
        let has_yielded =
            probe.record.as_ref().is_some_and(|it| read_only.iter().any(|old| old.has_yielded(it)));
        let may_serve = probe.is_known() || has_yielded || !is_checked;
        if !may_serve && self.purpose == Purpose::Hold {
            self.servers.search.forget_silence();
            let reason = probe.replication_risk().map(|risk| risk.message).unwrap_or_default();
            return Err(unavailable(operation, reason).on(At(&endpoint)));
        }
        if is_checked && probe.record.is_none() && probe.may_hide_replicas() {
            log::warn!("this server does not show whether it has replicas; {HIDDEN_REPLICAS}");
        }
        let is_safe = !is_checked || !probe.shows_replicas();
        let is_recorded = probe.is_known()
            && probe.record.as_ref().is_some_and(|it| it.is_current && (it.is_accepted || !is_safe));
        if probe.named_since.is_none() || (may_serve && !is_recorded) {
            self.claim(operation, &mut chosen, may_serve, is_safe).await?;
        }
        if self.purpose == Purpose::Hold {
            *lock(&self.servers.served) = Some(chosen.probe);
        }
        Ok(chosen.connection)
    }

    /// Lets the best server serve. Returns false if it does so anyway.
    pub(crate) async fn confirm(&self, operation: &'static str) -> Result<bool, Error> {
        let mut writable = self.visit(operation).await?.writable;
        if let Some(rival) = writable.iter().find(|it| !it.probe.identity.is(&writable[0].probe.identity)) {
            return Err(Error::new(ErrorKind::InUse, operation).because(format_args!(
                "{} and {} accept writes, so either may grant; stop the old primary, or make it read-only",
                writable[0].connection.endpoint, rival.connection.endpoint
            )));
        }
        if writable[0].probe.is_known() {
            return Ok(false);
        }
        self.claim(operation, &mut writable[0], true, true).await?;
        Ok(true)
    }

    /// Makes the store name the server. If it `succeeds` the recorded primary, it serves sessions too.
    async fn claim(
        &self,
        operation: &'static str,
        server: &mut Candidate,
        succeeds: bool,
        is_safe: bool,
    ) -> Result<(), Error> {
        let Candidate { connection, probe } = server;
        let stopped = match &probe.record {
            Some(record) if succeeds => literal(record.primary.server.as_bytes()),
            _ => "null".to_owned(),
        };
        let sql = format!(
            "call hatk_claim_v2({}, {}, {}, {}, {stopped}, {is_safe})",
            literal(&probe.witness),
            self.runtime.random() >> 1,
            literal(probe.identity.server.as_bytes()),
            literal(probe.identity.cluster.as_bytes()),
        );
        connection.query(operation, &sql).await?;
        *probe = Probe::read(&mut connection.query(operation, "call hatk_probe_v2()").await?)?;
        Ok(())
    }

    /// Connects to each address of each host, and changes nothing.
    pub(crate) async fn visit(&self, operation: &'static str) -> Result<Found, Error> {
        let (mut writable, mut read_only, mut errors) = (Vec::<Candidate>::new(), Vec::new(), Vec::new());
        for answer in self.ask_servers(operation).await? {
            match answer {
                Ok(Candidate { connection, probe }) if probe.is_read_only => {
                    let reason = "it is read-only; name the primary in the url";
                    errors.push(unavailable(operation, reason).on(At(&connection.endpoint)));
                    read_only.push(probe);
                }
                // One server can have several addresses.
                Ok(it) if writable.iter().any(|other| it.is_same_server(other)) => {}
                Ok(candidate) => writable.push(candidate),
                Err(error) => errors.push(error),
            }
        }
        if writable.is_empty() {
            return Err(self.summary(operation, errors));
        }
        let named = Vec::from_iter(writable.iter().map(|it| (it.connection.endpoint.to_string(), &it.probe)));
        primary::refuse_strangers(operation, &named)?;
        primary::rank(&mut writable, |it| &it.probe);
        Ok(Found { writable, read_only })
    }

    async fn ask_servers(&self, operation: &'static str) -> Result<Vec<Result<Candidate, Error>>, Error> {
        let MysqlConfig { endpoints, connect_timeout, .. } = &self.servers.config;
        let password = self.password(operation).await?;
        let resolved = join_all(endpoints.iter().map(|endpoint| self.addresses(operation, endpoint))).await;
        let (mut questions, mut answers) = (Vec::new(), Vec::new());
        for (endpoint, addresses) in endpoints.iter().zip(resolved) {
            let ask = |address: Option<SocketAddr>| {
                let server = address.map_or_else(|| endpoint.to_string(), |address| address.to_string());
                Question::new(server, Box::pin(self.probe(operation, endpoint, address, password.as_ref())))
            };
            match addresses {
                Ok(addresses) => questions.extend(addresses.into_iter().map(ask)),
                Err(error) => answers.push(Err(error)),
            }
        }
        // Another node of Galera may be the one that the store names.
        let is_named = |answer: &Result<Candidate, Error>| {
            answer.as_ref().is_ok_and(|it| !it.probe.is_read_only && it.probe.named_since.is_some())
        };
        answers
            .extend(self.servers.search.ask_all(&*self.runtime, questions, *connect_timeout, is_named).await);
        Ok(answers)
    }

    /// The addresses of a host, or `None` for a Unix socket.
    async fn addresses(
        &self,
        operation: &'static str,
        endpoint: &Endpoint,
    ) -> Result<Vec<Option<SocketAddr>>, Error> {
        let Endpoint::Host { name, port } = endpoint else { return Ok(vec![None]) };
        let found = self.servers.resolver.resolve(name, *port, self.servers.config.connect_timeout).await;
        Ok(found
            .map_err(|error| unavailable(operation, error).on(At(endpoint)))?
            .into_iter()
            .map(Some)
            .collect())
    }

    async fn password(&self, operation: &'static str) -> Result<Option<Secret>, Error> {
        let Some(source) = &self.servers.config.password else { return Ok(None) };
        let current = source.current(&self.runtime).await;
        current.map(Some).map_err(|error| Error::new(error.kind(), operation).because(error.reason()))
    }

    /// One error for all hosts. It is permanent only if that of each host is.
    fn summary(&self, operation: &'static str, mut errors: Vec<Error>) -> Error {
        let is_rotating = self.servers.config.password.as_ref().is_some_and(PasswordSource::may_be_rotating);
        let is_lasting =
            |error: &Error| !(error.is_transient() || is_rotating && error.kind() == ErrorKind::Denied);
        if errors.iter().all(is_lasting)
            && let Some(error) = errors.pop()
        {
            return error;
        }
        let reasons: Vec<_> = errors.iter().map(|it| format!("{}: {}", it.subject(), it.reason())).collect();
        unavailable(operation, reasons.join("; "))
    }

    async fn probe(
        &self,
        operation: &'static str,
        endpoint: &Endpoint,
        address: Option<SocketAddr>,
        password: Option<&Secret>,
    ) -> Result<Candidate, Error> {
        let mut connection = self.connect(operation, endpoint, address, password).await?;
        self.servers.config.password.iter().for_each(PasswordSource::accepted);
        let probe = match connection.query(operation, "call hatk_probe_v2()").await {
            Err(failure) if failure.lacks_schema() => {
                let query = "select version(), @@max_allowed_packet, @@read_only not in ('0', 'OFF')";
                Probe::of_server(&mut connection.query(operation, query).await?)?
            }
            answer => Probe::read(&mut answer?)?,
        };
        if !is_supported(&probe.version) {
            return Err(Error::new(ErrorKind::Incompatible, operation).on(At(endpoint)).because(
                format_args!(
                    "its version is {:?}; use MySQL 8 or MariaDB 10.6, or a later one",
                    probe.version
                ),
            ));
        }
        connection.packet_max = usize::try_from(probe.packet_max).unwrap_or(PACKET_MAX);
        Ok(Candidate { connection, probe })
    }

    async fn connect(
        &self,
        operation: &'static str,
        endpoint: &Endpoint,
        address: Option<SocketAddr>,
        password: Option<&Secret>,
    ) -> Result<Connection, Error> {
        let config = &self.servers.config;
        let options = OptsBuilder::default()
            .pass(password.map(Secret::expose))
            .db_name(Some(&config.database))
            .prefer_socket(false)
            // Without these two, the library would ask the server for them.
            .max_allowed_packet(Some(PACKET_MAX))
            .wait_timeout(Some(WAIT_TIMEOUT as usize));
        let relayed = CancellationToken::new();
        let close = relayed.clone().drop_guard();
        let login = async {
            let (Endpoint::Host { name, .. }, Some(address)) = (endpoint, address) else {
                let options = options.user(Some(&config.user)).socket(Some(endpoint.to_string()));
                return Ok(Conn::new(options)
                    .await
                    .map_err(|error| Failure::of(operation, endpoint, error))?);
            };
            let client = config.tls.for_connection();
            let client = client.map_err(|error| {
                Error::new(ErrorKind::Denied, operation).on(error.subject()).because(error.reason())
            })?;
            let target = Target { host: name, address, tls: &config.tls, client: client.as_ref(), password };
            self.log_in_by_relay(operation, endpoint, options, target, relayed).await
        };
        let Some(conn) = within(&*self.runtime, config.connect_timeout, Box::pin(login)).await else {
            let reason = format_args!("no login within {:?}; is the server running?", config.connect_timeout);
            return Err(unavailable(operation, reason).on(At(endpoint)));
        };
        let mut connection = Connection {
            conn: conn?,
            _close: close,
            endpoint: endpoint.clone(),
            runtime: Arc::clone(&self.runtime),
            timeout: config.timeout,
            packet_max: PACKET_MAX,
        };
        connection.prepare(operation).await?;
        Ok(connection)
    }

    /// Logs in, and leaves a task that carries the connection until `relayed` is cancelled.
    async fn log_in_by_relay(
        &self,
        operation: &'static str,
        endpoint: &Endpoint,
        options: OptsBuilder,
        target: Target<'_>,
        relayed: CancellationToken,
    ) -> Result<Conn, Error> {
        let no_port = |error| unavailable(operation, format_args!("cannot listen on loopback: {error}"));
        let relay = Relay::listen().await.map_err(no_port)?;
        let own = relay.address().map_err(no_port)?;
        let options = options.user(Some(relay.user(&self.servers.config.user)));
        let options =
            options.ip_or_hostname(own.ip().to_string()).tcp_port(own.port()).resolved_ips(Some([own.ip()]));
        let carry = async {
            let refused =
                |Refusal { kind, reason }| Error::new(kind, operation).on(At(endpoint)).because(reason);
            let link = relay.log_in(target).await.map_err(refused)?;
            let task = async move { _ = relayed.run_until_cancelled(link.run()).await };
            self.runtime.spawn("mysql-relay", Box::pin(task));
            Ok::<_, Error>(())
        };
        let log_in =
            async { Ok(Conn::new(options).await.map_err(|error| Failure::of(operation, endpoint, error))?) };
        Ok(tokio::try_join!(biased; carry, log_in)?.1)
    }
}

impl Connection {
    /// Sends `sql`, and reads all its results. After a failure without an answer, drop the connection.
    pub(crate) async fn query(&mut self, operation: &'static str, sql: &str) -> Result<Results, Failure> {
        let Self { conn, endpoint, runtime, timeout, packet_max, .. } = self;
        if sql.len() >= *packet_max {
            return Err(Failure::unsent(
                Error::new(ErrorKind::TooLarge, operation).on(At(&*endpoint)).because(format_args!(
                    "the request has {} bytes; raise max_allowed_packet from {packet_max}",
                    sql.len()
                )),
            ));
        }
        let mut sets = VecDeque::new();
        let mut has_rows = false;
        let sent = runtime.now();
        let read = async {
            let mut answer = conn.query_iter(sql).await?;
            while !answer.is_empty() {
                let mut rows = Vec::new();
                while let Some(row) = answer.next().await? {
                    has_rows = true;
                    rows.push(Row::new(operation, row.unwrap()));
                }
                sets.push_back(rows);
            }
            // An error behind a result leaves the answer empty, and only a further read returns it.
            answer.next().await.map(drop)
        };
        match within(&**runtime, *timeout, Box::pin(read)).await {
            Some(Ok(())) => Ok(Results { operation, sent, sets }),
            Some(Err(error)) => {
                let mut failure = Failure::of(operation, endpoint, error);
                // A procedure sends its first row after its commit.
                failure.is_refusal &= !has_rows;
                Err(failure)
            }
            None => {
                let reason =
                    format_args!("no answer within {timeout:?}; check the server's load and its log");
                Err(Failure::unanswered(unavailable(operation, reason).on(At(&*endpoint))))
            }
        }
    }

    /// Overrides the defaults of the server that would change what the procedures do.
    async fn prepare(&mut self, operation: &'static str) -> Result<(), Error> {
        // A call that this process has given up stops waiting for its lock soon afterwards.
        let lock_wait = self.timeout.as_secs() + 1;
        let settings = format!(
            "set autocommit = 1, completion_type = 0, sql_safe_updates = 0, sql_mode = '', \
             sql_select_limit = 18446744073709551615, time_zone = '+00:00', wait_timeout = {WAIT_TIMEOUT}, \
             innodb_lock_wait_timeout = {lock_wait}, lock_wait_timeout = {lock_wait}"
        );
        self.query(operation, &settings).await?;
        Ok(())
    }

    /// Creates the tables and the procedures that are missing.
    async fn install(&mut self, operation: &'static str, may_install: bool) -> Result<Probe, Error> {
        if !may_install {
            return Err(Error::new(ErrorKind::Incompatible, operation).on(At(&self.endpoint)).because(
                "the store is not installed or not granted to this user, and the url has migrate=no; \
                 run the output of `hactl mysql-schema`, and then that of `hactl mysql-schema --account USER`",
            ));
        }
        schema::install(self, operation).await.map_err(|failure| not_installed(operation, failure))?;
        Probe::read(&mut self.query(operation, "call hatk_probe_v2()").await?)
    }
}

impl Candidate {
    /// A server without the store does not say who it is.
    fn is_same_server(&self, other: &Self) -> bool {
        if self.probe.witness.is_empty() {
            return self.connection.endpoint == other.connection.endpoint;
        }
        self.probe.witness == other.probe.witness && self.probe.identity == other.probe.identity
    }
}

/// The server names only the privilege that the installation lacks, which a plain user does not need.
fn not_installed(operation: &'static str, failure: Failure) -> Error {
    if failure.error.kind() != ErrorKind::Denied {
        return failure.error;
    }
    let reason = "the store is not installed or its procedures are not granted to this user, who may not install \
                  it; run the output of `hactl mysql-schema`, and then that of `hactl mysql-schema --account USER`";
    Error::new(ErrorKind::Denied, operation)
        .on(failure.error.subject())
        .because(reason)
        .with_source(failure.error)
}

fn is_supported(version: &str) -> bool {
    let mut numbers = version.split(['.', '-']).map(|number| number.parse().unwrap_or(0_u32));
    let release = [numbers.next(), numbers.next()].map(Option::unwrap_or_default);
    release >= if version.contains("MariaDB") { [10, 6] } else { [8, 0] }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_servers_with_json_table_are_supported() {
        for version in ["8.0.36-0ubuntu0.22.04.1", "9.6.0", "10.6.4-MariaDB-log", "11.4.2-MariaDB"] {
            assert!(super::is_supported(version), "{version}");
        }
        for version in ["5.7.44-log", "10.5.23-MariaDB", "", "x"] {
            assert!(!super::is_supported(version), "{version}");
        }
    }
}
