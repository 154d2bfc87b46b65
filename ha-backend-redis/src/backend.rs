//! The backend: its capabilities, opening a session, and the calls of the contract.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::backend::{
    CheckedSession, LookUpMark, Resolver, SessionContext, SessionProtocol, check_ttl, commit, least_hold,
    lock,
};
use ha_core::log;
use ha_core::runtime::{Backoff, Runtime};
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks,
    Name, OpenSession, Outcome, Page, Renewal, Risk, Scope, Session, SessionId, SessionRequest,
    StoreCondition, Txn, WatchStream, WatchTarget,
};

use crate::client::{Channel, Client};
use crate::commit::RedisSession;
use crate::config::{Acks, Address, RedisConfig, Site};
use crate::connection::LOOK_UP_MAX;
use crate::error::{Failure, FailureKind};
use crate::keys::Keyspace;
use crate::mailbox::{Watch, read_mailbox};
use crate::read;
use crate::rollback::History;
use crate::scripts::answer::{Answer, NEVER, Status};
use crate::scripts::{Call, Script, micros};
use crate::session::{SessionInner, end_expired_sessions};
use crate::topology::{CHECK, Topology};

/// Redis or Valkey as a store: one server, a primary monitored by sentinels, or a cluster.
///
/// All sessions of one value share their knowledge of the store's history and of its primary.
/// Create one value per store in each process.
#[derive(Clone)]
pub struct RedisBackend {
    config: Arc<RedisConfig>,
    capabilities: Arc<Capabilities>,
    namespaces: Arc<Mutex<BTreeMap<Name, Namespace>>>,
    resolver: Resolver,
}

/// What all sessions in a namespace share.
#[derive(Clone)]
struct Namespace {
    history: Arc<History>,
    topology: Arc<Topology>,
}

impl RedisBackend {
    /// Creates the backend for the store that `config` names. Does not connect.
    #[must_use]
    pub fn new(config: RedisConfig) -> Self {
        let capabilities = Arc::new(capabilities_of(&config));
        Self {
            config: Arc::new(config),
            capabilities,
            namespaces: Arc::default(),
            resolver: Resolver::default(),
        }
    }

    /// Says why the loss of one server would stop `namespace`, if it would.
    ///
    /// # Errors
    /// If the primary cannot be asked.
    ///
    /// # Cancel safety
    /// The call changes nothing, so dropping it has no effect.
    pub async fn single_point_of_failure(
        &self,
        namespace: &Name,
        runtime: Arc<dyn Runtime>,
    ) -> Result<Option<String>, Error> {
        let keyspace = Keyspace::new(&self.config.prefix, namespace);
        let topology = self.namespace_state(namespace).topology;
        let client = Client::new(
            Arc::clone(&self.config),
            keyspace,
            runtime,
            self.resolver.clone(),
            Arc::clone(&topology),
        )?;
        let found = Box::pin(crate::redundancy::examine(&client, &topology)).await;
        found.map_err(|failure| failure.into_error("examine the servers"))
    }

    fn namespace_state(&self, namespace: &Name) -> Namespace {
        let begin = || {
            let keyspace = Keyspace::new(&self.config.prefix, namespace);
            let topology = Arc::new(Topology::new(&self.config, keyspace.state()));
            Namespace { history: Arc::default(), topology }
        };
        lock(&self.namespaces).entry(namespace.clone()).or_insert_with(begin).clone()
    }
}

impl fmt::Debug for RedisBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RedisBackend").field(&self.config).finish()
    }
}

#[async_trait]
impl Backend for RedisBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        self.config.check()?;
        check_ttl(&self.capabilities, request.ttl)?;
        let Namespace { history, topology } = self.namespace_state(&request.namespace);
        history.expect_ttl(least_hold(self.config.hold).max(request.ttl.unwrap_or_default()));
        let session = open(&self.config, &self.resolver, history, topology, request).await?;
        let session = RedisSession::new(session, Arc::clone(&self.capabilities));
        Ok(Arc::new(CheckedSession::new(Arc::new(session))))
    }
}

