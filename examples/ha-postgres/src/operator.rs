//! The commands of an operator. Each returns the text to print.

use std::cmp::Ordering;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use ha::Coordinator;
use tokio::time::timeout;

use crate::plan::{
    self, Hosts, PLAN, Phase, Plan, Progress, ROUTE, Report, Reports, SENTINELS, State, describe, lsn,
};
use crate::sentinel::{self, Decision, NO_PLAN};

/// How long a command waits for the proxies, and for a switch to finish.
const WAIT: Duration = Duration::from_secs(60);

/// Creates the plan, with `host` as the primary. The cluster adopts any data on that host.
///
/// This never happens automatically: an empty store can mean a wrong URL, or a lost store.
pub async fn init(node: &Coordinator, host: &str) -> Result<String> {
    let (reports, plans) = (plan::reports(node).await?, plan::plans(node)?);
    let exists = "the cluster exists already; `ha-postgres status` shows it";
    ensure!(plans.entries().get(PLAN).await?.is_none(), exists);
    let plan = first_plan(&reports, host).with_context(|| format!("cannot make {host} the primary"))?;
    // Proxies may still follow a plan that was deleted.
    let _without_proxies = node.rw_lock(ROUTE)?.write_timeout(WAIT).await?;
    ensure!(plans.create(PLAN, &plan).await?.is_done(), exists);
    Ok(format!("{host} becomes the primary; clients are served once a replica has copied it"))
}

pub(crate) fn first_plan(reports: &Reports, host: &str) -> Result<Plan> {
    let chosen = reports.get(host).with_context(|| format!("{host} does not report; start its keeper"))?;
    ensure!(!chosen.memory.is_torn, "its rewind has not finished, so its data is unusable");
    for (other, report) in reports.iter().filter(|(other, _)| *other != host) {
        if let Some(objection) = objection(chosen, report) {
            bail!("{other} {objection}, or stop its keeper if you can do without its data");
        }
    }
    Ok(Plan {
        // Programs that read JSON keep only 53 bits of a number.
        cluster: RandomState::new().hash_one(host) >> 11,
        generation: 1,
        term: 1,
        phase: Phase::Starting,
        primary: host.into(),
        address: chosen.address,
        system: chosen.data.map(|data| data.system),
        timeline: None,
        fork: 0,
        standbys: Hosts::new(),
        candidates: Hosts::new(),
        successor: None,
    })
}

/// Explains why `other` may have commits that `chosen` lacks, and what to do.
fn objection(chosen: &Report, other: &Report) -> Option<&'static str> {
    const LATER: &str = "has later data; name that host";
    let theirs = other.data.filter(|_| !other.memory.is_torn)?;
    let Some(ours) = chosen.data else { return Some(LATER) };
    // Each `init` can start a separate history, whose timelines reuse the same numbers.
    let origin =
        |Report { memory, .. }: &Report| (memory.term > 0 || memory.cluster == 0).then_some(memory.cluster);
    if ours.system != theirs.system || origin(chosen).is_none() || origin(chosen) != origin(other) {
        return Some("has data that cannot be compared; choose by `status`");
    }
    let unknown = Some("may have later data; see whether `status` shows both positions");
    let Some((own, rival)) = ours.timeline.zip(theirs.timeline) else { return unknown };
    // A primary has the complete log of its timeline.
    match ((own, !ours.is_replica).cmp(&(rival, !theirs.is_replica)), &chosen.state, &other.state) {
        (Ordering::Greater, ..) => None,
        (Ordering::Less, ..) => Some(LATER),
        (Ordering::Equal, State::Halted(own), State::Halted(rival)) => (rival > own).then_some(LATER),
        (Ordering::Equal, ..) => unknown,
    }
}

