//! `hactl install`: runs a command for each version of a rollout.

use std::ffi::OsString;
use std::path::Path;
use std::time::Duration;

use super::{Follower, Following, Means, Target};
use crate::command_line::CommandLine;
use crate::daemon::{Control, Daemon, Exit, Startup};
use crate::failure::{Failure, Result};
use crate::listen::{Entry, Kind, Listen};
use crate::run::{Stopping, Timing};
use crate::settings::{Settings, duration};
use crate::setup::Setup;

/// The flags of `hactl install`, which are also the fields of an `[[install]]` table.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    pub(crate) following: Following,
    /// Stops and fails a command or a check that takes longer
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10m", help_heading = "Roll-out")]
    timeout: Duration,
    /// Does not reinstall the previous version after a failure
    #[arg(long, help_heading = "Roll-out")]
    keep: bool,
    #[command(flatten)]
    stopping: Stopping,
    #[command(flatten)]
    setup: Setup,
    #[command(flatten)]
    listen: Listen,
    /// Leaves HA_PASSWORD in the environment of commands
    #[arg(long, help_heading = "The command")]
    pass_password: bool,
    /// The command that installs the value, which it gets on standard input and as HA_ROLLOUT_VALUE
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// The options that every `install` requires.
struct Required<'a> {
    name: &'a str,
    state: &'a Path,
    line: CommandLine,
}

impl Options {
    /// Validates a table before anything is changed.
    pub(crate) fn check_table(&self) -> Result<()> {
        if self.pass_password || self.listen.listen.is_some() {
            return Err(Failure::usage(
                "`listen` and `pass_password` apply to all tables; pass them as flags to serve",
            ));
        }
        self.check()
    }

    fn check(&self) -> Result<()> {
        let line = self.required()?.line;
        self.following.check_state()?;
        self.setup.check(self.following.check.iter().chain([&line]))
    }

    fn required(&self) -> Result<Required<'_>> {
        let Following { rollout, state, .. } = &self.following;
        Ok(Required {
            name: rollout
                .as_deref()
                .ok_or_else(|| Failure::usage("no roll-out is named; give --rollout NAME"))?,
            state: state.as_deref().ok_or_else(|| {
                Failure::usage(
                    "give --state FILE, in which this node records its version; put it next to the content",
                )
            })?,
            line: CommandLine::of(&self.command)
                .ok_or_else(|| Failure::usage("name the command that installs, after -- or as `command`"))?,
        })
    }
}

pub(crate) async fn run(settings: Settings, options: Options) -> Result<Exit> {
    options.check()?;
    let startup = Startup {
        task: options.following.task().unwrap_or_default(),
        pass_password: options.pass_password,
        is_patient: true,
        ends_on_hang_up: false,
        listen: options.listen.listen,
    };
    Daemon::run(settings, startup, async |daemon, control| {
        unit(daemon, &options, &entry(daemon, &options), control).await
    })
    .await
}

/// Registers the task on the board, under the name of its rollout.
pub(crate) fn entry(daemon: &Daemon, options: &Options) -> Entry {
    daemon.board.enter(options.following.rollout.as_deref().unwrap_or_default(), Kind::Service, None)
}

/// Follows the rollout in the session of `daemon`.
pub(crate) async fn unit(
    daemon: &Daemon,
    options: &Options,
    entry: &Entry,
    control: &Control,
) -> Result<Exit> {
    let Required { name, state, line } = options.required()?;
    let target = Target {
        daemon,
        control,
        name,
        following: &options.following,
        means: Means::Command(line),
        setup: &options.setup,
        timing: Timing::of(&daemon.node, &options.stopping)?,
        timeout: options.timeout,
        keeps: options.keep,
    };
    Follower::run(&target, entry, state).await;
    Ok(Exit::SUCCESS)
}
