//! Parses what scripts write for this process: their answers, and the records of a mailbox. Each is
//! one text, whose parts have a fixed length or announce theirs.

use std::time::Duration;

use bytes::{Buf as _, Bytes};
use ha_core::backend::LiveTtls;
use ha_core::spi::{
    Change, Collection, Cursor as NextPage, Entry, Name, OpenSession, Revision, SessionId, Stamp,
};
use redis::Value;

use crate::error::{Failure, FailureKind};
use crate::keys::{NO_OWNER, RECORD_ID, SESSION_BYTES, place_bytes};

/// How a script ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Done,
    /// The session is over.
    Lost,
    /// The session is in another epoch.
    Fenced,
    /// A session with this id exists already.
    Taken,
    /// The mailbox is gone.
    Gone,
    /// A session has expired, and the call had [`Expiry::Report`](super::Expiry::Report).
    Overdue,
}

/// What a renewal or a check reports about the caller's mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kept {
    /// The mailbox stays, and the server has removed its closed watches.
    Done,
    /// The mailbox exists, but the server refuses to write.
    Refused,
    Gone,
}

/// The answer of a script.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub(crate) status: Status,
    /// The time of the server, in microseconds.
    pub(crate) now: u64,
    pub(crate) generation: u64,
    /// How long the server still holds grants back.
    pub(crate) hold: Duration,
    pub(crate) revision: u64,
    /// The time until the next session expires, or until the hold ends.
    pub(crate) next_over: Option<Duration>,
    pub(crate) rest: Cursor,
    /// What a take has chosen.
    pub(crate) chosen: Vec<Value>,
}

/// The gate of a namespace in which no session or hold is due to end.
pub(crate) const NEVER: u64 = 9_999_999_999_999_999;

impl Answer {
    pub(crate) fn parse(reply: Value) -> Result<Self, Failure> {
        let (text, chosen) = match reply {
            Value::BulkString(text) => (text, Vec::new()),
            Value::Array(parts) => match <[_; 2]>::try_from(parts) {
                Ok([Value::BulkString(text), Value::Array(chosen)]) => (text, chosen),
                _ => return Err(malformed("its list has other elements")),
            },
            _ => return Err(malformed("it is not text")),
        };
        let mut rest = Cursor(text.into());
        let status = match rest.kind() {
            Some(b'K') => Status::Done,
            Some(b'L') => Status::Lost,
            Some(b'F') => Status::Fenced,
            Some(b'T') => Status::Taken,
            Some(b'G') => Status::Gone,
            Some(b'O') => Status::Overdue,
            _ => return Err(malformed("it has no status")),
        };
        let now = rest.number(16)?;
        let revision = rest.number(16)?;
        let generation = rest.number(16)?;
        let gate = rest.number(16)?;
        let grace = rest.number(16)?;
        let hold = Duration::from_micros(grace.saturating_sub(now));
        let next_over = if hold.is_zero() {
            (gate < NEVER).then(|| Duration::from_micros(gate.saturating_sub(now)))
        } else {
            Some(hold)
        };
        Ok(Self { status, now, generation, hold, revision, next_over, rest, chosen })
    }

    /// The longest ttl of the namespace, in the answer to an opening or a renewal.
    pub(crate) fn longest_ttl(&self) -> Duration {
        Duration::from_micros(digits(self.split_longest_ttl().1).unwrap_or(0))
    }

    fn split_longest_ttl(&self) -> (&[u8], &[u8]) {
        self.rest.0.split_at(self.rest.0.len().saturating_sub(16))
    }

    /// The ttls of the live sessions.
    pub(crate) fn ttls(&self) -> Result<LiveTtls, Failure> {
        let mut rest = self.rest.clone();
        let shortest = Duration::from_micros(rest.number(16)?);
        Ok(LiveTtls::new(shortest, Duration::from_micros(rest.number(16)?)))
    }

    /// How many replicas follow the server, in the answer to a renewal.
    pub(crate) fn replicas(&self) -> usize {
        let told = std::str::from_utf8(self.split_longest_ttl().0).ok();
        told.and_then(|told| told.split_once("connected_slaves:")?.1.parse().ok()).unwrap_or(0)
    }

    /// The state of the mailbox, in the answer to a renewal or a check.
    pub(crate) fn kept(&self) -> Kept {
        match self.rest.0.first() {
            Some(b'K') => Kept::Done,
            Some(b'R') => Kept::Refused,
            _ => Kept::Gone,
        }
    }

