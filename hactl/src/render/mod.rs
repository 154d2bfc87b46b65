//! `hactl render`: keeps files in sync with their templates, and decides when to reload a service.

mod edits;
mod file;
mod options;
mod pass;
mod rights;
mod rollout;
mod template;
mod unit;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use ha::Grant;
use ha::lock::SemaphoreGuard;
use ha::supervisor::{Rule, Streak};
use rustix::process::Signal;
use tokio::sync::watch;

pub(crate) use options::Options;

use crate::clock::{self, Instant};
use crate::daemon::{Control, Daemon, Exit, Startup, beside, first, until};
use crate::disk::Disk;
use crate::failure::{Cause, Failure, Result};
use crate::guard::Start;
use crate::listen::{Entry, Kind};
use crate::run::{Supervision, Timing};
use crate::settings::{self, Role, Settings};
use crate::setup::Setup;
use crate::source::{Alarm, Source};
use crate::{serve, systemd};
use file::Replacement;
use pass::{Plan, Service};
use rollout::Orders;

pub(crate) async fn run(settings: Settings, options: Options) -> Result<Exit> {
    let all = services(&settings, &options)?;
    all.iter().try_for_each(Options::check)?;
    Options::check_together(&all)?;
    // Recover before connecting: an unverified file must not stay during a long store outage.
    if !options.dry_run {
        for service in &all {
            service.recover();
        }
    }
    let rollout_task = if options.dry_run { None } else { options.following.task() };
    if !options.command.is_empty() || rollout_task.is_some() {
        let task = rollout_task.unwrap_or_else(|| format!("render/{}", std::process::id()));
        let startup = Startup {
            task,
            pass_password: options.pass_password,
            is_patient: true,
            ends_on_hang_up: false,
            listen: None,
        };
        return Box::pin(Daemon::run(settings, startup, async |daemon, control| {
            unit(daemon, &options, &entry(daemon, &options), control).await
        }))
        .await;
    }
    let takes_turns = !options.dry_run && all.iter().any(|options| options.one_at_a_time.is_some());
    let role = if takes_turns { Role::passing("render") } else { Role::Observer };
    // A stop waits for the current pass, so that no file is left half replaced.
    let control = Control::of_process(!options.keeps_running())?;
    if !options.keeps_running() {
        if let Some(node) = control.unless_stopped(settings.connect(&role)).await.transpose()? {
            let disk = Disk::new(&node, &control);
            let services =
                all.iter().map(|options| Service { settings: &settings, node: &node, options, disk });
            let done = Box::pin(once(services, &control, options.dry_run)).await;
            settings::leave(&node).await;
            done?;
        }
        return Ok(control.stop_signal().map_or(Exit::SUCCESS, |signal| Exit::Signal(signal.as_raw())));
    }
    systemd::ready();
    let work = async {
        let Some(node) = control.unless_stopped(settings.connect_patiently(&role)).await.transpose()? else {
            return Ok(Exit::SUCCESS);
        };
        let keep = async |options| {
            let service =
                Service { settings: &settings, node: &node, options, disk: Disk::new(&node, &control) };
            Renderer::new(service, &control).await.keep(&watch::Sender::new(false)).await;
        };
        join_all(all.iter().map(keep)).await;
        settings::leave(&node).await;
        Ok(Exit::SUCCESS)
    };
    beside(Box::pin(work), systemd::feed_watchdog()).await
}

/// The services from the command line, or else from the settings file.
fn services(settings: &Settings, options: &Options) -> Result<Vec<Options>> {
    if !options.files.is_empty() {
        return Ok(vec![options.clone()]);
    }
    let tables = settings.file.as_deref().map(serve::read_renders).transpose()?.unwrap_or_default();
    if tables.is_empty() || !options.command.is_empty() || options.following.rollout.is_some() {
        return Err(Failure::usage(
            "no template is named; give TEMPLATE:FILE, or -c FILE with [[render]] tables",
        ));
    }
    if options.keeps_running() && tables.iter().any(|table| !table.command.is_empty()) {
        return Err(Failure::usage("a [[render]] table has a `command`; use `hactl serve` for that"));
    }
    if !options.dry_run && tables.iter().any(|table| table.following.rollout.is_some()) {
        return Err(Failure::usage("a [[render]] table has a `rollout`; use `hactl serve` for that"));
    }
    Ok(tables)
}

