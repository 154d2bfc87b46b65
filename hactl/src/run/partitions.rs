//! `hactl run --partitions`: a term for each partition that this node owns.
//!
//! The library moves a partition only when its owner has dropped it or lost its session. A term
//! ends only when its command is dead, and the keeper kills it before the session can expire.
//!
//! Commands derive their work from `HA_PARTITION` and `HA_PARTITIONS`, so partition 0 of 2 and
//! partition 1 of 4 may cover the same work. A node therefore runs nothing while an older member
//! has a different partition count.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use ha::Token;
use ha::group::{Group, Member, Membership, Profile, View};
use ha::partition::{DrainPolicy, OwnedPartition, Ownership};
use tokio::sync::Notify;

use super::failures::Failures;
use super::supervision::Supervision;
use super::term::{self, End};
use super::{Unit, placement};
use crate::clock::{self, Backoff, Instant};
use crate::daemon::{Exit, beside, first, until};
use crate::failure::{Cause, Failure, Result};
use crate::systemd;

/// The label in which a member publishes its partition count.
const COUNT: &str = "hactl.count";

/// How long an ending task waits for the store. After that, it leaves in the background.
const LEAVING: Duration = Duration::from_secs(3);

struct Owner<'a> {
    unit: &'a Unit<'a>,
    group: &'a Group,
    count: u32,
    /// This node's history of each partition, kept even while another node owns it.
    histories: Vec<History>,
    /// Notified when a command may have reached its failure limit.
    term_has_ended: Notify,
}

#[derive(Default)]
struct History {
    failures: Failures,
    backoff: RefCell<Backoff>,
}

pub(super) async fn run(unit: &Unit<'_>, name: &str, count: u32) -> Result<Exit> {
    let options = unit.options;
    let drain = options.stopping.stop.saturating_add(options.hook_timeout);
    // The oldest member's count wins, so shrinking is as safe as growing.
    let partitions = unit.daemon.node.partitions(name, count)?.shrinking();
    let partitions = partitions.planner(placement::plan).drain(drain, DrainPolicy::Wait);
    let owner = Owner {
        unit,
        group: partitions.group(),
        count,
        histories: (0..count).map(|_| History::default()).collect(),
        term_has_ended: Notify::new(),
    };
    unit.explain();
    let partitions = partitions.clone().profile(owner.profile());
    let Some(mut ownership) = unit.control.unless_stopped(partitions.join()).await.transpose()? else {
        return Ok(Exit::SUCCESS);
    };
    let exit = beside(owner.own(&mut ownership), owner.follow_counts()).await;
    // Leave only now, because the commands' fences depend on the membership.
    drop(tokio::time::timeout(LEAVING, ownership.leave()).await);
    exit
}

