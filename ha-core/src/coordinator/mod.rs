//! The top layer: the handle that a service holds, and that creates all recipes.
//!
//! A [`Coordinator`] has almost no logic. It owns a `session::Connection`, checks the names that
//! callers pass, and creates the handle of each recipe on the connection's shared state. No other
//! module of the core imports it, except the probes.

mod builder;
mod server;
mod service;
mod signal;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;

pub use builder::CoordinatorBuilder;

use self::signal::Termination;
use futures_core::Stream;

use crate::election::Election;
use crate::error::{Error, ErrorKind};
use crate::group::Group;
use crate::inspect::{Crash, Inspector, Neighbour, TaskInfo};
use crate::job::{Job, Schedule};
use crate::lock::{LockAll, Mutex, RwLock, Semaphore};
use crate::names::Name;
use crate::partition::Partitions;
use crate::rate::{Rate, RateLimit};
use crate::registry::Registry;
use crate::runtime::Runtime;
use crate::session::failures::FailureLog;
use crate::session::{
    Connection, Events, Grant, Kind, Shared, Stall, Standing, closed, crashes, format, waiting,
};
use crate::slots::Slots;
use crate::spi::{Backend, Capabilities};
use crate::steer::Steering;
use crate::store::Store;
use crate::token::Token;
use crate::work_set::WorkSet;

/// The connection of this process to the store. It creates locks, elections and all other recipes.
///
/// Open one for each process. It is cheap to clone, and all clones share one session with the
/// store, however many locks they hold.
///
/// ```
/// # use ha_core as ha;
/// use std::sync::Arc;
/// use std::time::Duration;
/// use ha::{Coordinator, memory::MemoryBackend};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// let store = Arc::new(MemoryBackend::new());
/// let node = Coordinator::builder(store).namespace("platform").node("node-1").connect().await?;
///
/// let deploying = node.mutex("deploy")?.acquire().await?;
/// println!("deploys with token {}", deploying.token());
/// deploying.release().await?;
///
/// // Other nodes need not wait until the session expires.
/// node.shutdown(Duration::from_secs(5)).await
/// # }
/// ```
///
/// # Guarantees
/// * Renewals, timers and backend I/O run on a thread of their own: blocking your runtime does not
///   lose a grant.
/// * When the session is lost, every grant is lost first. Then the coordinator opens a new session
///   automatically. Waiting callers and running elections continue in the new session, and
///   [`events`](Self::events) reports the change.
/// * An idle coordinator sends one renewal per third of the validity period, for any number of
///   grants.
///
/// # Dropping
/// The handle of a recipe does not keep the coordinator alive, so keep a clone while you use one.
///
/// When the last clone is dropped without [`shutdown`](Self::shutdown), the grants end (`lost`
/// fires). The coordinator then waits for guards that are still held, at most for a ttl, and closes
/// the session, all in the background. If the process exits right away, its session has to expire.
/// Each `run_with` then fails with `Closed`, so that the mistake does not look like a shutdown.
///
/// # Forks
/// A forked child does not share the session. In the child, every grant is lost, each call fails
/// with `Closed`, and dropping inherited values does nothing. The parent is not affected. The child
/// can open its own connection, but not to a local file that its parent has open.
#[derive(Clone)]
pub struct Coordinator(Arc<Inner>);

struct Inner {
    connection: Connection,
    termination: Termination,
}

/// The status of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Health {
    /// The health of the current session; `None` while there is no session.
    pub session: Option<Standing>,
    /// Whether the store is withholding new grants because it may have lost earlier ones.
    pub recovering: bool,
    /// Whether the coordinator is shutting down.
    pub closing: bool,
    /// Whether an operator has [drained](Steering::drain) this node.
    pub drained: bool,
    /// The recipes of this node that have stalled; at most 100.
    pub stalls: Vec<Stall>,
}

impl Coordinator {
    fn new(connection: Connection) -> Self {
        Self(Arc::new(Inner { connection, termination: Termination::default() }))
    }

    /// Returns a builder for a coordinator on `backend`.
    pub fn builder(backend: Arc<dyn Backend>) -> CoordinatorBuilder {
        CoordinatorBuilder::new(backend)
    }

