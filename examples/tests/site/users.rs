//! Users that send requests continuously, and a checker of what the platform has acknowledged.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::timed_out;
use ha_examples::service::database::Database;
use ha_examples::service::now;
use ha_examples::sql;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;

use super::{LONG, until};

/// How long a user waits for an answer.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The pause after each request.
const PAUSE: Duration = Duration::from_millis(400);

/// How the users reach the platform.
#[derive(Clone)]
pub(crate) enum Front {
    /// They try each member of the group that serves the path.
    Members(ha::Coordinator),
    /// They know one IP address, and check its certificate.
    Tls(TlsConnector, &'static str),
}

impl Front {
    /// Returns the status and the body, or `None` if the platform is unavailable.
    pub(crate) async fn send(&self, line: &str, headers: &str, body: &[u8]) -> Option<(u16, Vec<u8>)> {
        let head = format!(
            "{line} HTTP/1.0\r\n{headers}content-type: application/json\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        let request = [head.as_bytes(), body].concat();
        match self {
            Self::Tls(tls, ip) => {
                let send = async {
                    let stream = TcpStream::connect((*ip, 443)).await.ok()?;
                    exchange(tls.connect((*ip).try_into().unwrap(), stream).await.ok()?, &request).await
                };
                timeout(TIMEOUT, send).await.ok()?
            }
            Self::Members(node) => {
                let view = node.group(line.split('/').nth(1)?).unwrap().read().await.ok()?;
                for address in view.members().filter_map(|member| member.address.clone()) {
                    let send = async { exchange(TcpStream::connect(address).await.ok()?, &request).await };
                    if let Ok(Some(answer)) = timeout(TIMEOUT, send).await {
                        return Some(answer);
                    }
                }
                None
            }
        }
    }

    /// Repeats a request until the platform answers.
    pub(crate) async fn answer(&self, line: &str, body: &[u8]) -> (u16, Vec<u8>) {
        until(line, async || self.send(line, "", body).await).await
    }
}

async fn exchange(mut stream: impl AsyncRead + AsyncWrite + Unpin, request: &[u8]) -> Option<(u16, Vec<u8>)> {
    let mut answer = Vec::new();
    stream.write_all(request).await.ok()?;
    stream.flush().await.ok()?;
    stream.read_to_end(&mut answer).await.ok()?;
    let status = std::str::from_utf8(answer.get(9..12)?).ok()?.parse().ok()?;
    let body = answer.split_off(answer.windows(4).position(|bytes| bytes == b"\r\n\r\n")? + 4);
    (!(502..=504).contains(&status)).then_some((status, body))
}

/// The kind of request that a user sends. It numbers them, and retries each until acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// An execution of `echo`, which notifies the hook `operator`.
    Row,
    /// A run of the workflow `relay`, which has a fork and a join.
    Workflow,
    /// An upload, and then a download of the newest file and of an older one.
    Upload,
}

#[derive(Default)]
struct Ledger {
    /// The time of each acknowledgement.
    acknowledged: BTreeMap<Kind, Vec<u64>>,
    findings: BTreeSet<String>,
}

pub(crate) struct Users {
    ledger: Arc<Mutex<Ledger>>,
    front: Front,
    stop: CancellationToken,
    tasks: JoinSet<()>,
}

impl Users {
    /// `folders` are the folders of `ha-files` on all hosts.
    pub(crate) fn start(front: &Front, kinds: &[Kind], folders: &[PathBuf]) -> Self {
        let mut users = Self {
            ledger: Arc::default(),
            front: front.clone(),
            stop: CancellationToken::new(),
            tasks: JoinSet::new(),
        };
        for &kind in kinds {
            users.ledger.lock().unwrap().acknowledged.insert(kind, Vec::new());
            let user = User {
                kind,
                ledger: Arc::clone(&users.ledger),
                front: front.clone(),
                folders: folders.into(),
            };
            users.tasks.spawn(user.run(users.stop.clone()));
        }
        users
    }

    pub(crate) fn count(&self, kind: Kind) -> usize {
        self.ledger.lock().unwrap().acknowledged.get(&kind).map_or(0, Vec::len)
    }

    /// Waits until each user has had a few more acknowledgements.
    pub(crate) async fn are_served(&self) {
        let before = self.ledger.lock().unwrap().acknowledged.clone();
        for (kind, times) in before {
            until(&format!("{kind:?} is served"), async || {
                (self.count(kind) > times.len() + 2).then_some(())
            })
            .await;
        }
    }

    /// For each user, the longest gap between acknowledgements that ended after `since`.
    pub(crate) fn longest_waits(&self, since: u64) -> BTreeMap<Kind, Duration> {
        let longest = |times: &[u64]| {
            let waits = times.windows(2).filter(|pair| pair[1] >= since).map(|pair| pair[1] - pair[0]);
            Duration::from_millis(waits.max().unwrap_or(0))
        };
        self.ledger.lock().unwrap().acknowledged.iter().map(|(kind, times)| (*kind, longest(times))).collect()
    }

    /// Lets each user finish its request.
    pub(crate) async fn stop(&mut self) {
        self.stop.cancel();
        timeout(LONG, std::mem::take(&mut self.tasks).join_all())
            .await
            .unwrap_or_else(|_| timed_out("the last requests are served"));
    }

    /// Downloads each acknowledged file once. Returns how many were served.
    pub(crate) async fn download_all(&self) -> usize {
        let mut served = 0;
        for number in 0..self.count(Kind::Upload) {
            served += usize::from(download(&self.front, &self.ledger, number).await);
        }
        served
    }

