//! Requests to the primary: connections that are logged in and checked, and timeouts.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::{LookUpMark, Resolver, lock};
use ha_core::log;
use ha_core::runtime::{Instant, Runtime, within};
use ha_core::tls::TlsClient;
use redis::{Cmd, Value};

use crate::config::{Acks, Address, RedisConfig, RedisTls};
use crate::connection::{Connection, Dialer, command};
use crate::error::{Failure, FailureKind};
use crate::identity::{NameCheck, Reached};
use crate::info::ServerInfo;
use crate::keys::Keyspace;
use crate::login::Credentials;
use crate::rights;
use crate::scripts::answer::{Answer, Status};
use crate::scripts::{Call, Expiry, Known, Script};
use crate::topology::{Primary, Topology};

/// A command without effect. A server refuses it while it starts, and to a user who may not load
/// scripts.
const TRIAL: &[&[u8]] = &[b"SCRIPT", b"LOAD", b"return 0"];

/// How long a connection to a starting server is kept. By then its name may lead to another one.
const STARTING_KEPT: Duration = Duration::from_secs(5);

/// How one session reaches the primary.
#[derive(Debug)]
pub(crate) struct Client {
    pub(crate) dialer: Dialer,
    pub(crate) keyspace: Keyspace,
    topology: Arc<Topology>,
    /// A connection to a server that is still loading its data, and until when it is kept.
    starting: Mutex<Option<(Arc<Connection>, Instant)>>,
    /// Whether the latest check of the name has failed. Only the first failure in a row is logged.
    is_unconfirmed: AtomicBool,
    /// Whether a connection has checked the rights of the user. Only the first one does.
    has_rights: AtomicBool,
}

/// A connection that is logged in to a primary.
#[derive(Debug)]
pub(crate) struct Channel {
    transport: Connection,
    info: ServerInfo,
    primary: Arc<Primary>,
    /// A mark from before it began to connect.
    opened: LookUpMark,
    /// The address of its name, if that had only one.
    only_address: Option<SocketAddr>,
    /// The certificates with which it was opened.
    security: Option<TlsClient>,
    /// When the latest shared check of the name began, and its result.
    name_checked: tokio::sync::Mutex<Option<(Instant, Result<(), Failure>)>>,
    /// When a script last checked the server's role on this connection, by its clock in
    /// microseconds.
    checked: AtomicU64,
    /// How often each script was sent here.
    loads: Mutex<[u32; Script::ALL.len()]>,
}

impl Client {
    /// Refuses what cannot be used for TLS. Connects to nothing.
    pub(crate) fn new(
        config: Arc<RedisConfig>,
        keyspace: Keyspace,
        runtime: Arc<dyn Runtime>,
        resolver: Resolver,
        topology: Arc<Topology>,
    ) -> Result<Self, Error> {
        config.tls.as_ref().map(RedisTls::load).transpose()?;
        Ok(Self {
            dialer: Dialer { config, runtime, resolver },
            keyspace,
            topology,
            starting: Mutex::default(),
            is_unconfirmed: AtomicBool::new(false),
            has_rights: AtomicBool::new(false),
        })
    }

    /// A new connection to the present primary, ready to use.
    pub(crate) async fn connect(&self) -> Result<Channel, Failure> {
        let mut connected = self.connect_to_primary().await?;
        // The name may have moved since the other connections were opened. A session must not renew
        // on one server and commit on another.
        if self.admit(&connected).is_err() {
            connected = self.connect_to_primary().await?;
            self.admit(&connected)?;
        }
        Ok(connected)
    }

    /// Fails, and ends all connections, if `channel` leads to another server than the earlier ones.
    fn admit(&self, channel: &Channel) -> Result<(), Failure> {
        if self.dialer.config.checks_name && !channel.primary.is_server(channel.info.id.as_deref()) {
            return Err(self.leave(channel.primary()));
        }
        Ok(())
    }

    async fn connect_to_primary(&self) -> Result<Channel, Failure> {
        let primary = self.topology.find(&self.dialer).await?;
        let connect = |turn| self.connect_to(&primary, turn);
        let connected = Box::pin(primary.in_turn(self.dialer.runtime.random(), connect)).await;
        self.topology.tried(&self.dialer, &primary, connected.is_ok());
        connected
    }

    /// Asks a sentinel or node for the primary, and leaves one that was replaced.
    pub(crate) async fn check_primary(&self) {
        self.topology.check(&self.dialer).await;
    }

    /// Whether the sentinels or the cluster say now that `primary` is in office and well.
    pub(crate) async fn vouch(&self, primary: &Primary) -> bool {
        self.topology.vouch(&self.dialer, primary).await
    }

