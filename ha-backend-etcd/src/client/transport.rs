//! The trait that both transports implement, and the requests and answers that it speaks of.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use tokio::sync::mpsc;
use tonic::Status;
use tonic::metadata::AsciiMetadataValue;

use crate::error::{Failure, FailureKind, readable};
use crate::rollback::Header;

/// The token of a login; `None` where the cluster needs none.
pub(super) type Token = Option<AsciiMetadataValue>;

/// The answers on a stream of watches.
pub(super) type WatchAnswers = BoxStream<'static, Result<WatchAnswer, Status>>;

/// The calls that this backend makes to one member.
///
/// A transport sends each request once, and has no timeout. It asks for a leader (`hasleader`),
/// checks the [budget](super::budget) before it decodes, and keeps the token out of its errors.
#[async_trait]
pub(super) trait Transport: Send + Sync {
    async fn txn(&self, request: TxnRequest, token: Token) -> Result<TxnAnswer, Status>;

    async fn read(&self, read: Read, token: Token) -> Result<(Header, Found), Status>;

    /// Returns the granted ttl in seconds.
    async fn grant(&self, lease: i64, seconds: i64, token: Token) -> Result<(Header, u64), Status>;

    async fn revoke(&self, lease: i64, token: Token) -> Result<(), Status>;

    /// Uses a stream of one request, so that the answer cannot belong to an earlier renewal.
    async fn keep_alive(&self, lease: i64, token: Token) -> Result<Renewed, Status>;

    async fn time_to_live(&self, lease: i64, token: Token) -> Result<Countdown, Status>;

    async fn status(&self, token: Token) -> Result<MemberStatus, Status>;

    /// Counts the members of the cluster that are not learners.
    async fn voters(&self, token: Token) -> Result<usize, Status>;

    /// Returns a token.
    async fn authenticate(&self, user: &str, password: &str) -> Result<(Header, String), Status>;

    /// Opens a stream with the watch `id` of `range`. The `orders` follow while the caller polls
    /// the answers.
    async fn watch(
        &self,
        id: i64,
        range: KeyRange,
        orders: mpsc::UnboundedReceiver<WatchOrder>,
        token: Token,
    ) -> Result<WatchAnswers, Status>;
}

/// The answer to a renewal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Renewed {
    /// The state of the member just before the renewal.
    pub(crate) header: Header,
    /// Whether the member knows the lease. A member of another cluster answers too.
    pub(crate) is_known: bool,
}

/// What a member says about itself.
#[derive(Debug)]
pub(crate) struct MemberStatus {
    pub(crate) header: Header,
    pub(crate) version: String,
    /// The size of its database, without the free pages.
    pub(crate) bytes: u64,
    /// The size of its file, which etcd compares with the quota.
    pub(crate) file_bytes: u64,
    /// Releases before 3.6 report 0.
    pub(crate) quota: u64,
    /// The alarms of the cluster, and its own errors.
    pub(crate) errors: Vec<String>,
}

/// The time that the leader gives a lease, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Countdown {
    pub(crate) header: Header,
    pub(crate) granted: i64,
    /// Rounded down. It is negative if there is no such lease.
    pub(crate) remaining: i64,
}

/// Removes the token from a refusal. A proxy may repeat it in the text or among the headers.
pub(super) fn without_token(token: Token, status: Status) -> Status {
    let is_answer = std::error::Error::source(&status).is_none();
    match token.as_ref().and_then(|token| token.to_str().ok()) {
        Some(token) if is_answer && !token.is_empty() => {
            Status::new(status.code(), status.message().replace(token, "***"))
        }
        _ => status,
    }
}

/// etcd's revisions are signed, and never negative.
pub(super) fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

pub(super) fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// The sender of a stream of watches.
pub(crate) type Orders = mpsc::UnboundedSender<WatchOrder>;

/// A key with its value, as etcd shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Kv {
    pub(crate) key: Vec<u8>,
    pub(crate) value: Bytes,
    pub(crate) created: u64,
    pub(crate) modified: u64,
    /// 0 for none.
    pub(crate) lease: i64,
}

