//! Service discovery: entries that live as long as the node that publishes them.
//!
//! A node publishes thousands of small values in a [`Registry`]. Any process lists them, reads its
//! [`View`] of them or follows a [`Watch`], each by a prefix of the keys.
//! [`docs/guides/discovery.md`](crate::manual) has an example with a router.

// A node packs its entries into pages (`keys`), and each page is one session-owned entry of the
// store (`record`). `state` keeps the pages in the store, and says why readers see them whole.
// `pages` assembles them again, for a listing and for `observer`, whose readers are in `watch`.

#[cfg(test)]
mod fuzz_test;
mod keys;
mod observer;
mod pages;
mod record;
pub(crate) mod report;
mod state;
mod view;
mod watch;

use std::fmt;
use std::sync::{Arc, OnceLock};

use bytes::{Bytes, BytesMut};
use serde::Serialize;

pub use view::{Change, Entry, View};
pub use watch::Watch;

use crate::engine::{Callers, Driver, Engine, Latest};
use crate::error::{Error, ErrorKind};
use crate::group::Grace;
use crate::names::Name;
use crate::report::Reading;
use crate::session::{Lifetime, Shared, closed};
use crate::stored::Kind;
use keys::{Keys, Values};
use observer::ViewState;
use pages::Pages;
use state::{Delivery, Request, State};
use watch::Log;

const PUBLISH: &str = "publish in registry";
const WITHDRAW: &str = "withdraw from registry";

/// Publishes entries that live as long as this node does, and shows those of all nodes.
///
/// Cheap to clone. Get one from [`Coordinator::registry`](crate::Coordinator::registry). An entry
/// belongs to the node, so it stays when the handle is dropped. Every process can read a registry,
/// including an observer.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// let services = node.registry("services")?;
/// services.publish("models/small", "10.0.0.1:8080").await?;
///
/// // In a router, on any node:
/// let view = services.wait_until("models/", |view| !view.is_empty()).await?;
/// for entry in view.entries() {
///     println!("{} serves {} at {}", entry.node(), entry.key(), entry.text()?);
/// }
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * A node changes only its own entries. If several nodes publish one key, each has an entry.
/// * A change soon appears in every current view. A view never returns to an older value, unless
///   the store is rolled back.
/// * The entries of a node that dies vanish from a view together, within its ttl and the backend's
///   expiry slack. A shutdown withdraws them at its start.
/// * After a lost session or a rollback, the node publishes its latest entries again, and they
///   return together.
/// * An outage of the store does not empty a view: see [`View::is_current`].
/// * A change costs a watcher one page of about 4 KiB, however many nodes publish. The exception is
///   a store that keeps all its state in one object, as Kubernetes does.
///
/// # Not promised
/// An entry gives no right to act, because its node may have died since. A drain does not withdraw
/// entries. A prefix filters in this process, which receives the changes of the whole registry.
#[derive(Clone)]
pub struct Registry {
    engine: Arc<Engine<State>>,
    /// Starts at the first use, so a node that only publishes receives no changes of other nodes.
    observer: Arc<OnceLock<Arc<Engine<ViewState>>>>,
}

impl Registry {
    /// The most entries of one node in one registry.
    pub const MAX_ENTRIES: usize = 10_000;
    /// The most bytes of all keys and values of one node in one registry.
    pub const MAX_TOTAL_BYTES: usize = 4 * 1024 * 1024;
    /// The longest value, in bytes.
    pub const MAX_VALUE_BYTES: usize = 16 * 1024;

    pub(crate) fn new(shared: &Arc<Shared>, name: &Name) -> Self {
        let make = || {
            let node = shared.identity().node.clone();
            (State::new(name.clone(), node, shared.capabilities().operations_max), Callers::default())
        };
        Self { engine: Engine::of(shared, Kind::Registry, "registry", name, make), observer: Arc::default() }
    }

    /// The name of the registry.
    #[must_use]
    pub fn name(&self) -> &str {
        self.engine.name().as_str()
    }

