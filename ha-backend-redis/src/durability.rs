//! Lasting commits wait for the replicas, and a server that would lose them in a crash is reported.
//!
//! A commit counts once each replica has it. Without some of them, it counts while the voters say that the
//! primary is well; a failover chooses the replica that has most. Without any, the primary may be cut off,
//! which the voters notice only later. So they must have heard of it since its replicas fell silent. ADR 49
//! has the argument.

use std::sync::atomic::Ordering;
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::log;
use ha_core::runtime::Instant;
use ha_core::spi::{Risk, RiskKind};
use redis::Value;

use crate::client::Channel;
use crate::config::Acks;
use crate::error::{Failure, FailureKind};
use crate::info::{counted, online};
use crate::scripts::answer::{Status, malformed};
use crate::scripts::{Call, Script};
use crate::session::SessionInner;

/// For this long, one answer of the voters excuses the missing replicas for all commits.
const EXCUSED_FOR: Duration = Duration::from_secs(1);

/// Which replicas of a primary have acknowledged lately.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Followers {
    /// How many; `None` before the first wait.
    count: Option<usize>,
    /// Since when none has.
    silent_since: Option<Instant>,
    /// When the voters were last asked with success, since the count has changed.
    excused: Option<Instant>,
}

impl Followers {
    /// For how many of the `known` replicas a commit waits. A dead one delays only the first commit.
    fn expected(&self, known: usize) -> usize {
        match self.count {
            Some(0) if self.excused.is_some() => 0,
            count => count.unwrap_or(known).clamp(1, known),
        }
    }

    pub(crate) fn note(&mut self, count: usize, now: Instant) {
        if self.count != Some(count) {
            *self = Self { count: Some(count), silent_since: (count == 0).then_some(now), excused: None };
        }
    }
}

impl SessionInner {
    /// How many replicas a lasting commit on `channel` should reach.
    fn known_replicas(&self, channel: &Channel) -> usize {
        match self.config().acks {
            _ if self.config().accepts_loss => 0,
            Acks::AtLeast(count) => usize::from(count.get()),
            Acks::None | Acks::All => channel.primary().replicas(),
        }
    }

    /// Notes that `count` replicas follow the primary, as a renewal has shown.
    pub(crate) fn saw_followers(&self, channel: &Channel, count: usize) {
        lock(&channel.primary().followers).note(count, self.now());
        self.is_replicated.store(self.known_replicas(channel) > 0, Ordering::Relaxed);
    }

    /// Waits until the replicas have all that the server of `channel` has stored so far.
    pub(crate) async fn await_replicas_of_all(&self, channel: &Channel) -> Result<(), Failure> {
        if self.known_replicas(channel) == 0 {
            return Ok(());
        }
        // A `WAIT` covers only what its connection has written.
        let touch = Call::new(Script::Touch, self.caller());
        match self.call_on(channel, &touch, self.config().timeout).await?.status {
            Status::Done => self.await_replicas(channel).await,
            _ => {
                Err(Failure::new(FailureKind::Unknown, "the session has ended before the replicas answered"))
            }
        }
    }

    /// Waits until the replicas have all that was written on `channel`.
    pub(crate) async fn await_replicas(&self, channel: &Channel) -> Result<(), Failure> {
        let known = self.known_replicas(channel);
        if known == 0 {
            return Ok(());
        }
        let followers = &channel.primary().followers;
        // After a promotion, the other replicas are on their way.
        let is_holding = self.lineage().hold_until().is_some_and(|until| self.now() < until);
        let least = match self.config().acks {
            Acks::AtLeast(_) => known,
            Acks::None | Acks::All => usize::from(is_holding),
        };
        let expected = lock(followers).expected(known).max(least);
        let mut acknowledged = 0;
        if expected > 0 {
            acknowledged = self.wait(channel, expected).await?;
            lock(followers).note(acknowledged, self.now());
        }
        if acknowledged >= known || (acknowledged >= least && self.is_excused(channel, acknowledged).await) {
            return Ok(());
        }
        let address = &channel.primary().address;
        let text = format!("{address} has the write, but only {acknowledged} of its {known} replicas do");
        Err(Failure::new(FailureKind::Unknown, text).advising("start the missing replicas"))
    }

