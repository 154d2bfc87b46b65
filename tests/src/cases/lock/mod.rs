//! Mutexes, read-write locks and semaphores.
//!
//! All three keep a queue with one entry for each holder or waiter. A case reads that queue through
//! a plain session, the `judge`, to learn that a waiter is queued or that nothing is left behind.
//! The last three files break a mutex and an election in the same ways, so they hold the cases of
//! both.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`mutex`] | `mutex::` | exclusion, order, tries and releases |
//! | [`rw_lock`] | `rw_lock::` | readers and writers |
//! | [`downgrade`] | `downgrade::` | a writer that downgrades to a reader |
//! | [`semaphore`] | `semaphore::` | permits |
//! | [`shared_faults`] | `sharing::` | read-write locks and semaphores under faults |
//! | [`schedulers`] | `schedulers::` | a semaphore among processes that are killed |
//! | [`lock_all`] | `lock_all::` | several mutexes at once |
//! | [`load`] | `lock_load::` | backlogs, polling, changing permits, and the causes of timeouts |
//! | [`cancellation`] | `cancellation::` | calls that are dropped at each await |
//! | [`crashes`] | `crashes::` | dead nodes, broken connections, deleted entries |
//! | [`rollback`] | `forgetting::` | a store that has lost commits |

pub(super) mod cancellation;
pub(super) mod crashes;
pub(super) mod downgrade;
pub(super) mod load;
pub(super) mod lock_all;
pub(super) mod mutex;
pub(super) mod rollback;
pub(super) mod rw_lock;
pub(super) mod schedulers;
pub(super) mod semaphore;
pub(super) mod shared_faults;

use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, name};

/// How many poll counts a case tries. A call needs fewer polls than this, yields included.
const POLLS: usize = 24;

/// Makes the next `count` commits of `node` lose their reply, lose their request or arrive late, in
/// turn. Some pass in between.
async fn disturb_commits(cx: &Context, node: &str, count: usize) {
    let each = [
        CommitFault::LoseReply,
        CommitFault::Pass,
        CommitFault::LoseRequest,
        CommitFault::Pass,
        CommitFault::Delay(cx.ttl() / 30),
    ];
    cx.inject(Fault::Commits(name(node), each.into_iter().cycle().take(count).collect())).await;
}
