//! Runs the chaos rig on real servers, and kills those in turn while it runs. The tests for etcd,
//! ZooKeeper, Redis and MySQL share this code.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

#[path = "../verdict/mod.rs"]
mod verdict;

use std::path::Path;
use std::time::Duration;

use ha_conformance::servers::{Folder, Process};
use ha_conformance::timed_out;
use serde_json::Value;

/// The variable in which `cargo xtask soak upgrade` passes the `platform` of the last release.
const BESIDE: &str = "HA_TEST_BESIDE";

/// How long each server stays down.
const GONE: Duration = Duration::from_secs(1);

/// The time limit of a run: twice as long as the slowest one takes.
const LONGEST: Duration = Duration::from_secs(300);

/// The timing that a store needs to survive the loss of a server, in seconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// The ttl of the sessions.
    pub(crate) ttl: u64,
    /// How long all servers are up before the next kill. With faster kills, the session of a dead
    /// node would never expire.
    pub(crate) together: u64,
    /// How much later than its ttl the session of a dead node may end while servers are lost.
    pub(crate) patience: u64,
}

impl Default for Pace {
    /// Suits a store whose new leader restarts the ttl of every session.
    fn default() -> Self {
        Self { ttl: 4, together: 8, patience: 12 }
    }
}

/// Runs the platform on the store at `url`, while its three servers are killed and restarted in
/// turn.
pub(crate) fn passes_its_verification(url: &str, pace: Pace, kill: impl Fn(usize), start: impl Fn(usize)) {
    let folder = Folder::new("platform");
    let (output, log) = (folder.path().join("output"), folder.path().join("log"));
    let Pace { ttl, together, patience } = pace;
    let (ttl, patience, output) = (ttl.to_string(), patience.to_string(), output.to_str().unwrap());
    let arguments = ["--json", "--url", url, "--ttl", &ttl, "--patience", &patience, "--output", output];
    let beside = std::env::var(BESIDE).ok();
    let arguments = arguments.into_iter().chain(beside.iter().flat_map(|program| ["--beside", program]));
    let mut platform = Process::start("platform", Path::new(env!("CARGO_BIN_EXE_platform")), arguments, &log);
    let (mut killed, mut took) = (0, Duration::ZERO);
    while platform.is_running() {
        // Kill each server in turn, so that the leader is among the victims.
        let victim = killed % 3;
        kill(victim);
        std::thread::sleep(GONE);
        start(victim);
        killed += 1;
        let together = Duration::from_secs(together);
        std::thread::sleep(together);
        took += GONE + together;
        // This is no mere timeout: a run without a verdict may contain a violation.
        assert!(took < LONGEST, "the platform did not finish:\n{}", platform.log_tail());
    }
    let said = std::fs::read_to_string(&log).unwrap();
    let verdict: Value = serde_json::from_str(said.lines().last().unwrap()).unwrap();
    if verdict::is_only_late(&verdict) {
        timed_out(said);
    }
    assert_eq!(verdict["verdict"], "passed", "{said}");
    assert!(killed >= 3, "the run was too short to lose each server: {killed}");
}
