//! What watches have to find out beside what the stream tells: what there is, and whether the session is alive. Each is asked for until it is answered.

use std::future::Future;
use std::sync::Arc;

use ha_core::backend::EndReason;
use ha_core::runtime::Backoff;
use tokio::sync::mpsc;

use crate::client::{Failure, FailureKind, KeyRange, Kv, Read};
use crate::link::SessionInner;

/// How much a watch reads at once.
const PAGE: usize = 1_000;

pub(crate) type FetchSender = mpsc::UnboundedSender<Fetched>;

/// What was read of a watched range. `number` tells a reading from an earlier one that is void.
#[derive(Debug)]
pub(crate) struct Reading {
    pub(crate) id: i64,
    pub(crate) number: u64,
    pub(crate) revision: u64,
    pub(crate) kvs: Vec<Kv>,
}

/// What a watch was waiting for.
#[derive(Debug)]
pub(crate) enum Fetched {
    /// What there is.
    Range(Reading),
    /// The session was alive when this look at its record was begun, or later.
    Alive(u64),
}

/// Reads a range for the watch `id`.
pub(crate) fn fetch_range(
    session: &Arc<SessionInner>,
    results: &FetchSender,
    id: i64,
    number: u64,
    range: KeyRange,
) {
    fetch(session, results, "etcd-snapshot", move |session| {
        let range = range.clone();
        async move {
            let read = read_all(&session, &range).await?;
            Ok(read.map(|(revision, kvs)| Fetched::Range(Reading { id, number, revision, kvs })))
        }
    });
}

/// Finds out whether the session was alive at `revision`, and ends it if its record is gone.
pub(crate) fn fetch_liveness(session: &Arc<SessionInner>, results: &FetchSender, check: u64, revision: u64) {
    fetch(session, results, "etcd-look", move |session| async move {
        // An answer to a commit of its own may have come meanwhile.
        if revision > 0 && session.was_alive(revision) {
            return Ok(Some(Fetched::Alive(check)));
        }
        let (header, found) = session.read(Read::revisions(session.record.clone())).await?;
        if header.revision < revision {
            // Members were seen to answer from the past after a pause.
            let text = format_args!("the answer is of revision {}, before {revision}", header.revision);
            return Err(Failure::new(FailureKind::Unknown, text));
        }
        if found.kvs.is_empty() {
            session.end(EndReason::Lost);
            return Ok(None);
        }
        session.note_alive(header.revision);
        Ok(Some(Fetched::Alive(check)))
    });
}

/// Asks in the background until there is an answer, the session is over, or nobody watches any more.
fn fetch<F>(
    session: &Arc<SessionInner>,
    results: &FetchSender,
    task: &'static str,
    attempt: impl Fn(Arc<SessionInner>) -> F + Send + 'static,
) where
    F: Future<Output = Result<Option<Fetched>, Failure>> + Send,
{
    let (session, results) = (Arc::clone(session), results.clone());
    let spawner = Arc::clone(&session);
    spawner.context.spawn(task, async move {
        let mut backoff = Backoff::patient();
        while !session.is_over() && !results.is_closed() {
            match attempt(Arc::clone(&session)).await {
                Ok(fetched) => {
                    // Nobody may watch any more.
                    fetched.into_iter().for_each(|fetched| drop(results.send(fetched)));
                    return;
                }
                Err(failure) => {
                    tracing::debug!(session = %session.id(), %failure, task, "cannot find out yet")
                }
            }
            backoff.wait(&**session.runtime()).await;
        }
    });
}

/// Reads a whole range as of one revision, page by page; `None` if the session is over.
async fn read_all(session: &Arc<SessionInner>, range: &KeyRange) -> Result<Option<(u64, Vec<Kv>)>, Failure> {
    let is_one = range.end.is_empty();
    let limit = if is_one { 0 } else { PAGE };
    let read = Read { range: range.clone(), limit, ..Read::default() };
    // Of one entry it is enough to know what the session may have seen of it: what comes later the watch tells.
    let Some((header, mut found)) = session.read_living(read, is_one).await? else { return Ok(None) };
    let (revision, mut kvs) = (header.revision, Vec::new());
    loop {
        let next = found.kvs.last().map(|last| [&last.key[..], &[0]].concat());
        kvs.append(&mut found.kvs);
        let key = match next {
            _ if !found.more => return Ok(Some((revision, kvs))),
            Some(key) => key,
            // Otherwise it would be asked for the same page for ever, or a part be taken for all.
            None => {
                let text = "the server says that there is more, and shows nothing of it";
                return Err(Failure::new(FailureKind::Unknown, text));
            }
        };
        let range = KeyRange { key, end: range.end.clone() };
        found = session.read(Read { range, limit, revision, ..Read::default() }).await?.1;
    }
}
