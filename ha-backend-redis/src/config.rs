//! The configuration: where the store is, the options of its URL, and TLS.

use std::fmt;
use std::net::IpAddr;
use std::num::NonZeroU8;
use std::path::PathBuf;
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::tls::{TlsClient, TlsFiles};
use ha_core::{Error, ErrorKind, PasswordSource, Scheme, Secret, StoreUrl};

use crate::login::Login;

const DEFAULT_PREFIX: &str = "ha";
/// Long enough for a busy server, short enough to try again within the shortest ttl.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(1);

/// Where the store is, and how to use it.
///
/// | URL | method | default |
/// |---|---|---|
/// | the host, or the path of the socket | [`new`](Self::new), [`socket`](Self::socket) | port 6379 |
/// | `redis+sentinel://h1,h2/main` | [`sentinel`](Self::sentinel) | port 26379 |
/// | `redis+cluster://h1,h2` | [`cluster`](Self::cluster) | port 6379 |
/// | `user:password@`, `:password@` | [`credentials`](Self::credentials) | none |
/// | `?sentinel_user=`, `?sentinel_password=` | [`sentinel_credentials`](Self::sentinel_credentials) | none |
/// | `?sentinel_password_file=` | [`sentinel_credentials_from`](Self::sentinel_credentials_from) | none |
/// | `/2`, with sentinels `?db=2` | [`database`](Self::database) | 0 |
/// | `?acks=all`, `?acks=1` | [`acks`](Self::acks) | `all` with sentinels and in a cluster, 0 with one server |
/// | `?failover=none` | [`without_failover`](Self::without_failover) | `async`: another server may take over the name |
/// | `?prefix=ha` | [`prefix`](Self::prefix) | `ha`: all keys begin with it |
/// | `?timeout=1s` | [`timeout`](Self::timeout) | 1 s for each attempt of a request |
/// | `?hold=60s` | [`recovery_hold`](Self::recovery_hold) | 10 s, or a longer ttl that is known |
/// | `?first_use=grant` | [`trust_first_use`](Self::trust_first_use) | a namespace that is not there may have been lost |
/// | `?eviction=accept` | [`accept_eviction`](Self::accept_eviction) | a server that evicts any key is refused |
/// | `?durability=none` | [`accept_loss`](Self::accept_loss) | items, jobs and values need a log or a replica, and wait for the replicas |
/// | `?ca=`, `?cert=`, `?key=`, `?domain=` | [`tls`](Self::tls) | with `rediss…:` the certificate authorities of the system |
///
/// `Debug` shows no password.
#[derive(Clone)]
#[must_use = "a configuration does nothing until a backend is built from it"]
pub struct RedisConfig {
    pub(crate) site: Site,
    pub(crate) login: Option<Login>,
    pub(crate) sentinel_login: Option<Login>,
    pub(crate) acks: Acks,
    /// Whether a renewal counts only while the URL still leads to the server that answered it.
    pub(crate) checks_name: bool,
    /// Whether the user has declared that no other server ever takes over the name.
    pub(crate) is_never_replaced: bool,
    pub(crate) database: u16,
    pub(crate) prefix: String,
    pub(crate) timeout: Duration,
    pub(crate) hold: Duration,
    pub(crate) trusts_first_use: bool,
    pub(crate) accepts_eviction: bool,
    pub(crate) accepts_loss: bool,
    pub(crate) tls: Option<RedisTls>,
}

/// How many replicas have to acknowledge a renewal before it counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Acks {
    /// None. Where a replica can take over, two sessions may then both consider the same grant
    /// theirs while the old primary is cut off and still answers.
    None,
    /// This many. If there are more replicas, the one that takes over may lack the renewal.
    AtLeast(NonZeroU8),
    /// Every replica that could take over. An unresponsive one is not required while most of the
    /// sentinels, or of the primaries of a cluster, report the primary as healthy.
    All,
}

impl RedisConfig {
    /// The server that listens at `port` of `host`. The host is a name or an address; write IPv6
    /// without brackets.
    pub fn new(host: impl Into<String>, port: u16) -> Self {
        Self::at(Site::One(Address::Tcp { host: host.into(), port }))
    }

    /// The local server that listens on the Unix socket `path`.
    pub fn socket(path: impl Into<PathBuf>) -> Self {
        Self::at(Site::One(Address::Socket(path.into())))
    }

