//! Inspects a running deployment: which recipes exist, and which nodes hold or wait for them.
//!
//! Start with [`Inspector`]. It keeps no state: each call reads the entries of one recipe and
//! decodes them. The guide has the tasks of operators ([`docs/operating/steering.md`](crate::manual)).

mod gauges;
pub(crate) mod node;
mod partition_rules;
mod problems;
pub(crate) mod recipes;
#[cfg(feature = "metrics")]
mod recording;
mod rules;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_core::Stream;
use futures_util::stream::try_unfold;

pub use crate::election::history::TermInfo;
pub use crate::election::report::{Candidate, ElectionInfo, TwoStores};
pub use crate::group::report::GroupInfo;
pub use crate::job::report::JobInfo;
pub use crate::lock::report::{LockInfo, LockKind, QueueEntry, Share};
pub use crate::partition::report::{Assignment, NamesInfo, PartitionsInfo};
pub use crate::rate::report::RateLimitInfo;
pub use crate::registry::report::{Publisher, RegistryEntry, RegistryInfo};
pub use crate::report::{
    AsOf, Cause, EntryInfo, Holder, Paged, Problem, ProcessInfo, Report, Severity, TaskInfo, TaskState,
};
pub use crate::session::Kind;
pub use crate::session::commands::Command;
pub use crate::session::crashes::{Crash, Neighbour};
pub use crate::slots::report::SlotsInfo;
pub use crate::spi::StoreCondition;
pub use crate::store::Watch;
pub use crate::time::Timestamp;
pub use crate::work_set::backlog::Backlog;
pub use crate::work_set::dead_letters::DeadLetters;
pub use crate::work_set::key_report::LimitedKey;
pub use crate::work_set::report::{BlockedKey, InterruptedKey, ItemInfo, ItemState, WorkSetInfo, Worker};
pub use gauges::Gauges;
pub use node::{Holding, NodeInfo, Role};
pub use problems::Problems;

use crate::error::Error;
use crate::names::{Collection, Name};
use crate::report::Reading;
use crate::runtime::Feed;
use crate::session::Shared;
use crate::spi::{CollectionPage, Order, Page};
use crate::work_set::DeadLetterFilter;
use crate::{election, group, job, lock, partition, rate, registry, slots, work_set};
use recipes::Recipe;
use rules::Judged;

/// Shows every recipe and every node of a namespace, and each in detail.
///
/// Cheap to clone. Get one from [`Coordinator::inspect`](crate::Coordinator::inspect), which also
/// works on an observer.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// use ha::inspect::Kind;
///
/// let _guard = node.mutex("deploy")?.note("release 17")?.acquire().await?;
///
/// let mut locks = node.inspect().names(Kind::Lock);
/// while let Some(page) = locks.next().await? {
///     for name in page.found {
///         let Some(lock) = node.inspect().lock(&name).await?.found else { continue };
///         let holder = &lock.holders[0].holder;
///         println!("{name}: {} for {:?}, {} wait", holder.node, holder.note, lock.waiters.len());
///     }
/// }
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * Every call asks the store, and only reads. It costs the nodes nothing, and its future can be
///   dropped at any point.
/// * An unknown name returns `None`. An unreachable store causes an error, never an empty or stale
///   result.
///
/// # Errors
/// `InvalidInput` for an invalid name; `Unavailable` while the store cannot be reached; `Denied`
/// without the right to read; `Corrupt` for an entry that no recipe wrote; `Closed` after a
/// shutdown.
///
/// # Not promised
/// A report gives no right to act. One that takes several requests does not show a single instant.
#[derive(Clone, Debug)]
pub struct Inspector {
    shared: Arc<Shared>,
    second_store: Option<Arc<Shared>>,
}

impl Inspector {
    pub(crate) fn new(shared: &Arc<Shared>) -> Self {
        Self { shared: Arc::clone(shared), second_store: None }
    }

    /// Also reads the store of `second`, for the elections that use [both](crate::Coordinator::election_on_two_stores).
    /// [`election`](Self::election) and [`problems`](Self::problems) then tell a leader that lacks a store from
    /// one that has vanished.
    #[must_use]
    pub fn with_second_store(self, second: &Self) -> Self {
        Self { second_store: Some(Arc::clone(&second.shared)), ..self }
    }

    /// The names of all recipes or nodes of one kind, in pages.
    #[must_use]
    pub fn names(&self, kind: Kind) -> Names {
        Names { shared: Arc::clone(&self.shared), page: kind.first_page() }
    }

