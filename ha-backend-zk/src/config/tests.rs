use super::ZkConfig;
use crate::client::Access;
use ha_core::{Error, ErrorKind, StoreUrl};
use std::time::Duration;

fn parse(url: &str) -> Result<ZkConfig, Error> {
    ZkConfig::from_url(&StoreUrl::parse(url).unwrap())
}

#[test]
fn a_url_says_where_who_and_how() {
    let config = parse("zk://app:trust%40no1@10.0.0.1,[::1]:2182/x/ha?timeout=250ms&hold=1m").unwrap();
    assert_eq!(config.servers, ["10.0.0.1:2181", "[::1]:2182"]);
    assert_eq!((config.chroot.as_str(), config.timeout), ("/x/ha", Duration::from_millis(250)));
    assert_eq!(config.recovery_hold, Some(Duration::from_secs(60)));
    assert_eq!(config.settings().unwrap().access, Access::Creator);
    assert!(!format!("{config:?}").contains("trust@"), "{config:?}");
}

#[test]
fn without_a_login_everything_is_open_and_with_one_it_is_opened_on_request() {
    assert_eq!(parse("zk://h").unwrap().settings().unwrap().access, Access::Open);
    assert_eq!(parse("zk://u:p@h?acl=open").unwrap().settings().unwrap().access, Access::Open);
    assert_eq!(parse("zk://u:p@h?auth=sasl").unwrap().settings().unwrap().access, Access::Creator);
}

#[test]
fn what_cannot_be_meant_is_refused_and_no_password_is_shown() {
    for url in [
        "memory:",
        "zk://h?timout=2s",
        "zk://h?timeout=2",
        "zk://h?timeout=0s",
        "zk://h?timeout=99999999999999999999s",
        "zk://h?hold=soon",
        "zk://h?acl=creator",
        "zk://h?acl=closed",
        "zk://h?auth=digest",
        "zk://u:trustno1@h?auth=plain",
        "zk://h/a//b",
        "zk://h/zookeeper/quota",
        "zk://h?ca=/etc/ssl/ca.pem",
        "zk://trustno1@h",
        "zks://h",
        "zks://u:trustno1@h?ca=/does/not/exist",
        "zks://u:trustno1@h?ca=/does/not/exist&cert=/does/not/exist",
    ] {
        let Ok(url) = StoreUrl::parse(url) else { continue };
        let error = ZkConfig::from_url(&url).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput, "{url}");
        assert!(!error.to_string().contains("trustno1"), "{error}");
    }
}

#[test]
fn a_server_is_a_host_and_a_port() {
    for servers in [&[][..], &["10.0.0.1"], &["tcp://10.0.0.1:2181"], &["a:1,b:2"], &["app:trustno1@a:1"]] {
        let error = ZkConfig::new(servers.iter().copied()).unwrap_err();
        assert!(!format!("{error:?} {error}").contains("trustno1"), "{error}");
    }
    // As a line of a file is read.
    assert_eq!(ZkConfig::new(["10.0.0.1:2181\n"]).unwrap().servers, ["10.0.0.1:2181"]);
}

#[test]
fn the_feature_alone_leaves_the_default_transport() {
    for url in ["zk://h", "zk://h?client=own"] {
        assert!(format!("{:?}", parse(url).unwrap()).contains("transport: Own"), "{url}");
    }
    assert_eq!(parse("zk://h?client=curator").unwrap_err().kind(), ErrorKind::InvalidInput);
}

#[test]
fn the_url_selects_the_crate_or_the_error_names_its_feature() {
    let said = format!("{:?}", parse("zk://h?client=zookeeper-client"));
    let has_feature = cfg!(feature = "zookeeper-client");
    let expected = if has_feature { "transport: ZookeeperClient" } else { "feature `zookeeper-client`" };
    assert!(said.contains(expected), "{said}");
}

#[test]
fn kerberos_selects_the_crate_or_the_error_names_its_feature() {
    let said = format!("{:?}", parse("zk://h?auth=kerberos&principal=zk/all"));
    let expected =
        if cfg!(feature = "kerberos") { "transport: ZookeeperClient" } else { "feature `kerberos`" };
    assert!(said.contains(expected), "{said}");
}

#[test]
fn options_that_contradict_kerberos_are_refused() {
    for url in [
        "zk://h?principal=zookeeper",
        "zk://u:p@h?auth=kerberos",
        "zk://h?auth=kerberos&principal=zookeeper/h%40REALM",
        "zk://h?auth=kerberos&principal=zookeeper/",
        "zk://h?auth=kerberos&principal=a/b/c",
    ] {
        assert_eq!(parse(url).unwrap_err().kind(), ErrorKind::InvalidInput, "{url}");
    }
    assert!(parse("zk://h?auth=kerberos&client=own").is_err());
}
