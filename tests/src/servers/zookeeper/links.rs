//! Proxies between the members of an ensemble.

use super::builder::{ELECTION, PEERS};
use crate::servers::{Address, Direction, Proxy};

/// The links from each member to each other one. It is empty unless the ensemble is separable.
#[derive(Debug, Default)]
pub(super) struct Links(Vec<Link>);

/// The link from one member to another.
#[derive(Debug)]
struct Link {
    from: usize,
    to: usize,
    /// The address at which the proxies listen.
    address: Address,
    /// The proxies to the quorum port and to the election port.
    proxies: [Proxy; 2],
}

impl Links {
    /// Starts the links between the members at these addresses.
    pub(super) fn between(members: &[Address]) -> Self {
        let pairs = (0..members.len()).flat_map(|from| (0..members.len()).map(move |to| (from, to)));
        let link = |(from, to): (usize, usize)| {
            let address = Address::free(&[PEERS, ELECTION]);
            let proxies =
                [PEERS, ELECTION].map(|port| Proxy::start_at(address.port(port), members[to].port(port)));
            Link { from, to, address, proxies }
        };
        Self(pairs.filter(|(from, to)| from != to).map(link).collect())
    }

    /// The addresses in the configuration of member `from`: its own, and those of its links to the
    /// others.
    pub(super) fn seen_from(&self, from: usize, members: &[Address]) -> Vec<Address> {
        let seen = |(to, address): (usize, &Address)| {
            let link = self.0.iter().find(|link| link.from == from && link.to == to);
            link.map_or(*address, |link| link.address)
        };
        members.iter().enumerate().map(seen).collect()
    }

    /// Holds back all traffic between `member` and the others.
    pub(super) fn cut_off(&self, member: usize) {
        let mut of_it = self.0.iter().filter(|link| link.from == member || link.to == member).peekable();
        assert!(of_it.peek().is_some(), "there are no proxies between the members: build it as separable");
        for proxy in of_it.flat_map(|link| &link.proxies) {
            proxy.hold(Direction::ToServer);
            proxy.hold(Direction::ToClient);
        }
    }

    /// Removes the cuts. The connections are reset, so that the held bytes never arrive.
    pub(super) fn heal(&self) {
        for proxy in self.0.iter().flat_map(|link| &link.proxies) {
            proxy.reset();
            proxy.heal();
        }
    }
}
