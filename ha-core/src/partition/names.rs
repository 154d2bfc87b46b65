//! Edits the list of names.
//!
//! Each name is an entry of its own, so a change costs the same in a list of any length. A whole
//! list can take many transactions. The first stores its version, each further one requires that
//! entry to be unchanged, and the last marks it as complete. So a newer list stops an older one at
//! once, and any process can finish a list whose writer has died.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use super::planner::hash;
use super::record::{Keys, ListVersion, decode_json, encode_json};
use crate::defects::{Bug, planted};
use crate::error::{Effect, Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::report::{Reading, each};
use crate::runtime::Backoff;
use crate::session::waiting::Patience;
use crate::session::{Client, Shared};
use crate::spi::{Committed, Stamp, Txn};
use crate::visible::Visible;

const EDIT: &str = "change the names of partitions";
/// A call with more names reads the whole list instead of each name.
const SINGLE_READS: usize = 32;
/// A call gives up after this many conflicts, which take about a minute.
const CONFLICTS_MAX: usize = 64;
/// A stored version above this one is probably a time.
const LEAST_TIME: u64 = 1_000_000_000;

/// The names of a set of partitions. Any process can change them, without being a member.
///
/// Get it from [`Partitions::names`](super::Partitions::names).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
/// let sensors = node.named_partitions("sensors")?;
/// sensors.names().add(["linux.disk"]).await?;
///
/// let mut ownership = sensors.join().await?;
/// let owned = ownership.next().await.expect("the node is running");
/// assert_eq!(owned.partition().name(), "linux.disk");
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * Adding a name stops no other work, unless a member at its
///   [limit](crate::group::Profile::at_most) has to make room for it.
/// * A removed name is revoked. If it is added again, it starts only after its earlier work has
///   ended, and with a larger token.
/// * Repeating a change has no further effect.
///
/// # Errors
/// * `InvalidInput` for a name that is empty, has more than 200 bytes, begins with `_ha`, or has a
///   control character or a space at one end. `TooLarge` beyond [`MAX`](Self::MAX) names in one
///   call. Both change nothing.
/// * `Unsupported` for a change by an observer.
/// * `Unavailable` for a read during an outage, and the other errors of the [store](crate::store::Store). A
///   change waits through an outage, unless you [bound it](crate::Coordinator::timeout). Its counts then lack
///   the names of a commit whose answer was lost.
///
/// # Cancel safety
/// A change of many names takes several commits. If it fails or is dropped, only some may be
/// applied. Repeat the call to finish it.
#[derive(Clone)]
pub struct Names {
    shared: Arc<Shared>,
    name: Name,
    keys: Keys,
}

/// The result of [`Names::set`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "a version is the latest, or it is not")]
pub enum SetOutcome {
    /// This version is set. Both counts are 0 if it was set before.
    Applied {
        /// How many names this call has added.
        added: usize,
        /// How many names it has removed.
        removed: usize,
    },
    /// The store has a newer list, which stays.
    Outdated {
        /// The version of that list.
        latest: u64,
    },
}

/// What [`Names::set`] would do. Get it from [`Names::preview`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Preview {
    /// The names that it adds, in ascending order.
    pub added: Vec<String>,
    /// The names that it removes, in ascending order.
    pub removed: Vec<String>,
    /// How many names of the list stay.
    pub kept: usize,
    /// The version of the list, if that is newer. Nothing changes then.
    pub newer_version: Option<u64>,
}

impl Names {
    /// The most names in one call.
    pub const MAX: usize = 20_000;

    pub(super) fn new(shared: &Arc<Shared>, name: &Name) -> Self {
        Self { shared: Arc::clone(shared), name: name.clone(), keys: Keys::new(name) }
    }

    /// Reads all names, in ascending order.
    ///
    /// # Errors
    /// As [all calls](Self#errors).
    pub async fn list(&self) -> Result<Vec<String>, Error> {
        self.shared.refuse_fork("list the names of partitions", self.name.as_str())?;
        Ok(self.read_all().await?.keys().map(Name::to_string).collect())
    }

    /// Adds `names`, and returns how many of them were new.
    ///
    /// # Errors
    /// As [all calls](Self#errors).
    pub async fn add(&self, names: impl IntoIterator<Item = impl AsRef<str>>) -> Result<usize, Error> {
        let mut edit = self.edit(Goal::Add, names)?;
        edit.run().await.map(|_| edit.added)
    }

    /// Removes `names`, and returns how many of them were in the list. It does not wait until their
    /// work has ended.
    ///
    /// # Errors
    /// As [all calls](Self#errors).
    pub async fn remove(&self, names: impl IntoIterator<Item = impl AsRef<str>>) -> Result<usize, Error> {
        let mut edit = self.edit(Goal::Remove, names)?;
        edit.run().await.map(|_| edit.removed)
    }

