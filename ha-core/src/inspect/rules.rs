//! The rules that find the problems in a report. They do no I/O.
//!
//! The console, `hactl status` and the metrics all get their problems from here.
//! `docs/reference/problems.md` lists the rules for users.

use std::time::Duration;

use super::{Backlog, ElectionInfo, GroupInfo, JobInfo, LockInfo, NodeInfo, TermInfo, TwoStores};
use crate::defects::{Bug, planted};
use crate::election::TermEnd;
use crate::group::Status;
use crate::report::{Cause, Holder, Problem, ProcessInfo, TaskState};
use crate::session::Kind;
use crate::time::Timestamp;
use crate::visible::first_few;
use crate::work_set::key_report::KeyWait;
use crate::work_set::report::{BLOCKED_KEYS, BlockedKey, InterruptedKey};
use crate::work_set::samples::{Crowd, LONG_WAIT, Sample, Samples};

const MINUTE: Duration = Duration::from_secs(60);
/// A planned hand-over leaves an election vacant for less than this.
const HAND_OVER: Duration = Duration::from_secs(3);
/// This many failures in a row are no accident: of the leaders of an election, or of one item.
const STREAK: u8 = 3;
/// The failed terms of an unstable election have all begun within this time.
const STREAK_WITHIN: Duration = Duration::from_secs(10 * 60);

/// The thing that is judged, and the problems that it has so far.
pub(super) struct Findings<'a> {
    kind: Kind,
    name: &'a str,
    now: Timestamp,
    problems: Vec<Problem>,
}

impl Findings<'_> {
    pub(super) fn add(&mut self, cause: Cause, since: Option<Timestamp>, message: String) {
        self.problems.push(Problem { since, ..Problem::new(Some(self.kind), self.name, cause, message) });
    }

    fn has_lasted(&self, since: Option<Timestamp>, span: Duration) -> bool {
        since.is_some_and(|since| self.now.saturating_since(since) >= span)
    }
}

/// A report that has rules.
pub(super) trait Judged {
    const KIND: Kind;

    fn judge(&self, found: &mut Findings<'_>);

    /// The problems of the thing `name` at the time `now`, the worst first.
    fn problems(&self, name: &str, now: Timestamp) -> Vec<Problem> {
        let mut found = Findings { kind: Self::KIND, name, now, problems: Vec::new() };
        self.judge(&mut found);
        found.problems.sort_by_key(|problem| std::cmp::Reverse(problem.severity));
        found.problems
    }
}

impl Judged for ElectionInfo {
    const KIND: Kind = Kind::Election;

