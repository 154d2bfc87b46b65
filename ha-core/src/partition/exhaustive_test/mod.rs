//! Every order of events among up to three members and their assignor.

mod cluster;
mod role;

use crate::testing::model_test::{Bounds, assert_holds};
use cluster::Cluster;

/// All but one of the `members` share the `partitions`, and the last one is about to join.
fn before_a_join(members: usize, partitions: u32, bounds: Bounds) -> Cluster {
    Cluster::cold(members, partitions, bounds).before_last_join()
}

/// The `members` share one partition, and an operator is about to delete one of their entries.
fn before_a_removal(members: usize) -> Cluster {
    Cluster::cold(members, 1, Bounds::CALM).before_a_removal()
}

#[test]
fn a_member_joins_in_every_order() {
    assert_holds(before_a_join(2, 1, Bounds::TIMEOUT));
}

#[test]
#[ignore = "takes minutes; run `cargo xtask ci --full model`"]
fn a_partition_moves_in_every_order() {
    assert_holds(before_a_join(2, 2, Bounds::CALM));
    assert_holds(before_a_join(3, 1, Bounds::CALM));
}

#[test]
#[ignore = "takes minutes; run `cargo xtask ci --full model`"]
fn a_partition_has_one_owner_in_every_order_of_faults() {
    assert_holds(before_a_join(2, 1, Bounds::REFUSAL));
    assert_holds(before_a_removal(1));
}

#[cfg(feature = "defects")]
mod defects {
    use super::{Bounds, before_a_join, before_a_removal};
    use crate::defects::Bug;
    use crate::testing::model_test::assert_caught;

    #[test]
    fn the_search_catches_planted_defects() {
        for bug in [Bug::SilenceIsRelease, Bug::BareAck] {
            assert_caught(bug, before_a_join(2, 2, Bounds::CALM));
        }
        assert_caught(Bug::EvictedAtOnce, before_a_removal(2));
    }
}
