//! Servers that die, freeze and come back while processes hold things.

use super::Test;
use super::site::{TESTBED, TTL, ensemble};

pub(crate) const TESTS: &[Test] = &[
    ("members::nobody_overlaps_while_the_leader_and_each_other_member_is_killed", || {
        TESTBED.kill_each_member(&ensemble());
    }),
    ("members::no_grant_is_lost_by_a_rolling_restart", || TESTBED.restart_each_member(&ensemble())),
    ("members::a_session_survives_a_leader_that_is_frozen", || TESTBED.freeze_the_leader(&ensemble(), TTL)),
    // Longer than a grant is valid without a renewal.
    ("members::a_session_survives_each_member_that_is_frozen", || {
        TESTBED.freeze_each_member(&ensemble(), TTL * 3 / 5);
    }),
    ("members::nobody_overlaps_while_the_leader_is_frozen_and_goes_on_again_and_again", || {
        TESTBED.freeze_leaders_briefly(&ensemble());
    }),
    ("members::nobody_overlaps_while_holders_are_killed_and_frozen", || {
        TESTBED.kill_and_freeze_holders(&ensemble());
    }),
    ("members::while_there_is_no_majority_nobody_is_granted_anything", || {
        TESTBED.freeze_the_majority(&ensemble());
    }),
];
