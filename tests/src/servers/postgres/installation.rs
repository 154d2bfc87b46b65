//! The programs of one version of PostgreSQL, and the data that new servers begin with.
//!
//! PostgreSQL refuses to run as root, and another user may not reach the folder of the tools. So
//! each test process copies the programs once, and the watchdog removes the copy.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, PoisonError};

use crate::harness::Missing;
use crate::servers::Program;
use crate::servers::launch::watchdog::Watchdog;

/// The user and the group that servers run as if the test runs as root.
const UNPRIVILEGED: u32 = 65_534;

const SETTINGS: &str =
    "port = 5432\nmax_connections = 500\nshared_buffers = 64MB\nmax_wal_size = 128MB\njit = off\n";
const CLIENTS: &str =
    "local all all trust\nhost all all 127.0.0.0/8 trust\nhost replication all 127.0.0.0/8 trust\n";

#[derive(Debug)]
pub(super) struct Installation {
    root: PathBuf,
    version: u32,
}

impl Installation {
    pub(super) fn of(version: u32) -> Result<Arc<Self>, Missing> {
        static MADE: Mutex<BTreeMap<u32, Arc<Installation>>> = Mutex::new(BTreeMap::new());
        let name = format!("postgres-{version}");
        let package = Program::find(&name)?.path().with_file_name("../packages").join(&name);
        if !package.is_dir() {
            return Err(Missing::new(format!("{name} is not unpacked; `cargo xtask fetch {name}` does it")));
        }
        let mut made = MADE.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(Arc::clone(made.entry(version).or_insert_with(|| Arc::new(Self::make(&package, version)))))
    }

    /// The data of a server that has never run.
    pub(super) fn template(&self) -> PathBuf {
        self.root.join("template")
    }

    /// The arguments with which `env` runs `program`.
    pub(super) fn command(&self, program: &str, arguments: &[&str]) -> Vec<String> {
        let mut command = vec!["-C".to_owned(), "/".to_owned()];
        if is_root() {
            let ids = ["reuid", "regid"].map(|id| format!("--{id}={UNPRIVILEGED}"));
            command.extend(["setpriv".to_owned(), "--clear-groups".to_owned()].into_iter().chain(ids));
        }
        command.push(self.program(program).display().to_string());
        command.extend(arguments.iter().map(|argument| (*argument).to_owned()));
        command
    }

    fn make(package: &Path, version: u32) -> Self {
        let root = std::env::temp_dir().join(format!("ha-postgres-{version}-{}", std::process::id()));
        fs::create_dir(&root).unwrap();
        Watchdog::get().watch_folder(&root);
        copy(&package.join("usr"), &root.join("usr"));
        let installation = Self { root, version };
        ["postgres", "initdb"].into_iter().for_each(|program| installation.wrap(program));
        run(Command::new("chmod").args(["-R", "a+rX"]).arg(&installation.root));
        hand_over(&installation.root, 0o755);
        installation.initialize(&installation.template(), 1);
        installation
    }

    fn program(&self, name: &str) -> PathBuf {
        self.root.join(format!("usr/lib/postgresql/{}/bin/{name}", self.version))
    }

    /// Replaces `program` by a script that runs it with the unpacked libraries.
    fn wrap(&self, program: &str) {
        let (script, binary) = (self.program(program), self.program(&format!("{program}.bin")));
        let libraries = self.root.join(format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH));
        fs::rename(&script, &binary).unwrap();
        fs::write(&script, format!("#!/bin/sh\nLD_LIBRARY_PATH={libraries:?} exec {binary:?} \"$@\"\n"))
            .unwrap();
        fs::set_permissions(&script, Permissions::from_mode(0o755)).unwrap();
    }

    /// Makes the data of a new server, whose files of WAL have this many `megabytes`.
    pub(super) fn initialize(&self, template: &Path, megabytes: u32) {
        let (data, segment) = (template.to_str().unwrap(), format!("--wal-segsize={megabytes}"));
        let options = ["-D", data, "-U", "postgres", "-E", "UTF8", "--no-locale", "-N", &segment];
        run(Command::new("env").args(self.command("initdb", &options)));
        let statements = self.root.join("statements");
        fs::write(&statements, "create role app login\ncreate database app owner app\n").unwrap();
        let alone =
            self.command("postgres", &["--single", "-F", "-D", data, "-c", "exit_on_error=on", "postgres"]);
        run(Command::new("env").args(alone).stdin(fs::File::open(statements).unwrap()));
        fs::write(template.join("postgresql.conf"), SETTINGS).unwrap();
        fs::write(template.join("pg_hba.conf"), CLIENTS).unwrap();
    }
}

pub(super) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Gives `path` to the user that servers run as.
pub(super) fn hand_over(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    if is_root() {
        chown(path, Some(UNPRIVILEGED), Some(UNPRIVILEGED)).unwrap();
    }
}

/// Copies a folder with its owners and modes.
pub(super) fn copy(from: &Path, to: &Path) {
    run(Command::new("cp").arg("-a").arg(from).arg(to));
}

fn run(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
}
