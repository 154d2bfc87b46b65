//! The connections of one session.
//!
//! A session has one call of each kind under way at most: commits, listings, polls and renewals. It has
//! up to two waits. So an idle session keeps one or two connections, and a busy one six.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::lock;
use ha_core::runtime::Instant;
use tokio::sync::{Notify, oneshot};

use crate::client::Dialer;
use crate::connection::Connection;
use crate::error::unavailable;

/// A connection is closed after this time without use, before a proxy or a firewall forgets it.
const IDLE_MAX: Duration = Duration::from_secs(20);
/// The least time between two logins for a spare connection.
const SPARE_EVERY: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Pool {
    pub(crate) dialer: Dialer,
    /// Each with the time of its last use. The latest is last.
    idle: Mutex<Vec<(Instant, Connection)>>,
    returned: Notify,
    spare_dialed: Mutex<Option<Instant>>,
    is_closed: AtomicBool,
}

impl Pool {
    pub(crate) fn new(dialer: Dialer) -> Arc<Self> {
        Arc::new(Self {
            dialer,
            idle: Mutex::default(),
            returned: Notify::new(),
            spare_dialed: Mutex::default(),
            is_closed: AtomicBool::new(false),
        })
    }

    /// Takes the first connection that becomes available, a new one or a returned one. So a renewal
    /// gets through while logins hang or are refused.
    pub(crate) async fn take(self: &Arc<Self>, operation: &'static str) -> Result<Connection, Error> {
        if let Some(connection) = self.pop() {
            return Ok(connection);
        }
        let mut dialed = self.dial(operation);
        loop {
            let mut returned = pin!(self.returned.notified());
            returned.as_mut().enable();
            if let Some(connection) = self.pop() {
                return Ok(connection);
            }
            tokio::select! {
                biased;
                dialed = &mut dialed => return dialed.unwrap_or_else(|_| Err(unavailable(operation, "the runtime has ended"))),
                () = returned => {}
            }
        }
    }

    /// Takes an idle connection if another one remains, so that a renewal needs no login. Otherwise it dials
    /// one for the next time.
    pub(crate) fn spare(self: &Arc<Self>) -> Option<Connection> {
        let now = self.dialer.runtime.now();
        {
            let mut idle = self.idle();
            // Not the latest, so that two connections take turns and neither grows old.
            if let Some(at) = idle.len().checked_sub(2) {
                return Some(idle.remove(at).1);
            }
        }
        let mut dialed = lock(&self.spare_dialed);
        if dialed.is_none_or(|at| now >= at + SPARE_EVERY) {
            *dialed = Some(now);
            drop(self.dial("wait for a change"));
        }
        None
    }

    pub(crate) fn put(&self, connection: Connection) {
        if self.is_closed.load(Ordering::Relaxed) {
            return;
        }
        lock(&self.idle).push((self.dialer.runtime.now(), connection));
        self.returned.notify_waiters();
    }

    /// Closes the idle connections. After one has failed, the others are likely to fail too.
    pub(crate) fn clear(&self) {
        lock(&self.idle).clear();
    }

    /// Closes the idle connections, and waits briefly until the server knows.
    pub(crate) async fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        self.clear();
        self.dialer.connector.finish().await;
    }

    fn pop(&self) -> Option<Connection> {
        self.idle().pop().map(|(_, connection)| connection)
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(Instant, Connection)>> {
        let now = self.dialer.runtime.now();
        let mut idle = lock(&self.idle);
        idle.retain(|(since, _)| now < *since + IDLE_MAX);
        idle
    }

    /// Dials in a task, which outlives its caller. If the caller has left, the connection idles.
    fn dial(self: &Arc<Self>, operation: &'static str) -> oneshot::Receiver<Result<Connection, Error>> {
        let (sender, dialed) = oneshot::channel();
        let dialer = self.dialer.clone();
        let pool = Arc::downgrade(self);
        let task = async move {
            if let Err(Ok(connection)) = sender.send(dialer.dial(operation).await)
                && let Some(pool) = pool.upgrade()
            {
                pool.put(connection);
            }
        };
        self.dialer.runtime.spawn("mysql-dial", Box::pin(task));
        dialed
    }
}
