//! Reads one object (node, election, lock, …) through `inspect`, in the form sent to the page.
//!
//! `page/types.mjs` describes the same JSON for the scripts.

use std::collections::BTreeSet;
use std::sync::Arc;

use ha_core::election::Predecessor;
use ha_core::inspect::{
    Backlog, ElectionInfo, GroupInfo, Holder, JobInfo, Kind, LockInfo, PartitionsInfo, Problem, ProcessInfo,
    Report, Share, SlotsInfo,
};
use ha_core::work_set::Stats;
use ha_core::{Coordinator, Error, ErrorKind, Timestamp};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};

/// The largest integer that JavaScript reads exactly.
const EXACT_MAX: u64 = (1 << 53) - 1;

/// The result of reading one object.
#[derive(Debug)]
pub(crate) struct Thing {
    pub(crate) json: Box<RawValue>,
    pub(crate) facts: Facts,
}

/// The data that determines timeline events and the order of reads.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Facts {
    pub(crate) grants: BTreeSet<Grant>,
    /// How the last term of an election ended.
    pub(crate) last_term: Option<Predecessor>,
    /// The node that reported the crash of the last leader, with the token of that term.
    pub(crate) crash: Option<(u64, Arc<str>)>,
    /// The token that the last waiter of a lock will get.
    pub(crate) last_waiter: Option<u64>,
}

/// Anything that a node holds. Its session and its job runs count as grants here too.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Grant {
    pub(crate) node: Arc<str>,
    pub(crate) part: Part,
    /// Distinguishes successive grants of one node.
    pub(crate) token: u64,
}

/// The part of an object that a grant covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Whole,
    /// A partition or a slot.
    Numbered(u32),
    /// Several nodes can hold it at once, so there is no hand-over.
    Shared,
}

/// Reads one object. Returns `None` if it does not exist.
pub(crate) async fn read(coordinator: &Coordinator, kind: Kind, name: &str) -> Result<Option<Thing>, Error> {
    let error = match read_report(coordinator, kind, name).await {
        // The name is reserved by the toolkit.
        Err(error) if error.kind() == ErrorKind::InvalidInput => return Ok(None),
        Err(error) => error,
        read => return read,
    };
    // One bad record must not hide the other objects of its kind.
    let Some(problem) = Problem::of_error(kind, name, &error) else { return Err(error) };
    Ok(Some(Description::new(&json!({ "unreadable": error.to_string() }), Facts::default()).with(&[problem])))
}

async fn read_report(coordinator: &Coordinator, kind: Kind, name: &str) -> Result<Option<Thing>, Error> {
    let inspect = coordinator.inspect();
    Ok(match kind {
        Kind::Node => thing(&inspect.process(name).await?, node),
        Kind::Election => thing(&inspect.election(name).await?, election),
        Kind::Lock => thing(&inspect.lock(name).await?, lock),
        Kind::Partitions => thing(&inspect.partitions(name).await?, partitions),
        Kind::Job => thing(&inspect.job(name).await?, job),
        Kind::Group => thing(&inspect.group(name).await?, group),
        Kind::Slots => thing(&inspect.slots(name).await?, slots),
        // `Inspector::work_set` has the counts too, but needs one request per node.
        Kind::WorkSet => {
            let report = inspect.backlog_with_problems(name).await?;
            let counts = coordinator.work_set::<()>(name)?.stats().await?;
            thing(&report, |backlog| work_set(*backlog, counts))
        }
        _ => None,
    })
}

fn thing<T>(report: &Report<Option<T>>, describe: impl FnOnce(&T) -> Description) -> Option<Thing> {
    Some(describe(report.found.as_ref()?).with(&report.problems))
}

fn node(process: &ProcessInfo) -> Description {
    let token = process.since.map_or(0, Timestamp::as_millis);
    Description::new(
        process,
        Facts::of([Grant { node: process.node.as_str().into(), part: Part::Shared, token }]),
    )
}

fn election(info: &ElectionInfo) -> Description {
    let mut json = json!(info);
    for (index, candidate) in info.candidates.iter().enumerate() {
        json["candidates"][index]["outranked_by"] = info.outranking(candidate).map(|(node, _)| node).into();
    }
    let facts = Facts::of(info.leader.iter().map(|leader| Grant::of(leader, Part::Whole)));
    let last = info.terms.get(info.leader.iter().len());
    let crash =
        last.and_then(|term| Some((term.token?.as_u64(), term.crash.as_ref()?.reported_by.as_str().into())));
    Description::new(&json, Facts { last_term: info.last_term.clone(), crash, ..facts })
}

