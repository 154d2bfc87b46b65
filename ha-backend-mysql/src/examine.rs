//! The settings of a server that the guarantees depend on.

use std::collections::BTreeMap;

use ha_core::Error;

use crate::client::{Candidate, Dialer};
use crate::config::Endpoint;

const EXAMINE: &str = "examine the server";

/// What [`MysqlBackend::examine`](crate::MysqlBackend::examine) has found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Examination {
    /// The host or the socket of the server that calls go to.
    pub server: String,
    /// The hosts of the URL that answer and accept writes, beginning with `server`.
    pub writable: Vec<String>,
    /// Its version, as it reports it.
    pub version: String,
    /// Whether it is a node of a Galera cluster.
    pub is_galera: bool,
    /// Whether it is a node of Galera, or of a group with one writer. Those fail over by themselves.
    pub is_cluster: bool,
    /// Whether connections prove the identity of the server, by TLS or by a socket of this machine.
    pub is_verified: bool,
    /// The settings that refuse some commits or allow two holders, each with what to do.
    pub warnings: Vec<String>,
}

pub(crate) async fn server(dialer: &Dialer) -> Result<Examination, Error> {
    let mut servers = dialer.visit(EXAMINE).await?.writable;
    let writable = Vec::from_iter(servers.iter().map(|it| it.connection.endpoint.to_string()));
    let Candidate { connection, probe } = &mut servers[0];
    let mut values = BTreeMap::new();
    for mut row in connection.query(EXAMINE, "show global variables").await?.rows()? {
        let name = row.text()?;
        let value = row.optional_bytes()?.unwrap_or_default();
        values.insert(name, String::from_utf8_lossy(&value).into_owned());
    }
    let value = |name: &str| values.get(name).map_or("", String::as_str);
    let is_socket = matches!(connection.endpoint, Endpoint::Socket(_));
    let is_galera = value("wsrep_on") == "ON";
    let mut warnings = warnings(value);
    if writable.len() > 1 && !is_galera {
        warnings.push(format!(
            "{} accept writes, so a lock can have two holders; put read_only into the configuration of all but {}",
            writable.join(" and "),
            writable[0]
        ));
    }
    Ok(Examination {
        server: connection.endpoint.to_string(),
        version: value("version").to_owned(),
        is_galera,
        is_cluster: !probe.identity.cluster.is_empty(),
        is_verified: is_socket || dialer.servers.config.tls.verifies_identity(),
        warnings,
        writable,
    })
}

fn warnings<'a>(value: impl Fn(&str) -> &'a str) -> Vec<String> {
    let mut warnings = Vec::new();
    if value("max_allowed_packet").parse().is_ok_and(|bytes: u64| bytes < 16 << 20) {
        warnings
            .push("max_allowed_packet refuses the largest transactions; set it to 16M or more".to_owned());
    }
    warnings
}
