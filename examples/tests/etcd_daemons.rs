//! All daemons on etcd and PostgreSQL.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod site;

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};

use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Address, Folder, Process, Test, need, run_trials, testbed, trials};
use ha_examples::daemons::{ROLES, stream};
use ha_examples::service::database::Change;
use ha_examples::service::now;
use ha_examples::sql;
use serde_json::json;
use site::postgres::Postgres;
use site::rules::SERVING;
use site::{COUNTING, LONG, Outside, Site, assert_complete, until};

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("daemons", testbed::run:
        every_daemon_survives_a_kill_a_freeze_and_restarts_of_the_store_and_the_database,
        engines_agree_on_a_database_of_an_older_release,
    );
    run_trials(1, trials(&["etcd", "postgres-15"], &[tests]))
}

fn start_box(site: &Site, host: &str) -> [Process; 9] {
    ROLES.map(|role| site.launch(host, role, &["HA_TTL=4s"], &[]))
}

async fn is_gone(site: &Site, host: &str) {
    for role in ROLES {
        let group = site.console.group(role).unwrap();
        until(role, async || group.read().await.ok()?.get(&format!("{host}/{role}")).is_none().then_some(()))
            .await;
    }
}

/// Waits until new work has passed through all daemons.
async fn all_work(site: &Site, host: &str, jobs: &str) {
    let since = now();
    let api = site.address(host, "api").await;
    let rule = json!({ "trigger": "timer.t", "action": "job", "input": { "url": jobs }, "notify": "chat" });
    for (path, body) in [("rules/r", rule), ("keys/k", json!(since))] {
        until(path, async || {
            (site.send("PUT", &format!("{api}/{path}"), body.clone()).await.0 == 200).then_some(())
        })
        .await;
    }
    for query in [
        "SELECT 'x' FROM notifications JOIN executions USING (id) \
         WHERE notifications.state = 'sent' AND executions.at > $1",
        "SELECT 'x' FROM triggers WHERE kind = 'sensor.s' AND at > $1",
        "SELECT 'x' FROM runs WHERE job = 'collector' AND at > $1",
        "SELECT 'x' FROM runs WHERE job = 'scheduler' AND at > $1",
    ] {
        until(query, async || site.database.first(sql!(query, since)).await.ok()?).await;
    }
}

async fn every_daemon_survives_a_kill_a_freeze_and_restarts_of_the_store_and_the_database() {
    let etcd = need(Etcd::builder().start());
    let mut postgres = Postgres::start(&Address::free(&[5_432]).to_string());
    let (outside, url) = Outside::start().await;
    outside.with(|traffic| traffic.is_open = true);
    let tables = format!(
        "[timers.t]\nevery = '500ms'\n[sensors.run.s]\ncommand = {COUNTING}\n[collector]\nevery = '1s'\n\
         [actions.job]\ncommand = ['cat']\nattempts = 50\noutside = true\n[tracker]\nallow = ['{url}/']\n\
         [notifier]\nreschedule = '2s'\nhooks.chat = '{url}/hook'"
    );
    let (store, jobs) =
        (format!("etcd://{}", etcd.member(0).client_address()), format!("{url}/jobs/succeeded"));
    let site = Site::new(Folder::new("daemons"), &store, &postgres.url, &tables).await;
    let (streamed, group) = (Arc::new(Mutex::new(Vec::new())), site.console.group("stream").unwrap());
    let keep = Arc::clone(&streamed);
    tokio::spawn(async move { stream::follow(&group, 0, |event| keep.lock().unwrap().push(event.id)).await });

    let mut first = start_box(&site, "box-1");
    all_work(&site, "box-1", &jobs).await;
    let mut second = start_box(&site, "box-2");
    first.iter_mut().for_each(Process::stop);
    is_gone(&site, "box-1").await;
    all_work(&site, "box-2", &jobs).await;
    first.iter_mut().for_each(Process::resume);
    for process in &mut second {
        process.kill();
    }
    // From here on only the processes that were frozen can do the work.
    all_work(&site, "box-1", &jobs).await;
    let losses = || site.text("box-1-runner.log").matches("session lost").count();
    let before = losses();
    etcd.member(0).kill();
    until("the sessions end", async || (losses() > before).then_some(())).await;
    etcd.member(0).start();
    all_work(&site, "box-1", &jobs).await;
    postgres.crash();
    until("not ready", async || site.member("box-1", "api").await.filter(|member| !member.ready)).await;
    postgres.launch();
    all_work(&site, "box-1", &jobs).await;

    for source in &mut first[..2] {
        assert_eq!(source.terminate(LONG).unwrap().code(), Some(0));
    }
    until("all is done", async || (site.count("SELECT count(*) FROM queue").await == 0).then_some(())).await;
    let events = Vec::from_iter(
        site.rows("SELECT seq FROM events ORDER BY seq").await.iter().map(|row| row.number(0)),
    );
    until("the last event", async || (streamed.lock().unwrap().last() == events.last()).then_some(())).await;
    assert_eq!(*streamed.lock().unwrap(), events);
    nothing_is_lost_or_doubled(&site, &outside).await;
}

