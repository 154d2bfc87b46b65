//! Registries: entries that live as long as their node.

use futures_util::stream;
use ha::registry::Entry;
use pyo3::prelude::*;

use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Registry(Home<ha::registry::Registry>);

#[pymethods]
impl Registry {
    #[new]
    fn new(node: &Node, name: &str) -> Result<Self> {
        Ok(Self(Home::new(node.get()?.registry(name)?)))
    }

    fn publish(&self, entries: Vec<(String, Vec<u8>)>) -> Result<Operation> {
        let registry = self.0.get()?.clone();
        Ok(Operation::of(async move { registry.publish_all(entries).await }))
    }

    fn withdraw(&self, key: String) -> Result<Operation> {
        let registry = self.0.get()?.clone();
        Ok(Operation::of(async move { registry.withdraw(&key).await }))
    }

    fn withdraw_all(&self, prefix: String) -> Result<Operation> {
        let registry = self.0.get()?.clone();
        Ok(Operation::of(async move { registry.withdraw_all(&prefix).await }))
    }

    fn entries(&self, prefix: String) -> Result<Operation> {
        let registry = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(rows(&registry.list(&prefix).await?)) }))
    }

    /// The entries of the view, and whether it is current.
    fn view(&self, prefix: String) -> Result<Operation> {
        let registry = self.0.get()?.clone();
        Ok(Operation::of(async move {
            let view = registry.view(&prefix).await?;
            Ok((rows(view.entries()), view.is_current()))
        }))
    }

    /// The published and the withdrawn entries of each change, and whether the view is current.
    fn watch(&self, prefix: &str) -> Result<Operation> {
        Ok(Operation::of_stream(stream::unfold(self.0.get()?.watch(prefix), |mut watch| async {
            let change = watch.next().await?;
            Some((Ok((rows(&change.published), rows(&change.withdrawn), change.is_current)), watch))
        })))
    }
}

/// The arguments of a `hatk.RegistryEntry`: its key, node and value.
type Row = (String, String, Vec<u8>);

fn rows(entries: &[Entry]) -> Vec<Row> {
    entries.iter().map(|it| (it.key().to_owned(), it.node().to_owned(), it.value().to_vec())).collect()
}
