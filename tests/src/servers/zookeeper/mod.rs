//! Starts ZooKeeper for a test: one server, or an ensemble of several.
//!
//! ```no_run
//! use ha_conformance::servers::zookeeper::ZooKeeper;
//!
//! # fn main() -> Result<(), ha_conformance::Missing> {
//! let zookeeper = ZooKeeper::builder().members(3).start()?;
//! println!("connect to {}", zookeeper.addresses().join(","));
//! let leader = zookeeper.leader();
//! zookeeper.member(leader).kill();
//! assert_ne!(zookeeper.leader(), leader); // waits for the successor
//! zookeeper.member(leader).start();
//! # Ok(())
//! # }
//! ```

mod builder;
mod command;
mod gateway;
mod links;
mod member;

pub use builder::ZooKeeperBuilder;
pub use gateway::{Fate, Gate, Gateway};
pub use member::Member;

use super::launch::host;
use super::{Folder, Program};
use crate::harness::Missing;
use links::Links;

/// A running ensemble. When it is dropped or the test dies, its members are killed and its folder
/// is removed. A failed test keeps the folder.
#[derive(Debug)]
pub struct ZooKeeper {
    members: Vec<Member>,
    links: Links,
    folder: Folder,
}

impl ZooKeeper {
    /// Returns a builder. The default is one server with a short tick.
    pub fn builder() -> ZooKeeperBuilder {
        ZooKeeperBuilder::new()
    }

    /// The `host:port` of each member, for clients.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.members.iter().map(|member| member.client_address().to_string()).collect()
    }

    /// The member at `index`, counted from 0.
    ///
    /// # Panics
    /// If the ensemble has fewer members.
    #[must_use]
    pub fn member(&self, index: usize) -> &Member {
        &self.members[index]
    }

    /// All members.
    #[must_use]
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// Waits until a member reports that it leads, and returns its index. A standalone server
    /// counts as the leader.
    ///
    /// A frozen leader does not answer, so the result is the successor that the others elect.
    ///
    /// # Panics
    /// If no member leads within 60 s.
    #[must_use]
    pub fn leader(&self) -> usize {
        host::leader(&self.members, Member::leads)
    }

    /// Waits until each running member serves clients.
    ///
    /// # Panics
    /// If a member exits, or does not serve within 60 s.
    pub fn wait_until_ready(&self) {
        host::wait_until_ready(&self.members);
    }

    /// Holds back all traffic between one member and the others, as if packets were dropped.
    /// Clients still reach all members. The connections stay open, so neither side notices before
    /// its timeout.
    ///
    /// Election messages can still pass, because the member with the larger id connects back
    /// directly, past the proxies. That is not enough for a member to follow a leader.
    ///
    /// # Panics
    /// If the ensemble is not [separable](ZooKeeperBuilder::separable).
    pub fn cut_off(&self, index: usize) {
        self.links.cut_off(index);
    }

    /// Undoes [`cut_off`](Self::cut_off). The members have to reconnect.
    pub fn rejoin(&self) {
        self.links.heal();
    }

    /// The last lines of each member's log, for messages.
    #[must_use]
    pub fn logs(&self) -> String {
        host::logs(&self.members)
    }

    /// The folder with the members' settings, logs and data.
    #[must_use]
    pub fn folder(&self) -> &Folder {
        &self.folder
    }
}

impl Drop for ZooKeeper {
    fn drop(&mut self) {
        host::end(&self.members);
    }
}
