//! Partitions: numbered or named pieces of work, shared among the members of a group.
//!
//! Each partition has at most one owner. One elected member, the *assignor*, moves partitions to
//! the members that a [planner] chooses. A live owner stops a partition before the next one starts
//! it, and owners keep working while there is no assignor. Start with [`Partitions`].

// The assignor and the owners communicate only through the store. The assignor writes one record
// for each member, and each member answers in its acknowledgement.
//
// | file | its job |
// |---|---|
// | `assignor/` | decides that a partition moves, and when: see `Step::decide` |
// | `planner/` | computes where each partition should be |
// | `table.rs` | the assignor's copy of all records, and the transaction of a step |
// | `names.rs`, `numbering.rs` | edit the list of names; give each name a number for the records |
// | `owner.rs` | starts and stops the partitions of this process, and acknowledges that |
// | `fences.rs` | gives each grant the entry that its fence checks |
// | `driver.rs` | hands partitions to the service, and runs the assignor election |
// | `ownership.rs`, `run.rs` | what the service holds: a stream, or a future for each partition |
// | `layout.rs`, `report.rs` | the owners, as any process and as operators see them |
// | `deletion.rs` | decides whether partitions can be deleted, and under which guards |
// | `record.rs` | the stored format |

mod assignor;
pub(crate) mod deletion;
mod driver;
#[cfg(test)]
mod exhaustive_test;
mod fences;
#[cfg(test)]
mod fuzz_test;
mod health;
mod layout;
pub(crate) mod moving;
mod names;
mod numbering;
mod owner;
mod ownership;
pub mod planner;
mod planning;
mod record;
pub(crate) mod report;
mod run;
mod table;
mod tokens;
pub(crate) mod troubles;

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

pub use layout::{Layout, Layouts, Owner};
pub use names::{Names, Preview, SetOutcome};
pub use ownership::{OwnedPartition, Ownership, Partition};
pub(crate) use record::{KIND, PLAN, STORED};

use crate::engine::Engine;
use crate::error::{Error, ErrorKind};
pub use crate::group::{Group, Member, Membership};
use crate::group::{Presence, Profile};
use crate::log;
use crate::names::Name;
use crate::report::Reading;
use crate::session::failures::FailureLog;
use crate::session::{Kind, Shared, closed};
use crate::streak::Rule;
use crate::visible::Visible;
use assignor::Policy;
use driver::OwnerCallers;
use fences::FencedOwner;
use layout::LayoutObserver;
use owner::{Options, Request};
use planner::{Planner, Sticky};
use record::{Budget, Keys, MAX_PARTITIONS, Scheme, decode_plan, has_names};

/// Distributes partitions (sensors, shards, tenants) among the members of a group. Each partition
/// runs on one member at a time.
///
/// Get a fixed number from [`Coordinator::partitions`](crate::Coordinator::partitions), or a list
/// of [`Names`] from [`named_partitions`](crate::Coordinator::named_partitions). It is cheap to
/// clone, and each handle has its own options. Use the same options on all members, because those
/// of the assignor apply.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// let sensors = node.partitions("sensors", 8)?;
/// let mut owned = sensors.join().await?;
///
/// // This node is alone, so it gets them all. Drop a partition when its work has ended.
/// let mut polled = Vec::new();
/// while polled.len() < 8 {
///     let Some(partition) = owned.next().await else { break };
///     println!("polls sensor {} with token {}", partition.id(), partition.token());
///     polled.push(partition);
/// }
/// drop(polled);
/// owned.leave().await?;
/// # Ok(())
/// # }
/// ```
///
/// [`run_with`](Self::run_with) does the same with a handler for each partition, which suits most
/// services.
///
/// # Guarantees
/// * A partition has at most one owner whose grant is valid. The token of each grant is larger than
///   those of all earlier grants of that partition.
/// * A partition leaves a live owner only after the owner has ended its work, or has been asked to
///   and no longer holds a valid grant.
/// * Owners keep working while there is no assignor. Nothing is written while nothing changes.
/// * If an owner dies, its partitions have new owners within the granted ttl and the backend's
///   expiry slack.
/// * A member gets only partitions below its count, or below the count that a member has passed to
///   [`grow`](Ownership::grow).
/// * A partition that cannot be placed is reported, and does not keep others from being placed.
/// * The [fence](crate::Grant::fence) of a partition fails before another member starts it.
#[derive(Clone)]
#[must_use = "partitions are owned by `run`, `each` or `join`"]
pub struct Partitions {
    shared: Arc<Shared>,
    name: Name,
    options: Options,
    profile: Profile,
    fenced: bool,
    /// What [`restart_work`](Self::restart_work) has set.
    restarts: Option<Rule>,
    policy: Policy,
    planner: Arc<dyn Planner>,
    group: Group,
    engine: Arc<Engine<FencedOwner>>,
    /// Starts at the first look-up, so a member that makes none watches only its own entries.
    observer: Arc<OnceLock<Arc<Engine<LayoutObserver>>>>,
}

