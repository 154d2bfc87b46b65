//! The helpers that rules are written with: a namespace, clients in it, and bounded waits.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use ha_core::cas::{CasStore, Object, ObjectId, Objects, Version};
use ha_core::runtime::{Runtime, TokioRuntime};
use ha_core::spi::{Name, SessionRequest};
use ha_core::{Error, ErrorKind};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::Call;
use crate::cas::CasSetup;
use crate::fixtures::name;

/// The time between two attempts.
pub(super) const PAUSE: Duration = Duration::from_millis(20);

/// The ttl of each client. It outlasts the rule.
const TTL: Duration = Duration::from_secs(600);

/// One test of a rule on a call. It is displayed as the beginning of a failure.
pub(super) struct Probe {
    pub(super) setup: Arc<dyn CasSetup>,
    pub(super) call: Call,
    /// The object of that call.
    pub(super) id: ObjectId,
    pub(super) namespace: Name,
    pub(super) runtime: Arc<dyn Runtime>,
    sentence: &'static str,
    bound: Duration,
    serial: Cell<u64>,
}

impl Probe {
    pub(super) fn new(
        setup: &Arc<dyn CasSetup>,
        sentence: &'static str,
        call: Call,
        bound: Duration,
    ) -> Self {
        let (setup, runtime) = (Arc::clone(setup), Arc::new(TokioRuntime::current().unwrap()));
        let namespace = name(&format!("adapter-{:016x}", runtime.random()));
        Self { setup, call, id: call.id(), namespace, runtime, sentence, bound, serial: Cell::new(0) }
    }

    /// The same rule on another call.
    pub(super) fn on(&self, call: Call) -> Self {
        Self::new(&self.setup, self.sentence, call, self.bound)
    }

    /// Connects a new process.
    pub(super) async fn client(&self) -> Client<'_> {
        self.connect(&*self.setup.store(), self.request(self.namespace.as_str())).await
    }

    /// The request of a new node.
    pub(super) fn request(&self, namespace: &str) -> SessionRequest {
        let node = name(&format!("node-{}", self.next_serial()));
        SessionRequest::observer(name(namespace), node, Arc::clone(&self.runtime)).with_ttl(TTL)
    }

    pub(super) async fn connect(&self, store: &dyn CasStore, request: SessionRequest) -> Client<'_> {
        let what = format!("`connect` to {:?}", request.namespace.as_str());
        let objects = self.answer(&what, || store.connect(&request)).await;
        Client { probe: self, objects, namespace: request.namespace }
    }

    /// A content for `id` that differs from all earlier ones.
    pub(super) fn content(&self, id: &ObjectId) -> Bytes {
        match id {
            ObjectId::State => format!("state {}", self.next_serial()).into(),
            ObjectId::Lease(_) => self.lease_of("node"),
        }
    }

    pub(super) fn lease_of(&self, node: &str) -> Bytes {
        let (ttl_ms, renewal) = (TTL.as_secs() * 1_000, self.next_serial());
        json!({ "node": node, "ttl_ms": ttl_ms, "renewal": renewal, "expired": false }).to_string().into()
    }

    /// Waits for `future`. No other place fails a rule because time has passed.
    pub(super) async fn within<T>(&self, what: impl Fn() -> String, future: impl Future<Output = T>) -> T {
        match timeout(self.bound, Box::pin(future)).await {
            Ok(value) => value,
            Err(_) => crate::timed_out(format!("{self}: waited {:?} until {}", self.bound, what())),
        }
    }

    /// Waits as long as the backend would, for something that the contract allows never to happen.
    pub(super) async fn unless_silent<T>(&self, future: impl Future<Output = T>) -> Option<T> {
        timeout(self.setup.settings().timeout, Box::pin(future)).await.ok()
    }

    /// Repeats `request` while it is `Unavailable`, as a busy store may be.
    pub(super) async fn answer<T, F>(&self, what: &str, request: impl Fn() -> F) -> T
    where
        F: Future<Output = Result<T, Error>>,
    {
        let last = RefCell::new(String::new());
        let repeat = async {
            loop {
                let answer = request().await;
                let answer = answer.inspect_err(|it| *last.borrow_mut() = format!("; its last error: {it}"));
                if let Some(value) = self.if_available(what, answer) {
                    return value;
                }
                sleep(PAUSE).await;
            }
        };
        self.within(|| format!("{what} succeeds{}", last.borrow()), repeat).await
    }

    /// Returns `None` for `Unavailable`. Any other error fails the rule.
    #[track_caller]
    pub(super) fn if_available<T>(&self, what: &str, answer: Result<T, Error>) -> Option<T> {
        if let Err(error) = &answer {
            let kind = error.kind();
            assert!(
                kind == ErrorKind::Unavailable,
                "{self}: {what} failed with `{kind:?}`, which means that the store has refused it: {error}"
            );
        }
        answer.ok()
    }

    fn next_serial(&self) -> u64 {
        self.serial.replace(self.serial.get() + 1)
    }
}

