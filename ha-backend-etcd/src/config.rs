//! The configuration: URL options, the choice of a transport, and TLS.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::tls::{TlsClient, TlsFiles};
use ha_core::{Error, ErrorKind, PasswordSource, Scheme, Secret, StoreUrl};

const DEFAULT_PREFIX: &str = "/ha";
/// Long enough for a busy server, short enough to try another member within the shortest ttl.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(1);
const OPTIONS: &[&str] = &["prefix", "timeout", "hold", "client", "ca", "cert", "key", "domain"];
const TRANSPORTS: &[(&str, EtcdTransport)] =
    &[("own", EtcdTransport::Own), ("etcd-client", EtcdTransport::EtcdClient)];

/// Where the cluster is, and how to use it.
///
/// | URL | method | default |
/// |---|---|---|
/// | the hosts | [`new`](Self::new) | port 2379 |
/// | `user:password@` | [`credentials`](Self::credentials) | none |
/// | `?prefix=/ha` | [`prefix`](Self::prefix) | `/ha`: all keys begin with it |
/// | `?timeout=1s` | [`timeout`](Self::timeout) | 1 s for each attempt of a request |
/// | `?hold=60s` | [`recovery_hold`](Self::recovery_hold) | the longest ttl known |
/// | `?client=own` | [`transport`](Self::transport) | `etcd-client` with that feature, else `own` |
/// | `?ca=`, `?cert=`, `?key=`, `?domain=` | [`tls`](Self::tls) | with `etcds:` the certificate authorities of the system |
///
/// `Debug` shows no password.
#[derive(Clone)]
pub struct EtcdConfig {
    pub(crate) endpoints: Vec<String>,
    pub(crate) prefix: String,
    pub(crate) timeout: Duration,
    pub(crate) recovery_hold: Option<Duration>,
    pub(crate) credentials: Option<(String, PasswordSource)>,
    pub(crate) tls: Option<EtcdTls>,
    pub(crate) transport: EtcdTransport,
}

impl EtcdConfig {
    /// Names the members, each as `host:port`. They must belong to one cluster, but the list need
    /// not be complete.
    ///
    /// # Errors
    /// `InvalidInput` for no endpoint, or one with a scheme, with a user or without a port.
    pub fn new<E: Into<String>>(endpoints: impl IntoIterator<Item = E>) -> Result<Self, Error> {
        let endpoints: Vec<String> = endpoints.into_iter().map(Into::into).collect();
        if endpoints.iter().any(|endpoint| endpoint.contains('@')) {
            // The endpoint may contain a password, which must not be shown.
            return Err(invalid(
                "a user and a password are not part of an endpoint; pass them to credentials",
            ));
        }
        let is_plain = |endpoint: &String| endpoint.contains(':') && !endpoint.contains('/');
        if endpoints.is_empty() || !endpoints.iter().all(is_plain) {
            return Err(invalid("each member is given as host:port, and there is at least one"));
        }
        Ok(Self {
            endpoints,
            prefix: DEFAULT_PREFIX.to_owned(),
            timeout: DEFAULT_TIMEOUT,
            recovery_hold: None,
            credentials: None,
            tls: None,
            transport: EtcdTransport::default(),
        })
    }

