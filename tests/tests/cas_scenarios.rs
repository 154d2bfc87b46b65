//! The scenarios and planted defects of the compare-and-swap backend, with an adapter in memory.

#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

use std::io::{self, Write};
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::cas::{self, MemorySetup};
use ha_conformance::servers::testbed::run_on_one_thread;
use ha_conformance::servers::{run_trials, trial};
use ha_core::cas::{CasBackend, CasSettings};
use ha_core::{Coordinator, ErrorKind};

/// The warnings of all scenarios.
static LOG: Mutex<Vec<u8>> = Mutex::new(Vec::new());

struct IntoLog;

impl Write for IntoLog {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        LOG.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn main() -> ExitCode {
    tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).with_writer(|| IntoLog).init();
    let mut trials = cas::scenarios(&Ok(Arc::new(MemorySetup::default())));
    let logged = || run_on_one_thread(a_full_state_is_logged_once());
    trials.push(trial("a_full_state_is_logged_once", &[], logged));
    run_trials(10, trials)
}

async fn a_full_state_is_logged_once() {
    let mut settings = CasSettings::new("small-store", 20_000);
    settings.trusts_first_use = true;
    let backend = CasBackend::new(Arc::new(MemorySetup::default()), settings);
    let builder = Coordinator::builder(Arc::new(backend)).node("node").ttl(Duration::from_secs(60));
    let node = builder.connect().await.unwrap();
    let values = node.store().documents("values").unwrap();
    // The first value is too large for any store, which says nothing about this one.
    for bytes in [2_000_000, 30_000, 30_000] {
        let refusal = values.modify("value", |_| "x".repeat(bytes)).await.unwrap_err();
        assert_eq!(refusal.kind(), ErrorKind::TooLarge, "{refusal}");
    }
    let log = String::from_utf8(LOG.lock().unwrap().clone()).unwrap();
    let is_warning = |line: &&str| line.contains("no room") && line.contains("its limit on small-store");
    assert_eq!(log.lines().filter(is_warning).count(), 1, "{log}");
}
