//! The own transport: gRPC calls with the [messages](super::messages) of this crate.

use std::fmt;
use std::marker::PhantomData;

use async_trait::async_trait;
use bytes::Buf;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _, stream};
use http::uri::PathAndQuery;
use prost::Message;
use tokio::sync::mpsc;
use tonic::client::Grpc;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use super::budget::{self, ANSWER_BYTES_MAX};
use super::messages as wire;
use super::transport::{
    Compare, Countdown, Event, Found, Is, KeyRange, Kv, Lease, MemberStatus, Read, Renewed, Sort, Step,
    Token, Transport, TxnAnswer, TxnRequest, WatchAnswer, WatchAnswers, WatchContent, WatchOrder,
    await_in_background, signed, unsigned, without_token,
};
use crate::rollback::Header;

/// A message that a method of the server takes.
pub trait Method: Message + Default + 'static {
    /// What the method answers.
    type Answer: Message + Default + 'static;
    /// The path of the method, such as `/etcdserverpb.KV/Txn`.
    const PATH: &'static str;
}

/// Sends `message` with the token of a login, if there is one, and waits for the answer.
///
/// A method that takes a stream gets a stream of one message.
///
/// # Errors
/// The server's refusal, or why the connection failed.
pub async fn call<M: Method>(
    channel: &Channel,
    message: M,
    token: Option<AsciiMetadataValue>,
) -> Result<M::Answer, Status> {
    let mut client = ready(channel).await?;
    let answer = client.unary(request(message, token.clone()), path::<M>(), Prost::<M>(PhantomData)).await;
    Ok(answer.map_err(|status| without_token(token, status))?.into_inner())
}

/// Opens a stream of `messages`. Returns when the server begins to answer, after the first message.
///
/// # Errors
/// The server's refusal, or why the connection failed.
pub async fn stream<M: Method>(
    channel: &Channel,
    messages: impl Stream<Item = M> + Send + 'static,
    token: Option<AsciiMetadataValue>,
) -> Result<Streaming<M::Answer>, Status> {
    let mut client = ready(channel).await?;
    let answers =
        client.streaming(request(messages, token.clone()), path::<M>(), Prost::<M>(PhantomData)).await;
    Ok(answers.map_err(|status| without_token(token, status))?.into_inner())
}

async fn ready(channel: &Channel) -> Result<Grpc<Channel>, Status> {
    let mut client = Grpc::new(channel.clone()).max_decoding_message_size(ANSWER_BYTES_MAX);
    match client.ready().await {
        Ok(()) => Ok(client),
        Err(error) => Err(Status::from_error(error.into())),
    }
}

fn request<T>(content: T, token: Option<AsciiMetadataValue>) -> Request<T> {
    let mut request = Request::new(content);
    let metadata = request.metadata_mut();
    // Otherwise a member that is cut off from the others keeps a silent stream open.
    metadata.insert("hasleader", AsciiMetadataValue::from_static("true"));
    if let Some(token) = token {
        metadata.insert("token", token);
    }
    request
}

fn path<M: Method>() -> PathAndQuery {
    PathAndQuery::from_static(M::PATH)
}

/// Encodes messages of type `M`, and decodes their answers.
struct Prost<M>(PhantomData<M>);

impl<M> fmt::Debug for Prost<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Prost")
    }
}

impl<M: Method> Codec for Prost<M> {
    type Encode = M;
    type Decode = M::Answer;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self(PhantomData)
    }

    fn decoder(&mut self) -> Self {
        Self(PhantomData)
    }
}

impl<M: Method> Encoder for Prost<M> {
    type Item = M;
    type Error = Status;

    fn encode(&mut self, message: M, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.encode(into).map_err(|error| Status::internal(error.to_string()))
    }
}

impl<M: Method> Decoder for Prost<M> {
    type Item = M::Answer;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<M::Answer>, Status> {
        let answer = from.copy_to_bytes(from.remaining());
        budget::check(M::PATH, &answer)?;
        M::Answer::decode(answer).map(Some).map_err(|error| Status::internal(error.to_string()))
    }
}

/// The transport on this crate's own messages. It builds without `protoc`.
pub(super) struct OwnTransport(pub(super) Channel);

