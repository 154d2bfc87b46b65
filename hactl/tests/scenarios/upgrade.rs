//! A rolling upgrade: scenarios in which half of the nodes run the `hactl` of the last release.
//!
//! `cargo xtask soak upgrade` builds that program. Each scenario of the list runs twice, with the
//! halves swapped.

use std::path::PathBuf;

use ha_conformance::servers::trial;
use libtest_mimic::Trial;

use crate::Scenario;
use crate::address::an_address_is_never_on_two_hosts_and_the_client_follows;
use crate::crashes::each_release_reports_a_crash_of_the_other;
use crate::jobs::an_operator_runs_pauses_resumes_and_deletes_a_job;
use crate::keys::{
    a_worker_keeps_a_postponed_item_and_operators_see_it, each_release_continues_the_queue_of_the_other,
    the_next_command_of_a_key_waits_for_a_cancelled_one,
};
use crate::moving::a_move_wins_a_race_against_starting_processes;
use crate::operator::{
    a_job_goes_on_after_a_kill_in_mid_run, a_transfer_and_a_drain_give_the_command_its_time,
    an_item_can_be_buried_timed_out_paused_and_shown, each_item_is_done_once_or_a_dead_letter,
    five_crontabs_run_a_job_once_in_each_interval, status_shows_the_holder_and_the_waiters_in_their_order,
};
use crate::partitions::{
    a_command_runs_for_each_name_of_a_file, a_name_that_keeps_failing_moves_to_a_node_that_can_run_it,
    a_service_converts_to_names_host_by_host, weights_checks_and_drains_apply,
};
use crate::released::each_command_answers_as_it_did;
use crate::released_routes::each_route_answers_as_it_did;
use crate::rollouts::{
    a_failed_check_stops_all_later_nodes_though_the_node_and_the_publisher_die,
    a_publisher_waits_for_all_live_nodes_or_for_a_quorum,
};
use crate::short_programs::a_node_that_zookeeper_has_forgotten_returns;
use crate::site::{Half, Site, Store};
use crate::two_releases::{
    a_leader_stays_while_the_other_release_arrives, a_tolerance_and_a_key_limit_keep_the_release_out,
    both_releases_obey_a_number_of_permits_that_was_set, both_releases_report_and_write_histories,
    each_release_counts_the_uses_of_the_other, each_release_succeeds_the_other_on_two_stores,
    workers_of_both_keep_the_limits_and_the_headers,
};

/// The variable that names the program of the release.
const PROGRAM: &str = "HA_TEST_RELEASED_HACTL";

crate::scenarios! {
    a_leader_stays_while_the_other_release_arrives on EACH_STORE,
    both_releases_report_and_write_histories on EACH_STORE,
    both_releases_obey_a_number_of_permits_that_was_set on EACH_STORE,
    each_release_succeeds_the_other_on_two_stores on EACH_STORE,
    each_release_counts_the_uses_of_the_other on EACH_STORE,
    workers_of_both_keep_the_limits_and_the_headers on EACH_STORE,
    a_tolerance_and_a_key_limit_keep_the_release_out on EACH_STORE,
    a_transfer_and_a_drain_give_the_command_its_time on EACH_STORE,
    each_item_is_done_once_or_a_dead_letter on EACH_STORE,
    an_item_can_be_buried_timed_out_paused_and_shown on EACH_STORE,
    five_crontabs_run_a_job_once_in_each_interval on EACH_STORE,
    a_job_goes_on_after_a_kill_in_mid_run on EACH_STORE,
    status_shows_the_holder_and_the_waiters_in_their_order on EACH_STORE,
    an_operator_runs_pauses_resumes_and_deletes_a_job on EACH_STORE,
    weights_checks_and_drains_apply on EACH_STORE,
    a_service_converts_to_names_host_by_host on EACH_STORE,
    a_publisher_waits_for_all_live_nodes_or_for_a_quorum on EACH_STORE,
    a_failed_check_stops_all_later_nodes_though_the_node_and_the_publisher_die on EACH_STORE,
    each_release_continues_the_queue_of_the_other on EACH_STORE,
    the_next_command_of_a_key_waits_for_a_cancelled_one on EACH_STORE,
    a_move_wins_a_race_against_starting_processes on EACH_STORE,
    an_address_is_never_on_two_hosts_and_the_client_follows on BOTH needs ["root", "ip"],
    a_command_runs_for_each_name_of_a_file on BOTH,
    each_release_reports_a_crash_of_the_other on ETCD,
    a_node_that_zookeeper_has_forgotten_returns on ZOOKEEPER,
    a_name_that_keeps_failing_moves_to_a_node_that_can_run_it on FILE,
    a_worker_keeps_a_postponed_item_and_operators_see_it on FILE,
}

pub(crate) fn trials() -> Vec<Trial> {
    let Some(program) = std::env::var_os(PROGRAM).map(PathBuf::from) else {
        let why = "needs the hactl of the last release, which `cargo xtask soak upgrade` builds";
        return vec![trial("upgrade::all", &[], || ()).with_ignored_flag(true).with_kind(why)];
    };
    let mut trials = Vec::new();
    for scenario in SCENARIOS {
        for store in scenario.stores {
            trials.extend([Half::Odd, Half::Even].map(|half| mixed(scenario, *store, program.clone(), half)));
        }
    }
    // The commands of the operator are in the even half.
    trials.push(trial("upgrade::file::the_release_itself_answers_as_it_is_pinned", &[], move || {
        let site = Site::new(Store::File).with_release(program, Half::Even);
        each_command_answers_as_it_did(&site);
        each_route_answers_as_it_did(&site);
    }));
    trials
}

fn mixed(scenario: &'static Scenario, store: Store, program: PathBuf, half: Half) -> Trial {
    trial(format!("upgrade::{store}::{}::{half:?}", scenario.name).to_lowercase(), &[], move || {
        scenario.check_needs();
        let site = Site::new(store).with_release(program, half);
        (scenario.run)(&site);
        assert!(site.has_run_both_halves(), "all nodes have run the same program");
    })
}
