//! Where the ensemble is and how to use it: the options of a URL, and TLS.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::tls::{TlsClient, TlsFiles};
use ha_core::{Error, ErrorKind, PasswordSource, Scheme, Secret, StoreUrl};

use crate::client::{Access, CONFIGURE_TLS, Login, Settings, TransportKind};

const DEFAULT_CHROOT: &str = "/ha";
/// The service name that ZooKeeper's own client assumes too.
const DEFAULT_PRINCIPAL: &str = "zookeeper";
/// After which silence the next server is tried: long for a network, short beside a ttl of 10 s.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(2);

/// Far more than the longest time between two renewals, which is four hours.
const DEFAULT_FORGET_AFTER: Duration = Duration::from_secs(24 * 60 * 60);
/// The options of a URL.
const OPTIONS: &[&str] = &[
    "acl",
    "auth",
    "ca",
    "cert",
    "client",
    "forget_after",
    "hold",
    "key",
    "principal",
    "release",
    "timeout",
];

const CONFIGURE: &str = "configure ZooKeeper";

/// Where an ensemble is and how to use it. `Debug` shows no password.
#[derive(Clone)]
pub struct ZkConfig {
    servers: Vec<String>,
    pub(crate) chroot: String,
    timeout: Duration,
    pub(crate) recovery_hold: Option<Duration>,
    pub(crate) forget_after: Duration,
    pub(crate) accepts_any_release: bool,
    pub(crate) login: Login<PasswordSource>,
    access: Option<Access>,
    tls: Option<ZkTls>,
    transport: TransportKind,
}

impl ZkConfig {
    /// Uses the servers at these addresses, each `host:port`. They have to belong to one ensemble,
    /// which may have further servers.
    ///
    /// # Errors
    /// `InvalidInput` for no server, or one with a scheme or without a port.
    pub fn new<S: Into<String>>(servers: impl IntoIterator<Item = S>) -> Result<Self, Error> {
        let servers: Vec<String> =
            servers.into_iter().map(|server| server.into().trim().to_owned()).collect();
        if servers.iter().any(|server| server.contains('@')) {
            return Err(invalid("a user and its password do not belong to the address; use digest or sasl"));
        }
        let is_plain = |server: &String| server.contains(':') && !server.contains(['/', ',']);
        if servers.is_empty() || !servers.iter().all(is_plain) {
            return Err(invalid("each server is given as host:port, and there is at least one"));
        }
        Ok(Self {
            servers,
            chroot: DEFAULT_CHROOT.to_owned(),
            timeout: DEFAULT_TIMEOUT,
            recovery_hold: None,
            forget_after: DEFAULT_FORGET_AFTER,
            accepts_any_release: false,
            login: Login::Anonymous,
            access: None,
            tls: None,
            transport: TransportKind::Own,
        })
    }

