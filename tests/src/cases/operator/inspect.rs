//! `inspect` shows what exists and who holds it. Also fences as text, and following a document.

use std::time::{Duration, SystemTime};

use ha_core::election::Predecessor;
use ha_core::group::Profile;
use ha_core::inspect::{Inspector, ItemState, Kind, LockKind, QueueEntry, Role, Share};
use ha_core::spi::{Txn, WatchEvent};
use ha_core::steer::Answer;
use ha_core::store::Written;
use ha_core::work_set::Item;
use ha_core::{ErrorKind, Fence};

use crate::cases::common::{COLLECTIONS, ENDS_SESSIONS};
use crate::fixtures::{Context, Counting, queued, session_of, stand};
use crate::verbs::refused;

crate::case::cases! {
    "inspect";
    an_observer_finds_everything_and_all_that_a_node_has { guarantee: "G220", needs: [COLLECTIONS] }
    an_unknown_name_is_not_there { guarantee: "G220", needs: [COLLECTIONS] }
    a_lock_shows_holders_and_waiters_in_their_order_for_two_requests { guarantee: "G221" }
    an_observer_hears_when_a_watched_lock_is_taken { guarantee: "G221" }
    a_note_is_that_of_the_holder_also_after_a_cancelled_call_and_a_downgrade { guarantee: "G221" }
    an_election_shows_candidates_in_their_order_and_how_the_last_term_ended { guarantee: "G221" }
    partitions_show_what_is_assigned_and_what_is_being_given_up { guarantee: "G221" }
    items_are_shown_by_state_with_worker_attempt_and_due_time { guarantee: "G221", needs: [COLLECTIONS] }
    a_registry_shows_the_entries_of_each_node { guarantee: "G220" }
    a_rate_limit_shows_its_uses_until_it_is_reset { guarantee: "G220" }
    a_shutdown_names_what_it_waits_for { guarantee: "G222" }
    a_fence_as_text_guards_the_writes_of_another_process { guarantee: "G223" }
    a_followed_document_yields_values_and_no_outage { guarantee: "G224", needs: [ENDS_SESSIONS] }
}

async fn names(inspector: &Inspector, kind: Kind) -> Vec<String> {
    let (mut pages, mut names) = (inspector.names(kind), Vec::new());
    while let Some(page) = pages.next().await.unwrap() {
        names.extend(page.found);
    }
    names
}

fn shares(places: &[QueueEntry]) -> Vec<(&str, Share)> {
    places.iter().map(|place| (place.holder.node.as_str(), place.share.clone())).collect()
}

async fn an_observer_finds_everything_and_all_that_a_node_has(cx: Context) {
    let (a, operator) = (cx.node("a").await, cx.operator().await);
    let leading = a.election("election").unwrap().campaign().await.unwrap();
    let guard = a.mutex("lock").unwrap().acquire().await.unwrap();
    let _member = a.group("group").unwrap().join(Profile::new()).await.unwrap();
    let mut owner = a.partitions("partitions", 1).unwrap().join().await.unwrap();
    let _owned = owner.next().await.unwrap();
    let work = a.work_set::<u8>("work-set").unwrap();
    assert!(work.add("item", &1).await.unwrap().is_new());
    let _claims = work.next(1).await.unwrap();
    let slots = a.slots("slots", 2).unwrap().note("north").unwrap();
    let slot = slots.acquire().await.unwrap();
    a.registry("registry").unwrap().publish("key", "value").await.unwrap();
    a.rate_limit("rate-limit", "1/1h".parse().unwrap()).unwrap().acquire().await.unwrap();
    assert_ne!(
        a.store().collection("collection").unwrap().create("entry", "text").await.unwrap(),
        Written::Conflict
    );

    let inspector = operator.inspect();
    for kind in Kind::ALL.iter().filter(|kind| ![Kind::Node, Kind::Job].contains(kind)) {
        assert_eq!(names(&inspector, *kind).await, [kind.to_string()]);
        assert!(inspector.report(*kind, &kind.to_string()).await.unwrap().found.is_some(), "{kind}");
    }
    assert_eq!(names(&inspector, Kind::Node).await, ["a"]);
    let node = inspector.node("a").await.unwrap().found.unwrap();
    assert_eq!(Vec::from_iter(inspector.process("a").await.unwrap().found), node.processes);
    let roles: Vec<Role> = node.holdings.into_iter().map(|holding| holding.role).collect();
    let member = || Role::Member { available: true };
    let expected = [
        Role::Holds(leading.token()),
        Role::Holds(guard.token()),
        member(),
        member(),
        Role::Assigns,
        Role::Owns(vec![0]),
        Role::Claims("item".into()),
        Role::Slot(0, slot.token()),
        Role::Publishes(vec!["key".into()]),
    ];
    assert_eq!(roles, expected);
    let entries = inspector.collection("collection", None, 10).await.unwrap().found.items;
    assert_eq!((entries[0].name.as_str(), entries[0].text.as_deref()), ("entry", Some("text")));
    let holder = slots.holder(0).await.unwrap().unwrap();
    assert_eq!((holder.node.as_str(), holder.note.as_deref()), ("a", Some("north")));
    assert_eq!(slots.holder(1).await.unwrap(), None);
}

