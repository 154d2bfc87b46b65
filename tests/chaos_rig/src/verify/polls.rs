//! Checks the sensors. One node at a time polls each sensor, never after it was replaced, and
//! without a long gap. The last reading matches the sensor's target.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Check;
use super::outputs::{Injection, Outputs};
use crate::clock::Moment;
use crate::records::PollRecord;
use crate::timeline::{Event, EventRecord, Fault};

/// How long the process of a sensor may take to start.
const START_UP: Duration = Duration::from_secs(1);

/// Checks that no two holders polled a sensor at the same time. The check is exact, because one
/// clock timed all polls.
///
/// If a process was frozen during a poll, that poll counts only until the freeze. No library can
/// stop a process between its check of the grant and its next step.
pub(super) fn check_overlap(outputs: &Outputs) -> Check {
    let mut polls = outputs.all_polls();
    for Injection { at: frozen, node, .. } in outputs.faults().filter(|it| it.fault == Fault::Frozen) {
        let is_meant =
            |poll: &&mut PollRecord| poll.node == node && poll.poll.start < frozen && frozen < poll.poll.end;
        polls.iter_mut().filter(is_meant).for_each(|poll| poll.poll.end = frozen);
    }
    let mut problems = Vec::new();
    for (sensor, polls) in by_sensor(&polls) {
        // `last` is the poll that ended last so far. `other` is the same among other holders'
        // polls.
        let mut last: Option<&PollRecord> = None;
        let mut other: Option<&PollRecord> = None;
        for poll in polls {
            let rival = [last, other].into_iter().flatten().find(|rival| !same_holder(rival, poll));
            if let Some(rival) = rival.filter(|rival| poll.poll.start < rival.poll.end) {
                problems.push(format!(
                    "{sensor} is polled by {} (token {}) from {} and by {} (token {}) until {}",
                    poll.node, poll.token, poll.poll.start, rival.node, rival.token, rival.poll.end
                ));
            }
            if last.is_none_or(|last| poll.poll.end >= last.poll.end) {
                other = if last.is_some_and(|last| same_holder(last, poll)) { other } else { last };
                last = Some(poll);
            } else if last.is_some_and(|last| !same_holder(last, poll))
                && other.is_none_or(|other| poll.poll.end >= other.poll.end)
            {
                other = Some(poll);
            }
        }
    }
    let seen = format!("{} polls of {} sensors", polls.len(), outputs.run.inputs.sensors.len());
    Check::new("no sensor is polled by two nodes at once", seen, problems)
}

/// Checks that no poll follows a poll with a larger token.
pub(super) fn check_tokens(outputs: &Outputs) -> Check {
    let polls = outputs.all_polls();
    let mut problems = Vec::new();
    let mut holders = 0;
    for (sensor, polls) in by_sensor(&polls) {
        let mut highest: Option<&PollRecord> = None;
        for poll in polls {
            match highest {
                Some(before) if poll.token < before.token => problems.push(format!(
                    "{sensor} is polled with token {} at {}, after token {}",
                    poll.token, poll.poll.start, before.token
                )),
                Some(before) if poll.token == before.token && poll.node != before.node => {
                    problems
                        .push(format!("{} and {} both have token {}", before.node, poll.node, poll.token));
                }
                Some(before) if poll.token == before.token => {}
                _ => {
                    holders += 1;
                    highest = Some(poll);
                }
            }
        }
    }
    let seen = format!("{holders} holders of {} sensors", outputs.run.inputs.sensors.len());
    Check::new("polls of a sensor carry growing tokens", seen, problems)
}

/// Checks that every sensor is polled continuously, except while a lost node is being replaced.
pub(super) fn check_gaps(outputs: &Outputs) -> Check {
    let mut longest = Duration::ZERO;
    let mut problems = Vec::new();
    let mut polls = by_sensor(&outputs.polls);
    // The time that a machine needs to start all daemons has no guaranteed bound.
    let is_start = |record: &&EventRecord| matches!(record.event, Event::Started { .. });
    let last = outputs.events.iter().filter(is_start).take(outputs.run.nodes.len()).last();
    let beginning = last.map_or(Moment::default(), |record| record.at);
    for sensor in &outputs.run.inputs.sensors {
        let bound = outputs.crash_bound() + sensor.interval() + START_UP;
        let mut before = beginning;
        let ends = polls.remove(sensor.name.as_str()).unwrap_or_default();
        let ends = ends.iter().map(|poll| (poll.poll.start, poll.poll.end));
        for (start, end) in ends.chain([(outputs.stopping, outputs.stopping)]) {
            let gap = start.since(before);
            longest = longest.max(gap);
            if gap > bound + outputs.stalled(before, start) {
                problems.push(format!(
                    "{} is not polled from {before} to {start}; the bound is {:.2} s",
                    sensor.name,
                    bound.as_secs_f64()
                ));
            }
            before = before.max(end);
        }
    }
    for unknown in polls.keys() {
        problems.push(format!("there is no sensor {unknown}"));
    }
    let seen = format!("the longest gap was {:.2} s", longest.as_secs_f64());
    Check::new("every sensor is polled all the time", seen, problems)
}

