//! What only this server can do wrong.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::mirror::Mirror;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Test, need, testbed};
use ha_conformance::verbs::Verbs;
use ha_conformance::{InTime, timed_out};
use ha_core::election::Observation;
use ha_core::runtime::{Runtime as _, TokioRuntime};
use ha_core::spi::{
    Backend, Change, Collection, Key, Name, Naming, Outcome, Page, Session, SessionRequest, Txn, WatchEvent,
    WatchStream, WatchTarget,
};
use ha_core::{Coordinator, Error, ErrorKind};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("server", testbed::run_on_one_thread:
    a_new_namespace_grants_nothing_before_a_ttl_unless_it_is_trusted_to_be_new,
    a_server_that_is_emptied_is_another_history_for_those_who_saw_the_one_before,
    a_lock_is_held_once_though_the_index_is_deleted_and_one_key_of_many_is_missed_at_once,
    sessions_go_on_and_the_dead_vanish_though_the_deadlines_are_deleted,
    a_full_server_takes_at_once_what_needs_no_more_room,
    a_server_without_the_database_says_so_and_one_without_a_free_place_is_tried_again,
    a_server_that_has_forgotten_the_scripts_is_told_them_again,
    a_user_who_has_lost_the_right_to_load_scripts_is_told_that,
    a_server_without_scripts_is_sent_only_those_that_are_called_and_each_once,
    a_server_that_loads_its_data_gets_no_new_connection_for_each_attempt,
    later_sessions_send_no_scripts_and_wake_no_other_process,
    a_server_that_was_a_replica_between_two_requests_is_another_history_and_decides_nothing_meanwhile,
    an_observer_that_came_first_makes_nobody_wait_longer_than_the_longest_ttl,
    commits_that_go_together_are_decided_each_by_itself,
    a_lock_is_released_on_a_thread_without_a_runtime_though_the_connection_broke,
    an_idle_process_renews_its_session_and_reads_its_mailbox_once_in_a_while_however_much_it_watches,
    commits_wake_no_process_that_watches_something_else,
    a_server_that_evicts_any_key_is_refused_unless_that_is_accepted,
    a_watch_tells_of_values_that_are_too_long_for_a_mailbox_and_goes_on_when_the_mailbox_is_gone,
);

const TTL: Duration = Duration::from_secs(2);

/// The names that a watch has told of; `None` before its first snapshot.
type View = Option<BTreeSet<String>>;

fn config(redis: &Redis) -> RedisConfig {
    let address = redis.server(0).address();
    RedisConfig::new(address.ip().to_string(), address.port())
}

async fn open(backend: &RedisBackend) -> Result<Arc<dyn Session>, Error> {
    let name = |text| Name::parse(text).unwrap();
    let runtime = Arc::new(TokioRuntime::current()?);
    backend.open_session(SessionRequest::observer(name("native"), name("node"), runtime).with_ttl(TTL)).await
}

fn collection() -> Collection {
    Collection::parse(&["c"]).unwrap()
}

fn key(name: &str) -> Key {
    collection().key(Name::parse(name).unwrap())
}

fn own(name: &str, value: impl Into<bytes::Bytes>) -> Txn {
    Txn::new().create_owned(key(name), value, Naming::Reusable)
}

async fn a_new_namespace_grants_nothing_before_a_ttl_unless_it_is_trusted_to_be_new() {
    let redis = need(Redis::builder().start());
    let session = open(&RedisBackend::new(config(&redis))).await.unwrap();
    let error = session.commit(own("a", "")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Recovering, "{error}");
    assert!(error.until().is_some() && session.renew().await.unwrap().lineage.hold_until().is_some());
    assert!(
        session.commit(Txn::new().create(key("p"), "")).await.unwrap().is_committed(),
        "it grants nothing"
    );

    redis.server(0).tell(&["FLUSHALL"]);
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    assert!(session.commit(own("a", "")).await.unwrap().is_committed());
}

async fn a_server_that_is_emptied_is_another_history_for_those_who_saw_the_one_before() {
    let redis = need(Redis::builder().start());
    let backend = RedisBackend::new(config(&redis).trust_first_use());
    let session = open(&backend).await.unwrap();
    let before = session.commit(own("a", "")).await.unwrap().committed().unwrap();
    let observer = open(&backend).await.unwrap();
    redis.server(0).tell(&["FLUSHALL"]);

    assert_eq!(session.renew().await.unwrap_err().kind(), ErrorKind::SessionLost);
    let next = open(&backend).await.unwrap();
    let error = next.commit(own("a", "")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Recovering, "{error}");
    let listing = next.list(&collection(), Page::by_name(10)).await.unwrap();
    assert!(listing.entries().is_empty() && listing.revision() > before.revision);
    assert!(listing.lineage().generation() > before.lineage.generation());
    assert_eq!(observer.renew().await.unwrap_err().kind(), ErrorKind::SessionLost);
}