#[async_trait]
impl Transport for OwnTransport {
    async fn txn(&self, request: TxnRequest, token: Token) -> Result<TxnAnswer, Status> {
        call(&self.0, txn(request), token).await.map(txn_answer)
    }

    async fn read(&self, request: Read, token: Token) -> Result<(Header, Found), Status> {
        let answer = call(&self.0, read(request), token).await?;
        Ok((header(answer.header), found(answer)))
    }

    async fn grant(&self, lease: i64, seconds: i64, token: Token) -> Result<(Header, u64), Status> {
        let answer = call(&self.0, wire::LeaseGrantRequest { ttl: seconds, id: lease }, token).await?;
        Ok((header(answer.header), unsigned(answer.ttl)))
    }

    async fn revoke(&self, lease: i64, token: Token) -> Result<(), Status> {
        call(&self.0, wire::LeaseRevokeRequest { id: lease }, token).await.map(drop)
    }

    async fn keep_alive(&self, lease: i64, token: Token) -> Result<Renewed, Status> {
        // The stream stays open until the answer, or `etcd grpc-proxy` would cancel the renewal.
        let (_open, mut further) = mpsc::unbounded_channel();
        let first = stream::iter([wire::LeaseKeepAliveRequest { id: lease }]);
        let requests = first.chain(stream::poll_fn(move |cx| further.poll_recv(cx)));
        let mut answers = stream(&self.0, requests, token.clone()).await?;
        let answer = answers.message().await.map_err(|status| without_token(token, status))?;
        await_in_background(async move { drop(answers.message().await) });
        answer.map(renewed).ok_or_else(|| Status::internal("the renewal has no answer"))
    }

    async fn time_to_live(&self, lease: i64, token: Token) -> Result<Countdown, Status> {
        let answer = call(&self.0, wire::LeaseTimeToLiveRequest { id: lease }, token).await?;
        Ok(Countdown { header: header(answer.header), granted: answer.granted_ttl, remaining: answer.ttl })
    }

    async fn status(&self, token: Token) -> Result<MemberStatus, Status> {
        let answer = call(&self.0, wire::StatusRequest {}, token).await?;
        Ok(MemberStatus {
            header: header(answer.header),
            version: answer.version,
            bytes: unsigned(answer.size_in_use),
            file_bytes: unsigned(answer.size),
            quota: unsigned(answer.quota),
            errors: answer.errors,
        })
    }

    async fn voters(&self, token: Token) -> Result<usize, Status> {
        let answer = call(&self.0, wire::MemberListRequest {}, token).await?;
        Ok(answer.members.iter().filter(|member| !member.is_learner).count())
    }

    async fn authenticate(&self, user: &str, password: &str) -> Result<(Header, String), Status> {
        let request = wire::AuthenticateRequest { name: user.to_owned(), password: password.to_owned() };
        let answer = call(&self.0, request, None).await?;
        Ok((header(answer.header), answer.token))
    }

    async fn watch(
        &self,
        id: i64,
        range: KeyRange,
        mut orders: mpsc::UnboundedReceiver<WatchOrder>,
        token: Token,
    ) -> Result<WatchAnswers, Status> {
        let first = stream::iter([WatchOrder::Watch { id, range }]);
        let orders = first.chain(stream::poll_fn(move |cx| orders.poll_recv(cx)));
        let answers = stream(&self.0, orders.map(watch_request), token).await?;
        Ok(answers.map_ok(watch_answer).boxed())
    }
}

fn header(raw: Option<wire::Header>) -> Header {
    raw.map_or_else(Header::default, |raw| Header {
        cluster: raw.cluster_id,
        revision: unsigned(raw.revision),
        term: raw.raft_term,
    })
}

fn kv(raw: wire::KeyValue) -> Kv {
    Kv {
        key: raw.key,
        value: raw.value.into(),
        created: unsigned(raw.create_revision),
        modified: unsigned(raw.mod_revision),
        lease: raw.lease,
    }
}

fn found(raw: wire::RangeResponse) -> Found {
    Found { kvs: raw.kvs.into_iter().map(kv).collect(), more: raw.more }
}

pub(super) fn txn_answer(raw: wire::TxnResponse) -> TxnAnswer {
    let header = header(raw.header);
    part_answer(raw, header)
}

