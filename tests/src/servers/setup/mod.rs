//! Runs the suite on real servers, with one harness for all backends.
//!
//! A backend implements [`Deployment`], which holds only what depends on its protocol.
//! [`Setup::run`] starts the servers once for all cases. Each node of each case reaches them by its
//! own [`Route`]:
//!
//! ```text
//! backend ── proxy ── gateway ── server
//!            bytes:   requests:
//!            cut,     lost, late,
//!            slow     refused
//! ```

mod route;
mod store;

use std::fmt;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::spi::{Backend, Name, SessionId};

use super::{Folder, Proxy, administrator};
use crate::Case;
use crate::case::Need;
use crate::faults::FaultKind;
use crate::harness::{Harness, Missing, Store};
use crate::runner::Suite;
pub use route::{RequestFaults, Route};
use store::CaseStore;

/// Running servers, and the operations on them that depend on the backend.
#[async_trait]
pub trait Deployment: fmt::Debug + Send + Sync + 'static {
    /// The folder with the logs of the servers.
    fn folder(&self) -> &Folder;

    /// The URL that leads straight to the servers.
    fn url(&self) -> String;

    /// Builds a backend from `url`, as a process would.
    fn connect(&self, url: &str) -> Arc<dyn Backend>;

    /// Starts a new route to the servers. Its gateways ask `faults` about each request.
    fn route(&self, faults: &RequestFaults) -> Route;

    /// Whether the gateways can tell a renewal from other requests. If not, a
    /// [`FaultInjector`](crate::FaultInjector) fails the renewals in front of the backend.
    fn sees_renewals(&self) -> bool {
        true
    }

    /// Whether faults of this kind can be injected. The default offers all except rollbacks.
    fn offers(&self, kind: FaultKind) -> bool {
        kind != FaultKind::Forget
    }

    /// Ends `session` as if its ttl had passed. It is in one of `namespaces`.
    async fn expire(&self, session: &SessionId, _namespaces: &[Name]) {
        administrator::end(&*self.connect(&self.url()), session).await;
    }

    /// Makes the watches on `route` miss what is committed next.
    async fn interrupt_watches(&self, route: &Route) {
        route.proxies().iter().for_each(Proxy::reset);
    }

    /// Saves the present state of `namespace`. Only called if [`FaultKind::Forget`] is offered.
    fn record(&self, namespace: &Name) {
        panic!("{self:?} cannot record {namespace}");
    }

    /// Rolls `namespace` back to the saved state, and holds grants back for `_hold`.
    fn forget(&self, namespace: &Name, _hold: Duration) {
        panic!("{self:?} cannot roll {namespace} back");
    }
}

/// One arrangement of servers that the suite runs on, such as three members of etcd.
#[derive(Debug)]
pub struct Setup {
    name: &'static str,
    ttl: Duration,
    lacks: Vec<Need>,
    why_no_moves: Option<&'static str>,
}

impl Setup {
    /// A setup whose sessions can be as short as `ttl`.
    #[must_use]
    pub fn named(name: &'static str, ttl: Duration) -> Self {
        Self { name, ttl, lacks: Vec::new(), why_no_moves: None }
    }

    /// Declares what the store lacks, as [`Suite::without`] does.
    #[must_use]
    pub fn without(mut self, needs: &[Need]) -> Self {
        self.lacks.extend(needs);
        self
    }

    /// Declares that no namespace can be moved or restored in this setup. Those cases show as ignored, with
    /// `reason`.
    #[must_use]
    pub fn without_moves(self, reason: &'static str) -> Self {
        Self { why_no_moves: Some(reason), ..self }
    }

    /// Runs the suite on the servers that `start` returns, as [`Suite::run_short`] does.
    /// The logs of the servers stay if a case fails.
    #[must_use]
    pub fn run<D: Deployment>(self, start: impl FnOnce() -> Result<D, Missing>) -> ExitCode {
        let servers = start().map(|servers| Arc::new(servers) as Arc<dyn Deployment>);
        let lacks = self.lacks.clone();
        let code = Suite::new(Running { setup: self, servers: servers.clone() }).without(&lacks).run_short();
        if let Ok(servers) = servers
            && code != ExitCode::SUCCESS
        {
            servers.folder().keep();
            eprintln!("the logs of the servers are in {}", servers.folder().path().display());
        }
        code
    }
}

#[derive(Debug)]
struct Running {
    setup: Setup,
    servers: Result<Arc<dyn Deployment>, Missing>,
}

impl Harness for Running {
    fn name(&self) -> &str {
        self.setup.name
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        Ok(Arc::new(CaseStore::new(self.servers.clone()?)))
    }

    fn ttl(&self) -> Duration {
        self.setup.ttl
    }

    fn margin(&self) -> Duration {
        Duration::from_secs(4)
    }

    fn exceeded_limit(&self, case: &Case) -> Option<String> {
        // A restore closes its target as a move does.
        let moves = case.name.starts_with("moving::") || case.guarantee == "G385";
        if moves { self.setup.why_no_moves.map(str::to_owned) } else { None }
    }
}