impl Owner<'_> {
    /// Returns once a stop is requested and all commands are dead.
    async fn own(&self, ownership: &mut Ownership) -> Result<Exit> {
        let (control, ending, mut terms) = (self.unit.control, &self.unit.is_ending, FuturesUnordered::new());
        let (mut healthy, mut serving) = (self.unit.is_healthy.subscribe(), self.unit.is_serving.subscribe());
        let (mut published, mut exit) = (None, Ok(Exit::SUCCESS));
        while !*ending.borrow() || !terms.is_empty() {
            // Read the time first, so a refusal that expires in between is not published forever.
            let (next_change, profile) = (self.next_end_of_holding_back(), self.profile());
            if published.replace(profile.clone()).as_ref() != Some(&profile) {
                publish(ownership, profile);
            }
            let is_open = !*ending.borrow();
            self.unit.is_serving.send_if_modified(|is_serving| !is_open && std::mem::take(is_serving));
            tokio::select! {
                biased;
                Some(served) = terms.next() => if let Err(failure) = served {
                    exit = exit.and(Err(failure));
                    ending.send_replace(true);
                },
                _ = control.stopped(), if is_open => {
                    ending.send_replace(true);
                }
                owned = ownership.next(), if is_open => match owned {
                    Some(owned) => {
                        let incarnation = ownership.membership().and_then(Membership::incarnation);
                        terms.push(self.serve(owned, incarnation));
                    }
                    None => {
                        exit = exit.and(Err(Failure::new(Cause::Own, "the session was shut down")));
                        ending.send_replace(true);
                    }
                },
                _ = healthy.changed() => {}
                _ = serving.changed() => {}
                () = self.term_has_ended.notified() => {}
                () = first(next_change.map(clock::sleep_until)) => {}
            }
        }
        exit
    }

    /// Runs the command of one grant. The partition is dropped only after its command is dead.
    async fn serve(&self, owned: OwnedPartition, incarnation: Option<Token>) -> Result<()> {
        // A Rust service can raise the partition count for all members.
        let Some(history) = self.histories.get(owned.id() as usize) else { return Ok(()) };
        let may_begin = async {
            // A node that has rejoined may now be the younger member. The grant can arrive before
            // the view that shows this.
            let own = |view: &View| view.get(self.unit.daemon.node.node()).map(|member| member.incarnation);
            // The view need not be current: members that it keeps after an outage only add caution.
            let must_wait = |view: View| own(&view) < incarnation || !self.is_first_with_count(&view);
            let mut changes = self.group.changes();
            while changes.next().await.is_some() && self.group.view().await.is_ok_and(must_wait) {}
            until(&self.unit.is_healthy, |healthy| *healthy).await;
        };
        if self.while_owned(&owned, may_begin).await.is_none() {
            return Ok(());
        }
        let mut supervision = Supervision::new("partition", vec![owned.grant()], self.unit.timing);
        supervision.set_env("HA_PARTITION", owned.id());
        supervision.set_env("HA_PARTITIONS", self.count);
        let (began, partition) = (clock::now(), owned.partition());
        let end =
            Box::pin(term::serve(self.unit, &supervision, Some(&partition), &history.failures)).await.end;
        self.term_has_ended.notify_one();
        if clock::now() > began + Backoff::LONGEST {
            history.backoff.borrow_mut().reset();
        }
        let pause = match end {
            End::Failed(failure) => return Err(failure),
            End::Unfit(reason) => {
                let pause = history.backoff.borrow_mut().next();
                tracing::warn!("partition {partition} is paused for {pause:?}, unless it moves: {reason}");
                pause
            }
            _ => Duration::ZERO,
        };
        let entry = &self.unit.record.entry;
        entry.update(|task| _ = task.troubles.resting.insert(owned.id()));
        let has_rested = self.while_owned(&owned, tokio::time::sleep(pause)).await.is_some();
        entry.update(|task| _ = task.troubles.resting.remove(&owned.id()));
        // If the partition were only dropped, it would stay on this node without running.
        if has_rested {
            owned.restart();
        }
        Ok(())
    }

    /// `None` if the partition is revoked or lost first, or if the task ends.
    async fn while_owned(&self, owned: &OwnedPartition, work: impl Future<Output = ()>) -> Option<()> {
        tokio::select! {
            biased;
            _ = self.unit.control.stopped() => None,
            () = until(&self.unit.is_ending, |is_ending| *is_ending) => None,
            _ = owned.lost() => None,
            () = owned.revoked() => None,
            () = work => Some(()),
        }
    }

    /// Lets this node accept partitions while no older member has a different count.
    async fn follow_counts(&self) {
        let (name, count, mut was_first) = (self.unit.name(), self.count, None);
        loop {
            let has_changed = |view: &View| {
                view.get(self.unit.daemon.node.node()).is_some()
                    && Some(self.is_first_with_count(view)) != was_first
            };
            let Ok(view) = self.group.wait_until(has_changed).await else { return };
            if let Some((other, its_count)) = self.older_with_other_count(&view) {
                let text = format!(
                    "{name:?} has {its_count} partitions on {:?}, and {count} here; \
                     this node waits until the nodes with that count have stopped",
                    other.node
                );
                tracing::warn!("{text}");
                systemd::status(text);
            }
            was_first = Some(self.is_first_with_count(&view));
            self.unit.is_serving.send_replace(was_first == Some(true));
        }
    }

    fn is_first_with_count(&self, view: &View) -> bool {
        let own = view.get(self.unit.daemon.node.node()).and_then(|member| member.labels.get(COUNT));
        own == Some(&self.count.to_string()) && self.older_with_other_count(view).is_none()
    }

    fn older_with_other_count<'v>(&self, view: &'v View) -> Option<(&'v Member, &'v String)> {
        let own = view.get(self.unit.daemon.node.node())?;
        let older = view.members().filter(|member| member.incarnation < own.incarnation);
        let mut counts = older.filter_map(|member| Some((member, member.labels.get(COUNT)?)));
        counts.find(|(_, count)| **count != self.count.to_string())
    }

    fn profile(&self) -> Profile {
        let unit = self.unit;
        let is_ready = *unit.is_healthy.borrow() && *unit.is_serving.borrow() && !*unit.is_ending.borrow();
        let held_back = (0..).zip(&self.histories).filter(|(_, it)| it.failures.held_back_until().is_some());
        let refused: BTreeSet<u32> = held_back.map(|(partition, _)| partition).collect();
        placement::refusing(unit.profile().label(COUNT, self.count.to_string()).ready(is_ready), &refused)
    }

    fn next_end_of_holding_back(&self) -> Option<Instant> {
        self.histories.iter().filter_map(|history| history.failures.held_back_until()).min()
    }
}

/// Does not wait, because the library retries the write until it succeeds. Waiting would block the
/// terms, which have to extend their deadlines.
fn publish(ownership: &Ownership, profile: Profile) {
    let stored = ownership.membership().and_then(|member| member.update(|_| profile).now_or_never());
    if let Some(Err(error)) = stored {
        tracing::warn!("{error}");
    }
}
