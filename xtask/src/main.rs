//! The workspace's checks, run as `cargo xtask <command>`. `cargo xtask help` lists the commands.
//!
//! `verify` and `ci` are lists of [`stage::Stage`]s. A new stage is one line in the list of `ci`,
//! and a new test program one line in [`suite`].
#![expect(clippy::print_stdout, reason = "a command line tool talks on its standard output")]

use std::process::ExitCode;

use crate::failure::Failure;
use crate::workspace::Workspace;

mod alerts;
mod api;
mod apt;
mod bench;
mod broker;
mod changes;
mod ci;
mod command;
mod conda;
mod console;
mod deb;
mod dependencies;
mod dist;
mod docs;
mod examples;
mod executables;
mod failure;
mod fix;
mod full;
mod hatk;
mod javascript;
mod kerberos;
mod licences;
mod lints;
mod manual;
mod markdown;
mod model;
mod outcome;
mod package;
mod packages;
mod peers;
mod platforms;
mod portability;
mod projects;
mod python;
mod quick;
mod release;
mod released;
mod retries;
mod sample;
mod second_try;
mod setup;
mod sim;
mod soak;
mod stage;
mod suite;
mod table;
mod tidy;
mod tls_choices;
mod transport;
mod verify;
mod wheel;
mod workflows;
mod workspace;

