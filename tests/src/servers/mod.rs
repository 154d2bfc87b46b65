//! Real servers for tests. The test that needs a server starts it, breaks it and stops it.
//!
//! A test installs nothing and touches no service of the machine. Each server is a child process
//! with its own folder and address, so tests can run side by side. When a test ends, even by
//! `kill -9`, its servers are killed and their folders are removed. A failed test keeps its folder,
//! and prints the path.
//!
//! | item | what it offers |
//! |---|---|
//! | [`Program`] | finds the binary of a server, or explains how to get it |
//! | [`Process`], [`Host`] | a child process to kill or freeze; a server that restarts with its data |
//! | [`Folder`], [`Address`], [`Authority`] | a temporary folder, a loopback address, certificates |
//! | [`Proxy`] | a TCP proxy that cuts, resets, holds and delays connections |
//! | [`trial`](trial()), [`need`] | a test that shows as ignored if a server is missing |
//! | [`setup`] | the suite on servers, with faults on the route of each node |
//! | [`testbed`] | tests that kill and freeze servers and holders, and check the history |

#[doc(hidden)]
pub mod administrator;
#[doc(hidden)]
pub mod broken;
#[doc(hidden)]
pub mod consul;
#[doc(hidden)]
pub mod dropping;
#[doc(hidden)]
pub mod etcd;
mod gateway;
#[doc(hidden)]
pub mod holder;
#[doc(hidden)]
pub mod kubernetes;
mod launch;
#[doc(hidden)]
pub mod mysql;
#[doc(hidden)]
pub mod postgres;
mod proxy;
#[doc(hidden)]
pub mod redis;
#[doc(hidden)]
pub mod rotation;
pub mod setup;
pub mod testbed;
mod trial;
#[doc(hidden)]
pub mod zookeeper;

#[doc(hidden)]
pub use gateway::{Call, Fate, Gate, Gateway};
#[doc(hidden)]
pub use holder::recorder::{Recorder, recorded};
#[doc(hidden)]
pub use holder::scene::Scene;
pub use launch::address::Address;
pub use launch::authority::{Authority, Certificate, ListKind};
pub use launch::folder::Folder;
pub use launch::host::Host;
pub use launch::process::Process;
pub use launch::program::Program;
pub use proxy::{Direction, Proxy};
#[doc(hidden)]
pub use trial::run_trials_always_with;
#[doc(hidden)]
pub use trial::within as run_within;
pub use trial::{Test, need, run_trials, trial, trials};
