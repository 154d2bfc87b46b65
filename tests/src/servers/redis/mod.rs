//! Starts Redis or Valkey for a test: one server, a primary with replicas and sentinels, or a
//! cluster.
//!
//! ```no_run
//! use ha_conformance::servers::redis::Redis;
//!
//! # fn main() -> Result<(), ha_conformance::Missing> {
//! let redis = Redis::builder().replicas(2).sentinels(3).start()?;
//! println!("ask {} for {}", redis.sentinel_addresses().join(","), Redis::MASTER);
//! let primary = redis.primary();
//! redis.server(primary).kill();
//! assert_ne!(redis.primary(), primary); // waits for the successor
//! redis.server(primary).start(); // comes back as a replica
//!
//! let cluster = Redis::builder().replicas(1).start_cluster(3)?;
//! println!("ask any of {}", cluster.addresses().join(","));
//! cluster.server(cluster.primary_of("{one}:a")).stop();
//! # Ok(())
//! # }
//! ```

mod builder;
mod clock;
mod cluster;
mod command;
mod member;
mod view;

pub use builder::RedisBuilder;
pub use cluster::RedisCluster;
pub use member::Member;

use super::launch::host;
use super::{Folder, Program};
use crate::harness::Missing;

/// A running primary with its replicas and sentinels. When it is dropped or the test dies, they are
/// killed and their folder is removed. A failed test keeps the folder.
#[derive(Debug)]
pub struct Redis {
    servers: Vec<Member>,
    sentinels: Vec<Member>,
    folder: Folder,
}

impl Redis {
    /// The name under which the sentinels monitor the primary.
    pub const MASTER: &str = "main";

    /// Returns a builder. The default is one server.
    pub fn builder() -> RedisBuilder {
        RedisBuilder::new()
    }

    /// The server at `index`, counted from 0. Server 0 is the initial primary.
    ///
    /// # Panics
    /// If there are fewer servers.
    #[must_use]
    pub fn server(&self, index: usize) -> &Member {
        &self.servers[index]
    }

    /// All servers.
    #[must_use]
    pub fn servers(&self) -> &[Member] {
        &self.servers
    }

    /// All sentinels.
    #[must_use]
    pub fn sentinels(&self) -> &[Member] {
        &self.sentinels
    }

    /// The `host:port` of each sentinel.
    #[must_use]
    pub fn sentinel_addresses(&self) -> Vec<String> {
        self.sentinels.iter().map(|sentinel| sentinel.address().to_string()).collect()
    }

    /// Waits until there is a primary, and returns its index.
    ///
    /// Clients must reach that server, it must report itself as a primary, and all answering
    /// sentinels must name it.
    ///
    /// # Panics
    /// If there is no such server within 60 s.
    #[must_use]
    pub fn primary(&self) -> usize {
        let mut found = None;
        self.wait_for("a primary that all sentinels name", || {
            let named: Vec<_> = self.sentinels.iter().filter_map(Member::named_primary).collect();
            let is_named = |server: &Member| named.iter().all(|address| *address == server.address());
            let serves = |server: &Member| server.is_reachable() && server.is_primary();
            found = self.servers.iter().position(|server| is_named(server) && serves(server));
            found.is_some()
        });
        found.unwrap_or_default()
    }

    /// Waits until every running server answers, every replica follows its primary, and every
    /// sentinel knows all of them.
    ///
    /// # Panics
    /// If that takes longer than 60 s, or a member exits.
    pub fn wait_until_ready(&self) {
        self.wait_for("all servers and sentinels to be ready", || {
            let replicas = self.servers.iter().filter(|server| server.is_running()).count().saturating_sub(1);
            let serves = |server: &Member| match server.replicas_online() {
                Some(online) => online == replicas,
                None => server.follows(),
            };
            let others = (self.servers.len() - 1, self.sentinels.len().saturating_sub(1));
            let knows = |sentinel: &Member| sentinel.knows() == Some(others);
            self.servers.iter().filter(|server| server.is_running()).all(serves)
                && self.sentinels.iter().filter(|sentinel| sentinel.is_running()).all(knows)
        });
    }

    /// The last lines of each log, for messages.
    #[must_use]
    pub fn logs(&self) -> String {
        host::logs(self.all())
    }

    /// The folder with settings, logs and data.
    #[must_use]
    pub fn folder(&self) -> &Folder {
        &self.folder
    }

    fn all(&self) -> impl Iterator<Item = &Member> + Clone {
        self.servers.iter().chain(&self.sentinels)
    }

    fn wait_for(&self, what: &str, condition: impl FnMut() -> bool) {
        host::wait_for(what, self.all(), condition);
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        host::end(self.all());
    }
}
