//! Passwords that change while a node runs.

use std::fs;
use std::net::SocketAddr;
use std::time::Duration;

use ha_backend_zk::raw::{self, Client};
use ha_conformance::InTime;
use ha_conformance::servers::rotation::Account;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Folder, Proxy, need, testbed};
use ha_conformance::verbs::refused;
use ha_core::{ErrorKind, PasswordSource};

use super::security::with_sasl;
use super::url::{open, with_client};
use super::{Test, site};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("rotation", testbed::run:
    a_node_follows_its_password_file_with_sasl,
    a_refused_login_is_an_outage_and_the_same_session_takes_the_new_password,
    a_broken_function_costs_no_session_and_is_named_at_connect,
    a_session_keeps_its_digest_and_the_next_one_has_the_new_one,
);

const FIRST: &str = "secret";

fn account(server: SocketAddr) -> Account {
    Account::new(&with_client(&format!("zk://app@{server}/faults?auth=sasl")), FIRST, open)
}

/// Gives the user another password, in the file that `with_sasl` has written to `folder`.
fn rotate(zookeeper: &ZooKeeper, folder: &Folder, new: &str) {
    let users = folder.path().join("jaas.conf");
    fs::write(&users, fs::read_to_string(&users).unwrap().replace(FIRST, new)).unwrap();
    zookeeper.member(0).kill();
    zookeeper.member(0).start();
}

async fn a_node_follows_its_password_file_with_sasl() {
    let folder = Folder::new("sasl");
    let zookeeper = need(with_sasl(&folder).start());
    let account = account(zookeeper.member(0).client_address());
    account.follow_a_file(site::TTL, |new| rotate(&zookeeper, &folder, new)).await;
}

/// An observer has no ttl, so its calls give up before its session does.
async fn a_refused_login_is_an_outage_and_the_same_session_takes_the_new_password() {
    let folder = Folder::new("sasl");
    let (zookeeper, file) = (need(with_sasl(&folder).start()), folder.path().join("password"));
    fs::write(&file, FIRST).unwrap();
    let account = account(zookeeper.member(0).client_address());
    let node =
        account.node("guest", PasswordSource::file(&file).unwrap()).observer().connect().await.unwrap();
    rotate(&zookeeper, &folder, "next");
    let read = async || node.inspect().node("other").await.map(drop);
    let outage = async {
        while !refused(read().await, ErrorKind::Unavailable).reason().contains("disagree") {}
        fs::write(&file, "next").unwrap();
        while let Err(error) = read().await {
            assert!(error.is_transient(), "{error}");
        }
    };
    tokio::time::timeout(site::LONG, Box::pin(outage)).await.in_time();
}

async fn a_broken_function_costs_no_session_and_is_named_at_connect() {
    let folder = Folder::new("sasl");
    let zookeeper = need(with_sasl(&folder).start());
    let proxy = Proxy::start(zookeeper.member(0).client_address());
    let account = account(proxy.address());
    tokio::join!(account.outlast_a_broken_function(|| proxy.reset()), account.name_a_broken_function());
}

async fn a_session_keeps_its_digest_and_the_next_one_has_the_new_one() {
    let (zookeeper, folder) = (need(ZooKeeper::builder().start()), Folder::new("digest"));
    let (proxy, file) = (Proxy::start(zookeeper.member(0).client_address()), folder.path().join("password"));
    fs::write(&file, FIRST).unwrap();
    let connect = async |url: &str| {
        let account = Account::new(&with_client(&format!("zk://app@{}/{url}", proxy.address())), FIRST, open);
        account.node("node", PasswordSource::file(&file).unwrap()).ttl(site::TTL).connect().await.unwrap()
    };
    let (private, shared) = (connect("private").await, connect("faults?acl=open").await);
    let held = shared.mutex("held").unwrap().acquire().await.unwrap();
    fs::write(&file, "next").unwrap();
    // Logins within half a second share one read.
    tokio::time::sleep(Duration::from_secs(1)).await;
    proxy.reset();
    drop(private.mutex("m").unwrap().acquire_timeout(site::LONG).await.in_time());

    // The permissions no longer admit the session, as after `setAcl -R` for the new digest.
    let operator = Client::connect(&zookeeper.addresses(), site::LONG).await.unwrap();
    permit_all(&operator, raw::READ | raw::ADMINISTER).await;
    let mutex = shared.mutex("m").unwrap();
    let admit = async {
        tokio::time::timeout(site::LONG, held.lost()).await.expect("the loss is not reported");
        proxy.refuse();
        permit_all(&operator, raw::ALL).await;
        proxy.heal();
    };
    let (granted, ()) = tokio::join!(mutex.acquire_timeout(site::LONG), admit);
    granted.expect("a call failed during the rotation").release().await.unwrap();

    // This session has the current digest, so a denial is final.
    permit_all(&operator, raw::READ | raw::ADMINISTER).await;
    refused(mutex.acquire_timeout(site::LONG).await.map(drop), ErrorKind::Denied);
}

/// Gives every client these `rights` on all nodes below `/faults`.
async fn permit_all(operator: &Client, rights: i32) {
    let mut paths = vec!["/faults".to_owned()];
    while let Some(path) = paths.pop() {
        // A node may vanish at any time.
        if operator.permit(&path, rights).await.is_ok() {
            let children = operator.children(&path).await.unwrap_or_default();
            paths.extend(children.iter().map(|child| format!("{path}/{child}")));
        }
    }
}
