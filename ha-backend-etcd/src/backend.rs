//! The backend: its capabilities, how it opens a session, and which servers it accepts.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock, Mutex, Weak};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use ha_core::backend::{
    CheckedSession, EndReason, Resolver, Retry, SessionContext, check_ttl, fragile_quorum, lock,
    session_record,
};
use ha_core::log;
use ha_core::runtime::{Backoff, Runtime};
use ha_core::spi::{Backend, Capabilities, Scope, Session, SessionId, SessionRequest, TokenBase};
use ha_core::{Error, ErrorKind};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use crate::client::{
    Client, Compare, Connection, Endpoint, Endpoints, Is, Lane, Lease, Login, Member, Read, SessionLogin,
    Step, TxnRequest, retry_read,
};
use crate::config::{EtcdConfig, EtcdTls};
use crate::error::{Failure, FailureKind};
use crate::inner::{GrantedLease, SessionInner};
use crate::keys::{Keyspace, session_text};
use crate::rollback::RollbackDetector;
use crate::txn::STEPS_MAX;
use crate::witness;

/// An etcd cluster as a store.
///
/// All sessions of one value share one login and the known history of the store. Create one value
/// per cluster in each process.
#[derive(Clone)]
pub struct EtcdBackend {
    config: Arc<EtcdConfig>,
    rollback: Arc<RollbackDetector>,
    resolver: Resolver,
    /// All sessions share this login.
    login: Option<Arc<Login>>,
    /// The last attempt to open a session, if it failed.
    failed_open: Arc<Mutex<Option<FailedOpen>>>,
}

impl EtcdBackend {
    /// Creates the backend for the cluster that `config` names. Does not connect.
    #[must_use]
    pub fn new(config: EtcdConfig) -> Self {
        let rollback = RollbackDetector::default();
        rollback.expect_ttl(config.recovery_hold.unwrap_or_default());
        let login = config.credentials.clone().map(|(user, password)| Arc::new(Login::new(user, password)));
        Self {
            config: Arc::new(config),
            rollback: Arc::new(rollback),
            resolver: Resolver::default(),
            login,
            failed_open: Arc::default(),
        }
    }

    /// Describes the settings of compaction and quota that let the store fill up, as far as one member
    /// shows them.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn storage_warnings(&self, runtime: Arc<dyn Runtime>) -> Vec<String> {
        let Ok(client) = self.client(runtime, None, 0) else { return Vec::new() };
        crate::condition::storage_warnings(&client).await
    }

    /// Says why the loss of one server would stop the users of this URL, if it would.
    ///
    /// # Errors
    /// If no member lists the members.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn single_point_of_failure(&self, runtime: Arc<dyn Runtime>) -> Result<Option<String>, Error> {
        let context = SessionContext::new(SessionId::parse(&session_text(0))?, None, Arc::clone(&runtime));
        let client = self.client(runtime, None, 0)?;
        let voters = retry_read(&context, || count_voters(&client))
            .await
            .map_err(|it| it.into_error("list the members"))?;
        let hosts = client.endpoints.members().iter().map(|member| member.endpoint().clone());
        let answers = Vec::from_iter(ask_hosts(hosts, client.timeout()).await.into_values().flatten());
        let is_silent = |host: &&String| answers.iter().all(|each| each.host != **host);
        let silent = Vec::from_iter(self.config.endpoints.iter().filter(is_silent).cloned());
        Ok(fragile_quorum(voters, answers.len(), &silent))
    }

    fn client(&self, runtime: Arc<dyn Runtime>, ttl: Option<Duration>, turn: u64) -> Result<Client, Error> {
        let Self { config, rollback, login, .. } = self;
        let tls = config.tls.clone().map(Arc::new);
        // Files that cannot be used are reported at once.
        tls.as_deref().map(EtcdTls::client).transpose()?;
        let login = login.clone().map(|login| SessionLogin { login, runtime: Arc::clone(&runtime) });
        let endpoint = |address: &String| Endpoint {
            address: address.clone(),
            resolver: self.resolver.clone(),
            tls: tls.clone(),
            login: login.clone(),
            transport: config.transport,
        };
        let endpoints = Endpoints::new(config.endpoints.iter().map(endpoint).collect(), turn);
        Ok(Client::new(endpoints, runtime, Arc::clone(rollback), config.timeout, ttl))
    }
}

