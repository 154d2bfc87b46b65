//! The backlog of a work-set and the gauges of a namespace, as an observer reads them.

use std::time::Duration;

use ha_core::inspect::Backlog;
use ha_core::steer::Answer;
use ha_core::work_set::{Item, WorkSet};
use ha_core::{Coordinator, Timestamp};

use crate::cases::common::COLLECTIONS;
use crate::fixtures::{Context, Counting, DAY, HOUR, WallClock};

crate::case::cases! {
    "backlog";
    ready_items_are_counted_apart_from_delayed_ones_without_a_worker { guarantee: "G295" }
    the_oldest_item_is_found_behind_more_urgent_ones { guarantee: "G295" }
    a_long_backlog_costs_few_requests_and_says_what_is_uncounted { guarantee: "G296" }
    the_gauges_have_each_work_set_and_job_after_all_nodes_have_gone { guarantee: "G297", needs: [COLLECTIONS] }
}

async fn backlog(node: &Coordinator) -> Backlog {
    node.inspect().backlog("w").await.unwrap().found.unwrap()
}

/// The items that are ready, delayed and uncounted.
fn waiting(backlog: Backlog) -> [u64; 3] {
    [backlog.ready, backlog.delayed, backlog.uncounted]
}

async fn add(work: &WorkSet<u8>, item: Item<u8>) {
    assert!(work.add_all([item]).await.unwrap()[0].is_new());
}

async fn ready_items_are_counted_apart_from_delayed_ones_without_a_worker(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (a, reader) = (clock.node(&cx, "a").await, clock.node(&cx, "reader").await);
    assert_eq!(reader.inspect().backlog("w").await.unwrap().found, None);
    let work = a.work_set::<u8>("w").unwrap();
    work.set_dead_retention(Some(DAY * 7)).await.unwrap();
    assert_eq!(waiting(backlog(&reader).await), [0, 0, 0], "a setting makes a work-set");
    work.add_all(["claimed", "dead", "done", "failed"].map(|id| Item::new(id, 0))).await.unwrap();
    let mut claims = work.next(4).await.unwrap();
    assert!(claims.pop().unwrap().fail("not now").await.unwrap().is_applied());
    assert!(claims.pop().unwrap().complete(&()).await.unwrap().is_applied());
    assert!(claims.pop().unwrap().bury("hopeless").await.unwrap().is_applied());
    work.add_all(["tomorrow-1", "tomorrow-2"].map(|id| Item::new(id, 0).after(DAY))).await.unwrap();
    let found = backlog(&reader).await;
    assert_eq!((waiting(found), found.claimed, found.dead, found.since), ([0, 3, 0], 1, 1, None));
    assert_eq!(found.workers, 1);

    assert!(claims.pop().unwrap().complete(&()).await.unwrap().is_applied());
    a.shutdown(cx.ttl() * 10).await.unwrap();
    let retry = reader.work_set::<u8>("w").unwrap().get("failed").await.unwrap().unwrap().due();
    clock.advance(DAY - Duration::from_millis(1));
    let found = backlog(&reader).await;
    assert_eq!((waiting(found), found.claimed, found.workers, found.since), ([1, 2, 0], 0, 0, retry));
    clock.advance(Duration::from_millis(1));
    assert_eq!(waiting(backlog(&reader).await), [3, 0, 0]);
}

async fn the_oldest_item_is_found_behind_more_urgent_ones(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let a = clock.node(&cx, "a").await;
    let (work, start) = (a.work_set::<u8>("w").unwrap(), clock.millis());
    add(&work, Item::new("oldest", 0).priority(-3)).await;
    clock.advance(HOUR);
    add(&work, Item::new("least urgent", 0).priority(i8::MIN)).await;
    // Each addition is a list, so these fill more than a page for each priority.
    for number in 0..20 {
        add(&work, Item::new(format!("urgent-{number}"), 0).priority([i8::MAX, 0][number % 2])).await;
    }
    assert_eq!(backlog(&a).await.since, Some(Timestamp::from_millis(start)));
    assert_eq!(backlog(&a).await.workers, 0, "a process that only adds is no worker");
    assert_eq!(work.remove(["oldest"]).await.unwrap(), [true]);
    assert_eq!(backlog(&a).await.since, Some(Timestamp::from_millis(clock.millis())));
}

async fn a_long_backlog_costs_few_requests_and_says_what_is_uncounted(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let a = clock.node(&cx, "a").await;
    let (backend, counts) = Counting::wrap(cx.connect_as("reader"));
    let reader = cx.builder_on(backend, "reader").runtime(clock.clone()).observer().connect().await.unwrap();
    // Each item has its own time, and so its own list.
    let item = |number: u32| Item::new(number.to_string(), 0).after(HOUR * number);
    a.work_set::<u8>("w").unwrap().add_all((1..=2_010).map(item)).await.unwrap();
    for (hours, expected) in [(300, [300, 1_710, 0]), (704, [1_000, 1_000, 10]), (700, [1_704, 306, 0])] {
        clock.advance(HOUR * hours);
        let before = counts.others();
        let found = backlog(&reader).await;
        assert_eq!(waiting(found), expected);
        assert_eq!(found.since, Some(Timestamp::from_millis(20_000 * 86_400_000 + 3_600_000)));
        assert!(counts.others() - before <= 17, "{} requests", counts.others() - before);
    }
}

async fn the_gauges_have_each_work_set_and_job_after_all_nodes_have_gone(cx: Context) {
    let (a, operator) = (cx.node("a").await, cx.operator().await);
    add(&a.work_set("w").unwrap(), Item::new("ready", 0)).await;
    add(&a.work_set("say \"no\"").unwrap(), Item::new("delayed", 0).after(DAY)).await;
    assert_eq!(operator.steer().pause("w").await.unwrap(), Answer::Done);
    let hourly = ha_core::job::Schedule::every(HOUR).unwrap();
    a.job("j", hourly).unwrap().next().await.unwrap().finish().await.unwrap();
    a.shutdown(cx.ttl() * 10).await.unwrap();

    let gauges = operator.inspect().gauges().await.unwrap().found;
    let text = gauges.to_string().replace(&format!("namespace=\"{}\",", cx.namespace()), "");
    let finished = gauges.jobs["j"].last_run.as_ref().unwrap().finished.unwrap().as_millis();
    for line in [
        r#"ha_work_set_items{work_set="w",state="ready"} 1"#,
        r#"ha_work_set_paused{work_set="w"} 1"#,
        r#"ha_work_set_items{work_set="say \"no\"",state="delayed"} 1"#,
        r#"ha_work_set_oldest_ready_seconds{work_set="say \"no\""} 0"#,
        &format!(r#"ha_job_last_success_timestamp_seconds{{job_name="j"}} {}"#, finished as f64 / 1_000.0),
    ] {
        assert!(text.lines().any(|it| it == line), "{line} in {text}");
    }
}
