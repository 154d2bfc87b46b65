//! Parses a text into a [`StoreUrl`] and its [`Host`]s.
//!
//! An error never quotes the text. A password can end up in the position of a host, port, path or
//! option. That happens if it contains an unescaped `/` or `?`, or if the host is missing.

use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};

use percent_encoding::{percent_decode_str, utf8_percent_encode};

use super::scheme::{Authority, Credentials, PathKind, Rule, all_schemes, unaliased};
use super::{ESCAPED_USER, Scheme, Secret, StoreUrl};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::setting::trimmed;

const OPERATION: &str = "parse the store url";
/// The longest socket path that Linux accepts.
const SOCKET_PATH_BYTES: usize = 107;

pub(super) fn store_url(text: &str) -> Result<StoreUrl, Error> {
    let text = trimmed(text);
    check_text(text).map_err(|reason| {
        Error::new(ErrorKind::InvalidInput, OPERATION).because(format_args!("{reason}; {}", known_schemes()))
    })?;
    let rewritten = super::postgres::as_url(text).map_err(|reason| {
        Error::new(ErrorKind::InvalidInput, OPERATION).on("of PostgreSQL").because(reason)
    })?;
    let ((scheme, rule), rest) = split_scheme(rewritten.as_deref().unwrap_or(text))?;
    behind_scheme(scheme, rule, rest).map_err(|reason| {
        Error::new(ErrorKind::InvalidInput, OPERATION)
            .on(format_args!("of the scheme {}", rule.name))
            .because(format_args!("{reason}; write it like {}", rule.example))
    })
}

fn check_text(text: &str) -> Result<(), &'static str> {
    if text.is_empty() {
        return Err("it is empty");
    }
    if text.len() > StoreUrl::MAX_BYTES {
        return Err("it is longer than 8 KiB");
    }
    Ok(())
}

/// Refuses white space and control characters. Only the list of hosts may contain white space.
fn check_blanks(text: &str) -> Result<(), String> {
    if text.contains(|c: char| c.is_whitespace() || c.is_control()) {
        return Err("it contains a space, a line break or a control character; a space is written %20".into());
    }
    Ok(())
}

/// Splits at the first colon. An error quotes an unknown scheme only if it cannot be a user name or
/// a password.
fn split_scheme(text: &str) -> Result<((Scheme, &'static Rule), &str), Error> {
    let error = Error::new(ErrorKind::InvalidInput, OPERATION);
    let Some((word, rest)) = text.split_once(':') else {
        // YAML reads the colon of an unquoted `memory:` as its own syntax, and drops it.
        return Err(match scheme_named(text) {
            Some((_, Rule { name, example, .. })) => error.because(format_args!(
                "it is only the word {name}, without a colon; write it like {example}, and in YAML in quotes"
            )),
            None => error.because(format_args!("it has no scheme; {}", known_schemes())),
        });
    };
    if let Some(scheme) = scheme_named(word) {
        return Ok((scheme, rest));
    }
    let is_word = word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
    if is_word && !word.is_empty() && rest.starts_with("//") && !rest.contains('@') {
        let error = error.on(format_args!("of the unknown scheme {word:.40}"));
        return Err(match usual_name(word) {
            Some(advice) => error.because(format_args!("{advice}; {}", known_schemes())),
            None => error.because(known_schemes()),
        });
    }
    Err(error.because(format_args!("it begins with no known scheme; {}", known_schemes())))
}

fn scheme_named(word: &str) -> Option<(Scheme, &'static Rule)> {
    all_schemes().into_iter().find(|(_, rule)| rule.name.eq_ignore_ascii_case(unaliased(word)))
}

/// Suggests our scheme for a name that other tools use.
fn usual_name(word: &str) -> Option<&'static str> {
    Some(match word.to_ascii_lowercase().as_str() {
        "http" => "etcd is etcd://",
        "https" => "etcd over TLS is etcds://",
        "valkey" | "redis+tcp" => "it is redis://",
        "valkeys" | "redis+tls" | "redis+ssl" => "it is rediss://",
        "zookeeper" => "it is zk://",
        "zookeepers" | "zk+tls" => "it is zks://",
        "sentinel" | "redis-sentinel" => "it is redis+sentinel://",
        "k8s" | "kube" => "it is kubernetes://",
        "pg" | "pgsql" => "it is postgres://",
        "unix" => "a socket of Redis is redis+unix://",
        "file" | "sqlite" | "sqlite3" => "a file is local://",
        _ => return None,
    })
}

fn known_schemes() -> String {
    let examples = [Scheme::Memory, Scheme::Etcd].map(|scheme| scheme.rule().example);
    let names: Vec<&str> = all_schemes().iter().map(|(_, rule)| rule.name).collect();
    format!("the schemes are {}; write it like {}", names.join(", "), examples.join(" or "))
}

