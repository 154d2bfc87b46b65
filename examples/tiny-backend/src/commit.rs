//! The steps of a commit. The backend kit calls them in the right order.

use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{Attempt, CommitProtocol, OpSlot, lock};
use ha_core::spi::{Committed, Conflict, Lineage, Outcome, Revision, Stamp, Txn};

use crate::client::{TinySession, unexpected};
use crate::txn;
use crate::wire::{Command, Expect, Reply, Step, Write};

const COMMIT: &str = "commit";

pub(crate) struct Plan {
    txn: Txn,
    steps: Vec<Step>,
    slot: OpSlot,
    operation: u64,
}

impl AsRef<Txn> for Plan {
    fn as_ref(&self) -> &Txn {
        &self.txn
    }
}

impl CommitProtocol for TinySession {
    type Plan = Plan;

    fn lineage(&self) -> Lineage {
        self.history()
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<Plan, Error> {
        lock(&self.backend.rollback).admit_grants(&txn, self.context.now())?;
        let steps = txn::steps(&self.namespace, &txn)?;
        Ok(Plan { txn, steps, slot: self.slots.take().await, operation: self.context.next_operation() })
    }

    async fn send(self: &Arc<Self>, plan: &mut Plan, epoch: u64) -> Result<Attempt, Error> {
        let (slot, operation, steps) = (plan.slot.number(), plan.operation, plan.steps.clone());
        let answer = match self.call(COMMIT, Command::Commit { epoch, slot, operation, steps }).await {
            Ok(answer) => answer,
            Err(error) if error.is_transient() => return Ok(Attempt::Unknown(error)),
            Err(error) => return Err(error),
        };
        Ok(match answer.reply {
            Reply::Done => Attempt::Applied(Revision::new(answer.revision)),
            Reply::Conflict(steps) => {
                let keys = txn::keys(&plan.txn, &steps);
                Attempt::Decided(Outcome::Conflict(Conflict::new(keys, self.history())))
            }
            Reply::Epoch(current) => {
                self.context.learn_epoch(epoch, current);
                Attempt::Again
            }
            _ => Attempt::Unknown(unexpected(COMMIT)),
        })
    }

    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        match self.call(COMMIT, Command::Fence { epoch }).await?.reply {
            Reply::Epoch(current) => Ok(current),
            _ => Err(unexpected(COMMIT)),
        }
    }

    async fn find(self: &Arc<Self>, plan: &Plan, _epoch: u64) -> Result<Option<Revision>, Error> {
        let find = Command::Find { slot: plan.slot.number(), operation: plan.operation };
        match self.call(COMMIT, find).await?.reply {
            Reply::Found(revision) => Ok(revision.map(Revision::new)),
            _ => Err(unexpected(COMMIT)),
        }
    }

    async fn read_back(self: &Arc<Self>, plan: &Plan, revision: Revision) -> Result<Committed, Error> {
        let mut reads = Vec::new();
        for read in plan.txn.reads() {
            reads.push(self.read(&read.collection, &read.page, revision).await?);
        }
        let stamps = plan.txn.operations().iter().map(|operation| txn::stamp_after(operation, revision));
        Ok(Committed::new(revision, stamps.collect(), reads, self.history()))
    }

    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        let expect = Expect::Created(created.created().as_u64());
        let delete = txn::step(&self.namespace, created.key(), expect, Some(Write::Delete));
        self.call(COMMIT, Command::Apply(delete)).await.map(drop)
    }
}
