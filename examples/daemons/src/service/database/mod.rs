//! The daemons' records, in a SQLite file or in PostgreSQL, behind one small SQL interface.
//!
//! Each process has one thread that reads and one that writes. The writer commits all waiting
//! changes in one transaction, so one flush to the disk serves many callers.
//!
//! Only one transaction writes to the database at a time, so sequence numbers grow in commit order.
//! A reader that resumes after the last number that it has seen therefore misses no row.

#[cfg(feature = "postgres")]
mod postgresql;
mod sqlite;

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use serde_json::Value as Json;
use tokio::sync::oneshot;

const SCHEMA: &str = include_str!("schema.sql");
/// A database without this table is new, or from an older release. The schema is then applied.
const NEWEST_TABLE: &str = "files";
/// How long a caller waits for an answer.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum changes per transaction. Other processes cannot write while it runs.
const BATCH: usize = 256;
/// The capacity of the request queue. Without it, retries would pile up behind a hung database.
const WAITING: usize = 2_048;

/// Makes a [`Statement`](crate::service::database::Statement) from SQL and the values of `$1`,
/// `$2`, ….
#[macro_export]
macro_rules! sql {
    ($text:expr $(, $value:expr)* $(,)?) => {
        $crate::service::database::Statement::new($text, vec![$($value.into()),*])
    };
}

/// A process's connection to the database. It reconnects by itself. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Database {
    reads: mpsc::SyncSender<Request<Statement, Vec<Row>>>,
    writes: mpsc::SyncSender<Request<Change, Option<u64>>>,
    cannot_write: Arc<AtomicBool>,
}

type Request<Q, A> = (Q, oneshot::Sender<Result<A>>);

impl Database {
    /// Uses the SQLite file or the `postgres://` URL at `location`. The first request connects, and
    /// creates the tables.
    ///
    /// # Errors
    /// When `location` is not a database that this build supports.
    pub fn open(location: &str) -> Result<Self> {
        let ((reads, to_read), (writes, to_write)) =
            (mpsc::sync_channel(WAITING), mpsc::sync_channel(WAITING));
        let (reader, writer) = (LazyConnection::to(location)?, LazyConnection::to(location)?);
        std::thread::Builder::new().name("sql-reads".into()).spawn(move || reader.read_all(&to_read))?;
        std::thread::Builder::new().name("sql-writes".into()).spawn(move || writer.write_all(&to_write))?;
        Ok(Self { reads, writes, cannot_write: Arc::default() })
    }

    /// Runs a query.
    ///
    /// # Errors
    /// When the database is unreachable, or refuses the query.
    pub async fn read(&self, query: Statement) -> Result<Vec<Row>> {
        ask(&self.reads, query).await.context("cannot read the records")
    }

    /// Runs a query, and returns its first row.
    ///
    /// # Errors
    /// As [`read`](Self::read).
    pub async fn first(&self, query: Statement) -> Result<Option<Row>> {
        Ok(self.read(query).await?.into_iter().next())
    }

    /// Commits a change. Returns how many rows its last statement affected, or `None` if one of its
    /// conditions failed.
    ///
    /// # Errors
    /// When the database is unreachable, or refuses a statement. The change may have been
    /// committed.
    pub async fn write(&self, change: Change) -> Result<Option<u64>> {
        let written = ask(&self.writes, change).await;
        self.cannot_write.store(written.is_err(), Ordering::Relaxed);
        written.context("cannot write the records")
    }

    /// Checks that the database answers. The check takes the write lock only after a failed write.
    pub(super) async fn check(&self) -> Result<()> {
        if self.cannot_write.load(Ordering::Relaxed) {
            self.write(Change::default()).await?;
        }
        self.read(sql!("SELECT token FROM fences LIMIT 1")).await.map(drop)
    }
}

async fn ask<Q, A>(thread: &mpsc::SyncSender<Request<Q, A>>, question: Q) -> Result<A> {
    let (sender, answer) = oneshot::channel();
    thread.try_send((question, sender)).ok().context("too many requests wait for the database")?;
    tokio::time::timeout(TIMEOUT, answer).await.context("the database does not answer")??
}

/// Statements that are committed together.
#[derive(Clone, Debug, Default)]
#[must_use = "a change does nothing until it is written"]
pub struct Change(Vec<Step>);

#[derive(Clone, Debug)]
enum Step {
    Always(Statement),
    /// If `statement` affects no row, `otherwise` runs, with the current time as its last value.
    Condition {
        statement: Statement,
        otherwise: Option<Statement>,
    },
    UnlessAny {
        query: Statement,
        is_obstacle: Predicate,
    },
}

#[derive(Clone)]
struct Predicate(Arc<dyn Fn(&Row) -> bool + Send + Sync>);

impl fmt::Debug for Predicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Predicate")
    }
}

