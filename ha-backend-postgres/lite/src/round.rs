//! Rounds: transactions that the server decides together, and their outcomes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use bytes::{Bytes, BytesMut};
use ha_core::backend::lock;
use ha_core::spi::{Conflict, Lineage, Listing, Outcome, Revision};
use tokio_postgres::types::IsNull;

use crate::page::{Found, LowerBounds, PageRow};
use crate::take::TakenStep;
use crate::txn::Request;
use crate::wire::{self, Decode, Encode, Fields};

/// Transactions of which none writes a recipe that another one uses.
///
/// Transactions, steps and pages are each numbered from 1 within their round.
pub(crate) struct Round<'a>(&'a [&'a Request]);

/// What the server has decided on one transaction.
#[derive(Debug)]
pub(crate) enum Verdict {
    Decided(Outcome),
    /// It asks for a grant during a hold.
    Held,
    /// A user's transaction is committing under a fence that it would end.
    Blocked,
}

impl<'a> Round<'a> {
    /// Cuts a batch into rounds, and keeps its order.
    pub(crate) fn all_of(requests: &'a [&'a Request]) -> Vec<Self> {
        let (mut rounds, mut first, mut is_written) = (Vec::new(), 0, BTreeMap::new());
        for (at, request) in requests.iter().enumerate() {
            let writes = request.receipt.is_some();
            let collides = |recipe| is_written.get(recipe).is_some_and(|written| *written || writes);
            if request.recipes.iter().any(collides) {
                rounds.push(Self(&requests[first..at]));
                first = at;
                is_written.clear();
            }
            is_written.extend(request.recipes.iter().map(|recipe| (recipe, writes)));
        }
        rounds.push(Self(&requests[first..]));
        rounds
    }

    /// The round as the argument of a call that is sent in `generation`.
    pub(crate) fn row(&self, bounds: &LowerBounds, generation: u64) -> RoundRow<'a> {
        let scans = self.0.iter().flat_map(|request| &request.scans);
        let pages = (1..).zip(scans).map(|(tag, scan)| bounds.page(tag, scan, generation));
        RoundRow { requests: self.0, pages: pages.collect() }
    }

    /// Returns one verdict for each transaction, or `None` if the result does not fit the round.
    pub(crate) fn verdicts(
        &self,
        mut result: RoundResult,
        bounds: &Mutex<LowerBounds>,
        lineage: Lineage,
    ) -> Option<Vec<Verdict>> {
        let (mut verdicts, mut first_page) = (Vec::with_capacity(self.0.len()), 1);
        for ((number, request), outcome) in (1..).zip(self.0).zip(std::mem::take(&mut result.outcomes)) {
            verdicts.push(match &*outcome.verdict {
                b"applied" => {
                    let applied =
                        Applied { request, number, first_page, revision: outcome.revision?, lineage };
                    Verdict::Decided(applied.outcome(&mut result, bounds)?)
                }
                b"conflict" => {
                    let mut steps = self.0.iter().flat_map(|request| &request.steps);
                    let step = steps.nth(usize::try_from(outcome.failed_step?).ok()?.checked_sub(1)?)?;
                    Verdict::Decided(Outcome::Conflict(Conflict::new(vec![step.key.clone()], lineage)))
                }
                b"held" => Verdict::Held,
                b"blocked" => Verdict::Blocked,
                _ => return None,
            });
            first_page += i64::try_from(request.scans.len()).ok()?;
        }
        (verdicts.len() == self.0.len()).then_some(verdicts)
    }
}

/// A transaction of a round that the server has applied.
struct Applied<'a> {
    request: &'a Request,
    number: i32,
    first_page: i64,
    revision: Revision,
    lineage: Lineage,
}

