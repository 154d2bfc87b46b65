//! Sends the mirror to a browser as server-sent events: first all of it, then what changes.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::response::sse::{Event, Sse};
use futures_util::stream::unfold;
use ha_core::inspect::Kind;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::mirror::Frame;
use crate::shared::Shared;

/// A frame comes at least this often, so that a page can tell a dead connection from a calm
/// platform.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// The rounds of all readers that end within this time share a frame.
const GATHER: Duration = Duration::from_millis(100);

pub(crate) async fn events(State(shared): State<Arc<Shared>>) -> impl IntoResponse {
    let id = shared.mirror().join();
    shared.news.send_replace(());
    let browser = Browser { news: shared.news.subscribe(), shared, id, is_complete: false };
    Sse::new(unfold(browser, |mut browser| async move {
        let message = browser.next().await?;
        Some((Ok::<_, Infallible>(Event::default().data(message)), browser))
    }))
}

/// What a page shows now. The readers read that in every round.
#[derive(Debug, Deserialize)]
pub(crate) struct Look {
    browser: u64,
    things: Vec<(Kind, String)>,
}

pub(crate) async fn look(State(shared): State<Arc<Shared>>, Json(look): Json<Look>) -> StatusCode {
    shared.mirror().look(look.browser, look.things);
    StatusCode::NO_CONTENT
}

/// One open stream. The server drops it when its connection ends.
struct Browser {
    shared: Arc<Shared>,
    news: watch::Receiver<()>,
    id: u64,
    is_complete: bool,
}

#[derive(Serialize)]
struct Message<'a> {
    browser: u64,
    now: u64,
    namespace: &'a str,
    backend: &'a str,
    is_recovering: bool,
    allows_changes: bool,
    frame: Frame<'a>,
}

impl Browser {
    /// Waits for the next message. Returns `None` when the stream is to end.
    async fn next(&mut self) -> Option<String> {
        if self.is_complete {
            drop(tokio::time::timeout(HEARTBEAT, self.news.changed()).await);
            tokio::time::sleep(GATHER).await;
            self.news.mark_unchanged();
        }
        let Shared { coordinator, access, .. } = &*self.shared;
        let health = coordinator.health();
        if health.closing {
            return None;
        }
        let (mut mirror, now) = (self.shared.mirror(), self.shared.now());
        mirror.fail_slow_rounds(now);
        let message = Message {
            browser: self.id,
            now,
            namespace: coordinator.namespace(),
            backend: coordinator.capabilities().backend,
            is_recovering: health.recovering,
            allows_changes: access.login.is_some(),
            frame: mirror.next_frame(self.id)?,
        };
        self.is_complete = message.frame.is_complete;
        serde_json::to_string(&message).ok()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        self.shared.mirror().leave(self.id, self.shared.now());
    }
}
