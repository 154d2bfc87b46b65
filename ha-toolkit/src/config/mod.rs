//! The settings of a node, and the types of their values.
//!
//! [`Config`] reads the settings from a file, the environment or flags. [`StoreUrl`] says where the
//! store is, and [`open`] turns it into a backend for a [`CoordinatorBuilder`].

mod file;
mod flags;
mod shown;

use std::env::VarError;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use ha_core::spi::{Name, SessionId};
use ha_core::{Coordinator, Error, ErrorKind, setting};

pub use ha_core::spi::Scope;
pub use ha_core::{CoordinatorBuilder, Host, OverrunPolicy, PasswordSource, Scheme, Secret, StoreUrl, Ttl};

pub use crate::backends::open;

use crate::builder::{Builder, builder};

/// The URL of the store and the identity of this node, read from a file, the environment, or both.
///
/// | field | variable | |
/// |---|---|---|
/// | `url` | `HA_URL` | where the store is, such as `etcd://10.0.0.1,10.0.0.2`; there is no default, so that no service runs on a weaker store by mistake |
/// | `namespace` | `HA_NAMESPACE` | separates deployments that use the same store |
/// | `node` | `HA_NODE` | the stable name of this node, the same after a restart |
/// | `ttl` | `HA_TTL` | how long others wait for this node after it died, such as `10s` or `500ms` |
/// | `renew_every` | `HA_RENEW_EVERY` | the time between renewals; a shorter one outlasts a longer outage of the store: see [`CoordinatorBuilder::renew_every`] |
/// | `password` | `HA_PASSWORD` | the password of the user in the url, so that the url can be kept in a file that others may read |
/// | `password_file` | `HA_PASSWORD_FILE` | a file that holds the password and nothing else, such as a secret of Docker or Kubernetes; it is read at each login; `HA_PASSWORD` takes precedence over `HA_PASSWORD_FILE` |
/// | `connect_timeout` | `HA_CONNECT_TIMEOUT` | how long to keep retrying when the store cannot be reached |
/// | `capabilities` | `HA_CAPABILITIES` | the capabilities of this node, for elections that require them: a list, or a comma-separated string |
/// | `require` | `HA_REQUIRE` | `threads`, `processes` or `hosts`: rejects a store with a narrower scope |
/// | `exclusive_identity` | `HA_EXCLUSIVE_IDENTITY` | `true` ends the session of the last process with this name at once, as a restarted container requires. If that process is still alive, both hold the same grants for up to a ttl: see [`CoordinatorBuilder::exclusive_identity`] |
/// | `crash_detection` | `HA_CRASH_DETECTION` | `true` lets other nodes take over at once when this process crashes: see [`CoordinatorBuilder::crash_detection`] |
///
/// Omitted settings have the defaults of [`CoordinatorBuilder`]. Unknown fields in a file are
/// rejected. A `Config` can be deserialized but not serialized. Its `Debug` output shows neither
/// the password nor a password in the url.
///
/// Values are normalized by the rules of [`setting`]. Line breaks, spaces and quotes around a name
/// or the url are ignored, as is one trailing line break in a password. To use a name that contains
/// them, pass it to the [builder](crate::builder()) in code.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let file = r#"{ "url": "memory:", "namespace": "platform", "ttl": "5s" }"#;
/// let config: ha::Config = serde_json::from_str(file)?;
/// let node = config.with_env()?.connect().await?;     // the environment wins
/// assert_eq!(node.namespace(), "platform");
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Config {
    /// The URL of the store.
    pub url: Option<StoreUrl>,
    /// Separates deployments that use the same store.
    pub namespace: Option<String>,
    /// The stable name of this node.
    pub node: Option<String>,
    /// How long others wait for this node's grants after it died.
    pub ttl: Option<Duration>,
    /// The password of the user in the url.
    pub password: Option<Secret>,
    /// A file that contains the password. It is read again at each login.
    pub password_file: Option<PathBuf>,
    /// How long to keep retrying when the store cannot be reached.
    pub connect_timeout: Option<Duration>,
    /// The capabilities of this node.
    pub capabilities: Vec<String>,
    /// The scope that the backend must have.
    pub require: Option<Scope>,
    /// Whether a supervisor makes sure that no other live process has the name of this node.
    pub exclusive_identity: bool,
    /// Whether another process on this host ends the session as soon as this process crashes.
    pub crash_detection: bool,
    /// The time between renewals of the session.
    pub renew_every: Option<Duration>,
    /// From [`PARENT_SESSION`].
    parent_session: Option<SessionId>,
}

