//! The local PostgreSQL: its folder, its programs, and the questions that the keeper asks it.
//!
//! | in the keeper's folder | |
//! |---|---|
//! | `data` | the data folder |
//! | `data.new` | an unfinished `initdb` or copy; the only thing that the keeper ever deletes |
//! | `data.old.1`, … | data folders that a copy has replaced |
//! | `local.conf` | the operator's settings for this host |
//! | `keeper.conf`, `keeper.json` | the settings of the role; the keeper's [`Memory`] |
//! | `lock`, `server.log`, the socket | |

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Write as _};
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use ha::config::Secret;
use tokio::net::UnixStream;
use tokio::process::Command;
use tokio::time::{sleep, timeout};
use tokio_postgres::types::FromSqlOwned;
use tokio_postgres::{Client, Config, NoTls};

use crate::INTERVAL;
use crate::plan::{Data, Hosts, Memory};

const SUPERUSER: &str = "postgres";
const CLIENTS: &str = "local all all trust\n\
                       host all all all scram-sha-256\n\
                       host replication postgres all scram-sha-256\n";

/// The settings of a keeper.
#[derive(Debug)]
pub struct Options {
    /// The name of this host, which is also its name as a standby.
    pub host: String,
    /// The keeper's folder, as an absolute path.
    pub folder: PathBuf,
    /// The folder of PostgreSQL's programs.
    pub programs: PathBuf,
    /// Where the server listens.
    pub address: SocketAddr,
    /// The password of the superuser, which is the same on all hosts.
    pub password: Secret,
    /// How long the server may fail to answer, to start or to stop.
    pub patience: Duration,
}

pub(crate) struct Server {
    pub(crate) options: Options,
    /// Each program inherits this lock. So a new keeper waits for the `pg_rewind` of a killed one.
    lock: File,
    /// The settings that the server was last told to load.
    loaded: String,
}

impl Server {
    pub(crate) async fn open(options: Options) -> Result<Self> {
        let folder = options.folder.display();
        let is_data = options.folder.join("PG_VERSION").exists();
        ensure!(!is_data, "{folder} is a data folder; move it to `data` in a new folder, and name that one");
        let lock =
            File::create(options.folder.join("lock")).with_context(|| format!("cannot use {folder}"))?;
        loop {
            match lock.try_lock() {
                Err(TryLockError::WouldBlock) => {
                    tracing::warn!("another keeper or its program uses {folder}")
                }
                locked => break locked?,
            }
            sleep(INTERVAL).await;
        }
        Ok(Self { options, lock, loaded: String::new() })
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.options.folder.join(name)
    }

    /// Looks at the data folder. Returns `None` if it is missing or empty.
    pub(crate) fn data(&self) -> Result<Option<Data>> {
        let data = self.path("data");
        if !data.try_exists()? || fs::read_dir(&data)?.next().is_none() {
            return Ok(None);
        }
        let unusable = || format!("{} is neither empty nor a data folder of PostgreSQL", data.display());
        let control = fs::read(data.join("global/pg_control")).with_context(unusable)?;
        // The control file of every release begins with the system identifier.
        let system = u64::from_ne_bytes(*control.first_chunk().with_context(unusable)?);
        Ok(Some(Data { system, is_replica: data.join("standby.signal").try_exists()? }))
    }

