//! Where things live in etcd.
//!
//! ```text
//! <prefix>/<namespace>/s/<session>                    the record of a session, leased
//! <prefix>/<namespace>/w/<session>                    its witness, on a defective cluster, leased
//! <prefix>/<namespace>/o/<session>/<slot>             the latest operation of a slot, leased
//! <prefix>/<namespace>/e/<segment>/.../<segment>//<name>   an entry, leased if a session owns it
//! ```
//!
//! Namespace and segments are escaped, so that none contains a slash or is empty. So `//` ends a
//! collection, no collection's range contains the entries of another one, and the name behind it
//! can stand as it is: byte by byte, in the order of names.

use bytes::{BufMut, Bytes, BytesMut};
use ha_core::spi::{Collection, CollectionPage, Entry, Key, Name, Naming, Revision, SessionId, Stamp};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode, utf8_percent_encode};

use crate::client::{KeyRange, Kv};

/// The characters that a segment escapes: the slash would end it, and `%` begins an escape.
const ESCAPED: &AsciiSet = &CONTROLS.add(b'/').add(b'%');

/// The usual length of a key after the root.
const USUAL_BYTES: usize = 96;

/// The keys of one namespace.
#[derive(Clone, Debug)]
pub(crate) struct Keyspace {
    root: String,
}

impl Keyspace {
    /// The keys of `namespace` below `prefix`.
    pub(crate) fn new(prefix: &str, namespace: &Name) -> Self {
        Self { root: format!("{prefix}/{}", utf8_percent_encode(namespace.as_str(), ESCAPED)) }
    }

    /// The record of a session.
    pub(crate) fn session(&self, session: &str) -> Vec<u8> {
        format!("{}/s/{session}", self.root).into_bytes()
    }

    /// The records of all sessions.
    pub(crate) fn session_records(&self) -> KeyRange {
        with_prefix(self.session(""))
    }

    /// The [witness](crate::witness) of a session.
    pub(crate) fn witness(&self, session: &str) -> Vec<u8> {
        format!("{}/w/{session}", self.root).into_bytes()
    }

    /// The witnesses of all sessions.
    pub(crate) fn witnesses(&self) -> KeyRange {
        with_prefix(self.witness(""))
    }

    /// The key of a slot, for operations that leave no other mark.
    pub(crate) fn op_slot(&self, session: &str, op_slot: u32) -> Vec<u8> {
        format!("{}/o/{session}/{op_slot}", self.root).into_bytes()
    }

    /// An entry.
    pub(crate) fn entry(&self, key: &Key) -> Vec<u8> {
        let mut bytes = self.collection(key.collection());
        bytes.extend_from_slice(key.name().as_str().as_bytes());
        bytes
    }

    /// The range to watch for an entry. If its name begins with a session id, that is all entries
    /// of this session in the collection. A contender has a new queue entry in each turn, and one
    /// watch shows them all.
    pub(crate) fn watched_range(&self, key: &Key) -> KeyRange {
        let is_id = |id: &str| id.len() == SESSION_DIGITS && id.bytes().all(|byte| byte.is_ascii_hexdigit());
        match key.name().as_str().split_once('-') {
            Some((id, _)) if is_id(id) => {
                let prefix = format!("{id}-");
                with_prefix([self.collection(key.collection()), prefix.into_bytes()].concat())
            }
            _ => KeyRange::one(self.entry(key)),
        }
    }

    /// The entries of a collection: all of them, or those behind `after`.
    pub(crate) fn entries(&self, collection: &Collection, after: Option<&Name>) -> KeyRange {
        let mut range = with_prefix(self.collection(collection));
        if let Some(after) = after {
            range.key.extend_from_slice(after.as_str().as_bytes());
            range.key.push(0);
        }
        range
    }

    /// The range of keys that hold the names of a page of collections.
    pub(crate) fn below(&self, page: &CollectionPage) -> KeyRange {
        let mut range = with_prefix(self.start_of(page));
        range.key.extend_from_slice(page.cursor().map_or(b"", |cursor| cursor.as_bytes()));
        range
    }

