//! The daemon `timers`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("timers", std::env::args().skip(1), ha_daemons::daemons::timers::run)
}
