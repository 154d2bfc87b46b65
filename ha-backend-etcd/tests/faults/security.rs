//! Users, passwords and tokens that run out; certificates.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ha_conformance::kinds::{collection, key};
use ha_conformance::mirror::Mirror;
use ha_conformance::servers::etcd::{Etcd, Member};
use ha_conformance::servers::{Authority, Call, Fate, Gateway, need};
use ha_conformance::verbs::{Verbs, refused};
use ha_conformance::{InTime, timed_out};
use ha_core::lock::MutexGuard;
use ha_core::spi::WatchTarget;
use ha_core::{Coordinator, ErrorKind};
use tokio::task::JoinSet;

use super::Test;
use super::operator::{Operator, protect};
use super::site;

pub(crate) const TESTS: &[Test] = &[
    ("security::tokens_that_run_out_every_two_seconds_are_not_noticed", short_tokens),
    (
        "security::a_user_that_loses_its_rights_loses_what_it_holds_in_time_and_goes_on_once_it_has_them",
        || lost_rights(&site::cluster()),
    ),
    ("security::a_process_with_an_old_password_loses_what_it_holds_in_time", old_password),
    ("security::authentication_is_turned_on_and_off_under_a_running_service", turned_on_and_off),
    ("security::logins_that_take_long_are_waited_for_and_not_repeated", slow_logins),
    ("security::an_observer_that_may_only_read_is_denied_nothing_but_wishes", reader),
    ("security::members_that_ask_for_certificates_get_them", certificates),
];

fn short_tokens() {
    let etcd = site::start(Etcd::builder().members(3).argument("--auth-token-ttl=2"));
    site::runtime().block_on(async {
        protect(&etcd);
        let url = |user: &str| site::url(&etcd).replace("etcd://", &format!("etcd://{user}@"));
        let wrong = Coordinator::builder(site::connect(&url("app:wrong"))).node("wrong").connect().await;
        refused(wrong.map(drop), ErrorKind::Denied);
        let elsewhere = format!("{}?prefix=/elsewhere", url("app:secret-of-app"));
        let elsewhere = Coordinator::builder(site::connect(&elsewhere)).node("elsewhere").connect().await;
        refused(elsewhere.map(drop), ErrorKind::Denied);

        let session = site::session(&*site::connect(&url("app:secret-of-app")), "node").await;
        let mut watch = Mirror::open(&*session, WatchTarget::Collection(collection())).await;
        for round in 0..3 {
            // Long enough for the token to run out in between, though renewals of the coordinator's
            // kind would keep it alive.
            tokio::time::sleep(Duration::from_secs(3)).await;
            let name = format!("entry-{round}");
            session.own(&key(&name), "").await;
            session.renew().await.unwrap();
            let shows = async {
                while !watch.entries().iter().any(|entry| entry.key().name().as_str() == name) {
                    assert!(watch.step().await, "the watch ended");
                }
            };
            tokio::time::timeout(site::LONG, shows)
                .await
                .unwrap_or_else(|_| timed_out("the watch does not show it"));
            // On the stream of the other one, which began with an older token.
            let entry = WatchTarget::Entry(key(&name));
            let another = tokio::time::timeout(site::LONG, Mirror::open(&*session, entry));
            assert_eq!(
                another.await.unwrap_or_else(|_| timed_out("another watch does not begin")).entries().len(),
                1
            );
        }
        session.close().await.unwrap();
    });
}

async fn node(etcd: &Etcd, user: &str, name: &str) -> Coordinator {
    let url = site::url(etcd).replace("etcd://", &format!("etcd://{user}@"));
    let builder = Coordinator::builder(site::connect(&url)).namespace(site::NAMESPACE).node(name);
    builder.ttl(site::TTL).connect().await.unwrap()
}