/// Makes `host` the primary, and waits until it serves. The sentinel does all but the first step.
pub async fn switch(node: &Coordinator, host: &str) -> Result<String> {
    let (reports, plans) = (plan::reports(node).await?, plan::plans(node)?);
    let stored = plans.get(PLAN).await?.context(NO_PLAN)?;
    if stored.value().primary == host && stored.value().phase == Phase::Open {
        return Ok(format!("{host} is the primary already"));
    }
    let refusal = |reason| anyhow!("cannot switch to {host}: {reason}");
    let next = sentinel::switch(stored.value(), &reports, host).map_err(refusal)?;
    ensure!(has_sentinel(node).await?, refusal("no sentinel runs".into()));
    ensure!(plans.update(stored.stamp(), &next).await?.is_done(), "the plan has just changed; try again");
    let mut changes = plans.follow(PLAN)?;
    let open = async {
        loop {
            let plan = changes.next().await.transpose()?.flatten().context(NO_PLAN)?;
            if plan.generation > next.generation && plan.phase == Phase::Open {
                return anyhow::Ok(plan.primary);
            }
        }
    };
    let primary = timeout(WAIT, open).await.context("the switch goes on; see `ha-postgres status`")??;
    ensure!(primary == host, "{primary} is the primary, because {host} lagged or a candidate failed");
    Ok(format!("{host} is the primary"))
}

/// The result of `status`.
#[derive(Debug)]
pub struct Status {
    /// The plan, each keeper, and the sentinel's assessment.
    pub text: String,
    /// Whether the primary serves, and could be replaced at once.
    pub is_healthy: bool,
}

/// Reads the state of the cluster.
pub async fn status(node: &Coordinator) -> Result<Status> {
    let reports = plan::reports(node).await?;
    let plan = plan::plans(node)?.get(PLAN).await?.map(|plan| plan.into_value());
    let weaknesses = [
        plan.as_ref().map_or(Some(NO_PLAN.into()), |plan| sentinel::weakness(plan, &reports)),
        (!has_sentinel(node).await?).then(|| "no sentinel runs, so the plan does not change".into()),
    ];
    let mut lines: Vec<_> = weaknesses.iter().flatten().map(|it| format!("NOT HEALTHY: {it}")).collect();
    let is_healthy = lines.is_empty();
    lines.extend(is_healthy.then(|| "healthy".into()));
    let mut hosts: Hosts = reports.keys().cloned().collect();
    let end = plan.as_ref().and_then(|plan| Some(reports.get(&plan.primary)?.progress?.flushed));
    if let Some(plan) = plan {
        lines.push(format!("plan: {plan}"));
        lines.push(match sentinel::decide(&plan, &reports) {
            Decision::Keep(reason) => format!("state: {reason}"),
            Decision::Write(next) => format!("next: {next}"),
        });
        hosts.extend(plan.candidates.into_iter().chain(plan.standbys).chain([plan.primary]));
    }
    for host in &hosts {
        let log = reports.get(host).and_then(|report| describe_log(report, end)).unwrap_or_default();
        lines.push(format!("keeper: {}{log}", describe(host, &reports)));
    }
    let proxies = node.inspect().lock(ROUTE).await?.found.into_iter().flat_map(|lock| lock.holders);
    lines.extend(proxies.map(|place| format!("route: held by {}", place.holder.node)));
    Ok(Status { text: lines.join("\n"), is_healthy })
}

/// Describes where a server's log ends, and how far that is behind the primary's `end`.
fn describe_log(report: &Report, end: Option<u64>) -> Option<String> {
    let data = report.data?;
    let mut text = format!("; its log is on timeline {}", data.timeline?);
    if let Some(Progress { flushed, replayed }) = report.progress {
        text += &format!(", at {}", lsn(flushed));
        if let Some(end) = end.filter(|_| data.is_replica) {
            let [receipt, replay] = [flushed, replayed].map(|position| end.saturating_sub(position) / 1_000);
            text += &format!(", lag {receipt} kB, in replay {replay} kB");
        }
    }
    Some(text)
}

async fn has_sentinel(node: &Coordinator) -> Result<bool> {
    Ok(node.inspect().election(SENTINELS).await?.found.is_some_and(|election| election.leader.is_some()))
}
