//! The stored format: how keys, revisions, sessions and processes are written in the file.
//!
//! An entry is found by its *place* (namespace and collection) and its name. Both are compared byte
//! by byte. A place is the namespace and then each segment, each as one length byte and its UTF-8.
//! So different collections never have the same place.
//!
//! ```text
//! sqlite> SELECT hex(place), cast(name AS TEXT), created, printf('%x', owner) FROM entries;
//! 02 6861 05 5F6861 05 6E6F646573 05 626F782D31 | identity | 1867542298624001 | 6a2b1c0000001
//! ```

use bytes::Bytes;
use ha_core::runtime::Process;
use ha_core::spi::{Collection, Key, Name, Revision, SessionId, Stamp};
use ha_core::{Error, ErrorKind};

use crate::error::Failure;

/// The column `place`: one collection of one namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place(Vec<u8>);

impl Place {
    /// The place of `collection` in `namespace`.
    pub(crate) fn of(namespace: &Name, collection: &Collection) -> Self {
        Self::beginning(namespace, collection.segments())
    }

    /// The prefix of the places of all collections whose names begin with `segments`.
    pub(crate) fn beginning(namespace: &Name, segments: &[Name]) -> Self {
        let names = || std::iter::once(namespace).chain(segments);
        let mut bytes = Vec::with_capacity(names().map(|name| name.as_str().len() + 1).sum());
        for name in names() {
            // `Name` has at most 200 bytes.
            bytes.push(u8::try_from(name.as_str().len()).unwrap_or(u8::MAX));
            bytes.extend_from_slice(name.as_str().as_bytes());
        }
        Self(bytes)
    }

    /// Wraps a stored place.
    pub(crate) fn from_bytes(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }

    /// The segment that follows `beginning` in this place, with its length byte.
    pub(crate) fn next_segment(&self, beginning: &Self) -> Option<&[u8]> {
        let rest = self.0.strip_prefix(beginning.0.as_slice())?;
        rest.get(..=usize::from(*rest.first()?))
    }

    /// The stored bytes.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

/// The number of a session. It is the revision at which the session was opened, so it never
/// repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SessionNumber(pub(crate) i64);

impl SessionNumber {
    /// The number of the session `id`; `None` if no local store gives such an id.
    pub(crate) fn parse(id: &SessionId) -> Option<Self> {
        let number = i64::from_str_radix(id.as_str(), 16).ok()?;
        (Self(number).text() == id.as_str()).then_some(Self(number))
    }

    /// The id of the session in the contract.
    pub(crate) fn id(self) -> Result<SessionId, Error> {
        SessionId::parse(&self.text())
    }

    /// The number as it appears in ids and file names.
    pub(crate) fn text(self) -> String {
        format!("{:x}", self.0)
    }
}

/// Parses a stored name.
pub(crate) fn name_of(bytes: &[u8]) -> Result<Name, Failure> {
    let corrupt = |reason: &str| {
        Failure::Refused(Error::new(ErrorKind::Corrupt, "read the local store").because(reason))
    };
    let text = std::str::from_utf8(bytes).map_err(|_invalid| corrupt("a name in it is not UTF-8"))?;
    Name::parse(text).map_err(|_invalid| corrupt("a name in it is empty or too long"))
}

/// The stamp of an entry with these stored revisions.
pub(crate) fn stamp(key: Key, created: i64, modified: i64) -> Stamp {
    Stamp::new(key, revision(created), revision(modified), Bytes::new())
}

/// Converts a stored revision.
pub(crate) fn revision(number: i64) -> Revision {
    Revision::new(number.cast_unsigned())
}

/// Converts a revision for storing. One that is too large is later than all stored ones.
pub(crate) fn signed(revision: Revision) -> i64 {
    i64::try_from(revision.as_u64()).unwrap_or(i64::MAX)
}

/// Describes a process for the rows of its sessions. Without the field `topics`, the last release
/// would wake every process at each commit.
pub(crate) fn describe(process: &Process) -> serde_json::Result<String> {
    let mut fields: serde_json::Map<_, _> = serde_json::from_value(serde_json::to_value(process)?)?;
    fields.insert("topics".into(), true.into());
    serde_json::to_string(&fields)
}

/// The column `process` of a session of the process `own`.
///
/// With a served process it is a list of both. A release that expects one process cannot read that,
/// and waits for the deadline.
pub(crate) fn text_of(own: &str, served: Option<&Process>) -> String {
    match served {
        Some(served) => {
            format!("[{own},{}]", serde_json::to_string(served).unwrap_or_default())
        }
        None => own.to_owned(),
    }
}

/// Parses the column `process`: the process that has the session, and the one that it serves.
pub(crate) fn processes_of(text: &str) -> Option<(Process, Option<Process>)> {
    match serde_json::from_str::<[Process; 2]>(text) {
        Ok([process, served]) => Some((process, Some(served))),
        Err(_no_list) => Some((serde_json::from_str(text).ok()?, None)),
    }
}

#[cfg(test)]
mod tests {
    use super::{Place, SessionNumber};
    use ha_core::spi::{Collection, Name, SessionId};

    fn place(namespace: &str, segments: &[&str]) -> Place {
        Place::of(&Name::parse(namespace).unwrap(), &Collection::parse(segments).unwrap())
    }

    #[test]
    fn different_collections_never_meet() {
        let longest = "y".repeat(Name::MAX_BYTES);
        let places = [
            place("a", &["b"]),
            place("a", &["b", "c"]),
            place("ab", &["c"]),
            place("a", &["bc"]),
            place("a", &["b\u{1}c"]),
            place("a\u{1}b", &["c"]),
            place(&longest, &[&longest, &longest, &longest, &longest]),
        ];
        for (at, one) in places.iter().enumerate() {
            assert!(places[at + 1..].iter().all(|other| other != one), "{one:?}");
        }
    }

    #[test]
    fn a_place_tells_the_segment_behind_a_beginning() {
        let beginning = place("a", &["b"]);
        assert_eq!(place("a", &["b", "cd", "e"]).next_segment(&beginning), Some(&b"\x02cd"[..]));
        for other in [place("a", &["b"]), place("a", &["bc", "d"]), place("b", &["b", "c"])] {
            assert_eq!(other.next_segment(&beginning), None, "{other:?}");
        }
    }

    #[test]
    fn only_ids_that_were_given_are_numbers() {
        let number = SessionNumber(1_867_542_298_624_001);
        assert_eq!(SessionNumber::parse(&number.id().unwrap()), Some(number));
        for text in ["0A", "A", "00a", "zz", "ffffffffffffffffff"] {
            assert_eq!(SessionNumber::parse(&SessionId::parse(text).unwrap()), None, "{text}");
        }
    }
}
