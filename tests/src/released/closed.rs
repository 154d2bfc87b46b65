//! Creates and checks the two dumps with the sources and the targets of moves.
//!
//! They are first in 9db3a6d2. Each state of a move has a namespace, and no process is running.
//!
//! | namespace | in the store of the sources | in the store of the targets |
//! |---|---|---|
//! | `moved` | is retired | is open, and has the data |
//! | `stayed` | is open again | is closed, because the move was called off |
//! | `to-finish`, `to-call-off` | is retired | is closed, and has a part of the copy |
//! | `exported` | is retired by an export | |

use ha_core::moving::{Endpoint, Mover, Progress};
use ha_core::spi::{Collection, Page};
use ha_core::work_set::Item;
use ha_core::{Coordinator, Error, ErrorKind};

use super::attempts::next;
use super::moved::{Connect, mover};
use super::{LONG, TTL, administrator_of};
use crate::fixtures::Counting;

const MOVED: &str = "moved";
const STAYED: &str = "stayed";
const TO_FINISH: &str = "to-finish";
const TO_CALL_OFF: &str = "to-call-off";
const EXPORTED: &str = "exported";

/// The names by which the two stores know each other. A real URL would name this machine.
const OLD: &str = "store://old";
const NEW: &str = "store://new";

/// It is above the revisions of every store, so a target that loses it issues smaller tokens.
const TOKEN_BASE: u64 = 4_000_000_000_000_000;

const ITEMS: [&str; 2] = ["order-1", "order-2"];

/// Two stores, between which namespaces move.
#[derive(Clone, Copy)]
pub struct Moves<'a> {
    sources: Connect<'a>,
    targets: Connect<'a>,
}

impl<'a> Moves<'a> {
    /// Pairs the store of the sources with that of the targets.
    #[must_use]
    pub fn new(sources: Connect<'a>, targets: Connect<'a>) -> Self {
        Self { sources, targets }
    }

    /// Leaves a move in each state. Both stores must be empty.
    pub async fn play(self) {
        for namespace in [MOVED, STAYED, TO_FINISH, TO_CALL_OFF, EXPORTED] {
            Box::pin(fill(self.sources, namespace)).await;
        }
        mover(MOVED).move_namespace(&self.source(), &self.target()).await.unwrap();
        for namespace in [STAYED, TO_FINISH, TO_CALL_OFF] {
            self.interrupt(mover(namespace)).await;
        }
        assert!(mover(STAYED).call_off(&self.source(), &self.target()).await.unwrap());
        mover(EXPORTED).retire_and_export(&self.source(), std::io::sink()).await.unwrap();
    }

    /// Checks two stores into which the dumps were loaded, and continues each move.
    ///
    /// # Panics
    /// If a closed namespace admits a node, or if a move loses data or cannot continue.
    pub async fn judge(self) {
        Box::pin(self.a_finished_move_stands_and_can_be_reversed()).await;
        Box::pin(self.an_unfinished_move_can_be_finished()).await;
        Box::pin(self.an_unfinished_move_can_be_called_off()).await;
        Box::pin(self.is_called_off(STAYED)).await;

        refuses(self.sources, EXPORTED, "an export has retired it").await;
        assert!(mover(EXPORTED).reopen(&self.source()).await.unwrap());
        Box::pin(has_the_data(self.sources, EXPORTED)).await;
    }

    /// Begins a move, and lets its target become full after the first commit of the copy.
    async fn interrupt(self, mover: Mover) {
        let (backend, counts) = Counting::wrap((self.targets)());
        let mover = mover.on_progress(move |step| {
            if matches!(step, Progress::Copying { .. }) {
                counts.set_full(true);
            }
        });
        let ended = mover.move_namespace(&self.source(), &Endpoint::new(backend).named(NEW)).await;
        assert!(ended.unwrap_err().is_store_full());
    }

    async fn a_finished_move_stands_and_can_be_reversed(self) {
        refuses(self.sources, MOVED, NEW).await;
        let summary = mover(MOVED).move_namespace(&self.source(), &self.target()).await.unwrap();
        assert_eq!((summary.was_done, summary.items), (true, 2));
        let too_late = mover(MOVED).call_off(&self.source(), &self.target()).await.unwrap_err();
        assert_eq!(too_late.kind(), ErrorKind::InUse, "{too_late}");
        has_the_data(self.targets, MOVED).await;

        // Only the stored ancestry lets a move replace the data of the retired source.
        mover(MOVED).move_namespace(&self.target(), &self.source()).await.unwrap();
        has_the_data(self.sources, MOVED).await;
    }