    /// Reads a URL of the scheme `etcd:` or `etcds:`.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, an unknown option, or an invalid value. `Unsupported` for
    /// `client=etcd-client` without that feature.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        if !matches!(url.scheme(), Scheme::Etcd | Scheme::Etcds) {
            return Err(invalid("its scheme is neither etcd: nor etcds:").on(url));
        }
        let options = UrlOptions::new(url, OPTIONS)?;
        let port = url.scheme().default_port().unwrap_or(2379);
        let address = |host: &ha_core::Host| match host.port() {
            Some(_) => host.to_string(),
            None => format!("{host}:{port}"),
        };
        let mut config = Self::new(url.hosts().iter().map(address))?;
        match (url.user(), url.password_source()) {
            (Some(user), Some(password)) => config = config.credentials_from(user, password),
            (None, None) => {}
            _ => {
                return Err(
                    invalid("a user needs a password; with a certificate alone leave the user out").on(url)
                );
            }
        }
        if let Some(prefix) = options.text("prefix") {
            config = config.prefix(prefix)?;
        }
        if let Some(timeout) = options.duration("timeout")? {
            config = config.timeout(timeout)?;
        }
        if let Some(hold) = options.duration("hold")? {
            config = config.recovery_hold(hold);
        }
        if let Some(transport) = options.choice("client", TRANSPORTS)? {
            config = config.transport(transport)?;
        }
        options.require_tls_for(&["ca", "cert", "key", "domain"], "etcds:")?;
        if url.scheme().is_tls() {
            config = config.tls(EtcdTls {
                ca: options.path("ca"),
                certificate: options.path("cert"),
                key: options.path("key"),
                domain: options.text("domain").map(str::to_owned),
            })?;
        }
        Ok(config)
    }

    /// Sets the prefix of all keys. Different prefixes are separate stores.
    ///
    /// # Errors
    /// `InvalidInput` unless it begins with a slash, does not end in one, and has no `//` in it.
    pub fn prefix(mut self, prefix: impl Into<String>) -> Result<Self, Error> {
        self.prefix = prefix.into();
        let fits = self.prefix.starts_with('/') && !self.prefix.ends_with('/') && !self.prefix.contains("//");
        if fits { Ok(self) } else { Err(invalid("a prefix is like /ha or /platform/ha")) }
    }

    /// How long one attempt of a request may take before another member is asked. A member that
    /// was slow or silent before gets more, up to a third of the ttl or four seconds.
    ///
    /// # Errors
    /// `InvalidInput` below 50 ms or above 60 s.
    pub fn timeout(mut self, timeout: Duration) -> Result<Self, Error> {
        if timeout < Duration::from_millis(50) || timeout > Duration::from_secs(60) {
            return Err(invalid("the timeout of an attempt is between 50ms and 60s"));
        }
        self.timeout = timeout;
        Ok(self)
    }

    /// Sets the minimum time for which new grants are held back after a rollback of the store.
    ///
    /// Use the longest ttl of any node. The default is the longest one that this process has seen.
    #[must_use]
    pub fn recovery_hold(mut self, hold: Duration) -> Self {
        self.recovery_hold = Some(hold);
        self
    }

    /// Chooses the code that encodes requests and decodes answers.
    ///
    /// # Errors
    /// `Unsupported` for [`EtcdTransport::EtcdClient`] without the feature `etcd-client`.
    pub fn transport(mut self, transport: EtcdTransport) -> Result<Self, Error> {
        if transport == EtcdTransport::EtcdClient && !cfg!(feature = "etcd-client") {
            return Err(Error::new(ErrorKind::Unsupported, "configure etcd").because(
                "this program was built without the feature `etcd-client`; turn it on, or use client=own",
            ));
        }
        self.transport = transport;
        Ok(self)
    }

    /// Sets the user to log in as.
    #[must_use]
    pub fn credentials(self, user: impl Into<String>, password: Secret) -> Self {
        self.credentials_from(user, password.into())
    }

    /// Like [`credentials`](Self::credentials), with a password that can change.
    #[must_use]
    pub fn credentials_from(mut self, user: impl Into<String>, password: PasswordSource) -> Self {
        self.credentials = Some((user.into(), password));
        self
    }

    /// Turns TLS on. It reads the files now to check them, and each connection reads them again.
    ///
    /// # Errors
    /// `InvalidInput` for a certificate without its key, a key without its certificate, or a file
    /// that cannot be read.
    pub fn tls(mut self, tls: EtcdTls) -> Result<Self, Error> {
        tls.client()?;
        self.tls = Some(tls);
        Ok(self)
    }
}

impl fmt::Debug for EtcdConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EtcdConfig")
            .field("endpoints", &self.endpoints)
            .field("prefix", &self.prefix)
            .field("timeout", &self.timeout)
            .field("user", &self.credentials.as_ref().map(|(user, _)| user))
            .field("tls", &self.tls)
            .field("transport", &self.transport)
            .finish_non_exhaustive()
    }
}

/// The code that encodes requests and decodes answers.
///
/// Both transports send the same requests and give the same guarantees. The default is
/// `EtcdClient` with the feature `etcd-client`, and `Own` without it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum EtcdTransport {
    /// The messages of this crate, which build without `protoc`. In a URL: `client=own`.
    Own,
    /// The crate `etcd-client`, with the feature of that name. In a URL: `client=etcd-client`.
    EtcdClient,
}

impl Default for EtcdTransport {
    fn default() -> Self {
        if cfg!(feature = "etcd-client") { Self::EtcdClient } else { Self::Own }
    }
}

