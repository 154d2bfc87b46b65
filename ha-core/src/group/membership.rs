//! The guard that a member of a group holds.

use std::fmt;
use std::sync::{Arc, Mutex};

use super::profile::Profile;
use super::state::{Request, State};
use crate::engine::Engine;
use crate::error::Error;
use crate::log;
use crate::session::{Heartbeat, Monitor, closed};
use crate::sync::lock;
use crate::token::Token;

/// Keeps this node in a group. After the loss of a session, the node joins again in the next one.
///
/// Dropping it leaves in the background.
#[must_use = "dropping a membership leaves the group"]
pub struct Membership {
    engine: Arc<Engine<State>>,
    id: u64,
    wanted: Mutex<Wanted>,
    heartbeats: Arc<Monitor>,
    left: bool,
}

/// The latest profile, and how often it has changed.
struct Wanted {
    profile: Profile,
    version: u64,
}

impl Membership {
    pub(super) fn new(engine: Arc<Engine<State>>, id: u64, profile: Profile) -> Self {
        Self {
            engine,
            id,
            wanted: Mutex::new(Wanted { profile, version: 0 }),
            heartbeats: Arc::default(),
            left: false,
        }
    }

    /// The node.
    #[must_use]
    pub fn node(&self) -> &str {
        self.engine.shared().identity().node.as_str()
    }

    /// The current incarnation of the member. Each is larger than all before it.
    ///
    /// It is `None` between the loss of a session and the next join, and after an operator has
    /// deleted the member's entry until it has joined again.
    #[must_use]
    pub fn incarnation(&self) -> Option<Token> {
        self.engine.callers.incarnation(self.id)
    }

    /// The latest profile, which may not be stored yet.
    pub fn profile(&self) -> Profile {
        lock(&self.wanted).profile.clone()
    }

    /// Changes the profile, and returns once it is stored.
    ///
    /// # Guarantees
    /// The latest change wins and stays. The node never again writes a profile that is older than
    /// the one of this call, not even in a new session or after a rollback.
    ///
    /// # Errors
    /// * `InvalidInput` or `TooLarge` beyond the limits of a [`Profile`]. Nothing is changed.
    /// * `Closed` after a shutdown.
    /// * A permanent error of the commit, such as `Denied`. The change is still retried until it
    ///   succeeds or another change replaces it.
    ///
    /// # Cancel safety
    /// The change is still made if the future is dropped.
    pub async fn update(&self, change: impl FnOnce(Profile) -> Profile) -> Result<(), Error> {
        let shared = self.engine.shared();
        let operation = "update membership";
        shared.refuse_fork(operation, self.engine.name().as_str())?;
        let (profile, version) = {
            let mut wanted = lock(&self.wanted);
            let profile = change(wanted.profile.clone());
            profile.check(operation, &shared.identity().node)?;
            wanted.profile = profile.clone();
            wanted.version += 1;
            (Box::new(profile), wanted.version)
        };
        let (caller, done) = self.engine.callers.changes.register();
        self.engine.request(Request::Update { membership: self.id, caller, version, profile });
        done.await.unwrap_or_else(|_gone| {
            log::debug!(caller, "profile update dropped: the coordinator has shut down");
            Err(closed(operation, self.engine.name().as_str()))
        })
    }

    /// Sets whether the member can serve. See [`Profile::ready`] and [`update`](Self::update).
    ///
    /// # Errors
    /// As [`update`](Self::update).
    ///
    /// # Cancel safety
    /// The change is still made if the future is dropped.
    pub async fn set_ready(&self, ready: bool) -> Result<(), Error> {
        self.update(|profile| profile.ready(ready)).await
    }

    /// Sets the member's description of what it is doing. See [`Profile::state`] and
    /// [`update`](Self::update).
    ///
    /// # Errors
    /// As [`update`](Self::update).
    ///
    /// # Cancel safety
    /// The change is still made if the future is dropped.
    pub async fn set_state(&self, state: &str) -> Result<(), Error> {
        self.update(|profile| profile.state(state)).await
    }

    /// Reports that this member has `version` of `subject`, for processes that wait at a
    /// [`Barrier`](super::Barrier). It is stored as the label `version.<subject>`.
    ///
    /// # Errors
    /// As [`update`](Self::update).
    ///
    /// # Cancel safety
    /// As [`update`](Self::update).
    pub async fn reached(&self, subject: &str, version: u64) -> Result<(), Error> {
        let label = super::barrier::label(subject)?;
        self.update(|profile| profile.label(label.as_str(), version.to_string())).await
    }

    /// Shows the member as not ready while `heartbeat` is not fed, even if its profile is ready. It
    /// stays a member. Several heartbeats all count. For a health check that is a closure, use
    /// [`Heartbeat::checked`].
    ///
    /// The heartbeat's limit starts at this call. So a service that is not healthy yet should join
    /// with [`Profile::ready`] set to false.
    pub fn ready_while(&self, heartbeat: &Heartbeat) {
        let engine = Arc::downgrade(&self.engine);
        let membership = self.id;
        let runtime = self.engine.shared().runtime();
        self.heartbeats.attach(heartbeat, runtime);
        self.heartbeats.start(runtime, &self.engine.callers.gone, move |healthy| {
            engine.upgrade().map(|engine| engine.request(Request::Health { membership, healthy })).is_some()
        });
    }

    /// Leaves, and returns once new views no longer show the member.
    ///
    /// If the connection breaks, the deletion is retried until it is done or the session has ended.
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// Leaving continues in the background.
    pub async fn leave(mut self) -> Result<(), Error> {
        if self.engine.shared().is_forked() {
            return Ok(());
        }
        let (caller, done) = self.engine.callers.changes.register();
        self.begin_leaving(Some(caller));
        // If the answer never comes, the session has ended, and the member with it.
        drop(done.await);
        Ok(())
    }

    fn begin_leaving(&mut self, caller: Option<u64>) {
        self.left = true;
        self.engine.request(Request::Leave { membership: self.id, caller });
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        if !self.left {
            self.begin_leaving(None);
        }
    }
}

impl fmt::Debug for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Membership")
            .field("group", &self.engine.name())
            .field("incarnation", &self.incarnation())
            .finish_non_exhaustive()
    }
}
