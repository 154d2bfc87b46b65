//! Scheduled jobs.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`schedule`] | `job::` | which times run; drains and shutdowns |
//! | [`outcomes`] | `job::` | how a run ends, and what a report shows of it |
//! | [`commands`] | `job::` | run now, pause, resume, delete |

pub(super) mod commands;
pub(super) mod outcomes;
pub(super) mod schedule;

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::inspect::JobInfo;
use ha_core::job::{Job, Schedule};
use ha_core::spi::Collection;

/// An interval that does not end during a case.
const AGES: Duration = Duration::from_secs(1 << 40);

fn job(node: &Coordinator, interval: Duration) -> Job {
    node.job("j", Schedule::every(interval).unwrap()).unwrap()
}

async fn info(node: &Coordinator) -> JobInfo {
    node.inspect().job("j").await.unwrap().found.unwrap()
}

/// One of the collections of the job.
fn collection(segment: &str) -> Collection {
    Collection::parse(&["job", "j", segment]).unwrap()
}
