//! Watches across the simulated network. Items arrive in order but late, and the connection
//! sometimes breaks.

use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::{Change, WatchEvent, WatchStream, WatchTarget};
use tokio::sync::mpsc;

use super::client::{Client, Wire};
use crate::sim::counters::Counter;
use crate::sim::defects::StoreBug;
use crate::sim::world::network::Channel;

/// Per mille of watch items at which the connection breaks, if the network loses replies.
const GAP: u64 = 20;
/// The pause between two attempts to reconnect.
const RETRY: Duration = Duration::from_millis(50);

/// Opens a watch: a task at the server forwards what it sees to the client.
pub(crate) fn open(client: &Arc<Client>, target: WatchTarget) -> WatchStream {
    let (items, received) = mpsc::unbounded_channel();
    let (wire, session) = (client.wire.clone(), Arc::clone(&client.at_server));
    let forward = async move {
        let mut first = true;
        loop {
            until_connected(&wire, &items).await;
            wire.server.world.sleep(wire.network.delay()).await;
            let mut watch = session.inner.watch(target.clone());
            if !first && wire.server.bug == Some(StoreBug::NoSnapshotAfterGap) {
                watch.next().await;
            }
            first = false;
            if !forward_until_broken(&wire, &mut watch, &items).await {
                return;
            }
            wire.network.counters().add(Counter::WatchGap);
        }
    };
    client.wire.server.world.spawn(client.wire.server.node, Box::pin(forward));
    WatchStream::new(Received { received, client: Arc::clone(client) })
}

type Items = mpsc::UnboundedSender<WatchEvent>;

async fn until_connected(wire: &Wire, items: &Items) {
    while !wire.link.is_whole() && !items.is_closed() {
        wire.server.world.sleep(RETRY).await;
    }
}

/// Forwards items. Returns true if the connection broke, and false if the session ended or the
/// receiver is gone.
async fn forward_until_broken(wire: &Wire, watch: &mut WatchStream, items: &Items) -> bool {
    loop {
        let item = tokio::select! {
            biased;
            () = items.closed() => return false,
            item = watch.next() => item,
        };
        wire.server.write_log(None);
        wire.server.world.sleep(wire.network.delay()).await;
        let is_lossy = item.is_some() && wire.network.conditions().lose_reply > 0;
        // A node that is cut off does not hear of the end of its session either.
        let broken = !wire.link.replies_pass(Channel::Data)
            || (is_lossy && wire.server.world.draw(|random| random.chance(GAP)));
        if broken {
            // The client sees the same interruption whether it reconnects or times out.
            return items.send(WatchEvent::Interrupted).is_ok();
        }
        let Some(mut item) = item else { return false };
        if wire.server.bug == Some(StoreBug::WatchLosesRemovals) {
            lose_removals(&mut item);
        }
        if items.send(item).is_err() {
            return false;
        }
    }
}

fn lose_removals(item: &mut WatchEvent) {
    if let WatchEvent::Changed { changes, .. } = item {
        changes
            .retain(|change| !matches!(change, Change::Removed(stamp) if stamp.created().as_u64() % 7 == 0));
    }
}

/// The receiving end.
struct Received {
    received: mpsc::UnboundedReceiver<WatchEvent>,
    client: Arc<Client>,
}

impl futures_core::Stream for Received {
    type Item = WatchEvent;

    fn poll_next(
        mut self: std::pin::Pin<&mut Self>,
        cx: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Option<WatchEvent>> {
        let item = self.received.poll_recv(cx);
        let client = &self.client;
        let heard = |lineage| client.wire.server.lineage_for(lineage, &*client.runtime);
        item.map(|item| {
            item.map(|item| match item {
                WatchEvent::Snapshot { entries, revision, lineage } => {
                    client.saw(revision);
                    WatchEvent::Snapshot { entries, revision, lineage: heard(lineage) }
                }
                WatchEvent::Changed { changes, revision, lineage } => {
                    client.saw(revision);
                    WatchEvent::Changed { changes, revision, lineage: heard(lineage) }
                }
                WatchEvent::Discontinuity(lineage) => WatchEvent::Discontinuity(heard(lineage)),
                other => other,
            })
        })
    }
}