    /// Replaces the whole list, unless this `version` or a larger one has been set before.
    ///
    /// The version has to grow with the list, as a release number or the time of a commit does.
    /// Each process can then call this when it starts. An old one undoes neither a newer list, nor
    /// a later [`add`](Self::add) or [`remove`](Self::remove).
    ///
    /// # Errors
    /// As [all calls](Self#errors). `InvalidInput` if the latest version is this one, but was set
    /// with other names.
    pub async fn set(
        &self,
        version: u64,
        names: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Result<SetOutcome, Error> {
        self.edit(Goal::Set { version }, names)?.run().await
    }

    /// Reads what [`set`](Self::set) would change now. An observer can call it too.
    ///
    /// # Errors
    /// As [`set`](Self::set).
    pub async fn preview(
        &self,
        version: u64,
        names: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Result<Preview, Error> {
        let edit = self.edit(Goal::Set { version }, names)?;
        let entry = Reading::begin(&self.shared).one(&self.keys.version).await?;
        let latest = entry.as_ref().map(decode_json::<ListVersion>).transpose()?;
        let outcome = latest.map(|latest| edit.outcome_after(latest, version)).transpose()?.flatten();
        let stored = self.read_all().await?;
        let unchanged = Preview { kept: stored.len(), ..Preview::default() };
        match outcome {
            Some(SetOutcome::Outdated { latest }) => Ok(Preview { newer_version: Some(latest), ..unchanged }),
            Some(SetOutcome::Applied { .. }) => Ok(unchanged),
            None => {
                let added = edit.missing_in(&stored).iter().map(Name::to_string).collect();
                let removed = stored.keys().filter(|name| !edit.names.contains(*name)).map(Name::to_string);
                let removed = Vec::from_iter(removed);
                Ok(Preview { added, kept: stored.len() - removed.len(), removed, newer_version: None })
            }
        }
    }

    fn edit(&self, goal: Goal, texts: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Edit<'_>, Error> {
        self.shared.refuse_fork(EDIT, self.name.as_str())?;
        let mut names = BTreeSet::new();
        for text in texts {
            names.insert(Name::parse_line("partition", text.as_ref())?);
            if names.len() > Self::MAX {
                let reason = format!("a call takes at most {} names; use several sets", Self::MAX);
                return Err(self.error(ErrorKind::TooLarge, &reason));
            }
        }
        Ok(Edit { list: self, goal, names, added: 0, removed: 0, has_written: false })
    }

    async fn read_all(&self) -> Result<BTreeMap<Name, Stamp>, Error> {
        let entries = Reading::begin(&self.shared).all(&self.keys.names).await?;
        Ok(entries.iter().map(|entry| (entry.key().name().clone(), entry.stamp().clone())).collect())
    }

    /// Reads at least the entries of `names`.
    async fn read(&self, names: &BTreeSet<Name>) -> Result<BTreeMap<Name, Stamp>, Error> {
        if names.len() > SINGLE_READS {
            return self.read_all().await;
        }
        let keys = Vec::from_iter(names.iter().map(|name| self.keys.names.key(name.clone())));
        let reading = Reading::begin(&self.shared);
        let entries = each(&keys, |key| Box::pin(reading.one(key))).await?;
        Ok(entries
            .iter()
            .flatten()
            .map(|entry| (entry.key().name().clone(), entry.stamp().clone()))
            .collect())
    }

    fn error(&self, kind: ErrorKind, reason: &str) -> Error {
        Error::new(kind, EDIT).on(format_args!("{:?}", self.name)).because(reason)
    }
}

impl fmt::Debug for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Names").field("name", &self.name).finish_non_exhaustive()
    }
}

#[derive(Clone, Copy)]
enum Goal {
    Add,
    Remove,
    Set { version: u64 },
}

/// Why one attempt at an edit has ended early.
enum Stop {
    Conflict,
    Failed(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

/// One call that changes the list.
struct Edit<'a> {
    list: &'a Names,
    goal: Goal,
    names: BTreeSet<Name>,
    added: usize,
    removed: usize,
    has_written: bool,
}

impl Edit<'_> {
    async fn run(&mut self) -> Result<SetOutcome, Error> {
        let result = self.retry().await;
        result.map_err(|error| if self.has_written { error.with_effect(Effect::Unknown) } else { error })
    }

    async fn retry(&mut self) -> Result<SetOutcome, Error> {
        let mut backoff = Backoff::new(Duration::from_millis(20), Duration::from_secs(2));
        let mut patience = Patience::new(&self.list.shared);
        let mut conflicts = 0;
        while conflicts < CONFLICTS_MAX {
            match self.attempt().await {
                Ok(outcome) => return Ok(outcome),
                Err(Stop::Failed(error)) => patience.after(error).await?,
                Err(Stop::Conflict) => {
                    conflicts += 1;
                    backoff.wait(&**self.list.shared.runtime()).await;
                }
            }
        }
        Err(self
            .list
            .error(ErrorKind::Unavailable, "other processes kept changing the same names; try again"))
    }

