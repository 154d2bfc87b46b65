//! Requests to the primary: connections that are logged in and checked, and timeouts.

use std::future::poll_fn;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::lock;
use ha_core::runtime::{Instant, Runtime, within};
use redis::{Cmd, Value};
use tokio_util::sync::CancellationToken;

use crate::config::{Acks, Address, RedisConfig, RedisTls};
use crate::connection::{Connection, Dialer, command};
use crate::error::{Failure, FailureKind};
use crate::keys::Layout;
use crate::login::{Credentials, ask_logged_in};
use crate::scripts::answer::{Answer, malformed};
use crate::scripts::{Call, Known, Script};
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
    pub(crate) layout: Layout,
    topology: Arc<Topology>,
    /// A connection to a server that is still loading its data, and until when it is kept.
    starting: Mutex<Option<(Arc<Connection>, Instant)>>,
}

/// A connection that is logged in to a primary.
#[derive(Debug)]
pub(crate) struct Channel {
    transport: Connection,
    info: ServerInfo,
    primary: Arc<Primary>,
    /// When a script last checked the server's role on this connection, by its clock in
    /// microseconds.
    checked: AtomicU64,
    /// How often each script was sent here.
    loads: Mutex<[u32; Script::ALL.len()]>,
}

/// What a server says of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ServerInfo {
    is_primary: bool,
    /// The id of this run of the server, which no other server has.
    run: String,
    /// How many replicas follow it.
    replicas: usize,
    /// The policy by which it evicts any key when its memory is full, if it has one.
    eviction: Option<String>,
    /// It applies its settings about replicas also to what scripts write.
    limits_scripts: bool,
}

impl ServerInfo {
    /// Reads the answers to `INFO`.
    fn of(info: &str) -> Self {
        let value = |key: &str| info.lines().find_map(|line| line.trim().strip_prefix(key));
        let release = value("redis_version:").unwrap_or_default();
        let mut numbers = release.split('.').map(|number| number.parse::<u32>().unwrap_or(u32::MAX));
        let release = [(); 3].map(|()| numbers.next().unwrap_or(0));
        let policy = value("maxmemory_policy:").filter(|policy| policy.starts_with("allkeys-"));
        Self {
            is_primary: value("role:") == Some("master"),
            run: value("run_id:").unwrap_or_default().to_owned(),
            replicas: value("connected_slaves:").and_then(|count| count.parse().ok()).unwrap_or(0),
            eviction: policy.map(str::to_owned),
            limits_scripts: release >= [6, 2, 7] || release == [0, 0, 0],
        }
    }
}

impl Client {
    /// Refuses what cannot be used for TLS. Connects to nothing.
    pub(crate) fn new(
        config: Arc<RedisConfig>,
        layout: Layout,
        runtime: Arc<dyn Runtime>,
        topology: Arc<Topology>,
    ) -> Result<Self, Error> {
        config.tls.as_ref().map(RedisTls::load).transpose()?;
        Ok(Self { dialer: Dialer { config, runtime }, layout, topology, starting: Mutex::default() })
    }

    /// A new connection to the present primary, ready to use.
    pub(crate) async fn connect(&self) -> Result<Channel, Failure> {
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
        let connection = self.dialer.dial(&primary.address, turn, security, primary.connection()).await?;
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
        if self.dialer.config.checks_name {
            primary.saw_replicas(info.replicas, self.dialer.runtime.now());
        }
        let (checked, loads) = (AtomicU64::new(0), Mutex::default());
        Ok(Channel { transport: connection, info, primary: Arc::clone(primary), checked, loads })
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
        let introduced = self.introduce(connection, credentials);
        // A user who may not load scripts learns it now, and not after the server's next restart.
        let may_load = connection.send(command(TRIAL));
        let info = introduced.await?;
        may_load.await?;
        Ok(info)
    }

