//! `hactl work-set run`: one guarded command for each item.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::num::NonZeroU16;
use std::time::Duration;

use futures_util::StreamExt;
use ha::work_set::{Claim, Headers, InFlight, Retention, Retry, WorkSet};
use rustix::process::Signal;
use tokio::sync::{Semaphore, watch};

use super::json_text::{self, JsonText};
use super::work_set;
use crate::capture::{self, open_pipe, relay, tail};
use crate::clock;
use crate::command_line::CommandLine;
use crate::daemon::{Control, Daemon, Exit, Startup, beside};
use crate::failure::{Failure, Result};
use crate::guard::{self, Ended, Reason, Start, Status};
use crate::listen::{Entry, Kind, Listen};
use crate::log;
use crate::run::{Stopping, Supervision, Timing};
use crate::settings::{Settings, duration, name};
use crate::setup::Setup;

/// How often `--until-drained` looks for a key that is blocked.
const EXPLAIN_EVERY: Duration = Duration::from_secs(10);

/// The pause after a completion has failed.
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// How much of a command's output is read as JSON. White space can make that much longer than a result.
const OUTPUT_BYTES: usize = 1 << 20;
/// How much of its end is searched for a delay.
const TAIL_BYTES: usize = 4 << 10;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[arg(value_name = "WORK-SET", value_parser = name)]
    set: String,
    /// How many commands run at once, 100 at most
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=100))]
    parallel: u16,
    /// How many more items to claim ahead, for commands that are faster than the store
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    prefetch: u16,
    /// Stops a command that takes longer, and fails it with the reason "timeout"
    #[arg(long, value_name = "TIME", value_parser = duration)]
    timeout: Option<Duration>,
    /// When hactl is stopped, how long a running command has to finish before it is stopped too
    #[arg(long, value_name = "TIME", value_parser = duration)]
    finish: Option<Duration>,
    /// An exit code that makes the item a dead letter immediately; may be repeated
    #[arg(long, value_name = "CODE")]
    bury_code: Vec<u8>,
    /// An exit code that postpones the item without counting a failure; may be repeated
    #[arg(long, value_name = "CODE", value_parser = clap::value_parser!(u8).range(1..))]
    postpone_code: Vec<u8>,
    /// How long to postpone, unless the last line of output is a time, such as 90s or
    /// 2030-01-01T08:00Z
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "1m", requires = "postpone_code")]
    postpone_for: Duration,
    /// How many postponed items to keep in this process, so that polling them costs the store nothing
    #[arg(long, value_name = "COUNT", default_value_t = 0, requires = "postpone_code")]
    keep: usize,
    /// Lets a postponement reset the failures of its item
    #[arg(long, requires = "postpone_code")]
    consecutive_failures: bool,
    /// The number of failures after which an item becomes a dead letter
    #[arg(long, value_name = "COUNT", default_value = "18")]
    max_failures: NonZeroU16,
    /// The delay after the first failure; it doubles up to ten minutes
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "1s")]
    backoff: Duration,
    /// How long a done item is remembered, so that adding its id again does nothing; default: 1d
    #[arg(long, value_name = "TIME", value_parser = duration)]
    retention: Option<Duration>,
    /// Exits once every item is done or dead
    #[arg(long)]
    until_drained: bool,
    #[command(flatten)]
    stopping: Stopping,
    #[command(flatten)]
    setup: Setup,
    #[command(flatten)]
    listen: Listen,
    /// Leaves HA_PASSWORD in the environment of commands
    #[arg(long, help_heading = "The command")]
    pass_password: bool,
    /// Exit code 0 completes the item, with standard output as its result if that is JSON; a result that
    /// cannot be stored makes it a dead letter
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

struct Worker<'a> {
    daemon: &'a Daemon,
    options: &'a Options,
    control: &'a Control,
    line: CommandLine,
    timing: Timing,
    work: WorkSet<JsonText>,
    entry: Entry,
}

/// The beginning and the end of a command's standard output.
struct Output {
    head: Vec<u8>,
    tail: Vec<u8>,
}

/// The outcome for an item.
enum Verdict {
    Done(JsonText),
    Failed(String),
    Buried(String),
    Postponed(Duration, String),
    Cancelled,
    /// It was not the fault of the item.
    Interrupted,
}

