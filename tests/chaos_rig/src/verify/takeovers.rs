//! Checks take-overs. Each lost holder of the timers or of a sensor has a successor within its
//! bound.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Check;
use super::outputs::{Injection, Outputs};
use crate::clock::Moment;
use crate::records::{SENSOR, TIMERS};
use crate::timeline::{Event, Fault};

/// How late a process may report a loss that it has noticed, because the reporting thread is one of
/// several. The checks of polls and tokens prove to the microsecond that it did no work meanwhile.
const SAID_WITHIN: Duration = Duration::from_millis(100);

/// One change of holder.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TakeOver {
    /// The name of the grant: the timers, or a sensor.
    pub thing: String,
    /// The previous holder.
    pub from: String,
    /// Why it lost the grant: `killed`, `frozen`, `cut_off`, `hands_over`, `shuts_down`, or
    /// `let_go` if it released the grant by itself.
    pub cause: &'static str,
    /// When it lost the grant, since the start of the run.
    pub at: Duration,
    /// The next holder, if there is one.
    pub to: Option<String>,
    /// How long the take-over took.
    pub after: Option<Duration>,
    /// How long the take-over may take.
    pub bound: Duration,
    /// Whether no node had to wait for a session to expire.
    pub planned: bool,
}

/// One node's term as a holder, from the grant until the node noticed its end.
#[derive(Debug)]
struct Term<'a> {
    node: &'a str,
    token: u64,
    start: Moment,
    end: Option<Moment>,
}

/// How a term ended.
struct Loss {
    since: Moment,
    cause: &'static str,
    planned: bool,
}

/// Finds all changes of holders, in order of time.
pub(super) fn find(outputs: &Outputs) -> Vec<TakeOver> {
    let mut found = Vec::new();
    for (thing, terms) in terms(outputs) {
        for (at, term) in terms.iter().enumerate() {
            let next = terms.get(at + 1);
            let until = next.map_or(outputs.stopping, |next| next.start);
            let Some(Loss { since, cause, planned }) = loss(outputs, thing, term, until) else { continue };
            if since >= outputs.stopping {
                continue;
            }
            let stalled = outputs.stalled(since, until);
            let bound = stalled
                + match cause {
                    _ if planned => outputs.planned_bound(),
                    "killed" => outputs.death_bound(),
                    _ => outputs.crash_bound(),
                };
            found.push(TakeOver {
                thing: thing.to_owned(),
                from: term.node.to_owned(),
                cause,
                at: since.since_start(),
                to: next.map(|next| next.node.to_owned()),
                after: next.map(|next| next.start.since(since)),
                bound,
                planned,
            });
        }
    }
    found.sort_by_key(|take_over| take_over.at);
    found
}

/// Checks that each lost grant had a successor within its bound, and that each kind of fault
/// occurred.
pub(super) fn check(outputs: &Outputs, take_overs: &[TakeOver]) -> Check {
    let mut problems = Vec::new();
    for TakeOver { thing, from, cause, at, to, after, bound, .. } in take_overs {
        let at = Moment::from_start(*at);
        let seconds = bound.as_secs_f64();
        match (to, after) {
            (Some(to), Some(after)) if after > bound => problems.push(format!(
                "{to} took {thing} over from {from} ({cause} at {at}) after {:.3} s; \
                 the bound is {seconds:.3} s",
                after.as_secs_f64()
            )),
            (Some(_), Some(_)) => {}
            // The run ended before the bound did.
            _ if outputs.stopping.since(at) <= *bound => {}
            _ => problems.push(format!("nobody took {thing} over from {from} ({cause} at {at})")),
        }
    }
    let cut_off = outputs.run.can_be_cut_off.then_some(Fault::CutOff);
    let expected = [Fault::Killed, Fault::Frozen, Fault::HandsOver, Fault::ShutsDown];
    for expected in expected.into_iter().chain(cut_off) {
        let cause = cause(expected).map_or("", |(cause, _)| cause);
        if !take_overs.iter().any(|take_over| take_over.thing == TIMERS && take_over.cause == cause) {
            problems.push(format!(
                "no leader of the timers was lost by {cause}, so the run has shown too little"
            ));
        }
    }
    let slowest = |planned: bool| {
        let of_kind = |take_over: &&TakeOver| take_over.planned == planned;
        let after = take_overs.iter().filter(of_kind).filter_map(|take_over| take_over.after);
        after.max().unwrap_or_default().as_secs_f64()
    };
    let seen = format!(
        "{} take-overs; the slowest after a loss {:.2} s, planned {:.3} s",
        take_overs.len(),
        slowest(false),
        slowest(true)
    );
    Check::new("each take-over is within its bound", seen, problems)
}

