//! Gives the name of a node to one process at a time (R8, P3).
//!
//! A process registers by creating the session-owned entry `identity` in `_ha/nodes/<node>`. If the
//! entry exists, the process ends the session of its owner where that is proven dead. Otherwise it
//! waits for as long as the session of a dead process can last, and then refuses to start.
//!
//! The name alone never proves a death. A frozen predecessor believes in its grants until its own
//! deadline, so ending its session early would give two holders.

#[cfg(test)]
mod tests;

use std::fmt;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::crashes::Neighbour;
use super::events::Event;
use super::format;
use super::keepalive::Validity;
use super::shared::Shared;
use crate::contain::contain;
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Collection, Key, Name};
use crate::runtime::{BoxFuture, Instant, Process, Processes, is_gone, is_same, watch};
use crate::spi::{
    Entry, Lineage, Naming, Outcome, Page, Session, SessionId, Txn, WatchEvent, WatchStream, WatchTarget,
};
use crate::time::Timestamp;
use crate::view::View;

/// The back-off after a transient failure.
const BACK_OFF: Duration = Duration::from_millis(50);
/// How many rounds run without a back-off. A takeover needs three: read, end, create.
const ROUNDS: usize = 3;
/// How often a waiting process checks whether the owner has died meanwhile.
const PROOF_INTERVAL: Duration = Duration::from_millis(200);

/// Registers the node's name for one session.
pub(super) struct Registration {
    shared: Arc<Shared>,
    session: Arc<dyn Session>,
    identified: Identified,
    /// The sessions that this coordinator had before.
    own: Vec<SessionId>,
    key: Key,
    record: Record,
}

/// The registration in the store, and the generation that it was read in.
pub(super) type Found = (Option<Entry>, Lineage);

/// The generation in which [`Registration::attempt`] has taken the name. It closes if that has failed.
pub(super) type FirstAttempt = oneshot::Receiver<Lineage>;

/// Reads the registration at `key`.
pub(super) async fn read(session: &dyn Session, key: &Key) -> Result<Found, Error> {
    let listing = session.list(key.collection(), Page::only(key.name().clone())).await?;
    let lineage = listing.lineage();
    Ok((listing.into_entries().into_iter().find(|entry| entry.key() == key), lineage))
}

impl Registration {
    pub(super) fn new(
        shared: Arc<Shared>,
        session: Arc<dyn Session>,
        identified: Identified,
        own: Vec<SessionId>,
    ) -> Self {
        let key = key(&shared.identity().node);
        let mut record = identified.record(session.ttl().unwrap_or_default());
        record.since = Some(shared.timestamp());
        record.reports = true;
        record.protocol = PROTOCOL;
        Self { shared, session, identified, own, key, record }
    }

    /// Tries to take the name in the background, without a read first. That saves a round trip.
    pub(super) fn attempt(self) -> FirstAttempt {
        let (taken, attempt) = oneshot::channel();
        let runtime = Arc::clone(self.shared.runtime());
        let task = async move {
            // `run` meets any failure again, and handles it.
            if let Ok(outcome @ Outcome::Committed(_)) = self.session.commit(self.creation()).await {
                taken.send(outcome.lineage()).ok();
            }
        };
        runtime.spawn("registration", Box::pin(task));
        attempt
    }

