//! Starts etcd for a test: one member, or a cluster of several.
//!
//! ```no_run
//! use ha_conformance::servers::etcd::Etcd;
//!
//! # fn main() -> Result<(), ha_conformance::Missing> {
//! let etcd = Etcd::builder().members(3).start()?;
//! println!("ask {:?}", etcd.urls());
//! let leader = etcd.leader();
//! etcd.member(leader).kill();
//! assert_ne!(etcd.leader(), leader); // waits for the successor
//! etcd.member(leader).start();
//! # Ok(())
//! # }
//! ```

mod builder;
mod member;

pub use builder::EtcdBuilder;
pub use member::Member;
pub(super) use member::http_get;

use super::launch::host;
use super::{Folder, Program};
use crate::harness::Missing;

/// A running cluster. When it is dropped or the test dies, its members are killed and its folder is
/// removed. A failed test keeps the folder.
#[derive(Debug)]
pub struct Etcd {
    members: Vec<Member>,
    folder: Folder,
}

impl Etcd {
    /// Returns a builder. The default is one member with short timeouts.
    pub fn builder() -> EtcdBuilder {
        EtcdBuilder::new()
    }

    /// The URLs for clients, one per member.
    #[must_use]
    pub fn urls(&self) -> Vec<String> {
        self.members.iter().map(Member::url).collect()
    }

    /// The member at `index`, counted from 0.
    ///
    /// # Panics
    /// If the cluster has fewer members.
    #[must_use]
    pub fn member(&self, index: usize) -> &Member {
        &self.members[index]
    }

    /// All members.
    #[must_use]
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// Waits until a member reports that it leads, and returns its index.
    ///
    /// A frozen leader does not answer, so the result is the successor that the others elect.
    ///
    /// # Panics
    /// If no member leads within 60 s.
    #[must_use]
    pub fn leader(&self) -> usize {
        host::leader(&self.members, Member::leads)
    }

    /// Waits until each running member answers a linearizable read.
    ///
    /// # Panics
    /// If a member exits, or does not answer within 60 s.
    pub fn wait_until_ready(&self) {
        host::wait_until_ready(&self.members);
    }

    /// The last lines of each member's log, for messages.
    #[must_use]
    pub fn logs(&self) -> String {
        host::logs(&self.members)
    }

    /// The folder with the members' logs and data.
    #[must_use]
    pub fn folder(&self) -> &Folder {
        &self.folder
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        host::end(&self.members);
    }
}
