//! URLs and kubeconfigs with mistakes. These need no API server.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::time::Duration;

use ha_backend_kubernetes::KubernetesConfig;
use ha_conformance::servers::{Folder, Test, testbed};
use ha_core::{ErrorKind, StoreUrl};

use crate::{node, url};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("settings":
    a_url_has_only_known_options,
    a_mistake_in_a_kubeconfig_is_named_without_its_secrets,
    the_404_of_a_proxy_is_no_empty_store,
);

fn a_url_has_only_known_options() {
    let parse = |text: &str| KubernetesConfig::from_url(&StoreUrl::parse(text)?);
    let settings =
        parse("Kubernetes:?namespace=Apps&timeout=1m30s&hold=45s&first_use=Grant\n").unwrap().settings();
    assert_eq!((settings.timeout, settings.hold), (Duration::from_secs(90), Duration::from_secs(45)));
    assert!(settings.trusts_first_use && !parse("kubernetes://").unwrap().settings().trusts_first_use);
    for (text, cause) in [
        ("kubernetes://apps", "it takes only options"),
        ("kubernetes://?namespace=a/b", "lowercase letters"),
        ("kubernetes://?timeout=0s", "timeout"),
        ("kubernetes://?namspace=apps", "namspace"),
        ("k8s://", "it is kubernetes://"),
        ("etcd://h", "kubernetes://"),
    ] {
        let error = parse(text).unwrap_err();
        assert!(
            error.kind() == ErrorKind::InvalidInput && error.to_string().contains(cause),
            "{text}: {error}"
        );
    }
}

fn a_mistake_in_a_kubeconfig_is_named_without_its_secrets() {
    let folder = Folder::new("kubeconfig");
    let file = folder.path().join("config");
    let valid = "current-context: c\ncontexts: [{name: c, context: {cluster: c, user: u}}]\n\
                 clusters: [{name: c, cluster: {server: 'https://127.0.0.1:1', insecure-skip-tls-verify: true}}]\n\
                 users: [{name: u, user: {token: trustno1}}]\n";
    let plugin = "exec: {apiVersion: v1, command: 'false', env: [{name: KEY, value: trustno1}]}";
    // Its token has expired, so the client runs it again for each request. The fifth run fails.
    let script = format!(
        "echo >> {runs}; test $(wc -l < {runs}) -lt 5 && \
         echo '{{\"status\": {{\"token\": \"t\", \"expirationTimestamp\": \"2000-01-01T00:00:00Z\"}}}}'",
        runs = folder.path().join("runs").display()
    );
    let later = plugin.replace("'false'", &format!("sh, args: [-c, {script:?}]"));
    for (text, cause) in [
        (None, "failed to read kubeconfig"),
        (Some(valid.replace("trustno1}}]", "trustno1")), "malformed"),
        (Some(valid.replace("current-context: c", "current-context: other")), "context: other"),
        (Some(valid.replace("token: trustno1", plugin)), "login plugin"),
        (Some(valid.replace("token: trustno1", &later)), "login plugin"),
    ] {
        text.into_iter().for_each(|text| std::fs::write(&file, text).unwrap());
        let error = testbed::run(node(&url(&file), "node").connect()).unwrap_err();
        assert!(
            error.to_string().contains(cause) && !format!("{error:#?}").contains("trustno1"),
            "{error:#?}"
        );
    }
}

fn the_404_of_a_proxy_is_no_empty_store() {
    let (folder, proxy) = (Folder::new("kubeconfig"), TcpListener::bind("127.0.0.1:0").unwrap());
    let (file, address) = (folder.path().join("config"), proxy.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut client in proxy.incoming().flatten() {
            BufReader::new(&client).lines().map_while(Result::ok).find(String::is_empty);
            drop(client.write_all(b"HTTP/1.0 404 Not Found\r\n\r\nno route"));
        }
    });
    let text = format!(
        "current-context: c\ncontexts: [{{name: c, context: {{cluster: c}}}}]\n\
         clusters: [{{name: c, cluster: {{server: 'http://{address}'}}}}]\n"
    );
    std::fs::write(&file, text).unwrap();
    let connecting = node(&url(&file), "node").observer().connect_timeout(Duration::from_secs(3)).connect();
    let error = testbed::run(connecting).unwrap_err();
    assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains("no route"), "{error}");
}