    /// Like [`vouch`](Self::vouch), and they have heard of it within `span`.
    pub(crate) async fn vouch_within(&self, primary: &Primary, span: Duration) -> bool {
        self.topology.vouch_within(&self.dialer, primary, span).await
    }

    /// How many replicas have to follow the primary of `channel`.
    pub(crate) fn wanted_replicas(&self, channel: &Channel) -> usize {
        match self.dialer.config.acks {
            Acks::None => 0,
            Acks::AtLeast(count) => usize::from(count.get()),
            Acks::All => channel.primary().replicas(),
        }
    }

    async fn connect_to(&self, primary: &Arc<Primary>, turn: u64) -> Result<Channel, Failure> {
        self.check_started(&primary.address).await?;
        let security = self.dialer.security()?;
        let opened = self.dialer.resolver.mark();
        let route = self.dialer.route(&primary.address).await?.in_turn(turn);
        let connection = self.dialer.dial(&route, security.as_ref(), primary.connection()).await?;
        // After the dial, so that an outage of the server causes no calls of the source.
        let credentials = match &self.dialer.config.login {
            Some(login) => Some(login.current(&self.dialer.runtime).await?),
            None => None,
        };
        let greeting = self.greet(&connection, credentials);
        let greeted = self.dialer.in_time(&primary.address, self.dialer.config.timeout, greeting).await;
        let user =
            self.dialer.config.login.as_ref().and_then(|login| login.user.as_deref()).unwrap_or("default");
        let info = match greeted {
            Ok(info) => info,
            Err(failure) => {
                if failure.is_starting() {
                    *lock(&self.starting) =
                        Some((Arc::new(connection), self.dialer.runtime.now() + STARTING_KEPT));
                }
                return Err(failure.of_user(user, &primary.address).before_any_request());
            }
        };
        if !info.is_primary {
            return Err(Failure::new(FailureKind::Elsewhere, "this server is not the primary"));
        }
        Ok(Channel {
            transport: connection,
            info,
            primary: Arc::clone(primary),
            opened,
            only_address: route.only_address(),
            security,
            name_checked: tokio::sync::Mutex::default(),
            checked: AtomicU64::new(0),
            loads: Mutex::default(),
        })
    }

    /// Fails while a starting server is still loading its data. The question goes over the kept
    /// connection: new connections of a fleet would slow the loading down until it lasts a ttl.
    async fn check_started(&self, address: &Address) -> Result<(), Failure> {
        let kept = lock(&self.starting).clone().filter(|(_, until)| self.dialer.runtime.now() < *until);
        if let Some((connection, _)) = kept {
            let answer = self
                .dialer
                .in_time(address, self.dialer.config.timeout, connection.send(command(TRIAL)))
                .await;
            if let Some(failure) = answer.err().filter(Failure::is_starting) {
                return Err(failure.before_any_request());
            }
        }
        *lock(&self.starting) = None;
        Ok(())
    }

    /// Logs in, and finds out what the server is, in one round trip.
    async fn greet(
        &self,
        connection: &Connection,
        credentials: Option<Credentials>,
    ) -> Result<ServerInfo, Failure> {
        let logged_in = credentials.map(|credentials| credentials.send(connection));
        let database = self.dialer.config.database;
        let selected =
            (database > 0).then(|| connection.send(command(&[b"SELECT", database.to_string().as_bytes()])));
        let info = ServerInfo::ask(connection, ServerInfo::ALL);
        // A user who may not load scripts learns it now, and not after the server's next restart.
        let may_load = connection.send(command(TRIAL));
        let allowed =
            (!self.has_rights.load(Ordering::Relaxed)).then(|| rights::check(connection, &self.keyspace));
        if let Some(logged_in) = logged_in {
            logged_in.await?;
        }
        if let Some(selected) = selected {
            selected.await?;
        }
        let info = info.await?;
        may_load.await?;
        if let Some(allowed) = allowed
            && info.is_primary
        {
            allowed.await?;
            self.has_rights.store(true, Ordering::Relaxed);
        }
        Ok(info)
    }

    /// Succeeds only if the URL has led to the server of `channel` since this call began. If it
    /// leads to another primary, all connections to the old one end.
    pub(crate) async fn check_name(&self, channel: &Channel, limit: Duration) -> Result<(), Failure> {
        self.check_name_since(self.dialer.resolver.mark(), channel, limit).await
    }

