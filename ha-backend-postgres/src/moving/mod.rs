//! The hooks of a move: the sessions of a namespace, its outbox, and the marks of `ha.complete`.
//!
//! Each query decides something, so none may be answered by a standby.

mod producers;
mod snapshot;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use ha_core::backend::{SessionNumber, SessionProtocol, WorkSetPart};
use ha_core::spi::{Collection, MoveHooks, Name, OpenSession, Page, Stamp, StoreSnapshot};
use ha_core::{Error, ErrorKind};
use tokio_postgres::Row;
use tokio_postgres::types::{FromSql, ToSql, Type};

use crate::commit::PostgresSession;
use crate::error::malformed;
use crate::schema::on_primary;
use producers::Action;
use snapshot::Snapshot;

const FLUSH: &str = "admit the rows of the outbox";

const SESSIONS: &str = "select id, node from ha.session where space = $1";
const MAY_REFUSE: &str = "select pg_has_role(proowner, 'usage') \
    and (prosrc like '%toolkit.passed_gate%' or has_schema_privilege(pronamespace, 'create')) \
    from pg_proc where oid = 'ha.add'::regproc";
/// The work-sets that have rows in the outbox, or still count some.
const UNFLUSHED: &str = "select unnest(ha.work_sets_in_outbox($1)) union \
    select substr(place, 1, length(place) - 7) from ha.entry \
    where place > $1 and place < $1 || E'\\\\xff'::bytea and name = 'rows' \
    and substr(place, length(place) - 7) = E'\\\\377outbox\\\\377'::bytea";
/// The first and the last position among the rows of a work-set.
const POSITIONS: &str = "select min(position), max(position) from ha.outbox \
    where work_set >= $1 and work_set < $1 || E'\\\\x03'::bytea and position > 0";
/// The work-set and the id of each marked item that no living worker has claimed.
const HALF_COMPLETED: &str = "select work_set, mark.name from ha.completed mark, \
    lateral (select substr(mark.place, length($1) + 1)) places (rest), \
    lateral (select substr(rest, 1, position(E'\\\\xff'::bytea in rest) - 1)) sets (work_set) \
    where mark.place > $1 and mark.place < $1 || E'\\\\xff'::bytea and not exists ( \
        select from ha.entry list, ha.entry worker \
        where list.place = substr(mark.place, 1, length(mark.place) - 5) || ha.place('claim') \
        and position(ha.number(length(mark.name)) || mark.name in list.value) > 0 \
        and worker.place = $1 || work_set || E'\\\\xff'::bytea || ha.place('worker') \
        and substr(list.name, 1, length(worker.name) + 1) = worker.name || '.'::bytea) \
    order by 1, 2 limit 10000";
/// An obstacle names at most this many items of a work-set.
const ITEMS_NAMED: usize = 20;

#[derive(Debug)]
pub(crate) struct Hooks {
    session: Arc<PostgresSession>,
    /// The transactions that may still run the `ha.add` of an earlier release, once they are known.
    older: Mutex<Option<Vec<String>>>,
}

#[async_trait]
impl MoveHooks for Hooks {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        const LIST: &str = "list the sessions";
        let describe = |row: &Row| {
            let node = String::from_utf8_lossy(column(LIST, row, 1)?);
            Ok(OpenSession::new(SessionNumber::new(column(LIST, row, 0)?).id(), node))
        };
        let rows = self.query(LIST, SESSIONS, Some(self.place(&[])?)).await?;
        rows.iter().map(describe).collect()
    }

    async fn check_rights(&self) -> Result<(), Error> {
        const CLOSE: &str = "close the namespace to SQL producers";
        match self.query(CLOSE, MAY_REFUSE, None).await?.first() {
            Some(row) if column(CLOSE, row, 0)? => Ok(()),
            _ => Err(Error::new(ErrorKind::Denied, CLOSE)
                .because("connect as the owner of the store, with CREATE on its schema")),
        }
    }

    async fn prepare(&self) -> Result<(), Error> {
        self.ensure_gate().await?;
        self.change_producers(Action::ReplaceTrigger, None).await
    }

    async fn refuse_producers(&self, record: &Stamp) -> Result<(), Error> {
        self.ensure_gate().await?;
        self.change_producers(Action::Refuse, Some(record)).await?;
        self.wait_for_producers().await
    }

    async fn admit_producers(&self, record: &Stamp) -> Result<(), Error> {
        self.change_producers(Action::Admit, Some(record)).await
    }

    async fn flush(&self) -> Result<(), Error> {
        let below = self.place(&[WorkSetPart::ROOT])?;
        for row in self.query(FLUSH, UNFLUSHED, Some(below.clone())).await? {
            let base: &[u8] = column(FLUSH, &row, 0)?;
            let name =
                segment_behind(&below, base).ok_or_else(|| malformed(FLUSH, "a work-set has no name"))?;
            self.flush_work_set(name).await?;
        }
        Ok(())
    }

    async fn obstacles(&self) -> Result<Vec<String>, Error> {
        const FIND: &str = "find the marks of ha.complete";
        let mut marked: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for row in self.query(FIND, HALF_COMPLETED, Some(self.place(&[WorkSetPart::ROOT])?)).await? {
            let work_set = String::from_utf8_lossy(column(FIND, &row, 0)?);
            let id = String::from_utf8_lossy(column(FIND, &row, 1)?);
            marked.entry(work_set.into_owned()).or_default().push(id.into_owned());
        }
        let describe = |(work_set, ids): (String, Vec<String>)| {
            format!(
                "transactions have committed the effects of {} items of the work-set {work_set:?}, such as {:?}, \
                 which are not done and could run again; let a worker finish them, and redrive or remove those \
                 that are dead letters",
                ids.len(),
                &ids[..ids.len().min(ITEMS_NAMED)]
            )
        };
        Ok(marked.into_iter().map(describe).collect())
    }

    async fn snapshot(&self) -> Result<Option<Arc<dyn StoreSnapshot>>, Error> {
        const ATTEMPTS: usize = 3;
        for _ in 0..ATTEMPTS {
            if let Some(snapshot) = Snapshot::begin(Arc::clone(&self.session.inner)).await? {
                return Ok(Some(Arc::new(snapshot)));
            }
            self.flush().await?;
        }
        Ok(None)
    }
}