    async fn wait(&self, channel: &Channel, count: usize) -> Result<usize, Failure> {
        let limit = self.config().timeout;
        let [count, millis] = [count.to_string(), (limit / 2).as_millis().to_string()];
        // Another commit may be waiting on the same connection.
        match self.client.send(channel, &[b"WAIT", count.as_bytes(), millis.as_bytes()], limit * 2).await {
            Ok(Value::Int(acknowledged)) => Ok(usize::try_from(acknowledged).unwrap_or(0)),
            Ok(_) => Err(malformed("replicas are not counted")),
            Err(failure) if failure.is_denial() => {
                log::warn!(%failure, "a failover can lose the latest items; give the user the right +wait");
                Ok(0)
            }
            Err(failure) => Err(failure),
        }
    }

    /// Whether the primary is still in office, although only so many replicas have `acknowledged`.
    async fn is_excused(&self, channel: &Channel, acknowledged: usize) -> bool {
        let primary = channel.primary();
        let now = self.now();
        let before = *lock(&primary.followers);
        if before.count != Some(acknowledged) {
            // A replica has come back meanwhile.
            return false;
        }
        if before.excused.is_some_and(|at| now < at + EXCUSED_FOR) {
            return true;
        }
        let is_well = if self.config().site.has_failover() {
            let span = before.silent_since.map_or(Duration::MAX, |since| now.saturating_since(since));
            self.client.vouch_within(primary, span).await
        } else {
            self.client.check_name(channel, self.config().timeout).await.is_ok()
        };
        let mut followers = lock(&primary.followers);
        if is_well && followers.silent_since == before.silent_since {
            followers.excused = Some(now);
        }
        is_well
    }

    /// The risk that a crash or a failover loses lasting data.
    pub(crate) async fn risk_of_loss(&self) -> Result<Option<Risk>, Failure> {
        if self.config().accepts_loss {
            return Ok(None);
        }
        let channel = self.requests.channel(&self.client).await?;
        let sections = [vec![&b"INFO"[..], b"persistence"], vec![b"INFO", b"replication"]];
        let mut info = String::new();
        for answer in self.client.send_all(&channel, &sections).await? {
            let Value::BulkString(text) = answer? else { return Err(malformed("it is not text")) };
            info.push_str(&String::from_utf8_lossy(&text));
        }
        let primary = channel.primary();
        let address = &primary.address;
        Ok(if online(&info) > 0 {
            None
        } else if counted(&info, "aof_enabled") == Some(0) {
            let message = format!(
                "a crash of {address} would lose items, the records of jobs and shared values, because it has \
                 neither an append-only file nor a replica; set `appendonly yes` there, start a replica, or accept \
                 that with durability=none in the url"
            );
            Some(Risk::new(RiskKind::Volatile, message))
        } else if self.config().site.has_failover() && primary.replicas() > 0 {
            let message = format!(
                "no replica follows {address}, so a failover would lose its latest writes; start one"
            );
            Some(Risk::new(RiskKind::Unreplicated, message))
        } else {
            None
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::from_start(Duration::from_secs(seconds))
    }

    #[test]
    fn a_commit_waits_for_the_replicas_that_have_answered_last_and_for_one_until_that_is_excused() {
        let mut followers = Followers::default();
        assert_eq!(followers.expected(2), 2);
        followers.note(1, at(1));
        assert_eq!(followers.expected(2), 1);
        followers.note(0, at(2));
        followers.note(0, at(3));
        assert_eq!((followers.expected(2), followers.silent_since), (1, Some(at(2))));
        followers.excused = Some(at(4));
        assert_eq!(followers.expected(2), 0);
        followers.note(3, at(5));
        assert_eq!((followers.expected(2), followers.excused), (2, None));
    }
}
