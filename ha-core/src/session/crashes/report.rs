//! Reports a crash that is proven: records it for operators, and ends the session.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::maybe_done;
use tokio_util::sync::CancellationToken;

use super::record::{Crash, CrashRecord, Listed, Neighbour, crashes, encode, host};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::runtime::{Backoff, Process, within};
use crate::session::{Client, Event, Shared};
use crate::spi::{Naming, Outcome, Page, Revision, Txn};
use crate::visible::Visible;

/// How long the end of a session waits for its record. No safety rests on the record.
const RECORD_PATIENCE: Duration = Duration::from_millis(500);
/// How many of the newest records stay. On Kubernetes each commit rewrites them all.
const KEPT: usize = 64;
/// One report in this many deletes older records. A reporter may live for one report only, so chance
/// decides instead of a counter.
const PRUNE_ODDS: u64 = 16;

/// Reports the crash of `dead`, and retries until its entry is `gone`.
pub(super) async fn until_gone(client: Arc<Client>, dead: Listed, gone: CancellationToken) {
    if planted(Bug::CrashEndsNewSession) {
        return super::defects::end_by_name(&client, &dead.neighbour.node).await;
    }
    let runtime = &**client.shared().runtime();
    let mut backoff = Backoff::urgent();
    while let Err(error) = report(&client, &dead).await {
        if !error.is_transient() {
            return log::warn!(%error, "cannot end the session of a crashed process; its ttl applies");
        }
        if gone.run_until_cancelled(backoff.wait(runtime)).await.is_none() {
            return;
        }
    }
}

/// See [`Coordinator::report_crashes`](crate::Coordinator::report_crashes).
pub(crate) async fn report_where(
    shared: &Arc<Shared>,
    own: &Process,
    mut is_dead: impl FnMut(&Neighbour) -> bool,
) -> Result<Vec<Crash>, Error> {
    let host = host(own).ok_or_else(|| {
        Error::new(ErrorKind::Unsupported, "report crashes")
            .because("this process cannot identify its host; that needs Linux, and its own /proc")
    })?;
    let client = Client::of(shared);
    let mut reported = Vec::new();
    let mut page = Some(Page::by_name(Page::MAX_LIMIT));
    while let Some(asked) = page {
        let listing = client.list(host.clone(), asked).await?;
        let neighbours = listing.entries().iter().filter_map(Listed::of);
        for dead in neighbours.filter(|it| it.neighbour.process != *own) {
            if is_dead(&dead.neighbour) {
                reported.extend(report(&client, &dead).await?);
            }
        }
        let last = if listing.has_more() { listing.entries().last() } else { None };
        page = last.map(|last| Page::after(last.key().name().clone(), Page::MAX_LIMIT));
    }
    Ok(reported)
}

/// Records the crash, and ends the session. Returns `None` if the session was over, as after a clean
/// shutdown. It can be repeated.
async fn report(client: &Arc<Client>, dead: &Listed) -> Result<Option<Crash>, Error> {
    let shared = client.shared();
    let name = format!("{}-{}", dead.session, client.life("report a crash")?.session().id());
    let crash = Crash {
        node: dead.neighbour.node.clone(),
        session: dead.session.to_string(),
        reported_by: shared.identity().node.as_str().to_owned(),
        time: shared.timestamp(),
    };
    let mut finds_it_over = Box::pin(maybe_done(record(client, Name::internal(name), crash.clone(), dead)));
    within(&**shared.runtime(), RECORD_PATIENCE, finds_it_over.as_mut()).await;
    if finds_it_over.as_mut().output_mut() == Some(&mut true) {
        return Ok(None);
    }
    tokio::join!(biased; client.end(dead.session.clone()), finds_it_over).0?;
    prune_sometimes(client).await;
    Ok(Some(crash))
}

/// Stores the crash, and announces it if its session still existed. Returns whether that was over.
async fn record(client: &Arc<Client>, name: Name, crash: Crash, dead: &Listed) -> bool {
    let value = CrashRecord { crash, since: dead.neighbour.since, revision: Revision::default() };
    let txn = Txn::new().held(dead.stamp.clone());
    let txn = txn.create_persistent(crashes().key(name), encode(&value), Naming::Reusable);
    let Crash { node, session, reported_by, .. } = value.crash;
    match client.commit(txn).await {
        Ok(Outcome::Committed(_)) => {
            log::warn!(
                crashed = %Visible(&node), pid = dead.neighbour.process.pid, %session,
                reported_by = %Visible(&reported_by), "a process on this host has crashed; ending its session"
            );
            client.shared().emit(Event::CrashReported { node, session });
        }
        // Otherwise an earlier attempt has stored the record.
        Ok(Outcome::Conflict(conflict)) => return conflict.keys.contains(dead.stamp.key()),
        Err(error) => log::info!(%error, exited = %Visible(&node), "cannot record the exit of a neighbour"),
    }
    false
}

async fn prune_sometimes(client: &Arc<Client>) {
    if !client.shared().runtime().random().is_multiple_of(PRUNE_ODDS) {
        return;
    }
    let page = Page::newest(KEPT + client.shared().capabilities().operations_max.min(2 * KEPT));
    // After a failure, a later report deletes them.
    let Ok(listing) = client.list(crashes(), page).await else { return };
    let old = listing.entries().get(KEPT..).unwrap_or_default();
    if !old.is_empty() {
        drop(
            client.commit(old.iter().fold(Txn::new(), |txn, entry| txn.delete(entry.stamp().clone()))).await,
        );
    }
}
