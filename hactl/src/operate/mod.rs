//! Operator commands: inspect and control the platform, and use work-sets and the store in scripts.

mod bench;
#[cfg(any(feature = "postgres", feature = "mysql"))]
mod confirm;
mod crashes;
mod doctor;
mod halfway;
mod job;
mod json_text;
mod moving;
#[cfg(feature = "mysql")]
mod mysql_schema;
mod name_file;
mod partitions;
mod permits;
#[cfg(feature = "postgres")]
mod postgres_schema;
mod problems;
mod promises;
mod rate;
#[cfg(feature = "kubernetes")]
mod rights;
mod rollout;
mod status;
mod steer;
mod store;
mod watch;
mod work_set;
mod worker;

use std::sync::OnceLock;
use std::time::Duration;

use ha::Coordinator;
use ha::inspect::Inspector;
use serde_json::json;

use crate::daemon::Exit;
use crate::failure::{Cause, Failure, HELD_BACK, Result};
use crate::output;
use crate::settings::{self, Flags, Role, Settings};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Shows holders, waiters and problems
    Status(status::Options),
    /// Prints the gauges of all work-sets, jobs and problems in the Prometheus text format
    Metrics,
    /// Prints a leader, a group, a lock, entries or a work-set whenever it changes
    Watch(watch::Options),
    #[command(flatten)]
    Steer(steer::Command),
    /// Adds, inspects and processes the items of a work-set
    #[command(subcommand)]
    WorkSet(work_set::Command),
    /// Runs a job now; pauses, resumes or deletes it
    #[command(subcommand)]
    Job(job::Command),
    /// Changes and lists the names of partitions, or deletes partitions that are no longer used
    #[command(subcommand)]
    Partitions(partitions::Command),
    /// Waits until a rate limit shared by all nodes allows another use
    #[command(subcommand)]
    Rate(rate::Command),
    /// Publishes a value to all nodes, waits for them, or reverts to an earlier version
    #[command(subcommand)]
    Rollout(rollout::Command),
    /// Reads and writes small values in the key-value store
    #[command(subcommand)]
    Store(store::Command),
    /// Lists crashes, or detects those of a process that is alone on its host
    #[command(subcommand)]
    Crashes(crashes::Command),
    /// Checks the store, the settings and the permissions, and suggests fixes
    Doctor(doctor::Options),
    /// Measures commit, lock handover and failover times on this store
    Bench(bench::Options),
    /// Prints the SQL that installs a store in PostgreSQL, for roles that cannot install it
    /// themselves
    #[cfg(feature = "postgres")]
    PostgresSchema(postgres_schema::Options),
    /// Prints the SQL that installs a store in MySQL or MariaDB, for users that cannot install it
    /// themselves
    #[cfg(feature = "mysql")]
    MysqlSchema(mysql_schema::Options),
    /// Lets a promoted or restored PostgreSQL or MySQL grant again; stop the old primary first
    #[cfg(any(feature = "postgres", feature = "mysql"))]
    ConfirmPrimary,
    #[command(flatten)]
    Moving(moving::Command),
    /// Keeps fencing tokens increasing after a restore from backup; restart all nodes afterwards
    RaiseTokens {
        /// The offset added to every token; must exceed every token that the store has issued
        base: u64,
    },
}

impl Command {
    /// Whether it logs its steps without `--verbose`.
    pub(crate) fn is_talkative(&self) -> bool {
        matches!(
            self,
            Self::Doctor(_) | Self::Rollout(_) | Self::Moving(_) | Self::Crashes(crashes::Command::Watch)
        )
    }

    pub(crate) async fn run(self, flags: Flags) -> Result<Exit> {
        if let Self::Moving(command) = &self
            && let Some(file) = command.checked_file()
        {
            return moving::check(file, flags.json).map(|()| Exit::SUCCESS);
        }
        let settings = Settings::load(flags)?;
        let done = match self {
            Self::Status(options) => {
                // A check fails on a retired namespace, so that monitoring does not stay there.
                let role = if options.is_check() { Role::Observer } else { Role::Operator };
                Operator::session(settings, role, async |it| status::run(it, &options).await).await
            }
            Self::Metrics => Operator::look(settings, print_gauges).await,
            Self::Watch(options) => watch::run(settings, options).await,
            Self::Steer(command) => {
                Operator::session(settings, Role::Operator, async |it| command.run(it).await).await
            }
            Self::WorkSet(command) => return command.run(settings).await,
            Self::Job(command) => {
                Operator::write_after_hold(settings, async |it| command.run(it).await).await
            }
            Self::Partitions(command) => Box::pin(command.run(settings)).await,
            Self::Rate(command) => {
                Operator::write_after_hold(settings, async |it| command.run(it).await).await
            }
            Self::Rollout(command) => Box::pin(command.run(settings)).await,
            Self::Store(command) => command.run(settings).await,
            Self::Crashes(command) => Box::pin(command.run(settings)).await,
            Self::Doctor(options) => doctor::run(settings, options).await,
            Self::Bench(options) => {
                Operator::write_after_hold(settings, async |it| bench::run(it, &options).await).await
            }
            #[cfg(feature = "postgres")]
            Self::PostgresSchema(options) => postgres_schema::run(&settings, &options),
            #[cfg(feature = "mysql")]
            Self::MysqlSchema(options) => mysql_schema::run(&settings, &options),
            #[cfg(any(feature = "postgres", feature = "mysql"))]
            Self::ConfirmPrimary => Box::pin(confirm::run(&settings)).await,
            Self::Moving(command) => Box::pin(command.run(settings)).await,
            Self::RaiseTokens { base } => {
                Operator::write(settings, async |it| {
                    let base = it.settings.write(it.node.raise_token_base(base)).await?;
                    it.show(
                        json!({ "base": base }),
                        format_args!("tokens are above {base} in each new session"),
                    )
                })
                .await
            }
        };
        done.map(|()| Exit::SUCCESS)
    }
}

