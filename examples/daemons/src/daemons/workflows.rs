//! Runs workflows: stages of actions, with forks and joins. Any engine continues any run.
//!
//! ```toml
//! [workflows]
//! release = [["build"], ["test", "docs"], ["publish"]]
//! ```
//!
//! The actions of a stage run in parallel, as executions of the runners. The next stage begins when
//! all have succeeded. Each action reads `{"run", "input", "results"}`, with the results of the
//! stage before. A run keeps the stages with which it began.
//!
//! | request | effect |
//! |---|---|
//! | `POST /workflows/NAME` | starts the run `{"id", "input"}`; a known id changes nothing |
//! | `GET /workflows/NAME/ID` | `running`, or `succeeded` or `failed` with the last results |
//!
//! The end of a run is also a trigger `workflow.NAME`, for rules.
//!
//! An engine keeps no state. Each step is an item of a work-set, and its completion adds the next
//! steps in the same transaction. So a crash cannot lose a step. A step that is tried again finds
//! its execution by its id, so no execution is requested twice.
//!
//! A run lives in the store, and must end within the `keep` of the collector. If the store loses
//! it, send its request again: it skips the actions that have ended. A run whose step an operator
//! cancels stays `running`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use ha::work_set::{Added, Failure, Item, Retention, Retry, Status, WorkSet};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::api::{Answer, Refusal, absent, accepted, check_part, ok, only_for_users};
use super::records::{Execution, Trigger, Writer, commit};
use super::{RETRY_DELAY, collector};
use crate::service::Service;
use crate::service::database::Change;
use crate::sql;

/// How many steps one engine works on at once.
const PARALLEL: usize = 64;
/// The longest pause between two polls of an execution.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);
/// Each step contains its run. At this size, the widest fork still fits into one completion.
const RUN_BYTES: usize = 4 * 1024;
/// With its numbers, the id of a step then fits into the 200 bytes of an item's id.
const NAME_AND_ID_BYTES: usize = 180;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Run {
    workflow: String,
    id: String,
    input: Value,
    stages: Vec<Vec<String>>,
}

/// The payload of an item.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Step {
    run: Run,
    task: Task,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Task {
    Start,
    Action {
        stage: usize,
        branch: usize,
    },
    /// Waits for that action, and starts the next stage if the others have ended too.
    Join {
        stage: usize,
        branch: usize,
    },
}

/// The result of a step.
#[derive(Debug)]
#[non_exhaustive]
pub struct Progress {
    /// Whether the action, or the whole stage, has succeeded.
    pub has_succeeded: bool,
    /// The steps that follow.
    pub next: Vec<Item<Step>>,
}

/// The handles of one engine. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Engine {
    service: Service,
    steps: WorkSet<Step>,
    workflows: BTreeMap<String, Vec<Vec<String>>>,
}

/// Runs the daemon.
///
/// # Errors
/// When its table cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let engine = &Engine::new(&service)?;
    let worker = engine.steps.run_with(PARALLEL, engine, |engine, attempt| async move {
        let Some(Progress { has_succeeded, next }) = engine.advance(attempt.item()).await? else {
            let pause = RETRY_DELAY.saturating_mul(attempt.number()).min(LONGEST_PAUSE);
            return Err(Failure::retry_after(pause, "its execution has not ended"));
        };
        attempt.add_on_completion(next)?;
        Ok(has_succeeded)
    });
    service.serve(engine.routes()?, None, service.until_finished(worker)).await
}

impl Engine {
    /// Reads the table `[workflows]`.
    ///
    /// # Errors
    /// When a workflow has no stage, or a stage is empty or too wide.
    pub fn new(service: &Service) -> Result<Self> {
        let workflows: BTreeMap<String, Vec<Vec<String>>> = service.settings.table("workflows")?;
        let widths = 1..=WorkSet::<Step>::NEXT_ITEMS;
        for (name, stages) in &workflows {
            let is_valid = !stages.is_empty() && stages.iter().all(|stage| widths.contains(&stage.len()));
            ensure!(is_valid, "the workflow {name:?} needs stages of 1 to {} actions", widths.end());
        }
        // A step fails only while the database or the store is down, so retry it for ever.
        let retry = Retry::default().max_failures(u32::MAX).max_abandons(u32::MAX);
        let steps =
            service.node.work_set("workflows")?.retry(retry.backoff(RETRY_DELAY).backoff_max(LONGEST_PAUSE));
        let steps = steps.retention(Retention::default().time(collector::keep(service)?.0).count(u64::MAX));
        Ok(Self { service: service.clone(), steps, workflows })
    }

    /// The routes that start runs and show them.
    ///
    /// # Errors
    /// When the table `[api]` cannot be read.
    pub fn routes(&self) -> Result<Router> {
        let routes =
            Router::new().route("/workflows/{name}", post(start)).route("/workflows/{name}/{id}", get(show));
        Ok(only_for_users(&self.service, routes)?.with_state(self.clone()))
    }

    /// Works on a step. Returns `None` while its execution runs. It is safe to call this again.
    ///
    /// # Errors
    /// When the database or the store is unavailable, or an earlier step is gone.
    pub async fn advance(&self, step: &Step) -> Result<Option<Progress>, Failure> {
        let run = &step.run;
        Ok(match step.task {
            Task::Start => Some(Progress { has_succeeded: true, next: run.stage(0) }),
            Task::Action { stage, branch } => self.execute(run, stage, branch).await?,
            Task::Join { stage, .. } => Some(self.join(run, stage).await?),
        })
    }

