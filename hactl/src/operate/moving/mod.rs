//! `hactl move`, `export` and `import`. See `moving.md` and `restoring.md` in `docs/operating`.

mod files;

use std::fs::File;
use std::io::BufWriter;
use std::mem::discriminant;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ha::StoreUrl;
use ha::config::Scheme;
use ha::moving::{Endpoint, ImportOptions, Mover, Progress, Summary, check_export};
use ha::spi::Visible;
use serde_json::json;

use crate::failure::{Failure, Result};
use crate::settings::{Settings, name};
use crate::{clock, output};
use files::Destination;

/// How often a step that lasts is logged again.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(3);

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Moves the namespace to another store; run it again to continue after an interruption
    Move(Move),
    /// Writes a backup of the namespace to a file, while its nodes keep working
    Export {
        /// The file to create, or - for standard output; an export of the same namespace is replaced
        file: PathBuf,
        /// First closes the namespace for good and waits for its nodes, as a move does
        #[arg(long)]
        retire: bool,
    },
    /// Stores an export in an unused namespace, replaces a namespace by it, or only checks it
    Import(Import),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Import {
    /// The export, which may be compressed with gzip, or - for standard input
    file: PathBuf,
    /// Only checks that the file is whole, and shows what it has; needs no store
    #[arg(long, conflicts_with_all = ["source_stopped", "from_namespace", "replace"])]
    check: bool,
    /// For an export made without --retire: confirms that no process uses its source any more
    #[arg(long, requires = "token_base")]
    source_stopped: bool,
    /// With --source-stopped: a number above every token that the source has issued
    #[arg(long, value_name = "BASE", requires = "source_stopped")]
    token_base: Option<u64>,
    /// The namespace that the file has, if it is not the one to import into
    #[arg(long, value_name = "NAME", value_parser = name)]
    from_namespace: Option<String>,
    /// Closes the namespace, waits for its nodes and deletes its data first; repeat its name to confirm that
    #[arg(long, value_name = "NAMESPACE", value_parser = name)]
    replace: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Move {
    /// The URL of the store to move to [variable for its password: HA_TO_PASSWORD]
    #[arg(long, value_name = "URL", required_unless_present = "reopen")]
    to: Option<String>,
    /// A file with the password of the user in that URL
    #[arg(long, value_name = "FILE", requires = "to")]
    to_password_file: Option<PathBuf>,
    /// Makes the checks, and shows what would move and how long the pause would be, without changing any data
    #[arg(long, conflicts_with = "call_off")]
    dry_run: bool,
    /// Calls off an unfinished move, and reopens the source
    #[arg(long)]
    call_off: bool,
    /// Opens the namespace at --url without asking the other store of its move. Unless that one is
    /// gone for good, both can then grant
    #[arg(long, conflicts_with_all = ["to", "dry_run", "call_off"])]
    reopen: bool,
    /// With --reopen: a number above every token that the other store has issued
    #[arg(long, value_name = "BASE", conflicts_with = "to")]
    token_base: Option<u64>,
    /// With --reopen: ends an `import --replace` that has begun to delete, and leaves the namespace empty
    #[arg(long, conflicts_with = "to")]
    discard_data: bool,
}

impl Command {
    /// The file of `import --check`.
    pub(super) fn checked_file(&self) -> Option<&Path> {
        match self {
            Self::Import(Import { check: true, file, .. }) => Some(file),
            _ => None,
        }
    }

    pub(crate) async fn run(self, settings: Settings) -> Result<()> {
        let namespace = settings.config.namespace.as_deref().unwrap_or("default");
        let mover = Mover::new(namespace)?.ttl(settings.ttl()).connect_timeout(settings.patience());
        let mover = mover.on_progress(log_progress()).spill_to(tempfile::tempfile);
        let store = endpoint(settings.config.clone())?;
        let as_json = settings.flags.json;
        match self {
            Self::Move(options) if options.discard_data => {
                options.run(&mover.discarding_data(), &store, as_json).await
            }
            Self::Move(options) => options.run(&mover, &store, as_json).await,
            Self::Export { file, retire } => {
                let destination = Destination::create(&file, settings.config.url.as_ref())?;
                let is_standard_output = destination.is_standard_output();
                let mover = destination.replaced_export()?.into_iter().fold(mover, Mover::replacing);
                let summary = export(&mover, &store, destination, retire).await?;
                if is_standard_output { Ok(()) } else { show(as_json, "exported", &summary) }
            }
            Self::Import(import) => {
                let options = import.options(namespace)?;
                let summary = mover.import_with(files::open(&import.file)?, &store, &options).await?;
                show(as_json, "imported", &summary)
            }
        }
    }
}

impl Import {
    fn options(&self, namespace: &str) -> Result<ImportOptions> {
        if let Some(confirmed) = self.replace.as_ref().filter(|confirmed| *confirmed != namespace) {
            return Err(Failure::usage(format_args!(
                "--replace names {confirmed:?}, but the import would replace {namespace:?}; check --namespace"
            )));
        }
        let mut options = ImportOptions::default();
        options.token_base = self.token_base;
        options.from_namespace.clone_from(&self.from_namespace);
        options.replace = self.replace.is_some();
        Ok(options)
    }
}

impl Move {
    async fn run(self, mover: &Mover, source: &Endpoint, as_json: bool) -> Result<()> {
        let Some(url) = &self.to else {
            let was_closed = match self.token_base {
                Some(base) => mover.reopen_above(source, base).await?,
                None => mover.reopen(source).await?,
            };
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
        let password =
            if self.to_password_file.is_none() { std::env::var("HA_TO_PASSWORD").ok() } else { None };
        let config = config
            .with_variables(|name| Ok(if name == "HA_PASSWORD" { password.clone() } else { None }))
            .map_err(|error| Failure::usage(format_args!("cannot use HA_TO_PASSWORD: {}", error.reason())))?;
        endpoint(config).map_err(|failure| failure.at("--to"))
    }
}

fn endpoint(config: ha::Config) -> Result<Endpoint> {
    let (_, url) = config.into_builder()?;
    Ok(Endpoint::new(ha::config::open(&url)?).at(&url))
}

async fn export(mover: &Mover, source: &Endpoint, destination: Destination, retire: bool) -> Result<Summary> {
    let file = BufWriter::new(destination.file());
    let exported =
        if retire { mover.retire_and_export(source, file).await } else { mover.export(source, file).await };
    let summary = exported.or_else(|error| output::check_reader().and(Err(error.into())))?;
    destination.keep().map(|()| summary)
}

/// Runs `import --check`, which needs no store.
pub(super) fn check(path: &Path, as_json: bool) -> Result<()> {
    let export = check_export(files::open(path)?)?;
    let kind = if export.has_retired { "an export that has retired" } else { "a backup of" };
    let text = format!(
        "the file is whole: {kind} the namespace {:?} on {}, at {}\n{} KiB; entries: {}, items among them: {}\n\
         tokens had reached {}",
        export.namespace,
        Visible(&export.from),
        output::time(export.time.as_millis()),
        export.bytes.div_ceil(1_024),
        export.entries,
        export.items,
        export.last_token
    );
    output::show(as_json, output::json(&export), text)
}

/// Logs each step when it begins, and from time to time while it lasts.
fn log_progress() -> impl Fn(&Progress) + Send + Sync {
    let latest = Mutex::new(None);
    move |step| {
        if let Progress::Caution { .. } = step {
            return tracing::warn!("{}", Visible(step));
        }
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
    let entries = summary.entries;
    let items = summary.items;
    let kib = summary.bytes.div_ceil(1_024);
    let mut lines = vec![format!("{verb} {kib} KiB; entries: {entries}, items among them: {items}")];
    lines.extend(summary.last_token.map(|token| format!("tokens continue above {token}")));
    let pause = summary.pause_ms.map(|millis| millis.div_ceil(1_000).max(1));
    lines.extend(pause.map(|it| format!("would pause for about {it} s after the last node has stopped")));
    lines.extend(summary.nodes.iter().map(|node| format!("would wait for {}", Visible(node))));
    output::show(as_json, output::json(summary), lines.join("\n"))
}
