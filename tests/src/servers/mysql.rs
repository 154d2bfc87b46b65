//! MySQL and MariaDB for tests: a server, its replica, its dumps, and a Galera cluster.
//!
//! The user `app` has no password, and has all rights on the database `app` but none on the server.

use std::fmt;
use std::io::Write;
use std::net::SocketAddr;
use std::ops::Deref;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::launch::host::{self, Hosted};
use super::{Address, Folder, Host, Program};
use crate::harness::Missing;

const PORT: u16 = 3306;
/// The ports of Galera's group, and of its incremental state transfers.
const GALERA_PORTS: [u16; 2] = [4567, 4568];
const ACCOUNTS: &str = "create database app; create user app@'%'; grant all on app.* to app@'%';
                        create user copier@'%'; grant replication slave on *.* to copier@'%';";

/// Galera's state transfer, as a local copy. The joiner's folder serves as its address.
const TRANSFER: &str = r#"#!/bin/sh
set -e
while [ $# -gt 0 ]; do
    case $1 in --role) role=$2;; --address) address=$2;; --datadir) data=$2;; esac
    shift
done
await() { timeout 60 sh -c 'until grep -qs : "$0"; do sleep 0.05; done' "$1"; cat "$1"; }
if [ "$role" = donor ]; then
    rm -f "$data/tables_flushed"
    echo "flush tables"
    position=$(await "$data/tables_flushed")
    cp -R "$data"/ibdata* "$data"/ib_logfile* "$data"/aria_log* "$data"/mysql "$address"
    echo continue
    echo "$position" >"$address/position"
    echo "done $position"
else
    echo "ready $data"
    await "$data/position"
fi
"#;

/// Whose server it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Flavor {
    /// Debian's MariaDB.
    Mariadb,
    /// The MySQL of conda-forge.
    Mysql,
}

impl Flavor {
    /// MariaDB, or MySQL with `HA_TEST_MYSQL=mysql`.
    #[must_use]
    pub fn under_test() -> Self {
        let is_mysql = std::env::var_os("HA_TEST_MYSQL").is_some_and(|value| value == "mysql");
        if is_mysql { Self::Mysql } else { Self::Mariadb }
    }

    fn choose<T>(self, of_mariadb: T, of_mysql: T) -> T {
        if self == Self::Mariadb { of_mariadb } else { of_mysql }
    }
}

/// One server with its own address and data.
pub struct Mysql {
    host: Host,
    flavor: Flavor,
    client: Program,
    address: SocketAddr,
    folder: Folder,
}

impl Mysql {
    /// Starts a new server. `settings` are options without their dashes, such as `read_only=1`.
    ///
    /// # Errors
    /// [`Missing`], if this machine lacks its programs.
    pub fn start(flavor: Flavor, settings: &[&str]) -> Result<Self, Missing> {
        Self::start_in(Folder::new("mysql"), flavor, settings)
    }

