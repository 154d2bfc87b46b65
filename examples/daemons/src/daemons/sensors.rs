//! Runs each sensor on one host at a time. A sensor is any program that prints JSON lines.
//!
//! ```toml
//! [sensors]
//! strategy = "even"      # or { map = { disk = "box-1" } }, { key = "sensor-map" },
//!                        # { ranges = ["box-1", "box-2"] }, { named = 1 }, or "elect"
//!
//! [sensors.run.disk]
//! command = ["/usr/local/bin/watch-disk"]
//! requires = { runner = "yes" }    # labels of the host, from [service.labels]
//! ```
//!
//! | strategy | which host runs a sensor | when that host dies |
//! |---|---|---|
//! | `even` | all hosts get equal shares, and few sensors move | another one takes over |
//! | `named` | the same, but the list of sensors can change during a roll-out | the same |
//! | `map` | the host given in the file | the sensor stops until the host is back |
//! | `key` | the same, from a key of the datastore that can change at any time | the same |
//! | `ranges` | the host in whose range the hash of the sensor's name falls | the same |
//! | `elect` | the leader of the sensor's own election, `sensor.NAME` | another one takes over |
//!
//! Each line is a JSON object, and becomes a trigger `sensor.NAME`. A line whose `id` is known
//! changes nothing. A sensor starts with the last recorded `id` in `HA_CURSOR`. If it resumes from
//! there, it loses no event when it moves to another host.
//!
//! The number after `named` is the version of the list; raise it with each change. The newest list
//! applies, and a host runs only sensors that its own file has. While you convert to `named` host by
//! host, the converted hosts wait until the last other one has stopped. That does not hold for
//! `elect`, so stop all its hosts first. The other strategies need the same list on all hosts.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use axum::Router;
use ha::Grant;
use ha::events::Standing;
use ha::group::Profile;
use ha::partition::Partitions;
use ha::partition::planner::{Plan, Planner as _, Problem, Requirement, StaticMap, Sticky};
use serde::Deserialize;
use serde_json::Value as Json;
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::process::ChildStdout;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::records::{self, Trigger, Writer, check_name, commit};
use super::{RETRY_DELAY, retry_forever};
use crate::service::Service;
use crate::service::child::{Child, Started};
use crate::sql;

/// The name of the partitions. Except with `named`, a sensor's partition is its index among the
/// sorted names.
pub const PARTITIONS: &str = "sensor-partitions";
/// The maximum length of a sensor's output line.
const LINE_BYTES: u64 = 256 * 1024;
/// The longest pause before a sensor that keeps failing is started again.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// How long a sensor may take to end after SIGTERM.
const TERM_WAIT: Duration = Duration::from_secs(2);
/// How often the strategy `key` reads its key.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often the strategy `named` repeats its list, in case the store has lost it.
const LIST_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    strategy: Strategy,
    run: BTreeMap<String, Sensor>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Strategy {
    #[default]
    Even,
    Named(u64),
    Map(BTreeMap<String, String>),
    Key(String),
    Ranges(Vec<String>),
    Elect,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Sensor {
    command: Vec<String>,
    #[serde(default)]
    requires: BTreeMap<String, String>,
}

impl Sensor {
    /// Whether this host has the required labels.
    fn fits(&self, service: &Service) -> bool {
        self.requires.iter().all(|(label, value)| service.settings.labels.get(label) == Some(value))
    }
}

/// Runs the daemon.
///
/// # Errors
/// When its table cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let options: Arc<Options> = Arc::new(service.settings.table("sensors")?);
    ensure!(!options.run.is_empty(), "there is no sensor; add a table [sensors.run.NAME]");
    for (name, sensor) in &options.run {
        check_name("the name of a sensor", name)?;
        anyhow::ensure!(!name.contains(':'), "the name of the sensor {name:?} cannot contain ':'");
        let can_require = matches!(options.strategy, Strategy::Even | Strategy::Named(_) | Strategy::Elect);
        ensure!(
            can_require || sensor.requires.is_empty(),
            "`requires` of {name:?} needs the strategy even, named or elect"
        );
    }
    let work = async {
        if matches!(options.strategy, Strategy::Elect) {
            elect(&service, &options).await
        } else {
            share(&service, &options).await
        }
    };
    service.serve(Router::new(), None, work).await
}

