//! Chooses a share of many tests, so that a merge check stays short.

use std::collections::BTreeSet;
use std::str::FromStr;

use libtest_mimic::Arguments;

use crate::random::Random;

/// The variable that asks a test program for a sample.
const VARIABLE: &str = "HA_TEST_SAMPLE";

/// A share of some tests, written as `1/5@TEXT`. The same text always chooses the same tests, and
/// the choices of different texts are independent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    one_in: usize,
    seed: u64,
}

impl Sample {
    /// The sample that the environment asks for. A filter on the command line overrides it, so a
    /// test that is named always runs.
    pub(crate) fn requested() -> Option<Self> {
        let text = std::env::var(VARIABLE).ok()?;
        if Arguments::from_args().filter.is_some() {
            return None;
        }
        Some(text.parse().unwrap_or_else(|problem| panic!("{VARIABLE}: {problem}")))
    }

    /// Chooses the share of `names`, rounded up. Their order does not matter.
    #[must_use]
    pub fn choose<N: AsRef<str> + Ord>(self, names: impl IntoIterator<Item = N>) -> BTreeSet<N> {
        let mut names = Vec::from_iter(names);
        names.sort_by_cached_key(|name| hash(self.seed, name.as_ref()));
        names.truncate(names.len().div_ceil(self.one_in));
        names.into_iter().collect()
    }
}

impl FromStr for Sample {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let (one_in, seed) = text.trim().strip_prefix("1/")?.split_once('@')?;
            let one_in = one_in.parse().ok().filter(|one_in| *one_in > 0)?;
            Some(Self { one_in, seed: hash(0, seed) })
        };
        parse().ok_or_else(|| format!("{text:?} is no sample; write a share and any text, as in 1/5@monday"))
    }
}

/// Unlike the hashers of the standard library, this gives the same result with every compiler.
fn hash(seed: u64, text: &str) -> u64 {
    text.bytes().fold(seed, |hash, byte| Random::new(hash ^ u64::from(byte)).draw())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(sample: &str, count: usize) -> BTreeSet<String> {
        sample.parse::<Sample>().unwrap().choose((0..count).map(|number| format!("case_{number}")))
    }

    #[test]
    fn a_sample_has_its_share_and_is_never_empty() {
        assert_eq!([100, 101, 1].map(|count| chosen("1/5@a", count).len()), [20, 21, 1]);
        assert_eq!(chosen("1/1@a", 100).len(), 100);
    }

    #[test]
    fn only_the_text_and_the_names_decide() {
        let backwards = (0..100).rev().map(|number| format!("case_{number}"));
        assert_eq!("1/5@a\n".parse::<Sample>().unwrap().choose(backwards), chosen("1/5@a", 100));
        assert_ne!(chosen("1/5@a", 100), chosen("1/5@b", 100));
    }

    #[test]
    fn similar_texts_together_choose_nearly_all_tests() {
        let covered = |runs: usize| {
            let samples = (0..runs).flat_map(|run| chosen(&format!("1/5@commit-{run}"), 1_000));
            BTreeSet::from_iter(samples).len()
        };
        // Independent choices miss 107 of 1,000 in ten runs.
        assert!(covered(10) > 850, "{}", covered(10));
        assert_eq!(covered(60), 1_000);
    }

    #[test]
    fn an_invalid_sample_is_refused_with_an_example() {
        for text in ["", "1/5", "1/0@a", "2/5@a", "1/five@a"] {
            assert!(text.parse::<Sample>().unwrap_err().ends_with("as in 1/5@monday"), "{text}");
        }
    }
}
