//! Judges every grant of a run: one holder, growing tokens, and lost stays lost.
//!
//! The core shows each grant to the judge before any caller has it, so a workload cannot leave one
//! out. [`exceptions`](super::exceptions) lists the cases that the toolkit does not promise.

use super::counters::Counter;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Mutex;

use ha_core::backend::lock;
use ha_core::defects::Part;
use ha_core::{Grant, Token};

use super::rules::rules;
use super::world::cluster::{Cluster, Process, nanos};
use crate::history::{Event, Tenure};

rules! {
    /// The valid grants of a lock, a term, a slot, a partition or an item fit together (R1, R2).
    A2 ONE_HOLDER: Always,
    /// A grant has a larger token than each earlier one that excludes it (R3).
    A3 TOKENS_GROW: Always,
    /// A grant that was seen to be lost never becomes valid again (R2).
    A4 LOST_STAYS_LOST: Always,
}

/// The judge follows a lost grant for this many ttls. No answer that could revive it takes longer.
const FOLLOWED_TTLS: u32 = 8;

/// What a grant is for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Object {
    /// `lock`, `election`, `job`, `slot`, `partition`, `claim`, or the assignor's office.
    pub(crate) recipe: &'static str,
    pub(crate) name: String,
    /// The slot, the partition or the item. Other recipes leave it empty.
    pub(crate) part: String,
}

/// A grant with its holder.
#[derive(Clone, Debug)]
pub(crate) struct Held {
    pub(crate) object: Object,
    pub(crate) grant: Grant,
    pub(crate) process: Process,
    pub(crate) share: Part,
    /// When it was first seen to be lost.
    lost_at: Option<u64>,
}

#[derive(Debug, Default)]
pub(crate) struct Grants(Mutex<BTreeMap<Object, Ledger>>);

/// The grants of one object.
#[derive(Debug, Default)]
struct Ledger {
    /// Those that are valid, or were until recently.
    held: Vec<Held>,
    /// The largest token of each process, and that among its exclusive grants.
    tokens: BTreeMap<usize, Newest>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Newest {
    of_all: Option<Token>,
    of_exclusive: Option<Token>,
}

impl Grants {
    /// Judges a grant of the `kind` that the core is about to hand out in `process`.
    pub(crate) fn judge(&self, cluster: &Cluster, process: Process, kind: &'static str, grant: &Grant) {
        let new = Held::new(process, kind, grant);
        new.record(cluster, Tenure::Granted);
        cluster.counters.add(Counter::Granted);
        cluster.world.note(grant.token().as_u64());
        let mut ledgers = lock(&self.0);
        let ledger = ledgers.entry(new.object.clone()).or_default();
        if new.counts(cluster) {
            ledger.check_room(cluster, &new);
            ledger.check_token(cluster, &new);
        }
        ledger.held.push(new);
    }

    /// Notes the grants that were lost since the last look, and checks those lost before.
    pub(crate) fn look(&self, cluster: &Cluster) {
        let now = cluster.world.now();
        let followed = nanos(cluster.plan.ttl * FOLLOWED_TTLS);
        for ledger in lock(&self.0).values_mut() {
            ledger.held.retain(|held| held.lost_at.is_none_or(|lost| now < lost + followed));
            for held in &mut ledger.held {
                match (held.lost_at, held.grant.is_valid()) {
                    (None, false) => {
                        held.lost_at = Some(now);
                        held.record(cluster, Tenure::Lost);
                    }
                    (Some(lost), true) => {
                        held.lost_at = None;
                        cluster.violation(format_args!("{LOST_STAYS_LOST}: {held} was lost at {lost}"));
                    }
                    _ => {}
                }
            }
        }
    }

    /// The grants that keep others from the objects that are `meant`.
    pub(crate) fn valid(&self, cluster: &Cluster, meant: impl Fn(&Object) -> bool) -> Vec<Held> {
        let ledgers = lock(&self.0);
        let all = ledgers.iter().filter(|(object, _)| meant(object)).flat_map(|(_, ledger)| &ledger.held);
        all.filter(|held| held.counts(cluster)).cloned().collect()
    }

