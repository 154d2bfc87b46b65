//! The steps of a move on its target.

use super::checks::Obstacles;
use super::ledger::{Arrival, Copying, Decision, Namespace, Purpose};
use super::link::Link;
use super::run::{Claim, Run};
use super::scan::Scan;
use super::sessions::{self, Side};
use super::{Summary, write};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::partition;
use crate::session::format::Closure;
use crate::spi::Txn;
use crate::token::Token;
use crate::visible::first_few;

pub(super) const MOVE_TO: &str = "move to";

pub(super) struct Target<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) link: &'a Link,
    pub(super) namespace: Namespace,
    pub(super) copying: Copying,
}

/// What a target knows of one move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Unknown,
    Pending,
    Done(Arrival),
    CalledOff,
}

/// A move or an import, as its target records it.
pub(super) struct Incoming {
    pub(super) id: String,
    /// Describes the source.
    pub(super) from: String,
    /// Identifies the source or the file.
    pub(super) origin: String,
    /// The bound of its tokens, if that is known already.
    pub(super) last_token: u64,
}

impl<'a> Target<'a> {
    pub(super) async fn read(run: &'a Run<'a>, link: &'a Link) -> Result<Self, Error> {
        Ok(Self { run, link, namespace: Namespace::read(link).await?, copying: Copying::read(link).await? })
    }

    pub(super) async fn status(&self, id: &str) -> Result<Status, Error> {
        Ok(match Decision::read(self.link, id).await? {
            Some(Decision::Done(arrival)) => Status::Done(arrival),
            Some(Decision::CalledOff) => Status::CalledOff,
            None if self.arriving() == Some(id) => Status::Pending,
            None => Status::Unknown,
        })
    }

    /// The move that has closed the target.
    pub(super) fn arriving(&self) -> Option<&str> {
        match &self.namespace.closed {
            Some(Closure::Arriving { id, .. }) => Some(id),
            _ => None,
        }
    }

    /// The same, if it comes from `source`.
    pub(super) fn arriving_from(&self, source: &str) -> Option<&str> {
        match &self.namespace.closed {
            Some(Closure::Arriving { id, origin, .. }) if origin == source => Some(id),
            _ => None,
        }
    }

    // Checks --------------------------------------------------------------------------------------

    /// Fails if another command has ended the claim of an earlier attempt of this one. Returns that claim
    /// if the store has lost it, and is open.
    pub(super) async fn lost_claim(&self) -> Result<Option<Claim>, Error> {
        let Some(claim) = self.run.claim() else { return Ok(None) };
        let reason = match self.status(&claim.id).await? {
            Status::CalledOff => "another command has called the move off",
            Status::Pending if claim.is_confirmed && self.copying.runner != self.run.id => {
                "another command has taken the move over"
            }
            Status::Unknown if claim.is_confirmed && planted(Bug::EmptiedTargetStaysOpen) => {
                "it has lost the record of the move; run `hactl move --reopen` on the source"
            }
            Status::Unknown if claim.is_confirmed && self.namespace.closed.is_none() => {
                return Ok(Some(claim));
            }
            _ => return Ok(None),
        };
        Err(self.link.refusal(ErrorKind::InUse, "continue the move to").because(reason))
    }

    /// Checks that a new move may write the target. One of the `ancestors` may have retired it.
    pub(super) async fn check_unused(
        &self,
        ancestors: &[String],
        obstacles: &mut Obstacles,
    ) -> Result<(), Error> {
        obstacles.note(self.check_closure(ancestors).await)?;
        if self.namespace.closed.is_none() {
            obstacles.note(self.check_empty().await)?;
            obstacles.note(self.check_no_nodes().await)?;
        }
        obstacles.note(self.link.check_rights().await)
    }

