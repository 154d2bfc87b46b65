//! Builds the Debian package of `hactl`, and tests it under a real systemd.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::apt::{self, Apt, create_directory};
use crate::failure::Failure;
use crate::workspace::Workspace;
use crate::{command, manual, setup};

/// The name prefixes of the libraries in glibc and libgcc.
const LIBRARIES: [&str; 7] =
    ["ld-linux", "libc.so", "libdl.so", "libgcc_s.so", "libm.so", "libpthread.so", "librt.so"];

/// The systemd units in `hactl/systemd`.
pub(crate) const UNITS: [&str; 3] = ["hactl.service", "hactl@.service", "hactl-crashes.service"];

const DOCS: &str = "usr/share/doc/hactl";

/// The files and folders of the repository that go into the package, with their paths below [`DOCS`].
const FILES: [(&str, &str); 9] = [
    ("CHANGELOG.md", "CHANGELOG.md"),
    ("hactl/README.md", "README.md"),
    ("hactl/debian/hactl.toml", "examples/hactl.toml"),
    ("examples/deploy/stackstorm", "examples/stackstorm"),
    ("examples/deploy/congress", "examples/congress"),
    ("examples/deploy/cloudify", "examples/cloudify"),
    ("examples/deploy/rabbitmq", "examples/rabbitmq"),
    ("LICENSE-MIT", "LICENSE-MIT"),
    ("hactl/debian/copyright", "copyright"),
];

const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "usr/share/bash-completion/completions/hactl"),
    ("fish", "usr/share/fish/vendor_completions.d/hactl.fish"),
    ("zsh", "usr/share/zsh/vendor-completions/_hactl"),
];

/// Builds the package, and prints its path.
pub(crate) fn run(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    let package = pack_native(workspace, &binary(workspace, arguments)?, 1, &workspace.target().join("deb"))?;
    println!("\nbuilt {}", package.display());
    Ok(())
}

/// Installs, upgrades and removes the package in a new Debian, while its units run.
pub(crate) fn soak(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    if !command::succeeds(Command::new("unshare").args(["--mount", "--cgroup", "true"])) {
        return Err(Failure::new("the soak of the package needs root, with the right to make namespaces"));
    }
    let binary = binary(workspace, arguments)?;
    // A separate folder keeps these test packages from being mistaken for the release package.
    let folder = workspace.target().join("deb/soak");
    let packages =
        [pack_native(workspace, &binary, 1, &folder)?, pack_native(workspace, &binary, 2, &folder)?];
    let mut soak = Command::new("sh");
    soak.arg(workspace.root().join("xtask/deb/soak.sh")).arg(debian(workspace)?).args(packages);
    setup::fetch(workspace, &["etcd"])?;
    soak.arg(workspace.target().join("tools/packages/etcd/usr/bin/etcd"));
    command::run(&mut soak)
}

/// The binary that `arguments` select: by default a release build.
fn binary(workspace: &Workspace, arguments: &[&str]) -> Result<PathBuf, Failure> {
    let profile = match arguments {
        [] => "release",
        ["--profile", profile] => profile,
        ["--binary", file] => {
            return fs::canonicalize(file).map_err(Failure::because(format!("find {file}")));
        }
        _ => return Err(Failure::new("give nothing for a release build, --profile NAME, or --binary FILE")),
    };
    let mut build = workspace.cargo(["build", "--locked", "--package", "hactl", "--profile", profile]);
    let messages = command::capture(build.arg("--message-format=json-render-diagnostics"))?;
    let executable = |line| Some(serde_json::from_str::<Value>(line).ok()?["executable"].as_str()?.into());
    messages.lines().rev().find_map(executable).ok_or_else(|| Failure::new("cargo has built no hactl"))
}

fn pack_native(
    workspace: &Workspace,
    program: &Path,
    revision: u32,
    folder: &Path,
) -> Result<PathBuf, Failure> {
    let architecture = command::capture(Command::new("dpkg").arg("--print-architecture"))?;
    pack(
        workspace,
        &Contents { program, native: program, architecture: architecture.trim() },
        revision,
        folder,
    )
}

/// The binary to package.
#[derive(Debug)]
pub(crate) struct Contents<'a> {
    pub(crate) program: &'a Path,
    /// The same program, built for this machine.
    pub(crate) native: &'a Path,
    /// Debian's name for the architecture of `program`.
    pub(crate) architecture: &'a str,
}