async fn once(services: impl Iterator<Item = Service<'_>>, control: &Control, is_dry: bool) -> Result<()> {
    let mut failures = Vec::new();
    for service in services {
        let mut plan = if is_dry {
            service.plan(rollout::latest(&service).await?.as_deref()).await
        } else {
            Renderer::new(service, control).await.pass().await
        };
        if is_dry {
            service.show(&mut plan).await?;
        }
        failures.extend(plan.failures);
    }
    let last = failures.pop();
    failures.iter().for_each(|failure| tracing::error!("{failure}"));
    last.map_or(Ok(()), Err)
}

/// Registers the task on the board, under the name of its first file.
pub(crate) fn entry(daemon: &Daemon, options: &Options) -> Entry {
    let name = options.files.first().map(|pair| pair.file.display().to_string());
    daemon.board.enter(&name.unwrap_or_default(), Kind::Service, None)
}

/// Renders in the session of `daemon`, and runs the command once all files are written.
pub(crate) async fn unit(
    daemon: &Daemon,
    options: &Options,
    entry: &Entry,
    control: &Control,
) -> Result<Exit> {
    let rendering = Control::new();
    let is_written = watch::Sender::new(false);
    let disk = Disk::new(&daemon.node, &rendering);
    let service = Service { settings: &daemon.settings, node: &daemon.node, options, disk };
    let (orders, follow) = rollout::follow(service, daemon, entry, &rendering)?;
    let command = async {
        let Some(line) = options.line() else {
            control.stopped().await;
            return Ok(Exit::SUCCESS);
        };
        if control.unless_stopped(until(&is_written, |is_written| *is_written)).await.is_none() {
            return Ok(Exit::Signal(control.stopped().await.as_raw()));
        }
        let supervision =
            Supervision::new("render", Vec::new(), Timing::of(&daemon.node, &options.stopping)?);
        let stop = async {
            control.stopped().await;
        };
        let start = Start::main(&line)?.with(&options.setup);
        entry.update(|task| task.starts += 1);
        Exit::like(supervision.run(&daemon.guard, start, control, stop).await?)
    };
    let command = async {
        let exit = command.await;
        rendering.stop(Signal::TERM);
        exit
    };
    let render = async {
        let command = options.line().map(|_| control);
        let refreshes = control.refreshes();
        Renderer {
            command,
            refreshes,
            orders,
            entry: Some(entry),
            ..Renderer::new(service, &rendering).await
        }
        .keep(&is_written)
        .await;
    };
    let hurry = async {
        control.killed().await;
        rendering.kill();
    };
    let show = |is_serving| {
        entry.update(|task| (task.is_healthy, task.terms) = (true, [(None, is_serving)].into()));
    };
    let report = async {
        show(false);
        until(&is_written, |is_written| *is_written).await;
        show(true);
    };
    let work = async { tokio::join!(command, render, follow).0 };
    let exit = Box::pin(beside(work, async { tokio::join!(hurry, report) })).await;
    show(false);
    exit
}

#[derive(Debug)]
struct Renderer<'a> {
    service: Service<'a>,
    control: &'a Control,
    /// The command that receives the reload signal.
    command: Option<&'a Control>,
    next_reload: Instant,
    /// The service may have loaded content that differs from its files.
    owes_reload: bool,
    alarms: BTreeMap<Source, Alarm>,
    refreshes: watch::Receiver<()>,
    orders: Orders,
    /// `None` in a process that only reads the store.
    entry: Option<&'a Entry>,
}