fn capabilities_of(config: &RedisConfig) -> Capabilities {
    let mut capabilities = Capabilities::new("redis", Scope::Hosts);
    capabilities.uses_connections = true;
    // The clock of the server counts microseconds.
    capabilities.ttl_step = Duration::from_micros(1);
    // A primary that was replaced, and does not know it yet, answers from its old state.
    capabilities.linearizable_reads = false;
    capabilities.survives_failover = false;
    capabilities.may_be_volatile = !config.accepts_loss;
    capabilities.lists_collections = true;
    capabilities.has_clock = true;
    // A mailbox leaves out long values, but the release notice of a lock is short.
    // Gain: 1.3 times the hand-overs of a mutex among six nodes (test profile).
    capabilities.watches_tell_values = true;
    capabilities.watches_keep_order = true;
    // Gain: 1.2 times the items of eight workers that claim 100 at a time (test profile).
    capabilities.takes = true;
    // Gain: 1.14 times the items of a runner (`cargo xtask bench release redis items`).
    capabilities.settles_with_takes = true;
    // The caller of a commit queues it for the connection, whose task writes it. Together with
    // `plain.lua` an uncontended mutex is 1.2 times as fast (test profile). Alone it gains 1.07
    // (`uncontended`, release build).
    capabilities.commits_inline = true;
    capabilities.backend = match config.site {
        Site::One(_) => "redis",
        Site::Sentinel { .. } => "redis+sentinel",
        Site::Cluster(_) => "redis+cluster",
    };
    if !config.trusts_first_use {
        capabilities.hold_advice =
            "if this namespace is certainly new, `?first_use=grant` in the url avoids it";
    }
    // An old primary that is cut off answers as before. Only required acknowledgements keep it from
    // renewing grants that its successor gives to others.
    capabilities.exclusive_in_failover = match config.site {
        // No other server replaces one that is reached by a local socket.
        Site::One(Address::Socket(_)) => true,
        // Another server may appear behind the same name.
        Site::One(_) => config.checks_name || config.is_never_replaced,
        Site::Sentinel { .. } | Site::Cluster(_) => config.acks == Acks::All,
    };
    capabilities
}

impl SessionProtocol for RedisSession {
    fn context(&self) -> &SessionContext {
        &self.inner.context
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        self.inner.renew().await
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.inner.retry("list", || read::page(&self.inner, "list", collection, &page, None)).await
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        let operation = "list collections";
        self.inner.retry(operation, || read::collections(&self.inner, operation, &page)).await
    }

    async fn clock(self: &Arc<Self>) -> Result<ClockReading, Error> {
        let operation = "read the store's clock";
        self.inner.retry(operation, || read::clock(&self.inner, operation)).await
    }

    async fn condition(self: &Arc<Self>) -> Result<Option<StoreCondition>, Error> {
        let operation = "examine the store";
        let read =
            || async { crate::condition::read(&self.inner).await.map_err(|it| it.into_error(operation)) };
        self.inner.retry(operation, read).await
    }

    async fn risks(self: &Arc<Self>) -> Result<Vec<Risk>, Error> {
        let operation = "examine the store";
        let session = &self.inner;
        let ttl = self.inner.context.ttl();
        let hold = session.config().hold;
        let examine = || async { session.risk_of_loss().await.map_err(|it| it.into_error(operation)) };
        let mut risks = Vec::from_iter(session.retry(operation, examine).await?);
        // The opening has told the longest ttl on record, so a fleet with one ttl needs no request.
        if ttl.is_some_and(|ttl| session.history.known().hold <= micros(least_hold(hold).max(ttl))) {
            return Ok(risks);
        }
        let call = Call::new(Script::Ttls, session.caller());
        let answer = session.retry(operation, || session.request(operation, &call)).await?;
        let ttls = answer.ttls().map_err(|failure| failure.into_error(operation))?;
        risks.extend(ttls.risk(hold, ttl));
        Ok(risks)
    }

    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::<Self>::clone(self))
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        WatchStream::new(Watch::open(Arc::clone(&self.inner), target))
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        self.inner.end_other(other).await
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        self.inner.close().await
    }

    fn dropped(self: &Arc<Self>) {
        self.inner.abandon();
    }
}

const OPEN: &str = "open a session";
const OPEN_PATIENCE: Duration = Duration::from_secs(5);
const CHECK_SPREAD_MICROS: u64 = 1_000_000;

