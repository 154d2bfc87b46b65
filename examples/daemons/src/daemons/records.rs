//! The database changes that several daemons make. Repeating one never duplicates a record.

use anyhow::{Result, ensure};
use ha::job::Run;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::service::database::{Change, Row, Statement};
use crate::service::{Service, now};
use crate::sql;

/// The node and the token that a row records as its writer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Writer<'a> {
    pub(super) node: &'a str,
    pub(super) token: u64,
}

/// An event that rules react to.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Trigger {
    pub(super) id: String,
    /// Such as `timer.nightly`, `sensor.disk`, `webhook.push` or `key.quota`.
    pub(super) kind: String,
    pub(super) payload: Json,
}

/// The request to run an action.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Execution {
    pub(super) id: String,
    pub(super) action: String,
    pub(super) input: Json,
    /// The hook to notify when the execution ends, or empty.
    pub(super) notify: String,
}

impl<'a> Writer<'a> {
    pub(super) fn of(service: &'a Service, grant: &ha::Grant) -> Self {
        Self { node: service.node.node(), token: grant.token().as_u64() }
    }

    /// The writer of rows that need no grant.
    pub(super) fn member(service: &'a Service) -> Self {
        Self { node: service.node.node(), token: service.token() }
    }

    /// Starts a change that records `triggers`, unless a later holder of `name` has written.
    pub(super) fn fenced(self, name: &str, triggers: &[Trigger]) -> Change {
        let change = Change::fenced(name, self.node, self.token, &json!(triggers));
        triggers.iter().fold(change, |change, trigger| self.trigger(change, trigger))
    }

    /// Records a trigger, its event and its row in the queue, unless its id is known. If no rule
    /// has its kind, the trigger counts as evaluated at once and never reaches the store.
    pub(super) fn trigger(self, change: Change, trigger: &Trigger) -> Change {
        let (Self { node, token }, Trigger { id, kind, payload }) = (self, trigger);
        change
            .then(sql!(
                "INSERT INTO queue (kind, id) SELECT 'triggers', $1
                 WHERE NOT EXISTS (SELECT 1 FROM triggers WHERE id = $1)
                 AND EXISTS (SELECT 1 FROM rules WHERE kind = $2)",
                id,
                kind,
            ))
            .then(sql!(
                "INSERT INTO events (kind, body, node, token, at) SELECT 'trigger', $2, $3, $4, $5
                 WHERE NOT EXISTS (SELECT 1 FROM triggers WHERE id = $1)",
                id,
                &json!(trigger),
                node,
                token,
                now(),
            ))
            .then(sql!(
                "INSERT INTO triggers (id, kind, payload, node, token, at, evaluated_by)
                 VALUES ($1, $2, $3, $4, $5, $6, COALESCE((SELECT '' FROM rules WHERE kind = $2 LIMIT 1), $4))
                 ON CONFLICT DO NOTHING",
                id,
                kind,
                payload,
                node,
                token,
                now(),
            ))
    }

    /// Records an execution and its entry in the queue, unless its id is known.
    pub(super) fn request(self, change: Change, execution: &Execution) -> Change {
        let Execution { id, action, input, notify } = execution;
        change
            .then(sql!(
                "INSERT INTO queue (kind, id) SELECT 'executions', $1
                 WHERE NOT EXISTS (SELECT 1 FROM executions WHERE id = $1)",
                id,
            ))
            .then(sql!(
                "INSERT INTO executions (id, action, input, notify, node, token, at)
                 VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING",
                id,
                action,
                input,
                notify,
                self.node,
                self.token,
                now(),
            ))
    }

    /// Records the end of an execution, with its event and its notification.
    pub(super) fn end(self, change: Change, execution: &Execution, state: &str, result: &Json) -> Change {
        let (Self { node, token }, Execution { id, action, notify, .. }) = (self, execution);
        let (body, at) = (json!({ "id": id, "action": action, "state": state, "result": result }), now());
        let change = change
            .then(sql!(
                "UPDATE executions SET state = $2, result = $3, node = $4, token = $5, ended = $6 \
                 WHERE id = $1",
                id,
                state,
                result,
                node,
                token,
                at,
            ))
            .then(sql!(
                "INSERT INTO events (kind, body, node, token, at) VALUES ('execution', $1, $2, $3, $4)",
                &body,
                node,
                token,
                at,
            ));
        if notify.is_empty() {
            return change;
        }
        // A client can reuse an id after the collector has deleted its execution.
        let enqueue = "INSERT INTO queue (kind, id) VALUES ('notifications', $1) ON CONFLICT DO NOTHING";
        change.then(sql!(enqueue, id)).then(sql!(
            "INSERT INTO notifications (id, hook, body, node, token, at) VALUES ($1, $2, $3, $4, $5, $6)
             ON CONFLICT (id) DO UPDATE \
             SET hook = $2, body = $3, state = 'pending', node = $4, token = $5, at = $6",
            id,
            notify,
            &body,
            node,
            token,
            at,
        ))
    }

    pub(super) fn cursor(self, name: &str, value: &str) -> Statement {
        sql!(
            "INSERT INTO cursors VALUES ($1, $2, $3, $4)
             ON CONFLICT (name) DO UPDATE SET value = $2, node = $3, token = $4",
            name,
            value,
            self.node,
            self.token,
        )
    }
}

impl Execution {
    /// Reads a row that begins with `id, action, input, notify`.
    pub(super) fn from_row(row: &Row) -> Self {
        let text = |column| row.text(column).to_owned();
        Self { id: text(0), action: text(1), input: row.json(2), notify: text(3) }
    }
}

/// Commits a [fenced](Writer::fenced) change. A refusal is an error.
pub(super) async fn commit(service: &Service, change: Change) -> Result<u64> {
    service.database.write(change).await?.ok_or_else(|| {
        anyhow::anyhow!(
            "write refused: a later holder has written; if the store was replaced, raise its token base"
        )
    })
}

pub(super) async fn cursor(service: &Service, name: &str) -> Result<Option<String>> {
    let row = service.database.first(sql!("SELECT value FROM cursors WHERE name = $1", name)).await?;
    Ok(row.map(|row| row.text(0).to_owned()))
}

/// Records the start of a job's run. Returns false if the job has already run for this due time,
/// which can happen after the store has lost data.
pub(super) async fn begin_run(service: &Service, job: &str, run: &Run) -> Result<bool> {
    let writer = Writer::of(service, run);
    let record = sql!(
        "INSERT INTO runs VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING",
        job,
        run.due().as_millis(),
        writer.node,
        writer.token,
        now(),
    );
    Ok(commit(service, writer.fenced(job, &[]).then(record)).await? == 1)
}

/// Rejects a name or an id that a database or an HTTP header cannot carry.
pub(super) fn check_name(what: &str, name: &str) -> Result<()> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_graphic());
    ensure!(
        is_plain && (1..=128).contains(&name.len()),
        "{what} needs 1 to 128 ASCII characters, without spaces"
    );
    Ok(())
}
