//! The choice of the server that connections go to.
//!
//! The store names one server (`sql/history.sql`), and every other refuses calls. A process that finds
//! none of its hosts named lets the first writable one take the store over, which counts as a rollback.
//! So all processes that reach the same hosts agree on one, also among the nodes of Galera. A former
//! primary that returns with its old data has seen fewer promotions, and loses against its successor.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use futures_util::future::join_all;
use ha_core::backend::{Question, Resolver, Restore, Search, lock};
use ha_core::runtime::Runtime;
use ha_core::{Error, ErrorKind, PasswordSource, Secret, log};

use crate::call::literal;
use crate::config::{Endpoint, Failover, MysqlConfig};
use crate::connection::{Connection, Connector, Target};
use crate::error::{At, Failure, unavailable};
use crate::primary::{self, HIDDEN_REPLICAS, Probe};
use crate::schema;

/// What the sessions of one backend know of its servers.
#[derive(Debug)]
pub(crate) struct Servers {
    pub(crate) config: Arc<MysqlConfig>,
    resolver: Resolver,
    search: Search,
    /// The server that has served a session last.
    served: Mutex<Option<Probe>>,
    has_seen_store: AtomicBool,
    restore: Restore,
}

/// Opens connections on the runtime of one session.
#[derive(Clone, Debug)]
pub(crate) struct Dialer {
    pub(crate) servers: Arc<Servers>,
    pub(crate) runtime: Arc<dyn Runtime>,
    pub(crate) connector: Connector,
    purpose: Purpose,
}

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A session with a ttl, which needs a server that may grant.
    Hold,
    Observe,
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
        Self {
            config: Arc::new(config),
            resolver: Resolver::default(),
            search: Search::default(),
            served: Mutex::default(),
            has_seen_store: AtomicBool::new(false),
            restore: Restore::default(),
        }
    }
}

impl Dialer {
    pub(crate) fn new(servers: Arc<Servers>, runtime: Arc<dyn Runtime>, purpose: Purpose) -> Self {
        let connector = Connector::new(Arc::clone(&servers.config), Arc::clone(&runtime));
        Self { servers, runtime, connector, purpose }
    }

    /// Connects to the server that the store names, and installs or takes over the store if needed.
    pub(crate) async fn dial(&self, operation: &'static str) -> Result<Connection, Error> {
        let found = self.visit(operation).await.inspect_err(|_| self.servers.restore.forget());
        let Found { mut writable, read_only } = found?;
        loop {
            let mut chosen = writable.remove(0);
            let rank = primary::rank(&chosen.probe);
            let has_equal = writable.first().is_some_and(|next| primary::rank(&next.probe) == rank);
            match self.make_usable(operation, &mut chosen, &read_only).await {
                Ok(()) => return Ok(chosen.connection),
                // A server of a lower rank may be a former primary.
                Err(failure) if has_equal && failure.cannot_write() => {}
                Err(failure) => return Err(failure.error),
            }
        }
    }

    async fn make_usable(
        &self,
        operation: &'static str,
        chosen: &mut Candidate,
        read_only: &[Probe],
    ) -> Result<(), Failure> {
        let endpoint = chosen.connection.endpoint.clone();
        let is_checked = self.servers.config.failover == Failover::Auto;
        if is_checked && let Some(served) = &*lock(&self.servers.served) {
            primary::refuse_former(operation, &chosen.probe, served)
                .map_err(|error| error.on(At(&endpoint)))?;
        }
        if self.servers.restore.is_under_way(chosen.probe.restoring, self.runtime.now()) {
            if chosen.probe.witness.is_empty() {
                let reason =
                    "parts of the store are missing; it waits some seconds, in case they are being restored";
                return Err(unavailable(operation, reason).on(At(&endpoint)).into());
            }
            // Renewals can use it meanwhile.
            return Ok(());
        }
        if chosen.probe.witness.is_empty() {
            let was_restoring = chosen.probe.restoring.is_some();
            chosen.probe = self.install(operation, &mut chosen.connection).await?;
            if !was_restoring {
                // This process has yet to wait for the restore that it finds now.
                chosen.probe.restoring = None;
            }
        }
        self.servers.has_seen_store.store(true, Ordering::Relaxed);
        let probe = &chosen.probe;
        let has_yielded =
            probe.record.as_ref().is_some_and(|it| read_only.iter().any(|old| old.has_yielded(it)));
        let may_serve = probe.is_known() || has_yielded || !is_checked;
        if !may_serve && self.purpose == Purpose::Hold {
            self.servers.search.forget_silence();
            let reason = probe.replication_risk().map(|risk| risk.message).unwrap_or_default();
            return Err(unavailable(operation, reason).on(At(&endpoint)).into());
        }
        if is_checked && probe.record.is_none() && probe.may_hide_replicas() {
            log::warn!("this server does not show whether it has replicas; {HIDDEN_REPLICAS}");
        }
        let is_safe = !is_checked || !probe.shows_replicas();
        let is_recorded = probe.is_known()
            && probe.record.as_ref().is_some_and(|it| it.is_current && (it.is_accepted || !is_safe));
        if probe.named_since.is_none() || (may_serve && !is_recorded) {
            self.claim(operation, chosen, may_serve, is_safe).await?;
        }
        if self.purpose == Purpose::Hold {
            *lock(&self.servers.served) = Some(chosen.probe.clone());
        }
        Ok(())
    }

