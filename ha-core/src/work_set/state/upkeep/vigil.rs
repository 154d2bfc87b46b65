//! Waits for a vanished worker whose claims [outlast](super::super::finish) its session.
//!
//! The wait begins when the store confirms that the worker's entry is absent, because the watch may
//! lag behind its creation. It is counted on the local clock, so each process waits by itself. A
//! rollback can restore the entry, and begins all waits anew. A [reported
//! crash](crate::session::crashes) needs no wait.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::defects::{Bug, planted};
use crate::log;
use crate::names::Name;
use crate::session::bridge;
use crate::session::crashes::crashes;
use crate::spi::{Committed, Listing, Page, Stamp, Txn};
use crate::time::Instant;
use crate::visible::Visible;
use crate::work_set::state::Core;
use crate::work_set::state::shared::workers::session_of;

#[derive(Debug, Default)]
pub(crate) struct Vigil {
    absent: BTreeMap<Name, Absence>,
    /// When the first wait ends.
    next_end: Option<Instant>,
    /// The settings when the waits began. Later ones may give the keys of the waiting claims more room.
    settings: Option<Stamp>,
}

#[derive(Debug)]
struct Absence {
    /// `None` if the crash of the worker is proven.
    since: Option<Instant>,
    /// Whether a list of the worker was met since the last [`prune`](Vigil::prune).
    is_needed: bool,
}

/// What a rescuer does with a claim list.
pub(super) enum Advice {
    Rescue,
    /// It sends [`Vigil::probe`] first.
    Probe,
    Wait,
}

impl Vigil {
    /// Decides about a list of `worker`, which seems to be gone.
    pub(super) fn advise(&mut self, worker: &Name, tolerance: Duration, core: &Core, now: Instant) -> Advice {
        if session_of(worker).is_some_and(|session| core.knows_end_of(session))
            || planted(Bug::ToleranceNotAwaited)
        {
            return Advice::Rescue;
        }
        let Some(absence) = self.absent.get_mut(worker) else { return Advice::Probe };
        absence.is_needed = true;
        match absence.since.map(|since| since + bridge::wait_for(tolerance)) {
            Some(end) if now < end => {
                if self.next_end.is_none() {
                    self.settings = core.control.stamp().cloned();
                }
                self.next_end = Some(self.next_end.map_or(end, |first| first.min(end)));
                Advice::Wait
            }
            _ => Advice::Rescue,
        }
    }

    /// Builds the request that confirms the absence of `worker`, and looks for a report of its crash.
    pub(super) fn probe(worker: &Name, core: &Core) -> Txn {
        let reports = Page::after(Name::internal(reports_of(worker)), 1);
        Txn::new().absent(core.collections.workers.key(worker.clone())).read_back(crashes(), reports)
    }

    pub(super) fn on_probed(&mut self, worker: Name, committed: &Committed, core: &Core, now: Instant) {
        let mut reports = committed.reads.iter().flat_map(Listing::entries);
        let has_crashed =
            reports.any(|report| report.key().name().as_str().starts_with(&reports_of(&worker)));
        if !has_crashed {
            log::warn!(
                work_set = %Visible(&core.name), session = session_of(&worker),
                "a worker has vanished; its items wait for its return until the outage tolerance has passed"
            );
        }
        // A session that a rollback has lost is valid until the end of the hold.
        let since = core.session.hold_until().map_or(now, |until| until.max(now));
        self.absent.insert(worker, Absence { since: (!has_crashed).then_some(since), is_needed: true });
    }

    /// Forgets the workers that have had no list since the last call. Call it after each whole round.
    pub(super) fn prune(&mut self) {
        self.absent.retain(|_, absence| std::mem::take(&mut absence.is_needed));
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.next_end
    }

    /// Returns whether the lists that wait need a new round: a wait has ended, or the settings have changed.
    pub(super) fn tick(&mut self, core: &Core, now: Instant) -> bool {
        self.next_end.take_if(|end| *end <= now || self.settings.as_ref() != core.control.stamp()).is_some()
    }
}

/// How the names begin that report a crash of `worker`.
fn reports_of(worker: &Name) -> String {
    format!("{}-", session_of(worker).unwrap_or_default())
}