fn behind_scheme(scheme: Scheme, rule: &'static Rule, rest: &str) -> Result<StoreUrl, String> {
    if rest.contains('#') {
        return Err("it contains a `#`, which has no meaning here; in a password it is written %23".into());
    }
    let (place, query) = match rest.split_once('?') {
        Some((place, query)) => (place, Some(query)),
        None => (rest, None),
    };
    let (authority, path) = split_authority(rule, place)?;
    if authority.ends_with(':') && path.starts_with("//") {
        return Err("there is a second `://`: the scheme appears once, before all hosts, and in a password \
             `/` is written %2F"
            .into());
    }
    check_blanks(path)?;
    check_blanks(query.unwrap_or_default())?;
    if path.contains('@') || query.is_some_and(|query| query.contains('@')) {
        return Err("it contains an `@` behind the hosts; in a password `/` is written %2F and `?` %3F, \
             and elsewhere `@` is written %40"
            .into());
    }
    let (credentials, hosts) = match authority.rsplit_once('@') {
        Some((credentials, hosts)) => (Some(credentials), hosts),
        None => (None, authority),
    };
    check_blanks(credentials.unwrap_or_default())?;
    // SQLAlchemy writes `user:@host` without a password, and `user@/database` with a socket.
    let is_mysql = scheme == Scheme::Mysql;
    let without_colon = |text| str::strip_suffix(text, ':').filter(|user| is_mysql && !user.contains(':'));
    let credentials = credentials.map(|text| without_colon(text).unwrap_or(text));
    let (user, password) = parse_credentials(rule, credentials)?;
    let mut url = StoreUrl {
        scheme,
        rule,
        user,
        password,
        source: None,
        hosts: if is_mysql && hosts.is_empty() { Vec::new() } else { parse_hosts(rule, hosts)? },
        path: parse_path(rule, path)?,
        options: query.map_or_else(|| Ok(Vec::new()), |query| parse_options(rule, query))?,
    };
    if rule.authority == Authority::Libpq {
        lift_credentials(&mut url)?;
    }
    Ok(url)
}

/// Makes credentials of the options `user` and `password`.
fn lift_credentials(url: &mut StoreUrl) -> Result<(), String> {
    for (key, value) in url.options.extract_if(.., |(key, _)| key == "user" || key == "password") {
        let is_twice = if key == "user" {
            url.user.replace(value).is_some()
        } else {
            url.password.replace(Secret::new(value)).is_some()
        };
        if is_twice {
            return Err(format!("the {key} is given both before the hosts and as an option"));
        }
    }
    Ok(())
}

/// Splits into the authority, which follows `//`, and the path with its slash.
fn split_authority<'a>(rule: &Rule, place: &'a str) -> Result<(&'a str, &'a str), String> {
    if rule.authority == Authority::Absent {
        if place.starts_with('/') {
            return Err("a name does not begin with `/`".into());
        }
        return Ok(("", place));
    }
    if rule.has_only_options() {
        return match place {
            "" | "//" | "///" => Ok(("", "")),
            _ => Err("it takes only options; the pod or a kubeconfig names the server".into()),
        };
    }
    let place = place.strip_prefix("//").ok_or_else(|| format!("`{}:` is followed by `//`", rule.name))?;
    Ok(place.split_at(place.find('/').unwrap_or(place.len())))
}

fn parse_credentials(
    rule: &Rule,
    credentials: Option<&str>,
) -> Result<(Option<String>, Option<Secret>), String> {
    let Some(credentials) = credentials else { return Ok((None, None)) };
    if rule.credentials == Credentials::Never {
        return Err("it takes neither a user nor a password".into());
    }
    if credentials.contains('@') {
        return Err("it contains more than one `@`; in a user name or password `@` is written %40".into());
    }
    let (user, password) = match credentials.split_once(':') {
        Some((user, password)) => (user, Some(password)),
        None => (credentials, None),
    };
    if password == Some("") {
        return Err("the password is empty; leave out its colon if there is none".into());
    }
    if user.is_empty() && password.is_none() {
        return Err("there is nothing in front of the `@`; leave it out if there is no user".into());
    }
    if user.is_empty() && rule.credentials == Credentials::User {
        return Err("there is a password and no user".into());
    }
    let user = (!user.is_empty()).then(|| decode("the user name", user)).transpose()?;
    let password = password.map(|password| decode("the password", password)).transpose()?;
    Ok((user, password.map(Secret::new)))
}

