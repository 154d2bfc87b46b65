//! The encoding of ZooKeeper's messages ("jute"): numbers in big-endian order, and texts, bytes and
//! lists with their length in front.
//!
//! A length that comes from the wire is compared with the bytes that are really there before
//! anything is allocated for it. So a short answer never costs more memory than it is long, times a
//! small factor.

use bytes::{Buf, Bytes};

use super::{Failure, FailureKind, Stat};

/// What a request begins with: its length and its number, which the session fills in.
const PLACES: usize = 8;

/// The most texts of one list. Each takes about 56 bytes in memory, however short it is on the wire.
const TEXTS_MAX: usize = 1 << 22;

/// A request, built field by field.
#[derive(Clone, Debug)]
pub(super) struct Request(Vec<u8>);

impl Request {
    /// A request of this kind, with room for its length and its number.
    pub(super) fn new(kind: i32) -> Self {
        Self(vec![0; PLACES]).int(kind)
    }

    /// A message without a number and a kind, as the first one of a connection is.
    pub(super) fn bare() -> Self {
        Self(vec![0; 4])
    }

    pub(super) fn int(mut self, value: i32) -> Self {
        self.0.extend_from_slice(&value.to_be_bytes());
        self
    }

    pub(super) fn long(mut self, value: i64) -> Self {
        self.0.extend_from_slice(&value.to_be_bytes());
        self
    }

    pub(super) fn flag(mut self, value: bool) -> Self {
        self.0.push(u8::from(value));
        self
    }

    pub(super) fn bytes(self, value: &[u8]) -> Self {
        // Longer values are refused before: they would not fit into a request.
        let mut request = self.int(i32::try_from(value.len()).unwrap_or(i32::MAX));
        request.0.extend_from_slice(value);
        request
    }

    pub(super) fn text(self, value: &str) -> Self {
        self.bytes(value.as_bytes())
    }

    /// How many bytes it takes on the wire.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// The bytes to send, with the length filled in.
    pub(super) fn seal(mut self) -> Vec<u8> {
        let length = i32::try_from(self.0.len() - 4).unwrap_or(i32::MAX);
        self.0[..4].copy_from_slice(&length.to_be_bytes());
        self.0
    }

    /// The bytes to send, as the request with this number.
    pub(super) fn numbered(mut self, number: i32) -> Vec<u8> {
        self.0[4..PLACES].copy_from_slice(&number.to_be_bytes());
        self.seal()
    }
}

/// An answer, read field by field.
#[derive(Clone, Debug)]
pub(super) struct Answer(Bytes);

/// The answer is not what a server of ZooKeeper says to such a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Malformed;

impl Answer {
    pub(super) fn new(bytes: Bytes) -> Self {
        Self(bytes)
    }

    pub(super) fn int(&mut self) -> Result<i32, Malformed> {
        self.0.try_get_i32().or(Err(Malformed))
    }

    pub(super) fn long(&mut self) -> Result<i64, Malformed> {
        self.0.try_get_i64().or(Err(Malformed))
    }

    pub(super) fn flag(&mut self) -> Result<bool, Malformed> {
        Ok(self.0.try_get_u8().or(Err(Malformed))? != 0)
    }

    /// Bytes. None at all are told by a length of -1.
    pub(super) fn bytes(&mut self) -> Result<Bytes, Malformed> {
        match self.int()? {
            -1 => Ok(Bytes::new()),
            length => match usize::try_from(length) {
                // Copied, so that a small value does not keep a large answer in memory.
                Ok(length) if length <= self.0.len() => Ok(Bytes::copy_from_slice(&self.0.split_to(length))),
                _ => Err(Malformed),
            },
        }
    }

    /// A text. What is no UTF-8 is replaced: the nodes of strangers can have such names.
    pub(super) fn text(&mut self) -> Result<String, Malformed> {
        Ok(String::from_utf8_lossy(&self.bytes()?).into_owned())
    }

