//! The record of a namespace: the format of its data, the base of its tokens, and whether a
//! [move](crate::moving) has closed it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Collection, Key, Name};
use crate::runtime::{Backoff, within};
use crate::spi::{
    Backend, Entry, Lineage, Naming, Page, Session, SessionId, SessionRequest, Txn, WatchTarget,
};
use crate::stored::{Content, Declaration, Rule, collections};
use crate::view::View;

collections! {
    pub(crate) STORED:
    ROOT = Declaration::of_namespace(None, Rule::new(Content::Local).only(&["format", "copy"]));
}

/// The format that this release writes. It reads `OLDEST_READ` up to this one.
const FORMAT: u32 = 1;
const OLDEST_READ: u32 = 1;
/// The format of a closed namespace. Earlier releases do not read it, and so refuse to connect.
const CLOSED: u32 = 2;
/// The format while an export admits guests. An export of an earlier release would not wait for them.
const CLOSED_FOR_EXPORT: u32 = 3;
/// The operation of the error that makes a node wait for a move.
const AWAIT_MOVE: &str = "use the namespace yet";
/// How often a node that waits for a move says so.
const REMINDER: Duration = Duration::from_secs(30);
/// How often a write of the record is retried when another node is faster.
const ROUNDS: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) format: u32,
    pub(crate) token_base: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) closed: Option<Closure>,
    /// When it was created, in microseconds since 1970. That tells it from a namespace that has taken its
    /// place. Moves and restores keep it, and earlier releases store none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) birth: Option<u64>,
    /// Whether it was [admitted](super::admission) for lasting data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_data: bool,
}

/// Why a namespace admits no new session. `id` names the move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub(crate) enum Closure {
    /// It is the source of a move.
    Retired(Retirement),
    /// It is the target of a move. `origin` identifies the source, and `from` describes it.
    /// A namespace that is replaced admits a [`Guest`] while its nodes stop.
    Arriving {
        id: String,
        from: String,
        origin: String,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        admits_guests: bool,
    },
    /// It was the target of a move that was called off. The nodes belong to the source again.
    CalledOff { from: String, origin: String },
}

/// The state of the source of a move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Retirement {
    pub(crate) id: String,
    /// The name of the target. An export has none.
    pub(crate) to: Option<String>,
    /// Whether nothing writes to the namespace any more.
    pub(crate) is_sealed: bool,
    /// Whether a [`Guest`] may still connect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) admits_guests: bool,
    /// `None` for an export, or a move of an earlier release. Only their target knows whether it is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) stage: Option<Stage>,
}

/// Whether the target of a move may have opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Stage {
    /// It has not, so the source alone can call the move off.
    Revocable,
    /// It may have. `seal` is the revision that was copied, and the target's tokens begin at `first_token`.
    HandedOver { seal: u64, first_token: u64 },
}

/// A process that a closed namespace admits while the move waits for its nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Guest {
    /// It does a part of the work of this session.
    Child(SessionId),
    /// It shows or steers the nodes.
    Operator,
}

impl Record {
    pub(crate) fn new(token_base: u64, closed: Option<Closure>) -> Self {
        let format = match &closed {
            None => FORMAT,
            Some(Closure::Retired(Retirement { to: None, admits_guests: true, .. })) => CLOSED_FOR_EXPORT,
            Some(_) => CLOSED,
        };
        Self { format, token_base, closed, birth: None, has_data: false }
    }
}

impl Closure {
    pub(crate) fn admits_guests(&self) -> bool {
        matches!(
            self,
            Self::Retired(Retirement { admits_guests: true, .. })
                | Self::Arriving { admits_guests: true, .. }
        )
    }

    pub(crate) fn without_guests(mut self) -> Self {
        if let Self::Retired(Retirement { admits_guests, .. }) | Self::Arriving { admits_guests, .. } =
            &mut self
        {
            *admits_guests = false;
        }
        self
    }

