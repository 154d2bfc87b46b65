//! The store's location and this process's identity, from flags, variables and a file, in order.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use ha::config::{Scheme, Secret};
use ha::{Coordinator, ErrorKind, StoreUrl, setting};
use serde::{Deserialize, Deserializer};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::clock;
use crate::failure::{Cause, Failure, Result};
use crate::{listen, systemd};

const DEFAULT_FILE: &str = "/etc/hactl.toml";
const DEFAULT_TTL: Duration = Duration::from_secs(10);
const DEFAULT_CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Room for tens of thousands of tables. The limit protects against endless files, such as devices.
const FILE_BYTES: usize = 16 * 1024 * 1024;

/// The flags that every command takes.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Store and output")]
pub(crate) struct Flags {
    /// The URL of the store, such as etcd://10.0.0.1,10.0.0.2 [variable: HA_URL]
    #[arg(long, global = true)]
    url: Option<String>,
    /// Separates deployments that share one store [variable: HA_NAMESPACE]
    #[arg(long, global = true, value_name = "NAME")]
    namespace: Option<String>,
    /// The name of this node; default: the host name [variable: HA_NODE]
    #[arg(long, global = true, value_name = "NAME")]
    node: Option<String>,
    /// The session timeout: how long other nodes wait after this process dies; default: 10s
    /// [variable: HA_TTL]
    #[arg(long, global = true, value_name = "TIME")]
    ttl: Option<String>,
    /// The time between renewals; a shorter one outlasts a longer outage of the store; default: about
    /// a third of the ttl [variable: HA_RENEW_EVERY]
    #[arg(long, global = true, value_name = "TIME")]
    renew_every: Option<String>,
    /// How long to wait for the store; default: 10s [variable: HA_CONNECT_TIMEOUT]
    #[arg(long, global = true, value_name = "TIME")]
    connect_timeout: Option<String>,
    /// Rejects a store that cannot coordinate across `processes` or `hosts` [variable: HA_REQUIRE]
    #[arg(long, global = true, value_name = "SCOPE")]
    require: Option<String>,
    /// A file with the password of the user in the URL [variable: HA_PASSWORD_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    password_file: Option<String>,
    /// For a restarted container: immediately ends the session of the previous process with this
    /// node name. If that process is still alive, both run their commands for up to one ttl. Use it
    /// only where two containers cannot have the same name, as in a StatefulSet
    /// [variable: HA_EXCLUSIVE_IDENTITY]
    #[arg(long, global = true)]
    exclusive_identity: bool,
    /// Lets other nodes take over at once when this process crashes, as soon as its commands are
    /// proven dead [variable: HA_CRASH_DETECTION]
    #[arg(long, global = true)]
    crash_detection: bool,
    /// The configuration file; default: /etc/hactl.toml [variable: HA_CONFIG]
    #[arg(long, short, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Prints JSON instead of tables
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Logs errors only
    #[arg(long, short, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Logs every step
    #[arg(long, short, global = true)]
    pub(crate) verbose: bool,
    /// The format of the log on standard error
    #[arg(long, global = true, value_name = "FORM", ignore_case = true, default_value = "text")]
    pub(crate) log: LogForm,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum LogForm {
    Text,
    Json,
}

impl Flags {
    /// The flags that were given, each under the name of the variable that it overrides.
    fn variables(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let flags = [
            ("HA_URL", &self.url),
            ("HA_NAMESPACE", &self.namespace),
            ("HA_NODE", &self.node),
            ("HA_TTL", &self.ttl),
            ("HA_RENEW_EVERY", &self.renew_every),
            ("HA_CONNECT_TIMEOUT", &self.connect_timeout),
            ("HA_REQUIRE", &self.require),
            ("HA_PASSWORD_FILE", &self.password_file),
        ];
        flags.into_iter().filter_map(|(variable, value)| Some((variable, value.as_ref()?)))
    }

