//! Applies the rule for failing work to work that should last as long as its grant. Rust, Python and `hactl`
//! share it for leaders and slots. It is no interface for services.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub use crate::session::failures::FailureLog;
pub use crate::streak::{Rule, Streak};

use crate::runtime::{Instant, Runtime};
use crate::streak::Memo;
use crate::sync::lock;

/// How long other nodes go first after the latest failure of a node that is to blame, by default.
pub const HOLD_BACK: Duration = Duration::from_secs(10 * 60);
/// Why a term ends whose work has returned without an error.
pub const RETURNED: &str = "its work has returned";

/// The failures of one piece of work on this node, also those of its earlier processes.
#[derive(Debug)]
pub struct Supervisor {
    runtime: Arc<dyn Runtime>,
    /// Where the streak is stored, and the name of the work within its recipe.
    log: Option<(FailureLog, String)>,
    hold_back: Duration,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    streak: Streak,
    held_back_until: Option<Instant>,
}

impl Supervisor {
    /// Begins without a failure.
    #[must_use]
    pub fn new(log: FailureLog, part: &str, rule: Rule, hold_back: Duration) -> Self {
        let runtime = Arc::clone(log.shared().runtime());
        Self { log: Some((log, part.to_owned())), ..Self::of_process(runtime, rule, hold_back) }
    }

    /// Stores nothing. That suits a slot or a lock: a waiter takes it at once, so a node that
    /// returns displaces none.
    #[must_use]
    pub fn of_process(runtime: Arc<dyn Runtime>, rule: Rule, hold_back: Duration) -> Self {
        let state = Mutex::new(State { streak: Streak::new(rule), held_back_until: None });
        Self { runtime, log: None, hold_back, state }
    }

    /// Continues the streak of the only work of a recipe, or begins one.
    pub async fn resume(log: FailureLog, rule: Rule, hold_back: Duration) -> Self {
        let earlier = Self::resume_all(&log, rule, hold_back).await.remove("");
        earlier.unwrap_or_else(|| Self::new(log, "", rule, hold_back))
    }

    /// Continues each streak that earlier processes of this node have left, by the name of its work.
    pub async fn resume_all(log: &FailureLog, rule: Rule, hold_back: Duration) -> BTreeMap<String, Self> {
        let resume = |memo: Memo| {
            let now = log.shared().runtime().now();
            let streak = Streak::resumed(rule, &memo, now);
            let left = if streak.is_complete() { hold_back.checked_sub(memo.age) } else { None };
            let state = Mutex::new(State { streak, held_back_until: left.map(|left| now + left) });
            let supervisor = Self { state, ..Self::new(log.clone(), &memo.subject, rule, hold_back) };
            (memo.subject, supervisor)
        };
        log.recall().await.into_iter().map(resume).collect()
    }

    /// Ends the streak if the work has run for long enough.
    pub fn on_run(&self, span: Duration) {
        let mut state = lock(&self.state);
        let had_failures = state.streak.has_failures();
        state.streak.on_run(span);
        if had_failures
            && !state.streak.has_failures()
            && let Some((log, part)) = &self.log
        {
            log.store(part, None);
        }
    }

    /// Counts a failure. Returns whether it holds this node back.
    pub fn on_failure(&self, reason: &str) -> bool {
        let now = self.now();
        let mut state = lock(&self.state);
        state.streak.on_failure(&(), now);
        if state.streak.is_complete() {
            state.held_back_until = Some(now + self.hold_back);
        }
        if let Some((log, part)) = &self.log {
            log.store(part, Some(state.streak.memo(part, reason)));
        }
        state.streak.is_complete()
    }

    /// Drops the failures of work that no longer exists.
    pub fn forget(&self) {
        self.on_run(Duration::MAX);
    }

    /// The pause before the work begins again.
    pub fn next_pause(&self) -> Duration {
        lock(&self.state).streak.jittered_pause(self.now(), self.runtime.random())
    }

    /// Until when other nodes go first; `None` if they do not.
    pub fn held_back_until(&self) -> Option<Instant> {
        lock(&self.state).held_back_until.filter(|until| self.now() < *until)
    }

    fn now(&self) -> Instant {
        self.runtime.now()
    }
}
