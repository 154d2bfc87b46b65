//! A commit wakes the processes that watch what it changed.

use std::fs;
use std::time::Duration;

use ha_conformance::history::Recipe;
use ha_conformance::servers::holder::Work;
use rusqlite::Connection;

use crate::Test;
use crate::site::{self, FOR_EVER, LONG, Place};

pub(crate) const TESTS: &[Test] =
    &[("bells::a_waiter_sleeps_through_commits_elsewhere_and_hears_its_turn", sleeps_through)];

/// More than the list of changes keeps.
const COMMITS: usize = 9_000;

fn sleeps_through() {
    let place = Place::new();
    let scene = place.scene_with(FOR_EVER);
    let mut holder = scene.start("a", 1, Work::hold(Recipe::Mutex, "m"));
    holder.wait_for_grant(1, LONG);
    let mut waiter = scene.start("b", 1, Work::hold(Recipe::Mutex, "m"));
    let (wake_ups, seconds) = site::run(async {
        let session = site::session(&*place.backend(), FOR_EVER).await;
        while places(&place) < 2 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let (before, began) = (sleeps_of_reader(waiter.id()), tokio::time::Instant::now());
        for number in 0..COMMITS {
            site::store(&*session, &number.to_string(), "").await;
        }
        (sleeps_of_reader(waiter.id()) - before, began.elapsed().as_secs())
    });
    // The waiter polls once a second, and may still have been opening its watches.
    assert!(wake_ups <= 20 + 2 * seconds, "woken {wake_ups} times in {seconds} s");
    holder.end();
    waiter.wait_for_grant(1, LONG);
}

/// How many processes hold the mutex or wait for it.
fn places(place: &Place) -> i64 {
    let sql = "SELECT count(*) FROM entries WHERE instr(place, cast('lock' AS BLOB)) > 0";
    database(place).query_row(sql, [], |row| row.get(0)).unwrap()
}

fn database(place: &Place) -> Connection {
    Connection::open(place.path()).unwrap()
}

fn sleeps_of_reader(process: u32) -> u64 {
    let threads = fs::read_dir(format!("/proc/{process}/task")).unwrap();
    let mut statuses =
        threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("status")).ok());
    let reader = statuses.find(|status| status.contains("ha-local-read")).unwrap();
    let count = reader.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"));
    count.unwrap().trim().parse().unwrap()
}
