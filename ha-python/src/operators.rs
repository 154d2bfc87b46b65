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
use crate::work_set::Filter;

const ITEM_STATES: &[ItemState] = &[
    ItemState::Ready,
    ItemState::Delayed,
    ItemState::Queued,
    ItemState::Claimed,
    ItemState::Done,
    ItemState::Dead,
    ItemState::Cancelled,
];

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

    /// What is known of one thing, or `None`.
    fn report(&self, kind: &str, name: String) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        let kind = variant("kind", kind, Kind::ALL)?;
        Ok(Operation::of(async move { Ok(Data::of(inspector.report(kind, &name).await?.found)) }))
    }

    fn items(&self, name: String, state: Option<&str>, after: Option<String>) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        let state = state.map(|state| variant("state", state, ITEM_STATES)).transpose()?;
        Ok(Operation::of(async move {
            Ok(Data::of(inspector.items(&name, state, after.as_deref(), 1_000).await?.found))
        }))
    }

    fn dead_letters(
        &self,
        name: String,
        filter: Filter,
        after: Option<String>,
        limit: usize,
    ) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        let filter = filter.build();
        Ok(Operation::of(async move {
            Ok(Data::of(inspector.dead_letters(&name, &filter, after.as_deref(), limit).await?.found))
        }))
    }

    fn problems(&self) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(Data::of(inspector.problems().await?.found.problems)) }))
    }

    fn backlog(&self, name: String) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(Data::of(inspector.backlog(&name).await?.found)) }))
    }

    /// In the text format of Prometheus.
    fn gauges(&self) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(inspector.gauges().await?.found.to_string()) }))
    }

    fn crashes(&self) -> Result<Operation> {
        let inspector = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(Data::of(inspector.crashes().await?.found)) }))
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
    fn new(node: &Node, timeout: Duration, without_failover: bool) -> Result<Self> {
        let steering = node.get()?.steer().timeout(timeout);
        Ok(Self(Home::new(if without_failover { steering.even_without_failover() } else { steering })))
    }

    fn hand_over(&self, election: String, to: Option<String>) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        Ok(Operation::of(async move { steering.hand_over(&election, to.as_deref()).await.map(Data::of) }))
    }

    fn let_go(&self, kind: &str, name: String, token: u64) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        let kind = variant("kind", kind, Kind::ALL)?;
        Ok(Operation::of(async move { steering.let_go(kind, &name, Token::from(token)).await.map(Data::of) }))
    }

    fn set_permits(&self, semaphore: String, permits: u32) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        Ok(Operation::of(async move { steering.set_permits(&semaphore, permits).await.map(Data::of) }))
    }

    fn end_dead_node(&self, node: String, session: String) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        Ok(Operation::of(async move { steering.end_dead_node(&node, &session).await.map(Data::of) }))
    }

    /// Gives one of the commands that take only a name.
    fn command(&self, command: &str, name: String) -> Result<Operation> {
        let steering = self.0.get()?.clone();
        let command = variant("command", command, Command::ALL)?;
        Ok(Operation::of(async move {
            let answer = match command {
                Command::Drain => steering.drain(&name).await,
                Command::Undrain => steering.undrain(&name).await,
                Command::Unpair => steering.unpair(&name).await,
                Command::Pause => steering.pause(&name).await,
                Command::Resume => steering.resume(&name).await,
                Command::ResetPermits => steering.reset_permits(&name).await,
                Command::PauseSemaphore => steering.pause_semaphore(&name).await,
                Command::ResumeSemaphore => steering.resume_semaphore(&name).await,
                Command::RunJob => steering.run_job(&name).await,
                Command::PauseJob => steering.pause_job(&name).await,
                Command::ResumeJob => steering.resume_job(&name).await,
                Command::DeleteJob => steering.delete_job(&name).await,
                Command::DeletePartitions => steering.delete_partitions(&name).await,
            };
            answer.map(Data::of)
        }))
    }
}

#[derive(Clone, Copy, Debug)]
enum Command {
    Drain,
    Undrain,
    Unpair,
    Pause,
    Resume,
    ResetPermits,
    PauseSemaphore,
    ResumeSemaphore,
    RunJob,
    PauseJob,
    ResumeJob,
    DeleteJob,
    DeletePartitions,
}

impl Command {
    const ALL: &[Self] = &[
        Self::Drain,
        Self::Undrain,
        Self::Unpair,
        Self::Pause,
        Self::Resume,
        Self::ResetPermits,
        Self::PauseSemaphore,
        Self::ResumeSemaphore,
        Self::RunJob,
        Self::PauseJob,
        Self::ResumeJob,
        Self::DeleteJob,
        Self::DeletePartitions,
    ];
}
