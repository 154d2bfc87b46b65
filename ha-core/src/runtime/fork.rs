//! Noticing that this process is a fork.
//!
//! Only the thread that forks goes on in the child. The I/O thread does not, and a lock that
//! another thread had at that moment is never given back there. Connections and timers are shared
//! with the parent. So whatever belongs to the parent is left alone in the child: it takes no lock,
//! sends nothing and closes nothing.

/// Detects that this process is a fork of the one that created the guard.
///
/// Only the forking thread continues in the child. The I/O thread is missing there, and a lock that
/// another thread held stays locked. The child shares connections and timers with the parent. So
/// the child leaves the parent's state alone: it takes no lock, sends nothing and closes nothing.
///
/// A backend needs a guard for state in a `static`. The coordinator guards its own state.
///
/// ```
/// use ha_core::runtime::ForkGuard;
///
/// let guard = ForkGuard::new();
/// assert!(!guard.is_forked());
/// ```
#[derive(Clone, Debug)]
pub struct ForkGuard(Option<forkguard::Guard>);

impl ForkGuard {
    /// Remembers this process.
    #[must_use]
    pub fn new() -> Self {
        // This fails only if there is no memory for a fork handler. Forks then go unnoticed.
        Self(forkguard::Guard::try_new().ok())
    }

    /// Whether this process is a fork of the remembered one, directly or through other forks. It
    /// costs one read from memory.
    #[must_use]
    pub fn is_forked(&self) -> bool {
        self.0.as_ref().is_some_and(|guard| guard.clone().detected_fork())
    }
}

impl Default for ForkGuard {
    fn default() -> Self {
        Self::new()
    }
}
