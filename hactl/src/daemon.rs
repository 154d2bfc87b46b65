//! Code shared by the long-running subcommands: signals, the session, the guard and shutdown.

use std::future::pending;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use futures_util::future::{OptionFuture, select_all};
use ha::Coordinator;
use rustix::process::{Resource, Rlimit, Signal};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{broadcast, watch};

use crate::failure::{Cause, Failure, Result};
use crate::guard::{Ended, Guard, Reason, Status};
use crate::listen::{Board, Server};
use crate::second_store::SecondStores;
use crate::settings::{self, Role, Settings};
use crate::{signals, systemd};

/// SIGTERM and SIGINT request a stop. The others are forwarded to the command.
const CAUGHT: [Signal; 9] = [
    Signal::TSTP,
    Signal::TERM,
    Signal::INT,
    Signal::HUP,
    Signal::QUIT,
    Signal::USR1,
    Signal::USR2,
    Signal::WINCH,
    Signal::ALARM,
];

/// How `hactl` exits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    Code(u8),
    Signal(i32),
    /// By a Ctrl-C that only the command received.
    Interrupt,
}

impl Exit {
    pub(crate) const SUCCESS: Self = Self::Code(0);

    /// Mirrors how the command exited.
    pub(crate) fn like(ended: Ended) -> Result<Self> {
        match (ended.reason, ended.status) {
            (Reason::Interrupt, _) => Ok(Self::Interrupt),
            (_, Some(Status::Exited(code))) => Ok(Self::Code(code)),
            (_, Some(Status::Signaled(signal))) => Ok(Self::Signal(signal)),
            (_, None) => {
                Err(Failure::new(Cause::Own, "the keeper of the command died, so the command was killed"))
            }
        }
    }

    /// Returns the exit code, or re-raises the command's signal so a shell or systemd sees it.
    pub(crate) fn take(self) -> ExitCode {
        let signal = match self {
            Self::Code(code) => return ExitCode::from(code),
            Self::Signal(signal) => signal,
            Self::Interrupt => {
                // Without `hactl`, Ctrl-C would have reached the calling script too.
                rustix::process::kill_current_process_group(Signal::INT).ok();
                Signal::INT.as_raw()
            }
        };
        // Do not overwrite the command's core dump.
        rustix::process::setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) }).ok();
        // PID 1 cannot kill itself. The library would fall back to `abort`, which crashes.
        if !signals::is_process_1() {
            signal_hook::low_level::emulate_default_handler(signal).ok();
        }
        ExitCode::from(u8::try_from(128 + signal).unwrap_or(u8::MAX))
    }
}

impl std::fmt::Display for Exit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit code {code}"),
            Self::Signal(signal) => write!(f, "signal {signal}"),
            Self::Interrupt => f.write_str("Ctrl-C"),
        }
    }
}

/// Delivers stop requests to a task, and signals to its command.
#[derive(Clone, Debug)]
pub(crate) struct Control {
    wish: watch::Sender<Wish>,
    signals: broadcast::Sender<Signal>,
    refreshes: watch::Sender<()>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Wish {
    stop: Option<Signal>,
    kill: bool,
    was_refreshed: bool,
}

impl Control {
    pub(crate) fn new() -> Self {
        Self {
            wish: watch::Sender::default(),
            signals: broadcast::Sender::new(32),
            refreshes: watch::Sender::default(),
        }
    }

    pub(crate) fn stop(&self, signal: Signal) {
        self.wish.send_modify(|wish| wish.stop = wish.stop.or(Some(signal)));
    }

    pub(crate) fn kill(&self) {
        self.stop(Signal::TERM);
        self.wish.send_modify(|wish| wish.kill = true);
    }

    /// Without a listener the signal is dropped.
    pub(crate) fn forward(&self, signal: Signal) {
        self.signals.send(signal).ok();
    }

    /// Requests that templates be rendered again.
    pub(crate) fn refresh(&self) {
        self.wish.send_modify(|wish| wish.was_refreshed = true);
        self.refreshes.send_replace(());
    }

