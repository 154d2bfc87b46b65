//! The daemon `files`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_daemons::service::main("files", std::env::args().skip(1), ha_daemons::daemons::files::run)
}
