//! The daemon `runner`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("runner", std::env::args().skip(1), ha_daemons::daemons::runner::run)
}
