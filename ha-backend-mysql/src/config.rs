//! The options of a URL.

use std::fmt;
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::{Error, ErrorKind, PasswordSource, Scheme, StoreUrl};

use crate::schema;
use crate::tls::{self, Tls};

const OPTIONS: &[&str] =
    &["connect_timeout", "durability", "failover", "hold", "migrate", "poll", "timeout", "unix_socket"];
/// Options of SQLAlchemy and its drivers that concern only the service's own queries.
const IGNORED: &[&str] = &[
    "autocommit",
    "binary_prefix",
    "charset",
    "collation",
    "plugin",
    "read_timeout",
    "use_unicode",
    "write_timeout",
];

/// Where a MySQL or MariaDB store is, and how to use it.
#[derive(Clone, Debug)]
pub struct MysqlConfig {
    pub(crate) endpoints: Vec<Endpoint>,
    pub(crate) user: String,
    pub(crate) password: Option<PasswordSource>,
    pub(crate) database: String,
    pub(crate) tls: Tls,
    pub(crate) failover: Failover,
    pub(crate) accepts_loss: bool,
    /// Whether the backend installs a missing schema.
    pub(crate) migrates: bool,
    /// The least time for which grants are held back after a rollback.
    pub(crate) hold: Duration,
    /// The longest pause between two polls of the watches, where they cannot share a wait.
    pub(crate) poll: Duration,
    pub(crate) timeout: Duration,
    pub(crate) connect_timeout: Duration,
}

/// What can take the place of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failover {
    /// Any server. It serves only with evidence that its predecessor has stopped.
    Auto,
    /// A replica, once the old primary has stopped.
    Async,
    /// No other server.
    None,
}

/// One server of the URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Endpoint {
    Host { name: String, port: u16 },
    Socket(String),
}

impl MysqlConfig {
    /// Reads a `mysql:` or `mariadb:` URL. It may name a driver, as in `mysql+pymysql:`.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, a missing user or database, or an unknown or malformed
    /// option.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        let refuse =
            |reason| Error::new(ErrorKind::InvalidInput, "use the store url").on(url).because(reason);
        if url.scheme() != Scheme::Mysql {
            return Err(refuse(
                "it is not a url of MySQL or MariaDB; write it like mysql://user@host/database",
            ));
        }
        if url.option("read_default_file").is_some() || url.option("read_default_group").is_some() {
            return Err(refuse(
                "no file of options is read, and it may ask for TLS; remove read_default_file and \
                 read_default_group, and write its ssl-ca like mysql://user@host/database?ssl_ca=/etc/ca.pem",
            ));
        }
        let options = UrlOptions::new(url, &[OPTIONS, tls::OPTIONS, IGNORED].concat())?;
        let user =
            url.user().ok_or_else(|| refuse("it names no user; write it like mysql://user@host/database"))?;
        let database = url.path().trim_matches('/');
        if database.is_empty() {
            return Err(refuse("it names no database; write it like mysql://user@host/database"));
        }
        let endpoints: Vec<_> = match options.text("unix_socket") {
            Some(path) => vec![Endpoint::Socket(path.to_owned())],
            None => {
                url.addresses().map(|(name, port)| Endpoint::Host { name: name.to_owned(), port }).collect()
            }
        };
        if endpoints.is_empty() {
            return Err(refuse(
                "it names no server; write it like mysql://user@host/database, or add unix_socket=/path",
            ));
        }
        let failovers = [("auto", Failover::Auto), ("async", Failover::Async), ("none", Failover::None)];
        let failover = options.choice("failover", &failovers)?.unwrap_or(Failover::Auto);
        if failover == Failover::None && endpoints.len() > 1 {
            return Err(options.refuse("failover", "`none` is for one server, and the url names several"));
        }
        Ok(Self {
            endpoints,
            user: user.to_owned(),
            password: url.password_source(),
            database: database.to_owned(),
            tls: Tls::from_options(options)?,
            failover,
            accepts_loss: options.accepts_loss()?,
            migrates: tls::flag(options, "migrate")?.unwrap_or(true),
            hold: options.duration("hold")?.unwrap_or_default(),
            poll: positive(options, "poll")?.unwrap_or(Duration::from_millis(100)),
            timeout: positive(options, "timeout")?.unwrap_or(Duration::from_secs(3)),
            connect_timeout: positive(options, "connect_timeout")?.unwrap_or(Duration::from_secs(3)),
        })
    }

    /// The SQL that installs the store in the database of the URL, as a script for the `mysql` or
    /// `mariadb` client.
    #[must_use]
    pub fn schema_sql(&self) -> String {
        schema::script(&self.database)
    }

    /// The SQL that lets `user` at `host` use an installed store, and nothing else. The host `%`
    /// matches all.
    #[must_use]
    pub fn grants_sql(&self, user: &str, host: &str) -> String {
        schema::grants(&self.database, user, host)
    }
}