    /// The report on a thing of any kind as JSON, for a tool that shows all kinds alike.
    ///
    /// It has the fields of the method for that kind, such as [`lock`](Self::lock). Of a
    /// [`collection`](Self::collection) it has the first thousand entries.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn report(&self, kind: Kind, name: &str) -> Result<Report<Option<serde_json::Value>>, Error> {
        (Recipe::of(kind).report)(self, name).await
    }

    /// The leader, the candidates, and the latest terms with how each one ended.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn election(&self, name: &str) -> Result<Report<Option<ElectionInfo>>, Error> {
        let reading = Reading::begin(&self.shared).with_second_store(self.second_store.as_ref());
        let name = Name::parse_user("election", name)?;
        let found = election::report::read(&reading, Kind::Election, &name).await?;
        judged(&reading, &name, found).await
    }

    /// How full and how busy the namespace is, with the problems that follow from that. It finds
    /// `None` on a store that has no limit, or does not show it.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn store_condition(&self) -> Result<Report<Option<StoreCondition>>, Error> {
        let reading = Reading::begin(&self.shared);
        let found = reading.condition().await?;
        let problems = problems::of_store(&reading, found.as_ref()).await?;
        Ok(Report { problems, ..reading.report(found) })
    }

    /// The crashes that [crash detection](crate::CoordinatorBuilder::crash_detection) has reported, the
    /// newest first. The store keeps at least the latest 64 reports.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn crashes(&self) -> Result<Report<Vec<Crash>>, Error> {
        let reading = Reading::begin(&self.shared);
        let mut sessions = BTreeSet::new();
        let crashes = reading.crashes().await?.iter().map(|record| &record.crash);
        // Two nodes can report one crash.
        let mut found: Vec<_> = crashes.filter(|crash| sessions.insert(&crash.session)).cloned().collect();
        found.reverse();
        Ok(reading.report(found))
    }

    /// The holders and waiters of a lock of any kind. It takes two requests for up to a thousand of
    /// them.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn lock(&self, name: &str) -> Result<Report<Option<LockInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("lock", name)?;
        let found = lock::report::read(&reading, &name).await?;
        judged(&reading, &name, found).await
    }

    /// Watches the queue of a lock, which need not exist. Each item means that [`lock`](Self::lock)
    /// may give another report. The values of the entries have no stable format.
    ///
    /// The store sends every change of the queue to this process, so a watch on a busy lock adds
    /// load.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn watch_lock(&self, name: &str) -> Result<Watch, Error> {
        Ok(lock::report::watch(&self.shared, &Name::parse_user("lock", name)?))
    }

    /// The members of a group.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn group(&self, name: &str) -> Result<Report<Option<GroupInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("group", name)?;
        let found = group::report::read(&reading, Kind::Group.segment(), &name).await?;
        judged(&reading, &name, found).await
    }

    /// Which node has which partitions, and which node assigns.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn partitions(&self, name: &str) -> Result<Report<Option<PartitionsInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("partitions", name)?;
        let found = partition::report::read_for_problems(&reading, &name).await?;
        judged(&reading, &name, found).await
    }

    /// The holders of slots.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn slots(&self, name: &str) -> Result<Report<Option<SlotsInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("slots", name)?;
        let found = slots::report::read(&reading, &name).await?;
        reading.report_on(Kind::Slots, &name, found).await
    }

    /// The last runs of a job, its next time, its pause, and the node that has it.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn job(&self, name: &str) -> Result<Report<Option<JobInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("job", name)?;
        let found = job::report::read(&reading, &name).await?;
        judged(&reading, &name, found).await
    }

    /// The entries of a registry, by node. It reads their values too.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn registry(&self, name: &str) -> Result<Report<Option<RegistryInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("registry", name)?;
        let found = registry::report::read(&reading, &name).await?;
        reading.report_on(Kind::Registry, &name, found).await
    }

    /// The uses of a rate limit, as its latest caller has counted them. It exists from its first use
    /// until it is [reset](crate::rate::RateLimit::reset).
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn rate_limit(&self, name: &str) -> Result<Report<Option<RateLimitInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("rate limit", name)?;
        let found = rate::report::read(&reading, &name).await?;
        reading.report_on(Kind::RateLimit, &name, found).await
    }

    /// The processes named `name` or `<name>/…`, and all that they hold, wait for or publish.
    ///
    /// The store has no index by node, so this reads every recipe of the namespace. Like
    /// [`names`](Self::names), it needs a backend that lists collections.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn node(&self, name: &str) -> Result<Report<Option<NodeInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("node", name)?;
        let found = node::read(&reading, &name).await?;
        judged(&reading, &name, found).await
    }

    /// The process that has exactly the name `node`, without what it holds. It takes two requests.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn process(&self, node: &str) -> Result<Report<Option<ProcessInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("node", node)?;
        let found = reading.process(&name).await?;
        judged(&reading, &name, found).await
    }

    /// The counts and workers of a work-set. Naming the workers takes a request for each node.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn work_set(&self, name: &str) -> Result<Report<Option<WorkSetInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("work-set", name)?;
        let found = work_set::report::read(&reading, &name).await?;
        reading.report_on(Kind::WorkSet, &name, found).await
    }

    /// How many items of a work-set are ready and how many are delayed, and since when the oldest
    /// one is due. It needs no worker.
    ///
    /// # Guarantees
    /// It reads no item, and the number of its requests does not grow with the number of items.
    /// That is at most eighteen, and one for each priority in use. [`Backlog`] describes what is
    /// approximate.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn backlog(&self, name: &str) -> Result<Report<Option<Backlog>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("work-set", name)?;
        let found = work_set::backlog::read(&reading, &name).await?;
        reading.report_on(Kind::WorkSet, &name, found).await
    }

    /// The [`backlog`](Self::backlog), with the [problems](Report::problems) of the work-set. It takes
    /// up to eight more requests, which read the settings and a few items.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn backlog_with_problems(&self, name: &str) -> Result<Report<Option<Backlog>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("work-set", name)?;
        let found = problems::work_set(&reading, &name).await?;
        let problems = problems::judge(&reading, &name, found.as_ref());
        let report = reading.report_on(Kind::WorkSet, &name, found.map(|(backlog, _)| backlog)).await?;
        Ok(Report { problems, ..report })
    }

    /// The dead letters that `filter` chooses, the newest first: up to `limit` of them. `after` is
    /// the [`next`](DeadLetters::next) of the previous page.
    ///
    /// Each call takes a request for every thousand dead letters of the work-set, one after the
    /// other, and a request for each item of the page. So to read many, ask for one large page. A
    /// filter by age also reads each item that an earlier release has buried.
    ///
    /// # Errors
    /// As [all reports](Self#errors), and `InvalidInput` for a bad cursor.
    pub async fn dead_letters(
        &self,
        name: &str,
        filter: &DeadLetterFilter,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Report<DeadLetters>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("work-set", name)?;
        let found = work_set::dead_letters::read(&reading, &name, filter, after, limit).await?;
        reading.report_on(Kind::WorkSet, &name, found).await
    }

    /// The items of a work-set in `state`, or in any, by id.
    ///
    /// Examines up to `limit` items after the id `after`, a thousand at most. So a page can be
    /// empty although [more](Paged::next) follow.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn items(
        &self,
        name: &str,
        state: Option<ItemState>,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Report<Paged<ItemInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("work-set", name)?;
        let after = after.map(Name::parse).transpose()?;
        let found = work_set::report::items(&reading, &name, state, after, limit).await?;
        reading.report_on(Kind::WorkSet, &name, found).await
    }

    /// Up to `limit` entries of a collection of the [store](crate::store), starting after the name
    /// `after`.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn collection(
        &self,
        name: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Report<Paged<EntryInfo>>, Error> {
        let reading = Reading::begin(&self.shared);
        let name = Name::parse_user("collection", name)?;
        let page = Page::new(Order::Name { after: after.map(Name::parse).transpose()? }, limit);
        let Paged { items, next } =
            reading.page(&Collection::of(Kind::Collection.segment(), &[&name]), page).await?;
        Ok(reading.report(Paged { items: items.iter().map(EntryInfo::of).collect(), next }))
    }

    /// The [backlogs](Self::backlog) of all work-sets and the state of all jobs, for
    /// alerts ([`docs/reference/metrics.md`](crate::manual)).
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let builder = Coordinator::builder(Arc::new(MemoryBackend::new()));
    /// # let node = builder.namespace("shop").node("node-1").connect().await?;
    /// assert!(node.work_set::<u32>("mails")?.add("order-17", &17).await?.is_new());
    ///
    /// let text = node.inspect().gauges().await?.found.to_string();
    /// let line = r#"ha_work_set_items{namespace="shop",work_set="mails",state="ready"} 1"#;
    /// assert!(text.contains(line));
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// `Unsupported` if the backend cannot list collections. Otherwise as [all
    /// reports](Self#errors), except that a corrupt job is [named](Gauges::unreadable_jobs).
    pub async fn gauges(&self) -> Result<Report<Gauges>, Error> {
        let reading = Reading::begin(&self.shared);
        let gauges = Gauges::read(&reading).await?;
        Ok(reading.report(gauges))
    }

    /// Records the [gauges](Self::gauges) in the installed recorder, with a pause of `interval`
    /// between two readings. Returns after a shutdown. Needs the feature `metrics`.
    ///
    /// # Guarantees
    /// * A gauge without a known value is NaN. That holds for a work-set or a job that is gone,
    ///   after four intervals without a reading, and once this call has ended.
    /// * `ha_gauges_read_timestamp_seconds` keeps the time of the last reading, and is 0 before the
    ///   first one.
    ///
    /// # Errors
    /// `InvalidInput` for an interval below a millisecond, and `Unsupported` if the backend cannot
    /// list collections. The call logs other errors and continues.
    ///
    /// # Cancel safety
    /// It only reads.
    #[cfg(feature = "metrics")]
    pub async fn record_gauges(&self, interval: std::time::Duration) -> Result<(), Error> {
        recording::run(&self.shared, recording::Source::WorkSetsAndJobs, interval).await
    }

    /// All problems ([`docs/reference/problems.md`](crate::manual)) of the namespace, the worst first.
    ///
    /// It reads every node and every recipe, so it takes a request for each lock.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
    /// assert!(node.work_set::<u32>("mails")?.add("order-17", &17).await?.is_new());
    ///
    /// let found = node.inspect().problems().await?.found;
    /// assert!(!found.is_well());
    /// assert_eq!(found.problems[0].to_string(), r#"work-set "mails" has 1 open item and no worker"#);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// It takes up to four seconds more while a partition is idle, to tell that from a move.
    ///
    /// # Errors
    /// `Unsupported` if the backend cannot list collections. Otherwise as [all
    /// reports](Self#errors), except that a corrupt record is a problem.
    pub async fn problems(&self) -> Result<Report<Problems>, Error> {
        let reading = Reading::begin(&self.shared).with_second_store(self.second_store.as_ref());
        let problems = Problems::read(&reading).await?;
        Ok(Report { problems: problems.problems.clone(), ..reading.report(problems) })
    }

    /// Like [`record_gauges`](Self::record_gauges), for the number of [problems](Self::problems) with
    /// each cause. Needs the feature `metrics`.
    ///
    /// # Errors
    /// As [`record_gauges`](Self::record_gauges).
    ///
    /// # Cancel safety
    /// It only reads.
    #[cfg(feature = "metrics")]
    pub async fn record_problems(&self, interval: std::time::Duration) -> Result<(), Error> {
        recording::run(&self.shared, recording::Source::Problems, interval).await
    }

    /// All pending commands of operators, and all drains and pauses. Those of a job are in
    /// [its report](Self::job) instead.
    ///
    /// # Errors
    /// As [all reports](Self#errors).
    pub async fn commands(&self) -> Result<Report<Vec<Command>>, Error> {
        let reading = Reading::begin(&self.shared);
        let commands = reading.commands().await?.to_vec();
        Ok(reading.report(commands))
    }
}

