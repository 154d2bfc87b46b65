//! Fault tests on real stores: they kill and freeze holders and servers, then check the history.
//!
//! Each backend has one [`Testbed`]. It starts scenes and checks them, and it has the tests that
//! are the same for every store. `quorum` adds the tests for three servers that elect a leader.

mod quorum;
mod setups;

use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Backend, Name, Session, SessionRequest};
use tokio::runtime::{Builder, Runtime};

use super::broken::{self, BLIND, Defect, failure_of};
use super::holder::{Holder, Site, Work};
use super::{Scene, dropping};
use crate::InTime;
use crate::history::{Event, Recipe};
use crate::invariants::Bounds;
use crate::panics::Panics;
pub use quorum::Quorum;
#[doc(hidden)]
pub use setups::{assert_setup, problems};

/// The timeout for an event that must happen, even on a busy machine.
pub const LONG: Duration = Duration::from_secs(60);

/// The namespace of every test. Each test has a store of its own.
pub const NAMESPACE: &str = "faults";

/// This prefix of a URL gives a holder a backend that renews blindly.
const RENEWS_BLINDLY: &str = "renews-blindly+";

/// A function that wraps a backend, for example to make it [`broken`].
pub type Wrap<'a> = &'a dyn Fn(Arc<dyn Backend>) -> Arc<dyn Backend>;

/// A backend under test, on stores of the type `S`.
#[derive(Debug)]
pub struct Testbed<S> {
    url: fn(&S) -> String,
    connect: fn(&str) -> Arc<dyn Backend>,
    ttl: Duration,
}

impl<S> Testbed<S> {
    /// Creates a testbed. `url` gives the URL of a store, `connect` builds a backend from it, and
    /// sessions have this `ttl`.
    #[must_use]
    pub const fn new(url: fn(&S) -> String, connect: fn(&str) -> Arc<dyn Backend>, ttl: Duration) -> Self {
        Self { url, connect, ttl }
    }

    /// Builds the backend of a holder, for [`holder::main`](super::holder::main). The backend has
    /// the defect that `url` names, if any.
    #[must_use]
    pub fn connect_holder(&self, url: &str) -> Arc<dyn Backend> {
        match url.strip_prefix(RENEWS_BLINDLY) {
            Some(url) => broken::with(Defect::RenewsBlindly, (self.connect)(url)),
            None => (self.connect)(url),
        }
    }

    /// A scene whose holders connect directly to `store`.
    #[doc(hidden)]
    #[must_use]
    pub fn scene(&self, store: &S) -> Scene {
        self.scene_at((self.url)(store))
    }

    /// A scene whose holders find their store at `url`.
    #[doc(hidden)]
    #[must_use]
    pub fn scene_at(&self, url: impl Into<String>) -> Scene {
        Scene::new(Site::new(url, NAMESPACE, self.ttl))
    }

    /// The time bounds for a busy machine: tight for safety, loose for progress.
    #[doc(hidden)]
    #[must_use]
    pub fn bounds(&self) -> Bounds {
        let nanoseconds = |span: Duration| u64::try_from(span.as_nanos()).unwrap();
        let mut bounds = Bounds::new(self.ttl);
        bounds.loss_notice = nanoseconds(Duration::from_millis(500));
        bounds.recovery = nanoseconds(LONG);
        bounds.expiry_slack = nanoseconds(self.ttl * 3);
        bounds
    }

    /// Waits until each holder gets one more grant after the last fault, then [ends](Self::end)
    /// them.
    #[doc(hidden)]
    pub fn finish(&self, scene: &Scene, holders: &mut [Holder]) {
        scene.calm();
        wait_for_more_grants(holders, 1);
        self.end(scene, holders);
    }

    /// Ends the holders and checks their history. They must leave no entry in the store.
    #[doc(hidden)]
    pub fn end(&self, scene: &Scene, holders: &mut [Holder]) {
        holders.iter_mut().for_each(Holder::end);
        scene.find_ghosts(&*(self.connect)(scene.url()), self.ttl * 4);
        scene.judge(&self.bounds());
    }

