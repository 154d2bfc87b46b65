//! The daemon `collector`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("collector", std::env::args().skip(1), ha_examples::daemons::collector::run)
}
