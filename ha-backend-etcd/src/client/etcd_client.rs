//! The transport on the crate `etcd-client`.
//!
//! The crate gets neither an address nor a user, so it does not connect, log in or retry. It sends
//! through a [`Call`], which adds the token and sees each answer before the crate decodes it.
//!
//! Answers are read from their fields. The accessors `op_responses` and `event_type` panic at a
//! result or an event that they do not know.

use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use etcd_client::proto::{
    PbEvent, PbKeyValue, PbLeaseKeepAliveResponse, PbRangeResponse, PbResponseHeader, PbTxnOpResponse,
    PbTxnResponse, PbWatchResponse,
};
use etcd_client::{
    Client, CompareOp, ConnectOptions, EventType, GetOptions, LeaseGrantOptions, PutOptions, SortOrder,
    SortTarget, TxnOp, WatchOptions, WatchRequestSender,
};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use http::{HeaderValue, Request, Response};
use http_body::Frame;
use prost::Message as _;
use tokio::sync::mpsc;
use tonic::Status;
use tonic::body::Body;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service, ServiceExt as _, service_fn};

use super::budget::{self, ANSWER_BYTES_MAX};
use super::transport::{
    Compare, Countdown, Event, Found, Is, KeyRange, Kv, Lease, MemberStatus, Read, Renewed, Sort, Step,
    Token, Transport, TxnAnswer, TxnRequest, WatchAnswer, WatchAnswers, WatchContent, WatchOrder,
    await_in_background, signed, unsigned, without_token,
};
use crate::rollback::Header;

const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";

/// gRPC puts a flag and a length of four bytes in front of each message.
const PREFIX_BYTES: usize = 5;

type Channel = BoxCloneSyncService<Request<Body>, Response<Body>, BoxError>;

/// The transport on the crate `etcd-client`.
pub(super) struct CrateTransport(Channel);

impl CrateTransport {
    pub(super) fn new<S>(channel: S) -> Self
    where
        S: Service<Request<Body>, Response = Response<Body>> + Clone + Send + Sync + 'static,
        S::Error: Into<BoxError>,
        S::Future: Send,
    {
        Self(Channel::new(channel.map_err(Into::into)))
    }

    /// Makes a client of the crate for one call. That sends nothing.
    async fn begin(&self, token: Token) -> Result<(Arc<Call>, Client), Status> {
        let call = Arc::new(Call { channel: self.0.clone(), token, renewed: OnceLock::new() });
        let shared = Arc::clone(&call);
        let layer = Channel::new(service_fn(move |request| Arc::clone(&shared).send(request)));
        let options = ConnectOptions::new().with_require_leader(true);
        let client = Client::from_channel(etcd_client::Channel::Custom(layer), Some(options)).await;
        let client = client.map_err(|error| call.status(error))?;
        Ok((call, client))
    }
}

#[async_trait]
impl Transport for CrateTransport {
    async fn txn(&self, request: TxnRequest, token: Token) -> Result<TxnAnswer, Status> {
        let (call, client) = self.begin(token).await?;
        let mut kv = client.kv_client().max_decoding_message_size(ANSWER_BYTES_MAX);
        let answer = kv.txn(txn(request)).await.map_err(|error| call.status(error))?.0;
        let header = header(answer.header);
        Ok(txn_answer(answer, header))
    }

    async fn read(&self, read: Read, token: Token) -> Result<(Header, Found), Status> {
        let (call, client) = self.begin(token).await?;
        let mut kv = client.kv_client().max_decoding_message_size(ANSWER_BYTES_MAX);
        let (key, options) = get(read);
        let answer = kv.get(key, Some(options)).await.map_err(|error| call.status(error))?.0;
        Ok((header(answer.header), found(answer)))
    }

    async fn grant(&self, lease: i64, seconds: i64, token: Token) -> Result<(Header, u64), Status> {
        let (call, mut client) = self.begin(token).await?;
        let answer = client.lease_grant(seconds, Some(LeaseGrantOptions::new().with_id(lease))).await;
        let answer = answer.map_err(|error| call.status(error))?.0;
        Ok((header(answer.header), unsigned(answer.ttl)))
    }

