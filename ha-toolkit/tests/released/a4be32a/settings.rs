//! What deployments of commit a4be32a can set and read beyond those of 2ca5d23.

use std::path::Path;

use ha::metrics::Kind;
use ha::{Config, Error, StoreUrl};

pub(crate) const TESTS: &[(&str, fn())] = &[
    ("settings::each_feature_of_a4be32a_is_there", features),
    ("settings::each_option_of_a_url_of_a4be32a_is_known", options),
    ("settings::each_variable_field_and_flag_of_a4be32a_is_read", configuration),
    ("settings::each_metric_of_a4be32a_has_its_name_its_kind_and_its_labels", metrics),
];

const FEATURES: &[(&str, &[&str])] = &[
    ("ha-toolkit", &["etcd-client", "kerberos", "postgres", "tower", "zookeeper-client"]),
    ("ha-core", &["tower"]),
    ("ha-backend-etcd", &["etcd-client"]),
    ("ha-backend-zk", &["kerberos", "zookeeper-client"]),
    ("ha-python", &["default", "etcd", "local", "postgres", "redis", "zk"]),
    ("hactl", &["etcd-client", "kerberos", "postgres", "zookeeper-client"]),
    ("examples", &["console"]),
];

fn features() {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    for (package, features) in FEATURES {
        let manifest = std::fs::read_to_string(workspace.join(package).join("Cargo.toml")).unwrap();
        let table = manifest.split("\n[").find_map(|table| table.strip_prefix("features]")).unwrap();
        for feature in *features {
            let is_there = table.lines().any(|line| line.starts_with(&format!("{feature} = [")));
            assert!(is_there, "{package} has no feature `{feature}` any more");
        }
    }
}

fn options() {
    let zk = |url: &StoreUrl| ha_backend_zk::ZkConfig::from_url(url).map(drop);
    accepts(zk, "zk://a?client=own&acl=OPEN", "");
    accepts(zk, "zk://a?client=zookeeper-client", "feature");
    accepts(zk, "zk://a?auth=kerberos&principal=zookeeper/a", "feature");

    #[cfg(feature = "etcd")]
    {
        let etcd = |url: &StoreUrl| ha_backend_etcd::EtcdConfig::from_url(url).map(drop);
        accepts(etcd, "etcd://a?client=own", "");
        accepts(etcd, "etcd://a?client=etcd-client", "feature");
    }

    #[cfg(feature = "postgres")]
    {
        let postgres = |url: &StoreUrl| ha_backend_postgres::PostgresConfig::from_url(url).map(drop);
        for url in [
            "postgres://app:password@a,b:5433/platform?failover=async&hold=30s&timeout=1s",
            "postgresql://app@a/platform?failover=sync&schema=other&migrate=no&listen=no",
            "postgres://app@a/platform?failover=none&migrate=yes&listen=yes&connect_timeout=5",
            "postgres://?host=/run/postgresql&port=5433&dbname=platform&user=app&password=p",
            "postgres://app@a/platform?application_name=shop&options=-c%20jit%3Doff",
            "postgres://app@a/platform?target_session_attrs=read-write&gssencmode=disable",
            "postgres://app@a/platform?sslmode=require&channel_binding=require",
            "postgres://app@a/platform?sslmode=disable&channel_binding=disable",
            "postgres://app@a/platform?sslmode=allow",
            "postgres://app@a/platform?sslmode=prefer&channel_binding=prefer",
            "postgres://app@a/platform?sslmode=verify-full&sslrootcert=system",
        ] {
            accepts(postgres, url, "");
        }
        let files = "sslrootcert=/missing/ca.pem&sslcert=/missing/cert.pem&sslkey=/missing/key.pem";
        accepts(postgres, &format!("postgres://app@a/platform?sslmode=verify-ca&{files}"), "/missing/");
    }
}

/// The URL is read, or is refused for a lack of this build or this machine that `excuse` names.
#[track_caller]
fn accepts(read: impl Fn(&StoreUrl) -> Result<(), Error>, url: &str, excuse: &str) {
    if let Err(error) = StoreUrl::parse(url).and_then(|url| read(&url)) {
        assert!(!excuse.is_empty() && error.to_string().contains(excuse), "{url} is refused: {error}");
    }
}

fn configuration() {
    let variable = |name| Ok((name == "HA_EXCLUSIVE_IDENTITY").then(|| "true".to_owned()));
    for config in [
        Config::default().with_variables(variable).unwrap(),
        serde_json::from_str(r#"{ "exclusive_identity": true }"#).unwrap(),
        Config::default().with_flags(["--exclusive-identity".to_owned()]).unwrap().0,
    ] {
        assert!(config.exclusive_identity);
    }
}

const METRICS: &[(&str, Kind, &[&str])] = &[
    ("ha_partition_work_ended_total", Kind::Counter, &["partitions", "how"]),
    ("ha_gauges_read_timestamp_seconds", Kind::Gauge, &[]),
    ("ha_work_set_items", Kind::Gauge, &["work_set", "state"]),
    ("ha_work_set_oldest_ready_seconds", Kind::Gauge, &["work_set"]),
    ("ha_work_set_workers", Kind::Gauge, &["work_set"]),
    ("ha_work_set_paused", Kind::Gauge, &["work_set"]),
    ("ha_job_last_success_timestamp_seconds", Kind::Gauge, &["job_name"]),
    ("ha_job_last_start_timestamp_seconds", Kind::Gauge, &["job_name"]),
    ("ha_job_next_due_timestamp_seconds", Kind::Gauge, &["job_name"]),
    ("ha_job_running", Kind::Gauge, &["job_name"]),
    ("ha_job_paused", Kind::Gauge, &["job_name"]),
    ("ha_job_unreadable", Kind::Gauge, &["job_name"]),
    ("ha_attempts_total", Kind::Counter, &["work_set", "outcome"]),
    ("ha_attempt_seconds", Kind::Histogram, &["work_set"]),
];

fn metrics() {
    for (name, kind, labels) in METRICS {
        let Some(metric) = ha::metrics::ALL.iter().find(|metric| metric.name == *name) else {
            panic!("there is no metric {name} any more");
        };
        assert_eq!(metric.kind, *kind, "{name}");
        for label in *labels {
            assert!(metric.labels.contains(label), "{name} has no label {label} any more");
        }
    }
}
