//! The HTTP interface. All nodes serve at once, behind a load balancer.
//!
//! | request | effect |
//! |---|---|
//! | `POST /executions` | requests `{"action", "input", "notify", "id"}`; a known id changes nothing |
//! | `GET /executions/ID` | state and result |
//! | `GET /rules`; `PUT`, `DELETE /rules/NAME` | see [`rules`]; a rule that conflicts with another gets 409 |
//! | `POST /matches/TRIGGER` | the executions that this payload would request; nothing is recorded |
//! | `POST /webhooks/NAME` | records a trigger `webhook.NAME`; a known `Idempotency-Key` changes nothing |
//! | `GET`, `PUT`, `DELETE /keys/NAME`; `POST /keys/NAME/add` | the datastore |
//!
//! A 2xx answer means that the record is on the disk. After a 503 the outcome is unknown, so send
//! the request again. Only `add` is not safe to repeat. With `If-None-Match: *`, a `PUT` creates
//! and never replaces.
//!
//! An answer about rules has their version in the header `HA-Rules-Version`. A read with that
//! header gets that version or a later one, without the database if the node's own copy has it. A
//! read without it gets the current rules.
//!
//! ```toml
//! [api.users]   # the SHA-256 of the key that each user sends as `Authorization: Bearer KEY`
//! deploy = "2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae"
//! ```
//!
//! If the table has no users, the API serves every request. A node whose users differ from those of
//! most other nodes reports not ready. Otherwise a key could work at one node and fail at the next.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use axum::extract::{DefaultBodyLimit, Path, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::records::{Execution, Trigger, Writer, check_name, commit};
use super::rules::{self, LocalCopy};
use crate::service::database::Change;
use crate::service::{Service, now};
use crate::sql;

/// How long a request waits for the lock of a key.
const LOCK_TIMEOUT: Duration = Duration::from_secs(15);
pub(super) const BODY_BYTES: usize = 256 * 1024;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    users: BTreeMap<String, String>,
}

/// Runs the daemon.
///
/// # Errors
/// When its table cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let routes = Router::new()
        .route("/executions", post(request))
        .route("/executions/{id}", get(execution))
        .route("/webhooks/{name}", post(webhook))
        .route("/keys/{name}", get(key).put(put_key).delete(delete_key))
        .route("/keys/{name}/add", post(add_to_key))
        .layer(DefaultBodyLimit::max(BODY_BYTES))
        .merge(rules::routes(&LocalCopy::new(&service)));
    let routes = only_for_users(&service, routes)?.with_state(service.clone());
    service.serve(routes, None, service.until_stopped(compare_users(&service))).await
}

/// Restricts `routes` to the users of the table `[api]`, if it has any.
pub(super) fn only_for_users<S: Clone + Send + Sync + 'static>(
    service: &Service,
    routes: Router<S>,
) -> Result<Router<S>> {
    let options: Options = service.settings.table("api")?;
    for (user, hash) in &options.users {
        let is_hash = hash.len() == 64 && hash.bytes().all(|byte| byte.is_ascii_hexdigit());
        ensure!(
            is_hash,
            "the user {user:?} needs the SHA-256 of a key, as `printf %s KEY | sha256sum` prints it"
        );
    }
    Ok(routes.route_layer(from_fn_with_state(Arc::new(options), authenticate)))
}

async fn authenticate(State(options): State<Arc<Options>>, request: Request, next: Next) -> Response {
    let key = request.headers().get("authorization").and_then(|header| bearer_key(header.as_bytes()));
    let hash = key.map(|key| hex::encode(Sha256::digest(key)));
    let is_user =
        hash.is_some_and(|hash| options.users.values().any(|known| known.eq_ignore_ascii_case(&hash)));
    if is_user || options.users.is_empty() {
        return next.run(request).await;
    }
    let refusal =
        Refusal(StatusCode::UNAUTHORIZED, anyhow!("send the key of a user as `Authorization: Bearer KEY`"));
    ([("www-authenticate", "Bearer")], refusal).into_response()
}

