//! Keeps the `Closed` of a shutdown from the parts of a service that `Coordinator::run` polls.
//!
//! A part that gets an error ends the `try_join!` around it, which drops the running handlers of the other
//! parts. So in a part, a call that the shutdown has ended does not return. `run` drops that part once the
//! handlers have finished, and need not recognise the error in a type of the service.
//!
//! Work that the shutdown waits for still gets its `Closed`, or it would wait for itself.

use std::future::pending;
use std::sync::Arc;

use super::shared::Shared;
use crate::error::{Error, ErrorKind};

tokio::task_local! {
    /// The coordinator whose `run` polls this future.
    static RUN_BY: Option<Arc<Shared>>;
}

/// Polls `service` as the parts of a service of `shared`.
pub(crate) fn as_parts<F: Future>(
    shared: &Arc<Shared>,
    service: F,
) -> impl Future<Output = F::Output> + use<F> {
    RUN_BY.scope(Some(Arc::clone(shared)), service)
}

/// Polls `work`, which deals with a shutdown itself, so that its calls return `Closed` at once.
pub(crate) fn as_work<F: Future>(work: F) -> impl Future<Output = F::Output> {
    RUN_BY.scope(None, work)
}

/// Returns `result`, unless a part would get the `Closed` of a shutdown. Then it never returns.
pub(crate) async fn unless_stopping<T>(result: Result<T, Error>) -> Result<T, Error> {
    if result.as_ref().is_err_and(|error| error.kind() == ErrorKind::Closed)
        && RUN_BY.try_get().ok().flatten().is_some_and(|it| it.is_shutting_down() && !it.is_forked())
    {
        pending::<()>().await;
    }
    result
}
