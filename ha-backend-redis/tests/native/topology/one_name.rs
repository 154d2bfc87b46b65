//! One name for several servers: what counts as evidence that it still leads to the same one.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use ha_backend_redis::{Acks, RedisBackend, RedisConfig};
use ha_conformance::servers::redis::{Member, Redis};
use ha_conformance::servers::{Test, need, testbed};
use ha_core::runtime::{Runtime as _, TokioRuntime};
use ha_core::spi::{Backend as _, Name, Page, Session, SessionRequest};
use ha_core::{ErrorKind, Secret};

use super::managed::{TTL, config};
use super::service::Service;
use super::{key, lineage, names, open, own, same_data, until};
use crate::access::make_user;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("topology::one_name", testbed::run_on_one_thread:
    a_session_follows_its_name_to_the_next_primary_though_its_connections_stay_open,
    a_renewal_does_not_count_while_the_name_leads_nowhere,
    a_session_that_has_seen_no_replica_leaves_the_old_primary,
    an_acknowledgement_does_not_replace_the_check,
    a_session_never_renews_on_one_server_and_commits_on_another,
    an_observer_follows_the_name,
    a_server_that_runs_on_a_copy_holds_grants_back_from_its_first_request,
    a_login_that_the_new_primary_refuses_is_an_outage,
    a_login_that_the_same_server_refuses_is_harmless_if_its_log_shows_that,
    an_error_reply_is_no_evidence,
    a_replica_is_no_evidence,
    a_balancer_may_lead_some_connections_to_replicas,
    servers_that_hide_their_ids_are_not_taken_for_the_same,
    an_old_primary_ends_no_session_that_lives_on_at_the_new_one,
    a_late_request_ends_no_session_that_has_expired_since_the_check,
);

/// A primary with its replicas, and a name that leads to it.
struct Site {
    redis: Redis,
    name: Service,
}

impl Site {
    fn start(replicas: usize) -> Self {
        let redis = need(Redis::builder().replicas(replicas).start());
        make_user("app", redis.servers());
        Self { name: Service::start(redis.server(0).address(), |_| None), redis }
    }

    fn config(&self) -> RedisConfig {
        config(&self.name).credentials(Some("app"), Secret::new("password"))
    }

    async fn promote(&self) {
        same_data(self.redis.server(0), self.redis.server(1)).await;
        self.redis.server(1).tell(&["REPLICAOF", "NO", "ONE"]);
    }

    fn move_name(&self) {
        self.name.lead_to(self.redis.server(1).address());
    }

    fn change_user(&self, rule: &str) {
        self.redis.servers().iter().for_each(|server| drop(server.tell(&["ACL", "SETUSER", "app", rule])));
    }
}

/// The session of a new process, whose connections for requests and renewals are both open.
async fn running(config: RedisConfig) -> Arc<dyn Session> {
    let session = open(&RedisBackend::new(config.timeout(TTL / 4).unwrap()), TTL).await.unwrap();
    session.renew().await.unwrap();
    session
}

async fn assert_outage(session: &Arc<dyn Session>, words: &str) {
    let error = session.renew().await.expect_err("the renewal counts without evidence");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert!(error.to_string().contains(words), "{error}");
}

/// Moves the deadline of `session` to the present time of `server`.
fn expire(server: &Member, session: &Arc<dyn Session>) {
    let script = "local t = redis.call('TIME') \
                  return redis.call('ZADD', KEYS[1], t[1] .. string.format('%06d', t[2]), ARGV[1])";
    server.tell(&["EVAL", script, "1", "ha:{many}:deadlines", session.id().as_str()]);
}

fn has_session(server: &Member, session: &Arc<dyn Session>) -> bool {
    server.tell(&["HEXISTS", "ha:{many}:state", &format!("s{}", session.id())]) == ["1"]
}

