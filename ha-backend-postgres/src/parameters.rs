//! The connection parameters of libpq, from the URL, the service file and the environment, in that
//! order. The options of JDBC, SQLAlchemy and Prisma are translated into them.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use ha_core::{Error, ErrorKind, StoreUrl};

/// The options of the toolkit. Only the URL sets them.
const OWN: &[&str] = &["schema", "failover", "hold", "timeout", "migrate", "listen", "prepare"];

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
    ("gssencmode", "PGGSSENCMODE"),
    // JDBC and Prisma.
    ("ssl", ""), ("login_timeout", ""), ("target_server_type", ""), ("sslaccept", ""), ("pgbouncer", ""),
];

/// The parameters that ask for a check or a credential that the client lacks, each with its variable.
/// Going on without it would weaken security.
#[rustfmt::skip]
const REFUSED: &[(&str, &str)] = &[
    ("sslcrl", "PGSSLCRL"), ("sslcrldir", "PGSSLCRLDIR"), ("requirepeer", "PGREQUIREPEER"),
    ("require_auth", "PGREQUIREAUTH"), ("sslpassword", ""), ("sslpasswordcallback", ""), ("sslidentity", ""),
    ("sslfactory", ""), ("sslfactoryarg", ""), ("sslhostnameverifier", ""), ("socket_factory", ""),
    ("authentication_plugin_class_name", ""), ("oauth_issuer", ""), ("oauth_client_id", ""),
    ("oauth_client_secret", ""), ("oauth_scope", ""), ("scram_client_key", ""), ("scram_server_key", ""),
];

/// The parameters that tune another client.
#[rustfmt::skip]
const IGNORED: &[&str] = &[
    // libpq
    "keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout",
    "client_encoding", "load_balance_hosts", "sslcompression", "sslsni", "sslnegotiation", "sslkeylogfile",
    "ssl_max_protocol_version", "min_protocol_version", "max_protocol_version", "krbsrvname", "gsslib",
    "gssdelegation",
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
    pub(crate) variable: &'a dyn Fn(&str) -> Option<String>,
    pub(crate) home: Option<PathBuf>,
}

/// The parameters of one connection.
pub(crate) struct Parameters<'a> {
    url: &'a StoreUrl,
    values: BTreeMap<&'static str, Value>,
    /// The names of those that have no meaning here.
    pub(crate) ignored: Vec<&'static str>,
    /// The variables that have a part in choosing the database.
    pub(crate) variables: Vec<&'static str>,
}

struct Value {
    text: String,
    /// Where the user has set it, for errors.
    origin: String,
}

impl<'a> Parameters<'a> {
    pub(crate) fn new(url: &'a StoreUrl, environment: &Environment<'_>) -> Result<Self, Error> {
        let mut all = Self { url, values: BTreeMap::new(), ignored: Vec::new(), variables: Vec::new() };
        for (key, value) in url.options().filter(|(key, _)| !OWN.contains(key)) {
            all.add(key, value, format!("option \"{key:.40}\""))?;
        }
        all.add_parts_of_url()?;
        let variable = |name: &str| (environment.variable)(name).filter(|value| !value.is_empty());
        if let Some(service) = all.text("service").map(str::to_owned).or_else(|| variable("PGSERVICE")) {
            all.add_service(service.trim(), environment)?;
        }
        for (key, name) in USED.iter().chain(REFUSED).filter(|(_, name)| !name.is_empty()) {
            let Some(value) = variable(name) else { continue };
            // A password may begin or end with a space.
            let value = if *key == "password" { value.trim_end_matches(['\r', '\n']) } else { value.trim() };
            // An address from the environment must not redirect a host that the URL names.
            let is_for_other_host =
                *key == "hostaddr" && (!url.hosts().is_empty() || url.option("host").is_some());
            if !is_for_other_host && all.text(key).is_none() {
                all.variables.extend(
                    ["host", "hostaddr", "port", "dbname", "user", "service"].contains(key).then_some(name),
                );
                all.add(key, value, format!("the variable {name}"))?;
            }
        }
        Ok(all)
    }

