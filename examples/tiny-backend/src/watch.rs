//! A watch: one task polls the store for changes, and puts them into the backend kit's buffer.

use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{self, EndReason, WatchBuffer, WatchNotice, WatchSender};
use ha_core::runtime::Backoff;
use ha_core::spi::{Change, Collection, Name, Revision, WatchStream, WatchTarget};
use tokio::sync::mpsc;

use crate::client::{TinySession, unexpected};
use crate::txn;
use crate::wire::{Command, Event, Reply};

pub(crate) fn open(session: &Arc<TinySession>, target: WatchTarget) -> WatchStream {
    let (notify, notices) = mpsc::unbounded_channel();
    let (buffer, stream) = backend::watch_channel(move |notice| _ = notify.send(notice));
    let (collection, name) = match target {
        WatchTarget::Entry(key) => (key.collection().clone(), Some(key.name().clone())),
        WatchTarget::Collection(collection) => (collection, None),
        _ => {
            buffer.update(WatchBuffer::end);
            return stream;
        }
    };
    let watch = Watch { session: Arc::clone(session), collection, name, buffer };
    session.context.spawn("tiny-watch", watch.run(notices));
    stream
}

struct Watch {
    session: Arc<TinySession>,
    collection: Collection,
    name: Option<Name>,
    buffer: WatchSender,
}

impl Watch {
    async fn run(self, mut notices: mpsc::UnboundedReceiver<WatchNotice>) {
        let (end, mut backoff) = (self.session.context.end(), Backoff::patient());
        loop {
            tokio::select! {
                biased;
                () = end.begun() => break,
                notice = notices.recv() => if notice != Some(WatchNotice::SnapshotNeeded) { return },
                () = self.follow(&mut backoff) => {}
            }
        }
        if end.reason() == Some(EndReason::RolledBack) {
            self.buffer.update(|buffer| buffer.discontinuity(self.session.history()));
        }
        self.buffer.update(WatchBuffer::end);
    }

    /// Reads a snapshot, and then the changes. After a failure it pauses and returns.
    async fn follow(&self, backoff: &mut Backoff) {
        let mut after = None;
        while let Ok(revision) = self.poll(after).await {
            if after.replace(revision).is_some() {
                *backoff = Backoff::patient();
            }
        }
        if self.session.context.end().reason().is_none() {
            self.buffer.update(WatchBuffer::interrupt);
            backoff.wait(&**self.session.context.runtime()).await;
        }
    }

    async fn poll(&self, after: Option<u64>) -> Result<u64, Error> {
        let table = txn::table(&self.session.namespace, &self.collection);
        let name = self.name.as_ref().map(|name| name.as_str().to_owned());
        let answer = self.session.call("watch", Command::Watch { table, name, after }).await?;
        let (revision, lineage) = (Revision::new(answer.revision), self.session.history());
        match answer.reply {
            Reply::Rows { rows, .. } => {
                let entries = rows.into_iter().map(|row| txn::entry(&self.collection, row));
                let entries = entries.collect::<Result<Vec<_>, _>>()?;
                self.buffer.update(|buffer| buffer.snapshot(entries, revision, lineage));
            }
            Reply::Events(events) => {
                let changes = events.into_iter().map(|event| self.change(event));
                let changes = changes.collect::<Result<Vec<_>, _>>()?;
                self.buffer.update(|buffer| buffer.changed(changes, revision, lineage));
            }
            _ => return Err(unexpected("watch")),
        }
        Ok(answer.revision)
    }

    fn change(&self, event: Event) -> Result<Change, Error> {
        let entry = txn::entry(&self.collection, event.row)?;
        Ok(if event.is_removed { Change::Removed(entry.stamp().clone()) } else { Change::Put(entry) })
    }
}
