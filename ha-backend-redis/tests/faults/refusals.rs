//! Servers that refuse: they lack memory, are replicas, or demand a login. A refused request has no
//! effect, and holders keep their grants.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ha_conformance::kinds::key;
use ha_conformance::servers::redis::Redis;
use ha_conformance::verbs::{Verbs, refused};
use ha_conformance::{InTime, timed_out};
use ha_core::inspect::Cause;
use ha_core::spi::{Change, Naming, Txn, WatchEvent, WatchStream, WatchTarget};
use ha_core::{Coordinator, Effect, ErrorKind, Event};

use crate::gateway::{Fate, Kind};
use crate::mailboxes::stream;
use crate::servers::{Topology, Ways, connect};
use crate::site::{self, LONG, TTL, Test};

pub(crate) const TESTS: &[Test] = &[
    ("refusals::a_full_server_takes_nothing_from_holders_and_says_that_it_is_full", full),
    ("refusals::a_full_server_stores_a_result_though_it_refuses_the_claim_beside_it", full_worker),
    ("refusals::a_server_that_cannot_save_is_named_and_the_advised_setting_brings_sessions_back", unsaved),
    ("refusals::a_server_that_is_made_a_replica_for_a_moment_costs_no_grant", read_only),
    ("refusals::a_server_that_wants_a_password_from_now_on_says_so", locked),
    ("refusals::a_session_comes_back_though_its_question_to_a_starting_server_is_lost", starting),
    ("refusals::a_mailbox_that_is_trimmed_hides_nothing_from_who_watches", trimmed),
    ("refusals::what_somebody_else_has_in_the_place_of_a_namespace_is_left_alone", foreign),
];

async fn node(url: &str, name: &str) -> Coordinator {
    let builder = Coordinator::builder(connect(url)).namespace(site::NAMESPACE).node(name);
    builder.ttl(TTL).connect().await.unwrap()
}

