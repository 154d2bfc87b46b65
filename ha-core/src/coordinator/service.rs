//! Runs a service, and shuts its coordinator down however the service ends.

use std::any::Any;
use std::pin::pin;
use std::time::Duration;

use super::Coordinator;
use crate::contain::{Contained, Panic};
use crate::error::{Error, ErrorKind};

pub(super) async fn run<T, E>(
    node: &Coordinator,
    deadline: Duration,
    service: impl Future<Output = Result<T, E>>,
) -> Result<(), E>
where
    E: From<Error> + 'static,
{
    let shared = node.shared();
    // The output may hold a guard, which the shutdown would wait for.
    let service = Contained::new(async { service.await.map(drop) });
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

/// Whether `error` is a `Closed`, perhaps in a box.
fn is_closed(error: &dyn Any) -> bool {
    let own = error.downcast_ref::<Error>();
    let own = own.or_else(|| error.downcast_ref::<Box<dyn std::error::Error>>()?.downcast_ref());
    let own =
        own.or_else(|| error.downcast_ref::<Box<dyn std::error::Error + Send + Sync>>()?.downcast_ref());
    own.is_some_and(|error| error.kind() == ErrorKind::Closed)
}
