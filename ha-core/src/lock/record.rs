//! The stored format of a lock: the name of its queue, and the value of a queue entry.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::note::Note;
use crate::spi::Entry;
use crate::time::Timestamp;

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
}

/// The value of a queue entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) kind: Kind,
    pub(super) node: String,
    #[serde(default, skip_serializing_if = "Share::is_whole")]
    pub(super) share: Share,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) since: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
}

impl Record {
    pub(super) fn new(kind: Kind, node: &Name, share: Share) -> Self {
        Self { kind, node: node.as_str().into(), share, since: None, note: None }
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

    fn share_as(self, kind: Kind, entry: &Entry) -> Result<Share, Error> {
        if self.kind == kind {
            return Ok(self.share);
        }
        let reason =
            format_args!("node \"{}\" uses it as {}, this is {kind}; use another name", self.node, self.kind);
        Err(Error::new(ErrorKind::TypeMismatch, "queue for lock")
            .on(entry.key().collection())
            .because(reason))
    }
}

/// The share that `entry` takes of a lock of `kind`. Refuses an entry of another kind, or of a
/// semaphore with another number of permits.
pub(super) fn share_of(entry: &Entry, kind: Kind) -> Result<Share, Error> {
    Record::decode(entry)?.share_as(kind, entry)
}

/// Like [`share_of`], for an entry ahead. A release notice blocks no kind of lock, so this accepts
/// it for all.
pub(super) fn share_ahead(entry: &Entry, kind: Kind) -> Result<Share, Error> {
    let other = Record::decode(entry)?;
    if other.share == Share::Nothing { Ok(Share::Nothing) } else { other.share_as(kind, entry) }
}

/// The queue of the lock `name`. All kinds use the same one.
pub(super) fn queue(name: &Name) -> Collection {
    Collection::of("lock", &[name])
}

#[cfg(test)]
mod tests {
    use super::{Kind, Record, Share, share_ahead, share_of};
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
    fn an_entry_of_another_kind_or_with_other_permits_is_a_mismatch_that_names_the_node() {
        for (theirs, share) in [
            (Kind::Mutex, Share::Whole),
            (Kind::RwLock, Share::Read),
            (Kind::Semaphore { permits: 4 }, Share::Permits(1)),
        ] {
            let error = share_of(&queued(theirs, share), THREE).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::TypeMismatch);
            assert!(error.to_string().contains("box-1"), "{error}");
        }
    }

    #[test]
    fn a_release_notice_blocks_no_kind_of_lock() {
        let released = queued(Kind::Mutex, Share::Nothing);
        assert_eq!(share_ahead(&released, THREE).unwrap(), Share::Nothing);
        let held = queued(Kind::Mutex, Share::Whole);
        assert_eq!(share_ahead(&held, THREE).unwrap_err().kind(), ErrorKind::TypeMismatch);
    }

    #[test]
    fn a_share_that_its_kind_does_not_have_is_corrupt() {
        for (kind, share) in [
            (Kind::Mutex, Share::Read),
            (Kind::RwLock, Share::Nothing),
            (Kind::RwLock, Share::Permits(1)),
            (THREE, Share::Whole),
            (THREE, Share::Permits(0)),
            (THREE, Share::Permits(4)),
        ] {
            assert_eq!(share_of(&queued(kind, share), kind).unwrap_err().kind(), ErrorKind::Corrupt);
        }
        let unknown = r#"{"kind":"barrier","node":"a"}"#;
        assert_eq!(share_of(&entry(unknown.into()), THREE).unwrap_err().kind(), ErrorKind::Corrupt);
    }

    #[test]
    fn the_entry_of_a_mutex_omits_the_optional_fields() {
        let record = Record::new(Kind::Mutex, &Name::parse("box-1").unwrap(), Share::Whole);
        assert_eq!(record.encode(), r#"{"kind":"mutex","node":"box-1"}"#);
    }
}