    /// Fails if the target has a part in another move, unless that is one of the `ancestors`.
    pub(super) async fn check_closure(&self, ancestors: &[String]) -> Result<(), Error> {
        let reason = match &self.namespace.closed {
            Some(Closure::Retired(retirement)) if !ancestors.contains(&retirement.id) => {
                "it has the data of another move, which has retired it".to_owned()
            }
            Some(Closure::Arriving { id, from, .. }) if self.status(id).await? == Status::Pending => {
                format!("a move from {from} has begun there; call the move off")
            }
            Some(Closure::Arriving { from, .. }) => format!(
                "it has a complete copy from {from}; run that move again, or if its source has lost its \
                 retirement, stop the nodes of the source, and run `hactl move --reopen` on the target"
            ),
            _ => return Ok(()),
        };
        Err(self.link.refusal(ErrorKind::InUse, MOVE_TO).because(reason))
    }

    async fn check_no_nodes(&self) -> Result<(), Error> {
        if !sessions::nodes(self.link).await?.is_empty() {
            // A store may list dead nodes until another session has run for a ttl.
            self.link.catch_up().await?;
        }
        let nodes = sessions::nodes(self.link).await?;
        if nodes.is_empty() {
            return Ok(());
        }
        Err(self.link.refusal(ErrorKind::InUse, MOVE_TO).because(format_args!(
            "it has the nodes {}, which can grant beside those of the source; stop them first",
            first_few(&nodes)
        )))
    }

    async fn check_empty(&self) -> Result<(), Error> {
        let Some(example) = self.some_data().await? else { return Ok(()) };
        Err(self.link.refusal(ErrorKind::InUse, MOVE_TO).because(format_args!(
            "its namespace {:?} has data, such as {example:?}; choose an unused store, prefix or schema, or \
             delete that data with the tools of the store",
            self.run.mover.namespace.as_str(),
        )))
    }

    /// The key of an entry that outlives its session.
    async fn some_data(&self) -> Result<Option<String>, Error> {
        Ok(Scan::new(self.link).next().await?.map(|entries| entries[0].key().to_string()))
    }

    /// Whether the target still has the data from before its closure, which a call-off must not delete.
    pub(super) async fn has_own_data(&self) -> Result<bool, Error> {
        Ok(match self.copying.purpose {
            _ if !self.copying.may_be_used => false,
            Purpose::Fill => self.some_data().await?.is_some(),
            Purpose::Refill => false,
            Purpose::Replace => true,
        })
    }

    /// The bound of the tokens that the store has issued so far.
    pub(super) async fn last_token(&self) -> Result<u64, Error> {
        let mut largest = self.link.revision();
        for set in self.link.segments(&[partition::KIND]).await? {
            for plan in self.link.all(&partition::PLAN.of(&set)).await? {
                largest = largest.max(partition::moving::plan(&plan).1);
            }
        }
        Ok(largest.saturating_add(self.namespace.token_base))
    }

    // Steps ---------------------------------------------------------------------------------------

    /// Closes the target for a move of about `total` entries, or takes that over from an earlier command.
    /// Afterwards no process uses the target.
    pub(super) async fn claim(
        &mut self,
        incoming: Incoming,
        purpose: Purpose,
        total: u64,
    ) -> Result<(), Error> {
        let Incoming { id, from, origin, last_token } = incoming;
        self.run.begin_claim(&id);
        if self.arriving() != Some(&id) {
            let runner = self.run.id.clone();
            let may_be_used = self.namespace.closed.is_none();
            self.copying = Copying { runner, purpose, last_token, may_be_used, total, ..Copying::default() };
            let admits_guests = purpose == Purpose::Replace && may_be_used && self.link.has_hooks();
            let arriving = Closure::Arriving { id: id.clone(), from, origin, admits_guests };
            let txn = Decision::require_none(self.copying.write(Txn::new()), &id)?;
            self.copying.on_committed(&self.namespace.set_in(txn, self.link, Some(arriving)).await?);
        } else if self.copying.runner != self.run.id {
            self.copying.runner.clone_from(&self.run.id);
            self.copying.store(self.link).await?;
        }
        self.run.confirm_claim();
        self.link.confirm().await?;
        if !self.copying.may_be_used {
            return self.namespace.refuse_producers(self.link).await;
        }
        match self.copying.purpose {
            Purpose::Fill => self.check_still_unused(&id).await?,
            Purpose::Refill => self.evict_nodes().await?,
            Purpose::Replace => {
                let claim = Some((&self.copying, self.link));
                sessions::wait_out_with_guests(self.run, self.link, &mut self.namespace, claim).await?;
                self.namespace.refuse_producers(self.link).await?;
                self.link.flush().await?;
                self.copying.last_token = self.copying.last_token.max(self.last_token().await?);
            }
        }
        self.copying.may_be_used = false;
        self.copying.store(self.link).await
    }

