//! Keeps a copy below the limit of its target. A full store can stop all of its users.

use std::time::Duration;

use super::census::{Census, size_of};
use super::scan::Scan;
use super::target::{MOVE_TO, Target};
use crate::error::{Error, ErrorKind};
use crate::runtime::Instant;
use crate::spi::StoreCondition;

/// A move fills its target to at most this share of its limit.
const FILLED_PERCENT: u64 = 90;
/// A store can take this much more than the estimate. The allocator of Redis rounds up by a quarter.
const MARGIN_PERCENT: u64 = 25;
/// How often a copy measures its target at least. Other clients may fill it too.
const MEASURE_EVERY: Duration = Duration::from_secs(1);

/// Fails if the entries of `census` do not fit, as far as the store shows its limit.
pub(super) async fn check(target: &Target<'_>, census: &Census) -> Result<(), Error> {
    let Some(store) = target.link.condition().await? else { return Ok(()) };
    let needed = census.size_in(&store) * (100 + MARGIN_PERCENT) / 100;
    let mut free = free(&store);
    if needed > free && !target.link.capabilities.remembers_names {
        free += replaced(target).await?.size_in(&store);
    }
    if needed <= free {
        return Ok(());
    }
    Err(refusal(target).because(format_args!(
        "the namespace needs about {} KiB, and {} KiB are free below {FILLED_PERCENT} % of the limit; delete \
         items that you no longer need{}",
        needed.div_ceil(1_024),
        free / 1_024,
        advice(&store)
    )))
}

/// The entries of the target that a copy deletes first.
async fn replaced(target: &Target<'_>) -> Result<Census, Error> {
    let mut census = Census::default();
    let mut scan = Scan::new(target.link);
    while let Some(entries) = scan.next().await? {
        for entry in entries {
            census.add_size(size_of(entry.key().collection(), entry.key().name(), entry.value()));
        }
    }
    Ok(census)
}

/// The room that is left during a copy.
pub(super) struct Room {
    /// `None` if the store shows no limit.
    store: Option<StoreCondition>,
    measured_at: Instant,
    /// The estimate for the commits since then.
    taken: u64,
    /// The estimate for the next commit.
    wanted: u64,
}

impl Room {
    pub(super) async fn measure(target: &Target<'_>) -> Result<Self, Error> {
        let store = target.link.condition().await?;
        Ok(Self { store, measured_at: target.run.runtime.now(), taken: 0, wanted: 0 })
    }

    /// Counts an entry of the next commit.
    pub(super) fn add(&mut self, bytes: u64) {
        self.wanted += self.store.as_ref().map_or(0, |store| store.size_of_entry(bytes));
    }

    /// Fails unless the next commit fits.
    pub(super) async fn take(&mut self, target: &Target<'_>) -> Result<(), Error> {
        let wanted = std::mem::take(&mut self.wanted);
        let Some(store) = &self.store else { return Ok(()) };
        let is_outdated = target.run.runtime.now() >= self.measured_at + MEASURE_EVERY;
        if is_outdated || self.taken + wanted > free(store) / 4 {
            // A store that hides its limit for a moment is asked again before the next commit.
            let measured = Self::measure(target).await?;
            if measured.store.is_some() {
                *self = measured;
            }
        }
        self.taken += wanted;
        let Some(store) = self.store.as_ref().filter(|store| self.taken > free(store)) else { return Ok(()) };
        Err(refusal(target).because(format_args!(
            "it has {} of {} KiB, so the copy stops before it is full; make room there{}",
            store.bytes / 1_024,
            store.bytes_max / 1_024,
            advice(store)
        )))
    }
}

fn free(store: &StoreCondition) -> u64 {
    (store.bytes_max / 100 * FILLED_PERCENT).saturating_sub(store.bytes)
}

fn refusal(target: &Target<'_>) -> Error {
    target.link.refusal(ErrorKind::TooLarge, MOVE_TO)
}

fn advice(store: &StoreCondition) -> String {
    if store.advice.is_empty() { String::new() } else { format!(", {}", store.advice) }
}
