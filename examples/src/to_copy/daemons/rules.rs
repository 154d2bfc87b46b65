//! Evaluates each trigger once, and requests an execution for each rule that matches it.
//!
//! A rule is stored through the [`api`](super::api):
//!
//! ```json
//! { "trigger": "webhook.push", "criteria": { "/branch": "main" },
//!   "action": "deploy", "notify": "chat" }
//! ```
//!
//! Each key of `criteria` is a JSON pointer into the payload, and the payload must have the given
//! value there. The action gets the rule's `input`, or else the payload.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::queue::{Outcome, Queue, Task};
use super::records::{Execution, check_name};
use crate::service::Service;
use crate::sql;

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Rule {
    pub(super) trigger: String,
    #[serde(default)]
    criteria: BTreeMap<String, Json>,
    action: String,
    input: Option<Json>,
    notify: Option<String>,
}

impl Rule {
    pub(super) fn check(&self) -> Result<()> {
        check_name("the trigger", &self.trigger)?;
        check_name("the action", &self.action)?;
        self.notify.iter().try_for_each(|hook| check_name("the hook", hook))?;
        let is_pointer = |pointer: &String| pointer.is_empty() || pointer.starts_with('/');
        ensure!(
            self.criteria.keys().all(is_pointer),
            "each key of `criteria` is a JSON pointer, like \"/branch\""
        );
        Ok(())
    }

    fn matches(&self, payload: &Json) -> bool {
        self.criteria.iter().all(|(pointer, value)| payload.pointer(pointer) == Some(value))
    }
}

/// Runs the daemon.
///
/// # Errors
/// When the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    Queue { kind: "triggers", parallel: 64, longest_pause: Duration::from_secs(2) }
        .serve(&service, evaluate)
        .await
}

async fn evaluate(task: Task) -> Result<Outcome> {
    let query = "SELECT rules.name, rules.body, triggers.payload
                 FROM triggers JOIN rules ON rules.kind = triggers.kind WHERE triggers.id = $1";
    let mut executions = Vec::new();
    for row in task.service.database.read(sql!(query, &task.id)).await? {
        // A rule written by a later release fails to parse here, so the trigger waits for a node
        // that can read it.
        let (rule, payload) = (serde_json::from_str::<Rule>(row.text(1))?, row.json(2));
        if rule.matches(&payload) {
            let (id, input) = (format!("{}@{}", row.text(0), task.id), rule.input.unwrap_or(payload));
            executions.push(Execution {
                id,
                action: rule.action,
                input,
                notify: rule.notify.unwrap_or_default(),
            });
        }
    }
    let writer = task.writer();
    let mark = "UPDATE triggers SET evaluated_by = $2, evaluated_token = $3 WHERE id = $1";
    task.finish(|change| {
        let change = change.then(sql!(mark, &task.id, writer.node, writer.token));
        executions.iter().fold(change, |change, execution| writer.request(change, execution))
    })
    .await
}