    /// The primary that `sentinels` monitor under the name `master`. Each sentinel is a host and a
    /// port. Name all sentinels: the backend notices a failover at once only if most of them
    /// answer.
    ///
    /// # Errors
    /// `InvalidInput` if there is none, or the primary has no name.
    pub fn sentinel<H: Into<String>>(
        sentinels: impl IntoIterator<Item = (H, u16)>,
        master: impl Into<String>,
    ) -> Result<Self, Error> {
        let master = master.into();
        if master.is_empty() {
            return Err(invalid("the primary needs the name by which the sentinels know it"));
        }
        Ok(Self::at(Site::Sentinel { sentinels: addresses(sentinels)?, master }))
    }

    /// The cluster that `nodes` belong to. Each node is a host and a port. One node that answers is
    /// enough, since it names the others.
    ///
    /// # Errors
    /// `InvalidInput` if there is none.
    pub fn cluster<H: Into<String>>(nodes: impl IntoIterator<Item = (H, u16)>) -> Result<Self, Error> {
        Ok(Self::at(Site::Cluster(addresses(nodes)?)))
    }

    fn at(site: Site) -> Self {
        Self {
            // A failover can forget a renewal that no replica has. A single server has no failover.
            acks: if site.has_failover() { Acks::All } else { Acks::None },
            checks_name: matches!(site, Site::One(Address::Tcp { .. })),
            is_never_replaced: false,
            site,
            login: None,
            sentinel_login: None,
            database: 0,
            prefix: DEFAULT_PREFIX.to_owned(),
            timeout: DEFAULT_TIMEOUT,
            hold: Duration::ZERO,
            trusts_first_use: false,
            accepts_eviction: false,
            accepts_loss: false,
            tls: None,
        }
    }

    /// The user and the password to log in with; without a user, the password of the default user.
    pub fn credentials(self, user: Option<&str>, password: Secret) -> Self {
        self.credentials_from(user, password.into())
    }

    /// Like [`credentials`](Self::credentials), with a password that can change.
    pub fn credentials_from(mut self, user: Option<&str>, password: PasswordSource) -> Self {
        self.login = Some(Login::new(user, password));
        self
    }

    /// The user and the password for the sentinels, which have users of their own.
    ///
    /// # Errors
    /// `InvalidInput` where there are no sentinels.
    pub fn sentinel_credentials(self, user: Option<&str>, password: Secret) -> Result<Self, Error> {
        self.sentinel_credentials_from(user, password.into())
    }

    /// Like [`sentinel_credentials`](Self::sentinel_credentials), with a password that can change.
    ///
    /// # Errors
    /// `InvalidInput` where there are no sentinels.
    pub fn sentinel_credentials_from(
        mut self,
        user: Option<&str>,
        password: PasswordSource,
    ) -> Result<Self, Error> {
        if !matches!(self.site, Site::Sentinel { .. }) {
            return Err(invalid("there are no sentinels to log in to"));
        }
        self.sentinel_login = Some(Login::new(user, password));
        Ok(self)
    }

    /// The number of the database.
    ///
    /// # Errors
    /// `InvalidInput` for any but 0 in a cluster.
    pub fn database(mut self, number: u16) -> Result<Self, Error> {
        if number > 0 && matches!(self.site, Site::Cluster(_)) {
            return Err(invalid("a cluster is used with its database 0"));
        }
        self.database = number;
        Ok(self)
    }

    /// How many replicas have to acknowledge a renewal before it counts as a proof of life.
    ///
    /// With one server, [`Acks::None`] differs from the default. A managed service may replace a
    /// server by its replica behind the same name. So by default a renewal counts only while a new
    /// connection still leads to the same server. With [`Acks::None`] the answer of the server is
    /// enough.
    ///
    /// # Errors
    /// `InvalidInput` for [`Acks::All`] with one server: no sentinel says which replicas could take
    /// over. Name a number there.
    pub fn acks(mut self, acks: Acks) -> Result<Self, Error> {
        if acks == Acks::All && !self.site.has_failover() {
            return Err(invalid(
                "acks=all needs sentinels or a cluster to count the replicas; write a number, such as acks=1, or use redis+sentinel:",
            ));
        }
        self.acks = acks;
        self.checks_name &= acks != Acks::None;
        Ok(self)
    }

