//! Checks the work of the daemons: triggers, executions, notifications, events and collections.

use std::collections::{BTreeMap, BTreeSet};

use super::Check;
use crate::records::{Done, WorkRecord};

pub(super) fn checks(work: &WorkRecord) -> [Check; 5] {
    [triggers(work), executions(work), notifications(work), stream(work), collections(work)]
}

fn triggers(work: &WorkRecord) -> Check {
    let mut problems = unfinished("trigger", &work.triggers, "evaluated");
    // A client sends webhooks only after their rule is stored.
    let executions = ids(&work.executions);
    for id in work.seen.accepted.iter().filter(|id| id.starts_with("webhook.")) {
        if !executions.contains(format!("pushes@{id}").as_str()) {
            problems.push(format!("{id} was accepted, and has no execution"));
        }
    }
    Check::new("each trigger is evaluated", figures(&work.triggers, "triggers"), problems)
}

fn executions(work: &WorkRecord) -> Check {
    let mut problems = unfinished("execution", &work.executions, "succeeded");
    let (executions, ends) = (ids(&work.executions), count(&work.ends));
    let requested = work.seen.accepted.iter().filter(|id| !id.starts_with("webhook."));
    problems
        .extend(requested.filter(|id| !executions.contains(id.as_str())).map(|id| format!("{id} is lost")));
    for id in executions {
        match ends.get(id) {
            Some(1) => {}
            times => problems.push(format!("{id} has ended {} times", times.unwrap_or(&0))),
        }
    }
    Check::new("each execution ends once, none is lost", figures(&work.executions, "executions"), problems)
}

fn notifications(work: &WorkRecord) -> Check {
    let mut problems = unfinished("notification", &work.notifications, "sent");
    let (recorded, arrived) = (ids(&work.notifications), count(&work.seen.notified));
    for id in ids(&work.executions) {
        if !recorded.contains(id) || !arrived.contains_key(id) {
            problems.push(format!("the hook was not notified of {id}"));
        }
    }
    let again = work.seen.notified.len() - arrived.len();
    let seen = format!("{}, {again} posted again", figures(&work.notifications, "notifications"));
    Check::new("the end of each execution reaches its hook", seen, problems)
}

fn stream(work: &WorkRecord) -> Check {
    let streamed = &work.seen.streamed;
    let got = |at: usize| streamed.get(at).map(|(id, _)| id);
    let first_wrong = (0..work.events.len().max(streamed.len())).find(|at| work.events.get(*at) != got(*at));
    let problem =
        first_wrong.map(|at| format!("the client got {:?} instead of {:?}", got(at), work.events.get(at)));
    let moves = streamed.windows(2).filter(|pair| pair[0].1 != pair[1].1).count();
    let seen = format!("{} events; the client moved {moves} times", streamed.len());
    Check::new("a client of the stream gets each event once", seen, problem.into_iter().collect())
}

fn collections(work: &WorkRecord) -> Check {
    let mut problems = Vec::new();
    for pair in work.collections.windows(2).filter(|pair| pair[1] <= pair[0]) {
        problems.push(format!("the collector ran for {} after {}", pair[1], pair[0]));
    }
    if work.collections.len() < 2 {
        problems.push("the collector ran fewer than two times".into());
    }
    Check::new("the collector runs once in an interval", format!("{} runs", work.collections.len()), problems)
}

fn unfinished(what: &str, records: &[Done], state: &str) -> Vec<String> {
    let others = records.iter().filter(|record| record.state != state);
    let mut problems: Vec<_> =
        others.map(|record| format!("the {what} {} is {}", record.id, record.state)).collect();
    if records.is_empty() {
        problems.push(format!("there is no {what}, so the run has shown too little"));
    }
    problems
}

fn figures(records: &[Done], what: &str) -> String {
    let boxes: BTreeSet<&str> =
        records.iter().map(|record| record.node.as_str()).filter(|node| !node.is_empty()).collect();
    format!("{} {what} by {} boxes", records.len(), boxes.len())
}

fn ids(records: &[Done]) -> BTreeSet<&str> {
    records.iter().map(|record| record.id.as_str()).collect()
}

fn count(ids: &[String]) -> BTreeMap<&str, usize> {
    let mut times = BTreeMap::new();
    ids.iter().for_each(|id| *times.entry(id.as_str()).or_default() += 1);
    times
}