impl Hooks {
    pub(crate) fn new(session: Arc<PostgresSession>) -> Self {
        Self { session, older: Mutex::default() }
    }

    /// Admits the rows that exist now. Producers may keep adding more.
    async fn flush_work_set(&self, name: &str) -> Result<(), Error> {
        let items = Collection::parse(&[WorkSetPart::ROOT, name, WorkSetPart::Items.segment()])?;
        let backlog = Collection::parse(&[WorkSetPart::ROOT, name, WorkSetPart::Outbox.segment()])?;
        let last = self.positions(name).await?.last;
        for round in 1_u32.. {
            // Listing the items of a work-set admits rows for a while.
            self.session.list(&items, Page::by_name(1)).await?;
            if self.session.list(&backlog, Page::by_name(1)).await?.entries().is_empty() {
                break;
            }
            // That query reads all rows, so it is rare.
            if round.is_multiple_of(8) && self.positions(name).await?.first > last {
                break;
            }
        }
        Ok(())
    }

    async fn positions(&self, work_set: &str) -> Result<Positions, Error> {
        let place = self.place(&[WorkSetPart::ROOT, work_set])?;
        let rows = self.query(FLUSH, POSITIONS, Some(place)).await?;
        let Some(row) = rows.first() else { return Ok(Positions::default()) };
        Ok(Positions { first: column(FLUSH, row, 0)?, last: column(FLUSH, row, 1)? })
    }

    fn place(&self, segments: &[&str]) -> Result<Vec<u8>, Error> {
        let names: Result<Vec<_>, _> = segments.iter().map(|segment| Name::parse(segment)).collect();
        Ok(self.session.inner.places.place(&names?))
    }

    async fn query(
        &self,
        operation: &'static str,
        sql: &str,
        place: Option<Vec<u8>>,
    ) -> Result<Vec<Row>, Error> {
        let session = &self.session.inner;
        let sql = session.in_schema(&on_primary(sql));
        let mut arguments: Vec<(&(dyn ToSql + Sync), Type)> = Vec::new();
        if let Some(place) = &place {
            arguments.push((place, Type::BYTEA));
        }
        let attempt = || async {
            let checkout = session.check_out(operation).await?;
            let query = checkout.connection().client.query_typed(&sql, &arguments);
            let rows = checkout.connection().answer(operation, session.config().timeout, query).await?;
            checkout.give_back();
            Ok(rows)
        };
        session.context.retry(operation, attempt).await
    }
}

/// Where the rows of one work-set are in the outbox. Both are `None` if it has none.
#[derive(Default)]
struct Positions {
    first: Option<i64>,
    last: Option<i64>,
}

/// The one segment by which `place` is longer than `prefix`.
fn segment_behind<'a>(prefix: &[u8], place: &'a [u8]) -> Option<&'a str> {
    let (_separator, segment) = place.strip_prefix(prefix)?.split_last()?;
    str::from_utf8(segment).ok()
}

fn column<'a, T: FromSql<'a>>(operation: &'static str, row: &'a Row, index: usize) -> Result<T, Error> {
    row.try_get(index).map_err(|error| malformed(operation, &error).with_source(error))
}
