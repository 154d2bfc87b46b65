//! The connection parameters of libpq, from the URL, the service file and the environment, in that
//! order. The options of other clients are translated into them.
//!
//! Every keyword of libpq is in one of three tables: used, refused or ignored. A setting that makes
//! a connection more secure is never in the last.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;

use ha_core::{Error, ErrorKind, StoreUrl};

use crate::service_file::ServiceFiles;

/// The options of the toolkit. Only the URL sets them.
const OWN: &[&str] = &["schema", "failover", "durability", "hold", "timeout", "migrate", "listen", "prepare"];

/// The parameters that are used, each with its variable.
#[rustfmt::skip]
const USED: &[(&str, &str)] = &[
    ("host", "PGHOST"), ("hostaddr", "PGHOSTADDR"), ("port", "PGPORT"), ("dbname", "PGDATABASE"),
    ("user", "PGUSER"), ("password", "PGPASSWORD"), ("passfile", "PGPASSFILE"), ("service", "PGSERVICE"),
    ("options", "PGOPTIONS"), ("application_name", "PGAPPNAME"), ("fallback_application_name", ""),
    ("connect_timeout", "PGCONNECT_TIMEOUT"), ("target_session_attrs", ""),
    ("sslmode", "PGSSLMODE"), ("requiressl", "PGREQUIRESSL"), ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"), ("sslkey", "PGSSLKEY"), ("sslcertmode", "PGSSLCERTMODE"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"), ("channel_binding", "PGCHANNELBINDING"),
    ("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION"), ("gssencmode", "PGGSSENCMODE"),
    ("sslcrl", "PGSSLCRL"), ("sslcrldir", "PGSSLCRLDIR"), ("sslsni", "PGSSLSNI"),
    ("sslnegotiation", "PGSSLNEGOTIATION"), ("require_auth", "PGREQUIREAUTH"),
    // JDBC, Prisma, Rails and Npgsql.
    ("ssl", ""), ("login_timeout", ""), ("target_server_type", ""), ("sslaccept", ""), ("pgbouncer", ""),
    ("prepared_statements", ""), ("trust_server_certificate", ""), ("check_certificate_revocation", ""),
];

/// The parameters that ask for a check or a credential that the client lacks, each with its
/// variable. Connecting without it would weaken security.
#[rustfmt::skip]
const REFUSED: &[(&str, &str)] = &[
    ("requirepeer", "PGREQUIREPEER"), ("assume_role", ""),
    ("sslpassword", ""), ("sslpasswordcallback", ""), ("sslidentity", ""),
    ("sslfactory", ""), ("sslfactoryarg", ""), ("sslhostnameverifier", ""), ("socket_factory", ""),
    ("authentication_plugin_class_name", ""), ("oauth_issuer", ""), ("oauth_client_id", ""),
    ("oauth_client_secret", ""), ("oauth_scope", ""), ("scram_client_key", ""), ("scram_server_key", ""),
];

/// The parameters that tune another client.
#[rustfmt::skip]
const IGNORED: &[&str] = &[
    // libpq
    "keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout",
    "client_encoding", "load_balance_hosts", "sslcompression", "sslkeylogfile",
    "min_protocol_version", "max_protocol_version", "krbsrvname", "gsslib",
    "gssdelegation",
    // Settings of the server, which drivers of Go pass on. The SQL of the store does not depend on them.
    "search_path", "timezone", "datestyle", "statement_timeout", "lock_timeout",
    "idle_in_transaction_session_timeout",
    // Rails
    "adapter", "pool", "encoding", "reconnect", "checkout_timeout", "idle_timeout", "reaping_frequency",
    "max_connections", "min_connections", "max_age", "keepalive", "min_threads", "max_threads", "query_cache",
    "connection_retries", "retry_deadline", "verify_timeout", "advisory_locks", "schema_search_path",
    "schema_order", "min_messages", "statement_limit", "insert_returning", "template", "collation", "ctype",
    "migrations_paths", "schema_dump", "schema_cache_path", "database_tasks", "use_metadata_table",
    "postgis_extension", "postgis_schema",
    // Django
    "engine", "conn_max_age", "conn_health_checks", "atomic_requests", "autocommit",
    "disable_server_side_cursors", "server_side_binding", "isolation_level",
    // Npgsql
    "pooling", "min_pool_size", "max_pool_size", "minimum_pool_size", "maximum_pool_size",
    "connection_lifetime", "connection_idle_lifetime", "connection_pruning_interval", "cancellation_timeout",
    "include_error_detail", "persist_security_info", "no_reset_on_close", "max_auto_prepare", "multiplexing",
    "enlist",
    // SQLAlchemy and its drivers
    "async_fallback", "prepared_statement_cache_size", "command_timeout", "prepare_threshold", "charset",
    // Prisma, and the mark of Supabase
    "supa",
    "connection_limit", "pool_timeout", "socket_timeout", "statement_cache_size", "max_connection_lifetime",
    "max_idle_connection_lifetime",
    // JDBC
    "current_schema", "tcp_keep_alive", "tcp_no_delay", "cancel_signal_timeout", "ssl_response_timeout",
    "prepared_statement_cache_queries", "prepared_statement_cache_size_mib", "prefer_query_mode", "autosave",
    "cleanup_savepoints", "default_row_fetch_size", "adaptive_fetch", "max_result_buffer", "binary_transfer",
    "binary_transfer_enable", "binary_transfer_disable", "re_write_batched_inserts", "stringtype",
    "unknown_length", "read_only", "read_only_mode", "assume_min_server_version", "protocol_version",
    "host_recheck_seconds", "send_buffer_size", "receive_buffer_size", "escape_syntax_call_mode",
    "disable_column_sanitiser", "database_metadata_cache_fields", "allow_encoding_changes", "logger_level",
    "logger_file", "log_unclosed_connections", "log_server_error_detail", "kerberos_server_name",
    "jaas_application_name", "jaas_login", "use_spnego",
];

