//! One call of an operator: check the command, store it, and poll the store for its effect.
//!
//! No node reports success. The answer comes from what the store shows, so it is also right when
//! the node that was asked dies in the middle.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Answer::{self, Done, Refused, Unknown};
use super::Steering;
use super::pair::{out_of_reach, refuse_without_failover};
use crate::defects::{Bug, planted};
use crate::election::report::NoFailover;
use crate::error::{Effect, Error, ErrorKind};
use crate::inspect::recipes::Recipe;
use crate::inspect::{Role, node};
use crate::lock::permits::Adjustment;
use crate::log;
use crate::names::Name;
use crate::report::{Holder, ProcessInfo, Reading};
use crate::runtime::{Backoff, Instant};
use crate::session::commands::Wanted;
use crate::session::commands::record::{
    Action, Address, Command, Incarnation, Record, collection, covers, standing_key,
};
use crate::session::{Client, Kind, Shared};
use crate::spi::{Naming, SessionId, Stamp, Txn};
use crate::token::Token;
use crate::visible::first_few;
use crate::{election, work_set};

/// What a caller asks for.
pub(super) enum Task {
    HandOver { to: Option<Name> },
    LetGo { kind: Kind, token: Token },
    Unpair,
    Drain,
    Undrain,
    Pause,
    Resume,
    DeletePartitions,
    AdjustPermits(Adjustment),
    End { session: SessionId },
    Job(super::job::JobTask),
}

/// One call of an operator.
pub(super) struct Call<'a> {
    pub(super) steering: &'a Steering,
    /// The client of a coordinator that can write.
    pub(super) client: Arc<Client>,
    pub(super) name: Name,
    deadline: Instant,
}

impl<'a> Call<'a> {
    pub(super) fn new(steering: &'a Steering, writer: &Arc<Shared>, name: Name) -> Self {
        Self {
            steering,
            client: Client::of(writer),
            name,
            deadline: writer.runtime().now() + steering.timeout,
        }
    }

    pub(super) async fn run(self, task: Task) -> Result<Answer, Error> {
        match task {
            Task::HandOver { to } => self.hand_over(to.as_ref().map(Name::as_str)).await,
            Task::LetGo { kind, token } => self.let_go(kind, token).await,
            Task::Unpair => self.unpair().await,
            Task::Drain => self.stop(Kind::Node, Action::Drain).await,
            Task::Pause => self.stop(Kind::WorkSet, Action::Pause).await,
            Task::Undrain => self.undo(Kind::Node).await,
            Task::Resume => self.undo(Kind::WorkSet).await,
            Task::DeletePartitions => self.delete_partitions().await,
            Task::AdjustPermits(adjustment) => self.adjust_permits(adjustment).await,
            Task::End { session } => self.end(session).await,
            Task::Job(task) => Box::pin(self.steer_job(task)).await,
        }
    }

    async fn hand_over(&self, to: Option<&str>) -> Result<Answer, Error> {
        let name = &self.name;
        let Some(info) = election::report::read(&self.reading(), Kind::Election, name).await? else {
            return Ok(self.not_there(Kind::Election));
        };
        let Some(leader) = info.leader.clone() else {
            return Ok(match info.possible_leader() {
                Some(node) => out_of_reach(name, node),
                None => Refused(format!("no node leads {name:?} now")),
            });
        };
        if to == Some(leader.node.as_str()) {
            return Ok(Done);
        }
        let is_meant = |node: &str| to.is_none_or(|to| to == node);
        let meant = info.candidates.iter().filter(|it| is_meant(&it.node));
        let next = meant.min_by_key(|it| !info.has_all_stores(&it.node));
        if let Some(why) = self.no_failover(&info, is_meant)
            && (next.is_some() || why == NoFailover::LeaderLacksStore)
        {
            return Ok(refuse_without_failover(name, why));
        }
        let Some(next) = next else {
            return Ok(Refused(match to {
                Some(to) => format!("node {to:?} is not a candidate in {name:?}"),
                None => format!("no other node is a candidate in {name:?}"),
            }));
        };
        let command = self.command(Action::HandOver(next.node.clone()), Kind::Election, Some(&leader.node));
        let answer = self.ask_holder(command, &leader, Some(&next.stamp)).await?;
        if answer != Done {
            return Ok(answer);
        }
        let old = leader.node;
        let mut backoff = pauses();
        loop {
            let info = election::report::read(&self.reading(), Kind::Election, name).await;
            match info.ok().flatten().and_then(|info| info.leader) {
                Some(new) if to.map_or(new.node != old, |to| to == new.node) => return Ok(Done),
                Some(new) => {
                    return Ok(Unknown(format!("{old:?} has stepped down, but {:?} leads now", new.node)));
                }
                None if self.has_time_after(&mut backoff).await => {}
                None => return Ok(Unknown(format!("{old:?} has stepped down; no new leader was seen"))),
            }
        }
    }