    /// Publishes `value` under `key`, in place of this node's earlier value. Returns once it is
    /// stored, and waits through outages for that.
    ///
    /// A key has 1 to 200 bytes, without control characters or spaces at its ends. Publishing the
    /// same value again sends nothing. Neither does a call while a shutdown lets the work finish.
    ///
    /// A [`list`](Self::list) shows the entry once the call has returned. A view follows a moment
    /// later, also in this process.
    ///
    /// # Errors
    /// * `InvalidInput` for an invalid key, and `TooLarge` beyond the limits of [`Registry`].
    ///   Nothing is changed.
    /// * `Unsupported` on an observer.
    /// * `Closed` after a shutdown.
    /// * The error of a store that is full or denies the write, with the effect
    ///   [`Unknown`](crate::Effect::Unknown). The node keeps trying until the entry is withdrawn.
    ///
    /// # Cancel safety
    /// After its first poll, the entry is published even if the future is dropped.
    pub async fn publish(&self, key: &str, value: impl Into<Bytes>) -> Result<(), Error> {
        self.publish_all([(key, value)]).await
    }

    /// Publishes `value` as JSON. Readers parse it with [`Entry::json`].
    ///
    /// # Errors
    /// As [`publish`](Self::publish); `InvalidInput` for a value that JSON cannot hold, such as NaN.
    ///
    /// # Cancel safety
    /// As [`publish`](Self::publish).
    pub async fn publish_json(&self, key: &str, value: &impl Serialize) -> Result<(), Error> {
        let mut json = BytesMut::new();
        crate::json::write(&mut json, value).map_err(|error| {
            refusal(ErrorKind::InvalidInput, self.engine.name())
                .because(format_args!("the value of {key:?} cannot be written as JSON: {error}"))
        })?;
        self.publish(key, json).await
    }

    /// Publishes several entries, with one write for each 4 KiB. The node's other entries stay.
    ///
    /// Readers may see some of these changes before the others, unless the node had no entries.
    ///
    /// # Errors
    /// As [`publish`](Self::publish). If one entry is invalid or too large, none is published.
    ///
    /// # Cancel safety
    /// As [`publish`](Self::publish).
    pub async fn publish_all(
        &self,
        entries: impl IntoIterator<Item = (impl AsRef<str>, impl Into<Bytes>)>,
    ) -> Result<(), Error> {
        let values = entries.into_iter().map(|(key, value)| self.check(key.as_ref(), value.into()));
        let values: Values = values.collect::<Result<_, _>>()?;
        if self.engine.shared().is_closing() {
            return Err(closed(PUBLISH, self.name()));
        }
        self.change(PUBLISH, |caller| Request::Publish { caller, values }).await
    }

    /// Withdraws this node's entry `key`, if it has one. Returns once the store no longer shows it,
    /// and waits through outages for that.
    ///
    /// # Errors
    /// * `InvalidInput` for an invalid key.
    /// * `Unsupported` on an observer.
    /// * The error of a store that is full or denies the write. The node keeps trying.
    ///
    /// # Cancel safety
    /// After its first poll, the entry is withdrawn even if the future is dropped.
    pub async fn withdraw(&self, key: &str) -> Result<(), Error> {
        let keys = Keys::Only(parse_key(key)?);
        self.change(WITHDRAW, |caller| Request::Withdraw { caller, keys }).await
    }

    /// Withdraws this node's entries whose keys begin with `prefix`. The empty prefix withdraws all.
    ///
    /// # Errors
    /// As [`withdraw`](Self::withdraw).
    ///
    /// # Cancel safety
    /// As [`withdraw`](Self::withdraw).
    pub async fn withdraw_all(&self, prefix: &str) -> Result<(), Error> {
        let keys = Keys::Prefix(prefix.to_owned());
        self.change(WITHDRAW, |caller| Request::Withdraw { caller, keys }).await
    }

