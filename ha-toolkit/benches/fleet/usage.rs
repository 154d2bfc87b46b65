//! What processes use of the machine, as `/proc` tells it.

use std::fs;

use ha_conformance::figures::{Failure, failed};

/// The time on a processor so far, of all threads that still run.
pub(crate) fn seconds(processes: &[u32]) -> Result<f64, Failure> {
    let mut nanos = 0.0;
    for process in processes {
        for thread in fs::read_dir(format!("/proc/{process}/task"))? {
            // A thread may have ended since it was listed.
            let Ok(times) = fs::read_to_string(thread?.path().join("schedstat")) else { continue };
            nanos += first_number(&times)?;
        }
    }
    Ok(nanos / 1e9)
}

/// Their memory, without the program that they share.
pub(crate) fn own_kib(processes: &[u32]) -> Result<f64, Failure> {
    let of = |process: &u32| {
        let status = fs::read_to_string(format!("/proc/{process}/status"))?;
        first_number(status.split_once("RssAnon:").map_or("", |(_, rest)| rest))
    };
    processes.iter().map(of).sum()
}

/// What has passed the loopback interface so far, with the headers of the packets.
pub(crate) fn loopback_bytes() -> Result<f64, Failure> {
    first_number(fs::read_to_string("/proc/net/dev")?.split_once(" lo:").map_or("", |(_, rest)| rest))
}

/// How many TCP connections have been attempted so far.
pub(crate) fn connections() -> Result<f64, Failure> {
    let counters = fs::read_to_string("/proc/net/snmp")?;
    let mut lines = counters.lines().filter(|line| line.starts_with("Tcp:")).map(str::split_whitespace);
    let mut named = lines.next().into_iter().flatten().zip(lines.next().into_iter().flatten());
    first_number(named.find(|(name, _)| *name == "ActiveOpens").map_or("", |(_, value)| value))
}

fn first_number(text: &str) -> Result<f64, Failure> {
    text.split_whitespace().next().and_then(|word| word.parse().ok()).ok_or_else(|| failed("read /proc"))
}
