//! The operator of a move: starts commands, kills or freezes them after any of their commits, and
//! at last finishes the move or calls it off.

use super::MOVES_END;
use super::referee::holders;
use crate::sim::rules::Rule;
use std::io::Cursor;
use std::sync::Arc;
use std::time::Duration;

use ha_core::moving::{Endpoint, Mover};
use ha_core::runtime::within;
use ha_core::spi::{Operation, Revision, SessionId};
use ha_core::work_set::Status;
use ha_core::{Coordinator, Error};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::troubles::{TARGET, Trouble};
use super::{NAME, NAMELESS, SOURCE, Stores};
use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, NAMESPACE, Process, nanos};
use crate::sim::world::store::limits::Limits;
use crate::sim::world::store::server::{CommitObserver, Server};

/// How long the last command may take, and then the items.
pub(super) const PATIENCE: Duration = Duration::from_secs(60);
/// A waiting node notices the end of a move within this time: one timeout, and its longest pause after it.
const NOTICE: Duration = Duration::from_secs(12);
/// The operator is no node, and the nemesis leaves it alone.
pub(super) const INDEX: usize = 99;

/// How the namespace travels in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Route {
    Direct,
    /// The operator keeps changing the target.
    Undecided,
    ByFile,
    /// One command moves it directly, and a store fails meanwhile.
    Troubled(Trouble),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Command {
    Move,
    CallOff,
}

/// Counts the commits that record a step of a move, on all stores.
#[derive(Clone, Debug)]
pub(super) struct Steps(pub(super) watch::Sender<u64>);

impl CommitObserver for Steps {
    fn committed(&self, _: &SessionId, operations: &[Operation], _: Revision) {
        if operations.iter().any(|operation| operation.key().collection().segments().len() == 1) {
            self.0.send_modify(|steps| *steps += 1);
        }
    }
}

#[derive(Clone)]
pub(super) struct Operator {
    pub(super) stores: Arc<Stores>,
    pub(super) cluster: Arc<Cluster>,
    route: Route,
    pub(super) steps: Steps,
}

impl Stores {
    pub(super) fn run(self: &Arc<Self>, cluster: &Arc<Cluster>) {
        let seed = cluster.plan.options.seed();
        let other = || Server::new(&cluster.world, None, Limits::new(cluster.plan.has_tiny_entries));
        let servers = self.servers.get_or_init(|| [Arc::clone(&cluster.server), other(), other()]);
        let steps = Steps(watch::Sender::new(0));
        servers.iter().for_each(|server| server.watch_commits(steps.clone()));
        servers.iter().for_each(|server| server.memory().faults().record());

        let route = match seed % 5 {
            0 => Route::Direct,
            1 => Route::Undecided,
            2 => Route::ByFile,
            _ => Route::Troubled(Trouble::of(seed / 5)),
        };
        let operator = Operator { stores: Arc::clone(self), cluster: Arc::clone(cluster), route, steps };
        cluster.run_script(async move {
            if let Err(error) = operator.direct().await {
                // The texts of further rules begin with theirs.
                let rule = if Rule::of(&error).is_some() { String::new() } else { format!("{MOVES_END}: ") };
                operator.cluster.violation(format_args!("{rule}{error}"));
            }
        });
        // A slow move may have ended just now.
        if !self.referee().connecting.is_empty() {
            cluster.run_until(cluster.world.now() + nanos(NOTICE + cluster.plan.ttl));
        }
        self.check_no_node_waits(cluster);
    }
}

