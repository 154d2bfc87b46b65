//! The rules for a broken connection. A proxy stands between the adapter and its server.
//!
//! A call may fail as `Unavailable`, wait until the backend drops it, or give a true answer. So the
//! exact moment of a fault never fails a correct adapter.

use std::pin::pin;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::{Either, join, join_all, select};
use ha_core::Error;
use ha_core::cas::{Object, Update, Version};
use tokio::time::{sleep, timeout};

use super::call::{lease, session};
use super::probe::{Client, PAUSE, show};
use super::reads::assert_shows;
use super::watches::Watcher;
use super::{Call, Probe};
use crate::servers::{Direction, Proxy};

super::rules! {
    "connection";
    a_lost_reply_is_unavailable: Call::ALL,
    a_partial_reply_is_unavailable: Call::ALL,
    a_timeout_is_unavailable: &[Call::Connect],
    a_lost_request_is_unavailable: Call::ALL,
    a_refused_connection_is_unavailable_until_the_store_is_back: Call::ALL,
    connecting_to_an_unreachable_store_can_be_retried: &[Call::Connect],
    a_cut_watch_reports_nothing_untrue: Call::WATCHES,
    a_slow_request_delays_no_renewal: Call::ALL,
    a_dropped_call_disturbs_no_later_one: Call::ALL,
    a_read_does_not_share_the_reply_to_an_earlier_one: Call::READS,
    a_swap_returns_the_version_of_its_own_write: Call::SWAPS,
}

/// A client behind a proxy, ready to make the call under test, in a namespace of its own.
pub(super) struct Scene<'a> {
    probe: &'a Probe,
    pub(super) proxy: Proxy,
    client: Client<'a>,
    /// Reaches the store without the proxy.
    witness: Client<'a>,
    /// The object before the call.
    before: Option<Object>,
    /// What the call writes.
    content: Bytes,
}

/// What a call has returned.
#[derive(Debug)]
pub(super) enum Answer {
    Objects(Vec<Object>),
    Version(Option<Version>),
    Swapped(Option<Version>),
    Deleted,
    FirstUpdate(Option<Update>),
}

impl<'a> Scene<'a> {
    pub(super) async fn new(probe: &'a Probe) -> Self {
        let namespace = format!("adapter-{:016x}", probe.runtime.random());
        let proxy = Proxy::start(probe.setup.server_address().unwrap());
        let client = probe.connect(&*probe.setup.store_via(proxy.address()), probe.request(&namespace)).await;
        let witness = probe.connect(&*probe.setup.store(), probe.request(&namespace)).await;
        // The client completes its handshakes, and fills any cache with a version that gets stale.
        let mut before = None;
        if Call::CREATIONS.contains(&probe.call) {
            client.create(&lease(2)).await;
        } else {
            let old = client.replace(&client.create(&probe.id).await).await;
            assert_shows(probe, &client, Some(&old)).await;
            before = Some(witness.replace(&old).await);
        }
        assert!(proxy.connections() > 0, "the adapter from `CasSetup::store_via` bypasses the proxy");
        Self { probe, proxy, client, witness, before, content: probe.content(&probe.id) }
    }

    /// Makes the call once.
    pub(super) async fn call(&self) -> Result<Answer, Error> {
        let (objects, id) = (&*self.client.objects, &self.probe.id);
        Ok(match self.probe.call {
            Call::Connect | Call::Read(_) => Answer::Objects(Vec::from_iter(objects.read(id).await?)),
            Call::Leases => Answer::Objects(objects.leases().await?),
            Call::Version(_) => Answer::Version(objects.version(id).await?),
            Call::DeleteLease => objects.delete_lease(&session(0)).await.map(|()| Answer::Deleted)?,
            Call::Watch(kind) => Answer::FirstUpdate(objects.watch(kind).await?.next().await.transpose()?),
            call @ (Call::Create(_) | Call::Swap(_) | Call::SwapState) => {
                let expected = self.before.as_ref().map(|it| &it.version);
                Answer::Swapped(call.swap(objects, id, expected, self.content.clone()).await?)
            }
        })
    }

