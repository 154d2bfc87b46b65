//! Reports the recipes whose requests do not get through.
//!
//! Recipes retry without a limit, so no caller sees these failures. Each engine notes its requests
//! and their answers in a [`Progress`]. After each renewal the supervisor asks all engines, and
//! reports what has changed. So a request needs no timer, and the rate of reports is bounded.
//!
//! A node without a session sends no requests. Its health and `Event::OpenFailed` report that.
//!
//! A missed heartbeat and work that does not stop also hold things up without an error, so they are
//! reported here too.

mod progress;
mod retries;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Mutex;
use std::time::Duration;

use serde::Serialize;

pub(crate) use progress::{Access, Progress, Subject};
pub(crate) use retries::Retries;

use super::events::Event;
use super::shared::Shared;
use crate::defects::{Bug, planted};
use crate::log;
use crate::stored::Kind;
use crate::sync::lock;
use crate::time::{Instant, Timestamp};
use crate::visible::Visible;

/// The most stalls that a node reports at a time. It may wait for thousands of locks.
const REPORTED_MAX: usize = 100;
/// How often the warning about a lasting stall is repeated.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// A recipe of this node that cannot do its work.
///
/// Usually its requests do not get through: either a retry cannot help until an operator acts, or
/// they have failed for a ttl. The recipe keeps trying. A node that withholds its candidacy or its
/// session for a missed [`Heartbeat`](crate::Heartbeat) has a stall too. So has one whose
/// revoked partition does not stop. Stalls appear in [`Health`](crate::Health) and as [`Event::Stalled`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Stall {
    /// `election`, `group`, `partitions`, `lock`, `slots`, `work-set`, `job`, `rate-limit`,
    /// `registry`, `store` or `session`.
    pub recipe: &'static str,
    /// The name of the election, lock, …
    pub name: String,
    /// The cause, for programs: `full`, `too-large`, `denied`, `refused`, `unavailable`,
    /// `no-answer`, `heartbeat` or `not-stopping`. An election on two stores also has `no-failover` and
    /// `not-paired`.
    pub cause: &'static str,
    /// The cause, for people. It is the latest error of the store, if there is one.
    pub message: String,
    /// When the trouble was first seen.
    pub since: Timestamp,
}

impl Stall {
    /// The stall of a missed heartbeat.
    pub(crate) fn of_heartbeat(recipe: &'static str, name: &str, message: String, shared: &Shared) -> Self {
        Self { recipe, name: name.to_owned(), cause: "heartbeat", message, since: shared.timestamp() }
    }

    /// The stall of work that has not ended in time.
    pub(crate) fn of_overdue_work(
        recipe: &'static str,
        name: &str,
        message: String,
        shared: &Shared,
    ) -> Self {
        Self { recipe, name: name.to_owned(), cause: "not-stopping", message, since: shared.timestamp() }
    }
}

impl fmt::Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?} has stalled: {}", self.recipe, self.name, self.message)
    }
}

/// The stalls that this node has reported, by recipe and name.
#[derive(Default)]
pub(crate) struct Stalls {
    found: Mutex<BTreeMap<(&'static str, String), Reported>>,
    /// Those of elections on two stores, by name. They cannot wait for the check after a renewal, because
    /// this store may be the one that is away.
    declared: Mutex<BTreeMap<String, Stall>>,
}

#[derive(Clone)]
struct Reported {
    stall: Stall,
    warned_at: Instant,
}

impl Stalls {
    pub(super) fn list(&self) -> Vec<Stall> {
        let mut stalls: Vec<Stall> = lock(&self.declared).values().cloned().collect();
        stalls.extend(lock(&self.found).values().map(|reported| reported.stall.clone()));
        stalls.truncate(REPORTED_MAX);
        stalls
    }

