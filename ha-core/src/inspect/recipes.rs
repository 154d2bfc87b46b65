//! Describes each kind of recipe once, for everything that works on all of them.
//!
//! The reports on nodes and on problems, the commands of operators and moves iterate over [`RECIPES`].
//! A new [`Kind`] does not compile until it has its description here.

use serde::Serialize;
use serde_json::Value;

use super::Inspector;
use super::node::{self, IsMeant, Roles};
use super::problems::{self, judge};
use super::rules::Judged;
use crate::error::Error;
use crate::names::Name;
use crate::report::{Holder, Problem, Reading, Report};
use crate::runtime::BoxFuture;
use crate::session::{commands, crashes, failures, format};
use crate::spi::Page;
use crate::stored::{Declaration, Kind};
use crate::{election, group, job, lock, partition, rate, slots, store, work_set};

type Answer<'a, T> = BoxFuture<'a, Result<T, Error>>;
/// Reads something about the recipe of one name.
type Read<T> = for<'a> fn(&'a Reading, &'a Name) -> Answer<'a, T>;
type ReadReport = for<'a> fn(&'a Inspector, &'a str) -> Answer<'a, Report<Option<Value>>>;
type ReadRoles = for<'a> fn(&'a Reading, &'a Name, IsMeant<'a>) -> Answer<'a, Roles>;

/// What operators and moves need to know of one kind. `None` means that it has no such thing.
pub(crate) struct Recipe {
    pub(crate) kind: Kind,
    /// The lists of its persistent collections. A move refuses any other collection.
    pub(crate) stored: &'static [&'static [Declaration]],
    /// Its report, as JSON.
    pub(super) report: ReadReport,
    pub(super) problems: Option<Read<Vec<Problem>>>,
    /// The roles that nodes have in it, each with its node. It may omit the nodes that are not meant.
    pub(super) roles: Option<ReadRoles>,
    /// The holders that an operator can ask to let go. It finds `None` for an unknown name.
    pub(crate) holders: Option<Read<Option<Vec<Holder>>>>,
    /// Whether a drained node gives up its roles, so that a drain waits for that.
    pub(crate) obeys_drains: bool,
}

impl Recipe {
    pub(crate) fn of(kind: Kind) -> &'static Self {
        let Some(recipe) = RECIPES.iter().find(|recipe| recipe.kind == kind) else {
            unreachable!("each kind has one recipe")
        };
        recipe
    }
}

/// All kinds. Problems of the same severity are listed in this order.
pub(crate) static RECIPES: [Recipe; Kind::ALL.len()] =
    [NODE, ELECTION, PARTITIONS, WORK_SET, JOB, LOCK, GROUP, SLOTS, REGISTRY, RATE_LIMIT, COLLECTION];

const NODE: Recipe = Recipe {
    kind: Kind::Node,
    stored: &[format::STORED, commands::record::STORED, crashes::STORED, failures::STORED],
    report: |inspector, name| Box::pin(as_json(inspector.node(name))),
    problems: Some(|reading, name| Box::pin(judged(reading, name, reading.process(name)))),
    roles: None,
    holders: None,
    obeys_drains: false,
};

const ELECTION: Recipe = Recipe {
    kind: Kind::Election,
    stored: &[election::STORED],
    report: |inspector, name| Box::pin(as_json(inspector.election(name))),
    problems: Some(|reading, name| {
        Box::pin(judged(reading, name, election::report::read(reading, Kind::Election, name)))
    }),
    roles: Some(|reading, name, _| Box::pin(node::in_election(reading, Kind::Election, name))),
    holders: Some(|reading, name| Box::pin(leader(reading, Kind::Election, name))),
    obeys_drains: true,
};

const PARTITIONS: Recipe = Recipe {
    kind: Kind::Partitions,
    stored: &[partition::STORED],
    report: |inspector, name| Box::pin(as_json(inspector.partitions(name))),
    problems: Some(|reading, name| {
        Box::pin(judged(reading, name, partition::report::read_for_problems(reading, name)))
    }),
    roles: Some(|reading, name, _| Box::pin(node::in_partitions(reading, name))),
    holders: None,
    obeys_drains: true,
};

const WORK_SET: Recipe = Recipe {
    kind: Kind::WorkSet,
    stored: work_set::collections::STORED,
    report: |inspector, name| Box::pin(as_json(inspector.work_set(name))),
    problems: Some(|reading, name| Box::pin(judged(reading, name, problems::work_set(reading, name)))),
    roles: Some(|reading, name, is_meant| Box::pin(node::in_work_set(reading, name, is_meant))),
    holders: None,
    obeys_drains: true,
};

