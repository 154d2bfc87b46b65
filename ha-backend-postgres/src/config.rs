//! Where the store is and how it is deployed: the options of the toolkit, and the meaning of libpq's
//! [parameters](crate::parameters).

mod tls;

use std::fmt;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::{Error, ErrorKind, PasswordSource, Scheme, StoreUrl};
use tokio_postgres::config::ChannelBinding;

use crate::methods::Methods;
use crate::parameters::{Environment, Parameters, Password};
pub(crate) use tls::{SslMode, Tls};

const PORT: u16 = 5432;

/// Where the packages of Debian and Red Hat put the socket, and where other builds do.
pub(crate) const SOCKET_FOLDERS: [&str; 2] = ["/var/run/postgresql", "/tmp"];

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
    pub(crate) accepts_loss: bool,
    pub(crate) hold: Duration,
    pub(crate) timeout: Duration,
    pub(crate) connect_timeout: Duration,
    pub(crate) migrates: bool,
    pub(crate) listens: bool,
    /// Whether calls are prepared; `None` if that depends on the connection.
    pub(crate) prepares: Option<bool>,
    /// The options that have no meaning here.
    pub(crate) ignored: Vec<&'static str>,
    /// The variables that have a part in choosing the database.
    pub(crate) variables: Vec<&'static str>,
}

/// One server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Endpoint {
    /// The client connects to `address`, and expects a certificate for `host`.
    Tcp {
        host: String,
        address: String,
        port: u16,
    },
    Socket {
        folder: String,
        port: u16,
    },
}

#[derive(Clone, Debug)]
pub(crate) struct Login {
    pub(crate) user: Option<String>,
    /// The password of the URL, or what supplies it. It comes before `password`, and that before
    /// `passfile`.
    pub(crate) source: Option<PasswordSource>,
    pub(crate) password: Option<Password>,
    pub(crate) passfile: Option<PathBuf>,
    pub(crate) database: Option<String>,
    pub(crate) application: Option<String>,
    pub(crate) options: Option<String>,
    pub(crate) channel_binding: ChannelBinding,
    /// Those of `require_auth`.
    pub(crate) methods: Option<Methods>,
}

/// What can take the place of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failover {
    /// Any server. It serves only with evidence that its predecessor has stopped.
    Auto,
    /// A standby that may lack the latest commits, once the old primary has stopped.
    Async,
    /// Only a standby that has acknowledged each commit.
    Sync,
    /// Only a server with the same storage.
    None,
}

impl PostgresConfig {
    /// Reads a `postgres://` URL. As in libpq, a service file and the `PG…` variables supply what
    /// it leaves out. [`docs/stores/postgres.md`](ha_core::manual) lists the options.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, for an unknown or malformed option, and for one that asks
    /// for a security check which this client lacks.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        let variable = |name: &str| std::env::var_os(name);
        let user = || whoami::username().ok();
        Self::new(url, &Environment { variable: &variable, home: std::env::home_dir(), user })
    }

    fn new(url: &StoreUrl, environment: &Environment<'_>) -> Result<Self, Error> {
        if url.scheme() != Scheme::Postgres {
            return Err(Error::new(ErrorKind::InvalidInput, "use the store url")
                .on(url)
                .because("it does not name PostgreSQL; write it like postgres://user@host/database"));
        }
        let mut libpq = Parameters::new(url, environment)?;
        let home = environment.home.as_deref();
        // `Parameters` has refused the unknown ones.
        let options = UrlOptions::new(url, &url.options().map(|(key, _)| key).collect::<Vec<_>>())?;
        // The store needs a primary in any case, and the client has no GSSAPI.
        libpq.allow("target_session_attrs", &["read-write", "primary", "any"])?;
        libpq.allow("target_server_type", &["primary", "master", "preferPrimary", "any"])?;
        libpq.allow("gssencmode", &["disable", "allow", "prefer"])?;
        let has_pooler = libpq.choice("pgbouncer", YES_OR_NO)?.unwrap_or(false);
        let failovers = [
            ("auto", Failover::Auto),
            ("async", Failover::Async),
            ("sync", Failover::Sync),
            ("none", Failover::None),
        ];
        let timeout = if has_timeout_of_rails(url) {
            libpq.ignored.push("timeout");
            TIMEOUT
        } else {
            options.duration("timeout")?.unwrap_or(TIMEOUT)
        };
        if timeout.is_zero() || timeout > Duration::from_secs(3_600) {
            return Err(options.refuse("timeout", "it is above zero and at most an hour, such as 3s"));
        }
        let hold = options.duration("hold")?.unwrap_or_default();
        if hold > Duration::from_secs(24 * 3_600) {
            return Err(options.refuse("hold", "it is at most a day, such as 30s"));
        }
        // Rails has this for a pooler, so only `false` says anything.
        let rails_prepares = libpq.choice("prepared_statements", YES_OR_NO)?.filter(|prepares| !prepares);
        let endpoints = endpoints(&libpq)?;
        Ok(Self {
            url: url.clone(),
            login: login(url, &libpq, environment)?,
            tls: Tls::new(&libpq, home, endpoints.iter().any(Endpoint::is_tcp))?,
            endpoints,
            schema: schema(options)?,
            failover: options.choice("failover", &failovers)?.unwrap_or(Failover::Auto),
            accepts_loss: options.accepts_loss()?,
            hold,
            timeout,
            connect_timeout: connect_timeout(&libpq)?.unwrap_or(timeout),
            migrates: options.choice("migrate", YES_OR_NO)?.unwrap_or(true),
            listens: options.choice("listen", YES_OR_NO)?.unwrap_or(!has_pooler),
            prepares: options.choice("prepare", YES_OR_NO)?.or(rails_prepares),
            ignored: libpq.ignored,
            variables: libpq.variables,
        })
    }

    /// The login methods that the server at `endpoint` may ask for. An `sslmode` says how far the
    /// user trusts it.
    pub(crate) fn methods(&self, endpoint: &Endpoint) -> Methods {
        let default = if self.tls.is_chosen || !endpoint.is_tcp() { Methods::Any } else { Methods::Safe };
        self.login.methods.clone().unwrap_or(default)
    }
}