/// Opens what `request` asks for.
async fn open(
    config: &Arc<RedisConfig>,
    resolver: &Resolver,
    history: Arc<History>,
    topology: Arc<Topology>,
    request: SessionRequest,
) -> Result<Arc<SessionInner>, Error> {
    let began = request.runtime.now();
    let since = resolver.mark();
    let mut backoff = Backoff::urgent();
    loop {
        let keyspace = Keyspace::new(&config.prefix, &request.namespace);
        let runtime = Arc::clone(&request.runtime);
        let client =
            Client::new(Arc::clone(config), keyspace, runtime, resolver.clone(), Arc::clone(&topology))?;
        // Each attempt has its own id, so it cannot be confused with an earlier one. An abandoned
        // session owns nothing, and ends by its ttl.
        let session = SessionInner::new(client, Arc::clone(&history), id(&request)?, request.ttl);
        let failure = match attempt(&session, &request, since).await {
            Ok(()) => {
                let session = Arc::new(session);
                session.context.spawn("redis-mailbox", read_mailbox(Arc::clone(&session)));
                session.context.spawn("redis-expiry", end_expired_sessions(Arc::clone(&session)));
                // A session checks the name with its renewals, but an observer has none.
                if config.site.has_failover() || (config.checks_name && request.ttl.is_none()) {
                    session.context.spawn("redis-primary", check_primary(Arc::clone(&session)));
                }
                return Ok(session);
            }
            Err(failure) => failure,
        };
        // A new call would need a new look-up, which takes as long.
        let patience = if failure.awaits_look_up() { LOOK_UP_MAX } else { OPEN_PATIENCE };
        if !failure.is_transient() || request.runtime.now() >= began + patience.max(config.timeout * 3) {
            return Err(failure.into_error(OPEN));
        }
        let awaits_upgrade = failure.awaits_upgrade();
        request.attempt_failed(failure.into_error(OPEN));
        if awaits_upgrade {
            // The next attempt tells what is still in the way.
            end_dead_sessions(&session).await.ok();
        }
        backoff.wait(&*request.runtime).await;
    }
}

async fn attempt(session: &SessionInner, request: &SessionRequest, since: LookUpMark) -> Result<(), Failure> {
    let channel = session.requests.channel(&session.client).await?;
    refuse_eviction(session, &channel)?;
    // The opening counts as a renewal. The name is checked first, so that a failure leaves no session.
    if request.ttl.is_some() {
        session.client.check_name_since(since, &channel, session.config().timeout).await?;
    }
    let ttl = request.ttl.map_or(0, micros);
    let call = Call::new(Script::Open, session.caller());
    let call = call.with(ttl.to_string()).with(request.node.as_str());
    if request.ttl.is_none() {
        // An observer has no life to prove.
        return session.call_on(&channel, &call, session.config().timeout).await.map(drop);
    }
    let answer = session.call_acknowledged(&channel, &call, session.config().timeout).await?;
    if answer.status == Status::Taken {
        return Err(Failure::new(FailureKind::Refused, "a session has the same id by chance"));
    }
    session.history.saw_ttl(answer.longest_ttl(), session.now());
    warn_of_hold(session, &answer, request);
    Ok(())
}

/// Ends the expired sessions of an earlier format, also while a replica is missing. There may be no
/// process of that format left to do it.
async fn end_dead_sessions(session: &SessionInner) -> Result<(), Failure> {
    let client = &session.client;
    let channel = session.requests.channel(client).await?;
    let check = Call::new(Script::Check, None);
    let timeout = session.config().timeout;
    if session.config().checks_name {
        session.call_on(&channel, &check, timeout).await?;
    } else if session.config().acks == Acks::All && client.vouch(channel.primary()).await {
        // Scripts refuse to answer before the upgrade, so the server's time is unknown.
        session.call_on(&channel, &check.excusing_replicas(NEVER), timeout).await?;
    }
    Ok(())
}