    async fn an_unfinished_move_can_be_finished(self) {
        self.is_unfinished(TO_FINISH).await;
        let summary = mover(TO_FINISH).move_namespace(&self.source(), &self.target()).await.unwrap();
        assert_eq!((summary.was_done, summary.items), (false, 2));
        has_the_data(self.targets, TO_FINISH).await;
        refuses(self.sources, TO_FINISH, NEW).await;
    }

    async fn an_unfinished_move_can_be_called_off(self) {
        self.is_unfinished(TO_CALL_OFF).await;
        assert!(mover(TO_CALL_OFF).call_off(&self.source(), &self.target()).await.unwrap());
        self.is_called_off(TO_CALL_OFF).await;
    }

    async fn is_unfinished(self, namespace: &str) {
        refuses(self.sources, namespace, NEW).await;
        // A node would wait for the move without a timeout.
        let closed = mover(namespace).export(&self.target(), std::io::sink()).await.unwrap_err();
        assert!(closed.to_string().contains(OLD), "{closed}");
        assert_eq!(self.copied_values(namespace).await, 1);
    }

    async fn is_called_off(self, namespace: &str) {
        refuses(self.targets, namespace, OLD).await;
        assert_eq!(self.copied_values(namespace).await, 0);
        has_the_data(self.sources, namespace).await;
    }

    /// How many shared values the target has.
    async fn copied_values(self, namespace: &str) -> usize {
        let administrator = administrator_of(&*(self.targets)(), namespace).await;
        let settings = Collection::parse(&["store", "settings"]).unwrap();
        let listing = administrator.list(&settings, Page::by_name(Page::MAX_LIMIT)).await.unwrap();
        administrator.close().await.unwrap();
        listing.entries().len()
    }

    fn source(self) -> Endpoint {
        Endpoint::new((self.sources)()).named(OLD)
    }

    fn target(self) -> Endpoint {
        Endpoint::new((self.targets)()).named(NEW)
    }
}

impl std::fmt::Debug for Moves<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Moves").finish_non_exhaustive()
    }
}

/// Stores two items, the token of a grant, and another value.
async fn fill(store: Connect<'_>, namespace: &str) {
    // A node reads the base when it connects.
    let operator = connect(store, namespace).await.unwrap();
    operator.raise_token_base(TOKEN_BASE).await.unwrap();
    operator.shutdown(LONG).await.unwrap();

    let node = connect(store, namespace).await.unwrap();
    node.work_set("orders").unwrap().add_all(ITEMS.map(|id| Item::new(id, 17_u8))).await.unwrap();
    // A copy keeps the order of these two, which is not that of their names. So it takes two commits.
    let settings = node.store().documents::<u64>("settings").unwrap();
    assert!(settings.create("token", &token(&node).await).await.unwrap().is_done());
    assert!(settings.create("limit", &80).await.unwrap().is_done());
    node.shutdown(LONG).await.unwrap();
}

/// Asserts that the namespace is open, has what [`fill`] has stored, and issues larger tokens.
async fn has_the_data(store: Connect<'_>, namespace: &str) {
    let node = connect(store, namespace).await.unwrap();
    let settings = node.store().documents::<u64>("settings").unwrap();
    let value = async |name| *settings.get(name).await.unwrap().unwrap().value();
    assert_eq!(value("limit").await, 80);
    assert!(token(&node).await > value("token").await, "the tokens of {namespace} have fallen");

    let orders = node.work_set("orders").unwrap();
    let claims = [next(&orders).await, next(&orders).await];
    let mut found = claims.each_ref().map(|claim| (claim.id(), *claim.item()));
    found.sort_unstable();
    assert_eq!(found, ITEMS.map(|id| (id, 17)));
    for claim in claims {
        assert!(claim.release().await.unwrap().is_applied());
    }
    node.shutdown(LONG).await.unwrap();
}

async fn refuses(store: Connect<'_>, namespace: &str, words: &str) {
    let Err(error) = connect(store, namespace).await else { panic!("{namespace} admits a node") };
    assert!(error.kind() == ErrorKind::Incompatible && error.to_string().contains(words), "{error}");
}

async fn token(node: &Coordinator) -> u64 {
    let guard = node.mutex("deploy").unwrap().acquire().await.unwrap();
    let token = guard.token().as_u64();
    guard.release().await.unwrap();
    token
}

async fn connect(store: Connect<'_>, namespace: &str) -> Result<Coordinator, Error> {
    let builder = Coordinator::builder(store()).namespace(namespace).node("box-1");
    builder.ttl(TTL).connect_timeout(LONG).connect().await
}
