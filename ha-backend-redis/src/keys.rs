//! The keys of a namespace on the server.
//!
//! All keys have one hash tag. None has a time to live, so a policy that evicts expiring keys
//! cannot touch them. Every script declares the first four. For the namespace `st2` below the
//! prefix `ha`:
//!
//! ```text
//! ha:{st2}:state      hash    the fields below; a transaction reads them with one command
//! ha:{st2}:deadlines  zset    session -> when it ends, in microseconds of the server
//! ha:{st2}:index      zset    the members below, all with score 0, for ordered reads
//! ha:{st2}:mailboxes  zset    mailbox -> when it is deleted, unless its owner renews it
//! ha:{st2}:to:<mailbox>  stream  numbered records; x: a revision (16 digits), the changes
//!
//! fields of the state
//! head                        generation, gate, grace (16 digits each), lineage (54),
//!                             longest ttl (16), run of the server (40), format,
//!                             a notice for earlier releases
//! revision                    the latest
//! kept                        the index has the member that never goes
//! s<session>                  epoch, ttl (16 digits each), how many slots it has used (4), node
//! o<session><slot>            the mark of a commit: operation, revision (16 digits each)
//! w<place>                    the collection, or an entry of it, is watched
//! <key>                       an entry: created, modified (16 digits each), owner (24), value
//!
//! members of each sorted set
//! !                           never goes: a key without it was evicted or deleted by itself
//!
//! members of the index
//! N<key>                      for listing by name
//! A<place><created><name>     for listing by age
//! O<session><key>             what vanishes with a session
//! V<mailbox>                  the mailbox has received every change of its watches
//! V<mailbox><watch><target>   the watches of a mailbox
//! W<target>\xff<mailbox><watch>  the watches of a target
//! ```
//!
//! A *mailbox* is named by the id of its session or observer and a serial number (8 hexadecimal
//! digits). A *watch* is a number (16 digits). Its *target* is a key, or the place of a collection.
//!
//! The *key* of an entry is its place and its name. The *place* encodes the collection: the number
//! of its segments, then each segment behind a byte of length. No place is the beginning of
//! another. The number is small, so no key looks like another field.
//!
//! The *gate* is the time before which no session and no hold ends.

use ha_core::spi::{Collection, Key, Name, SessionId};

/// The format that this release writes and reads.
pub(crate) const FORMAT: &str = "3";

/// What the id of a record begins with; its number follows. It is a time that never comes. A server
/// whose clock is behind the last id of a stream counts on from it, so the numbers have no gaps.
pub(crate) const RECORD_ID: &str = "9000000000000000-";

/// The owner field of a persistent entry. No session has this id.
pub(crate) const NO_OWNER: &[u8] = b"------------------------";

/// How long the id of a session is.
pub(crate) const SESSION_BYTES: usize = 24;

const PARTS: [&str; 4] = ["state", "deadlines", "index", "mailboxes"];

/// The keys of a namespace, in the order in which scripts know them.
#[derive(Clone, Debug)]
pub(crate) struct Keyspace {
    keys: [String; PARTS.len()],
    /// What all keys begin with.
    start: String,
}

impl Keyspace {
    /// The keys of `namespace` below `prefix`.
    pub(crate) fn new(prefix: &str, namespace: &Name) -> Self {
        let start = format!("{prefix}:{{{}}}:", escape(namespace.as_str()));
        Self { keys: PARTS.map(|part| format!("{start}{part}")), start }
    }

    /// All keys.
    pub(crate) fn keys(&self) -> &[String] {
        &self.keys
    }

    /// The hash of all fields that are read by name.
    pub(crate) fn state(&self) -> &str {
        &self.keys[0]
    }

    /// The sorted set of the deadlines of sessions.
    pub(crate) fn deadlines(&self) -> &str {
        &self.keys[1]
    }

    /// The sorted set of all members that are read in order.
    pub(crate) fn index(&self) -> &str {
        &self.keys[2]
    }

    /// The records of a mailbox.
    pub(crate) fn stream(&self, mailbox: &str) -> String {
        format!("{}to:{mailbox}", self.start)
    }
}

/// The name of a mailbox.
pub(crate) fn mailbox(owner: &SessionId, serial: u32) -> String {
    format!("{}{serial:08x}", owner.as_str())
}

/// The numbers of watches, as one argument of a script.
pub(crate) fn watches(numbers: &[u64]) -> String {
    numbers.iter().copied().map(digits).collect()
}

