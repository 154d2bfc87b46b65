//! The assignor's copy of the plan entry and of all records.
//!
//! The assignor loads the table when its term begins. After that only its own steps change it: a
//! step edits the table, and [`Table::write`] turns the edits into a transaction. If that fails,
//! the assignor drops the table and loads it again.

use std::collections::{BTreeMap, BTreeSet};

use super::numbering::{Comparison, Numbering};
use super::record::{
    Assigned, Budget, Granted, Keys, MAX_PARTITIONS, PlanRecord, Revoked, Scheme, decode_plan, encode_plan,
};
use super::tokens::{self, PAGE, PAGED, Pages};
use crate::defects::{Bug, planted};
use crate::engine::{SAMPLE, invariant};
use crate::error::{Error, ErrorKind};
use crate::group::MemberRecord;
use crate::names::Name;
use crate::spi::{Entry, Guard, Naming, Page, Revision, Stamp, Txn};

/// The holder and the grant of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Placement {
    /// An index into [`Table::holders`].
    pub(super) holder: usize,
    /// The token of the grant. A record does not store that of a revoked partition, which loads as
    /// 0.
    pub(super) token: u64,
    /// Whether that token is in a [page](super::tokens) instead of the record.
    pub(super) is_paged: bool,
    /// The step that has revoked the partition.
    pub(super) revoked_in: Option<u64>,
}

/// A member that has or had partitions. A node that restarts becomes a new holder. Most fields are
/// those of its [`Assigned`].
#[derive(Clone, Debug)]
pub(super) struct Holder {
    /// The name of its member's entry.
    pub(super) member: Name,
    stamp: Option<Stamp>,
    pub(super) profile: Vec<u8>,
    /// The node that the profile names.
    node: Option<String>,
    pub(super) keep_ms: u64,
    pub(super) wind_down_ms: u64,
    pub(super) evicted: bool,
    pub(super) standby: Vec<u32>,
    /// The partitions in its record, granted or revoked.
    pub(super) partitions: BTreeSet<u32>,
    /// The names that its member has yet to acknowledge, and an upper bound of their size.
    names: BTreeMap<u32, Name>,
    pub(super) name_bytes: usize,
    /// Its revoked partitions whose names were removed.
    removed: BTreeSet<u32>,
    /// When each step that its record mentions has revoked partitions.
    revoked_at_ms: BTreeMap<u64, u64>,
    /// The size of its stored record, without the names.
    bytes: usize,
}

/// The plan entry and all records, as they are once the latest step is committed.
#[derive(Clone, Debug)]
pub(super) struct Table {
    /// `None` while the store has no plan entry.
    plan_stamp: Option<Stamp>,
    pub(super) plan: PlanRecord,
    /// A revision that the store has reached. The next token is above it.
    reached: Revision,
    pub(super) holders: Vec<Holder>,
    by_member: BTreeMap<Name, usize>,
    pub(super) numbering: Numbering,
    /// `None` if the set is too small to need pages, so that the assignor has not read them.
    pub(super) pages: Option<Pages>,
    /// The placement of each partition; `None` for one without a holder.
    placements: Vec<Option<Placement>>,
    /// The holders whose records the next step writes.
    touched: BTreeSet<usize>,
    /// The step changes the counts in the plan entry, so it is written even without a record.
    plan_changed: bool,
}

impl Table {
    /// Builds the table from the plan entry and all records, which were read at the revision
    /// `reached` or later.
    pub(super) fn load(plan: Option<&Entry>, entries: &[Entry], reached: Revision) -> Result<Self, Error> {
        let record = plan.map(decode_plan).transpose()?.unwrap_or_default();
        let mut table = Self {
            plan_stamp: plan.map(|entry| entry.stamp().clone()),
            placements: vec![None; record.count.min(MAX_PARTITIONS) as usize],
            plan: record,
            reached,
            holders: Vec::new(),
            by_member: BTreeMap::new(),
            numbering: Numbering::default(),
            pages: None,
            touched: BTreeSet::new(),
            plan_changed: false,
        };
        let mut budget = Budget::default();
        for entry in entries {
            let record = budget.assigned(entry)?;
            if plan.is_none() {
                // An operator has deleted the plan entry, so the records determine the count.
                table.resize(record.count().max(table.plan.count));
            }
            let holder = table.holder(entry.key().name());
            table.holders[holder].load(&record, entry);
            for (partition, token) in record.grants() {
                let placement = Placement { holder, token, is_paged: token == PAGED, revoked_in: None };
                table.put(entry, partition, placement)?;
            }
            for Revoked { step, set, .. } in &record.revoked {
                let placement = Placement { holder, token: 0, is_paged: false, revoked_in: Some(*step) };
                set.iter().try_for_each(|at| table.put(entry, *at, placement))?;
            }
        }
        Ok(table)
    }

