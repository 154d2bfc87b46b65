//! Reads a few items and the settings, so that a problem of a work-set can name its cause.

use super::backlog::Backlog;
use super::lists::List;
use super::record::{Letter, Record, Stage};
use super::report::{BlockedKey, blocked_keys, by_id};
use super::{Settings, idle, settings};
use crate::error::Error;
use crate::names::Name;
use crate::report::Reading;
use crate::spi::Page;

/// How many of the delayed items that come next are read.
const DELAYED: usize = 4;

#[derive(Debug, Default)]
pub(crate) struct Samples {
    /// One of the dead letters.
    pub(crate) dead: Option<Sample>,
    /// The item with the most failures among those that were read.
    pub(crate) delayed: Option<(Sample, u32)>,
    pub(crate) blocked_keys: Vec<BlockedKey>,
    pub(crate) has_unreadable_settings: bool,
    /// The nodes of the workers that should claim an item, and do not.
    pub(crate) idle_workers: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct Sample {
    pub(crate) id: Name,
    pub(crate) reason: String,
}

/// It takes one request, up to two more for dead letters, and up to five more for delayed items.
/// Items that have waited long cause a [search for idle workers](idle).
pub(crate) async fn read(reading: &Reading, name: &Name, backlog: &Backlog) -> Result<Samples, Error> {
    let (stored, keys) = settings::read(reading, name).await?;
    let settings = stored.map_or(Some(Settings::default()), |entry| Settings::decode(&entry).ok());
    let mut samples = Samples { has_unreadable_settings: settings.is_none(), ..Samples::default() };
    if settings.is_some_and(|settings| idle::should_claim(backlog, settings, reading.began())) {
        samples.idle_workers = Box::pin(idle::workers(reading, &keys)).await?;
    }
    if backlog.dead > 0 {
        samples.blocked_keys = blocked_keys(reading, &keys, settings).await?;
        samples.dead = reading.page(&keys.dead, Page::by_name(1)).await?.items.pop().map(|letter| Sample {
            id: letter.key().name().clone(),
            reason: Letter::decode(letter.value()).reason.to_owned(),
        });
    }
    if backlog.delayed > 0 {
        let lists = reading.page(&keys.later, Page::by_name(DELAYED)).await?.items;
        let lists: Vec<List> = lists.iter().filter_map(|list| List::decode(list.value())).collect();
        let items = by_id(reading, &keys, lists.iter().filter_map(|list| list.ids.first()).collect()).await?;
        let records = items.iter().map(|item| (item.key().name(), Record::view(item)));
        let open = records.filter(|(_, record)| matches!(record.stage, Stage::Open { .. }));
        samples.delayed = open
            .max_by_key(|(_, record)| record.failures)
            .map(|(id, record)| (Sample { id: id.clone(), reason: record.reason }, record.failures));
    }
    Ok(samples)
}
