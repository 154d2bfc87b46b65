//! The daemon `files`. `--help` lists its settings.

fn main() -> std::process::ExitCode {
    ha_examples::service::main("files", std::env::args().skip(1), ha_examples::daemons::files::run)
}