    /// Awaits `call`, which must be `Unavailable`, silent or true.
    pub(super) async fn judge(&self, fault: &str, call: impl Future<Output = Result<Answer, Error>>) {
        let (probe, what) = (self.probe, format!("after {fault}, it"));
        let answer = probe.unless_silent(call).await;
        let Some(answer) = answer.and_then(|it| probe.if_available(&what, it)) else { return };
        let stored = self.witness.read(&probe.id).await;
        let version = stored.as_ref().map(|it| &it.version);
        let is_true = match &answer {
            Answer::Objects(objects) => objects == stored.as_slice(),
            Answer::Version(found) => found.as_ref() == version,
            // The condition was true, so `None` is wrong even if nothing was written.
            Answer::Swapped(new) => new.as_ref() == version && stored != self.before,
            Answer::Deleted => stored.is_none(),
            Answer::FirstUpdate(update) => !matches!(update, Some(Update::Deleted(_))),
        };
        assert!(is_true, "{probe}: {what} returned {answer:?}, but the store has {}", show(stored.as_ref()));
    }

    /// Drives the call until the store has got it, as far as that shows. Returns the rest of it.
    async fn start(&self) -> impl Future<Output = Result<Answer, Error>> {
        let (probe, traffic) = (self.probe, self.traffic());
        let writes = !Call::READS.contains(&probe.call) && !Call::WATCHES.contains(&probe.call);
        let arrival = async {
            while self.traffic() == traffic || (writes && self.witness.read(&probe.id).await == self.before) {
                sleep(PAUSE).await;
            }
            // The reply can reach the proxy meanwhile.
            sleep(PAUSE).await;
        };
        match select(Box::pin(self.call()), Box::pin(probe.unless_silent(arrival))).await {
            Either::Left((answer, _)) => Either::Left(std::future::ready(answer)),
            Either::Right((_, call)) => Either::Right(call),
        }
    }

    /// Grows when the client connects or sends.
    fn traffic(&self) -> u64 {
        self.proxy.connections() + self.proxy.passed(Direction::ToServer)
    }

    /// Removes all faults, and checks that the same client works again.
    async fn assert_recovers(&self) {
        self.proxy.heal();
        let written = self.witness.create(&lease(1)).await;
        self.client.assert_reads(&written.id, Some(&written)).await;
        self.client.replace(&written).await;
    }
}

async fn a_lost_reply_is_unavailable(probe: &Probe) {
    // `heal` resets the connection and accepts new ones. A repeated swap then meets its own write.
    for (fault, end) in [("a closed connection", Proxy::cut as fn(&Proxy)), ("a reset", Proxy::heal)] {
        let scene = Scene::new(probe).await;
        scene.proxy.swallow_replies();
        let call = scene.start().await;
        end(&scene.proxy);
        scene.judge(&format!("a lost reply and {fault}"), call).await;
    }
}

/// This also reaches the last reply of a call that begins with a handshake.
async fn a_partial_reply_is_unavailable(probe: &Probe) {
    let whole = Scene::new(probe).await;
    let before = whole.proxy.passed(Direction::ToClient);
    whole.judge("no fault", whole.call()).await;
    sleep(PAUSE).await;
    let bytes = whole.proxy.passed(Direction::ToClient) - before;
    for part in [bytes / 2, bytes.saturating_sub(3)] {
        let scene = Scene::new(probe).await;
        scene.proxy.reset_after(Direction::ToClient, part);
        scene.judge(&format!("{part} bytes of a reply of about {bytes}"), scene.call()).await;
    }
}

/// Reaches a timeout of the adapter's client library. All calls wait at once, to save time.
async fn a_timeout_is_unavailable(probe: &Probe) {
    let wait = async |call: &Call| {
        let probe = probe.on(*call);
        let scene = Scene::new(&probe).await;
        scene.proxy.hold(Direction::ToClient);
        if let Ok(answer) = timeout(probe.setup.ttl(), scene.call()).await {
            scene.judge("a reply that never came", std::future::ready(answer)).await;
        }
    };
    join_all(Call::ALL.iter().map(wait)).await;
}

