//! The stage `kerberos`: builds, lints and tests that feature, which no other stage turns on.
//!
//! Its build needs the headers of GSSAPI and libclang, and its test needs a KDC. The stage unpacks
//! all three below `target/tools`, and exposes them only to its own commands.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::transport::Build;
use crate::workspace::Workspace;
use crate::{command, setup};

/// The test program of this stage.
pub(crate) const PROGRAM: &str = "zk_kerberos";

/// The packages of the KDC, its tools and the headers.
const KERBEROS: &[&str] = &["krb5-admin-server", "krb5-kdc", "krb5-multidev", "krb5-user", "libverto-libev1"];
const KERBEROS_LIBRARIES: &[&str] = &[
    "libcom-err",
    "libev",
    "libgss",
    "libk5",
    "libkadm5",
    "libkdb5",
    "libkeyutils",
    "libkrb5",
    "libss2",
    "libverto",
];
const PROGRAMS: &[&str] =
    &["usr/bin/kinit", "usr/sbin/kadmin.local", "usr/sbin/kdb5_util", "usr/sbin/krb5kdc"];

/// The packages that bindgen needs. Their names are versioned, so they come from a fixed release.
const CLANG: &[&str] = &["libclang-common-14-dev", "libclang1-14"];
const CLANG_LIBRARIES: &[&str] =
    &["libbsd", "libedit", "libffi", "libicu", "libllvm", "libmd", "libxml2", "libz3"];
const CLANG_RELEASES: &[&str] = &["bookworm", "bookworm-backports"];

pub(crate) fn stage(workspace: &Workspace) -> Result<Verdict, Failure> {
    setup::fetch(workspace, &["zookeeper"])?;
    let variables = set_up(workspace)?;
    let run = |subcommand: &[&str], rest: &[&str]| {
        let mut cargo = Build::Usual.cargo(workspace, subcommand)?;
        cargo.args(["--features", "hactl/kerberos", "--test", PROGRAM]).args(rest);
        command::run(cargo.envs(variables.iter().cloned()))
    };
    // Clippy also lints the libraries that these two programs link.
    run(&["clippy", "--profile", "test"], &["--bin", "hactl", "--", "-D", "warnings"])?;
    run(&["test"], &[])?;
    Ok(Verdict::Passed)
}

/// Unpacks what is missing. Returns the variables with which cargo builds the feature `kerberos`.
pub(crate) fn set_up(workspace: &Workspace) -> Result<Vec<(&'static str, String)>, Failure> {
    let kerberos = setup::unpack(workspace, "kerberos", &[], KERBEROS, KERBEROS_LIBRARIES)?;
    for program in PROGRAMS {
        setup::add_launcher(workspace, &kerberos, program)?;
    }
    let clang = setup::unpack(workspace, "libclang", CLANG_RELEASES, CLANG, CLANG_LIBRARIES)?;
    let libraries = folder_in(&kerberos.join("usr/lib"), "-linux-")?;
    // The build script of libgssapi-sys looks for `include` and `lib` in one folder.
    let prefix = kerberos.join("prefix");
    create_directory(&prefix)?;
    link(&kerberos.join("usr/include/mit-krb5"), &prefix.join("include"))?;
    link(&libraries.join("mit-krb5"), &prefix.join("lib"))?;
    let llvm = clang.join("usr/lib/llvm-14/lib");
    let builtin_headers = folder_in(&llvm.join("clang"), "14.")?.join("include");
    let mut search = vec![text(&libraries), text(&folder_in(&clang.join("usr/lib"), "-linux-")?)];
    search.extend(std::env::var("LD_LIBRARY_PATH"));
    Ok(vec![
        ("BINDGEN_EXTRA_CLANG_ARGS", format!("-isystem '{}'", builtin_headers.display())),
        ("HA_TEST_KDB_MODULES", text(&libraries.join("krb5/plugins/kdb"))),
        ("LD_LIBRARY_PATH", search.join(":")),
        ("LIBCLANG_PATH", text(&llvm)),
        ("LIBGSSAPI_IMPL", "mit".to_owned()),
        ("LIBGSSAPI_PREFIX", text(&prefix)),
    ])
}

/// The folder in `parent` whose name contains `part`. The rest is an architecture or a version.
fn folder_in(parent: &Path, part: &str) -> Result<PathBuf, Failure> {
    let entries = fs::read_dir(parent).map_err(Failure::because(format!("list {}", parent.display())))?;
    let found = entries.flatten().find(|entry| entry.file_name().to_string_lossy().contains(part));
    found
        .map(|entry| entry.path())
        .ok_or_else(|| Failure::new(format!("{} has no *{part}*", parent.display())))
}

fn link(target: &Path, name: &Path) -> Result<(), Failure> {
    // An earlier run may have left one.
    fs::remove_file(name).ok();
    symlink(target, name).map_err(Failure::because(format!("link {}", name.display())))
}

fn text(path: &Path) -> String {
    path.display().to_string()
}
