//! What a plain URL does on each common set-up, at its first use and at a failover.
//!
//! A test that stands for a row of the table in `docs/operating/failover.md` begins with that row.

use std::sync::Arc;
use std::time::Duration;

use ha_backend_mysql::MysqlBackend;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::testbed::{assert_setup, problems, run};
use ha_conformance::servers::{Proxy, Test, need};
use ha_core::inspect::Cause;
use ha_core::runtime::TokioRuntime;
use ha_core::{Error, ErrorKind};

use crate::site::{TESTBED, TTL, node, open, put, start, stop_replication, take, until, url_of, write};
use crate::support::{config, connect};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("setups":
    a_single_server_needs_nothing_under_a_new_name,
    a_replica_is_refused_at_first_use_if_the_server_shows_it,
    a_promoted_replica_waits_for_the_command,
    a_promoted_replica_serves_if_the_record_ignores_the_identity,
    unrelated_servers_in_one_url_are_refused,
    a_step_of_the_clock_gives_no_second_holder,
);

async fn confirm(url: &str) -> Result<bool, Error> {
    MysqlBackend::new(config(url)).confirm_primary(Arc::new(TokioRuntime::current().unwrap())).await
}

/// A primary that is in use, and its promoted replica.
async fn promoted() -> [Mysql; 2] {
    let [former, promoted] = need(Mysql::with_replica(Flavor::under_test()));
    write(&*open(&former.url()).await.unwrap(), put("early")).await;
    until(&promoted, "count(*) from information_schema.routines where routine_name = 'hatk_probe_v2'").await;
    until(&promoted, "count(*) from app.hatk_entry").await;
    stop_replication(&promoted);
    promoted.sql("set global read_only = 0");
    [former, promoted]
}

fn a_single_server_needs_nothing_under_a_new_name() {
    assert_setup(
        "| MySQL, MariaDB: one server, also with a new name | works | a restore on a new server needs the command | yes |",
    );
    let server = start(&["log_bin=binlog", "binlog_format=ROW"]);
    run(async {
        drop(node(&server.url(), "first", TTL).await.mutex("m").unwrap().acquire().await.unwrap());
        assert_eq!(problems(connect(&server.url())).await, []);
        server.sql("update app.hatk_store set server = 'another host name'");
        assert!(open(&server.url()).await.unwrap().renew().await.unwrap().lineage.hold_until().is_some());
        assert!(!confirm(&server.url()).await.unwrap());
    });
}

fn a_replica_is_refused_at_first_use_if_the_server_shows_it() {
    assert_setup("| MariaDB: a replica | refused | | yes |");
    let [primary, _replica] = need(Mysql::with_replica(Flavor::under_test()));
    run(async {
        let lock = async |url: &str, name| node(url, name, TTL).await.mutex(name)?.acquire().await.map(drop);
        let refusal = lock(&primary.url(), "plain").await.err();
        assert_eq!(refusal.is_some(), Flavor::under_test() == Flavor::Mariadb, "{refusal:?}");
        assert!(refusal.is_none_or(|error| error.reason().contains("failover=async")));
        lock(&format!("{}?failover=async", primary.url()), "declared").await.unwrap();
    });
}

fn a_promoted_replica_waits_for_the_command() {
    assert_setup(
        "| MySQL: asynchronous replicas; MariaDB: one that was added later | works, with a warning | the command; none in a switchover | yes |",
    );
    run(async {
        let [former, promoted] = promoted().await;
        // An observer makes the server take the store over, as a process of an earlier release does.
        assert!(problems(connect(&promoted.url())).await.contains(&Cause::Unconfirmed));
        let both = url_of([&former, &promoted]);
        open(&both).await.unwrap().renew().await.unwrap();
        assert!(open(&promoted.url()).await.unwrap_err().reason().contains("hactl confirm-primary"));
        assert_eq!(confirm(&both).await.unwrap_err().kind(), ErrorKind::InUse);
        former.kill();
        promoted.sql("update app.hatk_space set hold_until = 0");
        assert!(confirm(&both).await.unwrap());
        let session = open(&both).await.unwrap();
        assert_eq!(session.commit(take("lock")).await.unwrap_err().kind(), ErrorKind::Recovering);
    });
}

/// The broken variant, which shows that the identity is what the test above relies on.
fn a_promoted_replica_serves_if_the_record_ignores_the_identity() {
    run(async {
        let [_former, promoted] = promoted().await;
        promoted.sql("delete from app.hatk_primary");
        open(&promoted.url()).await.unwrap().renew().await.unwrap();
    });
}

fn unrelated_servers_in_one_url_are_refused() {
    let servers = [start(&[]), start(&[])];
    run(async {
        for server in &servers {
            open(&server.url()).await.unwrap();
        }
        let error = open(&url_of(&servers)).await.unwrap_err();
        assert!(
            error.kind() == ErrorKind::InvalidInput && error.reason().contains("different stores"),
            "{error}"
        );
    });
}

fn a_step_of_the_clock_gives_no_second_holder() {
    let server = start(&[]);
    let stepped = "utc_timestamp(6) + interval (select seconds from step) second";
    server.sql("create table app.step (seconds int); insert into app.step values (0)");
    server.sql(&config(&server.url()).schema_sql().replace("utc_timestamp(6)", stepped));
    let way = Proxy::start(server.address());
    let step =
        |ahead: Duration| drop(server.sql(&format!("update app.step set seconds = {}", ahead.as_secs())));
    run(TESTBED.step_the_clock(&server, &format!("mysql://app@{}/app", way.address()), &way, step));
}
