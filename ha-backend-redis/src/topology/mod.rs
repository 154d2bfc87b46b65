//! Finds the primary of a namespace.
//!
//! A URL with one server names it. Otherwise the process asks the sentinels or the nodes of the
//! cluster before each new connection. They learn of a failover one after the other, and each
//! counts failovers by an epoch. So the process asks several at once, believes the latest epoch,
//! and goes back to an earlier one only if all agree.
//!
//! All sessions of a process share this knowledge. Once one of them learns of a new primary, the
//! connections of all to the old one end.

mod asking;
mod census;
pub(crate) mod cluster;
mod primary;
pub(crate) mod sentinel;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::log;
use ha_core::runtime::{Backoff, Instant};

use crate::config::{Acks, Address, RedisConfig, Site};
use crate::connection::Dialer;
use crate::error::{Failure, FailureKind};
use asking::{Question, Reports, Silent, Until, ask};
use primary::Report;

pub(crate) use cluster::slot;
pub(crate) use primary::Primary;

/// For this long an answer also serves other sessions that connect.
const FRESH: Duration = Duration::from_millis(100);
/// How often a sentinel or node is asked for the primary while no request fails.
pub(crate) const CHECK: Duration = Duration::from_secs(3);
/// How many nodes of a cluster are asked at once.
const ASKED_MAX: usize = 5;

/// A cluster needs this many primaries to replace one by itself.
const VOTERS_MIN: usize = 3;

/// What a process knows about the servers of a namespace.
#[derive(Debug)]
pub(crate) struct Topology {
    question: Option<Question>,
    /// The sentinels or nodes in the URL.
    named: Vec<Address>,
    known: Mutex<State>,
    asking: tokio::sync::Mutex<()>,
    silent: Silent,
}

#[derive(Debug)]
struct State {
    primary: Option<Arc<Primary>>,
    /// When the last answer arrived.
    told: Option<Instant>,
    /// When the last question was sent.
    asked: Option<Instant>,
    /// No question is sent before this time.
    not_before: Option<Instant>,
    pauses: Backoff,
    /// The nodes that the cluster has reported.
    nodes: Vec<Address>,
    /// The largest reported number of voters, until a majority of them has reported a smaller one.
    voters: usize,
    /// The sentinels that other sentinels have reported.
    sentinels: Vec<Address>,
    /// Whether those addresses have once led to no majority.
    needs_samples: bool,
}

impl Topology {
    /// The topology that `config` names. `key` is any key of the namespace.
    pub(crate) fn new(config: &RedisConfig, key: &str) -> Self {
        let (question, named, primary) = match &config.site {
            Site::One(address) => (None, Vec::new(), Some(Arc::new(Primary::only(address.clone())))),
            Site::Sentinel { sentinels, master } => {
                (Some(Question::Sentinel(master.clone())), sentinels.clone(), None)
            }
            Site::Cluster(nodes) => (Some(Question::Cluster(slot(key))), nodes.clone(), None),
        };
        let known = State {
            primary,
            told: None,
            asked: None,
            not_before: None,
            pauses: Backoff::urgent(),
            nodes: Vec::new(),
            voters: 0,
            sentinels: Vec::new(),
            needs_samples: false,
        };
        Self {
            question,
            named,
            known: Mutex::new(known),
            asking: tokio::sync::Mutex::default(),
            silent: Silent::default(),
        }
    }

    /// Finds the primary for a new connection. Concurrent callers share one answer.
    pub(crate) async fn find(&self, dialer: &Dialer) -> Result<Arc<Primary>, Failure> {
        let Some(question) = &self.question else {
            return lock(&self.known).primary.clone().ok_or_else(|| unknown_primary("it has no address"));
        };
        let since = dialer.runtime.now();
        let _one_at_a_time = self.asking.lock().await;
        let not_before = {
            let known = lock(&self.known);
            if let Some(primary) = known.fresh(since) {
                return Ok(primary);
            }
            known.not_before
        };
        if let Some(not_before) = not_before {
            dialer.runtime.sleep_until(not_before).await;
        }
        let candidates = self.candidates(dialer);
        let most = candidates.len() / 2 + 1;
        let mut asked = ask(dialer, &self.silent, candidates.clone(), question, Until::Answers(most)).await;
        // An earlier epoch counts only if all agree, as after a new setup. And a name that has led to
        // a silent sentinel may stand for others.
        if self.is_older(&asked) || (asked.reports.is_empty() && self.has_unnamed_sentinels()) {
            asked = self.ask_all(dialer, candidates, question, &|_| false).await;
        }
        let found = self.learn(asked, dialer);
        if found.is_err() {
            self.pause(dialer);
        }
        found
    }

