//! The tests of this target, tested: on a backend with one defect each of these fails.

use std::time::Duration;

use ha_conformance::history::Recipe;
use ha_conformance::servers::broken::{Defect, fails_with, with};
use ha_conformance::servers::holder::Work;
use ha_conformance::verbs::Verbs as _;
use ha_core::spi::{Collection, Name};

use super::Test;
use super::site::{self, LONG, TESTBED, TTL};
use super::{batches, compaction, late};

pub(crate) const TESTS: &[Test] = &[
    ("broken::a_copy_that_is_not_fenced_off_is_caught", repeats),
    ("broken::a_late_copy_of_a_batch_is_caught", repeats_batches),
    ("broken::a_gap_that_is_passed_over_is_caught", passes_over_gaps),
    ("broken::an_unanswered_renewal_is_caught", || TESTBED.catch_blind_renewals(&site::cluster())),
    ("broken::a_place_that_is_left_behind_is_caught", leaves_places),
];

fn repeats() {
    let etcd = site::cluster();
    fails_with("a late copy was applied", || {
        late::late_copies_on(&etcd, &|backend| with(Defect::Repeats, backend))
    });
}

fn repeats_batches() {
    let etcd = batches::server();
    fails_with("a late copy was applied", || {
        batches::late_copy_on(&etcd, &|backend| with(Defect::Repeats, backend))
    });
}

fn passes_over_gaps() {
    let etcd = site::cluster();
    let broken = |backend| with(Defect::PassesOverGaps, backend);
    fails_with("the watch does not catch up", || compaction::during_a_gap_of(&etcd, &broken, TTL * 3));
}

fn leaves_places() {
    let etcd = site::cluster();
    let scene = TESTBED.scene(&etcd);
    let (held, pause) = (Duration::from_millis(60), Duration::from_millis(30));
    let mut holder = scene.start("a", 1, Work::take_turns(Recipe::Mutex, "shared", 1, held, pause));
    holder.wait_for_grant(2, LONG);
    holder.end();
    site::runtime().block_on(async {
        let session = site::session(&*site::connect(scene.url()), "ghost").await;
        let place = Collection::parse(&["lock", "shared"]).unwrap().key(Name::parse("place").unwrap());
        session.own(&place, "").await;
    });
    scene.find_ghosts(&*site::connect(scene.url()), Duration::from_millis(100));
    fails_with("L6", || drop(scene.judge(&TESTBED.bounds())));
}