pub(super) async fn run(settings: Settings, options: Options) -> Result<Exit> {
    let line = CommandLine::of(&options.command).ok_or_else(|| Failure::usage("give a command after --"))?;
    options.setup.check([&line])?;
    if let Some(code) = options.postpone_code.iter().find(|code| options.bury_code.contains(code)) {
        return Err(Failure::usage(format_args!(
            "{code} is a --bury-code and a --postpone-code; choose one"
        )));
    }
    let task = format!("{:.40}/{}", options.set, std::process::id());
    let startup = Startup {
        task,
        pass_password: options.pass_password,
        is_patient: false,
        ends_on_hang_up: true,
        listen: options.listen.listen,
    };
    Daemon::run(settings, startup, async |daemon, control| {
        if options.until_drained {
            work_set::warn_if_absent(&daemon.settings, &daemon.node, &options.set).await;
        }
        let retry = Retry::default().max_failures(options.max_failures.get().into()).backoff(options.backoff);
        let work = daemon
            .node
            .work_set(&options.set)?
            .retry(retry.consecutive_failures(options.consecutive_failures));
        let work = work.prefetch(options.prefetch.into()).keep(options.keep);
        let work = work.retention(options.retention.into_iter().fold(Retention::default(), Retention::time));
        let timing = Timing::of(&daemon.node, &options.stopping)?;
        let entry = daemon.board.enter(&options.set, Kind::Worker, None);
        entry.update(|task| task.is_healthy = true);
        let worker = Worker { daemon, options: &options, control, line, timing, work, entry };
        let completed = async {
            if options.until_drained
                && beside(worker.work.wait_drained(), worker.explain_wait()).await.is_ok()
            {
                control.stop(Signal::TERM);
            }
        };
        beside(worker.serve(), Box::pin(completed)).await.map(|()| Exit::SUCCESS)
    })
    .await
}

