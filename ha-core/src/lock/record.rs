//! The stored format of a lock.
//!
//! | key | lifetime | value |
//! |---|---|---|
//! | `lock/<name>/<session>-<n>` | the caller's session | [`Record`], a queue entry |
//! | `lock/<name>/record/permits` | persistent | [`PermitsRecord`] |
//! | `lock/<name>/record/<session>` | the holder's session | [`NoteRecord`] |

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::note::Note;
use crate::spi::Entry;
use crate::stored::{self, Declaration, Rule, collections};
use crate::time::Timestamp;

const SEGMENT: &str = stored::Kind::Lock.segment();
const PERMITS: &str = "permits";

/// The most permits that a semaphore can have.
pub(super) const MAX_PERMITS: u32 = 1_000_000;

collections! {
    pub(crate) STORED:
    pub(super) RECORD = Declaration::new(SEGMENT, "record", Rule::PORTABLE.only(&[PERMITS]));
}

/// The kind of lock that a queue belongs to. One name is one kind (R12).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    Mutex,
    RwLock,
    Semaphore { permits: u32 },
}

impl Kind {
    /// The operation that the errors of an acquire name.
    pub(super) fn acquire(self) -> &'static str {
        match self {
            Self::Mutex => "acquire mutex",
            Self::RwLock => "acquire read-write lock",
            Self::Semaphore { .. } => "acquire semaphore",
        }
    }

    /// The name of a held share in grants and events.
    pub(super) fn noun(self, share: Share) -> &'static str {
        match (self, share) {
            (Self::Mutex, _) => "mutex",
            (Self::RwLock, Share::Whole) => "write lock",
            (Self::RwLock, _) => "read lock",
            (Self::Semaphore { .. }, _) => "semaphore",
        }
    }

    /// The number of permits that the callers of a semaphore have passed.
    pub(super) fn permits(self) -> Option<u32> {
        if let Self::Semaphore { permits } = self { Some(permits) } else { None }
    }

    fn has(self, share: Share) -> bool {
        match (self, share) {
            (Self::Mutex | Self::RwLock, Share::Whole) | (Self::RwLock, Share::Read) => true,
            (Self::Mutex, Share::Nothing) => true,
            (Self::Semaphore { permits }, Share::Permits(weight)) => (1..=permits).contains(&weight),
            _ => false,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mutex => f.write_str("a mutex"),
            Self::RwLock => f.write_str("a read-write lock"),
            Self::Semaphore { permits } => write!(f, "a semaphore, permits: {permits}"),
        }
    }
}

/// How much of the lock an entry takes once it is granted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Share {
    /// The whole lock: a mutex, or a write lock.
    #[default]
    Whole,
    /// A read lock, beside other readers.
    Read,
    /// This many permits of a semaphore.
    Permits(u32),
    /// The release notice: the holder has released the mutex, and will delete the entry soon.
    Nothing,
}

impl Share {
    pub(super) fn is_whole(&self) -> bool {
        *self == Self::Whole
    }

    /// The number of permits; 0 for a share of another kind of lock.
    pub(super) fn weight(self) -> u64 {
        if let Self::Permits(weight) = self { weight.into() } else { 0 }
    }

    /// Whether this share keeps out every entry that `other` keeps out.
    pub(super) fn covers(self, other: Self) -> bool {
        match (self, other) {
            (Self::Permits(weight), Self::Permits(other)) => weight >= other,
            (Self::Whole, Self::Read) => true,
            _ => self == other,
        }
    }
}

/// The value of a queue entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    kind: Kind,
    pub(super) node: String,
    #[serde(default, skip_serializing_if = "Share::is_whole")]
    pub(super) share: Share,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) since: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
    /// The number of permits that the caller has passed, if its share is larger. `kind` then has
    /// the share as its number, because earlier releases take any other such entry for corrupt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    passed: Option<u32>,
}

impl Record {
    pub(super) fn new(kind: Kind, node: &Name, share: Share) -> Self {
        let record = Self { kind, node: node.as_str().into(), share, since: None, note: None, passed: None };
        match (kind, share) {
            (Kind::Semaphore { permits }, Share::Permits(weight)) if weight > permits => {
                Self { kind: Kind::Semaphore { permits: weight }, passed: Some(permits), ..record }
            }
            _ => record,
        }
    }

