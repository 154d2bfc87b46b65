//! `ha.add` and `ha.complete` beside the other calls of a work-set.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ha_conformance::servers::Test;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, NAMESPACE, run};
use ha_core::inspect::Kind;
use ha_core::work_set::{Cancelled, Claim, Failure, Item, Replaced, Retention, Status, WorkSet};
use ha_core::{Coordinator, ErrorKind};

use crate::server::{client, connect, sql};
use crate::site::{node, soon};
use crate::transactions::{code, handle, jobs, shop};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("transactions::items", run:
    a_retry_and_a_redrive_keep_the_mark_and_a_replacement_drops_it,
    a_cancellation_fails_the_open_transaction_and_drops_the_mark,
    an_observer_sees_the_backlog_of_a_work_set_that_has_only_an_outbox,
    an_item_at_the_end_of_a_long_outbox_is_found_by_its_id,
    an_id_is_added_again_after_its_retention,
    a_deletion_counts_the_outbox_and_leaves_nothing,
    a_runner_keeps_the_limit_and_a_caller_gets_the_result,
);

/// Adds the items from `first` to `last` in one transaction. Each has its number as the payload.
fn add(server: &Postgres, first: u32, last: u32) {
    let add = "select ha.add('faults', 'jobs', n::text, to_jsonb(n))";
    sql(server, &format!("{add} from generate_series({first}, {last}) n"));
}

async fn next(jobs: &WorkSet<u32>) -> Claim<u32> {
    soon("an item is claimed", jobs.next(1)).await.unwrap().remove(0)
}

