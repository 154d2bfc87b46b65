//! The daemon `runner`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("runner", std::env::args().skip(1), ha_examples::daemons::runner::run)
}
