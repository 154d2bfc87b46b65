//! Pins what deployments of the last release set and read: features, URLs, variables and metrics.
//!
//! `ha-backend-kubernetes/tests/faults/released.rs` has the options of `kubernetes://`.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use ha::metrics::Kind::{self, Counter, Gauge, Histogram};
use ha::spi::Scope;
use ha::{Config, StoreUrl};
use ha_conformance::Missing;
use ha_conformance::servers::{Test, need, run_trials, trials};
use ha_core::tls::TlsFiles;

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("settings":
        each_feature_is_there,
        each_form_and_option_of_a_url_is_known,
        each_variable_field_and_flag_is_read,
        each_metric_has_its_name_its_kind_and_its_labels,
    );
    run_trials(2, trials(&[], &[tests]))
}

/// The folder of each package, and its features.
const FEATURES: &[(&str, &str)] = &[
    (
        "ha-toolkit",
        "cron etcd etcd-lite etcd-client kerberos kubernetes kubernetes-standalone local metrics \
         mysql postgres postgres-lite redis redis-lite tls-own-provider tls-ring tower zk \
         zk-lite zookeeper-client",
    ),
    ("ha-core", "cron metrics test-util tls tls-own-provider tls-ring tower"),
    ("ha-backend-etcd", "etcd-client"),
    ("ha-backend-kubernetes", "standalone"),
    ("ha-backend-mysql", "default tls"),
    ("ha-backend-zk", "kerberos zookeeper-client"),
    ("ha-python", "default etcd etcd-client kubernetes local mysql postgres redis zk"),
    (
        "hactl",
        "default etcd etcd-client kerberos kubernetes local mysql postgres redis zk \
         zookeeper-client",
    ),
    ("tests", "sim servers"),
    ("examples", "console etcd mysql postgres redis zk"),
];

fn each_feature_is_there() {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    for (package, features) in FEATURES {
        let manifest = std::fs::read_to_string(workspace.join(package).join("Cargo.toml")).unwrap();
        let manifest: toml::Table = manifest.parse().unwrap();
        for feature in features.split(' ') {
            assert!(
                manifest["features"].get(feature).is_some(),
                "{package} has lost the feature `{feature}`"
            );
        }
    }
}

const URLS: &[&str] = &[
    "etcd://user:password@a,b:2380?prefix=/platform&timeout=250ms&hold=30s",
    "etcds://a?ca=/missing/ca.pem&cert=/missing/cert.pem&key=/missing/key.pem&domain=d",
    "etcd://a?client=own",
    "etcd://a?client=etcd-client",
    "local:///var/lib/ha.db",
    "local:///var/lib/ha.db?timeout=500ms&synchronous=normal",
    "local:///var/lib/ha.db?timeout=2s&synchronous=full",
    "mysql://app:password@a:3307,b/platform?failover=async&hold=30s&poll=50ms&timeout=1s&connect_timeout=1s",
    "mariadb://app@localhost/platform?failover=none&migrate=no&unix_socket=/run/mysqld/mysqld.sock",
    "mysql://app@a/platform?ssl_mode=verify_identity&ssl_ca=ca.pem&ssl_name=d&ssl_cert=a.pem&ssl_key=a.key",
    "mysql://app@a/platform?ssl-mode=required",
    "mysql+pymysql://app@a/platform?ssl_check_hostname=true&ssl_verify_cert=true&ssl_verify_identity=true",
    "mysql+pymysql://app@a/platform?ssl_disabled=true&autocommit=1&binary_prefix=1&charset=utf8&collation=a",
    "mysql+pymysql://app@a/platform?plugin=a&read_timeout=1&use_unicode=1&write_timeout=1",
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
    "host=a,b port=5432,5433 dbname='my shop' user=app password=p",
    "postgres://%2Frun%2Fpostgresql:5433/platform",
    "postgres://app:@a/platform?hostaddr=192.0.2.1&prepare=no",
    "postgres://app@a/platform?passfile=/missing/pgpass&fallback_application_name=shop&prepare=yes",
    "postgres://app@a/platform?target_session_attrs=primary&gssencmode=prefer",
    "postgres://app@a/platform?requiressl=1&sslcertmode=disable&ssl_min_protocol_version=TLSv1.2",
    "postgres://app@a/platform?keepalives=1&keepalives_idle=30&keepalives_interval=10&keepalives_count=3",
    "postgres://app@a/platform?tcp_user_timeout=9000&client_encoding=UTF8&load_balance_hosts=disable",
    "postgres://app@a/platform?sslcompression=0&sslsni=1&sslnegotiation=postgres&krbsrvname=postgres",
    "postgresql+psycopg://app@/platform?host=a&host=b&prepare_threshold=0",
    "postgresql+asyncpg://app@a/platform?prepared_statement_cache_size=0&command_timeout=60",
    "jdbc:postgresql:platform",
    "jdbc:postgresql://a/platform?user=app&password=p&ssl=true&ApplicationName=shop&loginTimeout=5",
    "jdbc:postgresql://a,b/platform?targetServerType=primary&currentSchema=shop&reWriteBatchedInserts=true",
    "postgresql://app@a/platform?schema=public&pgbouncer=true&sslaccept=strict",
    "postgresql://app@a/platform?connection_limit=5&pool_timeout=10&socket_timeout=5&supa=base-pooler.x",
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
    "postgres://app@a/platform?sslmode=verify-ca&sslrootcert=/missing/ca.pem&sslcert=/missing/a&sslkey=/missing/b",
    "redis://10.0.0.1:6379/2?timeout=250ms&hold=30s&prefix=platform&first_use=grant&acks=1",
    "redis://user:password@h?first_use=hold&eviction=accept",
    "redis://:password@h?eviction=refuse&acks=0",
    "redis+unix:///run/redis.sock",
    "redis+sentinel://a,b:26380,c/main?db=2&acks=all&sentinel_user=u&sentinel_password=p",
    "redis+cluster://a,b:7000,c?acks=all",
    "rediss://h",
    "rediss+sentinel://a,b/main",
    "rediss+cluster://a,b",
    "rediss://h?ca=/missing/ca.pem&cert=/missing/cert.pem&key=/missing/key.pem&domain=d",
    "redis://h?failover=none",
    "redis://h?failover=async",
    "redis+sentinel://a/main?sentinel_password_file=/missing/password",
    "zk://a,b:2182/chroot?timeout=1s&hold=1m&acl=open",
    "zk://user:password@a?auth=digest&acl=creator",
    "zk://user:password@a?auth=sasl",
    "zks://a?ca=/missing/ca.pem&cert=/missing/cert.pem&key=/missing/key.pem",
    "zk://a?client=own&acl=OPEN",
    "zk://a?client=zookeeper-client",
    "zk://a?auth=kerberos&principal=zookeeper/a",
    "zk://a?forget_after=7d",
];

