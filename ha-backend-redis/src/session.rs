//! A session: the state that its tasks share, its renewal, its end, and the expiry of other
//! sessions.

use std::fmt;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::FutureExt as _;
use ha_core::backend::{EndReason, LookUpMark, Retry, SessionContext, lock};
use ha_core::log;
use ha_core::runtime::{Backoff, Instant, Runtime, within};
use ha_core::spi::{Lineage, Renewal, SessionId};
use ha_core::{Error, ErrorKind};
use redis::Value;
use tokio::sync::Notify;

use crate::client::{Channel, Client, LazyChannel};
use crate::config::{Acks, RedisConfig};
use crate::error::{Failure, FailureKind};
use crate::info::online;
use crate::keys::{self, SESSION_BYTES};
use crate::rollback::History;
use crate::scripts::answer::{Answer, Status, malformed};
use crate::scripts::{Call, Script, micros};
use crate::watch::{Upkeep, WatchDispatcher};

/// The epoch that the script gives a new session.
const FIRST_EPOCH: u64 = 1;

const RENEW: &str = "renew the session";

/// A connection that has just broken says nothing about the server, so a renewal tries a new one.
const RENEW_ATTEMPTS: usize = 2;

/// The time in which a server notices that a connection is closed.
const CLOSING: Duration = Duration::from_millis(20);

const END: &str = "end the session";

/// What the tasks of one session or observer share.
pub(crate) struct SessionInner {
    pub(crate) context: SessionContext,
    pub(crate) client: Client,
    pub(crate) dispatcher: WatchDispatcher,
    /// Carries all requests but renewals and the reading of the mailbox.
    pub(crate) requests: LazyChannel,
    /// Renewals have a connection of their own, so that no large request is in front of them.
    pub(crate) renewals: LazyChannel,
    /// Carries the lasting commits while the primary has replicas, because a `WAIT` blocks its connection.
    pub(crate) lasting: LazyChannel,
    /// Whether the latest renewal has found such a primary.
    pub(crate) is_replicated: AtomicBool,
    pub(crate) expiry: ExpiryTimer,
    pub(crate) history: Arc<History>,
    /// A task is ending the session on the server, and completes the end afterwards.
    pub(crate) is_closing: AtomicBool,
}

impl SessionInner {
    pub(crate) fn new(client: Client, history: Arc<History>, id: SessionId, ttl: Option<Duration>) -> Self {
        let context = SessionContext::new(id, ttl, Arc::clone(&client.dialer.runtime));
        context.set_epoch(FIRST_EPOCH);
        Self {
            context: context.with_attempt_timeout(client.dialer.config.timeout),
            client,
            dispatcher: WatchDispatcher::default(),
            requests: LazyChannel::default(),
            renewals: LazyChannel::default(),
            lasting: LazyChannel::default(),
            is_replicated: AtomicBool::new(false),
            expiry: ExpiryTimer::default(),
            history,
            is_closing: AtomicBool::new(false),
        }
    }

    pub(crate) fn id(&self) -> &SessionId {
        self.context.id()
    }

    pub(crate) fn config(&self) -> &RedisConfig {
        &self.client.dialer.config
    }

    pub(crate) fn runtime(&self) -> &Arc<dyn Runtime> {
        self.context.runtime()
    }

    pub(crate) fn now(&self) -> Instant {
        self.context.now()
    }

    /// The connection of lasting commits, or that of all other requests.
    pub(crate) fn lane(&self, is_lasting: bool) -> &LazyChannel {
        if is_lasting { &self.lasting } else { &self.requests }
    }

    /// The lineage of an answer that is given now.
    pub(crate) fn lineage(&self) -> Lineage {
        self.history.lineage(self.now())
    }

    /// The id by which scripts know the caller; `None` for an observer.
    pub(crate) fn caller(&self) -> Option<&SessionId> {
        self.context.ttl().map(|_| self.id())
    }

