//! The three hosts. Each is a network namespace and a folder, and runs all parts of the deployment.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt as _, chown, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;

use ha_conformance::servers::{Certificate, Process, Program};
use ha_examples::daemons::all_roles;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::site::postgres::run;
use crate::site::{BOXES, program};
use crate::{STORE, beside_daemons};

pub(crate) const SUPERUSER_PASSWORD: &str = "of-the-test";
/// The id of `nobody`. PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;
const POSTGRES: &str = "usr/lib/postgresql/15/bin";

/// Simulates a unit with `Restart=always`. The file `NAME.pid` holds the current process id.
const UNIT: &str = r#"#!/bin/sh
name=$1; shift
while :; do "$@" & echo $! >"$name.pid"; wait $!; sleep 1; done
"#;

/// Simulates `systemctl restart 'ha-daemon@*'`.
const SYSTEMCTL: &str = r#"#!/bin/sh
test "$*" = 'restart ha-daemon@*' || exit 1
old=$(cat daemon-*.pid)
kill $old
for id in $old; do while kill -0 $id 2>/dev/null; do sleep 0.1; done; done
"#;

pub(crate) fn shell(line: &str) {
    run(&["sh", "-ec", line]);
}

/// Creates the network switch, and an in-memory file system where another user can run PostgreSQL.
pub(crate) fn prepare(logs: &Path) -> PathBuf {
    let (root, ip) = (logs.join("hosts"), Program::find("ip").unwrap());
    shell(&format!(
        "{ip} link set lo up; {ip} link add br0 up type bridge; {ip} address add 192.0.2.20/24 dev br0"
    ));
    let package = |tool| Program::find(tool).unwrap().path().with_file_name("../packages").join(tool);
    let (server, client, daemon) =
        (package("postgres-15"), package("pg_dump-15"), beside_daemons("ha-postgres"));
    shell(&format!(
        "mkdir {root:?}; mount -t tmpfs -o mode=755 hosts {root:?}; cd {root:?}; cp -r {server:?}/usr {daemon:?} .
         cp {client:?}/{POSTGRES}/pg_basebackup {POSTGRES}"
    ));
    for (name, text) in [("unit", UNIT), ("systemctl", SYSTEMCTL)] {
        fs::write(root.join(name), text).unwrap();
    }
    shell(&format!("cd {root:?}; chmod +x unit systemctl; chmod -R a+rX .."));
    root
}

pub(crate) struct Host {
    pub(crate) ip: String,
    pub(crate) folder: PathBuf,
    pub(crate) namespace: Process,
    name: &'static str,
    logs: PathBuf,
    processes: Vec<Process>,
}

