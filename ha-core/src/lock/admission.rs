//! Decides whether an entry may hold its share, from the entries ahead of it in the queue.
//!
//! The holders of a lock are the longest prefix of its queue, by age, whose shares fit together: a
//! writer alone, readers with readers, permits up to their number. No entry passes one that waits,
//! so neither writers nor large weights starve.
//!
//! An entry that is in that prefix stays in it. Only older entries could push it out, and those can
//! only vanish or shrink. A lower number of permits applies only to later admissions.
//!
//! # Entries that disagree
//!
//! An entry *disagrees* if it is of another kind of lock, or if it has another number of permits
//! while none is set. The oldest entry decides who is right. An entry that disagrees with it is
//! refused, and its process withdraws it. Until then it counts against those behind it: another
//! kind blocks them, and a smaller number is theirs too. So the holders never exceed the number of
//! any of them, even if that entry is granted after all.

use super::record::{Kind, Record, Share};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::names::Key;
use crate::spi::{Entry, Page, Revision, Stamp};

/// How many older entries the first page of a reader has.
const READERS: usize = 63;

/// How many holders a lock has room for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Capacity {
    /// The lock as its callers in this process use it.
    pub(super) kind: Kind,
    /// The number of permits that was set, which overrides that of `kind`.
    pub(super) set: Option<u32>,
}

impl Capacity {
    pub(super) fn of(kind: Kind) -> Self {
        Self { kind, set: None }
    }

    /// The number of permits in force; 0 for another kind of lock.
    pub(super) fn permits(self) -> u64 {
        self.set.or(self.kind.permits()).unwrap_or(0).into()
    }

    /// Whether `share` fits when no other caller holds the lock.
    pub(super) fn can_hold(self, share: Share) -> bool {
        share.weight() <= self.permits()
    }

    /// Whether the entries of callers that use the lock as `other` agree with those of this process.
    pub(super) fn agrees_with(self, other: Kind) -> bool {
        other == self.kind || (self.set.is_some() && other.permits().is_some())
    }

    /// The size of the first page of an entry, itself included. Only a reader, or more permits than
    /// a page can hold, may need further pages.
    pub(super) fn page_size(self, share: Share) -> usize {
        match share {
            Share::Permits(_) => {
                let older = self.permits().saturating_sub(share.weight()) + 1;
                usize::try_from(older + 1).unwrap_or(Page::MAX_LIMIT)
            }
            Share::Read => READERS + 1,
            Share::Whole | Share::Nothing => 2,
        }
    }
}

/// A check of the queue ahead of one entry, from the youngest to the oldest. It may take several
/// pages.
#[derive(Clone, Debug)]
pub(super) struct Admission {
    capacity: Capacity,
    share: Share,
    /// The permits that the entry and those in `seen` leave free; `None` once they leave no room.
    room: Option<Room>,
    /// The entries so far that compete with the entry.
    seen: Vec<Stamp>,
    /// The creation of the oldest entry so far, beginning with the entry itself.
    last: Revision,
    agreement: Agreement,
}

#[derive(Clone, Copy, Debug)]
struct Room {
    used: u64,
    permits: u64,
}

/// What the entries so far say about who is right.
#[derive(Clone, Debug, Default)]
struct Agreement {
    /// Whether a check has found that the oldest entry agrees. The entry is never refused then.
    is_settled: bool,
    /// Whether any entry disagrees.
    is_disputed: bool,
    /// The youngest entry that agrees.
    ally: Option<Stamp>,
    /// The oldest entry so far, if it disagrees.
    opponent: Option<(Stamp, Mismatch)>,
}

/// How the oldest entry of a queue disagrees with this process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mismatch {
    node: String,
    theirs: Kind,
    ours: Kind,
}

impl Mismatch {
    /// The error, without its subject.
    pub(super) fn error(&self) -> Error {
        let Self { node, theirs, ours } = self;
        let advice = match (theirs, ours) {
            (Kind::Semaphore { .. }, Kind::Semaphore { .. }) => {
                "pass the same number, or set one for all nodes with `set_permits` or `hactl permits`"
            }
            _ => "use another name",
        };
        Error::new(ErrorKind::TypeMismatch, "queue for lock")
            .because(format_args!("node \"{node}\" uses it as {theirs}, this is {ours}; {advice}"))
    }
}

