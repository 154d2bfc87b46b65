//! The code to copy for a service of your own.
//!
//! [`service`] is the skeleton that every daemon needs: settings, a session, probes and a clean
//! stop. [`daemons`] has eleven daemons on that skeleton, and each shows one way to share work among
//! nodes. `bin/` has their `main` functions, one line each. Nothing here depends on the rest of
//! this crate.

pub mod daemons;
pub mod service;