    /// Notes whether a connection to `primary` worked. While none does, the pauses between
    /// questions grow, and differ among processes.
    pub(crate) fn tried(&self, dialer: &Dialer, primary: &Arc<Primary>, has_worked: bool) {
        {
            let mut known = lock(&self.known);
            if self.question.is_none() || known.primary.as_ref().is_none_or(|now| !Arc::ptr_eq(now, primary))
            {
                // The primary is another one by now.
                return;
            }
            if has_worked {
                known.not_before = None;
                known.pauses = Backoff::urgent();
                return;
            }
        }
        self.pause(dialer);
    }

    /// Ends all connections to `primary`, since the URL leads to another server now.
    pub(crate) fn leave(&self, primary: &Primary) {
        let mut known = lock(&self.known);
        // Another session may have noticed it first.
        if let Some(now) = known.primary.as_mut().filter(|now| std::ptr::eq(&***now, primary)) {
            log::info!(url = %primary.address, "the url leads to another server than before");
            *now = Arc::new(Primary::only(primary.address.clone()));
            primary.leave();
        }
    }

    /// Asks a random sentinel or node whether the primary has changed. An old primary may keep
    /// answering.
    pub(crate) async fn check(&self, dialer: &Dialer) {
        let Some(question) = &self.question else { return };
        {
            let mut known = lock(&self.known);
            let now = dialer.runtime.now();
            if known.asked.is_some_and(|asked| now < asked + CHECK / 2) {
                // Another session of this process has just asked.
                return;
            }
            known.asked = Some(now);
        }
        let mut candidates = self.candidates(dialer);
        candidates.truncate(1);
        let asked = ask(dialer, &self.silent, candidates, question, Until::Answers(1)).await;
        let may_be_fewer = self.has_unnamed_sentinels()
            && asked.reports.iter().any(|it| it.voters < lock(&self.known).voters);
        if self.hear(&asked) && !may_be_fewer {
            return;
        }
        // Sentinels that were set up anew name another primary without a later epoch. All of them
        // have to agree then.
        let asked = self.ask_all(dialer, self.candidates(dialer), question, &|_| false).await;
        if let Some(latest) = latest(&asked.reports)
            && asked.is_unanimous()
        {
            lock(&self.known).adopt(latest);
        }
    }

    /// Learns from one answer. Returns `false` if it names another primary without a later epoch.
    fn hear(&self, asked: &Reports) -> bool {
        let mut known = lock(&self.known);
        known.count_voters(asked);
        let Some(latest) = latest(&asked.reports) else { return true };
        let Some(primary) = &known.primary else { return true };
        if latest.epoch > primary.epoch() {
            known.adopt(latest);
        } else if latest.name == primary.name {
            primary.has_also(latest.replicas);
        } else {
            return false;
        }
        true
    }

    /// Whether most voters on a failover say now that `primary` is in office and well, and none
    /// knows a successor.
    pub(crate) async fn vouch(&self, dialer: &Dialer, primary: &Primary) -> bool {
        self.vouch_within(dialer, primary, Duration::MAX).await
    }

    /// Like [`vouch`](Self::vouch), and they have heard of it within `span`.
    pub(crate) async fn vouch_within(&self, dialer: &Dialer, primary: &Primary, span: Duration) -> bool {
        let Some(question) = &self.question else { return false };
        let says_so =
            |one: &&Report| one.is_voter && one.is_well && one.name == primary.name && one.silence <= span;
        // Each renewal would otherwise wait for a voter that is gone.
        let is_decided = |reports: &[Report]| {
            let known = lock(&self.known).voters.max(self.named.len());
            reports.iter().filter(says_so).count()
                > reports.iter().map(|one| one.voters).fold(known, usize::max) / 2
        };
        let asked = self.ask_all(dialer, self.all(), question, &is_decided).await;
        // A sentinel that was reset knows no other one, and would be a majority by itself.
        let named = if matches!(question, Question::Sentinel(_)) { asked.count } else { 0 };
        let voters = asked.reports.iter().map(|one| one.voters).max().unwrap_or(0).max(named);
        // A cluster with fewer than three primaries has no automatic failover. An operator or a
        // managed service replaces a primary without a vote, so no node can rule that out.
        let is_decided_elsewhere = matches!(question, Question::Cluster(_)) && voters < VOTERS_MIN;
        let says_otherwise = |one: &Report| one.epoch > primary.epoch() && one.name != primary.name;
        let is_replaced = asked.reports.iter().any(says_otherwise);
        let vouching: Vec<&Report> = asked.reports.iter().filter(says_so).collect();
        if let Some(replicas) = vouching.iter().map(|one| one.replicas).max()
            && !is_replaced
            && vouching.len() >= voters
        {
            primary.has_only(replicas, dialer.runtime.now());
        }
        !is_replaced && !is_decided_elsewhere && vouching.len() > voters / 2
    }

