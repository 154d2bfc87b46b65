//! Opening a session: a lease with an id of its own, and a record that lives as long.

use std::sync::Arc;
use std::time::Duration;

use ha_core::backend::{EndReason, Retry, SessionContext, lock, session_record};
use ha_core::spi::{SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};

use crate::backend::{EtcdBackend, capabilities};
use crate::caller::Client;
use crate::client::{Compare, Endpoint, Failure, FailureKind, Is, Lease, Read, Step, TxnRequest};
use crate::hosts;
use crate::keys::Layout;
use crate::link::{GrantedLease, SessionInner};
use crate::page::session_text;
use crate::plan::STEPS_MAX;
use crate::pool::{Endpoints, Lane};
use crate::tls::EtcdTls;
use crate::version::Version;

const OPERATION: &str = "open a session";

/// Opens one session: a lease with a new id, and a record that lives as long.
pub(crate) struct Opener<'a> {
    backend: &'a EtcdBackend,
    request: SessionRequest,
    layout: Layout,
    /// Paces the retries while there is no session yet.
    context: SessionContext,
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
    pub(crate) fn new(backend: &'a EtcdBackend, request: SessionRequest) -> Result<Self, Error> {
        let layout = Layout::new(&backend.config.prefix, &request.namespace);
        let context =
            SessionContext::new(SessionId::parse(&session_text(0))?, None, Arc::clone(&request.runtime));
        Ok(Self { backend, request, layout, context: context.with_attempt_timeout(backend.config.timeout) })
    }

    /// Opens a session, or an observer.
    pub(crate) async fn open(&self) -> Result<Arc<SessionInner>, Error> {
        let Some(ttl) = self.request.ttl else { return self.observer().await };
        let mut retry = Retry::new(&self.context, OPERATION);
        loop {
            let client = self.client()?;
            let waited = std::mem::take(&mut *lock(&self.backend.failed_open_took));
            client.endpoints.members().iter().for_each(|member| member.timed_out_after(waited));
            let began = self.context.now();
            let failure = match self.attempt(client, ttl).await {
                Ok(session) => return Ok(session),
                Err(OpenError::Final(error)) => return Err(error),
                Err(OpenError::Request(failure)) => failure,
            };
            *lock(&self.backend.failed_open_took) = self.context.now().saturating_since(began);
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
        let session = self.session(self.client()?, self.new_id(), None, Vec::new())?;
        let (silent, ()) = tokio::try_join!(
            Box::pin(hosts::check_hosts(&session.client, session.client.timeout())),
            Box::pin(check_server(&session.client, &self.context, &session.record)),
        )?;
        hosts::check_later(&session, silent);
        Ok(session)
    }

    /// Each attempt has an id of its own, so the late effect of an earlier one cannot be mistaken
    /// for it. The lease of a failed attempt owns nothing, and is revoked in the background.
    async fn attempt(&self, client: Client, ttl: Duration) -> Result<Arc<SessionInner>, OpenError> {
        let (lease, label) = (self.new_id(), session_record(&self.request.node, ttl));
        let member = client.endpoints.pick(client.now());
        let seconds = i64::try_from(ttl.as_secs() + u64::from(ttl.subsec_nanos() > 0)).unwrap_or(i64::MAX);
        let granting = client.attempt(&member, Lane::Requests, client.timeout(), |connection| async move {
            connection.grant(lease, seconds).await
        });
        // The checks run beside the grant, because the lease is running out meanwhile.
        let record = self.layout.session(&session_text(lease));
        let granted = tokio::try_join!(
            biased;
            Box::pin(async { granting.await.map_err(OpenError::Request) }),
            Box::pin(async { Ok(check_server(&client, &self.context, &record).await?) }),
            Box::pin(async { Ok(hosts::check_hosts(&client, client.timeout().min(ttl / 4)).await?) }),
        );
        let ((header, granted), silent) = match granted {
            Ok((granted, (), silent)) => (granted, silent),
            Err(OpenError::Request(failure)) if failure.is_not_applied() => return Err(failure.into()),
            Err(error) => {
                abandon(self.session(client, lease, Some(GrantedLease { lease, ttl }), label)?);
                return Err(error);
            }
        };
        let grant = GrantedLease { lease, ttl: Duration::from_secs(granted) };
        let session = self.session(client, lease, Some(grant), label)?;
        let unfinished = Unfinished(Some(Arc::clone(&session)));
        session.client.verify_cluster(&member, session.client.rollback.known(), header)?;
        if grant.ttl < ttl {
            let reason = format!("the server granted a ttl of {:?} instead of {ttl:?}", grant.ttl);
            return Err(Error::new(ErrorKind::Unsupported, OPERATION).because(reason).into());
        }
        // The ttl is noted before the session has anything that a rollback could forget.
        session.client.rollback.expect_ttl(grant.ttl);
        write_record(&session, lease).await?;
        unfinished.finished();
        hosts::check_later(&session, silent);
        Ok(session)
    }

    fn client(&self) -> Result<Client, Error> {
        let EtcdBackend { config, rollback, login, .. } = self.backend;
        let tls = config.tls.clone().map(Arc::new);
        // Files that cannot be used are reported at once.
        tls.as_deref().map(EtcdTls::client).transpose()?;
        let endpoint = |address: &String| Endpoint {
            address: address.clone(),
            tls: tls.clone(),
            login: login.clone(),
            transport: config.transport,
        };
        let runtime = Arc::clone(&self.request.runtime);
        let endpoints = Endpoints::new(config.endpoints.iter().map(endpoint).collect(), runtime.random());
        Ok(Client::new(endpoints, runtime, Arc::clone(rollback), config.timeout, self.request.ttl))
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
        Ok(Arc::new(SessionInner::new(id, capabilities(), client, self.layout.clone(), grant, label)))
    }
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
    session.context.set_epoch(answer.header.revision);
    Ok(())
}

/// Whether the server is one that this backend can work with. Learns what it knows of the history, too.
async fn check_server(client: &Client, context: &SessionContext, record: &[u8]) -> Result<(), Error> {
    let (taken, is_known) =
        tokio::join!(biased; Box::pin(check_limit(client, context, record)), Box::pin(check_version(client)));
    taken.and(is_known)
}

/// Refuses servers that take shorter transactions than will be sent.
async fn check_limit(client: &Client, context: &SessionContext, record: &[u8]) -> Result<(), Error> {
    let absent = Compare { key: record.to_vec(), is: Is::CreatedAt(0) };
    let read = Step::Read(Read::revisions(record.to_vec()));
    // As long a transaction as any: a server that was configured to take less refuses it now.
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
            tracing::debug!(session = %session.id(), %failure, "the unused lease is left to its ttl");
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
            session.end(EndReason::Closed);
            abandon(session);
        }
    }
}