    /// Finds the names after the page's prefix in the sorted `keys`. `more` says that other keys
    /// follow. Returns the names, and the cursor of the next page.
    pub(crate) fn segments<'a>(
        &self,
        page: &CollectionPage,
        keys: impl IntoIterator<Item = &'a [u8]>,
        more: bool,
    ) -> (Vec<Name>, Option<Vec<u8>>) {
        let start = self.start_of(page).len();
        let mut names = Vec::new();
        let mut next = Vec::new();
        let mut last = None;
        for rest in keys.into_iter().filter_map(|key| key.get(start..)) {
            let Some(length) = rest.iter().position(|byte| *byte == b'/') else {
                // Another program wrote this key.
                next = [rest, b"\0"].concat();
                continue;
            };
            let segment = &rest[..length];
            if last == Some(segment) {
                continue;
            }
            if names.len() == page.limit() {
                return (names, Some(next));
            }
            last = Some(segment);
            // The next page starts after all keys that begin with the segment and its slash.
            next = [segment, b"0"].concat();
            // An empty segment ends the collection of the prefix itself.
            names.extend(segment_name(segment));
        }
        (names, more.then_some(next))
    }

    fn start_of(&self, page: &CollectionPage) -> Vec<u8> {
        let mut start = format!("{}/e/", self.root);
        for segment in page.prefix() {
            start.extend(utf8_percent_encode(segment.as_str(), ESCAPED));
            start.push('/');
        }
        start.into_bytes()
    }

    /// The name of an entry of `collection`, from its key; `None` for a key of another program.
    pub(crate) fn name(&self, collection: &Collection, key: &[u8]) -> Option<Name> {
        // This runs for each entry of each answer, so it compares the prefix without building it.
        let mut rest = key.strip_prefix(self.root.as_bytes())?.strip_prefix(b"/e")?;
        for segment in collection.segments() {
            rest = rest.strip_prefix(b"/")?;
            for part in utf8_percent_encode(segment.as_str(), ESCAPED) {
                rest = rest.strip_prefix(part.as_bytes())?;
            }
        }
        Name::parse(std::str::from_utf8(rest.strip_prefix(b"//")?).ok()?).ok()
    }

    fn collection(&self, collection: &Collection) -> Vec<u8> {
        // The buffer has room for the name that follows.
        let mut key = Vec::with_capacity(self.root.len() + USUAL_BYTES);
        key.extend_from_slice(self.root.as_bytes());
        key.extend_from_slice(b"/e");
        for segment in collection.segments() {
            key.push(b'/');
            for part in utf8_percent_encode(segment.as_str(), ESCAPED) {
                key.extend_from_slice(part.as_bytes());
            }
        }
        key.extend_from_slice(b"//");
        key
    }
}

/// Decodes a segment; `None` if this backend would have escaped it differently.
fn segment_name(escaped: &[u8]) -> Option<Name> {
    let name = Name::parse(&percent_decode(escaped).decode_utf8().ok()?).ok()?;
    let written: String = utf8_percent_encode(name.as_str(), ESCAPED).collect();
    (written.as_bytes() == escaped).then_some(name)
}

/// All keys that begin with `prefix`, which ends in a slash or a dash.
fn with_prefix(prefix: Vec<u8>) -> KeyRange {
    let mut end = prefix.clone();
    if let Some(last) = end.last_mut() {
        *last += 1;
    }
    KeyRange { key: prefix, end }
}

// The first line of a value names the operation that wrote it, and says whether the entry's name
// can come again. It is text, so `etcdctl get` shows it: `ha1 u 694d8f2a01c3b5e7.1a`.

const UNIQUE: &str = "ha1 u ";
const REUSABLE: &str = "ha1 r ";

/// A stored value, with what its first line says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Stored {
    /// The operation that wrote it; empty if it was written by hand.
    pub(crate) operation: String,
    pub(crate) naming: Naming,
    pub(crate) value: Bytes,
}

/// Puts the first line in front of `value`.
pub(crate) fn seal(naming: Naming, operation: &str, value: &[u8]) -> Vec<u8> {
    let mark = if naming == Naming::Unique { UNIQUE } else { REUSABLE };
    let mut bytes = Vec::with_capacity(mark.len() + operation.len() + 1 + value.len());
    bytes.extend_from_slice(mark.as_bytes());
    bytes.extend_from_slice(operation.as_bytes());
    bytes.push(b'\n');
    bytes.extend_from_slice(value);
    bytes
}

