//! Decides whether an entry may hold its share, from the entries ahead of it in the queue.
//!
//! The holders of a lock are the longest prefix of its queue, by age, whose shares fit together: a
//! writer alone, readers with readers, permits up to their number. No entry passes one that waits,
//! so neither writers nor large weights starve.
//!
//! An entry that is in that prefix stays in it. Only older entries could push it out, and those can
//! only vanish.

use super::record::{Kind, Share, share_ahead};
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::names::Key;
use crate::spi::{Entry, Page, Revision, Stamp};

/// How many older entries the first page of a reader has.
const READERS: usize = 63;

/// A check of the queue ahead of one entry, from the youngest to the oldest. It may take several
/// pages.
#[derive(Clone, Debug)]
pub(super) struct Admission {
    kind: Kind,
    share: Share,
    /// The permits of the entry and of those in `seen`.
    used: u64,
    /// The entries so far that compete with the entry.
    seen: Vec<Stamp>,
    /// The creation of the oldest entry so far, beginning with the entry itself.
    last: Revision,
}

#[derive(Debug)]
pub(super) enum Verdict {
    /// Nothing blocks the entry.
    Admitted,
    /// These are the youngest entries that together leave no room. They block the entry for as long
    /// as all of them exist unchanged.
    Blocked(Vec<Stamp>),
    /// The page has ended too early. The entries that were created up to this revision decide.
    Undecided(Revision),
}

impl Admission {
    /// Begins the check of an entry that takes `share` and was created at `created`.
    pub(super) fn new(kind: Kind, share: Share, created: Revision) -> Self {
        Self { kind, share, used: share.weight(), seen: Vec::new(), last: created }
    }

    /// The size of the first page, the entry itself included. Only a reader, or more permits than a
    /// page can hold, may need further pages.
    pub(super) fn page_size(kind: Kind, share: Share) -> usize {
        match (kind, share) {
            (Kind::Semaphore { permits }, Share::Permits(weight)) => {
                let older = permits.saturating_sub(weight).saturating_add(1);
                usize::try_from(older).unwrap_or(Page::MAX_LIMIT).saturating_add(1)
            }
            (_, Share::Read) => READERS + 1,
            _ => 2,
        }
    }

    /// Checks the next `older` entries, youngest first. `is_own_grant` tells the entries that this
    /// process holds.
    pub(super) fn check(
        &mut self,
        older: &[Entry],
        has_more: bool,
        is_own_grant: impl Fn(&Key) -> bool,
    ) -> Result<Verdict, Error> {
        for entry in older {
            let other = share_ahead(entry, self.kind)?;
            self.last = entry.created();
            if other == Share::Nothing {
                // The writer of a release notice was first in the queue, so nothing is ahead of it.
                return Ok(Verdict::Admitted);
            }
            if self.reads_beside(other) {
                // No writer is ahead of a reader that holds the lock.
                if is_own_grant(entry.key()) {
                    return Ok(Verdict::Admitted);
                }
                continue;
            }
            self.seen.push(entry.stamp().clone());
            self.used += weight_of(other);
            if !self.has_room() {
                return Ok(Verdict::Blocked(std::mem::take(&mut self.seen)));
            }
        }
        // By the contract, no two session-owned entries of a queue are created at one revision.
        let next = Revision::new(self.last.as_u64().saturating_sub(1));
        Ok(if has_more { Verdict::Undecided(next) } else { Verdict::Admitted })
    }

    fn reads_beside(&self, other: Share) -> bool {
        if planted(Bug::ReadersPassWriters) {
            return self.share == Share::Read;
        }
        self.share == Share::Read && other == Share::Read
    }

    /// Whether the entry fits beside those in `seen`. Only the entry of a semaphore can.
    fn has_room(&self) -> bool {
        matches!(self.kind, Kind::Semaphore { permits } if self.used <= u64::from(permits))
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
    use super::{Admission, Verdict};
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
        let numbered = shares.iter().zip((1..=shares.len() as u64).rev());
        let entries = numbered.map(|(share, created)| {
            let revision = Revision::new(created);
            let value = Record::new(kind, &Name::parse("n").unwrap(), *share).encode();
            Entry::new(Stamp::new(key(created), revision, revision, Bytes::new()), value, None)
        });
        entries.collect()
    }

    /// The numbers of the entries that block an entry with `share`.
    fn blockers(kind: Kind, share: Share, ahead: &[Share]) -> Vec<u64> {
        match Admission::new(kind, share, Revision::new(9))
            .check(&older(kind, ahead), false, |_| false)
            .unwrap()
        {
            Verdict::Admitted => Vec::new(),
            Verdict::Blocked(stamps) => stamps.iter().map(|stamp| stamp.created().as_u64()).collect(),
            Verdict::Undecided(_) => panic!("the only page left the check undecided"),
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
            let ahead =
                older(FOUR, &vec![Share::Permits(1); Admission::page_size(FOUR, Share::Permits(weight)) - 1]);
            let mut admission = Admission::new(FOUR, Share::Permits(weight), Revision::new(9));
            let found = admission.check(&ahead, true, |_| false).unwrap();
            assert!(matches!(found, Verdict::Blocked(_)), "{weight}: {found:?}");
        }
    }

    #[test]
    fn a_check_goes_on_where_a_page_ended() {
        let ahead = older(Kind::RwLock, &[Share::Read, Share::Read, Share::Whole]);
        let mut admission = Admission::new(Kind::RwLock, Share::Read, Revision::new(9));
        let found = admission.check(&[], true, |_| false).unwrap();
        assert!(matches!(found, Verdict::Undecided(revision) if revision.as_u64() == 8), "{found:?}");
        let found = admission.check(&ahead[..1], true, |_| false).unwrap();
        assert!(matches!(found, Verdict::Undecided(revision) if revision.as_u64() == 2), "{found:?}");
        assert!(matches!(admission.check(&ahead[1..], false, |_| false).unwrap(), Verdict::Blocked(_)));
    }

    #[test]
    fn an_own_reader_that_holds_the_lock_ends_the_check() {
        let ahead = older(Kind::RwLock, &[Share::Read, Share::Read]);
        let mut admission = Admission::new(Kind::RwLock, Share::Read, Revision::new(9));
        let found = admission.check(&ahead, true, |other| *other == key(1)).unwrap();
        assert!(matches!(found, Verdict::Admitted), "{found:?}");
    }

    #[test]
    fn weights_of_hostile_size_do_not_overflow() {
        let kind = Kind::Semaphore { permits: u32::MAX };
        let found = blockers(kind, Share::Permits(u32::MAX), &[Share::Permits(u32::MAX); 3]);
        assert_eq!(found, [3]);
    }
}