/// `app` holds a lock and root waits for it, when `take_away` happens. Root gets it, and not before
/// the other one has lost it.
async fn lose(etcd: &Etcd, take_away: impl Future<Output = ()>) -> (Coordinator, Coordinator, MutexGuard) {
    protect(etcd);
    let app = node(etcd, "app:secret-of-app", "app").await;
    let root = node(etcd, "root:secret-of-root", "root").await;
    let held = app.mutex("m").unwrap().acquire().await.unwrap();
    let waiting = root.mutex("m").unwrap();
    let waiting = waiting.acquire_timeout(site::LONG);
    let (next, ()) = tokio::join!(waiting, take_away);
    let next = next.expect("the lock is kept without rights");
    assert!(!held.is_valid(), "unsafe: both have it");
    assert!(next.is_valid() && held.token() < next.token());
    let again = app.mutex("m").unwrap().acquire_timeout(Duration::from_millis(100)).await;
    assert!(again.unwrap_err().to_string().contains("no session"), "it is not told why");
    (app, root, next)
}

pub(crate) fn lost_rights(etcd: &Etcd) {
    site::runtime().block_on(async {
        let take_away = async {
            Operator::root(etcd).does("role revoke-permission app --prefix=true /ha/");
        };
        let (app, other, held) = Box::pin(lose(etcd, take_away)).await;
        Operator::root(etcd).does("role grant-permission app --prefix=true readwrite /ha/");
        held.release().await.unwrap();
        let again = app.mutex("m").unwrap().acquire_timeout(site::LONG).await;
        again.in_time().release().await.unwrap();
        for node in [app, other] {
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

fn reader() {
    let etcd = site::start(Etcd::builder());
    protect(&etcd);
    let root = Operator::root(&etcd);
    root.does("user add guest:secret-of-guest");
    root.does("role add guest");
    root.does("role grant-permission guest --prefix=true read /ha/");
    root.does("user grant-role guest guest");
    site::runtime().block_on(async {
        let app = node(&etcd, "app:secret-of-app", "app").await;
        let _held = app.mutex("m").unwrap().acquire().await.unwrap();
        let url = site::url(&etcd).replace("etcd://", "etcd://guest:secret-of-guest@");
        let guest = Coordinator::builder(site::connect(&url)).namespace(site::NAMESPACE).observer();
        let guest = guest.connect().await.unwrap();
        refused(guest.steer().drain("app").await, ErrorKind::Denied);
        let seen = guest.inspect().node("app").await.unwrap().found.unwrap();
        assert_eq!((seen.drained, seen.holdings.len()), (false, 1));
    });
}

fn old_password() {
    // The tokens of a user end with its password, not when their time is over.
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let change = async { Operator::root(&etcd).changes_password("app", "new-secret") };
        let (_app, _other, held) = Box::pin(lose(&etcd, change)).await;
        held.release().await.unwrap();
        let again = node(&etcd, "app:new-secret", "again").await;
        let again = again.mutex("m").unwrap().acquire_timeout(site::LONG).await.in_time();
        again.release().await.unwrap();
    });
}

fn turned_on_and_off() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        // The user is in the URL before the cluster knows it.
        let node = node(&etcd, "app:secret-of-app", "app").await;
        let held = node.mutex("held").unwrap().acquire().await.unwrap();
        let works = async |when: &str| {
            tokio::time::sleep(site::TTL * 2).await;
            assert!(held.is_valid(), "{when}: what was held is lost");
            let other = node.mutex("other").unwrap().acquire_timeout(Duration::from_secs(5)).await;
            other.inspect_err(|error| eprintln!("{when}: {error}")).in_time().release().await.unwrap();
        };
        works("before").await;
        protect(&etcd);
        works("turned on").await;
        Operator::root(&etcd).does("auth disable");
        works("turned off").await;
        held.release().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}

fn slow_logins() {
    const SESSIONS: usize = 8;
    let etcd = site::cluster();
    site::runtime().block_on(async {
        protect(&etcd);
        let logins = Arc::new(AtomicUsize::new(0));
        let slow = |member: &Member| {
            let logins = Arc::clone(&logins);
            Gateway::start(member.client_address(), move |call: &Call<'_>| match call.path {
                "/etcdserverpb.Auth/Authenticate" => {
                    logins.fetch_add(1, Ordering::SeqCst);
                    // Longer than any other request may take.
                    Fate::Delay(Duration::from_millis(1_200))
                }
                // Current releases answer that only for root.
                "/etcdserverpb.Maintenance/Status" if call.has_token => {
                    Fate::Refuse(7, "etcdserver: permission denied")
                }
                "/etcdserverpb.Maintenance/Status" => Fate::Refuse(3, "etcdserver: user name is empty"),
                _ => Fate::Pass,
            })
        };
        let ways: Vec<Gateway> = etcd.members().iter().map(slow).collect();
        let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
        let backend = site::connect(&format!("etcd://app:secret-of-app@{}", hosts.join(",")));
        let mut opening = JoinSet::new();
        for at in 0..SESSIONS {
            let backend = Arc::clone(&backend);
            opening.spawn(async move { site::session(&*backend, &format!("node-{at}")).await });
        }
        for session in opening.join_all().await {
            session.renew().await.unwrap();
            session.close().await.unwrap();
        }
        // One at a time for all, and one more at each other member when that takes so long.
        let logins = logins.load(Ordering::SeqCst);
        assert!((1..SESSIONS).contains(&logins), "{logins} logins");
    });
}

