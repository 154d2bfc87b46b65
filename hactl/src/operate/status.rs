//! `hactl status`: prints the library's reports as tables or as JSON.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use clap::builder::{PossibleValue, TypedValueParser};
use futures_util::{StreamExt, TryStreamExt, stream};
use ha::Coordinator;
use ha::inspect::{
    AsOf, Backlog, ElectionInfo, GroupInfo, Holder, Inspector, JobInfo, Kind, LimitedKey, LockInfo, LockKind,
    NodeInfo, PartitionsInfo, Problem, RateLimitInfo, RegistryInfo, Report, Role, Share, SlotsInfo,
    Timestamp, TwoStores, WorkSetInfo,
};
use ha::job::LastRun;
use ha::steer::{Action, Command};
use serde::Serialize;
use serde_json::{Value, json};

use super::problems::{self, Threshold};
use super::{Operator, is_of, work_set};
use crate::capture::without_colours;
use crate::failure::{Cause, Failure, Result};
use crate::output::{self, NONE, Table, or_none};
use crate::second_store::SecondStore;
use crate::settings::{self, Settings};

/// How many objects are inspected concurrently.
const AT_ONCE: usize = 16;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// A kind, or a name to look up in every kind; default: everything
    #[arg(ignore_case = true, value_parser = SubjectParser)]
    kind: Option<Subject>,
    /// Default: all of that kind
    #[arg(value_parser = settings::name)]
    name: Option<String>,
    /// Shows only the problems, and exits with 1 if one is at least this severe
    #[arg(long, value_name = "SEVERITY", ignore_case = true, num_args = 0..=1, require_equals = true, default_missing_value = "warning")]
    check: Option<Threshold>,
    /// Also reads this store, for the elections that use two
    #[arg(long, value_name = "URL")]
    second_url: Option<String>,
    /// A file with the password of the user in --second-url
    #[arg(long, requires = "second_url", value_name = "FILE")]
    second_password_file: Option<PathBuf>,
}

impl Options {
    pub(crate) fn is_check(&self) -> bool {
        self.check.is_some()
    }
}

/// The first argument.
#[derive(Clone, Debug)]
enum Subject {
    Kind(Topic),
    Name(String),
}

/// Accepts any name, but still lists the kinds for `--help` and shell completions.
#[derive(Clone, Copy, Debug)]
struct SubjectParser;

impl TypedValueParser for SubjectParser {
    type Value = Subject;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> std::result::Result<Subject, clap::Error> {
        let name = settings::name.parse_ref(command, argument, value)?;
        Ok(Topic::from_str(&name, true).map_or(Subject::Name(name), Subject::Kind))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Topic::value_variants().iter().filter_map(Topic::to_possible_value)))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Topic {
    #[value(aliases = ["election", "leader", "leaders"])]
    Elections,
    #[value(alias = "lock")]
    Locks,
    #[value(alias = "slot")]
    Slots,
    #[value(alias = "job")]
    Jobs,
    #[value(alias = "group")]
    Groups,
    Partitions,
    #[value(alias = "work-set")]
    WorkSets,
    #[value(alias = "registry")]
    Registries,
    #[value(alias = "rate-limit")]
    RateLimits,
    #[value(alias = "node")]
    Nodes,
}

impl Topic {
    fn kind(self) -> Kind {
        match self {
            Self::Elections => Kind::Election,
            Self::Locks => Kind::Lock,
            Self::Slots => Kind::Slots,
            Self::Jobs => Kind::Job,
            Self::Groups => Kind::Group,
            Self::Partitions => Kind::Partitions,
            Self::WorkSets => Kind::WorkSet,
            Self::Registries => Kind::Registry,
            Self::RateLimits => Kind::RateLimit,
            Self::Nodes => Kind::Node,
        }
    }
}

/// All objects of one kind, in the requested format.
#[derive(Debug)]
struct Section {
    key: &'static str,
    table: Table,
    objects: Vec<Value>,
    count: usize,
    problems: Vec<Problem>,
}

/// The data that one or more reports returned for an object.
#[derive(Debug)]
struct Found<T> {
    found: Option<T>,
    as_of: AsOf,
    problems: Vec<Problem>,
}

