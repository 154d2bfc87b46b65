//! Ends the session of a process on the same host as soon as that process has exited (P8).
//!
//! Each session with crash detection owns an entry in the collection of its host, and watches that
//! collection. For each *neighbour* there, it asks the kernel to report the exit. So any one survivor
//! knows of all deaths, however many processes die together.
//!
//! Only the oldest living neighbour reports. The second oldest stands in if nothing happens for a
//! while, because the oldest may be frozen. The order only saves requests, and needs no agreement.
//!
//! Two rules keep a living process safe. The only proof is the exit of a process that was seen
//! alive, under the id and the start time in its entry. And a report names the session that owns the
//! entry, never the node. No session id is used twice, so a report may arrive at any later time.
//!
//! `docs/adr/0042-crash-detection.md` gives the reasons for this design.

mod defects;
mod record;
mod report;

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::OptionFuture;
pub(crate) use record::STORED;
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::Span;

pub use record::{Crash, Neighbour};
pub(crate) use record::{CrashRecord, crashes};
pub(crate) use report::report_where;

use super::registration::Identified;
use super::{Client, Lifetime, Shared};
use crate::contain::Contained;
use crate::defects::{Bug, planted};
use crate::error::ErrorKind;
use crate::log;
use crate::names::{Key, Name};
use crate::runtime::{Backoff, BoxFuture, Instant};
use crate::spi::{Naming, Txn, WatchEvent, WatchStream, WatchTarget};
use crate::view::View;
use crate::visible::Visible;
use record::Listed;

/// How long the second reporter waits for the first, since a neighbour last exited or left.
const STAND_IN_AFTER: Duration = Duration::from_millis(250);
/// How long it waits at most, while neighbours keep exiting and leaving.
const STAND_IN_AT_LATEST: Duration = Duration::from_secs(1);

/// Takes part in crash detection until the session is over.
pub(super) fn detect(shared: &Arc<Shared>, life: &Arc<Lifetime>, identified: &Identified) {
    let own = identified.neighbour(shared);
    if !shared.capabilities().ends_sessions {
        return log::warn!("crash detection is off, because this store cannot end sessions");
    }
    if let Err(error) = identified.watch(&own.process) {
        log::warn!(reason = %error.reason(), "this process cannot detect crashes");
    }
    let Some(host) = record::host(&own.process) else { return };
    let watch = life.session().watch(WatchTarget::Collection(host.clone()));
    let detector = Detector {
        client: Client::of(shared),
        life: Arc::clone(life),
        identified: identified.clone(),
        key: host.key(Name::internal(life.session().id().as_str())),
        own,
        view: View::default(),
        neighbours: BTreeMap::new(),
        changed_at: shared.runtime().now(),
        has_warned: false,
    };
    shared.runtime().spawn("crash detection", Box::pin(log::in_span(Span::current, detector.run(watch))));
}

struct Detector {
    client: Arc<Client>,
    life: Arc<Lifetime>,
    identified: Identified,
    /// The entry of this session.
    key: Key,
    own: Neighbour,
    view: View,
    neighbours: BTreeMap<Key, Watched>,
    /// When a neighbour last exited or left.
    changed_at: Instant,
    has_warned: bool,
}

struct Watched {
    listed: Listed,
    state: State,
}

enum State {
    /// The process was not seen alive, so nothing can prove its death.
    Unseen,
    /// The future completes when the process exits.
    Running(Contained<BoxFuture<'static, ()>>),
    Exited(Instant),
    /// Dropping the guard ends the retries of the report.
    Reported {
        _retries: DropGuard,
    },
}

impl Watched {
    /// When the process crashed, if that is still to be reported. The exit of a helper proves nothing
    /// about the work that it held grants for (R13).
    fn crashed_at(&self) -> Option<Instant> {
        match self.state {
            State::Exited(at) if self.listed.neighbour.on_behalf_of.is_none() => Some(at),
            _ => None,
        }
    }
}

impl Detector {
    async fn run(mut self, mut watch: WatchStream) {
        let shared = Arc::clone(self.client.shared());
        let life = Arc::clone(&self.life);
        loop {
            let turn = self.report_when_due().map(|at| shared.runtime().sleep_until(at));
            tokio::select! {
                biased;
                () = life.lasting().over().cancelled() => return,
                event = watch.next() => match event {
                    Some(event) => self.on_watched(event),
                    None => return,
                },
                () = poll_fn(|cx| self.poll_exits(cx)) => self.changed_at = self.now(),
                Some(()) = OptionFuture::from(turn) => {}
            }
        }
    }

    fn now(&self) -> Instant {
        self.client.shared().runtime().now()
    }