/// Builds the package in `folder`, and leaves its files in `folder/tree`.
pub(crate) fn pack(
    workspace: &Workspace,
    contents: &Contents<'_>,
    revision: u32,
    folder: &Path,
) -> Result<PathBuf, Failure> {
    let (source, architecture) = (workspace.root().join("hactl/debian"), contents.architecture);
    let version = command::capture(Command::new(contents.native).arg("--version"))?;
    let version = debian_version(&version, revision);
    let headers =
        command::capture(Command::new("objdump").env("LC_ALL", "C").arg("-p").arg(contents.program))?;
    let depends = dependencies(&headers)?;

    let tree = folder.join("tree");
    remove(&tree)?;
    fill(workspace, contents, &tree)?;
    let size = command::capture(Command::new("du").args(["-sk", "--apparent-size"]).arg(&tree))?;
    let maintainer = std::env::var("DEB_MAINTAINER").unwrap_or_else(|_| "hactl <hactl@localhost>".into());
    let fields = [
        ("@VERSION@", version.as_str()),
        ("@ARCHITECTURE@", architecture),
        ("@MAINTAINER@", &maintainer),
        ("@SIZE@", size.split_whitespace().next().unwrap_or_default()),
        ("@DEPENDS@", &depends),
    ];
    let control = fields.iter().fold(read(&source.join("control"))?, |text, it| text.replace(it.0, it.1));
    write(&tree.join("DEBIAN/control"), &control)?;
    let mut sums = Command::new("find");
    sums.current_dir(&tree).args(["usr", "-type", "f", "-exec", "md5sum", "{}", "+"]);
    write(&tree.join("DEBIAN/md5sums"), &command::capture(&mut sums)?)?;
    // The modes must not depend on the umask.
    command::run(Command::new("chmod").args(["-R", "u=rwX,go=rX,a-s"]).arg(&tree))?;
    let mut install = Command::new("install");
    install.args(["postinst", "prerm", "postrm"].map(|script| source.join(script))).arg(tree.join("DEBIAN"));
    command::run(&mut install)?;

    let package = folder.join(format!("hactl_{version}_{architecture}.deb"));
    // Every version of dpkg supports gzip.
    command::run(
        Command::new("dpkg-deb").args(["--root-owner-group", "-Zgzip", "--build"]).args([&tree, &package]),
    )?;
    Ok(package)
}

/// Writes the files that the package installs.
fn fill(workspace: &Workspace, contents: &Contents<'_>, tree: &Path) -> Result<(), Failure> {
    let (binary, mut install) = (contents.native, Command::new("install"));
    for folder in ["etc/hactl", "usr/bin", "usr/share/doc/hactl/examples"] {
        create_directory(&tree.join(folder))?;
    }
    // `strip` supports only this machine's architecture.
    install.args((contents.program == binary).then_some("--strip"));
    command::run(install.arg(contents.program).arg(tree.join("usr/bin/hactl")))?;
    copy_docs(workspace, &tree.join(DOCS))?;
    for unit in UNITS {
        let text = read(&workspace.root().join("hactl/systemd").join(unit))?;
        write(
            &tree.join("usr/lib/systemd/system").join(unit),
            &text.replace("/usr/local/bin/", "/usr/bin/"),
        )?;
    }
    for (shell, file) in COMPLETIONS {
        write(&tree.join(file), &command::capture(Command::new(binary).args(["completions", shell]))?)?;
    }
    let pages = tree.join("usr/share/man/man1");
    command::run(Command::new(binary).arg("man").arg(&pages))?;
    command::run(Command::new("gzip").args(["-9", "--no-name", "--recursive"]).arg(pages))
}

/// Copies the manual, the examples and the other documents, with links that work in `folder`.
fn copy_docs(workspace: &Workspace, folder: &Path) -> Result<(), Failure> {
    manual::copy_pages(workspace, &folder.join("docs"))?;
    for (from, to) in FILES {
        command::run(Command::new("cp").arg("-R").arg(workspace.root().join(from)).arg(folder.join(to)))?;
    }
    let repository = workspace.setting("repository")?;
    let files = workspace.files()?;
    let paths = files.iter().filter_map(|file| file.to_str());
    for page in paths.filter(|path| path.ends_with(".md") && manual::path_in_manual(path).is_none()) {
        let Some(copy) = packaged(page) else { continue };
        let text = read(&workspace.root().join(page))?;
        write(&folder.join(copy), &manual::relink(page, &text, &repository, packaged))?;
    }
    Ok(())
}