    async fn revoke(&self, lease: i64, token: Token) -> Result<(), Status> {
        let (call, mut client) = self.begin(token).await?;
        client.lease_revoke(lease).await.map(drop).map_err(|error| call.status(error))
    }

    /// The crate drops the answer to a first renewal, with its cluster id and its term. The
    /// [`Call`] has kept it.
    async fn keep_alive(&self, lease: i64, token: Token) -> Result<Renewed, Status> {
        let (call, mut client) = self.begin(token).await?;
        match client.lease_keep_alive(lease).await {
            Ok((_open, mut rest)) => await_in_background(async move { drop(rest.message().await) }),
            // An unknown lease is an answer too.
            Err(etcd_client::Error::LeaseKeepAliveError(_)) => {}
            Err(error) => return Err(call.status(error)),
        }
        call.renewed.get().copied().ok_or_else(|| Status::internal("the renewal has no answer"))
    }

    async fn time_to_live(&self, lease: i64, token: Token) -> Result<Countdown, Status> {
        let (call, mut client) = self.begin(token).await?;
        let answer = client.lease_time_to_live(lease, None).await.map_err(|error| call.status(error))?.0;
        Ok(Countdown { header: header(answer.header), granted: answer.granted_ttl, remaining: answer.ttl })
    }

    async fn status(&self, token: Token) -> Result<MemberStatus, Status> {
        let (call, mut client) = self.begin(token).await?;
        let answer = client.status().await.map_err(|error| call.status(error))?.0;
        Ok(MemberStatus {
            header: header(answer.header),
            version: answer.version,
            bytes: unsigned(answer.db_size_in_use),
            file_bytes: unsigned(answer.db_size),
            quota: unsigned(answer.db_size_quota),
            errors: answer.errors,
        })
    }

    async fn voters(&self, token: Token) -> Result<usize, Status> {
        let (call, mut client) = self.begin(token).await?;
        let answer = client.member_list().await.map_err(|error| call.status(error))?.0;
        Ok(answer.members.iter().filter(|member| !member.is_learner).count())
    }

    async fn authenticate(&self, user: &str, password: &str) -> Result<(Header, String), Status> {
        let (call, client) = self.begin(None).await?;
        let answer = client.auth_client().authenticate(user.to_owned(), password.to_owned()).await;
        let answer = answer.map_err(|error| call.status(error))?.0;
        Ok((header(answer.header), answer.token))
    }

    async fn watch(
        &self,
        id: i64,
        range: KeyRange,
        orders: mpsc::UnboundedReceiver<WatchOrder>,
        token: Token,
    ) -> Result<WatchAnswers, Status> {
        let (call, client) = self.begin(token).await?;
        let mut watches = client.watch_client().max_decoding_message_size(ANSWER_BYTES_MAX);
        let opened = watches.watch(range.key, Some(watch_options(id, range.end))).await;
        let (sender, mut answers) = opened.map_err(|error| call.status(error))?.split();
        // The crate's sender is bounded. The reader forwards the orders, so no task outlives it.
        let mut forwarding = Box::pin(forward(orders, sender).fuse());
        let answers = stream::poll_fn(move |cx| {
            _ = forwarding.poll_unpin(cx);
            answers.poll_next_unpin(cx)
        });
        let convert = move |answer: Result<etcd_client::WatchResponse, _>| match answer {
            Ok(answer) => Ok(watch_answer(answer.0)),
            Err(error) => Err(call.status(error)),
        };
        Ok(answers.map(convert).boxed())
    }
}

/// Passes orders on until either side ends. The reader learns of a broken stream by its answers.
async fn forward(
    mut orders: mpsc::UnboundedReceiver<WatchOrder>,
    mut sender: WatchRequestSender,
) -> Result<(), etcd_client::Error> {
    while let Some(order) = orders.recv().await {
        match order {
            WatchOrder::Watch { id, range } => {
                sender.watch(range.key, Some(watch_options(id, range.end))).await?
            }
            WatchOrder::Cancel(id) => sender.cancel(id).await?,
            WatchOrder::Progress => sender.request_progress().await?,
        }
    }
    Ok(())
}