    async fn let_go(&self, kind: Kind, token: Token) -> Result<Answer, Error> {
        let reading = self.reading();
        let name = &self.name;
        let Some(read_holders) = Recipe::of(kind).holders else {
            return Ok(Refused(
                "only locks, slots, jobs and elections are let go; drain the node instead".into(),
            ));
        };
        if kind == Kind::Election
            && let Some(info) = election::report::read(&reading, kind, name).await?
            && let Some(refusal) = self.refuse_to_let_go(&info)
        {
            return Ok(refusal);
        }
        let Some(holders) = read_holders(&reading, name).await? else { return Ok(self.not_there(kind)) };
        let Some(holder) = holders.iter().find(|holder| holder.token == token) else {
            return Ok(Refused(format!("no holder of {kind} {name:?} has the token {token}; look again")));
        };
        self.ask_holder(self.command(Action::LetGo, kind, Some(&holder.node)), holder, None).await
    }

    /// Asks `holder` to end its grant, and waits until the entry behind that is gone.
    async fn ask_holder(
        &self,
        command: Command,
        holder: &Holder,
        successor: Option<&Stamp>,
    ) -> Result<Answer, Error> {
        let node = &holder.node;
        let is_term = command.kind == Kind::Election;
        let entry = Incarnation::of(&holder.stamp);
        let successor = successor.map(Incarnation::of);
        let posted =
            self.post(command, Address { session: holder.session.clone(), entry, successor }).await?;
        let mut backoff = pauses();
        while self.is_there(&holder.stamp).await.unwrap_or(true) {
            if self.has_time_after(&mut backoff).await {
                continue;
            }
            return Ok(match self.client.commit(Txn::new().delete(posted.stamp.clone())).await {
                Ok(outcome) if outcome.is_committed() => Refused(format!(
                    "node {node:?} did not accept the command in time; it may be frozen, cut off, or \
                     letting go already"
                )),
                Ok(_accepted) => Unknown(format!("node {node:?} was asked, but has not let go yet")),
                Err(error) => Unknown(format!("node {node:?} was asked; {error}")),
            });
        }
        Ok(if is_term { self.until_term_is_over(holder).await } else { Done })
    }

    /// Drains a node or pauses a work-set.
    async fn stop(&self, kind: Kind, action: Action) -> Result<Answer, Error> {
        let reading = self.reading();
        let key = standing_key(kind, &self.name);
        let concerned = self.concerned(&reading, kind).await?;
        let standing = loop {
            if let Some(entry) = reading.one(&key).await? {
                break entry.stamp().clone();
            }
            if kind == Kind::Node
                && let Some(refusal) = self.refuse_to_drain(&reading, concerned.is_some()).await?
            {
                return Ok(refusal);
            }
            if concerned.is_none() && !self.steering.allows_absent {
                return Ok(self.not_there(kind));
            }
            let record = Record { command: self.command(action.clone(), kind, None), address: None };
            if let Some(stamp) = self.create(Txn::new().create(key.clone(), record.encode())).await? {
                break stamp;
            }
        };
        let mut confirmations = Confirmations::default();
        let mut backoff = pauses();
        loop {
            let missing = self.missing(kind, &standing, &mut confirmations).await;
            let why = match self.is_there(&standing).await.and_then(|stands| Ok((stands, missing?))) {
                Ok((false, _)) => return Ok(Unknown("it was stored, and undone meanwhile".into())),
                Ok((true, None)) => return Ok(Done),
                Ok((true, Some(missing))) => format!("it is stored, and waits for {missing}"),
                Err(error) if error.is_transient() || error.kind() == ErrorKind::SessionLost => {
                    format!("it is stored; {error}")
                }
                Err(error) => return Ok(Unknown(format!("it is stored; {error}"))),
            };
            if !self.has_time_after(&mut backoff).await {
                return Ok(Unknown(why));
            }
        }
    }

