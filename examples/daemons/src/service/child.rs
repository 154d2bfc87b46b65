//! A command that runs only while a grant is valid, even if its daemon is killed or frozen.
//!
//! The daemon starts a second copy of itself as a guard, which leads a new process group. The
//! command runs in that group. The daemon keeps sending the grant's deadline to the guard. The
//! guard kills the group when the deadline passes, or when its input closes because the daemon has
//! died.
//!
//! A process that leaves the group escapes. Systemd ends such processes with their unit, and
//! `hactl run` has a guard that follows them.

use std::io::BufRead as _;
use std::process::{ExitCode, ExitStatus, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use ha::Grant;
use rustix::process::{Pid, Signal, getpgrp, getpid, kill_process_group};
use rustix::time::{ClockId, clock_gettime};
use tokio::io::AsyncWriteExt as _;
use tokio::process::{ChildStdin, ChildStdout, Command};

use super::Settings;

/// The argument that makes a daemon's binary run as a guard.
pub const GUARD: &str = "--guard";

/// A running command. Dropping this kills its process group.
#[derive(Debug)]
pub struct Child {
    command: tokio::process::Child,
    guard: Guard,
}

/// The guard process is reaped only after this is dropped, so no other group can reuse its id.
#[derive(Debug)]
struct Guard {
    process: tokio::process::Child,
    grant: Grant,
    /// The last deadline that was sent to the guard, as time since boot (`CLOCK_BOOTTIME`).
    deadline: Duration,
}

impl Child {
    /// Starts `words` without a shell, with pipes for its input and output. The command finds the
    /// token of the grant in `HA_TOKEN`.
    ///
    /// # Errors
    /// When the grant is lost, or the system cannot start another process.
    pub async fn start(words: &[String], variables: &[(&str, &str)], grant: &Grant) -> Result<Started> {
        let Some((program, arguments)) = words.split_first() else {
            return Ok(Started::Refused("the command is empty".into()));
        };
        let mut guard = Guard::start(grant).await?;
        let mut command = Command::new(program);
        for variable in Settings::variables() {
            command.env_remove(variable);
        }
        command.args(arguments).envs(variables.iter().copied()).env("HA_TOKEN", grant.token().to_string());
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let spawned = command.process_group(guard.group()?.as_raw_pid()).spawn();
        // The guard may have killed the group before the command joined it.
        guard.extend().await?;
        match spawned {
            Ok(command) => Ok(Started::Running(Box::new(Self { command, guard }))),
            Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => Err(error.into()),
            Err(error) => Ok(Started::Refused(format!("cannot run {program:?}: {error}"))),
        }
    }

    /// Takes the command's standard input and output.
    ///
    /// # Errors
    /// When they were taken before.
    pub fn pipes(&mut self) -> Result<(ChildStdin, ChildStdout)> {
        self.command
            .stdin
            .take()
            .zip(self.command.stdout.take())
            .context("the command's pipes were already taken")
    }

    /// Sends SIGTERM to the command.
    pub fn terminate(&self) {
        if let Some(pid) = pid_of(&self.command) {
            // The command may have exited already.
            rustix::process::kill_process(pid, Signal::TERM).ok();
        }
    }

    /// Extends the guard's deadline until the command exits, then kills the rest of its group.
    ///
    /// # Errors
    /// When the grant ended first, so that the guard may have killed the command.
    pub async fn wait(&mut self) -> Result<ExitStatus> {
        loop {
            let pause = (self.guard.grant.remaining() / 8).max(Duration::from_millis(10));
            if let Ok(status) = tokio::time::timeout(pause, self.command.wait()).await {
                self.guard.kill();
                let status = status?;
                if status.code().is_none() {
                    self.guard.check()?;
                }
                return Ok(status);
            }
            self.guard.extend().await?;
        }
    }
}

/// The result of an attempt to start a command.
#[derive(Debug)]
#[non_exhaustive]
pub enum Started {
    /// The command runs.
    Running(Box<Child>),
    /// The command cannot be run, for this reason.
    Refused(String),
}

impl Guard {
    async fn start(grant: &Grant) -> Result<Self> {
        // This path still refers to the program after an upgrade has replaced its file.
        let mut command = Command::new("/proc/self/exe");
        command.arg(GUARD).stdin(Stdio::piped()).stdout(Stdio::null()).process_group(0);
        let process = command.spawn().context("cannot start a guard")?;
        let mut guard = Self { process, grant: grant.clone(), deadline: Duration::MAX };
        guard.extend().await?;
        Ok(guard)
    }

    async fn extend(&mut self) -> Result<()> {
        let deadline = self.grant.valid_until().context("the grant is lost")?.since_start();
        let input = self.process.stdin.as_mut().context("the guard's input is closed")?;
        let line = format!("{}\n", deadline.as_micros());
        input.write_all(line.as_bytes()).await.context("cannot send a deadline to the guard")?;
        self.check()?;
        self.deadline = deadline;
        Ok(())
    }

    fn check(&self) -> Result<()> {
        if since_boot() >= self.deadline {
            bail!("the command was killed, because its grant was not renewed in time");
        }
        Ok(())
    }

    fn group(&self) -> Result<Pid> {
        pid_of(&self.process).context("the guard has exited")
    }

    fn kill(&self) {
        if let Ok(group) = self.group() {
            // The guard may have killed the group already.
            kill_process_group(group, Signal::KILL).ok();
        }
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Runs this process as a guard. It reads deadlines from its input, and kills its own process group
/// when the latest one passes.
#[must_use]
pub fn guard() -> ExitCode {
    if getpgrp() != getpid() {
        eprintln!("{GUARD} is for processes that a daemon starts itself");
        return ExitCode::from(2);
    }
    let (sender, deadlines) = mpsc::channel();
    std::thread::spawn(move || {
        let lines = std::io::stdin().lock().lines().map_while(|line| line.ok()?.parse().ok());
        lines.map(Duration::from_micros).try_for_each(|deadline| sender.send(deadline))
    });
    let mut next = deadlines.recv().ok();
    while let Some(deadline) = next {
        next = deadlines.recv_timeout(deadline.saturating_sub(since_boot())).ok();
    }
    kill_process_group(getpid(), Signal::KILL).ok();
    ExitCode::FAILURE
}

fn pid_of(process: &tokio::process::Child) -> Option<Pid> {
    Pid::from_raw(process.id()?.try_into().ok()?)
}

fn since_boot() -> Duration {
    clock_gettime(ClockId::Boottime).try_into().unwrap_or(Duration::MAX)
}
