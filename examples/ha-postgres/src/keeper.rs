//! The keeper: it puts the local server into the role that the plan assigns, and reports its state.
//!
//! Each step starts from the current state of the plan, the disk and the server. So a keeper can be
//! killed at any point, and its successor takes over the running server.
//!
//! The keeper needs no grant. A primary whose keeper is dead, frozen or cut off may keep running,
//! because its standbys and the proxies disconnect from it.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use ha::Coordinator;
use ha::group::{Membership, Profile};
use ha::store::Documents;
use tokio::time::{Instant, sleep};

use crate::INTERVAL;
use crate::plan::{self, Data, Hosts, KEEPERS, Memory, PLAN, Phase, Plan, Progress, REPORT, Report, State};
use crate::server::{Options, Server};
use crate::session::{Session, is_overload};

/// The pause after a change. It doubles up to [`INTERVAL`] while nothing changes.
const FIRST_PAUSE: Duration = Duration::from_millis(25);
/// The maximum length of an error in a report, in characters. The report must fit into a label.
const REASON: usize = 400;
/// How many times a copy from one primary may fail.
const COPY_ATTEMPTS: u32 = 3;

/// Manages the server until SIGTERM, and then shuts it down.
pub async fn run(node: &Coordinator, options: Options) -> Result<()> {
    let server = Server::open(options).await?;
    let (address, memory) = (server.options.address, server.recall()?);
    let state = State::Busy("the keeper starts".into());
    let data = server.data().unwrap_or(None);
    let reported = Report { address, memory, data, state, progress: None, is_drained: false };
    let membership = node.group(KEEPERS)?.join(profile(&reported)?).await?;
    let mut keeper = Keeper {
        server,
        membership,
        memory,
        reported,
        progress: None,
        mark: None,
        failing: None,
        stuck: None,
        copies: Copies::default(),
    };
    tokio::select! {
        ended = Box::pin(keeper.keep(plan::plans(node)?)) => ended?,
        signal = node.terminated() => signal?,
    }
    keeper.server.stop().await
}

struct Keeper {
    server: Server,
    membership: Membership,
    memory: Memory,
    reported: Report,
    /// The log positions that the current step has observed.
    progress: Option<Progress>,
    /// The end of the primary's log after it applied this generation's list of standbys.
    mark: Option<u64>,
    /// When the current series of failed steps began.
    failing: Option<Instant>,
    /// Since when the replay has been stuck at this position, although it should advance.
    stuck: Option<(Instant, u64)>,
    copies: Copies,
}

/// The copies made since the replica last streamed. Each takes the time and space of a full backup.
#[derive(Default)]
struct Copies {
    /// The cluster and the term of the primary that they were taken from.
    source: (u64, u64),
    attempts: u32,
    /// Why the last attempt failed. `None` after a complete copy.
    failure: Option<String>,
}

impl Keeper {
    async fn keep(&mut self, plans: Documents<Plan>) -> Result<()> {
        let (mut changes, mut pause) = (plans.follow(PLAN)?, FIRST_PAUSE);
        loop {
            let before = (self.reported.memory, self.reported.state.clone());
            match plans.get(PLAN).await {
                Ok(plan) => {
                    let state = self.step(plan.as_ref().map(|plan| plan.value())).await;
                    self.report(state).await?;
                }
                Err(error) => tracing::warn!("the server stays as it is: {error}"),
            }
            let is_calm = (self.reported.memory, &self.reported.state) == (before.0, &before.1);
            pause = if is_calm { INTERVAL.min(pause * 2) } else { FIRST_PAUSE };
            tokio::select! {
                Some(_) = changes.next() => {}
                () = sleep(pause) => {}
            }
        }
    }

    /// Applies the plan. An error counts as a failure once it has lasted for `patience`.
    async fn step(&mut self, plan: Option<&Plan>) -> State {
        let since = self.failing.take().unwrap_or_else(Instant::now);
        self.progress = None;
        self.obey(plan).await.unwrap_or_else(|error| {
            // Overload is not a failure: the same clients would overload the next primary.
            self.failing = Some(since).filter(|_| !is_overload(&error));
            let printable = |it: char| if it == ' ' || it.is_ascii_graphic() { it } else { ' ' };
            let reason = format!("{error:#}").chars().take(REASON).map(printable).collect();
            if self.failing.is_none_or(|since| since.elapsed() < self.server.options.patience) {
                State::Busy(reason)
            } else {
                State::Failed(reason)
            }
        })
    }

