use std::time::Duration;

use ha_core::partition::Partition;
use ha_core::{Error, Grant, Standing};

use super::member::Member;
use super::outbox::Outbox;
use crate::chaos_rig::clock::Clock;
use crate::chaos_rig::inputs::Sensor;
use crate::chaos_rig::options::Sabotage;
use crate::chaos_rig::records::{Poll, SENSORS, Write, sensor_thing};
use crate::chaos_rig::timeline::Event;

/// The time between the two reads of a poll, in which a changing target settles.
const SETTLE: Duration = Duration::from_millis(20);
/// How many nodes must be present before sensors are first assigned. With two, the first node does
/// not get them all, and a node that fails to start blocks no other.
const ENOUGH: usize = 2;

/// The sensor service: polls the sensors that this node owns, until it shuts down. Each sensor is a
/// partition. They are spread evenly, and move when nodes join and leave.
pub(super) async fn serve(member: Member) -> Result<(), Error> {
    // All nodes read the same list, so a partition's id is an index into it.
    let sensors = &member.errand.inputs.sensors;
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
    let _told = Told::granted(member, sensor, grant);
    if member.errand.is_sabotaged(Sabotage::IgnoreLoss) {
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
struct Told<'a> {
    member: &'a Member,
    sensor: &'a Sensor,
    grant: &'a Grant,
}

impl<'a> Told<'a> {
    fn granted(member: &'a Member, sensor: &'a Sensor, grant: &'a Grant) -> Self {
        let (thing, token) = (sensor_thing(&sensor.name), grant.token().as_u64());
        member.tell(Event::Granted { node: member.node(), thing, token });
        Self { member, sensor, grant }
    }
}

impl Drop for Told<'_> {
    fn drop(&mut self) {
        let (thing, token) = (sensor_thing(&self.sensor.name), self.grant.token().as_u64());
        let reason = match self.grant.standing() {
            Standing::Lost(reason) => reason.to_string(),
            _ => "given up".into(),
        };
        self.member.tell(Event::Ended { node: self.member.node(), thing, token, reason });
    }
}

/// Polls once, and checks the grant before each read.
async fn poll(member: &Member, sensor: &Sensor, grant: &Grant, settle: Duration) {
    let world = &member.errand.places;
    let may_look = || grant.is_valid() || member.errand.is_sabotaged(Sabotage::IgnoreLoss);
    let clock = member.clock.clone();
    // Take the time before the check, because the process can be frozen between any two steps.
    let start = clock.now();
    if !may_look() {
        return;
    }
    let reading = world.look(&sensor.name);
    let end = clock.now();
    let poll = Poll { sensor: sensor.name.clone(), start, end, reading };
    let mut report = Report { outbox: member.outbox.clone(), clock, token: grant.token().as_u64(), poll };
    member.clock.sleep(settle).await;
    if may_look() {
        report.poll.reading = world.look(&sensor.name);
        report.poll.end = report.clock.now();
    }
}

/// Sends a poll to the resource when dropped. A poll that a lost grant cuts short must show in the
/// output too.
struct Report {
    outbox: Outbox,
    clock: Clock,
    token: u64,
    poll: Poll,
}

impl Drop for Report {
    fn drop(&mut self) {
        drop(self.outbox.send(self.token, Write::Poll(self.poll.clone())));
    }
}
