//! Opening a session: a lease with an id of its own, and a record that lives as long.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ha_core::backend::{lock, session_record};
use ha_core::runtime::Backoff;
use ha_core::spi::{SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};

use crate::backend::EtcdBackend;
use crate::caller::Client;
use crate::client::{Compare, Endpoint, Failure, FailureKind, Is, Lease, Read, Step, TxnRequest};
use crate::hosts;
use crate::keys::Layout;
use crate::link::{GrantedLease, SessionInner};
use crate::over::Why;
use crate::page::session_text;
use crate::plan::STEPS_MAX;
use crate::pool::{Endpoints, Lane};
use crate::version::Version;

const OPERATION: &str = "open a session";

/// Opens a session, or an observer.
pub(crate) async fn open(backend: &EtcdBackend, request: SessionRequest) -> Result<Arc<SessionInner>, Error> {
    let layout = Layout::new(&backend.config.prefix, &request.namespace);
    let Some(ttl) = request.ttl else {
        let client = client(backend, &request)?;
        let session = session(client, layout, id(&request), None, Vec::new())?;
        let (silent, ()) = tokio::try_join!(
            Box::pin(hosts::check_hosts(&session.client, session.client.timeout())),
            Box::pin(check_server(&session.client, &session.record)),
        )?;
        hosts::check_later(&session, silent);
        return Ok(session);
    };
    let give_up = client(backend, &request)?.give_up_at();
    let mut backoff = Backoff::urgent();
    loop {
        // Each attempt has an id of its own: what became of an earlier one can never be mistaken for this one.
        let client = client(backend, &request)?;
        let waited = std::mem::take(&mut *lock(&backend.failed_open_took));
        client.endpoints.members().iter().for_each(|member| member.timed_out_after(waited));
        let began = client.now();
        let failure = match attempt(client, &layout, &request, ttl).await? {
            Ok(session) => return Ok(session),
            Err(failure) => failure,
        };
        *lock(&backend.failed_open_took) = request.runtime.now().saturating_since(began);
        // Another attempt has another lease.
        let is_of_lease = matches!(failure.kind, FailureKind::LeaseExists | FailureKind::LeaseNotFound);
        if !(failure.is_transient() || is_of_lease) || request.runtime.now() >= give_up {
            return Err(failure.into_error(OPERATION));
        }
        request.attempt_failed(failure.into_error(OPERATION));
        backoff.wait(&*request.runtime).await;
    }
}

fn client(backend: &EtcdBackend, request: &SessionRequest) -> Result<Client, Error> {
    let EtcdBackend { config, rollback, login, .. } = backend;
    let tls = config.tls.clone().map(Arc::new);
    // What cannot be used at all is said at once.
    tls.as_deref().map(crate::tls::EtcdTls::client).transpose()?;
    let endpoint = |address: &String| Endpoint {
        address: address.clone(),
        tls: tls.clone(),
        login: login.clone(),
        transport: config.transport,
    };
    let endpoints = config.endpoints.iter().map(endpoint).collect();
    let runtime = Arc::clone(&request.runtime);
    let endpoints = Endpoints::new(endpoints, runtime.random());
    Ok(Client::new(endpoints, runtime, Arc::clone(rollback), config.timeout, request.ttl))
}

/// A positive number that was hardly ever used before. The server refuses it if a lease has it now.
fn id(request: &SessionRequest) -> i64 {
    i64::try_from(request.runtime.random() >> 1).unwrap_or(1).max(1)
}

fn session(
    client: Client,
    layout: Layout,
    id: i64,
    grant: Option<GrantedLease>,
    label: Vec<u8>,
) -> Result<Arc<SessionInner>, Error> {
    let id = SessionId::parse(&session_text(id))?;
    Ok(Arc::new(SessionInner::new(client, layout, id, grant, label)))
}

