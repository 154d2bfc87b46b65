//! The daemon `workflows`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("workflows", std::env::args().skip(1), ha_examples::daemons::workflows::run)
}