    /// Takes the tokens of the paged grants from the `entries` of all pages.
    pub(super) fn load_pages(&mut self, entries: &[Entry]) {
        for (partition, token) in tokens::in_pages(entries) {
            if let Some(Some(placement)) = self.placements.get_mut(partition as usize)
                && placement.is_paged
            {
                placement.token = token;
            }
        }
        self.pages = Some(Pages::load(entries));
    }

    fn put(&mut self, entry: &Entry, partition: u32, placement: Placement) -> Result<(), Error> {
        let error = |reason: &str| {
            Error::new(ErrorKind::Corrupt, "read an entry of partitions").on(entry.key()).because(
                format_args!("partition {partition} {reason}; assigning stops until this is repaired"),
            )
        };
        let stored =
            self.placements.get_mut(partition as usize).ok_or_else(|| error("is beyond the count"))?;
        if stored.is_some() {
            return Err(error("is in two records"));
        }
        *stored = Some(placement);
        self.holders[placement.holder].partitions.insert(partition);
        Ok(())
    }

    /// The index of the holder for `member`. Adds a holder if there is none.
    pub(super) fn holder(&mut self, member: &Name) -> usize {
        let next = self.holders.len();
        let holder = *self.by_member.entry(member.clone()).or_insert(next);
        if holder == next {
            self.holders.push(Holder {
                member: member.clone(),
                stamp: None,
                profile: Vec::new(),
                node: None,
                keep_ms: 0,
                wind_down_ms: 0,
                evicted: false,
                standby: Vec::new(),
                partitions: BTreeSet::new(),
                names: BTreeMap::new(),
                name_bytes: 0,
                removed: BTreeSet::new(),
                revoked_at_ms: BTreeMap::new(),
                bytes: 0,
            });
        }
        holder
    }

    pub(super) fn index_of(&self, member: &Name) -> Option<usize> {
        self.by_member.get(member).copied()
    }

    /// Whether most holders are past members. Each step visits them until the table is loaded again.
    pub(super) fn is_cluttered(&self) -> bool {
        self.holders.len() > 2 * self.stamps().count() + 64
    }

    /// The stamps of the records, as they were last read or written.
    pub(super) fn stamps(&self) -> impl Iterator<Item = &Stamp> {
        self.holders.iter().filter_map(|holder| holder.stamp.as_ref())
    }

    pub(super) fn placements(&self) -> &[Option<Placement>] {
        &self.placements
    }

    pub(super) fn placement(&self, partition: u32) -> Option<Placement> {
        self.placements[partition as usize]
    }

    pub(super) fn check_invariants(&self) {
        invariant(
            self.placements.len() == self.plan.count as usize,
            "a table has one placement for each partition",
        );
        invariant(self.touched.is_empty(), "an assignor sends each record that it has changed");
        for (partition, placement) in (0..).zip(&self.placements).take(SAMPLE) {
            let holders = self.holders.iter().enumerate().take(SAMPLE);
            let mut listing = holders.filter(|(_, holder)| holder.partitions.contains(&partition));
            invariant(
                listing.all(|(index, _)| placement.is_some_and(|placement| placement.holder == index)),
                "a partition is in at most one record",
            );
            invariant(
                placement
                    .is_none_or(|placement| self.holders[placement.holder].partitions.contains(&partition)),
                "a partition that has a holder is in the record of that holder",
            );
        }
    }

    /// The number of the next step. It never repeats, even if a rollback restores an older plan
    /// entry.
    pub(super) fn next_seq(&self) -> u64 {
        self.plan.seq.max(self.reached.as_u64()) + 1
    }

    // One step ------------------------------------------------------------------------------------

    pub(super) fn touch(&mut self, holder: usize) {
        self.touched.insert(holder);
    }

    pub(super) fn touched(&self) -> &BTreeSet<usize> {
        &self.touched
    }

    /// How many records and pages the step writes.
    pub(super) fn entries(&self) -> usize {
        self.touched.len() + self.pages.as_ref().map_or(0, Pages::changes)
    }

    /// How many more records the step writes if it touches `holder`. `None` stands for a new one.
    pub(super) fn added_by(&self, holder: Option<usize>) -> usize {
        usize::from(holder.is_none_or(|holder| !self.touched.contains(&holder)))
    }

