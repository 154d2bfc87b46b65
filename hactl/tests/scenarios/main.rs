//! `hactl` as operators use it: real processes, on a file and on etcd, with nginx and HAProxy.
//!
//! By default only the scenarios in [`SHORT`] run; `HA_TEST_ALL=1` or a filter selects from all.
//! `HA_TEST_SAMPLE` adds a share of the others.
//!
//! With `HA_SOAK=1` the scenarios run all their rounds and print their measurements. With
//! `HA_TEST_STORE=zk`, `redis`, `postgres` or `mysql`, the etcd scenarios run on that store.
#![expect(clippy::unwrap_used, reason = "a scenario fails by panicking")]
#![expect(clippy::print_stdout, reason = "a soak prints its figures")]

mod address;
mod answers;
mod broker;
mod containers;
mod crashes;
mod dead_letters;
mod dependencies;
mod deploy;
mod failover;
mod giving_way;
mod inherited;
mod input;
mod jobs;
mod keys;
mod listen;
mod metrics;
mod moving;
mod mysql;
mod names;
mod operator;
mod outages;
mod parent;
mod partitions;
mod permits;
mod problems;
mod promises;
mod registries;
mod released;
mod released_routes;
mod render;
mod rollouts;
mod servers;
mod setup;
mod short_programs;
mod site;
mod surroundings;
mod templates;
mod two_releases;
mod two_stores;
mod upgrade;
mod work_sets;

use std::process::ExitCode;

use ha_conformance::Missing;
use ha_conformance::servers::{Program, need, run_trials_always_with, trial};
use libtest_mimic::Trial;

use site::{Site, Store};

/// Each scenario starts several processes.
const THREADS: usize = 8;

/// The short selection. It needs no server and no root.
const SHORT: [&str; 7] = [
    "failover::a_late_write_changes_nothing::file",
    "input::bad_input_names_its_remedy_and_touches_no_store::file",
    "operator::a_job_goes_on_after_a_kill_in_mid_run::file",
    "operator::an_item_can_be_buried_timed_out_paused_and_shown::file",
    "operator::serve_has_one_session_and_reads_its_file_again::file",
    "released::each_command_answers_as_it_did::file",
    "released::each_route_answers_as_it_did::file",
];

/// The scenarios that start or administer etcd themselves.
const ONLY_ON_ETCD: [&str; 9] = [
    "an_outage_takes_no_entry_out_of_a_file",
    "a_leader_outlasts_each_store_being_down",
    "an_address_outlasts_an_outage_of_one_of_two_stores",
    "a_node_whose_renewals_fail_starts_its_command_once_in_each_session",
    "doctor_finds_each_request_that_a_proxy_breaks",
    "a_store_that_is_away_changes_no_file",
    "an_address_is_never_on_two_hosts_and_the_client_follows",
    "doctor_knows_a_wrong_password_and_no_command_gets_the_right_one",
    "no_partition_runs_twice_on_three_hosts",
];

/// A test that gets a store of its own, once for each kind in `stores`.
struct Scenario {
    name: &'static str,
    run: fn(&Site),
    stores: &'static [Store],
    /// The required programs, and `root` if the scenario needs it.
    needs: &'static [&'static str],
}

/// Lists functions as scenarios: `name on STORES needs [..]`.
macro_rules! scenarios {
    ($($name:ident on $stores:ident $(needs $needs:expr)?,)*) => {
        pub(crate) const SCENARIOS: &[crate::Scenario] = &[$(crate::Scenario {
            name: stringify!($name),
            run: $name,
            stores: crate::site::$stores,
            needs: [$(&$needs as &[&str],)? &[] as &[&str]][0],
        }),*];
    };
}
use scenarios;