    async fn attempt(&mut self) -> Result<SetOutcome, Stop> {
        let (missing, unwanted) = match self.goal {
            Goal::Set { version } => return self.set(version).await,
            Goal::Add => (self.missing_in(&self.list.read(&self.names).await?), Vec::new()),
            Goal::Remove => {
                let mut stored = self.list.read(&self.names).await?;
                (Vec::new(), self.names.iter().filter_map(|name| stored.remove(name)).collect())
            }
        };
        self.write(&Txn::new(), &missing, &unwanted).await?;
        Ok(self.applied())
    }

    async fn set(&mut self, version: u64) -> Result<SetOutcome, Stop> {
        let Names { shared, keys, .. } = self.list;
        let own = ListVersion { version, digest: self.digest(), is_complete: false };
        let stamp = match Reading::begin(shared).one(&keys.version).await? {
            None => self.begin(Txn::new().create(keys.version.clone(), encode_json(&own))).await?,
            Some(entry) => {
                let latest = decode_json::<ListVersion>(&entry)?;
                if let Some(outcome) = self.outcome_after(latest, version)? {
                    return Ok(outcome);
                }
                if latest.version < version {
                    self.begin(Txn::new().update(entry.stamp().clone(), encode_json(&own))).await?
                } else {
                    entry.stamp().clone()
                }
            }
        };
        let mut stored = self.list.read_all().await?;
        let missing = self.missing_in(&stored);
        stored.retain(|name, _| !self.names.contains(name));
        let guarded =
            if planted(Bug::OldListApplied) { Txn::new() } else { Txn::new().unchanged(stamp.clone()) };
        self.write(&guarded, &missing, &Vec::from_iter(stored.into_values())).await?;
        self.commit(Txn::new().update(stamp, encode_json(&ListVersion { is_complete: true, ..own }))).await?;
        Ok(self.applied())
    }

    fn digest(&self) -> u64 {
        hash(Vec::from_iter(self.names.iter().map(Name::as_str)).join("\n").as_bytes())
    }

    /// The outcome of setting `version` after the `latest` list, or `None` if there is something to write.
    fn outcome_after(&self, latest: ListVersion, version: u64) -> Result<Option<SetOutcome>, Error> {
        if latest.version > version {
            if latest.version >= LEAST_TIME && latest.version / 100 > version {
                log::warn!(
                    partitions = %Visible(&self.list.name),
                    given = version,
                    stored = latest.version,
                    "the list is not set, because the stored version is far larger; \
                     if that is a time in a finer unit, such as milliseconds, use that unit from now on"
                );
            }
            return Ok(Some(SetOutcome::Outdated { latest: latest.version }));
        }
        if latest.version == version && latest.digest != self.digest() {
            let reason = format!("version {version} was set with other names; raise the version");
            return Err(self.list.error(ErrorKind::InvalidInput, &reason));
        }
        Ok((latest.version == version && latest.is_complete).then(|| self.applied()))
    }

    /// Stores a new version, and returns its stamp.
    async fn begin(&mut self, txn: Txn) -> Result<Stamp, Stop> {
        self.commit(txn).await?.stamps.into_iter().flatten().next().ok_or(Stop::Conflict)
    }

    fn missing_in(&self, stored: &BTreeMap<Name, Stamp>) -> Vec<Name> {
        self.names.iter().filter(|name| !stored.contains_key(*name)).cloned().collect()
    }

    /// Each transaction begins as `guarded`. A short edit is one, so it causes only one plan.
    async fn write(
        &mut self,
        guarded: &Txn,
        mut missing: &[Name],
        mut unwanted: &[Stamp],
    ) -> Result<(), Stop> {
        let Names { shared, keys, .. } = self.list;
        let room = shared.capabilities().operations_max.saturating_sub(1).max(1);
        while !missing.is_empty() || !unwanted.is_empty() {
            let (new, old);
            (new, missing) = missing.split_at(room.min(missing.len()));
            (old, unwanted) = unwanted.split_at((room - new.len()).min(unwanted.len()));
            let txn =
                new.iter().fold(guarded.clone(), |txn, name| txn.create(keys.names.key(name.clone()), ""));
            self.commit(old.iter().cloned().fold(txn, Txn::delete)).await?;
            self.added += new.len();
            self.removed += old.len();
        }
        Ok(())
    }

    async fn commit(&mut self, txn: Txn) -> Result<Committed, Stop> {
        let committed = Client::of(&self.list.shared).commit(txn).await?.committed().ok_or(Stop::Conflict)?;
        self.has_written = true;
        Ok(committed)
    }

    fn applied(&self) -> SetOutcome {
        SetOutcome::Applied { added: self.added, removed: self.removed }
    }
}