impl Change {
    /// Starts a change that applies only if no larger token has written under `name`. From then on
    /// the database refuses smaller tokens. It records each refusal, with `what` the late writer
    /// tried to write.
    pub fn fenced(name: &str, node: &str, token: u64, what: &Json) -> Self {
        let statement = sql!(
            "INSERT INTO fences VALUES ($1, $2) \
             ON CONFLICT (name) DO UPDATE SET token = $2 WHERE fences.token <= $2",
            name,
            token,
        );
        let otherwise = Some(sql!(
            "INSERT INTO refusals SELECT name, $2, token, $3, $4, $5 FROM fences WHERE name = $1",
            name,
            what,
            node,
            token,
        ));
        Self(vec![Step::Condition { statement, otherwise }])
    }

    /// Adds a condition: the following statements run only if this one affects a row.
    pub fn only_if(mut self, statement: Statement) -> Self {
        self.0.push(Step::Condition { statement, otherwise: None });
        self
    }

    /// Adds a condition that SQL cannot express: the following statements run only if no row of
    /// `query` matches `is_obstacle`. All other writers wait meanwhile, so keep it fast.
    pub fn unless_any(
        mut self,
        query: Statement,
        is_obstacle: impl Fn(&Row) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.0.push(Step::UnlessAny { query, is_obstacle: Predicate(Arc::new(is_obstacle)) });
        self
    }

    /// Adds a statement.
    pub fn then(mut self, statement: Statement) -> Self {
        self.0.push(Step::Always(statement));
        self
    }

    fn apply(&self, connection: &mut dyn Connection) -> Result<Option<u64>> {
        let mut touched = 0;
        for step in &self.0 {
            let statement = match step {
                Step::Always(statement) | Step::Condition { statement, .. } => statement,
                Step::UnlessAny { query, is_obstacle } => {
                    if connection.query(query)?.iter().any(&*is_obstacle.0) {
                        return Ok(None);
                    }
                    continue;
                }
            };
            touched = connection.execute(statement)?;
            if touched == 0
                && let Step::Condition { otherwise, .. } = step
            {
                if let Some(mut refusal) = otherwise.clone() {
                    refusal.values.push(super::now().into());
                    connection.execute(&refusal)?;
                }
                return Ok(None);
            }
        }
        Ok(Some(touched))
    }
}

/// SQL with its values. [`sql!`](crate::sql) makes one.
#[derive(Clone, Debug)]
pub struct Statement {
    text: &'static str,
    values: Vec<Value>,
}

impl Statement {
    /// Makes a statement from `text` and the values of `$1`, `$2`, ….
    #[must_use]
    pub fn new(text: &'static str, values: Vec<Value>) -> Self {
        Self { text, values }
    }
}

/// The value of a column or of a parameter.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Value {
    /// A `BIGINT`. A statement with a number above `i64::MAX` fails.
    Number(u64),
    /// A `TEXT`.
    Text(String),
}

impl From<u64> for Value {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.into())
    }
}

impl From<&String> for Value {
    fn from(text: &String) -> Self {
        Self::Text(text.clone())
    }
}

impl From<&Json> for Value {
    fn from(json: &Json) -> Self {
        Self::Text(json.to_string())
    }
}

/// A row of a query's result. Columns count from 0.
#[derive(Clone, Debug)]
pub struct Row(Vec<Value>);

impl Row {
    /// The number in a column; 0 for `NULL`.
    #[must_use]
    pub fn number(&self, column: usize) -> u64 {
        if let Some(Value::Number(number)) = self.0.get(column) { *number } else { 0 }
    }

    /// The text in a column; empty for `NULL`.
    #[must_use]
    pub fn text(&self, column: usize) -> &str {
        if let Some(Value::Text(text)) = self.0.get(column) { text } else { "" }
    }

    /// The JSON in a column. Other text becomes a JSON string.
    #[must_use]
    pub fn json(&self, column: usize) -> Json {
        serde_json::from_str(self.text(column)).unwrap_or_else(|_| self.text(column).into())
    }
}

/// The operations that differ between the databases. Dropping a connection rolls back its
/// transaction.
trait Connection: Send {
    /// Waits until no other transaction writes, and begins one.
    fn begin(&mut self) -> Result<()>;
    fn commit(&mut self) -> Result<()>;
    fn execute(&mut self, statement: &Statement) -> Result<u64>;
    fn query(&mut self, statement: &Statement) -> Result<Vec<Row>>;
}

/// A connection that opens on first use, and is dropped after any error.
struct LazyConnection {
    open: Box<dyn Fn() -> Result<Box<dyn Connection>> + Send>,
    connection: Option<Box<dyn Connection>>,
}

impl LazyConnection {
    fn to(location: &str) -> Result<Self> {
        let open: Box<dyn Fn() -> Result<Box<dyn Connection>> + Send> = match location.split_once("://") {
            #[cfg(feature = "postgres")]
            Some(("postgres" | "postgresql", _)) => {
                let config = postgresql::config(location)?;
                Box::new(move || Ok(Box::new(postgresql::Postgres::open(&config)?)))
            }
            Some((scheme, _)) => anyhow::bail!(
                "cannot keep records at {scheme}://; \
                 name a file, or postgres:// in a build with the feature `postgres`"
            ),
            None => {
                anyhow::ensure!(!location.is_empty(), "the name of the database is empty");
                let path = location.to_owned();
                Box::new(move || Ok(Box::new(sqlite::Sqlite::open(&path)?)))
            }
        };
        Ok(Self { open, connection: None })
    }