impl Operator {
    async fn direct(&self) -> Result<(), String> {
        let cluster = &self.cluster;
        self.create_namespace().await.map_err(|error| error.to_string())?;
        cluster.start();
        cluster.start_nemesis();
        cluster.world.sleep(cluster.up_to(cluster.plan.ttl * 2)).await;
        let process = cluster.new_process(INDEX, 1);
        match self.route {
            Route::Troubled(trouble) => Box::pin(self.move_through(trouble, &process)).await?,
            _ => self.interrupt_commands(&process).await?,
        }
        cluster.world.sleep_until(cluster.end()).await;

        let open = self.stores.open_stores();
        let [home] = open[..] else { return Err(format!("the stores {open:?} admit nodes")) };
        self.stores.check_data(cluster, home);
        let working = within(&*process.runtime, PATIENCE, Box::pin(self.work_off(home, &process)));
        working.await.ok_or("some items never get done")?.map_err(|error| error.to_string())
    }

    /// The last command runs in `process`.
    async fn interrupt_commands(&self, process: &Process) -> Result<(), String> {
        let (cluster, ttl) = (&self.cluster, self.cluster.plan.ttl);
        while !cluster.is_healed() {
            if self.cluster.chance(300) {
                self.until_held().await;
                self.roll_source_back();
            }
            self.start_and_interrupt().await;
            cluster.world.sleep(cluster.up_to(ttl / 2)).await;
        }
        // Frozen commands continue meanwhile.
        cluster.world.sleep(ttl * 4).await;
        let ending = within(&*process.runtime, PATIENCE, Box::pin(self.end(process)));
        ending.await.ok_or_else(|| "the last command does not end".to_owned())
    }

    /// In half of the runs, the source has a token base. A source that loses it needs `raise-tokens`.
    async fn create_namespace(&self) -> Result<(), Error> {
        let mut has_base = self.cluster.chance(500);
        if let Route::Troubled(trouble) = self.route {
            has_base &= !trouble.loses_source();
            self.stores.referee().awaits_retirement = true;
            // The tokens of the target are far ahead, like those of a store that counts from 1970.
            self.found(TARGET, 1 << 42).await?;
        }
        self.found(SOURCE, if has_base { 1 << 40 } else { 0 }).await
    }

    async fn found(&self, store: usize, token_base: u64) -> Result<(), Error> {
        let server = &self.stores.servers()[store];
        let builder = Coordinator::builder(Arc::new(server.memory().clone())).namespace(NAMESPACE);
        let node = builder.node("founder").runtime(self.cluster.world.runtime(server.node)).connect().await?;
        node.raise_token_base(token_base).await?;
        node.shutdown(PATIENCE).await
    }

    /// Waits up to a ttl until some node has the lock or leads.
    async fn until_held(&self) {
        for _ in 0..50 {
            if !holders(&self.cluster).is_empty() {
                return;
            }
            self.cluster.world.sleep(self.cluster.plan.ttl / 50).await;
        }
    }

    /// The source forgets its latest commits and all sessions. Their nodes do not hear of it.
    fn roll_source_back(&self) {
        let (cluster, ttl) = (&self.cluster, self.cluster.plan.ttl);
        if self.stores.is_sealed() {
            return;
        }
        // It may lose a retirement, but neither a reopening nor the token base.
        let commits = usize::from(!self.stores.open_stores().contains(&SOURCE));
        let faults = cluster.server.memory().faults();
        faults.forget(NAMESPACE, commits, ttl);
        self.stores.referee().has_rolled_back |= commits > 0;
        self.stores.referee().forgotten_until = cluster.world.now() + nanos(ttl);
        cluster.counters.add(Counter::Forgotten);
        faults.expire(NAMELESS);
        for process in cluster.processes().clone() {
            faults.expire(&process.name);
            cluster.cut_off(&process, ttl);
        }
    }