    /// Whether the new session is the first of its namespace, as far as the server knows.
    pub(crate) fn is_first_use(&self) -> bool {
        self.rest.0.starts_with(b"new")
    }

    /// The present epoch of the session.
    pub(crate) fn epoch(&self) -> Result<u64, Failure> {
        self.rest.clone().number(16)
    }

    /// The mark in a slot: an operation, and the revision at which it was applied.
    pub(crate) fn mark(&self) -> Result<Option<(u64, u64)>, Failure> {
        let mut rest = self.rest.clone();
        if rest.is_empty() {
            return Ok(None);
        }
        Ok(Some((rest.number(16)?, rest.number(16)?)))
    }

    /// A page of names of collections, and the cursor of the next page.
    pub(crate) fn names(&self) -> Result<(Vec<Name>, Option<NextPage>), Failure> {
        let mut rest = self.rest.clone();
        let length = rest.kind().ok_or_else(too_short)?;
        let next = rest.take(length.into())?;
        let mut names = Vec::new();
        while let Some(length) = rest.kind() {
            names.push(name(&rest.take(length.into())?)?);
        }
        Ok((names, NextPage::new(next).ok()))
    }

    /// The sessions of the namespace.
    pub(crate) fn sessions(&self) -> Result<Vec<OpenSession>, Failure> {
        let mut rest = self.rest.clone();
        let mut sessions = Vec::new();
        while let Some(length) = rest.kind() {
            let id = SessionId::parse(&String::from_utf8_lossy(&rest.take(length.into())?));
            let id = id.map_err(|_invalid| malformed("a session has no valid id"))?;
            let length = rest.kind().ok_or_else(too_short)?;
            sessions.push(OpenSession::new(id, String::from_utf8_lossy(&rest.take(length.into())?)));
        }
        Ok(sessions)
    }

    /// The page that was read of a collection.
    pub(crate) fn page(&self, of: &Collection) -> Result<PageFound, Failure> {
        PageFound::parse(&mut self.rest.clone(), of)
    }
}

/// A page that was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PageFound {
    pub(crate) has_more: bool,
    pub(crate) entries: Vec<Entry>,
}

impl PageFound {
    /// Takes the next page.
    pub(crate) fn parse(text: &mut Cursor, collection: &Collection) -> Result<Self, Failure> {
        let has_more = text.number(1)? != 0;
        let count = text.number(9)?;
        let entries = (0..count).map(|_| {
            let length = text.number(4)?;
            let stored = text.number(6)?;
            let found = name(&text.take(length)?)?;
            entry(collection, found, &text.take(stored)?)
        });
        Ok(Self { has_more, entries: entries.collect::<Result<_, _>>()? })
    }
}

/// The unread rest of a text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cursor(pub(crate) Bytes);

impl Cursor {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The next byte.
    pub(crate) fn kind(&mut self) -> Option<u8> {
        let kind = *self.0.first()?;
        self.0.advance(1);
        Some(kind)
    }

    /// A number of `length` digits.
    pub(crate) fn number(&mut self, length: usize) -> Result<u64, Failure> {
        let number = digits(self.0.get(..length).ok_or_else(too_short)?)?;
        self.0.advance(length);
        Ok(number)
    }

    /// A text behind two bytes of length.
    pub(crate) fn sized(&mut self) -> Result<Bytes, Failure> {
        let [high, low] = self.0.first_chunk().copied().ok_or_else(too_short)?;
        self.0.advance(2);
        self.take(u64::from(u16::from_be_bytes([high, low])))
    }

    pub(crate) fn take(&mut self, length: u64) -> Result<Bytes, Failure> {
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        if length > self.0.len() {
            return Err(too_short());
        }
        Ok(self.0.split_to(length))
    }
}

fn too_short() -> Failure {
    malformed("it ends too early")
}

/// Parses a stored name.
pub(crate) fn name(bytes: &[u8]) -> Result<Name, Failure> {
    let text = std::str::from_utf8(bytes).map_err(|_invalid| malformed("a name is not UTF-8"))?;
    Name::parse(text).map_err(|_invalid| malformed("a name is empty or too long"))
}