    /// Ends the session and its watches in this process. Returns the first reason that was given.
    pub(crate) fn end(&self, reason: EndReason) -> EndReason {
        self.context.end().set(reason);
        self.dispatcher.end();
        self.context.end().reason().unwrap_or(reason)
    }

    /// Ends the tasks of a dropped session. Its entries vanish by its ttl, unless it is being
    /// closed.
    pub(crate) fn abandon(&self) {
        if !self.is_closing.load(Ordering::Acquire) {
            self.end(EndReason::Closed);
        }
    }

    /// Lets a renewal or a check maintain the mailbox too, if there is one. The dispatcher needs
    /// the answer.
    pub(crate) fn add_upkeep(&self, call: &mut Call) -> Option<Upkeep> {
        let upkeep = self.dispatcher.upkeep()?;
        call.add(keys::mailbox(self.id(), upkeep.position.serial));
        call.add(upkeep.position.read.to_string());
        call.add(keys::watches(&upkeep.closed));
        Some(upkeep)
    }

    /// Calls a script once. Unless the failure says that nothing was done, the server may have run
    /// it, or may still run it.
    pub(crate) async fn call(&self, lane: &LazyChannel, call: &Call) -> Result<Answer, Failure> {
        let channel = lane.channel(&self.client).await?;
        self.call_on(&channel, call, self.config().timeout).await
    }

    /// Calls a script once on `channel`, and loads it first if the server lacks it.
    pub(crate) async fn call_on(
        &self,
        channel: &Channel,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        channel.again_with_script(|| self.call_if_loaded(channel, call, limit)).await
    }

    /// Calls a script without a second try. A server that lacks the script has it for the next
    /// call.
    pub(crate) async fn call_if_loaded(
        &self,
        channel: &Channel,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let sent = self.now();
        let answer = self.client.call(channel, call, self.history.known(), limit).await?;
        let now = self.now();
        let Some(lineage) = self.history.learn(&answer, sent, now) else {
            // The server may be a primary that was replaced and does not know it.
            channel.leave();
            let reason = format_args!("the answer is of the older generation {}", answer.generation);
            return Err(Failure::new(FailureKind::Unknown, reason));
        };
        self.dispatcher.set_lineage(lineage);
        self.expiry.set(answer.next_over.map(|next| now + next));
        Ok(answer)
    }

    /// Calls a script once, as a part of `operation`. Ends the session if the server has ended it.
    pub(crate) async fn request(&self, operation: &'static str, call: &Call) -> Result<Answer, Error> {
        let answer =
            self.call(&self.requests, call).await.map_err(|failure| failure.into_error(operation))?;
        if answer.status == Status::Lost {
            return Err(self.end(EndReason::Lost).error(operation));
        }
        Ok(answer)
    }

    /// Repeats `attempt` while the server is unavailable, until the deadline of `operation`.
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

    /// Renews once. Each request is sent after the call began, so the answer proves life from then
    /// on.
    ///
    /// A copy that arrives late extends the session by a ttl at most, and no process relies on it.
    pub(crate) async fn renew(&self) -> Result<Renewal, Error> {
        let ttl = self.context.require_ttl(RENEW)?;
        let mut call = Call::new(Script::Renew, self.caller()).with(micros(ttl).to_string());
        let upkeep = self.add_upkeep(&mut call);
        let limit = self.config().timeout.min(ttl / 4);
        let since = self.client.dialer.resolver.mark();
        let mut attempt = 1;
        loop {
            let answered = match self.renewals.channel(&self.client).await {
                Ok(channel) => self.renew_on(&channel, &call, since, limit).await,
                Err(failure) => Err(failure),
            };
            self.context.end().check(RENEW)?;
            match answered {
                Ok(answer) if answer.status == Status::Done => {
                    self.history.saw_ttl(answer.longest_ttl(), self.now());
                    upkeep.inspect(|upkeep| self.dispatcher.kept(upkeep, answer.kept(), self.now()));
                    return Ok(Renewal::new(self.lineage()));
                }
                Ok(_) => return Err(self.end(EndReason::Lost).error(RENEW)),
                Err(failure) if failure.is_transient() && attempt < RENEW_ATTEMPTS => attempt += 1,
                Err(failure) => return Err(failure.into_error(RENEW)),
            }
        }
    }

