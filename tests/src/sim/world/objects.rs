//! A compare-and-swap store for the [`ha_core::cas`] backend.
//!
//! A request crosses the simulated network in its own task, so it arrives even after its sender has
//! given up. Watches lag, repeat old versions and fall silent, as the adapter contract allows.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use ha_core::backend::lock;
use ha_core::cas::{CasStore, Object, ObjectId, Objects, Update, Updates, Version, Watched};
use ha_core::spi::{SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use tokio::sync::{mpsc, oneshot};

use super::cluster::{Cluster, nanos};
use super::network::{Channel, Link};
use crate::sim::counters::Counter;

/// The server. Its public fields are the faults that a workload sets.
#[derive(Debug, Default)]
pub(crate) struct ObjectStore {
    objects: BTreeMap<ObjectId, Object>,
    writes: u64,
    watchers: Vec<(Watched, mpsc::UnboundedSender<Update>)>,
    /// The server handles one costly request at a time, until this instant.
    busy_until: u64,
    /// How long it is busy with a swap of the state.
    pub(crate) swap_cost: Duration,
    /// How long it is busy with any other request. If that is not zero, watches queue up too.
    pub(crate) request_cost: Duration,
    /// How long each write waits for an admission webhook.
    pub(crate) write_delay: Duration,
    /// It denies all requests until this instant.
    pub(crate) denies_until: u64,
    /// Per mille of watches that misbehave.
    pub(crate) bad_watches: u64,
    /// The size of the largest object that it has received.
    pub(crate) largest: usize,
}

impl ObjectStore {
    pub(crate) fn get(&self, id: &ObjectId) -> Option<&Object> {
        self.objects.get(id)
    }

    pub(crate) fn leases(&self) -> Vec<Object> {
        self.objects.values().filter(|object| object.id != ObjectId::State).cloned().collect()
    }

    /// Writes an object unconditionally. A missing object gets a new incarnation.
    pub(crate) fn put(&mut self, id: &ObjectId, content: Bytes) -> Version {
        self.writes += 1;
        let incarnation = self.get(id).map_or(self.writes.to_string(), |it| it.version.incarnation.clone());
        let object = Object::new(id.clone(), Version::new(incarnation, self.writes), content);
        self.objects.insert(id.clone(), object.clone());
        self.report(id, &Update::Written(object.clone()));
        object.version
    }

    pub(crate) fn delete(&mut self, id: &ObjectId) {
        if self.objects.remove(id).is_some() {
            self.report(id, &Update::Deleted(id.clone()));
        }
    }

    fn swap(&mut self, id: &ObjectId, expected: Option<&Version>, content: Bytes) -> Option<Version> {
        self.largest = self.largest.max(content.len());
        (self.get(id).map(|object| &object.version) == expected).then(|| self.put(id, content))
    }

    fn watch(&mut self, watched: Watched) -> mpsc::UnboundedReceiver<Update> {
        let (sender, updates) = mpsc::unbounded_channel();
        let present = self.objects.values().filter(|object| covers(watched, &object.id));
        present.for_each(|object| drop(sender.send(Update::Written(object.clone()))));
        self.watchers.push((watched, sender));
        updates
    }

    fn report(&mut self, id: &ObjectId, update: &Update) {
        self.watchers
            .retain(|(watched, sender)| !covers(*watched, id) || sender.send(update.clone()).is_ok());
    }
}

fn covers(watched: Watched, id: &ObjectId) -> bool {
    (watched == Watched::State) == (*id == ObjectId::State)
}

/// The adapter of one process.
#[derive(Clone, Debug)]
pub(crate) struct SimObjects {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) store: Arc<Mutex<ObjectStore>>,
    pub(crate) link: Arc<Link>,
}

/// How a watch misbehaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    None,
    Silent,
    /// It repeats its first update after each later one.
    Repeats,
    Lags,
}

