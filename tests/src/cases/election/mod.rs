//! Leader elections.
//!
//! These cases check who becomes the leader, and how a term ends. The faults of an election stand
//! beside those of the mutex, in `cancellation`, `crashes` and `rollback` of [`lock`](super::lock).
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`terms`] | `election::` | terms, ranks, predecessors and observers |
//! | [`leadership`] | `leadership::` | work as the leader, transfers and losses |

pub(super) mod leadership;
pub(super) mod terms;