    /// Declares that no other server ever takes over the name or the address of this one.
    ///
    /// A renewal then needs neither a look-up nor a new connection. So the grants outlast an outage of the
    /// name servers, and limits on connections. If a replica does take over, two sessions can hold the
    /// same grant for as long as the old server answers.
    ///
    /// # Errors
    /// `InvalidInput` with sentinels and in a cluster.
    pub fn without_failover(mut self) -> Result<Self, Error> {
        if self.site.has_failover() {
            return Err(invalid(
                "failover=none is for one server, but sentinels and clusters replace theirs",
            ));
        }
        self.is_never_replaced = true;
        self.checks_name = false;
        Ok(self)
    }

    /// Sets the prefix of all keys. Different prefixes are separate stores.
    ///
    /// # Errors
    /// `InvalidInput` if it is empty or longer than 200 bytes, or has a brace or white space in it.
    pub fn prefix(mut self, prefix: impl Into<String>) -> Result<Self, Error> {
        self.prefix = prefix.into();
        let is_bad = |c: char| matches!(c, '{' | '}') || c.is_whitespace() || c.is_control();
        if self.prefix.is_empty() || self.prefix.len() > 200 || self.prefix.contains(is_bad) {
            return Err(invalid(
                "a prefix has 1 to 200 bytes and neither a brace nor white space, such as ha",
            ));
        }
        Ok(self)
    }

    /// How long one attempt of a request may take before its connection is dropped.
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

    /// The shortest time for which new grants are held back once the server may have forgotten
    /// some. Set it to the longest ttl of any node. The default is the longest ttl that the store
    /// or this process knows.
    pub fn recovery_hold(mut self, hold: Duration) -> Self {
        self.hold = hold;
        self
    }

    /// Grants immediately in a namespace that does not exist, unless this process has seen it
    /// before.
    ///
    /// By default the first grants of a new namespace wait as they do after a loss, since an
    /// emptied server looks like a new one. Use this only if no server is emptied while services
    /// run, as by `FLUSHALL` or by a restart without persistence.
    pub fn trust_first_use(mut self) -> Self {
        self.trusts_first_use = true;
        self
    }

    /// Accepts a server that evicts any key when its memory is full. Such a server may forget some
    /// or all keys at any time. The backend notices that, and holds grants back.
    pub fn accept_eviction(mut self) -> Self {
        self.accepts_eviction = true;
        self
    }

    /// Accepts that a crash or a failover loses acknowledged items, records of jobs and shared values. They
    /// then wait for no replica, and a server without an append-only file takes them.
    pub fn accept_loss(mut self) -> Self {
        self.accepts_loss = true;
        self
    }

    /// Uses TLS. Reads the files now to check them, and again for each connection.
    ///
    /// # Errors
    /// `InvalidInput` for a certificate without its key or a key without its certificate, for a
    /// file that cannot be used, and for a socket.
    pub fn tls(mut self, tls: RedisTls) -> Result<Self, Error> {
        if matches!(self.site, Site::One(Address::Socket(_))) {
            return Err(invalid("a socket of this machine has no TLS"));
        }
        tls.load()?;
        self.tls = Some(tls);
        Ok(self)
    }

    /// Whether a certificate for `host`, which a sentinel or a node may have announced, proves a server of
    /// this store. A public authority signs for the owner of any name, so that name has to be related.
    pub(crate) fn is_proven_by_name(&self, host: &str) -> bool {
        if self.tls.as_ref().is_none_or(|tls| tls.ca.is_some() || tls.domain.is_some()) {
            return true;
        }
        let mut named = self.site.addresses().iter().filter_map(|address| match address {
            Address::Tcp { host, .. } => Some(host),
            Address::Socket(_) => None,
        });
        named.any(|named| is_related(host, named))
    }

    /// Refuses a host that `new` accepts but that cannot be reached.
    pub(crate) fn check(&self) -> Result<(), Error> {
        let is_host = |address: &Address| match address {
            Address::Tcp { host, .. } => !host.is_empty() && !host.contains(['@', '/']),
            Address::Socket(_) => true,
        };
        if self.site.addresses().iter().all(is_host) {
            return Ok(());
        }
        // The error does not show the host, which may contain a password.
        Err(invalid(
            "a host is a name or an address and nothing else; the user and the password go to `credentials`",
        ))
    }
}

impl fmt::Debug for RedisConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RedisConfig")
            .field("site", &format_args!("{}", self.site))
            .field("user", &self.login.as_ref().and_then(|login| login.user.as_deref()))
            .field("acks", &self.acks)
            .field("database", &self.database)
            .field("prefix", &self.prefix)
            .field("timeout", &self.timeout)
            .field("tls", &self.tls)
            .finish_non_exhaustive()
    }
}

