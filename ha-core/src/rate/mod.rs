//! Rate limits across all nodes: at most *n* uses in any time window.
//!
//! A [`RateLimit`] limits calls to an external service. A work-set can have a
//! [rate limit](crate::work_set::WorkSet::set_rate_limit) of its own.
//! [`docs/guides/limits.md`](crate::manual) explains both.

// `ledger` is the stored record of recent uses, and says why none is taken to be older than it is.
// `times` is its companion entry, and `clock` converts between the store's clock and the own one.
// `state` keeps the callers of this process in a queue in front of the ledger.

pub(crate) mod clock;
#[cfg(test)]
mod fuzz_test;
pub(crate) mod ledger;
pub(crate) mod moving;
pub(crate) mod report;
mod state;
mod times;

use std::fmt;
use std::str::FromStr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::engine::{Callers, Driver, Engine};
use crate::error::{Error, ErrorKind};
use crate::names::{Key, Name};
use crate::report::Reading;
use crate::session::{Client, Lifetime, Shared};
use crate::setting;
use crate::spi::Txn;
use crate::stored::{Declaration, Kind, collections};
use crate::sync::lock;
use state::{ACQUIRE, Delivery, Full, Request, State, Want};

collections! {
    pub(crate) STORED:
    LEDGER = Declaration::sole(Kind::RateLimit.segment(), ledger::RULE);
}

/// Allows at most *n* uses to start in any sliding time window, across all nodes.
///
/// Cheap to clone. Get it from [`Coordinator::rate_limit`](crate::Coordinator::rate_limit).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// let mails = node.rate_limit("mail-provider", "2/1m".parse()?)?;
/// mails.acquire().await?;
/// // Send one mail.
/// assert!(mails.try_acquire().await?);
/// assert!(!mails.try_acquire().await?);
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * No window contains more uses than the rate's count. The wall clocks of the nodes are not used.
/// * A use stops counting after its window, even if no process ran in the meantime.
/// * A use still counts after its process has died or shut down. A restart gives no new allowance.
/// * The callers of one process are served in order. Waiting costs one write per minute.
///
/// # Not promised
/// * That the full rate is reached. If the store's clock cannot prove the age of a use, as after a
///   failover, the use counts for up to one more window. [`shortage`](Self::shortage) reports this.
/// * The limit while the wall clock of a Redis, PostgreSQL or ZooKeeper server is stepped forward.
///   [`docs/guides/limits.md`](crate::manual) has the details.
/// * That a caller acts at once. A process that is frozen after `acquire` makes its call later.
/// * The limit across a rollback of the store. Uses that the store has lost no longer count.
#[derive(Clone)]
#[must_use = "a rate limit does nothing until it is acquired"]
pub struct RateLimit {
    engine: Arc<Engine<State>>,
    rate: Rate,
}

impl RateLimit {
    pub(crate) fn new(shared: &Arc<Shared>, name: &Name, rate: Rate) -> Self {
        let make = || (State::new(name.clone(), key(name)), RateCallers::default());
        Self { engine: Engine::of(shared, Kind::RateLimit, "rate limit", name, make), rate }
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.engine.name().as_str()
    }

    /// The rate of this handle.
    #[must_use]
    pub fn rate(&self) -> Rate {
        self.rate
    }

    /// Waits until the rate allows one more use, and counts it. The call waits through outages.
    ///
    /// # Errors
    /// `Closed` after a shutdown; `Denied` from the backend.
    ///
    /// # Cancel safety
    /// A caller that stops waiting uses nothing, unless its request was already under way.
    pub async fn acquire(&self) -> Result<(), Error> {
        self.acquire_many(1).await
    }

    /// Like [`acquire`](Self::acquire), for a call that counts as several uses.
    ///
    /// # Errors
    /// As [`acquire`](Self::acquire), and `InvalidInput` for zero uses, or for more than the rate's
    /// count.
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn acquire_many(&self, uses: u32) -> Result<(), Error> {
        self.ask(uses, true).await.map(drop)
    }

    /// Counts one use if the rate allows it now. Otherwise returns false.
    ///
    /// # Errors
    /// As [`acquire`](Self::acquire), and `Unavailable` or `Recovering` instead of waiting.
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire(&self) -> Result<bool, Error> {
        self.ask(1, false).await
    }

    /// Returns why the latest caller in this process was limited, and for how long. Returns `None`
    /// if that caller was not limited, or once the time has passed. It sends no request.
    ///
    /// Call it after a refusal or a timeout, for an error message or a `Retry-After` header.
    #[must_use]
    pub fn shortage(&self) -> Option<Shortage> {
        let Full { until, is_cautious } = (*lock(&self.engine.callers.full))?;
        let remaining = until.saturating_since(self.engine.shared().runtime().now());
        (!remaining.is_zero()).then_some(Shortage { remaining, is_cautious })
    }

    /// Deletes all recorded uses, which removes this rate limit from the store.
    ///
    /// # Errors
    /// As [`Store::commit`](crate::store::Store::commit).
    ///
    /// # Cancel safety
    /// The uses may or may not be deleted.
    pub async fn reset(&self) -> Result<(), Error> {
        let shared = self.engine.shared();
        let key = key(self.engine.name());
        let entries = Reading::begin(shared).all(key.collection()).await?;
        if !entries.is_empty() {
            let txn = entries.iter().fold(Txn::new(), |txn, entry| txn.delete(entry.stamp().clone()));
            // After a conflict, another process has reset it.
            drop(Client::of(shared).commit(txn).await?);
        }
        self.engine.request(Request::Reread);
        Ok(())
    }

