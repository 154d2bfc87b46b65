//! All cases of the suite. A backend runs them through [`Suite`](crate::Suite), and lists none.
//!
//! A case is an async function that checks one numbered guarantee of the guide, and fails by
//! panicking. Each file begins with a table of its cases, their guarantees and their needs.
//!
//! The name of a case is the prefix in that table and the name of its function, as in
//! `guards::absent_refuses_an_existing_entry`. Filters and mutants use these names, so the prefix
//! does not depend on the path of the file. The `mod.rs` of each folder lists its prefixes.
//!
//! | module | subject |
//! |---|---|
//! | `contract` | the backend alone: transactions, listings, sessions and watches |
//! | `session` | the coordinator: connecting, grants, takeover and shutdown |
//! | `lock` | mutexes, read-write locks and semaphores |
//! | `election` | leader elections |
//! | `group` | members, views and barriers |
//! | `registry` | entries that live as long as their node |
//! | `partition` | assigning and moving partitions |
//! | `store` | the entries of the service itself |
//! | `work_set` | work-sets and slots |
//! | `rate` | rate limits |
//! | `operator` | probes, reports and commands |
//! | `job` | scheduled jobs |
//! | `moving`, `backups` | moves; backups and restores |
//!
//! Helpers for the cases of one folder stand in its `mod.rs`, and those for several in `common`.

mod backups;
mod common;
mod contract;
mod election;
mod group;
mod job;
mod lock;
mod moving;
mod operator;
mod partition;
mod rate;
mod registry;
mod session;
mod store;
mod work_set;

use crate::case::Case;

// The order of the files matters: the short selection takes the first case of each guarantee.
const CONTRACT: &[&[Case]] = &[
    contract::guards::CASES,
    contract::incarnations::CASES,
    contract::txn::CASES,
    contract::reads::CASES,
    contract::names::CASES,
    contract::collections::CASES,
    contract::clock::CASES,
    contract::sessions::CASES,
    contract::expiry::CASES,
    contract::watch::CASES,
    contract::exactly_once::CASES,
    contract::rollback::CASES,
];

const RECIPES: &[&[Case]] = &[
    session::connecting::CASES,
    session::coordinator::CASES,
    session::grants::CASES,
    session::streams::CASES,
    session::stuck::CASES,
    session::shutdown::CASES,
    lock::mutex::CASES,
    lock::rw_lock::CASES,
    lock::downgrade::CASES,
    lock::semaphore::CASES,
    lock::shared_faults::CASES,
    lock::schedulers::CASES,
    lock::lock_all::CASES,
    lock::load::CASES,
    election::terms::CASES,
    election::sick::CASES,
    election::leadership::CASES,
    election::heartbeats::CASES,
    election::outages::CASES,
    election::two_stores::CASES,
    session::takeover::CASES,
    session::crash_detection::CASES,
    group::membership::CASES,
    group::views::CASES,
    group::faults::CASES,
    partition::assignment::CASES,
    partition::moves::CASES,
    partition::planners::CASES,
    partition::faults::CASES,
    partition::fences::CASES,
    partition::counts::CASES,
    partition::endings::CASES,
    lock::cancellation::CASES,
    lock::crashes::CASES,
    lock::rollback::CASES,
    store::entries::CASES,
    store::faults::CASES,
    store::fence::CASES,
    store::watch::CASES,
    operator::probe::CASES,
    work_set::claims::CASES,
    work_set::slots::CASES,
    work_set::settling::CASES,
    work_set::waiting::CASES,
    work_set::faults::CASES,
    work_set::outages::CASES,
    work_set::tolerance::CASES,
    work_set::input::CASES,
    work_set::rollback::CASES,
    work_set::takes::CASES,
    work_set::order::CASES,
    work_set::model::CASES,
    work_set::options::CASES,
    work_set::runner::CASES,
    work_set::batching::CASES,
    work_set::keeping::CASES,
    work_set::sick::CASES,
    work_set::scale::CASES,
    work_set::changes::CASES,
    work_set::successors::CASES,
    work_set::keys::CASES,
    work_set::key_limits::CASES,
    work_set::headers::CASES,
    work_set::limits::CASES,
    work_set::ending::CASES,
    rate::CASES,
    operator::inspect::CASES,
    operator::backlog::CASES,
    operator::problems::CASES,
    operator::terms::CASES,
    operator::dead_letters::CASES,
    operator::steer::CASES,
    job::schedule::CASES,
    job::outcomes::CASES,
    job::commands::CASES,
    group::barrier::CASES,
    partition::recovery::CASES,
    partition::names::CASES,
    partition::deployments::CASES,
    partition::sick::CASES,
    session::stalls::CASES,
    moving::CASES,
    backups::CASES,
    registry::CASES,
];

/// All cases, always in the same order.
// Inlined in optimised builds, so that only a program that runs the cases generates their code.
// Benchmarks and the simulator do not. Debug builds generate it once, for all test programs.
#[cfg_attr(not(debug_assertions), inline)]
pub fn all() -> impl Iterator<Item = &'static Case> {
    of_contract().chain(RECIPES.iter().copied().flatten())
}

/// The cases that test a backend without a recipe.
#[cfg_attr(not(debug_assertions), inline)]
pub(crate) fn of_contract() -> impl Iterator<Item = &'static Case> {
    CONTRACT.iter().copied().flatten()
}

/// The case called `name`.
#[must_use]
#[cfg_attr(not(debug_assertions), inline)]
pub fn find(name: &str) -> Option<&'static Case> {
    all().find(|case| case.name == name)
}
