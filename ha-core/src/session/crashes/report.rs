//! Reports a crash that is proven: records it for operators, and ends the session.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::record::{Crash, CrashRecord, Listed, Neighbour, crashes, encode, host};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::runtime::{Backoff, Process, within};
use crate::session::{Client, Event, Shared};
use crate::spi::{Naming, Outcome, Page, Txn};
use crate::visible::Visible;

/// How long the end of a session waits for its record. No safety rests on the record.
const RECORD_PATIENCE: Duration = Duration::from_millis(100);
/// How many of the newest records stay.
const KEPT: usize = 256;
/// One report in this many deletes older records. A reporter may live for one report only, so chance
/// decides instead of a counter.
const PRUNE_ODDS: u64 = 16;

/// Reports the crash of `dead`, and retries until its entry is `gone`.
pub(super) async fn until_gone(client: Arc<Client>, dead: Listed, gone: CancellationToken) {
    let Some(Some(_)) = gone.run_until_cancelled(record(&client, &dead)).await else { return };
    if planted(Bug::CrashEndsNewSession) {
        return super::defects::end_by_name(&client, &dead.neighbour.node).await;
    }
    let session = dead.session;
    let (runtime, mut backoff) = (&**client.shared().runtime(), Backoff::urgent());
    while let Err(error) = client.end(session.clone()).await {
        if !error.is_transient() {
            return log::warn!(%error, %session, "cannot end the session of a crashed process; its ttl applies");
        }
        if gone.run_until_cancelled(backoff.wait(runtime)).await.is_none() {
            return;
        }
    }
    prune_sometimes(&client).await;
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
    let (client, mut reported) = (Client::of(shared), Vec::new());
    let mut page = Some(Page::by_name(Page::MAX_LIMIT));
    while let Some(asked) = page {
        let listing = client.list(host.clone(), asked).await?;
        let neighbours = listing.entries().iter().filter_map(Listed::of);
        for dead in neighbours.filter(|it| it.neighbour.process != *own) {
            if is_dead(&dead.neighbour)
                && let Some(crash) = record(&client, &dead).await
            {
                client.end(dead.session).await?;
                prune_sometimes(&client).await;
                reported.push(crash);
            }
        }
        let last = listing.entries().last().filter(|_| listing.has_more());
        page = last.map(|last| Page::after(last.key().name().clone(), Page::MAX_LIMIT));
    }
    Ok(reported)
}

/// Stores and logs the crash. Returns `None` if the session is over, as after a clean shutdown.
async fn record(client: &Arc<Client>, dead: &Listed) -> Option<Crash> {
    let shared = client.shared();
    let crash = Crash {
        node: dead.neighbour.node.clone(),
        session: dead.session.to_string(),
        reported_by: shared.identity().node.as_str().to_owned(),
        time: shared.timestamp(),
    };
    let key = crashes().key(Name::internal(format!("{}-{}", dead.session, shared.life()?.session().id())));
    let value = CrashRecord { crash, since: dead.neighbour.since, revision: dead.stamp.created() };
    let txn = Txn::new().held(dead.stamp.clone()).create_persistent(key, encode(&value), Naming::Reusable);
    match within(&**shared.runtime(), RECORD_PATIENCE, client.commit(txn)).await {
        Some(Ok(Outcome::Conflict(_))) => return None,
        Some(Err(error)) => log::debug!(%error, "cannot record a crash"),
        Some(Ok(Outcome::Committed(_))) | None => {}
    }
    let Crash { node, session, reported_by, .. } = &value.crash;
    log::warn!(
        crashed = %Visible(node), pid = dead.neighbour.process.pid, %session, reported_by = %Visible(reported_by),
        "a process on this host has crashed; ending its session"
    );
    shared.emit(Event::CrashReported { node: node.clone(), session: session.clone() });
    Some(value.crash)
}

async fn prune_sometimes(client: &Arc<Client>) {
    if !client.shared().runtime().random().is_multiple_of(PRUNE_ODDS) {
        return;
    }
    let page = Page::newest(KEPT + client.shared().capabilities().operations_max.min(KEPT));
    // After a failure, a later report deletes them.
    let Ok(listing) = client.list(crashes(), page).await else { return };
    let old = listing.entries().get(KEPT..).unwrap_or_default();
    if !old.is_empty() {
        drop(
            client.commit(old.iter().fold(Txn::new(), |txn, entry| txn.delete(entry.stamp().clone()))).await,
        );
    }
}
