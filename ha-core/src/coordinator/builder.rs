//! The settings of a coordinator.

use std::sync::Arc;
use std::time::Duration;

use super::Coordinator;
use crate::error::Error;
use crate::runtime::{Processes, Runtime};
use crate::session::format::Guest;
use crate::session::{EventObserver, Heartbeat, ObservedBy, Options, OverrunPolicy};
use crate::spi::{Backend, Scope, SessionId};

/// Settings of a [`Coordinator`]. Nothing is checked or sent before [`connect`](Self::connect).
#[derive(Clone, Debug)]
#[must_use = "a builder does nothing until `connect`"]
pub struct CoordinatorBuilder {
    options: Options,
}

impl CoordinatorBuilder {
    pub(super) fn new(backend: Arc<dyn Backend>) -> Self {
        Self { options: Options::new(backend) }
    }

    pub(super) fn on_own_thread(options: Options) -> Self {
        Self { options: Options { runtime: None, ..options } }
    }

    /// Sets the namespace, which separates this deployment from others in the same store. Default:
    /// `default`.
    pub fn namespace(mut self, namespace: impl Into<String>) -> Self {
        self.options.namespace = namespace.into();
        self
    }

    /// Sets the name of this node, which should stay the same after a restart. The default is the
    /// host name and the process id, so it changes with each restart.
    ///
    /// Only one process at a time can use a name. A new process ends its predecessor's session at
    /// once if the predecessor is proven dead and the backend can end sessions. Otherwise it waits
    /// for that session to end.
    pub fn node(mut self, node: impl Into<String>) -> Self {
        self.options.node = Some(node.into());
        self
    }

