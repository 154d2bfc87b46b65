//! Reads entries, pages and the names of collections.

use ha_core::spi::{Collection, CollectionPage, Cursor, Entry, Key, Name, OpenSession, Order, Page};
use ha_core::{Error, ErrorKind};
use rusqlite::{Connection, OptionalExtension, Row, params};

use crate::error::Failure;
use crate::keys::{Place, SessionNumber, name_of, signed, stamp};
use crate::sqlite::schema::State;

/// The connection of the reader thread.
#[derive(Debug)]
pub(crate) struct ReadConnection {
    pub(crate) connection: Connection,
    /// The state that the watches were last brought up to.
    pub(crate) seen: Option<State>,
}

impl ReadConnection {
    /// Runs `read` on one consistent state of the database.
    pub(crate) fn read<T>(
        &mut self,
        read: impl FnOnce(&Connection, &State) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let transaction = self.connection.transaction()?;
        let state = State::load(&transaction)?;
        let answer = read(&transaction, &state)?;
        transaction.commit()?;
        Ok(answer)
    }
}

/// The revisions of an entry, which guards compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Incarnation {
    pub(crate) created: i64,
    pub(crate) modified: i64,
}

/// The incarnation at a key.
pub(crate) fn incarnation(
    connection: &Connection,
    place: &Place,
    name: &Name,
) -> rusqlite::Result<Option<Incarnation>> {
    let sql = "SELECT created, modified FROM entries WHERE place = ?1 AND name = ?2";
    let mut statement = connection.prepare_cached(sql)?;
    let found = statement.query_row(params![place.as_bytes(), name.as_str().as_bytes()], |row| {
        Ok(Incarnation { created: row.get(0)?, modified: row.get(1)? })
    });
    found.optional()
}

/// The entry at `key`.
pub(crate) fn entry(connection: &Connection, place: &Place, key: &Key) -> Result<Option<Entry>, Failure> {
    let sql = "SELECT name, created, modified, owner, value FROM entries WHERE place = ?1 AND name = ?2";
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query(params![place.as_bytes(), key.name().as_str().as_bytes()])?;
    rows.next()?.map(|row| read(row, key.collection())).transpose()
}

/// All entries of a collection, by name.
pub(crate) fn all(
    connection: &Connection,
    place: &Place,
    collection: &Collection,
) -> Result<Vec<Entry>, Failure> {
    let sql = "SELECT name, created, modified, owner, value FROM entries WHERE place = ?1 ORDER BY name";
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query(params![place.as_bytes()])?;
    let mut found = Vec::new();
    while let Some(row) = rows.next()? {
        found.push(read(row, collection)?);
    }
    Ok(found)
}

/// The entries of a page, and whether more follow.
pub(crate) fn page(
    connection: &Connection,
    place: &Place,
    collection: &Collection,
    page: &Page,
) -> Result<(Vec<Entry>, bool), Failure> {
    // One extra row shows whether more follow.
    let limit = i64::try_from(page.limit() + 1).unwrap_or(i64::MAX);
    let place = place.as_bytes();
    let mut statement = connection.prepare_cached(sql_of(page.order()))?;
    let mut rows = match page.order() {
        Order::Name { after: Some(after) } => {
            statement.query(params![place, limit, after.as_str().as_bytes()])?
        }
        Order::Only { name } => statement.query(params![place, limit, name.as_str().as_bytes()])?,
        Order::Newest { up_to: Some(up_to) } => statement.query(params![place, limit, signed(*up_to)])?,
        _ => statement.query(params![place, limit])?,
    };
    let mut found = Vec::new();
    while let Some(row) = rows.next()? {
        if found.len() == page.limit() {
            return Ok((found, true));
        }
        found.push(read(row, collection)?);
    }
    Ok((found, false))
}

