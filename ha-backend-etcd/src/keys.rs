//! Where things live in etcd.
//!
//! ```text
//! <prefix>/<namespace>/s/<session>                    the record of a session, leased
//! <prefix>/<namespace>/o/<session>/<slot>             the latest operation of a slot, leased
//! <prefix>/<namespace>/e/<segment>/.../<segment>//<name>   an entry, leased if a session owns it
//! ```
//!
//! Namespace and segments are escaped, so that none contains a slash or is empty. So `//` ends a collection, no
//! collection's range contains the entries of another one, and the name behind it can stand as it is: byte by byte,
//! in the order of names.

use ha_core::spi::{Collection, CollectionPage, Key, Name};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode, utf8_percent_encode};

use crate::client::KeyRange;
use crate::page::SESSION_DIGITS;

/// What would end a segment, and what writes it otherwise.
const ESCAPED: &AsciiSet = &CONTROLS.add(b'/').add(b'%');

/// What usually follows the root.
const USUAL_BYTES: usize = 96;

/// The keys of one namespace.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    root: String,
}

impl Layout {
    /// The keys of `namespace` below `prefix`.
    pub(crate) fn new(prefix: &str, namespace: &Name) -> Self {
        Self { root: format!("{prefix}/{}", utf8_percent_encode(namespace.as_str(), ESCAPED)) }
    }

    /// The record of a session.
    pub(crate) fn session(&self, session: &str) -> Vec<u8> {
        format!("{}/s/{session}", self.root).into_bytes()
    }

    /// A slot for operations that leave no other trace.
    pub(crate) fn slot(&self, session: &str, slot: u32) -> Vec<u8> {
        format!("{}/o/{session}/{slot}", self.root).into_bytes()
    }

    /// An entry.
    pub(crate) fn entry(&self, key: &Key) -> Vec<u8> {
        let mut bytes = self.collection(key.collection());
        bytes.extend_from_slice(key.name().as_str().as_bytes());
        bytes
    }

    /// What to watch for the sake of an entry: itself, or whatever a session has in the collection if the name begins with the id of one.
    /// Whoever takes turns has a new place each time, and one watch shows them all.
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

    /// The keys in which the names of a page of collections stand.
    pub(crate) fn below(&self, page: &CollectionPage) -> KeyRange {
        let mut range = with_prefix(self.start_of(page));
        range.key.extend_from_slice(page.cursor().map_or(b"", |cursor| cursor.as_bytes()));
        range
    }

