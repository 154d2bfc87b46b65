//! The settings of a daemon. A flag overrides a variable, and a variable overrides the file.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};

pub(super) const HELP: &str = "\
  --config FILE         HA_CONFIG        a TOML file; all daemons of a box can share it
  --url URL             HA_URL           the store, such as etcd://a,b,c or local:///var/lib/ha.db
  --node NAME           HA_NODE          the name of the box; default: the host name
  --database PLACE      HA_DATABASE      a SQLite file or a postgres:// URL; default: records.db
  --listen IP:PORT      HA_LISTEN        default: a free port of 127.0.0.1
  --advertise HOST      HA_ADVERTISE     how other boxes reach this one; default: the IP of --listen
  --stop-timeout SPAN   HA_STOP_TIMEOUT  how long work may go on after SIGTERM; default: 10s
  --log LEVEL           HA_LOG           error, warn, info or debug; default: info

The store also takes --namespace, --ttl, --password-file, --connect-timeout, --capabilities and
--require. With --exclusive-identity a restarted container takes its name over at once; if the old
process still lives, both work for up to a ttl. With --crash-detection another daemon of the box ends
the session of one that crashes; the runner and the sensors ignore it, because they start commands.
Exit codes: 0 stopped, 1 failed, 2 bad settings.";

/// The settings that have a flag and a variable, besides those of the store.
const FLAGS: [&str; 6] = ["config", "database", "listen", "advertise", "stop-timeout", "log"];

/// The tables of the daemons. Any other name is refused as a typo.
const TABLES: [&str; 11] = [
    "actions",
    "api",
    "collector",
    "files",
    "notifier",
    "rules",
    "runner",
    "sensors",
    "timers",
    "tracker",
    "workflows",
];

/// The settings of one daemon.
pub struct Settings {
    pub(super) role: String,
    pub(super) store: ha::Config,
    pub(super) database: String,
    pub(super) listen: SocketAddr,
    pub(super) advertise: Option<String>,
    pub(super) stop_timeout: Duration,
    pub(super) log: tracing::Level,
    /// The labels that the members of this host publish. `settings` is a digest of the daemons'
    /// tables, and `users` is a digest of the table `[api]`.
    pub labels: BTreeMap<String, String>,
    tables: toml::Table,
}

/// The table `[service]`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Common {
    database: Option<String>,
    /// The address to listen on, by role.
    listen: BTreeMap<String, String>,
    advertise: Option<String>,
    stop_timeout: Option<String>,
    log: Option<String>,
    labels: BTreeMap<String, String>,
}

impl Settings {
    pub(super) fn read(role: &str, arguments: Vec<String>) -> Result<Self> {
        let flags = own_flags(ha::Config::default().with_flags(arguments.clone())?.1)?;
        let given = |flag: &str| flags.get(flag).cloned().or_else(|| std::env::var(variable(flag)).ok());
        let mut tables = given("config").map(|path| read_file(&path)).transpose()?.unwrap_or_default();
        let (store, mut common) =
            (table::<ha::Config>(&tables, "store")?, table::<Common>(&tables, "service")?);
        tables.retain(|name, _| name != "store" && name != "service");
        if let Some(name) = tables.keys().find(|name| !TABLES.contains(&name.as_str())) {
            bail!("unknown table [{name}]; there are store, service, {}", TABLES.join(", "));
        }
        let (mut store, _) = store.with_env()?.with_flags(arguments)?;
        let host = || rustix::system::uname().nodename().to_string_lossy().into_owned();
        // Each process needs a name of its own. A drain of `box-1` covers all names `box-1/…`.
        store.node = Some(format!("{}/{role}", store.node.take().unwrap_or_else(host)));
        // These roles' commands briefly outlive a crash, so a successor has to wait for the ttl.
        store.crash_detection &= !["runner", "sensors"].contains(&role);
        drop(store.clone().into_builder()?);

        let database = given("database").or(common.database).unwrap_or("records.db".into());
        if !database.contains("://") {
            // A libpq connection string would be taken as a file name, password included.
            let is_of_libpq = ["host=", "password=", "dbname="].iter().any(|field| database.contains(field));
            ensure!(!is_of_libpq, "write the database as a URL: postgres://USER:PASSWORD@HOST/NAME");
            let has_hosts = store.require == Some(ha::spi::Scope::Hosts);
            ensure!(!has_hosts, "each host would have records of its own; give --database a postgres:// URL");
        }
        let listen = given("listen").or(common.listen.remove(role)).unwrap_or("127.0.0.1:0".into());
        let listen: SocketAddr =
            listen.parse().with_context(|| format!("listen {listen:?}: give IP:PORT"))?;
        let advertise = given("advertise").or(common.advertise);
        let is_reachable = advertise.is_some() || !listen.ip().is_unspecified();
        ensure!(is_reachable, "other boxes cannot connect to {listen}; name this host with --advertise");
        let stop_timeout = given("stop-timeout").or(common.stop_timeout).unwrap_or("10s".into());
        if let Some(api) = tables.get("api") {
            common.labels.insert("users".into(), digest(&api.to_string()));
        }
        common.labels.insert("settings".into(), digest(&tables.to_string()));
        Ok(Self {
            role: role.into(),
            store,
            database,
            listen,
            advertise,
            stop_timeout: ha::setting::duration(&stop_timeout).context("stop timeout")?,
            log: given("log").or(common.log).unwrap_or("info".into()).parse().context("log")?,
            labels: common.labels,
            tables,
        })
    }