/// Where the package has a `path` of the repository, below [`DOCS`].
fn packaged(path: &str) -> Option<String> {
    if manual::path_in_manual(path).is_some() {
        return Some(path.to_owned());
    }
    let (from, to) = FILES.iter().find(|(from, _)| Path::new(path).starts_with(from))?;
    Some(path.replacen(from, to, 1))
}

/// Derives the version from `hactl --version`. With `~`, a pre-release sorts before its release.
fn debian_version(said: &str, revision: u32) -> String {
    format!("{}-{revision}", said.split_whitespace().last().unwrap_or_default().replace('-', "~"))
}

/// The field `Depends`, from the output of `objdump -p`. It allows only glibc and libgcc.
fn dependencies(headers: &str) -> Result<String, Failure> {
    let mut needed = headers.lines().filter_map(|line| line.trim().strip_prefix("NEEDED")).map(str::trim);
    if let Some(library) = needed.find(|it| !LIBRARIES.iter().any(|known| it.starts_with(known))) {
        return Err(Failure::new(format!(
            "this hactl needs {library}, and the package may need only glibc and libgcc; \
             build it with the default features"
        )));
    }
    let version = |word: &str| -> Option<Vec<u32>> {
        word.strip_prefix("GLIBC_")?.split('.').map(|number| number.parse().ok()).collect()
    };
    let newest = headers.split_whitespace().filter_map(version).max().unwrap_or_else(|| vec![2]);
    let newest: Vec<String> = newest.iter().map(u32::to_string).collect();
    Ok(format!("libc6 (>= {}), libgcc-s1", newest.join(".")))
}

/// A minimal Debian with systemd, in the same release as this machine. It is created only once.
fn debian(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let (folder, (repository, release)) = (workspace.target().join("deb"), apt::debian_of_the_machine()?);
    let (root, unfinished) = (folder.join(format!("root-{release}")), folder.join("root-unfinished"));
    if root.exists() {
        return Ok(root);
    }
    let tool = folder.join("debootstrap");
    Apt::with_own_lists(&workspace.target().join("tools"))?.unpack(&tool, &["debootstrap"], &[])?;
    remove(&unfinished)?;
    // The namespace ensures that a failed attempt leaves no mounts behind.
    let mut debootstrap = Command::new("unshare");
    debootstrap.env("DEBOOTSTRAP_DIR", tool.join("usr/share/debootstrap"));
    debootstrap.arg("--mount").arg(tool.join("usr/sbin/debootstrap"));
    debootstrap.args(["--variant=minbase", "--include=systemd", &release]).arg(&unfinished).arg(repository);
    command::run(&mut debootstrap)?;
    fs::rename(&unfinished, &root).map_err(Failure::because(format!("create {}", root.display())))?;
    Ok(root)
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::because(format!("read {}", path.display())))
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    path.parent().map_or(Ok(()), create_directory)?;
    fs::write(path, text).map_err(Failure::because(format!("write {}", path.display())))
}

pub(crate) fn remove(folder: &Path) -> Result<(), Failure> {
    if !folder.exists() {
        return Ok(());
    }
    fs::remove_dir_all(folder).map_err(Failure::because(format!("remove {}", folder.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_package_needs_the_newest_glibc_that_the_program_names() {
        let headers =
            "  NEEDED  libc.so.6\n  0x0 0x00 07 GLIBC_2.34\n  GLIBC_2.4\n  GLIBC_2.2.5\n  GLIBC_PRIVATE\n";
        assert_eq!(dependencies(headers).unwrap(), "libc6 (>= 2.34), libgcc-s1");
    }

    #[test]
    fn a_packaged_page_links_only_to_files_of_the_package() {
        let text = "[a](../rabbitmq#b), [c](../../../docs/install.md#d) and [e](../../ha-postgres)";
        assert_eq!(
            manual::relink("examples/deploy/cloudify/README.md", text, "", packaged),
            "[a](../rabbitmq#b), [c](../../docs/install.md#d) and e (`examples/ha-postgres`)"
        );
    }

    #[test]
    fn a_further_library_is_refused() {
        assert!(dependencies("  NEEDED  libcrypto.so.3\n").unwrap_err().to_string().contains("libcrypto"));
    }

    #[test]
    fn a_pre_release_sorts_before_its_release() {
        assert_eq!(debian_version("hactl 1.0.0-rc.1\n", 2), "1.0.0~rc.1-2");
    }
}