async fn elect(service: &Service, options: &Arc<Options>) -> Result<()> {
    let mut elections = JoinSet::new();
    for (name, sensor) in &options.run {
        if !sensor.fits(service) {
            continue;
        }
        let election = service.node.election(&format!("sensor.{name}"))?;
        let (service, name, command) = (service.clone(), name.clone(), sensor.command.clone());
        elections.spawn(async move {
            while let Some(leadership) = service.stopping.run_until_cancelled(election.campaign()).await {
                let leadership = leadership?;
                let owner = Owner::new(&service, &name, leadership.grant());
                tokio::select! {
                    biased;
                    _ = leadership.lost() => {}
                    () = owner.supervise(&command, service.stopping.cancelled()) => {}
                }
            }
            anyhow::Ok(())
        });
    }
    while let Some(ended) = elections.join_next().await {
        ended??;
    }
    Ok(())
}

fn open(service: &Service, options: &Options) -> Result<Partitions> {
    let labels = service.settings.labels.iter();
    let profile = labels.fold(Profile::new(), |profile, (name, value)| profile.label(name, value));
    let fitting = options.run.iter().filter(|(_, sensor)| sensor.fits(service)).map(|(name, _)| name);
    Ok(match options.strategy {
        Strategy::Named(_) => service.node.named_partitions(PARTITIONS)?.profile(profile.can_run(fitting)),
        _ => service.node.partitions(PARTITIONS, options.run.len().try_into()?)?.profile(profile),
    })
}

async fn share(service: &Service, options: &Options) -> Result<()> {
    let partitions = open(service, options)?;
    let (names, list) = (partitions.names(), Vec::from_iter(options.run.keys().cloned()));
    let set_list = || async {
        let Strategy::Named(version) = options.strategy else { return };
        if let Err(error) = names.set(version, list.clone()).await {
            tracing::error!("{error}");
        }
    };
    // Before the join, so that this host's share includes its new sensors.
    set_list().await;
    let latest = Arc::new(Mutex::new(None));
    let partitions = planned(partitions, options, Arc::clone(&latest));
    // Each running sensor holds a read lock, so the daemon can wait until all have stopped cleanly.
    let running = &tokio::sync::RwLock::new(());
    let owning = partitions.run(|partition, grant| async move {
        let runs = running.read().await;
        let found = match options.strategy {
            Strategy::Named(_) => options.run.get_key_value(partition.name()),
            _ => options.run.iter().nth(partition.id() as usize),
        };
        let Some((name, sensor)) = found else { return };
        let given_up = service.stopping.run_until_cancelled(partition.revoked());
        Owner::new(service, name, grant).supervise(&sensor.command, given_up).await;
        drop(runs);
        // `run` reports work that returns before its revocation, even while the daemon stops.
        partition.revoked().await;
    });
    let following = async {
        while let Strategy::Key(key) = &options.strategy {
            let map = retry_forever(|| read_map(service, key, options)).await;
            *latest.lock().unwrap_or_else(PoisonError::into_inner) = Some(map);
            sleep(POLL_INTERVAL).await;
        }
        loop {
            sleep(LIST_INTERVAL).await;
            set_list().await;
        }
    };
    let stopped = async {
        service.stopping.cancelled().await;
        running.write().await
    };
    tokio::select! {
        ended = owning => Ok(ended?),
        () = following => Ok(()),
        _ended = stopped => Ok(()),
    }
}

