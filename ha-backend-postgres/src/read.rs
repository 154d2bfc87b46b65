//! Pages of entries, and the names of collections.

use std::sync::Arc;

use ha_core::backend::Attempt;
use ha_core::spi::{CollectionNames, CollectionPage, Cursor, Listing, Outcome, Txn};
use ha_core::{Error, ErrorKind};
use tokio_postgres::types::Type;

use crate::batch::{Batcher, LIST};
use crate::session::SessionInner;
use crate::txn::Request;

/// One attempt to read the pages of `reads`, a transaction that has nothing else.
pub(crate) async fn pages(
    session: &SessionInner,
    batcher: &Batcher,
    reads: Txn,
) -> Result<Vec<Listing>, Error> {
    let request = Arc::new(Request::new(&session.layout, reads)?);
    match batcher.send(LIST, &request, session.context.epoch(), session.lineage().generation()).await? {
        Attempt::Decided(Outcome::Committed(committed)) => Ok(committed.reads),
        Attempt::NotApplied(error) | Attempt::Unknown(error) => Err(error),
        _ => Err(Error::new(ErrorKind::Unavailable, LIST).because("the store is recovering; try again")),
    }
}

/// The cursor is the last name of a page.
pub(crate) async fn collections(
    session: &SessionInner,
    page: &CollectionPage,
) -> Result<CollectionNames, Error> {
    const OPERATION: &str = "list collections";
    let (layout, limit) = (&session.layout, page.limit());
    let prefix = layout.place(page.prefix());
    let start =
        page.cursor().map_or(prefix.clone(), |cursor| layout.behind(page.prefix(), cursor.as_bytes()));
    let attempt = || {
        let call =
            session.call(OPERATION, "collections").with(&prefix, Type::BYTEA).with(&start, Type::BYTEA);
        session.request(call.with(i32::try_from(limit + 1).unwrap_or(i32::MAX), Type::INT4))
    };
    let answer = session.retry(OPERATION, attempt).await?;
    let has_more = answer.rows.len() > limit;
    let names: Vec<_> = answer.rows.into_iter().take(limit).map(|row| row.name).collect();
    let next =
        names.last().filter(|_| has_more).map(|last| Cursor::new(last.as_str().to_owned())).transpose()?;
    Ok(CollectionNames::new(names, next, answer.revision, answer.lineage))
}