    fn judge(&self, found: &mut Findings<'_>) {
        let past = &self.terms[self.terms.len().min(self.leader.iter().len())..];
        let last = past.first();
        let ended = past.first().and_then(|term| term.ended);
        let how = last.map(|term| format!("{}, and ", end_of(term))).unwrap_or_default();
        if let Some(pair) = &self.two_stores
            && judge_pair(self, pair, found)
        {
            return;
        }
        if let Some(leader) = &self.leader {
            if !found.has_lasted(leader.since, MINUTE) {
                judge_streak(past, found);
            }
        } else if let Some(next) = self.candidates.first() {
            if ended.is_none() || found.has_lasted(ended, HAND_OVER) {
                found.add(Cause::Electing, ended, format!("has no leader yet: {how}{} is next", next.node));
            } else if !planted(Bug::FailingLeadersAreWell) {
                judge_streak(past, found);
            }
        } else if let Some(node) = &self.withheld_by {
            let message =
                format!("has no leader: {how}{node} does not campaign, because its heartbeat is not fed");
            found.add(Cause::NoLeader, ended, message);
        } else if last.is_none_or(|term| term.end == TermEnd::Resigned) {
            found.add(Cause::Vacant, ended, format!("is vacant: {how}no node stands"));
        } else {
            found.add(Cause::NoLeader, ended, format!("has no leader: {how}no node stands"));
        }
    }
}

/// Finds what only an election on two stores can lack. Returns true if that explains a missing leader.
fn judge_pair(election: &ElectionInfo, pair: &TwoStores, found: &mut Findings<'_>) -> bool {
    let latest = election.terms.first();
    if let Some(Holder { node, .. }) = &election.leader {
        if !pair.can_fail_over {
            found.add(
                Cause::NoFailover,
                None,
                format!("has no failover: {node} leads, but lacks its other store"),
            );
        } else if pair.lacks_standby {
            let standbys = first_few(&pair.standbys_with_one_store);
            let message = format!("has no failover: {node} leads, and its standbys lack a store: {standbys}");
            found.add(Cause::NoFailover, None, message);
        }
        return false;
    }
    let Some(node) = &pair.possible_leader else {
        let Some((last, next)) = latest.zip(election.candidates.first()) else { return false };
        let ended = last.ended.or(last.crash.as_ref().map(|crash| crash.time));
        // No store has the time at which a leader has vanished from both.
        let is_overdue = found.has_lasted(ended.or(last.since), HAND_OVER);
        if is_overdue {
            let why = format!("{}, and {} needs the other store too", end_of(last), next.node);
            found.add(Cause::NoLeader, ended, format!("has no leader: {why}; check that one"));
        }
        return is_overdue;
    };
    // A new leader announces its term a moment after it has recorded it.
    if found.has_lasted(latest.and_then(|term| term.since), HAND_OVER) {
        let what = format!("{node} has vanished, or leads through the other store alone");
        let (cause, message) = if pair.had_only_this_store {
            let unless = "unless it has regained the other; `hactl status --second-url` reads both";
            (Cause::NoLeader, format!("has no leader: {node} had only this store, and has lost it, {unless}"))
        } else if election.candidates.is_empty() {
            (Cause::NoLeader, format!("has no leader and no candidate here: {what}"))
        } else {
            (Cause::NoFailover, format!("has no failover until a node has both stores: {what}"))
        };
        found.add(cause, None, message);
    }
    true
}

/// Finds leaders that keep failing in the `past` terms, the latest first.
fn judge_streak(past: &[TermInfo], found: &mut Findings<'_>) {
    let has_failed = |term: &TermInfo| {
        matches!(term.end, TermEnd::Failed | TermEnd::Vanished)
            && term.since.is_some()
            && !found.has_lasted(term.since, STREAK_WITHIN)
    };
    if let Some(streak @ [latest, .., first]) = past.get(..STREAK.into())
        && streak.iter().all(has_failed)
    {
        found.add(Cause::Unstable, first.ended, format!("keeps losing its leader: {}", end_of(latest)));
    }
}

/// Says how a term that is over has ended.
fn end_of(TermInfo { node, end, reason, .. }: &TermInfo) -> String {
    let verb = match end {
        TermEnd::Drained => return format!("{node} was drained"),
        TermEnd::HandedOver => "has handed over",
        TermEnd::Failed => "has failed",
        TermEnd::Vanished => "has vanished",
        TermEnd::Resigned | TermEnd::Ongoing | TermEnd::Unknown => "has resigned",
    };
    reason.iter().fold(format!("{node} {verb}"), |text, reason| format!("{text} ({reason})"))
}

impl Judged for LockInfo {
    const KIND: Kind = Kind::Lock;

    fn judge(&self, found: &mut Findings<'_>) {
        if self.paused {
            let holders = counted(self.holders.len() as u64, "holder");
            let waiters = counted(self.waiters.len() as u64, "waiter");
            found.add(Cause::Paused, None, format!("is paused, with {holders} and {waiters}"));
        } else if let Some(holder) = self.holders.first()
            && let Some(waiter) = self.waiters.first()
            && found.has_lasted(waiter.holder.since, LONG_WAIT)
        {
            let message = format!("keeps {} waiting; {} holds it", waiter.holder.node, holder.holder.node);
            found.add(Cause::LongWait, waiter.holder.since, message);
        }
    }
}

impl Judged for GroupInfo {
    const KIND: Kind = Kind::Group;

