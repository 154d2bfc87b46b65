//! The daemon `api`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("api", std::env::args().skip(1), ha_examples::daemons::api::run)
}