    /// Takes the name. `found` is the supervisor's first read, which it does not repeat after a rollback.
    pub(super) async fn run(
        &self,
        mut found: Option<Found>,
        first: Option<FirstAttempt>,
    ) -> Result<(), Error> {
        if let Some(first) = first
            && let Ok(lineage) = first.await
        {
            self.shared.observe(lineage);
            if lineage.generation() == self.shared.lineage().generation() {
                return Ok(());
            }
            found = None;
        }
        if found.is_none() {
            self.restore_token_base().await?;
        }
        let mut rounds = 0;
        let mut has_caught_up = false;
        loop {
            rounds += 1;
            if rounds > ROUNDS {
                // The store still shows the session that was ended. Give it time.
                self.shared.runtime().sleep_until(self.now() + BACK_OFF).await;
            }
            let now = match found.take() {
                Some(found) => Ok(found),
                None => read(&*self.session, &self.key).await,
            };
            let step = match now {
                Ok((None, _)) => self.create().await,
                Ok((Some(entry), _)) if entry.owner() == Some(self.session.id()) => return Ok(()),
                Ok((Some(entry), lineage)) => self.replace_owner(entry, lineage).await,
                Err(error) => Err(error),
            };
            match step {
                Ok(ControlFlow::Break(())) => return Ok(()),
                Ok(ControlFlow::Continue(())) => {}
                Err(error) if error.is_transient() => self.pause(&error).await,
                // Dead processes may fill a store that ends their sessions only while a node runs.
                Err(error) if error.kind() == ErrorKind::TooLarge && !has_caught_up => {
                    log::warn!(%error, "there is no room for this node; waiting for dead sessions to expire");
                    self.session.catch_up().await?;
                    has_caught_up = true;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Writes the base of tokens back after a rollback that this session has outlived.
    async fn restore_token_base(&self) -> Result<(), Error> {
        let guest = self.shared.identity().guest.as_ref();
        while self.shared.token_base() > 0 {
            match format::check(&*self.session, self.shared.bases(), guest).await {
                Err(error) if error.is_transient() => self.pause(&error).await,
                checked => return checked.map(drop),
            }
        }
        Ok(())
    }

    async fn pause(&self, error: &Error) {
        log::debug!(%error, "cannot take the name of the node; trying again");
        let soon = self.now() + BACK_OFF;
        self.shared.runtime().sleep_until(error.until().map_or(soon, |until| until.max(soon))).await;
    }

    fn now(&self) -> Instant {
        self.shared.runtime().now()
    }

    fn creation(&self) -> Txn {
        Txn::new().create_owned(self.key.clone(), self.record.encode(), Naming::Reusable)
    }

    /// Creates our entry, if there is none.
    async fn create(&self) -> Result<ControlFlow<()>, Error> {
        let outcome = self.session.commit(self.creation()).await?;
        self.shared.observe(outcome.lineage());
        Ok(match outcome {
            Outcome::Committed(_) => ControlFlow::Break(()),
            Outcome::Conflict(_) => ControlFlow::Continue(()),
        })
    }

    /// Takes the name over if its owner is proven dead. Otherwise waits for the owner to go.
    async fn replace_owner(&self, entry: Entry, lineage: Lineage) -> Result<ControlFlow<()>, Error> {
        let Some(owner) = entry.owner().cloned() else {
            let error = Error::new(ErrorKind::Corrupt, "take the name of the node").on(entry.key());
            return Err(error.because("the entry belongs to no session, so it never expires; delete it"));
        };
        let proof = self.proof(&entry, &owner);
        self.shared.emit(Event::Predecessor { session: owner.to_string(), death: proof });
        if let Some(death) = proof {
            log::info!(session = %owner, reason = %death, "a dead predecessor has the name of this node");
            if death != Death::Own {
                self.shared.note_dead_predecessor(owner.clone());
            }
            match self.take_over(&entry, &owner, death).await {
                Err(error) if error.kind() == ErrorKind::Unsupported => {}
                result => return result,
            }
        } else {
            log::warn!(
                session = %owner,
                "the name of this node is in use; waiting for its session to end"
            );
        }
        self.wait(&entry, &owner, lineage).await?;
        Ok(ControlFlow::Continue(()))
    }

    fn proof(&self, entry: &Entry, owner: &SessionId) -> Option<Death> {
        if planted(Bug::NameProvesDeath) {
            return Some(Death::Own);
        }
        if self.own.contains(owner) {
            return Some(Death::Own);
        }
        self.identified.proof(Record::of(entry).as_ref())
    }

    /// Ends the whole session of a dead owner. If only its entries were deleted, a late request
    /// could still create one. The own entry is sent at the same time; if it arrives first, that
    /// costs one round trip.
    async fn take_over(
        &self,
        entry: &Entry,
        owner: &SessionId,
        death: Death,
    ) -> Result<ControlFlow<()>, Error> {
        if self.shared.capabilities().ends_sessions {
            let (ended, created) = tokio::join!(biased; self.session.end(owner), self.create());
            return match (ended, created) {
                (_, Ok(ControlFlow::Break(()))) => Ok(ControlFlow::Break(())),
                (Err(error), _) | (Ok(()), Err(error)) => Err(error),
                (Ok(()), Ok(ControlFlow::Continue(()))) => Ok(ControlFlow::Continue(())),
            };
        }
        if death == Death::Own {
            // No request of an own earlier session can create this entry again, so it may go alone.
            let outcome = self.session.commit(Txn::new().delete(entry.stamp().clone())).await?;
            self.shared.observe(outcome.lineage());
            return Ok(ControlFlow::Continue(()));
        }
        Err(Error::new(ErrorKind::Unsupported, "end the session of a dead predecessor"))
    }

    /// Waits until `entry` is gone or its owner has died. Fails if it outlasts any dead owner's
    /// entry.
    async fn wait(&self, entry: &Entry, owner: &SessionId, lineage: Lineage) -> Result<(), Error> {
        let slack = self.shared.capabilities().expiry_slack;
        let patience = Record::of(entry).unwrap_or_else(|| self.record.clone()).patience(slack);
        let mut until = self.now() + patience;
        // The store ends no session during a hold, so the wait begins again after it.
        let hold = |until: Instant, lineage: Lineage| {
            lineage.hold_until().map_or(until, |hold| until.max(hold + patience))
        };
        until = hold(until, lineage);
        let mut watch = self.session.watch(WatchTarget::Entry(self.key.clone()));
        let mut view = View::default();
        while self.now() < until {
            let check_at = until.min(self.now() + PROOF_INTERVAL);
            if let Some(event) = self.next(&mut watch, check_at).await? {
                if let Some(lineage) = event.lineage() {
                    until = hold(until, lineage);
                }
                view.apply(event);
            }
            let there = view.get(&self.key).is_some_and(|e| e.stamp().is_same_incarnation(entry.stamp()));
            let died = self.shared.capabilities().ends_sessions && self.proof(entry, owner).is_some();
            if (view.is_known() && !there) || died {
                return Ok(());
            }
        }
        let (now, lineage) = read(&*self.session, &self.key).await?;
        let same = now.is_some_and(|now| now.stamp().is_same_incarnation(entry.stamp()));
        let held = lineage.hold_until().is_some_and(|hold| self.now() < hold + patience);
        if same && !held { Err(self.duplicate(owner, patience)) } else { Ok(()) }
    }

    /// The next event of the watch, if it comes before `until`.
    async fn next(&self, watch: &mut WatchStream, until: Instant) -> Result<Option<WatchEvent>, Error> {
        tokio::select! {
            biased;
            event = watch.next() => event.map(Some).ok_or_else(|| {
                Error::new(ErrorKind::SessionLost, "take the name of the node").on(&self.key)
            }),
            () = self.shared.runtime().sleep_until(until) => Ok(None),
        }
    }

    fn duplicate(&self, owner: &SessionId, waited: Duration) -> Error {
        let node = &self.shared.identity().node;
        Error::new(ErrorKind::DuplicateNode, "take the name of the node")
            .on(format_args!("\"{node}\""))
            .because(format_args!(
                "session {owner} still has it after {waited:?}: either a live process has the same name, \
                 then give each process a name of its own; or a dead one's session is late to expire, \
                 then try again"
            ))
    }
}

/// Why a predecessor is known to be dead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Death {
    /// Its process is gone: same boot, same pid namespace, and no process has its id and start
    /// time.
    ProcessGone,
    /// Its machine has rebooted, and the operator has declared that machine ids are unique.
    MachineRestarted,
    /// The operator asserted that no two processes are given this name at the same time.
    Asserted,
    /// It is an earlier session of this very coordinator, whose grants are all over.
    Own,
}

impl fmt::Display for Death {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ProcessGone => "its process is gone",
            Self::MachineRestarted => "its host was rebooted",
            Self::Asserted => "the identity is asserted to be exclusive",
            Self::Own => "it is an earlier session of this coordinator",
        })
    }
}

