//! Bad input and accidents. Each produces a clear message and loses no data.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use ha_conformance::servers::Process;
use ha_postgres::plan::{self, PLAN, Phase, Plan};
use tokio::time::timeout;
use tokio_postgres::NoTls;
use tokio_postgres::error::SqlState;

use crate::clients::{Clients, PROXY, Verdict, connect, on};
use crate::hosts::{Host, NAMES, Site, index_of, shell, until};

pub(crate) async fn without_a_fit_replica_nothing_is_acknowledged_or_promoted(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    site.says("status", "the store has no plan").await;
    let refused = on(&site.hosts[0], async || {
        let ask = async || tokio_postgres::connect("host=127.0.0.1 port=6432 user=x", NoTls).await.err();
        let code = until("the proxy answers", async || ask().await?.code().cloned()).await;
        assert_eq!(code, SqlState::CANNOT_CONNECT_NOW);
    });
    refused.join().unwrap();
    site.says("init db-9", "db-9 does not report").await;
    site.says("init DB-1", "db-1 becomes the primary").await;
    site.says("init db-2", "the cluster exists already").await;
    site.says("switch db-9", "db-9 does not report").await;
    let clients = Clients::start(&site).await;
    clients.are_served(&site).await;

    let procedure =
        "CREATE PROCEDURE put() LANGUAGE plpgsql AS $$ BEGIN INSERT INTO rows VALUES (-2); COMMIT; END $$";
    site.on_primary(procedure).await;

    // The last standby leaves after the other one, which therefore lacks rows.
    let plan = site.whole().await;
    let primary = index_of(&plan.primary);
    let [early, late] = [1, 2].map(|offset| (primary + offset) % 3);
    site.hosts[early].stop_keeper();
    site.plan("one candidate", |plan| plan.candidates.len() == 1).await;
    clients.are_served(&site).await;
    site.hosts[late].stop_keeper();
    site.says("status", "so commits wait").await;
    assert!(site.command("check").await.unwrap_err().contains("NOT HEALTHY"));
    on(&site.hosts[primary], a_cancelled_commit_is_not_acknowledged).join().unwrap();

    site.hosts[primary].stop_keeper();
    site.hosts[early].start("keeper");
    site.says("status", &format!("{} is a replica", NAMES[early])).await;
    site.says("status", &format!("no replica is fit to lead: {} may have commits", NAMES[late])).await;
    assert_eq!(site.plan("the plan", |_| true).await.term, plan.term);
    site.hosts[late].start("keeper");
    let next = site.plan("a failover", |next| next.term > plan.term && next.phase == Phase::Open).await;
    assert_eq!(next.primary, NAMES[late]);
    site.hosts[primary].start("keeper");
    assert_eq!(clients.judge(&site).await, Verdict::default());
}

pub(crate) async fn lock_files_from_before_a_reboot_keep_no_server_down(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    site.says("init db-1", "db-1 becomes the primary").await;
    let first = site.whole().await;
    let line = format!("{} sleep inf", site.hosts[0].as_owner());
    let bystander =
        Process::start("bystander", Path::new("env"), line.split(' '), logs.join("bystander.log"));
    let reused = format!("1s/.*/{}/", bystander.id());

    // First a primary, which has to be rewound, and then a replica.
    for edit in [&*reused, &*reused, "d"] {
        site.hosts[0].die();
        let is_replaced = |plan: &Plan| plan.term > first.term && !plan.candidates.contains("db-1");
        site.plan("a plan without db-1", is_replaced).await;
        let folder = &site.hosts[0].folder;
        shell(&format!("cd {folder:?}; sed -i '{edit}' data/postmaster.pid .s.PGSQL.5432.lock"));
        site.hosts[0].boot();
        site.whole().await;
    }
    assert!(!site.hosts[0].log("keeper").contains("the old data is in"), "the host has taken a new copy");
}

async fn a_cancelled_commit_is_not_acknowledged() {
    let client = until("a connection", async || connect(PROXY).await).await;
    let cancelling = async {
        for _ in 0..10 {
            tokio::time::sleep(Duration::from_millis(100)).await;
            client.cancel_token().cancel_query(NoTls).await.unwrap();
        }
    };
    let commit = timeout(Duration::from_secs(2), client.batch_execute("INSERT INTO rows VALUES (-1)"));
    let (commit, ()) = tokio::join!(commit, cancelling);
    assert!(!matches!(commit, Ok(Ok(()))), "a commit without a standby was acknowledged");

    let client = until("a connection", async || connect(PROXY).await).await;
    client.batch_execute("SET statement_timeout = '500ms'").await.unwrap();
    assert!(client.batch_execute("CALL put()").await.is_err(), "a timeout has acknowledged a commit");
}

