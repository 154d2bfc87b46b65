//! What the tasks of a session share: one call of a procedure, the renewal, and the end.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::{EndReason, Places, RollbackState, SessionContext, SessionNumber, lock};
use ha_core::log;
use ha_core::runtime::{Instant, within};
use ha_core::spi::{Lineage, Renewal, Risk, SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use tokio::sync::Notify;

use crate::call::{Answer, Barrier, Body, Call, Caller, Status};
use crate::client::{Connection, Dialer};
use crate::config::{Failover, PostgresConfig};
use crate::error::{OUTVOTED, malformed};
use crate::keys::bigint;
use crate::page::LowerBounds;
use crate::pool::{Lent, Pool};
use crate::primary::Primaries;
use crate::schema;
use crate::survey::{Standing, Survey};
use crate::wire::{Argument, Fields, Mismatch, Record};

pub(crate) const OPEN: &str = "open a session";
const RENEW: &str = "renew the session";

/// How long a forgotten holder may believe in its grant, for an observer that knows no ttl.
const USUAL_TTL: Duration = Duration::from_secs(10);

/// What the sessions of one backend in one namespace share.
#[derive(Debug)]
pub(crate) struct Namespace {
    pub(crate) history: Mutex<RollbackState>,
    /// The first of the advisory locks under which this process passes the barrier.
    pub(crate) first_lock: i64,
}

/// The kinds of calls of a session. They wait for the disk side by side.
#[derive(Clone, Copy, Debug)]
pub(crate) enum CallKind {
    Requests,
    Renewals,
    Watches,
    /// Calls that wait for the transaction of a user.
    Fences,
}

#[derive(Debug)]
pub(crate) struct SessionInner {
    pub(crate) context: SessionContext,
    pub(crate) places: Places,
    /// A renewal needs a second connection only while a request is under way.
    pub(crate) pool: Pool,
    pub(crate) receipts: Mutex<Receipts>,
    pub(crate) bounds: Mutex<LowerBounds>,
    number: i64,
    /// Where the store is. It can differ from that of the URL: see [`schema::ensure`].
    schema: String,
    /// Starts a wait for a user's transaction that keeps a session of the namespace from expiring.
    blocked_expiry: Notify,
    namespace: Arc<Namespace>,
    /// The survey of the opening, which saves the first question about risks a request.
    first_survey: Mutex<Option<Survey>>,
    /// What the latest connection has told its server, until a call fails. Another one need not repeat it.
    introduced: Mutex<Option<Vec<String>>>,
    /// Commits and reads run one at a time, so they need one connection together.
    request_lock: tokio::sync::Mutex<()>,
}

/// Which receipts of commits the server has to keep.
#[derive(Debug, Default)]
pub(crate) struct Receipts {
    latest: i64,
    unresolved: BTreeSet<i64>,
    /// Those before this one are deleted.
    kept_from: i64,
}

/// A connection for one request. Without a success it is dropped.
pub(crate) struct Checkout<'a> {
    session: &'a SessionInner,
    connection: Lent<'a>,
    kind: CallKind,
    _exclusive: Option<tokio::sync::MutexGuard<'a, ()>>,
}

impl SessionInner {
    /// One attempt to open a session, with an id of its own. An abandoned one ends by its ttl.
    pub(crate) async fn open(
        dialer: Dialer,
        namespace: Arc<Namespace>,
        request: &SessionRequest,
    ) -> Result<Self, Error> {
        let connection = dialer.dial(OPEN).await?;
        let schema = schema::ensure(&connection, &dialer, OPEN).await?;
        dialer.servers.schema.get_or_init(|| schema.clone());
        let number = SessionNumber::from_random(request.runtime.random()).get();
        let context =
            SessionContext::new(SessionNumber::new(number).id(), request.ttl, Arc::clone(&request.runtime));
        let session = Self {
            context: context.with_attempt_timeout(dialer.config().timeout),
            places: Places::new(request.namespace.clone()),
            pool: Pool::new(dialer, connection),
            receipts: Mutex::default(),
            bounds: Mutex::default(),
            number,
            schema,
            blocked_expiry: Notify::new(),
            namespace,
            first_survey: Mutex::default(),
            introduced: Mutex::default(),
            request_lock: tokio::sync::Mutex::default(),
        };
        let ttl_micros = request.ttl.map(|ttl| bigint(ttl.as_nanos().div_ceil(1_000)));
        let mut call = session.call(OPEN, "open_session").with("id", request.ttl.map(|_| number));
        call.writes = ttl_micros.is_some();
        let checkout = session.check_out(OPEN).await?;
        if request.ttl.is_some() {
            *lock(&session.first_survey) = Some(session.introduce(checkout.connection(), OPEN).await?);
        }
        let answer =
            checkout.send(call.with("node", request.node.as_str()).with("ttl_micros", ttl_micros)).await?;
        session.note_longest_ttl(&answer);
        Ok(session)
    }

