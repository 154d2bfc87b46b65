//! The encoding of ZooKeeper's messages, called jute.
//!
//! Numbers are big-endian. Texts, bytes and lists have their length in front. The decoder compares
//! each length with the bytes that have arrived before it allocates. So an answer costs at most a
//! small multiple of its size.

use std::io;
use std::time::Duration;

use bytes::{Buf, Bytes};
use ha_core::Secret;

use super::Credentials;
use crate::client::servers::{Access, ConnectError};
use crate::client::watches::{EventKind, Scope};
use crate::client::{Children, CreateMode, Node, Reading, Reply, Request, Stat, Step, transaction};
use crate::error::{Failure, FailureKind, MultiFailure};

/// The kinds of requests.
const CLOSE: i32 = -11;
const CREATE: i32 = 1;
const DELETE: i32 = 2;
const EXISTS: i32 = 3;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const GET_ACL: i32 = 6;
const SET_ACL: i32 = 7;
const GET_CHILDREN: i32 = 8;
const SYNC: i32 = 9;
const PING: i32 = 11;
const GET_CHILDREN_WITH_STAT: i32 = 12;
const CHECK: i32 = 13;
const MULTI: i32 = 14;
const REMOVE_WATCHES: i32 = 18;
const CREATE_CONTAINER: i32 = 19;
const MULTI_READ: i32 = 22;
const LOGIN: i32 = 100;
const SASL: i32 = 102;
const GET_EPHEMERALS: i32 = 103;
const ADD_WATCH: i32 = 106;
/// Stands in place of the kind of a refused step, and after the last step.
const NONE: i32 = -1;

const ANY_VERSION: i32 = -1;
/// The mode of a persistent watch of a node and the nodes below it.
const RECURSIVE: i32 = 1;
/// The rights to read, write, create, delete and administer.
const ALL_RIGHTS: i32 = 31;

/// The length and the number of a request, which are filled in last.
const HEADER_BYTES: usize = 8;
/// The most texts of one list. Each takes about 56 bytes in memory, however short it is on the
/// wire.
const TEXTS_MAX: usize = 1 << 22;

/// The first message of a connection.
pub(super) fn handshake(credentials: &Credentials, ttl: Duration) -> Vec<u8> {
    let ttl = i32::try_from(ttl.as_millis()).unwrap_or(i32::MAX);
    let hello = Encoder::bare().int(0).long(credentials.seen).int(ttl).long(credentials.session);
    // The flag refuses a read-only server.
    hello.bytes(&credentials.password).flag(false).seal()
}

pub(super) fn digest_login(user: &str, password: &Secret) -> Encoder {
    Encoder::new(LOGIN).int(0).text("digest").text(&format!("{user}:{}", password.expose()))
}

pub(super) fn sasl(token: &[u8]) -> Encoder {
    Encoder::new(SASL).bytes(token)
}

pub(super) fn ping() -> Encoder {
    Encoder::new(PING)
}

pub(super) fn close() -> Encoder {
    Encoder::new(CLOSE)
}

pub(super) fn remove_watches(scope: Scope, path: &str) -> Encoder {
    const OF_DATA: i32 = 2;
    const OF_ANY_KIND: i32 = 3;
    Encoder::new(REMOVE_WATCHES).text(path).int(if scope == Scope::Node { OF_DATA } else { OF_ANY_KIND })
}

