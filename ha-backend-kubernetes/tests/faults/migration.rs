//! The manual's way from a Lease election to the toolkit, as a rolling update of three releases.
//!
//! The old election follows client-go's algorithm, which the Lease libraries for kube-rs share.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed::{self, LONG};
use ha_conformance::timed_out;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use kube::config::Kubeconfig;
use kube::{Api, Client};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::{Shared, TTL, fresh, node};

pub(crate) const TESTS: &[Shared] = ha_conformance::tests!("migration":
    a_release_that_holds_both_leaves_no_second_leader,
    a_direct_rolling_update_has_two_leaders,
);

const RETRY_PERIOD: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug)]
enum Release {
    Lease,
    Both,
    Toolkit,
}

/// Counts the pods that do the leader's work.
#[derive(Default)]
struct Leaders {
    now: AtomicUsize,
    most: AtomicUsize,
}

impl Leaders {
    async fn work(&self) {
        struct Working<'a>(&'a AtomicUsize);
        impl Drop for Working<'_> {
            fn drop(&mut self) {
                self.0.fetch_sub(1, SeqCst);
            }
        }
        self.most.fetch_max(self.now.fetch_add(1, SeqCst) + 1, SeqCst);
        let _working = Working(&self.now);
        std::future::pending().await
    }
}

/// One pod's part in the election on the Lease "controller".
struct Elector {
    leases: Api<Lease>,
    pod: String,
    /// The record that it saw last, and since when.
    seen: Option<(LeaseSpec, Instant)>,
}

impl Elector {
    async fn acquire_or_renew(&mut self) -> bool {
        let mut lease = self.leases.get("controller").await.unwrap();
        let spec = lease.spec.take().unwrap_or_default();
        self.seen.take_if(|(seen, _)| *seen != spec);
        let (spec, since) = self.seen.get_or_insert((spec, Instant::now()));
        if spec.holder_identity.as_ref().is_some_and(|holder| *holder != self.pod) && since.elapsed() < TTL {
            return false;
        }
        let (holder_identity, renew_time) = (Some(self.pod.clone()), Some(MicroTime(Timestamp::now())));
        lease.spec = Some(LeaseSpec { holder_identity, renew_time, ..LeaseSpec::default() });
        self.leases.replace("controller", &PostParams::default(), &lease).await.is_ok()
    }

    async fn lead(mut self, work: impl AsyncFn()) {
        loop {
            while !self.acquire_or_renew().await {
                sleep(RETRY_PERIOD).await;
            }
            let renew = async {
                while timeout(TTL / 2, self.acquire_or_renew()).await == Ok(true) {
                    sleep(RETRY_PERIOD).await;
                }
            };
            tokio::select! { () = renew => {} () = work() => {} }
        }
    }
}

/// Replaces two pods one by one, each new pod first. Returns the most leaders that worked at once.
async fn roll_out(cluster: &Kubernetes, namespace: &str, releases: &[Release]) -> usize {
    let (url, leaders) = (fresh(cluster, namespace), Arc::new(Leaders::default()));
    let client = Client::try_from(Kubeconfig::read_from(cluster.administrator()).unwrap()).unwrap();
    let leases: Api<Lease> = Api::namespaced(client, namespace);
    let metadata = ObjectMeta { name: Some("controller".to_owned()), ..ObjectMeta::default() };
    leases.create(&PostParams::default(), &Lease { metadata, spec: None }).await.unwrap();

    let mut pods: Vec<JoinHandle<()>> = Vec::new();
    for (number, release) in releases.iter().flat_map(|release| [*release; 2]).enumerate() {
        let elector = Elector { leases: leases.clone(), pod: format!("pod-{number}"), seen: None };
        let (node, shared) = (node(&url, &elector.pod).connect().await.unwrap(), Arc::clone(&leaders));
        pods.push(tokio::task::spawn_local(async move {
            let election = node.election("controller").unwrap();
            let lead_here = async || election.run(|_| shared.work()).await.unwrap();
            match release {
                Release::Lease => elector.lead(async || shared.work().await).await,
                Release::Both => elector.lead(lead_here).await,
                Release::Toolkit => lead_here().await,
            }
        }));
        sleep(TTL / 2).await;
        if pods.len() > 2 {
            let old = pods.remove(0);
            old.abort();
            assert!(old.await.unwrap_err().is_cancelled());
        }
        let lead = async {
            while leaders.now.load(SeqCst) == 0 {
                sleep(RETRY_PERIOD).await;
            }
        };
        timeout(LONG, lead)
            .await
            .unwrap_or_else(|_late| timed_out(format!("no leader beside pod {number} of {release:?}")));
    }
    leaders.most.load(SeqCst)
}

fn most_leaders(cluster: &Kubernetes, namespace: &str, releases: &[Release]) -> usize {
    testbed::run(tokio::task::LocalSet::new().run_until(roll_out(cluster, namespace, releases)))
}

fn a_release_that_holds_both_leaves_no_second_leader(cluster: &Kubernetes) {
    assert_eq!(most_leaders(cluster, "both", &[Release::Lease, Release::Both, Release::Toolkit]), 1);
}

fn a_direct_rolling_update_has_two_leaders(cluster: &Kubernetes) {
    assert_eq!(most_leaders(cluster, "direct", &[Release::Lease, Release::Toolkit]), 2);
}
