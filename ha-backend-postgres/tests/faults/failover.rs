//! Servers that forget: restarts, promotions and restored backups, and the standby that prevents
//! it.

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_conformance::servers::{Program, Test, need};
use ha_core::ErrorKind;
use ha_core::spi::{Outcome, Page, Stamp, Txn, WatchEvent, WatchTarget};

use crate::opening::refused;
use crate::server::sql;
use crate::site::{key, node, open, session, soon, start, take, things, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("failover", run:
    a_restart_and_a_crash_begin_a_generation,
    a_promotion_begins_a_generation,
    a_promoted_standby_that_lacks_the_namespace_holds_grants_back,
    a_recovery_to_a_point_in_time_begins_a_generation,
    a_restored_dump_begins_a_generation,
    a_holder_goes_on_after_a_restart,
    a_demoted_first_host_is_left,
    without_its_synchronous_standby_nothing_is_acknowledged_or_shown,
    retries_without_the_standby_use_up_no_connections,
);

/// The ttl of the holders, which is the length of the hold.
const HOLD: Duration = Duration::from_secs(6);

/// A grant, and the generation in which it was made.
struct Earlier {
    stamp: Stamp,
    generation: u64,
}

/// Has a new process take the grant `name` once the store gives it. Returns whether it had to wait.
async fn grant(server: &Postgres, name: &str) -> (Earlier, bool) {
    let session = open(&server.url(), HOLD).await.unwrap();
    let mut was_held = false;
    let asking = async {
        loop {
            match session.commit(take(name)).await {
                Ok(Outcome::Committed(committed)) => return committed,
                Err(error) if error.kind() == ErrorKind::Recovering => was_held = true,
                other => panic!("{other:?}"),
            }
            session.renew().await.unwrap();
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    let mut committed = soon("the hold ends", asking).await;
    (
        Earlier { stamp: committed.stamps.remove(0).unwrap(), generation: committed.lineage.generation() },
        was_held,
    )
}

/// Checks that a process that knows nothing of `earlier` gets `name` only after a hold, in a newer
/// generation, and with a larger token.
async fn is_noticed(server: &Postgres, name: &str, earlier: &Earlier) -> Earlier {
    let (later, was_held) = grant(server, name).await;
    assert!(was_held, "the grant was made at once");
    assert!(later.generation > earlier.generation);
    assert!(later.stamp.created() > earlier.stamp.created(), "{:?} after {:?}", later.stamp, earlier.stamp);
    later
}

async fn catch_up(standby: &Postgres, primary: &Postgres) {
    let position = sql(primary, "select pg_current_wal_flush_lsn()");
    until(standby, &format!("pg_last_wal_replay_lsn() >= '{position}'")).await;
}

/// Has `primary` make a grant that `standby` does not get, and promotes that.
async fn promote_behind(primary: &Postgres, standby: &Postgres) -> Earlier {
    catch_up(standby, primary).await;
    standby.stop();
    let (lost, _) = grant(primary, "lost").await;
    primary.crash();
    standby.launch();
    assert_eq!(sql(standby, "select pg_promote()"), "t");
    lost
}

async fn a_restart_and_a_crash_begin_a_generation() {
    let server = start(&[]);
    let (first, was_held) = grant(&server, "a").await;
    assert!(!was_held, "a new store grants at once");
    server.stop();
    server.launch();
    let second = is_noticed(&server, "b", &first).await;
    server.crash();
    server.launch();
    is_noticed(&server, "c", &second).await;
}

async fn a_promotion_begins_a_generation() {
    let primary = start(&[]);
    let standby = primary.standby();
    grant(&primary, "kept").await;
    let lost = promote_behind(&primary, &standby).await;
    is_noticed(&standby, "lost", &lost).await;
}

async fn a_promoted_standby_that_lacks_the_namespace_holds_grants_back() {
    let primary = start(&[]);
    let standby = primary.standby();
    sql(&primary, &format!("set role app; {}", crate::server::config(&primary.url()).schema_sql()));
    let lost = promote_behind(&primary, &standby).await;
    is_noticed(&standby, "lost", &lost).await;
}

async fn a_recovery_to_a_point_in_time_begins_a_generation() {
    let server = start(&[]);
    let archive = server.folder().path().display();
    server.stop();
    let restored = server.copy();
    server.configure(&["archive_mode = on", &format!("archive_command = 'cp %p {archive}/%f'")]);
    server.launch();
    grant(&server, "kept").await;
    sql(&server, "select pg_create_restore_point('before')");
    let (lost, _) = grant(&server, "lost").await;
    server.stop();
    let command = format!("restore_command = 'cp {archive}/%f %p'");
    restored.configure(&[&command, "recovery_target_name = 'before'", "recovery_target_action = promote"]);
    restored.write("recovery.signal", b"");
    restored.launch();
    until(&restored, "not pg_is_in_recovery()").await;
    assert_eq!(sql(&restored, "select string_agg(encode(name, 'escape'), ' ') from ha.entry"), "kept");
    is_noticed(&restored, "lost", &lost).await;
}

async fn a_restored_dump_begins_a_generation() {
    let [dump, restore] = ["pg_dump-15", "pg_restore-15"].map(|name| need(Program::find(name)));
    let server = need(Postgres::start(Postgres::OLDEST, &[]));
    let (url, file) = (server.url(), server.folder().path().join("dump"));
    let run = |program: &Program, arguments: &[&str]| {
        let output =
            Command::new(program.path()).args(["-d", &url]).args(arguments).arg(&file).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    grant(&server, "kept").await;
    run(&dump, &["--format=custom", "--file"]);
    let (lost, _) = grant(&server, "lost").await;
    run(&restore, &["--clean", "--single-transaction"]);
    is_noticed(&server, "lost", &lost).await;
}

async fn a_holder_goes_on_after_a_restart() {
    let server = start(&[]);
    let holder = session(&server.url()).await;
    let held = write(&*holder, take("a")).await;
    let mut watch = holder.watch(WatchTarget::Collection(things()));
    soon("a snapshot arrives", watch.next()).await;
    server.crash();
    server.launch();
    while !matches!(soon("the watch reports it", watch.next()).await.unwrap(), WatchEvent::Discontinuity(_)) {
    }
    assert!(holder.renew().await.unwrap().lineage.hold_until().is_some());
    write(&*holder, Txn::new().update(held, "still mine")).await;
}

async fn a_demoted_first_host_is_left() {
    let first = start(&[]);
    let second = first.standby();
    let url = format!("postgres://app@{},{}/app", first.address(), second.address());
    let node = node(&url, "node", HOLD).await;
    let before = node.mutex("before").unwrap().acquire().await.unwrap().token();
    catch_up(&second, &first).await;
    first.stop();
    first.follow(&second);
    first.launch();
    assert_eq!(sql(&second, "select pg_promote()"), "t");
    let after = node.mutex("after").unwrap().acquire_timeout(LONG).await.unwrap();
    assert!(after.token() > before);
    session(&url).await;
}

/// A primary that waits for its standby.
async fn synchronous() -> (Postgres, Postgres) {
    let primary = start(&[]);
    let standby = primary.standby();
    session(&primary.url()).await;
    primary.configure(&["synchronous_standby_names = '*'"]);
    sql(&primary, "select pg_reload_conf()");
    until(&primary, "exists (select from pg_stat_replication where sync_state = 'sync')").await;
    (primary, standby)
}

async fn without_its_synchronous_standby_nothing_is_acknowledged_or_shown() {
    let alone = start(&[]);
    refused(
        &format!("{}?failover=sync", alone.url()),
        ErrorKind::Unavailable,
        "set synchronous_standby_names",
    )
    .await;
    let (primary, standby) = synchronous().await;
    sql(
        &primary,
        "alter role app set statement_timeout = '1s'; alter role app set client_min_messages = error",
    );
    sql(&primary, "alter role app set synchronous_commit = local");
    let session = session(&format!("{}?failover=sync", primary.url())).await;
    let mut watch = session.watch(WatchTarget::Collection(things()));
    soon("a snapshot arrives", watch.next()).await;
    standby.stop();
    let writer = Arc::clone(&session);
    let commit = tokio::spawn(async move { write(&*writer, Txn::new().create(key("a"), "")).await });
    until(&primary, "exists (select from ha.entry)").await;
    assert!(session.renew().await.is_err(), "a renewal whose statement timed out counts");
    let renewer = Arc::clone(&session);
    let renewal = tokio::spawn(async move { renewer.renew().await });
    while !renewal.is_finished() {
        sql(&primary, "select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'");
    }
    assert!(renewal.await.unwrap().is_err(), "a cancelled renewal counts");
    assert!(session.list(&things(), Page::by_name(1).relaxed()).await.is_err());
    assert_eq!(soon("the watch fails", watch.next()).await, Some(WatchEvent::Interrupted));
    assert!(!commit.is_finished());
    standby.launch();
    soon("the commit is acknowledged", commit).await.unwrap();
}

async fn retries_without_the_standby_use_up_no_connections() {
    let (primary, standby) = synchronous().await;
    let session = session(&format!("{}?failover=sync&timeout=1s", primary.url())).await;
    standby.stop();
    for _ in 0..5 {
        session.renew().await.unwrap_err();
    }
    until(&primary, "count(*) = 1 from pg_stat_activity where usename = 'app' and state = 'active'").await;
}
