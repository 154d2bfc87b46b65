//! The stream of one watch.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_core::Stream;
use ha_core::backend::Polled;
use ha_core::spi::{WatchEvent, WatchTarget};

use crate::hub::WatchId;
use crate::keys::Place;
use crate::session::LocalSession;
use crate::site::Site;

/// A watch of one session.
#[derive(Debug)]
pub(crate) struct Watch {
    site: Arc<Site>,
    /// `None` if the session was over before the watch began.
    id: Option<WatchId>,
}

impl Watch {
    /// Watches `target` for `session`.
    pub(crate) fn open(site: Arc<Site>, session: &LocalSession, target: WatchTarget) -> Self {
        if session.is_over() {
            return Self { site, id: None };
        }
        let place = match &target {
            WatchTarget::Entry(key) => Place::of(&session.namespace, key.collection()),
            WatchTarget::Collection(collection) => Place::of(&session.namespace, collection),
            _ => Place::from_bytes(Vec::new()),
        };
        let id = site.shared.hub.open(session.holder, target, place);
        // The session may have ended since the first check, and missed this watch.
        if session.is_over() {
            site.shared.hub.close(id);
        }
        site.shared.inbox.want();
        Self { site, id: Some(id) }
    }

    /// The id of the watch, unless the dispatcher belongs to the parent of this process.
    fn id(&self) -> Option<WatchId> {
        self.id.filter(|_| !self.site.shared.is_inherited())
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let shared = &self.site.shared;
        match self.id().map_or(Polled::Ended, |id| shared.hub.poll(id, cx.waker())) {
            Polled::Event(event) => Poll::Ready(Some(event)),
            Polled::Ended => Poll::Ready(None),
            Polled::Pending => Poll::Pending,
            Polled::SnapshotNeeded => {
                shared.inbox.want();
                Poll::Pending
            }
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(id) = self.id() {
            self.site.shared.hub.close(id);
        }
    }
}
