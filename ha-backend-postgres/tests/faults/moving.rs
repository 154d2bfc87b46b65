//! What a move does about the transactions of users.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::CommitFault;
use ha_conformance::servers::Test;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, NAMESPACE, run};
use ha_core::memory::MemoryBackend;
use ha_core::moving::{Endpoint, Mover, Progress};
use ha_core::work_set::OnDeadLetter;
use ha_core::{Coordinator, ErrorKind};
use tokio::sync::watch;

use crate::gateway::Gateway;
use crate::server::{client, config, connect, sql};
use crate::site::{TTL, node, soon, start, through};
use crate::transactions::{code, jobs, shop};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("transactions::moving", run:
    a_move_waits_for_open_transactions_and_takes_the_whole_outbox,
    a_reopened_source_admits_the_producers_again,
    lost_and_late_orders_to_refuse_or_admit_producers_change_nothing,
    a_role_that_cannot_refuse_producers_changes_nothing,
    an_item_whose_effects_are_committed_keeps_the_namespace_here,
    a_move_waits_for_no_reader_no_vacuum_and_no_other_namespace,
    a_transaction_with_an_old_snapshot_adds_nothing_to_a_closed_namespace,
    a_namespace_that_an_earlier_release_has_reopened_admits_producers,
    a_move_waits_for_the_transactions_of_an_earlier_function_before_it_retires,
    a_standby_answers_no_query_of_a_move,
);

const ADD: &str = "select ha.add('faults', 'jobs', 'late', '0')";

fn mover() -> Mover {
    Mover::new(NAMESPACE).unwrap().ttl(TTL).connect_timeout(LONG)
}

fn ends(server: &Postgres, memory: &MemoryBackend) -> (Endpoint, Endpoint) {
    (Endpoint::new(connect(&server.url())), Endpoint::new(Arc::new(memory.clone())))
}

async fn a_move_waits_for_open_transactions_and_takes_the_whole_outbox() {
    let (server, memory) = (shop(), MemoryBackend::new());
    let founder = node(&server.url(), "founder", TTL).await;
    jobs(&founder).enable_keys(OnDeadLetter::Block).await.unwrap();
    founder.shutdown(LONG).await.unwrap();
    let producer = client(&server.url()).await;
    let bulk = "select count(ha.add('faults', 'jobs', 'a' || n, '0', key => 'k' || n % 7, priority => n % 3 - 1)) \
                from generate_series(1, 3000) n";
    producer.batch_execute(&format!("begin; {bulk}")).await.unwrap();

    let (tell, mut told) = watch::channel(false);
    let report = move |step: &Progress| tell.send_modify(|it| *it |= step.to_string().contains("still open"));
    let ((from, to), mover) = (ends(&server, &memory), mover().on_progress(report));
    let commit = async {
        soon("the move waits for the transaction", told.wait_for(|waits| *waits)).await.unwrap();
        producer.batch_execute("commit").await.unwrap();
    };
    let (moved, ()) = tokio::join!(biased; mover.move_namespace(&from, &to), commit);
    assert_eq!(moved.unwrap().items, 3_000);
    assert_eq!(code(producer.batch_execute(ADD).await), "HA004");
    producer.batch_execute("select ha.add('faults2', 'jobs', 'other', '0')").await.unwrap();

    let heir = Coordinator::builder(Arc::new(memory)).namespace(NAMESPACE).connect().await.unwrap();
    assert_eq!(jobs(&heir).stats().await.unwrap().ready, 3_000);
    let mut first = Vec::from_iter(jobs(&heir).claim(100).await.unwrap().iter().map(|it| it.id().to_owned()));
    first.sort_unstable();
    assert_eq!(first, ["a1", "a2", "a3", "a4", "a5", "a6", "a7"]);
    heir.shutdown(LONG).await.unwrap();

    mover.move_namespace(&to, &from).await.unwrap();
    producer.batch_execute(ADD).await.unwrap();
}

