//! Runs a service, and shuts its coordinator down however the service ends.

use std::fmt::Debug;
use std::pin::pin;
use std::time::Duration;

use super::Coordinator;
use crate::contain::{Contained, Panic};
use crate::error::{Error, ErrorKind};
use crate::session::as_parts;

pub(super) async fn run<T, E>(
    node: &Coordinator,
    deadline: Duration,
    service: impl Future<Output = Result<T, E>>,
) -> Result<(), E>
where
    E: From<Error> + Debug,
{
    let shared = node.shared();
    // The output may hold a guard, which the shutdown would wait for.
    let service = Contained::new(as_parts(shared, async { service.await.map(drop) }));
    let mut on_signal = pin!(node.shutdown_on_signal(deadline));
    let ended = tokio::select! {
        // The signals are caught before the service begins.
        biased;
        stopped = &mut on_signal => return Ok(stopped.and(node.shutdown(deadline).await)?),
        ended = service => ended,
        () = shared.until_work_has_ended() => Ok(Ok(())),
    };
    let was_stopped = shared.is_shutting_down();
    let stopped = if was_stopped { on_signal.await } else { node.shutdown(deadline).await };
    match ended.unwrap_or_else(|panic| Panic::resume(panic)) {
        Err(error) if !(was_stopped && is_closed(&error)) => Err(error),
        _ => Ok(stopped?),
    }
}

/// Whether `error` reports the `Closed` of a shutdown, as that of a spawned task can.
///
/// No trait leads to the causes of all error types: neither `anyhow::Error` nor a `Box` is an `Error`. But
/// each of them shows its causes in `Debug`, as does a type that has kept only the message.
pub(super) fn is_closed(error: &impl Debug) -> bool {
    format!("{error:?}").contains(&format!(": {}, the coordinator ", ErrorKind::Closed))
}
