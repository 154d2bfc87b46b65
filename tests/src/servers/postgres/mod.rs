//! PostgreSQL for tests: a server, copies of it as standbys and backups, and PgBouncer in front.
//!
//! A server trusts all clients. The role `app` is no superuser, and owns the database `app`. The
//! superuser is `postgres`.

mod installation;
mod pooler;

use std::fs::{self, File};
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use super::{Address, Folder, Process, Program};
use crate::fixtures::Stopwatch;
use crate::harness::Missing;
use crate::timed_out;
use installation::{Installation, copy, hand_over};
pub use pooler::PgBouncer;

const PORT: u16 = 5432;

/// How long a server may take to start or to stop, on a busy machine.
const WITHIN: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(10);

/// One server with its own address and data. Its socket is in its [folder](Self::folder).
#[derive(Debug)]
pub struct Postgres {
    process: Mutex<Option<Process>>,
    installation: Arc<Installation>,
    address: SocketAddr,
    folder: Folder,
}

impl Postgres {
    /// The oldest major version that the toolkit supports.
    pub const OLDEST: u32 = 15;
    /// The newest major version that `cargo xtask` unpacks.
    pub const NEWEST: u32 = 18;

    /// Starts a new server of this major `version`. `settings` are lines of `postgresql.conf`.
    ///
    /// # Errors
    /// [`Missing`], if this machine lacks the program `postgres-<version>`.
    pub fn start(version: u32, settings: &[&str]) -> Result<Self, Missing> {
        let installation = Installation::of(version)?;
        let server = Self::with_data(&installation, &installation.template());
        server.configure(settings);
        server.launch();
        Ok(server)
    }

    /// Starts a new server for a benchmark. Its data is on a disk, below `/var/tmp`, and its memory
    /// and WAL have the sizes that PostgreSQL comes with.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_on_disk(version: u32) -> Result<Self, Missing> {
        let (installation, folder) =
            (Installation::of(version)?, Folder::below(Path::new("/var/tmp"), "postgres"));
        hand_over(folder.path(), 0o755);
        installation.initialize(&folder.path().join("data"), 16);
        let server = Self {
            process: Mutex::default(),
            installation,
            address: Address::free(&[PORT]).port(PORT),
            folder,
        };
        server.configure(&["shared_buffers = 128MB", "max_wal_size = 1GB"]);
        server.launch();
        Ok(server)
    }

    /// The program `psql` of this major `version`.
    ///
    /// # Errors
    /// [`Missing`], if this machine lacks it.
    pub fn psql(version: u32) -> Result<PathBuf, Missing> {
        if version == Self::OLDEST {
            return Ok(Program::find(&format!("psql-{version}"))?.path().to_owned());
        }
        // The package of a later server has its clients too.
        let inside = format!("../packages/postgres-{version}/usr/lib/postgresql/{version}/bin/psql");
        Ok(Program::find(&format!("postgres-{version}"))?.path().with_file_name(inside))
    }

    /// Copies the data of this stopped server, for a server that is not launched yet.
    #[must_use]
    pub fn copy(&self) -> Self {
        assert!(self.process().is_none(), "a copy of a running server is torn");
        Self::with_data(&self.installation, &self.data())
    }

    /// Restarts this server, and starts a standby that follows it.
    #[must_use]
    pub fn standby(&self) -> Self {
        self.stop();
        let standby = self.copy();
        self.launch();
        standby.follow(self);
        standby.launch();
        standby
    }

    /// Replaces the data of this stopped server by that of `primary`, which is in a backup. As in
    /// `pg_basebackup`, the copy lacks the replication slots.
    pub fn replace_data(&self, primary: &Self) {
        fs::remove_dir_all(self.data()).unwrap();
        // Files may vanish meanwhile, and the WAL makes up for that.
        Command::new("cp").arg("-a").arg(primary.data()).arg(self.data()).output().unwrap();
        fs::remove_file(self.data().join("postmaster.pid")).unwrap();
        for slot in fs::read_dir(self.data().join("pg_replslot")).unwrap() {
            fs::remove_dir_all(slot.unwrap().path()).unwrap();
        }
    }

    /// Makes this server a standby of `primary` from its next launch on.
    pub fn follow(&self, primary: &Self) {
        self.configure(&[&format!("primary_conninfo = 'host={} user=postgres'", primary.address.ip())]);
        self.write("standby.signal", b"");
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL of the database `app`, for its owner.
    #[must_use]
    pub fn url(&self) -> String {
        format!("postgres://app@{}/app", self.address)
    }

    /// The folder with its data, its log and its socket.
    #[must_use]
    pub fn folder(&self) -> &Folder {
        &self.folder
    }

    /// Adds lines to `postgresql.conf`. They count from the next launch or reload.
    pub fn configure(&self, settings: &[&str]) {
        let mut file = File::options().append(true).open(self.data().join("postgresql.conf")).unwrap();
        writeln!(file, "{}", settings.join("\n")).unwrap();
    }

    /// Writes a file among its data that only the server may read, such as `pg_hba.conf` or a key.
    pub fn write(&self, name: &str, content: &[u8]) {
        let path = self.data().join(name);
        fs::write(&path, content).unwrap();
        hand_over(&path, 0o600);
    }

    /// Starts the stopped server, and waits until it accepts connections.
    pub fn launch(&self) {
        let (data, folder) = (self.data(), self.folder.path());
        let (data, ip) = (data.to_str().unwrap(), self.address.ip().to_string());
        let command =
            self.installation.command("postgres", &["-D", data, "-h", &ip, "-k", folder.to_str().unwrap()]);
        let mut process = Process::start("postgres", Program::env().path(), command, folder.join("log"));
        let watch = Stopwatch::start();
        while !self.is_ready(process.id()) {
            assert!(process.is_running(), "postgres:\n{}", process.log_tail());
            if watch.elapsed() >= WITHIN {
                timed_out(format!("postgres:\n{}", process.log_tail()));
            }
            std::thread::sleep(PAUSE);
        }
        *self.process() = Some(process);
    }

    /// Ends the connections, writes a checkpoint, and stops.
    pub fn stop(&self) {
        self.end_by(Signal::INT);
    }

    /// Ends the server and its children at once. What they have not written is lost.
    pub fn crash(&self) {
        self.end_by(Signal::QUIT);
    }

    fn with_data(installation: &Arc<Installation>, data: &Path) -> Self {
        let (address, folder) = (Address::free(&[PORT]).port(PORT), Folder::new("postgres"));
        hand_over(folder.path(), 0o755);
        copy(data, &folder.path().join("data"));
        Self { process: Mutex::default(), installation: Arc::clone(installation), address, folder }
    }

    fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    fn process(&self) -> MutexGuard<'_, Option<Process>> {
        self.process.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The file begins with the id of the process, and ends with its state.
    fn is_ready(&self, id: u32) -> bool {
        let text = fs::read_to_string(self.data().join("postmaster.pid")).unwrap_or_default();
        text.starts_with(&format!("{id}\n")) && text.trim_end().ends_with("ready")
    }

    fn end_by(&self, signal: Signal) {
        let Some(mut process) = self.process().take() else { return };
        if process.is_running() {
            kill_process(Pid::from_raw(process.id().try_into().unwrap()).unwrap(), signal).unwrap();
        }
        process.terminate(WITHIN);
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.crash();
    }
}