/// The sessions that may be in `namespace`. The file does not say where a session is, but its
/// entries do. A session without any is listed, because it may be about to make its first.
pub(crate) fn sessions(connection: &Connection, namespace: &Name) -> Result<Vec<OpenSession>, Failure> {
    let sql = "SELECT number, node FROM sessions WHERE coalesce(( \
        SELECT substr(place, 1, length(?1)) = ?1 FROM entries WHERE owner = number LIMIT 1), TRUE)";
    let mut statement = connection.prepare_cached(sql)?;
    let mut sessions = Vec::new();
    let mut rows = statement.query([Place::beginning(namespace, &[]).as_bytes()])?;
    while let Some(row) = rows.next()? {
        sessions.push(OpenSession::new(SessionNumber(row.get(0)?).id()?, row.get::<_, String>(1)?));
    }
    Ok(sessions)
}

/// The segments that follow the page's prefix in the names of collections, and the next cursor.
/// Each name costs one search, however many entries are below it.
pub(crate) fn segments(
    connection: &Connection,
    namespace: &Name,
    page: &CollectionPage,
) -> Result<(Vec<Name>, Option<Cursor>), Failure> {
    /// Sorts after the length byte of any segment.
    const BEHIND: &[u8] = &[u8::MAX];
    let beginning = Place::beginning(namespace, page.prefix());
    let end = [beginning.as_bytes(), BEHIND].concat();
    let behind = |segment: &[u8]| [beginning.as_bytes(), segment, BEHIND].concat();
    let mut from = match page.cursor() {
        Some(cursor) => behind(cursor.as_bytes()),
        None => beginning.as_bytes().to_vec(),
    };
    let sql = "SELECT place FROM entries WHERE place > ?1 AND place < ?2 ORDER BY place LIMIT 1";
    let mut statement = connection.prepare_cached(sql)?;
    let mut last = Vec::new();
    let mut names = Vec::new();
    loop {
        let found: Option<Vec<u8>> = statement.query_row(params![from, end], |row| row.get(0)).optional()?;
        let Some(place) = found.map(Place::from_bytes) else { return Ok((names, None)) };
        if names.len() == page.limit() {
            return Ok((names, Cursor::new(last).ok()));
        }
        let segment = place.next_segment(&beginning).ok_or_else(|| {
            Error::new(ErrorKind::Corrupt, "read the local store")
                .because("the name of a collection in it ends too early")
        })?;
        names.push(name_of(&segment[1..])?);
        last = segment.to_vec();
        from = behind(&last);
    }
}

fn sql_of(order: &Order) -> &'static str {
    match order {
        Order::Name { after: Some(_) } => {
            "SELECT name, created, modified, owner, value FROM entries WHERE place = ?1 AND name > ?3 ORDER BY name LIMIT ?2"
        }
        Order::Only { .. } => {
            "SELECT name, created, modified, owner, value FROM entries WHERE place = ?1 AND name = ?3 LIMIT ?2"
        }
        Order::Oldest => {
            "SELECT name, created, modified, owner, value FROM entries INDEXED BY entries_by_age
             WHERE place = ?1 ORDER BY created, name LIMIT ?2"
        }
        Order::Newest { up_to: None } => {
            "SELECT name, created, modified, owner, value FROM entries INDEXED BY entries_by_age
             WHERE place = ?1 ORDER BY created DESC, name DESC LIMIT ?2"
        }
        Order::Newest { up_to: Some(_) } => {
            "SELECT name, created, modified, owner, value FROM entries INDEXED BY entries_by_age
             WHERE place = ?1 AND created <= ?3 ORDER BY created DESC, name DESC LIMIT ?2"
        }
        _ => {
            "SELECT name, created, modified, owner, value FROM entries WHERE place = ?1 ORDER BY name LIMIT ?2"
        }
    }
}

fn read(row: &Row<'_>, collection: &Collection) -> Result<Entry, Failure> {
    let name: Vec<u8> = row.get(0)?;
    let name = name_of(&name)?;
    let (created, modified): (i64, i64) = (row.get(1)?, row.get(2)?);
    let owner: Option<i64> = row.get(3)?;
    let value: Vec<u8> = row.get(4)?;
    let owner = owner.map(|number| SessionNumber(number).id()).transpose()?;
    Ok(Entry::new(stamp(collection.key(name), created, modified), value.into(), owner))
}
