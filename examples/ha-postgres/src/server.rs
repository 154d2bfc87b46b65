//! The local PostgreSQL: its folder, its settings and its programs.
//!
//! | in the keeper's folder | |
//! |---|---|
//! | `data` | the data folder |
//! | `data.new` | an unfinished `initdb` or copy; the only data that the keeper ever deletes |
//! | `data.old.1`, … | data folders that a copy has replaced |
//! | `local.conf` | the operator's settings for this host |
//! | `keeper.conf`, `keeper.json` | the settings of the role; the keeper's [`Memory`] |
//! | `pgpass` | the password, which the log would show if it were in a setting |
//! | `lock`, `server.log`, the socket | |

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Read as _, Seek as _, SeekFrom, Write as _};
use std::net::SocketAddr;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use ha::config::Secret;
use tokio::net::UnixStream;
use tokio::process::Command;
use tokio::time::sleep;
use tokio_postgres::Config;

use crate::INTERVAL;
use crate::plan::{Data, Hosts, Memory};
use crate::session::{Session, is_overload};

const SUPERUSER: &str = "postgres";
/// This is above the largest process id of Linux.
const NO_PROCESS: i32 = i32::MAX;
const CLIENTS: &str = "local all all trust\n\
                       host all all all scram-sha-256\n\
                       host replication postgres all scram-sha-256\n";
