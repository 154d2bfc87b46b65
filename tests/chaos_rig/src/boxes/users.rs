//! The world outside the platform: API and stream clients, a hook, and external jobs.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Result;
use axum::extract::Path;
use axum::http::Request;
use axum::routing::{get, post};
use axum::{Json, Router};
use ha::group::Group;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{Shared, plain};
use crate::failure::Failure;
use crate::records::{MAINTENANCE, Seen};
use crate::site::BOXES;
use ha_daemons::daemons::http::Client;
use ha_daemons::daemons::stream;

pub(super) struct Users {
    /// The base URL of the hook and the jobs.
    pub(super) url: String,
    /// The trigger of the last timer, to which a rule reacts.
    tick: String,
    /// The pause between a client's rounds. It grows with the ttl, so a longer run has no more
    /// rounds.
    pause: Duration,
    seen: Arc<Mutex<Seen>>,
    stopping: CancellationToken,
    clients: JoinSet<Result<()>>,
    others: JoinSet<Result<()>>,
}

impl Users {
    pub(super) async fn new(shared: &Shared) -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (url, seen) = (format!("http://{}", listener.local_addr()?), Arc::<Mutex<Seen>>::default());
        let (notified, polled) = (Arc::clone(&seen), Arc::new(Mutex::new(BTreeSet::new())));
        let hook = async move |Json(body): Json<Value>| {
            lock(&notified).notified.extend(body["id"].as_str().map(String::from));
        };
        // Each job still runs when it is first polled.
        let job = async move |Path(id): Path<String>| {
            Json(json!({ "state": if lock(&polled).insert(id) { "running" } else { "succeeded" } }))
        };
        let routes = Router::new().route("/hook", post(hook)).route("/jobs/{id}", get(job));
        let mut others = JoinSet::new();
        others.spawn(async { Ok(axum::serve(listener, routes).await?) });
        let tick = shared
            .site
            .inputs
            .timers
            .iter()
            .rev()
            .take(1)
            .map(|timer| format!("timer.{}", plain(&timer.name)))
            .collect();
        Ok(Self {
            url,
            tick,
            pause: shared.site.ttl.max(Duration::from_secs(2)) / 3,
            seen,
            stopping: CancellationToken::new(),
            clients: JoinSet::new(),
            others,
        })
    }

    /// Starts a client for each host, and one for the stream.
    pub(super) fn begin(&mut self, console: &ha::Coordinator) {
        for name in BOXES {
            let (console, seen, stopping) = (console.clone(), Arc::clone(&self.seen), self.stopping.clone());
            let (jobs, tick, pause) = (format!("{}/jobs", self.url), self.tick.clone(), self.pause);
            self.clients.spawn(async move {
                let (api, client) = (console.group("api")?, Client::new(Duration::from_secs(2)));
                User { name, api, client, seen, pause }.work(&jobs, &tick, &stopping).await;
                Ok(())
            });
        }
        let (console, seen) = (console.clone(), Arc::clone(&self.seen));
        self.others.spawn(async move {
            stream::follow(&console.group("stream")?, 0, |event| {
                lock(&seen).streamed.push((event.id, event.node))
            })
            .await
        });
    }

    /// Lets the clients of the API finish their current rounds.
    pub(super) async fn stop(&mut self) -> Result<(), Failure> {
        self.stopping.cancel();
        while let Some(ended) = self.clients.join_next().await {
            ended.map_err(anyhow::Error::from)??;
        }
        Ok(())
    }

    pub(super) fn last_event(&self) -> u64 {
        lock(&self.seen).streamed.last().map_or(0, |(id, _)| *id)
    }

    pub(super) fn seen(&self) -> Seen {
        lock(&self.seen).clone()
    }
}

/// The client of one host. After a failed request it continues with the next one.
struct User {
    name: &'static str,
    api: Group,
    client: Client,
    pause: Duration,
    seen: Arc<Mutex<Seen>>,
}

impl User {
    async fn work(&self, jobs: &str, tick: &str, stopping: &CancellationToken) {
        let rule = |trigger: &str| json!({ "trigger": trigger, "action": "note", "notify": "operator" });
        let mut rules = vec![("ticks", rule(tick)), ("pushes", rule("webhook.push"))];
        for round in (0_u64..).take_while(|_| !stopping.is_cancelled()) {
            while let Some((name, rule)) = rules.last() {
                if self.send("PUT", &format!("rules/{name}"), rule).await.is_none() {
                    break;
                }
                rules.pop();
            }
            self.send("POST", &format!("keys/{MAINTENANCE}/add"), &json!(1)).await;
            let job = json!({ "url": format!("{jobs}/{}-{round}", self.name) });
            let (path, body) = match round % 4 {
                0 => ("executions", json!({ "action": "backup", "notify": "operator" })),
                2 => ("executions", json!({ "action": "workflow", "input": job, "notify": "operator" })),
                _ => ("webhooks/push", json!({ "round": round })),
            };
            let answer = if rules.is_empty() { self.send("POST", path, &body).await } else { None };
            lock(&self.seen)
                .accepted
                .extend(answer.and_then(|answer| Some(answer["id"].as_str()?.to_owned())));
            stopping.run_until_cancelled(sleep(self.pause)).await;
        }
    }

    async fn send(&self, method: &str, path: &str, body: &Value) -> Option<Value> {
        let view = self.api.view().await.ok()?;
        let address = view.get(&format!("{}/api", self.name))?.address.as_ref()?;
        let request = Request::builder().method(method).uri(format!("http://{address}/{path}"));
        let (status, answer) = self.client.send(request, Some(body)).await.ok()?;
        status.is_success().then_some(answer)
    }
}

fn lock<T>(state: &Mutex<T>) -> MutexGuard<'_, T> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}
