//! Judges from the failures of its work whether a member is [fit](Fitness) for its share.
//!
//! A member on which all work keeps failing is held back for a while, and then tries one partition.
//! If that fails too, the next pause is twice as long. Work that runs well makes it fit at once.
//! A failure after which the process leaves counts against the member too, across its restarts.

use std::collections::BTreeMap;
use std::time::Duration;

use super::own_record::OwnRecord;
use super::runs::Identity;
use super::{Delivery, Outputs};
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::log;
use crate::partition::health::{Fitness, Health};
use crate::partition::record::MAX_PARTITIONS;
use crate::streak::{Memo, Rule, Streak};
use crate::time::Instant;

const MEMBER: Rule = Rule {
    first_pause: Duration::from_secs(30),
    longest_pause: Duration::from_secs(5 * 60),
    ..Rule::LASTING
};
/// Work runs well once it has lasted this much longer than twice its last failed run.
const MARGIN: Duration = Duration::from_secs(5);
/// After a fault that all members had, the work of the others may need this long to restart and to prove
/// itself. Until then, the first member that has recovered must not get all of it.
const OTHERS_RECOVER_IN: Duration = Duration::from_secs(85);
/// A fit member names a partition that has kept failing on it for this long. Another member may then try it.
const NAMED_FOR: Duration = Duration::from_secs(10 * 60);
/// It names at most this many that have moved.
const NAMED_MAX: usize = 64;
/// The time between two judgements. So thousands of failures cause one write.
const REVIEW: Duration = Duration::from_millis(500);
const REASON_CHARS: usize = 200;

#[derive(Clone, Debug)]
pub(super) struct Failures {
    /// The partitions whose work has yet to prove itself.
    unproven: BTreeMap<u32, Unproven>,
    /// When each partition was last seen to keep failing here.
    failed: BTreeMap<u32, Instant>,
    /// How long the latest work that has failed had run, and its reason.
    latest: (Duration, String),
    /// The member is held back during its pauses.
    member: Streak,
    fitness: Fitness,
    probe: u32,
    /// Whether a failure has made this process leave. All of its work may fail at once, which counts once.
    has_given_up: bool,
    /// It stays doubtful until then, although its work runs.
    waits_for_others_until: Option<Instant>,
    review_at: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Unproven {
    identity: Identity,
    streak: Streak,
    /// How long the work has to run.
    proof: Duration,
    /// `None` between a failure and the restart.
    started_at: Option<Instant>,
}

impl Default for Failures {
    fn default() -> Self {
        Self {
            unproven: BTreeMap::new(),
            failed: BTreeMap::new(),
            latest: Default::default(),
            member: Streak::new(MEMBER),
            fitness: Fitness::Fit,
            probe: 0,
            has_given_up: false,
            waits_for_others_until: None,
            review_at: None,
        }
    }
}

impl Failures {
    /// Continues where an earlier process of this node has stopped.
    pub(super) fn resumed(memo: &Memo, now: Instant) -> Self {
        let mut resumed = Self { member: Streak::resumed(MEMBER, memo, now), ..Self::default() };
        if resumed.member.is_complete() && !planted(Bug::RestartClearsMember) {
            log::warn!(
                "the partitions of this node have kept failing before its restart, so others go first"
            );
            resumed.fitness = Fitness::HeldBack;
            resumed.probe = memo.subject.parse().ok().filter(|it| *it < MAX_PARTITIONS).unwrap_or(0);
            resumed.failed.insert(resumed.probe, now);
            resumed.latest.1.clone_from(&memo.reason);
            resumed.review_at = Some(now);
        }
        resumed
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.review_at
    }

    pub(super) fn on_started(&mut self, partition: u32, identity: &Identity, now: Instant) {
        if let Some(work) = self.unproven.get_mut(&partition).filter(|it| it.identity == *identity) {
            work.started_at = Some(now);
        } else if self.fitness == Fitness::Fit
            && !self.member.has_failures()
            && !self.failed.contains_key(&partition)
        {
            self.unproven.remove(&partition);
        } else {
            let streak = Streak::new(Rule::LASTING);
            let proof = proof_after(self.latest.0);
            let work = Unproven { identity: identity.clone(), streak, proof, started_at: Some(now) };
            self.unproven.insert(partition, work);
            self.review_at.get_or_insert(now + REVIEW);
        }
    }

    /// The work of `partition` has failed after it `ran` for so long.
    pub(super) fn on_failed(
        &mut self,
        partition: u32,
        identity: Identity,
        ran: Duration,
        reason: &str,
        now: Instant,
    ) {
        let mut streak = self.unproven.remove(&partition).map_or(Streak::new(Rule::LASTING), |it| it.streak);
        streak.on_failure(&(), now);
        self.unproven
            .insert(partition, Unproven { identity, streak, proof: proof_after(ran), started_at: None });
        self.latest = (ran, reason.chars().take(REASON_CHARS).collect());
        self.review_at.get_or_insert(now + REVIEW);
    }

