//! Work-sets and slots.
//!
//! A work-set is a job queue with deduplication: a producer adds items, and a worker claims and
//! settles them. Some backends choose the items of a claim themselves. On those, a full run repeats
//! each case whose name begins with `work_set` without that capability.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`claims`] | `work_set::` | adding, claiming and completing |
//! | [`slots`] | `slots::` | one ordinal for each process |
//! | [`settling`] | `work_set_settling::` | failures, deadlines, dead letters and retention |
//! | [`waiting`] | `work_set_waiting::` | idle workers and streams |
//! | [`faults`] | `work_set_in_trouble::` | dead workers, lost replies and dropped calls |
//! | [`input`] | `work_set_input::` | bad input and unreadable entries |
//! | [`rollback`] | `work_set_forgetting::` | a store that has lost commits |
//! | [`takes`] | `work_set_takes::` | which items a claim takes, and its cost |
//! | [`order`] | `work_set_order::` | backlogs, starvation and poison items |
//! | [`model`] | `work_set_model::` | random steps, compared with a plain queue |
//! | [`options`] | `work_set_options::` | handles with different options, and exact payloads |

pub(super) mod claims;
pub(super) mod faults;
pub(super) mod input;
pub(super) mod model;
pub(super) mod options;
pub(super) mod order;
pub(super) mod rollback;
pub(super) mod settling;
pub(super) mod slots;
pub(super) mod takes;
pub(super) mod waiting;
