//! The faults and options of one run, drawn from its seed.
//!
//! Each kind of fault is either on or off for the whole run, which is called swarm testing.

use std::time::Duration;

use super::focus::Focus;
use super::options::Options;
use super::recorder::steps::AssignorCrash;
use super::world::network::Conditions;
use crate::random::Random;

/// The options of one run.
#[derive(Debug)]
pub(super) struct Plan {
    /// The options that have a name.
    pub(super) options: Options,
    /// How many nodes take part.
    pub(super) nodes: usize,
    /// Whether the run has several workloads.
    pub(super) has_guests: bool,
    /// How many tasks of each node contend for the same object.
    pub(super) callers: usize,
    /// The ttl of every node.
    pub(super) ttl: Duration,
    /// How long faults happen.
    pub(super) safety: Duration,
    /// How long everything then has to work without new faults.
    pub(super) liveness: Duration,
    /// The behaviour of the network while faults happen.
    pub(super) conditions: Conditions,
    /// The kinds of faults that happen, each with its weight.
    pub(super) faults: Vec<(FaultKind, u64)>,
    /// The mean pause between faults.
    pub(super) pause: Duration,
    /// The longest pause between two actions of a holder, while faults happen.
    pub(super) hold: Duration,
    /// Per mille of calls whose future is dropped at some point.
    pub(super) drop_calls: u64,
    /// The longest offset between the clocks of two nodes.
    pub(super) clock_offset: Duration,
    /// The largest drift of a clock, in millionths.
    pub(super) clock_rate: i64,
    /// Whether a node stays broken for ever in the second phase.
    pub(super) leave_one_broken: bool,
    /// When assignors of partitions crash. This is set in half of the runs.
    pub(super) assignor_crash: Option<AssignorCrash>,
    /// Whether a node keeps talking to the old primary after a failover.
    pub(super) uses_old_primary: bool,
    /// Whether, after a failover, only the renewals of the leader reach the store.
    pub(super) cuts_leader_data: bool,
    /// Whether the nodes have crash detection.
    pub(super) detects_crashes: bool,
    /// Whether the run has no faults at all.
    pub(super) fault_free: bool,
    /// Whether all entries are those of recipes.
    pub(super) uses_recipes: bool,
    /// The shortest time for which a completed item is retained.
    pub(super) retention: Duration,
    /// Whether a transaction may name only a dozen entries.
    pub(super) has_tiny_transactions: bool,
    /// Whether values and pages are tiny too.
    pub(super) has_tiny_entries: bool,
    /// Whether the capabilities say so, which the contract forbids. Partitions then adapt their records.
    pub(super) declares_tiny_values: bool,
    /// The race that the run aims at.
    pub(super) focus: Option<Focus>,
}

/// A kind of fault that the nemesis injects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FaultKind {
    /// Cuts a node off, in one direction or both, for a while.
    Cut,
    /// Stops all tasks of a node for a while.
    Freeze,
    /// Suspends the machine of a node for a while. Its tasks and connections stop, and its clock
    /// keeps running.
    Suspend,
    /// Kills a node. It may come back under its name.
    Crash,
    /// Shuts a node down cleanly and starts it again.
    Restart,
    /// Starts a second process of a node. The first one keeps running or is frozen for a while, and
    /// is then killed.
    Replace,
    /// An administrator ends a node's session.
    Expire,
    /// An administrator deletes an entry.
    Delete,
    /// The store rolls back its latest commits.
    Forget,
    /// The store loses an entry, or a whole collection, of any age.
    Lose,
    /// The servers shorten the ttl of a node's session.
    Shorten,
    /// No node reaches the store for a while.
    Outage,
}

impl FaultKind {
    const ALL: &'static [Self] = &[
        Self::Cut,
        Self::Freeze,
        Self::Suspend,
        Self::Crash,
        Self::Restart,
        Self::Replace,
        Self::Expire,
        Self::Delete,
        Self::Forget,
        Self::Lose,
        Self::Shorten,
    ];

    /// The kinds after which a process finds entries that it has not written, or misses its own.
    pub(super) const BY_OTHERS: &'static [Self] =
        &[Self::Forget, Self::Delete, Self::Restart, Self::Replace, Self::Lose, Self::Shorten];
}

