//! Whether the servers still know the session, asked on a connection of its own.
//!
//! A server that ends a session while that takes up a new connection can keep the connection open,
//! and drops without a word what it hears there (`ZooKeeperServer.submitRequestNow`). Silence alone
//! proves nothing, and to wait for its end can take longer than a grant is valid.

use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::within;

use crate::client::{Connection, FailureKind, MultiFailure, Step};
use crate::session::SessionInner;

/// What part of the ttl a server may take to answer before another connection is asked: so short
/// that a grant still lives then.
const ANSWERED_WITHIN: u32 = 8;

impl SessionInner {
    /// Waits until the servers say on another connection that the session is over; for ever while
    /// they do not.
    pub(crate) async fn wait_until_forgotten(self: &Arc<Self>) {
        // An observer has no marker.
        let Some(ttl) = self.ttl else { return std::future::pending().await };
        let mut pause = ttl / ANSWERED_WITHIN;
        loop {
            self.runtime.sleep_until(self.now() + pause).await;
            if within(&*self.runtime, ttl, self.is_forgotten(ttl)).await == Some(true) {
                return;
            }
            // Servers that are only slow have enough to do.
            pause *= 2;
        }
    }

    /// Whether the marker is gone, to the majority of the servers.
    async fn is_forgotten(&self, ttl: Duration) -> bool {
        let Ok(connection) = Connection::open(&self.settings, ttl, ttl).await else { return false };
        let marker = Step::Check { path: self.marker.clone(), version: None };
        matches!(connection.multi(&[marker]).await, Err(MultiFailure { step: Some(0), failure }) if failure.kind == FailureKind::NoNode)
    }
}