/// The report on one thing, with its problems.
async fn judged<T: Judged>(
    reading: &Reading,
    name: &Name,
    found: Option<T>,
) -> Result<Report<Option<T>>, Error> {
    let problems = problems::judge(reading, name, found.as_ref());
    Ok(Report { problems, ..reading.report_on(T::KIND, name, found).await? })
}

/// The names of all recipes or nodes of one kind. Get them from [`Inspector::names`].
///
/// A name that exists throughout the listing is returned exactly once, in no particular order. On
/// ZooKeeper a name can stay for a minute after its last entry has gone.
#[derive(Clone, Debug)]
pub struct Names {
    shared: Arc<Shared>,
    page: Option<CollectionPage>,
}

impl Names {
    /// The next page, of at most a thousand names and perhaps none; `None` after the last page.
    ///
    /// # Errors
    /// `Unsupported` if the backend cannot list collections. Otherwise as [all
    /// reports](Inspector#errors).
    ///
    /// # Cancel safety
    /// After an error or a dropped future, the next call asks for the same page.
    pub async fn next(&mut self) -> Result<Option<Report<Vec<String>>>, Error> {
        let reading = Reading::begin(&self.shared);
        let names = reading.names(&mut self.page).await?;
        Ok(names.map(|names| reading.report(names.iter().map(ToString::to_string).collect())))
    }

    /// Returns the remaining pages as a [`Stream`], which ends after its first error.
    // `Names` is no stream itself. `StreamExt::next` has another result than `next`, and would take
    // its place in a program that calls it through a `Box` or a second reference.
    pub fn into_stream(self) -> impl Stream<Item = Result<Report<Vec<String>>, Error>> + Send + Sync + Unpin {
        let mut pages = Feed::new(try_unfold(self, |mut names| async move {
            Ok(names.next().await?.map(|page| (page, names)))
        }));
        futures_util::stream::poll_fn(move |cx| pages.poll(cx))
    }
}
