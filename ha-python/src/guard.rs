//! Everything that a process can hold, as one class.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha::election::Leadership;
use ha::events::Standing;
use ha::job::Run;
use ha::lock::{LockAllGuard, MutexGuard, ReadGuard, SemaphoreGuard, WriteGuard};
use ha::partition::OwnedPartition;
use ha::runtime::Runtime;
use ha::slots::Slot;
use ha::supervisor::{RETURNED, Rule};
use ha::work_set::Claim;
use ha::{Coordinator, Error, ErrorKind, Fence, Grant, LossReason};
use pyo3::prelude::*;
use serde_json::Value;
use tokio::sync::watch;

use crate::home::{Home, lock};
use crate::lender::{Lender, Loan};
use crate::log::warn_of_drop;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::{Data, Result, word};
use crate::work_set::{Failure, Json, NewItem, json};

/// A grant, with what releases it. Dropping the guard releases it in the background.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Guard {
    grant: Grant,
    fence: Fence,
    /// What its kind has to tell, such as the number of a slot.
    facts: Value,
    /// `None` once it was let go.
    held: Home<Mutex<Option<Held>>>,
    interrupter: Home<Interrupter>,
}

pub(crate) enum Held {
    Mutex(MutexGuard),
    Mutexes(LockAllGuard),
    Read(ReadGuard),
    Write(WriteGuard),
    Permits(SemaphoreGuard),
    Slot(Slot),
    Leadership(Leadership),
    Partition(OwnedPartition),
    Run(Box<Run>),
    Claim(Lender<Claim<Json>>),
    /// Something else releases it: the runner of a work-set, or the guard of a term.
    Borrowed,
}

impl Guard {
    pub(crate) fn new(grant: Grant, held: Held) -> Self {
        let others = match &held {
            Held::Mutexes(all) => all.grants().skip(1).map(Grant::to_fence).collect(),
            _ => Vec::new(),
        };
        let fence = others.into_iter().fold(grant.to_fence(), Fence::and);
        let interrupter = Home::new(Interrupter(watch::Sender::new(None)));
        Self { grant, fence, facts: Value::Null, held: Home::new(Mutex::new(Some(held))), interrupter }
    }

    pub(crate) fn with(mut self, facts: Value) -> Self {
        self.facts = facts;
        self
    }

    /// Interrupts the work for the cause that `due` returns, unless the grant ends first.
    pub(crate) fn interrupted_by(
        self,
        runtime: &dyn Runtime,
        due: impl Future<Output = Interruption> + Send + 'static,
    ) -> Self {
        let Ok(interrupter) = self.interrupter() else { return self };
        let grant = self.grant.clone();
        let watch = async move {
            tokio::select! {
                biased;
                _ = grant.lost() => {}
                cause = due => interrupter.interrupt(cause),
            }
        };
        runtime.spawn("time limit of work in Python", Box::pin(watch));
        self
    }

    fn interrupter(&self) -> Result<Interrupter> {
        self.interrupter.get().cloned()
    }

    fn interruption(&self) -> Option<Interruption> {
        *self.interrupter.get().ok()?.0.borrow()
    }

    /// Waits for a loss or an interruption.
    fn ended(&self) -> Result<impl Future<Output = ()> + use<>> {
        let grant = self.grant.clone();
        let interrupter = self.interrupter()?;
        Ok(async move {
            let mut cause = interrupter.0.subscribe();
            tokio::select! {
                biased;
                _ = grant.lost() => {}
                _ = cause.wait_for(Option::is_some) => {}
            }
        })
    }

    fn take(&self) -> Result<Option<Held>> {
        Ok(lock(self.held.get()?).take())
    }

    pub(crate) fn claim(&self) -> Result<Loan<Claim<Json>>> {
        let claim = match &*lock(self.held.get()?) {
            Some(Held::Claim(claim)) => claim.lend(),
            _ => None,
        };
        claim.ok_or_else(|| self.already_ended().into())
    }

    fn already_ended(&self) -> Error {
        Error::new(ErrorKind::InvalidInput, "use the grant of")
            .on(format_args!("{:?}", self.grant.name()))
            .because("it was released or settled before")
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        let is_owned = self.held.get().is_ok_and(|held| !matches!(*lock(held), None | Some(Held::Borrowed)));
        if is_owned && self.grant.is_valid() {
            warn_of_drop("grant", self.grant.name());
        }
    }
}

