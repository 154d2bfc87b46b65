//! The ways to a server that a user has: with the least rights, through a socket, and with
//! certificates.

use std::sync::Arc;
use std::time::Duration;

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::InTime;
use ha_conformance::servers::redis::{Member, Redis};
use ha_conformance::servers::{Authority, Folder, Test, need, testbed};
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Backend as _, Collection, Name, Page, SessionRequest, Txn};
use ha_core::work_set::Item;
use ha_core::{Coordinator, Error, ErrorKind, StoreUrl};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("access", testbed::run:
    the_rights_that_the_manual_names_are_enough_and_a_wrong_password_is_a_clear_error,
    a_right_that_is_missing_is_named_at_once_and_one_that_is_taken_away_hides_no_commit,
    the_same_rights_are_enough_in_a_cluster,
    a_server_is_reached_through_a_socket_of_its_machine,
    a_server_that_wants_a_certificate_is_reached_with_one,
);

const LONG: Duration = Duration::from_secs(30);

async fn node(url: &str, name: &str) -> Result<Coordinator, Error> {
    let backend = RedisBackend::new(RedisConfig::from_url(&StoreUrl::parse(url)?)?);
    Coordinator::builder(Arc::new(backend)).node(name).connect().await
}

/// Two processes do what services do, so that every script and command is used.
async fn serve(url: &str) {
    let (first, second) = (node(url, "first").await.unwrap(), node(url, "second").await.unwrap());
    let held = first.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
    let mutex = second.mutex("m").unwrap();
    let waiting = tokio::spawn(async move { mutex.acquire_timeout(LONG).await });
    let work = first.work_set::<u32>("w").unwrap();
    work.add_all((0..3).map(|at| Item::new(at.to_string(), at))).await.unwrap();
    for claim in second.work_set::<u32>("w").unwrap().claim(3).await.unwrap() {
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    held.release().await.unwrap();
    waiting.await.unwrap().unwrap().release().await.unwrap();
    for node in [first, second] {
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    }
}

/// Makes the user of this name as the manual tells an administrator to.
pub(crate) fn make_user(name: &str, servers: &[Member]) {
    let (_, permissions) =
        include_str!("../../../docs/stores/redis.md").split_once("## Permissions").unwrap();
    let (commands, _) = permissions.split_once("```text").unwrap().1.split_once("```").unwrap();
    let mut users = commands.split("ACL SETUSER").map(|user| user.split_whitespace().collect::<Vec<_>>());
    let user = users.find(|user| user.first() == Some(&name)).unwrap();
    servers.iter().for_each(|server| drop(server.tell(&[&["ACL", "SETUSER"], &user[..]].concat())));
}

async fn the_rights_that_the_manual_names_are_enough_and_a_wrong_password_is_a_clear_error() {
    let redis = need(Redis::builder().replicas(1).sentinels(1).start());
    make_user("app", redis.servers());
    make_user("watch", redis.sentinels());
    let url = |password: &str, watching: &str| {
        format!(
            "redis+sentinel://app:{password}@{}/{}?first_use=grant&sentinel_user=watch&sentinel_password={watching}",
            redis.sentinel_addresses().join(","),
            Redis::MASTER
        )
    };
    serve(&url("password", "password")).await;
    for wrong in [url("guessed", "password"), url("password", "guessed")] {
        let error = node(&wrong, "stranger").await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
        assert!(!error.to_string().contains("guessed"), "{error}");
    }
}

async fn a_right_that_is_missing_is_named_at_once_and_one_that_is_taken_away_hides_no_commit() {
    let redis = need(Redis::builder().start());
    make_user("app", redis.servers());
    let server = redis.server(0);
    let url = format!("redis://app:password@{}?first_use=grant", server.address());
    server.tell(&["ACL", "SETUSER", "app", "-xtrim"]);
    let error = node(&url, "node").await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
    assert!(error.to_string().contains("xtrim"), "{error}");

    server.tell(&["ACL", "SETUSER", "app", "+xtrim"]);
    let backend = RedisBackend::new(RedisConfig::from_url(&StoreUrl::parse(&url).unwrap()).unwrap());
    let name = |text: &str| Name::parse(text).unwrap();
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request = SessionRequest::observer(name("rights"), name("node"), runtime).with_ttl(LONG);
    let session = backend.open_session(request).await.unwrap();
    // A script reads back after it has done everything else.
    server.tell(&["ACL", "SETUSER", "app", "-zrevrangebylex"]);
    let collection = Collection::parse(&["c"]).unwrap();
    let txn = Txn::new().create(collection.key(name("a")), "").read_back(collection.clone(), Page::newest(1));
    let mut commit = session.commit(txn);
    while session.doubts() == 0 {
        let early = tokio::time::timeout(Duration::from_millis(20), &mut commit).await;
        assert!(early.is_err(), "the script was refused in the middle: {early:?}");
    }
    server.tell(&["ACL", "SETUSER", "app", "+zrevrangebylex"]);
    assert!(commit.await.unwrap().is_committed());
    let listing = session.list(&collection, Page::by_name(1_000)).await.unwrap();
    assert_eq!(listing.entries().len(), 1);
}

async fn the_same_rights_are_enough_in_a_cluster() {
    let cluster = need(Redis::builder().start_cluster(1));
    make_user("app", cluster.servers());
    serve(&format!("redis+cluster://app:password@{}?first_use=grant", cluster.server(0).address())).await;
}

async fn a_server_is_reached_through_a_socket_of_its_machine() {
    let folder = Folder::new("socket");
    let socket = folder.path().join("redis.sock").display().to_string();
    let _redis = need(Redis::builder().setting(format!("unixsocket {socket}")).start());
    serve(&format!("redis+unix://{socket}?first_use=grant")).await;
}

async fn a_server_that_wants_a_certificate_is_reached_with_one() {
    let authority = need(Authority::new());
    let (server, client) =
        (authority.certify("server", "DNS:redis"), authority.certify("client", "DNS:client"));
    let ca = authority.certificate().display().to_string();
    let settings = [
        "tls-port 6380".to_owned(),
        "tls-auth-clients yes".to_owned(),
        format!("tls-ca-cert-file {ca}"),
        format!("tls-cert-file {}", server.certificate.display()),
        format!("tls-key-file {}", server.key.display()),
    ];
    let builder = settings.into_iter().fold(Redis::builder(), |builder, line| builder.setting(line));
    let redis = need(builder.start());
    let url =
        format!("rediss://{}:6380?first_use=grant&ca={ca}&domain=redis", redis.server(0).address().ip());
    let (certificate, key) = (client.certificate.display(), client.key.display());
    let known = format!("{url}&cert={certificate}&key={key}");
    serve(&known).await;
    assert_eq!(node(&url, "stranger").await.unwrap_err().kind(), ErrorKind::Unavailable);

    // Both are given certificates of another authority, in the same files, while a session lives.
    let holder = node(&known, "holder").await.unwrap();
    let held = holder.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
    let renewed = Authority::new().unwrap();
    drop((renewed.certify("server", "DNS:redis"), renewed.certify("client", "DNS:client")));
    for file in ["ca.pem", "server.pem", "server.key", "client.pem", "client.key"] {
        let [from, to] = [&renewed, &authority].map(|one| one.certificate().with_file_name(file));
        std::fs::copy(from, to).unwrap();
    }
    // The server reads them when it is told one of them.
    redis.server(0).tell(&["CONFIG", "SET", "tls-ca-cert-file", &ca]);
    redis.server(0).tell(&["CLIENT", "KILL", "TYPE", "normal"]);
    holder.mutex("n").unwrap().acquire_timeout(LONG).await.in_time().release().await.unwrap();
    assert!(held.is_valid(), "it needed another session for that");
}
