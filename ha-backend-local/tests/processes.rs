//! Real processes on one file, which are killed and frozen. Their histories go through the checkers
//! of the suite.
//!
//! These tests judge only order and outcome, so that they pass on any busy machine. `local_faults`
//! has the tests with time bounds, and those that need root.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use ha_backend_local::{LocalBackend, LocalConfig};
use ha_conformance::history::{Event, Recipe};
use ha_conformance::invariants::Bounds;
use ha_conformance::servers::holder::{self, Holder, Site, Work};
use ha_conformance::servers::testbed::{LONG, NAMESPACE, wait_for_more_grants};
use ha_conformance::servers::{Folder, Scene, Test, run_trials, trials};
use ha_core::StoreUrl;
use ha_core::spi::Backend;

const TESTS: &[Test] = &[
    ("a_killed_holder_is_replaced_before_its_ttl", || killed(Recipe::Mutex)),
    ("a_killed_leader_is_replaced_before_its_ttl", || killed(Recipe::Election)),
    ("no_grants_overlap_while_busy_processes_are_killed_and_restarted", restarted),
    ("a_frozen_leader_is_replaced_and_notices_its_loss", frozen),
];

/// A ttl that outlasts every wait.
const FOR_EVER: Duration = Duration::from_secs(600);

fn main() -> ExitCode {
    holder::main(connect).unwrap_or_else(|| run_trials(TESTS.len(), trials(&[], &[TESTS])))
}

fn killed(recipe: Recipe) {
    judged(FOR_EVER, |scene| {
        let mut first = scene.start("a", 1, Work::hold(recipe, "m"));
        first.wait_for_grant(1, LONG);
        let mut second = scene.start("b", 1, Work::hold(recipe, "m"));
        second.wait_for("asked", 1, LONG, |event| matches!(event, Event::Asked { .. }));
        first.kill();
        second.wait_for_grant(1, LONG);
        second.end();
    });
}

fn restarted() {
    judged(FOR_EVER, |scene| {
        let turns = || Work::take_turns(Recipe::Mutex, "m", 1, Duration::from_millis(5), Duration::ZERO);
        let start = |node: usize, life| scene.start(&format!("node-{node}"), life, turns());
        let mut holders = [0, 1, 2].map(|node| start(node, 1));
        for node in 0..holders.len() {
            wait_for_more_grants(&mut holders, 3);
            holders[node].kill();
            holders[node] = start(node, 2);
        }
        wait_for_more_grants(&mut holders, 3);
        holders.iter_mut().for_each(Holder::end);
    });
}

fn frozen() {
    judged(Duration::from_secs(3), |scene| {
        let mut first = scene.start("a", 1, Work::hold(Recipe::Election, "m"));
        first.wait_for_grant(1, LONG);
        let mut second = scene.start("b", 1, Work::hold(Recipe::Election, "m"));
        second.wait_for("asked", 1, LONG, |event| matches!(event, Event::Asked { .. }));
        first.freeze();
        second.wait_for_grant(1, LONG);
        first.thaw();
        first.wait_for_loss(LONG);
        second.end();
        first.wait_for_grant(2, LONG);
        first.end();
    });
}

/// Runs `test` on a new file, and checks its history.
fn judged(ttl: Duration, test: impl FnOnce(&Scene)) {
    let folder = Folder::new("local");
    let url = format!("local://{}/ha.db?timeout=60s", folder.path().display());
    let scene = Scene::new(Site::new(url, NAMESPACE, ttl));
    test(&scene);
    let (mut bounds, long) = (Bounds::new(ttl), u64::try_from(LONG.as_nanos()).unwrap());
    (bounds.loss_notice, bounds.recovery, bounds.expiry_slack) = (long, long, long);
    (bounds.visible, bounds.commit_time) = (long, long);
    scene.judge(&bounds);
}

fn connect(url: &str) -> Arc<dyn Backend> {
    Arc::new(LocalBackend::new(LocalConfig::from_url(&StoreUrl::parse(url).unwrap()).unwrap()))
}
