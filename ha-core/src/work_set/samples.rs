//! Reads a few items and the settings, so that a problem of a work-set can name its cause.

use std::time::Duration;

use super::backlog::Backlog;
use super::collections::Collections;
use super::fields::Fields;
use super::key_limits::KeyLimits;
use super::key_report::{KeyWait, long_wait};
use super::lists::{Bundle, List, tolerance_of};
use super::record::{Condition, Letter, Record, Stage, Worker};
use super::report::{BlockedKey, InterruptedKey, blocked_keys, by_id, interrupted_keys};
use super::{Settings, idle, settings};
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::names::Name;
use crate::report::Reading;
use crate::spi::{Entry, Page};

/// A longer wait is a problem: for a lock, or of an item for a worker or for its key.
pub(crate) const LONG_WAIT: Duration = Duration::from_secs(5 * 60);
/// How many of the delayed items that come next are read.
const DELAYED: usize = 4;
/// A failing worker whose node has crashed so often is reported as crashing.
const CRASHES: u32 = 3;
/// How many lists are read to estimate their number.
const LISTS: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct Samples {
    /// One of the dead letters.
    pub(crate) dead: Option<Sample>,
    /// The item with the most failures among those that were read.
    pub(crate) delayed: Option<(Sample, u32)>,
    pub(crate) blocked_keys: Vec<BlockedKey>,
    pub(crate) interrupted_keys: Vec<InterruptedKey>,
    pub(crate) key_wait: Option<KeyWait>,
    pub(crate) paused_keys: Vec<String>,
    /// The outage tolerance, if workers have to wait for it after a rollback.
    pub(crate) wait_after_rollback: Option<Duration>,
    /// The longest tolerance among the claims of vanished workers, and the id of such an item.
    pub(crate) wait_for_vanished: Option<(Duration, Name)>,
    pub(crate) crowds: Vec<Crowd>,
    pub(crate) has_unreadable_settings: bool,
    /// The nodes of the workers that should claim an item, and do not.
    pub(crate) idle_workers: Vec<String>,
    /// The nodes of the workers that fail everything beside one that does not.
    pub(crate) failing_workers: Vec<String>,
    /// The nodes that keep crashing beside one that does not.
    pub(crate) crashing_workers: Vec<String>,
    /// Whether there are several workers, and each fails everything.
    pub(crate) all_workers_fail: bool,
}

#[derive(Debug)]
pub(crate) struct Sample {
    pub(crate) id: Name,
    pub(crate) reason: String,
}

/// Items in so many lists that the store reads them slowly.
#[derive(Debug)]
pub(crate) struct Crowd {
    pub(crate) state: &'static str,
    pub(crate) lists: u64,
    pub(crate) advice: &'static str,
}

/// It takes one request, one more for several workers, up to two for dead letters, and up to five
/// for delayed items. Items that have waited long cause a [search for idle workers](idle). Items
/// that wait for their keys cause about a hundred more, at most.
pub(crate) async fn read(reading: &Reading, name: &Name, backlog: &Backlog) -> Result<Samples, Error> {
    let (stored, collections) = settings::read(reading, name).await?;
    let settings = stored.as_ref().map_or(Some(Settings::default()), |entry| Settings::decode(entry).ok());
    let mut samples = Samples { has_unreadable_settings: settings.is_none(), ..Samples::default() };
    if let Some(tolerance) = settings.and_then(|settings| settings.outage_tolerance) {
        let fields = stored.as_ref().and_then(|entry| Fields::decode(entry).ok()).unwrap_or_default();
        let has_rolled_back = fields.generation() < reading.shared().lineage().generation();
        samples.wait_after_rollback = (has_rolled_back && backlog.ready > 0).then_some(tolerance);
        if backlog.claimed > 0 {
            samples.wait_for_vanished = Box::pin(wait_for_vanished(reading, &collections)).await?;
        }
    }
    let limits = KeyLimits::in_settings(stored.as_ref());
    samples.paused_keys =
        limits.keys().filter(|key| limits.of_key(key) == 0).map(|key| key.to_string()).collect();
    let should_claim = |settings| idle::should_claim(backlog, settings, reading.began());
    if samples.wait_after_rollback.is_none() && settings.is_some_and(should_claim) {
        samples.idle_workers = Box::pin(idle::workers(reading, &collections)).await?;
    }
    if backlog.workers > 1 && !planted(Bug::FailingWorkIsWell) {
        Box::pin(read_conditions(reading, &collections, backlog, &mut samples)).await?;
    }
    if backlog.queued + backlog.uncounted > 0 {
        samples.interrupted_keys = interrupted_keys(reading, &collections).await?;
        if backlog.claimed > 0 && !backlog.paused {
            samples.key_wait = Box::pin(long_wait(reading, &collections, stored.as_ref(), LONG_WAIT)).await?;
        }
    }
    samples.crowds = Box::pin(crowds(reading, &collections, backlog)).await?;
    if backlog.dead > 0 {
        samples.blocked_keys = blocked_keys(reading, &collections, settings).await?;
        samples.dead =
            reading.page(&collections.dead, Page::by_name(1)).await?.items.pop().map(|letter| Sample {
                id: letter.key().name().clone(),
                reason: Letter::decode(letter.value()).reason.to_owned(),
            });
    }
    if backlog.delayed > 0 {
        let lists = reading.page(&collections.later, Page::by_name(DELAYED)).await?.items;
        let lists: Vec<List> = lists.iter().filter_map(|list| List::decode(list.value())).collect();
        let items =
            by_id(reading, &collections, lists.iter().filter_map(|list| list.ids.first()).collect()).await?;
        let records = items.iter().map(|item| (item.key().name(), Record::view(item)));
        let open = records.filter(|(_, record)| matches!(record.stage, Stage::Open { .. }));
        samples.delayed = open
            .max_by_key(|(_, record)| record.failures)
            .map(|(id, record)| (Sample { id: id.clone(), reason: record.reason }, record.failures));
    }
    Ok(samples)
}

