//! The daemon `rules`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("rules", std::env::args().skip(1), ha_daemons::daemons::rules::run)
}
