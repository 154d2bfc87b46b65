//! Fetches the programs that `ci` needs, and unpacks their Debian packages in the target directory.
//!
//! This starts no service. Only a missing Java runtime is installed, which needs root privileges.
//! `rm -r target/tools` undoes everything else.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::apt::{Apt, create_directory};
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, conda};

/// A program from a package.
#[derive(Debug)]
struct Tool {
    /// Its name under `tools/bin`, where tests look for it.
    name: &'static str,
    package: &'static str,
    /// The name prefixes of the dependencies to unpack with it.
    libraries: &'static [&'static str],
    /// The releases that provide the package and its dependencies. Empty means this machine's.
    releases: &'static [&'static str],
    program: Program,
    /// The arguments that make it print its version.
    version: &'static [&'static str],
}

/// What the launcher of a tool runs.
#[derive(Clone, Copy, Debug)]
enum Program {
    /// This file of the package, with the unpacked libraries.
    Binary(&'static str),
    /// This `file` of a package of conda-forge, which is installed into the folder `prefix`.
    Conda { prefix: &'static str, file: &'static str },
    /// A Java runtime with these archives of `usr/share/java`; the class to run is an argument.
    Java(&'static [&'static str]),
    /// This file of the package, which another program loads. The launcher prints its path.
    Library(&'static str),
    /// This file of the package, under another name, because its behaviour depends on its name.
    Renamed { file: &'static str, name: &'static str },
}

/// The server, sentinel and file checker are one binary. Its tools package installs no service.
const REDIS: &str = "usr/bin/redis-check-rdb";
const REDIS_LIBRARIES: &[&str] = &["libatomic", "libjemalloc", "liblzf", "libssl"];

/// The libraries that PostgreSQL needs and a minimal Debian may lack.
const POSTGRES_LIBRARIES: &[&str] = &[
    "libgssapi",
    "libicu",
    "libk5",
    "libkeyutils",
    "libkrb5",
    "libldap",
    "libpq",
    "libreadline",
    "libsasl2-2",
    "libssl",
    "libxml2",
];

/// The libraries that MariaDB needs and a minimal Debian may lack.
const MARIADB_LIBRARIES: &[&str] = &[
    "libaio",
    "libbsd",
    "libdaxctl",
    "libedit",
    "libkmod",
    "libmariadb",
    "libncurses",
    "libndctl",
    "libnuma",
    "libpmem",
    "liburing",
];

/// The package of a Java runtime.
const JAVA: &str = "default-jre-headless";

const ZOOKEEPER_LIBRARIES: &[&str] = &[
    "libcommons-cli",
    "libcommons-io",
    "libdropwizard-metrics",
    "libjctools",
    "libnetty-buffer",
    "libnetty-common",
    "libnetty-java",
    "libslf4j",
    "libsnappy-java",
];

/// The jars that the Java server and its shell need, with only one of the packaged logging bindings.
const ZOOKEEPER: &[&str] = &[
    "zookeeper",
    "zookeeper-jute",
    "commons-cli",
    "commons-io",
    "jctools-core",
    "metrics-core",
    "netty-buffer",
    "netty-codec",
    "netty-common",
    "netty-handler",
    "netty-resolver",
    "netty-transport",
    "netty-transport-classes-epoll",
    "netty-transport-native-epoll",
    "netty-transport-native-unix-common",
    "slf4j-api",
    "slf4j-simple",
    "snappy-java",
];

/// The servers that tests start, and their administrators' tools.
const SERVERS: &[Tool] = &[
    Tool {
        name: "etcd",
        package: "etcd-server",
        libraries: &[],
        releases: &[],
        program: Program::Binary("usr/bin/etcd"),
        version: &["--version"],
    },
    Tool {
        name: "etcdctl",
        package: "etcd-client",
        libraries: &[],
        releases: &[],
        program: Program::Binary("usr/bin/etcdctl"),
        version: &["version"],
    },
    Tool {
        name: "etcd-3.5",
        package: "etcd-server",
        libraries: &[],
        releases: &["trixie"],
        program: Program::Binary("usr/bin/etcd"),
        version: &["--version"],
    },
    Tool {
        name: "openssl",
        package: "openssl",
        libraries: &["libssl"],
        releases: &[],
        program: Program::Binary("usr/bin/openssl"),
        version: &["version"],
    },
    Tool {
        name: "redis-server",
        package: "redis-tools",
        libraries: REDIS_LIBRARIES,
        releases: &[],
        program: Program::Renamed { file: REDIS, name: "redis-server" },
        version: &["--version"],
    },
    Tool {
        name: "valkey-server",
        package: "valkey-tools",
        libraries: REDIS_LIBRARIES,
        // These releases have a backport of it that runs on both.
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Renamed { file: "usr/bin/valkey-check-rdb", name: "valkey-server" },
        version: &["--version"],
    },
    Tool {
        name: "postgres-15",
        package: "postgresql-15",
        libraries: POSTGRES_LIBRARIES,
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/lib/postgresql/15/bin/postgres"),
        version: &["--version"],
    },
    // Its package also has `pg_basebackup`, which `ha-postgres` runs.
    Tool {
        name: "pg_dump-15",
        package: "postgresql-client-15",
        libraries: POSTGRES_LIBRARIES,
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/lib/postgresql/15/bin/pg_dump"),
        version: &["--version"],
    },
    Tool {
        name: "psql-15",
        package: "postgresql-client-15",
        libraries: POSTGRES_LIBRARIES,
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/lib/postgresql/15/bin/psql"),
        version: &["--version"],
    },
    Tool {
        name: "pg_restore-15",
        package: "postgresql-client-15",
        libraries: POSTGRES_LIBRARIES,
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/lib/postgresql/15/bin/pg_restore"),
        version: &["--version"],
    },
    Tool {
        name: "mariadbd",
        package: "mariadb-server-core",
        libraries: MARIADB_LIBRARIES,
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/sbin/mariadbd"),
        version: &["--version"],
    },
    Tool {
        name: "mariadb",
        package: "mariadb-client-core",
        libraries: MARIADB_LIBRARIES,
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/bin/mariadb"),
        version: &["--version"],
    },
    Tool {
        name: "mariadb-dump",
        package: "mariadb-client",
        libraries: MARIADB_LIBRARIES,
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/bin/mariadb-dump"),
        version: &["--version"],
    },
    Tool {
        name: "mkfs.btrfs",
        package: "btrfs-progs",
        libraries: &[],
        // Later releases have it in another folder.
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("sbin/mkfs.btrfs"),
        version: &["--version"],
    },
    Tool {
        name: "nginx",
        package: "nginx",
        libraries: &["libpcre2", "libssl"],
        releases: &[],
        program: Program::Binary("usr/sbin/nginx"),
        version: &["-v"],
    },
    Tool {
        name: "rsync",
        package: "rsync",
        libraries: &["libacl", "liblz4", "libpopt", "libssl", "libxxhash", "libzstd"],
        releases: &[],
        program: Program::Binary("usr/bin/rsync"),
        version: &["--version"],
    },
    Tool {
        name: "haproxy",
        package: "haproxy",
        libraries: &["libjemalloc", "liblua", "libopentracing", "libpcre2", "libssl"],
        releases: &[],
        program: Program::Binary("usr/sbin/haproxy"),
        version: &["-v"],
    },
    Tool {
        name: "ip",
        package: "iproute2",
        libraries: &["libbpf", "libbsd", "libcap2", "libelf", "libmnl"],
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("bin/ip"),
        version: &["-V"],
    },
    Tool {
        name: "promtool",
        package: "promtool",
        libraries: &[],
        // Earlier releases package it only together with the server.
        releases: &["trixie"],
        program: Program::Binary("usr/bin/promtool"),
        version: &["--version"],
    },
    Tool {
        name: "zookeeper",
        package: "libzookeeper-java",
        libraries: ZOOKEEPER_LIBRARIES,
        releases: &[],
        program: Program::Java(ZOOKEEPER),
        version: &["org.apache.zookeeper.Version", "--full"],
    },
];

/// The tools that only the full check uses.
const ONLY_IN_FULL: &[Tool] = &[
    Tool {
        name: "pgbouncer",
        package: "pgbouncer",
        libraries: &["libc-ares", "libevent", "libssl"],
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Binary("usr/sbin/pgbouncer"),
        version: &["--version"],
    },
    Tool {
        name: "postgres-18",
        package: "postgresql=18",
        libraries: &[],
        releases: &[],
        // The tests expect Debian's folder structure.
        program: Program::Conda { prefix: "usr/lib/postgresql/18", file: "bin/postgres" },
        version: &["--version"],
    },
    Tool {
        name: "mysqld",
        package: "mysql-server",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/mysqld" },
        version: &["--version"],
    },
    Tool {
        name: "mysql",
        package: "mysql-client",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/mysql" },
        version: &["--version"],
    },
    Tool {
        name: "mysqldump",
        package: "mysql-client",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/mysqldump" },
        version: &["--version"],
    },
    Tool {
        name: "galera",
        package: "galera-4",
        libraries: &[],
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Library("usr/lib/galera/libgalera_smm.so"),
        version: &[],
    },
    Tool {
        name: "mariadb-ed25519",
        package: "mariadb-server",
        libraries: &[],
        releases: &["bookworm", "bookworm-backports"],
        program: Program::Library("usr/lib/mysql/plugin/auth_ed25519.so"),
        version: &[],
    },
    Tool {
        name: "kube-apiserver",
        package: "kubernetes-server=1.34",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/kube-apiserver" },
        version: &["--version"],
    },
    Tool {
        name: "kubectl",
        package: "kubernetes-client=1.34",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/kubectl" },
        version: &["version", "--client"],
    },
    Tool {
        name: "consul",
        package: "consul=1.7",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/consul" },
        version: &["version"],
    },
];

/// The newest servers. Their packages change without notice, so only the parts that test them fetch them.
const NEWEST: &[Tool] = &[
    Tool {
        name: "etcd-newest",
        package: "etcd-server",
        libraries: &[],
        releases: &["sid"],
        program: Program::Binary("usr/bin/etcd"),
        version: &["--version"],
    },
    Tool {
        name: "zookeeper-newest",
        package: "libzookeeper-java",
        libraries: ZOOKEEPER_LIBRARIES,
        releases: &["sid"],
        program: Program::Java(ZOOKEEPER),
        version: &["org.apache.zookeeper.Version", "--full"],
    },
    Tool {
        name: "redis-server-newest",
        package: "redis-server",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/redis-server" },
        version: &["--version"],
    },
    Tool {
        name: "valkey-server-newest",
        package: "valkey-server",
        libraries: &[],
        releases: &[],
        program: Program::Conda { prefix: "usr", file: "bin/valkey-server" },
        version: &["--version"],
    },
];

/// Unpacks the newest servers, and prints their versions.
pub(crate) fn newest(workspace: &Workspace) -> Result<(), Failure> {
    NEWEST
        .iter()
        .try_for_each(|tool| command::run(Command::new(tool.find_or_unpack(workspace)?).args(tool.version)))
}

/// Like [`everything`], but without `micromamba` it skips the tools that only the full check uses.
pub(crate) fn what_can_be_had(workspace: &Workspace) -> Result<Verdict, Failure> {
    // Two parts that run at the same time need it.
    protoc(workspace)?;
    if command::succeeds(Command::new("micromamba").arg("--version")) {
        return everything(workspace).map(|()| Verdict::Passed);
    }
    println!("without micromamba, the servers that only `ci --full` starts are left out");
    run(workspace)
}

/// Unpacks the same tools as `run`, plus those that only the full check uses.
pub(crate) fn everything(workspace: &Workspace) -> Result<(), Failure> {
    run(workspace)?;
    fetch(workspace, &ONLY_IN_FULL.iter().map(|tool| tool.name).collect::<Vec<_>>())
}

/// Like [`run`], unless this process has done that.
pub(crate) fn once(workspace: &Workspace) -> Result<(), Failure> {
    static IS_DONE: AtomicBool = AtomicBool::new(false);
    if !IS_DONE.load(Ordering::SeqCst) {
        run(workspace)?;
        IS_DONE.store(true, Ordering::SeqCst);
    }
    Ok(())
}

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut is_new = false;
    let with_java = java_is_here(&workspace.target().join("tools"));
    for tool in SERVERS.iter().filter(|tool| with_java || !matches!(tool.program, Program::Java(_))) {
        if let Some(found) = tool.find(workspace) {
            println!("{} is here: {}", tool.name, found.display());
            continue;
        }
        is_new = true;
        get(workspace, tool).map_err(Failure::because(format!(
            "unpack {} (or install Debian's {} by hand)",
            tool.name, tool.package
        )))?;
    }
    Ok(if is_new { Verdict::Passed } else { Verdict::Skipped("everything is here".to_owned()) })
}

