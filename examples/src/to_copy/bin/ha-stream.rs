//! The daemon `stream`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("stream", std::env::args().skip(1), ha_examples::daemons::stream::run)
}
