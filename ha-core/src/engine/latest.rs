//! The latest view of an observing machine, for readers that wait until it suits them.

use std::pin::pin;
use std::sync::Mutex;

use tokio::sync::Notify;

use crate::session::Shared;
use crate::sync::lock;

/// A value that a driver updates and that any number of readers follow.
///
/// `tokio::sync::watch` does the same, but wakes its readers in a random order, so a simulated run
/// would not repeat.
#[derive(Debug, Default)]
pub(crate) struct Latest<T> {
    value: Mutex<T>,
    changed: Notify,
}

impl<T> Latest<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { value: Mutex::new(value), changed: Notify::new() }
    }

    /// Changes the value, then wakes all readers.
    pub(crate) fn update(&self, change: impl FnOnce(&mut T)) {
        change(&mut lock(&self.value));
        self.changed.notify_waiters();
    }

    /// Changes the value in a way that no reader waits for, and wakes none.
    pub(crate) fn update_quietly<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        change(&mut lock(&self.value))
    }

    /// Reads the value. `read` runs under a lock, so it must not call code of the service.
    pub(crate) fn read<R>(&self, read: impl FnOnce(&T) -> R) -> R {
        read(&lock(&self.value))
    }

    /// Calls `find` now and after each update, until it returns something. Returns `None` after a
    /// shutdown, and in a fork. No lock is held while `find` runs.
    pub(crate) async fn wait_for<R>(
        &self,
        shared: &Shared,
        mut find: impl FnMut(&Self) -> Option<R>,
    ) -> Option<R> {
        while !shared.is_forked() {
            // Registered before the read, so that an update in between is not missed.
            let mut changed = pin!(self.changed.notified());
            changed.as_mut().enable();
            if let Some(found) = find(self) {
                return Some(found);
            }
            tokio::select! {
                biased;
                () = changed => {}
                () = shared.until_closed() => break,
            }
        }
        None
    }
}