impl<T> From<Report<Option<T>>> for Found<T> {
    fn from(report: Report<Option<T>>) -> Self {
        Self { found: report.found, as_of: report.as_of, problems: report.problems }
    }
}

/// A report that fills rows of a table.
trait Rows: Serialize {
    const KIND: Kind;
    /// The field of the JSON document.
    const KEY: &'static str;
    const HEADINGS: &'static [&'static str];

    fn rows(&self, name: &str, now: Timestamp, table: &mut Table);

    /// Adds detail rows for an object that was requested by name.
    fn details(&self, _name: &str, _table: &mut Table) {}
}

impl Options {
    /// The kinds to look at, and the name to look for.
    fn scope(&self) -> Result<(&[Topic], Option<&str>)> {
        match (&self.kind, self.name.as_deref()) {
            (Some(Subject::Kind(topic)), name) => Ok((std::slice::from_ref(topic), name)),
            (Some(Subject::Name(name)), None) => Ok((Topic::value_variants(), Some(name))),
            (Some(Subject::Name(kind)), Some(_)) => Err(Failure::usage(format_args!(
                "{kind:?} is not a kind, such as elections or locks; `hactl status --help` lists them"
            ))),
            (None, _) => Ok((Topic::value_variants(), None)),
        }
    }
}

/// Reads `topics`. Fails if none of them contains `name`.
async fn sections(operator: &Operator, topics: &[Topic], name: Option<&str>) -> Result<Vec<Section>> {
    let mut sections = Vec::new();
    for topic in topics {
        sections.push(section(operator, *topic, name).await?);
    }
    operator.warn_if_held_back();
    if let Some(name) = name
        && sections.iter().all(|it| it.count == 0)
    {
        let command = match &sections[..] {
            [section] => format!("hactl status {}", section.key.replace('_', "-")),
            _ => "hactl status".to_owned(),
        };
        let advice = format!("`{command}` lists what namespace {:?} has", operator.node.namespace());
        return Err(Failure::new(Cause::No, format_args!("{name:?} is not there; {advice}")));
    }
    Ok(sections)
}

async fn check(operator: &Operator, options: &Options, threshold: Threshold) -> Result<()> {
    let (topics, name) = options.scope()?;
    let mut found = problems::read(operator).await?.found;
    found.problems.retain(|Problem { kind, name: own, .. }| {
        let is_named = |name| own == name || *kind == Some(Kind::Node) && is_of(own, name);
        kind.is_none_or(|kind| topics.iter().any(|it| it.kind() == kind) && name.is_none_or(is_named))
    });
    // A misspelt name also yields no problems, so check that the name exists.
    if name.is_some() && found.problems.is_empty() {
        sections(operator, topics, name).await?;
    }
    let is_deserted = names(operator, Kind::Node).await?.is_empty();
    problems::check(operator, &found, is_deserted, threshold)
}

/// The first store answers also if the second one cannot. The command then fails after its output.
pub(super) async fn run(operator: &Operator, options: &Options) -> Result<()> {
    let Some(url) = &options.second_url else { return show(operator, options).await };
    let second =
        SecondStore::parse(url, options.second_password_file.clone())?.settings(&operator.settings)?;
    let added = add_second_store(operator, &second)
        .await
        .map_err(|failure| failure.at("only the first store is shown"));
    match (show(operator, options).await, added) {
        (Err(failure), Err(unread)) => {
            tracing::warn!("{unread}");
            Err(failure)
        }
        (shown, added) => shown.and(added),
    }
}

/// Fails if the first store has pairs, and this one belongs to none of them.
async fn add_second_store(operator: &Operator, settings: &Settings) -> Result<()> {
    let second = settings.connect(&settings::Role::Observer).await?;
    let pair_in = async |node: &Coordinator, name: &str| -> Result<Option<TwoStores>> {
        Ok(settings.read(node.inspect().election(name)).await?.found.and_then(|it| it.two_stores))
    };
    let mut stranger = None;
    for name in names(operator, Kind::Election).await? {
        let Some(pair) = pair_in(&operator.node, &name).await? else { continue };
        if pair_in(&second, &name).await?.is_some_and(|other| Some(other.id) == pair.partner) {
            operator.second_store.get_or_init(|| second);
            return Ok(());
        }
        stranger = Some(name);
    }
    let Some(name) = stranger else { return Ok(()) };
    let why = "check its url and namespace, and whether it has lost its data";
    Err(Failure::new(Cause::No, format_args!("--second-url is not the other store of {name:?}; {why}")))
}

