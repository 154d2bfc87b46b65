//! Users, passwords, permissions.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use ha_backend_zk::raw::{self, Client};
use ha_backend_zk::{ZkBackend, ZkConfig, ZkTls};
use ha_conformance::InTime;
use ha_conformance::kinds::key;
use ha_conformance::servers::zookeeper::{Member, ZooKeeper, ZooKeeperBuilder};
use ha_conformance::servers::{Authority, Folder, Program, need};
use ha_conformance::verbs::{Verbs, refused};
use ha_core::spi::{Naming, Session, Txn};
use ha_core::steer::Answer;
use ha_core::{Coordinator, Effect, Error, ErrorKind};

use super::Test;
use super::site;

pub(crate) const TESTS: &[Test] = &[
    ("security::what_a_user_made_is_denied_to_everybody_else", digest),
    ("security::a_namespace_that_is_still_open_after_a_login_was_added_is_refused", still_open),
    ("security::a_collection_whose_permissions_were_taken_away_is_denied_and_the_session_goes_on", revoked),
    ("security::an_observer_that_may_only_read_sees_everything_and_is_denied_wishes", reader),
    ("security::a_server_that_insists_on_a_login_denies_those_without", enforced),
    ("security::a_server_that_insists_on_sasl_ends_the_session_of_a_dead_process", insisted_on_sasl),
    ("security::servers_that_ask_for_certificates_get_them", certificates),
    ("security::a_session_follows_a_new_authority_and_servers_tell_their_release_over_tls", new_authority),
    ("security::a_server_in_fips_mode_is_named_if_it_refuses_sasl", fips),
    ("security::the_digest_rotates_as_the_manual_says", rotated_digest),
    ("security::users_of_sasl_log_in_and_wrong_passwords_are_denied", sasl),
];

fn start(builder: ZooKeeperBuilder) -> ZooKeeper {
    builder.start().unwrap_or_else(|missing| panic!("{missing}"))
}

/// The URL of all servers. `login` precedes the hosts, and `options` follow the path.
fn url(zookeeper: &ZooKeeper, login: &str, options: &str) -> String {
    format!("zk://{login}{}/faults{options}", zookeeper.addresses().join(","))
}

async fn connect(url: &str) -> Result<Coordinator, Error> {
    let builder = Coordinator::builder(site::connect(url)).namespace(site::NAMESPACE).node("node");
    builder.ttl(site::TTL).connect().await
}

/// Connects, works, and leaves.
async fn works(url: &str) {
    let node = connect(url).await.unwrap();
    node.mutex("m").unwrap().acquire().await.unwrap().release().await.unwrap();
    node.shutdown(Duration::from_secs(10)).await.unwrap();
}

/// Expects a denial whose message does not show the password.
async fn is_denied(url: &str) -> String {
    let error = refused(connect(url).await.map(drop), ErrorKind::Denied);
    assert!(!error.to_string().contains("secret"), "{error}");
    error.to_string()
}

fn digest() {
    let zookeeper = start(ZooKeeper::builder());
    site::runtime().block_on(async {
        works(&url(&zookeeper, "app:secret@", "")).await;
        is_denied(&url(&zookeeper, "app:secret-of-another@", "")).await;
        is_denied(&url(&zookeeper, "other:secret@", "")).await;
        is_denied(&url(&zookeeper, "", "")).await;
        works(&url(&zookeeper, "app:secret@", "")).await;
    });
}

fn revoked() {
    let zookeeper = site::ensemble();
    site::runtime().block_on(async {
        let session = site::session(&*site::connect(&url(&zookeeper, "", "")), "node").await;
        let before = session.own(&key("before"), "").await;
        // An operator takes the right to create nodes away, and later gives it back.
        let operator = Client::connect(&zookeeper.addresses(), site::LONG).await.unwrap();
        let path = format!("/faults/{}/e/c", site::NAMESPACE);
        let give = async |rights| operator.permit(&path, rights).await.unwrap();
        give(raw::READ | raw::ADMINISTER).await;
        let create = || Txn::new().create_owned(key("denied"), "", Naming::Reusable);
        let denied = refused(session.commit(create()).await, ErrorKind::Denied);
        assert_eq!(denied.effect(), Effect::NotApplied);
        // Nothing of it was done, and the session is as it was.
        session.renew().await.unwrap();
        assert_eq!(session.read(&key("before")).await.unwrap().stamp(), &before);
        assert_eq!(session.read(&key("denied")).await, None);
        give(raw::ADMINISTER).await;
        refused(
            session.list(key("denied").collection(), ha_core::spi::Page::by_name(9)).await,
            ErrorKind::Denied,
        );
        give(raw::ALL).await;
        // The server of this session may hear of it after that of the operator.
        let hears = async {
            while session.commit(create()).await.is_err_and(|error| error.kind() == ErrorKind::Denied) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), hears).await.in_time();
        assert!(session.read(&key("denied")).await.is_some());
        session.close().await.unwrap();
    });
}