    async fn start_and_interrupt(&self) {
        let (cluster, ttl) = (&self.cluster, self.cluster.plan.ttl);
        let (process, ended) = (cluster.new_process(INDEX, 1), CancellationToken::new());
        let command = if self.cluster.chance(300) { Command::CallOff } else { Command::Move };
        let target = if self.route == Route::Undecided && self.cluster.chance(400) { 2 } else { 1 };
        let (operator, own, ends) = (self.clone(), process.clone(), ended.clone().drop_guard());
        cluster.spawn(&process, async move {
            drop(Box::pin(operator.run(command, target, &own)).await);
            drop(ends);
        });

        let last = *self.steps.0.borrow() + cluster.world.draw(|random| random.between(1, 12));
        let mut steps = self.steps.0.subscribe();
        tokio::select! {
            biased;
            () = ended.cancelled() => return,
            _ = steps.wait_for(|steps| *steps >= last) => {}
            () = cluster.world.sleep(cluster.up_to(ttl * 4)) => {}
        }
        if self.cluster.chance(300) {
            // Its next request may be on its way.
            cluster.world.sleep(cluster.up_to(Duration::from_millis(60))).await;
        }
        cluster.counters.add(Counter::MoveInterrupted);
        match cluster.below(4) {
            // It runs on beside the next command.
            0 => {}
            1 => {
                cluster.world.freeze(process.node);
                let (world, pause) = (Arc::clone(&cluster.world), cluster.up_to(ttl * 2));
                let thaw = async move {
                    world.sleep(pause).await;
                    world.thaw(process.node);
                };
                cluster.direct(thaw);
            }
            _ => cluster.world.crash(process.node),
        }
    }

    pub(super) fn mover(&self, process: &Process) -> Result<Mover, Error> {
        let mover = Mover::new(NAMESPACE)?.ttl(self.cluster.plan.ttl).runtime(process.runtime.clone());
        let (stores, cluster) = (Arc::clone(&self.stores), Arc::clone(&self.cluster));
        Ok(mover.on_progress(move |_| stores.check_no_grant_while_sealed(&cluster)))
    }

    pub(super) fn endpoint(&self, store: usize, process: &Process) -> Endpoint {
        Endpoint::new(self.stores.backend(&self.cluster, store, process)).named(format!("store {store}"))
    }

    pub(super) async fn run(&self, command: Command, target: usize, process: &Process) -> Result<(), Error> {
        let mover = self.mover(process)?;
        let [from, to] = [SOURCE, target].map(|store| self.endpoint(store, process));
        if command == Command::CallOff {
            if mover.call_off(&from, &to).await? {
                self.cluster.counters.add(Counter::MoveCalledOff);
            }
            return Ok(());
        }
        let summary = if self.route == Route::ByFile {
            let mut file = Vec::new();
            mover.retire_and_export(&from, &mut file).await?;
            mover.import(Cursor::new(file), &to, None).await?
        } else {
            mover.move_namespace(&from, &to).await?
        };
        if !summary.was_done {
            self.cluster.counters.add(Counter::Moved);
        }
        Ok(())
    }

    /// Leaves no move unfinished. A command that does not fit the state of the stores fails.
    async fn end(&self, process: &Process) {
        let targets = if self.route == Route::Undecided { 1..=2 } else { 1..=1 };
        let mut commands = [Command::Move, Command::CallOff];
        if self.cluster.chance(500) {
            commands.reverse();
        }
        for target in targets {
            for command in commands {
                let outcome = self.run(command, target, process).await;
                if outcome.is_ok() {
                    break;
                }
            }
        }
    }

    async fn work_off(&self, home: usize, process: &Process) -> Result<(), Error> {
        let backend = self.stores.backend(&self.cluster, home, process);
        let node = self.cluster.builder(process, backend).connect().await?;
        let items = node.work_set::<u8>(NAME)?;
        let run = items.run_with(8, self, |operator, item| async move {
            operator.stores.referee().claimed(&operator.cluster, item.id(), &item.grant());
            Ok(())
        });
        let all_done = async {
            let ids = self.stores.referee().items.clone();
            for id in ids {
                while items.get(&id).await?.is_some_and(|item| !matches!(item.status(), Status::Done(_))) {
                    self.cluster.world.sleep(Duration::from_millis(500)).await;
                }
            }
            Ok(())
        };
        tokio::select! {
            biased;
            ended = run => ended,
            ended = all_done => ended,
        }
    }
}
