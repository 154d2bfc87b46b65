//! How much a session owns, so that the servers can end it.
//!
//! A server ends a session by one transaction that names all nodes of the session. If that is
//! longer than about two megabytes, no follower can read it, and no server can read its own log
//! when it starts again. The whole ensemble is down then. So the paths are counted, and a session
//! takes nothing more before it comes so far.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use ha_core::runtime::Instant;
use ha_core::{Error, ErrorKind};

use crate::client::Failure;
use crate::session::SessionInner;
use crate::sync::lock;

/// How many bytes of paths a session owns at most. With the default `jute.maxbuffer` the servers
/// read transactions of 2,097,150 bytes. The rest is for the marker, the slots and the envelope.
const OWNED_BYTES_MAX: usize = 1_900_000;

/// How often the servers are asked at most what the session owns.
const COUNTED_EVERY: Duration = Duration::from_secs(10);

/// How many bytes a path takes in the transaction.
pub(crate) fn bytes_of(path: &str) -> usize {
    path.len() + 4
}

/// What a session owns, in bytes of paths.
#[derive(Debug, Default)]
pub(crate) struct Owned {
    state: Mutex<State>,
    counting: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Debug, Default)]
struct State {
    /// What exists. What others have deleted is in it, too, until it is counted.
    there: usize,
    /// What commits under way may create.
    coming: usize,
    /// What has come since the servers were asked.
    since: usize,
}

/// Room for what a commit creates. Dropped, it is given back.
#[derive(Debug)]
pub(crate) struct Room<'a> {
    owned: &'a Owned,
    bytes: usize,
}

impl Owned {
    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Room for so many bytes more, if there is any.
    fn take(&self, bytes: usize) -> Option<Room<'_>> {
        let mut state = self.state();
        let is_too_much = bytes > 0 && state.there + state.coming + bytes > OWNED_BYTES_MAX;
        if is_too_much {
            return None;
        }
        state.coming += bytes;
        Some(Room { owned: self, bytes })
    }

    /// So many bytes were deleted.
    pub(crate) fn release(&self, bytes: usize) {
        let mut state = self.state();
        state.there = state.there.saturating_sub(bytes);
    }

    /// The servers have told all that there is.
    fn correct(&self, there: usize) {
        let mut state = self.state();
        state.there = there + state.since;
    }
}

impl Room<'_> {
    /// It was created.
    pub(crate) fn fill(mut self) {
        let bytes = std::mem::take(&mut self.bytes);
        let mut state = self.owned.state();
        state.coming -= bytes;
        state.there += bytes;
        state.since += bytes;
    }
}

impl Drop for Room<'_> {
    fn drop(&mut self) {
        self.owned.state().coming -= self.bytes;
    }
}

impl SessionInner {
    /// Room for a commit that creates so many bytes of paths.
    pub(crate) async fn room(
        self: &Arc<Self>,
        bytes: usize,
        operation: &'static str,
    ) -> Result<Room<'_>, Error> {
        if let Some(room) = self.owned.take(bytes) {
            return Ok(room);
        }
        // Others may have deleted a part of it. One at a time asks, and not each of thousands.
        let mut counted = self.owned.counting.lock().await;
        if counted.is_none_or(|last| self.now() >= last + COUNTED_EVERY) {
            if let Err(failure) = self.count_owned().await {
                return Err(self.settled(failure, operation).await);
            }
            *counted = Some(self.now());
        }
        drop(counted);
        self.owned.take(bytes).ok_or_else(|| {
            Error::new(ErrorKind::TooLarge, operation).because(format_args!(
                "this process holds so much that ZooKeeper could not end its session: {OWNED_BYTES_MAX} bytes of \
                 paths at most; use shorter names, hold less, or spread it over several processes or coordinators"
            ))
        })
    }

    async fn count_owned(self: &Arc<Self>) -> Result<(), Failure> {
        let connection = self.connected(self.give_up_at()).await?;
        self.owned.state().since = 0;
        let paths = connection.ephemerals().await?;
        self.owned.correct(paths.iter().map(|path| bytes_of(path)).sum());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{OWNED_BYTES_MAX, Owned};

    #[test]
    fn there_is_room_for_what_is_there_and_what_comes_up_to_the_limit() {
        let owned = Owned::default();
        owned.take(OWNED_BYTES_MAX - 10).unwrap().fill();
        let coming = owned.take(10).unwrap();
        assert!(owned.take(1).is_none(), "it is full");
        assert!(owned.take(0).is_some(), "what creates nothing goes on");
        drop(coming);
        owned.take(4).unwrap().fill();
        assert!(owned.take(7).is_none());
        owned.release(1);
        assert!(owned.take(7).is_some());
    }

    #[test]
    fn what_others_have_deleted_is_room_again_once_it_was_counted() {
        let owned = Owned::default();
        owned.take(OWNED_BYTES_MAX).unwrap().fill();
        owned.state().since = 0;
        // This comes while the servers count.
        owned.release(100);
        owned.take(50).unwrap().fill();
        owned.correct(1_000);
        assert_eq!(owned.state().there, 1_050);
    }
}
