//! Tells a run of the chaos rig that was only slow from one with a violation.

use serde_json::Value;

/// The checks that have a time bound, and the words of a problem that only exceeds it.
const BOUNDS: [(&str, &str); 3] = [
    ("each take-over is within its bound", "; the bound is "),
    ("every sensor is polled all the time", "; the bound is "),
    ("the operator sees who is lost, and nobody else", " and seen until "),
];

/// Whether the run has problems, and each of them is an exceeded time bound.
pub(crate) fn is_only_late(verdict: &Value) -> bool {
    let is_late = |(check, problem): (&Value, &Value)| {
        let problem = problem.as_str().unwrap_or_default();
        BOUNDS.iter().any(|(name, words)| check["name"] == *name && problem.contains(words))
    };
    let mut problems = items(&verdict["checks"])
        .flat_map(|check| items(&check["problems"]).map(move |it| (check, it)))
        .peekable();
    problems.peek().is_some() && problems.all(is_late)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