/// Unpacks the tools with these names, and installs nothing. One that fails does not stop the
/// others.
pub(crate) fn fetch(workspace: &Workspace, names: &[&str]) -> Result<(), Failure> {
    let mut result = Ok(());
    for name in names {
        let tool = Tool::named(name)?;
        let can_run = has_java() || !matches!(tool.program, Program::Java(_));
        if can_run && tool.find(workspace).is_none() {
            result = result.and(get(workspace, tool).inspect_err(|failure| println!("{name}: {failure}")));
        }
    }
    result
}

/// A process that fetches servers, with its output in a log.
#[derive(Debug)]
pub(crate) struct Fetching {
    process: Option<Child>,
    missing: Vec<&'static Tool>,
}

impl Fetching {
    /// Starts fetching all that [`run`] needs, and is missing.
    pub(crate) fn start_all(workspace: &Workspace) -> Result<Self, Failure> {
        Self::start(workspace, &Vec::from_iter(SERVERS.iter().map(|tool| tool.name)))
    }

    /// Starts fetching the named tools that are missing.
    pub(crate) fn start(workspace: &Workspace, names: &[&str]) -> Result<Self, Failure> {
        let is_missing = |tool: &&Tool| names.contains(&tool.name) && tool.find(workspace).is_none();
        let missing: Vec<&Tool> = SERVERS.iter().filter(is_missing).collect();
        if missing.is_empty() {
            return Ok(Self { process: None, missing });
        }
        let names: Vec<&str> = missing.iter().map(|tool| tool.name).collect();
        println!("fetching {} into {}", names.join(", "), workspace.target().join("tools").display());
        let attempt = || Failure::because("start to fetch servers");
        let log = File::create(workspace.log("fetch")).map_err(attempt())?;
        let mut fetch = Command::new(std::env::current_exe().map_err(attempt())?);
        fetch.arg("fetch").args(names).stderr(log.try_clone().map_err(attempt())?).stdout(log);
        Ok(Self { process: Some(fetch.spawn().map_err(attempt())?), missing })
    }

