//! Answers for `/health` and `/leader`: a status code and a body, for any HTTP framework.
//!
//! ```
//! # use ha_core as ha;
//! use std::sync::Arc;
//! use ha::{Coordinator, memory::MemoryBackend, probe};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), ha::Error> {
//! let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
//! let timers = node.election("timers")?.observe();
//!
//! // In the handlers of the service, in any framework:
//! let health = probe::health(&node);                      // GET /health
//! assert_eq!((health.status(), health.body().state), (200, "healthy"));
//! let leader = probe::leader(&node, &timers);             // GET /leader
//! assert_eq!((leader.status(), &leader.body().leader), (503, &None));    // no node stands yet
//! # Ok(())
//! # }
//! ```
//!
//! Neither asks the store. They answer at once from what the coordinator knows, even when the store
//! hangs.

use serde::Serialize;

use crate::coordinator::Coordinator;
use crate::election::{Leader, LeaderObserver, Observation};
use crate::session::{Stall, Standing};

/// A status code and what to send with it. With the feature `axum`, a handler of axum can return it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer<B> {
    status: u16,
    body: B,
}

impl<B> Answer<B> {
    /// 200 or 503.
    #[must_use]
    pub fn status(&self) -> u16 {
        self.status
    }

    /// What to send, as a value.
    #[must_use]
    pub fn body(&self) -> &B {
        &self.body
    }
}

impl<B: Serialize> Answer<B> {
    /// What to send, as JSON: `content-type: application/json`.
    #[must_use]
    pub fn to_json(&self) -> String {
        // The bodies of this module are structures of texts and numbers, which always have a JSON
        // form.
        serde_json::to_string(&self.body).unwrap_or_default()
    }
}

#[cfg(feature = "axum")]
impl<B: Serialize> axum_core::response::IntoResponse for Answer<B> {
    fn into_response(self) -> axum_core::response::Response {
        let status = http::StatusCode::from_u16(self.status).unwrap_or(http::StatusCode::SERVICE_UNAVAILABLE);
        (status, [(http::header::CONTENT_TYPE, "application/json")], self.to_json()).into_response()
    }
}

/// The health of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct HealthReport {
    /// The node.
    pub node: String,
    /// Its namespace.
    pub namespace: String,
    /// The backend, as its URL scheme.
    pub backend: &'static str,
    /// `healthy`, `suspect` (a renewal is late, grants are still valid), `recovering` (the store
    /// may have lost commits and holds back new grants), `lost` (there is no session now),
    /// `second-store` (nor is there, but the node leads an election through its second store), or
    /// `closing`.
    pub state: &'static str,
    /// How much longer grants are valid without a renewal, in milliseconds, while `suspect`.
    pub remaining_ms: Option<u64>,
    /// The recipes that have stalled. They change neither the status nor `state`, because a full
    /// store must not take every node out of its load balancer.
    pub stalls: Vec<Stall>,
}

/// Whether `node` can do its part: for a load balancer or a readiness probe.
///
/// The status is 200 while the node has a session, also a suspect one and while the store recovers,
/// because its grants are still valid. It is 503 without a session, and during a shutdown. The leader of
/// an [election on two stores](Coordinator::election_on_two_stores) needs no session on this one.
///
/// # Not promised
/// It is no liveness probe. A node gets a new session by itself once the store is back. Restarting
/// it would turn an outage of the store into an outage of the service.
#[must_use]
pub fn health(node: &Coordinator) -> Answer<HealthReport> {
    let health = node.health();
    let (status, state, remaining) = match health.session {
        _ if health.closing => (503, "closing", None),
        Some(Standing::Suspect { remaining }) => (200, "suspect", Some(remaining)),
        Some(Standing::Healthy) if health.recovering => (200, "recovering", None),
        Some(Standing::Healthy) => (200, "healthy", None),
        Some(Standing::Lost(_)) | None if node.shared().leads() => (200, "second-store", None),
        Some(Standing::Lost(_)) | None => (503, "lost", None),
    };
    let body = HealthReport {
        node: node.node().into(),
        namespace: node.namespace().into(),
        backend: node.capabilities().backend,
        state,
        remaining_ms: remaining.map(|left| u64::try_from(left.as_millis()).unwrap_or(u64::MAX)),
        stalls: health.stalls,
    };
    Answer { status, body }
}

/// Who leads, as seen from a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LeaderReport {
    /// The node that answers.
    pub node: String,
    /// `leads`, `follows`, `vacant` (no node leads), or `unknown` (the node cannot know now).
    pub state: &'static str,
    /// Who leads, with its term, and its address if it gave one.
    pub leader: Option<Leader>,
}

/// Whether `node` leads the election that `observer` follows: for a load balancer that sends
/// requests to the leader.
///
/// 200 while it holds a valid grant of the term that the observer shows, 503 otherwise. The body
/// says who leads in any case, so that a client can be redirected.
///
/// # Not promised
/// The answer routes requests, and gives no right to act on them. Guard their work by the
/// [fence](crate::Grant::fence) or the token of the grant.
#[must_use]
pub fn leader(node: &Coordinator, observer: &LeaderObserver) -> Answer<LeaderReport> {
    let (state, leader) = match observer.current() {
        Observation::Unknown => ("unknown", None),
        Observation::Vacant => ("vacant", None),
        Observation::Leader(leader) if node.leads_in(leader.term) => ("leads", Some(leader)),
        // The record is this node's, but its grant has ended, so the record is about to vanish.
        Observation::Leader(leader) if leader.node == node.node() => ("unknown", Some(leader)),
        Observation::Leader(leader) => ("follows", Some(leader)),
    };
    let status = if state == "leads" { 200 } else { 503 };
    Answer { status, body: LeaderReport { node: node.node().into(), state, leader } }
}