async fn show(operator: &Operator, options: &Options) -> Result<()> {
    if operator.node.capabilities().expiry_needs_session {
        tracing::warn!("on this store, a dead node stays listed until another node has run for one ttl");
    }
    if let Some(threshold) = options.check {
        return check(operator, options, threshold).await;
    }
    let (topics, name) = options.scope()?;
    let mut sections = sections(operator, topics, name).await?;
    if options.kind.is_none() {
        leave_out_shown_nodes(&mut sections);
    }
    let mut commands = operator.settings.read(operator.node.inspect().commands()).await?;
    if let Some(second) = operator.second_store.get() {
        commands.found.extend(operator.settings.read(second.inspect().commands()).await?.found);
    }
    let mut found: Vec<Problem> = sections.iter().flat_map(|section| section.problems.clone()).collect();
    found.extend(operator.settings.read(operator.node.inspect().store_condition()).await?.problems);
    found.sort_by_key(|problem| std::cmp::Reverse(problem.severity));
    let is_held_back = operator.node.health().recovering;
    let mut document = json!({
        "as_of": output::json(&commands.as_of), "wishes": output::json(&commands.found), "recovering": is_held_back,
        "problems": output::json(&found),
    });
    let mut tables = Vec::new();
    for section in sections {
        document[section.key] = section.objects.into();
        tables.push(section.table);
    }
    tables.extend([command_table(&commands), problems::table(&found, commands.as_of.time)]);
    let texts: Vec<String> = tables.iter().filter(|table| !table.is_empty()).map(Table::to_string).collect();
    let nothing = if is_held_back { "nothing is granted yet" } else { "nothing is there" };
    let nothing = format!("{nothing} in namespace {:?}", operator.node.namespace());
    operator.show(document, if texts.is_empty() { nothing } else { texts.join("\n\n") })
}

/// Removes from the node table the nodes that another table already shows.
fn leave_out_shown_nodes(sections: &mut [Section]) {
    let Some((nodes, others)) = sections.split_last_mut().filter(|(last, _)| last.key == NodeInfo::KEY)
    else {
        return;
    };
    let texts: Vec<String> = others.iter().map(|section| section.table.to_string()).collect();
    let shown: BTreeSet<&str> = texts.iter().flat_map(|text| text.split_whitespace()).collect();
    nodes.table = Table::new(&["ALSO CONNECTED"]);
    let names = nodes.objects.iter().filter_map(|node| node["name"].as_str());
    names.filter(|name| !shown.contains(name)).for_each(|name| nodes.table.row(&[&name]));
}

async fn section(operator: &Operator, topic: Topic, name: Option<&str>) -> Result<Section> {
    let inspect = operator.inspect();
    match topic {
        Topic::Elections => gather(operator, name, async |it| inspect.election(it).await).await,
        Topic::Locks => gather(operator, name, async |it| inspect.lock(it).await).await,
        Topic::Slots => gather(operator, name, async |it| inspect.slots(it).await).await,
        Topic::Jobs => gather(operator, name, async |it| inspect.job(it).await).await,
        Topic::Groups => gather(operator, name, async |it| inspect.group(it).await).await,
        Topic::Partitions => gather(operator, name, async |it| inspect.partitions(it).await).await,
        Topic::WorkSets => gather(operator, name, async |it| WorkSet::read(&inspect, it).await).await,
        Topic::Registries => gather(operator, name, async |it| inspect.registry(it).await).await,
        Topic::RateLimits => gather(operator, name, async |it| inspect.rate_limit(it).await).await,
        Topic::Nodes if name.is_some() => gather(operator, name, async |it| inspect.node(it).await).await,
        // Node details require reading every recipe, so the full list has only names.
        Topic::Nodes => all_nodes(operator).await,
    }
}

