//! The table of what each scheme accepts, and the schemes that other crates add to it.

use std::fmt;
use std::sync::Mutex;

use crate::error::{Error, ErrorKind};
use crate::sync::lock;

/// The kind of store that a URL names, and how it is reached. An `s` at the end of the first word
/// means TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Scheme {
    /// `memory:`, within one process.
    Memory,
    /// `local:`, a file shared by the processes of one machine.
    Local,
    /// `etcd:`
    Etcd,
    /// `etcds:`, etcd over TLS.
    Etcds,
    /// `zk:`, ZooKeeper.
    Zk,
    /// `zks:`, ZooKeeper over TLS.
    Zks,
    /// `redis:`, one Redis or Valkey server.
    Redis,
    /// `rediss:`, one Redis or Valkey server over TLS.
    Rediss,
    /// `redis+sentinel:`, a Redis master that sentinels know.
    RedisSentinel,
    /// `rediss+sentinel:`, the same over TLS, also for the connections to the sentinels.
    RedissSentinel,
    /// `redis+cluster:`, a Redis Cluster.
    RedisCluster,
    /// `rediss+cluster:`, a Redis Cluster over TLS.
    RedissCluster,
    /// `redis+unix:`, one Redis server behind a socket of this machine.
    RedisUnix,
    /// `postgres:` or `postgresql:`. The option `sslmode` decides about TLS.
    Postgres,
    /// Any scheme that was [registered](crate::backend::register). Ask the URL for its name, port
    /// and TLS: see [`StoreUrl::scheme_name`](crate::StoreUrl::scheme_name).
    Custom,
    /// `kubernetes:`, the API server of the pod's cluster or of a kubeconfig.
    Kubernetes,
    /// `mysql:`, `mysql2:` or `mariadb:`, also with a driver as in `mysql+pymysql:`. Options decide
    /// about TLS.
    Mysql,
}

/// How many hosts a scheme accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Authority {
    /// There is no `//` at all.
    Absent,
    /// `//` is followed by the path.
    Empty,
    One,
    Many,
    /// As libpq reads them: any number of hosts, or folders of sockets. The credentials may also be
    /// options.
    Libpq,
}

/// Which credentials the store can use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Credentials {
    Never,
    /// A user, with or without a password.
    User,
    /// A user, a password, or both.
    UserOrPassword,
}

/// The meaning of the path after the hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PathKind {
    Nothing,
    /// Optional: the name of a store in memory.
    Name,
    File,
    /// A file whose path the operating system limits to a few bytes.
    Socket,
    /// Optional: a path in ZooKeeper's tree.
    Chroot,
    /// Optional: the number of a Redis database.
    Database,
    /// The name of the master that the sentinels monitor.
    Master,
    /// Optional: any path, with its leading slash.
    Any,
}

/// One row of the table.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) name: &'static str,
    pub(super) example: &'static str,
    pub(super) port: Option<u16>,
    pub(super) authority: Authority,
    pub(super) credentials: Credentials,
    pub(super) path: PathKind,
    pub(super) is_tls: bool,
    /// Whether the backend asks the source of the password at each login.
    pub(super) asks_source: bool,
}

impl Rule {
    pub(super) fn has_only_options(&self) -> bool {
        self.authority == Authority::Empty && self.path == PathKind::Nothing
    }
}

impl Scheme {
    pub(super) const ALL: [Self; 16] = [
        Self::Memory,
        Self::Local,
        Self::Etcd,
        Self::Etcds,
        Self::Zk,
        Self::Zks,
        Self::Redis,
        Self::Rediss,
        Self::RedisSentinel,
        Self::RedissSentinel,
        Self::RedisCluster,
        Self::RedissCluster,
        Self::RedisUnix,
        Self::Postgres,
        Self::Kubernetes,
        Self::Mysql,
    ];

