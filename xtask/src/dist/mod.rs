//! `cargo xtask dist`: builds the binary packages, and tests each one.
//!
//! zig compiles the C code and links, because it can target an old glibc and another processor from
//! any Linux machine.

mod trial;

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::python::Environment;
use crate::workspace::Workspace;
use crate::{command, conda, deb, hatk, setup, wheel};

const TOOLS: [&str; 3] = ["cargo-zigbuild==0.24.1", "ziglang==0.17.1", wheel::MATURIN];
/// The features that the packages have in addition to the default ones.
pub(crate) const FEATURES: &str = "--features=etcd-client,kubernetes";
const ZIGBUILD: &str = "cargo-zigbuild";
/// The oldest glibc that the packages run on: that of Debian 10 and RHEL 8.
const GLIBC: &str = "2.28";
/// The Rust used for an architecture whose standard library is not installed on this machine.
const CONDA_RUST: &str = "1.94.0";

/// A processor architecture, with the names that the tools use for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Processor {
    rust: &'static str,
    debian: &'static str,
    conda: &'static str,
}

const PROCESSORS: [Processor; 2] = [
    Processor { rust: "x86_64", debian: "amd64", conda: "linux-64" },
    Processor { rust: "aarch64", debian: "arm64", conda: "linux-aarch64" },
];

impl Processor {
    fn target(self) -> String {
        format!("{}-unknown-linux-gnu", self.rust)
    }

    fn is_native(self) -> bool {
        self.rust == std::env::consts::ARCH
    }
}

/// The packages for one processor.
#[derive(Debug)]
struct Packages {
    wheel: PathBuf,
    archive: PathBuf,
    deb: PathBuf,
}

/// The folder that holds the packages and nothing else.
pub(crate) fn folder(workspace: &Workspace) -> PathBuf {
    workspace.target().join("dist/packages")
}

/// Builds for the processors in `names`, or for all. Returns this machine's `hactl`.
pub(crate) fn run(workspace: &Workspace, names: &[&str]) -> Result<PathBuf, Failure> {
    let processors = choose(names)?;
    let builder = Builder::new(workspace)?;
    // Only a native binary can generate the manual pages and the completions.
    let native = builder.hactl(choose(&[std::env::consts::ARCH])?[0])?;
    for processor in processors {
        let packages = builder.packages(processor, &native)?;
        trial::binary_packages(workspace, processor, &packages)?;
    }
    trial::source_package(workspace, &builder.source_package()?)?;
    let mut sums = Command::new("sh");
    command::run(
        sums.args(["-ec", "sha256sum -- * | tee ../SHA256SUMS; mv ../SHA256SUMS ."])
            .current_dir(folder(workspace)),
    )?;
    println!("\nbuilt and tried the packages in {}", folder(workspace).display());
    Ok(native)
}

fn choose(names: &[&str]) -> Result<Vec<Processor>, Failure> {
    let find = |name: &&str| {
        let found = PROCESSORS.into_iter().find(|it| it.rust == *name || it.debian == *name);
        found.ok_or_else(|| Failure::new(format!("unknown processor `{name}`; use x86_64 or aarch64")))
    };
    if names.is_empty() { Ok(PROCESSORS.into()) } else { names.iter().map(find).collect() }
}

struct Builder<'a> {
    workspace: &'a Workspace,
    tools: Environment,
    version: String,
    out: PathBuf,
}

impl<'a> Builder<'a> {
    fn new(workspace: &'a Workspace) -> Result<Self, Failure> {
        let tools = Environment::create(Path::new("python3"), workspace.target().join("tools/dist"))?;
        command::run(tools.pip().args(TOOLS))?;
        let out = folder(workspace);
        deb::remove(&out)?;
        create_directory(&out)?;
        Ok(Self { workspace, tools, version: workspace.setting("version")?, out })
    }

    /// Returns a command for the tool, set up with zig and a Rust that can build for `processor`.
    fn tool(&self, name: &str, processor: Processor) -> Result<Command, Failure> {
        let mut tool = self.tools.tool(name);
        let mut path = vec![Path::new(tool.get_program()).with_file_name("")];
        let libraries = command::capture(Command::new("rustc").args([
            "--print=target-libdir",
            "--target",
            &processor.target(),
        ]))?;
        if !Path::new(libraries.trim()).exists() {
            let packages =
                [format!("rust={CONDA_RUST}"), format!("rust-std-{}={CONDA_RUST}", processor.target())];
            let rust = conda::environment(self.workspace, &format!("rust-{}", processor.rust), &packages)?;
            let advice = format!("run `rustup target add {}`, or install micromamba", processor.target());
            let bin = rust.ok_or_else(|| Failure::new(advice))?.join("bin");
            tool.env("CARGO", bin.join("cargo")).env("RUSTC", bin.join("rustc"));
            path.push(bin);
        }
        path.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
        let path: OsString = std::env::join_paths(path).map_err(Failure::because("set PATH"))?;
        tool.current_dir(self.workspace.root())
            .env("PATH", path)
            .env("PROTOC", setup::protoc(self.workspace)?)
            .env("CARGO_PROFILE_RELEASE_STRIP", "symbols");
        // In a shared folder, each tool would invalidate the other's build.
        tool.env("CARGO_TARGET_DIR", self.build_folder(processor).join(name));
        Ok(tool)
    }

