//! A snapshot of a namespace: one transaction with repeatable reads, on a connection of its own.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use ha_core::backend::SessionNumber;
use ha_core::backend::WorkSetPart;
use ha_core::spi::{
    Collection, CollectionNames, CollectionPage, Cursor, Entry, Lineage, Listing, Name, Order, Page,
    Revision, Stamp, StoreSnapshot,
};
use ha_core::{Error, ErrorKind};
use tokio_postgres::Row;
use tokio_postgres::types::{ToSql, Type};

use super::column;
use crate::client::Connection;
use crate::error::malformed;
use crate::keys::bigint;
use crate::schema::on_primary;
use crate::session::SessionInner;

const READ: &str = "read the snapshot";

/// The reader may wait for a slow pipe between two pages.
const BEGIN: &str =
    "begin isolation level repeatable read; set local idle_in_transaction_session_timeout = 0";
/// The revision, and whether a tally counts rows of the outbox.
const STATE: &str = "select ha.last_revision(), exists (select from ha.entry \
    where place > $1 and place < $1 || E'\\\\xff'::bytea and name = 'rows' \
    and substr(place, length(place) - 7) = E'\\\\377outbox\\\\377'::bytea), ha.configure(true)";
const BY_NAME: &str = "select name, created, modified, owner, value from ha.entry \
    where place = $1 and name > $2 order by name limit $3";
const ONLY: &str =
    "select name, created, modified, owner, value from ha.entry where place = $1 and name = $2 limit $3";
/// The segment that follows a prefix in the first place behind another.
const NEXT_SEGMENT: &str = "select substr(rest, 1, position(E'\\\\xff'::bytea in rest) - 1) \
    from (select substr(place, length($1) + 1) from ha.entry \
    where place > $2 and place < $1 || E'\\\\xff'::bytea order by place limit $3) places (rest)";

#[derive(Debug)]
pub(super) struct Snapshot {
    session: Arc<SessionInner>,
    connection: Connection,
    revision: Revision,
    lineage: Lineage,
}

impl Snapshot {
    /// Returns `None` if the counts of a work-set include rows of the outbox, which no backup has.
    pub(super) async fn begin(session: Arc<SessionInner>) -> Result<Option<Self>, Error> {
        let connection = session.pool.dialer.dial(READ).await?;
        let timeout = session.config().timeout;
        connection.answer(READ, timeout, connection.client.batch_execute(BEGIN)).await?;
        let work_sets = session.places.place(&[Name::parse(WorkSetPart::ROOT)?]);
        let lineage = session.lineage();
        let mut snapshot = Self { session, connection, revision: Revision::new(0), lineage };
        let rows = snapshot.query(STATE, &[(&work_sets, Type::BYTEA)]).await?;
        let row = rows.first().ok_or_else(|| malformed(READ, "it has no revision"))?;
        snapshot.revision = revision(row, 0)?;
        let counts_rows: bool = column(READ, row, 1)?;
        Ok((!counts_rows).then_some(snapshot))
    }

    /// Runs a query that takes a place, a bound and a limit.
    async fn range(&self, sql: &str, place: &[u8], bound: &[u8], limit: usize) -> Result<Vec<Row>, Error> {
        self.query(sql, &[(&place, Type::BYTEA), (&bound, Type::BYTEA), (&bigint(limit), Type::INT8)]).await
    }

    async fn query(&self, sql: &str, arguments: &[(&(dyn ToSql + Sync), Type)]) -> Result<Vec<Row>, Error> {
        let sql = self.session.in_schema(&on_primary(sql));
        let query = self.connection.client.query_typed(&sql, arguments);
        match self.connection.answer(READ, self.session.config().timeout, query).await {
            Err(error) if !self.connection.is_open() => Err(Error::new(ErrorKind::SessionLost, READ)
                .because(format_args!("its transaction has ended: {}; export again", error.reason()))),
            rows => rows,
        }
    }
}

#[async_trait]
impl StoreSnapshot for Snapshot {
    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let (sql, name) = match page.order() {
            Order::Name { after } => (BY_NAME, after.as_ref().map_or("", Name::as_str)),
            Order::Only { name } => (ONLY, name.as_str()),
            _ => return Err(Error::new(ErrorKind::Unsupported, READ).because("it is read only by name")),
        };
        let place = self.session.places.place(collection.segments());
        // One row more than the page holds shows whether more follow.
        let rows = self.range(sql, &place, name.as_bytes(), page.limit() + 1).await?;
        let entries = rows.iter().take(page.limit()).map(|row| entry(collection, row));
        Ok(Listing::new(
            entries.collect::<Result<_, _>>()?,
            rows.len() > page.limit(),
            self.revision,
            self.lineage,
        ))
    }

    /// The cursor is the last name of a page.
    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        let places = &self.session.places;
        let prefix = places.place(page.prefix());
        let mut start =
            page.cursor().map_or(prefix.clone(), |it| places.behind(page.prefix(), it.as_bytes()));
        let mut names = Vec::new();
        while let Some(row) = self.range(NEXT_SEGMENT, &prefix, &start, 1).await?.first() {
            let segment = name(row)?;
            start = places.behind(page.prefix(), segment.as_str().as_bytes());
            let cursor = Cursor::new(segment.as_str().to_owned())?;
            names.push(segment);
            if names.len() == page.limit() {
                return Ok(CollectionNames::new(names, Some(cursor), self.revision, self.lineage));
            }
        }
        Ok(CollectionNames::new(names, None, self.revision, self.lineage))
    }
}

fn entry(collection: &Collection, row: &Row) -> Result<Entry, Error> {
    let stamp = Stamp::new(collection.key(name(row)?), revision(row, 1)?, revision(row, 2)?, Bytes::new());
    let owner = column::<Option<i64>>(READ, row, 3)?.map(|number| SessionNumber::new(number).id());
    Ok(Entry::new(stamp, Bytes::copy_from_slice(column(READ, row, 4)?), owner))
}

fn name(row: &Row) -> Result<Name, Error> {
    Name::parse(str::from_utf8(column(READ, row, 0)?).map_err(|error| malformed(READ, error))?)
}

fn revision(row: &Row, index: usize) -> Result<Revision, Error> {
    Ok(Revision::new(column::<i64>(READ, row, index)?.cast_unsigned()))
}
