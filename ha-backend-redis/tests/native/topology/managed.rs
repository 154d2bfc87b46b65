//! What managed services, proxies and older releases answer, and what is made of it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ha_backend_redis::{Acks, RedisBackend, RedisConfig};
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Test, need, testbed};
use ha_core::{ErrorKind, Secret};

use super::service::Service;
use super::{open, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("topology::managed", testbed::run_on_one_thread:
    a_service_that_lacks_a_command_is_named_as_the_cause,
    a_server_that_repeats_the_login_brings_no_password_into_an_error,
    a_release_that_takes_what_scripts_write_without_replicas_renews_nobody_then,
    a_renewal_that_has_to_send_its_script_still_waits_for_replicas,
);

/// Longer than anything here takes.
pub(super) const TTL: Duration = Duration::from_secs(30);

pub(super) fn config(service: &Service) -> RedisConfig {
    let address = service.address();
    RedisConfig::new(address.ip().to_string(), address.port()).trust_first_use()
}

async fn a_service_that_lacks_a_command_is_named_as_the_cause() {
    let redis = need(Redis::builder().start());
    let service = Service::start(redis.server(0).address(), |command| {
        let refused =
            "-ERR This Redis command is not allowed from script script: 0a, on @user_script:14.\r\n";
        command.starts_with("EVALSHA").then(|| refused.to_owned())
    });
    let error = open(&RedisBackend::new(config(&service)), TTL).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unsupported, "{error}");
    assert!(error.to_string().contains("managed services"), "{error}");
}

async fn a_server_that_repeats_the_login_brings_no_password_into_an_error() {
    let redis = need(Redis::builder().start());
    let service = Service::start(redis.server(0).address(), |command| {
        let arguments = command.strip_prefix("AUTH ")?;
        Some(format!("-ERR unknown command 'AUTH', with args beginning with: {arguments}\r\n"))
    });
    let config = config(&service).credentials(Some("app"), Secret::new("trustno1"));
    let error = open(&RedisBackend::new(config), TTL).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
    assert!(!format!("{error} {error:?}").contains("trustno1"), "{error}");
    assert!(error.to_string().contains("as \"app\" at 127."), "{error}");
}

async fn a_release_that_takes_what_scripts_write_without_replicas_renews_nobody_then() {
    let redis = need(Redis::builder().start());
    let is_alone = Arc::new(AtomicBool::new(false));
    let alone = Arc::clone(&is_alone);
    let service = Service::start(redis.server(0).address(), move |command| {
        let release = "redis_version:6.2.6\r\nrun_id:0a\r\n";
        let refused = "-NOREPLICAS Not enough good replicas to write.\r\n";
        match command {
            "INFO server" => Some(format!("${}\r\n{release}\r\n", release.len())),
            // To a plain command it does apply `min-replicas-to-write`.
            _ if command.starts_with("HDEL") && alone.load(Ordering::SeqCst) => Some(refused.to_owned()),
            _ => None,
        }
    });
    let session = open(&RedisBackend::new(config(&service)), TTL).await.unwrap();
    session.renew().await.unwrap();
    is_alone.store(true, Ordering::SeqCst);
    let error = session.renew().await.unwrap_err();
    assert!(error.to_string().contains("min-replicas-to-write"), "{error}");
}

async fn a_renewal_that_has_to_send_its_script_still_waits_for_replicas() {
    let redis = need(Redis::builder().replicas(1).start());
    let config = super::config(redis.server(0)).acks(Acks::AtLeast(1.try_into().unwrap())).unwrap();
    let session = open(&RedisBackend::new(config), TTL).await.unwrap();
    session.renew().await.unwrap();
    redis.server(0).tell(&["SCRIPT", "FLUSH"]);
    // From then on a `WAIT` is satisfied at once, unless it follows the renewal.
    until("the replica to acknowledge everything", async || {
        let info = redis.server(0).tell(&["INFO", "replication"]).join("\n");
        let written = info.lines().find_map(|line| line.strip_prefix("master_repl_offset:")).unwrap();
        info.contains(&format!(",offset={written},"))
    })
    .await;
    redis.server(1).stop();
    let error = session.renew().await.expect_err("unsafe: no replica has the renewal");
    assert!(error.to_string().contains("0 of the 1 replicas"), "{error}");
}
