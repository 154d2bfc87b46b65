//! Checks the tests of this program: each has to fail on a backend with one defect.

use ha_conformance::servers::broken::{Defect, fails_with, with};
use ha_conformance::servers::zookeeper::ZooKeeper;

use super::site::{self, TESTBED, Wrap};
use super::{Test, batches, commits, links};

pub(crate) const TESTS: &[Test] = &[
    ("broken::a_copy_that_nobody_kills_is_caught", || repeats(commits::late_copies_on)),
    ("broken::a_late_copy_of_a_batch_is_caught", || repeats(batches::late_copy_on)),
    ("broken::a_renewal_that_nobody_answered_is_caught", || TESTBED.catch_blind_renewals(&site::ensemble())),
    ("broken::a_session_that_does_not_ask_whether_it_is_over_is_caught", never_asks),
];

fn repeats(test: fn(&ZooKeeper, Wrap<'_>)) {
    let zookeeper = site::ensemble();
    fails_with("a late copy was applied", || test(&zookeeper, &|backend| with(Defect::Repeats, backend)));
}

fn never_asks() {
    fails_with("the holder is not told", || {
        links::unanswered_on(&|backend| with(Defect::RenewsBlindly, backend))
    });
}
