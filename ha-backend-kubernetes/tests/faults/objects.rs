//! The objects as administrators and other tools see and change them.

use std::sync::Arc;

use ha_backend_kubernetes::{KubernetesBackend, KubernetesConfig};
use ha_conformance::servers::Folder;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed::{self, LONG};
use ha_core::spi::Name;
use ha_core::{Coordinator, ErrorKind};
use kube::config::Kubeconfig;

use crate::{Shared, TTL, backend, fresh, node, url};

pub(crate) const TESTS: &[Shared] = ha_conformance::tests!("objects":
    labels_and_other_keys_stay_and_cost_no_grant,
    each_namespace_has_a_fixed_name,
    a_backend_stays_in_its_first_context_and_namespace,
    a_client_of_the_service_excludes_the_default_one,
    a_missing_namespace_or_an_edited_state_is_explained,
);

fn labels_and_other_keys_stay_and_cost_no_grant(cluster: &Kubernetes) {
    let url = fresh(cluster, "labels");
    let kubectl = |line: &str| cluster.kubectl(&format!("{line} --namespace labels"));
    kubectl("create configmap ha-platform --from-literal note=kept");
    testbed::run(async {
        let holder = node(&url, "holder").connect().await.unwrap();
        let held = holder.mutex("m").unwrap().acquire().await.unwrap();
        kubectl("label configmaps,leases --all team=blue");
        tokio::time::sleep(TTL * 3 / 2).await;
        assert!(held.is_valid());
        held.release().await.unwrap();
        assert_eq!(
            kubectl("get configmap ha-platform --output jsonpath={.metadata.labels.team},{.data.note}"),
            "blue,kept"
        );
        assert_eq!(kubectl("get leases --selector team=blue --output jsonpath={..holderIdentity}"), "holder");
    });
}

fn each_namespace_has_a_fixed_name(cluster: &Kubernetes) {
    let backend = backend(&url(cluster.administrator()));
    for (namespace, config_map) in [
        ("platform-2", "ha-platform-2"),
        ("Platform", "ha-platform.c78ffe19571018fbc93a78873969046f"),
        ("日本", "ha.cf2abf0c5be326cb922a70f8163f9107"),
    ] {
        let found = testbed::run(backend.examine(&Name::parse(namespace).unwrap())).unwrap();
        assert_eq!((found.config_map.as_str(), found.is_verified), (config_map, Some(true)));
    }
}

fn a_client_of_the_service_excludes_the_default_one(cluster: &Kubernetes) {
    let url = fresh(cluster, "own-client");
    testbed::run(async {
        let client = kube::Client::try_from(Kubeconfig::read_from(cluster.administrator()).unwrap()).unwrap();
        let config = KubernetesConfig::new().client(client).namespace("own-client").trust_first_use();
        let builder = Coordinator::builder(Arc::new(KubernetesBackend::new(config)));
        let own = builder.namespace("platform").node("own").connect().await.unwrap();
        let held = own.mutex("m").unwrap().acquire().await.unwrap();
        let default = node(&url, "other").connect().await.unwrap();
        let other = default.mutex("m").unwrap();
        assert!(other.try_acquire().await.unwrap().is_none());
        held.release().await.unwrap();
        other.acquire_timeout(LONG).await.unwrap().release().await.unwrap();
    });
}

fn a_missing_namespace_or_an_edited_state_is_explained(cluster: &Kubernetes) {
    let refusal = |url: &str| testbed::run(node(url, "node").connect()).unwrap_err();
    let error = refusal(&format!("{}&namespace=absent", url(cluster.administrator())));
    assert!(error.to_string().contains("\"absent\" not found; create it"), "{error}");

    let url = fresh(cluster, "edited");
    cluster.apply(
        "edited",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ha-platform}\nbinaryData: {state: AQU=}\n",
    );
    assert_eq!(refusal(&url).kind(), ErrorKind::Corrupt);
}

fn a_backend_stays_in_its_first_context_and_namespace(cluster: &Kubernetes) {
    let (text, folder) =
        (std::fs::read_to_string(cluster.administrator()).unwrap(), Folder::new("kubeconfig"));
    let (file, name) = (folder.path().join("config"), Name::parse("platform").unwrap());
    let backend = backend(&url(&file));
    let switched = text.replace("current-context: test", "current-context: other");
    for text in [&text, &switched.replace("namespace: default", "namespace: other")] {
        std::fs::write(&file, text).unwrap();
        assert_eq!(testbed::run(backend.examine(&name)).unwrap().namespace, "default");
    }
}
