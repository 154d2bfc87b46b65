//! The daemon `notifier`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("notifier", std::env::args().skip(1), ha_examples::daemons::notifier::run)
}
