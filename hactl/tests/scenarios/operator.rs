//! Jobs, status, maintenance, work-sets, the store, `watch`, `doctor`, `bench` and `serve`.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;

use ha_conformance::servers::Program;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::site::{Site, Store, figure, is_running, now, rounds};

crate::scenarios! {
    five_crontabs_run_a_job_once_in_each_interval on BOTH,
    a_job_goes_on_after_a_kill_in_mid_run on BOTH,
    a_job_that_gives_up_on_its_lock_leaves_the_interval_to_the_next on FILE,
    status_shows_the_holder_and_the_waiters_in_their_order on BOTH_AND_POSTGRES,
    a_transfer_and_a_drain_give_the_command_its_time on BOTH,
    each_item_is_done_once_or_a_dead_letter on BOTH_AND_POSTGRES,
    an_item_can_be_buried_timed_out_paused_and_shown on FILE,
    partitions_are_deleted_once_their_members_have_stopped on FILE,
    the_store_keeps_bytes_and_conditions on BOTH,
    watch_says_unknown_instead_of_an_old_answer on ETCD,
    doctor_names_each_fault_with_its_remedy on BOTH,
    doctor_knows_a_wrong_password_and_no_command_gets_the_right_one on ETCD needs ["etcdctl"],
    bench_prints_three_figures on BOTH,
    serve_has_one_session_and_reads_its_file_again on BOTH,
}

pub(crate) fn five_crontabs_run_a_job_once_in_each_interval(site: &Site) {
    // Without `--wait` a node gives up after one interval, which a slow store can exceed.
    site.write(
        "crontab",
        "while hactl run --job j --once-per 2s --wait 1m -- sh -c 'echo $HA_DUE >>runs'; do sleep 0.7; done\n",
    );
    let mut nodes = Vec::new();
    for number in 0..5 {
        nodes.push(site.start(&format!("n{number}"), "sh crontab"));
        sleep(Duration::from_millis(400));
    }
    for count in 1..=rounds(4, 60) {
        site.wait("a run", || site.lines("runs").len() >= count);
    }
    assert!(nodes.iter_mut().all(|node| node.0.is_running()), "a node that is not needed exits with 0");
    let runs = site.lines("runs");
    assert!(runs.is_sorted() && runs.iter().collect::<BTreeSet<_>>().len() == runs.len(), "unsafe: {runs:?}");
    assert!(site.json("status jobs j")["jobs"][0]["last_run"]["due"].as_str().unwrap() >= runs[0].as_str());
}

pub(crate) fn a_job_goes_on_after_a_kill_in_mid_run(site: &Site) {
    let job = |node: &str| {
        site.start(node, &format!("hactl run --job j --cron '* * * * * *' -- sh service {node}"))
    };
    let mut first = job("a");
    site.wait_for_start(0);
    let _second = job("b");
    first.signal(Signal::KILL);
    first.code(site);
    assert_eq!(site.wait_for_start(1).predecessor, "vanished a/j");
}

