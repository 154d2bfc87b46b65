//! Redis under the suite: which commands are commits and renewals, and how a server forgets.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::setup::{Deployment, RequestFaults, Route, Setup};
use ha_conformance::servers::{Folder, Proxy, administrator};
use ha_conformance::{CommitFault, FaultKind, InTime, Need};
use ha_core::spi::{Backend, Name, SessionId};

use super::forget;
use super::gateway::{Fate, Kind};
use super::servers::{Servers, Topology, Ways, connect};

/// No server dies here, and one that is late on a busy machine is not to be replaced.
const DOWN_AFTER: Duration = Duration::from_secs(15);

/// A replaced primary may still answer reads, and watches report values.
const LACKS: &[Need] = &[Need::LinearizableReads, Need::Touches];

/// Judges the backend on servers of this `program`.
pub(crate) fn run(name: &'static str, program: &str, topology: Topology) -> ExitCode {
    let builder = Redis::builder().program(program).down_after(DOWN_AFTER);
    Setup::named(name, Duration::from_secs(2)).without(LACKS).run(|| Servers::start(topology, builder))
}

#[async_trait]
impl Deployment for Servers {
    fn folder(&self) -> &Folder {
        match self {
            Self::Watched(redis) => redis.folder(),
            Self::Cluster(cluster) => cluster.folder(),
        }
    }

    fn url(&self) -> String {
        self.url()
    }

    /// The cases mix ttls.
    fn connect(&self, url: &str) -> Arc<dyn Backend> {
        connect(&format!("{url}&hold=1h"))
    }

    fn route(&self, faults: &RequestFaults) -> Route {
        let faults = faults.clone();
        let mut ways = Ways::to(self, move |kind| fate(&faults, kind));
        Route::new(ways.url(), std::mem::take(&mut ways.servers), ways)
    }

    fn offers(&self, _: FaultKind) -> bool {
        true
    }

    /// Moves the deadline into the past. The next script ends the session.
    async fn expire(&self, session: &SessionId, namespaces: &[Name]) {
        let is_moved = |namespace: &&Name| {
            let (server, key) =
                (self.primary_of(namespace.as_str()), format!("ha:{{{namespace}}}:deadlines"));
            server.tell(&["ZADD", &key, "XX", "CH", "1", session.as_str()]) == ["1"]
        };
        let namespace = namespaces.iter().find(is_moved).unwrap();
        administrator::session(&*connect(&self.url()), namespace).await.close().await.unwrap();
    }

    /// Keeps the node from its mailbox until it gives that up. One broken connection interrupts
    /// nothing.
    async fn interrupt_watches(&self, route: &Route) {
        let connections = || route.proxies().iter().map(Proxy::connections).sum::<u64>();
        let tried = connections() + 5;
        let loading = "-LOADING Redis is loading the dataset in memory\r\n";
        route.proxies().iter().for_each(|proxy| proxy.answer(loading));
        let until_tried = async {
            while connections() < tried {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), until_tried).await.in_time();
        route.proxies().iter().for_each(Proxy::heal);
    }

    fn record(&self, namespace: &Name) {
        forget::record(self.primary_of(namespace.as_str()), namespace);
    }

    fn forget(&self, namespace: &Name, hold: Duration) {
        forget::forget(self.primary_of(namespace.as_str()), namespace, hold);
    }
}

fn fate(faults: &RequestFaults, kind: Kind) -> Fate {
    match kind {
        Kind::Renewal if faults.renewals_fail() => Fate::LoseRequest,
        Kind::Commit | Kind::Take => match faults.next_commit() {
            CommitFault::LoseRequest => Fate::LoseRequest,
            CommitFault::LoseReply => Fate::LoseReply,
            CommitFault::Delay(delay) => Fate::Delay(delay),
            _ => Fate::Pass,
        },
        _ => Fate::Pass,
    }
}
