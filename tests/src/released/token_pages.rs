//! Creates and checks partitions with so many different tokens that the oldest are stored in pages.

use std::any::Any;

use ha_core::Coordinator;
use ha_core::partition::Partitions;

use super::names::take;

/// A member's record keeps 128 tokens.
const COUNT: u32 = 136;

/// Lets `one` own all partitions, and restart them one by one. So their tokens grow with their ids.
pub(super) async fn play(one: &Coordinator) -> impl Any + Send + use<> {
    let mut ownership = shards(one).join().await.unwrap();
    let mut first = take(&mut ownership, COUNT as usize).await;
    first.sort_by_key(|partition| partition.id());
    let mut owned = Vec::new();
    for partition in first {
        partition.restart();
        owned.extend(take(&mut ownership, 1).await);
    }
    (owned, ownership)
}

/// Reads each token. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let layout = shards(today).layout().await.unwrap();
    let tokens = Vec::from_iter((0..COUNT).map(|id| layout.owner_of(id).unwrap().token.unwrap()));
    assert!(tokens.is_sorted_by(|earlier, later| earlier < later), "{tokens:?}");
}

/// Takes all partitions, with tokens above `largest`. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator, largest: u64) {
    let mut ownership = shards(today).join().await.unwrap();
    let owned = take(&mut ownership, COUNT as usize).await;
    assert!(owned.iter().all(|it| it.token().as_u64() > largest), "not above {largest}: {owned:?}");
}

fn shards(node: &Coordinator) -> Partitions {
    node.partitions("shards", COUNT).unwrap()
}
