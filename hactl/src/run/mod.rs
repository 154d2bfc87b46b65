//! `hactl run`: waits for a grant, serves a term, releases, and waits again.

mod dependencies;
mod health;
mod held;
mod hooks;
mod options;
mod partitions;
mod placement;
mod supervision;
mod term;

use std::cell::RefCell;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use ha::Coordinator;
use ha::group::{Membership, Profile};
use ha::spi::Scope;
use ha::supervisor::Supervisor;
use tokio::sync::watch;

pub(crate) use options::{Options, Stopping, signal};
pub(crate) use supervision::{PARENT_SESSION, Supervision, Timing};

use crate::clock;
use crate::daemon::{Control, Daemon, Exit, Startup, beside, until};
use crate::failure::{Cause, Failure, HELD_BACK, Result};
use crate::guard::Ended;
use crate::listen::{Entry, Kind};
use crate::settings::Settings;
use crate::systemd;
use crate::vip::Address;
use dependencies::Dependencies;
use held::{Answer, Held};
use term::{End, Outcome};

pub(crate) async fn run(mut settings: Settings, options: Options) -> Result<Exit> {
    options.check()?;
    if options.has_address() {
        require_hosts(&mut settings);
    }
    // A stable name lets a restart take over at once. One-off runs may overlap, so they add a PID.
    let name = options.name().unwrap_or_default();
    let is_lasting = options.is_service() && !options.tries() && options.wait.is_none();
    let task = if is_lasting { name.to_owned() } else { format!("{name:.40}/{}", std::process::id()) };
    let startup = Startup {
        task,
        pass_password: options.pass_password,
        is_patient: options.restarts(),
        ends_on_hang_up: !is_lasting,
        listen: options.listen.listen,
    };
    Daemon::run(settings, startup, async |daemon, control| {
        unit(daemon, &options, &Record { is_only_task: true, ..Record::new(daemon, &options).await }, control)
            .await
    })
    .await
}

/// The state of a task that persists across restarts by `serve`.
#[derive(Debug)]
pub(crate) struct Record {
    supervisor: Supervisor,
    entry: Entry,
    /// The session ends with this task.
    is_only_task: bool,
}

impl Record {
    pub(crate) async fn new(daemon: &Daemon, options: &Options) -> Self {
        let is_changing = options.set_of_partitions().is_some() || options.is_recurring();
        let kind = if is_changing { Kind::Changing } else { Kind::Service };
        let entry = daemon.board.enter(options.name().unwrap_or_default(), kind, options.lead.as_deref());
        let name = options.name().unwrap_or_default();
        let supervisor = if options.lead.is_some() {
            let log = daemon.node.failures(ha::inspect::Kind::Election, name);
            Supervisor::resume(log, options.rule(), options.hold_back).await
        } else {
            Supervisor::of_process(daemon.node.runtime(), options.rule(), options.hold_back)
        };
        entry.update(|task| task.held_back_until = supervisor.held_back_until());
        Self { supervisor, entry, is_only_task: false }
    }

    pub(crate) fn entry(&self) -> &Entry {
        &self.entry
    }
}

/// With a separate store file on each host, every host would hold the address.
pub(crate) fn require_hosts(settings: &mut Settings) {
    settings.config.require.get_or_insert(Scope::Hosts);
}

/// Runs the task described by `options` in the session of `daemon`.
pub(crate) async fn unit(
    daemon: &Daemon,
    options: &Options,
    record: &Record,
    control: &Control,
) -> Result<Exit> {
    let Some(second) = control.unless_stopped(connect_second(daemon, options, record)).await.transpose()?
    else {
        return Ok(stopped(options, control, None));
    };
    let stores: Vec<_> = [&daemon.node].into_iter().chain(&second).collect();
    let mut timing = Timing::of(&daemon.node, &options.stopping)?;
    if let Some(second) = &second {
        timing = std::cmp::min_by_key(timing, Timing::of(second, &options.stopping)?, |it| it.proven);
    }
    let addresses = options.vip.iter().map(|vip| Address::new(vip, &stores));
    let unit = Unit {
        daemon,
        second: second.as_ref(),
        options,
        record,
        control,
        timing,
        addresses: addresses.collect::<Result<_>>()?,
        dependencies: Dependencies::new(&daemon.node, options)?,
        is_healthy: watch::Sender::new(options.check.is_none() && !options.has_address()),
        is_serving: watch::Sender::new(false),
        is_ending: watch::Sender::new(false),
        pair_trouble: RefCell::default(),
    };
    let Some(memberships) = control.unless_stopped(unit.join()).await.transpose()? else {
        return Ok(unit.stopped(None));
    };
    record.entry.update(|task| task.is_healthy = *unit.is_healthy.borrow());
    let background = async {
        tokio::join!(
            unit.report_readiness(&memberships),
            health::follow(&unit),
            unit.report_pair(),
            unit.dependencies.follow(&record.entry),
            join_all(unit.addresses.iter().map(Address::observe)),
        )
    };
    let exit = match options.set_of_partitions() {
        Some(name) => beside(Box::pin(partitions::run(&unit, name)), background).await,
        None => beside(Box::pin(unit.terms()), background).await,
    };
    record.entry.update(|task| task.is_healthy = false);
    exit
}

