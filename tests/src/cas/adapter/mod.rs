//! Tests each rule of [`Objects`](ha_core::cas::Objects) on the adapter itself, without a backend.
//!
//! A rule is a function whose name states it. It runs once for each [`Call`] that it applies to,
//! in a new namespace. A failure names both.

mod call;
mod connection;
mod http;
mod namespaces;
mod probe;
mod reads;
mod swaps;
mod watches;

use std::sync::{Arc, mpsc};
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use libtest_mimic::{Completion, Failed, Trial};

use super::CasSetup;
use crate::harness::Missing;
use crate::servers::testbed::run_on_one_thread;
use crate::servers::{need, run_within, trial};
use call::Call;
use probe::Probe;

const NO_ADDRESS: &str =
    "the suite cannot break the connection; implement `CasSetup::server_address` and `store_via`";

/// The time after which a rule about HTTP counts as stuck, like any other trial.
const HTTP_RULE_MAX: Duration = Duration::from_secs(300);

struct Rule {
    module: &'static str,
    sentence: &'static str,
    calls: &'static [Call],
    test: fn(&Probe) -> LocalBoxFuture<'_, ()>,
}

/// Declares the rules of one file, each with the calls that it applies to.
macro_rules! rules {
    ($module:literal; $($name:ident: $calls:expr,)*) => {
        pub(super) const RULES: &[super::Rule] = &[$(super::Rule {
            module: $module,
            sentence: stringify!($name),
            calls: $calls,
            test: |probe| Box::pin($name(probe)),
        }),*];
    };
}
use rules;

/// One trial for each rule. A wait fails after `bound`.
pub(super) fn trials(setup: &Result<Arc<dyn CasSetup>, Missing>, bound: Duration) -> Vec<Trial> {
    let plain = |rule: &'static Rule| {
        let setup = setup.clone();
        trial(rule.name(), &[], move || rule.check(&need(setup), bound))
    };
    let with_proxy = |rule: &'static Rule| match setup.clone() {
        Ok(setup) if setup.server_address().is_none() => {
            Trial::ignorable_test(rule.name(), || Ok(Completion::ignored_with(NO_ADDRESS)))
        }
        Ok(setup) if rule.module == "http" => {
            Trial::ignorable_test(rule.name(), move || rule.check_if_http(setup, bound))
        }
        _ => plain(rule),
    };
    let direct = [namespaces::RULES, swaps::RULES, reads::RULES, watches::RULES].into_iter().flatten();
    direct.map(plain).chain(connection::RULES.iter().chain(http::RULES).map(with_proxy)).collect()
}

impl Rule {
    fn name(&self) -> String {
        format!("adapter::{}::{}", self.module, self.sentence)
    }

    fn check(&self, setup: &Arc<dyn CasSetup>, bound: Duration) {
        for call in self.calls {
            run_on_one_thread(async { (self.test)(&Probe::new(setup, self.sentence, *call, bound)).await });
        }
    }

    fn check_if_http(&'static self, setup: Arc<dyn CasSetup>, bound: Duration) -> Result<Completion, Failed> {
        let (ignore, ignored) = mpsc::channel();
        run_within(HTTP_RULE_MAX, move || {
            let probe = || Probe::new(&setup, self.sentence, Call::Leases, bound);
            if run_on_one_thread(async { http::is_spoken(&probe()).await }) {
                self.check(&setup, bound);
            } else {
                ignore.send("the adapter does not speak HTTP/1 without TLS").ok();
            }
        })?;
        Ok(ignored.try_recv().map_or(Completion::Completed, Completion::ignored_with))
    }
}
