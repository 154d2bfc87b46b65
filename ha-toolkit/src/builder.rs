//! From settings and a URL to a coordinator.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::{Processes, Runtime};
use ha_core::spi::{Scope, SessionId};
use ha_core::{
    Coordinator, CoordinatorBuilder, Error, EventObserver, Heartbeat, OverrunPolicy, PasswordSource, StoreUrl,
};

use crate::backends;

/// Returns a builder for a coordinator that connects to a store by URL.
pub fn builder() -> Builder {
    Builder { settings: Vec::new(), password: None, has_own_signals: false }
}

type Setting = Box<dyn FnOnce(CoordinatorBuilder) -> CoordinatorBuilder + Send>;

/// Settings of a [`Coordinator`], except for the URL of its store. Get one from [`builder()`].
///
/// Defaults and meanings are those of [`CoordinatorBuilder`], which takes the settings over once the URL has chosen the backend.
/// Nothing is checked or sent before [`connect`](Self::connect).
#[must_use = "a builder does nothing until `connect`"]
pub struct Builder {
    /// Kept as steps, so that every default is in one place: in the core.
    settings: Vec<Setting>,
    password: Option<PasswordSource>,
    has_own_signals: bool,
}

impl Builder {
    /// Sets the namespace, which separates this deployment from others in the same store. Default:
    /// `default`.
    pub fn namespace(self, namespace: impl Into<String>) -> Self {
        let namespace = namespace.into();
        self.set(|builder| builder.namespace(namespace))
    }

    /// Sets the name of this node, which should stay the same after a restart. Default: the host
    /// name and the process id.
    pub fn node(self, node: impl Into<String>) -> Self {
        let node = node.into();
        self.set(|builder| builder.node(node))
    }

    /// Sets the session timeout: how long other nodes wait for this node's grants after it dies.
    /// Default: 10 s. A backend may grant a longer ttl than requested.
    pub fn ttl(self, ttl: Duration) -> Self {
        self.set(move |builder| builder.ttl(ttl))
    }

    /// Adds a capability of this node, such as `timers`, for elections that require it.
    pub fn capability(self, capability: impl Into<String>) -> Self {
        let capability = capability.into();
        self.set(|builder| builder.capability(capability))
    }

    /// Connects as an observer, which only reads and watches. It needs no lease and cannot hold
    /// grants.
    pub fn observer(self) -> Self {
        self.set(CoordinatorBuilder::observer)
    }

    /// Rejects a backend with a narrower scope. Pass `Scope::Hosts` if the service runs on several
    /// hosts.
    pub fn require(self, scope: Scope) -> Self {
        self.set(move |builder| builder.require(scope))
    }

    /// Sets the time between renewals of the session. Default: a third of the time for which a renewal
    /// is valid, which is also the upper limit.
    ///
    /// A shorter period lets the node keep its grants through a longer outage of the store, and costs
    /// more requests. With a ttl of 10 s, a period of 1 s survives 7.8 s instead of 5.5 s. See
    /// [`Timing`](crate::Timing). [`connect`](Self::connect) refuses less than 10 ms, and more than a
    /// third of the ttl.
    pub fn renew_every(self, period: Duration) -> Self {
        self.set(move |builder| builder.renew_every(period))
    }

    /// Sets how long [`connect`](Self::connect) keeps retrying when the backend cannot be reached.
    /// Default: 10 s.
    pub fn connect_timeout(self, timeout: Duration) -> Self {
        self.set(move |builder| builder.connect_timeout(timeout))
    }

    /// Gets the password for each login from `source`, so that it can change while the node runs.
    /// The URL names the user, and must not have a password of its own.
    ///
    /// ```no_run
    /// use ha::config::PasswordSource;
    ///
    /// # async fn token_from_vault() -> std::io::Result<String> { Ok("token".into()) }
    /// # async fn connect() -> Result<ha::Coordinator, ha::Error> {
    /// let source = PasswordSource::from_async_fn(|| async { Ok(token_from_vault().await?) });
    /// ha::builder().password_source(source).connect("rediss://app@redis1").await
    /// # }
    /// ```
    pub fn password_source(self, source: PasswordSource) -> Self {
        Self { password: Some(source), ..self }
    }

    /// Gives up every grant, and the session, while `heartbeat` is not fed. So a standby has to feed it
    /// too. If this is called several times, all heartbeats count.
    pub fn heartbeat(self, heartbeat: Heartbeat) -> Self {
        self.set(|builder| builder.heartbeat(heartbeat))
    }

    /// Sets what happens to work that outlives its grant. Default: report it.
    pub fn overrun(self, policy: OverrunPolicy) -> Self {
        self.set(move |builder| builder.overrun(policy))
    }

    /// Calls `observer` for each event, on a thread of its own. A second call replaces the first
    /// observer.
    pub fn report_to(self, observer: impl EventObserver) -> Self {
        self.set(|builder| builder.report_to(observer))
    }

    /// Declares that no two machines have the same machine id; see [`CoordinatorBuilder::unique_machine_ids`].
    pub fn unique_machine_ids(self) -> Self {
        self.set(CoordinatorBuilder::unique_machine_ids)
    }

    /// Asserts that no other process has the name of this node now. The toolkit cannot check this;
    /// see [`CoordinatorBuilder::exclusive_identity`].
    pub fn exclusive_identity(self) -> Self {
        self.set(CoordinatorBuilder::exclusive_identity)
    }

