//! The same on a newer release: what depends on how the servers do things.

use ha_conformance::servers::etcd::Etcd;

use super::site::TESTBED;
use super::{Test, compaction, late, security, site};

pub(crate) const TESTS: &[Test] = &[
    ("newer::no_holders_overlap_while_the_leader_and_each_other_member_is_killed", || {
        TESTBED.kill_each_member(&cluster());
    }),
    ("newer::no_holders_overlap_while_the_leader_is_frozen_and_goes_on_again_and_again", || {
        TESTBED.freeze_leaders_briefly(&cluster());
    }),
    ("newer::a_copy_that_arrives_when_its_guard_is_true_again_is_not_applied", || {
        late::late_copies_on(&cluster(), &|backend| backend);
    }),
    ("newer::a_watch_misses_nothing_that_was_compacted_while_it_was_interrupted", || {
        compaction::during_a_gap_of(&cluster(), &|backend| backend, site::LONG);
    }),
    ("newer::a_user_that_loses_its_rights_loses_what_it_holds_in_time_and_goes_on_once_it_has_them", || {
        security::lost_rights(&cluster());
    }),
];

fn cluster() -> Etcd {
    site::start(Etcd::builder().program("etcd-3.5").members(3))
}