impl fmt::Debug for EtcdBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("EtcdBackend").field(&self.config).finish()
    }
}

#[async_trait]
impl Backend for EtcdBackend {
    fn capabilities(&self) -> &Capabilities {
        capabilities()
    }

    fn on_token_base(&self, read: &TokenBase) {
        self.rollback.on_token_base(read);
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        check_ttl(capabilities(), request.ttl)?;
        if let Some((_, password)) = self.config.credentials.as_ref().filter(|(_, it)| it.latest().is_none())
        {
            // Within a request, a source that is late would look like a member that is.
            password.current(&request.runtime).await?;
        }
        let session = Opener::new(self, request)?.open().await?;
        Ok(Arc::new(CheckedSession::new(session)))
    }
}

/// What every supported etcd can do, with the default limits of a server.
fn capabilities() -> &'static Capabilities {
    static CAPABILITIES: LazyLock<Capabilities> = LazyLock::new(|| {
        let mut capabilities = Capabilities::new("etcd", Scope::Hosts);
        capabilities.uses_connections = true;
        capabilities.ttl_step = Duration::from_secs(1);
        // The backend does not trust the sessions in a restored backup (ADR 9).
        capabilities.sessions_outlive_discontinuity = false;
        // A read walks over all names of its range in the history. A busy lock leaves hundreds of
        // thousands before the next compaction. Gain of reusing names: twice the rate of an
        // uncontended lock after 10,000 turns without a compaction (test profile).
        capabilities.remembers_names = true;
        capabilities.revisions_restart = true;
        capabilities.entries_advised = Some(100_000);
        capabilities.lists_collections = true;
        capabilities.has_clock = true;
        // Gain of release notices: 1.5 times the hand-overs of a mutex among six nodes, and twice
        // as many at a round trip of 4 ms (test profile).
        capabilities.watches_tell_values = true;
        capabilities.watches_keep_order = true;
        // The server takes 128 conditions: one for each entry, and one for the session. It takes as
        // many steps, and the slot needs one.
        capabilities.operations_max = 120;
        capabilities
    });
    &CAPABILITIES
}

const OPERATION: &str = "open a session";
/// How long the other members get to tell their versions.
const OTHER_VERSIONS: Duration = Duration::from_millis(250);

/// Opens one session: a lease with a new id, and a record with the same lifetime.
struct Opener<'a> {
    backend: &'a EtcdBackend,
    request: SessionRequest,
    keyspace: Keyspace,
    /// Paces the retries while there is no session yet.
    context: SessionContext,
}

/// What the next attempt learns from a failed one. Each has a new client, which knows no failures.
#[derive(Clone, Copy)]
struct FailedOpen {
    /// The next attempt gets more time than this.
    took: Duration,
    /// The number that chose the member. The next attempt asks the following member, because random
    /// choices could hit a silent one until the caller gives up.
    turn: u64,
}

/// Why an attempt to open a session failed.
enum OpenError {
    /// A request failed. Its class tells whether another attempt can succeed.
    Request(Failure),
    Final(Error),
}

impl From<Failure> for OpenError {
    fn from(failure: Failure) -> Self {
        Self::Request(failure)
    }
}

impl From<Error> for OpenError {
    fn from(error: Error) -> Self {
        Self::Final(error)
    }
}

impl<'a> Opener<'a> {
    fn new(backend: &'a EtcdBackend, request: SessionRequest) -> Result<Self, Error> {
        let keyspace = Keyspace::new(&backend.config.prefix, &request.namespace);
        let context =
            SessionContext::new(SessionId::parse(&session_text(0))?, None, Arc::clone(&request.runtime));
        Ok(Self { backend, request, keyspace, context: context.with_attempt_timeout(backend.config.timeout) })
    }