    pub(crate) fn largest_token(&self) -> u64 {
        let ledgers = lock(&self.0);
        let newest = ledgers.values().flat_map(|ledger| ledger.tokens.values());
        newest.filter_map(|newest| newest.of_all).max().map_or(0, Token::as_u64)
    }

    /// The recipes that have granted anything.
    pub(crate) fn recipes(&self) -> BTreeSet<&'static str> {
        lock(&self.0).keys().map(|object| object.recipe).collect()
    }

    /// Forgets all grants, because they keep their coordinators alive.
    pub(crate) fn clear(&self) {
        let _ledgers = std::mem::take(&mut *lock(&self.0));
    }
}

impl Ledger {
    fn check_room(&self, cluster: &Cluster, new: &Held) {
        let others = Vec::from_iter(self.held.iter().filter(|held| held.counts(cluster)));
        let shares = || others.iter().map(|held| &held.share).chain([&new.share]);
        let fits = match new.share {
            Part::Read => shares().all(|share| *share == Part::Read),
            Part::Permits { .. } => permits_fit(shares(), cluster.exceptions.permits_set()),
            _ => others.is_empty(),
        };
        if !fits && !cluster.exceptions.lets_overlap(&new.object) {
            let others = Vec::from_iter(others.iter().map(ToString::to_string)).join(", and ");
            cluster.violation(format_args!("{ONE_HOLDER}: {new} begins beside {others}"));
        }
    }

    fn check_token(&mut self, cluster: &Cluster, new: &Held) {
        let token = Some(new.grant.token());
        for (process, newest) in &self.tokens {
            let is_own = *process == new.process.node;
            let earlier = if new.is_exclusive() { newest.of_all } else { newest.of_exclusive };
            // A writer that downgrades keeps its token, and so does an item that its worker keeps.
            let is_kept =
                is_own && earlier == token && (new.share == Part::Read || new.object.recipe == "claim");
            if earlier >= token && !is_kept && !cluster.exceptions.lets_tokens_fall(&new.object, is_own) {
                cluster.violation(format_args!("{TOKENS_GROW}: {new} follows {earlier:?}"));
            }
        }
        let own = self.tokens.entry(new.process.node).or_default();
        own.of_all = own.of_all.max(token);
        if new.is_exclusive() {
            own.of_exclusive = token;
        }
    }
}

/// Whether `shares` are permits, and fit into the largest number that a caller or an operator gave.
fn permits_fit<'a>(shares: impl Iterator<Item = &'a Part>, mut room: u32) -> bool {
    let mut used = 0;
    for share in shares {
        let Part::Permits { weight, of } = *share else { return false };
        used += weight;
        room = room.max(of);
    }
    used <= room
}

impl Held {
    fn new(process: Process, kind: &'static str, grant: &Grant) -> Self {
        let is_lock = ["mutex", "read lock", "write lock", "semaphore"].contains(&kind);
        let share = grant.part_for_test();
        let object = Object {
            recipe: if is_lock { "lock" } else { kind },
            name: grant.name().to_owned(),
            part: if let Part::Named(part) = &share { part.clone() } else { String::new() },
        };
        Self { object, grant: grant.clone(), process, share, lost_at: None }
    }

    fn is_exclusive(&self) -> bool {
        !matches!(self.share, Part::Read | Part::Permits { .. })
    }

    /// Whether it keeps others out.
    fn counts(&self, cluster: &Cluster) -> bool {
        self.grant.is_valid() && !cluster.has_crashed(&self.process) && !cluster.is_taken_away(self)
    }

    fn record(&self, cluster: &Cluster, tenure: Tenure) {
        let event =
            Event::Judged { object: self.object.to_string(), token: self.grant.token().as_u64(), tenure };
        cluster.recorder.event(&self.process, event);
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let slash = if self.part.is_empty() { "" } else { "/" };
        write!(f, "{} {}{slash}{}", self.recipe, self.name, self.part)
    }
}

impl fmt::Display for Held {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Process { name, incarnation, .. } = &self.process;
        write!(f, "the {} of {name}/{incarnation} with the token {}", self.object, self.grant.token())
    }
}
