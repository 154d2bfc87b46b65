//! One connection to one member: requests, and the login that they need.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ha_core::backend::Resolver;
use tokio::sync::mpsc;
use tonic::Status;

use super::connector::Connector;
#[cfg(feature = "etcd-client")]
use super::etcd_client::CrateTransport;
use super::grpc::OwnTransport;
use super::login::{LoginAt, SessionLogin};
use super::transport::{
    Countdown, Found, KeyRange, MemberStatus, Read, Renewed, Token, Transport, TxnAnswer, TxnRequest,
    WatchOrder, WatchReader,
};
use crate::config::{EtcdTls, EtcdTransport};
use crate::error::{Failure, FailureKind};
use crate::rollback::Header;

/// How long connecting may take. The client tries another member meanwhile or next.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Pings find a dead connection while a watch waits on it. A server refuses pings that come more
/// often than every 5 s.
const PING_INTERVAL: Duration = Duration::from_secs(10);
const PING_TIMEOUT: Duration = Duration::from_secs(3);

/// Where a member is, and how to speak to it.
#[derive(Clone)]
pub(crate) struct Endpoint {
    /// `host:port`, as a URL has it.
    pub(crate) address: String,
    pub(crate) resolver: Resolver,
    /// Each connection reads the files again, because certificates are renewed while a session
    /// lives.
    pub(crate) tls: Option<Arc<EtcdTls>>,
    /// `None` if the URL names no user.
    pub(crate) login: Option<SessionLogin>,
    pub(crate) transport: EtcdTransport,
}

impl Endpoint {
    /// The addresses of its name. There are none if the look-up fails, or takes longer than `limit`.
    pub(crate) async fn addresses(&self, limit: Duration) -> Vec<SocketAddr> {
        let Some((host, port)) = self.address.rsplit_once(':') else { return Vec::new() };
        let Ok(port) = port.parse() else { return Vec::new() };
        self.resolver.resolve(host, port, limit).await.unwrap_or_default()
    }

    /// The endpoint at one address of its name. The server's certificate is still compared with the
    /// name.
    pub(crate) fn at(&self, address: SocketAddr) -> Self {
        let name = self.address.rsplit_once(':').map(|(name, _)| name.to_owned());
        let named = |tls: &Arc<EtcdTls>| {
            Arc::new(EtcdTls { domain: tls.domain.clone().or_else(|| name.clone()), ..EtcdTls::clone(tls) })
        };
        Self { address: address.to_string(), tls: self.tls.as_ref().map(named), ..self.clone() }
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.address)
    }
}

/// A connection that is made when it is first used.
pub(crate) struct Connection {
    transport: Arc<dyn Transport>,
    login: Option<LoginAt>,
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").finish_non_exhaustive()
    }
}

impl Connection {
    /// Makes the connection with this `number`. It sends nothing yet, and belongs to the caller's
    /// runtime.
    ///
    /// If the name has several addresses, each number begins with another one.
    pub(crate) fn open(endpoint: &Endpoint, number: u64) -> Result<Self, Failure> {
        // The files may be half renewed just now, so the failure is transient.
        let tls = endpoint.tls.as_ref().map(|tls| tls.client()).transpose();
        let tls = tls.map_err(|error| Failure::new(FailureKind::NotSent, error))?;
        let scheme = if tls.is_some() { "https" } else { "http" };
        let channel = tonic::transport::Endpoint::from_shared(format!("{scheme}://{}", endpoint.address))
            .map_err(|error| {
                Failure::new(FailureKind::Incompatible, format_args!("cannot use {endpoint:?}: {error:?}"))
            })?
            .http2_keep_alive_interval(PING_INTERVAL)
            .keep_alive_timeout(PING_TIMEOUT)
            .keep_alive_while_idle(false)
            .connect_with_connector_lazy(Connector::new(
                CONNECT_TIMEOUT,
                PING_INTERVAL,
                tls,
                endpoint.resolver.clone(),
                number,
            ));
        let transport: Arc<dyn Transport> = match endpoint.transport {
            #[cfg(feature = "etcd-client")]
            EtcdTransport::EtcdClient => Arc::new(CrateTransport::new(channel)),
            // Without the feature, the configuration refuses the crate.
            _ => Arc::new(OwnTransport(channel)),
        };
        let login = endpoint.login.clone().map(|SessionLogin { login, runtime }| LoginAt {
            login,
            runtime,
            address: endpoint.address.clone(),
            member: Arc::clone(&transport),
        });
        Ok(Self { transport, login })
    }

    pub(crate) async fn txn(&self, request: TxnRequest) -> Result<TxnAnswer, Failure> {
        self.ask(request, |request, token| self.transport.txn(request, token)).await
    }