fn starting() {
    let servers = site::start(Topology::One, Redis::builder().setting("key-load-delay 100"));
    let server = servers.primary_of(site::NAMESPACE);
    let loses_next = Arc::new(AtomicBool::new(false));
    let loses = Arc::clone(&loses_next);
    let ways =
        Ways::to(
            &servers,
            move |_| {
                if loses.swap(false, Ordering::SeqCst) { Fate::LoseRequest } else { Fate::Pass }
            },
        );
    site::runtime().block_on(async {
        let session = site::session(&format!("{}&timeout=1s", ways.url()), "node").await;
        server.tell(&["EVAL", "for key = 1, 20000 do redis.call('SET', key, '') end", "0"]);
        server.kill();
        server.launch();
        let mut refusals = 0;
        let renewing = async {
            while let Err(error) = session.renew().await {
                assert!(error.is_transient(), "{error}");
                if error.to_string().contains("the server is starting") {
                    refusals += 1;
                    // By the second one, the session has the connection on which it asks.
                    loses_next.fetch_or(refusals == 2, Ordering::SeqCst);
                }
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(LONG, renewing)
            .await
            .unwrap_or_else(|_| timed_out("it waits for the lost answer"));
        assert!(refusals >= 2 && !loses_next.load(Ordering::SeqCst), "no question was lost");
    });
}

fn full() {
    let servers = site::one();
    let server = servers.primary_of(site::NAMESPACE);
    site::runtime().block_on(async {
        let session = site::session(&servers.url(), "session").await;
        let url = format!("{}&hold=120s", servers.url());
        let (node, other) = (node(&url, "node").await, node(&url, "other").await);
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        server.tell(&["CONFIG", "SET", "maxmemory", "1"]);
        let new = Txn::new().create_owned(key("new"), "", Naming::Unique);
        let refused = refused(session.commit(new.clone()).await, ErrorKind::Unavailable);
        assert!(refused.is_store_full() && refused.effect() == Effect::NotApplied, "{refused}");
        let problem = node.inspect().store_condition().await.in_time().problems.remove(0);
        assert!(problem.cause == Cause::Full && problem.message.contains("maxmemory"), "{problem}");
        tokio::time::sleep(TTL * 3 / 2).await;
        assert!(guard.is_valid(), "a full server still takes renewals");
        guard.release().await.unwrap();
        server.tell(&["CONFIG", "SET", "maxmemory", "0"]);
        session.apply(new).await;
        other.mutex("m").unwrap().acquire_timeout(LONG).await.in_time().release().await.unwrap();
        for node in [node, other] {
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

fn full_worker() {
    let servers = site::one();
    let server = servers.primary_of(site::NAMESPACE);
    site::runtime().block_on(async {
        let node = node(&servers.url(), "node").await;
        let work = node.work_set::<u32>("w").unwrap();
        for item in 0..3 {
            work.add(&item.to_string(), &item).await.unwrap();
        }
        // The first result of a worker adds its entries, so the server fills up during the second.
        let runner = work.run_with(1, (), |(), attempt| {
            if *attempt.item() == 1 {
                server.tell(&["CONFIG", "SET", "maxmemory", "1"]);
            }
            async { Ok(()) }
        });
        let done = async |count| {
            while work.stats().await.unwrap().done < count {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            work.stats().await.unwrap()
        };
        let checks = async {
            let stats = done(2).await;
            assert_eq!((stats.ready, stats.claimed, stats.done), (1, 0, 2));
            server.tell(&["CONFIG", "SET", "maxmemory", "0"]);
            done(3).await;
        };
        tokio::select! {
            ended = runner => panic!("the runner has ended: {ended:?}"),
            checked = tokio::time::timeout(LONG, checks) => checked.in_time(),
        }
    });
}

fn unsaved() {
    let servers = site::one();
    let server = servers.primary_of(site::NAMESPACE);
    site::runtime().block_on(async {
        let node = node(&servers.url(), "node").await;
        let mutex = node.mutex("m").unwrap();
        let (guard, mut events) = (mutex.acquire().await.unwrap(), node.events());
        // No snapshot can take the place of a folder.
        std::fs::create_dir(server.data().join("dump.rdb")).unwrap();
        server.tell(&["CONFIG", "SET", "save", "3600 1"]);
        server.tell(&["BGSAVE"]);
        let told = async {
            loop {
                if let Event::OpenFailed { cause } = events.next().await.unwrap() {
                    return cause;
                }
            }
        };
        let cause = tokio::time::timeout(LONG, told).await;
        assert!(!guard.is_valid());
        let cause = cause.in_time();
        assert!(cause.contains("stop-writes-on-bgsave-error no"), "{cause}");
        let token = guard.token();
        drop(guard);

        server.tell(&["CONFIG", "SET", "stop-writes-on-bgsave-error", "no"]);
        assert!(mutex.acquire_timeout(LONG).await.in_time().token() > token);
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}

fn read_only() {
    let servers = site::one();
    let server = servers.primary_of(site::NAMESPACE);
    site::runtime().block_on(async {
        let node = node(&servers.url(), "node").await;
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        // No session has this id.
        server.tell(&["REPLICAOF", "127.0.0.1", "1"]);
        let waiting = node.mutex("other").unwrap();
        let waiting = tokio::spawn(async move { waiting.acquire().await });
        tokio::time::sleep(TTL / 3).await;
        assert!(!waiting.is_finished(), "a replica granted something");
        server.tell(&["REPLICAOF", "NO", "ONE"]);
        // Its history may lack something from now on, so what is new waits.
        tokio::time::timeout(LONG, waiting).await.in_time().unwrap().unwrap().release().await.unwrap();
        assert!(guard.is_valid(), "a third of its ttl cost a holder its grant");
        guard.release().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}

fn locked() {
    let servers = site::one();
    let server = servers.primary_of(site::NAMESPACE);
    site::runtime().block_on(async {
        let node = node(&servers.url(), "node").await;
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        // By then it has all the connections that it needs.
        tokio::time::sleep(TTL).await;
        server.tell(&["CONFIG", "SET", "requirepass", "secret"]);
        let stranger =
            Coordinator::builder(connect(&servers.url())).namespace(site::NAMESPACE).node("stranger");
        let denied = refused(stranger.connect_timeout(TTL).connect().await.map(drop), ErrorKind::Denied);
        assert!(!denied.to_string().contains("secret"), "{denied}");
        // Open connections stay open.
        tokio::time::sleep(TTL).await;
        assert!(guard.is_valid());
        guard.release().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}

/// The mailbox is read again only after this.
const READ_LATE: Duration = Duration::from_secs(1);

fn trimmed() {
    let servers = site::one();
    let server = servers.primary_of(site::NAMESPACE);
    let is_late = Arc::new(AtomicBool::new(false));
    let ways = {
        let is_late = Arc::clone(&is_late);
        Ways::to(&servers, move |kind| match kind {
            Kind::Mailbox if is_late.load(Ordering::SeqCst) => Fate::Delay(READ_LATE),
            _ => Fate::Pass,
        })
    };
    site::runtime().block_on(async {
        let watching = site::session(&ways.url(), "watching").await;
        let other = site::session(&servers.url(), "other").await;
        let mut watch = watching.watch(WatchTarget::Collection(key("any").collection().clone()));
        let create = async |name: &str| other.apply(Txn::new().create(key(name), "")).await;
        for (first, hidden, last) in [("a", "b", None), ("c", "d", Some("e"))] {
            is_late.store(true, Ordering::SeqCst);
            create(first).await;
            until_told(&mut watch, first).await;
            // By now it reads on, which the server hears too late.
            create(hidden).await;
            server.tell(&["XTRIM", &stream(server, &*watching).unwrap(), "MAXLEN", "0"]);
            if let Some(last) = last {
                create(last).await;
            }
            is_late.store(false, Ordering::SeqCst);
            until_told(&mut watch, hidden).await;
        }
    });
}

/// Waits until a watch tells of an entry.
async fn until_told(watch: &mut WatchStream, name: &str) {
    let told = async {
        loop {
            let names: Vec<_> = match watch.next().await.unwrap() {
                WatchEvent::Snapshot { entries, .. } => {
                    entries.iter().map(|entry| entry.key().name().clone()).collect()
                }
                WatchEvent::Changed { changes, .. } => changes
                    .into_iter()
                    .filter_map(|change| match change {
                        Change::Put(entry) => Some(entry.key().name().clone()),
                        _ => None,
                    })
                    .collect(),
                _ => Vec::new(),
            };
            if names.iter().any(|one| one.as_str() == name) {
                return;
            }
        }
    };
    tokio::time::timeout(LONG, told).await.unwrap_or_else(|_| timed_out(format!("{name} was not told")));
}

fn foreign() {
    let servers = site::one();
    let server = servers.primary_of(site::NAMESPACE);
    site::runtime().block_on(async {
        for (part, command) in
            [("state", &["HSET", "a", "1"][..]), ("index", &["SET", "1"]), ("mailboxes", &["SADD", "1"])]
        {
            let theirs = format!("ha:{{faults}}:{part}");
            let mut put = command.to_vec();
            put.insert(1, &theirs);
            server.tell(&put);
            let builder =
                Coordinator::builder(connect(&servers.url())).namespace(site::NAMESPACE).node("node");
            let error = refused(builder.connect().await.map(drop), ErrorKind::Incompatible);
            assert!(error.to_string().contains(&theirs), "{error}");
            assert_eq!(server.tell(&["DEL", &theirs]), ["1"], "the key of the other program is gone");
        }
        node(&servers.url(), "node").await.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}
