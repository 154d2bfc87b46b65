//! A Redis Cluster: several primaries that share the keys, each with its replicas.

use super::command::ask;
use super::view::{Seen, View};
use super::{Folder, Member, host};
use crate::servers::Proxy;

/// The number of hash slots of a cluster.
const SLOTS: usize = 16_384;

/// The timeout of `MIGRATE`, in milliseconds.
const MOVED_WITHIN: &str = "10000";

/// A running cluster. When it is dropped or the test dies, its servers are killed and its folder is
/// removed. A failed test keeps the folder.
#[derive(Debug)]
pub struct RedisCluster {
    pub(super) servers: Vec<Member>,
    pub(super) folder: Folder,
}

impl RedisCluster {
    /// The server at `index`, counted from 0. The initial primaries come first, then the replicas.
    ///
    /// # Panics
    /// If the cluster has fewer servers.
    #[must_use]
    pub fn server(&self, index: usize) -> &Member {
        &self.servers[index]
    }

    /// All servers.
    #[must_use]
    pub fn servers(&self) -> &[Member] {
        &self.servers
    }

    /// The `host:port` of each server.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.servers.iter().map(|server| server.address().to_string()).collect()
    }

    /// Waits until `key` has a primary, and returns its index.
    ///
    /// Clients must reach that server, it must report itself as a primary, and a majority of the
    /// answering servers must agree.
    ///
    /// # Panics
    /// If there is no such server within 60 s.
    #[must_use]
    pub fn primary_of(&self, key: &str) -> usize {
        let mut found = None;
        self.wait_for("a primary that the majority knows", || {
            let Some(slot) = self.slot_of(key) else { return false };
            let owners: Vec<_> = self.views().iter().map(|view| view.owner(slot)).collect();
            let is_known = |server: &Member| {
                let votes = owners.iter().filter(|owner| **owner == Some(server.address())).count();
                votes > owners.len() / 2 && server.is_reachable() && server.is_primary()
            };
            found = self.servers.iter().position(is_known);
            found.is_some()
        });
        found.unwrap_or_default()
    }

    /// The indices of the healthy replicas of `primary`.
    #[must_use]
    pub fn replicas_of(&self, primary: usize) -> Vec<usize> {
        let Some(view) = self.servers[primary].view() else { return Vec::new() };
        let follows = |server: &Member| {
            view.follows(server.address(), self.servers[primary].address()) && server.is_healthy()
        };
        (0..self.servers.len()).filter(|index| follows(&self.servers[*index])).collect()
    }

    /// Moves the slot of `key`, with all its keys, to the primary `to`.
    ///
    /// # Panics
    /// If a server refuses.
    pub fn move_slot_of(&self, key: &str, to: usize) {
        let from = &self.servers[self.primary_of(key)];
        let to = &self.servers[to];
        let slot = from.tell(&["CLUSTER", "KEYSLOT", key]).remove(0);
        let (from_id, to_id) = (from.id(), to.id());
        to.tell(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &from_id]);
        from.tell(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &to_id]);
        let (host, port) = (to.address().ip().to_string(), to.address().port().to_string());
        loop {
            let keys = from.tell(&["CLUSTER", "GETKEYSINSLOT", &slot, "100"]);
            if keys.is_empty() {
                break;
            }
            let mut command = vec!["MIGRATE", &host, &port, "", "0", MOVED_WITHIN, "KEYS"];
            command.extend(keys.iter().map(String::as_str));
            from.tell(&command);
        }
        // The new owner comes first. Otherwise each server would redirect to the other for a
        // moment.
        to.tell(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]);
        from.tell(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]);
    }

    /// Cuts a server off from the other servers, and from clients that do not use its [back
    /// address](Member::back_address).
    ///
    /// # Panics
    /// If it does not answer.
    pub fn cut_off(&self, index: usize) {
        let alone = &self.servers[index];
        for server in &self.servers {
            let Some(bus) = &server.bus else { continue };
            if std::ptr::eq(server, alone) { bus.cut() } else { bus.refuse_from(alone.address().ip()) }
        }
        alone.cut_off();
    }

    /// Undoes [`cut_off`](Self::cut_off).
    ///
    /// # Panics
    /// If the server does not answer.
    pub fn rejoin(&self, index: usize) {
        self.servers.iter().filter_map(|server| server.bus.as_ref()).for_each(Proxy::heal);
        self.servers[index].rejoin();
    }

    /// Waits until every running server serves and knows all others, and every replica follows its
    /// primary.
    ///
    /// # Panics
    /// If that takes longer than 60 s, or a server exits.
    pub fn wait_until_ready(&self) {
        self.wait_for("all servers to be ready", || {
            let running: Vec<_> = self.servers.iter().filter(|server| server.is_running()).collect();
            let views = self.views();
            let serves = |server: &&Member| {
                let info = server.ask(&["CLUSTER", "INFO"]);
                info.is_some_and(|info| info[0].contains("cluster_state:ok"))
                    && (server.is_primary() || server.follows())
            };
            let sees_all =
                |view: &View| running.iter().all(|server| view.sees(server.address()) == Seen::Well);
            views.len() == running.len()
                // A primary that was replaced while it was away must have learnt its new role.
                && views.iter().all(|view| sees_all(view) && view.roles() == views[0].roles())
                && running.iter().all(serves)
        });
    }

    /// The last lines of each log, for messages.
    #[must_use]
    pub fn logs(&self) -> String {
        host::logs(&self.servers)
    }

    /// The folder with settings, logs and data.
    #[must_use]
    pub fn folder(&self) -> &Folder {
        &self.folder
    }

    /// Starts the servers and joins them into a cluster.
    pub(super) fn form(&self, primaries: usize) {
        self.servers.iter().for_each(|server| server.launch());
        host::wait_until_ready(&self.servers);
        for (index, server) in self.servers.iter().enumerate() {
            // Distinct epochs save the servers from resolving collisions first.
            server.tell(&["CLUSTER", "SET-CONFIG-EPOCH", &(index + 1).to_string()]);
            if index < primaries {
                let begin = |index: usize| index * SLOTS / primaries;
                let (first, last) = (begin(index).to_string(), (begin(index + 1) - 1).to_string());
                server.tell(&["CLUSTER", "ADDSLOTSRANGE", &first, &last]);
            }
            for other in &self.servers[..index] {
                let bus = other.bus.as_ref().map(|bus| bus.address().port().to_string());
                let (host, port) = (other.address().ip().to_string(), other.address().port().to_string());
                server.tell(&["CLUSTER", "MEET", &host, &port, &bus.unwrap_or_default()]);
            }
        }
        for (index, replica) in self.servers.iter().enumerate().skip(primaries) {
            let id = self.servers[index % primaries].id();
            // The replica refuses the command until it has met its primary.
            let follow = ["CLUSTER", "REPLICATE", &id];
            self.wait_for("a replica to know its primary", || ask(replica.back_address(), &follow).is_ok());
        }
        self.wait_until_ready();
    }

    fn slot_of(&self, key: &str) -> Option<usize> {
        let slot = self.servers.iter().find_map(|server| server.ask(&["CLUSTER", "KEYSLOT", key]))?;
        slot.first()?.parse().ok()
    }

    fn views(&self) -> Vec<View> {
        self.servers.iter().filter_map(Member::view).collect()
    }

    fn wait_for(&self, what: &str, condition: impl FnMut() -> bool) {
        host::wait_for(what, &self.servers, condition);
    }
}

impl Drop for RedisCluster {
    fn drop(&mut self) {
        host::end(&self.servers);
    }
}
