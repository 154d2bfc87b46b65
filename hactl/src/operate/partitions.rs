//! `hactl partitions`: edits the list of names, and deletes partitions that no service uses any more.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use ha::partition::{Names, Preview, SetOutcome};
use serde_json::json;

use super::name_file::NameFile;
use super::{Operator, steer};
use crate::failure::{Cause, Failure, Result};
use crate::output::Table;
use crate::settings::{Settings, duration, name};

/// How many added or removed names the text shows, unless it is a dry run.
const SHOWN: usize = 20;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Adds names to a set of partitions
    Add(List),
    /// Removes names; their owners stop them
    Remove(List),
    /// Replaces all names, unless this version of the list or a later one was set before
    Set(Set),
    /// Lists the names, each with its owner
    List {
        #[arg(value_parser = name)]
        set: String,
    },
    /// Deletes partitions that have no member, with their count or names
    Delete {
        #[arg(value_parser = name)]
        name: String,
        /// How long to wait for members that are still leaving
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s")]
        wait: Duration,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct List {
    /// The set of partitions, as in `run --named-partitions`
    #[arg(value_parser = name)]
    set: String,
    /// The names
    #[arg(value_parser = name, required_unless_present = "from")]
    names: Vec<String>,
    /// A file with one name on each line, or - for standard input
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Set {
    #[command(flatten)]
    list: List,
    /// A number that grows with each change of the list, such as the time of its commit
    #[arg(long, value_name = "NUMBER")]
    version: u64,
    /// Accepts a list without names, which stops all work
    #[arg(long)]
    allow_empty: bool,
    /// Accepts a file that looks like JSON, YAML, CSV or HTML, although it removes every name
    #[arg(long)]
    allow_any_form: bool,
    /// Only shows which names it would add and remove
    #[arg(long)]
    dry_run: bool,
}

impl Command {
    pub(super) async fn run(self, settings: Settings) -> Result<()> {
        match self {
            Self::Add(list) => {
                let texts = list.read()?.names;
                list.edit(settings, async |names| Ok((names.add(texts).await?, 0))).await
            }
            Self::Remove(list) => {
                let texts = list.read()?.names;
                list.edit(settings, async |names| Ok((0, names.remove(texts).await?))).await
            }
            Self::Set(set) => set.run(settings).await,
            Self::List { set } => Operator::look(settings, async |it| show(it, &set).await).await,
            Self::Delete { name, wait } => {
                let delete = async |it: &Operator| {
                    it.warn_if_held_back();
                    steer::report(it, it.node.steer().timeout(wait).delete_partitions(&name).await?)
                };
                Operator::look(settings, delete).await
            }
        }
    }
}

impl List {
    /// The names of the file and of the command line.
    fn read(&self) -> Result<NameFile> {
        if let Some((set, _)) = self.set.rsplit_once('/').filter(|(_, count)| count.parse::<u32>().is_ok()) {
            tracing::warn!("a set with names has no count, so {:?} is another set than {set:?}", self.set);
        }
        let mut file = self.from.as_deref().map(NameFile::read).transpose()?.unwrap_or_default();
        file.names.extend(self.names.iter().cloned());
        Ok(file)
    }

    /// `call` returns how many names it has added and removed.
    async fn edit(
        &self,
        settings: Settings,
        call: impl AsyncFnOnce(Names) -> std::result::Result<(usize, usize), ha::Error>,
    ) -> Result<()> {
        Operator::write(settings, async |it| {
            let names = it.node.named_partitions(&self.set)?.names();
            let (added, removed) = it.at_length(call(names), Cause::Unknown).await?;
            it.show(
                json!({ "added": added, "removed": removed }),
                format_args!("{added} added, {removed} removed"),
            )
        })
        .await
    }
}

impl Set {
    async fn run(self, settings: Settings) -> Result<()> {
        let file = self.list.read()?;
        if file.names.is_empty() && !self.allow_empty {
            return Err(Failure::usage("the list has no name; to remove all names, add --allow-empty"));
        }
        let set = async |it: &Operator| {
            let names = it.node.named_partitions(&self.list.set)?.names();
            let preview = it.settings.read(Box::pin(names.preview(self.version, &file.names))).await?;
            self.check_form(&file, &preview)?;
            let outcome = match preview.newer_version {
                Some(latest) => SetOutcome::Outdated { latest },
                None if self.dry_run => {
                    SetOutcome::Applied { added: preview.added.len(), removed: preview.removed.len() }
                }
                None => it.at_length(names.set(self.version, &file.names), Cause::Unknown).await?,
            };
            self.report(it, outcome, preview)
        };
        if self.dry_run { Operator::look(settings, set).await } else { Operator::write(settings, set).await }
    }

    fn check_form(&self, file: &NameFile, preview: &Preview) -> Result<()> {
        let Some(form) = file.form else { return Ok(()) };
        if self.allow_any_form {
            return Ok(());
        }
        // The last line of a JSON array has no comma, so it passes for a name in quotes.
        if preview.kept <= usize::from(form == "JSON") && !preview.removed.is_empty() {
            return Err(Failure::usage(format_args!(
                "the file looks like {form}, and would remove {} names of {:?}; write one name on each \
                 line, or add --allow-any-form if its lines are the names",
                preview.removed.len(),
                self.list.set
            )));
        }
        if !preview.added.is_empty() {
            tracing::warn!("the file looks like {form}, but each of its lines counts as one name");
        }
        Ok(())
    }

    fn report(&self, operator: &Operator, outcome: SetOutcome, preview: Preview) -> Result<()> {
        let (added, removed) = match outcome {
            SetOutcome::Applied { added, removed } => (added, removed),
            SetOutcome::Outdated { latest } => {
                return operator.show(
                    json!({ "added": 0, "removed": 0, "newer_version": latest }),
                    format_args!("the list is already at version {latest}, and stays as it is"),
                );
            }
        };
        // Another process may have set the same version meanwhile.
        let Preview { added: new, removed: old, .. } =
            if added + removed > 0 { preview } else { Preview::default() };
        let mut lines = vec![if self.dry_run {
            format!("dry run: {added} to add, {removed} to remove")
        } else {
            format!("{added} added, {removed} removed")
        }];
        let shown = if self.dry_run { usize::MAX } else { SHOWN };
        for (sign, names) in [('+', &new), ('-', &old)] {
            lines.extend(names.iter().take(shown).map(|name| format!("{sign} {name}")));
            if names.len() > shown {
                lines.push(format!("  and {} more; --json shows all", names.len() - shown));
            }
        }
        let json = json!({
            "added": added, "removed": removed, "added_names": new, "removed_names": old, "dry_run": self.dry_run,
        });
        operator.show(json, lines.join("\n"))
    }
}

async fn show(operator: &Operator, set: &str) -> Result<()> {
    let names = operator.node.named_partitions(set)?.names();
    let inspect = operator.node.inspect();
    let read = async { tokio::try_join!(names.list(), inspect.partitions(set)) };
    let (names, report) = operator.settings.read(Box::pin(read)).await?;
    let mut owners = BTreeMap::new();
    if let Some(info) = &report.found
        && let Some(named) = &info.named
    {
        for owner in info.owners.iter().filter(|owner| owner.live) {
            let numbers = owner.assigned.iter().map(|(number, _)| number).chain(&owner.revoking);
            owners.extend(numbers.filter_map(|number| Some((named.names.get(number)?, owner.node.as_str()))));
        }
    }
    let mut table = Table::new(&["NAME", "NODE"]);
    names.iter().for_each(|name| table.row(&[name, owners.get(name).unwrap_or(&"-")]));
    let objects = Vec::from_iter(names.iter().map(|name| json!({ "name": name, "node": owners.get(name) })));
    let text = if names.is_empty() { format!("{set:?} has no names") } else { table.to_string() };
    operator.show(json!({ "names": objects }), text)
}