/// A duration above zero. A plain number is seconds, as the drivers of Python read it.
fn positive(options: UrlOptions<'_>, key: &str) -> Result<Option<Duration>, Error> {
    let duration = match options.text(key).and_then(|text| text.parse().ok()) {
        Some(seconds) => Some(Duration::from_secs(seconds)),
        None => options.duration(key)?,
    };
    if duration.is_some_and(|it| it.is_zero() || it > Duration::from_secs(3_600)) {
        return Err(options.refuse(key, "it is above zero, and at most an hour"));
    }
    Ok(duration)
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host { name, port } if name.contains(':') => write!(f, "[{name}]:{port}"),
            Self::Host { name, port } => write!(f, "{name}:{port}"),
            Self::Socket(path) => f.write_str(path),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Endpoint, MysqlConfig};

    fn config(url: &str) -> Result<MysqlConfig, ha_core::Error> {
        MysqlConfig::from_url(&url.parse()?)
    }

    #[test]
    fn the_url_of_an_openstack_service_is_taken_as_it_is() {
        let url =
            "mysql+pymysql://congress:trustno1@db/congress?charset=utf8&plugin=dbcounter&connect_timeout=5\n";
        let config = config(url).unwrap();
        assert_eq!(config.endpoints, [Endpoint::Host { name: "db".into(), port: 3306 }]);
        assert_eq!((&*config.user, &*config.database), ("congress", "congress"));
        assert_eq!(config.connect_timeout, Duration::from_secs(5));
        assert!(!format!("{config:?}").contains("trustno1"));
    }

    #[test]
    fn a_socket_takes_the_place_of_the_host() {
        for start in ["MariaDB://app@localhost", "mysql+pymysql://app@", "mysql2://app:@localhost"] {
            let config = config(&format!("{start}/app?unix_socket=/run/mysqld/mysqld.sock")).unwrap();
            assert_eq!(config.endpoints, [Endpoint::Socket("/run/mysqld/mysqld.sock".into())]);
            assert!(config.user == "app" && config.password.is_none());
        }
    }

    #[test]
    fn a_mistake_is_named_without_the_password() {
        for (rest, words) in [
            ("db", "no database"),
            ("/app", "unix_socket="),
            ("db/app?read_default_group=tripleo&read_default_file=/etc/my.cnf", "?ssl_ca="),
            ("db/app?pol=1s", "pol"),
            ("db/app?poll=0s", "above zero"),
            ("db/app?failover=sync", "async or none"),
            ("db1,db2/app?failover=none", "one server"),
            ("db/app?ssl_cert=/c.pem", "ssl_key"),
            ("db/app?ssl_mode=required&ssl_ca=/ca.pem", "verify_ca"),
        ] {
            let error = config(&format!("mysql://app:trustno1@{rest}")).unwrap_err().to_string();
            assert!(error.contains(words) && !error.contains("trustno1"), "{error}");
        }
    }
}
