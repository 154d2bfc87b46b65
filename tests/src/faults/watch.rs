//! A watch that meets the faults of a link.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures_core::Stream;
use ha_core::runtime::{BoxFuture, Runtime};
use ha_core::spi::{Session, WatchEvent, WatchStream, WatchTarget};

use super::link::Link;

/// A watch as its node sees it. It misses events while the link is down, then reopens and delivers
/// a new snapshot.
pub(super) struct Watch(Option<BoxFuture<'static, Option<(WatchEvent, Follower)>>>);

/// The state between two events of a [`Watch`].
struct Follower {
    session: Arc<dyn Session>,
    link: Arc<Link>,
    runtime: Arc<dyn Runtime>,
    target: WatchTarget,
    /// The watch of the backend, or `None` after an interruption.
    stream: Option<WatchStream>,
    /// The count of interruptions on the link when `stream` was opened.
    interruptions: u64,
}

impl Watch {
    pub(super) fn open(
        session: Arc<dyn Session>,
        link: Arc<Link>,
        runtime: Arc<dyn Runtime>,
        target: WatchTarget,
    ) -> Self {
        let (stream, interruptions) = (Some(session.watch(target.clone())), link.state().interruptions);
        Self(Some(Box::pin(Follower { session, link, runtime, target, stream, interruptions }.next())))
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let Some(next) = &mut self.0 else { return Poll::Ready(None) };
        let item = ready!(next.as_mut().poll(cx));
        let (item, follower) = item.unzip();
        self.0 = follower.map(|follower: Follower| -> BoxFuture<'static, _> { Box::pin(follower.next()) });
        Poll::Ready(item)
    }
}

impl Follower {
    /// Waits for the next event. Returns `None` once the node can know that its session has ended.
    async fn next(mut self) -> Option<(WatchEvent, Self)> {
        let interruptions = self.interruptions;
        if let Some(stream) = &mut self.stream {
            tokio::select! {
                biased;
                () = self.link.until(|state| state.replies_stop || state.interruptions != interruptions) => {
                    self.stream = None;
                    return Some((WatchEvent::Interrupted, self));
                }
                item = stream.next() => {
                    self.link.delay(&*self.runtime).await;
                    return item.map(|item| (item, self));
                }
            }
        }
        self.link.until(|state| !state.replies_stop).await;
        self.interruptions = self.link.state().interruptions;
        self.stream = Some(self.session.watch(self.target.clone()));
        Box::pin(self.next()).await
    }
}