    /// Like [`check_name`](Self::check_name), counted from the mark `since`.
    pub(crate) async fn check_name_since(
        &self,
        since: LookUpMark,
        channel: &Channel,
        limit: Duration,
    ) -> Result<(), Failure> {
        if !self.dialer.config.checks_name || self.is_own_proof(since, channel).await {
            return Ok(());
        }
        let check = NameCheck {
            dialer: &self.dialer,
            address: &channel.primary.address,
            // The files may be half renewed.
            security: self.dialer.security().unwrap_or_else(|_| channel.security.clone()),
            open: &channel.transport,
            server: &channel.info,
            since,
            limit,
        };
        let reached = Box::pin(check.run()).await;
        let was_unconfirmed = self.is_unconfirmed.swap(reached.is_err(), Ordering::Relaxed);
        if !was_unconfirmed && let Err(failure) = &reached {
            // The open connections may work, so nothing else shows why the grants are about to end.
            log::warn!("{}", failure.clone().into_error("check the name of the server"));
        }
        match reached? {
            Reached::SameServer => Ok(()),
            Reached::OtherPrimary => Err(self.leave(channel.primary())),
        }
    }

    /// Whether `channel` itself shows where the name leads: it was opened after `since`, and a look-up
    /// from that time has found only its address.
    async fn is_own_proof(&self, since: LookUpMark, channel: &Channel) -> bool {
        if channel.opened < since || channel.info.id.is_none() || channel.only_address.is_none() {
            return false;
        }
        let found = self.dialer.route_since(since, &channel.primary.address).await;
        found.is_ok_and(|route| route.only_address() == channel.only_address)
    }

    /// Like [`check_name`](Self::check_name), but the pipelined calls of a channel share a check.
    async fn check_name_together(&self, channel: &Channel, limit: Duration) -> Result<(), Failure> {
        // A commit may still be on its caller's thread, which cannot open a connection.
        yield_to_io_runtime().await;
        let called = self.dialer.runtime.now();
        let mut latest = channel.name_checked.lock().await;
        if let Some((_, result)) = latest.as_ref().filter(|(began, _)| *began > called) {
            return result.clone();
        }
        let began = self.dialer.runtime.now();
        let result = self.check_name(channel, limit).await;
        *latest = Some((began, result.clone()));
        result
    }

    /// Ends all connections to `primary`, whose name leads to another server.
    fn leave(&self, primary: &Primary) -> Failure {
        self.topology.leave(primary);
        Failure::new(FailureKind::Elsewhere, format_args!("{} now leads to another server", primary.address))
            .advising("the name must lead to only one primary at a time")
    }

    /// Whether the server has as many replicas as its `min-replicas-to-write` asks for.
    ///
    /// Releases before 6.2.7 do not apply that setting to the writes of scripts. So a write command
    /// without effect goes along.
    pub(crate) async fn check_replicas(&self, channel: &Channel, limit: Duration) -> Result<(), Failure> {
        if channel.info.limits_scripts {
            return Ok(());
        }
        self.send(channel, &[b"HDEL", self.keyspace.state().as_bytes(), b"-"], limit).await.map(drop)
    }

    /// Sends a command that is no script, and waits for its answer.
    pub(crate) async fn send(
        &self,
        channel: &Channel,
        parts: &[&[u8]],
        limit: Duration,
    ) -> Result<Value, Failure> {
        self.answered(channel, command(parts), limit).await
    }

    /// Calls a script, and waits for its answer at most for `limit`.
    ///
    /// A server that lacks the script is sent it, and the caller tries again. If each new
    /// connection brought all 200 KiB of scripts, a fleet would overload a server that has just
    /// restarted.
    ///
    /// Behind a name, a script that finds an expired session does nothing until the name has been
    /// checked. The session may live on at a new primary, and its holder keeps its grants there.
    ///
    /// If the future is dropped, the server may or may not run the script.
    pub(crate) async fn call(
        &self,
        channel: &Channel,
        call: &Call,
        known: Known,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let wanted = self.wanted_replicas(channel);
        let (replicas, expiry) = match (call.vouched_after, call.script()) {
            (Some(time), _) => (0, Expiry::Until(time)),
            _ if !self.dialer.config.checks_name => (wanted, Expiry::All),
            // These cannot be repeated here, because a `WAIT` may follow them.
            (None, Script::Open | Script::Renew) => (wanted, Expiry::None),
            (None, _) => (wanted, Expiry::Report),
        };
        let known = Known { replicas, expiry, ..known };
        let answer = self.call_once(channel, call, known, limit).await?;
        if answer.status != Status::Overdue {
            return Ok(answer);
        }
        let again = async {
            self.check_name_together(channel, limit).await?;
            self.call_once(channel, call, Known { expiry: Expiry::Until(answer.now), ..known }, limit).await
        };
        Box::pin(again).await
    }

