//! A password that can change while a node runs.
//!
//! A file can hang, and a function is code of the service. So each call has a thread of its own
//! (R6), and a login waits for it only briefly. After that, or after a failure, the login uses the
//! last password, which the server probably still accepts. The call keeps running, and a later
//! login gets its result.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::Secret;
use crate::contain::contain;
use crate::error::{Error, ErrorKind};
use crate::failure::with_causes;
use crate::runtime::{BoxFuture, Instant, Runtime};
use crate::sync::lock;
use crate::visible::Visible;
use crate::{log, setting};

/// How long logins wait for a call if they have an earlier password. A renewal may be among them.
const WAIT: Duration = Duration::from_millis(250);
/// How long they wait if they have none. A call that takes longer is also reported in the log.
const FIRST_WAIT: Duration = Duration::from_secs(2);
/// How long the result of a call serves further logins, so that retries do not flood the source.
const REUSE: Duration = Duration::from_millis(500);
/// After this time a call counts as stuck, and the next login starts another.
const STUCK_AFTER: Duration = Duration::from_secs(30);
/// The most calls that run at once. A thread that is stuck cannot be ended.
const CALLS_MAX: usize = 4;
/// A password file that is longer holds something else.
const FILE_BYTES: usize = 64 * 1024;

type Cause = Box<dyn std::error::Error + Send + Sync>;
/// Gets the password. Its argument completes when the call counts as stuck.
type Supply = Box<dyn Fn(BoxFuture<'static, ()>) -> Result<String, Cause> + Send + Sync>;

/// Supplies the password for each login to the store: from a file, or from a function.
///
/// Pass it to `ha::Builder::password_source` or [`StoreUrl::with_password_source`]. A [`Secret`]
/// converts into a source that never changes.
///
/// ```
/// # mod ha { pub use ha_core::Error; pub mod config { pub use ha_core::*; } }
/// use ha::config::{PasswordSource, StoreUrl};
///
/// # async fn token_from_vault() -> std::io::Result<String> { Ok("token".into()) }
/// let source = PasswordSource::from_async_fn(|| async { Ok(token_from_vault().await?) });
/// let url = StoreUrl::parse("redis://app@10.0.0.1")?.with_password_source(source)?;
/// assert_eq!(url.to_string(), "redis://app:***@10.0.0.1");
/// # Ok::<_, ha::Error>(())
/// ```
///
/// # Guarantees
/// * The file is read and the function is called on a thread named `ha-password`, so neither can
///   block the I/O thread.
/// * If a call fails, panics or takes more than 250 ms, the login uses the last password.
/// * Logins share a call that is running, or that ended less than 500 ms ago. Only a call that has
///   run for 30 s gets another beside it, and at most four run at once.
/// * `Debug` and errors do not show the password. They do show the error of the function.
///
/// [`StoreUrl::with_password_source`]: crate::StoreUrl::with_password_source
#[derive(Clone)]
pub struct PasswordSource(Kind);

#[derive(Clone)]
enum Kind {
    Fixed(Secret),
    Changing(Arc<Supplier>),
}

impl PartialEq for PasswordSource {
    fn eq(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (Kind::Fixed(one), Kind::Fixed(other)) => one == other,
            (Kind::Changing(one), Kind::Changing(other)) => Arc::ptr_eq(one, other),
            _ => false,
        }
    }
}

impl Eq for PasswordSource {}

// A URL has these traits. A panic of the function is caught, and leaves the state intact.
impl UnwindSafe for PasswordSource {}
impl RefUnwindSafe for PasswordSource {}

impl PasswordSource {
    /// Reads the file at `path` now, and again at each login. One line break at its end is ignored.
    /// A pipe or a device, such as `/dev/stdin`, is read only now.
    ///
    /// # Errors
    /// `InvalidInput` if the file cannot be read, is empty, or is longer than 64 KiB.
    pub fn file(path: impl AsRef<Path>) -> Result<Self, Error> {
        let path = path.as_ref();
        let unusable = || Error::new(ErrorKind::InvalidInput, "read the password file").on(path.display());
        let text = read(path).map_err(|error| {
            let reason = format!("{error}; see HA_PASSWORD_FILE, or `password_file`");
            unusable().because(reason).with_source(error)
        })?;
        let first = parse(&text).ok_or_else(|| unusable().because("it is empty"))?;
        if !path.is_file() {
            return Ok(first.into());
        }
        // The process may change its directory. Links stay unresolved, since a remount moves them.
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        let name = format!("the file {}", path.display());
        Ok(Self::changing(name, Some(first), Box::new(move |_| Ok(read(&path)?))))
    }

