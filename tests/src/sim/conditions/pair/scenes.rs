//! The scripted scenes that judge fences, commands and reports.

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::inspect::{Cause, Inspector};
use ha_core::steer::Answer;

use super::director::{Director, Violation};
use super::referee::Term;
use super::{BOTH_STORES_SHOW_THE_TERM, COMMANDS_TELL_THE_TRUTH, NAME, REVIVED_FENCES_END};
use crate::sim::world::cluster::NAMESPACE;

/// The most commits that a store loses to revive a fence.
const LOST_MAX: usize = 200;

impl Director {
    /// Rolls a store back into the previous term, while the present leader cannot reach it.
    pub(super) async fn revive_a_fence(&self, operators: &[Coordinator; 2]) -> Result<(), Violation> {
        let old = self.until_well(operators).await?;
        if !operators[0].steer().hand_over(NAME, None).await.is_ok_and(|answer| answer == Answer::Done) {
            return Ok(());
        }
        let new = self.until_well(operators).await?;
        let store = self.below(2);
        new.node.own.links[store].cut(true, true);
        // With both stores, the old leader would record the end of its term again.
        old.node.own.links[1 - store].cut(true, true);
        if self.below(2) == 0 {
            old.node.own.links[store].cut(true, true);
        }
        self.note_loss(store);
        for _ in (0..LOST_MAX).take_while(|_| !self.pair.holds_fence(store, &old.grant)) {
            self.pair.server(store).memory().faults().forget(NAMESPACE, 1, self.ttl());
        }
        self.sleep(self.ttl() * 3 + Duration::from_secs(2)).await;
        if self.pair.holds_fence(store, &old.grant) {
            return Err(format!("{REVIVED_FENCES_END}: store {store} still accepts {:?}", old.grant));
        }
        self.heal();
        self.until_well(operators).await.map(drop)
    }

    /// Takes one store from all standbys, and then both from the leader.
    pub(super) async fn cut_off_standbys(&self, operators: &[Coordinator; 2]) -> Result<(), Violation> {
        let term = self.until_well(operators).await?;
        let name = &term.node.process.name;
        let away = self.below(2);
        self.nodes()
            .iter()
            .filter(|it| it.process.name != *name)
            .for_each(|it| it.own.links[away].cut(true, true));
        self.sleep(self.ttl() * 2 + Duration::from_secs(2)).await;
        let answer = operators[1 - away].steer().drain(name).await;
        if !matches!(answer, Ok(Answer::Refused(_))) {
            return Err(format!(
                "{COMMANDS_TELL_THE_TRUTH}: no standby has both stores, and a drain gives {answer:?}"
            ));
        }

        term.node.own.links.iter().for_each(|link| link.cut(true, true));
        self.sleep(self.ttl() * 2 + Duration::from_secs(4)).await;
        let problems =
            on_both(operators, 1 - away).election(NAME).await.map_err(|it| it.to_string())?.problems;
        if !problems.iter().any(|problem| problem.cause == Cause::NoLeader) {
            return Err(format!(
                "{BOTH_STORES_SHOW_THE_TERM}: no node leads, and the problems are {problems:?}"
            ));
        }
        self.heal();
        self.until_well(operators).await.map(drop)
    }

    /// Reads both stores, beginning with the one that the leader of `term` has lost.
    pub(super) async fn inspect_through_lost_store(
        &self,
        term: &Term,
        operators: &[Coordinator; 2],
        away: usize,
    ) -> Result<(), Violation> {
        let found = on_both(operators, away).election(NAME).await.map_err(|it| it.to_string())?.found;
        let shown = found.and_then(|info| info.leader);
        if shown.as_ref().is_none_or(|leader| leader.token != term.grant.token()) {
            return Err(format!(
                "{BOTH_STORES_SHOW_THE_TERM}: {:?} leads, and {shown:?} is shown",
                term.grant
            ));
        }
        Ok(())
    }
}

/// Drains the leader of `term` through the store that it has lost, and undoes that.
pub(super) async fn drain_through_lost_store(term: &Term, operator: &Coordinator) -> Result<(), Violation> {
    let steering = operator.steer().even_if_absent().even_without_failover();
    let steering = steering.timeout(Duration::from_millis(500));
    let name = &term.node.process.name;
    if steering.drain(name).await.is_ok_and(|answer| answer == Answer::Done) {
        return Err(format!("{COMMANDS_TELL_THE_TRUTH}: {name} leads, and its drain is done"));
    }
    steering.undrain(name).await.map(drop).map_err(|error| error.to_string())
}

fn on_both(operators: &[Coordinator; 2], first: usize) -> Inspector {
    operators[first].inspect().with_second_store(&operators[1 - first].inspect())
}
