//! The coordinator and its session, on which every recipe stands.
//!
//! A node connects, registers its name, renews its session, and replaces it after a loss. Each
//! grant is valid only as long as that session is. These cases use a mutex or an election merely as
//! an example of a grant.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`connecting`] | `connecting::` | settings, their errors, and the record of a namespace |
//! | [`coordinator`] | `coordinator::` | replacing a session, heartbeats, idle cost, shutdown |
//! | [`grants`] | `grants::` | validity, loss and fences |
//! | [`stuck`] | `stuck::` | deadlines while the I/O thread is stuck |
//! | [`shutdown`] | `shutdown::` | what running work can still do in a shutdown and in a drain |
//! | [`takeover`] | `takeover::` | the name of a node after a restart, and duplicates |
//! | [`crash_detection`] | `crash_detection::` | a neighbour ends the session of a process that has exited |
//! | [`stalls`] | `stalls::` | work that stops is reported |
//! | [`streams`] | `streams::` | observers as streams |

pub(super) mod connecting;
pub(super) mod coordinator;
pub(super) mod crash_detection;
pub(super) mod grants;
pub(super) mod shutdown;
pub(super) mod stalls;
pub(super) mod streams;
pub(super) mod stuck;
pub(super) mod takeover;
