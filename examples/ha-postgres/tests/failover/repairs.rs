//! Repairs by `init` and by a new copy. No repair loses a row or repeats forever.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use ha_postgres::plan::Phase;
use tokio::time::timeout;

use crate::clients::{Clients, Verdict};
use crate::hosts::{Site, connect_console, shell, until};

pub(crate) async fn init_refuses_a_replica_that_lags_also_in_a_new_store(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    site.says("init db-1", "db-1 becomes the primary").await;
    let clients = Clients::start(&site).await;
    site.hosts[2].stop_keeper();
    site.plan("one candidate", |plan| plan.candidates.len() == 1).await;
    clients.are_served(&site).await;
    site.says("status", "NOT HEALTHY: fewer than two standbys").await;

    // The store and the primary are lost. The other daemons go on with the empty store.
    site.hosts.iter_mut().for_each(|host| drop(host.parts.remove("etcd")));
    site.hosts[0].stop_keeper();
    for host in &mut site.hosts {
        fs::remove_dir_all(host.folder.with_extension("etcd")).unwrap();
        host.start_etcd();
    }
    site.hosts[2].start("keeper");
    site.console = connect_console().await;
    for host in ["db-2", "db-3"] {
        site.says("status", &format!("{host} has halted at")).await;
    }
    assert!(site.command("init db-3").await.unwrap_err().contains("db-2 has later data"));
    site.says("init db-2", "db-2 becomes the primary").await;
    site.hosts[0].start("keeper");
    clients.are_served(&site).await;
    assert_eq!(clients.judge(&site).await, Verdict::default());
}

pub(crate) async fn a_former_primary_whose_log_was_recycled_takes_a_new_copy(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    site.says("init db-1", "db-1 becomes the primary").await;
    let clients = Clients::start(&site).await;
    clients.are_served(&site).await;
    // The rewind succeeds, but the log that makes its result consistent is then gone.
    let rewind = site.programs.join("pg_rewind");
    fs::rename(&rewind, rewind.with_extension("real")).unwrap();
    let script = "#!/bin/sh\n\"$0.real\" \"$@\" || exit\n\
                  rm data/pg_wal/????????????????????????; touch rewound; until [ -e go ]; do sleep 0.1; done\n";
    fs::write(&rewind, script).unwrap();
    shell(&format!("chmod 755 {rewind:?}"));
    site.hosts[1..].iter().for_each(|host| host.set("wal_keep_size = 0"));
    site.hosts[0].die();
    let plan = site.plan("a failover", |plan| plan.term > 1 && plan.phase == Phase::Open).await;
    site.hosts[0].boot();
    until("the rewind", async || site.hosts[0].folder.join("rewound").exists().then_some(())).await;
    let primary = site.hosts.iter().find(|host| host.name == plan.primary).unwrap().client().await;
    for statement in ["SELECT pg_switch_wal()", "CHECKPOINT"].repeat(3) {
        clients.are_served(&site).await;
        primary.batch_execute(statement).await.unwrap();
    }
    fs::write(site.hosts[0].folder.join("go"), "").unwrap();
    assert_eq!(clients.judge(&site).await, Verdict::default());
    assert!(site.hosts[0].folder.join("data.old.1").exists());
}

pub(crate) async fn a_copy_confirms_no_commit_and_is_not_repeated_without_end(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    let (third, disk) = (site.hosts[2].folder.clone(), site.hosts[2].folder.with_file_name("disk"));
    fs::create_dir(&disk).unwrap();
    symlink(&disk, third.join("data")).unwrap();
    site.says("init db-1", "db-1 becomes the primary").await;
    site.says("status", "data is a link or a mount point").await;
    assert!(!site.hosts[2].log("keeper").contains("pg_basebackup copies"));

    site.hosts[2].set("primary_slot_name = 'absent'");
    fs::remove_file(third.join("data")).unwrap();
    site.says("status", "db-3 has failed: a new copy has not helped").await;
    site.says("status", "\"absent\" does not exist").await;
    assert_eq!(site.hosts[2].log("keeper").matches("pg_basebackup copies").count(), 1);

    // The only standby loses its folder, and takes a slow copy.
    let program = site.programs.join("pg_basebackup");
    fs::rename(&program, program.with_extension("real")).unwrap();
    fs::write(&program, "#!/bin/sh\nexec \"$0.real\" \"$@\" --max-rate=32k\n").unwrap();
    site.hosts[1].stop_keeper();
    shell(&format!("chmod 755 {program:?}; rm -r {:?}/data", site.hosts[1].folder));
    site.hosts[1].start("keeper");
    let (writer, admin) = (site.hosts[0].client().await, site.hosts[0].client().await);
    let streams =
        "SELECT FROM pg_stat_replication WHERE state = 'streaming' AND application_name LIKE '%db-2'";
    until("the log of the copy", async || admin.query_one(streams, &[]).await.ok()).await;
    let fill_segments = async {
        for _ in 0..3 {
            tokio::time::sleep(Duration::from_millis(500)).await;
            admin.batch_execute("SELECT pg_switch_wal()").await.unwrap();
        }
    };
    let commit = timeout(Duration::from_secs(4), writer.batch_execute("CREATE TABLE t ()"));
    assert!(tokio::join!(commit, fill_segments).0.is_err(), "a copy has confirmed a commit");
}
