//! Judges from the failures of its work whether a member is [fit](Fitness) for its share.
//!
//! A member on which all work keeps failing is held back for a while, and then tries one partition.
//! If that fails too, the next pause is twice as long. Work that runs well makes it fit at once.

use std::collections::BTreeMap;
use std::time::Duration;

use super::own_record::OwnRecord;
use super::runs::Identity;
use crate::defects::{Bug, planted};
use crate::log;
use crate::partition::health::{Fitness, Health};
use crate::time::Instant;

/// Work keeps failing from this many failures in a row.
const STREAK: u32 = 3;
/// Work runs well once it has lasted this much longer than twice its last failed run.
const MARGIN: Duration = Duration::from_secs(5);
/// In any case it does after this time.
const PROOF_MAX: Duration = Duration::from_secs(60);
const FIRST_PAUSE: Duration = Duration::from_secs(30);
const LONGEST_PAUSE: Duration = Duration::from_secs(5 * 60);
/// After a fault that all members had, the work of the others may need this long to restart and to prove
/// itself. Until then, the first member that has recovered must not get all of it.
const OTHERS_RECOVER_IN: Duration = Duration::from_secs(85);
/// The time between two judgements. So thousands of failures cause one write.
const REVIEW: Duration = Duration::from_millis(500);
const REASON_CHARS: usize = 200;

#[derive(Clone, Debug, Default)]
pub(super) struct Failures {
    /// The partitions whose work has yet to prove itself.
    streaks: BTreeMap<u32, Streak>,
    /// How long the latest work that has failed had run, and its reason.
    latest: (Duration, String),
    fitness: Fitness,
    probe: u32,
    /// When the member stops being held back.
    trial_at: Option<Instant>,
    /// The last pause since the member was fit.
    pause: Duration,
    /// It stays doubtful until then, although its work runs.
    waits_for_others_until: Option<Instant>,
    review_at: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Streak {
    identity: Identity,
    failures: u32,
    /// How long the work has to run.
    proof: Duration,
    /// `None` between a failure and the restart.
    started_at: Option<Instant>,
}

impl Failures {
    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.review_at
    }

    pub(super) fn on_started(&mut self, partition: u32, identity: &Identity, now: Instant) {
        if let Some(streak) = self.streaks.get_mut(&partition).filter(|it| it.identity == *identity) {
            streak.started_at = Some(now);
        } else if self.fitness == Fitness::Fit {
            self.streaks.remove(&partition);
        } else {
            let proof = proof_after(self.latest.0);
            let streak = Streak { identity: identity.clone(), failures: 0, proof, started_at: Some(now) };
            self.streaks.insert(partition, streak);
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
        let failures = self.streaks.get(&partition).map_or(0, |streak| streak.failures).saturating_add(1);
        self.streaks
            .insert(partition, Streak { identity, failures, proof: proof_after(ran), started_at: None });
        self.latest = (ran, reason.chars().take(REASON_CHARS).collect());
        self.review_at.get_or_insert(now + REVIEW);
    }

    /// Updates `health` if a judgement is due.
    pub(super) fn review(&mut self, record: &OwnRecord, health: &mut Health, now: Instant) {
        if self.review_at.take_if(|at| *at <= now).is_none() {
            return;
        }
        self.streaks.retain(|partition, _| record.token_of(*partition).is_some());
        let unproven = self.streaks.len();
        self.streaks.retain(|_, it| it.started_at.is_none_or(|at| now < at + it.proof));
        let keeps_failing = self.streaks.iter().filter(|(_, streak)| streak.failures >= STREAK);
        let failing = Vec::from_iter(keeps_failing.map(|(partition, _)| *partition));
        self.waits_for_others_until.take_if(|until| *until <= now);
        if self.streaks.len() < unproven {
            self.recover(record.grants().len(), now);
        } else {
            self.judge(&failing, record.grants().len(), now);
        }
        if self.fitness == Fitness::Fit && self.waits_for_others_until.is_some() {
            self.fitness = Fitness::Doubtful;
        }

        if failing.is_empty() && matches!(self.fitness, Fitness::Fit | Fitness::Doubtful) {
            health.reason.clear();
        } else if health.reason.is_empty()
            || !failing.iter().all(|it| health.failing.binary_search(it).is_ok())
        {
            health.reason.clone_from(&self.latest.1);
        }
        health.failing = failing;
        health.fitness = self.fitness;
        health.probe = self.probe;
        let is_open = !self.streaks.is_empty() || self.fitness != Fitness::Fit;
        self.review_at = is_open.then_some(now + REVIEW);
    }

    fn judge(&mut self, failing: &[u32], granted: usize, now: Instant) {
        // New partitions have had no time to fail, and must not hide that the others do.
        let is_nearly_all = |count: usize| count > 0 && count * 10 >= granted * 9;
        if self.fitness == Fitness::HeldBack {
            if self.trial_at.take_if(|at| *at <= now).is_some() && !planted(Bug::MemberNeverTried) {
                self.fitness = Fitness::OnTrial;
            }
        } else if is_nearly_all(failing.len()) {
            self.fitness = Fitness::HeldBack;
            self.probe = failing[0];
            self.pause = (self.pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
            self.trial_at = Some(now + self.pause);
            log::warn!(pause = ?self.pause, "all partitions of this member keep failing, so others go first");
        } else if self.fitness != Fitness::OnTrial {
            let failed = self.streaks.values().filter(|streak| streak.failures > 0).count();
            self.fitness = if is_nearly_all(failed) { Fitness::Doubtful } else { Fitness::Fit };
        }
    }

    fn recover(&mut self, granted: usize, now: Instant) {
        // It has kept its partitions, so no other member was fit for them.
        if self.fitness == Fitness::HeldBack || (self.fitness == Fitness::OnTrial && granted > 1) {
            self.waits_for_others_until = Some(now + OTHERS_RECOVER_IN);
        }
        if !self.pause.is_zero() {
            log::warn!("partitions run on this member again, so it takes its share");
        }
        self.fitness = Fitness::Fit;
        self.probe = 0;
        self.trial_at = None;
        self.pause = Duration::ZERO;
    }
}

fn proof_after(ran: Duration) -> Duration {
    (ran.min(PROOF_MAX) * 2 + MARGIN).min(PROOF_MAX)
}
