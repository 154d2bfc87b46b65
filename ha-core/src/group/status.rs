//! Writes the status of a node. This needs no machine: it reads one persistent entry and replaces
//! it.

use std::sync::Arc;

use tokio::sync::oneshot;

use super::record::{Keys, StatusRecord, encode};
use super::view::Status;
use crate::error::{Error, ErrorKind};
use crate::names::{Key, Name};
use crate::session::{Shared, closed};
use crate::spi::{Entry, Naming, Outcome, Session, Txn, WatchEvent, WatchTarget};

const OPERATION: &str = "set status";
/// How often a write is tried. Another operator may get in between now and then, but not this
/// often.
const ROUNDS: usize = 16;

pub(super) async fn set(
    shared: &Arc<Shared>,
    kind: &'static str,
    group: &Name,
    node: Name,
    status: Status,
) -> Result<(), Error> {
    if shared.identity().observer {
        return Err(Error::new(ErrorKind::Unsupported, OPERATION)
            .on(format_args!("\"{node}\""))
            .because("this coordinator is an observer and writes nothing; connect without `observer()`"));
    }
    let life = shared.life().ok_or_else(|| {
        Error::new(ErrorKind::Unavailable, OPERATION).because("there is no session now; try again later")
    })?;
    let key = Keys::of(kind, group, &node).status.key(node);
    let record =
        StatusRecord { drained: status == Status::Drained, by: shared.identity().node.as_str().into() };
    let (answer, result) = oneshot::channel();
    let task = async move {
        let written = write(&**life.session(), &key, &record).await;
        // The caller may have stopped waiting.
        drop(answer.send(written));
    };
    shared.runtime().spawn("status", Box::pin(task));
    result.await.map_err(|_stopped| closed(OPERATION, group.as_str()))?
}

async fn write(session: &dyn Session, key: &Key, record: &StatusRecord) -> Result<(), Error> {
    for _ in 0..ROUNDS {
        let txn = match (read(session, key).await?, record.drained) {
            (None, false) => return Ok(()),
            // A node without an entry is active.
            (Some(entry), false) => Txn::new().delete(entry.stamp().clone()),
            (Some(entry), true) => Txn::new().update(entry.stamp().clone(), encode(record)),
            (None, true) => Txn::new().create_persistent(key.clone(), encode(record), Naming::Reusable),
        };
        if let Outcome::Committed(_) = session.commit(txn).await? {
            return Ok(());
        }
    }
    Err(Error::new(ErrorKind::Unavailable, OPERATION)
        .on(key)
        .because("other processes keep changing it; try again"))
}

/// Reads the entry at `key` from the first snapshot of a watch.
async fn read(session: &dyn Session, key: &Key) -> Result<Option<Entry>, Error> {
    let mut watch = session.watch(WatchTarget::Entry(key.clone()));
    while let Some(event) = watch.next().await {
        if let WatchEvent::Snapshot { entries, .. } = event {
            return Ok(entries.into_iter().next());
        }
    }
    Err(Error::new(ErrorKind::SessionLost, OPERATION).on(key).because("the session has ended; try again"))
}