    /// Calls `function` for each login. It may block. One line break at the end of its result is
    /// ignored.
    pub fn from_fn(
        function: impl Fn() -> Result<String, Box<dyn std::error::Error + Send + Sync>> + Send + Sync + 'static,
    ) -> Self {
        Self::changing("the password function".into(), None, Box::new(move |_| function()))
    }

    /// Like [`from_fn`](Self::from_fn), for an async function. Its future is dropped after 30 s.
    ///
    /// The future uses the Tokio runtime on which you create the source, so it can share clients
    /// with the service. Outside a runtime, each call gets a runtime of its own.
    pub fn from_async_fn<F>(function: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, Box<dyn std::error::Error + Send + Sync>>>,
    {
        let home = tokio::runtime::Handle::try_current().ok();
        let supply = move |stuck: BoxFuture<'static, ()>| {
            let call = async {
                tokio::select! {
                    biased;
                    result = function() => result,
                    () = stuck => Err(format!("no result in {STUCK_AFTER:?}").into()),
                }
            };
            match &home {
                Some(home) => home.block_on(call),
                None => tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(call),
            }
        };
        Self::changing("the password function".into(), None, Box::new(supply))
    }

    fn changing(name: String, first: Option<Secret>, supply: Supply) -> Self {
        let state = Mutex::new(State { password: first.clone(), ..State::default() });
        Self(Kind::Changing(Arc::new(Supplier { name, first, supply: Some(supply), state })))
    }

    /// Returns the password for one login. A backend calls this for each login, and does not keep
    /// the result.
    ///
    /// It waits at most 250 ms, or 2 s if the source has never supplied a password.
    ///
    /// # Errors
    /// `Unavailable` if the source has never supplied a password, and fails or is late.
    ///
    /// # Cancel safety
    /// The call of the source keeps running, and a later login gets its result.
    pub async fn current(&self, runtime: &Arc<dyn Runtime>) -> Result<Secret, Error> {
        let supplier = match &self.0 {
            Kind::Fixed(password) => return Ok(password.clone()),
            Kind::Changing(supplier) => supplier,
        };
        if let Some(call) = supplier.call(runtime) {
            let wait = if self.latest().is_some() { WAIT } else { FIRST_WAIT };
            call.ended.run_until_cancelled(runtime.sleep_until(call.began + wait)).await;
            if !call.ended.is_cancelled() && runtime.now() >= call.began + FIRST_WAIT {
                supplier.fail("it has not returned yet".into());
            }
        }
        let state = lock(&supplier.state);
        state.password.clone().ok_or_else(|| {
            let failure = state.failure.as_deref().unwrap_or("its thread could not be started");
            Error::new(ErrorKind::Unavailable, "log in")
                .because(format_args!("{} gives no password: {failure}", supplier.name))
        })
    }

    /// The last password that the source has supplied. This neither calls the source nor waits, so
    /// it suits the routine checks that a renewal depends on.
    #[must_use]
    pub fn latest(&self) -> Option<Secret> {
        match &self.0 {
            Kind::Fixed(password) => Some(password.clone()),
            Kind::Changing(supplier) => lock(&supplier.state).password.clone(),
        }
    }

    /// Where the password comes from, such as "the file /run/secrets/ha", for error messages.
    #[must_use]
    pub fn origin(&self) -> &str {
        match &self.0 {
            Kind::Fixed(_) => "the url, or else the setting `password` (HA_PASSWORD)",
            Kind::Changing(supplier) => &supplier.name,
        }
    }

    /// Notes that a server has accepted a login. A backend calls this after each one.
    pub fn accepted(&self) {
        if let Kind::Changing(supplier) = &self.0 {
            lock(&supplier.state).was_accepted = true;
        }
    }

    /// Whether a refused login may be a rotation in progress: the password can change, and a server
    /// has [accepted](Self::accepted) one before.
    ///
    /// A backend then reports the refusal as `Unavailable`. `Denied` would end the elections and
    /// workers that wait at that moment.
    #[must_use]
    pub fn may_be_rotating(&self) -> bool {
        matches!(&self.0, Kind::Changing(supplier) if lock(&supplier.state).was_accepted)
    }

    /// The password that the source had when it was made. A function has none.
    pub(super) fn first(&self) -> Option<Secret> {
        match &self.0 {
            Kind::Fixed(password) => Some(password.clone()),
            Kind::Changing(supplier) => supplier.first.clone(),
        }
    }
}