    fn apply(&self, mut config: ha::Config) -> Result<ha::Config> {
        if self.url.iter().any(|url| StoreUrl::parse(url).is_ok_and(|url| url.password().is_some())) {
            return Err(Failure::usage(
                "--url has a password, which `ps` shows to every user; use --password-file or HA_PASSWORD",
            ));
        }
        for (variable, value) in self.variables() {
            let flag = variable.replace("HA_", "--").replace('_', "-").to_lowercase();
            config = config
                .with_variables(|name| Ok((name == variable).then(|| value.clone())))
                .map_err(|error| Failure::usage(format_args!("cannot use {flag}: {}", error.reason())))?;
        }
        config.exclusive_identity |= self.exclusive_identity;
        config.crash_detection |= self.crash_detection;
        Ok(config)
    }
}

/// The settings file.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct File {
    #[serde(skip)]
    text: Option<Secret>,
    store: ha::Config,
    pub(crate) serve: Serving,
    pub(crate) run: Vec<toml::Table>,
    pub(crate) render: Vec<toml::Table>,
    pub(crate) install: Vec<toml::Table>,
}

/// The table `[serve]`.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Serving {
    #[serde(deserialize_with = "listen_address")]
    pub(crate) listen: Option<SocketAddr>,
}

/// Accepts a port with or without quotes.
fn listen_address<'de, D: Deserializer<'de>>(field: D) -> std::result::Result<Option<SocketAddr>, D::Error> {
    let value = toml::Value::deserialize(field)?;
    let address = listen::address(&value.as_str().map_or_else(|| value.to_string(), str::to_owned));
    address.map(Some).map_err(|reason| serde::de::Error::custom(format_args!("`listen`: {reason}")))
}

impl File {
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let text = std::fs::File::open(path).and_then(|file| setting::read_text(file, FILE_BYTES));
        let text = text.map_err(|error| {
            let is_too_large = error.kind() == std::io::ErrorKind::FileTooLarge;
            let advice = if is_too_large { "; name a TOML configuration file" } else { "" };
            Failure::usage(format_args!("cannot read {}: {error}{advice}", path.display()))
        })?;
        // A multi-line string would keep its carriage returns, and pass them to a command.
        Self::parse(&text.replace("\r\n", "\n"))
            .map_err(|reason| Failure::usage(format_args!("{}, {reason}", path.display())))
    }

    /// Reports only the messages of `toml` errors, because the line they quote may hold a password.
    fn parse(text: &str) -> std::result::Result<Self, String> {
        let line_at = |offset: usize| text.get(..offset).unwrap_or_default().matches('\n').count();
        let line_of = |error: &toml::de::Error| error.span().map_or(0, |span| line_at(span.start));
        let describe = |error: &toml::de::Error| format!("line {}: {}", line_of(error) + 1, error.message());
        let mut document = DeTable::parse(text).map_err(|error| {
            describe(&error) + &text.lines().nth(line_of(&error)).and_then(look_alike).unwrap_or_default()
        })?;
        for (key, value) in document.get_mut().iter_mut() {
            let name = key.get_ref().as_ref();
            let line = line_at(key.span().start) + 1;
            match (name, value.get_ref()) {
                ("run" | "render" | "install", DeValue::Table(_)) => {
                    return Err(format!("line {line}: write [[{name}]], with two brackets, above each task"));
                }
                ("store" | "serve", DeValue::Array(_)) => {
                    return Err(format!("line {line}: write [{name}], with one bracket"));
                }
                ("listen", _) => return Err(format!("line {line}: write `listen` below [serve]")),
                ("run" | "render" | "install", _) => keep_fractions_as_written(value, text),
                _ => {}
            }
        }
        let file = Self::deserialize(toml::Deserializer::from(document)).map_err(|error| describe(&error))?;
        Ok(Self { text: Some(Secret::new(text)), ..file })
    }
}

/// Identifies a character that looks like a space or a quote, as pasted from a web page.
fn look_alike(line: &str) -> Option<String> {
    line.chars().find_map(|character| {
        let meant = match character {
            '‘' | '’' | '“' | '”' | '„' => "a typographic quote; type ' or \"",
            '\u{200b}' | '\u{2060}' | '\u{feff}' => "an invisible character; delete it",
            _ if character.is_whitespace() && !character.is_ascii() => {
                "a no-break or other special space; type a plain space"
            }
            _ => return None,
        };
        Some(format!("; the line has U+{:04X}, {meant}", u32::from(character)))
    })
}

/// Task fields become arguments. Parsed as a number, the version `3.10` would become `3.1`.
fn keep_fractions_as_written<'a>(value: &mut Spanned<DeValue<'a>>, text: &'a str) {
    let written = text.get(value.span()).unwrap_or_default();
    match value.get_mut() {
        number @ DeValue::Float(_) => *number = DeValue::String(written.into()),
        DeValue::Array(items) => items.iter_mut().for_each(|item| keep_fractions_as_written(item, text)),
        DeValue::Table(fields) => {
            fields.iter_mut().for_each(|(_, field)| keep_fractions_as_written(field, text))
        }
        _ => {}
    }
}