    fn all(&self) -> Vec<Address> {
        let nodes = lock(&self.known).nodes.clone();
        if nodes.is_empty() { self.named.clone() } else { nodes }
    }

    /// The sentinels or nodes to ask, in random order.
    fn candidates(&self, dialer: &Dialer) -> Vec<Address> {
        let mut candidates = self.all();
        for at in (1..candidates.len()).rev() {
            let random = usize::try_from(dialer.runtime.random() >> 32).unwrap_or(0);
            candidates.swap(at, random % (at + 1));
        }
        if matches!(self.question, Some(Question::Cluster(_))) {
            candidates.truncate(ASKED_MAX);
        }
        candidates
    }

    fn pause(&self, dialer: &Dialer) {
        let now = dialer.runtime.now();
        let mut known = lock(&self.known);
        known.told = None;
        if known.not_before.is_none_or(|not_before| not_before <= now) {
            let pause = known.pauses.pause(dialer.runtime.random());
            known.not_before = Some(now + pause);
        }
    }

    fn is_older(&self, asked: &Reports) -> bool {
        latest(&asked.reports).is_some_and(|latest| lock(&self.known).is_older(latest))
    }

    /// Whether the answers come only from sentinels that may have been reset or restarted behind a
    /// partition. They know only the servers on their side, so a renewal would not wait for the
    /// replica that the majority has promoted.
    fn may_miss_replicas(&self, asked: &Reports) -> bool {
        let knows_little = |report: &Report| report.replicas == 0 || report.voters <= asked.count / 2;
        matches!(self.question, Some(Question::Sentinel(_)))
            && asked.reports.len() <= asked.count / 2
            && asked.reports.iter().all(knows_little)
    }

    fn learn(&self, asked: Reports, dialer: &Dialer) -> Result<Arc<Primary>, Failure> {
        let mut known = lock(&self.known);
        known.count_voters(&asked);
        let Some(latest) = latest(&asked.reports) else {
            // The nodes that the cluster reported may all be gone.
            known.nodes.clear();
            return Err(asked.failure.unwrap_or_else(|| unknown_primary("no sentinel or node answers")));
        };
        if known.is_older(latest) && !asked.is_unanimous() {
            return Err(unknown_primary("the sentinels or nodes that answer know only an earlier one"));
        }
        if known.primary.is_none() && dialer.config.acks == Acks::All && self.may_miss_replicas(&asked) {
            return Err(unknown_primary(
                "only a minority of the sentinels answers, and they may not know all replicas",
            ));
        }
        let now = dialer.runtime.now();
        known.told = Some(now);
        known.asked = Some(now);
        Ok(known.adopt(latest))
    }
}

impl State {
    /// The primary, if an answer named it after `since` or just before.
    fn fresh(&self, since: Instant) -> Option<Arc<Primary>> {
        let told = self.told.filter(|told| *told + FRESH >= since);
        told.and(self.primary.clone())
    }

    fn count_voters(&mut self, asked: &Reports) {
        self.voters = asked.reports.iter().map(|report| report.voters).fold(self.voters, usize::max);
    }

    fn is_older(&self, report: &Report) -> bool {
        self.primary.as_ref().is_some_and(|primary| report.epoch < primary.epoch())
    }

    fn adopt(&mut self, latest: &Report) -> Arc<Primary> {
        self.nodes.clone_from(&latest.nodes);
        if let Some(primary) = self.primary.as_ref().filter(|primary| primary.name == latest.name) {
            primary.confirm(latest);
            return Arc::clone(primary);
        }
        if let Some(before) = &self.primary {
            log::info!(before = %before.address, now = %latest.address, "the primary has changed");
            before.leave();
        }
        let primary = Arc::new(Primary::new(latest));
        self.primary = Some(Arc::clone(&primary));
        primary
    }
}

/// The report with the latest epoch, and among those with the most replicas: a sentinel that has
/// just started knows none.
fn latest(reports: &[Report]) -> Option<&Report> {
    reports.iter().max_by_key(|one| (one.epoch, one.replicas))
}

fn unknown_primary(reason: &str) -> Failure {
    Failure::new(FailureKind::NotSent, format_args!("the primary is not known: {reason}"))
}

#[cfg(test)]
mod tests;
