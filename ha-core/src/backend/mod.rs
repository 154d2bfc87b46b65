//! The kit that backends share: what every store needs to keep the contract in [`spi`](crate::spi).
//!
//! A backend supplies single attempts, such as "send this transaction once". The kit supplies their
//! order, the retries and the checks around them.
//! [`docs/writing-a-backend.md`](crate::manual) builds one.
//!
//! | the backend needs | the kit has |
//! |---|---|
//! | a [`Session`](crate::spi::Session) that refuses what it must | [`SessionProtocol`], [`CheckedSession`] |
//! | what the tasks of a session share, and its end | [`SessionContext`], [`SessionEnd`] |
//! | a commit that happens exactly once although replies are lost | [`CommitProtocol`], [`commit()`] |
//! | a place where the store notes which commit it applied | [`OpSlots`] |
//! | to send the transactions of many locks in one request | [`Batcher`] |
//! | to try again | [`Retry`], [`SessionContext::retry`], [`SessionContext::persist`] |
//! | keys and sessions in the rows of an SQL database | [`Places`], [`SessionNumber`] |
//! | the addresses of a host, also while the name server is slow or down | [`Resolver`] |
//! | watches that cost bounded memory | [`WatchBuffer`], [`watch_channel`] |
//! | to notice a restored backup or a lossy failover | [`RollbackState`], [`TokenBases`] |
//! | to leave a store alone while a dump is restored | [`Restore`] |
//! | the password for each login | [`PasswordSource`](crate::PasswordSource) |
//! | takes that its store plans by a script | [`take_guards`], [`recall_take`], [`committed`] |
//! | a store that adds the items of work-sets by itself | [`WorkSetPart`] |
//! | its own URLs, and their options | [`register`], [`UrlOptions`] |
//!
//! [`Error`](crate::Error) has three methods for backends, which its own page leaves out:
//!
//! * `with_until(Instant)` says until when the backend holds back new grants, or the store asks for a
//!   pause.
//! * `with_lineage(Lineage)` attaches the current generation of the store and the end of its hold.
//!   `lineage()` reads it.
//! * `with_store_full(bool)` says that the store lacks space. A recipe then reports a stall at once, and
//!   a work-set deletes its expired items.

mod bases;
mod batch;
mod commit;
mod context;
mod end;
mod hold;
mod options;
mod quiet;
mod quorum;
mod registry;
mod resolver;
mod restore;
mod retry;
mod rollback;
mod rows;
mod search;
mod session;
mod slots;
mod take;
mod watch;

pub use bases::TokenBases;
pub use batch::Batcher;
pub use commit::{Attempt, CommitProtocol, commit, fence_off, find_commit};
pub use context::{SessionContext, node_of_session_record, session_record};
pub use end::{EndReason, SessionEnd};
pub use hold::{LiveTtls, least_hold};
pub use options::UrlOptions;
pub use quiet::quiet_time;
pub use quorum::fragile_quorum;
pub use registry::{open_registered, register};
pub use resolver::{LookUpMark, Resolver};
pub use restore::Restore;
pub use retry::Retry;
pub use rollback::RollbackState;
pub use rows::{Places, SessionNumber};
pub use search::{Question, Search};
pub use session::{CheckedSession, SessionProtocol, check_ttl};
pub use slots::{OpSlot, OpSlots};
pub use take::{committed, recall_take, take_guards};
pub use watch::{Polled, WatchBuffer, WatchNotice, WatchSender, watch_channel};

pub use crate::stored::parts::WorkSetPart;
pub use crate::sync::lock;
pub use crate::url::CustomScheme;
