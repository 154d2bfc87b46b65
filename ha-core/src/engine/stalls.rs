//! Notes the requests of a machine and their answers, so that no machine has to report a stall.

use std::sync::Mutex;

use super::{Input, Output};
use crate::session::stalls::Subject::{Request, Watch};
use crate::session::stalls::{Access, Progress};
use crate::spi::{Outcome, WatchEvent};
use crate::sync::lock;
use crate::time::Instant;

pub(super) fn note_output<D>(progress: &Mutex<Progress>, output: &Output<D>) {
    match output {
        Output::Commit { tag, txn } => lock(progress).await_answer(Request(*tag), Access::of(txn)),
        Output::List { tag, .. } => lock(progress).await_answer(Request(*tag), Access::Read),
        Output::Watch { watch_id, .. } => lock(progress).await_answer(Watch(*watch_id), Access::Read),
        Output::Unwatch { watch_id } => _ = lock(progress).forget(Watch(*watch_id)),
        Output::Reconciled | Output::Deliver(_) => {}
    }
}

pub(super) fn note_input<R>(progress: &Mutex<Progress>, input: &Input<R>, now: Instant) {
    match input {
        Input::Committed { tag, outcome: Ok(Outcome::Committed(_)) }
        | Input::Listed { tag, listing: Ok(_) } => {
            lock(progress).on_success(Request(*tag));
        }
        Input::Committed { tag, outcome: Err(error) } | Input::Listed { tag, listing: Err(error) } => {
            lock(progress).on_failure(Request(*tag), error, now);
        }
        Input::Committed { tag, .. } | Input::Stale { tag } => _ = lock(progress).forget(Request(*tag)),
        Input::Watched { watch_id, event: WatchEvent::Interrupted } => {
            lock(progress).await_answer(Watch(*watch_id), Access::Read);
        }
        Input::Watched { watch_id, .. } => _ = lock(progress).forget(Watch(*watch_id)),
        Input::SessionDown => lock(progress).on_session_down(),
        Input::SessionUp { .. }
        | Input::Rollback { .. }
        | Input::Tick
        | Input::Closing
        | Input::Request(_) => {}
    }
}
