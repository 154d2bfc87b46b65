//! Gives the server of a benchmark one core, and its clients another.
//!
//! Otherwise the scheduler moves them together and apart, which changes the time of a request by up
//! to six times. Threads and processes inherit the cores of the thread that starts them.

use std::sync::LazyLock;

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

/// The cores that this program was started with.
static ALLOWED: LazyLock<CpuSet> =
    LazyLock::new(|| sched_getaffinity(None).expect("a thread can read its own cores"));

/// Where a part of a benchmark runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Core {
    /// The first core.
    Server,
    /// The second core. With only one, the clients share it with the server.
    Client,
    /// Wherever the scheduler puts it.
    Any,
}

impl Core {
    /// Moves this thread there, and with it all that it starts from now on.
    ///
    /// # Panics
    /// If the system refuses.
    pub fn enter(self) {
        sched_setaffinity(None, &self.among(&ALLOWED)).expect("a thread can choose among its own cores");
    }

    /// Runs `start` there. The threads and processes that it starts stay there.
    pub fn start<T>(self, start: impl FnOnce() -> T) -> T {
        self.enter();
        let started = start();
        Self::Any.enter();
        started
    }

    fn among(self, allowed: &CpuSet) -> CpuSet {
        let count = match self {
            Self::Server => 1,
            Self::Client => 2,
            Self::Any => return *allowed,
        };
        let mut own = CpuSet::new();
        if let Some(core) = (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).take(count).last() {
            own.set(core);
        }
        own
    }
}