async fn a_lost_request_is_unavailable(probe: &Probe) {
    let scene = Scene::new(probe).await;
    scene.proxy.reset_after(Direction::ToServer, 0);
    scene.judge("a lost request", scene.call()).await;
}

async fn a_refused_connection_is_unavailable_until_the_store_is_back(probe: &Probe) {
    let scene = Scene::new(probe).await;
    scene.proxy.cut();
    // The first call may still use the closed connection.
    for fault in ["a closed connection", "a refused connection"] {
        scene.judge(fault, scene.call()).await;
    }
    scene.assert_recovers().await;
}

async fn connecting_to_an_unreachable_store_can_be_retried(probe: &Probe) {
    let proxy = Proxy::start(probe.setup.server_address().unwrap());
    let (store, request) = (probe.setup.store_via(proxy.address()), probe.request(probe.namespace.as_str()));
    proxy.cut();
    let early =
        probe.unless_silent(store.connect(&request)).await.and_then(|it| probe.if_available("it", it));
    proxy.heal();
    if let Some(objects) = early {
        probe.answer("`leases`", || objects.leases()).await;
    }
    probe.connect(&*store, request).await.create(&probe.id).await;
}

async fn a_cut_watch_reports_nothing_untrue(probe: &Probe) {
    let proxy = Proxy::start(probe.setup.server_address().unwrap());
    let store = probe.setup.store_via(proxy.address());
    let client = probe.connect(&*store, probe.request(probe.namespace.as_str())).await;
    let present = [client.create(&probe.id).await];
    let mut watcher = Watcher::open(probe, &client, &present, &[]).await;
    let cut = async {
        sleep(PAUSE).await;
        proxy.cut();
    };
    tokio::join!(probe.unless_silent(async { while watcher.next().await.is_some() {} }), cut);
    drop(watcher);
    proxy.heal();
    Watcher::open(probe, &client, &present, &[]).await;
}

/// The renewal may use the same connection or open another, but it must not wait for the reply.
async fn a_slow_request_delays_no_renewal(probe: &Probe) {
    let scene = Scene::new(probe).await;
    let own = scene.client.create(&lease(1)).await;
    scene.proxy.hold(Direction::ToClient);
    let slow = scene.start().await;
    let traffic = scene.traffic();
    let renewal = scene.client.objects.swap(&own.id, Some(&own.version), probe.content(&own.id));
    let sent = pin!(async {
        while scene.traffic() == traffic {
            sleep(PAUSE).await;
        }
    });
    let calls = pin!(join(slow, renewal));
    probe.within(|| "the `swap` of a lease is sent while this call waits".into(), select(sent, calls)).await;
}

async fn a_dropped_call_disturbs_no_later_one(probe: &Probe) {
    let scene = Scene::new(probe).await;
    scene.proxy.hold(Direction::ToClient);
    drop(scene.start().await);
    scene.assert_recovers().await;
}

async fn a_read_does_not_share_the_reply_to_an_earlier_one(probe: &Probe) {
    let scene = Scene::new(probe).await;
    scene.proxy.hold(Direction::ToClient);
    let earlier = scene.start().await;
    let written = scene.witness.replace(scene.before.as_ref().unwrap()).await;
    let release = async {
        sleep(PAUSE).await;
        scene.proxy.heal();
        probe.unless_silent(earlier).await;
    };
    tokio::join!(assert_shows(probe, &scene.client, Some(&written)), release);
}

async fn a_swap_returns_the_version_of_its_own_write(probe: &Probe) {
    let scene = Scene::new(probe).await;
    scene.proxy.hold(Direction::ToClient);
    let call = scene.start().await;
    // A swap that begins with a handshake has not arrived, so nothing can overtake its reply.
    let Some(own) = scene.witness.read(&probe.id).await.filter(|it| it.content == scene.content) else {
        return;
    };
    scene.witness.replace(&own).await;
    scene.proxy.heal();
    let answer = probe.unless_silent(call).await.and_then(|it| probe.if_available("it", it));
    if let Some(Answer::Swapped(version)) = answer {
        assert_eq!(version, Some(own.version), "{probe}: another client wrote before the reply arrived");
    }
}
