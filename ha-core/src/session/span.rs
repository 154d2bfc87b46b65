//! The lifetime of a term on two stores: it begins with two grants, and lasts while either is held.
//!
//! Each grant is a *half*. A lost half can be replaced, but only while the other one is held, so there is
//! never a gap. One lock covers both halves, and a check that finds none forgets them for good (R1).

use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::grant::Grant;
use super::keepalive::Validity;
use super::lifetime::{Lifetime, LossReason, Standing};
use super::overrun;
use super::shared::Shared;
use crate::defects::{Bug, planted};
use crate::runtime::for_deadlines;
use crate::sync::lock;

/// The halves of one term.
pub(super) struct Span(Mutex<[Option<Grant>; 2]>);

impl Span {
    /// How much longer no other process can get both halves.
    pub(super) fn remaining(&self) -> Duration {
        remaining(&mut lock(&self.0))
    }
}

fn remaining(halves: &mut [Option<Grant>; 2]) -> Duration {
    let each = halves.iter().flatten().map(reserved_for);
    let remaining = if planted(Bug::TermNeedsBothHalves) { each.min() } else { each.max() };
    let remaining = remaining.unwrap_or_default();
    if remaining.is_zero() && !planted(Bug::TermSurvivesGap) {
        *halves = [None, None];
    }
    remaining
}

/// A half that an operator has asked back still counts, until this process releases it.
fn reserved_for(half: &Grant) -> Duration {
    if half.reserved_until().is_some() { half.life().remaining() } else { Duration::ZERO }
}

/// Begins a lifetime on `halves`, unless one of them is lost. `shared` reports its overruns.
pub(crate) fn begin(shared: &Arc<Shared>, halves: [Grant; 2]) -> Option<Arc<Lifetime>> {
    // A lost grant stays lost, so the second was also valid when the first was checked.
    if !halves.iter().all(Grant::is_valid) {
        return None;
    }
    let life = Lifetime::of_span(halves[0].life(), Span(Mutex::new(halves.clone().map(Some))));
    for half in halves {
        watch(shared, &life, half);
    }
    Some(life)
}

/// Replaces the lost half `side` of `life`. Returns false if `life` is over.
pub(crate) fn regain(shared: &Arc<Shared>, life: &Arc<Lifetime>, side: usize, half: Grant) -> bool {
    let Some(span) = life.span() else { return false };
    {
        let mut halves = lock(&span.0);
        if remaining(&mut halves).is_zero() && !planted(Bug::TermSurvivesGap) {
            return false;
        }
        halves[side] = Some(half.clone());
    }
    watch(shared, life, half);
    update_standing(life);
    true
}

/// Makes `life` suspect while none of its halves is healthy.
pub(crate) fn update_standing(life: &Lifetime) {
    let Some(span) = life.span() else { return };
    let halves = lock(&span.0).clone();
    life.set_suspect(!halves.iter().flatten().any(|half| half.standing() == Standing::Healthy));
}

/// Ends `life` if `half` is the last to be lost. This runs on the watchdog of that half, so a stuck I/O
/// thread does not delay it (R2).
fn watch(shared: &Arc<Shared>, life: &Arc<Lifetime>, half: Grant) {
    let runtime = Arc::clone(for_deadlines(half.life().runtime()));
    let shared = Arc::clone(shared);
    let life = Arc::clone(life);
    let task = async move {
        let lost = async {
            let reason = half.lost().await;
            if half.reserved_until().is_none() {
                return reason;
            }
            half.life().over().cancelled().await;
            half.life().reason().unwrap_or(LossReason::Expired)
        };
        let Some(reason) = life.over().run_until_cancelled(lost).await else { return };
        if life.is_valid() || planted(Bug::TermSurvivesGap) {
            return;
        }
        life.end(reason);
        if reason != LossReason::Shutdown {
            let ttl = half.life().session().ttl().unwrap_or(shared.identity().ttl);
            overrun::watch(&shared, &life, Some(Validity::new(ttl, 1_000)), shared.identity().overrun);
            overrun::abort_if_stuck(&life, Validity::new(ttl, 1_000), shared.identity().overrun).await;
        }
    };
    runtime.spawn("half of a term", Box::pin(task));
}
