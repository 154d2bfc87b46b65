//! Listings of entries and of collections. They hold up no commit.

use std::sync::Arc;

use ha_core::backend::{Batcher, lock};
use ha_core::spi::{CollectionNames, CollectionPage, Cursor, Listing, Name, Revision, Txn};
use ha_core::{Error, ErrorKind};

use crate::call::{Answer, Body};
use crate::error::for_operation;
use crate::page::Found;
use crate::session::SessionInner;
use crate::txn::{self, Request};
use crate::wire::{Fields, Mismatch};

pub(crate) const LIST: &str = "list";

/// The listings of one session. Those that wait at the same time share a call.
#[derive(Debug)]
pub(crate) struct Listings(Batcher<Request, Result<Vec<Listing>, Error>>);

/// The answer of `list_pages`.
struct Pages {
    revision: Revision,
    entries: Found,
}

impl Body for Pages {
    fn read(fields: &mut Fields<'_>) -> Result<Self, Mismatch> {
        Ok(Self { revision: fields.read("revision")?, entries: fields.read("entries")? })
    }
}

impl Listings {
    pub(crate) fn new() -> Self {
        Self(Batcher::serial(txn::WEIGHT_MAX))
    }

    /// One attempt to read the pages of `reads`, a transaction that has nothing else.
    pub(crate) async fn pages(&self, session: &Arc<SessionInner>, reads: Txn) -> Result<Vec<Listing>, Error> {
        if reads.reads().is_empty() {
            return Ok(Vec::new());
        }
        let request = Request::new(&session.places, reads)?;
        let sender = Arc::clone(session);
        let send_batch = move |requests| send_batch(Arc::clone(&sender), requests);
        let pages = self.0.send(&session.context, request, Vec::new(), send_batch).await;
        pages.unwrap_or_else(|| Err(unavailable("the session has stopped sending")))
    }
}

async fn send_batch(session: Arc<SessionInner>, batch: Vec<Request>) -> Vec<Result<Vec<Listing>, Error>> {
    let mut replies = Vec::with_capacity(batch.len());
    for requests in txn::calls(&batch, |request| request) {
        match send_call(&session, &Vec::from_iter(requests)).await {
            Ok(pages) => replies.extend(pages.into_iter().map(Ok)),
            Err(error) => replies.extend(requests.iter().map(|_| Err(for_operation(&error, LIST)))),
        }
    }
    replies
}

/// Returns the pages of each request.
async fn send_call(session: &SessionInner, requests: &[&Request]) -> Result<Vec<Vec<Listing>>, Error> {
    let checkout = session.check_out(LIST).await?;
    let mut call = session.call(LIST, "list_pages");
    let generation = call.known.generation();
    let scans = (1..).zip(requests.iter().flat_map(|request| &request.scans));
    let pages: Vec<_> = scans.map(|(tag, scan)| lock(&session.bounds).page(tag, scan, generation)).collect();
    call.work_sets = txn::distinct(requests, |request| &request.work_sets);
    let call = call.with("recipes", txn::distinct(requests, |request| &request.recipes)).with("pages", pages);
    let Answer { lineage, body: Pages { revision, mut entries }, .. } = checkout.send(call).await?;
    if lineage.generation() != generation {
        // The lower bounds of the pages may have hidden entries that a rollback has brought back.
        return Err(unavailable("the store is recovering; try again"));
    }
    let mut tags = 1..;
    let pages_of = |request: &&Request| {
        let reads = request.txn.reads().iter().zip(&request.scans).zip(&mut tags);
        let listings = reads.map(|((read, scan), tag)| {
            let listing = entries.listing(tag, read, revision, lineage);
            lock(&session.bounds).learn(scan, &listing);
            listing
        });
        listings.collect()
    };
    Ok(requests.iter().map(pages_of).collect())
}

fn unavailable(reason: &str) -> Error {
    Error::new(ErrorKind::Unavailable, LIST).because(reason)
}

/// The cursor is the last name of a page.
pub(crate) async fn collections(
    session: &SessionInner,
    page: &CollectionPage,
) -> Result<CollectionNames, Error> {
    const OPERATION: &str = "list collections";
    let places = &session.places;
    let limit = page.limit();
    let prefix = places.place(page.prefix());
    let start =
        page.cursor().map_or(prefix.clone(), |cursor| places.behind(page.prefix(), cursor.as_bytes()));
    let attempt = || {
        let call = session.call(OPERATION, "list_collections").with("prefix", &prefix).with("start", &start);
        session.request::<Vec<Name>>(call.with("names_max", i32::try_from(limit + 1).unwrap_or(i32::MAX)))
    };
    let Answer { status, lineage, body: mut names } = session.context.retry(OPERATION, attempt).await?;
    let has_more = names.len() > limit;
    names.truncate(limit);
    let next = match names.last() {
        Some(last) if has_more => Some(Cursor::new(last.as_str().to_owned())?),
        _ => None,
    };
    Ok(CollectionNames::new(names, next, status.revision, lineage))
}
