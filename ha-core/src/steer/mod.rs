//! Operator commands for a running deployment: hand over, release, drain, pause, set the permits
//! of a semaphore, and end the session of a dead node.
//!
//! Start with [`Steering`]. The guide has the tasks of operators
//! ([`docs/operating/steering.md`](crate::manual)).

// A command is an entry in the store. `call` is the operator's side: it writes the command and
// polls for its effect. The node's side is `session::commands`.
mod call;
mod job;
mod pair;
mod partitions;
mod permits;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;

pub use crate::session::commands::{Action, Command};

use crate::error::{Effect, Error};
use crate::lock;
use crate::lock::permits::Adjustment;
use crate::names::Name;
use crate::runtime::within;
use crate::session::{Client, Connection, Kind, Options, Shared, Work, closed};
use crate::spi::SessionId;
use crate::token::Token;
use call::{Call, Task};

/// The time beyond the timeout in which a command can still be withdrawn.
const GRACE: Duration = Duration::from_secs(5);

/// Asks the nodes of a deployment to hand over, release, drain or pause, from any process.
///
/// Cheap to clone. Get one from [`Coordinator::steer`](crate::Coordinator::steer). An observer
/// opens a session for each command, as a node named `operator-…`.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// use ha::steer::Answer;
///
/// match node.steer().drain("node-1").await? {
///     Answer::Done => println!("node-1 can be shut down"),
///     other => println!("{other}"),
/// }
/// assert!(node.health().drained);
/// node.steer().undrain("node-1").await?;
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * A command takes nothing by force. The holder sees [`lost`](crate::Grant::lost), and the next
///   holder begins only when the guard is dropped.
/// * A command to hand over or to release applies to one grant, never a later one.
/// * Drains and pauses stay until they are undone, even when nodes restart.
///
/// # Errors
/// If a call returns an error, no command was issued. `InvalidInput` for an invalid name; `Denied`
/// without the right to write; `Unavailable` or `Recovering` while the store cannot accept the
/// command; `Closed` after a shutdown.
///
/// # Cancel safety
/// Dropping the future withdraws a command to hand over or to release, unless the holder has
/// accepted it. A drain or a pause that was stored stays. After a dropped future or an
/// [`Answer::Unknown`], the write that sets or clears a drain or a pause can still be in flight. It
/// may take effect after your next call.
#[derive(Clone, Debug)]
#[must_use = "it does nothing until a command is given"]
pub struct Steering {
    shared: Arc<Shared>,
    writer: Option<Options>,
    timeout: Duration,
    allows_absent: bool,
    allows_no_failover: bool,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
#[serde(tag = "answer", content = "reason", rename_all = "kebab-case")]
pub enum Answer {
    /// The command has taken effect.
    Done,
    /// The command has changed nothing, and never will. The text says why.
    Refused(String),
    /// The command may have an effect, but none was seen in time. The text says what is known.
    Unknown(String),
}

impl Steering {
    pub(crate) fn new(shared: &Arc<Shared>, writer: Option<Options>) -> Self {
        let timeout = Duration::from_secs(30);
        Self { shared: Arc::clone(shared), writer, timeout, allows_absent: false, allows_no_failover: false }
    }

    /// How long a command waits for the nodes. Default: 30 s, which also covers the expiry of a
    /// dead node's session.
    ///
    /// A store that does not answer can add five seconds. An observer also takes the time to open
    /// and close its session.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Also drains a node, or pauses a work-set, that does not exist yet. By default such a name is
    /// refused, because it is usually misspelt.
    pub fn even_if_absent(self) -> Self {
        Self { allows_absent: true, ..self }
    }

    /// Also ends the term of an election on [two stores](crate::Coordinator::election_on_two_stores) that
    /// no standby can take, because the leader or all standbys lack a store, or none stands. No node then leads
    /// until that changes. By default a hand-over, a release or a drain that would do so is refused.
    pub fn even_without_failover(self) -> Self {
        Self { allows_no_failover: true, ..self }
    }

    /// Removes the marker of an election on [two stores](crate::Coordinator::election_on_two_stores) from
    /// this one. Do it on both, to return to one store or to choose another second one.
    ///
    /// Refused while a node takes part on this store. **Stop all nodes first:** the toolkit cannot see a
    /// leader that holds only the other store.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn unpair(&self, election: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("election", election)?, Task::Unpair).await
    }

