//! Waits in the server until the watches of a session have something to read, by `hatk_wait_v2`.
//!
//! A wait is only a hint. The watches read when it ends, and also if it does not. A call cannot be
//! interrupted, so a new watch needs a second wait, and beyond that the watches poll.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::log;
use ha_core::runtime::Instant;
use ha_core::spi::Revision;
use tokio::sync::Notify;

use crate::session::SessionInner;

/// The most waits of a session at a time. Each has a connection.
const WAITS_MAX: usize = 2;
/// The procedure ends within this time.
const LONGEST: Duration = Duration::from_secs(2);
/// After a wait has failed, the watches poll for this long.
const REST: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Waits {
    state: Mutex<State>,
    /// Is notified when a wait ends.
    ended: Arc<Notify>,
}

#[derive(Debug, Default)]
struct State {
    /// The checksums of each wait that is under way.
    running: Vec<BTreeSet<u32>>,
    failed: Option<Instant>,
}

impl Waits {
    pub(crate) fn new(ended: Arc<Notify>) -> Arc<Self> {
        Arc::new(Self { state: Mutex::default(), ended })
    }

    /// Returns whether a wait will end when an entry with one of the `checksums` changes after
    /// `seen`. It begins one if it needs to and can.
    pub(crate) fn cover(
        self: &Arc<Self>,
        session: &Arc<SessionInner>,
        seen: Revision,
        checksums: BTreeSet<u32>,
    ) -> bool {
        let mut state = lock(&self.state);
        if state.running.iter().any(|running| running.is_superset(&checksums)) {
            return true;
        }
        if state.running.len() >= WAITS_MAX
            || state.failed.is_some_and(|at| session.context.now() < at + REST)
        {
            return false;
        }
        let Some(mut connection) = session.pool.spare() else { return false };
        state.running.push(checksums.clone());
        drop(state);
        let waits = Arc::clone(self);
        let owner = Arc::clone(session);
        session.context.spawn("mysql-wait", async move {
            let watched = Vec::from_iter(checksums.iter().map(u32::to_string)).join(",");
            let alone = owner.config().poll.min(LONGEST / 2).as_secs_f64();
            let sql = format!(
                "call hatk_wait_v2({},{},{},'{watched}',{alone})",
                owner.space,
                owner.number,
                seen.as_u64()
            );
            let answer = tokio::select! {
                biased;
                () = owner.context.end().begun() => return,
                answer = connection.query_lasting("wait for a change", &sql, LONGEST) => answer,
            };
            match answer {
                Ok(_) => owner.pool.put(connection),
                Err(failure) => {
                    log::debug!(error = %failure.error, "the watches poll for a while");
                    lock(&waits.state).failed = Some(owner.context.now());
                }
            }
            lock(&waits.state).running.retain(|running| *running != checksums);
            waits.ended.notify_one();
        });
        true
    }
}