/// Splits off the first line. Bytes without such a line are a value that was written by hand.
pub(crate) fn unseal(bytes: &Bytes) -> Stored {
    let by_hand = || Stored { operation: String::new(), naming: Naming::Reusable, value: bytes.clone() };
    let naming = match bytes.get(..UNIQUE.len()) {
        Some(mark) if mark == UNIQUE.as_bytes() => Naming::Unique,
        Some(mark) if mark == REUSABLE.as_bytes() => Naming::Reusable,
        _ => return by_hand(),
    };
    let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else { return by_hand() };
    let Ok(operation) = std::str::from_utf8(&bytes[UNIQUE.len()..end]) else { return by_hand() };
    Stored { operation: operation.to_owned(), naming, value: bytes.slice(end + 1..) }
}

/// The detail of a stamp: whether the name can come again, and the lease of the owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Detail {
    pub(crate) naming: Naming,
    pub(crate) lease: i64,
}

impl Detail {
    /// Encodes the detail. Reads and commits have to make the same bytes.
    pub(crate) fn encode(self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(9);
        bytes.put_u8(u8::from(self.naming == Naming::Unique));
        bytes.put_i64(self.lease);
        bytes.freeze()
    }

    /// Decodes the detail of `stamp`. A stamp of another backend counts as persistent and reusable.
    pub(crate) fn of(stamp: &Stamp) -> Self {
        let bytes = stamp.detail();
        let lease = bytes.get(1..9).and_then(|lease| lease.try_into().ok()).map_or(0, i64::from_be_bytes);
        let naming = if bytes.first() == Some(&1) { Naming::Unique } else { Naming::Reusable };
        Self { naming, lease }
    }
}

/// How long the id of a session is.
pub(crate) const SESSION_DIGITS: usize = 16;

/// The id of the session that has `lease`.
pub(crate) fn session_text(lease: i64) -> String {
    format!("{lease:0SESSION_DIGITS$x}")
}

