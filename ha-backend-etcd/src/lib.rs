//! The etcd backend of HA Toolkit. Services on several hosts share leaders, locks and members
//! through an etcd cluster.
//!
//! Services select it by URL, with the feature `etcd` of `ha-toolkit`:
//!
//! ```text
//! etcd://10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
//! etcds://app:password@etcd1,etcd2,etcd3?ca=/etc/ha/ca.pem&prefix=/platform
//! ```
//!
//! or build it and pass it to [`Coordinator::builder`](ha_core::Coordinator::builder):
//!
//! ```no_run
//! use std::sync::Arc;
//! use ha_backend_etcd::{EtcdBackend, EtcdConfig};
//!
//! # use ha_core as ha;
//! # async fn connect() -> Result<(), ha::Error> {
//! let config = EtcdConfig::new(["10.0.0.1:2379", "10.0.0.2:2379"])?.prefix("/platform")?;
//! let backend = Arc::new(EtcdBackend::new(config));
//! let node = ha::Coordinator::builder(backend).node("node-1").connect().await?;
//! # Ok(())
//! # }
//! ```
//!
//! With the feature `etcd-client`, requests go through the crate of that name, whose build needs
//! `protoc`. See [`EtcdTransport`].
//!
//! # How it implements the contract
//!
//! * **A session is a lease** with an id that is used once, and a record with the same lifetime.
//! * **A commit happens exactly once**, by the kit's
//!   [`CommitProtocol`](ha_core::backend::CommitProtocol). The epoch is the revision at which the
//!   record was last modified.
//! * **Renewals** have their own connection, and go to another member when one is late. They count
//!   only while the record exists.
//! * **Watches** share one stream. Each starts at the current revision, and restarts after a gap.
//! * **A restored backup** is detected by its revision. The process gives up all grants, and
//!   acquires no new ones until every holder that the store forgot has given up.
//!
//! [`docs/stores/etcd.md`](ha_core::manual) lists the settings, the permissions that a user needs,
//! and the defects of servers
//! that the backend works around.

// The layers, lowest first. A module imports only modules that come before it in this list.
//
//   config, error, rollback   options, classes of failures, the known history
//   client                    members, timeouts, the login, the two transports
//   keys, batch               the stored format; transactions that share a request
//   inner                     the state that the tasks of a session share
//   read, txn                 pages; a transaction in the form of etcd
//   commit, watch             the kit's `CommitProtocol`; the watch dispatcher
//   session, backend          the kit's `SessionProtocol`; opening, and checks of servers
//
// One call leads upwards, through the kit: `inner` tests a suspected rollback with `fence_off`.
mod backend;
mod batch;
#[doc(hidden)]
pub mod client;
mod clock;
mod commit;
mod condition;
mod config;
mod error;
mod inner;
mod keys;
mod moving;
mod read;
mod rollback;
mod session;
mod txn;
mod watch;
mod witness;

pub use backend::EtcdBackend;
pub use config::{EtcdConfig, EtcdTls, EtcdTransport};
