//! The API server restarts, and its etcd is restored from a backup.

use std::process::Command;

use ha_conformance::InTime;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed::{self, LONG};
use ha_conformance::servers::{Program, Test, need};
use ha_core::Event;
use tokio::time::timeout;

use crate::{TTL, node, url};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("outages":
    running_nodes_notice_a_restore_of_etcd_and_go_on,
    a_restart_of_the_api_server_within_the_ttl_costs_no_grant,
);

fn etcdctl(line: &str) {
    let mut etcdctl = Command::new(need(Program::find("etcdctl")).path());
    let output = etcdctl.args(line.split(' ')).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// The API server keeps running. Its cache then shows the forgotten state, and its watches are silent.
fn running_nodes_notice_a_restore_of_etcd_and_go_on() {
    let cluster = need(Kubernetes::start());
    let (url, member) = (url(cluster.administrator()), cluster.etcd().member(0));
    let backup = cluster.etcd().folder().path().join("backup.db").display().to_string();
    testbed::run(async {
        let connect = async |name| node(&url, name).ttl(TTL * 3).connect().await.unwrap();
        let (holder, rival) = (connect("holder").await, connect("rival").await);
        etcdctl(&format!("--endpoints={} snapshot save {backup}", member.url()));
        let forgotten = holder.mutex("m").unwrap().acquire().await.unwrap();
        assert!(rival.mutex("m").unwrap().try_acquire().await.unwrap().is_none());
        let events = [holder.events(), rival.events()];

        member.kill();
        std::fs::remove_dir_all(member.data()).unwrap();
        let (name, peers) = member.initial_cluster().split_once('=').unwrap();
        etcdctl(&format!(
            "snapshot restore {backup} --name={name} --data-dir={} --initial-cluster={name}={peers} \
             --initial-advertise-peer-urls={peers}",
            member.data().display()
        ));
        member.start();

        let taken = rival.mutex("m").unwrap().acquire_timeout(LONG * 2).await.in_time();
        assert!(!forgotten.is_valid() && taken.token() > forgotten.token());
        for mut events in events {
            while !matches!(
                timeout(LONG, events.next()).await.in_time().unwrap(),
                Event::Discontinuity { .. }
            ) {}
        }
        let mutex = holder.mutex("m").unwrap();
        let (again, released) = tokio::join!(mutex.acquire_timeout(LONG), taken.release());
        released.and(again).in_time().release().await.unwrap();
    });
}

fn a_restart_of_the_api_server_within_the_ttl_costs_no_grant() {
    let cluster = need(Kubernetes::start());
    let url = url(cluster.administrator());
    testbed::run(async {
        let connect = async |name| node(&url, name).ttl(LONG * 2).connect().await.unwrap();
        let (holder, rival) = (connect("holder").await, connect("rival").await);
        let held = holder.mutex("m").unwrap().acquire().await.unwrap();
        cluster.server().kill();
        let mutex = rival.mutex("m").unwrap();
        let waiting = tokio::spawn(async move { mutex.acquire_timeout(LONG * 2).await });
        cluster.server().launch();
        while holder.inspect().lock("m").await.is_err() {}
        assert!(held.is_valid() && !waiting.is_finished());
        held.release().await.unwrap();
        waiting.await.unwrap().unwrap().release().await.unwrap();
    });
}
