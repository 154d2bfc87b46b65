//! A store fills up, is emptied, is restored or is slow, after any step of a move. The operator then does
//! only what the errors advise.
//!
//! The troubles stay within the limits of promise 18. After the hand-over, a source forgets at most that,
//! and a target that loses its data is gone for good.

use super::{ADVICE_HELPS, CALL_OFFS_NEED_NO_ROOM};
use ha_core::Error;
use ha_core::runtime::within;

use super::SOURCE;
use super::operator::{Command, Operator, PATIENCE};
use crate::sim::counters::Counter;
use crate::sim::world::cluster::{NAMESPACE, Process, nanos};
use crate::sim::world::store::limits::{Service, Space};

pub(super) const TARGET: usize = 1;
/// How many pieces of advice may follow each other.
const ADVICE_MAX: usize = 4;
/// An emptied target holds back grants for this many ttls. The network can be slow to let the move notice.
const HOLD_TTLS: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Trouble {
    store: usize,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Full,
    Emptied,
    Restored,
    Slow,
}

impl Trouble {
    pub(super) fn of(number: u64) -> Self {
        let number = usize::try_from(number % 8).unwrap_or(0);
        Self { store: number % 2, kind: [Kind::Full, Kind::Emptied, Kind::Restored, Kind::Slow][number / 2] }
    }

    pub(super) fn loses_source(self) -> bool {
        self.store == SOURCE && matches!(self.kind, Kind::Emptied | Kind::Restored)
    }
}

impl Operator {
    pub(super) async fn move_through(&self, trouble: Trouble, process: &Process) -> Result<(), String> {
        let cluster = &self.cluster;
        let moving = Box::pin(self.run(Command::Move, TARGET, process));
        let moving = within(&*process.runtime, PATIENCE * 2, moving);
        let (moved, caused) = tokio::join!(biased; moving, self.cause(trouble, process));
        caused.map_err(|error| error.to_string())?;
        while !cluster.is_healed() {
            cluster.world.sleep(cluster.plan.ttl).await;
        }
        let mut advice = match moved {
            Some(Err(error)) => error.to_string(),
            // The manual says to run a command again that was killed.
            _ => "run it again".to_owned(),
        };
        let is_full = self.stores.servers()[TARGET].limits.service() == Service::ObserversOnly;
        if is_full && !self.stores.is_handed_over() && self.stores.open_stores().is_empty() {
            let called_off = self.run(Command::CallOff, TARGET, process).await;
            called_off.map_err(|error| {
                format!("{CALL_OFFS_NEED_NO_ROOM}: the call-off needs room on the target: {error}")
            })?;
            "call the move off again".clone_into(&mut advice);
        }
        for server in self.stores.servers().iter().filter(|it| it.limits.service() != Service::Gone) {
            server.limits.set_space(Space::Free);
            server.limits.set_service(Service::Normal);
        }
        if self.stores.servers()[TARGET].limits.service() == Service::Gone {
            // The manual says that for a target that is gone for good.
            "run `hactl move --reopen` on the source".clone_into(&mut advice);
        }
        self.follow(advice, process).await
    }

    /// Waits for some steps, and then causes `trouble`.
    async fn cause(&self, trouble: Trouble, process: &Process) -> Result<(), Error> {
        let (cluster, ttl) = (&self.cluster, self.cluster.plan.ttl);
        let last = *self.steps.0.borrow() + cluster.world.draw(|random| random.between(1, 14));
        let mut steps = self.steps.0.subscribe();
        within(&*process.runtime, ttl * 8, steps.wait_for(|steps| *steps >= last)).await;
        if self.cluster.chance(500) {
            // By then the target may have granted.
            cluster.world.sleep(cluster.up_to(ttl * 4)).await;
        }
        cluster.counters.add(Counter::MoveTroubled);
        let server = &self.stores.servers()[trouble.store];
        match trouble.kind {
            Kind::Full => {
                server.limits.set_space(Space::Full);
                server.limits.set_service(Service::ObserversOnly);
            }
            Kind::Slow => server.limits.set_service(Service::Slow),
            Kind::Emptied | Kind::Restored => self.lose_data(trouble).await?,
        }
        Ok(())
    }

