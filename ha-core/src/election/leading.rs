//! Answers "does this node lead?" from memory.

use std::fmt;

use super::office::Office;
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::session::{Grant, closed, unless_stopping};
use crate::token::Token;

/// Reports whether this node leads an election at this instant, without a request to the store.
///
/// Cheap to clone, so each handler of a web server can have one. Get one from
/// [`Election::leading`](super::Election::leading). It does not campaign. It follows each term that
/// [`run_with`](super::Election::run_with) or any other call wins, on any handle of
/// that election in this coordinator.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// use ha::election::Leading;
///
/// fn handle(leading: &Leading) -> (u16, String) {
///     match leading.token() {
///         Some(token) => (200, format!("written with token {token}")),
///         None => (503, "ask the leader".into()),
///     }
/// }
///
/// let election = node.election("api")?;
/// let leading = election.leading();
/// assert_eq!(handle(&leading).0, 503);
///
/// let leadership = election.campaign().await?;
/// assert_eq!(handle(&leading).0, 200);
///
/// leadership.resign().await?;
/// assert!(!leading.is_leader());
/// # Ok(())
/// # }
/// ```
///
/// A service whose leader only answers requests can campaign with
/// `election.run_with((), |(), _| std::future::pending())`.
///
/// # Guarantees
/// It reports that this node leads exactly while the grant of a term [is valid](Grant::is_valid).
/// The local clock expires that grant before another node can lead, even in a process that was
/// frozen.
///
/// # Not promised
/// A resignation does not wait for a handler that has just checked. The term can end right after
/// the check, so pass the token to the resource, or guard the write with the [fence](Grant::fence).
#[derive(Clone)]
pub struct Leading {
    office: Office,
}

impl Leading {
    pub(super) fn new(office: Office) -> Self {
        Self { office }
    }

    /// Whether this node leads.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.grant().is_some()
    }

    /// The token of the current term, if this node leads.
    #[must_use]
    pub fn token(&self) -> Option<Token> {
        self.grant().map(|grant| grant.token())
    }

    /// The grant of the current term, if this node leads. Long-running work should watch for its
    /// [loss](Grant::lost).
    #[must_use]
    pub fn grant(&self) -> Option<Grant> {
        // A fork must take no lock that a thread of its parent may have held.
        if self.office.shared().is_forked() {
            return None;
        }
        let latest = self.office.callers().latest_grant();
        // The machine learns of a deadline only when it runs again, so the clock has to decide.
        latest.filter(|grant| planted(Bug::LeadsUntilTold) || grant.is_valid())
    }

    /// Waits until this node's role differs from `known`, and returns the new one. A role is what
    /// [`token`](Self::token) returns: the token of the node's term, or `None` on a standby.
    ///
    /// ```no_run
    /// # async fn example(leading: ha_core::election::Leading) {
    /// let mut role = None;
    /// while let Ok(new) = leading.changed_from(role).await {
    ///     println!("{}", if new.is_some() { "accepts writes" } else { "refuses writes" });
    ///     role = new;
    /// }
    /// # }
    /// ```
    ///
    /// A role that has already passed when the caller asks is skipped.
    ///
    /// # Errors
    /// `Closed` after a shutdown, once the role is `None` and the caller knows it.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn changed_from(&self, known: Option<Token>) -> Result<Option<Token>, Error> {
        if known.is_none() {
            let began = self.office.callers().began.wait_for(self.office.shared(), |_| self.token()).await;
            let began = began.ok_or_else(|| closed("wait for a change of role", self.office.name().as_str()));
            return unless_stopping(began).await.map(Some);
        }
        if let Some(grant) = self.grant().filter(|grant| Some(grant.token()) == known) {
            grant.lost().await;
        }
        Ok(self.token())
    }
}

impl fmt::Debug for Leading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leading").field("election", self.office.name()).field("token", &self.token()).finish()
    }
}
