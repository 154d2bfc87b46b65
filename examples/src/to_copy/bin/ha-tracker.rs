//! The daemon `tracker`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("tracker", std::env::args().skip(1), ha_examples::daemons::tracker::run)
}