    fn judge(&self, found: &mut Findings<'_>) {
        let unready =
            || self.members.iter().filter(|member| !member.ready && member.status == Status::Active);
        if let Some(first) = unready().next() {
            let count = unready().count();
            let members = counted(self.members.len() as u64, "member");
            let state = if first.state.is_empty() { String::new() } else { format!(": {}", first.state) };
            let message = format!("has {count} of {members} not ready, such as {}{state}", first.node);
            // A standby is not ready either, so a group is in trouble only if no member serves.
            let is_served = self.members.iter().any(|member| member.is_available());
            found.add(if is_served { Cause::PartlyReady } else { Cause::NotReady }, None, message);
        }
    }
}

impl Judged for (Backlog, Samples) {
    const KIND: Kind = Kind::WorkSet;

    fn judge(&self, found: &mut Findings<'_>) {
        let Backlog { ready, queued, claimed, dead, since, workers, paused, .. } = self.0;
        let samples = &self.1;
        if samples.has_unreadable_settings {
            found.add(Cause::Unreadable, None, "has unreadable settings, so no worker claims".to_owned());
        }
        if paused {
            found.add(Cause::Paused, None, format!("is paused, with {}", counted(ready, "ready item")));
        } else if workers == 0 && ready + claimed > 0 {
            let items = counted(ready + queued + self.0.delayed + self.0.uncounted + claimed, "open item");
            found.add(Cause::NoWorker, since, format!("has {items} and no worker"));
        } else if found.has_lasted(since, LONG_WAIT) {
            let items = counted(ready, "ready item");
            let workers = counted(workers, "worker");
            found.add(
                Cause::Behind,
                since,
                format!("is behind, with {items}, {claimed} running and {workers}"),
            );
        }
        if let Some(node) = samples.idle_workers.first() {
            let items = counted(ready, "ready item");
            let idle = counted(samples.idle_workers.len() as u64, "idle worker");
            found.add(Cause::Unclaimed, since, format!("has {items} and {idle}; see the log of {node}"));
        }
        if let Some((Sample { id, reason }, failures)) = &samples.delayed
            && *failures >= STREAK.into()
        {
            let message = format!("has an item that has failed {failures} times, {}: {reason}", id.as_str());
            found.add(Cause::Retrying, None, message);
        } else if samples.all_workers_fail && ready + claimed + self.0.delayed > 0 {
            found.add(Cause::Retrying, None, "fails on all of its workers; see their logs".to_owned());
        }
        if let Some(BlockedKey { key, id }) = samples.blocked_keys.first() {
            let count = samples.blocked_keys.len();
            let at_least = if count < BLOCKED_KEYS { "" } else { "at least " };
            let keys = counted(count as u64, "blocked key");
            let message =
                format!("has {at_least}{keys}, such as {key}; redrive or remove its dead letter {id}");
            found.add(Cause::BlockedKeys, None, message);
        }
        judge_hindrances(samples, found);
        if dead > 0 {
            let example =
                samples.dead.as_ref().map(|it| format!(", such as {}: {}", it.id.as_str(), it.reason));
            let message = format!("has {}{}", counted(dead, "dead letter"), example.unwrap_or_default());
            found.add(Cause::DeadLetters, None, message);
        }
    }
}

/// Finds what slows a work-set down, apart from its items.
fn judge_hindrances(samples: &Samples, found: &mut Findings<'_>) {
    let hung = samples.interrupted_keys.iter().find(|it| found.has_lasted(it.since, LONG_WAIT));
    if let Some(InterruptedKey { key, id, worker, since }) = hung {
        let node = worker.node.as_ref().unwrap_or(&worker.session);
        let message = format!(
            "keeps the key {key} waiting for the cancelled handler of {id}; \
             restart {node}, and set a deadline"
        );
        found.add(Cause::LongWait, *since, message);
    }
    if let Some(KeyWait { key, since, running, worker }) = &samples.key_wait {
        let node = worker.node.as_ref().unwrap_or(&worker.session);
        let message = format!(
            "keeps items of the key {key} waiting behind {running}, which runs on {node}; \
             set a deadline if it hangs, or raise the limit of the key"
        );
        found.add(Cause::LongWait, Some(*since), message);
    }
    if !samples.paused_keys.is_empty() {
        let keys = counted(samples.paused_keys.len() as u64, "paused key");
        found.add(Cause::Paused, None, format!("has {keys}: {}", first_few(&samples.paused_keys)));
    }
    if let Some(wait) = samples.wait_after_rollback {
        let message = format!(
            "starts no item until a worker has waited for its outage tolerance of {wait:?}, \
             because the store may have lost claims"
        );
        found.add(Cause::Recovering, None, message);
    }
    if let Some((wait, id)) = &samples.wait_for_vanished {
        let message = format!(
            "leaves the items of a vanished worker, such as {id}, alone for its outage tolerance of {wait:?}"
        );
        found.add(Cause::WorkerAway, None, message);
    }
    if !samples.crashing_workers.is_empty() {
        let nodes = first_few(&samples.crashing_workers);
        let message = format!("offers few items to {nodes}, where workers keep crashing; see the log there");
        found.add(Cause::HeldBack, None, message);
    }
    if !samples.failing_workers.is_empty() {
        let nodes = first_few(&samples.failing_workers);
        let message = format!("offers few items to {nodes}, where all attempts fail; see the log there");
        found.add(Cause::HeldBack, None, message);
    }
    for Crowd { state, lists, advice } in &samples.crowds {
        let message = format!(
            "has its {state} items in about {lists} batches, which this store reads slowly; {advice}"
        );
        found.add(Cause::Crowded, None, message);
    }
}

impl Judged for JobInfo {
    const KIND: Kind = Kind::Job;

