//! Group membership: which nodes are here, what can they do, are they ready.

mod barrier;
mod board;
mod driver;
#[cfg(test)]
mod fuzz_test;
mod membership;
mod observer;
mod profile;
mod record;
pub(crate) mod report;
mod state;
mod status;
mod view;

use std::fmt;
use std::sync::{Arc, OnceLock};

pub use barrier::Barrier;
pub use board::Changes;
pub use membership::Membership;
pub use profile::Profile;
pub use view::{Change, Member, Status, View};

pub(crate) use driver::Presence;
pub(crate) use record::MemberRecord;
pub(crate) use view::is_drained;

use crate::engine::Engine;
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::report::Reading;
use crate::session::{Shared, closed};
use crate::spi::Stamp;
use board::Board;
use driver::GroupCallers;
use observer::Viewing;
use record::Keys;
use state::{Request, State};

/// Shows which nodes are here, what they can do, and whether they are ready.
///
/// Cheap to clone. Get one from [`Coordinator::group`](crate::Coordinator::group). Every node can look at
/// a group, also an observer. Members join it.
///
/// ```
/// # use std::sync::Arc;
/// # use ha_core::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha_core::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("box-1").connect().await?;
/// use ha_core::group::Profile;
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
/// * A member is soon in every current view, until it leaves or its process dies; after that it is soon
///   in none. A member that lost its session, or whose entry was deleted, joins again by itself, as a
///   larger incarnation.
/// * A member that died is out of every view within its ttl and the expiry slack of the backend. A member
///   that renews its session in time never is.
/// * One node is a member once. The next life of a node has a larger incarnation, and the late end of an
///   earlier life never removes it.
/// * Views and changes are numbered without a gap; where something may have been missed,
///   [`Change::Resynced`] says so.
///
/// # Not promised
/// A view is news, not a right: a member can have died since. Two processes need not see the same changes
/// in the same batches, nor number them alike.
#[derive(Clone)]
pub struct Group {
    engine: Arc<Engine<State>>,
    /// Whose group it is, and under what name its view is shared.
    kind: &'static str,
    view_of: &'static str,
    /// Watching begins with the first look: a member that never looks costs one watched key.
    viewing: Arc<OnceLock<Arc<Engine<Viewing>>>>,
}

impl Group {
    pub(crate) fn new(shared: &Arc<Shared>, name: Name) -> Self {
        Self::of("group", "group view", shared, name, None)
    }

    /// The group that another recipe, `kind`, stands on. A process that acts as a member has another entry in `acts`: the member's own is deleted only while that is there, or once the recipe has said that
    /// it [ceased](Self::tell_ceased) to act.
    pub(crate) fn of(
        kind: &'static str,
        view: &'static str,
        shared: &Arc<Shared>,
        name: Name,
        acts: Option<Collection>,
    ) -> Self {
        let engine = Engine::of(shared, format!("{kind} members"), &name, || {
            let node = shared.identity().node.clone();
            let keys = Keys::of(kind, &name, &node).with_acts(acts);
            (State::new(keys, node, shared.capabilities().expiry_slack), GroupCallers::default())
        });
        Self { engine, kind, view_of: view, viewing: Arc::new(OnceLock::new()) }
    }

    /// Tells `follower` of every entry and end of this node's membership from now on.
    pub(crate) fn follow(&self, follower: impl Fn(Presence) + Send + Sync + 'static) {
        self.engine.callers.follow(Box::new(follower));
    }

