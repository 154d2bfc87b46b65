//! etcd under the suite: which requests are commits and renewals, and how a lease ends.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_backend_etcd::client::messages::LeaseRevokeRequest;
use ha_conformance::servers::etcd::{Etcd, EtcdBuilder, Member};
use ha_conformance::servers::setup::{Deployment, RequestFaults, Route, Setup};
use ha_conformance::servers::{Call, Fate, Folder, Gateway, Proxy};
use ha_conformance::{CommitFault, FaultKind, Need};
use ha_core::spi::{Backend, Name, SessionId};

use super::{bare, url, wire};

/// A restored cluster ends all sessions, and watches report values.
const LACKS: &[Need] = &[Need::Fault(FaultKind::Forget), Need::Touches];

/// The path of a renewal.
const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";

/// What etcd answers to a renewal that it cannot pass on to the leader.
const UNAVAILABLE: u16 = 14;

/// Judges the backend on the cluster that `builder` starts.
pub(crate) fn run(name: &'static str, builder: EtcdBuilder) -> ExitCode {
    Setup::named(name, Duration::from_secs(2)).without(LACKS).run(|| builder.start().map(Cluster))
}

#[derive(Debug)]
struct Cluster(Etcd);

#[async_trait]
impl Deployment for Cluster {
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
            Gateway::start(server, move |call| fate(&faults, call))
        };
        let gateways: Vec<Gateway> =
            self.0.members().iter().map(Member::client_address).map(gateway).collect();
        let proxies: Vec<Proxy> = gateways.iter().map(|gateway| Proxy::start(gateway.address())).collect();
        Route::new(url::url_of(proxies.iter().map(Proxy::address)), proxies, gateways)
    }

    /// Revokes the lease behind the session, as etcd does when its ttl has passed.
    async fn expire(&self, session: &SessionId, _: &[Name]) {
        let lease = i64::from_str_radix(session.as_str(), 16).unwrap();
        bare::ask(&self.0, LeaseRevokeRequest { id: lease }).await;
    }
}

fn fate(faults: &RequestFaults, call: &Call<'_>) -> Fate {
    if call.path == KEEP_ALIVE && faults.renewals_fail() {
        return Fate::Refuse(UNAVAILABLE, "etcdserver: request timed out");
    }
    if call.path != wire::TXN || !wire::is_commit(call.message) {
        return Fate::Pass;
    }
    match faults.next_commit() {
        CommitFault::LoseRequest => Fate::LoseRequest,
        CommitFault::LoseReply => Fate::LoseReply,
        CommitFault::Delay(delay) => Fate::Delay(delay),
        _ => Fate::Pass,
    }
}
