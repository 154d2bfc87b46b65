//! The connections of one session.
//!
//! A session has one call of each kind under way at most: commits, listings, polls and renewals. So an
//! idle session keeps one or two connections, and a busy one four.

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::lock;
use ha_core::runtime::Instant;
use tokio::sync::{Notify, oneshot};

use crate::client::{Connection, Dialer};
use crate::error::unavailable;

/// A connection is closed after this time without use, before a proxy or a firewall forgets it.
const IDLE_MAX: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(crate) struct Pool {
    pub(crate) dialer: Dialer,
    /// Each with the time of its last use. The latest is last.
    idle: Mutex<Vec<(Instant, Connection)>>,
    returned: Notify,
}

impl Pool {
    pub(crate) fn new(dialer: Dialer) -> Arc<Self> {
        Arc::new(Self { dialer, idle: Mutex::default(), returned: Notify::new() })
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

    pub(crate) fn put(&self, connection: Connection) {
        lock(&self.idle).push((self.dialer.runtime.now(), connection));
        self.returned.notify_waiters();
    }

    /// Closes the idle connections. After one has failed, the others are likely to fail too.
    pub(crate) fn clear(&self) {
        lock(&self.idle).clear();
    }

    fn pop(&self) -> Option<Connection> {
        let now = self.dialer.runtime.now();
        let mut idle = lock(&self.idle);
        idle.retain(|(since, _)| now < *since + IDLE_MAX);
        idle.pop().map(|(_, connection)| connection)
    }

    /// Dials in a task, which outlives its caller. The server blocks a host that abandons many logins.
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
