//! What a plain URL does on each common set-up, at its first use and at a failover.
//!
//! A test that stands for a row of the table in `docs/operating/failover.md` begins with that row.

use std::sync::Arc;
use std::time::Duration;

use ha_backend_postgres::PostgresBackend;
use ha_conformance::servers::testbed::{LONG, assert_setup, problems, run};
use ha_conformance::servers::{Proxy, Test};
use ha_core::inspect::Cause;
use ha_core::runtime::TokioRuntime;
use ha_core::{Coordinator, Error, ErrorKind};

use crate::cluster::{Member, three, url_of};
use crate::opening::refused;
use crate::server::{config, connect, sql};
use crate::site::{TESTBED, TTL, node, open, soon, start, take, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("setups", run:
    a_server_that_does_not_flush_takes_no_items,
    one_server_needs_nothing_and_its_copy_on_a_new_one_needs_the_command,
    an_asynchronous_standby_is_refused_at_first_use_but_can_be_read,
    a_standby_that_came_later_waits_for_the_command_after_its_promotion,
    a_switchover_needs_no_command_if_the_url_reaches_both_servers,
    a_synchronous_standby_takes_over_and_can_be_given_up,
    a_spare_synchronous_standby_is_refused,
    three_members_fail_over_once_a_standby_follows,
    an_old_primary_renews_if_it_does_not_wait_for_a_majority,
    a_member_that_returns_to_a_primary_begins_a_hold_there,
    members_come_and_go_and_a_backup_tool_is_none,
    a_former_primary_that_returns_grants_nothing,
    unrelated_servers_in_one_url_are_refused,
    a_short_hold_is_refused_only_where_a_standby_can_lack_the_ttl,
    a_step_of_the_clock_gives_no_second_holder,
);

async fn confirm(url: &str) -> Result<bool, Error> {
    PostgresBackend::new(config(url)).confirm_primary(Arc::new(TokioRuntime::current().unwrap())).await
}

async fn causes(url: &str) -> Vec<Cause> {
    problems(connect(url)).await
}

async fn lock(node: &Coordinator) -> Result<(), Error> {
    node.mutex("other")?.acquire_timeout(LONG).await?.release().await
}

/// Checks that a new process gets a session, but no grant yet.
async fn assert_held_back(url: &str) {
    let session = open(url, TTL).await.unwrap();
    assert_eq!(session.commit(take("held")).await.unwrap_err().kind(), ErrorKind::Recovering);
}

/// A primary in use, and a standby that came later and has all of it.
async fn pair() -> (Member, Member, Coordinator) {
    let a = Member::start("a");
    let b = Member::start("b");
    b.server.stop();
    let user = node(&url_of([&a, &b]), "user", TTL).await;
    b.follow(&a).await;
    a.until_members("? b").await;
    b.catch_up(&a).await;
    (a, b, user)
}

async fn one_server_needs_nothing_and_its_copy_on_a_new_one_needs_the_command() {
    assert_setup(
        "| PostgreSQL: one server, also with a new name | works | a restore on a new server needs the command | yes |",
    );
    let (server, other) = (start(&[]), Member::start("other"));
    lock(&node(&server.url(), "first", TTL).await).await.unwrap();
    server.crash();
    let moved = server.copy();
    moved.launch();
    lock(&node(&moved.url(), "second", TTL).await).await.unwrap();
    assert!(!confirm(&moved.url()).await.unwrap());
    // All test servers descend from one `initdb`.
    lock(&node(&other.server.url(), "third", TTL).await).await.unwrap();
    sql(&other.server, "update ha.replication set system = 1, started = 'epoch', members = '{x, y, z}'");
    refused(&other.server.url(), ErrorKind::Unavailable, "hactl confirm-primary").await;
    assert!(confirm(&other.server.url()).await.unwrap());
    other.until_members("?").await;
    assert_held_back(&other.server.url()).await;
}

async fn an_asynchronous_standby_is_refused_at_first_use_but_can_be_read() {
    assert_setup("| PostgreSQL: one asynchronous standby | refused | | yes |");
    let a = Member::start("a");
    let _b = Member::standby_of("b", &a).await;
    let user = node(&a.server.url(), "user", TTL).await;
    let error = lock(&user).await.unwrap_err();
    assert!(error.kind() == ErrorKind::Unsupported && error.reason().contains("failover=async"), "{error}");
    assert_eq!(causes(&a.server.url()).await, [Cause::UnsafeStore]);
    user.work_set::<u8>("items").unwrap().add("one", &1).await.unwrap();
    lock(&node(&format!("{}?failover=async", a.server.url()), "declared", TTL).await).await.unwrap();
    a.set("synchronous_standby_names", "b").await;
    lock(&user).await.unwrap();
}

async fn a_standby_that_came_later_waits_for_the_command_after_its_promotion() {
    assert_setup(
        "| PostgreSQL: such a standby, added later | works, with a warning | the command; none in a switchover | yes |",
    );
    let (a, b, user) = pair().await;
    lock(&user).await.unwrap();
    lock(&node(&a.server.url(), "restarted", TTL).await).await.unwrap();
    assert_eq!(causes(&a.server.url()).await, [Cause::ManualFailover]);
    b.promote().await;
    // It makes the calls of a process that knows nothing of the record.
    open(&format!("{}?failover=async", b.server.url()), TTL).await.unwrap();
    refused(&url_of([&a, &b]), ErrorKind::Unavailable, "hactl confirm-primary").await;
    assert!(causes(&b.server.url()).await.contains(&Cause::Unconfirmed));
    assert_eq!(confirm(&url_of([&a, &b])).await.unwrap_err().kind(), ErrorKind::InUse);
    a.server.crash();
    until(&b.server, "bool_and(hold_until < now()) from ha.namespace").await;
    assert!(confirm(&url_of([&a, &b])).await.unwrap());
    assert_held_back(&b.server.url()).await;
    lock(&user).await.unwrap();
}

async fn a_switchover_needs_no_command_if_the_url_reaches_both_servers() {
    let (a, b, user) = pair().await;
    a.server.stop();
    b.promote().await;
    refused(&url_of([&a, &b]), ErrorKind::Unavailable, "hactl confirm-primary").await;
    a.follow(&b).await;
    assert_held_back(&url_of([&a, &b])).await;
    lock(&user).await.unwrap();
}

async fn a_synchronous_standby_takes_over_and_can_be_given_up() {
    assert_setup("| PostgreSQL: one synchronous standby | works | by itself | yes |");
    let a = Member::start("a");
    let b = Member::standby_of("b", &a).await;
    a.set("synchronous_standby_names", "b").await;
    let session = open(&a.server.url(), LONG).await.unwrap();
    b.server.stop();
    session.renew().await.unwrap_err();
    a.set("synchronous_standby_names", "").await;
    soon("a renewal", async { while session.renew().await.is_err() {} }).await;
    b.server.launch();
    a.set("synchronous_standby_names", "FIRST 1 (\"B\")").await;
    until(&a.server, "exists (select from pg_stat_replication where sync_state = 'sync')").await;
    session.renew().await.unwrap();
    assert_eq!(causes(&a.server.url()).await, []);
    b.promote().await;
    assert!(session.renew().await.is_err(), "a renewal that the new primary lacks counts");
    assert_held_back(&b.server.url()).await;
}

async fn a_spare_synchronous_standby_is_refused() {
    assert_setup("| PostgreSQL: standbys without slots, of which one is spare | refused | | yes |");
    let primary = start(&["synchronous_standby_names = 'ANY 1 (*)'"]);
    let _standbys = [primary.standby(), primary.standby()];
    until(&primary, "count(*) = 2 from pg_stat_replication where state = 'streaming'").await;
    assert_eq!(causes(&primary.url()).await, [Cause::UnsafeStore]);
}

async fn three_members_fail_over_once_a_standby_follows() {
    assert_setup(
        "| PostgreSQL: three members with slots, also asynchronous | works | by itself, once a standby follows | yes |",
    );
    let [a, b, c] = three().await;
    let session = open(&a.server.url(), TTL * 5).await.unwrap();
    b.catch_up(&a).await;
    b.promote().await;
    session.renew().await.unwrap();
    refused(&b.server.url(), ErrorKind::Unavailable, "most of the members").await;
    assert!(causes(&b.server.url()).await.contains(&Cause::NoMajority));
    c.follow(&b).await;
    assert!(session.renew().await.is_err(), "a renewal that only the old primary has counts");
    assert_held_back(&url_of([&a, &b, &c])).await;
}

/// The broken variant. The links are silent, so only the positions show that the standbys are gone.
async fn an_old_primary_renews_if_it_does_not_wait_for_a_majority() {
    let [a, b, c] = three().await;
    a.set("wal_sender_timeout", "0").await;
    let session = open(&a.server.url(), LONG).await.unwrap();
    for link in [&b.link, &c.link] {
        link.hold(ha_conformance::servers::Direction::ToServer);
    }
    assert!(session.renew().await.unwrap_err().reason().contains("most members have not received"));
    sql(
        &a.server,
        "create or replace function ha.await_majority(r ha.replication, target pg_lsn, patience interval) \
         returns bool language sql as 'select true'",
    );
    session.renew().await.unwrap();
}

async fn a_member_that_returns_to_a_primary_begins_a_hold_there() {
    let [a, b, c] = three().await;
    let session = open(&a.server.url(), LONG).await.unwrap();
    c.follow(&a).await;
    assert_eq!(session.renew().await.unwrap().lineage.hold_until(), None, "b has never left");
    b.server.stop();
    c.follow(&a).await;
    assert!(session.renew().await.unwrap().lineage.hold_until().is_some());
}

async fn members_come_and_go_and_a_backup_tool_is_none() {
    let (a, b, user) = pair().await;
    let leadership = user.election("e").unwrap().campaign().await.unwrap();
    let (c, d) = (Member::start("c"), Member::start("d"));
    d.follow_as("barman_receive_wal", &a).await;
    c.follow(&a).await;
    a.until_members("? b c").await;
    d.follow(&a).await;
    a.until_members("? b c d").await;
    for (gone, left) in [(&b, "? c d"), (&c, "? d"), (&d, "?")] {
        gone.server.stop();
        until(&a.server, &format!("not active from pg_replication_slots where slot_name = '{}'", gone.name))
            .await;
        sql(&a.server, &format!("select pg_drop_replication_slot('{}')", gone.name));
        a.until_members(left).await;
    }
    assert!(leadership.is_valid(), "a change of the members has ended the term");
}

async fn a_former_primary_that_returns_grants_nothing() {
    let (a, b, user) = pair().await;
    a.server.crash();
    b.promote().await;
    assert!(confirm(&url_of([&a, &b])).await.unwrap());
    lock(&user).await.unwrap();
    a.server.launch();
    let backend = connect(&url_of([&a, &b]));
    ha_conformance::servers::testbed::session(&*backend, "new").await;
    assert_eq!(sql(&b.server, "select count(*) from ha.session where node = 'new'"), "1");
    b.server.crash();
    let error = user.mutex("other").unwrap().acquire_timeout(TTL * 4).await.unwrap_err();
    assert_eq!(sql(&a.server, "select count(*) from ha.session where deadline > now()"), "0", "{error}");
}

async fn unrelated_servers_in_one_url_are_refused() {
    let one = start(&[]);
    let other = ha_conformance::servers::need(ha_conformance::servers::postgres::Postgres::start_on_disk(
        crate::server::version(),
    ));
    let url = format!("postgres://app@{},{}/app", one.address(), other.address());
    refused(&url, ErrorKind::InvalidInput, "different clusters").await;
}

async fn a_short_hold_is_refused_only_where_a_standby_can_lack_the_ttl() {
    let server = start(&[]);
    let _long = node(&server.url(), "long", Duration::from_secs(60)).await;
    lock(&node(&server.url(), "single", TTL).await).await.unwrap();
    let url = format!("{}?failover=async", server.url());
    assert!(lock(&node(&url, "short", TTL).await).await.unwrap_err().reason().contains("hold=60s"));
    lock(&node(&format!("{url}&hold=60s"), "told", TTL).await).await.unwrap();
}

async fn a_step_of_the_clock_gives_no_second_holder() {
    let server = start(&[]);
    let schema = config(&server.url()).schema_sql().replace("clock_timestamp()", "public.stepped()");
    let clock = "create sequence public.step minvalue 0; create function public.stepped() returns timestamptz \
                 language sql as $$ select clock_timestamp() + last_value * interval '1s' from public.step $$";
    sql(&server, &format!("set role app; {clock}; {schema}"));
    let way = Proxy::start(server.address());
    let step = |ahead: Duration| drop(sql(&server, &format!("select setval('step', {})", ahead.as_secs())));
    TESTBED.step_the_clock(&server, &crate::site::through(way.address()), &way, step).await;
}

async fn a_server_that_does_not_flush_takes_no_items() {
    let server = start(&["fsync = off"]);
    let add = async |url: &str, name| {
        node(url, name, TTL).await.work_set::<u8>("items").unwrap().add("a", &1).await
    };
    let error = add(&server.url(), "plain").await.unwrap_err();
    assert!(error.kind() == ErrorKind::Unsupported && error.reason().contains("fsync=off"), "{error}");
    add(&format!("{}?durability=none", server.url()), "bold").await.unwrap();
}
