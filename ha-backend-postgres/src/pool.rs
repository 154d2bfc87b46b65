//! The connections of one session.
//!
//! A request that finds no idle connection has one opened, and takes the first that becomes
//! available: the new one, or one that another request gives back. So a session lives on a single
//! connection while logins hang or fail, as during the rotation of a password.

use std::ops::Deref;
use std::pin::pin;
use std::sync::{Arc, Mutex};

use ha_core::backend::lock;
use ha_core::runtime::within;
use ha_core::{Error, ErrorKind};
use tokio::sync::{Semaphore, oneshot, watch};

use crate::client::{Connection, Dialer};

/// How many idle connections a session keeps: one for requests, and one for renewals.
const IDLE_MAX: usize = 2;

#[derive(Debug)]
pub(crate) struct Pool {
    pub(crate) dialer: Arc<Dialer>,
    idle: Arc<Idle>,
}

/// A connection in use. It is closed unless it is [given back](Self::give_back).
pub(crate) struct Lent<'a> {
    pooled: Pooled,
    idle: &'a Idle,
}

/// A connection that counts as the pool's until it is dropped.
#[derive(Debug)]
struct Pooled {
    connection: Connection,
    count: watch::Sender<usize>,
}

#[derive(Debug)]
struct Idle {
    connections: Mutex<Vec<Pooled>>,
    /// How many connections the pool has: idle, in use, or on their way to a waiter.
    count: watch::Sender<usize>,
    /// One permit for each connection. It serves waiters in order, so requests cannot starve a renewal.
    available: Semaphore,
}

impl Pool {
    pub(crate) fn new(dialer: Dialer, first: Connection) -> Self {
        let idle = Idle {
            connections: Mutex::default(),
            count: watch::Sender::new(0),
            available: Semaphore::new(0),
        };
        idle.add(first);
        Self { dialer: Arc::new(dialer), idle: Arc::new(idle) }
    }

    /// Waits for a connection. It fails only if none can be opened, and none is given back in time.
    pub(crate) async fn take(&self, operation: &'static str) -> Result<Lent<'_>, Error> {
        let mut next = pin!(self.next_idle());
        let failure = loop {
            tokio::select! {
                biased;
                lent = &mut next => return Ok(lent),
                // After a success, an earlier waiter may have got the new connection.
                opened = self.open_another(operation) => if let Err(error) = opened { break error },
            }
        };
        let mut count = self.idle.count.subscribe();
        let given_back = async {
            tokio::select! {
                biased;
                lent = next => Some(lent),
                _ = count.wait_for(|count| *count == 0) => None,
            }
        };
        within(&**self.dialer.runtime(), self.dialer.config().timeout, given_back)
            .await
            .flatten()
            .ok_or(failure)
    }

    /// Closes the idle connections.
    pub(crate) fn clear(&self) {
        let mut connections = lock(&self.idle.connections);
        self.idle.available.forget_permits(connections.len());
        connections.clear();
    }

    async fn next_idle(&self) -> Lent<'_> {
        loop {
            // The semaphore is never closed. A forced yield would be taken for the lack of a connection.
            let permit = tokio::task::unconstrained(self.idle.available.acquire()).await;
            permit.into_iter().for_each(|permit| permit.forget());
            if let Some(pooled) = lock(&self.idle.connections).pop().filter(|it| it.connection.is_open()) {
                return Lent { pooled, idle: &self.idle };
            }
        }
    }

    /// Adds a connection to the idle ones. The login continues if the caller is served otherwise,
    /// or a busy session would never get its second connection.
    async fn open_another(&self, operation: &'static str) -> Result<(), Error> {
        let dialer = Arc::clone(&self.dialer);
        let idle = Arc::downgrade(&self.idle);
        let (report, outcome) = oneshot::channel();
        let task = async move {
            let opened = dialer.dial(operation).await;
            drop(report.send(opened.map(|connection| {
                if let Some(idle) = idle.upgrade() {
                    idle.add(connection);
                }
            })));
        };
        self.dialer.runtime().spawn("postgres-login", Box::pin(task));
        let stopped =
            |_| Err(Error::new(ErrorKind::Unavailable, operation).because("the runtime has stopped"));
        outcome.await.unwrap_or_else(stopped)
    }
}

impl Lent<'_> {
    pub(crate) fn give_back(self) {
        self.idle.keep(self.pooled);
    }
}

impl Deref for Lent<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.pooled.connection
    }
}

impl Drop for Pooled {
    fn drop(&mut self) {
        self.count.send_modify(|count| *count -= 1);
    }
}

impl Idle {
    fn add(&self, connection: Connection) {
        self.count.send_modify(|count| *count += 1);
        self.keep(Pooled { connection, count: self.count.clone() });
    }

    fn keep(&self, pooled: Pooled) {
        let mut connections = lock(&self.connections);
        if self.available.available_permits() < IDLE_MAX {
            connections.push(pooled);
            self.available.add_permits(1);
        }
    }
}
