//! How many items of each key may run at once.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::WorkSet;
use super::collections::Collections;
use super::fields::Fields;
use super::lists::turns_name;
use super::queues::{KEY_BYTES, Notice};
use super::settings::unreadable;
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::report::Reading;
use crate::spi::{Entry, Naming, Txn};

const LIMIT: &str = "limit a key of";
/// The limits of single keys may have this many bytes as JSON. Each claim reads them.
const BYTES_MAX: usize = 32 * 1024;

/// The limits as the settings have them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct KeyLimits {
    default: Option<u32>,
    /// `None` if no limit was ever set. Then no queue has a window.
    of_keys: Option<BTreeMap<String, u32>>,
}

impl KeyLimits {
    pub(super) fn of(fields: &Fields) -> Result<Self, serde_json::Error> {
        Ok(Self {
            default: fields.0.get(Fields::DEFAULT_KEY_LIMIT).map(u32::deserialize).transpose()?,
            of_keys: fields.0.get(Fields::KEY_LIMITS).map(BTreeMap::deserialize).transpose()?,
        })
    }

    /// The limits in an entry of settings. If they are unreadable, queues may still have windows.
    pub(super) fn in_settings(settings: Option<&Entry>) -> Self {
        let fields = settings.and_then(|entry| Fields::decode(entry).ok()).unwrap_or_default();
        Self::of(&fields).unwrap_or(Self { default: None, of_keys: Some(BTreeMap::new()) })
    }

    /// Whether a queue may have a window.
    pub(super) fn are_used(&self) -> bool {
        self.of_keys.is_some()
    }

    pub(super) fn of_key(&self, key: &Name) -> u32 {
        let own = self.of_keys.as_ref().and_then(|of_keys| of_keys.get(key.as_str()));
        own.copied().or(self.default).unwrap_or(1).min(WorkSet::<()>::KEY_LIMIT_MAX)
    }

    /// The keys that have limits of their own.
    pub(super) fn keys(&self) -> impl Iterator<Item = Name> {
        let keys = self.of_keys.iter().flat_map(BTreeMap::keys);
        keys.filter(|key| key.len() <= KEY_BYTES).filter_map(|key| Name::parse(key).ok())
    }
}

impl<T> WorkSet<T> {
    /// The highest [limit of a key](Self::set_key_limit).
    pub const KEY_LIMIT_MAX: u32 = 250;