    /// Opens a session, or an observer.
    async fn open(&self) -> Result<Arc<SessionInner>, Error> {
        let Some(ttl) = self.request.ttl else { return self.observer().await };
        let mut retry = Retry::new(&self.context, OPERATION);
        let last = *lock(&self.backend.failed_open);
        let mut turn = last.map_or_else(|| self.request.runtime.random(), |failed| failed.turn);
        loop {
            turn = turn.wrapping_add(1);
            let client = self.client(turn)?;
            let waited = lock(&self.backend.failed_open).take().map_or(Duration::ZERO, |failed| failed.took);
            client.endpoints.members().iter().for_each(|member| member.timed_out_after(waited));
            let began = self.context.now();
            let failure = match self.attempt(client, ttl).await {
                Ok(session) => return Ok(session),
                Err(OpenError::Final(error)) => return Err(error),
                Err(OpenError::Request(failure)) => failure,
            };
            let took = self.context.now().saturating_since(began);
            *lock(&self.backend.failed_open) = Some(FailedOpen { took, turn });
            // The next attempt has another lease.
            let is_of_lease = matches!(failure.kind, FailureKind::LeaseExists | FailureKind::LeaseNotFound);
            if !(failure.is_transient() || is_of_lease) {
                return Err(failure.into_error(OPERATION));
            }
            self.request.attempt_failed(failure.duplicate().into_error(OPERATION));
            retry.after(failure.into_error(OPERATION)).await?;
        }
    }

    async fn observer(&self) -> Result<Arc<SessionInner>, Error> {
        let client = self.client(self.request.runtime.random())?;
        let session = self.session(client, self.new_id(), None, Vec::new())?;
        let (silent, _) = tokio::try_join!(
            Box::pin(check_hosts(&session.client, session.client.timeout())),
            Box::pin(check_server(&session.client, &self.context, &session.record)),
        )?;
        check_later(&session, silent);
        Ok(session)
    }

    /// Each attempt has an id of its own, so the late effect of an earlier one cannot be mistaken
    /// for it. The lease of a failed attempt owns nothing, and is revoked in the background.
    async fn attempt(&self, client: Client, ttl: Duration) -> Result<Arc<SessionInner>, OpenError> {
        let lease = self.new_id();
        let label = session_record(&self.request.node, ttl);
        let member = client.endpoints.pick(client.now());
        let seconds = i64::try_from(ttl.as_secs() + u64::from(ttl.subsec_nanos() > 0)).unwrap_or(i64::MAX);
        let granting = client.attempt(&member, Lane::Requests, client.timeout(), |connection| async move {
            connection.grant(lease, seconds).await
        });
        // The checks run beside the grant, because the lease is running out meanwhile.
        let record = self.keyspace.session(&session_text(lease));
        let granted = tokio::try_join!(
            biased;
            Box::pin(async { granting.await.map_err(OpenError::Request) }),
            Box::pin(async { Ok(check_server(&client, &self.context, &record).await?) }),
            Box::pin(async { Ok(check_hosts(&client, client.timeout().min(ttl / 4)).await?) }),
        );
        let ((header, granted), has_witness, silent) = match granted {
            Ok(granted) => granted,
            Err(OpenError::Request(failure)) if failure.is_not_applied() => return Err(failure.into()),
            Err(error) => {
                abandon(self.session(
                    client,
                    lease,
                    Some(GrantedLease { lease, ttl, has_witness: false }),
                    label,
                )?);
                return Err(error);
            }
        };
        let grant = GrantedLease { lease, ttl: Duration::from_secs(granted), has_witness };
        let session = self.session(client, lease, Some(grant), label)?;
        let unfinished = Unfinished(Some(Arc::clone(&session)));
        session.client.verify_cluster(&member, session.client.rollback.known(), header)?;
        if grant.ttl < ttl {
            let reason = format!("the server granted a ttl of {:?} instead of {ttl:?}", grant.ttl);
            return Err(Error::new(ErrorKind::Unsupported, OPERATION).because(reason).into());
        }
        // The ttl is noted before the session has anything that a rollback could forget.
        session.client.rollback.expect_ttl(grant.ttl);
        write_record(&session, grant).await?;
        unfinished.finished();
        check_later(&session, silent);
        Ok(session)
    }

