//! Writes a [`Config`] without its secrets, and compares two of them.

use std::path::Path;
use std::time::Duration;

use serde::{Serialize, Serializer};

use super::Config;

/// The settings in the form that [`Config`] reads.
#[derive(PartialEq, Serialize)]
struct Shown<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ttl: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    renew_every: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    connect_timeout: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    password_file: Option<&'a Path>,
    #[serde(skip_serializing_if = "Option::is_none")]
    require: Option<String>,
    capabilities: &'a [String],
    exclusive_identity: bool,
    crash_detection: bool,
    /// Makes a reader refuse the result. With `***` for a prefix, a node would join other nodes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    redacted: bool,
}

#[derive(PartialEq)]
struct Span(Duration);

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0.subsec_millis() {
            0 => serializer.collect_str(&format_args!("{}s", self.0.as_secs())),
            _ => serializer.collect_str(&format_args!("{}ms", self.0.as_millis())),
        }
    }
}

impl<'a> Shown<'a> {
    fn of(config: &'a Config) -> Self {
        let url = config.url.as_ref().map(ToString::to_string);
        Self {
            redacted: config.password.is_some() || url.as_ref().is_some_and(|url| url.contains("***")),
            url,
            namespace: config.namespace.as_deref(),
            node: config.node.as_deref(),
            ttl: config.ttl.map(Span),
            renew_every: config.renew_every.map(Span),
            connect_timeout: config.connect_timeout.map(Span),
            password_file: config.password_file.as_deref(),
            require: config.require.map(|scope| format!("{scope:?}").to_lowercase()),
            capabilities: &config.capabilities,
            exclusive_identity: config.exclusive_identity,
            crash_detection: config.crash_detection,
        }
    }
}

/// Omits the password, and hides the user and the values of options in the URL. If it has any of these,
/// the result has `redacted: true` and cannot be read back.
impl Serialize for Config {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Shown::of(self).serialize(serializer)
    }
}

/// Compares the public fields, secrets included.
impl PartialEq for Config {
    fn eq(&self, other: &Self) -> bool {
        self.url == other.url && self.password == other.password && Shown::of(self) == Shown::of(other)
    }
}

impl Eq for Config {}
