//! The requests of one session to its adapter: their timeout, brief denials, and pauses that the store
//! asks for.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;

use super::{Object, ObjectId, Objects, Updates, Version, Watched};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::runtime::{Backoff, Instant, Runtime, within};
use crate::spi::SessionId;
use crate::sync::lock;

const READ: &str = "read an object";
const WRITE: &str = "write an object";

/// Clones share what the store has said.
#[derive(Clone, Debug)]
pub(super) struct Client {
    objects: Arc<dyn Objects>,
    pub(super) runtime: Arc<dyn Runtime>,
    timeout: Duration,
    retries: Arc<Mutex<Retries>>,
}

#[derive(Debug, Default)]
struct Retries {
    /// The store is overloaded, and has asked for no request before this instant.
    not_before: Option<Instant>,
    /// For how long a denied request is repeated.
    denial_grace: Duration,
    is_denied: bool,
    /// How long the latest read took that the store has answered.
    latency: Duration,
}

impl Client {
    pub(super) fn new(objects: Arc<dyn Objects>, runtime: Arc<dyn Runtime>, timeout: Duration) -> Self {
        Self { objects, runtime, timeout, retries: Arc::default() }
    }

    /// Repeats denied reads and swaps for up to `grace` from now on.
    ///
    /// An API server denies requests for some seconds after its restart, or while a Role is replaced.
    /// The session calls this once it is open, so wrong rights still fail the opening at once.
    pub(super) fn outlast_denials(&self, grace: Duration) {
        lock(&self.retries).denial_grace = if planted(Bug::DenialIsFinal) { Duration::ZERO } else { grace };
    }

    pub(super) async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        self.send_until_allowed(READ, || self.timed(self.objects.read(id))).await
    }

    pub(super) async fn version(&self, id: &ObjectId) -> Result<Option<Version>, Error> {
        self.send_until_allowed(READ, || self.timed(self.objects.version(id))).await
    }

    pub(super) async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error> {
        self.send_until_allowed(WRITE, || self.objects.swap(id, expected, content.clone())).await
    }

    pub(super) async fn swap_state(
        &self,
        expected: &Version,
        content: Bytes,
        leaders: &BTreeMap<String, String>,
    ) -> Result<Option<Version>, Error> {
        self.send_until_allowed(WRITE, || self.objects.swap_state(expected, content.clone(), leaders)).await
    }

    pub(super) async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        self.send("delete a lease", self.objects.delete_lease(session)).await
    }

    pub(super) async fn leases(&self) -> Result<Vec<Object>, Error> {
        self.send("list the leases", self.objects.leases()).await
    }

    pub(super) async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        self.send("watch objects", self.objects.watch(watched)).await
    }

    /// How long a read takes at present. Unlike a write it passes no webhook, so this shows the load.
    pub(super) fn latency(&self) -> Duration {
        if planted(Bug::LoadIgnored) { Duration::ZERO } else { lock(&self.retries).latency }
    }

    /// A random time below `limit`, so that nodes do not act in step.
    pub(super) fn jitter(&self, limit: Duration) -> Duration {
        limit * (self.runtime.random() % 1_000) as u32 / 1_000
    }

    pub(super) async fn sleep(&self, pause: Duration) {
        self.runtime.sleep_until(self.runtime.now() + pause).await;
    }

    async fn timed<T>(&self, read: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let sent = self.runtime.now();
        read.await.inspect(|_| lock(&self.retries).latency = self.runtime.now().saturating_since(sent))
    }

    /// The store has not executed a denied request, so any request is safe to repeat.
    async fn send_until_allowed<T, F: Future<Output = Result<T, Error>>>(
        &self,
        operation: &'static str,
        request: impl Fn() -> F,
    ) -> Result<T, Error> {
        let grace = lock(&self.retries).denial_grace;
        let give_up = self.runtime.now() + grace;
        let mut backoff = Backoff::urgent();
        let mut is_reporter = false;
        loop {
            match self.send(operation, request()).await {
                Err(error) if error.kind() == ErrorKind::Denied && self.runtime.now() < give_up => {
                    let was_denied = std::mem::replace(&mut lock(&self.retries).is_denied, true);
                    if !was_denied {
                        is_reporter = true;
                        log::warn!(%error, ?grace, "the store denies a request; trying again");
                    }
                    backoff.wait(&*self.runtime).await;
                }
                answer => {
                    lock(&self.retries).is_denied &= !is_reporter;
                    return answer;
                }
            }
        }
    }

    async fn send<T>(
        &self,
        operation: &'static str,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let not_before = lock(&self.retries).not_before;
        if let Some(not_before) = not_before.filter(|it| *it > self.runtime.now()) {
            self.sleep(not_before.saturating_since(self.runtime.now()) + self.jitter(self.timeout / 10))
                .await;
        }
        let answer = within(&*self.runtime, self.timeout, request).await.unwrap_or_else(|| {
            Err(Error::new(ErrorKind::Unavailable, operation)
                .because(format_args!("no answer in {:?}; can the server be reached?", self.timeout)))
        });
        if let Some(until) = answer.as_ref().err().and_then(Error::until) {
            // A longer pause could cost the session although the store has long recovered.
            let until = until.min(self.runtime.now() + self.timeout);
            let mut retries = lock(&self.retries);
            retries.not_before = retries.not_before.max(Some(until));
        }
        answer
    }
}