/// The schemes of PostgreSQL in other clients.
const SCHEMES: &str = "postgis pgsql psql timescale timescalegis prometheus_postgresql prometheus_postgis";

/// The options of other clients of PostgreSQL that are accepted with any value.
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

fn each_form_and_option_of_a_url_is_known() {
    // Some of the URLs use TLS, and name no certificate authority.
    need(TlsFiles::new(None, None, None).load("test URLs with TLS").map_err(Missing::new));
    let schemes = SCHEMES.split(' ').map(|scheme| format!("{scheme}://app@a/platform"));
    let options = IGNORED.split(' ').map(|option| format!("postgres://app@a/platform?{option}=1"));
    for url in URLS.iter().map(|url| (*url).to_owned()).chain(schemes).chain(options) {
        let Err(error) = StoreUrl::parse(&url).and_then(|url| ha::config::open(&url)) else { continue };
        // This machine lacks the files, and this build may lack a transport.
        let said = error.to_string();
        let lacks_transport =
            (url.contains("-client") || url.contains("kerberos")) && said.contains("feature");
        assert!(said.contains("/missing/") || lacks_transport, "{url} is refused: {said}");
    }
}

/// The variable, the field, the flag, and a value.
const SETTINGS: [[&str; 4]; 9] = [
    ["HA_URL", "url", "--url", "redis://user@h"],
    ["HA_NAMESPACE", "namespace", "--namespace", "platform"],
    ["HA_NODE", "node", "--node", "box-1"],
    ["HA_TTL", "ttl", "--ttl", "1m30s"],
    ["HA_PASSWORD_FILE", "password_file", "--password-file", "/run/secrets/ha"],
    ["HA_CONNECT_TIMEOUT", "connect_timeout", "--connect-timeout", "500ms"],
    ["HA_CAPABILITIES", "capabilities", "--capabilities", "timers,rules"],
    ["HA_REQUIRE", "require", "--require", "hosts"],
    ["HA_RENEW_EVERY", "renew_every", "--renew-every", "2s"],
];
const SWITCHES: [[&str; 3]; 2] = [
    ["HA_EXCLUSIVE_IDENTITY", "exclusive_identity", "--exclusive-identity"],
    ["HA_CRASH_DETECTION", "crash_detection", "--crash-detection"],
];

