//! What a node of a cluster says about a slot, and which slot a key has.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use redis::Value;

use super::primary::Report;
use crate::config::{Address, is_host};

const SLOTS: u16 = 16_384;
/// The default of `cluster-node-timeout`. No node reports the setting.
const NODE_TIMEOUT: Duration = Duration::from_secs(15);

/// The slot of a key. The text between its first `{` and the next `}` decides, unless it is empty.
pub(crate) fn slot(key: &str) -> u16 {
    let tag = key.split_once('{').and_then(|(_, rest)| rest.split_once('}')).map(|(tag, _)| tag);
    let hashed = tag.filter(|tag| !tag.is_empty()).unwrap_or(key);
    let crc = hashed.bytes().fold(0_u16, |crc, byte| {
        (0..8).fold(crc ^ (u16::from(byte) << 8), |crc, _| {
            if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 }
        })
    });
    crc % SLOTS
}

/// Parses the answers of `asked`: `CLUSTER SLOTS` has the addresses of the nodes, and
/// `CLUSTER NODES` their states.
pub(crate) fn report(
    asked: &Address,
    slot: u16,
    slots: &Value,
    nodes: &Value,
) -> Result<Report, &'static str> {
    let Value::Array(ranges) = slots else { return Err("it is not a cluster node") };
    if ranges.len() > usize::from(SLOTS) {
        return Err("it reports more ranges than there are slots");
    }
    let Value::BulkString(text) = nodes else { return Err("it does not report the nodes") };
    let text = std::str::from_utf8(text).map_err(|_binary| "its list of nodes is not text")?;
    let nodes: BTreeMap<&str, Node<'_>> =
        text.lines().filter_map(Node::parse).map(|node| (node.id, node)).collect();
    let ranges: Vec<Range> = ranges.iter().filter_map(|range| Range::parse(asked, range, &nodes)).collect();
    let owner = ranges.iter().find(|range| (range.first..=range.last).contains(&slot));
    let owner = owner.ok_or("it knows of no node that serves the namespace")?;
    let node = nodes.get(&*owner.id).ok_or("it does not know the node that it names")?;
    let mut known = HashSet::new();
    let addresses = ranges.iter().map(|range| &range.address);
    let known = addresses.filter(|address| known.insert(*address)).cloned().collect();
    let replicas = || nodes.values().filter(|node| node.master == owner.id && !node.is("nofailover"));
    Ok(Report {
        address: owner.address.clone(),
        name: owner.id.clone(),
        epoch: node.epoch,
        is_well: !node.is_failing(),
        // A primary that was cut off would have been given up together with its replicas.
        silence: if replicas().all(Node::is_failing) { Duration::ZERO } else { NODE_TIMEOUT },
        replicas: replicas().count(),
        is_voter: nodes.values().any(|node| node.is("myself") && node.votes()),
        voters: nodes.values().filter(|node| node.votes()).count(),
        quorum: 0,
        nodes: known,
        reporter: None,
    })
}

/// Slots of one node.
struct Range {
    first: u16,
    last: u16,
    address: Address,
    id: String,
}

impl Range {
    fn parse(asked: &Address, range: &Value, nodes: &BTreeMap<&str, Node<'_>>) -> Option<Self> {
        let Value::Array(parts) = range else { return None };
        let [Value::Int(first), Value::Int(last), Value::Array(owner), ..] = &parts[..] else {
            return None;
        };
        let [host, Value::Int(port), Value::BulkString(id), ..] = &owner[..] else { return None };
        let text = |text: &[u8]| String::from_utf8(text.to_vec()).ok();
        let id = text(id)?;
        let host = match (host, asked) {
            // The cluster announces names, and this node has none.
            (Value::BulkString(host), _) if &host[..] == b"?" => nodes.get(&*id)?.host()?.to_owned(),
            (Value::BulkString(host), _) if !host.is_empty() => text(host)?,
            // A node without an announced address is on the host that was asked.
            (_, Address::Tcp { host, .. }) => host.clone(),
            _ => return None,
        };
        Some(Self {
            first: u16::try_from(*first).ok()?,
            last: u16::try_from(*last).ok()?,
            address: Address::Tcp { host, port: u16::try_from(*port).ok()? },
            id,
        })
        .filter(|range| matches!(&range.address, Address::Tcp { host, .. } if is_host(host)))
    }
}

/// A line of `CLUSTER NODES`: id, address, flags, its primary, two times, epoch, link, slots.
struct Node<'a> {
    id: &'a str,
    address: &'a str,
    flags: &'a str,
    master: &'a str,
    epoch: u64,
    has_slots: bool,
}

