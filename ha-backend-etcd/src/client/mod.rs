//! The client: it picks a member, bounds each attempt, and verifies each answer.
//!
//! This module is public only for the tests and benchmarks of this workspace, which send bare
//! requests with [`grpc`] and [`messages`]. It carries no promise: any release may change it.

mod budget;
mod connection;
mod connector;
mod endpoints;
#[cfg(feature = "etcd-client")]
mod etcd_client;
#[cfg(test)]
mod fuzz_test;
pub mod grpc;
mod login;
pub mod messages;
pub(crate) mod pages;
mod transport;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ha_core::backend::{Retry, SessionContext};
use ha_core::log;
use ha_core::runtime::{Instant, Runtime, within};

pub(crate) use self::connection::{Connection, Endpoint};
pub(crate) use self::endpoints::{Endpoints, Lane, Member};
pub(crate) use self::login::{Login, SessionLogin};
pub(crate) use self::transport::{
    Compare, Countdown, Event, Found, Is, KeyRange, Kv, Lease, Orders, Read, Sort, Step, TxnAnswer,
    TxnRequest, WatchAnswer, WatchContent, WatchOrder, WatchReader,
};
use crate::error::{Failure, FailureKind};
use crate::rollback::{Header, RollbackDetector, Verdict};

/// No attempt is prolonged beyond this for a slow member.
const LONGEST: Duration = Duration::from_secs(4);

/// Carries the requests of one session to the cluster.
#[derive(Debug)]
pub(crate) struct Client {
    pub(crate) endpoints: Endpoints,
    pub(crate) runtime: Arc<dyn Runtime>,
    pub(crate) rollback: Arc<RollbackDetector>,
    timeout: Duration,
    /// How long an attempt may take at a member that is slow.
    longest: Duration,
    /// How many answers of our cluster in a row have not continued the history.
    doubts: AtomicU32,
}

impl Client {
    /// Each attempt may take `timeout`, and up to a third of the ttl at a slow member.
    pub(crate) fn new(
        endpoints: Endpoints,
        runtime: Arc<dyn Runtime>,
        rollback: Arc<RollbackDetector>,
        timeout: Duration,
        ttl: Option<Duration>,
    ) -> Self {
        let longest = ttl.map_or(LONGEST, |ttl| ttl / 3).min(LONGEST);
        Self { endpoints, runtime, rollback, timeout, longest, doubts: AtomicU32::new(0) }
    }

    pub(crate) fn now(&self) -> Instant {
        self.runtime.now()
    }

    /// How long one attempt may take.
    pub(crate) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Returns `limit`, or as much of `wanted` as a slow member gets.
    pub(crate) fn prolong(&self, limit: Duration, wanted: Duration) -> Duration {
        limit.max(wanted.min(self.longest))
    }