/// Logs why the first grants will wait.
fn warn_of_hold(session: &SessionInner, answer: &Answer, request: &SessionRequest) {
    if answer.hold.is_zero() {
        return;
    }
    let namespace = &request.namespace;
    let hold = answer.hold;
    let at = &session.config().site;
    if answer.is_first_use() {
        log::warn!(
            ?namespace, ?hold, %at,
            "this namespace is new, or its server was emptied, which looks the same: the first grants wait this long; say \
             first_use=grant if no server is ever emptied while services run"
        );
    } else {
        log::warn!(
            ?namespace, ?hold, %at,
            "the server was restarted, replaced or emptied and may have forgotten grants, or the namespace is new: new grants \
             wait this long"
        );
    }
}

/// Notices a new primary also while the session is idle and no request fails.
async fn check_primary(session: Arc<SessionInner>) {
    loop {
        let runtime = Arc::clone(session.runtime());
        // The random delay keeps the processes of a fleet apart.
        let spread = Duration::from_micros(runtime.random() % CHECK_SPREAD_MICROS);
        tokio::select! {
            biased;
            () = session.context.end().begun() => return,
            () = runtime.sleep_until(runtime.now() + CHECK + spread) => {}
        }
        session.client.check_primary().await;
        if session.config().checks_name
            && let Ok(channel) = session.requests.channel(&session.client).await
            && let Err(failure) = session.client.check_name(&channel, session.config().timeout).await
        {
            log::debug!(%failure, "an observer may be on an old primary");
        }
    }
}

/// Refuses a server that evicts any key when its memory is full: it can forget grants at any time.
fn refuse_eviction(session: &SessionInner, channel: &Channel) -> Result<(), Failure> {
    if session.config().accepts_eviction {
        return Ok(());
    }
    let Some(policy) = channel.eviction() else { return Ok(()) };
    let address = &channel.primary().address;
    let failure = Failure::new(
        FailureKind::Unsupported,
        format_args!(
            "the maxmemory-policy of {address} is {policy}, by which it forgets grants when its memory is full"
        ),
    );
    Err(failure.advising("set it to noeviction, or say eviction=accept"))
}

/// A random id. The server refuses one that a live session has.
fn id(request: &SessionRequest) -> Result<SessionId, Error> {
    let one = request.runtime.random();
    let other = request.runtime.random() >> 32;
    SessionId::parse(&format!("{one:016x}{other:08x}"))
}

#[async_trait]
impl MoveHooks for RedisSession {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        let operation = "list the sessions";
        self.inner.retry(operation, || read::sessions(&self.inner, operation)).await
    }
}

#[cfg(test)]
mod tests {
    use super::RedisBackend;
    use crate::config::RedisConfig;
    use ha_core::runtime::TokioRuntime;
    use ha_core::spi::{Backend, Name, SessionRequest};
    use ha_core::{ErrorKind, StoreUrl};
    use std::sync::Arc;

    #[tokio::test]
    async fn a_password_before_the_host_is_refused_and_not_shown() {
        let backend = RedisBackend::new(RedisConfig::new("app:trustno1@h", 6379));
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        let name = |text| Name::parse(text).unwrap();
        let request = SessionRequest::observer(name("n"), name("node"), runtime);
        let error = backend.open_session(request).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        assert!(!format!("{backend:?} {error:?} {error}").contains("trustno1"));
    }

    #[test]
    fn capabilities_say_what_a_deployment_does_not_give() {
        for (url, backend, is_exclusive) in [
            ("redis://h", "redis", true),
            ("redis://h?acks=0", "redis", false),
            ("redis+unix:///run/r.sock?acks=0", "redis", true),
            ("redis+sentinel://h/main", "redis+sentinel", true),
            ("redis+sentinel://h/main?acks=1", "redis+sentinel", false),
            ("redis+cluster://h", "redis+cluster", true),
            ("redis+cluster://h?acks=0", "redis+cluster", false),
        ] {
            let config = RedisConfig::from_url(&StoreUrl::parse(url).unwrap()).unwrap();
            let backend_of = RedisBackend::new(config);
            let capabilities = backend_of.capabilities();
            assert_eq!(
                (capabilities.backend, capabilities.exclusive_in_failover),
                (backend, is_exclusive),
                "{url}"
            );
            assert!(!capabilities.survives_failover && !capabilities.linearizable_reads);
        }
    }
}
