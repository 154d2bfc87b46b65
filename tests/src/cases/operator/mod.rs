//! The tools of an operator: probes, reports and commands.
//!
//! A case lets nodes hold locks, lead or work. It then inspects or steers them, mostly from another
//! node, as `hactl` does.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`probe`] | `probe::` | the answers of health and leader probes |
//! | [`inspect`] | `inspect::` | reports of what exists and who holds it |
//! | [`backlog`] | `backlog::` | the figures that alerts need |
//! | [`problems`] | `problems::` | the list of problems, and the reports of tasks |
//! | [`terms`] | `terms::` | who has led, and why each term ended |
//! | [`dead_letters`] | `dead_letters::` | the attempts at an item; finding and mending dead letters |
//! | [`steer`] | `steer::` | commands: hand over, let go, drain, pause |

pub(super) mod backlog;
pub(super) mod dead_letters;
pub(super) mod inspect;
pub(super) mod probe;
pub(super) mod problems;
pub(super) mod steer;
pub(super) mod terms;
