//! Partitions when members die or leave, entries are deleted, or the store rolls back. Also their
//! limits, and what observers see.

use std::collections::BTreeSet;
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::partition::Layout;
use ha_core::spi::{Collection, Entry, Session};

use super::{NAME, partitions, work};
use crate::cases::common::{CUT, DELETE, EXPIRE, ROLLBACK};
use crate::faults::Fault;
use crate::fixtures::{Context, Ledger, Worker, abandon_after, name};
use crate::verbs::Verbs;

crate::case::cases! {
    "partitions_in_trouble";
    the_partitions_of_a_dead_member_have_another_owner_within_its_ttl { guarantee: "G173" }
    a_member_that_is_cut_off_stops_before_others_start { guarantee: "G173", needs: [CUT] }
    a_member_that_lost_its_session_owns_again_with_larger_tokens { guarantee: "G173", needs: [EXPIRE] }
    the_death_of_the_assignor_stops_no_owner_and_another_goes_on { guarantee: "G174" }
    all_die_and_the_next_ones_go_on { guarantee: "G174" }
    a_shutdown_ends_all_work_and_gives_everything_away { guarantee: "G182" }
    leaving_ends_once_all_work_has_ended { guarantee: "G182" }
    a_join_that_is_dropped_leaves_no_member { guarantee: "G182" }
    a_member_joins_again_after_it_has_left { guarantee: "G182" }
    more_members_than_fit_into_one_step_are_served { guarantee: "G183" }
    a_hundred_thousand_partitions_fit_on_one_member { guarantee: "G183" }
    an_entry_that_an_administrator_deletes_lets_nobody_run_twice { guarantee: "G184", needs: [DELETE] }
    what_an_administrator_takes_away_is_stopped_and_granted_anew { guarantee: "G184", needs: [DELETE] }
    a_member_whose_acknowledgement_was_deleted_still_gets_its_share { guarantee: "G184", needs: [DELETE] }
    what_a_store_forgot_is_stopped_and_assigned_again { guarantee: "G184", needs: [ROLLBACK] }
    anybody_sees_who_owns_what_and_how_often_it_moved { guarantee: "G181" }
    a_key_is_routed_to_the_same_member_by_everybody { guarantee: "G181" }
}

/// The entries of one collection of the partitions.
async fn entries(session: &dyn Session, part: &str) -> Vec<Entry> {
    session.all(&Collection::parse(&["partition", NAME, part]).unwrap()).await
}

async fn the_partitions_of_a_dead_member_have_another_owner_within_its_ttl(cx: Context) {
    let (ledger, a) = (Ledger::new(), cx.node("a").await);
    let _a = work(&ledger, &a, 6);
    let (b, thread) = cx.dying_node("b").await;
    let _b = work(&ledger, &b, 6);
    ledger.until(&cx, ["a", "b"], [3, 3]).await;
    drop(thread);
    ledger.until(&cx, ["a"], [6]).await;
}

async fn a_member_that_is_cut_off_stops_before_others_start(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.mortal_node("b").await);
    let (_a, _b) = (work(&ledger, &a, 6), work(&ledger, &b, 6));
    ledger.until(&cx, ["a", "b"], [3, 3]).await;
    cx.inject(Fault::Cut(name("b"))).await;
    ledger.until(&cx, ["a", "b"], [6, 0]).await;
    cx.inject(Fault::Heal(name("b"))).await;
    ledger.until(&cx, ["a", "b"], [3, 3]).await;
}

async fn a_member_that_lost_its_session_owns_again_with_larger_tokens(cx: Context) {
    let (ledger, a, judge) = (Ledger::new(), cx.node("a").await, cx.session().await);
    let _a = work(&ledger, &a, 3);
    ledger.until(&cx, ["a"], [3]).await;
    let (token, member) = (ledger.token(0), entries(&*judge, "members").await.remove(0));
    cx.inject(Fault::Expire(member.owner().unwrap().clone())).await;
    cx.until("all partitions run again", 30, async || ledger.starts() == 6 && ledger.owners().len() == 3)
        .await;
    assert!(ledger.token(0) > token);
}