    /// Lets `most` items of `key` run at once, on all nodes together. Zero pauses the key, and with
    /// `None` it has the [default](Self::set_default_key_limit) again.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// use ha::work_set::{Item, OnDeadLetter};
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
    /// let executions = node.work_set::<u32>("executions")?;
    /// executions.ensure_keys(OnDeadLetter::Skip).await?;
    /// executions.set_key_limit("deploy", Some(2)).await?;
    /// executions.add_all((1..=3).map(|id| Item::new(id.to_string(), id).key("deploy"))).await?;
    ///
    /// let first = executions.next(1).await?;
    /// let second = executions.next(1).await?;
    /// assert!(executions.claim(1).await?.is_empty());
    /// # drop((first, second));
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Guarantees
    /// * At most `most` items of the key have a valid claim. After a change, the items that are
    ///   claimed continue, and further claims follow the new limit. A higher one applies once a
    ///   worker runs an item of the key.
    /// * The items of a key get their first claims in the order of their additions.
    /// * An item that waits for its key is not claimed. So it takes no place in a worker, and its
    ///   [deadline](Self::deadline) does not run.
    /// * An item keeps its place among the `most` until it ends, also while it waits for a retry.
    ///
    /// [`docs/guides/keys.md`](crate::manual) has the details.
    ///
    /// # Errors
    /// * `InvalidInput` for an invalid key, above [`KEY_LIMIT_MAX`](Self::KEY_LIMIT_MAX), and in a work-set
    ///   without [keys](Self::enable_keys).
    /// * `TooLarge` if the keys with limits of their own would have more than 32 KiB together.
    /// * `InUse` while a process of a release without such limits uses the work-set. Those that
    ///   come later can neither claim nor change its items, until the work-set is deleted.
    /// * The errors of [all changes](super::Settings#changes).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_key_limit(&self, key: &str, most: Option<u32>) -> Result<(), Error> {
        if !(1..=KEY_BYTES).contains(&key.len()) {
            let reason = format!("a key has 1 to {KEY_BYTES} bytes, and this one has {}", key.len());
            return Err(self.error(ErrorKind::InvalidInput, LIMIT, &reason));
        }
        let name = Name::parse(key)?;
        let set = |fields: &mut Fields| {
            let mut of_keys = self.limits_to_change(fields, most)?;
            match most {
                Some(most) => of_keys.insert(key.into(), most.into()),
                None if !fields.0.contains_key(Fields::KEY_LIMITS) => return Ok(Txn::new()),
                None => of_keys.remove(key),
            };
            let of_keys = Value::Object(of_keys);
            if of_keys.to_string().len() > BYTES_MAX {
                let reason = "the keys with limits of their own would have more than 32 KiB; \
                              remove some of those limits, or use the default";
                return Err(self.error(ErrorKind::TooLarge, LIMIT, reason));
            }
            fields.set(Fields::KEY_LIMITS, Some(of_keys));
            Ok(if most == Some(0) { Txn::new() } else { self.ask_for_review(&name) })
        };
        self.change_settings(LIMIT, set).await
    }

    /// Sets the limit of the keys that have [none of their own](Self::set_key_limit). Default: 1.
    ///
    /// # Errors
    /// `InvalidInput` for zero. Otherwise as [`set_key_limit`](Self::set_key_limit).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_default_key_limit(&self, most: u32) -> Result<(), Error> {
        if most == 0 {
            let reason = "a default of zero would run no key; use at least 1, or pause the work-set";
            return Err(self.error(ErrorKind::InvalidInput, LIMIT, reason));
        }
        let set = |fields: &mut Fields| {
            let of_keys = self.limits_to_change(fields, Some(most))?;
            fields.set(Fields::DEFAULT_KEY_LIMIT, (most > 1).then(|| most.into()));
            if most > 1 {
                fields.set(Fields::KEY_LIMITS, Some(Value::Object(of_keys)));
            }
            Ok(Txn::new())
        };
        self.change_settings(LIMIT, set).await
    }

    /// Reads the keys that have [limits of their own](Self::set_key_limit), with those limits.
    /// [`Inspector::work_set`](crate::inspect::Inspector::work_set) also shows what runs and waits.
    ///
    /// # Errors
    /// As [`settings`](Self::settings).
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn key_limits(&self) -> Result<BTreeMap<String, u32>, Error> {
        let Some(entry) = Reading::begin(self.engine.shared()).one(&self.collections().settings).await?
        else {
            return Ok(BTreeMap::new());
        };
        let limits = Fields::decode(&entry).and_then(|fields| KeyLimits::of(&fields));
        Ok(limits.map_err(|error| unreadable(&entry, error))?.of_keys.unwrap_or_default())
    }

    /// Returns the limits of single keys, if the work-set can get the limit `most`.
    fn limits_to_change(&self, fields: &Fields, most: Option<u32>) -> Result<Map<String, Value>, Error> {
        if most > Some(Self::KEY_LIMIT_MAX) {
            let reason =
                format!("the highest limit is {}; add such items without a key", Self::KEY_LIMIT_MAX);
            return Err(self.error(ErrorKind::InvalidInput, LIMIT, &reason));
        }
        if !fields.has_keys() {
            let reason = "it has no keys; first call `enable_keys`, or run `hactl work-set configure` with \
                          `--keys block` or `--keys skip`";
            return Err(self.error(ErrorKind::InvalidInput, LIMIT, reason));
        }
        Ok(fields.0.get(Fields::KEY_LIMITS).and_then(Value::as_object).cloned().unwrap_or_default())
    }

    /// A key that was paused has no running item, whose worker would look for room. So a list without a
    /// living worker asks for that. All workers look for such lists when the settings change.
    fn ask_for_review(&self, key: &Name) -> Txn {
        let collections = Collections::of(self.engine.name(), true);
        let Some(queues) = collections.queues() else { return Txn::new() };
        let name = turns_name(&Name::internal("_limit"), self.engine.shared().runtime().random());
        let value = Notice::encode_all(&[Notice::Review(key.clone())]);
        Txn::new().create_persistent(queues.turns.key(name), value, Naming::Unique)
    }
}