fn addresses<H: Into<String>>(hosts: impl IntoIterator<Item = (H, u16)>) -> Result<Vec<Address>, Error> {
    let tcp = |(host, port): (H, u16)| Address::Tcp { host: host.into(), port };
    let addresses: Vec<_> = hosts.into_iter().map(tcp).collect();
    if addresses.is_empty() {
        Err(invalid("name at least one sentinel or node to ask for the primary"))
    } else {
        Ok(addresses)
    }
}

pub(crate) fn invalid(reason: &'static str) -> Error {
    Error::new(ErrorKind::InvalidInput, "configure redis").because(reason)
}

const OPTIONS: &[&str] = &[
    "prefix",
    "timeout",
    "hold",
    "first_use",
    "eviction",
    "durability",
    "acks",
    "failover",
    "db",
    "sentinel_user",
    "sentinel_password",
    "sentinel_password_file",
    "ca",
    "cert",
    "key",
    "domain",
];

impl RedisConfig {
    /// Reads a URL of the scheme `redis:`, `redis+sentinel:`, `redis+cluster:` or `redis+unix:`.
    /// The `rediss` variants use TLS.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, an unknown option, an invalid value, or conflicting
    /// options.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        let options = UrlOptions::new(url, OPTIONS)?;
        let mut config = site(url)?;
        match (url.user(), url.password_source()) {
            (user, Some(password)) => config = config.credentials_from(user, password),
            (Some(_), None) => return Err(userless(url)),
            (None, None) => {}
        }
        match (options.text("sentinel_user"), sentinel_password(options)?) {
            (user, Some(password)) => config = config.sentinel_credentials_from(user, password)?,
            (Some(_), None) => return Err(userless(url)),
            (None, None) => {}
        }
        if let Some(number) = database(url)? {
            let number = number.parse().ok();
            config = config
                .database(number.ok_or_else(|| invalid("a database is a number, such as 0").on(url))?)?;
        }
        if let Some(acks) = options.text("acks") {
            config = config.acks(acks_of(acks)?)?;
        }
        if options.choice("failover", &[("none", true), ("async", false)])? == Some(true) {
            config = config.without_failover()?;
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
        if options.choice("first_use", &[("grant", true), ("hold", false)])? == Some(true) {
            config = config.trust_first_use();
        }
        if options.choice("eviction", &[("accept", true), ("refuse", false)])? == Some(true) {
            config = config.accept_eviction();
        }
        if options.accepts_loss()? {
            config = config.accept_loss();
        }
        options.require_tls_for(&["ca", "cert", "key", "domain"], "rediss instead of redis")?;
        if url.is_tls() {
            config = config.tls(RedisTls {
                ca: options.path("ca"),
                certificate: options.path("cert"),
                key: options.path("key"),
                domain: options.text("domain").map(str::to_owned),
            })?;
        }
        Ok(config)
    }
}

fn site(url: &StoreUrl) -> Result<RedisConfig, Error> {
    let port = url.scheme().default_port().unwrap_or(6379);
    let mut hosts = url.hosts().iter().map(|host| (host.name(), host.port().unwrap_or(port)));
    match url.scheme() {
        Scheme::Redis | Scheme::Rediss => {
            let (host, port) = hosts.next().ok_or_else(|| invalid("it names no host").on(url))?;
            Ok(RedisConfig::new(host, port))
        }
        Scheme::RedisSentinel | Scheme::RedissSentinel => RedisConfig::sentinel(hosts, url.path()),
        Scheme::RedisCluster | Scheme::RedissCluster => RedisConfig::cluster(hosts),
        Scheme::RedisUnix => Ok(RedisConfig::socket(url.path())),
        _ => Err(invalid("its scheme is not one of redis").on(url)),
    }
}

fn sentinel_password(options: UrlOptions<'_>) -> Result<Option<PasswordSource>, Error> {
    match (options.text("sentinel_password"), options.path("sentinel_password_file")) {
        (Some(_), Some(_)) => {
            Err(options
                .refuse("sentinel_password_file", "there is also a sentinel_password; keep one of them"))
        }
        (Some(password), None) => Ok(Some(Secret::new(password).into())),
        (None, file) => file.map(PasswordSource::file).transpose(),
    }
}

fn userless(url: &StoreUrl) -> Error {
    invalid("a user needs a password; for a password alone leave the user out").on(url)
}

