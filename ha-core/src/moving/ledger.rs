//! The entries in which the two stores record a move.
//!
//! | key | on | value | lifetime |
//! |---|---|---|---|
//! | `_ha/format` | both | the [`Record`], whose [`Closure`] refuses new sessions | |
//! | `_ha/copy` | the target | [`Copying`] | from the claim to the decision |
//! | `_ha/moves/<id>` | the target; after a call-off also the source | the [`Decision`] | for ever, and it never changes |
//!
//! They are separate for two reasons. Earlier releases rewrite the record without the fields that they
//! do not know. And each commit of the copy writes its progress, which must neither wake the nodes that
//! watch the record, nor defeat a call-off.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::link::Link;
use super::rules::MOVES;
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::session::format::{self, Closure, Record, Retirement};
use crate::spi::{Committed, Entry, Stamp, Txn};

/// How many earlier moves a namespace remembers.
const ANCESTORS: usize = 100;

/// The record of a namespace, as it was read or written last.
#[derive(Clone, Debug, Default)]
pub(super) struct Namespace {
    /// `None` if the store has no record.
    pub(super) stamp: Option<Stamp>,
    pub(super) token_base: u64,
    pub(super) closed: Option<Closure>,
    pub(super) birth: Option<u64>,
    pub(super) has_data: bool,
}

impl Namespace {
    pub(super) async fn read(link: &Link) -> Result<Self, Error> {
        let Some(entry) = link.get(&format::key()).await? else {
            return Ok(Self::default());
        };
        let Record { token_base, closed, birth, has_data, .. } = format::decode(&entry)?;
        Ok(Self { stamp: Some(entry.stamp().clone()), token_base, closed, birth, has_data })
    }

    /// Like [`read`](Self::read), but a damaged record counts as that of an open namespace without a base.
    /// Also returns whether the record is whole.
    pub(super) async fn read_damaged(link: &Link) -> Result<(Self, bool), Error> {
        match Self::read(link).await {
            Ok(namespace) => {
                let is_whole = namespace.stamp.is_some();
                Ok((namespace, is_whole))
            }
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                let stamp = link.get(&format::key()).await?.map(|entry| entry.stamp().clone());
                Ok((Self { stamp, ..Self::default() }, false))
            }
            Err(error) => Err(error),
        }
    }

    /// Replaces the closure, if the record is unchanged.
    pub(super) async fn set(&mut self, link: &Link, closed: Option<Closure>) -> Result<(), Error> {
        self.set_in(Txn::new(), link, closed).await.map(drop)
    }

    /// Like [`set`](Self::set), in one commit with `txn`.
    pub(super) async fn set_in(
        &mut self,
        txn: Txn,
        link: &Link,
        closed: Option<Closure>,
    ) -> Result<Committed, Error> {
        let record = Record::new(self.token_base, closed.clone());
        let value = format::encode(&Record { birth: self.birth, has_data: self.has_data, ..record });
        let committed = link.commit(put(txn, format::key(), self.stamp.as_ref(), value)).await?;
        self.stamp = written(&committed, &format::key());
        self.closed = closed;
        Ok(committed)
    }

    /// Fails if another command has written the record.
    pub(super) async fn check_unchanged(&self, link: &Link) -> Result<(), Error> {
        if Self::read(link).await?.revision() == self.revision() { Ok(()) } else { Err(link.changed()) }
    }

    /// The revision of the latest write of the record.
    pub(super) fn revision(&self) -> u64 {
        self.stamp.as_ref().map_or(0, |stamp| stamp.modified().as_u64())
    }

    /// The revision of its first write.
    pub(super) fn created(&self) -> u64 {
        self.stamp.as_ref().map_or(0, |stamp| stamp.created().as_u64())
    }

    /// Tells it from other namespaces, and from itself after it was emptied. `None` if it has no record.
    pub(super) fn identity(&self) -> Option<u64> {
        self.birth.or(self.stamp.as_ref().map(|stamp| stamp.created().as_u64()))
    }

    pub(super) fn retirement(&self) -> Option<&Retirement> {
        match &self.closed {
            Some(Closure::Retired(retirement)) => Some(retirement),
            _ => None,
        }
    }

    /// The move that has retired the namespace.
    pub(super) fn retired_by(&self) -> Option<&str> {
        self.retirement().map(|retirement| retirement.id.as_str())
    }

    /// Sets the base so that the revisions after `reached` give tokens above `last_token`. The smallest
    /// such base keeps the tokens of stores that count from 1970 below 2^53, move after move.
    pub(super) fn continue_above(&mut self, last_token: u64, reached: u64) {
        self.token_base = self.token_base.max(last_token.saturating_sub(reached));
    }

    /// Lets producers and nodes in.
    ///
    /// The first write defeats the late commits and hooks of other commands. The nodes come last, so an
    /// open namespace never refuses producers.
    pub(super) async fn open(&mut self, link: &Link) -> Result<(), Error> {
        self.open_with(Txn::new(), link).await
    }

    /// Like [`open`](Self::open), and the first write also commits `txn`.
    pub(super) async fn open_with(&mut self, txn: Txn, link: &Link) -> Result<(), Error> {
        self.set_in(txn, link, self.closed.clone()).await?;
        self.admit_producers(link).await?;
        self.set(link, None).await
    }

    pub(super) async fn refuse_producers(&self, link: &Link) -> Result<(), Error> {
        let Some(stamp) = &self.stamp else { return Ok(()) };
        let refuse = link.hook(|hooks| {
            let stamp = stamp.clone();
            async move { hooks.refuse_producers(&stamp).await }
        });
        refuse.await
    }

    pub(super) async fn admit_producers(&self, link: &Link) -> Result<(), Error> {
        let Some(stamp) = &self.stamp else { return Ok(()) };
        let admit = link.hook(|hooks| {
            let stamp = stamp.clone();
            async move { hooks.admit_producers(&stamp).await }
        });
        admit.await
    }
}

