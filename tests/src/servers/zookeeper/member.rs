//! One member of an ensemble.

use std::fmt;
use std::net::SocketAddr;
use std::ops::Deref;

use super::builder::{CLIENTS, SECURE};
use super::command::{self, Role};
use crate::servers::Address;
use crate::servers::launch::host::{Host, Hosted};

/// One member. It keeps its address and its data when it is restarted.
pub struct Member {
    pub(super) host: Host,
    pub(super) address: Address,
}

impl Member {
    /// The address for clients.
    #[must_use]
    pub fn client_address(&self) -> SocketAddr {
        self.address.port(CLIENTS)
    }

    /// The address for clients that use TLS, if the ensemble was [built with
    /// it](super::ZooKeeperBuilder::tls).
    #[must_use]
    pub fn secure_address(&self) -> SocketAddr {
        self.address.port(SECURE)
    }

    /// Starts or restarts the member, and waits until it serves.
    ///
    /// # Panics
    /// If it is already running, or is not ready within 60 s.
    pub fn start(&self) {
        self.start_and_wait();
    }

    /// Whether the member reports that it leads or is standalone. A frozen member reports nothing.
    #[must_use]
    pub fn leads(&self) -> bool {
        matches!(self.role(), Some(Role::Leader | Role::Alone))
    }

    /// Whether it serves clients. A member that has just lost its leader does so until it notices.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        self.role().is_some()
    }

    /// Sends a four-letter command such as `mntr`, and returns the reply. Returns `None` if the
    /// member does not answer.
    #[must_use]
    pub fn ask(&self, word: &str) -> Option<String> {
        command::ask(self.client_address(), word).ok()
    }

    fn role(&self) -> Option<Role> {
        command::role(&self.ask("srvr")?)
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
        write!(f, "{} ({})", self.name(), self.client_address())
    }
}
