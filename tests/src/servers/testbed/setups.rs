//! Tests that a plain URL stays safe when a server's clock steps, or its data is gone.

use std::sync::Arc;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::inspect::Cause;
use ha_core::spi::Backend;

use super::{LONG, NAMESPACE, Testbed, run};
use crate::InTime;
use crate::servers::{Direction, Proxy};

/// Long enough that a holder outlives the step by seconds, also on a busy machine.
const TTL: Duration = Duration::from_secs(10);

/// Checks that the table of set-ups in the manual has this `row`.
pub fn assert_setup(row: &str) {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/operating/failover.md");
    assert!(std::fs::read_to_string(page).unwrap().contains(row), "{page} lacks {row}");
}

/// The causes of the problems that an operator sees.
pub async fn problems(backend: Arc<dyn Backend>) -> Vec<Cause> {
    let observer = Coordinator::builder(backend).namespace(NAMESPACE).node("operator").observer();
    let report = observer.connect().await.in_time().inspect().problems().await.in_time();
    report.found.problems.iter().map(|problem| problem.cause).collect()
}

impl<S> Testbed<S> {
    async fn node(&self, url: &str, name: &str) -> Coordinator {
        let builder = Coordinator::builder((self.connect)(url)).namespace(NAMESPACE).node(name);
        builder.ttl(TTL).connect_timeout(LONG).connect().await.in_time()
    }

    /// Tests that a waiter gets no lock early when the store's clock steps forwards, while the holder is
    /// cut off. The holder reaches the store at `holder_url`, over `way`. `set_ahead` steps the clock.
    ///
    /// A process that connects after a second step cannot know of it, and does get the lock early. That
    /// limit shows that a step ends the holder's session.
    #[doc(hidden)]
    pub async fn step_the_clock(
        &self,
        store: &S,
        holder_url: &str,
        way: &Proxy,
        set_ahead: impl Fn(Duration),
    ) {
        let url = (self.url)(store);
        let cut = || [Direction::ToServer, Direction::ToClient].into_iter().for_each(|it| way.hold(it));
        let holder = self.node(holder_url, "holder").await;
        let guard = holder.mutex("m").unwrap().acquire().await.unwrap();
        let waiter = self.node(&url, "waiter").await;
        let mutex = waiter.mutex("m").unwrap();
        // The waiter's session outlives the step, and another process ends that of the holder.
        let step = async {
            tokio::time::sleep(TTL / 20).await;
            cut();
            set_ahead(TTL * 6 / 10);
            loop {
                problems((self.connect)(&url)).await;
                tokio::time::sleep(TTL / 20).await;
            }
        };
        let next = tokio::select! {
            next = mutex.acquire_timeout(LONG) => next.in_time(),
            () = step => unreachable!(),
        };
        assert!(!guard.is_valid(), "the lock has two holders");
        drop((guard, next));
        waiter.shutdown(LONG).await.in_time();

        way.heal();
        let guard = holder.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
        cut();
        set_ahead(TTL * 6);
        let late = self.node(&url, "late").await;
        let _early = late.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
        if !guard.is_valid() {
            crate::timed_out("a new process has waited for a holder that the store has ended");
        }
    }

    /// Tests that a new process gets larger tokens after `empty` has wiped the store. An observer that
    /// connects before it sees the same tokens. A process that keeps running gets larger ones too.
    pub fn empty_the_store(&self, store: &S, empty: impl Fn()) {
        let url = (self.url)(store);
        let term = async || {
            let observer =
                Coordinator::builder((self.connect)(&url)).namespace(NAMESPACE).node("o").observer();
            let observer = observer.connect_timeout(LONG).connect().await.in_time();
            let node = self.node(&url, "node").await;
            let token = node.election("e").unwrap().campaign().await.in_time().token();
            let leadership = node.election("e").unwrap().campaign().await.in_time();
            let leader = observer.election("e").unwrap().leader().await.in_time().unwrap();
            assert_eq!(leader.term, leadership.token());
            (token, leadership.token())
        };
        let (_, last) = run(term());
        empty();
        let (first, _) = run(term());
        assert!(first > last, "{first} follows {last}");

        run(async {
            let node = self.node(&url, "survivor").await;
            let lock = node.mutex("m").unwrap();
            for _ in 0..20 {
                lock.acquire().await.in_time().release().await.in_time();
            }
            let lost = lock.acquire().await.in_time();
            empty();
            tokio::time::timeout(LONG, lost.lost()).await.in_time();
            let next = lock.acquire_timeout(LONG * 2).await.in_time();
            assert!(next.token() > lost.token(), "{next:?} follows {lost:?}");
        });
    }
}
