//! One pass over the files of a service: render all, compare, verify, replace, reload once.

use std::collections::BTreeSet;
use std::os::fd::AsFd;
use std::process::Stdio;
use std::sync::Arc;

use ha::Coordinator;
use ha::spi::Visible;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::json;

use super::file::{Destination, Replacement, Staged};
use super::options::{Options, Pair};
use super::template::{Step, Template, Values};
use crate::command_line::CommandLine;
use crate::failure::{Cause, Failure, Result};
use crate::output;
use crate::settings::Settings;
use crate::source::Source;

/// The argument of `--verify` that stands for the new file.
const FILE: &str = "{file}";

/// The files of one service.
#[derive(Clone, Copy, Debug)]
pub(super) struct Service<'a> {
    pub(super) settings: &'a Settings,
    pub(super) node: &'a Coordinator,
    pub(super) options: &'a Options,
}

/// What a pass would do.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) changes: Vec<Change>,
    /// Why files stay as they are. The other files go on.
    pub(super) failures: Vec<Failure>,
    /// What the templates have read, or tried to.
    pub(super) sources: BTreeSet<Source>,
}

#[derive(Debug)]
pub(super) struct Change {
    destination: Destination,
    old: Option<Vec<u8>>,
    new: String,
}

impl Service<'_> {
    /// Reads the store and the files, and changes nothing.
    pub(super) async fn plan(&self) -> Plan {
        let (mut plan, mut values) = (Plan::default(), Arc::new(Values::new()));
        for pair in &self.options.files {
            match self.change(pair, &mut values, &mut plan.sources).await {
                Ok(change) => plan.changes.extend(change),
                Err(failure) if failure.cause == Cause::Unreachable => {
                    plan.changes.clear();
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

    async fn change(
        &self,
        pair: &Pair,
        values: &mut Arc<Values>,
        read: &mut BTreeSet<Source>,
    ) -> Result<Option<Change>> {
        let template = Template::load(&pair.template)?;
        let new = loop {
            match template.run(&self.settings.machine(), values, &self.options.min)? {
                Step::Text(text) => break text,
                Step::Needs(source) => {
                    read.insert(source.clone());
                    let value =
                        self.settings.read(source.read(self.node)).await.map_err(|it| it.at(&source))?;
                    Arc::make_mut(values).insert(source, value);
                }
            }
        };
        let destination = Destination::new(&pair.file, self.options);
        let old = destination.read()?;
        let has_text = |bytes: &[u8]| !bytes.trim_ascii().is_empty();
        if !has_text(new.as_bytes()) && old.as_deref().is_some_and(has_text) && !self.options.allow_empty {
            return Err(Failure::new(Cause::No, "its template gives no text; see --allow-empty"));
        }
        Ok((old.as_deref() != Some(new.as_bytes())).then_some(Change { destination, old, new }))
    }

    /// Prints what [`replace`](Self::replace) would do. It verifies as far as no file has to move for that.
    pub(super) async fn show(&self, plan: &mut Plan) -> Result<()> {
        for change in std::mem::take(&mut plan.changes) {
            if self.verifies_each().is_some() {
                plan.failures.extend(self.stage(&change).await.err());
            }
            let (name, old) = (change.destination.path.to_string_lossy(), change.old.unwrap_or_default());
            let old = String::from_utf8_lossy(&old);
            let lines = similar::TextDiff::from_lines(&*old, &*change.new);
            let difference = lines.unified_diff().header(&name, &name).to_string();
            let object = json!({ "file": name, "diff": difference });
            output::show(
                self.settings.flags.json,
                object,
                difference.strip_suffix('\n').unwrap_or(&difference),
            )?;
        }
        Ok(())
    }

    /// Puts the changes in place that pass the verification.
    ///
    /// The caller keeps or takes back each one that is in `replaced` afterwards, also after a failure.
    pub(super) async fn replace(&self, plan: &mut Plan, replaced: &mut Vec<Replacement>) -> Result<()> {
        let mut verified = Vec::new();
        for change in std::mem::take(&mut plan.changes) {
            match self.stage(&change).await {
                Ok(staged) => verified.push((change, staged)),
                Err(failure) => plan.failures.push(failure),
            }
        }
        for (change, staged) in verified {
            let replacement = change.destination.begin(change.old, change.new)?;
            let installed = replacement.install(&staged);
            replaced.push(replacement);
            installed?;
        }
        match self.options.verify.as_ref().filter(|verify| !verify.mentions(FILE) && !replaced.is_empty()) {
            Some(verify) => self.execute(verify).await,
            None => Ok(()),
        }
    }

    fn verifies_each(&self) -> Option<&CommandLine> {
        self.options.verify.as_ref().filter(|verify| verify.mentions(FILE))
    }

    async fn stage(&self, change: &Change) -> Result<Staged> {
        let staged = change.destination.stage(change.new.as_bytes())?;
        if let Some(verify) = self.verifies_each() {
            let verified = self.execute(&verify.replacing(FILE, staged.0.as_os_str())).await;
            verified
                .map_err(|it| it.at(format_args!("{} stays as it is", change.destination.path.display())))?;
        }
        Ok(staged)
    }

    /// Runs a verification or a reload. It has no keeper, because a reload may leave a daemon behind.
    pub(super) async fn execute(&self, line: &CommandLine) -> Result<()> {
        let mut command = tokio::process::Command::new(&line.program);
        command.args(&line.arguments).stdin(Stdio::null()).process_group(0);
        self.settings.pass_on(command.as_std_mut(), self.options.pass_password);
        let log = std::io::stderr().as_fd().try_clone_to_owned();
        let child = log.and_then(|log| command.stdout(log).spawn());
        let mut child = Unfinished(child.map_err(Failure::own(format!("run {:?}", line.program)))?);
        let how = match tokio::time::timeout(self.options.timeout, child.0.wait()).await {
            Ok(Ok(status)) if status.success() => return Ok(()),
            Ok(Ok(status)) => status.to_string(),
            Ok(Err(error)) => error.to_string(),
            Err(_elapsed) => format!("no end after {:?}; see --timeout", self.options.timeout),
        };
        Err(Failure::new(Cause::No, format_args!("`{}` has failed ({how})", Visible(line))))
    }
}

/// A child whose process group is killed unless it has ended by itself.
struct Unfinished(tokio::process::Child);

impl Drop for Unfinished {
    fn drop(&mut self) {
        // It has an id only until it is reaped, so this reaches no stranger.
        if let Some(group) = self.0.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            kill_process_group(group, Signal::KILL).ok();
        }
    }
}