impl Partitions {
    /// The maximum number of partitions in one group.
    pub const MAX_COUNT: u32 = MAX_PARTITIONS;
    /// The default wind-down time, in which a revoked partition has to stop: see [`drain`](Self::drain).
    pub const DRAIN: Duration = Duration::from_secs(10);

    pub(crate) fn numbered(shared: &Arc<Shared>, name: Name, count: u32) -> Result<Self, Error> {
        check_count("use partitions", &name, count)?;
        Ok(Self::new(shared, name, Options { count, ..Options::default() }))
    }

    pub(crate) fn named(shared: &Arc<Shared>, name: Name) -> Self {
        Self::new(shared, name, Options { scheme: Scheme::Named, ..Options::default() })
    }

    fn new(shared: &Arc<Shared>, name: Name, options: Options) -> Self {
        let keys = Keys::new(&name);
        let acks = Some(keys.acks.clone());
        let engine = Engine::of(shared, Kind::Partitions, "partition owner", &name, || {
            (FencedOwner::new(keys, shared.capabilities().operations_max), OwnerCallers::default())
        });
        let group = Group::of(Kind::Partitions, "partition view", shared, name.clone(), acks);
        let policy = Policy {
            wind_down: Self::DRAIN,
            overdue: DrainPolicy::default(),
            keep_for: Duration::ZERO,
            min_members: 1,
            replan_every: None,
        };
        Self {
            shared: Arc::clone(shared),
            name,
            options,
            profile: Profile::new(),
            fenced: false,
            restarts: None,
            policy,
            planner: Arc::new(Sticky::new()),
            group,
            engine,
            observer: Arc::default(),
        }
    }

    /// Sets the planner, which chooses the owner of each partition. Default: [`Sticky`].
    pub fn planner(mut self, planner: impl Planner) -> Self {
        self.planner = Arc::new(planner);
        self
    }

    /// Sets the profile of this member. Planners use its weight, zone, roles and labels. A member
    /// that is not ready owns no partition. The profile also says which names the member
    /// [can run](Profile::can_run), and how many partitions [at most](Profile::at_most).
    pub fn profile(mut self, profile: Profile) -> Self {
        self.profile = profile;
        self
    }

    /// Sets the wind-down time, which a revoked partition may take to stop, and what happens if it
    /// takes longer. Default: [`DRAIN`](Self::DRAIN), then [`Wait`](DrainPolicy::Wait).
    pub fn drain(mut self, within: Duration, overdue: DrainPolicy) -> Self {
        self.policy.wind_down = within;
        self.policy.overdue = overdue;
        self
    }

    /// Lets the work save a last checkpoint at a [shutdown](crate::Coordinator::shutdown).
    ///
    /// The shutdown revokes each partition. Its grant and its fence stay valid until the work ends,
    /// and it then moves without waiting for the others. The work has the
    /// [wind-down time](Self::drain), but no more than the first phase of the shutdown.
    ///
    /// Default: a shutdown ends the grants at once.
    pub fn drain_at_shutdown(mut self) -> Self {
        self.options.winds_down_at_shutdown = true;
        self
    }

    /// Sets the pause before the work of a partition is called again, after it has failed or has returned
    /// before a revocation. [`run`](Self::run) then also survives a panic of the work.
    ///
    /// The first pause is about `after`, which counts as at least 10 ms and at most a day. It
    /// doubles with each restart of that partition, up to a minute or `after`, whichever is longer.
    /// The pause is reset once the work has run for that long.
    ///
    /// After the pause the grant ends, and the next call gets a larger token. So tasks that the
    /// work has spawned are [cancelled](crate::Grant::cancellation) first. A revocation cuts the
    /// pause short.
    ///
    /// Default: a second, and a panic ends `run`.
    pub fn restart_work(mut self, after: Duration) -> Self {
        self.restarts = Some(Rule::restarting_after(after));
        self
    }