/// The settings, by their names in a file and in the environment.
const SETTINGS: [(&str, &str); 12] = [
    ("url", "HA_URL"),
    ("namespace", "HA_NAMESPACE"),
    ("node", "HA_NODE"),
    ("ttl", "HA_TTL"),
    // In this order: entry points of containers read the file into the other variable, and leave both set.
    ("password_file", "HA_PASSWORD_FILE"),
    ("password", "HA_PASSWORD"),
    ("connect_timeout", "HA_CONNECT_TIMEOUT"),
    ("capabilities", "HA_CAPABILITIES"),
    ("require", "HA_REQUIRE"),
    ("exclusive_identity", "HA_EXCLUSIVE_IDENTITY"),
    ("crash_detection", "HA_CRASH_DETECTION"),
    ("renew_every", "HA_RENEW_EVERY"),
];

/// The variable in which `hactl` tells a command its session. No file can know that.
const PARENT_SESSION: &str = "HA_PARENT_SESSION";

/// The settings that are true or false.
const SWITCHES: [&str; 2] = ["exclusive_identity", "crash_detection"];

impl Config {
    /// The variables that [`from_env`](Self::from_env) reads.
    pub fn variables() -> impl Iterator<Item = &'static str> {
        SETTINGS.into_iter().map(|(_, variable)| variable)
    }

    /// Reads the settings from the environment only.
    ///
    /// # Errors
    /// As [`with_env`](Self::with_env).
    pub fn from_env() -> Result<Self, Error> {
        Self::default().with_env()
    }

    /// Overrides the settings with those from the environment.
    ///
    /// # Errors
    /// `InvalidInput` for a variable that is set but empty, not UTF-8, or not a valid url, duration
    /// or name. The error names the variable.
    pub fn with_env(self) -> Result<Self, Error> {
        self.with_variables(|variable| match std::env::var(variable) {
            Ok(value) => Ok(Some(value)),
            Err(VarError::NotPresent) => Ok(None),
            Err(VarError::NotUnicode(_)) => Err(unusable(variable, "it is not UTF-8")),
        })
    }

    /// Like [`with_env`](Self::with_env), but gets the variables from `read`, which returns `None`
    /// for a variable that is not set.
    ///
    /// # Errors
    /// As [`with_env`](Self::with_env), and those of `read`.
    pub fn with_variables(
        mut self,
        mut read: impl FnMut(&'static str) -> Result<Option<String>, Error>,
    ) -> Result<Self, Error> {
        for (field, variable) in SETTINGS {
            let Some(value) = read(variable)? else { continue };
            if value.is_empty() {
                return Err(unusable(variable, "it is set but empty; unset it, or give it a value"));
            }
            self.set(field, &value).map_err(|reason| unusable(variable, reason))?;
        }
        if let Some(id) = read(PARENT_SESSION)?.filter(|id| !setting::trimmed(id).is_empty()) {
            let id = SessionId::parse(setting::trimmed(&id));
            self.parent_session = Some(id.map_err(|error| unusable(PARENT_SESSION, error.reason()))?);
        }
        Ok(self)
    }

    /// Reads the text of one setting, of a file or of a variable.
    fn set(&mut self, field: &str, text: &str) -> Result<(), String> {
        match field {
            "url" => self.url = Some(StoreUrl::parse(text).map_err(|error| error.to_string())?),
            "namespace" => self.namespace = Some(parse_name(text)?),
            "node" => self.node = Some(parse_name(text)?),
            "ttl" => self.ttl = Some(parse_ttl(text)?),
            "password" => {
                self.password = Some(parse_password(text)?);
                self.password_file = None;
            }
            "password_file" => {
                self.password_file = Some(parse_path(text)?);
                self.password = None;
            }
            "renew_every" => self.renew_every = Some(parse_duration(text)?),
            "connect_timeout" => self.connect_timeout = Some(parse_duration(text)?),
            "capabilities" => {
                self.capabilities = text.split(',').map(parse_name).collect::<Result<_, _>>()?;
            }
            "exclusive_identity" => self.exclusive_identity = parse_switch(text)?,
            "crash_detection" => self.crash_detection = parse_switch(text)?,
            _ => self.require = Some(parse_scope(text)?),
        }
        Ok(())
    }

    /// A builder with these settings, and the url to [connect to](Builder::connect_to), for a service that adds settings of its own.
    ///
    /// # Errors
    /// `InvalidInput` when there is no url, a password that the url does not accept, or a password
    /// file that cannot be read.
    pub fn into_builder(self) -> Result<(Builder, StoreUrl), Error> {
        let Some(url) = self.url else {
            return Err(Error::new(ErrorKind::InvalidInput, "connect").because(
                "no store is named; set HA_URL, or `url` in the configuration, to its url, such as etcd://host or memory:",
            ));
        };
        let password = match (self.password, self.password_file) {
            (Some(_), Some(file)) => {
                return Err(Error::new(ErrorKind::InvalidInput, "read the password file")
                    .on(file.display())
                    .because("there is a password beside it; keep it in one place"));
            }
            (None, Some(file)) => Some(PasswordSource::file(file)?),
            (password, None) => password.map(PasswordSource::from),
        };
        let url = match password {
            Some(password) => url.with_password_source(password)?,
            None => url,
        };
        let mut builder = builder();
        if let Some(namespace) = self.namespace {
            builder = builder.namespace(namespace);
        }
        if let Some(node) = self.node {
            builder = builder.node(node);
        }
        if let Some(ttl) = self.ttl {
            builder = builder.ttl(ttl);
        }
        if let Some(period) = self.renew_every {
            builder = builder.renew_every(period);
        }
        if let Some(timeout) = self.connect_timeout {
            builder = builder.connect_timeout(timeout);
        }
        if let Some(scope) = self.require {
            builder = builder.require(scope);
        }
        if let Some(parent) = self.parent_session {
            builder = builder.parent_session(parent);
        }
        if self.exclusive_identity {
            builder = builder.exclusive_identity();
        }
        if self.crash_detection {
            builder = builder.crash_detection();
        }
        let builder = self.capabilities.into_iter().fold(builder, Builder::capability);
        Ok((builder, url))
    }

    /// Connects with these settings alone.
    ///
    /// # Errors
    /// As [`into_builder`](Self::into_builder) and [`Builder::connect`].
    ///
    /// # Cancel safety
    /// As [`Builder::connect`].
    pub async fn connect(self) -> Result<Coordinator, Error> {
        let (builder, url) = self.into_builder()?;
        builder.connect_to(&url).await
    }
}