/// The settings merged from all sources.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) config: ha::Config,
    pub(crate) flags: Flags,
    pub(crate) file: Option<PathBuf>,
    /// The content of that file at startup. It may contain the password.
    pub(crate) file_text: Option<Secret>,
}

/// How a process participates in the platform.
#[derive(Clone, Debug)]
pub(crate) enum Role {
    /// Only reads, and needs no write permission.
    Observer,
    /// An observer that the source of a move admits, so that it can show and steer the remaining nodes.
    Operator,
    /// A node named `<machine>/<task>`. Its grants outlive it until the process `guard` exits.
    Node { task: String, guard: Option<u32> },
    /// Holds nothing, and reports the crashes of other processes.
    CrashWatcher,
}

impl Role {
    /// A temporary node with a unique name.
    pub(crate) fn passing(task: &str) -> Self {
        Self::Node { task: format!("{task}/{}", std::process::id()), guard: None }
    }
}

impl Settings {
    pub(crate) fn load(flags: Flags) -> Result<Self> {
        let named = flags.config.clone().or_else(|| std::env::var_os("HA_CONFIG").map(PathBuf::from));
        let file = named.or_else(|| Some(PathBuf::from(DEFAULT_FILE)).filter(|file| file.exists()));
        let File { store, text, .. } = file.as_deref().map(File::read).transpose()?.unwrap_or_default();
        let config = flags.apply(store.with_env()?)?;
        match config.url.as_ref().map(StoreUrl::scheme) {
            None => Err(Failure::usage(
                "no store is named; give --url, set HA_URL, or write `url` below [store] in /etc/hactl.toml",
            )),
            Some(Scheme::Memory) => Err(Failure::usage(
                "no other process sees a `memory:` store; on one host use local:///var/lib/ha/store.db",
            )),
            Some(_) => Ok(Self { config, flags, file, file_text: text }),
        }
    }

    /// The name of this machine.
    pub(crate) fn machine(&self) -> String {
        let host = || rustix::system::uname().nodename().to_string_lossy().into_owned();
        self.config.node.clone().unwrap_or_else(host)
    }

    /// The requested ttl. The store may grant a different one.
    pub(crate) fn ttl(&self) -> Duration {
        self.config.ttl.unwrap_or(DEFAULT_TTL)
    }

    /// The timeout of a single request.
    pub(crate) fn patience(&self) -> Duration {
        self.config.connect_timeout.unwrap_or(DEFAULT_CONNECT_TIMEOUT)
    }

    /// The environment variables equivalent to this process's flags.
    pub(crate) fn variables(&self) -> impl Iterator<Item = (&'static str, OsString)> {
        let file = self.file.as_ref().and_then(|file| std::path::absolute(file).ok());
        let flags = self.flags.variables().map(|(variable, value)| (variable, value.into()));
        flags.chain(file.map(|file| ("HA_CONFIG", file.into())))
    }

    /// Passes the store flags to `command`. It reads other settings from the same sources as we do.
    pub(crate) fn pass_on(&self, command: &mut Command, with_password: bool) {
        command.envs(self.variables());
        // A command that uses the toolkit itself would claim its parent's node name. Also, only the
        // command can know whether crash detection is safe for it.
        for variable in ["HA_NODE", "HA_CRASH_DETECTION"].into_iter().chain(systemd::VARIABLES) {
            command.env_remove(variable);
        }
        // The exclusive identity applies only to this process, even if it is set in the file.
        if self.config.exclusive_identity {
            command.env("HA_EXCLUSIVE_IDENTITY", "false");
        }
        if !with_password || self.flags.password_file.is_some() {
            command.env_remove("HA_PASSWORD");
        }
        let url = std::env::var("HA_URL").ok().and_then(|url| StoreUrl::parse(&url).ok());
        if !with_password && self.flags.url.is_none() && url.is_some_and(|url| url.password().is_some()) {
            command.env_remove("HA_URL");
        }
    }

