//! `soak congress`, `soak stackstorm`, `soak cloudify`: tests the shipped files on those platforms.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{broker, command, conda, executables, setup};

const FOLDER: &str = "examples/deploy/tests";
const TOOLS: [&str; 8] =
    ["etcd", "haproxy", "mariadbd", "nginx", "pg_dump-15", "postgres-15", "redis-server", "rsync"];

/// Runs the soak test `name`. `words` are the folder of its installation, which Congress does not
/// need, and then the faults to run.
pub(crate) fn soak(workspace: &Workspace, name: &str, words: &[&str]) -> Result<(), Failure> {
    let (installation, faults) = match (name, words) {
        ("congress", faults) => (install_congress(workspace)?, faults),
        (_, [folder, faults @ ..]) => {
            let found = Path::new(folder).canonicalize();
            (found.map_err(Failure::because(format!("find the installation {folder}")))?, faults)
        }
        (_, []) => return skip(name),
    };
    setup::fetch(workspace, &TOOLS)?;
    broker::unpack(workspace)?;
    if name == "cloudify" {
        let root = setup::unpack(workspace, "syncthing", &[], &["syncthing"], &[])?;
        setup::add_launcher(workspace, &root, "usr/bin/syncthing")?;
    }
    // Building these test programs also builds `hactl` and `ha-postgres`.
    let programs = [workspace.program("hactl_scenarios")?, workspace.program("postgres_failover")?];
    executables::build(workspace, &programs)?;

    let (target, path) = (workspace.target(), env::var_os("PATH").unwrap_or_default());
    let first = [target.join("debug"), target.join("tools/bin"), "/usr/local/bin".into(), "/usr/sbin".into()];
    let path = env::join_paths(first.into_iter().chain(env::split_paths(&path)));
    let mut soak = Command::new("python3");
    soak.arg("-B").arg(workspace.root().join(FOLDER).join("soak.py")).arg(name).arg(installation);
    soak.arg(target.join("soak").join(name)).args(faults).env("HA_TEST_TOOLS", target.join("tools/bin"));
    command::run(soak.env("PATH", path.map_err(Failure::because("extend the PATH"))?))
}

fn skip(name: &str) -> Result<(), Failure> {
    let reason = format!("`soak {name}` needs the folder of an installation; see {FOLDER}/README.md");
    if missing_is_a_failure() {
        return Err(Failure::new(reason));
    }
    println!("skipped: {reason}");
    Ok(())
}

fn install_congress(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let packages = ["python=3.8", "pip", "setuptools<60", "wheel"].map(String::from);
    let folder = conda::environment(workspace, "congress", &packages)?
        .ok_or_else(|| Failure::new("Congress needs Python 3.8 from conda-forge; install micromamba"))?;
    let pip = || {
        let mut pip = Command::new(folder.join("bin/pip"));
        pip.args(["install", "--quiet", "--no-build-isolation"]).current_dir(workspace.root().join(FOLDER));
        pip
    };
    command::run(pip().arg("pbr==5.4.5"))?;
    command::run(pip().args(["--requirement", "congress-requirements.txt"]))?;
    // Its other dependencies are OpenStack service clients, for drivers that do not run here.
    command::run(pip().args(["--no-deps", "openstack-congress==11.0.0"]))?;
    Ok(folder)
}
