//! The members, as the watches of the assignor show them.

use super::Outputs;
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::group::is_drained;
use crate::names::Name;
use crate::partition::record::{Ack, Budget, Keys, MAX_PARTITIONS, Scheme, Stage};
use crate::partition::table::{Holder, Placement, Table};
use crate::spi::{Entry, Stamp, WatchEvent, WatchTarget};
use crate::view::View;

/// The ids of the watches.
const MEMBERS: u8 = 0;
const STATUS: u8 = 1;
const ACKS: u8 = 2;
const RECORDS: u8 = 3;
const NAMES: u8 = 4;

/// The collections that the assignor watches while it leads.
#[derive(Clone, Debug)]
pub(super) struct Watches {
    pub(super) keys: Keys,
    /// The scheme of the members that this assignor serves.
    pub(super) scheme: Scheme,
    are_running: bool,
    pub(super) members: View,
    /// The drains that operators have set.
    status: View,
    acks: View,
    pub(super) names: View,
    /// The records. Only the assignor should change them, so this view only reveals deletions.
    records: View,
    /// The records have had an event since the assignor last compared them with its table.
    records_changed: bool,
}

/// Which of its two session-owned entries a member has: the member entry and the acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Presence {
    /// Both. It can get partitions.
    Here,
    /// One, or both during a shutdown that winds down. It joins or leaves, and may still run partitions.
    Partial,
    /// Neither. Its session has ended, or it has stopped all partitions and left.
    Gone,
}

/// The entries of one holder, decoded once for each step.
pub(super) struct HolderState {
    pub(super) presence: Presence,
    pub(super) ack: Option<Ack>,
}

impl HolderState {
    /// Whether the holder has stopped `partition` since `step` revoked it.
    pub(super) fn has_stopped(&self, partition: u32, step: u64) -> bool {
        match &self.ack {
            None => false,
            Some(ack) if planted(Bug::BareAck) => ack.seq > 0,
            Some(ack) if planted(Bug::SilenceIsRelease) => {
                ack.except.is_empty() || ack.covers(partition, step)
            }
            Some(ack) => ack.covers(partition, step),
        }
    }

    /// Whether the holder has declared the grant in `placement` void.
    pub(super) fn refuses(&self, partition: u32, placement: Placement) -> bool {
        self.ack.as_ref().is_some_and(|ack| ack.refuses(partition, placement.token))
    }
}

impl Watches {
    pub(super) fn new(keys: Keys, scheme: Scheme) -> Self {
        Self {
            keys,
            scheme,
            are_running: false,
            members: View::default(),
            status: View::default(),
            acks: View::default(),
            names: View::default(),
            records: View::default(),
            records_changed: false,
        }
    }

    /// Starts or stops the watches.
    pub(super) fn run(&mut self, are_wanted: bool, out: &mut Outputs) {
        if are_wanted == self.are_running {
            return;
        }
        self.are_running = are_wanted;
        let Keys { members, status, acks, assigned, names, .. } = &self.keys;
        let names = (self.scheme == Scheme::Named).then_some((NAMES, names));
        for (watch_id, collection) in
            [(MEMBERS, members), (STATUS, status), (ACKS, acks), (RECORDS, assigned)].into_iter().chain(names)
        {
            out.push(if are_wanted {
                Output::Watch { watch_id, target: WatchTarget::Collection(collection.clone()) }
            } else {
                Output::Unwatch { watch_id }
            });
        }
        self.reset();
    }

    pub(super) fn are_running(&self) -> bool {
        self.are_running
    }

    /// The watches have ended with the session.
    pub(super) fn on_session_down(&mut self) {
        self.are_running = false;
        self.reset();
    }

    pub(super) fn reset(&mut self) {
        for view in [&mut self.members, &mut self.status, &mut self.acks, &mut self.names, &mut self.records]
        {
            view.reset();
        }
    }

    pub(super) fn on_event(&mut self, watch_id: u8, event: WatchEvent) {
        match watch_id {
            MEMBERS => self.members.apply(event),
            STATUS => self.status.apply(event),
            ACKS => self.acks.apply(event),
            NAMES => self.names.apply(event),
            _ => {
                self.records.apply(event);
                self.records_changed = true;
            }
        }
    }