    pub(crate) async fn read(&self, read: Read) -> Result<(Header, Found), Failure> {
        self.ask(read, |read, token| self.transport.read(read, token)).await
    }

    /// Asks for a lease of at least `seconds`. Returns how many seconds the member granted.
    pub(crate) async fn grant(&self, lease: i64, seconds: i64) -> Result<(Header, u64), Failure> {
        self.ask(lease, |lease, token| self.transport.grant(lease, seconds, token)).await
    }

    /// Ends a lease, and deletes its keys.
    pub(crate) async fn revoke(&self, lease: i64) -> Result<(), Failure> {
        self.ask(lease, |lease, token| self.transport.revoke(lease, token)).await
    }

    /// Renews a lease once.
    pub(crate) async fn keep_alive(&self, lease: i64) -> Result<Renewed, Failure> {
        self.with_token(lease, |lease, token| self.transport.keep_alive(lease, token)).await
    }

    /// Asks how long a lease has left. The member passes that on to its leader.
    pub(crate) async fn time_to_live(&self, lease: i64) -> Result<Countdown, Failure> {
        self.with_token(lease, |lease, token| self.transport.time_to_live(lease, token)).await
    }

    pub(crate) async fn status(&self) -> Result<MemberStatus, Failure> {
        self.with_token((), |(), token| self.transport.status(token)).await
    }

    /// The id of the member's cluster.
    ///
    /// The request carries no token. A token names an index in the log of its cluster, and a member
    /// of another cluster can wait for that index for ever.
    pub(crate) async fn cluster(&self) -> Result<u64, Failure> {
        match self.transport.status(None).await.map_err(Failure::from) {
            // With authentication on, current releases refuse that. They refuse a watch too, but in
            // an answer that names the cluster. A login would as well, and costs the server far more.
            Err(failure) if failure.is_not_applied() && failure.kind != FailureKind::NotSent => {
                let (_open, orders) = mpsc::unbounded_channel();
                let answers = self.transport.watch(0, KeyRange::one(b"-".to_vec()), orders, None).await?;
                Ok(WatchReader(answers).next().await?.header.cluster)
            }
            status => Ok(status?.header.cluster),
        }
    }

    /// Counts the members of the cluster that are not learners.
    pub(crate) async fn voters(&self) -> Result<usize, Failure> {
        self.with_token((), |(), token| self.transport.voters(token)).await
    }

    /// Opens a stream of watches. Its first watch is that of `range`, with this `id`.
    pub(crate) async fn watch(
        &self,
        id: i64,
        range: KeyRange,
    ) -> Result<(mpsc::UnboundedSender<WatchOrder>, WatchReader), Failure> {
        if self.login.is_some() {
            // The member refuses a stale token only within the stream, which then has to be opened
            // again. A read replaces such a token first.
            self.read(Read { serializable: true, ..Read::revisions(range.key.clone()) }).await?;
        }
        let (orders, ordered) = mpsc::unbounded_channel();
        let token = self.login.as_ref().and_then(LoginAt::token);
        let answers = self.transport.watch(id, range, ordered, token).await?;
        Ok((orders, WatchReader(answers)))
    }

    /// Whether a request can go without a login first.
    pub(crate) fn is_logged_in(&self) -> bool {
        self.login.as_ref().is_none_or(LoginAt::is_done)
    }

    /// Logs in, unless that is done. After a failure, the request that needed the login is not
    /// sent.
    pub(crate) async fn log_in(&self) -> Result<(), Failure> {
        let Some(login) = &self.login else { return Ok(()) };
        login.after(0).await.map(drop)
    }

    /// Sends `message` with the token, and tells the login whether the member answered.
    async fn ask<M: Clone, T, F>(&self, message: M, send: impl Fn(M, Token) -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let Some(login) = &self.login else { return Ok(send(message, None).await?) };
        login.asking();
        let result = Box::pin(self.with_token(message, send)).await;
        let is_silent =
            |failure: &Failure| matches!(failure.kind, FailureKind::Unknown | FailureKind::NotSent);
        if !result.as_ref().is_err_and(is_silent) {
            login.answered();
        }
        result
    }

    /// Sends `message` with the token. If that was stale, sends it once more with a new one.
    ///
    /// Members answer renewals and status requests with any token, so those prove nothing about it.
    async fn with_token<M: Clone, T, F>(&self, message: M, send: impl Fn(M, Token) -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let Some(login) = &self.login else { return Ok(send(message, None).await?) };
        let number = Box::pin(login.after(0)).await?;
        match send(message.clone(), login.token()).await.map_err(Failure::from) {
            Err(failure) if failure.kind == FailureKind::StaleToken => {
                Box::pin(login.after(number)).await?;
                Ok(send(message, login.token()).await?)
            }
            result => result,
        }
    }
}