#[pymethods]
impl Guard {
    fn name(&self) -> &str {
        self.grant.name()
    }

    fn token(&self) -> u64 {
        self.grant.token().as_u64()
    }

    fn fence(&self) -> String {
        self.fence.to_string()
    }

    fn facts(&self) -> Data {
        Data(self.facts.clone())
    }

    fn remaining(&self) -> Duration {
        self.grant.remaining()
    }

    /// Why it was lost, as a word and as a phrase. `None` while it is valid.
    fn loss(&self) -> Option<(String, String)> {
        if self.grant.is_valid() {
            let cause = self.interruption()?;
            return Some((word(cause), cause.phrase().to_owned()));
        }
        let reason = match self.grant.standing() {
            Standing::Lost(reason) => reason,
            _ => LossReason::Expired,
        };
        Some((word(reason), reason.to_string()))
    }

    fn lost(&self) -> Result<Operation> {
        let ended = self.ended()?;
        Ok(Operation::of(async move {
            ended.await;
            Ok(true)
        }))
    }

    fn lost_or_stopping(&self, node: &Node) -> Result<Operation> {
        let ended = self.ended()?;
        let stopping = node.get()?.shutting_down();
        Ok(Operation::of(async move {
            tokio::select! {
                () = ended => Ok(true),
                () = stopping => Ok(true),
            }
        }))
    }

    /// Tells the work to stop, as a loss does. Other processes still have to wait for the release.
    fn interrupt(&self) -> Result<()> {
        self.interrupter()?.interrupt(Interruption::Stopped);
        Ok(())
    }

    /// Waits until a partition is revoked or lost. Anything else is never revoked.
    fn revoked(&self) -> Result<Operation> {
        let partition = match &*lock(self.held.get()?) {
            Some(Held::Partition(owned)) => Some(owned.partition()),
            _ => None,
        };
        let ended = self.ended()?;
        Ok(Operation::of(async move {
            match partition {
                Some(partition) => tokio::select! {
                    biased;
                    () = ended => {}
                    () = partition.revoked() => {}
                },
                None => ended.await,
            }
            Ok(true)
        }))
    }

    fn is_revoked(&self) -> Result<bool> {
        Ok(matches!(&*lock(self.held.get()?), Some(Held::Partition(owned)) if owned.partition().is_revoked()))
    }

    fn is_removed(&self) -> Result<bool> {
        Ok(matches!(&*lock(self.held.get()?), Some(Held::Partition(owned)) if owned.partition().is_removed()))
    }

    /// Reports that the work of a partition has failed. After a fatal failure the process leaves.
    fn report_failure(&self, reason: &str, is_fatal: bool) -> Result<()> {
        match &*lock(self.held.get()?) {
            Some(Held::Partition(owned)) if is_fatal => owned.report_fatal_failure(reason),
            Some(Held::Partition(owned)) => owned.report_failure(reason),
            _ => {}
        }
        Ok(())
    }

    /// The pause before the work of a partition restarts; `None` if the partition was released.
    fn next_pause(&self, first: Option<Duration>) -> Result<Option<Duration>> {
        let Some(Held::Partition(owned)) = &*lock(self.held.get()?) else { return Ok(None) };
        Ok(Some(owned.next_pause(first.map_or(Rule::LASTING, Rule::restarting_after))))
    }

    /// Lets go. It does nothing the second time, and in a fork.
    fn release(&self) -> Operation {
        let held = self.take().ok().flatten();
        Operation::of(async move {
            match held {
                Some(Held::Mutex(guard)) => guard.release().await,
                Some(Held::Mutexes(guard)) => guard.release().await,
                Some(Held::Read(guard)) => guard.release().await,
                Some(Held::Write(guard)) => guard.release().await,
                Some(Held::Permits(guard)) => guard.release().await,
                Some(Held::Slot(slot)) => slot.release().await,
                Some(Held::Leadership(leadership)) => leadership.resign().await,
                Some(Held::Claim(claim)) => match claim.take().await {
                    Some(claim) if claim.is_valid() => claim.release().await.map(drop),
                    _ => Ok(()),
                },
                Some(Held::Partition(_) | Held::Run(_) | Held::Borrowed) | None => Ok(()),
            }
        })
    }