    /// Tests that an acquire blocks no other node when it is dropped, at 200 random polls.
    pub fn drop_acquires(&self, store: &S) {
        run(dropping::acquires(|| (self.connect)(&(self.url)(store)), 200));
    }

    /// Tests the same for a campaign, at 100 random polls.
    pub fn drop_campaigns(&self, store: &S) {
        run(dropping::campaigns(|| (self.connect)(&(self.url)(store)), 100));
    }

    /// Tests that no two holders overlap while some are killed and frozen.
    pub fn kill_and_freeze_holders(&self, store: &S) {
        let scene = self.scene(store);
        let mut lasting =
            [scene.start("a", 1, turns(Recipe::Mutex)), scene.start("b", 1, turns(Recipe::Election))];
        for (incarnation, recipe) in [(1, Recipe::Mutex), (2, Recipe::Election), (3, Recipe::Mutex)] {
            // Each victim holds the grant when it is killed or frozen.
            let work = Work::hold(recipe, "shared");
            let mut killed = scene.start("killed", incarnation, work.clone());
            killed.wait_for_grant(1, LONG);
            killed.kill();
            let mut frozen = scene.start("frozen", incarnation, work);
            frozen.wait_for_grant(1, LONG);
            frozen.freeze();
            wait_for_more_grants(&mut lasting, 1);
            frozen.thaw();
            frozen.wait_for_loss(LONG);
            frozen.end();
        }
        self.finish(&scene, &mut lasting);
    }

    /// Tests the checkers: they must find two holders at once when one of them renews blindly.
    pub fn catch_blind_renewals(&self, store: &S) {
        let scene = self.scene_at(format!("{RENEWS_BLINDLY}{}", (self.url)(store)));
        let mut holders = [BLIND, "sound"].map(|node| {
            let mut holder = scene.start(node, 1, Work::hold(Recipe::Mutex, "kept"));
            // The session of the first holder expires unnoticed, so the second one gets the lock.
            holder.wait_for_grant(1, LONG);
            holder
        });
        holders.iter_mut().for_each(Holder::end);
        let failure = failure_of(|| drop(scene.judge(&self.bounds())));
        assert!(failure.contains("L3"), "expected a violation of L3, got: {failure}");
    }
}

/// A runtime with two worker threads.
#[must_use]
pub fn runtime() -> Runtime {
    let test = Panics::current();
    let join_test = move || test.iter().for_each(Panics::collect_on_this_thread);
    Builder::new_multi_thread().worker_threads(2).on_thread_start(join_test).enable_all().build().unwrap()
}

/// Runs the body of a test on a new [`runtime`].
pub fn run<T>(test: impl Future<Output = T>) -> T {
    runtime().block_on(test)
}

/// Runs the body of a test, and all its tasks, on this thread.
pub fn run_on_one_thread<T>(test: impl Future<Output = T>) -> T {
    Builder::new_current_thread().enable_all().build().unwrap().block_on(test)
}

/// Opens a session of `node` that does not expire during a test.
pub async fn session(backend: &dyn Backend, node: &str) -> Arc<dyn Session> {
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request =
        SessionRequest::observer(Name::parse(NAMESPACE).unwrap(), Name::parse(node).unwrap(), runtime);
    backend.open_session(request.with_ttl(Duration::from_secs(120))).await.in_time()
}

/// The work of two callers that take turns quickly.
#[doc(hidden)]
#[must_use]
pub fn turns(recipe: Recipe) -> Work {
    Work::take_turns(recipe, "shared", 2, Duration::from_millis(60), Duration::from_millis(30))
}

/// The number of grants that `holder` has had.
#[doc(hidden)]
#[must_use]
pub fn grants(holder: &Holder) -> usize {
    holder.count(|event| matches!(event, Event::Granted { .. }))
}

/// Waits until each holder has had `more` grants from now on.
#[doc(hidden)]
pub fn wait_for_more_grants(holders: &mut [Holder], more: usize) {
    let so_far: Vec<usize> = holders.iter().map(grants).collect();
    for (holder, so_far) in holders.iter_mut().zip(so_far) {
        holder.wait_for_grant(so_far + more, LONG);
    }
}