fn parse_hosts(rule: &Rule, text: &str) -> Result<Vec<Host>, String> {
    match rule.authority {
        Authority::Absent => return Ok(Vec::new()),
        Authority::Empty | Authority::Libpq if text.is_empty() => return Ok(Vec::new()),
        Authority::Empty => return Err("it takes no host; an absolute path has three slashes".into()),
        Authority::One if text.contains(',') => {
            return Err("it takes one host; several servers are redis+sentinel:// or redis+cluster://".into());
        }
        Authority::One | Authority::Many | Authority::Libpq => {}
    }
    if text.is_empty() {
        return Err("there is no host".into());
    }
    if text.contains(';') {
        return Err("there is a `;` among the hosts; they are separated by commas".into());
    }
    let mut hosts: Vec<Host> = Vec::new();
    for (at, part) in text.split(',').enumerate() {
        let part = part.trim();
        let is_folder = rule.authority == Authority::Libpq && part.to_ascii_uppercase().starts_with("%2F");
        let host = if is_folder { Host::parse_folder(part) } else { Host::parse(part) };
        let host = host.map_err(|reason| format!("host {} {reason}", at + 1))?;
        // With `hostaddr`, libpq has one name at several addresses.
        let first = hosts.iter().position(|known| known.is_same(&host, rule.port));
        if let Some(first) = first
            && rule.authority != Authority::Libpq
        {
            return Err(format!("host {} is host {} again", at + 1, first + 1));
        }
        hosts.push(host);
    }
    Ok(hosts)
}

fn parse_path(rule: &Rule, text: &str) -> Result<String, String> {
    let is_host = |part: &str| part.split('/').next().is_some_and(|host| host.contains(':'));
    if rule.path == PathKind::Chroot && text.split(',').skip(1).any(is_host) {
        return Err("there is a host after the chroot, which must appear once, after the last host".into());
    }
    let path = decode("the path", text)?;
    if path.contains(char::is_control) {
        return Err("the path contains a control character".into());
    }
    let inner = path.strip_prefix('/').unwrap_or(&path);
    match rule.path {
        PathKind::Nothing | PathKind::Any if inner.is_empty() => Ok(String::new()),
        PathKind::Nothing => Err("only options may follow the hosts".into()),
        PathKind::Name if path.len() > Name::MAX_BYTES => {
            Err(format!("a name has at most {} bytes", Name::MAX_BYTES))
        }
        PathKind::Name => Ok(path),
        PathKind::File | PathKind::Socket if inner.is_empty() || inner.ends_with('/') => {
            Err("it takes the absolute path of a file, with three slashes".into())
        }
        PathKind::Socket if path.len() > SOCKET_PATH_BYTES => {
            Err(format!("the path of a socket has at most {SOCKET_PATH_BYTES} bytes"))
        }
        PathKind::File | PathKind::Socket | PathKind::Any => Ok(path),
        PathKind::Chroot => chroot(inner),
        PathKind::Database => database(inner),
        PathKind::Master => master(inner),
    }
}

/// Checks a chroot against ZooKeeper's rules for paths.
fn chroot(inner: &str) -> Result<String, String> {
    let inner = inner.strip_suffix('/').unwrap_or(inner);
    if inner.is_empty() {
        return Ok(String::new());
    }
    if inner.split('/').any(|segment| matches!(segment, "" | "." | "..")) {
        return Err("the chroot has an empty, `.` or `..` segment".into());
    }
    if inner.split('/').next() == Some("zookeeper") {
        return Err("the chroot is below /zookeeper, which the server keeps for itself".into());
    }
    if inner.contains(|c| matches!(c, '\u{e000}'..='\u{f8ff}' | '\u{fff0}'..='\u{ffff}')) {
        return Err("the chroot has a character that ZooKeeper refuses".into());
    }
    Ok(format!("/{inner}"))
}

fn master(inner: &str) -> Result<String, String> {
    if inner.is_empty() {
        return Err("the name of the master is missing behind the hosts".into());
    }
    let known = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    if !inner.bytes().all(known) {
        return Err("the name of a master consists of letters, digits, `-`, `.` and `_`".into());
    }
    Ok(inner.to_owned())
}

fn database(inner: &str) -> Result<String, String> {
    if inner.is_empty() {
        return Ok(String::new());
    }
    let digits = inner.bytes().all(|byte| byte.is_ascii_digit());
    let number: Option<u16> = if digits { inner.parse().ok() } else { None };
    number
        .map(|number| number.to_string())
        .ok_or_else(|| "only a database number may follow the host; in a password `/` is written %2F".into())
}

