//! The side of a node: one watch of all wishes in each session.
//!
//! Drains and pauses become [`Commands`] for the engines. A wish for one of our grants is accepted by
//! deleting it under the fence of that grant. The operator withdraws a wish by deleting it too, so
//! exactly one of the two succeeds, and both know which.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::Instrument;

use super::record::{Action, Address, Record, Wish, collection};
use super::{Commands, Successor};
use crate::defects::{Bug, planted};
use crate::names::Key;
use crate::runtime::Backoff;
use crate::session::{Client, Control, Lifetime, Shared};
use crate::spi::{Entry, Revision, Stamp, Txn, WatchEvent, WatchStream, WatchTarget};
use crate::view::View;

/// Obeys wishes until the session is over.
///
/// The session has the name of its node by now. So either an operator finds the node and waits for
/// its confirmation, or the drain is older than the name, and the first snapshot shows it.
pub(crate) fn obey(shared: &Arc<Shared>, life: &Arc<Lifetime>) {
    let watch = life.session().watch(WatchTarget::Collection(collection()));
    let watcher = Watcher {
        shared: Arc::clone(shared),
        life: Arc::clone(life),
        view: View::default(),
        begun: BTreeMap::new(),
    };
    shared.runtime().spawn("wishes", Box::pin(watcher.run(watch).instrument(shared.span())));
}

struct Watcher {
    shared: Arc<Shared>,
    life: Arc<Lifetime>,
    view: View,
    /// The wishes that are dealt with. Dropping the guard tells their tasks that the wish is gone.
    begun: BTreeMap<(Key, Duty), DropGuard>,
}

impl Watcher {
    async fn run(mut self, mut watch: WatchStream) {
        loop {
            let event = tokio::select! {
                biased;
                () = self.life.over().cancelled() => return,
                event = watch.next() => event,
            };
            let Some(event) = event else { break };
            event.lineage().into_iter().for_each(|lineage| self.shared.observe(lineage));
            if matches!(event, WatchEvent::Snapshot { .. }) {
                // After a rollback, a wish can be back that was dealt with.
                self.begun.clear();
            }
            self.view.apply(event);
            if self.view.is_known() {
                self.act();
            }
        }
        // A watch ends only with its session.
        if !planted(Bug::WatchEndIgnored) {
            self.shared.control(Control::SessionLost { epoch: self.life.epoch() });
        }
    }

    fn act(&mut self) {
        let mut commands = Commands { are_current: true, ..Commands::default() };
        for wish in self.view.entries().filter(|entry| entry.owner().is_none()).filter_map(Wish::of) {
            commands.is_drained |= wish.drains(self.shared.identity().node.as_str());
            commands.paused.extend((wish.action == Action::Pause).then_some(wish.name));
        }
        // First, so that each engine takes this before any answer that is younger than a confirmation.
        self.shared.set_commands(self.life.epoch(), commands);

        self.begun.retain(|(key, _), _| self.view.get(key).is_some());
        for entry in self.view.entries() {
            for duty in [Duty::Answer, Duty::Withdraw] {
                let key = (entry.key().clone(), duty);
                if !self.begun.contains_key(&key)
                    && let Some(gone) = self.begin(entry, duty)
                {
                    self.begun.insert(key, gone.drop_guard());
                }
            }
        }
    }

    /// Starts a task if this process has that duty for the wish. `None` if it cannot tell yet.
    fn begin(&self, entry: &Entry, duty: Duty) -> Option<CancellationToken> {
        let (session, gone) = (self.life.session().id(), CancellationToken::new());
        let pending =
            || Pending { client: Client::of(&self.shared), stamp: entry.stamp().clone(), gone: gone.clone() };
        if duty == Duty::Withdraw {
            if entry.owner() == Some(session) && !planted(Bug::DroppedWishStays) {
                self.shared.runtime().spawn("own wish", Box::pin(pending().withdraw_when_unwanted()));
            }
        } else if let Some(Record { wish, address: Some(address) }) = Record::of(entry)
            && address.session == session.as_str()
        {
            if wish.action == Action::Confirm {
                // A watch need not show the entries of a collection in the order of their commits.
                self.view.entries().find(|order| address.entry.is(order.stamp()))?;
                self.shared.runtime().spawn("confirmation", Box::pin(pending().delete()));
            } else {
                self.shared.runtime().spawn("wish", Box::pin(pending().give_up(wish, address)));
            }
        }
        Some(gone)
    }
}

/// What a process can have to do about a wish. It has both duties if it asks itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Duty {
    Answer,
    Withdraw,
}

/// A wish in the store.
struct Pending {
    client: Arc<Client>,
    stamp: Stamp,
    /// Ends pauses only. The watch can show our own deletion before its commit is answered.
    gone: CancellationToken,
}

impl Pending {
    /// Accepts the wish and ends the grant.
    async fn give_up(self, wish: Wish, address: Address) {
        let successor = address
            .successor
            .and_then(|it| Some(Successor { candidate: it.key()?, created: Revision::new(it.created) }));
        let mut backoff = Backoff::urgent();
        loop {
            // The store can show us as the holder a moment before the engine knows.
            let held = self.client.shared().listeners().into_iter().find_map(|engine| {
                let mut grants = engine.grants().into_iter();
                Some((
                    engine,
                    grants.find(|(_, grant)| grant.stamp().is_some_and(|it| address.entry.is(it)))?,
                ))
            });
            if let Some((engine, (number, grant))) = held {
                let mut txn = grant.fence(Txn::new().delete(self.stamp.clone()));
                if let Some(successor) = &successor {
                    txn = txn.present(successor.candidate.clone());
                }
                match self.client.commit(txn).await {
                    Ok(outcome) if outcome.is_committed() || planted(Bug::WithdrawnWishObeyed) => {
                        tracing::info!(?wish, "obeying an operator");
                        return engine.give_up(number, successor);
                    }
                    refused => tracing::debug!(?refused, "cannot accept a wish"),
                }
            }
            if !self.is_there_after(&mut backoff).await {
                return;
            }
        }
    }

    /// Deletes a wish of our own session once its caller has gone (R5).
    async fn withdraw_when_unwanted(self) {
        if let Some(withdrawal) = self.client.shared().own_commands().withdrawal(self.stamp.key()) {
            tokio::select! {
                biased;
                () = self.gone.cancelled() => return,
                () = withdrawal.cancelled() => {}
            }
        }
        self.delete().await;
    }

    async fn delete(self) {
        let mut backoff = Backoff::urgent();
        while self.client.commit(Txn::new().delete(self.stamp.clone())).await.is_err()
            && self.is_there_after(&mut backoff).await
        {}
    }

    async fn is_there_after(&self, backoff: &mut Backoff) -> bool {
        self.gone.run_until_cancelled(backoff.wait(&**self.client.shared().runtime())).await.is_some()
    }
}
