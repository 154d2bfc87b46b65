//! Runs one case on its own thread and runtime, within the time bound of the harness.

use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};

use super::patience::stretched;
use crate::case::Case;
use crate::fixtures::{Context, Opened, name};
use crate::harness::Harness;
use crate::panics::Panics;
use crate::timed_out;

/// How long the runner waits for the sessions of a case to close, and again for its runtime to
/// stop.
const TIDY_UP: Duration = Duration::from_secs(2);

/// A harness with virtual time has no margin for a busy machine. So its times are multiplied by this
/// for a case that needs real threads, and for the real time after which any case counts as hung.
const IN_REAL_TIME: u32 = 5;

/// The result of a case.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// The backend kept the guarantee.
    Passed,
    /// The case cannot run on this backend, for this reason.
    Ignored(String),
    /// The case failed with this message. It begins with `[timeout]` if the case only timed out.
    Failed(String),
}

/// Runs one case on a store of `harness`.
#[must_use]
pub fn judge(case: &'static Case, harness: &Arc<dyn Harness>) -> Verdict {
    let real = stretched(Arc::clone(harness), if harness.has_virtual_time() { IN_REAL_TIME } else { 1 });
    let bound = real.bound();
    let harness = if case.has_virtual_time(&**harness) { Arc::clone(harness) } else { real };
    let (sender, receiver) = mpsc::channel();
    let panics = Panics::silent();
    let of_case = panics.clone();
    let thread = std::thread::Builder::new().name(case.name.into()).spawn(move || {
        // The receiver is gone if the bound has passed.
        drop(sender.send(judge_here(case, &*harness, &of_case)));
    });
    if let Err(error) = thread {
        return Verdict::Failed(format!("cannot start a thread for the case: {error}"));
    }
    // The runtime of the case cancels it at the bound. A case that blocks its thread cannot be
    // cancelled, so the thread is left behind.
    match receiver.recv_timeout(bound + 2 * TIDY_UP) {
        Ok(verdict) => verdict,
        Err(RecvTimeoutError::Timeout) => {
            Verdict::Failed(panics.report_stuck(&format!("the case blocked its thread beyond {bound:?}")))
        }
        Err(RecvTimeoutError::Disconnected) => {
            Verdict::Failed("the thread of the case ended without a verdict".into())
        }
    }
}

fn judge_here(case: &'static Case, harness: &dyn Harness, panics: &Panics) -> Verdict {
    let store = match harness.store() {
        Ok(store) => store,
        Err(missing) => return Verdict::Failed(missing.to_string()),
    };
    let backend = store.connect_straight(&name("judge"));
    if let Some(reason) = case.unmet(backend.capabilities(), store.faults().as_deref()) {
        return Verdict::Ignored(reason);
    }
    panics.collect_on_this_thread();
    let runtime = match runtime(case.has_virtual_time(harness), panics.clone()) {
        Ok(runtime) => runtime,
        Err(error) => return Verdict::Failed(format!("cannot start a runtime for the case: {error}")),
    };
    let (bound, opened) = (harness.bound(), Opened::default());
    let run = async {
        let context = Context::new(harness, store, case, opened.clone());
        // The case is dropped after its timeout is recorded, because that can make its tasks fail.
        let mut running = (case.run)(context);
        if tokio::time::timeout(bound, &mut running).await.is_err() {
            timed_out(format!("the case did not end within {bound:?}"));
        }
    };
    let verdict = match panic::catch_unwind(AssertUnwindSafe(|| runtime.block_on(run))) {
        Ok(()) if panics.has_failed_assertion() => Verdict::Failed(panics.text()),
        Ok(()) => Verdict::Passed,
        Err(panic) => Verdict::Failed(panics.report_timeout(&*panic).unwrap_or_else(|| panics.text())),
    };
    // A store that is still cut off does not answer. That does not change the verdict.
    drop(runtime.block_on(async { tokio::time::timeout(TIDY_UP, opened.close()).await }));
    runtime.shutdown_timeout(TIDY_UP);
    verdict
}

fn runtime(has_virtual_time: bool, panics: Panics) -> std::io::Result<Runtime> {
    let mut builder =
        if has_virtual_time { Builder::new_current_thread() } else { Builder::new_multi_thread() };
    builder.start_paused(has_virtual_time).worker_threads(2).enable_all();
    builder.on_thread_start(move || panics.collect_on_this_thread()).build()
}