    /// Sets a parameter, unless an earlier source has.
    fn add(&mut self, key: &str, text: &str, origin: String) -> Result<(), Error> {
        // JDBC writes `applicationName` for `application_name`.
        let letters = |name: &str| name.to_ascii_lowercase().replace('_', "");
        let is_meant = |name: &&'static str| letters(name) == letters(key);
        if let Some(name) = USED.iter().map(|(name, _)| *name).find(is_meant) {
            self.values.entry(name).or_insert(Value { text: text.to_owned(), origin });
        } else if let Some(name) = IGNORED.iter().copied().find(is_meant) {
            self.ignored.push(name);
        } else if REFUSED.iter().map(|(name, _)| name).any(is_meant) {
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
        let (url, join) = (self.url, |parts: Vec<String>| parts.join(","));
        let hosts = join(url.hosts().iter().map(|host| host.name().to_owned()).collect());
        // As in libpq, `PGPORT` counts for one host, but not for a list.
        let has_port = url.hosts().len() > 1 || url.hosts().iter().any(|host| host.port().is_some());
        let ports = join(url.addresses().filter(|_| has_port).map(|(_, port)| port.to_string()).collect());
        let parts = [
            ("host", hosts.as_str()),
            ("port", ports.as_str()),
            ("dbname", url.path().strip_prefix('/').unwrap_or_default()),
            ("user", url.user().unwrap_or_default()),
            ("password", url.password().map_or("", |password| password.expose())),
        ];
        let mut given = parts.into_iter().filter(|(_, text)| !text.is_empty());
        given.try_for_each(|(key, text)| self.add(key, text, format!("the {key} of the url")))
    }

    /// Reads the section `[service]` of the user's service file, or of the system's.
    fn add_service(&mut self, service: &str, environment: &Environment<'_>) -> Result<(), Error> {
        let path = |name: &str| (environment.variable)(name).map(PathBuf::from);
        let own = path("PGSERVICEFILE").or_else(|| Some(environment.home.as_ref()?.join(".pg_service.conf")));
        let of_system = path("PGSYSCONFDIR").unwrap_or_else(|| "/etc/postgresql-common".into());
        for file in own.into_iter().chain([of_system.join("pg_service.conf")]) {
            let text = std::fs::read_to_string(&file).unwrap_or_default();
            let lines = (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim));
            let mut section = lines.skip_while(|(_, line)| *line != format!("[{service}]"));
            if section.next().is_none() {
                continue;
            }
            for (number, line) in section.take_while(|(_, line)| !line.starts_with('[')) {
                if !line.is_empty() && !line.starts_with('#') {
                    let (key, value) = line.split_once('=').unwrap_or_default();
                    self.add(
                        key.trim(),
                        value.trim(),
                        format!("option in line {number} of {}", file.display()),
                    )?;
                }
            }
            return Ok(());
        }
        Err(self.error("its service is in neither PGSERVICEFILE, ~/.pg_service.conf nor PGSYSCONFDIR"))
    }

    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(|value| value.text.as_str())
    }

    pub(crate) fn is_in_url(&self, key: &str) -> bool {
        self.url.option(key).is_some()
    }

    /// What the value of `key` stands for among `words`, in any letter case.
    pub(crate) fn choice<T: Copy>(&self, key: &str, words: &[(&str, T)]) -> Result<Option<T>, Error> {
        let Some(text) = self.text(key) else { return Ok(None) };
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
        let origin = self.values.get(key).map_or(key, |value| &value.origin);
        self.error(format_args!("{origin}: {reason}"))
    }

    fn error(&self, reason: impl fmt::Display) -> Error {
        Error::new(ErrorKind::InvalidInput, "use the store url").on(self.url).because(reason)
    }
}
