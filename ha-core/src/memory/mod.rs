//! The in-memory backend: the executable specification of the contract in [`spi`](crate::spi).
//!
//! It does exactly what the contract says, in the simplest way. It has one lock, and it finishes
//! each commit in the first poll. Read it to see what the conformance suite expects of any backend.
//!
//! It serves one process. Tasks and threads that share a store exclude each other, but not other
//! processes. All data is lost when the process ends. It is meant for tests, examples and services
//! that run alone, and is never chosen by default.
//!
//! A store reads the time from the runtimes of its sessions, so they must share one clock.

// A call enters at `session`, takes the lock of the `store`, and acts on one `namespace`. A
// namespace keeps each collection in a `table`, its sessions in `expiry` and its watchers in
// `watch`. `contents` has the rules of reads and transactions.
//
// Those files call a few hooks of `faults`, which tests use to delay requests and roll the store
// back. Until a fault is injected, those hooks only count requests.

mod contents;
mod expiry;
mod faults;
mod namespace;
mod session;
mod store;
mod table;
#[cfg(test)]
mod tests;
mod watch;

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::Duration;

use async_trait::async_trait;

pub(crate) use contents::Contents;
pub use faults::{Faults, RequestFault, Snapshot, Stats};
pub(crate) use table::Tables;

use crate::error::{Error, ErrorKind};
use crate::memory::session::MemorySession;
use crate::memory::store::Store;
use crate::spi::{Backend, Capabilities, Name, Scope, Session, SessionRequest};
use crate::sync::lock;
use crate::token::Ttl;

/// A store in the memory of this process. Clones share it.
#[derive(Clone, Debug)]
pub struct MemoryBackend {
    store: Arc<Store>,
}

impl MemoryBackend {
    /// Creates a private store. It lives until its last clone and its last session are dropped.
    #[must_use]
    pub fn new() -> Self {
        Self { store: Arc::default() }
    }

    /// The store `name` of this process. The first call creates it, and it lives until the process
    /// ends.
    ///
    /// Each version of this crate in a program has its own stores, which do not exclude each other.
    ///
    /// # Errors
    /// `InvalidInput` if `name` is not a [`Name`].
    pub fn named(name: &str) -> Result<Self, Error> {
        static STORES: Mutex<BTreeMap<Name, MemoryBackend>> = Mutex::new(BTreeMap::new());
        let name = Name::parse(name)?;
        Ok(lock(&STORES).entry(name).or_default().clone())
    }
}

impl Default for MemoryBackend {
    fn default() -> Self {
        Self::new()
    }
}

#[async_trait]
impl Backend for MemoryBackend {
    fn capabilities(&self) -> &Capabilities {
        capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        check_ttl(request.ttl)?;
        let session = Arc::new(faults::open(Arc::clone(&self.store), request).await?);
        let reaper = expiry::reap_while_alive(
            Arc::downgrade(session.store()),
            session.namespace(),
            session.id().clone(),
            Arc::clone(session.runtime()),
        );
        session.runtime().spawn("memory-reaper", Box::pin(reaper));
        Ok(Arc::new(MemorySession::new(session)))
    }
}

/// The capabilities of every memory store.
fn capabilities() -> &'static Capabilities {
    static CAPABILITIES: LazyLock<Capabilities> = LazyLock::new(|| {
        let mut capabilities = Capabilities::new("memory", Scope::Threads);
        capabilities.ttl_min = Ttl::MIN;
        capabilities.ttl_max = Ttl::MAX;
        capabilities.expiry_slack = Duration::from_millis(50);
        capabilities.operations_max = 1_000;
        capabilities.lists_collections = true;
        capabilities.has_clock = true;
        capabilities.commits_inline = true;
        capabilities.watches_tell_values = true;
        capabilities.watches_tell_touches = true;
        capabilities.watches_keep_order = true;
        capabilities.takes = true;
        capabilities.settles_with_takes = true;
        capabilities
    });
    &CAPABILITIES
}

fn check_ttl(ttl: Option<Duration>) -> Result<(), Error> {
    let Capabilities { ttl_min, ttl_max, .. } = capabilities();
    match ttl {
        Some(ttl) if ttl < *ttl_min || ttl > *ttl_max => {
            Err(Error::new(ErrorKind::InvalidInput, "open session")
                .on(format_args!("with a ttl of {ttl:?}"))
                .because(format_args!("the memory backend takes a ttl of {ttl_min:?} to {ttl_max:?}")))
        }
        _ => Ok(()),
    }
}
