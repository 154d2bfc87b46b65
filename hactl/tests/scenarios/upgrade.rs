//! A rolling upgrade: scenarios in which half of the nodes run the `hactl` of a release.
//!
//! `cargo xtask soak upgrade` builds that program. Each scenario of the list runs twice, with the
//! halves swapped.

use std::path::PathBuf;

use ha_conformance::servers::trial;
use libtest_mimic::Trial;

use crate::Scenario;
use crate::address::an_address_is_never_on_two_hosts_and_the_client_follows;
use crate::old_worker::a_released_worker_beside_new_ones_loses_nothing;
use crate::operator::{
    a_job_goes_on_after_a_kill_in_mid_run, a_transfer_and_a_drain_give_the_command_its_time,
    an_item_can_be_buried_timed_out_paused_and_shown, each_item_is_done_once_or_a_dead_letter,
    five_crontabs_run_a_job_once_in_each_interval, status_shows_the_holder_and_the_waiters_in_their_order,
};
use crate::released::each_command_of_2ca5d23_answers_as_it_did;
use crate::site::{ALL, Half, Site, Store};

/// The variable that names the program of the release.
const RELEASED: &str = "HA_TEST_RELEASED_HACTL";

crate::scenarios! {
    an_address_is_never_on_two_hosts_and_the_client_follows on BOTH needs ["root", "ip"],
    a_transfer_and_a_drain_give_the_command_its_time on ALL,
    each_item_is_done_once_or_a_dead_letter on ALL,
    an_item_can_be_buried_timed_out_paused_and_shown on ALL,
    five_crontabs_run_a_job_once_in_each_interval on ALL,
    a_job_goes_on_after_a_kill_in_mid_run on ALL,
    status_shows_the_holder_and_the_waiters_in_their_order on ALL,
}

pub(crate) fn trials() -> Vec<Trial> {
    let Some(program) = std::env::var_os(RELEASED).map(PathBuf::from) else {
        let why = "needs the hactl of a release, which `cargo xtask soak upgrade` builds";
        return vec![trial("upgrade::all", &[], || ()).with_ignored_flag(true).with_kind(why)];
    };
    let mut trials = Vec::new();
    for scenario in SCENARIOS {
        for store in scenario.stores {
            trials.extend([Half::Odd, Half::Even].map(|half| mixed(scenario, *store, program.clone(), half)));
        }
    }
    // The commands of the operator are in the even half.
    trials.extend(ALL.iter().map(|store| {
        let program = program.clone();
        trial(
            format!("upgrade::{store}::workers::a_released_one_beside_new_ones_loses_nothing"),
            &[],
            move || {
                a_released_worker_beside_new_ones_loses_nothing(
                    &Site::new(*store).with_release(program, Half::Odd),
                );
            },
        )
    }));
    trials.push(trial("upgrade::file::the_release_itself_answers_as_it_is_pinned", &[], || {
        each_command_of_2ca5d23_answers_as_it_did(&Site::new(Store::File).with_release(program, Half::Even));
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