    /// Whether a SIGHUP has ever arrived, even before there was a listener.
    pub(crate) fn was_refreshed(&self) -> bool {
        self.wish.borrow().was_refreshed
    }

    pub(crate) fn refreshes(&self) -> watch::Receiver<()> {
        self.refreshes.subscribe()
    }

    pub(crate) fn has_listener(&self) -> bool {
        self.signals.receiver_count() > 0
    }

    /// The signal that requested the stop.
    pub(crate) fn stop_signal(&self) -> Option<Signal> {
        self.wish.borrow().stop
    }

    pub(crate) async fn stopped(&self) -> Signal {
        until(&self.wish, |wish| wish.stop.is_some()).await;
        self.stop_signal().unwrap_or(Signal::TERM)
    }

    /// Waits for a stop, and then for the grace period in which running work may finish.
    pub(crate) async fn stopped_after(&self, finish: Option<Duration>) {
        self.stopped().await;
        if let Some(time) = finish {
            tracing::info!("the command has {time:?} to finish; another SIGTERM or SIGINT kills it");
            tokio::time::sleep(time).await;
        }
    }

    pub(crate) async fn killed(&self) {
        until(&self.wish, |wish| wish.kill).await;
    }

    pub(crate) fn signals(&self) -> broadcast::Receiver<Signal> {
        self.signals.subscribe()
    }

    /// Runs `work`. Returns `None` if a stop is requested first.
    pub(crate) async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            _ = self.stopped() => None,
            output = work => Some(output),
        }
    }

    /// Creates a control that is driven by the signals of this process.
    ///
    /// With `ends_on_hang_up`, a SIGHUP that no command receives is a stop, except under `nohup`.
    pub(crate) fn of_process(ends_on_hang_up: bool) -> Result<Self> {
        let control = Self::new();
        let ends_on_hang_up = ends_on_hang_up && !signals::ignores_hang_up();
        for caught in CAUGHT {
            let mut arrivals =
                signal(SignalKind::from_raw(caught.as_raw())).map_err(Failure::own("catch signals"))?;
            let control = control.clone();
            tokio::spawn(async move {
                while arrivals.recv().await.is_some() {
                    control.caught(caught, ends_on_hang_up);
                }
            });
        }
        signals::stops_are_caught();
        Ok(control)
    }

    fn caught(&self, signal: Signal, ends_on_hang_up: bool) {
        match signal {
            Signal::TERM | Signal::INT if self.stop_signal().is_some() => self.kill(),
            Signal::TERM | Signal::INT => self.stop(signal),
            Signal::QUIT if !self.has_listener() => self.stop(signal),
            Signal::HUP if ends_on_hang_up && !self.has_listener() => self.stop(signal),
            Signal::HUP => {
                self.refresh();
                self.forward(signal);
            }
            Signal::TSTP => tracing::warn!("a suspended hactl would lose its grants, so it keeps running"),
            _ => self.forward(signal),
        }
    }
}

/// Exits the process if this future is not polled for about two ttls, as on a dead network disk.
///
/// Renewals run on their own thread, so they would keep a grant forever after the keeper killed its
/// command. The thread counts iterations, not time, so a process freeze does not trigger it.
async fn exit_when_hung(ttl: Duration) {
    let missed = Arc::new(AtomicU8::new(0));
    let counted = Arc::downgrade(&missed);
    std::thread::spawn(move || {
        while let Some(turns) = counted.upgrade().map(|missed| missed.fetch_add(1, Ordering::Relaxed)) {
            if turns >= 4 {
                std::process::exit(Cause::Own.code_beside_child().into());
            }
            std::thread::sleep(ttl / 2);
        }
    });
    loop {
        tokio::time::sleep(ttl / 2).await;
        missed.store(0, Ordering::Relaxed);
    }
}

/// Waits until the value satisfies `wanted`.
pub(crate) async fn until<T>(value: &watch::Sender<T>, wanted: impl FnMut(&T) -> bool) {
    drop(value.subscribe().wait_for(wanted).await);
}

