//! An election on two stores: that of the site, and PostgreSQL.

use std::hash::{BuildHasher, RandomState};
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::{Proxy, need};
use ha_conformance::timed_out;
use rustix::process::Signal;

use crate::listen::Port;
use crate::site::{Running, Site, Start, is_running, is_soak, rounds, text};

crate::scenarios! {
    a_leader_outlasts_each_store_being_down on ETCD,
    no_terms_overlap_in_rounds_of_cuts_kills_and_freezes on ETCD,
    a_crash_is_reported_to_both_stores on ETCD,
    status_reads_both_stores_and_a_drain_says_what_stays on FILE,
    a_node_with_a_wrong_second_store_is_a_problem on FILE,
    a_service_is_converted_and_back on FILE,
    a_move_of_one_store_keeps_the_pair on FILE,
    tasks_of_serve_share_their_second_store on FILE,
    a_second_url_that_cannot_work_is_refused on FILE,
}

const NODES: [&str; 3] = ["a", "b", "c"];

/// Waits until the store at `url` shows a leader that has both stores.
fn wait_until_whole(site: &Site, url: &str) {
    site.wait("a leader with both stores", || {
        let shown = text(&site.run(&format!("hactl --url {url} --json status election e")).stdout);
        shown.contains(r#""can_fail_over":true"#) && shown.contains(r#""end":"ongoing""#)
    });
}

#[track_caller]
fn expect_first_term(site: &Site) {
    let starts = site.starts();
    if starts.len() > 1 || !is_running(starts[0].pid) {
        timed_out(format!("the term has ended:\n{}", site.read("a.log")));
    }
}

/// Whether a transaction of a user of PostgreSQL commits under `fence`.
fn passes_in_sql(postgres: &Postgres, fence: &str) -> bool {
    let mut psql = Command::new(need(Postgres::psql(Postgres::OLDEST)));
    psql.arg(postgres.url()).args(["-c", &format!("select ha.check_fence('default', '{fence}')")]);
    psql.output().unwrap().status.success()
}

fn a_leader_outlasts_each_store_being_down(site: &Site) {
    let postgres = need(Postgres::start(Postgres::OLDEST, &[]));
    let etcd = site.etcd.as_ref().unwrap().member(0);
    let urls = [postgres.url(), site.url.clone()];
    let start = |node| {
        let stores = format!("--url {} run --lead e --second-url {}", urls[0], urls[1]);
        site.start(node, &format!("hactl {stores} --listen 0 -- sh service {node}"))
    };
    let mut leader = start("a");
    let first = site.wait_for_start(0);
    let port = Port::of(site, "a");
    let _standby = site.candidate("b", &format!("--second-url {}", urls[0]));
    site.wait_until_standing("b");
    let _watches = [("first", &urls[0]), ("second", &urls[1])]
        .map(|(log, url)| site.start(log, &format!("hactl --url {url} watch leader e")));
    let outages: [[&dyn Fn(); 2]; 2] =
        [[&|| postgres.crash(), &|| postgres.launch()], [&|| etcd.kill(), &|| etcd.start()]];
    for (away, [stop, restart]) in outages.into_iter().enumerate() {
        let other = &urls[1 - away];
        wait_until_whole(site, other);
        stop();
        port.wait_for("/health", 200, "no failover is possible");
        sleep(site.ttl() * u32::try_from(rounds(2, 10)).unwrap());
        expect_first_term(site);
        assert_eq!(["/ready", "/leader", "/health"].map(|path| port.get(path).0), [200; 3]);
        let status = site.run(&format!("hactl --url {other} status --check"));
        assert!(!status.status.success() && text(&status.stdout).contains("has no failover"), "{status:?}");
        for command in ["transfer e", "drain a"] {
            site.fails(&format!("hactl --url {other} {command}"), 1, "--without-failover");
        }
        restart();
        // A store that has restarted shows what it had before, so only the other one tells.
        wait_until_whole(site, other);
        site.ok(&format!("hactl --url {} store put cursors c 1 --fence {}", urls[away], first.fence));
    }
    expect_first_term(site);
    assert!(passes_in_sql(&postgres, &first.fence));
    for watch in ["first.log", "second.log"] {
        assert!(
            site.read(watch).contains("a/e") && !site.lines(watch).contains(&"none".to_owned()),
            "{watch}"
        );
    }

    leader.signal(Signal::KILL);
    let second = site.wait_for_start(1);
    assert!(second.predecessor.starts_with("vanished"), "{second:?}");
    assert!(!passes_in_sql(&postgres, &first.fence));
    site.fails(&format!("hactl store put cursors c late --fence {}", first.fence), 5, "nothing was changed");
}

/// A node, with a proxy of its own to each store.
struct Node {
    name: &'static str,
    proxies: [Proxy; 2],
    line: String,
    process: Running,
}

impl Node {
    fn new(site: &Site, postgres: &Postgres, at: usize) -> Self {
        let name = NODES[at];
        let (to_first, first) = site.proxy();
        let to_second = Proxy::start(postgres.address());
        let mut urls = [first, format!("postgres://app@{}/app", to_second.address())];
        urls.rotate_left(at % 2);
        let line = format!(
            "hactl --url {} run --lead e --second-url {} --restart -- sh service {name}",
            urls[0], urls[1]
        );
        Self { name, proxies: [to_first, to_second], process: site.start(name, &line), line }
    }
}

fn below(bound: u64) -> u64 {
    RandomState::new().hash_one(()) % bound
}

fn chance(per_mille: u64) -> bool {
    below(1_000) < per_mille
}

fn no_terms_overlap_in_rounds_of_cuts_kills_and_freezes(site: &Site) {
    let postgres = need(Postgres::start(Postgres::OLDEST, &[]));
    let mut nodes: Vec<Node> = (0..NODES.len()).map(|at| Node::new(site, &postgres, at)).collect();
    let running = || site.starts().pop().filter(|start| is_running(start.pid));
    let count = rounds(4, 200);
    for _ in 0..count {
        wait_until_whole(site, &site.url);
        site.wait("a service runs", || running().is_some());
        let leader = running().map(|start| start.node);
        let mut frozen = Vec::new();
        for node in &mut nodes {
            node.proxies.iter().filter(|_| chance(350)).for_each(Proxy::cut);
            let per_mille = if Some(node.name) == leader.as_deref() { 200 } else { 80 };
            if chance(per_mille) {
                node.process.signal(Signal::KILL);
                node.process = site.start(node.name, &node.line);
            } else if chance(per_mille) {
                node.process.signal(Signal::STOP);
                frozen.push(node.name);
            }
        }
        sleep(site.ttl().mul_f64(0.25) + Duration::from_millis(below(site.ttl().as_secs() * 1_500)));
        for node in &mut nodes {
            node.proxies.iter().for_each(Proxy::heal);
            if frozen.contains(&node.name) {
                node.process.signal(Signal::CONT);
            }
        }
    }
    wait_until_whole(site, &postgres.url());
    site.wait("a service runs", || running().is_some());
    // `starts` fails if two services have run at once. A command can be restarted within its term.
    let mut starts: Vec<Start> = site.starts();
    starts.dedup_by(|next, last| (next.token, &next.node) == (last.token, &last.node));
    assert!(
        starts.is_sorted_by(|last, next| last.token < next.token),
        "unsafe: a token did not grow: {starts:?}"
    );
    if is_soak() {
        println!(
            "\nfigure: {count} rounds on {} and postgres: {} terms, no overlap",
            site.store,
            starts.len()
        );
    }
}

fn a_crash_is_reported_to_both_stores(site: &Site) {
    let postgres = need(Postgres::start(Postgres::OLDEST, &[]));
    let flags = format!("--crash-detection --ttl 30s --second-url {}", postgres.url());
    let mut leader = site.candidate("a", &flags);
    site.wait_for_start(0);
    leader.signal(Signal::KILL);
    for url in [&site.url, &postgres.url()] {
        site.wait("the report", || site.ok(&format!("hactl --url {url} crashes list")).contains("a/e"));
    }
}

fn status_reads_both_stores_and_a_drain_says_what_stays(site: &Site) {
    let second = format!("--second-url {}", second_file(site));
    let mut leader = site.candidate("a", &second);
    site.wait_for_start(0);
    wait_until_whole(site, &site.url);
    site.ok(&format!("hactl status --check {second}"));
    site.fails("hactl drain a", 1, "no standby that could take over");
    site.fails("hactl status --second-url memory:", 2, "no other process sees");
    let wrong = format!("--second-url local://{}", site.path("wrong.db").display());
    site.ok(&format!("hactl run --lead other {wrong} -- true"));
    site.ok(&format!("hactl status --check {wrong}"));
    site.ok("hactl unpair other");
    site.fails(&format!("hactl status --check {wrong}"), 1, r#"is not the other store of "e""#);
    assert!(text(&site.run("hactl undrain a").stderr).contains("was not drained in this store"));
    let _holder = site.start("c", "hactl run --lock deploy -- sleep 600");
    site.wait("the lock is held", || site.ok("hactl status locks").contains("c/deploy"));
    let drain = site.run("hactl drain c");
    assert!(
        drain.status.success() && text(&drain.stderr).contains(r#"still holds the lock "deploy""#),
        "{drain:?}"
    );

    leader.signal(Signal::KILL);
    site.wait("the leader has left both stores", || {
        let shown = text(&site.run(&format!("hactl status --check=critical {second}")).stdout);
        shown.contains("has no leader: a/e has vanished")
    });
}

fn a_node_with_a_wrong_second_store_is_a_problem(site: &Site) {
    site.ok(&format!("hactl run --lead e --second-url {} -- true", second_file(site)));
    let wrong = format!("--second-url local://{}", site.path("wrong.db").display());
    let _stranger = site.candidate("b", &wrong);
    crate::problems::wait_for_problem(site, "stalled", "is not the one that the other is paired with");
    site.fails(
        &format!("hactl run --lead e {wrong} --wait 3s -- true"),
        121,
        "was not granted; the second store is not",
    );
}

fn second_file(site: &Site) -> String {
    format!("local://{}", site.path("second.db").display())
}

fn a_service_is_converted_and_back(site: &Site) {
    let second = format!("--second-url {}", second_file(site));
    let mut old = site.candidate("a", "");
    site.wait_for_start(0);
    let mut new = site.candidate("b", &second);
    site.wait_for_text("b.log", "pairs the stores once that term ends");
    old.signal(Signal::TERM);
    let term = site.wait_for_start(1);
    assert_eq!(term.node, "b");
    let refusal = site.run("hactl run --lead e -- true");
    assert!(!refusal.status.success() && text(&refusal.stderr).contains("give it the second store too"));

    site.fails("hactl unpair e", 1, "stop all of them first");
    new.signal(Signal::TERM);
    new.code(site);
    for url in [site.url.clone(), second_file(site)] {
        site.fails(&format!("hactl --url {url} unpair e"), 0, &format!("the last token was {}", term.token));
    }
    site.ok(&format!("hactl raise-tokens {}", term.token));
    let _alone = site.candidate("a", "");
    site.wait_for_start(2);
}

fn a_move_of_one_store_keeps_the_pair(site: &Site) {
    let target = format!("local://{}", site.path("target.db").display());
    let mut old = site.candidate("a", &format!("--second-url {}", second_file(site)));
    site.wait_for_start(0);
    let mut moving = site.start("operator", &format!("hactl --url {} move --to {target}", second_file(site)));
    site.wait_for_text("operator.log", "a/e");
    let _new = site.candidate("b", &format!("--second-url {target}"));
    old.signal(Signal::TERM);
    assert_eq!(moving.code(site), 0);
    assert_eq!(site.wait_for_start(1).node, "b");
}

fn tasks_of_serve_share_their_second_store(site: &Site) {
    let url = second_file(site);
    let table =
        |name| format!("[[run]]\nlead = '{name}'\nsecond_url = '{url}'\ncommand = ['sleep', '3600']\n");
    site.write("serve.toml", &["e", "f"].map(table).concat());
    let mut serve = site.start("a", "hactl -c serve.toml serve");
    let status = || site.ok(&format!("hactl --url {url} status elections"));
    site.wait("both lead", || site.path("second.db").exists() && status().matches(" leads ").count() == 2);
    serve.signal(Signal::TERM);
    assert_eq!(serve.code(site), 0);
    assert_eq!(status().matches("last term: released").count(), 2, "{}", status());
}

fn a_second_url_that_cannot_work_is_refused(site: &Site) {
    let run = |url: &str| format!("hactl run --lead e --second-url {url} -- true");
    let said = site.fails(&run("postgres://app:s3cret@127.0.0.1:1/app"), 125, "--second-password-file");
    assert!(!said.contains("s3cret"), "{said}");
    site.fails(&run(&site.url), 125, "it is the first store again");
    site.fails(&run("memory:"), 125, "no other process sees");
    site.fails(&run(&second_file(site)).replace("--lead", "--lock"), 125, "only an election");
}