fn main() -> ExitCode {
    if let Some(exit) = containers::play_service() {
        return exit;
    }
    let modules = [
        ("address", address::SCENARIOS),
        ("answers", answers::SCENARIOS),
        ("containers", containers::SCENARIOS),
        ("crashes", crashes::SCENARIOS),
        ("dead_letters", dead_letters::SCENARIOS),
        ("dependencies", dependencies::SCENARIOS),
        ("deploy", deploy::SCENARIOS),
        ("failover", failover::SCENARIOS),
        ("giving_way", giving_way::SCENARIOS),
        ("inherited", inherited::SCENARIOS),
        ("input", input::SCENARIOS),
        ("jobs", jobs::SCENARIOS),
        ("listen", listen::SCENARIOS),
        ("metrics", metrics::SCENARIOS),
        ("moving", moving::SCENARIOS),
        ("mysql", mysql::SCENARIOS),
        ("operator", operator::SCENARIOS),
        ("outages", outages::SCENARIOS),
        ("parent", parent::SCENARIOS),
        ("names", names::SCENARIOS),
        ("partitions", partitions::SCENARIOS),
        ("permits", permits::SCENARIOS),
        ("problems", problems::SCENARIOS),
        ("promises", promises::SCENARIOS),
        ("registries", registries::SCENARIOS),
        ("released", released::SCENARIOS),
        ("released", released_routes::SCENARIOS),
        ("render", render::SCENARIOS),
        ("rollouts", rollouts::SCENARIOS),
        ("servers", servers::SCENARIOS),
        ("setup", setup::SCENARIOS),
        ("short_programs", short_programs::SCENARIOS),
        ("surroundings", surroundings::SCENARIOS),
        ("templates", templates::SCENARIOS),
        ("two_stores", two_stores::SCENARIOS),
        ("work_sets", work_sets::SCENARIOS),
        ("keys", keys::SCENARIOS),
    ];
    let other_store = other_store();
    let mut trials = if other_store.is_some() { Vec::new() } else { upgrade::trials() };
    trials.extend(broker::trials());
    trials.push(short_programs::benchmark());
    for (module, scenarios) in modules {
        for scenario in scenarios {
            trials
                .extend(scenario.stores(other_store).into_iter().map(|store| scenario.trial(module, store)));
        }
    }
    if ha_conformance::is_short_run() && other_store.is_none() {
        eprintln!("hactl: {} of {} scenarios; HA_TEST_ALL=1 runs all", SHORT.len(), trials.len());
        trials.retain(|trial| SHORT.contains(&trial.name()));
        assert_eq!(trials.len(), SHORT.len(), "a scenario of the short selection was renamed");
    } else if std::env::var_os("HA_TEST_ALL").is_some_and(|value| value == "rest") {
        trials.retain(|trial| !SHORT.contains(&trial.name()));
    }
    run_trials_always_with(&SHORT, THREADS, trials)
}

/// The store to use instead of etcd.
fn other_store() -> Option<Store> {
    let name = std::env::var("HA_TEST_STORE").ok()?;
    let store = [Store::ZooKeeper, Store::Redis, Store::Postgres, Store::Mysql]
        .into_iter()
        .find(|it| it.to_string() == name);
    assert!(store.is_some(), "HA_TEST_STORE is zk, redis, postgres or mysql");
    store
}

impl Scenario {
    fn stores(&self, other: Option<Store>) -> Vec<Store> {
        let can_move = self.stores.contains(&Store::Etcd) && !ONLY_ON_ETCD.contains(&self.name);
        other.map_or_else(|| self.stores.to_vec(), |other| can_move.then_some(other).into_iter().collect())
    }

    fn trial(&'static self, module: &str, store: Store) -> Trial {
        let name = format!("{module}::{}::{store}", self.name);
        let run = move || {
            self.check_needs();
            (self.run)(&Site::new(store));
        };
        if !site::is_soak() {
            return trial(name, &[], run);
        }
        // A hundred rounds exceed the time limit of a `trial`. Each wait has its own timeout.
        Trial::test(name, move || {
            run();
            Ok(())
        })
    }

    /// Marks the trial as ignored if the machine lacks a requirement.
    fn check_needs(&self) {
        for name in self.needs {
            need(if *name == "root" { root() } else { Program::find(name).map(drop) });
        }
    }
}

fn root() -> Result<(), Missing> {
    let unshare = std::process::Command::new("unshare").args(["--net", "true"]).output();
    if rustix::process::geteuid().is_root() && unshare.is_ok_and(|it| it.status.success()) {
        return Ok(());
    }
    Err(Missing::new("it needs root, with the right to make namespaces"))
}