    pub(crate) fn recall(&self) -> Result<Memory> {
        let path = self.path("keeper.json");
        let unreadable = || format!("cannot read {}; without it, this host takes a new copy", path.display());
        match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Memory::default()),
            read => serde_json::from_slice(&read.with_context(unreadable)?).with_context(unreadable),
        }
    }

    pub(crate) fn memorize(&self, memory: Memory) -> Result<()> {
        write(&self.path("keeper.json"), &serde_json::to_string(&memory)?)
    }

    pub(crate) async fn initialize(&self) -> Result<()> {
        self.clear_unfinished()?;
        write(&self.path("password"), self.options.password.expose())?;
        let options =
            ["-D", "data.new", "-U", SUPERUSER, "--pwfile=password", "-E", "UTF8", "--data-checksums"];
        self.call("initdb", &options).await?;
        fs::remove_file(self.path("password"))?;
        write(&self.path("data.new/pg_hba.conf"), CLIENTS)?;
        self.install()
    }

    pub(crate) async fn copy(&self, primary: SocketAddr) -> Result<()> {
        self.clear_unfinished()?;
        let source = self.connection_string(primary);
        self.call("pg_basebackup", &["-D", "data.new", "-d", &source, "--checkpoint=fast", "-w"]).await?;
        write(&self.path("data.new/standby.signal"), "")?;
        self.install()
    }

    pub(crate) async fn rewind(&self, primary: SocketAddr) -> Result<()> {
        // pg_rewind first recovers a crashed server. Without our `wal_keep_size`, that would
        // recycle the log that the rewind needs.
        let settings = format!("--config-file={}", self.path("keeper.conf").display());
        let source = format!("--source-server={} dbname=postgres", self.connection_string(primary));
        self.call("pg_rewind", &["-D", "data", &source, &settings]).await?;
        write(&self.path("data/standby.signal"), "")
    }

    /// Has the server run with these standbys and this upstream, and returns a session with it.
    ///
    /// The session is a new process of the server. So it shows that the server accepts clients, and
    /// that all older processes have been told of the settings.
    pub(crate) async fn run(&mut self, standbys: &Hosts, upstream: Option<SocketAddr>) -> Result<Session> {
        let names: Vec<String> = standbys.iter().map(|host| format!("\"{host}\"")).collect();
        // An empty list would turn the wait off. No host has a name with a blank.
        let names = if names.is_empty() { "\"no standby\"".into() } else { names.join(", ") };
        let password = quoted(self.options.password.expose());
        let upstream = upstream.map(|it| format!("{} password={password}", self.connection_string(it)));
        let role = [
            ("synchronous_standby_names", format!("ANY 1 ({names})")),
            ("synchronous_commit", "on".into()),
            ("primary_conninfo", upstream.unwrap_or_default()),
        ];
        let (settings, is_running) = (self.settings(&role), self.is_running().await);
        if !is_running || settings != self.loaded {
            write(&self.path("keeper.conf"), &settings)?;
            let start = ["start", "-l", "server.log", "-o", "-c config_file=keeper.conf"];
            let started = self.pg_ctl(if is_running { &["reload"] } else { &start }).await;
            started.with_context(|| format!("see {}", self.path("server.log").display()))?;
            self.loaded = settings;
        }
        let session =
            self.connect(Config::new().host_path(&self.options.folder), self.options.address).await?;
        for (name, wanted) in role {
            let value: String = session.ask(&format!("SHOW {name}")).await?;
            ensure!(value == wanted, "the server has not taken `{name}`; undo it if ALTER SYSTEM has set it");
        }
        Ok(session)
    }

    /// Shuts the server down. A commit that still waits for a standby is not acknowledged.
    pub(crate) async fn stop(&self) -> Result<()> {
        if self.is_running().await && self.pg_ctl(&["stop", "-m", "fast"]).await.is_err() {
            self.pg_ctl(&["stop", "-m", "immediate"]).await?;
        }
        Ok(())
    }

    /// Opens a session with the primary at `address`.
    pub(crate) async fn primary(&self, address: SocketAddr) -> Result<Session> {
        let session = self.connect(Config::new().hostaddr(address.ip()), address).await?;
        ensure!(!session.is_replica().await?, "the server at {address} is no primary");
        Ok(session)
    }

    /// Later lines win: the data folder's settings, our defaults, the operator's, and the role.
    fn settings(&self, role: &[(&str, String)]) -> String {
        let Options { host, folder, address, patience, .. } = &self.options;
        let (ip, port, silence) = (address.ip(), address.port(), (*patience * 2).as_millis());
        let folder = quoted(&format!("\"{}\"", folder.display()));
        let role: String = role.iter().map(|(name, value)| format!("{name} = {}\n", quoted(value))).collect();
        format!(
            "include 'data/postgresql.conf'\n\
             wal_keep_size = 1GB\nwal_retrieve_retry_interval = 1s\n\
             wal_sender_timeout = {silence}\nwal_receiver_timeout = {silence}\n\
             include_if_exists 'local.conf'\n\
             cluster_name = '{host}'\nlisten_addresses = '{ip}'\nport = {port}\n\
             unix_socket_directories = {folder}\nunix_socket_permissions = 0700\n\
             hot_standby = on\nwal_log_hints = on\nrecovery_target_timeline = latest\n\
             restore_command = ''\nrecovery_min_apply_delay = 0\n{role}"
        )
    }

    /// With the keepalives, a program notices that the other host has died.
    fn connection_string(&self, address: SocketAddr) -> String {
        let (ip, port, host, seconds) = (address.ip(), address.port(), &self.options.host, self.seconds());
        format!(
            "host={ip} port={port} user={SUPERUSER} application_name={host} connect_timeout={seconds} \
             keepalives_idle={seconds} keepalives_interval=1 keepalives_count=3"
        )
    }

    async fn connect(&self, config: &mut Config, address: SocketAddr) -> Result<Session> {
        let Options { password, patience, .. } = &self.options;
        config.port(address.port()).user(SUPERUSER).password(password.expose()).dbname("postgres");
        config.keepalives_idle(*patience).keepalives_interval(INTERVAL).keepalives_retries(3);
        let connecting = async { anyhow::Ok(timeout(*patience, config.connect(NoTls)).await??) };
        let (client, connection) =
            connecting.await.with_context(|| format!("cannot connect to {address}"))?;
        tokio::spawn(connection);
        Ok(Session { client, patience: *patience })
    }

    /// Asks the socket. After a reboot, `postmaster.pid` can name an unrelated process.
    async fn is_running(&self) -> bool {
        let socket =
            UnixStream::connect(self.path(&format!(".s.PGSQL.{}", self.options.address.port()))).await;
        !socket.is_err_and(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused))
    }

    fn clear_unfinished(&self) -> Result<()> {
        match fs::remove_dir_all(self.path("data.new")) {
            Err(error) if error.kind() != ErrorKind::NotFound => bail!("cannot remove data.new: {error}"),
            _ => Ok(()),
        }
    }

    /// Makes `data.new` the data folder.
    fn install(&self) -> Result<()> {
        if self.data()?.is_some() {
            let mut names = (1..).map(|number| self.path(&format!("data.old.{number}")));
            let aside = names.find(|path| !path.exists()).context("no name is free")?;
            rename(&self.path("data"), &aside)?;
            tracing::warn!("the old data is in {}; delete it when you no longer need it", aside.display());
        }
        rename(&self.path("data.new"), &self.path("data"))
    }

    fn seconds(&self) -> u64 {
        self.options.patience.as_secs().max(1)
    }

    async fn pg_ctl(&self, action: &[&str]) -> Result<()> {
        self.call("pg_ctl", &[action, &["-D", "data", "-t", &self.seconds().to_string()]].concat()).await
    }

    async fn call(&self, program: &str, arguments: &[&str]) -> Result<()> {
        let path = self.options.programs.join(program);
        let mut command = Command::new(&path);
        command.args(arguments).current_dir(&self.options.folder).stdin(self.lock.try_clone()?);
        // The server needs neither password, and its extensions could read them.
        command.env_remove("HA_PASSWORD").env_remove("HA_URL").kill_on_drop(true);
        command.envs((program != "pg_ctl").then_some(("PGPASSWORD", self.options.password.expose())));
        let output = command.output().await.with_context(|| format!("cannot run {}", path.display()))?;
        ensure!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(())
    }
}

