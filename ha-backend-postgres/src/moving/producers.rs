//! Stops the producers of one namespace at the gate of `ha.add`, which `sql/add.sql` explains.

use ha_core::backend::lock;
use ha_core::spi::Stamp;
use ha_core::{Error, ErrorKind};
use tokio_postgres::error::SqlState;

use super::{Hooks, column};
use crate::error::malformed;
use crate::schema::{self, ONE_AT_A_TIME};
use crate::session::CallKind;

const PREPARE: &str = "prepare ha.add for a move";
const REFUSE: &str = "refuse SQL producers";

/// Whether `ha.add` has the gate, and whether all transactions from before that have ended.
const HAS_GATE: &str = "select prosrc like '%toolkit.passed_gate%', obj_description(oid, 'pg_proc') is not null \
    from pg_proc where oid = 'ha.add'::regproc";
const NOTE_GATE: &str =
    "comment on function ha.add is 'Adds an item to a work-set if the transaction commits.'";
/// The transactions that could call `ha.add`, and the prepared ones that have.
const TRANSACTIONS: &str = "select distinct virtualtransaction, l.pid from pg_locks l \
    left join pg_stat_activity a on a.pid = l.pid \
    where case when l.pid is null then relation = 'ha.outbox'::regclass else locktype = 'virtualxid' \
    and l.pid <> pg_backend_pid() and datname = current_database() and usesysid is not null \
    and application_name <> 'pg_dump' end";
/// The advisory lock of the gate, for the namespace that follows in hexadecimal.
const GATE: &str = "hashtextextended('{space}', 'ha.outbox'::regclass::oid::bigint)";

/// What `sql/producers.sql` does.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    Refuse,
    Admit,
    /// Refuses at the gate instead of by the trigger of an earlier release, if there is one.
    ReplaceTrigger,
}

impl Hooks {
    /// Gives the `ha.add` of an earlier release its gate. A transaction can keep running the old function,
    /// so this fails until those that were open then have ended.
    pub(super) async fn ensure_gate(&self) -> Result<(), Error> {
        let rows = self.query(PREPARE, HAS_GATE, None).await?;
        let row = rows.first().ok_or_else(|| malformed(PREPARE, "there is no function ha.add"))?;
        let has_gate: bool = column(PREPARE, row, 0)?;
        let is_noted: bool = column(PREPARE, row, 1)?;
        if !has_gate {
            let add = include_str!("../sql/add.sql");
            self.execute(PREPARE, &format!("{ONE_AT_A_TIME}{add}comment on function ha.add is null")).await?;
            *lock(&self.older) = None;
        } else if is_noted {
            return Ok(());
        }
        let mut open = Vec::new();
        for row in self.query(PREPARE, TRANSACTIONS, None).await? {
            open.push((column::<String>(PREPARE, &row, 0)?, column(PREPARE, &row, 1)?));
        }
        {
            let mut older = lock(&self.older);
            let older = older.get_or_insert_with(|| open.iter().map(|(id, _)| id.clone()).collect());
            open.retain(|(id, _)| older.contains(id));
        }
        if open.is_empty() {
            return self.execute(PREPARE, &format!("{ONE_AT_A_TIME}{NOTE_GATE}")).await;
        }
        Err(Error::new(ErrorKind::Unavailable, PREPARE).because(format_args!(
            "the transactions of {} may still run the function of an earlier release; end them, or allow for \
             them with a longer connect timeout",
            processes(open.into_iter().map(|(_, pid)| pid))
        )))
    }

    /// Does `action`, unless the entry of `record` has changed.
    pub(super) async fn change_producers(&self, action: Action, record: Option<&Stamp>) -> Result<(), Error> {
        let (operation, action) = match action {
            Action::Refuse => (REFUSE, "refuse"),
            Action::Admit => ("admit SQL producers", "admit"),
            Action::ReplaceTrigger => (PREPARE, "replace-trigger"),
        };
        let modified = record.map_or("null".to_owned(), |record| record.modified().as_u64().to_string());
        let sql = format!(
            "set transaction isolation level read committed;\n\
             set local toolkit.move = '{{\"space\": \"{}\", \"modified\": {modified}, \"action\": \"{action}\"}}';\n{}",
            self.space(),
            include_str!("../sql/producers.sql")
        );
        let holds_outbox = "relation = 'ha.outbox'::regclass";
        self.execute_or_name_holders(operation, &sql, holds_outbox, "uses the table outbox").await
    }

    /// Fails while a transaction that has passed the gate is open.
    pub(super) async fn wait_for_producers(&self) -> Result<(), Error> {
        let gate = GATE.replace("{space}", &self.space());
        let sql = format!(
            "do $$ begin set local lock_timeout = '500ms'; perform pg_advisory_xact_lock({gate}); end $$"
        );
        let holds_gate = format!(
            "locktype = 'advisory' and objsubid = 1 and (classid::bigint << 32 | objid::bigint) = {gate}"
        );
        self.execute_or_name_holders(REFUSE, &sql, &holds_gate, "has added an item to this namespace").await
    }

    /// If `sql` waits too long for a lock, the error names the processes whose locks meet `condition`.
    async fn execute_or_name_holders(
        &self,
        operation: &'static str,
        sql: &str,
        condition: &str,
        cause: &str,
    ) -> Result<(), Error> {
        let Err(error) = self.execute(operation, sql).await else { return Ok(()) };
        if schema::code(&error) != Some(&SqlState::LOCK_NOT_AVAILABLE) {
            return Err(error);
        }
        let holders = format!("select distinct pid from pg_locks where granted and {condition} order by 1");
        let rows = self.query(operation, &holders, None).await?;
        let pids = rows.iter().map(|row| column(operation, row, 0)).collect::<Result<Vec<_>, _>>()?;
        Err(error.because(format_args!(
            "a transaction that {cause} is still open, in {}; pg_stat_activity shows it",
            processes(pids)
        )))
    }

    /// Runs `sql` in one transaction.
    async fn execute(&self, operation: &'static str, sql: &str) -> Result<(), Error> {
        let session = &self.session.inner;
        let sql = session.in_schema(sql);
        let checkout = session.check_out_concurrently(operation, CallKind::Fences).await?;
        let running = checkout.connection().client.batch_execute(&sql);
        checkout.connection().answer(operation, session.config().timeout, running).await?;
        checkout.give_back();
        Ok(())
    }

    /// The place of the namespace, in hexadecimal.
    fn space(&self) -> String {
        hex::encode(self.session.inner.places.place(&[]))
    }
}

/// Names the first few processes of the server. A prepared transaction has none.
fn processes(pids: impl IntoIterator<Item = Option<i32>>) -> String {
    let name = |pid: Option<i32>| pid.map_or("pg_prepared_xacts".to_owned(), |pid| format!("process {pid}"));
    let names = Vec::from_iter(pids.into_iter().take(10).map(name));
    if names.is_empty() { "a process that has just ended it".to_owned() } else { names.join(", ") }
}
