//! The daemon `rules`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("rules", std::env::args().skip(1), ha_examples::daemons::rules::run)
}
