//! Checks the dependency trees: the core has no client library, the toolkit has one TLS provider, a
//! default build needs no extra tool, the README's first command builds no backend, SQLite has the
//! WAL fix, and every licence is permissive.

use std::collections::BTreeSet;
use std::fs;

use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, licences, projects};

/// Only backends may depend on these. The core must work without them.
const CLIENT_LIBRARIES: &[&str] = &[
    "etcd-client",
    "kube",
    "mysql_async",
    "prost",
    "redis",
    "rusqlite",
    "tokio-postgres",
    "tonic",
    "zookeeper-client",
];

/// Their build scripts need `protoc`, or the headers of Kerberos.
const NEED_TOOLS: &[&str] = &["libgssapi-sys", "prost-build"];

/// The features that have checks of their own.
const TRANSPORT_FEATURES: &[&str] =
    &["etcd-client", "kerberos", "kubernetes", "kubernetes-standalone", "standalone", "zookeeper-client"];

/// With both in one binary rustls cannot choose, and panics when the first configuration is built.
const TLS_PROVIDERS: &[&str] = &["aws-lc-rs", "ring"];

/// The `libsqlite3-sys` minor version that bundles SQLite 3.51.3, the first without the WAL-reset
/// bug.
const FIXED_SQLITE: u32 = 37;

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    // Check all targets, to include dependencies that only one platform pulls in.
    let core = tree(workspace, &["--package", "ha-core", "--edges", "normal", "--target", "all"])?;
    let core = packages(&core);
    no_client_library(&core)?;

    licences::check(&tree(workspace, &["--workspace", "--format", licences::FORMAT])?)?;

    // `hactl` has every backend and transport. Only the feature `tls-ring` adds a second provider.
    let everything = tree(workspace, &["--package", "hactl", "--edges", "no-dev"])?;
    let everything = packages(&everything);
    one_tls_provider(&everything)?;
    one_build(workspace)?;
    first_command_is_small(workspace)?;
    let lock = fs::read_to_string(workspace.root().join("Cargo.lock"));
    fixed_sqlite(&lock.map_err(Failure::because("read Cargo.lock"))?)?;
    println!("ha-core: {} packages, no client library; hactl: {} packages", core.len(), everything.len());
    Ok(Verdict::Passed)
}

/// The lock file decides the SQLite of `hactl` and the wheel. Even a dev-dependency can lower it.
fn fixed_sqlite(lock: &str) -> Result<(), Failure> {
    let version = projects::locked_versions(lock, "libsqlite3-sys").concat();
    let minor = version.strip_prefix("0.").and_then(|rest| rest.split('.').next()?.parse::<u32>().ok());
    if minor.is_some_and(|minor| minor >= FIXED_SQLITE) {
        return Ok(());
    }
    Err(Failure::new(format!(
        "Cargo.lock has libsqlite3-sys {version}, and needs 0.{FIXED_SQLITE} or later; the default features of sqlx 0.8 hold it back"
    )))
}

/// Checks that plain `cargo test` has all features and needs no extra tool.
fn one_build(workspace: &Workspace) -> Result<(), Failure> {
    let format = ["--workspace", "--format", "{p} {f}"];
    let plain = command::capture(workspace.cargo(["tree", "--locked", "--prefix", "none"]).args(format))?;
    no_further_tool(&packages(&plain))?;
    if packages(&command::capture(&mut workspace.cargo_on_all(&["tree", "--prefix", "none"]))?)
        .contains("kube")
    {
        return Err(Failure::new("plain `cargo test` builds `kube`; `cargo tree -i kube` shows why"));
    }
    match features_of_members(&tree(workspace, &format)?).difference(&features_of_members(&plain)).next() {
        None => Ok(()),
        Some((member, feature)) => Err(Failure::new(format!(
            "plain `cargo test` lacks the feature `{feature}` of {member}; turn it on by a dev-dependency of ha-examples"
        ))),
    }
}

/// Checks that the README's first command builds no client library and no TLS provider.
fn first_command_is_small(workspace: &Workspace) -> Result<(), Failure> {
    let readme = fs::read_to_string(workspace.root().join("README.md"));
    let readme = readme.map_err(Failure::because("read README.md"))?;
    let mut cargo = workspace.cargo_on_all(&["tree", "--prefix", "none"]);
    if let Some(package) = package_of_first_command(&readme) {
        cargo.args(["--package", package]);
    }
    let tree = command::capture(&mut cargo)?;
    let built = packages(&tree);
    match CLIENT_LIBRARIES.iter().chain(TLS_PROVIDERS).find(|name| built.contains(*name)) {
        None => Ok(()),
        Some(name) => Err(Failure::new(format!(
            "the README's first command builds `{name}`; choose a package without it by `-p`"
        ))),
    }
}

fn package_of_first_command(readme: &str) -> Option<&str> {
    let command = readme.lines().find(|line| line.starts_with("cargo "))?;
    command.split_whitespace().skip_while(|word| *word != "-p").nth(1)
}

