//! The store of a run: a file or servers. Each node reaches servers through its own forwarders, so
//! the rig can cut one node off.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ha_backend_local::{LocalBackend, LocalConfig};
use ha_core::{Scheme, StoreUrl};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use super::failure::Failure;

/// The store that the nodes share.
#[derive(Clone, Debug)]
pub(super) enum Store {
    /// A file on this machine.
    File {
        url: String,
        backend: LocalBackend,
        /// The file's folder, if it is removed after the run.
        temporary: Option<Arc<Temporary>>,
    },
    /// Servers, with the route of each node.
    Servers(Arc<BTreeMap<String, Route>>),
    /// Servers that the nodes discover through sentinels or a cluster. The nodes connect to them
    /// directly, bypassing any forwarder.
    Discovered(String),
}

/// A folder that is removed with its contents when this is dropped.
#[derive(Debug)]
pub(super) struct Temporary(PathBuf);

/// One node's route to the servers.
#[derive(Debug)]
pub(super) struct Route {
    url: String,
    is_cut: watch::Sender<bool>,
}

impl Store {
    /// Opens the store at `url` for `nodes`, or a temporary file without a URL. `run` keeps runs
    /// apart.
    pub(super) async fn open(url: Option<&str>, nodes: &[&str], run: &str) -> Result<Self, Failure> {
        let temporary = if url.is_none() { Some(Temporary::create(run)?) } else { None };
        let url = url.map(str::to_owned).or(temporary.as_ref().map(Temporary::url)).unwrap_or_default();
        let parsed = StoreUrl::parse(&url)?;
        if parsed.scheme() == Scheme::Local {
            let backend = LocalBackend::new(LocalConfig::from_url(&parsed)?);
            return Ok(Self::File { url, backend, temporary: temporary.map(Arc::new) });
        }
        if has_no_forwarder(&parsed) {
            return Err(Failure::new(format!(
                "--url {parsed}: the rig forwards the connections, so write it like \
                 postgres://user@host:port/database"
            )));
        }
        if is_discovered(parsed.scheme()) {
            return Ok(Self::Discovered(url));
        }
        let mut routes = BTreeMap::new();
        for node in nodes {
            routes.insert((*node).to_owned(), Route::open(&url, &parsed).await?);
        }
        Ok(Self::Servers(Arc::new(routes)))
    }

    /// The URL of the store as `node` sees it.
    pub(super) fn url(&self, node: &str) -> String {
        match self {
            Self::File { url, .. } => url.clone(),
            Self::Servers(routes) => routes.get(node).map(|route| route.url.clone()).unwrap_or_default(),
            Self::Discovered(url) => url.clone(),
        }
    }

    /// Returns the store's folder, if that is temporary.
    pub(super) fn temporary_folder(&self) -> Option<&Path> {
        match self {
            Self::File { temporary, .. } => temporary.as_ref().map(|temporary| temporary.0.as_path()),
            Self::Servers(_) | Self::Discovered(_) => None,
        }
    }

    /// Returns whether the rig can cut a node off from this store.
    pub(super) fn can_be_cut_off(&self) -> bool {
        !matches!(self, Self::Discovered(_))
    }

    /// Cuts the connections of `node` to the servers, or allows them again.
    pub(super) fn set_cut(&self, node: &str, is_cut: bool) {
        if let Self::Servers(routes) = self
            && let Some(route) = routes.get(node)
        {
            route.is_cut.send_replace(is_cut);
        }
    }

    /// Returns whether the store detects the death of a process without waiting for its ttl.
    pub(super) fn sees_deaths(&self) -> bool {
        matches!(self, Self::File { .. })
    }

    /// Returns whether `process` holds the store's write lock right now.
    pub(super) fn is_being_written_by(&self, process: u32) -> bool {
        match self {
            Self::File { backend, .. } => backend.writer().is_ok_and(|writer| writer == Some(process)),
            Self::Servers(_) | Self::Discovered(_) => false,
        }
    }
}

impl Temporary {
    /// Creates the folder, in memory if possible. On a busy disk a write can take seconds, and each
    /// renewal of a session is a write.
    fn create(run: &str) -> Result<Self, Failure> {
        let in_memory = Path::new("/dev/shm");
        let above = if in_memory.is_dir() { in_memory.to_owned() } else { std::env::temp_dir() };
        let folder = above.join(format!("ha-platform-{run}"));
        std::fs::create_dir(&folder).map_err(|error| Failure::at("create", &folder, error))?;
        Ok(Self(folder))
    }

