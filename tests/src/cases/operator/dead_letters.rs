//! The attempts at an item, and the calls that find, redrive and delete dead letters.

use std::time::Duration;

use ha_core::spi::{Collection, Txn};
use ha_core::work_set::{AttemptEnd, Claim, DeadLetterFilter, Item, Retry, Status, WorkSet};
use ha_core::{Coordinator, ErrorKind};

use crate::cases::common::{COMMITS, script_commits};
use crate::faults::CommitFault;
use crate::fixtures::{Context, HOUR, WallClock, name, session_of};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "dead_letters";
    an_item_has_the_time_the_worker_and_the_reason_of_five_attempts { guarantee: "G337" }
    the_death_of_a_worker_is_an_attempt { guarantee: "G337" }
    a_filter_finds_by_reason_and_age_and_pages_from_the_newest { guarantee: "G338" }
    only_chosen_dead_letters_are_redriven_or_deleted { guarantee: "G338" }
    a_late_deletion_spares_an_item_that_was_redriven { guarantee: "G338", needs: [COMMITS] }
}

fn work(node: &Coordinator) -> WorkSet<u8> {
    node.work_set("w").unwrap()
}

async fn claim(work: &WorkSet<u8>) -> Claim<u8> {
    work.next(1).await.unwrap().remove(0)
}

async fn bury(work: &WorkSet<u8>, id: &str, reason: &str) {
    assert!(work.add(id, &0).await.unwrap().is_new());
    assert!(claim(work).await.bury(reason).await.unwrap().is_applied());
}

async fn found(reader: &Coordinator, filter: DeadLetterFilter) -> Vec<String> {
    let letters = reader.inspect().dead_letters("w", &filter, None, 99).await.unwrap().found;
    assert_eq!((letters.matching, letters.next), (letters.items.len() as u64, None));
    letters.items.into_iter().map(|item| item.id).collect()
}

async fn status(work: &WorkSet<u8>, id: &str) -> Option<Status> {
    work.get(id).await.unwrap().map(|item| item.status())
}

async fn an_item_has_the_time_the_worker_and_the_reason_of_five_attempts(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (a, b, start) = (clock.node(&cx, "a").await, clock.node(&cx, "b").await, clock.millis());
    let eager = |node| work(node).retry(Retry::default().max_failures(9).backoff(Duration::ZERO));
    assert!(work(&a).add("item", &0).await.unwrap().is_new());
    // The last reason looks like the stored form of a history.
    let reason = "busy\u{1e}[{";
    for reason in ["error 1", "error 2", "error 3", reason] {
        assert!(claim(&eager(&a)).await.fail(reason).await.unwrap().is_applied());
        clock.advance(HOUR);
    }
    assert!(claim(&eager(&b)).await.retry_after(Duration::ZERO, "later").await.unwrap().is_applied());
    let open = work(&a).get("item").await.unwrap().unwrap();
    assert_eq!((open.reason(), open.history().len()), (reason, 5));
    assert_eq!((open.history()[0].end, &*open.history()[0].reason), (AttemptEnd::Postponed, "later"));
    clock.advance(HOUR);
    assert!(claim(&eager(&b)).await.bury("hopeless").await.unwrap().is_applied());

    let history = work(&cx.operator().await).get("item").await.unwrap().unwrap().history();
    let found = history.iter().map(|it| {
        (it.number, (it.time.as_millis() - start) / 3_600_000, it.node.as_deref(), it.end, &*it.reason)
    });
    let expected = [
        (6, 5, Some("b"), AttemptEnd::Failed, "hopeless"),
        (4, 3, Some("a"), AttemptEnd::Failed, reason),
        (3, 2, Some("a"), AttemptEnd::Failed, "error 3"),
        (2, 1, Some("a"), AttemptEnd::Failed, "error 2"),
        (1, 0, Some("a"), AttemptEnd::Failed, "error 1"),
    ];
    assert_eq!(Vec::from_iter(found), expected);
}

async fn the_death_of_a_worker_is_an_attempt(cx: Context) {
    let (rescuer, (doomed, thread)) = (cx.node("rescuer").await, cx.dying_node("doomed").await);
    assert!(work(&rescuer).add("item", &0).await.unwrap().is_new());
    let (_abandoned, session) = (claim(&work(&doomed)).await, session_of(&cx, "doomed").await);
    thread.stop();
    let _again = cx.within("the item is rescued", 20, claim(&work(&rescuer))).await;
    let [attempt] = &work(&rescuer).get("item").await.unwrap().unwrap().history()[..] else { panic!() };
    assert_eq!((attempt.number, attempt.end, &attempt.session), (1, AttemptEnd::Abandoned, &session));
}

