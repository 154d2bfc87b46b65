//! The daemon `notifier`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("notifier", std::env::args().skip(1), ha_daemons::daemons::notifier::run)
}
