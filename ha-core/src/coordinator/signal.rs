//! Waits for SIGTERM and SIGINT.

use std::io;
use std::sync::Mutex;

use tokio::sync::watch;

use crate::error::{Error, ErrorKind};
use crate::runtime::Runtime;
use crate::sync::lock;

pub(super) const OPERATION: &str = "wait for SIGTERM";

/// Receives SIGTERM and SIGINT from the first wait on, so that none is lost between two waits.
#[derive(Debug, Default)]
pub(super) struct Termination {
    /// Marks the signals that an earlier wait has reported.
    arrivals: Mutex<Option<Arrivals>>,
}

/// Changes with each signal. It has an error if signals cannot be received.
#[expect(clippy::disallowed_types, reason = "no simulated run gets a signal")]
type Arrivals = watch::Receiver<Option<io::Error>>;

impl Termination {
    /// Waits for a signal that no earlier wait has returned for.
    pub(super) async fn wait(&self, runtime: &dyn Runtime) -> Result<(), Error> {
        let failed = |reason: String| Error::new(ErrorKind::Unsupported, OPERATION).because(reason);
        let mut arrivals = lock(&self.arrivals).get_or_insert_with(|| listen(runtime)).clone();
        let has_arrived = arrivals.changed().await.is_ok();
        if let Some(error) = &*arrivals.borrow() {
            return Err(failed(error.to_string()));
        }
        if !has_arrived {
            return Err(failed("the coordinator's runtime has ended".into()));
        }
        if let Some(kept) = &mut *lock(&self.arrivals) {
            kept.mark_unchanged();
        }
        Ok(())
    }
}

/// Redirects the signals, and starts the task that receives them.
fn listen(runtime: &dyn Runtime) -> Arrivals {
    // Catch them before the task runs. Until then a signal would still end the process.
    let caught = runtime.tokio().map(|tokio| {
        let _entered = tokio.enter();
        Signals::catch()
    });
    let (arrived, arrivals) = watch::channel(None);
    let task = async move {
        let mut signals = match caught.unwrap_or_else(Signals::catch) {
            Ok(signals) => signals,
            Err(error) => return drop(arrived.send(Some(error))),
        };
        loop {
            tokio::select! {
                biased;
                Some(()) = signals.next() => drop(arrived.send(None)),
                () = arrived.closed() => return,
            }
        }
    };
    runtime.spawn("signal", Box::pin(task));
    arrivals
}

#[cfg(unix)]
struct Signals {
    terminate: tokio::signal::unix::Signal,
    interrupt: tokio::signal::unix::Signal,
}

#[cfg(unix)]
impl Signals {
    fn catch() -> io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        Ok(Self { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    async fn next(&mut self) -> Option<()> {
        tokio::select! {
            biased;
            arrived = self.terminate.recv() => arrived,
            arrived = self.interrupt.recv() => arrived,
        }
    }
}

#[cfg(not(unix))]
struct Signals(tokio::signal::windows::CtrlC);

#[cfg(not(unix))]
impl Signals {
    fn catch() -> io::Result<Self> {
        tokio::signal::windows::ctrl_c().map(Self)
    }

    async fn next(&mut self) -> Option<()> {
        self.0.recv().await
    }
}
