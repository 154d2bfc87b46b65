//! Work-sets. Payloads and results pass as JSON text, so that no number changes on the way.

use std::time::{Duration, UNIX_EPOCH};

use ha::work_set::{
    Claim, DeadLetterFilter, Headers, Item, OnDeadLetter, Retention, Retry, Seen, Settled, Status,
};
use ha::{Error, ErrorKind};
use pyo3::prelude::*;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::guard::{Guard, Held};
use crate::home::Home;
use crate::lender::Lender;
use crate::node::Node;
use crate::operation::Operation;
use crate::runner::Runner;
use crate::value::{Data, Result, word};

pub(crate) type Json = Box<RawValue>;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct WorkSet(Home<ha::work_set::WorkSet<Json>>);

/// What is left out has the default of the core.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct Options {
    max_failures: Option<u32>,
    max_abandons: Option<u32>,
    backoff: Option<Duration>,
    backoff_max: Option<Duration>,
    retention: Option<Duration>,
    retention_count: Option<u64>,
    deadline: Option<Duration>,
    prefetch: usize,
    keep: usize,
    consecutive_failures: bool,
}

#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct NewItem {
    id: String,
    key: Option<String>,
    payload: String,
    priority: i8,
    headers: Headers,
    delay: Option<Duration>,
    /// Counted from 1970.
    not_before: Option<Duration>,
}

/// Why an attempt has failed, and what follows.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct Failure {
    pub(crate) reason: String,
    pub(crate) is_permanent: bool,
    pub(crate) retry_after: Option<Duration>,
}

/// What is left out chooses all dead letters.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct Filter {
    reason: Option<String>,
    older_than: Option<Duration>,
    newer_than: Option<Duration>,
    ids: Option<Vec<String>>,
}

impl Filter {
    pub(crate) fn build(self) -> DeadLetterFilter {
        let filter = self.reason.iter().fold(DeadLetterFilter::new(), |it, pattern| it.reason(pattern));
        let filter = self.older_than.into_iter().fold(filter, DeadLetterFilter::older_than);
        let filter = self.newer_than.into_iter().fold(filter, DeadLetterFilter::newer_than);
        self.ids.into_iter().fold(filter, DeadLetterFilter::ids)
    }
}

impl NewItem {
    pub(crate) fn parse_all(items: Vec<Self>) -> Result<Vec<Item<Json>>> {
        items.into_iter().map(Self::parse).collect()
    }

    fn parse(self) -> Result<Item<Json>> {
        let item = Item::new(self.id, json(self.payload)?).priority(self.priority).headers(self.headers);
        let item = self.key.into_iter().fold(item, Item::key);
        let item = self.delay.into_iter().fold(item, Item::after);
        Ok(self.not_before.map(|time| UNIX_EPOCH + time).into_iter().fold(item, Item::not_before))
    }
}

#[pymethods]
impl WorkSet {
    #[new]
    fn new(node: &Node, name: &str, options: Options) -> Result<Self> {
        let retry = options.max_failures.into_iter().fold(Retry::default(), Retry::max_failures);
        let retry = options.max_abandons.into_iter().fold(retry, Retry::max_abandons);
        let retry = options.backoff.into_iter().fold(retry, Retry::backoff);
        let retry = options.backoff_max.into_iter().fold(retry, Retry::backoff_max);
        let retry = retry.consecutive_failures(options.consecutive_failures);
        let retention = options.retention.into_iter().fold(Retention::default(), Retention::time);
        let retention = options.retention_count.into_iter().fold(retention, Retention::count);
        let set = node.get()?.work_set(name)?.retry(retry).retention(retention);
        let set = set.prefetch(options.prefetch).keep(options.keep);
        Ok(Self(Home::new(options.deadline.into_iter().fold(set, ha::work_set::WorkSet::deadline))))
    }

    /// Answers for each item whether it is new.
    fn add(&self, items: Vec<NewItem>) -> Result<Operation> {
        let set = self.0.get()?.clone();
        let items = NewItem::parse_all(items)?;
        Ok(Operation::of(async move {
            Ok(Vec::from_iter(set.add_all(items).await?.iter().map(|added| added.is_new())))
        }))
    }