    /// Returns the URL of a store in this folder.
    fn url(&self) -> String {
        format!("local://{}", escaped(&self.0.join("ha.db").to_string_lossy()))
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        // If the removal fails, the folder stays among the other temporary files.
        drop(std::fs::remove_dir_all(&self.0));
    }
}

impl Route {
    /// Starts a forwarder for each host of `url`, and builds the URL that leads through them.
    async fn open(url: &str, parsed: &StoreUrl) -> Result<Self, Failure> {
        let Some(port) = parsed.scheme().default_port() else {
            return Err(Failure::new(format!(
                "--url {parsed}: the nodes are processes, so give a file (local:) or servers"
            )));
        };
        let is_cut = watch::Sender::new(false);
        let mut hosts = Vec::new();
        for host in parsed.hosts() {
            let server = match host.port() {
                Some(_) => host.to_string(),
                None => format!("{host}:{port}"),
            };
            hosts.push(forward(server, is_cut.subscribe()).await?.to_string());
        }
        Ok(Self { url: with_hosts(url, &hosts.join(",")), is_cut })
    }
}

/// Returns whether the hosts in such a URL only serve to discover the servers.
fn is_discovered(scheme: Scheme) -> bool {
    matches!(
        scheme,
        Scheme::RedisSentinel | Scheme::RedissSentinel | Scheme::RedisCluster | Scheme::RedissCluster
    )
}

/// Returns whether a URL of PostgreSQL names a socket, or has its addresses in options.
fn has_no_forwarder(url: &StoreUrl) -> bool {
    let has_socket = url.hosts().is_empty() || url.hosts().iter().any(|host| host.name().starts_with('/'));
    url.scheme() == Scheme::Postgres && (has_socket || url.option("host").or(url.option("port")).is_some())
}

/// Percent-encodes `path` for a URL.
fn escaped(path: &str) -> String {
    let escape = |byte: u8| match byte {
        b'/' | b'.' | b'-' | b'_' | b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    path.bytes().map(escape).collect()
}

/// Returns `url` with its hosts replaced.
pub(super) fn with_hosts(url: &str, hosts: &str) -> String {
    let Some((scheme, rest)) = url.split_once("//") else { return url.to_owned() };
    let (authority, tail) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let credentials = authority.rsplit_once('@').map(|(credentials, _)| format!("{credentials}@"));
    format!("{scheme}//{}{hosts}{tail}", credentials.unwrap_or_default())
}

/// Forwards connections to `server`, except while they are cut. Returns the address to connect to.
async fn forward(server: String, is_cut: watch::Receiver<bool>) -> Result<SocketAddr, Failure> {
    let failed = |error| Failure::new(format!("cannot start a forwarder to {server}: {error}"));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            if !*is_cut.borrow() {
                tokio::spawn(carry(client, server.clone(), is_cut.clone()));
            }
        }
    });
    Ok(address)
}

/// Forwards one connection. When it ends for any reason, both sides are closed.
async fn carry(mut client: TcpStream, server: String, mut is_cut: watch::Receiver<bool>) {
    let Ok(mut upstream) = TcpStream::connect(&server).await else { return };
    drop((client.set_nodelay(true), upstream.set_nodelay(true)));
    tokio::select! {
        biased;
        _ = is_cut.wait_for(|is_cut| *is_cut) => {}
        _ = tokio::io::copy_bidirectional(&mut client, &mut upstream) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::{escaped, with_hosts};
    use ha_core::StoreUrl;

    #[test]
    fn any_path_can_stand_in_a_url() {
        for path in ["/tmp/ha.db", "/a b/50%/#1?&@ü/ha.db"] {
            let url = StoreUrl::parse(&format!("local://{}", escaped(path))).unwrap();
            assert_eq!(url.path(), path);
        }
    }

    #[test]
    fn only_the_hosts_of_a_url_are_replaced() {
        for (url, expected) in [
            ("etcd://a:1,b:2", "etcd://x:9"),
            ("etcd://u:p%40q@a,b?prefix=/x/y", "etcd://u:p%40q@x:9?prefix=/x/y"),
            ("zk://a,b/chroot", "zk://x:9/chroot"),
        ] {
            assert_eq!(with_hosts(url, "x:9"), expected);
        }
    }
}
