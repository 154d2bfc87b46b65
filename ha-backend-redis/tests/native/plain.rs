//! The fast path of plain transactions. It leaves the same state as the full script, and is taken
//! only while that is safe.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::mirror::Mirror;
use ha_conformance::servers::redis::{Member, Redis};
use ha_conformance::servers::{Test, need, testbed};
use ha_conformance::timed_out;
use ha_core::ErrorKind;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{
    Backend, Collection, Key, Lineage, Name, Naming, Page, Session, SessionRequest, Stamp, Txn, WatchTarget,
};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("plain", testbed::run_on_one_thread:
    it_leaves_what_the_long_way_does,
    it_hides_nothing_from_a_watcher,
    it_is_not_open_to_who_is_not_the_only_one_nor_for_what_is_gone,
    what_only_reads_goes_the_long_way_with_those_beside_it,
    a_replica_has_no_say_and_one_that_was_a_replica_is_found_out_in_a_moment,
);

/// For how long the way is open after the server has been looked at.
const CHECKED_FOR: Duration = Duration::from_millis(100);

async fn open(server: &Member, namespace: &str) -> (Arc<dyn Session>, Lineage) {
    let (address, name) = (server.address(), |text| Name::parse(text).unwrap());
    let config = RedisConfig::new(address.ip().to_string(), address.port());
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request = SessionRequest::observer(name(namespace), name("node"), runtime);
    let backend = RedisBackend::new(config.trust_first_use());
    let session = backend.open_session(request.with_ttl(Duration::from_secs(20))).await.unwrap();
    // By then it has its mailbox. The renewal takes the watch off again.
    drop(Mirror::open(&*session, WatchTarget::Entry(place("any"))).await);
    let lineage = session.renew().await.unwrap().lineage;
    (session, lineage)
}

fn queue(lock: &str) -> Collection {
    Collection::parse(&["locks", lock]).unwrap()
}

fn place(lock: &str) -> Key {
    queue(lock).key(Name::parse("place").unwrap())
}

/// Takes an uncontended lock, as its queue does.
fn take(lock: &str, lineage: Lineage) -> Txn {
    let txn = Txn::new().create_owned(place(lock), lock.to_owned(), Naming::Unique);
    txn.read_back(queue(lock), Page::newest(2)).asked_in(lineage)
}

/// How often scripts have looked at what the server is.
fn looks(server: &Member) -> usize {
    let lines = server.tell(&["INFO", "commandstats"]);
    let calls =
        lines.iter().flat_map(|text| text.lines()).find_map(|line| line.strip_prefix("cmdstat_info:calls="));
    calls.and_then(|rest| rest.split(',').next()).map_or(0, |calls| calls.parse().unwrap())
}

/// Takes and releases locks, alone and several at once, and lets `also` add to each transaction.
/// The lock `kept` is not released.
async fn use_locks(session: &dyn Session, lineage: Lineage, kept: &str, also: fn(Txn) -> Txn) {
    let take = async |lock| {
        let done = session.commit(also(take(lock, lineage))).await.unwrap().committed().unwrap();
        let (stamp, read) = (done.stamps[0].clone().unwrap(), &done.reads[0]);
        assert!(read.entries()[0].stamp() == &stamp && read.entries().len() == 1 && !read.has_more());
        stamp
    };
    let release = async |stamp: Stamp| {
        let txn = also(Txn::new().delete(stamp).asked_in(lineage));
        assert!(session.commit(txn).await.unwrap().is_committed());
    };
    let a = take("a").await;
    release(a).await;
    let (a, b, c) = tokio::join!(take("a"), take("b"), take("c"));
    let (d, (), (), e) = tokio::join!(take("d"), release(b), release(a), take("e"));
    tokio::join!(release(c), release(d), release(e), take(kept));
}

/// What the server has in a namespace: revisions are counted from the first one, and the session
/// has no name.
fn stored(server: &Member, namespace: &str, session: &dyn Session) -> Vec<String> {
    let ask = |command: &[&str]| -> Vec<String> {
        let texts = server.tell(command);
        texts.into_iter().map(|text| text.replace(session.id().as_str(), "<me>")).collect()
    };
    let key = |part: &str| format!("ha:{{{namespace}}}:{part}");
    let state = ask(&["HGETALL", &key("state")]);
    // When sessions end has nothing to do with what they do.
    let fields = state.chunks(2).filter(|field| field[0] != "head").map(|field| field.join("="));
    let mut all: Vec<String> = fields.collect();
    all.sort_unstable();
    all.extend(ask(&["ZRANGE", &key("index"), "0", "-1"]));
    let revisions: BTreeSet<String> = all.iter().flat_map(|text| numbers(text)).collect();
    for text in &mut all {
        for (count, revision) in revisions.iter().enumerate() {
            *text = text.replace(revision, &format!("<{count}>"));
        }
    }
    all
}

/// The times in microseconds in a text. They have 16 digits, as other numbers beside them, which
/// begin with zeros.
fn numbers(text: &str) -> Vec<String> {
    let (bytes, mut at, mut found) = (text.as_bytes(), 0, Vec::new());
    while let Some(next) = bytes.get(at..at + 16) {
        let is_number = next.iter().all(u8::is_ascii_digit);
        found.extend((is_number && next[0] != b'0').then(|| String::from_utf8_lossy(next).into_owned()));
        at += if is_number { 16 } else { 1 };
    }
    found
}

