//! A backend for any store that can compare and swap one object.
//!
//! An adapter implements [`CasStore`] and [`Objects`]: read, swap, delete, list and watch.
//! [`CasBackend`] builds the whole [contract](crate::spi) on them, including sessions, expiry,
//! commits that happen exactly once, and the detection of lost data.
//! [`docs/writing-a-backend.md`](crate::manual) shows an adapter for Consul.
//!
//! Each namespace has two kinds of objects:
//!
//! * The **state** holds all entries and sessions. A commit reads it, applies the transaction, and
//!   swaps the result in. Every commit therefore rewrites the state and sends it to every node. That
//!   suits elections, locks, groups, partitions and jobs, but not a busy queue.
//! * Each session has a small **lease**, which it rewrites to prove that it lives. Renewals therefore
//!   never compete with commits.
//!
//! The store expires nothing. The sessions watch each other's leases, so the entries of a dead
//! process stay until another session has run for one ttl.

// `docs/adr/0040-compare-and-swap.md` argues why this is safe.
//
// A call enters at `session`. The `writer` turns transactions into swaps of the `state`, within the
// `budget`. The `replica` keeps the newest state that the session has seen, and serves its watches.
// `lease` renews this session, `expiry` ends dead ones, and `history` begins anew after lost data.
// `contention` spaces out the swaps of sessions that compete.

mod budget;
mod client;
mod contention;
mod expiry;
mod format;
#[cfg(test)]
mod fuzz_test;
mod history;
mod lease;
mod recipes;
mod replica;
mod session;
mod state;
mod store;
mod watch;
mod writer;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

pub use store::{CasStore, Object, ObjectId, Objects, Update, Updates, Version, Watched};

use crate::backend::check_ttl;
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::spi::{Backend, Capabilities, Scope, Session, SessionRequest};
use history::Histories;

/// The limits of a [`CasBackend`]. Start from [`new`](Self::new), and set the fields that differ.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CasSettings {
    /// The name of the backend, as its URL scheme.
    pub backend: &'static str,
    /// The largest object that the store accepts, in bytes.
    ///
    /// Above three quarters of it, additions of persistent data fail with `TooLarge`. The rest is
    /// reserved for results, grants and sessions.
    pub bytes_max: usize,
    /// How many bytes all nodes of a namespace together may write per second, on average. The default
    /// is 256 KiB: a store that keeps ten minutes of old versions then needs 150 MiB for them.
    pub write_rate: u64,
    /// How many bytes they may write beyond that rate after a quiet time. The default is 32 MiB.
    pub write_burst: u64,
    /// The shortest ttl. The default is 2 s, because renewals do not count against the write rate.
    pub ttl_min: Duration,
    /// How long one request may take. The default is 3 s.
    pub timeout: Duration,
    /// Whether a session raises that timeout to a third of its ttl, up to a minute. It does by default,
    /// so that a longer ttl also outlasts a slower store.
    pub timeout_follows_ttl: bool,
    /// The least time for which nothing is granted after the state was lost. The hold also covers the
    /// longest ttl that this process has seen, or that a remaining lease names.
    pub hold: Duration,
    /// Whether a namespace with neither a state nor leases grants at once. By default it waits one
    /// ttl, because both may have been deleted under a running holder.
    pub trusts_first_use: bool,
}

impl CasSettings {
    /// The default settings for a store whose objects have at most `bytes_max` bytes.
    #[must_use]
    pub fn new(backend: &'static str, bytes_max: usize) -> Self {
        Self {
            backend,
            bytes_max,
            write_rate: 256 << 10,
            write_burst: 32 << 20,
            ttl_min: Duration::from_secs(2),
            timeout: Duration::from_secs(3),
            timeout_follows_ttl: true,
            hold: Duration::ZERO,
            trusts_first_use: false,
        }
    }

    /// The settings of a session with `ttl`.
    fn of_session(&self, ttl: Option<Duration>) -> Self {
        let follows_ttl = self.timeout_follows_ttl && !planted(Bug::TimeoutIgnoresTtl);
        let ttl = if follows_ttl { ttl } else { None };
        let timeout = self.timeout.max((ttl.unwrap_or_default() / 3).min(Duration::from_secs(60)));
        Self { timeout, ..self.clone() }
    }

    fn capabilities(&self) -> Capabilities {
        let mut capabilities = Capabilities::new(self.backend, Scope::Hosts);
        capabilities.ttl_min = self.ttl_min;
        capabilities.ttl_step = Duration::from_millis(1);
        // Each renewal reaches every node, and races the one before it. This outlasts a webhook of 3 s.
        capabilities.renewal_timeout = Duration::from_secs(4);
        capabilities.expiry_slack = Duration::from_secs(2);
        capabilities.expiry_needs_session = true;
        capabilities.sessions_outlive_discontinuity = false;
        capabilities.lists_collections = true;
        capabilities.watches_tell_values = true;
        capabilities.takes = true;
        capabilities.settles_with_takes = true;
        if !self.trusts_first_use {
            capabilities.hold_advice =
                "if this namespace is certainly new, `?first_use=grant` in the url avoids it";
        }
        capabilities
    }
}

/// The backend on a [`CasStore`].
#[derive(Debug)]
pub struct CasBackend {
    store: Arc<dyn CasStore>,
    settings: CasSettings,
    capabilities: Capabilities,
    histories: Histories,
}

impl CasBackend {
    /// Creates the backend. This does not connect.
    #[must_use]
    pub fn new(store: Arc<dyn CasStore>, settings: CasSettings) -> Self {
        Self { store, capabilities: settings.capabilities(), settings, histories: Histories::default() }
    }
}

#[async_trait]
impl Backend for CasBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        check_ttl(&self.capabilities, request.ttl)?;
        session::open(self, &request).await
    }
}