/// The server fills in no header for a nested transaction, which shares the outer `header`.
fn part_answer(raw: wire::TxnResponse, header: Header) -> TxnAnswer {
    let mut answer = TxnAnswer { header, succeeded: raw.succeeded, found: Vec::new(), parts: Vec::new() };
    for response in raw.responses {
        match response.response {
            Some(wire::OpAnswer::Range(range)) => answer.found.push(found(range)),
            Some(wire::OpAnswer::Txn(part)) => answer.parts.push(part_answer(part, header)),
            _ => {}
        }
    }
    answer
}

pub(super) fn read(read: Read) -> wire::RangeRequest {
    let (order, target) = match read.sort {
        Sort::Name => (wire::SortOrder::None, wire::SortTarget::Key),
        Sort::Oldest => (wire::SortOrder::Ascend, wire::SortTarget::Create),
        Sort::Newest => (wire::SortOrder::Descend, wire::SortTarget::Create),
    };
    wire::RangeRequest {
        key: read.range.key,
        range_end: read.range.end,
        limit: i64::try_from(read.limit).unwrap_or(i64::MAX),
        revision: signed(read.revision),
        sort_order: order.into(),
        sort_target: target.into(),
        serializable: read.serializable,
        keys_only: read.keys_only,
        min_create_revision: signed(read.created_from),
        max_create_revision: signed(read.created_to),
    }
}

pub(super) fn txn(request: TxnRequest) -> wire::TxnRequest {
    wire::TxnRequest {
        compare: request.when.into_iter().map(compare).collect(),
        success: request.then.into_iter().map(step).collect(),
        failure: request.otherwise.into_iter().map(step).collect(),
    }
}

fn compare(Compare { key, is }: Compare) -> wire::Compare {
    use wire::{CompareResult, CompareTarget, CompareWith};
    let (result, target, with) = match is {
        Is::CreatedAt(revision) => {
            (CompareResult::Equal, CompareTarget::Create, CompareWith::CreateRevision(signed(revision)))
        }
        Is::ModifiedAt(revision) => {
            (CompareResult::Equal, CompareTarget::Mod, CompareWith::ModRevision(signed(revision)))
        }
        Is::Present => (CompareResult::Greater, CompareTarget::Create, CompareWith::CreateRevision(0)),
    };
    wire::Compare { result: result.into(), target: target.into(), key, with: Some(with) }
}

fn step(step: Step) -> wire::RequestOp {
    let request = match step {
        Step::Put { key, value, lease } => {
            let (lease, ignore_lease) = match lease {
                Lease::None => (0, false),
                Lease::Of(lease) => (lease, false),
                Lease::Keep => (0, true),
            };
            wire::Op::Put(wire::PutRequest { key, value, lease, ignore_lease })
        }
        Step::Delete(key) => wire::Op::DeleteRange(wire::DeleteRangeRequest { key }),
        Step::Read(wanted) => wire::Op::Range(read(wanted)),
        Step::Txn(part) => wire::Op::Txn(txn(part)),
    };
    request.into()
}

pub(super) fn renewed(raw: wire::LeaseResponse) -> Renewed {
    Renewed { header: header(raw.header), is_known: raw.ttl > 0 }
}

pub(super) fn watch_request(order: WatchOrder) -> wire::WatchRequest {
    let order = match order {
        WatchOrder::Watch { id, range } => wire::WatchOrder::Create(wire::WatchCreateRequest {
            key: range.key,
            range_end: range.end,
            start_revision: 0,
            watch_id: id,
        }),
        WatchOrder::Cancel(id) => wire::WatchOrder::Cancel(wire::WatchCancelRequest { watch_id: id }),
        WatchOrder::Progress => wire::WatchOrder::Progress(wire::WatchProgressRequest {}),
    };
    wire::WatchRequest { order: Some(order) }
}

pub(super) fn watch_answer(raw: wire::WatchResponse) -> WatchAnswer {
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
fn event(raw: wire::Event) -> Option<Event> {
    let kv = kv(raw.kv?);
    match wire::EventType::try_from(raw.kind) {
        Ok(wire::EventType::Put) => Some(Event::Put(kv)),
        Ok(wire::EventType::Delete) => Some(Event::Deleted { key: kv.key, modified: kv.modified }),
        Err(_) => None,
    }
}
