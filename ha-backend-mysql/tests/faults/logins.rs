//! Which servers learn the password.

use std::process::Command;

use ha_conformance::servers::mysql::Flavor;
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Authority, Test, need};
use ha_core::ErrorKind;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::site::{open, start};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("logins":
    an_impostor_gets_nothing_but_a_scramble,
    a_stock_server_needs_an_option_only_for_caching_sha2_password,
    a_pinned_certificate_admits_only_its_server,
);

async fn send(stream: &mut TcpStream, number: u8, packet: &[u8]) {
    let length = packet.len().to_le_bytes();
    drop(stream.write_all(&[&length[..3], &[number], packet].concat()).await);
}

async fn receive(stream: &mut TcpStream) -> Vec<u8> {
    let length = stream.read_u32_le().await.unwrap_or(0) & 0xff_ffff;
    let mut packet = vec![0; length as usize];
    drop(stream.read_exact(&mut packet).await);
    packet
}

fn an_impostor_gets_nothing_but_a_scramble() {
    let switch = |plugin: &str| [&[0xfe], plugin.as_bytes(), b"\0aaaaaaaabbbbbbbbbbbb\0"].concat();
    let greeting = [
        &b"\x0a8.4.0\0\x01\0\0\0aaaaaaaa\0\x0f\xa2\x2d\x02\0\x2f\0\x15"[..],
        &[0; 10],
        b"bbbbbbbbbbbb\0caching_sha2_password\0",
    ];
    run(async {
        for request in [
            vec![1, 4],
            switch("caching_sha2_password"),
            switch("mysql_clear_password"),
            switch("client_ed25519"),
        ] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("mysql://app:trustno1@{}/app", listener.local_addr().unwrap());
            let impostor = async {
                let (mut stream, _) = listener.accept().await.unwrap();
                send(&mut stream, 0, &greeting.concat()).await;
                receive(&mut stream).await;
                send(&mut stream, 2, &request).await;
                receive(&mut stream).await
            };
            let (opened, heard) = tokio::join!(open(&url), impostor);
            assert_eq!(opened.unwrap_err().kind(), ErrorKind::Denied);
            assert!(heard.is_empty(), "{request:?}");
        }
    });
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
    let server = start(&[
        &format!("ssl_cert={}", own.certificate.display()),
        &format!("ssl_key={}", own.key.display()),
    ]);
    let [own, other] = [own, other].map(|identity| {
        let mut openssl = Command::new("openssl");
        let printed =
            openssl.args(["x509", "-noout", "-fingerprint", "-sha256", "-in"]).arg(identity.certificate);
        String::from_utf8(printed.output().unwrap().stdout)
            .unwrap()
            .trim()
            .split_once('=')
            .unwrap()
            .1
            .to_owned()
    });
    run(async {
        let url = format!("{}?ssl_fingerprint={other}", server.url());
        let error = open(&url).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Denied && error.reason().contains("does not list"), "{error}");
        open(&format!("{url},{own}")).await.unwrap();
    });
}
