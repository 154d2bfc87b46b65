//! The suite on a file. All nodes of a case are in one process; `local_faults` has several.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_backend_local::{LocalBackend, LocalConfig};
use ha_conformance::servers::{Folder, administrator};
use ha_conformance::{Fault, FaultInjector, FaultKind, Faults, Harness, Missing, Need, Store, Suite};
use ha_core::spi::{Backend, Name};
use rusqlite::Connection;

/// A file that goes back ends all sessions: `faults` tests a loss of power, and deleted or replaced
/// files. Watches report values, since reading them costs no round trip.
const LACKS: &[Need] = &[Need::Fault(FaultKind::Forget), Need::Touches];

fn main() -> ExitCode {
    Suite::new(LocalHarness).without(LACKS).run_short()
}

/// How long a request waits for the file, as by default.
const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Debug)]
struct LocalHarness;

impl Harness for LocalHarness {
    fn name(&self) -> &str {
        "local"
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        Ok(Arc::new(LocalStore {
            folder: Arc::new(Folder::new("local")),
            ways: FaultInjector::new(PATIENCE),
        }))
    }

    fn ttl(&self) -> Duration {
        Duration::from_secs(2)
    }
}

/// A file of its own for each case.
#[derive(Clone, Debug)]
struct LocalStore {
    folder: Arc<Folder>,
    /// The nodes' ways to the store. A real process has nothing between it and its file that could
    /// break for one node only.
    ways: FaultInjector,
}

impl LocalStore {
    fn path(&self) -> PathBuf {
        self.folder.path().join("ha.db")
    }

    fn backend(&self) -> Arc<dyn Backend> {
        Arc::new(LocalBackend::new(LocalConfig::new(self.path())))
    }

    /// Drops the list of changes, as an administrator does after a restore. A reader that has not
    /// read them misses them.
    fn forget_changes(&self) {
        let database = Connection::open(self.path()).unwrap();
        database.busy_timeout(Duration::from_secs(10)).unwrap();
        database.execute("UPDATE store SET revision = revision + 1, trimmed = revision + 1", []).unwrap();
    }
}

impl Store for LocalStore {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        self.ways.lead(node, self.backend())
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        Some(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Faults for LocalStore {
    fn offers(&self, kind: FaultKind) -> bool {
        matches!(kind, FaultKind::Delete | FaultKind::Expire) || self.ways.offers(kind)
    }

    async fn inject(&self, fault: Fault) {
        match fault {
            Fault::InterruptWatches(_) => self.forget_changes(),
            Fault::Expire(session) => administrator::end(&*self.backend(), &session).await,
            Fault::Delete(namespace, key) => administrator::delete(&*self.backend(), &namespace, &key).await,
            other => self.ways.inject(other).await,
        }
    }
}