#[derive(Debug)]
pub(super) enum Verdict {
    /// Nothing blocks the entry.
    Admitted,
    /// These are the youngest entries that together leave no room. They block the entry for as long
    /// as all of them exist unchanged. There are none if its share exceeds the number of permits.
    Blocked(Vec<Stamp>),
    /// Like `Blocked`, but some entries ahead disagree. So these need not be right ahead of the entry.
    Disputed(Vec<Stamp>),
    /// All entries ahead disagree.
    Refused(Mismatch),
    /// The page has ended too early. The entries that were created up to this revision decide.
    Undecided(Revision),
}

impl Admission {
    /// Begins the check of an entry that takes `share` and was created at `created`.
    pub(super) fn new(capacity: Capacity, share: Share, created: Revision) -> Self {
        let room = Room { used: share.weight(), permits: capacity.permits() };
        let room = capacity.can_hold(share).then_some(room);
        Self { capacity, share, room, seen: Vec::new(), last: created, agreement: Agreement::default() }
    }

    /// Passes on whether an earlier check of the same entry [was accepted](Self::is_accepted).
    pub(super) fn accepted(mut self, is_accepted: bool) -> Self {
        self.agreement.is_settled = is_accepted;
        self
    }

    /// Whether this check or an earlier one has found that the oldest entry agrees.
    pub(super) fn is_accepted(&self) -> bool {
        self.agreement.is_settled
    }

    /// Whether the check still applies to an entry that takes `share` of `capacity`.
    pub(super) fn is_about(&self, capacity: Capacity, share: Share) -> bool {
        self.capacity == capacity && self.share == share
    }

    pub(super) fn share(&self) -> Share {
        self.share
    }

    /// Checks the next `older` entries, youngest first. `is_own_grant` tells the entries that this
    /// process holds.
    pub(super) fn check<'a>(
        &mut self,
        older: impl IntoIterator<Item = &'a Entry>,
        has_more: bool,
        is_own_grant: impl Fn(&Key) -> bool,
    ) -> Result<Verdict, Error> {
        for entry in older {
            let other = Record::decode(entry)?;
            self.last = entry.created();
            if other.share == Share::Nothing {
                // The writer of a release notice was first in the queue, so nothing is ahead of it.
                return Ok(self.conclude());
            }
            let agrees = self.note_agreement(entry, &other);
            if !agrees && planted(Bug::RefusedEntryFailsOthers) {
                self.agreement =
                    Agreement { opponent: self.agreement.opponent.take(), ..Agreement::default() };
                return Ok(self.conclude());
            }
            if agrees && self.reads_beside(other.share) {
                // No writer is ahead of a reader that holds the lock.
                if is_own_grant(entry.key()) {
                    return Ok(self.conclude());
                }
                continue;
            }
            self.count(entry, &other, agrees);
            // In a dispute, only the oldest entry can tell whether this one may wait.
            if self.room.is_none() && !self.agreement.is_disputed {
                return Ok(Verdict::Blocked(std::mem::take(&mut self.seen)));
            }
        }
        // By the contract, no two session-owned entries of a queue are created at one revision.
        let next = Revision::new(self.last.as_u64().saturating_sub(1));
        Ok(if has_more { Verdict::Undecided(next) } else { self.conclude() })
    }

    /// Returns whether `other`, the record of the oldest entry so far, agrees.
    fn note_agreement(&mut self, entry: &Entry, other: &Record) -> bool {
        let agreement = &mut self.agreement;
        if self.capacity.agrees_with(other.kind()) {
            agreement.ally.get_or_insert_with(|| entry.stamp().clone());
            agreement.opponent = None;
            return true;
        }
        let mismatch = Mismatch { node: other.node.clone(), theirs: other.kind(), ours: self.capacity.kind };
        agreement.opponent = Some((entry.stamp().clone(), mismatch));
        agreement.is_disputed = true;
        false
    }

    fn reads_beside(&self, other: Share) -> bool {
        if planted(Bug::ReadersPassWriters) {
            return self.share == Share::Read;
        }
        self.share == Share::Read && other == Share::Read
    }

    /// Takes the share of a competing entry from the room. Only semaphores have any left then.
    fn count(&mut self, entry: &Entry, other: &Record, agrees: bool) {
        let Some(Room { used, permits }) = self.room.take() else { return };
        self.seen.push(entry.stamp().clone());
        let Some((_, theirs)) = self.capacity.kind.permits().zip(other.kind().permits()) else { return };
        let used = used + weight_of(other.share);
        let permits = if agrees { permits } else { permits.min(theirs.into()) };
        self.room = (used <= permits).then_some(Room { used, permits });
    }

    /// The verdict once the oldest entry has been seen.
    fn conclude(&mut self) -> Verdict {
        let agreement = &mut self.agreement;
        if let Some((opponent, mismatch)) = agreement.opponent.take()
            && !agreement.is_settled
        {
            return match agreement.ally.take() {
                None => Verdict::Refused(mismatch),
                // Usually one of the two is about to be withdrawn. The other then decides.
                Some(ally) => Verdict::Disputed(vec![ally, opponent]),
            };
        }
        agreement.is_settled = true;
        match self.room {
            Some(_) => Verdict::Admitted,
            None if agreement.is_disputed => Verdict::Disputed(std::mem::take(&mut self.seen)),
            None => Verdict::Blocked(std::mem::take(&mut self.seen)),
        }
    }
}

