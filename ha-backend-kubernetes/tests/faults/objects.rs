//! The objects as administrators and other tools see and change them.

use std::net::TcpListener;
use std::sync::Arc;

use ha_backend_kubernetes::{KubernetesBackend, KubernetesConfig};
use ha_conformance::InTime;
use ha_conformance::servers::Folder;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed::{self, LONG};
use ha_core::spi::Name;
use ha_core::{Coordinator, ErrorKind};
use kube::config::Kubeconfig;

use crate::{Shared, TTL, backend, fresh, node, url};

pub(crate) const TESTS: &[Shared] = ha_conformance::tests!("objects":
    labels_and_other_keys_stay_and_cost_no_grant,
    a_config_map_of_something_else_is_refused,
    no_sequence_of_kubectl_apply_prunes_the_state,
    kubectl_shows_the_leaders_and_the_renewals,
    a_slow_webhook_costs_no_grant,
    each_namespace_has_a_fixed_name,
    a_backend_stays_in_its_first_context_and_namespace,
    a_client_of_the_service_excludes_the_default_one,
    a_missing_namespace_or_an_edited_state_is_explained,
);

fn labels_and_other_keys_stay_and_cost_no_grant(cluster: &Kubernetes) {
    let url = fresh(cluster, "labels");
    let kubectl = |line: &str| cluster.kubectl(&format!("{line} --namespace labels"));
    kubectl("create configmap ha-platform --from-literal note=kept");
    kubectl("label configmap ha-platform ha-toolkit-state=ha-platform");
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

fn a_config_map_of_something_else_is_refused(cluster: &Kubernetes) {
    let url = fresh(cluster, "foreign");
    cluster.kubectl("create configmap ha-platform --from-literal haproxy.cfg=global --namespace foreign");
    let error = testbed::run(node(&url, "node").connect()).unwrap_err();
    assert!(error.kind() == ErrorKind::Incompatible && error.to_string().contains("HA_NAMESPACE"), "{error}");
    assert_eq!(
        cluster.kubectl("get configmap ha-platform --namespace foreign --output jsonpath={.binaryData}"),
        ""
    );
}

/// The manifest has no label, like those that are installed already.
fn no_sequence_of_kubectl_apply_prunes_the_state(cluster: &Kubernetes) {
    let (url, folder) = (fresh(cluster, "apply"), Folder::new("manifest"));
    let file = folder.path().join("state.yaml");
    std::fs::write(&file, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ha-platform}\n").unwrap();
    let kubectl =
        |verb: &str| cluster.kubectl(&format!("{verb} --namespace apply --filename {}", file.display()));
    kubectl("create");
    testbed::run(async {
        let node = node(&url, "node").connect().await.unwrap();
        assert!(node.store().collection("cursors").unwrap().create("orders", "17").await.unwrap().is_done());
        node.shutdown(LONG).await.unwrap();
    });
    let state = || kubectl("get --output jsonpath={.binaryData.state}");
    let before = state();
    for verb in ["apply", "apply --server-side", "apply", "apply --server-side --force-conflicts"] {
        kubectl(verb);
        assert!(!before.is_empty() && state() == before, "after {verb}");
    }
}

fn kubectl_shows_the_leaders_and_the_renewals(cluster: &Kubernetes) {
    let url = fresh(cluster, "shown");
    let get = |what: &str, path: &str| {
        cluster.kubectl(&format!("get {what} --namespace shown --output jsonpath={path}"))
    };
    let leaders = || get("configmap ha-platform", "{.metadata.annotations.ha-toolkit-leaders}");
    testbed::run(async {
        let node = node(&url, "pod-1").connect().await.unwrap();
        let leadership = node.election("timers").unwrap().campaign().await.unwrap();
        assert_eq!(leaders(), r#"{"timers":"pod-1"}"#);
        let renewed = get("leases", "{..renewTime}");
        tokio::time::sleep(TTL).await;
        assert!(!renewed.is_empty() && get("leases", "{..renewTime}") > renewed);
        leadership.resign().await.unwrap();
        assert_eq!(leaders(), "{}");
    });
}

/// With Gatekeeper's defaults, each write succeeds after 3 s while the webhook does not answer.
fn a_slow_webhook_costs_no_grant(cluster: &Kubernetes) {
    let (url, silent) = (fresh(cluster, "webhook"), TcpListener::bind("127.0.0.1:0").unwrap());
    let webhook = format!(
        "apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingWebhookConfiguration\nmetadata: {{name: slow}}\n\
         webhooks:\n- {{name: slow.example.org, failurePolicy: Ignore, timeoutSeconds: 3, sideEffects: None,\n  \
         admissionReviewVersions: [v1], clientConfig: {{url: 'https://{}/'}},\n  \
         namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: webhook}}}},\n  \
         rules: [{{apiGroups: ['*'], apiVersions: ['*'], operations: [CREATE, UPDATE], resources: ['*']}}]}}\n",
        silent.local_addr().unwrap()
    );
    testbed::run(async {
        let holder = node(&url, "holder").ttl(TTL * 5).connect().await.unwrap();
        let held = holder.mutex("m").unwrap().acquire().await.unwrap();
        cluster.apply("webhook", &webhook);
        tokio::time::sleep(TTL * 7).await;
        assert!(held.is_valid());
        let begun = tokio::time::Instant::now();
        held.release().await.unwrap();
        assert!(begun.elapsed().as_secs() >= 3, "the webhook was not called");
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
        other.acquire_timeout(LONG).await.in_time().release().await.unwrap();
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
