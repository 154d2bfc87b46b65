//! Keeps a fork away from what its parent has opened.

use std::sync::{Mutex, MutexGuard, PoisonError};

use ha::runtime::ForkGuard;
use ha::{Error, ErrorKind};

use crate::value::Result;

/// A value that only the process which made it may use or drop.
///
/// A fork has none of the other threads, and their locks stay locked. Python frees inherited
/// objects at any time, so a fork forgets the value instead of dropping it.
pub(crate) struct Home<T> {
    process: ForkGuard,
    /// `None` only during the drop.
    value: Option<T>,
}

impl<T> Home<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { process: ForkGuard::new(), value: Some(value) }
    }

    pub(crate) fn get(&self) -> Result<&T> {
        if let Some(value) = &self.value
            && !self.process.is_forked()
        {
            return Ok(value);
        }
        Err(Error::new(ErrorKind::Closed, "use the connection")
            .because("this process was forked after it was opened; connect again in the child")
            .with_source(Forked)
            .into())
    }
}

impl<T> Drop for Home<T> {
    fn drop(&mut self) {
        if self.process.is_forked() {
            std::mem::forget(self.value.take());
        }
    }
}

/// The source by which an error becomes `hatk.Forked`.
#[derive(Debug)]
pub(crate) struct Forked;

impl std::fmt::Display for Forked {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("forked")
    }
}

impl std::error::Error for Forked {}

/// Locks `mutex`, also after a panic, which Python has seen as an exception.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
