//! The options of a URL: those of libpq, and those of the toolkit.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::tls::{TlsFiles, Verification};
use ha_core::{Error, ErrorKind, Scheme, Secret, StoreUrl};
use tokio_postgres::config::ChannelBinding;

#[rustfmt::skip]
const OPTIONS: &[&str] = &[
    "schema", "failover", "hold", "timeout", "migrate", "listen",
    "host", "port", "dbname", "sslmode", "sslrootcert", "sslcert", "sslkey", "channel_binding",
    "connect_timeout", "application_name", "options", "target_session_attrs", "gssencmode",
];

const PORT: u16 = 5432;

/// Longer than a call waits for a lock in the server, so that it usually hears why it failed.
const TIMEOUT: Duration = Duration::from_secs(3);

const YES_OR_NO: &[(&str, bool)] = &[("yes", true), ("no", false), ("true", true), ("false", false)];

/// Where a PostgreSQL store is, and how it is deployed.
#[derive(Clone)]
pub struct PostgresConfig {
    url: StoreUrl,
    pub(crate) endpoints: Vec<Endpoint>,
    pub(crate) login: Login,
    pub(crate) tls: Tls,
    pub(crate) schema: String,
    pub(crate) failover: Failover,
    pub(crate) hold: Duration,
    pub(crate) timeout: Duration,
    pub(crate) connect_timeout: Duration,
    pub(crate) migrates: bool,
    pub(crate) listens: bool,
}

/// One server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Endpoint {
    Tcp(String, u16),
    Socket(PathBuf),
}

#[derive(Clone, Debug)]
pub(crate) struct Login {
    pub(crate) user: Option<String>,
    pub(crate) password: Option<Secret>,
    pub(crate) database: Option<String>,
    pub(crate) application: Option<String>,
    pub(crate) options: Option<String>,
    pub(crate) channel_binding: ChannelBinding,
}

#[derive(Clone, Debug)]
pub(crate) struct Tls {
    pub(crate) mode: SslMode,
    /// Whether the URL says what it wants.
    pub(crate) is_chosen: bool,
    pub(crate) files: TlsFiles,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SslMode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

/// What can take the place of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failover {
    /// A standby that may lack the latest commits.
    Async,
    /// Only a standby that has acknowledged each commit.
    Sync,
    /// Only a server with the same storage.
    None,
}

impl PostgresConfig {
    /// Reads a `postgres://` URL. The README of this crate lists its options.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, and for an unknown or malformed option.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        if url.scheme() != Scheme::Postgres {
            return Err(Error::new(ErrorKind::InvalidInput, "use the store url")
                .on(url)
                .because("it does not name PostgreSQL; write it like postgres://user@host/database"));
        }
        let options = UrlOptions::new(url, OPTIONS)?;
        // The store needs a primary in any case, and the client has no GSSAPI.
        options.choice("target_session_attrs", &[("read-write", ()), ("primary", ()), ("any", ())])?;
        options.choice("gssencmode", &[("disable", ()), ("prefer", ())])?;
        let failovers = [("async", Failover::Async), ("sync", Failover::Sync), ("none", Failover::None)];
        let timeout = options.duration("timeout")?.unwrap_or(TIMEOUT);
        if timeout.is_zero() || timeout > Duration::from_secs(3_600) {
            return Err(options.refuse("timeout", "it is above zero and at most an hour, such as 3s"));
        }
        let hold = options.duration("hold")?.unwrap_or_default();
        if hold > Duration::from_secs(24 * 3_600) {
            return Err(options.refuse("hold", "it is at most a day, such as 30s"));
        }
        let connect_seconds = options.parse::<u16>("connect_timeout", "a number of seconds, such as 10")?;
        let connect_seconds = connect_seconds.filter(|seconds| *seconds > 0).map(u64::from);
        Ok(Self {
            url: url.clone(),
            endpoints: endpoints(url, options)?,
            login: login(url, options)?,
            tls: tls(options, std::env::home_dir().as_deref())?,
            schema: schema(options)?,
            failover: options.choice("failover", &failovers)?.unwrap_or(Failover::Async),
            hold,
            timeout,
            connect_timeout: connect_seconds.map_or(timeout, Duration::from_secs),
            migrates: options.choice("migrate", YES_OR_NO)?.unwrap_or(true),
            listens: options.choice("listen", YES_OR_NO)?.unwrap_or(true),
        })
    }
}

impl fmt::Debug for PostgresConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PostgresConfig").field(&self.url).finish()
    }
}

impl Tls {
    /// As in libpq, a file of authorities is used in every mode.
    pub(crate) fn verification(&self) -> Verification {
        match self.mode {
            SslMode::VerifyFull => Verification::Full,
            _ if self.files.ca.is_some() => Verification::Authority,
            _ => Verification::Nothing,
        }
    }
}

impl Endpoint {
    fn new(host: &str, port: u16) -> Self {
        if host.starts_with('/') {
            return Self::Socket(Path::new(host).join(format!(".s.PGSQL.{port}")));
        }
        Self::Tcp(host.to_owned(), port)
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(host, port) if host.contains(':') => write!(f, "[{host}]:{port}"),
            Self::Tcp(host, port) => write!(f, "{host}:{port}"),
            Self::Socket(path) => path.display().fmt(f),
        }
    }
}