    fn with<T>(&mut self, work: impl FnOnce(&mut dyn Connection) -> Result<T>) -> Result<T> {
        let mut connection = self.connection.take().map_or_else(&self.open, Ok)?;
        let result = work(&mut *connection)?;
        self.connection = Some(connection);
        Ok(result)
    }

    fn read_all(mut self, requests: &mpsc::Receiver<Request<Statement, Vec<Row>>>) {
        for (query, answer) in requests.iter().filter(|(_, answer)| !answer.is_closed()) {
            drop(answer.send(self.with(|connection| connection.query(&query))));
        }
    }

    fn write_all(mut self, requests: &mpsc::Receiver<Request<Change, Option<u64>>>) {
        while let Ok(first) = requests.recv() {
            let waiting = std::iter::once(first).chain(requests.try_iter());
            let batch: Vec<_> = waiting.filter(|(_, answer)| !answer.is_closed()).take(BATCH).collect();
            let writing = metrics::gauge!("service_changes_in_flight");
            writing.set(batch.len() as f64);
            self.write(batch);
            writing.set(0);
        }
    }

    fn write(&mut self, mut batch: Vec<Request<Change, Option<u64>>>) {
        while !batch.is_empty() {
            let mut failed_at = None;
            let committed = self.with(|connection| {
                connection.begin()?;
                let apply = |(at, (change, _)): (usize, &Request<Change, _>)| {
                    change.apply(connection).inspect_err(|_| failed_at = Some(at))
                };
                let outcomes = batch.iter().enumerate().map(apply).collect::<Result<Vec<_>>>()?;
                connection.commit().map(|()| outcomes)
            });
            match (committed, failed_at) {
                (Ok(outcomes), _) => {
                    batch
                        .drain(..)
                        .zip(outcomes)
                        .for_each(|((_, answer), outcome)| drop(answer.send(Ok(outcome))));
                }
                // The transaction was rolled back. Retry the batch without the change that failed.
                (Err(error), Some(at)) => drop(batch.remove(at).1.send(Err(error))),
                (Err(error), None) => {
                    batch.drain(..).for_each(|(_, answer)| drop(answer.send(Err(anyhow!("{error:#}")))));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ha_conformance::servers::Folder;

    use super::{BATCH, Change, Database, Json, WAITING};

    fn open(folder: &Folder) -> Database {
        Database::open(folder.path().join("records.db").to_str().unwrap()).unwrap()
    }

    fn run(token: u64, due: u64) -> Change {
        Change::fenced("job", "box-1", token, &Json::Null).then(sql!(
            "INSERT INTO runs VALUES ('job', $1, 'box-1', $2, 0)",
            due,
            token
        ))
    }

    #[tokio::test]
    async fn a_smaller_token_changes_nothing_and_its_refusal_is_recorded() {
        let folder = Folder::new("fence");
        let database = open(&folder);
        assert_eq!(database.write(run(7, 1)).await.unwrap(), Some(1));
        assert_eq!(database.write(run(6, 2)).await.unwrap(), None);
        assert_eq!(database.write(run(7, 3)).await.unwrap(), Some(1));
        assert!(database.write(run(u64::MAX, 4)).await.is_err(), "a token is never wrapped");
        let runs = database.read(sql!("SELECT due FROM runs ORDER BY due")).await.unwrap();
        assert_eq!(runs.iter().map(|row| row.number(0)).collect::<Vec<_>>(), [1, 3]);
        let refusal = database.first(sql!("SELECT token, highest FROM refusals")).await.unwrap().unwrap();
        assert_eq!((refusal.number(0), refusal.number(1)), (6, 7));
    }

    #[tokio::test]
    async fn a_database_that_hangs_collects_no_more_requests_than_may_wait() {
        let folder = Folder::new("hung");
        let database = open(&folder);
        database.write(run(1, 0)).await.unwrap();
        let other = rusqlite::Connection::open(folder.path().join("records.db")).unwrap();
        other.execute_batch("BEGIN IMMEDIATE").unwrap();
        let mut writes = tokio::task::JoinSet::new();
        for due in 0..=WAITING + BATCH {
            let database = database.clone();
            writes.spawn(async move { database.write(run(1, due as u64 + 1)).await });
        }
        let first = writes.join_next().await.unwrap().unwrap().unwrap_err();
        assert!(format!("{first:#}").contains("too many requests"), "{first:#}");
    }

    #[tokio::test]
    async fn a_bad_change_is_undone_whole_and_the_others_of_its_batch_are_committed() {
        let folder = Folder::new("batch");
        let database = open(&folder);
        // All wait while the writer creates the file. The third violates the primary key.
        let [a, b, c, d] = [run(1, 1), run(1, 2), run(9, 2), run(1, 3)].map(|change| database.write(change));
        let (a, b, c, d) = tokio::join!(biased; a, b, c, d);
        assert!(c.is_err());
        assert_eq!([a, b, d].map(Result::unwrap), [Some(1); 3]);
    }
}
