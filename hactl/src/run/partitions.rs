//! `hactl run --partitions` and `--named-partitions`: a term for each partition of this node.
//!
//! The library moves a partition only when its owner has dropped it or lost its session. A term
//! ends only when its command is dead, and the keeper kills it before the session can expire.
//!
//! Commands derive their work from `HA_PARTITION` and `HA_PARTITIONS`, so partition 0 of 2 and
//! partition 1 of 4 may cover the same work. A node therefore runs nothing while an older member
//! has a different partition count.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use ha::Token;
use ha::group::{Group, Member, Membership, Profile, View};
use ha::inspect::Kind;
use ha::partition::{DrainPolicy, OwnedPartition, Ownership, Partitions};
use ha::supervisor::{FailureLog, Supervisor};
use tokio::sync::Notify;

use super::options::MOST_PARTITIONS;
use super::supervision::Supervision;
use super::term::{self, End};
use super::{Unit, placement};
use crate::clock::{self, Instant};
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
    /// `None` for named partitions.
    count: Option<u32>,
    /// This node's history of each partition, kept even while another node owns it.
    histories: RefCell<BTreeMap<String, Rc<Supervisor>>>,
    log: FailureLog,
    /// Notified when a command may have reached its failure limit, or a history was dropped.
    histories_changed: Notify,
    /// Notified while this node refuses some partition.
    has_refusals: Notify,
}

pub(super) async fn run(unit: &Unit<'_>, name: &str) -> Result<Exit> {
    let options = unit.options;
    let wind_down = options.stopping.stop.saturating_add(options.hook_timeout);
    let count = options.partitions.as_ref().map(|(_, count)| *count);
    let partitions = match count {
        // The oldest member's count wins, so shrinking is as safe as growing.
        Some(count) => unit.daemon.node.partitions(name, count)?.shrinking(),
        None => unit.daemon.node.named_partitions(name)?,
    };
    let partitions = partitions
        .planner(placement::plan)
        .drain(wind_down, DrainPolicy::Wait)
        .keep_for(options.keep_for.unwrap_or_default())
        .min_members(options.min_members.unwrap_or(1))
        .rebalance_after(options.rebalance_after.unwrap_or_default());
    // The library keeps the streak of a whole member under the name of the set.
    let log = unit.daemon.node.failures(Kind::Partitions, &format!("{name}\ncommands"));
    let earlier = Supervisor::resume_all(&log, options.rule(), options.hold_back).await;
    let owner = Owner {
        unit,
        group: partitions.group(),
        count,
        histories: RefCell::new(earlier.into_iter().map(|(name, it)| (name, Rc::new(it))).collect()),
        log,
        histories_changed: Notify::new(),
        has_refusals: Notify::new(),
    };
    unit.explain();
    for name in options.can_run.iter().filter(|name| name.trim_end_matches('*').contains('*')) {
        tracing::warn!("--can-run {name:?} has a literal `*`; only a final one stands for any ending");
    }
    for name in options.can_run.iter().filter(|name| name.contains(',') && !name.contains('=')) {
        tracing::warn!("--can-run {name:?} is one name with a comma; for several names, repeat the flag");
    }
    let partitions = partitions.clone().profile(owner.profile());
    let Some(mut ownership) = unit.control.unless_stopped(partitions.join()).await.transpose()? else {
        return Ok(Exit::SUCCESS);
    };
    let following = async { tokio::join!(owner.follow_counts(), owner.forget_removed_names(&partitions)) };
    let exit = beside(owner.own(&mut ownership), following).await;
    // Leave only now, because the commands' fences depend on the membership.
    drop(tokio::time::timeout(LEAVING, ownership.leave()).await);
    exit
}

