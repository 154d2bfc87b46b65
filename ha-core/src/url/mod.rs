//! The URL of a store, with one parser for all schemes.
//!
//! This file has the parsed [`StoreUrl`], and shows it without its secrets. `scheme` is the table
//! of what each scheme accepts, including the schemes that other crates register. `parse` checks a
//! text against that table, after `postgres` has rewritten the forms of other PostgreSQL clients.
//! `password` supplies a password that can change.

mod parse;
mod password;
mod postgres;
mod scheme;
#[cfg(test)]
mod tests;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use crate::error::{Error, ErrorKind};
use crate::setting::duration;

pub use parse::Host;
pub use password::PasswordSource;
use scheme::{Authority, Credentials, Rule};
pub use scheme::{CustomScheme, Scheme};

/// The characters that [`StoreUrl`] displays as `%xx`, because the parser would read them as
/// syntax.
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'#').add(b'%').add(b'&').add(b'?').add(b'@');
/// The characters to escape in a user name, which ends at a colon, and in a name that is not a
/// path.
const ESCAPED_USER: &AsciiSet = &ESCAPED.add(b'/').add(b':');

/// The location of a store, with the credentials and options for using it.
///
/// | URL | [`path`](Self::path) |
/// |---|---|
/// | `memory:` `memory:name` | the name of the store in this process; empty: the default one |
/// | `local:///var/lib/ha.db` | the absolute path of the file |
/// | `etcd://h1:2379,h2:2379` `etcds://h1` | empty |
/// | `zk://h1:2181,h2/chroot` `zks://h1` | the chroot with its leading slash, or empty |
/// | `redis://h:6379/2` `rediss://h` | the number of the database, or empty |
/// | `redis+sentinel://h1:26379,h2/master` `rediss+sentinel://h1/master` | the name of the master |
/// | `redis+cluster://h1:6379,h2` `rediss+cluster://h1` | empty |
/// | `redis+unix:///run/redis.sock` | the absolute path of the socket |
/// | `postgres://h1:5432,h2/database` `postgresql:///database` | the database with its leading slash, or empty |
/// | `mysql://user@h1:3306,h2/database` `mariadb://…` `mysql+pymysql://…` | the database with its leading slash, or empty |
/// | a [registered](crate::backend::register) scheme | the path with its leading slash, or empty |
///
/// Credentials come before the hosts (`etcd://user:password@h1,h2`), and options come last
/// (`?key=value&key=value`). IPv6 addresses go in brackets.
///
/// A PostgreSQL database may also be named as its other clients do: `host=h1 dbname=database`,
/// `jdbc:postgresql://h1/database`, `postgresql+psycopg://h1/database`, `postgis://h1/database` or
/// `Server=h1;Database=database`.
///
/// In a user name, password, path or value, `%xx` encodes a byte of UTF-8. You must escape
/// `@ # ? % &` that way, and any `/` that is not a separator. A `+` is a plus sign, not a space.
///
/// # Guarantees
/// * The parser refuses every part that the scheme cannot use. A backend only has to check its
///   options.
/// * `Display`, `Debug` and the errors of the parser show neither the password nor the value of an
///   option. An error shows only the scheme and the keys of options, because a malformed URL can
///   have its password anywhere.
///
/// ```
/// # mod ha { pub use ha_core::Error; pub mod config { pub use ha_core::*; } }
/// use ha::config::{Scheme, StoreUrl};
///
/// let url = StoreUrl::parse("redis+sentinel://app:s%40crt@10.0.0.1,[::1]:26380/main?db=2")?;
/// assert_eq!(url.scheme(), Scheme::RedisSentinel);
/// assert_eq!(url.hosts()[1].port(), Some(26380));
/// assert_eq!(url.path(), "main");
/// assert_eq!(url.option("db"), Some("2"));
/// assert_eq!(url.password().map(|password| password.expose()), Some("s@crt"));
/// assert_eq!(url.to_string(), "redis+sentinel://app:***@10.0.0.1,[::1]:26380/main?db=***");
/// # Ok::<_, ha::Error>(())
/// ```
#[derive(Clone)]
pub struct StoreUrl {
    scheme: Scheme,
    rule: &'static Rule,
    user: Option<String>,
    password: Option<Secret>,
    /// Set if the password came from outside the URL.
    source: Option<PasswordSource>,
    hosts: Vec<Host>,
    path: String,
    options: Vec<(String, String)>,
}