    /// Returns the election with this name.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name. An observer gets `Unsupported` later, when it campaigns.
    pub fn election(&self, name: &str) -> Result<Election, Error> {
        Ok(Election::new(self.shared(), Name::parse_user("election", name)?))
    }

    /// Returns an election whose leader outlasts an outage of either this store or that of `second`.
    ///
    /// A term begins only while a node holds the election in both stores, and lasts while it holds either.
    /// So a failover needs both. All nodes must name the same two stores, in any order. Events, metrics
    /// and stalls appear on this coordinator. A shutdown of either ends the term, so shut down both.
    /// The manual has the details ([`docs/guides/two-stores.md`](crate::manual)).
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let (etcd, postgres) = (Arc::new(MemoryBackend::new()), Arc::new(MemoryBackend::new()));
    /// let node = Coordinator::builder(etcd).connect().await?;
    /// let second = Coordinator::builder(postgres).node(node.node()).connect().await?;
    ///
    /// let leadership = node.election_on_two_stores("database", &second)?.campaign().await?;
    /// println!("leads with token {}", leadership.token());
    /// leadership.resign().await
    /// # }
    /// ```
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name, if `second` is this coordinator or has another node name, or if
    /// only one of the stores is in memory. A campaign fails with `Incompatible` if a store is paired
    /// with a third one.
    pub fn election_on_two_stores(&self, name: &str, second: &Self) -> Result<Election, Error> {
        Election::on_two_stores([self.shared(), second.shared()], Name::parse_user("election", name)?)
    }

    /// Returns the group with this name.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name. An observer gets `Unsupported` later, when it joins.
    pub fn group(&self, name: &str) -> Result<Group, Error> {
        Ok(Group::new(self.shared(), Name::parse_user("group", name)?))
    }

    /// Returns the registry with this name, whose entries live as long as their nodes.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name. An observer gets `Unsupported` later, when it publishes.
    pub fn registry(&self, name: &str) -> Result<Registry, Error> {
        Ok(Registry::new(self.shared(), &Name::parse_user("registry", name)?))
    }

    /// Returns the mutex with this name.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name; `Unsupported` on an observer, which cannot hold grants.
    pub fn mutex(&self, name: &str) -> Result<Mutex, Error> {
        let name = Name::parse_user("mutex", name)?;
        self.refuse_observer("use mutex", &name)?;
        Ok(Mutex::new(self.shared(), name))
    }

    /// Returns the mutexes with these names, to be held together or not at all. A repeated name
    /// counts once.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name, for an empty list, or for more than
    /// [`LockAll::MAX_NAMES`]; `Unsupported` on an observer, which cannot hold grants.
    pub fn lock_all<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> Result<LockAll, Error> {
        self.mutexes(names)
    }

    /// Like [`lock_all`](Self::lock_all), for any list of texts, such as a `&Vec<String>`.
    ///
    /// # Errors
    /// As [`lock_all`](Self::lock_all).
    pub fn mutexes(&self, names: impl IntoIterator<Item = impl AsRef<str>>) -> Result<LockAll, Error> {
        let mut parsed = BTreeSet::new();
        for name in names {
            let name = Name::parse_user("mutex", name.as_ref())?;
            self.refuse_observer("use mutex", &name)?;
            parsed.insert(name);
        }
        LockAll::new(self.shared(), parsed)
    }

    /// Returns a set of `count` partitions with this name, which are distributed among the members
    /// of a group.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name, or for a count of zero or above
    /// [`Partitions::MAX_COUNT`]. An observer gets `Unsupported` later, when it tries to join.
    pub fn partitions(&self, name: &str, count: u32) -> Result<Partitions, Error> {
        Partitions::numbered(self.shared(), Name::parse_user("partitions", name)?, count)
    }