const HELP: &str = "\
cargo xtask <command>

  test [--rest]       the tests of `cargo quick-test` (except with --rest), the unit tests, and one case for
                      each guarantee on each store; fetches the servers below target/, and needs no root
  verify [--since commit]
                      before each commit: the lints and the tests that the changed files can break
  verify stage ..     some of these checks, whole
  ci [--sample commit] [--skip stage] [stage ..]
                      before each merge: lints, docs, the oldest Rust, the tests of `test`, and the contract
                      on one setup of each backend. Of the other cases, faults, planted defects and seeds it
                      runs a share, which the hash of the last commit chooses, or that of --sample
  ci --full [--again | --table] [part ..]
                      all of that whole, every further setup, and the samples of the last release, in parts of at most
                      20 minutes. It leaves out parts that have passed for the present sources, except with
                      --again; --table only shows what has run. `etcd` chooses all parts called `etcd-…`
  ci --groups [--full]
                      lists the groups of stages as JSON, for parallel jobs
  api                 writes docs/public-api.txt, with cargo-public-api
  fetch tool ..       unpacks servers below target/tools, such as etcd, redis-server or zookeeper
  fix                 applies the automatic fixes of clippy and rustfmt
  bench [--check] [name [part ..]]
                      measures all, or one such as `fleet`, `redis`, `python` or `console`; with --check, a missed target is a failure
  bench [--check] peers [store ..] [part ..]
                      measures beside other libraries on the same server; needs a JDK, python3, node and npm.
                      ha-toolkit/benches/README.md lists the stores and the parts
  bench [--check] release [store ..] [part ..]
                      measures the working tree beside the last release
  bench peers python  only the workers of hatk, beside Dramatiq, Celery and arq
  bench interfaces [store ..]
                      times each recipe through Rust, Python and hactl, with default options
  bench [--check] defaults
                      times Python and hactl beside xargs, redis-py, etcdctl and the last release
  bench move [store]  moves a million items from a file to `postgres` and to `redis`
  bench mysql [part ..]
                      compares MariaDB with PostgreSQL. Parts: locks, items, hand_over, idle
  bench round-trips   counts the sequential round trips of short hactl commands
  bench python outages
                      the comparison of outages in docs/guides/migrating.md
  bench peers report  writes the tables and the chart of docs/performance.md from the last three runs
  package             packs the crates, and runs the program of the README from the packages alone
  deb [--profile name | --binary file]
                      builds the Debian package of hactl below target/deb, by default from a release build
  soak deb [--profile name | --binary file]
                      installs, upgrades and removes that package under systemd, in a new Debian; needs root
  soak broker         kills, freezes and cuts off a RabbitMQ under hactl, while clients publish; needs python3
  soak congress | stackstorm folder | cloudify folder [fault ..]
                      breaks the hosts, the store, the broker and the database of the real platform; needs root
  soak burst          asks for 50,000 locks in one instant, on each backend
  soak crowd          looks at 10,000 locks with 50 waiters each, in bounded memory
  audit [argument ..] looks the dependencies up in RustSec's advisories; needs cargo-audit, which gets the arguments
  manual              builds the manual in docs/ with mdBook, below target/manual
  dist [processor ..] builds the wheel, the source package, and the archive and Debian package of hactl below
                      target/dist/packages, for x86_64 and aarch64, and tries them on glibc 2.28; needs micromamba
  release [--plan | --publish]
                      what must pass before a release, beside ci: audit, manual, package, dist, soak deb,
                      soak upgrade, soak fuzz. --plan only checks that a release may start; --publish releases
  soak fuzz [seconds] runs the fuzz targets with new seeds, by default for ten minutes
  soak upgrade [store ..]
                      runs the platform and hactl beside those of the last release, on local, etcd, zk, redis,
                      postgres and mysql
  soak deployment     kills, freezes and cuts off a host of the reference deployment in 30 rounds; needs root
  soak failover       breaks the primary of ha-postgres in 50 rounds; needs root for its network namespaces
  soak hactl          runs the scenarios of hactl with their full counts; needs root for its network namespaces
  soak kubernetes     lets twenty writers exhaust the write budget on an API server for ten minutes
  soak local          kills, stops and continues processes on one file for ten minutes, and judges what they did
  soak mysql          runs items, locks and short sessions for an hour, and checks that the tables stop growing
  soak matrix [part ..]
                      runs the whole suite on every setup and transport, and on their combinations
  soak trackers [etcd-3.5 | zk | redis | postgres ..]
                      polls 30,000 executions every 5 s for 15 minutes on each store, and kills trackers
  soak postgres       runs locks and items beside an open or hung transaction, a full queue of NOTIFY, and 200 nodes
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
        ["test"] => quick::all(&Workspace::load()?).map(drop),
        ["test", "--rest"] => quick::rest(&Workspace::load()?).map(drop),
        ["api"] => api::write_listing(&Workspace::load()?),
        ["fetch", names @ ..] if !names.is_empty() => setup::fetch(&Workspace::load()?, names),
        ["verify", names @ ..] => verify::run(&Workspace::load()?, names),
        ["ci", "--groups", arguments @ ..] => ci::print_groups(arguments),
        ["ci", names @ ..] => ci::run(Workspace::load()?.with_etcd_client(), names),
        ["fix"] => fix::run(&Workspace::load()?),
        ["bench", arguments @ ..] => bench::run(&Workspace::load()?, arguments),
        ["package"] => package::run(&Workspace::load()?),
        ["deb", arguments @ ..] => deb::run(&Workspace::load()?, arguments),
        ["audit", arguments @ ..] => release::audit(&Workspace::load()?, arguments),
        ["dist", names @ ..] => dist::run(&Workspace::load()?, names).map(drop),
        ["manual"] => manual::build(&Workspace::load()?),
        ["release", arguments @ ..] => release::run(&Workspace::load()?, arguments),
        ["soak", "broker"] => broker::soak(&Workspace::load()?),
        ["soak", name @ ("congress" | "stackstorm" | "cloudify"), words @ ..] => {
            platforms::soak(&Workspace::load()?, name, words)
        }
        ["soak", "deb", arguments @ ..] => deb::soak(&Workspace::load()?, arguments),
        ["soak", "fuzz"] => soak::fuzz(&Workspace::load()?, soak::FUZZ_SECONDS),
        ["soak", "fuzz", seconds] => {
            let seconds = seconds.parse().map_err(Failure::because("read the number of seconds"))?;
            soak::fuzz(&Workspace::load()?, seconds)
        }
        ["soak", "upgrade", choice @ ..] => soak::upgrade(&Workspace::load()?, choice),
        ["soak", "matrix", names @ ..] => soak::matrix(&Workspace::load()?.with_etcd_client(), names),
        ["soak", "trackers", stores @ ..] => soak::trackers(&Workspace::load()?, stores),
        ["soak", name] => soak::by_name(&Workspace::load()?, name),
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