    /// Tells the group that this process no longer acts as the member of an entry that [is gone](Presence::Gone).
    pub(crate) fn tell_ceased(&self) -> impl Fn(Stamp) + Send + Sync + 'static {
        let weak = Arc::downgrade(&self.engine);
        move |member| {
            weak.upgrade().into_iter().for_each(|engine| engine.request(Request::Ceased(member.clone())))
        }
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.engine.name().as_str()
    }

    /// Joins, and stays a member until the membership is left or dropped, in new sessions as well.
    ///
    /// Waits through outages of the backend. Where the node is a member already, of a session that is not over yet, waits until that is gone.
    ///
    /// # Errors
    /// `InvalidInput`, `TooLarge` for the profile; `InvalidInput` when this coordinator has joined the group already; `Unsupported` on an observer;
    /// `DuplicateNode` when another process is a member as the same node, for longer than a dead one could be; `Closed` after a shutdown; `Denied` from the
    /// backend.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no member behind.
    pub async fn join(&self, profile: Profile) -> Result<Membership, Error> {
        let identity = self.engine.shared().identity();
        if identity.observer {
            return Err(Error::new(ErrorKind::Unsupported, "join group")
                .on(format_args!("\"{}\"", self.name()))
                .because(
                    "this coordinator is an observer and can be no member; connect without `observer()`",
                ));
        }
        profile.check("join group", &identity.node)?;
        let join = |caller| Request::Join { caller, profile: Box::new(profile) };
        let cancel = |membership| Request::Cancel { membership };
        self.engine.call_or_cancel("join group", &self.engine.callers.joins, join, cancel).await
    }

    /// The present view; the first time, once anything is known. Later without waiting, as long as this handle, a clone or its [`Changes`] are kept:
    /// with the last of them the watch ends, and another handle begins anew.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn view(&self) -> Result<View, Error> {
        self.until("look at group", |view| Some(view.clone())).await
    }

    /// Asks the store for the members. The view has the number 0, and no watch is opened.
    ///
    /// # Guarantees
    /// It shows every join, update and leave that was complete before the call, where the backend
    /// has [linearizable reads](crate::spi::Capabilities::linearizable_reads).
    ///
    /// # Errors
    /// `Unavailable` while the store cannot be reached; `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn read(&self) -> Result<View, Error> {
        let info = report::read(&Reading::begin(self.engine.shared()), self.kind, self.engine.name()).await?;
        let members = info.into_iter().flat_map(|info| info.members);
        let members = members.map(|member| (member.node.clone(), Arc::new(member))).collect();
        Ok(View { number: 0, is_current: true, members })
    }

    /// The barrier at which the members report their version of `subject`, such as `config`.
    ///
    /// # Errors
    /// `InvalidInput` for a bad name.
    pub fn barrier(&self, subject: &str) -> Result<Barrier, Error> {
        Barrier::new(self.clone(), subject)
    }

    /// What changes from now on, beginning with the present view.
    #[must_use]
    pub fn changes(&self) -> Changes {
        Changes::new(Arc::clone(self.viewing()))
    }

    /// Waits until the group has `count` members at least, and returns that view.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait_for(&self, count: usize) -> Result<View, Error> {
        self.wait_until(|view| view.len() >= count).await
    }

    /// Waits until a current view is as `wanted` says, and returns it.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait_until(&self, mut wanted: impl FnMut(&View) -> bool) -> Result<View, Error> {
        self.until("wait for group", |view| (view.is_current() && wanted(view)).then(|| view.clone())).await
    }

    /// Sets what an operator wants of a node, now and in its next lives. The node need not be here. Every
    /// process that may write to the store can set it for any node.
    ///
    /// # Errors
    /// `InvalidInput` for a bad name; `Unsupported` on an observer; `Unavailable` while there is no session, and the errors of a commit.
    ///
    /// # Cancel safety
    /// The status may or may not have been set.
    pub async fn set_status(&self, node: &str, status: Status) -> Result<(), Error> {
        let node = Name::parse_user("node", node)?;
        status::set(self.engine.shared(), (self.kind, self.engine.name()), node, status).await
    }

    async fn until<T>(
        &self,
        operation: &'static str,
        mut look: impl FnMut(&View) -> Option<T>,
    ) -> Result<T, Error> {
        self.engine.shared().refuse_fork(operation, self.name())?;
        let closed = || closed(operation, self.name());
        board::until(self.viewing(), |board| board.view().and_then(|view| look(&view)), closed).await
    }

    fn viewing(&self) -> &Arc<Engine<Viewing>> {
        self.viewing.get_or_init(|| {
            let (shared, name) = (self.engine.shared(), self.engine.name());
            shared.recipe(self.view_of, name, || {
                let keys = Keys::of(self.kind, name, &shared.identity().node);
                Engine::start(shared, name.clone(), Viewing::new(keys), Board::new(self.name()))
            })
        })
    }
}

impl fmt::Debug for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Group").field("name", &self.name()).finish_non_exhaustive()
    }
}
