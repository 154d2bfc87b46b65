//! Rollouts: a publisher stores a version of a value, and each node applies it in its turn.
//!
//! | in the store | holds |
//! |---|---|
//! | entry `NAME` of `hactl.rollouts` | the [`Record`]: the versions, the turns, and a stop |
//! | entry `NUMBER` of `hactl.rollout.NAME` | the value of a version, written with the record |
//! | group `rollout.NAME` | the live nodes, with the version that each one has |
//! | mutex `rollout.NAME@NODE` | held during a turn, so that its commands end with the session |
//!
//! Every write of the record is conditional on its stamp. A node records its turn *before* it
//! changes anything, and removes the turn only after its check has passed. So a failure blocks
//! later nodes without a further write. A semaphore would not work: the holder's death frees the
//! permit, and the next node would install the version that killed the first.
//!
//! A publisher makes a single write and no later decisions, so its death has no effect.
//!
//! | file | what it does |
//! |---|---|
//! | `record` | the stored format |
//! | `situation` | the rules: which node may begin, and why the others lag |
//! | `follower` | the loop of a node |
//! | `target` | applies and checks one version |
//! | `state` | the file in which a node records its version |
//! | `install` | `hactl install`; `render` and `operate::rollout` have the other commands |

mod follower;
pub(crate) mod install;
mod record;
mod situation;
mod state;
mod target;

use std::path::PathBuf;
use std::time::Duration;

use futures_util::FutureExt;
use ha::Coordinator;
use ha::group::{Changes, Group};
use ha::spi::{Outcome, Txn};
use ha::store::{Documents, Entries, Stamp, Watch};

pub(crate) use follower::Follower;
pub(crate) use record::{MOST_AT_A_TIME, Record, Version};
pub(crate) use situation::{Situation, Standing};
pub(crate) use target::{Means, Order, Target};

use crate::command_line::CommandLine;
use crate::failure::{Cause, Failure, Result};
use crate::settings::{self, Settings, duration};

/// The collection of all records.
pub(crate) const RECORDS: &str = "hactl.rollouts";
/// The prefix of each rollout's group name.
pub(crate) const GROUP_PREFIX: &str = "rollout.";

/// Leaves room for the name of a node in the name of its mutex.
const NAME_BYTES: usize = 64;

/// The flags by which `render` and `install` follow a roll-out.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Following {
    /// Applies each version of this roll-out when it is this node's turn, and reports the result
    #[arg(long, value_name = "NAME", value_parser = name, help_heading = "Roll-out")]
    pub(crate) rollout: Option<String>,
    /// A command that must succeed after a version is applied; otherwise the roll-out stops
    #[arg(long, value_name = "COMMAND", requires = "rollout", help_heading = "Roll-out")]
    pub(crate) check: Option<CommandLine>,
    /// How long to retry a failing check
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s", requires = "check", help_heading = "Roll-out")]
    check_within: Duration,
    /// The file in which this node records its version; default for render: a hidden file next to
    /// the first output file
    #[arg(long, value_name = "FILE", value_parser = path, requires = "rollout", help_heading = "Roll-out")]
    pub(crate) state: Option<PathBuf>,
}

impl Following {
    /// The last part of the node name. It is stable, so that a restarted node finds its turn.
    pub(crate) fn task(&self) -> Option<String> {
        self.rollout.as_ref().map(|name| format!("rollout/{name}"))
    }

    /// Rejects a `--state` file that is unusable or belongs to something else.
    pub(crate) fn check_state(&self) -> Result<()> {
        let given = self.rollout.as_ref().zip(self.state.as_ref());
        given.map_or(Ok(()), |(name, path)| state::State::load(path, name).map(drop))
    }

    /// Rejects two tasks of one process in the same rollout, because they would share a name.
    pub(crate) fn check_together<'a>(all: impl IntoIterator<Item = &'a Self>) -> Result<()> {
        let mut names = std::collections::BTreeSet::new();
        match all.into_iter().filter_map(|it| it.rollout.as_ref()).find(|name| !names.insert(*name)) {
            Some(name) => Err(Failure::usage(format_args!(
                "two tasks follow roll-out {name:?}; keep one, or let [[render]] tables differ only in their files"
            ))),
            None => Ok(()),
        }
    }
}

/// One rollout in the store. Each request uses the timeout from the settings.
#[derive(Debug)]
pub(crate) struct Rollout<'a> {
    pub(crate) name: &'a str,
    settings: &'a Settings,
    records: Documents<Record>,
    values: Entries,
    group: Group,
}

/// A [`Situation`] with the stamp needed to write its record.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(crate) situation: Situation,
    stamp: Option<Stamp>,
}

impl<'a> Rollout<'a> {
    pub(crate) fn new(settings: &'a Settings, node: &Coordinator, name: &'a str) -> Result<Self> {
        Ok(Self {
            name,
            settings,
            records: node.store().documents(RECORDS)?,
            values: node.store().collection(&format!("hactl.rollout.{name}"))?,
            group: node.group(&format!("{GROUP_PREFIX}{name}"))?,
        })
    }