impl StoreUrl {
    /// The longest URL, in bytes.
    pub const MAX_BYTES: usize = 8 * 1024;

    /// Parses the URL of a store.
    ///
    /// # Errors
    /// `InvalidInput` for an unknown scheme, and for parts that the scheme cannot use. The message
    /// says what is wrong, and shows a valid example.
    pub fn parse(text: &str) -> Result<Self, Error> {
        parse::store_url(text)
    }

    /// The kind of store, and how it is reached.
    #[must_use]
    pub fn scheme(&self) -> Scheme {
        self.scheme
    }

    /// The scheme in lowercase, without the colon. It also names a [`Scheme::Custom`].
    #[must_use]
    pub fn scheme_name(&self) -> &'static str {
        self.rule.name
    }

    /// Whether the scheme asks for TLS.
    #[must_use]
    pub fn is_tls(&self) -> bool {
        self.rule.is_tls
    }

    /// The name and the port of each host. A host without a port has the default of the scheme.
    pub fn addresses(&self) -> impl Iterator<Item = (&str, u16)> {
        self.hosts.iter().filter_map(|host| Some((host.name(), host.port().or(self.rule.port)?)))
    }

    /// The user to log in as.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    /// The password in the URL, or the one that its file had at first. Redis accepts one without a
    /// user. A backend logs in with [`password_source`](Self::password_source), which follows
    /// changes.
    #[must_use]
    pub fn password(&self) -> Option<&Secret> {
        self.password.as_ref()
    }

    /// Supplies the password for each login, wherever it comes from.
    #[must_use]
    pub fn password_source(&self) -> Option<PasswordSource> {
        self.source.clone().or_else(|| self.password.clone().map(PasswordSource::from))
    }

    /// Adds a password that was kept outside the URL.
    ///
    /// # Errors
    /// `InvalidInput` if the password is empty, or if the URL already has one. The same if the
    /// scheme accepts no password, or needs a user that the URL lacks.
    pub fn with_password(self, password: Secret) -> Result<Self, Error> {
        self.with_password_source(password.into())
    }

    /// Adds a password that can change while the node runs.
    ///
    /// # Errors
    /// As [`with_password`](Self::with_password). Also for a function, if the scheme was registered
    /// without [`CustomScheme::password_source`].
    pub fn with_password_source(mut self, source: PasswordSource) -> Result<Self, Error> {
        let password = source.first();
        let refuse = |reason: &str| {
            Err(Error::new(ErrorKind::InvalidInput, "add a password to").on(&self).because(reason))
        };
        if password.as_ref().is_some_and(|password| password.expose().is_empty()) {
            return refuse("it is empty; leave it out if there is none");
        }
        if self.password_source().is_some() {
            return refuse("the url has one already; keep it in one place");
        }
        match self.rule.credentials {
            Credentials::Never if self.scheme == Scheme::Kubernetes => {
                return refuse(
                    "a store of this scheme takes none; name a token file or a login plugin in the kubeconfig",
                );
            }
            Credentials::Never => return refuse("a store of this scheme takes none; leave it out"),
            Credentials::User if self.user.is_none() => {
                return refuse(
                    "the url names no user; write the user in front of the hosts, as in etcd://user@host",
                );
            }
            Credentials::User | Credentials::UserOrPassword => {}
        }
        if password.is_none() && !self.rule.asks_source {
            return refuse("its backend does not call a password function; give it a password or a file");
        }
        self.password = password;
        self.source = Some(source);
        Ok(self)
    }

    /// The hosts in the order of the URL. Only PostgreSQL can have duplicates. It is empty if the
    /// scheme has no hosts.
    #[must_use]
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// The decoded path after the hosts. Its meaning depends on the scheme: see [`StoreUrl`].
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }

    /// The text with the user, and with the options that say where the data is. Show it only after a login
    /// has succeeded, which proves that the user is no password.
    pub(crate) fn location(&self) -> String {
        Shown { url: self, is_located: true }.to_string()
    }

    /// The value of the option `key`, decoded; never empty.
    #[must_use]
    pub fn option(&self, key: &str) -> Option<&str> {
        self.options().find(|(found, _)| *found == key).map(|(_, value)| value)
    }

    /// The value of the option `key` as a [duration](crate::setting::duration), such as
    /// `?timeout=500ms`.
    ///
    /// # Errors
    /// `InvalidInput`, naming the option, if the value is not a duration.
    pub fn duration(&self, key: &str) -> Result<Option<Duration>, Error> {
        let read = |text| {
            duration(text).map_err(|error| {
                Error::new(ErrorKind::InvalidInput, "use the store url")
                    .on(self)
                    .because(format_args!("option \"{key}\": {}", error.reason()))
            })
        };
        self.option(key).map(read).transpose()
    }

    /// The options in the order of the URL. No key appears twice. The values may be secret.
    pub fn options(&self) -> impl Iterator<Item = (&str, &str)> {
        self.options.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Refuses every option whose key is not in `known`. A backend calls this first, so that a
    /// misspelt option is not ignored.
    ///
    /// # Errors
    /// `InvalidInput`, naming the unknown option and the known ones.
    pub fn reject_unknown(&self, known: &[&str]) -> Result<(), Error> {
        let Some((unknown, _)) = self.options().find(|(key, _)| !known.contains(key)) else {
            return Ok(());
        };
        let advice = match known {
            [] => format!("{}: takes no options; remove it", self.rule.name),
            known => format!("the options of {}: are {}", self.rule.name, known.join(", ")),
        };
        Err(Error::new(ErrorKind::InvalidInput, "use the store url")
            .on(self)
            .because(format_args!("unknown option \"{unknown:.40}\"; {advice}")))
    }
}