    /// Declares that each resource that the partitions write to rejects a token lower than one it
    /// has already seen: see [`FencingGate`](crate::FencingGate). [`Force`](DrainPolicy::Force)
    /// requires this.
    pub fn fenced(mut self) -> Self {
        self.fenced = true;
        self
    }

    /// Lets this member join with fewer partitions than there are, to lower the
    /// count ([`docs/guides/partitions.md`](crate::manual)). The other partitions end when the last
    /// member that knows them has left.
    pub fn shrinking(mut self) -> Self {
        self.options.shrinks = true;
        self
    }

    /// Reserves the partitions of a member for its node for `span` after the member is gone.
    ///
    /// If the node restarts in that time, no partition moves. The trade-off: the partitions of a
    /// dead node have no owner for that long. Each assignor counts from the moment at which it
    /// first sees that the member is gone.
    ///
    /// Default: partitions are kept only for an [announced](Ownership::announce_restart) restart.
    pub fn keep_for(mut self, span: Duration) -> Self {
        self.policy.keep_for = span;
        self
    }

    /// Assigns no partition in a cold start until this many members are present. So the first
    /// member does not get them all. Default: 1.
    ///
    /// A start is cold if no process of the running group is left. While one is, partitions also
    /// fail over below the minimum, and run again after an outage of the store.
    pub fn min_members(mut self, members: usize) -> Self {
        self.policy.min_members = members;
        self.options.min_members = u32::try_from(members).unwrap_or(u32::MAX);
        self
    }

    /// Plans again at this interval, for planners that depend on more than the members, such as
    /// [`ByLoad`](planner::ByLoad). Default: the assignor plans only when the members change.
    pub fn replan_every(mut self, span: Duration) -> Self {
        self.policy.replan_every = Some(span.max(Duration::from_millis(10)));
        self
    }

    /// Replaces another node: all of its partitions move to this member, and no others move. Use
    /// this to start a new node before you stop the old one.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name, or the name of this node.
    pub fn replaces(mut self, node: &str) -> Result<Self, Error> {
        let node = Name::parse_user("node", node)?;
        if node == self.shared.identity().node {
            return Err(Error::new(ErrorKind::InvalidInput, "replace node")
                .on(format_args!("\"{node}\""))
                .because("a node cannot replace itself; name another node"));
        }
        self.options.replaces = node.as_str().into();
        Ok(self)
    }

    /// Lets this member take only partitions without an owner for `span` after it has joined.
    ///
    /// A roll-out that starts new nodes before it stops old ones then moves each partition about
    /// once. Unlike with [`replaces`](Self::replaces), no node has to know its predecessor. Choose
    /// more than the time from the start of a new node to the end of an old one.
    ///
    /// The trade-off: a member that replaces no other waits this long for its share. That includes
    /// a cold start without [`min_members`](Self::min_members). Default: zero.
    pub fn rebalance_after(mut self, span: Duration) -> Self {
        self.options.rebalance_after = span;
        self
    }

    /// Joins the group, and returns the stream of the partitions that this process owns. The
    /// process stays a member, across sessions, until the stream is left or dropped.
    ///
    /// Most services call [`run`](Self::run) or [`each`](Self::each) instead. A process joins only
    /// once at a time.
    ///
    /// # Errors
    /// * `Unsupported` on an observer.
    /// * `InvalidInput` for options that contradict each other, for fewer partitions than all
    ///   members know (see [`shrinking`](Self::shrinking)), for a count in a set that has names,
    ///   or if this coordinator has already joined.
    /// * `DuplicateNode` if another process is a member under the name of this node.
    /// * `TooLarge` for the profile.
    /// * `Closed` after a shutdown.
    /// * `Denied` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no member behind.
    pub async fn join(&self) -> Result<Ownership, Error> {
        self.check_options()?;
        self.shared.refuse_fork("join partitions", self.name())?;
        if self.options.scheme == Scheme::Numbered {
            self.refuse_wrong_count().await?;
        }
        let earlier = FailureLog::new(&self.shared, Kind::Partitions, self.name()).recall().await.pop();
        self.follow_membership();
        let membership = self.group.join(self.profile.clone()).await?;
        self.group.linger(self.options.winds_down_at_shutdown);
        self.engine.request(Request::Begin(Options { earlier, ..self.options.clone() }));
        let scheme = self.options.scheme;
        let stop = CancellationToken::new();
        driver::run_for_assignor(
            &self.shared,
            &self.name,
            (scheme, self.policy.clone()),
            &self.planner,
            stop.clone(),
        );
        Ok(Ownership::new(Arc::clone(&self.engine), scheme, membership, stop))
    }

