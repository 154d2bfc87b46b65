//! What the tasks of a session share: one call of a procedure, the renewal, and the end.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::{EndReason, Retry, RollbackState, SessionContext, lock};
use ha_core::runtime::{Backoff, within};
use ha_core::spi::{Lineage, Renewal, Revision, SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use tokio_postgres::types::{ToSql, Type};

use crate::client::{Connection, Dialer};
use crate::config::{Failover, PostgresConfig};
use crate::error::malformed;
use crate::keys::{self, Layout, Row, bigint};
use crate::schema;

pub(crate) const OPEN: &str = "open a session";

/// How long a forgotten holder may believe in its grant, for an observer that knows no ttl.
const USUAL_TTL: Duration = Duration::from_secs(10);

/// How many idle connections a session keeps: one for requests, and one for renewals.
const IDLE_MAX: usize = 2;

/// What the sessions of one backend in one namespace share.
#[derive(Debug)]
pub(crate) struct Namespace {
    pub(crate) history: Mutex<RollbackState>,
    /// The first of the advisory locks under which this process passes the barrier.
    pub(crate) lanes: i64,
}

/// The kinds of calls of a session. They wait for the disk side by side.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Lane {
    Requests,
    Renewals,
    Watches,
}

#[derive(Debug)]
pub(crate) struct SessionInner {
    pub(crate) context: SessionContext,
    pub(crate) layout: Layout,
    pub(crate) dialer: Dialer,
    pub(crate) receipts: Mutex<Receipts>,
    number: i64,
    namespace: Arc<Namespace>,
    /// Commits and reads take turns, so they need one connection together.
    turns: tokio::sync::Mutex<()>,
    /// A renewal needs a second connection only while a request is under way.
    idle: Mutex<Vec<Connection>>,
}

/// Which receipts of commits the server has to keep.
#[derive(Debug, Default)]
pub(crate) struct Receipts {
    latest: i64,
    unresolved: BTreeSet<i64>,
    /// Those before this one are deleted.
    kept_from: i64,
}

/// A call of a procedure, without its first argument: the `caller`.
pub(crate) struct Call<'a> {
    pub(crate) operation: &'static str,
    procedure: &'static str,
    arguments: Vec<(Box<dyn ToSql + Send + Sync + 'a>, Type)>,
    /// The history that the call is sent in.
    pub(crate) known: RollbackState,
    /// Whether the answer has to be durable also where reads may be stale. The server knows that
    /// of a commit by itself.
    pub(crate) writes: bool,
    /// The work-sets whose outbox the server admits first.
    pub(crate) work_sets: Vec<&'a [u8]>,
    pub(crate) timeout: Duration,
}

/// The answer of a procedure.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) epoch: u64,
    pub(crate) revision: Revision,
    pub(crate) lineage: Lineage,
    /// How soon a session of the namespace can run out.
    pub(crate) due: Duration,
    pub(crate) numbers: Vec<i64>,
    pub(crate) rows: Vec<Row>,
}

/// The turn of one request. Without a success it drops its connection.
pub(crate) struct Turn<'a> {
    session: &'a SessionInner,
    connection: Connection,
    _exclusive: tokio::sync::MutexGuard<'a, ()>,
}

impl SessionInner {
    /// One attempt to open a session, with an id of its own. An abandoned one ends by its ttl.
    pub(crate) async fn open(
        dialer: Dialer,
        namespace: Arc<Namespace>,
        request: &SessionRequest,
    ) -> Result<Self, Error> {
        let number = keys::id_from(request.runtime.random());
        let context =
            SessionContext::new(keys::session_id(number), request.ttl, Arc::clone(&request.runtime));
        let session = Self {
            context: context.with_attempt_timeout(dialer.config().timeout),
            layout: Layout::new(request.namespace.clone()),
            dialer,
            receipts: Mutex::default(),
            number,
            namespace,
            turns: tokio::sync::Mutex::default(),
            idle: Mutex::default(),
        };
        let turn = session.turn(OPEN).await?;
        schema::ensure(&turn.connection, session.config(), OPEN).await?;
        let micros = request.ttl.map(|ttl| bigint(ttl.as_nanos().div_ceil(1_000)));
        let call = session.call(OPEN, "open").with(request.ttl.map(|_| number), Type::INT8);
        let call = call.with(request.node.as_str().as_bytes(), Type::BYTEA).with(micros, Type::INT8);
        turn.send(Call { writes: micros.is_some(), ..call }).await?;
        Ok(session)
    }

    pub(crate) fn config(&self) -> &PostgresConfig {
        self.dialer.config()
    }

    pub(crate) fn lineage(&self) -> Lineage {
        lock(&self.namespace.history).lineage(self.context.now())
    }