    fn client(&self, turn: u64) -> Result<Client, Error> {
        self.backend.client(Arc::clone(&self.request.runtime), self.request.ttl, turn)
    }

    /// A random positive number. The server refuses it if a lease has it now.
    fn new_id(&self) -> i64 {
        i64::try_from(self.request.runtime.random() >> 1).unwrap_or(1).max(1)
    }

    fn session(
        &self,
        client: Client,
        id: i64,
        grant: Option<GrantedLease>,
        label: Vec<u8>,
    ) -> Result<Arc<SessionInner>, Error> {
        let id = SessionId::parse(&session_text(id))?;
        Ok(Arc::new(SessionInner::new(id, capabilities(), client, self.keyspace.clone(), grant, label)))
    }
}

async fn write_record(session: &SessionInner, grant: GrantedLease) -> Result<(), Failure> {
    let lease = grant.lease;
    let absent = Compare { key: session.record.clone(), is: Is::CreatedAt(0) };
    let put =
        Step::Put { key: session.record.clone(), value: session.label.clone(), lease: Lease::Of(lease) };
    let mut request = TxnRequest { when: vec![absent], then: vec![put], otherwise: Vec::new() };
    if grant.has_witness {
        let client = &session.client;
        let lease = witness::partner(lease);
        let seconds = i64::try_from(grant.ttl.as_secs()).unwrap_or(0) + witness::OUTLIVES_BY;
        let member = client.endpoints.pick(client.now());
        client
            .attempt(
                &member,
                Lane::Requests,
                client.timeout(),
                |it| async move { it.grant(lease, seconds).await },
            )
            .await?;
        let key = session.keyspace.witness(session.id().as_str());
        request.then.push(Step::Put { key, value: Vec::new(), lease: Lease::Of(lease) });
    }
    let answer = session.client.txn(request).await?;
    if !answer.succeeded {
        return Err(Failure::new(FailureKind::LeaseExists, "another session has this id"));
    }
    session.context.set_epoch(answer.header.revision);
    Ok(())
}

/// Refuses a server that this backend cannot work with. Its answer also shows the current revision.
/// Returns whether sessions need a [witness].
async fn check_server(client: &Client, context: &SessionContext, record: &[u8]) -> Result<bool, Error> {
    let (taken, is_known) = tokio::join!(biased; Box::pin(check_limit(client, context, record)), Box::pin(check_version(client, context)));
    taken?;
    let Some(version) = is_known? else { return Ok(false) };
    if !version.revokes_renewed_leases() && !has_defective_member(client).await {
        return Ok(false);
    }
    // A single server has no other leader.
    Ok(!matches!(retry_read(context, || count_voters(client)).await, Ok(1)))
}

/// Whether any member of the URL revokes renewed leases, as in the middle of an upgrade. A silent one is
/// not waited for.
async fn has_defective_member(client: &Client) -> bool {
    let members = client.endpoints.members();
    if members.len() == 1 {
        return false;
    }
    let ask = async |member: &Member| {
        let status = member.connection(Lane::Requests).ok()?.1.status().await.ok()?;
        Version::parse(&status.version)
    };
    let versions = join_all(members.iter().map(|member| timeout(OTHER_VERSIONS, ask(member)))).await;
    versions.into_iter().flatten().flatten().any(Version::revokes_renewed_leases)
}

async fn count_voters(client: &Client) -> Result<usize, Failure> {
    let member = client.endpoints.pick(client.now());
    client.attempt(&member, Lane::Requests, client.timeout(), |it| async move { it.voters().await }).await
}