/// Checks that each holder that was still running noticed its loss before its successor's grant.
pub(super) fn check_order(outputs: &Outputs) -> Check {
    let mut problems = Vec::new();
    let mut pairs = 0;
    for (thing, terms) in terms(outputs) {
        for pair in terms.windows(2) {
            let [term, next] = pair else { continue };
            if is_down(outputs, term.node, next.start) {
                continue;
            }
            pairs += 1;
            let is_late =
                |end: Moment| end.since(next.start) > SAID_WITHIN + outputs.stalled(next.start, end);
            if term.end.is_none_or(is_late) {
                problems.push(format!(
                    "{} still held {thing} (token {}) when {} was granted it (token {}) at {}",
                    term.node, term.token, next.node, next.token, next.start
                ));
            }
        }
    }
    let seen = format!("{pairs} changes of holders");
    Check::new("a holder knows its loss before its successor begins", seen, problems)
}

/// Returns how `term` ended before `until`.
fn loss(outputs: &Outputs, thing: &str, term: &Term<'_>, until: Moment) -> Option<Loss> {
    let of_term = |Injection { at, node, .. }: &Injection<'_>| {
        *node == term.node && term.start <= *at && *at <= until && term.end.is_none_or(|end| *at <= end)
    };
    let fault = outputs.faults().filter(of_term).find_map(|Injection { at, fault, .. }| {
        let (cause, planned) = cause(fault)?;
        let concerned = fault != Fault::HandsOver || thing == TIMERS;
        concerned.then_some(Loss { since: at, cause, planned })
    });
    let let_go = || {
        let end = term.end.filter(|end| *end <= until)?;
        Some(Loss { since: end, cause: "let_go", planned: !waits_for_assignor(outputs, thing, end, until) })
    };
    fault.or_else(let_go)
}

/// Returns whether a released sensor may have had to wait for a new assignor. Any node can be the
/// assignor, so any recent loss of a node counts.
fn waits_for_assignor(outputs: &Outputs, thing: &str, since: Moment, until: Moment) -> bool {
    let from = Moment::from_start(since.since_start().saturating_sub(outputs.crash_bound()));
    let lost = |it: Injection<'_>| it.fault.is_loss() && from <= it.at && it.at <= until;
    thing.starts_with(SENSOR) && outputs.faults().any(lost)
}

/// Returns the cause that a fault gives a take-over, and whether that is planned.
fn cause(fault: Fault) -> Option<(&'static str, bool)> {
    match fault {
        Fault::Killed => Some(("killed", false)),
        Fault::Frozen => Some(("frozen", false)),
        Fault::CutOff => Some(("cut_off", false)),
        Fault::HandsOver => Some(("hands_over", true)),
        Fault::ShutsDown => Some(("shuts_down", true)),
        Fault::Resumed | Fault::Healed | Fault::Restarted => None,
    }
}

/// Returns whether `node` was dead or frozen at `at`.
fn is_down(outputs: &Outputs, node: &str, at: Moment) -> bool {
    let faults = outputs.faults().filter(|it| it.node == node && it.at <= at);
    faults.fold(false, |down, it| match it.fault {
        Fault::Killed | Fault::Frozen => true,
        Fault::Resumed | Fault::Restarted => false,
        _ => down,
    })
}

/// Returns the terms of the timers and of each sensor, ordered by token.
fn terms(outputs: &Outputs) -> BTreeMap<&str, Vec<Term<'_>>> {
    let mut terms: BTreeMap<&str, Vec<Term<'_>>> = BTreeMap::new();
    for record in &outputs.events {
        match &record.event {
            Event::Granted { node, thing, token } => {
                let term = Term { node, token: *token, start: record.at, end: None };
                terms.entry(thing).or_default().push(term);
            }
            Event::Ended { node, thing, token, .. } => {
                let of_thing = terms.get_mut(thing.as_str()).into_iter().flatten();
                of_thing
                    .filter(|term| term.node == *node && term.token == *token)
                    .for_each(|term| term.end = term.end.or(Some(record.at)));
            }
            _ => {}
        }
    }
    for terms in terms.values_mut() {
        terms.sort_by_key(|term| term.token);
    }
    terms
}

#[cfg(test)]
mod tests {
    use super::{TakeOver, check, check_order, find};
    use crate::timeline::{Event, EventRecord, Fault};
    use crate::verify::sample::{at, complains, sample};
    use std::time::Duration;

