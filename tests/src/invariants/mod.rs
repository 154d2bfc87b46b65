//! The properties that must hold in every run, judged from its [`History`] alone.
//!
//! [`check_all`] judges a history by all invariants, and [`ALL`] lists them. Each recipe has one
//! file with its checkers. They read the history through a shared `index`, and the recipes with
//! grants share most of their checks in `rules`.
//!
//! # Terms
//!
//! * A process *holds* a grant while it considers the grant valid, by its own clock.
//! * A *disturbance* is a fault, a crash, a freeze or a start, or the end of a fault or a freeze.
//! * A run is *calm* in [`Phase::Liveness`], after its last disturbance.
//! * A process is *healthy* if no fault is left on its node once the run is calm.
//! * *The bound* is [`Bounds::loss_notice`] for noticing a loss, and otherwise
//!   [`Bounds::recovery`].
//!
//! Liveness (such as L5, E6, E8, PT2, PT4, PT6, W6, S2, and the last part of E4 and V1) is judged only
//! once the run is calm, and only for healthy processes. A run without a liveness phase is judged
//! by its safety alone.
//!
//! # The invariants
//!
//! G numbers are guarantees in the guide of `ha-core`. R numbers are the safety rules of its
//! architecture.
//!
//! | id | what must hold | from |
//! |---|---|---|
//! | H1 | every record names calls, grants, watches, requests and faults that the history knows, and no number is used twice | the recorder's |
//! | L1 | each grant of a lock carries a larger token than every earlier one | R3, G6 |
//! | L2 | a fenced resource accepts no write with a smaller token than one that it has accepted, and a counter under the lock loses no increment | R3 |
//! | L3 | two grants of a mutex are never held at the same time | R1, R2, G22, G25 |
//! | L4 | a holder notices the loss of its lock within the bound after the grant stops being valid, or after its process thaws | R1, R2 |
//! | L5 | after the last disturbance a healthy waiter gets a free lock within the bound; callers of one process are served in order, and no caller is overtaken again and again | R5, R9, R10 |
//! | L6 | a caller that gave up is granted nothing, no caller is granted twice, and the queue entries of a finished call stay no longer than its session can live on | R4, R5, G22 |
//! | L7 | a release or renewal with a stale token changes nothing: no ended grant becomes valid again, no entry of another node is touched, no holder's entry is deleted before it let go | R3, G5, G23, G27 |
//! | L8 | the grants and releases of a lock could have happened one after the other on a mutex with growing tokens | R1, R3, G1 |
//! | L9 | the shares of a read-write lock or semaphore that are held at one instant never exceed its permits, so a writer is alone | R1, R2, G140, G146 |
//! | L10 | each grant of a read-write lock or semaphore has a token of its own, larger than those of earlier grants that exclude it; a writer that downgrades keeps its token | R3, G140, G143, G146 |
//! | L11 | once the run is calm, while a healthy caller waits, no other process receives more shares than it had callers waiting when that caller queued | R10, G141, G147 |
//! | E1 | at every instant at most one node believes that it leads an election | R1, R2, G22, G25 |
//! | E2 | each leader of an election has a larger term than every earlier one | R3, G6 |
//! | E3 | leadership that was resigned or lost does not return: it ends before the resignation is answered, no later renewal extends it, and no campaign is won twice | R4, R7 |
//! | E4 | an observer sees growing terms, each with the one node that leads in it, and finally sees the newest | R9, G31, G32, G34 |
//! | E5 | a leader notices the loss of its leadership within the bound after it stops being valid, or after its process thaws | R1, R2 |
//! | E6 | after the last disturbance a healthy candidate is elected within the bound if no node leads; a campaign that begins during an outage of the store is not won during that outage | R7, R9, R10 |
//! | E7 | a campaign that was given up is not won, and the entries of a node that no longer stands stay no longer than its session can live on | R4, R5, G22, G27 |
//! | E8 | once the run is calm and the bound has passed, no healthy leader loses leadership unless it gives it up itself | R1, R6, G25 |
//! | M1 | the number of a watcher's view grows by one for each change, and a change concerns one member; the first view, and the view after a gap, arrive whole | G126 |
//! | M2 | a member that died, left, or never joined is out of every healthy watcher's view within a ttl and the slack | G27, G120, G122, G138 |
//! | M3 | once the run is calm and the bound has passed, no healthy member that does not leave disappears from a view or changes its incarnation | G25, G122 |
//! | M4 | once the run is calm and the bound has passed, all healthy watchers have the same view, unless something has just changed | G120, G126 |
//! | M5 | each join of a node has a larger incarnation than all before it, an incarnation belongs to one process, and no watcher sees an earlier one after a later one | R3, G6, G121 |
//! | M6 | once the run is calm, every healthy watcher sees a healthy member within a second of its joining, and as long as it stays; a healthy process that wants to join has joined within the bound | R9, G120, G123 |
//! | M7 | no watcher sees an older profile of a member after a newer one, and once the run is calm every healthy watcher sees an acknowledged update within a second | R9, G120, G124 |
//! | PT1 | at most one member owns a partition at any instant, unless it is moved by force; each owner has a larger token than every earlier one, and no two owners share a token | R1, R2, R3, G170 |
//! | PT2 | after the last disturbance every partition has an owner within the bound, if a healthy member is willing to own it | R7, R9, G170, G173, G174 |
//! | PT3 | a partition that was given up or lost does not become valid again, none is granted to a member that has left, and a loss is noticed within the bound | R1, R2, R4, G172, G182 |
//! | PT4 | when nothing has been disturbed for twice the bound, the numbers of partitions that two healthy members of a group own differ by at most one | G171 |
//! | PT5 | a member that joins or leaves moves at most one partition more than its share, and none between two other members | G171, G175 |
//! | PT6 | when nothing has been disturbed for twice the bound, no healthy member loses a partition or is given one that another healthy member had | G171, G175 |
//! | PT7 | only the member that is the elected assignor at that instant commits a change of the assignments, and each number that it gives the plan is larger than all before it | R11, G174 |
//! | W1 | only the latest claim completes an item, a completed item is not claimed, changed or completed again until it is deleted, and only one completion is accepted | G190, G194, G202, G418 |
//! | W2 | an item is reported as new once for each time that it was added, and it stays in the store until a caller removes it or its retention after completion has ended | G191, G202 |
//! | W3 | at most one worker holds a claim of an item at any instant, with a larger token and a later attempt than every earlier one; an item is claimed only when it is ready and due, and no worker takes it from a valid claim | R1, R2, R3, G192, G193, G196 |
//! | W4 | an applied settlement changed the item from that claim to the requested state, a stale or failed one did not complete it, and a result of another worker belongs to the claim that it names | G190, G193, G194 |
//! | W5 | a claim that was settled or lost does not become valid again, no call is granted twice or after it gave up, and a loss is noticed within the bound | R1, R2, R4, G199 |
//! | W6 | after the last disturbance an item that is due, or whose claim no worker holds any more, is taken up within the bound, if a healthy worker waits for items | R7, R9, G192, G195, G196, G200 |
//! | S1 | at most one process holds a slot at any instant, with a larger token than every earlier one; a slot that was given up or lost does not become valid again, and a loss is noticed within the bound | R1, R2, R3, R4, G210, G212 |
//! | S2 | after the last disturbance a free slot is given within the bound to a healthy process that wants one, if it was ever held | R7, R9, R10, G210, G212 |
//! | V1 | a watch shows only committed states and misses none silently: it has delivered each state up to its revision or a later one, and a gap ends with a snapshot | G30, G31, G32, G33 |
//! | V3 | a watch never goes back, neither in its revision nor in the state of an entry, and does not begin before what its session had seen | G33, G34 |
//! | K1 | the requests on each entry could have happened one after the other, each between its call and its answer | G1, G2, G3, G14 |
//! | K2 | no two updates of one state and no two deletions of one incarnation succeed, and each write has a revision of its own, larger than what it replaced | G1, G5, G6 |
//! | K3 | a session expires no earlier than a ttl after its last successful renewal was sent, and no later than a ttl and the slack after the last one that can have counted; its entries vanish with it for good | G21, G22, G25, G26, G27 |
//! | K4 | no renewal that was sent after the end of its session succeeds, and no commit of the session is applied any more | G23, G24, G27 |
//! | K5 | a request that was reported as not applied has no effect, not even later, and one that was reported as applied has its effect in the reported revision | G1 |
//! | K6 | no request is applied twice: not in the store's log, and no value is read with two different revisions | G1 |
//! | K7 | a value beyond the backend's limit is refused, a value within the contract's limit is not, and a refused request has no effect | G10, G11 |
//!
//! Four properties of watches have no checker, because the cases of the suite test them directly:
//! that an item is atomic (V2) and states its position correctly (V4), the cost of a slow consumer
//! (V5), and the delay without faults (V6). E6 takes a fault of the kind [`Event::OUTAGE`] to mean
//! that the store has no quorum.
//!
//! [`Event::OUTAGE`]: crate::history::Event::OUTAGE
//! [`Phase::Liveness`]: crate::history::Phase::Liveness