    async fn obey(&mut self, plan: Option<&Plan>) -> Result<State> {
        let data = self.server.data()?;
        let Some(plan) = plan else {
            // `init` has to know where the log of each replica ends.
            let is_ours = self.memory.cluster != 0 && !self.memory.is_torn;
            let halts = is_ours && data.is_some_and(|data| data.is_replica);
            return if halts { self.halt().await } else { Ok(State::Busy("the store has no plan".into())) };
        };
        let is_primary = plan.primary == self.server.options.host;
        if !is_primary && plan.system.is_none() {
            return Ok(State::Busy(format!("{} creates the cluster", plan.primary)));
        }
        if let Some(refusal) = self.refusal(plan, data) {
            return Ok(State::Failed(refusal));
        }
        if (self.memory.cluster, self.memory.generation) != (plan.cluster, plan.generation) {
            let known = if self.memory.cluster == plan.cluster { self.memory } else { Memory::default() };
            self.mark = None;
            self.remember(Memory { cluster: plan.cluster, generation: plan.generation, ..known })?;
        }
        match plan.phase {
            _ if !is_primary => self.follow(plan, data).await,
            Phase::Starting | Phase::Open => self.lead(plan, data).await,
            Phase::Stopping | Phase::Halting => self.server.stop().await.map(|()| State::Stopped),
        }
    }

    /// Returns the reason why this plan must not be applied to this data folder, if any.
    fn refusal(&self, plan: &Plan, data: Option<Data>) -> Option<String> {
        if let Some((own, planned)) = data.map(|data| data.system).zip(plan.system)
            && own != planned
        {
            return Some(format!(
                "{} belongs to another cluster (system identifier {own}, not {planned}); \
                 check --folder and --namespace, or move it away to get a copy of the primary",
                self.server.path("data").display()
            ));
        }
        (self.memory.cluster == plan.cluster && self.memory.generation > plan.generation).then(|| {
            "the plan is older than one that this keeper has obeyed; \
             if the store was restored, delete the plan and run `ha-postgres init`"
                .into()
        })
    }

    async fn lead(&mut self, plan: &Plan, data: Option<Data>) -> Result<State> {
        if data.is_none() {
            ensure!(plan.system.is_none(), "the primary's data folder is empty; is its disk mounted?");
            self.report(State::Busy("initdb runs".into())).await?;
            self.server.initialize().await?;
        }
        let is_new = plan.phase == Phase::Starting;
        if is_new && self.memory.term + 1 == plan.term {
            self.remember(Memory { term: plan.term, ..self.memory })?;
        }
        ensure!(self.memory.term == plan.term, "the data folder is not the one that was made the primary");
        // The standby list applies before the promotion, so no commit is acknowledged without one.
        let session = self.server.run(&plan.standbys, None).await?;
        if session.is_replica().await? {
            ensure!(is_new, "the primary's data folder has become that of a replica");
            session.promote().await?;
        }
        if self.mark.is_none() && session.counts_only_on(&plan.standbys).await? {
            self.mark = Some(session.flushed().await?);
        }
        let flushed = session.flushed().await?;
        self.progress = Some(Progress { flushed, replayed: flushed });
        let confirmed = session.confirmed_by(&plan.standbys).await?;
        let is_settled = self.mark.is_some_and(|mark| confirmed >= mark);
        Ok(State::Primary { timeline: session.timeline().await?, is_settled })
    }

    async fn follow(&mut self, plan: &Plan, data: Option<Data>) -> Result<State> {
        let is_in_term = self.memory.term == plan.term && data.is_some_and(|data| data.is_replica);
        if !is_in_term && let Some(waiting) = self.rejoin(plan, data).await? {
            return Ok(State::Busy(waiting));
        }
        if plan.phase == Phase::Halting {
            return self.halt().await;
        }
        let (session, stuck) = (self.replicate(Some(plan.address)).await, self.stuck.take());
        if let Ok(session) = &session
            && plan.timeline.is_some()
            && session.streamed_timeline().await? == plan.timeline
        {
            // A WAL receiver also reports streaming briefly before the primary rejects it.
            if self
                .progress
                .zip(self.reported.progress)
                .is_some_and(|(now, before)| now.flushed > before.flushed)
            {
                self.copies = Copies::default();
            }
            return Ok(State::Streaming);
        }
        // The primary may have recycled log that this replica needs, after a rewind even to become
        // consistent. A candidate skips this check: querying a dead primary would delay its halt.
        let is_spare = plan.phase == Phase::Open && !plan.candidates.contains(&self.server.options.host);
        if is_spare
            && (session.is_ok()
                || self.memory.is_torn && self.server.last_error().contains("already been removed"))
            && let Ok(primary) = self.server.primary(plan.address).await
            && primary.confirmed_by(&Hosts::from([self.server.options.host.clone()])).await? == 0
            && self.standstill(stuck) >= self.server.options.patience * 3
        {
            self.copy(plan).await?;
            return Ok(State::Detached);
        }
        session.map(|_| State::Detached)
    }

    /// Makes the replica stop following the primary and replay the rest of its log.
    async fn halt(&mut self) -> Result<State> {
        let (session, stuck) = (self.replicate(None).await?, self.stuck.take());
        if let Some(position) = session.halted_at().await? {
            return Ok(State::Halted(position));
        }
        // A query on the replica can block its replay indefinitely. The next step restarts it.
        if self.standstill(stuck) >= self.server.options.patience {
            self.stuck = None;
            self.server.stop().await?;
        }
        Ok(State::Detached)
    }

