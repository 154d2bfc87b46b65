//! `hactl move`, `export` and `import`. See `docs/operating/moving.md`.

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter};
use std::mem::discriminant;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ha::moving::{Endpoint, Mover, Progress, Summary};
use ha::spi::Visible;
use ha::{Scheme, StoreUrl};
use serde_json::json;

use crate::failure::{Failure, Result};
use crate::settings::Settings;
use crate::{clock, output};

/// How often a step that lasts is logged again.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(3);

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Moves the namespace to another store; run it again to continue after an interruption
    Move(Move),
    /// Writes the namespace to a file
    Export {
        /// The file to create or replace, or - for standard output
        file: PathBuf,
        /// First closes the namespace for good and waits for its nodes, as a move does
        #[arg(long)]
        retire: bool,
    },
    /// Stores an export in an unused namespace
    Import {
        file: PathBuf,
        /// For an export made without --retire: confirms that no process uses its source any more
        #[arg(long, requires = "token_base")]
        source_stopped: bool,
        /// With --source-stopped: a number above every token that the source has issued
        #[arg(long, value_name = "BASE", requires = "source_stopped")]
        token_base: Option<u64>,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Move {
    /// The URL of the store to move to [variable for its password: HA_TO_PASSWORD]
    #[arg(long, value_name = "URL", required_unless_present = "reopen")]
    to: Option<String>,
    /// A file with the password of the user in that URL
    #[arg(long, value_name = "FILE", requires = "to")]
    to_password_file: Option<PathBuf>,
    /// Makes the checks and shows what would move, without changing any data
    #[arg(long, conflicts_with = "call_off")]
    dry_run: bool,
    /// Calls off an unfinished move, and reopens the source
    #[arg(long)]
    call_off: bool,
    /// Opens the namespace at --url without asking the other store of its move. Unless that one is
    /// gone for good, both can then grant
    #[arg(long, conflicts_with_all = ["to", "dry_run", "call_off"])]
    reopen: bool,
}

impl Command {
    pub(crate) async fn run(self, settings: Settings) -> Result<()> {
        let namespace = settings.config.namespace.as_deref().unwrap_or("default");
        let mover = Mover::new(namespace)?.ttl(settings.ttl()).connect_timeout(settings.patience());
        let (mover, store) = (mover.on_progress(log_progress()), endpoint(settings.config.clone())?);
        let as_json = settings.flags.json;
        match self {
            Self::Move(options) => options.run(&mover, &store, as_json).await,
            Self::Export { file, retire } => export(&mover, &store, &file, retire, as_json).await,
            Self::Import { file, token_base, .. } => {
                let summary = mover.import(open_export(&file)?, &store, token_base).await?;
                show(as_json, "imported", &summary)
            }
        }
    }
}

impl Move {
    async fn run(self, mover: &Mover, source: &Endpoint, as_json: bool) -> Result<()> {
        let Some(url) = &self.to else {
            let was_closed = mover.reopen(source).await?;
            let text = if was_closed { "reopened the namespace" } else { "the namespace is open already" };
            return output::show(as_json, json!({ "reopened": was_closed }), text);
        };
        let target = self.target(url)?;
        if self.call_off {
            let had_begun = mover.call_off(source, &target).await?;
            let text =
                if had_begun { "called the move off; the source is open" } else { "no move has begun" };
            output::show(as_json, json!({ "called_off": had_begun }), text)
        } else if self.dry_run {
            show(as_json, "would move", &mover.dry_run(source, &target).await?)
        } else {
            show(as_json, "moved", &mover.move_namespace(source, &target).await?)
        }
    }

    fn target(&self, url: &str) -> Result<Endpoint> {
        let refuse = |reason: &str| Failure::usage(format_args!("cannot use --to: {reason}"));
        let url = StoreUrl::parse(url).map_err(|error| refuse(error.reason()))?;
        if url.password().is_some() {
            return Err(refuse(
                "it has a password, which `ps` shows to every user; use --to-password-file or HA_TO_PASSWORD",
            ));
        }
        if url.scheme() == Scheme::Memory {
            return Err(refuse("a `memory:` store ends with this process; name one that lasts"));
        }
        if let Some(file) = &self.to_password_file {
            File::open(file).map_err(|error| {
                Failure::usage(format_args!("cannot read --to-password-file {}: {error}", file.display()))
            })?;
        }
        let mut config = ha::Config::default();
        config.url = Some(url);
        config.password_file.clone_from(&self.to_password_file);
        let password = std::env::var("HA_TO_PASSWORD").ok().filter(|_| self.to_password_file.is_none());
        let config = config
            .with_variables(|name| Ok(password.clone().filter(|_| name == "HA_PASSWORD")))
            .map_err(|error| Failure::usage(format_args!("cannot use HA_TO_PASSWORD: {}", error.reason())))?;
        endpoint(config).map_err(|failure| failure.at("--to"))
    }
}

fn endpoint(config: ha::Config) -> Result<Endpoint> {
    // The text of a URL shows no secret.
    let name = config.url.as_ref().map(StoreUrl::to_string).unwrap_or_default();
    Ok(Endpoint::new(ha::config::open(&config.into_builder()?.1)?).named(name))
}

async fn export(mover: &Mover, source: &Endpoint, path: &Path, retire: bool, as_json: bool) -> Result<()> {
    let failure = || Failure::own(format!("write {}", path.display()));
    let destination = Destination::create(path).map_err(failure())?;
    let file = BufWriter::new(&destination.file);
    let exported =
        if retire { mover.retire_and_export(source, file).await } else { mover.export(source, file).await };
    let summary = exported.or_else(|error| output::check_reader().and(Err(error.into())))?;
    destination.keep().map_err(failure())?;
    if path == Path::new("-") { Ok(()) } else { show(as_json, "exported", &summary) }
}

/// Where an export goes. A regular file appears only once it is whole.
struct Destination {
    file: File,
    /// The names of such a file while it is written, and afterwards.
    names: Option<(PathBuf, PathBuf)>,
}

impl Destination {
    fn create(path: &Path) -> io::Result<Self> {
        if path == Path::new("-") {
            return Ok(Self { file: rustix::io::dup(io::stdout())?.into(), names: None });
        }
        if fs::metadata(path).is_ok_and(|it| !it.is_file()) {
            return Ok(Self { file: File::options().write(true).open(path)?, names: None });
        }
        let whole = fs::canonicalize(path).or_else(|_| std::path::absolute(path))?;
        let mut partial = whole.clone().into_os_string();
        partial.push(".partial");
        // A killed export has left it.
        fs::remove_file(&partial).ok();
        // Payloads and shared values can be secret.
        let file = File::options().write(true).create_new(true).mode(0o600).open(&partial)?;
        Ok(Self { file, names: Some((partial.into(), whole)) })
    }

    fn keep(mut self) -> io::Result<()> {
        let Some((partial, whole)) = self.names.clone() else { return Ok(()) };
        self.file.sync_all()?;
        fs::rename(partial, &whole)?;
        self.names = None;
        whole.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    }
}

impl Drop for Destination {
    fn drop(&mut self) {
        if let Some((partial, _)) = &self.names {
            fs::remove_file(partial).ok();
        }
    }
}

fn open_export(path: &Path) -> Result<BufReader<File>> {
    let refuse = |reason: String| Failure::usage(format_args!("cannot read {}: {reason}", path.display()));
    if path == Path::new("-") || fs::metadata(path).is_ok_and(|it| !it.is_file()) {
        return Err(refuse(
            "an import checks all of a file before it stores any; name a regular file".into(),
        ));
    }
    File::open(path).map(BufReader::new).map_err(|error| refuse(error.to_string()))
}

/// Logs each step when it begins, and from time to time while it lasts.
fn log_progress() -> impl Fn(&Progress) + Send + Sync {
    let latest = Mutex::new(None);
    move |step| {
        let mut latest = latest.lock().unwrap_or_else(PoisonError::into_inner);
        let now = clock::now();
        if latest.is_some_and(|(kind, next)| kind == discriminant(step) && now < next) {
            return;
        }
        *latest = Some((discriminant(step), now + PROGRESS_INTERVAL));
        match step {
            Progress::Retrying { .. } => tracing::warn!("{}", Visible(step)),
            _ => tracing::info!("{}", Visible(step)),
        }
    }
}

fn show(as_json: bool, verb: &str, summary: &Summary) -> Result<()> {
    let verb = if summary.was_done { "this is done already; an earlier command copied" } else { verb };
    let (entries, items, kib) = (summary.entries, summary.items, summary.bytes.div_ceil(1_024));
    let mut lines = vec![format!("{verb} {kib} KiB; entries: {entries}, items among them: {items}")];
    lines.extend(summary.last_token.map(|token| format!("tokens continue above {token}")));
    lines.extend(summary.nodes.iter().map(|node| format!("would wait for {}", Visible(node))));
    output::show(as_json, output::json(summary), lines.join("\n"))
}
