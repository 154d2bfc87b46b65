//! Fixed seeds of the simulation beyond those of `sim`, above all those that once failed.
//!
//! The stage `sim-seeds` checks that two processes also run a seed alike.

mod bursts;
mod restarts;

use ha_conformance::sim::batch::{self, Batch};
use ha_conformance::sim::{Settings, Subject, run};

fn batch(from: u64, count: u64) -> Batch {
    let mut batch = Batch::default();
    (batch.from, batch.count) = (from, count);
    batch
}

#[test]
fn the_seeds_up_to_ten_violate_no_invariant() {
    use Subject::{Election, Mutex, Partitions, Shared, Steering, Store, Work};
    for subject in [Mutex, Election, Store, Partitions, Work, Shared, Steering] {
        let outcome = batch::run_plain(&batch(2, 8), subject);
        assert!(outcome.failed.is_empty(), "{subject:?}: {}", outcome.failed[0]);
    }
}

/// Each seed has another kind of trouble.
#[test]
fn no_seed_of_the_compare_and_swap_backend_violates_an_invariant() {
    seeds_pass(Subject::Cas, &[0, 4, 10, 12, 14, 17, 18, 19]);
}

/// Runs seeds that once found a defect, in the product or in a checker. A seed protects only the
/// code that it still reaches, so a unit test is the better regression test.
fn seeds_pass(subject: Subject, seeds: &[u64]) {
    for seed in seeds {
        let outcome = batch::run_plain(&batch(*seed, 1), subject);
        assert!(outcome.failed.is_empty(), "{}", outcome.failed[0]);
    }
}

#[test]
fn seeds_of_the_mutex_that_found_something_pass() {
    seeds_pass(Subject::Mutex, &[400_149_046, 600_105_362, 900_823_126, 2_000_007_032, 2_000_213_880]);
}

#[test]
fn seeds_of_the_election_that_found_something_pass() {
    seeds_pass(Subject::Election, &[75, 264, 309, 3_001_202_026]);
}

#[test]
fn seeds_of_shared_locks_that_found_something_pass() {
    seeds_pass(Subject::Shared, &[2, 7, 280, 297, 90_000_664, 94_117_302_914_001_505]);
}

#[test]
fn seeds_of_partitions_that_found_something_pass() {
    seeds_pass(Subject::Partitions, &[15, 23, 29, 49, 64, 94, 97, 101, 111, 124, 163]);
    seeds_pass(Subject::Partitions, &[1_736, 1_902, 1_994, 3_036, 8_898, 11_378, 7_000_062_846]);
    seeds_pass(Subject::Partitions, &[7_000_065_893, 7_000_092_724]);
    seeds_pass(Subject::Partitions, &[628_169_489_092_001_198, 725_349_417_538_000_329]);
}

#[test]
fn seeds_of_work_sets_that_found_something_pass() {
    seeds_pass(Subject::Work, &[3, 13, 426, 482, 1_154, 20_351]);
}

#[test]
fn seeds_of_trackers_that_found_something_pass() {
    seeds_pass(Subject::Trackers, &[7_754_402_000_020, 7_754_402_000_071, 923_762_712_639_000_410]);
}

#[test]
fn seeds_of_workers_that_found_something_pass() {
    seeds_pass(Subject::Workers, &[0, 2, 19, 72]);
}

#[test]
fn seeds_of_the_store_that_found_something_pass() {
    seeds_pass(Subject::Store, &[1_827, 500_169_233]);
}

#[test]
fn seeds_of_the_service_that_found_something_pass() {
    seeds_pass(Subject::Service, &[884_138_177_948_000_219]);
}

#[test]
fn the_first_member_that_recovers_from_a_fault_of_all_takes_no_partitions_from_the_others() {
    seeds_pass(Subject::Sick, &[484_207_081_979_000_170]);
}

#[test]
fn an_old_waiter_is_admitted_beside_a_younger_holder_of_a_larger_number() {
    seeds_pass(Subject::Load, &[341_877_280_431_000_259]);
}

#[test]
fn an_item_can_be_postponed_to_the_time_at_which_it_is_due_already() {
    seeds_pass(Subject::Keys, &[341_877_280_431_000_275]);
}

#[test]
fn a_worker_with_failures_that_leaves_delayed_items_to_the_others_starves_none() {
    seeds_pass(Subject::Work, &[484_207_081_979_001_585]);
}

#[test]
fn a_conflict_from_an_earlier_round_of_a_rescue_hides_no_claim_list() {
    seeds_pass(Subject::Keys, &[546_273_139_754_000_403]);
}

#[test]
fn the_turn_of_a_worker_that_crashes_late_may_wait_for_its_session() {
    seeds_pass(Subject::Keys, &[442_126_185_563_000_250]);
}

#[test]
fn a_second_process_of_a_node_hides_its_entries_only_while_it_lives() {
    seeds_pass(Subject::Registry, &[442_126_185_563_000_025]);
}

#[test]
fn work_whose_task_is_dropped_keeps_no_key() {
    let mut settings = Settings::default();
    settings.condition = Some(Subject::Load);
    let report = run(Subject::WorkSet, 53_953_604_618_000_025, settings);
    assert!(report.violations.is_empty(), "{report}");
}

#[test]
fn a_busy_writer_behind_a_slow_webhook_starves_no_other_node() {
    seeds_pass(Subject::Cas, &[2_057, 923_762_712_639_000_317]);
}

#[test]
fn a_seed_takes_the_same_course_every_time() {
    for subject in Subject::ALL {
        let first = run(*subject, 7, Settings::default());
        let second = run(*subject, 7, Settings::default());
        assert_eq!((first.trace, first.polls), (second.trace, second.polls));
        assert_eq!(first.history, second.history);
    }
}
