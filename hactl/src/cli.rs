//! The command line: from arguments to an exit code.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use tracing::Level;
use tracing_subscriber::filter::{Targets, filter_fn};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::daemon::Exit;
use crate::failure::{Cause, Failure, Result};
use crate::settings::{Flags, LogForm, Settings};
use crate::{operate, output, render, run, serve};

/// High availability for programs that cannot link a library
#[derive(Debug, Parser)]
#[command(
    name = "hactl",
    version,
    after_help = "Example: hactl --url etcd://10.0.0.1 run --lead bot -- bot.py"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    flags: Flags,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Runs a command only while this node leads, or holds a lock, a permit or a slot
    Run(Box<run::Options>),
    /// Writes files from members, leaders and the store, and reloads a service
    Render(Box<render::Options>),
    /// Does all `[[run]]` and `[[render]]` tables of the file of settings, in one session
    Serve(serve::Options),
    #[command(flatten)]
    Operate(operate::Command),
    /// Prints the completions for a shell
    Completions {
        #[arg(ignore_case = true)]
        shell: clap_complete::Shell,
    },
    /// Writes the manual pages into a folder
    Man { folder: PathBuf },
}

pub(crate) fn run() -> ExitCode {
    let has_child = has_child();
    let code =
        |cause: Cause| ExitCode::from(if has_child { cause.code_beside_child() } else { cause.code() });
    let Cli { command, flags } = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => {
            error.print().ok();
            return if error.use_stderr() { code(Cause::Usage) } else { ExitCode::SUCCESS };
        }
    };
    // A command may have the terminal, and a line of the log must not stop this process then.
    nix::sys::signal::SigSet::from(nix::sys::signal::SIGTTOU).thread_block().ok();
    let form = flags.log;
    start_log(&flags, command.is_talkative());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(Failure::own("start the runtime"));
    match runtime.and_then(|runtime| runtime.block_on(Box::pin(command.run(flags)))) {
        Ok(exit) => exit.take(),
        Err(failure) => {
            match form {
                LogForm::Json => tracing::error!("{failure}"),
                LogForm::Text => eprintln!("hactl: {failure}"),
            }
            code(failure.cause)
        }
    }
}

/// Whether the exit codes belong to a child. It has to be known for faulty arguments too.
fn has_child() -> bool {
    let matches = Cli::command().ignore_errors(true).try_get_matches();
    match matches.as_ref().ok().and_then(clap::ArgMatches::subcommand_name) {
        Some("run") => true,
        Some("render") => std::env::args_os().any(|argument| argument == "--"),
        _ => false,
    }
}

impl Command {
    async fn run(self, flags: Flags) -> Result<Exit> {
        match self {
            Self::Run(options) => run::run(Settings::load(flags)?, *options).await,
            Self::Render(options) => render::run(Settings::load(flags)?, *options).await,
            Self::Serve(options) => serve::run(Settings::load(flags)?, options).await,
            Self::Operate(command) => command.run(Settings::load(flags)?).await,
            Self::Completions { shell } => {
                let mut script = Vec::new();
                clap_complete::generate(shell, &mut Cli::command(), "hactl", &mut script);
                output::bytes(&script).map(|()| Exit::SUCCESS)
            }
            Self::Man { folder } => std::fs::create_dir_all(&folder)
                .and_then(|()| clap_mangen::generate_to(Cli::command(), &folder))
                .map(|()| Exit::SUCCESS)
                .map_err(Failure::own(format!("write manual pages into {}", folder.display()))),
        }
    }

    /// The others say nothing while all is well, because cron mails every line.
    fn is_talkative(&self) -> bool {
        match self {
            Self::Run(options) => options.is_service(),
            Self::Render(options) => options.keeps_running(),
            Self::Serve(_) | Self::Operate(operate::Command::Doctor(_)) => true,
            _ => false,
        }
    }
}

fn start_log(flags: &Flags, is_talkative: bool) {
    let (own, library) = if flags.verbose {
        (Level::DEBUG, Level::INFO)
    } else if flags.quiet {
        (Level::ERROR, Level::ERROR)
    } else {
        (if is_talkative { Level::INFO } else { Level::WARN }, Level::WARN)
    };
    let levels = Targets::new().with_default(library).with_target("hactl", own);
    // A backend warns of an old server at each connection. Services and `doctor` are the place for that.
    let tells_of_versions = is_talkative || flags.verbose;
    let levels = filter_fn(move |event| {
        levels.would_enable(event.target(), event.level())
            && (tells_of_versions || event.fields().field("version").is_none())
    });
    let log =
        tracing_subscriber::fmt().with_writer(std::io::stderr).with_max_level(own).log_internal_errors(false);
    match flags.log {
        LogForm::Text => log.with_target(false).finish().with(levels).init(),
        LogForm::Json => log.json().flatten_event(true).finish().with(levels).init(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_do_not_contradict_each_other() {
        Cli::command().debug_assert();
    }
}

#[cfg(test)]
#[path = "released_test.rs"]
mod released;
