//! A leader outlasts a short outage of the store, and goes first after a long one.

use std::time::Duration;

use ha_core::election::Leadership;
use ha_core::{Coordinator, ErrorKind, Timing};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::campaign;
use crate::InTime;
use crate::cases::common::CUT;
use crate::faults::Fault;
use crate::fixtures::{Context, Stopwatch, candidates, name};
use crate::timed_out;
use crate::verbs::refused;

crate::case::cases! {
    "outages";
    a_short_period_of_renewals_outlasts_most_of_the_ttl { guarantee: "G401", needs: [CUT] }
    a_period_beyond_its_limits_is_refused { guarantee: "G401" }
    the_former_leader_leads_again_although_it_reconnects_last { guarantee: "G402", needs: [CUT] }
    another_node_leads_if_the_former_leader_stays_away { guarantee: "G402", needs: [CUT] }
}

const STANDBYS: [&str; 2] = ["b", "c"];

async fn a_short_period_of_renewals_outlasts_most_of_the_ttl(cx: Context) {
    let ttl = cx.ttl().max(Duration::from_secs(10));
    let period = ttl / 50;
    let node = cx.builder("a").ttl(ttl).renew_every(period).connect().await.in_time();
    let usual = Timing::of(node.capabilities(), ttl, None);
    let timing = Timing::of(node.capabilities(), ttl, Some(period));
    if node.capabilities().validity_per_mille == 1_000 {
        assert!(timing.outage_survived >= ttl * 3 / 4, "{timing:?}");
    }
    let connected = Stopwatch::start();
    let term = cx.within("the node is elected", 20, campaign(&node, 0)).await.unwrap();
    // The usual period would have used up a third of the validity by then.
    sleep((usual.renewal_period * 9 / 10).saturating_sub(connected.elapsed())).await;
    cx.inject(Fault::Cut(name("a"))).await;
    sleep(timing.outage_survived - ttl / 10).await;
    cx.inject(Fault::Heal(name("a"))).await;
    sleep(ttl / 2).await;
    if !term.is_valid() {
        timed_out("the term has ended in the outage");
    }
}

async fn a_period_beyond_its_limits_is_refused(cx: Context) {
    for period in [Duration::ZERO, Duration::from_secs(11)] {
        let builder = cx.builder("a").ttl(Duration::from_secs(30)).renew_every(period);
        let error = refused(builder.connect().await, ErrorKind::InvalidInput);
        assert!(error.to_string().contains("from 10ms to a third of the ttl"), "{error}");
    }
}

/// The nodes after an outage that has ended all their sessions. Only the standbys reach the store again.
struct AfterOutage {
    leader: Coordinator,
    standbys: Vec<(Coordinator, JoinHandle<Leadership>)>,
}

impl AfterOutage {
    async fn new(cx: &Context) -> Self {
        let judge = cx.session().await;
        let leader = cx.mortal_node("a").await;
        let term = cx.within("the node is elected", 20, campaign(&leader, 0)).await.unwrap();
        let mut standbys = Vec::new();
        for node in STANDBYS {
            let node = cx.mortal_node(node).await;
            // Their rank is better, so only the preference for the former leader can hold them back.
            let campaign = campaign(&node, 1);
            standbys.push((node, campaign));
        }
        let count = async || candidates(&*judge, "timers").await.len();
        cx.until("all campaign", 20, async || count().await == 3).await;
        for node in ["c", "b", "a"] {
            cx.inject(Fault::Cut(name(node))).await;
        }
        cx.within("the term ends", 20, term.lost()).await;
        cx.until("all sessions end", 20, async || count().await == 0).await;
        sleep(Duration::from_secs(4)).await;
        for node in STANDBYS {
            cx.inject(Fault::Heal(name(node))).await;
        }
        cx.until("a standby is back", 20, async || count().await > 0).await;
        Self { leader, standbys }
    }

    fn has_new_leader(&self) -> bool {
        self.standbys.iter().any(|(_, campaign)| campaign.is_finished())
    }
}

async fn the_former_leader_leads_again_although_it_reconnects_last(cx: Context) {
    let nodes = AfterOutage::new(&cx).await;
    let since = Stopwatch::start();
    let again = campaign(&nodes.leader, 0);
    cx.inject(Fault::Heal(name("a"))).await;
    cx.until("a node leads", 40, async || again.is_finished() || nodes.has_new_leader()).await;
    if nodes.has_new_leader() {
        assert!(since.elapsed() > Duration::from_secs(3), "a standby has not waited");
        timed_out("the former leader has returned too late to be preferred");
    }
}

async fn another_node_leads_if_the_former_leader_stays_away(cx: Context) {
    let nodes = AfterOutage::new(&cx).await;
    sleep(Duration::from_secs(4)).await;
    cx.until("a standby leads", 20, async || nodes.has_new_leader()).await;
}
