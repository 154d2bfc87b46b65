//! Answers that are lost while a session is opened.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::kinds::key;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Call, Direction, Fate, Gateway, Proxy};
use ha_conformance::timed_out;
use ha_conformance::verbs::Verbs;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Name, SessionRequest};
use ha_core::{Coordinator, ErrorKind};
use tokio::task::JoinSet;

use super::operator::Operator;
use super::{Test, site};

pub(crate) const TESTS: &[Test] = &[
    ("opening::a_session_opens_and_leaves_nothing_else_whichever_answer_is_lost", lost_replies),
    ("opening::each_attempt_asks_the_next_member", next_member),
    ("opening::failed_attempts_leave_no_retries_behind", silent_server),
    ("opening::a_lease_that_cannot_be_revoked_is_left_to_its_ttl", unrevoked),
    ("opening::the_next_attempt_waits_longer_for_a_slow_server", slow_server),
    ("opening::the_call_after_a_failed_one_begins_with_the_longer_wait", second_call),
    ("opening::a_server_that_takes_too_short_transactions_is_refused_with_what_to_do", short_transactions),
    ("opening::a_node_lives_as_long_as_the_server_has_granted", longer_ttl),
];

const GRANT: &str = "/etcdserverpb.Lease/LeaseGrant";
const REVOKE: &str = "/etcdserverpb.Lease/LeaseRevoke";

/// Fewer requests than it takes to open a session and to own something.
const REQUESTS: usize = 5;

fn lost_replies() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let mut opening = JoinSet::new();
        for lost in 0..REQUESTS {
            let asked = Arc::new(AtomicUsize::new(0));
            let way = |member: &ha_conformance::servers::etcd::Member| {
                let asked = Arc::clone(&asked);
                Gateway::start(member.client_address(), move |_: &Call<'_>| {
                    match asked.fetch_add(1, Ordering::SeqCst) == lost {
                        true => Fate::LoseReply,
                        false => Fate::Pass,
                    }
                })
            };
            let ways: Vec<Gateway> = etcd.members().iter().map(way).collect();
            let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
            let backend = site::connect(&format!("etcd://{}", hosts.join(",")));
            opening.spawn(async move {
                let session = site::session(&*backend, &format!("node-{lost}")).await;
                session.own(&key(&format!("entry-{lost}")), "").await;
                assert!(asked.load(Ordering::SeqCst) > lost, "no answer was lost");
                (session, ways)
            });
        }
        let sessions = opening.join_all().await;
        // On a defective release, each session has a witness.
        let has_witnesses = Operator::new(&etcd).does("get ! --from-key --keys-only").contains("/w/");
        // Their ttl is much longer.
        wait_for_leases(&etcd, if has_witnesses { 2 * REQUESTS } else { REQUESTS }).await;
        for (session, _ways) in sessions {
            session.close().await.unwrap();
        }
        wait_for_leases(&etcd, 0).await;
    });
}

fn next_member() {
    const REFUSALS: usize = 9;
    let etcd = site::start(Etcd::builder());
    let asked = Arc::new(Mutex::new(Vec::new()));
    let gateways = [0, 1, 2].map(|member| {
        let asked = Arc::clone(&asked);
        Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
            let mut asked = asked.lock().unwrap();
            if call.path != GRANT || asked.len() == REFUSALS {
                return Fate::Pass;
            }
            asked.push(member);
            Fate::Refuse(14, "etcdserver: no leader")
        })
    });
    let hosts = gateways.each_ref().map(|gateway| gateway.address().to_string()).join(",");
    site::runtime().block_on(async {
        let backend = site::connect(&format!("etcd://{hosts}?timeout=20s"));
        site::session(&*backend, "node").await.close().await.unwrap();
    });
    let asked = asked.lock().unwrap();
    let in_turn: Vec<usize> = (0..REFUSALS).map(|attempt| (asked[0] + attempt) % gateways.len()).collect();
    assert_eq!(*asked, in_turn);
}

fn silent_server() {
    let etcd = site::start(Etcd::builder());
    let way = Proxy::start(etcd.member(0).client_address());
    way.hold(Direction::ToClient);
    site::runtime().block_on(async {
        let backend = site::connect(&format!("etcd://{}?timeout=100ms", way.address()));
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        let name = |text| Name::parse(text).unwrap();
        let request = SessionRequest::observer(name(site::NAMESPACE), name("node"), runtime);
        assert!(backend.open_session(request.with_ttl(site::TTL)).await.is_err());
        // The last attempt still tries to revoke its lease.
        tokio::time::sleep(site::TTL).await;
        let connections = way.connections();
        tokio::time::sleep(site::TTL).await;
        assert_eq!(way.connections(), connections);
    });
}