/// What a process finds around it. Tests have their own.
pub(crate) struct Environment<'a> {
    pub(crate) variable: &'a dyn Fn(&str) -> Option<OsString>,
    pub(crate) home: Option<PathBuf>,
    /// The name of the effective user. As in libpq, `USER` does not count.
    pub(crate) user: fn() -> Option<String>,
}

/// The parameters of one connection.
pub(crate) struct Parameters<'a> {
    url: &'a StoreUrl,
    values: BTreeMap<&'static str, Value>,
    /// The only value that need not be text.
    pub(crate) password: Option<Password>,
    /// The names of those that have no meaning here.
    pub(crate) ignored: Vec<&'static str>,
    /// The variables that have a part in choosing the database.
    pub(crate) variables: Vec<&'static str>,
}

/// A password. `Debug` shows only its origin.
#[derive(Clone)]
pub(crate) struct Password {
    pub(crate) bytes: Vec<u8>,
    /// Where the user has set it, for errors.
    pub(crate) origin: String,
}

/// An empty text means the default, and hides the value of a later source.
struct Value {
    text: String,
    /// Where the user has set it, for errors.
    origin: String,
}

impl<'a> Parameters<'a> {
    pub(crate) fn new(url: &'a StoreUrl, environment: &Environment<'_>) -> Result<Self, Error> {
        let mut all =
            Self { url, values: BTreeMap::new(), password: None, ignored: Vec::new(), variables: Vec::new() };
        for (key, value) in url.options().filter(|(key, _)| !OWN.contains(key)) {
            all.add(key, value.as_bytes(), format!("option \"{key:.40}\""))?;
        }
        all.add_parts_of_url()?;
        let variable = |name: &str| (environment.variable)(name).filter(|value| !value.is_empty());
        let named_service = || Some(variable("PGSERVICE")?.to_string_lossy().into_owned());
        if let Some(service) = all.text("service").map(str::to_owned).or_else(named_service) {
            let of_system = variable("PGSYSCONFDIR").unwrap_or_else(|| "/etc/postgresql-common".into());
            let files = ServiceFiles {
                named: variable("PGSERVICEFILE").map(PathBuf::from),
                of_user: environment.home.as_ref().map(|home| home.join(".pg_service.conf")),
                of_system: PathBuf::from(of_system).join("pg_service.conf"),
            };
            for line in files.service(service.trim()).map_err(|reason| all.error(reason))? {
                all.add(&line.key, &line.value, format!("option \"{:.40}\" in {}", line.key, line.place))?;
            }
        }
        for (key, name) in USED.iter().chain(REFUSED).filter(|(_, name)| !name.is_empty()) {
            if let Some(value) = variable(name) {
                all.add_variable(key, name, value.as_encoded_bytes())?;
            }
        }
        Ok(all)
    }

    fn add_variable(&mut self, key: &str, name: &'static str, mut value: &[u8]) -> Result<(), Error> {
        // An address from the environment must not redirect a host that the URL names.
        let is_for_other_host = key == "hostaddr" && (!self.url.hosts().is_empty() || self.is_in_url("host"));
        if is_for_other_host || self.values.contains_key(key) {
            return Ok(());
        }
        if ["host", "hostaddr", "port", "dbname", "user", "service"].contains(&key) {
            self.variables.push(name);
        }
        while let [shorter @ .., b'\r' | b'\n'] = value {
            value = shorter;
        }
        // A password may begin or end with a space.
        self.add(
            key,
            if key == "password" { value } else { value.trim_ascii() },
            format!("the variable {name}"),
        )
    }

