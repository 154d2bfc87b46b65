//! Repeats the call behind `hactl status --check`, while a browser is open.
//!
//! A check reads every object. The pause after it grows with their number, so the load on the store
//! does not.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::Instant;

use crate::shared::{Shared, within};

/// The shortest pause. On etcd, each check also fetches the metrics of a member.
const PAUSE_MIN: Duration = Duration::from_secs(2);
/// With this pause for each object, checks read 200 objects a second on average.
const PAUSE_PER_OBJECT: Duration = Duration::from_millis(5);
/// The problems count as unknown while a check takes this much longer than its pause.
const PATIENCE: Duration = Duration::from_secs(15);
/// A slow check still gets this long to finish, because the next one would be no faster.
const PATIENCE_MAX: Duration = Duration::from_secs(120);

/// Starts the task. It ends when `shared` is dropped or closing.
pub(crate) fn start(shared: &Arc<Shared>) {
    tokio::spawn(run(Arc::downgrade(shared)));
}

async fn run(console: Weak<Shared>) {
    while let Some(shared) = console.upgrade().filter(|shared| !shared.is_closing()) {
        let mut news = shared.news.subscribe();
        let has_audience = shared.mirror().has_audience(shared.now());
        if !has_audience {
            shared.mirror().stop_checks();
            drop(shared);
            drop(news.changed().await);
            continue;
        }
        let pause = check(&shared).await;
        shared.news.send_replace(());
        drop(shared);
        tokio::time::sleep(pause).await;
    }
}

/// Runs one check, and returns the pause before the next.
async fn check(shared: &Shared) -> Duration {
    let began = Instant::now();
    let inspect = shared.coordinator.inspect();
    shared.mirror().begin_check();
    let mut reading = Box::pin(inspect.problems());
    let patience = PATIENCE + pause(shared);
    let result = match tokio::time::timeout(patience, &mut reading).await {
        Ok(result) => result,
        Err(_elapsed) => {
            shared.mirror().fail_check("its answers are too slow".to_owned());
            within(PATIENCE_MAX, reading).await
        }
    };
    match result {
        Ok(report) => {
            shared.mirror().finish_check(shared.now(), report.problems);
            pause(shared)
        }
        Err(error) => {
            tracing::debug!(%error, "the console cannot check for problems");
            shared.mirror().fail_check(error.to_string());
            // A check that has failed early has cost the store little.
            began.elapsed().clamp(PAUSE_MIN, pause(shared))
        }
    }
}

fn pause(shared: &Shared) -> Duration {
    let objects = u32::try_from(shared.mirror().objects()).unwrap_or(u32::MAX);
    PAUSE_MIN.max(PAUSE_PER_OBJECT * objects)
}
