//! The cases in which the toolkit lets holders overlap, or tokens fall. There are no others.
//!
//! The cause of a case reports it, so a report that is missing fails a run instead of hiding a
//! defect. Keep each case as narrow as the manual states it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use ha_core::backend::lock;
use ha_core::spi::{Entry, Key, Operation, Revision, SessionId};
use ha_core::work_set::Claim;

use super::grants::{Held, Object};
use super::recorder::items::Numbers;
use super::world::cluster::{Cluster, NAMESPACE};
use super::world::store::server::CommitObserver;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Exception {
    /// An administrator has ended this session. Its process goes on until its next request.
    SessionEnded(SessionId),
    /// An administrator has deleted the entry that was created at this revision.
    EntryDeleted(u64),
    /// An administrator has deleted what ties partitions or claims to the process on this node of
    /// the world.
    OwnerDeleted(usize),
    /// An item was cancelled or removed. Its worker learns of that a moment later.
    ItemWithdrawn { set: String, id: String },
    /// A worker has asked to complete an item. Its claim stays valid until the answer, so that it can
    /// retry. Meanwhile the item may be added and claimed again.
    CompletionSent { set: String, id: String },
    /// The user has let these partitions move by force, so only their tokens protect them.
    PartitionsForced(&'static str),
    /// An operator has given a semaphore this many permits, whatever its callers pass.
    PermitsSet(u32),
    /// A copy was written over the state of `cas`, which only running nodes can detect.
    StateOverwritten,
    /// The token base was raised beside running nodes, which learn of it one by one, and the store
    /// may lose it. No holders overlap.
    TokenBaseRaised,
    /// Both stores of this election have rolled back, so its tokens can repeat. No terms overlap.
    BothStoresRolledBack(&'static str),
}

/// The cases that a run has had, each with the largest token that it covers.
#[derive(Debug, Default)]
pub(crate) struct Exceptions(Mutex<BTreeMap<Exception, u64>>);

impl Exceptions {
    pub(crate) fn add(&self, exception: Exception) {
        self.add_up_to(exception, u64::MAX);
    }

    /// Adds a case that covers only the grants up to `token`.
    pub(crate) fn add_up_to(&self, exception: Exception, token: u64) {
        let mut cases = lock(&self.0);
        let covered = cases.entry(exception).or_default();
        *covered = token.max(*covered);
    }

    /// A rollback can restore an ended session. Its grants after `revision` count again.
    pub(crate) fn rolled_back(&self, revision: Revision) {
        for (exception, covered) in lock(&self.0).iter_mut() {
            if matches!(exception, Exception::SessionEnded(_)) {
                *covered = revision.as_u64().min(*covered);
            }
        }
    }

    pub(super) fn lets_overlap(&self, object: &Object) -> bool {
        self.any(|exception| match exception {
            Exception::PartitionsForced(name) => object.recipe == "partition" && object.name == *name,
            other => *other == Exception::StateOverwritten,
        })
    }

    /// Whether a token may be below an earlier one, which `is_own` if the same process had it.
    pub(super) fn lets_tokens_fall(&self, object: &Object, is_own: bool) -> bool {
        self.any(|exception| match exception {
            Exception::BothStoresRolledBack(name) => object.recipe == "election" && object.name == *name,
            Exception::TokenBaseRaised => !is_own,
            _ => false,
        }) || (self.lets_overlap(object) && !is_own)
    }

    /// The largest number of permits that an operator has set.
    pub(super) fn permits_set(&self) -> u32 {
        let number = |it: &Exception| if let Exception::PermitsSet(number) = it { *number } else { 0 };
        lock(&self.0).keys().map(number).max().unwrap_or(0)
    }

    fn any(&self, applies: impl Fn(&Exception) -> bool) -> bool {
        lock(&self.0).keys().any(applies)
    }
}

impl Cluster {
    /// Whether others may have `held` while its process still trusts it.
    pub(super) fn is_taken_away(&self, held: &Held) -> bool {
        let Object { recipe, name, part } = &held.object;
        let token = held.grant.token().as_u64();
        let cases = lock(&self.exceptions.0);
        let covers = |exception| cases.get(&exception).is_some_and(|covered| token <= *covered);
        let by_recipe = match *recipe {
            "partition" => covers(Exception::OwnerDeleted(held.process.node)),
            "claim" => {
                covers(Exception::OwnerDeleted(held.process.node))
                    || covers(Exception::ItemWithdrawn { set: name.clone(), id: part.clone() })
                    || covers(Exception::CompletionSent { set: name.clone(), id: part.clone() })
            }
            _ => covers(Exception::EntryDeleted(token)),
        };
        by_recipe || covers(Exception::SessionEnded(held.grant.session().clone()))
    }

    /// Ends the sessions of `node`, as an administrator would.
    pub(crate) fn end_sessions(&self, node: &str) {
        let faults = self.server.memory().faults();
        for session in faults.sessions(NAMESPACE, node) {
            self.exceptions.add(Exception::SessionEnded(session));
        }
        faults.expire(node);
    }

    /// The holder of `claim` is about to complete it.
    pub(crate) fn except_completion<T>(&self, claim: &Claim<T>) {
        let sent = Exception::CompletionSent { set: claim.name().to_owned(), id: claim.id().to_owned() };
        self.exceptions.add_up_to(sent, claim.token().as_u64());
    }

    /// An administrator is about to delete `entry`.
    pub(crate) fn except_deletion(&self, entry: &Entry) {
        self.exceptions.add(Exception::EntryDeleted(entry.created().as_u64()));
        self.except_withdrawal(entry.key(), self.server.memory().faults().revision(NAMESPACE));
    }

    fn except_withdrawal(&self, key: &Key, revision: Revision) {
        if let [work, set, .., item] = key.collection().segments()
            && (work.as_str(), item.as_str()) == ("work", "item")
        {
            let withdrawn = Exception::ItemWithdrawn { set: set.to_string(), id: key.name().to_string() };
            self.exceptions.add_up_to(withdrawn, revision.as_u64());
        }
    }
}

/// Finds the items that are cancelled or removed.
#[derive(Debug)]
pub(crate) struct Withdrawals(pub(crate) Arc<Cluster>);

impl CommitObserver for Withdrawals {
    fn committed(&self, _: &SessionId, operations: &[Operation], revision: Revision) {
        for operation in operations {
            let withdraws = match operation {
                Operation::Update { value, .. } => is_cancelled(value),
                other => matches!(other, Operation::Delete { .. }),
            };
            if withdraws {
                self.0.except_withdrawal(operation.key(), revision);
            }
        }
    }
}

/// A cancelled item is stored as done without a token.
fn is_cancelled(item: &[u8]) -> bool {
    matches!(Vec::from_iter(Numbers(item).take(8))[..], [1, 1, _, _, _, _, _, 0])
}
