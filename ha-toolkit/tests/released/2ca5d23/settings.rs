//! What deployments of commit 2ca5d23 can set beyond those of 7cf2303. Both have the same options
//! of URLs and the same metrics.

use std::path::Path;
use std::time::Duration;

use ha::Config;
use ha::spi::Scope;

pub(crate) const TESTS: &[(&str, fn())] = &[
    ("settings::each_feature_of_2ca5d23_is_there", features),
    ("settings::each_variable_field_and_flag_of_2ca5d23_is_read", configuration),
];

const FEATURES: &[(&str, &[&str])] = &[
    ("ha-toolkit", &["cron"]),
    ("ha-core", &["cron", "tls"]),
    ("hactl", &["default", "etcd", "local", "redis", "zk"]),
    ("examples", &["postgres"]),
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

/// The variable, the field, the flag, and a value.
const SETTINGS: [[&str; 4]; 8] = [
    ["HA_URL", "url", "--url", "redis://user@h"],
    ["HA_NAMESPACE", "namespace", "--namespace", "platform"],
    ["HA_NODE", "node", "--node", "box-1"],
    ["HA_TTL", "ttl", "--ttl", "1m30s"],
    ["HA_PASSWORD_FILE", "password_file", "--password-file", "/run/secrets/ha"],
    ["HA_CONNECT_TIMEOUT", "connect_timeout", "--connect-timeout", "500ms"],
    ["HA_CAPABILITIES", "capabilities", "--capabilities", "timers,rules"],
    ["HA_REQUIRE", "require", "--require", "hosts"],
];

fn configuration() {
    let variable = |name| Ok(SETTINGS.iter().find(|row| row[0] == name).map(|row| row[3].to_owned()));
    let fields: serde_json::Value = SETTINGS.iter().map(|row| (row[1], row[3])).collect();
    let flags = SETTINGS.iter().flat_map(|row| [row[2].to_owned(), row[3].to_owned()]);
    for config in [
        Config::default().with_variables(variable).unwrap(),
        serde_json::from_value(fields).unwrap(),
        Config::default().with_flags(flags).unwrap().0,
    ] {
        assert_eq!(config.url.as_ref().and_then(ha::StoreUrl::user), Some("user"));
        assert_eq!((config.namespace.as_deref(), config.node.as_deref()), (Some("platform"), Some("box-1")));
        assert_eq!(config.ttl, Some(Duration::from_secs(90)));
        assert_eq!(config.password_file.as_deref(), Some(Path::new("/run/secrets/ha")));
        assert_eq!(config.connect_timeout, Some(Duration::from_millis(500)));
        assert_eq!(config.capabilities, ["timers", "rules"]);
        assert_eq!(config.require, Some(Scope::Hosts));
    }
}
