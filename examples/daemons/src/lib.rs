//! The code to copy for a service of your own.
//!
//! [`service`] is the skeleton that every daemon needs: settings, a session, probes and a clean
//! stop. [`daemons`] has eleven daemons on that skeleton, and each shows one way to share work among
//! nodes. Their `main` functions, one line each, are in `examples/src/bin`.

pub mod daemons;
pub mod service;
