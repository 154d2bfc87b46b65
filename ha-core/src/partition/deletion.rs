//! The protocol that deletes partitions which have no member.
//!
//! No guard says that a collection is empty, and a member joins without touching a shared entry.
//! But a partition runs only after an assignor was elected, which writes the tenure, and has
//! committed a step, which writes the plan entry. So a [`Survey`] reads those two entries *before*
//! it looks for members, and each transaction requires that both are unchanged and that no assignor
//! leads. A member that joins later either fails that guard, or has got nothing yet and begins with
//! an empty store. Earlier releases write the same entries, so this holds for them too.
//! Named members have an election of their own, which is checked in the same way.
//!
//! The first transaction deletes the version of the list, and the others require that there is none.
//! So a list that has lost names never counts as complete.
//!
//! Tokens keep growing without the plan entry. The number of a step is at most the revision of its
//! commit, and the next assignor counts from the revision of its own election.

use std::collections::BTreeSet;

use super::record::{Budget, Keys, Scheme, decode_plan};
use crate::defects::{Bug, planted};
use crate::election;
use crate::error::Error;
use crate::group::MemberRecord;
use crate::names::{Key, Name};
use crate::report::Reading;
use crate::spi::{Entry, Guard, Txn};

/// What the store has of the partitions of one name.
pub(crate) enum Survey {
    /// No entry.
    Absent,
    /// These nodes are members.
    InUse(BTreeSet<String>),
    /// These nodes are joining or leaving, and no other node is a member.
    Changing(BTreeSet<String>),
    /// The plan entry has counted further than the store, as after a copy from another store.
    /// Without that entry, tokens would go back.
    TokensAhead,
    /// These transactions delete all entries. Commit them in order, and stop at a conflict.
    Unused(Vec<Txn>),
}

impl Survey {
    pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Self, Error> {
        let keys = Keys::new(name);
        let lineage = reading.shared().lineage();
        let plan = reading.one(&keys.plan).await?;
        let mut guards = vec![as_read(keys.plan, plan.as_ref())];
        let mut entries = Vec::from_iter(plan.clone());
        for office in offices(name) {
            let tenure = reading.one(&office.tenure).await?;
            guards.extend([Guard::Absent(office.leader), as_read(office.tenure, tenure.as_ref())]);
            entries.extend(tenure);
        }
        let records = reading.all(&keys.assigned).await?;
        if let Some(used) = Self::find_users(reading, name, &records).await? {
            return Ok(used);
        }
        if plan.as_ref().is_some_and(|plan| is_ahead(plan, reading)) {
            return Ok(Self::TokensAhead);
        }
        // During the hold after a rollback, a member that the store has forgotten may still work.
        let mut preconditions = Txn::new().granting().asked_in(lineage);
        if !planted(Bug::DeletedUnguarded) {
            preconditions = guards.into_iter().fold(preconditions, Txn::guard);
        }
        // The checked entries come first here, so that the last transaction deletes them together.
        entries.extend(records);
        let version = reading.one(&keys.version).await?;
        for collection in [&keys.status, &keys.tokens, &keys.numbers, &keys.names] {
            entries.extend(reading.all(collection).await?);
        }
        entries.extend(version);
        let room =
            reading.shared().capabilities().operations_max.saturating_sub(preconditions.guards().len() + 1);
        let delete = |batch: &[Entry]| {
            let txn = batch.iter().map(|it| it.stamp().clone()).fold(preconditions.clone(), Txn::delete);
            let deletes_version = batch.iter().any(|entry| *entry.key() == keys.version);
            if deletes_version { txn } else { txn.absent(keys.version.clone()) }
        };
        let txns: Vec<Txn> = entries.chunks(room.max(3)).rev().map(delete).collect();
        Ok(if txns.is_empty() { Self::Absent } else { Self::Unused(txns) })
    }

    /// Looks for the entries that belong to sessions. Returns `None` if there is none.
    async fn find_users(reading: &Reading, name: &Name, records: &[Entry]) -> Result<Option<Self>, Error> {
        let keys = Keys::new(name);
        // An acknowledgement is created only while its member entry exists, and may outlast it. So
        // this order misses no member.
        let members = reading.all(&keys.members).await?;
        let acks = reading.all(&keys.acks).await?;
        let acks: BTreeSet<&Name> = acks.iter().map(|ack| ack.key().name()).collect();
        let mut nodes: BTreeSet<String> =
            members.iter().map(|member| node_of(member.key().name(), member.value())).collect();
        if members.iter().any(|member| acks.contains(member.key().name())) {
            return Ok(Some(Self::InUse(nodes)));
        }
        let mut budget = Budget::default();
        for member in acks {
            let record = records.iter().find(|record| record.key().name() == member);
            let record = record.and_then(|record| budget.assigned(record).ok()).unwrap_or_default();
            nodes.insert(node_of(member, &record.profile));
        }
        for office in offices(name) {
            let Some(election) = election::report::read_keys(reading, &office).await? else { continue };
            nodes.extend(election.leader.map(|leader| leader.node));
            nodes.extend(election.candidates.into_iter().map(|candidate| candidate.node));
        }
        Ok((!nodes.is_empty()).then_some(Self::Changing(nodes)))
    }
}

fn offices(name: &Name) -> [election::Keys; 2] {
    [Scheme::Numbered, Scheme::Named].map(|scheme| scheme.election(name))
}

/// The guard that `key` is as it was read.
fn as_read(key: Key, entry: Option<&Entry>) -> Guard {
    entry.map_or(Guard::Absent(key), |entry| Guard::Unchanged(entry.stamp().clone()))
}

/// Whether the latest step has a number that the store has not reached. An unreadable plan entry
/// has none, so a deletion also clears corrupt partitions.
fn is_ahead(plan: &Entry, reading: &Reading) -> bool {
    let reached = reading.report(()).as_of.revision.max(plan.stamp().modified().as_u64());
    decode_plan(plan).is_ok_and(|plan| plan.seq > reached)
}

/// The node in `profile`, or the name of the member entry if that is unreadable.
fn node_of(member: &Name, profile: &[u8]) -> String {
    serde_json::from_slice(profile).map_or_else(|_| member.to_string(), |record: MemberRecord| record.node)
}
