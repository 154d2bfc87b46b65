//! What the backend is configured with.

use std::fmt;
use std::num::NonZeroU8;
use std::path::PathBuf;
use std::time::Duration;

use ha_core::{Error, ErrorKind, Secret};

use crate::site::{Address, Site};
use crate::tls::RedisTls;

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
/// | `/2`, with sentinels `?db=2` | [`database`](Self::database) | 0 |
/// | `?acks=all`, `?acks=1` | [`acks`](Self::acks) | `all` with sentinels and in a cluster, 0 with one server |
/// | `?prefix=ha` | [`prefix`](Self::prefix) | `ha`: all keys begin with it |
/// | `?timeout=1s` | [`timeout`](Self::timeout) | 1 s for each attempt of a request |
/// | `?hold=60s` | [`recovery_hold`](Self::recovery_hold) | the longest ttl known |
/// | `?first_use=grant` | [`trust_first_use`](Self::trust_first_use) | a namespace that is not there may have been lost |
/// | `?eviction=accept` | [`accept_eviction`](Self::accept_eviction) | a server that evicts any key is refused |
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
    pub(crate) database: u16,
    pub(crate) prefix: String,
    pub(crate) timeout: Duration,
    pub(crate) hold: Duration,
    pub(crate) trusts_first_use: bool,
    pub(crate) accepts_eviction: bool,
    pub(crate) tls: Option<RedisTls>,
}

/// How many replicas have to acknowledge a renewal before it counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Acks {
    /// None. Where a replica can take over, two sessions may then believe in the same grant for as long as the old primary is cut off and still answers.
    None,
    /// So many. Fewer than there are leave open which of them takes over.
    AtLeast(NonZeroU8),
    /// Every replica that could take over. One that does not is excused while most of those who decide about a failover say that the primary is well.
    All,
}

/// A user, or the default one, with the password.
#[derive(Clone)]
pub(crate) struct Login {
    pub(crate) user: Option<String>,
    pub(crate) password: Secret,
}

impl Login {
    fn new(user: Option<&str>, password: Secret) -> Self {
        Self { user: user.map(str::to_owned), password }
    }

    /// The command that logs in.
    pub(crate) fn command(&self) -> Vec<&[u8]> {
        let user = self.user.as_ref().map(String::as_bytes);
        [Some(&b"AUTH"[..]), user, Some(self.password.expose().as_bytes())].into_iter().flatten().collect()
    }
}

impl RedisConfig {
    /// The server that listens at `port` of `host`, a name or an address (of IPv6 without brackets).
    pub fn new(host: impl Into<String>, port: u16) -> Self {
        Self::at(Site::One(Address::Tcp { host: host.into(), port }))
    }

    /// The server of this machine that listens on the socket `path`.
    pub fn socket(path: impl Into<PathBuf>) -> Self {
        Self::at(Site::One(Address::Socket(path.into())))
    }

    /// The primary that `sentinels`, each a host with its port, call `master`. Name all of them: most have to answer for a failover to be noticed at once.
    ///
    /// # Errors
    /// `InvalidInput` if there is none, or the primary has no name.
    pub fn sentinel<H: Into<String>>(
        sentinels: impl IntoIterator<Item = (H, u16)>,
        master: impl Into<String>,
    ) -> Result<Self, Error> {
        let master = master.into();
        if master.is_empty() {
            return Err(invalid("the sentinels know the primary by a name"));
        }
        Ok(Self::at(Site::Sentinel { sentinels: addresses(sentinels)?, master }))
    }

    /// The cluster that `nodes`, each a host with its port, belong to. One that answers is enough; it tells of the others.
    ///
    /// # Errors
    /// `InvalidInput` if there is none.
    pub fn cluster<H: Into<String>>(nodes: impl IntoIterator<Item = (H, u16)>) -> Result<Self, Error> {
        Ok(Self::at(Site::Cluster(addresses(nodes)?)))
    }

