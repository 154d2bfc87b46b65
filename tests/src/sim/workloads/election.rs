//! Every node campaigns, leads, hands over and observes.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::TryFutureExt;
use ha_core::election::{Election, Leadership, Observation, Predecessor};
use ha_core::{Coordinator, Error};

use crate::history::{EndReason, Recipe, Sight};
use crate::sim::counters::Counter;
use crate::sim::focus::Focus;
use crate::sim::node::{BRIEFLY, Node};
use crate::sim::options::Options;
use crate::sim::plan::Plan;
use crate::sim::rules::rules;
use crate::sim::workload::{Collections, Workload};
use crate::sim::world::cluster::Cluster;

rules! {
    /// `Leading` shows the token of a term exactly while that is valid (G285).
    E9 LEADING_IS_TRUE: Alone,
}

const NAME: &str = "timers";

struct Elections;

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Elections)
}

#[async_trait]
impl Workload for Elections {
    fn shape(&self, plan: &mut Plan) {
        plan.cuts_leader_data = !plan.uses_old_primary && plan.options.one_in(2, "leader's data is cut");
        Focus::draw("focus of the election", &[Focus::DeposedLeader, Focus::SlowRenewals], plan);
    }

    fn collections(&self) -> Collections {
        &[&["election", NAME, "candidates"], &["election", NAME, "record"]]
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let node = node.with(coordinator.election(NAME)?.priority(node.one_of(&[0, 1, 2])));
        node.spawn(node.clone().observe());
        for _ in 0..node.plan.callers.min(2) {
            node.spawn(node.clone().campaign());
        }
        while node.goes_on() {
            node.rest(500, 6_000).await;
            if node.chance(300) && node.own.transfer_to(&node.any_node()).await.is_ok() {
                node.counters.add(Counter::Transferred);
            }
        }
        Ok(())
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.find_leftovers(self.collections());
    }
}

impl Node<Election> {
    async fn observe(self) {
        let mut observer = self.own.observe();
        let number = self.recorder.number();
        while let Some(seen) = observer.next().await {
            let sight = match seen {
                Observation::Leader(leader) => {
                    Sight::Leader { term: leader.term.as_u64(), node: leader.node }
                }
                Observation::Vacant => Sight::Vacant,
                _ => Sight::Unknown,
            };
            self.recorder.observed(&self.process, number, NAME, sight);
        }
    }

    async fn campaign(self) {
        while self.goes_on_after(800).await {
            let cancel = self.draw_cancel(Duration::from_secs(4));
            let elected =
                self.ask_for(Recipe::Election, NAME, cancel, self.own.campaign().map_ok(Some)).await;
            if let Some((call, leadership)) = elected {
                let number = self.granted(call, Recipe::Election, NAME, &leadership);
                self.lead(&leadership).await;
                self.step_down(number, leadership).await;
            }
        }
    }

    async fn lead(&self, leadership: &Leadership) {
        self.count_if(matches!(leadership.predecessor(), Predecessor::Vanished { .. }), Counter::Vanished);
        let leading = self.own.leading();
        for _ in 0..self.below(12) {
            let goes_on = self.goes_on() && self.work_under(leadership).await;
            let shown = leading.token();
            self.require(
                (shown == Some(leadership.token())) == leadership.is_valid(),
                format_args!("{LEADING_IS_TRUE}: it shows {shown:?} for {leadership:?}"),
            );
            if !goes_on {
                break;
            }
            self.write(NAME, leadership);
        }
    }

    /// Hands over, resigns, or drops the leadership.
    async fn step_down(&self, number: u64, leadership: Leadership) {
        if self.plan.focus == Some(Focus::DeposedLeader)
            && !self.is_healed()
            && self.chance(300)
            && let Some(leader) = self.leader_entry()
        {
            self.delete_entry(&leader);
        }
        if self.chance(800) {
            return self.give_back(number, leadership, Leadership::resign).await;
        }
        let transferred = self.maybe_drop(BRIEFLY, leadership.transfer_to(&self.any_node())).await;
        self.count_if(matches!(transferred, Some(Ok(()))), Counter::Transferred);
        self.recorder.ended(number, EndReason::Released);
    }
}