    /// Creates the tables and the procedures that are missing.
    async fn install(&self, operation: &'static str, connection: &mut Connection) -> Result<Probe, Failure> {
        if !self.servers.config.migrates {
            let reason = "the store is not installed or not granted to this user, and the url has migrate=no; \
                          run the output of `hactl mysql-schema`, and then that of `hactl mysql-schema --account USER`";
            return Err(Error::new(ErrorKind::Incompatible, operation)
                .on(At(&connection.endpoint))
                .because(reason)
                .into());
        }
        schema::install(connection, operation).await.map_err(|failure| not_installed(operation, failure))?;
        Ok(Probe::read(&mut connection.query(operation, "call hatk_probe_v2()").await?)?)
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
        writable[0].probe.restoring = None;
        self.claim(operation, &mut writable[0], true, true).await?;
        Ok(true)
    }

    /// Makes the store name the server. If it `succeeds` the recorded primary, it serves sessions too.
    /// It disregards the restore that the probe shows, and no other.
    async fn claim(
        &self,
        operation: &'static str,
        server: &mut Candidate,
        succeeds: bool,
        is_safe: bool,
    ) -> Result<(), Failure> {
        let Candidate { connection, probe } = server;
        let stopped = match &probe.record {
            Some(record) if succeeds => literal(record.primary.server.as_bytes()),
            _ => "null".to_owned(),
        };
        let sql = format!(
            "call hatk_claim_v2({}, {}, {}, {}, {stopped}, {is_safe}, {})",
            literal(&probe.witness),
            self.runtime.random() >> 1,
            literal(probe.identity.server.as_bytes()),
            literal(probe.identity.cluster.as_bytes()),
            probe.restoring.unwrap_or(Restore::INCOMPLETE),
        );
        connection.query(operation, &sql).await?;
        *probe = Probe::read(&mut connection.query(operation, "call hatk_probe_v2()").await?)?;
        Ok(())
    }

    /// Connects to each address of each host, and changes nothing.
    pub(crate) async fn visit(&self, operation: &'static str) -> Result<Found, Error> {
        let mut writable = Vec::<Candidate>::new();
        let mut read_only = Vec::new();
        let mut errors = Vec::new();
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
        writable.sort_by_key(|it| primary::rank(&it.probe));
        Ok(Found { writable, read_only })
    }

    async fn ask_servers(&self, operation: &'static str) -> Result<Vec<Result<Candidate, Error>>, Error> {
        let MysqlConfig { endpoints, connect_timeout, .. } = &*self.servers.config;
        let password = self.password(operation).await?;
        let resolved = join_all(endpoints.iter().map(|endpoint| self.addresses(operation, endpoint))).await;
        let mut questions = Vec::new();
        let mut answers = Vec::new();
        for (endpoint, addresses) in endpoints.iter().zip(resolved) {
            let ask = |address: Option<SocketAddr>| {
                let server = address.map_or_else(|| endpoint.to_string(), |address| address.to_string());
                let target = Target { endpoint: endpoint.clone(), address, password: password.clone() };
                Question::new(server, Box::pin(self.probe(operation, target)))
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

    async fn probe(&self, operation: &'static str, target: Target) -> Result<Candidate, Error> {
        let mut connection = self.connector.connect(operation, target).await?;
        self.servers.config.password.iter().for_each(PasswordSource::accepted);
        let probe = match connection.query(operation, "call hatk_probe_v2()").await {
            Err(failure) if failure.lacks_schema() => {
                self.probe_bare(operation, &mut connection, &failure).await?
            }
            answer => Probe::read(&mut answer?)?,
        };
        if !is_supported(&probe.version) {
            return Err(Error::new(ErrorKind::Incompatible, operation).on(At(&connection.endpoint)).because(
                format_args!(
                    "its version is {:?}; use MySQL 8 or MariaDB 10.6, or a later one",
                    probe.version
                ),
            ));
        }
        connection.packet_max = probe.packet_max;
        Ok(Candidate { connection, probe })
    }

    /// Probes a server that lacks a part of the store. A proxy would send a `select` to a replica.
    async fn probe_bare(
        &self,
        operation: &'static str,
        connection: &mut Connection,
        cause: &Failure,
    ) -> Result<Probe, Error> {
        let variables = "show global variables where variable_name in \
                         ('version', 'max_allowed_packet', 'read_only', 'innodb_read_only')";
        let mut probe = Probe::of_server(&mut connection.query(operation, variables).await?)?;
        let rows = connection.query(operation, r"show tables like 'hatk\_%'").await?.rows()?;
        let tables: Vec<_> = rows.into_iter().map(|mut row| row.bytes()).collect::<Result<_, _>>()?;
        // An installation creates that table first, and a dump last. A dump can also replace the procedures.
        let is_partial = !tables.is_empty() && !tables.iter().any(|table| table == b"hatk_store");
        if is_partial || cause.lacks_table() || self.servers.has_seen_store.load(Ordering::Relaxed) {
            probe.restoring = Some(Restore::INCOMPLETE + tables.len() as u64);
        }
        Ok(probe)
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
fn not_installed(operation: &'static str, failure: Failure) -> Failure {
    if failure.error.kind() != ErrorKind::Denied {
        return failure;
    }
    let reason = "the store is not installed or its procedures are not granted to this user, who may not install \
                  it; run the output of `hactl mysql-schema`, and then that of `hactl mysql-schema --account USER`";
    Error::new(ErrorKind::Denied, operation)
        .on(failure.error.subject())
        .because(reason)
        .with_source(failure.error)
        .into()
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
