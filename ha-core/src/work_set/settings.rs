//! The settings that are stored with a work-set, and so hold for all of its workers.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::WorkSet;
use crate::error::{Error, ErrorKind};
use crate::rate::Rate;
use crate::report::Reading;
use crate::session::Client;
use crate::spi::{Entry, Txn};

/// The settings of a work-set that apply to all nodes. Each is off by default.
///
/// They are stored as this JSON object, in which a missing field is off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Settings {
    /// At most this many items are claimed at once.
    pub max_running: Option<u32>,
    /// Attempts begin at no more than this rate.
    pub rate_limit: Option<Rate>,
    /// A dead letter is deleted after this time.
    #[serde(rename = "dead_retention_ms", with = "optional_millis")]
    pub dead_retention: Option<Duration>,
}

impl Settings {
    pub(super) fn decode(entry: &Entry) -> Result<Self, Error> {
        serde_json::from_slice(entry.value()).map_err(|error| {
            Error::new(ErrorKind::Corrupt, "read settings")
                .on(entry.key())
                .because(
                    "they are not the settings of a work-set, so no worker claims; set or clear each one again",
                )
                .with_source(error)
        })
    }

    /// Whether a limit applies to claims.
    pub(super) fn has_limit(self) -> bool {
        self.max_running.is_some() || self.rate_limit.is_some()
    }
}

impl<T> WorkSet<T> {
    /// Lets all workers together hold at most `most` items at once. `None` lifts the limit.
    ///
    /// # Guarantees
    /// After this call, no worker gets an item while `most` are claimed. Items that already run go
    /// on. The items of a dead worker count until they are rescued.
    ///
    /// # Not promised
    /// An item that is cancelled or removed stops counting at once, before its handler is dropped.
    ///
    /// # Errors
    /// `InvalidInput` for zero, and the errors of [`Store::commit`](crate::store::Store::commit).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_max_running(&self, most: Option<u32>) -> Result<(), Error> {
        if most == Some(0) {
            let reason = "a limit of zero would run nothing; use at least 1, or pause the work-set";
            return Err(self.error(ErrorKind::InvalidInput, "limit work-set", reason));
        }
        self.set("limit work-set", "max_running", most.map(Value::from)).await
    }

    /// Lets all workers together begin attempts at no more than `rate`. `None` lifts the limit.
    ///
    /// # Guarantees
    /// Those of a [`RateLimit`](crate::rate::RateLimit), for the claims after this call. A retry
    /// counts like a first attempt. Items that wait for their turn stay ready, and no deadline
    /// runs.
    ///
    /// # Errors
    /// As [`Store::commit`](crate::store::Store::commit).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_rate_limit(&self, rate: Option<Rate>) -> Result<(), Error> {
        self.set("limit work-set", "rate_limit", rate.map(|rate| rate.to_string().into())).await
    }

    /// Deletes each dead letter `time` after it became one, including existing dead letters. With
    /// `None` they stay until they are redriven or removed.
    ///
    /// The workers delete them, by their wall clocks. The id can then be added again.
    ///
    /// # Errors
    /// As [`Store::commit`](crate::store::Store::commit).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_dead_retention(&self, time: Option<Duration>) -> Result<(), Error> {
        let millis = time.map(|time| optional_millis::of(time).into());
        self.set("set the retention of dead letters", "dead_retention_ms", millis).await
    }

    /// Reads the settings.
    ///
    /// # Errors
    /// As [`get`](Self::get), and `Corrupt` if they were changed by hand.
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn settings(&self) -> Result<Settings, Error> {
        let entry = Reading::begin(self.engine.shared()).one(&self.keys().settings).await?;
        entry.as_ref().map_or(Ok(Settings::default()), Settings::decode)
    }

    /// Changes one field. The others stay, also those that only a later release knows.
    async fn set(&self, operation: &'static str, field: &str, value: Option<Value>) -> Result<(), Error> {
        self.refuse_observer(operation)?;
        let (shared, key) = (self.engine.shared(), self.keys().settings);
        loop {
            let entry = Reading::begin(shared).one(&key).await?;
            let stored = entry.as_ref().and_then(|entry| serde_json::from_slice(entry.value()).ok());
            let mut fields: Map<String, Value> = stored.clone().unwrap_or_default();
            match value.clone() {
                Some(value) => fields.insert(field.into(), value),
                None => fields.remove(field),
            };
            // Each start of a service may set the same again. A write would disturb the workers.
            let txn = match entry {
                _ if stored.as_ref() == Some(&fields) => return Ok(()),
                None if fields.is_empty() => return Ok(()),
                None => Txn::new().create(key.clone(), Value::Object(fields).to_string()),
                Some(entry) if fields.is_empty() => {
                    Txn::new().unchanged(entry.stamp().clone()).delete(entry.stamp().clone())
                }
                Some(entry) => Txn::new().update(entry.stamp().clone(), Value::Object(fields).to_string()),
            };
            if Client::of(shared).commit(txn).await?.is_committed() {
                return Ok(());
            }
        }
    }
}

mod optional_millis {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn of(time: Duration) -> u64 {
        u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
    }

    pub(super) fn serialize<S: Serializer>(
        time: &Option<Duration>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        time.map(of).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(reader: D) -> Result<Option<Duration>, D::Error> {
        Ok(Option::deserialize(reader)?.map(Duration::from_millis))
    }
}
