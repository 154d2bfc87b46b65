//! Measures how soon an idle client notices that a session has expired.

use std::sync::Arc;
use std::time::Duration;

use ha_core::ErrorKind;
use ha_core::runtime::IoThread;
use ha_core::spi::{Collection, Name, Naming, SessionRequest, Txn, WatchEvent, WatchTarget};

use super::{Failure, Subject, failed, figure, now};

const ROUNDS: usize = 5;
const TTL: Duration = Duration::from_secs(3);
const PATIENCE: Duration = Duration::from_secs(30);
/// The ttl of the watching session. It must outlast a round, and a new server holds grants back for
/// no longer.
const IDLE_TTL: Duration = Duration::from_secs(40);

/// Prints the worst delay between the end of a ttl and the watch event that removes the session's
/// entry. The session is never renewed, and the watcher is otherwise idle.
pub(super) async fn noticed<S: Subject>(address: &str) -> Result<(), Failure> {
    let (backend, thread) = (S::backend(address)?, IoThread::start()?);
    let open = async |node: &str, ttl| {
        let runtime = Arc::new(thread.runtime());
        let request = SessionRequest::observer(Name::parse("bench")?, Name::parse(node)?, runtime);
        backend.open_session(request.with_ttl(ttl)).await
    };
    let idle = open("idle", IDLE_TTL).await?;
    let mut worst = f64::NEG_INFINITY;
    for round in 0..ROUNDS {
        let key = Collection::parse(&["expiry"])?.key(Name::parse(&round.to_string())?);
        let entry = Txn::new().create_owned(key.clone(), "", Naming::Reusable);
        let (opening, _doomed) = loop {
            idle.renew().await?;
            let opening = now();
            let doomed = open("doomed", TTL).await?;
            match doomed.commit(entry.clone()).await {
                Ok(_) => break (opening, doomed),
                // A server that has just started holds grants back.
                Err(error) if error.kind() == ErrorKind::Recovering => tokio::time::sleep(TTL / 3).await,
                Err(error) => return Err(error.into()),
            }
        };
        let mut watch = idle.watch(WatchTarget::Entry(key));
        let gone = async {
            while let Some(event) = watch.next().await {
                let is_gone = match event {
                    WatchEvent::Snapshot { entries, .. } => entries.is_empty(),
                    WatchEvent::Changed { .. } => true,
                    _ => false,
                };
                if is_gone {
                    return Ok(now());
                }
            }
            Err(failed("watch the entry of the expiring session"))
        };
        let at =
            tokio::time::timeout(PATIENCE, gone).await.map_err(|_late| failed("see a session end"))??;
        worst = worst.max(at.duration_since(opening).as_secs_f64() - TTL.as_secs_f64());
    }
    figure::<S>("expiry_noticed_after_ttl", worst, "seconds", S::TARGETS.expiry);
    Ok(())
}
