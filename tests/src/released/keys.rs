//! Creates and checks the work-sets with keys in a dump. A turn is in each place where it can be.
//!
//! The dumps before 43b8afe9 have no keys.
//!
//! | work-set | key | its first item |
//! |---|---|---|
//! | `steps` | `shop` | is claimed. The queue has a page, a tail and a cancelled item |
//! | | `blog` | is a dead letter, and blocks the key |
//! | | `wiki` | was cancelled, and its handler still runs |
//! | | `ä/b` | has failed, and is delayed |
//! | `orders` | `paid` | is done, and its worker died before it passed the turn on |
//! | | `open` | is ready |

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::spi::{
    Backend, Capabilities, Collection, Listing, Operation, Outcome, Page, Renewal, Session, SessionId,
    SessionRequest, Txn, WatchStream, WatchTarget,
};
use ha_core::work_set::{Claim, Item, OnDeadLetter, Retention, Retry, Status, WorkSet};
use ha_core::{Coordinator, Error};

use super::attempts::next;
use super::scene::CENTURY;
use super::{Stored, connect};

/// The length of the queue of `shop`. A page has 32 ids.
const LONG_QUEUE: u8 = 34;

/// Creates both work-sets, and returns the claims of `one`. A worker on `backend` exits.
pub(super) async fn play(one: &Coordinator, backend: Arc<dyn Backend>) -> [Claim<u8>; 2] {
    let steps = work_set(one, "steps");
    steps.enable_keys(OnDeadLetter::Block).await.unwrap();
    let running = claim_first(&steps, "shop", LONG_QUEUE).await;
    assert!(claim_first(&steps, "blog", 2).await.bury("no such host").await.unwrap().is_applied());
    assert!(claim_first(&steps, "ä/b", 2).await.fail("timeout").await.unwrap().is_applied());
    let interrupted = claim_first(&steps, "wiki", 2).await;
    for id in ["shop-2", "wiki-0"] {
        let _cancelled = steps.cancel(id).await.unwrap();
    }

    let gone = connect(Arc::new(KeepsTurns(backend)), "worker").await;
    let orders = work_set(&gone, "orders");
    orders.enable_keys(OnDeadLetter::Skip).await.unwrap();
    let paid = claim_first(&orders, "paid", 2).await;
    add(&orders, "open", 0..2).await;
    assert!(orders.add("without a key", &0).await.unwrap().is_new());
    assert!(paid.complete(&()).await.unwrap().is_applied());
    drop(gone.shutdown(Duration::ZERO).await);
    [running, interrupted]
}

/// Whether a dump has keys, and with them all else that 43b8afe9 has added.
pub(super) fn are_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "work/steps/control")
}

/// Checks that each key of `steps` is held up. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let steps = work_set(today, "steps");
    assert!(claim_first(&steps, "new", 1).await.complete(&()).await.unwrap().is_applied());
    assert_eq!(steps.get("shop-0").await.unwrap().unwrap().status(), Status::Claimed);
    for key in ["shop", "blog", "wiki", "ä/b"] {
        let second = steps.get(&format!("{key}-1")).await.unwrap().unwrap();
        assert_eq!((second.key(), second.is_queued()), (Some(key), true));
    }
}

/// Runs all items, and checks their order. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let [steps, orders] = ["steps", "orders"].map(|name| work_set(today, name));
    assert_eq!(steps.settings().await.unwrap().keys, Some(OnDeadLetter::Block));
    add(&steps, "shop", LONG_QUEUE..LONG_QUEUE + 1).await;
    let of_shop = (0..=LONG_QUEUE).filter(|number| *number != 2).collect();
    runs(&steps, [("shop", of_shop), ("wiki", vec![1])]).await;

    let blocked = today.inspect().work_set("steps").await.unwrap().found.unwrap().blocked_keys;
    assert!(blocked.iter().map(|it| (&*it.key, &*it.id)).eq([("blog", "blog-0")]), "{blocked:?}");
    assert_eq!(steps.redrive(["blog-0"]).await.unwrap(), [true]);
    assert!(steps.postpone("ä/b-0", Duration::ZERO).await.unwrap().is_applied());
    runs(&steps, [("blog", vec![0, 1]), ("ä/b", vec![0, 1])]).await;

    assert_eq!(orders.settings().await.unwrap().keys, Some(OnDeadLetter::Skip));
    runs(&orders, [("", vec![0]), ("open", vec![0, 1]), ("paid", vec![1])]).await;
    for work_set in [steps, orders] {
        let stats = work_set.stats().await.unwrap();
        assert_eq!((stats.ready, stats.claimed, stats.dead), (0, 0, 0));
    }
}

/// Completes as many items as `expected` has, and asserts the order of their numbers for each key.
async fn runs<const KEYS: usize>(work_set: &WorkSet<u8>, expected: [(&str, Vec<u8>); KEYS]) {
    let mut found = BTreeMap::<String, Vec<u8>>::new();
    for _ in expected.iter().flat_map(|(_, numbers)| numbers) {
        let claim = next(work_set).await;
        found.entry(claim.key().unwrap_or_default().to_owned()).or_default().push(*claim.item());
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    assert_eq!(found, BTreeMap::from(expected.map(|(key, numbers)| (key.to_owned(), numbers))));
}

/// Adds `count` items with a new `key`, and claims the first. No other item may be ready.
async fn claim_first(work_set: &WorkSet<u8>, key: &str, count: u8) -> Claim<u8> {
    add(work_set, key, 0..count).await;
    let claim = next(work_set).await;
    assert_eq!(claim.id(), format!("{key}-0"));
    claim
}

async fn add(work_set: &WorkSet<u8>, key: &str, numbers: Range<u8>) {
    let items = numbers.map(|number| Item::new(format!("{key}-{number}"), number).key(key));
    work_set.add_all(items).await.unwrap();
}

fn work_set(node: &Coordinator, name: &str) -> WorkSet<u8> {
    let retry = Retry::default().backoff(CENTURY).backoff_max(CENTURY);
    node.work_set(name).unwrap().retry(retry).retention(Retention::default().time(CENTURY))
}

/// Never sends a commit that deletes a list of turns. Otherwise such a list exists only for a moment.
#[derive(Debug)]
struct KeepsTurns<T: ?Sized>(Arc<T>);

#[async_trait]
impl Backend for KeepsTurns<dyn Backend> {
    // Not forwarded: `on_token_base`, which the writer of a dump does not need.

    fn capabilities(&self) -> &Capabilities {
        self.0.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        Ok(Arc::new(KeepsTurns(self.0.open_session(request).await?)))
    }
}

#[async_trait]
impl Session for KeepsTurns<dyn Session> {
    // Not forwarded: `doubts`, `collections`, `clock`, `condition`, `risks`, `catch_up`, `move_hooks` and
    // Not forwarded: `close_last`, none of which the writer of a dump needs.

    fn id(&self) -> &SessionId {
        self.0.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.0.ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.0.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        let turns = Collection::parse(&["work", "orders", "keyed", "turn"])?;
        let mut deletions = txn.operations().iter().filter(|it| matches!(it, Operation::Delete { .. }));
        if deletions.any(|it| *it.key().collection() == turns) {
            std::future::pending::<()>().await;
        }
        self.0.commit(txn).await
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.0.list(collection, page).await
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.0.watch(target)
    }

    async fn end(&self, session: &SessionId) -> Result<(), Error> {
        self.0.end(session).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.0.close().await
    }
}
