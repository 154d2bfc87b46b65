//! Partitions that the members of a group share.
//!
//! Most cases run their members on a [`Floor`](crate::floor::Floor), which records who runs each
//! partition. It fails the case if a partition runs twice or its token does not grow. So these
//! cases check that too, even where they only assert counts.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`assignment`] | `partitions::` | shares, weights, planners and bad input |
//! | [`moves`] | `partitions_moving::` | revoking, draining, restarts and successors |
//! | [`faults`] | `partitions_in_trouble::` | deaths, deleted entries, rollbacks, limits, layouts |
//! | [`counts`] | `partitions_counts::` | members that disagree about the count |

pub(super) mod assignment;
pub(super) mod counts;
pub(super) mod faults;
pub(super) mod moves;
