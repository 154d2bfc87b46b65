//! The traits that a backend implements to run the suite.
//!
//! A [`Harness`] provides a [`Store`] for each case and sets the timing. A store builds one backend
//! for each simulated process. `memory` has the harness of the in-memory backend, which also serves
//! as an example.

mod memory;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::{Backend, Name};

use crate::case::Case;
use crate::faults::Faults;

pub use memory::MemoryHarness;

/// Provides the stores that cases run on, and the timing that suits them.
pub trait Harness: Send + Sync + fmt::Debug + 'static {
    /// The name of the setup under test, such as `"memory"` or `"etcd, three members"`.
    fn name(&self) -> &str;

    /// Returns a store for one case. Cases may share a store, because each uses its own namespace.
    ///
    /// # Errors
    /// Names what this machine lacks. The cases then show as ignored, or fail with
    /// `HA_TEST_REQUIRE=1`.
    fn store(&self) -> Result<Arc<dyn Store>, Missing>;

    /// The ttl of sessions that a case lets expire. Make it as short as the backend and a busy
    /// machine allow.
    fn ttl(&self) -> Duration;

    /// The extra time that a case allows beyond a promised deadline, for a busy machine.
    fn margin(&self) -> Duration {
        Duration::from_secs(2)
    }

    /// How long one case may take before it counts as hung. Some cases make thousands of requests
    /// in a row, which takes minutes on a busy machine.
    fn bound(&self) -> Duration {
        self.ttl() * 40 + Duration::from_secs(120)
    }

    /// Whether cases run on one thread and on Tokio's paused clock, so that no load can make them
    /// late. That suits only a store that does no I/O, and gets all its time from the sessions.
    ///
    /// The few cases that need real threads still run in real time, with five times the limits.
    fn has_virtual_time(&self) -> bool {
        false
    }

    /// Names the documented limit of the store that `case` exceeds, if there is one. The case then
    /// shows as ignored with that reason.
    fn exceeded_limit(&self, case: &Case) -> Option<String> {
        _ = case;
        None
    }
}

/// A store that several processes share.
pub trait Store: Send + Sync + fmt::Debug + 'static {
    /// Builds a backend as the process of `node` would. All backends of one store share its data.
    fn connect(&self, node: &Name) -> Arc<dyn Backend>;

    /// Builds a backend for a node that meets no [fault on its
    /// link](crate::FaultKind::is_on_the_way).
    ///
    /// Override this to bypass the proxies that inject such faults. Most cases need none, and
    /// proxies cost much processor time.
    fn connect_straight(&self, node: &Name) -> Arc<dyn Backend> {
        self.connect(node)
    }

    /// The faults that this store can inject, or `None` if it can inject none.
    fn faults(&self) -> Option<Arc<dyn Faults>>;
}

/// A program or server that a harness needs and did not find on this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing(String);

impl Missing {
    /// `what` names the missing thing and explains how to get it.
    pub fn new(what: impl fmt::Display) -> Self {
        Self(what.to_string())
    }
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Whether a missing server fails a test: with `HA_TEST_REQUIRE=1`, unless `HA_TEST_SERVERS=0`
/// leaves servers out on purpose.
pub(crate) fn missing_is_a_failure() -> bool {
    let is = |name: &str, wanted: &str| std::env::var_os(name).is_some_and(|value| value == wanted);
    is("HA_TEST_REQUIRE", "1") && !is("HA_TEST_SERVERS", "0")
}