/// Refuses a server that does not take the longest transaction of this backend.
async fn check_limit(client: &Client, context: &SessionContext, record: &[u8]) -> Result<(), Error> {
    let absent = Compare { key: record.to_vec(), is: Is::CreatedAt(0) };
    let read = Step::Read(Read::revisions(record.to_vec()));
    // A server with a lower limit refuses this now, and not a commit later.
    let request = TxnRequest { when: vec![absent; STEPS_MAX], then: vec![read], otherwise: Vec::new() };
    match client.read_txn(context, request).await {
        Ok(_) => Ok(()),
        Err(failure) if failure.kind == FailureKind::TooLarge => {
            Err(Error::new(ErrorKind::Unsupported, OPERATION)
                .because(format_args!("{failure}; start the servers with --max-txn-ops={STEPS_MAX} or more")))
        }
        Err(failure) => Err(failure.into_error(OPERATION)),
    }
}

/// Refuses a server that is too old. One that refuses to tell its version is accepted.
async fn check_version(client: &Client, context: &SessionContext) -> Result<Option<Version>, Error> {
    let ask = || async {
        let member = client.endpoints.pick(client.now());
        Ok((ask_version(client, &member).await?, member))
    };
    match retry_read(context, ask).await {
        Ok((Some(version), member)) => version.check(member.address()).map(|()| Some(version)),
        Ok((None, _)) => Ok(None),
        Err(failure) if failure.is_transient() => Err(failure.into_error(OPERATION)),
        Err(failure) => {
            // With authentication on, current releases tell their version only to root.
            log::info!(%failure, "the server does not report its version, so the version is not checked");
            Ok(None)
        }
    }
}

async fn ask_version(client: &Client, member: &Member) -> Result<Option<Version>, Failure> {
    let asking = client.attempt(member, Lane::Requests, client.timeout(), |connection| async move {
        connection.status().await
    });
    Ok(Version::parse(&asking.await?.version))
}

/// Tries once, in the background, to revoke the lease that an attempt may have left.
///
/// The lease owns no entry, and ends by its ttl. Retries would pile up with each failed attempt,
/// and keep an overloaded server from ever recovering.
fn abandon(session: Arc<SessionInner>) {
    let runtime = Arc::clone(session.runtime());
    let revoking = async move {
        let Some(grant) = session.grant else { return };
        session.dismiss_witness(grant.lease).await;
        if let Err(failure) = session.revoke(grant.lease).await {
            log::debug!(session = %session.id(), %failure, "the unused lease will expire after its ttl");
        }
    };
    runtime.spawn("etcd-abandon", Box::pin(revoking));
}

/// Revokes the lease of an attempt that is dropped before it has finished.
struct Unfinished(Option<Arc<SessionInner>>);

impl Unfinished {
    fn finished(mut self) {
        self.0 = None;
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        if let Some(session) = self.0.take() {
            session.end(EndReason::Closed);
            abandon(session);
        }
    }
}

// All hosts of the URL have to belong to one cluster.
//
// No server refuses a client of another cluster. A host can belong to another one by mistake, or
// because its address was given away. Its clients would then hold the same locks as those of the
// other hosts. So the backend asks each host before it uses a session. It asks a silent host until
// that answers, and ends the session if it finds two clusters.

const MIXED: EndReason = EndReason::Other(
    "the hosts of the URL belong to several clusters, which do not know of each other's locks",
);

/// The addresses that answered, by the ids of their clusters.
type Clusters = BTreeMap<u64, Vec<Responder>>;

/// An address that answered.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Responder {
    /// The host, as the URL has it.
    host: String,
    /// One of its addresses, if it is a name.
    address: SocketAddr,
}

/// Asks all hosts which cluster they belong to, unless that is known. Returns the hosts that were
/// silent for `patience`.
///
/// # Errors
/// `InvalidInput` if they belong to several clusters.
async fn check_hosts(client: &Client, patience: Duration) -> Result<Vec<Endpoint>, Error> {
    let hosts = || client.endpoints.members().iter().map(|member| member.endpoint().clone());
    // A single address cannot disagree with another one.
    let is_one =
        client.endpoints.len() == 1 && hosts().all(|host| host.address.parse::<SocketAddr>().is_ok());
    if is_one || hosts().all(|host| client.rollback.is_host_known(&host.address)) {
        return Ok(Vec::new());
    }
    let clusters = ask_hosts(hosts(), patience).await;
    require_one_cluster(&clusters)?;
    for (cluster, responders) in &clusters {
        responders.iter().for_each(|each| client.rollback.note_host(&each.host, *cluster));
    }
    let has_answered = |host: &Endpoint| clusters.values().flatten().any(|each| each.host == host.address);
    Ok(hosts().filter(|host| !has_answered(host)).collect())
}

