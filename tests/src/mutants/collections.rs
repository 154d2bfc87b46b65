//! Mutants that list a collection twice, not at all, or under the wrong prefix.

use std::sync::Arc;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{CollectionNames, CollectionPage, Session};

use super::Mutant;
use crate::wrap::Hooks;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant::new("collections_are_cut_in_silence", "collections::pages_find_every_collection_once", || {
        Arc::new(Cut)
    }),
    Mutant::new(
        "the_next_collections_begin_with_the_last_one",
        "collections::pages_find_every_collection_once",
        || Arc::new(Overlapping),
    ),
    Mutant::new(
        "a_prefix_is_its_first_segment",
        "collections::what_follows_a_prefix_is_found_and_nothing_else_is",
        || Arc::new(Shallow),
    ),
];

/// Never reports that another page follows.
#[derive(Debug)]
struct Cut;

#[async_trait]
impl Hooks for Cut {
    async fn on_collections(
        &self,
        session: &Arc<dyn Session>,
        page: CollectionPage,
    ) -> Result<CollectionNames, Error> {
        let found = session.collections(page).await?;
        let (revision, lineage) = (found.revision(), found.lineage());
        Ok(CollectionNames::new(found.into_names(), None, revision, lineage))
    }
}

/// Ends a page with the first name of the next page.
#[derive(Debug)]
struct Overlapping;

#[async_trait]
impl Hooks for Overlapping {
    async fn on_collections(
        &self,
        session: &Arc<dyn Session>,
        page: CollectionPage,
    ) -> Result<CollectionNames, Error> {
        let found = session.collections(page.clone()).await?;
        let Some(next) = found.next().cloned() else { return Ok(found) };
        let behind = session.collections(page.from(next.clone())).await?;
        let (revision, lineage) = (found.revision(), found.lineage());
        let mut names = found.into_names();
        names.pop();
        names.extend(behind.names().first().cloned());
        Ok(CollectionNames::new(names, Some(next), revision, lineage))
    }
}

/// Uses only the first segment of a prefix.
#[derive(Debug)]
struct Shallow;

#[async_trait]
impl Hooks for Shallow {
    async fn on_collections(
        &self,
        session: &Arc<dyn Session>,
        page: CollectionPage,
    ) -> Result<CollectionNames, Error> {
        let Some(first) = page.prefix().first().filter(|_| page.cursor().is_none()) else {
            return session.collections(page).await;
        };
        session.collections(CollectionPage::below(&[first.as_str()], page.limit())?).await
    }
}