    /// The size of the record of `holder`, if the step ended now.
    pub(super) fn record_bytes(&self, holder: usize) -> usize {
        self.record(&self.holders[holder], self.next_seq()).encode().len()
    }

    pub(super) fn is_changed(&self) -> bool {
        self.plan_changed || self.entries() > 0
    }

    /// Sets the number of partitions. It does not shrink below a partition that still has a holder.
    pub(super) fn resize(&mut self, count: u32) {
        let held = self.holders.iter().filter_map(|holder| holder.partitions.last()).max();
        let count = count.min(MAX_PARTITIONS).max(held.map_or(0, |last| last + 1));
        if count != self.plan.count {
            self.plan.count = count;
            self.placements.resize(count as usize, None);
            self.plan_changed = true;
        }
    }

    /// Records that all members know `grown` partitions.
    pub(super) fn set_known_to_all(&mut self, grown: u32) {
        self.plan_changed |= grown != self.plan.known_to_all();
        self.plan.grown = Some(grown);
    }

    /// Makes this a named set for good, with room for all numbers that names have.
    pub(super) fn use_names(&mut self) {
        self.plan_changed |= self.plan.scheme != Scheme::Named;
        self.plan.scheme = Scheme::Named;
        self.plan.grown = None;
        self.resize(self.numbering.count());
    }

    /// Changes the numbers of up to `room` names. Returns whether any has changed.
    pub(super) fn renumber(&mut self, found: &Comparison, room: usize) -> bool {
        let is_changed = self.numbering.update(found, &self.placements, room);
        self.resize(self.numbering.count());
        is_changed
    }

    /// Leaves the names of the grants up to step `seq` out of the next record of `holder`.
    pub(super) fn forget_names(&mut self, holder: usize, seq: u64) {
        let holder = &mut self.holders[holder];
        let placement = |partition: u32| self.placements.get(partition as usize).copied().flatten();
        holder.names.retain(|partition, _| {
            placement(*partition).is_some_and(|it| it.token > seq && it.revoked_in.is_none())
        });
        holder.name_bytes = holder.names.values().map(stored_size).sum();
    }

    /// Gives `partition` to `holder` under a new token.
    pub(super) fn grant(&mut self, partition: u32, holder: usize) {
        let before = self.placements[partition as usize].map(|placement| placement.holder);
        self.free(partition);
        let moves = |before: usize| !self.holders[before].is_same_node(&self.holders[holder]);
        if before.is_some_and(|before| before != holder && moves(before)) {
            self.plan.moves = self.plan.moves.saturating_add(1);
        }
        self.touch(holder);
        self.holders[holder].partitions.insert(partition);
        if let Some(name) = self.numbering.name_of(partition) {
            self.holders[holder].names.insert(partition, name.clone());
            self.holders[holder].name_bytes += stored_size(name);
        }
        self.placements[partition as usize] =
            Some(Placement { holder, token: self.next_seq(), is_paged: false, revoked_in: None });
    }

    /// Takes `partition` out of the record that has it.
    pub(super) fn free(&mut self, partition: u32) {
        if let Some(placement) = self.placements[partition as usize].take() {
            self.holders[placement.holder].partitions.remove(&partition);
            self.holders[placement.holder].names.remove(&partition);
            self.holders[placement.holder].removed.remove(&partition);
            self.touch(placement.holder);
        }
    }

    /// Asks the holder of `partition` to stop it. `wall_ms` is the time of the step.
    pub(super) fn revoke(&mut self, partition: u32, wall_ms: u64) {
        let seq = self.next_seq();
        if let Some(placement) = &mut self.placements[partition as usize] {
            placement.revoked_in = Some(seq);
            placement.is_paged = false;
            let holder = placement.holder;
            self.holders[holder].revoked_at_ms.insert(seq, wall_ms);
            self.touch(holder);
        }
    }

    /// Tells `holder` that the name of `partition`, which is revoked, was removed.
    pub(super) fn mark_removed(&mut self, partition: u32, holder: usize) {
        self.holders[holder].removed.insert(partition);
        self.touch(holder);
    }

    /// Revokes all partitions of `holder`, and makes it end their grants at once.
    pub(super) fn evict(&mut self, holder: usize, wall_ms: u64) {
        for partition in self.holders[holder].partitions.clone() {
            self.revoke(partition, wall_ms);
        }
        self.holders[holder].evicted = true;
    }

