//! The daemon `timers`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("timers", std::env::args().skip(1), ha_examples::daemons::timers::run)
}