    fn judge(&self, found: &mut Findings<'_>) {
        if self.paused {
            return found.add(Cause::Paused, self.pause.as_ref().map(|it| it.since), "is paused".to_owned());
        }
        if found.has_lasted(self.begin_by, MINUTE) {
            let (cause, message) = match &self.holder {
                Some(it) if self.running => {
                    (Cause::Overrunning, format!("still runs on {}, past its next time", it.node))
                }
                Some(it) => {
                    (Cause::Overdue, format!("is overdue: {} has the job, and has not begun", it.node))
                }
                None => (Cause::Overdue, "is overdue: no node has the job".to_owned()),
            };
            found.add(cause, self.next_due, message);
        }
        // A job that always fails is a problem also during its next run.
        let Some(run) = self.history.get(usize::from(self.running)) else { return };
        if let Some(reason) = &run.failure {
            found.add(Cause::Failed, run.finished, format!("has failed on {}: {reason}", run.node));
        } else if run.finished.is_none() {
            found.add(Cause::CutShort, None, format!("was cut short on {}", run.node));
        }
    }
}

impl Judged for ProcessInfo {
    const KIND: Kind = Kind::Node;

    fn judge(&self, found: &mut Findings<'_>) {
        if !self.reports {
            let message = "runs a release that is too old to run beside this one; stop it, and upgrade it";
            found.add(Cause::NotReporting, None, message.to_owned());
        }
        for task in &self.tasks {
            let (cause, what) = match task.state {
                TaskState::Standby | TaskState::Starting | TaskState::Running => continue,
                TaskState::Restarted => (Cause::Restarted, "has restarted"),
                TaskState::Unfit => (Cause::Unfit, "is unfit for"),
                TaskState::HeldBack => (Cause::HeldBack, "keeps failing at"),
                TaskState::Stalled => (Cause::Stalled, "is stalled at"),
                TaskState::Failing => (Cause::Failing, "is failing at"),
            };
            let message =
                task.reason.iter().fold(format!("{what} {}", task.name), |it, why| format!("{it}: {why}"));
            found.add(cause, task.since, message);
        }
    }
}

impl Judged for NodeInfo {
    const KIND: Kind = Kind::Node;

    fn judge(&self, found: &mut Findings<'_>) {
        let now = found.now;
        found.problems.extend(self.processes.iter().flat_map(|process| process.problems(&process.node, now)));
    }
}

pub(super) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