async fn a_retry_and_a_redrive_keep_the_mark_and_a_replacement_drops_it() {
    let server = shop();
    let (worker, mut database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let (jobs, item) = (jobs(&worker), |payload, version| Item::new("a", payload).header("version", version));
    assert_eq!(jobs.replace(item(1, "1")).await.unwrap(), Replaced::Added);
    let mut work = async |is_new: bool| {
        let claim = next(&jobs).await;
        assert_eq!(handle(&mut database, &claim).await.unwrap(), is_new, "attempt {}", claim.attempt());
        claim
    };
    assert!(work(true).await.retry_after(LONG, "x".repeat(200)).await.unwrap().is_applied());
    assert!(jobs.postpone("a", Duration::ZERO).await.unwrap().is_applied());
    assert!(work(false).await.bury("for now").await.unwrap().is_applied());
    assert_eq!(jobs.redrive(["a"]).await.unwrap(), [true]);
    assert!(work(false).await.release().await.unwrap().is_applied());
    for (replacement, is_new) in [(item(1, "1"), false), (item(2, "1"), true), (item(2, "2"), true)] {
        assert_eq!(jobs.replace(replacement).await.unwrap(), Replaced::Waiting);
        assert!(work(is_new).await.release().await.unwrap().is_applied());
    }
    assert!(work(false).await.complete(&2).await.unwrap().is_applied());
    assert!(jobs.replace(item(2, "2")).await.unwrap().is_applied());
    drop(work(true).await);
}

async fn a_cancellation_fails_the_open_transaction_and_drops_the_mark() {
    let server = shop();
    let (worker, mut database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let jobs = jobs(&worker);
    add(&server, 1, 2);
    let (early, late) = (next(&jobs).await, next(&jobs).await);
    assert!(handle(&mut database, &early).await.unwrap());
    let open = format!(
        "begin; select ha.complete('faults', '{}'); insert into effects values ('late')",
        late.to_fence()
    );
    database.batch_execute(&open).await.unwrap();
    for claim in [&early, &late] {
        assert_eq!(jobs.cancel(claim.id()).await.unwrap(), Cancelled::WhileRunning);
    }
    assert_eq!(code(database.batch_execute("commit").await), "HA001");
    assert_eq!(sql(&server, "select string_agg(id, ' ') from effects"), early.id());
    assert_eq!(sql(&server, "select count(*) from ha.completed"), "0");
}

async fn an_observer_sees_the_backlog_of_a_work_set_that_has_only_an_outbox() {
    let server = shop();
    let observer = Coordinator::builder(connect(&server.url())).namespace(NAMESPACE).node("observer");
    let observer = observer.observer().connect_timeout(LONG).connect().await.unwrap();
    let inspector = observer.inspect();
    add(&server, 1, 3);
    sql(&server, "update ha.outbox set added = to_timestamp(1000)");
    assert_eq!(inspector.names(Kind::WorkSet).next().await.unwrap().unwrap().found, ["jobs"]);
    add(&server, 4, 5);
    let backlog = inspector.backlog("jobs").await.unwrap().found.unwrap();
    assert_eq!((backlog.ready, backlog.since.unwrap().as_millis()), (5, 1_000_000));
}

async fn an_item_at_the_end_of_a_long_outbox_is_found_by_its_id() {
    let server = shop();
    let caller = node(&server.url(), "caller", LONG).await;
    // So each call runs out of time after its first hundred rows.
    sql(
        &server,
        "create function linger() returns trigger language plpgsql \
         as 'begin perform pg_sleep(0.26); return null; end'; \
         create trigger linger after insert on ha.entry for each row \
         when (new.name = 'sql') execute function linger()",
    );
    add(&server, 1, 2_000);
    let jobs = jobs(&caller);
    assert_eq!(jobs.get("2000").await.unwrap().unwrap().status(), Status::Ready);
    assert_eq!(jobs.cancel("1999").await.unwrap(), Cancelled::WhileWaiting);
    assert_eq!(sql(&server, "select exists (select from ha.outbox where id = '1998')"), "t");
    sql(&server, "drop trigger linger on ha.entry");
    soon("all are counted", async { while jobs.stats().await.unwrap().ready != 1_999 {} }).await;
}

async fn an_id_is_added_again_after_its_retention() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let (lasting, brief) =
        (jobs(&worker), jobs(&worker).retention(Retention::default().time(Duration::from_secs(1))));
    add(&server, 1, 3);
    for jobs in [&brief, &brief, &lasting] {
        assert!(next(jobs).await.complete(&0).await.unwrap().is_applied());
    }
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    for (id, ready) in [(3, 0), (1, 1), (2, 2), (2, 2)] {
        add(&server, id, id);
        let stats = lasting.stats().await.unwrap();
        assert_eq!(stats.ready, ready, "after {id}");
    }
    assert_eq!(lasting.stats().await.unwrap().done, 1);
    assert_eq!([next(&lasting).await.item(), next(&lasting).await.item()], [&1, &2]);
}

async fn a_deletion_counts_the_outbox_and_leaves_nothing() {
    let server = shop();
    let (worker, mut database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    add(&server, 1, 1);
    let claim = next(&jobs(&worker)).await;
    assert!(handle(&mut database, &claim).await.unwrap());
    assert!(claim.bury("for good").await.unwrap().is_applied());
    worker.shutdown(LONG).await.unwrap();
    let operator = node(&server.url(), "operator", LONG).await;
    add(&server, 2, 250);
    assert!(jobs(&operator).delete_with_items().await.unwrap());
    let left = "select (select count(*) from ha.completed) + (select count(*) from ha.outbox) \
                + (select count(*) from ha.entry where place like '%jobs%')";
    assert_eq!(sql(&server, left), "0");
    add(&server, 1, 1);
    assert_eq!(jobs(&operator).delete().await.unwrap_err().kind(), ErrorKind::InUse);
}

async fn a_runner_keeps_the_limit_and_a_caller_gets_the_result() {
    let server = shop();
    let (worker, caller) =
        (node(&server.url(), "worker", LONG).await, node(&server.url(), "caller", LONG).await);
    let (url, running, most) = (&server.url(), &AtomicUsize::new(0), &AtomicUsize::new(0));
    let (work, jobs) = (jobs(&worker), jobs(&caller));
    jobs.set_max_running(Some(2)).await.unwrap();
    let runner = work.run_with(8, (), |(), attempt| async move {
        most.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
        let effect = "insert into effects select $2 where ha.complete('faults', $1)";
        client(url).await.execute(effect, &[&attempt.to_fence().to_string(), &attempt.id()]).await?;
        running.fetch_sub(1, Ordering::SeqCst);
        if attempt.number() == 1 {
            return Err(Failure::retry_after(Duration::ZERO, "it fails behind its transaction"));
        }
        Ok(2 * attempt.item())
    });
    let calling = async {
        add(&server, 1, 12);
        let Some(Status::Done(result)) = jobs.wait_for("12").await.unwrap() else { panic!("it is not done") };
        assert_eq!(result.decode::<u32>().unwrap(), 24);
        assert_eq!(jobs.wait_drained().await.unwrap().done, 12);
        worker.shutdown(LONG).await.unwrap();
    };
    soon("the runner ends", async { tokio::join!(runner, calling) }).await.0.unwrap();
    assert_eq!(sql(&server, "select count(*) || ' ' || count(distinct id) from effects"), "12 12");
    assert!(most.load(Ordering::SeqCst) <= 2);
}