impl From<Secret> for PasswordSource {
    fn from(password: Secret) -> Self {
        Self(Kind::Fixed(password))
    }
}

impl fmt::Debug for PasswordSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Kind::Fixed(password) => write!(f, "PasswordSource({password})"),
            Kind::Changing(supplier) => write!(f, "PasswordSource({})", supplier.name),
        }
    }
}

/// A file or a function, and what it has supplied.
struct Supplier {
    name: String,
    first: Option<Secret>,
    /// `None` only while the supplier is dropped.
    supply: Option<Supply>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    password: Option<Secret>,
    /// The number of the call that supplied the password.
    supplied_by: u64,
    /// Why the source has supplied nothing since then.
    failure: Option<String>,
    /// How many calls have begun.
    count: u64,
    running: BTreeMap<u64, Call>,
    /// When the newest call ended; `None` while it runs.
    ended_at: Option<Instant>,
    was_accepted: bool,
}

#[derive(Clone)]
struct Call {
    began: Instant,
    ended: CancellationToken,
}

impl Supplier {
    /// Returns the call that a login waits for, and starts it if necessary.
    fn call(self: &Arc<Self>, runtime: &Arc<dyn Runtime>) -> Option<Call> {
        let now = runtime.now();
        let mut state = lock(&self.state);
        if state.ended_at.is_some_and(|ended| now < ended + REUSE) {
            return None;
        }
        let newest = state.running.get(&state.count);
        if state.running.len() >= CALLS_MAX || newest.is_some_and(|call| now < call.began + STUCK_AFTER) {
            return newest.cloned();
        }
        let number = state.count + 1;
        let call = Call { began: now, ended: CancellationToken::new() };
        state.count = number;
        state.ended_at = None;
        state.running.insert(number, call.clone());
        drop(state);
        let running = Running { supplier: Arc::clone(self), runtime: Arc::clone(runtime), number };
        let stuck = runtime.sleep_until(now + STUCK_AFTER);
        runtime.spawn_blocking("password", Box::new(move || running.run(stuck)));
        Some(call)
    }

    /// Notes a failure, and logs it unless it repeats the previous one.
    fn fail(&self, mut failure: String) {
        let mut state = lock(&self.state);
        if let Some(password) = &state.password {
            failure = failure.replace(password.expose(), "***");
        }
        let is_new = state.failure.replace(failure.clone()).as_ref() != Some(&failure);
        // Without a password, the login fails and reports the reason.
        let is_hidden = state.password.is_some();
        drop(state);
        if is_new && is_hidden {
            let source = Visible(&self.name);
            let failure = Visible(failure);
            log::warn!(%source, %failure, "cannot get the current password; logins use the last one");
        }
    }
}

impl Drop for Supplier {
    /// The last owner is often the I/O thread, and the destructors of what a function has captured
    /// are code of the service.
    fn drop(&mut self) {
        let supply = self.supply.take();
        let is_file = self.first.is_some();
        if !is_file {
            drop(std::thread::Builder::new().name("ha-password".into()).spawn(move || drop(supply)));
        }
    }
}

/// A call on its thread. Dropping it ends the call, also if the thread could not be started.
struct Running {
    supplier: Arc<Supplier>,
    runtime: Arc<dyn Runtime>,
    number: u64,
}

impl Running {
    fn run(self, stuck: BoxFuture<'static, ()>) {
        let Some(supply) = &self.supplier.supply else { return };
        // The message of a panic may show any value, so it is left to the panic hook.
        let result = contain(|| supply(stuck).map_err(with_causes))
            .unwrap_or_else(|_| Err("it panicked".into()))
            .and_then(|text| parse(&text).ok_or_else(|| "the password is empty".into()));
        let mut state = lock(&self.supplier.state);
        if self.number < state.supplied_by {
            // This call was stuck, and a later one has a newer password.
            return;
        }
        match result {
            Ok(password) => {
                state.password = Some(password);
                state.supplied_by = self.number;
                state.failure = None;
            }
            Err(failure) => {
                drop(state);
                self.supplier.fail(failure);
            }
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let mut state = lock(&self.supplier.state);
        if self.number == state.count {
            state.ended_at = Some(self.runtime.now());
        }
        let call = state.running.remove(&self.number);
        drop(state);
        if let Some(call) = call {
            call.ended.cancel();
        }
    }
}

fn read(path: &Path) -> std::io::Result<String> {
    setting::read_text(std::fs::File::open(path)?, FILE_BYTES)
}

fn parse(text: &str) -> Option<Secret> {
    Some(setting::password(text)).filter(|password| !password.is_empty()).map(Secret::new)
}
