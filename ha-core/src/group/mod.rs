//! Group membership: which nodes are present, what they can do, and whether they are ready.
//!
//! A node joins a [`Group`] with a [`Profile`], and stays a member while it keeps the
//! [`Membership`]. Any process can read the [`View`], follow its [`Changes`], or wait at a
//! [`Barrier`]. [`docs/guides/groups.md`](crate::manual) has an example with a router.

// A group has two machines. `state` keeps this process a member, and says why that is safe;
// `driver` carries its results to `membership`. `observer` follows all members, and builds the
// types of `view`. `status` writes the status that an operator sets. `record` is the stored format,
// and `report` reads it for operators. Partitions use this group too. A registry builds its view
// with the same `source` and `grace`.

mod barrier;
mod driver;
#[cfg(test)]
mod fuzz_test;
mod grace;
mod membership;
mod observer;
mod profile;
mod record;
pub(crate) mod report;
mod source;
mod state;
mod status;
mod view;

use std::fmt;
use std::sync::{Arc, OnceLock};

pub use barrier::Barrier;
pub use membership::Membership;
pub use observer::Changes;
pub use profile::Profile;
pub(crate) use record::{STATUS, STORED};
pub use view::{Change, Member, Status, View};

pub(crate) use driver::Presence;
pub(crate) use grace::Grace;
pub(crate) use record::MemberRecord;
pub(crate) use source::Source;
pub(crate) use view::is_drained;

use crate::engine::{Engine, Latest};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::report::Reading;
use crate::session::{Shared, closed, unless_stopping};
use crate::spi::Stamp;
use crate::stored::Kind;
use driver::GroupCallers;
use observer::{Log, ViewState};
use record::Keys;
use state::{Request, State};

/// Shows which nodes are present, what they can do, and whether they are ready.
///
/// Cheap to clone. Get one from [`Coordinator::group`](crate::Coordinator::group). Every process
/// can read a group, including an observer. Members join it.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// use ha::group::Profile;
///
/// let api = node.group("api")?;
/// let membership = api.join(Profile::new().address("10.0.0.1:8080").ready(false)).await?;
/// membership.set_ready(true).await?;
///
/// // In a router, on any node:
/// let view = api.wait_until(|view| view.available().count() > 0).await?;
/// for member in view.available() {
///     println!("{} answers at {:?}", member.node, member.address);
/// }
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * A member soon appears in every current view. After it leaves or its process dies, it soon
///   appears in none.
/// * A member that loses its session, or whose entry is deleted, rejoins automatically with a
///   larger incarnation.
/// * A member that dies is removed from every current view within its ttl and the backend's expiry
///   slack. A member that renews its session in time stays in.
/// * An outage of the store does not empty a view: see [`View::is_current`].
/// * A node is a member at most once. Its next incarnation is larger, and the late end of an
///   earlier one never removes it.
/// * Views and changes are numbered without a gap. [`Change::Resynced`] marks each point where a
///   change may have been missed.
///
/// # Not promised
/// A view gives no right to act, because a member may have died since. Two processes need not see
/// the same changes in the same batches, nor number them alike.
#[derive(Clone)]
pub struct Group {
    engine: Arc<Engine<State>>,
    /// [`Kind::Group`], or the recipe on top. Its keys begin with that segment.
    kind: Kind,
    /// The kind under which handles share the observer's engine.
    observer_kind: &'static str,
    /// Starts at the first use, so a member that never reads the view watches only one key.
    observer: Arc<OnceLock<Arc<Engine<ViewState>>>>,
}

impl Group {
    pub(crate) fn new(shared: &Arc<Shared>, name: Name) -> Self {
        Self::of(Kind::Group, "group view", shared, name, None)
    }

    /// The group inside a recipe, whose keys begin with the segment of `kind`.
    ///
    /// With `acts`, a process has a second entry there while it works as a member. The member entry
    /// is then deleted only while that entry exists, or after the work has
    /// [ceased](Self::tell_ceased).
    pub(crate) fn of(
        kind: Kind,
        observer_kind: &'static str,
        shared: &Arc<Shared>,
        name: Name,
        acts: Option<Collection>,
    ) -> Self {
        let engine = Engine::of(shared, kind, format!("{kind} members"), &name, || {
            let node = shared.identity().node.clone();
            let keys = Keys::of(kind.segment(), &name, &node).with_acts(acts);
            (State::new(keys, node, shared.capabilities().expiry_slack), GroupCallers::default())
        });
        Self { engine, kind, observer_kind, observer: Arc::new(OnceLock::new()) }
    }

    /// Calls `follower` whenever this node enters the group or is gone from it.
    pub(crate) fn follow(&self, follower: impl Fn(Presence) + Send + Sync + 'static) {
        self.engine.callers.follow(Box::new(follower));
    }

