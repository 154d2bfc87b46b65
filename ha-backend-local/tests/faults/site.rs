//! Where the tests happen.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ha_backend_local::{LocalBackend, LocalConfig};
use ha_conformance::servers::holder::{Holder, Site};
pub(crate) use ha_conformance::servers::testbed::{LONG, grants, run};
use ha_conformance::servers::testbed::{NAMESPACE, Testbed, wait_for_more_grants};
use ha_conformance::servers::{Folder, Scene};
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Backend, Collection, Key, Name, Session, SessionRequest, Txn};
use ha_core::{Error, StoreUrl};

/// Of the holders' sessions.
pub(crate) const TTL: Duration = Duration::from_secs(2);

/// A ttl that outlasts every test.
pub(crate) const FOR_EVER: Duration = Duration::from_secs(600);

pub(crate) const TESTBED: Testbed<Place> = Testbed::new(Place::url, connect, TTL);

/// A place for a store.
#[derive(Debug)]
pub(crate) struct Place(Folder);

impl Place {
    pub(crate) fn new() -> Self {
        Self(Folder::new("local"))
    }

    pub(crate) fn folder(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.0.path().join("ha.db")
    }

    pub(crate) fn url(&self) -> String {
        format!("local://{}?timeout=500ms", self.path().display())
    }

    pub(crate) fn scene(&self) -> Scene {
        self.scene_with(TTL)
    }

    /// Holders whose sessions last so long.
    pub(crate) fn scene_with(&self, ttl: Duration) -> Scene {
        Scene::new(Site::new(self.url(), NAMESPACE, ttl))
    }

    /// So many holders that a request may have to wait for its turn. Their sessions outlast the
    /// test.
    pub(crate) fn crowded_scene(&self) -> Scene {
        Scene::new(Site::new(self.crowded_url(), NAMESPACE, FOR_EVER))
    }

    pub(crate) fn crowded_url(&self) -> String {
        format!("local://{}?timeout=60s", self.path().display())
    }

    pub(crate) fn backend(&self) -> Arc<dyn Backend> {
        connect(&self.url())
    }
}

/// A backend, as a process builds it from its URL.
pub(crate) fn connect(url: &str) -> Arc<dyn Backend> {
    let url = StoreUrl::parse(url).unwrap();
    Arc::new(LocalBackend::new(LocalConfig::from_url(&url).unwrap()))
}

/// A session of this process.
pub(crate) async fn try_session(backend: &dyn Backend, ttl: Duration) -> Result<Arc<dyn Session>, Error> {
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let (namespace, node) = (Name::parse(NAMESPACE).unwrap(), Name::parse("test").unwrap());
    backend.open_session(SessionRequest::observer(namespace, node, runtime).with_ttl(ttl)).await
}

pub(crate) async fn session(backend: &dyn Backend, ttl: Duration) -> Arc<dyn Session> {
    try_session(backend, ttl).await.unwrap()
}

/// Stores an entry without an owner.
pub(crate) async fn store(session: &dyn Session, name: &str, value: &'static str) {
    let outcome = session.commit(Txn::new().create(key(name), value)).await.unwrap();
    assert!(outcome.is_committed(), "{outcome:?}");
}

/// An entry of the collection `c`.
pub(crate) fn key(name: &str) -> Key {
    collection().key(Name::parse(name).unwrap())
}

pub(crate) fn collection() -> Collection {
    Collection::parse(&["c"]).unwrap()
}

/// Lets each of the holders get something once more, then ends them, and judges all that happened.
pub(crate) fn finish(scene: &Scene, holders: &mut [Holder]) {
    scene.calm();
    wait_for_more_grants(holders, 1);
    holders.iter_mut().for_each(Holder::end);
    scene.judge(&TESTBED.bounds());
}