fn weight_of(share: Share) -> u64 {
    if planted(Bug::WeightsIgnored) {
        return 1;
    }
    share.weight()
}

#[cfg(test)]
mod tests {
    use super::{Admission, Capacity, Verdict};
    use crate::lock::record::{Kind, Record, Share};
    use crate::names::{Collection, Key, Name};
    use crate::spi::{Entry, Revision, Stamp};
    use bytes::Bytes;

    const FOUR: Kind = Kind::Semaphore { permits: 4 };

    fn key(number: u64) -> Key {
        Collection::parse(&["lock", "l"]).unwrap().key(Name::parse(&format!("s-{number}")).unwrap())
    }

    /// Older entries, youngest first. The oldest was created at revision 1.
    fn older(kind: Kind, shares: &[Share]) -> Vec<Entry> {
        mixed(&shares.iter().map(|share| (kind, *share)).collect::<Vec<_>>())
    }

    fn mixed(shares: &[(Kind, Share)]) -> Vec<Entry> {
        let numbered = shares.iter().zip((1..=shares.len() as u64).rev());
        let entries = numbered.map(|((kind, share), created)| {
            let revision = Revision::new(created);
            let value = Record::new(*kind, &Name::parse("n").unwrap(), *share).encode();
            Entry::new(Stamp::new(key(created), revision, revision, Bytes::new()), value, None)
        });
        entries.collect()
    }

