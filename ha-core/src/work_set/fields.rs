//! The stored form of the settings: a JSON object, which earlier releases read and change too.
//!
//! A feature that an earlier release would break has to keep that release out. Its workers claim nothing
//! if they cannot parse a field, and they log an error. So such a field holds a sentence:
//!
//! | the work-set has | the sentence is in | the settings are |
//! |---|---|---|
//! | keys | `max_running` | in their own fields, but `max_running` is `max_running_with_keys` |
//! | a tolerance, or limits for keys | each field that an earlier release can set | in the object `extended` |
//!
//! In the second form, an earlier release finds no keys. So it cannot change their queues either.

use serde_json::{Map, Value};

use crate::spi::Entry;

/// The fields of the settings, including those that only a later release knows.
#[derive(Clone, Default)]
pub(super) struct Fields(pub(super) Map<String, Value>);

impl Fields {
    pub(super) const KEYS: &str = "keys";
    pub(super) const MAX_RUNNING: &str = "max_running";
    pub(super) const RATE_LIMIT: &str = "rate_limit";
    pub(super) const DEAD_RETENTION: &str = "dead_retention_ms";
    pub(super) const TOLERANCE: &str = "outage_tolerance_ms";
    /// With a tolerance: the latest generation of the store in which no lost claim is valid any more.
    pub(super) const GENERATION: &str = "generation";
    pub(super) const DEFAULT_KEY_LIMIT: &str = "default_key_limit";
    /// The limits of single keys. It stays once a limit was set, because queues may have windows then.
    pub(super) const KEY_LIMITS: &str = "key_limits";

    const MAX_RUNNING_WITH_KEYS: &str = "max_running_with_keys";
    const EXTENDED: &str = "extended";
    const HAS_KEYS: &str = "this work-set has keys, which this release does not know; upgrade it";
    const IS_EXTENDED: &str = "this work-set has an outage tolerance or limits for keys, which this release \
                               does not know; upgrade it";

    pub(super) fn decode(entry: &Entry) -> Result<Self, serde_json::Error> {
        let mut fields = Self(serde_json::from_slice(entry.value())?);
        if let Some(Value::Object(mut extended)) = fields.0.remove(Self::EXTENDED) {
            // An earlier release can enable the keys of an empty work-set, and PostgreSQL sees those.
            if let Some(keys) = fields.0.remove(Self::KEYS) {
                extended.entry(Self::KEYS).or_insert(keys);
            }
            return Ok(Self(extended));
        }
        let most = fields.0.remove(Self::MAX_RUNNING_WITH_KEYS);
        // Without the sentence, an earlier release has set or lifted the limit.
        if fields.has_keys() && fields.0.get(Self::MAX_RUNNING).is_some_and(Value::is_string) {
            fields.0.remove(Self::MAX_RUNNING);
            fields.0.extend(most.map(|most| (Self::MAX_RUNNING.into(), most)));
        }
        Ok(fields)
    }

    pub(super) fn encode(mut self) -> String {
        if self.is_extended() {
            let refused = [Self::MAX_RUNNING, Self::RATE_LIMIT, Self::DEAD_RETENTION];
            let mut outer = Map::from_iter(refused.map(|field| (field.into(), Self::IS_EXTENDED.into())));
            outer.insert(Self::EXTENDED.into(), Value::Object(self.0));
            return Value::Object(outer).to_string();
        }
        if self.has_keys() {
            let most = self.0.insert(Self::MAX_RUNNING.into(), Self::HAS_KEYS.into());
            self.0.extend(most.map(|most| (Self::MAX_RUNNING_WITH_KEYS.into(), most)));
        }
        Value::Object(self.0).to_string()
    }

    /// Sets a field, or removes it.
    pub(super) fn set(&mut self, field: &str, value: Option<Value>) {
        match value {
            Some(value) => self.0.insert(field.into(), value),
            None => self.0.remove(field),
        };
    }

    pub(super) fn has_keys(&self) -> bool {
        self.0.contains_key(Self::KEYS)
    }

    /// Whether processes of `22cda738` have to stay out.
    pub(super) fn is_extended(&self) -> bool {
        self.0.contains_key(Self::TOLERANCE) || self.0.contains_key(Self::KEY_LIMITS)
    }

    pub(super) fn generation(&self) -> u64 {
        self.0.get(Self::GENERATION).and_then(Value::as_u64).unwrap_or(0)
    }
}
