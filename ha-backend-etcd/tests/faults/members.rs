//! Members that die, freeze and come back while processes hold things.

use std::time::Duration;

use super::Test;
use super::site::{TESTBED, cluster};

pub(crate) const TESTS: &[Test] = &[
    ("members::no_holders_overlap_while_the_leader_and_each_other_member_is_killed", || {
        TESTBED.kill_each_member(&cluster());
    }),
    ("members::no_grant_is_lost_by_a_rolling_restart", || TESTBED.restart_each_member(&cluster())),
    // A renewal is sent every second, and its member waits for the frozen leader for 7 s.
    ("members::a_session_survives_a_leader_that_is_frozen_with_a_renewal_in_flight", || {
        TESTBED.freeze_the_leader(&cluster(), Duration::from_secs(8));
    }),
    ("members::no_holders_overlap_while_the_leader_is_frozen_and_goes_on_again_and_again", || {
        TESTBED.freeze_leaders_briefly(&cluster());
    }),
    ("members::no_holders_overlap_while_holders_are_killed_and_frozen", || {
        TESTBED.kill_and_freeze_holders(&cluster());
    }),
    ("members::while_there_is_no_majority_nothing_is_granted", || {
        TESTBED.freeze_the_majority(&cluster());
    }),
];