/// How far the copy of an undecided move has come.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Copying {
    /// The command that works on it.
    ///
    /// Earlier releases call it `runner`, and refuse an entry without that field. They must not continue
    /// a move of this release, because they would open the target without the hand-over.
    #[serde(rename = "command", alias = "runner")]
    pub(super) runner: String,
    #[serde(default)]
    pub(super) purpose: Purpose,
    /// The bound of the tokens of an import, and of those that a replaced namespace has issued.
    #[serde(default)]
    pub(super) last_token: u64,
    /// Whether processes may still use the target, because they have connected before it was closed.
    pub(super) may_be_used: bool,
    /// About how many entries there are to copy.
    pub(super) total: u64,
    /// Identifies the state of the source that the target has the first `copied` entries of.
    pub(super) copy_of: Option<String>,
    pub(super) copied: u64,
    /// `None` if the store has no such entry.
    #[serde(skip)]
    pub(super) stamp: Option<Stamp>,
}

/// Why a target is closed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Purpose {
    /// It was unused.
    #[default]
    Fill,
    /// It has lost its closure during the move, and processes have its URL already.
    Refill,
    /// A backup replaces its data.
    Replace,
}

impl Copying {
    /// The revision of its latest write.
    pub(super) fn revision(&self) -> u64 {
        self.stamp.as_ref().map_or(0, |stamp| stamp.modified().as_u64())
    }

    pub(super) async fn read(link: &Link) -> Result<Self, Error> {
        let Some(entry) = link.get(&Self::key()).await? else { return Ok(Self::default()) };
        Ok(Self { stamp: Some(entry.stamp().clone()), ..decode(&entry)? })
    }

    /// Stores it, if its entry is unchanged.
    pub(super) async fn store(&mut self, link: &Link) -> Result<(), Error> {
        let committed = link.commit(self.write(Txn::new())).await?;
        self.on_committed(&committed);
        Ok(())
    }

    /// Adds its write to `txn`, which then fails after a decision or a takeover.
    pub(super) fn write(&self, txn: Txn) -> Txn {
        put(txn, Self::key(), self.stamp.as_ref(), encode(self))
    }

    pub(super) fn on_committed(&mut self, committed: &Committed) {
        self.stamp = written(committed, &Self::key());
    }

    /// Fails after a decision or a takeover.
    pub(super) async fn check_unchanged(&self, link: &Link) -> Result<(), Error> {
        if Self::read(link).await?.runner == self.runner { Ok(()) } else { Err(link.changed()) }
    }

    fn key() -> Key {
        format::key().collection().key(Name::internal("copy"))
    }
}

/// How a move has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub(super) enum Decision {
    Done(Arrival),
    CalledOff,
}

/// A move that is done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Arrival {
    /// Identifies the source or the file.
    pub(super) origin: String,
    /// The moves that have brought the namespace here, this one last.
    pub(super) moves: Vec<String>,
    pub(super) entries: u64,
    pub(super) items: u64,
    pub(super) bytes: u64,
    pub(super) last_token: u64,
}

impl Decision {
    pub(super) async fn read(link: &Link, id: &str) -> Result<Option<Self>, Error> {
        link.get(&moves().key(Name::parse(id)?)).await?.as_ref().map(decode).transpose()
    }

    /// The transaction that makes this decision. It fails if there is one already.
    pub(super) fn make(&self, id: &str) -> Result<Txn, Error> {
        Ok(Txn::new().create(moves().key(Name::parse(id)?), encode(self)))
    }

    /// Makes `txn` fail if the move `id` is decided.
    pub(super) fn require_none(txn: Txn, id: &str) -> Result<Txn, Error> {
        Ok(txn.absent(moves().key(Name::parse(id)?)))
    }
}

impl Arrival {
    /// The move that has brought the present data to this store.
    pub(super) async fn latest(link: &Link) -> Result<Option<Self>, Error> {
        let mut entries = link.all(&moves()).await?;
        entries.sort_by_key(Entry::created);
        for entry in entries.iter().rev() {
            if let Decision::Done(arrival) = decode(entry)? {
                return Ok(Some(arrival));
            }
        }
        Ok(None)
    }
}

/// The moves that have brought the namespace to this store, the latest last.
pub(super) async fn ancestors(link: &Link) -> Result<Vec<String>, Error> {
    let mut moves = Arrival::latest(link).await?.map(|arrival| arrival.moves).unwrap_or_default();
    Ok(moves.split_off(moves.len().saturating_sub(ANCESTORS)))
}

fn moves() -> Collection {
    MOVES.collection()
}

fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).unwrap_or_default()
}

fn decode<T: DeserializeOwned>(entry: &Entry) -> Result<T, Error> {
    serde_json::from_slice(entry.value()).map_err(|error| {
        Error::new(ErrorKind::Incompatible, "read the record of a move")
            .on(entry.key())
            .because("this release does not know its format; use the release that has begun the move")
            .with_source(error)
    })
}

fn put(txn: Txn, key: Key, stamp: Option<&Stamp>, value: Vec<u8>) -> Txn {
    match stamp {
        Some(stamp) => txn.update(stamp.clone(), value),
        None => txn.create(key, value),
    }
}

fn written(committed: &Committed, key: &Key) -> Option<Stamp> {
    committed.stamps.iter().rev().flatten().find(|stamp| stamp.key() == key).cloned()
}