async fn an_unknown_name_is_not_there(cx: Context) {
    let operator = cx.operator().await;
    let inspector = operator.inspect();
    assert_eq!(inspector.election("x").await.unwrap().found, None);
    assert_eq!(inspector.lock("x").await.unwrap().found, None);
    assert_eq!(inspector.group("x").await.unwrap().found, None);
    assert_eq!(inspector.partitions("x").await.unwrap().found, None);
    assert_eq!(inspector.work_set("x").await.unwrap().found, None);
    assert_eq!(inspector.slots("x").await.unwrap().found, None);
    assert_eq!(inspector.job("x").await.unwrap().found, None);
    assert_eq!(inspector.registry("x").await.unwrap().found, None);
    assert_eq!(inspector.rate_limit("x").await.unwrap().found, None);
    assert_eq!(inspector.node("x").await.unwrap().found, None);
    assert_eq!(inspector.process("x").await.unwrap().found, None);
    for kind in Kind::ALL {
        assert_eq!(inspector.report(*kind, "x").await.unwrap().found, None, "{kind}");
    }
    refused(inspector.lock("").await, ErrorKind::InvalidInput);
}

async fn a_registry_shows_the_entries_of_each_node(cx: Context) {
    let a = cx.node("a").await;
    let b = cx.node("b").await;
    let operator = cx.operator().await;
    let inspector = operator.inspect();
    let of_b = b.registry("services").unwrap();
    of_b.publish("api", &b"\xff"[..]).await.unwrap();
    a.registry("services").unwrap().publish_all([("web", "port 80"), ("api", "port 81")]).await.unwrap();
    let found = inspector.registry("services").await.unwrap().found.unwrap();
    let expected = serde_json::json!({ "publishers": [
        { "node": "a", "entries": [
            { "key": "api", "bytes": 7, "text": "port 81" },
            { "key": "web", "bytes": 7, "text": "port 80" },
        ] },
        { "node": "b", "entries": [{ "key": "api", "bytes": 1, "text": null }] },
    ] });
    assert_eq!(serde_json::to_value(found).unwrap(), expected);
    of_b.withdraw("api").await.unwrap();
    assert_eq!(inspector.registry("services").await.unwrap().found.unwrap().publishers.len(), 1);
}

async fn a_rate_limit_shows_its_uses_until_it_is_reset(cx: Context) {
    let node = cx.node("a").await;
    let operator = cx.operator().await;
    let inspector = operator.inspect();
    let limit = node.rate_limit("mails", "10/1h".parse().unwrap()).unwrap();
    limit.acquire_many(3).await.unwrap();
    limit.acquire().await.unwrap();
    let found = inspector.rate_limit("mails").await.unwrap().found.unwrap();
    assert_eq!((found.uses, found.window_ms), (4, Some(3_600_000)));
    limit.reset().await.unwrap();
    assert_eq!(inspector.rate_limit("mails").await.unwrap().found, None);
}

async fn a_lock_shows_holders_and_waiters_in_their_order_for_two_requests(cx: Context) {
    let (judge, mut calls) = (cx.session().await, Vec::new());
    for (node, weight) in [("d", 1), ("c", 1), ("b", 2), ("a", 1)] {
        let node = cx.node(node).await;
        let permits = node.semaphore("s", 3).unwrap().note(&format!("by {}", node.node())).unwrap();
        calls.push(tokio::spawn(async move { (permits.acquire_many(weight).await.unwrap(), node) }));
        queued(&cx, &*judge, "s", calls.len()).await;
    }
    let (backend, counts) = Counting::wrap(cx.connect_as("operator"));
    let operator = cx.builder_on(backend, "operator").observer().connect().await.unwrap();
    let before = counts.others();
    let report = operator.inspect().lock("s").await.unwrap();
    assert_eq!(counts.others() - before, 3);

    let lock = report.found.as_ref().unwrap();
    assert_eq!(lock.kind, LockKind::Semaphore(3));
    assert_eq!(shares(&lock.holders), [("d", Share::Permits(1)), ("c", Share::Permits(1))]);
    assert_eq!(shares(&lock.waiters), [("b", Share::Permits(2)), ("a", Share::Permits(1))]);
    assert!(report.as_of.time.saturating_since(lock.holders[0].holder.since.unwrap()) < cx.ttl() * 100);
    let json = serde_json::to_value(&report).unwrap();
    assert_eq!(json["format"], 1);
    assert_eq!(json["found"]["waiters"][0]["note"], "by b");
    assert_eq!(json["found"]["holders"][0]["token"], calls.remove(0).await.unwrap().0.token().as_u64());
}

