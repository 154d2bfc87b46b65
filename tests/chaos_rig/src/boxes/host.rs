//! One simulated host, with a process for each daemon. A fault affects all of them.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::process::{ChildStdout, Command};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::sync::oneshot;

use super::{DAEMON, SETTINGS, Shared, plain};
use crate::failure::Failure;
use crate::process::Process;
use crate::records::{SENSOR, TIMERS, sensor_thing};
use crate::scenario::wait_for;
use crate::store::Store;
use crate::timeline::{Event, EventRecord, Fault};
use ha_daemons::daemons::ROLES;
use ha_daemons::daemons::http::Client;
use ha_daemons::service::Settings;

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A host. Its processes are killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Host {
    name: &'static str,
    shared: Arc<Shared>,
    daemons: BTreeMap<&'static str, Daemon>,
}

#[derive(Debug)]
struct Daemon {
    process: Process,
    is_to_end: Arc<AtomicBool>,
    ended: Option<oneshot::Receiver<()>>,
}

impl Host {
    pub(super) fn start(shared: &Arc<Shared>, name: &'static str) -> Result<Self, Failure> {
        let mut host = Self { name, shared: Arc::clone(shared), daemons: BTreeMap::new() };
        for role in ROLES {
            host.daemons.insert(role, host.start_daemon(role)?);
        }
        Ok(host)
    }

    fn start_daemon(&self, role: &'static str) -> Result<Daemon> {
        let (shared, name) = (Arc::clone(&self.shared), self.name);
        let site = &shared.site;
        let mut command = Command::new(site.programs.next());
        for variable in Settings::variables() {
            command.env_remove(variable);
        }
        let (start, ttl) = (site.clock.beginning().since_start().as_nanos(), site.ttl.as_millis());
        command.args([DAEMON, role, &start.to_string(), "--node", name, "--ttl", &format!("{ttl}ms")]);
        command.args(["--namespace", &site.namespace, "--config"]).arg(site.folder.join(SETTINGS));
        command.args((!site.store.sees_deaths()).then_some("--crash-detection"));
        command.env("HA_URL", site.store.url(name)).env("HA_DATABASE", shared.place.location_for(name));
        command.stderr(File::options().create(true).append(true).open(shared.log(name, role))?);
        let (process, output) = Process::spawn(command)?;
        let (is_to_end, (end, ended)) = (Arc::new(AtomicBool::new(false)), oneshot::channel());
        let daemon =
            Daemon { process: process.clone(), is_to_end: Arc::clone(&is_to_end), ended: Some(ended) };
        std::thread::spawn(move || {
            listen(&shared, output);
            process.wait();
            if !is_to_end.load(Ordering::SeqCst) {
                let log = std::fs::read_to_string(shared.log(name, role)).unwrap_or_default();
                let message = format!("its daemon {role} exited: {}", log.lines().last().unwrap_or_default());
                shared.site.timeline.record(Event::Trouble { node: Some(name.into()), message });
            }
            // The last owner of this handle removes the temporary folder. Drop it before the rig
            // can exit.
            drop(shared);
            end.send(()).ok();
        });
        Ok(daemon)
    }

    /// Sends SIGTERM to these daemons, and waits until they have ended.
    pub(super) async fn stop(&mut self, roles: &[&str]) {
        let mut ends = Vec::new();
        for (_, daemon) in self.daemons.iter_mut().filter(|(role, _)| roles.contains(role)) {
            daemon.is_to_end.store(true, Ordering::SeqCst);
            daemon.process.terminate();
            ends.extend(daemon.ended.take());
        }
        for end in ends {
            drop(end.await);
        }
    }

