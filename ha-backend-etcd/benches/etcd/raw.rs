//! Bare requests, which do what a recipe at least has to do.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures_core::Stream;
use ha_backend_etcd::client::grpc::{self, call};
use ha_backend_etcd::client::messages::{
    Compare, CompareResult, CompareTarget, CompareWith, DeleteRangeRequest, EventType, Header,
    LeaseGrantRequest, Op, OpAnswer, PutRequest, RangeRequest, SortOrder, SortTarget, TxnRequest,
    WatchCreateRequest, WatchOrder, WatchRequest, WatchResponse,
};
use ha_conformance::figures::{self, Failure, failed};
use tonic::Streaming;
use tonic::transport::{Channel, Endpoint};

/// The key that is handed over.
const TURN: &str = "/raw/turn";

/// A connection with a lease.
pub(crate) struct Raw {
    channel: Channel,
    lease: i64,
}

/// What a watch tells.
pub(crate) type Events = Streaming<WatchResponse>;

impl Raw {
    /// Creates a queue entry, and reads the first one. Returns its key, whether it is first, and
    /// the revision that created it.
    async fn enter(&self, queue: &str) -> Result<(String, bool, i64), Failure> {
        let key = format!("/raw/{queue}/{:x}", self.lease);
        let oldest = RangeRequest { sort_order: SortOrder::Ascend.into(), ..first_by_age(queue) };
        let acquire = TxnRequest {
            compare: vec![created(&key, CompareResult::Equal)],
            success: vec![Op::Put(put(&key, "", self.lease)).into(), Op::Range(oldest).into()],
            failure: vec![Op::Range(RangeRequest { key: bytes(&key), ..RangeRequest::default() }).into()],
        };
        let answer = call(&self.channel, acquire, None).await?;
        if !answer.succeeded {
            return Err(failed("create a new queue entry"));
        }
        let first = answer.responses.into_iter().find_map(|response| match response.response {
            Some(OpAnswer::Range(read)) => read.kvs.first().map(|first| first.key == key.as_bytes()),
            _ => None,
        });
        Ok((key, first == Some(true), revision(answer.header)))
    }

    /// The predecessor of the entry `created` then, and the revision from which to watch it.
    async fn before(&self, queue: &str, created: i64) -> Result<Option<(Vec<u8>, i64)>, Failure> {
        let before = RangeRequest {
            sort_order: SortOrder::Descend.into(),
            max_create_revision: created - 1,
            ..first_by_age(queue)
        };
        let read = call(&self.channel, before, None).await?;
        let since = revision(read.header) + 1;
        Ok(read.kvs.into_iter().next().map(|before| (before.key, since)))
    }

    async fn watch(&self, key: Vec<u8>, start_revision: i64) -> Result<Events, Failure> {
        let create = WatchCreateRequest { key, start_revision, ..WatchCreateRequest::default() };
        let order = WatchRequest { order: Some(WatchOrder::Create(create)) };
        Ok(grpc::stream(&self.channel, One(Some(order)), None).await?)
    }

    async fn put(&self, key: &str, value: &str) -> Result<(), Failure> {
        call(&self.channel, put(key, value, 0), None).await?;
        Ok(())
    }

    async fn delete(&self, key: &str) -> Result<(), Failure> {
        call(&self.channel, DeleteRangeRequest { key: bytes(key) }, None).await?;
        Ok(())
    }
}

/// A stream of one order that does not end, because the watch would end with it.
struct One(Option<WatchRequest>);

impl Stream for One {
    type Item = WatchRequest;

    fn poll_next(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<WatchRequest>> {
        self.0.take().map_or(Poll::Pending, |order| Poll::Ready(Some(order)))
    }
}

fn bytes(text: &str) -> Vec<u8> {
    text.as_bytes().to_vec()
}

fn put(key: &str, value: impl Into<Vec<u8>>, lease: i64) -> PutRequest {
    PutRequest { key: bytes(key), value: value.into(), lease, ignore_lease: false }
}

/// Compares the revision of creation with 0: equal is absent, greater is present.
fn created(key: &str, result: CompareResult) -> Compare {
    Compare {
        result: result.into(),
        target: CompareTarget::Create.into(),
        key: bytes(key),
        with: Some(CompareWith::CreateRevision(0)),
    }
}

/// One place of a queue, the first one in the order that is still to be given.
fn first_by_age(queue: &str) -> RangeRequest {
    RangeRequest {
        key: format!("/raw/{queue}/").into(),
        // Behind the slash comes the zero.
        range_end: format!("/raw/{queue}0").into(),
        sort_target: SortTarget::Create.into(),
        limit: 1,
        ..RangeRequest::default()
    }
}

fn revision(header: Option<Header>) -> i64 {
    header.map_or(0, |header| header.revision)
}

async fn deletion(events: &mut Events) -> Result<(), Failure> {
    loop {
        let answer = events.message().await?.ok_or_else(|| failed("hear of the deletion"))?;
        if answer.events.iter().any(|event| event.kind == i32::from(EventType::Delete)) {
            return Ok(());
        }
    }
}

impl figures::Raw for Raw {
    type Turn = Events;

