//! Connections, and the choice of the server that they go to.
//!
//! The store names one server (`sql/history.sql`), and every other refuses calls. A process that finds
//! none of its hosts named lets the first writable one take the store over, which counts as a rollback.
//! So all processes that reach the same hosts agree on one, also among the nodes of Galera. A former
//! primary that returns with its old data has seen fewer promotions, and loses against its successor.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use ha_core::backend::{Resolver, lock};
use ha_core::runtime::{Runtime, within};
use ha_core::{Error, ErrorKind, PasswordSource, Secret};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, DriverError, OptsBuilder};

use crate::call::{Results, Row};
use crate::config::{Endpoint, MysqlConfig};
use crate::error::{At, Failure, unavailable};
use crate::schema;

/// How long the other hosts have to answer, once one has said that the store names it.
const STRAGGLERS: Duration = Duration::from_millis(250);
/// How long the server keeps the idle connections of a dead process, in seconds.
const WAIT_TIMEOUT: u32 = 600;
/// The largest request that any server accepts.
const PACKET_MAX: usize = 1 << 30;

/// What the sessions of one backend know of its servers.
#[derive(Debug)]
pub(crate) struct Servers {
    pub(crate) config: MysqlConfig,
    resolver: Resolver,
    /// The endpoint that has worked last. New connections try only that one.
    current: Mutex<Option<Endpoint>>,
}

/// Opens connections on the runtime of one session.
#[derive(Clone, Debug)]
pub(crate) struct Dialer {
    pub(crate) servers: Arc<Servers>,
    pub(crate) runtime: Arc<dyn Runtime>,
}

#[derive(Debug)]
pub(crate) struct Connection {
    conn: Conn,
    pub(crate) endpoint: Endpoint,
    runtime: Arc<dyn Runtime>,
    timeout: Duration,
    /// The server's `max_allowed_packet`.
    packet_max: usize,
}

/// A writable server.
struct Candidate {
    connection: Connection,
    /// When it took the store over, if the store names it.
    named_since: Option<u64>,
    /// How many promotions its copy of the store has seen.
    promotions: u64,
}

impl Servers {
    pub(crate) fn new(config: MysqlConfig) -> Self {
        Self { config, resolver: Resolver::default(), current: Mutex::default() }
    }

    /// Makes the next connection ask all hosts again.
    pub(crate) fn doubt_current(&self) {
        *lock(&self.current) = None;
    }
}

impl Dialer {
    /// Connects to the server that the store names, and installs or takes over the store if needed.
    pub(crate) async fn dial(&self, operation: &'static str) -> Result<Connection, Error> {
        let password = self.password(operation).await?;
        let current = lock(&self.servers.current).take();
        let mut found = None;
        if let Some(current) = current
            && self.servers.config.endpoints.len() > 1
        {
            found = self.probe(operation, &current, password.as_ref()).await.ok();
        }
        let mut chosen = match found {
            Some(found @ Candidate { named_since: Some(_), .. }) => found,
            _ => self.candidates(operation, password.as_ref()).await?.swap_remove(0),
        };
        if chosen.named_since.is_none() {
            chosen.connection.take_over(operation, self.servers.config.migrates).await?;
        }
        *lock(&self.servers.current) = Some(chosen.connection.endpoint.clone());
        Ok(chosen.connection)
    }

    /// Connects to each writable host, and changes nothing. The first is the one that
    /// [`dial`](Self::dial) would use.
    pub(crate) async fn visit(&self, operation: &'static str) -> Result<Vec<Connection>, Error> {
        let password = self.password(operation).await?;
        let candidates = self.candidates(operation, password.as_ref()).await?;
        Ok(candidates.into_iter().map(|candidate| candidate.connection).collect())
    }

    async fn password(&self, operation: &'static str) -> Result<Option<Secret>, Error> {
        let Some(source) = &self.servers.config.password else { return Ok(None) };
        let current = source.current(&self.runtime).await;
        current.map(Some).map_err(|error| Error::new(error.kind(), operation).because(error.reason()))
    }

    /// The writable hosts, at least one. The best comes first: by its promotions, then by its takeover,
    /// then by its place in the URL.
    async fn candidates(
        &self,
        operation: &'static str,
        password: Option<&Secret>,
    ) -> Result<Vec<Candidate>, Error> {
        let endpoints = self.servers.config.endpoints.iter().enumerate();
        let mut probes: FuturesUnordered<_> = endpoints
            .map(|(at, endpoint)| async move { (at, self.probe(operation, endpoint, password).await) })
            .collect();
        let mut candidates: Vec<(usize, Candidate)> = Vec::new();
        let mut errors = Vec::new();
        loop {
            let next = if candidates.iter().any(|(_, it)| it.named_since.is_some()) {
                within(&*self.runtime, STRAGGLERS, probes.next()).await.flatten()
            } else {
                probes.next().await
            };
            match next {
                Some((at, Ok(candidate))) => candidates.push((at, candidate)),
                Some((_, Err(error))) => errors.push(error),
                None => break,
            }
        }
        if candidates.is_empty() {
            return Err(self.summary(operation, errors));
        }
        candidates.sort_by_key(|(at, it)| (Reverse((it.promotions, it.named_since)), *at));
        Ok(candidates.into_iter().map(|(_, candidate)| candidate).collect())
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
        password: Option<&Secret>,
    ) -> Result<Candidate, Error> {
        let mut connection = self.connect(operation, endpoint, password).await?;
        self.servers.config.password.iter().for_each(PasswordSource::accepted);
        let mut row = match connection.query(operation, "call hatk_probe_v1()").await {
            Err(failure) if failure.lacks_schema() => {
                let query =
                    "select version(), @@max_allowed_packet, @@read_only not in ('0', 'OFF'), 0, 0, 0";
                connection.query(operation, query).await?.row()?
            }
            answer => answer?.row()?,
        };
        let version = row.text()?;
        if !is_supported(&version) {
            return Err(Error::new(ErrorKind::Incompatible, operation).on(At(endpoint)).because(
                format_args!("its version is {version:?}; use MySQL 8 or MariaDB 10.6, or a later one"),
            ));
        }
        connection.packet_max = usize::try_from(row.number()?).unwrap_or(PACKET_MAX);
        let is_read_only = row.number()? != 0;
        let is_named = row.number()? != 0;
        let named_since = is_named.then_some(row.number()?);
        if is_read_only {
            return Err(
                unavailable(operation, "it is read-only; name the primary in the url").on(At(endpoint))
            );
        }
        Ok(Candidate { connection, named_since, promotions: row.number()? })
    }

