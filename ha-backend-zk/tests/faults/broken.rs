//! The tests of this target, tested: on a backend with one defect each of these fails.

use ha_conformance::servers::broken::{Defect, failure_of, with};

use super::site;
use super::site::TESTBED;
use super::{Test, commits, links};

pub(crate) const TESTS: &[Test] = &[
    ("broken::a_copy_that_nobody_kills_is_caught", repeats),
    ("broken::a_renewal_that_nobody_answered_is_caught", || TESTBED.catch_blind_renewals(&site::ensemble())),
    ("broken::a_session_that_does_not_ask_whether_it_is_over_is_caught", asks_nobody),
];

fn repeats() {
    let zookeeper = site::ensemble();
    let failure =
        failure_of(|| commits::late_copies_on(&zookeeper, &|backend| with(Defect::Repeats, backend)));
    assert!(failure.contains("a late copy was applied"), "it fails for another reason: {failure}");
}

fn asks_nobody() {
    let failure = failure_of(|| links::unanswered_on(&|backend| with(Defect::RenewsBlindly, backend)));
    assert!(failure.contains("nobody tells the holder"), "it fails for another reason: {failure}");
}
