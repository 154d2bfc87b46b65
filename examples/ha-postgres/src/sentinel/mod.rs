//! The sentinel: one elected process advances the plan, based on the keepers' reports.
//!
//! [`decide`] is a pure function of the plan and the reports. It reads no clock: the store notices
//! a dead keeper, and a keeper notices a failing server.

#[cfg(test)]
mod tests;

use anyhow::{Result, ensure};
use ha::store::Txn;
use ha::{Coordinator, ErrorKind, Grant};
use tokio::time::sleep;

use crate::INTERVAL;
use crate::plan::{
    self, Hosts, KEEPERS, PLAN, Phase, Plan, ROUTE, Report, Reports, SENTINELS, State, describe,
};

/// With two standbys, losing one delays no commit. More would hurt, as a failover needs them all.
const STANDBYS: usize = 2;

/// The message of the sentinel and `status` for a store without a plan.
pub const NO_PLAN: &str = "the store has no plan; `ha-postgres init HOST` names the first primary";

/// What the sentinel does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Keeps the plan, for this reason.
    Keep(String),
    /// Writes this plan.
    Write(Plan),
}

/// A function like [`decide`].
pub type Decide = fn(&Plan, &Reports) -> Decision;

/// Campaigns for leadership, and acts on `decide` while this process leads.
pub async fn run(node: &Coordinator, decide: Decide) -> Result<()> {
    node.election(SENTINELS)?.run(|grant| lead(node, grant, decide)).await?
}

async fn lead(node: &Coordinator, grant: Grant, decide: Decide) -> Result<()> {
    let (mut keepers, mut plans) = (node.group(KEEPERS)?.changes(), plan::plans(node)?.follow(PLAN)?);
    let mut said = String::new();
    loop {
        let news = step(node, &grant, decide).await.unwrap_or_else(|error| format!("{error:#}"));
        if news != said {
            tracing::info!("{news}");
            said = news;
        }
        tokio::select! {
            Some(_) = keepers.next() => {}
            Some(_) = plans.next() => {}
            () = sleep(INTERVAL) => {}
        }
    }
}

/// Makes one decision, and returns a description of the outcome.
async fn step(node: &Coordinator, grant: &Grant, decide: Decide) -> Result<String> {
    // Read the reports first, so that none refers to a later plan than the one that is read.
    let (reports, plans) = (plan::reports(node).await?, plan::plans(node)?);
    let Some(stored) = plans.get(PLAN).await? else { return Ok(NO_PLAN.into()) };
    let next = match decide(stored.value(), &reports) {
        Decision::Keep(reason) => return Ok(reason),
        Decision::Write(next) => next,
    };
    let _without_proxies = if next.term == stored.value().term {
        None
    } else {
        // The wait is short, so that the choice is made again from fresh reports.
        match node.rw_lock(ROUTE)?.write_timeout(INTERVAL).await {
            Err(error) if error.kind() == ErrorKind::Timeout => {
                return Ok("the new primary waits until all proxies have left or expired".into());
            }
            guard => Some(guard?),
        }
    };
    let write = grant.fence(Txn::new().update(stored.stamp().clone(), plans.encode(&next)?));
    ensure!(node.store().commit(write).await?.is_committed(), "another process has changed the plan");
    Ok(format!("the plan is: {next}"))
}

/// Chooses the next step. The numbers in the comments refer to the [safety argument](crate::plan).
#[must_use]
pub fn decide(plan: &Plan, reports: &Reports) -> Decision {
    let is_ahead =
        |report: &Report| report.memory.cluster == plan.cluster && report.memory.generation > plan.generation;
    if let Some((host, _)) = reports.iter().find(|(_, report)| is_ahead(report)) {
        return Decision::Keep(format!("the store has gone back: {host} has obeyed a later plan"));
    }
    let primary = reports.get(&plan.primary).filter(|report| !matches!(report.state, State::Failed(_)));
    let has_stopped = answer(plan, reports, &plan.primary) == Some(&State::Stopped);
    let enter = |phase| Decision::Write(Plan { phase, ..plan.next() });
    match (plan.phase, primary) {
        (Phase::Starting | Phase::Open, Some(primary)) => maintain(plan, reports, primary),
        (Phase::Stopping, Some(_)) if !has_stopped => Decision::Keep(format!("{} stops", plan.primary)),
        (Phase::Stopping, _) => enter(Phase::Halting),
        _ => match obstacle(plan, reports) {
            // The old primary has every commit too, so it can continue its term.
            Some(_) if has_stopped => {
                Decision::Write(Plan { phase: Phase::Open, successor: None, ..plan.next() })
            }
            Some(obstacle) => Decision::Keep(format!("{}, and {obstacle}", describe(&plan.primary, reports))),
            None if plan.phase == Phase::Halting => promote(plan, reports),
            None => enter(Phase::Halting),
        },
    }
}