impl SimObjects {
    fn store(&self) -> MutexGuard<'_, ObjectStore> {
        lock(&self.store)
    }

    /// Sends a request that writes `written`, if any. Hangs if the request or its answer is lost.
    async fn call<T: Send + 'static>(
        &self,
        written: Option<ObjectId>,
        request: impl FnOnce(&mut ObjectStore) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let (this, (reply, answer)) = (self.clone(), oneshot::channel());
        let channel =
            if matches!(written, Some(ObjectId::Lease(_))) { Channel::Renewals } else { Channel::Data };
        let network = &self.cluster.network;
        if self.link.requests_pass(channel)
            && !network.happens(network.conditions().lose_request, Counter::LostRequest)
        {
            let deliver = async move {
                let Cluster { world, network, .. } = &*this.cluster;
                this.arrive(written.as_ref()).await;
                let is_denied = world.now() < this.store().denies_until;
                let answer = if is_denied { Err(denied()) } else { Ok(request(&mut this.store())) };
                world.sleep(network.delay()).await;
                let is_lost = network.happens(network.conditions().lose_reply, Counter::LostReply);
                if this.link.replies_pass(channel) && !is_lost {
                    drop(reply.send(answer));
                }
            };
            self.cluster.world.spawn(self.cluster.nemesis, Box::pin(deliver));
        }
        match answer.await {
            Ok(answer) => answer,
            Err(_lost) => pending().await,
        }
    }

    /// Waits until the server executes a request.
    async fn arrive(&self, written: Option<&ObjectId>) {
        let Cluster { world, network, .. } = &*self.cluster;
        let webhook = written.map_or(Duration::ZERO, |_| self.store().write_delay);
        world.sleep(network.delay() + webhook).await;
        let is_swap = written == Some(&ObjectId::State);
        let cost = if is_swap { self.store().swap_cost } else { self.store().request_cost };
        if is_swap || !cost.is_zero() {
            self.queue(cost).await;
        }
    }

    /// Waits until the server has worked off its backlog, and has then been busy for `cost`.
    async fn queue(&self, cost: Duration) {
        let done = {
            let mut store = self.store();
            store.busy_until = store.busy_until.max(self.cluster.world.now()) + nanos(cost);
            store.busy_until
        };
        self.cluster.world.sleep_until(done).await;
    }

    fn draw_flaw(&self) -> Flaw {
        if !self.cluster.network.happens(self.store().bad_watches, Counter::WatchStale) {
            return Flaw::None;
        }
        match self.cluster.world.draw(|random| random.below(3)) {
            0 => Flaw::Silent,
            1 => Flaw::Repeats,
            _ => Flaw::Lags,
        }
    }
}

fn denied() -> Error {
    Error::new(ErrorKind::Denied, "send a request").because("an injected fault")
}

#[async_trait]
impl CasStore for SimObjects {
    async fn connect(&self, _: &SessionRequest) -> Result<Arc<dyn Objects>, Error> {
        Ok(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Objects for SimObjects {
    // Not forwarded: `version` and `swap_state`, which the simulated store lacks.

    async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        let id = id.clone();
        self.call(None, move |store| store.get(&id).cloned()).await
    }

    async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error> {
        let (written, id, expected) = (Some(id.clone()), id.clone(), expected.cloned());
        let network = &self.cluster.network;
        // A proxy sends it twice, and passes on the second answer.
        let is_doubled = network.happens(network.conditions().duplicate / 10, Counter::Duplicate);
        let swap = move |store: &mut ObjectStore| {
            if is_doubled {
                store.swap(&id, expected.as_ref(), content.clone());
            }
            store.swap(&id, expected.as_ref(), content)
        };
        self.call(written, swap).await
    }

    async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        let id = ObjectId::Lease(session.clone());
        self.call(None, move |store| store.delete(&id)).await
    }

    async fn leases(&self) -> Result<Vec<Object>, Error> {
        self.call(None, |store| store.leases()).await
    }

    async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        let (updates, flaw) = (self.call(None, move |store| store.watch(watched)).await?, self.draw_flaw());
        let start = (self.clone(), updates, None::<Update>);
        let batches = stream::unfold(start, move |(this, mut updates, first)| async move {
            let Cluster { world, network, plan, .. } = &*this.cluster;
            let mut batch = vec![updates.recv().await?];
            batch.extend(std::iter::from_fn(|| updates.try_recv().ok()));
            let lag = if flaw == Flaw::Lags { plan.ttl / 2 } else { Duration::ZERO };
            world.sleep(network.delay() + lag).await;
            if !this.store().request_cost.is_zero() {
                this.queue(Duration::ZERO).await;
            }
            if flaw == Flaw::Silent || !this.link.replies_pass(Channel::Data) {
                drop(updates);
                return pending().await;
            }
            batch.extend(first.clone().filter(|_| flaw == Flaw::Repeats));
            let first = first.or_else(|| batch.first().cloned());
            Some((stream::iter(batch), (this, updates, first)))
        });
        Ok(Box::pin(batches.flatten().map(Ok)))
    }
}
