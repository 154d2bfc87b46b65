//! URLs and kubeconfigs with mistakes. These need no API server.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use ha_backend_kubernetes::KubernetesConfig;
use ha_conformance::servers::{Folder, Test, testbed};
use ha_core::spi::Name;
use ha_core::{Error, ErrorKind, StoreUrl};
use tokio::time::Instant;

use crate::no_proxy::is_direct;
use crate::{node, url};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("settings":
    a_url_has_only_known_options,
    a_mistake_in_a_kubeconfig_is_named_without_its_secrets,
    a_kubeconfig_that_vanishes_does_not_move_a_backend_into_its_pod,
    the_404_of_a_proxy_is_no_empty_store,
    requests_have_a_user_agent_and_obey_retry_after,
    a_proxy_gets_its_password,
    no_proxy_takes_the_forms_that_kubectl_takes,
);

fn a_url_has_only_known_options() {
    let parse = |text: &str| KubernetesConfig::from_url(&StoreUrl::parse(text)?);
    let settings =
        parse("Kubernetes:?namespace=Apps&timeout=1m30s&hold=45s&first_use=Grant\n").unwrap().settings();
    assert_eq!((settings.timeout, settings.hold), (Duration::from_secs(90), Duration::from_secs(45)));
    assert!(!settings.timeout_follows_ttl && parse("kubernetes://").unwrap().settings().timeout_follows_ttl);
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
    for (text, cause) in [
        (None, "failed to read kubeconfig"),
        (Some(valid.replace("trustno1}}]", "trustno1")), "malformed"),
        (Some(valid.replace("current-context: c", "current-context: other")), "context: other"),
        (Some(valid.replace("token: trustno1", plugin)), "login plugin"),
        (Some(valid.replace("token: trustno1", "tokenFile: /missing/token")), "token file"),
        (
            Some(valid.replace("insecure", "proxy-url: 'socks5://u:trustno1@127.0.0.1:1', insecure")),
            "HTTP proxies",
        ),
    ] {
        text.into_iter().for_each(|text| std::fs::write(&file, text).unwrap());
        let error = testbed::run(node(&url(&file), "node").connect()).unwrap_err();
        assert!(
            error.to_string().contains(cause) && !format!("{error:#?}").contains("trustno1"),
            "{error:#?}"
        );
    }
}

fn a_kubeconfig_that_vanishes_does_not_move_a_backend_into_its_pod() {
    let Some(home) = std::env::var_os("HA_TEST_HOME") else {
        // The test needs its own home directory, so it runs in a process of its own.
        let (home, mut again) = (Folder::new("home"), Command::new(std::env::current_exe().unwrap()));
        again.env_clear().env("HOME", home.path()).env("HA_TEST_HOME", home.path());
        let ended = again.env("HA_TEST_SERVERS", "0").arg("a_kubeconfig_that_vanishes").output().unwrap();
        return assert!(String::from_utf8_lossy(&ended.stdout).contains("1 passed"), "{ended:?}");
    };
    let folder = Path::new(&home).join(".kube");
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let text = format!(
        "current-context: c\ncontexts: [{{name: c, context: {{cluster: c}}}}]\n\
         clusters: [{{name: c, cluster: {{server: 'http://{closed}'}}}}]\n"
    );
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("config"), text).unwrap();
    let (backend, name) = (crate::backend("kubernetes://"), Name::parse("platform").unwrap());
    assert_eq!(testbed::run(backend.examine(&name)).unwrap_err().kind(), ErrorKind::Unavailable);
    std::fs::remove_dir_all(folder).unwrap();
    let error = testbed::run(backend.examine(&name)).unwrap_err();
    assert!(error.to_string().contains("failed to read kubeconfig"), "{error}");
}

/// Tries to connect to a server that gives this `answer` to everything. `cluster` is the entry of the
/// kubeconfig, with `ADDRESS` for that server. Returns the error, and the time and head of each request.
fn connect_to_mock(cluster: &str, answer: &'static str) -> (Error, Vec<(Instant, String)>) {
    let (folder, server) = (Folder::new("kubeconfig"), TcpListener::bind("127.0.0.1:0").unwrap());
    let (file, address) = (folder.path().join("config"), server.local_addr().unwrap().to_string());
    let (report, requests) = mpsc::channel();
    std::thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            let head =
                BufReader::new(&client).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
            drop(report.send((Instant::now(), head.collect::<Vec<_>>().join("\n"))));
            drop(client.write_all(answer.as_bytes()));
        }
    });
    let text = format!(
        "current-context: c\ncontexts: [{{name: c, context: {{cluster: c}}}}]\nclusters: [{{name: c, cluster: {{{}}}}}]\n",
        cluster.replace("ADDRESS", &address)
    );
    std::fs::write(&file, text).unwrap();
    let connecting = node(&url(&file), "node").observer().connect_timeout(Duration::from_secs(4)).connect();
    (testbed::run(connecting).unwrap_err(), requests.try_iter().collect())
}

fn the_404_of_a_proxy_is_no_empty_store() {
    let (error, _) = connect_to_mock("server: 'http://ADDRESS'", "HTTP/1.0 404 Not Found\r\n\r\nno route");
    assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains("no route"), "{error}");
}

fn requests_have_a_user_agent_and_obey_retry_after() {
    let answer = "HTTP/1.0 429 Too Many Requests\r\nRetry-After: 1\r\n\r\nplease try again later";
    let (error, requests) = connect_to_mock("server: 'http://ADDRESS'", answer);
    assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains("429"), "{error}");
    assert!(requests.len() > 1 && requests[0].1.contains("user-agent: ha-toolkit/"), "{requests:?}");
    assert!(requests.windows(2).all(|pair| pair[1].0 >= pair[0].0 + Duration::from_secs(1)), "{requests:?}");
}

fn a_proxy_gets_its_password() {
    let cluster = "server: 'https://127.0.0.1:1', insecure-skip-tls-verify: true, proxy-url: 'http://u:trustno1@ADDRESS'";
    let (error, requests) = connect_to_mock(cluster, "HTTP/1.1 403 Forbidden\r\n\r\n");
    let head = &requests[0].1;
    assert!(head.starts_with("CONNECT 127.0.0.1:1 ") && head.contains("Basic dTp0cnVzdG5vMQ=="), "{head}");
    assert!(!format!("{error:#?}").contains("trustno1"), "{error:#?}");
}

fn no_proxy_takes_the_forms_that_kubectl_takes() {
    for (server, exempt, expected) in [
        ("https://api.corp.example:6443", "", false),
        ("https://api.corp.example:6443", "other.example, .corp.example", true),
        ("https://api.corp.example:6443", "*.corp.example", true),
        ("https://api.corp.example:6443", "API.corp.example:6443", true),
        ("https://api.corp.example:6443", "api.corp.example:443", false),
        ("https://api.notcorp.example", "corp.example", false),
        ("https://192.0.2.7:6443", "192.0.2.0/24", true),
        ("https://192.0.2.7:6443", "198.51.100.0/24", false),
        ("https://192.0.2.7:6443", "*", true),
        ("https://[2001:db8::1]:6443", "[2001:db8::1]:6443", true),
        ("https://127.0.0.1:6443", "", true),
    ] {
        assert_eq!(is_direct(&server.parse().unwrap(), exempt), expected, "{server} with {exempt:?}");
    }
}