    fn build_folder(&self, processor: Processor) -> PathBuf {
        self.workspace.target().join("dist").join(processor.rust)
    }

    fn hactl(&self, processor: Processor) -> Result<PathBuf, Failure> {
        let mut build = self.tool(ZIGBUILD, processor)?;
        build.args(["zigbuild", "--locked", "--release", "--package", "hactl", FEATURES, "--target"]);
        command::run(build.arg(format!("{}.{GLIBC}", processor.target())))?;
        Ok(self.build_folder(processor).join(ZIGBUILD).join(processor.target()).join("release/hactl"))
    }

    fn packages(&self, processor: Processor, native: &Path) -> Result<Packages, Failure> {
        let (program, scratch) = (self.hactl(processor)?, self.build_folder(processor).join("deb"));
        let contents = deb::Contents { program: &program, native, architecture: processor.debian };
        let built = deb::pack(self.workspace, &contents, 1, &scratch)?;
        let deb = self.out.join(built.file_name().unwrap_or_default());
        fs::rename(&built, &deb).map_err(Failure::because(format!("move {}", built.display())))?;
        let archive = self.archive(processor, &scratch.join("tree/usr"))?;

        let policy = format!("manylinux_{}", GLIBC.replace('.', "_"));
        let mut maturin = self.tool("maturin", processor)?;
        maturin.current_dir(self.workspace.root().join(hatk::FOLDER));
        maturin.args([
            "build",
            "--release",
            FEATURES,
            "--zig",
            "--compatibility",
            &policy,
            "--target",
            &processor.target(),
        ]);
        command::run(maturin.arg("--out").arg(&self.out))?;
        Ok(Packages { wheel: self.find("hatk-", &format!("{policy}_{}.whl", processor.rust))?, archive, deb })
    }

    /// Packs the files of the Debian package, for `/usr/local`.
    fn archive(&self, processor: Processor, files: &Path) -> Result<PathBuf, Failure> {
        let mut units = Command::new("cp");
        units.args(deb::UNITS).arg(files.join("lib/systemd/system"));
        command::run(units.current_dir(self.workspace.root().join("hactl/systemd")))?;
        let name = format!("hactl-{}-{}-linux", self.version, processor.rust);
        let (archive, mut tar) = (self.out.join(format!("{name}.tar.gz")), Command::new("tar"));
        tar.args(["--create", "--gzip", "--owner=0", "--group=0", "--sort=name", "--mode=u=rwX,go=rX"]);
        tar.arg(format!("--transform=s|^|{name}/|")).arg("--file").arg(&archive);
        command::run(tar.current_dir(files).args(["bin", "lib", "share"]))?;
        Ok(archive)
    }

    fn source_package(&self) -> Result<PathBuf, Failure> {
        let mut maturin = self.tools.tool("maturin");
        maturin.current_dir(self.workspace.root().join(hatk::FOLDER));
        command::run(maturin.args(["sdist", "--out"]).arg(&self.out))?;
        self.find("hatk-", ".tar.gz")
    }

    /// Finds a file that maturin built. Its name has the version in Python's format.
    fn find(&self, start: &str, end: &str) -> Result<PathBuf, Failure> {
        let mut names = fs::read_dir(&self.out)
            .into_iter()
            .flatten()
            .flatten()
            .filter_map(|it| it.file_name().into_string().ok());
        let found = names.find(|name| name.starts_with(start) && name.ends_with(end));
        Ok(self.out.join(found.ok_or_else(|| Failure::new(format!("maturin has built no {start}…{end}")))?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_processor_has_the_name_of_rust_or_of_debian() {
        assert_eq!(choose(&["arm64"]).unwrap(), choose(&["aarch64"]).unwrap());
        assert_eq!(choose(&[]).unwrap(), PROCESSORS);
        assert!(choose(&["riscv64"]).unwrap_err().to_string().contains("riscv64"));
    }
}