    pub(crate) fn config(&self) -> &PostgresConfig {
        self.pool.dialer.config()
    }

    /// Rewrites `sql` for the schema in which the store is.
    pub(crate) fn in_schema(&self, sql: &str) -> String {
        schema::in_schema(&self.schema, sql)
    }

    pub(crate) fn lineage(&self) -> Lineage {
        lock(&self.namespace.history).lineage(self.context.now())
    }

    pub(crate) fn stepped_until(&self) -> Option<Instant> {
        lock(&self.namespace.history).stepped_until()
    }

    pub(crate) async fn risks(&self) -> Result<Vec<Risk>, Error> {
        const EXAMINE: &str = "examine the store";
        let ask = || async {
            let checkout = self.check_out(EXAMINE).await?;
            let survey = self.survey(checkout.connection(), EXAMINE).await?;
            // A new connection looks for evidence, and for another primary.
            if survey.require_service(checkout.connection(), EXAMINE).is_ok() {
                checkout.give_back();
            }
            Ok(survey)
        };
        let first = lock(&self.first_survey).take();
        let survey = match first {
            Some(survey) => survey,
            None => self.context.retry(EXAMINE, ask).await?,
        };
        Ok(survey.risks(self.config(), self.context.ttl()))
    }

    async fn survey(&self, connection: &Connection, operation: &'static str) -> Result<Survey, Error> {
        let survey =
            Survey::ask(connection, self.config(), operation, &self.schema, self.places.place(&[])).await?;
        if survey.standing == Standing::NoMajority {
            self.primaries().note_outvoted(&connection.server);
        }
        if matches!(survey.standing, Standing::NoMajority | Standing::Unconfirmed) {
            self.pool.dialer.servers.search.forget_silence();
        }
        Ok(survey)
    }

    /// Tells the server of a new connection what the process has seen of the others. Fails unless it
    /// serves sessions then.
    async fn introduce(&self, connection: &Connection, operation: &'static str) -> Result<Survey, Error> {
        let survey = self.survey(connection, operation).await?;
        survey.require_service(connection, operation)?;
        connection.is_serving.store(true, Ordering::Relaxed);
        *lock(&self.introduced) = Some(connection.surroundings());
        Ok(survey)
    }

    fn primaries(&self) -> &Primaries {
        &self.pool.dialer.servers.primaries
    }

    fn note_longest_ttl(&self, answer: &Answer<Option<u64>>) {
        let ttl = Duration::from_micros(answer.body.unwrap_or(0));
        lock(&self.namespace.history).saw_ttl(ttl, self.context.now());
    }

    /// Begins a call of `procedure`.
    pub(crate) fn call(&self, operation: &'static str, procedure: &'static str) -> Call {
        Call::new(operation, procedure, *lock(&self.namespace.history), self.config().timeout)
    }

    /// Waits for earlier requests, then takes a connection. An error means that nothing was sent.
    pub(crate) async fn check_out(&self, operation: &'static str) -> Result<Checkout<'_>, Error> {
        let waiting = within(&**self.context.runtime(), self.config().timeout, self.request_lock.lock());
        let Some(exclusive) = waiting.await else {
            return Err(Error::new(ErrorKind::Unavailable, operation)
                .because("the server has not answered the requests before this one; try again"));
        };
        let connection = self.pool.take(operation).await?;
        Ok(Checkout { session: self, connection, kind: CallKind::Requests, _exclusive: Some(exclusive) })
    }

    /// Like [`check_out`](Self::check_out), without waiting for any other request.
    pub(crate) async fn check_out_concurrently(
        &self,
        operation: &'static str,
        kind: CallKind,
    ) -> Result<Checkout<'_>, Error> {
        Ok(Checkout { session: self, connection: self.pool.take(operation).await?, kind, _exclusive: None })
    }