impl<'a> Node<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let fields: Vec<&str> = line.split(' ').collect();
        let [id, address, flags, master, _, _, epoch, _, slots @ ..] = &fields[..] else { return None };
        // A slot in brackets is being moved.
        let has_slots = slots.iter().any(|slot| !slot.is_empty() && !slot.starts_with('['));
        Some(Self { id, address, flags, master, epoch: epoch.parse().ok()?, has_slots })
    }

    /// The host in `host:port@bus,name`.
    fn host(&self) -> Option<&'a str> {
        let (host, _) = self.address.split_once('@')?.0.rsplit_once(':')?;
        Some(host).filter(|host| !host.is_empty())
    }

    fn is(&self, flag: &str) -> bool {
        self.flags.split(',').any(|found| found == flag)
    }

    fn is_failing(&self) -> bool {
        self.is("fail") || self.is("fail?")
    }

    fn votes(&self) -> bool {
        self.is("master") && self.has_slots
    }
}

#[cfg(test)]
mod tests {
    use super::{report, slot};
    use crate::config::Address;
    use redis::Value;

    const NODES: &str = "\
aa 10.0.0.1:6379@16379,redis1 myself,master - 0 0 3 connected 0-8191
bb 10.0.0.2:6379@16379 master,fail? - 0 1 7 connected 8192-16383 [5->-aa]
cc 10.0.0.3:6379@16379 slave bb 0 1 7 connected
dd 10.0.0.4:6379@16379 slave,nofailover bb 0 1 7 connected
ee 10.0.0.5:6379@16379 master - 0 1 0 connected
";

    fn text(text: &str) -> Value {
        Value::BulkString(text.to_owned().into())
    }

    fn range(first: i64, last: i64, host: Value, id: &str) -> Value {
        let node = Value::Array(vec![host, Value::Int(6379), text(id), Value::Array(vec![])]);
        Value::Array(vec![Value::Int(first), Value::Int(last), node.clone(), node])
    }

    fn asked() -> Address {
        Address::Tcp { host: "seed".to_owned(), port: 7000 }
    }

    #[test]
    fn slots_are_those_of_the_specification() {
        // The check value of the specification is 0x31c3 for these nine digits.
        assert_eq!(slot("123456789"), 0x31c3);
        assert_eq!(slot("{user1000}.following"), slot("user1000"));
        assert_eq!(slot("foo{}{bar}"), 8363, "an empty tag is none");
        assert_eq!(slot("foo{{bar}}zap"), slot("{bar"));
        assert_eq!(slot("ha:{st2}:log"), slot("ha:{st2}:meta"));
    }

    #[test]
    fn a_node_says_who_has_a_slot_and_how_that_one_is() {
        let slots =
            Value::Array(vec![range(0, 8191, Value::Nil, "aa"), range(8192, 16_383, text("::2"), "bb")]);
        let found = report(&asked(), 9000, &slots, &text(NODES)).unwrap();
        assert_eq!(found.address.to_string(), "[::2]:6379");
        assert_eq!((found.name.as_str(), found.epoch, found.is_well), ("bb", 7, false));
        assert_eq!((found.replicas, found.voters, found.is_voter), (1, 2, true));
        assert_eq!(found.nodes.len(), 2);
        let found = report(&asked(), 0, &slots, &text(NODES)).unwrap();
        assert_eq!(found.address.to_string(), "seed:6379", "it was told no address of its own");
        assert!(found.is_well);
    }

    #[test]
    fn a_node_without_a_name_where_names_are_told_is_reached_by_its_address() {
        let slots =
            Value::Array(vec![range(0, 8191, text("?"), "aa"), range(8192, 16_383, text("redis2"), "bb")]);
        let found = report(&asked(), 0, &slots, &text(NODES)).unwrap();
        assert_eq!(found.address.to_string(), "10.0.0.1:6379", "not where another node was asked");
        assert_eq!(found.nodes.len(), 2);
        let unknown = Value::Array(vec![range(0, 16_383, text("?"), "zz")]);
        report(&asked(), 0, &unknown, &text(NODES)).unwrap_err();
    }

    #[test]
    fn a_slot_that_no_node_serves_has_no_primary() {
        let slots = Value::Array(vec![range(0, 8191, text("h"), "aa")]);
        report(&asked(), 9000, &slots, &text(NODES)).unwrap_err();
        report(&asked(), 0, &Value::Nil, &text(NODES)).unwrap_err();
        report(&asked(), 0, &slots, &text("zz")).unwrap_err();
    }
}