/// The entry at `key`, as read.
pub(crate) fn entry(key: Key, kv: &Kv) -> Entry {
    let stored = unseal(&kv.value);
    let detail = Detail { naming: stored.naming, lease: kv.lease };
    let created = Revision::new(kv.created);
    let modified = Revision::new(kv.modified);
    let owner = if kv.lease == 0 { None } else { SessionId::parse(&session_text(kv.lease)).ok() };
    Entry::new(Stamp::new(key, created, modified, detail.encode()), stored.value, owner)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use ha_core::spi::{Collection, CollectionPage, Cursor, Name, Naming, Revision, Stamp};

    use super::{Detail, Keyspace, seal, unseal};

    fn keyspace(namespace: &str) -> Keyspace {
        Keyspace::new("/ha", &Name::parse(namespace).unwrap())
    }

    fn contains(range: &crate::client::KeyRange, key: &[u8]) -> bool {
        range.key.as_slice() <= key && key < range.end.as_slice()
    }

    const AWKWARD: &[&str] = &[
        "a",
        "a/",
        "/a",
        "/",
        "//",
        "a/b",
        "a//b",
        "%",
        "%2F",
        "\0",
        "a\0",
        "..",
        "\u{10ffff}",
        "0",
        "e",
        " ",
    ];

    #[test]
    fn a_collection_contains_its_own_entries_and_no_others() {
        let keyspace = keyspace("ns");
        let mut collections = Vec::new();
        for first in AWKWARD {
            collections.push(Collection::parse(&[first]).unwrap());
            collections.extend(AWKWARD.iter().map(|second| Collection::parse(&[first, second]).unwrap()));
        }
        for collection in &collections {
            let range = keyspace.entries(collection, None);
            for other in &collections {
                for name in AWKWARD {
                    let key = keyspace.entry(&other.key(Name::parse(name).unwrap()));
                    assert_eq!(
                        contains(&range, &key),
                        collection == other,
                        "{collection:?} {other:?} {name:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn the_entries_of_a_session_share_a_watch() {
        let collection = Collection::parse(&["lock", "l"]).unwrap();
        let key = |name: &str| collection.key(Name::parse(name).unwrap());
        let keyspace = keyspace("n");
        let watched_range = keyspace.watched_range(&key("00000000000000a7-1"));
        assert!(contains(&watched_range, &keyspace.entry(&key("00000000000000a7-1"))));
        assert!(contains(&watched_range, &keyspace.entry(&key("00000000000000a7-22"))));
        for other in ["00000000000000a7", "00000000000000a8-1", "00000000000000a7.1", "7"] {
            assert!(!contains(&watched_range, &keyspace.entry(&key(other))), "{other}");
        }
        for single in ["order-1", "00000000000000a7", "-", "00000000000000ag-1"] {
            assert_eq!(
                keyspace.watched_range(&key(single)),
                super::KeyRange::one(keyspace.entry(&key(single)))
            );
        }
    }

    #[test]
    fn names_come_back_and_keep_their_order() {
        let (keyspace, collection) = (keyspace("a/b"), Collection::parse(&["c"]).unwrap());
        let mut names: Vec<&str> = AWKWARD.to_vec();
        names.sort_unstable();
        let keys: Vec<Vec<u8>> =
            names.iter().map(|name| keyspace.entry(&collection.key(Name::parse(name).unwrap()))).collect();
        assert!(keys.is_sorted());
        for (name, key) in names.iter().zip(&keys) {
            assert_eq!(keyspace.name(&collection, key).unwrap().as_str(), *name);
            let behind = keyspace.entries(&collection, Some(&Name::parse(name).unwrap()));
            let shown = keys.iter().filter(|key| contains(&behind, key)).count();
            assert_eq!(shown, keys.iter().filter(|other| *other > key).count(), "behind {name:?}");
        }
    }

    #[test]
    fn pages_of_segments_show_each_once_and_skip_what_is_below() {
        let keyspace = keyspace("ns");
        let mut keys = vec![b"/ha/ns/e/c/stray".to_vec(), b"/ha/ns/e/c/%zz//a".to_vec()];
        for text in AWKWARD {
            for segments in [&["c", text][..], &["c", text, "d"], &["c"], &["cc", text]] {
                let collection = Collection::parse(segments).unwrap();
                keys.extend(
                    ["a", "b/"].map(|name| keyspace.entry(&collection.key(Name::parse(name).unwrap()))),
                );
            }
        }
        keys.sort_unstable();
        keys.dedup();
        let mut expected = AWKWARD.to_vec();
        expected.sort_unstable();
        // `read` is the number of keys in one answer, and `limit` that of names on a page.
        for (read, limit) in [(1, 9), (3, 9), (7, 2), (1_000, 3), (1_000, 1_000)] {
            let (mut shown, mut page) = (Vec::new(), CollectionPage::below(&["c"], limit).unwrap());
            loop {
                let range = keyspace.below(&page);
                let rest: Vec<&[u8]> =
                    keys.iter().map(Vec::as_slice).filter(|key| contains(&range, key)).collect();
                let found = rest.iter().copied().take(read);
                let (names, next) = keyspace.segments(&page, found, rest.len() > read);
                assert!(names.len() <= limit);
                shown.extend(names.iter().map(|name| name.as_str().to_owned()));
                let Some(next) = next else { break };
                page = page.from(Cursor::new(next).unwrap());
            }
            shown.sort_unstable();
            assert_eq!(shown, expected, "{read} keys at a time");
        }
    }

    #[test]
    fn what_is_no_name_is_none() {
        let (keyspace, collection) = (keyspace("ns"), Collection::parse(&["c"]).unwrap());
        for key in [&b"/ha/ns/e/c//"[..], b"/ha/ns/e/c//\xff", b"/ha/ns/e/d//a"] {
            assert_eq!(keyspace.name(&collection, key), None);
        }
    }

    #[test]
    fn a_sealed_value_opens_as_it_was() {
        for value in [&b""[..], b"\n", b"ha1 u x\ny", b"\0\xff", b"{}"] {
            for naming in [Naming::Unique, Naming::Reusable] {
                let stored = unseal(&Bytes::from(seal(naming, "s.1", value)));
                assert_eq!(
                    (stored.operation.as_str(), stored.naming, &stored.value[..]),
                    ("s.1", naming, value)
                );
            }
        }
    }

    #[test]
    fn a_value_written_by_hand_is_the_value() {
        for value in [&b""[..], b"{}", b"ha1 u no end of line", b"ha1 x s.1\n", b"ha1 u \xff\n"] {
            let stored = unseal(&Bytes::from_static(value));
            assert_eq!((stored.operation.as_str(), &stored.value[..]), ("", value));
        }
    }

    #[test]
    fn the_detail_of_a_stamp_comes_back() {
        let key = Collection::parse(&["c"]).unwrap().key(Name::parse("a").unwrap());
        for detail in [
            Detail { naming: Naming::Unique, lease: i64::MAX },
            Detail { naming: Naming::Reusable, lease: 0 },
        ] {
            let stamp = Stamp::new(key.clone(), Revision::new(1), Revision::new(1), detail.encode());
            assert_eq!(Detail::of(&stamp), detail);
        }
    }
}
