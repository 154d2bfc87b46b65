//! One pass over the files of a service: render all, compare, verify, replace, reload once.

use std::collections::BTreeSet;
use std::os::fd::AsFd;
use std::process::Stdio;
use std::sync::Arc;

use ha::Coordinator;
use ha::spi::Visible;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::json;

use super::edits::Seen;
use super::file::{Destination, Replacement, Staged};
use super::options::{Options, Pair};
use super::template::{Step, Template, Values};
use crate::command_line::CommandLine;
use crate::disk::Disk;
use crate::failure::{Cause, Failure, Result};
use crate::output;
use crate::settings::Settings;
use crate::setup::Setup;
use crate::source::Source;

/// The placeholder for the new file in `--verify`.
pub(super) const FILE: &str = "{file}";
/// The placeholder for a program that needs the destination's extension. It is not the default,
/// because a service that reads `*.yml` could then read the file before it is verified.
pub(super) const FILE_WITH_EXTENSION: &str = "{file.ext}";

/// The files of one service.
#[derive(Clone, Copy, Debug)]
pub(super) struct Service<'a> {
    pub(super) settings: &'a Settings,
    pub(super) node: &'a Coordinator,
    pub(super) options: &'a Options,
    pub(super) disk: Disk<'a>,
}

/// What a pass would do.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) changes: Vec<Change>,
    /// The files whose content is current, but whose owner or mode is not.
    adjustments: Vec<Change>,
    /// Why some files cannot be updated. The other files still are.
    pub(super) failures: Vec<Failure>,
    /// The sources that the templates read, or tried to read.
    pub(super) sources: BTreeSet<Source>,
    pub(super) templates: Vec<Seen>,
}

#[derive(Debug)]
pub(super) struct Change {
    destination: Destination,
    old: Option<Vec<u8>>,
    new: String,
    /// A description of the changes to its owner and mode.
    rights: String,
}

