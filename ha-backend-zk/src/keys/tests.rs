use std::collections::BTreeSet;

use bytes::Bytes;
use ha_core::spi::{Collection, Name, Revision, SessionId, Stamp};

use super::{Detail, Schema, name, open, seal, segments, session_of, session_text};

const AWKWARD: &[&str] = &[
    "a",
    "A",
    "a/",
    "/",
    "a.b",
    ".",
    "..",
    "%",
    "%2F",
    "\0",
    "\u{1f}",
    "\u{7f}",
    "\u{d7ff}",
    "\u{f8ff}",
    "\u{fff0}",
    "\u{10ffff}",
    "zookeeper",
    " ",
    "-",
    "_",
    "e",
];

fn parsed(text: &str) -> Name {
    Name::parse(text).unwrap()
}

#[test]
fn different_keys_have_different_paths_and_names_come_back() {
    let schema = Schema::new("/platform", &parsed("a/b"));
    let mut paths = BTreeSet::new();
    for first in AWKWARD {
        for segments in [vec![*first], vec!["a", *first], vec![*first, "a"]] {
            let collection = Collection::parse(&segments).unwrap();
            let path = schema.collection(&collection);
            let node = path.strip_prefix(&format!("{}/", schema.collections())).unwrap();
            assert_eq!(super::segments(node).unwrap(), collection.segments());
            for text in AWKWARD {
                let path = schema.entry(&collection.key(parsed(text)));
                let node = path.rsplit('/').next().unwrap();
                assert_eq!(name(node).unwrap().as_str(), *text);
                assert!(path.starts_with("/platform/a%2Fb/e/") && path.matches('/').count() == 5, "{path}");
                // Two of the three ways to name a collection are the same for "a".
                assert!(paths.insert(path) || *first == "a");
            }
        }
    }
}

#[test]
fn what_is_written_in_another_way_is_no_name() {
    for node in ["", "a b", "%61", "%2f", "%", "%zz", "%FF", "ü"] {
        assert_eq!(name(node), None, "{node}");
        assert_eq!(segments(&format!("a.{node}")), None, "{node}");
    }
}

#[test]
fn the_skeleton_begins_at_the_top() {
    let skeleton = Schema::new("/a/b", &parsed("ns")).skeleton();
    assert_eq!(
        skeleton,
        ["/a", "/a/b", "/a/b/ns", "/a/b/ns/s", "/a/b/ns/h", "/a/b/ns/o", "/a/b/ns/i", "/a/b/ns/e"]
    );
    assert_eq!(Schema::new("", &parsed("ns")).skeleton()[..2], ["/ns", "/ns/s"]);
}

#[test]
fn a_sealed_value_opens_as_it_was() {
    for value in [&b""[..], b"\n", b"ha1 r x\ny", b"ha1 u\n", b"\0\xff", b"{}"] {
        for companion in ["", "100037c1e0a0004.1a.0"] {
            let stored = open(&Bytes::from(seal(companion, value)));
            assert_eq!((stored.companion.as_str(), &stored.value[..]), (companion, value));
        }
    }
}

#[test]
fn a_value_written_by_hand_is_the_value() {
    for value in [
        &b""[..],
        b"{}",
        b"ha1 r no end of line",
        b"ha1 r \n",
        b"ha1 r a/b\n",
        b"ha1 x s.1\n",
        b"ha1 r \xff\n",
    ] {
        let stored = open(&Bytes::from_static(value));
        assert_eq!((stored.companion.as_str(), &stored.value[..]), ("", value));
    }
}

#[test]
fn the_detail_of_a_stamp_comes_back() {
    let key = Collection::parse(&["c"]).unwrap().key(Name::parse("a").unwrap());
    for detail in [
        Detail { version: 7, owner: i64::MIN, companion: "1.2.3".to_owned() },
        Detail { version: i32::MAX, owner: 0, companion: String::new() },
    ] {
        let stamp = Stamp::new(key.clone(), Revision::new(1), Revision::new(1), detail.encode());
        assert_eq!(Detail::of(&stamp), detail);
    }
}

#[test]
fn the_id_of_a_session_comes_back_also_of_a_server_with_a_high_number() {
    for session in [1, 0x0100_0000_0000_0001, i64::MIN + 5, -1] {
        let id = SessionId::parse(&session_text(session)).unwrap();
        assert_eq!((id.as_str().len(), session_of(&id)), (16, Some(session)));
    }
}