    async fn execute(&self, run: &Run, stage: usize, branch: usize) -> Result<Option<Progress>> {
        let (id, service) = (run.id_of(Task::Action { stage, branch }), &self.service);
        let query = sql!("SELECT state, ended FROM executions WHERE id = $1", &id);
        if let Some(row) = service.database.first(query).await? {
            let next = vec![run.item(Task::Join { stage, branch })];
            return Ok(
                (row.number(1) > 0).then(|| Progress { has_succeeded: row.text(0) == "succeeded", next })
            );
        }
        let results = if stage == 0 { Vec::new() } else { self.results(run, stage - 1).await? };
        let input = json!({ "run": run.id, "input": run.input, "results": results });
        let action = run.stages[stage][branch].clone();
        let execution = Execution { id, action, input, notify: String::new() };
        commit(service, Writer::member(service).request(Change::default(), &execution)).await?;
        Ok(None)
    }

    /// Each action is followed by its own join. The join of the last action finds all actions done.
    /// If two joins do, they add the same ids, so the next stage still begins only once.
    async fn join(&self, run: &Run, stage: usize) -> Result<Progress, Failure> {
        let mut has_succeeded = true;
        for id in run.actions(stage).map(|task| run.id_of(task)) {
            match self.steps.get(&id).await?.map(|item| item.status()) {
                Some(Status::Done(result)) => has_succeeded &= result.decode::<bool>()?,
                Some(_) => return Ok(Progress { has_succeeded: false, next: Vec::new() }),
                None => return Err(Failure::permanent(format_args!("the step {id} is gone"))),
            }
        }
        if has_succeeded && stage + 1 < run.stages.len() {
            return Ok(Progress { has_succeeded, next: run.stage(stage + 1) });
        }
        let state = if has_succeeded { "succeeded" } else { "failed" };
        let payload = json!({ "id": run.id, "state": state, "results": self.results(run, stage).await? });
        let kind = format!("workflow.{}", run.workflow);
        let end = Trigger { id: format!("{kind}:{}", run.id), kind, payload };
        commit(&self.service, Writer::member(&self.service).trigger(Change::default(), &end)).await?;
        Ok(Progress { has_succeeded, next: Vec::new() })
    }

    async fn results(&self, run: &Run, stage: usize) -> Result<Vec<Value>> {
        let mut results = Vec::new();
        for id in run.actions(stage).map(|task| run.id_of(task)) {
            let row = self.service.database.first(sql!("SELECT result FROM executions WHERE id = $1", &id));
            results.push(row.await?.map_or(Value::Null, |row| row.json(0)));
        }
        Ok(results)
    }
}

impl Run {
    fn actions(&self, stage: usize) -> impl Iterator<Item = Task> {
        (0..self.stages[stage].len()).map(move |branch| Task::Action { stage, branch })
    }

    fn stage(&self, stage: usize) -> Vec<Item<Step>> {
        self.actions(stage).map(|task| self.item(task)).collect()
    }

    fn item(&self, task: Task) -> Item<Step> {
        Item::new(self.id_of(task), Step { run: self.clone(), task })
    }

    /// The id of an item, and of its execution. No other execution has an id that begins with `@`.
    fn id_of(&self, task: Task) -> String {
        let start = format!("@{}@{}", self.workflow, self.id);
        match task {
            Task::Start => start,
            Task::Action { stage, branch } => format!("{start}@{stage}.{branch}"),
            Task::Join { stage, branch } => format!("{start}@{stage}.{branch}.join"),
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Requested {
    id: String,
    #[serde(default)]
    input: Value,
}

async fn start(
    State(engine): State<Engine>,
    Path(name): Path<String>,
    Json(requested): Json<Requested>,
) -> Answer {
    let Requested { id, input } = requested;
    check_names(&name, &id)?;
    let stages = engine.workflows.get(&name).ok_or_else(|| absent("workflow", &name))?.clone();
    let run = Run { workflow: name, id, input, stages };
    if json!(run).to_string().len() > RUN_BYTES {
        let error = anyhow!("the input and the stages have over {RUN_BYTES} bytes; pass a reference instead");
        return Err(Refusal(StatusCode::PAYLOAD_TOO_LARGE, error));
    }
    let added = engine.steps.add_all([run.item(Task::Start)]).await?;
    Ok(accepted(added.iter().any(Added::is_new).into(), &run.id))
}

async fn show(State(engine): State<Engine>, Path((name, id)): Path<(String, String)>) -> Answer {
    check_names(&name, &id)?;
    let query = sql!("SELECT payload FROM triggers WHERE id = $1", &format!("workflow.{name}:{id}"));
    if let Some(end) = engine.service.database.first(query).await? {
        return Ok(ok(end.json(0)));
    }
    engine.steps.get(&format!("@{name}@{id}")).await?.ok_or_else(|| absent("run", &id))?;
    Ok(ok(json!({ "id": id, "state": "running" })))
}

fn check_names(name: &str, id: &str) -> Result<(), Refusal> {
    if name.len() + id.len() > NAME_AND_ID_BYTES {
        let error = anyhow!("the name and the id have over {NAME_AND_ID_BYTES} characters together");
        return Err(Refusal(StatusCode::BAD_REQUEST, error));
    }
    check_part("the name", name, '@')
        .and(check_part("the name", name, ':'))
        .and(check_part("the id", id, '@'))
}
