//! What deployments of commit 9db3a6d2 can set and read beyond those of 43b8afe9.

use std::path::Path;

use ha::StoreUrl;
use ha::metrics::Kind;

pub(crate) const TESTS: &[(&str, fn())] = &[
    ("settings::each_feature_of_9db3a6d2_is_there", features),
    ("settings::each_option_of_a_zookeeper_url_of_9db3a6d2_is_known", zookeeper),
    ("settings::each_metric_of_9db3a6d2_has_its_name_its_kind_and_its_labels", metrics),
];

fn features() {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let manifest = std::fs::read_to_string(workspace.join("ha-python/Cargo.toml")).unwrap();
    let manifest: toml::Table = manifest.parse().unwrap();
    assert!(manifest["features"].get("etcd-client").is_some(), "ha-python has lost `etcd-client`");
}

fn zookeeper() {
    let url = StoreUrl::parse("zk://a?forget_after=7d").unwrap();
    ha_backend_zk::ZkConfig::from_url(&url).map(drop).unwrap();
}

fn metrics() {
    let stalls = ha::metrics::ALL.iter().find(|metric| metric.name == "ha_stalls").unwrap();
    assert_eq!(stalls.kind, Kind::Gauge);
    assert!(["recipe", "cause"].iter().all(|label| stalls.labels.contains(label)), "{:?}", stalls.labels);
}