    /// Sets the session timeout: how long other nodes wait for this node's grants after it dies.
    /// Default: 10 s. A backend may grant a longer ttl than requested.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.options.ttl = ttl;
        self
    }

    /// Sets the time between renewals of the session. Default: a third of the time for which a renewal
    /// is valid, which is also the upper limit.
    ///
    /// A shorter period lets the node keep its grants through a longer outage of the store, and costs
    /// more requests. With a ttl of 10 s, a period of 1 s survives 7.8 s instead of 5.5 s. See
    /// [`Timing`](crate::Timing). [`connect`](Self::connect) refuses less than 10 ms, and more than a
    /// third of the ttl.
    pub fn renew_every(mut self, period: Duration) -> Self {
        self.options.renew_every = Some(period);
        self
    }

    /// Adds a capability of this node, such as `timers`, for elections that require it.
    pub fn capability(mut self, capability: impl Into<String>) -> Self {
        self.options.capabilities.push(capability.into());
        self
    }

    /// Connects as an observer, which only reads and watches. It needs no lease and cannot hold
    /// grants.
    pub fn observer(mut self) -> Self {
        self.options.observer = true;
        self
    }

    /// Rejects a backend with a narrower scope. Pass `Scope::Hosts` if the service runs on several
    /// hosts.
    pub fn require(mut self, scope: Scope) -> Self {
        self.options.scope = scope;
        self
    }

    /// Sets how long [`connect`](Self::connect) keeps retrying when the backend cannot be reached.
    /// Default: 10 s.
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.options.connect_timeout = timeout;
        self
    }

    /// Gives up every grant, and the session, while `heartbeat` is not fed. So a standby has to feed it
    /// too. If this is called several times, all heartbeats count.
    pub fn heartbeat(mut self, heartbeat: Heartbeat) -> Self {
        self.options.heartbeats.push(heartbeat);
        self
    }

    /// Sets what happens to work that outlives its grant. Default: report it.
    pub fn overrun(mut self, policy: OverrunPolicy) -> Self {
        self.options.overrun = policy;
        self
    }

    /// Declares that no two machines have the same machine id, so none was cloned with its
    /// `/etc/machine-id`. After a reboot a process then need not wait for its predecessor.
    ///
    /// Both processes have to declare it. If it is wrong, a node can end the session of a live node
    /// with the same name.
    pub fn unique_machine_ids(mut self) -> Self {
        self.options.assertions.unique_machines = true;
        self
    }

    /// Asserts that no other live process has the name of this node. Use it when the supervisor
    /// that starts this process ensures that, as a Kubernetes `StatefulSet` does. The session of
    /// the previous process with this name is then ended immediately.
    ///
    /// The toolkit cannot check this. If it is wrong, a frozen or partitioned predecessor considers
    /// its grants valid until its own deadline. Then there are two holders for up to a ttl, and
    /// only their tokens distinguish them.
    pub fn exclusive_identity(mut self) -> Self {
        self.options.assertions.exclusive = true;
        self
    }

    /// Lets other nodes take over at once when this process crashes, instead of after the ttl.
    ///
    /// Processes with this setting watch each other if they share a host, a pid namespace and a
    /// namespace of the store. When one exits without a shutdown, another ends its session. Without
    /// such a neighbour, or outside Linux, the ttl applies.
    ///
    /// It is off by default, because the children of a dead process and the requests that it had sent
    /// may still act. The ttl no longer gives them time to end. See
    /// [`docs/operating/crashes.md`](crate::manual).
    ///
    /// # Guarantees
    /// * No session of a living process is ended, also if it is stopped, traced or frozen. Copies of
    ///   a running virtual machine or process are not supported.
    /// * A process without this setting keeps its ttl.
    /// * Neighbours never end a session that is held on behalf of another process, as those of `hactl`
    ///   are. Only [`Coordinator::report_crashes`] does.
    pub fn crash_detection(mut self) -> Self {
        self.options.detects_crashes = true;
        self
    }

    /// Holds all grants on behalf of the process `pid` on this host, which does the work.
    ///
    /// * If this process is killed, its grants stay until the other process has exited too, or
    ///   until the ttl expires. Neither a `local:` store nor a restart under the same name frees
    ///   them earlier. The other process has to stop working by
    ///   [`Grant::valid_until`](crate::Grant::valid_until).
    /// * If the other process exits, the grants end within a quarter of a second, and this
    ///   coordinator shuts down.
    /// * Dropping a guard or the coordinator still releases, also in a panic, and so does a
    ///   [`heartbeat`](Self::heartbeat) that is not fed. End the other process first, and build a
    ///   helper with `panic = "abort"`.
    ///
    /// A process counts as exited once its parent has waited for it, so the parent can first clean
    /// up what the process left behind. [`exclusive_identity`](Self::exclusive_identity) overrides
    /// all of this.
    #[doc(hidden)]
    pub fn on_behalf_of(mut self, pid: u32) -> Self {
        self.options.on_behalf_of = Some(pid);
        self
    }

    /// Says that this process does a part of the work of another one, which has the session `parent`.
    /// [`Grant::session`](crate::Grant::session) returns that id.
    ///
    /// The source of a [move](crate::moving) refuses new processes. It admits this one for as long as
    /// `parent` lives, and the move then waits for it too. The option has no other effect.
    #[doc(hidden)]
    pub fn parent_session(mut self, parent: SessionId) -> Self {
        self.options.guest = Some(Guest::Child(parent));
        self
    }

    /// Says that this is a short command of an operator. The source of a [move](crate::moving) admits
    /// it while the move waits for nodes, so that it can show, drain or end them.
    ///
    /// Do not set it in a service: it would start on the source again, and hold up the move.
    #[doc(hidden)]
    pub fn operator(mut self) -> Self {
        self.options.guest = Some(Guest::Operator);
        self
    }

    /// Replaces the operating system as the source of this process's identity, and of whether other
    /// processes are alive.
    pub fn processes(mut self, processes: Arc<dyn Processes>) -> Self {
        self.options.processes = processes;
        self
    }

    /// Runs on `runtime` instead of a thread of its own.
    pub fn runtime(mut self, runtime: Arc<dyn Runtime>) -> Self {
        self.options.runtime = Some(runtime);
        self
    }

    /// Calls `observer` for each event, on a thread of its own. A second call replaces the first
    /// observer.
    pub fn report_to(mut self, observer: impl EventObserver) -> Self {
        self.options.observed_by = Some(ObservedBy(Arc::new(observer)));
        self
    }

    /// Opens the first session.
    ///
    /// A store may grant nothing for a while after its first use or a rollback. This period is the
    /// *hold*. Connecting does not wait for it, unless another process is known to have this node's
    /// name. A warning in the log gives the length of the hold, and locks and elections wait until
    /// it ends.
    ///
    /// If two processes connect under one name during the hold, both succeed. A ttl after the hold,
    /// one of them loses its session, and reports why in its log and by [`Event::OpenFailed`].
    ///
    /// While the namespace is being [moved](crate::moving) to this store, connecting waits for that
    /// without a timeout. Only an observer gives up.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name or ttl; `Unsupported` for what the backend cannot
    /// do; `Unavailable` when it cannot be reached in the connect timeout; `Denied`, `Incompatible`
    /// or `Corrupt` at once. `DuplicateNode` when another session keeps the node name for longer
    /// than a dead process could. That limit is the other session's ttl, plus a margin and the
    /// backend's expiry slack. This wait is in addition to the connect timeout.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no session behind, or one that owns nothing and is closed in the
    /// background.
    ///
    /// [`Event::OpenFailed`]: crate::Event::OpenFailed
    pub async fn connect(self) -> Result<Coordinator, Error> {
        Ok(Coordinator::new(self.options.connect().await?))
    }
}
