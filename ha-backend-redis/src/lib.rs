//! The Redis and Valkey backend of HA Toolkit. Services on several hosts share leaders, locks and
//! members through a server that many already run.
//!
//! Services select it by URL, with the feature `redis` of `ha-toolkit`:
//!
//! ```text
//! redis://10.0.0.1:6379
//! rediss://app:password@redis1/0?ca=/etc/ha/ca.pem&prefix=platform
//! redis+unix:///run/redis/redis.sock
//! ```
//!
//! or build it and pass it to [`Coordinator::builder`](ha_core::Coordinator::builder):
//!
//! ```no_run
//! use std::sync::Arc;
//! use ha_backend_redis::{RedisBackend, RedisConfig};
//!
//! # use ha_core as ha;
//! # async fn connect() -> Result<(), ha::Error> {
//! let backend = RedisBackend::new(RedisConfig::new("10.0.0.1", 6379));
//! let node = ha::Coordinator::builder(Arc::new(backend)).node("node-1").connect().await?;
//! # Ok(())
//! # }
//! ```
//!
//! # How it implements the contract
//!
//! * **Each request is a script**: one atomic step on the server, over the keys of the namespace.
//!   It checks everything before it writes anything.
//! * **Sessions have deadlines**, by the clock of the server. The first request after a deadline
//!   ends the session, and each idle process has a timer for it.
//! * **A commit happens exactly once**, even if its response is lost: see
//!   [`CommitProtocol`](ha_core::backend::CommitProtocol).
//! * **A commit reaches only the processes that watch what it changed.** Each session reads a
//!   mailbox of its own. The records are numbered, and after a gap the session reads all targets
//!   again.
//! * **Each script detects a server that may have lost data**: one that was restarted, replaced,
//!   emptied or restored. The server then grants nothing until every lost grant has expired for its
//!   holder. No session ends by its deadline meanwhile.
//!
//! # Not promised
//!
//! Redis can lose acknowledged writes. On a single server, grants do not overlap as long as its
//! clock is not stepped forwards; such a step ends sessions early. A primary that is cut off from
//! its replicas keeps serving the processes that reach it. Fence what matters: see
//! [`ha_core::store`].

// The modules are layers. Each imports only from the lines above its own:
//
//   config, error, keys    what the user says, what can fail, what is stored
//   scripts, connection    what the server runs, and the bytes to and from it
//   login, info            the user and its current password; what a server reports about itself
//   rights                 the commands that a user has to be allowed
//   topology, identity     which server is the primary; whether a name still leads to it
//   client                 requests to the primary, with timeouts
//   redundancy             whether the servers can spare one
//   rollback, watch        what this process knows of the history, and what its watches show
//   session                the shared state of a session; its renewal and its end
//   read, mailbox          pages; the reader that feeds the watches
//   txn                    a transaction as arguments of a script
//   commit                 the steps of a commit, and batching
//   backend                opening a session, and the traits of the contract
mod backend;
mod client;
mod commit;
mod condition;
mod config;
mod connection;
mod durability;
mod error;
#[cfg(test)]
mod fuzz_test;
mod identity;
mod info;
mod keys;
mod login;
mod mailbox;
mod read;
mod redundancy;
mod rights;
mod rollback;
mod scripts;
mod session;
mod topology;
mod txn;
mod watch;

pub use backend::RedisBackend;
pub use config::{Acks, RedisConfig, RedisTls};
