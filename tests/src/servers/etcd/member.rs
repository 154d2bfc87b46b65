//! One member of a cluster.

use std::fmt;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::Deref;
use std::time::Duration;

use super::builder::{CLIENTS, METRICS};
use crate::servers::Address;
use crate::servers::launch::host::{Host, Hosted};

/// How long a server on this machine may take to answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// One member. It keeps its address and its data when it is restarted.
pub struct Member {
    pub(super) host: Host,
    pub(super) cluster: String,
    pub(super) address: Address,
    pub(super) url: String,
}

impl Member {
    /// The URL for clients.
    #[must_use]
    pub fn url(&self) -> String {
        self.url.clone()
    }

    /// The address for clients, such as a proxy.
    #[must_use]
    pub fn client_address(&self) -> SocketAddr {
        self.address.port(CLIENTS)
    }

    /// The value of `--initial-cluster`, the same for all members. Restoring a snapshot needs it
    /// too.
    #[must_use]
    pub fn initial_cluster(&self) -> &str {
        &self.cluster
    }

    /// Starts or restarts the member, and waits until it answers a linearizable read.
    ///
    /// # Panics
    /// If it is already running, or is not ready within 60 s.
    pub fn start(&self) {
        self.start_and_wait();
    }

    /// Whether the member reports that it leads the cluster. A frozen member reports nothing.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.metrics().is_some_and(|metrics| metrics.lines().any(|line| line == "etcd_server_is_leader 1"))
    }

    /// Whether it answers a linearizable read.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        http_get(self.address.port(METRICS), "/health").is_ok_and(|health| health.contains("\"true\""))
    }

    /// Its metrics in the text format of Prometheus, or `None` if it does not answer.
    #[must_use]
    pub fn metrics(&self) -> Option<String> {
        http_get(self.address.port(METRICS), "/metrics").ok()
    }
}

impl Deref for Member {
    type Target = Host;

    fn deref(&self) -> &Host {
        &self.host
    }
}

impl Hosted for Member {
    fn host(&self) -> &Host {
        &self.host
    }

    fn serves(&self) -> bool {
        self.is_healthy()
    }
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.name(), self.url)
    }
}

/// Sends `GET path` over HTTP/1.0, and returns the body if the status is 200.
pub(in crate::servers) fn http_get(address: SocketAddr, path: &str) -> io::Result<String> {
    let mut connection = TcpStream::connect_timeout(&address, PATIENCE)?;
    connection.set_read_timeout(Some(PATIENCE))?;
    connection.write_all(format!("GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n").as_bytes())?;
    let mut answer = String::new();
    connection.read_to_string(&mut answer)?;
    match answer.split_once("\r\n\r\n") {
        Some((head, body)) if head.split(' ').nth(1) == Some("200") => Ok(body.to_owned()),
        _ => Err(io::Error::other(format!(
            "GET http://{address}{path}: {}",
            answer.lines().next().unwrap_or("no answer")
        ))),
    }
}
