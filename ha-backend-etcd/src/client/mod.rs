//! What this backend asks of etcd, in its own words, and how that is said.
//!
//! [`messages`] has etcd's messages and [`grpc`] sends them. Nothing outside this folder names either, or a type of
//! `tonic`; only tests and benchmarks do, to say what the backend never says.

mod budget;
mod connection;
mod connector;
mod convert;
#[cfg(feature = "etcd-client")]
mod etcd_client;
mod failure;
#[cfg(test)]
mod fuzz_test;
pub mod grpc;
mod login;
pub mod messages;
mod pings;
mod stream;
mod together;
mod transport;

use bytes::Bytes;
use tokio::sync::mpsc;

pub(crate) use connection::{Connection, Endpoint};
pub(crate) use failure::{Failure, FailureKind};
pub(crate) use login::Login;
pub(crate) use stream::{Event, WatchAnswer, WatchContent, WatchOrder, WatchReader};

/// To the stream that carries watches.
pub(crate) type Orders = mpsc::UnboundedSender<WatchOrder>;

/// Who answered, as of when.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) cluster: u64,
    pub(crate) revision: u64,
    pub(crate) term: u64,
}

impl Header {
    /// What an answer has to be as new as, if this was known when it was asked for: a write has a revision of its own.
    pub(crate) fn floor_of(self, is_write: bool) -> Self {
        Self { revision: self.revision + u64::from(is_write), ..self }
    }
}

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

/// The keys from `key` up to, and without, `end`; only `key` if `end` is empty.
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
    /// What the member that is asked has, without the others (etcd: serializable). It may be behind them.
    pub(crate) serializable: bool,
}

impl Read {
    /// Reads one key.
    pub(crate) fn key(key: Vec<u8>) -> Self {
        Self { range: KeyRange::one(key), ..Self::default() }
    }

    /// Reads what is known of one key but its value.
    pub(crate) fn revisions(key: Vec<u8>) -> Self {
        Self { keys_only: true, ..Self::key(key) }
    }
}

/// What was read.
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

/// What a key has to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Is {
    /// Created at this revision; at 0: absent.
    CreatedAt(u64),
    ModifiedAt(u64),
    Present,
}

impl Is {
    /// Whether it holds for what was read at the key.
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
    /// The one that it has.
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
    /// A transaction of its own. What it and its siblings compare is compared before any of them does anything.
    Txn(TxnRequest),
}

/// Steps that are done if all of `when` holds, or else others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TxnRequest {
    pub(crate) when: Vec<Compare>,
    pub(crate) then: Vec<Step>,
    pub(crate) otherwise: Vec<Step>,
}

/// Which of the transactions in a request write whenever their conditions hold.
pub(crate) struct Writes {
    itself: bool,
    parts: Vec<bool>,
}

impl TxnRequest {
    /// What shows in the answer whether anything was written. Deletions do not count: there may have been nothing.
    pub(crate) fn writes(&self) -> Writes {
        let puts = |request: &Self| request.then.iter().any(|step| matches!(step, Step::Put { .. }));
        let parts = self.then.iter().filter_map(|step| match step {
            Step::Txn(part) => Some(puts(part)),
            _ => None,
        });
        Writes { itself: puts(self), parts: parts.collect() }
    }
}

impl Writes {
    /// Whether the store certainly has a revision of this transaction, the one that `answer` tells.
    pub(crate) fn are_in(&self, answer: &TxnAnswer) -> bool {
        let mut parts = self.parts.iter().zip(&answer.parts);
        answer.succeeded && (self.itself || parts.any(|(writes, part)| *writes && part.succeeded))
    }
}

/// What became of a transaction: which way it went, and what that way read, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TxnAnswer {
    pub(crate) header: Header,
    pub(crate) succeeded: bool,
    pub(crate) found: Vec<Found>,
    /// What became of the transactions in it, in order.
    pub(crate) parts: Vec<Self>,
}
