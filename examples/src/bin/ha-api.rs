//! The daemon `api`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("api", std::env::args().skip(1), ha_daemons::daemons::api::run)
}
