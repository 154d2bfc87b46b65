//! Records of a mailbox, as scripts write them: what one step has changed of all that is watched.

use std::time::Duration;

use bytes::Bytes;
use ha_core::spi::{Change, Collection, Name};
use redis::Value;

use crate::answer::{Cursor, digits, entry, name, stamp, strange};
use crate::failure::Failure;
use crate::keys::{RECORD_ID, place_bytes};

/// A record of a mailbox.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Record {
    /// One more than that of the record before, unless some are missing.
    pub(crate) number: u64,
    pub(crate) revision: u64,
    pub(crate) changes: Vec<Changed>,
    /// The places of collections of which too much was changed to be told.
    pub(crate) crowded: Vec<Vec<u8>>,
    /// A session was opened that may end as soon as this.
    pub(crate) opened: Option<Duration>,
    /// Many other mailboxes got the same.
    pub(crate) is_broadcast: bool,
    /// The session that reads it is over.
    pub(crate) ends_session: bool,
    /// A new history began.
    pub(crate) begins_history: bool,
}

/// A change of one entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Changed {
    pub(crate) place: Vec<u8>,
    pub(crate) name: Name,
    what: What,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum What {
    /// It is stored like this.
    Put(Bytes),
    /// It was written, and is too long for the mailbox.
    Long,
    /// The incarnation that was created then is gone.
    Removed(u64),
}

impl Changed {
    /// The change as those see it who watch `collection`; `None` if the entry has to be read.
    pub(crate) fn to(&self, collection: Option<&Collection>) -> Result<Option<Change>, Failure> {
        let Some(collection) = collection else { return Ok(None) };
        let name = self.name.clone();
        Ok(match &self.what {
            What::Put(stored) => Some(Change::Put(entry(collection, name, stored)?)),
            What::Long => None,
            What::Removed(created) => Some(Change::Removed(stamp(collection, name, *created, *created))),
        })
    }
}

impl Record {
    /// The records of an answer to `XREAD` on one stream. None if there was nothing to tell.
    pub(crate) fn parse_all(reply: Value) -> Result<Vec<Self>, Failure> {
        let streams = match reply {
            Value::Nil => return Ok(Vec::new()),
            Value::Array(streams) => streams,
            _ => return Err(strange("the mailbox is no list")),
        };
        let Some(Value::Array(stream)) = streams.into_iter().next() else {
            return Err(strange("the mailbox is missing"));
        };
        let Some(Value::Array(records)) = stream.into_iter().nth(1) else {
            return Err(strange("the records of the mailbox are missing"));
        };
        records.iter().map(Self::parse).collect()
    }

    fn parse(reply: &Value) -> Result<Self, Failure> {
        let Value::Array(parts) = reply else { return Err(strange("a record is no list")) };
        let [Value::BulkString(id), Value::Array(fields)] = &parts[..] else {
            return Err(strange("a record has no fields"));
        };
        let [_, Value::BulkString(text)] = &fields[..] else {
            return Err(strange("a record has other fields"));
        };
        let mut rest = Cursor(Bytes::copy_from_slice(text));
        let number =
            id.strip_prefix(RECORD_ID.as_bytes()).ok_or_else(|| strange("a record has no number"))?;
        let mut record = Self { number: digits(number)?, revision: rest.number(16)?, ..Self::default() };
        while let Some(kind) = rest.kind() {
            record.part(kind, &mut rest)?;
        }
        Ok(record)
    }

    fn part(&mut self, kind: u8, rest: &mut Cursor) -> Result<(), Failure> {
        match kind {
            b'G' => self.begins_history = true,
            b'E' => self.ends_session = true,
            b'B' => self.is_broadcast = true,
            b'S' => self.opened = Some(Duration::from_micros(rest.number(16)?)),
            b'P' => self.changed(&rest.sized()?, What::Put(rest.sized()?))?,
            b'R' => self.changed(&rest.sized()?, What::Long)?,
            b'D' => self.changed(&rest.sized()?, What::Removed(rest.number(16)?))?,
            b'M' => self.crowded.push(rest.sized()?.to_vec()),
            _ => return Err(strange("the mailbox tells of something unknown")),
        }
        Ok(())
    }

    fn changed(&mut self, key: &[u8], what: What) -> Result<(), Failure> {
        let at = place_bytes(key).ok_or_else(|| strange("the mailbox tells of a key that is none"))?;
        let (place, found) = key.split_at(at);
        self.changes.push(Changed { place: place.to_vec(), name: name(found)?, what });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Record, What};
    use redis::Value;
    use std::time::Duration;

    fn text(bytes: &[u8]) -> Value {
        Value::BulkString(bytes.to_vec())
    }

    fn answer(changes: &[u8]) -> Value {
        let told = [b"0000000000000007", changes].concat();
        let fields = Value::Array(vec![text(b"x"), text(&told)]);
        let record = Value::Array(vec![text(b"9000000000000000-9"), fields]);
        Value::Array(vec![Value::Array(vec![text(b"to"), Value::Array(vec![record])])])
    }

    #[test]
    fn a_record_tells_what_one_step_has_changed() {
        let changes = b"EBP\0\x04\x01\x01cn\0\x03xyzR\0\x04\x01\x01cm\
            D\0\x04\x01\x01co0000000000000005M\0\x03\x01\x01dS0000000002000000G";
        let records = Record::parse_all(answer(changes)).unwrap();
        let [record] = &records[..] else { panic!("{records:?}") };
        assert_eq!((record.number, record.revision), (9, 7));
        assert!(record.ends_session && record.is_broadcast);
        assert_eq!((record.opened, record.begins_history), (Some(Duration::from_secs(2)), true));
        let found: Vec<_> = record.changes.iter().map(|one| (one.name.as_str(), one.what.clone())).collect();
        let expected = [("n", What::Put("xyz".into())), ("m", What::Long), ("o", What::Removed(5))];
        assert_eq!(found, expected);
        assert!(record.changes.iter().all(|one| one.place == b"\x01\x01c"));
        assert_eq!(record.crowded, [b"\x01\x01d"]);
    }

    #[test]
    fn a_record_that_no_script_writes_is_refused() {
        for changes in [
            &b"X"[..],
            b"P",
            b"P\0\x04\x01\x01cn\0\x09xyz",
            b"D\0\x01\x000000000000000005",
            b"M\0\x05a",
            b"S12",
            b"R\0",
        ] {
            Record::parse_all(answer(changes)).expect_err(&format!("{changes:?}"));
        }
        assert_eq!(Record::parse_all(Value::Nil).unwrap(), []);
        Record::parse_all(Value::Array(vec![])).unwrap_err();
    }
}
