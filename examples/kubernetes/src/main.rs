//! A controller on `kube-runtime` that reconciles only while it leads.
//!
//! For each ConfigMap with the label `greet`, it turns the key `name` into a key `greeting`.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use ha::Grant;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Patch, PatchParams};
use kube::runtime::controller::Action;
use kube::runtime::{Controller, watcher};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

/// The annotation with the term of the leader that wrote last.
const TERM: &str = "greet-term";

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    tracing_subscriber::fmt().init();
    let maps: Api<ConfigMap> = Api::default_namespaced(Client::try_default().await?);
    let node = ha::Config::from_env()?.connect().await?;

    // Losing leadership drops the controller. The next term starts a new one with a fresh cache.
    let election = node.election("controller")?;
    let lead =
        election.run(|grant| control(Term { maps: maps.clone(), node: node.node().to_owned(), grant }));
    tokio::select! {
        ended = lead => ended?,
        signal = node.terminated() => signal?,
    }
    // A standby takes over at once, and not after the ttl.
    Ok(node.shutdown(Duration::from_secs(10)).await?)
}

/// One term of leadership.
struct Term {
    maps: Api<ConfigMap>,
    node: String,
    grant: Grant,
}

async fn control(term: Term) {
    tracing::info!(term = %term.grant.token(), "leading");
    let controller = Controller::new(term.maps.clone(), watcher::Config::default().labels("greet"));
    let retry = |_, _: &kube::Error, _| Action::requeue(Duration::from_secs(1));
    let log = async |result| {
        if let Err(error) = result {
            tracing::warn!(%error, "cannot reconcile");
        }
    };
    controller.run(reconcile, retry, Arc::new(term)).for_each(&log).await;
}

async fn reconcile(map: Arc<ConfigMap>, term: Arc<Term>) -> Result<Action, kube::Error> {
    let value = |key| map.data.as_ref().and_then(|data| data.get(key));
    let greeting = format!("Hello {}, from {}", value("name").map_or("world", String::as_str), term.node);
    // A replaced leader's request can arrive late. The term and the resource version fence it off.
    let token = term.grant.token().as_u64();
    let is_replaced = map.annotations().get(TERM).and_then(|text| text.parse().ok()) > Some(token);
    if !is_replaced && value("greeting") != Some(&greeting) {
        let patch = json!({
            "metadata": {
                "resourceVersion": map.resource_version(),
                "annotations": { TERM: token.to_string() },
            },
            "data": { "greeting": greeting },
        });
        term.maps.patch(&map.name_any(), &PatchParams::default(), &Patch::Merge(patch)).await?;
    }
    Ok(Action::await_change())
}
