//! Says why an election on two stores cannot fail over, or why this node cannot take part.

use std::time::Duration;

use super::term::Phase;
use super::{Delivery, Outputs, State};
use crate::defects::{Bug, planted};
use crate::election::pair::Side;
use crate::election::pair::pairing::Verdict;
use crate::engine::{Machine, Output};
use crate::time::Instant;

/// Shorter trouble is not reported. A watch takes a moment to start, and a half to be regained.
const GRACE: Duration = Duration::from_secs(1);

/// A cause for programs, and a message for people.
type Stall = (&'static str, String);

#[derive(Default)]
pub(super) struct Trouble {
    /// When the trouble is reported, if it lasts.
    report_at: Option<Instant>,
    reported: Option<Stall>,
}

impl Trouble {
    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.report_at
    }
}

impl State {
    pub(super) fn check_trouble(&mut self, now: Instant, out: &mut Outputs) {
        let stall = if planted(Bug::NoFailoverUnreported) { None } else { self.stall() };
        let Trouble { report_at, reported } = &mut self.trouble;
        if stall.is_some() && reported.is_none() && now < *report_at.get_or_insert(now + GRACE) {
            return;
        }
        *report_at = None;
        if *reported != stall {
            reported.clone_from(&stall);
            out.push(Output::Deliver(Delivery::Stall(stall)));
        }
    }

    fn stall(&self) -> Option<Stall> {
        if self.is_idle() {
            return None;
        }
        if matches!(self.phase, Phase::Leading(_) | Phase::Ending(_)) {
            let weak = name_of((0..2).find(|side| !self.stores[*side].is_held_firmly())?);
            return Some((
                "no-failover",
                format!("no failover is possible: this node leads without its {weak} store"),
            ));
        }
        if let Some(away) = (0..2).find(|side| self.stores[*side].sight().is_none()).map(name_of) {
            return Some((
                "no-failover",
                format!("no failover to this node is possible: its {away} store is away"),
            ));
        }
        let message = match self.verdict.as_ref()? {
            Verdict::Occupied { side, node } => format!(
                "{node:?} leads on the {} store alone; this node pairs the stores once that term ends",
                name_of(*side)
            ),
            Verdict::Unmarked(side) => format!(
                "the {} store is not the one that the other is paired with; check its url and namespace; \
                 if it has lost its data and no running node restores it, use `hactl unpair` on the other",
                name_of(*side)
            ),
            Verdict::Paired | Verdict::Write(_) | Verdict::Foreign(_) => return None,
        };
        Some(("not-paired", message))
    }
}

fn name_of(side: Side) -> &'static str {
    if side == 0 { "first" } else { "second" }
}
