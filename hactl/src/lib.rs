//! High availability for programs that cannot link a library. See
//! [`docs/guides/commands.md`](ha::manual).
//!
//! | folder | what it does |
//! |---|---|
//! | `run` | holds a grant, and runs a command for as long as it is held |
//! | `guard` | the processes that kill a command in time, also when `hactl` is dead or frozen |
//! | `vip` | holds a virtual address |
//! | `render` | writes files from the store, and reloads a service |
//! | `rollout` | applies the versions of a value on each node in turn |
//! | `listen` | answers probes and Prometheus over HTTP |
//! | `operate` | the commands of operators |

mod capture;
mod cli;
mod clock;
mod command_line;
mod console;
mod daemon;
mod disk;
mod failure;
mod guard;
mod listen;
mod log;
mod operate;
mod output;
mod render;
mod rollout;
mod run;
mod second_store;
mod serve;
mod settings;
mod setup;
mod signals;
mod source;
mod systemd;
mod vip;

use std::process::ExitCode;

/// Runs `hactl` with the arguments of this process, and returns its exit code.
///
/// Call it from the `main` of your own program to get a `hactl` that knows more schemes. Before it, only
/// register those with `ha::backend::register`: it must run before any thread starts, and `hactl` starts
/// its own program again for the processes that guard a command.
#[must_use]
pub fn main() -> ExitCode {
    // Unwinding would drop grants, and so release them while their commands still run.
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
    guard::play_role().unwrap_or_else(cli::run)
}