    /// Returns a function for the recipe on top. It reports that all work has stopped for a member
    /// entry that [is gone](Presence::Gone).
    pub(crate) fn tell_ceased(&self) -> impl Fn(Stamp) + Send + Sync + 'static {
        let weak = Arc::downgrade(&self.engine);
        move |member| {
            if let Some(engine) = weak.upgrade() {
                engine.request(Request::Ceased(member));
            }
        }
    }

    /// Sets whether a shutdown keeps the member entry until the work on top has ceased.
    pub(crate) fn linger(&self, lingers: bool) {
        self.engine.request(Request::Linger(lingers));
    }

    /// The name of the group.
    #[must_use]
    pub fn name(&self) -> &str {
        self.engine.name().as_str()
    }

    /// Joins the group. The node stays a member, across sessions, until the membership is left or
    /// dropped.
    ///
    /// The call waits through outages of the backend. If the node is still a member through another
    /// session, it waits until that member is gone.
    ///
    /// # Errors
    /// * `InvalidInput` or `TooLarge` for a profile beyond its limits.
    /// * `InvalidInput` if this coordinator has already joined the group.
    /// * `Unsupported` on an observer.
    /// * `DuplicateNode` if another process stays a member under this name for longer than a dead
    ///   one could.
    /// * `Closed` after a shutdown.
    /// * `Denied` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no member behind.
    pub async fn join(&self, profile: Profile) -> Result<Membership, Error> {
        let identity = self.engine.shared().identity();
        if identity.observer {
            return Err(Error::new(ErrorKind::Unsupported, "join group")
                .on(format_args!("\"{}\"", self.name()))
                .because(
                    "this coordinator is an observer and cannot be a member; connect without `observer()`",
                ));
        }
        profile.check("join group", &identity.node)?;
        let join = |caller| Request::Join { caller, profile: Box::new(profile) };
        let cancel = |membership| Request::Cancel { membership };
        let joined = self.engine.call_or_cancel("join group", &self.engine.callers.joins, join, cancel).await;
        unless_stopping(joined).await
    }

    /// Returns the current view.
    ///
    /// The first call opens a watch and waits for it. Later calls do not wait while this handle, a
    /// clone or its [`Changes`] are kept. The watch ends with the last of them, and another handle
    /// opens a new one.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn view(&self) -> Result<View, Error> {
        self.find_in_view("look at group", |view| Some(view.clone())).await
    }

    /// Reads the members from the store, without opening a watch. The view has the number 0.
    ///
    /// # Guarantees
    /// The view shows every join, update and leave that was complete before the call, if the
    /// backend has [linearizable reads](crate::spi::Capabilities::linearizable_reads).
    ///
    /// # Errors
    /// `Unavailable` while the store cannot be reached; `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn read(&self) -> Result<View, Error> {
        let info =
            report::read(&Reading::begin(self.engine.shared()), self.kind.segment(), self.engine.name())
                .await?;
        let members = info.into_iter().flat_map(|info| info.members);
        let members = members.map(|member| (member.node.clone(), Arc::new(member))).collect();
        Ok(View { number: 0, is_current: true, members })
    }

    /// Returns the barrier at which the members report their version of `subject`, such as
    /// `config`.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn barrier(&self, subject: &str) -> Result<Barrier, Error> {
        Barrier::new(self.clone(), subject)
    }

    /// Follows the changes of the group, beginning with the current view.
    #[must_use]
    pub fn changes(&self) -> Changes {
        Changes::new(Arc::clone(self.observer()))
    }

    /// Waits until the group has at least `count` members, and returns that view.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait_for(&self, count: usize) -> Result<View, Error> {
        self.wait_until(|view| view.len() >= count).await
    }

    /// Waits until `wanted` accepts a current view, and returns that view.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait_until(&self, mut wanted: impl FnMut(&View) -> bool) -> Result<View, Error> {
        self.find_in_view("wait for group", |view| (view.is_current() && wanted(view)).then(|| view.clone()))
            .await
    }

    /// Sets the status of `node` in this group. The status outlives restarts, and the node need not
    /// be a member. Every process that may write to the store can set it for any node.
    ///
    /// # Errors
    /// * `InvalidInput` for an invalid name.
    /// * `Unsupported` on an observer.
    /// * `Unavailable` while there is no session.
    /// * The errors of a commit.
    ///
    /// # Cancel safety
    /// The status may or may not have been set.
    pub async fn set_status(&self, node: &str, status: Status) -> Result<(), Error> {
        let node = Name::parse_user("node", node)?;
        status::set(self.engine.shared(), self.kind.segment(), self.engine.name(), node, status).await
    }

    /// Calls `find` with the current view and each later one, until it returns something.
    async fn find_in_view<T>(
        &self,
        operation: &'static str,
        mut find: impl FnMut(&View) -> Option<T>,
    ) -> Result<T, Error> {
        let shared = self.engine.shared();
        shared.refuse_fork(operation, self.name())?;
        let found = self.observer().callers.wait_for(shared, |latest| find(&latest.read(Log::view)?)).await;
        found.ok_or_else(|| closed(operation, self.name()))
    }

    fn observer(&self) -> &Arc<Engine<ViewState>> {
        self.observer.get_or_init(|| {
            let shared = self.engine.shared();
            let name = self.engine.name();
            Engine::of(shared, self.kind, self.observer_kind, name, || {
                let keys = Keys::of(self.kind.segment(), name, &shared.identity().node);
                (ViewState::new(keys, Grace::new(shared)), Latest::default())
            })
        })
    }
}

impl fmt::Debug for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Group").field("name", &self.name()).finish_non_exhaustive()
    }
}