pub(crate) fn status_shows_the_holder_and_the_waiters_in_their_order(site: &Site) {
    let _holder = site.start("holder", "hactl --ttl 60s run --lock deploy -- sh service holder");
    let token = site.wait_for_start(0).token;
    let waiter = |number| format!("hactl --ttl 60s run --lock deploy -- sh -c 'echo w{number} >>served'");
    let _waiters: Vec<_> = (0..20).map(|number| site.start(&format!("w{number}"), &waiter(number))).collect();
    let lock = || site.json("status locks")["locks"][0].clone();
    site.wait("all waiters", || lock()["waiters"].as_array().unwrap().len() == 20);
    let (lock, table) = (lock(), site.ok("hactl status"));
    let holder = &lock["holders"][0];
    assert_eq!((&lock["name"], &holder["token"]), (&json!("deploy"), &json!(token)));
    assert!(holder["note"].as_str().unwrap().starts_with("sh "), "{holder}");
    holder["since"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
    assert_eq!((table.matches(" holds ").count(), table.matches(" waits ").count()), (1, 20), "{table}");
    assert!(site.ok("hactl status node holder").contains(&format!("holds with token {token}")));

    site.ok(&format!("hactl let-go lock deploy {token}"));
    site.wait("all are served", || site.lines("served").len() == 20);
    let machine = |waiter: &Value| waiter["node"].as_str().unwrap().split('/').next().unwrap().to_owned();
    assert_eq!(
        site.lines("served"),
        lock["waiters"].as_array().unwrap().iter().map(machine).collect::<Vec<_>>()
    );
    site.fails("hactl status locks deplyo", 1, "is not there");
}

pub(crate) fn a_transfer_and_a_drain_give_the_command_its_time(site: &Site) {
    // The command takes longer to stop than a grant is valid.
    let _a = site.start("a", "hactl run --lead e --stop 60s -- sh service a 5");
    site.wait_for_start(0);
    let _b = site.candidate("b", "");
    site.wait_until_standing("b");
    let mut c = site.candidate("c", "");
    site.wait_until_standing("c");

    site.fails("hactl transfer e --to nowhere", 1, "refused");
    assert_eq!(site.lines("journal").len(), 1);
    let _transfer = site.start("operator", "sh -c 'hactl transfer e --to c && echo done >transfer'");
    site.wait_for_text("journal", "stopped a");
    let began = now();
    assert_eq!(site.wait_for_start(1).node, "c");
    figure(
        format_args!("from the end of a command to its successor, on {}", site.store),
        vec![began.elapsed()],
    );
    site.wait_for_text("transfer", "done");
    assert_eq!(site.json("status")["wishes"], json!([]));

    site.ok("hactl drain c --wait 1m");
    assert_ne!(site.wait_for_start(2).node, "c");
    c.signal(Signal::TERM);
    c.code(site);
    let _c = site.candidate("c", "--priority 9");
    site.wait("the restart", || site.json("status nodes c")["nodes"][0]["processes"] != json!([]));
    sleep(Duration::from_secs(2));
    assert!(site.starts().len() == 3 && site.ok("hactl status nodes c").contains("drained"));
    site.ok("hactl undrain c");
    assert_eq!(site.wait_for_start(3).node, "c");
}

pub(crate) fn each_item_is_done_once_or_a_dead_letter(site: &Site) {
    let count = rounds(200, 10_000);
    let line = |number| format!("{}\r\n", json!({ "id": format!("i{number}"), "payload": number }));
    site.write("items", &format!("\u{feff}{}\r\n", (0..count).map(line).collect::<String>()));
    for expected in [format!("{count} new, 0 known\n"), format!("0 new, {count} known\n")] {
        assert_eq!(site.ok("sh -c 'hactl work-set add w <items'"), expected);
    }
    site.write(
        "send",
        "read n; [ -e mended ] || case $((n % 20)) in\n\
         0) echo 'timeout of the peer' >&2; exit 75;;\n10) echo 'bad address' >&2; exit 1;;\nesac\n\
         echo $n >>sent; echo \"{\\\"sent\\\": $n}\"\n",
    );
    let worker = |node| {
        site.start(node, "hactl work-set run w --parallel 3 --max-failures 2 --backoff 10ms -- sh send")
    };
    let (mut killed, _steady) = (worker("a"), worker("b"));
    for part in 1..=3 {
        for goal in (0..=count * part / 5).step_by(40) {
            site.wait("progress", || site.lines("sent").len() >= goal);
        }
        killed.signal(Signal::KILL);
        killed = worker("a");
    }
    site.fails("hactl work-set wait w --timeout 20m", 1, "dead letters");
    let stats = site.json("work-set stats w");
    assert_eq!((&stats["done"], &stats["dead"]), (&json!(count / 10 * 9), &json!(count / 10)));
    // Only a killed worker can have processed an item without completing it.
    let sent = site.lines("sent");
    assert!(sent.iter().collect::<BTreeSet<_>>().len() == count / 10 * 9 && sent.len() <= count / 10 * 9 + 9);
    assert_eq!(site.json("work-set show w i7")["result"], json!({ "sent": 7 }));

    site.write("mended", "");
    assert_eq!(site.json("work-set redrive w --reason 'timeout*'")["redriven"], count / 20);
    assert_eq!(site.json("work-set redrive w --reason 'timeout*'")["redriven"], 0);
    site.fails("hactl work-set wait w --timeout 20m", 1, "dead letters");
    let dead = site.ok("hactl --json work-set list w --state DEAD");
    assert!(
        dead.lines().count() == count / 20 && dead.lines().all(|it| it.contains("bad address (exit code 1)"))
    );
    assert_eq!(site.json("work-set remove w --all")["removed"], count / 20);
    site.ok("hactl work-set wait w");
}

pub(crate) fn an_item_can_be_buried_timed_out_paused_and_shown(site: &Site) {
    site.fails("hactl work-set add w a hello", 2, "--text");
    site.ok("hactl work-set add w 'exit 3' '$(touch injected)' --text");
    site.ok("hactl work-set add w 'sleep 3600'");
    site.ok("hactl work-set pause w");
    let flags = "--bury-code 3 --timeout 3s --max-failures 1 --until-drained";
    let mut worker =
        site.start("a", &format!("hactl work-set run w {flags} -- sh -c 'cat >>input; eval $HA_ITEM'"));
    site.wait("the worker", || site.ok("hactl status nodes").contains("a/w/"));
    sleep(Duration::from_secs(1));
    assert_eq!(site.json("work-set stats w")["ready"], 2);
    site.ok("hactl work-set resume w");
    assert_eq!(worker.code(site), 0);
    assert_eq!(site.json("work-set show w 'exit 3'")["reason"], "exit code 3");
    assert_eq!(site.json("work-set show w 'sleep 3600'")["reason"], "timeout after 3s");
    assert!(site.read("input").contains("\"$(touch injected)\"\n") && !site.path("injected").exists());
    site.fails("hactl work-set redrive w unknown", 1, "dead letters");
}

fn the_store_keeps_bytes_and_conditions(site: &Site) {
    site.ok(r#"sh -c "printf 'a\\377\\n' | hactl store put c k""#);
    assert_eq!(site.run("hactl store get c k").stdout, b"a\xff\n");
    site.fails("hactl store put c k v --if-absent", 5, "already exists");
    let revision = site.json("store get c k")["revision"].clone();
    site.ok(&format!("hactl store put c k 'x\u{1b}[2J' --if-revision {revision}"));
    site.fails(&format!("hactl store delete c k --if-revision {revision}"), 5, "another revision");
    assert!(site.ok("hactl store list c").contains("x\\u{1b}[2J"));
    assert_eq!(site.json("store list")["collections"], json!(["c"]));
    site.fails("sh -c 'hactl store put c k </dev/zero'", 2, "more than 65536 bytes");
    site.fails("hactl store put c k v --fence ''", 2, "fence");
    site.ok("hactl store delete c k");
    site.fails("hactl store get c k", 1, "is not in");
    site.ok("hactl raise-tokens 9000000000000000");
    assert_eq!(site.ok("hactl run --lock l -- sh -c 'echo $((HA_TOKEN > 9000000000000000))'"), "1\n");
}

fn watch_says_unknown_instead_of_an_old_answer(site: &Site) {
    let (proxy, url) = site.proxy();
    let _watch =
        site.start("leader", &format!("hactl --url {url} --quiet --connect-timeout 5s watch leader e"));
    let _lock = site.start("lock", "hactl watch lock l");
    let _exec = site.start("exec", "hactl watch store c/k --exec -- sh -c 'cat >>states'");
    site.wait_for_text("leader.log", "none");
    let _a = site.candidate("a", "");
    let seen = format!("a/e with token {}", site.wait_for_start(0).token);
    site.wait_for_text("leader.log", &seen);
    proxy.cut();
    site.wait_for_text("leader.log", "unknown");
    proxy.heal();
    site.wait("the leader again", || site.lines("leader.log").last() == Some(&seen));

    let _holder = site.start("b", "hactl run --lock l");
    site.wait_for_text("lock.log", "holds: b/l/");
    site.ok("hactl store put c k v");
    site.wait_for_text("states", r#"{"format":1,"known":true,"value":"v"}"#);
}

fn doctor_names_each_fault_with_its_remedy(site: &Site) {
    let checks = site.json("--ttl 1m doctor --lead e")["checks"].as_array().unwrap().clone();
    // The etcd of the tests does not compact.
    let is_etcd = checks[0]["finding"].as_str().unwrap().starts_with("etcd");
    let further =
        [is_etcd, site.server.is_some(), site.store == Store::Redis].into_iter().filter(|it| *it).count();
    assert_eq!(checks.len(), 8 + further, "{checks:?}");
    assert_eq!(checks[4]["finding"].as_str().unwrap().contains("never compacted"), is_etcd);
    assert_eq!(site.json("store list hactl-bench")["entries"], json!([]));
    let _a = site.candidate("a", "");
    site.wait_for_start(0);
    site.fails("hactl --ttl 1m --node a doctor --lead e", 4, "its own --node");
    site.fails("hactl --node a run --lead e -- true", 123, "a/e");
    site.fails("hactl doctor --vip 192.0.2.1@no-such-link", 2, "ip link");
    if site.store != Store::File {
        let (proxy, url) = site.proxy();
        proxy.delay(Duration::from_millis(200), Duration::ZERO);
        site.fails(&format!("hactl --url {url} --ttl 2s doctor"), 1, "take --ttl");
        proxy.cut();
        site.fails(&format!("hactl --url {url} --connect-timeout 1s doctor"), 3, "check that the store runs");
        site.fails(&format!("hactl --url {url} --connect-timeout 1s status"), 3, "");
        site.fails(&format!("hactl --url {url} --connect-timeout 1s run --lock l -- true"), 122, "");
    }
}

fn doctor_knows_a_wrong_password_and_no_command_gets_the_right_one(site: &Site) {
    let address = site.etcd.as_ref().unwrap().member(0).client_address();
    let etcdctl =
        format!("{} --command-timeout 30s --endpoints {address}", Program::find("etcdctl").unwrap());
    for step in ["user add root:s3cret", "user grant-role root root", "auth enable"] {
        site.ok(&format!("{etcdctl} {step}"));
    }
    let hactl = format!("hactl --ttl 1m --url etcd://root@{address}");
    assert!(
        !site.fails(&format!("HA_PASSWORD=wr0ng {hactl} doctor"), 4, "--password-file").contains("wr0ng")
    );
    site.write("password", "s3cret\n");
    site.ok(&format!("{hactl} --password-file password doctor"));
    assert!(!site.ok(&format!("HA_PASSWORD=s3cret {hactl} run --lock l -- env")).contains("s3cret"));
    assert!(
        !site
            .ok(&format!("HA_URL=etcd://root:s3cret@{address} hactl run --lock l -- env"))
            .contains("s3cret")
    );
    assert!(
        site.ok(&format!("HA_PASSWORD=s3cret {hactl} run --lock l --pass-password -- env"))
            .contains("s3cret")
    );
}

fn bench_prints_three_figures(site: &Site) {
    let figures = site.json("bench --rounds 10 --fail-overs 1");
    for (figure, rounds) in [("commit", 10), ("hand_over", 10), ("fail_over", 1)] {
        let (median, p99) =
            (figures[figure]["median_ms"].as_f64().unwrap(), figures[figure]["p99_ms"].as_f64().unwrap());
        assert!(figures[figure]["rounds"] == rounds && 0.0 < median && median <= p99, "{figures}");
    }
    assert_eq!(site.json("status locks")["locks"], json!([]));
}

fn serve_has_one_session_and_reads_its_file_again(site: &Site) {
    let leader = "[[run]]\nlead = 'e'\ncommand = ['sh', 'service', 'a']\n";
    let member = |port| {
        format!(
            "[[run]]\njoin = 'api'\naddress = 'h:{port}'\ncommand = 'sh -c \"echo $$ >pid{port}; exec sleep 3600\"'\n"
        )
    };
    let render = "[[render]]\nsource = 't'\ndestination = 'out'\nsettle = '50ms'\nreload_every = '0s'\n";
    site.write("t", "{{ available('api')[0].address }}\n");
    site.write("serve.toml", &format!("\u{feff}{leader}{}{render}", member(1)).replace('\n', "\r\n"));
    assert_eq!(site.json("serve --check -c serve.toml")["tasks"], 3);
    let mut serve = site.start("a", "hactl serve -c serve.toml");
    let start = site.wait_for_start(0);
    site.wait_for_text("out", "h:1");
    assert_eq!(site.json("status nodes")["nodes"], json!([{ "name": "a/serve" }]));

    site.write("serve.toml", "[[run]]\nleed = 'e'\n");
    serve.signal(Signal::HUP);
    site.wait_for_text("a.log", "did you mean `lead`");
    site.write("serve.toml", &format!("{}{render}{leader}", member(2)));
    serve.signal(Signal::HUP);
    site.wait_for_text("out", "h:2");
    assert!(is_running(start.pid) && !is_running(site.read("pid1").trim().parse().unwrap()));

    site.write("t", "another template\n");
    serve.signal(Signal::HUP);
    site.wait_for_text("out", "another template");
    site.write("serve.toml", &format!("{leader}stop_lost = '1h'\n"));
    serve.signal(Signal::HUP);
    site.wait_for_text(
        "a.log",
        "the previous configuration stays in effect: serve.toml, [[run]] 1: --stop-lost",
    );

    serve.signal(Signal::TERM);
    assert_eq!(serve.code(site), 0);
    assert_eq!(site.lines("journal")[1..], ["stopping a", "stopped a"]);
}

fn a_job_that_gives_up_on_its_lock_leaves_the_interval_to_the_next(site: &Site) {
    let mut holder = site.start("a", "hactl run --lock l");
    site.wait_for_text("a.log", "granted");
    site.fails("hactl run --lock l --once-per 3650d --try -- echo ran", 121, "not granted");
    holder.signal(Signal::TERM);
    assert_eq!([0, 1].map(|_| site.ok("hactl run --lock l --once-per 3650d -- echo ran")), ["ran\n", ""]);
}

fn partitions_are_deleted_once_their_members_have_stopped(site: &Site) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let url = format!("local://{}", site.path("store.db").display());
    let node = runtime.block_on(ha::builder().node("box-1").connect(url.as_str())).unwrap();
    let mut owned = runtime.block_on(node.partitions("shards", 2).unwrap().join()).unwrap();
    drop(runtime.block_on(owned.next()));
    site.fails("hactl partitions delete shards", 1, "in use by \"box-1\"");
    site.fails("hactl partitions delete shrads", 1, "is not there");
    runtime.block_on(owned.leave()).unwrap();
    assert!(site.ok("hactl status partitions").contains("shards"));
    site.wait("that the member has left", || {
        site.json("status partitions")["partitions"][0]["members"] == json!([])
    });
    assert_eq!(site.json("partitions delete shards")["answer"], "done");
    assert_eq!(site.json("status partitions")["partitions"], json!([]));
}
