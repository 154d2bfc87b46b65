//! ZooKeeper under the suite: which requests are commits.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use ha_conformance::servers::setup::{Deployment, RequestFaults, Route, Setup};
use ha_conformance::servers::zookeeper::{Fate, Gateway, Member, ZooKeeper};
use ha_conformance::servers::{Folder, Proxy};
use ha_conformance::{CommitFault, FaultKind, Need};
use ha_core::spi::Backend;

use super::{url, wire};

/// A grant is valid for half of it.
const TTL: Duration = Duration::from_secs(3);

/// A restored ensemble ends all sessions.
const LACKS: &[Need] = &[Need::Fault(FaultKind::Forget)];

/// Judges the backend on so many servers.
pub(crate) fn run(name: &'static str, members: usize) -> ExitCode {
    Setup::named(name, TTL).without(LACKS).run(|| ZooKeeper::builder().members(members).start().map(Ensemble))
}

#[derive(Debug)]
struct Ensemble(ZooKeeper);

impl Deployment for Ensemble {
    fn folder(&self) -> &Folder {
        self.0.folder()
    }

    fn url(&self) -> String {
        url::url(&self.0)
    }

    fn connect(&self, url: &str) -> Arc<dyn Backend> {
        url::connect(url)
    }

    fn route(&self, faults: &RequestFaults) -> Route {
        let gateway = |server: SocketAddr| {
            let faults = faults.clone();
            Gateway::start(server, move |request| fate(&faults, request))
        };
        let gateways: Vec<Gateway> =
            self.0.members().iter().map(Member::client_address).map(gateway).collect();
        let proxies: Vec<Proxy> = gateways.iter().map(|gateway| Proxy::start(gateway.address())).collect();
        Route::new(url::url_of(proxies.iter().map(Proxy::address)), proxies, gateways)
    }

    /// On the wire a renewal looks like the barrier in front of a listing.
    fn sees_renewals(&self) -> bool {
        false
    }
}

fn fate(faults: &RequestFaults, request: &[u8]) -> Fate {
    if !wire::is_commit(request) {
        return Fate::Pass;
    }
    match faults.next_commit() {
        CommitFault::LoseRequest => Fate::LoseRequest,
        CommitFault::LoseReply => Fate::LoseReply,
        CommitFault::Delay(delay) => Fate::Delay(delay),
        _ => Fate::Pass,
    }
}