fn planned(partitions: Partitions, options: &Options, latest: Arc<Mutex<Option<StaticMap>>>) -> Partitions {
    match &options.strategy {
        Strategy::Even | Strategy::Elect => {
            let mut planner = Sticky::new();
            for (sensor, partition) in options.run.values().zip(0..) {
                for (label, value) in &sensor.requires {
                    planner = planner.require(partition..partition + 1, Requirement::label(label, value));
                }
            }
            partitions.planner(planner)
        }
        Strategy::Named(_) => partitions,
        Strategy::Map(map) => partitions.planner(static_map(options, |name| map.get(name))),
        Strategy::Ranges(boxes) => partitions.planner(static_map(options, |name| {
            let hash = Sha256::digest(name);
            boxes.get((usize::from(u16::from_be_bytes([hash[0], hash[1]])) * boxes.len()) >> 16)
        })),
        Strategy::Key(_) => partitions.replan_every(POLL_INTERVAL).planner(move |problem: &Problem| {
            // No sensor moves until the key has been read.
            let latest = latest.lock().unwrap_or_else(PoisonError::into_inner);
            latest.as_ref().map_or_else(|| Plan::new(problem.owners().to_vec()), |map| map.plan(problem))
        }),
    }
}

fn static_map<'a>(options: &Options, box_of: impl Fn(&str) -> Option<&'a String>) -> StaticMap {
    let placed = options.run.keys().zip(0..).filter_map(|(name, partition)| Some((partition, box_of(name)?)));
    placed.fold(StaticMap::new(), |map, (partition, name)| map.put(partition, format!("{name}/sensors")))
}

async fn read_map(service: &Service, key: &str, options: &Options) -> Result<StaticMap> {
    let row = service.database.first(sql!("SELECT value FROM datastore WHERE name = $1", key)).await?;
    let map = row.and_then(|row| serde_json::from_str::<BTreeMap<String, String>>(row.text(0)).ok());
    let map = map.with_context(|| format!("the key {key:?} holds no map from sensors to boxes"))?;
    Ok(static_map(options, |name| map.get(name)))
}

/// This node as the owner of one sensor.
struct Owner<'a> {
    service: &'a Service,
    name: &'a str,
    kind: String,
    grant: Grant,
}

impl<'a> Owner<'a> {
    fn new(service: &'a Service, name: &'a str, grant: Grant) -> Self {
        tracing::info!(sensor = name, token = grant.token().as_u64(), "sensor acquired");
        Self { service, name, kind: format!("sensor.{name}"), grant }
    }

    /// Runs the sensor, and restarts it with back-off, until `given_up` completes.
    async fn supervise(&self, command: &[String], given_up: impl Future) {
        let (mut given_up, mut pause) = (std::pin::pin!(given_up), RETRY_DELAY);
        loop {
            let began = Instant::now();
            let Err(error) = self.run_once(command, &mut given_up).await else { return };
            pause =
                if began.elapsed() > LONGEST_PAUSE { RETRY_DELAY } else { (pause * 2).min(LONGEST_PAUSE) };
            tracing::error!("starts the sensor {:?} again in {pause:?}: {error:#}", self.name);
            if timeout(pause, &mut given_up).await.is_ok() {
                return;
            }
        }
    }

    /// Runs the sensor once. Returns `Ok` only if `given_up` completes first.
    async fn run_once(&self, command: &[String], given_up: &mut (impl Future + Unpin)) -> Result<()> {
        let cursor = tokio::select! {
            biased;
            _ = &mut *given_up => return Ok(()),
            cursor = retry_forever(|| self.take_over()) => cursor,
        };
        let variables = [("HA_SENSOR", self.name), ("HA_CURSOR", &cursor)];
        let mut child = match Child::start(command, &variables, &self.grant).await? {
            Started::Running(child) => child,
            Started::Refused(reason) => bail!(reason),
        };
        let (_input, output) = child.pipes()?;
        let life = async move {
            tokio::select! {
                biased;
                _ = given_up => {}
                status = child.wait() => bail!("the sensor exited with {}", status?),
            }
            child.terminate();
            drop(timeout(TERM_WAIT, child.wait()).await);
            Ok(())
        };
        // Output that the sensor printed before it exited is recorded too. The wait for it is
        // bounded, because a process that left the group can keep the pipe open for ever.
        let is_over = CancellationToken::new();
        let life = async {
            let ended = life.await;
            is_over.run_until_cancelled(sleep(TERM_WAIT)).await;
            is_over.cancel();
            ended
        };
        let reading = async {
            self.record_all(output, &is_over).await;
            is_over.cancel();
        };
        tokio::join!(life, reading).0
    }