fn unusable(variable: &'static str, reason: impl fmt::Display) -> Error {
    Error::new(ErrorKind::InvalidInput, "use the variable").on(variable).because(reason)
}

// None of the reasons shows the text: it may be a secret in the wrong place.

fn parse_name(text: &str) -> Result<String, String> {
    let name = setting::trimmed(text);
    Name::parse_user("it", name).map_err(|error| error.reason().to_owned())?;
    Ok(name.to_owned())
}

fn parse_duration(text: &str) -> Result<Duration, String> {
    setting::duration(text).map_err(|error| error.reason().to_owned())
}

fn parse_ttl(text: &str) -> Result<Duration, String> {
    let ttl = parse_duration(text)?;
    Ttl::parse(ttl).map(Ttl::as_duration).map_err(|error| error.to_string())
}

fn parse_password(text: &str) -> Result<Secret, String> {
    match setting::password(text) {
        "" => Err("it is empty".into()),
        password => Ok(Secret::new(password)),
    }
}

fn parse_path(text: &str) -> Result<PathBuf, String> {
    match setting::trimmed(text) {
        "" => Err("it is empty".into()),
        path => Ok(path.into()),
    }
}

fn parse_scope(text: &str) -> Result<Scope, String> {
    match setting::trimmed(text).to_ascii_lowercase().as_str() {
        "threads" => Ok(Scope::Threads),
        "processes" => Ok(Scope::Processes),
        "hosts" => Ok(Scope::Hosts),
        _ => Err("it is one of threads, processes, hosts".into()),
    }
}

fn parse_switch(text: &str) -> Result<bool, String> {
    match setting::trimmed(text).to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Ok(true),
        "false" | "no" | "off" | "0" => Ok(false),
        _ => Err("it is true or false".into()),
    }
}

#[cfg(test)]
mod tests;