fn parse_options(rule: &Rule, query: &str) -> Result<Vec<(String, String)>, String> {
    let mut options: Vec<(String, String)> = Vec::new();
    for (at, option) in query.split('&').enumerate() {
        let at = at + 1;
        let (key, value) =
            option.split_once('=').ok_or_else(|| format!("option {at} is not written key=value"))?;
        let known = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_.".contains(&byte);
        if key.is_empty() || !key.bytes().all(known) {
            return Err(format!("the key of option {at} does not consist of a-z, 0-9, `-`, `_` and `.`"));
        }
        if value.is_empty() {
            return Err(format!("option {at} has no value"));
        }
        if options.iter().any(|(first, _)| first == key) {
            return Err(format!("option {at} is there a second time"));
        }
        if matches!(key, "password" | "user" | "username") && rule.authority != Authority::Libpq {
            return Err(format!("option {at} is a credential, which belongs before the hosts"));
        }
        options.push((key.to_owned(), decode(&format!("the value of option {at}"), value)?));
    }
    Ok(options)
}

fn decode(what: &str, text: &str) -> Result<String, String> {
    let escapes = text.split('%').skip(1);
    let hex = |escape: &str| escape.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if !escapes.into_iter().all(hex) {
        return Err(format!("{what} has a `%` without two hexadecimal digits; a `%` is written %25"));
    }
    match percent_decode_str(text).decode_utf8() {
        Ok(decoded) => Ok(decoded.into_owned()),
        Err(_bytes) => Err(format!("{what} is not UTF-8 once it is decoded")),
    }
}

/// A host, with the port if the URL names one.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Host {
    name: String,
    port: Option<u16>,
}

impl Host {
    /// The longest name that DNS allows.
    const MAX_BYTES: usize = 253;

    /// Parses `name`, `name:port` or `[ipv6]:port`. The error is a reason that does not quote the
    /// text.
    fn parse(text: &str) -> Result<Self, &'static str> {
        if let Some(bracketed) = text.strip_prefix('[') {
            let (address, rest) = bracketed.split_once(']').ok_or("has a `[` without a `]`")?;
            let address: Ipv6Addr =
                address.parse().map_err(|_bad| "has something in brackets that is not an IPv6 address")?;
            let port = match rest.strip_prefix(':') {
                Some(port) => Some(parse_port(port)?),
                None if rest.is_empty() => None,
                None => return Err("has something between the brackets and the port"),
            };
            return Ok(Self { name: address.to_string(), port });
        }
        if text.matches(':').count() > 1 {
            return Err("has more than one colon; write an IPv6 address in brackets, such as [::1]:2379");
        }
        let (name, port) = match text.split_once(':') {
            Some((name, port)) => (name, Some(parse_port(port)?)),
            None => (text, None),
        };
        check_name(name)?;
        Ok(Self { name: name.to_owned(), port })
    }

    /// Parses the escaped path of a folder with a socket, and the port that names the socket.
    fn parse_folder(text: &str) -> Result<Self, &'static str> {
        let (folder, port) = match text.split_once(':') {
            Some((folder, port)) => (folder, Some(parse_port(port)?)),
            None => (text, None),
        };
        let name = decode("", folder).ok().filter(|name| !name.contains(char::is_control));
        Ok(Self { name: name.ok_or("is a folder with a wrong `%`, or a control character")?, port })
    }

    /// The name or address; an IPv6 address without its brackets. For PostgreSQL it can also be the
    /// absolute path of a folder with a socket.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The port, if the URL names one.
    #[must_use]
    pub fn port(&self) -> Option<u16> {
        self.port
    }

    /// Whether both name the same port of the same host. A missing port counts as `default`.
    fn is_same(&self, other: &Self, default: Option<u16>) -> bool {
        self.port.or(default) == other.port.or(default) && self.name.eq_ignore_ascii_case(&other.name)
    }
}

fn parse_port(text: &str) -> Result<u16, &'static str> {
    let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let port = if digits { text.parse().ok() } else { None };
    port.filter(|port| *port > 0).ok_or("has a port that is not a number from 1 to 65535")
}

fn check_name(name: &str) -> Result<(), &'static str> {
    if name.is_empty() {
        return Err("is empty");
    }
    if name.len() > Host::MAX_BYTES {
        return Err("is longer than any host name");
    }
    let known = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    if !name.bytes().all(known) {
        return Err("has a character that no host name has");
    }
    if name.trim_end_matches('.').split('.').any(str::is_empty) {
        return Err("has nothing between two dots, or in front of the first one");
    }
    let numeric = name.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if numeric && name.parse::<Ipv4Addr>().is_err() {
        return Err("is not a valid IPv4 address");
    }
    Ok(())
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.name.starts_with('/') {
            write!(f, "{}", utf8_percent_encode(&self.name, ESCAPED_USER))?;
        } else if self.name.contains(':') {
            write!(f, "[{}]", self.name)?;
        } else {
            f.write_str(&self.name)?;
        }
        match self.port {
            Some(port) => write!(f, ":{port}"),
            None => Ok(()),
        }
    }
}
