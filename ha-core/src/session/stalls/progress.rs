//! Decides from the requests of one recipe whether it has stalled.

use std::time::Duration;

use super::Stall;
use crate::error::{Error, ErrorKind};
use crate::session::Shared;
use crate::spi::{Operation, Txn};
use crate::time::{Instant, Timestamp};

/// The only cause that a retry alone can overcome.
const UNAVAILABLE: &str = "unavailable";

/// How much a request asks of the store. A full store still reads, and may delete. So a success
/// disproves only the failures of requests that asked no more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    Read,
    Change,
    Create,
}

impl Access {
    pub(crate) fn of(txn: &Txn) -> Self {
        let creates = |operation: &Operation| matches!(operation, Operation::Create { .. });
        if txn.choice().is_some() || txn.operations().iter().any(creates) {
            Self::Create
        } else if txn.operations().is_empty() {
            Self::Read
        } else {
            Self::Change
        }
    }
}

/// What a recipe waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    /// The answer to the request with this tag.
    Request(u64),
    /// A snapshot from the watch with this id.
    Watch(u8),
}

/// The requests of one recipe that are unanswered or keep failing.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    awaited: Vec<Awaited>,
    failing: Option<Failing>,
    /// The latest lasting failure since the last check, and how many there were. They count even if
    /// other requests succeed in between.
    refusals: Option<(Trouble, u32)>,
}

#[derive(Debug)]
struct Awaited {
    subject: Subject,
    access: Access,
    /// The first check that has seen it.
    since: Option<Instant>,
}

/// Failures that no success has followed.
#[derive(Debug)]
struct Failing {
    trouble: Trouble,
    access: Access,
    latest: Instant,
}

/// Why a recipe has stalled.
#[derive(Clone, Debug)]
pub(crate) struct Trouble {
    cause: &'static str,
    message: String,
    since: Instant,
}

impl Progress {
    pub(crate) fn await_answer(&mut self, subject: Subject, access: Access) {
        if self.awaited.iter().all(|it| it.subject != subject) {
            self.awaited.push(Awaited { subject, access, since: None });
        }
    }

    /// Ends the wait for `subject` without a verdict. A lost race is no progress and no failure.
    pub(crate) fn forget(&mut self, subject: Subject) -> Option<Access> {
        let at = self.awaited.iter().position(|it| it.subject == subject)?;
        Some(self.awaited.swap_remove(at).access)
    }

    pub(crate) fn on_session_down(&mut self) {
        self.awaited.clear();
    }

    pub(crate) fn on_success(&mut self, subject: Subject) {
        let access = self.forget(subject);
        self.failing.take_if(|failing| Some(failing.access) <= access);
    }

    pub(crate) fn on_failure(&mut self, subject: Subject, error: &Error, now: Instant) {
        if let Some(access) = self.forget(subject) {
            self.note(error, access, now);
        }
    }

    /// Notes a failure that only a success with this `access` disproves.
    pub(crate) fn note(&mut self, error: &Error, access: Access, now: Instant) {
        let Some(cause) = cause_of(error) else { return };
        let before = self.failing.take();
        let since = before.as_ref().map_or(now, |it| it.trouble.since);
        let trouble = Trouble { cause, message: format!("{error:#}"), since };
        if cause != UNAVAILABLE {
            let count = self.refusals.take().map_or(0, |(_, count)| count);
            self.refusals = Some((trouble.clone(), count.saturating_add(1)));
        }
        let access = before.map_or(access, |it| it.access.max(access));
        self.failing = Some(Failing { trouble, access, latest: now });
    }