/// Returns the output of the first future to complete. With no futures, it waits forever.
pub(crate) async fn first<F: Future>(futures: impl IntoIterator<Item = F>) -> F::Output {
    let futures: Vec<_> = futures.into_iter().map(Box::pin).collect();
    if futures.is_empty() { pending().await } else { select_all(futures).await.0 }
}

/// Runs `background` until `work` completes.
pub(crate) async fn beside<T>(work: impl Future<Output = T>, background: impl Future) -> T {
    let background = async {
        background.await;
        pending().await
    };
    tokio::select! {
        biased;
        output = background => output,
        output = work => output,
    }
}

/// A session that is held on behalf of a guard.
#[derive(Clone, Debug)]
pub(crate) struct Daemon {
    pub(crate) settings: Settings,
    pub(crate) node: Coordinator,
    pub(crate) second_stores: SecondStores,
    pub(crate) guard: Guard,
    pub(crate) board: Board,
}

/// How a [`Daemon`] starts.
#[derive(Debug)]
pub(crate) struct Startup {
    /// The last part of its node name.
    pub(crate) task: String,
    pub(crate) pass_password: bool,
    /// Whether to keep waiting for the store after the connect timeout.
    pub(crate) is_patient: bool,
    /// A one-off run exits with its terminal, but SIGHUP must not stop a standby service.
    pub(crate) ends_on_hang_up: bool,
    pub(crate) listen: Option<SocketAddr>,
}

impl Daemon {
    /// Starts the guard, connects, runs `work`, and shuts both down. `work` is never cancelled,
    /// because its grants must outlive its commands.
    pub(crate) async fn run(
        settings: Settings,
        startup: Startup,
        work: impl AsyncFnOnce(&Self, &Control) -> Result<Exit>,
    ) -> Result<Exit> {
        let board = Board::default();
        let server =
            OptionFuture::from(startup.listen.map(|it| Server::open(it, &board))).await.transpose()?;
        let guard = Guard::start(&settings, startup.pass_password)?;
        let control = Control::of_process(startup.ends_on_hang_up)?;
        let role = Role::Node { task: startup.task, guard: Some(guard.pid()) };
        let session = async {
            let connect = async {
                if startup.is_patient {
                    // This wait is unbounded, and must not block the boot.
                    systemd::ready();
                    systemd::status("connecting to the store");
                    settings.connect_patiently(&role).await
                } else {
                    Ok(settings.connect(&role).await?)
                }
            };
            let Some(node) = control.unless_stopped(connect).await.transpose()? else {
                return Ok(Exit::Signal(control.stopped().await.as_raw()));
            };
            // A standby is ready too. Otherwise its unit would never finish starting.
            systemd::ready();
            systemd::status("connected to the store");
            board.connected(&node);
            let second_stores = SecondStores::new(role.clone(), startup.is_patient);
            let daemon = Self {
                settings: settings.clone(),
                node,
                second_stores,
                guard: guard.clone(),
                board: board.clone(),
            };
            let ttl = daemon.node.granted_ttl().unwrap_or(Duration::MAX);
            let report = daemon.node.report_tasks(board.reports());
            let chores = async { tokio::join!(exit_when_hung(ttl), Box::pin(report)) };
            let exit = beside(Box::pin(work(&daemon, &control)), chores).await;
            tokio::join!(settings::leave(&daemon.node), daemon.second_stores.leave());
            exit
        };
        let mourn = async {
            guard.gone().await;
            control.kill();
        };
        let withdraw = async {
            control.stopped().await;
            board.stopping();
        };
        let answer = OptionFuture::from(server.as_ref().map(Server::serve));
        let chores = async { tokio::join!(mourn, withdraw, answer, systemd::feed_watchdog()) };
        let exit = beside(Box::pin(session), chores).await;
        let has_died = guard.is_gone();
        guard.dismiss().await;
        if has_died {
            return Err(Failure::new(Cause::Own, "the guard process died, so every command was killed"));
        }
        exit
    }
}