async fn all_nodes(operator: &Operator) -> Result<Section> {
    let names = names(operator, Kind::Node).await?;
    let mut table = Table::new(&["NODE"]);
    names.iter().for_each(|name| table.row(&[name]));
    let objects = names.iter().map(|name| json!({ "name": name })).collect();
    let inspect = operator.node.inspect();
    let looks = names.iter().map(|name| operator.settings.read(inspect.process(name)));
    let reports: Vec<_> = stream::iter(looks).buffered(AT_ONCE).try_collect().await?;
    let problems = reports.into_iter().flat_map(|report| report.problems).collect();
    Ok(Section { key: NodeInfo::KEY, table, objects, count: names.len(), problems })
}

async fn gather<T: Rows, R: Into<Found<T>>>(
    operator: &Operator,
    name: Option<&str>,
    look: impl AsyncFn(&str) -> std::result::Result<R, ha::Error>,
) -> Result<Section> {
    let is_named = name.is_some();
    let names = match name {
        Some(name) => vec![name.to_owned()],
        None => names(operator, T::KIND).await?,
    };
    let mut section = Section {
        key: T::KEY,
        table: Table::new(T::HEADINGS),
        objects: Vec::new(),
        count: 0,
        problems: Vec::new(),
    };
    let look = &look;
    let looks = names.iter().map(|name| async move { (name, operator.settings.read(look(name)).await) });
    let mut reports = stream::iter(looks).buffered(AT_ONCE);
    while let Some((name, report)) = reports.next().await {
        let report: Found<T> = report?.into();
        let Some(found) = &report.found else { continue };
        section.count += 1;
        section.problems.extend(report.problems);
        if operator.settings.flags.json {
            let mut object = output::json(found);
            object["name"] = name.as_str().into();
            object["as_of"] = output::json(&report.as_of);
            section.objects.push(object);
        } else {
            found.rows(name, report.as_of.time, &mut section.table);
            if is_named {
                found.details(name, &mut section.table);
            }
        }
    }
    Ok(section)
}

pub(super) async fn names(operator: &Operator, kind: Kind) -> Result<Vec<String>> {
    let mut pages = operator.node.inspect().names(kind);
    let mut names = Vec::new();
    while let Some(page) = operator.settings.read(pages.next()).await? {
        names.extend(page.found);
    }
    names.sort();
    Ok(names)
}

fn age(since: Option<Timestamp>, now: Timestamp) -> String {
    since.map_or_else(|| "unknown".into(), |since| output::span(now.saturating_since(since)))
}

fn holder_row(table: &mut Table, name: &str, role: &str, holder: &Holder, now: Timestamp) {
    let note = or_none(holder.note.as_ref());
    table.row(&[&name, &role, &holder.node, &age(holder.since, now), &holder.token, &note]);
}

impl Rows for ElectionInfo {
    const KIND: Kind = Kind::Election;
    const KEY: &'static str = "elections";
    const HEADINGS: &'static [&'static str] = &["ELECTION", "ROLE", "NODE", "SINCE", "TOKEN", "WHAT"];

    fn rows(&self, name: &str, now: Timestamp, table: &mut Table) {
        let possible_leader = self.two_stores.as_ref().and_then(|pair| pair.possible_leader.as_ref());
        match (&self.leader, possible_leader) {
            (Some(leader), _) => holder_row(table, name, "leads", leader, now),
            (None, Some(node)) => {
                let doubt = format_args!("{node} has vanished, or leads through the other store");
                table.row(&[&name, &"unknown", &NONE, &NONE, &NONE, &doubt]);
            }
            (None, None) => {
                let last = self.last_term.as_ref().map_or_else(|| "unknown".into(), output::predecessor);
                table.row(&[&name, &"vacant", &NONE, &NONE, &NONE, &format_args!("last term: {last}")]);
            }
        }
        for it in &self.candidates {
            table.row(&[
                &name,
                &"stands",
                &it.node,
                &age(it.since, now),
                &NONE,
                &format_args!("priority {}", it.priority),
            ]);
        }
    }

    fn details(&self, name: &str, table: &mut Table) {
        for term in self.terms.iter().skip(self.leader.iter().len()) {
            let mut end = output::word(&term.end);
            end.extend(term.ended.map(|time| format!(" at {}", second(time))));
            end.extend(term.reason.as_ref().map(|reason| format!(": {}", without_colours(reason))));
            end.extend(term.crash.as_ref().map(|crash| {
                format!(": crashed at {}, reported by {}", second(crash.time), crash.reported_by)
            }));
            table.row(&[
                &name,
                &"led",
                &term.node,
                &or_none(term.since.map(second)),
                &or_none(term.token),
                &end,
            ]);
        }
    }
}