    /// Returns the trouble, if the recipe has stalled. Call it several times in each `ttl`.
    ///
    /// A recipe that `is_idle` has passed its errors on to its callers, and retries nothing.
    pub(crate) fn check(&mut self, now: Instant, ttl: Duration, is_idle: bool) -> Option<Trouble> {
        let Self { awaited, failing, refusals } = self;
        let is_retried =
            |it: &Failing| now < it.latest + ttl || awaited.iter().any(|next| next.access >= it.access);
        failing.take_if(|it| is_idle || !is_retried(it));
        let failed = failing.as_ref().map(|it| &it.trouble);
        let failed = failed.filter(|it| it.cause != UNAVAILABLE || it.since + ttl <= now).cloned();
        let refused = refusals.take().filter(|(_, count)| *count > 1 && !is_idle).map(|(trouble, _)| trouble);
        let oldest =
            awaited.iter_mut().map(|it| (*it.since.get_or_insert(now), it.subject)).min_by_key(|it| it.0);
        let unanswered = oldest.filter(|(since, _)| *since + ttl <= now).map(|(since, subject)| {
            let what = if matches!(subject, Subject::Watch(_)) { "a watch" } else { "a request" };
            let message =
                format!("the store has not answered {what} for {ttl:?}; check its load and its log");
            Trouble { cause: "no-answer", message, since }
        });
        failed.or(refused).or(unanswered)
    }
}

impl Trouble {
    pub(crate) fn into_stall(self, recipe: &'static str, name: &str, shared: &Shared) -> Stall {
        let Self { cause, message, since } = self;
        let runtime = shared.runtime();
        let since = Timestamp::of(runtime.wall_clock().saturating_sub(runtime.now().saturating_since(since)));
        Stall { recipe, name: name.to_owned(), cause, message, since }
    }
}

/// `None` for the errors that the state of the session already reports.
fn cause_of(error: &Error) -> Option<&'static str> {
    Some(match error.kind() {
        ErrorKind::Recovering | ErrorKind::SessionLost | ErrorKind::Closed => return None,
        _ if error.is_store_full() => "full",
        ErrorKind::Unavailable | ErrorKind::Timeout => UNAVAILABLE,
        ErrorKind::TooLarge => "too-large",
        ErrorKind::Denied => "denied",
        _ => "refused",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUEST: Subject = Subject::Request(1);

    fn at(second: u64) -> Instant {
        Instant::from_start(Duration::from_secs(second))
    }

    impl Progress {
        fn fail(&mut self, kind: ErrorKind, second: u64) {
            self.await_answer(REQUEST, Access::Create);
            self.on_failure(REQUEST, &Error::new(kind, "commit"), at(second));
        }

        fn succeed(&mut self, access: Access) {
            self.await_answer(REQUEST, access);
            self.on_success(REQUEST);
        }

        fn cause(&mut self, second: u64) -> Option<&'static str> {
            self.check(at(second), Duration::from_secs(10), false).map(|trouble| trouble.cause)
        }
    }

    #[test]
    fn writes_that_fail_for_a_ttl_stall_although_reads_succeed() {
        let mut progress = Progress::default();
        for second in 0..10 {
            progress.fail(ErrorKind::Unavailable, second);
            progress.succeed(Access::Read);
            assert_eq!(progress.cause(second), None);
        }
        assert_eq!(progress.cause(10), Some("unavailable"));
        progress.succeed(Access::Create);
        assert_eq!(progress.cause(11), None);
    }

    #[test]
    fn a_refusal_stalls_at_once_and_until_the_recipe_gives_up() {
        let mut progress = Progress::default();
        progress.fail(ErrorKind::Denied, 0);
        assert_eq!([0, 9, 10].map(|second| progress.cause(second)), [Some("denied"), Some("denied"), None]);
        progress.fail(ErrorKind::Denied, 20);
        assert!(progress.check(at(20), Duration::from_secs(10), true).is_none());
    }

    #[test]
    fn other_successes_do_not_hide_a_request_that_is_always_refused() {
        let mut progress = Progress::default();
        for _ in 0..2 {
            progress.fail(ErrorKind::TooLarge, 0);
            progress.succeed(Access::Create);
        }
        assert_eq!([1, 2].map(|second| progress.cause(second)), [Some("too-large"), None]);
    }

    #[test]
    fn a_watch_that_stays_interrupted_stalls_but_a_hold_does_not() {
        let mut progress = Progress::default();
        for (second, cause) in [(0, None), (9, None), (10, Some("no-answer"))] {
            progress.await_answer(Subject::Watch(0), Access::Read);
            progress.fail(ErrorKind::Recovering, second);
            assert_eq!(progress.cause(second), cause);
        }
        progress.forget(Subject::Watch(0));
        assert_eq!(progress.cause(11), None);
    }
}
