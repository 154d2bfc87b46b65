//! Keeps the first process of a container from losing SIGTERM while it connects.
//!
//! The kernel drops each signal for which process 1 has no handler, and [`Coordinator::terminated`]
//! installs one only after the connection is established. So process 1 listens from its first
//! attempt to connect, until one attempt has succeeded.

use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use ha_core::runtime::IoThread;
use ha_core::{Coordinator, Error, ErrorKind};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::Mutex;
use tokio::task::coop::unconstrained;

/// How long a session that nothing has used may take to close.
const CLOSING: Duration = Duration::from_secs(1);

static PHASE: Mutex<Phase> = Mutex::const_new(Phase::Unconnected(None));

enum Phase {
    /// The listener outlives a failed attempt, so a signal between two attempts ends the second.
    Unconnected(Option<Listener>),
    /// A coordinator has taken the signals over.
    Connected,
}

struct Listener {
    signals: [Signal; 2],
    has_arrived: bool,
    /// Receives the signals, on any executor of the caller.
    _thread: IoThread,
}

/// Runs `connect`, and fails instead if this is process 1 and SIGTERM or SIGINT comes first.
pub(crate) async fn unless_terminated(
    connect: impl Future<Output = Result<Coordinator, Error>>,
) -> Result<Coordinator, Error> {
    // Of several attempts at the same time, the first one listens.
    let mut phase = if std::process::id() == 1 { PHASE.try_lock().ok() } else { None };
    let Some(Phase::Unconnected(listener)) = phase.as_deref_mut() else { return connect.await };
    let listener = match listener {
        Some(listener) => listener,
        None => listener.insert(Listener::start()?),
    };
    let node = tokio::select! {
        biased;
        () = listener.arrival() => return Err(terminated()),
        connected = connect => connected?,
    };
    // The coordinator listens from its first poll on. An earlier signal has reached the listener.
    listener.has_arrived |= matches!(poll_once(node.terminated()), Poll::Ready(Ok(())));
    if poll_once(listener.arrival()).is_ready() {
        drop(node.shutdown(CLOSING).await);
        return Err(terminated());
    }
    if let Some(phase) = &mut phase {
        **phase = Phase::Connected;
    }
    Ok(node)
}

impl Listener {
    fn start() -> Result<Self, Error> {
        let thread = IoThread::start()?;
        let runtime = thread.runtime();
        let _entered = ha_core::runtime::Runtime::tokio(&runtime).map(tokio::runtime::Handle::enter);
        let catch = |kind| {
            signal(kind).map_err(|error| {
                Error::new(ErrorKind::Unsupported, "listen for SIGTERM")
                    .because(format_args!("{error}; to connect without, call `own_signals`"))
            })
        };
        let signals = [catch(SignalKind::terminate())?, catch(SignalKind::interrupt())?];
        Ok(Self { signals, has_arrived: false, _thread: thread })
    }

    async fn arrival(&mut self) {
        poll_fn(|cx| {
            self.has_arrived |= self.signals.iter_mut().any(|signal| signal.poll_recv(cx).is_ready());
            if self.has_arrived { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

fn poll_once<F: Future>(future: F) -> Poll<F::Output> {
    pin!(unconstrained(future)).poll(&mut Context::from_waker(Waker::noop()))
}

fn terminated() -> Error {
    Error::new(ErrorKind::Closed, "connect")
        .because("this process has received SIGTERM or SIGINT; it holds nothing, and can exit")
}