/// Passwords are compared too. Sources of changing passwords are equal if one is a clone of the other.
impl PartialEq for StoreUrl {
    fn eq(&self, other: &Self) -> bool {
        let Self { scheme: _, rule, user, password, source, hosts, path, options } = self;
        (rule.name, user, password, source) == (other.rule.name, &other.user, &other.password, &other.source)
            && (hosts, path, options) == (&other.hosts, &other.path, &other.options)
    }
}

impl Eq for StoreUrl {}

impl FromStr for StoreUrl {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Self::parse(text)
    }
}

/// Shows the URL with `***` for the password and for the values of options. A user without a
/// password is hidden too, because it may be a password whose colon was forgotten.
impl fmt::Display for StoreUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Shown { url: self, is_located: false }.fmt(f)
    }
}

/// The options that say where in a server the data is.
const LOCATING: [&str; 7] = ["prefix", "schema", "host", "port", "dbname", "service", "context"];

/// The text of a URL, without its secrets.
struct Shown<'a> {
    url: &'a StoreUrl,
    /// Whether it shows the user, and the values of the [`LOCATING`] options.
    is_located: bool,
}

impl fmt::Display for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let url = self.url;
        write!(f, "{}:", url.rule.name)?;
        let has_authority = url.rule.authority != Authority::Absent;
        if has_authority {
            f.write_str("//")?;
        }
        match (&url.user, url.password_source()) {
            (Some(user), _) if self.is_located => write!(f, "{}@", utf8_percent_encode(user, ESCAPED_USER))?,
            (None, _) if self.is_located => {}
            (Some(user), Some(_)) => write!(f, "{}:***@", utf8_percent_encode(user, ESCAPED_USER))?,
            (None, Some(_)) => f.write_str(":***@")?,
            (Some(_), None) => f.write_str("***@")?,
            (None, None) => {}
        }
        for (at, host) in url.hosts.iter().enumerate() {
            write!(f, "{}{host}", if at > 0 { "," } else { "" })?;
        }
        if !url.hosts.is_empty() && !url.path.is_empty() && !url.path.starts_with('/') {
            f.write_str("/")?;
        }
        // Escape a slash in a name, or the parser would take it for the start of a path.
        let escaped = if has_authority { ESCAPED } else { ESCAPED_USER };
        write!(f, "{}", utf8_percent_encode(&url.path, escaped))?;
        for (at, (key, value)) in url.options.iter().enumerate() {
            write!(f, "{}{key}=", if at > 0 { "&" } else { "?" })?;
            if self.is_located && LOCATING.contains(&key.as_str()) {
                write!(f, "{}", utf8_percent_encode(value, ESCAPED))?;
            } else {
                f.write_str("***")?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for StoreUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StoreUrl({self})")
    }
}

/// A text that must not reach a log: `Display` and `Debug` show `***`.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Keeps `text` from being shown.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// The text itself, for the client that logs in with it.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}