/// One call, as the layer between the crate and the channel sees it.
struct Call {
    channel: Channel,
    token: Token,
    /// The first answer, if the call is a renewal.
    renewed: OnceLock<Renewed>,
}

impl Call {
    async fn send(self: Arc<Self>, mut request: Request<Body>) -> Result<Response<Body>, BoxError> {
        if let Some(token) = &self.token {
            let mut token = HeaderValue::from_bytes(token.as_encoded_bytes())?;
            token.set_sensitive(true);
            request.headers_mut().insert("token", token);
        }
        let path = request.uri().path().to_owned();
        let response = self.channel.clone().oneshot(request).await?;
        Ok(response.map(|body| Body::new(CheckedBody { body, unread: BytesMut::new(), path, call: self })))
    }

    /// The status behind an error of the crate. Any other error leaves the outcome unknown.
    fn status(&self, error: etcd_client::Error) -> Status {
        match error {
            etcd_client::Error::GRpcStatus(status) => without_token(self.token.clone(), status),
            other => Status::internal(other.to_string()),
        }
    }
}

/// The body of a response. It passes a message on only when that is whole and within the budget.
struct CheckedBody {
    body: Body,
    unread: BytesMut,
    path: String,
    call: Arc<Call>,
}

impl CheckedBody {
    /// Takes the next message with its prefix, if all of it has arrived.
    fn take_message(&mut self) -> Result<Option<Bytes>, Status> {
        let Some(&[_flag, ref length @ ..]) = self.unread.first_chunk::<PREFIX_BYTES>() else {
            return Ok(None);
        };
        let length = usize::try_from(u32::from_be_bytes(*length)).unwrap_or(usize::MAX);
        if length > ANSWER_BYTES_MAX {
            return Err(Status::internal("the answer is longer than etcd sends, or is not gRPC"));
        }
        if self.unread.len() < PREFIX_BYTES + length {
            return Ok(None);
        }
        let whole = self.unread.split_to(PREFIX_BYTES + length).freeze();
        let message = &whole[PREFIX_BYTES..];
        budget::check(&self.path, message)?;
        // The crate reports a renewal that cannot be decoded.
        if self.path == KEEP_ALIVE
            && let Ok(answer) = PbLeaseKeepAliveResponse::decode(message)
        {
            self.call
                .renewed
                .get_or_init(|| Renewed { header: header(answer.header), is_known: answer.ttl > 0 });
        }
        Ok(Some(whole))
    }
}

impl http_body::Body for CheckedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        loop {
            if let Some(message) = self.take_message()? {
                return Poll::Ready(Some(Ok(Frame::data(message))));
            }
            match ready!(Pin::new(&mut self.body).poll_frame(cx)).transpose()?.map(Frame::into_data) {
                Some(Ok(data)) => self.unread.extend_from_slice(&data),
                _ if !self.unread.is_empty() => {
                    return Poll::Ready(Some(Err(Status::internal("the answer is cut off"))));
                }
                Some(Err(trailers)) => return Poll::Ready(Some(Ok(trailers))),
                None => return Poll::Ready(None),
            }
        }
    }
}

fn txn(request: TxnRequest) -> etcd_client::Txn {
    let steps = |steps: Vec<Step>| steps.into_iter().map(step).collect::<Vec<_>>();
    etcd_client::Txn::new()
        .when(request.when.into_iter().map(compare).collect::<Vec<_>>())
        .and_then(steps(request.then))
        .or_else(steps(request.otherwise))
}

