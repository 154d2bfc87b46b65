//! Hosts of the URL that belong to another cluster, from the start or later.

use std::time::Duration;

use ha_backend_etcd::client::messages::RangeRequest;
use ha_conformance::InTime;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Direction, Proxy};
use ha_core::{Coordinator, ErrorKind};

use super::Test;
use super::bare::ask;
use super::operator::protect;
use super::site;

pub(crate) const TESTS: &[Test] = &[
    ("hosts::hosts_of_two_clusters_are_refused_with_their_names_and_ids", two_clusters),
    ("hosts::a_host_that_answers_late_and_belongs_to_another_cluster_ends_the_session", found_late),
    ("hosts::a_lease_that_another_cluster_does_not_know_is_not_lost", unknown_elsewhere),
];

async fn id(etcd: &Etcd) -> String {
    let answer = ask(etcd, RangeRequest { key: b"id".into(), ..RangeRequest::default() }).await;
    format!("{:x}", answer.header.unwrap().cluster_id)
}

fn two_clusters() {
    let (ours, theirs) = (site::start(Etcd::builder()), site::start(Etcd::builder()));
    let url = format!("{},{}", site::url(&ours), theirs.member(0).client_address());
    site::runtime().block_on(async {
        let ids = [id(&ours).await, id(&theirs).await];
        let mut urls = vec![url.clone(), url.clone(), url.clone()];
        for login in [false, true] {
            if login {
                // The same user and password in both, but a token of one is none in the other.
                protect(&ours);
                protect(&theirs);
                urls.iter_mut().for_each(|url| *url = url.replace("etcd://", "etcd://app:secret-of-app@"));
            }
            // Chance chooses the host that is asked first.
            for url in &urls {
                let refused = Coordinator::builder(site::connect(url)).node("node").connect().await;
                let refused = refused.map(drop).expect_err("it has a session on one of two clusters");
                assert_eq!(refused.kind(), ErrorKind::InvalidInput, "{refused}");
                for (id, etcd) in ids.iter().zip([&ours, &theirs]) {
                    let named = format!("{} to {id}", etcd.member(0).client_address());
                    assert!(refused.to_string().contains(&named), "{refused}");
                }
            }
        }
    });
}

fn found_late() {
    let (ours, theirs) = (site::start(Etcd::builder()), site::start(Etcd::builder()));
    let way = Proxy::start(theirs.member(0).client_address());
    way.hold(Direction::ToServer);
    way.hold(Direction::ToClient);
    site::runtime().block_on(async {
        let url = format!("{},{}", site::url(&ours), way.address());
        let builder = Coordinator::builder(site::connect(&url)).namespace(site::NAMESPACE).node("node");
        let node = builder.ttl(site::TTL).connect().await.unwrap();
        let held = node.mutex("m").unwrap().acquire().await.unwrap();
        tokio::time::sleep(site::TTL * 2).await;
        assert!(held.is_valid(), "a silent host takes nothing away");
        way.heal();
        tokio::time::timeout(site::LONG, held.lost()).await.expect("two clusters are used as one");
        let again = node.mutex("m").unwrap().acquire_timeout(site::TTL).await;
        assert!(again.is_err(), "it is granted on one of two clusters");
        way.cut();
        // As if the host had been taken out of the URL: the refusal is not for good.
        let again = node.mutex("m").unwrap().acquire_timeout(site::LONG).await;
        again.in_time().release().await.unwrap();
    });
}

fn unknown_elsewhere() {
    let (ours, theirs) = (site::start(Etcd::builder()), site::start(Etcd::builder()));
    let ways = [0, 1].map(|_| Proxy::start(ours.member(0).client_address()));
    site::runtime().block_on(async {
        let url = format!("etcd://{},{}", ways[0].address(), ways[1].address());
        let session = site::session(&*site::connect(&url), "node").await;
        session.renew().await.unwrap();
        // The address of one member is given to another cluster, while the other one is slow.
        ways[1].lead_to(theirs.member(0).client_address());
        ways[0].hold(Direction::ToServer);
        ways[0].hold(Direction::ToClient);
        let healing = async {
            tokio::time::sleep(Duration::from_secs(4)).await;
            ways[0].heal();
        };
        let (renewed, ()) = tokio::join!(session.renew(), healing);
        renewed.expect("what a stranger does not know is taken for lost");
        session.renew().await.unwrap();
        session.close().await.unwrap();
    });
}