    /// The small sets of `holder` beyond the newest `kept` ones, by their tokens.
    pub(super) fn surplus_sets(&self, holder: usize, kept: usize) -> Vec<Granted> {
        let holder = &self.holders[holder];
        if holder.partitions.len() <= kept || self.pages.is_none() {
            return Vec::new();
        }
        let mut sets = self.record(holder, 0).granted;
        sets.retain(|granted| granted.token != PAGED && granted.set.len() <= PAGE as usize);
        sets.truncate(sets.len().saturating_sub(kept));
        sets
    }

    /// Moves the token of `partition` from its record into its page.
    pub(super) fn page_out(&mut self, partition: u32) {
        let Some(pages) = &mut self.pages else { return };
        let Some(placement) = &mut self.placements[partition as usize] else { return };
        placement.is_paged = true;
        pages.change(partition / PAGE);
        self.touched.insert(placement.holder);
    }

    /// Ends the step, and returns its transaction. That guards `leader`, compares and writes the
    /// plan entry, and writes the touched records. It deletes the empty records of dead holders.
    pub(super) fn write(
        &mut self,
        leader: Guard,
        keys: &Keys,
        value_max: usize,
        is_dead: impl Fn(&Holder) -> bool,
    ) -> Write {
        let seq = self.next_seq();
        self.plan.seq = seq;
        self.plan_changed = false;
        let mut txn = self.write_plan(leader, keys);
        let mut records = Vec::new();
        for index in std::mem::take(&mut self.touched) {
            let holder = &self.holders[index];
            if holder.partitions.is_empty() && is_dead(holder) {
                if let Some(stamp) = &holder.stamp {
                    txn = txn.delete(stamp.clone());
                    records.push(index);
                }
                continue;
            }
            let mut record = self.record(holder, seq);
            let mut value = record.encode();
            if value.len() > value_max && is_dead(holder) {
                // Partitions can leave a record that has no byte to spare. Its tokens are of no use.
                let mut set = Vec::from_iter(record.grants().map(|(partition, _)| partition));
                set.sort_unstable();
                record.granted = vec![Granted { token: PAGED, set }];
                value = record.encode();
            }
            let holder = &mut self.holders[index];
            holder.note_record(&record, value.len());
            records.push(index);
            txn = match &holder.stamp {
                Some(stamp) => txn.update(stamp.clone(), value),
                None => {
                    txn.create_persistent(keys.assigned.key(holder.member.clone()), value, Naming::Reusable)
                }
            };
        }
        if let Some(pages) = &mut self.pages {
            txn = pages.write(txn, keys, &self.placements);
        }
        Write { txn: self.numbering.write(txn, keys), holders: records }
    }

    fn write_plan(&self, leader: Guard, keys: &Keys) -> Txn {
        let txn = Txn::new().granting();
        let txn = if planted(Bug::LeaderNotCompared) { txn } else { txn.guard(leader) };
        match &self.plan_stamp {
            Some(stamp) if is_plan_unchecked() => {
                txn.read_back(stamp.key().collection().clone(), Page::by_name(1))
            }
            Some(stamp) => txn.update(stamp.clone(), encode_plan(&self.plan)),
            None => txn.create_persistent(keys.plan.clone(), encode_plan(&self.plan), Naming::Reusable),
        }
    }

    fn record(&self, holder: &Holder, seq: u64) -> Assigned {
        let mut granted: BTreeMap<u64, Vec<u32>> = BTreeMap::new();
        let mut revoked: BTreeMap<u64, Vec<u32>> = BTreeMap::new();
        for partition in &holder.partitions {
            let Some(placement) = self.placements[*partition as usize] else { continue };
            match placement.revoked_in {
                None if placement.is_paged => granted.entry(PAGED).or_default().push(*partition),
                None => granted.entry(placement.token).or_default().push(*partition),
                Some(step) => revoked.entry(step).or_default().push(*partition),
            }
        }
        let at_ms = |step: u64| holder.revoked_at_ms.get(&step).copied().unwrap_or(0);
        Assigned {
            seq,
            profile: holder.profile.clone(),
            keep_ms: holder.keep_ms,
            wind_down_ms: holder.wind_down_ms,
            evicted: holder.evicted,
            granted: granted.into_iter().map(|(token, set)| Granted { token, set }).collect(),
            revoked: revoked
                .into_iter()
                .map(|(step, set)| Revoked { step, set, at_ms: at_ms(step) })
                .collect(),
            standby: holder.standby.clone(),
            names: holder.names.clone(),
            removed: holder.removed.iter().copied().collect(),
        }
    }