/// Encodes `request`. The nodes that it creates get this `access`.
pub(super) fn request(request: &Request, access: Access) -> Encoder {
    match request {
        Request::Multi(steps) => {
            steps.iter().fold(Encoder::new(MULTI), |multi, step| multi.step(step, access)).end_parts()
        }
        Request::Create { path, data, mode } => Encoder::new(creation(*mode)).node(path, data, *mode, access),
        Request::Set { path, data, version } => Encoder::new(SET_DATA).text(path).bytes(data).int(*version),
        Request::Delete(path) => Encoder::new(DELETE).text(path).int(ANY_VERSION),
        Request::Get(path) => Encoder::new(GET_DATA).text(path).flag(false),
        Request::Children(path) => Encoder::new(GET_CHILDREN_WITH_STAT).text(path).flag(false),
        Request::Read { paths, directory } => {
            let nodes = paths.iter().map(|path| (GET_DATA, path));
            let parts = nodes.chain(directory.iter().map(|path| (GET_CHILDREN, path)));
            let add = |read: Encoder, (kind, path): (i32, &String)| read.part(kind).text(path).flag(false);
            parts.fold(Encoder::new(MULTI_READ), add).end_parts()
        }
        Request::WatchData(path, _) => Encoder::new(GET_DATA).text(path).flag(true),
        Request::WatchExistence(path, _) => Encoder::new(EXISTS).text(path).flag(true),
        Request::WatchTree(path, _) => Encoder::new(ADD_WATCH).text(path).int(RECURSIVE),
        Request::Ephemerals => Encoder::new(GET_EPHEMERALS).text("/"),
        Request::Sync(path) => Encoder::new(SYNC).text(path),
        Request::Permissions(path) => Encoder::new(GET_ACL).text(path),
        Request::Permit { path, rights } => {
            Encoder::new(SET_ACL).text(path).acl(*rights, Access::Open).int(ANY_VERSION)
        }
    }
}

/// The kind of request that creates such a node.
fn creation(mode: CreateMode) -> i32 {
    if mode == CreateMode::Container { CREATE_CONTAINER } else { CREATE }
}

/// A message to a server, built field by field.
pub(super) struct Encoder(Vec<u8>);

impl Encoder {
    /// A request of this kind.
    fn new(kind: i32) -> Self {
        Self(vec![0; HEADER_BYTES]).int(kind)
    }

    /// A message without a number and a kind.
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

    fn flag(mut self, value: bool) -> Self {
        self.0.push(u8::from(value));
        self
    }

    pub(super) fn bytes(self, value: &[u8]) -> Self {
        // Planning refuses longer values, since they would not fit into a request.
        let mut message = self.int(i32::try_from(value.len()).unwrap_or(i32::MAX));
        message.0.extend_from_slice(value);
        message
    }

    pub(super) fn text(self, value: &str) -> Self {
        self.bytes(value.as_bytes())
    }

    /// Begins a part of a transaction or of a multi-read.
    fn part(self, kind: i32) -> Self {
        self.int(kind).flag(false).int(NONE)
    }

    fn end_parts(self) -> Self {
        self.int(NONE).flag(true).int(NONE)
    }

    fn step(self, step: &Step, access: Access) -> Self {
        match step {
            Step::Check { path, version } => self.part(CHECK).text(path).int(version.unwrap_or(ANY_VERSION)),
            Step::Create { path, data, mode } => self.part(creation(*mode)).node(path, data, *mode, access),
            Step::Set { path, data, version } => {
                self.part(SET_DATA).text(path).bytes(data).int(version.unwrap_or(ANY_VERSION))
            }
            Step::Delete { path } => self.part(DELETE).text(path).int(ANY_VERSION),
        }
    }

    fn node(self, path: &str, data: &[u8], mode: CreateMode, access: Access) -> Self {
        let flags = match mode {
            CreateMode::Persistent => 0,
            CreateMode::Ephemeral => 1,
            CreateMode::EphemeralSequential => 3,
            CreateMode::Container => 4,
        };
        self.text(path).bytes(data).acl(ALL_RIGHTS, access).int(flags)
    }

    /// A list of permissions with one entry.
    fn acl(self, rights: i32, access: Access) -> Self {
        let (scheme, id) = match access {
            Access::Open => ("world", "anyone"),
            Access::Creator => ("auth", ""),
        };
        self.int(1).int(rights).text(scheme).text(id)
    }