/// The scheme is case-insensitive, and several spaces may follow it (RFC 9110, 11.1 and 11.4).
fn bearer_key(header: &[u8]) -> Option<&[u8]> {
    let (scheme, key) = header.split_at_checked("bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"bearer ").then(|| key.trim_ascii_start())
}

/// Marks this node as not ready while another user list is more common than its own. In a tie, all
/// nodes stay ready.
async fn compare_users(service: &Service) -> Result<()> {
    let (group, own) = (service.node.group("api")?, service.settings.labels.get("users"));
    let mut changes = group.changes();
    while changes.next().await.is_some() {
        let Ok(view) = group.view().await else { continue };
        let nodes_with = |users| view.members().filter(|member| member.labels.get("users") == users).count();
        let is_odd = view.members().any(|member| nodes_with(member.labels.get("users")) > nodes_with(own));
        if !service.withdraw(is_odd) && is_odd {
            tracing::warn!("this node is not ready, because most nodes have another table [api]");
        }
    }
    Ok(())
}

pub(super) type Answer = Result<(StatusCode, Json<Value>), Refusal>;

/// An error for the client. `?` makes one with the status 503.
pub(super) struct Refusal(pub(super) StatusCode, pub(super) anyhow::Error);

impl<E: Into<anyhow::Error>> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self(StatusCode::SERVICE_UNAVAILABLE, error.into())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (self.0, Json(json!({ "error": format!("{:#}", self.1) }))).into_response()
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Requested {
    id: Option<String>,
    action: String,
    #[serde(default)]
    input: Value,
    notify: Option<String>,
}

async fn request(State(service): State<Service>, Json(requested): Json<Requested>) -> Answer {
    let Requested { id, action, input, notify } = requested;
    let id = id.unwrap_or_else(|| random_id(&service));
    check_part("the id", &id, '@')?;
    check("the action", &action)?;
    notify.iter().try_for_each(|hook| check("the hook", hook))?;
    let execution = Execution { id, action, input, notify: notify.unwrap_or_default() };
    let added = commit(&service, Writer::member(&service).request(Change::default(), &execution)).await?;
    Ok(accepted(added, &execution.id))
}

async fn execution(State(service): State<Service>, Path(id): Path<String>) -> Answer {
    let query = "SELECT action, input, state, result, attempts, node, token FROM executions WHERE id = $1";
    let row = service.database.first(sql!(query, &id)).await?.ok_or_else(|| absent("execution", &id))?;
    Ok(ok(json!({
        "id": id, "action": row.text(0), "input": row.json(1), "state": row.text(2), "result": row.json(3),
        "attempts": row.number(4), "node": row.text(5), "token": row.number(6),
    })))
}

async fn webhook(
    State(service): State<Service>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(payload): Json<Value>,
) -> Answer {
    let key = headers.get("idempotency-key").map(|key| super::http::text(key.as_bytes()));
    let key = key.unwrap_or_else(|| random_id(&service));
    check_part("the name", &name, ':')?;
    check("the Idempotency-Key", &key)?;
    let trigger = Trigger { id: format!("webhook.{name}:{key}"), kind: format!("webhook.{name}"), payload };
    let added = commit(&service, Writer::member(&service).trigger(Change::default(), &trigger)).await?;
    Ok(accepted(added, &trigger.id))
}

async fn key(State(service): State<Service>, Path(name): Path<String>) -> Answer {
    Ok(ok(value_of(&service, &name).await?.ok_or_else(|| absent("key", &name))?))
}

async fn put_key(
    State(service): State<Service>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(value): Json<Value>,
) -> Answer {
    let put = |old: Option<Value>| {
        if old.is_some() && only_creates(&headers) { Err(present("key", &name)) } else { Ok(Some(value)) }
    };
    change_key(&service, &name, put).await
}

async fn delete_key(State(service): State<Service>, Path(name): Path<String>) -> Answer {
    change_key(&service, &name, |old| old.map(|_| None).ok_or_else(|| absent("key", &name))).await
}

async fn add_to_key(
    State(service): State<Service>,
    Path(name): Path<String>,
    Json(more): Json<i64>,
) -> Answer {
    let add = |old: Option<Value>| {
        let sum = old.map_or(Some(0), |old| old.as_i64()).and_then(|old| old.checked_add(more));
        let refusal =
            || Refusal(StatusCode::CONFLICT, anyhow!("the value is no integer, or the sum is too large"));
        Ok(Some(sum.ok_or_else(refusal)?.into()))
    };
    change_key(&service, &name, add).await
}

/// Reads, changes and writes a key under its lock, and records a trigger `key.NAME`.
async fn change_key(
    service: &Service,
    name: &str,
    change: impl FnOnce(Option<Value>) -> Result<Option<Value>, Refusal>,
) -> Answer {
    check("the name", name)?;
    let kind = format!("key.{name}");
    let guard = service.node.mutex(&kind)?.acquire_timeout(LOCK_TIMEOUT).await?;
    let (writer, locked) = (Writer::of(service, &guard), now());
    // Raise the fence before reading. Otherwise a late write of the previous holder could be
    // applied after the read.
    commit(service, writer.fenced(&kind, &[])).await?;
    let value = change(value_of(service, name).await?)?;
    let statement = match &value {
        Some(value) => sql!(
            "INSERT INTO datastore VALUES ($1, $2, $3, $4, $5)
             ON CONFLICT (name) DO UPDATE SET value = $2, node = $3, token = $4, at = $5",
            name,
            value,
            writer.node,
            writer.token,
            now(),
        ),
        None => sql!("DELETE FROM datastore WHERE name = $1", name),
    };
    let payload = json!({ "value": value, "locked": locked });
    let trigger = Trigger { id: format!("{kind}:{}", writer.token), kind: kind.clone(), payload };
    commit(service, writer.fenced(&kind, &[trigger]).then(statement)).await?;
    // Dropping the guard releases the lock. The client need not wait for that.
    Ok(ok(value.unwrap_or_default()))
}

async fn value_of(service: &Service, name: &str) -> Result<Option<Value>> {
    let row = service.database.first(sql!("SELECT value FROM datastore WHERE name = $1", name)).await?;
    Ok(row.map(|row| row.json(0)))
}

fn random_id(service: &Service) -> String {
    // Ids that begin with the time keep new rows together in the index.
    format!("{:011x}{:016x}", now(), service.node.runtime().random())
}

pub(super) fn check(what: &str, name: &str) -> Result<(), Refusal> {
    check_name(what, name).map_err(|error| Refusal(StatusCode::BAD_REQUEST, error))
}

/// Ids are built by joining parts with `separator`. A part that contains it could produce the id of
/// another record, which would then be dropped as a duplicate.
pub(super) fn check_part(what: &str, name: &str, separator: char) -> Result<(), Refusal> {
    if name.contains(separator) {
        return Err(Refusal(StatusCode::BAD_REQUEST, anyhow!("{what} cannot contain {separator:?}")));
    }
    check(what, name)
}

pub(super) fn absent(what: &str, name: &str) -> Refusal {
    Refusal(StatusCode::NOT_FOUND, anyhow!("there is no {what} {name:?}"))
}

pub(super) fn only_creates(headers: &HeaderMap) -> bool {
    headers.get("if-none-match").is_some_and(|tag| tag == "*")
}

pub(super) fn present(what: &str, name: &str) -> Refusal {
    Refusal(StatusCode::PRECONDITION_FAILED, anyhow!("there is a {what} {name:?} already"))
}

pub(super) fn ok(body: Value) -> (StatusCode, Json<Value>) {
    (StatusCode::OK, Json(body))
}

pub(super) fn accepted(added: u64, id: &str) -> (StatusCode, Json<Value>) {
    (if added == 0 { StatusCode::OK } else { StatusCode::ACCEPTED }, Json(json!({ "id": id })))
}
