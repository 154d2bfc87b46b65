//! What the parts of one session share.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::{EndReason, Retry, SessionContext};
use ha_core::runtime::{Instant, Runtime};
use ha_core::spi::{Lineage, SessionId};

use crate::alarm::Alarm;
use crate::answer::{Answer, Status};
use crate::config::RedisConfig;
use crate::failure::{Failure, FailureKind};
use crate::history::History;
use crate::hub::{Hub, Upkeep};
use crate::keys;
use crate::scripts::Call;
use crate::server::{Lane, Live, Server};

/// The epoch that the script gives a new session.
const FIRST_EPOCH: u64 = 1;

/// What the tasks of one session or observer share.
pub(crate) struct Link {
    pub(crate) context: SessionContext,
    pub(crate) server: Server,
    pub(crate) hub: Hub,
    /// Carries all requests but renewals and the reading of the mailbox.
    pub(crate) requests: Lane,
    /// Renewals have a connection of their own, so that no large request is in front of them.
    pub(crate) renewals: Lane,
    pub(crate) alarm: Alarm,
    history: Arc<History>,
    /// A task is ending the session on the server, and sets the end afterwards.
    pub(crate) is_closing: AtomicBool,
}

impl Link {
    pub(crate) fn new(server: Server, history: Arc<History>, id: SessionId, ttl: Option<Duration>) -> Self {
        let context = SessionContext::new(id, ttl, Arc::clone(&server.dialer.runtime));
        context.set_epoch(FIRST_EPOCH);
        Self {
            context: context.with_attempt_timeout(server.dialer.config.timeout),
            server,
            hub: Hub::default(),
            requests: Lane::default(),
            renewals: Lane::default(),
            alarm: Alarm::default(),
            history,
            is_closing: AtomicBool::new(false),
        }
    }

    pub(crate) fn id(&self) -> &SessionId {
        self.context.id()
    }

    pub(crate) fn config(&self) -> &RedisConfig {
        &self.server.dialer.config
    }

    pub(crate) fn runtime(&self) -> &Arc<dyn Runtime> {
        self.context.runtime()
    }

    pub(crate) fn now(&self) -> Instant {
        self.context.now()
    }

    /// The lineage of an answer that is given now.
    pub(crate) fn lineage(&self) -> Lineage {
        self.history.lineage(self.now())
    }

    /// The id by which scripts know the caller; `None` for an observer.
    pub(crate) fn session(&self) -> Option<&SessionId> {
        self.context.ttl().map(|_| self.id())
    }

    /// Ends the session and its watches in this process. Returns the first reason that was given.
    pub(crate) fn end(&self, reason: EndReason) -> EndReason {
        self.context.end().set(reason);
        self.hub.end();
        self.context.end().reason().unwrap_or(reason)
    }

    /// Ends the tasks of a dropped session. Its entries vanish by its ttl, unless it is being closed.
    pub(crate) fn abandon(&self) {
        if !self.is_closing.load(Ordering::Acquire) {
            self.end(EndReason::Closed);
        }
    }

    /// Lets a renewal or a check maintain the mailbox too, if there is one. The dispatcher needs the
    /// answer.
    pub(crate) fn add_upkeep(&self, call: &mut Call) -> Option<Upkeep> {
        let upkeep = self.hub.upkeep()?;
        call.add(keys::mailbox(self.id(), upkeep.position.serial));
        call.add(upkeep.position.read.to_string());
        call.add(keys::watches(&upkeep.closed));
        Some(upkeep)
    }

    /// Calls a script once, on `lane`. Unless the failure says that nothing was done, it may be done or not, or done later.
    pub(crate) async fn call(&self, lane: &Lane, call: &Call) -> Result<Answer, Failure> {
        let live = lane.live(&self.server).await?;
        self.call_on(&live, call, self.config().timeout).await
    }

    /// The same on one connection.
    pub(crate) async fn call_on(&self, live: &Live, call: &Call, limit: Duration) -> Result<Answer, Failure> {
        live.again_with_script(|| self.call_if_loaded(live, call, limit)).await
    }

    /// The same without a second try. If the server lacks the script, it has it for the next call.
    pub(crate) async fn call_if_loaded(
        &self,
        live: &Live,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let answer = self.server.call(live, call, self.history.known(), limit).await?;
        let now = self.now();
        let Some(lineage) = self.history.learn(&answer, now) else {
            // It may be a primary that was replaced and does not know it.
            live.leave();
            let reason = format_args!("the answer is of the older generation {}", answer.generation);
            return Err(Failure::new(FailureKind::Unknown, reason));
        };
        self.hub.belongs_to(lineage);
        self.alarm.set(answer.next_over.map(|next| now + next));
        Ok(answer)
    }

    /// Calls a script once, as a part of `operation`. Ends the session if the server has ended it.
    pub(crate) async fn request(&self, operation: &'static str, call: &Call) -> Result<Answer, Error> {
        let answer =
            self.call(&self.requests, call).await.map_err(|failure| failure.into_error(operation))?;
        if answer.status == Status::Lost {
            return Err(self.end(EndReason::Lost).error(operation));
        }
        Ok(answer)
    }

    /// Repeats `attempt` while the server is unavailable, until the deadline of `operation`.
    pub(crate) async fn retry<T, F>(
        &self,
        operation: &'static str,
        attempt: impl Fn() -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let mut retry = Retry::new(&self.context, operation);
        loop {
            match attempt().await {
                Ok(value) => return Ok(value),
                Err(error) => retry.if_unavailable(error).await?,
            }
        }
    }
}

impl fmt::Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Link")
            .field("id", self.id())
            .field("ttl", &self.context.ttl())
            .finish_non_exhaustive()
    }
}
