//! One connection to one server: how it is opened, a request, and its end.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::{Runtime, within};
use ha_core::{Error, ErrorKind, Secret};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, OptsBuilder};
use tokio::sync::{oneshot, watch};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::call::{Results, Row};
use crate::config::{Endpoint, MysqlConfig};
use crate::error::{At, Failure, unavailable};
use crate::login::{Login, Refusal, Way};
use crate::relay::{Link, Relay};

/// How long the server keeps the idle connections of a dead process, in seconds.
const WAIT_TIMEOUT: u32 = 600;
/// The largest request that any server accepts.
const PACKET_MAX: usize = 1 << 30;
/// A login goes on for this long, even if its caller has given up. By default, a server gives up then too.
const LOGIN_MAX: Duration = Duration::from_secs(10);
/// How long a server gets to end a connection.
const QUIT_WITHIN: Duration = Duration::from_millis(100);

/// Opens connections on one runtime.
#[derive(Clone, Debug)]
pub(crate) struct Connector {
    pub(crate) config: Arc<MysqlConfig>,
    pub(crate) runtime: Arc<dyn Runtime>,
    /// The task of each connection has a receiver.
    tasks: watch::Sender<()>,
}

#[derive(Debug)]
pub(crate) struct Connection {
    conn: Conn,
    pub(crate) endpoint: Endpoint,
    runtime: Arc<dyn Runtime>,
    timeout: Duration,
    /// The server's `max_allowed_packet`.
    pub(crate) packet_max: usize,
    /// Ends the relay.
    _close: DropGuard,
}

/// A server, and what to log in with.
pub(crate) struct Target {
    pub(crate) endpoint: Endpoint,
    /// `None` for a Unix socket.
    pub(crate) address: Option<SocketAddr>,
    pub(crate) password: Option<Secret>,
}

impl Connector {
    pub(crate) fn new(config: Arc<MysqlConfig>, runtime: Arc<dyn Runtime>) -> Self {
        Self { config, runtime, tasks: watch::Sender::default() }
    }

    /// Logs in. If this future is dropped, the login is completed in the background.
    pub(crate) async fn connect(&self, operation: &'static str, target: Target) -> Result<Connection, Error> {
        let endpoint = target.endpoint.clone();
        let (sender, logged_in) = oneshot::channel();
        let connector = self.clone();
        let running = self.tasks.subscribe();
        let task = async move {
            connector.carry(operation, target, sender).await;
            drop(running);
        };
        self.runtime.spawn("mysql-relay", Box::pin(task));
        let limit = self.config.connect_timeout;
        let Some(Ok(connection)) = within(&*self.runtime, limit, logged_in).await else {
            let reason = format_args!("no login within {limit:?}; is the server running?");
            return Err(unavailable(operation, reason).on(At(&endpoint)));
        };
        let mut connection = connection?;
        connection.prepare(operation).await?;
        Ok(connection)
    }

    /// Waits briefly until the connections that were dropped have said so to their servers.
    pub(crate) async fn finish(&self) {
        within(&*self.runtime, QUIT_WITHIN, self.tasks.closed()).await;
    }

    /// Logs in, hands the connection to `sender`, and carries it until it is dropped.
    async fn carry(
        &self,
        operation: &'static str,
        target: Target,
        sender: oneshot::Sender<Result<Connection, Error>>,
    ) {
        let limit = self.config.connect_timeout.max(LOGIN_MAX);
        let (conn, mut link) = match within(&*self.runtime, limit, self.log_in(operation, &target)).await {
            Some(Ok(both)) => both,
            Some(Err(error)) => return drop(sender.send(Err(error))),
            None => return,
        };
        let dropped = CancellationToken::new();
        drop(sender.send(Ok(Connection {
            conn,
            endpoint: target.endpoint,
            runtime: Arc::clone(&self.runtime),
            timeout: self.config.timeout,
            packet_max: PACKET_MAX,
            _close: dropped.clone().drop_guard(),
        })));
        dropped.run_until_cancelled(link.copy()).await;
        drop(link.library);
        within(&*self.runtime, QUIT_WITHIN, link.server.quit()).await;
    }

