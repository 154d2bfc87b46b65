//! Checks group membership. Every lost node leaves the rig's view in time, and no healthy node
//! does.

use std::time::Duration;

use super::Check;
use super::outputs::{Injection, Outputs};
use crate::clock::Moment;
use crate::timeline::{Event, Fault};

pub(super) fn check(outputs: &Outputs) -> Check {
    let mut problems = Vec::new();
    let (mut slowest, mut lost) = (Duration::ZERO, 0);
    for Injection { at, node, fault } in outputs.faults() {
        let Some(bound) = bound(outputs, node, at, fault) else { continue };
        lost += 1;
        match sightings(outputs, node).find(|(seen, here)| *seen >= at && !here) {
            Some((seen, _)) if seen.since(at) <= bound + outputs.stalled(at, seen) => {
                slowest = slowest.max(seen.since(at));
            }
            Some((seen, _)) => problems.push(format!("{node} was lost at {at} and seen until {seen}")),
            // After a failover of the store, the view keeps a missing node for another ttl.
            None if outputs.stopping.since(at) < bound => {}
            None => problems.push(format!("{node} was lost at {at} and seen to the end")),
        }
    }
    for node in &outputs.run.nodes {
        if !sightings(outputs, node).any(|(_, here)| here) {
            problems.push(format!("{node} was never seen"));
        }
        for (at, _) in sightings(outputs, node).filter(|(_, here)| !here) {
            let is_reason = |it: Injection<'_>| {
                it.node == node && it.at <= at && (it.fault.is_loss() || it.fault == Fault::ShutsDown)
            };
            if at < outputs.stopping && !outputs.faults().any(is_reason) && !outlived(outputs, at) {
                problems.push(format!("{node} was said to be gone at {at}, and nothing had happened to it"));
            }
        }
    }
    let seen = format!("{lost} losses, the slowest seen after {} ms", slowest.as_millis());
    Check::new("the operator sees who is lost, and nobody else", seen, problems)
}

/// Returns when the rig's observer saw the node join (true) and leave (false).
fn sightings<'a>(outputs: &'a Outputs, name: &'a str) -> impl Iterator<Item = (Moment, bool)> + 'a {
    outputs.events.iter().filter_map(move |record| match &record.event {
        Event::Here { node } if node == name => Some((record.at, true)),
        Event::Gone { node } if node == name => Some((record.at, false)),
        _ => None,
    })
}

/// Returns whether a stall before `at` was long enough to end a session. Renewals come early enough
/// to survive a stall of half a ttl.
fn outlived(outputs: &Outputs, at: Moment) -> bool {
    let from = Moment::from_start(at.since_start().saturating_sub(outputs.crash_bound()));
    outputs.stalled(from, at) >= outputs.run.ttl() / 2
}

/// Returns how soon the node must leave the view after a fault, or `None` if it may stay.
fn bound(outputs: &Outputs, node: &str, at: Moment, fault: Fault) -> Option<Duration> {
    if fault == Fault::ShutsDown {
        return Some(outputs.planned_bound());
    }
    // A node that recovers within the bound may stay.
    let ends = |it: &Injection<'_>| {
        it.at > at && it.node == node && matches!(it.fault, Fault::Resumed | Fault::Healed)
    };
    let end = outputs.faults().find(ends).map_or(outputs.stopping, |it| it.at);
    (fault.is_loss() && end.since(at) >= outputs.crash_bound()).then(|| outputs.crash_bound())
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::timeline::{Event, EventRecord};
    use crate::verify::sample::{at, complains, sample};

    #[test]
    fn a_node_that_is_seen_for_too_long_after_its_death_is_found() {
        let mut outputs = sample();
        let gone = |record: &&mut EventRecord| record.event == Event::Gone { node: "a".into() };
        outputs.events.iter_mut().find(gone).unwrap().at = at(6_500);
        complains(&check(&outputs), "a was lost at");
    }

    #[test]
    fn a_dead_node_that_is_seen_to_the_end_is_found() {
        let mut outputs = sample();
        outputs.events.retain(|record| !matches!(&record.event, Event::Gone { .. }));
        complains(&check(&outputs), "and seen to the end");
    }

    #[test]
    fn a_stopped_node_may_be_seen_to_the_end_only_within_its_bound() {
        let mut outputs = sample();
        outputs.events.retain(|it| it.at < at(9_300) || it.event != Event::Gone { node: "a".into() });
        assert_eq!(check(&outputs).problems, Vec::<String>::new());
        outputs.stopping = at(10_300);
        complains(&check(&outputs), "a was lost at 9.3");
    }

    #[test]
    fn a_node_that_is_said_to_be_gone_for_no_reason_is_found() {
        let mut outputs = sample();
        outputs.events.insert(3, EventRecord { at: at(2_000), event: Event::Gone { node: "c".into() } });
        complains(&check(&outputs), "c was said to be gone");
    }

    #[test]
    fn a_machine_that_stood_still_for_half_a_ttl_is_a_reason_to_be_gone() {
        let with_stall = |since| {
            let mut outputs = sample();
            outputs.events.insert(3, EventRecord { at: at(2_000), event: Event::Gone { node: "c".into() } });
            outputs
                .events
                .insert(3, EventRecord { at: at(1_900), event: Event::Stalled { since: at(since) } });
            check(&outputs)
        };
        assert_eq!(with_stall(900).problems, Vec::<String>::new());
        complains(&with_stall(901), "c was said to be gone");
    }

    #[test]
    fn a_node_that_is_never_seen_is_found() {
        let mut outputs = sample();
        outputs.events.retain(|record| record.event != Event::Here { node: "b".into() });
        complains(&check(&outputs), "b was never seen");
    }
}