    /// Lets other nodes take over at once when this process crashes; see
    /// [`CoordinatorBuilder::crash_detection`].
    pub fn crash_detection(self) -> Self {
        self.set(CoordinatorBuilder::crash_detection)
    }

    /// Holds all grants on behalf of another process on this host; see
    /// [`CoordinatorBuilder::on_behalf_of`].
    #[doc(hidden)]
    pub fn on_behalf_of(self, pid: u32) -> Self {
        self.set(move |builder| builder.on_behalf_of(pid))
    }

    /// Lets the source of a move admit this process while `parent` lives; see
    /// [`CoordinatorBuilder::parent_session`].
    #[doc(hidden)]
    pub fn parent_session(self, parent: SessionId) -> Self {
        self.set(move |builder| builder.parent_session(parent.clone()))
    }

    /// Lets the source of a move admit this short command; see [`CoordinatorBuilder::operator`].
    #[doc(hidden)]
    pub fn operator(self) -> Self {
        self.set(CoordinatorBuilder::operator)
    }

    /// Uses `processes` instead of the operating system to identify this process, and to check
    /// whether other processes are alive.
    pub fn processes(self, processes: Arc<dyn Processes>) -> Self {
        self.set(|builder| builder.processes(processes))
    }

    /// Runs on `runtime` instead of a thread of its own.
    pub fn runtime(self, runtime: Arc<dyn Runtime>) -> Self {
        self.set(|builder| builder.runtime(runtime))
    }

    /// Installs no handlers for SIGTERM and SIGINT during [`connect`](Self::connect), even in
    /// process 1.
    ///
    /// Call it if the program catches them before it connects, or if it forks without `exec`. A
    /// fork would inherit the handler, and so survive SIGTERM.
    pub fn own_signals(self) -> Self {
        Self { has_own_signals: true, ..self }
    }

    /// Opens the first session on the store at `url`, such as `memory:` or `memory:name`;
    /// [`StoreUrl`] describes the syntax.
    ///
    /// All coordinators of a process that name the same memory store share it; `memory:` alone is `memory:default`.
    /// Two versions of this crate in one program have separate memory stores.
    ///
    /// The kernel drops a SIGTERM for process 1 of a container unless that has a handler. So there
    /// this call catches SIGTERM and SIGINT, unless the program has its [own](Self::own_signals). A
    /// signal before the first connection fails this attempt and each later one. A signal after it
    /// ends the next call of [`Coordinator::terminated`].
    ///
    /// # Errors
    /// `InvalidInput` for a malformed URL, an unknown scheme or option, a bad name or ttl;
    /// `Unsupported` for a scheme whose backend is not in this build, and for what the backend
    /// cannot do; `Unavailable` when it cannot be reached in the connect timeout; `Denied`,
    /// `Incompatible` or `Corrupt` at once; `DuplicateNode` when a live process has the name of the
    /// node. `Closed` in process 1 after SIGTERM or SIGINT.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no session behind, or one that owns nothing and is closed in the background.
    pub async fn connect(self, url: &str) -> Result<Coordinator, Error> {
        self.connect_to(&StoreUrl::parse(url)?).await
    }

    /// Like [`connect`](Self::connect), with a parsed URL, such as that of a
    /// [`Config`](crate::Config).
    ///
    /// # Errors
    /// As [`connect`](Self::connect).
    ///
    /// # Cancel safety
    /// As [`connect`](Self::connect).
    pub async fn connect_to(self, url: &StoreUrl) -> Result<Coordinator, Error> {
        let url = &self.password.into_iter().try_fold(url.clone(), StoreUrl::with_password_source)?;
        let backend = backends::open(url)?;
        let builder = self
            .settings
            .into_iter()
            .fold(Coordinator::builder(backend), |builder, setting| setting(builder));
        let connect = Box::pin(async { builder.connect().await.map_err(|it| with_hint_at_blanks(it, url)) });
        if self.has_own_signals {
            return connect.await;
        }
        #[cfg(unix)]
        let connect = crate::process_1::unless_terminated(connect);
        connect.await
    }

    fn set(
        mut self,
        setting: impl FnOnce(CoordinatorBuilder) -> CoordinatorBuilder + Send + 'static,
    ) -> Self {
        self.settings.push(Box::new(setting));
        self
    }
}

impl fmt::Debug for Builder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Builder").field("settings", &self.settings.len()).finish()
    }
}

/// Blanks around a password are a part of it, and cannot be seen in its file.
fn with_hint_at_blanks(error: Error, url: &StoreUrl) -> Error {
    let password = url.password_source().and_then(|source| source.latest());
    let has_blanks = password.is_some_and(|password| password.expose().trim() != password.expose());
    if error.kind() != ha_core::ErrorKind::Denied || !has_blanks {
        return error;
    }
    let reason = format!("{}; the password begins or ends with a blank or an empty line", error.reason());
    error.because(reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_password_with_blanks_around_it_gets_a_hint() {
        let said = |password: &str| {
            let url = StoreUrl::parse(&format!("redis://user:{password}@localhost")).unwrap();
            with_hint_at_blanks(Error::new(ha_core::ErrorKind::Denied, "log in"), &url).to_string()
        };
        assert!(said("s3cret%20").contains("a blank") && !said("s3cret%20").contains("s3cret"));
        assert!(!said("s3%20cret").contains("a blank"));
    }
}