    async fn log_in(&self, operation: &'static str, target: &Target) -> Result<(Conn, Link), Error> {
        let Target { endpoint, address, password } = target;
        let MysqlConfig { tls, user, database, connect_timeout, .. } = &*self.config;
        let (client, path);
        let way = if let Endpoint::Host { name, .. } = endpoint
            && let Some(address) = *address
        {
            client = tls.for_connection().map_err(|error| {
                Error::new(ErrorKind::Denied, operation).on(error.subject()).because(error.reason())
            })?;
            Way::Tcp { host: name, address, client: client.as_ref() }
        } else {
            path = endpoint.to_string();
            Way::Socket(&path)
        };
        let no_port = |error| unavailable(operation, format_args!("cannot listen on loopback: {error}"));
        let relay = Relay::listen().await.map_err(no_port)?;
        let own = relay.address().map_err(no_port)?;
        let options = OptsBuilder::default()
            .ip_or_hostname(own.ip().to_string())
            .tcp_port(own.port())
            .resolved_ips(Some([own.ip()]))
            .user(Some(relay.user(user)))
            .pass(password.as_ref().map(Secret::expose))
            .db_name(Some(database))
            .prefer_socket(false)
            // The login decides whether the server may ask for it.
            .enable_cleartext_plugin(true)
            // Without these two, the library would ask the server for them.
            .max_allowed_packet(Some(PACKET_MAX))
            .wait_timeout(Some(WAIT_TIMEOUT as usize));
        let login = Login { way, tls, password: password.as_ref(), connect_timeout: *connect_timeout };
        // The library fails when the relay does, which knows the reason.
        let (link, conn) = tokio::join!(Box::pin(login.run(relay)), Conn::new(options));
        let link = link.map_err(|refusal| match refusal {
            Refusal::ByServer(error) => Failure::of_login(operation, endpoint, error).error,
            Refusal::ByClient(reason) => {
                Error::new(ErrorKind::Denied, operation).on(At(endpoint)).because(reason)
            }
            Refusal::Broken(error) => unavailable(operation, error).on(At(endpoint)),
        })?;
        Ok((conn.map_err(|error| Failure::of(operation, endpoint, error))?, link))
    }
}

impl Connection {
    /// Sends `sql`, and reads all its results. After a failure without an answer, drop the connection.
    pub(crate) async fn query(&mut self, operation: &'static str, sql: &str) -> Result<Results, Failure> {
        self.query_lasting(operation, sql, Duration::ZERO).await
    }

    /// Like [`query`](Self::query), for a request that waits in the server for up to `wait`.
    pub(crate) async fn query_lasting(
        &mut self,
        operation: &'static str,
        sql: &str,
        wait: Duration,
    ) -> Result<Results, Failure> {
        let Self { conn, endpoint, runtime, timeout, packet_max, .. } = self;
        if sql.len() >= *packet_max {
            return Err(Error::new(ErrorKind::TooLarge, operation)
                .on(At(&*endpoint))
                .because(format_args!(
                    "the request has {} bytes; raise max_allowed_packet from {packet_max}",
                    sql.len()
                ))
                .into());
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
        match within(&**runtime, *timeout + wait, Box::pin(read)).await {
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

    /// Overrides the defaults of the server that would change what the procedures do. ProxySQL tracks each of
    /// these variables. Any other would tie the connection to one server.
    async fn prepare(&mut self, operation: &'static str) -> Result<(), Error> {
        // A call that this process has given up stops waiting for its lock soon afterwards.
        let lock_wait = self.timeout.as_secs() + 1;
        let settings = format!(
            "set autocommit = 1, sql_safe_updates = 0, sql_mode = '', \
             sql_select_limit = 18446744073709551615, time_zone = '+00:00', wait_timeout = {WAIT_TIMEOUT}, \
             innodb_lock_wait_timeout = {lock_wait}, lock_wait_timeout = {lock_wait}"
        );
        self.query(operation, &settings).await?;
        Ok(())
    }
}