fn bulk(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

async fn a_session_follows_its_name_to_the_next_primary_though_its_connections_stay_open() {
    let redis = need(Redis::builder().replicas(1).start());
    let (first, second) = (redis.server(0), redis.server(1));
    let service = Service::start(first.address(), |_| None);
    let session = open(&RedisBackend::new(config(&service)), TTL).await.unwrap();
    own(&session, "a").await.unwrap();
    let before = lineage(&session).await;
    same_data(first, second).await;

    second.tell(&["REPLICAOF", "NO", "ONE"]);
    service.lead_to(second.address());
    let after = lineage(&session).await;
    assert!(after.generation() > before.generation(), "the earlier primary still renews it: {after:?}");
    assert!(after.hold_until().is_some());
    assert_eq!(names(&session).await, ["a"]);

    // With this option any server is accepted.
    service.lead_to(first.address());
    let content = RedisBackend::new(config(&service).acks(Acks::None).unwrap());
    let session = open(&content, TTL).await.unwrap();
    let before = lineage(&session).await;
    service.lead_to(second.address());
    assert_eq!(lineage(&session).await.generation(), before.generation());
}

async fn a_renewal_does_not_count_while_the_name_leads_nowhere() {
    let redis = need(Redis::builder().replicas(1).start());
    let service = Service::start(redis.server(0).address(), |_| None);
    let session = open(&RedisBackend::new(config(&service)), TTL).await.unwrap();
    session.renew().await.unwrap();
    // No server listens there.
    service.lead_to("127.0.0.1:1".parse().unwrap());
    let error = session.renew().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(error.to_string().contains("failover=none"), "{error}");
    service.lead_to(redis.server(0).address());
    session.renew().await.unwrap();
}

async fn a_session_that_has_seen_no_replica_leaves_the_old_primary() {
    let site = Site::start(1);
    site.promote().await;
    let info = || site.redis.server(0).tell(&["INFO", "replication"]).concat();
    until("the replica to leave", async || info().contains("connected_slaves:0")).await;
    let session = running(site.config()).await;
    site.move_name();
    assert_eq!(session.renew().await.expect_err("the old primary renews it").kind(), ErrorKind::SessionLost);
}

async fn an_acknowledgement_does_not_replace_the_check() {
    let site = Site::start(2);
    let session = running(site.config().acks(Acks::AtLeast(1.try_into().unwrap())).unwrap()).await;
    site.promote().await;
    site.move_name();
    // The old primary has kept a replica, and the new one has none.
    assert_outage(&session, "0 of the 1 replicas").await;
}

async fn a_session_never_renews_on_one_server_and_commits_on_another() {
    let site = Site::start(1);
    let session = open(&RedisBackend::new(site.config()), TTL).await.unwrap();
    site.promote().await;
    own(&session, "only-on-the-old-primary").await.unwrap();
    site.move_name();
    // The first renewal opens its connection.
    session.renew().await.unwrap();
    assert_eq!(names(&session).await, [""; 0]);
}

async fn an_observer_follows_the_name() {
    let site = Site::start(1);
    let [namespace, node] = ["many", "observer"].map(|text| Name::parse(text).unwrap());
    let request = SessionRequest::observer(namespace, node, Arc::new(TokioRuntime::current().unwrap()));
    let observer = RedisBackend::new(site.config()).open_session(request).await.unwrap();
    let generation =
        async || observer.list(key("a").collection(), Page::by_name(1)).await.unwrap().lineage().generation();
    let before = generation().await;
    site.promote().await;
    site.move_name();
    until("an answer of the new primary", async || generation().await > before).await;
}

async fn a_server_that_runs_on_a_copy_holds_grants_back_from_its_first_request() {
    let (site, other) = (Site::start(0), need(Redis::builder().start()));
    let _holder = running(site.config()).await;
    let copy = other.server(0).address();
    for key in site.redis.server(0).tell(&["KEYS", "*"]) {
        let (ip, port) = (copy.ip().to_string(), copy.port().to_string());
        site.redis.server(0).tell(&["MIGRATE", &ip, &port, &key, "0", "10000", "COPY"]);
    }
    // A hold that counted from the start of that server would be so much shorter.
    tokio::time::sleep(TTL / 10).await;
    let moved = TokioRuntime::current().unwrap().now();
    site.name.lead_to(copy);
    let hold = lineage(&running(config(&site.name)).await).await.hold_until();
    assert!(hold >= Some(moved + TTL), "the holder's last renewal outlasts the hold");
}

async fn a_login_that_the_new_primary_refuses_is_an_outage() {
    let site = Site::start(1);
    let session = running(site.config()).await;
    site.change_user("<password");
    // This leaves refused attempts in the log of the old primary.
    session.renew().await.unwrap();
    site.promote().await;
    site.move_name();
    assert_outage(&session, "WRONGPASS").await;
}

async fn a_login_that_the_same_server_refuses_is_harmless_if_its_log_shows_that() {
    let site = Site::start(0);
    let (session, anonymous) = (running(site.config()).await, running(config(&site.name)).await);
    site.change_user("<password");
    session.renew().await.unwrap();
    site.change_user("-acl");
    assert_outage(&session, "+acl|log").await;
    site.change_user(">password");
    session.renew().await.unwrap();
    site.redis.server(0).tell(&["CONFIG", "SET", "requirepass", "first-secret"]);
    anonymous.renew().await.unwrap();
}

async fn an_error_reply_is_no_evidence() {
    let site = Site::start(0);
    let session = running(site.config()).await;
    let unconfirmed = ["LOADING", "NOAUTH", "BUSY", "ERR unheard of"].map(|error| (error, "cannot confirm"));
    // A full server also refuses the connection that the renewal then tries in place of its own.
    for (error, words) in unconfirmed.into_iter().chain([("ERR max number of clients reached", "maxclients")])
    {
        let other = Service::start(site.redis.server(0).address(), move |_| Some(format!("-{error}\r\n")));
        site.name.lead_to(other.address());
        assert_outage(&session, words).await;
    }
}

async fn a_replica_is_no_evidence() {
    let site = Site::start(1);
    let session = running(site.config()).await;
    site.move_name();
    assert_outage(&session, "a replica").await;
}

async fn a_balancer_may_lead_some_connections_to_replicas() {
    let site = Site::start(0);
    let session = running(site.config()).await;
    let asked = AtomicUsize::new(1);
    let balancer = Service::start(site.redis.server(0).address(), move |command| {
        let is_replica =
            command == "INFO replication" && !asked.fetch_add(1, Ordering::SeqCst).is_multiple_of(4);
        is_replica.then(|| bulk("role:slave"))
    });
    site.name.lead_to(balancer.address());
    session.renew().await.unwrap();
}

async fn servers_that_hide_their_ids_are_not_taken_for_the_same() {
    let redis = need(Redis::builder().start());
    let service = Service::start(redis.server(0).address(), |command| {
        command.starts_with("INFO").then(|| bulk("role:master\r\nrun_id:0"))
    });
    let error = open(&RedisBackend::new(config(&service)), TTL).await.unwrap_err();
    assert!(error.kind() == ErrorKind::Unsupported && error.to_string().contains("no run_id"), "{error}");
    running(config(&service).acks(Acks::None).unwrap()).await;
}

async fn an_old_primary_ends_no_session_that_lives_on_at_the_new_one() {
    let site = Site::start(1);
    let (holder, rival) = (running(config(&site.name)).await, running(site.config()).await);
    own(&holder, "lock").await.unwrap();
    site.promote().await;
    site.move_name();
    holder.renew().await.unwrap();
    // The rival cannot follow, and its last renewal still counts.
    site.change_user("<password");
    expire(site.redis.server(0), &holder);
    drop(rival.renew().await);
    assert!(own(&rival, "lock").await.is_err(), "two sessions hold the lock");
    assert!(has_session(site.redis.server(0), &holder));
    assert_eq!(names(&holder).await, ["lock"]);
}

async fn a_late_request_ends_no_session_that_has_expired_since_the_check() {
    let redis = Arc::new(need(Redis::builder().start()));
    let late = Arc::new(OnceLock::new());
    let checks = Arc::new(AtomicUsize::new(0));
    let name = {
        let server = Arc::downgrade(&redis);
        let late = Arc::clone(&late);
        let checks = Arc::clone(&checks);
        Service::start(redis.server(0).address(), move |command| {
            let late = late.get()?;
            if command == "INFO server" && checks.fetch_add(1, Ordering::SeqCst) == 0 {
                expire(server.upgrade()?.server(0), late);
            }
            None
        })
    };
    let server = redis.server(0);
    let dead = running(config(&name)).await;
    let moved = running(config(&name)).await;
    let caller = running(config(&name)).await;
    expire(server, &dead);
    late.get_or_init(|| Arc::clone(&moved));
    // Unlike a read, this call notices a deadline that was edited by hand.
    caller.end(dead.id()).await.unwrap();
    assert!(!has_session(server, &dead));
    // A task in the background may have ended it by now, but only after a check of its own.
    assert!(has_session(server, &moved) || checks.load(Ordering::SeqCst) > 1);
    names(&caller).await;
    assert!(!has_session(server, &moved), "the next call ends it");
}
