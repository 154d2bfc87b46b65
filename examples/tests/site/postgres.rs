//! A PostgreSQL server of a test.

use std::os::unix::fs::chown;
use std::path::Path;
use std::process::Command;

use ha_conformance::servers::{Folder, Process, Program, need};

use super::LONG;

/// The id of `nobody`. PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;

pub(crate) struct Postgres {
    process: Option<Process>,
    command: Vec<String>,
    pub(crate) url: String,
    folder: Folder,
    /// A copy of the programs, in a folder where another user can run them.
    _copy: Copy,
}

struct Copy(String);

impl Postgres {
    /// Starts a server on `ip`, which trusts all clients. As in `docs/deployment.md`, the role
    /// `platform` is not a superuser, and owns one database.
    pub(crate) fn start(ip: &str) -> Self {
        let launcher = need(Program::find("postgres-15"));
        let folder = Folder::new("postgres");
        let copy = Copy(std::env::temp_dir().join(folder.path().file_name().unwrap()).display().to_string());
        let package = launcher.path().parent().unwrap().join("../packages/postgres-15/usr");
        run(&["cp", "-r", package.to_str().unwrap(), &copy.0]);
        run(&["chmod", "-R", "a+rX", &copy.0]);
        let (bin, data) =
            (format!("{}/lib/postgresql/15/bin", copy.0), format!("{}/data", folder.path().display()));
        let libraries = format!("LD_LIBRARY_PATH={}/lib/{}-linux-gnu", copy.0, std::env::consts::ARCH);
        let mut user = vec!["env", "-C", "/", &libraries];
        if rustix::process::geteuid().is_root() {
            chown(folder.path(), Some(NOBODY), Some(NOBODY)).unwrap();
            user.extend(["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]);
        }
        let (initdb, server) = (format!("{bin}/initdb"), format!("{bin}/postgres"));
        run(&[
            &user[..],
            &[&initdb, "-D", &data, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "-N"],
        ]
        .concat());
        let setup =
            "printf '%s\\n' 'CREATE ROLE platform LOGIN' 'CREATE DATABASE platform OWNER platform' | \"$@\"";
        let alone = [
            "sh",
            "-c",
            setup,
            "sh",
            &server,
            "--single",
            "-F",
            "-D",
            &data,
            "-c",
            "exit_on_error=on",
            "postgres",
        ];
        run(&[&user[..], &alone].concat());
        std::fs::write(format!("{data}/pg_hba.conf"), "host all all samenet trust\n").unwrap();
        let own = [&server, "-D", &data, "-h", ip, "-k", "", "-c", "max_connections=200", "-c", "jit=off"];
        let command = user.into_iter().chain(own).map(String::from).collect();
        let url = format!("postgres://platform@{ip}/platform");
        let mut postgres = Self { process: None, command, url, folder, _copy: copy };
        postgres.launch();
        postgres
    }

    pub(crate) fn launch(&mut self) {
        let log = self.folder.path().join("log");
        self.process = Some(Process::start("postgres", Path::new("/usr/bin/env"), &self.command, log));
    }

    /// Ends the server and its children without a checkpoint, as a crash does.
    pub(crate) fn crash(&mut self) {
        let Some(mut process) = self.process.take() else { return };
        if process.is_running() {
            let id = rustix::process::Pid::from_raw(process.id().try_into().unwrap()).unwrap();
            rustix::process::kill_process(id, rustix::process::Signal::QUIT).unwrap();
        }
        process.terminate(LONG);
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.crash();
    }
}

impl Drop for Copy {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.0));
    }
}

pub(crate) fn run(words: &[&str]) -> String {
    let output = Command::new(words[0]).args(&words[1..]).output().unwrap();
    assert!(output.status.success(), "{words:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}
