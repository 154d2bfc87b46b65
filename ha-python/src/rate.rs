//! Rate limits.

use pyo3::prelude::*;

use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct RateLimit(Home<ha::rate::RateLimit>);

#[pymethods]
impl RateLimit {
    #[new]
    fn new(node: &Node, name: &str, rate: &str) -> Result<Self> {
        Ok(Self(Home::new(node.get()?.rate_limit(name, rate.parse()?)?)))
    }

    fn acquire(&self, uses: u32) -> Result<Operation> {
        let limit = self.0.get()?.clone();
        Ok(Operation::of(async move { limit.acquire_many(uses).await }))
    }

    fn try_acquire(&self) -> Result<Operation> {
        let limit = self.0.get()?.clone();
        Ok(Operation::of(async move { limit.try_acquire().await }))
    }

    fn reset(&self) -> Result<Operation> {
        let limit = self.0.get()?.clone();
        Ok(Operation::of(async move { limit.reset().await }))
    }

    fn shortage(&self) -> Result<Option<String>> {
        Ok(self.0.get()?.shortage().map(|shortage| shortage.to_string()))
    }
}