async fn read_conditions(
    reading: &Reading,
    collections: &Collections,
    backlog: &Backlog,
    samples: &mut Samples,
) -> Result<(), Error> {
    let workers = reading.all(&collections.workers).await?;
    let with = |condition| {
        workers
            .iter()
            .filter(move |entry| Worker::decode(entry.value()).is_some_and(|it| it.condition == condition))
    };
    samples.all_workers_fail = with(Condition::Failing).count() as u64 >= backlog.workers;
    if with(Condition::Serving).next().is_some() {
        for entry in with(Condition::Failing) {
            let Some(session) = entry.owner() else { continue };
            let process = reading.process_of(session.as_str()).await?;
            let node = process.map_or_else(|| session.to_string(), |process| process.node.clone());
            if Worker::decode(entry.value()).is_some_and(|worker| worker.crashes >= CRASHES) {
                samples.crashing_workers.push(node);
            } else {
                samples.failing_workers.push(node);
            }
        }
    }
    Ok(())
}

async fn wait_for_vanished(
    reading: &Reading,
    collections: &Collections,
) -> Result<Option<(Duration, Name)>, Error> {
    let lists = reading.all(&collections.claims).await?;
    let workers = reading.all(&collections.workers).await?;
    let is_there = |name: Name| workers.iter().any(|worker| *worker.key().name() == name);
    let awaited = |list: &Entry| {
        let name = list.key().name();
        let bundle = Bundle::decode(list.value()).filter(|bundle| !bundle.has_left)?;
        if bundle.holder(name).is_some_and(is_there) {
            return None;
        }
        let (_, id) = bundle.items().next()?;
        Some((tolerance_of(name)?, id.clone()))
    };
    Ok(lists.iter().filter_map(awaited).max())
}

/// Estimates the number of lists from the first ones. It reads none while the items are few.
async fn crowds(
    reading: &Reading,
    collections: &Collections,
    backlog: &Backlog,
) -> Result<Vec<Crowd>, Error> {
    let Some(most) = reading.shared().capabilities().entries_advised else { return Ok(Vec::new()) };
    let Backlog { ready, delayed, uncounted, done, .. } = *backlog;
    let mut crowds = Vec::new();
    for (state, collection, items, advice) in [
        (
            "delayed",
            &collections.later,
            delayed + uncounted,
            "round their due times, or let the workers `keep` them",
        ),
        ("ready", &collections.ready, ready + uncounted, "add workers, or add the items in batches"),
        ("done", &collections.done, done, "lower the time or the count of the retention"),
    ] {
        if items <= most {
            continue;
        }
        let page = reading.page(collection, Page::by_name(LISTS)).await?;
        let ids: usize =
            page.items.iter().filter_map(|list| List::measure(list.value())).map(|it| it.1).sum();
        let lists = items.saturating_mul(page.items.len() as u64) / ids.max(1) as u64;
        crowds.extend((page.next.is_some() && lists > most).then_some(Crowd { state, lists, advice }));
    }
    Ok(crowds)
}
