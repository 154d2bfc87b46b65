//! The daemon `sensors`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("sensors", std::env::args().skip(1), ha_examples::daemons::sensors::run)
}