    pub(crate) async fn connect(&self, role: &Role) -> std::result::Result<Coordinator, ha::Error> {
        let mut config = self.config.clone();
        // Only a guarded process may replace another. `doctor` tries the names of live processes.
        let has_guard = matches!(role, Role::Node { guard: Some(_), .. });
        config.exclusive_identity &= has_guard;
        config.crash_detection &= has_guard;
        let (builder, url) = config.into_builder()?;
        // Use a name outside the machine's prefix, so that a drain does not wait for it.
        let observer = format!("hactl@{}/{}", self.machine(), std::process::id());
        let builder = match role {
            Role::Observer => builder.observer().node(observer),
            Role::Operator => builder.observer().operator().node(observer),
            Role::Node { task, guard } => {
                let builder = builder.node(format!("{}/{task}", self.machine()));
                guard.iter().fold(builder, |builder, pid| builder.on_behalf_of(*pid))
            }
            Role::CrashWatcher => builder.node(format!("{}/crash-watcher", self.machine())).crash_detection(),
        };
        builder.own_signals().connect_to(&url).await
    }

    /// Connects, retrying for as long as the store is unreachable.
    pub(crate) async fn connect_patiently(&self, role: &Role) -> Result<Coordinator> {
        self.connect_reporting(role, |_| {}).await
    }

    /// Like `connect_patiently`, but calls `failed` with the error of each attempt that it retries.
    pub(crate) async fn connect_reporting(
        &self,
        role: &Role,
        failed: impl Fn(&ha::Error),
    ) -> Result<Coordinator> {
        let began = clock::now();
        loop {
            match self.connect(role).await {
                Err(error) if error.is_transient() || error.kind() == ErrorKind::Timeout => {
                    failed(&error);
                    tracing::warn!("waiting for the store: {error}");
                    systemd::status(format_args!("waiting for the store: {error}"));
                    tokio::time::sleep(Duration::from_secs(1).max(self.quiet_time(began))).await;
                }
                connected => return Ok(connected?),
            }
        }
    }

    /// The pause that lets a limit on the rate of connections recover, as between two sessions.
    fn quiet_time(&self, failing_since: clock::Instant) -> Duration {
        let backend = self.config.clone().into_builder().and_then(|(_, url)| ha::config::open(&url));
        if !backend.is_ok_and(|backend| backend.capabilities().uses_connections) {
            return Duration::ZERO;
        }
        ha::backend::quiet_time(clock::now(), failing_since)
    }

    /// Awaits a read, with a timeout.
    pub(crate) async fn read<T>(&self, read: impl Future<Output = HaResult<T>>) -> Result<T> {
        self.answer(read, Cause::Unreachable, "see `hactl doctor`").await
    }

    /// Awaits a write, with a timeout.
    pub(crate) async fn write<T>(&self, write: impl Future<Output = HaResult<T>>) -> Result<T> {
        self.answer(write, Cause::Unknown, "the change may or may not have happened").await
    }

    async fn answer<T>(
        &self,
        call: impl Future<Output = HaResult<T>>,
        cause: Cause,
        advice: &str,
    ) -> Result<T> {
        let patience = self.patience();
        match tokio::time::timeout(patience, call).await {
            Ok(answer) => Ok(answer?),
            Err(_elapsed) => Err(Failure::new(
                cause,
                format_args!("the store did not respond within {patience:?}; {advice}"),
            )),
        }
    }
}

type HaResult<T> = std::result::Result<T, ha::Error>;

/// Ends the session, so that others need not wait for its ttl.
pub(crate) async fn leave(node: &Coordinator) {
    if let Err(error) = node.shutdown(Duration::from_secs(3)).await {
        tracing::warn!("the session will expire after its ttl: {error}");
    }
}

pub(crate) fn duration(text: &str) -> std::result::Result<Duration, String> {
    setting::duration(text).map_err(|error| error.reason().to_owned())
}

/// Parses the name of an election, lock, group, …, trimming whitespace left by files and scripts.
pub(crate) fn name(text: &str) -> std::result::Result<String, String> {
    let name = setting::trimmed(text);
    ha::spi::Name::parse_user("it", name).map_err(|error| error.reason().to_owned())?;
    Ok(name.to_owned())
}

/// Parses `NAME=NUMBER` and similar forms. On a mismatch, the error shows `form`.
pub(crate) fn named_number(
    text: &str,
    separator: char,
    form: &str,
) -> std::result::Result<(String, u32), String> {
    let parts =
        text.rsplit_once(separator).and_then(|(name, number)| Some((name, number.trim().parse().ok()?)));
    let (text, number) = parts.ok_or_else(|| format!("write it as {form}"))?;
    Ok((name(text)?, number))
}