    /// The process leaves because of the work of `partition`.
    pub(super) fn on_fatal_failure(&mut self, partition: u32, reason: &str, now: Instant, out: &mut Outputs) {
        if self.has_given_up {
            return;
        }
        self.has_given_up = true;
        self.member.on_failure(&(), now);
        if self.member.is_complete() {
            self.member.pause(now);
        }
        out.push(Output::Deliver(Delivery::Remember(Some(self.member.memo(partition, reason)))));
    }

    /// Updates `health` if a judgement is due.
    pub(super) fn review(
        &mut self,
        record: &OwnRecord,
        health: &mut Health,
        now: Instant,
        out: &mut Outputs,
    ) {
        if self.review_at.take_if(|at| *at <= now).is_none() || self.has_given_up {
            return;
        }
        self.unproven.retain(|partition, _| record.token_of(*partition).is_some());
        let unproven = self.unproven.len();
        self.unproven.retain(|partition, work| {
            let is_proven = work.started_at.is_some_and(|at| at + work.proof <= now);
            if is_proven {
                self.failed.remove(partition);
            }
            !is_proven
        });
        let keeps_failing = self.unproven.iter().filter(|(_, work)| work.streak.is_complete());
        let failing = Vec::from_iter(keeps_failing.map(|(partition, _)| *partition));
        self.waits_for_others_until.take_if(|until| *until <= now);
        if self.unproven.len() < unproven {
            self.recover(record.grants().len(), now, out);
        } else {
            self.judge(&failing, record.grants().len(), now, out);
        }
        if self.fitness == Fitness::Fit && self.waits_for_others_until.is_some() {
            self.fitness = Fitness::Doubtful;
        }
        self.note_failed(&failing, now);
        self.describe(failing, health);
        let is_open = !self.unproven.is_empty() || !self.failed.is_empty() || self.fitness != Fitness::Fit;
        self.review_at = is_open.then_some(now + REVIEW);
    }

    fn judge(&mut self, failing: &[u32], granted: usize, now: Instant, out: &mut Outputs) {
        // New partitions have had no time to fail, and must not hide that the others do.
        let is_nearly_all = |count: usize| count > 0 && count * 10 >= granted * 9;
        if self.fitness == Fitness::HeldBack {
            self.member.tick(now);
            if self.member.paused_until().is_none() && !planted(Bug::MemberNeverTried) {
                self.fitness = Fitness::OnTrial;
            }
        } else if is_nearly_all(failing.len()) {
            self.fitness = Fitness::HeldBack;
            self.probe = failing[0];
            self.member.round_up();
            let pause = self.member.pause(now);
            out.push(Output::Deliver(Delivery::Remember(Some(self.member.memo(self.probe, &self.latest.1)))));
            log::warn!(?pause, "all partitions of this member keep failing, so others go first");
        } else if self.fitness != Fitness::OnTrial {
            let failed = self.unproven.values().filter(|work| work.streak.has_failures()).count();
            self.fitness = if is_nearly_all(failed) { Fitness::Doubtful } else { Fitness::Fit };
        }
    }

    fn recover(&mut self, granted: usize, now: Instant, out: &mut Outputs) {
        // It has kept its partitions, so no other member was fit for them.
        if self.fitness == Fitness::HeldBack || (self.fitness == Fitness::OnTrial && granted > 1) {
            self.waits_for_others_until = Some(now + OTHERS_RECOVER_IN);
        }
        if self.member.has_failures() {
            out.push(Output::Deliver(Delivery::Remember(None)));
        }
        if self.member.on_success() {
            log::warn!("partitions run on this member again, so it takes its share");
            // Those failures say nothing about their partitions.
            self.failed.clear();
        }
        self.fitness = Fitness::Fit;
        self.probe = 0;
    }

    fn note_failed(&mut self, failing: &[u32], now: Instant) {
        for partition in failing {
            if self.failed.len() < NAMED_MAX || self.failed.contains_key(partition) {
                self.failed.insert(*partition, now);
            }
        }
        if !self.fitness.is_blamed() {
            self.failed.retain(|_, at| now < *at + NAMED_FOR);
        }
    }

    fn describe(&self, failing: Vec<u32>, health: &mut Health) {
        if failing.is_empty() && !self.fitness.is_blamed() {
            health.reason.clear();
        } else if health.reason.is_empty()
            || !failing.iter().all(|it| health.failing.binary_search(it).is_ok())
        {
            health.reason.clone_from(&self.latest.1);
        }
        health.failing = failing;
        health.failed = self.failed.keys().copied().collect();
        health.fitness = self.fitness;
        health.probe = self.probe;
    }
}

fn proof_after(ran: Duration) -> Duration {
    let longest = Rule::LASTING.longest_pause;
    (ran.min(longest) * 2 + MARGIN).min(longest)
}