mod bounds;
mod election;
mod group;
mod index;
pub mod linearizability;
mod lock;
mod partition;
mod rules;
mod slots;
mod store;
mod violation;
mod watch;
mod well_formed;
mod work_set;

pub use bounds::Bounds;
pub use violation::Violation;

use std::fmt;

use crate::history::History;
use index::Index;
use violation::Finding;

/// A property that must hold in every run.
#[non_exhaustive]
pub struct Invariant {
    /// Its id, such as `"L3"`.
    pub id: &'static str,
    /// Its name, such as `"LEASE_EXCLUSION"`.
    pub name: &'static str,
    /// The property, in one sentence.
    pub sentence: &'static str,
    /// The guarantees of the guide and the safety rules that the property comes from.
    pub guarantees: &'static str,
    judge: fn(&Index<'_>, &Bounds) -> Result<(), Finding>,
}

impl Invariant {
    /// Judges a history by this invariant alone.
    ///
    /// # Errors
    /// The first violation found. A search that ends undecided also counts as one.
    pub fn check(&self, history: &History, bounds: &Bounds) -> Result<(), Violation> {
        self.judge(&Index::new(history), bounds)
    }

    fn judge(&self, index: &Index<'_>, bounds: &Bounds) -> Result<(), Violation> {
        (self.judge)(index, bounds).map_err(|broken| broken.named(self.id, index.records))
    }
}

impl fmt::Debug for Invariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.id, self.sentence)
    }
}