    /// Begins a call of `procedure`.
    pub(crate) fn call<'a>(&self, operation: &'static str, procedure: &'static str) -> Call<'a> {
        let (known, timeout) = (*lock(&self.namespace.history), self.config().timeout);
        Call {
            operation,
            procedure,
            arguments: Vec::new(),
            known,
            writes: false,
            work_sets: Vec::new(),
            timeout,
        }
    }

    /// Waits for a turn and its connection. An error means that nothing was sent.
    pub(crate) async fn turn(&self, operation: &'static str) -> Result<Turn<'_>, Error> {
        let waiting = within(&**self.context.runtime(), self.config().timeout, self.turns.lock());
        let Some(exclusive) = waiting.await else {
            return Err(Error::new(ErrorKind::Unavailable, operation)
                .because("the server has not answered the requests before this one; try again"));
        };
        Ok(Turn { session: self, connection: self.connection(operation).await?, _exclusive: exclusive })
    }

    /// Sends `call` once, in its turn.
    pub(crate) async fn request(&self, call: Call<'_>) -> Result<Answer, Error> {
        self.turn(call.operation).await?.send(call).await
    }

    /// Repeats `attempt` while the server is unavailable, as long as a caller waits.
    pub(crate) async fn retry<T, F>(
        &self,
        operation: &'static str,
        attempt: impl Fn() -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let mut retry = Retry::new(&self.context, operation);
        loop {
            match attempt().await {
                Ok(value) => return Ok(value),
                Err(error) => retry.if_unavailable(error).await?,
            }
        }
    }

    /// Sends `call` once on `connection`, and learns from the answer.
    pub(crate) async fn exchange(
        &self,
        connection: &Connection,
        lane: Lane,
        call: Call<'_>,
    ) -> Result<Answer, Error> {
        let failover = self.config().failover;
        let barrier: i32 = match failover {
            Failover::Async if !call.writes => 0,
            Failover::Async | Failover::None => 1,
            Failover::Sync => 2,
        };
        let is_member = self.context.ttl().is_some();
        let hold = Some(call.known.longest_ttl()).filter(|ttl| !ttl.is_zero()).unwrap_or(USUAL_TTL);
        let caller: [(&(dyn ToSql + Sync), Type); 8] = [
            (&self.layout.place(&[]), Type::BYTEA),
            (&Some(self.number).filter(|_| is_member && call.operation != OPEN), Type::INT8),
            (&bigint(call.known.generation()), Type::INT8),
            (&bigint(call.known.revision()), Type::INT8),
            (&bigint(hold.as_micros()), Type::INT8),
            (&barrier, Type::INT4),
            (&self.namespace.lanes.wrapping_add(lane as i64), Type::INT8),
            (&call.work_sets, Type::BYTEA_ARRAY),
        ];
        let mut arguments = caller.to_vec();
        arguments
            .extend(call.arguments.iter().map(|(value, of)| (&**value as &(dyn ToSql + Sync), of.clone())));
        let (text, operation) = (call.text(&self.config().schema), call.operation);
        connection.signals.has_skipped_standby.store(false, Ordering::SeqCst);
        let row = connection
            .answer(operation, call.timeout, connection.client.query_typed_one(&text, &arguments))
            .await?;
        // A cancelled wait for the standby ends in a success with a warning.
        if failover == Failover::Sync && connection.signals.has_skipped_standby.load(Ordering::SeqCst) {
            return Err(connection
                .error(ErrorKind::Unavailable, operation)
                .because("the server has warned that it did not wait for its standby; is that connected?"));
        }
        self.learn(operation, &row)
    }

    pub(crate) async fn renew(&self) -> Result<Renewal, Error> {
        let (kept_from, needed_from) = lock(&self.receipts).needless();
        let call =
            self.call("renew the session", "renew").with(kept_from, Type::INT8).with(needed_from, Type::INT8);
        let answer = self.beside_requests(call).await?;
        lock(&self.receipts).kept_from = needed_from;
        Ok(Renewal::new(answer.lineage))
    }

    pub(crate) async fn end_other(&self, other: &SessionId) -> Result<(), Error> {
        const END: &str = "end the session";
        let Some(other) = keys::session_number(other) else { return Ok(()) };
        self.retry(END, || self.request(self.ending(END, other))).await?;
        if other == self.number {
            self.context.end().set(EndReason::Lost);
        }
        Ok(())
    }

    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), Error> {
        let Some(ttl) = self.context.ttl() else {
            self.context.end().set(EndReason::Closed);
            return Ok(());
        };
        self.context.end().begin(EndReason::Closed);
        self.context.close_with(Arc::clone(self).end_own(ttl)).await
    }