/// The number of the database: behind the host, or where the name of the primary stands there, an
/// option.
fn database(url: &StoreUrl) -> Result<Option<&str>, Error> {
    let behind_host = matches!(url.scheme(), Scheme::Redis | Scheme::Rediss);
    match url.option("db") {
        Some(_) if behind_host => {
            Err(invalid("the database number follows the host, as in redis://h/2").on(url))
        }
        None if behind_host => Ok(Some(url.path()).filter(|path| !path.is_empty())),
        option => Ok(option),
    }
}

fn acks_of(text: &str) -> Result<Acks, Error> {
    match text.parse::<u8>() {
        _ if text == "all" => Ok(Acks::All),
        Ok(count) => Ok(NonZeroU8::new(count).map_or(Acks::None, Acks::AtLeast)),
        Err(_) => Err(invalid("acks is all, or the number of replicas that have to acknowledge a renewal")),
    }
}

/// The files that a TLS connection needs, in PEM.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RedisTls {
    /// The certificate authority that signed the server's certificate; otherwise those that the
    /// system trusts.
    pub ca: Option<PathBuf>,
    /// The client's certificate, if the server asks for one.
    pub certificate: Option<PathBuf>,
    /// The private key of the certificate.
    pub key: Option<PathBuf>,
    /// The name that the server's certificate carries, if it is not the host name of the URL.
    pub domain: Option<String>,
}

impl RedisTls {
    /// Reads the files.
    pub(crate) fn load(&self) -> Result<TlsClient, Error> {
        let files = TlsFiles::new(self.ca.clone(), self.certificate.clone(), self.key.clone());
        Ok(files.load("configure TLS for redis")?.domain(self.domain.clone()))
    }
}

/// Where a server listens.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Address {
    Tcp { host: String, port: u16 },
    Socket(PathBuf),
}

/// Who names the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Site {
    /// The URL names it.
    One(Address),
    /// These sentinels, which know it by this name.
    Sentinel { sentinels: Vec<Address>, master: String },
    /// Any node of the cluster. These nodes are known from the start.
    Cluster(Vec<Address>),
}

impl Site {
    /// The addresses in the URL.
    fn addresses(&self) -> &[Address] {
        match self {
            Self::One(address) => std::slice::from_ref(address),
            Self::Sentinel { sentinels, .. } => sentinels,
            Self::Cluster(nodes) => nodes,
        }
    }

    /// Whether sentinels or a cluster can replace the primary.
    pub(crate) fn has_failover(&self) -> bool {
        !matches!(self, Self::One(_))
    }
}

/// Whether `host` is `named`, lies in its parent domain, or is one that no public authority signs for.
fn is_related(host: &str, named: &str) -> bool {
    let [host, named] = [host, named].map(|name| name.trim_end_matches('.').to_ascii_lowercase());
    let parent = named.split_once('.').map(|(_, parent)| parent).filter(|parent| parent.contains('.'));
    match host.parse() {
        _ if host == named => true,
        Ok(IpAddr::V4(address)) => address.is_private() || address.is_loopback(),
        Ok(IpAddr::V6(address)) => address.is_unique_local() || address.is_loopback(),
        Err(_) => {
            host.ends_with(&format!(".{}", parent.unwrap_or(&named)))
                || host.rsplit_once('.').is_none_or(|(_, top)| ["local", "internal", "svc"].contains(&top))
        }
    }
}

/// Whether `host`, as a server reports it, is plausible. It appears in errors and logs.
pub(crate) fn is_host(host: &str) -> bool {
    !host.is_empty() && host.len() <= 255 && !host.contains(|c: char| c.is_control() || c.is_whitespace())
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // The host contains a user and a password by mistake.
            Self::Tcp { host, port } if host.contains('@') => write!(f, "…:{port}"),
            Self::Tcp { host, port } if host.contains(':') => write!(f, "[{host}]:{port}"),
            Self::Tcp { host, port } => write!(f, "{host}:{port}"),
            Self::Socket(path) => write!(f, "{}", path.display()),
        }
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (what, addresses) = match self {
            Self::One(address) => return address.fmt(f),
            Self::Sentinel { sentinels, master } => (format!("{master} of the sentinels "), sentinels),
            Self::Cluster(nodes) => ("the cluster of ".to_owned(), nodes),
        };
        f.write_str(&what)?;
        for (at, address) in addresses.iter().enumerate() {
            write!(f, "{}{address}", if at > 0 { "," } else { "" })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