/// All invariants. The first one rejects a history that is not well formed.
pub const ALL: &[Invariant] = &[
    well_formed::H1_WELL_FORMED,
    lock::L1_TOKENS_GROW,
    lock::L2_FENCED_EXCLUSION,
    lock::L3_LEASE_EXCLUSION,
    lock::L4_LOSS_NOTICED,
    lock::L5_WAITERS_SERVED,
    lock::L6_NO_GHOST_HOLDER,
    lock::L7_STALE_CHANGES_NOTHING,
    lock::L8_LOCK_LINEARIZABLE,
    lock::L9_SHARES_FIT,
    lock::L10_SHARED_TOKENS,
    lock::L11_NOBODY_STARVES,
    election::E1_ONE_LEADER,
    election::E2_TERMS_GROW,
    election::E3_NO_RETURN,
    election::E4_OBSERVERS_GO_FORWARD,
    election::E5_LEADER_STEPS_DOWN,
    election::E6_SOMEBODY_LEADS,
    election::E7_NO_GHOST_LEADER,
    election::E8_NO_FLAPPING,
    group::M1_VIEWS_NUMBERED,
    group::M2_DEAD_ARE_GONE,
    group::M3_NOBODY_REMOVED,
    group::M4_VIEWS_AGREE,
    group::M5_INCARNATIONS_GROW,
    group::M6_JOINS_ARE_SEEN,
    group::M7_UPDATES_LAST,
    partition::PT1_ONE_OWNER,
    partition::PT2_EVERY_PARTITION_IS_OWNED,
    partition::PT3_GIVEN_UP_FOR_GOOD,
    partition::PT4_BALANCED,
    partition::PT5_MOVES_ARE_FEW,
    partition::PT6_NOTHING_MOVES_FOR_NOTHING,
    partition::PT7_ONLY_THE_ELECTED_ASSIGNS,
    work_set::W1_COMPLETED_ONCE,
    work_set::W2_NOTHING_IS_LOST,
    work_set::W3_ONE_CLAIMER,
    work_set::W4_ANSWERS_ARE_TRUE,
    work_set::W5_GIVEN_UP_FOR_GOOD,
    work_set::W6_TAKEN_UP_AGAIN,
    slots::S1_ONE_HOLDER,
    slots::S2_FREE_SLOTS_ARE_TAKEN,
    watch::V1_NOTHING_MISSED,
    watch::V3_NEVER_BACK,
    store::K1_LINEARIZABLE,
    store::K2_ONCE_PER_VERSION,
    store::K3_EXPIRY,
    store::K4_LOSS_REPORTED,
    store::K5_UNKNOWN_SURFACES,
    store::K6_APPLIED_ONCE,
    store::K7_LIMITS,
];

/// Judges a history by all invariants.
///
/// # Errors
/// The invariants that are violated or undecided, each at most once, in the order of [`ALL`].
pub fn check_all(history: &History, bounds: &Bounds) -> Result<(), Vec<Violation>> {
    let index = Index::new(history);
    let found: Vec<_> = ALL.iter().filter_map(|invariant| invariant.judge(&index, bounds).err()).collect();
    if found.is_empty() { Ok(()) } else { Err(found) }
}