impl Rows for LockInfo {
    const KIND: Kind = Kind::Lock;
    const KEY: &'static str = "locks";
    const HEADINGS: &'static [&'static str] = &["LOCK", "ROLE", "NODE", "SINCE", "TOKEN", "WHAT"];

    fn rows(&self, name: &str, now: Timestamp, table: &mut Table) {
        if let LockKind::Semaphore(permits) = self.kind
            && self.permits_are_set
        {
            table.row(&[&name, &format!("is set to {permits}"), &"-", &"-", &"-", &"see `hactl permits`"]);
        }
        if self.paused {
            table.row(&[&name, &"is paused", &"-", &"-", &"-", &"see `hactl permits`"]);
        }
        for (role, places) in [("holds", &self.holders), ("waits", &self.waiters)] {
            for place in places {
                let role = match place.share {
                    Share::Read => format!("{role} to read"),
                    Share::Permits(count) => format!("{role} ({count})"),
                    _ => role.to_owned(),
                };
                holder_row(table, name, &role, &place.holder, now);
            }
        }
    }
}

impl Rows for SlotsInfo {
    const KIND: Kind = Kind::Slots;
    const KEY: &'static str = "slots";
    const HEADINGS: &'static [&'static str] = &["SLOTS", "SLOT", "NODE", "SINCE", "TOKEN", "WHAT"];

    fn rows(&self, name: &str, now: Timestamp, table: &mut Table) {
        self.holders
            .iter()
            .for_each(|(slot, holder)| holder_row(table, name, &slot.to_string(), holder, now));
    }
}

impl Rows for JobInfo {
    const KIND: Kind = Kind::Job;
    const KEY: &'static str = "jobs";
    const HEADINGS: &'static [&'static str] =
        &["JOB", "LAST RUN", "DUE", "ON", "STATE", "HELD BY", "NEXT", "LAST SUCCESS", "SUCCEEDED"];

    fn rows(&self, name: &str, now: Timestamp, table: &mut Table) {
        let last = self.last_run.as_ref();
        let next = match self.next_due {
            _ if self.paused => "paused".to_owned(),
            _ if self.request.is_some() => "requested".to_owned(),
            Some(due) if due < now => format!("{} (overdue)", output::time(due.as_millis())),
            due => or_none(due.map(|due| output::time(due.as_millis()))),
        };
        let ended = || self.history.iter().skip(usize::from(self.running));
        let succeeded = ended().filter(|run| run.finished.is_some() && run.failure.is_none()).count();
        table.row(&[
            &name,
            &or_none(last.map(|run| second(run.began))),
            &or_none(last.map(occasion)),
            &or_none(last.map(|run| &run.node)),
            &or_none(last.map(|run| if self.running { "runs".to_owned() } else { outcome(run) })),
            &or_none(self.holder.as_ref().map(|it| &it.node)),
            &next,
            &or_none(self.last_success.map(second)),
            &format_args!("{succeeded} of {}", ended().count()),
        ]);
    }

    fn details(&self, name: &str, table: &mut Table) {
        for run in self.history.iter().skip(1) {
            table.row(&[&name, &second(run.began), &occasion(run), &run.node, &outcome(run)]);
        }
    }
}

fn second(time: Timestamp) -> String {
    output::time(time.as_millis() / 1_000 * 1_000)
}

/// The time at which a run was due, or "on request".
fn occasion(run: &LastRun) -> String {
    if run.requested_by.is_some() { "on request".to_owned() } else { output::time(run.due.as_millis()) }
}

/// The outcome of a finished run.
fn outcome(run: &LastRun) -> String {
    match (&run.failure, run.finished) {
        (Some(reason), _) => format!("failed ({})", without_colours(reason)),
        (None, Some(_)) => "finished".to_owned(),
        (None, None) => "cut short".to_owned(),
    }
}

