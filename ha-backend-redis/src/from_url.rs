//! What a URL says.

use std::num::NonZeroU8;

use ha_core::backend::UrlOptions;
use ha_core::{Error, Scheme, Secret, StoreUrl};

use crate::config::Acks;
use crate::config::{RedisConfig, invalid};
use crate::tls::RedisTls;

const OPTIONS: &[&str] = &[
    "prefix",
    "timeout",
    "hold",
    "first_use",
    "eviction",
    "acks",
    "db",
    "sentinel_user",
    "sentinel_password",
    "ca",
    "cert",
    "key",
    "domain",
];

impl RedisConfig {
    /// What a URL of the scheme `redis:`, `redis+sentinel:`, `redis+cluster:` or `redis+unix:` says; with `rediss` over TLS.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, an unknown option, a value that an option cannot have, and options that make no sense together.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        let options = UrlOptions::new(url, OPTIONS)?;
        let mut config = site(url)?;
        match (url.user(), url.password()) {
            (user, Some(password)) => config = config.credentials(user, password.clone()),
            (Some(_), None) => return Err(userless(url)),
            (None, None) => {}
        }
        match (options.text("sentinel_user"), options.text("sentinel_password")) {
            (user, Some(password)) => config = config.sentinel_credentials(user, Secret::new(password))?,
            (Some(_), None) => return Err(userless(url)),
            (None, None) => {}
        }
        if let Some(number) = database(url)? {
            let number = number.parse().ok();
            config = config
                .database(number.ok_or_else(|| invalid("a database is a number, such as 0").on(url))?)?;
        }
        if let Some(acks) = options.text("acks") {
            config = config.acks(acks_of(acks)?)?;
        }
        if let Some(prefix) = options.text("prefix") {
            config = config.prefix(prefix)?;
        }
        if let Some(timeout) = options.duration("timeout")? {
            config = config.timeout(timeout)?;
        }
        if let Some(hold) = options.duration("hold")? {
            config = config.recovery_hold(hold);
        }
        if options.choice("first_use", &[("grant", true), ("hold", false)])? == Some(true) {
            config = config.trust_first_use();
        }
        if options.choice("eviction", &[("accept", true), ("refuse", false)])? == Some(true) {
            config = config.accept_eviction();
        }
        options.require_tls_for(&["ca", "cert", "key", "domain"], "rediss in the place of redis")?;
        if url.is_tls() {
            config = config.tls(RedisTls {
                ca: options.path("ca"),
                certificate: options.path("cert"),
                key: options.path("key"),
                domain: options.text("domain").map(str::to_owned),
            })?;
        }
        Ok(config)
    }
}

fn site(url: &StoreUrl) -> Result<RedisConfig, Error> {
    let port = url.scheme().default_port().unwrap_or(6379);
    let mut hosts = url.hosts().iter().map(|host| (host.name(), host.port().unwrap_or(port)));
    match url.scheme() {
        Scheme::Redis | Scheme::Rediss => {
            let (host, port) = hosts.next().ok_or_else(|| invalid("it names no host").on(url))?;
            Ok(RedisConfig::new(host, port))
        }
        Scheme::RedisSentinel | Scheme::RedissSentinel => RedisConfig::sentinel(hosts, url.path()),
        Scheme::RedisCluster | Scheme::RedissCluster => RedisConfig::cluster(hosts),
        Scheme::RedisUnix => Ok(RedisConfig::socket(url.path())),
        _ => Err(invalid("its scheme is none of redis").on(url)),
    }
}

fn userless(url: &StoreUrl) -> Error {
    invalid("a user needs a password; for a password alone leave the user out").on(url)
}

/// The number of the database: behind the host, or where the name of the primary stands there, an option.
fn database(url: &StoreUrl) -> Result<Option<&str>, Error> {
    let behind_host = matches!(url.scheme(), Scheme::Redis | Scheme::Rediss);
    match url.option("db") {
        Some(_) if behind_host => {
            Err(invalid("the number of the database stands behind the host, as in redis://h/2").on(url))
        }
        None if behind_host => Ok(Some(url.path()).filter(|path| !path.is_empty())),
        option => Ok(option),
    }
}

fn acks_of(text: &str) -> Result<Acks, Error> {
    match text.parse::<u8>() {
        _ if text == "all" => Ok(Acks::All),
        Ok(count) => Ok(NonZeroU8::new(count).map_or(Acks::None, Acks::AtLeast)),
        Err(_) => Err(invalid("acks is all, or the number of replicas that have to acknowledge a renewal")),
    }
}
