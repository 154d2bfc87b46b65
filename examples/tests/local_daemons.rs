//! Tests each daemon as a separate process with file storage: its work, faults and bad input.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod engines;
mod site;

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::net::UnixDatagram;
use std::sync::{Arc, Mutex};

use axum::http::Request;
use ha_conformance::servers::{Address, Process};
use ha_conformance::timed_out;
use ha_examples::daemons::all_roles;
use ha_examples::daemons::stream::{Received, follow};
use ha_examples::service::database::Change;
use ha_examples::service::now;
use ha_examples::sql;
use serde_json::{Value, json};
use site::{BOXES, COUNTING, LONG, Outside, Site, assert_complete, index_of, program, until};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// An action that records the process ids of itself and its child, and waits for the file `go`.
const WAITING: &str = "['sh', '-c', 'sleep 100 & echo $$ $! >> FOLDER/$HA_EXECUTION; \
                       until [ -e FOLDER/go ]; do sleep 0.1; done']";

async fn begun(site: &Site, id: &str, times: usize) -> Vec<u32> {
    let line =
        until("the command begins", async || site.text(id).lines().nth(times - 1).map(String::from)).await;
    line.split(' ').map(|process| process.parse().unwrap()).collect()
}

async fn gone(processes: &[u32]) {
    let lives = |id: &u32| {
        std::fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|stat| !stat.contains(") Z"))
    };
    until("the command is gone", async || (!processes.iter().any(lives)).then_some(())).await;
}

async fn exit_code(process: &mut Process) -> Option<i32> {
    until("the daemon ends", async || (!process.is_running()).then_some(())).await;
    process.kill().unwrap().code()
}

async fn with_api(tables: &str) -> (Site, Process, String) {
    let site = Site::local(tables).await;
    let process = site.start("box-1", "api");
    let api = site.address("box-1", "api").await;
    (site, process, api)
}

#[test]
fn bad_settings_are_named_and_have_their_own_exit_code() {
    let folder = ha_conformance::servers::Folder::new("settings");
    std::fs::write(folder.path().join("typo"), "[timer.a]").unwrap();
    std::fs::write(folder.path().join("broken"), "[store]\npassword = hunter2").unwrap();
    std::fs::write(folder.path().join("users"), "[api]\nuser = 1").unwrap();
    for (flags, told) in [
        ("--node a", "no store is named"),
        ("--url memory: --lisen 1", "unknown flag \"--lisen\""),
        ("--url memory: --listen 0.0.0.0:0", "--advertise"),
        ("--url memory: --stop-timeout soon", "stop timeout"),
        ("--url memory: --config users", "in the table [api]"),
        ("--config typo", "unknown table [timer]"),
        ("--config broken", "broken, line 2"),
    ] {
        let mut daemon = std::process::Command::new(program("api"));
        let output = daemon.env_clear().current_dir(folder.path()).args(flags.split(' ')).output().unwrap();
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(
            output.status.code() == Some(2) && said.contains(told) && !said.contains("hunter2"),
            "{said}"
        );
    }
}