    /// The kind of lock that the caller uses.
    pub(super) fn kind(&self) -> Kind {
        match (self.kind, self.passed) {
            (Kind::Semaphore { .. }, Some(permits)) => Kind::Semaphore { permits },
            (kind, _) => kind,
        }
    }

    /// Adds the fields that only operators read.
    pub(super) fn described(self, since: Timestamp, note: &Note) -> Self {
        Self { since: Some(since), note: note.to_text(), ..self }
    }

    pub(super) fn encode(&self) -> Bytes {
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    pub(super) fn decode(entry: &Entry) -> Result<Self, Error> {
        let corrupt = || {
            Error::new(ErrorKind::Corrupt, "read the queue of lock")
                .on(entry.key())
                .because("this entry is not a valid queue entry; delete it, or use another name")
        };
        let record: Self =
            serde_json::from_slice(entry.value()).map_err(|error| corrupt().with_source(error))?;
        if record.kind.has(record.share) { Ok(record) } else { Err(corrupt()) }
    }
}

/// What operators have set for a semaphore: a number that overrides those of the callers, or a pause.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct PermitsRecord {
    /// `None` for a pause alone, and after a reset that has left more holders than the callers' number
    /// admits.
    pub(super) permits: Option<u32>,
    /// The creation revision of the youngest holder when the record was changed. After a lower number,
    /// the queue alone does not show who holds permits. A pause admits no younger entry.
    pub(super) held_up_to: Option<u64>,
    pub(super) is_paused: bool,
}

/// The stored form of a [`PermitsRecord`].
#[derive(Serialize, Deserialize)]
struct StoredPermits {
    /// It is 0 during a pause. Earlier releases would ignore `paused`, but they take this number for
    /// corrupt, and admit no caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    permits: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    held_up_to: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    paused: Option<StoredPause>,
}

#[derive(Serialize, Deserialize)]
struct StoredPause {
    /// The number that was set, which applies after the pause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    permits: Option<u32>,
}

impl PermitsRecord {
    pub(super) fn encode(&self) -> Bytes {
        let Self { permits, held_up_to, is_paused } = *self;
        let stored = if is_paused {
            StoredPermits { permits: Some(0), held_up_to, paused: Some(StoredPause { permits }) }
        } else {
            StoredPermits { permits, held_up_to, paused: None }
        };
        serde_json::to_vec(&stored).unwrap_or_default().into()
    }

    /// During a pause, the creation revision after which no entry is admitted.
    pub(super) fn paused_after(self) -> Option<u64> {
        self.is_paused.then(|| self.held_up_to.unwrap_or(0))
    }

    pub(super) fn decode(entry: &Entry) -> Result<Self, Error> {
        let corrupt = || {
            Error::new(ErrorKind::Corrupt, "read the permits of semaphore")
                .on(entry.key())
                .because("this entry is not a valid number of permits; set the number again, or reset it")
        };
        let stored: StoredPermits =
            serde_json::from_slice(entry.value()).map_err(|error| corrupt().with_source(error))?;
        let is_paused = stored.paused.is_some();
        let permits = stored.paused.map_or(stored.permits, |pause| pause.permits);
        let is_in_range = |permits| (1..=MAX_PERMITS).contains(&permits);
        if !permits.map_or(is_paused || stored.held_up_to.is_some(), is_in_range) {
            return Err(corrupt());
        }
        // After a move it is a revision of another store. All entries are younger than the copy then.
        let held_up_to = stored.held_up_to.map(|up_to| up_to.min(entry.stamp().modified().as_u64()));
        Ok(Self { permits, held_up_to, is_paused })
    }
}

/// The note of an exclusive holder whose queue entry has that of an earlier caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NoteRecord {
    /// The creation revision of the queue entry.
    pub(super) entry: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
}

impl NoteRecord {
    pub(super) fn encode(&self) -> Bytes {
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    pub(super) fn decode(entry: &Entry) -> Option<Self> {
        serde_json::from_slice(entry.value()).ok()
    }
}

/// The share of `entry`, if a caller of a lock of `kind` has written it.
pub(super) fn share_of(entry: &Entry, kind: Kind) -> Option<Share> {
    let record = Record::decode(entry).ok()?;
    (record.kind() == kind).then_some(record.share)
}

/// The key of the number of permits that was set for the semaphore `name`.
pub(super) fn permits_key(name: &Name) -> Key {
    RECORD.of(name).key(Name::internal(PERMITS))
}

/// The queue of the lock `name`. All kinds use the same one.
pub(super) fn queue(name: &Name) -> Collection {
    Collection::of(SEGMENT, &[name])
}

#[cfg(test)]
mod tests {
    use super::{Kind, PermitsRecord, Record, Share, share_of};
    use crate::error::ErrorKind;
    use crate::names::{Collection, Name};
    use crate::spi::{Entry, Revision, Stamp};
    use bytes::Bytes;