/// The members and their features, in lines like `ha-core v0.1.0 (/path) cron,tls`.
fn features_of_members(tree: &str) -> BTreeSet<(&str, &str)> {
    let members = tree.lines().filter(|line| line.contains(" (/")).filter_map(|line| {
        Some((line.split_once(' ')?.0, line.trim_end_matches(" (*)").rsplit_once(") ")?.1))
    });
    let features =
        members.flat_map(|(name, features)| features.split(',').map(move |feature| (name, feature)));
    features.filter(|(_, feature)| !feature.is_empty() && !TRANSPORT_FEATURES.contains(feature)).collect()
}

fn no_further_tool(plain: &BTreeSet<&str>) -> Result<(), Failure> {
    match NEED_TOOLS.iter().find(|name| plain.contains(*name)) {
        None => Ok(()),
        Some(name) => Err(Failure::new(format!(
            "a default build has `{name}`, which needs protoc or Kerberos (`cargo tree -i {name}` shows why)"
        ))),
    }
}

fn tree(workspace: &Workspace, what: &[&str]) -> Result<String, Failure> {
    let mut cargo = workspace.cargo(["tree", "--locked", "--all-features", "--prefix", "none"]);
    command::capture(cargo.args(what))
}

/// The names in the output of `cargo tree --prefix none`: the first word of each line.
fn packages(tree: &str) -> BTreeSet<&str> {
    tree.lines()
        .filter_map(|line| line.split_whitespace().next())
        .filter(|word| !word.starts_with('['))
        .collect()
}

fn no_client_library(core: &BTreeSet<&str>) -> Result<(), Failure> {
    if !core.contains("ha-core") {
        return Err(Failure::new("the dependency tree of ha-core does not contain ha-core; was it renamed?"));
    }
    match CLIENT_LIBRARIES.iter().find(|library| core.contains(*library)) {
        None => Ok(()),
        Some(library) => Err(Failure::new(format!(
            "ha-core depends on the client library `{library}` (`cargo tree -p ha-core -i {library}` shows how); it belongs in a backend"
        ))),
    }
}

fn one_tls_provider(workspace: &BTreeSet<&str>) -> Result<(), Failure> {
    let found: Vec<&str> = TLS_PROVIDERS.iter().copied().filter(|name| workspace.contains(name)).collect();
    if found.len() <= 1 {
        return Ok(());
    }
    Err(Failure::new(format!(
        "the workspace pulls in {} TLS providers ({}), which panics at run time; `cargo tree -i <name>` shows who asks for each",
        found.len(),
        found.join(", ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_core_without_clients_passes() {
        let tree = "ha-core v0.1.0 (/x/ha-core)\nasync-trait v0.1.92 (proc-macro)\nredis-protocol v6.0.0\n";
        assert!(no_client_library(&packages(tree)).is_ok());
    }

    #[test]
    fn a_client_library_in_the_core_is_found_however_deep_it_lies() {
        let tree = "ha-core v0.1.0 (/x/ha-core)\nglue v1.0.0\nrusqlite v0.39.0 (*)\n";
        let failure = no_client_library(&packages(tree)).unwrap_err().to_string();
        assert!(failure.contains("`rusqlite`"), "{failure}");
    }

    #[test]
    fn a_tree_of_something_else_does_not_pass_for_the_core() {
        assert!(no_client_library(&packages("other v0.1.0\n")).is_err());
    }

    #[test]
    fn a_default_build_that_needs_protoc_is_found() {
        assert!(no_further_tool(&packages("prost v0.14.4\n")).is_ok());
        assert!(no_further_tool(&packages("prost v0.14.4\nprost-build v0.14.4\n")).is_err());
    }

    #[test]
    fn the_features_of_members_are_read_without_those_of_transports() {
        let tree = "hactl v0.1.0 (/x/hactl) etcd,etcd-client (*)\nxtask v0.1.0 (/x/xtask) \nlog v0.4.0 std\n";
        assert_eq!(features_of_members(tree), [("hactl", "etcd")].into());
    }

    #[test]
    fn only_the_first_command_of_the_readme_names_the_package() {
        assert_eq!(package_of_first_command("```sh\ncargo run -p a --example b\ncargo run -p c"), Some("a"));
        assert_eq!(package_of_first_command("```sh\ncargo run --example b\ncargo run -p c"), None);
    }

    #[test]
    fn a_lock_file_with_an_old_sqlite_is_found() {
        let lock = |version| format!("name = \"libsqlite3-sys\"\nversion = \"{version}\"\n");
        assert!(fixed_sqlite(&lock("0.37.0")).is_ok() && fixed_sqlite(&lock("0.36.0")).is_err());
    }

    #[test]
    fn one_tls_provider_passes_and_two_do_not() {
        assert!(one_tls_provider(&packages("rustls v0.23.0\naws-lc-rs v1.14.0\naws-lc-sys v0.31.0")).is_ok());
        assert!(one_tls_provider(&packages("ring v0.17.14\naws-lc-rs v1.14.0")).is_err());
    }
}