#[tokio::test]
async fn the_shipped_settings_start_every_daemon() {
    let site = Site::local("").await;
    let flags =
        ["--config", concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/one-box.toml"), "--listen", "127.0.0.1:0"];
    let variables = [format!("HA_URL={}", site.url), format!("HA_DATABASE={}", site.location)];
    let folder = site.folder.path().to_str().unwrap();
    let launch = |role| site.launch("box-1", role, &["-C", folder, &variables[0], &variables[1]], &flags);
    let mut daemons = Vec::from_iter(all_roles().map(launch));
    let mut digests = BTreeSet::new();
    for role in all_roles() {
        let address = site.address("box-1", role).await;
        assert_eq!(site.client.get(&format!("{address}/health")).await.unwrap().0, 200);
        digests.insert(site.member("box-1", role).await.unwrap().labels["settings"].clone());
    }
    let _other = site.start("box-2", "api");
    site.address("box-2", "api").await;
    assert!(
        digests.len() == 1
            && !digests.contains(&site.member("box-2", "api").await.unwrap().labels["settings"])
    );
    site.reaches("SELECT count(*) FROM cursors WHERE name = 'timer.minute'", 1).await;
    for daemon in &mut daemons {
        assert_eq!(daemon.terminate(LONG).unwrap().code(), Some(0));
    }
}

#[tokio::test]
async fn a_twin_and_a_file_for_several_hosts_are_refused_and_a_restart_takes_over() {
    let site = Site::local("").await;
    let _original = site.launch("box-3", "api", &["HA_TTL=5s"], &[]);
    let address = site.address("box-3", "api").await;
    assert_eq!(exit_code(&mut site.launch("box-3", "api", &[], &["--ttl", "2s"])).await, Some(1));
    let shared = ["--require", "hosts", "--database", "postgres://127.0.0.1:1/records"];
    assert_eq!(exit_code(&mut site.launch("box-2", "api", &[], &shared)).await, Some(1));
    assert_eq!(site.address("box-3", "api").await, address);
    // If the restart waited for this ttl, the test would time out.
    let mut first = site.launch("box-1", "api", &["HA_TTL=5m"], &[]);
    site.address("box-1", "api").await;
    let before = site.member("box-1", "api").await.unwrap().incarnation;
    first.kill();
    let _second = site.start("box-1", "api");
    until("the restart", async || site.member("box-1", "api").await.filter(|now| now.incarnation > before))
        .await;
}

#[tokio::test]
async fn a_daemon_works_while_its_port_is_in_use_and_is_ready_once_it_is_free() {
    let site = Site::local("[timers.t]\nevery = '200ms'").await;
    let address = Address::free(&[8_080]).port(8_080).to_string();
    let (taken, manager) = (std::net::TcpListener::bind(&address).unwrap(), site.file("notify"));
    let systemd = UnixDatagram::bind(&manager).unwrap();
    let received = Arc::new(Mutex::new(BTreeSet::new()));
    let (receiving, mut state) = (Arc::clone(&received), [0; 32]);
    systemd.set_read_timeout(Some(LONG)).unwrap();
    std::thread::spawn(move || {
        while let Ok(length) = systemd.recv(&mut state) {
            receiving.lock().unwrap().insert(String::from_utf8_lossy(&state[..length]).into_owned());
        }
    });
    let has_received = |state: &str| received.lock().unwrap().contains(state);
    let variables = ["HA_LISTEN=the flag wins", &format!("NOTIFY_SOCKET={}", manager.display())];
    let mut timers = site.launch("box-1", "timers", &variables, &["--listen", &address]);
    site.logs("box-1", "timers", "cannot listen on").await;
    site.reaches("SELECT count(*) FROM triggers", 2).await;
    assert!(site.member("box-1", "timers").await.is_none() && !has_received("READY=1"));
    drop(taken);
    assert_eq!(site.address("box-1", "timers").await, format!("http://{address}"));
    assert_eq!(timers.terminate(LONG).unwrap().code(), Some(0));
    let all = async || ["READY=1", "WATCHDOG=1", "STOPPING=1"].into_iter().all(has_received).then_some(());
    until("systemd has got all notifications", all).await;
}

#[tokio::test]
async fn a_node_without_its_database_stays_a_member_and_is_not_ready() {
    let site = Site::local("").await;
    let _api = site.launch(
        "box-1",
        "api",
        &[&format!("HA_DATABASE={}", site.file("later/records.db").display())],
        &[],
    );
    site.logs("box-1", "api", "the database is away").await;
    let member =
        until("not ready", async || site.member("box-1", "api").await.filter(|member| !member.ready)).await;
    let api = format!("http://{}", member.address.unwrap());
    assert_eq!(site.client.get(&format!("{api}/health")).await.unwrap().0, 503);
    let (status, answer) = site.send("POST", &format!("{api}/executions"), json!({ "action": "a" })).await;
    assert!(status == 503 && answer["error"].as_str().unwrap().contains("cannot open"), "{answer}");
    std::fs::create_dir(site.file("later")).unwrap();
    site.request(&site.address("box-1", "api").await, json!({ "action": "a" })).await;
}

#[tokio::test]
async fn additions_to_a_key_at_three_nodes_lose_no_update() {
    let site = Site::local("").await;
    let mut processes = site.three("api").await;
    let mut keys = Vec::new();
    for host in BOXES {
        keys.push(format!("{}/keys/n", site.address(host, "api").await));
    }
    for alive in [3, 2] {
        let add = async |key: &String| {
            for _ in 0..5 {
                assert_eq!(site.send("POST", &format!("{key}/add"), json!(1)).await.0, 200);
            }
        };
        futures_util::future::join_all(keys[..alive].iter().cycle().take(10).map(add)).await;
        processes[2].kill();
    }
    assert_eq!(site.client.get(&keys[1]).await.unwrap().1, 100);
    assert_eq!(site.send("PUT", &keys[0], json!("text")).await.0, 200);
    assert_eq!(site.send("POST", &format!("{}/add", keys[1]), json!(1)).await.0, 409);
    assert_eq!(site.send("DELETE", &keys[1], Value::Null).await.0, 200);
    assert_eq!(site.client.get(&keys[0]).await.unwrap().0, 404);
}

#[tokio::test]
async fn of_nodes_that_create_one_rule_or_key_together_one_succeeds() {
    let site = Site::local("").await;
    let mut processes = site.three("api").await;
    for (path, alive) in [("rules/a", 3), ("keys/a", 3), ("rules/b", 2), ("keys/b", 2)] {
        if alive == 2 {
            processes[2].kill();
        }
        let create = async |host: &&str| {
            let request = Request::put(format!("{}/{path}", site.address(host, "api").await));
            let rule = json!({ "trigger": "t", "action": host });
            site.client.send(request.header("if-none-match", "*"), Some(&rule)).await.unwrap().0.as_u16()
        };
        let mut answers = futures_util::future::join_all(BOXES[..alive].iter().map(create)).await;
        answers.sort_unstable();
        assert_eq!(answers, [200, 412, 412][..alive]);
    }
}

#[tokio::test]
async fn only_users_are_served_and_a_node_with_other_users_than_most_is_not_ready() {
    let site =
        Site::local("[api.users]\nfoo = '2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae'")
            .await;
    let (mut first, _second) = (site.start("box-1", "api"), site.start("box-2", "api"));
    let (api, _) = (site.address("box-2", "api").await, site.address("box-1", "api").await);
    for (header, status) in [
        ("Bearer foo", 200),
        ("bearer foo", 200),
        ("BEARER  foo", 200),
        ("Bearer FOO", 401),
        ("Bearer bar", 401),
        ("foo", 401),
    ] {
        let request = Request::get(format!("{api}/rules")).header("authorization", header);
        assert_eq!(site.client.send(request, None).await.unwrap().0, status);
    }
    assert_eq!(site.client.get(&format!("{api}/rules")).await.unwrap().0, 401);
    assert_eq!(site.client.get(&format!("{api}/health")).await.unwrap().0, 200);
    let _stream = site.start("box-1", "stream");
    let events = format!("{}/events", site.address("box-1", "stream").await);
    assert_eq!(site.client.get(&events).await.unwrap().0, 401);
    std::fs::write(site.file("settings.toml"), site.text("settings.toml").replace("foo = '2", "foo = '3"))
        .unwrap();
    let _odd = site.start("box-3", "api");
    site.logs("box-3", "api", "most nodes have another table").await;
    until("not ready", async || site.member("box-3", "api").await.filter(|member| !member.ready)).await;
    first.kill();
    site.address("box-3", "api").await;
    assert!(!site.text("box-2-api.log").contains("most nodes"));
}

#[tokio::test]
async fn each_way_in_which_a_command_ends_is_recorded_and_the_runner_goes_on() {
    let (site, _api, api) = with_api(&format!(
        "[actions]\nmissing.command = ['FOLDER/absent']\nbad.command = ['sh', '-c', 'echo no; exit 3']\n\
         slow = {{ command = {WAITING}, timeout = '2s' }}\ncat.command = ['cat']\nnoop = {{}}\n\
         loud.command = ['sh', '-c', 'yes | head -c 3000000']\n\
         secret.command = ['sh', '-c', 'echo [$HA_TTL]']"
    ))
    .await;
    let _runner = site.launch("box-1", "runner", &["HA_TTL=20s"], &[]);
    for (action, state, result) in [
        ("missing", "failed", "cannot run"),
        ("unknown", "failed", "knows no action"),
        ("bad", "failed", "exit status: 3"),
        ("slow", "timeout", "longer than 2s"),
        ("loud", "succeeded", "y\\ny"),
        ("secret", "succeeded", "[]"),
        ("cat", "succeeded", r#"{"n":7}"#),
        ("noop", "succeeded", r#"{"n":7}"#),
    ] {
        site.request(&api, json!({ "id": action, "action": action, "input": { "n": 7 } })).await;
        let execution = site.ended(&api, action).await;
        assert!(
            execution["state"] == state && execution["result"].to_string().contains(result),
            "{execution}"
        );
    }
    gone(&begun(&site, "slow", 1).await).await;
    let executions = format!("{api}/executions");
    assert_eq!(site.send("POST", &executions, json!({ "id": "cat", "action": "bad" })).await.0, 200);
    assert_eq!(site.send("POST", &executions, json!({ "id": "a b", "action": "cat" })).await.0, 400);
    assert_eq!(site.count("SELECT count(*) FROM queue").await, 0, "a known id must not queue anything");
}

#[tokio::test]
async fn the_command_of_a_killed_or_frozen_runner_dies_and_its_execution_ends_once() {
    let tables = format!(
        "[actions]\nwait.command = {WAITING}\nwait.attempts = 20\n\
         once = {{ command = {WAITING}, attempts = 1 }}"
    );
    let (site, _api, api) = with_api(&tables).await;
    let mut killed = site.start("box-1", "runner");
    site.request(&api, json!({ "id": "a", "action": "wait" })).await;
    site.request(&api, json!({ "id": "b", "action": "once" })).await;
    let first = [begun(&site, "a", 1).await, begun(&site, "b", 1).await].concat();
    killed.kill();
    gone(&first).await;
    let mut frozen = site.launch("box-2", "runner", &["HA_TTL=3s"], &[]);
    let second = begun(&site, "a", 2).await;
    assert_eq!(site.ended(&api, "b").await["state"], "abandoned");
    site.freeze(&mut frozen);
    gone(&second).await;
    let mut last = site.start("box-3", "runner");
    site.reaches("SELECT count(*) FROM executions WHERE id = 'a' AND node = 'box-3/runner'", 1).await;
    frozen.resume();
    std::fs::write(site.file("go"), "").unwrap();
    let execution = site.ended(&api, "a").await;
    assert_eq!((&execution["state"], &execution["node"]), (&json!("succeeded"), &json!("box-3/runner")));
    last.kill();
    site.request(&api, json!({ "id": "c", "action": "wait" })).await;
    assert_eq!(site.ended(&api, "c").await["node"], "box-2/runner");
    assert_eq!(site.count("SELECT count(*) FROM events WHERE kind = 'execution'").await, 3);
    assert_eq!(site.text("b").lines().count(), 1);
}

#[tokio::test]
async fn at_sigterm_a_runner_finishes_its_command_but_only_until_the_deadline() {
    // The shutdown must not end the command by taking its permit.
    let (site, _api, api) = with_api(&format!("[actions.wait]\ncommand = {WAITING}\nconcurrency = 1")).await;
    site.request(&api, json!({ "id": "a", "action": "wait" })).await;
    let mut hasty = site.launch("box-1", "runner", &[], &["--stop-timeout", "200ms"]);
    let first = begun(&site, "a", 1).await;
    assert_eq!(hasty.terminate(LONG).unwrap().code(), Some(0));
    gone(&first).await;
    let mut patient = site.launch("box-2", "runner", &[], &["--stop-timeout", "80s"]);
    begun(&site, "a", 2).await;
    let stopping = tokio::task::spawn_blocking(move || patient.terminate(LONG));
    site.logs("box-2", "runner", "stops").await;
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    std::fs::write(site.file("go"), "").unwrap();
    assert_eq!(stopping.await.unwrap().unwrap().code(), Some(0));
    assert_eq!(site.ended(&api, "a").await["state"], "succeeded");
}

#[tokio::test]
async fn a_policy_bounds_the_commands_of_all_runners_and_no_permit_dies_with_one() {
    let step = "echo + $HA_TOKEN$HA_EXECUTION >> FOLDER/steps; sleep 0.2; \
                echo - $HA_TOKEN$HA_EXECUTION >> FOLDER/steps";
    let (site, _api, api) = with_api(&format!(
        "[runner]\nparallel = 4\n[actions]\ntwo = {{ command = ['sh', '-c', '{step}'], concurrency = 2 }}\n\
         one = {{ command = {WAITING}, concurrency = 1, per = '/host', when_full = 'cancel' }}"
    ))
    .await;
    let mut runners = site.three("runner").await;
    for _ in 0..20 {
        site.request(&api, json!({ "action": "two" })).await;
    }
    let running = async || site.rows("SELECT node FROM executions WHERE state = 'running'").await.pop();
    runners[index_of(until("a command runs", running).await.text(0))].kill();
    site.reaches("SELECT count(*) FROM executions WHERE state = 'succeeded'", 20).await;
    let steps = site.text("steps");
    let ended = steps.lines().filter(|step| steps.contains(&step.replacen('+', "-", 1)));
    let at_once = ended.scan(0, |running, step| {
        *running += if step.starts_with('+') { 1 } else { -1 };
        Some(*running)
    });
    assert!(at_once.max().unwrap() <= 2, "{steps}");
    for (id, host) in [("a", "x"), ("b", "y")] {
        site.request(&api, json!({ "id": id, "action": "one", "input": { "host": host } })).await;
        begun(&site, id, 1).await;
    }
    site.request(&api, json!({ "id": "c", "action": "one", "input": { "host": "x" } })).await;
    assert_eq!(site.ended(&api, "c").await["state"], "canceled");
}

#[tokio::test]
async fn timers_go_on_beside_a_bad_one_and_when_their_leader_is_killed() {
    let tables =
        "[timers]\nnever.cron = '0 0 30 2 *'\nsecond.cron = '* * * * * *'\npast.at = '2020-01-01T00:00:00Z'";
    let site = Site::local(tables).await;
    let mut timers = site.three("timers").await;
    site.logs("box-1", "timers", "never fires").await;
    site.reaches("SELECT count(*) FROM triggers WHERE kind = 'timer.second'", 2).await;
    let leader = index_of(site.rows("SELECT node FROM triggers ORDER BY seq DESC").await[0].text(0));
    for (index, host) in BOXES.into_iter().enumerate() {
        let address = site.address(host, "timers").await;
        let (status, answer) = site.client.get(&format!("{address}/leader")).await.unwrap();
        assert_eq!(status.is_success(), index == leader, "{answer}");
        let metrics = site.client.get(&format!("{address}/metrics")).await.unwrap().1;
        assert!(
            metrics
                .as_str()
                .unwrap()
                .lines()
                .any(|line| line.starts_with("ha_session_up{") && line.ends_with(" 1"))
        );
    }
    timers[leader].kill();
    site.reaches("SELECT count(DISTINCT node) FROM triggers", 2).await;
    assert_complete(
        &site.rows("SELECT id, token FROM triggers WHERE kind = 'timer.second' ORDER BY seq").await,
        1_000,
    );
    assert_eq!(site.count("SELECT count(*) FROM triggers WHERE kind = 'timer.past'").await, 1);
}

#[tokio::test]
async fn each_webhook_is_evaluated_once_while_an_engine_is_killed() {
    let (site, _api, api) = with_api("").await;
    let rule = json!({ "trigger": "webhook.push", "criteria": { "/even": true }, "action": "deploy" });
    assert_eq!(site.send("PUT", &format!("{api}/rules/r"), rule).await.0, 200);
    let bad = json!({ "trigger": "t", "criteria": { "even": true }, "action": "a" });
    assert_eq!(site.send("PUT", &format!("{api}/rules/bad"), bad).await.0, 400);
    let mut engines = site.three("rules").await;
    for number in 0..200 {
        let request = Request::post(format!("{api}/webhooks/push")).header("idempotency-key", number / 2);
        let (status, _) =
            site.client.send(request, Some(&json!({ "even": number / 2 % 2 == 0 }))).await.unwrap();
        assert_eq!(status, if number % 2 == 0 { 202 } else { 200 });
        if number % 80 == 79 {
            engines[number / 80].kill();
        }
    }
    site.reaches("SELECT count(*) FROM triggers WHERE evaluated_token > 0", 100).await;
    assert_eq!(site.count("SELECT count(*) FROM executions").await, 50);
    assert_eq!(site.send("DELETE", &format!("{api}/rules/r"), Value::Null).await.0, 200);
    assert_eq!(site.client.get(&format!("{api}/rules")).await.unwrap().1, json!({}));
}

#[tokio::test]
async fn outside_jobs_and_their_hooks_outlive_a_tracker_and_a_notifier() {
    let (outside, url) = Outside::start().await;
    let (site, _api, api) = with_api(&format!(
        "[actions.job]\noutside = true\n[tracker]\nallow = ['{url}/jobs/']\nevery = '300ms'\n\
         [notifier.hooks]\nchat = '{url}/hook'"
    ))
    .await;
    let _runner = site.start("box-1", "runner");
    for (id, path) in [("a", "jobs/succeeded"), ("b", "jobs/failed"), ("c", "hook"), ("d", "jobs/../hook")] {
        let input = json!({ "url": format!("{url}/{path}") });
        site.request(&api, json!({ "id": id, "action": "job", "input": input, "notify": "chat" })).await;
    }
    let mut first = [site.start("box-1", "tracker"), site.start("box-1", "notifier")];
    until("polls and posts", async || {
        outside.with(|traffic| traffic.polls > 3 && traffic.refused > 2).then_some(())
    })
    .await;
    for process in &mut first {
        process.kill();
    }
    let _others = (site.three("tracker").await, site.three("notifier").await);
    outside.with(|traffic| traffic.is_open = true);
    site.reaches("SELECT count(*) FROM notifications WHERE state = 'sent'", 4).await;
    assert_eq!(site.ended(&api, "a").await["state"], "succeeded");
    assert_eq!(site.ended(&api, "b").await["result"], json!({ "state": "failed" }));
    for id in ["c", "d"] {
        assert!(site.ended(&api, id).await["result"]["error"].as_str().unwrap().contains("allowed"));
    }
    let posts = outside.with(|traffic| BTreeSet::from_iter(traffic.posts.clone()));
    assert_eq!(Vec::from_iter(posts), ["a", "b", "c", "d"]);
}

#[tokio::test]
async fn the_backup_scheduler_offers_again_what_the_store_has_lost() {
    let (site, _api, api) = with_api("[actions.noop]\n[notifier]\nreschedule = '500ms'").await;
    let mut notifiers = site.three("notifier").await;
    site.reaches("SELECT count(*) FROM runs", 1).await;
    notifiers[index_of(site.rows("SELECT node FROM runs").await[0].text(0))].kill();
    site.request(&api, json!({ "id": "a", "action": "noop" })).await;
    // Mark the row as offered, although the work-set does not have it.
    site.database
        .write(Change::default().then(sql!("UPDATE queue SET offered = $1", now() + 2_000)))
        .await
        .unwrap();
    let _runner = site.start("box-1", "runner");
    assert_eq!(site.ended(&api, "a").await["state"], "succeeded");
}

#[tokio::test]
async fn a_client_of_the_stream_resumes_at_another_node_and_is_told_of_a_gap() {
    let (site, _api, api) = with_api("[collector]\nevery = '500ms'\nkeep = '1ms'").await;
    let mut streams = site.three("stream").await;
    let client = |after| {
        let (group, got) =
            (site.console.group("stream").unwrap(), Arc::new(Mutex::new(Vec::<Received>::new())));
        let keep = Arc::clone(&got);
        tokio::spawn(async move { follow(&group, after, |event| keep.lock().unwrap().push(event)).await });
        got
    };
    let got = client(0);
    for round in 1..=3 {
        for _ in 0..5 {
            site.send("POST", &format!("{api}/webhooks/push"), json!({ "text": "two\n\nlines" })).await;
        }
        let last = until("five more events", async || got.lock().unwrap().get(round * 5 - 1).cloned()).await;
        match round {
            1 => drop(streams[index_of(&last.node)].kill()),
            2 => site.freeze(&mut streams[index_of(&last.node)]),
            _ => {}
        }
    }
    assert_eq!(Vec::from_iter(got.lock().unwrap().iter().map(|event| event.id)), Vec::from_iter(1..=15));
    let _collector = site.start("box-1", "collector");
    site.reaches("SELECT count(*) = 0 FROM events", 1).await;
    let late = client(3);
    let gap = until("the gap", async || late.lock().unwrap().first().cloned()).await;
    assert_eq!((gap.kind.as_str(), gap.data.as_str()), ("gap", r#"{"after":3,"through":15}"#));
}

#[tokio::test]
async fn a_client_that_is_ahead_of_the_database_is_told_of_a_gap_and_gets_the_next_event() {
    let (site, _api, api) = with_api("").await;
    let _stream = site.start("box-1", "stream");
    let push = async || site.send("POST", &format!("{api}/webhooks/push"), json!({})).await;
    push().await;
    let (group, got) = (site.console.group("stream").unwrap(), Arc::new(Mutex::new(Vec::<Received>::new())));
    let keep = Arc::clone(&got);
    tokio::spawn(async move { follow(&group, 999_999, |event| keep.lock().unwrap().push(event)).await });
    let event =
        async |number: usize| until("an event", async || got.lock().unwrap().get(number).cloned()).await;
    assert_eq!(event(0).await.data, r#"{"after":999999,"through":1}"#);
    push().await;
    assert_eq!(event(1).await.id, 2);

    // Roll the database back while the client is connected.
    site.database.write(Change::default().then(sql!("DELETE FROM events WHERE seq = 2"))).await.unwrap();
    assert_eq!(event(2).await.data, r#"{"after":2,"through":1}"#);
}

#[tokio::test]
async fn collectors_delete_only_what_is_old_and_finished_once_per_interval() {
    let site = Site::local("[collector]\nevery = '500ms'\nkeep = '1h'").await;
    let fill = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2500)
                INSERT INTO executions (id, action, input, notify, ended, node, token, at)
                SELECT i, 'a', 'null', '', CASE i WHEN 1 THEN 0 WHEN 2 THEN $1 ELSE 5 END, \
                'old', 1, 5 FROM n";
    site.database.write(Change::default().then(sql!(fill, now()))).await.unwrap();
    let mut collectors = site.three("collector").await;
    site.reaches("SELECT count(*) <= 2 FROM executions", 1).await;
    let last = index_of(site.rows("SELECT node FROM runs ORDER BY due DESC").await[0].text(0));
    collectors[last].kill();
    collectors[(last + 1) % 3].kill();
    site.reaches("SELECT count(*) FROM runs", site.count("SELECT count(*) FROM runs").await + 3).await;
    let left = site.rows("SELECT id FROM executions ORDER BY id").await;
    assert_eq!(Vec::from_iter(left.iter().map(|row| row.text(0))), ["1", "2"]);
    let runs = site.rows("SELECT due FROM runs ORDER BY rowid").await;
    assert!(runs.windows(2).all(|pair| pair[1].number(0) >= pair[0].number(0) + 500), "{runs:?}");
}

fn sensors(strategy: &str, names: &str) -> String {
    let tables = names.chars().map(|name| format!("[sensors.run.{name}]\ncommand = {COUNTING}\n"));
    format!("[sensors]\nstrategy = {strategy}\n{}", tables.collect::<String>())
}

/// Waits until `wanted` accepts the owners. They are a string with the number of each sensor's
/// host, in the order of the sensors' names.
async fn owners(site: &Site, wanted: impl Fn(&str) -> bool) -> String {
    until("the owners", async || {
        let cursors = site.rows("SELECT node FROM cursors ORDER BY name").await;
        Some(cursors.iter().map(|row| &row.text(0)[4..5]).collect::<String>()).filter(|owners| wanted(owners))
    })
    .await
}

#[tokio::test]
async fn a_sensor_that_prints_rubbish_or_cannot_start_stops_no_other() {
    let rubbish =
        r#"['sh', '-c', 'printf "\377 no\n[1]\n"; head -c 600000 /dev/zero; echo {}; echo {\"id\":1}']"#;
    let site = Site::local(&format!(
        "[sensors.run]\nnoisy.command = {rubbish}\nmissing.command = ['FOLDER/absent']"
    ))
    .await;
    let _sensors = site.start("box-1", "sensors");
    for text in ["prints no JSON object", "cannot run", "starts the sensor \"noisy\" again in 1s"] {
        site.logs("box-1", "sensors", text).await;
    }
    let triggers = site.rows("SELECT id FROM triggers").await;
    assert_eq!(Vec::from_iter(triggers.iter().map(|row| row.text(0))), ["sensor.noisy:1"]);
}

#[tokio::test]
async fn a_flood_of_rubbish_starves_neither_another_sensor_nor_the_end_of_the_daemon() {
    let site = Site::local(&format!("[sensors.run]\na.command = ['yes']\nb.command = {COUNTING}")).await;
    let mut sensors = site.start("box-1", "sensors");
    site.logs("box-1", "sensors", "(1024 times)").await;
    let before = site.count("SELECT count(*) FROM triggers").await;
    site.reaches("SELECT count(*) FROM triggers", before + 2).await;
    assert_eq!(sensors.terminate(LONG).and_then(|status| status.code()), Some(0));
}

#[tokio::test]
async fn when_the_assigning_box_dies_only_its_sensors_move_and_lose_no_event() {
    let site = Site::local(&sensors("'even'", "abcdef")).await;
    let mut boxes = site.three("sensors").await;
    let before =
        owners(&site, |owners| ["1", "2", "3"].iter().all(|host| owners.matches(host).count() == 2)).await;
    let report = site.console.inspect().partitions(ha_examples::daemons::sensors::PARTITIONS).await.unwrap();
    let dead = index_of(&report.found.unwrap().assignor.unwrap().node);
    let tokens = async || {
        let rows = site.rows("SELECT name, token FROM fences").await;
        BTreeMap::from_iter(rows.iter().map(|row| (row.text(0).to_owned(), row.number(1))))
    };
    let (old, number) = (tokens().await, &BOXES[dead][4..]);
    boxes[dead].kill();
    owners(&site, |owners| !owners.contains(number)).await;
    for ((old, new), owner) in old.values().zip(tokens().await.values()).zip(before.chars()) {
        assert_eq!(new > old, number.starts_with(owner), "{before}");
    }
    site.reaches("SELECT count(*) FROM triggers WHERE kind = 'sensor.a'", 3).await;
    for name in "abcdef".chars() {
        let query =
            sql!("SELECT id, token FROM triggers WHERE kind = $1 ORDER BY seq", &format!("sensor.{name}"));
        assert_complete(
            &until("three events", async || {
                site.database.read(query.clone()).await.ok().filter(|rows| rows.len() > 2)
            })
            .await,
            1,
        );
    }
}

#[tokio::test]
async fn a_sensor_runs_only_on_a_box_with_the_label_that_it_requires() {
    for strategy in ["'even'", "'elect'", "{ named = 1 }"] {
        let site = Site::local(&format!("{}requires = {{ runner = 'yes' }}", sensors(strategy, "ab"))).await;
        let labelled = site.file("labelled.toml");
        std::fs::write(
            &labelled,
            format!("{}\n[service.labels]\nrunner = 'yes'", site.text("settings.toml")),
        )
        .unwrap();
        let start = |host| site.launch(host, "sensors", &[], &["--config", labelled.to_str().unwrap()]);
        let _plain = site.start("box-1", "sensors");
        site.reaches("SELECT count(*) FROM triggers", 3).await;
        let mut second = start("box-2");
        owners(&site, |owners| owners == "12").await;
        second.kill();
        let _third = start("box-3");
        owners(&site, |owners| owners == "13").await;
        assert_eq!(
            site.count("SELECT count(*) FROM triggers WHERE kind = 'sensor.b' AND node LIKE 'box-1%'").await,
            0
        );
    }
}

#[tokio::test]
async fn sensors_convert_to_names_box_by_box_and_a_new_one_disturbs_no_other() {
    let numbered = sensors("'even'", "bc");
    let site = Site::local(&numbered).await;
    let start = |host: &str, version: u32, names| {
        let (file, named) = (site.file(&format!("{host}.toml")), format!("{{ named = {version} }}"));
        let settings = site.text("settings.toml");
        let (common, _) = settings.split_once("[sensors]").unwrap();
        std::fs::write(&file, format!("{common}{}", sensors(&named, names))).unwrap();
        site.launch(host, "sensors", &[], &["--config", file.to_str().unwrap()])
    };
    let mut old = site.start("box-1", "sensors");
    owners(&site, |owners| owners == "11").await;
    let _converted = start("box-2", 1, "bc");
    let report = async || site.console.inspect().partitions(ha_examples::daemons::sensors::PARTITIONS).await;
    until("that box-2 waits", async || report().await.ok()?.problems.pop()).await;
    site.reaches("SELECT count(*) FROM triggers", site.count("SELECT count(*) FROM triggers").await + 4)
        .await;
    assert_eq!(site.count("SELECT count(*) FROM triggers WHERE node LIKE 'box-2%'").await, 0);
    old.terminate(LONG);
    owners(&site, |owners| owners == "22").await;
    let tokens = "SELECT sum(token) FROM fences WHERE name <> 'sensor.a'";
    let before = site.count(tokens).await;
    let _with_a_new_sensor = start("box-1", 2, "abc");
    owners(&site, |owners| owners == "122").await;
    assert_eq!(site.count(tokens).await, before);
}

#[tokio::test]
async fn one_elected_sensor_can_be_handed_over_while_the_others_stay() {
    let site = Site::local(&sensors("'elect'", "abc")).await;
    let mut first = site.start("box-1", "sensors");
    owners(&site, |owners| owners == "111").await;
    let (_second, steering) = (site.start("box-2", "sensors"), site.console.steer());
    let hand_over = async || steering.hand_over("sensor.b", Some("box-2/sensors")).await.ok();
    until("the hand-over", async || matches!(hand_over().await, Some(ha::steer::Answer::Done)).then_some(()))
        .await;
    owners(&site, |owners| owners == "121").await;
    first.kill();
    owners(&site, |owners| owners == "222").await;
}

#[tokio::test]
async fn static_strategies_place_sensors_as_told_and_leave_those_of_a_dead_box_alone() {
    // The hashes of the names begin with ca, 3e and 2e.
    for (strategy, placed) in [
        ("{ map = { a = 'box-1', b = 'box-2', c = 'box-2' } }", "122"),
        ("{ ranges = ['box-1', 'box-2'] }", "211"),
        ("{ key = 'map' }", "112"),
    ] {
        let (site, _api, api) = with_api(&sensors(strategy, "abc")).await;
        let (_first, mut second) = (site.start("box-1", "sensors"), site.start("box-2", "sensors"));
        let put = async |c: &str| {
            site.send("PUT", &format!("{api}/keys/map"), json!({ "a": "box-1", "b": "box-1", "c": c })).await
        };
        put("box-2").await;
        owners(&site, |owners| owners == placed).await;
        second.kill();
        let events = "SELECT count(*) FROM triggers";
        site.reaches(events, site.count(events).await + 6).await;
        assert_eq!(owners(&site, |_| true).await, placed);
        if strategy.contains("key") {
            put("box-1").await;
            owners(&site, |owners| owners == "111").await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark; examples/daemons/README.md says how to run it"]
#[expect(clippy::print_stdout, reason = "a benchmark talks to its reader")]
async fn benchmark() {
    let fill = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $1)
                INSERT INTO executions (id, action, input, notify, state, ended, node, token, at)
                SELECT hex(randomblob(12)), 'old', 'null', '', 'succeeded', 5, 'old', 1, 5 FROM n";
    for (action, count, old) in [("noop", 6_400, 1_u64), ("noop", 6_400, 100_000), ("true", 640, 1)] {
        // Use the disk, because the folders of other tests are in memory.
        let disk = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("benchmark-{}", now()));
        std::fs::create_dir_all(&disk).unwrap();
        let (url, location) =
            (format!("local://{}/ha.db", disk.display()), format!("{}/records.db", disk.display()));
        let tables = "[runner]\nparallel = 256\n[actions]\nnoop = {}\ntrue.command = ['true']";
        let site =
            Site::new(ha_conformance::servers::Folder::new("benchmark"), &url, &location, tables).await;
        site.database.write(Change::default().then(sql!(fill, old))).await.unwrap();
        let daemons = [site.start("box-1", "api"), site.start("box-1", "runner")];
        let (api, _) = (site.address("box-1", "api").await, site.address("box-1", "runner").await);
        let (began, client) = (now(), async |_| {
            for _ in 0..count / 64 {
                site.request(&api, json!({ "action": action })).await;
            }
        });
        futures_util::future::join_all((0..64).map(client)).await;
        site.reaches("SELECT count(*) = 0 FROM queue", 1).await;
        let rate = count * 1_000 / (now() - began);
        assert_eq!(
            site.count("SELECT count(*) FROM executions WHERE state = 'succeeded'").await,
            count + old
        );
        let ticks = |daemon: &Process| {
            let stat = std::fs::read_to_string(format!("/proc/{}/stat", daemon.id())).unwrap();
            stat.split(' ').skip(13).take(4).map(|ticks| ticks.parse::<u64>().unwrap()).sum::<u64>()
        };
        let each = daemons.iter().map(ticks).sum::<u64>() * 10_000 / count;
        println!(
            "{action}, beside {old} old ones: {rate} executions a second, {each} µs of processor time each"
        );
        drop((daemons, site));
        std::fs::remove_dir_all(disk).unwrap();
    }
}

#[tokio::test]
async fn a_sensor_starts_again_although_a_stray_process_keeps_its_output_open() {
    let orphan = "['sh', '-c', 'setsid sh -c \"echo >FOLDER/left; while echo; do sleep 3; done\" & \
                 until [ -e FOLDER/left ]; do sleep 0.1; done']";
    let site = Site::local(&format!("[sensors.run]\nleaky.command = {orphan}")).await;
    let _sensors = site.start("box-1", "sensors");
    site.logs("box-1", "sensors", "starts the sensor \"leaky\" again").await;
}

#[tokio::test]
async fn a_stream_ends_when_its_node_cannot_read() {
    let site = Site::local("").await;
    let _stream = site.start("box-1", "stream");
    let address = site.address("box-1", "stream").await.replace("http://", "");
    let mut client = tokio::net::TcpStream::connect(address).await.unwrap();
    client.write_all(b"GET /events HTTP/1.0\r\n\r\n").await.unwrap();
    let mut status = [0; 12];
    client.read_exact(&mut status).await.unwrap();
    assert!(status.ends_with(b"200"));
    let records = rusqlite::Connection::open(&site.location).unwrap();
    records.execute_batch("ALTER TABLE events RENAME COLUMN seq TO broken").unwrap();
    let ended = tokio::time::timeout(LONG, client.read_to_end(&mut Vec::new())).await;
    if ended.is_err() {
        timed_out("the stream stays open without events");
    }
}

#[tokio::test]
async fn a_name_that_could_pass_for_another_id_is_refused() {
    let (site, _api, api) = with_api("").await;
    assert_eq!(site.send("POST", &format!("{api}/webhooks/a:b"), json!({})).await.0, 400);
    let execution = json!({ "id": "rule@timer.t:1", "action": "noop" });
    assert_eq!(site.send("POST", &format!("{api}/executions"), execution).await.0, 400);
}

#[tokio::test]
async fn records_that_other_hosts_cannot_share_are_refused() {
    let site = Site::local("").await;
    let _hosts = site.launch("box-1", "api", &["HA_REQUIRE=hosts"], &[]);
    site.logs("box-1", "api", "each host would have records of its own").await;
    let _libpq = site.launch("box-2", "api", &["HA_DATABASE=host=db password=s3cret"], &[]);
    site.logs("box-2", "api", "write the database as a URL").await;
    assert!(!site.text("box-2-api.log").contains("s3cret"));
}