fn compare(Compare { key, is }: Compare) -> etcd_client::Compare {
    match is {
        Is::CreatedAt(revision) => {
            etcd_client::Compare::create_revision(key, CompareOp::Equal, signed(revision))
        }
        Is::ModifiedAt(revision) => {
            etcd_client::Compare::mod_revision(key, CompareOp::Equal, signed(revision))
        }
        Is::Present => etcd_client::Compare::create_revision(key, CompareOp::Greater, 0),
    }
}

fn step(step: Step) -> TxnOp {
    match step {
        Step::Put { key, value, lease } => {
            let options = match lease {
                Lease::None => PutOptions::new(),
                Lease::Of(lease) => PutOptions::new().with_lease(lease),
                Lease::Keep => PutOptions::new().with_ignore_lease(),
            };
            TxnOp::put(key, value, Some(options))
        }
        Step::Delete(key) => TxnOp::delete(key, None),
        Step::Read(read) => {
            let (key, options) = get(read);
            TxnOp::get(key, Some(options))
        }
        Step::Txn(part) => TxnOp::txn(txn(part)),
    }
}

fn get(read: Read) -> (Vec<u8>, GetOptions) {
    let (target, order) = match read.sort {
        Sort::Name => (SortTarget::Key, SortOrder::None),
        Sort::Oldest => (SortTarget::Create, SortOrder::Ascend),
        Sort::Newest => (SortTarget::Create, SortOrder::Descend),
    };
    let mut options = GetOptions::new()
        .with_range(read.range.end)
        .with_sort(target, order)
        .with_limit(i64::try_from(read.limit).unwrap_or(i64::MAX))
        .with_revision(signed(read.revision))
        .with_min_create_revision(signed(read.created_from))
        .with_max_create_revision(signed(read.created_to));
    if read.keys_only {
        options = options.with_keys_only();
    }
    if read.serializable {
        options = options.with_serializable();
    }
    (read.range.key, options)
}

fn watch_options(id: i64, range_end: Vec<u8>) -> WatchOptions {
    WatchOptions::new().with_watch_id(id).with_range(range_end)
}

fn header(raw: Option<PbResponseHeader>) -> Header {
    let raw = raw.unwrap_or_default();
    Header { cluster: raw.cluster_id, revision: unsigned(raw.revision), term: raw.raft_term }
}

fn kv(raw: PbKeyValue) -> Kv {
    Kv {
        key: raw.key,
        value: raw.value.into(),
        created: unsigned(raw.create_revision),
        modified: unsigned(raw.mod_revision),
        lease: raw.lease,
    }
}

fn found(raw: PbRangeResponse) -> Found {
    Found { kvs: raw.kvs.into_iter().map(kv).collect(), more: raw.more }
}

/// The server fills in no header for a nested transaction, which shares the outer `header`.
fn txn_answer(raw: PbTxnResponse, header: Header) -> TxnAnswer {
    let mut answer = TxnAnswer { header, succeeded: raw.succeeded, found: Vec::new(), parts: Vec::new() };
    for result in raw.responses {
        match result.response {
            Some(PbTxnOpResponse::ResponseRange(range)) => answer.found.push(found(range)),
            Some(PbTxnOpResponse::ResponseTxn(part)) => answer.parts.push(txn_answer(part, header)),
            _ => {}
        }
    }
    answer
}

fn watch_answer(raw: PbWatchResponse) -> WatchAnswer {
    let content = if raw.canceled {
        WatchContent::ended(raw.compact_revision, &raw.cancel_reason)
    } else if raw.created {
        WatchContent::Created
    } else if raw.events.is_empty() {
        WatchContent::Progress
    } else {
        WatchContent::Events(raw.events.into_iter().filter_map(event).collect())
    };
    WatchAnswer { id: raw.watch_id, header: header(raw.header), content }
}

/// Returns `None` for a kind of event that this release does not know.
fn event(raw: PbEvent) -> Option<Event> {
    let kv = kv(raw.kv?);
    match EventType::try_from(raw.r#type).ok()? {
        EventType::Put => Some(Event::Put(kv)),
        EventType::Delete => Some(Event::Deleted { key: kv.key, modified: kv.modified }),
    }
}

#[cfg(test)]
mod tests;
