//! Tiny, the store: rows in memory behind a Unix socket that loses requests and replies.

mod state;

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::CommitFault;
use ha_core::backend::lock;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};

use ha_backend_tiny::wire::{Answer, Command, Request, WATCH_FOR};
use state::State;

const EXPIRE_EVERY: Duration = Duration::from_millis(20);
/// A request that is delayed for longer loses its connection, and runs after its client has given up.
const DISCONNECT_AFTER: Duration = Duration::from_millis(1_500);

/// A running store. It stops when it is dropped.
#[derive(Debug)]
pub(crate) struct Server {
    shared: Arc<Shared>,
    _running: DropGuard,
}

#[derive(Debug, Default)]
struct Shared {
    state: watch::Sender<State>,
    /// The faults to inject into the next commits of each node.
    scripts: Mutex<BTreeMap<String, VecDeque<CommitFault>>>,
}

impl Server {
    pub(crate) fn start(socket: &Path) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let _entered = runtime.enter();
        let (shared, stop) = (Arc::<Shared>::default(), CancellationToken::new());
        let serving = Arc::clone(&shared).serve(UnixListener::bind(socket).unwrap());
        let serving = stop.clone().run_until_cancelled_owned(serving);
        std::thread::spawn(move || runtime.block_on(serving));
        Self { shared, _running: stop.drop_guard() }
    }

    /// Injects these faults into the next commits of `node`, one each. Later commits get none.
    pub(crate) fn script(&self, node: &str, faults: Vec<CommitFault>) {
        lock(&self.shared.scripts).insert(node.to_owned(), faults.into());
    }
}

impl Shared {
    async fn serve(self: Arc<Self>, listener: UnixListener) {
        let mut ticks = tokio::time::interval(EXPIRE_EVERY);
        loop {
            tokio::select! {
                biased;
                _ = ticks.tick() => self.change(State::expire),
                accepted = listener.accept() => drop(tokio::spawn(Arc::clone(&self).converse(accepted.unwrap().0))),
            }
        }
    }

    /// Answers one request, unless a fault cuts the connection first.
    async fn converse(self: Arc<Self>, stream: UnixStream) -> Option<()> {
        let (mut stream, mut line) = (BufReader::new(stream), String::new());
        stream.read_line(&mut line).await.ok()?;
        let request: Request = serde_json::from_str(&line).ok()?;
        let fault = self.fault_for(&request);
        match fault {
            CommitFault::LoseRequest => return None,
            CommitFault::Delay(delay) if delay > DISCONNECT_AFTER => {
                sleep(DISCONNECT_AFTER).await;
                drop(stream.shutdown().await);
                sleep(delay - DISCONNECT_AFTER).await;
            }
            CommitFault::Delay(delay) => sleep(delay).await,
            _ => {}
        }
        let answer = serde_json::to_vec(&self.answer(request).await).ok()?;
        if fault == CommitFault::LoseReply { None } else { stream.write_all(&answer).await.ok() }
    }

    fn fault_for(&self, request: &Request) -> CommitFault {
        let (Some(session), Command::Commit { .. }) = (&request.session, &request.command) else {
            return CommitFault::Pass;
        };
        let node = self.state.borrow().node_of(session).unwrap_or_default().to_owned();
        lock(&self.scripts).get_mut(&node).and_then(VecDeque::pop_front).unwrap_or(CommitFault::Pass)
    }

    /// Responds at once, except to a watch that has no changes to report yet.
    async fn answer(&self, mut request: Request) -> Answer {
        let mut changes = self.state.subscribe();
        drop(timeout(WATCH_FOR, changes.wait_for(|state| state.has_answer(&mut request))).await);
        self.change(|state| state.answer(request))
    }

    /// Runs `change` as one atomic step, and wakes the watches if it created a revision.
    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut result = None;
        self.state.send_if_modified(|state| {
            let before = state.revision;
            result = Some(change(state));
            state.revision != before
        });
        result.unwrap()
    }
}