    /// Ensures that the replica runs and replays its log.
    async fn replicate(&mut self, upstream: Option<SocketAddr>) -> Result<Session> {
        let mut session = self.server.run(&Hosts::new(), upstream).await?;
        // A replica accepts connections only when it is consistent.
        self.remember(Memory { is_torn: false, ..self.memory })?;
        if session.is_paused().await? {
            tracing::warn!("the replay is paused, so the server starts again");
            self.server.stop().await?;
            session = self.server.run(&Hosts::new(), upstream).await?;
        }
        self.progress =
            Some(Progress { replayed: session.replayed().await?, flushed: session.received().await? });
        Ok(session)
    }

    /// Records that the replay should advance, and returns how long it has been stuck.
    fn standstill(&mut self, before: Option<(Instant, u64)>) -> Duration {
        let position = self.progress.map_or(0, |progress| progress.replayed);
        let since = before.filter(|(_, at)| *at == position).map_or_else(Instant::now, |(since, _)| since);
        self.stuck = Some((since, position));
        since.elapsed()
    }

    /// Makes the local log a prefix of the primary's, or returns what it is waiting for.
    async fn rejoin(&mut self, plan: &Plan, data: Option<Data>) -> Result<Option<String>> {
        let is_known = data.is_some() && self.memory.term > 0 && !self.memory.is_torn;
        if is_known && data.is_some_and(|data| data.is_replica) {
            let State::Halted(position) = self.halt().await? else {
                return Ok(Some("the replica replays its log".into()));
            };
            if self.memory.term + 1 == plan.term && position <= plan.fork {
                return self.remember(Memory { term: plan.term, ..self.memory }).map(|()| None);
            }
        } else {
            self.server.stop().await?;
        }
        if plan.timeline.is_none() || plan.phase == Phase::Halting {
            return Ok(Some("this server needs a primary to catch up with".into()));
        }
        if is_known {
            self.rewind(plan).await?
        } else {
            self.copy(plan).await?
        }
        Ok(None)
    }

    /// Undoes the commits that the new primary lacks. None of them was acknowledged.
    async fn rewind(&mut self, plan: &Plan) -> Result<()> {
        self.report(State::Busy(format!("pg_rewind runs against {}", plan.primary))).await?;
        // pg_rewind reads the timeline of the last checkpoint, which can be the old one.
        self.server.primary(plan.address).await?.checkpoint().await?;
        self.server.stop().await?;
        // A folder whose rewind was interrupted is unusable. The next step then takes a copy.
        self.remember(Memory { is_torn: true, ..self.memory })?;
        self.server.rewind(plan.address).await?;
        tracing::info!("the data folder is rewound");
        self.remember(Memory { term: plan.term, ..self.memory })
    }

    /// Replaces the data folder with a copy of the primary's, and keeps the old one next to it.
    async fn copy(&mut self, plan: &Plan) -> Result<()> {
        if self.copies.source != (plan.cluster, plan.term) {
            self.copies = Copies { source: (plan.cluster, plan.term), ..Copies::default() };
        }
        let again = "restart the keeper for another one";
        match (self.copies.attempts, &self.copies.failure) {
            (1.., None) => bail!("a new copy has not helped; {again}: {}", self.server.last_error()),
            (COPY_ATTEMPTS.., Some(failure)) => bail!("the copies keep failing; {again}: {failure}"),
            _ => self.server.check_replaceable()?,
        }
        self.server.primary(plan.address).await?;
        self.report(State::Busy(format!("pg_basebackup copies from {}", plan.primary))).await?;
        // The copy must be newer than the last commit that this replica has confirmed.
        self.server.stop().await?;
        self.copies.attempts += 1;
        let copied = self.server.copy(plan.address).await;
        (self.copies.failure, self.stuck) = (copied.as_ref().err().map(|error| format!("{error:#}")), None);
        copied?;
        self.remember(Memory { term: plan.term, is_torn: false, ..self.memory })
    }

    fn remember(&mut self, memory: Memory) -> Result<()> {
        if memory != self.memory {
            self.server.memorize(memory)?;
            self.memory = memory;
        }
        Ok(())
    }

    async fn report(&mut self, state: State) -> Result<()> {
        let data = self.server.data().unwrap_or(None);
        let report = Report { memory: self.memory, data, state, progress: self.progress, ..self.reported };
        if report.state != self.reported.state {
            tracing::info!("the server {}", report.state);
        }
        if report != self.reported {
            let profile = profile(&report)?;
            self.membership.update(|_| profile).await.context("cannot report")?;
            self.reported = report;
        }
        Ok(())
    }
}

/// The profile's state is shown by `hactl status` and the console.
fn profile(report: &Report) -> Result<Profile> {
    let profile = Profile::new().address(report.address.to_string()).state(report.state.to_string());
    Ok(profile.label(REPORT, serde_json::to_string(report)?))
}
