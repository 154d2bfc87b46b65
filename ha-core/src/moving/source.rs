//! The steps of a move on its source.

use super::Progress;
use super::checks::{self, Obstacles};
use super::ledger::{Decision, Namespace};
use super::link::Link;
use super::read::Reader;
use super::run::{Run, if_source_is_full};
use super::scan::Scan;
use super::sessions;
use super::target::Target;
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::session::format::{Closure, Retirement, Stage};
use crate::spi::Txn;

pub(super) struct Source<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) link: &'a Link,
    pub(super) namespace: Namespace,
}

impl<'a> Source<'a> {
    /// Fails unless the store has the data of the namespace.
    pub(super) async fn read(run: &'a Run<'a>, link: &'a Link) -> Result<Self, Error> {
        let source = Self::read_even_if_empty(run, link).await?;
        source.check_exists().await.map(|()| source)
    }

    pub(super) async fn read_even_if_empty(run: &'a Run<'a>, link: &'a Link) -> Result<Self, Error> {
        let source = Self { run, link, namespace: Namespace::read(link).await? };
        if let Some(Closure::Arriving { from, .. } | Closure::CalledOff { from, .. }) =
            &source.namespace.closed
        {
            let name = run.mover.namespace.as_str();
            let reason =
                format!("{name:?} was to come here from {from}, and has not; did you swap the urls?");
            return Err(source.unreadable().because(reason));
        }
        Ok(source)
    }

    pub(super) async fn check_exists(&self) -> Result<(), Error> {
        // Producers can fill a namespace that no node has used.
        if self.namespace.stamp.is_some() || Scan::new(self.link).next().await?.is_some() {
            return Ok(());
        }
        let name = self.run.mover.namespace.as_str();
        Err(self.unreadable().because(format_args!(
            "it has no namespace {name:?}; check the url and the namespace. If it has lost its data, restore a \
             backup, or during a move, call the move off"
        )))
    }

    fn unreadable(&self) -> Error {
        self.link.refusal(ErrorKind::InvalidInput, "read the namespace from")
    }

    /// Identifies the source until it is retired.
    pub(super) fn origin(&self) -> String {
        format!("{} {}", self.namespace.created(), self.link.name)
    }

    pub(super) async fn reader(&self, scan: Scan<'a>) -> Result<Reader<'a>, Error> {
        Reader::of_source(scan, self.namespace.token_base).await
    }

    pub(super) fn stage(&self) -> Option<Stage> {
        self.namespace.retirement()?.stage
    }

    /// Whether the move `id` was called off here.
    pub(super) async fn has_called_off(&self, id: &str) -> Result<bool, Error> {
        Ok(Decision::read(self.link, id).await? == Some(Decision::CalledOff))
    }

    /// Identifies the sealed state, which the hand-over does not change.
    pub(super) fn seal_revision(&self) -> u64 {
        match self.stage() {
            Some(Stage::HandedOver { seal, .. }) => seal,
            _ => self.namespace.revision(),
        }
    }

    /// Refuses new processes. An export has no target `to`.
    pub(super) async fn retire(&mut self, id: &str, to: Option<&str>) -> Result<(), Error> {
        if self.namespace.retired_by() != Some(id) {
            let retirement = Retirement {
                id: id.to_owned(),
                to: to.map(str::to_owned),
                is_sealed: false,
                // Only the hooks show whether the parent of a guest lives.
                admits_guests: self.link.has_hooks(),
                stage: to.map(|_| Stage::Revocable),
            };
            self.namespace
                .set(self.link, Some(Closure::Retired(retirement)))
                .await
                .map_err(if_source_is_full)?;
        }
        self.run.report(if to.is_some() { &Progress::Retired } else { &Progress::RetiredForExport });
        Ok(())
    }

    /// Waits until nothing can write, and records that. It gives up if the claim on `target` ends.
    pub(super) async fn seal(&mut self, target: Option<&Target<'_>>) -> Result<(), Error> {
        if self.namespace.retirement().is_none_or(|retirement| retirement.is_sealed) {
            return Ok(());
        }
        let claim = target.map(|target| (&target.copying, target.link));
        sessions::wait_out_with_guests(self.run, self.link, &mut self.namespace, claim).await?;
        // Only now, so that producers fail for no longer than the copy takes.
        self.namespace.refuse_producers(self.link).await?;
        self.link.flush().await?;
        self.check_hidden_data().await?;
        self.change(|retirement| retirement.is_sealed = true).await
    }

    /// A node that was killed can have left such data since the checks.
    async fn check_hidden_data(&self) -> Result<(), Error> {
        let mut obstacles = Obstacles::default();
        checks::note_hidden_data(self, &mut obstacles).await?;
        obstacles.into_result().map_err(|error| {
            let reason =
                format!("{}; first call the move off, or reopen the source of an export", error.reason());
            error.because(reason)
        })
    }

    /// Makes the next attempt wait again, and take a new revision for the tokens.
    pub(super) async fn unseal(&mut self) -> Result<(), Error> {
        self.change(|retirement| retirement.is_sealed = false).await
    }

    /// Whether a node has come later than a backend without hooks lets a move wait for.
    pub(super) async fn has_stragglers(&self) -> Result<bool, Error> {
        Ok(!self.link.has_hooks() && !sessions::nodes(self.link).await?.is_empty())
    }

    /// Lets the target open, whose tokens will begin at `first_token`. No call-off here succeeds afterwards.
    pub(super) async fn hand_over(&mut self, first_token: u64) -> Result<(), Error> {
        if self.stage() == Some(Stage::Revocable) {
            let stage = Stage::HandedOver { seal: self.seal_revision(), first_token };
            self.change(|retirement| retirement.stage = Some(stage)).await?;
        }
        self.confirm().await
    }

    /// Checks that the record still stands, on the server that decides.
    pub(super) async fn confirm(&self) -> Result<(), Error> {
        self.link.confirm().await?;
        self.namespace.check_unchanged(self.link).await
    }

    /// Opens the namespace. It records the end of its move, so that no running command retires it again.
    pub(super) async fn reopen(&mut self) -> Result<(), Error> {
        let mut txn = Txn::new();
        if let Some(Retirement { id, stage: Some(Stage::Revocable), .. }) = self.namespace.retirement()
            && !self.has_called_off(id).await?
        {
            txn = Decision::CalledOff.make(id)?;
        }
        self.namespace.open_with(txn, self.link).await.map_err(if_source_is_full)
    }

    /// The bound of all tokens. `reader` has read the sealed namespace.
    pub(super) fn last_token(&self, reader: &Reader<'_>) -> u64 {
        let base = if planted(Bug::MoveDropsTokenBase) { 0 } else { self.namespace.token_base };
        self.namespace.revision().max(reader.largest_step).saturating_add(base)
    }

    async fn change(&mut self, edit: impl FnOnce(&mut Retirement)) -> Result<(), Error> {
        let Some(mut retirement) = self.namespace.retirement().cloned() else { return Ok(()) };
        edit(&mut retirement);
        self.namespace.set(self.link, Some(Closure::Retired(retirement))).await.map_err(if_source_is_full)
    }
}
