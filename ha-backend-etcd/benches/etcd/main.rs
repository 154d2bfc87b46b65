//! How fast the recipes are on etcd, beside bare requests to the same server in the same run: see
//! [`ha_conformance::figures`].
//!
//! # What they consist of
//!
//! Counted at the server and on the sockets of a process:
//!
//! * An uncontended mutex takes two transactions for a pair, as bare requests do. Each has one more
//!   condition, on the session's record. The pair also crosses four times between the caller's
//!   thread and that for I/O.
//! * A planned hand-over of leadership takes two round trips: a transaction, its event at the
//!   successor, and the successor's transaction.
//! * A hand-over of a contended mutex takes one round trip: a transaction and its event. In that
//!   transaction the holder writes its release notice and queues again.

mod raw;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use ha_backend_etcd::{EtcdBackend, EtcdConfig};
use ha_conformance::figures::{self, Subject, Targets};
use ha_conformance::servers::etcd::Etcd;
use ha_core::Error;
use ha_core::spi::Backend;

struct OnEtcd;

impl Subject for OnEtcd {
    const NAME: &'static str = "etcd";
    const TARGETS: Targets = targets();
    type Raw = raw::Raw;

    fn backend(address: &str) -> Result<Arc<dyn Backend>, Error> {
        Ok(Arc::new(EtcdBackend::new(EtcdConfig::new([address])?)))
    }
}

const fn targets() -> Targets {
    let mut targets = Targets::NONE;
    targets.uncontended = Some("<= 1.10");
    targets.many = Some(">= 0.8");
    targets.hand_over = Some("<= 3");
    targets.contended = Some(">= 1500");
    targets.passed_on = Some("<= 3");
    targets.work_set = Some(">= 20000");
    targets.failover = Some("<= 1");
    targets.rescue = Some("<= 1");
    targets
}

fn main() -> ExitCode {
    figures::main::<OnEtcd, _>(|| {
        // One member, in memory and with the timing of a default installation.
        let etcd = Etcd::builder()
            .timing(Duration::from_millis(100), Duration::from_secs(1))
            .argument("--auto-compaction-mode=revision")
            .argument("--auto-compaction-retention=10000")
            .start()?;
        let address = etcd.member(0).client_address().to_string();
        Ok((etcd, address))
    })
}