/// Reads the `end` of a renewal's stream in the background. The server counts a stream that is cut
/// before its end as a failed request.
pub(super) fn await_in_background(end: impl Future<Output = ()> + Send + 'static) {
    const PATIENCE: Duration = Duration::from_secs(5);
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        runtime.spawn(tokio::time::timeout(PATIENCE, end));
    }
}

/// The keys from `key` up to `end`, which is excluded; only `key` if `end` is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyRange {
    pub(crate) key: Vec<u8>,
    pub(crate) end: Vec<u8>,
}

impl KeyRange {
    /// One key.
    pub(crate) fn one(key: Vec<u8>) -> Self {
        Self { key, end: Vec::new() }
    }
}

/// How a read is sorted. By name is the natural order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Sort {
    #[default]
    Name,
    Oldest,
    Newest,
}

/// A read of some keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Read {
    pub(crate) range: KeyRange,
    pub(crate) sort: Sort,
    /// 0 for no limit.
    pub(crate) limit: usize,
    /// Bounds of the revision of creation, both included; 0 for none.
    pub(crate) created_from: u64,
    pub(crate) created_to: u64,
    /// The revision to read at; 0 for the latest.
    pub(crate) revision: u64,
    pub(crate) keys_only: bool,
    /// Whether the member answers from its own copy, which may be behind the cluster.
    pub(crate) serializable: bool,
}

impl Read {
    /// Reads one key.
    pub(crate) fn key(key: Vec<u8>) -> Self {
        Self { range: KeyRange::one(key), ..Self::default() }
    }

    /// Reads one key without its value.
    pub(crate) fn revisions(key: Vec<u8>) -> Self {
        Self { keys_only: true, ..Self::key(key) }
    }
}

/// The result of a read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Found {
    pub(crate) kvs: Vec<Kv>,
    pub(crate) more: bool,
}

/// A condition on one key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Compare {
    pub(crate) key: Vec<u8>,
    pub(crate) is: Is,
}

/// The state that a condition requires of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Is {
    /// The key was created at this revision. 0 means that it is absent.
    CreatedAt(u64),
    ModifiedAt(u64),
    Present,
}

impl Is {
    /// Whether the condition holds for a key that was read as `kv`.
    pub(crate) fn holds(self, kv: Option<&Kv>) -> bool {
        match self {
            Self::CreatedAt(revision) => kv.map_or(0, |kv| kv.created) == revision,
            Self::ModifiedAt(revision) => kv.map_or(0, |kv| kv.modified) == revision,
            Self::Present => kv.is_some(),
        }
    }
}

/// Which lease a put key gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lease {
    None,
    Of(i64),
    /// The key keeps its lease.
    Keep,
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Put {
        key: Vec<u8>,
        value: Vec<u8>,
        lease: Lease,
    },
    Delete(Vec<u8>),
    Read(Read),
    /// A nested transaction. The server checks the conditions of all siblings before it applies
    /// any.
    Txn(TxnRequest),
}

/// A transaction: the steps `then` if all of `when` holds, and the steps `otherwise` if not.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TxnRequest {
    pub(crate) when: Vec<Compare>,
    pub(crate) then: Vec<Step>,
    pub(crate) otherwise: Vec<Step>,
}

/// Which of the transactions in a request write whenever their conditions hold.
pub(crate) struct Writes {
    itself: bool,
    parts: Vec<Self>,
}

impl TxnRequest {
    /// Finds the transactions that certainly write. A deletion does not count: its key may be
    /// absent.
    pub(crate) fn writes(&self) -> Writes {
        let itself = self.then.iter().any(|step| matches!(step, Step::Put { .. }));
        let parts = self.then.iter().filter_map(|step| match step {
            Step::Txn(part) => Some(part.writes()),
            _ => None,
        });
        Writes { itself, parts: parts.collect() }
    }
}