    /// Sets the cause and the message of the stall of an election on two stores, or ends it.
    pub(super) fn declare(&self, shared: &Shared, name: &str, stall: Option<(&'static str, String)>) {
        let recipe = Kind::Election.name_in_stalls();
        let mut declared = lock(&self.declared);
        let old = declared.remove(name);
        let since = old.as_ref().map_or_else(|| shared.timestamp(), |old| old.since);
        let new =
            stall.map(|(cause, message)| Stall { recipe, name: name.to_owned(), cause, message, since });
        declared.extend(new.clone().map(|new| (name.to_owned(), new)));
        let count =
            |stall: &Stall| (stall.cause, declared.values().filter(|it| it.cause == stall.cause).count());
        let counts: Vec<_> = old.iter().chain(&new).map(count).collect();
        drop(declared);

        for (cause, count) in counts {
            shared.meters().stalled(recipe, cause, u32::try_from(count).unwrap_or(u32::MAX));
        }
        if let Some(stall) = new {
            log::warn!(election = %Visible(name), cause = stall.cause, "{}", Visible(&stall.message));
            shared.emit(Event::Stalled(stall));
        } else if old.is_some() {
            log::warn!(recipe, name = %Visible(name), "the stall is over");
            shared.emit(Event::Resumed { recipe, name: name.to_owned() });
        }
    }

    /// Asks all engines, and reports the stalls that have begun, changed or ended. `of_session` is that
    /// of the session itself.
    pub(super) fn check(&self, shared: &Shared, of_session: Option<Stall>) {
        if planted(Bug::StallUnreported) {
            return;
        }
        let now = shared.runtime().now();
        let before = lock(&self.found).clone();
        let mut found = Vec::from_iter(of_session);
        found.extend(shared.listeners().iter().filter_map(|it| it.stall(now)));
        // A new stall must not push out a reported one, which would look like a recovery.
        found.sort_by_cached_key(|stall| !before.contains_key(&(stall.recipe, stall.name.clone())));
        let mut after = BTreeMap::new();
        let mut events = Vec::new();
        let mut warnings = Vec::new();
        for mut stall in found {
            let key = (stall.recipe, stall.name.clone());
            if after.len() == REPORTED_MAX || after.contains_key(&key) {
                continue;
            }
            let old = before.get(&key);
            stall.since = old.map_or(stall.since, |old| old.stall.since);
            let same = old.filter(|old| old.stall.cause == stall.cause);
            events.extend(same.is_none().then(|| Event::Stalled(stall.clone())));
            let warned_at = same.map(|same| same.warned_at).filter(|at| now < *at + WARN_EVERY);
            warnings.extend(warned_at.is_none().then(|| stall.clone()));
            after.insert(key, Reported { stall, warned_at: warned_at.unwrap_or(now) });
        }
        lock(&self.found).clone_from(&after);

        for Stall { recipe, name, cause, message: error, .. } in &warnings {
            log::warn!(recipe, name = %Visible(name), cause, %error, "work has stalled; retrying");
        }
        for (recipe, name) in before.keys().filter(|key| !after.contains_key(*key)) {
            // A log that shows only warnings must show the end too.
            log::warn!(recipe, name = %Visible(name), "the stall is over");
            events.push(Event::Resumed { recipe, name: name.clone() });
        }
        let labels = |reported: &Reported| (reported.stall.recipe, reported.stall.cause);
        let mut counts: BTreeMap<_, u32> = before.values().map(|it| (labels(it), 0)).collect();
        after.values().for_each(|it| *counts.entry(labels(it)).or_default() += 1);
        counts.into_iter().for_each(|((recipe, cause), count)| shared.meters().stalled(recipe, cause, count));
        events.into_iter().for_each(|event| shared.emit(event));
    }

    /// Forgets all stalls, because the coordinator has ended.
    pub(super) fn clear(&self, shared: &Shared) {
        let reported = std::mem::take(&mut *lock(&self.found));
        reported.values().for_each(|it| shared.meters().stalled(it.stall.recipe, it.stall.cause, 0));
    }
}
