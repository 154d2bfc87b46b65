//! Serves the readers of a registry's view.
//!
//! The driver keeps the view in a [`Log`], with the ids that its latest steps have touched. Each
//! [`Watch`] remembers the entries that it has reported, and compares those ids with the view. So a
//! slow reader gets one larger change, and never has to start again.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll};

use futures_core::{FusedStream, Stream};
use futures_util::stream::unfold;

use super::observer::{Delivery, ViewState};
use super::view::{Change, Entry, Id, View};
use crate::engine::{Driver, Engine, Latest};
use crate::runtime::Feed;
use crate::session::Lifetime;

/// How many ids the log keeps. A reader that is further behind compares all its entries.
const LOG_LENGTH: usize = 1_000;

/// A [`Stream`] of the changes of the entries with one prefix. Get one from
/// [`Registry::watch`](super::Registry::watch).
///
/// To maintain a copy, insert the published entries of each change, and remove the withdrawn ones.
///
/// # Guarantees
/// * The first change has all present entries as published. It comes even if there is none.
/// * Each later change has exactly the difference to the one before, also after an outage.
/// * A change without entries reports that the view has become [current](View::is_current), or has
///   ceased to be.
/// * A slow or idle reader costs memory only for the entries that it was given.
///
/// # Not promised
/// Changes may be merged, so a value that lasts only briefly may not appear. A change does not show
/// whether a node has withdrawn an entry, or has died.
pub struct Watch {
    feed: Feed<Change>,
}

impl Watch {
    pub(super) fn new(engine: Arc<Engine<ViewState>>, prefix: &str) -> Self {
        let reader = Reader { prefix: prefix.into(), entries: BTreeMap::new(), seen: 0, is_current: None };
        let changes = unfold((engine, reader), |(engine, mut reader)| async move {
            let next = |latest: &Latest<Log>| latest.read(|log| reader.catch_up(log));
            let change = engine.callers.wait_for(engine.shared(), next).await?;
            Some((change, (engine, reader)))
        });
        Self { feed: Feed::new(changes) }
    }

    /// Waits for the next change. Returns `None` after a shutdown.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<Change> {
        self.feed.next().await
    }
}

impl Stream for Watch {
    type Item = Change;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Option<Change>> {
        self.feed.poll(cx)
    }
}

impl FusedStream for Watch {
    fn is_terminated(&self) -> bool {
        self.feed.has_ended()
    }
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch").finish_non_exhaustive()
    }
}

/// What one watch has reported.
struct Reader {
    prefix: String,
    entries: BTreeMap<Id, Entry>,
    /// The [`Log::count`] that it has caught up with.
    seen: u64,
    /// `None` until the first change.
    is_current: Option<bool>,
}

impl Reader {
    /// Takes over the state of `log`, and returns the difference if there is one.
    fn catch_up(&mut self, log: &Log) -> Option<Change> {
        let is_current = log.is_current?;
        let ids: BTreeSet<Id> = match log.touched_after(self.seen) {
            Some(touched) => touched.filter(|id| id.key.starts_with(&self.prefix)).cloned().collect(),
            None => {
                log.with_prefix(&self.prefix).map(Entry::id).chain(self.entries.keys()).cloned().collect()
            }
        };
        self.seen = log.count;
        let mut change = Change { published: Vec::new(), withdrawn: Vec::new(), is_current };
        for id in ids {
            match log.entries.get(&id) {
                Some(entry) if self.entries.get(&id) == Some(entry) => {}
                Some(entry) => {
                    self.entries.insert(id, entry.clone());
                    change.published.push(entry.clone());
                }
                None => change.withdrawn.extend(self.entries.remove(&id)),
            }
        }
        if change.published.is_empty() && change.withdrawn.is_empty() && self.is_current == Some(is_current) {
            return None;
        }
        self.is_current = Some(is_current);
        Some(change)
    }
}

impl Driver for ViewState {
    type Callers = Latest<Log>;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, _: Option<&Arc<Lifetime>>) {
        engine.callers.update(|log| log.apply(delivery));
    }
}

/// The present view, and the ids that its latest steps have touched.
#[derive(Debug, Default)]
pub(super) struct Log {
    entries: BTreeMap<Id, Entry>,
    /// `None` until the first view.
    is_current: Option<bool>,
    touched: VecDeque<Id>,
    /// How many ids were ever added to `touched`.
    count: u64,
}

impl Log {
    /// The present view of `prefix`, once there is one.
    pub(super) fn view(&self, prefix: &str) -> Option<View> {
        Some(View { is_current: self.is_current?, entries: self.with_prefix(prefix).cloned().collect() })
    }

    fn with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a Entry> {
        let from = self.entries.range(Id { key: prefix.into(), node: Arc::default() }..);
        from.map(|(_, entry)| entry).take_while(move |entry| entry.key().starts_with(prefix))
    }

    /// The ids since the count was `seen`, if the log still has them all.
    fn touched_after(&self, seen: u64) -> Option<impl Iterator<Item = &Id>> {
        let behind = usize::try_from(self.count - seen).ok()?;
        Some(self.touched.range(self.touched.len().checked_sub(behind)?..))
    }

    fn apply(&mut self, delivery: Delivery) {
        self.is_current = Some(delivery.is_current);
        for (id, entry) in delivery.entries {
            if self.entries.get(&id) == entry.as_ref() {
                continue;
            }
            match entry {
                Some(entry) => self.entries.insert(id.clone(), entry),
                None => self.entries.remove(&id),
            };
            self.count += 1;
            self.touched.push_back(id);
            if self.touched.len() > LOG_LENGTH {
                self.touched.pop_front();
            }
        }
    }
}
