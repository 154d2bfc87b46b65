//! Creates and checks the named partitions in a dump.
//!
//! The dumps before 9db3a6d2 have none.
//!
//! | member of `feeds` | can run | has |
//! |---|---|---|
//! | `assignor` | `github.*` | `github.events`, and the removed `github.old`, which still drains |
//! | `box-1` | `linux.*`, at most two | `linux.load` and `linux.disk` |
//! | `box-2`, which is new | `mac.*` | nothing |
//!
//! So no member takes `linux.swap` or `windows/ä`.

use std::any::Any;
use std::collections::BTreeMap;
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::inspect::PartitionsInfo;
use ha_core::partition::{OwnedPartition, Ownership, Partitions, SetOutcome};
use ha_core::spi::{Session, SessionId};
use ha_core::{Coordinator, ErrorKind};

use super::{LONG, Stored, until};
use crate::InTime;

/// The list that was set as a whole, and its version.
const FIRST_LIST: [&str; 4] = ["github.events", "github.old", "linux.load", "windows/ä"];
const VERSION: u64 = 7;

/// The present list, with the number of each name. A new numbering would follow the alphabet.
const NUMBERS: [(&str, u32); 5] =
    [("github.events", 0), ("linux.disk", 4), ("linux.load", 2), ("linux.swap", 5), ("windows/ä", 3)];
const UNASSIGNED: [&str; 2] = ["linux.swap", "windows/ä"];

/// Creates the set. Its members stay until the result is dropped.
pub(super) async fn play(
    one: &Coordinator,
    two: &Coordinator,
    assignor: Coordinator,
) -> impl Any + Send + use<> {
    let names = feeds(one).names();
    let _applied = names.set(VERSION, FIRST_LIST).await.unwrap();
    let mut of_assignor = member(&assignor, "github.*").join().await.unwrap();
    let mut owned = take(&mut of_assignor, 2).await;

    let limited = Profile::new().can_run(["linux.*"]).at_most(2);
    let mut of_one = feeds(one).profile(limited).join().await.unwrap();
    let of_two = member(two, "mac.*").rebalance_after(Duration::from_secs(86_400)).join().await.unwrap();
    names.add(["linux.disk"]).await.unwrap();
    owned.extend(take(&mut of_one, 2).await);
    names.add(["linux.swap"]).await.unwrap();
    names.remove(["github.old"]).await.unwrap();
    let is_settled = async || {
        let info = inspect(one).await;
        info.owners.iter().any(|owner| owner.revoking == [1]) && info.named.unwrap().names.len() == 6
    };
    until("the assignor has seen each change of the list", is_settled).await;
    (owned, [of_assignor, of_one, of_two], assignor)
}

/// Whether a dump has names, and with them all else that 9db3a6d2 has added.
pub(super) fn are_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "partition/feeds/names")
}

/// Checks the owners, and replaces the assignor. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator, administrator: &dyn Session) {
    let layout = feeds(today).layout().await.unwrap();
    let owners = ["github.events", "github.old", "linux.disk", "linux.load"].map(|name| {
        let owner = layout.owner_of_name(name).unwrap();
        (owner.node, owner.token.is_some())
    });
    let expected = [("assignor", true), ("assignor", false), ("box-1", true), ("box-1", true)];
    assert_eq!(owners, expected.map(|(node, is_granted)| (node.to_owned(), is_granted)));

    let before = inspect(today).await;
    assert_eq!(before.named.as_ref().unwrap().unassigned, UNASSIGNED);
    let session = SessionId::parse(&before.assignor.as_ref().unwrap().session).unwrap();
    administrator.end(&session).await.unwrap();
    let mut ownership = member(today, "github.*").join().await.unwrap();
    let owned = take(&mut ownership, 1).await;
    assert_eq!(numbers(&owned), [("github.events".to_owned(), 0)].into());

    // The new assignor has planned with the stored profiles of the other members.
    let after = inspect(today).await;
    let of_one = |info: &PartitionsInfo| info.owners.iter().find(|owner| owner.node == "box-1").cloned();
    assert_eq!(of_one(&after), of_one(&before), "the grants of box-1 have changed");
    assert_eq!(after.named.unwrap().unassigned, UNASSIGNED);
    drop(owned);
    ownership.leave().await.unwrap();
}

/// Takes all names, with tokens above `largest`. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator, largest: u64) {
    let names = feeds(today).names();
    let outdated = names.set(VERSION - 1, ["other"]).await.unwrap();
    assert_eq!(outdated, SetOutcome::Outdated { latest: VERSION });
    assert_eq!(names.set(VERSION, ["other"]).await.unwrap_err().kind(), ErrorKind::InvalidInput);
    let _repeated = names.set(VERSION, FIRST_LIST).await.unwrap();
    assert_eq!(names.list().await.unwrap(), NUMBERS.map(|(name, _)| name));

    let mut ownership = feeds(today).join().await.unwrap();
    let owned = take(&mut ownership, NUMBERS.len()).await;
    assert_eq!(numbers(&owned), NUMBERS.map(|(name, number)| (name.to_owned(), number)).into());
    assert!(owned.iter().all(|it| it.token().as_u64() > largest), "not above {largest}: {owned:?}");
}

pub(super) async fn take(ownership: &mut Ownership, count: usize) -> Vec<OwnedPartition> {
    let mut owned = Vec::new();
    while owned.len() < count {
        owned.push(tokio::time::timeout(LONG, ownership.next()).await.in_time().unwrap());
    }
    owned
}

fn numbers(owned: &[OwnedPartition]) -> BTreeMap<String, u32> {
    owned.iter().map(|it| (it.partition().name().to_owned(), it.id())).collect()
}

async fn inspect(node: &Coordinator) -> PartitionsInfo {
    node.inspect().partitions("feeds").await.unwrap().found.unwrap()
}

fn member(node: &Coordinator, can_run: &str) -> Partitions {
    feeds(node).profile(Profile::new().can_run([can_run]))
}

fn feeds(node: &Coordinator) -> Partitions {
    node.named_partitions("feeds").unwrap()
}
