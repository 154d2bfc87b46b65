//! What the parts of one session share.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::{EndReason, Retry, SessionContext, lock};
use ha_core::runtime::{Backoff, Instant, Runtime, within};
use ha_core::spi::{Lineage, Renewal, SessionId};
use ha_core::{Error, ErrorKind};
use redis::Value;
use tokio::sync::Notify;

use crate::client::{Channel, Client, LazyChannel};
use crate::config::{Acks, RedisConfig};
use crate::error::{Failure, FailureKind};
use crate::keys::{self, SESSION_BYTES};
use crate::rollback::History;
use crate::scripts::answer::{Answer, Status, malformed};
use crate::scripts::{Call, Script, micros};
use crate::watch::{Upkeep, WatchDispatcher};

/// The epoch that the script gives a new session.
const FIRST_EPOCH: u64 = 1;

const RENEW: &str = "renew the session";

/// A connection that has just broken says nothing about the server: it is tried once more on a new one.
const RENEW_ATTEMPTS: usize = 2;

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
    pub(crate) expiry: ExpiryTimer,
    history: Arc<History>,
    /// A task is ending the session on the server, and sets the end afterwards.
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

    /// Ends the tasks of a dropped session. Its entries vanish by its ttl, unless it is being closed.
    pub(crate) fn abandon(&self) {
        if !self.is_closing.load(Ordering::Acquire) {
            self.end(EndReason::Closed);
        }
    }

    /// Lets a renewal or a check maintain the mailbox too, if there is one. The dispatcher needs the
    /// answer.
    pub(crate) fn add_upkeep(&self, call: &mut Call) -> Option<Upkeep> {
        let upkeep = self.dispatcher.upkeep()?;
        call.add(keys::mailbox(self.id(), upkeep.position.serial));
        call.add(upkeep.position.read.to_string());
        call.add(keys::watches(&upkeep.closed));
        Some(upkeep)
    }

    /// Calls a script once, on `lane`. Unless the failure says that nothing was done, it may be done or not, or done later.
    pub(crate) async fn call(&self, lane: &LazyChannel, call: &Call) -> Result<Answer, Failure> {
        let channel = lane.channel(&self.client).await?;
        self.call_on(&channel, call, self.config().timeout).await
    }

    /// The same on one connection.
    pub(crate) async fn call_on(
        &self,
        channel: &Channel,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        channel.again_with_script(|| self.call_if_loaded(channel, call, limit)).await
    }

    /// The same without a second try. If the server lacks the script, it has it for the next call.
    pub(crate) async fn call_if_loaded(
        &self,
        channel: &Channel,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let answer = self.client.call(channel, call, self.history.known(), limit).await?;
        let now = self.now();
        let Some(lineage) = self.history.learn(&answer, now) else {
            // It may be a primary that was replaced and does not know it.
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

    /// Renews once. All of it is sent after the call, so that the answer proves life from the call on.
    ///
    /// A copy that arrives late puts the end of the session off, by a ttl at most, and proves nothing to anybody.
    pub(crate) async fn renew(&self) -> Result<Renewal, Error> {
        let ttl = self.context.require_ttl(RENEW)?;
        let mut call = Call::new(Script::Renew, self.caller()).with(micros(ttl).to_string());
        let upkeep = self.add_upkeep(&mut call);
        let limit = self.config().timeout.min(ttl / 4);
        let mut attempt = 1;
        loop {
            let answered = match self.renewals.channel(&self.client).await {
                Ok(channel) => self.call_acknowledged(&channel, &call, limit).await,
                Err(failure) => Err(failure),
            };
            self.context.end().check(RENEW)?;
            match answered {
                Ok(answer) if answer.status == Status::Done => {
                    upkeep.inspect(|upkeep| self.dispatcher.kept(upkeep, answer.kept(), self.now()));
                    return Ok(Renewal::new(self.lineage()));
                }
                Ok(_) => return Err(self.end(EndReason::Lost).error(RENEW)),
                Err(failure) if failure.is_transient() && attempt < RENEW_ATTEMPTS => attempt += 1,
                Err(failure) => return Err(failure.into_error(RENEW)),
            }
        }
    }

    /// Calls a script that renews or opens the session. Its answer counts once the replicas have it that it takes.
    pub(crate) async fn call_acknowledged(
        &self,
        channel: &Channel,
        call: &Call,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        // All of it is repeated: a `WAIT` covers only what was written before it.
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
            // Both begin after the renewal was asked for: where the URL led to this server by then, no other one had begun.
            let (answer, limited, named) = tokio::join!(
                self.call_if_loaded(channel, call, limit),
                self.client.check_replicas(channel, limit),
                self.client.check_name(channel, limit),
            );
            let answer = answer?;
            if answer.status == Status::Done {
                channel.primary().saw_replicas(answer.replicas(), self.now());
                limited.and(named)?;
            }
            return Ok(answer);
        }
        // Both go out together. The time that replicas get ends before our patience, so that their number is heard.
        let (count, wait) = (wanted.to_string(), (limit / 2).as_millis().max(1).to_string());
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
        let (Value::Int(acknowledged), Value::BulkString(replication)) = (acknowledged?, replication?) else {
            return Err(malformed("replicas are not counted"));
        };
        let acknowledged = usize::try_from(acknowledged).unwrap_or(0);
        channel.primary().saw_replicas(online(&String::from_utf8_lossy(&replication)), self.now());
        let wanted = self.client.wanted_replicas(channel);
        if acknowledged >= wanted {
            return Ok(answer);
        }
        if self.config().acks == Acks::All && self.client.vouch(channel.primary()).await {
            tracing::debug!(session = %self.id(), acknowledged, wanted, "a replica is missing, and the primary is well");
            return Ok(answer);
        }
        // It may have been replaced. The next connection goes to whoever is the primary then.
        channel.leave();
        Err(Failure::new(
            FailureKind::Refused,
            format_args!(
                "{} has it, and {acknowledged} of the {wanted} replicas that have to: a failover could forget it",
                channel.primary().address
            ),
        ))
    }

    /// Ends this session on the server. The work goes on if the caller stops waiting.
    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), Error> {
        let Some(ttl) = self.context.ttl().filter(|_| self.context.end().reason().is_none()) else {
            self.end(EndReason::Closed);
            return Ok(());
        };
        self.is_closing.store(true, Ordering::Release);
        let session = Arc::clone(self);
        let closing = async move {
            let call = Call::new(Script::End, session.caller()).with(session.id().as_str());
            let ending = session.context.persist(END, || session.call(&session.requests, &call));
            // Without renewals the session has run out by then.
            let ended = within(&**session.runtime(), ttl * 2, ending).await;
            session.end(EndReason::Closed);
            // The mailbox may report the end before the answer does.
            matches!(ended, Some(Ok(_) | Err(EndReason::Lost)))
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

/// How many replicas follow, as `INFO replication` tells. One that is still copying everything does not count.
fn online(replication: &str) -> usize {
    replication.lines().filter(|line| line.starts_with("slave") && line.contains("state=online")).count()
}

/// So much later, by chance, so that not everybody comes at once; the first one does it for all.
const SPREAD_MIN: Duration = Duration::from_millis(8);
/// When a host dies, its sessions end one after the other, and every process would look for each.
const SPREAD_MAX: Duration = Duration::from_millis(256);
/// A look that follows another one within this time doubles the spread. The deadline of a session
/// that lives is further away than that, from a ttl of half a second on.
const SOON: Duration = Duration::from_millis(300);

/// When to look next.
#[derive(Debug, Default)]
pub(crate) struct ExpiryTimer {
    due: Mutex<Option<Instant>>,
    is_earlier: Notify,
}

impl ExpiryTimer {
    /// The server says when.
    pub(crate) fn set(&self, due: Option<Instant>) {
        let before = std::mem::replace(&mut *lock(&self.due), due);
        if due.is_some_and(|due| before.is_none_or(|before| due < before)) {
            self.is_earlier.notify_one();
        }
    }

    /// Somebody else may end as early as that.
    pub(crate) fn not_after(&self, due: Instant) {
        let earliest = lock(&self.due).map_or(due, |before| before.min(due));
        self.set(Some(earliest));
    }

    fn due(&self) -> Option<Instant> {
        *lock(&self.due)
    }
}

/// How long a look may be put off.
#[derive(Debug, Default)]
struct Spread {
    /// The last look, and the spread for one that follows soon.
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

/// Looks whenever a session may be over, until the own one is.
pub(crate) async fn end_expired_sessions(session: Arc<SessionInner>) {
    let (mut backoff, mut spread) = (Backoff::patient(), Spread::default());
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
            // It was renewed meanwhile.
            continue;
        }
        spread.checked(session.now());
        match check_expiry(&session, &mut backoff).await {
            Ok(true) => backoff = Backoff::patient(),
            Ok(false) => backoff.wait(&*runtime).await,
            Err(failure) => {
                tracing::debug!(session = %session.id(), %failure, "cannot look whether a session is over");
                backoff.wait(&*runtime).await;
            }
        }
    }
}

/// Lets the server end the sessions whose time is up. Whether it has.
///
/// A primary that misses a replica does not do it by itself: it may have been replaced, and they may live on elsewhere. Then those are asked who decide about that.
async fn check_expiry(session: &SessionInner, backoff: &mut Backoff) -> Result<bool, Failure> {
    let is_done = || session.expiry.due().is_none_or(|due| due > session.now());
    let call = Call::new(Script::Check, None);
    session.call(&session.requests, &call).await?;
    if is_done() {
        return Ok(true);
    }
    // One who asks is enough; not all should do it at once.
    backoff.wait(&**session.runtime()).await;
    let channel = session.requests.channel(&session.client).await?;
    session.call_on(&channel, &call, session.config().timeout).await?;
    if !is_done() && session.config().acks == Acks::All && session.client.vouch(channel.primary()).await {
        session.call_on(&channel, &call.excusing_replicas(), session.config().timeout).await?;
    }
    Ok(is_done())
}

#[cfg(test)]
mod tests {
    use super::{ExpiryTimer, Spread, online};
    use ha_core::runtime::Instant;
    use std::time::Duration;

    #[test]
    fn a_replica_follows_once_it_has_copied_everything() {
        let replication = "role:master\r\nconnected_slaves:2\r\nslave0:ip=::1,port=1,state=online,offset=7,lag=0\r\n\
            slave1:ip=::1,port=2,state=wait_bgsave,offset=0,lag=0\r\nmaster_repl_offset:7\r\n";
        assert_eq!(online(replication), 1);
    }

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
