//! The signal state that `hactl` inherits, and the state that it passes to its children.
//!
//! Blocked and ignored signals survive `exec`. If SIGCHLD is ignored, command exits go unnoticed.
//! If SIGINT is ignored, as after `&` in a script, a command misses that stop signal.
//!
//! Safe Rust cannot restore the default action, but `exec` restores it for every signal that has a
//! handler. So each ignored signal gets a no-op handler.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use nix::sys::signal::{SIGTTIN, SIGTTOU, SigSet, SigmaskHow};
use signal_hook::consts::{SIGBUS, SIGFPE, SIGHUP, SIGILL, SIGINT, SIGPIPE, SIGQUIT, SIGSEGV, SIGTERM};

/// These stay ignored: `nohup` should protect the command too, Rust restores SIGPIPE in each child,
/// and the kernel delivers fault signals even if they are ignored.
const LEFT_ALONE: [i32; 6] = [SIGHUP, SIGPIPE, SIGBUS, SIGFPE, SIGILL, SIGSEGV];

/// Whether PID 1 exits on a signal that would terminate any other process.
static EXITS_AT_ONCE: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| Arc::new(AtomicBool::new(true)));

/// Whether the parent has ignored SIGINT, as a script does for a command in the background.
static IGNORES_INTERRUPT: AtomicBool = AtomicBool::new(false);

/// Resets the signals that the parent blocked or ignored. Call it before starting any thread.
pub(crate) fn reset() {
    let ignored = ignored();
    IGNORES_INTERRUPT.store(ignored.contains(&SIGINT), Ordering::Relaxed);
    for signal in ignored.iter().filter(|signal| !LEFT_ALONE.contains(signal)) {
        restore_on_exec(*signal);
    }
    if is_process_1() {
        let ends = |signal: &i32| *signal == SIGTERM || !ignored.contains(signal);
        for signal in [SIGHUP, SIGINT, SIGQUIT, SIGTERM].into_iter().filter(ends) {
            signal_hook::flag::register_conditional_shutdown(signal, 128 + signal, EXITS_AT_ONCE.clone())
                .ok();
        }
    }
    // While a command has the terminal, writing a log line must not suspend this process.
    let mut blocked = SigSet::from(SIGTTOU);
    // With a handler, a read from the background would be retried forever.
    if ignored.contains(&(SIGTTIN as i32)) {
        blocked.add(SIGTTIN);
    }
    blocked.thread_set_mask().ok();
}

/// Gives `signal` its default action in the programs that this process spawns or executes.
pub(crate) fn restore_on_exec(signal: i32) {
    signal_hook::flag::register(signal, Arc::new(AtomicBool::new(false))).ok();
}

/// Records that the stop signals now have handlers that shut down gracefully.
pub(crate) fn stops_are_caught() {
    EXITS_AT_ONCE.store(false, Ordering::SeqCst);
}

/// Lets SIGTERM end the process again, and with `on_interrupt` SIGINT too.
pub(crate) fn stops_end_process(on_interrupt: bool) {
    for signal in [SIGTERM].into_iter().chain(on_interrupt.then_some(SIGINT)) {
        signal_hook::flag::register_conditional_default(signal, Arc::new(AtomicBool::new(true))).ok();
    }
    EXITS_AT_ONCE.store(true, Ordering::SeqCst);
}

pub(crate) fn ignores_interrupt() -> bool {
    IGNORES_INTERRUPT.load(Ordering::Relaxed)
}

/// Whether this is PID 1, as in a container. The kernel then drops signals that have no handler.
pub(crate) fn is_process_1() -> bool {
    rustix::process::getpid().is_init()
}

pub(crate) fn ignores_hang_up() -> bool {
    ignored().contains(&SIGHUP)
}

/// Calls `spawn` with no signal blocked, because a child inherits the mask.
pub(crate) fn unblocked<T>(spawn: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let blocked = SigSet::empty().thread_swap_mask(SigmaskHow::SIG_SETMASK)?;
    let child = spawn();
    blocked.thread_set_mask().ok();
    child
}

fn ignored() -> Vec<i32> {
    let status = std::fs::read("/proc/self/status").unwrap_or_default();
    let status = String::from_utf8_lossy(&status);
    let mask =
        status.lines().find_map(|line| u128::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    (1..=128).filter(|signal| mask.is_some_and(|mask| mask >> (signal - 1) & 1 == 1)).collect()
}
