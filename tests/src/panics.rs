//! Collects the panics of one test from all its threads, and decides whether it only timed out.
//!
//! An assertion that fails in a task ends only that task. The test then waits for the task in vain,
//! or never asks for its result. So the way in which the test itself ends is not enough to judge it.

use std::any::Any;
use std::cell::RefCell;
use std::panic::{self, PanicHookInfo};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError, Weak};

use crate::timeout;

/// Begins the report of a test that only timed out. `xtask` retries no other test.
pub(crate) const MARK: &str = "[timeout] ";

/// The running tests. A panic on a thread without a known test may belong to any of them.
static RUNNING: Mutex<Vec<Weak<Mutex<Vec<Panic>>>>> = Mutex::new(Vec::new());

thread_local! {
    static CURRENT: RefCell<Option<Panics>> = const { RefCell::new(None) };
}

/// The panics during one test, in order.
#[derive(Clone)]
pub(crate) struct Panics {
    seen: Arc<Mutex<Vec<Panic>>>,
    is_printed: bool,
}

#[derive(Clone)]
struct Panic {
    kind: Kind,
    message: String,
    /// The message with its location.
    report: String,
    /// Whether its thread is known to belong to this test.
    is_own: bool,
    /// Whether this crate has raised it. A backend may catch the panics of its own code.
    is_of_suite: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Timeout,
    /// A failed `unwrap`. A task usually ends so when its test drops the nodes and servers.
    Unwrap,
    Assertion,
}

impl Panics {
    /// Begins a test whose panics appear only in its report.
    pub(crate) fn silent() -> Self {
        static HOOK: Once = Once::new();
        HOOK.call_once(|| {
            let print = panic::take_hook();
            panic::set_hook(Box::new(move |info| {
                record(info);
                if Self::current().is_none_or(|test| test.is_printed) {
                    print(info);
                }
            }));
        });
        let (seen, mut running) = (Arc::default(), lock(&RUNNING));
        running.retain(|test| test.strong_count() > 0);
        running.push(Arc::downgrade(&seen));
        Self { seen, is_printed: false }
    }

    /// Begins a test whose panics are also printed as usual.
    #[cfg(feature = "servers")]
    pub(crate) fn printed() -> Self {
        Self { is_printed: true, ..Self::silent() }
    }

    /// The test that this thread belongs to.
    pub(crate) fn current() -> Option<Self> {
        CURRENT.try_with(|current| current.borrow().clone()).ok().flatten()
    }

    pub(crate) fn collect_on_this_thread(&self) {
        CURRENT.set(Some(self.clone()));
    }

    /// Whether an assertion of the suite has failed on a thread of this test.
    pub(crate) fn has_failed_assertion(&self) -> bool {
        lock(&self.seen).iter().any(|it| it.kind == Kind::Assertion && it.is_own && it.is_of_suite)
    }

    /// The report of a test that ended with the panic `payload`, if a timeout raised that panic.
    pub(crate) fn report_timeout(&self, payload: &(dyn Any + Send)) -> Option<String> {
        let (ending, seen) = (message_of(payload), lock(&self.seen).clone());
        let is_of_task = is_unwrap(ending) && ending.contains("JoinError::Panic");
        let is_cause =
            |it: &Panic| ending == it.message || is_of_task && ending.contains(&format!("{:?}", it.message));
        let (before, after) =
            seen.split_at(seen.iter().position(|it| it.kind == Kind::Timeout && is_cause(it))?);
        Some(report(&after[0].message, before, after))
    }

    /// The report of a test that still runs after its time bound.
    pub(crate) fn report_stuck(&self, what: &str) -> String {
        report(what, &lock(&self.seen), &[])
    }

    /// The panics of the test's own threads. Those of its tasks come before its own.
    pub(crate) fn text(&self) -> String {
        let seen = lock(&self.seen);
        seen.iter().filter(|it| it.is_own).map(|it| &*it.report).collect::<Vec<_>>().join("\n")
    }
}

/// Marks `timeout`, unless one of the panics before or after it is a failure of its own.
fn report(timeout: &str, before: &[Panic], after: &[Panic]) -> String {
    let before = before.iter().filter(|it| it.kind != Kind::Timeout);
    let failures = before.chain(after.iter().filter(|it| it.kind == Kind::Assertion));
    let describe = |it: &Panic| {
        format!("{}{}\n", if it.is_own { "" } else { "a thread of this or another test " }, it.report)
    };
    let failures: String = failures.map(describe).collect();
    format!("{}{timeout}", if failures.is_empty() { MARK } else { &failures })
}

fn record(info: &PanicHookInfo<'_>) {
    let (message, file) = (message_of(info.payload()), info.location().map_or("", |at| at.file()));
    let kind = match file {
        timeout::FILE => Kind::Timeout,
        _ if is_unwrap(message) => Kind::Unwrap,
        _ => Kind::Assertion,
    };
    let owner = Panics::current();
    let panic = Panic {
        kind,
        message: message.to_owned(),
        report: info.to_string(),
        is_own: owner.is_some(),
        is_of_suite: Path::new(file).starts_with(Path::new(file!()).with_file_name("")),
    };
    match owner {
        Some(test) => lock(&test.seen).push(panic),
        None => {
            lock(&RUNNING).iter().filter_map(Weak::upgrade).for_each(|seen| lock(&seen).push(panic.clone()))
        }
    }
}

fn is_unwrap(message: &str) -> bool {
    message.starts_with("called `Result::unwrap()`") || message.starts_with("called `Option::unwrap()`")
}

fn message_of(payload: &(dyn Any + Send)) -> &str {
    let formatted = payload.downcast_ref::<String>().map(String::as_str);
    formatted.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or_default()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
