//! HA Toolkit: leader election, locks, membership, partitions and work queues on a store that you
//! already run.
//!
//! A service connects with the URL of the store and the name of its node. It gets a [`Coordinator`],
//! which keeps one session with the store and provides all recipes:
//!
//! ```
//! use std::time::Duration;
//!
//! /// Runs on one node at a time.
//! async fn tick(_: (), grant: ha::Grant) -> Result<(), ha::Failure> {
//!     loop {
//!         println!("tick, in term {}", grant.token());
//!         tokio::time::sleep(Duration::from_secs(1)).await;
//!     }
//! }
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), ha::Error> {
//! let node = ha::builder().namespace("platform").node("node-1").connect("memory:").await?;
//! # node.shutdown(Duration::ZERO).await?;
//! let timers = node.election("timers")?;
//! // At SIGTERM, Ctrl-C or an error, lets another process take over at once.
//! node.run(timers.run_with((), tick)).await
//! # }
//! ```
//!
//! These pages describe the API. The [`manual`] has a tutorial and a guide for each task.
//!
//! | you want | look at |
//! |---|---|
//! | to connect, with settings from code, a file or the environment | [`builder()`], [`Config`], [`config`] |
//! | one active node | [`election::Election`] |
//! | locks | [`lock::Mutex`], [`lock::RwLock`], [`lock::Semaphore`] |
//! | to know which nodes are here | [`group::Group`] |
//! | to find services; entries that vanish with their node | [`registry::Registry`] |
//! | to share work | [`partition::Partitions`], [`work_set::WorkSet`], [`slots::Slots`] |
//! | shared settings, and writes that depend on a lock | [`store::Store`], [`Grant::fence`] |
//! | resources that refuse replaced holders | [`FencingGate`], [`fencing`] |
//! | something to run once per hour, or at cron times | [`job::Job`] |
//! | to limit the calls of all nodes together | [`rate`] |
//! | to wait until all members have a version | [`group::Barrier`] |
//! | to see who holds what; to hand over, drain or pause | [`inspect::Inspector`], [`steer::Steering`] |
//! | to move to another store; to export and import a namespace | [`moving::Mover`] |
//! | to log or count what happens to the session | [`Event`], [`events`] |
//! | `/health` and `/leader`; readiness for systemd | [`probe`]; [`systemd`] |
//! | to run several of these, and to stop gracefully | [`Coordinator::run`], [`Coordinator::serve`] |
//! | to run work under a lock; code that works with any lock | [`acquire`] |
//! | to bound a call that waits through an outage | [`Coordinator::timeout`] |
//! | to test handlers, schedules and failover | [`testing`] |
//!
//! # Features
//!
//! The scheme of the URL chooses the store when the service starts. `memory:` is always there, the
//! others are features:
//!
//! * `local`: `local:///var/lib/ha.db`, a file for the processes of one Linux machine.
//! * `etcd`: `etcd://h1,h2,h3` and `etcds://`, etcd 3.4 or later.
//! * `etcd-client`: the same through the crate of that name. Its build needs `protoc`. For TLS, add `etcd`.
//! * `zk`: `zk://h1,h2,h3/chroot` and `zks://`, ZooKeeper 3.6 or later.
//! * `zookeeper-client`: the same through the crate of that name, for URLs with
//!   `client=zookeeper-client`. `kerberos` adds that login to it, and needs the system's GSSAPI
//!   library.
//! * `redis`: `redis://h`, `redis+unix:///socket`, `redis+sentinel://h1,h2/master`,
//!   `redis+cluster://h1,h2`, and `rediss…` over TLS: Redis 6.2 or later, or Valkey.
//! * `postgres`: `postgres://user@h1,h2/database`, PostgreSQL 15 or later.
//! * `mysql`: `mysql://user@h1,h2/database`, MySQL 8 or MariaDB 10.6 or later.
//! * `kubernetes`: `kubernetes://`, the API server of the pod or of a kubeconfig. It is for programs
//!   that use `kube` 4 and choose a version of `k8s-openapi`. All others use `kubernetes-standalone`.
//! * `etcd-lite`, `zk-lite`, `redis-lite`, `postgres-lite`, `mysql-lite`, `kubernetes-lite`: the same
//!   stores without TLS. `tls` adds it with `aws-lc-rs`, as the features above do, `tls-ring` with `ring`,
//!   and `tls-own-provider` with the default provider that the service installs in `rustls`.
//! * `axum`: the answers of [`probe`] are responses of axum.
//! * `cron`: cron expressions and time zones for [`job`]s.
//! * `metrics`: counters and histograms, listed in `ha::metrics`.
//! * `tower`: a service of `tower` as the handler of a work-set.
//!
//! # Writing a backend
//!
//! A service depends on this crate alone. A backend of your own is built on [`ha_core`], whose
//! documentation has the contract and the parts that backends share.
//! [`docs/writing-a-backend.md`](crate::manual) builds one.
#![cfg_attr(docsrs, feature(doc_cfg))]

mod backends;
mod builder;
pub mod config;
pub mod events;
pub mod fencing;
#[cfg(unix)]
mod process_1;
#[cfg(unix)]
pub mod systemd;
pub mod testing;

pub use builder::{Builder, builder};
#[doc(inline)]
pub use config::Config;
#[doc(no_inline)]
pub use config::StoreUrl;

pub use ha_core::{
    Coordinator, Effect, Error, ErrorKind, Event, Failure, FailureError, Fence, FencingGate, Grant, Health,
    Heartbeat, LossReason, Stall, Timing, Token, with_causes,
};
pub use ha_core::{
    acquire, election, group, inspect, job, lock, memory, moving, partition, probe, rate, registry, slots,
    steer, store, work_set,
};

// Its links depend on where the docs of `ha-core` are built.
#[doc(no_inline)]
pub use ha_core::manual;

// For authors of backends and for the tools of this project. The documentation of `ha-core` has them.
#[doc(hidden)]
pub use ha_core::supervisor;
#[doc(no_inline)]
pub use ha_core::{backend, cas, runtime, setting, spi};

#[cfg(feature = "metrics")]
pub use ha_core::metrics;