const JOB: Recipe = Recipe {
    kind: Kind::Job,
    stored: &[job::record::STORED],
    report: |inspector, name| Box::pin(as_json(inspector.job(name))),
    problems: Some(|reading, name| Box::pin(judged(reading, name, job::report::read(reading, name)))),
    roles: Some(|reading, name, _| Box::pin(node::in_election(reading, Kind::Job, name))),
    holders: Some(|reading, name| Box::pin(leader(reading, Kind::Job, name))),
    obeys_drains: true,
};

const LOCK: Recipe = Recipe {
    kind: Kind::Lock,
    stored: &[lock::STORED],
    report: |inspector, name| Box::pin(as_json(inspector.lock(name))),
    problems: Some(|reading, name| Box::pin(judged(reading, name, lock::report::read(reading, name)))),
    roles: Some(|reading, name, _| Box::pin(node::in_lock(reading, name))),
    holders: Some(|reading, name| {
        Box::pin(async move {
            let info = lock::report::read(reading, name).await?;
            Ok(info.map(|info| info.holders.into_iter().map(|entry| entry.holder).collect()))
        })
    }),
    // The remaining work may need a lock to finish.
    obeys_drains: false,
};

const GROUP: Recipe = Recipe {
    kind: Kind::Group,
    stored: &[group::STORED],
    report: |inspector, name| Box::pin(as_json(inspector.group(name))),
    problems: Some(|reading, name| {
        Box::pin(judged(reading, name, group::report::read(reading, Kind::Group.segment(), name)))
    }),
    roles: Some(|reading, name, _| Box::pin(node::in_group(reading, name))),
    holders: None,
    obeys_drains: true,
};

const SLOTS: Recipe = Recipe {
    kind: Kind::Slots,
    stored: &[],
    report: |inspector, name| Box::pin(as_json(inspector.slots(name))),
    problems: None,
    roles: Some(|reading, name, _| Box::pin(node::in_slots(reading, name))),
    holders: Some(|reading, name| {
        Box::pin(async move {
            let info = slots::report::read(reading, name).await?;
            Ok(info.map(|info| info.holders.into_values().collect()))
        })
    }),
    obeys_drains: true,
};

const REGISTRY: Recipe = Recipe {
    kind: Kind::Registry,
    stored: &[],
    report: |inspector, name| Box::pin(as_json(inspector.registry(name))),
    problems: None,
    roles: Some(|reading, name, _| Box::pin(node::in_registry(reading, name))),
    holders: None,
    obeys_drains: false,
};

const RATE_LIMIT: Recipe = Recipe {
    kind: Kind::RateLimit,
    stored: &[rate::STORED],
    report: |inspector, name| Box::pin(as_json(inspector.rate_limit(name))),
    problems: None,
    roles: None,
    holders: None,
    obeys_drains: false,
};

const COLLECTION: Recipe = Recipe {
    kind: Kind::Collection,
    stored: &[store::STORED],
    report: |inspector, name| {
        Box::pin(async move {
            let report = inspector.collection(name, None, Page::MAX_LIMIT).await?;
            Ok(report.map(|page| if page.items.is_empty() { None } else { Some(json(page)) }))
        })
    },
    problems: None,
    roles: None,
    holders: None,
    obeys_drains: false,
};

async fn as_json<T: Serialize>(
    report: impl Future<Output = Result<Report<Option<T>>, Error>>,
) -> Result<Report<Option<Value>>, Error> {
    Ok(report.await?.map(|found| found.map(json)))
}

/// Every report has a JSON form.
fn json(found: impl Serialize) -> Value {
    serde_json::to_value(found).unwrap_or_default()
}

/// The problems of what `read` finds of `name`.
async fn judged<T: Judged>(
    reading: &Reading,
    name: &Name,
    read: impl Future<Output = Result<Option<T>, Error>>,
) -> Result<Vec<Problem>, Error> {
    Ok(judge(reading, name, read.await?.as_ref()))
}

async fn leader(reading: &Reading, kind: Kind, name: &Name) -> Result<Option<Vec<Holder>>, Error> {
    Ok(election::report::read(reading, kind, name).await?.map(|info| Vec::from_iter(info.leader)))
}

#[cfg(test)]
mod tests {
    use super::{Kind, Recipe};

    #[test]
    fn each_kind_has_a_recipe_and_one_name() {
        for &kind in Kind::ALL {
            assert_eq!(Recipe::of(kind).kind, kind);
            assert_eq!(serde_json::to_value(kind).unwrap(), kind.name());
        }
    }
}