fn each_variable_field_and_flag_is_read() {
    let switches = SWITCHES.map(|[variable, field, flag]| [variable, field, flag, "true"]);
    let all = [&SETTINGS[..], &switches].concat();
    let variable = |name| Ok(all.iter().find(|row| row[0] == name).map(|row| row[3].to_owned()));
    let fields: serde_json::Value = all.iter().map(|row| (row[1], row[3])).collect();
    let flags = SETTINGS.iter().flat_map(|row| [row[2], row[3]]).chain(SWITCHES.map(|row| row[2]));
    for config in [
        Config::default().with_variables(variable).unwrap(),
        serde_json::from_value(fields).unwrap(),
        Config::default().with_flags(flags.map(str::to_owned)).unwrap().0,
    ] {
        assert_eq!(config.url.as_ref().and_then(StoreUrl::user), Some("user"));
        assert_eq!((config.namespace.as_deref(), config.node.as_deref()), (Some("platform"), Some("box-1")));
        assert_eq!(config.ttl, Some(Duration::from_secs(90)));
        assert_eq!(config.password_file.as_deref(), Some(Path::new("/run/secrets/ha")));
        assert_eq!(config.connect_timeout, Some(Duration::from_millis(500)));
        assert_eq!(config.capabilities, ["timers", "rules"]);
        assert_eq!(config.require, Some(Scope::Hosts));
        assert_eq!(config.renew_every, Some(Duration::from_secs(2)));
        assert!(config.exclusive_identity && config.crash_detection);
    }

    let password = |name| Ok((name == "HA_PASSWORD").then(|| "secret".to_owned()));
    assert!(Config::default().with_variables(password).unwrap().password.is_some());
    let file = r#"{ "password": "secret", "capabilities": ["timers"], "crash_detection": true }"#;
    let config: Config = serde_json::from_str(file).unwrap();
    assert!(config.password.is_some() && config.capabilities == ["timers"] && config.crash_detection);
}

const METRICS: &[(&str, Kind, &[&str])] = &[
    ("ha_session_up", Gauge, &[]),
    ("ha_session_suspect", Gauge, &[]),
    ("ha_session_remaining_seconds", Gauge, &[]),
    ("ha_sessions_opened_total", Counter, &[]),
    ("ha_sessions_lost_total", Counter, &["reason"]),
    ("ha_opens_failed_total", Counter, &[]),
    ("ha_renewal_seconds", Histogram, &[]),
    ("ha_renewals_failed_total", Counter, &[]),
    ("ha_requests_total", Counter, &["operation", "result"]),
    ("ha_request_seconds", Histogram, &["operation"]),
    ("ha_commits_in_doubt_total", Counter, &["resolved"]),
    ("ha_watches_opened_total", Counter, &[]),
    ("ha_watch_snapshots_total", Counter, &[]),
    ("ha_watch_interruptions_total", Counter, &[]),
    ("ha_watch_lag_revisions", Gauge, &[]),
    ("ha_discontinuities_total", Counter, &[]),
    ("ha_leader", Gauge, &["election"]),
    ("ha_term", Gauge, &["election"]),
    ("ha_takeover_seconds", Histogram, &["election"]),
    ("ha_member", Gauge, &["group"]),
    ("ha_members", Gauge, &["group"]),
    ("ha_granted_total", Counter, &["kind"]),
    ("ha_ended_total", Counter, &["kind", "reason"]),
    ("ha_wait_seconds", Histogram, &["kind"]),
    ("ha_hold_seconds", Histogram, &["kind"]),
    ("ha_partition_moves_total", Counter, &["partitions"]),
    ("ha_partition_steps_total", Counter, &["partitions"]),
    ("ha_partitions_unplaced", Gauge, &["partitions"]),
    ("ha_partition_work_ended_total", Counter, &["partitions", "how"]),
    ("ha_planner_failures_total", Counter, &["partitions"]),
    ("ha_crashes_reported_total", Counter, &[]),
    ("ha_stalls", Gauge, &["recipe", "cause"]),
    ("ha_overruns_total", Counter, &[]),
    ("ha_gauges_read_timestamp_seconds", Gauge, &[]),
    ("ha_work_set_items", Gauge, &["work_set", "state"]),
    ("ha_work_set_oldest_ready_seconds", Gauge, &["work_set"]),
    ("ha_work_set_workers", Gauge, &["work_set"]),
    ("ha_work_set_paused", Gauge, &["work_set"]),
    ("ha_job_last_success_timestamp_seconds", Gauge, &["job_name"]),
    ("ha_job_last_start_timestamp_seconds", Gauge, &["job_name"]),
    ("ha_job_next_due_timestamp_seconds", Gauge, &["job_name"]),
    ("ha_job_running", Gauge, &["job_name"]),
    ("ha_job_paused", Gauge, &["job_name"]),
    ("ha_job_unreadable", Gauge, &["job_name"]),
    ("ha_store_bytes", Gauge, &[]),
    ("ha_store_limit_bytes", Gauge, &[]),
    ("ha_problems", Gauge, &["cause", "severity"]),
    ("ha_problems_read_timestamp_seconds", Gauge, &[]),
    ("ha_attempts_total", Counter, &["work_set", "outcome"]),
    ("ha_attempt_seconds", Histogram, &["work_set"]),
];

fn each_metric_has_its_name_its_kind_and_its_labels() {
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