impl Service<'_> {
    /// Reads the store and the files, and changes nothing. `rollout` is the value of `rollout()`.
    pub(super) async fn plan(&self, rollout: Option<&str>) -> Plan {
        let mut plan = Plan::default();
        let mut values = Arc::new(Values::from([(Source::Rollout, rollout.into())]));
        for pair in &self.options.files {
            match self.change(pair, &mut values, &mut plan).await {
                Ok(change) if change.has_new_text() => plan.changes.push(change),
                Ok(change) => plan.adjustments.extend(Some(change).filter(|it| !it.rights.is_empty())),
                Err(failure) if failure.cause == Cause::Unreachable => {
                    plan.changes.clear();
                    plan.adjustments.clear();
                    plan.failures = vec![failure.at("all files stay as they are")];
                    break;
                }
                Err(failure) => {
                    plan.failures.push(failure.at(format_args!("{} stays as it is", pair.file.display())))
                }
            }
        }
        plan
    }

    async fn change(&self, pair: &Pair, values: &mut Arc<Values>, plan: &mut Plan) -> Result<Change> {
        let path = pair.template.clone();
        let machine = self.settings.machine();
        let template = Arc::new(self.disk.work(move || Template::load(&path, &machine)).await?);
        let new = self.render(&template, values, &mut plan.sources).await;
        let file = pair.file.clone();
        let options = self.options.clone();
        let templates = template.files();
        plan.templates.extend(templates.iter().cloned());
        self.disk
            .work(move || {
                Change::new(Destination::new(&file, &options), new?, &templates, options.allow_empty)
            })
            .await
    }

    async fn render(
        &self,
        template: &Arc<Template>,
        values: &mut Arc<Values>,
        read: &mut BTreeSet<Source>,
    ) -> Result<String> {
        loop {
            let template = Arc::clone(template);
            let known = Arc::clone(values);
            let minimums = self.options.min.clone();
            match self.disk.work(move || template.run(known, minimums)).await? {
                Step::Text(text) => return Ok(text),
                Step::Needs(source) => {
                    read.insert(source.clone());
                    let value =
                        self.settings.read(source.read(self.node)).await.map_err(|it| it.at(&source))?;
                    Arc::make_mut(values).insert(source, value);
                }
            }
        }
    }

    /// Prints what a pass would do. Verifies only what can be verified without replacing a file.
    pub(super) async fn show(&self, plan: &mut Plan) -> Result<()> {
        for change in plan.changes.drain(..).chain(plan.adjustments.drain(..)) {
            if self.verifies_each().is_some() && change.has_new_text() {
                match self.stage(&change).await {
                    Ok(staged) => self.discard(staged).await,
                    Err(failure) => plan.failures.push(failure),
                }
            }
            let name = change.name();
            let difference = change.difference();
            let text = harmless(difference.strip_suffix('\n').unwrap_or(&difference));
            output::show(self.settings.flags.json, json!({ "file": name, "diff": difference }), text)?;
        }
        Ok(())
    }

    /// Fixes the owner and mode of files whose content is current. This needs no reload.
    pub(super) async fn adjust(&self, plan: &mut Plan) {
        for change in std::mem::take(&mut plan.adjustments) {
            plan.failures.extend(self.disk.work(move || change.destination.give_rights()).await.err());
        }
    }

    /// Installs the changes that pass verification.
    ///
    /// The caller must then keep or roll back each entry of `replaced`, even after a failure.
    pub(super) async fn replace(&self, plan: &mut Plan, replaced: &mut Vec<Replacement>) -> Result<()> {
        let mut verified = Vec::new();
        for change in std::mem::take(&mut plan.changes) {
            match self.stage(&change).await {
                Ok(staged) => verified.push((change, staged)),
                Err(failure) => plan.failures.push(failure),
            }
        }
        let mut verified = verified.into_iter();
        while let Some((change, staged)) = verified.next() {
            if let Err(failure) = self.install(change, staged, replaced).await {
                self.discard(verified).await;
                return Err(failure);
            }
        }
        if let Some(verify) = self.options.verify.as_ref()
            && self.verifies_each().is_none()
            && !replaced.is_empty()
        {
            return self.execute(verify, &self.options.setup).await;
        }
        Ok(())
    }

    async fn install(&self, change: Change, staged: Staged, replaced: &mut Vec<Replacement>) -> Result<()> {
        let begin = move || Ok((change.destination.begin(change.old, change.new)?, staged));
        let (replacement, staged) = self.disk.work(begin).await?;
        let install = move || Ok((replacement.install(&staged), replacement));
        let (installed, replacement) = self.disk.work(install).await?;
        replaced.push(replacement);
        installed
    }

    /// Drops staged files, which blocks on the disk.
    async fn discard(&self, staged: impl Send + 'static) {
        let remove = move || {
            drop(staged);
            Ok(())
        };
        self.disk.work(remove).await.ok();
    }

    fn verifies_each(&self) -> Option<&CommandLine> {
        self.options.verify.as_ref().filter(|it| it.mentions(FILE) || it.mentions(FILE_WITH_EXTENSION))
    }

    async fn stage(&self, change: &Change) -> Result<Staged> {
        let with_extension = self.verifies_each().is_some_and(|verify| verify.mentions(FILE_WITH_EXTENSION));
        let destination = change.destination.clone();
        let new = change.new.clone();
        let staged = self.disk.work(move || destination.stage(new.as_bytes(), with_extension)).await?;
        let Some(verify) = self.verifies_each() else { return Ok(staged) };
        // The verification may run in another directory.
        let path = std::path::absolute(&staged.0).unwrap_or_else(|_| staged.0.clone()).into_os_string();
        let verify = verify.replacing(FILE_WITH_EXTENSION, &path).replacing(FILE, &path);
        if let Err(failure) = self.execute(&verify, &self.options.setup).await {
            self.discard(staged).await;
            return Err(failure.at(format_args!("{} stays as it is", change.destination.path.display())));
        }
        Ok(staged)
    }

    /// Runs a verification or a reload. It has no keeper, because a reload may start a daemon.
    pub(super) async fn execute(&self, line: &CommandLine, setup: &Setup) -> Result<()> {
        let command = crate::guard::unguarded(line, setup.place());
        let mut command = command.map_err(Failure::own(format!("run {:?}", line.program)))?;
        command.stdin(Stdio::null()).process_group(0);
        self.settings.pass_on(command.as_std_mut(), self.options.pass_password);
        command.envs(setup.variables());
        let log = std::io::stderr().as_fd().try_clone_to_owned();
        let child = log.and_then(|log| crate::guard::spawn_unguarded(command.stdout(log)));
        let mut child = Unfinished(child.map_err(Failure::own(format!("run {:?}", line.program)))?);
        let how = match tokio::time::timeout(self.options.timeout, child.0.wait()).await {
            Ok(Ok(status)) if status.success() => return Ok(()),
            Ok(Ok(status)) => status.to_string(),
            Ok(Err(error)) => error.to_string(),
            Err(_elapsed) => format!("no end after {:?}; see --timeout", self.options.timeout),
        };
        Err(Failure::new(Cause::No, format_args!("`{}` has failed ({how})", Visible(line.name()))))
    }
}