/// Asks the silent hosts until each has answered. Ends the session if they show two clusters.
fn check_later(session: &Arc<SessionInner>, silent: Vec<Endpoint>) {
    if !silent.is_empty() {
        session.context.spawn("etcd-hosts", ask_until_answered(Arc::downgrade(session), silent));
    }
}

async fn ask_until_answered(session: Weak<SessionInner>, mut silent: Vec<Endpoint>) {
    let mut backoff = Backoff::patient();
    while let Some(session) = session.upgrade().filter(|session| !session.is_over()) {
        let runtime = Arc::clone(session.runtime());
        let patience = session.client.timeout();
        let clusters = ask_hosts(silent.iter().cloned(), patience).await;
        let ours = session.client.rollback.known().cluster;
        let of_ours = clusters.get(&ours).map_or(&[][..], Vec::as_slice);
        silent.retain(|host| !of_ours.iter().any(|each| each.host == host.address));
        // Another cluster may have replaced ours. Then all hosts agree on it.
        if clusters.keys().any(|cluster| *cluster != ours)
            && let Err(error) = check_hosts(&session.client, patience).await
        {
            log::error!(session = %session.id(), %error, "the session ends");
            session.end(MIXED);
            return;
        }
        if silent.is_empty() {
            return;
        }
        // This task must not keep a dropped session alive.
        drop(session);
        backoff.wait(&*runtime).await;
    }
}

/// Asks each address of each host, on connections that are not kept.
async fn ask_hosts(hosts: impl Iterator<Item = Endpoint>, patience: Duration) -> Clusters {
    let until = Instant::now() + patience;
    let mut asking: JoinSet<_> = hosts.map(|host| ask_host(host, until)).collect();
    let mut clusters = Clusters::new();
    while let Some(answers) = asking.join_next().await {
        for (cluster, responder) in answers.unwrap_or_default() {
            clusters.entry(cluster).or_default().push(responder);
        }
    }
    clusters
}

async fn ask_host(host: Endpoint, until: Instant) -> Vec<(u64, Responder)> {
    let addresses = host.addresses(until - Instant::now()).await;
    let ask_one = |address: SocketAddr| {
        let at = host.at(address);
        let host = host.address.clone();
        async move {
            let cluster = async { Connection::open(&at, 0)?.cluster().await };
            let cluster = timeout_at(until, cluster).await.ok()?.ok()?;
            // Some proxies leave the id out.
            (cluster != 0).then_some((cluster, Responder { host, address }))
        }
    };
    let asking: JoinSet<_> = addresses.into_iter().map(ask_one).collect();
    asking.join_all().await.into_iter().flatten().collect()
}

/// Refuses more than one cluster.
fn require_one_cluster(clusters: &Clusters) -> Result<(), Error> {
    if clusters.len() <= 1 {
        return Ok(());
    }
    let named = clusters.iter().map(|(cluster, responders)| {
        let mut responders = responders.clone();
        responders.sort_unstable();
        let responders: Vec<String> = responders.iter().map(ToString::to_string).collect();
        format!("{} to {cluster:x}", responders.join(" and "))
    });
    let named: Vec<String> = named.collect();
    Err(Error::new(ErrorKind::InvalidInput, OPERATION).because(format_args!(
        "the hosts of the URL belong to {} clusters, which do not know of each other's locks: {}; name members of one \
         cluster only",
        clusters.len(),
        named.join(", ")
    )))
}

impl fmt::Display for Responder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.host)?;
        if self.address.to_string() == self.host { Ok(()) } else { write!(f, " ({})", self.address) }
    }
}

/// The oldest series whose transactions and watches work as this backend needs them.
const OLDEST: (u64, u64) = (3, 4);

/// The version of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    major: u64,
    minor: u64,
    patch: u64,
}

