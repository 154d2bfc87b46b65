//! What only a real API server shows: rights, credentials, restores, and processes that are killed.
//!
//! The tests share one server, each in a Kubernetes namespace of its own. Those of `outages` break
//! theirs, so each starts one.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod migration;
// The library has no unit tests, which would need a further build of `kube`.
#[path = "../../src/no_proxy.rs"]
mod no_proxy;
mod objects;
mod outages;
mod released;
mod rights;
mod settings;
#[path = "../support/mod.rs"]
mod support;

use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use ha_backend_kubernetes::{KubernetesBackend, KubernetesConfig};
use ha_conformance::cas::{self, CasSetup};
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed::Testbed;
use ha_conformance::servers::{holder, need, run_trials, trial, trials};
use ha_core::spi::Backend;
use ha_core::{Coordinator, CoordinatorBuilder, StoreUrl};

const TTL: Duration = Duration::from_secs(4);

/// The stores of the testbed are URLs.
const TESTBED: Testbed<String> = Testbed::new(String::clone, connect, TTL);

/// A test on the shared server.
type Shared = (&'static str, fn(&Kubernetes));

const HOLDERS: &[Shared] = &[
    ("holders::killed_and_frozen_ones_never_overlap", |it| {
        TESTBED.kill_and_freeze_holders(&fresh(it, "killed"))
    }),
    ("holders::blind_renewals_are_caught", |it| TESTBED.catch_blind_renewals(&fresh(it, "blind"))),
    ("holders::a_dropped_acquire_blocks_no_other_node", |it| TESTBED.drop_acquires(&fresh(it, "acquires"))),
    ("holders::a_dropped_campaign_blocks_no_other_node", |it| {
        TESTBED.drop_campaigns(&fresh(it, "campaigns"))
    }),
];

fn main() -> ExitCode {
    if let Some(ended) = holder::main(|url| TESTBED.connect_holder(url)) {
        return ended;
    }
    let cluster = Kubernetes::start().map(Arc::new);
    let mut chosen =
        cas::scenarios(&cluster.clone().map(|it| Arc::new(support::Setup(it)) as Arc<dyn CasSetup>));
    for (name, test) in [rights::TESTS, objects::TESTS, migration::TESTS, released::TESTS, HOLDERS].concat() {
        let cluster = cluster.clone();
        chosen.push(trial(name, &[], move || test(need(cluster).as_ref())));
    }
    chosen.extend(trials(&[], &[outages::TESTS, settings::TESTS]));
    run_trials(3, chosen)
}

fn url(kubeconfig: &Path) -> String {
    format!("kubernetes://?first_use=grant&kubeconfig={}", kubeconfig.display())
}

/// Creates the Kubernetes `namespace`, and returns the URL of an administrator for it.
fn fresh(cluster: &Kubernetes, namespace: &str) -> String {
    cluster.kubectl(&format!("create namespace {namespace}"));
    format!("{}&namespace={namespace}", url(cluster.administrator()))
}

fn backend(url: &str) -> KubernetesBackend {
    KubernetesBackend::new(KubernetesConfig::from_url(&StoreUrl::parse(url).unwrap()).unwrap())
}

fn connect(url: &str) -> Arc<dyn Backend> {
    Arc::new(backend(url))
}

/// A node in the namespace that the manifests of the example are written for.
fn node(url: &str, name: &str) -> CoordinatorBuilder {
    Coordinator::builder(connect(url)).namespace("platform").node(name).ttl(TTL)
}
