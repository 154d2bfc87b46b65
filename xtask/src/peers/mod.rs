//! Fetches, lints and builds the libraries that `cargo xtask bench peers` compares with.
//!
//! Each gets a launcher in `target/peers/bin`. Their versions are pinned, so that a ratio changes
//! only with our code.

mod chart;
mod ours;
mod report;
mod results;

pub(crate) use report::write as write_report;

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::python::Environment;
use crate::released::{self, RELEASE};
use crate::workspace::Workspace;
use crate::{command, hatk, javascript, setup};

const SOURCES: &str = "ha-toolkit/benches/peers/libraries";

/// The stores, each with the programs of its server.
const STORES: [(&str, &[&str]); 6] = [
    ("etcd", &["etcd-3.5"]),
    ("zk", &["zookeeper"]),
    ("redis", &["redis-server"]),
    ("postgres", &["postgres-15"]),
    ("mysql", &["mariadb", "mariadbd"]),
    ("kubernetes", &["etcd-3.5", "kube-apiserver", "kubectl"]),
];
/// The parts that need the Python package.
const PYTHON_PARTS: [&str; 3] = ["tooz", "tasks", "threads"];

pub(crate) const NPM: [&str; 3] = ["bullmq@6.9.0", "graphile-worker@0.17.3", "ioredis@6.2.0"];
/// The test requirements of `hatk` pin these packages and all their dependencies.
const PYPI: [&str; 4] = ["etcd3gw", "kazoo", "redis", "tooz"];

/// This release pins the Go and Java peers. Its etcd client has the same version as the server.
const DEBIAN: &[&str] = &["trixie"];
/// The compiler, and only what the client imports: the package also has the server's sources.
const GO: &[&str] = &[
    "golang-1.24-go",
    "golang-1.24-src",
    "golang-etcd-server-dev",
    "golang-github-coreos-go-semver-dev",
    "golang-github-coreos-go-systemd-dev",
    "golang-github-gogo-protobuf-dev",
    "golang-github-golang-protobuf-1-5-dev",
    "golang-github-grpc-ecosystem-grpc-gateway-dev",
    "golang-go.uber-atomic-dev",
    "golang-go.uber-multierr-dev",
    "golang-go.uber-zap-dev",
    "golang-golang-x-net-dev",
    "golang-golang-x-sys-dev",
    "golang-golang-x-text-dev",
    "golang-google-genproto-dev",
    "golang-google-grpc-dev",
    "golang-google-protobuf-dev",
];
const JAVA: &[&str] = &[
    "libcurator-client-java",
    "libcurator-framework-java",
    "libcurator-recipes-java",
    "libguava-java",
    "libnetty-java",
    "libslf4j-java",
    "libzookeeper-java",
];
const ARCHIVES: &[&str] = &[
    "curator-client",
    "curator-framework",
    "curator-recipes",
    "guava",
    "netty-buffer",
    "netty-codec",
    "netty-common",
    "netty-handler",
    "netty-transport",
    "slf4j-api",
    "slf4j-nop",
    "zookeeper",
    "zookeeper-jute",
];

/// The folder of the launchers, the builds and the results.
pub(crate) fn folder(workspace: &Workspace) -> PathBuf {
    workspace.target().join("peers")
}

/// Prepares the servers, our side and the peers for the benchmark arguments `words`.
pub(crate) fn prepare(workspace: &Workspace, words: &[&str]) -> Result<(), Failure> {
    let (peers, stores) = (Peers::new(workspace), fetch_servers(workspace, words)?);
    let has = |store| stores.contains(&store);
    peers.ours(Version::Today, &stores, needs_hatk(words))?;
    if has("etcd") {
        peers.go()?;
    }
    if has("zk") {
        peers.java().map_err(Failure::because("build the peer in Java, which needs a JDK 17 or later"))?;
    }
    if has("etcd") || has("zk") || has("redis") {
        peers.python()?;
    }
    if has("redis") || has("postgres") {
        peers.javascript()?;
        peers.rust("others", &["rslock", "apalis"])?;
    }
    if has("kubernetes") {
        peers.rust("kubernetes", &["kube-leader-election"])?;
    }
    Ok(())
}