    /// Sends `call` once, after the requests before it.
    pub(crate) async fn request<B: Body>(&self, call: Call) -> Result<Answer<B>, Error> {
        self.check_out(call.operation).await?.send(call).await
    }

    /// Sends `call` once, without waiting for any other.
    async fn send_concurrently(&self, kind: CallKind, call: Call) -> Result<Answer<()>, Error> {
        self.check_out_concurrently(call.operation, kind).await?.send(call).await
    }

    /// Sends `call` once on `connection`, and learns from the answer.
    pub(crate) async fn exchange<B: Body>(
        &self,
        connection: &Connection,
        kind: CallKind,
        call: Call,
    ) -> Result<Answer<B>, Error> {
        let barrier = self.barrier(&call);
        let operation = call.operation;
        let is_checked = matches!(barrier, Barrier::Recorded | Barrier::DiskAndRecorded);
        if is_checked && self.primaries().is_replaced(&connection.server) {
            let reason = "another server has taken its place; try again";
            return Err(connection.error(ErrorKind::Unavailable, operation).because(reason));
        }
        if is_checked && !connection.is_serving.load(Ordering::Relaxed) {
            if *lock(&self.introduced) == Some(connection.surroundings()) {
                connection.is_serving.store(true, Ordering::Relaxed);
            } else {
                Box::pin(self.introduce(connection, operation)).await?;
            }
        }
        let caller = self.caller(&call, barrier, kind);
        let arguments: Vec<_> = std::iter::once(&caller).chain(&call.arguments).collect();
        connection.signals.has_skipped_standby.store(false, Ordering::SeqCst);
        let sent = self.context.now();
        let calling = connection.call(&self.schema, call.text(&self.schema), &arguments);
        let row = connection.answer(operation, call.timeout, calling).await.inspect_err(|error| {
            *lock(&self.introduced) = None;
            if schema::code(error).is_some_and(|state| state.code() == OUTVOTED) {
                self.primaries().note_outvoted(&connection.server);
            }
        })?;
        // A cancelled wait for the standby ends in a success with a warning.
        let may_need_standby = is_checked || matches!(barrier, Barrier::Standby);
        if may_need_standby && connection.signals.has_skipped_standby.load(Ordering::SeqCst) {
            return Err(connection
                .error(ErrorKind::Unavailable, operation)
                .because("the server has warned that it did not wait for its standby; is that connected?"));
        }
        let answer = self.learn(operation, sent, &row)?;
        if is_checked && (operation == OPEN || operation == RENEW) {
            self.primaries().note_serving(&connection.server);
        }
        Ok(answer)
    }

    fn barrier(&self, call: &Call) -> Barrier {
        // An observer takes no grant, and has to see a server that serves no session.
        let is_observer = self.context.ttl().is_none();
        match self.config().failover {
            Failover::Auto if !is_observer && call.writes => Barrier::DiskAndRecorded,
            Failover::Auto if !is_observer => Barrier::Recorded,
            Failover::Auto | Failover::Async if !call.writes => Barrier::Nothing,
            Failover::Auto | Failover::Async | Failover::None => Barrier::Disk,
            Failover::Sync => Barrier::Standby,
        }
    }

    fn caller(&self, call: &Call, barrier: Barrier, kind: CallKind) -> Argument {
        let longest_ttl = call.known.longest_ttl();
        let hold = if longest_ttl.is_zero() { USUAL_TTL } else { longest_ttl };
        let has_session = self.context.ttl().is_some() && call.operation != OPEN;
        Argument::new(Caller {
            space: self.places.place(&[]),
            session: has_session.then_some(self.number),
            generation: bigint(call.known.generation()),
            revision: bigint(call.known.revision()),
            hold: bigint(hold.as_micros()),
            barrier,
            lane: self.namespace.first_lock.wrapping_add(kind as i64),
            work_sets: &call.work_sets,
        })
    }

    pub(crate) async fn renew(&self) -> Result<Renewal, Error> {
        let (kept_from, needed_from) = lock(&self.receipts).needless();
        let call = self.call(RENEW, "renew_session");
        let call = call.with("needless_from", kept_from).with("needed_from", needed_from);
        let answer = self.check_out_concurrently(RENEW, CallKind::Renewals).await?.send(call).await?;
        self.note_longest_ttl(&answer);
        lock(&self.receipts).kept_from = needed_from;
        Ok(Renewal::new(answer.lineage))
    }