    /// Whether `session` may use the namespace although it is closed.
    async fn admits(&self, session: &dyn Session, guest: Option<&Guest>) -> Result<bool, Error> {
        let Some(guest) = guest else { return Ok(false) };
        if !self.admits_guests() {
            return Ok(false);
        }
        match (guest, session.move_hooks()) {
            (Guest::Child(_), _) if planted(Bug::RetirementRefusesChildren) => Ok(false),
            (Guest::Child(parent), Some(hooks)) => {
                Ok(hooks.sessions().await?.iter().any(|open| open.id == *parent))
            }
            (Guest::Child(_), None) => Ok(false),
            (Guest::Operator, _) => {
                log::warn!(
                    "the namespace is closed to new nodes; a move or an import waits for the others to stop"
                );
                Ok(true)
            }
        }
    }

    /// The error of a process that tries to connect.
    fn refusal(&self) -> Error {
        let refusal = Error::new(ErrorKind::Incompatible, "use the namespace");
        match self {
            Self::Retired(Retirement { to: Some(to), .. }) => {
                refusal.because(format_args!("it is retired, for a move to {to}; use that url"))
            }
            Self::Retired(Retirement { to: None, .. }) => {
                refusal.because("an export has retired it; use the url of the store that imports the file")
            }
            Self::Arriving { from, .. } => Error::new(ErrorKind::Unavailable, AWAIT_MOVE).because(
                format_args!("it is being moved here from {from}; if that command has ended, run it again, or call the move off"),
            ),
            Self::CalledOff { from, .. } => refusal
                .because(format_args!("its move from {from} to this store was called off; use the old url")),
        }
    }
}

/// What a session learns about its namespace.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Format {
    pub(crate) token_base: u64,
    pub(crate) lineage: Lineage,
    /// Whether the namespace has no record yet. Only an observer leaves it so.
    pub(crate) is_missing: bool,
    pub(crate) has_data: bool,
}

/// The bases of tokens that a namespace must not fall below.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bases {
    /// The highest one that this process has seen. If the store has lost it, it is written back.
    pub(crate) known: u64,
    /// That of a namespace without a record, which the store may have forgotten.
    pub(crate) first: u64,
    /// The wall clock in microseconds, which is the birth of such a namespace.
    pub(crate) time: u64,
}

fn collection() -> Collection {
    ROOT.collection()
}

pub(crate) fn key() -> Key {
    collection().key(Name::internal("format"))
}

pub(crate) fn decode(entry: &Entry) -> Result<Record, Error> {
    let record: Record = serde_json::from_slice(entry.value()).map_err(|error| {
        Error::new(ErrorKind::Corrupt, "read the namespace record")
            .on(entry.key())
            .because("it is not a record of this toolkit; is the namespace used by something else?")
            .with_source(error)
    })?;
    let is_closed = matches!(record.format, CLOSED | CLOSED_FOR_EXPORT) && record.closed.is_some();
    if !(OLDEST_READ..=FORMAT).contains(&record.format) && !is_closed {
        let error = Error::new(ErrorKind::Incompatible, "use the namespace").on(entry.key());
        return Err(error.because(format_args!(
            "it is stored in format {}, this release reads {OLDEST_READ} to {FORMAT}; use a matching release",
            record.format
        )));
    }
    Ok(record)
}

pub(crate) fn encode(record: &Record) -> Vec<u8> {
    serde_json::to_vec(record).unwrap_or_default()
}

async fn read(session: &dyn Session) -> Result<(Option<(Entry, Record)>, Lineage), Error> {
    let listing = session.list(&collection(), Page::only(key().name().clone())).await?;
    let lineage = listing.lineage();
    let found = listing.into_entries().into_iter().find(|entry| *entry.key() == key());
    Ok((found.map(|entry| decode(&entry).map(|record| (entry, record))).transpose()?, lineage))
}

