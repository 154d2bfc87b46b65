//! Cases and trials that misbehave in their first run. `cargo xtask ci retries` checks which of
//! them are retried.

mod once;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use ha_conformance::servers::{run_trials, trial};
use ha_conformance::{Faults, Harness, Missing, Need, Store, Suite};
use ha_core::memory::MemoryBackend;
use ha_core::spi::{Backend, Name};

fn main() -> ExitCode {
    if std::env::args().any(|argument| argument == "misbehaves_once") {
        return run_trials(1, vec![trial("misbehaves_once", &[], once::misbehave)]);
    }
    Suite::new(Mutant { backend: MemoryBackend::new(), defect: once::defect() }).without(Need::FAULTS).run()
}

/// The in-memory backend, with a defect on the node `second`.
#[derive(Clone, Debug)]
struct Mutant {
    backend: MemoryBackend,
    defect: String,
}

impl Harness for Mutant {
    fn name(&self) -> &str {
        "memory"
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        Ok(Arc::new(self.clone()))
    }

    fn ttl(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn bound(&self) -> Duration {
        Duration::from_secs(if self.defect == "stall" { 1 } else { 120 })
    }
}

impl Store for Mutant {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        match (node.as_str(), &*self.defect) {
            // A split brain: this node reaches a primary that knows nothing of the other holder.
            ("second", "two holders") => return Arc::new(MemoryBackend::new()),
            ("second", "stall") => self.backend.faults().cut("second"),
            _ => {}
        }
        Arc::new(self.backend.clone())
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        None
    }
}
