//! The three services that each node runs: timers under an election, sensors as partitions, and
//! maintenance under a mutex.

use std::time::Duration;

use ha_core::election::{Leadership, Predecessor};
use ha_core::partition::Partition;
use ha_core::{Error, Grant, Standing};

use super::node_process::{Member, Outbox};
use crate::clock::{Clock, Moment};
use crate::inputs::Sensor;
use crate::options::Sabotage;
use crate::records::{MAINTENANCE, Poll, SENSORS, Section, TIMERS, Write, sensor_thing};
use crate::schedule::{Schedule, Tick};
use crate::timeline::Event;

/// The time between the two reads of a poll, in which a changing target settles.
const SETTLE: Duration = Duration::from_millis(20);
/// How many nodes must be present before sensors are first assigned. With two, the first node does
/// not get them all, and a node that fails to start blocks no other.
const ENOUGH: usize = 2;
/// How long a node waits between two critical sections.
const PAUSE: Duration = Duration::from_millis(350);
/// How long maintenance takes: long enough to reveal a second node in the critical section.
const WORK: Duration = Duration::from_millis(10);

/// The timer service: campaigns, emits ticks while it leads, and campaigns again after a loss.
///
/// `Election::run` would do this loop. The long form suits a service that wants to know how its
/// predecessor ended, and to finish its work before it resigns.
pub(super) async fn timers(member: Member) -> Result<(), Error> {
    let election = member.coordinator.election(TIMERS)?;
    loop {
        let leadership = election.campaign().await?;
        emit(&member, &leadership).await;
        leadership.resign().await?;
    }
}

/// Emits the due ticks that no leader has emitted yet, until leadership is lost.
async fn emit(member: &Member, leadership: &Leadership) {
    let schedule = Schedule::new(member.config.inputs.timers.clone());
    let clock = &member.clock;
    let token = leadership.token().as_u64();
    // A refusal means that there is a newer leader already.
    let Ok(mut emitted) = member.outbox.emitted(token).await else { return };
    if member.config.is_sabotaged(Sabotage::SkipMissed) {
        emitted = schedule.skip_to(clock.now());
    }
    report_missed(member, leadership, &schedule.due(&emitted, clock.now()), clock.now());
    while leadership.is_valid() {
        let due = schedule.due(&emitted, clock.now());
        if due.is_empty() {
            tokio::select! {
                biased;
                _ = leadership.lost() => return,
                () = clock.sleep_until(schedule.next(&emitted)) => continue,
            }
        }
        if member.outbox.send(token, Write::Ticks(due.clone())).wait().await.is_err() {
            return;
        }
        due.iter().for_each(|tick| emitted.note(tick));
    }
}

/// Reports the ticks that a vanished predecessor missed. One that resigned has missed none.
fn report_missed(member: &Member, leadership: &Leadership, missed: &[Tick], now: Moment) {
    let (Some(oldest), Predecessor::Vanished { node: predecessor }) =
        (missed.first(), leadership.predecessor())
    else {
        return;
    };
    let late = now.since(oldest.due).as_millis();
    member.report(Event::CatchesUp {
        node: member.config.node.clone(),
        ticks: missed.len(),
        oldest_late_ms: u64::try_from(late).unwrap_or(u64::MAX),
        predecessor: predecessor.clone(),
    });
}

/// The sensor service: polls the sensors that this node owns, until it shuts down. Each sensor is a
/// partition. They are spread evenly, and move when nodes join and leave.
pub(super) async fn sensors(member: Member) -> Result<(), Error> {
    // All nodes read the same list, so a partition's id is an index into it.
    let sensors = &member.config.inputs.sensors;
    let count = u32::try_from(sensors.len()).unwrap_or(u32::MAX);
    let partitions = member.coordinator.partitions(SENSORS, count)?.min_members(ENOUGH);
    partitions
        .run(|partition, grant| {
            let (member, sensor) = (member.clone(), sensors.get(partition.id() as usize).cloned());
            async move {
                if let Some(sensor) = sensor {
                    own(&member, &sensor, &partition, &grant).await;
                }
            }
        })
        .await
}

