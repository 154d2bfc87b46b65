//! The stored format: paths, the header of a value, and the detail of a stamp.
//!
//! ```text
//! <chroot>/<namespace>/s/<session>                     the marker of a session, ephemeral
//! <chroot>/<namespace>/h/<node>                        the target of proofs of life
//! <chroot>/<namespace>/o/<session>.<slot>              the latest operation of a slot, ephemeral
//! <chroot>/<namespace>/i/<operation>.<number>          the companion of a reusable name
//! <chroot>/<namespace>/e/<segment>.<segment>/<name>    an entry, ephemeral if a session owns it
//! ```
//!
//! The namespace, segments and names are escaped: each byte other than an ASCII letter, a digit,
//! `_` or `-` becomes `%xx`. So none contains a dot or a slash, and dots can join the segments of a
//! collection into one name. An ephemeral node has no children, so a collection cannot lie below
//! another one.
//!
//! One line of text precedes each value, so that ZooKeeper's tools show both. It says whether the
//! name can be used again, and then names the companion: `ha1 r 100037c1e0a0004.1a.0`.

use bytes::{BufMut, Bytes, BytesMut};
use ha_core::spi::{Collection, Entry, Key, Name, Revision, SessionId, Stamp};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::client::Node;

/// The bytes that may mean something to the server, or that its tools cannot print.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'-');

/// The paths of one namespace.
#[derive(Clone, Debug)]
pub(crate) struct Schema {
    root: String,
}

impl Schema {
    /// The paths of `namespace` below `chroot`, which is empty or begins with a slash.
    pub(crate) fn new(chroot: &str, namespace: &Name) -> Self {
        Self { root: format!("{chroot}/{}", utf8_percent_encode(namespace.as_str(), ESCAPED)) }
    }

    /// The ancestors of the root, the root, and its children, outermost first.
    pub(crate) fn skeleton(&self) -> Vec<String> {
        let ends = self.root.char_indices().filter(|(at, c)| *c == '/' && *at > 0).map(|(at, _)| at);
        let above = ends.map(|end| self.root[..end].to_owned());
        let below = ["s", "h", "o", "i", "e"].map(|part| format!("{}/{part}", self.root));
        above.chain([self.root.clone()]).chain(below).collect()
    }

    /// The znode that the proofs of life of a node write to.
    pub(crate) fn history(&self, node: &Name) -> String {
        below(&self.histories(), node)
    }

    /// The parent of those znodes.
    pub(crate) fn histories(&self) -> String {
        format!("{}/h", self.root)
    }

    /// The parent of the markers of the sessions.
    pub(crate) fn markers(&self) -> String {
        format!("{}/s", self.root)
    }

    /// The marker of a session.
    pub(crate) fn marker(&self, session: &str) -> String {
        format!("{}/s/{session}", self.root)
    }

    /// The slot in which a commit leaves its mark.
    pub(crate) fn op_slot(&self, session: &str, op_slot: u32) -> String {
        format!("{}/o/{session}.{op_slot}", self.root)
    }

    /// A companion, by its own name.
    pub(crate) fn companion(&self, name: &str) -> String {
        format!("{}/i/{name}", self.root)
    }

    /// A collection.
    pub(crate) fn collection(&self, collection: &Collection) -> String {
        let mut path = format!("{}/e/", self.root);
        for (at, segment) in collection.segments().iter().enumerate() {
            if at > 0 {
                path.push('.');
            }
            path.extend(utf8_percent_encode(segment.as_str(), ESCAPED));
        }
        path
    }

    /// The parent of all collections.
    pub(crate) fn collections(&self) -> String {
        format!("{}/e", self.root)
    }

    /// An entry.
    pub(crate) fn entry(&self, key: &Key) -> String {
        below(&self.collection(key.collection()), key.name())
    }
}

/// The entry `name` of the collection at this path.
pub(crate) fn below(collection: &str, name: &Name) -> String {
    let mut path = format!("{collection}/");
    path.extend(utf8_percent_encode(name.as_str(), ESCAPED));
    path
}

/// The name of the entry at this node; `None` for a node of another program.
pub(crate) fn name(node: &str) -> Option<Name> {
    let name = Name::parse(&percent_decode_str(node).decode_utf8().ok()?).ok()?;
    // An entry has exactly one spelling, so any other one is not ours.
    let mut rest = node;
    for part in utf8_percent_encode(name.as_str(), ESCAPED) {
        rest = rest.strip_prefix(part)?;
    }
    rest.is_empty().then_some(name)
}