impl<'a> Renderer<'a> {
    async fn new(service: Service<'a>, control: &'a Control) -> Self {
        let options = service.options.clone();
        let owes_reload = service.disk.work(move || Ok(options.recover())).await.unwrap_or(true);
        Self {
            service,
            control,
            command: None,
            next_reload: clock::now(),
            owes_reload,
            alarms: BTreeMap::new(),
            refreshes: control.refreshes(),
            orders: Orders::default(),
            entry: None,
        }
    }

    /// Renders until stopped. Sets `is_written` once all files match their templates.
    async fn keep(mut self, is_written: &watch::Sender<bool>) {
        let mut backoff: Streak = Streak::new(Rule::LASTING);
        let mut told = BTreeSet::new();
        while self.control.stop_signal().is_none() {
            if self.control.unless_stopped(self.orders.until_value()).await.is_none() {
                break;
            }
            // Do not delay an order: it may roll back a failed version.
            if self.orders.is_pending() {
                self.next_reload = clock::now();
            }
            let plan = self.pass().await;
            // A pass interrupted by a stop is not reported as a failure.
            if self.control.stop_signal().is_none() {
                self.orders.answer(&plan.failures);
            }
            self.watch(plan.sources);
            let failures: BTreeSet<String> = plan.failures.iter().map(Failure::to_string).collect();
            failures.difference(&told).for_each(|failure| tracing::warn!("{failure}"));
            systemd::status(failures.first().map_or("all files are current", String::as_str));
            self.entry.iter().for_each(|it| it.update(|task| task.troubles.file = failures.first().cloned()));
            let retry = if failures.is_empty() {
                is_written.send_replace(true);
                backoff.on_success();
                Duration::MAX
            } else if plan.failures.iter().any(|failure| failure.cause == Cause::Unreachable) {
                Duration::from_secs(1)
            } else {
                backoff.pause(clock::now())
            };
            told = failures;
            let control = self.control;
            let edits = edits::warn(plan.templates, self.service.options);
            control.unless_stopped(beside(self.next_change(retry), edits)).await;
        }
    }

    async fn pass(&mut self) -> Plan {
        let plan = Box::pin(self.service.plan(self.orders.value()));
        let Some(mut plan) = self.control.unless_stopped(plan).await else {
            return Plan::default();
        };
        self.service.adjust(&mut plan).await;
        if plan.changes.is_empty() && !self.owes_reload {
            return plan;
        }
        let has_to_wait = clock::now() < self.next_reload || self.service.options.one_at_a_time.is_some();
        let turn = match self.control.unless_stopped(self.turn()).await {
            Some(Ok(turn)) => turn,
            Some(Err(failure)) => {
                plan.failures.push(failure);
                return plan;
            }
            None => return plan,
        };
        self.service.disk = self.service.disk.urgent(turn.is_some());
        if has_to_wait {
            plan = self.service.plan(self.orders.value()).await;
            self.service.adjust(&mut plan).await;
        }
        if let Err(failure) = self.apply(&mut plan, turn.as_ref()).await {
            plan.failures.push(failure);
        }
        self.service.disk = self.service.disk.urgent(false);
        plan
    }

    /// Waits until this node may reload.
    async fn turn(&self) -> Result<Option<SemaphoreGuard>> {
        clock::sleep_until(self.next_reload).await;
        let Some((name, count)) = &self.service.options.one_at_a_time else { return Ok(None) };
        Ok(Some(self.service.node.semaphore(name, *count)?.note("hactl render reloads")?.acquire().await?))
    }

