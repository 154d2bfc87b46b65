//! Sends the waiting commits of a session together, so that they share a call and its flush.

use std::sync::Arc;

use ha_core::backend::{Attempt, Batcher, lock};
use ha_core::runtime::within;
use ha_core::{Error, ErrorKind};

use crate::call::Call;
use crate::error::{for_operation, malformed};
use crate::keys::bigint;
use crate::round::{Round, RoundResult, Verdict};
use crate::session::{CallKind, Checkout, SessionInner};
use crate::txn::{self, Request};

const COMMIT: &str = "commit";
/// What an operator sees of a batch whose commits write nothing.
const CHECK: &str = "check";

/// The commits of one session.
#[derive(Debug)]
pub(crate) struct Commits {
    batcher: Batcher<Part, Reply>,
    /// Blocked commits wait one at a time, so they need one further connection together.
    blocked: tokio::sync::Mutex<()>,
}

/// One copy of a transaction, for the epoch and the generation in which the kit has admitted it.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    pub(crate) request: Arc<Request>,
    pub(crate) epoch: u64,
    pub(crate) generation: u64,
}

/// What became of a [`Part`].
#[derive(Debug)]
enum Reply {
    Verdict(Verdict),
    /// Its epoch or its generation is over, so it was not applied.
    Outdated,
    /// There was no connection for it.
    NotSent(Error),
    /// Its call has failed. That can happen after the server has applied it.
    Failed(Error),
}

impl Commits {
    pub(crate) fn new() -> Self {
        Self { batcher: Batcher::serial(txn::WEIGHT_MAX), blocked: tokio::sync::Mutex::default() }
    }

    /// Sends one copy of a transaction.
    pub(crate) async fn send(&self, session: &Arc<SessionInner>, part: Part) -> Result<Attempt, Error> {
        let sender = Arc::clone(session);
        let send_batch = move |parts| send_batch(Arc::clone(&sender), parts);
        // Transactions on the same collection can share a batch, because the server has rounds.
        let reply = match self.batcher.send(&session.context, part.clone(), Vec::new(), send_batch).await {
            Some(Reply::Verdict(Verdict::Blocked)) => Box::pin(self.send_blocked(session, &part)).await,
            Some(reply) => reply,
            None => Reply::Failed(unavailable("the session has stopped sending")),
        };
        match reply {
            Reply::Verdict(Verdict::Decided(outcome)) => Ok(Attempt::Decided(outcome)),
            Reply::Verdict(Verdict::Held) => Err(held(session)),
            Reply::Verdict(Verdict::Blocked) => Ok(Attempt::NotApplied(unavailable(
                "a transaction that has checked this grant's fence does not finish its commit; look for \
                 it in pg_locks and pg_prepared_xacts",
            ))),
            Reply::Outdated => Ok(Attempt::Again),
            Reply::Failed(error) if part.request.may_write() && !is_over(&error) => {
                Ok(Attempt::Unknown(error))
            }
            Reply::Failed(error) | Reply::NotSent(error) if error.kind() == ErrorKind::Unavailable => {
                Ok(Attempt::NotApplied(error))
            }
            Reply::Failed(error) | Reply::NotSent(error) => Err(error),
        }
    }

    /// Sends a copy that waits for the user's transaction. It goes beside the batches, so that the
    /// other recipes of this process do not wait with it.
    async fn send_blocked(&self, session: &SessionInner, part: &Part) -> Reply {
        let waiting = within(&**session.context.runtime(), session.config().timeout, self.blocked.lock());
        let Some(_one_at_a_time) = waiting.await else { return Reply::Verdict(Verdict::Blocked) };
        let checkout = match session.check_out_concurrently(COMMIT, CallKind::Fences).await {
            Ok(checkout) => checkout,
            Err(error) => return Reply::NotSent(error),
        };
        let mut replies = send_call(session, checkout, std::slice::from_ref(part), Fences::Wait).await;
        replies.pop().unwrap_or_else(|| Reply::Failed(malformed(COMMIT, "it has no verdict")))
    }
}

