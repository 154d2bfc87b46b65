//! Servers that forget: restarts and promotions, and the standby that prevents it.

use std::sync::Arc;
use std::time::Duration;

use ha_backend_postgres::PostgresBackend;
use ha_conformance::servers::Test;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::run;
use ha_core::ErrorKind;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Outcome, Page, Stamp, Txn, WatchEvent, WatchTarget};

use crate::opening::refused;
use crate::server::sql;
use crate::site::{key, open, session, soon, start, take, things, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("failover", run:
    a_restart_and_a_crash_begin_a_generation,
    a_promotion_begins_a_generation,
    a_promoted_standby_that_lacks_the_namespace_holds_grants_back,
    a_holder_goes_on_after_a_restart,
    without_its_synchronous_standby_nothing_is_acknowledged_or_shown,
    an_old_primary_whose_only_standby_was_promoted_renews_nothing,
    an_old_primary_renews_with_a_spare_standby_which_the_examination_reports,
    retries_without_the_standby_use_up_no_connections,
    another_warning_is_not_taken_for_a_missing_standby,
);

/// The ttl of the holders, which is the length of the hold.
const HOLD: Duration = Duration::from_secs(6);

/// A grant, and the generation in which it was made.
pub(crate) struct Earlier {
    stamp: Stamp,
    generation: u64,
}

/// Has a new process take the grant `name` once the store gives it. Returns whether it had to wait.
pub(crate) async fn grant(server: &Postgres, name: &str) -> (Earlier, bool) {
    let session = open(&format!("{}?failover=async&hold=1s", server.url()), HOLD).await.unwrap();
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
pub(crate) async fn is_noticed(server: &Postgres, name: &str, earlier: &Earlier) -> Earlier {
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

/// Behind one name, the open connections stay on the old primary like this.
async fn an_old_primary_whose_only_standby_was_promoted_renews_nothing() {
    let (primary, standby) = synchronous().await;
    let session = session(&format!("{}?failover=sync", primary.url())).await;
    assert_eq!(sql(&standby, "select pg_promote()"), "t");
    assert!(session.renew().await.is_err(), "a renewal that the new primary lacks counts");
}

/// The manual states this limit of `failover=sync`.
async fn an_old_primary_renews_with_a_spare_standby_which_the_examination_reports() {
    let (primary, standby) = synchronous().await;
    let _spare = primary.standby();
    until(&primary, "count(*) = 2 from pg_stat_replication where state = 'streaming'").await;
    let url = format!("{}?failover=sync&timeout=20s", primary.url());
    let session = session(&url).await;
    assert_eq!(sql(&standby, "select pg_promote()"), "t");
    session.renew().await.unwrap();
    let backend = PostgresBackend::new(crate::server::config(&url));
    assert!(backend.examine(Arc::new(TokioRuntime::current().unwrap())).await.unwrap().allows_spare_standby);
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

async fn another_warning_is_not_taken_for_a_missing_standby() {
    let (primary, _standby) = synchronous().await;
    let session = session(&format!("{}?failover=sync&timeout=20s", primary.url())).await;
    sql(
        &primary,
        "create function warn() returns trigger language plpgsql \
         as $$ begin raise warning 'the database must be vacuumed'; return null; end $$; \
         create trigger warn after update on ha.session execute function warn()",
    );
    session.renew().await.unwrap();
}