    /// The bytes to send, with the length filled in.
    pub(super) fn seal(mut self) -> Vec<u8> {
        let length = i32::try_from(self.0.len() - 4).unwrap_or(i32::MAX);
        self.0[..4].copy_from_slice(&length.to_be_bytes());
        self.0
    }

    /// The bytes to send, as the request with this number.
    pub(super) fn numbered(mut self, number: i32) -> Vec<u8> {
        self.0[4..HEADER_BYTES].copy_from_slice(&number.to_be_bytes());
        self.seal()
    }
}

/// A message of a server, read field by field.
pub(super) struct Decoder(Bytes);

impl Decoder {
    pub(super) fn new(bytes: Bytes) -> Self {
        Self(bytes)
    }

    /// The reply to `request`, from the body of an answer that reports success.
    pub(super) fn reply(mut self, request: &Request) -> Reply {
        self.try_reply(request).unwrap_or_else(Reply::from)
    }

    fn try_reply(&mut self, request: &Request) -> Result<Reply, Failure> {
        Ok(match request {
            Request::Multi(steps) => self.results(steps.len())?,
            Request::Create { .. } => Reply::Path(self.text()?),
            Request::Set { .. } | Request::WatchExistence(..) => Reply::Stat(self.stat()?),
            Request::Get(_) | Request::WatchData(..) => Reply::Node(self.node()?),
            Request::Children(_) => {
                Reply::Children(Children { names: self.texts()?, changed: self.stat()?.children_changed })
            }
            Request::Read { paths, directory } => {
                Reply::Reading(self.reading(paths.len(), directory.is_some())?)
            }
            Request::Ephemerals => Reply::Paths(self.texts()?),
            Request::Permissions(_) => Reply::Schemes(self.schemes()?),
            Request::Delete(_) | Request::WatchTree(..) | Request::Sync(_) | Request::Permit { .. } => {
                Reply::Done
            }
        })
    }

    /// The body of a notification: what happened, if the backend cares about it, and the path.
    pub(super) fn event(&mut self) -> Result<(Option<EventKind>, String), Malformed> {
        let kind = match self.int()? {
            1 => Some(EventKind::Created),
            2 => Some(EventKind::Deleted),
            3 => Some(EventKind::Written),
            _ => None,
        };
        let _state = self.int()?;
        Ok((kind, self.text()?))
    }

    /// The results of a transaction with so many steps.
    fn results(&mut self, steps: usize) -> Result<Reply, Failure> {
        let mut results = Vec::with_capacity(steps);
        for index in 0..steps {
            match self.part()? {
                NONE => match self.int()? {
                    // The steps before the refused one have no error of their own.
                    0 => {}
                    code => {
                        let failure = Failure::refused(code);
                        return Ok(Reply::Failed(MultiFailure { step: Some(index), failure }));
                    }
                },
                kind => results.push(self.result(kind)?),
            }
        }
        Ok(Reply::Applied(results))
    }

    fn result(&mut self, kind: i32) -> Result<Option<Stat>, Failure> {
        match kind {
            SET_DATA => return Ok(Some(self.stat()?)),
            CREATE => drop(self.text()?),
            CREATE_CONTAINER => drop((self.text()?, self.stat()?)),
            CHECK | DELETE => {}
            _ => return Err(Failure::incomplete()),
        }
        Ok(None)
    }

    fn reading(&mut self, nodes: usize, has_directory: bool) -> Result<Reading, Failure> {
        let mut reading = Reading::default();
        for _ in 0..nodes {
            reading.nodes.push(self.is_present(GET_DATA)?.then(|| self.node()).transpose()?);
        }
        if has_directory && self.is_present(GET_CHILDREN)? {
            reading.children = self.texts()?;
        }
        Ok(reading)
    }

    /// Begins a part of a multi-read. Returns whether its node exists.
    fn is_present(&mut self, expected: i32) -> Result<bool, Failure> {
        match self.part()? {
            kind if kind == expected => Ok(true),
            NONE => {
                let failure = Failure::refused(self.int()?);
                if failure.kind == FailureKind::NoNode { Ok(false) } else { Err(failure) }
            }
            _ => Err(Failure::incomplete()),
        }
    }

