//! The rules of `CasStore::connect`.

use std::sync::Arc;

use ha_core::cas::ObjectId;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::Name;

use super::call::{lease, session};
use super::probe::show;
use super::{Call, Probe};
use crate::fixtures::{awkward_namespaces, longest_namespaces, name};
use crate::servers::testbed::run_on_one_thread;

super::rules! {
    "namespaces";
    any_text_is_a_namespace_of_its_own: &[Call::Connect],
    all_200_bytes_of_a_namespace_count: &[Call::Connect],
    no_namespace_contains_another: &[Call::Connect],
    all_nodes_and_observers_share_the_objects: &[Call::Connect],
    a_session_outlives_the_runtime_of_another: &[Call::Connect],
}

async fn any_text_is_a_namespace_of_its_own(probe: &Probe) {
    assert_separate(probe, &awkward_namespaces(&probe.namespace)).await;
}

async fn all_200_bytes_of_a_namespace_count(probe: &Probe) {
    assert_separate(probe, &longest_namespaces(&probe.namespace)).await;
}

async fn no_namespace_contains_another(probe: &Probe) {
    let (base, id) = (&probe.namespace, session(0));
    let ends = ["", "state", "lease", "/state", "/lease", "/leases", "-lease", ":lease", "/.", "/a/.."];
    let mut namespaces = ends.map(|end| format!("{base}{end}")).to_vec();
    namespaces.extend(["/lease/", "/", ".", "-"].map(|separator| format!("{base}{separator}{id}")));
    assert_separate(probe, &namespaces).await;
}

/// Only one client is connected at a time, since a store may allow few connections.
async fn assert_separate(probe: &Probe, namespaces: &[String]) {
    let (store, mut written) = (probe.setup.store(), Vec::new());
    for namespace in namespaces {
        let client = probe.connect(&*store, probe.request(namespace)).await;
        let found = client.read(&ObjectId::State).await;
        assert!(found.is_none(), "{probe}: the new namespace {namespace:?} has {}", show(found.as_ref()));
        let state = client.write(&ObjectId::State, None, namespace.clone().into()).await;
        written.push((state, client.write(&lease(0), None, probe.lease_of(namespace)).await));
    }
    // Another process must find the same objects.
    let store = probe.setup.store();
    for (namespace, (state, own_lease)) in namespaces.iter().zip(written) {
        let client = probe.connect(&*store, probe.request(namespace)).await;
        client.assert_reads(&ObjectId::State, Some(&state)).await;
        client.assert_lists(&[own_lease]).await;
        // The later namespaces must keep theirs.
        client.delete(&lease(0)).await;
    }
}

async fn all_nodes_and_observers_share_the_objects(probe: &Probe) {
    let mut request = probe.request(probe.namespace.as_str());
    request.node = name(&"Ä/ ".repeat(Name::MAX_BYTES / 4));
    let node = probe.connect(&*probe.setup.store(), request).await;
    let (state, lease) = (node.create(&ObjectId::State).await, node.create(&lease(0)).await);
    drop(node);

    let mut request = probe.request(probe.namespace.as_str());
    request.ttl = None;
    let observer = probe.connect(&*probe.setup.store(), request).await;
    observer.assert_reads(&ObjectId::State, Some(&state)).await;
    observer.assert_lists(&[lease]).await;
}

async fn a_session_outlives_the_runtime_of_another(probe: &Probe) {
    let (store, mut request) = (probe.setup.store(), probe.request(probe.namespace.as_str()));
    let (shared, timeout) = (Arc::clone(&store), probe.setup.settings().timeout);
    let first = async move {
        request.runtime = Arc::new(TokioRuntime::current().unwrap());
        drop(tokio::time::timeout(timeout, async { shared.connect(&request).await?.leases().await }).await);
    };
    let ended = tokio::task::spawn_blocking(|| run_on_one_thread(first));
    probe.within(|| "the first runtime ends".into(), ended).await.unwrap();
    probe.connect(&*store, probe.request(probe.namespace.as_str())).await.create(&probe.id).await;
}