    /// Names what a drain or a pause still waits for.
    async fn missing(
        &self,
        kind: Kind,
        standing: &Stamp,
        confirmations: &mut Confirmations,
    ) -> Result<Option<String>, Error> {
        let silent = self.unconfirmed(kind, standing, confirmations).await?;
        let silent = if planted(Bug::DrainUnconfirmed) { Vec::new() } else { silent };
        if !silent.is_empty() {
            return Ok(Some(format!("a confirmation by {}", first_few(&silent))));
        }
        if kind != Kind::Node {
            return Ok(None);
        }
        // List the holdings only now. A process that has not confirmed could take more afterwards.
        let is_drained = |node: &str| covers(self.name.as_str(), node);
        let mut left = node::holdings(&self.reading(), |recipe| recipe.obeys_drains, &is_drained).await?;
        left.retain(|holding| !matches!(holding.role, Role::Assigns | Role::Member { available: false }));
        let mut left: Vec<String> = left.iter().map(|it| format!("{} {:?}", it.kind, it.name)).collect();
        left.dedup();
        if left.is_empty() {
            left = self.terms_out_of_sight().await?;
        }
        Ok((!left.is_empty()).then(|| first_few(&left)))
    }

    /// Asks each process that `standing` concerns to confirm it. Returns the nodes that have not
    /// yet.
    async fn unconfirmed(
        &self,
        kind: Kind,
        standing: &Stamp,
        confirmations: &mut Confirmations,
    ) -> Result<Vec<String>, Error> {
        let reading = self.reading();
        let Confirmations { asked, given } = confirmations;
        let pending = reading.all(&collection()).await?;
        let gone: Vec<String> = asked
            .iter()
            .filter(|(_, posted)| pending.iter().all(|entry| entry.key() != posted.stamp.key()))
            .map(|(session, _)| session.clone())
            .collect();
        // A command also vanishes with the own session. If that is still registered, the other
        // process has deleted the command.
        let own = reading.process(&self.client.shared().identity().node).await?.map(|own| own.session);
        for session in gone {
            if asked.remove(&session).is_some_and(|posted| Some(posted.session.as_str()) == own.as_deref()) {
                given.insert(session);
            }
        }
        let mut silent = self.concerned(&reading, kind).await?.unwrap_or_default();
        silent.retain(|process| !given.contains(&process.session));
        for Concerned { node, session, .. } in &silent {
            if !asked.contains_key(session) {
                let address =
                    Address { session: session.clone(), entry: Incarnation::of(standing), successor: None };
                asked.insert(
                    session.clone(),
                    self.post(self.command(Action::Confirm, kind, Some(node)), address).await?,
                );
            }
        }
        Ok(silent.iter().map(|process| format!("{:?}", process.node)).collect())
    }

    /// The processes of the node, or the workers of the work-set. `None` if it is not there.
    async fn concerned(&self, reading: &Reading, kind: Kind) -> Result<Option<Vec<Concerned>>, Error> {
        let mut concerned = Vec::new();
        if kind == Kind::WorkSet {
            let Some(info) = work_set::report::read(reading, &self.name).await? else { return Ok(None) };
            for worker in info.workers {
                let known = reading.process_of(&worker.session).await?.map(Concerned::of);
                concerned.push(
                    known.unwrap_or(Concerned { node: worker.session.clone(), session: worker.session }),
                );
            }
            return Ok(Some(concerned));
        }
        if self.client.shared().capabilities().lists_collections {
            let all = reading.processes().await?.iter();
            concerned.extend(all.filter(|it| covers(self.name.as_str(), &it.node)).map(Concerned::of));
        } else {
            concerned.extend(reading.process(&self.name).await?.as_ref().map(Concerned::of));
        }
        Ok((!concerned.is_empty()).then_some(concerned))
    }

    async fn undo(&self, kind: Kind) -> Result<Answer, Error> {
        let reading = self.reading();
        let name = self.name.as_str();
        let is_wider =
            |command: &&Command| kind == Kind::Node && command.drains(name) && command.name != name;
        if let Some(wider) = reading.commands().await?.iter().find(is_wider) {
            return Ok(Refused(format!(
                "node {name:?} is drained as a part of {:?}; undrain that",
                wider.name
            )));
        }
        match reading.one(&standing_key(kind, &self.name)).await? {
            // A conflict means that another operator was faster.
            Some(entry) => self.client.commit(Txn::new().delete(entry.stamp().clone())).await.map(|_| Done),
            None if self.steering.allows_absent || self.concerned(&reading, kind).await?.is_some() => {
                Ok(Done)
            }
            None => Ok(self.not_there(kind)),
        }
    }