/// Parses a stored entry.
pub(crate) fn entry(collection: &Collection, name: Name, stored: &Bytes) -> Result<Entry, Failure> {
    if stored.len() < 32 + SESSION_BYTES {
        return Err(malformed("an entry is too short"));
    }
    let owner = &stored[32..32 + SESSION_BYTES];
    let owner = if owner == NO_OWNER {
        None
    } else {
        let text = std::str::from_utf8(owner).ok();
        Some(
            text.and_then(|text| SessionId::parse(text).ok())
                .ok_or_else(|| malformed("an owner is not a session"))?,
        )
    };
    let stamp = stamp(collection, name, digits(&stored[..16])?, digits(&stored[16..32])?);
    Ok(Entry::new(stamp, stored.slice(32 + SESSION_BYTES..), owner))
}

/// The stamp of an entry with these revisions.
pub(crate) fn stamp(collection: &Collection, name: Name, created: u64, modified: u64) -> Stamp {
    Stamp::new(collection.key(name), Revision::new(created), Revision::new(modified), Bytes::new())
}

/// A number that is written in digits.
pub(crate) fn digits(text: &[u8]) -> Result<u64, Failure> {
    let number = text.iter().try_fold(0_u64, |number, digit| {
        let digit = digit.checked_sub(b'0').filter(|digit| *digit < 10)?;
        number.checked_mul(10)?.checked_add(u64::from(digit))
    });
    match number {
        Some(number) if !text.is_empty() => Ok(number),
        _ => Err(malformed("a number has other characters than digits")),
    }
}

/// The failure for an answer that no script gives.
pub(crate) fn malformed(reason: &str) -> Failure {
    Failure::new(FailureKind::Corrupt, format_args!("the answer is malformed: {reason}"))
}

/// A record of a mailbox: what one step changed among the watched targets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Record {
    /// One more than the number of the previous record, unless records are missing.
    pub(crate) number: u64,
    pub(crate) revision: u64,
    pub(crate) changes: Vec<Changed>,
    /// The places of collections with too many changes to list.
    pub(crate) crowded: Vec<Vec<u8>>,
    /// A session was opened that may expire after this time.
    pub(crate) opened: Option<Duration>,
    /// Many other mailboxes got the same record.
    pub(crate) is_broadcast: bool,
    /// The session that reads this mailbox is over.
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
    /// The entry, as it is stored.
    Put(Bytes),
    /// The entry was written, and is too long for the mailbox.
    Long,
    /// The incarnation with this revision of creation is gone.
    Removed(u64),
}

impl Changed {
    /// The change as a watcher of `collection` sees it; `None` if the entry has to be read.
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
    /// The records in an answer to `XREAD` on one stream; none if the wait timed out.
    pub(crate) fn parse_all(reply: Value) -> Result<Vec<Self>, Failure> {
        let streams = match reply {
            Value::Nil => return Ok(Vec::new()),
            Value::Array(streams) => streams,
            _ => return Err(malformed("the mailbox is not a list")),
        };
        let Some(Value::Array(stream)) = streams.into_iter().next() else {
            return Err(malformed("the mailbox is missing"));
        };
        let Some(Value::Array(records)) = stream.into_iter().nth(1) else {
            return Err(malformed("the records of the mailbox are missing"));
        };
        records.iter().map(Self::parse).collect()
    }