/// Maintains the plan while the primary is alive.
fn maintain(plan: &Plan, reports: &Reports, primary: &Report) -> Decision {
    if primary.address != plan.address {
        return Decision::Write(Plan { address: primary.address, ..plan.next() });
    }
    let Some(&State::Primary { timeline, is_settled }) = answer(plan, reports, &plan.primary) else {
        return Decision::Keep(describe(&plan.primary, reports));
    };
    if plan.timeline.is_none() {
        let system = plan.system.or(primary.data.map(|data| data.system));
        return Decision::Write(Plan { timeline: Some(timeline), system, ..plan.next() });
    }
    // (2) Candidates are dropped only after the primary has settled on the standbys.
    if is_settled && plan.candidates != plan.standbys {
        return Decision::Write(Plan {
            phase: Phase::Open,
            candidates: plan.standbys.clone(),
            ..plan.next()
        });
    }
    // (3) Only a replica that streams in this term can become a standby.
    let streams = |host: &&String| replica(plan, reports, host) == Some(&State::Streaming);
    let others = reports.keys().filter(|host| !plan.standbys.contains(*host));
    let standbys: Hosts =
        plan.standbys.iter().chain(others).filter(streams).take(STANDBYS).cloned().collect();
    if standbys.is_empty() {
        return Decision::Keep(format!("no replica streams from {}, so commits wait", plan.primary));
    }
    if standbys != plan.standbys {
        // (2) A standby is a candidate before the primary learns of it.
        let candidates = if plan.phase == Phase::Open { &plan.candidates | &standbys } else { Hosts::new() };
        return Decision::Write(Plan { standbys, candidates, ..plan.next() });
    }
    let successor = standbys.iter().find(|host| primary.is_drained && !reports[*host].is_drained);
    match successor.map(|host| switch(plan, reports, host)) {
        Some(Ok(next)) => Decision::Write(next),
        _ => Decision::Keep(describe(&plan.primary, reports)),
    }
}

/// (4) Promotes the candidate with the longest log, once all have halted.
fn promote(plan: &Plan, reports: &Reports) -> Decision {
    let mut ranks = Vec::new();
    for host in &plan.candidates {
        let Some(&State::Halted(position)) = answer(plan, reports, host) else {
            return Decision::Keep(format!("the failover waits until {host} has halted"));
        };
        ranks.push((position, plan.successor.as_ref() == Some(host), !reports[host].is_drained, host));
    }
    let Some((fork, _, _, best)) = ranks.into_iter().max() else {
        return Decision::Keep("the plan has no candidate".into());
    };
    Decision::Write(Plan {
        term: plan.term + 1,
        phase: Phase::Starting,
        primary: best.clone(),
        address: reports[best].address,
        timeline: None,
        fork,
        standbys: plan.candidates.iter().filter(|host| *host != best).take(STANDBYS).cloned().collect(),
        candidates: Hosts::new(),
        successor: None,
        ..plan.next()
    })
}

/// Returns the plan that begins a planned switch to `host`, or why it is refused.
pub fn switch(plan: &Plan, reports: &Reports, host: &str) -> Result<Plan, String> {
    if plan.phase != Phase::Open {
        return Err("the primary is changing already".into());
    }
    if replica(plan, reports, host) != Some(&State::Streaming) {
        return Err(describe(host, reports));
    }
    if !plan.standbys.contains(host) || reports[host].is_drained {
        return Err(format!("{host} is drained, or none of the standbys {:?}", plan.standbys));
    }
    let next = Plan { phase: Phase::Stopping, successor: Some(host.into()), ..plan.next() };
    obstacle(plan, reports).map_or(Ok(next), Err)
}

/// Explains why the cluster does not serve, or why a failover would not complete automatically.
#[must_use]
pub fn weakness(plan: &Plan, reports: &Reports) -> Option<String> {
    if plan.phase != Phase::Open {
        return Some("clients are not served while the primary changes".into());
    }
    if !matches!(answer(plan, reports, &plan.primary), Some(State::Primary { is_settled: true, .. })) {
        return Some("the primary is not ready".into());
    }
    if let Some(obstacle) = obstacle(plan, reports) {
        return Some(format!("a failover would wait, because {obstacle}"));
    }
    let streaming =
        plan.candidates.iter().filter(|host| replica(plan, reports, host) == Some(&State::Streaming));
    (streaming.count() < STANDBYS)
        .then(|| "fewer than two standbys stream, so a new primary could find none".into())
}

/// Explains why a failover could lose a commit. Any candidate may be the only one that has it.
fn obstacle(plan: &Plan, reports: &Reports) -> Option<String> {
    if plan.candidates.is_empty() {
        return Some("no replica is fit to lead: none has caught up with this primary".into());
    }
    let missing = plan.candidates.iter().find(|host| replica(plan, reports, host).is_none())?;
    let state = describe(missing, reports);
    Some(format!("no replica is fit to lead: {missing} may have commits that the others lack, but {state}"))
}

/// (6) The state of `host`, if its report refers to exactly this plan.
fn answer<'a>(plan: &Plan, reports: &'a Reports, host: &str) -> Option<&'a State> {
    let Report { memory, state, .. } = reports.get(host)?;
    ((memory.cluster, memory.generation) == (plan.cluster, plan.generation)).then_some(state)
}

/// The state of `host`, if it is a healthy replica of this term.
fn replica<'a>(plan: &Plan, reports: &'a Reports, host: &str) -> Option<&'a State> {
    let Report { memory, state, .. } = reports.get(host)?;
    let is_sound = matches!(state, State::Streaming | State::Detached | State::Halted(_));
    (is_sound && (memory.cluster, memory.term) == (plan.cluster, plan.term)).then_some(state)
}
