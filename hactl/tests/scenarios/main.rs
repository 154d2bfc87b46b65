//! `hactl` as operators use it: real processes, on a file and on etcd, with nginx and HAProxy.
//!
//! With `HA_SOAK=1` the scenarios run their full counts and print their figures.
#![expect(clippy::unwrap_used, reason = "a scenario fails by panicking")]
#![expect(clippy::print_stdout, reason = "a soak prints its figures")]

mod address;
mod failover;
mod input;
mod operator;
mod parent;
mod render;
mod site;

use std::process::ExitCode;

use ha_conformance::servers::Program;
use libtest_mimic::{Arguments, Completion, Trial};

use site::{Site, Store};

/// A test that gets a store of its own, once for each kind in `stores`.
struct Scenario {
    name: &'static str,
    run: fn(&Site),
    stores: &'static [Store],
    /// Programs, and `root`.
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
    let modules = [
        ("address", address::SCENARIOS),
        ("failover", failover::SCENARIOS),
        ("input", input::SCENARIOS),
        ("operator", operator::SCENARIOS),
        ("parent", parent::SCENARIOS),
        ("render", render::SCENARIOS),
    ];
    let mut trials = Vec::new();
    for (module, scenarios) in modules {
        for scenario in scenarios {
            trials.extend(scenario.stores.iter().map(|store| trial(module, scenario, *store)));
        }
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

fn trial(module: &str, scenario: &'static Scenario, store: Store) -> Trial {
    Trial::ignorable_test(format!("{module}::{}::{store}", scenario.name), move || {
        let server = (store == Store::Etcd).then_some(&"etcd");
        match scenario.needs.iter().chain(server).find_map(|need| missing(need)) {
            Some(missing) if std::env::var("HA_TEST_REQUIRE").is_ok_and(|it| it == "1") => {
                Err(missing.into())
            }
            Some(missing) => Ok(Completion::ignored_with(missing)),
            None => {
                (scenario.run)(&Site::new(store));
                Ok(Completion::Completed)
            }
        }
    })
}

fn missing(need: &str) -> Option<String> {
    match need {
        "root" => {
            let unshare = std::process::Command::new("unshare").args(["--net", "true"]).output();
            let is_root = rustix::process::geteuid().is_root() && unshare.is_ok_and(|it| it.status.success());
            (!is_root).then(|| "it needs root, with the right to make namespaces".to_owned())
        }
        program => Program::find(program).err().map(|missing| missing.to_string()),
    }
}
