//! The daemon `tracker`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("tracker", std::env::args().skip(1), ha_daemons::daemons::tracker::run)
}