    /// Waits for the fetch to end, and returns instructions for each tool that is still missing.
    pub(crate) fn finish(self, workspace: &Workspace) -> Vec<String> {
        // Ignore the exit status: a failure shows as a missing tool.
        drop(self.process.map(|mut process| process.wait()));
        let missing = self.missing.iter().filter(|tool| tool.find(workspace).is_none());
        missing.map(|tool| tool.advice(&workspace.log("fetch"))).collect()
    }
}

fn has_java() -> bool {
    command::succeeds(Command::new("java").arg("-version"))
}

/// Finds or unpacks `protoc`, which the crate `etcd-client` needs.
pub(crate) fn protoc(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let tool = Tool {
        name: "protoc",
        package: "protobuf-compiler",
        libraries: &["libproto"],
        releases: &[],
        program: Program::Binary("usr/bin/protoc"),
        version: &["--version"],
    };
    tool.find_or_unpack(workspace)
}

/// Finds or unpacks `promtool`, which checks the alert rules.
pub(crate) fn promtool(workspace: &Workspace) -> Result<PathBuf, Failure> {
    Tool::named("promtool")?.find_or_unpack(workspace)
}

/// Finds or unpacks a server or one of its tools.
pub(crate) fn tool(workspace: &Workspace, name: &str) -> Result<PathBuf, Failure> {
    Tool::named(name)?.find_or_unpack(workspace)
}