/// Connects to the second store of the election, if it has one.
async fn connect_second(daemon: &Daemon, options: &Options, record: &Record) -> Result<Option<Coordinator>> {
    let Some((store, election)) = options.second_store()?.zip(options.lead.as_ref()) else { return Ok(None) };
    let failed = |error: &ha::Error| {
        let reason = format!("its second store is away: {error}");
        record.entry.update(|task| {
            task.failure = Some(reason.clone());
            task.troubles.pair = Some(reason);
        });
    };
    let second = daemon.second_stores.connect(&store, &daemon.settings, &daemon.guard, failed).await?;
    record.entry.update(|task| task.troubles.pair = None);
    record.entry.follow(&daemon.node.election_on_two_stores(election, &second)?);
    Ok(Some(second))
}

/// A command that never ran must not look like one that succeeded.
fn stopped(options: &Options, control: &Control, ended: Option<Ended>) -> Exit {
    let signal = if options.command.is_empty() { None } else { control.stop_signal() };
    let without_command = signal.map_or(Exit::SUCCESS, |signal| Exit::Signal(signal.as_raw()));
    ended.and_then(|ended| Exit::like(ended).ok()).unwrap_or(without_command)
}

/// One `hactl run`, or one `[[run]]` table.
#[derive(Debug)]
struct Unit<'a> {
    daemon: &'a Daemon,
    /// The second store of the election.
    second: Option<&'a Coordinator>,
    options: &'a Options,
    record: &'a Record,
    control: &'a Control,
    timing: Timing,
    addresses: Vec<Address>,
    dependencies: Dependencies,
    /// The combined result of the check and of the link state of the addresses.
    is_healthy: watch::Sender<bool>,
    /// Whether a term is in progress and its command has passed the probe. With partitions, whether
    /// this node accepts any.
    is_serving: watch::Sender<bool>,
    /// Ends the terms of all partitions. Unlike a stop, it lets `serve` start the task again.
    is_ending: watch::Sender<bool>,
    /// The latest stall of an election on two stores.
    pair_trouble: RefCell<Option<String>>,
}