/// Where the entries of a collection are.
pub(crate) fn place(collection: &Collection) -> Vec<u8> {
    // A collection has at most 4 segments of at most 200 bytes.
    let count = u8::try_from(collection.segments().len()).unwrap_or(u8::MAX);
    beginning(&[count], collection.segments())
}

/// `start` and then these segments, as they stand in a place.
pub(crate) fn beginning(start: &[u8], segments: &[Name]) -> Vec<u8> {
    let length = segments.iter().map(|name| name.as_str().len() + 1).sum::<usize>();
    let mut bytes = Vec::with_capacity(start.len() + length);
    bytes.extend_from_slice(start);
    for segment in segments {
        bytes.push(u8::try_from(segment.as_str().len()).unwrap_or(u8::MAX));
        bytes.extend_from_slice(segment.as_str().as_bytes());
    }
    bytes
}

/// Where one entry is.
pub(crate) fn entry(key: &Key) -> Vec<u8> {
    let mut bytes = place(key.collection());
    bytes.extend_from_slice(key.name().as_str().as_bytes());
    bytes
}

/// How many bytes of `key` are its place; `None` if it is no key of an entry.
pub(crate) fn place_bytes(key: &[u8]) -> Option<usize> {
    let mut at = 1;
    for _ in 0..*key.first().filter(|segments| **segments > 0)? {
        at += 1 + usize::from(*key.get(at)?);
    }
    (at < key.len()).then_some(at)
}

/// A revision, or a time in microseconds, as scripts know it. Texts of one length compare like
/// their numbers.
pub(crate) fn digits(number: u64) -> String {
    let mut text = Vec::with_capacity(16);
    push_digits(&mut text, number, 16);
    String::from_utf8(text).unwrap_or_default()
}

/// Appends `count` digits, 16 at most: numbers in Lua are exact up to 2^53, which has 16. A larger
/// number becomes all nines.
pub(crate) fn push_digits(text: &mut Vec<u8>, number: u64, count: usize) {
    let start = text.len();
    let mut rest = number;
    text.resize(start + count, b'0');
    for digit in text[start..].iter_mut().rev() {
        // The remainder is below ten.
        *digit += (rest % 10) as u8;
        rest /= 10;
    }
    if rest > 0 {
        text[start..].fill(b'9');
    }
}

/// Keeps letters, digits and `-_.`, and writes each other byte as `%xx`. So no brace in a name ends
/// the hash tag.
fn escape(name: &str) -> String {
    let mut escaped = String::with_capacity(name.len());
    for byte in name.bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
            escaped.push(char::from(byte));
        } else {
            escaped.push_str(&format!("%{byte:02x}"));
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::{Keyspace, digits, entry, place, place_bytes};
    use ha_core::spi::{Collection, Name};

    fn collection(segments: &[&str]) -> Collection {
        Collection::parse(segments).unwrap()
    }

    #[test]
    fn all_keys_of_a_namespace_have_one_hash_tag_with_any_name() {
        let keyspace = Keyspace::new("ha", &Name::parse("a}{b%ä").unwrap());
        for key in keyspace.keys() {
            assert!(key.starts_with("ha:{a%7d%7bb%25%c3%a4}:"), "{key}");
        }
        assert_eq!(keyspace.stream("m"), "ha:{a%7d%7bb%25%c3%a4}:to:m");
    }

    #[test]
    fn no_place_is_the_beginning_of_another_one() {
        let longest = "y".repeat(Name::MAX_BYTES);
        let places = [
            place(&collection(&["b"])),
            place(&collection(&["b", "c"])),
            place(&collection(&["bc"])),
            place(&collection(&["b\u{1}c"])),
            place(&collection(&[&longest, &longest, &longest, &longest])),
        ];
        for one in &places {
            assert_eq!(places.iter().filter(|other| other.starts_with(one)).count(), 1, "{one:?}");
        }
    }

    #[test]
    fn a_key_is_taken_apart_again() {
        let collection = collection(&["lock", "deploy"]);
        let key = entry(&collection.key(Name::parse("a\0b").unwrap()));
        assert_eq!(place_bytes(&key), Some(place(&collection).len()));
        for broken in [&b""[..], b"\0slot", b"\x01\x05ab", b"\x01\x01a"] {
            assert_eq!(place_bytes(broken), None, "{broken:?}");
        }
    }

    #[test]
    fn revisions_compare_like_their_texts() {
        assert_eq!(digits(7), "0000000000000007");
        assert!(digits(u64::MAX) > digits(1_867_542_298_624_001));
        assert_eq!(digits(u64::MAX), "9".repeat(16));
    }
}
