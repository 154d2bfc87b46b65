//! `ha-postgres` on three hosts, with real servers and clients that write continuously.
//!
//! Each scenario re-executes this program in its own namespaces. A failed scenario keeps its logs.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod broken;
mod clients;
mod faults;
mod hosts;
mod mishaps;
mod repairs;
mod settings;

use std::path::Path;
use std::pin::Pin;
use std::process::{Command, ExitCode};

use ha_conformance::Missing;
use ha_conformance::servers::{Folder, Test, need, run_trials, trial, trials};
use libtest_mimic::{Arguments, Trial};

use clients::the_judge_notices_two_servers_that_acknowledge_writes;
use mishaps::bad_settings_are_refused_with_advice;

/// The environment variable that sets the number of rounds of a soak test.
const ROUNDS: &str = "HA_SOAK_ROUNDS";

/// The package of `pg_dump` also has `pg_basebackup`.
const TOOLS: &[&str] = &["etcd", "ip", "pg_dump-15", "postgres-15"];

type Scenario = (&'static str, fn(&Path) -> Pin<Box<dyn Future<Output = ()> + '_>>);

macro_rules! scenarios {
    ($($module:ident::$name:ident),+ $(,)?) => {
        &[$((concat!(stringify!($module), "::", stringify!($name)), |logs| Box::pin($module::$name(logs)))),+]
    };
}

/// The short test selection runs only the first scenario.
const SCENARIOS: &[Scenario] = scenarios![
    faults::no_acknowledged_row_is_lost_and_one_server_acknowledges,
    faults::the_judge_catches_a_proxy_that_does_not_cut,
    faults::the_judge_catches_a_sentinel_that_promotes_a_replica_which_lags,
    mishaps::without_a_fit_replica_nothing_is_acknowledged_or_promoted,
    mishaps::a_foreign_or_torn_data_folder_is_never_used_or_deleted,
    mishaps::a_store_that_was_restored_or_emptied_costs_no_row,
    mishaps::a_replica_whose_log_was_recycled_takes_a_new_copy,
    mishaps::lock_files_from_before_a_reboot_keep_no_server_down,
    repairs::init_refuses_a_replica_that_lags_also_in_a_new_store,
    repairs::a_former_primary_whose_log_was_recycled_takes_a_new_copy,
    repairs::a_copy_confirms_no_commit_and_is_not_repeated_without_end,
    settings::what_users_set_or_fill_neither_stops_nor_causes_a_failover,
];

const WITHOUT_SERVERS: &[Test] = ha_conformance::tests!("plain":
    bad_settings_are_refused_with_advice,
    the_judge_notices_two_servers_that_acknowledge_writes,
);

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let tokio = || tokio::runtime::Runtime::new().unwrap();
    match &arguments[..] {
        [flag, part @ ..] if flag == "--broken" => {
            tokio().block_on(broken::run(part.iter().cloned())).unwrap()
        }
        [flag, name, logs] if flag == "--inside" => {
            tokio().block_on(SCENARIOS.iter().find(|it| it.0 == name).unwrap().1(Path::new(logs)));
        }
        _ => return run_trials(1, selection()),
    }
    ExitCode::SUCCESS
}

fn selection() -> Vec<Trial> {
    if std::env::var_os(ROUNDS).is_some() {
        // A `trial` would time out after five minutes.
        let soak = || {
            start_inside(SCENARIOS[0].0);
            Ok(())
        };
        return vec![Trial::test(SCENARIOS[0].0, soak)];
    }
    let is_filtered = Arguments::from_args().filter.is_some();
    let count = if is_filtered || std::env::var_os("HA_TEST_ALL").is_some() { SCENARIOS.len() } else { 1 };
    let scenarios =
        SCENARIOS[..count].iter().map(|&(name, _)| trial(name, TOOLS, move || start_inside(name)));
    scenarios.chain(trials(&[], &[WITHOUT_SERVERS])).collect()
}

fn start_inside(name: &str) {
    if !rustix::process::geteuid().is_root() {
        return need(Err(Missing::new("network namespaces need root")));
    }
    let logs = Folder::new("failover");
    let mut inside = Command::new("setpriv");
    inside.args(["--pdeathsig=KILL", "unshare", "--net", "--pid", "--mount-proc", "--kill-child"]);
    // The shell is PID 1, and reaps the servers. PostgreSQL mistakes a zombie for a live server.
    inside.args(["sh", "-c", "\"$@\"; exit $?", "sh"]).arg(std::env::current_exe().unwrap());
    assert!(inside.args(["--inside", name]).arg(logs.path()).status().unwrap().success());
}
