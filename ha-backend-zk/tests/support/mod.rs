//! What the shared harness needs to know of ZooKeeper.

pub(crate) mod deployment;
pub(crate) mod url;
pub(crate) mod wire;