    /// Reads one table of the file, or its default if the file has none.
    ///
    /// # Errors
    /// When the table does not deserialize into `T`.
    pub fn table<T: DeserializeOwned + Default>(&self, name: &str) -> Result<T> {
        table(&self.tables, name)
    }

    /// Lists the variables that configure a daemon. Its commands do not inherit them.
    pub fn variables() -> impl Iterator<Item = String> {
        ha::Config::variables().chain(["NOTIFY_SOCKET"]).map(String::from).chain(FLAGS.map(variable))
    }
}

/// Omits the URLs, which may hold a password.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Settings").field("role", &self.role).finish_non_exhaustive()
    }
}

/// A duration as written in the settings, such as `"500ms"` or `"1h 30m"`. Parsing rejects zero.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct Span(pub(crate) Duration);

impl Span {
    /// Makes a span of whole seconds.
    #[must_use]
    pub const fn seconds(seconds: u64) -> Self {
        Self(Duration::from_secs(seconds))
    }

    /// Returns the span in whole milliseconds.
    #[must_use]
    pub fn millis(self) -> u64 {
        u64::try_from(self.0.as_millis()).unwrap_or(u64::MAX)
    }
}

impl TryFrom<String> for Span {
    type Error = anyhow::Error;

    fn try_from(text: String) -> Result<Self> {
        let span = Self(ha::setting::duration(&text)?);
        ensure!(span.millis() > 0, "{text:?} is too short; give at least a millisecond");
        Ok(span)
    }
}

fn digest(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..8])
}

fn variable(flag: &str) -> String {
    format!("HA_{}", flag.to_uppercase().replace('-', "_"))
}

fn own_flags(arguments: Vec<String>) -> Result<BTreeMap<String, String>> {
    let (mut arguments, mut flags) = (arguments.into_iter(), BTreeMap::new());
    while let Some(argument) = arguments.next() {
        let (flag, value) = argument.split_once('=').map_or((&*argument, None), |(a, b)| (a, Some(b.into())));
        let name = flag.strip_prefix("--").filter(|name| FLAGS.contains(name));
        let name = name.with_context(|| format!("unknown flag {flag:?}; see --help"))?;
        let value = value.or_else(|| arguments.next()).with_context(|| format!("{flag} needs a value"))?;
        flags.insert(name.to_owned(), value);
    }
    Ok(flags)
}

fn read_file(path: &str) -> Result<toml::Table> {
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {path}"))?;
    text.parse().map_err(|error: toml::de::Error| {
        // The parser's own message quotes the line, which may hold a password.
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        anyhow!("{path}, line {}: {}", before.matches('\n').count() + 1, error.message())
    })
}

fn table<T: DeserializeOwned + Default>(tables: &toml::Table, name: &str) -> Result<T> {
    let Some(table) = tables.get(name) else { return Ok(T::default()) };
    table.clone().try_into().with_context(|| format!("in the table [{name}]"))
}