fn reader() {
    let zookeeper = start(ZooKeeper::builder());
    let url = url(&zookeeper, "", "");
    site::runtime().block_on(async {
        let node = connect(&url).await.unwrap();
        assert_eq!(node.steer().drain("node").await.unwrap(), Answer::Done);
        node.shutdown(Duration::from_secs(10)).await.unwrap();
        let operator = Client::connect(&zookeeper.addresses(), site::LONG).await.unwrap();
        let mut paths = vec!["/faults".to_owned()];
        while let Some(path) = paths.pop() {
            // The server removes empty containers at any time.
            if operator.permit(&path, raw::READ).await.is_ok() {
                let children = operator.children(&path).await.unwrap_or_default();
                paths.extend(children.iter().map(|child| format!("{path}/{child}")));
            }
        }

        let guest = Coordinator::builder(site::connect(&url)).namespace(site::NAMESPACE).observer();
        let guest = guest.connect().await.unwrap();
        refused(guest.steer().undrain("node").await, ErrorKind::Denied);
        assert!(guest.inspect().node("node").await.unwrap().found.unwrap().drained);
    });
}

fn enforced() {
    let builder = ZooKeeper::builder().java("-Dzookeeper.enforce.auth.enabled=true");
    let zookeeper = start(builder.java("-Dzookeeper.enforce.auth.schemes=digest"));
    let known = url(&zookeeper, "app:secret@", "");
    let dead = left_behind(&known);
    site::runtime().block_on(async {
        is_denied(&url(&zookeeper, "", "")).await;
        works(&known).await;
        let heir = site::session(&*site::connect(&known), "heir").await;
        heir.end(dead.id()).await.unwrap();
        assert_eq!(heir.read(&key("left")).await, None);
        heir.close().await.unwrap();
    });
}

/// A session that owns an entry, and whose process is gone as far as the servers can tell.
fn left_behind(url: &str) -> Arc<dyn Session> {
    let process = site::runtime();
    let session = process.block_on(async {
        let session = site::session(&*site::connect(url), "dead").await;
        session.own(&key("left"), "").await;
        session
    });
    drop(process);
    session
}

fn certificates() {
    let authority = need(Authority::new());
    let ca = authority.certificate();
    // Its place is known before it is there.
    let identity = ca.with_file_name("server.both.pem");
    let builder = ZooKeeper::builder().members(3).tls(&identity, &ca);
    let zookeeper = builder.prepare().unwrap_or_else(|missing| panic!("{missing}"));
    let secure: Vec<_> = zookeeper.members().iter().map(Member::secure_address).collect();
    let names: Vec<String> = secure.iter().map(|address| format!("IP:{}", address.ip())).collect();
    assert_eq!(authority.certify("server", &names.join(",")).in_one_file(), identity);
    let app = authority.certify("app", "DNS:app");
    zookeeper.members().iter().for_each(|member| member.launch());
    zookeeper.wait_until_ready();

    let hosts: Vec<String> = secure.iter().map(ToString::to_string).collect();
    let anonymous = format!("zks://{}/faults?ca={}", hosts.join(","), ca.display());
    let known = format!("{anonymous}&cert={}&key={}", app.certificate.display(), app.key.display());
    ends_a_dead_session(&format!("{known}&acl=creator"));
    let stranger = need(Authority::new());
    site::runtime().block_on(async {
        // A certificate is an identity, so its client can keep its nodes to itself.
        let node = connect(&format!("{known}&acl=creator")).await.unwrap();
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        zookeeper.member(zookeeper.leader()).kill();
        tokio::time::sleep(site::TTL).await;
        assert!(guard.is_valid(), "it was not renewed through the others");
        guard.release().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();

        is_refused(&anonymous, "a client without a certificate").await;
        is_refused(
            &known.replace(&ca.display().to_string(), &stranger.certificate().display().to_string()),
            "a server of another authority",
        )
        .await;
    });
}

/// Expects that the connection to `url` fails.
async fn is_refused(url: &str, who: &str) {
    let builder = Coordinator::builder(site::connect(url)).namespace(site::NAMESPACE).node("stranger");
    let connected = builder.connect_timeout(Duration::from_secs(5)).connect().await;
    assert!(connected.is_err(), "{who} was let in");
}

