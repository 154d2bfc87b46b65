//! The semantics of a rule: which payloads it matches, and which other rules it conflicts with.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::daemons::records::{Execution, Trigger, check_name};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Rule {
    pub(super) trigger: String,
    #[serde(default)]
    criteria: BTreeMap<String, Json>,
    action: String,
    input: Option<Json>,
    notify: Option<String>,
    /// Omitted when empty, because older engines cannot read a rule that has this field.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    excludes: BTreeSet<String>,
}

impl Rule {
    pub(super) fn check(&self) -> Result<()> {
        check_name("the trigger", &self.trigger)?;
        check_name("the action", &self.action)?;
        self.notify.iter().try_for_each(|hook| check_name("the hook", hook))?;
        self.excludes.iter().try_for_each(|action| check_name("each action of `excludes`", action))?;
        ensure!(!self.excludes(self), "a rule cannot exclude its own action");
        let is_pointer = |pointer: &String| pointer.is_empty() || pointer.starts_with('/');
        ensure!(
            self.criteria.keys().all(is_pointer),
            "each key of `criteria` is a JSON pointer, like \"/branch\""
        );
        Ok(())
    }

    pub(super) fn matches(&self, payload: &Json) -> bool {
        self.criteria.iter().all(|(pointer, value)| payload.pointer(pointer) == Some(value))
    }

    pub(super) fn excludes(&self, other: &Self) -> bool {
        self.excludes.contains(&other.action)
    }

    /// Whether one trigger can match both rules, although one excludes the action of the other.
    pub(super) fn conflicts_with(&self, other: &Self) -> bool {
        let criteria = || self.criteria.iter().chain(&other.criteria);
        self.trigger == other.trigger
            && (self.excludes(other) || other.excludes(self))
            && criteria().all(|outer| criteria().all(|inner| allows(outer, inner)))
    }

    /// The execution that this rule requests under `name`. Every engine gives it the same id.
    pub(super) fn execution(&self, name: &str, trigger: &Trigger) -> Execution {
        Execution {
            id: format!("{name}@{}", trigger.id),
            action: self.action.clone(),
            input: self.input.as_ref().unwrap_or(&trigger.payload).clone(),
            notify: self.notify.clone().unwrap_or_default(),
        }
    }
}

/// A criterion constrains everything at and below its pointer, and nothing else.
fn allows((outer, value): (&String, &Json), (inner, wanted): (&String, &Json)) -> bool {
    let below = inner.strip_prefix(outer).filter(|rest| rest.is_empty() || rest.starts_with('/'));
    below.is_none_or(|rest| value.pointer(rest) == Some(wanted))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Json, Rule};

    fn rule(trigger: &str, criteria: &Json, action: &str, excludes: &[&str]) -> Rule {
        let rule =
            json!({ "trigger": trigger, "criteria": criteria, "action": action, "excludes": excludes });
        serde_json::from_value(rule).unwrap()
    }

    #[test]
    fn rules_conflict_only_if_one_payload_can_match_both() {
        for (first, second, is_conflict) in [
            (json!({}), json!({ "/a": 1 }), true),
            (json!({ "/a": 1 }), json!({ "/a": 1 }), true),
            (json!({ "/a": 1 }), json!({ "/b": 2 }), true),
            (json!({ "/a": 1 }), json!({ "/ab": 2 }), true),
            (json!({ "/a": { "b": 1 } }), json!({ "/a/b": 1 }), true),
            (json!({ "/a": 1 }), json!({ "/a": 2 }), false),
            (json!({ "/a": 1, "/b": 1 }), json!({ "/a": 1, "/b": 2 }), false),
            (json!({ "/a": { "b": 1 } }), json!({ "/a/b": 2 }), false),
            (json!({ "/a": 1 }), json!({ "/a/b": 1 }), false),
            (json!({ "": [1] }), json!({ "/0": 2 }), false),
        ] {
            let (up, down) = (rule("t", &first, "up", &["down"]), rule("t", &second, "down", &[]));
            let both_ways = [up.conflicts_with(&down), down.conflicts_with(&up)];
            assert_eq!(both_ways, [is_conflict; 2], "{first} and {second}");
        }
    }

    #[test]
    fn rules_of_another_trigger_or_with_an_action_that_is_not_excluded_do_not_conflict() {
        let up = rule("t", &json!({}), "up", &["down"]);
        assert!(!up.conflicts_with(&rule("other", &json!({}), "down", &[])));
        assert!(!up.conflicts_with(&rule("t", &json!({}), "log", &[])));
    }

    #[test]
    fn a_rule_that_excludes_nothing_is_stored_as_older_engines_read_it() {
        let stored = json!({ "trigger": "t", "criteria": {}, "action": "a", "input": null, "notify": null });
        assert_eq!(json!(rule("t", &json!({}), "a", &[])), stored);
    }
}