fn unrevoked() {
    let etcd = site::start(Etcd::builder());
    let (grants, revocations) = (AtomicUsize::new(0), Arc::new(AtomicUsize::new(0)));
    let lost = Arc::clone(&revocations);
    let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| match call.path {
        GRANT if grants.fetch_add(1, Ordering::SeqCst) == 0 => Fate::LoseReply,
        REVOKE => {
            lost.fetch_add(1, Ordering::SeqCst);
            Fate::LoseRequest
        }
        _ => Fate::Pass,
    });
    site::runtime().block_on(async {
        let backend = site::connect(&format!("etcd://{}", way.address()));
        let builder = Coordinator::builder(backend).namespace(site::NAMESPACE).node("node");
        let node = builder.ttl(site::TTL * 2).connect().await.unwrap();
        let guard = node.mutex("kept").unwrap().acquire().await.unwrap();
        wait_for_leases(&etcd, 1).await;
        assert!(revocations.load(Ordering::SeqCst) > 0, "no attempt has failed");
        assert!(guard.is_valid(), "the lease of the session has ended in its place");
    });
}

fn slow_server() {
    let etcd = site::start(Etcd::builder());
    let way = Gateway::start(etcd.member(0).client_address(), |call: &Call<'_>| match call.path {
        GRANT => Fate::Delay(Duration::from_millis(500)),
        _ => Fate::Pass,
    });
    site::runtime().block_on(async {
        let backend = site::connect(&format!("etcd://{}?timeout=200ms", way.address()));
        site::session(&*backend, "node").await.own(&key("entry"), "").await;
    });
}

fn second_call() {
    let etcd = site::start(Etcd::builder());
    let (is_silent, grants) = (Arc::new(AtomicBool::new(true)), Arc::new(AtomicUsize::new(0)));
    let (loses, delayed) = (Arc::clone(&is_silent), Arc::clone(&grants));
    let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| match call.path {
        GRANT if loses.load(Ordering::SeqCst) => Fate::LoseRequest,
        GRANT => {
            delayed.fetch_add(1, Ordering::SeqCst);
            Fate::Delay(Duration::from_millis(300))
        }
        _ => Fate::Pass,
    });
    site::runtime().block_on(async {
        let backend = site::connect(&format!("etcd://{}?timeout=200ms", way.address()));
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        let name = |text| Name::parse(text).unwrap();
        let request = SessionRequest::observer(name(site::NAMESPACE), name("node"), runtime);
        assert!(backend.open_session(request.with_ttl(site::LONG)).await.is_err());
        is_silent.store(false, Ordering::SeqCst);
        site::session(&*backend, "node").await;
        assert_eq!(grants.load(Ordering::SeqCst), 1, "an attempt gave up after the usual timeout");
    });
}

fn short_transactions() {
    let etcd = site::start(Etcd::builder().argument("--max-txn-ops=64"));
    site::runtime().block_on(async {
        let builder = Coordinator::builder(site::connect(&site::url(&etcd))).namespace(site::NAMESPACE);
        let error = builder.node("node").connect().await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unsupported);
        assert!(error.to_string().contains("--max-txn-ops=128"), "{error}");
    });
}

fn longer_ttl() {
    // The shortest ttl of such a server is six seconds.
    let timing = (Duration::from_millis(400), Duration::from_secs(4));
    let etcd = site::start(Etcd::builder().timing(timing.0, timing.1));
    site::runtime().block_on(async {
        let builder = Coordinator::builder(site::connect(&site::url(&etcd))).namespace(site::NAMESPACE);
        let node = builder.node("node").ttl(site::TTL).connect().await.unwrap();
        assert_eq!(node.granted_ttl(), Some(Duration::from_secs(6)));
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}

async fn wait_for_leases(etcd: &Etcd, wanted: usize) {
    let operator = Operator::new(etcd);
    let found = format!("found {wanted} leases");
    let looking = async {
        while !operator.does("lease list").contains(&found) {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(site::LONG, looking).await.unwrap_or_else(|_| timed_out("a lease is left, or gone"));
}