    /// Returns a set of partitions that have names, such as those of sensors or tenants. The list
    /// of [names](crate::partition::Names) is in the store, and can change while the members run.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn named_partitions(&self, name: &str) -> Result<Partitions, Error> {
        Ok(Partitions::named(self.shared(), Name::parse_user("partitions", name)?))
    }

    /// Returns the read-write lock with this name.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name; `Unsupported` on an observer, which cannot hold grants.
    pub fn rw_lock(&self, name: &str) -> Result<RwLock, Error> {
        let name = Name::parse_user("read-write lock", name)?;
        self.refuse_observer("use read-write lock", &name)?;
        Ok(RwLock::new(self.shared(), name))
    }

    /// Returns the semaphore with this name. All of its users must pass the same number of permits,
    /// from 1 to [`Semaphore::MAX_PERMITS`].
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name or number of permits; `Unsupported` on an observer, which
    /// cannot hold grants.
    pub fn semaphore(&self, name: &str, permits: u32) -> Result<Semaphore, Error> {
        let name = Name::parse_user("semaphore", name)?;
        self.refuse_observer("use semaphore", &name)?;
        Semaphore::new(self.shared(), name, permits)
    }

    /// Returns the work-set with this name: a queue of items of type `T`, stored as JSON, each
    /// completed once.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name. An observer gets `Unsupported` later, when it writes.
    pub fn work_set<T>(&self, name: &str) -> Result<WorkSet<T>, Error> {
        Ok(WorkSet::new(self.shared(), Name::parse_user("work-set", name)?))
    }

    /// Returns the rate limit with this name. It limits uses to `rate`, across all nodes.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name; `Unsupported` on an observer, which cannot write.
    pub fn rate_limit(&self, name: &str, rate: Rate) -> Result<RateLimit, Error> {
        let name = Name::parse_user("rate limit", name)?;
        self.refuse_observer("use rate limit", &name)?;
        Ok(RateLimit::new(self.shared(), &name, rate))
    }

    /// Returns `count` numbered slots with this name, such as one configuration for each process.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name, or for a count of zero or above [`Slots::MAX_COUNT`];
    /// `Unsupported` on an observer, which cannot hold grants.
    pub fn slots(&self, name: &str, count: u32) -> Result<Slots, Error> {
        let name = Name::parse_user("slots", name)?;
        self.refuse_observer("use slots", &name)?;
        Slots::new(self.shared(), name, count)
    }

    /// Returns the job with this name, which runs once across all nodes for each time in
    /// `schedule`.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name; `Unsupported` on an observer, which cannot hold grants.
    pub fn job(&self, name: &str, schedule: Schedule) -> Result<Job, Error> {
        let name = Name::parse_user("job", name)?;
        self.refuse_observer("use job", &name)?;
        Ok(Job::new(self.shared(), name, schedule))
    }

    /// Lists the recipes and nodes of the namespace, and shows who holds what.
    #[must_use]
    pub fn inspect(&self) -> Inspector {
        Inspector::new(self.shared())
    }

    /// Publishes the state of this process's own tasks for operators, as `hactl` does for its
    /// commands. An unhealthy task is reported as a problem
    /// ([`docs/reference/problems.md`](crate::manual)).
    /// Returns when a shutdown begins.
    ///
    /// Each item of `changes` lists all tasks. The latest item applies, even after the stream has
    /// ended. Run this once for each coordinator.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use std::time::Duration;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
    /// use futures_util::stream;
    /// use ha::inspect::{TaskInfo, TaskState};
    ///
    /// let poller = TaskInfo::new("poller", TaskState::Failing).because("the feed answers with 503");
    /// // A service would pass the receiver of a channel.
    /// let report = node.report_tasks(stream::iter([vec![poller]]));
    /// # let report = async { tokio::try_join!(report, node.shutdown(Duration::from_secs(5))) };
    /// report.await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Guarantees
    /// * It writes at most once a second, and only after a change, a new session or a rollback.
    /// * A report has at most 32 KiB. It is deleted when the session of its process ends.
    ///
    /// # Errors
    /// `Unsupported` on an observer. The call waits through outages.
    ///
    /// # Cancel safety
    /// The last report stays until the session ends.
    pub async fn report_tasks(&self, changes: impl Stream<Item = Vec<TaskInfo>>) -> Result<(), Error> {
        crate::report::task::keep_current(self.shared(), changes).await
    }

    /// Ends the sessions on this host for which `is_dead` returns true, and records their crashes.
    ///
    /// It is for a supervisor that knows more than the exit of one process, for example that a
    /// control group is empty. `is_dead` gets each other process in this pid namespace that has
    /// [crash detection](CoordinatorBuilder::crash_detection). **The toolkit cannot check its
    /// answer.** A wrong one gives two holders for up to a ttl.
    ///
    /// # Errors
    /// `Unsupported` on an observer, outside Linux, and if the store cannot end sessions.
    /// `Unavailable` while the store cannot be reached; the call can be repeated.
    ///
    /// # Cancel safety
    /// Each of those sessions may or may not be ended.
    #[doc(hidden)]
    pub async fn report_crashes(&self, is_dead: impl FnMut(&Neighbour) -> bool) -> Result<Vec<Crash>, Error> {
        let own = if self.capabilities().ends_sessions { self.0.connection.process() } else { None };
        let Some(own) = own else {
            return Err(Error::new(ErrorKind::Unsupported, "report crashes")
                .because("this coordinator is an observer, or its store cannot end sessions"));
        };
        crashes::report_where(self.shared(), own, is_dead).await
    }

    /// Returns a handle that asks other nodes to hand over, release, drain or pause.
    pub fn steer(&self) -> Steering {
        Steering::new(self.shared(), self.0.connection.writer().cloned())
    }

    /// Returns a builder for a node with the same store, namespace, ttl and connect timeout, so
    /// that an observer can write briefly. Returns `None` if this coordinator is not an observer.
    ///
    /// The new node has a thread of its own, and does not end with this coordinator.
    #[doc(hidden)]
    #[must_use]
    pub fn writer(&self) -> Option<CoordinatorBuilder> {
        self.0.connection.writer().cloned().map(CoordinatorBuilder::on_own_thread)
    }

    /// Returns the key-value store for the service's own data. An observer can read and watch it.
    #[must_use]
    pub fn store(&self) -> Store {
        Store::new(self.shared())
    }

    /// The name of this node.
    #[must_use]
    pub fn node(&self) -> &str {
        self.shared().identity().node.as_str()
    }

    /// The namespace.
    #[must_use]
    pub fn namespace(&self) -> &str {
        self.shared().identity().namespace.as_str()
    }

    /// The capabilities of the backend.
    #[must_use]
    pub fn capabilities(&self) -> &Capabilities {
        self.shared().capabilities()
    }

    /// The clock and the timers of this coordinator. They work on any executor, until it is shut
    /// down.
    ///
    /// Tasks that are spawned there share their thread with the renewals, so they must not block.
    #[must_use]
    pub fn runtime(&self) -> Arc<dyn Runtime> {
        Arc::clone(self.shared().runtime())
    }

    /// The ttl that the backend granted to the current session; `None` on an observer or while
    /// there is no session.
    #[must_use]
    pub fn granted_ttl(&self) -> Option<Duration> {
        self.shared().life().and_then(|life| life.session().ttl())
    }

    /// Subscribes to future events.
    #[must_use]
    pub fn events(&self) -> Events {
        self.shared().subscribe()
    }

    /// Returns the current status of the coordinator, without a request to the backend.
    #[must_use]
    pub fn health(&self) -> Health {
        let shared = self.shared();
        Health {
            session: shared.life().map(|life| life.standing()),
            recovering: shared.is_on_hold(),
            closing: shared.is_shutting_down(),
            drained: shared.commands().is_drained,
            stalls: shared.stalls(),
        }
    }

    /// Waits for `call` of this coordinator for at most `limit`.
    ///
    /// Calls that acquire something, or that change items, settings or names, wait through an outage of the
    /// store. Bound them where you cannot wait, as in the handler of a request:
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use std::time::Duration;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
    /// let mails = node.work_set::<u32>("mails")?;
    /// node.timeout(Duration::from_secs(5), mails.add("welcome", &7)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Those of `call`. `Timeout` at the limit, with what this node knows of the cause. The call is dropped
    /// then, so the effect is [`Unknown`](crate::Effect::Unknown).
    ///
    /// # Cancel safety
    /// As `call`.
    pub async fn timeout<T>(
        &self,
        limit: Duration,
        call: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        waiting::bounded(self.shared(), limit, call).await
    }

    /// What keeps the calls of this node waiting, if it knows of anything.
    #[doc(hidden)]
    #[must_use]
    pub fn obstacle(&self) -> Option<String> {
        waiting::obstacle(self.shared())
    }

    /// The failures of this node's work in the recipe `name`, for a
    /// [`Supervisor`](crate::supervisor::Supervisor).
    #[doc(hidden)]
    #[must_use]
    pub fn failures(&self, kind: Kind, name: &str) -> FailureLog {
        FailureLog::new(self.shared(), kind, name)
    }

    /// Runs `service` until it ends or SIGTERM or SIGINT arrives, and then
    /// [shuts down](Self::shutdown) within 25 seconds. So other nodes take over at once, also after an
    /// error or a panic.
    ///
    /// Join the parts of the service into one future. In a shutdown each returns `Ok` once its work has
    /// ended, so none cuts another short:
    ///
    /// ```no_run
    /// # use ha_core as ha;
    /// # use ha::{Failure, Grant, work_set::Attempt};
    /// # async fn lead((): (), _: Grant) -> Result<(), Failure> { Ok(()) }
    /// # async fn send((): (), _: Attempt<String>) -> Result<(), Failure> { Ok(()) }
    /// # async fn example(node: ha::Coordinator) -> Result<(), ha::Error> {
    /// let timers = node.election("timers")?;
    /// let mails = node.work_set("mails")?;
    /// node.run(async { tokio::try_join!(timers.run_with((), lead), mails.run_with(10, (), send)) }).await
    /// # }
    /// ```
    ///
    /// The service need not watch for the shutdown. It is dropped once the handlers of its recipes have
    /// finished. Until then, its own calls that would begin new work, such as `campaign`, do not return.
    /// Pass other work that has to finish to [`serve`](Self::serve).
    ///
    /// The signals no longer end the process, even after the call.
    ///
    /// # Errors
    /// The error of `service`, or else that of [`shutdown_on_signal`](Self::shutdown_on_signal). During a
    /// shutdown, a `Closed` counts as success, also inside an error of another type.
    ///
    /// # Panics
    /// If `service` panics, after the shutdown.
    ///
    /// # Cancel safety
    /// Dropping the future drops the service. A shutdown that has begun continues in the background.
    pub fn run<T, E>(
        &self,
        service: impl Future<Output = Result<T, E>>,
    ) -> impl Future<Output = Result<(), E>>
    where
        E: From<Error> + fmt::Debug,
    {
        // Kubernetes kills a pod after 30 seconds, and closing the session can take five.
        self.run_with_deadline(Duration::from_secs(25), service)
    }

    /// Like [`run`](Self::run), but the shutdown has this `deadline`.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    ///
    /// # Cancel safety
    /// As [`run`](Self::run).
    pub fn run_with_deadline<T, E>(
        &self,
        deadline: Duration,
        service: impl Future<Output = Result<T, E>>,
    ) -> impl Future<Output = Result<(), E>>
    where
        E: From<Error> + fmt::Debug,
    {
        // A service is a large future, and each `async fn` on its way would hold a copy.
        service::run(self, deadline, Box::pin(service))
    }

    /// Lets running work finish, releases everything, and closes the session, so that successors
    /// need not wait for the ttl.
    ///
    /// A shutdown has two phases:
    ///
    /// 1. **No new work begins.** Leaderships, slots, partitions and memberships end at once. Their
    ///    holders see `lost()` with the reason `Shutdown`, and should drop their guards. Callers
    ///    that wait for one of them, or for an item, get `Closed`. Handlers of [`WorkSet::run_with`] and
    ///    [runs](crate::job::Run) of jobs keep running. Locks, rate limits, the store, and adding
    ///    or changing items work as before. With `drain_at_shutdown`, a
    ///    [leader](Election::drain_at_shutdown) and [partitions](Partitions::drain_at_shutdown) keep
    ///    their grants until their work has ended.
    /// 2. **The session closes.** Locks are lost, and all waiting callers get `Closed`. The
    ///    shutdown waits until all guards are dropped. At `deadline` it closes the session in any
    ///    case. That takes up to five more seconds if the store does not answer.
    ///
    /// The second phase begins once no item is claimed, no job runs, each [server](Self::serve) has
    /// returned, nothing winds down, and no `on_revoked` of [`Partitions::each`] is pending. At
    /// the latest it starts a second before `deadline`, or after half of the time if that is later.
    /// Handlers, runs and servers are dropped then, and the items are given back without a failure.
    ///
    /// Each call that runs handlers returns `Ok` once its work has ended. Only [`Election::run`] returns
    /// `Closed`, because it lacks the output of its work. A claim that you took manually is lost in the first
    /// phase, but you can still complete it.
    ///
    /// # Errors
    /// `Timeout` when something was still held at the deadline. The error names it.
    ///
    /// # Cancel safety
    /// The shutdown continues in the background.
    pub async fn shutdown(&self, deadline: Duration) -> Result<(), Error> {
        self.0.connection.shutdown(deadline).await
    }

    /// Ends a coordinator that has its own thread, without a shutdown. `hatk.testing` cuts the node
    /// off meanwhile, so that it releases nothing.
    #[doc(hidden)]
    pub async fn crash_for_test(&self) {
        self.0.connection.crash().await;
    }

    /// Makes a grant for `ha::testing`, without an entry in the store.
    #[doc(hidden)]
    pub fn grant_for_test(&self, name: &str, token: u64) -> Result<Grant, Error> {
        Grant::for_test_with("mock", Name::parse_user("grant", name)?, Some(token), self.shared())
    }

    /// Waits for SIGTERM or SIGINT, then [shuts down](Self::shutdown) within `deadline`. If another
    /// caller starts a shutdown first, it returns when that one has ended.
    ///
    /// Most services call [`run`](Self::run), which includes this.
    ///
    /// A further signal changes nothing, because service managers and shells often send two. These
    /// signals no longer end the process, even after the call. So keep it in `main`, and let tests
    /// call [`shutdown`](Self::shutdown).
    ///
    /// # Errors
    /// Those of [`terminated`](Self::terminated) and of [`shutdown`](Self::shutdown).
    ///
    /// # Cancel safety
    /// The signals stay redirected, and a shutdown that has begun continues in the background.
    pub async fn shutdown_on_signal(&self, deadline: Duration) -> Result<(), Error> {
        self.shared().refuse_fork(signal::OPERATION, self.node())?;
        tokio::select! {
            biased;
            () = self.shutting_down() => {}
            signal = self.terminated() => match signal {
                Ok(()) => return self.shutdown(deadline).await,
                // A shutdown ends the task that receives signals.
                Err(_) if self.shared().is_shutting_down() => {}
                Err(error) => return Err(error),
            },
        }
        self.shared().until_closed().await;
        Ok(())
    }

    /// Completes when a shutdown begins. Pass it to a server as the signal to stop accepting
    /// requests: see [`serve`](Self::serve).
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub fn shutting_down(&self) -> impl Future<Output = ()> + Send + use<> {
        let begun = (!self.shared().is_forked()).then(|| self.shared().until_shutting_down());
        async move {
            if let Some(begun) = begun {
                begun.await;
            }
        }
    }

    /// Runs a server of the service, and lets it finish its requests in a shutdown. Until it
    /// returns, they can still lock, add items, and use the store and rate limits.
    ///
    /// The server has to stop by itself at [`shutting_down`](Self::shutting_down). With axum:
    ///
    /// ```text
    /// node.serve(axum::serve(listener, routes).with_graceful_shutdown(node.shutting_down()))
    /// ```
    ///
    /// A server that still runs in the second phase of the [shutdown](Self::shutdown) is dropped,
    /// with a warning. So a client that keeps a stream open cannot prevent the exit.
    ///
    /// # Errors
    /// `ServerFailed`, with the server's error as the source, unless that is the `Closed` of the shutdown.
    /// `Closed` in a fork.
    ///
    /// # Cancel safety
    /// Dropping the future drops the server.
    pub async fn serve<E>(&self, server: impl IntoFuture<Output = Result<(), E>>) -> Result<(), Error>
    where
        E: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        server::serve(self.shared(), server.into_future()).await
    }

    /// Lists what this process holds or waits for, such as `mutex "deploy"`. During a
    /// [`shutdown`](Self::shutdown), this is what the shutdown still waits for.
    #[must_use]
    pub fn unreleased(&self) -> Vec<String> {
        self.shared().unreleased()
    }

    /// Waits for SIGTERM or SIGINT, then returns; call [`shutdown`](Self::shutdown) next.
    ///
    /// Once a call has been polled, these signals no longer terminate the process. A signal
    /// completes all waiting calls. If no call is waiting, it completes the next one.
    ///
    /// # Errors
    /// `Unsupported` when signals cannot be received, or after a shutdown. `Closed` in a fork.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped, but the signals stay redirected.
    pub async fn terminated(&self) -> Result<(), Error> {
        self.shared().refuse_fork(signal::OPERATION, self.node())?;
        self.0.termination.wait(&**self.shared().runtime()).await
    }

    /// Waits until the sessions of processes that died before this node connected have ended. Call it
    /// first in a short program that gives up when a lock is taken.
    ///
    /// It returns at once, except on a store whose
    /// [sessions expire only while a node runs](crate::spi::Capabilities::expiry_needs_session), such as
    /// Kubernetes. There it takes one ttl after a process was killed, and while a new store holds
    /// grants back. Programs that all exit sooner would never get the lock of the dead process.
    ///
    /// # Errors
    /// `Unavailable` or `SessionLost` without a session, and `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// It only waits.
    pub async fn catch_up(&self) -> Result<(), Error> {
        if !self.shared().capabilities().expiry_needs_session {
            return Ok(());
        }
        crate::session::Client::of(self.shared()).catch_up().await
    }

    /// Raises the number that is added to every token of the namespace to at least `base`, and
    /// returns the resulting base. The base never decreases. Use it after restoring a backup: the
    /// store then repeats revisions, and the base keeps tokens growing.
    ///
    /// A node reads the base when it opens a session. So raise it while no node runs, or restart
    /// all nodes right after. Otherwise a node with the old base hands out smaller tokens. If the
    /// store loses the base, the nodes that have read it write it back.
    ///
    /// # Errors
    /// `Unavailable` while there is no session, and the errors of a commit.
    ///
    /// # Cancel safety
    /// The base may or may not have been raised.
    pub async fn raise_token_base(&self, base: u64) -> Result<u64, Error> {
        let operation = "raise the token base";
        self.shared().refuse_fork(operation, self.namespace())?;
        let life = self.shared().life().ok_or_else(|| {
            Error::new(ErrorKind::Unavailable, operation).because("there is no session now; try again later")
        })?;
        let (answer, result) = oneshot::channel();
        let shared = Arc::clone(self.shared());
        let task = async move {
            let bases = format::Bases { known: base, ..shared.bases() };
            let raised = format::check(&**life.session(), bases, None).await;
            let raised = raised.map(|format| shared.saw_token_base(format.token_base));
            // The caller may have stopped waiting.
            drop(answer.send(raised));
        };
        self.shared().runtime().spawn("token base", Box::pin(task));
        let raised = result.await.map_err(|_stopped| closed(operation, self.namespace()))??;
        if raised < base {
            return Err(Error::new(ErrorKind::Unsupported, operation)
                .because("this coordinator is an observer and can only read; connect without `observer()`"));
        }
        Ok(raised)
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        self.0.connection.shared()
    }

    /// Whether this process leads an election in this term, by its own grant.
    pub(crate) fn leads_in(&self, term: Token) -> bool {
        self.shared().leads_in(term)
    }

    fn refuse_observer(&self, operation: &'static str, name: &Name) -> Result<(), Error> {
        if self.shared().identity().observer {
            return Err(Error::new(ErrorKind::Unsupported, operation)
                .on(format_args!("\"{name}\""))
                .because(
                    "this coordinator is an observer and can hold nothing; connect without `observer()`",
                ));
        }
        Ok(())
    }
}

impl fmt::Debug for Coordinator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Coordinator")
            .field("namespace", &self.namespace())
            .field("node", &self.node())
            .field("backend", &self.capabilities().backend)
            .finish_non_exhaustive()
    }
}