impl Host {
    pub(crate) fn new(index: usize, root: &Path, certificate: &Certificate) -> Self {
        let (name, logs) = (BOXES[index], root.parent().unwrap().to_owned());
        let (folder, log) = (root.join(name), logs.join(format!("{name}-server.log")));
        let (files, Certificate { certificate, key, .. }) =
            (concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/three-boxes"), certificate);
        shell(&format!(
            "cp -r {files} {folder:?}; cd {folder:?}; cp {certificate:?} certificate.pem; cp {key:?} key.pem
             sed -i \"s|/var/lib/platform|$PWD|; s|id = platform|id = 0|\" rsyncd.conf
             sed -i 's|/var/lib/platform/||' platform.toml
             mkdir postgres files; cp local.conf postgres; echo 'shared_buffers = 8MB' >>postgres/local.conf
             echo {SUPERUSER_PASSWORD} >postgres/password; chmod -R a+rX ."
        ));
        chown(folder.join("postgres"), Some(NOBODY), Some(NOBODY)).unwrap();
        File::create(&log).unwrap().set_permissions(Permissions::from_mode(0o666)).unwrap();
        symlink(&log, folder.join("postgres/server.log")).unwrap();

        let namespace = Process::start(name, Path::new("unshare"), ["--net", "sleep", "inf"], log);
        let host = Self {
            ip: format!("192.0.2.{}", index + 1),
            folder,
            namespace,
            name,
            logs,
            processes: Vec::new(),
        };
        while fs::read_link(host.network()).unwrap() == fs::read_link("/proc/self/ns/net").unwrap() {
            std::thread::sleep(Duration::from_millis(5));
        }
        let (ip, id) = (Program::find("ip").unwrap(), host.namespace.id());
        shell(&format!("{ip} link add to-{name} master br0 type veth peer name eth0 netns {id}"));
        for step in ["link set lo up", &format!("address add {}/24 dev eth0", host.ip), "link set eth0 up"] {
            shell(&format!("nsenter --net={} {ip} {step}", host.network()));
        }
        host
    }

    fn network(&self) -> String {
        format!("/proc/{}/ns/net", self.namespace.id())
    }

    pub(crate) fn cable(&self, state: &str) {
        shell(&format!("{} link set to-{} {state}", Program::find("ip").unwrap(), self.name));
    }

    pub(crate) fn boot(&mut self) {
        self.cable("up");
        let (name, ip, root) =
            (self.name, self.ip.clone(), self.folder.parent().unwrap().display().to_string());
        self.start("etcd", &format!(
            "etcd --name {name} --listen-client-urls http://{ip}:2379 --advertise-client-urls http://{ip}:2379 \
             --listen-peer-urls http://{ip}:2380 --initial-advertise-peer-urls http://{ip}:2380 --pre-vote \
             --initial-cluster box-1=http://192.0.2.1:2380,box-2=http://192.0.2.2:2380,box-3=http://192.0.2.3:2380"
        ));
        let part = |part| format!("{root}/ha-postgres {part} --url {STORE} --namespace platform --ttl 6s");
        let data = format!("{}/postgres", self.folder.display());
        self.start("keeper", &format!(
            "env LC_ALL=C LD_LIBRARY_PATH={root}/usr/lib/{}-linux-gnu setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups \
             {} --folder {data} --listen {ip}:5432 --programs {root}/{POSTGRES} --superuser-password-file {data}/password",
            std::env::consts::ARCH,
            part("keeper"),
        ));
        self.start("sentinel", &part("sentinel"));
        self.start("proxy", &part("proxy"));
        self.start("rsync", "rsync --daemon --no-detach --config rsyncd.conf --log-file /dev/stderr");
        self.start("hactl", &format!("{} serve --config hactl.toml", beside_daemons("hactl").display()));
        for role in all_roles() {
            self.start(
                &format!("daemon-{role}"),
                &format!("{} --config platform.toml", program(role).display()),
            );
        }
    }

    fn start(&mut self, unit: &str, command: &str) {
        let (root, tools) =
            (self.folder.parent().unwrap(), ["nginx", "rsync", "etcd"].map(|it| Program::find(it).unwrap()));
        let path = tools.each_ref().map(|tool| tool.path().parent().unwrap().display().to_string()).join(":");
        let line = [
            format!("--net={}", self.network()),
            format!("--wd={}", self.folder.display()),
            "env".into(),
            format!("PATH={}:{path}:{}", root.display(), std::env::var("PATH").unwrap()),
            format!("HA_NODE={}", self.name),
            format!("HA_ADVERTISE={}", self.ip),
        ];
        let line = line.iter().map(String::as_str).chain(["unit", unit]).chain(command.split(' '));
        let log = self.logs.join(format!("{}-{unit}.log", self.name));
        self.processes.push(Process::start(unit, Path::new("nsenter"), line, log));
    }

    pub(crate) fn restart_daemons(&self) {
        shell(&format!("cd {:?}; ../systemctl restart 'ha-daemon@*'", self.folder));
    }

    /// A dead machine closes no connections, so this disconnects the network first.
    pub(crate) fn die(&mut self) {
        self.cable("down");
        self.signal(Signal::STOP);
        self.signal(Signal::KILL);
        self.processes.clear();
    }

    /// Signals all processes of this host, and those that they start meanwhile.
    pub(crate) fn signal(&self, signal: Signal) {
        let (network, mut done) = (fs::read_link(self.network()).unwrap(), vec![self.namespace.id()]);
        let is_here = |id: &u32| fs::read_link(format!("/proc/{id}/ns/net")).is_ok_and(|its| its == network);
        for _pass in 0..3 {
            let ids =
                fs::read_dir("/proc").unwrap().filter_map(|it| it.ok()?.file_name().to_str()?.parse().ok());
            for id in ids.filter(|id| !done.contains(id) && is_here(id)).collect::<Vec<u32>>() {
                // The process may have ended by itself.
                kill_process(Pid::from_raw(id.cast_signed()).unwrap(), signal).ok();
                done.push(id);
            }
        }
    }

    pub(crate) fn text(&self, name: &str) -> String {
        fs::read_to_string(self.folder.join(name)).unwrap_or_default()
    }

    pub(crate) fn cluster(&self) -> Option<Value> {
        serde_json::from_str(&self.text("cluster.json")).ok()
    }
}