/// What a call does about a user's transaction that is committing under one of its fences.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fences {
    Try,
    Wait,
}

async fn send_batch(session: Arc<SessionInner>, batch: Vec<Part>) -> Vec<Reply> {
    let mut replies = Vec::with_capacity(batch.len());
    for parts in txn::calls(&batch, |part| &part.request) {
        match session.check_out(COMMIT).await {
            Ok(checkout) => replies.extend(send_call(&session, checkout, parts, Fences::Try).await),
            Err(error) => {
                // The rest would each wait for a connection in vain.
                replies.resize_with(batch.len(), || Reply::NotSent(for_operation(&error, COMMIT)));
                break;
            }
        }
    }
    replies
}

/// Returns one reply for each of the `parts`.
async fn send_call(
    session: &SessionInner,
    checkout: Checkout<'_>,
    parts: &[Part],
    fences: Fences,
) -> Vec<Reply> {
    let call = session.call(COMMIT, "commit_batch");
    let epoch = session.context.epoch();
    let generation = call.known.generation();
    let is_open = session.context.end().reason().is_none();
    let is_current = |part: &Part| is_open && (part.epoch, part.generation) == (epoch, generation);
    let requests: Vec<&Request> =
        parts.iter().filter(|part| is_current(part)).map(|part| &*part.request).collect();
    let verdicts = if requests.is_empty() {
        checkout.give_back();
        Ok(Vec::new())
    } else {
        decide(session, checkout, call.with("waits", fences == Fences::Wait), epoch, &requests).await
    };
    let mut verdicts = verdicts.map(Vec::into_iter);
    let reply = |part| match &mut verdicts {
        _ if !is_current(part) => Reply::Outdated,
        Ok(verdicts) => verdicts.next().map_or(Reply::Outdated, Reply::Verdict),
        Err(error) => Reply::Failed(for_operation(error, COMMIT)),
    };
    parts.iter().map(reply).collect()
}

/// Returns one verdict for each request, or none at all if the server has left their epoch or their
/// generation.
async fn decide(
    session: &SessionInner,
    checkout: Checkout<'_>,
    mut call: Call,
    epoch: u64,
    requests: &[&Request],
) -> Result<Vec<Verdict>, Error> {
    let rounds = Round::all_of(requests);
    let generation = call.known.generation();
    if !requests.iter().any(|request| request.may_write()) {
        call.operation = CHECK;
    }
    call.work_sets = txn::distinct(requests, |request| &request.work_sets);
    let rows: Vec<_> = rounds.iter().map(|round| round.row(&lock(&session.bounds), generation)).collect();
    let call = call
        .with("epoch", bigint(epoch))
        .with("recipes", txn::distinct(requests, |request| &request.recipes))
        .with("rounds", rows);
    let answer = checkout.send::<Vec<RoundResult>>(call).await?;
    if answer.body.is_empty() {
        session.context.learn_epoch(epoch, answer.status.epoch.max(epoch));
        return Ok(Vec::new());
    }
    if answer.body.len() != rounds.len() {
        return Err(malformed(COMMIT, format!("{} rounds have {} results", rounds.len(), answer.body.len())));
    }
    let mut verdicts = Vec::with_capacity(requests.len());
    for (round, result) in rounds.iter().zip(answer.body) {
        let of_round = round.verdicts(result, &session.bounds, answer.lineage);
        verdicts.extend(of_round.map_err(|mismatch| malformed(COMMIT, mismatch))?);
    }
    Ok(verdicts)
}

/// Whether the server has said that the session is over. It has then applied nothing.
fn is_over(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::SessionLost | ErrorKind::Closed)
}

fn unavailable(reason: &str) -> Error {
    Error::new(ErrorKind::Unavailable, COMMIT).because(reason)
}

fn held(session: &SessionInner) -> Error {
    let lineage = session.lineage();
    Error::new(ErrorKind::Recovering, COMMIT)
        .because("grants are held back after a restart, a promotion or a restore; try later")
        .with_until(lineage.hold_until().unwrap_or(session.context.now()))
        .with_lineage(lineage)
}
