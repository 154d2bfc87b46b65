//! The daemon `stream`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("stream", std::env::args().skip(1), ha_daemons::daemons::stream::run)
}