    /// Reads a URL of the scheme `zk:` or `zks:`.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, an unknown option, or an invalid value. `Unsupported` for
    /// an option that needs a feature which this build lacks.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        if !matches!(url.scheme(), Scheme::Zk | Scheme::Zks) {
            return Err(invalid("its scheme is neither zk: nor zks:").on(url));
        }
        let options = UrlOptions::new(url, OPTIONS)?;
        options.require_tls_for(&["ca", "cert", "key"], "zks:")?;
        let port = url.scheme().default_port().unwrap_or(2181);
        let address = |host: &ha_core::Host| match host.port() {
            Some(_) => host.to_string(),
            None => format!("{host}:{port}"),
        };
        let mut config = Self::new(url.hosts().iter().map(address))?.log_in(url, options)?;
        match options.choice("client", &[("own", false), ("zookeeper-client", true)])? {
            Some(true) => config = config.zookeeper_client()?,
            Some(false) if config.transport != TransportKind::Own => {
                return Err(options.refuse("client", "auth=kerberos needs zookeeper-client"));
            }
            _ => {}
        }
        if !url.path().is_empty() {
            config = config.chroot(url.path())?;
        }
        if let Some(timeout) = options.duration("timeout")? {
            config = config.timeout(timeout)?;
        }
        config.recovery_hold = options.duration("hold")?;
        config.accepts_any_release =
            options.choice("release", &[("sound", false), ("any", true)])? == Some(true);
        config.forget_after = options.duration("forget_after")?.unwrap_or(DEFAULT_FORGET_AFTER);
        if url.scheme().is_tls() {
            let ca = options.path("ca");
            let certificate = options.path("cert");
            let key = options.path("key");
            config = config.tls(ZkTls { ca, certificate, key })?;
        }
        config.access = options.choice("acl", &[("open", Access::Open), ("creator", Access::Creator)])?;
        if config.access == Some(Access::Creator) && !config.has_identity() {
            return Err(options.refuse("acl", "creator needs a user, or a certificate"));
        }
        Ok(config)
    }

    /// Sets the node that holds all data of the toolkit. Different chroots are separate stores.
    ///
    /// # Errors
    /// `InvalidInput` unless it begins with a slash, does not end in one, and has no `//`, `.` or
    /// `..` in it. Also for ZooKeeper's own `/zookeeper`.
    pub fn chroot(mut self, chroot: impl Into<String>) -> Result<Self, Error> {
        self.chroot = chroot.into();
        let mut segments = self.chroot.split('/');
        let begins = segments.next() == Some("");
        let is_plain = |segment: &str| {
            !matches!(segment, "" | "." | "..") && segment.chars().all(|c| c.is_ascii_graphic())
        };
        let fits = begins && segments.all(is_plain) && self.chroot.split('/').nth(1) != Some("zookeeper");
        if fits { Ok(self) } else { Err(invalid("a chroot is like /ha or /platform/ha")) }
    }

    /// Sets how long a server may be silent before the next one is tried. Two fifths of the ttl
    /// also limit it.
    ///
    /// # Errors
    /// `InvalidInput` below 50 ms or above 60 s.
    pub fn timeout(mut self, timeout: Duration) -> Result<Self, Error> {
        if timeout < Duration::from_millis(50) || timeout > Duration::from_secs(60) {
            return Err(invalid("the timeout is between 50ms and 60s"));
        }
        self.timeout = timeout;
        Ok(self)
    }

    /// Holds new grants back for at least this long after a rollback of the store.
    ///
    /// Choose the longest ttl of any node. The default is the longest ttl of this process.
    #[must_use]
    pub fn recovery_hold(mut self, hold: Duration) -> Self {
        self.recovery_hold = Some(hold);
        self
    }

    /// Accepts an ensemble before ZooKeeper 3.9.4. It can lose data when its leader changes, and a grant
    /// can then have two holders.
    #[must_use]
    pub fn accept_any_release(mut self) -> Self {
        self.accepts_any_release = true;
        self
    }

    /// Deletes the znode that a killed node has left, once it has been idle for this long. The default
    /// is a day, and the minimum is this process's ttl.
    ///
    /// A node that returns from a longer outage takes the deletion for a rollback.
    #[must_use]
    pub fn forget_after(mut self, idle: Duration) -> Self {
        self.forget_after = idle;
        self
    }

    /// Logs in by the scheme `digest`. Only this user can access the nodes that the backend
    /// creates, unless they are [opened](Self::open_to_everybody).
    ///
    /// # Errors
    /// `InvalidInput` for an empty name, or one with a colon.
    pub fn digest(self, user: impl Into<String>, password: Secret) -> Result<Self, Error> {
        self.digest_from(user, password.into())
    }

    /// Like [`digest`](Self::digest), with the current password for each new session. Another
    /// password is another identity, which the permissions of the nodes have to admit.
    ///
    /// # Errors
    /// As [`digest`](Self::digest).
    pub fn digest_from(mut self, user: impl Into<String>, password: PasswordSource) -> Result<Self, Error> {
        let user = user.into();
        if user.contains(':') || user.is_empty() {
            return Err(invalid("the name of a user has no colon and is not empty"));
        }
        self.login = Login::Digest(user, password);
        Ok(self)
    }

    /// Logs in by SASL with DIGEST-MD5. Only this user can access the nodes that the backend
    /// creates, unless they are [opened](Self::open_to_everybody).
    ///
    /// # Errors
    /// `InvalidInput` for an empty name.
    pub fn sasl(self, user: impl Into<String>, password: Secret) -> Result<Self, Error> {
        self.sasl_from(user, password.into())
    }

    /// Like [`sasl`](Self::sasl), with a password that can change.
    ///
    /// # Errors
    /// As [`sasl`](Self::sasl).
    pub fn sasl_from(mut self, user: impl Into<String>, password: PasswordSource) -> Result<Self, Error> {
        let user = user.into();
        if user.is_empty() {
            return Err(invalid("the name of a user is not empty"));
        }
        self.login = Login::Sasl(user, password);
        Ok(self)
    }

    /// Logs in by Kerberos, with the tickets of this process. It selects the transport
    /// [`zookeeper_client`](Self::zookeeper_client). Only this user can access the nodes that the
    /// backend creates, unless they are [opened](Self::open_to_everybody).
    ///
    /// `principal` is that of the servers, without the realm. With `zookeeper`, each server is
    /// `zookeeper/HOST`, by the host in its address. With `zookeeper/zk.example.org`, all share
    /// one.
    ///
    /// # Errors
    /// `InvalidInput` for another form of principal. `Unsupported` if this build lacks the feature
    /// `kerberos`.
    pub fn kerberos(self, principal: &str) -> Result<Self, Error> {
        let parts: Vec<&str> = principal.split('/').collect();
        if parts.len() > 2 || parts.contains(&"") || principal.contains('@') {
            return Err(invalid(
                "a principal is like zookeeper or zookeeper/HOST; krb5.conf gives its realm",
            ));
        }
        #[cfg(feature = "kerberos")]
        {
            let service = parts[0].to_owned();
            let host = parts.get(1).map(|host| (*host).to_owned());
            Self { login: Login::Kerberos { service, host }, ..self }.zookeeper_client()
        }
        #[cfg(not(feature = "kerberos"))]
        Err(missing_feature("auth=kerberos", "kerberos"))
    }

    /// Lets every client access the nodes that the backend creates, as is the case without a login.
    #[must_use]
    pub fn open_to_everybody(mut self) -> Self {
        self.access = Some(Access::Open);
        self
    }

    /// Uses TLS. This call checks the files, and each new connection reads them again.
    ///
    /// # Errors
    /// `InvalidInput` without authorities, for a certificate without its key or a key without its
    /// certificate, and for a file that cannot be used.
    pub fn tls(mut self, tls: ZkTls) -> Result<Self, Error> {
        tls.load()?;
        self.tls = Some(tls);
        Ok(self)
    }

    /// Talks to the servers through the crate `zookeeper-client`, like `client=zookeeper-client` in
    /// a URL. [`docs/stores/zookeeper.md`](ha_core::manual) compares the two transports.
    ///
    /// With TLS it uses the default provider of rustls, and installs `aws-lc-rs` if there is none.
    ///
    /// # Errors
    /// `Unsupported` if this build lacks the feature `zookeeper-client`.
    pub fn zookeeper_client(self) -> Result<Self, Error> {
        #[cfg(feature = "zookeeper-client")]
        return Ok(Self { transport: TransportKind::ZookeeperClient, ..self });
        #[cfg(not(feature = "zookeeper-client"))]
        return Err(missing_feature("client=zookeeper-client", "zookeeper-client"));
    }

    /// The settings of new connections, still without the login. Reads the files of TLS.
    pub(crate) fn settings(&self) -> Result<Settings, Error> {
        let default = if matches!(self.login, Login::Anonymous) { Access::Open } else { Access::Creator };
        let settings = Settings {
            tls_files: self.tls.as_ref().map(ZkTls::files),
            access: self.access.unwrap_or(default),
            transport: self.transport,
            ..Settings::new(self.servers.clone(), self.timeout)
        };
        settings.with_current_tls()
    }

    fn log_in(self, url: &StoreUrl, options: UrlOptions<'_>) -> Result<Self, Error> {
        let auth = options.choice(
            "auth",
            &[("digest", Auth::Digest), ("sasl", Auth::Sasl), ("kerberos", Auth::Kerberos)],
        )?;
        let principal = options.text("principal");
        if principal.is_some() && auth != Some(Auth::Kerberos) {
            return Err(options.refuse("principal", "it needs auth=kerberos"));
        }
        match (url.user(), url.password_source(), auth) {
            (None, None, None) => Ok(self),
            (None, None, Some(Auth::Kerberos)) => self.kerberos(principal.unwrap_or(DEFAULT_PRINCIPAL)),
            (_, _, Some(Auth::Kerberos)) => {
                Err(options.refuse("auth", "kerberos takes the user from its ticket; remove it from the url"))
            }
            (Some(user), Some(password), None | Some(Auth::Digest)) => self.digest_from(user, password),
            (Some(user), Some(password), Some(Auth::Sasl)) => self.sasl_from(user, password),
            _ => Err(invalid("a user needs a password, and auth needs a user").on(url)),
        }
    }

    /// Whether the servers can tell this client from others.
    fn has_identity(&self) -> bool {
        !matches!(self.login, Login::Anonymous) || self.tls.as_ref().is_some_and(|tls| tls.key.is_some())
    }
}