impl Version {
    /// Parses `3.5.16`, also with a suffix, as in `3.6.0-rc.1`.
    fn parse(text: &str) -> Option<Self> {
        let core = text.split(['-', '+']).next()?;
        let mut parts = core.split('.').map(|part| part.parse().ok());
        Some(Self { major: parts.next()??, minor: parts.next()??, patch: parts.next()?? })
    }

    /// Refuses a release that is too old. Warns of one whose defects this backend can only work
    /// around.
    fn check(self, member: &str) -> Result<(), Error> {
        let Self { major, minor, patch } = self;
        if (major, minor) < OLDEST {
            return Err(Error::new(ErrorKind::Incompatible, "open a session")
                .on(format_args!("at {member}"))
                .because(format_args!(
                    "it runs etcd {major}.{minor}.{patch}, and 3.4 is the oldest that works; update it"
                )));
        }
        if !self.is_recommended() {
            log::warn!(
                member,
                version = format_args!("{major}.{minor}.{patch}"),
                "this etcd has known defects in leases, watches and reads; 3.5.28, 3.6.9 or later is recommended"
            );
        }
        Ok(())
    }

    /// Whether a leader that was replaced can still revoke leases that its successor has renewed.
    fn revokes_renewed_leases(self) -> bool {
        matches!((self.major, self.minor, self.patch), (3, 4, ..31) | (3, 5, ..13))
    }

    /// Whether the release has the fixes for lost leases, late watches, and stale reads after a
    /// pause.
    fn is_recommended(self) -> bool {
        match (self.major, self.minor) {
            (3, 4) => false,
            (3, 5) => self.patch >= 28,
            (3, 6) => self.patch >= 9,
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use ha_core::ErrorKind;

    use super::{Clusters, Responder, Version, require_one_cluster};

    fn responder(host: &str, address: &str) -> Responder {
        Responder { host: host.into(), address: address.parse().unwrap() }
    }

    #[test]
    fn hosts_of_two_clusters_are_refused_by_name_and_id() {
        let ours = vec![responder("b:2379", "10.0.0.2:2379"), responder("10.0.0.1:2379", "10.0.0.1:2379")];
        let mut clusters = Clusters::from([(0xa1, ours)]);
        assert!(require_one_cluster(&clusters).is_ok() && require_one_cluster(&Clusters::new()).is_ok());
        // One name can stand for two clusters, too.
        clusters.insert(0xb2, vec![responder("b:2379", "10.0.0.3:2379")]);
        let error = require_one_cluster(&clusters).unwrap_err().to_string();
        let named = "10.0.0.1:2379 and b:2379 (10.0.0.2:2379) to a1, b:2379 (10.0.0.3:2379) to b2";
        assert!(error.contains(named), "{error}");
    }

    fn version(text: &str) -> Version {
        Version::parse(text).unwrap()
    }

    #[test]
    fn versions_are_read_with_and_without_a_suffix() {
        assert!(version("3.6.0-rc.1") > version("3.5.16"));
        assert!(version("3.10.0") > version("3.4.23+git"));
        assert_eq!(Version::parse("unknown"), None);
    }

    #[test]
    fn servers_older_than_3_4_are_refused() {
        assert_eq!(version("3.3.27").check("h:2379").unwrap_err().kind(), ErrorKind::Incompatible);
        assert!(version("3.4.0").check("h:2379").is_ok());
    }

    #[test]
    fn each_series_has_a_release_that_stops_revoking_renewed_leases() {
        let revokes = |text| version(text).revokes_renewed_leases();
        assert_eq!(["3.4.30", "3.5.12"].map(revokes), [true; 2]);
        assert_eq!(["3.4.31", "3.5.13", "3.6.0"].map(revokes), [false; 3]);
    }

    #[test]
    fn only_versions_with_the_fixes_are_recommended() {
        for (text, recommended) in [
            ("3.4.38", false),
            ("3.5.27", false),
            ("3.5.28", true),
            ("3.6.8", false),
            ("3.6.9", true),
            ("3.7.0", true),
        ] {
            assert_eq!(version(text).is_recommended(), recommended, "{text}");
        }
    }
}
