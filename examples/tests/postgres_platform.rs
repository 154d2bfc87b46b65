//! The platform with one database of PostgreSQL as its store and for its records.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::fs;
use std::process::{Command, ExitCode};

use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::{Test, need, run_trials, trials};

/// Each poll is a write, and the writes of all daemons are serialized. A busy machine cannot keep
/// up with the shipped sensors.
const SENSORS: &str = r#"[
  { "name": "orders", "every_ms": 1000, "watch": { "file": "orders.log" } },
  { "name": "invoices", "every_ms": 1000, "watch": { "file": "invoices.log" } },
  { "name": "web", "every_ms": 1000, "watch": "port" }
]"#;
const TIMERS: &str = r#"[{ "name": "refresh-tokens", "every_ms": 700 }]"#;

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("postgres":
        the_platform_passes_its_verification_on_one_database_and_fails_it_without_fences,
    );
    run_trials(1, trials(&[], &[tests]))
}

fn the_platform_passes_its_verification_on_one_database_and_fails_it_without_fences() {
    let server = need(Postgres::start(Postgres::OLDEST, &[]));
    let url = format!("{}?failover=none", server.url());
    let data = server.folder().path();
    fs::write(data.join("sensors.json"), SENSORS).unwrap();
    fs::write(data.join("timers.json"), TIMERS).unwrap();
    // `cargo xtask soak upgrade` passes the `platform` of the last release.
    let beside = std::env::var("HA_TEST_BESIDE").ok();
    for (name, sabotage, code) in [("sound", &[][..], 0), ("broken", &["--sabotage", "open-gate"], 1)] {
        let output = server.folder().path().join(name);
        let mut platform = Command::new(env!("CARGO_BIN_EXE_platform"));
        platform
            .args(["--url", &url, "--ttl", "4", "--patience", "15"])
            .args(sabotage)
            .args(beside.iter().flat_map(|program| ["--beside", program]))
            .arg("--data")
            .arg(data)
            .arg("--output")
            .arg(&output);
        let ended = platform.output().unwrap();
        let said = String::from_utf8_lossy(&ended.stdout) + String::from_utf8_lossy(&ended.stderr);
        assert_eq!(ended.status.code(), Some(code), "{said}");
        // The successor already recorded the late tick, so only the missing refusal shows the bug.
        assert_eq!(said.contains("FAILED  late writes of a frozen node are refused"), code == 1, "{said}");
        assert!(!output.join("records.db").exists());
    }
}