impl Rows for GroupInfo {
    const KIND: Kind = Kind::Group;
    const KEY: &'static str = "groups";
    const HEADINGS: &'static [&'static str] = &["GROUP", "NODE", "STATE", "ADDRESS", "LABELS"];

    fn rows(&self, name: &str, _: Timestamp, table: &mut Table) {
        for member in &self.members {
            let state = match (member.is_available(), member.status) {
                (true, _) => "ready",
                (_, ha::group::Status::Drained) => "drained",
                _ => "not ready",
            };
            let labels: Vec<String> =
                member.labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
            table.row(&[&name, &member.node, &state, &or_none(member.address.as_ref()), &labels.join(" ")]);
        }
    }
}

impl Rows for PartitionsInfo {
    const KIND: Kind = Kind::Partitions;
    const KEY: &'static str = "partitions";
    const HEADINGS: &'static [&'static str] =
        &["PARTITIONS", "NODE", "ASSIGNED", "REVOKING", "ROLE", "LIMITS"];

    fn rows(&self, name: &str, _: Timestamp, table: &mut Table) {
        let owners = self.owners.iter().map(|it| (&it.node, it.assigned.len(), it.revoking.len()));
        let idle = self.members.iter().filter(|member| self.owners.iter().all(|it| it.node != member.node));
        for (node, assigned, revoking) in owners.chain(idle.map(|member| (&member.node, 0, 0))) {
            let assigns = self.assignor.as_ref().is_some_and(|assignor| assignor.node == *node);
            let role = if assigns { "assigns" } else { NONE };
            let limits = self.members.iter().find(|member| member.node == *node).and_then(limits_of);
            let assigned = format!("{assigned} of {}", self.count);
            table.row(&[&name, node, &assigned, &revoking, &role, &or_none(limits.as_ref())]);
        }
        let unassigned = self.named.as_ref().map_or(self.unassigned.len(), |named| named.unassigned.len());
        if unassigned > 0 || self.owners.is_empty() {
            table.row(&[
                &name,
                &NONE,
                &format_args!("{unassigned} of {}", self.count),
                &0,
                &"unassigned",
                &NONE,
            ]);
        }
    }
}

/// Which partitions `member` runs, if it has a limit.
fn limits_of(member: &ha::group::Member) -> Option<String> {
    let names = member.can_run.as_ref().map(|names| format!("can run {}", first_few(names)));
    let limits =
        Vec::from_iter(member.at_most.map(|most| format!("at most {most}")).into_iter().chain(names));
    (!limits.is_empty()).then(|| limits.join(", "))
}

/// The first three of `names`, and the number of the others.
fn first_few<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    const SHOWN: usize = 3;
    let mut names = names.into_iter();
    let first = Vec::from_iter(names.by_ref().take(SHOWN).map(String::as_str)).join(" ");
    match names.count() {
        0 if first.is_empty() => "none".to_owned(),
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// Both reports on a work-set.
#[derive(Debug, Serialize)]
struct WorkSet {
    #[serde(flatten)]
    info: WorkSetInfo,
    backlog: Backlog,
}

impl WorkSet {
    async fn read(inspect: &Inspector, name: &str) -> std::result::Result<Found<Self>, ha::Error> {
        let info = inspect.work_set(name).await?;
        let backlog = inspect.backlog_with_problems(name).await?;
        let found = info.found.zip(backlog.found).map(|(info, backlog)| Self { info, backlog });
        Ok(Found { found, as_of: backlog.as_of, problems: backlog.problems })
    }
}

impl Rows for WorkSet {
    const KIND: Kind = Kind::WorkSet;
    const KEY: &'static str = "work_sets";
    const HEADINGS: &'static [&'static str] =
        &["WORK-SET", "READY", "CLAIMED", "DONE", "DEAD", "WORKERS", "STATE", "DELAYED", "OLDEST", "QUEUED"];

    fn rows(&self, name: &str, now: Timestamp, table: &mut Table) {
        let Self { info, backlog } = self;
        let or_more = if backlog.uncounted > 0 { "+" } else { "" };
        table.row(&[
            &name,
            &format_args!("{}{or_more}", backlog.ready),
            &backlog.claimed,
            &info.counts.done,
            &backlog.dead,
            &backlog.workers,
            &if backlog.paused { "paused" } else { "open" },
            &format_args!("{}{or_more}", backlog.delayed),
            &or_none(backlog.since.map(|since| age(Some(since), now))),
            &backlog.queued,
        ]);
    }

    fn details(&self, _name: &str, table: &mut Table) {
        for worker in &self.info.workers {
            let Some(kept) = worker.kept else { continue };
            let node = worker.node.as_ref().unwrap_or(&worker.session);
            table.note(format_args!(
                "{node} keeps {kept} of at most {} items",
                worker.keep_limit.unwrap_or(0)
            ));
        }
        for LimitedKey { key, limit, running, waiting, .. } in &self.info.limited_keys {
            let limit = if *limit == 0 { "paused".to_owned() } else { format!("limit {limit}") };
            table.note(format_args!("key {key:?} ({limit}): {running} running, {waiting} waiting"));
        }
        self.info.interrupted_keys.iter().for_each(|key| table.note(work_set::interruption(key)));
    }
}