/// The session of one command.
#[derive(Debug)]
struct Operator {
    settings: Settings,
    node: Coordinator,
    /// The other store of the elections that use two, if the command names it.
    second_store: OnceLock<Coordinator>,
}

impl Operator {
    fn new(settings: Settings, node: Coordinator) -> Self {
        Self { settings, node, second_store: OnceLock::new() }
    }

    fn inspect(&self) -> Inspector {
        match self.second_store.get() {
            Some(second) => self.node.inspect().with_second_store(&second.inspect()),
            None => self.node.inspect(),
        }
    }

    async fn look(settings: Settings, work: impl AsyncFnOnce(&Self) -> Result<()>) -> Result<()> {
        Self::session(settings, Role::Observer, work).await
    }

    async fn write(settings: Settings, work: impl AsyncFnOnce(&Self) -> Result<()>) -> Result<()> {
        Self::session(settings, Role::passing("hactl"), work).await
    }

    /// Like [`write`](Self::write), for work that needs a grant. On Kubernetes, each process times
    /// a new store's hold period from its own start, so giving up early would fail every time.
    async fn write_after_hold(settings: Settings, work: impl AsyncFnOnce(&Self) -> Result<()>) -> Result<()> {
        Self::write(settings, async |operator| {
            if operator.node.health().recovering {
                operator.node.catch_up().await?;
            }
            work(operator).await
        })
        .await
    }

    async fn session(
        settings: Settings,
        role: Role,
        work: impl AsyncFnOnce(&Self) -> Result<()>,
    ) -> Result<()> {
        let node = settings.connect(&role).await?;
        let operator = Self::new(settings, node);
        let done = Box::pin(work(&operator)).await;
        settings::leave(&operator.node).await;
        done
    }

    /// Waits for a call that makes many requests, for as long as the store responds. If the store
    /// stops responding, fails with the cause `silence`.
    async fn at_length<T>(
        &self,
        call: impl Future<Output = std::result::Result<T, ha::Error>>,
        silence: Cause,
    ) -> Result<T> {
        let answer = async || loop {
            tokio::time::sleep(Duration::from_millis(500)).await;
            if self.node.inspect().commands().await.is_ok() {
                return Ok(());
            }
        };
        let fall_silent = async {
            loop {
                if let Err(failure) = self.settings.read(answer()).await {
                    return Failure::new(silence, failure);
                }
            }
        };
        tokio::select! {
            biased;
            done = Box::pin(call) => Ok(done?),
            failure = fall_silent => Err(failure),
        }
    }

    /// Claiming a node name also needs a grant, so new nodes are not listed during the hold period.
    fn warn_if_held_back(&self) {
        if self.node.health().recovering {
            tracing::warn!("waiting nodes may not be listed yet: {HELD_BACK}");
        }
    }

    fn show(&self, object: serde_json::Value, text: impl std::fmt::Display) -> Result<()> {
        output::show(self.settings.flags.json, object, text)
    }
}

async fn print_gauges(operator: &Operator) -> Result<()> {
    let gauges = operator.settings.read(operator.node.inspect().gauges()).await?.found;
    let problems = problems::read(operator).await?.found;
    let mut object = output::json(&gauges);
    object["problems"] = output::json(&problems.problems);
    operator.show(object, format!("{gauges}{problems}").trim_end())
}

/// Whether `node` is `machine` itself, or one of its processes.
fn is_of(node: &str, machine: &str) -> bool {
    node.strip_prefix(machine).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Reads standard input. Fails if it exceeds `most` bytes.
fn read_input(most: usize) -> Result<Vec<u8>> {
    use std::io::Read;

    let mut bytes = Vec::new();
    std::io::stdin()
        .take(most as u64 + 1)
        .read_to_end(&mut bytes)
        .map_err(Failure::own("read standard input"))?;
    if bytes.len() > most {
        return Err(Failure::usage(format_args!(
            "standard input has more than {most} bytes; store a reference instead"
        )));
    }
    Ok(bytes)
}
