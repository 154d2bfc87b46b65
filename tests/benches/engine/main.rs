//! Measures the engine without a server: `cargo xtask bench engine [PART ..]`.
//!
//! All parts share one program, because link-time optimisation runs once for each program.

#![expect(clippy::print_stdout, reason = "figures are printed")]

mod memory;
mod planner;
#[cfg(feature = "sim")]
mod simulation;
mod work_set;

use std::process::ExitCode;

/// The name of a part, and the function that measures it.
type Part = (&'static str, fn() -> ExitCode);

const PARTS: &[Part] = &[
    ("memory", memory::run),
    ("planner", planner::run),
    #[cfg(feature = "sim")]
    ("simulation", simulation::run),
    ("work_set", work_set::run),
];

fn main() -> ExitCode {
    let named: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    let names: Vec<&str> = PARTS.iter().map(|(name, _)| *name).collect();
    if let Some(unknown) = named.iter().find(|name| !names.contains(&name.as_str())) {
        println!("unknown part {unknown:?}; there are {}", names.join(", "));
        return ExitCode::FAILURE;
    }
    let mut chosen = PARTS.iter().filter(|(name, _)| named.is_empty() || named.iter().any(|it| it == name));
    if chosen.all(|(_, run)| run() == ExitCode::SUCCESS) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
