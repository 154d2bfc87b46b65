//! A few seconds of simulation: fixed seeds that must pass, and defects that must be caught.
//!
//! `sim_regressions` has more fixed seeds, and the stage `sim` runs fresh ones.

use std::collections::BTreeSet;

use ha_conformance::history::{Event, Record};
use ha_conformance::sim::batch::{self, Batch};
use ha_conformance::sim::{Defect, Rule, Settings, Subject, run};

fn batch(from: u64, count: u64) -> Batch {
    let mut batch = Batch::default();
    (batch.from, batch.count) = (from, count);
    batch
}

macro_rules! the_first_seeds_pass {
    ($($name:ident: $subject:ident,)*) => {$(
        #[test]
        fn $name() {
            let outcome = batch::run_plain(&batch(0, 2), Subject::$subject);
            assert!(outcome.failed.is_empty(), "{}", outcome.failed[0]);
        }
    )*};
}

the_first_seeds_pass! {
    mutexes_keep_their_invariants: Mutex,
    shared_locks_keep_their_invariants: Shared,
    elections_keep_their_invariants: Election,
    groups_keep_their_invariants: Group,
    partitions_keep_their_invariants: Partitions,
    work_sets_keep_their_invariants: Work,
    the_features_of_work_sets_keep_their_invariants_together: WorkSet,
    commands_of_operators_keep_their_invariants: Steering,
    stored_entries_keep_their_invariants: Store,
    fleets_recover: Fleet,
    kept_items_keep_their_invariants: Trackers,
    named_partitions_keep_their_invariants: Names,
    moves_keep_their_invariants: Move,
    a_busy_node_keeps_its_place: Load,
    a_sick_node_harms_no_other: Sick,
    registries_keep_their_invariants: Registry,
}

#[test]
fn defects_of_each_part_are_caught() {
    let defects = [
        "VanishedMeansTurn",
        "HintObeyed",
        "NoLocalDeadline",
        "CreateReplaces",
        "WatchLosesRemovals",
        "AttemptAsToken",
    ];
    for name in defects {
        let defect = Defect::named(name).unwrap();
        assert!(batch::catch(&batch(0, 100), defect).is_some(), "{name}");
    }
}

#[test]
fn a_machine_that_breaks_its_own_invariant_fails_the_run() {
    let defect = Defect::named("PendingOutlivesSession").unwrap();
    let catch = batch::catch(&batch(0, 100), defect).unwrap();
    assert!(catch.invariants.iter().any(|id| id == "A1 ASSERTIONS_HOLD"), "{catch:?}");
}

#[test]
fn a_defect_is_planted_in_its_own_run_only() {
    let mut planted = Settings::default();
    planted.defect = Defect::named("VanishedMeansTurn");
    let clean = run(Subject::Mutex, 3, Settings::default());
    let broken = run(Subject::Mutex, 3, planted);
    let again = run(Subject::Mutex, 3, Settings::default());
    assert_ne!(clean.trace, broken.trace);
    assert_eq!(clean.trace, again.trace);
}

#[test]
fn no_two_rules_have_one_id() {
    let mut ids = BTreeSet::new();
    Rule::all().for_each(|rule| assert!(ids.insert(rule.id), "{rule}"));
}

#[test]
fn a_lock_is_judged_under_each_condition() {
    for condition in Subject::CONDITIONS {
        let mut settings = Settings::default();
        settings.condition = Some(*condition);
        let report = run(Subject::Shared, 0, settings);
        assert!(report.violations.is_empty(), "{condition:?}: {report}");
        let is_of_guest = |record: &Record| matches!(&record.event, Event::Judged { object, .. } if object == "lock config");
        assert!(report.history.records().iter().any(is_of_guest), "{condition:?}");
    }
}