async fn engines_agree_on_a_database_of_an_older_release() {
    let etcd = need(Etcd::builder().start());
    let postgres = Postgres::start(&Address::free(&[5_432]).to_string());
    let store = format!("etcd://{}", etcd.member(0).client_address());
    let tables = format!("{SERVING}\nall_send_after = '100ms'");
    let site = Site::new(Folder::new("engines"), &store, &postgres.url, &tables).await;
    site.count("SELECT count(*) FROM rules").await;
    let older = Change::default().then(sql!("DROP FUNCTION raise_rules_version CASCADE"));
    site.database.write(older.then(sql!("DROP TABLE rules_version, files"))).await.unwrap();

    // The first engine feeds the work-set, and its ttl exceeds the test's timeout.
    let (mut first, _api) = (site.launch("box-1", "rules", &["HA_TTL=5m"], &[]), site.start("box-1", "api"));
    let leader = format!("{}/leader", site.address("box-1", "rules").await);
    until("it leads", async || site.client.get(&leader).await.ok().filter(|(status, _)| status.is_success()))
        .await;
    let _others = ["box-2", "box-3"].map(|host| site.start(host, "rules"));
    let (engines, api) = (site.engines().await, site.address("box-1", "api").await);
    for round in 0..20 {
        site.one_of_conflicting_rules_is_accepted(&engines, &format!("t{round}")).await;
    }
    assert_eq!(site.stale_answers(&api, &engines).await, [""; 0]);
    first.stop();
    assert_eq!(site.stale_answers(&api, &engines[1..]).await, [""; 0]);
}

async fn nothing_is_lost_or_doubled(site: &Site, outside: &Outside) {
    assert_complete(
        &site.rows("SELECT id, token FROM triggers WHERE kind = 'timer.t' ORDER BY seq").await,
        500,
    );
    assert_complete(
        &site.rows("SELECT id, token FROM triggers WHERE kind = 'sensor.s' ORDER BY seq").await,
        1,
    );
    let ticks = site.count("SELECT count(*) FROM triggers WHERE evaluated_token > 0").await;
    for query in [
        "SELECT count(*) FROM executions",
        "SELECT count(*) FROM executions WHERE state = 'succeeded'",
        "SELECT count(*) FROM events WHERE kind = 'execution'",
        "SELECT count(*) FROM notifications WHERE state = 'sent'",
    ] {
        assert_eq!(site.count(query).await, ticks, "{query}");
    }
    assert_eq!(outside.with(|traffic| BTreeSet::from_iter(traffic.posts.clone()).len()) as u64, ticks);
    assert_eq!(site.count("SELECT count(*) FROM triggers WHERE evaluated_by = ''").await, 0);
    assert!(!site.text("box-1-collector.log").contains("db error: ERROR"), "PostgreSQL refused a statement");
}