/// What the operator has asserted about names and machines. The toolkit cannot check it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Assertions {
    pub(crate) unique_machines: bool,
    pub(crate) exclusive: bool,
}

/// The number of the protocol that this process follows. Raise it with a feature that a process
/// with a lower number would break, and refuse that feature while such a process is registered.
///
/// With 2, a work-set can have an outage tolerance and limits for its keys. With 3, a semaphore can
/// be paused.
const PROTOCOL: u32 = 3;

/// The stored value of a registration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) ttl_ms: u64,
    /// The process that does the work. Releases that know no `helper` wait for this one's death.
    pub(crate) process: Process,
    /// The process that has the session, if that is another one (R13).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    helper: Option<Process>,
    /// When the session took the name. Without it, the last release refuses commands for the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) since: Option<Timestamp>,
    /// Whether the release reports its tasks. One that does not is too old to run beside this one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) reports: bool,
    /// The [`PROTOCOL`] of the process, or 0 if its release has none.
    #[serde(default)]
    pub(crate) protocol: u32,
}

impl Record {
    pub(crate) fn new(ttl: Duration, process: Process) -> Self {
        Self {
            ttl_ms: u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX),
            process,
            helper: None,
            since: None,
            reports: false,
            protocol: 0,
        }
    }

    /// Decodes `entry`. An unreadable entry still blocks the name, but proves nothing about its
    /// owner.
    pub(crate) fn of(entry: &Entry) -> Option<Self> {
        serde_json::from_slice(entry.value()).ok()
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// How long a session can outlive its process: the ttl, the clock's margin, and the backend's
    /// slack.
    pub(crate) fn patience(&self, slack: Duration) -> Duration {
        let ttl = Duration::from_millis(self.ttl_ms);
        ttl + Validity::new(ttl, 1_000).margin() + slack
    }
}