    /// Waits for the sessions and the producers. The entries then show all that they have stored.
    async fn wait_for_users(&self, side: Side) -> Result<(), Error> {
        sessions::wait_out(self.run, side, self.link, &self.namespace, Some((&self.copying, self.link)))
            .await?;
        self.namespace.refuse_producers(self.link).await?;
        self.link.flush().await
    }

    /// Gives the target back to a process that has begun to use it between the checks and the claim.
    async fn check_still_unused(&mut self, id: &str) -> Result<(), Error> {
        self.wait_for_users(Side::Unused).await?;
        match self.check_empty().await {
            Err(error) if error.kind() == ErrorKind::InUse => self.give_back(id).await.and(Err(error)),
            checked => checked,
        }
    }

    /// Calls off the move `id`, and opens the target with its own data.
    pub(super) async fn give_back(&mut self, id: &str) -> Result<(), Error> {
        // This fails if the data is the copy of a command that has taken the move over. That command
        // cannot begin its copy afterwards.
        self.copying.runner.clone_from(&self.run.id);
        self.copying.store(self.link).await?;
        self.namespace.admit_producers(self.link).await?;
        let progress = self.copying.stamp.clone().ok_or_else(|| self.link.changed())?;
        let txn = Decision::CalledOff.make(id)?.unchanged(progress.clone()).delete(progress);
        self.namespace.set_in(txn, self.link, None).await.map(drop)
    }

    /// Ends the sessions that have found the target open after it had lost its closure.
    async fn evict_nodes(&self) -> Result<(), Error> {
        sessions::evict(self.link).await?;
        self.wait_for_users(Side::Evicted).await?;
        let Some(example) = self.some_data().await? else { return Ok(()) };
        Err(self.link.refusal(ErrorKind::InUse, "continue the move to").because(format_args!(
            "it was open for a while, and processes have stored data such as {example:?}, so both stores may \
             have granted; it is closed again; call the move off, which deletes that data"
        )))
    }

    /// Refuses all processes at a target that has no record of its move, and ends those that it has.
    pub(super) async fn close_for_good(&mut self, from: String, origin: String) -> Result<(), Error> {
        self.namespace.set(self.link, Some(Closure::CalledOff { from, origin })).await?;
        sessions::evict(self.link).await?;
        self.namespace.refuse_producers(self.link).await
    }

    /// Gives up a bad copy, so that the next attempt begins a new one. Returns the error of this attempt.
    pub(super) async fn discard_copy(&mut self) -> Error {
        self.copying.copy_of = None;
        self.copying.store(self.link).await.err().unwrap_or_else(|| self.run.bad_copy(self.link))
    }

    /// No token of the target will be smaller, if those of the source end at `last_token`.
    pub(super) fn first_token(&self, last_token: u64) -> u64 {
        last_token.max(self.copying.revision().saturating_add(self.namespace.token_base))
    }

