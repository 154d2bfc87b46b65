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

// The sources are in `lite/`. This package adds TLS with `aws-lc-rs`; see decision record 39.
#[doc(inline)]
pub use ha_backend_etcd_lite::*;