/// The limits that a replica needs at least as high as its primary. Each has its name in
/// `pg_controldata` and its name as a setting.
const LIMITS: [(&str, &str); 5] = [
    ("max_connections", "max_connections"),
    ("max_worker_processes", "max_worker_processes"),
    ("max_wal_senders", "max_wal_senders"),
    ("max_prepared_xacts", "max_prepared_transactions"),
    ("max_locks_per_xact", "max_locks_per_transaction"),
];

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
    /// The latest session. It is reused when clients have taken all other connections.
    spare: Option<Session>,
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
        let password = options.password.expose().replace('\\', "\\\\").replace(':', "\\:");
        write(&options.folder.join("pgpass"), &format!("*:*:*:{SUPERUSER}:{password}\n"))?;
        Ok(Self { options, lock, loaded: String::new(), spare: None })
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.options.folder.join(name)
    }

    /// Inspects the data folder. Returns `None` if it is missing or empty.
    pub(crate) fn data(&self) -> Result<Option<Data>> {
        let data = self.path("data");
        if !data.try_exists()? || fs::read_dir(&data)?.next().is_none() {
            return Ok(None);
        }
        let unusable = || format!("{} is neither empty nor a data folder of PostgreSQL", data.display());
        let control = fs::read(data.join("global/pg_control")).with_context(unusable)?;
        // The control file of every release begins with the system identifier.
        let system = u64::from_ne_bytes(*control.first_chunk().with_context(unusable)?);
        // The name of a segment begins with its timeline. The control file can lag behind that.
        let names =
            fs::read_dir(data.join("pg_wal")).into_iter().flatten().flatten().map(|it| it.file_name());
        let segments = names.filter(|name| name.len() == 24);
        let timeline = segments.filter_map(|it| u32::from_str_radix(it.to_str()?.get(..8)?, 16).ok()).max();
        Ok(Some(Data { system, is_replica: data.join("standby.signal").try_exists()?, timeline }))
    }

    /// Fails unless a rename can replace `data`.
    pub(crate) fn check_replaceable(&self) -> Result<()> {
        let (data, disk) = (self.path("data"), fs::metadata(&self.options.folder)?.dev());
        let is_elsewhere = fs::symlink_metadata(&data).is_ok_and(|it| it.is_symlink() || it.dev() != disk);
        ensure!(
            !is_elsewhere,
            "{} is a link or a mount point; put all of --folder on that disk",
            data.display()
        );
        Ok(())
    }

    /// The latest error in the log of the server.
    pub(crate) fn last_error(&self) -> String {
        let (path, mut end) = (self.path("server.log"), Vec::new());
        let read = File::open(&path).and_then(|mut log| {
            log.seek(SeekFrom::Start(log.metadata()?.len().saturating_sub(8_192)))?;
            log.read_to_end(&mut end)
        });
        let text = read.map(|_| String::from_utf8_lossy(&end)).unwrap_or_default();
        // A starting server logs each client that it rejects, including the keeper.
        let mut errors = text.lines().filter_map(|line| Some(line.split_once("FATAL:")?.1.trim()));
        let error = errors.rfind(|error| !error.starts_with("the database system is"));
        error.iter().fold(format!("see {}", path.display()), |hint, error| format!("{hint} ({error:.200})"))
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
        self.check_replaceable()?;
        self.clear_unfinished()?;
        // Not `password`, which operators use for their own file in this folder.
        write(&self.path("initdb.pwfile"), self.options.password.expose())?;
        let options =
            ["-D", "data.new", "-U", SUPERUSER, "--pwfile=initdb.pwfile", "-E", "UTF8", "--data-checksums"];
        self.call("initdb", &options).await?;
        fs::remove_file(self.path("initdb.pwfile"))?;
        write(&self.path("data.new/pg_hba.conf"), CLIENTS)?;
        self.install()
    }

    pub(crate) async fn copy(&self, primary: SocketAddr) -> Result<()> {
        self.clear_unfinished()?;
        let source = self.connection_string(primary, "copy/");
        self.call("pg_basebackup", &["-D", "data.new", "-d", &source, "--checkpoint=fast", "-w"]).await?;
        write(&self.path("data.new/standby.signal"), "")?;
        self.install()
    }

    pub(crate) async fn rewind(&self, primary: SocketAddr) -> Result<()> {
        self.disown_lock_files()?;
        // pg_rewind first recovers a crashed server. Without our `wal_keep_size`, that would
        // recycle the log that the rewind needs.
        let settings = format!("--config-file={}", self.path("keeper.conf").display());
        let source =
            format!("--source-server={} dbname=postgres", self.connection_string(primary, "rewind/"));
        self.call("pg_rewind", &["-D", "data", &source, &settings]).await?;
        // No client advances the slots of a former primary, so they would keep its log forever.
        // pg_rewind removes them only if the log has diverged.
        for slot in fs::read_dir(self.path("data/pg_replslot"))? {
            let slot = slot?.path();
            tracing::warn!("drops {}; create that slot again on the primary", slot.display());
            fs::remove_dir_all(slot)?;
        }
        write(&self.path("data/standby.signal"), "")
    }

    /// Ensures that the server runs with these standbys and this upstream, and returns a session.
    ///
    /// The server starts a process for each new connection, even one that it then rejects. That
    /// proves that it is alive, and that it has notified all older processes of the settings.
    pub(crate) async fn run(&mut self, standbys: &Hosts, upstream: Option<SocketAddr>) -> Result<Session> {
        let names: Vec<String> = standbys.iter().map(|host| format!("\"{host}\"")).collect();
        // An empty list would disable the wait. No host name contains a space.
        let names = if names.is_empty() { "\"no standby\"".into() } else { names.join(", ") };
        let role = [
            ("synchronous_standby_names", format!("ANY 1 ({names})")),
            ("primary_conninfo", upstream.map(|it| self.connection_string(it, "")).unwrap_or_default()),
        ];
        if !self.is_running().await {
            self.start(&role).await.with_context(|| self.last_error())?;
        } else if self.settings(&role) != self.loaded {
            self.load(&role, &["reload"]).await?;
        }
        let session = match self
            .connect(Config::new().host_path(&self.options.folder), self.options.address)
            .await
        {
            Err(error) if is_overload(&error) => self.spare.clone().filter(Session::is_open).ok_or(error)?,
            connected => self.spare.insert(connected?).clone(),
        };
        let untaken = |name| format!("the server has not taken `{name}`; undo it if ALTER SYSTEM has set it");
        for (name, wanted) in role {
            ensure!(session.setting(name).await? == wanted, untaken(name));
        }
        ensure!(session.waits_by_default().await?, untaken("synchronous_commit"));
        Ok(session)
    }

    /// A replica refuses to start with lower limits than its primary, so this then raises them.
    async fn start(&mut self, role: &[(&str, String)]) -> Result<()> {
        self.disown_lock_files()?;
        // Unlike a line in a file, a command-line option overrides ALTER SYSTEM.
        let mut options = "-c config_file=keeper.conf".to_owned();
        let Err(error) = self.load(role, &["start", "-l", "server.log", "-o", &options]).await else {
            return Ok(());
        };
        if self.is_running().await || !self.data()?.is_some_and(|data| data.is_replica) {
            return Err(error);
        }
        let control = self.call("pg_controldata", &["-D", "data"]).await?;
        for (label, name) in LIMITS {
            let value = control.lines().find_map(|line| line.strip_prefix(&format!("{label} setting:")));
            options += &format!(" -c {name}={}", value.context("pg_controldata names no limits")?.trim());
        }
        self.load(role, &["start", "-l", "server.log", "-o", &options]).await?;
        tracing::warn!("the server runs with the limits of its primary; raise them in local.conf too");
        Ok(())
    }

    async fn load(&mut self, role: &[(&str, String)], action: &[&str]) -> Result<()> {
        let settings = self.settings(role);
        write(&self.path("keeper.conf"), &settings)?;
        self.pg_ctl(action).await?;
        self.loaded = settings;
        Ok(())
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
             restore_command = ''\nrecovery_min_apply_delay = 0\nsynchronous_commit = on\n{role}"
        )
    }

    /// With the keepalives, a program notices that the other host has died.
    ///
    /// Only the replica itself may connect without a `prefix`. Under the plain host name, the
    /// primary would mistake a copy, which may never finish, for a standby.
    fn connection_string(&self, address: SocketAddr, prefix: &str) -> String {
        let passfile = quoted(&self.path("pgpass").to_string_lossy());
        let (ip, port, host, seconds) = (address.ip(), address.port(), &self.options.host, self.seconds());
        format!(
            "host={ip} port={port} user={SUPERUSER} passfile={passfile} application_name={prefix}{host} \
             connect_timeout={seconds} keepalives_idle={seconds} keepalives_interval=1 keepalives_count=3"
        )
    }

    async fn connect(&self, config: &mut Config, address: SocketAddr) -> Result<Session> {
        let Options { password, patience, .. } = &self.options;
        config.port(address.port()).user(SUPERUSER).password(password.expose()).dbname("postgres");
        Session::open(config, *patience).await.with_context(|| format!("cannot connect to {address}"))
    }

    /// Probes the socket. After a reboot, `postmaster.pid` can refer to an unrelated process.
    async fn is_running(&self) -> bool {
        let socket = UnixStream::connect(self.path(&self.socket_name())).await;
        !socket.is_err_and(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused))
    }

    fn socket_name(&self) -> String {
        format!(".s.PGSQL.{}", self.options.address.port())
    }

    /// PostgreSQL refuses to start while any process of its user has the id in one of its lock
    /// files, as can happen after a reboot. A power loss can also leave such a file without an id.
    fn disown_lock_files(&self) -> Result<()> {
        let identity = |folder: &Path| fs::metadata(folder).map(|it| (it.dev(), it.ino()));
        let data = identity(&self.path("data")).context("cannot find the data folder")?;
        for path in [self.path("data/postmaster.pid"), self.path(&(self.socket_name() + ".lock"))] {
            let Ok(text) = fs::read_to_string(&path) else { continue };
            let (id, rest) = text.split_once('\n').unwrap_or_default();
            // A server for a single user writes its id with a minus sign.
            let Ok(id) = id.trim_start_matches('-').parse::<u32>() else {
                fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
                continue;
            };
            // A server works in its data folder. The rest of the file stays, because PostgreSQL
            // uses it to find the surviving children of a dead server.
            if !identity(Path::new(&format!("/proc/{id}/cwd"))).is_ok_and(|folder| folder == data) {
                write(&path, &format!("{NO_PROCESS}\n{rest}"))?;
            }
        }
        Ok(())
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
        self.call("pg_ctl", &[action, &["-D", "data", "-t", &self.seconds().to_string()]].concat())
            .await
            .map(drop)
    }

    /// Runs a program of PostgreSQL, and returns its output.
    async fn call(&self, program: &str, arguments: &[&str]) -> Result<String> {
        let path = self.options.programs.join(program);
        let mut command = Command::new(&path);
        command.args(arguments).current_dir(&self.options.folder).stdin(self.lock.try_clone()?);
        // The server needs none of these passwords, and its extensions could read them.
        command.env_remove("HA_PASSWORD").env_remove("HA_URL").env_remove("PGPASSWORD").kill_on_drop(true);
        command.envs((program == "pg_controldata").then_some(("LC_ALL", "C")));
        let output = command.output().await.with_context(|| format!("cannot run {}", path.display()))?;
        ensure!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(String::from_utf8_lossy(&output.stdout).into())
    }
}

/// Quotes a value for a settings file or a connection string.
fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\\', "\\\\").replace('\'', "\\'"))
}

/// Replaces a file atomically, even if the power fails. Only its owner may read it.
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