impl Worker<'_> {
    /// Runs commands until stopped. After a failure, the others exit before anything is released.
    async fn serve(&self) -> Result<()> {
        // The stream replaces a lost claim at once, while its command may still be stopping.
        let lanes = Semaphore::new(self.options.parallel.into());
        let failure = Cell::new(None);
        let claims = self.work.stream(self.options.parallel.into()).take_until(self.control.stopped());
        let handle = async |claim: std::result::Result<_, ha::Error>| {
            let Some(_lane) = self.control.unless_stopped(lanes.acquire()).await else { return };
            if let Err(error) = async { self.handle(claim?).await }.await {
                failure.set(failure.take().or(Some(error)));
                self.control.stop(Signal::TERM);
            }
        };
        claims.for_each_concurrent(None, &handle).await;
        failure.take().map_or(Ok(()), Err)
    }

    /// Warns of a key that keeps the work-set from completing, once for each.
    async fn explain_wait(&self) {
        let inspect = self.daemon.node.inspect();
        let mut last = None;
        loop {
            if let Ok(report) = inspect.work_set(&self.options.set).await {
                let hindrance = report.found.as_ref().and_then(work_set::hindrance);
                if hindrance != last
                    && let Some(hindrance) = &hindrance
                {
                    tracing::warn!("the work-set cannot complete: {hindrance}");
                }
                last = hindrance;
            }
            tokio::time::sleep(EXPLAIN_EVERY).await;
        }
    }

    async fn handle(&self, claim: InFlight<JsonText>) -> Result<()> {
        let verdict = self.execute(&claim).await?;
        self.report(&verdict);
        if let Err(error) = settle(claim, verdict, self.control).await {
            tracing::warn!("{error}");
        }
        // A slow reader delays the next item and the exit, so that no output is lost.
        tokio::select! {
            () = self.control.killed() => {}
            () = log::caught_up() => {}
        }
        Ok(())
    }

    fn report(&self, verdict: &Verdict) {
        self.entry.update(|task| match verdict {
            Verdict::Failed(reason) | Verdict::Buried(reason) => {
                task.failures += 1;
                task.troubles.failed_items = task.troubles.failed_items.saturating_add(1);
                task.troubles.command = Some((clock::now(), reason.clone()));
            }
            Verdict::Done(_) | Verdict::Postponed(..) => task.troubles.failed_items = 0,
            Verdict::Cancelled | Verdict::Interrupted => {}
        });
    }

    async fn execute(&self, claim: &Claim<JsonText>) -> Result<Verdict> {
        let mut supervision = Supervision::new("item", vec![claim.grant()], self.timing);
        supervision.set_env("HA_ITEM", claim.id());
        if let Some(key) = claim.key() {
            supervision.set_env("HA_ITEM_KEY", key);
        }
        supervision.set_env("HA_ATTEMPT", claim.attempt());
        for (variable, value) in variables(&claim.headers()) {
            supervision.set_env(&variable, value);
        }
        self.control.unless_stopped(supervision.renewed_or_lost()).await;
        let (output, their_output) = open_pipe()?;
        let (errors, their_errors) = open_pipe()?;
        let payload = format!("{}\n", json_text::one_line(claim.item()));
        let streams = [guard::input(payload.as_bytes())?, their_output, their_errors];
        let start = Start::new(&self.line, streams).with(&self.options.setup);
        self.entry.update(|task| task.starts += 1);
        let is_overdue = Cell::new(false);
        let stop = async {
            tokio::select! {
                biased;
                () = self.control.stopped_after(self.options.finish) => {}
                _ = claim.lost() => {}
                () = tokio::time::sleep(self.options.timeout.unwrap_or(Duration::MAX)) => is_overdue.set(true),
            }
        };
        let has_ended = watch::Sender::new(false);
        let command = async {
            let ended = supervision.run(&self.daemon.guard, start, self.control, stop).await;
            has_ended.send_replace(true);
            ended
        };
        let head = RefCell::new(Vec::new());
        let keep_head = async |bytes: &[u8]| {
            let mut head = head.borrow_mut();
            let room = OUTPUT_BYTES - head.len();
            head.extend(bytes.iter().take(room));
        };
        let (ended, tail, errors) =
            tokio::join!(command, tail(output, TAIL_BYTES, &has_ended, keep_head), relay(errors, &has_ended));
        let ended = ended?;
        if supervision.is_cancelled() {
            return Ok(Verdict::Cancelled);
        }
        if is_overdue.get() {
            return Ok(Verdict::Failed(format!(
                "timeout after {:?}",
                self.options.timeout.unwrap_or_default()
            )));
        }
        Ok(self.judge(ended, &Output { head: head.take(), tail }, &errors))
    }

    fn judge(&self, ended: Ended, output: &Output, errors: &[u8]) -> Verdict {
        // A command that was asked to stop may exit with 0 without finishing its work.
        if ended.reason != Reason::Itself {
            return Verdict::Interrupted;
        }
        if ended.is_success() {
            return result(&output.head).map_or_else(unstorable, Verdict::Done);
        }
        let reason = capture::reason(errors, ended);
        match ended.status {
            Some(Status::Exited(code)) if self.options.bury_code.contains(&code) => Verdict::Buried(reason),
            Some(Status::Exited(code)) if self.options.postpone_code.contains(&code) => {
                let wished = delay(&output.tail, self.daemon.node.runtime().wall_clock());
                Verdict::Postponed(wished.unwrap_or(self.options.postpone_for), reason)
            }
            _ => Verdict::Failed(reason),
        }
    }
}

/// The environment variables that pass `headers` to a command.
///
/// `HA_HEADERS` has all headers as JSON. A header also gets its own variable if the name is valid
/// in a shell, no other header maps to it, and a variable can hold the value.
fn variables(headers: &Headers) -> Vec<(String, String)> {
    let mut values: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for (name, value) in headers {
        let name = name.to_ascii_uppercase().replace(['-', '.'], "_");
        if !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_') {
            values.entry(format!("{}{name}", guard::HEADER_PREFIX)).or_default().push(value);
        }
    }
    let own = values.into_iter().filter_map(|(variable, values)| match values[..] {
        [value] if !value.contains('\0') => Some((variable, value.clone())),
        _ => None,
    });
    own.chain([("HA_HEADERS".to_owned(), serde_json::json!(headers).to_string())]).collect()
}

