//! Watches all commands during one session, and obeys those that concern this node.
//!
//! Drains and pauses become [`Commands`] for the engines. A node accepts a command for one of its
//! grants by deleting it under the fence of that grant. The operator withdraws a command by
//! deleting it too. So exactly one of the two succeeds, and both know which.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio_util::sync::{CancellationToken, DropGuard};

use super::record::{Action, Address, Command, Record, collection};
use super::{Commands, Successor};
use crate::defects::{Bug, planted};
use crate::log;
use crate::names::Key;
use crate::runtime::Backoff;
use crate::session::{Client, Control, Lifetime, Shared};
use crate::spi::{Entry, Revision, Stamp, Txn, WatchEvent, WatchStream, WatchTarget};
use crate::view::View;

/// Obeys commands until the session is over.
///
/// The session is registered by now. So either an operator finds the node and waits for its
/// confirmation, or the drain is older than the registration, and the first snapshot shows it.
pub(crate) fn obey(shared: &Arc<Shared>, life: &Arc<Lifetime>) {
    let watch = life.session().watch(WatchTarget::Collection(collection()));
    let watcher = Watcher {
        shared: Arc::clone(shared),
        life: Arc::clone(life),
        view: View::default(),
        begun: BTreeMap::new(),
    };
    shared.runtime().spawn("commands", shared.in_span(watcher.run(watch)));
}

struct Watcher {
    shared: Arc<Shared>,
    life: Arc<Lifetime>,
    view: View,
    /// The commands whose tasks have been started. Dropping a guard tells the task that its command
    /// is gone.
    begun: BTreeMap<(Key, Duty), DropGuard>,
}

impl Watcher {
    async fn run(mut self, mut watch: WatchStream) {
        loop {
            let event = tokio::select! {
                biased;
                () = self.life.lasting().over().cancelled() => return,
                event = watch.next() => event,
            };
            let Some(event) = event else { break };
            if let Some(lineage) = event.lineage() {
                self.shared.observe(lineage);
            }
            if matches!(event, WatchEvent::Snapshot { .. }) {
                // A rollback can restore a command that was already obeyed.
                self.begun.clear();
            }
            self.view.apply(event);
            if self.view.is_known() {
                self.act();
            }
        }
        // A watch ends only with its session.
        if planted(Bug::WatchEndIgnored) {
            return;
        }
        self.shared.control(Control::SessionLost { epoch: self.life.epoch() });
    }

    fn act(&mut self) {
        let mut commands = Commands { are_current: true, ..Commands::default() };
        for command in self.view.entries().filter(|entry| entry.owner().is_none()).filter_map(Command::of) {
            commands.is_drained |= command.drains(self.shared.identity().node.as_str());
            commands.paused.extend((command.action == Action::Pause).then_some(command.name));
        }
        // This comes first, so that each engine obeys before the node confirms that it does.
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

    /// Starts a task if this process has that duty for the command. Returns `None` if it cannot
    /// tell yet.
    fn begin(&self, entry: &Entry, duty: Duty) -> Option<CancellationToken> {
        let session = self.life.session().id();
        let gone = CancellationToken::new();
        let stored =
            || Stored { client: Client::of(&self.shared), stamp: entry.stamp().clone(), gone: gone.clone() };
        if duty == Duty::Withdraw {
            if planted(Bug::DroppedWishStays) {
                return Some(gone);
            }
            if entry.owner() == Some(session) {
                self.shared.runtime().spawn("own command", Box::pin(stored().withdraw_when_unwanted()));
            }
        } else if let Some(Record { command, address: Some(address) }) = Record::of(entry)
            && address.session == session.as_str()
        {
            if command.action == Action::Confirm {
                // A watch need not show the entries of a collection in the order of their commits.
                self.view.entries().find(|standing| address.entry.is(standing.stamp()))?;
                self.shared.runtime().spawn("confirmation", Box::pin(stored().delete()));
            } else {
                self.shared.runtime().spawn("command", Box::pin(stored().give_up(command, address)));
            }
        }
        Some(gone)
    }
}

/// A duty of a process for one command. A process that commands itself has both.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Duty {
    Answer,
    Withdraw,
}

/// A command in the store.
struct Stored {
    client: Arc<Client>,
    stamp: Stamp,
    /// Ends only the back-offs. The watch can show the own deletion before its commit is answered.
    gone: CancellationToken,
}

impl Stored {
    /// Accepts the command, then ends the grant.
    async fn give_up(self, command: Command, address: Address) {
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
                    Ok(_) if planted(Bug::WithdrawnWishObeyed) => return engine.give_up(number, successor),
                    Ok(outcome) if outcome.is_committed() => {
                        log::info!(wish = ?command, "obeying an operator");
                        return engine.give_up(number, successor);
                    }
                    refused => {
                        log::debug!(?refused, "cannot accept the command of an operator; trying again")
                    }
                }
            }
            if !self.is_there_after(&mut backoff).await {
                return;
            }
        }
    }

    /// Deletes a command of the own session once its caller has stopped waiting (R5).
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