async fn a_reopened_source_admits_the_producers_again() {
    let (server, memory) = (shop(), MemoryBackend::new());
    let (from, to) = ends(&server, &memory);
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    mover().retire_and_export(&from, Vec::new()).await.unwrap();
    let producer = client(&server.url()).await;
    assert_eq!(code(producer.batch_execute(ADD).await), "HA004");
    // No store can tell that the file was not imported into another one.
    assert_eq!(mover().call_off(&from, &to).await.unwrap_err().kind(), ErrorKind::InvalidInput);
    assert!(mover().reopen(&from).await.unwrap());
    producer.batch_execute(ADD).await.unwrap();
}

async fn lost_and_late_orders_to_refuse_or_admit_producers_change_nothing() {
    let (server, script) = (shop(), Arc::<Mutex<Vec<CommitFault>>>::default());
    let faults = Arc::clone(&script);
    let gateway = Gateway::start(server.address(), move |operation| match operation {
        "producers" => faults.lock().unwrap().pop().unwrap_or(CommitFault::Pass),
        _ => CommitFault::Pass,
    });
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    let (source, producer) = (Endpoint::new(connect(&through(gateway.address))), client(&server.url()).await);
    let delay = Duration::from_secs(15);
    // The first copy of the next order is late, and the answer to its second copy is lost.
    let disturb = || script.lock().unwrap().extend([CommitFault::LoseReply, CommitFault::Delay(delay)]);
    let late_copy_arrives = async || {
        assert!(script.lock().unwrap().is_empty());
        tokio::time::sleep(delay).await;
    };

    disturb();
    mover().retire_and_export(&source, Vec::new()).await.unwrap();
    assert!(mover().reopen(&source).await.unwrap());
    late_copy_arrives().await;
    producer.batch_execute(ADD).await.unwrap();

    mover().retire_and_export(&source, Vec::new()).await.unwrap();
    disturb();
    mover().reopen(&source).await.unwrap();
    assert_eq!(mover().retire_and_export(&source, Vec::new()).await.unwrap().items, 1);
    late_copy_arrives().await;
    assert_eq!(code(producer.batch_execute(ADD).await), "HA004");
}

async fn a_role_that_cannot_refuse_producers_changes_nothing() {
    let (server, memory) = (shop(), MemoryBackend::new());
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    sql(&server, &format!("create role guest login; {}", config(&server.url()).grants_sql("guest")));
    let guest = Endpoint::new(connect(&server.url().replace("//app@", "//guest@")));
    let error = mover().move_namespace(&guest, &ends(&server, &memory).1).await.unwrap_err();
    assert!(error.kind() == ErrorKind::Denied && error.to_string().contains("as the owner"), "{error}");
    node(&server.url(), "heir", Duration::from_secs(60)).await;
}

async fn an_item_whose_effects_are_committed_keeps_the_namespace_here() {
    let (server, memory) = (shop(), MemoryBackend::new());
    let worker = node(&server.url(), "worker", TTL).await;
    _ = jobs(&worker).add("invoice", &0).await.unwrap();
    let claim = jobs(&worker).next(1).await.unwrap().remove(0);
    sql(&server, &format!("select ha.complete('faults', '{}', '7')", claim.to_fence()));
    let (from, to) = ends(&server, &memory);
    // Its worker is about to complete it.
    mover().dry_run(&from, &to).await.unwrap();
    assert!(claim.bury("the handler has failed").await.unwrap().is_applied());

    for error in [mover().dry_run(&from, &to).await, mover().move_namespace(&from, &to).await] {
        let error = error.unwrap_err();
        let names_both = ["\"jobs\"", "\"invoice\""].iter().all(|name| error.to_string().contains(name));
        assert!(error.kind() == ErrorKind::InUse && names_both, "{error}");
    }
    node(&server.url(), "heir", TTL).await;
    assert_eq!(mover().export(&from, Vec::new()).await.unwrap().items, 1);
}

async fn a_move_waits_for_no_reader_no_vacuum_and_no_other_namespace() {
    let (server, memory) = (shop(), MemoryBackend::new());
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    sql(&server, "select count(ha.add('faults', 'jobs', 'a' || n, '0')) from generate_series(1, 12000) n");
    let other = client(&server.url()).await;
    // These are the locks of a dump, of a vacuum and of a producer.
    let hold = "begin; lock table ha.outbox, ha.entry in access share mode; \
                lock table ha.outbox in share update exclusive mode; select ha.add('faults2', 'jobs', 'other', '0')";
    other.batch_execute(hold).await.unwrap();

    let (from, to) = ends(&server, &memory);
    assert_eq!(mover().dry_run(&from, &to).await.unwrap().items, 12_000);
    soon("the move away", mover().move_namespace(&from, &to)).await.unwrap();
    soon("the move back", mover().move_namespace(&to, &from)).await.unwrap();
    client(&server.url()).await.batch_execute(ADD).await.unwrap();
    other.batch_execute("commit").await.unwrap();
}