    /// Completes the move `id`, whose copy is verified. It comes after the moves `ancestors`.
    pub(super) async fn decide(
        &mut self,
        id: &str,
        copied: &Summary,
        last_token: u64,
        ancestors: Vec<String>,
    ) -> Result<Summary, Error> {
        let Some(Closure::Arriving { origin, .. }) = self.namespace.closed.clone() else {
            return Err(self.link.changed());
        };
        let Summary { entries, items, bytes, .. } = *copied;
        let moves = [ancestors, vec![id.to_owned()]].concat();
        let last_token = last_token.max(self.copying.last_token);
        let arrival = Arrival { origin, moves, entries, items, bytes, last_token };
        self.namespace.continue_above(last_token, self.copying.revision());
        self.run.begin_decision();
        self.conclude(id, &Decision::Done(arrival.clone()), self.namespace.closed.clone()).await?;
        self.open(id, &arrival).await
    }

    /// Lets the nodes in, unless the command that has completed the move `id` has done so.
    pub(super) async fn open(&mut self, id: &str, arrival: &Arrival) -> Result<Summary, Error> {
        // The decision may be newer than the record that this attempt has read.
        self.namespace = Namespace::read(self.link).await?;
        let is_closed = self.arriving() == Some(id);
        if is_closed {
            self.run.begin_changes();
            self.link.confirm().await?;
            self.namespace.open(self.link).await?;
        }
        Ok(Summary { was_done: !is_closed && self.run.claim().is_none(), ..Summary::of(arrival) })
    }

    /// Calls off the move that has closed the target. The target stays closed, unless it has its own data.
    pub(super) async fn call_off(&mut self) -> Result<(), Error> {
        let Some(Closure::Arriving { id, from, origin, .. }) = self.namespace.closed.clone() else {
            return Ok(());
        };
        if let Status::Done(_) = self.status(&id).await? {
            return Err(self.is_complete());
        }
        if self.has_own_data().await? {
            return self.give_back(&id).await;
        }
        if self.copying.purpose == Purpose::Replace && !self.run.mover.discards {
            return Err(self.link.refusal(ErrorKind::InUse, "call off the import into").because(
                "it has begun to delete the former data, so the namespace would be empty; run the import again, \
                 or accept that (in hactl: move --reopen --discard-data)",
            ));
        }
        let closed =
            if planted(Bug::CalledOffTargetOpens) { None } else { Some(Closure::CalledOff { from, origin }) };
        self.conclude(&id, &Decision::CalledOff, closed).await
    }

    /// Deletes the partial copy of a move that was called off.
    pub(super) async fn clear_if_called_off(&self) -> Result<(), Error> {
        match (&self.namespace.closed, &self.namespace.stamp) {
            (Some(Closure::CalledOff { .. }), Some(record)) => write::clear(self, record).await,
            _ => Ok(()),
        }
    }

    /// The one commit that decides the move `id`.
    async fn conclude(
        &mut self,
        id: &str,
        decision: &Decision,
        closed: Option<Closure>,
    ) -> Result<(), Error> {
        let mut txn = decision.make(id)?;
        if let Some(progress) = self.copying.stamp.clone() {
            // A call-off must not lose to a copy that keeps writing its progress.
            let is_done = matches!(decision, Decision::Done(_));
            txn = if is_done { txn.unchanged(progress.clone()) } else { txn }.delete(progress);
        }
        self.namespace.set_in(txn, self.link, closed).await.map(drop)
    }

    /// The error of a call-off that comes too late.
    pub(super) fn is_complete(&self) -> Error {
        self.link.refusal(ErrorKind::InUse, "call off the move to").because(
            "it is decided, so the source stays retired; run the move again to be sure that it is done, and then \
             move the namespace back",
        )
    }
}

impl Summary {
    pub(super) fn of(arrival: &Arrival) -> Self {
        let Arrival { entries, items, bytes, last_token, .. } = *arrival;
        Self { entries, items, bytes, last_token: Some(Token::new(last_token)), ..Self::default() }
    }
}