    /// Checks the sample with `b` succeeding `a` at `millis`. The kill is at 3 s, and the ttl is 2
    /// s.
    fn follow(millis: u64) -> super::Check {
        let mut outputs = sample();
        for record in &mut outputs.events {
            if matches!(&record.event, Event::Granted { token: 20, .. }) {
                record.at = at(millis);
            }
        }
        check(&outputs, &find(&outputs))
    }

    #[test]
    fn a_take_over_after_its_bound_is_found() {
        assert_eq!(follow(6_000).problems, Vec::<String>::new(), "a ttl and a second is the bound");
        complains(&follow(6_001), "b took timers over from a (killed at 3.000 s) after 3.001 s");
    }

    #[test]
    fn what_the_machine_stood_still_is_added_to_a_bound_and_no_more() {
        let with_stall = |millis: u64| {
            let mut outputs = sample();
            for record in &mut outputs.events {
                if matches!(&record.event, Event::Granted { token: 20, .. }) {
                    record.at = at(millis);
                }
            }
            // Half of the stall lies before the kill.
            let stall = Event::Stalled { since: at(2_500) };
            outputs.events.insert(4, EventRecord { at: at(3_500), event: stall });
            find(&outputs).remove(0)
        };
        let TakeOver { after, bound, .. } = with_stall(6_500);
        assert_eq!((after, bound), (Some(bound), Duration::from_millis(3_500)));
        assert!(with_stall(6_501).after > Some(bound));
    }

    #[test]
    fn a_loss_that_nobody_makes_up_for_is_found() {
        let mut outputs = sample();
        outputs
            .events
            .retain(|record| !matches!(&record.event, Event::Granted { .. } if record.at > at(3_000)));
        complains(&check(&outputs, &find(&outputs)), "nobody took timers over from a (killed at 3.000 s)");
    }

    #[test]
    fn a_slow_hand_over_is_found() {
        let mut outputs = sample();
        for record in &mut outputs.events {
            if matches!(&record.event, Event::Granted { token: 40, .. }) {
                record.at = at(10_001);
            }
        }
        complains(&check(&outputs, &find(&outputs)), "a took timers over from c (hands_over at 9.000 s)");
    }

    #[test]
    fn a_fault_of_a_node_that_led_nothing_proves_nothing_and_is_found() {
        let mut outputs = sample();
        for record in &mut outputs.events {
            if let Event::Fault { node, fault: Fault::Killed } = &mut record.event {
                *node = "c".into();
            }
        }
        complains(&check(&outputs, &find(&outputs)), "no leader of the timers was lost by killed");
    }

    /// Returns the take-over in which `a` releases `sensor/web` at 5.9 s and `b` gets it at `next`.
    /// With `lost`, node `c` is frozen in between.
    fn give_up(next: u64, lost: bool) -> TakeOver {
        let mut outputs = sample();
        let thing = || "sensor/web".to_owned();
        let ended = Event::Ended { node: "a".into(), thing: thing(), token: 7, reason: "given up".into() };
        let frozen = Event::Fault { node: "c".into(), fault: Fault::Frozen };
        outputs.events.retain(|record| !matches!(record.event, Event::Fault { .. }));
        outputs.events.extend([
            EventRecord {
                at: at(5_000),
                event: Event::Granted { node: "a".into(), thing: thing(), token: 7 },
            },
            EventRecord { at: at(5_900), event: ended },
            EventRecord {
                at: at(next),
                event: Event::Granted { node: "b".into(), thing: thing(), token: 8 },
            },
        ]);
        outputs.events.extend(lost.then_some(EventRecord { at: at(5_950), event: frozen }));
        let found = find(&outputs);
        found.into_iter().find(|take_over| take_over.thing == thing()).unwrap()
    }

    #[test]
    fn a_sensor_that_is_let_go_of_waits_for_nothing_but_the_loss_of_who_assigns() {
        let quick = give_up(6_900, false);
        assert_eq!((quick.cause, quick.planned, quick.after), ("let_go", true, Some(quick.bound)));
        let slow = give_up(8_900, true);
        assert_eq!((slow.cause, slow.planned, slow.after), ("let_go", false, Some(slow.bound)));
    }

    #[test]
    fn a_leader_that_learns_of_its_loss_too_late_is_found() {
        let mut outputs = sample();
        assert_eq!(check_order(&outputs).problems, Vec::<String>::new());
        for record in &mut outputs.events {
            if matches!(&record.event, Event::Ended { token: 20, .. }) {
                record.at = at(8_001);
            }
        }
        complains(&check_order(&outputs), "b still held timers (token 20) when c was granted it (token 30)");
        outputs.events.retain(|record| !matches!(&record.event, Event::Ended { .. }));
        complains(&check_order(&outputs), "b still held timers");
    }
}
