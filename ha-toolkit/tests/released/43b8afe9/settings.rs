//! What deployments of commit 43b8afe9 can set and read beyond those of 7421d15f.

use std::path::Path;

use ha::metrics::Kind;
use ha::{Config, StoreUrl};

pub(crate) const TESTS: &[(&str, fn())] = &[
    ("settings::each_feature_of_43b8afe9_is_there", features),
    ("settings::each_option_of_a_redis_url_of_43b8afe9_is_known", redis),
    #[cfg(feature = "postgres")]
    ("settings::each_form_of_a_postgres_url_of_43b8afe9_is_known", postgres),
    ("settings::each_variable_field_and_flag_of_43b8afe9_is_read", configuration),
    ("settings::each_metric_of_43b8afe9_has_its_name_and_its_kind", metrics),
];

const FEATURES: &[(&str, &[&str])] = &[
    ("ha-backend-etcd/lite", &["aws-lc-rs", "etcd-client"]),
    ("ha-backend-postgres/lite", &["aws-lc-rs"]),
    ("ha-backend-redis/lite", &["aws-lc-rs"]),
    ("ha-backend-zk/lite", &["aws-lc-rs", "kerberos", "zookeeper-client"]),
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

fn redis() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "p\n").unwrap();
    let url = format!("redis+sentinel://a/main?sentinel_password_file={}", file.path().display());
    ha_backend_redis::RedisConfig::from_url(&StoreUrl::parse(&url).unwrap()).map(drop).unwrap();
}

/// The options of other clients that are accepted with any value.
const IGNORED: &str = "\
    search_path timezone datestyle statement_timeout lock_timeout \
    idle_in_transaction_session_timeout adapter pool encoding reconnect checkout_timeout \
    idle_timeout reaping_frequency max_connections min_connections max_age keepalive min_threads \
    max_threads query_cache connection_retries retry_deadline verify_timeout advisory_locks \
    schema_search_path schema_order min_messages statement_limit insert_returning template \
    collation ctype migrations_paths schema_dump schema_cache_path database_tasks \
    use_metadata_table postgis_extension postgis_schema engine conn_max_age conn_health_checks \
    atomic_requests autocommit disable_server_side_cursors server_side_binding isolation_level \
    pooling min_pool_size max_pool_size minimum_pool_size maximum_pool_size connection_lifetime \
    connection_idle_lifetime connection_pruning_interval cancellation_timeout include_error_detail \
    persist_security_info no_reset_on_close max_auto_prepare multiplexing enlist";

/// The forms and options of Rails, Django and .NET, and further ones of libpq.
#[cfg(feature = "postgres")]
fn postgres() {
    let forms = [
        "postgres://app@a/platform?sslmode=verify-full&sslrootcert=ca.pem&sslcrl=crl.pem&sslcrldir=lists",
        "postgres://app@a/platform?ssl_min_protocol_version=TLSv1.3&ssl_max_protocol_version=TLSv1.3",
        "postgres://app@a/platform?ssl_max_protocol_version=TLSv1.2&sslsni=0&sslnegotiation=direct",
        "postgres://app@a/platform?sslmode=no-verify",
        "postgres://app@a/platform?timeout=5000&prepared_statements=false",
        "postgres://a?username=app@site&password=a#b&database=platform&options=-c+a%3Db",
        "postgres://app:a?b#c@a/platform",
        "postgres://app@:5433/platform?host=/run/postgresql",
        "postgres://app:p@//cloudsql/a:b:c/platform",
        "host=a,,b hostaddr=,,::1 user=app",
        "Server=a;Database=platform;User Id=app;Password=\"a;b\";Ssl Mode=VerifyFull;Timeout=5",
        "Host=a;Uid=app;Pwd=p;SslMode=VerifyCA;Root Certificate=ca.pem;Ssl Certificate=a.pem;Ssl Key=a.key",
        "Host=a;Username=app;Trust Server Certificate=true;Check Certificate Revocation=false",
    ];
    let schemes = "postgis pgsql psql timescale timescalegis prometheus_postgresql prometheus_postgis";
    let schemes = schemes.split(' ').map(|scheme| format!("{scheme}://app@a/platform"));
    let options = IGNORED.split(' ').map(|option| format!("postgres://app@a/platform?{option}=1"));
    for url in forms.map(str::to_owned).into_iter().chain(schemes).chain(options) {
        let read = StoreUrl::parse(&url).and_then(|url| ha_backend_postgres::PostgresConfig::from_url(&url));
        assert!(read.is_ok(), "{url} is refused: {read:?}");
    }
}

fn configuration() {
    let variable = |name| Ok((name == "HA_CRASH_DETECTION").then(|| "true".to_owned()));
    for config in [
        Config::default().with_variables(variable).unwrap(),
        serde_json::from_str(r#"{ "crash_detection": true }"#).unwrap(),
        Config::default().with_flags(["--crash-detection".to_owned()]).unwrap().0,
    ] {
        assert!(config.crash_detection);
    }
}

const METRICS: &[(&str, Kind)] = &[
    ("ha_crashes_reported_total", Kind::Counter),
    ("ha_store_bytes", Kind::Gauge),
    ("ha_store_limit_bytes", Kind::Gauge),
];

fn metrics() {
    for (name, kind) in METRICS {
        let metric = ha::metrics::ALL.iter().find(|metric| metric.name == *name);
        assert_eq!(metric.map(|metric| &metric.kind), Some(kind), "{name}");
    }
}