    async fn renew_on(
        &self,
        channel: &Channel,
        call: &Call,
        since: LookUpMark,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        // The check begins after the instant from which the renewal counts. If the URL still leads
        // to this server, the hold of any successor begins later. That holds however late the look-up
        // is answered. The core takes no renewal after the deadline.
        let mut checking = pin!(self.client.check_name_since(since, channel, limit).fuse());
        let mut calling = pin!(self.call_acknowledged(channel, call, limit));
        let mut checked = None;
        let answer = loop {
            tokio::select! {
                biased;
                answer = &mut calling => break answer?,
                result = &mut checking => checked = Some(result),
            }
        };
        if answer.status != Status::Done {
            return Ok(answer);
        }
        let checked = match checked {
            Some(checked) => checked,
            None => checking.await,
        };
        if checked.as_ref().is_err_and(Failure::lacks_room) {
            // The next attempt connects in the place of this channel, and so needs no further connection.
            channel.leave();
            self.runtime().sleep_until(self.now() + CLOSING.min(limit / 4)).await;
        }
        checked.map(|()| answer)
    }

    /// Calls a script that renews or opens the session. Its answer counts once enough replicas have
    /// it.
    ///
    /// A renewal that only the primary knows is worthless after a failover: the next primary ends
    /// the session by what it knows. A promoted replica stops following at that instant, so all
    /// that it acknowledged was sent before.
    pub(crate) async fn call_acknowledged(
        &self,
        channel: &Channel,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        // The whole exchange is repeated, since a `WAIT` covers only the writes before it.
        channel.again_with_script(|| self.call_acknowledged_if_loaded(channel, call, limit)).await
    }

    async fn call_acknowledged_if_loaded(
        &self,
        channel: &Channel,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let wanted = self.client.wanted_replicas(channel);
        if wanted == 0 {
            let (answer, limited) = tokio::join!(
                self.call_if_loaded(channel, call, limit),
                self.client.check_replicas(channel, limit),
            );
            let answer = answer?;
            if answer.status == Status::Done {
                channel.primary().saw_replicas(answer.replicas(), self.now());
                self.saw_followers(channel, answer.replicas());
                limited?;
            }
            return Ok(answer);
        }
        // The commands go out together. `WAIT` gives up before our timeout, so its count arrives.
        let count = wanted.to_string();
        let wait = (limit / 2).as_millis().max(1).to_string();
        let waiting: [&[u8]; 3] = [b"WAIT", count.as_bytes(), wait.as_bytes()];
        let (limited, answer, acknowledged, replication) = tokio::join!(
            self.client.check_replicas(channel, limit),
            self.call_if_loaded(channel, call, limit),
            self.client.send(channel, &waiting, limit),
            self.client.send(channel, &[b"INFO", b"replication"], limit),
        );
        let answer = answer?;
        if answer.status != Status::Done {
            return Ok(answer);
        }
        limited?;
        let acknowledged = acknowledged?;
        let replication = replication?;
        let uncounted = || malformed("replicas are not counted");
        let Value::Int(acknowledged) = acknowledged else { return Err(uncounted()) };
        let Value::BulkString(replication) = replication else { return Err(uncounted()) };
        let acknowledged = usize::try_from(acknowledged).unwrap_or(0);
        channel.primary().saw_replicas(online(&String::from_utf8_lossy(&replication)), self.now());
        self.saw_followers(channel, acknowledged);
        let wanted = self.client.wanted_replicas(channel);
        if acknowledged >= wanted {
            return Ok(answer);
        }
        if self.config().acks == Acks::All && self.client.vouch(channel.primary()).await {
            log::debug!(session = %self.id(), acknowledged, wanted, "a replica is missing, and the primary is healthy");
            return Ok(answer);
        }
        // The primary may have been replaced. The next connection looks for the present one.
        channel.leave();
        let failure = Failure::new(
            FailureKind::Refused,
            format_args!(
                "{} has the write, but only {acknowledged} of the {wanted} replicas do: a failover could forget it",
                channel.primary().address
            ),
        );
        Err(failure.advising(if self.config().acks == Acks::All {
            "no majority of the sentinels or cluster primaries confirms this primary; sentinels that the \
             URL does not list count only with the rights +sentinel|myid and +sentinel|sentinels"
        } else {
            "start the missing replicas, or lower `acks`"
        }))
    }

