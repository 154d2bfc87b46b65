//! `hactl store`: small values, written only if a grant is still held.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

use ha::Fence;
use ha::inspect::Kind;
use ha::spi::{Outcome, Txn};
use serde_json::json;

use super::{Operator, read_input, status};
use crate::failure::{Cause, Failure, Result};
use crate::output::{self, Table};
use crate::settings::{Settings, name};

/// The largest value that every backend accepts.
const VALUE_BYTES: usize = 64 * 1024;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Prints a value exactly as it is stored
    Get(EntryPath),
    /// Lists the entries of a collection, or all collections
    List {
        #[arg(value_parser = name)]
        collection: Option<String>,
    },
    /// Creates or replaces a value
    Put {
        #[command(flatten)]
        path: EntryPath,
        /// Default: standard input
        #[arg(allow_negative_numbers = true)]
        value: Option<OsString>,
        /// Writes the value only if the entry does not exist
        #[arg(long, conflicts_with = "if_revision")]
        if_absent: bool,
        #[command(flatten)]
        conditions: Conditions,
    },
    /// Deletes a value
    Delete {
        #[command(flatten)]
        path: EntryPath,
        #[command(flatten)]
        conditions: Conditions,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct EntryPath {
    #[arg(value_parser = name)]
    collection: String,
    name: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Conditions {
    /// Applies only while the grant behind this "$HA_FENCE" is held
    #[arg(long)]
    fence: Option<Fence>,
    /// Applies only if the entry was last written at this revision, which `get --json` shows
    #[arg(long, value_name = "REVISION")]
    if_revision: Option<u64>,
}

impl Command {
    pub(super) async fn run(self, settings: Settings) -> Result<()> {
        match self {
            Self::Get(path) => Operator::look(settings, async |it| get(it, &path).await).await,
            Self::List { collection: Some(name) } => {
                Operator::look(settings, async |it| list(it, &name).await).await
            }
            Self::List { collection: None } => Operator::look(settings, collections).await,
            Self::Put { path, value, if_absent, conditions } => {
                let value = value.map_or_else(|| read_input(VALUE_BYTES), |value| Ok(value.into_vec()))?;
                let write = Write { path, value: Some(value), if_absent, conditions };
                Operator::write(settings, async |it| write.run(it).await).await
            }
            Self::Delete { path, conditions } => {
                let write = Write { path, value: None, if_absent: false, conditions };
                Operator::write(settings, async |it| write.run(it).await).await
            }
        }
    }
}

impl EntryPath {
    fn not_there(&self) -> Failure {
        Failure::new(Cause::No, format_args!("{:?} is not in collection {:?}", self.name, self.collection))
    }
}

async fn get(operator: &Operator, path: &EntryPath) -> Result<()> {
    let entries = operator.node.store().collection(&path.collection)?;
    let entry = operator.settings.read(entries.get(&path.name)).await?.ok_or_else(|| path.not_there())?;
    if !operator.settings.flags.json {
        return output::bytes(entry.value());
    }
    let revision = entry.stamp().modified().as_u64();
    let text = std::str::from_utf8(entry.value()).ok();
    operator.show(
        json!({ "name": path.name, "revision": revision, "bytes": entry.value().len(), "text": text }),
        "",
    )
}

async fn collections(operator: &Operator) -> Result<()> {
    let names = status::names(operator, Kind::Collection).await?;
    let mut table = Table::new(&["COLLECTION"]);
    names.iter().for_each(|name| table.row(&[name]));
    operator.show(json!({ "collections": names }), table)
}

async fn list(operator: &Operator, collection: &str) -> Result<()> {
    let inspect = operator.node.inspect();
    let mut entries = Vec::new();
    let mut after = None;
    loop {
        let page =
            operator.settings.read(inspect.collection(collection, after.as_deref(), 1_000)).await?.found;
        entries.extend(page.items);
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    let mut table = Table::new(&["NAME", "REVISION", "BYTES", "VALUE"]);
    for entry in &entries {
        let text = entry.text.as_deref().unwrap_or("(no text)");
        table.row(&[&entry.name, &entry.revision, &entry.bytes, &format_args!("{text:.60}")]);
    }
    operator.show(json!({ "entries": entries }), table)
}

struct Write {
    path: EntryPath,
    /// `None` deletes the entry.
    value: Option<Vec<u8>>,
    if_absent: bool,
    conditions: Conditions,
}

impl Write {
    async fn run(&self, operator: &Operator) -> Result<()> {
        let conflict =
            |reason| Err(Failure::new(Cause::Conflict, format_args!("nothing was changed: {reason}")));
        let entries = operator.node.store().collection(&self.path.collection)?;
        let key = entries.key(&self.path.name)?;
        loop {
            let stamp =
                operator.settings.read(entries.get(&self.path.name)).await?.map(|it| it.stamp().clone());
            let revision = stamp.as_ref().map(|stamp| stamp.modified().as_u64());
            if self.if_absent && stamp.is_some() {
                return conflict("the entry already exists");
            }
            if self.conditions.if_revision.is_some_and(|wanted| revision != Some(wanted)) {
                return conflict("the entry has another revision; read it again");
            }
            let txn = match (stamp, self.value.clone()) {
                (Some(stamp), Some(value)) => Txn::new().update(stamp, value),
                (None, Some(value)) => Txn::new().create(key.clone(), value),
                (Some(stamp), None) => Txn::new().unchanged(stamp.clone()).delete(stamp),
                (None, None) => return Err(self.path.not_there()),
            };
            let txn = self.conditions.fence.iter().fold(txn, |txn, fence| fence.guard(txn));
            match operator.settings.write(entries.store().commit(txn)).await? {
                Outcome::Committed(committed) if operator.settings.flags.json => {
                    return operator.show(json!({ "revision": committed.revision.as_u64() }), "");
                }
                Outcome::Committed(_) => return Ok(()),
                // Another writer was faster.
                Outcome::Conflict(conflict) if conflict.keys.iter().all(|other| *other == key) => {}
                _ => return conflict("the grant of this fence has ended, and another process may hold it"),
            }
        }
    }
}
