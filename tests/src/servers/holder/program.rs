//! The `main` of a holder process.

use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use ha_core::spi::Backend;
use ha_core::{Coordinator, Error, EventObserver};
use tokio::sync::{mpsc, watch};

use super::turns::Turns;
use super::{Settings, ghosts};
use crate::history::Event;
use crate::servers::Recorder;

/// The first argument that makes the test program a holder.
pub(super) const ARGUMENT: &str = "--holder-of-a-test";

/// How long the coordinator may take to shut down.
const SHUTDOWN: Duration = Duration::from_secs(10);

/// How long a released entry may stay in the store before it counts as a ghost.
const LET_GO: Duration = Duration::from_secs(5);

/// Runs a holder and returns its exit code, if this process was started as one. Returns `None`
/// otherwise.
///
/// `connect` builds a backend from the [URL](super::Site::url) that the test gave.
pub fn main(connect: impl Fn(&str) -> Arc<dyn Backend>) -> Option<ExitCode> {
    let mut arguments = std::env::args().skip(1);
    if arguments.next().as_deref() != Some(ARGUMENT) {
        return None;
    }
    let ended = arguments
        .next()
        .ok_or("the holder was started without its settings".into())
        .and_then(|settings| serve(&settings, connect));
    Some(match ended {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    })
}

fn serve(
    settings: &str,
    connect: impl Fn(&str) -> Arc<dyn Backend>,
) -> Result<(), Box<dyn std::error::Error>> {
    let settings: Settings = serde_json::from_str(settings)?;
    let recorder = Arc::new(Recorder::new(&settings.history, &settings.node, settings.incarnation)?);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let backend = connect(&settings.url);
    runtime.block_on(work(&settings, backend, recorder))?;
    Ok(())
}

/// Forwards the events of the coordinator to a task.
struct Forward(mpsc::UnboundedSender<ha_core::Event>);

impl EventObserver for Forward {
    fn on_event(&self, event: &ha_core::Event) {
        // The task is gone when the process ends.
        drop(self.0.send(event.clone()));
    }
}

/// Takes turns until the process is asked to end.
async fn work(settings: &Settings, backend: Arc<dyn Backend>, recorder: Arc<Recorder>) -> Result<(), Error> {
    // `Coordinator::events` would miss the first session, whose leftovers must be found too.
    let (forward, mut events) = mpsc::unbounded_channel();
    let coordinator = Coordinator::builder(Arc::clone(&backend))
        .report_to(Forward(forward))
        .namespace(&settings.namespace)
        .node(&settings.node)
        .ttl(settings.ttl)
        .connect_timeout(Duration::from_secs(60))
        .connect()
        .await?;
    // The test may send SIGTERM as soon as anything is recorded, so the signal is redirected first.
    if let Poll::Ready(ended) = pin!(coordinator.terminated()).poll(&mut Context::from_waker(Waker::noop())) {
        ended?;
        return coordinator.shutdown(SHUTDOWN).await;
    }
    let sessions = Arc::clone(&recorder);
    let (opened, latest) = watch::channel(String::new());
    tokio::spawn(async move {
        while let Some(event) = events.recv().await {
            eprintln!("{} {event:?}", Recorder::now());
            if let ha_core::Event::SessionOpened { session, ttl } = event {
                let ttl = u64::try_from(ttl.unwrap_or_default().as_nanos()).unwrap_or(u64::MAX);
                opened.send_replace(session.clone());
                sessions.record(Event::SessionOpened { session, ttl });
            }
        }
    });
    let turns = Arc::new(Turns::new(settings, &coordinator, Arc::clone(&recorder))?);
    let callers: Vec<_> = (0..settings.work.callers)
        .map(|_| {
            let turns = Arc::clone(&turns);
            tokio::spawn(async move { turns.take().await })
        })
        .collect();
    coordinator.terminated().await?;
    // Each holder releases its grant itself, so that the release is recorded. Each waiter gives up.
    turns.end();
    for caller in callers {
        // A caller that panicked has written to the standard error, and its records are still
        // checked.
        drop(caller.await);
    }
    // The session is still alive. Any entry that it has now would block others until the process
    // ends.
    let (collections, owner) =
        (ghosts::collections(settings.work.recipe, &settings.work.name), latest.borrow().clone());
    for ghost in ghosts::left(&*backend, &settings.namespace, collections, Some(&owner), LET_GO).await? {
        recorder.record(ghost);
    }
    coordinator.shutdown(SHUTDOWN).await
}