    /// Waits until the platform has finished its work, and returns all violations.
    pub(crate) async fn judge(&mut self, node: &ha::Coordinator, database: &Database) -> Vec<String> {
        self.stop().await;
        for number in 0..self.count(Kind::Upload) {
            until("a download", async || download(&self.front, &self.ledger, number).await.then_some(()))
                .await;
        }
        let (steps, open) =
            (node.work_set::<Value>("workflows").unwrap(), "SELECT id FROM executions WHERE ended = 0");
        until("all steps end", async || steps.stats().await.ok().filter(|stats| stats.is_drained())).await;
        until("all executions end", async || database.read(sql!(open)).await.ok().filter(Vec::is_empty))
            .await;
        let read = async |query: &'static str| {
            let rows = until(query, async || database.read(sql!(query)).await.ok()).await;
            Vec::from_iter(rows.iter().map(|row| row.json(0)))
        };
        let effects = read("SELECT body FROM events WHERE kind = 'execution'").await;
        let ends = read("SELECT payload FROM triggers WHERE kind = 'workflow.relay'").await;
        let mut findings = Vec::from_iter(self.ledger.lock().unwrap().findings.clone());
        findings.extend((0..self.count(Kind::Row)).filter_map(|number| judge_row(number, &effects)));
        findings
            .extend((0..self.count(Kind::Workflow)).filter_map(|number| judge_run(number, &effects, &ends)));
        findings
    }
}

fn judge_row(number: usize, effects: &[Value]) -> Option<String> {
    let id = format!("request-{number}");
    let states =
        Vec::from_iter(effects.iter().filter(|effect| effect["id"] == id).map(|effect| &effect["state"]));
    (states != ["succeeded"]).then(|| format!("{id} has the ends {states:?}"))
}

/// Each action returns its input, so the last result shows the order of all steps.
fn judge_run(number: usize, effects: &[Value], ends: &[Value]) -> Option<String> {
    let id = format!("run-{number}");
    let step = |results: &[&Value]| json!({ "run": id, "input": number, "results": results });
    let fork = step(&[&step(&[])]);
    let expected = json!({ "id": id, "state": "succeeded", "results": [step(&[&fork, &fork])] });
    let count = effects.iter().filter(|effect| effect["result"]["input"] == number).count();
    match ends.iter().find(|end| end["id"] == id) {
        None => Some(format!("{id} is lost after {count} steps")),
        Some(_) if count > 4 => Some(format!("a step of {id} has taken effect twice")),
        Some(end) => (*end != expected || count < 4).then(|| format!("{id} has ended wrongly: {end}")),
    }
}

fn content(number: usize) -> Vec<u8> {
    number.to_le_bytes().repeat(1 + number * 1_009 % 5_000)
}

/// Returns whether the platform has answered.
async fn download(front: &Front, ledger: &Mutex<Ledger>, number: usize) -> bool {
    let Some((status, body)) = front.send(&format!("GET /files/file-{number}"), "", b"").await else {
        return false;
    };
    // Without a length, a connection that breaks looks like a shorter file.
    let is_cut = status == 200 && body.len() < content(number).len() && content(number).starts_with(&body);
    if !is_cut && (status, body) != (200, content(number)) {
        ledger.lock().unwrap().findings.insert(format!("file-{number} is missing or wrong: {status}"));
    }
    !is_cut
}

struct User {
    kind: Kind,
    ledger: Arc<Mutex<Ledger>>,
    front: Front,
    folders: Vec<PathBuf>,
}

impl User {
    async fn run(self, stop: CancellationToken) {
        for number in (0..).take_while(|_| !stop.is_cancelled()) {
            let (line, body) = self.request(number);
            let answer = loop {
                match self.front.send(&line, "", &body).await {
                    Some((200..=299, answer)) => break answer,
                    Some((status, answer)) => panic!("{line}: {status} {}", String::from_utf8_lossy(&answer)),
                    None => sleep(PAUSE).await,
                }
            };
            self.ledger.lock().unwrap().acknowledged.entry(self.kind).or_default().push(now());
            if self.kind == Kind::Upload {
                self.check_upload(number, &answer).await;
            }
            // A run has four executions.
            sleep(if self.kind == Kind::Workflow { PAUSE * 3 } else { PAUSE }).await;
        }
    }

    fn request(&self, number: usize) -> (String, Vec<u8>) {
        let (line, body) = match self.kind {
            Kind::Upload => return (format!("PUT /files/file-{number}"), content(number)),
            Kind::Workflow => {
                ("POST /workflows/relay", json!({ "id": format!("run-{number}"), "input": number }))
            }
            Kind::Row => (
                "POST /executions",
                json!({ "id": format!("request-{number}"), "action": "echo", "notify": "operator" }),
            ),
        };
        (line.into(), body.to_string().into())
    }

    async fn check_upload(&self, number: usize, answer: &[u8]) {
        let answer: Value = serde_json::from_slice(answer).unwrap();
        let has_it = |folder: &&PathBuf| {
            let mut blobs = std::fs::read_dir(folder).into_iter().flatten().flatten();
            blobs.any(|blob| {
                blob.file_name().to_string_lossy().starts_with(answer["sha256"].as_str().unwrap())
            })
        };
        if self.folders.iter().filter(has_it).count() < 2 {
            self.ledger.lock().unwrap().findings.insert(format!("file-{number} was acknowledged on one box"));
        }
        for number in [number, number / 2] {
            download(&self.front, &self.ledger, number).await;
        }
    }
}
