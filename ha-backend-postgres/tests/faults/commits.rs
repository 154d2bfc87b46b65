//! Commits whose answers are lost, whose server crashes, or whose client freezes.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::net::TcpStream;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::CommitFault;
use ha_conformance::servers::Test;
use ha_conformance::servers::testbed::run;
use ha_core::spi::{Collection, CollectionPage, Entry, Name, Page, Txn};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::gateway::Gateway;
use crate::server::{client, sql};
use crate::site::{key, session, soon, start, take, things, through, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("commits", run:
    late_copies_of_a_grant_and_of_a_conflict_apply_nothing,
    a_batch_without_an_answer_is_applied_once_and_its_receipts_go,
    each_transaction_of_a_batch_sees_the_earlier_ones_and_no_later_one,
    a_warning_of_the_server_fails_no_renewal_that_needs_no_standby,
    a_crash_under_load_loses_no_answered_commit,
    a_client_that_freezes_while_it_sends_or_reads_holds_no_lock,
    a_listing_of_collections_holds_up_no_commit,
    a_listing_of_entries_holds_up_no_commit_of_its_recipe,
);

/// A gateway on which the next commits meet the faults that the test pushes, the last one first.
fn scripted(server: std::net::SocketAddr) -> (Gateway, Arc<Mutex<Vec<CommitFault>>>) {
    let script = Arc::<Mutex<Vec<CommitFault>>>::default();
    let faults = Arc::clone(&script);
    let next = move || faults.lock().unwrap().pop().unwrap_or(CommitFault::Pass);
    (
        Gateway::start(
            server,
            move |operation| if operation == "commit" { next() } else { CommitFault::Pass },
        ),
        script,
    )
}

async fn late_copies_of_a_grant_and_of_a_conflict_apply_nothing() {
    let server = start(&[]);
    let (gateway, script) = scripted(server.address());
    let (late, other) = (session(&through(gateway.address)).await, session(&server.url()).await);
    let (theirs, delay) = (write(&*other, take("refused")).await, Duration::from_secs(10));
    script.lock().unwrap().push(CommitFault::Delay(delay));
    let ours = write(&*late, take("granted")).await;
    script.lock().unwrap().push(CommitFault::Delay(delay));
    assert!(!late.commit(take("refused")).await.unwrap().is_committed());
    assert!(other.commit(Txn::new().delete(ours).delete(theirs)).await.unwrap().is_committed());
    // Both names are free when the first copies arrive.
    tokio::time::sleep(delay).await;
    assert_eq!(other.list(&things(), Page::by_name(2)).await.unwrap().entries(), []);
}

async fn a_batch_without_an_answer_is_applied_once_and_its_receipts_go() {
    let server = start(&[]);
    let (gateway, script) = scripted(server.address());
    let (session, mut commits) = (session(&through(gateway.address)).await, JoinSet::new());
    script.lock().unwrap().extend([CommitFault::LoseReply; 2]);
    for number in 0..40 {
        let session = Arc::clone(&session);
        // A second application would be a conflict.
        commits.spawn(async move { write(&*session, Txn::new().create(key(&number.to_string()), "")).await });
    }
    until(&server, "exists (select from ha.receipt)").await;
    session.renew().await.unwrap();
    commits.join_all().await;
    assert!(session.doubts() > 0);
    session.renew().await.unwrap();
    assert_eq!(sql(&server, "select count(*) from ha.receipt"), "0");
}

async fn each_transaction_of_a_batch_sees_the_earlier_ones_and_no_later_one() {
    let server = start(&[]);
    let (gateway, script) = scripted(server.address());
    let (session, mut commits) = (session(&through(gateway.address)).await, JoinSet::new());
    // The others queue behind the first call.
    script.lock().unwrap().push(CommitFault::Delay(Duration::from_millis(500)));
    for number in 0..60 {
        let collection = Collection::parse(&["things", &(number % 5).to_string()]).unwrap();
        // Two transactions want each name.
        let txn = Txn::new().create(collection.key(Name::parse(&(number / 10).to_string()).unwrap()), "");
        let (session, txn) = (Arc::clone(&session), txn.read_back(collection, Page::by_name(9)));
        commits.spawn(async move { session.commit(txn).await.unwrap().committed() });
    }
    let mut applied: Vec<_> = commits.join_all().await.into_iter().flatten().collect();
    applied.sort_by_key(|committed| committed.revision);
    assert_eq!(applied.len(), 30);
    let mut earlier = BTreeMap::<_, BTreeSet<_>>::new();
    for committed in applied {
        let own = committed.stamps[0].as_ref().unwrap();
        let expected = earlier.entry(own.key().collection().clone()).or_default();
        expected.insert(own.created());
        let seen: BTreeSet<_> = committed.reads[0].entries().iter().map(Entry::created).collect();
        assert_eq!(seen, *expected);
    }
}

async fn a_warning_of_the_server_fails_no_renewal_that_needs_no_standby() {
    let server = start(&[]);
    let session = session(&format!("{}?failover=none", server.url())).await;
    sql(
        &server,
        "create function warn() returns trigger language plpgsql \
         as $$ begin raise warning 'the database must be vacuumed'; return null; end $$; \
         create trigger warn after update on ha.session execute function warn()",
    );
    session.renew().await.unwrap();
}

async fn a_crash_under_load_loses_no_answered_commit() {
    // Only the barrier writes the WAL in time.
    let server = start(&["wal_writer_delay = 10s", "synchronous_commit = off"]);
    let (answered, mut writers) = (watch::Sender::new(Vec::new()), JoinSet::new());
    for writer in 0..4 {
        let (session, answered) = (session(&server.url()).await, answered.clone());
        writers.spawn(async move {
            for number in 0.. {
                let name = format!("{writer}-{number}");
                if let Ok(outcome) = session.commit(Txn::new().create(key(&name), "")).await {
                    assert!(outcome.is_committed(), "{name} was applied twice");
                    answered.send_modify(|names| names.push(name));
                }
            }
        });
    }
    let mut progress = answered.subscribe();
    for crashes in 1..=3 {
        let goal = answered.borrow().len() + 100;
        soon("commits are answered", async { progress.wait_for(|names| names.len() >= goal).await.is_ok() })
            .await;
        server.crash();
        let names = answered.borrow().join(",");
        server.launch();
        let missing = format!(
            "select count(*) from (select unnest('{{{names}}}'::bytea[]) \
             except select name from ha.entry) lost"
        );
        assert_eq!(sql(&server, &missing), "0", "after {crashes} crashes");
    }
    assert!(writers.try_join_next().is_none(), "a writer has failed");
}

async fn a_client_that_freezes_while_it_sends_or_reads_holds_no_lock() {
    let server = start(&[]);
    let other = session(&server.url()).await;
    let place = "ha.place('faults', 'things')";
    sql(
        &server,
        &format!(
            "insert into ha.entry select {place}, n::text::bytea, 1, 1, null, \
             repeat('x', 60000)::bytea from generate_series(1, 300) n"
        ),
    );
    let generation = other.renew().await.unwrap().lineage.generation();
    let call = format!(
        "call ha.commit_batch(row(ha.place('faults'), null, {generation}, 0, 1, 1, 1, '{{}}'), 0, array[{place}], \
         array[row(array[row(null, false, false, null)::ha.txn], '{{}}', \
         array[row(1, 'name', {place}, '', 0, 0, 300)::ha.page], null, null)::ha.round], true, null)\0"
    );
    let message = |body: &[u8]| [&u32::try_from(body.len() + 4).unwrap().to_be_bytes(), body].concat();
    let whole = [message(b"\0\x03\0\0user\0app\0\0"), b"Q".to_vec(), message(call.as_bytes())].concat();
    let _frozen = [&whole[..whole.len() / 2], &whole[..]].map(|bytes| {
        let mut stream = TcpStream::connect(server.address()).unwrap();
        stream.write_all(bytes).unwrap();
        stream
    });
    until(&server, "exists (select from pg_stat_activity where wait_event = 'ClientWrite')").await;
    assert_eq!(sql(&server, "select count(*) from pg_locks where locktype = 'advisory'"), "0");
    write(&*other, take("a")).await;
}

async fn a_listing_of_collections_holds_up_no_commit() {
    let server = start(&[]);
    let url = format!("{}?timeout=60s", server.url());
    let (lister, writer, obstacle) = (session(&url).await, session(&url).await, client(&server.url()).await);
    // The listing admits this item, and stands still in the middle of that.
    sql(
        &server,
        "select ha.add('faults', 'jobs', 'a', '1'); \
         create function stand() returns trigger language plpgsql set lock_timeout = 0 \
         as 'begin perform pg_advisory_xact_lock(7); return null; end'; \
         create trigger stand after delete on ha.outbox execute function stand()",
    );
    obstacle.batch_execute("select pg_advisory_lock(7)").await.unwrap();
    let listing =
        tokio::spawn(async move { lister.collections(CollectionPage::below(&[], 10).unwrap()).await });
    until(&server, "exists (select from pg_locks where objid = 7 and not granted)").await;
    soon("the commit is answered", write(&*writer, take("a"))).await;
    assert!(!listing.is_finished());
    drop(obstacle);
    assert!(listing.await.unwrap().unwrap().names().iter().any(|name| name.as_str() == "work"));
}

async fn a_listing_of_entries_holds_up_no_commit_of_its_recipe() {
    let server = start(&[]);
    let url = format!("{}?timeout=60s", server.url());
    let (lister, writer, obstacle) = (session(&url).await, session(&url).await, client(&server.url()).await);
    let first = write(&*writer, take("a")).await;
    // The listing stands still before it reads.
    sql(
        &server,
        "set role app; alter function ha.read_pages rename to read_at_once; \
         create function ha.read_pages(pages ha.page[]) returns ha.tagged_entry[] language plpgsql set lock_timeout = 0 \
         as 'begin perform pg_advisory_xact_lock(7); return ha.read_at_once(pages); end'",
    );
    obstacle.batch_execute("select pg_advisory_lock(7)").await.unwrap();
    let listing = tokio::spawn(async move { lister.list(&things(), Page::by_name(9)).await.unwrap() });
    until(&server, "exists (select from pg_locks where objid = 7 and not granted)").await;
    let second = soon("the commit is answered", write(&*writer, take("b"))).await;
    drop(obstacle);
    let listing = listing.await.unwrap();
    assert_eq!(listing.entries().iter().map(Entry::stamp).collect::<Vec<_>>(), [&first, &second]);
    assert_eq!(listing.revision(), second.modified());
}
