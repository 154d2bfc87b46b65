//! The calls that the backend makes to an adapter.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use ha_core::Error;
use ha_core::cas::Watched::{self, Leases, State};
use ha_core::cas::{ObjectId, Objects, Version};
use ha_core::spi::SessionId;

/// A method with a kind of object. An adapter may have separate code for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Call {
    Connect,
    Read(Watched),
    Version(Watched),
    /// A `swap` without a version.
    Create(Watched),
    Swap(Watched),
    SwapState,
    DeleteLease,
    Leases,
    Watch(Watched),
}

impl Call {
    pub(super) const READS: &[Self] =
        &[Self::Read(State), Self::Read(Leases), Self::Version(State), Self::Version(Leases), Self::Leases];
    pub(super) const CREATIONS: &[Self] = &[Self::Create(State), Self::Create(Leases)];
    pub(super) const SWAPS: &[Self] = &[Self::Swap(State), Self::Swap(Leases), Self::SwapState];
    pub(super) const WATCHES: &[Self] = &[Self::Watch(State), Self::Watch(Leases)];
    /// All calls of `Objects`.
    pub(super) const ALL: &[Self] = &[
        Self::Read(State),
        Self::Read(Leases),
        Self::Version(State),
        Self::Version(Leases),
        Self::Leases,
        Self::Create(State),
        Self::Create(Leases),
        Self::Swap(State),
        Self::Swap(Leases),
        Self::SwapState,
        Self::DeleteLease,
        Self::Watch(State),
        Self::Watch(Leases),
    ];
    /// All except the watches, which may poll.
    pub(super) const REQUESTS: &[Self] = Self::ALL.split_at(Self::ALL.len() - Self::WATCHES.len()).0;

    pub(super) fn kind(self) -> Watched {
        match self {
            Self::Read(it) | Self::Version(it) | Self::Create(it) | Self::Swap(it) | Self::Watch(it) => it,
            Self::Connect | Self::SwapState => State,
            Self::DeleteLease | Self::Leases => Leases,
        }
    }

    /// The object that a rule makes the call on.
    pub(super) fn id(self) -> ObjectId {
        if self.kind() == State { ObjectId::State } else { lease(0) }
    }

    /// Sends one swap, through `swap_state` if that is this call.
    pub(super) async fn swap(
        self,
        objects: &dyn Objects,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error> {
        let (Self::SwapState, ObjectId::State, Some(version)) = (self, id, expected) else {
            return objects.swap(id, expected, content).await;
        };
        // Some swaps show a leader and some none, since an adapter may treat them differently.
        let has_leader = content.last().is_some_and(|byte| byte & 1 == 1);
        let leaders = BTreeMap::from_iter(has_leader.then(|| ("timers".to_owned(), "node".to_owned())));
        objects.swap_state(version, content, &leaders).await
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let object = if self.kind() == State { "the state" } else { "a lease" };
        match self {
            Self::Connect => f.write_str("`connect`"),
            Self::Read(_) => write!(f, "`read` of {object}"),
            Self::Version(_) => write!(f, "`version` of {object}"),
            Self::Create(_) => write!(f, "`swap` that creates {object}"),
            Self::Swap(_) => write!(f, "`swap` of {object}"),
            Self::SwapState => f.write_str("`swap_state`"),
            Self::DeleteLease => f.write_str("`delete_lease`"),
            Self::Leases => f.write_str("`leases`"),
            Self::Watch(_) => write!(f, "`watch` of {object}"),
        }
    }
}

/// A session whose id has the form that the backend uses.
pub(super) fn session(number: usize) -> SessionId {
    SessionId::parse(&format!("0123456789abcdef{number:08x}")).unwrap()
}

pub(super) fn lease(number: usize) -> ObjectId {
    ObjectId::Lease(session(number))
}