    /// A list of texts.
    pub(super) fn texts(&mut self) -> Result<Vec<String>, Malformed> {
        /// The length of an empty text.
        const SHORTEST: usize = 4;
        let count = match self.int()? {
            -1 => 0,
            count => usize::try_from(count).or(Err(Malformed))?,
        };
        if count > TEXTS_MAX.min(self.0.len() / SHORTEST) {
            return Err(Malformed);
        }
        (0..count).map(|_| self.text()).collect()
    }

    pub(super) fn stat(&mut self) -> Result<Stat, Malformed> {
        let (created, modified) = (self.long()?, self.long()?);
        let _times = (self.long()?, self.long()?);
        let version = self.int()?;
        let _other_versions = (self.int()?, self.int()?);
        let owner = self.long()?;
        let _bytes = self.int()?;
        let children = self.int()?;
        let children_changed = self.long()?;
        Ok(Stat {
            created: transaction(created),
            modified: transaction(modified),
            version,
            owner,
            children,
            children_changed: transaction(children_changed),
        })
    }
}

/// Transactions are numbered from 0 upwards; one that is not known is less than that.
fn transaction(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

impl From<Malformed> for Failure {
    /// The request may have been done.
    fn from(Malformed: Malformed) -> Self {
        Self::new(
            FailureKind::Unknown,
            "the answer is not one of ZooKeeper; is there a proxy in between that changes it?",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::{Answer, Malformed, Request};
    use bytes::Bytes;

    fn answer(bytes: &[u8]) -> Answer {
        Answer::new(Bytes::copy_from_slice(bytes))
    }

    #[test]
    fn what_is_written_is_read_back_behind_the_length() {
        let sent = Request::bare().int(-7).long(i64::MIN).flag(true).bytes(b"\0x").text("ü").seal();
        assert_eq!(usize::from(sent[3]), sent.len() - 4);
        let mut read = answer(&sent[4..]);
        assert_eq!((read.int(), read.long(), read.flag()), (Ok(-7), Ok(i64::MIN), Ok(true)));
        assert_eq!((read.bytes(), read.text()), (Ok(Bytes::from_static(b"\0x")), Ok("ü".to_owned())));
        assert_eq!(read.int(), Err(Malformed), "there is no more");
    }

    #[test]
    fn a_number_goes_behind_the_length() {
        let sent = Request::new(11).numbered(3);
        assert_eq!(sent, [0, 0, 0, 8, 0, 0, 0, 3, 0, 0, 0, 11]);
    }

    #[test]
    fn lengths_beyond_what_is_there_are_refused_before_anything_is_allocated() {
        if ha_core::fuzz::passed_with_limits() {
            return;
        }
        for length in [i32::MAX, i32::MIN, -2, 5, 0x1000_0000] {
            let lie = [&length.to_be_bytes()[..], b"four"].concat();
            assert_eq!(answer(&lie).bytes(), Err(Malformed), "{length}");
            // Of texts, two would fit if they were empty.
            assert_eq!(answer(&lie).texts(), Err(Malformed), "{length}");
        }
        assert_eq!(answer(&(-1_i32).to_be_bytes()).texts(), Ok(Vec::new()));
        assert_eq!(answer(&(-1_i32).to_be_bytes()).bytes(), Ok(Bytes::new()));
    }

    #[test]
    fn a_status_that_is_cut_anywhere_is_refused() {
        let whole = [7; 68];
        assert!(answer(&whole).stat().is_ok());
        for length in 0..whole.len() {
            assert_eq!(answer(&whole[..length]).stat(), Err(Malformed), "{length}");
        }
    }

    #[test]
    fn a_list_of_short_texts_does_not_unpack_to_gigabytes() {
        if ha_core::fuzz::passed_with_limits() {
            return;
        }
        let list = [&25_000_000_i32.to_be_bytes()[..], &b"\0\0\0\x01x".repeat(25_000_000)].concat();
        assert!(Answer::new(list.into()).texts().is_err());
    }
}