/// Checks that the namespace has a known format, and is open or admits this `guest`. Writes the record if
/// the namespace is new.
pub(crate) async fn check(
    session: &dyn Session,
    bases: Bases,
    guest: Option<&Guest>,
) -> Result<Format, Error> {
    for _ in 0..ROUNDS {
        let (found, lineage) = read(session).await?;
        let has_data = found.as_ref().is_some_and(|(_, record)| record.has_data);
        if let Some((_, Record { closed: Some(closure), token_base, .. })) = &found {
            if closure.admits(session, guest).await? {
                return Ok(Format { token_base: *token_base, lineage, is_missing: false, has_data });
            }
            return Err(closure.refusal());
        }
        let stored = found.as_ref().map(|(_, record)| record.token_base);
        // An observer writes nothing; an empty namespace is in any format.
        if stored >= Some(bases.known) || session.ttl().is_none() {
            return Ok(Format {
                token_base: stored.unwrap_or(0),
                lineage,
                is_missing: stored.is_none(),
                has_data,
            });
        }
        let txn = match found {
            Some((entry, record)) => Txn::new()
                .update(entry.stamp().clone(), encode(&Record { token_base: bases.known, ..record })),
            None => {
                let record =
                    Record { birth: Some(bases.time), ..Record::new(bases.known.max(bases.first), None) };
                Txn::new().absent(key()).create_persistent(key(), encode(&record), Naming::Reusable)
            }
        };
        // After a conflict another node has written the record. The next round reads it either way.
        drop(session.commit(txn).await?);
    }
    Err(contended())
}

/// Reports the base of each version of the record, until the watch ends.
pub(crate) async fn follow(session: &dyn Session, report: impl Fn(u64)) {
    let mut watch = session.watch(WatchTarget::Entry(key()));
    let mut view = View::default();
    while let Some(event) = watch.next().await {
        view.apply(event);
        view.get(&key()).and_then(|entry| decode(entry).ok()).inspect(|record| report(record.token_base));
    }
}

/// Waits until the namespace has a record, and returns its base. Returns `None` if the session ends.
pub(super) async fn until_written(session: &dyn Session) -> Option<u64> {
    let mut watch = session.watch(WatchTarget::Entry(key()));
    let mut view = View::default();
    loop {
        view.apply(watch.next().await?);
        if let Some(Record { token_base, closed: None, .. }) = view.get(&key()).and_then(|it| decode(it).ok())
        {
            return Some(token_base);
        }
    }
}

/// Whether [`check`] has failed because a move into the namespace is under way.
pub(super) fn awaits_move(error: &Error) -> bool {
    error.operation() == AWAIT_MOVE
}

/// Waits until that move has ended or was called off.
///
/// It watches as an observer, so a waiting fleet writes nothing. A record that vanishes does not end
/// the wait: the store has then lost its data, and the source may still be in use.
pub(super) async fn until_moved(backend: &dyn Backend, request: &SessionRequest, cause: &Error) {
    let mut observer = request.clone();
    let runtime = &*request.runtime;
    observer.ttl = None;
    observer.on_behalf_of = None;
    let mut watching = Box::pin(async {
        let mut backoff = Backoff::patient();
        loop {
            if let Ok(session) = backend.open_session(observer.clone()).await {
                let has_moved = shows_end_of_move(&*session).await;
                runtime.spawn("close", Box::pin(async move { drop(session.close().await) }));
                if has_moved {
                    return;
                }
            }
            backoff.wait(runtime).await;
        }
    });
    loop {
        log::warn!(error = %cause, "waiting for a move");
        if within(runtime, REMINDER, &mut watching).await.is_some() {
            return;
        }
    }
}

/// Returns false if the session ends first.
async fn shows_end_of_move(session: &dyn Session) -> bool {
    let mut watch = session.watch(WatchTarget::Entry(key()));
    let mut view = View::default();
    let is_arriving = |record: Record| matches!(record.closed, Some(Closure::Arriving { .. }));
    while let Some(event) = watch.next().await {
        view.apply(event);
        if view.get(&key()).is_some_and(|entry| !decode(entry).is_ok_and(is_arriving)) {
            return true;
        }
    }
    false
}

fn contended() -> Error {
    Error::new(ErrorKind::Unavailable, "write the namespace record")
        .because("other nodes keep changing it; try again")
}
