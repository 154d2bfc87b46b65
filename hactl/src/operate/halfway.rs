//! Lets a command with many steps say how far it has come, if it fails or is interrupted.

use std::fmt::Display;

use signal_hook::consts::{SIGINT, SIGTERM};
use tokio::signal::unix::{SignalKind, signal};

use crate::failure::{Failure, Result};
use crate::{log, signals};

/// Runs `steps`. `done` describes those that the store has confirmed, as in "3 removed items".
///
/// After SIGINT or SIGTERM, the process says that and then dies of the signal.
pub(super) async fn report<T, D: Display>(
    steps: impl Future<Output = Result<T>>,
    done: impl Fn() -> D,
) -> Result<T> {
    let ignores_interrupt = signals::ignores_interrupt();
    let listen = |kind| signal(kind).map_err(Failure::own("listen for signals"));
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    signals::stops_are_caught();
    let number = tokio::select! {
        biased;
        _ = interrupt.recv(), if !ignores_interrupt => SIGINT,
        _ = terminate.recv() => SIGTERM,
        result = Box::pin(steps) => {
            signals::stops_end_process(!ignores_interrupt);
            return result.map_err(|failure| failure.at(format_args!("stopped after {}", done())));
        }
    };
    tracing::error!("interrupted after {}; the step under way may be applied too", done());
    log::caught_up().await;
    signal_hook::low_level::emulate_default_handler(number).ok();
    std::process::exit(128 + number)
}
