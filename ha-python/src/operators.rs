//! What operators do: `inspect` and `steer`.

use std::time::Duration;

use ha::Token;
use ha::inspect::{Inspector, ItemState, Kind};
use ha::steer::Steering;
use pyo3::prelude::*;

use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::{Data, Result, variant};

const ITEM_STATES: &[ItemState] =
    &[ItemState::Ready, ItemState::Delayed, ItemState::Claimed, ItemState::Done, ItemState::Dead];

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Inspect(Home<Inspector>);

#[pymethods]
impl Inspect {
    #[new]
    fn new(node: &Node) -> Result<Self> {
        Ok(Self(Home::new(node.get()?.inspect())))
    }

    fn names(&self, kind: &str) -> Result<Operation> {
        let mut pages = self.0.get()?.names(variant("kind", kind, Kind::ALL)?);
        Ok(Operation::of(async move {
            let mut names = Vec::new();
            while let Some(page) = pages.next().await? {
                names.extend(page.found);
            }
            Ok(names)
        }))
    }

    /// What is known of one thing, or `None`. Of a collection it is the first page.
    fn report(&self, kind: &str, name: String) -> Result<Operation> {
        let (inspector, kind) = (self.0.get()?.clone(), variant("kind", kind, Kind::ALL)?);
        Ok(Operation::of(async move {
            Ok(match kind {
                Kind::Election => Data::of(inspector.election(&name).await?.found),
                Kind::Lock => Data::of(inspector.lock(&name).await?.found),
                Kind::Group => Data::of(inspector.group(&name).await?.found),
                Kind::Partitions => Data::of(inspector.partitions(&name).await?.found),
                Kind::WorkSet => Data::of(inspector.work_set(&name).await?.found),
                Kind::Slots => Data::of(inspector.slots(&name).await?.found),
                Kind::Job => Data::of(inspector.job(&name).await?.found),
                Kind::Node => Data::of(inspector.node(&name).await?.found),
                _ => Data::of(inspector.collection(&name, None, 1_000).await?.found),
            })
        }))
    }

    fn items(&self, name: String, state: Option<&str>, after: Option<String>) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        let state = state.map(|state| variant("state", state, ITEM_STATES)).transpose()?;
        Ok(Operation::of(async move {
            Ok(Data::of(inspector.items(&name, state, after.as_deref(), 1_000).await?.found))
        }))
    }

    fn commands(&self) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(Data::of(inspector.commands().await?.found)) }))
    }
}

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Steer(Home<Steering>);

#[pymethods]
impl Steer {
    #[new]
    fn new(node: &Node, timeout: Duration) -> Result<Self> {
        Ok(Self(Home::new(node.get()?.steer().timeout(timeout))))
    }

    fn hand_over(&self, election: String, to: Option<String>) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        Ok(Operation::of(async move { steering.hand_over(&election, to.as_deref()).await.map(Data::of) }))
    }

    fn let_go(&self, kind: &str, name: String, token: u64) -> Result<Operation> {
        let (steering, kind) = (self.0.get()?.clone(), variant("kind", kind, Kind::ALL)?);
        Ok(Operation::of(async move { steering.let_go(kind, &name, Token::from(token)).await.map(Data::of) }))
    }

    fn set_drained(&self, node: String, is_drained: bool) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        Ok(Operation::of(async move {
            let answer = if is_drained { steering.drain(&node).await } else { steering.undrain(&node).await };
            answer.map(Data::of)
        }))
    }

    fn set_paused(&self, work_set: String, is_paused: bool) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        Ok(Operation::of(async move {
            let answer =
                if is_paused { steering.pause(&work_set).await } else { steering.resume(&work_set).await };
            answer.map(Data::of)
        }))
    }
}
