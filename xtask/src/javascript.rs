//! Installs npm packages under the target directory. Lints and type-checks all JavaScript.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, console, peers};

/// Pinned, so that a new lint rule cannot fail an unchanged commit.
const TOOLS: [&str; 3] = ["oxlint@1.99.0", "typescript@7.1.2", "@types/node@20.19.43"];

const LINTS: &str = "--deny correctness --deny suspicious --deny-warnings";
const TYPES: &str = "--noEmit --allowJs --checkJs --strict --skipLibCheck --module nodenext --types node";

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    let folder = install(workspace, "lints", &[&TOOLS[..], &peers::NPM, &[console::PLAYWRIGHT]].concat())?;
    let mut files = workspace.files()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "mjs"));
    let tool = |name: &str| Command::new(folder.join("node_modules/.bin").join(name));
    command::run(tool("oxlint").current_dir(workspace.root()).args(LINTS.split(' ')).args(&files))?;
    // Copy the files, because the compiler looks for packages only in their parent folders.
    for file in &files {
        let copy = folder.join(file);
        create_directory(copy.parent().unwrap_or(&folder))?;
        fs::copy(workspace.root().join(file), copy)
            .map_err(Failure::because(format!("copy {}", file.display())))?;
    }
    command::run(tool("tsc").current_dir(&folder).args(TYPES.split(' ')).args(&files))?;
    Ok(Verdict::Passed)
}

/// Installs `packages` into a folder of this `name`, unless that was done. Returns the folder.
pub(crate) fn install(workspace: &Workspace, name: &str, packages: &[&str]) -> Result<PathBuf, Failure> {
    let folder = workspace.target().join("tools/npm").join(name);
    let (done, wanted) = (folder.join("installed"), packages.join(" "));
    if !fs::read_to_string(&done).is_ok_and(|installed| installed == wanted) {
        create_directory(&folder)?;
        let mut npm = Command::new("npm");
        npm.args(["install", "--ignore-scripts", "--no-audit", "--no-fund", "--save-exact", "--prefix", "."]);
        command::run(npm.args(packages).current_dir(&folder))
            .map_err(Failure::because("install packages with the npm of Node.js 20.19 or later"))?;
        fs::write(&done, wanted).map_err(Failure::because(format!("write {}", done.display())))?;
    }
    Ok(folder)
}