async fn it_leaves_what_the_long_way_does() {
    let redis = need(Redis::builder().start());
    let server = redis.server(0);
    let (session, lineage) = open(server, "long").await;
    // A guard is not plain.
    let guarded = |txn: Txn| txn.absent(place("nobody"));
    for kept in ["x", "y"] {
        use_locks(&*session, lineage, kept, guarded).await;
    }
    let expected = stored(server, "long", &*session);
    // On a busy machine the way may close in the middle.
    for attempt in 0..100 {
        let namespace = format!("short{attempt}");
        let (session, lineage) = open(server, &namespace).await;
        // Slots are used for the first time.
        use_locks(&*session, lineage, "x", |txn| txn).await;
        let before = looks(server);
        use_locks(&*session, lineage, "y", |txn| txn).await;
        let is_short = looks(server) - before == 1;
        assert_eq!(stored(server, &namespace, &*session), expected, "short: {is_short}");
        if is_short {
            return;
        }
    }
    panic!("it was never taken");
}

async fn it_hides_nothing_from_a_watcher() {
    let redis = need(Redis::builder().start());
    let (session, lineage) = open(redis.server(0), "n").await;
    for target in [WatchTarget::Entry(place("a")), WatchTarget::Collection(queue("a"))] {
        let mut view = Mirror::open(&*session, target).await;
        let mut shows = async |count| {
            let shown = view.until(|view| view.entries().len() == count);
            tokio::time::timeout(Duration::from_secs(10), shown)
                .await
                .unwrap_or_else(|_| timed_out("it was not told"));
        };
        for _ in 0..20 {
            let mut done = session.commit(take("a", lineage)).await.unwrap().committed().unwrap();
            shows(1).await;
            let release = Txn::new().delete(done.stamps.remove(0).unwrap()).asked_in(lineage);
            assert!(session.commit(release).await.unwrap().is_committed());
            shows(0).await;
        }
    }
}

async fn it_is_not_open_to_who_is_not_the_only_one_nor_for_what_is_gone() {
    let redis = need(Redis::builder().start());
    let (session, lineage) = open(redis.server(0), "n").await;
    let (other, _) = open(redis.server(0), "n").await;
    let own =
        session.commit(take("a", lineage)).await.unwrap().committed().unwrap().stamps[0].clone().unwrap();
    let second = queue("a").key(Name::parse("second").unwrap());
    let join = || {
        let txn = Txn::new().create_owned(second.clone(), "", Naming::Unique);
        other.commit(txn.read_back(queue("a"), Page::newest(2)).asked_in(lineage))
    };
    // A slot that is used for the first time goes the long way in any case.
    other.commit(take("b", lineage)).await.unwrap().committed().unwrap();
    let seen = join().await.unwrap().committed().unwrap();
    assert_eq!(seen.reads[0].entries().len(), 2);
    assert!(!join().await.unwrap().is_committed(), "it is there");
    let release = || session.commit(Txn::new().delete(own.clone()).asked_in(lineage));
    assert!(release().await.unwrap().is_committed());
    assert!(!release().await.unwrap().is_committed(), "it is gone");
}

async fn what_only_reads_goes_the_long_way_with_those_beside_it() {
    let redis = need(Redis::builder().start());
    let (session, lineage) = open(redis.server(0), "n").await;
    let read = async || {
        let txn = Txn::new().read_back(queue("a"), Page::newest(2)).asked_in(lineage);
        session.commit(txn).await.unwrap().committed().unwrap().reads[0].entries().len()
    };
    let take = async |lock| session.commit(take(lock, lineage)).await.unwrap().is_committed();
    assert!(take("a").await);
    assert_eq!(read().await, 1);
    assert_eq!(tokio::join!(read(), read(), take("b"), read(), take("c")), (1, 1, true, 1, true));
}

async fn a_replica_has_no_say_and_one_that_was_a_replica_is_found_out_in_a_moment() {
    let redis = need(Redis::builder().start());
    let server = redis.server(0);
    let (session, lineage) = open(server, "n").await;
    for lock in ["a", "b"] {
        session.commit(take(lock, lineage)).await.unwrap().committed().unwrap();
    }
    // No server listens there, so the replica keeps its data.
    server.tell(&["REPLICAOF", "127.0.0.1", "1"]);
    let mut refused = session.commit(take("c", lineage));
    let answered = tokio::time::timeout(Duration::from_millis(300), &mut refused).await;
    assert!(answered.is_err(), "{answered:?}");
    server.tell(&["REPLICAOF", "NO", "ONE"]);
    assert_eq!(refused.await.unwrap_err().kind(), ErrorKind::Recovering);

    let is_granted = async |namespace: &str, wait| {
        let (session, lineage) = open(server, namespace).await;
        for lock in ["a", "b"] {
            session.commit(take(lock, lineage)).await.unwrap().committed().unwrap();
        }
        server.tell(&["REPLICAOF", "127.0.0.1", "1"]);
        server.tell(&["REPLICAOF", "NO", "ONE"]);
        // Nothing else here looks at the server meanwhile.
        std::thread::sleep(wait);
        match session.commit(take("c", lineage)).await {
            Ok(outcome) => outcome.is_committed(),
            Err(error) if error.kind() == ErrorKind::Recovering => false,
            Err(error) => panic!("{error}"),
        }
    };
    assert!(!is_granted("late", CHECKED_FOR).await, "the connection never broke");
    for attempt in 0..100 {
        if is_granted(&format!("soon{attempt}"), Duration::ZERO).await {
            return;
        }
    }
    panic!("it is looked up each time");
}
