//! The hooks of a move: the sessions of a namespace, and the producers that call `ha.add`.

use std::sync::Arc;

use async_trait::async_trait;
use ha_core::backend::SessionProtocol;
use ha_core::spi::{Collection, MoveHooks, Name, OpenSession, Page, Stamp};
use ha_core::{Error, ErrorKind};
use tokio_postgres::Row;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{FromSql, ToSql, Type};

use crate::commit::PostgresSession;
use crate::error::malformed;
use crate::session::Lane;
use crate::{keys, schema};

const SESSIONS: &str = "select id, node from ha.session where space = $1";
const MAY_REFUSE: &str = "select pg_has_role(relowner, 'usage') \
    and (to_regproc('ha.refuse_addition') is not null or has_schema_privilege(relnamespace, 'create')) \
    from pg_class where oid = 'ha.outbox'::regclass";
/// The work-sets that have rows in the outbox, or still count some.
const UNFLUSHED: &str = "select unnest(ha.work_sets_in_outbox($1)) union \
    select substr(place, 1, length(place) - 7) from ha.entry \
    where place > $1 and place < $1 || E'\\\\xff'::bytea and name = 'rows' \
    and substr(place, length(place) - 7) = E'\\\\377outbox\\\\377'::bytea";
const HALF_COMPLETED: &str =
    "select name from ha.completed where place > $1 and place < $1 || E'\\\\xff'::bytea limit 1";

#[derive(Debug)]
pub(crate) struct Hooks(pub(crate) Arc<PostgresSession>);

#[async_trait]
impl MoveHooks for Hooks {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        const LIST: &str = "list the sessions";
        let describe = |row: &Row| {
            let node = String::from_utf8_lossy(column(LIST, row, 1)?);
            Ok(OpenSession::new(keys::session_id(column(LIST, row, 0)?), node))
        };
        self.query(LIST, SESSIONS, Some(self.place(&[])?)).await?.iter().map(describe).collect()
    }

    async fn check_rights(&self) -> Result<(), Error> {
        const CLOSE: &str = "close the namespace to SQL producers";
        match self.query(CLOSE, MAY_REFUSE, None).await?.first() {
            Some(row) if column(CLOSE, row, 0)? => Ok(()),
            _ => Err(Error::new(ErrorKind::Denied, CLOSE).because(
                "that needs a trigger; connect as the owner of the store, with CREATE on its schema",
            )),
        }
    }

    async fn refuse_producers(&self, record: &Stamp) -> Result<(), Error> {
        self.set_refusal("refuse SQL producers", record, true).await
    }

    async fn admit_producers(&self, record: &Stamp) -> Result<(), Error> {
        self.set_refusal("admit SQL producers", record, false).await
    }

    async fn flush(&self) -> Result<(), Error> {
        const FLUSH: &str = "admit the rows of the outbox";
        let below = self.place(&["work"])?;
        // Listing the items of a work-set admits rows for a while.
        for row in self.query(FLUSH, UNFLUSHED, Some(below.clone())).await? {
            let base: &[u8] = column(FLUSH, &row, 0)?;
            let name = base.strip_prefix(below.as_slice()).and_then(|rest| rest.split_last());
            let name = name.and_then(|(_, name)| str::from_utf8(name).ok());
            self.flush_work_set(name.ok_or_else(|| malformed(FLUSH, "a work-set has no name"))?).await?;
        }
        let Some(row) = self.query(FLUSH, HALF_COMPLETED, Some(below)).await?.pop() else { return Ok(()) };
        let id = String::from_utf8_lossy(column(FLUSH, &row, 0)?);
        Err(Error::new(ErrorKind::InUse, "copy the namespace").because(format_args!(
            "a transaction has committed the effects of the item {id:?}, which is still open, and would \
             run again; call off a move that has begun, and let a worker finish the item"
        )))
    }
}

impl Hooks {
    async fn flush_work_set(&self, name: &str) -> Result<(), Error> {
        let (items, backlog) =
            (Collection::parse(&["work", name, "item"])?, Collection::parse(&["work", name, "outbox"])?);
        loop {
            self.0.list(&items, Page::by_name(1)).await?;
            if self.0.list(&backlog, Page::by_name(1)).await?.entries().is_empty() {
                return Ok(());
            }
        }
    }

    async fn set_refusal(&self, operation: &'static str, record: &Stamp, refuse: bool) -> Result<(), Error> {
        let (session, key) = (&self.0.inner, record.key());
        let [space, place, name] = [
            &session.layout.place(&[]),
            &session.layout.place(key.collection().segments()),
            key.name().as_str().as_bytes(),
        ]
        .map(|bytes| String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}"))));
        let modified = record.modified().as_u64();
        let sql = format!(
            "set transaction isolation level read committed;\n\
             set local toolkit.move = '{{\"space\": \"{space}\", \"place\": \"{place}\", \"name\": \"{name}\", \
             \"modified\": {modified}, \"refuse\": {refuse}}}';\n{}",
            session.in_schema(include_str!("sql/producers.sql"))
        );
        let turn = session.turn_beside_requests(operation, Lane::Fences).await?;
        let running = turn.connection().client.batch_execute(&sql);
        match turn.connection().answer(operation, session.config().timeout, running).await {
            Ok(()) => {
                turn.pass();
                Ok(())
            }
            Err(error) if schema::code(&error) == Some(&SqlState::LOCK_NOT_AVAILABLE) => {
                Err(error
                    .because("a transaction that has used the outbox is still open; pg_locks shows which"))
            }
            Err(error) => Err(error),
        }
    }

    fn place(&self, segments: &[&str]) -> Result<Vec<u8>, Error> {
        let names: Result<Vec<_>, _> = segments.iter().map(|segment| Name::parse(segment)).collect();
        Ok(self.0.inner.layout.place(&names?))
    }

    async fn query(
        &self,
        operation: &'static str,
        sql: &str,
        place: Option<Vec<u8>>,
    ) -> Result<Vec<Row>, Error> {
        let session = &self.0.inner;
        let sql = session.in_schema(sql);
        let arguments = Vec::from_iter(place.iter().map(|place| (place as &(dyn ToSql + Sync), Type::BYTEA)));
        let attempt = || async {
            let turn = session.turn(operation).await?;
            let query = turn.connection().client.query_typed(&sql, &arguments);
            let rows = turn.connection().answer(operation, session.config().timeout, query).await?;
            turn.pass();
            Ok(rows)
        };
        session.retry(operation, attempt).await
    }
}

fn column<'a, T: FromSql<'a>>(operation: &'static str, row: &'a Row, index: usize) -> Result<T, Error> {
    row.try_get(index).map_err(|error| malformed(operation, &error).with_source(error))
}
