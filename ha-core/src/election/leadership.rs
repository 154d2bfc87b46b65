//! The guard that the leader of an election holds.

use std::fmt;
use std::ops::Deref;

use super::office::Office;
use super::record::{Ending, Predecessor, TermEnd};
use super::state::{Request, TRANSFER};
use crate::engine::holding::Held;
use crate::error::Error;
use crate::failure::Failure;
use crate::names::Name;
use crate::session::commands::Successor;
use crate::session::{Grant, LossReason, closed};
use crate::supervisor::RETURNED;

/// The leadership of an election, while this node holds it. Derefs to [`Grant`]: watch
/// [`lost`](Grant::lost), and pass the [`token`](Grant::token) on. The token is the term.
///
/// Dropping it resigns in the background. Stop the protected work first, or use
/// [`Election::run`](super::Election::run), which does that.
#[must_use = "dropping leadership resigns it"]
pub struct Leadership {
    office: Office,
    id: u64,
    grant: Grant,
    predecessor: Predecessor,
    resigned: bool,
}

impl Leadership {
    pub(super) fn new(office: Office, id: u64, grant: Grant, predecessor: Predecessor) -> Self {
        Self { office, id, grant, predecessor, resigned: false }
    }

    /// A clone of the grant, for spawned tasks.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.grant.clone()
    }

    /// How the previous term ended, which shows whether its work may be half done.
    #[must_use]
    pub fn predecessor(&self) -> &Predecessor {
        &self.predecessor
    }

    /// Resigns, and returns once other nodes can be elected. Stop the protected work first.
    ///
    /// If the connection breaks, the resignation is retried until it is done or the session has
    /// ended.
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// The resignation continues in the background.
    pub async fn resign(self) -> Result<(), Error> {
        self.resign_as(None).await
    }

    /// Like [`resign`](Self::resign), but also stores `reason` in the
    /// [history of the terms](crate::inspect::ElectionInfo::terms). It is truncated to 200
    /// characters.
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// The resignation continues in the background.
    pub async fn resign_because(self, reason: &str) -> Result<(), Error> {
        self.resign_as(Some(Ending::new(TermEnd::Resigned, reason))).await
    }

    /// Like [`resign_because`](Self::resign_because), for a leader that cannot do its work. If no
    /// other node takes over, operators see that as a [problem](crate::inspect::Problem).
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// The resignation continues in the background.
    pub async fn fail(self, reason: &str) -> Result<(), Error> {
        self.resign_as(Some(Ending::new(TermEnd::Failed, reason))).await
    }

    async fn resign_as(mut self, ending: Option<Ending>) -> Result<(), Error> {
        if self.office.shared().is_forked() {
            return Ok(());
        }
        let (caller, done) = self.office.callers().changes.register();
        self.begin_resigning(Some(caller), ending);
        // If the answer never comes, the session has ended, and the leadership with it.
        drop(done.await);
        Ok(())
    }

    /// Hands leadership over to `node`. Stop the protected work first.
    ///
    /// If `node` is not a candidate, nothing changes, and the error returns the leadership. If the
    /// candidate vanishes after that check, leadership is resigned and the next candidate takes
    /// over.
    ///
    /// # Errors
    /// * `InvalidInput` if `node` is not a candidate.
    /// * The errors of listing the candidates.
    /// * `Unavailable` if the election has two stores, and one of them is away.
    /// * `SessionLost` if leadership was lost meanwhile.
    ///
    /// With the effect [`Unknown`](crate::Effect::Unknown), leadership may have been handed over
    /// despite the error.
    ///
    /// # Cancel safety
    /// The transfer may or may not be made. In both cases this node no longer leads.
    pub async fn transfer_to(self, node: &str) -> Result<(), Box<TransferError>> {
        let failed = |error, leadership| Box::new(TransferError { error, leadership });
        let target = match Name::parse_user("node", node) {
            Ok(target) => target,
            Err(error) => return Err(failed(error, Some(self))),
        };
        self.office.shared().refuse_fork(TRANSFER, self.name()).map_err(|error| failed(error, None))?;
        let (caller, mut done) = self.office.callers().changes.register();
        self.office.request(Request::Transfer { target, caller });
        let early = tokio::select! {
            biased;
            answer = &mut done => Some(answer),
            _ = self.grant.lost() => None,
        };
        let (answer, leadership) = match early {
            Some(answer) => (answer, Some(self)),
            None => {
                // The machine has found the successor and ended the grant, or the grant was lost.
                // Dropping the leadership resigns it, which completes a hand-over.
                drop(self);
                (done.await, None)
            }
        };
        let result = answer.unwrap_or_else(|_gone| Err(closed(TRANSFER, node)));
        result.map_err(|error| failed(error, leadership.filter(|leadership| leadership.is_valid())))
    }

    /// Makes the resignation name `successor`.
    pub(super) fn name_successor(&self, successor: Successor) {
        self.office.request(Request::StepDown { leadership: self.id, successor: Some(successor) });
    }

    /// Returns a second grant of this leadership, for work that a drain and a shutdown wait for.
    /// Returns `None` if the leadership is over, or the node is already drained.
    pub(crate) fn shelter(&self) -> Option<Grant> {
        let grant = self.grant.lasting().let_finish();
        let is_wanted = self.grant.is_valid() && !self.office.shared().commands().is_drained;
        (is_wanted && self.office.callers().set_shelter(self.id, Some(grant.clone()))).then_some(grant)
    }

    /// Removes the shelter. A drain then ends this leadership, also one that began meanwhile.
    pub(crate) fn expose(&self) {
        if !self.office.shared().is_forked() && self.office.callers().set_shelter(self.id, None) {
            self.office.request(Request::Exposed);
        }
    }

    fn begin_resigning(&mut self, caller: Option<u64>, ending: Option<Ending>) {
        let ending = ending.or_else(|| self.grant.loss().map(Ending::after)).unwrap_or(Ending::PLAIN);
        self.resigned = true;
        self.office.callers().end(self.office.shared(), self.id, LossReason::Released);
        self.office.callers().heartbeats.end_term(&self.grant);
        self.office.request(Request::Resign { leadership: self.id, caller, ending });
    }
}

impl Deref for Leadership {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.grant
    }
}

impl Held for Leadership {
    async fn give_up(self, ended: Option<&Result<(), Failure>>) -> Result<(), Error> {
        match ended {
            None => self.resign().await,
            Some(Ok(())) => self.resign_because(RETURNED).await,
            Some(Err(failure)) => self.fail(failure.reason()).await,
        }
    }
}

impl Drop for Leadership {
    fn drop(&mut self) {
        if !self.resigned && !self.office.shared().is_forked() {
            let panicked =
                std::thread::panicking().then(|| Ending::new(TermEnd::Failed, "its work panicked"));
            self.begin_resigning(None, panicked);
        }
    }
}

impl fmt::Debug for Leadership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leadership")
            .field("grant", &self.grant)
            .field("predecessor", &self.predecessor)
            .finish_non_exhaustive()
    }
}

/// Why [`Leadership::transfer_to`] failed, and the leadership if it is still held.
#[derive(Debug)]
#[non_exhaustive]
pub struct TransferError {
    /// The cause.
    pub error: Error,
    /// The leadership, if nothing was changed. `None` if it was resigned or lost during the
    /// transfer.
    pub leadership: Option<Leadership>,
}

impl fmt::Display for TransferError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.error, f)
    }
}

impl std::error::Error for TransferError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&self.error)
    }
}