/// Prepares the servers, and our side from both the working tree and the last release.
pub(crate) fn prepare_release(workspace: &Workspace, words: &[&str]) -> Result<(), Failure> {
    fetch_servers(workspace, words)?;
    let peers = Peers::new(workspace);
    [Version::Today, Version::Released]
        .into_iter()
        .try_for_each(|version| peers.ours(version, &[], needs_hatk(words)))
}

/// Returns the stores that `words` select. Naming no store selects all.
fn fetch_servers(workspace: &Workspace, words: &[&str]) -> Result<Vec<&'static str>, Failure> {
    let names_none = !words.iter().any(|word| is_store(word));
    let chosen = Vec::from_iter(STORES.into_iter().filter(|(store, _)| names_none || words.contains(store)));
    chosen.iter().try_for_each(|(_, programs)| setup::fetch(workspace, programs))?;
    Ok(chosen.into_iter().map(|(store, _)| store).collect())
}

/// Naming no part selects all.
fn needs_hatk(words: &[&str]) -> bool {
    words.iter().all(|word| is_store(word)) || words.iter().any(|word| PYTHON_PARTS.contains(word))
}

fn is_store(word: &str) -> bool {
    STORES.iter().any(|(store, _)| *store == word)
}

/// Our side of a benchmark: the working tree, or the last release.
#[derive(Clone, Copy)]
enum Version {
    Today,
    Released,
}

struct Peers<'a> {
    workspace: &'a Workspace,
    sources: PathBuf,
    folder: PathBuf,
}

impl<'a> Peers<'a> {
    fn new(workspace: &'a Workspace) -> Self {
        Self { workspace, sources: workspace.root().join(SOURCES), folder: folder(workspace) }
    }

    /// Builds our side.
    fn ours(&self, version: Version, stores: &[&str], with_hatk: bool) -> Result<(), Failure> {
        let (tree, name, prefix) = match version {
            Version::Released => (released::sources(self.workspace)?, format!("ours-{RELEASE}"), "release/"),
            Version::Today => (self.workspace.root().to_owned(), "ours".to_owned(), ""),
        };
        let program = ours::build(self.workspace, &tree, &name, stores)?;
        for library in ["ours", "plain", "stream"] {
            self.add_launcher(&format!("{prefix}{library}"), &[&program, &library])?;
        }
        if !with_hatk {
            return Ok(());
        }
        let site = match version {
            Version::Released => hatk::release_of(self.workspace, &tree)?,
            Version::Today => hatk::release(self.workspace)?,
        };
        let (path, python) = (format!("PYTHONPATH={}", site.display()), self.python()?);
        let (worker, locks) =
            (self.workspace.root().join(hatk::FOLDER).join("benches/peer.py"), self.sources.join("locks.py"));
        for (library, script, mode) in
            [("hatk", &worker, "tasks"), ("threads", &worker, "threads"), ("hatk-tooz", &locks, "tooz")]
        {
            self.add_launcher(&format!("{prefix}{library}"), &[&"env", &path, &python, script, &mode])?;
        }
        Ok(())
    }

    fn go(&self) -> Result<(), Failure> {
        let root = setup::unpack(self.workspace, "go", DEBIAN, GO, &[])?;
        let tool = |name: &str| {
            let mut tool = Command::new(root.join("usr/lib/go-1.24/bin").join(name));
            tool.current_dir(&self.sources).env_remove("GOROOT").env("CGO_ENABLED", "0");
            // Debian lays its libraries out as a GOPATH.
            tool.env("GO111MODULE", "off").env("GOPATH", root.join("usr/share/gocode"));
            tool.env("GOCACHE", self.folder.join("go/cache"));
            tool
        };
        let program = self.folder.join("go/etcd");
        command::run(tool("go").args(["build", "-o"]).arg(&program).arg("etcd.go"))?;
        command::run(tool("go").args(["vet", "etcd.go"]))?;
        let changes = command::capture(tool("gofmt").args(["-d", "etcd.go"]))?;
        if !changes.is_empty() {
            return Err(Failure::new(format!("gofmt would change {SOURCES}/etcd.go:\n{changes}")));
        }
        self.add_launcher("go", &[&program])
    }