    /// Ends this session on the server. The work continues if the caller stops waiting.
    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), Error> {
        let is_over = self.context.end().reason().is_some() && !self.is_closing.load(Ordering::Acquire);
        let ttl = if is_over { None } else { self.context.ttl() };
        let Some(ttl) = ttl else {
            self.end(EndReason::Closed);
            return Ok(());
        };
        self.is_closing.store(true, Ordering::Release);
        // Otherwise a commit without an answer could be sent again, and overtake the end.
        self.context.end().begin(EndReason::Closed);
        let session = Arc::clone(self);
        let closing = async move {
            let call = Call::new(Script::End, session.caller()).with(session.id().as_str());
            // This outlasts the local end, which an earlier close may have set without an answer.
            let ending = async {
                let mut backoff = Backoff::urgent();
                while let Err(failure) = session.call(&session.requests, &call).await {
                    log::debug!(session = %session.id(), %failure, "cannot end the session yet");
                    backoff.wait(&**session.runtime()).await;
                }
            };
            // Without renewals the session has run out by then.
            let ended = within(&**session.runtime(), ttl * 2, ending).await;
            session.end(EndReason::Closed);
            session.is_closing.store(false, Ordering::Release);
            ended.is_some()
        };
        self.context.close_with(closing).await
    }

    /// Ends another session as a whole. No id is used twice, so a repeated request does no harm.
    pub(crate) async fn end_other(&self, other: &SessionId) -> Result<(), Error> {
        let is_hex = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
        if other.as_str().len() != SESSION_BYTES || !other.as_str().bytes().all(is_hex) {
            return Err(Error::new(ErrorKind::InvalidInput, END)
                .on(other)
                .because("no session of this store has such an id"));
        }
        let call = Call::new(Script::End, self.caller()).with(other.as_str());
        self.retry(END, || self.request(END, &call)).await.map(drop)
    }
}

impl fmt::Debug for SessionInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SessionInner")
            .field("id", self.id())
            .field("ttl", &self.context.ttl())
            .finish_non_exhaustive()
    }
}

/// Each process delays its check by a random time up to this, since the first check serves them
/// all.
const SPREAD_MIN: Duration = Duration::from_millis(8);
/// The widest spread. When a host dies, its sessions expire one after the other, and every process
/// would check for each.
const SPREAD_MAX: Duration = Duration::from_millis(256);
/// A check that follows another one within this time doubles the spread. From a ttl of half a
/// second on, the deadline of a live session is further away.
const SOON: Duration = Duration::from_millis(300);

/// When the next session of the namespace expires unless it is renewed.
#[derive(Debug, Default)]
pub(crate) struct ExpiryTimer {
    due: Mutex<Option<Instant>>,
    is_earlier: Notify,
}

impl ExpiryTimer {
    /// Sets the time that the server has reported.
    pub(crate) fn set(&self, due: Option<Instant>) {
        let before = std::mem::replace(&mut *lock(&self.due), due);
        if due.is_some_and(|due| before.is_none_or(|before| due < before)) {
            self.is_earlier.notify_one();
        }
    }

    /// Notes that another session may expire as early as `due`.
    pub(crate) fn not_after(&self, due: Instant) {
        let earliest = lock(&self.due).map_or(due, |before| before.min(due));
        self.set(Some(earliest));
    }

