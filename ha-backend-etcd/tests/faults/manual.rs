//! The commands of `docs/stores/etcd.md`.

use ha_conformance::InTime;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::testbed;
use ha_core::Coordinator;

use super::operator::{Operator, ROOT, etcdctl};
use super::{Test, site};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("manual", testbed::run:
    the_role_is_enough_and_revoking_a_lease_ends_its_session,
    a_holder_outlasts_the_recovery_of_a_full_store,
);

const PAGE: &str = include_str!("../../../docs/stores/etcd.md");

async fn node(url: &str) -> Coordinator {
    let builder = Coordinator::builder(site::connect(url)).namespace("platform").node("node");
    builder.ttl(site::TTL * 3).connect().await.in_time()
}

async fn the_role_is_enough_and_revoking_a_lease_ends_its_session() {
    let etcd = site::start(Etcd::builder());
    let users =
        [&format!("user add {ROOT}"), "role add root", "user grant-role root root", "user add app:secret"];
    let role = PAGE.lines().filter_map(|line| line.strip_prefix("etcdctl "));
    users
        .into_iter()
        .chain(role)
        .chain(["auth enable"])
        .for_each(|line| drop(Operator::new(&etcd).does(line)));
    let node = node(&site::url(&etcd).replace("://", "://app:secret@")).await;
    let held = node.mutex("m").unwrap().acquire().await.in_time();
    let session = node.inspect().process("node").await.in_time().found.unwrap().session;
    Operator::root(&etcd).does(&format!("lease revoke {session}"));
    tokio::time::timeout(site::LONG, held.lost()).await.expect("the session goes on");
}

async fn a_holder_outlasts_the_recovery_of_a_full_store() {
    let etcd = site::cluster();
    let (node, operator) = (node(&site::url(&etcd)).await, Operator::new(&etcd));
    let held = node.mutex("m").unwrap().acquire().await.in_time();
    let at = |member: usize, line: &[&str]| {
        etcdctl(
            &[&["--command-timeout=30s", "--endpoints", &etcd.member(member % 3).url()], line].concat(),
            "",
        )
    };
    let fields = operator.does("get none -w fields");
    let revision = fields.lines().find_map(|line| line.strip_prefix("\"Revision\" : ")).unwrap();
    operator.does(&format!("compact {revision}"));
    let leader = etcd.leader();
    at(leader + 1, &["defrag"]);
    at(leader + 2, &["defrag"]);
    let status = at(leader + 1, &["endpoint", "status"]);
    at(etcd.leader(), &["move-leader", status.split(", ").nth(1).unwrap()]);
    at(leader, &["defrag"]);
    operator.does("alarm disarm");
    assert!(held.is_valid());
    held.release().await.in_time();
}