fn invalid(reason: &'static str) -> Error {
    Error::new(ErrorKind::InvalidInput, "configure etcd").because(reason)
}

/// The files that a TLS connection needs, in PEM.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EtcdTls {
    /// The authority that signed the servers' certificates. The default is those that the system
    /// trusts.
    pub ca: Option<PathBuf>,
    /// The client's certificate, if the servers ask for one. etcd uses its common name as the user
    /// name.
    pub certificate: Option<PathBuf>,
    /// The private key of the certificate.
    pub key: Option<PathBuf>,
    /// The name that the servers' certificates carry, if it is not the host name of the URL.
    pub domain: Option<String>,
}

impl EtcdTls {
    /// Reads the files, and offers HTTP/2, which gRPC needs.
    pub(crate) fn client(&self) -> Result<TlsClient, Error> {
        self.client_for(b"h2")
    }

    pub(crate) fn client_for(&self, protocol: &[u8]) -> Result<TlsClient, Error> {
        let files = TlsFiles::new(self.ca.clone(), self.certificate.clone(), self.key.clone());
        let client = files.load("configure TLS for etcd")?;
        Ok(client.domain(self.domain.clone()).protocol(protocol))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ha_core::{Error, ErrorKind, StoreUrl};

    use super::EtcdConfig;

    fn parse(url: &str) -> Result<EtcdConfig, Error> {
        EtcdConfig::from_url(&StoreUrl::parse(url).unwrap())
    }

    #[test]
    fn a_url_says_where_who_and_how() {
        let config =
            parse("etcd://app:trust%40no1@10.0.0.1,[::1]:2380?prefix=/x/ha&timeout=250ms&hold=1m").unwrap();
        assert_eq!(config.endpoints, ["10.0.0.1:2379", "[::1]:2380"]);
        assert_eq!((config.prefix.as_str(), config.timeout), ("/x/ha", Duration::from_millis(250)));
        assert_eq!(config.recovery_hold, Some(Duration::from_secs(60)));
        assert_eq!(config.credentials.as_ref().unwrap().1.latest().unwrap().expose(), "trust@no1");
        assert!(!format!("{config:?}").contains("trust"), "{config:?}");
    }

    #[test]
    fn what_cannot_be_meant_is_refused_and_no_password_is_shown() {
        for url in [
            "memory:",
            "etcd://h?timout=2s",
            "etcd://h?timeout=2",
            "etcd://h?timeout=0s",
            "etcd://h?timeout=99999999999999999999s",
            "etcd://h?hold=soon",
            "etcd://h?prefix=ha",
            "etcd://h?prefix=/",
            "etcd://h?prefix=/a//b",
            "etcd://h?ca=/etc/ssl/ca.pem",
            "etcd://trustno1@h",
            "etcds://u:trustno1@h?ca=/does/not/exist",
            "etcds://u:trustno1@h?cert=/does/not/exist",
        ] {
            let error = parse(url).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::InvalidInput, "{url}");
            assert!(!error.to_string().contains("trustno1"), "{error}");
        }
    }

    #[test]
    fn the_crate_is_the_default_where_it_is_built_in_and_refused_elsewhere() {
        let shown = |url| parse(url).map(|config| format!("{config:?}"));
        assert!(shown("etcd://h?client=own").unwrap().contains("transport: Own"));
        assert_eq!(shown("etcd://h?client=other").unwrap_err().kind(), ErrorKind::InvalidInput);
        let (default, asked) = (shown("etcd://h").unwrap(), shown("etcd://h?client=etcd-client"));
        if cfg!(feature = "etcd-client") {
            assert!(default.contains("transport: EtcdClient"), "{default}");
            assert_eq!(asked.unwrap(), default);
        } else {
            assert!(default.contains("transport: Own"), "{default}");
            assert!(asked.unwrap_err().to_string().contains("the feature `etcd-client`"));
        }
    }

    #[test]
    fn a_member_is_a_host_and_a_port() {
        for endpoints in [&[][..], &["10.0.0.1"], &["http://10.0.0.1:2379"]] {
            assert!(EtcdConfig::new(endpoints.iter().copied()).is_err(), "{endpoints:?}");
        }
        let error = EtcdConfig::new(["app:trustno1@10.0.0.1:2379"]).unwrap_err().to_string();
        assert!(error.contains("credentials") && !error.contains("trustno1"), "{error}");
    }
}