    async fn lose_data(&self, Trouble { store, kind }: Trouble) -> Result<(), Error> {
        let (cluster, ttl) = (&self.cluster, self.cluster.plan.ttl);
        let server = &self.stores.servers()[store];
        let faults = server.memory().faults();
        let is_handed_over = self.stores.is_handed_over();
        if store == SOURCE && is_handed_over {
            faults.forget(NAMESPACE, 1, ttl);
            return Ok(());
        }
        let hold = if store == TARGET { ttl * HOLD_TTLS } else { ttl };
        if kind == Kind::Restored && !is_handed_over {
            let commits = cluster.world.draw(|random| random.between(1, 6));
            faults.forget(NAMESPACE, usize::try_from(commits).unwrap_or(1), hold);
        } else {
            server.empty(hold).await?;
        }
        if is_handed_over {
            server.limits.set_service(Service::Gone);
        }
        let mut referee = self.stores.referee();
        referee.has_rolled_back |= store == SOURCE || is_handed_over;
        if store == SOURCE {
            referee.forgotten_until = cluster.world.now() + nanos(ttl);
        }
        Ok(())
    }

    /// Does what `advice` says, and then what the errors of that say, until the move has ended.
    async fn follow(&self, mut advice: String, process: &Process) -> Result<(), String> {
        for _ in 0..ADVICE_MAX {
            if self.has_ended() {
                return Ok(());
            }
            self.cluster.counters.add(Counter::AdviceFollowed);
            // Nodes have written to the target while it had forgotten the move, and the error says so.
            let losses = ["which deletes that data", "if that store has lost its data"];
            self.stores.referee().has_rolled_back |= losses.iter().any(|loss| advice.contains(loss));
            let following = within(&*process.runtime, PATIENCE * 2, Box::pin(self.take(&advice, process)));
            match following.await.ok_or_else(|| format!("{ADVICE_HELPS}: the last command does not end"))? {
                Some(Ok(())) if self.has_ended() => return Ok(()),
                Some(Ok(())) => {
                    return Err(format!(
                        "{ADVICE_HELPS}: the move has not ended after this advice: {advice}"
                    ));
                }
                Some(Err(error)) => advice = error.to_string(),
                None => return Err(format!("{ADVICE_HELPS}: this error has no advice: {advice}")),
            }
        }
        Err(format!("{ADVICE_HELPS}: the advice goes in a circle: {advice}"))
    }

    /// Returns `None` if `advice` names no command.
    async fn take(&self, advice: &str, process: &Process) -> Option<Result<(), Error>> {
        let again = ["run it again", "run the move again", "run that move again"]
            .iter()
            .any(|it| advice.contains(it));
        let command = match (again, advice.contains("call the move off")) {
            (true, true) if self.cluster.chance(500) => Command::CallOff,
            (true, _) => Command::Move,
            (false, true) => Command::CallOff,
            (false, false) if advice.contains("--reopen") || advice.contains("--token-base") => {
                return Some(self.reopen(advice, process).await);
            }
            (false, false) => return None,
        };
        Some(self.run(command, TARGET, process).await)
    }

    async fn reopen(&self, advice: &str, process: &Process) -> Result<(), Error> {
        // The holders of the other store need that time to stop.
        self.cluster.world.sleep(self.cluster.plan.ttl * 2).await;
        let store = if advice.contains("on the target") { TARGET } else { SOURCE };
        let (mover, store) = (self.mover(process)?, self.endpoint(store, process));
        if advice.contains("--token-base") {
            let base = self.cluster.grants.largest_token() + (1 << 43);
            mover.reopen_above(&store, base).await?;
        } else {
            mover.reopen(&store).await?;
        }
        // The nodes may have ended their work by now, so this one shows the tokens.
        let backend = self.stores.backend(&self.cluster, SOURCE, process);
        let node = self.cluster.builder(process, backend).connect().await?;
        node.mutex(super::NAME)?.acquire().await?.release().await?;
        node.shutdown(PATIENCE).await
    }

    /// Whether one store is open, and no process can wait for the other.
    fn has_ended(&self) -> bool {
        let is_arriving = |store| self.stores.record(store).is_some_and(|it| it.contains("arriving"));
        let is_gone = self.stores.servers()[TARGET].limits.service() == Service::Gone;
        self.stores.open_stores().len() == 1 && (is_gone || !is_arriving(TARGET))
    }
}