pub(crate) async fn a_foreign_or_torn_data_folder_is_never_used_or_deleted(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    let host = &site.hosts[2];
    let (data, initdb) = (host.folder.join("data"), site.programs.join("initdb"));
    shell(&format!("{} {initdb:?} -N -D {data:?}", host.as_owner()));
    let before = digest(&data);
    site.says("init db-1", "db-3 has later data").await;
    site.hosts[2].stop_keeper();
    site.says("init db-1", "db-1 becomes the primary").await;
    site.plan("db-1 serves", |plan| plan.phase == Phase::Open).await;
    site.hosts[2].start("keeper");
    site.says("status", "db-3/data belongs to another cluster").await;
    assert_eq!(digest(&data), before);

    crash_in(&site, "pg_basebackup", "data.new");
    fs::rename(&data, data.with_file_name("foreign")).unwrap();
    restart_after_crash(&mut site.hosts[2]).await;
    let clients = Clients::start(&site).await;
    clients.are_served(&site).await;

    let old = index_of(&site.whole().await.primary);
    let next = NAMES[(old + 1) % 3];
    crash_in(&site, "pg_rewind", "data");
    site.says(&format!("switch {next}"), &format!("{next} is the primary")).await;
    restart_after_crash(&mut site.hosts[old]).await;
    site.whole().await;
    assert!(site.hosts[old].folder.join("data.old.1/PG_VERSION").exists());
    for host in NAMES {
        site.says(&format!("switch {host}"), &format!("{host} is the primary")).await;
        clients.are_served(&site).await;
    }
    assert_eq!(clients.judge(&site).await, Verdict::default());
}

/// Makes the next run of `program` leave `folder` without its tables, and kill its keeper.
fn crash_in(site: &Site, program: &str, folder: &str) {
    let path = site.programs.join(program);
    let script = format!(
        "#!/bin/sh\n\"$0.real\" \"$@\" || exit\n\
         if mkdir ../crashed/{program}; then rm -r {folder}/base/*/*; kill -KILL $PPID; fi\n"
    );
    fs::rename(&path, path.with_extension("real")).unwrap();
    fs::write(&path, script).unwrap();
    shell(&format!(
        "chmod 755 {path:?}; mkdir -p -m 777 {:?}",
        site.hosts[0].folder.with_file_name("crashed")
    ));
}

async fn restart_after_crash(host: &mut Host) {
    until("the keeper is killed", async || (!host.parts.get_mut("keeper")?.is_running()).then_some(())).await;
    host.start("keeper");
}

fn digest(folder: &Path) -> String {
    shell(&format!("tar -C {folder:?} --sort=name -c . | cksum"))
}

pub(crate) async fn a_store_that_was_restored_or_emptied_costs_no_row(logs: &Path) {
    let site = Site::start(logs, None).await;
    site.says("init db-1", "db-1 becomes the primary").await;
    let clients = Clients::start(&site).await;
    let backup = site.whole().await;
    let next = NAMES[(index_of(&backup.primary) + 1) % 3];
    site.says(&format!("switch {next}"), &format!("{next} is the primary")).await;
    clients.are_served(&site).await;

    let (plans, latest) = (plan::plans(&site.console).unwrap(), site.whole().await);
    until("the restore", async || plans.modify(PLAN, |_| Plan::clone(&backup)).await.ok()).await;
    site.says("status", "the store has gone back").await;
    site.says("status", &format!("{} has failed: the plan is older", backup.primary)).await;

    let delete = async || plans.entries().delete(plans.get(PLAN).await.ok()??.stamp()).await.ok()?.done();
    until("the deletion", delete).await;
    site.says("status", "the store has no plan").await;
    let replica = latest.standbys.first().unwrap();
    site.says(&format!("init {replica}"), &format!("{} has later data", latest.primary)).await;
    site.says(&format!("init {}", latest.primary), "becomes the primary").await;
    assert_eq!(site.whole().await.system, latest.system);
    clients.are_served(&site).await;
    assert_eq!(clients.judge(&site).await, Verdict::default());
    assert!(site.hosts[index_of(replica)].folder.join("data.old.1/PG_VERSION").exists());
}

pub(crate) async fn a_replica_whose_log_was_recycled_takes_a_new_copy(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    for host in &site.hosts {
        host.set("wal_keep_size = 0");
    }
    site.says("init db-1", "db-1 becomes the primary").await;
    let clients = Clients::start(&site).await;
    let primary = index_of(&site.whole().await.primary);
    let away = (primary + 1) % 3;
    site.hosts[away].stop_keeper();
    let admin = connect((&site.hosts[primary].ip, 5432)).await.unwrap();
    for statement in
        ["INSERT INTO rows SELECT min(id) - 1000000 FROM rows", "SELECT pg_switch_wal()", "CHECKPOINT"]
            .repeat(3)
    {
        clients.are_served(&site).await;
        admin.batch_execute(statement).await.unwrap();
    }
    site.hosts[away].start("keeper");
    let aside = site.hosts[away].folder.join("data.old.1");
    until("the copy", async || aside.exists().then_some(())).await;
    assert_eq!(clients.judge(&site).await, Verdict::default());
}

pub(crate) fn bad_settings_are_refused_with_advice() {
    for (line, advice) in [
        ("", "give one of keeper"),
        ("status", "no store is named"),
        ("keeper --url memory: --node a", "the keeper needs --folder"),
        ("keeper --url memory: --node a --patience 0s", "from 1s to 1h"),
        ("keeper --url memory: --node a --folder / --programs /", "has no initdb"),
        ("proxy --url memory: --listen 6432", "give IP:PORT"),
        ("sentinel --url memory: --lisen=x", "has no flag --lisen"),
        ("switch db,1 --url memory:", "a host has up to 63"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ha-postgres"));
        let output = command.env_clear().args(line.split_whitespace()).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && said.contains(advice), "{line}: {said}");
    }
}