async fn an_observer_hears_when_a_watched_lock_is_taken(cx: Context) {
    let (a, operator) = (cx.node("a").await, cx.operator().await);
    let mut watch = operator.inspect().watch_lock("l").unwrap();
    let snapshot = async { while !matches!(watch.next().await.unwrap(), WatchEvent::Snapshot { .. }) {} };
    cx.within("a snapshot arrives", 20, snapshot).await;
    let _held = a.mutex("l").unwrap().acquire().await.unwrap();
    assert!(cx.within("the watch yields", 20, watch.next()).await.is_some());
    refused(operator.inspect().watch_lock(""), ErrorKind::InvalidInput);
}

async fn a_note_is_that_of_the_holder_also_after_a_cancelled_call_and_a_downgrade(cx: Context) {
    let (a, judge) = (cx.node("a").await, cx.session().await);
    let lock = |note| a.rw_lock("l").unwrap().note(note).unwrap();
    let first = lock("first").write().await.unwrap();
    let (second, third) = (lock("second"), lock("third"));
    let second = tokio::spawn(async move { second.write().await });
    queued(&cx, &*judge, "l", 2).await;
    let give_way = async {
        second.abort();
        assert!(second.await.is_err());
        drop(first);
    };
    let (third, ()) = tokio::join!(biased; third.write(), give_way);
    let _readers = (third.unwrap().downgrade().await.unwrap(), lock("").read().await.unwrap());
    let holders = a.inspect().lock("l").await.unwrap().found.unwrap().holders;
    assert_eq!(shares(&holders), [("a", Share::Read), ("a", Share::Read)]);
    assert_eq!([holders[0].holder.note.as_deref(), holders[1].holder.note.as_deref()], [Some("third"), None]);
    refused(a.mutex("m").unwrap().note(&"x".repeat(1_025)), ErrorKind::TooLarge);
}

async fn an_election_shows_candidates_in_their_order_and_how_the_last_term_ended(cx: Context) {
    let (a, b, c) = (cx.node("a").await, cx.node("b").await, cx.node("c").await);
    b.election("e").unwrap().campaign().await.unwrap().resign().await.unwrap();
    let leading = a.election("e").unwrap().priority(9).note("v2").unwrap().campaign().await.unwrap();
    let _b = stand(&cx, &b, b.election("e").unwrap()).await;
    let _c = stand(&cx, &c, c.election("e").unwrap().priority(5)).await;
    let info = c.inspect().election("e").await.unwrap().found.unwrap();
    let leader = info.leader.unwrap();
    assert_eq!(
        (leader.node.as_str(), leader.token, leader.note.as_deref()),
        ("a", leading.token(), Some("v2"))
    );
    assert_eq!(info.candidates.iter().map(|it| it.node.as_str()).collect::<Vec<_>>(), ["c", "b"]);
    assert_eq!(info.last_term, Some(Predecessor::Released { node: "b".into() }));
}

async fn partitions_show_what_is_assigned_and_what_is_being_given_up(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let mut owner = a.partitions("p", 2).unwrap().join().await.unwrap();
    let (one, two) = (owner.next().await.unwrap(), owner.next().await.unwrap());
    let _b = b.partitions("p", 2).unwrap().join().await.unwrap();
    let (going, staying) =
        tokio::select! { biased; () = one.revoked() => (&one, &two), () = two.revoked() => (&two, &one) };
    let info = a.inspect().partitions("p").await.unwrap().found.unwrap();
    assert_eq!((info.count, info.assignor.unwrap().node.as_str(), info.members.len()), (2, "a", 2));
    assert_eq!(info.owners[0].assigned, [(staying.id(), staying.grant().token())]);
    assert_eq!((&info.owners[0].revoking, info.unassigned.len()), (&vec![going.id()], 0));
}