    async fn end(&self, session: SessionId) -> Result<Answer, Error> {
        let shared = self.client.shared();
        if self.name == shared.identity().node {
            return Ok(Refused(format!("{:?} is this process; shut it down instead", self.name)));
        }
        let Some(process) = self.reading().process(&self.name).await? else {
            return Ok(self.not_there(Kind::Node));
        };
        if process.session != session.as_str() {
            return Ok(Refused(format!(
                "node {:?} has another session now; it may be alive, so look again",
                self.name
            )));
        }
        if !shared.capabilities().ends_sessions {
            let backend = shared.capabilities().backend;
            let ttl = Duration::from_millis(process.ttl_ms);
            return Ok(Refused(format!(
                "the backend {backend} cannot end sessions; this one ends by its ttl of {ttl:?}"
            )));
        }
        log::warn!(
            node = ?self.name,
            process.session,
            "ending the session of a node that an operator has declared dead"
        );
        match self.client.end(session).await {
            Ok(()) => Ok(Done),
            Err(error) if error.kind() == ErrorKind::Unsupported => Ok(Refused(error.to_string())),
            Err(error) if error.kind() == ErrorKind::Denied => Err(error),
            Err(error) => Ok(Unknown(error.to_string())),
        }
    }

    fn command(&self, action: Action, kind: Kind, of: Option<&str>) -> Command {
        let shared = &self.steering.shared;
        Command {
            action,
            kind,
            name: self.name.to_string(),
            of: of.map(str::to_owned),
            by: shared.identity().node.to_string(),
            since: shared.timestamp(),
        }
    }

    /// Writes a command that ends with the own session.
    async fn post(&self, command: Command, address: Address) -> Result<Posted, Error> {
        let life = self.client.life("store the command")?;
        let session = life.session().id().clone();
        let number = life.numbers().fetch_add(1, Ordering::Relaxed);
        let key = collection().key(Name::internal(format!("{session}-{number}")));
        let _wanted = Wanted::new(self.client.shared(), key.clone());
        let record = Record { command, address: Some(address) };
        match self.create(Txn::new().create_owned(key.clone(), record.encode(), Naming::Unique)).await {
            Ok(Some(stamp)) => Ok(Posted { stamp, session, _wanted }),
            Ok(None) => Err(Error::new(ErrorKind::Unavailable, "store the command")
                .on(key)
                .because("its name is taken; try again")),
            // The entry is gone, but the holder may have accepted it before.
            Err(error) if error.kind() == ErrorKind::SessionLost => Err(error.with_effect(Effect::Unknown)),
            Err(error) => Err(error),
        }
    }

    /// The stamp of what `txn` creates; `None` after a conflict.
    pub(super) async fn create(&self, txn: Txn) -> Result<Option<Stamp>, Error> {
        Ok(self
            .client
            .commit(txn.lasting())
            .await?
            .committed()
            .and_then(|mut done| done.stamps.pop().flatten()))
    }

    async fn is_there(&self, stamp: &Stamp) -> Result<bool, Error> {
        Ok(self
            .reading()
            .one(stamp.key())
            .await?
            .is_some_and(|entry| entry.stamp().is_same_incarnation(stamp)))
    }

    /// Waits before the next poll. Returns false if the time is up.
    pub(super) async fn has_time_after(&self, backoff: &mut Backoff) -> bool {
        let shared = self.client.shared();
        let has_time = shared.runtime().now() < self.deadline && !shared.is_closing();
        if has_time {
            shared.pause(backoff).await;
        }
        has_time
    }

    pub(super) fn reading(&self) -> Reading {
        Reading::begin(self.client.shared())
    }

    pub(super) fn not_there(&self, kind: Kind) -> Answer {
        Refused(format!("{kind} {:?} is not there", self.name))
    }
}

pub(super) fn pauses() -> Backoff {
    Backoff::new(Duration::from_millis(5), Duration::from_millis(500))
}

/// A process that has to confirm a drain or a pause.
struct Concerned {
    node: String,
    session: String,
}

impl Concerned {
    fn of(process: &ProcessInfo) -> Self {
        Self { node: process.node.clone(), session: process.session.clone() }
    }
}

/// The confirmations of a drain or a pause, by session.
#[derive(Default)]
struct Confirmations {
    asked: BTreeMap<String, Posted>,
    given: BTreeSet<String>,
}

/// A command of the own session in the store.
struct Posted {
    stamp: Stamp,
    session: SessionId,
    _wanted: Wanted,
}
