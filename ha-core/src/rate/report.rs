//! A rate limit as operators see it.

use serde::Serialize;

use super::key;
use super::ledger::Uses;
use crate::error::Error;
use crate::names::Name;
use crate::report::Reading;

/// A rate limit as its latest caller has left it.
///
/// The store does not know how many uses the callers allow. A report does not show how long ago
/// that caller was, because an observer cannot read the store's clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RateLimitInfo {
    /// How many uses were in the window then. At most this many count now.
    pub uses: u64,
    /// The length of that window, in milliseconds. `None` without uses.
    pub window_ms: Option<u64>,
}

/// Reads the rate limit `name`. Returns `None` if it was not used since its last reset.
pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<RateLimitInfo>, Error> {
    let Some(ledger) = reading.one(&key(name)).await? else { return Ok(None) };
    // Callers take an unreadable ledger for an empty one too.
    let uses = Uses::decode(ledger.value(), 0).unwrap_or_default();
    Ok(Some(RateLimitInfo { uses: uses.count(), window_ms: uses.latest_span_ms() }))
}