fn lock(info: &LockInfo) -> Description {
    let part = |share: &Share| if *share == Share::Whole { Part::Whole } else { Part::Shared };
    let facts = Facts::of(info.holders.iter().map(|it| Grant::of(&it.holder, part(&it.share))));
    let last_waiter = info.waiters.last().map(|it| it.holder.token.as_u64());
    Description::new(info, Facts { last_waiter, ..facts })
}

/// Omits the tokens, which would make up most of the size.
fn partitions(info: &PartitionsInfo) -> Description {
    let (mut owners, mut grants) = (Vec::new(), Vec::new());
    for owner in &info.owners {
        let assigned: Vec<u32> = owner.assigned.iter().map(|(partition, _)| *partition).collect();
        let node: Arc<str> = owner.node.as_str().into();
        let grant = |number: &u32| Grant { node: Arc::clone(&node), part: Part::Numbered(*number), token: 0 };
        grants.extend(assigned.iter().chain(&owner.revoking).map(grant));
        owners.push(json!({
            "node": owner.node, "assigned": assigned, "revoking": owner.revoking, "standby": owner.standby,
            "live": owner.live,
        }));
    }
    let mut json = json!({
        "count": info.count, "assignor": info.assignor, "members": info.members, "owners": owners,
        "unassigned": info.unassigned.len(),
    });
    if let Some(named) = &info.named {
        (json["named"], json["unassigned"]) = (json!(named), named.unassigned.len().into());
    }
    Description::new(&json, Facts::of(grants))
}

fn job(info: &JobInfo) -> Description {
    let runs = info.history.iter();
    let runs = runs.map(|run| Grant {
        node: run.node.as_str().into(),
        part: Part::Shared,
        token: run.token.as_u64(),
    });
    Description::new(info, Facts::of(runs))
}

fn group(info: &GroupInfo) -> Description {
    let stays = info.members.iter().map(|member| Grant {
        node: member.node.as_str().into(),
        part: Part::Shared,
        token: member.incarnation.as_u64(),
    });
    Description::new(info, Facts::of(stays))
}

fn slots(info: &SlotsInfo) -> Description {
    let holders = info.holders.iter().map(|(slot, holder)| Grant::of(holder, Part::Numbered(*slot)));
    Description::new(info, Facts::of(holders))
}

fn work_set(backlog: Backlog, counts: Stats) -> Description {
    let mut json = json!(backlog);
    json["done"] = counts.done.into();
    // Rates are computed from these sums, so they must come from one snapshot.
    json["ended"] = (counts.done + counts.dead).into();
    json["total"] = (counts.ready + counts.claimed + counts.done + counts.dead).into();
    Description::new(&json, Facts::default())
}

/// An object without its problems.
struct Description {
    json: Value,
    facts: Facts,
}

impl Description {
    fn new(report: &impl Serialize, facts: Facts) -> Self {
        Self { json: exact(report), facts }
    }

    fn with(mut self, problems: &[Problem]) -> Thing {
        self.json["problems"] = json!(problems);
        Thing { json: to_raw_value(&self.json).unwrap_or_default(), facts: self.facts }
    }
}

impl Facts {
    pub(crate) fn of(grants: impl IntoIterator<Item = Grant>) -> Self {
        Self { grants: grants.into_iter().collect(), ..Self::default() }
    }
}

impl Grant {
    fn of(holder: &Holder, part: Part) -> Self {
        Self { node: holder.node.as_str().into(), part, token: holder.token.as_u64() }
    }
}

/// Serializes `report`. Numbers that JavaScript would round become strings.
pub(crate) fn exact(report: &impl Serialize) -> Value {
    let mut json = json!(report);
    quote_large_numbers(&mut json);
    json
}

fn quote_large_numbers(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(quote_large_numbers),
        Value::Object(fields) => fields.values_mut().for_each(quote_large_numbers),
        Value::Number(number) if number.as_u64() > Some(EXACT_MAX) => *value = number.to_string().into(),
        _ => {}
    }
}
