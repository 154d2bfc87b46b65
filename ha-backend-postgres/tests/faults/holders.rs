//! The tests that are the same for all servers.

use ha_conformance::servers::Test;

use crate::site::{TESTBED, start};

pub(crate) const TESTS: &[Test] = &[
    ("holders::no_two_overlap_while_some_are_killed_and_frozen", || {
        TESTBED.kill_and_freeze_holders(&start(&[]))
    }),
    ("holders::a_dropped_acquire_blocks_no_other_node", || TESTBED.drop_acquires(&start(&[]))),
    ("holders::a_dropped_campaign_blocks_no_other_node", || TESTBED.drop_campaigns(&start(&[]))),
];