    /// Answers a guard and the facts for each claim.
    fn claim(&self, limit: usize, waits: bool) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move {
            let claims = if waits { set.next(limit).await } else { set.claim(limit).await };
            Ok(Vec::from_iter(claims?.into_iter().map(for_python)))
        }))
    }

    /// Answers for each claim whether it was completed, or fails with the first error.
    fn complete_all(&self, done: Vec<(Py<Guard>, String)>) -> Result<Operation> {
        let set = self.0.get()?.clone();
        let lend = |(guard, result): (Py<Guard>, String)| Ok((guard.get().claim()?, json(result)?));
        let done = done.into_iter().map(lend).collect::<Result<Vec<_>>>()?;
        Ok(Operation::of(async move {
            let done: Vec<(&Claim<Json>, &Json)> =
                done.iter().map(|(claim, result)| (&**claim, result)).collect();
            let settled = set.complete_all(done).await;
            settled.into_iter().map(|one| Ok(one?.is_applied())).collect::<Result<Vec<_>, Error>>()
        }))
    }

    fn extend_all(&self, guards: Vec<Py<Guard>>, span: Duration) -> Result<Operation> {
        let set = self.0.get()?.clone();
        let claims = guards.into_iter().map(|guard| guard.get().claim()).collect::<Result<Vec<_>>>()?;
        Ok(Operation::of(async move {
            let claims: Vec<&Claim<Json>> = claims.iter().map(|claim| &**claim).collect();
            Ok(Vec::from_iter(set.extend_all(claims, span).await?.iter().map(Settled::is_applied)))
        }))
    }

    fn run(&self, py: Python<'_>, node: &Node, concurrency: usize) -> PyResult<Runner> {
        Runner::start(py, &node.get()?.runtime(), self.0.get()?.clone(), concurrency)
    }

    fn replace(&self, item: NewItem) -> Result<Operation> {
        let set = self.0.get()?.clone();
        let item = item.parse()?;
        Ok(Operation::of(async move { Ok(set.replace(item).await?.is_applied()) }))
    }

    fn postpone(&self, id: String, delay: Duration) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(set.postpone(&id, delay).await?.is_applied()) }))
    }

    fn cancel(&self, id: String) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(set.cancel(&id).await?.is_applied()) }))
    }

    fn wait_for(&self, id: String) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(set.wait_for(&id).await?.map(|status| Data(status_of(&status)))) }))
    }

    fn delete(&self, with_items: bool) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move {
            if with_items { set.delete_with_items().await } else { set.delete().await }
        }))
    }

    fn settings(&self) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.settings().await.map(Data::of) }))
    }

    fn enable_keys(&self, skips_dead_letters: bool) -> Result<Operation> {
        let set = self.0.get()?.clone();
        let on_dead_letter = if skips_dead_letters { OnDeadLetter::Skip } else { OnDeadLetter::Block };
        Ok(Operation::of(async move { set.enable_keys(on_dead_letter).await }))
    }

    fn ensure_keys(&self) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.ensure_keys(OnDeadLetter::Block).await }))
    }

    fn set_max_running(&self, most: Option<u32>) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.set_max_running(most).await }))
    }

    fn set_rate_limit(&self, rate: Option<&str>) -> Result<Operation> {
        let set = self.0.get()?.clone();
        let rate = rate.map(str::parse).transpose()?;
        Ok(Operation::of(async move { set.set_rate_limit(rate).await }))
    }

    fn set_dead_retention(&self, time: Option<Duration>) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.set_dead_retention(time).await }))
    }

    fn set_outage_tolerance(&self, time: Option<Duration>) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.set_outage_tolerance(time).await }))
    }

    fn set_key_limit(&self, key: String, most: Option<u32>) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.set_key_limit(&key, most).await }))
    }

    fn set_default_key_limit(&self, most: u32) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.set_default_key_limit(most).await }))
    }

    fn key_limits(&self) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.key_limits().await.map(Data::of) }))
    }

    fn get(&self, id: String) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.get(&id).await?.as_ref().map(seen).transpose() }))
    }

    fn dead_letters(&self, after: Option<String>, limit: usize) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move {
            set.dead_letters(after.as_deref(), limit).await?.iter().map(seen).collect::<Result<Vec<_>, _>>()
        }))
    }

    fn stats(&self) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.stats().await.map(Data::of) }))
    }

    fn wait_drained(&self) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.wait_drained().await.map(Data::of) }))
    }

    fn redrive(&self, id: String) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(set.redrive([id.as_str()]).await?.contains(&true)) }))
    }

    fn redrive_dead_letters(&self, filter: Filter) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.redrive_dead_letters(&filter.build()).await }))
    }

    fn remove_done(&self, age: Duration) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.remove_done(age).await }))
    }

    fn remove_dead_letters(&self, filter: Filter) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { set.remove_dead_letters(&filter.build()).await }))
    }

    fn remove(&self, id: String) -> Result<Operation> {
        let set = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(set.remove([id.as_str()]).await?.contains(&true)) }))
    }
}

pub(crate) fn json(text: String) -> Result<Json, Error> {
    RawValue::from_string(text)
        .map_err(|error| Error::new(ErrorKind::InvalidInput, "write JSON").with_source(error))
}

/// The id, the key, the payload and the headers of an item, and its attempts, failures and abandonments.
#[derive(IntoPyObject)]
pub(crate) struct Facts(
    pub(crate) String,
    pub(crate) Option<String>,
    pub(crate) String,
    pub(crate) Headers,
    pub(crate) u32,
    pub(crate) u32,
    pub(crate) u32,
);

fn for_python(claim: Claim<Json>) -> (Guard, Facts) {
    let id = claim.id().to_owned();
    let payload = claim.item().get().to_owned();
    let key = claim.key().map(str::to_owned);
    let facts =
        Facts(id, key, payload, claim.headers(), claim.attempt(), claim.failures(), claim.abandonments());
    (Guard::new(claim.grant(), Held::Claim(Lender::new(claim))), facts)
}

fn seen(item: &Seen<Json>) -> Result<Data, Error> {
    Ok(Data(json!({
        "id": item.id(),
        "key": item.key(),
        "status": status_of(&item.status()),
        "payload": item.payload()?.as_deref().map(RawValue::get),
        "headers": item.headers(),
        "reason": item.reason(),
        "priority": item.priority(),
        "due": item.due(),
        "added": item.added(),
        "started": item.started(),
        "ended": item.ended(),
        "attempts": item.attempts(),
        "failures": item.failures(),
        "abandonments": item.abandonments(),
        "history": item.history(),
    })))
}

fn status_of(status: &Status) -> Value {
    match status {
        Status::Done(result) => json!({ "state": "done", "result": String::from_utf8_lossy(result.json()) }),
        Status::Dead(reason) => json!({ "state": "dead", "reason": reason }),
        other => json!({ "state": word(other) }),
    }
}