impl Plan {
    /// Draws the plan of a run with this many nodes, whose two phases take `total` together.
    #[must_use]
    pub(super) fn draw(options: Options, nodes: usize, total: Duration) -> Self {
        let random = &mut Random::new(options.seed());
        let ttl = Duration::from_millis(random.between(1_500, 5_000));
        // Each kind is on in half of the runs, so that some runs show one kind alone.
        let weighted = |kind: &FaultKind| random.chance(500).then(|| (*kind, random.between(1, 4)));
        let mut faults = Vec::from_iter(FaultKind::ALL.iter().filter_map(weighted));
        if options.one_in(4, "outages") {
            faults.push((FaultKind::Outage, 1));
        }
        let bad = random.chance(700);
        let slow_max = Duration::from_millis(random.between(100, 10_000));
        let conditions = if bad {
            Conditions {
                lose_request: random.below(80),
                lose_reply: random.below(80),
                duplicate: random.below(800),
                slow: random.below(60),
                slow_max,
                fast_max: Duration::from_millis(random.between(1, 20)),
            }
        } else {
            Conditions::ideal()
        };
        Self {
            nodes,
            callers: usize::try_from(random.between(1, 3)).unwrap_or(1),
            ttl,
            safety: total * 2 / 3,
            liveness: total / 3,
            conditions,
            faults,
            pause: Duration::from_millis(random.between(500, 4_000)),
            // In some runs grants are held for longer than a session lives without a renewal.
            hold: ttl.mul_f64([0.05, 0.2, 1.5][usize::try_from(random.below(3)).unwrap_or(0)]),
            drop_calls: random.below(300),
            clock_offset: Duration::from_secs(random.below(3_600)),
            // Two clocks drift apart by at most 2 x 0.5 %, which is within the margin of 2 %.
            clock_rate: i64::try_from(random.below(5_000)).unwrap_or(0),
            leave_one_broken: random.chance(400),
            assignor_crash: random
                .chance(500)
                .then(|| AssignorCrash { step: random.between(1, 16), times: random.between(1, 6) }),
            uses_old_primary: random.chance(500),
            cuts_leader_data: false,
            detects_crashes: false,
            fault_free: false,
            uses_recipes: true,
            retention: Duration::ZERO,
            has_tiny_transactions: options.one_in(8, "tiny transactions"),
            has_guests: false,
            has_tiny_entries: false,
            declares_tiny_values: false,
            focus: None,
            options,
        }
    }

    /// Whether the store chooses the items of a claim.
    pub(super) fn takes(&self) -> bool {
        self.options.one_in(2, "takes")
    }

    /// Whether watches deliver values at once.
    pub(super) fn watches_tell_values(&self) -> bool {
        self.options.one_in(2, "watches tell values")
    }

    /// Whether watches report a write before they deliver its value.
    pub(super) fn watches_tell_touches(&self) -> bool {
        !self.watches_tell_values() && self.options.one_in(2, "watches tell touches")
    }

    /// Whether semaphores may mirror their queues.
    pub(super) fn watches_keep_order(&self) -> bool {
        !self.options.one_in(4, "watches lose order")
    }

    pub(super) fn has(&self, kind: FaultKind) -> bool {
        self.faults.iter().any(|(other, _)| *other == kind)
    }

    /// Removes the kinds of faults under which a workload cannot be judged.
    pub(super) fn without(&mut self, kinds: &[FaultKind]) {
        self.faults.retain(|(kind, _)| !kinds.contains(kind));
    }

    /// Removes all other kinds of faults.
    pub(super) fn only(&mut self, kinds: &[FaultKind]) {
        self.faults.retain(|(kind, _)| kinds.contains(kind));
    }

    /// Removes all faults. Messages still take their time.
    pub(super) fn without_faults(&mut self) {
        self.fault_free = true;
        self.faults.clear();
        self.conditions = Conditions { fast_max: self.conditions.fast_max, ..Conditions::ideal() };
        self.assignor_crash = None;
        self.leave_one_broken = false;
    }

    /// Removes all faults in some runs, for the rules that hold only then.
    pub(super) fn maybe_without_faults(&mut self) {
        if self.options.one_in(10, "no faults") {
            self.without_faults();
            self.conditions = Conditions::ideal();
        }
    }
}