impl Writes {
    /// Whether `answer` proves a write, so that its revision is a new one.
    pub(crate) fn are_in(&self, answer: &TxnAnswer) -> bool {
        let mut parts = self.parts.iter().zip(&answer.parts);
        answer.succeeded && (self.itself || parts.any(|(writes, part)| writes.are_in(part)))
    }
}

/// The answer to a transaction: which branch ran, and what that branch read, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TxnAnswer {
    pub(crate) header: Header,
    pub(crate) succeeded: bool,
    pub(crate) found: Vec<Found>,
    /// The answers to its nested transactions, in order.
    pub(crate) parts: Vec<Self>,
}

/// A request on a stream of watches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WatchOrder {
    /// Starts a watch at the current revision.
    Watch {
        id: i64,
        range: KeyRange,
    },
    Cancel(i64),
    /// Asks for an answer that shows that the stream is alive.
    Progress,
}

/// One answer on the stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WatchAnswer {
    /// The id of the watch; -1 for none, which includes a refusal.
    pub(crate) id: i64,
    pub(crate) header: Header,
    pub(crate) content: WatchContent,
}

/// The content of an answer on the stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WatchContent {
    /// The watch sees every change after the revision of the header.
    Created,
    /// The server refused or ended the watch.
    Ended { kind: FailureKind, reason: String },
    /// All events of one or more revisions, in their order.
    Events(Vec<Event>),
    /// The stream is alive.
    Progress,
}

impl WatchContent {
    /// The server ended or refused a watch.
    pub(super) fn ended(compact_revision: i64, reason: &str) -> Self {
        Self::Ended { kind: end_kind(compact_revision, reason), reason: readable(reason) }
    }
}

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Put(Kv),
    Deleted { key: Vec<u8>, modified: u64 },
}

impl Event {
    /// The key that was changed.
    pub(crate) fn key(&self) -> &[u8] {
        match self {
            Self::Put(kv) => &kv.key,
            Self::Deleted { key, .. } => key,
        }
    }

    /// The revision of the change.
    pub(crate) fn modified(&self) -> u64 {
        match self {
            Self::Put(kv) => kv.modified,
            Self::Deleted { modified, .. } => *modified,
        }
    }
}

/// The half of the stream that carries answers.
pub(crate) struct WatchReader(pub(super) WatchAnswers);

impl WatchReader {
    /// Waits for the next answer. The end of the stream is a failure.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub(crate) async fn next(&mut self) -> Result<WatchAnswer, Failure> {
        match self.0.next().await {
            Some(answer) => Ok(answer?),
            None => Err(Failure::new(FailureKind::Refused, "the server ended the stream of watches")),
        }
    }
}

impl fmt::Debug for WatchReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WatchReader")
    }
}

/// A refusal comes as an answer with a text, not as a status.
fn end_kind(compact_revision: i64, reason: &str) -> FailureKind {
    if compact_revision != 0 || reason.contains("has been compacted") {
        FailureKind::Compacted
    } else if reason.contains("permission denied") {
        FailureKind::Denied
    } else if reason.contains("auth token") || reason.contains("auth store is old") {
        FailureKind::StaleToken
    } else {
        FailureKind::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::{FailureKind, end_kind};

    #[test]
    fn the_text_of_a_refused_watch_says_why() {
        for (compacted, reason, kind) in [
            (7, "", FailureKind::Compacted),
            (-1, "", FailureKind::Compacted),
            (0, "etcdserver: mvcc: required revision has been compacted", FailureKind::Compacted),
            (0, "etcdserver: permission denied", FailureKind::Denied),
            (
                0,
                "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
                FailureKind::StaleToken,
            ),
            (0, "etcdserver: revision of auth store is old", FailureKind::StaleToken),
            (0, "etcdserver: no leader", FailureKind::Refused),
            (0, "", FailureKind::Refused),
        ] {
            assert_eq!(end_kind(compacted, reason), kind, "{compacted} {reason}");
        }
    }
}