    /// Announces that this process is about to restart. Once it is gone, its partitions wait for
    /// its node for the time `within`.
    ///
    /// This returns when the assignor has stored the announcement; shut down after that. It is
    /// meant for callers of [`run`](Self::run) and [`each`](Self::each). Others can call
    /// [`Ownership::announce_restart`].
    ///
    /// # Guarantees
    /// A node that is back in time gets its partitions again, and none has moved. So a rolling
    /// restart of all members, one after the other, moves no partition.
    ///
    /// # Errors
    /// `InvalidInput` for a duration of zero; `Closed` after a shutdown. The call waits while this
    /// process has not joined, or while there is no assignor.
    ///
    /// # Cancel safety
    /// The announcement stays in force when the future is dropped.
    pub async fn announce_restart(&self, within: Duration) -> Result<(), Error> {
        ownership::announce_restart(&self.engine, within).await
    }

    /// The name of the partitions.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_str()
    }

    /// How many partitions this handle was made for; 0 for named ones.
    #[must_use]
    pub fn count(&self) -> u32 {
        self.options.count
    }

    /// The list of names. Members that have joined with a count ignore it.
    #[must_use]
    pub fn names(&self) -> Names {
        Names::new(&self.shared, &self.name)
    }

    /// The group of the members, with its view, its changes and the statuses that operators set.
    /// The partitions of a drained member are revoked and move.
    #[must_use]
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// The owner of `partition`, as far as this process knows. The answer may be out of date, and
    /// gives no right to run the partition. Partitions without a member have no owner.
    ///
    /// Members and observers may call this. Only the first call waits: see
    /// [`layout`](Self::layout).
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn owner_of(&self, partition: u32) -> Result<Option<Owner>, Error> {
        Ok(self.layout().await?.owner_of(partition))
    }

    /// Like [`owner_of`](Self::owner_of), for a named partition. A name that is not in the list has
    /// no owner.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn owner_of_name(&self, name: &str) -> Result<Option<Owner>, Error> {
        Ok(self.layout().await?.owner_of_name(name))
    }

    /// The owners of all partitions, as far as this process knows.
    ///
    /// The first call opens watches and waits for them. While this handle or a clone is kept, later
    /// calls answer from memory, also during an outage.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn layout(&self) -> Result<Layout, Error> {
        let closed = || closed("read layout of partitions", self.name());
        if self.shared.is_closing() {
            return Err(closed());
        }
        let observer = self
            .observer
            .get_or_init(|| LayoutObserver::engine(&self.shared, &self.name, self.options.scheme));
        let mut layouts = Layouts::new(Arc::clone(observer));
        layouts.next().await.ok_or_else(closed)
    }

    /// Follows the owners of all partitions as they change.
    #[must_use]
    pub fn layouts(&self) -> Layouts {
        Layouts::new(LayoutObserver::engine(&self.shared, &self.name, self.options.scheme))
    }

    /// The available member that ranks highest for `key` by [rendezvous
    /// hashing](planner::Rendezvous), or `None` if no member is available.
    ///
    /// All processes that see the same members get the same answer. It changes only if that member
    /// goes or a new one ranks higher. Members and observers may call this.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn route(&self, key: &[u8]) -> Result<Option<Member>, Error> {
        let view = self.group.view().await?;
        let ranked = view.available().filter(|member| member.weight > 0);
        let ranked = ranked.map(|member| (planner::rank(&member.node, key, member.weight), member));
        Ok(ranked
            .max_by(|(a, x), (b, y)| a.total_cmp(b).then(y.node.cmp(&x.node)))
            .map(|(_, member)| member.clone()))
    }

    fn check_options(&self) -> Result<(), Error> {
        let refused = |kind, reason: &str| {
            Err(Error::new(kind, "join partitions").on(format_args!("\"{}\"", self.name)).because(reason))
        };
        if self.shared.identity().observer {
            let reason = "this coordinator is an observer and can own nothing; connect without `observer()`";
            return refused(ErrorKind::Unsupported, reason);
        }
        if self.policy.overdue == DrainPolicy::Force && !self.fenced {
            let reason = "`DrainPolicy::Force` needs resources that check tokens; declare them with \
                          `fenced()`, or choose another policy";
            return refused(ErrorKind::InvalidInput, reason);
        }
        Ok(())
    }

    /// Refuses a count in a named set, and one below that of all members, which is probably a
    /// mistake. If the store cannot be read now, the member may join.
    async fn refuse_wrong_count(&self) -> Result<(), Error> {
        let keys = Keys::new(&self.name);
        let reading = Reading::begin(&self.shared);
        let Ok(Some(entry)) = reading.one(&keys.plan).await else { return Ok(()) };
        let plan = decode_plan(&entry)?;
        if plan.scheme == Scheme::Named {
            return Err(has_names(&entry));
        }
        if self.options.shrinks || plan.count <= self.options.count {
            return Ok(());
        }
        let acks = reading.all(&keys.acks).await.unwrap_or_default();
        let mut budget = Budget::default();
        let acks = acks.iter().filter_map(|entry| budget.ack(entry));
        let fewest = acks.filter(|ack| ack.scheme == Scheme::Numbered).map(|ack| ack.count).min();
        if self.options.count >= plan.known_to_all().max(fewest.unwrap_or(0)) {
            let partitions = Visible(&self.name);
            let there = plan.count;
            let asked = self.options.count;
            log::warn!(%partitions, there, asked, "this member runs fewer partitions than there are");
            return Ok(());
        }
        Err(Error::new(ErrorKind::InvalidInput, "join partitions")
            .on(format_args!("\"{}\"", self.name))
            .because(format_args!(
                "there are {} partitions, but this member has a count of {}; to lower the count, \
                 join with `shrinking()`",
                plan.count, self.options.count
            )))
    }

    /// Connects the owner and the group. The owner learns of each change of the member entry, and
    /// the group learns when no partition runs as a member that is gone.
    fn follow_membership(&self) {
        // This comes first, because the owner may answer the first `Gone` at once.
        self.engine.callers.set_on_ceased(self.group.tell_ceased());
        let weak = Arc::downgrade(&self.engine);
        let ceased = self.group.tell_ceased();
        self.group.follow(move |presence| match (weak.upgrade(), presence) {
            (Some(engine), Presence::Entered(stamp)) => engine.request(Request::Entered(stamp)),
            (Some(engine), Presence::Gone(stamp)) => {
                if engine.shared().is_shutting_down() {
                    engine.request(Request::Shutdown);
                }
                engine.request(Request::Gone(stamp));
            }
            // The join was cancelled and the owner is dropped, so no partition runs as that member.
            (None, Presence::Gone(stamp)) => ceased(stamp),
            (None, Presence::Entered(_)) => {}
        });
    }
}

/// What the assignor does when a member does not stop a revoked partition in time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum DrainPolicy {
    /// No other member gets the partition until its owner has released it or has lost its session.
    /// This is the default. No partition ever runs twice, and an owner that hangs blocks only its
    /// own partitions.
    #[default]
    Wait,
    /// The member loses all of its partitions of this name: its grants end at once, and it joins
    /// again. The partitions move once the member has seen the eviction or has lost its session.
    Evict,
    /// The partition moves at once, even if its owner is still working. This is only for
    /// [fenced resources](Partitions::fenced), which refuse the smaller token of the old owner.
    Force,
}

fn check_count(operation: &'static str, name: &Name, count: u32) -> Result<(), Error> {
    if count == 0 || count > MAX_PARTITIONS {
        return Err(Error::new(ErrorKind::InvalidInput, operation)
            .on(format_args!("\"{name}\""))
            .because(format_args!("the count is {count}; choose one from 1 to {MAX_PARTITIONS}")));
    }
    Ok(())
}

impl fmt::Debug for Partitions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Partitions")
            .field("name", &self.name)
            .field("count", &self.options.count)
            .finish_non_exhaustive()
    }
}
