//! The cluster of a run: three hosts that run the real daemons.
//!
//! `host` starts the processes of a host and injects faults, and `role` is the code that runs in
//! them. `users` gives them work over HTTP. After the run, `export` copies their records into the
//! output files. `place` says where those records are.

mod export;
mod host;
mod place;
mod role;
mod users;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::task::JoinHandle;

use super::clock::Moment;
use super::failure::Failure;
use super::options::Sabotage;
use super::scenario::{box_of, wait_for};
use super::site::{INTAKE, Site};
use super::timeline::{Event, Timeline};
use ha_daemons::service::database::Database;
use ha_daemons::sql;
use place::Place;
use role::SensorConfig;
use users::Users;

pub(super) use host::Host;
pub use role::act;
pub(super) use role::{DAEMON, SENSOR};

/// The settings file that all daemons share.
const SETTINGS: &str = "platform.toml";
/// The folder with a log for each daemon.
const LOGS: &str = "logs";

/// The hosts, with their database and their users.
pub(super) struct Boxes {
    shared: Arc<Shared>,
    users: Users,
    refusals: JoinHandle<()>,
}

/// The state that all hosts share.
#[derive(Debug)]
struct Shared {
    site: Site,
    place: Place,
    database: Database,
    /// A session for operator commands, so that a hand-over need not open one first.
    operator: ha::Coordinator,
}

impl Boxes {
    pub(super) async fn new(site: &Site, url: Option<&str>) -> Result<Self, Failure> {
        let place = Place::prepare(site, url).await?;
        let database = Database::open(place.location())?;
        let logs = site.folder.join(LOGS);
        std::fs::create_dir(&logs).map_err(|error| Failure::at("create", &logs, error))?;
        let operator = site.connect(INTAKE, |builder| builder).await?;
        let shared = Arc::new(Shared { site: site.clone(), place, database, operator });
        // The first request creates the tables.
        shared.database.read(sql!("SELECT token FROM fences")).await?;
        if site.sabotage == Some(Sabotage::OpenGate) {
            shared.database.write(shared.place.open_gate()).await?;
        }
        let users = Users::new(&shared).await?;
        let path = site.folder.join(SETTINGS);
        std::fs::write(&path, shared.settings(&users.url)?)
            .map_err(|error| Failure::at("write", &path, error))?;
        let refusals = tokio::spawn(record_refusals(site.timeline.clone(), shared.database.clone()));
        Ok(Self { shared, users, refusals })
    }

    pub(super) fn start(&self, name: &'static str) -> Result<Host, Failure> {
        Host::start(&self.shared, name)
    }

    pub(super) fn begin_work(&mut self) {
        self.users.begin(&self.shared.operator);
    }

    pub(super) async fn end_work(&mut self) -> Result<(), Failure> {
        self.users.stop().await
    }

    /// Returns whether a poll of `sensor` that began after `since` is recorded.
    pub(super) async fn was_polled(&self, sensor: &str, since: Moment) -> bool {
        let last = sql!(
            "SELECT payload FROM triggers WHERE kind = $1 ORDER BY seq DESC LIMIT 1",
            &format!("sensor.{}", plain(sensor))
        );
        let last = self.shared.database.first(last).await.ok().flatten();
        last.and_then(|row| export::poll(row.json(0)).ok()).is_some_and(|poll| poll.start > since)
    }

    /// Shuts the hosts down, and completes the output files.
    pub(super) async fn finish(self, hosts: &mut [Host]) -> Result<(), Failure> {
        let Shared { site, database, .. } = &*self.shared;
        for host in &mut *hosts {
            host.stop(&["timers", "sensors"]).await;
        }
        // After a timeout, the verification reports the unfinished work.
        let is_done = async || {
            let query = sql!("SELECT (SELECT count(*) FROM queue), (SELECT max(seq) FROM events)");
            let row = database.first(query).await.ok()??;
            (row.number(0) == 0 && self.users.last_event() >= row.number(1)).then_some(())
        };
        if wait_for(site, Duration::from_millis(20), is_done).await.is_none() {
            site.timeline.record(Event::Trouble {
                node: None,
                message: "the daemons did not finish their work in time".into(),
            });
        }
        for host in hosts {
            host.shut_down().await;
        }
        self.refusals.abort();
        // If the shutdown fails, the session expires with its ttl.
        drop(self.shared.operator.shutdown(Duration::from_secs(1)).await);
        Ok(export::write(&self.shared, self.users.seen()).await?)
    }
}

impl Shared {
    /// Returns the settings file, as an operator would write it.
    fn settings(&self, users: &str) -> anyhow::Result<String> {
        let Site { inputs, sabotage, .. } = &self.site;
        let start = jiff::Timestamp::from_millisecond(self.site.wall_start.try_into()?)?.to_string();
        let (missed, grace) =
            if *sabotage == Some(Sabotage::SkipMissed) { ("skip", "100ms") } else { ("all", "1s") };
        let mut timers = Map::new();
        for timer in &inputs.timers {
            let every = format!("{}ms", timer.interval().as_millis());
            timers.insert(
                plain(&timer.name),
                json!({ "every": every, "start": start, "missed": missed, "grace": grace }),
            );
        }
        let (program, mut sensors) = (std::env::current_exe()?, Map::new());
        for sensor in &inputs.sensors {
            let config = serde_json::to_string(&SensorConfig::new(&self.site, sensor))?;
            sensors.insert(plain(&sensor.name), json!({ "command": [program, SENSOR, config] }));
        }
        let settings: Value = json!({
            "timers": timers,
            "sensors": { "run": sensors },
            "actions": {
                "note": {},
                "backup": { "command": ["sleep", "0.4"], "concurrency": 2, "attempts": 10 },
                "workflow": { "outside": true },
            },
            "tracker": { "allow": [format!("{users}/jobs/")], "every": "300ms" },
            "notifier": { "hooks": { "operator": format!("{users}/hook") }, "reschedule": "4s" },
            "collector": { "every": "2s" },
        });
        Ok(toml::to_string(&settings)?)
    }

    fn log(&self, host: &str, role: &str) -> PathBuf {
        self.site.folder.join(LOGS).join(format!("{host}-{role}.log"))
    }

    /// Converts a wall clock time from the records into a moment of the run.
    fn moment(&self, time: u64) -> Moment {
        Moment::from_start(Duration::from_millis(time.saturating_sub(self.site.wall_start)))
    }

    fn folder(&self) -> &Path {
        &self.site.folder
    }
}

/// Records an event for each write that the database refuses.
async fn record_refusals(timeline: Timeline, database: Database) {
    let mut seen = BTreeSet::new();
    loop {
        let query = sql!("SELECT at, name, node, token, highest FROM refusals ORDER BY at");
        for row in database.read(query).await.unwrap_or_default() {
            let (thing, node) = (row.text(1).replacen('.', "/", 1), box_of(row.text(2)).to_owned());
            if seen.insert((row.number(0), thing.clone(), row.number(3))) {
                timeline.record(Event::Refused { node, thing, token: row.number(3), highest: row.number(4) });
            }
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Converts a name from the input files into one that the daemons accept.
fn plain(name: &str) -> String {
    if name.bytes().all(|byte| byte.is_ascii_graphic()) {
        return name.to_owned();
    }
    hex::encode(&<sha2::Sha256 as sha2::Digest>::digest(name)[..8])
}