/// The options `host` and `port` replace what stands in front of the path.
fn endpoints(url: &StoreUrl, options: UrlOptions<'_>) -> Result<Vec<Endpoint>, Error> {
    let hosts: Vec<&str> = match options.text("host") {
        Some(hosts) => hosts.split(',').collect(),
        // Where the packages of Debian and Red Hat put the socket, and where other builds do.
        None if url.hosts().is_empty() => vec!["/var/run/postgresql", "/tmp"],
        None => url.addresses().map(|(host, _)| host).collect(),
    };
    let ports: Vec<u16> = match options.text("port") {
        Some(ports) => ports.split(',').map(|port| port.parse().unwrap_or(0)).collect(),
        None if url.hosts().is_empty() => vec![PORT],
        None => url.addresses().map(|(_, port)| port).collect(),
    };
    if hosts.contains(&"") {
        return Err(options.refuse("host", "it is hosts or folders, with one comma between two"));
    }
    if ports.contains(&0) || (ports.len() != 1 && ports.len() != hosts.len()) {
        return Err(options.refuse("port", "it is one number from 1 to 65535, or one for each host"));
    }
    Ok(hosts.iter().zip(ports.iter().cycle()).map(|(host, port)| Endpoint::new(host, *port)).collect())
}

fn login(url: &StoreUrl, options: UrlOptions<'_>) -> Result<Login, Error> {
    use ChannelBinding::{Disable, Prefer, Require};
    let bindings = [("disable", Disable), ("prefer", Prefer), ("require", Require)];
    Ok(Login {
        user: url.user().map(str::to_owned),
        password: url.password().cloned(),
        database: options.text("dbname").or(url.path().strip_prefix('/')).map(str::to_owned),
        application: options.text("application_name").map(str::to_owned),
        options: options.text("options").map(str::to_owned),
        channel_binding: options.choice("channel_binding", &bindings)?.unwrap_or(Prefer),
    })
}

fn tls(options: UrlOptions<'_>, home: Option<&Path>) -> Result<Tls, Error> {
    use SslMode::{Allow, Disable, Prefer, Require, VerifyCa, VerifyFull};
    #[rustfmt::skip]
    let modes = [
        ("disable", Disable), ("allow", Allow), ("prefer", Prefer), ("require", Require),
        ("verify-ca", VerifyCa), ("verify-full", VerifyFull),
    ];
    let chosen = options.choice("sslmode", &modes)?;
    let file = |key: &str, usual: &str| {
        let usual = home.map(|home| home.join(".postgresql").join(usual));
        options.path(key).or_else(|| usual.filter(|path| path.is_file()))
    };
    let trusts_system = options.text("sslrootcert") == Some("system");
    let mode = chosen.unwrap_or(if trusts_system { VerifyFull } else { Prefer });
    let ca = file("sslrootcert", "root.crt").filter(|_| !trusts_system);
    if trusts_system && mode != VerifyFull {
        let reason = "public authorities sign for any name, so sslrootcert=system needs verify-full";
        return Err(options.refuse("sslmode", reason));
    }
    if matches!(mode, VerifyCa | VerifyFull) && ca.is_none() && !trusts_system {
        let reason = "it needs authorities; add sslrootcert=FILE, or sslrootcert=system with verify-full";
        return Err(options.refuse("sslmode", reason));
    }
    let files = TlsFiles::new(ca, file("sslcert", "postgresql.crt"), file("sslkey", "postgresql.key"));
    Ok(Tls { mode, is_chosen: chosen.is_some() || trusts_system, files })
}

/// The name becomes a part of the SQL, so it has only these characters.
fn schema(options: UrlOptions<'_>) -> Result<String, Error> {
    let name = options.text("schema").unwrap_or("ha");
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    if name.len() > 63 || !name.chars().all(fits) || name.starts_with("pg_") {
        return Err(options.refuse("schema", "it has at most 63 of a-z, 0-9 and `_`, and no `pg_` in front"));
    }
    Ok(name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(url: &str) -> Result<PostgresConfig, Error> {
        PostgresConfig::from_url(&StoreUrl::parse(url)?)
    }

    #[test]
    fn hosts_and_ports_are_read_as_libpq_reads_them() {
        for (url, expected) in [
            ("postgresql://a,[::1]:6432/db", "a:5432 [::1]:6432"),
            ("postgres://%2Frun%2Fpg:5433", "/run/pg/.s.PGSQL.5433"),
            ("postgres:///db?host=a,/run&port=1,2", "a:1 /run/.s.PGSQL.2"),
            ("postgres://a:7?host=b,c", "b:7 c:7"),
            ("postgres://", "/var/run/postgresql/.s.PGSQL.5432 /tmp/.s.PGSQL.5432"),
        ] {
            let endpoints: Vec<_> = read(url).unwrap().endpoints.iter().map(Endpoint::to_string).collect();
            assert_eq!(endpoints.join(" "), expected, "{url}");
        }
    }

    #[test]
    fn a_bad_option_is_named_and_no_secret_is_shown() {
        for (query, advice) in [
            ("schema=a;drop", "\"schema\""),
            ("schema=a%22b", "\"schema\""),
            ("port=1,2", "one for each host"),
            ("failover=yes", "async or sync or none"),
            ("sslmode=on", "verify-full"),
            ("sslrootcert=system&sslmode=require", "needs verify-full"),
            ("target_session_attrs=standby", "read-write"),
            ("connect_timeout=1s", "seconds"),
            ("timeout=0s", "above zero"),
            ("sslmod=require", "unknown option"),
        ] {
            let error = read(&format!("postgres://app:trustno1@h/db?{query}")).unwrap_err();
            let text = format!("{error} {error:?}");
            assert!(text.contains(advice) && !text.contains("trustno1"), "{text}");
        }
        assert!(!format!("{:?}", read("postgres://h?user=app&password=trustno1")).contains("trustno1"));
    }

    #[test]
    fn verifying_needs_authorities() {
        let url = StoreUrl::parse("postgres://h?sslmode=verify-ca").unwrap();
        let error = tls(UrlOptions::new(&url, OPTIONS).unwrap(), None).unwrap_err();
        assert!(error.to_string().contains("sslrootcert=FILE"), "{error}");
    }
}
