//! Starts one Consul server.

use std::net::SocketAddr;

use serde_json::json;

use super::etcd::http_get;
use super::launch::host::{self, Hosted};
use super::{Address, Folder, Host, Program};
use crate::harness::Missing;

const HTTP: u16 = 8500;
const SERVER: u16 = 8300;
const SERF: u16 = 8301;

/// A running server. It is killed when this is dropped.
#[derive(Debug)]
pub struct Consul {
    host: Host,
    address: SocketAddr,
    _folder: Folder,
}

impl Consul {
    /// Starts the server, and waits until it leads.
    ///
    /// # Errors
    /// [`Missing`], if Consul is not on this machine.
    pub fn start() -> Result<Self, Missing> {
        let (program, folder) = (Program::find("consul")?, Folder::new("consul"));
        let address = Address::free(&[HTTP, SERVER, SERF]);
        let settings = json!({
            "server": true, "bootstrap": true, "node_name": "one", "data_dir": Host::data_of(&folder, "consul"),
            "bind_addr": address.ip(), "advertise_addr": address.ip(), "client_addr": address.ip(),
            "ports": { "http": HTTP, "server": SERVER, "serf_lan": SERF, "serf_wan": -1, "dns": -1, "grpc": -1 },
            "disable_update_check": true, "disable_host_node_id": true, "disable_coordinates": true,
            "performance": { "raft_multiplier": 1 },
            // All sessions of a test connect from one address.
            "limits": { "http_max_conns_per_client": 4_000 },
        });
        let file = folder.path().join("consul.json");
        std::fs::write(&file, settings.to_string()).unwrap();
        let arguments = vec!["agent".to_owned(), format!("-config-file={}", file.display())];
        let host = Host::new(&folder, "consul".to_owned(), &program, arguments);
        let consul = Self { host, address: address.port(HTTP), _folder: folder };
        consul.start_and_wait();
        Ok(consul)
    }

    /// The address of its HTTP API.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Hosted for Consul {
    fn host(&self) -> &Host {
        &self.host
    }

    fn serves(&self) -> bool {
        http_get(self.address, "/v1/catalog/nodes?consistent").is_ok()
    }
}

impl Drop for Consul {
    fn drop(&mut self) {
        host::end([&*self]);
    }
}
