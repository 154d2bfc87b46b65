//! What a short `hactl run` costs the store, and what it leaves there.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::{Program, need};
use libtest_mimic::Trial;

use crate::site::{Site, Store, is_soak, now, rounds};

crate::scenarios! {
    runs_under_different_names_leave_nothing_even_if_killed on BOTH,
    a_lock_is_free_when_its_command_has_ended on BOTH,
}

/// Counts the keys of Redis, and their fields, members and records.
const REDIS_PARTS: &str = "local n, size = 0, {hash = 'HLEN', zset = 'ZCARD', stream = 'XLEN'} \
    for _, key in ipairs(redis.call('KEYS', '*')) do \
    n = n + 1 + redis.call(size[redis.call('TYPE', key).ok], key) end return n";
const POSTGRES_ROWS: &str = "select sum((xpath('//count/text()', query_to_xml(\
    format('select count(*) from ha.%I', tablename), false, false, '')))[1]::text::int) \
    from pg_tables where schemaname = 'ha'";
/// The log of changes keeps a fixed number of revisions.
const MYSQL_ROWS: &str = "use app; select (select count(*) from hatk_entry) \
    + (select count(*) from hatk_session) + (select count(*) from hatk_receipt)";

/// Counts all keys, znodes or rows, with the server's own tools.
fn stored(site: &Site) -> usize {
    let ask = |request: &str, prefix: &str| -> usize {
        let mut server = TcpStream::connect(site.server.unwrap()).unwrap();
        server.write_all(request.as_bytes()).unwrap();
        BufReader::new(server)
            .lines()
            .find_map(|line| line.unwrap().strip_prefix(prefix)?.parse().ok())
            .unwrap()
    };
    match site.store {
        Store::File => {
            let file = rusqlite::Connection::open(site.path("store.db")).unwrap();
            // The log of changes keeps a fixed number of revisions.
            let each = "select group_concat('(select count(*) from ' || name || ')', '+') from sqlite_schema \
                        where type = 'table' and name != 'changes'";
            let sum: String = file.query_row(each, [], |row| row.get(0)).unwrap();
            file.query_row(&format!("select {sum}"), [], |row| row.get::<_, u32>(0)).unwrap() as usize
        }
        Store::Etcd => {
            let etcdctl = format!(
                "{} --command-timeout 30s --endpoints {}",
                need(Program::find("etcdctl")),
                site.server.unwrap()
            );
            let lines = |command| {
                site.ok(&format!("{etcdctl} {command}")).lines().filter(|it| !it.is_empty()).count()
            };
            lines("get --prefix / --keys-only") + lines("lease list")
        }
        Store::ZooKeeper => ask("srvr", "Node count: "),
        Store::Redis => ask(&format!("EVAL \"{REDIS_PARTS}\" 0\r\n"), ":"),
        Store::Postgres => {
            let psql = need(Program::find(&format!("psql-{}", Postgres::OLDEST)));
            site.ok(&format!("{psql} -Atc \"{POSTGRES_ROWS}\" {}", site.url)).trim().parse().unwrap()
        }
        Store::Mysql => site.mysql.as_ref().unwrap().sql(MYSQL_ROWS).parse().unwrap(),
    }
}

/// No service runs, so only the short programs themselves can clean up.
fn runs_under_different_names_leave_nothing_even_if_killed(site: &Site) {
    let option = if site.store == Store::ZooKeeper { "?forget_after=10s" } else { "" };
    let hactl = format!("hactl --url {}{option}", site.url);
    let run = |node: &str| site.ok(&format!("{hactl} --node {node} run --lock {node} -- true"));
    run("first");
    let (before, runs) = (stored(site), rounds(15, 1_000));
    for at in 0..runs {
        let node = format!("n{at}");
        if at % 5 > 0 {
            run(&node);
            continue;
        }
        let mut killed =
            site.start(&node, &format!("{hactl} run --lock {node} -- sh -c 'echo held; exec sleep 60'"));
        // Every other one dies while it connects.
        if at % 10 == 0 {
            site.wait_for_text(&format!("{node}.log"), "held");
        } else {
            std::thread::sleep(Duration::from_millis(at as u64 / 10));
        }
        killed.0.kill();
    }
    let (right_after, mut after) = (stored(site), 0);
    site.wait("the count returns", || {
        run("last");
        std::thread::sleep(Duration::from_secs(1));
        after = stored(site);
        after <= before
    });
    if is_soak() {
        println!("{}: {before} before {runs} runs, {right_after} right after them, then {after}", site.store);
    }
}

fn a_lock_is_free_when_its_command_has_ended(site: &Site) {
    for lock in ["--lock a", "--lock b --lock c", "--write d", "--permit e=1"] {
        for code in [7, 0] {
            assert_eq!(
                site.fails(&format!("hactl --ttl 30s run {lock} --try -- sh -c 'exit {code}'"), code, "")
                    .matches("session")
                    .count(),
                0
            );
        }
    }
}

/// The release of `a` takes the deletion of its znode for a rollback, and has to recover from that.
pub(crate) fn a_node_that_zookeeper_has_forgotten_returns(site: &Site) {
    let (proxy, url) = site.proxy();
    let _a = site.candidate("a", &format!("--url {url}"));
    let first = site.wait_for_start(0);
    proxy.cut();
    let mut b = site.candidate("b", &format!("--url {}?forget_after=1s", site.url));
    let second = site.wait_for_start(1);
    let shell = format!("{} org.apache.zookeeper.ZooKeeperMain", need(Program::find("zookeeper")));
    let list = format!("{shell} -server {} ls /ha/default/h", site.server.unwrap());
    site.wait("the sweep", || site.ok(&list).contains("[b%2Fe]"));
    proxy.heal();
    site.wait_until_standing("a");
    assert_eq!(site.starts().len(), 2);
    b.signal(rustix::process::Signal::TERM);
    let third = site.wait_for_start(2);
    assert!(third.node == "a" && first.token < second.token && second.token < third.token);
}

/// Counts sequential round trips: the time that a delay adds, divided by that delay.
fn round_trips(site: &Site, command: &str) -> f64 {
    const ROUND_TRIP: Duration = Duration::from_millis(200);
    let (proxy, url) = site.proxy();
    let time = |_| {
        let began = now();
        site.ok(&format!("hactl --ttl 30s --url {url} {command}"));
        began.elapsed()
    };
    let [near, far] = [Duration::ZERO, ROUND_TRIP].map(|delay| {
        proxy.delay(delay / 2, Duration::ZERO);
        proxy.delay_connections(delay);
        (0..5).map(time).min().unwrap()
    });
    far.saturating_sub(near).div_duration_f64(ROUND_TRIP).round()
}

pub(crate) fn benchmark() -> Trial {
    let measure = || {
        for (store, target) in [
            (Store::Etcd, Some(6)),
            (Store::ZooKeeper, Some(9)),
            (Store::Redis, Some(6)),
            (Store::Postgres, None),
            (Store::Mysql, None),
        ] {
            let site = Site::new(store);
            let trips = |command| round_trips(&site, command);
            let [lock, lead, list] =
                ["run --lock l -- true", "run --lead e -- true", "store list c"].map(trips);
            println!("\n{store}: {lock} round trips for a lock, {lead} for a term, {list} for a listing");
            target.inspect(|most| println!("figure {store}_run_lock {lock} round-trips target <= {most}"));
        }
        Ok(())
    };
    let trial = Trial::test("short_programs::round_trips", measure);
    trial.with_ignored_flag(true).with_kind("`cargo xtask bench round-trips` runs it")
}
