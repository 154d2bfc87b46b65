//! The view that one server has of its cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;

/// The answer to `CLUSTER NODES`.
#[derive(Debug)]
pub(super) struct View(Vec<Node>);

#[derive(Debug)]
struct Node {
    id: String,
    address: SocketAddr,
    flags: String,
    primary: String,
    slots: Vec<(usize, usize)>,
}

/// The state of one server in the view of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Seen {
    Well,
    /// It is suspected or declared dead, or is still joining.
    Otherwise,
    Never,
}

impl View {
    /// Parses the lines
    /// `id ip:port@bus flags primary ping pong epoch link slot slot-slot [slot->-id]…`.
    pub(super) fn read(text: &str) -> Self {
        Self(text.lines().filter_map(Node::read).collect())
    }

    /// The primary that serves `slot`, unless it is considered dead.
    pub(super) fn owner(&self, slot: usize) -> Option<SocketAddr> {
        let owns = |node: &&Node| node.slots.iter().any(|(first, last)| (*first..=*last).contains(&slot));
        self.0.iter().find(owns).filter(|node| node.is_well()).map(|node| node.address)
    }

    pub(super) fn sees(&self, address: SocketAddr) -> Seen {
        match self.0.iter().find(|node| node.address == address) {
            Some(node) if node.is_well() => Seen::Well,
            Some(_) => Seen::Otherwise,
            None => Seen::Never,
        }
    }

    /// The id of the primary of each server, or `-` for a primary.
    pub(super) fn roles(&self) -> BTreeMap<SocketAddr, &str> {
        self.0.iter().map(|node| (node.address, &*node.primary)).collect()
    }

    /// Whether `replica` is a replica of `primary`.
    pub(super) fn follows(&self, replica: SocketAddr, primary: SocketAddr) -> bool {
        let find = |address| self.0.iter().find(|node| node.address == address);
        find(replica).zip(find(primary)).is_some_and(|(replica, primary)| replica.primary == primary.id)
    }
}

impl Node {
    fn read(line: &str) -> Option<Self> {
        let fields: Vec<&str> = line.split(' ').collect();
        let [id, address, flags, primary, _, _, _, _, slots @ ..] = &fields[..] else { return None };
        let range = |slots: &&str| {
            let (first, last) = slots.split_once('-').unwrap_or((slots, slots));
            Some((first.parse().ok()?, last.parse().ok()?))
        };
        Some(Self {
            id: (*id).to_owned(),
            address: address.split('@').next()?.parse().ok()?,
            flags: (*flags).to_owned(),
            primary: (*primary).to_owned(),
            slots: slots.iter().filter_map(range).collect(),
        })
    }

    fn is_well(&self) -> bool {
        !["fail", "handshake", "noaddr"].iter().any(|flag| self.flags.contains(flag))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_owner_of_a_slot_is_known_until_it_is_taken_for_dead() {
        let view = View::read(
            "aa 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-99 200 [7->-bb]\n\
             bb 127.0.0.2:1@2,name master,fail? - 0 0 2 connected 100-199\n\
             cc 127.0.0.3:1@2 slave aa 0 0 1 connected\n",
        );
        let address = |text: &str| text.parse().unwrap();
        assert_eq!(view.owner(200), Some(address("127.0.0.1:1")));
        assert_eq!((view.owner(100), view.owner(300)), (None, None));
        assert_eq!(view.sees(address("127.0.0.2:1")), Seen::Otherwise);
        assert_eq!(view.sees(address("127.0.0.9:1")), Seen::Never);
        assert!(view.follows(address("127.0.0.3:1"), address("127.0.0.1:1")));
        assert!(!view.follows(address("127.0.0.3:1"), address("127.0.0.2:1")));
    }
}