impl fmt::Debug for ZkConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ZkConfig")
            .field("servers", &self.servers)
            .field("chroot", &self.chroot)
            .field("timeout", &self.timeout)
            .field("login", &self.login)
            .field("tls", &self.tls)
            .field("transport", &self.transport)
            .finish_non_exhaustive()
    }
}

/// The values of the option `auth`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Auth {
    Digest,
    Sasl,
    Kerberos,
}

/// The files that TLS needs, in PEM format.
#[derive(Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ZkTls {
    /// The authorities that sign the servers' certificates. They are required, since the backend
    /// does not use those of the system.
    pub ca: Option<PathBuf>,
    /// The client's certificate, for servers that ask for one. It needs `key`.
    pub certificate: Option<PathBuf>,
    /// The key of that certificate.
    pub key: Option<PathBuf>,
}

impl ZkTls {
    /// Trusts the servers whose certificates are signed by the authorities in `ca`.
    #[must_use]
    pub fn new(ca: impl Into<PathBuf>) -> Self {
        Self { ca: Some(ca.into()), ..Self::default() }
    }

    /// Adds the client's certificate and its key.
    #[must_use]
    pub fn identity(mut self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        self.certificate = Some(certificate.into());
        self.key = Some(key.into());
        self
    }

    fn files(&self) -> TlsFiles {
        TlsFiles::new(self.ca.clone(), self.certificate.clone(), self.key.clone())
    }

    fn load(&self) -> Result<TlsClient, Error> {
        if self.ca.is_none() {
            return Err(Error::new(ErrorKind::InvalidInput, CONFIGURE_TLS).because(
                "it needs the authorities that sign the servers' certificates; name their file as ca",
            ));
        }
        self.files().load(CONFIGURE_TLS)
    }
}

impl fmt::Debug for ZkTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ZkTls")
            .field("ca", &self.ca)
            .field("certificate", &self.certificate)
            .finish_non_exhaustive()
    }
}

fn invalid(reason: &'static str) -> Error {
    Error::new(ErrorKind::InvalidInput, CONFIGURE).because(reason)
}

#[cfg(not(feature = "kerberos"))]
fn missing_feature(option: &str, feature: &str) -> Error {
    Error::new(ErrorKind::Unsupported, CONFIGURE).because(format_args!(
        "{option} needs the feature `{feature}` of ha-toolkit, hactl or ha-backend-zk, which this build lacks"
    ))
}

#[cfg(test)]
mod tests;