    async fn connect(address: &str) -> Result<Self, Failure> {
        let channel = Endpoint::from_shared(format!("http://{address}"))?.connect().await?;
        let lease = call(&channel, LeaseGrantRequest { ttl: 600, id: 0 }, None).await?.id;
        Ok(Self { channel, lease })
    }

    async fn prepare(&self, _queue: &str) -> Result<(), Failure> {
        Ok(())
    }

    /// Two requests.
    async fn pair(&self, queue: &str) -> Result<(), Failure> {
        let (key, is_first, _) = self.enter(queue).await?;
        if !is_first {
            return Err(failed("take an uncontended lock"));
        }
        self.delete(&key).await
    }

    /// Follows the usual recipe: each waiter watches its predecessor.
    async fn contended_pair(&self, queue: &str) -> Result<(), Failure> {
        let (key, is_first, created) = self.enter(queue).await?;
        if !is_first {
            // The predecessor may have died in the middle of the queue, so the waiter reads again.
            while let Some((before, since)) = self.before(queue, created).await? {
                deletion(&mut self.watch(before, since).await?).await?;
            }
        }
        self.delete(&key).await
    }

    async fn round_trip(&self) -> Result<(), Failure> {
        let txn = TxnRequest {
            compare: vec![created("/raw/never", CompareResult::Equal)],
            success: vec![Op::Put(put("/raw/round-trip", "", 0)).into()],
            failure: Vec::new(),
        };
        call(&self.channel, txn, None).await?;
        Ok(())
    }

    async fn await_turn(&self) -> Result<Events, Failure> {
        self.put(TURN, "").await?;
        self.watch(bytes(TURN), 0).await
    }

    async fn hand_over(&self, next: &Self, mut turn: Events) -> Result<(), Failure> {
        let there = async {
            deletion(&mut turn).await?;
            let create = TxnRequest {
                compare: vec![created(TURN, CompareResult::Equal)],
                success: vec![Op::Put(put(TURN, "", next.lease)).into()],
                failure: Vec::new(),
            };
            call(&next.channel, create, None).await?;
            Ok::<_, Failure>(())
        };
        let here = async {
            let delete = TxnRequest {
                compare: vec![created(TURN, CompareResult::Greater)],
                success: vec![Op::DeleteRange(DeleteRangeRequest { key: bytes(TURN) }).into()],
                failure: Vec::new(),
            };
            call(&self.channel, delete, None).await?;
            Ok::<_, Failure>(())
        };
        tokio::try_join!(here, there)?;
        Ok(())
    }

    async fn add(&self, names: &[String], value: &[u8]) -> Result<(), Failure> {
        let success = names.iter().map(|name| Op::Put(put(&format!("/raw/{name}"), value, 0)).into());
        let txn = TxnRequest { success: success.collect(), ..TxnRequest::default() };
        call(&self.channel, txn, None).await?;
        Ok(())
    }

    async fn claim_and_complete(&self, names: &[String], value: &[u8]) -> Result<(), Failure> {
        for version in 1..3 {
            let is_at = |name: &String| Compare {
                result: CompareResult::Equal.into(),
                target: CompareTarget::Version.into(),
                key: format!("/raw/{name}").into(),
                with: Some(CompareWith::Version(version)),
            };
            let write = |name: &String| Op::Put(put(&format!("/raw/{name}"), value, 0)).into();
            let txn = TxnRequest {
                compare: names.iter().map(is_at).collect(),
                success: names.iter().map(write).collect(),
                failure: Vec::new(),
            };
            if !call(&self.channel, txn, None).await?.succeeded {
                return Err(failed("write uncontended items"));
            }
        }
        Ok(())
    }
}
