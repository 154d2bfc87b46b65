//! The parts that the launchers of etcd, PostgreSQL, Redis and ZooKeeper are built from.
//!
//! A launcher finds the `program` of its server, and gives each member a `folder`, an `address` and
//! perhaps a certificate from an `authority`. A `host` is one member, which runs as a `process`.
//! The `watchdog` kills these processes and removes the folders if the test itself is killed.

pub(super) mod address;
pub(super) mod authority;
pub(super) mod folder;
pub(super) mod host;
pub(super) mod process;
pub(super) mod program;
pub(super) mod watchdog;