/// A server that knows a user of SASL, from a file in the folder.
pub(crate) fn with_sasl(folder: &Folder) -> ZooKeeperBuilder {
    let users = folder.path().join("jaas.conf");
    let module = "org.apache.zookeeper.server.auth.DigestLoginModule required user_app=\"secret\"";
    fs::write(&users, format!("Server {{ {module}; }};\n")).unwrap();
    ZooKeeper::builder()
        .java(format!("-Djava.security.auth.login.config={}", users.display()))
        .java("-Dzookeeper.fips-mode=false")
        .setting("authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
}

fn insisted_on_sasl() {
    let folder = Folder::new("sasl");
    let builder = with_sasl(&folder).java("-Dzookeeper.enforce.auth.enabled=true");
    let zookeeper = start(builder.java("-Dzookeeper.enforce.auth.schemes=sasl"));
    let known = url(&zookeeper, "app:secret@", "?auth=sasl");
    ends_a_dead_session(&known);
}

fn ends_a_dead_session(url: &str) {
    let dead = left_behind(url);
    site::runtime().block_on(async {
        let heir = site::session(&*site::connect(url), "heir").await;
        assert!(heir.read(&key("left")).await.is_some());
        heir.end(dead.id()).await.unwrap();
        assert_eq!(heir.read(&key("left")).await, None);
        heir.close().await.unwrap();
    });
}

fn sasl() {
    let folder = Folder::new("sasl");
    let zookeeper = start(with_sasl(&folder));
    site::runtime().block_on(async {
        works(&url(&zookeeper, "app:secret@", "?auth=sasl")).await;
        let said = is_denied(&url(&zookeeper, "app:secret-of-another@", "?auth=sasl")).await;
        assert!(said.contains("as \"app\" at 127."), "{said}");
        is_denied(&url(&zookeeper, "other:secret@", "?auth=sasl")).await;
        is_denied(&url(&zookeeper, "", "")).await;
        works(&url(&zookeeper, "app:secret@", "?auth=sasl")).await;
    });
}

fn new_authority() {
    let folder = Folder::new("tls");
    let [ca, identity, certificate, key] =
        ["ca.pem", "server.pem", "app.pem", "app.key"].map(|it| folder.path().join(it));
    let zookeeper = need(ZooKeeper::builder().tls(&identity, &ca).prepare());
    let (server, address) = (zookeeper.member(0), zookeeper.member(0).secure_address());
    let renew_all = || {
        let authority = need(Authority::new());
        let (own, app) = (
            authority.certify("server", &format!("IP:{}", address.ip())),
            authority.certify("app", "DNS:app"),
        );
        let new = [authority.certificate(), own.in_one_file(), app.certificate, app.key];
        new.iter()
            .zip([&ca, &identity, &certificate, &key])
            .for_each(|(from, to)| _ = fs::copy(from, to).unwrap());
    };
    renew_all();
    server.start();
    site::runtime().block_on(async {
        let config =
            ZkConfig::new([address.to_string()]).unwrap().tls(ZkTls::new(&ca).identity(&certificate, &key));
        let examined = ZkBackend::new(config.unwrap());
        let told = async { while examined.can_lose_data().await.is_none() {} };
        tokio::time::timeout(site::LONG, told).await.in_time();
        let [ca, certificate, key] = [&ca, &certificate, &key].map(|path| path.display());
        let backend = site::connect(&format!("zks://{address}/faults?ca={ca}&cert={certificate}&key={key}"));
        let session = site::session(&*backend, "node").await;
        renew_all();
        server.kill();
        server.start();
        // Only a server can confirm the end of a session.
        tokio::time::timeout(site::LONG, async { while session.close().await.is_err() {} }).await.in_time();
    });
}

fn fips() {
    let folder = Folder::new("sasl");
    let zookeeper = start(with_sasl(&folder).java("-Dzookeeper.fips-mode=true"));
    // A server before 3.9.6 accepts the right password, and refuses a wrong one in the same way.
    let is_old = zookeeper.member(0).ask("srvr").unwrap().contains("version: 3.8");
    let login = if is_old { "app:wrong@" } else { "app:secret@" };
    let refusal = site::runtime().block_on(is_denied(&url(&zookeeper, login, "?auth=sasl")));
    assert!(refusal.contains("fips-mode=false"), "{refusal}");
}

fn rotated_digest() {
    let (zookeeper, folder) = (site::servers(1), Folder::new("shell"));
    let url = |password| format!("zk://app:{password}@{}", zookeeper.addresses()[0]);
    site::runtime().block_on(works(&url("OLD")));
    let page = include_str!("../../../docs/stores/zookeeper.md");
    let script =
        page.split("```sh").find(|block| block.contains("addauth")).unwrap().split("```").next().unwrap();
    let program = need(Program::find("zookeeper"));
    let shell = format!("{program} org.apache.zookeeper.ZooKeeperMain -server {}", zookeeper.addresses()[0]);
    let output = Command::new("sh")
        .args(["-ec", &script.replace("zkCli.sh", &shell)])
        .current_dir(folder.path())
        .output();
    assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    site::runtime().block_on(works(&url("NEW")));
    site::runtime().block_on(is_denied(&url("OLD")));
}

fn still_open() {
    let zookeeper = start(ZooKeeper::builder());
    site::runtime().block_on(async {
        works(&url(&zookeeper, "", "")).await;
        let node = connect(&url(&zookeeper, "app:secret@", "")).await.unwrap();
        for error in [
            node.mutex("m").unwrap().acquire().await.unwrap_err(),
            node.work_set::<u8>("items").unwrap().add("a", &1).await.unwrap_err(),
        ] {
            assert!(
                error.reason().contains("setAcl -R /faults/") && error.reason().contains("acl=open"),
                "{error}"
            );
        }
        let problems = node.inspect().problems().await.unwrap().found.problems;
        assert_eq!(Vec::from_iter(problems.iter().map(|it| it.cause)), [ha_core::inspect::Cause::Exposed]);
        node.shutdown(Duration::from_secs(10)).await.unwrap();
        works(&url(&zookeeper, "app:secret@", "?acl=open")).await;
    });
}