    pub(super) fn are_known(&self) -> bool {
        self.members.is_known()
            && self.status.is_known()
            && self.acks.is_known()
            && (self.scheme == Scheme::Numbered || self.names.is_known())
    }

    pub(super) fn member(&self, member: &Name) -> Option<&Entry> {
        self.members.get(&self.keys.members.key(member.clone()))
    }

    pub(super) fn ack(&self, member: &Name) -> Option<&Entry> {
        self.acks.get(&self.keys.acks.key(member.clone()))
    }

    pub(super) fn is_drained(&self, node: &str) -> bool {
        Name::parse(node)
            .is_ok_and(|node| self.status.get(&self.keys.status.key(node)).is_some_and(is_drained))
    }

    pub(super) fn presence(&self, member: &Name) -> Presence {
        match (self.member(member), self.ack(member)) {
            (Some(_), Some(_)) => Presence::Here,
            (None, None) => Presence::Gone,
            (None, Some(_)) if planted(Bug::EvictedAtOnce) => Presence::Gone,
            _ => Presence::Partial,
        }
    }

    /// Whether a living process has been part of the running group. If not, this is a cold start,
    /// whichever records dead members have left.
    pub(super) fn has_started(&self, table: &Table) -> bool {
        let mut budget = Budget::default();
        table.holders.iter().any(|holder| self.presence(&holder.member) != Presence::Gone)
            || self.acks.entries().any(|entry| budget.ack(entry).is_some_and(|ack| ack.has_rejoined))
    }

    /// Whether a numbered member is present, or may still run a partition.
    pub(super) fn has_numbered_member(&self, table: &Table) -> bool {
        let is_named = |entry: &Entry| Ack::decode(entry).is_some_and(|ack| ack.scheme == Scheme::Named);
        let is_silent = |it: &Holder| self.member(&it.member).is_some() && self.ack(&it.member).is_none();
        !self.acks.entries().all(is_named) || table.holders.iter().any(is_silent)
    }

    pub(super) fn holder_states(&self, table: &Table) -> Vec<HolderState> {
        let mut budget = Budget::default();
        let state = |holder: &Holder| {
            let ack = self.ack(&holder.member).and_then(|entry| budget.ack(entry));
            let is_leaving = ack.as_ref().is_some_and(|ack| ack.stage == Stage::Leaving);
            HolderState {
                presence: if is_leaving { Presence::Partial } else { self.presence(&holder.member) },
                ack,
            }
        };
        table.holders.iter().map(state).collect()
    }

    /// Whether the latest events show that an operator has deleted a record of `table`.
    pub(super) fn notice_deleted_record(&mut self, table: Option<&Table>) -> bool {
        let has_news = std::mem::take(&mut self.records_changed);
        has_news && table.is_some_and(|table| table.stamps().any(|stamp| self.is_record_deleted(stamp)))
    }

    /// Whether the watch has passed the write of `stamp` and does not show that record.
    fn is_record_deleted(&self, stamp: &Stamp) -> bool {
        let view = &self.records;
        let is_there = view.get(stamp.key()).is_some_and(|entry| entry.stamp().is_same_incarnation(stamp));
        view.is_known() && stamp.modified() <= view.revision() && !is_there
    }

    /// Sets the number of partitions to the largest count that a member knows.
    pub(super) fn follow_counts(&self, table: &mut Table) {
        let mut budget = Budget::default();
        let acks = self.acks.entries().filter_map(|entry| budget.ack(entry));
        let acks: Vec<Ack> = acks.filter(|ack| ack.scheme == Scheme::Numbered).collect();
        let Some(largest) = acks.iter().map(|ack| ack.knows(&table.plan)).max() else { return };
        let grown = acks.iter().map(|ack| ack.grown).fold(table.plan.known_to_all(), u32::max);
        table.set_known_to_all(grown.min(largest).min(MAX_PARTITIONS));
        table.resize(largest);
    }
}