    pub(crate) async fn end_other(&self, other: &SessionId) -> Result<(), Error> {
        const END: &str = "end the session";
        let Some(other) = SessionNumber::of(other).map(SessionNumber::get) else { return Ok(()) };
        self.context.retry(END, || self.send_concurrently(CallKind::Fences, self.ending(END, other))).await?;
        if other == self.number {
            self.context.end().set(EndReason::Lost);
        }
        Ok(())
    }

    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), Error> {
        if self.context.ttl().is_none() {
            self.context.end().set(EndReason::Closed);
            return Ok(());
        }
        self.context.end().begin(EndReason::Closed);
        self.context.close_with(Arc::clone(self).end_own()).await
    }

    /// Returns whether the server has confirmed the end.
    async fn end_own(self: Arc<Self>) -> bool {
        let attempt =
            || self.send_concurrently(CallKind::Renewals, self.ending("close the session", self.number));
        let is_confirmed = self.context.end_in_store(attempt).await;
        self.pool.clear();
        is_confirmed
    }

    fn ending(&self, operation: &'static str, session: i64) -> Call {
        self.call(operation, "close_session").with("id", session).durable()
    }

    /// Ends the sessions whose expiry a user's transaction has blocked, for as long as this one lives.
    pub(crate) async fn expire_blocked_sessions(self: Arc<Self>) {
        let expire = async {
            loop {
                self.blocked_expiry.notified().await;
                let call = self.call("end expired sessions", "expire_sessions");
                // A later call finds the expiry due again.
                if let Err(error) = self.send_concurrently(CallKind::Fences, call).await {
                    log::debug!(%error, "an expired session was not ended");
                }
            }
        };
        tokio::select! {
            biased;
            () = self.context.end().begun() => {}
            () = expire => {}
        }
    }

    /// Reads an answer, and follows its status.
    fn learn<B: Body>(
        &self,
        operation: &'static str,
        sent: Instant,
        row: &tokio_postgres::Row,
    ) -> Result<Answer<B>, Error> {
        let read = || -> Result<(Status, B, u64), Mismatch> {
            let Record(answer) = row.try_get(0).map_err(Mismatch::new)?;
            let mut fields = Fields::of(answer)?;
            Ok((fields.read("status")?, B::read(&mut fields)?, fields.read("time")?))
        };
        let (status, body, time) = read().map_err(|mismatch| malformed(operation, mismatch))?;
        let hold = Duration::from_micros(status.hold_micros);
        let revision = status.revision.as_u64();
        let now = self.context.now();
        let lineage = {
            let mut history = lock(&self.namespace.history);
            history.saw_clock(status.generation, hold, Duration::from_micros(time), sent, now);
            history.follow(status.generation, revision, hold, now)
        };
        let Some(lineage) = lineage else {
            return Err(Error::new(ErrorKind::Unavailable, operation).because(
                "the answer is from before a restart, a failover or a step of the server's clock; try again",
            ));
        };
        if status.is_lost {
            self.context.end().set(EndReason::Lost);
            return Err(self.context.end().reason().unwrap_or(EndReason::Lost).error(operation));
        }
        if status.is_expiry_blocked {
            self.blocked_expiry.notify_one();
        }
        Ok(Answer { status, lineage, body })
    }
}

impl Checkout<'_> {
    /// The connection, for a request that calls no procedure.
    pub(crate) fn connection(&self) -> &Connection {
        &self.connection
    }

    /// Returns the connection to the pool.
    pub(crate) fn give_back(self) {
        self.connection.give_back();
    }

    pub(crate) async fn send<B: Body>(self, call: Call) -> Result<Answer<B>, Error> {
        let answer = self.session.exchange(&self.connection, self.kind, call).await?;
        self.give_back();
        Ok(answer)
    }
}

impl Receipts {
    /// The number of a new receipt, which stays until it is [resolved](Self::resolve).
    pub(crate) fn begin(&mut self) -> i64 {
        self.latest += 1;
        self.unresolved.insert(self.latest);
        self.latest
    }

    pub(crate) fn resolve(&mut self, receipt: i64) {
        self.unresolved.remove(&receipt);
    }

    /// The first receipt that can be deleted, and the first that cannot.
    fn needless(&self) -> (i64, i64) {
        (self.kept_from, self.unresolved.first().copied().unwrap_or(self.latest + 1))
    }
}
