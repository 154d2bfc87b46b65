//! The transport on this crate's own messages.

use async_trait::async_trait;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::mpsc;
use tonic::Status;
use tonic::transport::Channel;

use super::grpc::{self, call};
use super::messages as wire;
use super::transport::{Renewed, Token, Transport, WatchAnswers, signed, unsigned};
use super::{
    Compare, Event, Found, Header, Is, KeyRange, Kv, Lease, Read, Sort, Step, TxnAnswer, TxnRequest,
    WatchAnswer, WatchContent, WatchOrder,
};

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
        call(&self.0, wire::LeaseKeepAliveRequest { id: lease }, token).await.map(renewed)
    }

    async fn status(&self, token: Token) -> Result<(Header, String), Status> {
        let answer = call(&self.0, wire::StatusRequest {}, token).await?;
        Ok((header(answer.header), answer.version))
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
        let answers = grpc::stream(&self.0, orders.map(watch_request), token).await?;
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

/// Transactions within another one are done at its revision; what they say of their own is not filled in.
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

/// An event of a kind that this release does not know is left out.
fn event(raw: wire::Event) -> Option<Event> {
    let kv = kv(raw.kv?);
    match wire::EventType::try_from(raw.kind) {
        Ok(wire::EventType::Put) => Some(Event::Put(kv)),
        Ok(wire::EventType::Delete) => Some(Event::Deleted { key: kv.key, modified: kv.modified }),
        Err(_) => None,
    }
}
