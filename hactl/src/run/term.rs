//! One term: from acquiring a grant until it can be released.
//!
//! A term takes the addresses, runs the `granted` hooks, then runs the command. Teardown stops the
//! command, removes the addresses, then runs the last hook. Only then does the caller release.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::io::{self, IsTerminal};
use std::time::Duration;

use futures_util::future::{OptionFuture, join_all};
use ha::LossReason;
use ha::partition::Partition;
use ha::supervisor::{Rule, Streak, Supervisor};
use tokio::sync::watch;

use super::dependencies::Found;
use super::hooks::{Event, Hooks};
use super::supervision::Supervision;
use super::{Unit, health};
use crate::capture;
use crate::clock::{self, Instant};
use crate::command_line::CommandLine;
use crate::daemon::{beside, first, until};
use crate::failure::{Failure, Result};
use crate::guard::{Ended, Reason, Start};

/// Why a term has ended.
#[derive(Clone, Debug)]
pub(super) enum End {
    /// The command exited on its own.
    Finished,
    /// `hactl` was asked to stop.
    Stopped,
    /// The job run exceeded this timeout.
    Overdue(Duration),
    /// The partition is moving to another node.
    Revoked,
    /// The name of the partition is no longer in the list.
    Removed,
    Lost(LossReason),
    /// A check, a probe, a link or a hook has failed, or the command keeps failing.
    Unfit(String),
    Failed(Failure),
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Finished => f.write_str("the command has ended"),
            Self::Stopped => f.write_str("hactl was asked to stop"),
            Self::Overdue(limit) => write!(f, "timeout after {limit:?}"),
            Self::Revoked => f.write_str("it moves to another node"),
            Self::Removed => f.write_str("its name was removed"),
            Self::Lost(reason) => reason.fmt(f),
            Self::Unfit(reason) => f.write_str(reason),
            Self::Failed(failure) => failure.fmt(f),
        }
    }
}

/// The outcome of a term.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) end: End,
    /// How its last command exited.
    pub(super) ended: Option<Ended>,
    /// The reason to record in the store, with the last output line of a failed job or check.
    pub(super) reason: String,
}

#[derive(Debug)]
struct Term<'a> {
    unit: &'a Unit<'a>,
    supervision: &'a Supervision,
    partition: Option<&'a Partition>,
    supervisor: &'a Supervisor,
    hooks: Hooks<'a>,
    /// The first cause wins.
    end: watch::Sender<Option<End>>,
    /// The deadline for passing a probe. Restarts do not extend it, so a crash loop also gives way.
    passed_by: Cell<Option<Instant>>,
    /// Since when the command has been running with a passed probe.
    serves_since: Cell<Option<Instant>>,
    /// The tail of the standard error of a job's last command.
    errors: RefCell<Vec<u8>>,
}

pub(super) async fn serve(
    unit: &Unit<'_>,
    supervision: &Supervision,
    partition: Option<&Partition>,
    supervisor: &Supervisor,
) -> Outcome {
    unit.control.unless_stopped(supervision.renewed_or_lost()).await;
    let number = partition.map(Partition::id);
    let term = Term {
        unit,
        supervision,
        partition,
        supervisor,
        hooks: Hooks::new(unit, supervision, partition),
        end: watch::Sender::new(None),
        passed_by: Cell::new(None),
        serves_since: Cell::new(None),
        errors: RefCell::default(),
    };
    term.set_serving(false);
    let is_over = watch::Sender::new(false);
    let work = async {
        let addresses = async {
            term.end(End::Failed(first(unit.addresses.iter().map(|it| it.hold(supervision))).await))
        };
        let ended = beside(Box::pin(term.work()), async { tokio::join!(term.await_end(), addresses) }).await;
        join_all(unit.addresses.iter().map(|address| address.give_up(supervision))).await;
        is_over.send_replace(true);
        ended
    };
    let (ended, ()) = tokio::join!(work, term.hooks.follow_standing(&is_over));
    let end = term.end.borrow().clone().unwrap_or(End::Finished);
    let is_orderly = !matches!(end, End::Lost(LossReason::Expired)) && supervision.reserved_until().is_some();
    term.hooks.fire(if is_orderly { Event::Released } else { Event::Lost }, &end).await;
    unit.record.entry.update(|task| _ = task.terms.remove(&number));
    let reason = match (&end, ended) {
        (End::Finished, Some(ended)) => capture::reason(&term.errors.borrow(), ended),
        (End::Unfit(reason), _) => unit.record.entry.unfit().unwrap_or_else(|| reason.clone()),
        _ => end.to_string(),
    };
    Outcome { end, ended, reason }
}

/// How the failure of this `partition` begins in the report of its task.
pub(super) fn prefix_of(partition: &str) -> String {
    format!("partition {partition}: ")
}