impl Applied<'_> {
    fn outcome(self, result: &mut RoundResult, bounds: &Mutex<LowerBounds>) -> Option<Outcome> {
        let Self { request, number, first_page, revision, lineage } = self;
        let mut reads = Vec::with_capacity(request.scans.len() + 1);
        for ((tag, read), scan) in (first_page..).zip(request.txn.reads()).zip(&request.scans) {
            let listing = result.entries.listing(tag, read, revision, lineage);
            lock(bounds).learn(scan, &listing);
            reads.push(listing);
        }
        let mut taken = Vec::new();
        if let Some(take) = &request.take {
            let steps = result.taken.iter().filter(|step| step.txn == number);
            taken = steps.map(|step| take.operation(step)).collect::<Option<_>>()?;
            let [record, ..] = take.own_keys();
            if taken.iter().any(|operation| operation.key() == record) {
                let items = result.entries.entries(-i64::from(number), &take.wanted.items);
                reads.push(Listing::new(items, false, revision, lineage));
            }
        }
        Some(Outcome::Committed(request.committed(revision, taken, reads, lineage)))
    }
}

/// A `ha.round`.
pub(crate) struct RoundRow<'a> {
    requests: &'a [&'a Request],
    pages: Vec<PageRow<'a>>,
}

impl Encode for RoundRow<'_> {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        let numbered = || (1..).zip(self.requests);
        let txns: Vec<_> = numbered().map(|(number, request)| TxnRow { number, request }).collect();
        let steps =
            numbered().flat_map(|(number, request)| request.steps.iter().map(move |step| step.row(number)));
        let operations =
            self.requests.iter().flat_map(|request| &request.steps).filter(|step| step.value.is_some());
        let (kinds, places): (BTreeSet<_>, BTreeSet<_>) =
            operations.map(|step| (step.kind, &step.place)).unzip();
        wire::row(
            out,
            &[&txns, &Vec::from_iter(steps), &self.pages, &Vec::from_iter(kinds), &Vec::from_iter(places)],
        )
    }
}

/// A `ha.txn`.
struct TxnRow<'a> {
    number: i32,
    request: &'a Request,
}

impl Encode for TxnRow<'_> {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        let Request { txn, receipt, take, .. } = self.request;
        let (has_operations, take) =
            (!txn.operations().is_empty(), take.as_ref().map(|take| take.row(self.number)));
        wire::row(out, &[receipt, &has_operations, &txn.is_granting(), &take])
    }
}

/// A `ha.round_result`.
#[derive(Debug)]
pub(crate) struct RoundResult {
    outcomes: Vec<OutcomeRow>,
    entries: Found,
    taken: Vec<TakenStep>,
}

impl Decode for RoundResult {
    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut fields = Fields::of(bytes)?;
        Some(Self { outcomes: fields.read()?, entries: fields.read()?, taken: fields.read()? })
    }
}

/// A `ha.outcome`.
#[derive(Debug)]
struct OutcomeRow {
    verdict: Bytes,
    revision: Option<Revision>,
    failed_step: Option<i32>,
}

impl Decode for OutcomeRow {
    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut fields = Fields::of(bytes)?;
        Some(Self { verdict: fields.read()?, revision: fields.read()?, failed_step: fields.read()? })
    }
}

#[cfg(test)]
mod tests {
    use ha_core::spi::{Collection, Name, Txn};

    use super::*;
    use crate::keys::Layout;

    #[test]
    fn a_round_ends_before_a_request_that_shares_a_recipe_with_a_write() {
        let name = |text: &str| Name::parse(text).unwrap();
        // Each letter is a recipe. A request in upper case writes.
        let request = |recipes: &str| {
            let key = |recipe: char| Collection::parse(&[&recipe.to_string()]).unwrap().key(name("k"));
            let txn = recipes.to_lowercase().chars().map(key).fold(Txn::new(), Txn::absent);
            let receipt = recipes.starts_with(char::is_uppercase).then_some(1);
            Request { receipt, ..Request::new(&Layout::new(name("space")), txn).unwrap() }
        };
        for (batch, expected) in [
            ("A B c c", &[4][..]),
            ("A A", &[1, 1]),
            ("A a a", &[1, 2]),
            ("a B A", &[2, 1]),
            ("AB cb A", &[1, 2]),
        ] {
            let requests: Vec<_> = batch.split(' ').map(request).collect();
            let requests: Vec<_> = requests.iter().collect();
            let sizes: Vec<_> = Round::all_of(&requests).iter().map(|round| round.0.len()).collect();
            assert_eq!(sizes, expected, "{batch}");
        }
    }
}