    /// The scheme as it is written, without the colon.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.rule().name
    }

    /// The port for a host that names none; `None` if the scheme has no hosts.
    #[must_use]
    pub fn default_port(self) -> Option<u16> {
        self.rule().port
    }

    /// Whether the scheme asks for TLS.
    #[must_use]
    pub fn is_tls(self) -> bool {
        self.rule().is_tls
    }

    #[rustfmt::skip]
    pub(super) fn rule(self) -> &'static Rule {
        use Authority::{Absent, Empty, Libpq, Many, One};
        use Credentials::{Never, User, UserOrPassword};
        use PathKind::{Any, Chroot, Database, File, Master, Name, Nothing, Socket};
        const fn rule(
            name: &'static str, port: Option<u16>, authority: Authority, credentials: Credentials, path: PathKind,
            example: &'static str,
        ) -> Rule {
            Rule { name, example, port, authority, credentials, path, is_tls: false, asks_source: true }
        }
        const fn tls(rule: Rule) -> Rule {
            Rule { is_tls: true, ..rule }
        }
        match self {
            Self::Memory => const { &rule("memory", None, Absent, Never, Name, "memory:name") },
            Self::Local => const { &rule("local", None, Empty, Never, File, "local:///var/lib/ha.db") },
            Self::Etcd => const { &rule("etcd", Some(2379), Many, User, Nothing, "etcd://10.0.0.1:2379,10.0.0.2:2379") },
            Self::Etcds => const { &tls(rule("etcds", Some(2379), Many, User, Nothing, "etcds://user:password@etcd1:2379,etcd2:2379")) },
            Self::Zk => const { &rule("zk", Some(2181), Many, User, Chroot, "zk://10.0.0.1:2181,10.0.0.2:2181/chroot") },
            Self::Zks => const { &tls(rule("zks", Some(2281), Many, User, Chroot, "zks://user:password@zk1:2281,zk2:2281/chroot")) },
            Self::Redis => const { &rule("redis", Some(6379), One, UserOrPassword, Database, "redis://user:password@10.0.0.1:6379/0") },
            Self::Rediss => const { &tls(rule("rediss", Some(6379), One, UserOrPassword, Database, "rediss://user:password@redis1:6379/0")) },
            Self::RedisSentinel => const { &rule("redis+sentinel", Some(26379), Many, UserOrPassword, Master, "redis+sentinel://10.0.0.1:26379,10.0.0.2:26379/master") },
            Self::RedissSentinel => const { &tls(rule("rediss+sentinel", Some(26379), Many, UserOrPassword, Master, "rediss+sentinel://redis1:26379,redis2:26379/master")) },
            Self::RedisCluster => const { &rule("redis+cluster", Some(6379), Many, UserOrPassword, Nothing, "redis+cluster://10.0.0.1:6379,10.0.0.2:6379") },
            Self::RedissCluster => const { &tls(rule("rediss+cluster", Some(6379), Many, UserOrPassword, Nothing, "rediss+cluster://redis1:6379,redis2:6379")) },
            Self::RedisUnix => const { &rule("redis+unix", None, Empty, UserOrPassword, Socket, "redis+unix:///run/redis/redis.sock") },
            Self::Postgres => const { &rule("postgres", Some(5432), Libpq, UserOrPassword, Any, "postgres://user:password@db1:5432,db2/database") },
            Self::Kubernetes => const { &rule("kubernetes", None, Empty, Never, Nothing, "kubernetes://?namespace=apps") },
            Self::Mysql => const { &rule("mysql", Some(3306), Many, User, Any, "mysql://user:password@db1:3306,db2/database") },
            Self::Custom => const { &rule("custom", None, Many, UserOrPassword, Any, "custom://10.0.0.1") },
        }
    }
}

impl fmt::Display for Scheme {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The schemes that other crates have registered.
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
            asks_source: false,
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

    /// Declares that the backend logs in with [`StoreUrl::password_source`]. Without it, the scheme
    /// refuses a password function, which the backend would never call.
    ///
    /// [`StoreUrl::password_source`]: super::StoreUrl::password_source
    #[must_use]
    pub fn password_source(self) -> Self {
        Self(Rule { asks_source: true, ..self.0 })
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
        if Scheme::ALL.iter().any(|it| it.as_str() == unaliased(name)) {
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

/// The name in the table for a scheme that has several.
pub(super) fn unaliased(word: &str) -> &str {
    let without_driver = word.split('+').next().unwrap_or(word);
    if word.eq_ignore_ascii_case("postgresql") {
        Scheme::Postgres.as_str()
    } else if ["mysql", "mysql2", "mariadb"].iter().any(|name| name.eq_ignore_ascii_case(without_driver)) {
        Scheme::Mysql.as_str()
    } else {
        word
    }
}

/// Every scheme that the parser knows, the built-in ones first.
pub(super) fn all_schemes() -> Vec<(Scheme, &'static Rule)> {
    let mut all = Vec::from(Scheme::ALL.map(|scheme| (scheme, scheme.rule())));
    for rule in lock(&RULES).iter() {
        all.retain(|(_, built_in)| built_in.name != rule.name);
        all.push((Scheme::Custom, *rule));
    }
    all
}
