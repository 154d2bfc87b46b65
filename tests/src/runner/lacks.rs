//! What the author of a backend has declared that its store lacks.

use ha_core::spi::Capabilities;
use libtest_mimic::Trial;

use crate::case::{Case, Need};
use crate::faults::{FaultKind, Faults};

/// The capabilities whose absence must be declared, like that of each of [`Need::FAULTS`].
///
/// Neither list may grow: an existing backend cannot have declared a need of a later release.
const CAPABILITIES: &[Need] = &[
    Need::EndsSessions,
    Need::LinearizableReads,
    Need::Collections,
    Need::Touches,
    Need::Reconciliation,
    Need::Clock,
];

/// The cases that store much, and a size of a namespace that is enough for each.
const BYTES: &[(&str, usize)] = &[
    ("backlog::a_long_backlog_costs_few_requests_and_says_what_is_uncounted", 1_000_000),
    ("coordinator::ten_thousand_locks_cost_the_renewals_of_one", 10_000_000),
    ("work_set_in_trouble::thousands_of_claims_of_a_dead_worker_are_taken_back", 1_000_000),
    ("work_set_keys::turns_of_many_long_keys_all_move_on", 1_000_000),
    ("work_set_successors::the_most_items_fit_and_more_are_refused", 1_000_000),
];

/// The cases with more than 50 nodes.
const NODES: &[(&str, usize)] = &[
    ("partitions_in_trouble::more_members_than_fit_into_one_step_are_served", 110),
    ("partitions_recovering::sixty_members_restart_together", 60),
];

/// The case in which a slow node commits beside one that never pauses.
const UNEQUAL_WRITERS: &str = "work_set_keys::a_busy_producer_does_not_starve_a_slow_one";

#[derive(Debug, Default)]
pub(super) struct Lacks {
    pub(super) needs: Vec<Need>,
    pub(super) bytes_max: Option<usize>,
    pub(super) nodes_max: Option<usize>,
    pub(super) all_commits_race: bool,
}

impl Lacks {
    /// Names the declared limit that `case` exceeds.
    pub(super) fn exceeded_limit(&self, case: &Case) -> Option<String> {
        if self.all_commits_race && case.name == UNEQUAL_WRITERS {
            return Some("all commits of a namespace race, so a slow node loses to a busy one".into());
        }
        let exceeded = |sizes: &[(&str, usize)], limit: Option<usize>, unit| {
            let limit = limit?;
            let is_exceeded = sizes.iter().any(|(name, size)| *name == case.name && *size > limit);
            is_exceeded.then(|| format!("it exceeds the limit of {limit} {unit} in a namespace"))
        };
        exceeded(BYTES, self.bytes_max, "bytes").or_else(|| exceeded(NODES, self.nodes_max, "nodes"))
    }

    /// The trial that fails if the store lacks more than is declared. It depends on no case.
    pub(super) fn trial(&self, capabilities: &Capabilities, faults: Option<&dyn Faults>) -> Trial {
        let unmet = |need: &Need| need.unmet(capabilities, faults);
        let declared = &self.needs;
        // This is no failure, because a release of the kit may give a backend a new capability.
        for need in declared.iter().filter(|need| unmet(need).is_none()) {
            eprintln!("the store has `{need:?}`; remove it from `Suite::without`, so that its loss shows");
        }
        let is_declared = |need: &Need| {
            declared.contains(need)
                || (*need == Need::Reconciliation && declared.contains(&Need::Fault(FaultKind::Forget)))
        };
        let undeclared = CAPABILITIES.iter().chain(Need::FAULTS).filter(|need| !is_declared(need));
        let lost: Vec<_> = undeclared.filter_map(|it| Some(format!("{it:?}: {}", unmet(it)?))).collect();
        let outcome = if lost.is_empty() {
            Ok(())
        } else {
            Err(format!("provide each `Need`, or declare it with `Suite::without`:\n{}", lost.join("\n"))
                .into())
        };
        Trial::test("suite::the_store_lacks_only_what_is_declared", move || outcome)
    }
}