    async fn ask(&self, uses: u32, waits: bool) -> Result<bool, Error> {
        let rate = self.rate;
        if uses == 0 || uses > rate.count {
            return Err(Error::new(ErrorKind::InvalidInput, ACQUIRE)
                .on(format_args!("{:?}", self.name()))
                .because(format_args!("{uses} uses were asked for at once; ask for 1 to {}", rate.count)));
        }
        let request = |caller| Request::Acquire(Want { caller, uses, rate, waits });
        let cancel = |caller| Request::Cancel { caller };
        self.engine.call_or_cancel(ACQUIRE, &self.engine.callers.answers, request, cancel).await
    }
}

impl fmt::Debug for RateLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RateLimit").field("name", &self.name()).field("rate", &self.rate).finish()
    }
}

/// The callers of one rate limit, and why the latest one has found no room.
#[derive(Default)]
struct RateCallers {
    answers: Callers<bool>,
    full: Mutex<Option<Full>>,
}

impl Driver for State {
    type Callers = RateCallers;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        match delivery {
            Delivery::Answer { caller, result } => engine.callers.answers.answer(caller, result),
            Delivery::Full(full) => *lock(&engine.callers.full) = full,
            Delivery::ReadClock => clock::read_clock(engine, life, Request::Clock),
        }
    }
}

fn key(name: &Name) -> Key {
    LEDGER.of(name).key(Name::internal(ledger::USES))
}

/// Why a [`RateLimit`] has no capacity left. `Display` writes a clause for an error message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shortage {
    remaining: Duration,
    is_cautious: bool,
}

impl Shortage {
    /// The time until there is capacity, unless another caller takes it.
    #[must_use]
    pub fn remaining(self) -> Duration {
        self.remaining
    }

    /// Whether the uses that fill the limit may be older than the store's clock can prove. The wait
    /// may then be longer than the rate demands.
    #[must_use]
    pub fn is_cautious(self) -> bool {
        self.is_cautious
    }
}

impl fmt::Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the rate has room again in {:.1} s", self.remaining.as_secs_f64().max(0.1))?;
        if self.is_cautious {
            f.write_str(
                "; the earlier uses may be older, but the store's clock cannot prove it, as after a failover, \
                 a restart of the store or an upgrade; wait, or reset the rate limit",
            )?;
        }
        Ok(())
    }
}

/// A number of uses per time window. As text it is `100/1m`, or `10/s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Rate {
    count: u32,
    span: Duration,
}

impl Rate {
    /// The longest window: a year.
    pub const MAX_SPAN: Duration = Duration::from_secs(366 * 24 * 60 * 60);

    /// At most `count` uses in every window of length `span`, rounded up to milliseconds.
    ///
    /// # Errors
    /// `InvalidInput` for a count or a span of zero, and for a span above
    /// [`MAX_SPAN`](Self::MAX_SPAN).
    pub fn new(count: u32, span: Duration) -> Result<Self, Error> {
        let refuse = |reason| Error::new(ErrorKind::InvalidInput, "use rate").because(reason);
        if count == 0 {
            return Err(refuse("a count of zero would never allow a use; use at least 1"));
        }
        if span.is_zero() || span > Self::MAX_SPAN {
            return Err(refuse("its span must be more than zero, and at most 366 days"));
        }
        Ok(Self { count, span: Duration::from_millis(span.as_nanos().div_ceil(1_000_000) as u64) })
    }

    /// How many uses a window may contain.
    #[must_use]
    pub fn count(self) -> u32 {
        self.count
    }

    /// The length of the window.
    #[must_use]
    pub fn span(self) -> Duration {
        self.span
    }
}

impl FromStr for Rate {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let refuse = || {
            Error::new(ErrorKind::InvalidInput, "read rate")
                .on(format_args!("{text:?}"))
                .because("write a count and a span of time, such as 10/s or 500/1m30s")
        };
        let (count, span) = setting::trimmed(text).split_once('/').ok_or_else(refuse)?;
        let span = span.trim();
        let one = if span.starts_with(char::is_alphabetic) { "1" } else { "" };
        let span = setting::duration(&format!("{one}{span}")).map_err(|error| refuse().with_source(error))?;
        Self::new(count.trim().parse::<u32>().map_err(|error| refuse().with_source(error))?, span)
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.span.as_millis();
        let units = [(3_600_000, "h"), (60_000, "m"), (1_000, "s")];
        let (length, unit) =
            units.into_iter().find(|(length, _)| millis.is_multiple_of(*length)).unwrap_or((1, "ms"));
        write!(f, "{}/{}{unit}", self.count, millis / length)
    }
}

impl TryFrom<String> for Rate {
    type Error = Error;

    fn try_from(text: String) -> Result<Self, Error> {
        text.parse()
    }
}

impl From<Rate> for String {
    fn from(rate: Rate) -> Self {
        rate.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::Rate;

    #[test]
    fn a_rate_is_read_as_people_write_it_and_shown_in_one_form() {
        let forms =
            [("10/s", "10/1s"), (" 500 / 1m30s\n", "500/90s"), ("3/H", "3/1h"), ("1/250ms", "1/250ms")];
        for (text, shown) in forms {
            let rate: Rate = text.parse().unwrap();
            assert_eq!((rate.to_string().as_str(), shown.parse().ok()), (shown, Some(rate)));
        }
    }

    #[test]
    fn a_bad_rate_is_refused_with_its_cause() {
        let causes = [("0/s", "at least 1"), ("1/0s", "more than zero"), ("10", "10/s"), ("-1/s", "10/s")];
        for (text, cause) in causes {
            let error = text.parse::<Rate>().unwrap_err().to_string();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }
}