    /// Starts a new server for a benchmark, whose data is on a disk, below `/var/tmp`.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_on_disk(flavor: Flavor) -> Result<Self, Missing> {
        let folder = Folder::below("/var/tmp".as_ref(), "mysql");
        Self::start_in(folder, flavor, &["innodb_buffer_pool_size=128M", "loose_innodb_log_file_size=96M"])
    }

    /// Starts a MariaDB whose accounts can be `identified via ed25519`.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn with_ed25519() -> Result<Self, Missing> {
        let plugin = run(&mut Command::new(Program::find("mariadb-ed25519")?.path()), "").unwrap();
        let (folder, file) = plugin.rsplit_once('/').unwrap();
        Self::start(Flavor::Mariadb, &[&format!("plugin_dir={folder}"), &format!("plugin_load_add={file}")])
    }

    /// Starts a primary, and a read-only replica that follows it.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn with_replica(flavor: Flavor) -> Result<[Self; 2], Missing> {
        let primary = Self::start(flavor, &["log_bin=binlog", "binlog_format=ROW"])?;
        let replica = Self::new(Folder::new("mysql"), flavor, Address::free(&[PORT]), &["read_only=1"])?;
        replica.initialize()?;
        replica.start_and_wait();
        let ip = primary.address.ip();
        replica.sql(&flavor.choose(
            format!("change master to master_host = '{ip}', master_user = 'copier'; start slave"),
            format!(
                "change replication source to source_host = '{ip}', source_user = 'copier', \
                 get_source_public_key = 1; start replica"
            ),
        ));
        let has_users =
            || replica.try_sql("select count(*) from mysql.user where user = 'copier'") == Ok("1".into());
        host::wait_for("the replica to catch up", [&primary, &replica], has_users);
        Ok([primary, replica])
    }

    /// Starts a Galera cluster of three nodes of MariaDB, each of which accepts writes.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn galera() -> Result<Vec<Self>, Missing> {
        let provider = run(&mut Command::new(Program::find("galera")?.path()), "").unwrap();
        let addresses = [(); 3].map(|()| Address::free(&[PORT, GALERA_PORTS[0], GALERA_PORTS[1]]));
        let mut nodes: Vec<Self> = Vec::new();
        for address in addresses {
            let ip = address.ip();
            let others: Vec<_> = nodes.iter().map(|node| node.address.ip().to_string()).collect();
            let settings = [
                "wsrep_on=1".to_owned(),
                "binlog_format=ROW".to_owned(),
                "innodb_autoinc_lock_mode=2".to_owned(),
                "wsrep_sst_method=copy".to_owned(),
                format!("wsrep_provider={provider}"),
                format!("wsrep_cluster_address=gcomm://{}", others.join(",")),
                format!("wsrep_node_address={ip}"),
                format!(
                    "wsrep_provider_options=gmcast.listen_addr=tcp://{ip}:4567;ist.recv_bind={ip};gcache.size=16M"
                ),
            ];
            let settings = settings.each_ref().map(String::as_str);
            let node = Self::new(Folder::new("galera"), Flavor::Mariadb, address, &settings)?;
            let transfer = node.folder.path().join("wsrep_sst_copy");
            std::fs::write(&transfer, TRANSFER).unwrap();
            std::fs::set_permissions(transfer, std::fs::Permissions::from_mode(0o755)).unwrap();
            if nodes.is_empty() {
                node.initialize()?;
            } else {
                std::fs::create_dir(node.data()).unwrap();
            }
            node.start_and_wait();
            nodes.push(node);
        }
        nodes[0].sql(ACCOUNTS);
        Ok(nodes)
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL of the database `app`, for the user `app`.
    #[must_use]
    pub fn url(&self) -> String {
        format!("mysql://app@{}/app", self.address)
    }

    /// Its Unix socket.
    #[must_use]
    pub fn socket(&self) -> PathBuf {
        self.folder.path().join("socket")
    }

    /// The folder with its data, its log and its socket.
    #[must_use]
    pub fn folder(&self) -> &Folder {
        &self.folder
    }

    /// Starts the server again after it was killed or ended, and waits until it answers.
    pub fn restart(&self) {
        self.start_and_wait();
    }

    /// Runs a script as the administrator, and returns its output.
    pub fn sql(&self, script: &str) -> String {
        self.try_sql(script).unwrap_or_else(|error| panic!("{error}"))
    }

    /// Ends the connections of the user `app`.
    pub fn disconnect(&self) {
        for id in self.sql("select id from information_schema.processlist where user = 'app'").lines() {
            // It may have ended by itself.
            drop(self.try_sql(&format!("kill {id}")));
        }
    }

    /// Dumps the database `app`, as a script for [`sql`](Self::sql).
    ///
    /// # Errors
    /// [`Missing`], if this machine lacks the program.
    pub fn dump(&self) -> Result<String, Missing> {
        self.dump_with(&[])
    }

    /// Like [`dump`](Self::dump), with further `options`.
    ///
    /// # Errors
    /// As [`dump`](Self::dump).
    pub fn dump_with(&self, options: &[&str]) -> Result<String, Missing> {
        let program = Program::find(self.flavor.choose("mariadb-dump", "mysqldump"))?;
        let mut dump = self.command(&program);
        dump.args(options).args(["--single-transaction", "--hex-blob", "--databases", "app"]);
        let output = dump.args(self.flavor.choose(None, Some("--set-gtid-purged=OFF"))).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout).unwrap())
    }

    fn start_in(folder: Folder, flavor: Flavor, settings: &[&str]) -> Result<Self, Missing> {
        let server = Self::new(folder, flavor, Address::free(&[PORT]), settings)?;
        server.initialize()?;
        server.start_and_wait();
        server.sql(ACCOUNTS);
        Ok(server)
    }

    fn new(folder: Folder, flavor: Flavor, address: Address, settings: &[&str]) -> Result<Self, Missing> {
        // Galera looks for its script on the PATH.
        let path = format!("PATH={}:{}", folder.path().display(), std::env::var("PATH").unwrap_or_default());
        let mut arguments = vec![path, Program::find(flavor.choose("mariadbd", "mysqld"))?.to_string()];
        arguments.extend(Self::common_arguments(&folder));
        let own = [
            format!("bind_address={}", address.ip()),
            format!("server_id={}", address.ip().to_bits()),
            format!("socket={}/socket", folder.path().display()),
        ];
        let usual = ["skip_name_resolve", "max_connections=1000", "loose_mysqlx=0"];
        let has_log = settings.iter().any(|setting| setting.starts_with("log_bin"));
        let usual = usual.into_iter().chain((!has_log).then_some("skip_log_bin"));
        let all = own.iter().map(String::as_str).chain(usual).chain(settings.iter().copied());
        arguments.extend(all.map(|setting| format!("--{setting}")));
        let host = Host::new(&folder, "data".into(), &Program::env(), arguments);
        let client = Program::find(flavor.choose("mariadb", "mysql"))?;
        Ok(Self { host, flavor, client, address: address.port(PORT), folder })
    }

    /// The arguments that both the server and its initialization need.
    fn common_arguments(folder: &Folder) -> Vec<String> {
        let data = format!("--datadir={}", Host::data_of(folder, "data").display());
        let temporary = format!("--tmpdir={}", folder.path().display());
        let small = [
            "--innodb_buffer_pool_size=64M",
            "--loose_innodb_log_file_size=16M",
            "--loose_innodb_redo_log_capacity=16M",
            "--performance_schema=0",
            "--innodb_use_native_aio=0",
        ];
        // The server runs as root only if it is told to.
        let user = rustix::process::geteuid().is_root().then_some("--user=root");
        ["--no-defaults", &data, &temporary].into_iter().chain(small).chain(user).map(str::to_owned).collect()
    }

    fn initialize(&self) -> Result<(), Missing> {
        let program = Program::find(self.flavor.choose("mariadbd", "mysqld"))?;
        let mut script = String::new();
        if self.flavor == Flavor::Mariadb {
            // This is what `mariadb-install-db` does, which cannot run from an unpacked package.
            script += "create database mysql;\nuse mysql;\nset @auth_root_socket = null;\n";
            for file in
                ["mysql_system_tables.sql", "mysql_performance_tables.sql", "mysql_system_tables_data.sql"]
            {
                let path = program.path().with_file_name("../packages/mariadbd/usr/share/mysql").join(file);
                script += &std::fs::read_to_string(path)
                    .map_err(|error| Missing::new(format!("{file}: {error}")))?;
            }
            std::fs::create_dir(self.data()).unwrap();
        }
        let mut command = Command::new(program.path());
        command.args(Self::common_arguments(&self.folder));
        run(command.arg(self.flavor.choose("--bootstrap", "--initialize-insecure")), &script).unwrap();
        Ok(())
    }

    fn command(&self, program: &Program) -> Command {
        let mut command = Command::new(program.path());
        command.args(["--no-defaults", "--user=root", "--socket"]).arg(self.socket());
        command
    }

    fn try_sql(&self, script: &str) -> Result<String, String> {
        run(
            self.command(&self.client).args(["--batch", "--skip-column-names", "--connect-timeout=10"]),
            script,
        )
    }
}

/// Gives `input` to `command`. Returns its output, or its error.
fn run(command: &mut Command, input: &str) -> Result<String, String> {
    let mut process =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // A program that fails early reads nothing, and says why.
    drop(process.stdin.take().unwrap().write_all(input.as_bytes()));
    let output = process.wait_with_output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

impl Deref for Mysql {
    type Target = Host;

    fn deref(&self) -> &Host {
        &self.host
    }
}

impl Hosted for Mysql {
    fn host(&self) -> &Host {
        &self.host
    }

    fn serves(&self) -> bool {
        // A node of Galera refuses to read tables until it has joined.
        self.try_sql("select count(*) from mysql.user").is_ok()
    }
}

impl Drop for Mysql {
    fn drop(&mut self) {
        host::end([&*self]);
    }
}

impl fmt::Debug for Mysql {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at {}", self.flavor, self.address)
    }
}
