//! Shares a value with the operations that use it, and takes it back after them.

use std::sync::Arc;

use tokio::sync::{OwnedRwLockReadGuard, RwLock};

/// Owns a value that some calls borrow and a last one consumes, such as a claim.
///
/// Python can make these calls at once from several tasks. The last one then waits for the others.
pub(crate) struct Lender<T>(Arc<RwLock<Option<T>>>);

pub(crate) type Loan<T> = OwnedRwLockReadGuard<Option<T>, T>;

impl<T> Lender<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Arc::new(RwLock::new(Some(value))))
    }

    pub(crate) fn lend(&self) -> Option<Loan<T>> {
        // Only `take` writes, and it consumes the lender. So no reader has to wait.
        OwnedRwLockReadGuard::try_map(Arc::clone(&self.0).try_read_owned().ok()?, Option::as_ref).ok()
    }

    /// Waits until all loans have ended. If the future is dropped, the last loan drops the value.
    pub(crate) async fn take(self) -> Option<T> {
        self.0.write().await.take()
    }
}
