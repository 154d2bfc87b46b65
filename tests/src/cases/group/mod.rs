//! Groups and their members.
//!
//! A member is an entry that its session owns, and a view is what one node knows of all members.
//! Most cases change a member on one node, and wait until the view of another node shows it.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`membership`] | `membership::` | joining, profiles and leaving |
//! | [`views`] | `views::` | changes, waits and the status that operators set |
//! | [`faults`] | `members_in_trouble::` | dead and cut-off members, dropped calls, rollbacks |
//! | [`barrier`] | `barrier::` | waiting until the members have a version |

pub(super) mod barrier;
pub(super) mod faults;
pub(super) mod membership;
pub(super) mod views;