impl Change {
    fn new(destination: Destination, new: String, templates: &[Seen], may_be_empty: bool) -> Result<Self> {
        if templates.iter().any(|template| destination.overwrites(&template.path)) {
            return Err(Failure::usage("it is a part of its own template; name another file"));
        }
        let old = destination.read()?;
        let has_text = |bytes: &[u8]| !bytes.trim_ascii().is_empty();
        if !has_text(new.as_bytes()) && old.as_deref().is_some_and(has_text) && !may_be_empty {
            return Err(Failure::new(Cause::No, "its template renders no text; see --allow-empty"));
        }
        Ok(Self { rights: destination.difference_of_rights()?, destination, old, new })
    }

    fn has_new_text(&self) -> bool {
        self.old.as_deref() != Some(self.new.as_bytes())
    }

    fn name(&self) -> String {
        text(self.destination.path.as_os_str().as_encoded_bytes())
    }

    fn difference(&self) -> String {
        let name = self.name();
        let old = text(self.old.as_deref().unwrap_or_default());
        if !self.has_new_text() {
            return format!("{}--- {name}\n+++ {name}\n", self.rights);
        }
        let lines = similar::TextDiff::from_lines(&*old, &*self.new);
        format!("{}{}", self.rights, lines.unified_diff().header(&name, &name))
    }
}

/// Escapes bytes that are not valid UTF-8, for example as `\xe9`.
fn text(bytes: &[u8]) -> String {
    bytes.utf8_chunks().map(|chunk| format!("{}{}", chunk.valid(), chunk.invalid().escape_ascii())).collect()
}

/// Escapes control characters, so that stored text cannot control the terminal. Tabs and line
/// endings are kept, so that `patch` can read the output.
fn harmless(text: &str) -> String {
    let show = |(at, c): (usize, char)| {
        let is_spacing =
            c == '\t' || c == '\n' || c == '\r' && matches!(text.as_bytes().get(at + 1), None | Some(b'\n'));
        if is_spacing { c.to_string() } else { Visible(c).to_string() }
    };
    text.char_indices().map(show).collect()
}

/// A child whose process group is killed on drop, unless the child has already exited.
struct Unfinished(tokio::process::Child);

impl Drop for Unfinished {
    fn drop(&mut self) {
        // The id is `None` once the child is reaped, so this cannot hit an unrelated process.
        if let Some(group) = self.0.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            kill_process_group(group, Signal::KILL).ok();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_keeps_its_spacing_and_shows_all_else_that_a_terminal_would_obey() {
        let shown = harmless("+\ta\u{1b}]0;b\u{7}\r\n+c\rd\u{9b}\u{202e}é\n");
        assert_eq!(shown, "+\ta\\u{1b}]0;b\\u{7}\r\n+c\\rd\\u{9b}\\u{202e}é\n");
    }

    #[test]
    fn a_difference_shows_a_byte_that_is_no_utf8() {
        assert_eq!(text(b"caf\xe9 \xc3\xa9"), "caf\\xe9 é");
    }
}
