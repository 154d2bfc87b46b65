//! One stream that carries the watches of a session.

use std::fmt;

use futures_util::StreamExt as _;

use super::failure::readable;
use super::transport::WatchAnswers;
use super::{Failure, FailureKind, Header, KeyRange, Kv};

/// What to do on the stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WatchOrder {
    /// Watch from now on.
    Watch {
        id: i64,
        range: KeyRange,
    },
    Cancel(i64),
    /// Answer, to show that the stream is alive.
    Progress,
}

/// One answer on the stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WatchAnswer {
    /// The watch that it is about; -1 for none, also in a refusal.
    pub(crate) id: i64,
    pub(crate) header: Header,
    pub(crate) content: WatchContent,
}

/// What an answer tells.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WatchContent {
    /// The watch sees everything behind the revision of the header.
    Created,
    /// The watch was not created, or is ended by the server.
    Ended { kind: FailureKind, reason: String },
    /// All events of one or more revisions, in their order.
    Events(Vec<Event>),
    /// Nothing; but the stream is alive.
    Progress,
}

impl WatchContent {
    /// The server ended or refused a watch.
    pub(super) fn ended(compact_revision: i64, reason: &str) -> Self {
        Self::Ended { kind: end_kind(compact_revision, reason), reason: readable(reason) }
    }
}

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Put(Kv),
    Deleted { key: Vec<u8>, modified: u64 },
}

impl Event {
    /// The key that was changed.
    pub(crate) fn key(&self) -> &[u8] {
        match self {
            Self::Put(kv) => &kv.key,
            Self::Deleted { key, .. } => key,
        }
    }

    /// The revision of the change.
    pub(crate) fn modified(&self) -> u64 {
        match self {
            Self::Put(kv) => kv.modified,
            Self::Deleted { modified, .. } => *modified,
        }
    }
}

/// The half of the stream that carries answers.
pub(crate) struct WatchReader(pub(super) WatchAnswers);

impl WatchReader {
    /// The next answer. The end of the stream is a failure: nothing is ever told again.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub(crate) async fn next(&mut self) -> Result<WatchAnswer, Failure> {
        match self.0.next().await {
            Some(answer) => Ok(answer?),
            None => Err(Failure::new(FailureKind::Refused, "the server ended the stream of watches")),
        }
    }
}

impl fmt::Debug for WatchReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WatchReader")
    }
}

/// A refusal comes as an answer with a text, not as a status.
fn end_kind(compact_revision: i64, reason: &str) -> FailureKind {
    if compact_revision != 0 || reason.contains("has been compacted") {
        FailureKind::Compacted
    } else if reason.contains("permission denied") {
        FailureKind::Denied
    } else if reason.contains("auth token") || reason.contains("auth store is old") {
        FailureKind::StaleToken
    } else {
        FailureKind::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::{FailureKind, end_kind};

    #[test]
    fn the_text_of_a_refused_watch_says_why() {
        for (compacted, reason, kind) in [
            (7, "", FailureKind::Compacted),
            (-1, "", FailureKind::Compacted),
            (0, "etcdserver: mvcc: required revision has been compacted", FailureKind::Compacted),
            (0, "etcdserver: permission denied", FailureKind::Denied),
            (
                0,
                "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
                FailureKind::StaleToken,
            ),
            (0, "etcdserver: revision of auth store is old", FailureKind::StaleToken),
            (0, "etcdserver: no leader", FailureKind::Refused),
            (0, "", FailureKind::Refused),
        ] {
            assert_eq!(end_kind(compacted, reason), kind, "{compacted} {reason}");
        }
    }
}
