//! A cluster that is restored from a backup forgets what was granted since.

use std::process::Command;
use std::time::Duration;

use ha_backend_etcd::client::messages::RangeRequest;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::{InTime, timed_out};
use ha_core::election::Observation;
use ha_core::spi::{Collection, Name, Naming, Txn};
use ha_core::{Coordinator, CoordinatorBuilder, ErrorKind, LossReason};

use super::Test;
use super::bare::ask;
use super::operator::{Operator, ROOT, etcdctl, protect, put};
use super::site;

pub(crate) const TESTS: &[Test] = &[
    ("restore::tokens_grow_after_the_store_has_come_back_empty", emptied),
    ("restore::a_restored_backup_ends_all_grants_and_no_token_comes_again", restored),
    ("restore::a_process_that_logged_in_before_gets_over_a_restored_backup", logged_in),
    ("restore::a_process_without_a_session_gets_over_a_restored_backup", away),
    ("restore::a_backup_that_lacks_one_commit_and_looks_like_the_same_cluster_is_noticed", one_lost),
    ("restore::a_copied_data_folder_ends_all_grants_and_no_token_comes_again", copied_folder),
    ("restore::keys_that_are_put_back_from_a_dump_end_the_sessions_that_they_name", copied_keys),
];

/// So long that holders still believe when the cluster is back.
const TTL: Duration = Duration::from_secs(10);

fn save(etcd: &Etcd, login: Option<&str>) -> String {
    let snapshot = etcd.folder().path().join("backup.db").display().to_string();
    let member = format!("--endpoints={}", etcd.member(0).url());
    let login = login.map(|login| format!("--user={login}"));
    let mut arguments = vec![member.as_str()];
    arguments.extend(login.as_deref());
    arguments.extend(["snapshot", "save", &snapshot]);
    etcdctl(&arguments, "");
    snapshot
}

/// Ends all members, and starts them with what `snapshot` contains, as an operator does. With the
/// token of the cluster before, it is the same one by its id.
fn restore(etcd: &Etcd, snapshot: &str, token: &str) {
    restore_some(etcd, etcd.members().len(), snapshot, token);
    etcd.wait_until_ready();
}

/// The same, with the first `count` members alone.
fn restore_some(etcd: &Etcd, count: usize, snapshot: &str, token: &str) {
    etcd.members().iter().for_each(|member| member.kill());
    for member in &etcd.members()[..count] {
        std::fs::remove_dir_all(member.data()).unwrap();
        let own = |part: &&&str| part.starts_with(&format!("{}=", member.name()));
        let cluster: Vec<&str> = member.initial_cluster().split(',').take(count).collect();
        let (_, peers) = cluster.iter().find(own).unwrap().split_once('=').unwrap();
        let settings = [
            format!("--name={}", member.name()),
            format!("--data-dir={}", member.data().display()),
            format!("--initial-cluster={}", cluster.join(",")),
            format!("--initial-cluster-token={token}"),
            format!("--initial-advertise-peer-urls={peers}"),
        ];
        let mut arguments = vec!["snapshot", "restore", snapshot];
        arguments.extend(settings.iter().map(String::as_str));
        etcdctl(&arguments, "");
    }
    etcd.members().iter().take(count).for_each(|member| member.launch());
}

fn builder(url: &str, name: &str) -> CoordinatorBuilder {
    Coordinator::builder(site::connect(url)).namespace(site::NAMESPACE).node(name)
}

async fn node(etcd: &Etcd, name: &str) -> Coordinator {
    builder(&site::url(etcd), name).ttl(TTL).connect().await.unwrap()
}