async fn items_are_shown_by_state_with_worker_attempt_and_due_time(cx: Context) {
    let a = cx.node("a").await;
    let work = a.work_set::<u8>("w").unwrap();
    work.add_all(["claimed-1", "claimed-2", "dead", "done"].map(|id| Item::new(id, 0))).await.unwrap();
    let mut claims = work.next(4).await.unwrap();
    assert!(claims.pop().unwrap().complete(&()).await.unwrap().is_applied());
    assert!(claims.pop().unwrap().bury("hopeless").await.unwrap().is_applied());
    assert!(claims.pop().unwrap().release().await.unwrap().is_applied());
    let again = work.next(1).await.unwrap().remove(0);
    let due = SystemTime::UNIX_EPOCH + Duration::from_secs(1 << 33);
    work.add_all([Item::new("ready", 0), Item::new("delayed", 0).not_before(due)]).await.unwrap();

    let mut found = Vec::new();
    for state in [ItemState::Ready, ItemState::Delayed, ItemState::Claimed, ItemState::Done, ItemState::Dead]
    {
        let mut after = None;
        loop {
            let page = a.inspect().items("w", Some(state), after.as_deref(), 1).await.unwrap().found;
            found.extend(page.items);
            let Some(next) = page.next else { break };
            after = Some(next);
        }
    }
    let ids: Vec<&str> = found.iter().map(|item| item.id.as_str()).collect();
    assert_eq!(ids, ["ready", "delayed", "claimed-1", "claimed-2", "done", "dead"]);
    assert_eq!(found[1].due.map(SystemTime::from), Some(due));
    assert_eq!((found[3].token, found[3].attempts), (Some(again.token()), again.attempt()));
    assert_eq!(found[3].worker.as_ref().unwrap().node.as_deref(), Some("a"));
    assert_eq!(found[5].reason.as_deref(), Some("hopeless"));
    assert_eq!(a.inspect().work_set("w").await.unwrap().found.unwrap().counts, work.stats().await.unwrap());
}

async fn a_shutdown_names_what_it_waits_for(cx: Context) {
    let a = cx.node("a").await;
    let (_idle, guard) = (a.mutex("idle").unwrap(), a.mutex("deploy").unwrap().acquire().await.unwrap());
    assert_eq!(a.unreleased(), ["mutex \"deploy\""]);
    let left = guard.valid_until().unwrap().saturating_since(a.runtime().now());
    assert!(!left.is_zero() && left < a.granted_ttl().unwrap());
    let error = refused(a.shutdown(Duration::ZERO).await, ErrorKind::Timeout);
    assert!(error.to_string().contains("(mutex \"deploy\")"), "{error}");
    assert_eq!((guard.valid_until(), guard.reserved_until()), (None, None));
}

async fn a_fence_as_text_guards_the_writes_of_another_process(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let entries = b.store().collection("c").unwrap();
    let leading = a.election("e").unwrap().campaign().await.unwrap();
    let guard = a.mutex("m").unwrap().acquire().await.unwrap();
    let fence: Fence = guard.to_fence().and(leading.to_fence()).to_string().parse().unwrap();
    let write = |name| fence.guard(Txn::new().create(entries.key(name).unwrap(), ""));
    assert!(b.store().commit(write("early")).await.unwrap().is_committed());
    leading.resign().await.unwrap();
    let _next_term = a.election("e").unwrap().campaign().await.unwrap();
    assert!(!b.store().commit(write("late")).await.unwrap().is_committed());
}

async fn a_followed_document_yields_values_and_no_outage(cx: Context) {
    let (a, b) = (cx.mortal_node("a").await, cx.node("b").await);
    let entries = b.store().collection("c").unwrap();
    let mut values = a.store().documents::<u8>("c").unwrap().follow("d").unwrap();
    assert_eq!(values.next().await.unwrap().unwrap(), None);
    assert_ne!(entries.create("d", "rubbish").await.unwrap(), Written::Conflict);
    refused(values.next().await.unwrap(), ErrorKind::Corrupt);
    assert_eq!(b.steer().end_dead_node("a", &session_of(&cx, "a").await).await.unwrap(), Answer::Done);
    cx.not_within("the next value after a mere change of session", cx.ttl(), values.next()).await;
    assert_ne!(
        entries.update(entries.get("d").await.unwrap().unwrap().stamp(), "7").await.unwrap(),
        Written::Conflict
    );
    assert_eq!(values.next().await.unwrap().unwrap(), Some(7));
}
