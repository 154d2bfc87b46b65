//! Sends the mirror to a browser in frames: a full snapshot first, then the changes.
//!
//! The page polls, because browsers allow only six connections per host: six streaming pages would
//! block all other requests. Other clients can get the same frames as server-sent events.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use axum::response::sse::{Event, Sse};
use futures_util::stream::unfold;
use ha_core::inspect::Kind;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::login::LoggedIn;
use crate::mirror::Frame;
use crate::shared::{Refusal, Shared};

/// The maximum time between frames, so that a page can distinguish a dead connection from an idle
/// platform.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// Reader rounds that end within this window share a frame.
const GATHER: Duration = Duration::from_millis(100);

pub(crate) async fn events(
    login: Result<LoggedIn, Refusal>,
    State(shared): State<Arc<Shared>>,
) -> impl IntoResponse {
    let id = shared.mirror().join();
    shared.news.send_replace(());
    let news = shared.news.subscribe();
    let browser = Browser { news, shared, id, is_logged_in: login.is_ok(), is_complete: false };
    Sse::new(unfold(browser, |mut browser| async move {
        let message = browser.next().await?;
        Some((Ok::<_, Infallible>(Event::default().data(message)), browser))
    }))
}

#[derive(Debug, Deserialize)]
pub(crate) struct Poll {
    /// `None` in the first request, and after a failed request, which may have lost a frame.
    browser: Option<u64>,
}

pub(crate) async fn frame(
    login: Result<LoggedIn, Refusal>,
    State(shared): State<Arc<Shared>>,
    Json(poll): Json<Poll>,
) -> Result<impl IntoResponse, Refusal> {
    let id = shared.mirror().poll(poll.browser, shared.now());
    if poll.browser != Some(id) {
        shared.news.send_replace(());
    }
    let closing = || Refusal(StatusCode::SERVICE_UNAVAILABLE, "the console shuts down".to_owned());
    let (message, _) = next_message(&shared, id, login.is_ok()).ok_or_else(closing)?;
    Ok(([(header::CONTENT_TYPE, "application/json")], message))
}

/// The objects visible on a page. The readers read them in every round.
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
    is_logged_in: bool,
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
    /// Whether the request has the token. A public console also answers one with a wrong token.
    is_logged_in: bool,
    frame: Frame<'a>,
}

impl Browser {
    /// Waits for the next message. Returns `None` when the stream should end.
    async fn next(&mut self) -> Option<String> {
        if self.is_complete {
            drop(tokio::time::timeout(HEARTBEAT, self.news.changed()).await);
            tokio::time::sleep(GATHER).await;
            self.news.mark_unchanged();
        }
        let (message, is_complete) = next_message(&self.shared, self.id, self.is_logged_in)?;
        self.is_complete = is_complete;
        Some(message)
    }
}

/// Takes the next message for a browser, and returns whether the browser is then up to date.
fn next_message(shared: &Shared, id: u64, is_logged_in: bool) -> Option<(String, bool)> {
    let Shared { coordinator, access, .. } = shared;
    let health = coordinator.health();
    if health.closing {
        return None;
    }
    let mut mirror = shared.mirror();
    let now = shared.now();
    mirror.fail_slow_rounds(now);
    let message = Message {
        browser: id,
        now,
        namespace: coordinator.namespace(),
        backend: coordinator.capabilities().backend,
        is_recovering: health.recovering,
        allows_changes: access.allows_changes,
        is_logged_in,
        frame: mirror.next_frame(id)?,
    };
    Some((serde_json::to_string(&message).ok()?, message.frame.is_complete))
}

impl Drop for Browser {
    fn drop(&mut self) {
        self.shared.mirror().leave(self.id, self.shared.now());
    }
}
