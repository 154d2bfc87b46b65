//! The roles of the child processes that the rig starts from its own binary: daemon, sensor and
//! guard.

use std::fmt::Debug;
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use ha::runtime::{Instant, IoThread};
use rustix::process::{Pid, Signal, set_parent_process_death_signal, test_kill_process};
use serde::{Deserialize, Serialize};
use tokio::signal::unix::{SignalKind, signal};
use tracing::field::{Field, Visit};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::clock::Clock;
use crate::inputs::Sensor;
use crate::options::Sabotage;
use crate::records::{Poll, PollRecord, TIMERS, sensor_thing};
use crate::site::Site;
use crate::timeline::{Event, EventRecord, forward_events, send_to_rig};
use crate::world::Targets;
use ha_daemons::service::{self, child};

/// `--daemon ROLE START FLAGS…`
pub(crate) const DAEMON: &str = "--daemon";
/// `--sensor CONFIG`
pub(crate) const SENSOR: &str = "--sensor";
/// The file in which the orphaned sensors of `--sabotage ignore-loss` record their polls.
pub(super) const ORPHANS: &str = "strays.jsonl";

/// How long a poll takes.
const SETTLE: Duration = Duration::from_millis(20);

/// Runs this process in the role given by `arguments`.
#[must_use]
pub fn act(arguments: &[String]) -> ExitCode {
    let acted = match arguments {
        [flag, role, start, flags @ ..] if flag == DAEMON => daemon(role, start, flags),
        [flag, config, orphan @ ..] if flag == SENSOR => sense(config, !orphan.is_empty()),
        [flag] if flag == child::GUARD => Ok(child::guard()),
        _ => Err(anyhow::anyhow!("that option is for processes that the platform starts itself")),
    };
    acted.unwrap_or_else(|error| {
        drop(writeln!(std::io::stderr(), "platform: {error:#}"));
        ExitCode::from(2)
    })
}

/// Runs a daemon as its own binary does, and also reports its grants to the rig.
fn daemon(role: &str, start: &str, flags: &[String]) -> Result<ExitCode> {
    // Without this, a frozen process would stay for ever if the rig died.
    set_parent_process_death_signal(Some(Signal::KILL))?;
    let (thread, start) = (IoThread::start()?, Duration::from_nanos(start.parse()?));
    let clock = Clock::started(Arc::new(thread.runtime()), Instant::from_start(start));
    let node = flags.iter().skip_while(|flag| *flag != "--node").nth(1).context("--node is missing")?;
    let reporter = Reporter { clock, node: node.clone() };
    let logs = tracing_subscriber::fmt().with_writer(std::io::stderr).log_internal_errors(false);
    logs.finish().with(reporter.clone()).try_init()?;
    Ok(service::main(role, flags.to_vec(), async |service| {
        // With a handler for SIGXFSZ, a write beyond the file size limit fails instead of killing
        // the process.
        let _survives = signal(SignalKind::from_raw(Signal::XFSZ.as_raw()))?;
        let mut reporting = None;
        if role == TIMERS {
            reporter.report(Event::Started { node: reporter.node.clone() });
            let events = service.node.events();
            reporting = Some(tokio::spawn(forward_events(reporter.node.clone(), events, move |event| {
                reporter.report(event)
            })));
        }
        let node = service.node.clone();
        ha_daemons::daemons::run(role, service).await?;
        // Report the end of its leadership before the process exits.
        if let Some(reporting) = reporting {
            node.shutdown(Duration::from_secs(3)).await?;
            reporting.await?;
        }
        Ok(())
    }))
}

/// Reports the events of a daemon to the rig.
#[derive(Clone)]
struct Reporter {
    clock: Clock,
    node: String,
}

impl Reporter {
    fn report(&self, event: Event) {
        send_to_rig(&EventRecord { at: self.clock.now(), event });
    }
}

/// Turns log lines into events. The daemon `sensors` logs each sensor that it acquires or releases.
impl<S: tracing::Subscriber> Layer<S> for Reporter {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        let mut fields = Fields::default();
        event.record(&mut fields);
        let Fields { sensor: Some(sensor), token, reason } = fields else { return };
        let (node, thing) = (self.node.clone(), sensor_thing(&sensor));
        self.report(match reason {
            Some(reason) => Event::Ended { node, thing, token, reason },
            None => Event::Granted { node, thing, token },
        });
    }
}

#[derive(Default)]
struct Fields {
    sensor: Option<String>,
    token: u64,
    reason: Option<String>,
}

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "sensor" => self.sensor = Some(value.into()),
            "reason" => self.reason = Some(value.into()),
            _ => {}
        }
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        if field.name() == "token" {
            self.token = value;
        }
    }

    fn record_debug(&mut self, _: &Field, _: &dyn Debug) {}
}

/// The configuration of a sensor process.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SensorConfig {
    sensor: Sensor,
    targets: Targets,
    start: Duration,
    /// Set with the defect `ignore-loss`: the orphans' file, and the process whose exit ends them.
    orphans: Option<(PathBuf, u32)>,
}

impl SensorConfig {
    pub(super) fn new(site: &Site, sensor: &Sensor) -> Self {
        let orphans = (site.sabotage == Some(Sabotage::IgnoreLoss))
            .then(|| (site.folder.join(ORPHANS), std::process::id()));
        Self {
            sensor: sensor.clone(),
            targets: site.world.targets(),
            start: site.clock.beginning().since_start(),
            orphans,
        }
    }

    fn poll(&self, clock: &Clock, settle: Duration) -> Poll {
        let start = clock.now();
        std::thread::sleep(settle);
        let reading = self.targets.read(&self.sensor.name);
        Poll { sensor: self.sensor.name.clone(), start, end: clock.now(), reading }
    }
}

/// Runs a sensor, which prints a JSON line for each poll and does not use the store.
fn sense(text: &str, is_orphan: bool) -> Result<ExitCode> {
    let config: SensorConfig = serde_json::from_str(text)?;
    let thread = IoThread::start()?;
    let clock = Clock::started(Arc::new(thread.runtime()), Instant::from_start(config.start));
    match &config.orphans {
        Some((path, operator)) if is_orphan => {
            let operator =
                Pid::from_raw((*operator).try_into()?).context("the rig's process id is invalid")?;
            let (token, mut file) = (
                std::env::var("HA_TOKEN")?.parse()?,
                std::fs::File::options().create(true).append(true).open(path)?,
            );
            // The time limit is a backstop, far above the length of a run.
            while test_kill_process(operator).is_ok() && clock.now().since_start() < Duration::from_secs(300)
            {
                let record = PollRecord {
                    poll: config.poll(&clock, config.sensor.interval()),
                    node: "an orphan".into(),
                    token,
                };
                file.write_all(format!("{}\n", serde_json::to_string(&record)?).as_bytes())?;
            }
            return Ok(ExitCode::SUCCESS);
        }
        // The planted defect: a copy leaves the process group, so the guard cannot kill it.
        Some(_) => {
            let mut orphan = Command::new(std::env::current_exe()?);
            orphan.args([SENSOR, text, "orphan"]).process_group(0).stdout(Stdio::null()).spawn()?;
        }
        None => {}
    }
    loop {
        writeln!(std::io::stdout(), "{}", serde_json::to_string(&config.poll(&clock, SETTLE))?)?;
        std::thread::sleep(config.sensor.interval());
    }
}
