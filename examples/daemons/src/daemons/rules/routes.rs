//! The routes of the rules. The API and the engines serve them, each process from its own copy.

use std::sync::Arc;

use anyhow::{Context as _, anyhow};
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use serde_json::{Value, json};

use super::copy::{LocalCopy, Rules};
use super::rule::Rule;
use crate::daemons::api::{BODY_BYTES, Refusal, absent, check_part, only_creates, present};
use crate::daemons::records::{Trigger, Writer, commit};
use crate::service::database::{Change, Row};
use crate::service::now;
use crate::sql;

/// The header with the version of the rules. In a response it is the version that was read or
/// written. In a request it is the oldest version that the client accepts.
const VERSION: &str = "ha-rules-version";

type Answer = Result<Response, Refusal>;

pub(crate) fn routes<S>(copy: &LocalCopy) -> Router<S> {
    Router::new()
        .route("/rules", get(list))
        .route("/rules/{name}", put(put_rule).delete(delete_rule))
        .route("/matches/{trigger}", post(matches))
        .layer(DefaultBodyLimit::max(BODY_BYTES))
        .with_state(copy.clone())
}

async fn list(State(copy): State<LocalCopy>, headers: HeaderMap) -> Answer {
    let rules = rules_for(&copy, &headers).await?;
    Ok(answer(rules.version, rules.bodies()))
}

/// Returns what a trigger with this payload would request, and records nothing.
async fn matches(
    State(copy): State<LocalCopy>,
    Path(kind): Path<String>,
    headers: HeaderMap,
    Json(payload): Json<Value>,
) -> Answer {
    let rules = rules_for(&copy, &headers).await?;
    let executions = rules.executions(&Trigger { id: kind.clone(), kind, payload })?;
    Ok(answer(rules.version, json!(executions)))
}

/// Returns rules that are new enough for this request.
async fn rules_for(copy: &LocalCopy, headers: &HeaderMap) -> Result<Arc<Rules>, Refusal> {
    let Some(header) = headers.get(VERSION) else { return Ok(copy.current().await?) };
    let wanted = header.to_str().ok().and_then(|text| text.parse::<u64>().ok());
    let wanted = wanted
        .with_context(|| format!("the header `{VERSION}` takes the number that an earlier answer had there"))
        .map_err(|error| Refusal(StatusCode::BAD_REQUEST, error))?;
    let rules = copy.at_least(wanted).await?;
    if rules.version < wanted {
        let error = anyhow!(
            "the database has the rules of version {}, not {wanted}; \
             if it was restored from a backup, write your rules again",
            rules.version
        );
        return Err(Refusal(StatusCode::PRECONDITION_FAILED, error));
    }
    Ok(rules)
}

/// Stores a rule unless it conflicts with another. The check runs inside the transaction that
/// writes, so of two conflicting rules at two nodes the later one sees the earlier one.
async fn put_rule(
    State(copy): State<LocalCopy>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(rule): Json<Rule>,
) -> Answer {
    check_part("the name", &name, '@')?;
    rule.check().map_err(|error| Refusal(StatusCode::BAD_REQUEST, error))?;
    let (database, body) = (&copy.service.database, json!(rule));
    let Writer { node, token } = Writer::member(&copy.service);
    let others = sql!("SELECT name, body FROM rules WHERE kind = $1 AND name <> $2", &rule.trigger, &name);
    let put = "INSERT INTO rules VALUES ($1, $2, $3, $4, $5, $6)
               ON CONFLICT (name) DO UPDATE \
               SET kind = $2, body = $3, node = $4, token = $5, at = $6 WHERE $7 = 0";
    let put = sql!(put, &name, &rule.trigger, &body, node, token, now(), u64::from(only_creates(&headers)));
    let checked = rule.clone();
    let change = Change::default().unless_any(others.clone(), move |row| conflicts(&checked, row)).then(put);
    loop {
        match database.write(change.clone()).await? {
            Some(0) => return Err(present("rule", &name)),
            Some(_) => return Ok(answer(copy.stored_version().await?, body)),
            None => {}
        }
        // If the other rule was deleted meanwhile, the next round stores this one.
        if let Some(other) = database.read(others.clone()).await?.iter().find(|row| conflicts(&rule, row)) {
            let error = anyhow!(
                "the rule {name:?} conflicts with {:?}: one trigger can match both, and one excludes \
                 the action of the other; give them `criteria` that differ, or delete that rule",
                other.text(0)
            );
            return Err(Refusal(StatusCode::CONFLICT, error));
        }
    }
}

/// Compares `rule` with a row of `name, body`.
fn conflicts(rule: &Rule, row: &Row) -> bool {
    serde_json::from_str(row.text(1)).is_ok_and(|other| rule.conflicts_with(&other))
}

async fn delete_rule(State(copy): State<LocalCopy>, Path(name): Path<String>) -> Answer {
    let delete = Change::default().then(sql!("DELETE FROM rules WHERE name = $1", &name));
    if commit(&copy.service, delete).await? == 0 {
        return Err(absent("rule", &name));
    }
    Ok(answer(copy.stored_version().await?, Value::Null))
}

fn answer(version: u64, body: Value) -> Response {
    ([(VERSION, version)], Json(body)).into_response()
}