async fn a_transaction_with_an_old_snapshot_adds_nothing_to_a_closed_namespace() {
    let (server, memory) = (shop(), MemoryBackend::new());
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    let mut producers = Vec::new();
    for level in ["read committed", "repeatable read", "serializable"] {
        let producer = client(&server.url()).await;
        let begin = format!("begin isolation level {level}; select ha.add('faults2', 'jobs', 'other', '0')");
        producer.batch_execute(&format!("{begin}; savepoint s; {ADD}; rollback to s")).await.unwrap();
        producers.push(producer);
    }
    let (from, to) = ends(&server, &memory);
    soon("the move", mover().move_namespace(&from, &to)).await.unwrap();
    for producer in producers {
        assert_eq!(code(producer.batch_execute(ADD).await), "HA004");
    }
}

async fn a_namespace_that_an_earlier_release_has_reopened_admits_producers() {
    let (server, memory) = (shop(), MemoryBackend::new());
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    let source = ends(&server, &memory).0;
    let producer = client(&server.url()).await;
    for (items, level) in [(0, "read committed"), (1, "serializable")] {
        assert_eq!(mover().retire_and_export(&source, Vec::new()).await.unwrap().items, items);
        assert_eq!(code(producer.batch_execute(ADD).await), "HA004");
        // That release writes the record, and knows nothing of the gate.
        sql(&server, r#"update ha.entry set value = '{"format":1,"token_base":0}' where name = 'format'"#);
        producer.batch_execute(&format!("begin isolation level {level}; {ADD}; commit")).await.unwrap();
    }
}

async fn a_move_waits_for_the_transactions_of_an_earlier_function_before_it_retires() {
    let (server, memory) = (shop(), MemoryBackend::new());
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    let without_gate = "do $$ begin execute replace(pg_get_functiondef('ha.add'::regproc), \
                        'current_setting(''toolkit.passed_gate'', true) is distinct from gate::text', 'false'); \
                        execute replace(pg_get_functiondef('ha.add'::regproc), 'passed_gate', 'other'); end $$";
    sql(&server, without_gate);
    let producer = client(&server.url()).await;
    producer.batch_execute(&format!("begin; {ADD}")).await.unwrap();

    let (from, to) = ends(&server, &memory);
    let error = mover().connect_timeout(TTL).move_namespace(&from, &to).await.unwrap_err();
    assert!(error.to_string().contains("the function of an earlier release"), "{error}");
    node(&server.url(), "heir", TTL).await.shutdown(LONG).await.unwrap();
    producer.batch_execute("commit").await.unwrap();
    assert_eq!(mover().move_namespace(&from, &to).await.unwrap().items, 1);
    assert_eq!(code(producer.batch_execute(ADD).await), "HA004");
}

/// A pooler may send to a standby what that accepts, unless the statement asks for the primary.
async fn a_standby_answers_no_query_of_a_move() {
    let server = start(&["log_statement=all"]);
    node(&server.url(), "founder", TTL).await.shutdown(LONG).await.unwrap();
    sql(&server, &format!("do $$ begin {}; end $$", ADD.replace("select", "perform")));
    let (from, to) = ends(&server, &MemoryBackend::new());
    mover().export(&from, Vec::new()).await.unwrap();
    mover().move_namespace(&from, &to).await.unwrap();

    let log = std::fs::read_to_string(server.folder().path().join("log")).unwrap();
    let statements = log.lines().filter_map(|line| line.split_once("LOG:  ")?.1.split_once(": "));
    let statements = Vec::from_iter(statements.map(|(_, it)| it.trim_start_matches("/* read the clock */ ")));
    assert!(
        statements.iter().any(|it| it.starts_with("with on_primary as (delete") && it.contains(".session"))
    );
    assert_eq!(statements.iter().find(|it| it.starts_with("select")), None);
}