    /// Hands an election over to the node `to`, or to the next candidate. Done once that one leads.
    ///
    /// Refused if there is no such candidate. Priorities still apply: a leader that may be
    /// [preempted](crate::election::Election::preempt) soon hands back to a better candidate.
    /// [`outranking`](crate::inspect::ElectionInfo::outranking) shows this in advance.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn hand_over(&self, election: &str, to: Option<&str>) -> Result<Answer, Error> {
        let to = to.map(|node| Name::parse_user("node", node)).transpose()?;
        self.ask(Name::parse_user("election", election)?, Task::HandOver { to }).await
    }

    /// Asks the holder with `token` to release a lock, a slot, a job or a leadership. Done once
    /// others can have it. [`inspect`](crate::Coordinator::inspect) shows the token.
    ///
    /// The holder may acquire the same thing again.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn let_go(&self, kind: Kind, name: &str, token: Token) -> Result<Answer, Error> {
        self.ask(Name::parse_user("what is held", name)?, Task::LetGo { kind, token }).await
    }

    /// Takes a node out for maintenance, together with all nodes named `<node>/…`.
    ///
    /// It gives up leaderships, jobs, slots and partitions, finishes its claimed items and the runs
    /// that it has begun, and gets none of these any more. Groups show it as drained. Done once all
    /// that has happened. Locks are not affected, because the remaining work may need them to
    /// finish.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn drain(&self, node: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("node", node)?, Task::Drain).await
    }

    /// Undoes a drain. Done once that is stored; the node takes part again when it sees it.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn undrain(&self, node: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("node", node)?, Task::Undrain).await
    }

    /// Stops all claiming in a work-set. Done once each of its workers has confirmed that.
    ///
    /// Items can still be added, and those that are claimed can still be completed. That includes
    /// the claims that a stream has made ahead.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn pause(&self, work_set: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("work-set", work_set)?, Task::Pause).await
    }

    /// Undoes a pause. Done once that is stored.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn resume(&self, work_set: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("work-set", work_set)?, Task::Resume).await
    }

    /// Sets the number of permits of a semaphore, also while it is in use. Done once that is stored.
    ///
    /// The number overrides those that the callers pass, until it is [reset](Self::reset_permits). A
    /// higher one admits waiters at once. A lower one takes no permit away, and admits no caller until
    /// there is room. A caller that wants more permits than that fails with `InvalidInput`. A caller
    /// that had room by the previous number, but has not learned that yet, may still get its grant.
    ///
    /// Refused if the name is in use as another kind of lock.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
    /// let executions = node.semaphore("executions", 1)?;
    /// let first = executions.acquire().await?;
    /// node.steer().set_permits("executions", 2).await?;
    /// let second = executions.acquire().await?;
    /// # drop((first, second));
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [all commands](Self#errors), and `InvalidInput` unless `permits` is from 1 to
    /// [`MAX_PERMITS`](crate::lock::Semaphore::MAX_PERMITS).
    pub async fn set_permits(&self, semaphore: &str, permits: u32) -> Result<Answer, Error> {
        let name = Name::parse_user("semaphore", semaphore)?;
        lock::permits::check("set the permits of semaphore", &name, permits)?;
        self.ask(name, Task::AdjustPermits(Adjustment::Set(permits))).await
    }

    /// Undoes [`set_permits`](Self::set_permits), so that the callers' number applies again. They then
    /// have to agree on it. Done once that is stored, or if no number was set.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn reset_permits(&self, semaphore: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("semaphore", semaphore)?, Task::AdjustPermits(Adjustment::Reset)).await
    }

    /// Stops a semaphore from admitting callers, until it is [resumed](Self::resume_semaphore). Done once
    /// that is stored.
    ///
    /// Holders keep their permits, and waiters keep their places. A try finds no permit. A caller that
    /// had room before the pause may still get its grant; [reports](crate::inspect::Inspector::lock) show
    /// it as a holder. The number of permits can be set and reset meanwhile.
    ///
    /// Refused if the name is in use as another kind of lock, or while a process of an earlier release is
    /// connected. If such a process connects later, its calls fail with `Corrupt`.
    ///
    /// # Errors
    /// As [all commands](Self#errors), and `Corrupt` if the stored number is unreadable.
    pub async fn pause_semaphore(&self, semaphore: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("semaphore", semaphore)?, Task::AdjustPermits(Adjustment::Pause)).await
    }

    /// Undoes [`pause_semaphore`](Self::pause_semaphore). Done once that is stored, or if there is no pause.
    ///
    /// # Errors
    /// As [`pause_semaphore`](Self::pause_semaphore).
    pub async fn resume_semaphore(&self, semaphore: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("semaphore", semaphore)?, Task::AdjustPermits(Adjustment::Resume)).await
    }

    /// Ends the session of a node that you know to be dead, so that others need not wait for its
    /// ttl.
    ///
    /// Pass the [`session`](crate::inspect::ProcessInfo::session) that you know to be dead. If the
    /// node has started again meanwhile, the command is refused.
    ///
    /// **The toolkit cannot check that the node is dead.** A node that is only frozen or
    /// partitioned considers its grants valid until its own deadline, while other nodes acquire
    /// them. Only tokens distinguish the holders then.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn end_dead_node(&self, node: &str, session: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("node", node)?, Task::End { session: SessionId::parse(session.trim())? })
            .await
    }

    async fn ask(&self, name: Name, task: Task) -> Result<Answer, Error> {
        self.shared.refuse_fork("steer", name.as_str())?;
        if self.shared.is_closing() {
            return Err(closed("steer", name.as_str()));
        }
        let runtime = self.shared.runtime();
        let mut writer = None;
        if let Some(options) = self.writer.clone() {
            let node = Some(format!("operator-{:016x}", runtime.random()));
            let writer = writer.insert(Box::pin(Options { node, ..options }.connect()).await?);
            // The writer runs on this coordinator's thread. If this future is dropped, a shutdown
            // must still wait for the writer to close.
            let work = Work::begin(&Client::of(&self.shared));
            let shared = Arc::clone(writer.shared());
            runtime.spawn(
                "writer",
                Box::pin(async move {
                    shared.until_closed().await;
                    drop(work);
                }),
            );
        }
        let call = Call::new(self, writer.as_ref().map_or(&self.shared, Connection::shared), name);
        let answer = within(&**runtime, self.timeout.saturating_add(GRACE), Box::pin(call.run(task))).await;
        if let Some(writer) = writer {
            // A session that cannot be closed ends by its ttl.
            drop(writer.shutdown(Duration::ZERO).await);
        }
        match answer {
            Some(Err(error)) if error.effect() == Effect::Unknown => Ok(Answer::Unknown(error.to_string())),
            Some(answer) => answer,
            None => Ok(Answer::Unknown("the store did not answer in time".into())),
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => f.write_str("done"),
            Self::Refused(why) => write!(f, "refused: {why}"),
            Self::Unknown(why) => write!(f, "unknown: {why}"),
        }
    }
}