/// The key of the registration of `node`.
pub(crate) fn key(node: &Name) -> Key {
    Collection::of("_ha", &[&Name::internal("nodes"), node]).key(Name::internal("identity"))
}

/// The identity of this process, and the means to prove the death of another.
#[derive(Clone, Debug)]
pub(crate) struct Identified {
    processes: Arc<dyn Processes>,
    assertions: Assertions,
    process: Process,
    /// The process for which this one holds its grants.
    served: Option<Process>,
}

impl Identified {
    pub(crate) fn new(processes: Arc<dyn Processes>, assertions: Assertions) -> Self {
        let mut process = processes.process();
        if !assertions.unique_machines {
            // No process would use the machine id, so do not publish it.
            process.machine = None;
        }
        Self { processes, assertions, process, served: None }
    }

    /// Holds the grants for the process `served`, which then counts as the owner (R13).
    pub(crate) fn serving(mut self, served: Option<Process>) -> Self {
        self.served = served.map(|served| Process { machine: self.process.machine.clone(), ..served });
        self
    }

    /// The value of this process's registration.
    pub(crate) fn record(&self, ttl: Duration) -> Record {
        let own = self.process.clone();
        match &self.served {
            Some(served) => Record { helper: Some(own), ..Record::new(ttl, served.clone()) },
            None => Record::new(ttl, own),
        }
    }

    pub(crate) fn process(&self) -> &Process {
        &self.process
    }

    /// The value of this process's entry among the neighbours of its host.
    pub(super) fn neighbour(&self, shared: &Shared) -> Neighbour {
        Neighbour {
            node: shared.identity().node.as_str().to_owned(),
            process: self.process.clone(),
            on_behalf_of: self.served.clone(),
            cgroup: contain(|| self.processes.cgroup()).ok().flatten(),
            invocation: contain(|| self.processes.invocation()).ok().flatten(),
            since: shared.timestamp(),
        }
    }

    pub(super) fn watch(&self, process: &Process) -> Result<BoxFuture<'static, ()>, Error> {
        watch(&*self.processes, process)
    }

    /// The proof that the process of `record` is dead, if there is one.
    pub(crate) fn proof(&self, record: Option<&Record>) -> Option<Death> {
        if let Some(record) = record {
            let me = &self.process;
            let other = record.helper.as_ref().unwrap_or(&record.process);
            let shares_pids = me.shares_pids_with(other);
            if shares_pids && (me.pid, me.started) == (other.pid, other.started) && me.pid.is_some() {
                // Another coordinator of this very process has the name. No assertion makes it
                // dead.
                return None;
            }
            if shares_pids && [other, &record.process].iter().all(|it| is_gone(&*self.processes, it)) {
                return Some(Death::ProcessGone);
            }
            let another_boot = other.boot.is_some() && me.boot.is_some() && other.boot != me.boot;
            if self.assertions.unique_machines && is_same(&me.machine, &other.machine) && another_boot {
                return Some(Death::MachineRestarted);
            }
        }
        self.assertions.exclusive.then_some(Death::Asserted)
    }
}