async fn a_lock_is_held_once_though_the_index_is_deleted_and_one_key_of_many_is_missed_at_once() {
    let redis = need(Redis::builder().start());
    let connect = async |name| {
        let backend = Arc::new(RedisBackend::new(config(&redis).trust_first_use()));
        let builder = Coordinator::builder(backend).namespace("native").node(name);
        builder.ttl(TTL * 2).connect().await.unwrap()
    };
    let (first, second) = (connect("first").await, connect("second").await);
    let held = first.mutex("m").unwrap().acquire().await.unwrap();
    // A server that evicts single keys does the same to the one that was idle for longest.
    assert_eq!(redis.server(0).tell(&["DEL", "ha:{native}:index"]), ["1"]);
    let next = second.mutex("m").unwrap().acquire_timeout(Duration::from_secs(30)).await.in_time();
    assert!(!held.is_valid(), "unsafe: two hold it");
    assert!(next.token() > held.token());
    next.release().await.unwrap();
}

async fn sessions_go_on_and_the_dead_vanish_though_the_deadlines_are_deleted() {
    let redis = need(Redis::builder().start());
    let backend = RedisBackend::new(config(&redis).trust_first_use());
    let (living, dying) = (open(&backend).await.unwrap(), open(&backend).await.unwrap());
    let before = living.commit(own("living", "")).await.unwrap().committed().unwrap();
    dying.commit(own("dying", "")).await.unwrap().committed().unwrap();
    // Without a word to the server.
    drop(dying);
    assert_eq!(redis.server(0).tell(&["DEL", "ha:{native}:deadlines"]), ["1"]);
    let mut left = 2;
    for _ in 0..100 {
        let renewal = living.renew().await.unwrap();
        assert_eq!(renewal.lineage.generation(), before.lineage.generation());
        left = living.list(&collection(), Page::by_name(10)).await.unwrap().entries().len();
        if left == 1 {
            break;
        }
        tokio::time::sleep(TTL / 20).await;
    }
    assert_eq!(left, 1, "what the dead one owned stays for ever");
}

async fn a_full_server_takes_at_once_what_needs_no_more_room() {
    let redis = need(Redis::builder().start());
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    let done = session.commit(own("a", "waiting")).await.unwrap().committed().unwrap();
    let stamp = done.stamps[0].clone().unwrap();
    redis.server(0).tell(&["CONFIG", "SET", "maxmemory", "1"]);
    // So a lock is handed over that others wait for. What is new beside it is refused alone.
    let release = async {
        let done = session.commit(Txn::new().update(stamp, "over")).await.unwrap();
        assert!(done.is_committed());
    };
    let new = async |name: &str| session.commit(own(name, "")).await;
    let released = tokio::time::timeout(TTL / 2, release);
    let (one, released, other) = tokio::join!(new("b"), released, new("c"));
    released.unwrap_or_else(|_| timed_out("it waits for memory"));
    assert!(one.is_err() && other.is_err(), "{one:?} {other:?}");
}

async fn a_server_without_the_database_says_so_and_one_without_a_free_place_is_tried_again() {
    let redis = need(Redis::builder().start());
    let error = open(&RedisBackend::new(config(&redis).database(99).unwrap())).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidInput, "{error}");
    let server = redis.server(0);
    // Opening a session takes one connection, and the check of the name another.
    let other = [(); 2].map(|()| std::net::TcpStream::connect(server.address()).unwrap());
    server.tell(&["CONFIG", "SET", "maxclients", "2"]);
    let backend = RedisBackend::new(config(&redis));
    let freeing = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        drop(other);
    };
    let (opened, ()) = tokio::join!(open(&backend), freeing);
    opened.unwrap();
}

async fn a_server_that_has_forgotten_the_scripts_is_told_them_again() {
    let redis = need(Redis::builder().start());
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    redis.server(0).tell(&["SCRIPT", "FLUSH"]);
    session.renew().await.unwrap();
    assert!(session.commit(own("a", "")).await.unwrap().is_committed());
    assert_eq!(session.doubts(), 0, "the server said that nothing was done");
}

