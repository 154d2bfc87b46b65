//! The limit on what a session owns, so that the servers can end it.
//!
//! A server ends a session by one transaction that names all its ephemeral nodes. Beyond about two
//! megabytes no follower can read that transaction, and no server can replay its own log. The whole
//! ensemble is down then. So a session counts its paths, and refuses to create too many.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::Instant;
use ha_core::{Error, ErrorKind};

use super::SessionInner;
use crate::error::Failure;
use crate::txn::bytes_of;

/// How many bytes of paths a session may own. With the default `jute.maxbuffer` the servers read
/// transactions of 2,097,150 bytes. The rest is for the marker, the slots and the envelope.
const OWNED_BYTES_MAX: usize = 1_900_000;

/// The least time between two requests for the session's ephemeral nodes.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(10);

/// What a session owns, in bytes of paths.
#[derive(Debug, Default)]
pub(crate) struct OwnedBytes {
    accounts: Mutex<Accounts>,
    last_recount: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Debug, Default)]
struct Accounts {
    /// The nodes that exist. Until the next recount it includes those that other sessions deleted.
    existing: usize,
    /// What the commits in flight may create.
    reserved: usize,
    /// What was created since the latest recount began.
    since_recount: usize,
}

/// Room for the nodes that a commit creates. Dropping it gives the room back.
#[derive(Debug)]
pub(crate) struct Reservation {
    owned: Arc<OwnedBytes>,
    bytes: usize,
}

impl OwnedBytes {
    /// Notes that so many bytes were deleted.
    pub(crate) fn release(&self, bytes: usize) {
        let mut accounts = lock(&self.accounts);
        accounts.existing = accounts.existing.saturating_sub(bytes);
    }

    fn reserve(self: &Arc<Self>, bytes: usize) -> Option<Reservation> {
        let mut accounts = lock(&self.accounts);
        if bytes > 0 && accounts.existing + accounts.reserved + bytes > OWNED_BYTES_MAX {
            return None;
        }
        accounts.reserved += bytes;
        Some(Reservation { owned: Arc::clone(self), bytes })
    }

    fn begin_recount(&self) {
        lock(&self.accounts).since_recount = 0;
    }

    fn finish_recount(&self, counted: usize) {
        let mut accounts = lock(&self.accounts);
        accounts.existing = counted + accounts.since_recount;
    }
}

impl Reservation {
    /// Notes that the nodes were created.
    pub(crate) fn fill(&mut self) {
        let bytes = std::mem::take(&mut self.bytes);
        let mut accounts = lock(&self.owned.accounts);
        accounts.reserved -= bytes;
        accounts.existing += bytes;
        accounts.since_recount += bytes;
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        lock(&self.owned.accounts).reserved -= self.bytes;
    }
}

impl SessionInner {
    /// Reserves room for a commit that creates so many bytes of paths.
    pub(crate) async fn reserve(
        self: &Arc<Self>,
        bytes: usize,
        operation: &'static str,
    ) -> Result<Reservation, Error> {
        if let Some(reservation) = self.owned.reserve(bytes) {
            return Ok(reservation);
        }
        // Other sessions may have deleted some nodes. One commit asks the servers for all that
        // wait.
        let mut last_recount = self.owned.last_recount.lock().await;
        if last_recount.is_none_or(|last| self.context.now() >= last + RECOUNT_INTERVAL) {
            if let Err(failure) = self.recount().await {
                return Err(self.error_for(failure, operation).await);
            }
            *last_recount = Some(self.context.now());
        }
        drop(last_recount);
        self.owned.reserve(bytes).ok_or_else(|| {
            Error::new(ErrorKind::TooLarge, operation).because(format_args!(
                "this process holds so much that ZooKeeper could not end its session: {OWNED_BYTES_MAX} \
                 bytes of paths at most; use shorter names, hold less, or spread it over several \
                 processes or coordinators"
            ))
        })
    }

    async fn recount(&self) -> Result<(), Failure> {
        let connection = self.verified().await?;
        self.owned.begin_recount();
        let paths = connection.ephemerals().await?;
        connection.confirm()?;
        self.owned.finish_recount(paths.iter().map(|path| bytes_of(path)).sum());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{OWNED_BYTES_MAX, OwnedBytes, lock};

    #[test]
    fn there_is_room_for_what_is_there_and_what_comes_up_to_the_limit() {
        let owned = Arc::new(OwnedBytes::default());
        owned.reserve(OWNED_BYTES_MAX - 10).unwrap().fill();
        let coming = owned.reserve(10).unwrap();
        assert!(owned.reserve(1).is_none(), "it is full");
        assert!(owned.reserve(0).is_some(), "what creates nothing goes on");
        drop(coming);
        owned.reserve(4).unwrap().fill();
        assert!(owned.reserve(7).is_none());
        owned.release(1);
        assert!(owned.reserve(7).is_some());
    }

    #[test]
    fn what_others_have_deleted_is_room_again_once_it_was_counted() {
        let owned = Arc::new(OwnedBytes::default());
        owned.reserve(OWNED_BYTES_MAX).unwrap().fill();
        owned.begin_recount();
        // This comes while the servers count.
        owned.release(100);
        owned.reserve(50).unwrap().fill();
        owned.finish_recount(1_000);
        assert_eq!(lock(&owned.accounts).existing, 1_050);
    }
}
