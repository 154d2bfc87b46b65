//! Fetches, lints and builds the libraries that `cargo xtask bench peers` compares with.
//!
//! Each gets a launcher in `target/peers/bin`. Their versions are pinned, so that a ratio changes
//! only with our code.

mod chart;
mod report;
mod results;

pub(crate) use report::write as write_report;

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::python::Environment;
use crate::workspace::Workspace;
use crate::{command, hatk, javascript, setup};

const SOURCES: &str = "ha-toolkit/benches/peers/libraries";

const STORES: [&str; 5] = ["etcd", "zk", "redis", "postgres", "kubernetes"];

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
fn folder(workspace: &Workspace) -> PathBuf {
    workspace.target().join("peers")
}

/// Prepares the servers and the peers for the benchmark arguments `words`. Returns the folder for
/// `HA_BENCH_PEERS`.
pub(crate) fn prepare(workspace: &Workspace, words: &[&str]) -> Result<PathBuf, Failure> {
    let peers = Peers { workspace, sources: workspace.root().join(SOURCES), folder: folder(workspace) };
    if words == ["redis", "polls"] {
        setup::fetch(workspace, &["redis-server"])?;
        peers.javascript()?;
        return Ok(peers.folder);
    }
    if words == ["zk", "rollout"] {
        setup::fetch(workspace, &["zookeeper"])?;
        peers.python()?;
        return Ok(peers.folder);
    }
    if has_kubernetes(words) {
        setup::fetch(workspace, &["etcd-3.5", "kube-apiserver", "kubectl"])?;
        peers.rust("kubernetes", &["kube-leader-election"])?;
    }
    let stores: Vec<&str> = STORES.into_iter().filter(|store| words.contains(store)).collect();
    if stores == ["kubernetes"] {
        return Ok(peers.folder);
    }
    setup::fetch(workspace, &["postgres-15"])?;
    if stores != ["postgres"] {
        setup::fetch(workspace, &["etcd-3.5", "redis-server", "zookeeper"])?;
        peers.go()?;
        peers.java().map_err(Failure::because("build the peer in Java, which needs a JDK 17 or later"))?;
        peers.python()?;
    }
    peers.javascript()?;
    peers.hatk()?;
    peers.rust("others", &["rslock", "apalis"])?;
    Ok(peers.folder)
}

/// Whether the arguments `words` select Kubernetes. Naming no store selects all stores.
pub(crate) fn has_kubernetes(words: &[&str]) -> bool {
    words.contains(&"kubernetes") || !STORES.iter().any(|store| words.contains(store))
}

struct Peers<'a> {
    workspace: &'a Workspace,
    sources: PathBuf,
    folder: PathBuf,
}

impl Peers<'_> {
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

    fn python(&self) -> Result<(), Failure> {
        let environment = Environment::create(Path::new("python3"), self.folder.join("python"))?;
        let pins = self.workspace.root().join(hatk::FOLDER).join("tests/requirements.txt");
        command::run(environment.pip().arg("--constraint").arg(pins).args(PYPI))?;
        let (python, script) = (environment.tool("python"), self.sources.join("locks.py"));
        self.add_launcher("partitioner", &[&python.get_program(), &self.sources.join("partitioner.py")])?;
        // With `-E`, no environment variable can stop Python from caching its compiled modules.
        ["redis-py", "tooz"]
            .iter()
            .try_for_each(|name| self.add_launcher(name, &[&python.get_program(), &"-E", &script, name]))
    }

    fn hatk(&self) -> Result<(), Failure> {
        let path = format!("PYTHONPATH={}", hatk::release(self.workspace)?.display());
        let script = self.workspace.root().join(hatk::FOLDER).join("benches/peer.py");
        [("hatk", "tasks"), ("threads", "threads")]
            .iter()
            .try_for_each(|(name, mode)| self.add_launcher(name, &[&"env", &path, &"python3", &script, mode]))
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
