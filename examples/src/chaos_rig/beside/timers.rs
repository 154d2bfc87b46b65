//! The timer service: every node can do it, the leader does. Each tick is emitted exactly once.

use ha_core::Error;
use ha_core::election::{Leadership, Predecessor};

use super::member::Member;
use crate::chaos_rig::clock::Moment;
use crate::chaos_rig::options::Sabotage;
use crate::chaos_rig::records::{TIMERS, Write};
use crate::chaos_rig::schedule::{Schedule, Tick};
use crate::chaos_rig::timeline::Event;

/// The timer service: campaigns, emits ticks while it leads, and campaigns again after a loss.
///
/// `Election::run` would do this loop. The long form suits a service that wants to know how its
/// predecessor ended, and to finish its work before it resigns.
pub(super) async fn serve(member: Member) -> Result<(), Error> {
    let election = member.coordinator.election(TIMERS)?;
    loop {
        let leadership = election.campaign().await?;
        emit(&member, &leadership).await;
        leadership.resign().await?;
    }
}

/// Emits the due ticks that no leader has emitted yet, until leadership is lost.
async fn emit(member: &Member, leadership: &Leadership) {
    let schedule = Schedule::new(member.errand.inputs.timers.clone());
    let clock = &member.clock;
    let token = leadership.token().as_u64();
    // A refusal means that there is a newer leader already.
    let Ok(mut emitted) = member.outbox.emitted(token).await else { return };
    if member.errand.is_sabotaged(Sabotage::SkipMissed) {
        emitted = schedule.skip_to(clock.now());
    }
    tell_missed(member, leadership, &schedule.due(&emitted, clock.now()), clock.now());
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
fn tell_missed(member: &Member, leadership: &Leadership, missed: &[Tick], now: Moment) {
    let (Some(oldest), Predecessor::Vanished { node: predecessor }) =
        (missed.first(), leadership.predecessor())
    else {
        return;
    };
    let late = now.since(oldest.due).as_millis();
    member.tell(Event::CatchesUp {
        node: member.errand.node.clone(),
        ticks: missed.len(),
        oldest_late_ms: u64::try_from(late).unwrap_or(u64::MAX),
        predecessor: predecessor.clone(),
    });
}