    /// Logs in, and asks the server what it is.
    fn introduce(
        &self,
        connection: &Connection,
        credentials: Option<Credentials>,
    ) -> impl Future<Output = Result<ServerInfo, Failure>> + Send + use<> {
        let logged_in = credentials.map(|credentials| credentials.send(connection));
        let database = self.dialer.config.database;
        let selected =
            (database > 0).then(|| connection.send(command(&[b"SELECT", database.to_string().as_bytes()])));
        let told = [&b"replication"[..], b"server", b"memory"]
            .map(|about| connection.send(command(&[b"INFO", about])));
        async move {
            if let Some(logged_in) = logged_in {
                logged_in.await?;
            }
            if let Some(selected) = selected {
                selected.await?;
            }
            let mut info = String::new();
            for told in told {
                let Value::BulkString(text) = told.await? else { return Err(malformed("it is not text")) };
                info.push_str(&String::from_utf8_lossy(&text));
                info.push('\n');
            }
            Ok(ServerInfo::of(&info))
        }
    }

    /// Checks that the URL still leads to the server of `channel`.
    ///
    /// Managed services, proxies and Kubernetes put another primary behind the same name, and
    /// connections to the earlier one may stay open. A server without replicas is not replaced like
    /// that. A server that refuses the new connection still counts as present.
    pub(crate) async fn check_name(&self, channel: &Channel, limit: Duration) -> Result<(), Failure> {
        let primary = channel.primary();
        if !self.dialer.config.checks_name || primary.replicas() == 0 {
            return Ok(());
        }
        // Certificates that are half renewed say nothing about the server.
        let Ok(security) = self.dialer.security() else { return Ok(()) };
        let ask = |credentials| {
            let turn = self.dialer.runtime.random();
            let dialing =
                self.dialer.dial(&primary.address, turn, security.clone(), CancellationToken::new());
            self.dialer.in_time(&primary.address, limit, async {
                let connection = dialing.await?;
                self.introduce(&connection, credentials).await
            })
        };
        let login = self.dialer.config.login.as_ref();
        match Box::pin(ask_logged_in(login, &self.dialer.runtime, limit / 4, ask)).await {
            Ok(now) if now.run == channel.info.run || !now.is_primary => Ok(()),
            Ok(_) => {
                self.topology.leave(primary);
                Err(Failure::new(
                    FailureKind::Elsewhere,
                    format_args!("{} now leads to another server", primary.address),
                ))
            }
            Err(failure) if failure.is_answer() => Ok(()),
            Err(failure) => Err(failure
                .advising("the server may have been replaced behind this name; acks=0 skips this check")),
        }
    }

    /// Whether the server has as many replicas as its `min-replicas-to-write` asks for.
    ///
    /// Releases before 6.2.7 do not apply that setting to the writes of scripts. So a write command
    /// without effect goes along.
    pub(crate) async fn check_replicas(&self, channel: &Channel, limit: Duration) -> Result<(), Failure> {
        if channel.info.limits_scripts {
            return Ok(());
        }
        self.send(channel, &[b"HDEL", self.layout.state().as_bytes(), b"-"], limit).await.map(drop)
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
    /// If the future is dropped, the server may or may not run the script.
    pub(crate) async fn call(
        &self,
        channel: &Channel,
        call: &Call,
        known: Known,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let replicas = if call.excuses_replicas { 0 } else { self.wanted_replicas(channel) };
        let known = Known { replicas, checked: channel.checked.load(Ordering::Relaxed), ..known };
        let command = call.command(&self.layout, &self.dialer.config, known);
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

#[cfg(test)]
mod tests {
    use super::ServerInfo;

    #[test]
    fn a_server_says_what_it_is() {
        let info = "# Replication\r\nrole:master\r\nconnected_slaves:2\r\n# Server\r\nredis_version:6.2.6\r\nrun_id:0a\r\n\
            maxmemory_policy:allkeys-lru\r\n";
        let found = ServerInfo::of(info);
        assert_eq!((found.is_primary, found.replicas, found.run.as_str()), (true, 2, "0a"));
        assert_eq!((found.eviction.as_deref(), found.limits_scripts), (Some("allkeys-lru"), false));
        for (release, limits) in [("6.2.7", true), ("7.0.0", true), ("255.255.255", true), ("6.0.16", false)]
        {
            let found =
                ServerInfo::of(&format!("redis_version:{release}\r\nmaxmemory_policy:noeviction\r\n"));
            assert_eq!((found.limits_scripts, found.eviction), (limits, None), "{release}");
        }
    }
}
