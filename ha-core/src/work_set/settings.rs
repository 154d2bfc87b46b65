//! The settings that are stored with a work-set, and so hold for all of its workers.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::WorkSet;
use super::collections::Collections;
use super::fields::Fields;
use super::key_limits::KeyLimits;
use super::record::Worker;
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::rate::Rate;
use crate::report::Reading;
use crate::session::Client;
use crate::session::waiting::patiently;
use crate::spi::{Entry, Page, Txn};
use crate::visible::first_few;

const ENABLE: &str = "enable the keys of";
const TOLERATE: &str = "set the outage tolerance of";
/// The first protocol that knows tolerances and the limits of keys.
const EXTENDED_PROTOCOL: u32 = 2;
const TOLERANCE_MAX: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// The settings of a work-set that apply to all nodes. Each is off by default.
///
/// # Changes
/// A change waits through an outage of the store, unless you
/// [bound it](crate::Coordinator::timeout). It fails with `Unsupported` on an observer, with
/// `Closed` after a shutdown, and if the store refuses it.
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
    /// Items may have [keys](WorkSet::enable_keys), and this is what a dead letter does to its key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<OnDeadLetter>,
    /// So many items of a key run at once, unless it has [its own limit](WorkSet::set_key_limit). `None`
    /// means one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_key_limit: Option<u32>,
    /// Handlers [outlast](WorkSet::set_outage_tolerance) the session of their worker by this time.
    #[serde(
        rename = "outage_tolerance_ms",
        with = "optional_millis",
        skip_serializing_if = "Option::is_none"
    )]
    pub outage_tolerance: Option<Duration>,
}

/// What happens to the later items of a key when one of its items becomes a dead letter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum OnDeadLetter {
    /// They wait until the dead letter is redriven, replaced or deleted. This keeps the order.
    #[default]
    Block,
    /// They run. A dead letter that is redriven goes to the end of its key's queue.
    Skip,
}

/// Whether a work-set with this entry of settings has keys.
pub(super) fn has_keys(settings: Option<&Entry>) -> bool {
    settings.and_then(|entry| Fields::decode(entry).ok()).is_some_and(|fields| fields.has_keys())
}

/// Reads the settings of the work-set `name`, and returns them with its collections.
pub(super) async fn read(reading: &Reading, name: &Name) -> Result<(Option<Entry>, Collections), Error> {
    let entry = reading.one(&Collections::new(name).settings).await?;
    let collections = Collections::of(name, has_keys(entry.as_ref()));
    Ok((entry, collections))
}

/// The error for an item with a key in a work-set without keys.
pub(super) fn has_no_keys(operation: &'static str, name: &Name) -> Error {
    Error::new(ErrorKind::InvalidInput, operation).on(format_args!("\"{name}\"")).because(
        "an item has a key, but the work-set has no keys; first call `enable_keys`, or run \
         `hactl work-set configure` with `--keys block`",
    )
}

pub(super) fn unreadable(settings: &Entry, source: serde_json::Error) -> Error {
    Error::new(ErrorKind::Corrupt, "read settings")
        .on(settings.key())
        .because("they are not the settings of a work-set, so no worker claims; set or clear each one again")
        .with_source(source)
}

impl Settings {
    pub(super) fn decode(entry: &Entry) -> Result<Self, Error> {
        let decode = |fields: Fields| {
            KeyLimits::of(&fields)?;
            serde_json::from_value(Value::Object(fields.0))
        };
        Fields::decode(entry).and_then(decode).map_err(|error| unreadable(entry, error))
    }

    /// Whether a limit applies to claims.
    pub(super) fn has_limit(self) -> bool {
        self.max_running.is_some() || self.rate_limit.is_some()
    }
}

