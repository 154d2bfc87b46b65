//! The ZooKeeper backend of HA Toolkit: services on several hosts share leaders, locks and members
//! through a ZooKeeper ensemble.
//!
//! Services select it by URL, with the feature `zk` of `ha-toolkit`:
//!
//! ```text
//! zk://10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181/platform
//! zks://app:password@zk1,zk2,zk3/platform?ca=/etc/ha/ca.pem
//! ```
//!
//! or build it and pass it to [`Coordinator::builder`](ha_core::Coordinator::builder):
//!
//! ```no_run
//! use std::sync::Arc;
//! use ha_backend_zk::{ZkBackend, ZkConfig};
//!
//! # use ha_core as ha;
//! # async fn connect() -> Result<(), ha::Error> {
//! let config = ZkConfig::new(["10.0.0.1:2181", "10.0.0.2:2181", "10.0.0.3:2181"])?;
//! let backend = Arc::new(ZkBackend::new(config.chroot("/platform")?));
//! let node = ha::Coordinator::builder(backend).node("node-1").connect().await?;
//! # Ok(())
//! # }
//! ```
//!
//! # How it implements the contract
//!
//! * **A session** is one of ZooKeeper's, with an ephemeral node as its marker.
//! * **A commit happens exactly once**, as [`CommitProtocol`](ha_core::backend::CommitProtocol)
//!   explains. The version of the marker is its epoch.
//! * **A renewal** is a write that a majority of the servers agrees to. It counts for half the ttl.
//! * **A reusable name** has a companion node, since ZooKeeper cannot distinguish two incarnations.
//! * **A watch** starts again after each change of the connection.
//! * **A restored backup** is detected by the first request on a connection to it. The process then
//!   gives up all grants, and acquires no new ones until every holder that the store forgot has
//!   given up too.
//!
//! # Features
//!
//! | feature | what it adds |
//! |---|---|
//! | `zookeeper-client` | a transport on that crate, for URLs with `client=zookeeper-client` |
//! | `kerberos` | `auth=kerberos` on that transport; its build needs GSSAPI and libclang |
//!
//! [`docs/stores/zookeeper.md`](ha_core::manual) compares the transports. It also lists the
//! settings, the stored format,
//! and the defects of servers that the backend works around.

// The layers, from the bottom. A module imports only from the lines above its own:
//
//   error
//   client
//   config, ensemble, keys, rollback, raw
//   txn
//   session
//   read
//   commit, watch
//   backend
mod backend;
mod batch;
mod client;
mod commit;
mod condition;
mod config;
mod ensemble;
mod error;
mod exposure;
mod keys;
mod moving;
#[doc(hidden)]
pub mod raw;
mod read;
mod rollback;
mod session;
mod strangers;
mod txn;
mod watch;

pub use backend::ZkBackend;
pub use config::{ZkConfig, ZkTls};
