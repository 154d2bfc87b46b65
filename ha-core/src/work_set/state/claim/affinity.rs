//! Keeps workers out of each other's way. This exists only for speed.
//!
//! All workers read the same first lists. If all took the oldest one, most claims would fail. So a
//! hash of its name gives each list an *affinity* to one worker, and each worker starts with the
//! lists that it prefers. Without affinity, every second claim of eight workers on ZooKeeper
//! failed.
//!
//! Affinity is only a preference. The store decides which worker gets an item, so workers need not
//! agree on it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::candidate::Candidate;
use crate::names::Name;
use crate::work_set::options::hash;
use crate::work_set::state::shared::workers::Workers;

/// How long a waiting worker leaves a new list to the worker that prefers it.
pub(crate) const HEAD_START: Duration = Duration::from_millis(5);

/// In a fleet of more workers than this, several have the same delay.
const DELAYS: usize = 20;

/// A worker adopts another worker's list when so many searches in a row have shown it. The other
/// worker may be busy for hours, or may never claim again.
const SIGHTINGS: u8 = 6;

/// The lists that this process prefers.
pub(crate) struct Affinity {
    /// Its position among the workers that divide the lists.
    rank: usize,
    /// The number of those workers.
    of: usize,
}

impl Affinity {
    /// The affinity for the open lists. They are divided among the workers that claim.
    pub(crate) fn among_claimers(workers: &Workers) -> Self {
        let rank = workers.claimers().position(|name| Some(name) == workers.own_name());
        Self { rank: rank.unwrap_or(0), of: workers.claimers().count().max(1) }
    }

    /// The affinity for the claim lists of dead workers. They are divided among all workers.
    pub(crate) fn among_all(workers: &Workers) -> Self {
        let view = workers.view();
        let rank = view.entries().position(|entry| Some(entry.key().name()) == workers.own_name());
        Self { rank: rank.unwrap_or(0), of: view.len().max(1) }
    }

    /// How long this worker leaves a task to those of lower rank.
    pub(crate) fn delay(&self) -> Duration {
        HEAD_START * (1 + (self.rank % DELAYS) as u32)
    }

    pub(crate) fn contains(&self, list: &Name) -> bool {
        hash(list.as_str().as_bytes(), 0) % self.of as u64 == self.rank as u64
    }

    /// Notes in `list` whether this worker prefers it.
    pub(crate) fn mark(&self, list: Candidate) -> Candidate {
        Candidate { is_mine: self.contains(list.name()), ..list }
    }

    /// Orders the lists for this worker: by priority, and within a priority the preferred ones
    /// first.
    ///
    /// Other lists follow only if the own ones offer fewer than `wanted` items. Each
    /// worker then begins at another one of them.
    pub(crate) fn order(&self, mut lists: Vec<Candidate>, wanted: usize) -> Vec<Candidate> {
        let offers = |lists: &[Candidate]| lists.iter().map(Candidate::offers).sum::<usize>();
        lists.sort_by_key(|list| (Reverse(list.priority), !list.is_mine, list.since));
        let mut ordered = Vec::with_capacity(lists.len());
        let mut items = 0;
        for equals in lists.chunk_by_mut(|one, other| one.priority == other.priority) {
            let (mine, of_others) = equals.split_at_mut(equals.partition_point(|list| list.is_mine));
            items += offers(mine);
            ordered.extend_from_slice(mine);
            if items < wanted {
                of_others.rotate_left(self.rank * of_others.len() / self.of);
                items += offers(of_others);
                ordered.extend_from_slice(of_others);
            }
        }
        ordered
    }
}

/// How many searches in a row have shown each list that another worker prefers.
#[derive(Debug, Default)]
pub(crate) struct Sightings(BTreeMap<Name, u8>);

impl Sightings {
    /// Counts the lists of one search, and adopts those that their worker has left for too long.
    pub(crate) fn adopt(&mut self, lists: &mut [Candidate]) {
        let before = std::mem::take(&mut self.0);
        for list in lists.iter_mut().filter(|list| !list.is_mine) {
            let seen = before.get(list.name()).map_or(1, |seen| seen.saturating_add(1));
            self.0.insert(list.name().clone(), seen);
            list.is_mine = seen >= SIGHTINGS;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Affinity;
    use crate::names::{Collection, Name};
    use crate::spi::{Revision, Stamp};
    use crate::work_set::state::claim::candidate::{Candidate, choose};
    use crate::work_set::state::shared::txn::Limits;
    use bytes::Bytes;

    /// A list of `items` items. That number is also its name.
    fn list(priority: i8, is_mine: bool, items: usize) -> Candidate {
        let name = Name::internal(format!("{items:03}"));
        let stamp = Stamp::new(
            Collection::parse(&["ready"]).unwrap().key(name),
            Revision::new(1),
            Revision::new(1),
            Bytes::new(),
        );
        Candidate { stamp, priority, due: 0, since: 0, is_mine, bytes: 0, items, value: Bytes::new() }
    }

    fn chosen(rank: usize, of: usize, candidates: &[Candidate], wanted: usize) -> Vec<usize> {
        let chosen = Affinity { rank, of }.order(candidates.to_vec(), wanted);
        chosen.iter().map(|candidate| candidate.items).collect()
    }

    #[test]
    fn the_most_urgent_comes_first_and_what_is_not_ours_only_if_that_is_too_little() {
        let lists =
            [list(0, false, 1), list(0, true, 2), list(0, true, 3), list(5, false, 4), list(-1, true, 5)];
        assert_eq!(chosen(0, 2, &lists, 9), [4, 2, 3, 5], "nine are there without the one");
        assert_eq!(chosen(0, 2, &lists, 10), [4, 2, 3, 1, 5]);
    }

    #[test]
    fn workers_without_preferred_lists_begin_at_different_lists() {
        let lists: Vec<Candidate> = (1..=8).map(|items| list(0, false, items)).collect();
        let begins: Vec<usize> = (0..4).map(|rank| chosen(rank, 4, &lists, 1)[0]).collect();
        assert_eq!(begins, [1, 3, 5, 7]);
        assert!((0..4).all(|rank| chosen(rank, 4, &lists, 1).len() == 8), "and takes any of them");
        assert!(chosen(2, 3, &[], 1).is_empty());
    }

    #[test]
    fn a_long_list_is_left_whole_if_little_is_missing() {
        let limits = Limits { steps: 1_000, items: 100, batch: 100, bytes: 1_000, value_bytes: 1_024 };
        let taken = |wanted, lists: &[usize]| {
            let mut lists = lists.iter().map(|items| list(0, true, *items)).collect();
            choose(&mut lists, wanted, limits).iter().map(|chosen| chosen.items).collect::<Vec<_>>()
        };
        assert_eq!(taken(100, &[94, 94]), [94]);
        assert_eq!(taken(100, &[94, 6, 94]), [94, 6]);
        assert_eq!(taken(100, &[50, 94]), [50, 94], "much is missing");
        assert_eq!(taken(1, &[94, 94]), [94], "something is taken of the first one in any case");
        assert_eq!(taken(3, &[1, 1, 1, 1]), [1, 1, 1]);
    }
}
