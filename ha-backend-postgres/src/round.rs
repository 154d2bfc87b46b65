//! Rounds: transactions that the server decides together, and their outcomes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use bytes::Bytes;
use ha_core::backend::{self, lock};
use ha_core::spi::{Conflict, Lineage, Listing, Outcome, Revision};

use crate::keys::bigint;
use crate::page::{Found, LowerBounds, PageRow, Tag};
use crate::step::{Step, StepRow};
use crate::take::{TakeRow, TakenStep};
use crate::txn::Request;
use crate::wire::{Mismatch, composite};

/// Transactions of which none writes a recipe that another one uses.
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
        let mut rounds = Vec::new();
        let mut first = 0;
        let mut is_written = BTreeMap::new();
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

    /// The transactions with their numbers. The request and the answer both refer to those.
    fn numbered(&self) -> impl Iterator<Item = Numbered<'a>> {
        let mut next_page = 1;
        (1..).zip(self.0).map(move |(number, request)| {
            let first_page = next_page;
            next_page += bigint(request.scans.len());
            Numbered { request, number, first_page }
        })
    }

    /// The round as the argument of a call that is sent in `generation`.
    pub(crate) fn row(&self, bounds: &LowerBounds, generation: u64) -> RoundRow<'a> {
        let mut row = RoundRow::default();
        for Numbered { request, number, first_page } in self.numbered() {
            row.txns.push(TxnRow {
                receipt: request.receipt,
                has_operations: !request.txn.operations().is_empty(),
                is_granting: request.txn.is_granting(),
                take: request.take.as_ref().map(|take| take.row(number)),
            });
            row.steps.extend(request.steps.iter().map(|step| step.row(number)));
            let scans = (first_page..).zip(&request.scans);
            row.pages.extend(scans.map(|(page, scan)| bounds.page(page, scan, generation)));
        }
        let operations = self.steps().filter(|step| step.value.is_some());
        let (kinds, places): (BTreeSet<_>, BTreeSet<_>) =
            operations.map(|step| (step.kind, &*step.place)).unzip();
        RoundRow { kinds: Vec::from_iter(kinds), places: Vec::from_iter(places), ..row }
    }

    fn steps(&self) -> impl Iterator<Item = &'a Step> {
        self.0.iter().flat_map(|request| &request.steps)
    }

    /// Returns one verdict for each transaction.
    pub(crate) fn verdicts(
        &self,
        mut result: RoundResult,
        bounds: &Mutex<LowerBounds>,
        lineage: Lineage,
    ) -> Result<Vec<Verdict>, Mismatch> {
        let outcomes = std::mem::take(&mut result.outcomes);
        let sent = self.0.len();
        if outcomes.len() != sent {
            return Err(Mismatch::new(format!("{sent} transactions have {} outcomes", outcomes.len())));
        }
        let verdict = |(txn, outcome): (Numbered<'_>, OutcomeRow)| match (&*outcome.verdict, outcome.revision)
        {
            (b"applied", Some(revision)) => {
                txn.applied(revision, lineage, &mut result, bounds).map(Verdict::Decided)
            }
            (b"conflict", _) => {
                let failed = (1..).zip(self.steps()).find(|(number, _)| Some(*number) == outcome.failed_step);
                let (_, step) =
                    failed.ok_or_else(|| Mismatch::new("a conflict names no step of its round"))?;
                Ok(Verdict::Decided(Outcome::Conflict(Conflict::new(vec![step.key.clone()], lineage))))
            }
            (b"held", _) => Ok(Verdict::Held),
            (b"blocked", _) => Ok(Verdict::Blocked),
            _ => Err(Mismatch::new(format!("no transaction can end as {outcome:?}"))),
        };
        self.numbered().zip(outcomes).map(verdict).collect()
    }
}

/// A transaction of a round. Transactions, steps and pages count from 1, as the arrays of SQL do.
struct Numbered<'a> {
    request: &'a Request,
    number: i32,
    first_page: i64,
}

impl Numbered<'_> {
    /// The outcome, with the rows of `result` that belong to this transaction.
    fn applied(
        self,
        revision: Revision,
        lineage: Lineage,
        result: &mut RoundResult,
        bounds: &Mutex<LowerBounds>,
    ) -> Result<Outcome, Mismatch> {
        let Self { request, number, first_page } = self;
        let mut reads = Vec::with_capacity(request.scans.len() + 1);
        for ((page, read), scan) in (first_page..).zip(request.txn.reads()).zip(&request.scans) {
            let listing = result.entries.listing(page, read, revision, lineage);
            lock(bounds).learn(scan, &listing);
            reads.push(listing);
        }
        let mut taken = Vec::new();
        if let Some(take) = &request.take {
            let steps = result.taken.iter().filter(|step| step.txn == number);
            taken = steps.map(|step| take.operation(step)).collect::<Result<_, _>>()?;
            if taken.iter().any(|operation| operation.key() == take.record()) {
                let items = result.entries.entries(Tag::ClaimedBy(number.into()), &take.wanted.items);
                reads.push(Listing::new(items, false, revision, lineage));
            }
        }
        Ok(Outcome::Committed(backend::committed(&request.txn, revision, taken, reads, lineage)))
    }
}

composite! {
    #[derive(Default)]
    pub(crate) struct RoundRow<'a>, sent as ha.round {
        txns: Vec<TxnRow<'a>>,
        steps: Vec<StepRow<'a>>,
        pages: Vec<PageRow<'a>>,
        kinds: Vec<&'a str>,
        places: Vec<&'a [u8]>,
    }
}

composite! {
    struct TxnRow<'a>, sent as ha.txn {
        receipt: Option<i64>,
        has_operations: bool,
        is_granting: bool,
        take: Option<TakeRow<'a>>,
    }
}

composite! {
    #[derive(Debug)]
    pub(crate) struct RoundResult, received as ha.round_result {
        outcomes: Vec<OutcomeRow>,
        entries: Found,
        taken: Vec<TakenStep>,
    }
}

composite! {
    #[derive(Debug)]
    struct OutcomeRow, received as ha.outcome {
        verdict: Bytes,
        revision: Option<Revision>,
        failed_step: Option<i32>,
    }
}

#[cfg(test)]
mod tests {
    use ha_core::spi::{Collection, Name, Txn};

    use super::*;
    use ha_core::backend::Places;

    #[test]
    fn a_round_ends_before_a_request_that_shares_a_recipe_with_a_write() {
        let name = |text: &str| Name::parse(text).unwrap();
        // Each letter is a recipe. A request in upper case writes.
        let request = |recipes: &str| {
            let key = |recipe: char| Collection::parse(&[&recipe.to_string()]).unwrap().key(name("k"));
            let txn = recipes.to_lowercase().chars().map(key).fold(Txn::new(), Txn::absent);
            let receipt = recipes.starts_with(char::is_uppercase).then_some(1);
            Request { receipt, ..Request::new(&Places::new(name("space")), txn).unwrap() }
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
