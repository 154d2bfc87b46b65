//! Looking at a work-set: one item, how many there are, what is dead, whether all is done. Observers may look.

use std::collections::BTreeMap;

use super::WorkSet;
use super::item::{Seen, Stats, Status};
use super::lists::List;
use super::record::{Keys, Record, Stage, Tally};
use crate::error::Error;
use crate::names::{Collection, Name};
use crate::runtime::Backoff;
use crate::session::{Client, closed};
use crate::spi::{Entry, Page, WatchEvent, WatchTarget};
use crate::store::Watch;
use crate::view::View;

impl<T> WorkSet<T> {
    /// What is known of an item; `None` if it was never added, or its time was over.
    ///
    /// # Errors
    /// `Unavailable` while the backend cannot be reached or there is no session; `InvalidInput` for a bad id; `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn get(&self, id: &str) -> Result<Option<Seen<T>>, Error> {
        let (id, keys) = (Name::parse(id)?, Keys::new(&self.name));
        let mut entry = self.one(&keys.items, &id).await?;
        while let Some(found) = entry {
            let record = Record::read(&found);
            let is_claimed = self.statuses(&[(&id, &record)]).await?.contains(&Status::Claimed);
            // Somebody may have removed it meanwhile, and not claimed.
            entry = if is_claimed { self.one(&keys.items, &id).await? } else { Some(found.clone()) };
            if entry.as_ref().is_some_and(|now| now.stamp() == found.stamp()) {
                return Ok(Some(Seen::new(id.as_str(), record, is_claimed)));
            }
        }
        Ok(None)
    }

    /// What these items are. One that is open is claimed unless the list names it that was created with it.
    pub(super) async fn statuses(&self, items: &[(&Name, &Record)]) -> Result<Vec<Status>, Error> {
        let (keys, mut lists) = (Keys::new(&self.name), BTreeMap::new());
        for (_, record) in items {
            let (Stage::Open { due }, Some(name)) = (&record.stage, &record.list) else { continue };
            if !lists.contains_key(name) {
                let entry = self.one(keys.lists(*due), name).await?;
                lists.insert(name, entry.and_then(|entry| List::decode(entry.value())).unwrap_or_default());
            }
        }
        let status = |(id, record): &(&Name, &Record)| {
            let list = record.list.as_ref().and_then(|name| lists.get(name));
            Status::of(record, list.is_some_and(|list| !list.ids.contains(id)))
        };
        Ok(items.iter().map(status).collect())
    }

    /// How many items are in each state, at one instant unless more than a thousand processes have changed the work-set lately. Costs one request, however many items there are.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn stats(&self) -> Result<Stats, Error> {
        let (keys, mut entries) = (Keys::new(&self.name), Vec::new());
        loop {
            let page = match entries.last().map(|entry: &Entry| entry.key().name().clone()) {
                Some(last) => Page::after(last, Page::MAX_LIMIT),
                None => Page::by_name(Page::MAX_LIMIT),
            };
            let (mut found, more) = self.list(&keys.tallies, page).await?;
            entries.append(&mut found);
            if !more {
                return Ok(count(entries.iter()));
            }
        }
    }

    /// Waits until nothing is left to be done: everything is done or a dead letter.
    ///
    /// # Errors
    /// `Closed` after a shutdown. What [`stats`](Self::stats) fails with, unless it passes: that is waited for.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait_drained(&self) -> Result<Stats, Error> {
        let target = WatchTarget::Collection(Keys::new(&self.name).tallies);
        let (mut watch, mut view) = (Watch::open(&self.shared, target), View::default());
        while let Some(event) = watch.next().await {
            let is_news = !matches!(event, WatchEvent::Interrupted);
            view.apply(event);
            let stats = count(view.entries());
            if is_news && view.is_known() && stats.is_drained() {
                // A watch may show numbers of different instants, one of which may not know yet what another one has added.
                let stats = self.stats_at_last().await?;
                if stats.is_drained() {
                    return Ok(stats);
                }
            }
        }
        Err(closed("wait for work-set", self.name()))
    }

    /// The numbers, as soon as the backend can be reached.
    async fn stats_at_last(&self) -> Result<Stats, Error> {
        let mut backoff = Backoff::urgent();
        loop {
            match self.stats().await {
                Err(error) if error.is_transient() => backoff.wait(&**self.shared.runtime()).await,
                result => return result,
            }
        }
    }

    /// Up to `limit` dead letters, by id, beginning behind `after`.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn dead_letters(&self, after: Option<&str>, limit: usize) -> Result<Vec<Seen<T>>, Error> {
        let keys = Keys::new(&self.name);
        let page = match after {
            Some(after) => Page::after(Name::parse(after)?, limit),
            None => Page::by_name(limit),
        };
        let mut letters = Vec::new();
        for entry in self.list(&keys.dead, page).await?.0 {
            letters.extend(self.get(entry.key().name().as_str()).await?);
        }
        Ok(letters)
    }

    async fn one(&self, collection: &Collection, name: &Name) -> Result<Option<Entry>, Error> {
        Ok(self.list(collection, Page::only(name.clone())).await?.0.pop())
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<(Vec<Entry>, bool), Error> {
        let client = Client::of(&self.shared);
        let listing = client.list(collection.clone(), page).await?;
        let more = listing.has_more();
        Ok((listing.into_entries(), more))
    }
}

pub(super) fn count<'a>(entries: impl Iterator<Item = &'a Entry>) -> Stats {
    let mut sum = Tally::default();
    entries.filter_map(|entry| Tally::decode(entry.value())).for_each(|tally| sum.add(tally));
    // Below zero only if somebody deleted numbers by hand.
    let [ready, claimed, done, dead] =
        [sum.ready, sum.claimed, sum.done, sum.dead].map(|count| u64::try_from(count).unwrap_or(0));
    Stats { ready, claimed, done, dead }
}