pub(crate) fn nginx(workspace: &Workspace) -> Result<PathBuf, Failure> {
    Tool::named("nginx")?.find_or_unpack(workspace)
}

impl Tool {
    fn named(name: &str) -> Result<&'static Self, Failure> {
        let tool = SERVERS.iter().chain(ONLY_IN_FULL).chain(NEWEST).find(|tool| tool.name == name);
        tool.ok_or_else(|| Failure::new(format!("unknown tool `{name}`")))
    }

    fn find_or_unpack(&self, workspace: &Workspace) -> Result<PathBuf, Failure> {
        if let Some(found) = self.find(workspace) {
            return Ok(found);
        }
        get(workspace, self)
            .map_err(Failure::because(format!("unpack {} (or install it by hand)", self.name)))?;
        Ok(self.launcher(workspace))
    }

    fn find(&self, workspace: &Workspace) -> Option<PathBuf> {
        let named = std::env::var_os("HA_TEST_TOOLS").map(|folder| Path::new(&folder).join(self.name));
        let mut places = named.into_iter().chain([self.launcher(workspace), PathBuf::from(self.name)]);
        places.find(|place| self.runs_from(place))
    }

    /// Explains why the tool is missing, and how to get it.
    fn advice(&self, log: &Path) -> String {
        let Self { name, package, .. } = self;
        let is_java = matches!(self.program, Program::Java(_));
        if is_java && !has_java() {
            return format!("{name} needs a Java runtime; install one (Debian: {JAVA}) and run this again");
        }
        let why = if command::succeeds(Command::new("apt-get").arg("--version")) {
            format!("Debian's {package} could not be unpacked (see {})", log.display())
        } else {
            "this machine has no apt-get to fetch it with".to_owned()
        };
        let what = if is_java {
            format!("a script `{name}` that runs `java -cp JARS \"$@\"`")
        } else {
            format!("`{name}`")
        };
        format!(
            "{name} is missing: {why}; put {what} on the PATH or into the folder that HA_TEST_TOOLS names"
        )
    }

    fn launcher(&self, workspace: &Workspace) -> PathBuf {
        workspace.target().join("tools/bin").join(self.name)
    }

    fn runs_from(&self, launcher: &Path) -> bool {
        command::succeeds(Command::new(launcher).args(self.version))
    }
}

