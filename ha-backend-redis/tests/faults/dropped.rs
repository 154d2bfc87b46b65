//! Futures that are dropped wherever they are, at random.

use crate::site::{TESTBED, Test, one};

pub(crate) const TESTS: &[Test] = &[
    ("dropped::an_acquire_dropped_at_any_of_200_polls_blocks_nobody", || TESTBED.drop_acquires(&one())),
    ("dropped::a_campaign_dropped_at_any_of_100_polls_blocks_nobody", || TESTBED.drop_campaigns(&one())),
];
