//! Reads a few items and the settings, so that a problem of a work-set can name its cause.

use super::Settings;
use super::backlog::Backlog;
use super::lists::List;
use super::record::{Keys, Letter, Record, Stage};
use super::report::by_id;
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
    pub(crate) has_unreadable_settings: bool,
}

#[derive(Debug)]
pub(crate) struct Sample {
    pub(crate) id: Name,
    pub(crate) reason: String,
}

/// It takes one request, one more for dead letters, and up to five more for delayed items.
pub(crate) async fn read(reading: &Reading, name: &Name, backlog: &Backlog) -> Result<Samples, Error> {
    let keys = Keys::new(name);
    let settings = reading.one(&keys.settings).await?;
    let has_unreadable_settings = settings.is_some_and(|entry| Settings::decode(&entry).is_err());
    let mut samples = Samples { has_unreadable_settings, ..Samples::default() };
    if backlog.dead > 0 {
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
