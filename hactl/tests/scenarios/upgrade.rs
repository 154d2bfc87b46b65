//! A rolling upgrade: scenarios in which half of the nodes run the `hactl` of a release.
//!
//! `cargo xtask soak upgrade` builds that program. Each scenario of the list runs twice, with the
//! halves swapped.

use std::path::PathBuf;

use ha_conformance::servers::trial;
use libtest_mimic::Trial;

use crate::Scenario;
use crate::address::an_address_is_never_on_two_hosts_and_the_client_follows;
use crate::crashes::a_release_without_crash_detection_keeps_its_ttl;
use crate::keys::a_release_without_keys_neither_breaks_the_order_nor_loses_an_item;
use crate::moving::a_move_wins_a_race_against_starting_processes;
use crate::old_worker::a_released_worker_beside_new_ones_loses_nothing;
use crate::operator::{
    a_job_goes_on_after_a_kill_in_mid_run, a_transfer_and_a_drain_give_the_command_its_time,
    an_item_can_be_buried_timed_out_paused_and_shown, each_item_is_done_once_or_a_dead_letter,
    five_crontabs_run_a_job_once_in_each_interval, status_shows_the_holder_and_the_waiters_in_their_order,
};
use crate::partitions::a_service_converts_to_names_host_by_host;
use crate::released::{
    each_command_of_2ca5d23_answers_as_it_did, each_command_of_9db3a6d2_answers_as_it_did,
    each_command_of_43b8afe9_answers_as_it_did, each_command_of_7421d15f_answers_as_it_did,
    each_command_of_a4be32a_answers_as_it_did,
};
use crate::released_routes::{
    each_route_of_9db3a6d2_answers_as_it_did, each_route_of_43b8afe9_answers_as_it_did,
    each_route_of_7421d15f_answers_as_it_did, each_route_of_a4be32a_answers_as_it_did,
};
use crate::short_programs::a_node_that_zookeeper_has_forgotten_returns;
use crate::site::{ALL_AND_POSTGRES, Half, Site, Store};
use crate::two_releases::{
    a_leader_stays_while_the_other_release_arrives, a_released_node_is_named_and_harms_no_history,
    a_released_node_keeps_its_permits_beside_a_number_that_was_set,
    a_released_node_reports_and_harms_no_history, workers_of_both_keep_the_limits_and_the_headers,
};
use crate::two_stores::a_released_node_is_kept_out_of_a_pair;

/// The variables that name the commit of the release, and its program.
const COMMIT: &str = "HA_TEST_RELEASE";
const PROGRAM: &str = "HA_TEST_RELEASED_HACTL";

crate::scenarios! {
    a_leader_stays_while_the_other_release_arrives on ALL_AND_POSTGRES,
    an_address_is_never_on_two_hosts_and_the_client_follows on BOTH needs ["root", "ip"],
    a_transfer_and_a_drain_give_the_command_its_time on ALL_AND_POSTGRES,
    each_item_is_done_once_or_a_dead_letter on ALL_AND_POSTGRES,
    an_item_can_be_buried_timed_out_paused_and_shown on ALL_AND_POSTGRES,
    five_crontabs_run_a_job_once_in_each_interval on ALL_AND_POSTGRES,
    a_job_goes_on_after_a_kill_in_mid_run on ALL_AND_POSTGRES,
    status_shows_the_holder_and_the_waiters_in_their_order on ALL_AND_POSTGRES,
}

/// The scenarios for features that 2ca5d23 lacks.
mod from_a4be32a {
    use crate::jobs::an_operator_runs_pauses_resumes_and_deletes_a_job;
    use crate::partitions::weights_checks_and_drains_apply;
    use crate::rollouts::{
        a_failed_check_stops_all_later_nodes_though_the_node_and_the_publisher_die,
        a_publisher_waits_for_all_live_nodes_or_for_a_quorum,
    };
    use crate::two_releases::each_release_counts_the_uses_of_the_other;

    crate::scenarios! {
        each_release_counts_the_uses_of_the_other on ALL_AND_POSTGRES,
        an_operator_runs_pauses_resumes_and_deletes_a_job on ALL_AND_POSTGRES,
        weights_checks_and_drains_apply on ALL_AND_POSTGRES,
        a_publisher_waits_for_all_live_nodes_or_for_a_quorum on ALL_AND_POSTGRES,
        a_failed_check_stops_all_later_nodes_though_the_node_and_the_publisher_die on ALL_AND_POSTGRES,
    }
}

/// The scenarios for keys and crash detection.
mod from_43b8afe9 {
    use crate::crashes::each_release_reports_a_crash_of_the_other;
    use crate::keys::{
        each_release_continues_the_queue_of_the_other, the_next_command_of_a_key_waits_for_a_cancelled_one,
    };

    crate::scenarios! {
        each_release_continues_the_queue_of_the_other on ALL_AND_POSTGRES,
        the_next_command_of_a_key_waits_for_a_cancelled_one on ALL_AND_POSTGRES,
        each_release_reports_a_crash_of_the_other on ETCD,
    }
}

/// The scenarios for named partitions and kept items.
mod from_9db3a6d2 {
    use crate::keys::a_worker_keeps_a_postponed_item_and_operators_see_it;
    use crate::partitions::{
        a_command_runs_for_each_name_of_a_file, a_name_that_keeps_failing_moves_to_a_node_that_can_run_it,
    };

    crate::scenarios! {
        a_command_runs_for_each_name_of_a_file on BOTH,
        a_name_that_keeps_failing_moves_to_a_node_that_can_run_it on FILE,
        a_worker_keeps_a_postponed_item_and_operators_see_it on FILE,
    }
}

