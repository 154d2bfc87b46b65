//! One server or sentinel.

use std::fmt;
use std::net::SocketAddr;
use std::ops::Deref;

use super::Redis;
use super::clock::Clock;
use super::command::{ask, value};
use super::view::View;
use crate::servers::Proxy;
use crate::servers::launch::host::{Host, Hosted};

/// One server or sentinel. It keeps its address, its settings and its data when it is restarted.
pub struct Member {
    pub(super) host: Host,
    pub(super) address: SocketAddr,
    pub(super) back: SocketAddr,
    /// The proxy through which the other servers of a cluster reach its bus.
    pub(super) bus: Option<Proxy>,
    pub(super) clock: Option<Clock>,
}

impl Member {
    /// The address for clients.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// A second address, which still works while the server is [cut off](Self::cut_off). Its text
    /// is as long as that of [`address`](Self::address).
    #[must_use]
    pub fn back_address(&self) -> SocketAddr {
        self.back
    }

    /// Cuts the server off from all replicas, sentinels and clients that do not use its [back
    /// address](Self::back_address).
    ///
    /// The bus of a cluster stays connected. Use
    /// [`RedisCluster::cut_off`](super::RedisCluster::cut_off) to cut that too.
    ///
    /// # Panics
    /// If it does not answer.
    pub fn cut_off(&self) {
        self.tell(&["CONFIG", "SET", "bind", &self.back.ip().to_string()]);
        // Changing `bind` does not close the open connections.
        self.tell(&["CLIENT", "KILL", "LADDR", &self.address.to_string()]);
    }

    /// Undoes [`cut_off`](Self::cut_off).
    ///
    /// # Panics
    /// If it does not answer.
    pub fn rejoin(&self) {
        self.tell(&["CONFIG", "SET", "bind", &format!("{} {}", self.address.ip(), self.back.ip())]);
    }

    /// Sets its wall clock `millis` milliseconds ahead of the real time. A negative number sets it
    /// back.
    ///
    /// # Panics
    /// If the server has no [clock of its own](super::RedisBuilder::own_clocks).
    pub fn set_clock_ahead(&self, millis: i64) {
        let Some(clock) = &self.clock else { panic!("{self:?} has no clock of its own; call `own_clocks`") };
        clock.set_ahead(millis * 1_000);
    }

    /// Starts or restarts the server, and waits until it answers.
    ///
    /// # Panics
    /// If it is already running, or does not answer within 60 s.
    pub fn start(&self) {
        self.start_and_wait();
    }

    /// Whether it answers a `PING`.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        self.ask(&["PING"]).is_some_and(|answer| answer == ["PONG"])
    }

    /// Whether it answers at the address for clients. A server that is [cut off](Self::cut_off)
    /// does not.
    #[must_use]
    pub fn is_reachable(&self) -> bool {
        !self.is_frozen() && ask(self.address, &["PING"]).is_ok()
    }

    /// Whether it reports itself as a primary. A replaced primary does so until it learns of its
    /// successor.
    #[must_use]
    pub fn is_primary(&self) -> bool {
        self.replication().is_some_and(|info| value(&info, "role") == Some("master"))
    }

    /// Sends a command, and returns the strings and numbers of the reply as a flat list. Returns
    /// `None` for an error or no reply.
    #[must_use]
    pub fn ask(&self, command: &[&str]) -> Option<Vec<String>> {
        // The kernel accepts connections to a frozen server, so the call would wait for its
        // timeout.
        if self.is_frozen() { None } else { ask(self.back, command).ok() }
    }

    /// Like [`ask`](Self::ask), for a command that must succeed.
    ///
    /// # Panics
    /// If the server replies with an error, or not at all.
    pub fn tell(&self, command: &[&str]) -> Vec<String> {
        ask(self.back, command).unwrap_or_else(|error| {
            if matches!(error.kind(), std::io::ErrorKind::WouldBlock | std::io::ErrorKind::TimedOut) {
                crate::timed_out(format!("{self:?} does not answer {command:?}"));
            }
            panic!("{command:?} failed on {self:?}: {error}")
        })
    }

    /// The number of online replicas of a primary, or `None` for any other member.
    pub(super) fn replicas_online(&self) -> Option<usize> {
        let info = self.replication()?;
        let is_online = |line: &&str| line.starts_with("slave") && line.contains("state=online");
        (value(&info, "role") == Some("master")).then(|| info.lines().filter(is_online).count())
    }

    /// Whether it is a replica with a working link to its primary.
    pub(super) fn follows(&self) -> bool {
        self.replication().is_some_and(|info| value(&info, "master_link_status") == Some("up"))
    }

    /// How many replicas and other sentinels a sentinel knows.
    pub(super) fn knows(&self) -> Option<(usize, usize)> {
        let fields = self.ask(&["SENTINEL", "MASTER", Redis::MASTER])?;
        let number = |name: &str| {
            let at = fields.iter().position(|field| field == name)?;
            fields.get(at + 1)?.parse().ok()
        };
        number("num-slaves").zip(number("num-other-sentinels"))
    }

    /// The primary that a sentinel sends clients to.
    pub(super) fn named_primary(&self) -> Option<SocketAddr> {
        let named = self.ask(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", Redis::MASTER])?;
        let [ip, port] = &named[..] else { return None };
        format!("{ip}:{port}").parse().ok()
    }

    /// Its view of the cluster.
    pub(super) fn view(&self) -> Option<View> {
        self.ask(&["CLUSTER", "NODES"])?.first().map(|text| View::read(text))
    }

    /// Its node id in the cluster.
    pub(super) fn id(&self) -> String {
        self.tell(&["CLUSTER", "MYID"]).remove(0)
    }

    fn replication(&self) -> Option<String> {
        self.ask(&["INFO", "replication"])?.pop()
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
        write!(f, "{} ({})", self.name(), self.address)
    }
}
