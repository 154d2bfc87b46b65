//! Renewals that are answered and do not count, or are answered late.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ha_backend_etcd::client::messages::{Header, LeaseResponse, RangeRequest};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Call, Fate, Gate, Gateway};
use ha_core::ErrorKind;
use prost::Message as _;

use super::bare::ask;
use super::{Test, site};

pub(crate) const TESTS: &[Test] = &[
    ("renewals::one_that_only_a_deposed_leader_counted_is_sent_again", deposed),
    ("renewals::a_slow_member_gets_one_at_a_time", slow_member),
];

const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";

/// A leader that was paused for longer than an election answers renewals from what it knew, until
/// it hears of its successor.
fn deposed() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let now = ask(&etcd, RangeRequest { key: b"now".into(), ..RangeRequest::default() }).await;
        let now = now.header.unwrap();
        let before = Header { raft_term: now.raft_term - 1, ..now };
        let answer = LeaseResponse { header: Some(before), id: 1, ttl: 120 }.encode_to_vec();
        let is_deposed = Arc::new(AtomicBool::new(false));
        let rule = Arc::clone(&is_deposed);
        let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
            let is_it = call.path == KEEP_ALIVE && rule.load(Ordering::SeqCst);
            if is_it { Fate::Answer(answer.clone().into()) } else { Fate::Pass }
        });
        let session = site::session(&*site::connect(&format!("etcd://{}", way.address())), "node").await;
        session.renew().await.unwrap();
        is_deposed.store(true, Ordering::SeqCst);
        let refused = session.renew().await.expect_err("unsafe: the leader does not know of it");
        assert_eq!(refused.kind(), ErrorKind::Unavailable, "{refused}");
        is_deposed.store(false, Ordering::SeqCst);
        session.renew().await.unwrap();
        session.close().await.unwrap();
    });
}

fn slow_member() {
    let etcd = site::start(Etcd::builder());
    let (gate, is_held) = (Gate::new(), Arc::new(AtomicBool::new(false)));
    let (arrived, mut held) = tokio::sync::mpsc::unbounded_channel();
    let (closed, rule) = (gate.clone(), Arc::clone(&is_held));
    let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
        if call.path != KEEP_ALIVE {
            Fate::Pass
        } else if rule.load(Ordering::SeqCst) {
            arrived.send(()).ok();
            Fate::Hold(closed.clone())
        } else {
            Fate::Delay(Duration::from_millis(800))
        }
    });
    site::runtime().block_on(async {
        let session = site::session(&*site::connect(&format!("etcd://{}", way.address())), "node").await;
        session.renew().await.unwrap();
        is_held.store(true, Ordering::SeqCst);
        let repeating = async {
            held.recv().await;
            let repeated = tokio::select! {
                biased;
                repeated = session.renew() => repeated,
                _ = held.recv() => panic!("the member got a second renewal before it answered the first"),
            };
            gate.open();
            repeated.expect_err("unsafe: the store has not heard of it")
        };
        let (first, refused) = tokio::join!(session.renew(), repeating);
        first.unwrap();
        assert!(refused.is_transient() && refused.to_string().contains("is slow"), "{refused}");
        session.renew().await.unwrap();
    });
}
