//! The daemon `sensors`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("sensors", std::env::args().skip(1), ha_daemons::daemons::sensors::run)
}