async fn the_death_of_the_assignor_stops_no_owner_and_another_goes_on(cx: Context) {
    let ledger = Ledger::new();
    let (a, thread) = cx.dying_node("a").await;
    // The first member becomes the assignor.
    let _a = work(&ledger, &a, 6);
    ledger.until(&cx, ["a"], [6]).await;
    let (b, c) = (cx.node("b").await, cx.node("c").await);
    let (_b, _c) = (work(&ledger, &b, 6), work(&ledger, &c, 6));
    ledger.until(&cx, ["a", "b", "c"], [2, 2, 2]).await;
    let (before, starts) = (ledger.owners(), ledger.starts());
    drop(thread);
    ledger.until(&cx, ["b", "c"], [3, 3]).await;
    let now = ledger.owners();
    assert!(before.iter().all(|(partition, owner)| owner == "a" || now[partition] == *owner));
    assert_eq!(ledger.starts(), starts + 2, "the partitions of the survivors must not restart");
    drop(a);
}

async fn all_die_and_the_next_ones_go_on(cx: Context) {
    let ledger = Ledger::new();
    let (a, thread) = cx.dying_node("a").await;
    let first = work(&ledger, &a, 4);
    ledger.until(&cx, ["a"], [4]).await;
    drop((thread, first));
    let b = cx.node("b").await;
    let _b = work(&ledger, &b, 4);
    ledger.until(&cx, ["b"], [4]).await;
    assert!(partitions(&b, 4).layout().await.unwrap().moves() >= 4);
}

async fn a_shutdown_ends_all_work_and_gives_everything_away(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let (first, _b) = (work(&ledger, &a, 6), work(&ledger, &b, 6));
    ledger.until(&cx, ["a", "b"], [3, 3]).await;
    a.shutdown(Duration::from_secs(5)).await.unwrap();
    cx.within("the run ends", 30, first.ended()).await;
    ledger.until(&cx, ["a", "b"], [0, 6]).await;
}

async fn leaving_ends_once_all_work_has_ended(cx: Context) {
    let (ledger, a, b, judge) = (Ledger::new(), cx.node("a").await, cx.node("b").await, cx.session().await);
    let mut owned = partitions(&a, 2).join().await.unwrap();
    let one = cx.within("a has one partition", 30, owned.next()).await.unwrap();
    let two = cx.within("a has both partitions", 30, owned.next()).await.unwrap();
    let leaving = tokio::spawn(owned.leave());
    cx.within("the partition is revoked", 30, one.revoked()).await;
    let _b = work(&ledger, &b, 2);
    drop(one);
    cx.until("the released partition moves", 30, async || ledger.owners().len() == 1).await;
    assert!(!leaving.is_finished() && two.is_valid());
    drop(two);
    cx.within("the leave returns", 30, leaving).await.unwrap().unwrap();
    ledger.until(&cx, ["b"], [2]).await;
    cx.until("no entry of a remains", 30, async || {
        entries(&*judge, "acks").await.len() == 1 && entries(&*judge, "assigned").await.len() == 1
    })
    .await;
}

async fn a_join_that_is_dropped_leaves_no_member(cx: Context) {
    let (a, judge) = (cx.node("a").await, cx.session().await);
    let no_member_is_left = async || {
        let gone = async || {
            let acks = entries(&*judge, "acks").await;
            entries(&*judge, "members").await.is_empty() && acks.is_empty()
        };
        cx.until("no member is left", 30, gone).await;
    };
    for polls in 0..12 {
        drop(abandon_after(polls, partitions(&a, 2).join()).await);
        no_member_is_left().await;
    }
    // Now each join is the first of its process, which has no state yet. It is dropped as its
    // answer arrives.
    for round in 0..40 {
        let node = cx.node(&format!("n{round}")).await;
        drop(abandon_after(2 + round % 2, partitions(&node, 2).join()).await);
        no_member_is_left().await;
    }
}

async fn a_member_joins_again_after_it_has_left(cx: Context) {
    let (ledger, a) = (Ledger::new(), cx.node("a").await);
    for round in 1..=5 {
        let worker = work(&ledger, &a, 3);
        cx.until("the member runs all partitions", 30, async || ledger.counts(["a"]) == [3]).await;
        assert_eq!(ledger.starts(), 3 * round);
        // A join is refused until the earlier member has begun to leave, so the case waits for the
        // stop.
        worker.stop().await;
        assert_eq!(ledger.owners().len(), 0);
    }
}

