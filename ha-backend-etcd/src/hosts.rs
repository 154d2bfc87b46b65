//! Whether all hosts of the URL belong to one cluster.
//!
//! No server refuses a client of another cluster. Where one host of the URL belongs to another one, by a mistake or
//! because its address was given away, processes that use it would hold the same locks as those that use the others.
//! So each host is asked before a session is used. One that is silent is asked until it answers, and the session ends if
//! that shows two clusters.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use ha_core::backend::EndReason;
use ha_core::runtime::Backoff;
use ha_core::{Error, ErrorKind};
use tokio::net::lookup_host;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use crate::caller::Client;
use crate::client::{Connection, Endpoint};
use crate::link::SessionInner;

const OPERATION: &str = "open a session";

const MIXED: EndReason = EndReason::Other(
    "the hosts of the URL belong to several clusters, which do not know of each other's locks",
);

/// The addresses that answered, by the ids of their clusters.
type Clusters = BTreeMap<u64, Vec<Responder>>;

/// An address that answered.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Responder {
    /// The host, as the URL has it.
    host: String,
    /// One of its addresses, if it is a name.
    address: SocketAddr,
}

/// Asks all hosts which cluster they belong to, unless that is known. Returns those that were silent for `patience`.
///
/// # Errors
/// `InvalidInput` if they belong to several clusters.
pub(crate) async fn check_hosts(client: &Client, patience: Duration) -> Result<Vec<Endpoint>, Error> {
    let hosts = || client.endpoints.members().iter().map(|member| member.endpoint().clone());
    // There is nothing to compare a single address with.
    let is_one =
        client.endpoints.len() == 1 && hosts().all(|host| host.address.parse::<SocketAddr>().is_ok());
    if is_one || hosts().all(|host| client.rollback.is_host_known(&host.address)) {
        return Ok(Vec::new());
    }
    let clusters = ask_hosts(hosts(), patience).await;
    require_one_cluster(&clusters)?;
    for (cluster, responders) in &clusters {
        responders.iter().for_each(|each| client.rollback.note_host(&each.host, *cluster));
    }
    let has_answered = |host: &Endpoint| clusters.values().flatten().any(|each| each.host == host.address);
    Ok(hosts().filter(|host| !has_answered(host)).collect())
}

/// Asks the hosts that were silent until each has answered, and ends the session if one belongs to another cluster.
pub(crate) fn check_later(session: &Arc<SessionInner>, silent: Vec<Endpoint>) {
    if !silent.is_empty() {
        session.context.spawn("etcd-hosts", ask_until_answered(Arc::downgrade(session), silent));
    }
}

async fn ask_until_answered(session: Weak<SessionInner>, mut silent: Vec<Endpoint>) {
    let mut backoff = Backoff::patient();
    while let Some(session) = session.upgrade().filter(|session| !session.is_over()) {
        let (runtime, patience) = (Arc::clone(session.runtime()), session.client.timeout());
        let clusters = ask_hosts(silent.iter().cloned(), patience).await;
        let ours = session.client.rollback.known().cluster;
        let of_ours = clusters.get(&ours).map_or(&[][..], Vec::as_slice);
        silent.retain(|host| !of_ours.iter().any(|each| each.host == host.address));
        // Another cluster may also have taken the place of ours: then none of our hosts says otherwise.
        if clusters.keys().any(|cluster| *cluster != ours)
            && let Err(error) = check_hosts(&session.client, patience).await
        {
            tracing::error!(session = %session.id(), %error, "the session ends");
            session.end(MIXED);
            return;
        }
        if silent.is_empty() {
            return;
        }
        // A session that nobody has any more is not kept by this.
        drop(session);
        backoff.wait(&*runtime).await;
    }
}

/// Asks each address of each host, on connections that are not kept.
async fn ask_hosts(hosts: impl Iterator<Item = Endpoint>, patience: Duration) -> Clusters {
    let until = Instant::now() + patience;
    let mut asking: JoinSet<_> = hosts.map(|host| ask_host(host, until)).collect();
    let mut clusters = Clusters::new();
    while let Some(answers) = asking.join_next().await {
        for (cluster, responder) in answers.unwrap_or_default() {
            clusters.entry(cluster).or_default().push(responder);
        }
    }
    clusters
}

async fn ask_host(host: Endpoint, until: Instant) -> Vec<(u64, Responder)> {
    let Ok(Ok(addresses)) = timeout_at(until, lookup_host(host.address.clone())).await else {
        return Vec::new();
    };
    let ask_one = |address: SocketAddr| {
        let (at, host) = (host.at(address), host.address.clone());
        async move {
            let cluster = async { Connection::open(&at, 0)?.cluster().await };
            let cluster = timeout_at(until, cluster).await.ok()?.ok()?;
            // Some proxies leave the id out.
            (cluster != 0).then_some((cluster, Responder { host, address }))
        }
    };
    let asking: JoinSet<_> = addresses.map(ask_one).collect();
    asking.join_all().await.into_iter().flatten().collect()
}

/// Refuses more than one cluster.
fn require_one_cluster(clusters: &Clusters) -> Result<(), Error> {
    if clusters.len() <= 1 {
        return Ok(());
    }
    let named = clusters.iter().map(|(cluster, responders)| {
        let mut responders = responders.clone();
        responders.sort_unstable();
        let responders: Vec<String> = responders.iter().map(ToString::to_string).collect();
        format!("{} to {cluster:x}", responders.join(" and "))
    });
    let named: Vec<String> = named.collect();
    Err(Error::new(ErrorKind::InvalidInput, OPERATION).because(format_args!(
        "the hosts of the URL belong to {} clusters, which do not know of each other's locks: {}; name members of one \
         cluster only",
        clusters.len(),
        named.join(", ")
    )))
}

impl fmt::Display for Responder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.host)?;
        if self.address.to_string() == self.host { Ok(()) } else { write!(f, " ({})", self.address) }
    }
}

#[cfg(test)]
mod tests {
    use super::{Clusters, Responder, require_one_cluster};

    fn responder(host: &str, address: &str) -> Responder {
        Responder { host: host.into(), address: address.parse().unwrap() }
    }

    #[test]
    fn hosts_of_two_clusters_are_refused_by_name_and_id() {
        let ours = vec![responder("b:2379", "10.0.0.2:2379"), responder("10.0.0.1:2379", "10.0.0.1:2379")];
        let mut clusters = Clusters::from([(0xa1, ours)]);
        assert!(require_one_cluster(&clusters).is_ok() && require_one_cluster(&Clusters::new()).is_ok());
        // Behind one name there can be two clusters, too.
        clusters.insert(0xb2, vec![responder("b:2379", "10.0.0.3:2379")]);
        let error = require_one_cluster(&clusters).unwrap_err().to_string();
        let named = "10.0.0.1:2379 and b:2379 (10.0.0.2:2379) to a1, b:2379 (10.0.0.3:2379) to b2";
        assert!(error.contains(named), "{error}");
    }
}