async fn a_filter_finds_by_reason_and_age_and_pages_from_the_newest(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (node, all) = (clock.node(&cx, "node").await, DeadLetterFilter::new);
    // An earlier release stores only the reason in the list of dead letters.
    bury(&work(&node), "old", "timeout after 1s").await;
    let (session, list) = (cx.session().await, Collection::parse(&["work", "w", "dead"]).unwrap());
    let stamp = session.read(&list.key(name("old"))).await.unwrap().stamp().clone();
    assert!(session.commit(Txn::new().update(stamp, "timeout after 1s")).await.unwrap().is_committed());
    for (id, reason) in [("c", "no such user"), ("a", "timeout after 5s"), ("b", "Read TIMEOUT")] {
        clock.advance(HOUR);
        bury(&work(&node), id, reason).await;
    }
    assert_eq!(found(&node, all()).await, ["b", "a", "c", "old"]);
    assert_eq!(found(&node, all().reason("timeout*")).await, ["a", "old"]);
    assert_eq!(found(&node, all().reason_contains("Timeout")).await, ["b", "a", "old"]);
    assert_eq!(found(&node, all().older_than(HOUR * 2)).await, ["c", "old"]);
    assert_eq!(found(&node, all().newer_than(HOUR * 3).reason_contains("timeout")).await, ["b", "a"]);
    assert_eq!(found(&node, all().ids(["c", "absent"])).await, ["c"]);

    let page = async |after: Option<&str>| node.inspect().dead_letters("w", &all(), after, 3).await;
    let first = page(None).await.unwrap().found;
    bury(&work(&node), "meanwhile", "").await;
    let second = page(first.next.as_deref()).await.unwrap().found;
    assert_eq!((first.matching, first.items.len(), second.next), (4, 3, None));
    assert_eq!(Vec::from_iter(second.items.iter().map(|item| &*item.id)), ["old"]);
    refused(page(Some("c")).await, ErrorKind::InvalidInput);
}

async fn only_chosen_dead_letters_are_redriven_or_deleted(cx: Context) {
    let (node, all) = (cx.node("node").await, DeadLetterFilter::new);
    let work = work(&node);
    for (id, reason) in [("a", "timeout"), ("b", "timeout"), ("c", "bad input"), ("d", "bad input")] {
        bury(&work, id, reason).await;
    }
    work.add_all([Item::new("waiting", 0).after(HOUR)]).await.unwrap();
    let observer = cx.operator().await.work_set::<u8>("w").unwrap();
    refused(observer.remove_dead_letters(&all()).await, ErrorKind::Unsupported);
    assert_eq!(work.remove_dead_letters(&all().ids([""; 0])).await.unwrap(), 0);
    assert_eq!(work.redrive_dead_letters(&all().reason("timeout")).await.unwrap(), 2);
    assert_eq!(work.remove_dead_letters(&all().ids(["a", "c", "waiting", "absent"])).await.unwrap(), 1);
    assert_eq!(work.remove_dead_letters(&all().ids(["d"]).reason("timeout")).await.unwrap(), 0);
    assert_eq!((status(&work, "a").await, status(&work, "c").await), (Some(Status::Ready), None));
    assert_eq!(found(&node, all()).await, ["d"]);
    assert_eq!(work.remove_dead_letters(&all()).await.unwrap(), 1);
    let stats = work.stats().await.unwrap();
    assert_eq!((stats.ready, stats.dead), (3, 0));
}

async fn a_late_deletion_spares_an_item_that_was_redriven(cx: Context) {
    let nodes = [cx.node("slow").await, cx.node("quick").await];
    let [slow, quick] = nodes.each_ref().map(work);
    bury(&slow, "item", "timeout").await;
    // The commit that reads the item passes, and the one that deletes it is late.
    script_commits(&cx, "slow", &[CommitFault::Pass, CommitFault::Delay(cx.ttl())]).await;
    let redrive = async {
        tokio::time::sleep(cx.ttl() / 3).await;
        quick.redrive_dead_letters(&DeadLetterFilter::new()).await.unwrap()
    };
    let all = DeadLetterFilter::new();
    let (_, redriven) = tokio::join!(slow.remove_dead_letters(&all), redrive);
    assert_eq!(status(&quick, "item").await, (redriven == 1).then_some(Status::Ready));
}
