//! Runs the Rust samples of the manual, each on an empty store. `build.rs` extracts them.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod service;

use std::process::{ExitCode, Termination};
use std::time::Duration;

use ha_conformance::InTime;
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout};

#[expect(
    dead_code,
    unused_variables,
    clippy::print_stdout,
    reason = "a sample shows one thing, and prints it"
)]
mod pages {
    include!(concat!(env!("OUT_DIR"), "/samples.rs"));
}

type Ended = Result<(), Box<dyn std::error::Error + Send + Sync>>;

/// Set in the process that is the program of a sample.
const IS_SAMPLE: &str = "HA_TEST_SAMPLE";
/// A sample that runs for this long without an error is a service, and has passed.
const SERVES: Duration = Duration::from_secs(2);
const LONG: Duration = Duration::from_secs(60);

fn run_fragment<F: Future<Output = Ended>>(sample: impl FnOnce(ha::Coordinator) -> F) {
    let folder = tempfile::tempdir().unwrap();
    Runtime::new().unwrap().block_on(async {
        let node = ha::builder().node("node-1").connect(&url(&folder)).await.unwrap();
        timeout(SERVES, Box::pin(sample(node))).await.unwrap_or(Ok(())).unwrap();
    });
}

/// Starts the test of `module` again as a process, which calls `main`. A service has to stop at
/// SIGTERM.
fn run_program<T: Termination>(module: &str, main: fn() -> T) {
    if std::env::var_os(IS_SAMPLE).is_some() {
        return assert_eq!(main().report(), ExitCode::SUCCESS);
    }
    let folder = tempfile::tempdir().unwrap();
    let mut program = program_of(module);
    program.current_dir(&folder).env("HA_URL", url(&folder)).env("HA_NODE", "node-1");
    program.env("SECOND_URL", format!("{}.second", url(&folder)));
    program.stdout(std::process::Stdio::piped());
    Runtime::new().unwrap().block_on(async {
        let mut process = program.spawn().unwrap();
        let serves = async {
            // The store appears when the program connects, shortly before it handles signals.
            while !folder.path().join("ha.db").exists() {
                sleep(Duration::from_millis(50)).await;
            }
            sleep(SERVES).await;
        };
        tokio::select! {
            _ = process.wait() => {}
            _ = timeout(LONG, serves) => terminate(&process),
        }
        let output = timeout(LONG, process.wait_with_output()).await.in_time().unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && said.contains("1 passed"), "{}: {said}", output.status);
    });
}

/// The command that runs the test of `module` in a process of its own.
fn program_of(module: &str) -> Command {
    let mut program = Command::new(std::env::current_exe().unwrap());
    program.args(["--exact", &format!("{}::runs", module.split_once("::").unwrap().1)]);
    program.env(IS_SAMPLE, "1").kill_on_drop(true);
    program
}

fn terminate(process: &Child) {
    kill_process(Pid::from_raw(process.id().unwrap().cast_signed()).unwrap(), Signal::TERM).unwrap();
}

fn url(folder: &tempfile::TempDir) -> String {
    format!("local://{}/ha.db", folder.path().display())
}
