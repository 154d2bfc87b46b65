//! One command of a mover: its runtime, its sessions, and its retries.
//!
//! An *attempt* reads both stores, and does what is left. So a lost session, a rollback and a conflict
//! all lead to the same place as a killed process does: to the next attempt.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use super::link::{Access, Link};
use super::{Endpoint, Mover, Progress};
use crate::error::{Error, ErrorKind};
use crate::runtime::{Backoff, IoThread, Runtime};
use crate::sync::lock;

/// How often a command makes a copy that turns out to differ.
const COPIES: u32 = 3;

pub(super) struct Run<'a> {
    pub(super) mover: &'a Mover,
    pub(super) runtime: Arc<dyn Runtime>,
    /// Identifies this command, and the move that it begins.
    pub(super) id: String,
    claim: Mutex<Option<Claim>>,
    /// Whether nodes may be waiting for this command, so that it must not give up.
    has_begun: AtomicBool,
    bad_copies: AtomicU32,
    cautions: Mutex<BTreeSet<String>>,
    links: Mutex<Vec<Arc<Link>>>,
    _thread: Option<IoThread>,
}

/// The move that this command has last tried to make its own.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub(super) id: String,
    /// Whether the store has acknowledged that.
    pub(super) is_confirmed: bool,
    /// Whether this command has tried to decide the move, so that the target may have opened.
    pub(super) may_be_done: bool,
}

impl<'a> Run<'a> {
    pub(super) fn begin(mover: &'a Mover) -> Result<Self, Error> {
        let (runtime, thread) = match &mover.runtime {
            Some(runtime) => (Arc::clone(runtime), None),
            None => {
                let thread = IoThread::start()?;
                (Arc::new(thread.runtime()) as Arc<dyn Runtime>, Some(thread))
            }
        };
        Ok(Self {
            mover,
            id: format!("{:016x}", runtime.random()),
            runtime,
            claim: Mutex::default(),
            has_begun: AtomicBool::new(false),
            bad_copies: AtomicU32::new(0),
            cautions: Mutex::default(),
            links: Mutex::default(),
            _thread: thread,
        })
    }

    /// Opens a session that lasts until the end of the attempt.
    pub(super) async fn connect(&self, endpoint: &Endpoint, access: Access) -> Result<Arc<Link>, Error> {
        let link = Arc::new(Link::open(self.mover, &self.runtime, endpoint, access).await?);
        lock(&self.links).push(Arc::clone(&link));
        Ok(link)
    }

    /// Opens a session that can write the record of a source.
    pub(super) async fn connect_source(&self, endpoint: &Endpoint) -> Result<Arc<Link>, Error> {
        self.connect(endpoint, Access::Write).await.map_err(if_source_is_full)
    }

    /// Makes attempts until one succeeds, or fails for good. Each attempt has its own sessions.
    pub(super) async fn retry<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        self.retry_step(|| async { self.finish(Box::pin(attempt()).await).await }).await
    }

    /// Like [`retry`](Self::retry), but sessions stay open. An export connects with it, because it cannot
    /// take back what it has written, and so has only one attempt.
    pub(super) async fn retry_step<T, F>(&self, step: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let give_up = self.runtime.now() + self.mover.connect_timeout;
        let mut backoff = Backoff::urgent();
        loop {
            let error = match step().await {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            let may_pass =
                (error.is_transient() || error.kind() == ErrorKind::SessionLost) && !error.is_store_full();
            let has_begun = self.has_begun.load(Ordering::Relaxed);
            if !may_pass || (!has_begun && self.runtime.now() >= give_up) {
                return Err(if has_begun { unfinished(error) } else { error });
            }
            self.report(&Progress::Retrying { cause: error.to_string() });
            backoff.wait(&*self.runtime).await;
        }
    }

    /// Closes the sessions of an attempt, and returns its `outcome`.
    pub(super) async fn finish<T>(&self, outcome: T) -> T {
        let links = std::mem::take(&mut *lock(&self.links));
        futures_util::future::join_all(links.iter().map(|link| link.close())).await;
        outcome
    }

    /// Call it before the first write of an attempt.
    pub(super) fn begin_changes(&self) {
        self.has_begun.store(true, Ordering::Relaxed);
    }

    pub(super) fn begin_claim(&self, id: &str) {
        self.begin_changes();
        let mut claim = lock(&self.claim);
        if claim.as_ref().is_none_or(|claim| claim.id != id) {
            *claim = Some(Claim { id: id.to_owned(), is_confirmed: false, may_be_done: false });
        }
    }

    pub(super) fn confirm_claim(&self) {
        lock(&self.claim).iter_mut().for_each(|claim| claim.is_confirmed = true);
    }

    pub(super) fn begin_decision(&self) {
        lock(&self.claim).iter_mut().for_each(|claim| claim.may_be_done = true);
    }

    pub(super) fn claim(&self) -> Option<Claim> {
        lock(&self.claim).clone()
    }

    /// The error for a copy that differs from its original. The first few lead to another attempt.
    pub(super) fn bad_copy(&self, target: &Link) -> Error {
        let is_final = self.bad_copies.fetch_add(1, Ordering::Relaxed) + 1 >= COPIES;
        Error::new(if is_final { ErrorKind::Corrupt } else { ErrorKind::Unavailable }, "verify the copy on")
            .on(&target.name)
            .because("it differs from the original; does another program write to either store?")
    }

    pub(super) fn report(&self, progress: &Progress) {
        (self.mover.on_progress)(progress);
    }

    /// Reports something that the operator has to know, once.
    pub(super) fn caution(&self, text: impl fmt::Display) {
        let text = text.to_string();
        if lock(&self.cautions).insert(text.clone()) {
            self.report(&Progress::Caution { text });
        }
    }
}

/// Adds why the source of a move needs room.
pub(super) fn if_source_is_full(error: Error) -> Error {
    if !error.is_store_full() {
        return error;
    }
    let reason = format!(
        "{}; a source needs a few KiB to record its move, so make that much room first, or raise its limit",
        error.reason()
    );
    error.because(reason)
}

/// Adds what to do about an error of a store. The errors of the protocol say that themselves.
fn unfinished(error: Error) -> Error {
    if matches!(error.kind(), ErrorKind::InUse | ErrorKind::InvalidInput) {
        return error;
    }
    let reason =
        format!("{}; the command is unfinished, so run it again, or call the move off", error.reason());
    error.because(reason)
}
