//! An adapter whose objects are in memory.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use ha_core::backend::lock;
use ha_core::cas::{CasSettings, CasStore, Object, ObjectId, Objects, Update, Updates, Version, Watched};
use ha_core::spi::{Name, SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use tokio::sync::watch;

use super::CasSetup;

/// The limit of a ConfigMap, so that the same cases fit as on Kubernetes.
const BYTES_MAX: usize = 1 << 20;

/// A store in memory. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct MemorySetup {
    namespaces: Arc<Mutex<BTreeMap<Name, Arc<Namespace>>>>,
}

impl MemorySetup {
    fn namespace(&self, name: &Name) -> Arc<Namespace> {
        Arc::clone(lock(&self.namespaces).entry(name.clone()).or_default())
    }
}

#[async_trait]
impl CasSetup for MemorySetup {
    fn store(&self) -> Arc<dyn CasStore> {
        Arc::new(self.clone())
    }

    fn settings(&self) -> CasSettings {
        let mut settings = CasSettings::new("cas-memory", BYTES_MAX);
        (settings.ttl_min, settings.timeout) = (Duration::from_secs(1), Duration::from_secs(1));
        settings
    }

    async fn delete_state(&self, namespace: &Name) {
        self.namespace(namespace).objects.send_modify(|objects| drop(objects.remove(&ObjectId::State)));
    }

    fn ttl(&self) -> Duration {
        Duration::from_millis(1_500)
    }
}

#[async_trait]
impl CasStore for MemorySetup {
    async fn connect(&self, request: &SessionRequest) -> Result<Arc<dyn Objects>, Error> {
        Ok(self.namespace(&request.namespace))
    }
}

#[derive(Debug, Default)]
struct Namespace {
    objects: watch::Sender<BTreeMap<ObjectId, Object>>,
    writes: AtomicU64,
}

#[async_trait]
impl Objects for Namespace {
    async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        tokio::task::yield_now().await;
        Ok(self.objects.borrow().get(id).cloned())
    }

    async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error> {
        if content.len() > BYTES_MAX {
            return Err(
                Error::new(ErrorKind::TooLarge, "swap").because("the backend has passed the store's limit")
            );
        }
        // Lets other sessions race for the same version.
        tokio::task::yield_now().await;
        let write = self.writes.fetch_add(1, Ordering::Relaxed).to_string();
        let version = Version::new(expected.map_or(&write, |expected| &expected.incarnation), &write);
        let is_applied = self.objects.send_if_modified(|objects| {
            let is_expected = objects.get(id).map(|object| &object.version) == expected;
            if is_expected {
                objects.insert(id.clone(), Object::new(id.clone(), version.clone(), content));
            }
            is_expected
        });
        Ok(is_applied.then_some(version))
    }

    async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        self.objects.send_modify(|objects| drop(objects.remove(&ObjectId::Lease(session.clone()))));
        Ok(())
    }

    async fn leases(&self) -> Result<Vec<Object>, Error> {
        Ok(self.objects.borrow().values().filter(|object| object.id != ObjectId::State).cloned().collect())
    }

    async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        let mut changes = self.objects.subscribe();
        changes.mark_changed();
        let batches = stream::unfold((changes, BTreeMap::new()), move |(mut changes, before)| async move {
            changes.changed().await.ok()?;
            let mut now = changes.borrow_and_update().clone();
            now.retain(|id, _| (*id == ObjectId::State) == (watched == Watched::State));
            let is_new =
                |it: &&Object| before.get(&it.id).is_none_or(|old: &Object| old.version != it.version);
            let written = now.values().filter(is_new).cloned().map(Update::Written);
            let deleted = before.keys().filter(|id| !now.contains_key(id)).cloned().map(Update::Deleted);
            let updates: Vec<_> = written.chain(deleted).map(Ok).collect();
            Some((stream::iter(updates), (changes, now)))
        });
        Ok(Box::pin(batches.flatten()))
    }
}