/// Whether a Java runtime is available. It cannot just be unpacked, so this tries to install it.
/// Without the privileges it prints a hint, as do the tests that need Java.
fn java_is_here(tools: &Path) -> bool {
    if has_java() {
        return true;
    }
    let installed = Apt::of_the_machine()
        .install(JAVA)
        .or_else(|_| Apt::with_own_lists(tools).and_then(|apt| apt.install(JAVA)));
    if let Err(failure) = installed {
        println!("no Java runtime, so no ZooKeeper; install Debian's {JAVA} by hand: {failure}");
    }
    has_java()
}

/// Unpacks `packages` with their `libraries` under this `name`, unless that was done. Returns the
/// folder. Without `releases` they come from the release of the machine.
pub(crate) fn unpack(
    workspace: &Workspace,
    name: &str,
    releases: &[&str],
    packages: &[&str],
    libraries: &[&str],
) -> Result<PathBuf, Failure> {
    let tools = workspace.target().join("tools");
    let root = tools.join("packages").join(name);
    let (done, wanted) = (root.join("unpacked"), [packages, libraries].concat().join(" "));
    if !fs::read_to_string(&done).is_ok_and(|unpacked| unpacked == wanted) {
        let unpacked = apt(&tools, releases).and_then(|apt| apt.unpack(&root, packages, libraries));
        unpacked.map_err(Failure::because(format!("unpack Debian's {}", packages.join(", "))))?;
        fs::write(&done, wanted).map_err(Failure::because(format!("write {}", done.display())))?;
    }
    Ok(root)
}

/// Lets tests find a `program` that was [unpacked](unpack) into `root`, by its file name.
pub(crate) fn add_launcher(workspace: &Workspace, root: &Path, program: &'static str) -> Result<(), Failure> {
    let name = program.rsplit('/').next().unwrap_or(program);
    write_launcher(&workspace.target().join("tools/bin").join(name), root, Program::Binary(program))
}

/// A fresh container has no package lists, and stale lists refer to archives that mirrors dropped.
fn apt(tools: &Path, releases: &[&str]) -> Result<Apt, Failure> {
    if releases.is_empty() { Apt::with_own_lists(tools) } else { Apt::of_releases(releases, tools) }
}

