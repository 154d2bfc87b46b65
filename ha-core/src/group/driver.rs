//! Carries the deliveries of a membership to its callers, and to the recipe on top of the group.

use std::sync::{Arc, Mutex};

use tokio_util::sync::CancellationToken;

use super::membership::Membership;
use super::state::{Delivery, State};
use crate::engine::{Callers, Driver, Engine};
use crate::log;
use crate::session::{Event, Lifetime, LossReason};
use crate::spi::Stamp;
use crate::sync::lock;
use crate::token::Token;
use crate::visible::Visible;

/// A change of this node's member entry.
#[derive(Clone, Debug)]
pub(crate) enum Presence {
    /// The node is a member by this entry.
    Entered(Stamp),
    /// The entry is gone, or about to be deleted.
    Gone(Stamp),
}

type Follower = Box<dyn Fn(Presence) + Send + Sync>;

/// The callers of one group.
#[derive(Default)]
pub(super) struct GroupCallers {
    pub(super) joins: Callers<Membership>,
    /// The callers of updates and of leaves.
    pub(super) changes: Callers<()>,
    present: Mutex<Option<Incarnation>>,
    follower: Mutex<Option<Follower>>,
    /// Fires when the engine is dropped, and ends the monitors of its health checks.
    pub(super) gone: CancellationToken,
}

/// The membership that is in the group.
struct Incarnation {
    membership: u64,
    token: Token,
    entry: Stamp,
}

impl GroupCallers {
    /// Calls `follower` at each later change of the member entry.
    pub(super) fn follow(&self, follower: Follower) {
        *lock(&self.follower) = Some(follower);
    }

    fn notify(&self, presence: Presence) {
        if let Some(follower) = &*lock(&self.follower) {
            follower(presence);
        }
    }

    /// The incarnation of `membership`, while it is in the group.
    pub(super) fn incarnation(&self, membership: u64) -> Option<Token> {
        lock(&self.present).as_ref().filter(|it| it.membership == membership).map(|it| it.token)
    }
}

impl Drop for GroupCallers {
    fn drop(&mut self) {
        self.gone.cancel();
    }
}

impl Driver for State {
    type Callers = GroupCallers;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let callers = &engine.callers;
        let shared = engine.shared();
        let group = engine.name();
        match delivery {
            Delivery::Rejected { caller, error } => callers.joins.answer(caller, Err(error)),
            Delivery::Updated { caller, result } => callers.changes.answer(caller, result),
            Delivery::Left { caller } => callers.changes.answer(caller, Ok(())),
            Delivery::Entered { membership, stamp, caller } => {
                let base = life.map_or(0, |life| life.token_base());
                let token = Token::new(stamp.created().as_u64().saturating_add(base));
                *lock(&callers.present) = Some(Incarnation { membership, token, entry: stamp.clone() });
                callers.notify(Presence::Entered(stamp));
                log::info!(group = %Visible(group), incarnation = %token, "joined");
                shared.emit(Event::Joined { group: group.as_str().to_owned(), incarnation: token });
                if let Some((caller, profile)) = caller {
                    callers
                        .joins
                        .answer(caller, Ok(Membership::new(Arc::clone(engine), membership, *profile)));
                }
            }
            Delivery::Gone { membership, reason } => {
                let gone = lock(&callers.present).take_if(|it| it.membership == membership);
                let Some(Incarnation { token: incarnation, entry, .. }) = gone else { return };
                callers.notify(Presence::Gone(entry));
                let is_shutdown = reason == LossReason::Released && shared.is_shutting_down();
                let reason = if is_shutdown { LossReason::Shutdown } else { reason };
                log::info!(group = %Visible(group), %incarnation, %reason, "left");
                shared.emit(Event::Left { group: group.as_str().to_owned(), incarnation, reason });
            }
        }
    }
}