    fn java(&self) -> Result<(), Failure> {
        let root = setup::unpack(self.workspace, "curator", DEBIAN, JAVA, &[])?;
        let classes = self.folder.join("java");
        let archives = ARCHIVES.iter().map(|name| root.join(format!("usr/share/java/{name}.jar")));
        let path = std::env::join_paths(archives.chain([classes.clone()]))
            .map_err(Failure::because("write a class path"))?;
        // The `path` and `classfile` lints are off: the jars refer to others that are not needed.
        let mut javac = Command::new("javac");
        javac.args(["-Xlint:all,-path,-classfile", "-Werror", "-cp"]).arg(&path).arg("-d").arg(classes);
        command::run(javac.arg(self.sources.join("Curator.java")))?;
        self.add_launcher("curator", &[&"java", &"-cp", &path, &"Curator"])
    }

    /// Returns the interpreter that has the peers.
    fn python(&self) -> Result<PathBuf, Failure> {
        let environment = Environment::create(Path::new("python3"), self.folder.join("python"))?;
        let pins = self.workspace.root().join(hatk::FOLDER).join("tests/requirements.txt");
        command::run(environment.pip().arg("--constraint").arg(pins).args(PYPI))?;
        let python = PathBuf::from(environment.tool("python").get_program());
        self.add_launcher("partitioner", &[&python, &self.sources.join("partitioner.py")])?;
        for name in ["redis-py", "tooz"] {
            // With `-E`, no environment variable can stop Python from caching its compiled modules.
            self.add_launcher(name, &[&python, &"-E", &self.sources.join("locks.py"), &name])?;
        }
        Ok(python)
    }

    fn javascript(&self) -> Result<(), Failure> {
        // Node.js looks for packages only in the folders above a script.
        let folder = javascript::install(self.workspace, "peers", &NPM)?;
        ["bullmq", "graphile"].iter().try_for_each(|name| {
            let (file, script) = (format!("{name}.mjs"), folder.join(name).with_extension("mjs"));
            fs::copy(self.sources.join(file), &script)
                .map_err(Failure::because(format!("write {}", script.display())))?;
            self.add_launcher(name, &[&"node", &script])
        })
    }

    /// Builds the libraries `names`, which `feature` enables.
    fn rust(&self, feature: &str, names: &[&str]) -> Result<(), Failure> {
        let target = self.folder.join("rust");
        let cargo = |arguments: &[&str]| {
            let mut cargo = self.workspace.cargo(arguments);
            command::run(cargo.current_dir(self.sources.join("rust")).env("CARGO_TARGET_DIR", &target))
        };
        cargo(&["fmt", "--check"])?;
        cargo(&["build", "--release", "--locked", "--features", feature])?;
        cargo(&["clippy", "--release", "--locked", "--features", feature, "--", "-D", "warnings"])?;
        // The build with the other feature writes the same file.
        let program = target.join(feature);
        fs::copy(target.join("release/rust-peers"), &program)
            .map_err(Failure::because(format!("write {}", program.display())))?;
        names.iter().try_for_each(|name| self.add_launcher(name, &[&program, name]))
    }

    /// The launcher execs the peer, so that the benchmark can measure and kill it by process id.
    fn add_launcher(&self, name: &str, words: &[&dyn AsRef<OsStr>]) -> Result<(), Failure> {
        let words: Vec<String> = words.iter().map(|word| format!("'{}'", word.as_ref().display())).collect();
        let script = format!("#!/bin/sh\nexec {} \"$@\"\n", words.join(" "));
        setup::write_script(&self.folder.join("bin").join(name), &script)
    }
}
