//! A service of `tower` as the handler of a work-set.

use std::task::{Context, Poll};

use futures_util::TryFutureExt;
use futures_util::future::MapErr;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tower_service::Service;

use super::runner::Handler;
use super::{Attempt, Failure, WorkSet};
use crate::error::Error;

type BoxError = Box<dyn std::error::Error + Send + Sync>;

impl<T: DeserializeOwned> WorkSet<T> {
    /// Like [`run_with`](Self::run_with), with a service of `tower` as the handler, so that its layers apply.
    ///
    /// The runner claims items only while the service is ready. A [`Failure`] keeps its meaning
    /// through layers that box it. Any other error is retried after the back-off.
    ///
    /// # Errors
    /// As [`run_with`](Self::run_with), and `Unavailable` if the service fails to become ready. The handlers
    /// that run then finish first.
    ///
    /// # Cancel safety
    /// As [`run_with`](Self::run_with).
    pub async fn run_service<S>(&self, concurrency: usize, service: S) -> Result<(), Error>
    where
        S: Service<Attempt<T>, Response: Serialize, Error: Into<BoxError>, Future: Send>,
    {
        self.serve(concurrency, Tower(service)).await
    }
}

struct Tower<S>(S);

impl<T, S> Handler<T> for Tower<S>
where
    S: Service<Attempt<T>, Response: Serialize, Error: Into<BoxError>, Future: Send>,
{
    type Result = S::Response;
    type Future = MapErr<S::Future, fn(S::Error) -> Failure>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Failure>> {
        self.0.poll_ready(cx).map_err(failure)
    }

    fn call(&mut self, attempt: Attempt<T>) -> Self::Future {
        self.0.call(attempt).map_err(failure)
    }
}

fn failure(error: impl Into<BoxError>) -> Failure {
    Failure::from(error.into())
}
