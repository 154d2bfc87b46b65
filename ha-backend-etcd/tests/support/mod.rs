//! What the shared harness needs to know of etcd.

pub(crate) mod bare;
pub(crate) mod deployment;
pub(crate) mod url;
pub(crate) mod wire;