impl Rows for RegistryInfo {
    const KIND: Kind = Kind::Registry;
    const KEY: &'static str = "registries";
    const HEADINGS: &'static [&'static str] = &["REGISTRY", "NODE", "ENTRIES"];

    fn rows(&self, name: &str, _: Timestamp, table: &mut Table) {
        for publisher in &self.publishers {
            table.row(&[&name, &publisher.node, &publisher.entries.len()]);
        }
    }

    fn details(&self, _name: &str, table: &mut Table) {
        for publisher in &self.publishers {
            for entry in &publisher.entries {
                let value = entry.text.clone().unwrap_or_else(|| format!("({} bytes)", entry.bytes));
                table.note(format_args!("{} ({}) {value}", entry.key, publisher.node));
            }
        }
    }
}

impl Rows for RateLimitInfo {
    const KIND: Kind = Kind::RateLimit;
    const KEY: &'static str = "rate_limits";
    const HEADINGS: &'static [&'static str] = &["RATE-LIMIT", "WINDOW", "USES AT LAST CALL"];

    fn rows(&self, name: &str, _: Timestamp, table: &mut Table) {
        let window = self.window_ms.map(|millis| {
            if millis.is_multiple_of(1_000) {
                output::span(Duration::from_millis(millis))
            } else {
                format!("{millis}ms")
            }
        });
        table.row(&[&name, &or_none(window), &self.uses]);
    }
}

impl Rows for NodeInfo {
    const KIND: Kind = Kind::Node;
    const KEY: &'static str = "nodes";
    const HEADINGS: &'static [&'static str] = &["NODE", "KIND", "NAME", "ROLE"];

    fn rows(&self, name: &str, now: Timestamp, table: &mut Table) {
        if self.drained {
            table.row(&[&name, &"node", &NONE, &"drained"]);
        }
        for it in &self.processes {
            table.row(&[
                &it.node,
                &"session",
                &it.session,
                &format_args!("connected for {}", age(it.since, now)),
            ]);
            for task in &it.tasks {
                let mut state = format!("{} for {}", output::word(&task.state), age(task.since, now));
                state.extend(task.reason.as_ref().map(|reason| format!("; last failure: {reason}")));
                table.row(&[&it.node, &"task", &task.name, &state]);
            }
        }
        for holding in &self.holdings {
            let role = match &holding.role {
                Role::Holds(token) => format!("holds with token {token}"),
                Role::Waits => "waits".into(),
                Role::Slot(slot, token) => format!("holds slot {slot} with token {token}"),
                Role::Member { available: true } => "member".into(),
                Role::Member { .. } => "member, not available".into(),
                Role::Assigns => "assigns".into(),
                Role::Owns(partitions) => format!("owns {}", partitions.len()),
                Role::Claims(item) => format!("claims {item}"),
                Role::Publishes(keys) => format!("publishes {}", first_few(keys)),
                _ => "unknown".into(),
            };
            table.row(&[&holding.node, &holding.kind, &holding.name, &role]);
        }
    }
}

fn command_table(commands: &Report<Vec<Command>>) -> Table {
    let mut table = Table::new(&["WISH", "KIND", "NAME", "BY", "SINCE"]);
    for command in &commands.found {
        let action = match &command.action {
            Action::HandOver(node) => format!("transfer to {node}"),
            Action::LetGo => "let go".into(),
            Action::Drain => "drain".into(),
            Action::Pause => "pause".into(),
            _ => continue,
        };
        table.row(&[
            &action,
            &command.kind,
            &command.name,
            &command.by,
            &age(Some(command.since), commands.as_of.time),
        ]);
    }
    table
}
