//! Set-ups that a plain URL refuses, or makes up for.

use ha_conformance::InTime;
use ha_conformance::servers::testbed::{problems, run};
use ha_conformance::servers::{Proxy, Test};
use ha_core::inspect::Cause;
use ha_core::{Coordinator, Error, ErrorKind};

use crate::site::{self, LONG, NAMESPACE, TESTBED, TTL, connect};
use crate::url::url_of;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("setups":
    two_ensembles_in_one_url_are_refused,
    a_stranger_that_answers_later_ends_the_session,
    an_old_release_is_refused_only_as_an_ensemble,
    tokens_grow_after_the_store_has_come_back_empty,
);

async fn node(url: &str) -> Result<Coordinator, Error> {
    Coordinator::builder(connect(url))
        .namespace(NAMESPACE)
        .node("node")
        .ttl(TTL)
        .connect_timeout(LONG)
        .connect()
        .await
}

fn two_ensembles_in_one_url_are_refused() {
    let servers = [site::servers(1), site::servers(1)];
    let url = url_of(servers.iter().map(|it| it.member(0).client_address()));
    // A slow server is found out later, which ends the session.
    let Err(error) = run(node(&url)) else { ha_conformance::timed_out("the other server has not answered") };
    assert!(
        error.kind() == ErrorKind::InvalidInput && error.reason().contains("different ensembles"),
        "{error}"
    );
}

fn a_stranger_that_answers_later_ends_the_session() {
    let [one, other] = [site::servers(1), site::servers(1)];
    let way = Proxy::start(other.member(0).client_address());
    way.refuse();
    run(async {
        let node = node(&url_of([one.member(0).client_address(), way.address()].into_iter())).await.in_time();
        let guard = node.mutex("m").unwrap().acquire().await.in_time();
        way.heal();
        tokio::time::timeout(LONG, guard.lost()).await.expect("it goes on beside another ensemble");
    });
}

fn an_old_release_is_refused_only_as_an_ensemble() {
    for (members, is_ensemble) in [(1, false), (3, true)] {
        let zookeeper = site::servers(members);
        let is_old = zookeeper.member(0).ask("srvr").unwrap().contains("version: 3.8.");
        let url = format!("{}?release=sound", site::url(&zookeeper));
        run(async {
            let refusal = node(&url).await.in_time().mutex("m").unwrap().acquire().await.err();
            assert_eq!(refusal.is_some(), is_old && is_ensemble, "{refusal:?}");
            assert_eq!(problems(connect(&url)).await.contains(&Cause::UnsafeStore), refusal.is_some());
            assert!(refusal.is_none_or(|error| error.reason().contains("release=any")));
        });
    }
}

fn tokens_grow_after_the_store_has_come_back_empty() {
    let zookeeper = site::servers(1);
    TESTBED.empty_the_store(&zookeeper, || {
        let server = zookeeper.member(0);
        server.kill();
        std::fs::remove_dir_all(server.data().join("version-2")).unwrap();
        server.start();
    });
}