    /// Returns whether the server has confirmed the end.
    async fn end_own(self: Arc<Self>, ttl: Duration) -> bool {
        let confirm = async {
            let mut backoff = Backoff::urgent();
            while self.beside_requests(self.ending("close the session", self.number)).await.is_err() {
                backoff.wait(&**self.context.runtime()).await;
            }
        };
        let confirmed = async {
            tokio::select! {
                biased;
                // The server has said that it does not know the session.
                () = self.context.end().completed() => {}
                () = confirm => {}
            }
        };
        // A renewal that is still under way adds one ttl at most. Then the session has run out.
        let is_confirmed = within(&**self.context.runtime(), ttl * 2, Box::pin(confirmed)).await.is_some();
        self.context.end().complete();
        lock(&self.idle).clear();
        is_confirmed
    }

    fn ending(&self, operation: &'static str, session: i64) -> Call<'static> {
        Call { writes: true, ..self.call(operation, "end_session").with(session, Type::INT8) }
    }

    /// Sends `call` once, without waiting for any other.
    async fn beside_requests(&self, call: Call<'_>) -> Result<Answer, Error> {
        let connection = match self.connection(call.operation).await {
            Ok(connection) => connection,
            // The server may have no connection left. That of the requests is better than none.
            Err(_) if self.turns.try_lock().is_err() => return self.request(call).await,
            Err(error) => return Err(error),
        };
        let answer = self.exchange(&connection, Lane::Renewals, call).await?;
        self.keep(connection);
        Ok(answer)
    }

    async fn connection(&self, operation: &'static str) -> Result<Connection, Error> {
        let idle = std::iter::from_fn(|| lock(&self.idle).pop()).find(Connection::is_open);
        match idle {
            Some(connection) => Ok(connection),
            None => self.dialer.dial(operation).await,
        }
    }

    fn keep(&self, connection: Connection) {
        let mut idle = lock(&self.idle);
        if idle.len() < IDLE_MAX {
            idle.push(connection);
        }
    }

    /// Reads the state of the store that `ha.leave` puts into each answer.
    fn learn(&self, operation: &'static str, row: &tokio_postgres::Row) -> Result<Answer, Error> {
        let (Ok(mut numbers), Ok(rows)) =
            (row.try_get::<_, Vec<i64>>(0), row.try_get::<_, Option<Vec<&[u8]>>>(1))
        else {
            return Err(malformed(operation));
        };
        let rows = rows.into_iter().flatten().map(Row::parse).collect::<Option<_>>();
        let (Some(&head), Some(rows)) = (numbers.first_chunk::<6>(), rows) else {
            return Err(malformed(operation));
        };
        numbers.drain(..head.len());
        let [is_lost, epoch, generation, revision, hold, due] = head.map(i64::unsigned_abs);
        let (hold, now) = (Duration::from_micros(hold), self.context.now());
        let Some(lineage) = lock(&self.namespace.history).follow(generation, revision, hold, now) else {
            return Err(Error::new(ErrorKind::Unavailable, operation)
                .because("the answer is from before a restart or a failover of the server; try again"));
        };
        if is_lost != 0 {
            self.context.end().set(EndReason::Lost);
            return Err(self.context.end().reason().unwrap_or(EndReason::Lost).error(operation));
        }
        Ok(Answer {
            epoch,
            revision: Revision::new(revision),
            lineage,
            due: Duration::from_micros(due),
            numbers,
            rows,
        })
    }
}

impl Turn<'_> {
    /// The connection, for a request that calls no procedure.
    pub(crate) fn connection(&self) -> &Connection {
        &self.connection
    }

    /// Ends the turn without a request.
    pub(crate) fn pass(self) {
        self.session.keep(self.connection);
    }

    pub(crate) async fn send(self, call: Call<'_>) -> Result<Answer, Error> {
        let answer = self.session.exchange(&self.connection, Lane::Requests, call).await?;
        self.pass();
        Ok(answer)
    }
}

impl<'a> Call<'a> {
    /// Adds an argument.
    pub(crate) fn with(mut self, value: impl ToSql + Send + Sync + 'a, of: Type) -> Self {
        self.arguments.push((Box::new(value), of));
        self
    }

    /// The statement. Its comment tells an operator who looks at the server what the call is for.
    fn text(&self, schema: &str) -> String {
        let Self { operation, procedure, .. } = self;
        let caller = format!("row($1,$2,$3,$4,$5,$6,$7,$8)::\"{schema}\".caller");
        let mut text = format!("/* {operation} */ call \"{schema}\".{procedure}({caller}");
        (9..9 + self.arguments.len()).for_each(|number| _ = write!(text, ",${number}"));
        text + ",null,null)"
    }
}

impl Receipts {
    /// The number of a new operation, whose receipt stays until it is [resolved](Self::resolve).
    pub(crate) fn begin(&mut self) -> i64 {
        self.latest += 1;
        self.unresolved.insert(self.latest);
        self.latest
    }

    pub(crate) fn resolve(&mut self, operation: i64) {
        self.unresolved.remove(&operation);
    }

    /// The first receipt that can be deleted, and the first that cannot.
    fn needless(&self) -> (i64, i64) {
        (self.kept_from, self.unresolved.first().copied().unwrap_or(self.latest + 1))
    }
}
