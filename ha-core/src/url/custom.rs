//! The schemes that other crates add.

use std::sync::Mutex;

use super::Scheme;
use super::scheme::{Authority, Credentials, PathKind, Rule};
use crate::error::{Error, ErrorKind};
use crate::sync::lock;

static RULES: Mutex<Vec<&'static Rule>> = Mutex::new(Vec::new());

/// The URL syntax of your own backend, for [`register`](crate::backend::register).
///
/// The name is a lowercase letter, followed by lowercase letters, digits, `+`, `-` and `.`. The
/// example is a valid URL, which the parser shows in its errors.
#[derive(Debug)]
pub struct CustomScheme(Rule);

impl CustomScheme {
    /// A store on servers: `name://user:password@host:port,host/path?key=value`. Only one host is
    /// required.
    #[must_use]
    pub fn hosts(name: &'static str, default_port: u16, example: &'static str) -> Self {
        Self(Rule {
            name,
            example,
            port: Some(default_port),
            authority: Authority::Many,
            credentials: Credentials::UserOrPassword,
            path: PathKind::Any,
            is_tls: false,
        })
    }

    /// A store in a file or behind a socket on this machine: `name:///path?key=value`.
    #[must_use]
    pub fn file(name: &'static str, example: &'static str) -> Self {
        let Self(rule) = Self::hosts(name, 0, example);
        Self(Rule { port: None, authority: Authority::Empty, path: PathKind::File, ..rule })
    }

    /// Marks the scheme as one that [asks for TLS](super::StoreUrl::is_tls).
    #[must_use]
    pub fn tls(self) -> Self {
        Self(Rule { is_tls: true, ..self.0 })
    }

    /// Adds the scheme to the parser, and returns its name.
    pub(crate) fn add(self) -> Result<&'static str, Error> {
        let name = self.0.name;
        let refuse =
            |reason| Err(Error::new(ErrorKind::InvalidInput, "register the scheme").on(name).because(reason));
        let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "+-.".contains(c);
        if !name.starts_with(|c: char| c.is_ascii_lowercase()) || !name.chars().all(fits) {
            return refuse("a scheme begins with a-z, and goes on with a-z, 0-9, `+`, `-` and `.`");
        }
        if Scheme::ALL.iter().any(|scheme| scheme.as_str() == name) {
            return refuse("it is built in; choose another name");
        }
        let mut rules = lock(&RULES);
        if rules.iter().any(|rule| rule.name == name) {
            return refuse("it is registered already; register it once, at the start of the program");
        }
        rules.push(Box::leak(Box::new(self.0)));
        Ok(name)
    }
}

/// Every scheme that the parser knows, the built-in ones first.
pub(super) fn all_schemes() -> Vec<(Scheme, &'static Rule)> {
    let mut all = Vec::from(Scheme::ALL.map(|scheme| (scheme, scheme.rule())));
    all.extend(lock(&RULES).iter().map(|rule| (Scheme::Custom, *rule)));
    all
}
