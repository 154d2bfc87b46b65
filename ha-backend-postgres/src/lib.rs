//! The PostgreSQL backend of HA Toolkit. Services share leaders, locks and work through the
//! database they already run, and fence their own transactions with them.
//!
//! Services select it by URL, with the feature `postgres` of `ha-toolkit`:
//!
//! ```text
//! postgres://app:password@db1,db2/platform?sslmode=verify-full&sslrootcert=/etc/ha/ca.pem
//! postgres:///platform?host=/run/postgresql
//! ```
//!
//! or build it and pass it to [`Coordinator::builder`](ha_core::Coordinator::builder):
//!
//! ```no_run
//! use std::sync::Arc;
//! use ha_backend_postgres::{PostgresBackend, PostgresConfig};
//!
//! # use ha_core as ha;
//! # async fn connect() -> Result<(), ha::Error> {
//! let config = PostgresConfig::from_url(&"postgres://app@10.0.0.1/platform".parse()?)?;
//! let backend = Arc::new(PostgresBackend::new(config));
//! let node = ha::Coordinator::builder(backend).node("node-1").connect().await?;
//! # Ok(())
//! # }
//! ```
//!
//! # How it implements the contract
//!
//! * **Each request is one call of a procedure.** It decides under advisory locks, releases them,
//!   and then waits for the disk. It needs no state in the connection, so it works through a
//!   connection pooler.
//! * **Sessions have deadlines**, by the clock of the server. The first call after a deadline ends
//!   the session, and each process that watches has a timer for it.
//! * **A commit happens exactly once**, even if its response is lost: see
//!   [`CommitProtocol`](ha_core::backend::CommitProtocol).
//! * **The server chooses the items that a worker claims**, in the same call that stores the
//!   worker's results.
//! * **A commit records its changes for the processes that watch them.** `NOTIFY` only signals them
//!   to fetch the changes. Without notifications they poll.
//! * **Each call detects a server that may have lost data**: one that was restarted, promoted or
//!   restored. The server then grants nothing until every lost grant has expired for its holder.
//! * **A promoted server serves only with evidence** that its predecessor has stopped: a synchronous
//!   standby, a majority of the members, or a read-only predecessor.
//!
//! [`docs/stores/postgres.md`](ha_core::manual) has the options, and what each kind of replication
//! promises.

// The modules are layers. Each imports only from the lines above its own:
//
//   wire, keys, call              rows on the wire; stored keys; the call of a procedure
//   service_file, parameters      what the user says
//   config, passfile              what it means
//   error, tls, primary           failures; the handshake; the choice among writable servers
//   client, pool                  connections to the primary; those of one session
//   schema, survey, examine       the SQL in `sql/`; whether a server may serve; what `hactl doctor` asks
//   page, step, take, txn, round  a transaction as typed rows; many of them in one call
//   session                       one call; the renewal and the end of a session
//   batch, read, watch, clock     commits, listings, watches, and the server's clock
//   commit                        the steps of a commit
//   backend                       opening a session, and the traits of the contract
mod backend;
mod batch;
mod call;
mod client;
mod clock;
mod commit;
mod config;
mod error;
mod examine;
#[cfg(test)]
mod fuzz_test;
mod keys;
#[cfg(test)]
mod majority_test;
mod methods;
mod moving;
mod page;
mod parameters;
mod passfile;
mod pool;
mod primary;
mod read;
mod round;
mod schema;
mod service_file;
mod session;
mod step;
mod survey;
mod take;
mod tls;
mod txn;
mod watch;
mod wire;

pub use backend::PostgresBackend;
pub use config::PostgresConfig;
pub use examine::Examination;
pub use survey::Standing;
