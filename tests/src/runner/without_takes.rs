//! Switches off the capability `takes`, by which the store itself chooses the items of a claim.

use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::{Backend, Name};

use crate::case::Case;
use crate::faults::Faults;
use crate::harness::{Harness, Missing, Store};
use crate::wrap;

/// Wraps a harness so that its backends do not report `takes`.
#[derive(Debug)]
pub(crate) struct WithoutTakes(pub(crate) Arc<dyn Harness>);

impl Harness for WithoutTakes {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        Ok(Arc::new(StoreWithoutTakes(self.0.store()?)))
    }

    fn ttl(&self) -> Duration {
        self.0.ttl()
    }

    fn margin(&self) -> Duration {
        self.0.margin()
    }

    fn bound(&self) -> Duration {
        self.0.bound()
    }

    fn has_virtual_time(&self) -> bool {
        self.0.has_virtual_time()
    }

    fn exceeded_limit(&self, case: &Case) -> Option<String> {
        self.0.exceeded_limit(case)
    }
}

#[derive(Debug)]
struct StoreWithoutTakes(Arc<dyn Store>);

impl Store for StoreWithoutTakes {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        without_takes(self.0.connect(node))
    }

    fn connect_straight(&self, node: &Name) -> Arc<dyn Backend> {
        without_takes(self.0.connect_straight(node))
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        self.0.faults()
    }
}

fn without_takes(backend: Arc<dyn Backend>) -> Arc<dyn Backend> {
    wrap::with_capabilities(backend, |able| able.takes = false)
}