impl fmt::Debug for PostgresConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PostgresConfig").field(&self.url).finish()
    }
}

impl Endpoint {
    fn new(host: &str, address: Option<&str>, port: u16) -> Self {
        if host.starts_with('/') && address.is_none() {
            return Self::Socket { folder: host.to_owned(), port };
        }
        Self::Tcp { host: host.to_owned(), address: address.unwrap_or(host).to_owned(), port }
    }

    pub(crate) fn is_tcp(&self) -> bool {
        matches!(self, Self::Tcp { .. })
    }
}

/// The address to connect to, or the path of the socket.
impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp { address, port, .. } if address.contains(':') => write!(f, "[{address}]:{port}"),
            Self::Tcp { address, port, .. } => write!(f, "{address}:{port}"),
            Self::Socket { folder, port } => {
                Path::new(folder).join(format!(".s.PGSQL.{port}")).display().fmt(f)
            }
        }
    }
}

fn endpoints(libpq: &Parameters<'_>) -> Result<Vec<Endpoint>, Error> {
    let list = |key: &str| libpq.text(key).map(|text| text.split(',').map(str::trim).collect::<Vec<_>>());
    let addresses = list("hostaddr");
    let hosts = list("host").or_else(|| addresses.clone()).unwrap_or_else(|| vec![""]);
    let port = |text: &str| if text.is_empty() { PORT } else { text.parse().unwrap_or(0) };
    let ports: Vec<u16> = list("port").map_or(vec![PORT], |ports| ports.into_iter().map(port).collect());
    let is_name = |host: &str| host.chars().all(|c| c.is_alphanumeric() || "-._:%".contains(c));
    if !hosts.iter().all(|host| host.starts_with('/') || is_name(host)) {
        return Err(libpq.refuse("host", "it is hosts or folders, with one comma between two"));
    }
    if ports.contains(&0) || (ports.len() != 1 && ports.len() != hosts.len()) {
        return Err(libpq.refuse("port", "it is one number from 1 to 65535, or one for each host"));
    }
    let is_address = |text: &str| text.parse::<IpAddr>().is_ok();
    let addresses = addresses.unwrap_or_else(|| vec![""; hosts.len()]);
    if addresses.len() != hosts.len() || !addresses.iter().all(|text| text.is_empty() || is_address(text)) {
        return Err(libpq.refuse("hostaddr", "it is one IP address for each host"));
    }
    let mut endpoints = Vec::new();
    for ((host, address), port) in hosts.into_iter().zip(addresses).zip(ports.into_iter().cycle()) {
        // SQLAlchemy writes `host=name:port`.
        let is_name = !host.starts_with('/') && !is_address(host);
        let with_port = if is_name { host.split_once(':') } else { None };
        let (host, port) =
            with_port.and_then(|(host, port)| Some((host, port.parse().ok()?))).unwrap_or((host, port));
        // An empty item of a list is the default.
        match (host, address) {
            ("", "") => endpoints.extend(SOCKET_FOLDERS.map(|folder| Endpoint::new(folder, None, port))),
            ("", address) => endpoints.push(Endpoint::new(address, None, port)),
            (host, "") => endpoints.push(Endpoint::new(host, None, port)),
            (host, address) => endpoints.push(Endpoint::new(host, Some(address), port)),
        }
    }
    Ok(endpoints)
}

fn connect_timeout(libpq: &Parameters<'_>) -> Result<Option<Duration>, Error> {
    let mut keys = ["connect_timeout", "login_timeout"].into_iter();
    let Some((key, text)) = keys.find_map(|key| Some((key, libpq.text(key)?))) else { return Ok(None) };
    let seconds =
        text.parse::<i32>().ok().ok_or_else(|| libpq.refuse(key, "it is a number of seconds, such as 10"))?;
    Ok(u64::try_from(seconds).ok().filter(|seconds| *seconds > 0).map(Duration::from_secs))
}

fn login(url: &StoreUrl, libpq: &Parameters<'_>, environment: &Environment<'_>) -> Result<Login, Error> {
    use ChannelBinding::{Disable, Prefer, Require};
    let bindings = [("disable", Disable), ("prefer", Prefer), ("require", Require)];
    let text = |key: &str| libpq.text(key).map(str::to_owned);
    let expected = "it is a list of password, md5, scram-sha-256 and none, or of those with a `!` in front";
    let methods = |text| Methods::parse(text).ok_or_else(|| libpq.refuse("require_auth", expected));
    Ok(Login {
        methods: libpq.text("require_auth").map(methods).transpose()?,
        user: text("user").or_else(environment.user),
        source: url.password_source(),
        password: libpq.password.clone(),
        passfile: text("passfile")
            .map(PathBuf::from)
            .or_else(|| Some(environment.home.as_ref()?.join(".pgpass"))),
        database: text("dbname"),
        application: text("application_name").or_else(|| text("fallback_application_name")),
        options: text("options"),
        channel_binding: libpq.choice("channel_binding", &bindings)?.unwrap_or(Prefer),
    })
}

/// Rails has a `timeout` too, in milliseconds and without a unit. It has no effect on PostgreSQL.
fn has_timeout_of_rails(url: &StoreUrl) -> bool {
    url.option("timeout").is_some_and(|text| text.parse().is_ok_and(|millis: u32| millis >= 1_000))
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
mod tests;
