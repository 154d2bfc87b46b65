//! What the tasks of a session share: one call of a procedure, the renewal, and the end.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::{EndReason, LiveTtls, Places, RollbackState, SessionContext, SessionNumber, lock};
use ha_core::runtime::Instant;
use ha_core::spi::{Lineage, Renewal, Revision, Risk, SessionId, SessionRequest};

use crate::call::{Call, Results, Row, bigint, literal};
use crate::config::MysqlConfig;
use crate::error::{Failure, unavailable};
use crate::pool::Pool;
use crate::primary::Probe;

pub(crate) const OPEN: &str = "open a session";
/// How long a forgotten holder may believe in its grant, for an observer that knows no ttl.
const USUAL_TTL: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct SessionInner {
    pub(crate) context: SessionContext,
    pub(crate) places: Places,
    /// The namespace, as a literal.
    pub(crate) space: String,
    /// The number that calls name; 0 for an observer.
    pub(crate) number: i64,
    pub(crate) pool: Arc<Pool>,
    /// Shared by the sessions of one backend in this namespace.
    history: Arc<Mutex<RollbackState>>,
}

/// The state of the namespace, with which each answer begins.
#[derive(Clone, Copy, Debug)]
pub(crate) struct State {
    pub(crate) revision: Revision,
    pub(crate) lineage: Lineage,
    pub(crate) epoch: u64,
}

impl SessionInner {
    /// One attempt to open a session, with an id of its own. An abandoned one ends by its ttl.
    pub(crate) async fn open(
        pool: Arc<Pool>,
        history: Arc<Mutex<RollbackState>>,
        request: &SessionRequest,
    ) -> Result<Self, Error> {
        let number = SessionNumber::from_random(request.runtime.random());
        let context = SessionContext::new(number.id(), request.ttl, Arc::clone(&request.runtime));
        let session = Self {
            context: context.with_attempt_timeout(pool.dialer.servers.config.timeout),
            places: Places::new(request.namespace.clone()),
            space: literal(request.namespace.as_str().as_bytes()),
            number: if request.ttl.is_some() { number.get() } else { 0 },
            pool,
            history,
        };
        let ttl_micros = bigint(request.ttl.unwrap_or_default().as_nanos().div_ceil(1_000));
        let call = session.call(OPEN, "open").bytes(request.node.as_str().as_bytes()).number(ttl_micros);
        session.prove_life(call).await?;
        Ok(session)
    }

    pub(crate) fn config(&self) -> &MysqlConfig {
        &self.pool.dialer.servers.config
    }

    pub(crate) fn lineage(&self) -> Lineage {
        lock(&self.history).lineage(self.context.now())
    }

    pub(crate) fn stepped_until(&self) -> Option<Instant> {
        lock(&self.history).stepped_until()
    }

    pub(crate) async fn risks(&self) -> Result<Vec<Risk>, Error> {
        const EXAMINE: &str = "examine the store";
        let sql = format!("call hatk_survey_v2({})", self.space);
        let ask = || async { Ok(self.query(EXAMINE, &sql).await?) };
        let mut results = self.context.retry(EXAMINE, ask).await?;
        let mut row = results.row()?;
        let shortest = Duration::from_micros(row.number()?);
        let longest = Duration::from_micros(row.number()?);
        Ok(Probe::read(&mut results)?.risks(
            self.config(),
            LiveTtls::new(shortest, longest),
            self.context.ttl(),
        ))
    }

    /// Begins a call of `hatk_<procedure>_v2`.
    pub(crate) fn call(&self, operation: &'static str, procedure: &'static str) -> Call {
        Call { operation, procedure, known: *lock(&self.history), arguments: String::new() }
    }

    /// Sends `call` once. Returns the state, and the results behind it.
    pub(crate) async fn ask(&self, call: Call) -> Result<(State, Results), Error> {
        let operation = call.operation;
        let mut results = self.send(call).await?;
        Ok((self.learn(operation, results.sent, &mut results.row()?)?, results))
    }

    /// Sends `call` once.
    pub(crate) async fn send(&self, call: Call) -> Result<Results, Failure> {
        let Call { operation, procedure, known, arguments } = call;
        let ttl = if known.longest_ttl().is_zero() { USUAL_TTL } else { known.longest_ttl() };
        let sql = format!(
            "call hatk_{procedure}_v2({},{},{},{},{}{arguments})",
            self.space,
            self.number,
            known.generation(),
            known.revision(),
            ttl.as_micros()
        );
        self.query(operation, &sql).await
    }

    /// Sends `sql` once, on a connection of the pool.
    pub(crate) async fn query(&self, operation: &'static str, sql: &str) -> Result<Results, Failure> {
        let mut connection = self.pool.take(operation).await?;
        let mut failure = match connection.query(operation, sql).await {
            Ok(results) => {
                self.pool.put(connection);
                return Ok(results);
            }
            Err(failure) => failure,
        };
        if failure.is_session_ended() {
            self.context.end().set(EndReason::Lost);
            failure.error = self.context.end().reason().unwrap_or(EndReason::Lost).error(operation);
        }
        if failure.keeps_connection() {
            self.pool.put(connection);
        } else {
            self.pool.clear();
        }
        Err(failure)
    }

    /// Reads the state at the start of `row`, and follows it.
    pub(crate) fn learn(
        &self,
        operation: &'static str,
        sent: Instant,
        row: &mut Row,
    ) -> Result<State, Error> {
        let generation = row.number()?;
        let revision = row.number()?;
        let hold = Duration::from_micros(row.number()?);
        let epoch = row.number()?;
        let time = Duration::from_micros(row.number()?);
        let now = self.context.now();
        let mut history = lock(&self.history);
        history.saw_clock(generation, hold, time, sent, now);
        let Some(lineage) = history.follow(generation, revision, hold, now) else {
            return Err(unavailable(
                operation,
                "the answer is from before a restart, a failover or a step of the server's clock; try again",
            ));
        };
        Ok(State { revision: Revision::new(revision), lineage, epoch })
    }

    pub(crate) async fn renew(&self) -> Result<Renewal, Error> {
        self.prove_life(self.call("renew the session", "renew")).await
    }

    /// Sends an opening or a renewal once.
    async fn prove_life(&self, call: Call) -> Result<Renewal, Error> {
        let (state, mut results) = self.ask(call).await?;
        let longest = Duration::from_micros(results.row()?.number()?);
        lock(&self.history).saw_ttl(longest, self.context.now());
        Ok(Renewal::new(state.lineage))
    }

    pub(crate) async fn end_other(&self, other: &SessionId) -> Result<(), Error> {
        const END: &str = "end the session";
        let Some(other) = SessionNumber::of(other) else { return Ok(()) };
        self.context.retry(END, || self.ask(self.call(END, "end").number(other.get()))).await?;
        if other.get() == self.number {
            self.context.end().set(EndReason::Lost);
        }
        Ok(())
    }

    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), Error> {
        if self.context.ttl().is_none() {
            self.context.end().set(EndReason::Closed);
            self.pool.close().await;
            return Ok(());
        }
        self.context.end().begin(EndReason::Closed);
        let session = Arc::clone(self);
        let closing = async move {
            let attempt = || session.ask(session.call("close the session", "end").number(session.number));
            let is_confirmed = session.context.end_in_store(attempt).await;
            session.pool.close().await;
            is_confirmed
        };
        self.context.close_with(closing).await
    }
}