/// A connection to a server. Positions in the log are numbers of bytes.
pub(crate) struct Session {
    client: Client,
    patience: Duration,
}

impl Session {
    pub(crate) async fn is_replica(&self) -> Result<bool> {
        self.ask("SELECT pg_is_in_recovery()").await
    }

    /// The server replays the rest of its log first.
    pub(crate) async fn promote(&self) -> Result<()> {
        ensure!(self.ask::<bool>("SELECT pg_promote()").await?, "the promotion has not finished");
        Ok(())
    }

    pub(crate) async fn checkpoint(&self) -> Result<()> {
        Ok(self.client.batch_execute("CHECKPOINT").await?)
    }

    pub(crate) async fn timeline(&self) -> Result<u32> {
        let digits: String = self.ask("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)").await?;
        Ok(u32::from_str_radix(&digits, 16)?)
    }

    pub(crate) async fn flushed(&self) -> Result<u64> {
        Ok(self.position("pg_current_wal_flush_lsn()", "").await?.unwrap_or(0))
    }

    /// Whether no other replica can release a commit. Each sender loads the settings by itself.
    pub(crate) async fn counts_only_on(&self, standbys: &Hosts) -> Result<bool> {
        let query = "SELECT ARRAY(SELECT application_name FROM pg_stat_replication WHERE sync_priority > 0)";
        Ok(self.ask::<Vec<String>>(query).await?.iter().all(|host| standbys.contains(host)))
    }