    /// Takes the new stamps of the plan entry and of the records of `holders`.
    pub(super) fn on_committed(&mut self, holders: &[usize], revision: Revision, stamps: Vec<Option<Stamp>>) {
        self.reached = self.reached.max(revision);
        let mut stamps = stamps.into_iter();
        self.plan_stamp = match self.plan_stamp.take() {
            Some(stamp) if is_plan_unchecked() => Some(stamp),
            _ => stamps.next().flatten(),
        };
        for (holder, stamp) in holders.iter().zip(&mut stamps) {
            if stamp.is_none() {
                // The next process of that node would count as the standby.
                self.holders[*holder].standby.clear();
            }
            self.holders[*holder].stamp = stamp;
        }
        if let Some(pages) = &mut self.pages {
            pages.on_committed(&mut stamps);
        }
        self.numbering.on_committed(stamps);
    }
}

impl Holder {
    fn load(&mut self, record: &Assigned, entry: &Entry) {
        self.stamp = Some(entry.stamp().clone());
        self.note_record(record, entry.value().len());
        self.removed = record.removed.iter().copied().collect();
        self.set_profile(&record.profile);
        self.keep_ms = record.keep_ms;
        self.wind_down_ms = record.wind_down_ms;
        self.evicted = record.evicted;
        self.standby.clone_from(&record.standby);
        self.names.clone_from(&record.names);
    }

    /// Takes note of its `record`, which has this many `bytes`.
    fn note_record(&mut self, record: &Assigned, bytes: usize) {
        self.revoked_at_ms = record.revoked.iter().map(|revoked| (revoked.step, revoked.at_ms)).collect();
        self.bytes = bytes.saturating_sub(record.names.values().map(|name| name.as_str().len() + 1).sum());
    }

    /// The size that its record has at most with this `profile`, once the member has acknowledged all names.
    pub(super) fn lasting_bytes(&self, profile: &[u8]) -> usize {
        self.bytes + self.growth_by(profile)
    }

    /// By how much the record grows if a grant stores this `profile`.
    pub(super) fn growth_by(&self, profile: &[u8]) -> usize {
        profile.len().saturating_sub(self.profile.len())
    }

    pub(super) fn knows_of_removal(&self, partition: u32) -> bool {
        self.removed.contains(&partition)
    }

    /// Sets the profile to the value of the member entry.
    pub(super) fn set_profile(&mut self, profile: &[u8]) {
        if self.profile != profile {
            let record: Option<MemberRecord> = serde_json::from_slice(profile).ok();
            self.node = record.map(|record| record.node().to_owned());
            self.profile = profile.to_vec();
        }
    }

    /// Whether both are members of one node. A partition that passes between them has not moved.
    fn is_same_node(&self, other: &Self) -> bool {
        self.node.is_some() && self.node == other.node
    }

    /// Whether the store has its record.
    pub(super) fn is_stored(&self) -> bool {
        self.stamp.is_some()
    }
}

/// The writes of one step.
#[derive(Debug)]
pub(super) struct Write {
    pub(super) txn: Txn,
    /// The holders whose records `txn` writes or deletes after the plan entry, in that order.
    pub(super) holders: Vec<usize>,
}

/// The most bytes that `name` takes in a record, with its length and its number.
pub(super) fn stored_size(name: &Name) -> usize {
    name.as_str().len() + 5
}

/// Whether a defect is planted whose steps neither compare nor write the plan entry.
fn is_plan_unchecked() -> bool {
    [Bug::LeaderNotCompared, Bug::LateStepAssumedLost, Bug::OldTableKept].into_iter().any(planted)
}

#[cfg(test)]
mod tests {
    use super::{MAX_PARTITIONS, Table};
    use crate::error::ErrorKind;
    use crate::names::{Key, Name};
    use crate::partition::record::{Assigned, Granted, Keys, PlanRecord, Revoked, encode_plan};
    use crate::spi::{Entry, Guard, Operation, Revision, Stamp};
    use bytes::Bytes;

    fn stamp(key: Key, revision: u64) -> Stamp {
        Stamp::new(key, Revision::new(revision), Revision::new(revision), Bytes::new())
    }

    fn keys() -> Keys {
        Keys::new(&Name::parse("p").unwrap())
    }

    fn plan(seq: u64, count: u32) -> Entry {
        let record = PlanRecord { seq, count, ..PlanRecord::default() };
        Entry::new(stamp(keys().plan, 9), encode_plan(&record), None)
    }