    fn on_watched(&mut self, event: WatchEvent) {
        let is_snapshot = matches!(event, WatchEvent::Snapshot { .. });
        self.view.apply(event);
        // That is the first snapshot, or one after a rollback has lost the entry.
        if is_snapshot && self.view.get(&self.key).is_none() {
            self.spawn(join(Arc::clone(&self.client), self.key.clone(), record::encode(&self.own)));
        }
        let before = self.neighbours.len();
        let is_listed = |watched: &Watched| {
            let stamp = &watched.listed.stamp;
            self.view.get(stamp.key()).is_some_and(|entry| entry.stamp().is_same_incarnation(stamp))
        };
        self.neighbours.retain(|_, watched| is_listed(watched));
        if self.neighbours.len() < before {
            self.changed_at = self.now();
        }
        let is_new = |key: &Key| *key != self.key && !self.neighbours.contains_key(key);
        let new: Vec<_> = self.view.entries().filter(|it| is_new(it.key())).filter_map(Listed::of).collect();
        for listed in new {
            let state = self.begin_watching(&listed.neighbour);
            self.neighbours.insert(listed.stamp.key().clone(), Watched { listed, state });
        }
    }

    fn begin_watching(&mut self, neighbour: &Neighbour) -> State {
        let error = match self.identified.watch(&neighbour.process) {
            Ok(exit) => return State::Running(Contained::new(exit)),
            Err(_) if planted(Bug::MissingPidProvesCrash) => return State::Exited(self.now()),
            Err(error) => error,
        };
        if error.kind() == ErrorKind::Unavailable && !self.has_warned {
            self.has_warned = true;
            log::warn!(reason = %error.reason(), "some processes on this host are not watched for crashes");
        }
        log::info!(reason = %error.reason(), neighbour = %Visible(&neighbour.node), "a neighbour is not watched for a crash");
        State::Unseen
    }

    /// Is ready if a process has exited since the last call.
    fn poll_exits(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut progress = Poll::Pending;
        let now = self.now();
        for Watched { state, .. } in self.neighbours.values_mut() {
            if let State::Running(exit) = state
                && let Poll::Ready(ended) = Pin::new(exit).poll(cx)
            {
                *state = if ended.is_ok() { State::Exited(now) } else { State::Unseen };
                progress = Poll::Ready(());
            }
        }
        progress
    }

    /// Reports the crashes if it is the turn of this process. Otherwise returns when that will be.
    fn report_when_due(&mut self) -> Option<Instant> {
        let first_crash = self.neighbours.values().filter_map(Watched::crashed_at).min()?;
        let turn = match self.living_elders() {
            0 => first_crash,
            1 => (self.changed_at + STAND_IN_AFTER).min(first_crash + STAND_IN_AT_LATEST),
            _ => return None,
        };
        if self.now() < turn {
            return Some(turn);
        }
        let mut reports = Vec::new();
        for watched in self.neighbours.values_mut().filter(|watched| watched.crashed_at().is_some()) {
            let gone = CancellationToken::new();
            reports.push(report::until_gone(Arc::clone(&self.client), watched.listed.clone(), gone.clone()));
            watched.state = State::Reported { _retries: gone.drop_guard() };
        }
        reports.into_iter().for_each(|report| self.spawn(report));
        None
    }

    /// How many neighbours that are known to run have joined before this process.
    fn living_elders(&self) -> usize {
        let joined = self.view.get(&self.key).map(|own| (own.created(), &self.key));
        let is_elder = |(key, watched): &(&Key, &Watched)| {
            (matches!(watched.state, State::Running(_)) || planted(Bug::DeadReporterAwaited))
                && joined.is_none_or(|joined| (watched.listed.stamp.created(), *key) < joined)
        };
        self.neighbours.iter().filter(is_elder).count()
    }

    /// Runs `task` for as long as the session lasts.
    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let shared = self.client.shared();
        let over = self.life.lasting().over().clone();
        let task = async move {
            over.run_until_cancelled(task).await;
        };
        shared.runtime().spawn("crash detection", Box::pin(log::in_span(Span::current, task)));
    }
}

/// Creates the entry of this session. A conflict means that it exists.
async fn join(client: Arc<Client>, key: Key, value: Vec<u8>) {
    let runtime = &**client.shared().runtime();
    let mut backoff = Backoff::patient();
    let txn = Txn::new().create_owned(key, value, Naming::Reusable);
    while let Err(error) = client.commit(txn.clone()).await {
        if !error.is_transient()
            && error.kind() != ErrorKind::SessionLost
            && error.kind() != ErrorKind::Closed
        {
            return log::warn!(%error, "a crash of this process will not be detected in this session");
        }
        match error.until().filter(|until| *until > runtime.now()) {
            Some(until) => runtime.sleep_until(until).await,
            None => backoff.wait(runtime).await,
        }
    }
    log::info!("crash detection is on");
}
