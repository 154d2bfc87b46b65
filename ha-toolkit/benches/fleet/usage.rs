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

fn first_number(text: &str) -> Result<f64, Failure> {
    text.split_whitespace().next().and_then(|word| word.parse().ok()).ok_or_else(|| failed("read /proc"))
}
