//! A cluster of etcd 3.4.23 revokes a lease that was renewed. These tests revoke it as its old leader would.

use std::time::Duration;

use ha_conformance::InTime;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Direction, Proxy, Test};
use ha_core::Coordinator;

use crate::operator::etcdctl;
use crate::site::{self, LONG, NAMESPACE};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("revoked":
    a_waiter_and_a_new_process_wait_for_the_holder_of_a_revoked_lease,
    without_its_witness_a_revoked_lease_gives_two_holders,
);

const TTL: Duration = Duration::from_secs(12);

async fn node(url: &str, name: &str) -> Coordinator {
    Coordinator::builder(site::connect(url))
        .namespace(NAMESPACE)
        .node(name)
        .ttl(TTL)
        .connect()
        .await
        .in_time()
}

/// Revokes the lease of a holder that is cut off, and with it these other ones. Returns whether the
/// holder still believed in its locks when a waiter got one, and when a new process got another.
async fn overlaps(etcd: &Etcd, others: fn(i64) -> Vec<i64>) -> (bool, bool) {
    let way = Proxy::start(etcd.member(0).client_address());
    let holder = node(&crate::url::url_of([way.address()].into_iter()), "holder").await;
    let awaited = holder.mutex("awaited").unwrap().acquire().await.in_time();
    let free = holder.mutex("free").unwrap().acquire().await.in_time();
    let member = format!("--endpoints={}", etcd.member(0).url());
    let record = etcdctl(&[&member, "get", "--keys-only", "--prefix", &format!("/ha/{NAMESPACE}/s/")], "");
    let lease = i64::from_str_radix(record.trim().rsplit('/').next().unwrap(), 16).unwrap();
    let waiter = node(&site::url(etcd), "waiter").await;
    let wait = async {
        let _next = waiter.mutex("awaited").unwrap().acquire_timeout(LONG).await.in_time();
        awaited.is_valid()
    };
    let come_later = async {
        tokio::time::sleep(TTL / 12).await;
        [Direction::ToServer, Direction::ToClient].into_iter().for_each(|direction| way.hold(direction));
        for lease in others(lease).into_iter().chain([lease]) {
            etcdctl(&[&member, "lease", "revoke", &format!("{lease:x}")], "");
        }
        let builder = Coordinator::builder(site::connect(&site::url(etcd))).namespace(NAMESPACE).node("new");
        let new = builder.ttl(TTL).connect_timeout(LONG).connect().await.in_time();
        let _next = new.mutex("free").unwrap().acquire_timeout(LONG).await.in_time();
        free.is_valid()
    };
    tokio::join!(wait, come_later)
}

fn a_waiter_and_a_new_process_wait_for_the_holder_of_a_revoked_lease() {
    assert_eq!(run(overlaps(&site::cluster(), |_| Vec::new())), (false, false));
}

/// The broken variant.
fn without_its_witness_a_revoked_lease_gives_two_holders() {
    if run(overlaps(&site::cluster(), |lease| vec![lease ^ (1 << 61)])) != (true, true) {
        ha_conformance::timed_out("the holder had given up before");
    }
}
