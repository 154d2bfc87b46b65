//! A service account with the Role of the manual, or with less.

use std::fs;
use std::time::Duration;

use ha_conformance::InTime;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed::{self, LONG};
use ha_conformance::servers::{Authority, Folder, need};
use ha_core::ErrorKind;
use ha_core::spi::Name;

use crate::{Shared, TTL, backend, connect, node, url};

pub(crate) const TESTS: &[Shared] = ha_conformance::tests!("rights":
    a_rotated_token_loses_nothing,
    calls_wait_while_a_login_plugin_gives_a_wrong_token,
    a_slow_login_plugin_costs_no_grant,
    a_standby_outlasts_a_missing_role_binding,
    a_wrong_certificate_authority_is_named,
    the_documented_role_suffices,
    each_missing_verb_is_named_with_the_rule_that_grants_it,
    a_refusal_names_the_rule_and_leaves_no_lease,
);

const ROLE: &str = include_str!("../../../examples/kubernetes/role.yaml");

/// Installs `manifest` in `namespace`, and returns the URL of its service account.
fn account(cluster: &Kubernetes, namespace: &str, manifest: &str) -> String {
    cluster.install(namespace, manifest);
    let token = cluster.kubectl(&format!("create token platform --namespace {namespace}"));
    url(&cluster.kubeconfig(namespace, namespace, &format!("token: {token}")))
}

