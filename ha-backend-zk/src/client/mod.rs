//! A client for ZooKeeper: what this backend needs of the protocol, and nothing else.
//!
//! * [`jute`]: the encoding of messages.
//! * [`servers`]: from a list of names to a connection on which a server has taken the session.
//! * [`session`]: the task that owns the connection, and looks for the next one.
//! * [`watches`]: what the server tells without being asked.
//! * [`connection`]: the requests, for the rest of this crate.
//!
//! The outcome of a request is an answer, or a [`Failure`] that says what it proves: that nothing
//! was sent, that the server refused, or that the request may have been done.

mod connection;
#[cfg(test)]
mod fuzz_test;
mod jute;
mod sasl;
mod servers;
mod session;
#[cfg(test)]
mod tests;
mod watches;

use bytes::Bytes;

pub(crate) use crate::error::{Failure, FailureKind, MultiFailure};
pub(crate) use connection::{Connection, StateChanges};
pub(crate) use servers::{Access, Login, Settings, Wire, close_after_login};
pub(crate) use session::{State, Status};
pub(crate) use watches::{NodeEvent, NodeWatcher, TreeWatcher};

/// What the server knows of a node beside its data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stat {
    /// The transaction that created it.
    pub(crate) created: u64,
    /// The one that wrote its data last.
    pub(crate) modified: u64,
    /// Begins at 0 with each incarnation.
    pub(crate) version: i32,
    /// The session that the node vanishes with, or 0.
    pub(crate) owner: i64,
    /// How many children it has.
    pub(crate) children: i32,
    /// The transaction that created or deleted one of them last.
    pub(crate) children_changed: u64,
}

/// A node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) data: Bytes,
    pub(crate) stat: Stat,
}

/// The names of the children of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Children {
    pub(crate) names: Vec<String>,
    /// When the latest of them was created or deleted.
    pub(crate) changed: u64,
}

/// What was read at one instant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reading {
    /// One for each path that was asked for, in order.
    pub(crate) nodes: Vec<Option<Node>>,
    /// The names of the children, without the order or the time of changes.
    pub(crate) children: Vec<String>,
}

/// How long a node lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CreateMode {
    Persistent,
    /// As long as the session.
    Ephemeral,
    /// As long as the session, with a number behind its name that grows.
    EphemeralSequential,
    /// Until it is empty again.
    Container,
}

/// Whether the last one of these nodes is there, which were created in this order, each perhaps in
/// the one before. What stands above may be there and yet not be ours to create, which a server
/// says first.
pub(crate) fn all_there(made: impl IntoIterator<Item = Result<String, Failure>>) -> Result<(), Failure> {
    let mut refused = None;
    let mut is_last_there = true;
    for made in made {
        let failure = made.err().filter(|failure| failure.kind != FailureKind::Exists);
        is_last_there = failure.is_none();
        refused = refused.or(failure);
    }
    refused.filter(|_| !is_last_there).map_or(Ok(()), Err)
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The node exists, in this version or in any.
    Check {
        path: String,
        version: Option<i32>,
    },
    Create {
        path: String,
        data: Vec<u8>,
        mode: CreateMode,
    },
    Set {
        path: String,
        data: Vec<u8>,
        version: Option<i32>,
    },
    Delete {
        path: String,
    },
}

impl Step {
    /// About how many bytes of a request it takes.
    pub(crate) fn bytes(&self) -> usize {
        /// Lengths, numbers and the list of permissions.
        const OVERHEAD: usize = 64;
        let own = match self {
            Self::Check { path, .. } | Self::Delete { path } => path.len(),
            Self::Create { path, data, .. } | Self::Set { path, data, .. } => path.len() + data.len(),
        };
        own + OVERHEAD
    }
}