    const THREE: Kind = Kind::Semaphore { permits: 3 };

    fn entry(value: Bytes) -> Entry {
        let key = Collection::parse(&["lock", "l"]).unwrap().key(Name::parse("s1-1").unwrap());
        Entry::new(Stamp::new(key, Revision::new(1), Revision::new(1), Bytes::new()), value, None)
    }

    fn queued(kind: Kind, share: Share) -> Entry {
        entry(Record::new(kind, &Name::parse("box-1").unwrap(), share).encode())
    }

    #[test]
    fn an_entry_stores_its_share() {
        for (kind, share) in [
            (Kind::Mutex, Share::Whole),
            (Kind::Mutex, Share::Nothing),
            (Kind::RwLock, Share::Whole),
            (Kind::RwLock, Share::Read),
            (THREE, Share::Permits(3)),
        ] {
            assert_eq!(share_of(&queued(kind, share), kind).unwrap(), share);
        }
    }

    #[test]
    fn a_share_above_the_number_of_its_caller_is_stored_as_earlier_releases_can_read_it() {
        let record = Record::new(THREE, &Name::parse("box-1").unwrap(), Share::Permits(5));
        let stored =
            r#"{"kind":{"semaphore":{"permits":5}},"node":"box-1","share":{"permits":5},"passed":3}"#;
        assert_eq!(record.encode(), stored);
        assert_eq!(share_of(&entry(stored.into()), THREE), Some(Share::Permits(5)));
        assert_eq!(share_of(&entry(stored.into()), Kind::Semaphore { permits: 5 }), None);
    }

    #[test]
    fn a_number_of_permits_out_of_range_is_corrupt() {
        for value in [r#"{"permits":0}"#, r#"{"permits":1000001}"#, "5"] {
            assert_eq!(PermitsRecord::decode(&entry(value.into())).unwrap_err().kind(), ErrorKind::Corrupt);
        }
    }

    #[test]
    fn a_pause_is_stored_with_a_number_that_earlier_releases_refuse() {
        for (permits, stored) in
            [(None, r#"{"permits":0,"paused":{}}"#), (Some(4), r#"{"permits":0,"paused":{"permits":4}}"#)]
        {
            let record = PermitsRecord { permits, held_up_to: None, is_paused: true };
            assert_eq!(record.encode(), stored);
            assert_eq!(PermitsRecord::decode(&entry(stored.into())).unwrap(), record);
        }
    }

    #[test]
    fn a_revision_of_another_store_makes_no_younger_entry_a_holder() {
        let record = PermitsRecord::decode(&entry(r#"{"permits":2,"held_up_to":900}"#.into())).unwrap();
        assert_eq!(record.held_up_to, Some(1));
    }

    #[test]
    fn a_share_that_its_kind_does_not_have_is_corrupt() {
        for (kind, share) in [
            (Kind::Mutex, Share::Read),
            (Kind::RwLock, Share::Nothing),
            (Kind::RwLock, Share::Permits(1)),
            (THREE, Share::Whole),
            (THREE, Share::Permits(0)),
        ] {
            assert_eq!(Record::decode(&queued(kind, share)).unwrap_err().kind(), ErrorKind::Corrupt);
        }
        let too_many = r#"{"kind":{"semaphore":{"permits":3}},"node":"a","share":{"permits":4}}"#;
        for value in [too_many, r#"{"kind":"barrier","node":"a"}"#] {
            assert_eq!(Record::decode(&entry(value.into())).unwrap_err().kind(), ErrorKind::Corrupt);
        }
    }

    #[test]
    fn the_entry_of_a_mutex_omits_the_optional_fields() {
        let record = Record::new(Kind::Mutex, &Name::parse("box-1").unwrap(), Share::Whole);
        assert_eq!(record.encode(), r#"{"kind":"mutex","node":"box-1"}"#);
    }
}
