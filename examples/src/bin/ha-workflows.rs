//! The daemon `workflows`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("workflows", std::env::args().skip(1), ha_daemons::daemons::workflows::run)
}
