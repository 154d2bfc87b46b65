//! Stands in for the cases in the unit tests of the runner.

use crate::case::{Case, CaseFuture, Need};
use crate::faults::FaultKind;
use crate::fixtures::Context;

const CASES: &[Case] = &[
    Case::new("sample::first", "G1", &[], passes),
    Case::new("sample::second", "G1", &[], passes),
    Case::new("sample::third", "G1", &[], passes),
    Case::new("sample::needs_a_cut", "G2", &[Need::Fault(FaultKind::Cut)], passes),
    Case::new("sample::needs_a_rollback", "G3", &[Need::Fault(FaultKind::Forget)], passes),
];

fn passes(_: Context) -> CaseFuture {
    Box::pin(async {})
}

/// All samples, always in the same order.
pub fn all() -> impl Iterator<Item = &'static Case> {
    CASES.iter()
}

pub(crate) fn of_contract() -> impl Iterator<Item = &'static Case> {
    all().take(1)
}
