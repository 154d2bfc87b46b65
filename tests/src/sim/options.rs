//! The options of a run, by name.
//!
//! Each name has a random stream of its own. So options are independent of each other, and a new
//! one changes no other.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ha_core::backend::lock;

use crate::random::Random;

/// The options that a preset does not draw. A flag is 0 or 1, and a choice is its position.
pub(crate) type Fixed = &'static [(&'static str, u64)];

#[derive(Debug)]
pub(crate) struct Options {
    seed: u64,
    /// The fixed options, and those that were drawn.
    values: Mutex<BTreeMap<&'static str, u64>>,
}

impl Options {
    pub(crate) fn new(seed: u64, fixed: Fixed) -> Self {
        Self { seed, values: Mutex::new(fixed.iter().copied().collect()) }
    }

    /// A flag that is set in one of `runs` runs.
    pub(crate) fn one_in(&self, runs: u64, name: &'static str) -> bool {
        self.value(name, |random| (random.below(runs) == 0).into()) != 0
    }

    pub(crate) fn one_of<T: Copy>(&self, name: &'static str, choices: &[T]) -> T {
        choices[self.value(name, |random| random.below(choices.len() as u64)) as usize]
    }

    /// The seed, for a condition that takes its scenes in turn. Each batch then has all of them.
    pub(crate) fn seed(&self) -> u64 {
        self.seed
    }

    /// The options so far, for a report.
    pub(crate) fn values(&self) -> BTreeMap<&'static str, u64> {
        lock(&self.values).clone()
    }

    fn value(&self, name: &'static str, draw: impl FnOnce(&mut Random) -> u64) -> u64 {
        let stream = name.bytes().fold(self.seed, |seed, byte| Random::new(seed ^ u64::from(byte)).draw());
        *lock(&self.values).entry(name).or_insert_with(|| draw(&mut Random::new(stream)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_flags_meet_in_all_four_ways_whichever_is_drawn_first() {
        let mut counts = BTreeMap::<_, u32>::new();
        for seed in 0..1_000 {
            let [first, second] = [(); 2].map(|()| Options::new(seed, &[]));
            let keep = second.one_in(2, "keep");
            let pair = (first.one_in(2, "keys"), first.one_in(2, "keep"));
            assert_eq!(pair, (second.one_in(2, "keys"), keep));
            *counts.entry(pair).or_default() += 1;
        }
        assert!(counts.len() == 4 && counts.values().all(|count| *count > 200), "{counts:?}");
    }

    #[test]
    fn a_fixed_option_is_not_drawn() {
        assert!((0..100).all(|seed| Options::new(seed, &[("keys", 1)]).one_in(50, "keys")));
    }
}