    /// The kind of the next part of a transaction or of a multi-read.
    fn part(&mut self) -> Result<i32, Failure> {
        let kind = self.int()?;
        let is_end = self.flag()?;
        let _code = self.int()?;
        if is_end { Err(Failure::incomplete()) } else { Ok(kind) }
    }

    fn schemes(&mut self) -> Result<Vec<String>, Malformed> {
        let mut schemes = Vec::new();
        for _ in 0..self.int()? {
            let _rights = self.int()?;
            let scheme = self.text()?;
            let _id = self.bytes()?;
            schemes.push(scheme);
        }
        Ok(schemes)
    }

    fn node(&mut self) -> Result<Node, Malformed> {
        Ok(Node { data: self.bytes()?, stat: self.stat()? })
    }

    pub(super) fn int(&mut self) -> Result<i32, Malformed> {
        self.0.try_get_i32().or(Err(Malformed))
    }

    pub(super) fn long(&mut self) -> Result<i64, Malformed> {
        self.0.try_get_i64().or(Err(Malformed))
    }

    fn flag(&mut self) -> Result<bool, Malformed> {
        Ok(self.0.try_get_u8().or(Err(Malformed))? != 0)
    }

    /// Bytes. A length of -1 stands for none.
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

    /// A text. Invalid UTF-8 is replaced, since other programs' nodes can have any name.
    fn text(&mut self) -> Result<String, Malformed> {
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

    fn stat(&mut self) -> Result<Stat, Malformed> {
        let created = self.long()?;
        let modified = self.long()?;
        let _created_at = self.long()?;
        let modified_at = self.long()?;
        let version = self.int()?;
        let _other_versions = (self.int()?, self.int()?);
        let owner = self.long()?;
        let _bytes = self.int()?;
        let children = self.int()?;
        let children_changed = self.long()?;
        Ok(Stat {
            created: transaction(created),
            modified: transaction(modified),
            modified_at,
            version,
            owner,
            children,
            children_changed: transaction(children_changed),
        })
    }
}

/// The message is not one that a server of ZooKeeper sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Malformed;

impl From<Malformed> for Failure {
    /// The request may have been applied.
    fn from(Malformed: Malformed) -> Self {
        Self::new(FailureKind::Unknown, "the answer is not one of ZooKeeper; does a proxy change it?")
    }
}

impl From<Malformed> for io::Error {
    fn from(Malformed: Malformed) -> Self {
        Self::other("the answer is not one of ZooKeeper")
    }
}

impl From<Malformed> for ConnectError {
    fn from(malformed: Malformed) -> Self {
        io::Error::from(malformed).into()
    }
}

#[cfg(test)]
mod tests {
    use super::{Decoder, Encoder, Malformed};
    use bytes::Bytes;

    fn answer(bytes: &[u8]) -> Decoder {
        Decoder::new(Bytes::copy_from_slice(bytes))
    }

    #[test]
    fn what_is_written_is_read_back_behind_the_length() {
        let sent = Encoder::bare().int(-7).long(i64::MIN).flag(true).bytes(b"\0x").text("ü").seal();
        assert_eq!(usize::from(sent[3]), sent.len() - 4);
        let mut read = answer(&sent[4..]);
        assert_eq!((read.int(), read.long(), read.flag()), (Ok(-7), Ok(i64::MIN), Ok(true)));
        assert_eq!((read.bytes(), read.text()), (Ok(Bytes::from_static(b"\0x")), Ok("ü".to_owned())));
        assert_eq!(read.int(), Err(Malformed), "there is no more");
    }

    #[test]
    fn a_number_goes_behind_the_length() {
        let sent = Encoder::new(11).numbered(3);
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
        assert!(Decoder::new(list.into()).texts().is_err());
    }
}
