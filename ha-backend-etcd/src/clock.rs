//! The clock of the cluster: the countdown of a lease that has no keys and is never renewed.
//!
//! etcd tells no time, but it tells how many seconds a lease has left. Each leader counts by
//! itself, so the term is a part of the clock's id. If an operator revokes or renews the lease, the
//! clock goes back to zero, which the contract allows.

use std::time::Duration;

use ha_core::spi::ClockReading;

use crate::client::{Connection, Countdown, Lane, Read, retry_read};
use crate::error::{Failure, FailureKind};
use crate::inner::SessionInner;
use crate::rollback::Header;

/// All namespaces of a cluster share the lease.
const LEASE: i64 = i64::from_be_bytes(*b"ha-clock");
/// Ten years. After that the next reader grants the lease again.
const SECONDS: i64 = 10 * 365 * 24 * 60 * 60;

impl SessionInner {
    pub(crate) async fn read_clock(&self) -> Result<ClockReading, Failure> {
        let client = &self.client;
        retry_read(&self.context, || async {
            let baseline = client.rollback.known();
            let member = client.endpoints.pick(client.now());
            let asking = client.attempt(&member, Lane::Requests, client.timeout(), |connection| async move {
                ask(&connection, self.record.clone()).await
            });
            let (before, countdown) = asking.await?;
            client.verify(&member, baseline, before)?;
            reading(before, countdown)
                .ok_or_else(|| Failure::new(FailureKind::Refused, "the cluster is changing its leader"))
        })
        .await
    }
}

/// Asks for the countdown, after a linearizable read of `key`. That read proves that the member
/// follows the present leader. A deposed leader would answer with the count of its own term.
async fn ask(connection: &Connection, key: Vec<u8>) -> Result<(Header, Countdown), Failure> {
    let (before, _) = connection.read(Read::revisions(key)).await?;
    let countdown = connection.time_to_live(LEASE).await?;
    if countdown.remaining >= 0 {
        return Ok((before, countdown));
    }
    match connection.grant(LEASE, SECONDS).await {
        Err(failure) if failure.kind != FailureKind::LeaseExists => Err(failure),
        _ => Ok((before, connection.time_to_live(LEASE).await?)),
    }
}

/// Returns `None` unless the leader of the term `before` has counted.
fn reading(before: Header, Countdown { header, granted, remaining }: Countdown) -> Option<ClockReading> {
    // A member that does not lead says that centuries remain. A new leader adds a few seconds.
    let is_counted = (0..granted.saturating_mul(2)).contains(&remaining);
    if !is_counted || (header.cluster, header.term) != (before.cluster, before.term) {
        return None;
    }
    let clock = [header.cluster.to_be_bytes(), header.term.to_be_bytes()].concat();
    // Up to a second more than `remaining` is left.
    let passed = u64::try_from(granted - remaining - 1).unwrap_or(0);
    Some(ClockReading::new(clock, Duration::from_secs(passed), Duration::from_secs(1)))
}

#[cfg(test)]
mod tests {
    use super::{Countdown, Header, SECONDS, reading};

    fn term(term: u64) -> Header {
        Header { cluster: 7, revision: 1, term }
    }

    fn left(header: Header, remaining: i64) -> Countdown {
        Countdown { header, granted: SECONDS, remaining }
    }

    #[test]
    fn only_the_count_of_the_present_leader_is_a_reading() {
        let seconds = |remaining| reading(term(2), left(term(2), remaining)).map(|it| it.time().as_secs());
        assert_eq!([SECONDS + 1, SECONDS - 1, SECONDS - 10].map(seconds), [Some(0), Some(0), Some(9)]);
        assert_eq!([-1, i64::MAX / 1_000_000_000].map(seconds), [None, None]);
        assert_eq!(reading(term(2), left(term(3), 5)), None);
        let [old, new] = [2, 3].map(|it| reading(term(it), left(term(it), 5)).unwrap());
        assert_ne!(old.clock(), new.clock());
    }
}