    /// Fences off earlier owners, and only then reads their cursor.
    async fn take_over(&self) -> Result<String> {
        commit(self.service, Writer::of(self.service, &self.grant).fenced(&self.kind, &[])).await?;
        Ok(records::cursor(self.service, &self.kind).await?.unwrap_or_default())
    }

    /// Records each line of the sensor. While the database is unreachable, the pipe fills and the
    /// sensor blocks. Once `is_over` is cancelled, this reads only the output that is already
    /// there.
    async fn record_all(&self, output: ChildStdout, is_over: &CancellationToken) {
        let (mut output, mut line) = (BufReader::new(output), Vec::new());
        let (mut is_whole, mut invalid) = (true, 0_u64);
        loop {
            let mut limited = (&mut output).take(LINE_BYTES);
            let read = tokio::select! {
                biased;
                read = limited.read_until(b'\n', &mut line) => read,
                () = is_over.cancelled() => return,
            };
            let Ok(1..) = read else { return };
            let was_whole = std::mem::replace(&mut is_whole, line.ends_with(b"\n"));
            match serde_json::from_slice::<Json>(&line) {
                _ if !self.grant.is_valid() => return,
                Ok(payload) if payload.is_object() && was_whole => self.record(payload).await,
                _ if line.trim_ascii().is_empty() => {}
                _ => {
                    invalid += 1;
                    metrics::counter!("service_sensor_rubbish_total", "sensor" => self.name.to_owned())
                        .increment(1);
                    // A sensor that prints only invalid lines must not fill the log.
                    if invalid.is_power_of_two() {
                        let start = String::from_utf8_lossy(&line[..line.len().min(80)]);
                        tracing::warn!(
                            "the sensor {:?} prints no JSON object ({invalid} times): {start:?}",
                            self.name
                        );
                    }
                }
            }
            line.clear();
            // The sensors of a host share one task. A flood of invalid lines must not keep the
            // others from extending their guards' deadlines.
            tokio::task::yield_now().await;
        }
    }

    async fn record(&self, payload: Json) {
        let writer = Writer::of(self.service, &self.grant);
        let id = payload.get("id").map(|id| id.as_str().map_or_else(|| id.to_string(), str::to_owned));
        let name = match &id {
            Some(id) if check_name("", id).is_ok() => id.clone(),
            Some(id) => hex::encode(Sha256::digest(id)),
            None => format!("{}-{:016x}", writer.token, self.service.node.runtime().random()),
        };
        let trigger = Trigger { id: format!("{}:{name}", self.kind), kind: self.kind.clone(), payload };
        let mut change = writer.fenced(&self.kind, &[trigger]);
        // The cursor becomes an environment variable, which cannot hold a NUL and has a size limit.
        if let Some(id) = id.filter(|id| !id.contains('\0') && id.len() <= 4_096) {
            change = change.then(writer.cursor(&self.kind, &id));
        }
        retry_forever(|| commit(self.service, change.clone())).await;
    }
}

impl Drop for Owner<'_> {
    fn drop(&mut self) {
        let reason = match self.grant.standing() {
            Standing::Lost(reason) => reason.to_string(),
            _ => "given up".into(),
        };
        tracing::info!(sensor = self.name, token = self.grant.token().as_u64(), reason, "sensor released");
    }
}
