use std::num::NonZeroU8;
use std::time::Duration;

use ha_core::{Error, ErrorKind, StoreUrl};

use super::{Address, RedisConfig, Site};
use crate::config::Acks;

fn parse(url: &str) -> Result<RedisConfig, Error> {
    RedisConfig::from_url(&StoreUrl::parse(url).unwrap())
}

fn login(config: &RedisConfig) -> Vec<String> {
    let credentials = config.login.as_ref().unwrap().latest().unwrap();
    credentials.command().iter().map(|part| String::from_utf8_lossy(part).into_owned()).collect()
}

#[test]
fn a_url_says_where_who_and_how() {
    let config = parse("redis://app:trust%40no1@[::1]:6380/2?prefix=x:ha&timeout=250ms&hold=1m").unwrap();
    assert_eq!(config.site.to_string(), "[::1]:6380");
    assert_eq!((config.database, config.prefix.as_str()), (2, "x:ha"));
    assert_eq!((config.timeout, config.hold), (Duration::from_millis(250), Duration::from_secs(60)));
    assert_eq!(login(&config), ["AUTH", "app", "trust@no1"]);
    assert!(!format!("{config:?}").contains("trust"), "{config:?}");
    assert!(!config.trusts_first_use && !config.accepts_eviction && config.tls.is_none());
    assert_eq!(config.acks, Acks::None);

    let bold = parse("redis://:secret@h?first_use=grant&eviction=accept&acks=2").unwrap();
    assert!(bold.trusts_first_use && bold.accepts_eviction);
    assert_eq!(login(&bold), ["AUTH", "secret"]);
    assert_eq!(
        (bold.site.to_string().as_str(), bold.acks),
        ("h:6379", Acks::AtLeast(NonZeroU8::new(2).unwrap()))
    );
    assert_eq!(parse("redis+unix:///run/r.sock").unwrap().site.to_string(), "/run/r.sock");
}

#[test]
fn a_url_names_sentinels_or_nodes_of_a_cluster() {
    let url =
        "redis+sentinel://app:one@s1,[::1]:26380/main?db=2&sentinel_user=watch&sentinel_password=two&acks=0";
    let config = parse(url).unwrap();
    assert_eq!(config.site.to_string(), "main of the sentinels s1:26379,[::1]:26380");
    assert_eq!((config.database, config.acks), (2, Acks::None));
    assert_eq!(login(&config), ["AUTH", "app", "one"]);
    let sentinels = config.sentinel_login.as_ref().unwrap().latest().unwrap();
    assert!(parse(&format!("{url}&sentinel_password_file=/p")).unwrap_err().reason().contains("keep one"));
    assert_eq!(sentinels.command(), [&b"AUTH"[..], b"watch", b"two"]);
    assert!(!format!("{config:?}").contains("two"), "{config:?}");

    let cluster = parse("redis+cluster://:pw@h1,h2:7000").unwrap();
    assert_eq!(
        (cluster.site.to_string().as_str(), cluster.acks),
        ("the cluster of h1:6379,h2:7000", Acks::All)
    );
}

#[test]
fn what_cannot_be_meant_is_refused() {
    for url in [
        "memory:",
        "redis://user@h",
        "redis://h/99999",
        "redis://h?db=2",
        "redis://h?acks=all",
        "redis://h?acks=-1",
        "redis://h?sentinel_password=x",
        "redis+sentinel://h/main?sentinel_user=x",
        "redis+sentinel://h/main?db=x",
        "redis+cluster://h?db=1",
        "redis+cluster://h?ca=/etc/ca.pem",
        "redis://h?prefix=a{b",
        "redis://h?prefix=a%20b",
        "redis://h?timeout=1ms",
        "redis://h?timeout=soon",
        "redis://h?hold=99999999999999999999s",
        "redis://h?first_use=yes",
        "redis://h?eviction=maybe",
        "redis://h?ca=/etc/ca.pem",
        "redis://h?pool=3",
        "rediss://h?cert=/no/such/cert.pem",
        "rediss+sentinel://h/main?cert=/no/such/cert.pem",
    ] {
        let refused = StoreUrl::parse(url).and_then(|url| RedisConfig::from_url(&url)).unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::InvalidInput, "{url}");
    }
}

#[test]
fn a_site_is_shown_as_operators_know_it() {
    let at = |host: &str| Address::Tcp { host: host.to_owned(), port: 26379 };
    let site = Site::Sentinel { sentinels: vec![at("::1"), at("s2")], master: "main".to_owned() };
    assert_eq!(site.to_string(), "main of the sentinels [::1]:26379,s2:26379");
    assert_eq!(Site::Cluster(vec![at("h")]).to_string(), "the cluster of h:26379");
    assert_eq!(at("app:trustno1@h").to_string(), "…:26379");
    assert_eq!(Site::One(Address::Socket("/run/r.sock".into())).to_string(), "/run/r.sock");
}

#[test]
fn only_one_server_can_be_declared_as_never_replaced() {
    let parse = |url: &str| RedisConfig::from_url(&url.parse().unwrap());
    assert!(parse("redis://h?failover=async").unwrap().checks_name);
    assert!(!parse("redis://h?failover=None").unwrap().checks_name);
    let refusal = parse("redis+sentinel://h/main?failover=none").unwrap_err().to_string();
    assert!(refusal.contains("failover=none is for one server"), "{refusal}");
}

#[test]
fn a_public_certificate_proves_only_a_host_that_is_related_to_the_url() {
    let config = parse("rediss+sentinel://s1.redis.example.com,203.0.113.7/main").unwrap();
    for host in
        ["r1.redis.example.com", "a.b.Redis.example.com.", "203.0.113.7", "10.0.0.5", "redis-0", "r.ns.svc"]
    {
        assert!(config.is_proven_by_name(host), "{host}");
    }
    for host in ["example.org", "www.example.com", "evilredis.example.com", "203.0.113.8", "2001:db8::1"] {
        assert!(!config.is_proven_by_name(host), "{host}");
    }
    assert!(!parse("rediss+cluster://example.com").unwrap().is_proven_by_name("other.com"));
    assert!(parse("rediss+cluster://h?domain=db.test").unwrap().is_proven_by_name("other.com"));
}
