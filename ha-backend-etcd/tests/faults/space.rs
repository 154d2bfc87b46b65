//! A full store: holders keep their grants, a new request is told why it fails, and work resumes
//! once there is room.

use std::time::Duration;

use ha_backend_etcd::client::grpc::{Method, call};
use ha_backend_etcd::client::messages::Done;
use ha_conformance::kinds::key;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::verbs::{Verbs, only_stamp};
use ha_conformance::{InTime, timed_out};
use ha_core::inspect::Cause;
use ha_core::spi::{Naming, Txn};
use ha_core::{Coordinator, Effect, ErrorKind};
use tokio::task::JoinSet;
use tonic::transport::Endpoint;

use super::Test;
use super::bare::ask;
use super::operator::{Operator, compact, put};
use super::site;

pub(crate) const TESTS: &[Test] = &[
    ("space::a_full_store_takes_nothing_from_holders_and_says_that_it_is_full", full),
    ("space::a_cluster_whose_members_disagree_takes_no_commit_and_says_so_at_once", corrupt),
];

const FILLER: &str = "/filler/";

/// Writes until the server has no room.
async fn fill(etcd: &Etcd) {
    let member = Endpoint::from_shared(etcd.member(0).url()).unwrap().connect_lazy();
    for number in 0..1_000 {
        if let Err(status) =
            call(&member, put(format!("{FILLER}{number}"), vec![b'x'; 1_000_000]), None).await
        {
            assert!(status.message().contains("space exceeded"), "{status}");
            return;
        }
    }
    panic!("it has no limit");
}

/// Makes room again, as an operator does who first forgets to defragment.
async fn clear(etcd: &Etcd, node: &Coordinator) {
    let operator = Operator::new(etcd);
    operator.does(&format!("del --prefix {FILLER}"));
    compact(etcd).await;
    assert!(operator.does("alarm list").contains("NOSPACE"), "it never was full");
    let condition = async || node.inspect().store_condition().await.in_time();
    assert_eq!(condition().await.found.unwrap().bytes_max, 16_777_216);
    operator.does("alarm disarm");
    let problem = condition().await.problems.remove(0);
    assert!(problem.cause == Cause::Full && problem.message.contains("defragment"), "{problem}");
    operator.does("defrag");
    operator.does("alarm disarm");
}

async fn node(etcd: &Etcd, name: &str) -> Coordinator {
    let builder = Coordinator::builder(site::connect(&site::url(etcd))).namespace(site::NAMESPACE).node(name);
    builder.ttl(site::TTL).connect().await.unwrap()
}

fn full() {
    let etcd = site::start(Etcd::builder().argument("--quota-backend-bytes=16777216"));
    site::runtime().block_on(async {
        let session = site::session(&*site::connect(&site::url(&etcd)), "session").await;
        let kept = Txn::new().create_owned(key("kept"), "", Naming::Unique);
        let kept = only_stamp(session.apply(kept).await);
        let (node, other) = (node(&etcd, "node").await, node(&etcd, "other").await);
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        let before = node.inspect().store_condition().await.in_time();
        assert_eq!(before.problems, []);
        let quota = before.found.unwrap_or_else(|| timed_out("the metrics were not read")).bytes_max;
        assert_eq!(quota, 16_777_216);
        fill(&etcd).await;
        let problem = node.inspect().store_condition().await.in_time().problems.remove(0);
        assert!(problem.cause == Cause::Full && problem.message.contains("NOSPACE"), "{problem}");

        let refused = session.commit(Txn::new().create_owned(key("new"), "", Naming::Unique)).await;
        let refused = refused.expect_err("there is no room");
        assert_eq!((refused.kind(), refused.effect()), (ErrorKind::Unavailable, Effect::NotApplied));
        assert!(refused.is_store_full() && refused.to_string().contains("the store is full"), "{refused}");

        tokio::time::sleep(site::TTL * 2).await;
        assert!(guard.is_valid(), "a full store still takes renewals");
        // What only deletes own entries with unique names needs no room, and that is what locks do.
        session.apply(Txn::new().delete(kept)).await;
        guard.release().await.unwrap();
        let next = other.mutex("m").unwrap().acquire_timeout(Duration::from_secs(1)).await;
        assert_eq!(next.expect_err("there is no room for a place").kind(), ErrorKind::Timeout);
        // Nor for many that go together.
        let mut many = JoinSet::new();
        for number in 0..32 {
            let mutex = other.mutex(&format!("many-{number}")).unwrap();
            many.spawn(async move { mutex.acquire_timeout(Duration::from_secs(1)).await.is_ok() });
        }
        assert_eq!(many.join_all().await, [false; 32], "there is room for many, and not for one");

        clear(&etcd, &node).await;
        let next = other.mutex("m").unwrap().acquire_timeout(site::LONG).await.in_time();
        next.release().await.unwrap();
        session.close().await.unwrap();
        for node in [node, other] {
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct AlarmRequest {
    #[prost(int32, tag = "1")]
    action: i32,
    #[prost(uint64, tag = "2")]
    member: u64,
    #[prost(int32, tag = "3")]
    alarm: i32,
}

impl Method for AlarmRequest {
    type Answer = Done;
    const PATH: &'static str = "/etcdserverpb.Maintenance/Alarm";
}

fn corrupt() {
    const ACTIVATE: i32 = 1;
    const CORRUPT: i32 = 2;
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let node = node(&etcd, "node").await;
        let held = node.mutex("m").unwrap().acquire().await.unwrap();
        let session = site::session(&*site::connect(&site::url(&etcd)), "session").await;
        ask(&etcd, AlarmRequest { action: ACTIVATE, member: 1, alarm: CORRUPT }).await;
        let txn = Txn::new().create_persistent(key("new"), "", Naming::Reusable);
        let refused = tokio::time::timeout(Duration::from_secs(10), session.commit(txn)).await;
        let refused =
            refused.unwrap_or_else(|_| timed_out("it is not answered")).expect_err("the servers refuse it");
        assert_eq!((refused.kind(), refused.effect()), (ErrorKind::Corrupt, Effect::NotApplied));
        assert!(refused.to_string().contains("CORRUPT alarm"), "{refused}");
        let problem = node.inspect().store_condition().await.in_time().problems.remove(0);
        assert!(problem.cause == Cause::ReadOnly && problem.message.contains("CORRUPT"), "{problem}");
        tokio::time::sleep(site::TTL * 2).await;
        assert!(held.is_valid(), "renewals are taken");
        Operator::new(&etcd).does("alarm disarm");
        held.release().await.unwrap();
        session.close().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}