    /// The numbers of the entries that block an entry with `share`.
    fn blockers(kind: Kind, share: Share, ahead: &[Share]) -> Vec<u64> {
        match Admission::new(Capacity::of(kind), share, Revision::new(9))
            .check(&older(kind, ahead), false, |_| false)
            .unwrap()
        {
            Verdict::Admitted => Vec::new(),
            Verdict::Blocked(stamps) => stamps.iter().map(|stamp| stamp.created().as_u64()).collect(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_writer_waits_for_any_predecessor() {
        use Share::{Read, Whole};
        assert!(blockers(Kind::RwLock, Whole, &[]).is_empty());
        assert_eq!(blockers(Kind::RwLock, Whole, &[Read, Read]), [2]);
        assert_eq!(blockers(Kind::RwLock, Whole, &[Whole, Read]), [2]);
    }

    #[test]
    fn nothing_is_ahead_of_a_release_notice() {
        assert!(blockers(Kind::Mutex, Share::Whole, &[Share::Nothing, Share::Whole]).is_empty());
        assert_eq!(blockers(Kind::Mutex, Share::Whole, &[Share::Whole, Share::Nothing]), [2]);
    }

    #[test]
    fn a_reader_waits_for_the_nearest_writer() {
        use Share::{Read, Whole};
        assert!(blockers(Kind::RwLock, Read, &[Read, Read]).is_empty());
        assert_eq!(blockers(Kind::RwLock, Read, &[Read, Whole, Read, Whole]), [3]);
    }

    #[test]
    fn permits_are_blocked_by_the_youngest_entries_that_together_leave_no_room() {
        let permits = |weights: &[u32]| weights.iter().copied().map(Share::Permits).collect::<Vec<_>>();
        for (weight, ahead, behind) in [
            (1, &[1, 1, 1][..], &[][..]),
            (1, &[1, 1, 1, 1], &[4, 3, 2, 1]),
            (1, &[2, 2, 4], &[3, 2]),
            (4, &[1, 1], &[2]),
            (2, &[1, 1, 1], &[3, 2, 1]),
        ] {
            assert_eq!(
                blockers(FOUR, Share::Permits(weight), &permits(ahead)),
                behind,
                "{weight} behind {ahead:?}"
            );
        }
    }

    #[test]
    fn one_page_of_permits_is_enough() {
        for weight in 1..=4 {
            let ahead = older(
                FOUR,
                &vec![Share::Permits(1); Capacity::of(FOUR).page_size(Share::Permits(weight)) - 1],
            );
            let mut admission = Admission::new(Capacity::of(FOUR), Share::Permits(weight), Revision::new(9));
            let found = admission.check(&ahead, true, |_| false).unwrap();
            assert!(matches!(found, Verdict::Blocked(_)), "{weight}: {found:?}");
        }
    }

    #[test]
    fn a_check_goes_on_where_a_page_ended() {
        let ahead = older(Kind::RwLock, &[Share::Read, Share::Read, Share::Whole]);
        let mut admission = Admission::new(Capacity::of(Kind::RwLock), Share::Read, Revision::new(9));
        let found = admission.check(&[], true, |_| false).unwrap();
        assert!(matches!(found, Verdict::Undecided(revision) if revision.as_u64() == 8), "{found:?}");
        let found = admission.check(&ahead[..1], true, |_| false).unwrap();
        assert!(matches!(found, Verdict::Undecided(revision) if revision.as_u64() == 2), "{found:?}");
        assert!(matches!(admission.check(&ahead[1..], false, |_| false).unwrap(), Verdict::Blocked(_)));
    }

    #[test]
    fn an_own_reader_that_holds_the_lock_ends_the_check() {
        let ahead = older(Kind::RwLock, &[Share::Read, Share::Read]);
        let mut admission = Admission::new(Capacity::of(Kind::RwLock), Share::Read, Revision::new(9));
        let found = admission.check(&ahead, true, |other| *other == key(1)).unwrap();
        assert!(matches!(found, Verdict::Admitted), "{found:?}");
    }

    #[test]
    fn weights_of_hostile_size_do_not_overflow() {
        let kind = Kind::Semaphore { permits: u32::MAX };
        let found = blockers(kind, Share::Permits(u32::MAX), &[Share::Permits(u32::MAX); 3]);
        assert_eq!(found, [3]);
    }

    /// The verdict for one of four permits, behind entries of one permit that have these numbers.
    fn behind_numbers(set: Option<u32>, numbers: &[u32]) -> Verdict {
        let ahead: Vec<_> =
            numbers.iter().map(|it| (Kind::Semaphore { permits: *it }, Share::Permits(1))).collect();
        let mut admission = Admission::new(Capacity { kind: FOUR, set }, Share::Permits(1), Revision::new(9));
        admission.check(&mixed(&ahead), false, |_| false).unwrap()
    }

    #[test]
    fn only_an_entry_that_disagrees_with_all_ahead_is_refused() {
        let Verdict::Refused(mismatch) = behind_numbers(None, &[8, 8]) else { panic!("not refused") };
        assert!(mismatch.error().to_string().contains("node \"n\" uses it as a semaphore, permits: 8"));
        assert!(matches!(behind_numbers(None, &[8, 4]), Verdict::Admitted));
        assert!(matches!(behind_numbers(None, &[4, 8]), Verdict::Disputed(both) if both.len() == 2));
    }

    #[test]
    fn an_entry_that_disagrees_counts_with_its_smaller_number() {
        assert!(matches!(behind_numbers(None, &[2, 4]), Verdict::Disputed(_)));
        assert!(matches!(behind_numbers(None, &[3, 4]), Verdict::Admitted));
    }

    #[test]
    fn a_number_that_was_set_overrides_all_others() {
        assert!(matches!(behind_numbers(Some(6), &[1, 8, 2, 2, 2]), Verdict::Admitted));
        assert!(matches!(behind_numbers(Some(2), &[8, 8]), Verdict::Blocked(_)));
    }

    #[test]
    fn an_entry_that_was_accepted_waits_for_one_of_another_kind() {
        let ahead = older(Kind::RwLock, &[Share::Read]);
        let admission = || Admission::new(Capacity::of(Kind::Mutex), Share::Whole, Revision::new(9));
        assert!(matches!(admission().check(&ahead, false, |_| false), Ok(Verdict::Refused(_))));
        let found = admission().accepted(true).check(&ahead, false, |_| false);
        assert!(matches!(found, Ok(Verdict::Disputed(_))), "{found:?}");
    }

    #[test]
    fn a_release_notice_blocks_no_kind_of_lock() {
        let mut admission = Admission::new(Capacity::of(FOUR), Share::Permits(4), Revision::new(9));
        let found = admission.check(&older(Kind::Mutex, &[Share::Nothing]), false, |_| false);
        assert!(matches!(found, Ok(Verdict::Admitted)), "{found:?}");
    }
}