    /// Ends the grant of a partition, and asks for a new one with a larger token.
    fn restart(&self) -> Result<()> {
        let Some(Held::Partition(owned)) = self.take()? else { return Err(self.already_ended().into()) };
        owned.restart();
        Ok(())
    }

    fn downgrade(&self) -> Result<Operation> {
        let Some(Held::Write(guard)) = self.take()? else { return Err(self.already_ended().into()) };
        Ok(Operation::of(async move {
            let guard = guard.downgrade().await?;
            Ok(Self::new(guard.grant(), Held::Read(guard)))
        }))
    }

    /// Ends a term whose work has failed or returned. It does nothing the second time, and in a fork.
    fn end_term(&self, failure: Option<String>) -> Operation {
        let held = self.take().ok().flatten();
        Operation::of(async move {
            let Some(Held::Leadership(leadership)) = held else { return Ok(()) };
            match failure {
                Some(reason) => leadership.fail(&reason).await,
                None => leadership.resign_because(RETURNED).await,
            }
        })
    }

    /// Records the end of the run of a job. After its deadline that is a timeout.
    fn finish(&self, failure: Option<String>) -> Result<Operation> {
        let Some(Held::Run(run)) = self.take()? else { return Err(self.already_ended().into()) };
        let interruption = self.interruption();
        Ok(Operation::of(async move {
            match (interruption, failure) {
                (Some(Interruption::Overdue(limit)), _) => run.time_out(limit).await,
                (_, Some(reason)) => run.fail(reason).await,
                (_, None) => run.finish().await,
            }
        }))
    }

    /// Completes a claim, and answers whether that was applied. After an error it is still held.
    fn complete(&self, result: String, next: Vec<NewItem>) -> Result<Operation> {
        let claim = self.claim()?;
        let result = json(result)?;
        let next = NewItem::parse_all(next)?;
        Ok(Operation::of(async move { Ok(claim.complete_and_add(&result, next).await?.is_applied()) }))
    }

    fn extend(&self, span: Duration) -> Result<Operation> {
        let claim = self.claim()?;
        Ok(Operation::of(async move { Ok(claim.extend(span).await?.is_applied()) }))
    }

    /// Fails a claim, and answers whether that was applied.
    fn fail(&self, failure: Failure) -> Result<Operation> {
        let Some(Held::Claim(claim)) = self.take()? else { return Err(self.already_ended().into()) };
        Ok(Operation::of(async move {
            let Some(claim) = claim.take().await else { return Ok(false) };
            let settled = match failure.retry_after {
                Some(delay) => claim.retry_after(delay, failure.reason).await,
                None if failure.is_permanent => claim.bury(failure.reason).await,
                None => claim.fail(failure.reason).await,
            };
            Ok(settled?.is_applied())
        }))
    }
}

/// The runtime for [`Guard::interrupted_by`]. Its timers fire even if the I/O thread is stuck.
pub(crate) fn watchdog_of(node: &Coordinator) -> Arc<dyn Runtime> {
    let runtime = node.runtime();
    runtime.watchdog().cloned().unwrap_or(runtime)
}

/// Why work has to stop although the toolkit still holds its grant. In Rust its future is dropped
/// then, but a thread of Python can only be told.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Interruption {
    /// The `run` that has started it was cancelled, or has failed.
    Stopped,
    /// Its partition was revoked, and the wind-down time is over.
    Revoked,
    /// The run of a job has taken longer than this.
    Overdue(Duration),
}

impl Interruption {
    fn phrase(self) -> &'static str {
        match self {
            Self::Stopped => "the call that runs its work is ending",
            Self::Revoked => "it was revoked, and its wind-down time is over",
            Self::Overdue(_) => "its deadline has passed",
        }
    }
}

#[derive(Clone)]
struct Interrupter(watch::Sender<Option<Interruption>>);

impl Interrupter {
    /// The first cause stays.
    fn interrupt(&self, cause: Interruption) {
        self.0.send_modify(|first| *first = first.or(Some(cause)));
    }
}
