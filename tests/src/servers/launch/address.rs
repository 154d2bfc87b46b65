//! A loopback address of its own for each server.

use std::hash::{BuildHasher, Hasher};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::time::Duration;
use std::{fmt, io};

use crate::fixtures::Stopwatch;

/// How long `listen` waits for an address to become free, and how often it retries.
const FREE_WITHIN: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(5);

/// An address in this machine's loopback network that no other test uses.
///
/// The network is 127.0.0.0/8, so each server gets its own address and keeps its usual ports. A
/// port on 127.0.0.1 would not stay free while its server is down. Any connection on the machine
/// could take it as its source port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Address(Ipv4Addr);

impl Address {
    /// Picks an address on which all `ports` are free.
    ///
    /// # Panics
    /// If it finds none, because the machine lacks this network.
    #[must_use]
    pub fn free(ports: &[u16]) -> Self {
        const ATTEMPTS: usize = 100;
        let found = (0..ATTEMPTS).map(|_| Self::random()).find(|address| address.is_free(ports));
        found.expect("an address of 127.0.0.0/8 with free ports")
    }

    /// Picks a free address whose text is as long as that of `other`. A proxy can then replace one
    /// with the other inside a message.
    ///
    /// # Panics
    /// As [`free`](Self::free).
    #[must_use]
    pub fn as_long_as(other: &impl fmt::Display, ports: &[u16]) -> Self {
        let length = other.to_string().len();
        loop {
            let address = Self::free(ports);
            if address.to_string().len() == length {
                return address;
            }
        }
    }

    /// The address without a port.
    #[must_use]
    pub fn ip(self) -> Ipv4Addr {
        self.0
    }

    /// The address with `port`.
    #[must_use]
    pub fn port(self, port: u16) -> SocketAddr {
        SocketAddr::from((self.0, port))
    }

    fn random() -> Self {
        let [a, b, c, ..] =
            std::collections::hash_map::RandomState::new().build_hasher().finish().to_be_bytes();
        // Avoids 127.0.0.0/16, which other programs use, and the first and last address of a
        // subnet.
        Self(Ipv4Addr::new(127, a.max(1), b, c.clamp(1, 254)))
    }

    fn is_free(self, ports: &[u16]) -> bool {
        ports.iter().all(|port| TcpListener::bind(self.port(*port)).is_ok())
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Binds an address whose previous listener has just closed.
///
/// This may take a moment: a child that is being spawned holds a copy of that listener until it
/// calls `exec`.
pub(in crate::servers) fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let watch = Stopwatch::start();
    loop {
        match TcpListener::bind(address) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && watch.elapsed() < FREE_WITHIN => {
                std::thread::sleep(PAUSE);
            }
            bound => return bound,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_addresses_are_different_and_both_can_be_listened_on() {
        let (one, other) = (Address::free(&[2379]), Address::free(&[2379]));
        assert_ne!(one, other);
        let _listeners = [one, other].map(|address| listen(address.port(2379)).unwrap());
        assert!(!one.is_free(&[2379]) && !other.is_free(&[2380, 2379]));
    }
}