impl fmt::Display for Probe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} breaks the rule \"{}\"", self.call, self.sentence.replace('_', " "))
    }
}

/// The objects of one session. Its methods outlast a busy store, and fail the rule on other errors.
pub(super) struct Client<'a> {
    probe: &'a Probe,
    pub(super) objects: Arc<dyn Objects>,
    namespace: Name,
}

impl Client<'_> {
    pub(super) async fn read(&self, id: &ObjectId) -> Option<Object> {
        self.probe.answer(&self.name("read", id), || self.objects.read(id)).await
    }

    pub(super) async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Option<Object> {
        let send = || self.probe.call.swap(&*self.objects, id, expected, content.clone());
        self.swap_with(id, &content, send).await
    }

    /// Returns the object that `send` has written, or `None` if its condition was false.
    pub(super) async fn swap_with<F>(
        &self,
        id: &ObjectId,
        content: &Bytes,
        send: impl Fn() -> F,
    ) -> Option<Object>
    where
        F: Future<Output = Result<Option<Version>, Error>>,
    {
        let attempts = Cell::new(0);
        let counted = || {
            attempts.set(attempts.get() + 1);
            send()
        };
        match self.probe.answer(&self.name("swap", id), counted).await {
            Some(version) => Some(Object::new(id.clone(), version, content.clone())),
            // An attempt without an answer may have been applied.
            None if attempts.get() > 1 => self.read(id).await.filter(|it| it.content == *content),
            None => None,
        }
    }

    /// Makes a swap whose condition is true.
    pub(super) async fn write(&self, id: &ObjectId, expected: Option<&Version>, content: Bytes) -> Object {
        let Some(written) = self.swap(id, expected, content).await else {
            panic!(
                "{}: {} returned `None` for the right version, {expected:?}",
                self.probe,
                self.name("swap", id)
            );
        };
        written
    }

    pub(super) async fn create(&self, id: &ObjectId) -> Object {
        self.write(id, None, self.probe.content(id)).await
    }

    pub(super) async fn replace(&self, old: &Object) -> Object {
        self.write(&old.id, Some(&old.version), self.probe.content(&old.id)).await
    }

    pub(super) async fn delete(&self, id: &ObjectId) {
        let probe = self.probe;
        if let ObjectId::Lease(session) = id {
            probe.answer(&self.name("delete_lease", id), || self.objects.delete_lease(session)).await;
        } else {
            probe.within(|| "`delete_state` returns".into(), probe.setup.delete_state(&self.namespace)).await;
        }
    }

    pub(super) async fn assert_reads(&self, id: &ObjectId, expected: Option<&Object>) {
        let found = self.read(id).await;
        self.assert_same(&self.name("read", id), found.as_ref(), expected);
    }

    pub(super) async fn assert_version(&self, id: &ObjectId, expected: Option<&Object>) {
        let (probe, what) = (self.probe, self.name("version", id));
        let found = probe.answer(&what, || self.objects.version(id)).await;
        assert_eq!(found.as_ref(), expected.map(|it| &it.version), "{probe}: {what} is not the latest");
    }

    /// The order of the leases does not matter.
    pub(super) async fn assert_lists(&self, expected: &[Object]) {
        let (probe, what) = (self.probe, format!("`leases` in {:?}", self.namespace.as_str()));
        let found = probe.answer(&what, || self.objects.leases()).await;
        assert_eq!(found.len(), expected.len(), "{probe}: {what} returned a wrong number of objects");
        for lease in expected {
            self.assert_same(&what, found.iter().find(|it| it.id == lease.id), Some(lease));
        }
    }

    fn assert_same(&self, what: &str, found: Option<&Object>, expected: Option<&Object>) {
        let probe = self.probe;
        assert!(found == expected, "{probe}: {what} returned {} instead of {}", show(found), show(expected));
    }

    fn name(&self, method: &str, id: &ObjectId) -> String {
        format!("`{method}` of {id:?} in {:?}", self.namespace.as_str())
    }
}

/// Describes an object with only the beginning of its content.
pub(super) fn show(object: Option<&Object>) -> String {
    let Some(Object { id, version, content, .. }) = object else { return "nothing".to_owned() };
    format!(
        "{id:?} at {version:?} with {} bytes ({:?})",
        content.len(),
        content.slice(..content.len().min(80))
    )
}
