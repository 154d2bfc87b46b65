//! The plugins of a login, which servers learn the password, and what a refused login leaves behind.

use std::process::Command;
use std::time::Duration;

use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Authority, Certificate, Folder, Proxy, Test, need};
use ha_core::spi::WatchTarget;
use ha_core::{Error, ErrorKind};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, UnixListener};

use crate::site::{open, start, things, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("logins":
    an_impostor_gets_nothing_but_a_scramble,
    a_stock_server_needs_an_option_only_for_caching_sha2_password,
    a_pinned_certificate_admits_only_its_server,
    an_account_with_ed25519_logs_in,
    a_nonce_that_ends_with_a_zero_is_signed_whole,
    parsec_is_answered_unless_it_costs_too_much,
    a_verified_server_can_ask_for_the_password_itself,
    a_certificate_of_version_1_encrypts_and_can_be_pinned,
    no_login_and_no_connection_is_broken_off,
);

const GREETING: &[u8] = b"\x0a8.4.0\0\x01\0\0\0aaaaaaaa\0\x0f\xa2\x2d\x02\0\x2f\0\x15\0\0\0\0\0\0\0\0\0\0\
                          bbbbbbbbbbbb\0caching_sha2_password\0";

fn switch(plugin: &str, nonce: &[u8]) -> Vec<u8> {
    [&[0xfe], plugin.as_bytes(), &[0], nonce].concat()
}

/// Greets, sends the `requests`, and then denies the login. Returns the answer to the last request.
async fn ask(mut stream: impl AsyncRead + AsyncWrite + Unpin, requests: &[&[u8]]) -> Vec<u8> {
    let mut answers = Vec::new();
    for (at, packet) in
        [&[GREETING], requests, &[b"\xff\x15\x04#28000denied"]].concat().into_iter().enumerate()
    {
        let length = packet.len().to_le_bytes();
        drop(stream.write_all(&[&length[..3], &[u8::try_from(at * 2).unwrap()], packet].concat()).await);
        let length = stream.read_u32_le().await.unwrap_or(0) & 0xff_ffff;
        answers.push(vec![0; length as usize]);
        drop(stream.read_exact(&mut answers[at]).await);
    }
    answers.swap_remove(requests.len())
}

/// Returns the error of a login at a server that sends these `requests`, and the last answer.
async fn log_in(options: &str, requests: &[&[u8]]) -> (Error, Vec<u8>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("mysql://app:trustno1@{}/app{options}", listener.local_addr().unwrap());
    let (opened, answer) =
        tokio::join!(open(&url), async { ask(listener.accept().await.unwrap().0, requests).await });
    let error = opened.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
    (error, answer)
}

fn an_impostor_gets_nothing_but_a_scramble() {
    run(async {
        assert!(log_in("", &[&[1, 4]]).await.1.is_empty());
        for (options, plugin) in [
            ("", "caching_sha2_password"),
            ("", "mysql_clear_password"),
            ("?ssl_mode=preferred", "mysql_clear_password"),
            ("?ssl_mode=preferred", "sha256_password"),
            ("?ssl_mode=preferred", "dialog"),
        ] {
            let (error, answer) = log_in(options, &[&switch(plugin, &[b'n'; 21])]).await;
            assert!(answer.is_empty() && error.reason().contains(plugin), "{error}");
        }
        let (error, answer) = log_in("?ssl_mode=disabled", &[&[1, 4], b"\x01no key"]).await;
        assert!(answer.is_empty() && error.reason().contains("RSA key"), "{error}");
    });
}

fn an_account_with_ed25519_logs_in() {
    let server = need(Mysql::with_ed25519());
    server.sql("alter user app@'%' identified via ed25519 using password('trustno1')");
    run(async {
        open(&format!("mysql://app:trustno1@{}/app", server.address())).await.unwrap();
        open(&format!("mysql://app:trustno1@/app?unix_socket={}", server.socket().display())).await.unwrap();
        let wrong = open(&format!("mysql://app:wrong@{}/app", server.address())).await.unwrap_err();
        assert!(wrong.kind() == ErrorKind::Denied && wrong.reason().contains("1045"), "{wrong}");
        assert!(open(&server.url()).await.unwrap_err().reason().contains("needs a password"));
    });
}

fn a_nonce_that_ends_with_a_zero_is_signed_whole() {
    run(async {
        let (_, bare) = log_in("", &[&switch("client_ed25519", &[0; 32])]).await;
        let (_, terminated) = log_in("", &[&switch("client_ed25519", &[0; 33])]).await;
        assert!(bare.len() == 64 && bare == terminated);
    });
}

fn parsec_is_answered_unless_it_costs_too_much() {
    let salt = |cost: u8| [&[1, b'P', cost][..], &[b's'; 18]].concat();
    run(async {
        assert_eq!(log_in("", &[&switch("parsec", &[0; 32]), &salt(0)]).await.1.len(), 96);
        let (error, _) = log_in("", &[&switch("parsec", &[0; 32]), &salt(20)]).await;
        assert!(error.reason().contains("iterations"), "{error}");
    });
}

fn a_verified_server_can_ask_for_the_password_itself() {
    let folder = Folder::new("cleartext");
    let socket = folder.path().join("socket");
    // A token of RDS is this long.
    let token = "t".repeat(1_500);
    run(async {
        let listener = UnixListener::bind(&socket).unwrap();
        let url = format!("mysql://app:{token}@/app?unix_socket={}", socket.display());
        let server =
            async { ask(listener.accept().await.unwrap().0, &[&switch("mysql_clear_password", &[])]).await };
        assert_eq!(tokio::join!(open(&url), server).1, [token.as_bytes(), &[0]].concat());
    });
}

fn a_certificate_of_version_1_encrypts_and_can_be_pinned() {
    let authority = need(Authority::new());
    let identity = need(authority.certify_in_version_1("server"));
    for version in ["TLSv1.2", "TLSv1.3"] {
        let server = with_tls(&identity, &[&format!("tls_version={version}"), "require_secure_transport=1"]);
        run(async {
            open(&server.url()).await.unwrap();
            open(&format!("{}?ssl_fingerprint={}", server.url(), fingerprint(&identity))).await.unwrap();
            let error = open(&format!("{}?ssl_ca={}", server.url(), authority.certificate().display())).await;
            assert!(error.as_ref().unwrap_err().reason().contains("version 1"), "{error:?}");
        });
    }
}

/// A server blocks a host after `max_connect_errors` broken logins. Only MariaDB counts denied ones apart.
fn no_login_and_no_connection_is_broken_off() {
    let [own, other] = [(); 2].map(|()| need(Authority::new()));
    let identity = own.certify("server", "DNS:db.test");
    let files = [("cert", &identity.certificate), ("key", &identity.key)];
    let files = files.map(|(kind, path)| format!("ssl_{kind}={}", path.display()));
    let [plain, encrypted] =
        [&[][..], &[&*files[0], &files[1]]].map(|it| need(Mysql::start(Flavor::Mariadb, it)));
    let slow = Proxy::start(plain.address());
    slow.delay(Duration::from_millis(200), Duration::ZERO);
    run(async {
        for refused in [
            format!("{}?ssl_mode=required", plain.url()),
            format!("mysql://app:wrong@{}/app", plain.address()),
            format!("{}?ssl_ca={}", encrypted.url(), other.certificate().display()),
            format!("{}?ssl_fingerprint={}", encrypted.url(), "00".repeat(32)),
        ] {
            assert_eq!(open(&refused).await.unwrap_err().kind(), ErrorKind::Denied);
        }
        // The search does not wait for the second way to the server.
        let both = format!("mysql://app@{},{}/app?connect_timeout=150ms", slow.address(), plain.address());
        let by_socket = format!("mysql://app@/app?unix_socket={}", plain.socket().display());
        for (server, url) in [(&plain, both), (&plain, by_socket), (&encrypted, encrypted.url())] {
            let session = open(&url).await.unwrap();
            let mut watch = session.watch(WatchTarget::Collection(things()));
            watch.next().await.unwrap();
            until(server, "count(*) > 0 from information_schema.processlist where info like 'do sleep%'")
                .await;
            session.close().await.unwrap();
            until(server, "count(*) = 0 from information_schema.processlist where user <> 'root'").await;
            let count = |name| {
                server
                    .sql(&format!("show global status like '{name}'"))
                    .split('\t')
                    .next_back()
                    .unwrap()
                    .to_owned()
            };
            assert_eq!([count("aborted_connects"), count("aborted_clients")], ["2", "0"], "{url}");
            assert_eq!(count("access_denied_errors"), "2");
        }
    });
}

fn with_tls(identity: &Certificate, settings: &[&str]) -> Mysql {
    let files = [
        format!("ssl_cert={}", identity.certificate.display()),
        format!("ssl_key={}", identity.key.display()),
    ];
    start(&[&[&*files[0], &files[1]], settings].concat())
}

fn fingerprint(identity: &Certificate) -> String {
    let mut openssl = Command::new("openssl");
    let printed =
        openssl.args(["x509", "-noout", "-fingerprint", "-sha256", "-in"]).arg(&identity.certificate);
    String::from_utf8(printed.output().unwrap().stdout).unwrap().trim().split_once('=').unwrap().1.to_owned()
}

fn a_stock_server_needs_an_option_only_for_caching_sha2_password() {
    let server = start(&[]);
    server.sql("alter user app@'%' identified by 'trustno1'");
    let url = format!("mysql://app:trustno1@{}/app", server.address());
    run(async {
        if Flavor::under_test() == Flavor::Mariadb {
            return drop(open(&url).await.unwrap());
        }
        let error = open(&url).await.unwrap_err();
        let pin = error.reason().split(' ').find(|word| word.starts_with("ssl_fingerprint=")).unwrap();
        let socket = format!("unix_socket={}", server.socket().display());
        for option in [pin, "ssl_mode=preferred", "ssl_mode=disabled", &socket] {
            server.sql("flush privileges");
            open(&format!("{url}?{option}")).await.unwrap();
        }
        // The server would now accept a scramble, but not after its next restart.
        assert!(open(&url).await.unwrap_err().reason().contains(pin));
    });
}

fn a_pinned_certificate_admits_only_its_server() {
    let authority = need(Authority::new());
    let [own, other] = ["server", "other"].map(|name| authority.certify(name, "DNS:db.test"));
    let server = with_tls(&own, &[]);
    let [own, other] = [own, other].map(|identity| fingerprint(&identity));
    run(async {
        let url = format!("{}?ssl_fingerprint={other}", server.url());
        let error = open(&url).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Denied && error.reason().contains("does not list"), "{error}");
        open(&format!("{url},{own}")).await.unwrap();
    });
}