    /// What follows the segments of the page in these keys, which come in their order and are `more` if others follow; and where to go on.
    pub(crate) fn segments<'a>(
        &self,
        page: &CollectionPage,
        keys: impl IntoIterator<Item = &'a [u8]>,
        more: bool,
    ) -> (Vec<Name>, Option<Vec<u8>>) {
        let start = self.start_of(page).len();
        let (mut names, mut next, mut last) = (Vec::new(), Vec::new(), None);
        for rest in keys.into_iter().filter_map(|key| key.get(start..)) {
            let Some(length) = rest.iter().position(|byte| *byte == b'/') else {
                // Put there by somebody else.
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
            // Behind all that begins with the segment and its slash.
            next = [segment, b"0"].concat();
            // An empty one ends the collection of the prefix itself.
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

    /// The name of an entry of `collection`, from its key. What is no name was put there by somebody else.
    pub(crate) fn name(&self, collection: &Collection, key: &[u8]) -> Option<Name> {
        // Asked for each entry of each answer, so that the prefix is compared and not built.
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
        // Written for each key of each request, in one piece with the name behind it.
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

/// The segment that is written like this; `None` if we would write it in another way.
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

#[cfg(test)]
mod tests {
    use super::Layout;
    use ha_core::spi::{Collection, CollectionPage, Cursor, Name};

    fn layout(namespace: &str) -> Layout {
        Layout::new("/ha", &Name::parse(namespace).unwrap())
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
        let layout = layout("ns");
        let mut collections = Vec::new();
        for first in AWKWARD {
            collections.push(Collection::parse(&[first]).unwrap());
            collections.extend(AWKWARD.iter().map(|second| Collection::parse(&[first, second]).unwrap()));
        }
        for collection in &collections {
            let range = layout.entries(collection, None);
            for other in &collections {
                for name in AWKWARD {
                    let key = layout.entry(&other.key(Name::parse(name).unwrap()));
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
    fn an_entry_of_a_session_is_watched_with_its_kin() {
        let collection = Collection::parse(&["lock", "l"]).unwrap();
        let key = |name: &str| collection.key(Name::parse(name).unwrap());
        let layout = layout("n");
        let watched_range = layout.watched_range(&key("00000000000000a7-1"));
        assert!(contains(&watched_range, &layout.entry(&key("00000000000000a7-1"))));
        assert!(contains(&watched_range, &layout.entry(&key("00000000000000a7-22"))));
        for other in ["00000000000000a7", "00000000000000a8-1", "00000000000000a7.1", "7"] {
            assert!(!contains(&watched_range, &layout.entry(&key(other))), "{other}");
        }
        for single in ["order-1", "00000000000000a7", "-", "00000000000000ag-1"] {
            assert_eq!(layout.watched_range(&key(single)), super::KeyRange::one(layout.entry(&key(single))));
        }
    }

    #[test]
    fn names_come_back_and_keep_their_order() {
        let (layout, collection) = (layout("a/b"), Collection::parse(&["c"]).unwrap());
        let mut names: Vec<&str> = AWKWARD.to_vec();
        names.sort_unstable();
        let keys: Vec<Vec<u8>> =
            names.iter().map(|name| layout.entry(&collection.key(Name::parse(name).unwrap()))).collect();
        assert!(keys.is_sorted());
        for (name, key) in names.iter().zip(&keys) {
            assert_eq!(layout.name(&collection, key).unwrap().as_str(), *name);
            let behind = layout.entries(&collection, Some(&Name::parse(name).unwrap()));
            let shown = keys.iter().filter(|key| contains(&behind, key)).count();
            assert_eq!(shown, keys.iter().filter(|other| *other > key).count(), "behind {name:?}");
        }
    }

    #[test]
    fn pages_of_segments_show_each_once_and_skip_what_is_below() {
        let layout = layout("ns");
        let mut keys = vec![b"/ha/ns/e/c/stray".to_vec(), b"/ha/ns/e/c/%zz//a".to_vec()];
        for text in AWKWARD {
            for segments in [&["c", text][..], &["c", text, "d"], &["c"], &["cc", text]] {
                let collection = Collection::parse(segments).unwrap();
                keys.extend(
                    ["a", "b/"].map(|name| layout.entry(&collection.key(Name::parse(name).unwrap()))),
                );
            }
        }
        keys.sort_unstable();
        keys.dedup();
        let mut expected = AWKWARD.to_vec();
        expected.sort_unstable();
        // As many keys as one answer has, and as many names as a page.
        for (read, limit) in [(1, 9), (3, 9), (7, 2), (1_000, 3), (1_000, 1_000)] {
            let (mut shown, mut page) = (Vec::new(), CollectionPage::below(&["c"], limit).unwrap());
            loop {
                let range = layout.below(&page);
                let rest: Vec<&[u8]> =
                    keys.iter().map(Vec::as_slice).filter(|key| contains(&range, key)).collect();
                let found = rest.iter().copied().take(read);
                let (names, next) = layout.segments(&page, found, rest.len() > read);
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
        let (layout, collection) = (layout("ns"), Collection::parse(&["c"]).unwrap());
        for key in [&b"/ha/ns/e/c//"[..], b"/ha/ns/e/c//\xff", b"/ha/ns/e/d//a"] {
            assert_eq!(layout.name(&collection, key), None);
        }
    }
}