impl Unit<'_> {
    async fn terms(&self) -> Result<Exit> {
        self.explain();
        loop {
            let held = match self.control.unless_stopped(self.acquire()).await.transpose()? {
                Some(Answer::Granted(held)) => held,
                Some(Answer::Done) => return Ok(Exit::SUCCESS),
                Some(Answer::Busy) => return self.busy(),
                None => return Ok(self.stopped(None)),
            };
            let outcome =
                term::serve(self, &held.supervision(self.timing), None, &self.record.supervisor).await;
            self.release(*held, &outcome).await;
            let Outcome { end, ended, .. } = outcome;
            if let Some(exit) = self.exit(&end, ended)? {
                return Ok(exit);
            }
            if let End::Unfit(reason) = end {
                let pause = self.record.supervisor.next_pause();
                tracing::warn!("{reason}; this node lets other nodes go first for {pause:.1?}");
                self.control.unless_stopped(tokio::time::sleep(pause)).await;
            }
        }
    }

    /// A process that holds nothing but a lock, and is about to exit, closes its session without
    /// waiting for the release. Either frees the lock, and that saves a round trip.
    async fn release(&self, held: Held, outcome: &Outcome) {
        let is_last =
            self.record.is_only_task && matches!(outcome.end, End::Finished) && outcome.ended.is_some();
        if !(is_last && held.is_only_a_lock() && self.options.join.is_empty()) {
            return held.release(outcome).await;
        }
        drop(held);
        // Its only error says that the release was still under way.
        drop(self.daemon.node.shutdown(Duration::ZERO).await);
    }

    /// How to exit after a term, or `None` to continue.
    fn exit(&self, end: &End, ended: Option<Ended>) -> Result<Option<Exit>> {
        let options = self.options;
        match end {
            End::Failed(failure) => Err(failure.clone()),
            End::Stopped => Ok(Some(self.stopped(ended))),
            End::Finished if options.is_recurring() => {
                if let Some(ended) = ended.filter(|ended| !ended.is_success()) {
                    tracing::warn!("the run of {:?} has failed: {ended}", self.name());
                }
                Ok(ended.and_then(|ended| Exit::like(ended).ok()).filter(|exit| *exit == Exit::Interrupt))
            }
            End::Finished => ended.map(Exit::like).transpose(),
            End::Overdue(_) => {
                let message = format!("the run of {:?} has failed: {end}", self.name());
                if !options.is_recurring() {
                    return Err(Failure::new(Cause::Overdue, message));
                }
                tracing::warn!("{message}");
                Ok(None)
            }
            End::Revoked | End::Removed => Ok(None),
            End::Lost(_) | End::Unfit(_) if options.is_service() && !options.exit_on_loss => Ok(None),
            End::Lost(_) | End::Unfit(_) => {
                Err(Failure::new(Cause::Lost, format_args!("gave up {:?}: {end}", self.name())))
            }
        }
    }

    fn stopped(&self, ended: Option<Ended>) -> Exit {
        stopped(self.options, self.control, ended)
    }

    fn busy(&self) -> Result<Exit> {
        let health = self.daemon.node.health();
        let pair_trouble = self.pair_trouble.borrow();
        let advice = if !self.addresses.iter().all(Address::has_link) && !*self.is_healthy.borrow() {
            health::complaint(self)
        } else if !*self.is_healthy.borrow() {
            "its check has not succeeded on this node"
        } else if let Some(trouble) = &*pair_trouble {
            trouble
        } else if health.recovering {
            HELD_BACK
        } else if health.drained && self.options.is_lasting() {
            "this node is drained; see `hactl undrain`"
        } else {
            "`hactl status` shows who has it"
        };
        let failure =
            || Failure::new(Cause::Busy, format_args!("{:?} was not granted; {advice}", self.name()));
        self.options.busy_code.map(Exit::Code).ok_or_else(failure)
    }

    /// Tries to acquire the grant for as long as the check succeeds.
    async fn acquire(&self) -> Result<Answer> {
        let options = self.options;
        let node = &self.daemon.node;
        let supervisor = &self.record.supervisor;
        if !options.holds_something() {
            return Held::acquire(node, self.second, options, supervisor).await;
        }
        if options.tries() {
            join_all([node].into_iter().chain(self.second).map(|node| self.wait_out_hold(node))).await;
        }
        let stand = async || loop {
            until(&self.is_healthy, |healthy| *healthy).await;
            systemd::status(format_args!("waiting for {:?}", self.name()));
            tokio::select! {
                biased;
                () = until(&self.is_healthy, |healthy| !healthy) => {}
                answer = Held::acquire(node, self.second, options, supervisor) => return answer,
            }
        };
        // On Kubernetes the holder may be long dead. If every run gave up within the ttl, none
        // would expire its session, or end a hold. So refusals and the timeout count only after
        // catching up.
        let stand = async {
            let answer = stand().await;
            let is_refused =
                matches!(answer, Ok(Answer::Busy)) || (answer.is_err() && node.health().recovering);
            let may_change = is_refused && node.capabilities().expiry_needs_session;
            if may_change && node.catch_up().await.is_ok() { stand().await } else { answer }
        };
        let patience = options.tries().then(|| self.daemon.settings.patience());
        let limit = patience.or(options.wait).or(options.once_per).unwrap_or(Duration::MAX);
        let give_up = async {
            drop(node.catch_up().await);
            tokio::time::sleep(limit).await;
        };
        tokio::select! {
            biased;
            answer = Box::pin(stand) => return answer,
            () = give_up => {}
        }
        // Report the grant as busy only if the store is responding.
        let has_session = node.health().session == Some(ha::events::Standing::Healthy) && answers(node).await;
        let is_kept_out = has_session && (!options.tries() || options.once_per.is_some());
        if is_kept_out
            || self.pair_trouble.borrow().is_some()
            || !*self.is_healthy.borrow()
            || node.health().drained
        {
            return Ok(Answer::Busy);
        }
        if has_session && node.health().recovering {
            let message = format!("{:?} was not granted; {HELD_BACK}", self.name());
            return Err(Failure::new(Cause::Unreachable, message));
        }
        Err(Failure::new(
            Cause::Unreachable,
            format_args!("the store did not respond within {limit:?}; see `hactl doctor`"),
        ))
    }

    /// Waits for up to a default hold while the store holds grants back. On Redis the first session
    /// after a restart begins that hold, so a nightly `--try` would otherwise fail however much
    /// later it comes.
    async fn wait_out_hold(&self, node: &Coordinator) {
        // There `acquire` catches up.
        if node.capabilities().expiry_needs_session || !node.health().recovering {
            return;
        }
        tracing::warn!("{:?} waits: {HELD_BACK}", self.name());
        let hold = node.granted_ttl().unwrap_or_default().max(ha::backend::least_hold(Duration::ZERO));
        let give_up = clock::now() + hold + Duration::from_secs(2);
        while node.health().recovering && clock::now() < give_up {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Shows operators why this standby could not take over. The leader reports its own lack of a store.
    async fn report_pair(&self) {
        while self.second.is_some() {
            let stalls = self.daemon.node.health().stalls;
            let is_of_pair =
                |it: &ha::Stall| it.name == self.name() && ["not-paired", "no-failover"].contains(&it.cause);
            let reason = stalls.into_iter().find(is_of_pair).map(|stall| stall.message);
            if reason != *self.pair_trouble.borrow() {
                self.pair_trouble.replace(reason.clone());
                self.record.entry.update(|task| task.troubles.pair = reason);
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }

    /// This node's member profile before it is ready.
    fn profile(&self) -> Profile {
        let options = self.options;
        let mut profile = Profile::new().ready(false);
        profile = options.address.iter().fold(profile, Profile::address);
        profile = options.zone.iter().fold(profile, Profile::zone);
        profile = options.weight.into_iter().fold(profile, Profile::weight);
        options.label.iter().fold(profile, |profile, (name, value)| profile.label(name, value))
    }

    async fn join(&self) -> Result<Vec<Membership>> {
        let join = async |name: &String| self.daemon.node.group(name)?.join(self.profile()).await;
        Ok(try_join_all(self.options.join.iter().map(join)).await?)
    }

    async fn report_readiness(&self, memberships: &[Membership]) {
        let is_ready = || *self.is_healthy.borrow() && *self.is_serving.borrow();
        let mut reported = Some(false);
        loop {
            let ready = is_ready();
            if reported != Some(ready) {
                let set = try_join_all(memberships.iter().map(|member| member.set_ready(ready))).await;
                reported = set.inspect_err(|error| tracing::warn!("{error}")).ok().map(|_| ready);
            }
            if reported.is_none() {
                tokio::time::sleep(Duration::from_secs(1)).await;
                continue;
            }
            let mut healthy = self.is_healthy.subscribe();
            let mut serving = self.is_serving.subscribe();
            if is_ready() == ready {
                tokio::select! {
                    _ = healthy.changed() => {}
                    _ = serving.changed() => {}
                }
            }
        }
    }

    fn explain(&self) {
        if self.options.holds_something() {
            let timing = self.options.line().map(|_| format!("; {}", self.timing)).unwrap_or_default();
            tracing::info!("{:?} waits for {:?}{timing}", self.daemon.node.node(), self.name());
        }
    }

    fn name(&self) -> &str {
        self.options.name().unwrap_or_default()
    }
}

/// Whether the store answers a read. Early in an outage, the session still looks healthy.
async fn answers(node: &Coordinator) -> bool {
    const PATIENCE: Duration = Duration::from_secs(3);
    tokio::time::timeout(PATIENCE, node.inspect().commands()).await.is_ok_and(|read| read.is_ok())
}