impl Owner<'_> {
    /// Returns once a stop is requested and all commands are dead.
    async fn own(&self, ownership: &mut Ownership) -> Result<Exit> {
        let control = self.unit.control;
        let ending = &self.unit.is_ending;
        let mut terms = FuturesUnordered::new();
        let mut healthy = self.unit.is_healthy.subscribe();
        let mut serving = self.unit.is_serving.subscribe();
        let mut published = None;
        let mut exit = Ok(Exit::SUCCESS);
        while !*ending.borrow() || !terms.is_empty() {
            // Read the time first, so a refusal that expires in between is not published forever.
            let next_change = self.next_end_of_holding_back();
            let profile = self.profile();
            self.report_refusals();
            let is_open = !*ending.borrow();
            // A member that is not ready loses its partitions, also those that should wait for it.
            let may_publish = is_open || self.unit.options.keep_for.is_none_or(|span| span.is_zero());
            if may_publish && published.replace(profile.clone()).as_ref() != Some(&profile) {
                publish(ownership, profile);
            }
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
                () = self.histories_changed.notified() => {}
                () = first(next_change.map(clock::sleep_until)) => {}
            }
        }
        exit
    }

    /// Runs the command of one grant. The partition is dropped only after its command is dead.
    async fn serve(&self, owned: OwnedPartition, incarnation: Option<Token>) -> Result<()> {
        // A Rust service can raise the partition count for all members.
        if self.count.is_some_and(|count| owned.id() >= count) {
            return Ok(());
        }
        let partition = owned.partition();
        let history = self.history_of(partition.name());
        let may_begin = async {
            if let Some(count) = self.count {
                self.until_first_with(count, incarnation).await;
            }
            until(&self.unit.is_healthy, |healthy| *healthy).await;
        };
        if self.while_owned(&owned, may_begin).await.is_none() {
            return Ok(());
        }
        let mut supervision = Supervision::new("partition", vec![owned.grant()], self.unit.timing);
        supervision.set_env("HA_PARTITION_NAME", &partition);
        if let Some(count) = self.count {
            supervision.set_env("HA_PARTITION", owned.id());
            supervision.set_env("HA_PARTITIONS", count);
        }
        let end = Box::pin(term::serve(self.unit, &supervision, Some(&partition), &history)).await.end;
        self.histories_changed.notify_one();
        let pause = match end {
            End::Failed(failure) => return Err(failure),
            End::Unfit(reason) => {
                let pause = history.next_pause();
                tracing::warn!("partition {partition} is paused for {pause:.1?}, unless it moves: {reason}");
                pause
            }
            _ => Duration::ZERO,
        };
        let entry = &self.unit.record.entry;
        entry.update(|task| _ = task.troubles.resting.insert(owned.id()));
        let has_rested = self.while_owned(&owned, tokio::time::sleep(pause)).await.is_some();
        entry.update(|task| _ = task.troubles.resting.remove(&owned.id()));
        if partition.is_removed() {
            self.forget(partition.name());
        }
        // If the partition were only dropped, it would stay on this node without running.
        if has_rested {
            owned.restart();
        }
        Ok(())
    }

    /// Shows the task as held back for as long as it refuses some partition.
    fn report_refusals(&self) {
        let until = self.histories.borrow().values().filter_map(|it| it.held_back_until()).max();
        self.unit.record.entry.update(|task| task.held_back_until = until);
        if until.is_some() {
            self.has_refusals.notify_one();
        }
    }

    /// Stops refusing a name once it is removed. By then another node may have it, so this follows the layout.
    async fn forget_removed_names(&self, partitions: &Partitions) {
        while self.count.is_none() {
            self.has_refusals.notified().await;
            let mut layouts = partitions.layouts();
            while self.next_end_of_holding_back().is_some()
                && let Some(layout) = layouts.next().await
            {
                let histories = self.histories.borrow();
                let refused = histories.iter().filter(|(_, it)| it.held_back_until().is_some());
                let is_removed = |name: &&String| layout.is_current() && layout.names().all(|it| it != *name);
                let removed = Vec::from_iter(refused.map(|(name, _)| name).filter(is_removed).cloned());
                drop(histories);
                removed.iter().for_each(|name| self.forget(name));
            }
        }
    }

    /// Drops the failures of a name that was removed.
    fn forget(&self, name: &str) {
        if let Some(history) = self.histories.borrow_mut().remove(name) {
            history.forget();
        }
        let is_of_name = |reason: &str| reason.starts_with(&term::prefix_of(name));
        self.unit.record.entry.update(|task| _ = task.troubles.command.take_if(|(_, it)| is_of_name(it)));
        self.histories_changed.notify_one();
    }

    /// Names come and go, so a node with many histories forgets those that it does not need now.
    fn history_of(&self, partition: &str) -> Rc<Supervisor> {
        let mut histories = self.histories.borrow_mut();
        let options = self.unit.options;
        let begin =
            || Rc::new(Supervisor::new(self.log.clone(), partition, options.rule(), options.hold_back));
        let history = Rc::clone(histories.entry(partition.to_owned()).or_insert_with(begin));
        if histories.len() > 2 * MOST_PARTITIONS as usize {
            histories.retain(|_, it| Rc::strong_count(it) > 1 || it.held_back_until().is_some());
        }
        history
    }

    async fn until_first_with(&self, count: u32, incarnation: Option<Token>) {
        // A node that has rejoined may now be the younger member. The grant can arrive before
        // the view that shows this.
        let own = |view: &View| view.get(self.unit.daemon.node.node()).map(|member| member.incarnation);
        // The view need not be current: members that it keeps after an outage only add caution.
        let must_wait = |view: View| own(&view) < incarnation || !self.is_first_with_count(count, &view);
        let mut changes = self.group.changes();
        while changes.next().await.is_some() && self.group.view().await.is_ok_and(must_wait) {}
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
        let Some(count) = self.count else {
            self.unit.is_serving.send_replace(true);
            return;
        };
        let name = self.unit.name();
        let mut was_first = None;
        loop {
            let has_changed = |view: &View| {
                view.get(self.unit.daemon.node.node()).is_some()
                    && Some(self.is_first_with_count(count, view)) != was_first
            };
            let Ok(view) = self.group.wait_until(has_changed).await else { return };
            if let Some((other, its_count)) = self.older_with_other_count(count, &view) {
                let text = format!(
                    "{name:?} has {its_count} partitions on {:?}, and {count} here; \
                     this node waits until the nodes with that count have stopped",
                    other.node
                );
                tracing::warn!("{text}");
                systemd::status(text);
            }
            was_first = Some(self.is_first_with_count(count, &view));
            self.unit.is_serving.send_replace(was_first == Some(true));
        }
    }

    fn is_first_with_count(&self, count: u32, view: &View) -> bool {
        let own = view.get(self.unit.daemon.node.node()).and_then(|member| member.labels.get(COUNT));
        own == Some(&count.to_string()) && self.older_with_other_count(count, view).is_none()
    }

    fn older_with_other_count<'v>(&self, count: u32, view: &'v View) -> Option<(&'v Member, &'v String)> {
        let own = view.get(self.unit.daemon.node.node())?;
        let older = view.members().filter(|member| member.incarnation < own.incarnation);
        let mut counts = older.filter_map(|member| Some((member, member.labels.get(COUNT)?)));
        counts.find(|(_, other)| **other != count.to_string())
    }

    fn profile(&self) -> Profile {
        let unit = self.unit;
        let is_ready = *unit.is_healthy.borrow() && *unit.is_serving.borrow() && !*unit.is_ending.borrow();
        let profile = match self.count {
            Some(count) => unit.profile().label(COUNT, count.to_string()),
            None if unit.options.can_run.is_empty() => unit.profile().at_most(MOST_PARTITIONS),
            None => unit.profile().at_most(MOST_PARTITIONS).can_run(&unit.options.can_run),
        };
        let profile = unit.options.at_most.into_iter().fold(profile, Profile::at_most).ready(is_ready);
        let histories = self.histories.borrow();
        let held_back = histories.iter().filter(|(_, it)| it.held_back_until().is_some());
        placement::refusing(profile, &Vec::from_iter(held_back.map(|(partition, _)| partition.as_str())))
    }

    fn next_end_of_holding_back(&self) -> Option<Instant> {
        self.histories.borrow().values().filter_map(|history| history.held_back_until()).min()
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