    fn at(site: Site) -> Self {
        Self {
            // What a failover forgets is no proof of life; a server that nobody replaces forgets none.
            acks: if site.has_failover() { Acks::All } else { Acks::None },
            checks_name: matches!(site, Site::One(Address::Tcp { .. })),
            site,
            login: None,
            sentinel_login: None,
            database: 0,
            prefix: DEFAULT_PREFIX.to_owned(),
            timeout: DEFAULT_TIMEOUT,
            hold: Duration::ZERO,
            trusts_first_use: false,
            accepts_eviction: false,
            tls: None,
        }
    }

    /// The user and the password to log in with; without a user, the password of the default one.
    pub fn credentials(mut self, user: Option<&str>, password: Secret) -> Self {
        self.login = Some(Login::new(user, password));
        self
    }

    /// The same for the sentinels, which have users of their own.
    ///
    /// # Errors
    /// `InvalidInput` where there are no sentinels.
    pub fn sentinel_credentials(mut self, user: Option<&str>, password: Secret) -> Result<Self, Error> {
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
    /// With one server [`Acks::None`] says more than the default. By default a server that has replicas may have been replaced
    /// by one of them behind the same name, as managed services do it, so that a renewal counts only while a new connection
    /// still leads to the same server. With [`Acks::None`] the answer of a server is enough.
    ///
    /// # Errors
    /// `InvalidInput` for [`Acks::All`] with one server: no sentinel says which replicas could take over. Name a number there.
    pub fn acks(mut self, acks: Acks) -> Result<Self, Error> {
        if acks == Acks::All && !self.site.has_failover() {
            return Err(invalid(
                "nobody says how many replicas one server has; write their number, such as acks=1, or use redis+sentinel:",
            ));
        }
        self.acks = acks;
        self.checks_name &= acks != Acks::None;
        Ok(self)
    }

    /// What all keys begin with. Two prefixes are two stores.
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

    /// How long one attempt of a request may take before its connection is given up.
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

    /// For how long new grants are held back once the server may have forgotten some, at least. As long as the longest ttl that any node uses; by default
    /// the longest one that the store, or this process, knows.
    pub fn recovery_hold(mut self, hold: Duration) -> Self {
        self.hold = hold;
        self
    }

    /// Grants at once in a namespace that is not there, and that this process has not seen before.
    ///
    /// Without it the first grants of a new namespace wait for as long as after a loss, since a server that was emptied looks the same as a new one. Who says
    /// so takes care that nothing empties a server (`FLUSHALL`, a restart without persistence) while services run.
    pub fn trust_first_use(mut self) -> Self {
        self.trusts_first_use = true;
        self
    }

    /// Uses a server that evicts any key when its memory is full. It may forget everything at any time, also one key of several.
    /// That is noticed, and grants are held back then.
    pub fn accept_eviction(mut self) -> Self {
        self.accepts_eviction = true;
        self
    }

    /// Uses TLS. Reads the files once, to find out now whether they can be used; sessions read them again when they are opened.
    ///
    /// # Errors
    /// `InvalidInput` for a certificate without its key or a key without its certificate, for a file that cannot be used, and for a socket.
    pub fn tls(mut self, tls: RedisTls) -> Result<Self, Error> {
        if matches!(self.site, Site::One(Address::Socket(_))) {
            return Err(invalid("a socket of this machine has no TLS"));
        }
        tls.load()?;
        self.tls = Some(tls);
        Ok(self)
    }
}

impl RedisConfig {
    /// Refuses what `new` takes and no server can be reached by.
    pub(crate) fn check(&self) -> Result<(), Error> {
        let addresses: &[Address] = match &self.site {
            Site::One(address) => std::slice::from_ref(address),
            Site::Sentinel { sentinels, .. } => sentinels,
            Site::Cluster(nodes) => nodes,
        };
        let is_host = |address: &Address| match address {
            Address::Tcp { host, .. } => !host.is_empty() && !host.contains(['@', '/']),
            Address::Socket(_) => true,
        };
        if addresses.iter().all(is_host) {
            return Ok(());
        }
        // It may have a password in it.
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
    if addresses.is_empty() { Err(invalid("there is nobody to ask for the primary")) } else { Ok(addresses) }
}

pub(crate) fn invalid(reason: &'static str) -> Error {
    Error::new(ErrorKind::InvalidInput, "configure redis").because(reason)
}

#[cfg(test)]
#[path = "config_test.rs"]
mod tests;