    /// Logs in at the first address of `endpoint` that answers.
    async fn connect(
        &self,
        operation: &'static str,
        endpoint: &Endpoint,
        password: Option<&Secret>,
    ) -> Result<Connection, Error> {
        let config = &self.servers.config;
        let options = OptsBuilder::default()
            .user(Some(&config.user))
            .pass(password.map(Secret::expose))
            .db_name(Some(&config.database))
            .prefer_socket(false)
            .tcp_keepalive(Some(Duration::from_secs(30)))
            // Without these two, the library would ask the server for them.
            .max_allowed_packet(Some(PACKET_MAX))
            .wait_timeout(Some(WAIT_TIMEOUT as usize));
        let (name, port) = match endpoint {
            Endpoint::Socket(path) => {
                return self.log_in(operation, endpoint, options.socket(Some(path))).await;
            }
            Endpoint::Host { name, port } => (name, *port),
        };
        let addresses = self.servers.resolver.resolve(name, port, config.connect_timeout).await;
        let addresses = addresses.map_err(|error| unavailable(operation, error).on(At(endpoint)))?;
        let tls = config.tls.for_connection();
        let tls = tls.map_err(|reason| Error::new(ErrorKind::Denied, operation).because(reason))?;
        let options = options.ip_or_hostname(name).tcp_port(port).ssl_opts(tls);
        let mut result = Err(unavailable(operation, "the name has no address").on(At(endpoint)));
        for address in addresses.iter().map(SocketAddr::ip) {
            result = self.log_in(operation, endpoint, options.clone().resolved_ips(Some([address]))).await;
            if !result.as_ref().is_err_and(Error::is_transient) {
                break;
            }
        }
        result
    }

    async fn log_in(
        &self,
        operation: &'static str,
        endpoint: &Endpoint,
        options: OptsBuilder,
    ) -> Result<Connection, Error> {
        let config = &self.servers.config;
        let login = async {
            match Conn::new(options.clone()).await {
                Err(mysql_async::Error::Driver(DriverError::NoClientSslFlagFromServer))
                    if config.tls.is_optional() =>
                {
                    Conn::new(options.ssl_opts(None)).await
                }
                other => other,
            }
        };
        let Some(conn) = within(&*self.runtime, config.connect_timeout, login).await else {
            let reason = format_args!("no login within {:?}; is the server running?", config.connect_timeout);
            return Err(unavailable(operation, reason).on(At(endpoint)));
        };
        let mut connection = Connection {
            conn: conn.map_err(|error| Failure::of(operation, endpoint, error))?,
            endpoint: endpoint.clone(),
            runtime: Arc::clone(&self.runtime),
            timeout: config.timeout,
            packet_max: PACKET_MAX,
        };
        connection.prepare(operation).await?;
        Ok(connection)
    }
}

impl Connection {
    /// Sends `sql`, and reads all its results. After a failure without an answer, drop the connection.
    pub(crate) async fn query(&mut self, operation: &'static str, sql: &str) -> Result<Results, Failure> {
        let Self { conn, endpoint, runtime, timeout, packet_max } = self;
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
            Some(Ok(())) => Ok(Results { operation, sets }),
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

    /// Makes the store name this server.
    async fn take_over(&mut self, operation: &'static str, may_install: bool) -> Result<(), Error> {
        match self.query(operation, "call hatk_probe_v1()").await {
            Ok(_) => {}
            Err(failure) if failure.lacks_schema() && may_install => {
                schema::install(self, operation)
                    .await
                    .map_err(|failure| not_installed(operation, failure))?;
            }
            Err(failure) if failure.lacks_schema() => {
                return Err(Error::new(ErrorKind::Incompatible, operation).on(At(&self.endpoint)).because(
                    "the store is not installed or not granted to this user, and the url has migrate=no; \
                     run the output of `hactl mysql-schema`, and then that of `hactl mysql-schema --account USER`",
                ));
            }
            Err(failure) => return Err(failure.error),
        }
        self.query(operation, "call hatk_claim_v1()").await?;
        Ok(())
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
