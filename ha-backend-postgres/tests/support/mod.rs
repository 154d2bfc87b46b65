//! What the runs of the suite share.

pub(crate) mod deployment;
mod gateway;
mod server;
