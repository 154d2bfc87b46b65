//! The store under steady use, for `cargo xtask soak mysql`. `HA_SOAK_SECONDS` scales it.

use std::time::Duration;

use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::need;
use ha_conformance::servers::testbed::run;
use ha_core::Coordinator;
use ha_core::work_set::{Item, Retention, WorkSet};
use libtest_mimic::Trial;
use tokio::time::{Instant, MissedTickBehavior};

use crate::site::node;

const TTL: Duration = Duration::from_secs(30);
/// The load of each second. Each lock has a new name.
const ITEMS: u32 = 50;
const LOCKS: u32 = 10;
/// How often a short program opens a session. Every other one dies without closing it.
const SESSION_EVERY: u32 = 10;
const SAMPLES: u32 = 6;
const TABLES: [&str; 5] = ["entry", "change", "receipt", "session", "space"];

/// It is no `trial`, because that ends after five minutes.
pub(crate) fn trial() -> Trial {
    let seconds = std::env::var("HA_SOAK_SECONDS").ok().map(|seconds| seconds.parse().unwrap());
    let test = move || {
        run(soak(Duration::from_secs(seconds.unwrap_or(600))));
        Ok(())
    };
    Trial::test("soak::the_tables_stop_growing", test).with_ignored_flag(seconds.is_none())
}

async fn soak(span: Duration) {
    let server = need(Mysql::start_on_disk(Flavor::under_test()));
    let producer = node(&server.url(), "producer", TTL).await;
    let worker = node(&server.url(), "worker", TTL).await;
    let throughout = worker.mutex("throughout").unwrap().acquire().await.unwrap();
    let work = jobs(&worker, span);
    let runner = tokio::spawn(async move { work.run_with(8, (), |(), _| async { Ok(()) }).await });
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut second = 0;
    let mut samples = Vec::new();
    for _ in 0..SAMPLES {
        let end = Instant::now() + span / SAMPLES;
        while ticks.tick().await < end {
            one_second(&server, &producer, span, second).await;
            second += 1;
        }
        let sample = Size::of(&server);
        eprintln!("after {} items and {} locks: {sample:?}", second * ITEMS, second * LOCKS);
        samples.push(sample);
    }
    let stats = jobs(&producer, span).wait_drained().await.unwrap();
    assert!(stats.dead == 0 && throughout.is_valid() && !runner.is_finished(), "{stats:?}");
    // Without pruning, they would double in the second half.
    let (half, last) = (&samples[samples.len() / 2 - 1], &samples[samples.len() - 1]);
    let rows = |size: &Size| size.rows.iter().map(|(_, rows)| rows).sum::<u64>();
    assert!(rows(last) <= rows(half) * 5 / 4 && last.kib <= half.kib * 5 / 4, "{samples:?}");
}

fn jobs(node: &Coordinator, span: Duration) -> WorkSet<u32> {
    node.work_set("jobs").unwrap().retention(Retention::default().time(span / 30))
}

async fn one_second(server: &Mysql, producer: &Coordinator, span: Duration, second: u32) {
    let items = (0..ITEMS).map(|number| Item::new(format!("{second}-{number}"), number));
    jobs(producer, span).add_all(items).await.unwrap();
    for number in 0..LOCKS {
        let mutex = producer.mutex(&format!("{second}-{number}")).unwrap();
        mutex.acquire().await.unwrap().release().await.unwrap();
    }
    if second.is_multiple_of(SESSION_EVERY) {
        let program = node(&server.url(), &format!("program-{second}"), TTL).await;
        let guard = program.mutex(&second.to_string()).unwrap().acquire().await.unwrap();
        if second.is_multiple_of(2 * SESSION_EVERY) {
            program.crash_for_test().await;
        } else {
            guard.release().await.unwrap();
            program.shutdown(TTL).await.unwrap();
        }
    }
}

#[derive(Debug)]
struct Size {
    rows: [(&'static str, u64); TABLES.len()],
    /// The size of the files of all tables.
    kib: u64,
}

impl Size {
    fn of(server: &Mysql) -> Self {
        let count = |table| server.sql(&format!("select count(*) from app.hatk_{table}")).parse().unwrap();
        let bytes =
            |table| std::fs::metadata(server.data().join(format!("app/hatk_{table}.ibd"))).unwrap().len();
        Self {
            rows: TABLES.map(|table| (table, count(table))),
            kib: TABLES.map(bytes).iter().sum::<u64>() / 1024,
        }
    }
}
