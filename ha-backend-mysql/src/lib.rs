//! MySQL 8 or later and MariaDB 10.6 or later as a store of HA Toolkit.
//!
//! Services use it through the feature `mysql` of `ha-toolkit`, with a URL such as
//! `mysql://user@db1,db2/database`. To build the backend yourself:
//!
//! ```
//! use ha_backend_mysql::{MysqlBackend, MysqlConfig};
//!
//! let url = "mysql://app@10.0.0.1/platform?failover=none".parse()?;
//! let backend = MysqlBackend::new(MysqlConfig::from_url(&url)?);
//! # Ok::<(), ha_core::Error>(())
//! ```
//!
//! Entries are rows, and each request is one call of a stored procedure. The backend installs its
//! tables and procedures in the database of the URL. [`docs/stores/mysql.md`](ha_core::manual) has the
//! options, and the settings that the guarantees need.
//!
//! # Features
//!
//! `tls` (default), `tls-ring` and `tls-own-provider` choose [the provider of TLS](ha_core::tls).

// From the bottom up: `config` and `error`; `relay` and `login` open a `connection`; `primary` and
// `client` find the server to use, and `pool` keeps connections to it; `session` sends a `call`;
// `txn`, `take` and `page` encode its arguments; `commit`, `read` and `watch` with its `wait`
// implement the contract, and `backend` puts them together. `sql/` has the server's half.

mod backend;
mod call;
mod client;
mod commit;
mod config;
mod connection;
mod error;
mod examine;
#[cfg(test)]
mod fuzz_test;
mod login;
mod page;
mod pool;
mod primary;
mod read;
mod relay;
mod schema;
mod session;
mod take;
mod tls;
mod txn;
mod wait;
mod watch;

pub use backend::MysqlBackend;
pub use config::MysqlConfig;
pub use examine::Examination;
