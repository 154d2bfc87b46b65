//! Futures that are dropped wherever they are, at random.

use super::Test;
use super::site::{TESTBED, cluster};

pub(crate) const TESTS: &[Test] = &[
    ("dropped::an_acquire_dropped_at_any_of_200_polls_blocks_no_other_node", || {
        TESTBED.drop_acquires(&cluster())
    }),
    ("dropped::a_campaign_dropped_at_any_of_100_polls_blocks_no_other_node", || {
        TESTBED.drop_campaigns(&cluster())
    }),
];