/// Unpacks the package of `tool` and writes its launcher.
fn get(workspace: &Workspace, tool: &Tool) -> Result<(), Failure> {
    let tools = workspace.target().join("tools");
    let root = tools.join("packages").join(tool.name);
    if let Program::Conda { prefix, .. } = tool.program {
        if !conda::install(&root.join(prefix), &[tool.package.to_owned()])? {
            return Err(Failure::new(format!("{} comes from conda-forge; install micromamba", tool.name)));
        }
    } else {
        apt(&tools, tool.releases)?.unpack(&root, &[tool.package], tool.libraries)?;
    }
    if let Program::Renamed { file, name } = tool.program {
        let (file, renamed) = (root.join(file), root.join(file).with_file_name(name));
        fs::copy(&file, &renamed).map_err(Failure::because(format!("copy {}", file.display())))?;
    }
    let launcher = tool.launcher(workspace);
    write_launcher(&launcher, &root, tool.program)?;
    if !tool.runs_from(&launcher) {
        return Err(Failure::new(format!("it was unpacked under {} and does not run", root.display())));
    }
    println!("{}: {}", tool.name, launcher.display());
    Ok(())
}

/// Writes a launcher for the unpacked `program`. Only that launcher sees the unpacked libraries.
fn write_launcher(launcher: &Path, root: &Path, program: Program) -> Result<(), Failure> {
    write_script(launcher, &script(root, program))
}

pub(crate) fn write_script(launcher: &Path, text: &str) -> Result<(), Failure> {
    if let Some(directory) = launcher.parent() {
        create_directory(directory)?;
    }
    let attempt = format!("write {}", launcher.display());
    fs::write(launcher, text).map_err(Failure::because(&attempt))?;
    fs::set_permissions(launcher, fs::Permissions::from_mode(0o755)).map_err(Failure::because(&attempt))
}

fn script(root: &Path, program: Program) -> String {
    match program {
        Program::Binary(program) => binary(root, Path::new(program)),
        Program::Conda { prefix, file } => binary(root, &Path::new(prefix).join(file)),
        Program::Library(file) => format!("#!/bin/sh\nexec ls '{}'\n", root.join(file).display()),
        Program::Renamed { file, name } => binary(root, &Path::new(file).with_file_name(name)),
        Program::Java(archives) => {
            let root = root.display();
            let archives: Vec<String> =
                archives.iter().map(|archive| format!("{root}/usr/share/java/{archive}.jar")).collect();
            format!("#!/bin/sh\nexec java -cp '{}' \"$@\"\n", archives.join(":"))
        }
    }
}

/// The name of Debian's library directory contains the architecture.
fn binary(root: &Path, program: &Path) -> String {
    let (root, program) = (root.display(), program.display());
    format!(
        "#!/bin/sh\nfor libraries in '{root}'/usr/lib/*-linux-*; do\n  \
         LD_LIBRARY_PATH=\"$libraries${{LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}}\"\ndone\n\
         export LD_LIBRARY_PATH\nexec '{root}/{program}' \"$@\"\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_launcher_runs_its_program_with_the_unpacked_libraries_first() {
        let directory = std::env::temp_dir().join(format!("xtask-launcher-{}", std::process::id()));
        let root = directory.join("root");
        fs::create_dir_all(root.join("usr/lib/any-linux-gnu")).unwrap();
        fs::write(root.join("tool"), "#!/bin/sh\necho \"$1 $LD_LIBRARY_PATH\"\n").unwrap();
        fs::set_permissions(root.join("tool"), fs::Permissions::from_mode(0o755)).unwrap();
        let launcher = directory.join("bin/tool");
        write_launcher(&launcher, &root, Program::Binary("tool")).unwrap();

        let said = command::capture(Command::new(&launcher).arg("hello")).unwrap();
        fs::remove_dir_all(&directory).unwrap();
        let expected = format!("hello {}", root.join("usr/lib/any-linux-gnu").display());
        assert!(said.starts_with(&expected), "{said}");
    }

    #[test]
    fn a_launcher_of_java_names_the_unpacked_archives_and_leaves_the_class_to_its_caller() {
        let script = script(Path::new("/tools/zookeeper"), Program::Java(&["one", "other"]));
        let archives = "/tools/zookeeper/usr/share/java/one.jar:/tools/zookeeper/usr/share/java/other.jar";
        assert_eq!(script, format!("#!/bin/sh\nexec java -cp '{archives}' \"$@\"\n"));
    }
}
