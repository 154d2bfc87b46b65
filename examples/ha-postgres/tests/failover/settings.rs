//! Typical user actions: raising limits, changing settings, adding slots and filling the pool.

use std::fs;
use std::path::Path;
use std::time::Duration;

use ha_postgres::plan::Phase;

use crate::clients::{Clients, Verdict, connect};
use crate::hosts::{NAMES, Site, index_of, shell, until};

pub(crate) async fn what_users_set_or_fill_neither_stops_nor_causes_a_failover(logs: &Path) {
    let mut site = Site::start(logs, None).await;
    site.hosts.iter().for_each(|host| host.set("max_connections = 20"));
    site.says("init db-1", "db-1 becomes the primary").await;
    site.on_primary("ALTER DATABASE postgres SET synchronous_commit = remote_apply").await;
    site.on_primary("ALTER ROLE postgres SET default_transaction_isolation = serializable").await;

    let sound = fs::read(site.hosts[0].folder.join("local.conf")).unwrap();
    site.hosts[0].set("shared_bufers = 1GB");

    let mut pool = Vec::new();
    while let Some(client) = connect((&site.hosts[0].ip, 5432)).await {
        pool.push(client);
    }
    // This takes longer than the keeper's `patience`.
    for _ in 0..60 {
        pool.extend(connect((&site.hosts[0].ip, 5432)).await);
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(site.whole().await.term, 1);
    drop(pool);
    fs::write(site.hosts[0].folder.join("local.conf"), sound).unwrap();
    let clients = Clients::start(&site).await;

    site.on_primary("SELECT pg_create_physical_replication_slot('backup', true)").await;
    site.says("switch db-2", "db-2 is the primary").await;
    site.says("check", "in replay").await;
    until("health", async || site.command("check").await.ok()).await;
    assert_eq!(fs::read_dir(site.hosts[0].folder.join("data/pg_replslot")).unwrap().count(), 0);

    // The replicas pause their replay when they learn of the higher limit.
    let primary = &site.hosts[1];
    primary.set("max_connections = 50");
    shell(&format!(
        "{} {:?}/pg_ctl stop --no-wait -D {:?}/data",
        primary.as_owner(),
        site.programs,
        primary.folder
    ));
    let is_raised = "SELECT 1 WHERE current_setting('max_connections') = '50'";
    until("the restart", async || connect((&primary.ip, 5432)).await?.query_one(is_raised, &[]).await.ok())
        .await;
    clients.are_served(&site).await;
    let plan = site.whole().await;
    site.hosts[index_of(&plan.primary)].die();
    site.plan("a failover", |next| next.term > plan.term && next.phase == Phase::Open).await;
    site.hosts[index_of(&plan.primary)].boot();
    assert_eq!(clients.judge(&site).await, Verdict::default());
    for host in NAMES {
        assert!(!fs::read_to_string(logs.join(format!("{host}-server.log"))).unwrap().contains("secret"));
    }
}
