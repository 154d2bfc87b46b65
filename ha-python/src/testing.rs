//! The faults of `hatk.testing.Cluster`, which is one namespace of the store `memory:`.

use ha::memory::{Faults, MemoryBackend};
use pyo3::prelude::*;

use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyfunction]
pub(crate) fn crash(node: &Node) -> Result<Operation> {
    let coordinator = node.get()?.clone();
    Ok(Operation::of(async move {
        coordinator.crash_for_test().await;
        Ok(())
    }))
}

#[pyfunction]
pub(crate) fn set_cut(namespace: &str, node: &str, is_cut: bool) -> Result<()> {
    faults()?.set_cut_in(namespace, node, is_cut);
    Ok(())
}

#[pyfunction]
pub(crate) fn expire(namespace: &str, node: &str) -> Result<()> {
    let faults = faults()?;
    faults.sessions(namespace, node).iter().for_each(|session| faults.expire_session(session));
    Ok(())
}

fn faults() -> Result<Faults> {
    Ok(MemoryBackend::named("default")?.faults())
}
