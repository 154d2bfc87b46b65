//! Diagnosing and fixing failed items: attempt history, and dead-letter filters.

use std::time::Duration;

use futures_util::future::join_all;
use ha::work_set::{Item, WorkSet};
use serde_json::{Value, json};

use crate::site::{Site, figure, now, rounds};

crate::scenarios! {
    attempts_are_shown_and_dead_letters_are_chosen_by_reason_and_age on FILE,
    workers_go_on_while_many_dead_letters_are_filtered on BOTH,
}

fn attempts_are_shown_and_dead_letters_are_chosen_by_reason_and_age(site: &Site) {
    site.write("send", "printf '\\033[31m%s\\033[0m\\n' \"$(cat)\" >&2; exit 75\n");
    for (id, reason) in [("b", 504), ("c", 404), ("a", 503)] {
        site.ok(&format!("hactl work-set add w {id} {reason}"));
        site.run("hactl work-set run w --until-drained --max-failures 2 --backoff 10ms -- sh send");
    }
    let history = site.json("work-set show w a")["history"].clone();
    let attempt = |it: &Value| json!([it["number"], it["end"], it["reason"]]);
    let expected = [2, 1].map(|number| json!([number, "failed", "503 (exit code 75)"]));
    assert_eq!(Vec::from_iter(history.as_array().unwrap().iter().map(attempt)), expected);
    history[0]["time"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
    assert!(site.ok("hactl work-set show w a").contains(history[0]["node"].as_str().unwrap()));

    let ids = |flags: &str| {
        let items = site.json(&format!("work-set dead-letters w {flags}"))["items"].clone();
        String::from_iter(items.as_array().unwrap().iter().map(|item| item["id"].as_str().unwrap()))
    };
    let flags = ["", "--reason '5*'", "--older-than 1h", "--newer-than '1h 30m' --limit 2"];
    assert_eq!(flags.map(ids), ["acb", "ab", "", "ac"]);
    assert!(site.ok("hactl work-set dead-letters w --limit 1").contains("1 of 3 shown; raise --limit"));
    site.fails("hactl work-set dead-letters misspelt", 1, "misspelt");
    site.fails("hactl work-set remove w", 2, "required");
    assert_eq!(site.json("work-set remove w --older-than 1h")["removed"], 0);
    assert_eq!(site.json("work-set redrive w --reason '5*' --newer-than 1h")["redriven"], 2);
    assert_eq!(site.json("work-set remove w --newer-than 1h")["removed"], 1);
    assert_eq!(site.json("work-set stats w")["ready"], 2);

    site.ok("hactl work-set run w --until-drained -- true");
    site.fails("hactl work-set remove w --done --all", 2, "cannot be used with");
    assert_eq!(site.json("work-set remove w --done --older-than 1h")["removed"], 0);
    assert_eq!(site.json("work-set remove w --done")["removed"], 2);
    for _ in 0..2 {
        assert_eq!(site.json("work-set add w a")["new"], 1);
        site.ok("hactl work-set run w --until-drained --retention 0s -- true");
    }
}

fn workers_go_on_while_many_dead_letters_are_filtered(site: &Site) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let node = runtime.block_on(ha::builder().node("worker").connect(site.url.as_str())).unwrap();
    let (work, count) = (node.work_set("w").unwrap(), rounds(2_500, 100_000));
    runtime.block_on(bury(&work, count));
    let work_on = |id: String| {
        let began = now();
        runtime.block_on(async {
            assert!(work.add(&id, &0).await.unwrap().is_new());
            assert!(work.next(1).await.unwrap().remove(0).complete(&()).await.unwrap().is_applied());
        });
        began.elapsed()
    };
    let (mut alone, mut beside, mut filters) = (Vec::new(), Vec::new(), Vec::new());
    for round in 0..rounds(1, 5) {
        let began = now();
        let mut filter = site.start("filter", "hactl work-set dead-letters w --reason '*7' --newer-than 1h");
        while filter.0.is_running() {
            beside.push(work_on(format!("beside-{round}-{}", beside.len())));
        }
        filters.push(began.elapsed());
        assert_eq!(filter.code(site), 0);
        assert!(site.read("filter.log").contains(&format!("50 of {} shown", count / 10)));
        while alone.len() < beside.len() {
            alone.push(work_on(format!("alone-{}", alone.len())));
        }
    }
    let figures: [(&str, Vec<Duration>); 3] =
        [("an item alone", alone), ("an item beside the filter", beside), ("the filter", filters)];
    for (what, times) in figures {
        figure(format_args!("{count} dead letters on {}: {what}", site.store), times);
    }
    assert_eq!(site.json("work-set remove w --reason '*7'")["removed"], count / 10);
}

/// Creates `count` dead letters. Each reason ends with the number of its item.
async fn bury(work: &WorkSet<usize>, count: usize) {
    for first in (0..count).step_by(500) {
        work.add_all((first..first + 500).map(|it| Item::new(it.to_string(), it))).await.unwrap();
        while !work.stats().await.unwrap().is_drained() {
            let burials = work.claim(500).await.unwrap().into_iter().map(|claim| {
                let reason = format!("timeout of call {}", claim.item());
                claim.bury(reason)
            });
            assert!(join_all(burials).await.into_iter().all(|settled| settled.unwrap().is_applied()));
        }
    }
}