fn restored() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let (node, other) = (node(&etcd, "node").await, node(&etcd, "other").await);
        let known = node.mutex("known").unwrap().acquire().await.unwrap();
        let snapshot = save(&etcd, None);
        let forgotten = node.mutex("forgotten").unwrap().acquire().await.unwrap();
        let since = tokio::time::Instant::now();
        restore(&etcd, &snapshot, "another");
        for (old, name) in [(forgotten, "forgotten"), (known, "known")] {
            let mutex = other.mutex(name).unwrap();
            let next = tokio::time::timeout(site::LONG, mutex.acquire())
                .await
                .unwrap_or_else(|_| timed_out("the lock is not granted"))
                .unwrap();
            // The backup knows one of them and not the other; nothing that it says about sessions
            // is believed.
            assert!(!old.is_valid(), "unsafe: two hold {name}");
            assert!(next.token() > old.token(), "unsafe: {:?} after {:?}", next.token(), old.token());
            assert!(since.elapsed() >= TTL, "{name} was granted before all holders had given up");
            next.release().await.unwrap();
        }
        for node in [node, other] {
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

fn logged_in() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        // A token names the place of its login in the log, and a restored cluster has a short one.
        for number in 0..300 {
            ask(&etcd, put("number", number.to_string())).await;
        }
        protect(&etcd);
        let url = site::url(&etcd).replace("etcd://", "etcd://app:secret-of-app@");
        // One that has its session when the cluster is back, and one that has not.
        let nodes = [
            builder(&url, "patient").ttl(TTL).connect().await.unwrap(),
            builder(&url, "hasty").ttl(site::TTL).connect().await.unwrap(),
        ];
        let held = nodes[0].mutex("m").unwrap().acquire().await.unwrap();
        let snapshot = save(&etcd, Some(ROOT));
        restore(&etcd, &snapshot, "another");
        tokio::time::timeout(site::LONG, held.lost()).await.expect("it goes on believing");
        for node in nodes {
            let again = node.mutex("m").unwrap().acquire_timeout(site::LONG).await;
            again.in_time().release().await.unwrap();
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

fn away() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let url = site::url(&etcd);
        let node = builder(&url, "node").ttl(site::TTL).connect().await.unwrap();
        let watching = builder(&url, "watching").observer().connect().await.unwrap();
        let mut observer = watching.election("e").unwrap().observe();
        let snapshot = save(&etcd, None);
        let forgotten = node.election("e").unwrap().campaign().await.unwrap();
        etcd.members().iter().for_each(|member| member.kill());
        tokio::time::timeout(site::LONG, forgotten.grant().lost()).await.expect("the loss is not reported");
        // No session is left that could prove that the old history is over.
        tokio::time::sleep(site::TTL).await;
        // The others are still to come.
        restore_some(&etcd, 1, &snapshot, "another");
        let election = node.election("e").unwrap();
        let leading = tokio::time::timeout(site::LONG, election.campaign())
            .await
            .unwrap_or_else(|_| timed_out("it is locked out"));
        let leading = leading.unwrap();
        let token = leading.grant().token();
        assert!(token > forgotten.grant().token(), "{token:?}");
        let sees = async {
            while !matches!(observer.next().await.unwrap(), Observation::Leader(seen) if seen.term == token) {
            }
        };
        tokio::time::timeout(site::LONG, sees)
            .await
            .unwrap_or_else(|_| timed_out("an observer is locked out"));
        leading.resign().await.unwrap();
        for node in [node, watching] {
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

fn one_lost() {
    // The same for both: the id of a cluster is made of its token and its members.
    const TOKEN: &str = "ours";
    let etcd = site::start(Etcd::builder().members(3).argument(format!("--initial-cluster-token={TOKEN}")));
    site::runtime().block_on(async {
        let (node, other) = (node(&etcd, "node").await, node(&etcd, "other").await);
        let snapshot = save(&etcd, None);
        let forgotten = node.mutex("forgotten").unwrap().acquire().await.unwrap();
        restore(&etcd, &snapshot, TOKEN);
        // The fence that tests the history gets the revision of the lost write.
        let lost = tokio::time::timeout(site::LONG, forgotten.lost()).await;
        assert_eq!(lost.expect("it goes on believing"), LossReason::SessionLost);
        let next = other.mutex("forgotten").unwrap().acquire_timeout(site::LONG).await.in_time();
        assert!(next.token() > forgotten.token());
        next.release().await.unwrap();
        for node in [node, other] {
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

fn emptied() {
    let etcd = site::start(Etcd::builder());
    site::TESTBED.empty_the_store(&etcd, || {
        etcd.member(0).kill();
        std::fs::remove_dir_all(etcd.member(0).data()).unwrap();
        etcd.member(0).start();
    });
}

fn copied_folder() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let (member, node) = (etcd.member(0), node(&etcd, "node").await);
        let backup = member.data().with_extension("backup");
        member.stop();
        assert!(Command::new("cp").arg("-aT").arg(member.data()).arg(&backup).status().unwrap().success());
        member.resume();
        let forgotten = node.mutex("forgotten").unwrap().acquire().await.unwrap();
        member.kill();
        std::fs::remove_dir_all(member.data()).unwrap();
        std::fs::rename(backup, member.data()).unwrap();
        let since = tokio::time::Instant::now();
        member.start();
        tokio::time::timeout(site::LONG, forgotten.lost()).await.expect("it goes on believing");
        let next = node.mutex("forgotten").unwrap().acquire_timeout(site::LONG).await.in_time();
        assert!(next.token() > forgotten.token());
        assert!(since.elapsed() >= TTL, "it was granted before all holders had given up");
    });
}

/// The revision keeps rising and the lease lives. Only the session's record shows the restore.
fn copied_keys() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let holder = site::session(&*site::connect(&site::url(&etcd)), "holder").await;
        let all = RangeRequest { key: b"/ha/".into(), range_end: b"/ha0".into(), ..RangeRequest::default() };
        let dump = ask(&etcd, all).await.kvs;
        let key = Collection::parse(&["things"]).unwrap().key(Name::parse("forgotten").unwrap());
        let taken = holder.commit(Txn::new().create_owned(key, "", Naming::Reusable)).await.unwrap();
        assert!(taken.is_committed());
        Operator::new(&etcd).does("del --prefix /ha/");
        for entry in dump {
            ask(&etcd, put(entry.key, entry.value)).await;
        }
        let renewal = holder.renew().await;
        assert_eq!(renewal.expect_err("it goes on believing").kind(), ErrorKind::SessionLost);
    });
}
