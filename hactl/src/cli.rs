//! The command line: from arguments to an exit code.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{CommandFactory, Parser, Subcommand};
use rustix::process::Signal;

use crate::daemon::{Exit, beside};
use crate::failure::{Cause, Failure, Result};
use crate::settings::{Flags, LogForm, Settings};
use crate::{console, guard, log, operate, output, render, rollout, run, serve, signals};

/// How long exit waits for file I/O abandoned by a stop. On a dead disk, that I/O never finishes.
const ABANDONED_WORK: Duration = Duration::from_secs(1);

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
    /// Renders files from templates with members, leaders and stored values, and reloads a service
    Render(Box<render::Options>),
    /// Runs a command to install each version of a roll-out when it is this node's turn
    Install(Box<rollout::install::Options>),
    /// Runs all `[[run]]`, `[[render]]` and `[[install]]` tasks of the configuration file in one
    /// session
    Serve(serve::Options),
    /// Serves a live web console
    Console(console::Options),
    #[command(flatten)]
    Operate(operate::Command),
    /// Prints the completion script for a shell
    Completions {
        #[arg(ignore_case = true)]
        shell: clap_complete::Shell,
    },
    /// Writes the manual pages into a directory
    Man { folder: PathBuf },
}

pub(crate) fn run() -> ExitCode {
    signals::reset();
    let code =
        |cause: Cause| ExitCode::from(if has_child() { cause.code_beside_child() } else { cause.code() });
    let Cli { command, flags } = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => {
            let error = suggest_double_dash(error);
            error.print().ok();
            return if error.use_stderr() { code(Cause::Usage) } else { ExitCode::SUCCESS };
        }
    };
    let form = flags.log;
    log::start(&flags, command.is_talkative());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(Failure::own("start the runtime"));
    let work = beside(Box::pin(command.run(flags)), guard::reap_orphans());
    let exit = runtime.and_then(|runtime| {
        let exit = runtime.block_on(work);
        runtime.shutdown_timeout(ABANDONED_WORK);
        exit
    });
    let exit = match exit {
        Err(failure) if failure.cause == Cause::BrokenPipe => Ok(Exit::Signal(Signal::PIPE.as_raw())),
        exit => exit,
    };
    match (&exit, form) {
        (Err(failure), LogForm::Json) => tracing::error!("{failure}"),
        (Err(failure), LogForm::Text) => log::pass_on(format!("hactl: {failure}\n").into_bytes()),
        (Ok(_), _) => {}
    }
    log::finish();
    exit.map_or_else(|failure| code(failure.cause), Exit::take)
}

/// Adds a tip for `hactl run --lock x echo hi`, which is how `flock` takes a command.
fn suggest_double_dash(mut error: clap::Error) -> clap::Error {
    let word = error.get(ContextKind::InvalidArg).map(ToString::to_string).unwrap_or_default();
    if error.kind() == ErrorKind::UnknownArgument && !word.starts_with('-') && lacks_command() {
        let tip = format!("write '--' before the command, as in '-- {word}'");
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

/// Whether the subcommand takes a command after `--`, but the arguments have no `--`.
fn lacks_command() -> bool {
    let cli = Cli::command();
    let Ok(matches) = cli.clone().ignore_errors(true).try_get_matches() else { return false };
    let names = std::iter::successors(matches.subcommand(), |(_, matches)| matches.subcommand());
    let subcommand =
        names.map(|(name, _)| name).try_fold(&cli, |command, name| command.find_subcommand(name));
    subcommand.is_some_and(|command| command.get_positionals().any(clap::Arg::is_last_set))
        && std::env::args_os().all(|argument| argument != "--")
}

/// Whether the subcommand forwards a child's exit code. This must work for invalid arguments too.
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
            Self::Install(options) => rollout::install::run(Settings::load(flags)?, *options).await,
            Self::Serve(options) => serve::run(Settings::load(flags)?, options).await,
            Self::Console(options) => console::run(Settings::load(flags)?, options).await,
            Self::Operate(command) => command.run(flags).await,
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

    /// Whether progress is logged. The other commands log only problems, as cron mails any output.
    fn is_talkative(&self) -> bool {
        match self {
            Self::Run(options) => options.is_service(),
            Self::Render(options) => options.keeps_running(),
            Self::Serve(_) | Self::Console(_) | Self::Install(_) => true,
            Self::Operate(command) => command.is_talkative(),
            Self::Completions { .. } | Self::Man { .. } => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;

    #[test]
    fn the_flags_do_not_contradict_each_other() {
        Cli::command().debug_assert();
    }

    fn pages(folder: &Path) -> Vec<PathBuf> {
        let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        let files = paths.flat_map(|path| if path.is_dir() { pages(&path) } else { vec![path] });
        files.filter(|path| path.extension().is_some_and(|it| it == "md")).collect()
    }

    #[test]
    fn each_command_of_the_manual_is_understood() {
        let (root, mut count) = (Path::new(env!("CARGO_MANIFEST_DIR")).join(".."), 0);
        for page in pages(&root.join("docs")).into_iter().chain([root.join("README.md")]) {
            let text = std::fs::read_to_string(&page).unwrap().replace("\\\n", " ");
            let blocks = text.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
            let lines = blocks.flat_map(str::lines).map(|line| line.trim().trim_start_matches("bin/"));
            for line in lines.filter(|line| line.starts_with("hactl ")) {
                let words = shlex::split(line).unwrap_or_else(|| panic!("{line}"));
                let words = words.into_iter().take_while(|word| !word.starts_with(['|', '&', '>', '<']));
                let error = Cli::try_parse_from(words).err().map(|error| error.to_string());
                // The shell would expand the variable.
                let error = error.filter(|error| !error.contains("invalid value '$"));
                assert_eq!(error, None, "{}: {line}", page.display());
                count += 1;
            }
        }
        assert!(count > 50, "only {count} commands were found");
    }
}

#[cfg(test)]
#[path = "released_test.rs"]
mod released;
