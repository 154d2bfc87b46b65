//! Servers that are restored from a backup forget what was granted since.

use std::path::{Path, PathBuf};
use std::time::Duration;

use ha_backend_zk::raw::Client;
use ha_conformance::servers::zookeeper::{Member, ZooKeeper};
use ha_conformance::timed_out;
use ha_core::spi::{Collection, Name, Naming, Txn};
use ha_core::{Coordinator, ErrorKind};

use super::Test;
use super::site::{self, LONG};

pub(crate) const TESTS: &[Test] = &[
    ("restore::a_restored_ensemble_ends_all_grants_and_no_token_comes_again", ensemble),
    ("restore::a_restored_server_ends_all_grants_and_no_token_comes_again", alone),
    ("restore::a_tree_that_is_put_back_from_a_copy_ends_the_sessions_that_it_names", copied_tree),
];

/// So long that holders still believe in their grants when the servers are back.
const TTL: Duration = Duration::from_secs(20);

fn ensemble() {
    restored(3);
}

fn alone() {
    restored(1);
}

/// The backup of a member's data.
fn backup_of(member: &Member) -> PathBuf {
    member.data().with_extension("backup")
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        if source.is_dir() {
            copy(&source, &target);
        } else {
            std::fs::copy(source, target).unwrap();
        }
    }
}

/// Copies the data of each member, as an operator does who backs servers up while they run.
fn back_up(zookeeper: &ZooKeeper) {
    zookeeper.members().iter().for_each(|member| copy(member.data(), &backup_of(member)));
}

/// Ends all members, and starts them with what the backup contains.
fn restore(zookeeper: &ZooKeeper) {
    zookeeper.members().iter().for_each(|member| member.kill());
    for member in zookeeper.members() {
        std::fs::remove_dir_all(member.data()).unwrap();
        copy(&backup_of(member), member.data());
    }
    zookeeper.members().iter().for_each(|member| member.launch());
    zookeeper.wait_until_ready();
}

async fn node(zookeeper: &ZooKeeper, name: &str) -> Coordinator {
    let builder =
        Coordinator::builder(site::connect(&site::url(zookeeper))).namespace(site::NAMESPACE).node(name);
    builder.ttl(TTL).connect().await.unwrap()
}

fn restored(members: usize) {
    let zookeeper = ZooKeeper::builder().members(members).start();
    let zookeeper = zookeeper.unwrap_or_else(|missing| panic!("{missing}"));
    site::runtime().block_on(async {
        let (first, other) = (node(&zookeeper, "first").await, node(&zookeeper, "other").await);
        let known = first.mutex("known").unwrap().acquire().await.unwrap();
        // All nodes keep running after the backup. One of them only renews.
        back_up(&zookeeper);
        let late = node(&zookeeper, "late").await;
        let forgotten = first.mutex("forgotten").unwrap().acquire().await.unwrap();
        let lates = late.mutex("lates").unwrap().acquire().await.unwrap();
        tokio::time::sleep(TTL / 5).await;
        let since = tokio::time::Instant::now();
        restore(&zookeeper);
        for (old, name) in [(forgotten, "forgotten"), (lates, "lates"), (known, "known")] {
            let mutex = other.mutex(name).unwrap();
            let next = tokio::time::timeout(LONG * 2, mutex.acquire())
                .await
                .unwrap_or_else(|_| timed_out("the lock is never granted"))
                .unwrap();
            // The backup knows only one of the grants. The backend trusts none of its sessions.
            assert!(!old.is_valid(), "unsafe: two hold {name}");
            assert!(next.token() > old.token(), "unsafe: {:?} after {:?}", next.token(), old.token());
            assert!(since.elapsed() >= TTL, "{name} was granted before all holders had given up");
            next.release().await.unwrap();
        }
        for node in [first, other, late] {
            drop(node.shutdown(Duration::from_secs(10)).await);
        }
    });
}

/// The nodes of the store with their data, each before its children.
async fn tree(client: &Client) -> Vec<(String, Vec<u8>)> {
    let (mut nodes, mut open) = (Vec::new(), vec!["/faults".to_owned()]);
    while let Some(path) = open.pop() {
        open.extend(client.children(&path).await.unwrap().iter().map(|name| format!("{path}/{name}")));
        let data = client.read(&path).await.unwrap().unwrap().data;
        nodes.push((path, data));
    }
    nodes
}

fn copied_tree() {
    let zookeeper = site::servers(1);
    site::runtime().block_on(async {
        let url = site::url(&zookeeper);
        let holder = site::session(&*site::connect(&url), "holder").await;
        let client = Client::connect(&zookeeper.addresses(), LONG).await.unwrap();
        let copy = tree(&client).await;
        let key = Collection::parse(&["things"]).unwrap().key(Name::parse("forgotten").unwrap());
        let taken = holder.commit(Txn::new().create_owned(key, "", Naming::Reusable)).await.unwrap();
        assert!(taken.is_committed());
        for (path, _) in tree(&client).await.iter().rev() {
            // The holder may have closed its session already, which deletes what it owns.
            drop(client.delete(path).await);
        }
        for (path, data) in copy {
            client.create(&path, &data).await.unwrap();
        }
        let renewal = holder.renew().await;
        assert_eq!(renewal.expect_err("it goes on believing").kind(), ErrorKind::SessionLost);
    });
}
