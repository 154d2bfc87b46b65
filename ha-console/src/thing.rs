//! Reads one object (node, election, lock, …) through `inspect`, in the form sent to the page.
//!
//! `page/types.mjs` describes the same JSON for the scripts.

use std::collections::BTreeSet;
use std::sync::Arc;

use ha_core::election::Predecessor;
use ha_core::inspect::{
    Backlog, ElectionInfo, GroupInfo, Holder, JobInfo, Kind, LockInfo, PartitionsInfo, Problem, ProcessInfo,
    RegistryEntry, RegistryInfo, Report, Share, SlotsInfo,
};
use ha_core::work_set::Stats;
use ha_core::{Error, ErrorKind, Timestamp};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};

use crate::shared::Shared;

/// The largest integer that JavaScript reads exactly.
const EXACT_MAX: u64 = (1 << 53) - 1;
/// The maximum number of entries of one registry that the page gets. The rest are only counted.
const ENTRIES_MAX: usize = 10_000;
/// The page gets this many characters of the value of an entry.
const VALUE_MAX: usize = 200;

/// The result of reading one object.
#[derive(Debug)]
pub(crate) struct Thing {
    pub(crate) json: Box<RawValue>,
    pub(crate) facts: Facts,
    pub(crate) problems: Vec<Problem>,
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
    /// Set for an election on two stores.
    pub(crate) pair: Option<Pair>,
    /// Whether the grant is a term that this store no longer shows, and that may go on in the other one.
    pub(crate) is_in_doubt: bool,
}

/// What one of its two stores shows of an election.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Pair {
    /// The latest term, if it has neither a leader nor an end in this store.
    pub(crate) possible_term: Option<Grant>,
    /// The token of the latest term that is known to be over.
    pub(crate) ended: Option<u64>,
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
pub(crate) async fn read(shared: &Shared, kind: Kind, name: &str) -> Result<Option<Thing>, Error> {
    let error = match read_report(shared, kind, name).await {
        // The name is reserved by the toolkit.
        Err(error) if error.kind() == ErrorKind::InvalidInput => return Ok(None),
        Err(error) => error,
        read => return read,
    };
    // One bad record must not hide the other objects of its kind.
    let Some(problem) = Problem::of_error(kind, name, &error) else { return Err(error) };
    Ok(Some(Description::new(&json!({ "unreadable": error.to_string() }), Facts::default()).with(&[problem])))
}

async fn read_report(shared: &Shared, kind: Kind, name: &str) -> Result<Option<Thing>, Error> {
    let Shared { coordinator, access, .. } = shared;
    let inspect = coordinator.inspect();
    Ok(match kind {
        Kind::Node => thing(&inspect.process(name).await?, node),
        Kind::Election => thing(&inspect.election(name).await?, election),
        Kind::Lock => thing(&inspect.lock(name).await?, lock),
        Kind::Partitions => thing(&inspect.partitions(name).await?, partitions),
        Kind::Job => thing(&inspect.job(name).await?, job),
        Kind::Group => thing(&inspect.group(name).await?, group),
        Kind::Slots => thing(&inspect.slots(name).await?, slots),
        Kind::Registry => thing(&inspect.registry(name).await?, |info| registry(info, access.shows_payloads)),
        Kind::RateLimit => {
            thing(&inspect.rate_limit(name).await?, |it| Description::new(it, Facts::default()))
        }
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
    Description::new(&json, Facts { last_term: info.last_term.clone(), crash, pair: pair(info), ..facts })
}

fn pair(info: &ElectionInfo) -> Option<Pair> {
    let possible_leader = info.two_stores.as_ref()?.possible_leader.as_deref();
    let token_at = |index: usize| Some(info.terms.get(index)?.token?.as_u64());
    let possible_term = possible_leader.zip(token_at(0));
    Some(Pair {
        possible_term: possible_term.map(|(node, token)| Grant {
            node: node.into(),
            part: Part::Whole,
            token,
        }),
        ended: token_at(usize::from(info.leader.is_some() || possible_leader.is_some())),
    })
}

fn lock(info: &LockInfo) -> Description {
    let part = |share: &Share| if *share == Share::Whole { Part::Whole } else { Part::Shared };
    let facts = Facts::of(info.holders.iter().map(|it| Grant::of(&it.holder, part(&it.share))));
    let last_waiter = info.waiters.last().map(|it| it.holder.token.as_u64());
    Description::new(info, Facts { last_waiter, ..facts })
}

/// Omits the tokens, which would make up most of the size.
fn partitions(info: &PartitionsInfo) -> Description {
    let mut owners = Vec::new();
    let mut grants = Vec::new();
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
        json["named"] = json!(named);
        json["unassigned"] = named.unassigned.len().into();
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

/// A value can be as confidential as a payload.
fn registry(info: &RegistryInfo, shows_values: bool) -> Description {
    let entry = |RegistryEntry { key, bytes, text, .. }: &RegistryEntry| {
        let text = if shows_values { text.as_deref() } else { None };
        json!({ "key": key, "bytes": bytes, "text": text.map(beginning) })
    };
    let mut publishers = Vec::new();
    let mut grants = Vec::new();
    let mut room = ENTRIES_MAX;
    for publisher in &info.publishers {
        let entries: Vec<_> = publisher.entries.iter().take(room).map(entry).collect();
        room -= entries.len();
        publishers
            .push(json!({ "node": publisher.node, "count": publisher.entries.len(), "entries": entries }));
        grants.push(Grant { node: publisher.node.as_str().into(), part: Part::Shared, token: 0 });
    }
    Description::new(&json!({ "publishers": publishers, "shows_values": shows_values }), Facts::of(grants))
}

fn beginning(text: &str) -> String {
    text.char_indices()
        .nth(VALUE_MAX)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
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
        let json = to_raw_value(&self.json).unwrap_or_default();
        Thing { json, facts: self.facts, problems: problems.to_vec() }
    }
}

impl Facts {
    pub(crate) fn of(grants: impl IntoIterator<Item = Grant>) -> Self {
        Self { grants: grants.into_iter().collect(), ..Self::default() }
    }

    /// Keeps the term of `old` if it may go on through another store. This store may have lost the
    /// leader's session, or all of its data, so only a recorded end or another leader ends the term.
    pub(crate) fn keep_open_term(&mut self, old: &Self) {
        let ended = self.pair.as_ref().and_then(|pair| pair.ended);
        let is_open = old.grants.iter().any(|term| ended < Some(term.token));
        // An election that has terms, but no marker, uses one store again.
        let is_paired = self.pair.is_some() || matches!(self.last_term, None | Some(Predecessor::First));
        if old.pair.is_some() && is_paired && is_open && self.grants.is_empty() {
            self.grants.clone_from(&old.grants);
            self.pair.get_or_insert_default();
            self.is_in_doubt = true;
        }
    }

    /// The state before the term came into doubt, for an election that is in doubt at its first read.
    pub(crate) fn before_doubt(&self) -> Option<Self> {
        let term = self.pair.as_ref()?.possible_term.clone()?;
        Some(Self { pair: Some(Pair::default()), ..Self::of([term]) })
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
