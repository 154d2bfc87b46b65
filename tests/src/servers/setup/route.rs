//! The route of one node to the servers, and the faults of its requests.

use std::any::Any;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::faults::CommitFault;
use crate::servers::Proxy;

/// The delay of each commit of a node with `YieldAlways`. It lets the caller poll before the commit
/// takes effect.
const YIELD: Duration = Duration::from_millis(2);

/// The connections of one node: a proxy in front of each server.
#[derive(Debug)]
pub struct Route {
    url: String,
    proxies: Vec<Proxy>,
    _gateways: Box<dyn Any + Send + Sync>,
}

impl Route {
    /// Creates a route on which `url` leads through `proxies`. The route keeps their `gateways`
    /// alive.
    #[must_use]
    pub fn new(url: String, proxies: Vec<Proxy>, gateways: impl Any + Send + Sync) -> Self {
        Self { url, proxies, _gateways: Box::new(gateways) }
    }

    /// The URL that leads through the proxies.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The proxy of each server.
    #[must_use]
    pub fn proxies(&self) -> &[Proxy] {
        &self.proxies
    }
}

/// The faults that a case has set for the requests of one node. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct RequestFaults(Arc<Mutex<Wanted>>);

#[derive(Debug, Default)]
pub(super) struct Wanted {
    pub(super) commits: VecDeque<CommitFault>,
    pub(super) renewals_fail: bool,
    pub(super) always_yields: bool,
}

impl RequestFaults {
    /// Takes the fault of the commit that has just reached a gateway.
    #[must_use]
    pub fn next_commit(&self) -> CommitFault {
        let mut wanted = self.wanted();
        match wanted.commits.pop_front().unwrap_or(CommitFault::Pass) {
            CommitFault::Pass if wanted.always_yields => CommitFault::Delay(YIELD),
            fault => fault,
        }
    }

    /// Whether the gateways should fail renewals.
    #[must_use]
    pub fn renewals_fail(&self) -> bool {
        self.wanted().renewals_fail
    }

    pub(super) fn wanted(&self) -> MutexGuard<'_, Wanted> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
