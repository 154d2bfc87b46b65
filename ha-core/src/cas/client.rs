//! The requests of one session to its adapter, each with a timeout.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::{Object, ObjectId, Objects, Updates, Version, Watched};
use crate::error::{Error, ErrorKind};
use crate::runtime::{Runtime, within};
use crate::spi::SessionId;

#[derive(Clone, Debug)]
pub(super) struct Client {
    pub(super) objects: Arc<dyn Objects>,
    pub(super) runtime: Arc<dyn Runtime>,
    pub(super) timeout: Duration,
}

impl Client {
    pub(super) async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        self.timed("read an object", self.objects.read(id)).await
    }

    pub(super) async fn version(&self, id: &ObjectId) -> Result<Option<Version>, Error> {
        self.timed("read an object", self.objects.version(id)).await
    }

    pub(super) async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error> {
        self.timed("write an object", self.objects.swap(id, expected, content)).await
    }

    pub(super) async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        self.timed("delete a lease", self.objects.delete_lease(session)).await
    }

    pub(super) async fn leases(&self) -> Result<Vec<Object>, Error> {
        self.timed("list the leases", self.objects.leases()).await
    }

    pub(super) async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        self.timed("watch objects", self.objects.watch(watched)).await
    }

    /// A random time below `limit`, so that nodes do not act in step.
    pub(super) fn jitter(&self, limit: Duration) -> Duration {
        limit * (self.runtime.random() % 1_000) as u32 / 1_000
    }

    pub(super) async fn sleep(&self, pause: Duration) {
        self.runtime.sleep_until(self.runtime.now() + pause).await;
    }

    async fn timed<T>(
        &self,
        operation: &'static str,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        within(&*self.runtime, self.timeout, request).await.unwrap_or_else(|| {
            Err(Error::new(ErrorKind::Unavailable, operation)
                .because(format_args!("no answer in {:?}; can the server be reached?", self.timeout)))
        })
    }
}
