//! The task that campaigns for one half, and holds it until it is told to release it.

use std::pin::pin;
use std::sync::{Arc, Weak};

use tokio::sync::oneshot;

use super::Side;
use super::state::{HalfEvent, Request, State};
use crate::election::leadership::Leadership;
use crate::election::office::Office;
use crate::election::state::{self as one_store, Candidacy};
use crate::engine::Engine;
use crate::session::Standing;
use crate::session::commands::Successor;
use crate::sync::lock;

/// Starts the task on the coordinator of `half`. Its last event is always [`HalfEvent::Gone`].
pub(super) fn hold(
    pair: &Arc<Engine<State>>,
    side: Side,
    half: &Arc<Engine<one_store::State>>,
    candidacy: Candidacy,
    released: oneshot::Receiver<Option<Successor>>,
) {
    let mut reporter = Reporter { pair: Arc::downgrade(pair), side, is_finished: false };
    let office = Office::OneStore(Arc::clone(half));
    let task = async move {
        run(&office, candidacy, released, &reporter).await;
        reporter.finish();
    };
    half.shared().runtime().spawn("half", half.shared().in_span(task));
}

async fn run(
    office: &Office,
    candidacy: Candidacy,
    mut released: oneshot::Receiver<Option<Successor>>,
    reporter: &Reporter,
) {
    let elected = tokio::select! {
        biased;
        _ = &mut released => return,
        elected = office.campaign(candidacy) => elected,
    };
    let leadership = match elected {
        Ok(leadership) => leadership,
        Err(error) => return reporter.report(HalfEvent::Refused(error)),
    };
    reporter.report(HalfEvent::Granted(leadership.grant()));
    let successor = tokio::select! {
        biased;
        successor = &mut released => successor,
        () = follow(&leadership, office, reporter) => released.await,
    };
    if let Ok(Some(successor)) = successor {
        leadership.name_successor(successor);
    }
    // A resignation ends with the session at the latest, and so has no error.
    drop(leadership.resign().await);
}

/// Reports each change of the standing of `half`, until it is lost.
async fn follow(half: &Leadership, office: &Office, reporter: &Reporter) {
    let mut lost = pin!(half.lost());
    let mut is_suspect = false;
    let reason = loop {
        tokio::select! {
            biased;
            reason = &mut lost => break reason,
            () = half.life().until_certain(), if is_suspect => {}
            _ = half.suspect(), if !is_suspect => {}
        }
        is_suspect = match half.standing() {
            Standing::Healthy => false,
            Standing::Suspect { .. } => true,
            Standing::Lost(reason) => break reason,
        };
        reporter.report(HalfEvent::Suspect(is_suspect));
    };
    let successor = lock(&office.callers().successor).take();
    reporter.report(HalfEvent::Lost { reason, successor });
}

struct Reporter {
    pair: Weak<Engine<State>>,
    side: Side,
    is_finished: bool,
}

impl Reporter {
    fn finish(&mut self) {
        self.is_finished = true;
    }

    fn report(&self, event: HalfEvent) {
        if let Some(pair) = self.pair.upgrade() {
            pair.request(Request::Half { side: self.side, event });
        }
    }
}

impl Drop for Reporter {
    fn drop(&mut self) {
        self.report(HalfEvent::Gone { is_stopped: !self.is_finished });
    }
}