/// Polls a sensor until it is revoked. If the grant is lost first, `run` drops this future.
async fn own(member: &Member, sensor: &Sensor, partition: &Partition, grant: &Grant) {
    let _report = GrantReport::granted(member, sensor, grant);
    if member.config.is_sabotaged(Sabotage::IgnoreLoss) {
        // The planted defect: `run` does not drop a spawned task, and this one ignores the grant.
        let (member, sensor, grant) = (member.clone(), sensor.clone(), grant.clone());
        tokio::spawn(async move {
            loop {
                // The task is always in the middle of a poll, so it overlaps its successor in every
                // run.
                poll(&member, &sensor, &grant, sensor.interval()).await;
            }
        });
        return partition.revoked().await;
    }
    // A revoked sensor finishes its current poll. The next owner waits until this returns.
    while !partition.is_revoked() {
        poll(member, sensor, grant, SETTLE).await;
        tokio::select! {
            biased;
            () = partition.revoked() => {}
            () = member.clock.sleep(sensor.interval()) => {}
        }
    }
}

/// Reports that a sensor was granted and, when dropped, that the grant has ended.
struct GrantReport<'a> {
    member: &'a Member,
    sensor: &'a Sensor,
    grant: &'a Grant,
}

impl<'a> GrantReport<'a> {
    fn granted(member: &'a Member, sensor: &'a Sensor, grant: &'a Grant) -> Self {
        let (thing, token) = (sensor_thing(&sensor.name), grant.token().as_u64());
        member.report(Event::Granted { node: member.node(), thing, token });
        Self { member, sensor, grant }
    }
}

impl Drop for GrantReport<'_> {
    fn drop(&mut self) {
        let (thing, token) = (sensor_thing(&self.sensor.name), self.grant.token().as_u64());
        let reason = match self.grant.standing() {
            Standing::Lost(reason) => reason.to_string(),
            _ => "given up".into(),
        };
        self.member.report(Event::Ended { node: self.member.node(), thing, token, reason });
    }
}

/// Polls once, and checks the grant before each read.
async fn poll(member: &Member, sensor: &Sensor, grant: &Grant, settle: Duration) {
    let world = &member.config.targets;
    let may_read = || grant.is_valid() || member.config.is_sabotaged(Sabotage::IgnoreLoss);
    let clock = member.clock.clone();
    // Take the time before the check, because the process can be frozen between any two steps.
    let start = clock.now();
    if !may_read() {
        return;
    }
    let reading = world.read(&sensor.name);
    let end = clock.now();
    let poll = Poll { sensor: sensor.name.clone(), start, end, reading };
    let mut report = PollReport { outbox: member.outbox.clone(), clock, token: grant.token().as_u64(), poll };
    member.clock.sleep(settle).await;
    if may_read() {
        report.poll.reading = world.read(&sensor.name);
        report.poll.end = report.clock.now();
    }
}

/// Sends a poll to the resource when dropped. A poll that a lost grant cuts short must show in the
/// output too.
struct PollReport {
    outbox: Outbox,
    clock: Clock,
    token: u64,
    poll: Poll,
}

impl Drop for PollReport {
    fn drop(&mut self) {
        drop(self.outbox.send(self.token, Write::Poll(self.poll.clone())));
    }
}

/// The maintenance service: repeatedly increments a counter under a mutex, until the node shuts
/// down.
pub(super) async fn maintenance(member: Member) -> Result<(), Error> {
    let mutex = member.coordinator.mutex(MAINTENANCE)?;
    let clock = &member.clock;
    loop {
        let guard = mutex.acquire().await?;
        let start = clock.now();
        let token = guard.token().as_u64();
        // The read raises the fence, so no write of an earlier holder can be applied after it.
        if let Ok(counter) = member.outbox.counter(token).await {
            clock.sleep(WORK).await;
            if guard.is_valid() {
                let section = Section { start, value: counter + 1 };
                // A refusal is harmless: a later holder has read the counter without this write.
                member.outbox.send(token, Write::Section(section)).wait().await.ok();
            }
        }
        guard.release().await?;
        clock.sleep(PAUSE).await;
    }
}