    async fn apply(&mut self, plan: &mut Plan, turn: Option<&SemaphoreGuard>) -> Result<()> {
        let options = self.service.options;
        let mut replaced = Vec::new();
        if let Err(failure) = self.service.replace(plan, &mut replaced).await {
            return self.take_back(replaced, failure).await;
        }
        if replaced.is_empty() && !self.owes_reload {
            return Ok(());
        }
        let mut is_put_off = false;
        let reload = async {
            self.unit_started().await.inspect_err(|_| is_put_off = true)?;
            self.reload().await
        };
        let reloaded = tokio::select! {
            biased;
            reason = first(turn.map(|turn| &**turn).into_iter().chain(self.orders.turn()).map(Grant::lost)) => {
                Err(Failure::new(Cause::Unreachable, format_args!("the turn to reload is lost: {reason}")))
            }
            reloaded = reload => reloaded,
        };
        // A reload that was never attempted is no reason to roll back the new files.
        let keeps = options.keep || is_put_off;
        self.next_reload = clock::now() + options.reload_every;
        self.owes_reload = reloaded.is_err() && (keeps || self.owes_reload);
        match reloaded {
            Err(failure) if !keeps => self.take_back(replaced, failure).await,
            reloaded => {
                let options = options.clone();
                self.service
                    .disk
                    .work(move || {
                        replaced.into_iter().try_for_each(Replacement::keep)?;
                        reloaded.map_err(|failure| failure.at("the new files are kept"))?;
                        options.destinations().try_for_each(|destination| destination.settle())
                    })
                    .await
            }
        }
    }

    async fn take_back(&self, replaced: Vec<Replacement>, failure: Failure) -> Result<()> {
        let mut taken_back = Ok(());
        for replacement in replaced {
            taken_back = taken_back.and(self.service.disk.work(move || replacement.take_back()).await);
        }
        taken_back.and(Err(failure.at("the new files are reverted")))
    }

    /// Waits while the unit of `--unit` is starting.
    async fn unit_started(&self) -> Result<()> {
        let options = self.service.options;
        // A command that has not started yet gets no reload.
        let is_reloaded = self.command.is_none_or(Control::has_listener);
        if !is_reloaded {
            return Ok(());
        }
        let Some(name) = options.unit.as_ref() else { return Ok(()) };
        if tokio::time::timeout(options.timeout, unit::has_started(name, self.control)).await == Ok(true) {
            return Ok(());
        }
        Err(Failure::new(
            Cause::No,
            format_args!("{name} is still starting, so its reload waits for the next render; see --timeout"),
        ))
    }

    async fn reload(&self) -> Result<()> {
        let options = self.service.options;
        match (options.reload(), self.command) {
            // A command that has not started yet reads the files when it does.
            (Some(_), Some(command)) if !command.has_listener() => Ok(()),
            // `systemctl` needs the rights of `hactl`, not those of the service.
            (Some(reload), _) if options.unit.is_some() => {
                self.service.execute(&reload, &Setup::default()).await
            }
            (Some(reload), _) => self.service.execute(&reload, &options.setup).await,
            (None, command) => {
                command.iter().for_each(|command| command.forward(options.signal.unwrap_or(Signal::HUP)));
                Ok(())
            }
        }
    }

    /// Each new watch fires once, which covers a change between the read and the watch's start.
    fn watch(&mut self, sources: BTreeSet<Source>) {
        self.alarms.retain(|source, _| sources.contains(source));
        for source in sources {
            if !self.alarms.contains_key(&source)
                && let Ok(alarm) = source.watch(self.service.node)
            {
                self.alarms.insert(source, alarm);
            }
        }
    }

    /// Waits until sources change and settle, SIGHUP or an order arrives, or `retry` elapses.
    async fn next_change(&mut self, retry: Duration) {
        tokio::select! {
            biased;
            Ok(()) = self.refreshes.changed() => return,
            () = self.orders.next() => return,
            () = first(self.alarms.values_mut().map(Alarm::rings)) => {}
            () = tokio::time::sleep(retry) => return,
        }
        let settle = self.service.options.settle;
        let mut alarm = async || first(self.alarms.values_mut().map(Alarm::rings)).await;
        let quiet = async { while tokio::time::timeout(settle.quiet, alarm()).await.is_ok() {} };
        tokio::select! {
            biased;
            () = self.orders.next() => {}
            _ = tokio::time::timeout(settle.latest, quiet) => {}
        }
    }
}
