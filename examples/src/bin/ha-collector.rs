//! The daemon `collector`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("collector", std::env::args().skip(1), ha_daemons::daemons::collector::run)
}
