//! The PostgreSQL backend of the high-availability toolkit. Services share leaders, locks and work
//! through the database that they have already, and fence their own transactions with them.
//!
//! Services name it by URL, with the feature `postgres` of `ha-toolkit`:
//!
//! ```text
//! postgres://app:password@db1,db2/platform?sslmode=verify-full&sslrootcert=/etc/ha/ca.pem
//! postgres:///platform?host=/run/postgresql
//! ```
//!
//! or build it and give it to [`Coordinator::builder`](ha_core::Coordinator::builder):
//!
//! ```no_run
//! use std::sync::Arc;
//! use ha_backend_postgres::{PostgresBackend, PostgresConfig};
//!
//! # async fn connect() -> Result<(), ha_core::Error> {
//! let config = PostgresConfig::from_url(&"postgres://app@10.0.0.1/platform".parse()?)?;
//! let backend = Arc::new(PostgresBackend::new(config));
//! let node = ha_core::Coordinator::builder(backend).node("box-1").connect().await?;
//! # Ok(())
//! # }
//! ```
//!
//! # How it keeps the contract
//!
//! * **Each request is one call of a procedure.** It decides under advisory locks, releases them,
//!   and then waits for the disk. It keeps nothing in the connection, so a pooler can be in
//!   between.
//! * **Sessions have deadlines**, by the clock of the server. The first call after a deadline ends
//!   the session, and each process that watches has a timer for it.
//! * **A commit happens exactly once**, also if its answer is lost: see
//!   [`CommitProtocol`](ha_core::backend::CommitProtocol).
//! * **A commit leaves mail for the processes that watch what it changed.** `NOTIFY` only tells
//!   them to fetch it. Without that bell they poll.
//! * **Each call notices a server that may have forgotten something**: one that was restarted,
//!   promoted or restored. The server then grants nothing until no holder can believe in a
//!   forgotten grant.
//!
//! The README of this crate has the options, and what each kind of replication promises.

// The modules are layers. Each imports only from the lines above its own:
//
//   config, error, keys    what the user says, what can fail, what is stored
//   tls, client, schema    connections to the primary; the SQL in `sql/`, and its installation
//   examine                what `hactl doctor` asks the server
//   session                one call of a procedure; the renewal and the end of a session
//   txn, batch             a transaction as arguments; many of them in one call
//   read, watch            pages; watches
//   commit                 the steps of a commit
//   backend                opening a session, and the traits of the contract
mod backend;
mod batch;
mod client;
mod clock;
mod commit;
mod config;
mod error;
mod examine;
#[cfg(test)]
mod fuzz_test;
mod keys;
mod read;
mod schema;
mod session;
mod tls;
mod txn;
mod watch;

pub use backend::PostgresBackend;
pub use config::PostgresConfig;
pub use examine::Examination;