    /// Blocks the writes of this host, so that the leader stalls while writing its next tick. The
    /// host then cannot be frozen while it holds the write lock, which would block all other hosts.
    async fn hold_up_a_tick(&self) -> Result<Option<rusqlite::Connection>> {
        let members = self.shared.operator.group(TIMERS)?;
        let name = format!("{}/{TIMERS}", self.name);
        let address = async || members.read().await.ok()?.get(&name)?.address.clone();
        let address = wait_for(&self.shared.site, POLL_INTERVAL, address)
            .await
            .context("the leader is not a member")?;
        let lock = self.shared.place.hold_up_writes(self.name).await?;
        let client = Client::new(Duration::from_secs(1));
        let is_writing = async || {
            let (_, metrics) = client.get(&format!("http://{address}/metrics")).await.ok()?;
            metrics.as_str()?.lines().any(|line| line == "service_changes_in_flight 1").then_some(())
        };
        // Wait twice: the first write in flight may have committed just before the lock was taken.
        for _ in 0..2 {
            tokio::time::sleep(POLL_INTERVAL * 4).await;
            wait_for(&self.shared.site, POLL_INTERVAL, is_writing)
                .await
                .context("the leader writes no tick")?;
        }
        Ok(lock)
    }

    pub(crate) fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) fn kill(&self) {
        for daemon in self.daemons.values() {
            daemon.is_to_end.store(true, Ordering::SeqCst);
            daemon.process.kill();
        }
        self.shared.place.pass_writes(self.name);
    }

    /// Freezes the host while a tick is in flight to the records. Returns false if no tick comes.
    pub(crate) async fn freeze_while_it_emits(&self) -> bool {
        let site = &self.shared.site;
        let lock = match self.hold_up_a_tick().await {
            Ok(lock) => lock,
            Err(error) => {
                self.shared.place.pass_writes(self.name);
                site.timeline
                    .record(Event::Trouble { node: Some(self.name.into()), message: format!("{error:#}") });
                return false;
            }
        };
        for Daemon { process, .. } in self.daemons.values() {
            process.freeze();
            // A process that is frozen while it writes to a file store would block all others.
            while site.store.is_being_written_by(process.id()) {
                process.resume();
                tokio::time::sleep(Duration::from_millis(1)).await;
                process.freeze();
            }
        }
        site.timeline.record(Event::Fault { node: self.name.into(), fault: Fault::Frozen });
        drop(lock);
        true
    }

    pub(crate) fn resume(&self) {
        self.daemons.values().for_each(|daemon| daemon.process.resume());
        self.shared.place.pass_writes(self.name);
    }

    pub(crate) fn set_cut(&self, store: &Store, is_cut: bool) {
        match store {
            Store::File { .. } => {
                self.daemons.values().for_each(|daemon| daemon.process.forbid_files(is_cut))
            }
            Store::Servers(_) | Store::Discovered(_) => store.set_cut(self.name, is_cut),
        }
    }

    pub(crate) async fn hand_over(&self, to: &str) {
        let (steering, to) = (self.shared.operator.steer(), format!("{to}/{TIMERS}"));
        // The operator command fails while the store is losing a server, so retry it.
        let is_done = async || {
            matches!(steering.hand_over(TIMERS, Some(&to)).await, Ok(ha::steer::Answer::Done)).then_some(())
        };
        wait_for(&self.shared.site, POLL_INTERVAL * 10, is_done).await;
    }

    /// Asks the daemons to shut down, and waits until they are gone.
    pub(crate) async fn shut_down(&mut self) {
        self.stop(&ROLES).await;
        self.shared.site.timeline.record(Event::Stopped { node: self.name.into() });
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Records the events that a daemon prints, until it exits.
fn listen(shared: &Shared, output: ChildStdout) {
    let lines = BufReader::new(output).lines().map_while(Result::ok);
    for mut record in lines.filter_map(|line| serde_json::from_str::<EventRecord>(&line).ok()) {
        if let Event::Granted { thing, .. } | Event::Ended { thing, .. } = &mut record.event {
            let is_it = |name: &&String| thing.strip_prefix(SENSOR) == Some(&plain(name));
            let name = shared.site.inputs.sensors.iter().map(|sensor| &sensor.name).find(is_it);
            *thing = name.map_or(thing.clone(), |name| sensor_thing(name));
        }
        shared.site.timeline.note(&record);
    }
}