    /// Reads the record, then the members. In this order, a turn without a member proves that the
    /// session that took the turn has ended.
    pub(crate) async fn read(&self) -> Result<Snapshot> {
        self.read_with(self.group.read()).await
    }

    /// Like [`read`](Self::read), but with possibly stale members from the watch. Do not act on it.
    async fn glance(&self) -> Result<Situation> {
        Ok(self.read_with(self.group.view()).await?.situation)
    }

    async fn read_with(
        &self,
        members: impl Future<Output = std::result::Result<ha::group::View, ha::Error>>,
    ) -> Result<Snapshot> {
        let document = self.settings.read(self.records.get(self.name)).await?;
        let stamp = document.as_ref().map(|it| it.stamp().clone());
        let record = document.map(ha::store::Document::into_value).unwrap_or_default();
        let members = self.settings.read(members).await?;
        Ok(Snapshot { situation: Situation::new(self.name, record, &members), stamp })
    }

    pub(crate) async fn value(&self, number: u64) -> Result<String> {
        let entry = self.settings.read(self.values.get(&number.to_string())).await?;
        entry
            .map(|entry| String::from_utf8_lossy(entry.value()).into_owned())
            .ok_or_else(|| self.not_kept(number))
    }

    pub(crate) fn unpublished(&self) -> Failure {
        let message =
            format!("roll-out {:?} has no version; see `hactl rollout status` for the names", self.name);
        Failure::new(Cause::No, message)
    }

    pub(crate) fn not_kept(&self, number: u64) -> Failure {
        let message =
            format!("roll-out {:?} keeps no version {number}; see `hactl rollout status`", self.name);
        Failure::new(Cause::No, message)
    }

    /// Commits `txn` together with the record of `snapshot`. Returns false if another process has
    /// written the record since it was read.
    pub(crate) async fn save(&self, snapshot: &Snapshot, txn: Txn) -> Result<bool> {
        let key = self.records.entries().key(self.name)?;
        let record = &snapshot.situation.record;
        let txn = match snapshot.stamp.clone() {
            Some(stamp) if record.latest().is_none() => txn.unchanged(stamp.clone()).delete(stamp),
            Some(stamp) => txn.update(stamp, self.records.encode(record)?),
            None => txn.create(key.clone(), self.records.encode(record)?),
        };
        match self.settings.write(self.values.store().commit(txn)).await? {
            Outcome::Committed(_) => Ok(true),
            Outcome::Conflict(conflict) if conflict.keys.iter().all(|it| *it == key || self.is_value(it)) => {
                Ok(false)
            }
            _ => Err(Failure::new(
                Cause::Conflict,
                "nothing was changed: the grant of the fence has ended, and another process may hold it",
            )),
        }
    }

    /// Adds a write of `value` for version `number` to `txn`. `None` deletes the value.
    pub(crate) async fn set_value(&self, txn: Txn, number: u64, value: Option<&str>) -> Result<Txn> {
        let name = number.to_string();
        let stamp = self.settings.read(self.values.get(&name)).await?.map(|entry| entry.stamp().clone());
        Ok(match (stamp, value.map(str::to_owned)) {
            (Some(stamp), Some(value)) => txn.update(stamp, value),
            (None, Some(value)) => txn.create(self.values.key(&name)?, value),
            (Some(stamp), None) => txn.delete(stamp),
            (None, None) => txn,
        })
    }

    fn is_value(&self, key: &ha::spi::Key) -> bool {
        key.collection() == self.values.collection()
    }

    pub(crate) fn watch(&self) -> Result<Alarm> {
        Ok(Alarm { record: self.records.entries().watch_entry(self.name)?, members: self.group.changes() })
    }
}

/// Fires when the situation may have changed, and when an outage begins or ends.
#[derive(Debug)]
pub(crate) struct Alarm {
    record: Watch,
    members: Changes,
}

impl Alarm {
    /// Waits for a change, coalescing all pending ones. This method is cancel safe.
    pub(crate) async fn rings(&mut self) {
        self.change().await;
        while self.change().now_or_never().is_some() {}
    }

    async fn change(&mut self) {
        tokio::select! {
            Some(_) = self.record.next() => {}
            Some(_) = self.members.next() => {}
            else => std::future::pending().await,
        }
    }
}

pub(crate) fn name(text: &str) -> std::result::Result<String, String> {
    let name = settings::name(text)?;
    if name.len() > NAME_BYTES {
        return Err(format!("the name of a roll-out has {NAME_BYTES} bytes at most"));
    }
    Ok(name)
}

fn path(text: &str) -> std::result::Result<PathBuf, String> {
    std::path::absolute(ha::setting::trimmed(text))
        .map_err(|error| format!("{error}; give the path of a file"))
}