    fn record(member: &str, granted: &[u32], revoked: &[u32]) -> Entry {
        let record = Assigned {
            seq: 5,
            granted: vec![Granted { token: 5, set: granted.to_vec() }],
            revoked: vec![Revoked { step: 5, set: revoked.to_vec(), at_ms: 0 }],
            ..Assigned::default()
        };
        let key = keys().assigned.key(Name::internal(member));
        Entry::new(stamp(key, 8), record.encode(), None)
    }

    #[test]
    fn records_that_contradict_each_other_are_refused() {
        let load = |entries: &[Entry]| Table::load(Some(&plan(5, 4)), entries, Revision::new(9));
        assert!(load(&[record("a-1", &[0, 1], &[]), record("b-1", &[2], &[3])]).is_ok());
        for other in [record("b-1", &[1], &[]), record("b-1", &[], &[1]), record("b-1", &[4], &[])] {
            let error = load(&[record("a-1", &[0, 1], &[]), other]).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Corrupt);
        }
    }

    #[test]
    fn a_plan_that_was_deleted_has_as_many_partitions_as_the_records_name() {
        let table = Table::load(None, &[record("a-1", &[0], &[6])], Revision::new(70)).unwrap();
        assert_eq!((table.placements().len(), table.next_seq()), (7, 71));
    }

    #[test]
    fn a_step_compares_the_leader_and_the_plan_and_its_number_is_larger_than_any_before() {
        let mut table =
            Table::load(Some(&plan(100, 4)), &[record("a-1", &[0, 1], &[])], Revision::new(70)).unwrap();
        let leader = stamp(keys().plan, 3);
        assert_eq!(table.next_seq(), 101);
        let target = table.holder(&Name::internal("b-1"));
        table.grant(1, target);
        let step = table.write(Guard::Held(leader.clone()), &keys(), usize::MAX, |_| false);
        assert_eq!(step.txn.guards(), [Guard::Held(leader)]);
        assert!(step.txn.is_granting());
        let kinds: Vec<bool> = step
            .txn
            .operations()
            .iter()
            .map(|operation| matches!(operation, Operation::Update { .. }))
            .collect();
        assert_eq!(
            kinds,
            [true, true, false],
            "it updates the plan entry and the old holder's record, and creates that of the new holder"
        );
        table.on_committed(
            &step.holders,
            Revision::new(500),
            vec![Some(stamp(keys().plan, 500)), None, None],
        );
        assert_eq!(table.next_seq(), 501, "the number is above the revision of the commit");
        assert_eq!(table.plan.moves, 1);
    }

    #[test]
    fn a_partition_that_returns_to_its_restarted_node_has_not_moved() {
        let entries = [record("a-1", &[0, 1], &[])];
        let mut table = Table::load(Some(&plan(5, 2)), &entries, Revision::new(9)).unwrap();
        let holders = ["a-1", "a-2", "b-1"].map(|member| table.holder(&Name::internal(member)));
        for (holder, node) in holders.into_iter().zip(["a", "a", "b"]) {
            let profile = format!(r#"{{"node":"{node}","weight":1,"ready":true}}"#);
            table.holders[holder].set_profile(profile.as_bytes());
        }
        table.grant(0, holders[1]);
        assert_eq!(table.plan.moves, 0);
        table.grant(1, holders[2]);
        assert_eq!(table.plan.moves, 1);
    }

    #[test]
    fn a_plan_whose_next_token_would_wrap_or_that_has_too_many_partitions_is_corrupt() {
        for plan in [plan(u64::MAX, 4), plan(5, u32::MAX)] {
            let loaded = Table::load(Some(&plan), &[], Revision::new(9));
            assert_eq!(loaded.map(drop).unwrap_err().kind(), ErrorKind::Corrupt);
        }
    }

    #[test]
    fn many_short_records_that_unpack_to_gigabytes_are_corrupt() {
        if crate::fuzz::passed_with_limits() {
            return;
        }
        let value = Assigned { standby: (0..MAX_PARTITIONS).collect(), ..Assigned::default() }.encode();
        let key = |member| keys().assigned.key(Name::internal(format!("m-{member}")));
        let entries: Vec<_> =
            (0..1_000).map(|member| Entry::new(stamp(key(member), 8), value.clone(), None)).collect();
        let loaded = Table::load(Some(&plan(5, 4)), &entries, Revision::new(9));
        assert_eq!(loaded.map(drop).unwrap_err().kind(), ErrorKind::Corrupt);
    }
}
