//! What a transport does: it encodes requests and decodes answers, on a channel that it is given.

use async_trait::async_trait;
use futures_util::stream::BoxStream;
use tokio::sync::mpsc;
use tonic::Status;
use tonic::metadata::AsciiMetadataValue;

use super::{Found, Header, KeyRange, Read, TxnAnswer, TxnRequest, WatchAnswer, WatchOrder};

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

    /// Returns the version of the member.
    async fn status(&self, token: Token) -> Result<(Header, String), Status>;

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
