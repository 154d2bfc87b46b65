//! Lets a change wait through an outage, and says why a call waits.

use std::time::Duration;

use super::lifetime::Standing;
use super::shared::Shared;
use crate::error::{Effect, Error, ErrorKind};
use crate::log;
use crate::runtime::{Backoff, for_deadlines, within};

/// The wait of one change that can be repeated without harm.
pub(crate) struct Patience<'a> {
    shared: &'a Shared,
    backoff: Backoff,
    has_waited: bool,
    /// Whether an earlier attempt may have been applied.
    is_in_doubt: bool,
}

impl<'a> Patience<'a> {
    pub(crate) fn new(shared: &'a Shared) -> Self {
        Self { shared, backoff: Backoff::urgent(), has_waited: false, is_in_doubt: false }
    }

    /// Pauses before the next attempt if an outage has caused `error`. Otherwise returns the error.
    pub(crate) async fn after(&mut self, error: Error) -> Result<(), Error> {
        self.is_in_doubt |= error.effect() == Effect::Unknown;
        let is_outage = error.is_transient() || error.kind() == ErrorKind::SessionLost;
        if !is_outage || error.is_store_full() {
            return Err(if self.is_in_doubt { error.with_effect(Effect::Unknown) } else { error });
        }
        if !self.has_waited {
            log::warn!(%error, "a change waits for the store");
        }
        self.has_waited = true;
        self.shared.pause(&mut self.backoff).await;
        Ok(())
    }
}

/// Repeats `change` until it ends for another reason than an outage.
pub(crate) async fn patiently<T, F>(shared: &Shared, change: impl Fn() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    let mut patience = Patience::new(shared);
    loop {
        match change().await {
            Ok(value) => return Ok(value),
            Err(error) => patience.after(error).await?,
        }
    }
}

/// See [`Coordinator::timeout`](crate::Coordinator::timeout).
pub(crate) async fn bounded<T>(
    shared: &Shared,
    limit: Duration,
    call: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    const OPERATION: &str = "wait for a call";
    shared.refuse_fork(OPERATION, shared.identity().node.as_str())?;
    within(&**for_deadlines(shared.runtime()), limit, call).await.unwrap_or_else(|| {
        let cause = obstacle(shared);
        let cause = cause.as_deref().unwrap_or(
            "no outage is known yet: the store is slow to answer, or another node has what the call waits for",
        );
        let error = Error::new(ErrorKind::Timeout, OPERATION).because(format_args!("after {limit:?}; {cause}"));
        Err(error.with_effect(Effect::Unknown))
    })
}

/// What keeps the calls of this node waiting, if it knows of anything.
pub(crate) fn obstacle(shared: &Shared) -> Option<String> {
    let of_session = match shared.life().map(|life| life.standing()) {
        None | Some(Standing::Lost(_)) => {
            Some("this node has no session with the store; check the store and the network")
        }
        Some(Standing::Suspect { .. }) => Some("the store does not answer; check the store and the network"),
        Some(Standing::Healthy) if shared.is_on_hold() => {
            Some("the store holds grants back, because it is new or may have lost some; wait longer")
        }
        Some(Standing::Healthy) => None,
    };
    let stall = shared.stalls().into_iter().next().map(|stall| stall.to_string());
    match (of_session, stall) {
        (Some(cause), Some(stall)) => Some(format!("{cause} ({stall})")),
        (cause, stall) => cause.map(str::to_owned).or(stall),
    }
}