    fn due(&self) -> Option<Instant> {
        *lock(&self.due)
    }
}

/// How long a check may be delayed.
#[derive(Debug, Default)]
struct Spread {
    /// The time of the last check, and the spread for one that follows soon.
    last: Option<(Instant, Duration)>,
}

impl Spread {
    fn at(&self, due: Instant) -> Duration {
        self.last.filter(|(at, _)| due < *at + SOON).map_or(SPREAD_MIN, |(_, spread)| spread)
    }

    fn checked(&mut self, now: Instant) {
        self.last = Some((now, (self.at(now) * 2).min(SPREAD_MAX)));
    }
}

/// Has the server end other sessions when they expire, until this session is over.
pub(crate) async fn end_expired_sessions(session: Arc<SessionInner>) {
    let mut backoff = Backoff::patient();
    let mut spread = Spread::default();
    loop {
        let runtime = Arc::clone(session.runtime());
        let due = session.expiry.due();
        let chance = (runtime.random() % 1_000) as u32;
        let asleep = async {
            match due {
                Some(due) => runtime.sleep_until(due + spread.at(due) * chance / 1_000).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            () = session.context.end().begun() => return,
            () = session.expiry.is_earlier.notified() => continue,
            () = asleep => {}
        }
        if session.expiry.due().is_none_or(|due| due > session.now()) {
            // The session was renewed meanwhile.
            continue;
        }
        spread.checked(session.now());
        match check_expiry(&session, &mut backoff).await {
            Ok(true) => backoff = Backoff::patient(),
            Ok(false) => backoff.wait(&*runtime).await,
            Err(failure) => {
                log::debug!(session = %session.id(), %failure, "cannot check for expired sessions");
                backoff.wait(&*runtime).await;
            }
        }
    }
}

/// Has the server end the expired sessions, and returns whether it did.
///
/// A primary that misses a replica refuses: it may have been replaced, and the sessions may live on
/// at its successor. The sentinels or the cluster then have to vouch for it.
async fn check_expiry(session: &SessionInner, backoff: &mut Backoff) -> Result<bool, Failure> {
    let is_done = || session.expiry.due().is_none_or(|due| due > session.now());
    let call = Call::new(Script::Check, None);
    session.call(&session.requests, &call).await?;
    if is_done() {
        return Ok(true);
    }
    // One process is enough to ask them, so each waits for a random time first.
    backoff.wait(&**session.runtime()).await;
    let channel = session.requests.channel(&session.client).await?;
    let checked = session.call_on(&channel, &call, session.config().timeout).await?;
    if !is_done() && session.config().acks == Acks::All && session.client.vouch(channel.primary()).await {
        session.call_on(&channel, &call.excusing_replicas(checked.now), session.config().timeout).await?;
        return Ok(true);
    }
    Ok(is_done())
}

#[cfg(test)]
mod tests {
    use super::{ExpiryTimer, Spread};
    use ha_core::runtime::Instant;
    use std::time::Duration;

    #[test]
    fn looks_in_quick_succession_are_spread_wider_until_there_is_a_pause() {
        let mut spread = Spread::default();
        let spreads = [0, 100, 200, 300, 400, 500, 600, 1_200].map(|millis| {
            let now = Instant::from_start(Duration::from_millis(millis));
            let before = spread.at(now);
            spread.checked(now);
            before.as_millis()
        });
        assert_eq!(spreads, [8, 16, 32, 64, 128, 256, 256, 8]);
    }

    #[test]
    fn the_earliest_end_counts_until_the_server_says_otherwise() {
        let at = |seconds| Instant::from_start(Duration::from_secs(seconds));
        let expiry = ExpiryTimer::default();
        expiry.not_after(at(9));
        expiry.not_after(at(12));
        assert_eq!(expiry.due(), Some(at(9)));
        expiry.set(Some(at(20)));
        assert_eq!(expiry.due(), Some(at(20)));
        expiry.set(None);
        assert_eq!(expiry.due(), None);
    }
}
