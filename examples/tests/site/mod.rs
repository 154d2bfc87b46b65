//! The fixture of the daemons' tests. A `Site` starts daemons as processes, and has their store and
//! their database. `Outside` simulates the hook and the external jobs, `postgres` starts a database
//! server, `rules` is a client of the engines, and `users` keeps a platform busy and checks it.
#![expect(dead_code, reason = "each test program uses a part of this")]

pub(crate) mod postgres;
pub(crate) mod rules;
pub(crate) mod users;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::{Path as Part, State};
use axum::http::{HeaderMap, Request, StatusCode};
use axum::routing::{get, post};
use axum::{Json, Router};
use ha_backend_local::{LocalBackend, LocalConfig};
use ha_conformance::servers::{Folder, Process};
use ha_conformance::timed_out;
use ha_examples::daemons::http::Client;
use ha_examples::service::database::{Database, Row};
use ha_examples::sql;
use serde_json::{Value, json};

/// The timeout of every wait: many times the longest wait on an idle machine.
pub(crate) const LONG: Duration = Duration::from_secs(90);

/// Polls `probe` until it returns a value.
pub(crate) async fn until<T>(what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    let looking = async {
        loop {
            match probe().await {
                Some(found) => return found,
                None => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    };
    tokio::time::timeout(LONG, looking)
        .await
        .unwrap_or_else(|_| timed_out(format!("not within {LONG:?}: {what}")))
}

pub(crate) fn program(role: &str) -> PathBuf {
    Path::new(env!("CARGO_BIN_EXE_ha-api")).with_file_name(format!("ha-{role}"))
}

pub(crate) struct Site {
    pub(crate) folder: Folder,
    pub(crate) url: String,
    pub(crate) location: String,
    pub(crate) database: Database,
    pub(crate) console: ha::Coordinator,
    pub(crate) client: Client,
}

impl Site {
    /// Makes a site whose store and records are files. In `tables`, `FOLDER` is replaced by the
    /// test's folder.
    pub(crate) async fn local(tables: &str) -> Self {
        let folder = Folder::new("daemons");
        let path = folder.path().display().to_string();
        Self::new(folder, &format!("local://{path}/ha.db"), &format!("{path}/records.db"), tables).await
    }

    pub(crate) async fn new(folder: Folder, url: &str, location: &str, tables: &str) -> Self {
        let tables = tables.replace("FOLDER", folder.path().to_str().unwrap());
        let file = format!("[store]\nurl = '{url}'\n[service]\ndatabase = '{location}'\n{tables}");
        std::fs::write(folder.path().join("settings.toml"), file).unwrap();
        let console = ha::builder().node("console").connect_timeout(LONG).connect(url).await.unwrap();
        let (database, client) = (Database::open(location).unwrap(), Client::new(Duration::from_secs(30)));
        Self { folder, url: url.into(), location: location.into(), database, console, client }
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.file(name)).unwrap_or_default()
    }

    /// Starts a daemon, with `variables` such as `HA_TTL=2s`.
    pub(crate) fn launch(&self, host: &str, role: &str, variables: &[&str], flags: &[&str]) -> Process {
        let (program, settings) = (program(role), self.file("settings.toml"));
        let own = [program.to_str().unwrap(), "--node", host, "--config", settings.to_str().unwrap()];
        let log = self.file(&format!("{host}-{role}.log"));
        Process::start(role, Path::new("/usr/bin/env"), [variables, &own, flags].concat(), log)
    }

    pub(crate) fn start(&self, host: &str, role: &str) -> Process {
        self.launch(host, role, &[], &[])
    }

    /// Starts a daemon on `box-1`, `box-2` and `box-3`, and waits until all are ready.
    pub(crate) async fn three(&self, role: &str) -> [Process; 3] {
        let processes = BOXES.map(|host| self.start(host, role));
        for host in BOXES {
            self.address(host, role).await;
        }
        processes
    }

    pub(crate) async fn member(&self, host: &str, role: &str) -> Option<ha::group::Member> {
        self.console.group(role).unwrap().read().await.ok()?.get(&format!("{host}/{role}")).cloned()
    }

    /// Waits until a daemon is ready, and returns its base URL.
    pub(crate) async fn address(&self, host: &str, role: &str) -> String {
        let ready = async || self.member(host, role).await.filter(|member| member.ready)?.address;
        format!("http://{}", until(&format!("{host}/{role} is ready"), ready).await)
    }

    pub(crate) async fn send(&self, method: &str, url: &str, body: Value) -> (u16, Value) {
        let request = Request::builder().method(method).uri(url);
        let (status, answer) = self.client.send(request, Some(&body)).await.unwrap();
        (status.as_u16(), answer)
    }

    pub(crate) async fn request(&self, api: &str, execution: Value) {
        assert_eq!(self.send("POST", &format!("{api}/executions"), execution).await.0, 202);
    }

    /// Waits until an execution has ended, and returns it as the API shows it.
    pub(crate) async fn ended(&self, api: &str, id: &str) -> Value {
        let is_open = |state: &Value| ["requested", "running", "tracking"].iter().any(|open| state == open);
        until(&format!("{id} ends"), async || {
            let (status, execution) = self.client.get(&format!("{api}/executions/{id}")).await.ok()?;
            (status.is_success() && !is_open(&execution["state"])).then_some(execution)
        })
        .await
    }

    pub(crate) async fn rows(&self, query: &'static str) -> Vec<Row> {
        until(query, async || self.database.read(sql!(query)).await.ok()).await
    }

    pub(crate) async fn count(&self, query: &'static str) -> u64 {
        self.rows(query).await[0].number(0)
    }

    /// Waits until the number that `query` returns is at least `least`.
    pub(crate) async fn reaches(&self, query: &'static str, least: u64) {
        until(query, async || (self.count(query).await >= least).then_some(())).await;
    }

    pub(crate) async fn logs(&self, host: &str, role: &str, text: &str) {
        until(text, async || self.text(&format!("{host}-{role}.log")).contains(text).then_some(())).await;
    }

    /// Sends SIGSTOP at a moment when the process holds the lock of neither file.
    pub(crate) fn freeze(&self, process: &mut Process) {
        let store =
            LocalBackend::new(LocalConfig::from_url(&ha::StoreUrl::parse(&self.url).unwrap()).unwrap());
        let records = rusqlite::Connection::open(&self.location).unwrap();
        records.busy_timeout(LONG).unwrap();
        records.execute_batch("BEGIN IMMEDIATE").unwrap();
        process.stop();
        while store.writer().unwrap() == Some(process.id()) {
            process.resume();
            std::thread::sleep(Duration::from_millis(2));
            process.stop();
        }
    }
}

pub(crate) const BOXES: [&str; 3] = ["box-1", "box-2", "box-3"];

/// Returns the index in [`BOXES`] of a node's host.
pub(crate) fn index_of(node: &str) -> usize {
    BOXES.iter().position(|host| node.starts_with(host)).unwrap()
}

/// A server outside of the platform, with a hook and with jobs.
#[derive(Clone, Default)]
pub(crate) struct Outside(Arc<Mutex<Traffic>>);

#[derive(Default)]
pub(crate) struct Traffic {
    /// While this is false, the hook fails and no job ends.
    pub(crate) is_open: bool,
    pub(crate) refused: usize,
    pub(crate) polls: usize,
    /// The `Idempotency-Key` of each accepted post.
    pub(crate) posts: Vec<String>,
}

impl Outside {
    /// Starts the server, and also returns its URL.
    pub(crate) async fn start() -> (Self, String) {
        Self::start_at("127.0.0.1:0").await
    }

    pub(crate) async fn start_at(address: &str) -> (Self, String) {
        let hook = async |State(outside): State<Self>, headers: HeaderMap| {
            outside.with(|traffic| {
                if !traffic.is_open {
                    traffic.refused += 1;
                    return StatusCode::SERVICE_UNAVAILABLE;
                }
                traffic.posts.push(headers["idempotency-key"].to_str().unwrap().into());
                StatusCode::OK
            })
        };
        let job = async |State(outside): State<Self>, Part(end): Part<String>| {
            outside.with(|traffic| {
                traffic.polls += 1;
                Json(json!({ "state": if traffic.is_open { &end } else { "running" } }))
            })
        };
        let (outside, listener) = (Self::default(), tokio::net::TcpListener::bind(address).await.unwrap());
        let routes = Router::new().route("/hook", post(hook)).route("/jobs/{end}", get(job));
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(axum::serve(listener, routes.with_state(outside.clone())).into_future());
        (outside, url)
    }

    pub(crate) fn with<T>(&self, access: impl FnOnce(&mut Traffic) -> T) -> T {
        access(&mut self.0.lock().unwrap())
    }
}

/// The command of a sensor that counts, and resumes from its cursor.
pub(crate) const COUNTING: &str =
    r#"['sh', '-c', 'i=${HA_CURSOR:-0}; while :; do i=$((i+1)); echo "{\"id\":$i}"; sleep 0.3; done']"#;

/// Checks that the numbers in the ids of these triggers grow by exactly `step`.
pub(crate) fn assert_complete(triggers: &[Row], step: u64) {
    let numbers: Vec<u64> =
        triggers.iter().map(|row| row.text(0).rsplit(':').next().unwrap().parse().unwrap()).collect();
    assert!(numbers.len() > 2 && numbers.windows(2).all(|pair| pair[1] == pair[0] + step), "{numbers:?}");
    assert!(triggers.is_sorted_by_key(|row| row.number(1)), "tokens only grow: {triggers:?}");
}