    /// The furthest position that one of `standbys` has flushed.
    pub(crate) async fn confirmed_by(&self, standbys: &Hosts) -> Result<u64> {
        let names: Vec<&str> = standbys.iter().map(String::as_str).collect();
        let names = quoted(&format!("{{{}}}", names.join(",")));
        let from = format!("FROM pg_stat_replication WHERE application_name = ANY ({names}::text[])");
        Ok(self.position("max(flush_lsn)", &from).await?.unwrap_or(0))
    }

    pub(crate) async fn streamed_timeline(&self) -> Result<Option<u32>> {
        let query = "SELECT max(received_tli) FROM pg_stat_wal_receiver WHERE status = 'streaming'";
        Ok(self.ask::<Option<i32>>(query).await?.map(i32::cast_unsigned))
    }

    pub(crate) async fn replayed(&self) -> Result<u64> {
        Ok(self.position("pg_last_wal_replay_lsn()", "").await?.unwrap_or(0))
    }

    /// The end of the log of a replica without an upstream, once that end can no longer move.
    ///
    /// Recovery waits for a retry only after it has ended the receiver, and has read all of the log
    /// that was on the disk at the start. The position is read after that.
    pub(crate) async fn halted_at(&self) -> Result<Option<u64>> {
        let has_halted = "SELECT NOT EXISTS (SELECT FROM pg_stat_wal_receiver) AND EXISTS \
             (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryRetrieveRetryInterval')";
        if !self.ask::<bool>(has_halted).await? {
            return Ok(None);
        }
        self.position("greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())", "").await
    }

    async fn position(&self, position: &str, from: &str) -> Result<Option<u64>> {
        let bytes: Option<i64> = self.ask(&format!("SELECT ({position} - '0/0')::bigint {from}")).await?;
        Ok(bytes.map(i64::cast_unsigned))
    }

    async fn ask<T: FromSqlOwned>(&self, query: &str) -> Result<T> {
        let row = timeout(self.patience, self.client.query_one(query, &[])).await;
        Ok(row.context("the server does not answer")??.try_get(0)?)
    }
}

/// Quotes a value for a file of settings, or for a connection string.
fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\\', "\\\\").replace('\'', "\\'"))
}

/// Replaces a file as a whole, also if the power fails. Only its owner may read it.
fn write(path: &Path, text: &str) -> Result<()> {
    let new = path.with_extension("tmp");
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&new);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()));
    written.with_context(|| format!("cannot write {}", new.display()))?;
    rename(&new, path)
}

fn rename(from: &Path, to: &Path) -> Result<()> {
    let renamed = fs::rename(from, to).and_then(|()| File::open(to.with_file_name("."))?.sync_all());
    renamed.with_context(|| format!("cannot rename {} to {}", from.display(), to.display()))
}