    fn parse(reply: &Value) -> Result<Self, Failure> {
        let Value::Array(parts) = reply else { return Err(malformed("a record is not a list")) };
        let [Value::BulkString(id), Value::Array(fields)] = &parts[..] else {
            return Err(malformed("a record has no fields"));
        };
        let [_, Value::BulkString(text)] = &fields[..] else {
            return Err(malformed("a record has other fields"));
        };
        let mut rest = Cursor(Bytes::copy_from_slice(text));
        let number =
            id.strip_prefix(RECORD_ID.as_bytes()).ok_or_else(|| malformed("a record has no number"))?;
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
            _ => return Err(malformed("a record has an unknown part")),
        }
        Ok(())
    }

    fn changed(&mut self, key: &[u8], what: What) -> Result<(), Failure> {
        let at = place_bytes(key).ok_or_else(|| malformed("a record has a malformed key"))?;
        let (place, found) = key.split_at(at);
        self.changes.push(Changed { place: place.to_vec(), name: name(found)?, what });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Answer, Record, Status, What};
    use ha_core::spi::{Collection, Name};
    use redis::Value;
    use std::time::Duration;

    /// At the time 1000, with revision 9 of generation 5.
    fn answer(status: &str, gate: u64, grace: u64, rest: &str) -> Value {
        let text = format!("{status}{:016}{:016}{:016}{gate:016}{grace:016}{rest}", 1_000, 9, 5);
        Value::BulkString(text.into())
    }

    #[test]
    fn an_answer_says_how_the_store_stands() {
        let fenced = Answer::parse(answer("F", 3_000, 0, "0000000000000003")).unwrap();
        assert_eq!((fenced.status, fenced.generation, fenced.revision), (Status::Fenced, 5, 9));
        assert_eq!((fenced.hold, fenced.next_over), (Duration::ZERO, Some(Duration::from_millis(2))));
        assert_eq!(fenced.epoch().unwrap(), 3);
        let held = Answer::parse(answer("K", 0, 2_500, "")).unwrap();
        assert_eq!((held.hold, held.next_over), (Duration::from_micros(1_500), Some(held.hold)));
        let quiet = Answer::parse(answer("K", 9_999_999_999_999_999, 999, "")).unwrap();
        assert_eq!((quiet.hold, quiet.next_over), (Duration::ZERO, None));
    }

    #[test]
    fn a_page_is_entries_with_their_owners() {
        let collection = Collection::parse(&["c"]).unwrap();
        let stored = "00000000000000070000000000000008------------------------value";
        let owned = "000000000000000700000000000000070123456789abcdef01234567";
        let page = format!("10000000020001000061a{stored}0001000056b{owned}");
        let page = Answer::parse(answer("K", 0, 0, &page)).unwrap().page(&collection).unwrap();
        let [first, second] = &page.entries[..] else { panic!("{page:?}") };
        assert!(page.has_more);
        assert_eq!((first.stamp().modified().as_u64(), &first.value()[..]), (8, &b"value"[..]));
        assert_eq!((first.owner(), second.value().is_empty()), (None, true));
        assert_eq!(second.owner().unwrap().as_str(), "0123456789abcdef01234567");
    }

    #[test]
    fn names_come_with_where_to_go_on() {
        let names = |text: &str| Answer::parse(answer("K", 0, 0, text)).unwrap().names();
        let (found, next) = names("\u{3}\u{2}\u{1}b\u{1}a\u{1}b").unwrap();
        assert_eq!(found.iter().map(Name::as_str).collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(next.unwrap().as_bytes(), b"\x02\x01b");
        assert_eq!(names("\0").unwrap(), (Vec::new(), None));
        for broken in ["", "\u{5}a", "\0\u{2}a", "\0\0"] {
            names(broken).unwrap_err();
        }
    }

    #[test]
    fn what_no_script_answers_is_refused() {
        let short = Value::BulkString("K0000".into());
        for reply in
            [Value::Nil, Value::BulkString("".into()), short, answer("X", 0, 0, ""), answer("K-", 0, 0, "")]
        {
            Answer::parse(reply.clone()).expect_err(&format!("{reply:?}"));
        }
        let collection = Collection::parse(&["c"]).unwrap();
        for page in ["", "0", "0000000001", "00000000010001000005ashort", "0000000001000100999a"] {
            let answer = Answer::parse(answer("K", 0, 0, page)).unwrap();
            answer.page(&collection).unwrap_err();
        }
    }

    fn text(bytes: &[u8]) -> Value {
        Value::BulkString(bytes.to_vec())
    }

    fn mailbox(changes: &[u8]) -> Value {
        let told = [b"0000000000000007", changes].concat();
        let fields = Value::Array(vec![text(b"x"), text(&told)]);
        let record = Value::Array(vec![text(b"9000000000000000-9"), fields]);
        Value::Array(vec![Value::Array(vec![text(b"to"), Value::Array(vec![record])])])
    }

    #[test]
    fn a_record_tells_what_one_step_has_changed() {
        let changes = b"EBP\0\x04\x01\x01cn\0\x03xyzR\0\x04\x01\x01cm\
            D\0\x04\x01\x01co0000000000000005M\0\x03\x01\x01dS0000000002000000G";
        let records = Record::parse_all(mailbox(changes)).unwrap();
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
            Record::parse_all(mailbox(changes)).expect_err(&format!("{changes:?}"));
        }
        assert_eq!(Record::parse_all(Value::Nil).unwrap(), []);
        Record::parse_all(Value::Array(vec![])).unwrap_err();
    }
}