/// Waits until the server's cache of Roles gives the user all rights but `count`. Returns their rules.
async fn missing(url: &str, count: usize) -> Vec<String> {
    let (backend, mut rules) = (backend(url), Vec::new());
    for _ in 0..100 {
        let found = backend.examine(&Name::parse("platform").unwrap()).await.unwrap();
        rules = found.missing.iter().map(ToString::to_string).collect();
        if rules.len() == count {
            return rules;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("expected {count} missing rights: {rules:?}");
}

fn leases(cluster: &Kubernetes, namespace: &str) -> String {
    cluster.kubectl(&format!("get leases --namespace {namespace} --output name"))
}

fn the_documented_role_suffices(cluster: &Kubernetes) {
    let url = account(cluster, "suffices", ROLE);
    testbed::run(async {
        missing(&url, 0).await;
        let (holder, waiter) =
            (node(&url, "a").connect().await.unwrap(), node(&url, "b").connect().await.unwrap());
        let held = holder.mutex("m").unwrap().acquire().await.unwrap();
        let mutex = waiter.mutex("m").unwrap();
        let (next, released) = tokio::join!(mutex.acquire_timeout(LONG), held.release());
        released.and(next).in_time().release().await.unwrap();

        // The Lease of a dead process is marked, and then deleted.
        let runtime = holder.runtime();
        let request = ha_core::spi::SessionRequest::observer(
            Name::parse("platform").unwrap(),
            Name::parse("dead").unwrap(),
            runtime,
        );
        let dead = connect(&url).open_session(request.with_ttl(TTL)).await.unwrap().id().to_string();
        while leases(cluster, "suffices").contains(&dead) {
            tokio::time::sleep(TTL / 4).await;
        }
        for node in [holder, waiter] {
            node.shutdown(LONG).await.unwrap();
        }
    });
    assert_eq!(leases(cluster, "suffices"), "");
}

fn each_missing_verb_is_named_with_the_rule_that_grants_it(cluster: &Kubernetes) {
    let url = account(cluster, "verbs", ROLE);
    let rules = [("configmaps", "get, patch, watch"), ("leases", "create, get, list, watch, patch, delete")];
    for (resource, verbs) in rules {
        for verb in verbs.split(", ") {
            let others: Vec<&str> = verbs.split(", ").filter(|other| *other != verb).collect();
            let lacking = ROLE.replace(&format!("[{verbs}]"), &format!("[{}]", others.join(", ")));
            cluster.apply("verbs", &lacking);
            let rule = testbed::run(missing(&url, 1)).remove(0);
            assert!(rule.contains(&format!("[{resource}]")) && rule.contains(&format!("[{verb}]")), "{rule}");
            cluster.apply("verbs", &lacking.replace("rules:\n", &format!("rules:\n  {rule}\n")));
            testbed::run(missing(&url, 0));
        }
    }
    cluster.kubectl("delete configmap ha-platform --namespace verbs");
    assert_eq!(
        testbed::run(missing(&url, 1)),
        [r#"- {apiGroups: [""], resources: [configmaps], verbs: [create]}"#]
    );
}

fn a_refusal_names_the_rule_and_leaves_no_lease(cluster: &Kubernetes) {
    let url = account(cluster, "refusal", ROLE);
    testbed::run(async {
        missing(&url, 0).await;
        node(&url, "first").connect().await.unwrap().shutdown(LONG).await.unwrap();
        cluster.apply("refusal", &ROLE.replace("[get, patch, watch]", "[get, watch]"));
        let rule = missing(&url, 1).await.remove(0);
        let error = node(&url, "second").connect().await.unwrap_err();
        assert!(error.kind() == ErrorKind::Denied && error.to_string().contains(&rule), "{error}");
        // An observer needs only what is left.
        node(&url, "third").observer().connect().await.unwrap().inspect().election("e").await.unwrap();
    });
    assert_eq!(leases(cluster, "refusal"), "");
}

fn calls_wait_while_a_login_plugin_gives_a_wrong_token(cluster: &Kubernetes) {
    cluster.install("plugin", ROLE);
    let (folder, token) =
        (Folder::new("plugin"), cluster.kubectl("create token platform --namespace plugin"));
    let (file, next) = (folder.path().join("credential"), folder.path().join("next"));
    // The token has expired, so the client runs the plugin at each check.
    let give = |token: &str| {
        let status = serde_json::json!({ "token": token, "expirationTimestamp": "2000-01-01T00:00:00Z" });
        fs::write(&next, serde_json::json!({ "status": status }).to_string()).unwrap();
        fs::rename(&next, &file).unwrap();
    };
    give(&token);
    let plugin = format!("exec: {{apiVersion: v1, command: cat, args: ['{}']}}", file.display());
    let url = url(&cluster.kubeconfig("plugin", "plugin", &plugin));
    testbed::run(async {
        missing(&url, 0).await;
        let node = node(&url, "node").connect().await.unwrap();
        let held = node.mutex("held").unwrap().acquire().await.unwrap();
        give("revoked");
        held.suspect().await;
        let mutex = node.mutex("m").unwrap();
        let renew = async {
            tokio::time::timeout(LONG, held.lost()).await.expect("the loss is not reported");
            give(&token);
        };
        let (granted, ()) = tokio::join!(mutex.acquire_timeout(LONG), renew);
        granted.unwrap().release().await.unwrap();
    });
}

/// The plugin takes longer than a request may, and its tokens are always due.
fn a_slow_login_plugin_costs_no_grant(cluster: &Kubernetes) {
    cluster.install("slow-plugin", ROLE);
    let (folder, token) =
        (Folder::new("plugin"), cluster.kubectl("create token platform --namespace slow-plugin"));
    let status = serde_json::json!({ "token": token, "expirationTimestamp": "2000-01-01T00:00:00Z" });
    fs::write(folder.path().join("credential"), serde_json::json!({ "status": status }).to_string()).unwrap();
    let script =
        format!("cd {}; test -e slow && touch slept && sleep 8; cat credential", folder.path().display());
    let plugin = format!("exec: {{apiVersion: v1, command: sh, args: [-c, '{script}']}}");
    let url = url(&cluster.kubeconfig("slow-plugin", "slow-plugin", &plugin));
    testbed::run(async {
        missing(&url, 0).await;
        let node = node(&url, "node").connect().await.unwrap();
        let held = node.mutex("held").unwrap().acquire().await.unwrap();
        fs::write(folder.path().join("slow"), "").unwrap();
        tokio::time::sleep(Duration::from_secs(20)).await;
        assert!(folder.path().join("slept").exists() && held.is_valid());
    });
}

fn a_standby_outlasts_a_missing_role_binding(cluster: &Kubernetes) {
    let (of_standby, of_leader) =
        (account(cluster, "denied", ROLE), url(cluster.administrator()) + "&namespace=denied");
    testbed::run(async {
        missing(&of_standby, 0).await;
        let leader = node(&of_leader, "leader").ttl(LONG).connect().await.unwrap();
        let leadership = leader.election("e").unwrap().campaign().await.unwrap();
        let standby = node(&of_standby, "standby").ttl(LONG).connect().await.unwrap();
        let election = standby.election("e").unwrap();
        let deny = async {
            tokio::time::sleep(TTL / 2).await;
            cluster.kubectl("delete rolebinding ha-platform --namespace denied");
            missing(&of_standby, 9).await;
            leadership.resign().await.unwrap();
            tokio::time::sleep(TTL / 2).await;
            cluster.apply("denied", ROLE);
        };
        tokio::join!(election.campaign(), deny).0.unwrap().resign().await.unwrap();
    });
}

fn a_wrong_certificate_authority_is_named(cluster: &Kubernetes) {
    let other = need(Authority::new());
    let (own, wrong) = (cluster.authority().display().to_string(), other.certificate().display().to_string());
    let file = other
        .write("kubeconfig", &fs::read_to_string(cluster.administrator()).unwrap().replace(&own, &wrong));
    let error = testbed::run(node(&url(&file), "node").connect_timeout(TTL).connect()).unwrap_err();
    assert!(
        error.kind() == ErrorKind::Denied && error.reason().contains("check the certificates"),
        "{error}"
    );
}

/// The kubelet replaces the file of the token long before the old one expires.
fn a_rotated_token_loses_nothing(cluster: &Kubernetes) {
    cluster.install("rotation", ROLE);
    let kubectl = |line: &str| cluster.kubectl(&format!("{line} --namespace rotation"));
    kubectl("create secret generic old");
    let (folder, old) = (
        Folder::new("token"),
        kubectl("create token platform --bound-object-kind Secret --bound-object-name old"),
    );
    let file = folder.path().join("token");
    fs::write(&file, format!("{old}\n")).unwrap();
    let rotating =
        url(&cluster.kubeconfig("rotation", "rotation", &format!("tokenFile: {}", file.display())));
    let stale = url(&cluster.kubeconfig("stale", "rotation", &format!("token: {old}")));
    testbed::run(async {
        missing(&rotating, 0).await;
        let holder = node(&rotating, "holder").ttl(TTL * 3).connect().await.unwrap();
        let held = holder.mutex("m").unwrap().acquire().await.unwrap();
        fs::write(&file, kubectl("create token platform")).unwrap();
        tokio::time::sleep(Duration::from_secs(15)).await;
        kubectl("delete secret old");
        let refusal = loop {
            match node(&stale, "stale").observer().connect().await {
                Ok(_) => tokio::time::sleep(Duration::from_secs(1)).await,
                Err(error) => break error,
            }
        };
        assert!(refusal.kind() == ErrorKind::Denied && !format!("{refusal:?}").contains(&old), "{refusal}");
        tokio::time::sleep(TTL * 3).await;
        assert!(held.is_valid());
        held.release().await.unwrap();
    });
}
