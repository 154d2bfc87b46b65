//! Chooses the cases of a run.

use std::collections::BTreeMap;

use libtest_mimic::Arguments;

use crate::case::Case;
use crate::cases;
use crate::sample::Sample;

/// With this variable set to `1`, a program that has a short selection runs all its tests. The
/// suite also knows the values `contract` and `rest`.
pub(crate) const ALL: &str = "HA_TEST_ALL";

/// The cases that a run covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Selection {
    All,
    OnePerGuarantee,
    /// One case for each guarantee, and all cases of the contract.
    Contract,
    /// All but one case for each guarantee, which `cargo xtask test` runs.
    Rest,
    /// The cases of `Contract`, and a share of the others.
    Sampled(Sample),
}

impl Selection {
    /// The selection that the environment and the command line ask for.
    pub(super) fn requested() -> Self {
        if let Some(sample) = Sample::requested() {
            return Self::Sampled(sample);
        }
        match std::env::var(ALL).as_deref() {
            Ok("1") => Self::All,
            Ok("contract") => Self::Contract,
            Ok("rest") => Self::Rest,
            _ if Arguments::from_args().filter.is_some() => Self::All,
            _ => Self::OnePerGuarantee,
        }
    }

    #[cfg_attr(not(debug_assertions), inline)]
    pub(super) fn cases(self, can_run: impl Fn(&Case) -> bool) -> Vec<&'static Case> {
        let short = one_per_guarantee(cases::all(), can_run);
        let is_further = |case: &&Case| short.iter().all(|it| it.name != case.name);
        let with_contract = || cases::of_contract().filter(is_further).chain(short.clone()).collect();
        match self {
            Self::All => cases::all().collect(),
            Self::OnePerGuarantee => short,
            Self::Contract => with_contract(),
            Self::Rest => cases::all().filter(is_further).collect(),
            Self::Sampled(sample) => with_share_of_others(with_contract(), sample),
        }
    }
}

/// Whether this test program should run only its short selection.
///
/// This is true unless the environment has `HA_TEST_ALL=1` or `HA_TEST_SAMPLE`, or the command line
/// names tests.
#[must_use]
pub fn is_short_run() -> bool {
    Selection::requested() == Selection::OnePerGuarantee
}

/// Adds a share of the cases that are not `chosen` yet.
#[cfg_attr(not(debug_assertions), inline)]
fn with_share_of_others(mut chosen: Vec<&'static Case>, sample: Sample) -> Vec<&'static Case> {
    let others = cases::all().map(|case| case.name).filter(|name| chosen.iter().all(|it| it.name != *name));
    let share = sample.choose(others);
    chosen.extend(cases::all().filter(|case| share.contains(case.name)));
    chosen
}

/// Chooses the first case of each guarantee that `can_run`. If none can, it chooses the first one,
/// so that the guarantee shows as ignored.
fn one_per_guarantee(
    cases: impl Iterator<Item = &'static Case>,
    can_run: impl Fn(&Case) -> bool,
) -> Vec<&'static Case> {
    let mut chosen: BTreeMap<&str, &'static Case> = BTreeMap::new();
    for case in cases {
        let best = chosen.entry(case.guarantee).or_insert(case);
        if !can_run(best) && can_run(case) {
            *best = case;
        }
    }
    chosen.into_values().collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_guarantee_has_exactly_one_case_even_if_none_can_run() {
        let guarantees: BTreeSet<&str> = cases::all().map(|case| case.guarantee).collect();
        for can_run in [true, false] {
            let chosen = one_per_guarantee(cases::all(), |_| can_run);
            assert!(chosen.iter().map(|case| case.guarantee).eq(guarantees.iter().copied()));
        }
    }

    #[test]
    fn the_short_selection_and_the_rest_have_each_case_once() {
        let parts = [Selection::OnePerGuarantee, Selection::Rest].map(|it| it.cases(|_| true));
        let mut names: Vec<&str> = parts.iter().flatten().map(|case| case.name).collect();
        names.sort_unstable();
        assert_eq!(names, Vec::from_iter(BTreeSet::from_iter(cases::all().map(|case| case.name))));
    }

    #[test]
    fn a_further_setup_runs_the_whole_contract_and_one_case_of_each_other_guarantee() {
        let chosen = Selection::Contract.cases(|case| case.name != "sample::first");
        assert_eq!(chosen.iter().map(|case| case.guarantee).collect::<Vec<_>>(), ["G1", "G1", "G2", "G3"]);
        assert!(Selection::Contract.cases(|_| true).iter().all(|case| case.name != "sample::second"));
    }

    #[test]
    fn a_sample_has_the_contract_and_each_guarantee_and_a_share_of_the_other_cases() {
        let names = |selection: Selection| Vec::from_iter(selection.cases(|_| true).iter().map(|it| it.name));
        let contract = names(Selection::Contract);
        let mut others = BTreeSet::new();
        for run in 0..20 {
            let sampled = names(Selection::Sampled(format!("1/2@{run}").parse().unwrap()));
            let [other] = sampled.strip_prefix(&contract[..]).unwrap() else { panic!("{sampled:?}") };
            others.insert(*other);
        }
        assert_eq!(others, ["sample::second", "sample::third"].into());
    }

    #[test]
    fn a_case_that_cannot_run_gives_way_to_the_next_one_of_its_guarantee() {
        let chosen = one_per_guarantee(cases::all(), |case| case.name != "sample::first");
        assert_eq!((chosen[0].name, chosen[1].guarantee), ("sample::second", "G2"));
    }
}
