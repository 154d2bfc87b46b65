//! The checks of this workspace, run as `cargo xtask <command>`; `cargo xtask help` lists the commands.
//!
//! `verify` and `ci` are lists of [`stage::Stage`]s: a name, a budget and a function. A new stage is one line in
//! [`verify::STAGES`], or in [`ci::AFTER_VERIFY`] when it needs more than Rust.
#![expect(clippy::print_stdout, reason = "a command line tool talks on its standard output")]

use std::process::ExitCode;

use crate::failure::Failure;
use crate::workspace::Workspace;

mod apt;
mod bench;
mod changes;
mod ci;
mod command;
mod dependencies;
mod examples;
mod failure;
mod fix;
mod licences;
mod manifest;
mod package;
mod python;
mod release;
mod second_try;
mod setup;
mod silence;
mod sim;
mod soak;
mod stage;
mod suite;
mod tidy;
mod verify;
mod workspace;

const HELP: &str = "\
cargo xtask <command>

  verify [stage ..]   what must pass before every commit: first what the changed files can break; needs Rust only
  ci [stage ..]       verify, and all that needs more than Rust; gets what is missing under target/ first
  fix                 applies what clippy and rustfmt can mend by themselves
  bench [--check] [name [part ..]]
                      measures all, or one such as `fleet` or `redis`; with --check, a missed target is a failure
  package             packs the crates, and runs the platform and the program of the README from the packages alone
  soak burst          asks for 50,000 locks in one instant, on each backend
  audit [argument ..] looks the dependencies up in RustSec's advisories; needs cargo-audit, which gets the arguments
  release             what must pass before a release, beside ci: audit, package, soak upgrade, soak fuzz
  soak fuzz [seconds] runs the fuzz targets with new seeds, by default for ten minutes
  soak upgrade [store ..]
                      runs the platform with processes of the last release and of this tree: local, etcd, zk, redis
  soak hactl          runs the scenarios of hactl with their full counts; needs root for its network namespaces
  soak local          kills, stops and continues processes on one file for ten minutes, and judges what they did
  sim [argument ..]   runs seeds of the simulation, or replays one; `cargo xtask sim --help` says more
  help                this text

With HA_TEST_REQUIRE=1 a tool or server that a test needs and that is missing is a failure, not a skip.
";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match run(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("xtask: {failure}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &[&str]) -> Result<(), Failure> {
    match arguments {
        ["verify", names @ ..] => verify::run(&Workspace::load()?, names),
        ["ci", names @ ..] => ci::run(&Workspace::load()?, names),
        ["fix"] => fix::run(&Workspace::load()?),
        ["bench", arguments @ ..] => bench::run(&Workspace::load()?, arguments),
        ["package"] => package::run(&Workspace::load()?),
        ["soak", "burst"] => suite::soak_burst(&Workspace::load()?),
        ["audit", arguments @ ..] => release::audit(&Workspace::load()?, arguments),
        ["release"] => release::run(&Workspace::load()?),
        ["soak", "fuzz"] => soak::fuzz(&Workspace::load()?, soak::FUZZ_SECONDS),
        ["soak", "fuzz", seconds] => {
            let seconds = seconds.parse().map_err(Failure::because("read the number of seconds"))?;
            soak::fuzz(&Workspace::load()?, seconds)
        }
        ["soak", "upgrade", stores @ ..] => soak::upgrade(&Workspace::load()?, stores),
        ["soak", "hactl"] => suite::soak_hactl(&Workspace::load()?),
        ["soak", "local"] => suite::soak_local(&Workspace::load()?),
        ["sim", arguments @ ..] => sim::run(&Workspace::load()?, arguments),
        ["help" | "--help" | "-h"] => {
            print!("{HELP}");
            Ok(())
        }
        [] => Err(Failure::new("no command given; `cargo xtask help` lists them")),
        _ => Err(Failure::new(format!(
            "unknown command `{}`; `cargo xtask help` lists them",
            arguments.join(" ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_command_points_to_the_help() {
        let failure = run(&["verfy"]).unwrap_err().to_string();
        assert_eq!(failure, "unknown command `verfy`; `cargo xtask help` lists them");
    }

    #[test]
    fn an_unknown_option_of_a_known_command_is_refused() {
        assert!(run(&["bench", "--chekc"]).is_err());
    }
}