impl Term<'_> {
    fn end(&self, end: End) {
        self.set_serving(false);
        self.end.send_modify(|first| *first = first.take().or(Some(end)));
    }

    /// Ends the term because a probe or hook failed. This counts as a failure of the command.
    fn fail(&self, reason: String) {
        if self.end.borrow().is_none() {
            self.end(End::Unfit(reason.clone()));
            self.report_failure(&reason);
            self.count_failure(reason);
        }
    }

    fn report_failure(&self, reason: &str) {
        let part = self.partition.map(|it| prefix_of(it.name())).unwrap_or_default();
        self.unit.record.entry.update(|task| task.troubles.command = Some((clock::now(), part + reason)));
    }

    /// Returns true if the command has failed so often that this node must give way.
    fn count_failure(&self, reason: String) -> bool {
        let options = self.unit.options;
        // A plain group member blocks no other node, and job runs are independent of each other.
        let can_give_way = options.is_lasting() || (options.restart && options.holds_something());
        let gives_way = can_give_way && self.supervisor.on_failure(&reason);
        self.unit.record.entry.update(|task| {
            task.failures += 1;
            task.failure = Some(reason);
            task.held_back_until = task.held_back_until.max(self.supervisor.held_back_until());
        });
        if gives_way {
            let what = self.what();
            let span = options.hold_back;
            tracing::warn!(
                "{what} keeps failing, so other nodes go first for {span:?}; see --give-way-after"
            );
        }
        gives_way
    }

    fn what(&self) -> String {
        self.partition.map_or_else(|| "the command".to_owned(), |it| format!("the command of partition {it}"))
    }

    async fn ended(&self) {
        until(&self.end, Option::is_some).await;
    }

    /// `None` if the term ends first.
    async fn unless_ended<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.ended() => None,
            output = work => Some(output),
        }
    }

    /// Ends the term on causes external to its command.
    async fn await_end(&self) {
        let options = self.unit.options;
        let limit = options.timeout.unwrap_or(Duration::MAX);
        self.end(tokio::select! {
            biased;
            reason = self.supervision.lost() => End::Lost(reason),
            () = self.unit.control.stopped_after(options.finish) => End::Stopped,
            () = until(&self.unit.is_ending, |is_ending| *is_ending) => End::Stopped,
            () = first(self.partition.map(Partition::revoked)) => {
                if self.partition.is_some_and(Partition::is_removed) { End::Removed } else { End::Revoked }
            }
            () = self.supervision.late() => End::Lost(LossReason::Expired),
            () = tokio::time::sleep(limit), if options.timeout.is_some() => End::Overdue(limit),
            () = until(&self.unit.is_healthy, |healthy| !healthy), if options.holds_something() => {
                End::Unfit(health::complaint(self.unit).into())
            }
        });
    }

    async fn work(&self) -> Option<Ended> {
        self.unless_ended(join_all(self.unit.addresses.iter().map(|address| address.is_up()))).await?;
        if !self.hooks.fire(Event::Granted, "").await {
            self.fail("a hook for `granted` has failed".into());
        }
        let Some(line) = self.unit.options.line() else {
            self.start_serving();
            self.ended().await;
            return None;
        };
        let mut moves: Streak = Streak::new(Rule::LASTING);
        let mut last = None;
        while let Some(found) = self.unless_ended(self.await_dependencies()).await {
            let began = clock::now();
            let has_moved = Cell::new(false);
            match Box::pin(self.run(&line, self.await_move(&found, &has_moved))).await {
                Ok(ended) => last = Some(ended),
                Err(failure) => self.end(End::Failed(failure)),
            }
            self.set_serving(false);
            if has_moved.get() && last.is_some_and(|ended| ended.reason != Reason::Deadline) {
                self.passed_by.set(None);
                // A group that keeps changing, as in a cycle of tasks, must not cause a storm.
                if clock::now() > began + Rule::LASTING.longest_pause {
                    moves.on_success();
                } else {
                    self.unless_ended(tokio::time::sleep(moves.pause(clock::now()))).await;
                }
                continue;
            }
            let failed = last.filter(|ended| self.has_failed(*ended));
            let failure = failed.map(|it| format!("the command has ended ({it})"));
            // Failed job runs are already reported in the job's record.
            if let Some(failure) = &failure
                && !self.unit.options.is_job()
            {
                self.report_failure(failure);
            }
            let gives_way = failure.is_some_and(|reason| self.count_failure(reason));
            let Some(ended) = last else { break };
            if self.end.borrow().is_some() {
                break;
            }
            match ended.reason {
                Reason::Deadline => self.end(End::Lost(LossReason::Expired)),
                Reason::Itself | Reason::Abandoned if self.unit.options.restarts() && gives_way => {
                    self.end(End::Unfit(format!("the command keeps failing ({ended})")));
                }
                Reason::Itself | Reason::Abandoned if self.unit.options.restarts() => {
                    let pause = self.supervisor.next_pause();
                    tracing::warn!("{} has ended ({ended}), and starts again in {pause:.1?}", self.what());
                    self.unless_ended(tokio::time::sleep(pause)).await;
                }
                _ => self.end(End::Finished),
            }
        }
        last
    }

    async fn await_dependencies(&self) -> Found {
        let dependencies = &self.unit.dependencies;
        if let Some(group) = dependencies.missing() {
            tracing::info!("{} waits for a ready member of {group:?}", self.what());
            self.passed_by.set(None);
        }
        dependencies.ready().await
    }

    /// Waits until the command has to restart because of `--restart-with`.
    async fn await_move(&self, found: &Found, has_moved: &Cell<bool>) {
        let group = self.unit.dependencies.moved(found).await;
        tracing::info!("{} restarts, because {group:?} has a new ready member", self.what());
        self.set_serving(false);
        has_moved.set(true);
    }

    /// A service that exits with 0 by itself has failed too.
    fn has_failed(&self, ended: Ended) -> bool {
        matches!(ended.reason, Reason::Itself | Reason::Abandoned)
            && matches!(*self.end.borrow(), None | Some(End::Finished))
            && (!ended.is_success() || self.unit.options.is_lasting())
    }

    /// Probes the command until it fails, and then ends the term.
    ///
    /// A restart cannot help while the check fails or a dependency is down, so the probe pauses.
    /// Afterwards the command gets as much time to pass it as at startup.
    async fn probe(&self) {
        let Unit { options, dependencies, is_healthy, .. } = self.unit;
        let Some(probe) = &options.probe else { return self.start_serving() };
        let passed = || {
            self.passed_by.set(None);
            self.start_serving();
        };
        loop {
            let by = self.passed_by.get().unwrap_or(clock::now() + options.probe_start);
            self.passed_by.set(Some(by));
            tokio::select! {
                biased;
                () = until(is_healthy, |healthy| !healthy) => {}
                () = dependencies.lost() => {}
                reason = health::probe(self.unit, probe, self.supervision, by, passed) => return self.fail(reason),
            }
            self.passed_by.set(None);
            until(is_healthy, |healthy| *healthy).await;
            dependencies.ready().await;
            self.set_serving(false);
        }
    }

    /// Runs the command until it ends, the term ends, or it has to `restart`.
    async fn run(&self, line: &CommandLine, restart: impl Future<Output = ()>) -> Result<Ended> {
        // Events during the logger's grace period do not change the command's result.
        let has_finished = watch::Sender::new(false);
        let finished = || {
            has_finished.send_replace(true);
            self.set_serving(false);
            if !self.unit.options.restarts() {
                self.end(End::Finished);
            }
        };
        let probe = async {
            tokio::select! {
                biased;
                () = until(&has_finished, |has_finished| *has_finished) => {}
                () = self.probe() => {}
            }
        };
        let stop = async {
            self.unless_ended(restart).await;
            has_finished.send_replace(true);
        };
        let guard = &self.unit.daemon.guard;
        let control = self.unit.control;
        let start = if self.partition.is_some() { Start::one_of_many(line) } else { Start::main(line) };
        let mut start = start?.with(&self.unit.options.setup);
        // On a terminal the user sees the errors anyway, and the command may need the terminal.
        let needs_reason = self.unit.options.is_job() && !io::stderr().is_terminal();
        let errors = needs_reason.then(|| start.capture_errors()).transpose()?;
        self.unit.record.entry.update(|task| task.starts += 1);
        let has_ended = watch::Sender::new(false);
        let command = async {
            let run = self.supervision.run_and_notify(guard, start, control, stop, finished);
            let ended = beside(run, probe).await;
            has_ended.send_replace(true);
            ended
        };
        let errors = OptionFuture::from(errors.map(|pipe| capture::relay(pipe, &has_ended)));
        let (ended, errors) = tokio::join!(command, errors);
        self.errors.replace(errors.unwrap_or_default());
        ended
    }

    fn start_serving(&self) {
        self.set_serving(self.end.borrow().is_none());
    }

    fn set_serving(&self, is_serving: bool) {
        if let Some(since) = self.serves_since.replace(is_serving.then(clock::now)) {
            self.supervisor.on_run(clock::now().saturating_since(since));
        }
        let number = self.partition.map(Partition::id);
        self.unit.record.entry.update(|task| _ = task.terms.insert(number, is_serving));
        if number.is_none() {
            self.unit.is_serving.send_replace(is_serving);
        }
    }
}
