//! A service that reaches all kinds of servers over TLS, and also uses rustls with `ring`.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use ha::Coordinator;
use ha_conformance::InTime;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Authority, Test, need, run_trials, testbed, trials};

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("tls", testbed::run:
        one_process_reaches_all_kinds_of_servers_over_tls_beside_ring,
        a_server_without_tls_is_named_as_the_likely_cause,
        each_way_to_refuse_a_handshake_gets_that_hint,
    );
    run_trials(2, trials(&[], &[tests]))
}

const LONG: Duration = Duration::from_secs(30);

async fn connect(url: String, ca: &Path) -> Coordinator {
    ha::builder().node("node").connect(&format!("{url}ca={}", ca.display())).await.unwrap()
}

async fn one_process_reaches_all_kinds_of_servers_over_tls_beside_ring() {
    let by_default = std::panic::catch_unwind(rustls::ClientConfig::builder);
    assert!(by_default.is_err(), "rustls chooses a provider by itself, so this build has only one");
    let authority = need(Authority::new());
    let ca = authority.certificate();
    let file = |name: &str| ca.with_file_name(name).display().to_string();

    let etcd = Etcd::builder().tls().argument(format!("--cert-file={}", file("etcd.pem")));
    let etcd = need(etcd.argument(format!("--key-file={}", file("etcd.key"))).prepare());
    let etcd_at = etcd.member(0).client_address();
    drop(authority.certify("etcd", &format!("IP:{}", etcd_at.ip())));
    etcd.member(0).launch();

    let identity = ca.with_file_name("zookeeper.both.pem");
    let zookeeper = need(ZooKeeper::builder().tls(&identity, &ca).prepare());
    let zookeeper_at = zookeeper.member(0).secure_address();
    let app = authority.certify("app", "DNS:app");
    assert_eq!(authority.certify("zookeeper", &format!("IP:{}", zookeeper_at.ip())).in_one_file(), identity);
    zookeeper.member(0).launch();

    drop(authority.certify("redis", "DNS:redis"));
    let settings = [
        "tls-port 6380".to_owned(),
        "tls-auth-clients no".to_owned(),
        format!("tls-ca-cert-file {}", ca.display()),
        format!("tls-cert-file {}", file("redis.pem")),
        format!("tls-key-file {}", file("redis.key")),
    ];
    let redis = settings.into_iter().fold(Redis::builder(), |builder, line| builder.setting(line));
    let redis = need(redis.start());
    let redis_at = redis.server(0).address().ip();
    etcd.wait_until_ready();
    zookeeper.wait_until_ready();

    let known = format!("cert={}&key={}", app.certificate.display(), app.key.display());
    let nodes = [
        connect(format!("etcds://{etcd_at}?"), &ca).await,
        connect(format!("zks://{zookeeper_at}?{known}&"), &ca).await,
        connect(format!("rediss://{redis_at}:6380?first_use=grant&domain=redis&"), &ca).await,
    ];
    rustls::crypto::ring::default_provider().install_default().expect("the default is left to the service");
    let mut held = Vec::new();
    for node in &nodes {
        held.push(node.mutex("m").unwrap().acquire_timeout(LONG).await.in_time());
    }
    for guard in held {
        guard.release().await.unwrap();
    }
    for node in nodes {
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    }
}

async fn a_server_without_tls_is_named_as_the_likely_cause() {
    let authority = need(Authority::new());
    let etcd = need(Etcd::builder().start());
    let url = format!("etcds://{}?ca={}", etcd.member(0).client_address(), authority.certificate().display());
    let error = ha::builder().connect_timeout(Duration::from_secs(3)).connect(&url).await.unwrap_err();
    assert_eq!(error.to_string().matches("does it speak TLS on this port?").count(), 1, "{error}");
}

/// Whether etcd closes or resets the connection is a matter of timing, so this server stands in.
async fn each_way_to_refuse_a_handshake_gets_that_hint() {
    let (authority, mut without_hint) = (need(Authority::new()), Vec::new());
    // Closing a socket with unread bytes resets the connection.
    for (bytes_to_read, answer) in [(65536, ""), (1, ""), (65536, "HTTP/1.1 400 Bad Request\r\n\r\n")] {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url =
            format!("etcds://{}?ca={}", listener.local_addr().unwrap(), authority.certificate().display());
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                drop(stream.read(&mut vec![0; bytes_to_read]));
                drop(stream.write_all(answer.as_bytes()));
            }
        });
        let error = ha::builder().connect_timeout(Duration::from_secs(3)).connect(&url).await.unwrap_err();
        if !error.to_string().contains("does it speak TLS on this port?") {
            without_hint.push(error.to_string());
        }
    }
    assert!(without_hint.is_empty(), "{without_hint:#?}");
}