    /// Reads the entries whose keys begin with `prefix` from the store, without opening a watch.
    /// They are sorted by key and then by node.
    ///
    /// # Guarantees
    /// The result shows every change that was complete before the call, if the backend has
    /// [linearizable reads](crate::spi::Capabilities::linearizable_reads).
    ///
    /// # Errors
    /// `Unavailable` while the store cannot be reached; `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    ///
    /// # Not promised
    /// A registry of more than 1,000 pages needs several reads. They can miss a node that stores
    /// all its entries anew meanwhile.
    pub async fn list(&self, prefix: &str) -> Result<Vec<Entry>, Error> {
        let stored =
            Reading::begin(self.engine.shared()).all(&record::collection(self.engine.name())).await?;
        let pages = Pages::of(&stored);
        let mut entries = Vec::new();
        for publication in pages.nodes().filter_map(|node| pages.newest(node)) {
            entries.extend(publication.entries().filter(|entry| entry.key().starts_with(prefix)).cloned());
        }
        entries.sort_by(|a, b| a.id().cmp(b.id()));
        Ok(entries)
    }

    /// Returns this process's view of the entries whose keys begin with `prefix`.
    ///
    /// The first call opens a watch and waits for it. Later calls do not wait, even in an outage,
    /// while this handle, a clone or a [`Watch`] is kept. All prefixes share that watch.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn view(&self, prefix: &str) -> Result<View, Error> {
        self.find_view("look at registry", prefix, |_| true).await
    }

    /// Waits until `wanted` accepts a current view of `prefix`, and returns that view.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn wait_until(
        &self,
        prefix: &str,
        mut wanted: impl FnMut(&View) -> bool,
    ) -> Result<View, Error> {
        self.find_view("wait for registry", prefix, |view| view.is_current() && wanted(view)).await
    }

    /// Follows the entries whose keys begin with `prefix`, beginning with the present ones.
    #[must_use]
    pub fn watch(&self, prefix: &str) -> Watch {
        Watch::new(Arc::clone(self.observer()), prefix)
    }

    fn check(&self, key: &str, value: Bytes) -> Result<(Arc<str>, Bytes), Error> {
        let key = parse_key(key)?;
        if value.len() > Self::MAX_VALUE_BYTES {
            return Err(refusal(ErrorKind::TooLarge, self.engine.name()).because(format_args!(
                "the value of {key:?} has {} bytes, at most {} fit; publish where to fetch it instead",
                value.len(),
                Self::MAX_VALUE_BYTES
            )));
        }
        Ok((key, value))
    }

    async fn change(
        &self,
        operation: &'static str,
        request: impl FnOnce(u64) -> Request,
    ) -> Result<(), Error> {
        if self.engine.shared().identity().observer {
            return Err(Error::new(ErrorKind::Unsupported, operation)
                .on(format_args!("\"{}\"", self.name()))
                .because(
                    "this coordinator is an observer and has no entries; connect without `observer()`",
                ));
        }
        self.engine.call(operation, &self.engine.callers, request).await
    }

    async fn find_view(
        &self,
        operation: &'static str,
        prefix: &str,
        mut wanted: impl FnMut(&View) -> bool,
    ) -> Result<View, Error> {
        let shared = self.engine.shared();
        shared.refuse_fork(operation, self.name())?;
        let find = |latest: &Latest<Log>| latest.read(|log| log.view(prefix)).filter(&mut wanted);
        let found = self.observer().callers.wait_for(shared, find).await;
        found.ok_or_else(|| closed(operation, self.name()))
    }

    fn observer(&self) -> &Arc<Engine<ViewState>> {
        self.observer.get_or_init(|| {
            let shared = self.engine.shared();
            let name = self.engine.name();
            Engine::of(shared, Kind::Registry, "registry view", name, || {
                (ViewState::new(record::collection(name), Grace::new(shared)), Latest::default())
            })
        })
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Registry").field("name", &self.name()).finish_non_exhaustive()
    }
}

impl Driver for State {
    type Callers = Callers<()>;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, _: Option<&Arc<Lifetime>>) {
        engine.callers.answer(delivery.caller, delivery.result);
    }
}

fn parse_key(key: &str) -> Result<Arc<str>, Error> {
    Ok(Name::parse_line("key", key)?.as_str().into())
}

/// An error of a publication, which still needs its reason.
fn refusal(kind: ErrorKind, registry: &Name) -> Error {
    Error::new(kind, PUBLISH).on(format_args!("\"{registry}\""))
}
