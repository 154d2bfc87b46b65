//! The backend of HA Toolkit for the processes of one host. They share a SQLite file and need no
//! server.
//!
//! Services select it by URL, with the feature `local` of `ha-toolkit`:
//!
//! ```text
//! local:///var/lib/platform/ha.db
//! local:///var/lib/platform/ha.db?timeout=500ms&synchronous=full
//! ```
//!
//! or build it and pass it to [`Coordinator::builder`](ha_core::Coordinator::builder):
//!
//! ```no_run
//! use std::sync::Arc;
//! use ha_backend_local::{LocalBackend, LocalConfig};
//!
//! # use ha_core as ha;
//! # async fn connect() -> Result<(), ha::Error> {
//! let backend = LocalBackend::new(LocalConfig::new("/var/lib/platform/ha.db"));
//! let node = ha::Coordinator::builder(Arc::new(backend)).node("node-1").connect().await?;
//! # Ok(())
//! # }
//! ```
//!
//! # How it implements the contract
//!
//! * **A commit is part of a SQLite transaction.** One thread of the process writes all queued
//!   commits together. The answer is final: no commit arrives late.
//! * **A writer passes a gate**, a lock that the kernel releases when the process dies. A process
//!   that is *stopped* inside blocks all commits until it is continued or killed. The error names
//!   it.
//! * **Deadlines are kept outside the database**, in a small file for each session. A renewal needs
//!   no lock, so a blocked database ends no session.
//! * **A dead process is detected immediately**, through a pidfd, even if the process has left
//!   children behind. A stopped process loses its session after its ttl.
//! * **Watches are notified.** A process that commits touches a file that the others watch with
//!   inotify.
//! * **A boot ends all sessions** and raises the revision. No token is issued twice, even if a
//!   power failure undoes the last commits.
//!
//! # Not promised
//!
//! * There is no coordination between hosts. Known types of network file systems are rejected.
//! * Deleting the file *and* the folder beside it while processes use them splits the store in two,
//!   for at most a ttl.
//! * A file that is restored from a backup during one boot goes back to old revisions; see the
//!   manual, in [`docs/stores/local.md`](ha_core::manual).

#[cfg(not(target_os = "linux"))]
compile_error!(
    "the backend `local:` needs Linux (pidfd, inotify). Turn the feature `local` off for this target, \
     and use `memory:`, etcd, ZooKeeper or Redis"
);

// The layers, from the bottom. A module uses only modules of earlier lines:
//
//   clock, config, error
//   files, keys
//   gate, notify, rollback
//   sqlite, watch
//   read
//   txn
//   queue
//   shared
//   liveness
//   commit, reader, session
//   backend
mod backend;
mod clock;
mod commit;
mod config;
mod error;
mod files;
mod gate;
mod keys;
mod liveness;
mod moving;
mod notify;
mod queue;
mod read;
mod reader;
mod rollback;
mod session;
mod shared;
mod sqlite;
mod txn;
mod watch;

pub use backend::LocalBackend;
pub use config::{Durability, LocalConfig};
