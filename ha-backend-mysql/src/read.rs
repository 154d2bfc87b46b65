//! Listings of entries, collections and sessions, and the server's clock.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::backend::{Batcher, Places, SessionNumber};
use ha_core::spi::{
    ClockReading, Collection, CollectionNames, CollectionPage, Cursor, Entry, Key, Listing, MoveHooks, Name,
    OpenSession, Page,
};

use crate::call::{Data, bigint};
use crate::error::{malformed, unavailable};
use crate::page::{self, Pages};
use crate::session::SessionInner;

const LIST: &str = "list";
/// The most listings that share a call. Each can have a thousand entries.
const LISTINGS_MAX: usize = 16;

/// The listings of one session. Those that wait at the same time share a call.
#[derive(Debug)]
pub(crate) struct Listings(Batcher<(Collection, Page), Result<Listing, Error>>);

impl Listings {
    pub(crate) fn new() -> Self {
        Self(Batcher::serial(LISTINGS_MAX))
    }

    pub(crate) async fn list(
        &self,
        session: &Arc<SessionInner>,
        collection: &Collection,
        page: &Page,
    ) -> Result<Listing, Error> {
        let attempt = || async {
            let sender = Arc::clone(session);
            let send_batch = move |requests| send_batch(Arc::clone(&sender), requests);
            let listing =
                self.0.send(&session.context, (collection.clone(), page.clone()), Vec::new(), send_batch);
            listing.await.unwrap_or_else(|| Err(unavailable(LIST, "the session has stopped sending")))
        };
        session.context.retry(LIST, attempt).await
    }
}

async fn send_batch(
    session: Arc<SessionInner>,
    requests: Vec<(Collection, Page)>,
) -> Vec<Result<Listing, Error>> {
    match pages(&session, &requests).await {
        Ok(listings) => listings.into_iter().map(Ok).collect(),
        Err(error) => vec![Err(error); requests.len()],
    }
}

/// One attempt to read `requests`.
pub(crate) async fn pages(
    session: &SessionInner,
    requests: &[(Collection, Page)],
) -> Result<Vec<Listing>, Error> {
    if requests.is_empty() {
        return Ok(Vec::new());
    }
    let mut data = Data::new(&session.places);
    let mut pages = Pages::default();
    for (collection, page) in requests {
        pages.add(&mut data, collection, page);
    }
    let (state, mut results) =
        session.ask(pages.complete(session.call(LIST, "read").null().null(), &data)).await?;
    let answered = requests.iter().zip(pages.of_read(&mut results)?);
    answered.map(|((collection, page), rows)| page::listing(collection, page, &rows, state)).collect()
}

/// One attempt to read the entries that exist at `keys`, in their order.
pub(crate) async fn entries(session: &SessionInner, keys: Vec<Key>) -> Result<Vec<Entry>, Error> {
    let requests =
        Vec::from_iter(keys.iter().map(|key| (key.collection().clone(), Page::only(key.name().clone()))));
    Ok(pages(session, &requests).await?.into_iter().flat_map(Listing::into_entries).collect())
}

/// The cursor is the last name of a page.
pub(crate) async fn collections(
    session: &SessionInner,
    page: &CollectionPage,
) -> Result<CollectionNames, Error> {
    const OPERATION: &str = "list collections";
    let prefix = session.places.place(page.prefix());
    let start =
        page.cursor().map_or(prefix.clone(), |it| session.places.behind(page.prefix(), it.as_bytes()));
    let call = || {
        session.call(OPERATION, "collections").bytes(&prefix).bytes(&start).number(bigint(page.limit() + 1))
    };
    let (state, mut results) = session.context.retry(OPERATION, || session.ask(call())).await?;
    let mut names: Vec<Name> =
        Places::segments(&results.row()?.bytes()?).ok_or_else(|| malformed(OPERATION))?;
    let has_more = names.len() > page.limit();
    names.truncate(page.limit());
    let last = if has_more { names.last() } else { None };
    let next = last.map(|last| Cursor::new(last.as_str().to_owned())).transpose()?;
    Ok(CollectionNames::new(names, next, state.revision, state.lineage))
}

/// The wall clock of the server. A restart or a failover begins another clock.
pub(crate) async fn clock(session: &SessionInner) -> Result<ClockReading, Error> {
    const OPERATION: &str = "read the store's clock";
    let (_, mut results) =
        session.context.retry(OPERATION, || session.ask(session.call(OPERATION, "clock"))).await?;
    let mut row = results.row()?;
    let id = row.number()?.to_be_bytes().to_vec();
    Ok(ClockReading::new(id, Duration::from_micros(row.number()?), Duration::from_micros(1)))
}

#[derive(Debug)]
pub(crate) struct Hooks(pub(crate) Arc<SessionInner>);

#[async_trait]
impl MoveHooks for Hooks {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        const OPERATION: &str = "list sessions";
        let Self(session) = self;
        let (_, mut results) =
            session.context.retry(OPERATION, || session.ask(session.call(OPERATION, "sessions"))).await?;
        let rows = results.rows()?.into_iter();
        rows.map(|mut row| Ok(OpenSession::new(SessionNumber::new(bigint(row.number()?)).id(), row.text()?)))
            .collect()
    }
}