/// Checks that the last reading of each sensor matches its target.
pub(super) fn check_readings(outputs: &Outputs) -> Check {
    let mut problems = Vec::new();
    for sensor in &outputs.run.inputs.sensors {
        let name = &sensor.name;
        let truth = outputs.world.iter().rfind(|change| change.sensor == *name);
        let polls = outputs.polls.iter().filter(|record| record.poll.sensor == *name);
        let last = polls.max_by_key(|record| record.poll.end);
        match (truth, last) {
            (Some(truth), Some(last)) if truth.reading == last.poll.reading => {}
            (Some(truth), Some(last)) => {
                problems.push(format!(
                    "{name} was last read as {:?}, and is {:?}",
                    last.poll.reading, truth.reading
                ));
            }
            (_, None) => problems.push(format!("{name} was never read")),
            (None, _) => problems.push(format!("the target of {name} has no record")),
        }
    }
    let seen = format!("{} changes in the world", outputs.world.len());
    Check::new("sensors see the world as it is", seen, problems)
}

fn same_holder(a: &PollRecord, b: &PollRecord) -> bool {
    a.node == b.node && a.token == b.token
}

/// Groups the polls by sensor, ordered by their start.
fn by_sensor(polls: &[PollRecord]) -> BTreeMap<&str, Vec<&PollRecord>> {
    let mut by_sensor: BTreeMap<&str, Vec<&PollRecord>> = BTreeMap::new();
    for poll in polls {
        by_sensor.entry(&poll.poll.sensor).or_default().push(poll);
    }
    for polls in by_sensor.values_mut() {
        polls.sort_by_key(|poll| poll.poll.start);
    }
    by_sensor
}

#[cfg(test)]
mod tests {
    use super::{check_gaps, check_overlap, check_readings, check_tokens};
    use crate::records::{Reading, RefusedRecord, Write};
    use crate::verify::sample::{at, complains, sample};

    #[test]
    fn an_overlap_of_a_microsecond_is_found() {
        let mut outputs = sample();
        // `b` begins to poll at 5 s; the last poll of `a` now ends a little later.
        let end = &mut outputs.polls.iter_mut().rfind(|poll| poll.node == "a").unwrap().poll.end;
        *end = at(5_000);
        assert_eq!(check_overlap(&outputs).problems, Vec::<String>::new(), "one after the other is fine");
        let end = &mut outputs.polls.iter_mut().rfind(|poll| poll.node == "a").unwrap().poll.end;
        *end = *end + std::time::Duration::from_micros(1);
        complains(&check_overlap(&outputs), "web is polled by b (token 20) from 5.000 s and by a (token 10)");
    }

    #[test]
    fn a_poll_counts_until_its_process_is_stopped() {
        let mut outputs = sample();
        // `b` is frozen at 9.4 s.
        let mut other = outputs.polls.last().unwrap().clone();
        (other.node, other.token) = ("c".into(), 60);
        (other.poll.start, other.poll.end) = (at(9_450), at(9_460));
        outputs.polls.retain(|poll| poll.poll.start < at(9_390));
        outputs.polls.last_mut().unwrap().poll.end = at(9_600);
        outputs.polls.push(other);
        assert_eq!(check_overlap(&outputs).problems, Vec::<String>::new());
        outputs.polls.last_mut().unwrap().poll.start = at(9_399);
        complains(&check_overlap(&outputs), "web is polled by c (token 60)");
    }

    #[test]
    fn a_poll_that_spans_many_of_another_node_is_found() {
        let mut outputs = sample();
        outputs.polls[0].poll.end = at(9_000);
        assert!(check_overlap(&outputs).problems.len() > 10);
    }

    #[test]
    fn an_overlap_is_found_although_a_later_poll_of_the_same_holder_ends_between() {
        let mut outputs = sample();
        outputs.polls.retain(|poll| poll.poll.start < at(400));
        for (poll, (node, start, end)) in
            outputs.polls.iter_mut().zip([("a", 0, 90), ("b", 100, 200), ("a", 110, 120), ("b", 115, 116)])
        {
            (poll.node, poll.token) = (node.into(), if node == "a" { 10 } else { 20 });
            (poll.poll.start, poll.poll.end) = (at(start), at(end));
        }
        assert_eq!(check_overlap(&outputs).problems.len(), 2);
    }

    #[test]
    fn a_poll_whose_result_was_refused_counts_as_well() {
        let mut outputs = sample();
        let mut late = outputs.polls[0].clone();
        (late.poll.start, late.poll.end) = (at(6_000), at(6_300));
        outputs.refused.push(RefusedRecord {
            at: at(6_400),
            node: late.node,
            token: late.token,
            highest: 20,
            write: Write::Poll(late.poll),
        });
        complains(&check_overlap(&outputs), "by a (token 10)");
        complains(&check_tokens(&outputs), "web is polled with token 10 at 6.000 s, after token 20");
    }

    #[test]
    fn two_nodes_with_one_token_are_found() {
        let mut outputs = sample();
        outputs.polls[1].node = "b".into();
        complains(&check_tokens(&outputs), "a and b both have token 10");
    }

    #[test]
    fn a_sensor_that_is_forgotten_is_found() {
        let mut outputs = sample();
        outputs.polls.retain(|poll| poll.poll.start < at(5_200));
        complains(&check_gaps(&outputs), "web is not polled from 5.1");
        outputs.polls.clear();
        complains(&check_gaps(&outputs), "web is not polled from 0.000 s");
    }

    #[test]
    fn a_sensor_that_sees_what_is_not_there_is_found() {
        let mut outputs = sample();
        outputs.polls.last_mut().unwrap().poll.reading = Reading::Open(false);
        complains(&check_readings(&outputs), "web was last read as Open(false), and is Open(true)");
    }

    #[test]
    fn a_sensor_that_sees_nothing_is_found() {
        let mut outputs = sample();
        outputs.polls.clear();
        complains(&check_readings(&outputs), "web was never read");
    }
}
