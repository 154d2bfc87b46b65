//! `hactl bench`: measures commit, hand-over and failover latency on this store and network.

use std::process::Stdio;
use std::time::Duration;

use ha::inspect::LockInfo;
use ha::lock::{Mutex, MutexGuard};
use ha::spi::Txn;
use serde_json::json;

use super::Operator;
use crate::clock;
use crate::failure::{Cause, Failure, Result};
use crate::output::Table;
use crate::settings::{self, Role};

/// The collection used for the commits. Its entry is deleted afterwards.
pub(super) const COLLECTION: &str = "hactl-bench";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// The number of commits and handovers to time
    #[arg(long, value_name = "COUNT", default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// The number of holders to kill; each takes up to one ttl
    #[arg(long, value_name = "COUNT", default_value_t = 3)]
    fail_overs: u16,
}

pub(super) async fn run(operator: &Operator, options: &Options) -> Result<()> {
    let lock = operator.node.mutex(&format!("{COLLECTION}/{}", operator.node.node()))?;
    let figures = [
        ("commit", commits(operator, options.rounds.into()).await?),
        ("hand-over", hand_overs(operator, &lock, options.rounds).await?),
        ("fail-over", fail_overs(operator, &lock, options.fail_overs).await?),
    ];
    let mut table = Table::new(&["WHAT", "ROUNDS", "MEDIAN", "99TH PERCENTILE"]);
    let mut object = json!({});
    for (what, mut times) in figures.into_iter().filter(|(_, times)| !times.is_empty()) {
        times.sort();
        let [median, p99] = [50, 99].map(|percent| times[(times.len() * percent).div_ceil(100) - 1]);
        table.row(&[&what, &times.len(), &format_args!("{median:.2?}"), &format_args!("{p99:.2?}")]);
        let [median, p99] = [median, p99].map(|time| time.as_secs_f64() * 1_000.0);
        object[what.replace('-', "_")] = json!({ "rounds": times.len(), "median_ms": median, "p99_ms": p99 });
    }
    operator.show(object, table)
}

/// Times `count` writes of one small entry.
pub(super) async fn commits(operator: &Operator, count: usize) -> Result<Vec<Duration>> {
    let entries = operator.node.store().restorable().collection(COLLECTION)?;
    let mut stamp =
        operator.settings.read(entries.get(operator.node.node())).await?.map(|it| it.stamp().clone());
    let mut times = Vec::new();
    for _ in 0..count {
        let txn = match stamp {
            Some(stamp) => Txn::new().update(stamp, "x"),
            None => Txn::new().create(entries.key(operator.node.node())?, "x"),
        };
        let began = clock::now();
        let committed = operator.settings.write(entries.store().commit(txn)).await?.committed();
        times.push(clock::now().saturating_since(began));
        stamp = committed.and_then(|mut committed| committed.stamps.pop().flatten());
    }
    if let Some(stamp) = stamp {
        drop(operator.settings.write(entries.delete(&stamp)).await?);
    }
    Ok(times)
}

/// Measures the time from the start of a release until a waiter in another session holds the lock.
async fn hand_overs(operator: &Operator, lock: &Mutex, rounds: u16) -> Result<Vec<Duration>> {
    let other = operator.settings.connect(&Role::passing("hactl-waiter")).await?;
    let locks = [other.mutex(lock.name())?, lock.clone()];
    let mut times = Vec::new();
    let mut held = lock.acquire().await?;
    for waiter in locks.iter().cycle().take(rounds.into()) {
        let time;
        (held, time) = take_over(operator, waiter, async { drop(held) }).await?;
        times.push(time);
    }
    held.release().await?;
    settings::leave(&other).await;
    Ok(times)
}

/// Measures the time from `kill -9` of a holding `hactl` until a waiter holds the lock.
async fn fail_overs(operator: &Operator, lock: &Mutex, rounds: u16) -> Result<Vec<Duration>> {
    let mut times = Vec::new();
    for _ in 0..rounds {
        let mut command = tokio::process::Command::new("/proc/self/exe");
        command.args(["run", "--lock", lock.name()]);
        operator.settings.pass_on(command.as_std_mut(), true);
        let holder = command.stdin(Stdio::null()).stdout(Stdio::null()).kill_on_drop(true).spawn();
        let holder = holder.map_err(Failure::own("start a holder"))?;
        // This process may briefly still have a queue entry from the previous round.
        let own = operator.node.node();
        until(operator, lock, |lock| lock.holders.first().is_some_and(|it| it.holder.node != own)).await?;
        let (held, time) = take_over(operator, lock, async { drop(holder) }).await?;
        held.release().await?;
        times.push(time);
    }
    Ok(times)
}

/// Queues behind the holder, ends the holder with `end`, and times the takeover.
async fn take_over(
    operator: &Operator,
    lock: &Mutex,
    end: impl Future<Output = ()>,
) -> Result<(MutexGuard, Duration)> {
    let ended = async {
        until(operator, lock, |lock| !lock.waiters.is_empty()).await?;
        let began = clock::now();
        end.await;
        Ok::<_, Failure>(began)
    };
    let granted = async { Ok((lock.acquire().await?, clock::now())) };
    let (began, (held, granted)) = tokio::try_join!(ended, granted)?;
    Ok((held, granted.saturating_since(began)))
}

/// Waits until the lock's queue satisfies `wanted`.
async fn until(operator: &Operator, lock: &Mutex, wanted: impl Fn(&LockInfo) -> bool) -> Result<()> {
    let limit = clock::now() + operator.settings.patience() * 2;
    while clock::now() < limit {
        let found = operator.settings.read(operator.node.inspect().lock(lock.name())).await?.found;
        if found.is_some_and(|lock| wanted(&lock)) {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    Err(Failure::new(
        Cause::Unreachable,
        "a process of the benchmark neither holds the lock nor waits for it; see `hactl doctor`",
    ))
}