pub(crate) fn trials() -> Vec<Trial> {
    let Some(program) = std::env::var_os(PROGRAM).map(PathBuf::from) else {
        let why = "needs the hactl of a release, which `cargo xtask soak upgrade` builds";
        return vec![trial("upgrade::all", &[], || ()).with_ignored_flag(true).with_kind(why)];
    };
    let commit = std::env::var(COMMIT).unwrap_or_else(|_unset| "2ca5d23".to_owned());
    let is_2ca5d23 = commit == "2ca5d23";
    let has_keys = !["2ca5d23", "a4be32a", "7421d15f"].contains(&commit.as_str());
    let mut trials = Vec::new();
    for scenario in scenarios_of(&commit) {
        for store in scenario.stores {
            trials.extend([Half::Odd, Half::Even].map(|half| mixed(scenario, *store, program.clone(), half)));
        }
    }
    // The commands of the operator are in the even half.
    let mut add = |name: &str, store: Store, half: Half, run: fn(&Site)| {
        let program = program.clone();
        let name = format!("upgrade::{store}::{name}::{half:?}").to_lowercase();
        trials.push(trial(name, &[], move || run(&Site::new(store).with_release(program, half))));
    };
    for store in ALL_AND_POSTGRES.iter().filter(|_| !is_2ca5d23) {
        add("names", *store, Half::Odd, a_service_converts_to_names_host_by_host);
        add("permits", *store, Half::Odd, a_released_node_keeps_its_permits_beside_a_number_that_was_set);
    }
    for store in ALL_AND_POSTGRES.iter().filter(|store| !is_2ca5d23 || **store != Store::Postgres) {
        add("move", *store, Half::Odd, a_move_wins_a_race_against_starting_processes);
    }
    for store in ALL_AND_POSTGRES.iter().filter(|store| !is_2ca5d23 || **store != Store::Postgres) {
        add("pair", *store, Half::Odd, a_released_node_is_kept_out_of_a_pair);
    }
    add("forgotten", Store::ZooKeeper, Half::Odd, a_node_that_zookeeper_has_forgotten_returns);
    if !has_keys {
        for store in ALL_AND_POSTGRES {
            add("keys", *store, Half::Odd, a_release_without_keys_neither_breaks_the_order_nor_loses_an_item);
        }
        for store in ALL_AND_POSTGRES.iter().filter(|store| **store != Store::File) {
            add("crashes", *store, Half::Odd, a_release_without_crash_detection_keeps_its_ttl);
        }
    }
    let pinned = "the_release_itself_answers_as_it_is_pinned";
    if is_2ca5d23 {
        let name = "workers::a_released_one_beside_new_ones_loses_nothing";
        ALL_AND_POSTGRES
            .iter()
            .for_each(|store| add(name, *store, Half::Odd, a_released_worker_beside_new_ones_loses_nothing));
        add(pinned, Store::File, Half::Even, each_command_of_2ca5d23_answers_as_it_did);
    } else {
        let name = "workers::both_keep_the_limits_and_the_headers";
        for (store, half) in
            ALL_AND_POSTGRES.iter().flat_map(|store| [(*store, Half::Odd), (*store, Half::Even)])
        {
            add(name, store, half, workers_of_both_keep_the_limits_and_the_headers);
        }
        let [histories, commands, routes] = checks_of(&commit);
        for store in ALL_AND_POSTGRES {
            add("a_released_node_harms_no_history", *store, Half::Odd, histories);
        }
        add(pinned, Store::File, Half::Even, commands);
        add(&format!("{pinned}_over_http"), Store::File, Half::Even, routes);
    }
    trials
}

/// The scenarios whose features a release has.
fn scenarios_of(commit: &str) -> impl Iterator<Item = &'static Scenario> + use<> {
    let added = [
        ("2ca5d23", SCENARIOS),
        ("a4be32a", from_a4be32a::SCENARIOS),
        ("7421d15f", &[]),
        ("43b8afe9", from_43b8afe9::SCENARIOS),
        ("9db3a6d2", from_9db3a6d2::SCENARIOS),
    ];
    let Some(last) = added.iter().position(|(release, _)| *release == commit) else {
        panic!("the release {commit} has no scenarios");
    };
    added.into_iter().take(last + 1).flat_map(|(_, scenarios)| scenarios)
}

/// The checks of the histories, the commands and the routes of a release after 2ca5d23.
fn checks_of(commit: &str) -> [fn(&Site); 3] {
    match commit {
        "a4be32a" => [
            a_released_node_is_named_and_harms_no_history,
            each_command_of_a4be32a_answers_as_it_did,
            each_route_of_a4be32a_answers_as_it_did,
        ],
        "7421d15f" => [
            a_released_node_reports_and_harms_no_history,
            each_command_of_7421d15f_answers_as_it_did,
            each_route_of_7421d15f_answers_as_it_did,
        ],
        "43b8afe9" => [
            a_released_node_reports_and_harms_no_history,
            each_command_of_43b8afe9_answers_as_it_did,
            each_route_of_43b8afe9_answers_as_it_did,
        ],
        "9db3a6d2" => [
            a_released_node_reports_and_harms_no_history,
            each_command_of_9db3a6d2_answers_as_it_did,
            each_route_of_9db3a6d2_answers_as_it_did,
        ],
        _ => panic!("the release {commit} has no pins"),
    }
}

fn mixed(scenario: &'static Scenario, store: Store, program: PathBuf, half: Half) -> Trial {
    trial(format!("upgrade::{store}::{}::{half:?}", scenario.name).to_lowercase(), &[], move || {
        scenario.check_needs();
        let site = Site::new(store).with_release(program, half);
        (scenario.run)(&site);
        assert!(site.has_run_both_halves(), "all nodes have run the same program");
    })
}