async fn a_user_who_has_lost_the_right_to_load_scripts_is_told_that() {
    let redis = need(Redis::builder().start());
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    redis.server(0).tell(&["SCRIPT", "FLUSH"]);
    redis.server(0).tell(&["ACL", "SETUSER", "default", "-script"]);
    let error = session.list(&collection(), Page::by_name(1)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
}

async fn a_server_without_scripts_is_sent_only_those_that_are_called_and_each_once() {
    let redis = need(Redis::builder().start());
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    redis.server(0).tell(&["SCRIPT", "FLUSH"]);
    redis.server(0).tell(&["CONFIG", "RESETSTAT"]);
    let list = |_| {
        let session = Arc::clone(&session);
        async move { session.list(&collection(), Page::by_name(1)).await.unwrap() }
    };
    (0..50).map(list).collect::<tokio::task::JoinSet<_>>().join_all().await;
    // Beside that of the lists: what a new connection tries, and what looks for dead sessions.
    let loads = calls(&redis, "script|load");
    assert!((1..=4).contains(&loads), "{loads} scripts");
}

async fn a_server_that_loads_its_data_gets_no_new_connection_for_each_attempt() {
    let redis = need(Redis::builder().setting("key-load-delay 100").start());
    let server = redis.server(0);
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    server.tell(&["EVAL", "for key = 1, 20000 do redis.call('SET', key, '') end", "0"]);
    server.kill();
    server.launch();
    let mut refusals = 0;
    let renewing = async {
        while let Some(error) = session.renew().await.err().filter(Error::is_transient) {
            refusals += usize::from(error.to_string().contains("the server is starting"));
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(TTL * 30, renewing)
        .await
        .unwrap_or_else(|_| timed_out("the session does not reach the started server"));
    let stats = server.tell(&["INFO", "stats"]).concat();
    let connections = stats.split_once("total_connections_received:").unwrap().1;
    let connections: usize = connections.split_whitespace().next().unwrap().parse().unwrap();
    assert!(connections < 2 * refusals, "{connections} connections for {refusals} refused renewals");
}

async fn later_sessions_send_no_scripts_and_wake_no_other_process() {
    let redis = need(Redis::builder().start());
    let first = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    let mut watch = first.watch(WatchTarget::Collection(collection()));
    watch.next().await.unwrap();
    redis.server(0).tell(&["CONFIG", "RESETSTAT"]);
    let mut later = Vec::new();
    for _ in 0..10 {
        later.push(open(&RedisBackend::new(config(&redis))).await.unwrap());
    }
    let stats = redis.server(0).tell(&["INFO", "stats"]).concat();
    let received = stats.split_once("total_net_input_bytes:").unwrap().1;
    let received: u64 = received.split(|c: char| !c.is_ascii_digit()).next().unwrap().parse().unwrap();
    assert!(received < 200_000, "{received} bytes");
    // Each of them ends later than the first session, for which the others look anyway. On a slow
    // machine one may not, and a mailbox begins with one record.
    assert!(calls(&redis, "xadd") < 20, "{} records", calls(&redis, "xadd"));
}

async fn a_server_that_was_a_replica_between_two_requests_is_another_history_and_decides_nothing_meanwhile() {
    let redis = need(Redis::builder().start());
    let server = redis.server(0);
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    let before = session.commit(own("a", "")).await.unwrap().committed().unwrap();
    // No server listens there, so the replica keeps its data.
    server.tell(&["REPLICAOF", "127.0.0.1", "1"]);
    server.tell(&["REPLICAOF", "NO", "ONE"]);
    let error = session.commit(own("b", "")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Recovering, "the connection never broke: {error}");

    server.tell(&["REPLICAOF", "127.0.0.1", "1"]);
    let mut refused = session.commit(Txn::new().create(key("a"), ""));
    let answered = tokio::time::timeout(Duration::from_millis(300), &mut refused).await;
    assert!(answered.is_err(), "a replica has no say: {answered:?}");
    server.tell(&["REPLICAOF", "NO", "ONE"]);
    let Outcome::Conflict(conflict) = refused.await.unwrap() else { panic!("it is there") };
    assert!(conflict.lineage.generation() > before.lineage.generation());
}

async fn an_observer_that_came_first_makes_nobody_wait_longer_than_the_longest_ttl() {
    let redis = need(Redis::builder().start());
    let backend = RedisBackend::new(config(&redis).trust_first_use().recovery_hold(TTL));
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let name = |text| Name::parse(text).unwrap();
    let request = SessionRequest::observer(name("native"), name("observer"), runtime.clone());
    let observer = backend.open_session(request).await.unwrap();
    let session = open(&backend).await.unwrap();
    redis.server(0).tell(&["REPLICAOF", "127.0.0.1", "1"]);
    redis.server(0).tell(&["REPLICAOF", "NO", "ONE"]);
    // It is the first one whom the server tells of another history.
    observer.list(&collection(), Page::by_name(1)).await.unwrap();
    let until = session.renew().await.unwrap().lineage.hold_until().unwrap();
    assert!(until <= runtime.now() + TTL, "{until:?}");
}

async fn commits_that_go_together_are_decided_each_by_itself() {
    const KEYS: usize = 200;
    let redis = need(Redis::builder().start());
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    let mut tasks = tokio::task::JoinSet::new();
    for number in 0..2 * KEYS {
        let (session, name) = (Arc::clone(&session), format!("{}", number % KEYS));
        tasks
            .spawn(async move { session.commit(Txn::new().create(key(&name), name.clone())).await.unwrap() });
    }
    let outcomes = tasks.join_all().await;
    let revisions: BTreeSet<_> = outcomes
        .iter()
        .filter(|one| one.is_committed())
        .map(|one| one.clone().committed().unwrap().revision)
        .collect();
    assert_eq!(revisions.len(), KEYS, "one of each two is refused, and no two have the same revision");
    let listing = session.list(&collection(), Page::by_name(2 * KEYS)).await.unwrap();
    assert!(
        listing.entries().iter().all(|entry| entry.key().name().as_str().as_bytes() == &entry.value()[..])
    );
    assert_eq!(listing.entries().len(), KEYS);
    let calls = calls(&redis, "evalsha");
    assert!(calls < KEYS, "{calls} calls for {} commits", 2 * KEYS);
}

async fn a_lock_is_released_on_a_thread_without_a_runtime_though_the_connection_broke() {
    let redis = need(Redis::builder().start());
    let connect = async |name| {
        let backend = Arc::new(RedisBackend::new(config(&redis).trust_first_use()));
        Coordinator::builder(backend).node(name).connect().await.unwrap()
    };
    let (node, other) = (connect("node").await, connect("other").await);
    let guard = node.mutex("m").unwrap().acquire().await.unwrap();
    redis.server(0).tell(&["CLIENT", "KILL", "TYPE", "normal"]);
    // By then it has noticed, and nothing else needs the connection.
    tokio::time::sleep(Duration::from_millis(200)).await;
    std::thread::spawn(move || drop(guard)).join().unwrap();
    let next = other.mutex("m").unwrap().acquire_timeout(Duration::from_secs(20)).await.in_time();
    next.release().await.unwrap();
}

async fn an_idle_process_renews_its_session_and_reads_its_mailbox_once_in_a_while_however_much_it_watches() {
    let redis = need(Redis::builder().start());
    let backend = Arc::new(RedisBackend::new(config(&redis).trust_first_use()));
    // It renews its session every second.
    let node =
        Coordinator::builder(backend).node("idle").ttl(Duration::from_secs(6)).connect().await.unwrap();
    let watching: Vec<_> =
        (0..100).map(|number| node.election(&number.to_string()).unwrap().observe()).collect();
    while watching.iter().any(|one| one.current() != Observation::Vacant) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let before = [calls(&redis, "evalsha"), readings(&redis)];
    tokio::time::sleep(Duration::from_secs(10)).await;
    let now = [calls(&redis, "evalsha"), readings(&redis)];
    assert!(now[0] - before[0] <= 11 && now[1] - before[1] <= 4, "{before:?}, then {now:?}");
}

async fn commits_wake_no_process_that_watches_something_else() {
    const IDLE: usize = 50;
    let redis = need(Redis::builder().without_persistence().start());
    let backend = RedisBackend::new(config(&redis).trust_first_use());
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let name = |text| Name::parse(text).unwrap();
    let request = SessionRequest::observer(name("native"), name("node"), runtime.clone());
    let mut idle = Vec::new();
    for _ in 0..IDLE {
        let observer = backend.open_session(request.clone()).await.unwrap();
        idle.push((Mirror::open(&*observer, WatchTarget::Collection(collection())).await, observer));
    }
    let session = backend.open_session(request.with_ttl(TTL * 100)).await.unwrap();
    let (started, before) = (runtime.now(), readings(&redis));
    let elsewhere = Collection::parse(&["elsewhere"]).unwrap().key(name("a"));
    for _ in 0..500 {
        session.apply(Txn::new().delete(session.put(&elsewhere, "").await)).await;
    }
    // Each one reads again after three seconds of silence.
    let woken = readings(&redis) - before;
    let waits = usize::try_from(runtime.now().saturating_since(started).as_secs() / 3 + 2).unwrap();
    assert!(woken <= (IDLE + 1) * waits, "{woken} readings in {waits} waits");

    // All of them hear of what they do watch: of a burst, and of more than is copied for each.
    for number in 0..20 {
        session.put(&key(&number.to_string()), "").await;
    }
    for (view, _) in &mut idle {
        tokio::time::timeout(TTL * 10, view.until(|view| view.entries().len() == 20)).await.in_time();
    }
    session
        .apply(["x", "y", "z"].iter().fold(Txn::new(), |txn, name| txn.create(key(name), vec![0; 4_000])))
        .await;
    for (view, _) in &mut idle {
        tokio::time::timeout(TTL * 10, view.until(|view| view.entries().len() == 23)).await.in_time();
    }
}

/// How often processes have waited for records. A script that reads a mailbox trims it too.
fn readings(redis: &Redis) -> usize {
    let lines = redis.server(0).tell(&["INFO", "commandstats"]);
    calls_in(&lines, "xread") - calls_in(&lines, "xtrim")
}

/// How often the server has run a command; for scripts `evalsha`.
fn calls(redis: &Redis, command: &str) -> usize {
    calls_in(&redis.server(0).tell(&["INFO", "commandstats"]), command)
}

fn calls_in(lines: &[String], command: &str) -> usize {
    let begin = format!("cmdstat_{command}:calls=");
    let calls = lines.iter().flat_map(|text| text.lines()).find_map(|line| line.strip_prefix(&begin));
    calls.and_then(|rest| rest.split(',').next()).unwrap().parse().unwrap()
}

async fn a_server_that_evicts_any_key_is_refused_unless_that_is_accepted() {
    let redis = need(Redis::builder().setting("maxmemory-policy allkeys-lru").start());
    let error = open(&RedisBackend::new(config(&redis))).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unsupported);
    assert!(error.to_string().contains("allkeys-lru"), "{error}");
    open(&RedisBackend::new(config(&redis).accept_eviction())).await.unwrap();
}

async fn a_watch_tells_of_values_that_are_too_long_for_a_mailbox_and_goes_on_when_the_mailbox_is_gone() {
    let redis = need(Redis::builder().start());
    let session = open(&RedisBackend::new(config(&redis).trust_first_use())).await.unwrap();
    let mut watch = session.watch(WatchTarget::Collection(collection()));
    let mut view = None;
    wait_for(&mut watch, &mut view, &[]).await;
    session.commit(own("long", vec![b'x'; 60_000])).await.unwrap().committed().unwrap();
    wait_for(&mut watch, &mut view, &["long"]).await;
    session.commit(own("short", "")).await.unwrap().committed().unwrap();
    wait_for(&mut watch, &mut view, &["long", "short"]).await;
    let mailbox = redis.server(0).tell(&["KEYS", "ha:{native}:to:*"]).remove(0);
    redis.server(0).tell(&["DEL", &mailbox]);
    session.commit(own("later", "")).await.unwrap().committed().unwrap();
    // Its answer says that the mailbox is gone.
    session.renew().await.unwrap();
    wait_for(&mut watch, &mut view, &["later", "long", "short"]).await;
}

/// Follows a watch until the collection is exactly this.
///
/// # Panics
/// If it is not within 20 s: some ten times as long as a missing mailbox takes to be noticed.
async fn wait_for(watch: &mut WatchStream, view: &mut View, names: &[&str]) {
    while !view.as_ref().is_some_and(|view| view.iter().eq(names.iter())) {
        let event = tokio::time::timeout(Duration::from_secs(20), watch.next()).await;
        match event.unwrap_or_else(|_| timed_out(format!("{names:?} was not told, but {view:?}"))) {
            Some(WatchEvent::Snapshot { entries, .. }) => {
                *view = Some(entries.iter().map(|entry| entry.key().name().to_string()).collect());
            }
            Some(WatchEvent::Changed { changes, .. }) => {
                changes.into_iter().for_each(|change| fold(view, change))
            }
            Some(WatchEvent::Interrupted) => *view = None,
            other => panic!("{other:?}"),
        }
    }
}

fn fold(view: &mut View, change: Change) {
    let view = view.as_mut().expect("a snapshot comes first");
    match change {
        Change::Put(entry) => drop(view.insert(entry.key().name().to_string())),
        Change::Removed(stamp) => drop(view.remove(stamp.key().name().as_str())),
        other => panic!("{other:?}"),
    }
}