    /// Makes one attempt at `member`. After a timeout the outcome is unknown, and the connection is
    /// not used again.
    pub(crate) async fn attempt<T, F>(
        &self,
        member: &Member,
        lane: Lane,
        limit: Duration,
        request: impl FnOnce(Arc<Connection>) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Failure>> + Send,
    {
        let (number, connection) = member.connection(lane)?;
        let at_member = |failure: Failure| failure.at(member.address());
        if !connection.is_logged_in() {
            Box::pin(self.log_in(member, &connection, limit)).await.map_err(at_member)?;
        }
        // A caller that sets a shorter limit than usual has its reason, so that limit stays.
        let limit = if limit < self.timeout { limit } else { self.prolong(limit, member.patience()) };
        let began = self.now();
        // The futures of requests are large.
        let answer = within(&*self.runtime, limit, Box::pin(request(connection))).await;
        let result = answer.map(|result| result.map_err(at_member)).unwrap_or_else(|| {
            // The connection may be half open, and would then swallow the next requests.
            member.leave(lane, number);
            member.timed_out_after(limit);
            let address = member.address();
            Err(Failure::new(FailureKind::Unknown, format_args!("no answer from {address} within {limit:?}")))
        });
        match &result {
            Err(failure) if failure.is_transient() => {
                log::debug!(member = member.address(), %failure, "request failed");
                // One address can stand for several members, and only a new connection reaches
                // another one. With TLS, the client's certificate may have been renewed.
                if member.has_tls() || failure.kind == FailureKind::Refused {
                    member.leave(lane, number);
                }
                if failure.kind == FailureKind::NotSent {
                    member.note_down();
                }
                self.endpoints.failed(member, self.now());
            }
            _ => {
                member.answered_after(self.now().saturating_since(began));
                self.endpoints.answered(member);
            }
        }
        result
    }

    /// Logs in before a request. The request is not sent yet, so its timeout does not run.
    async fn log_in(&self, member: &Member, connection: &Connection, limit: Duration) -> Result<(), Failure> {
        let late = || Err(Failure::new(FailureKind::NotSent, format_args!("no login in {limit:?}")));
        let result = within(&*self.runtime, limit, connection.log_in()).await.unwrap_or_else(late);
        if result.as_ref().is_err_and(Failure::is_transient) {
            self.endpoints.failed(member, self.now());
        }
        result
    }

    /// Sends a transaction once. An answer that does not continue the history leaves the outcome
    /// unknown.
    pub(crate) async fn txn(&self, request: TxnRequest) -> Result<TxnAnswer, Failure> {
        let baseline = self.rollback.known();
        let writes = request.writes();
        let (member, answer) = self.txn_unverified(request).await?;
        self.verify(&member, baseline.baseline_of(writes.are_in(&answer)), answer.header)?;
        Ok(answer)
    }

    /// Sends a transaction once, and returns the member with its answer. The caller verifies that.
    pub(crate) async fn txn_unverified(
        &self,
        request: TxnRequest,
    ) -> Result<(Arc<Member>, TxnAnswer), Failure> {
        let member = self.endpoints.pick(self.now());
        let answer = self.attempt(&member, Lane::Requests, self.timeout, |connection| async move {
            connection.txn(request).await
        });
        let answer = answer.await?;
        Ok((member, answer))
    }

    /// Reads at one member after the other, until one answers or the retries end.
    pub(crate) async fn read(
        &self,
        context: &SessionContext,
        read: Read,
    ) -> Result<(Header, Found), Failure> {
        retry_read(context, || self.read_once(&read)).await
    }

    /// Like [`read`](Self::read), for a transaction that reads several ranges and changes nothing.
    pub(crate) async fn read_txn(
        &self,
        context: &SessionContext,
        reads: TxnRequest,
    ) -> Result<TxnAnswer, Failure> {
        retry_read(context, || self.txn(reads.clone())).await
    }

    /// Reads once, at one member.
    pub(crate) async fn read_once(&self, read: &Read) -> Result<(Header, Found), Failure> {
        let baseline = self.rollback.known();
        let member = self.endpoints.pick(self.now());
        let read = read.clone();
        let answer = self
            .attempt(&member, Lane::Requests, self.timeout, |connection| async move {
                connection.read(read).await
            })
            .await?;
        self.verify(&member, baseline, answer.0)?;
        Ok(answer)
    }

    /// Reads the preferred member's own copy, without a round of the cluster.
    ///
    /// Returns `None` if the member fails or is behind `baseline`. That proves nothing about the
    /// history, and the caller needs a linearizable read.
    ///
    /// Gain: 1.9 times the rate of relaxed reads on three members (test profile).
    pub(crate) async fn read_serializable(&self, read: Read, baseline: Header) -> Option<(Header, Found)> {
        let read = Read { serializable: true, ..read };
        let answer = self.ask_preferred(|connection| async move { connection.read(read).await }).await?;
        is_as_new(answer.0, baseline).then_some(answer)
    }

    /// Like [`read_serializable`](Self::read_serializable), for a transaction of serializable
    /// reads.
    pub(crate) async fn read_txn_serializable(
        &self,
        reads: TxnRequest,
        baseline: Header,
    ) -> Option<TxnAnswer> {
        let answer = self.ask_preferred(|connection| async move { connection.txn(reads).await }).await?;
        is_as_new(answer.header, baseline).then_some(answer)
    }

    async fn ask_preferred<T, F>(&self, request: impl FnOnce(Arc<Connection>) -> F) -> Option<T>
    where
        F: Future<Output = Result<T, Failure>> + Send,
    {
        let member = self.endpoints.pick(self.now());
        self.attempt(&member, Lane::Requests, self.timeout, request).await.ok()
    }

    /// Refuses an answer of another cluster, or one that is older than `baseline`.
    pub(crate) fn verify(&self, member: &Member, baseline: Header, answer: Header) -> Result<(), Failure> {
        let verdict = self.rollback.verify(baseline, answer, self.now());
        if verdict == Verdict::Continued {
            self.doubts.store(0, Ordering::Relaxed);
            return Ok(());
        }
        // This member alone may be behind, or its address was given away. The next one is asked.
        self.endpoints.failed(member, self.now());
        member.leave_all();
        let address = member.address();
        if verdict == Verdict::Foreign {
            let failure = Failure::new(
                FailureKind::Unknown,
                format_args!(
                    "{address} belongs to the cluster {:x}, and this process uses {:x}",
                    answer.cluster, baseline.cluster
                ),
            );
            log::warn!(%failure, "the answer is ignored; does the address still belong to a member?");
            return Err(failure);
        }
        self.doubts.fetch_add(1, Ordering::Relaxed);
        Err(Failure::new(
            FailureKind::Unknown,
            format_args!("{address} answers as of revision {}, after {}", answer.revision, baseline.revision),
        ))
    }

    /// Refuses an answer of another cluster. It is for answers whose revision the member fills in
    /// by itself, which proves nothing.
    pub(crate) fn verify_cluster(
        &self,
        member: &Member,
        baseline: Header,
        answer: Header,
    ) -> Result<(), Failure> {
        if answer.cluster == baseline.cluster { Ok(()) } else { self.verify(member, baseline, answer) }
    }

    /// Whether the whole cluster fails to continue the history, and not just one member.
    pub(crate) fn suspects_rollback(&self) -> bool {
        let doubts = usize::try_from(self.doubts.load(Ordering::Relaxed)).unwrap_or(usize::MAX);
        doubts > self.endpoints.len()
    }
}

fn is_as_new(header: Header, baseline: Header) -> bool {
    header.cluster == baseline.cluster && header.revision >= baseline.revision
}

/// Repeats a read after transient failures, until the deadline or the end of the session.
pub(crate) async fn retry_read<T, F>(context: &SessionContext, attempt: impl Fn() -> F) -> Result<T, Failure>
where
    F: Future<Output = Result<T, Failure>>,
{
    let mut retry = Retry::new(context, "read");
    loop {
        let failure = match attempt().await {
            Err(failure) if failure.is_transient() => failure,
            result => return result,
        };
        // The caller needs the class of the failure, which an `Error` does not keep.
        if retry.after(failure.duplicate().into_error("read")).await.is_err() {
            return Err(failure);
        }
    }
}