impl<T> WorkSet<T> {
    /// Lets the items of this work-set have [keys](super::Item::key), and sets what a dead letter
    /// does to its key. Call it, or [`ensure_keys`](Self::ensure_keys), before the first item is added.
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
    /// let steps = node.work_set::<u32>("deployments")?;
    /// steps.enable_keys(OnDeadLetter::Block).await?;
    /// steps.add_all([Item::new("install", 1).key("shop"), Item::new("scale", 2).key("shop")]).await?;
    ///
    /// let claims = steps.claim(10).await?;
    /// assert_eq!(claims.len(), 1);
    /// assert!(claims[0].complete(&()).await?.is_applied());
    /// assert_eq!(steps.next(10).await?[0].id(), "scale");
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// A work-set keeps its keys until it is [deleted](Self::delete). A later call can change
    /// `on_dead_letter`, which also applies to the existing dead letters that block a key.
    ///
    /// # Guarantees
    /// * At most one item of a key has a valid claim. If an item was added before the addition of
    ///   another one began, it ends before the other is claimed. A [limit](Self::set_key_limit) lets several
    ///   items run.
    /// * A retry, a delay or a dead worker holds up the later items of that key, and no others.
    /// * After a running item is cancelled or removed, the next one waits until its handler or its
    ///   [`Claim`](super::Claim) is dropped, its deadline passes, or its worker's session ends.
    ///
    /// [`docs/guides/keys.md`](crate::manual) says how keys combine with the other features.
    ///
    /// # Errors
    /// `InUse` if the work-set has no keys and has items, even done ones. Otherwise as
    /// [all changes](Settings#changes).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn enable_keys(&self, on_dead_letter: OnDeadLetter) -> Result<(), Error> {
        self.refuse_observer(ENABLE)?;
        patiently(self.engine.shared(), || self.try_enable_keys(on_dead_letter, true)).await
    }

    /// Like [`enable_keys`](Self::enable_keys), but changes nothing if the work-set has keys. So the
    /// start of a service does not undo what an operator has chosen.
    ///
    /// # Errors
    /// As [`enable_keys`](Self::enable_keys).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn ensure_keys(&self, on_dead_letter: OnDeadLetter) -> Result<(), Error> {
        self.refuse_observer(ENABLE)?;
        patiently(self.engine.shared(), || self.try_enable_keys(on_dead_letter, false)).await
    }

    /// One attempt, from the check for items on. Items may have come during an outage.
    async fn try_enable_keys(&self, on_dead_letter: OnDeadLetter, overwrites: bool) -> Result<(), Error> {
        if !overwrites && self.read_collections().await?.has_keys() {
            return Ok(());
        }
        if !self.confirm_no_plain_items().await? {
            // A process that has added items before learns of the keys when the write of its tally fails.
            let shared = self.engine.shared();
            for tally in Reading::begin(shared).all(&self.collections().tallies).await? {
                let txn = Txn::new().update(tally.stamp().clone(), tally.value().clone());
                drop(Client::of(shared).commit(txn.lasting()).await?);
            }
            self.confirm_no_plain_items().await?;
        }
        let set = |fields: &mut Fields| {
            fields.set(Fields::KEYS, serde_json::to_value(on_dead_letter).ok());
            Ok(Txn::new())
        };
        self.try_change_settings(ENABLE, &set).await
    }

    /// Returns whether the work-set has keys. If not, it must have no items.
    async fn confirm_no_plain_items(&self) -> Result<bool, Error> {
        let reading = Reading::begin(self.engine.shared());
        let name = self.engine.name();
        let mut has_items = false;
        for collections in [false, true].map(|has_keys| Collections::of(name, has_keys)) {
            has_items |= !reading.page(&collections.items, Page::by_name(1)).await?.items.is_empty();
        }
        // The settings are read last, because another process may enable keys and add items.
        let has_keys = read(&reading, name).await?.1.has_keys();
        if has_items && !has_keys {
            let reason = "it has items that were added without keys; use a new work-set, or delete this one";
            return Err(self.error(ErrorKind::InUse, ENABLE, reason));
        }
        Ok(has_keys)
    }

    /// Lets all workers together hold at most `most` items at once. `None` lifts the limit.
    ///
    /// # Guarantees
    /// After this call, no worker gets an item while `most` are claimed. Running items continue.
    /// The items of a dead worker count until they are rescued.
    ///
    /// # Not promised
    /// An item that is cancelled or removed stops counting at once, before its handler is dropped.
    ///
    /// # Errors
    /// `InvalidInput` for zero, and the errors of [all changes](Settings#changes).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_max_running(&self, most: Option<u32>) -> Result<(), Error> {
        if most == Some(0) {
            let reason = "a limit of zero would run nothing; use at least 1, or pause the work-set";
            return Err(self.error(ErrorKind::InvalidInput, "limit work-set", reason));
        }
        self.set("limit work-set", Fields::MAX_RUNNING, most.map(Value::from)).await
    }

    /// Lets all workers together begin attempts at no more than `rate`. `None` lifts the limit.
    ///
    /// # Guarantees
    /// Those of a [`RateLimit`](crate::rate::RateLimit), for the claims after this call. A retry
    /// counts like a first attempt. Items that wait for the rate stay ready, and no deadline
    /// runs.
    ///
    /// # Errors
    /// As [all changes](Settings#changes).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_rate_limit(&self, rate: Option<Rate>) -> Result<(), Error> {
        self.set("limit work-set", Fields::RATE_LIMIT, rate.map(|rate| rate.to_string().into())).await
    }

    /// Deletes each dead letter `time` after it became one, including existing dead letters. With
    /// `None` they stay until they are redriven or removed.
    ///
    /// The workers delete them, by their wall clocks. The id can then be added again.
    ///
    /// # Errors
    /// As [all changes](Settings#changes).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_dead_retention(&self, time: Option<Duration>) -> Result<(), Error> {
        let millis = time.map(|time| optional_millis::of(time).into());
        self.set("set the retention of dead letters", Fields::DEAD_RETENTION, millis).await
    }

    /// Lets handlers outlast an outage of the store: a claim stays valid for `time` after the session of its
    /// worker has ended, and continues in the next session. With `None` or zero, it ends with its session.
    ///
    /// The price is a slower failover. Other workers cannot tell an outage from a lost host, so
    /// they leave the items of a vanished worker alone for `time`. They do not wait for a worker
    /// that has shut down, or whose [crash is proven](crate::CoordinatorBuilder::crash_detection).
    /// After a rollback of the store, they claim nothing from this work-set for `time`.
    /// [`docs/operating/outages.md`](crate::manual) compares the choices.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use std::time::Duration;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
    /// let deployments = node.work_set::<String>("deployments")?;
    /// deployments.set_outage_tolerance(Some(Duration::from_secs(300))).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Guarantees
    /// * The setting applies to the claims after this call. Each keeps its token and its fence.
    /// * A claim is lost, and its handler dropped, before another attempt at its item begins.
    /// * The item counts towards all limits until its claim ends.
    ///
    /// # Not promised
    /// * A cancellation, a pause and a drain reach a worker only once it has a session again.
    /// * The later polls of a [kept](Self::keep) item end with their session.
    /// * The wait after a rollback follows the setting that the store has kept, and on etcd, ZooKeeper and
    ///   Kubernetes only the processes that have outlived the rollback know of it.
    ///
    /// # Errors
    /// `InvalidInput` above a week. `InUse` while a process of a release without this setting works
    /// on the work-set; those that come later claim nothing. Otherwise as
    /// [all changes](Settings#changes).
    ///
    /// # Cancel safety
    /// The setting may or may not be changed.
    pub async fn set_outage_tolerance(&self, time: Option<Duration>) -> Result<(), Error> {
        if time.is_some_and(|time| time > TOLERANCE_MAX) {
            let reason = "the items of a lost host would wait that long; use at most a week";
            return Err(self.error(ErrorKind::InvalidInput, TOLERATE, reason));
        }
        let millis = time.map(optional_millis::of).filter(|millis| *millis > 0);
        let set = |fields: &mut Fields| {
            // No claim has had a tolerance so far, so an earlier rollback has lost none.
            let generation = if fields.0.contains_key(Fields::TOLERANCE) {
                fields.generation()
            } else {
                self.engine.shared().lineage().generation()
            };
            fields.set(Fields::TOLERANCE, millis.map(Value::from));
            fields.set(Fields::GENERATION, millis.map(|_| generation.into()));
            Ok(Txn::new())
        };
        self.change_settings(TOLERATE, set).await
    }

    /// Reads the settings.
    ///
    /// # Errors
    /// As [`get`](Self::get), and `Corrupt` if they were changed by hand.
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn settings(&self) -> Result<Settings, Error> {
        let entry = Reading::begin(self.engine.shared()).one(&self.collections().settings).await?;
        entry.as_ref().map_or(Ok(Settings::default()), Settings::decode)
    }

    async fn set(&self, operation: &'static str, field: &str, value: Option<Value>) -> Result<(), Error> {
        let set = |fields: &mut Fields| {
            fields.set(field, value.clone());
            Ok(Txn::new())
        };
        self.change_settings(operation, set).await
    }

    /// Lets `change` edit the stored fields. Those that only a later release knows stay. The write is a part
    /// of the transaction that `change` returns.
    pub(super) async fn change_settings(
        &self,
        operation: &'static str,
        change: impl Fn(&mut Fields) -> Result<Txn, Error>,
    ) -> Result<(), Error> {
        self.refuse_observer(operation)?;
        patiently(self.engine.shared(), || self.try_change_settings(operation, &change)).await
    }

    async fn try_change_settings(
        &self,
        operation: &'static str,
        change: &impl Fn(&mut Fields) -> Result<Txn, Error>,
    ) -> Result<(), Error> {
        let shared = self.engine.shared();
        let key = self.collections().settings;
        loop {
            let entry = Reading::begin(shared).one(&key).await?;
            let mut fields = entry.as_ref().and_then(|entry| Fields::decode(entry).ok()).unwrap_or_default();
            let was_extended = fields.is_extended();
            let txn = change(&mut fields)?;
            let becomes_extended = fields.is_extended() && !was_extended;
            if becomes_extended {
                self.refuse_earlier_releases(operation, fields.has_keys()).await?;
            }
            // Each start of a service may set the same again. A write would disturb the workers.
            let txn = match entry {
                Some(entry) if *entry.value() == fields.clone().encode() => return Ok(()),
                None if fields.0.is_empty() => return Ok(()),
                None => txn.create(key.clone(), fields.encode()),
                Some(entry) if fields.0.is_empty() => {
                    txn.unchanged(entry.stamp().clone()).delete(entry.stamp().clone())
                }
                Some(entry) => txn.update(entry.stamp().clone(), fields.encode()),
            };
            if Client::of(shared).commit(txn.lasting()).await?.is_committed() {
                return Ok(());
            }
        }
    }

    /// Fails if a process that does not know the [extended settings](super::fields) uses the
    /// work-set. Without keys, one that only adds items does no harm.
    async fn refuse_earlier_releases(&self, operation: &'static str, has_keys: bool) -> Result<(), Error> {
        let reading = Reading::begin(self.engine.shared());
        let mut nodes = BTreeSet::new();
        for entry in reading.all(&self.collections().workers).await? {
            let claims = Worker::decode(entry.value()).is_some_and(|worker| worker.claims);
            if (claims || has_keys)
                && let Some(session) = entry.owner()
                && let Some(process) = reading.process_of(session.as_str()).await?
                && process.protocol < EXTENDED_PROTOCOL
            {
                nodes.insert(process.node.clone());
            }
        }
        if nodes.is_empty() {
            return Ok(());
        }
        let nodes = first_few(&Vec::from_iter(nodes));
        let reason = format!("an earlier release uses it on {nodes}; upgrade or stop those processes first");
        Err(self.error(ErrorKind::InUse, operation, &reason))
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