async fn more_members_than_fit_into_one_step_are_served(cx: Context) {
    let ledger = Ledger::new();
    let mut nodes = Vec::new();
    for number in 0..110 {
        let node = cx.node(&format!("n{number:03}")).await;
        let worker = work(&ledger, &node, 220);
        nodes.push((node, worker));
    }
    cx.until("each member has its share", 200, async || {
        let owners = ledger.owners();
        let nodes: BTreeSet<&String> = owners.values().collect();
        owners.len() == 220 && nodes.len() == 110
    })
    .await;
}

async fn a_hundred_thousand_partitions_fit_on_one_member(cx: Context) {
    let (a, judge) = (cx.node("a").await, cx.session().await);
    let owned = partitions(&a, 100_000).join().await.unwrap();
    cx.until("the partitions are assigned", 100, async || entries(&*judge, "assigned").await.len() == 1)
        .await;
    let bytes = entries(&*judge, "assigned").await[0].value().len();
    assert!(bytes <= 1_024, "the assignment takes {bytes} bytes");
    let layout = partitions(&a, 100_000).layout().await.unwrap();
    assert_eq!(layout.counts()["a"], 100_000);
    drop(owned);
}

async fn an_entry_that_an_administrator_deletes_lets_nobody_run_twice(cx: Context) {
    let (ledger, a, b, judge) = (Ledger::new(), cx.node("a").await, cx.node("b").await, cx.session().await);
    let (_a, _b) = (work(&ledger, &a, 4), work(&ledger, &b, 4));
    for part in ["members", "acks"] {
        ledger.until(&cx, ["a", "b"], [2, 2]).await;
        let mut found = entries(&*judge, part).await;
        // The oldest acknowledgement may vanish at any moment, together with the deleted member.
        let entry = if part == "acks" { found.pop().unwrap() } else { found.remove(0) };
        cx.inject(Fault::Delete(cx.namespace().clone(), entry.key().clone())).await;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    // A member whose entry was deleted joins again. A member whose acknowledgement was deleted
    // writes it again when it is asked for it.
    drop(_b);
    ledger.until(&cx, ["a"], [4]).await;
    let known: Vec<_> = entries(&*judge, "acks").await.iter().map(|ack| ack.key().clone()).collect();
    let c = cx.node("c").await;
    let mut owned = partitions(&c, 4).join().await.unwrap();
    let held = cx.within("c has a partition", 30, owned.next()).await.unwrap();
    let acks = entries(&*judge, "acks").await;
    let ack = acks.iter().find(|ack| !known.contains(ack.key())).unwrap();
    // The member leaves before it notices the deletion, and keeps running its partition for a
    // while.
    cx.inject(Fault::Delete(cx.namespace().clone(), ack.key().clone())).await;
    drop(owned);
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert!(held.is_valid(), "the partition is lost while it drains: {held:?}");
    assert!(!ledger.owners().contains_key(&held.id()), "{held:?} runs twice: {:?}", ledger.owners());
    drop(held);
    ledger.until(&cx, ["a"], [4]).await;
}

async fn what_an_administrator_takes_away_is_stopped_and_granted_anew(cx: Context) {
    let (ledger, a, b, judge) = (Ledger::new(), cx.node("a").await, cx.node("b").await, cx.session().await);
    let (_a, _b) = (work(&ledger, &a, 4), work(&ledger, &b, 4));
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
    let starts = ledger.starts();
    let record = entries(&*judge, "assigned").await.remove(0);
    cx.inject(Fault::Delete(cx.namespace().clone(), record.key().clone())).await;
    cx.until("the partitions run again", 30, async || ledger.starts() >= starts + 2).await;
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
}

async fn a_member_whose_acknowledgement_was_deleted_still_gets_its_share(cx: Context) {
    let (ledger, a, b, judge) = (Ledger::new(), cx.node("a").await, cx.node("b").await, cx.session().await);
    let first = work(&ledger, &a, 1);
    ledger.until(&cx, ["a"], [1]).await;
    let _b = work(&ledger, &b, 1);
    cx.until("b is a member", 30, async || entries(&*judge, "acks").await.len() == 2).await;
    for ack in entries(&*judge, "acks").await {
        cx.inject(Fault::Delete(cx.namespace().clone(), ack.key().clone())).await;
    }
    cx.until("the deleted entries are back", 30, async || entries(&*judge, "acks").await.len() == 2).await;
    drop(first);
    ledger.until(&cx, ["a", "b"], [0, 1]).await;
}

async fn what_a_store_forgot_is_stopped_and_assigned_again(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let _a = work(&ledger, &a, 4);
    ledger.until(&cx, ["a"], [4]).await;
    cx.inject(Fault::Record).await;
    let _b = work(&ledger, &b, 4);
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
    let before: Vec<u64> = (0..4).map(|partition| ledger.token(partition)).collect();
    cx.inject(Fault::Forget(Duration::from_millis(100))).await;
    cx.until("the partitions are shared again", 60, async || {
        let moved = (0..4).filter(|partition| ledger.token(*partition) > before[*partition as usize]).count();
        ledger.counts(["a", "b"]) == [2, 2] && moved >= 2
    })
    .await;
}

async fn anybody_sees_who_owns_what_and_how_often_it_moved(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let observer = cx.builder("watcher").observer().connect().await.unwrap();
    let mut layouts = partitions(&observer, 4).layouts();
    let empty = cx.within("the empty layout arrives", 30, layouts.next()).await.unwrap();
    assert_eq!((empty.partitions(), empty.owner_of(0)), (0, None));
    let _a = Worker::start(&ledger, &a, partitions(&a, 4).profile(Profile::new().address("10.0.0.1:1")));
    let mut number = empty.number();
    let mut until = async |wanted: &dyn Fn(&Layout) -> bool| loop {
        let layout = cx.within("the next layout arrives", 30, layouts.next()).await.unwrap();
        assert!(layout.number() > number);
        number = layout.number();
        if wanted(&layout) {
            return layout;
        }
    };
    let first = until(&|layout| layout.counts().get("a") == Some(&4)).await;
    let owner = first.owner_of(3).unwrap();
    assert_eq!((owner.node.as_str(), owner.address.as_deref()), ("a", Some("10.0.0.1:1")));
    assert_eq!((first.moves(), first.partitions(), first.owner_of(4)), (0, 4, None));
    let _b = work(&ledger, &b, 4);
    let second = until(&|layout| layout.counts().get("b") == Some(&2)).await;
    assert_eq!((second.moves(), second.unowned()), (2, vec![]));
    let asked = partitions(&observer, 4).owner_of(0).await.unwrap().unwrap();
    cx.until("the reported owner runs it", 30, async || ledger.owners().get(&0) == Some(&asked.node)).await;
}

async fn a_key_is_routed_to_the_same_member_by_everybody(cx: Context) {
    let (ledger, a, b, c) = (Ledger::new(), cx.node("a").await, cx.node("b").await, cx.node("c").await);
    let observer = cx.builder("watcher").observer().connect().await.unwrap();
    let here = partitions(&observer, 4);
    assert!(here.route(b"key").await.unwrap().is_none());
    let (_a, _b, last) = (work(&ledger, &a, 4), work(&ledger, &b, 4), work(&ledger, &c, 4));
    here.group().wait_for(3).await.unwrap();
    let there = partitions(&a, 4);
    there.group().wait_for(3).await.unwrap();
    let mut routes = Vec::new();
    for key in 0..100_u32 {
        let one = here.route(&key.to_be_bytes()).await.unwrap().unwrap().node;
        let other = there.route(&key.to_be_bytes()).await.unwrap().unwrap().node;
        assert_eq!(one, other);
        routes.push(one);
    }
    assert!(["a", "b", "c"].iter().all(|node| routes.iter().filter(|route| route == node).count() > 10));
    drop(last);
    here.group().wait_until(|view| view.len() == 2).await.unwrap();
    for (key, before) in (0..100_u32).zip(routes) {
        let now = here.route(&key.to_be_bytes()).await.unwrap().unwrap().node;
        assert!(now == before || before == "c", "only the keys of the member that left must move");
    }
}
