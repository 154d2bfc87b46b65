//! Builds test programs, and starts them without cargo.
//!
//! A program that runs without cargo holds no lock on the target directory, so lints can compile
//! meanwhile.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use serde_json::Value;

use crate::command;
use crate::failure::Failure;
use crate::packages::{Kind, Program};
use crate::transport::{Build, Transport};
use crate::workspace::Workspace;

/// The executables that this process has built, keyed by build and crate root.
static BUILT: Mutex<BTreeMap<(Build, PathBuf), PathBuf>> = Mutex::new(BTreeMap::new());

/// The build whose products this process has put into `target/debug` last.
static PRODUCTS: Mutex<Option<Build>> = Mutex::new(None);

/// Builds those of `programs` that this process has not built yet, in one call of cargo.
pub(crate) fn build(workspace: &Workspace, programs: &[&Program]) -> Result<(), Failure> {
    build_on(Build::Usual, workspace, programs)
}

/// Like `build`, for any choice of members.
pub(crate) fn build_on(build: Build, workspace: &Workspace, programs: &[&Program]) -> Result<(), Failure> {
    let key = |source: &Path| (build, source.to_owned());
    let mut built = BUILT.lock().unwrap_or_else(PoisonError::into_inner);
    let mut missing: Vec<_> = programs.iter().filter(|it| !built.contains_key(&key(&it.source))).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let mut cargo =
        build.cargo(workspace, &["test", "--no-run", "--message-format=json-render-diagnostics"])?;
    // Cargo cannot choose among libraries without choosing packages, which would change the
    // features. `--tests` chooses what plain `cargo test` runs, and `--lib` all libraries.
    if workspace.programs()?.all(|it| it.is_quick == missing.contains(&&it)) {
        cargo.arg("--tests");
        missing.clear();
    }
    if missing.iter().any(|program| program.kind == Kind::Library) {
        cargo.arg("--lib");
    }
    for program in missing {
        match program.kind {
            Kind::Library => {}
            Kind::Binary => _ = cargo.args(["--bin", &program.name]),
            Kind::Integration => _ = cargo.args(["--test", &program.name]),
        }
    }
    for (source, executable) in command::capture(&mut cargo)?.lines().filter_map(test_executable) {
        built.insert(key(source.strip_prefix(workspace.root()).unwrap_or(&source)), executable);
    }
    Ok(())
}

/// Builds what tests in other languages start: the examples, `hactl`, `platform` and the library of
/// `hatk`. They are in `target/debug` afterwards.
pub(crate) fn build_products(workspace: &Workspace) -> Result<(), Failure> {
    build_products_on(Build::Usual, workspace)
}

/// Like `build_products`, for any choice of members.
pub(crate) fn build_products_on(build: Build, workspace: &Workspace) -> Result<(), Failure> {
    let mut products = PRODUCTS.lock().unwrap_or_else(PoisonError::into_inner);
    if *products == Some(build) {
        return Ok(());
    }
    // With `--examples` cargo uses the features of the tests, so nothing is recompiled.
    let mut cargo = build.cargo(workspace, &["build", "--profile", "test"])?;
    command::run(cargo.args(["--lib", "--examples", "--bin", "hactl", "--bin", "platform"]))?;
    *products = Some(build);
    Ok(())
}

/// The command that runs `program` as cargo would. It builds the program if need be.
pub(crate) fn command(workspace: &Workspace, program: &Program) -> Result<Command, Failure> {
    command_on(Transport::Default, workspace, program)
}

/// Like `command`, for any transport.
pub(crate) fn command_on(
    transport: Transport,
    workspace: &Workspace,
    program: &Program,
) -> Result<Command, Failure> {
    build_on(transport.build(), workspace, &[program])?;
    let built = BUILT.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(executable) = built.get(&(transport.build(), program.source.clone())) else {
        return Err(Failure::new(format!("cargo has built no test program of {}", program.source.display())));
    };
    let (mut command, folder) = (Command::new(executable), workspace.root().join(&program.folder));
    command.current_dir(&folder).env("CARGO_MANIFEST_DIR", folder).envs(transport.variable());
    Ok(command)
}

/// Returns the crate root and the executable, if this cargo message is about a test program.
fn test_executable(message: &str) -> Option<(PathBuf, PathBuf)> {
    let message: Value = serde_json::from_str(message).ok()?;
    let paths = (message["target"]["src_path"].as_str()?.into(), message["executable"].as_str()?.into());
    (message["profile"]["test"] == true).then_some(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_binary_is_not_taken_for_its_unit_tests() {
        let message = |test| {
            format!(r#"{{"target":{{"src_path":"a.rs"}},"profile":{{"test":{test}}},"executable":"a"}}"#)
        };
        assert_eq!(test_executable(&message(true)), Some(("a.rs".into(), "a".into())));
        assert_eq!(test_executable(&message(false)), None);
        assert_eq!(test_executable(r#"{"reason":"build-finished"}"#), None);
    }
}