    /// Sets a parameter, unless an earlier source has.
    fn add(&mut self, key: &str, bytes: &[u8], origin: String) -> Result<(), Error> {
        // JDBC writes `applicationName` for `application_name`.
        let letters = |name: &str| name.to_ascii_lowercase().replace('_', "");
        let is_meant = |name: &&'static str| letters(name) == letters(key);
        if let Some(name) = USED.iter().map(|(name, _)| *name).find(is_meant) {
            if self.values.contains_key(name) {
                return Ok(());
            }
            if name == "password" {
                self.password = Password::new(bytes.to_vec(), origin.clone());
            } else if str::from_utf8(bytes).is_err() && !name.ends_with("application_name") {
                return Err(self.error(format_args!("{origin}: it is not UTF-8; convert it")));
            }
            self.values.insert(name, Value { text: String::from_utf8_lossy(bytes).into_owned(), origin });
        } else if let Some(name) = IGNORED.iter().copied().find(is_meant) {
            self.ignored.push(name);
        } else if REFUSED.iter().map(|(name, _)| name).any(is_meant) {
            if bytes.is_empty() {
                return Ok(());
            }
            let reason = "this client cannot do what it asks for, and ignoring it would weaken security; \
                          remove it if that is acceptable";
            return Err(self.error(format_args!("{origin}: {reason}")));
        } else {
            let own = OWN.join(", ");
            return Err(
                self.error(format_args!("unknown {origin}; the options are those of libpq, and {own}"))
            );
        }
        Ok(())
    }

    /// The options `host`, `port` and `dbname` replace the parts of the URL that mean the same.
    fn add_parts_of_url(&mut self) -> Result<(), Error> {
        let url = self.url;
        let join = |parts: Vec<String>| parts.join(",");
        let hosts = join(url.hosts().iter().map(|host| host.name().to_owned()).collect());
        // As in libpq, `PGPORT` counts for one host, but not for a list.
        let has_port = url.hosts().len() > 1 || url.hosts().iter().any(|host| host.port().is_some());
        let ports = if has_port {
            join(url.addresses().map(|(_, port)| port.to_string()).collect())
        } else {
            String::new()
        };
        let parts = [
            ("host", hosts.as_str()),
            ("port", ports.as_str()),
            ("dbname", url.path().strip_prefix('/').unwrap_or_default()),
            ("user", url.user().unwrap_or_default()),
            ("password", url.password().map_or("", |password| password.expose())),
        ];
        let mut given = parts.into_iter().filter(|(_, text)| !text.is_empty());
        given.try_for_each(|(key, text)| self.add(key, text.as_bytes(), format!("the {key} of the url")))
    }

    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(|value| value.text.as_str()).filter(|text| !text.is_empty())
    }

    /// Where the user has set `key`, for errors.
    pub(crate) fn origin<'k>(&'k self, key: &'k str) -> &'k str {
        self.values.get(key).map_or(key, |value| &value.origin)
    }

    /// Whether the URL has both options, and `key` is the later one.
    pub(crate) fn follows_in_url(&self, key: &str, earlier: &str) -> bool {
        self.url.options().skip_while(|(it, _)| *it != earlier).any(|(it, _)| it == key)
    }

    pub(crate) fn is_in_url(&self, key: &str) -> bool {
        self.url.option(key).is_some()
    }

    /// What the value of `key` stands for among `words`, in any letter case.
    pub(crate) fn choice<T: Copy>(&self, key: &str, words: &[(&str, T)]) -> Result<Option<T>, Error> {
        let Some(Value { text, .. }) = self.values.get(key) else { return Ok(None) };
        if let Some((_, meaning)) = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)) {
            return Ok(Some(*meaning));
        }
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        Err(self.refuse(key, format_args!("it is {}", words.join(" or "))))
    }

    /// Refuses every value of `key` but these `words`.
    pub(crate) fn allow(&self, key: &str, words: &[&str]) -> Result<(), Error> {
        self.choice(key, &words.iter().map(|word| (*word, ())).collect::<Vec<_>>()).map(drop)
    }

    /// The error for a value of `key` that cannot be used. It does not show the value.
    pub(crate) fn refuse(&self, key: &str, reason: impl fmt::Display) -> Error {
        self.error(format_args!("{}: {reason}", self.origin(key)))
    }

    fn error(&self, reason: impl fmt::Display) -> Error {
        Error::new(ErrorKind::InvalidInput, "use the store url").on(self.url).because(reason)
    }
}

impl Password {
    /// As in libpq, an empty password is none.
    pub(crate) fn new(bytes: Vec<u8>, origin: String) -> Option<Self> {
        (!bytes.is_empty()).then_some(Self { bytes, origin })
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Password").field("origin", &self.origin).finish_non_exhaustive()
    }
}