/// The segments of a collection from the name of its node.
pub(crate) fn segments(node: &str) -> Option<Vec<Name>> {
    node.split('.').map(name).collect()
}

const UNIQUE: &[u8] = b"ha1 u\n";
const REUSABLE: &[u8] = b"ha1 r ";

/// A stored value, with its header parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Stored {
    /// The name of the companion. It is empty for a unique name, and for a value written by hand.
    pub(crate) companion: String,
    pub(crate) value: Bytes,
}

/// Puts the header in front of `value`. An empty `companion` stands for a unique name.
pub(crate) fn seal(companion: &str, value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(REUSABLE.len() + companion.len() + 1 + value.len());
    if companion.is_empty() {
        bytes.extend_from_slice(UNIQUE);
    } else {
        bytes.extend_from_slice(REUSABLE);
        bytes.extend_from_slice(companion.as_bytes());
        bytes.push(b'\n');
    }
    bytes.extend_from_slice(value);
    bytes
}

/// Parses stored bytes. Without a valid header they are a value that was written by hand.
pub(crate) fn open(bytes: &Bytes) -> Stored {
    let by_hand = || Stored { companion: String::new(), value: bytes.clone() };
    if bytes.starts_with(UNIQUE) {
        return Stored { companion: String::new(), value: bytes.slice(UNIQUE.len()..) };
    }
    let Some(rest) = bytes.strip_prefix(REUSABLE) else { return by_hand() };
    let Some(end) = rest.iter().position(|byte| *byte == b'\n') else { return by_hand() };
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'.';
    match std::str::from_utf8(&rest[..end]) {
        // The name becomes part of a path.
        Ok(companion) if !companion.is_empty() && companion.bytes().all(|byte| is_plain(&byte)) => {
            Stored { companion: companion.to_owned(), value: bytes.slice(REUSABLE.len() + end + 1..) }
        }
        _ => by_hand(),
    }
}

/// The detail of a stamp: the version of the node, its owner, and the companion of this
/// incarnation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Detail {
    pub(crate) version: i32,
    pub(crate) owner: i64,
    /// Empty for a unique name, which has no companion.
    pub(crate) companion: String,
}

/// How many bytes of a detail precede the companion.
const HEAD: usize = 12;

impl Detail {
    /// The bytes of the detail. Reads and commits have to make the same ones.
    pub(crate) fn encode(&self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(HEAD + self.companion.len());
        bytes.put_i32(self.version);
        bytes.put_i64(self.owner);
        bytes.put_slice(self.companion.as_bytes());
        bytes.freeze()
    }

    /// The detail of `stamp`. A stamp of another backend counts as one of a persistent entry that
    /// was never modified.
    pub(crate) fn of(stamp: &Stamp) -> Self {
        let Some((head, companion)) = stamp.detail().split_at_checked(HEAD) else { return Self::default() };
        let (version, owner) = head.split_at(4);
        Self {
            version: version.try_into().map_or(0, i32::from_be_bytes),
            owner: owner.try_into().map_or(0, i64::from_be_bytes),
            companion: String::from_utf8_lossy(companion).into_owned(),
        }
    }
}

/// The id of a session, as paths and stamps spell it.
pub(crate) fn session_text(session: i64) -> String {
    format!("{session:016x}")
}

/// The server's number of a session.
pub(crate) fn session_of(id: &SessionId) -> Option<i64> {
    u64::from_str_radix(id.as_str(), 16).ok().map(u64::cast_signed)
}

/// The entry at `key`, as read.
pub(crate) fn entry(key: Key, node: &Node) -> Entry {
    let stored = open(&node.data);
    let stat = node.stat;
    let detail = Detail { version: stat.version, owner: stat.owner, companion: stored.companion };
    let stamp = Stamp::new(key, Revision::new(stat.created), Revision::new(stat.modified), detail.encode());
    let owner = if stat.owner == 0 { None } else { SessionId::parse(&session_text(stat.owner)).ok() };
    Entry::new(stamp, stored.value, owner)
}

#[cfg(test)]
mod tests;