    async fn call_once(
        &self,
        channel: &Channel,
        call: &Call,
        known: Known,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let known = Known { checked: channel.checked.load(Ordering::Relaxed), ..known };
        let command = call.command(&self.keyspace, &self.dialer.config, known);
        let loads_before = lock(&channel.loads)[call.script().index()];
        let answer = self.answered(channel, command, limit).await.inspect_err(|failure| {
            if failure.lacks_script() {
                channel.load(call.script(), loads_before);
            }
        })?;
        let answer = Answer::parse(answer).inspect_err(|_| channel.leave())?;
        if known.is_checked_by(answer.now) {
            channel.checked.store(answer.now, Ordering::Relaxed);
        }
        Ok(answer)
    }

    /// Sends several commands without effect, and returns the answer to each.
    pub(crate) async fn send_all(
        &self,
        channel: &Channel,
        commands: &[Vec<&[u8]>],
    ) -> Result<Vec<Result<Value, Failure>>, Failure> {
        let answers: Vec<_> = commands.iter().map(|parts| channel.transport.send(command(parts))).collect();
        let all = async {
            let mut all = Vec::with_capacity(answers.len());
            for answer in answers {
                all.push(answer.await);
            }
            Ok(all)
        };
        self.dialer
            .in_time(&channel.primary.address, self.dialer.config.timeout, all)
            .await
            .inspect_err(|_| channel.leave())
    }

    async fn answered(&self, channel: &Channel, command: Cmd, limit: Duration) -> Result<Value, Failure> {
        let answer = within(&*self.dialer.runtime, limit, channel.transport.send(command)).await;
        let answer = answer.unwrap_or_else(|| {
            let address = &channel.primary.address;
            Err(Failure::new(FailureKind::Unknown, format_args!("no answer from {address} within {limit:?}")))
        });
        answer.inspect_err(|failure| {
            if failure.breaks_connection() && !failure.lacks_script() {
                // The connection may be half open, and would swallow the next requests.
                channel.leave();
            }
        })
    }
}

impl Channel {
    /// The server that it leads to.
    pub(crate) fn primary(&self) -> &Primary {
        &self.primary
    }

    /// The policy by which the server evicts any key when its memory is full, if it has one.
    pub(crate) fn eviction(&self) -> Option<&str> {
        self.info.eviction.as_deref()
    }

    /// Repeats `attempt` once if the server lacked a script, which it has been sent by then.
    pub(crate) async fn again_with_script<F>(&self, attempt: impl Fn() -> F) -> Result<Answer, Failure>
    where
        F: Future<Output = Result<Answer, Failure>>,
    {
        let mut answered = attempt().await;
        if answered.as_ref().is_err_and(Failure::lacks_script) {
            answered = attempt().await;
        }
        if answered.as_ref().is_err_and(Failure::lacks_script) {
            // The greeting of the next connection shows why the server takes no script.
            self.leave();
        }
        answered
    }

    /// Sends `script`, unless another call has done that since it was sent `loads_before` times.
    fn load(&self, script: Script, loads_before: u32) {
        let loads = &mut lock(&self.loads)[script.index()];
        if *loads == loads_before {
            *loads = loads.wrapping_add(1);
            // The next call shows whether it has worked.
            self.transport.send_and_forget(command(&[b"SCRIPT", b"LOAD", script.source().as_bytes()]));
        }
    }

    /// Ends the connection for all its users.
    pub(crate) fn leave(&self) {
        self.transport.break_off();
    }
}

/// Ends the first poll of a commit. Unlike tokio's `yield_now` it needs no runtime on this thread.
async fn yield_to_io_runtime() {
    let mut is_first = true;
    poll_fn(|cx| {
        if !std::mem::take(&mut is_first) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// A connection that is made when it is needed, and again when it is broken.
#[derive(Debug, Default)]
pub(crate) struct LazyChannel {
    current: Mutex<Option<Arc<Channel>>>,
    connecting: tokio::sync::Mutex<()>,
}

impl LazyChannel {
    /// The connection. Callers that find none wait for the same new one.
    pub(crate) async fn channel(&self, client: &Client) -> Result<Arc<Channel>, Failure> {
        if let Some(channel) = self.current() {
            return Ok(channel);
        }
        // A commit begins on its caller's thread, which may have no runtime or a foreign one. The
        // connection has to belong to the session's runtime.
        yield_to_io_runtime().await;
        let _one_at_a_time = self.connecting.lock().await;
        if let Some(channel) = self.current() {
            return Ok(channel);
        }
        let channel = Arc::new(client.connect().await?);
        *lock(&self.current) = Some(Arc::clone(&channel));
        Ok(channel)
    }

    fn current(&self) -> Option<Arc<Channel>> {
        lock(&self.current).clone().filter(|channel| !channel.transport.is_broken())
    }
}