fn certificates() {
    let authority = need(Authority::new());
    let ca = authority.certificate().display().to_string();
    // Their places are known before they are there.
    let folder = authority.certificate().with_file_name("server");
    let prepared = Etcd::builder()
        .members(3)
        .tls()
        .argument(format!("--cert-file={}.pem", folder.display()))
        .argument(format!("--key-file={}.key", folder.display()))
        .argument(format!("--trusted-ca-file={ca}"))
        .argument("--client-cert-auth")
        .prepare();
    let etcd = prepared.unwrap_or_else(|missing| panic!("{missing}"));
    let addresses: Vec<String> =
        etcd.members().iter().map(|member| format!("IP:{}", member.client_address().ip())).collect();
    drop(authority.certify("server", &addresses.join(",")));
    let app = authority.certify("app", "DNS:app");
    etcd.members().iter().for_each(|member| member.launch());
    etcd.wait_until_ready();

    let url = site::url(&etcd).replace("etcd://", "etcds://");
    let anonymous = format!("{url}?ca={ca}");
    let known = format!("{anonymous}&cert={}&key={}", app.certificate.display(), app.key.display());
    site::runtime().block_on(async {
        let node = Coordinator::builder(site::connect(&known)).namespace(site::NAMESPACE).node("node");
        let node = node.ttl(site::TTL).connect().await.unwrap();
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        etcd.member(etcd.leader()).kill();
        tokio::time::sleep(site::TTL).await;
        assert!(guard.is_valid(), "it was not renewed through the others");
        guard.release().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();

        let stranger = Coordinator::builder(site::connect(&anonymous)).node("stranger");
        let refused = stranger.connect_timeout(Duration::from_secs(5)).connect().await;
        assert!(refused.is_err(), "a client without a certificate was let in");

        let distrusting =
            Coordinator::builder(site::connect(&format!("{known}&domain=other.test"))).node("stranger");
        let refused = distrusting.connect_timeout(Duration::from_secs(2)).connect().await.unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::Denied, "{refused}");

        // All get certificates of another authority, in the same files, while a session lives.
        let node = Coordinator::builder(site::connect(&known)).namespace(site::NAMESPACE).node("renewed");
        let node = node.ttl(Duration::from_secs(30)).connect().await.unwrap();
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        etcd.members().iter().for_each(|member| member.kill());
        let renewed = need(Authority::new());
        drop((renewed.certify("server", &addresses.join(",")), renewed.certify("app", "DNS:app")));
        for file in ["ca.pem", "server.pem", "server.key", "app.pem", "app.key"] {
            let [from, to] = [&renewed, &authority].map(|one| one.certificate().with_file_name(file));
            std::fs::copy(from, to).unwrap();
        }
        etcd.members().iter().for_each(|member| member.launch());
        node.mutex("n")
            .unwrap()
            .acquire_timeout(Duration::from_secs(20))
            .await
            .in_time()
            .release()
            .await
            .unwrap();
        assert!(guard.is_valid(), "it needed another session for that");
        guard.release().await.unwrap();
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}