/// Parses the delay requested by the last line of `output`, as a duration or a timestamp. `wall` is
/// the time since 1970.
fn delay(output: &[u8], wall: Duration) -> Option<Duration> {
    let text = String::from_utf8_lossy(output);
    let line = text.lines().map(str::trim).rfind(|line| !line.is_empty())?;
    duration(line).ok().or_else(|| {
        let time = line.parse::<jiff::Timestamp>().ok()?;
        Some(Duration::try_from(time.as_duration()).unwrap_or_default().saturating_sub(wall))
    })
}

/// The result in the `output` of a command; `null` if that is not JSON. Fails for JSON that cannot be stored.
fn result(output: &[u8]) -> std::result::Result<JsonText, String> {
    let text = ha::setting::read_text(output, usize::MAX);
    let lossy = String::from_utf8_lossy(output);
    match serde_json::from_str::<JsonText>(text.as_deref().unwrap_or(&lossy)) {
        Err(error) if !(error.is_eof() && output.len() == OUTPUT_BYTES) => Ok(json_text::null()),
        Ok(json) if output.len() < OUTPUT_BYTES => {
            text.map_err(|error| error.to_string())?;
            json_text::check(&json).map_err(|error| error.to_string())?;
            Ok(json_text::to_store(&json))
        }
        _ => Err(format!("it has more than {OUTPUT_BYTES} bytes, and at most {} fit", json_text::MOST_BYTES)),
    }
}

/// A retry would do the work again, and come to the same result.
fn unstorable(reason: impl std::fmt::Display) -> Verdict {
    Verdict::Buried(format!("the command has succeeded, but its result cannot be stored: {reason}"))
}

async fn settle(
    claim: InFlight<JsonText>,
    verdict: Verdict,
    control: &Control,
) -> std::result::Result<(), ha::Error> {
    let id = claim.id().to_owned();
    let settled = match verdict {
        Verdict::Done(result) => loop {
            match claim.complete(&result).await {
                // The result waits for room, and the work-set reports a stall meanwhile.
                Err(error)
                    if error.is_store_full() && claim.is_valid() && control.stop_signal().is_none() =>
                {
                    tokio::time::sleep(RETRY_AFTER).await;
                }
                Err(error) if error.kind() == ha::ErrorKind::TooLarge => {
                    return Box::pin(settle(claim, unstorable(error.reason()), control)).await;
                }
                settled => break settled,
            }
        },
        Verdict::Failed(reason) => {
            tracing::warn!("item {id:?} has failed: {reason:?}");
            claim.fail(reason).await
        }
        Verdict::Buried(reason) => {
            tracing::warn!("item {id:?} is a dead letter: {reason:?}");
            claim.bury(reason).await
        }
        Verdict::Postponed(delay, reason) => {
            tracing::info!("item {id:?} is retried in {delay:.0?}: {reason:?}");
            claim.retry_after(delay, reason).await
        }
        Verdict::Cancelled => {
            tracing::info!("item {id:?} was cancelled, and its command has ended");
            return Ok(());
        }
        Verdict::Interrupted => claim.release().await,
    };
    if !settled?.is_applied() {
        tracing::warn!("this attempt does not count: item {id:?} was cancelled, or its claim was lost");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_that_cannot_be_a_variable_is_only_in_the_json() {
        let plain = [("x-request.Id", "a\nb"), ("PATH", "")];
        let odd = [("a-b", "1"), ("A_B", "2"), ("zero", "a\0"), ("a=b", "3"), ("größe", "4"), ("", "5")];
        let headers: Headers =
            plain.into_iter().chain(odd).map(|(name, it)| (name.into(), it.into())).collect();
        let mut told = variables(&headers);
        assert_eq!(serde_json::from_str::<Headers>(&told.pop().unwrap().1).unwrap(), headers);
        let own = [("HA_HEADER_PATH", ""), ("HA_HEADER_X_REQUEST_ID", "a\nb")];
        assert_eq!(told, own.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }

    #[test]
    fn the_last_line_of_the_output_names_a_delay() {
        let seconds = |output: &str| delay(output.as_bytes(), Duration::from_secs(60)).map(|it| it.as_secs());
        assert_eq!(seconds("5s\n1m30s\r\n\n"), Some(90));
        assert_eq!(seconds("1970-01-01T01:03+01:00\n"), Some(120));
        assert_eq!(seconds("1969-01-01T00:00Z"), Some(0));
        assert_eq!([seconds(""), seconds("5s\nbusy"), seconds("30")], [None; 3]);
    }
}