/// One attempt, with an id of its own. What it leaves when it fails owns nothing, and is revoked in the background.
async fn attempt(
    client: Client,
    layout: &Layout,
    request: &SessionRequest,
    ttl: Duration,
) -> Result<Result<Arc<SessionInner>, Failure>, Error> {
    let lease = id(request);
    let label = session_record(&request.node, ttl);
    let wanted = GrantedLease { lease, ttl };
    let member = client.endpoints.pick(client.now());
    let seconds = i64::try_from(ttl.as_secs() + u64::from(ttl.subsec_nanos() > 0)).unwrap_or(i64::MAX);
    let granting = client.attempt(&member, Lane::Requests, client.timeout(), |connection| async move {
        connection.grant(lease, seconds).await
    });
    // In one flight: the lease is being used up while we get to know the servers.
    let record = layout.session(&session_text(lease));
    let granted = tokio::try_join!(
        biased;
        Box::pin(async { granting.await.map_err(Ok) }),
        Box::pin(async { check_server(&client, &record).await.map_err(Err) }),
        Box::pin(async { hosts::check_hosts(&client, client.timeout().min(ttl / 4)).await.map_err(Err) }),
    );
    let ((header, granted), silent) = match granted {
        Ok((granted, (), silent)) => (granted, silent),
        Err(Ok(failure)) if failure.is_not_applied() => return Ok(Err(failure)),
        Err(failure) => {
            abandon(session(client, layout.clone(), lease, Some(wanted), label)?);
            return failure.map(Err);
        }
    };
    let grant = GrantedLease { lease, ttl: Duration::from_secs(granted) };
    let session = session(client, layout.clone(), lease, Some(grant), label)?;
    let unfinished = Unfinished(Some(Arc::clone(&session)));
    if let Err(failure) = session.client.verify_cluster(&member, session.client.rollback.known(), header) {
        return Ok(Err(failure));
    }
    if grant.ttl < ttl {
        return Err(Error::new(ErrorKind::Unsupported, OPERATION)
            .because(format_args!("a ttl of {ttl:?} was asked for and only {:?} granted", grant.ttl)));
    }
    // Before there can be anything to forget.
    session.client.rollback.expect_ttl(grant.ttl);
    if let Err(failure) = write_record(&session, lease).await {
        return Ok(Err(failure));
    }
    unfinished.finished();
    hosts::check_later(&session, silent);
    Ok(Ok(session))
}

async fn write_record(session: &SessionInner, lease: i64) -> Result<(), Failure> {
    let absent = Compare { key: session.record.clone(), is: Is::CreatedAt(0) };
    let put =
        Step::Put { key: session.record.clone(), value: session.label.clone(), lease: Lease::Of(lease) };
    let request = TxnRequest { when: vec![absent], then: vec![put], otherwise: Vec::new() };
    let answer = session.client.txn(request).await?;
    if !answer.succeeded {
        return Err(Failure::new(FailureKind::LeaseExists, "there is a record of a session with this id"));
    }
    session.fence.store(answer.header.revision, Ordering::Release);
    Ok(())
}

/// Whether the server is one that this backend can work with. Learns what it knows of the history, too.
async fn check_server(client: &Client, record: &[u8]) -> Result<(), Error> {
    let (taken, is_known) =
        tokio::join!(biased; Box::pin(check_limit(client, record)), Box::pin(check_version(client)));
    taken.and(is_known)
}

/// Refuses servers that take shorter transactions than will be sent.
async fn check_limit(client: &Client, record: &[u8]) -> Result<(), Error> {
    let absent = Compare { key: record.to_vec(), is: Is::CreatedAt(0) };
    let read = Step::Read(Read::revisions(record.to_vec()));
    // As long a transaction as any: a server that was configured to take less refuses it now.
    let request = TxnRequest { when: vec![absent; STEPS_MAX], then: vec![read], otherwise: Vec::new() };
    let give_up = client.give_up_at();
    let mut backoff = Backoff::urgent();
    loop {
        match client.txn(request.clone()).await {
            Ok(_) => return Ok(()),
            Err(failure) if failure.kind == FailureKind::TooLarge => {
                return Err(Error::new(ErrorKind::Unsupported, OPERATION).because(format_args!(
                    "{failure}; start the servers with --max-txn-ops={STEPS_MAX} or more"
                )));
            }
            Err(failure) if !failure.is_transient() || client.now() >= give_up => {
                return Err(failure.into_error(OPERATION));
            }
            Err(_) => backoff.wait(&*client.runtime).await,
        }
    }
}

/// Refuses servers that are too old. One that does not tell its version is taken: the rest of it works.
async fn check_version(client: &Client) -> Result<(), Error> {
    let member = client.endpoints.pick(client.now());
    let told =
        client
            .attempt(&member, Lane::Requests, client.timeout(), |connection| async move {
                connection.version().await
            })
            .await;
    match told {
        Ok(text) => Version::parse(&text).map_or(Ok(()), |version| version.check(member.address())),
        Err(failure) => {
            // Some releases tell it only to root once authentication is on.
            tracing::info!(member = member.address(), %failure, "the server does not tell its version, which is not checked");
            Ok(())
        }
    }
}

/// Tries once, in the background, to revoke the lease that an attempt may have left.
///
/// The lease owns no entry, and ends by its ttl. Retries would pile up with each failed attempt,
/// and keep an overloaded server from ever recovering.
fn abandon(session: Arc<SessionInner>) {
    let runtime = Arc::clone(session.runtime());
    let revoking = async move {
        let Some(grant) = session.grant else { return };
        if let Err(failure) = session.revoke(grant.lease).await {
            tracing::debug!(session = %session.id, %failure, "the unused lease is left to its ttl");
        }
    };
    runtime.spawn("etcd-abandon", Box::pin(revoking));
}

/// An attempt that is not finished: dropped like that, its lease is revoked.
struct Unfinished(Option<Arc<SessionInner>>);

impl Unfinished {
    fn finished(mut self) {
        self.0 = None;
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        if let Some(session) = self.0.take() {
            session.over.set(Why::Closed);
            abandon(session);
        }
    }
}
