//! The commands of an operator. Each returns the text to print.

use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use ha::Coordinator;
use tokio::time::timeout;

use crate::plan::{self, Hosts, PLAN, Phase, Plan, ROUTE, Report, Reports, SENTINELS, describe};
use crate::sentinel::{self, Decision, NO_PLAN};

/// How long a command waits for the proxies, and for a switch to finish.
const WAIT: Duration = Duration::from_secs(60);

/// Creates the plan, with `host` as the primary. Data that is on that host becomes the cluster's.
///
/// No process does this by itself: an empty store can be a wrong URL, or a store that was lost.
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
    let recency = |report: &Report| report.data.map(|data| (report.memory.term, !data.is_replica));
    if let Some((other, _)) = reports.iter().find(|(_, report)| recency(report) > recency(chosen)) {
        bail!("{other} has later data; name that host, or stop its keeper if you can do without its data");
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

/// Makes `host` the primary, and waits until it serves. The sentinel takes all steps but the first.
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

/// Shows the plan, each keeper, and what the sentinel makes of them.
pub async fn status(node: &Coordinator) -> Result<String> {
    let reports = plan::reports(node).await?;
    let mut hosts: Hosts = reports.keys().cloned().collect();
    let mut lines = Vec::new();
    if let Some(plan) = plan::plans(node)?.get(PLAN).await?.map(|plan| plan.into_value()) {
        lines.push(format!("plan: {plan}"));
        lines.push(match sentinel::decide(&plan, &reports) {
            Decision::Keep(reason) => format!("state: {reason}"),
            Decision::Write(next) => format!("next: {next}"),
        });
        hosts.extend(plan.candidates.into_iter().chain(plan.standbys).chain([plan.primary]));
    } else {
        lines.push(NO_PLAN.into());
    }
    lines.extend(hosts.iter().map(|host| format!("keeper: {}", describe(host, &reports))));
    if !has_sentinel(node).await? {
        lines.push("no sentinel runs, so the plan does not change".into());
    }
    let proxies = node.inspect().lock(ROUTE).await?.found.into_iter().flat_map(|lock| lock.holders);
    lines.extend(proxies.map(|place| format!("route: held by {}", place.holder.node)));
    Ok(lines.join("\n"))
}

async fn has_sentinel(node: &Coordinator) -> Result<bool> {
    Ok(node.inspect().election(SENTINELS).await?.found.is_some_and(|election| election.leader.is_some()))
}
